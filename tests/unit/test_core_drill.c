/* A drill is driven by the operations that there are anyway: away, a while there, and home. Whatever else moves the service ends it. */
#include "core_leader_fixture.h"

#include "core/drill.h"

#define SOAK_MS 30000u
#define END 0x1000 /* of the old primary's WAL */

static struct drill *drill(struct core *k)
{
    return &core_app(k)->drill;
}

static bool start_as(struct core *k, enum drill_mode mode, site_id to, bool by_hand)
{
    struct command *c = core_command(k, COMMAND_DRILL_START);

    c->drill_start =
        (struct command_drill_start){ .service = APP, .mode = mode, .to = to, .soak_ms = SOAK_MS, .by_hand = by_hand };
    text_set(c->drill_start.reason, DETAIL_MAX_BYTES, "annual test");
    return core_apply(k);
}

static bool start(struct core *k)
{
    return start_as(k, DRILL_SWITCHOVER, B, false);
}

static bool stop(struct core *k)
{
    struct command *c = core_command(k, COMMAND_DRILL_STOP);

    c->drill_stop.drill = drill(k)->id;
    text_set(c->drill_stop.reason, DETAIL_MAX_BYTES, "lunch");
    return core_apply(k);
}

/* What the leader proposes next is done. */
static bool leader_does(struct core *k, enum command_kind kind)
{
    leader_applied(&leader, &k->state);
    if (!leader_proposes(k, kind))
        return false;
    *core_command(k, kind) = next;
    return core_apply(k);
}

/* All steps that are left succeed. */
static void finish(struct core *k)
{
    for (unsigned i = 0; i < core_operation(k)->run_count; i++)
        if (core_operation(k)->runs[i].state == RUN_PENDING) {
            struct command *c = core_command(k, COMMAND_STEP_ASSIGN);

            c->step_assign = (struct command_step_assign){ core_operation(k)->id, (uint8_t)i, 1,
                                                           plan_run_node(&k->state, core_operation(k),
                                                                         &core_operation(k)->runs[i]) };
            assert_accepted(core_apply(k), k);
            c = core_command(k, COMMAND_STEP_RESULT);
            c->step_result = (struct command_step_result){ .operation = core_operation(k)->id,
                                                           .run = (uint8_t)i,
                                                           .attempt = 1,
                                                           .epoch = core_operation(k)->runs[i].epoch,
                                                           .node = core_operation(k)->runs[i].node,
                                                           .result.ok = true };
            assert_accepted(core_apply(k), k);
        }
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
    assert_accepted(core_renew(k, true), k);
}

/* The present switchover, to its end. */
static void move(struct core *k, site_id from, site_id to)
{
    assert_accepted(core_assign(k, STEP_PREPARE, from), k);
    assert_accepted(core_done(k, STEP_PREPARE, from), k);
    assert_accepted(core_assign(k, STEP_FENCE, from), k);
    assert_accepted(core_done_at(k, STEP_FENCE, from, END), k);
    assert_accepted(core_assign(k, STEP_RECEIVE, to), k);
    assert_accepted(core_done_at(k, STEP_RECEIVE, to, END), k);
    assert_accepted(core_promote(k, to), k);
    finish(k);
}

/* The old primary follows, and everybody sees the new one write. */
static void follow(struct core *k, site_id primary, site_id standby)
{
    static const node_id nodes[] = { NODE_A, NODE_B, NODE_C };

    for (unsigned i = 0; i < 3; i++) {
        assert_accepted(core_opinion(k, nodes[i], primary, OPINION_UP, ROLE_PRIMARY, 0), k);
        assert_accepted(core_opinion(k, nodes[i], standby, OPINION_UP, ROLE_STANDBY, 0), k);
    }
    assert_accepted(core_ready(k, standby, true), k);
}

static void go_away(struct core *k)
{
    assert_accepted(start(k), k);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    move(k, A, B);
    follow(k, B, A);
}

static void it_goes_away_stays_for_a_while_and_comes_home(void **state)
{
    struct core *k = *state;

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

static void home_it_goes_when_that_is_ready(void **state)
{
    struct core *k = *state;
    char what[GATE_TEXT_MAX_BYTES];

    go_away(k);
    core_pass(k, SOAK_MS);
    assert_accepted(core_ready(k, A, false), k);
    assert_false(leader_does(k, COMMAND_OPERATION_START));
    drill_waits(&k->state, APP, k->state.now_ms, what, sizeof what);
    assert_non_null(strstr(what, "site-a"));
    core_pass(k, DRILL_BEGIN_MS);
    assert_false(leader_does(k, COMMAND_DRILL_STOP)); /* however long it takes */
    assert_accepted(core_ready(k, A, true), k);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
}

static void a_person_may_bring_it_home(void **state)
{
    struct core *k = *state;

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

static void what_is_real_goes_on_and_ends_it(void **state)
{
    struct core *k = *state;

    assert_accepted(start(k), k);
    core_lose_a(k);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_int_equal(core_operation(k)->drill, 0);
    assert_int_equal(drill(k)->phase, DRILL_STOPPED);
    assert_true(core_event_says(k, EVENT_ALARM, "a failover from site-a to site-b begins that is no part of it"));
    assert_int_equal(core_app(k)->drill_passed_ms[DRILL_SWITCHOVER], 0);
}

static void a_way_out_that_is_undone_fails_it_and_a_way_home_is_tried_again(void **state)
{
    struct core *k = *state;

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
}

static void one_that_is_stopped_undoes_what_can_be_undone(void **state)
{
    struct core *k = *state;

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

static void one_that_cannot_begin_is_refused_or_given_up(void **state)
{
    struct core *k = *state;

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

static void fail_over(struct core *k)
{
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    assert_accepted(core_done_at(k, STEP_SEVER, B, END), k);
    assert_accepted(core_promote(k, B), k);
    finish(k);
    follow(k, B, A);
}

static void come_home(struct core *k)
{
    core_pass(k, SOAK_MS);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    move(k, B, A);
}

static void a_simulated_loss_gets_no_help_from_the_site_and_locks_nothing_out(void **state)
{
    struct core *k = *state;

    simulate_loss(k);
    assert_refused(core_assign(k, STEP_FENCE, A), k);
    fail_over(k);
    assert_int_equal(core_operation(k)->certificate, CERT_EXPIRED);
    assert_int_equal(core_app(k)->last_failover_ms, 0);
    come_home(k);
    assert_int_equal(drill(k)->phase, DRILL_PASSED);
}

static void a_drill_that_misses_the_objective_comes_home_and_fails(void **state)
{
    struct core *k = *state;

    core_app(k)->config.objective_ms = 60000;
    simulate_loss(k);
    core_pass(k, 60001);
    fail_over(k);
    come_home(k);
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
    assert_non_null(strstr(drill(k)->detail, "to site-b missed the objective"));
}

static void a_loss_is_simulated_only_while_a_failover_can_follow(void **state)
{
    struct core *k = *state;

    assert_accepted(core_heard(k, NODE_C, false), k);
    assert_refused(start_as(k, DRILL_LOSS, B, false), k);
    core_expect_reason(k, "no majority");
    assert_accepted(core_heard(k, NODE_C, true), k);
    assert_accepted(start_as(k, DRILL_LOSS, B, false), k);
    assert_accepted(core_expire(k), k);
    assert_accepted(core_ready(k, B, false), k);
    assert_true(leader_does(k, COMMAND_DRILL_STOP));
    assert_false(drill_simulates_loss(core_app(k)));
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_UP);
    assert_accepted(core_grant(k, A, true), k);
}

static void a_simulated_loss_that_hangs_lets_the_site_help(void **state)
{
    struct core *k = *state;

    simulate_loss(k);
    assert_false(leader_does(k, COMMAND_DRILL_STOP));
    core_pass(k, DRILL_LOSS_MS + core_app(k)->lease.ttl_ms + 1);
    assert_true(leader_does(k, COMMAND_DRILL_STOP));
    assert_accepted(core_assign(k, STEP_FENCE, A), k);
}

static void the_failover_goes_on_when_the_loss_becomes_real(void **state)
{
    struct core *k = *state;

    simulate_loss(k);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_true(leader_does(k, COMMAND_DRILL_STOP));
    assert_int_equal(core_operation(k)->state, OPERATION_RUNNING);
    assert_int_equal(core_operation(k)->drill, 0);
}

static void a_stopped_simulation_delays_no_real_failover(void **state)
{
    struct core *k = *state;

    simulate_loss(k);
    assert_accepted(stop(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    assert_int_equal(gates_check(&k->state, APP, B, OPERATION_FAILOVER, 0, k->now_ms) & (1u << GATE_LOCKOUT), 0);
}

/* ---- isolated ---- */

static void isolate(struct core *k)
{
    assert_accepted(start_as(k, DRILL_ISOLATED, B, false), k);
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_string_equal(core_operation(k)->runbook, "drill-isolated");
}

static void teardown_begins(struct core *k)
{
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_string_equal(core_operation(k)->runbook, "drill-teardown");
}

static void fail_for_good(struct core *k, enum step step)
{
    for (unsigned i = 0; i < TAKEOVER_ATTEMPTS; i++) {
        core_pass(k, 10000);
        assert_accepted(core_assign(k, step, B), k);
        assert_accepted(core_failed(k, step, B), k);
    }
}

static void an_isolated_drill_passes_when_its_clone_is_gone(void **state)
{
    struct core *k = *state;
    epoch_t epoch = core_app(k)->lease.epoch;
    struct command again;

    isolate(k);
    again = next;
    finish(k);
    assert_false(leader_does(k, COMMAND_OPERATION_START));
    core_pass(k, SOAK_MS);
    teardown_begins(k);
    finish(k);
    assert_int_equal(drill(k)->phase, DRILL_PASSED);
    assert_int_equal(core_app(k)->lease.epoch, epoch);
    assert_false(leader_does(k, COMMAND_OPERATION_START));
    *core_command(k, COMMAND_OPERATION_START) = again;
    assert_refused(core_apply(k), k); /* no clone outside a drill */
}

static void a_failed_test_is_torn_down_and_what_is_left_is_told(void **state)
{
    struct core *k = *state;
    struct service_config config = core_app(k)->config;

    config.runbooks[0] = (struct runbook){ .name = "drill-isolated", .step_count = 1, .steps = { config.takeover[0] } };
    config.runbook_count = 1;
    assert_accepted(core_configure(k, &config), k);
    isolate(k);
    fail_for_good(k, STEP_MAKE_CLONE);
    text_set(config.runbooks[0].steps[0].with, WITH_MAX_BYTES, "{\"name\":\"another\"}");
    assert_refused(core_configure(k, &config), k);
    teardown_begins(k);
    fail_for_good(k, STEP_REMOVE);
    finish(k);
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
    assert_non_null(strstr(drill(k)->detail, "step make_clone failed"));
    assert_true(core_event_says(k, EVENT_ALARM, "may have left something at site-b"));
}

static void a_failover_does_not_wait_for_a_clone_and_the_teardown_follows(void **state)
{
    struct core *k = *state;

    isolate(k);
    assert_accepted(core_assign(k, STEP_MAKE_CLONE, B), k);
    core_lose_a(k);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    fail_over(k);
    assert_refused(start_as(k, DRILL_ISOLATED, A, false), k);
    core_expect_reason(k, "is not removed yet");
    core_pass(k, DRILL_SETTLE_MS);
    teardown_begins(k);
    finish(k);
    assert_false(drill(k)->owes_teardown);
    assert_int_equal(drill(k)->phase, DRILL_STOPPED);
}

static void a_teardown_that_a_move_interrupts_is_done_again(void **state)
{
    struct core *k = *state;

    isolate(k);
    assert_accepted(stop(k), k);
    teardown_begins(k);
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    move(k, A, B);
    core_pass(k, DRILL_SETTLE_MS);
    teardown_begins(k);
}

/* ---- the schedule ---- */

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

static void a_low_score_stops_the_automatic_failover_and_no_person(void **state)
{
    struct core *k = *state;

    score_low(k);
    serve(k, 60000);
    core_lose_a(k);
    assert_refused(core_start(k, OPERATION_FAILOVER, B, 0), k);
    core_expect_reason(k, "below the threshold");
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0), k);
}

static void a_check_that_the_disaster_has_spoiled_stops_nothing(void **state)
{
    struct core *k = *state;

    score_low(k);
    serve(k, 1000);
    core_lose_a(k);
    core_pass(k, 60000);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
}

static void a_low_score_is_checked_again_soon_and_a_good_one_on_schedule(void **state)
{
    struct core *k = *state;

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
    assert_true(leader_does(k, COMMAND_OPERATION_START));
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_true(leader_does(k, COMMAND_OPERATION_ABORT));
    assert_int_equal(core_app(k)->schedule.finding_count, 0);
}

static void an_isolated_drill_begins_by_itself_and_a_move_only_alarms(void **state)
{
    struct core *k = *state;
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

static void a_move_begins_by_itself_in_its_hour_and_once(void **state)
{
    struct core *k = *state;
    struct service *svc = core_app(k);
    int64_t due_ms;

    plan_drills(k, (struct drills_config){ .loss = PERIOD_MONTHLY, .move_day = DAY_SUNDAY, .move_hour = 3 });
    due_ms = schedule_row(svc, DRILL_LOSS, k->now_ms).due_ms;
    assert_int_equal((due_ms - INT64_C(1767495600000)) % (7 * SCHEDULE_DAY_MS), 0); /* Sunday, 2026-01-04 03:00 */
    serve(k, due_ms - k->now_ms);
    assert_false(schedule_next(&k->state, APP, due_ms - 1, &next));
    assert_false(schedule_next(&k->state, APP, due_ms + 3600000, &next));
    svc->config.mode = MODE_PROPOSE;
    assert_false(schedule_row(svc, DRILL_LOSS, due_ms).automatic);
    svc->config.mode = MODE_AUTO;
    svc->config.takeover[0].approve = true;
    assert_false(schedule_row(svc, DRILL_LOSS, due_ms).automatic);
    svc->config.takeover[0].approve = false;
    assert_true(leader_does(k, COMMAND_DRILL_START));
    assert_int_equal(drill(k)->mode, DRILL_LOSS);
    assert_accepted(stop(k), k);
    serve(k, SCHEDULE_QUIET_MS);
    assert_false(leader_does(k, COMMAND_DRILL_START));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(it_goes_away_stays_for_a_while_and_comes_home, leader_setup, core_teardown),
        cmocka_unit_test_setup_teardown(home_it_goes_when_that_is_ready, leader_setup, core_teardown),
        cmocka_unit_test_setup_teardown(a_person_may_bring_it_home, leader_setup, core_teardown),
        cmocka_unit_test_setup_teardown(what_is_real_goes_on_and_ends_it, leader_setup, core_teardown),
        cmocka_unit_test_setup_teardown(a_way_out_that_is_undone_fails_it_and_a_way_home_is_tried_again, leader_setup,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(one_that_is_stopped_undoes_what_can_be_undone, leader_setup, core_teardown),
        cmocka_unit_test_setup_teardown(one_that_cannot_begin_is_refused_or_given_up, leader_setup, core_teardown),
        cmocka_unit_test_setup_teardown(a_simulated_loss_gets_no_help_from_the_site_and_locks_nothing_out, leader_setup,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(a_drill_that_misses_the_objective_comes_home_and_fails, leader_setup,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(a_loss_is_simulated_only_while_a_failover_can_follow, leader_setup,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(a_simulated_loss_that_hangs_lets_the_site_help, leader_setup, core_teardown),
        cmocka_unit_test_setup_teardown(the_failover_goes_on_when_the_loss_becomes_real, leader_setup, core_teardown),
        cmocka_unit_test_setup_teardown(a_stopped_simulation_delays_no_real_failover, leader_setup, core_teardown),
        cmocka_unit_test_setup_teardown(an_isolated_drill_passes_when_its_clone_is_gone, leader_setup, core_teardown),
        cmocka_unit_test_setup_teardown(a_failed_test_is_torn_down_and_what_is_left_is_told, leader_setup,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(a_failover_does_not_wait_for_a_clone_and_the_teardown_follows, leader_setup,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(a_teardown_that_a_move_interrupts_is_done_again, leader_setup, core_teardown),
        cmocka_unit_test_setup_teardown(a_low_score_stops_the_automatic_failover_and_no_person, leader_setup,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(a_check_that_the_disaster_has_spoiled_stops_nothing, leader_setup,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(a_low_score_is_checked_again_soon_and_a_good_one_on_schedule, leader_setup,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(an_isolated_drill_begins_by_itself_and_a_move_only_alarms, leader_setup,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(a_move_begins_by_itself_in_its_hour_and_once, leader_setup, core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
