/* The failover as data: what runs when, where, and whom the service moves to. */
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static struct phrase why;

static site_id candidate(struct core *k)
{
    return promotion_candidate(&k->state, core_operation(k), &why);
}

static void assert_why(const char *part)
{
    assert_says(phrase_say(why).text, part);
}

static bool due(struct core *k, enum step step)
{
    return plan_run_due(core_app(k), core_operation(k), &core_operation(k)->runs[core_run(k, step, SITE_NONE)],
                        k->now_ms);
}

/* A failover to B has begun, with C as the second standby. */
static void begin_three(struct core *k)
{
    core_add_c(k);
    core_begin_failover(k);
}

static void sever_at(struct core *k, site_id site, uint32_t timeline, uint64_t lsn)
{
    core_app(k)->mark.lsn = 1; /* only what the standbys report is compared here */
    assert_accepted(core_assign(k, STEP_SEVER, site), k);
    assert_accepted(core_severed(k, site, timeline, lsn), k);
}

static void fail_sever_at(struct core *k, site_id site, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        core_pass(k, 60000);
        assert_accepted(core_assign(k, STEP_SEVER, site), k);
        assert_accepted(core_failed(k, STEP_SEVER, site), k);
    }
}

/* --- the table --- */

TEST_ON(every_step_has_a_deadline_and_words, struct core *k)
{
    (void)k;
    for (int s = 0; s < STEP_COUNT; s++) {
        const struct plan_step *step = plan_step_of((enum step)s);

        if (s != STEP_TAKEOVER) { /* as configured */
            assert_true(step->deadline_ms > 0);
            if (step != plan_step_of(STEP_MAKE_CLONE)) /* copies a whole database, and no move waits for it */
                assert_true(step->deadline_ms <= TTL_MS_MAX);
            assert_true(step->retry_ms > 0);
        }
        assert_says(plan_step_what((enum step)s).facts, "wait_");
        assert_int_equal(step->needs & (1u << s), 0);
    }
}

TEST_ON(the_needs_of_the_steps_have_no_circle, struct core *k)
{
    uint32_t ended = 0;

    (void)k;
    for (int round = 0; round < STEP_COUNT; round++)
        for (int i = 0; i < STEP_COUNT; i++)
            if ((plan_step_of((enum step)i)->needs & ~ended) == 0)
                ended |= 1u << i;
    assert_int_equal(ended, (1u << STEP_COUNT) - 1);
}

TEST_ON(what_safety_rests_on_can_not_be_skipped, struct core *k)
{
    (void)k;
    for (int s = 0; s < STEP_COUNT; s++)
        assert_true(plan_step_of((enum step)s)->safety == (s == STEP_PREPARE || s == STEP_RECEIVE || s == STEP_SEVER ||
                                                           s == STEP_FENCE || s == STEP_SWITCH_OFF ||
                                                           s == STEP_PROMOTE));
}

TEST_ON(owed_steps_keep_their_order_across_one_that_was_skipped, struct core *k)
{
    struct takeover_step *steps = core_app(k)->config.takeover;
    struct operation *op = core_operation(k);

    for (unsigned i = 1; i < 3; i++) {
        steps[i].after_count = 1;
        memcpy(steps[i].after[0], steps[i - 1].name, NAME_MAX_BYTES);
    }
    *op = (struct operation){ .kind = OPERATION_TAKEOVER, .state = OPERATION_PROMOTED, .to = A };
    plan_takeover(&k->state, op, 1u << 0 | 1u << 2);
    assert_true(plan_run_due(core_app(k), op, &op->runs[0], k->now_ms));
    assert_int_equal(op->runs[1].state, RUN_SKIPPED);
    assert_false(plan_run_due(core_app(k), op, &op->runs[2], k->now_ms));
}

TEST_ON(an_operation_severs_all_others_and_fences_the_old_site, struct core *k)
{
    begin_three(k);
    assert_int_equal(core_operation(k)->run_count, 3);
    (void)core_run(k, STEP_SEVER, B);
    (void)core_run(k, STEP_SEVER, C);
    (void)core_run(k, STEP_FENCE, A);
}

TEST_ON(the_largest_operation_has_room, struct core *k)
{
    struct operation *op = core_operation(k);

    core_app(k)->config.site_count = SITES_MAX;
    for (unsigned i = 0; i < SITES_MAX; i++)
        core_app(k)->config.sites[i].site = (site_id)i;
    core_app(k)->config.takeover_count = TAKEOVER_MAX;
    op->from = A;
    op->to = B;
    plan_begin(&k->state, op);
    plan_promoted(&k->state, op);
    assert_int_equal(op->runs[op->run_count - 1].takeover, TAKEOVER_MAX - 1);
    op->run_count = 0;
    plan_begin(&k->state, op);
    for (unsigned i = 0; i < op->run_count; i++)
        op->runs[i].attempt = 1;
    plan_undo(&k->state, op);
    for (unsigned i = 1; i < SITES_MAX; i++)
        (void)core_run(k, STEP_RECONNECT, (site_id)i);
}

TEST_ON(nothing_that_needs_the_promotion_is_due_before_it, struct core *k)
{
    core_app(k)->config.takeover[0].once = true; /* its first attempt needs no person */
    core_ready_to_promote(k);
    for (unsigned i = 0; i < core_operation(k)->run_count; i++)
        assert_false(plan_step_of(core_operation(k)->runs[i].step)->after_promote);
    assert_accepted(core_promote(k, B), k);
    assert_true(due(k, STEP_PROMOTE));
    assert_false(due(k, STEP_CANARY));
    assert_false(due(k, STEP_CHECKPOINT));
    assert_false(due(k, STEP_DNS));
    assert_accepted(core_assign(k, STEP_PROMOTE, B), k);
    assert_false(due(k, STEP_CANARY)); /* it runs, and has not ended */
    assert_accepted(core_done(k, STEP_PROMOTE, B), k);
    assert_true(due(k, STEP_CANARY));
    assert_true(due(k, STEP_CHECKPOINT));
    assert_false(due(k, STEP_DNS));
    assert_accepted(core_step(k, STEP_CANARY, B), k);
    assert_true(due(k, STEP_DNS));
    assert_true(due(k, STEP_APP));
    assert_false(due(k, STEP_VERIFY));
}

TEST_ON(no_step_is_due_on_the_other_side_of_the_point_of_no_return, struct core *k)
{
    static const struct service svc = { .lease = { .promises_ended_index = 1 } };
    struct operation op = { .id = 1, .kind = OPERATION_FAILOVER };

    (void)k;
    (void)operation_add_run(&op, STEP_SEVER, B);
    (void)operation_add_run(&op, STEP_PROMOTE, B);
    for (int s = 0; s < OPERATION_STATE_COUNT; s++) {
        bool beyond = s == OPERATION_PROMOTED || s == OPERATION_WORKING; /* a runbook has none on this side */

        op.state = (enum operation_state)s;
        assert_true(plan_run_due(&svc, &op, &op.runs[0], 0) != beyond);
        assert_true(plan_run_due(&svc, &op, &op.runs[1], 0) == beyond);
    }
}

TEST_ON(the_configuration_says_how_long_its_own_steps_may_take, struct core *k)
{
    const struct service_config *config = &core_app(k)->config;
    struct step_run run = { .step = STEP_TAKEOVER, .takeover = 2 };

    assert_int_equal(plan_deadline_ms(config, &run), 30000);
    assert_int_equal(plan_retry_ms(config, &run), 1000);
    run.step = STEP_CANARY;
    assert_int_equal(plan_deadline_ms(config, &run), plan_step_of(STEP_CANARY)->deadline_ms);
    assert_int_equal(plan_retry_ms(config, &run), plan_step_of(STEP_CANARY)->retry_ms);
}

TEST_ON(whoever_has_to_switch_a_server_off_is_told_how, struct core *k)
{
    struct plan_wait wait;

    core_lose_a(k);
    core_app(k)->lease.enforcement.enforcing = false;
    certificate_void_all(&core_app(k)->proof);
    text_set(core_app(k)->config.sites[A].switch_off, SWITCH_OFF_MAX_BYTES, "vCenter, VM db-a1");
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0), k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_non_null(strstr(wait.way_out, "switch the old primary off (vCenter, VM db-a1), then coordctl approve "));
}

static void assert_waits(struct core *k, const char *what, const char *way_out)
{
    struct plan_wait wait;

    plan_wait(&k->state, core_operation(k), &wait);
    assert_non_null(strstr(phrase_say(wait.what).text, what));
    assert_non_null(strstr(wait.way_out, way_out));
}

TEST_ON(a_step_whose_node_is_silent_names_it, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    assert_waits(k, "(step promote at site-b)", "wait; if it hangs: ");
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_waits(k, "its node b1 is not in contact", "start coordd at b1; if that fails: ");
    assert_accepted(core_heard(k, NODE_B, true) && core_assign(k, STEP_PROMOTE, B) && core_heard(k, NODE_B, false), k);
    k->state.members[4] = (struct member){ .id = 15, .name = "b2", .site = B, .heard = true };
    assert_waits(k, "its node b1 is not in contact", "start coordd at b1, or wait until b2 gets the step; if");
}

TEST_ON(a_person_is_asked_to_vouch_only_when_waiting_gives_no_proof, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_waits(k, "by itself within", "wait, or");
    core_app(k)->lease.enforcement.enforcing = false;
    assert_waits(k, "does not enforce", "--fenced");
    core_app(k)->lease.enforcement.enforcing = true;
    assert_accepted(core_expire_alone(k), k);
    assert_waits(k, "by itself within", "wait, or");
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_waits(k, "no standby's coordd is in contact", "--fenced");
    assert_accepted(core_heard(k, NODE_B, true), k);
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_accepted(core_sight(k, NODE_C, k->state.applied_index), k);
    assert_waits(k, "it wrote after", "--fenced");
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_failed(k, STEP_FENCE, A), k);
    assert_waits(k, "had ended; fencing it failed: it did not work", "--fenced");
}

TEST_ON(a_failed_step_waits_before_it_is_due_again, struct core *k)
{
    uint32_t pause_ms = plan_step_of(STEP_SEVER)->retry_ms;

    core_begin_failover(k);
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    assert_accepted(core_failed(k, STEP_SEVER, B), k);
    core_pass(k, pause_ms - 1);
    assert_false(due(k, STEP_SEVER));
    core_pass(k, 1);
    assert_true(due(k, STEP_SEVER));
}

TEST_ON(a_promotion_ends_what_is_not_needed_any_more, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_FENCE, A)].state, RUN_SKIPPED);
}

TEST_ON(an_undo_reverses_what_may_have_been_touched_and_no_more, struct core *k)
{
    begin_three(k);
    assert_accepted(core_assign(k, STEP_SEVER, C), k);
    assert_accepted(core_failed(k, STEP_SEVER, C), k); /* it failed, and may have happened */
    assert_accepted(core_abort(k), k);
    (void)core_run(k, STEP_RECONNECT, C);
    assert_null(operation_run(core_operation(k), STEP_RECONNECT, B)); /* was never assigned */
    assert_int_equal(core_operation(k)->state, OPERATION_UNDOING);
    assert_accepted(core_step(k, STEP_RECONNECT, C), k);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
}

TEST_ON(an_undo_does_not_wait_for_a_server_whose_rejoin_waits_for_it, struct core *k)
{
    begin_three(k);
    assert_accepted(core_assign(k, STEP_SEVER, C) && core_failed(k, STEP_SEVER, C), k);
    core_app(k)->views[C].opinions[state_member_slot(&k->state, NODE_C)].obstacle = OBSTACLE_STRANDED;
    assert_accepted(core_abort(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
}

TEST_ON(an_undo_stops_waiting_for_a_server_whose_rejoin_has_begun_since, struct core *k)
{
    struct opinion *own = &core_app(k)->views[C].opinions[state_member_slot(&k->state, NODE_C)];

    begin_three(k);
    assert_accepted(core_assign(k, STEP_SEVER, C) && core_failed(k, STEP_SEVER, C), k);
    assert_accepted(core_abort(k), k);
    for (int i = 0; i < 7; i++) {
        assert_int_equal(core_operation(k)->state, OPERATION_UNDOING);
        own->obstacle = i == 0 || i == 6 ? OBSTACLE_REJOINS : OBSTACLE_SILENT;
        core_pass(k, 1000);
        assert_accepted(core_assign(k, STEP_RECONNECT, C) && core_failed(k, STEP_RECONNECT, C), k);
    }
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
}

/* --- who runs it --- */

TEST_ON(the_executor_of_the_site_runs_a_step, struct core *k)
{
    struct operation *op = core_operation(k);

    begin_three(k);
    assert_int_equal(plan_run_node(&k->state, op, &op->runs[core_run(k, STEP_SEVER, C)]), NODE_C);
    core_app(k)->views[C].executor = 0;
    assert_int_equal(plan_run_node(&k->state, op, &op->runs[core_run(k, STEP_SEVER, C)]), NODE_C);
    core_app(k)->views[C].executor = 15;
    assert_int_equal(plan_run_node(&k->state, op, &op->runs[core_run(k, STEP_SEVER, C)]), 15);
}

TEST_ON(a_fence_is_the_holders, struct core *k)
{
    struct operation *op = core_operation(k);

    begin_three(k);
    core_app(k)->views[A].executor = 15; /* took over when the lease had expired, and has opened nothing */
    assert_int_equal(plan_run_node(&k->state, op, &op->runs[core_run(k, STEP_FENCE, A)]), NODE_A);
}

TEST_ON(other_steps_do_not_wait_for_a_holder_that_was_replaced, struct core *k)
{
    struct operation *op = core_operation(k);

    core_ready_to_follow(k);
    core_app(k)->views[B].executor = 15;
    assert_int_equal(plan_run_node(&k->state, op, &op->runs[core_run(k, STEP_DNS, B)]), 15);
}

/* --- the candidate --- */

TEST_ON(there_is_no_candidate_before_all_in_contact_are_severed, struct core *k)
{
    begin_three(k);
    assert_int_equal(candidate(k), SITE_NONE);
    sever_at(k, B, 1, 100);
    assert_int_equal(candidate(k), SITE_NONE);
    assert_why("site-c waits for the standby's WAL receiver to end");
    sever_at(k, C, 1, 100);
    assert_int_equal(candidate(k), B);
}

TEST_ON(the_greatest_position_is_the_candidate, struct core *k)
{
    begin_three(k);
    sever_at(k, B, 1, 100);
    sever_at(k, C, 1, 101);
    assert_int_equal(candidate(k), C);
}

TEST_ON(the_primarys_timeline_comes_before_the_position, struct core *k)
{
    begin_three(k);
    sever_at(k, B, 1, 999);
    sever_at(k, C, 2, 100);
    assert_int_equal(candidate(k), B); /* the primary was never on timeline 2 */
    core_app(k)->mark.timeline = 2;
    assert_int_equal(candidate(k), C);
}

TEST_ON(the_target_wins_among_equals, struct core *k)
{
    core_add_c(k);
    core_lose_a(k);
    assert_accepted(core_start(k, OPERATION_FAILOVER, C, 0), k);
    sever_at(k, B, 1, 100);
    sever_at(k, C, 1, 100);
    assert_int_equal(candidate(k), C);
}

TEST_ON(a_silent_candidate_is_none, struct core *k)
{
    begin_three(k);
    sever_at(k, B, 1, 100);
    sever_at(k, C, 1, 999);
    assert_accepted(core_heard(k, NODE_C, false), k); /* also after it was severed: its site may be gone */
    assert_int_equal(candidate(k), B);
}

TEST_ON(a_candidate_whose_own_node_says_that_it_is_dead_is_none, struct core *k)
{
    begin_three(k);
    sever_at(k, B, 1, 100);
    assert_accepted(core_opinion(k, NODE_C, C, OPINION_FAILED, ROLE_UNKNOWN, 1), k);
    assert_int_equal(candidate(k), B);
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_UNKNOWN, 1), k);
    assert_int_equal(candidate(k), SITE_NONE);
}

TEST_ON(an_old_primary_is_no_candidate_of_a_failover, struct core *k)
{
    begin_three(k);
    sever_at(k, B, 1, 100);
    sever_at(k, C, 2, 200); /* promoted by somebody, on a timeline of its own */
    assert_accepted(core_opinion(k, NODE_C, C, OPINION_UNKNOWN, ROLE_UNKNOWN, 0), k); /* else it would be a rival */
    assert_accepted(core_opinion(k, NODE_C, C, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_int_equal(candidate(k), B);
}

TEST_ON(an_old_primary_is_taken_when_a_person_forces_it, struct core *k)
{
    const uint32_t forced = 1u << GATE_STANDBY | 1u << GATE_READY;

    assert_accepted(core_opinion(k, NODE_B, B, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, forced), k);
    assert_accepted(core_step(k, STEP_FENCE, A), k);
    sever_at(k, B, 1, 100);
    assert_int_equal(candidate(k), B);
    core_operation(k)->overrides = 1u << GATE_READY;
    assert_int_equal(candidate(k), SITE_NONE);
}

/* A standby acknowledges nothing before it is promoted; a server that is not in recovery proves it by its first renewal. */
TEST_ON(a_forced_old_primary_is_not_enforced_before_it_says_so, struct core *k)
{
    const uint32_t forced = 1u << GATE_STANDBY | 1u << GATE_READY;

    assert_accepted(core_opinion(k, NODE_B, B, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, forced), k);
    assert_accepted(core_step(k, STEP_FENCE, A), k);
    sever_at(k, B, 1, 100);
    assert_accepted(core_promote(k, B), k);
    assert_false(core_app(k)->lease.enforcement.enforcing);
}

TEST_ON(a_candidate_that_cannot_be_severed_does_not_hold_up_the_others, struct core *k)
{
    begin_three(k);
    sever_at(k, B, 1, 100);
    fail_sever_at(k, C, SEVER_TRIES - 1);
    assert_int_equal(candidate(k), SITE_NONE);
    core_pass(k, 60000);
    assert_accepted(core_assign(k, STEP_SEVER, C), k);
    assert_int_equal(candidate(k), SITE_NONE);
    assert_accepted(core_failed(k, STEP_SEVER, C), k);
    assert_int_equal(candidate(k), B);
    core_pass(k, 60000);
    assert_accepted(core_assign(k, STEP_SEVER, C), k);
    assert_int_equal(candidate(k), B);
}

TEST_ON(a_target_that_is_lost_gives_way_to_another_that_was_ready, struct core *k)
{
    begin_three(k);
    sever_at(k, C, 1, 100);
    assert_int_equal(candidate(k), SITE_NONE);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_int_equal(candidate(k), C);
    assert_accepted(core_promote(k, C), k);
    assert_int_equal(core_operation(k)->to, C);
}

TEST_ON(a_target_that_is_lost_does_not_give_way_to_one_that_was_not_ready, struct core *k)
{
    begin_three(k);
    assert_accepted(core_ready(k, C, false), k);
    sever_at(k, C, 1, 100);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_int_equal(candidate(k), SITE_NONE);
    assert_why("site-b is lost, and site-c was not ready");
}

TEST_ON(one_that_is_ahead_of_the_target_wins_only_if_it_was_ready, struct core *k)
{
    begin_three(k);
    sever_at(k, B, 1, 100);
    sever_at(k, C, 1, 200);
    assert_int_equal(candidate(k), C);
    assert_accepted(core_ready(k, C, false), k);
    assert_int_equal(candidate(k), B);
    assert_int_equal(promotion_lacks(core_operation(k), operation_candidate(core_operation(k), B), &(bool){ 0 }), 100);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_int_equal(candidate(k), SITE_NONE);
}

TEST_ON(a_person_decides_when_one_that_was_not_ready_is_far_ahead, struct core *k)
{
    begin_three(k);
    assert_accepted(core_ready(k, C, false), k);
    sever_at(k, B, 1, 100);
    sever_at(k, C, 1, 1101);
    assert_int_equal(candidate(k), SITE_NONE);
    assert_why("site-c was not ready, but has 1001 bytes more than site-b");
}

TEST_ON(a_target_that_is_lost_after_it_was_severed_leaves_its_position_as_a_measure, struct core *k)
{
    begin_three(k);
    assert_accepted(core_ready(k, C, false), k);
    sever_at(k, B, 1, 200);
    sever_at(k, C, 1, 100);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_int_equal(candidate(k), SITE_NONE);
    assert_accepted(core_ready(k, C, true), k);
    assert_int_equal(candidate(k), C);
}

TEST_ON(nobody_is_promoted_when_nobody_is_left, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_int_equal(candidate(k), SITE_NONE);
    assert_why("site-b: its coordinator is not in contact");
    assert_refused(core_promote(k, B), k);
}

/* By hand: the proof first, then the standbys. */
static void begin_by_hand(struct core *k, uint32_t overrides)
{
    core_add_c(k);
    assert_accepted(core_start_promotion(k, B, overrides), k);
    assert_accepted(core_step(k, STEP_FENCE, A), k);
}

TEST_ON(a_promotion_by_hand_keeps_its_target, struct core *k)
{
    begin_by_hand(k, 0);
    sever_at(k, C, 1, 200);
    assert_int_equal(candidate(k), SITE_NONE);
    sever_at(k, B, 1, 100);
    assert_int_equal(candidate(k), SITE_NONE);
    assert_why("site-c is ahead of site-b");
}

TEST_ON(a_promotion_by_hand_waits_for_its_target, struct core *k)
{
    begin_by_hand(k, 0);
    sever_at(k, C, 1, 200);
    fail_sever_at(k, B, SEVER_TRIES + 2);
    assert_int_equal(candidate(k), SITE_NONE);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_int_equal(candidate(k), SITE_NONE);
    assert_why("site-b: its coordinator is not in contact");
}

TEST_ON(a_promotion_by_hand_severs_after_the_proof, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_accepted(core_promises_ended(k, NODE_B), k); /* the lease itself still runs */
    assert_false(due(k, STEP_SEVER));
    assert_true(due(k, STEP_FENCE));
    assert_accepted(core_step(k, STEP_FENCE, A), k);
    assert_true(due(k, STEP_SEVER));
}

static void lack(struct core *k, uint64_t gap_bytes, bool known)
{
    struct step_run *run = &core_operation(k)->runs[core_run(k, STEP_SEVER, B)];

    run->position.gap_known = known;
    run->position.gap_bytes = gap_bytes;
}

TEST_ON(a_candidate_lacks_no_more_than_the_policy_allows, struct core *k)
{
    core_ready_to_promote(k);
    lack(k, core_app(k)->config.max_lag_bytes, true);
    assert_int_equal(candidate(k), B);
    lack(k, core_app(k)->config.max_lag_bytes + 1, true);
    assert_int_equal(candidate(k), SITE_NONE);
    assert_why("lacks 1001 bytes of WAL, max_lag is 1000");
    assert_refused(core_promote(k, B), k);
    lack(k, core_app(k)->config.max_lag_bytes + 1, false); /* a lower bound counts, too */
    assert_int_equal(candidate(k), SITE_NONE);
    lack(k, 0, false);
    assert_int_equal(candidate(k), B);
}

/* It went on acknowledging between the sever and its fence: where the fence found it counts, not what was seen before. */
TEST_ON(what_the_fence_found_counts_as_lacking, struct core *k)
{
    struct step_run *sever, *fence;

    core_ready_to_promote(k);
    sever = &core_operation(k)->runs[core_run(k, STEP_SEVER, B)];
    fence = &core_operation(k)->runs[core_run(k, STEP_FENCE, A)];
    lack(k, 0, true);
    fence->state = RUN_DONE;
    fence->position =
        (struct position){ .known = true, .timeline = sever->position.timeline, .lsn = sever->position.lsn + 1000 };
    assert_int_equal(candidate(k), B);
    fence->position.lsn++;
    assert_int_equal(candidate(k), SITE_NONE);
    assert_why("lacks 1001 bytes of WAL, max_lag is 1000");
    fence->position.timeline++; /* of another history: no distance can be told */
    assert_int_equal(candidate(k), B);
    fence->position.timeline--;
    core_operation(k)->overrides = 1u << GATE_GAP;
    assert_int_equal(candidate(k), B);
}

TEST_ON(a_person_may_override_what_is_lacking, struct core *k)
{
    begin_by_hand(k, 1u << GATE_READY);
    assert_accepted(core_heard(k, NODE_C, false), k);
    sever_at(k, B, 1, 100);
    lack(k, 1000000, true);
    assert_int_equal(candidate(k), SITE_NONE); /* nobody has said how much may be lost */
    core_operation(k)->overrides |= 1u << GATE_GAP;
    assert_int_equal(candidate(k), B);
}
