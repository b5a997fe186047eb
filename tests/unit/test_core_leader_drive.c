/* What the leader decides and drives: when a failover starts, and how it is carried on. */
#include "core_leader_fixture.h"

#include "core/leader_steps.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

/* --- decisions --- */

static void lose_a(struct core *k)
{
    core_lose_a(k);
    leader_applied(&leader, &k->state);
}

static void let_it(struct core *k, enum command_kind kind)
{
    assert_true(leader_proposes(k, kind));
    k->command = next;
    assert_accepted(core_apply(k), k);
    leader_applied(&leader, &k->state);
}

TEST_ON(a_failover_is_started_when_every_gate_says_yes, struct core *k)
{
    assert_false(leader_proposes(k, COMMAND_OPERATION_START));
    lose_a(k);
    assert_true(leader_proposes(k, COMMAND_OPERATION_START));
    assert_int_equal(next.operation_start.kind, OPERATION_FAILOVER);
    assert_int_equal(next.operation_start.from, A);
    assert_string_equal(next.who, "leader c1");
    assert_int_equal(next.operation_start.to, B);
    assert_non_null(strstr(phrase_say(phrase_quote(next.operation_start.reason)).text,
                           "site-a is down: 2 voters outside say so (2 needed)"));
}

TEST_ON(a_coordinator_that_stays_dead_costs_a_failover, struct core *k)
{
    assert_accepted(core_renew(k, true) && core_heard(k, NODE_A, false), k);
    assert_accepted(core_expire(k), k);
    leader_applied(&leader, &k->state);
    core_pass(k, 6000);
    assert_false(leader_proposes(k, COMMAND_TIME));
    core_pass(k, 1000);
    let_it(k, COMMAND_TIME);
    assert_false(leader_proposes(k, COMMAND_TIME));
    core_pass(k, 7000);
    assert_false(leader_proposes(k, COMMAND_OPERATION_START)); /* hold_down is 0, but coordd may be restarting */
    core_pass(k, 1000);
    assert_true(leader_proposes(k, COMMAND_OPERATION_START));
    assert_int_equal(next.operation_start.to, B);
    assert_non_null(
        strstr(phrase_say(phrase_quote(next.operation_start.reason)).text,
               "nothing is written at site-a: its lease has ended and its coordinator or its guard is silent"));
}

TEST_ON(an_outage_begins_though_a_primary_without_a_lease_sends_nothing, struct core *k)
{
    assert_accepted(core_expire(k), k);
    leader_applied(&leader, &k->state);
    core_pass(k, 6000);
    assert_false(leader_proposes(k, COMMAND_TIME));
    core_pass(k, 1000);
    let_it(k, COMMAND_TIME);
    assert_true(core_app(k)->outage.lasts);
    assert_false(leader_proposes(k, COMMAND_TIME));
}

TEST_ON(a_gate_that_says_no_is_noted_once_and_nothing_starts, struct core *k)
{
    assert_accepted(core_ready(k, B, false), k);
    lose_a(k);
    assert_false(leader_proposes(k, COMMAND_OPERATION_START));
    assert_true(leader_proposes(k, COMMAND_GATES_NOTED));
    assert_int_equal(next.gates_noted.gates, 1u << GATE_READY);
    leader_carry_on(k);
    assert_false(leader_proposes(k, COMMAND_GATES_NOTED));
    assert_accepted(core_ready(k, B, true), k);
    assert_true(leader_proposes(k, COMMAND_OPERATION_START));
}

TEST_ON(the_target_with_the_fewest_gates_is_chosen, struct core *k)
{
    core_add_c(k);
    assert_accepted(core_ready(k, B, false), k);
    lose_a(k);
    assert_true(leader_proposes(k, COMMAND_OPERATION_START));
    assert_int_equal(next.operation_start.to, C);
    core_app(k)->config.site_count = 1; /* the primary's own site is no target */
    assert_false(leader_proposes(k, COMMAND_OPERATION_START) || leader_proposes(k, COMMAND_GATES_NOTED));
}

/* --- after a time without quorum --- */

static void hear(struct core *k, node_id node, int64_t span_us)
{
    for (int64_t end_us = now_us + span_us; now_us < end_us;) {
        now_us += TICK_US;
        leader_heard(&leader, &k->state, node, false);
        leader_tick(&leader, &k->state, now_us);
    }
}

/* What the leader proposes is applied. */
TEST_ON(a_cold_leader_waits_for_a_site_that_it_never_heard, struct core *k)
{
    struct sentence why;

    lose_a(k);
    leader_begin(&leader, 2, true, now_us);
    let_it(k, COMMAND_GATES_NOTED);
    assert_int_equal(next.gates_noted.gates, 1u << GATE_BOOT);
    assert_false(leader_proposes(k, COMMAND_GATES_NOTED)); /* once */
    why = gates_say(&k->state, APP, B, 1u << GATE_BOOT, k->now_ms);
    assert_non_null(strstr(why.text, "site-a may still be starting"));
    assert_says(why.text, "up to 5 min, or coordctl promote site-b -s app"); /* they have not begun yet */
    assert_refused(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_false(leader_proposes(k, COMMAND_QUORUM_BACK)); /* another node may know better */
    hear(k, NODE_B, SECOND_US);
    let_it(k, COMMAND_QUORUM_BACK);
    assert_false(leader_proposes(k, COMMAND_QUORUM_BACK));
    core_pass(k, BOOT_GRACE_MS - 14000);
    assert_says(gates_say(&k->state, APP, B, 1u << GATE_BOOT, k->now_ms).text, "waits another 14 s, or");
    core_pass(k, 14000 - 1);
    assert_false(leader_proposes(k, COMMAND_OPERATION_START));
    core_pass(k, 1);
    let_it(k, COMMAND_GATES_NOTED);
    assert_int_equal(next.gates_noted.gates, 0);
    assert_true(leader_proposes(k, COMMAND_OPERATION_START));
}

TEST_ON(handing_over_does_not_end_the_grace, struct core *k)
{
    lose_a(k);
    leader_begin(&leader, 2, true, now_us);
    hear(k, NODE_B, 2 * SECOND_US);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0); /* it has not said yet what it does not know */
    let_it(k, COMMAND_QUORUM_BACK);
    leader_begin(&leader, 3, false, now_us);
    leader_applied(&leader, &k->state);
    hear(k, NODE_B, SECOND_US);
    assert_false(leader_proposes(k, COMMAND_OPERATION_START));
    k->state.members[state_member_slot(&k->state, NODE_A)].heard_index = k->state.quorum_index; /* that long ago */
    assert_false(leader_proposes(k, COMMAND_OPERATION_START));
    assert_refused(core_heard(k, 99, true), k);
    assert_accepted(core_heard(k, NODE_A, true), k); /* to an earlier leader, since then */
    assert_accepted(core_heard(k, NODE_A, false), k);
    leader_applied(&leader, &k->state);
    assert_true(leader_proposes(k, COMMAND_OPERATION_START));
}

TEST_ON(silence_is_no_sign_of_life, struct core *k)
{
    struct member *a = &k->state.members[state_member_slot(&k->state, NODE_A)];

    assert_accepted(core_heard(k, NODE_A, true), k);
    leader_begin(&leader, 2, true, now_us);
    hear(k, NODE_B, SECOND_US);
    let_it(k, COMMAND_QUORUM_BACK);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_true(a->heard_index < k->state.quorum_index);
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_true(a->heard_index > k->state.quorum_index);
}

TEST_ON(a_node_that_was_never_silent_is_heard_anew_after_the_quorum_is_back, struct core *k)
{
    core_command(k, COMMAND_QUORUM_BACK)->quorum_back.term = 1;
    assert_accepted(core_apply(k), k);
    assert_refused(core_apply(k), k); /* a second one would prolong the grace */
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_true(k->state.members[A].heard_index > k->state.quorum_index);
}

TEST_ON(a_node_that_was_in_contact_tells_a_cold_leader_that_there_was_a_quorum, struct core *k)
{
    lose_a(k);
    leader_begin(&leader, 2, true, now_us);
    leader_heard(&leader, &k->state, NODE_B, false);
    assert_false(leader_proposes(k, COMMAND_OPERATION_START));
    leader_heard(&leader, &k->state, NODE_B, true);
    k->state.quorum_ms = k->now_ms - BOOT_GRACE_MS;
    assert_true(leader_proposes(k, COMMAND_OPERATION_START));
}

TEST_ON(a_cold_leader_acts_at_once_on_a_primary_whose_node_it_has_heard, struct core *k)
{
    lose_a(k);
    k->state.members[4] = (struct member){ .id = 15, .site = A };
    leader_begin(&leader, 2, true, now_us);
    leader_heard(&leader, &k->state, 15, false); /* another host of the site has booted faster */
    assert_false(leader_proposes(k, COMMAND_OPERATION_START));
    leader_heard(&leader, &k->state, NODE_A, false);
    assert_true(leader_proposes(k, COMMAND_OPERATION_START));
}

TEST_ON(the_critical_tier_comes_first, struct core *k)
{
    unsigned slot;

    k->state.services[3] = *core_app(k);
    k->state.service_end = 4;
    core_app(k)->config.tier = 2;
    k->state.services[3].config.tier = 1;
    core_app(k)->lease.state = LEASE_EXPIRED;
    k->state.services[3].lease.state = LEASE_EXPIRED;
    for (unsigned s = 0; s <= 3; s += 3) {
        k->state.services[s].views[A].verdict = VERDICT_DOWN;
        k->state.services[s].views[A].verdict_ms = k->now_ms;
    }
    assert_true(leader_next(&leader, &k->state, k->now_ms, &next, &slot));
    assert_int_equal(next.kind, COMMAND_OPERATION_START);
    assert_int_equal(next.operation_start.service, 3);
    leader_proposed_done(&leader, slot);
    k->state.services[3].config.tier = 3;
    assert_true(leader_next(&leader, &k->state, k->now_ms, &next, &slot));
    assert_int_equal(slot, APP);
    core_app(k)->present = false;
    leader_proposed_done(&leader, slot);
    assert_true(leader_next(&leader, &k->state, k->now_ms, &next, &slot));
    assert_int_equal(slot, 3);
}

TEST_ON(a_proposal_whose_reason_is_gone_is_withdrawn, struct core *k)
{
    core_app(k)->config.mode = MODE_PROPOSE;
    lose_a(k);
    leader_carry_on(k);
    assert_int_equal(core_operation(k)->state, OPERATION_PROPOSED);
    assert_false(leader_proposes(k, COMMAND_OPERATION_ABORT));
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_accepted(core_canary(k, NODE_B, ROLE_PRIMARY, CANARY_WRITTEN), k);
    assert_true(leader_proposes(k, COMMAND_OPERATION_ABORT));
}

TEST_ON(the_old_opinion_of_a_node_that_is_back_withdraws_no_proposal, struct core *k)
{
    core_app(k)->config.mode = MODE_PROPOSE;
    assert_accepted(core_canary(k, NODE_A, ROLE_PRIMARY, CANARY_WRITTEN), k);
    lose_a(k);
    leader_carry_on(k);
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_DEGRADED);
    assert_false(leader_proposes(k, COMMAND_OPERATION_ABORT));
    assert_int_equal(core_operation(k)->state, OPERATION_PROPOSED);
    core_app(k)->views[A].opinions[0].kinds_up =
        1u << KIND_DATABASE; /* a login, though the closed guard refuses the canary */
    assert_true(leader_proposes(k, COMMAND_OPERATION_ABORT));
}

/* --- carrying an operation on --- */

TEST_ON(a_failover_is_carried_to_its_point_of_no_return_and_beyond, struct core *k)
{
    leader_heard(&leader, &k->state, NODE_B, false);
    lose_a(k);
    leader_carry_on(k); /* starts, and assigns the sever; the old site's node is silent */
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_SEVER, B)].state, RUN_ASSIGNED);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_FENCE, A)].state, RUN_PENDING);
    assert_accepted(core_done(k, STEP_SEVER, B), k);
    leader_carry_on(k);
    assert_int_equal(core_operation(k)->state, OPERATION_PROMOTED);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_PROMOTE, B)].state, RUN_ASSIGNED);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_CANARY, B)].state, RUN_PENDING);
}

TEST_ON(no_promotion_is_proposed_without_proof, struct core *k)
{
    assert_accepted(core_renew(k, false), k);
    lose_a(k);
    leader_carry_on(k);
    assert_accepted(core_done(k, STEP_SEVER, B), k);
    leader_carry_on(k);
    assert_int_equal(core_operation(k)->state, OPERATION_RUNNING);
    leader_heard(&leader, &k->state, NODE_B, false);
    assert_false(leader_proposes(k, COMMAND_PROMOTE));
}

static struct sentence last_try(struct core *k, enum step step)
{
    return phrase_say(core_operation(k)->runs[core_run(k, step, B)].detail);
}

TEST_ON(an_attempt_without_a_result_ends_after_its_deadline, struct core *k)
{
    int64_t deadline_us = lease_count_us(plan_step_of(STEP_SEVER)->deadline_ms, k->state.drift_ppm);

    lose_a(k);
    leader_carry_on(k);
    leader_run(k, deadline_us + 2 * SECOND_US); /* time for the result to arrive */
    assert_false(leader_proposes(k, COMMAND_STEP_RESULT));
    leader_run(k, 2 * TICK_US);
    assert_true(leader_proposes(k, COMMAND_STEP_RESULT));
    assert_false(next.step_result.result.ok);
    assert_int_equal(next.step_result.node, 0);
    leader_lead(k, 2); /* the next leader gives the node the whole time again */
    leader_run(k, deadline_us);
    assert_false(leader_proposes(k, COMMAND_STEP_RESULT));
    leader_run(k, 3 * SECOND_US);
    let_it(k, COMMAND_STEP_RESULT);
    assert_says(last_try(k, STEP_SEVER).text, "node b1 gave no result within 5");
}

TEST_ON(each_attempt_of_each_operation_gets_its_whole_time, struct core *k)
{
    lose_a(k);
    leader_carry_on(k);
    for (unsigned i = 0; i < 2; i++) {
        leader_run(k, 10 * SECOND_US);
        assert_true(leader_proposes(k, COMMAND_STEP_RESULT));
        core_operation(k)->id += i == 0;
        core_operation(k)->runs[core_run(k, STEP_SEVER, B)].attempt += i == 1;
        assert_false(leader_proposes(k, COMMAND_STEP_RESULT));
    }
    leader_run_deaf(k, 10 * SECOND_US);
    assert_true(leader_proposes(k, COMMAND_STEP_RESULT));
}

TEST_ON(the_leader_has_a_switchover_prepared, struct core *k)
{
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    let_it(k, COMMAND_STEP_ASSIGN);
    assert_int_equal(next.step_assign.run, core_run(k, STEP_CHECK_SITE, B));
}

/* It may take ten minutes, and a node that is gone would keep its site's executor from being named for so long. */
TEST_ON(a_checkpoint_of_a_silent_node_is_given_up_soon, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    assert_accepted(core_step(k, STEP_PROMOTE, B), k);
    assert_accepted(core_assign(k, STEP_CHECKPOINT, B), k);
    core_app(k)->lease.ttl_ms = 60000; /* its end is another matter */
    leader_run_deaf(k, 10 * SECOND_US);
    assert_false(leader_proposes(k, COMMAND_STEP_RESULT));
    assert_accepted(core_heard(k, NODE_B, false), k);
    leader_run(k, TICK_US);
    let_it(k, COMMAND_STEP_RESULT);
    assert_says(last_try(k, STEP_CHECKPOINT).text, "no result from node b1, which is not in contact");
}

/* The new primary at B takes writes; DNS and the application are still to follow. */
static void move_to_b(struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    for (unsigned i = 0; i < 2; i++) {
        enum step step = i == 0 ? STEP_PROMOTE : STEP_CANARY;

        assert_false(operation_only_follows(core_operation(k)));
        assert_accepted(core_step(k, step, B), k);
    }
}

/* DNS may fail for hours, and the next site be lost meanwhile. */
TEST_ON(what_only_follows_holds_up_no_next_failover, struct core *k)
{
    move_to_b(k);
    assert_true(operation_only_follows(core_operation(k)));
    assert_int_equal(gates_check(&k->state, APP, A, OPERATION_FAILOVER, 0, k->now_ms) & 1u << GATE_OPERATION, 0);
    assert_int_not_equal(gates_check(&k->state, APP, A, OPERATION_PROMOTE, 0, k->now_ms) & 1u << GATE_OPERATION, 0);
}

TEST_ON(nothing_is_decided_for_a_service_without_a_primary, struct core *k)
{
    struct service_config config = core_app(k)->config;

    text_set(config.name, sizeof config.name, "new");
    assert_accepted(core_configure(k, &config), k);
    assert_false(leader_proposes(k, COMMAND_GATES_NOTED));
}

/* A mail to every customer may wait for its approval for days. */
TEST_ON(a_site_that_dies_is_proposed_while_a_step_waits_for_a_person, struct core *k)
{
    uint8_t kinds = 1u << KIND_DATABASE | 1u << KIND_PATH;
    operation_id first;

    core_app(k)->config.takeover[0].approve = true;
    move_to_b(k);
    core_app(k)->config.mode = MODE_PROPOSE;
    first = core_operation(k)->id;
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_accepted(core_ready(k, A, true), k);
    core_pass(k, 2 * 3600000); /* and the lockout is over */
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_accepted(core_opinion(k, NODE_A, B, OPINION_FAILED, ROLE_UNKNOWN, kinds), k);
    assert_accepted(core_opinion(k, NODE_C, B, OPINION_FAILED, ROLE_UNKNOWN, kinds), k);
    assert_accepted(core_expire(k), k);
    assert_int_equal(core_app(k)->views[B].verdict, VERDICT_DOWN);
    core_pass(k, 60000);
    let_it(k, COMMAND_OPERATION_START);
    assert_int_equal(core_operation(k)->state, OPERATION_PROPOSED);
    assert_int_not_equal(core_operation(k)->id, first);
    assert_int_equal(core_operation(k)->to, A);
    assert_true(core_app(k)->takeover_owed); /* should B come back */
}

TEST_ON(what_an_aborted_failover_interrupted_is_done_after_all, struct core *k)
{
    move_to_b(k);
    assert_accepted(core_step(k, STEP_DNS, B), k);
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_accepted(core_ready(k, A, true), k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, A, UINT32_MAX), k);
    assert_true(core_app(k)->takeover_owed);
    assert_accepted(core_abort(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    leader_applied(&leader, &k->state);
    assert_false(leader_proposes(k, COMMAND_OPERATION_START)); /* its lease was revoked */
    assert_accepted(core_grant(k, B, true), k);
    core_app(k)->config.takeover_count = 0; /* the log would refuse it, again and again */
    assert_false(leader_proposes(k, COMMAND_OPERATION_START));
    core_app(k)->config.takeover_count = 3;
    core_app(k)->views[B].verdict = VERDICT_FAILED; /* clients must not be sent to a primary that has failed */
    core_app(k)->gates_noted = gates_check(&k->state, APP, A, OPERATION_FAILOVER, 0, k->now_ms);
    assert_false(leader_proposes(k, COMMAND_OPERATION_START));
    core_app(k)->views[B].verdict = VERDICT_UP;
    core_app(k)->gates_noted = 0;
    let_it(k, COMMAND_OPERATION_START);
    assert_int_equal(core_operation(k)->kind, OPERATION_TAKEOVER);
    assert_int_equal(core_operation(k)->state, OPERATION_PROMOTED);
    assert_true(core_event_says(k, EVENT_OPERATION, "run again at site-b"));
    assert_int_equal(core_operation(k)->run_count, 2); /* a step that had ended is not repeated */
    assert_accepted(core_skip(k, "app"), k);
    assert_accepted(core_step(k, STEP_VERIFY, B), k);
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
    leader_applied(&leader, &k->state);
    assert_false(leader_proposes(k, COMMAND_OPERATION_START));
}

TEST_ON(a_promotion_owes_nothing_of_the_one_before, struct core *k)
{
    core_app(k)->takeover_owed = 1;
    move_to_b(k);
    assert_false(core_app(k)->takeover_owed);
}

TEST_ON(a_person_has_it_done_again_where_the_primary_is, struct core *k)
{
    assert_refused(core_start(k, OPERATION_TAKEOVER, B, 0), k);
    core_expect_reason(k, "only where the primary is");
    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_true(lease_live(&core_app(k)->lease));
    assert_refused(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    core_expect_reason(k, "is under way");
    for (unsigned i = 0; i < 3; i++) {
        assert_accepted(core_assign(k, (enum step)(STEP_DNS + i), A), k);
        assert_accepted(core_done(k, (enum step)(STEP_DNS + i), A), k);
    }
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
    core_app(k)->config.takeover_count = 0;
    assert_refused(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    core_expect_reason(k, "has no `takeover`");
}

/* It may never come back, and clients still go to the old site; but a short break of the line begins no program anew. */
TEST_ON(what_a_silent_node_should_do_is_given_up_after_a_while, struct core *k)
{
    move_to_b(k);
    core_app(k)->config.takeover[1].within_ms = 600000;
    core_app(k)->lease.ttl_ms = 60000;
    assert_accepted(core_assign(k, STEP_APP, B), k);
    leader_run(k, TICK_US);
    assert_accepted(core_heard(k, NODE_B, false), k);
    leader_run_deaf(k, 10 * SECOND_US);
    assert_false(leader_proposes(k, COMMAND_STEP_RESULT));
    leader_run_deaf(k, 10 * SECOND_US);
    assert_true(leader_proposes(k, COMMAND_STEP_RESULT));
    assert_int_equal(next.step_result.run, core_run(k, STEP_APP, B));
}

TEST_ON(a_fence_agent_has_three_minutes_but_only_one_after_its_node_falls_silent, struct core *k)
{
    core_app(k)->config.accept_vm_pause = false;
    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    core_begin_failover(k);
    assert_accepted(core_step(k, STEP_SEVER, B) && core_assign(k, STEP_SWITCH_OFF, A), k);
    leader_run(k, 90 * SECOND_US);
    assert_accepted(core_heard(k, NODE_B, false), k);
    leader_run_deaf(k, 60 * SECOND_US);
    assert_false(leader_steps_next(&leader, &k->state, APP, k->now_ms, &next));
    leader_run_deaf(k, 5 * SECOND_US);
    assert_true(leader_steps_next(&leader, &k->state, APP, k->now_ms, &next) && next.kind == COMMAND_STEP_RESULT);
}

TEST_ON(a_short_break_does_not_end_a_step_that_has_run_for_long, struct core *k)
{
    move_to_b(k);
    core_app(k)->config.takeover[1].within_ms = 600000;
    core_app(k)->lease.ttl_ms = 600000;
    assert_accepted(core_assign(k, STEP_APP, B), k);
    leader_run(k, 60 * SECOND_US);
    assert_accepted(core_heard(k, NODE_B, false), k);
    leader_run_deaf(k, 10 * SECOND_US);
    assert_false(leader_proposes(k, COMMAND_STEP_RESULT));
    leader_run_deaf(k, 10 * SECOND_US);
    assert_true(leader_proposes(k, COMMAND_STEP_RESULT));
}

TEST_ON(after_a_restart_of_its_node_a_step_has_its_whole_time_again, struct core *k)
{
    move_to_b(k);
    core_app(k)->config.takeover[1].within_ms = 60000;
    core_app(k)->lease.ttl_ms = 600000;
    assert_accepted(core_skip(k, "checkpoint"), k);
    assert_accepted(core_skip(k, "dns"), k);
    assert_accepted(core_assign(k, STEP_APP, B), k);
    leader_run(k, 40 * SECOND_US);
    core_pass(k, 40000);
    core_command(k, COMMAND_NODE_STARTED)->node_started =
        (struct command_node_started){ NODE_B, k->state.cluster_version };
    assert_accepted(core_apply(k), k);
    leader_run(k, 50 * SECOND_US);
    assert_false(leader_proposes(k, COMMAND_STEP_RESULT));
    core_pass(k, 50000);
    assert_accepted(core_apply(k), k); /* a second restart gains no time */
    leader_run(k, 20 * SECOND_US);
    assert_true(leader_proposes(k, COMMAND_STEP_RESULT));
}

TEST_ON(a_step_of_a_silent_node_is_not_assigned, struct core *k)
{
    lose_a(k);
    leader_carry_on(k);
    assert_accepted(core_failed(k, STEP_SEVER, B), k);
    core_pass(k, 60000);
    k->state.members[1].heard = false;
    assert_false(leader_proposes(k, COMMAND_STEP_ASSIGN));
    k->state.members[1].heard = true;
    assert_true(leader_proposes(k, COMMAND_STEP_ASSIGN));
    assert_int_equal(next.step_assign.attempt, 2);
}

TEST_ON(a_primary_that_wrote_without_a_lease_is_kept_at_once_only_if_it_answered_the_fence, struct core *k)
{
    assert_accepted(core_renew(k, false), k);
    core_begin_failover(k);
    core_app(k)->mark.lsn = 1;
    assert_accepted(core_assign(k, STEP_SEVER, B) && core_severed(k, B, 1, 100), k);
    core_pass(k, core_app(k)->config.max_lag_ms + 1);
    assert_accepted(core_heard(k, NODE_A, true) && core_opinion(k, NODE_A, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_done_at(k, STEP_FENCE, A, 200), k);
    leader_lead(k, 2);
    leader_run(k, TICK_US);
    assert_true(leader_proposes(k, COMMAND_OPERATION_ABORT));
    core_operation(k)->runs[core_run(k, STEP_FENCE, A)].position.known = false;
    assert_false(leader_proposes(k, COMMAND_OPERATION_ABORT));
}
