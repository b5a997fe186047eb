/* The lives of an operation and of a step run: total tables. */
#include "core_fixture.h"

#include "core/operation.h"

static void assert_decided(struct rule rule, int state, int state_count, int event, const char *in)
{
    if (rule.verb == UNDECIDED || rule.why == NULL || rule.why[0] == '\0' || rule.next < 0 ||
        rule.next >= state_count || (rule.verb != MOVE && rule.next != state))
        fail_msg("event %d in %s is not decided", event, in);
}

TEST(the_table_of_operations_is_total_and_gives_reasons)
{
    for (int s = 0; s < OPERATION_STATE_COUNT; s++)
        for (int e = 0; e < OPERATION_EVENT_COUNT; e++)
            assert_decided(operation_rule((enum operation_state)s, (enum operation_event)e), s, OPERATION_STATE_COUNT,
                           e, operation_state_word((enum operation_state)s));
}

TEST(the_table_of_runs_is_total_and_gives_reasons)
{
    for (int s = 0; s < RUN_STATE_COUNT; s++)
        for (int e = 0; e < RUN_EVENT_COUNT; e++)
            assert_decided(run_rule((enum run_state)s, (enum run_event)e), s, RUN_STATE_COUNT, e,
                           run_state_word((enum run_state)s));
}

TEST(only_a_running_operation_is_promoted)
{
    for (int s = 0; s < OPERATION_STATE_COUNT; s++) {
        struct operation op = { .state = (enum operation_state)s };

        if (s == OPERATION_PROMOTED)
            continue; /* it stays what it is */
        assert_true((operation_move(&op, OPERATION_EV_PROMOTE) == NULL) == (s == OPERATION_RUNNING));
        assert_int_equal(op.state, s == OPERATION_RUNNING ? OPERATION_PROMOTED : s);
    }
}

TEST(after_the_point_of_no_return_there_is_no_abort)
{
    struct operation op = { .state = OPERATION_PROMOTED };

    assert_non_null(operation_move(&op, OPERATION_EV_ABORT));
    assert_int_equal(op.state, OPERATION_PROMOTED);
    assert_null(operation_move(&op, OPERATION_EV_FINISHED));
    assert_int_equal(op.state, OPERATION_DONE);
}

TEST(an_aborted_operation_is_never_promoted)
{
    struct operation op = { .state = OPERATION_RUNNING };

    assert_null(operation_move(&op, OPERATION_EV_ABORT));
    assert_int_equal(op.state, OPERATION_UNDOING);
    assert_non_null(operation_move(&op, OPERATION_EV_PROMOTE));
    assert_non_null(operation_move(&op, OPERATION_EV_START));
    assert_null(operation_move(&op, OPERATION_EV_UNDONE));
    assert_int_equal(op.state, OPERATION_ABORTED);
    assert_non_null(operation_move(&op, OPERATION_EV_PROMOTE));
}

TEST(a_proposed_operation_touches_nothing_and_is_withdrawn_at_once)
{
    struct operation op = { .state = OPERATION_PROPOSED };

    assert_non_null(operation_move(&op, OPERATION_EV_PROMOTE));
    assert_null(operation_move(&op, OPERATION_EV_ABORT));
    assert_int_equal(op.state, OPERATION_ABORTED);
}

TEST(one_attempt_is_open_at_a_time)
{
    struct step_run run = { .state = RUN_PENDING };

    assert_non_null(run_move(&run, RUN_EV_OK));
    assert_non_null(run_move(&run, RUN_EV_FAILED));
    assert_null(run_move(&run, RUN_EV_ASSIGN));
    assert_non_null(run_move(&run, RUN_EV_ASSIGN));
    assert_null(run_move(&run, RUN_EV_FAILED));
    assert_int_equal(run.state, RUN_PENDING);
    assert_null(run_move(&run, RUN_EV_ASSIGN));
    assert_null(run_move(&run, RUN_EV_OK));
    assert_int_equal(run.state, RUN_DONE);
    assert_true(run_ended(&run));
}

TEST(what_is_done_or_skipped_stays_so_until_its_keys_are_mended)
{
    for (int e = 0; e < RUN_EVENT_COUNT; e++) {
        struct step_run done = { .state = RUN_DONE }, skipped = { .state = RUN_SKIPPED };

        (void)run_move(&done, (enum run_event)e);
        (void)run_move(&skipped, (enum run_event)e);
        assert_int_equal(done.state, e == RUN_EV_MENDED ? RUN_PENDING : RUN_DONE);
        assert_int_equal(skipped.state, e == RUN_EV_MENDED ? RUN_PENDING : RUN_SKIPPED);
    }
}

TEST(active_is_what_has_begun_and_not_ended)
{
    for (int s = 0; s < OPERATION_STATE_COUNT; s++) {
        struct operation op = { .state = (enum operation_state)s };

        assert_true(operation_active(&op) == (s != OPERATION_NONE && s != OPERATION_DONE && s != OPERATION_ABORTED));
    }
}

TEST(an_executor_is_bound_by_an_open_step_and_by_what_may_have_to_be_undone)
{
    static const struct {
        enum operation_state state;
        enum run_state run;
        bool binds;
    } rows[] = {
        { OPERATION_RUNNING, RUN_DONE, true },      { OPERATION_UNDOING, RUN_DONE, true },
        { OPERATION_PROMOTED, RUN_ASSIGNED, true }, { OPERATION_PROMOTED, RUN_PENDING, false },
        { OPERATION_ABORTED, RUN_ASSIGNED, false },
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct operation op = { .state = rows[i].state, .run_count = 1 };

        op.runs[0] = (struct step_run){ .site = B, .state = rows[i].run, .attempt = 1 };
        assert_int_equal(operation_binds_executor(&op, B), rows[i].binds);
        assert_false(operation_binds_executor(&op, A));
    }
}

TEST(a_mended_step_with_once_waits_only_if_it_was_begun_or_held)
{
    static const struct takeover_step once = { .once = true };
    struct step_run runs[] = { { .attempt = 0 }, { .attempt = 1 }, { .retry_after_ms = RUN_HELD_MS } };

    for (size_t i = 0; i < sizeof runs / sizeof runs[0]; i++) {
        run_begin_anew(&runs[i], &once);
        assert_int_equal(run_held(&runs[i]), i > 0);
    }
}

TEST(runs_are_bounded_and_found)
{
    struct operation op = { .id = 1 };

    assert_null(operation_run(&op, STEP_SEVER, SITE_NONE));
    for (unsigned i = 0; i < RUNS_MAX; i++)
        (void)operation_add_run(&op, i % 2 ? STEP_SEVER : STEP_FENCE, (site_id)(i % SITES_MAX));
    assert_int_equal(op.run_count, RUNS_MAX);
    assert_ptr_equal(operation_run(&op, STEP_SEVER, SITE_NONE), &op.runs[1]);
    assert_ptr_equal(operation_run(&op, STEP_SEVER, 3), &op.runs[3]);
    assert_null(operation_run(&op, STEP_SEVER, 2));
}

TEST(words_are_never_missing)
{
    assert_string_equal(operation_kind_word((enum operation_kind)99), "no_kind");
    assert_string_equal(operation_state_word((enum operation_state)99), "no_state");
    assert_string_equal(step_word((enum step)99), "no_step");
    assert_string_equal(run_state_word((enum run_state)99), "no_state");
    for (int s = 0; s < STEP_COUNT; s++)
        assert_true(step_word((enum step)s)[0] != '\0');
}

TEST(the_fence_lasts_until_a_switch_off_that_was_tried_is_over)
{
    struct operation op = { .certified_ms = 1000, .run_count = 1, .runs = { { .step = STEP_SWITCH_OFF } } };

    assert_int_equal(operation_fenced_ms(&op), 1000);
    op.runs[0].attempt = 5;
    assert_int_equal(operation_fenced_ms(&op), 0);
    op.promoted_ms = 9000; /* on a person's word */
    assert_int_equal(operation_fenced_ms(&op), 9000);
    op.runs[0].state = RUN_DONE;
    op.runs[0].ended_ms = 8000;
    assert_int_equal(operation_fenced_ms(&op), 8000);
}
