/* The fence ladder: when the old primary's machine is switched off or reset, and what that proves. */
#include "base/text.h"
#include "core/gates.h"
#include "core/partner.h"
#include "core/plan.h"
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup, core_teardown);

/* Nobody has accepted that a paused guest may let an answer out late. */
static struct step_run *begin_with_a_machine_to_switch_off(struct core *k)
{
    core_app(k)->config.accept_vm_pause = false;
    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    core_begin_failover(k);
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    return &core_operation(k)->runs[core_run(k, STEP_SWITCH_OFF, A)];
}

TEST_ON(a_lease_that_has_ended_is_not_enough_where_a_guest_may_be_paused, struct core *k)
{
    (void)begin_with_a_machine_to_switch_off(k);
    assert_true(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL));
    assert_refused(core_promote(k, B), k);
    core_expect_reason(k, "the machine of site-a is not known to be off");
    assert_accepted(core_step(k, STEP_SWITCH_OFF, A), k);
    assert_accepted(core_promote(k, B), k);
}

TEST_ON(a_person_who_vouches_for_it_needs_no_machine, struct core *k)
{
    struct plan_wait wait;

    (void)begin_with_a_machine_to_switch_off(k);
    assert_accepted(core_assign(k, STEP_SWITCH_OFF, A), k);
    assert_accepted(core_failed(k, STEP_SWITCH_OFF, A), k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_non_null(
        strstr(phrase_say(wait.what).text, "the machine of the old primary to be off (step switch_off at site-a)"));
    assert_non_null(strstr(wait.way_out, "switch the old primary off, then coordctl approve "));
    assert_accepted(core_vouch(k), k);
    assert_accepted(core_promote(k, B), k);
}

static void assert_waits_for(struct core *k, const char *what, const char *way_out)
{
    struct plan_wait wait;

    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(phrase_say(wait.what).text, what);
    assert_says(wait.way_out, way_out);
}

TEST_ON(a_promotion_by_hand_does_not_trust_a_guests_clock_either, struct core *k)
{
    core_app(k)->config.accept_vm_pause = false;
    core_lose_a(k);
    assert_true(core_event_says(k, EVENT_CERTIFICATE, "(unless it is a paused guest)"));
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 1u << GATE_VM_PAUSE), k);
    assert_refused(core_assign(k, STEP_SEVER, B), k); /* the guest may wake, and write what the standby should get */
    assert_refused(core_promote(k, B), k);
    core_expect_reason(k, "the machine of site-a is not known to be off");
    assert_waits_for(k, "it may be a paused guest", "switch the old primary off, then coordctl approve ");
    assert_int_not_equal(outage_question(core_app(k)), 0);
    core_pass(k, 60000);
    assert_accepted(core_vouch(k), k);
    assert_int_equal(outage_question(core_app(k)), 0);
    assert_int_equal(core_operation(k)->certified_ms, k->state.now_ms);
    assert_accepted(core_step(k, STEP_SEVER, B) && core_promote(k, B), k);
    assert_int_equal(core_operation(k)->certificate, CERT_OPERATOR);
}

TEST_ON(a_guest_that_wakes_is_fenced_by_its_node_and_needs_no_person, struct core *k)
{
    core_app(k)->config.accept_vm_pause = false;
    core_lose_a(k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0) && core_heard(k, NODE_A, true), k);
    assert_waits_for(k, "it may be a paused guest", "--fenced");
    assert_accepted(core_step(k, STEP_FENCE, A) && core_step(k, STEP_SEVER, B) && core_promote(k, B), k);
}

/* Status advises it during hold_down, so it must not end worse than the failover that it replaces. */
TEST_ON(a_promotion_by_hand_switches_the_machine_off_as_the_failover_would, struct core *k)
{
    core_app(k)->config.accept_vm_pause = false;
    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    core_lose_a(k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0) && core_step(k, STEP_SEVER, B), k);
    assert_refused(core_promote(k, B), k);
    assert_int_equal(outage_question(core_app(k)), 0);
    assert_accepted(core_step(k, STEP_SWITCH_OFF, A) && core_promote(k, B), k);
}

TEST_ON(the_person_hears_of_the_guest_while_its_lease_still_runs_out, struct core *k)
{
    assert_accepted(core_heard(k, NODE_A, false) && core_start(k, OPERATION_PROMOTE, B, 0), k);
    assert_waits_for(k, "by itself within", "wait, or");
    core_app(k)->config.accept_vm_pause = false;
    assert_waits_for(k, "it may be a paused guest", "--fenced");
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true };
    assert_waits_for(k, "by itself within", "wait, or");
    core_app(k)->partner.in_sync = false;
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_waits_for(k, "if its own node closes it; else its machine must", "wait, or");
}

TEST_ON(the_machine_stays_on_while_it_may_serve_or_its_node_can_fence, struct core *k)
{
    struct step_run *off = begin_with_a_machine_to_switch_off(k);
    struct operation *op = core_operation(k);
    struct service *other = &k->state.services[APP + 1];

    assert_int_equal(plan_run_node(&k->state, op, off), NODE_B);
    *other = *core_app(k);
    other->lease.state = LEASE_LIVE;
    k->state.service_end = APP + 2;
    assert_int_equal(plan_run_node(&k->state, op, off), 0);
    other->lease.holder = NODE_C;
    assert_int_equal(plan_run_node(&k->state, op, off), NODE_B);
    assert_true(plan_run_due(core_app(k), op, off, k->now_ms));
    certificate_give(&core_app(k)->proof, CERT_AGENT, core_app(k)->lease.epoch, k->state.applied_index);
    assert_false(plan_run_due(core_app(k), op, off, k->now_ms)); /* its node has fenced it */
    certificate_void_all(&core_app(k)->proof);
    assert_false(plan_run_due(core_app(k), op, off, k->now_ms));
}

TEST_ON(a_server_is_stopped_only_in_place_of_a_machine_that_must_stay_on, struct core *k)
{
    struct service *other = &k->state.services[APP + 1];
    struct operation *op = core_operation(k);
    struct plan_wait wait;

    (void)begin_with_a_machine_to_switch_off(k);
    assert_accepted(core_heard(k, NODE_A, true) && core_assign(k, STEP_FENCE, A) && core_failed(k, STEP_FENCE, A), k);
    assert_false(plan_fence_stops(&k->state, op));
    *other = *core_app(k);
    other->lease.state = LEASE_LIVE;
    k->state.service_end = APP + 2;
    assert_true(plan_fence_stops(&k->state, op));
    plan_wait(&k->state, op, &wait);
    assert_says(phrase_say(wait.what).text,
                "another service needs the machine, so coordd there must stop PostgreSQL; last try: ");
    assert_says(wait.way_out, "--confirm app");
    core_app(k)->config.accept_vm_pause = true;
    assert_false(plan_fence_stops(&k->state, op));
    core_app(k)->config.accept_vm_pause = false;
    k->state.members[state_member_slot(&k->state, NODE_B)].heard = false;
    assert_false(plan_fence_stops(&k->state, op)); /* nobody could take over */
}

/* The old primary may come back, and is all that there is. */
TEST_ON(nothing_is_switched_off_while_nobody_can_take_over, struct core *k)
{
    struct step_run *off = begin_with_a_machine_to_switch_off(k);

    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), NODE_B);
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_STANDBY, 1u << KIND_DATABASE), k);
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), 0);
}

TEST_ON(nothing_is_switched_off_after_the_proof_before_a_standby_is_severed, struct core *k)
{
    core_app(k)->config.accept_vm_pause = false;
    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    core_begin_failover(k);
    assert_refused(core_assign(k, STEP_SWITCH_OFF, A), k); /* it may turn out to lack too much */
}

/* Its lease has run out with its node's silence, and it takes writes without one. */
TEST_ON(the_machine_stays_on_for_a_paused_service_that_answers, struct core *k)
{
    struct step_run *off = begin_with_a_machine_to_switch_off(k);
    struct service *other = &k->state.services[APP + 1];

    *other = *core_app(k);
    k->state.service_end = APP + 2;
    other->views[A].verdict = VERDICT_DEGRADED;
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), NODE_B); /* its guard is closed */
    other->views[A].verdict = VERDICT_DOWN;
    other->paused = true;
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), NODE_B); /* it is down, too */
    other->views[A].verdict = VERDICT_DEGRADED;
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), 0);
    other->primary = SITE_NONE; /* it has never had a lease */
    other->lease = (struct lease){ .site = SITE_NONE };
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), NODE_B); /* no probe gets in */
    other->views[A].opinions[state_member_slot(&k->state, NODE_C)] =
        (struct opinion){ .word = OPINION_UP, .role = ROLE_PRIMARY, .kinds_up = 1u << KIND_DATABASE };
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), 0);
    other->views[A].opinions[state_member_slot(&k->state, NODE_A)].obstacle = OBSTACLE_NO_SOCKET; /* on another host */
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), NODE_B);
}

TEST_ON(the_machine_stays_on_for_a_service_that_writes_without_its_lease, struct core *k)
{
    struct step_run *off = begin_with_a_machine_to_switch_off(k);
    struct service *other = &k->state.services[APP + 1];

    *other = *core_app(k);
    k->state.service_end = APP + 2;
    other->views[A].verdict = VERDICT_DEGRADED;
    other->lease.enforcement.enforcing = false;
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), 0);
    other->lease.enforcement.enforcing = true;
    other->proof.veto.epoch = other->lease.epoch; /* a write was seen after the expiry: the glass is broken */
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), 0);
}

TEST_ON(the_machine_stays_on_for_a_switchover_and_for_a_partner_that_is_needed, struct core *k)
{
    struct step_run *off = begin_with_a_machine_to_switch_off(k);
    struct service *other = &k->state.services[APP + 1];

    *other = *core_app(k);
    k->state.service_end = APP + 2;
    other->operation.kind = OPERATION_SWITCHOVER;
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), 0);
    other->operation = (struct operation){ 0 };
    other->lease = (struct lease){ .state = LEASE_LIVE, .site = B, .holder = NODE_B };
    other->partner = (struct partner){ .site = A, .in_sync = true };
    other->config.replication = REPLICATION_SYNC;
    k->state.members[state_member_slot(&k->state, NODE_A)].heard = false;
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), NODE_B); /* that partner is lost already */
    k->state.members[state_member_slot(&k->state, NODE_A)].heard = true;
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), 0);
    other->partner.waited_count = PARTNER_PATIENCE; /* it confirms nothing any more */
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), NODE_B);
    other->partner.waited_count = 0;
    other->config.replication = REPLICATION_DEGRADABLE;
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), NODE_B);
}

TEST_ON(the_order_is_not_given_if_the_standby_was_lost_after_the_assignment, struct core *k)
{
    (void)begin_with_a_machine_to_switch_off(k);
    assert_accepted(core_assign(k, STEP_SWITCH_OFF, A), k);
    assert_null(plan_switch_off_objection(&k->state, core_operation(k), true));
    assert_says(plan_switch_off_objection(&k->state, core_operation(k), false), "no leader is known");
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_STANDBY, 1u << KIND_DATABASE), k);
    assert_says(plan_switch_off_objection(&k->state, core_operation(k), true), "must stay on");
}

TEST_ON(the_machine_stays_on_while_its_own_node_first_tries_to_fence, struct core *k)
{
    struct step_run *off = begin_with_a_machine_to_switch_off(k);

    assert_accepted(core_heard(k, NODE_A, true) && core_assign(k, STEP_FENCE, A), k);
    assert_false(plan_run_due(core_app(k), core_operation(k), off, k->now_ms));
    assert_accepted(core_failed(k, STEP_FENCE, A), k);
    assert_true(plan_run_due(core_app(k), core_operation(k), off, k->now_ms));
}

TEST_ON(a_third_site_switches_off_when_the_target_is_silent, struct core *k)
{
    struct step_run *off;

    core_add_c(k);
    off = begin_with_a_machine_to_switch_off(k);
    assert_accepted(core_step(k, STEP_SEVER, C), k);
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), NODE_B);
    assert_accepted(core_heard(k, NODE_A, true), k); /* never the machine's own node */
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_int_equal(plan_run_node(&k->state, core_operation(k), off), NODE_C);
}

TEST_ON(only_a_move_that_needs_it_plans_to_end_a_machine, struct core *k)
{
    static const struct {
        enum operation_kind kind;
        bool accept_vm_pause, has_program, switches_off;
    } rows[] = {
        { OPERATION_FAILOVER, false, true, true },   { OPERATION_FAILOVER, true, true, false },
        { OPERATION_FAILOVER, false, false, false }, { OPERATION_PROMOTE, false, true, true },
        { OPERATION_PROMOTE, true, true, false },    { OPERATION_SWITCHOVER, false, true, false },
    };
    struct service_config *config = &core_app(k)->config;

    text_set(config->sites[A].watchdog_program, NAME_MAX_BYTES, "reset");
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct operation op = { .kind = rows[i].kind, .from = A, .to = B };

        config->accept_vm_pause = rows[i].accept_vm_pause;
        text_set(config->sites[A].switch_off_program, NAME_MAX_BYTES, "%s", rows[i].has_program ? "off-a1" : "");
        plan_begin(&k->state, &op);
        assert_int_equal(operation_run(&op, STEP_SWITCH_OFF, A) != NULL, rows[i].switches_off);
        assert_int_equal(operation_run(&op, STEP_WATCHDOG, A) != NULL, op.kind == OPERATION_FAILOVER);
    }
}

/* Its agent is ended with the operation; the device may have its order by then. */
TEST_ON(whoever_undoes_a_failover_hears_of_the_machine, struct core *k)
{
    (void)begin_with_a_machine_to_switch_off(k);
    assert_accepted(core_assign(k, STEP_SWITCH_OFF, A), k);
    assert_accepted(core_abort(k), k);
    assert_true(core_event_says(k, EVENT_ALARM, "the machine of site-a may be off: operation "));
}

TEST_ON(a_machine_that_was_not_told_is_no_news, struct core *k)
{
    (void)begin_with_a_machine_to_switch_off(k);
    assert_accepted(core_abort(k), k);
    assert_false(core_event_says(k, EVENT_ALARM, "the machine of site-a"));
}

/* The holder has told its machine, and falls silent while its lease is live. */
static void lose_a_known_machine(struct core *k, bool enforcing)
{
    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    k->machine = 7;
    assert_accepted(core_renew(k, enforcing), k);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_accepted(core_opinion(k, NODE_C, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
}

static void race_the_lease(struct core *k)
{
    lose_a_known_machine(k, true);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_accepted(core_assign(k, STEP_SWITCH_OFF, A), k);
}

static bool due(struct core *k, enum step step)
{
    return plan_run_due(core_app(k), core_operation(k), operation_run(core_operation(k), step, A), k->now_ms);
}

static void promote_by(struct core *k, enum certificate_kind kind)
{
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(core_operation(k)->certificate, kind);
}

TEST_ON(a_known_machine_that_is_off_ends_the_wait_for_the_lease, struct core *k)
{
    race_the_lease(k);
    assert_refused(core_assign(k, STEP_SEVER, B), k); /* the old primary may still acknowledge */
    assert_accepted(core_done(k, STEP_SWITCH_OFF, A), k);
    assert_int_equal(core_app(k)->lease.state, LEASE_REVOKED);
    promote_by(k, CERT_DEVICE);
}

TEST_ON(a_lease_that_ends_first_does_not_wait_for_the_device, struct core *k)
{
    race_the_lease(k);
    assert_accepted(core_expire_alone(k), k);
    promote_by(k, CERT_EXPIRED);
}

TEST_ON(an_order_under_way_is_withdrawn_when_the_node_fences_by_itself, struct core *k)
{
    race_the_lease(k);
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_accepted(core_step(k, STEP_FENCE, A), k);
    assert_int_equal(operation_run(core_operation(k), STEP_SWITCH_OFF, A)->state, RUN_PENDING);
    assert_refused(core_assign(k, STEP_SWITCH_OFF, A), k);
    promote_by(k, CERT_AGENT);
}

TEST_ON(a_promotion_by_hand_switches_nothing_off_before_it_knows_its_standby, struct core *k)
{
    core_app(k)->config.accept_vm_pause = false;
    lose_a_known_machine(k, true);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0) && core_promises_ended(k, NODE_B), k);
    assert_refused(core_assign(k, STEP_SWITCH_OFF, A), k);
    assert_accepted(core_expire_alone(k) && core_step(k, STEP_SEVER, B) && core_assign(k, STEP_SWITCH_OFF, A), k);
}

TEST_ON(another_machine_that_is_off_proves_nothing, struct core *k)
{
    race_the_lease(k);
    k->machine = 8;
    assert_accepted(core_done(k, STEP_SWITCH_OFF, A), k);
    assert_false(core_proven(k));
}

TEST_ON(nobody_is_believed_that_a_holder_who_is_heard_is_off, struct core *k)
{
    race_the_lease(k);
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_accepted(core_done(k, STEP_SWITCH_OFF, A), k);
    assert_false(core_proven(k));
}

TEST_ON(a_machine_that_would_start_open_gives_no_proof, struct core *k)
{
    lose_a_known_machine(k, false);
    assert_refused(core_start(k, OPERATION_FAILOVER, B, 0), k);
    core_app(k)->config.accept_vm_pause = false;
    assert_accepted(core_expire(k), k);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_refused(core_assign(k, STEP_SWITCH_OFF, A), k);
}

TEST_ON(a_machine_that_comes_back_with_broken_glass_voids_the_proof, struct core *k)
{
    race_the_lease(k);
    assert_accepted(core_done(k, STEP_SWITCH_OFF, A), k);
    assert_accepted(core_grant(k, A, false), k);
    assert_false(core_proven(k));
}

TEST_ON(the_order_is_given_if_the_lease_has_ended_since_the_assignment, struct core *k)
{
    lose_a_known_machine(k, true);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0) && core_assign(k, STEP_SWITCH_OFF, A) && core_expire(k), k);
    assert_null(plan_switch_off_objection(&k->state, core_operation(k), true));
    core_operation(k)->runs[core_run(k, STEP_SEVER, B)].attempt = 3; /* it cannot be severed */
    assert_non_null(plan_switch_off_objection(&k->state, core_operation(k), true));
}

TEST_ON(a_third_site_that_is_silent_or_has_only_a_stand_in_is_not_being_severed, struct core *k)
{
    core_add_c(k);
    (void)begin_with_a_machine_to_switch_off(k);
    core_operation(k)->runs[core_run(k, STEP_SEVER, B)].position =
        (struct position){ true, 1, 1, 1, 0, true, UINT32_MAX };
    assert_null(plan_switch_off_objection(&k->state, core_operation(k), true)); /* site-c may have more */
    core_app(k)->views[C].opinions[state_member_slot(&k->state, NODE_C)].obstacle = OBSTACLE_NO_SOCKET;
    assert_non_null(plan_switch_off_objection(&k->state, core_operation(k), true));
    core_app(k)->views[C].opinions[state_member_slot(&k->state, NODE_C)].obstacle = OBSTACLE_NONE;
    assert_accepted(core_heard(k, NODE_C, false), k);
    assert_non_null(plan_switch_off_objection(&k->state, core_operation(k), true));
}

TEST_ON(a_severed_standby_that_lacks_too_much_keeps_the_machine_on, struct core *k)
{
    struct step_run *sever;

    (void)begin_with_a_machine_to_switch_off(k);
    sever = &core_operation(k)->runs[core_run(k, STEP_SEVER, B)];
    assert_true(run_ended(sever));
    assert_null(plan_switch_off_objection(&k->state, core_operation(k), true));
    sever->position = (struct position){ true, 1, 1, 1, 0, true, UINT32_MAX };
    assert_non_null(plan_switch_off_objection(&k->state, core_operation(k), true));
}

TEST_ON(the_next_service_begins_with_the_level_that_has_switched_the_machine_off, struct core *k)
{
    struct step_run *off = begin_with_a_machine_to_switch_off(k);
    struct service *other = &k->state.services[APP + 1];
    struct step_run *theirs = &other->operation.runs[core_run(k, STEP_SWITCH_OFF, A)];

    core_app(k)->config.sites[A].switch_off_else_count = 1;
    assert_accepted(core_assign(k, STEP_SWITCH_OFF, A), k);
    *other = *core_app(k);
    k->state.service_end = APP + 2;
    theirs->state = RUN_DONE;
    theirs->ended_ms = k->state.now_ms;
    assert_false(plan_second_level(&k->state, core_app(k), off));
    theirs->attempt = 2;
    assert_true(plan_second_level(&k->state, core_app(k), off));
    off->attempt = 3;
    assert_false(plan_second_level(&k->state, core_app(k), off));
    off->attempt = 1;
    theirs->ended_ms -= 2 * 3600000; /* another disaster */
    assert_false(plan_second_level(&k->state, core_app(k), off));
}

TEST_ON(a_known_machine_stays_on_while_the_target_is_lost, struct core *k)
{
    lose_a_known_machine(k, true);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_STANDBY, 1u << KIND_DATABASE), k);
    assert_refused(core_assign(k, STEP_SWITCH_OFF, A), k);
}

TEST_ON(a_known_machine_stays_on_while_a_milder_proof_is_there_or_near, struct core *k)
{
    lose_a_known_machine(k, true);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_true(due(k, STEP_SWITCH_OFF));
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true };
    assert_false(due(k, STEP_SWITCH_OFF));
    core_app(k)->partner = (struct partner){ .site = SITE_NONE };
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_false(due(k, STEP_SWITCH_OFF));
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE | 1u << KIND_PATH), k);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UNKNOWN, ROLE_UNKNOWN, 0), k);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_DOWN);
    assert_false(due(k, STEP_SWITCH_OFF)); /* its node is heard, and may fence it */
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_false(due(k, STEP_SWITCH_OFF)); /* the service has accept_vm_pause */
}

TEST_ON(a_machine_whose_server_answers_again_stays_on, struct core *k)
{
    lose_a_known_machine(k, true);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_null(plan_switch_off_objection(&k->state, core_operation(k), true));
    assert_accepted(core_opinion(k, NODE_C, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_false(due(k, STEP_SWITCH_OFF));
    assert_non_null(plan_switch_off_objection(&k->state, core_operation(k), true)); /* if it is assigned already */
}

TEST_ON(a_lease_that_was_used_on_two_machines_has_to_run_out, struct core *k)
{
    struct lease *lease = &core_app(k)->lease;

    k->machine = 8;
    assert_accepted(core_renew_as(k, NODE_A, lease->epoch, INSTANCE + 1, lease->ttl_ms), k);
    assert_int_equal(certificate_machine(lease), 0);
    assert_accepted(core_expire_alone(k), k); /* promises may keep the first machine open */
    assert_accepted(core_grant(k, A, true), k);
    assert_int_equal(certificate_machine(lease), 0);
    assert_accepted(core_expire(k), k);
    assert_accepted(core_grant(k, A, true), k);
    assert_int_equal(certificate_machine(lease), 8);
}

static void fail_to_fence(struct core *k)
{
    text_set(core_app(k)->config.sites[A].watchdog_program, NAME_MAX_BYTES, "reset");
    assert_accepted(core_renew(k, false), k);
    core_ready_to_promote(k);
    for (int i = 0; i < 4; i++) {
        assert_refused(core_assign(k, STEP_WATCHDOG, A), k);
        assert_accepted(core_assign(k, STEP_FENCE, A), k);
        assert_accepted(core_failed(k, STEP_FENCE, A), k);
        core_pass(k, 1000);
    }
}

static void reset_by_watchdog(struct core *k)
{
    fail_to_fence(k);
    assert_accepted(core_assign(k, STEP_WATCHDOG, A), k);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_WATCHDOG, A)].node, NODE_A);
    assert_accepted(core_done(k, STEP_WATCHDOG, A), k);
}

TEST_ON(whoever_undoes_a_failover_hears_of_a_reset, struct core *k)
{
    reset_by_watchdog(k);
    assert_accepted(core_abort(k), k);
    assert_true(core_event_says(k, EVENT_ALARM, "the machine of site-a may be off"));
}

TEST_ON(the_watchdog_is_the_last_level_and_proves_nothing, struct core *k)
{
    reset_by_watchdog(k);
    assert_refused(core_promote(k, B), k);
    assert_accepted(core_step(k, STEP_FENCE, A), k);
    assert_accepted(core_promote(k, B), k);
}

TEST_ON(the_watchdog_gets_no_order_that_has_become_wrong_since_it_was_assigned, struct core *k)
{
    fail_to_fence(k);
    assert_accepted(core_assign(k, STEP_WATCHDOG, A), k);
    assert_null(plan_watchdog_objection(&k->state, core_operation(k), true));
    assert_says(plan_watchdog_objection(&k->state, core_operation(k), false), "no leader is known");
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_says(plan_watchdog_objection(&k->state, core_operation(k), true), "no standby can take over");
    assert_accepted(core_heard(k, NODE_B, true) && core_step(k, STEP_FENCE, A), k);
    assert_says(plan_watchdog_objection(&k->state, core_operation(k), true), "fenced already");
}

TEST_ON(a_machine_is_reset_once_and_only_when_nothing_else_is_left, struct core *k)
{
    fail_to_fence(k);
    assert_true(due(k, STEP_WATCHDOG));
    core_app(k)->lease.state = LEASE_REVOKED;
    assert_false(due(k, STEP_WATCHDOG));
    core_app(k)->lease.state = LEASE_EXPIRED;
    core_app(k)->lease.promises_ended_index = 0;
    assert_false(due(k, STEP_WATCHDOG));
    assert_accepted(core_promises_ended(k, NODE_B), k);
    certificate_give(&core_app(k)->proof, CERT_OPERATOR, core_app(k)->lease.epoch, k->state.applied_index);
    assert_false(due(k, STEP_WATCHDOG));
    certificate_void_all(&core_app(k)->proof);
    assert_accepted(core_heard(k, NODE_B, false), k); /* no standby can take over */
    assert_refused(core_assign(k, STEP_WATCHDOG, A), k);
    assert_accepted(core_heard(k, NODE_B, true), k);
    assert_accepted(core_assign(k, STEP_WATCHDOG, A), k);
    assert_accepted(core_failed(k, STEP_WATCHDOG, A), k);
    core_pass(k, 60000);
    assert_false(due(k, STEP_WATCHDOG));
}

TEST_ON(a_machine_that_is_back_from_its_reset_is_not_reset_again, struct core *k)
{
    fail_to_fence(k);
    assert_accepted(core_assign(k, STEP_WATCHDOG, A), k);
    core_command(k, COMMAND_NODE_STARTED)->node_started = (struct command_node_started){ NODE_A, program_version };
    assert_accepted(core_apply(k), k);
    core_pass(k, 60000);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_WATCHDOG, A)].state, RUN_PENDING);
    assert_false(due(k, STEP_WATCHDOG));
}
