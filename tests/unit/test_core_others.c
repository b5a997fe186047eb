/* Steps with `at: others`. In the fixture's takeover `app` becomes such a step, and `verify` waits for it. */
#include "core_leader_fixture.h"

#include "core/estimate.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

#define STEP_BLOCK ((enum step)(STEP_COUNT + TAKEOVER_MAX))

static void configure(struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.takeover[1].at = AT_OTHERS;
    config.takeover[1].on_failure = ON_FAILURE_CONTINUE;
    config.runbook_count = 1;
    config.runbooks[0] = (struct runbook){ .name = "breach", .step_count = 1, .steps = { config.takeover[1] } };
    text_set(config.on_leave, sizeof config.on_leave, "breach");
    assert_accepted(core_configure(k, &config), k);
}

static bool start_runbook(struct core *k, const char *name, site_id site)
{
    struct command *c = core_command(k, COMMAND_OPERATION_START);

    c->operation_start = (struct command_operation_start){
        .service = APP, .kind = OPERATION_RUNBOOK, .from = core_app(k)->primary, .to = site
    };
    text_set(c->operation_start.runbook, NAME_MAX_BYTES, "%s", name);
    return core_apply(k);
}

static const struct step_run *run_of(struct core *k, enum step step, site_id site)
{
    return &core_operation(k)->runs[core_run(k, step, site)];
}

TEST_ON(the_step_runs_once_at_each_other_site_and_its_followers_wait_for_all, struct core *k)
{
    core_add_c(k);
    configure(k);
    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_int_equal(core_operation(k)->run_count, 4);
    assert_accepted(core_step(k, STEP_DNS, A) && core_step(k, STEP_APP, B), k);
    assert_int_equal(run_of(k, STEP_APP, B)->node, NODE_B);
    assert_refused(core_assign(k, STEP_VERIFY, A), k);
    assert_accepted(core_step(k, STEP_APP, C) && core_step(k, STEP_VERIFY, A), k);
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
}

TEST_ON(the_step_is_expected_to_take_as_long_as_at_its_slowest_site, struct core *k)
{
    core_add_c(k);
    configure(k);
    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0) && core_step(k, STEP_DNS, A), k);
    assert_accepted(core_step(k, STEP_APP, B) && core_assign(k, STEP_APP, C), k);
    core_pass(k, 60000);
    assert_accepted(core_done(k, STEP_APP, C) && core_step(k, STEP_VERIFY, A), k);
    assert_accepted(core_renew(k, true) && core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_int_equal(estimate_of(&k->state, core_operation(k), k->now_ms).left_ms / 1000, 60);
}

TEST_ON(clients_are_not_told_to_wait_for_a_step_at_another_site, struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.takeover[2].at = AT_OTHERS;
    assert_accepted(core_configure(k, &config) && core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_accepted(core_step(k, STEP_DNS, A) && core_step(k, STEP_APP, A) && core_assign(k, STEP_VERIFY, B), k);
    core_pass(k, 60000);
    assert_accepted(core_done(k, STEP_VERIFY, B) && core_renew(k, true) && core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_int_equal(estimate_of(&k->state, core_operation(k), k->now_ms).left_ms / 1000, 60);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_true(estimate_of_outage(&k->state, core_app(k), k->now_ms).known);
    assert_int_equal(estimate_of_outage(&k->state, core_app(k), k->now_ms).left_ms / 1000, 0);
    core_app(k)->partnerless_move = core_operation(k)->id;
    assert_false(estimate_of_outage(&k->state, core_app(k), k->now_ms).known);
    core_app(k)->partnerless_move = 0;
    assert_accepted(core_step(k, STEP_DNS, A) && core_step(k, STEP_APP, A), k);
    assert_false(estimate_of_outage(&k->state, core_app(k), k->now_ms).known);
}

TEST_ON(a_failover_leaves_the_lost_site_out_and_still_counts_as_whole, struct core *k)
{
    configure(k);
    core_ready_to_follow(k);
    assert_accepted(core_step(k, STEP_CHECKPOINT, B) && core_step(k, STEP_DNS, B), k);
    assert_true(leader_proposes(k, COMMAND_STEP_ASSIGN));
    assert_int_equal(next.step_assign.run, core_run(k, STEP_APP, A));
    assert_accepted(core_assign(k, STEP_APP, A), k);
    assert_true(core_event_says(k, EVENT_STEP, "step app at site-a is left out: the node there is not in contact"));
    assert_accepted(core_step(k, STEP_VERIFY, B), k);
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
    assert_true(operation_recovery_ms(core_operation(k)) >= 0);
    assert_int_equal(core_app(k)->leave_due, 1u << A);
}

TEST_ON(an_operation_ends_when_its_last_step_is_left_out, struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.takeover[2].at = AT_OTHERS;
    assert_accepted(core_configure(k, &config) && core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_accepted(core_step(k, STEP_DNS, A) && core_step(k, STEP_APP, A), k);
    assert_accepted(core_heard(k, NODE_B, false) && core_assign(k, STEP_VERIFY, B), k);
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
}

TEST_ON(the_other_sites_stay_as_they_are_after_a_skip_at_the_target, struct core *k)
{
    configure(k);
    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0) && core_skip(k, "dns"), k);
    assert_accepted(core_assign(k, STEP_APP, B), k);
    assert_int_equal(run_of(k, STEP_APP, B)->state, RUN_SKIPPED);
    assert_true(core_event_says(k, EVENT_STEP, "left out: a step was skipped at site-a"));
}

TEST_ON(a_runbook_waits_for_a_site_that_is_away, struct core *k)
{
    struct service_config config;

    configure(k);
    config = core_app(k)->config;
    config.on_leave[0] = '\0';
    assert_accepted(core_configure(k, &config) && core_heard(k, NODE_B, false) && start_runbook(k, "breach", A), k);
    assert_false(leader_proposes(k, COMMAND_STEP_ASSIGN));
    assert_accepted(core_heard(k, NODE_B, true) && core_step(k, STEP_BLOCK, B), k);
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
}

TEST_ON(nobody_has_to_approve_a_step_at_a_lost_site, struct core *k)
{
    configure(k);
    core_app(k)->config.takeover[1].approve = true;
    core_ready_to_follow(k);
    leader_carry_on(k);
    assert_int_equal(run_of(k, STEP_APP, A)->state, RUN_SKIPPED);
}

TEST_ON(the_step_is_not_owed_when_its_operation_gives_way, struct core *k)
{
    struct service_config config;

    configure(k);
    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    core_begin_failover(k);
    assert_int_equal(core_app(k)->takeover_owed, 1u << 0 | 1u << 2);
    core_app(k)->operation.state = OPERATION_ABORTED;
    config = core_app(k)->config;
    text_set(config.takeover[1].action, sizeof config.takeover[1].action, "http");
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(core_app(k)->takeover_owed, 1u << 0 | 1u << 2); /* nor when it is corrected */
}

TEST_ON(a_correction_cannot_move_a_running_step_and_looks_at_the_steps_own_site, struct core *k)
{
    struct service_config config;

    configure(k);
    config = core_app(k)->config;
    config.takeover[1].reads_site = true;
    assert_accepted(core_configure(k, &config) && core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_accepted(core_step(k, STEP_APP, B), k);
    text_set(config.sites[1].publish_address, ADDRESS_MAX_BYTES, "192.0.2.7");
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(run_of(k, STEP_APP, B)->state, RUN_PENDING);
    config.takeover[1].at = AT_TARGET;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "an operation is active");
}

TEST_ON(a_list_with_more_runs_than_an_operation_holds_is_refused, struct core *k)
{
    struct service_config config;

    core_add_c(k);
    config = core_app(k)->config;
    config.runbook_count = 1;
    config.runbooks[0] = (struct runbook){ .name = "many", .step_count = TAKEOVER_MAX };
    for (unsigned i = 0; i < TAKEOVER_MAX; i++)
        config.runbooks[0].steps[i] = config.takeover[1];
    assert_accepted(core_configure(k, &config), k);
    config.runbooks[0].steps[0].at = AT_OTHERS;
    assert_refused(core_configure(k, &config), k);
    memcpy(config.takeover, config.runbooks[0].steps, sizeof config.takeover);
    config.takeover_count = TAKEOVER_MAX;
    config.runbook_count = 0;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "with `at: others` a list has more than 10 steps");
}
