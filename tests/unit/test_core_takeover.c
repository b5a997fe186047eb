/* What the configuration wants to follow the first write, where a person has a say. */
#include "core_fixture.h"

#include "core/estimate.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static void fail_times(struct core *k, enum step step, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        assert_accepted(core_assign(k, step, B), k);
        assert_accepted(core_failed(k, step, B), k);
        core_pass(k, 60000);
    }
}

static void assert_waits(struct core *k, const char *what, const char *way_out)
{
    struct plan_wait wait;

    plan_wait(&k->state, core_operation(k), &wait);
    if (strstr(phrase_say(wait.what).text, what) == NULL || strstr(wait.way_out, way_out) == NULL)
        fail_msg("it waits for %s; way out: %s", phrase_say(wait.what).text, wait.way_out);
}

TEST_ON(a_step_that_asks_begins_when_a_person_says_so, struct core *k)
{
    core_app(k)->config.takeover[0].approve = true;
    core_ready_to_follow(k);
    assert_true(core_event_says(k, EVENT_ALARM, "waits for a person: coordctl approve "));
    core_pass(k, 3600000);
    assert_refused(core_assign(k, STEP_DNS, B), k);
    assert_accepted(core_assign(k, STEP_CHECKPOINT, B), k);
    assert_waits(k, "a person (step dns at site-b)", "coordctl approve "); /* although another step runs */
    assert_accepted(core_done(k, STEP_CHECKPOINT, B), k);
    assert_waits(k, "a person (step dns at site-b)", "coordctl approve ");
    assert_accepted(core_begin(k, "dns"), k);
    assert_true(core_event_says(k, EVENT_STEP, "step dns at site-b begins, by test"));
    assert_accepted(core_assign(k, STEP_DNS, B), k);
    assert_refused(core_begin(k, "dns"), k); /* it is under way */
    assert_accepted(core_done(k, STEP_DNS, B), k);
}

TEST_ON(a_person_is_asked_when_the_steps_before_have_ended, struct core *k)
{
    core_app(k)->config.takeover[2].approve = true;
    core_ready_to_follow(k);
    assert_accepted(core_skip(k, "dns"), k);
    assert_false(core_event_says(k, EVENT_ALARM, "waits for a person"));
    assert_accepted(core_skip(k, "app"), k);
    assert_true(core_event_says(k, EVENT_ALARM, "waits for a person"));
}

TEST_ON(after_three_attempts_a_step_may_ask, struct core *k)
{
    core_app(k)->config.takeover[0].on_failure = ON_FAILURE_ASK;
    core_ready_to_follow(k);
    assert_accepted(core_skip(k, "checkpoint"), k);
    fail_times(k, STEP_DNS, 3);
    assert_true(core_event_says(k, EVENT_ALARM, "waits for a person: coordctl retry "));
    assert_refused(core_assign(k, STEP_DNS, B), k);
    assert_waits(k, "a person (step dns at site-b); last try: ", "coordctl retry ");
    assert_accepted(core_begin(k, "dns"), k);
    fail_times(k, STEP_DNS, 1);
    assert_refused(core_assign(k, STEP_DNS, B), k);
    assert_accepted(core_skip(k, "dns"), k);
}

TEST_ON(after_three_attempts_others_may_go_on_without_it, struct core *k)
{
    core_app(k)->config.takeover[0].on_failure = core_app(k)->config.takeover[2].on_failure = ON_FAILURE_CONTINUE;
    core_ready_to_follow(k);
    fail_times(k, STEP_DNS, 3);
    assert_true(core_event_says(k, EVENT_ALARM, "step dns at site-b is skipped: on_failure is `continue`"));
    fail_times(k, STEP_APP, 4); /* the others are tried until they succeed */
    assert_refused(core_assign(k, STEP_VERIFY, B), k);
    assert_accepted(core_step(k, STEP_APP, B), k);
    assert_accepted(core_skip(k, "checkpoint"), k);
    fail_times(k, STEP_VERIFY, 3);
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
}

TEST_ON(on_failure_gives_up_none_of_the_plans_own_steps, struct core *k)
{
    core_app(k)->config.takeover[0].on_failure = ON_FAILURE_CONTINUE;
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    fail_times(k, STEP_PROMOTE, TAKEOVER_ATTEMPTS + 1);
}

TEST_ON(an_early_step_that_may_be_left_out_aborts_no_switchover, struct core *k)
{
    core_app(k)->config.takeover[1].early = true;
    core_app(k)->config.takeover[1].on_failure = ON_FAILURE_CONTINUE;
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    fail_times(k, STEP_APP, TAKEOVER_ATTEMPTS);
    assert_int_equal(core_operation(k)->state, OPERATION_PREPARING);
}

TEST_ON(the_same_failure_is_recorded_ever_more_rarely, struct core *k)
{
    core_ready_to_follow(k);
    fail_times(k, STEP_DNS, 4);
    assert_false(core_event_says(k, EVENT_ALARM, "(attempt 3)"));
    assert_true(core_event_says(k, EVENT_ALARM, "(attempt 4)"));
    assert_accepted(core_assign(k, STEP_DNS, B), k);
    core_command(k, COMMAND_STEP_RESULT)->step_result = (struct command_step_result){
        core_operation(k)->id, core_run(k, STEP_DNS, B), 5, core_app(k)->lease.epoch, NODE_B, { .detail = "news" }
    };
    assert_accepted(core_apply(k), k);
    assert_true(core_event_says(k, EVENT_ALARM, "(attempt 5): news"));
    core_pass(k, 60000);
    fail_times(k, STEP_DNS, 34);
    assert_accepted(core_assign(k, STEP_DNS, B), k);
    core_command(k, COMMAND_STEP_RESULT)->step_result = (struct command_step_result){
        core_operation(k)->id, core_run(k, STEP_DNS, B), 40, core_app(k)->lease.epoch, NODE_B, { .detail = "at 12:01" }
    };
    assert_accepted(core_apply(k), k);
    assert_false(core_event_says(k, EVENT_ALARM, "(attempt 40)"));
}

TEST_ON(a_restart_does_not_interrupt_a_step_that_is_done, struct core *k)
{
    core_app(k)->config.takeover[0].once = true;
    core_ready_to_follow(k);
    assert_accepted(core_begin(k, "dns"), k);
    assert_accepted(core_step(k, STEP_DNS, B), k);
    core_command(k, COMMAND_NODE_STARTED)->node_started =
        (struct command_node_started){ NODE_B, k->state.cluster_version };
    assert_accepted(core_apply(k), k);
    assert_false(core_event_says(k, EVENT_ALARM, "was restarted during the step"));
}

TEST_ON(a_late_order_to_run_the_steps_again_is_refused, struct core *k)
{
    core_command(k, COMMAND_OPERATION_START)->operation_start = (struct command_operation_start){
        .service = APP, .kind = OPERATION_TAKEOVER, .from = A, .to = A, .epoch = core_app(k)->lease.epoch - 1
    };
    assert_refused(core_apply(k), k);
}

static void takes(struct core *k, enum step step, int64_t span_ms)
{
    assert_accepted(core_assign(k, step, A), k);
    core_pass(k, span_ms);
    assert_accepted(core_renew(k, true) && core_done(k, step, A), k);
}

TEST_ON(the_expected_end_is_the_longest_chain_of_the_last_run, struct core *k)
{
    const struct operation *op = core_operation(k);

    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_false(estimate_of(&k->state, op, k->now_ms).known);
    takes(k, STEP_DNS, 20000);
    takes(k, STEP_APP, 60000);
    takes(k, STEP_VERIFY, 5000);
    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_int_equal(estimate_of(&k->state, op, k->now_ms).left_ms / 1000, 65);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_false(estimate_of(&k->state, op, k->now_ms).known);
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_true(estimate_of(&k->state, op, k->now_ms).known);
    assert_accepted(core_assign(k, STEP_APP, A), k);
    assert_int_equal(estimate_of(&k->state, op, k->now_ms + 50000).left_ms / 1000, 25);
    assert_false(estimate_of(&k->state, op, k->now_ms + 70000).overdue);
    assert_true(estimate_of(&k->state, op, k->now_ms + 100000).overdue);
    core_ready_to_follow(k);
    assert_int_equal(estimate_step_ms(&k->state, op, &op->runs[core_run(k, STEP_APP, B)]), -1);
}

TEST_ON(output_belongs_to_the_attempt_that_is_open, struct core *k)
{
    struct command_step_output first;

    core_ready_to_follow(k);
    first = (struct command_step_output){ core_operation(k)->id, core_run(k, STEP_APP, B), 1, NODE_B, "1 of 2" };
    assert_accepted(core_assign(k, STEP_APP, B), k);
    core_command(k, COMMAND_STEP_OUTPUT)->step_output = first;
    assert_accepted(core_apply(k), k);
    assert_string_equal(core_operation(k)->runs[first.run].output, "1 of 2");
    k->command.step_output.node = NODE_C;
    assert_refused(core_apply(k), k);
    assert_accepted(core_failed(k, STEP_APP, B), k);
    core_command(k, COMMAND_STEP_OUTPUT)->step_output = first;
    assert_refused(core_apply(k), k);
    core_pass(k, 60000);
    assert_accepted(core_assign(k, STEP_APP, B), k);
    core_command(k, COMMAND_STEP_OUTPUT)->step_output = first;
    assert_refused(core_apply(k), k);
    assert_string_equal(core_operation(k)->runs[first.run].output, "");
}

TEST_ON(a_step_that_failed_need_not_wait_for_its_next_attempt, struct core *k)
{
    core_ready_to_follow(k);
    assert_accepted(core_assign(k, STEP_DNS, B), k);
    assert_accepted(core_failed(k, STEP_DNS, B), k);
    assert_refused(core_assign(k, STEP_DNS, B), k);
    assert_refused(core_begin(k, "nothing"), k);
    assert_accepted(core_begin(k, "dns"), k);
    assert_accepted(core_assign(k, STEP_DNS, B), k);
}

/* What counts is how often it has failed as it is now; and whoever has to approve it again hears of that. */
TEST_ON(a_step_whose_keys_are_corrected_counts_anew_and_asks_again, struct core *k)
{
    struct service_config config;

    core_app(k)->config.takeover[0].on_failure = ON_FAILURE_ASK;
    core_app(k)->config.takeover[0].approve = true;
    core_ready_to_follow(k);
    assert_accepted(core_begin(k, "dns"), k);
    fail_times(k, STEP_DNS, 3);
    config = core_app(k)->config;
    text_set(config.takeover[0].with, WITH_MAX_BYTES, "{\"program\": \"other\"}");
    for (unsigned i = 0; i < 12; i++) /* the first alarm is forgotten by the test's look at the last ten */
        assert_accepted(core_heard(k, NODE_C, i % 2 == 0), k);
    assert_accepted(core_configure(k, &config), k);
    assert_true(core_event_says(k, EVENT_ALARM, "waits for a person: coordctl approve "));
    assert_refused(core_assign(k, STEP_DNS, B), k);
    assert_accepted(core_begin(k, "dns"), k);
    fail_times(k, STEP_DNS, 2);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_DNS, B)].attempt,
                     5); /* no old result fits a new attempt */
    assert_accepted(core_assign(k, STEP_DNS, B), k);
    assert_accepted(core_failed(k, STEP_DNS, B), k);
    assert_true(core_event_says(k, EVENT_ALARM, "waits for a person: coordctl retry "));
}

TEST_ON(a_step_that_is_skipped_before_its_turn_keeps_the_order_of_the_others, struct core *k)
{
    struct takeover_step *steps = core_app(k)->config.takeover; /* dns, then app, then verify */

    text_set(steps[1].after[0], NAME_MAX_BYTES, "dns");
    text_set(steps[2].after[0], NAME_MAX_BYTES, "app");
    steps[1].after_count = steps[2].after_count = 1;
    steps[2].approve = true;
    core_ready_to_follow(k);
    assert_accepted(core_skip(k, "app"), k);
    assert_false(core_event_says(k, EVENT_ALARM, "waits for a person"));
    assert_accepted(core_step(k, STEP_DNS, B), k);
    assert_true(core_event_says(k, EVENT_ALARM, "waits for a person"));
}

TEST_ON(without_the_canary_the_steps_still_wait_for_the_promotion, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    assert_accepted(core_skip(k, "canary"), k);
    assert_refused(core_assign(k, STEP_DNS, B), k);
    assert_accepted(core_step(k, STEP_PROMOTE, B), k);
    assert_accepted(core_assign(k, STEP_DNS, B), k);
}

TEST_ON(a_skipped_step_that_runs_once_asks_when_it_is_corrected, struct core *k)
{
    struct service_config config;

    core_app(k)->config.takeover[0].once = true;
    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_accepted(core_skip(k, "dns"), k);
    config = core_app(k)->config;
    text_set(config.takeover[0].with, WITH_MAX_BYTES, "{\"program\": \"other\"}");
    assert_accepted(core_configure(k, &config), k);
    assert_refused(core_assign(k, STEP_DNS, A), k);
    assert_accepted(core_begin(k, "dns"), k);
    assert_accepted(core_assign(k, STEP_DNS, A), k);
}

TEST_ON(approve_may_be_added_and_removed_while_a_step_has_not_begun, struct core *k)
{
    struct service_config config = core_app(k)->config;

    core_ready_to_follow(k);
    assert_accepted(core_step(k, STEP_APP, B), k);
    config.takeover[0].approve = config.takeover[1].approve = true;
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_APP, B)].state, RUN_DONE);
    assert_refused(core_assign(k, STEP_DNS, B), k);
    config.takeover[0].approve = false;
    assert_accepted(core_configure(k, &config), k);
    fail_times(k, STEP_DNS, 1);
    config.takeover[0].approve = true;
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(run_tries(&core_operation(k)->runs[core_run(k, STEP_DNS, B)]), 1);
}

TEST_ON(a_finished_step_is_owed_again_if_it_is_corrected_while_others_are_owed, struct core *k)
{
    struct service_config config = core_app(k)->config;

    core_app(k)->takeover_owed = 1u << 1;
    for (unsigned i = 0; i < config.takeover_count; i++)
        config.takeover[i].reads_site = i == 0;
    text_set(config.sites[0].publish_address, sizeof config.sites[0].publish_address, "192.0.2.99");
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(core_app(k)->takeover_owed, 1u << 0 | 1u << 1);
}

TEST_ON(a_late_request_for_owed_steps_starts_nothing, struct core *k)
{
    struct command *c = core_command(k, COMMAND_OPERATION_START);

    command_start(c, &k->state, APP, OPERATION_TAKEOVER, A);
    text_set(c->operation_start.reason, sizeof c->operation_start.reason, "%s",
             phrase_of(PHRASE_TAKEOVER_OWED, "").facts);
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "no step is owed");
}

TEST_ON(takeover_steps_that_were_removed_are_not_owed, struct core *k)
{
    struct service_config config = core_app(k)->config;

    core_app(k)->takeover_owed = 1u << 0;
    config.takeover[0] = core_app(k)->config.takeover[1];
    config.takeover[1] = core_app(k)->config.takeover[0];
    assert_accepted(core_configure(k, &config), k);
    assert_int_equal(core_app(k)->takeover_owed, 1u << 1);
    config.takeover_count = 0;
    assert_accepted(core_configure(k, &config), k);
    assert_false(core_app(k)->takeover_owed);
}

TEST_ON(a_late_approval_repeats_no_step, struct core *k)
{
    struct command_step_word approval = { .step = "dns", .approves = true };

    core_app(k)->config.takeover[0].approve = core_app(k)->config.takeover[0].once = true;
    core_ready_to_follow(k);
    approval.operation = core_operation(k)->id;
    core_command(k, COMMAND_STEP_BEGIN)->step_begin = approval;
    assert_accepted(core_apply(k), k);
    fail_times(k, STEP_DNS, 1);
    core_command(k, COMMAND_STEP_BEGIN)->step_begin = approval;
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "has been tried already");
    assert_accepted(core_begin(k, "dns"), k);
}

TEST_ON(a_step_that_was_skipped_before_an_outage_does_not_keep_it_open, struct core *k)
{
    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_accepted(core_skip(k, "dns") && core_skip(k, "app") && core_skip(k, "verify"), k);
    core_pass(k, 1000);
    core_lose_a(k);
    assert_accepted(core_pass_in_log(k, 1), k);
    assert_true(core_app(k)->outage.lasts);
    assert_false(core_app(k)->outage.step_skipped);
}

TEST_ON(a_step_that_runs_once_is_no_ordinary_approval_in_a_later_operation, struct core *k)
{
    struct service_config config;
    struct plan_wait wait;

    core_app(k)->config.takeover[0].once = true;
    config = core_app(k)->config;
    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    assert_true(core_event_says(k, EVENT_ALARM, "waits for a person: coordctl retry "));
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(phrase_say(wait.what).text, "see whether it had its effect");
    assert_says(wait.way_out, "only if it had no effect: coordctl retry ");
    assert_null(strstr(wait.way_out, "abort")); /* a takeover cannot be aborted */
    text_set(config.takeover[0].with, WITH_MAX_BYTES, "{\"program\": \"other\"}");
    assert_accepted(core_configure(k, &config), k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(phrase_say(wait.what).text, "see whether it had its effect");
    assert_accepted(core_begin(k, "dns") && core_assign(k, STEP_DNS, A), k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(wait.way_out, "wait; if it hangs");
}
