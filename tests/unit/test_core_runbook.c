/* A runbook does its steps, and touches nothing that decides who may write. */
#include "core_fixture.h"

#include "core/chain.h"

#define FIRST ((enum step)(STEP_COUNT + TAKEOVER_MAX)) /* as core_fixture.h counts: of the first runbook */
#define SECOND ((enum step)(FIRST + 1))

static const char when[] = "2026-01-15 14:30:00+00";

static void configure(struct core *k, const char *with)
{
    struct service_config config = core_app(k)->config;
    struct takeover_step *steps = config.runbooks[0].steps;

    config.runbook_count = 1;
    text_set(config.runbooks[0].name, NAME_MAX_BYTES, "restore");
    config.runbooks[0].step_count = 2;
    steps[0] = steps[1] = config.takeover[1];
    text_set(steps[0].name, NAME_MAX_BYTES, "beside");
    text_set(steps[0].with, WITH_MAX_BYTES, "%s", with);
    text_set(steps[1].name, NAME_MAX_BYTES, "back");
    text_set(steps[1].after[0], NAME_MAX_BYTES, "beside");
    steps[1].after_count = 1;
    steps[1].approve = true;
    assert_accepted(core_configure(k, &config), k);
}

static bool run_at(struct core *k, const char *name, site_id site)
{
    struct command *c = core_command(k, COMMAND_OPERATION_START);

    c->operation_start = (struct command_operation_start){
        .service = APP, .kind = OPERATION_RUNBOOK, .from = core_app(k)->primary, .to = site
    };
    text_set(c->operation_start.runbook, NAME_MAX_BYTES, "%s", name);
    text_set(c->operation_start.argument, ARGUMENT_MAX_BYTES, "%s", when);
    text_set(c->operation_start.reason, DETAIL_MAX_BYTES, "%s", k->reason);
    return core_apply(k);
}

static bool run(struct core *k, const char *name)
{
    return run_at(k, name, A);
}

static int begin(void **state)
{
    (void)core_setup(state);
    configure(*state, "{\"program\":\"x\"}");
    return 0;
}

AROUND_EACH_TEST(begin, core_teardown);

TEST_ON(its_events_keep_the_whole_reason, struct core *k)
{
    core_speak_at_length(k);
    assert_accepted(run(k, "restore"), k);
    core_expect_whole_reason(k, EVENT_OPERATION, "runbook restore");
    assert_accepted(core_begin(k, "back"), k);
    core_expect_whole_reason(k, EVENT_STEP, "step back");
}

TEST_ON(its_steps_are_done_and_nothing_moves, struct core *k)
{
    const struct service *svc = core_app(k);
    epoch_t epoch = svc->lease.epoch;

    assert_refused(run(k, "nothing"), k);
    core_expect_reason(k, "has no runbook nothing");
    assert_accepted(run(k, "restore"), k);
    assert_true(core_event_says(k, EVENT_OPERATION, "runbook restore begins at site-a"));
    assert_refused(run(k, "restore"), k);
    core_expect_reason(k, "is under way (working)");
    assert_string_equal(core_operation(k)->argument, when);
    assert_refused(core_promote(k, B), k);
    assert_refused(core_vouch(k), k);
    assert_accepted(core_assign(k, FIRST, A), k);
    assert_accepted(core_begin(k, "back"), k);
    assert_refused(core_assign(k, SECOND, A), k); /* it waits for the other */
    assert_accepted(core_renew(k, true), k);
    assert_accepted(core_done(k, FIRST, A), k);
    assert_accepted(core_step(k, SECOND, A), k);
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
    assert_true(lease_live(&svc->lease) && svc->lease.epoch == epoch && svc->primary == A);
    assert_false(service_awaits(svc, FOLLOWED_DNS));
}

static void assert_given_up(struct core *k, enum operation_kind next)
{
    const struct operation *last = &k->state.incidents[k->state.incident_count - 1];

    assert_int_equal(last->kind, OPERATION_RUNBOOK);
    assert_int_equal(last->state, OPERATION_ABORTED);
    assert_int_equal(last->runs[0].state, RUN_SKIPPED);
    assert_non_null(strstr(phrase_say(last->runs[0].detail).text, "given up: a failover takes priority"));
    assert_int_equal(core_operation(k)->kind, next);
    assert_false(core_app(k)->takeover_owed);
}

/* Also where the failover is only proposed: a runbook may wait for days. */
TEST_ON(a_failover_does_not_wait_for_it, struct core *k)
{
    for (enum mode mode = MODE_AUTO; mode <= MODE_PROPOSE; mode++) {
        core_app(k)->config.mode = mode;
        assert_accepted(run(k, "restore"), k);
        assert_accepted(core_assign(k, FIRST, A), k);
        if (mode == MODE_AUTO)
            core_lose_a(k);
        assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
        assert_given_up(k, OPERATION_FAILOVER);
        assert_accepted(core_abort(k), k);
        core_pass(k, 120000); /* the next one may begin */
    }
}

TEST_ON(a_move_by_hand_waits_until_a_person_has_ended_it, struct core *k)
{
    assert_accepted(run(k, "restore"), k);
    assert_accepted(core_assign(k, FIRST, A), k);
    assert_refused(core_start(k, OPERATION_PROMOTE, B, UINT32_MAX), k);
    assert_refused(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    assert_accepted(core_abort(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    assert_int_equal(core_operation(k)->runs[0].state, RUN_SKIPPED);
    assert_int_equal(k->state.incident_count, 1);
    assert_true(lease_live(&core_app(k)->lease));
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
}

TEST_ON(the_runbook_that_stands_a_site_down_yields_to_a_promotion_but_to_no_switchover, struct core *k)
{
    text_set(core_app(k)->config.on_leave, NAME_MAX_BYTES, "restore");
    assert_accepted(run_at(k, "restore", B), k);
    assert_refused(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    assert_accepted(core_start_promotion(k, B, 0), k);
}

/* To start the application there before a planned move, for example. */
TEST_ON(it_may_act_at_another_site, struct core *k)
{
    assert_accepted(run_at(k, "restore", B), k);
    assert_accepted(core_assign(k, FIRST, B), k);
    assert_int_equal(core_operation(k)->runs[0].node, NODE_B);
    assert_accepted(core_abort(k), k);
    assert_refused(run_at(k, "restore", C), k);
    core_expect_reason(k, "site-c is no site of app");
}

TEST_ON(a_step_that_was_corrected_begins_anew, struct core *k)
{
    struct service_config config;

    assert_accepted(run(k, "restore"), k);
    assert_accepted(core_step(k, FIRST, A), k);
    configure(k, "{\"program\":\"y\"}");
    assert_int_equal(core_operation(k)->runs[0].state, RUN_PENDING);
    config = core_app(k)->config;
    config.runbooks[0].step_count = 1;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "is active");
}

/* The operator has aborted the failover in order to repair the primary. */
TEST_ON(it_does_not_end_the_wait_after_an_aborted_failover, struct core *k)
{
    core_begin_failover(k);
    assert_accepted(core_abort(k) && run_at(k, "restore", B), k);
    assert_refused(core_start(k, OPERATION_FAILOVER, B, 0), k);
    core_expect_reason(k, "a failover was aborted");
    core_pass(k, 60000);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
}

TEST_ON(nor_do_the_failovers_of_many_other_services, struct core *k)
{
    core_begin_failover(k);
    assert_accepted(core_abort(k), k);
    for (unsigned i = 0; i < INCIDENTS_MAX; i++)
        chain_add(&k->state, &(struct operation){ .id = 1000 + i, .service = APP + 1, .state = OPERATION_DONE });
    assert_refused(core_start(k, OPERATION_FAILOVER, B, 0), k);
    core_expect_reason(k, "a failover was aborted");
}

TEST_ON(a_runbook_that_was_meant_for_an_earlier_primary_does_not_start, struct core *k)
{
    struct command *c = core_command(k, COMMAND_OPERATION_START);

    command_start(c, &k->state, APP, OPERATION_RUNBOOK, B);
    text_set(c->operation_start.runbook, NAME_MAX_BYTES, "drill-teardown");
    c->operation_start.from = B;
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "the primary is site-a now");
    c->operation_start.from = A;
    assert_accepted(core_apply(k), k);
}
