/* Steps before the point of no return, and their undoing. */
#include "core_leader_fixture.h"

#include "core/stand_down.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

#define STEP_STOP ((enum step)(STEP_COUNT + TAKEOVER_MAX))

static void configure(struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.takeover[1].on_failure = ON_FAILURE_ABORT;
    config.runbook_count = 1;
    config.runbooks[0] = (struct runbook){ .name = "undo", .step_count = 1, .steps = { config.takeover[1] } };
    config.takeover[1].early = true;
    text_set(config.on_abort, sizeof config.on_abort, "undo");
    assert_accepted(core_configure(k, &config), k);
}

static void fails_for_good(struct core *k, enum step step)
{
    for (unsigned i = 0; i < TAKEOVER_ATTEMPTS; i++) {
        core_pass(k, 2000);
        assert_accepted(core_assign(k, step, B), k);
        assert_accepted(core_failed(k, step, B), k);
    }
}

TEST_ON(a_switchover_waits_for_early_steps_while_the_primary_serves, struct core *k)
{
    configure(k);
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    assert_accepted(core_assign(k, STEP_APP, B), k);
    assert_refused(core_assign(k, STEP_PREPARE, A), k);
    assert_accepted(core_renew(k, true), k);
    assert_accepted(core_done(k, STEP_APP, B), k);
    assert_accepted(core_prepare_target(k) && core_assign(k, STEP_PREPARE, A), k);
}

TEST_ON(a_failover_goes_on_beside_an_early_step, struct core *k)
{
    configure(k);
    core_ready_to_promote(k);
    assert_accepted(core_assign(k, STEP_APP, B), k);
    assert_accepted(core_promote(k, B), k);
    assert_accepted(core_done(k, STEP_APP, B), k);
    assert_refused(core_skip(k, "app"), k); /* no second run of it is open */
    assert_refused(core_assign(k, STEP_DNS, B), k);
    assert_int_equal(core_app(k)->undo_owed, 0);
}

TEST_ON(the_promotion_is_assigned_before_an_early_step, struct core *k)
{
    configure(k);
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    assert_true(leader_proposes(k, COMMAND_STEP_ASSIGN));
    assert_int_equal(next.step_assign.run, core_run(k, STEP_PROMOTE, B));
}

TEST_ON(a_corrected_address_repeats_the_step_that_points_dns, struct core *k)
{
    struct service_config config;

    config = core_app(k)->config;
    config.takeover[0].reads_site = true;
    assert_accepted(core_configure(k, &config), k);
    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_accepted(core_step(k, STEP_DNS, A), k);
    text_set(config.sites[0].publish_address, ADDRESS_MAX_BYTES, "192.0.2.7");
    assert_accepted(core_configure(k, &config), k);
    assert_accepted(core_assign(k, STEP_DNS, A) && core_skip(k, "dns"), k);
    text_set(config.sites[0].publish_address, ADDRESS_MAX_BYTES, "192.0.2.8");
    assert_accepted(core_configure(k, &config), k);
    assert_refused(core_assign(k, STEP_DNS, A), k); /* a person's skip stands */
}

TEST_ON(a_corrected_page_or_action_repeats_the_step_and_another_correction_does_not, struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.takeover[0].reads_site = true;
    assert_accepted(core_configure(k, &config) && core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_accepted(core_step(k, STEP_DNS, A) && core_step(k, STEP_APP, A), k);
    text_set(config.takeover[1].action, sizeof config.takeover[1].action, "http");
    assert_accepted(core_configure(k, &config) && core_assign(k, STEP_APP, A), k);
    assert_true(core_event_says(k, EVENT_STEP, "step app at site-a begins anew: apply"));
    assert_refused(core_assign(k, STEP_DNS, A), k);
    text_set(config.sites[A].health_url, URL_MAX_BYTES, "http://127.0.0.1/ready");
    assert_accepted(core_configure(k, &config) && core_assign(k, STEP_DNS, A), k);
}

TEST_ON(no_step_aborts_a_failover, struct core *k)
{
    configure(k);
    core_ready_to_promote(k);
    fails_for_good(k, STEP_APP);
    assert_true(core_event_says(k, EVENT_ALARM, "waits for a person: coordctl retry "));
    assert_accepted(core_promote(k, B), k);
}

static void abort_and_propose_the_undoing(struct core *k)
{
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    fails_for_good(k, STEP_APP);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    assert_accepted(core_renew(k, true), k);
    assert_true(leader_proposes(k, COMMAND_OPERATION_START));
    k->command = next;
}

TEST_ON(before_the_first_lease_that_runbook_is_refused_at_the_configured_primary, struct core *k)
{
    configure(k);
    core_app(k)->primary = SITE_NONE;
    core_app(k)->lease = (struct lease){ .site = SITE_NONE };
    command_start(core_command(k, COMMAND_OPERATION_START), &k->state, APP, OPERATION_RUNBOOK, A);
    strcpy(k->command.operation_start.runbook, "undo");
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "would stop the application at the primary");
}

TEST_ON(and_anywhere_beside_a_stand_in, struct core *k)
{
    configure(k);
    core_app(k)->views[B].stands_in = true;
    core_app(k)->undo_owed = 1u << B;
    assert_false(stand_down_next(&k->state, APP, k->now_ms, &next));
    command_start(core_command(k, COMMAND_OPERATION_START), &k->state, APP, OPERATION_RUNBOOK, B);
    strcpy(k->command.operation_start.runbook, "undo");
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "choose between them first");
}

TEST_ON(an_abort_is_followed_once_by_the_runbook_and_never_at_the_primary, struct core *k)
{
    configure(k);
    abort_and_propose_the_undoing(k);
    k->command.operation_start.to = A;
    assert_refused(core_apply(k), k);
    k->command = next;
    assert_accepted(core_apply(k), k);
    fails_for_good(k, STEP_STOP);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    assert_accepted(core_renew(k, true), k);
    assert_false(leader_proposes(k, COMMAND_OPERATION_START));
    assert_int_equal(core_app(k)->undo_aborted, 1u << B);
    abort_and_propose_the_undoing(k);
    assert_accepted(core_apply(k) && core_step(k, STEP_STOP, B), k);
    assert_int_equal(core_app(k)->undo_aborted, 0);
}

TEST_ON(the_undoing_does_not_wait_for_a_drill_that_stays_away, struct core *k)
{
    configure(k);
    abort_and_propose_the_undoing(k);
    core_app(k)->drill = (struct drill){ .id = 1, .mode = DRILL_SWITCHOVER, .phase = DRILL_LEAVES };
    assert_false(stand_down_next(&k->state, APP, k->now_ms, &next));
    core_app(k)->drill.phase = DRILL_AWAY;
    assert_true(stand_down_next(&k->state, APP, k->now_ms, &next));
}

TEST_ON(an_undoing_that_a_failover_interrupts_is_still_owed, struct core *k)
{
    configure(k);
    abort_and_propose_the_undoing(k);
    assert_accepted(core_apply(k), k);
    core_begin_failover(k);
    assert_accepted(core_abort(k), k);
    assert_int_equal(core_app(k)->undo_owed, 1u << B);
    assert_false(stand_down_next(&k->state, APP, k->state.now_ms, &next)); /* no primary serves */
}

TEST_ON(early_steps_begin_anew_where_another_standby_is_promoted, struct core *k)
{
    core_add_c(k);
    configure(k);
    core_ready_to_promote(k);
    assert_accepted(core_step(k, STEP_APP, B), k);
    assert_accepted(core_assign(k, STEP_SEVER, C), k);
    assert_accepted(core_severed(k, C, 1, UINT32_MAX), k);
    assert_accepted(core_promote(k, C), k);
    assert_accepted(core_assign(k, STEP_APP, C), k);
    assert_int_equal(core_app(k)->undo_owed, 1u << B);
}

static void restart(struct core *k, node_id node)
{
    core_command(k, COMMAND_NODE_STARTED)->node_started =
        (struct command_node_started){ node, k->state.cluster_version };
    assert_accepted(core_apply(k), k);
}

static void only_a_person_begins_it(struct core *k)
{
    core_pass(k, 60000);
    assert_refused(core_assign(k, STEP_APP, A), k);
    assert_accepted(core_begin(k, "app"), k);
    assert_accepted(core_assign(k, STEP_APP, A), k);
}

TEST_ON(only_a_person_repeats_a_step_with_once, struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.takeover[1].once = true;
    assert_accepted(core_configure(k, &config), k);
    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    only_a_person_begins_it(k);
    restart(k, NODE_B);
    assert_accepted(core_failed(k, STEP_APP, A), k);
    only_a_person_begins_it(k);
    assert_accepted(core_assign(k, STEP_DNS, A), k);
    restart(k, NODE_A);
    assert_true(core_event_says(k, EVENT_STEP, "step dns at site-a begins anew: coordd was restarted"));
    assert_accepted(core_done(k, STEP_DNS, A), k);
    only_a_person_begins_it(k);
    text_set(config.takeover[1].with, WITH_MAX_BYTES, "{\"program\":\"other\"}");
    assert_accepted(core_configure(k, &config), k);
    only_a_person_begins_it(k);
}
