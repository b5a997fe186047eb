/* An isolated drill tests a clone of the standby, and its teardown follows whatever happens. */
#include "core_drill_fixture.h"

#include "core/plan.h"
#include "core/stand_down.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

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

TEST_ON(an_isolated_drill_passes_when_its_clone_is_gone, struct core *k)
{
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

TEST_ON(the_teardown_waits_for_the_node_beside_the_clone, struct core *k)
{
    struct opinion *own = &core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];

    isolate(k);
    finish(k);
    core_pass(k, SOAK_MS);
    own->obstacle = OBSTACLE_NO_SOCKET;
    k->state.members[4] = (struct member){ .id = 15, .site = B }; /* silent */
    assert_false(drill_next(&k->state, APP, k->now_ms, &next));
    k->state.members[4] = (struct member){ 0 }; /* the only node of a site needs no guard for a clone */
    teardown_begins(k);
}

TEST_ON(a_teardown_on_another_host_does_not_say_that_nothing_is_left, struct core *k)
{
    isolate(k);
    finish(k);
    core_pass(k, SOAK_MS);
    k->state.members[4] = (struct member){ .id = 15, .site = B, .heard = true };
    assert_accepted(core_executor(k, B, 15) && run(k, "drill-teardown", B), k);
    finish(k);
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
    assert_true(core_event_says(k, EVENT_ALARM, "another host than the clone: run coord-clone drop"));
}

TEST_ON(a_failed_test_is_torn_down_and_what_is_left_is_told, struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.runbooks[0] = (struct runbook){ .name = "drill-isolated", .step_count = 1, .steps = { config.takeover[0] } };
    config.runbook_count = 1;
    assert_accepted(core_configure(k, &config), k);
    isolate(k);
    fail_for_good(k, STEP_MAKE_CLONE);
    assert_accepted(core_configure(k, &config), k);
    config.runbook_count = 0;
    assert_refused(core_configure(k, &config), k);
    config.runbook_count = 1;
    text_set(config.runbooks[0].steps[0].with, WITH_MAX_BYTES, "{\"name\":\"another\"}");
    assert_refused(core_configure(k, &config), k);
    teardown_begins(k);
    fail_for_good(k, STEP_REMOVE);
    finish(k);
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
    assert_non_null(strstr(phrase_say(drill(k)->detail).text, "step make_clone failed"));
    assert_true(core_event_says(k, EVENT_ALARM, "may have left something at site-b"));
}

static struct plan_wait wait_of_a_teardown(struct core *k, bool approve)
{
    struct service_config config = core_app(k)->config;
    struct plan_wait wait;

    config.runbooks[0] = (struct runbook){ .name = "drill-teardown", .step_count = 1, .steps = { config.takeover[1] } };
    config.runbooks[0].steps[0].approve = approve;
    config.runbook_count = 1;
    assert_accepted(core_configure(k, &config), k);
    isolate(k);
    fail_for_good(k, STEP_MAKE_CLONE);
    teardown_begins(k);
    plan_wait(&k->state, core_operation(k), &wait);
    return wait;
}

TEST_ON(nobody_is_told_to_do_a_step_of_the_teardown_by_hand, struct core *k)
{
    const struct plan_wait wait = wait_of_a_teardown(k, false);

    assert_says(wait.way_out, "if it hangs: coordctl skip");
}

TEST_ON(a_person_who_is_asked_in_a_runbook_is_told_how_to_say_no, struct core *k)
{
    const struct plan_wait wait = wait_of_a_teardown(k, true);

    assert_says(wait.way_out, "to go on with the next steps without it: coordctl skip");
    assert_says(wait.way_out, "to stop them all: coordctl abort");
}

TEST_ON(the_removal_of_a_step_with_the_longest_name_still_has_a_name, struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.runbooks[0] = (struct runbook){ .name = "drill-isolated", .step_count = 1, .steps = { config.takeover[0] } };
    config.runbook_count = 1;
    text_set(config.runbooks[0].steps[0].name, NAME_MAX_BYTES, "point-the-name-at-the-test-copy");
    assert_accepted(core_configure(k, &config), k);
    isolate(k);
    fail_for_good(k, STEP_MAKE_CLONE);
    teardown_begins(k);
    assert_accepted(core_skip(k, "remove_point-the-name-at-the-te"), k);
}

TEST_ON(a_teardown_removes_nothing_of_a_test_that_never_ran, struct core *k)
{
    struct service_config config = core_app(k)->config;

    isolate(k);
    finish(k);
    assert_accepted(core_configure(k, &config), k);
    config.runbooks[0] = (struct runbook){ .name = "drill-isolated", .step_count = 1, .steps = { config.takeover[0] } };
    config.runbook_count = 1;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "drill-isolated");
}

TEST_ON(a_failover_does_not_wait_for_a_clone_and_the_teardown_follows, struct core *k)
{
    isolate(k);
    assert_accepted(core_assign(k, STEP_MAKE_CLONE, B), k);
    core_begin_failover(k);
    fail_over(k);
    assert_refused(start_as(k, DRILL_ISOLATED, A, false), k);
    core_expect_reason(k, "is not removed yet");
    assert_false(leader_does(k, COMMAND_OPERATION_START)); /* the clients come first */
    core_pass(k, SETTLE_MS);
    teardown_begins(k);
    finish(k);
    assert_false(drill(k)->owes_teardown);
    assert_int_equal(drill(k)->phase, DRILL_STOPPED);
}

TEST_ON(a_teardown_that_a_move_interrupts_is_done_again, struct core *k)
{
    isolate(k);
    assert_accepted(stop(k), k);
    teardown_begins(k);
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    move(k, A, B);
    core_pass(k, SETTLE_MS);
    teardown_begins(k);
}

TEST_ON(an_aborted_teardown_begins_anew_after_a_pause, struct core *k)
{
    isolate(k);
    assert_accepted(stop(k), k);
    teardown_begins(k);
    assert_accepted(core_abort(k), k);
    assert_false(leader_does(k, COMMAND_OPERATION_START));
    assert_refused(run(k, "drill-teardown", A), k);
    core_expect_reason(k, "--site site-b");
    core_pass(k, SETTLE_MS);
    teardown_begins(k);
    finish(k);
    assert_false(drill(k)->owes_teardown);
}

TEST_ON(a_clone_is_given_up_when_the_service_may_need_the_standby, struct core *k)
{
    isolate(k);
    assert_false(leader_does(k, COMMAND_DRILL_STOP));
    fail_beside_a_live_lease(k, A);
    assert_true(leader_does(k, COMMAND_DRILL_STOP));
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    assert_false(drill_next(&k->state, APP, k->now_ms, &next));
    follow(k, A, B);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_false(drill_next(&k->state, APP, k->now_ms, &next));
    assert_accepted(core_heard(k, NODE_B, true), k);
    teardown_begins(k);
}

TEST_ON(a_runbook_does_not_end_the_drill, struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.runbooks[0] = (struct runbook){ .name = "look", .step_count = 1, .steps = { config.takeover[0] } };
    config.runbook_count = 1;
    assert_accepted(core_configure(k, &config), k);
    assert_accepted(run(k, "look", B), k);
    assert_refused(start_as(k, DRILL_ISOLATED, B, false), k);
    finish(k);
    isolate(k);
    finish(k);
    assert_accepted(run(k, "look", B), k);
    assert_false(leader_does(k, COMMAND_DRILL_STOP));
    finish(k);
    core_pass(k, SOAK_MS);
    teardown_begins(k);
    finish(k);
    assert_int_equal(drill(k)->phase, DRILL_PASSED);
}

TEST_ON(only_a_teardown_at_the_site_of_the_clone_counts_and_a_stop_spares_it, struct core *k)
{
    assert_accepted(start_as(k, DRILL_ISOLATED, B, false), k);
    assert_refused(run(k, "drill-isolated", A), k);
    assert_accepted(run(k, "drill-isolated", B), k);
    finish(k);
    assert_refused(run(k, "drill-teardown", A), k);
    assert_accepted(run(k, "drill-teardown", B), k);
    assert_int_equal(drill(k)->phase, DRILL_RETURNS);
    assert_accepted(stop(k), k);
    finish(k);
    assert_accepted(start(k), k);
    assert_refused(run(k, "drill-isolated", B), k);
}

TEST_ON(a_test_that_was_aborted_does_not_pass, struct core *k)
{
    isolate(k);
    assert_accepted(core_abort(k), k);
    teardown_begins(k);
    finish(k);
    assert_int_equal(drill(k)->phase, DRILL_FAILED);
}

TEST_ON(a_clone_that_no_teardown_can_reach_any_more_is_an_alarm, struct core *k)
{
    const char *alarm = "app: the clone of drill";
    struct service_config config = core_app(k)->config;

    isolate(k);
    assert_accepted(stop(k), k);
    assert_accepted(core_configure(k, &config), k);
    assert_false(core_event_says(k, EVENT_ALARM, alarm));
    config.site_count = 1;
    assert_accepted(core_configure(k, &config), k);
    assert_true(core_event_says(k, EVENT_ALARM, alarm));
}

TEST_ON(so_is_the_clone_of_a_service_that_is_removed, struct core *k)
{
    isolate(k);
    assert_accepted(stop(k), k);
    assert_accepted(core_expire(k) && core_pause_and_remove(k), k);
    assert_true(core_event_says(k, EVENT_ALARM, "may still run at site-b"));
}

TEST_ON(only_a_standby_that_is_ready_is_cloned_but_it_may_lag_later, struct core *k)
{
    assert_accepted(core_ready(k, B, false), k);
    assert_refused(start_as(k, DRILL_ISOLATED, B, false), k);
    assert_accepted(core_ready(k, B, true), k);
    isolate(k);
    assert_accepted(core_ready(k, B, false), k);
    assert_false(drill_ends(&k->state, APP, k->now_ms, &next));
}

TEST_ON(a_clone_that_is_kept_does_not_hold_on_leave_back, struct core *k)
{
    struct service_config *config = &core_app(k)->config;

    config->runbook_count = 1;
    config->runbooks[0] = (struct runbook){ .name = "leave", .step_count = 1, .steps = { config->takeover[1] } };
    text_set(config->on_leave, sizeof config->on_leave, "leave");
    isolate(k);
    finish(k);
    drill(k)->due_ms += 10 * SETTLE_MS;
    stand_down_moved(core_app(k), B, A);
    core_pass(k, SETTLE_MS);
    assert_true(core_renew(k, true) && leader_does(k, COMMAND_OPERATION_START));
    assert_string_equal(core_operation(k)->runbook, "leave");
    finish(k);
    core_pass(k, 10 * SETTLE_MS);
    teardown_begins(k);
    finish(k);
    assert_int_equal(drill(k)->phase, DRILL_PASSED);
}
