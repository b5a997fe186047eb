/* A drill passes only if the other site has served. */
#include "core_drill_fixture.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

TEST_ON(an_outage_at_the_other_site_fails_it, struct core *k)
{
    go_away(k);
    for (unsigned i = 0; i < NODES_MAX; i++)
        core_app(k)->views[B].opinions[i].canary = CANARY_REFUSED;
    assert_accepted(core_pass_in_log(k, 1) && core_pass_in_log(k, SOAK_MS + 7000), k);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    move(k, B, A);
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
    assert_says(phrase_say(drill(k)->detail).text, "an outage while it ran at site-b");
}

static void canaries_are(struct core *k, enum canary canary)
{
    for (unsigned i = 0; i < NODES_MAX; i++)
        core_app(k)->views[B].opinions[i].canary = canary;
    for (unsigned seconds = 0; seconds < 40; seconds++)
        assert_accepted(core_pass_in_log(k, 1000) && core_renew(k, true), k);
}

TEST_ON(also_one_that_is_over_before_the_checkpoint_of_the_move, struct core *k)
{
    assert_true(start(k) && leader_does(k, COMMAND_OPERATION_START));
    hand_over(k, A, B);
    finish_but(k, STEP_CHECKPOINT);
    follow(k, B, A);
    canaries_are(k, CANARY_WRITTEN);
    assert_false(phrase_given(&drill(k)->detail));
    canaries_are(k, CANARY_REFUSED);
    assert_true(core_app(k)->outage.lasts);
    canaries_are(k, CANARY_WRITTEN);
    assert_true(!core_app(k)->outage.lasts && drill(k)->phase == DRILL_LEAVES);
    finish(k);
    come_home(k);
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
    assert_says(phrase_say(drill(k)->detail).text, "an outage while it ran at site-b");
}

static void all_say(struct core *k, enum opinion_word word, uint8_t kinds_failed)
{
    const node_id nodes[] = { NODE_A, NODE_B, NODE_C };

    for (unsigned i = 0; i < 3; i++)
        assert_accepted(core_opinion(k, nodes[i], B, word, ROLE_PRIMARY, kinds_failed), k);
}

TEST_ON(so_does_an_application_that_has_had_time_to_start, struct core *k)
{
    go_away(k);
    all_say(k, OPINION_UP, 1u << KIND_APPLICATION);
    assert_false(phrase_given(&drill(k)->detail));
    assert_accepted(core_pass_in_log(k, SETTLE_MS), k);
    assert_says(phrase_say(drill(k)->detail).text, "failed its health check while it ran at site-b");
}

TEST_ON(and_a_database_that_is_down_in_a_pause, struct core *k)
{
    go_away(k);
    core_app(k)->paused = true;
    all_say(k, OPINION_UP, 0);
    assert_false(phrase_given(&drill(k)->detail));
    all_say(k, OPINION_FAILED, 1u << KIND_DATABASE | 1u << KIND_PATH);
    assert_says(phrase_say(drill(k)->detail).text, "an outage while it ran at site-b");
}

TEST_ON(also_before_the_checkpoint_of_the_move_and_then_a_person_brings_it_home, struct core *k)
{
    assert_true(start(k) && leader_does(k, COMMAND_OPERATION_START));
    hand_over(k, A, B);
    finish_but(k, STEP_CHECKPOINT);
    follow(k, B, A);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    all_say(k, OPINION_FAILED, 1u << KIND_DATABASE | 1u << KIND_PATH);
    assert_says(phrase_say(drill(k)->detail).text, "an outage while it ran at site-b");
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    finish(k);
    assert_true(drill(k)->phase == DRILL_AWAY && drill(k)->due_ms == DRILL_BY_HAND_MS);
}

static void expect_a_call_for_a_person(struct core *k)
{
    assert_true(core_event_says(k, EVENT_ALARM, "its way home needs a person now"));
    assert_true(drill(k)->stranded && drill(k)->due_ms == DRILL_BY_HAND_MS);
}

TEST_ON(after_a_skipped_step_the_way_home_does_not_follow_on_leave_unannounced, struct core *k)
{
    struct service_config *config = &core_app(k)->config;

    config->runbook_count = 1;
    config->runbooks[0] = (struct runbook){ .name = "leave", .step_count = 1, .steps = { config->takeover[1] } };
    text_set(config->on_leave, sizeof config->on_leave, "leave");
    assert_true(start(k) && leader_does(k, COMMAND_OPERATION_START));
    hand_over(k, A, B);
    assert_accepted(core_skip(k, "verify"), k);
    finish(k);
    expect_a_call_for_a_person(k);
}

TEST_ON(a_scheduled_drill_begins_no_way_home_that_has_come_to_need_an_approval, struct core *k)
{
    struct service_config config = core_app(k)->config;

    go_away(k);
    config.takeover[0].approve = true;
    assert_accepted(core_configure(k, &config), k);
    assert_false(drill(k)->stranded); /* a person has begun it */
    drill(k)->scheduled = true;
    assert_accepted(core_pass_in_log(k, 1), k);
    expect_a_call_for_a_person(k);
}

TEST_ON(a_second_failback_stays_where_the_drill_began, struct core *k)
{
    core_app(k)->config.primary = B;
    assert_int_equal(drill_failback_site(core_app(k), k->now_ms), B);
    go_away(k);
    assert_int_equal(drill_failback_site(core_app(k), k->now_ms), A);
    come_home(k);
    assert_int_equal(drill_failback_site(core_app(k), k->now_ms), A);
    assert_int_equal(drill_failback_site(core_app(k), k->now_ms + SCHEDULE_QUIET_MS), B);
}

static void outlast_a_restart(struct core *k, enum drill_mode mode)
{
    assert_accepted(start_as(k, mode, B, false), k);
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_UNKNOWN, ROLE_UNKNOWN, 0), k);
    assert_false(drill_ends(&k->state, APP, k->now_ms, &next));
    assert_int_equal(drill_ends(&k->state, APP, k->now_ms + DRILL_LOSS_MS, &next), mode == DRILL_LOSS);
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_true(drill_ends(&k->state, APP, k->now_ms, &next));
}

TEST_ON(an_isolated_drill_outlasts_a_restart_of_the_targets_node, struct core *k)
{
    outlast_a_restart(k, DRILL_ISOLATED);
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_UNKNOWN, ROLE_UNKNOWN, 0), k);
    fail_beside_a_live_lease(k, A); /* the service needs its standby now */
    assert_true(drill_ends(&k->state, APP, k->now_ms, &next));
}

TEST_ON(so_does_a_simulated_loss_until_its_failover_is_due, struct core *k)
{
    outlast_a_restart(k, DRILL_LOSS);
}

TEST_ON(another_services_move_ends_a_simulated_loss_only_when_its_failover_is_due, struct core *k)
{
    struct service *other = &k->state.services[1];

    core_app(k)->config.timing.hold_down_ms = 20000;
    assert_accepted(start_as(k, DRILL_LOSS, B, true), k);
    k->state.service_end = 2;
    other->present = other->lease.enforcement.enforcing = true;
    other->operation = (struct operation){ .id = 1, .state = OPERATION_RUNNING, .service = 1, .started_ms = k->now_ms };
    assert_true(drill_simulates_loss(core_app(k)));
    assert_false(drill_ends(&k->state, APP, k->now_ms, &next));
    assert_true(drill_ends(&k->state, APP, k->now_ms + 30000, &next));
    assert_int_equal(next.kind, COMMAND_DRILL_STOP);
}

TEST_ON(a_check_that_waits_for_a_person_holds_up_no_move_of_a_drill, struct core *k)
{
    assert_accepted(run(k, "drill-check", B) && start(k), k);
    for (unsigned i = 0; i < core_operation(k)->run_count; i++)
        core_operation(k)->runs[i].retry_after_ms = RUN_HELD_MS;
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_int_equal(core_operation(k)->kind, OPERATION_SWITCHOVER);
    assert_int_equal(core_operation(k)->drill, drill(k)->id);
}

/* The target had received all, and its promotion ended before a damaged record. */
TEST_ON(a_drill_whose_switchover_has_lost_writes_fails, struct core *k)
{
    struct operation *op = core_operation(k);

    assert_true(start(k) && leader_does(k, COMMAND_OPERATION_START) && core_prepare(k));
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_done_at(k, STEP_FENCE, A, END), k);
    assert_accepted(core_assign(k, STEP_RECEIVE, B) && core_done_at(k, STEP_RECEIVE, B, END), k);
    assert_accepted(core_promote(k, B) && core_step(k, STEP_PROMOTE, B), k);
    op->runs[core_run(k, STEP_RECEIVE, B)].position.replayed_lsn = END - 100;
    op->runs[core_run(k, STEP_PROMOTE, B)].position.replayed_lsn = END - 100;
    finish(k);
    follow(k, B, A);
    come_home(k);
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
    assert_says(phrase_say(drill(k)->detail).text, "the move to site-b lost 100 bytes of WAL, and 0 are allowed");
}

TEST_ON(a_drill_that_was_meant_for_an_earlier_primary_does_not_begin, struct core *k)
{
    core_command(k, COMMAND_DRILL_START)->drill_start =
        (struct command_drill_start){ .service = APP, .mode = DRILL_SWITCHOVER, .from = C, .to = B };
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "the primary is site-a now");
    assert_accepted(start(k), k);
}
