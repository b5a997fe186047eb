/* What the cluster begins by itself, when it does, and when it waits for a person. */
#include "core_drill_fixture.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

static void plan_drills(struct core *k, struct drills_config drills)
{
    static struct service_config config;

    config = core_app(k)->config;
    config.drills = drills;
    assert_accepted(core_configure(k, &config), k);
}

static void serve(struct core *k, int64_t span_ms)
{
    core_pass(k, span_ms);
    assert_accepted(core_renew(k, true), k);
}

static void score_low(struct core *k)
{
    plan_drills(k, (struct drills_config){ .check = PERIOD_DAILY, .threshold = 100 });
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    fail_for_good(k, STEP_CHECK_HOST);
    finish(k);
    assert_true(core_event_says(k, EVENT_ALARM, "automatic failover is off: the check scores 90"));
}

TEST_ON(a_low_score_stops_the_automatic_failover_and_no_person, struct core *k)
{
    score_low(k);
    serve(k, 60000);
    core_lose_a(k);
    assert_refused(core_start(k, OPERATION_FAILOVER, B, 0), k);
    core_expect_reason(k, "below the threshold");
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0), k);
}

TEST_ON(a_finding_at_the_host_of_the_primary_stops_no_failover, struct core *k)
{
    plan_drills(k, (struct drills_config){ .check = PERIOD_DAILY, .threshold = 100 });
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    for (unsigned i = 0; i < TAKEOVER_ATTEMPTS; i++) {
        core_pass(k, 10000);
        assert_accepted(core_assign(k, STEP_CHECK_HOST, A) && core_failed(k, STEP_CHECK_HOST, A), k);
    }
    finish(k);
    serve(k, 60000);
    assert_int_equal(core_app(k)->schedule.finding_count, 1);
    assert_false(schedule_disarms(core_app(k)));
}

TEST_ON(a_low_score_is_checked_again_while_one_witness_misses_the_primary, struct core *k)
{
    score_low(k);
    assert_accepted(core_opinion(k, NODE_C, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    serve(k, SCHEDULE_QUIET_MS);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_DEGRADED);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
}

TEST_ON(a_check_of_the_primary_alone_cannot_clear_what_was_found_at_the_standby, struct core *k)
{
    struct command *c;

    score_low(k);
    c = core_command(k, COMMAND_OPERATION_START);
    command_start(c, &k->state, APP, OPERATION_RUNBOOK, A);
    strcpy(c->operation_start.runbook, "drill-check");
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "a check tests a site that would take over");
}

TEST_ON(a_check_that_the_disaster_has_spoiled_stops_nothing, struct core *k)
{
    score_low(k);
    serve(k, 1000);
    core_lose_a(k);
    core_pass(k, 60000);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
}

TEST_ON(a_low_score_is_checked_again_soon_and_a_good_one_on_schedule, struct core *k)
{
    score_low(k);
    assert_false(leader_does(k, COMMAND_OPERATION_START));
    serve(k, SCHEDULE_QUIET_MS);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    finish(k);
    assert_false(schedule_disarms(core_app(k)));
    assert_int_equal(k->state.incident_count, 0);
    serve(k, SCHEDULE_QUIET_MS);
    assert_false(leader_does(k, COMMAND_OPERATION_START));
    serve(k, SCHEDULE_DAY_MS);
    k->state.members[4] = (struct member){ .id = 15, .site = B }; /* is away, and has the server */
    core_app(k)->views[B].opinions[1].obstacle = OBSTACLE_NO_SOCKET;
    assert_false(leader_does(k, COMMAND_OPERATION_START));
    core_app(k)->views[B].opinions[1].obstacle = OBSTACLE_NONE;
    k->state.members[4].id = 0;
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_true(leader_does(k, COMMAND_OPERATION_ABORT));
    assert_int_equal(core_app(k)->schedule.finding_count, 0);
}

TEST_ON(an_isolated_drill_begins_by_itself_and_a_move_only_alarms, struct core *k)
{
    uint64_t events;

    plan_drills(k, (struct drills_config){ .isolated = PERIOD_MONTHLY, .switchover = PERIOD_WEEKLY });
    serve(k, 6 * SCHEDULE_DAY_MS);
    assert_false(core_event_says(k, EVENT_ALARM, "overdue"));
    serve(k, 2 * SCHEDULE_DAY_MS);
    assert_true(core_event_says(k, EVENT_ALARM, "overdue: coordctl drill start app --mode switchover"));
    assert_false(leader_does(k, COMMAND_DRILL_START));
    events = k->state.events.last_number;
    serve(k, 1000);
    assert_int_equal(k->state.events.last_number, events); /* once a day */
    go_away(k);
    come_home(k);
    follow(k, A, B);
    assert_false(schedule_row(core_app(k), DRILL_SWITCHOVER, k->now_ms).overdue);
    serve(k, 22 * SCHEDULE_DAY_MS);
    assert_true(leader_does(k, COMMAND_DRILL_START));
    assert_int_equal(drill(k)->mode, DRILL_ISOLATED);
}

/* False: the schedule begins nothing now. */
static bool checks_and_moves(struct core *k)
{
    if (!leader_does(k, COMMAND_OPERATION_START))
        return false;
    assert_string_equal(core_operation(k)->runbook, "drill-check");
    finish(k);
    assert_true(leader_does(k, COMMAND_DRILL_START));
    return true;
}

TEST_ON(a_move_begins_by_itself_in_its_hour_and_once, struct core *k)
{
    struct service *svc = core_app(k);
    int64_t due_ms;

    plan_drills(k, (struct drills_config){ .loss = PERIOD_MONTHLY, .move_day = DAY_SUNDAY, .move_hour = 3 });
    due_ms = schedule_row(svc, DRILL_LOSS, k->now_ms).due_ms;
    assert_int_equal((due_ms - INT64_C(1767495600000)) % (7 * SCHEDULE_DAY_MS), 0); /* Sunday, 2026-01-04 03:00 */
    serve(k, due_ms - k->now_ms);
    assert_false(schedule_next(&k->state, APP, due_ms - 1, true, &next));
    assert_false(schedule_next(&k->state, APP, due_ms + 3600000, true, &next));
    svc->config.mode = MODE_PROPOSE;
    assert_false(schedule_row(svc, DRILL_LOSS, due_ms).automatic);
    svc->config.mode = MODE_AUTO;
    svc->config.takeover[0].approve = true;
    assert_false(schedule_row(svc, DRILL_LOSS, due_ms).automatic);
    svc->config.takeover[0].approve = false;
    svc->config.replication = REPLICATION_SYNC;
    assert_false(schedule_row(svc, DRILL_LOSS, due_ms).automatic);
    svc->config.replication = REPLICATION_ASYNC;
    assert_true(checks_and_moves(k));
    assert_int_equal(drill(k)->mode, DRILL_LOSS);
    assert_accepted(stop(k), k);
    serve(k, SCHEDULE_QUIET_MS);
    assert_false(checks_and_moves(k));
}

/* The time at which the first scheduled switchover is due. */
static int64_t plan_move(struct core *k)
{
    plan_drills(k, (struct drills_config){ .switchover = PERIOD_MONTHLY, .move_day = DAY_SUNDAY });
    return schedule_row(core_app(k), DRILL_SWITCHOVER, k->now_ms).due_ms;
}

TEST_ON(no_move_begins_to_a_site_where_the_check_finds_something, struct core *k)
{
    serve(k, plan_move(k) - k->now_ms);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    fail_for_good(k, STEP_CHECK_HOST);
    finish(k);
    assert_false(leader_does(k, COMMAND_DRILL_START));
    assert_accepted(run(k, "drill-check", B), k); /* a person is at work */
    finish(k);
    assert_false(leader_does(k, COMMAND_DRILL_START));
    serve(k, SCHEDULE_QUIET_MS);
    assert_true(checks_and_moves(k));
}

TEST_ON(a_check_from_before_the_hour_clears_no_move, struct core *k)
{
    serve(k, plan_move(k) - k->now_ms);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    finish(k);
    core_operation(k)->started_ms -= SCHEDULE_DAY_MS;
    assert_false(leader_does(k, COMMAND_DRILL_START));
}

TEST_ON(an_apply_voids_the_check_before_a_move, struct core *k)
{
    struct service_config config;

    serve(k, plan_move(k) - k->now_ms);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    finish(k);
    config = core_app(k)->config;
    config.max_lag_ms += 1000;
    assert_accepted(core_configure(k, &config), k);
    assert_false(leader_does(k, COMMAND_DRILL_START));
    serve(k, SCHEDULE_QUIET_MS);
    assert_true(checks_and_moves(k));
}

TEST_ON(no_move_begins_just_after_a_pause, struct core *k)
{
    serve(k, plan_move(k) - k->now_ms);
    assert_accepted(core_set(k, SERVICE_PAUSE) && core_set(k, SERVICE_RESUME), k);
    serve(k, 1); /* the lease is enforced again */
    serve(k, SCHEDULE_QUIET_MS - 60000);
    assert_false(checks_and_moves(k));
    serve(k, 60000);
    assert_true(checks_and_moves(k));
}

TEST_ON(no_move_begins_during_an_outage_or_just_after_it, struct core *k)
{
    struct outage *outage = &core_app(k)->outage;

    serve(k, plan_move(k) - k->now_ms);
    outage->unusable_ms = k->now_ms;
    assert_false(schedule_move_is_due(core_app(k), k->now_ms));
    *outage = (struct outage){ .id = 1, .lasts = true };
    assert_false(schedule_move_is_due(core_app(k), k->now_ms));
    *outage = (struct outage){ .id = 1, .ended_ms = k->now_ms };
    serve(k, SCHEDULE_QUIET_MS - 60000);
    assert_false(checks_and_moves(k));
    serve(k, 60000);
    assert_true(checks_and_moves(k));
}

TEST_ON(a_drill_by_hand_gives_a_move_no_second_attempt, struct core *k)
{
    serve(k, plan_move(k) - k->now_ms);
    *drill(k) = (struct drill){ .id = 1, .mode = DRILL_ISOLATED, .phase = DRILL_PASSED, .ended_ms = k->now_ms };
    assert_false(schedule_move_is_due(core_app(k), k->now_ms));
    drill(k)->scheduled = true;
    assert_true(schedule_move_is_due(core_app(k), k->now_ms));
}

TEST_ON(a_move_that_has_missed_its_hour_is_overdue_at_once, struct core *k)
{
    int64_t end_ms = plan_move(k) + 3600000;

    serve(k, end_ms - 1 - k->now_ms);
    assert_true(schedule_row(core_app(k), DRILL_SWITCHOVER, end_ms).overdue);
    assert_true(checks_and_moves(k));
    assert_false(schedule_row(core_app(k), DRILL_SWITCHOVER, end_ms).overdue);
    drill(k)->mode = DRILL_ISOLATED; /* another drill is no excuse */
    assert_true(schedule_row(core_app(k), DRILL_SWITCHOVER, end_ms).overdue);
}

/* A scheduled drill has left, and its way home is due. */
static void leave_on_schedule(struct core *k)
{
    int64_t due_ms = plan_move(k);

    serve(k, due_ms - k->now_ms);
    assert_true(checks_and_moves(k));
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    move(k, A, B);
    follow(k, B, A);
    serve(k, drill(k)->soak_ms);
}

static void only_a_person_brings_it_home(struct core *k, const char *alarm)
{
    assert_true(core_event_says(k, EVENT_ALARM, alarm));
    assert_int_equal(drill(k)->due_ms, DRILL_BY_HAND_MS);
    assert_true(drill(k)->stranded);
    serve(k, drill(k)->soak_ms);
    assert_false(leader_does(k, COMMAND_OPERATION_START));
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, A, 0), k);
    move(k, B, A);
    assert_false(drill_active(drill(k)));
}

TEST_ON(a_way_home_that_was_undone_waits_for_a_person, struct core *k)
{
    leave_on_schedule(k);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_accepted(core_abort(k), k);
    only_a_person_brings_it_home(k, "was undone: coordctl failback app");
}

TEST_ON(a_way_home_that_is_late_waits_for_a_person, struct core *k)
{
    leave_on_schedule(k);
    assert_true(drill_next(&k->state, APP, k->now_ms + DRILL_LATE_MS - 60000, &next));
    assert_false(drill_next(&k->state, APP, k->now_ms + DRILL_LATE_MS + 1, &next)); /* before any entry says so */
    serve(k, DRILL_LATE_MS + 1);
    only_a_person_brings_it_home(k, "an hour late: coordctl failback app");
}

TEST_ON(a_way_home_after_a_pause_waits_for_a_person, struct core *k)
{
    leave_on_schedule(k);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    serve(k, 1); /* the lease is enforced again */
    only_a_person_brings_it_home(k, "or begun a runbook. When that work is done: coordctl failback app");
}

TEST_ON(so_does_one_after_a_time_in_shadow, struct core *k)
{
    struct service_config config;

    leave_on_schedule(k);
    config = core_app(k)->config;
    config.mode = MODE_SHADOW;
    assert_accepted(core_configure(k, &config), k);
    assert_true(core_app(k)->drill.stranded);
}

TEST_ON(so_does_one_after_a_runbook, struct core *k)
{
    static struct service_config config;

    leave_on_schedule(k);
    config = core_app(k)->config;
    config.runbook_count = 1;
    config.runbooks[0] = (struct runbook){ "restore", 1, { config.takeover[0] } };
    assert_accepted(core_configure(k, &config) && run(k, "restore", B) && core_abort(k), k);
    only_a_person_brings_it_home(k, "or begun a runbook");
}

TEST_ON(a_move_that_still_prepares_when_an_outage_begins_is_undone, struct core *k)
{
    serve(k, plan_move(k) - k->now_ms);
    assert_true(checks_and_moves(k) && leader_does(k, COMMAND_OPERATION_START));
    assert_false(leader_does(k, COMMAND_OPERATION_ABORT));
    core_app(k)->outage.lasts = true;
    assert_true(leader_does(k, COMMAND_OPERATION_ABORT));
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
}

TEST_ON(a_move_that_still_prepares_after_its_time_is_undone, struct core *k)
{
    serve(k, plan_move(k) - k->now_ms);
    assert_true(checks_and_moves(k) && leader_does(k, COMMAND_OPERATION_START));
    serve(k, drill(k)->soak_ms + DRILL_LATE_MS - 60000);
    assert_false(leader_does(k, COMMAND_OPERATION_ABORT));
    serve(k, 60001);
    assert_true(leader_does(k, COMMAND_OPERATION_ABORT));
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
}

static int64_t switchover_due_ms(struct core *k)
{
    return schedule_row(core_app(k), DRILL_SWITCHOVER, k->now_ms).due_ms;
}

TEST_ON(an_hour_that_was_over_before_it_was_configured_is_not_missed, struct core *k)
{
    struct drills_config drills = { .switchover = PERIOD_MONTHLY };
    int64_t missed_ms;

    plan_drills(k, drills);
    serve(k, 100 * SCHEDULE_DAY_MS);
    drills.move_day = DAY_SUNDAY;
    plan_drills(k, drills);
    missed_ms = switchover_due_ms(k);
    assert_in_range(missed_ms, k->now_ms, k->now_ms + 7 * SCHEDULE_DAY_MS);
    serve(k, 20 * SCHEDULE_DAY_MS);
    drills.check = PERIOD_DAILY; /* has nothing to do with the move */
    plan_drills(k, drills);
    assert_int_equal(switchover_due_ms(k), missed_ms);
    drills.switchover = PERIOD_WEEKLY;
    plan_drills(k, drills);
    assert_in_range(switchover_due_ms(k), k->now_ms, k->now_ms + 7 * SCHEDULE_DAY_MS);
}

TEST_ON(no_move_begins_while_the_time_of_the_log_is_not_that_of_the_clocks, struct core *k)
{
    serve(k, plan_move(k) - k->now_ms);
    (void)leader_stamp_ms(&leader, &k->state, k->now_ms - SCHEDULE_DAY_MS / 3, now_us);
    assert_false(checks_and_moves(k));
    (void)leader_stamp_ms(&leader, &k->state, k->now_ms, now_us);
    assert_true(checks_and_moves(k));
}

TEST_ON(an_isolated_drill_leaves_the_hour_of_a_move_free, struct core *k)
{
    int64_t due_ms;

    plan_drills(
        k, (struct drills_config){ .isolated = PERIOD_DAILY, .switchover = PERIOD_MONTHLY, .move_day = DAY_SUNDAY });
    due_ms = switchover_due_ms(k);
    assert_true(schedule_next(&k->state, APP, due_ms - SCHEDULE_DAY_MS, true, &next));
    assert_false(schedule_next(&k->state, APP, due_ms - 3600000, true, &next));
    assert_true(schedule_next(&k->state, APP, due_ms + 3600000, true, &next));
    assert_int_equal(next.drill_start.mode, DRILL_ISOLATED);
}

TEST_ON(a_low_score_is_checked_again_before_any_isolated_drill, struct core *k)
{
    score_low(k);
    plan_drills(k, (struct drills_config){ .check = PERIOD_DAILY, .threshold = 100, .isolated = PERIOD_DAILY });
    serve(k, SCHEDULE_DAY_MS);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    finish(k);
    serve(k, SCHEDULE_QUIET_MS);
    assert_true(leader_does(k, COMMAND_DRILL_START));
}

TEST_ON(an_isolated_drill_that_needs_an_approval_is_left_to_a_person, struct core *k)
{
    struct service_config *config = &core_app(k)->config;

    plan_drills(k, (struct drills_config){ .isolated = PERIOD_DAILY });
    serve(k, SCHEDULE_DAY_MS);
    assert_true(schedule_next(&k->state, APP, k->now_ms, true, &next));
    config->runbook_count = 1;
    config->runbooks[0] = (struct runbook){ "drill-teardown", 1, { { .approve = true } } };
    assert_false(schedule_next(&k->state, APP, k->now_ms, true, &next));
    assert_true(schedule_row(core_app(k), DRILL_ISOLATED, k->now_ms + 1).overdue);
}

TEST_ON(services_take_turns_with_their_checks_and_clones, struct core *k)
{
    static struct service_config config;
    struct service *other = &k->state.services[1];
    int64_t turn_ms;

    core_config(&config);
    text_set(config.name, sizeof config.name, "other");
    assert_accepted(core_configure(k, &config), k);
    plan_drills(k, (struct drills_config){ .check = PERIOD_DAILY, .isolated = PERIOD_DAILY });
    serve(k, SCHEDULE_DAY_MS);
    turn_ms = (k->now_ms / 6000 + 1) * 6000;
    assert_false(schedule_next(&k->state, APP, turn_ms - 1, true, &next));
    assert_true(schedule_next(&k->state, APP, turn_ms, true, &next));
    assert_int_equal(next.kind, COMMAND_DRILL_START);
    other->drill =
        (struct drill){ .id = 1, .mode = DRILL_ISOLATED, .phase = DRILL_FAILED, .away = B, .owes_teardown = true };
    other->views[B].executor = NODE_B;
    assert_true(schedule_next(&k->state, APP, turn_ms, true, &next));
    assert_int_equal(next.kind, COMMAND_OPERATION_START);
    other->drill = (struct drill){ .id = 1, .mode = DRILL_ISOLATED, .phase = DRILL_AWAY, .away = B };
    assert_true(schedule_next(&k->state, APP, turn_ms, true, &next));
    assert_int_equal(next.kind, COMMAND_OPERATION_START); /* the check */
    other->drill = (struct drill){ 0 };
}

TEST_ON(no_move_begins_whose_check_or_way_home_needs_an_approval, struct core *k)
{
    struct service_config *config = &core_app(k)->config;

    (void)plan_move(k);
    config->runbooks[0] = (struct runbook){ .name = "leave", .step_count = 1, .steps = { { .approve = true } } };
    config->runbook_count = 1;
    assert_true(schedule_row(core_app(k), DRILL_SWITCHOVER, k->now_ms).automatic);
    text_set(config->on_leave, sizeof config->on_leave, "leave");
    assert_false(schedule_row(core_app(k), DRILL_SWITCHOVER, k->now_ms).automatic);
    text_set(config->runbooks[0].name, NAME_MAX_BYTES, "drill-check");
    assert_false(schedule_row(core_app(k), DRILL_SWITCHOVER, k->now_ms).automatic);
}

TEST_ON(one_service_moves_at_a_time, struct core *k)
{
    static struct service_config config;
    struct service *other = &k->state.services[1];
    int64_t due_ms = plan_move(k);

    core_config(&config);
    text_set(config.name, sizeof config.name, "other");
    assert_accepted(core_configure(k, &config), k);
    serve(k, due_ms - k->now_ms);
    other->drill = (struct drill){ .id = 1, .mode = DRILL_SWITCHOVER, .phase = DRILL_LEAVES, .home = A, .away = B };
    assert_refused(start_as(k, DRILL_LOSS, B, false), k);
    core_expect_reason(k, "a drill is moving other");
    other->drill.phase = DRILL_RETURNS;
    assert_false(schedule_next(&k->state, APP, k->now_ms, true, &next));
    other->drill.phase = DRILL_AWAY;
    assert_true(schedule_next(&k->state, APP, k->now_ms, true, &next));
    other->drill = (struct drill){ 0 };
    leave_on_schedule(k);
    assert_true(drill_next(&k->state, APP, k->now_ms, &next));
    other->drill = (struct drill){ .id = 1, .mode = DRILL_LOSS, .phase = DRILL_LEAVES, .home = other->primary };
    assert_false(drill_next(&k->state, APP, k->now_ms, &next));
}

TEST_ON(no_move_begins_within_a_day_after_a_real_failover, struct core *k)
{
    int64_t due_ms = plan_move(k);

    serve(k, due_ms - k->now_ms - SCHEDULE_DAY_MS + SCHEDULE_QUIET_MS);
    core_ready_to_follow(k);
    assert_accepted(core_heard(k, NODE_A, true), k);
    finish(k);
    follow(k, B, A);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_int_equal(core_app(k)->last_failover_ms, 0);
    core_app(k)->views[B].opinions[0].canary = CANARY_WRITTEN; /* the outage ends */
    serve(k, 1);
    serve(k, due_ms - k->now_ms);
    assert_false(checks_and_moves(k));
    serve(k, 2 * SCHEDULE_QUIET_MS);
    assert_true(checks_and_moves(k));
}

TEST_ON(a_check_that_a_failed_server_has_spoiled_stops_nothing, struct core *k)
{
    score_low(k);
    fail_beside_a_live_lease(k, A);
    serve(k, 60000);
    assert_false(schedule_disarms(core_app(k)));
    follow(k, A, B);
    assert_true(schedule_disarms(core_app(k)));
}

TEST_ON(nothing_begins_while_the_service_is_paused_or_not_well, struct core *k)
{
    plan_drills(k, (struct drills_config){ .check = PERIOD_DAILY });
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_false(schedule_next(&k->state, APP, k->now_ms, true, &next));
    assert_accepted(core_set(k, SERVICE_RESUME) && core_heard(k, NODE_B, false), k);
    assert_false(schedule_next(&k->state, APP, k->now_ms, true, &next));
    assert_accepted(core_heard(k, NODE_B, true), k);
    fail_beside_a_live_lease(k, A);
    assert_false(schedule_next(&k->state, APP, k->now_ms, true, &next));
    follow(k, A, B);
    assert_true(schedule_next(&k->state, APP, k->now_ms, true, &next));
}

TEST_ON(a_silent_node_aborts_a_check_and_no_other_runbook, struct core *k)
{
    assert_accepted(run(k, "drill-check", B), k);
    assert_false(schedule_ends(&k->state, APP, &next));
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_true(leader_does(k, COMMAND_OPERATION_ABORT));
    assert_false(schedule_ends(&k->state, APP, &next));
    assert_accepted(run(k, "drill-teardown", B), k);
    assert_false(schedule_ends(&k->state, APP, &next));
}

TEST_AFTER(core_setup_bare, a_check_before_the_first_lease_needs_no_primarys_node, struct core *k)
{
    struct service_config *config = &core_app(k)->config;

    config->runbooks[config->runbook_count++] = (struct runbook){ "drill-check", 1, { config->takeover[0] } };
    assert_accepted(core_ready(k, B, true) && core_executor(k, B, NODE_B), k);
    assert_accepted(run(k, "drill-check", B), k);
    assert_int_equal(core_operation(k)->from, SITE_NONE);
    assert_false(schedule_ends(&k->state, APP, &next));
    fail_for_good(k, STEP_CHECK_HOST);
    assert_accepted(core_step(k, STEP_COUNT + TAKEOVER_MAX, B), k); /* the runbook's own step */
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
    assert_int_equal(core_app(k)->schedule.finding_count, 1);
    assert_true(core_app(k)->schedule.checked_ms == 0 && core_app(k)->schedule.scored_count == 0);
}

TEST_ON(an_isolated_drill_that_failed_is_tried_again_the_next_day, struct core *k)
{
    serve(k, 30 * SCHEDULE_DAY_MS);
    plan_drills(k, (struct drills_config){ .isolated = PERIOD_WEEKLY });
    assert_false(leader_does(k, COMMAND_DRILL_START)); /* the period counts from now */
    serve(k, 7 * SCHEDULE_DAY_MS);
    assert_true(leader_does(k, COMMAND_DRILL_START) && stop(k));
    serve(k, SCHEDULE_DAY_MS - 1);
    assert_false(leader_does(k, COMMAND_DRILL_START));
    serve(k, 1);
    assert_true(leader_does(k, COMMAND_DRILL_START));
}

TEST_ON(no_move_begins_that_needs_a_person, struct core *k)
{
    struct service *svc = core_app(k);
    int64_t due_ms;

    plan_drills(k, (struct drills_config){ .loss = PERIOD_MONTHLY, .move_day = DAY_SUNDAY });
    text_set(svc->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    due_ms = schedule_row(svc, DRILL_LOSS, k->now_ms).due_ms;
    assert_true(schedule_next(&k->state, APP, due_ms, true, &next));
    svc->config.accept_vm_pause = false; /* the machine would be switched off */
    assert_false(schedule_next(&k->state, APP, schedule_row(svc, DRILL_LOSS, k->now_ms).due_ms, true, &next));
}

TEST_ON(a_move_is_due_within_its_year_or_month_whatever_its_day, struct core *k)
{
    for (enum weekday day = DAY_NEVER + 1; day <= DAY_SUNDAY; day++) {
        plan_drills(k, (struct drills_config){ .switchover = PERIOD_ANNUALLY, .move_day = day });
        assert_in_range(schedule_row(core_app(k), DRILL_SWITCHOVER, k->now_ms).due_ms - k->now_ms,
                        357 * SCHEDULE_DAY_MS, 365 * SCHEDULE_DAY_MS);
        plan_drills(k, (struct drills_config){ .switchover = PERIOD_MONTHLY, .move_day = day });
        assert_in_range(schedule_row(core_app(k), DRILL_SWITCHOVER, k->now_ms).due_ms - k->now_ms, 22 * SCHEDULE_DAY_MS,
                        30 * SCHEDULE_DAY_MS);
    }
}
