/* A drill is driven by the operations that there are anyway: away, a while there, and home. Whatever else moves the service ends it. */
#include "core_drill_fixture.h"

#include "core/stand_down.h"
#include "core/verdict.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

TEST_ON(it_goes_away_stays_for_a_while_and_comes_home, struct core *k)
{
    assert_accepted(start(k), k);
    assert_int_equal(drill(k)->phase, DRILL_LEAVES);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_int_equal(core_operation(k)->drill, drill(k)->id);
    assert_int_equal(core_operation(k)->to, B);
    move(k, A, B);
    follow(k, B, A);
    assert_int_equal(drill(k)->phase, DRILL_AWAY);
    assert_false(leader_does(k, COMMAND_OPERATION_START)); /* it stays */
    core_pass(k, SOAK_MS);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_int_equal(drill(k)->phase, DRILL_RETURNS);
    assert_int_equal(core_operation(k)->to, A);
    move(k, B, A);
    assert_int_equal(drill(k)->phase, DRILL_PASSED);
    assert_int_equal(core_app(k)->drill_passed_ms[DRILL_SWITCHOVER], k->state.now_ms);
    assert_true(core_event_says(k, EVENT_OPERATION, "site-a is the primary again"));
    follow(k, A, B);
    assert_false(leader_does(k, COMMAND_OPERATION_START));
}

TEST_ON(its_event_keeps_the_whole_reason, struct core *k)
{
    core_speak_at_length(k);
    assert_accepted(start(k), k);
    core_expect_whole_reason(k, EVENT_OPERATION, "(switchover)");
}

TEST_ON(home_it_goes_when_that_is_ready, struct core *k)
{
    char what[GATE_TEXT_MAX_BYTES];

    go_away(k);
    core_pass(k, SOAK_MS);
    assert_accepted(core_ready(k, A, false), k);
    assert_false(leader_does(k, COMMAND_OPERATION_START));
    drill_waits(&k->state, APP, k->state.now_ms, what, sizeof what);
    assert_non_null(strstr(what, "site-a"));
    core_pass(k, 2 * DRILL_LATE_MS);
    assert_false(leader_does(k, COMMAND_DRILL_STOP)); /* however long it takes */
    assert_accepted(core_ready(k, A, true), k);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
}

TEST_ON(its_home_stays_in_the_services_file, struct core *k)
{
    struct service_config config;

    go_away(k);
    config = core_app(k)->config;
    config.sites[0].site = C;
    config.primary = B;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "coordctl drill stop");
}

TEST_ON(a_person_may_bring_it_home, struct core *k)
{
    assert_accepted(start_as(k, DRILL_SWITCHOVER, B, true), k);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    move(k, A, B);
    follow(k, B, A);
    core_pass(k, 100 * SOAK_MS);
    assert_false(leader_does(k, COMMAND_OPERATION_START));
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, A, 0), k);
    assert_int_equal(drill(k)->phase, DRILL_RETURNS);
    move(k, B, A);
    assert_int_equal(drill(k)->phase, DRILL_PASSED);
}

TEST_ON(what_is_real_goes_on_and_ends_it, struct core *k)
{
    assert_accepted(start(k), k);
    core_begin_failover(k);
    assert_int_equal(core_operation(k)->drill, 0);
    assert_int_equal(drill(k)->phase, DRILL_STOPPED);
    assert_true(core_event_says(k, EVENT_ALARM, "a failover from site-a to site-b began outside the drill"));
    assert_int_equal(core_app(k)->drill_passed_ms[DRILL_SWITCHOVER], 0);
}

TEST_ON(a_way_out_that_is_undone_fails_it_and_a_way_home_is_tried_again, struct core *k)
{
    assert_accepted(start(k), k);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_accepted(core_abort(k), k);
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
    go_away(k);
    core_pass(k, SOAK_MS);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_accepted(core_abort(k), k);
    assert_int_equal(drill(k)->phase, DRILL_AWAY);
    assert_false(leader_does(k, COMMAND_OPERATION_START));
    core_pass(k, SOAK_MS);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_accepted(core_abort(k), k);
    core_pass(k, SOAK_MS);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_accepted(core_abort(k), k);
    assert_true(core_event_says(k, EVENT_ALARM, "because its way home was undone"));
    core_pass(k, SOAK_MS);
    assert_false(leader_does(k, COMMAND_OPERATION_START)); /* three times are enough */
}

TEST_ON(a_way_home_that_was_undone_has_missed_no_objective, struct core *k)
{
    core_app(k)->config.objective_ms = 60000;
    go_away(k);
    core_pass(k, SOAK_MS);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_accepted(core_abort(k), k);
    come_home(k);
    assert_int_equal(drill(k)->phase, DRILL_PASSED);
}

TEST_ON(one_that_is_stopped_undoes_what_can_be_undone, struct core *k)
{
    assert_accepted(start(k), k);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_accepted(stop(k), k);
    assert_int_equal(drill(k)->phase, DRILL_STOPPED);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    assert_refused(stop(k), k);
    go_away(k);
    assert_accepted(stop(k), k);
    core_pass(k, 2 * SOAK_MS);
    assert_false(leader_does(k, COMMAND_OPERATION_START)); /* it stays where it is */
}

TEST_ON(a_move_that_the_leader_proposed_just_before_the_stop_is_refused, struct core *k)
{
    assert_accepted(start(k), k);
    leader_applied(&leader, &k->state);
    assert_true(leader_proposes(k, COMMAND_OPERATION_START));
    assert_accepted(stop(k), k);
    *core_command(k, COMMAND_OPERATION_START) = next;
    assert_refused(core_apply(k), k);
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
}

TEST_ON(one_that_cannot_begin_is_refused_or_given_up, struct core *k)
{
    assert_refused(start_as(k, DRILL_SWITCHOVER, A, false), k);
    assert_accepted(core_ready(k, B, false), k);
    assert_refused(start(k), k);
    core_expect_reason(k, "no drill of app can begin: ");
    assert_accepted(core_ready(k, B, true), k);
    assert_accepted(start(k), k);
    assert_refused(start(k), k);
    core_expect_reason(k, "is under way");
    assert_accepted(core_ready(k, B, false), k);
    assert_false(leader_does(k, COMMAND_DRILL_STOP));
    core_pass(k, DRILL_BEGIN_MS + 1);
    assert_true(leader_does(k, COMMAND_DRILL_STOP));
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
}

/* ---- simulated loss ---- */

static void simulate_loss(struct core *k)
{
    assert_accepted(start_as(k, DRILL_LOSS, B, false), k);
    assert_false(leader_does(k, COMMAND_OPERATION_START)); /* the lease runs yet */
    assert_accepted(core_expire(k), k);
    core_pass(k, core_app(k)->config.timing.hold_down_ms);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_int_equal(core_operation(k)->kind, OPERATION_FAILOVER);
    assert_int_equal(core_operation(k)->drill, drill(k)->id);
}

TEST_ON(a_simulated_loss_gets_no_help_from_the_site_and_locks_nothing_out, struct core *k)
{
    simulate_loss(k);
    assert_refused(core_assign(k, STEP_FENCE, A), k);
    fail_over(k);
    assert_int_equal(core_operation(k)->certificate, CERT_EXPIRED);
    assert_int_equal(core_app(k)->last_failover_ms, 0);
    come_home(k);
    assert_int_equal(drill(k)->phase, DRILL_PASSED);
}

static void configure_leave(struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.runbook_count = 1;
    config.runbooks[0] = (struct runbook){ .name = "leave", .step_count = 1, .steps = { config.takeover[1] } };
    text_set(config.on_leave, sizeof config.on_leave, "leave");
    assert_accepted(core_configure(k, &config), k);
}

static void leave_and_begin_to_stand_down(struct core *k)
{
    configure_leave(k);
    simulate_loss(k);
    fail_over(k);
    core_app(k)->drill.due_ms = 0;
    assert_false(leader_does(k, COMMAND_OPERATION_START));
    assert_refused(core_start(k, OPERATION_SWITCHOVER, A, 0), k);
    core_expect_reason(k, "coordctl run leave --site site-a");
    assert_true(stand_down_settled(core_app(k), B) && !stand_down_settled(core_app(k), A));
    core_pass(k, SETTLE_MS);
    assert_true(core_renew(k, true) && leader_does(k, COMMAND_OPERATION_START));
    assert_string_equal(core_operation(k)->runbook, "leave");
    assert_int_equal(core_operation(k)->to, A);
}

TEST_ON(the_way_home_waits_until_the_old_site_has_stood_down, struct core *k)
{
    leave_and_begin_to_stand_down(k);
    assert_refused(core_start(k, OPERATION_SWITCHOVER, A, 0), k);
    assert_accepted(core_skip(k, "app"), k);
    come_home(k);
    assert_int_equal(drill(k)->phase, DRILL_PASSED);
    assert_int_equal(core_app(k)->leave_owed, 1u << B);
}

static void only_a_person_lets_it_stand_down(struct core *k)
{
    core_pass(k, SETTLE_MS);
    assert_false(leader_does(k, COMMAND_OPERATION_START));
    assert_refused(core_start(k, OPERATION_SWITCHOVER, A, 0), k);
    core_expect_reason(k, "yet to run: coordctl run leave");
}

TEST_ON(a_site_whose_runbook_was_aborted_has_not_stood_down, struct core *k)
{
    leave_and_begin_to_stand_down(k);
    assert_true(core_abort(k));
    only_a_person_lets_it_stand_down(k);
}

TEST_ON(a_skipped_step_spares_the_old_application_and_meets_no_objective, struct core *k)
{
    configure_leave(k);
    core_app(k)->config.objective_ms = 60000;
    simulate_loss(k);
    assert_accepted(core_assign(k, STEP_SEVER, B) && core_done_at(k, STEP_SEVER, B, END), k);
    assert_accepted(core_promote(k, B) && core_skip(k, "dns"), k);
    finish(k);
    follow(k, B, A);
    assert_non_null(strstr(phrase_say(drill(k)->detail).text, "a step was skipped"));
    only_a_person_lets_it_stand_down(k);
}

TEST_ON(a_skipped_step_fails_a_drill_without_an_objective_too, struct core *k)
{
    simulate_loss(k);
    assert_accepted(core_step(k, STEP_SEVER, B) && core_promote(k, B) && core_skip(k, "dns"), k);
    finish(k);
    follow(k, B, A);
    come_home(k);
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
}

TEST_ON(a_late_promotion_by_hand_counts_from_the_loss, struct core *k)
{
    core_lose_a(k);
    core_pass(k, 3600000);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0), k);
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_done(k, STEP_FENCE, A), k);
    assert_true(k->state.now_ms - operation_closed_since(core_operation(k)) >= 3600000);
}

TEST_ON(a_move_away_from_a_primary_that_answers_and_is_closed_counts_from_the_outage, struct core *k)
{
    assert_accepted(core_expire(k), k);
    core_pass(k, 3600000);
    assert_accepted(core_heard(k, NODE_C, true), k);
    assert_false(verdict_counts_down(&core_app(k)->views[A]));
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0), k);
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_done(k, STEP_FENCE, A), k);
    assert_true(k->state.now_ms - operation_closed_since(core_operation(k)) >= 3600000);
}

TEST_ON(a_promotion_does_not_wait_for_a_site_to_stand_down, struct core *k)
{
    leave_and_begin_to_stand_down(k);
    assert_accepted(core_start_promotion(k, A, 0), k);
    assert_int_equal(core_app(k)->leave_owed, 1u << A); /* should it be aborted */
}

TEST_ON(a_drill_that_misses_the_objective_comes_home_and_fails, struct core *k)
{
    core_app(k)->config.objective_ms = 60000;
    simulate_loss(k);
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    assert_accepted(core_done_at(k, STEP_SEVER, B, END), k);
    assert_accepted(core_promote(k, B), k);
    assert_accepted(core_assign(k, STEP_PROMOTE, B) && core_done(k, STEP_PROMOTE, B), k);
    assert_accepted(core_assign(k, STEP_CANARY, B) && core_done(k, STEP_CANARY, B), k);
    core_pass(k, 60001); /* the database is in time, and the application is not */
    finish(k);
    follow(k, B, A);
    come_home(k);
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
    assert_non_null(strstr(phrase_say(drill(k)->detail).text, "to site-b missed the objective"));
}

TEST_ON(a_loss_is_simulated_only_while_a_failover_can_follow, struct core *k)
{
    assert_accepted(core_heard(k, NODE_C, false), k);
    assert_refused(start_as(k, DRILL_LOSS, B, false), k);
    core_expect_reason(k, "no majority");
    assert_accepted(core_heard(k, NODE_C, true), k);
    k->state.members[C].voter = false;
    assert_refused(start_as(k, DRILL_LOSS, B, false), k);
    k->state.members[C].voter = true;
    assert_accepted(start_as(k, DRILL_LOSS, B, false), k);
    assert_accepted(core_expire(k), k);
    assert_accepted(core_ready(k, B, false), k);
    assert_true(leader_does(k, COMMAND_DRILL_STOP));
    assert_false(drill_simulates_loss(core_app(k)));
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_UP);
    assert_accepted(core_grant(k, A, true), k);
}

TEST_ON(a_simulated_loss_that_hangs_lets_the_site_help, struct core *k)
{
    simulate_loss(k);
    assert_false(leader_does(k, COMMAND_DRILL_STOP));
    core_pass(k, DRILL_LOSS_MS + core_app(k)->lease.ttl_ms + 1);
    assert_true(leader_does(k, COMMAND_DRILL_STOP));
    assert_accepted(core_assign(k, STEP_FENCE, A), k);
}

TEST_ON(the_failover_goes_on_when_the_loss_becomes_real, struct core *k)
{
    simulate_loss(k);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_true(leader_does(k, COMMAND_DRILL_STOP));
    assert_int_equal(core_operation(k)->state, OPERATION_RUNNING);
    assert_int_equal(core_operation(k)->drill, 0);
}

TEST_ON(a_simulated_loss_ends_at_once_when_its_target_really_dies, struct core *k)
{
    simulate_loss(k);
    assert_false(leader_does(k, COMMAND_OPERATION_ABORT));
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_true(leader_does(k, COMMAND_OPERATION_ABORT));
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
}

TEST_ON(a_stopped_simulation_delays_no_real_failover, struct core *k)
{
    simulate_loss(k);
    assert_accepted(stop(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    assert_int_equal(gates_check(&k->state, APP, B, OPERATION_FAILOVER, 0, k->now_ms) & (1u << GATE_LOCKOUT), 0);
}

TEST_ON(a_proposal_that_nobody_approves_stays_practice, struct core *k)
{
    core_app(k)->config.mode = MODE_PROPOSE;
    simulate_loss(k);
    core_pass(k, DRILL_LOSS_MS + core_app(k)->lease.ttl_ms + 1);
    assert_true(leader_does(k, COMMAND_DRILL_STOP));
    assert_int_equal(core_operation(k)->drill, drill(k)->id);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
}

TEST_ON(an_aborted_simulation_does_not_wait_for_a_standby_that_has_died, struct core *k)
{
    simulate_loss(k);
    assert_accepted(core_step(k, STEP_SEVER, B) && core_heard(k, NODE_B, false) && core_abort(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_UNDOING);
    assert_false(drill_simulates_loss(core_app(k)));
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
    assert_accepted(core_grant(k, A, true), k);
}

static bool stands_down(struct core *k)
{
    core_app(k)->renewed_ms = k->now_ms;
    return stand_down_next(&k->state, APP, k->now_ms, &next);
}

TEST_ON(a_move_that_it_does_not_expect_is_no_part_of_it, struct core *k)
{
    core_add_c(k);
    assert_accepted(start(k), k);
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, C, 0) && core_abort(k), k);
    assert_int_equal(drill(k)->phase, DRILL_STOPPED);
    assert_accepted(start_as(k, DRILL_ISOLATED, B, false), k);
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0) && core_abort(k), k);
    assert_int_equal(drill(k)->phase, DRILL_STOPPED);
    go_away(k);
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, C, 0), k);
    assert_int_equal(drill(k)->phase, DRILL_STOPPED);
}

TEST_ON(the_work_of_a_person_and_the_drill_do_not_end_each_other, struct core *k)
{
    go_away(k);
    assert_accepted(run(k, "drill-check", A), k);
    core_command(k, COMMAND_DRILL_STOP)->drill_stop.drill = drill(k)->id - 1; /* meant for an earlier one */
    assert_refused(core_apply(k), k);
    assert_accepted(stop(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_WORKING);
    assert_accepted(core_abort(k), k);
    configure_leave(k);
    assert_accepted(start_as(k, DRILL_SWITCHOVER, A, false), k);
    assert_accepted(run(k, "leave", A) && core_abort(k), k);
    assert_int_equal(drill(k)->phase, DRILL_LEAVES);
}

TEST_ON(no_drill_moves_a_service_whose_lease_is_not_enforced, struct core *k)
{
    assert_accepted(core_renew(k, false), k);
    assert_refused(start_as(k, DRILL_LOSS, B, false), k);
    core_expect_reason(k, "does not enforce the lease");
    assert_accepted(core_renew(k, true) && start_as(k, DRILL_LOSS, B, false), k);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_true(leader_does(k, COMMAND_DRILL_STOP));
    assert_accepted(core_set(k, SERVICE_RESUME) && core_expire(k), k);
    assert_refused(start(k), k);
    core_expect_reason(k, "the primary does not serve");
}

TEST_ON(a_real_failover_after_a_simulated_loss_is_no_practice, struct core *k)
{
    simulate_loss(k);
    fail_over(k);
    come_home(k);
    follow(k, A, B);
    core_begin_failover(k);
    assert_int_equal(core_operation(k)->drill, 0);
    assert_int_equal(drill(k)->phase, DRILL_PASSED);
}

TEST_ON(a_simulated_loss_may_end_at_another_standby_which_gets_its_lease, struct core *k)
{
    core_add_c(k);
    assert_accepted(start_as(k, DRILL_LOSS, C, false) && core_expire(k), k);
    core_pass(k, core_app(k)->config.timing.hold_down_ms);
    assert_true(leader_proposes(k, COMMAND_OPERATION_START));
    assert_true(next.operation_start.to == C && gates_best_target(&k->state, APP, k->now_ms) == C); /* B is first */
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_accepted(core_step(k, STEP_SEVER, B) && core_step(k, STEP_SEVER, C) && core_promote(k, B), k);
    assert_int_equal(drill(k)->phase, DRILL_LEAVES);
    assert_false(drill_simulates_loss(core_app(k)));
}

TEST_ON(a_simulated_loss_ends_when_the_server_really_fails, struct core *k)
{
    simulate_loss(k);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_true(leader_does(k, COMMAND_DRILL_STOP));
    assert_says(phrase_say(drill(k)->detail).text, "a real failover, and has its own report: the primary's site has");
}

TEST_ON(a_machine_that_the_drill_switches_off_has_not_really_failed, struct core *k)
{
    core_app(k)->config.accept_vm_pause = false;
    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    simulate_loss(k);
    assert_accepted(core_step(k, STEP_SEVER, B) && core_heard(k, NODE_A, false), k);
    assert_true(leader_proposes(k, COMMAND_DRILL_STOP));
    assert_accepted(core_assign(k, STEP_SWITCH_OFF, A), k);
    assert_false(leader_proposes(k, COMMAND_DRILL_STOP));
}

TEST_ON(no_loss_is_simulated_whose_failover_waits_for_a_machine_that_must_stay_on, struct core *k)
{
    struct service *svc = core_app(k);
    struct phrase why;

    text_set(svc->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    k->state.services[APP + 1] = *svc;
    k->state.service_end = APP + 2;
    assert_false(drill_refused(&k->state, APP, DRILL_LOSS, B, &why));
    svc->config.accept_vm_pause = false;
    assert_true(drill_refused(&k->state, APP, DRILL_LOSS, B, &why));
    assert_non_null(strstr(phrase_say(why).text, "serves another service"));
    svc->partner.site = B; /* its sever is a proof that needs no clock */
    svc->partner.in_sync = true;
    assert_false(drill_refused(&k->state, APP, DRILL_LOSS, B, &why));
}

TEST_ON(a_site_stands_down_only_while_the_new_primary_serves_undisturbed, struct core *k)
{
    configure_leave(k);
    go_away(k);
    assert_accepted(stop(k) && run(k, "drill-teardown", A), k); /* any other runbook */
    finish(k);
    core_pass(k, SETTLE_MS);
    assert_refused(start_as(k, DRILL_SWITCHOVER, A, false), k);
    core_expect_reason(k, "`on_leave` has yet to run");
    assert_true(stands_down(k));
    assert_false(stand_down_next(&k->state, APP, k->now_ms + 600000, &next)); /* no renewal in that time */
    core_app(k)->views[A].rival = true;
    assert_false(stands_down(k));
    core_app(k)->views[A].rival = false;
    core_app(k)->outage.unusable_ms = k->now_ms;
    assert_false(stands_down(k));
    core_app(k)->outage.unusable_ms = 0;
    core_app(k)->config.replication = REPLICATION_SYNC; /* and no standby confirms */
    assert_false(stands_down(k));
    core_app(k)->config.replication = REPLICATION_ASYNC;
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_false(stands_down(k));
    assert_accepted(core_heard(k, NODE_A, true) && core_set(k, SERVICE_PAUSE), k);
    assert_false(stands_down(k));
    assert_accepted(core_set(k, SERVICE_RESUME) && start_as(k, DRILL_ISOLATED, A, false), k);
    assert_false(stands_down(k));
    assert_accepted(stop(k), k);
    fail_beside_a_live_lease(k, B);
    assert_false(stands_down(k));
    follow(k, B, A);
    assert_true(stands_down(k));
    assert_accepted(core_expire(k), k);
    assert_false(stands_down(k));
}

TEST_ON(only_the_site_that_was_left_stands_down_and_only_by_a_runbook_that_exists, struct core *k)
{
    struct service_config config;

    core_add_c(k);
    configure_leave(k);
    go_away(k);
    assert_accepted(core_heard(k, NODE_A, false), k);
    core_pass(k, SETTLE_MS);
    assert_false(stands_down(k));
    config = core_app(k)->config;
    config.runbook_count = 0;
    config.on_leave[0] = '\0';
    assert_accepted(core_heard(k, NODE_A, true) && core_ready(k, A, true) && core_configure(k, &config), k);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_int_equal(drill(k)->phase, DRILL_RETURNS);
}

TEST_ON(no_loss_is_simulated_that_switches_off_the_standby_of_another_service, struct core *k)
{
    struct service *svc = core_app(k), *other = svc + 1;
    struct phrase why;

    text_set(svc->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    svc->config.accept_vm_pause = false;
    *other = *svc;
    other->primary = other->lease.site = B;
    other->lease.holder = NODE_B;
    k->state.service_end = APP + 2;
    assert_true(drill_refused(&k->state, APP, DRILL_LOSS, B, &why));
    assert_says(phrase_say(why).text, "another service has a server there");
    other->views[A].executor = 9; /* on another machine of that site */
    assert_false(drill_refused(&k->state, APP, DRILL_LOSS, B, &why));
}

TEST_ON(a_switchover_whose_fence_was_repeated_counts_from_before_the_first_attempt, struct core *k)
{
    int64_t first_ms;

    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0) && core_prepare(k), k);
    assert_accepted(core_assign(k, STEP_FENCE, A), k);
    first_ms = k->state.now_ms;
    assert_accepted(core_failed(k, STEP_FENCE, A), k);
    core_pass(k, 3000);
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_done_at(k, STEP_FENCE, A, END), k);
    assert_in_range(operation_closed_since(core_operation(k)), 1, first_ms);
}

TEST_ON(the_drill_before_the_last_is_remembered, struct core *k)
{
    operation_id first;

    assert_accepted(start(k) && stop(k), k);
    first = drill(k)->id;
    assert_accepted(start(k), k);
    assert_int_equal(core_app(k)->earlier_drill.id, first);
    assert_int_equal(core_app(k)->earlier_drill.phase, DRILL_STOPPED);
}
