/* The runner with steps and a clock of our own: what it begins, cancels and reports, and when. */
#include "base/bytes.h"
#include "base/text.h"
#include "core/promotion.h"
#include "io/log.h"
#include "node/runner.h"
#include "tests/test.h"

#define SELF 2u
#define CALLS_MAX 64
#define DEADLINE_MS 40

struct submission {
    struct command_step_result result;
    submitted_cb done; /* NULL: answered */
    void *done_ctx;
};

struct world {
    struct runner runner;
    int64_t now_us;
    bool woken;
    struct state state;
    /* The fake steps: what was begun and not yet ended, in order. */
    struct attempt *begun[CALLS_MAX];
    unsigned begun_count;
    unsigned cancel_count;
    bool end_on_cancel; /* a step that is cancelled ends at once, as failed */
    bool end_in_begin;
    /* The fake log. */
    struct submission submissions[CALLS_MAX];
    unsigned submission_count;
    bool answer_at_once;
    enum status answer_status;
    bool apply_within_submit; /* as a leader of one node would */
};
static struct world *w;

static void end(struct attempt *a, bool ok, const char *detail)
{
    a->result.ok = ok;
    text_set(a->result.detail, sizeof a->result.detail, "%s", detail);
    attempt_end(a);
}

static void begin(void *ctx, struct attempt *a)
{
    (void)ctx;
    assert_true(w->begun_count < CALLS_MAX);
    w->begun[w->begun_count++] = a;
    text_set(a->waits_for, sizeof a->waits_for, "the test");
    if (w->end_in_begin)
        end(a, true, "done at once");
}

static void cancel(void *ctx, struct attempt *a)
{
    (void)ctx;
    w->cancel_count++;
    if (w->end_on_cancel)
        end(a, false, "canceled");
}

static void wake(void *ctx)
{
    (void)ctx;
    w->woken = true;
}

static void follow(void)
{
    w->woken = false;
    runner_follow(&w->runner, &w->state, w->now_us);
}

/* Time passes, and the runner is called as its owner promises to. */
static void run_for(unsigned span_ms)
{
    for (unsigned i = 0; i < span_ms; i++) {
        w->now_us += 1000;
        if (w->woken || i % 30 == 29)
            follow();
    }
    while (w->woken)
        follow();
}

static void apply_result(const struct command_step_result *in)
{
    struct step_run *run = &w->state.services[in->operation == 70 ? 0 : 1].operation.runs[in->run];

    if (run->state == RUN_ASSIGNED && run->attempt == in->attempt)
        run->state = in->result.ok ? RUN_DONE : RUN_PENDING;
}

static void submit(void *ctx, const struct command *command, submitted_cb done, void *done_ctx)
{
    static const struct outcome accepted = { .status = STATUS_OK };
    struct submission *s = &w->submissions[w->submission_count++];

    (void)ctx;
    assert_true(w->submission_count < CALLS_MAX);
    assert_int_equal(command->kind, COMMAND_STEP_RESULT);
    *s = (struct submission){ .result = command->step_result, .done = done, .done_ctx = done_ctx };
    if (w->apply_within_submit) {
        apply_result(&s->result);
    }
    if (w->answer_at_once) {
        s->done = NULL;
        done(done_ctx, w->answer_status, w->answer_status == STATUS_OK ? &accepted : NULL);
    }
}

static void answer(unsigned number, enum status status, const struct outcome *outcome)
{
    struct submission *s = &w->submissions[number];
    submitted_cb done = s->done;

    s->done = NULL;
    done(s->done_ctx, status, outcome);
}

static void quiet(void *ctx, enum log_level level, const char *line)
{
    (void)ctx;
    (void)level;
    (void)line;
}

static struct step_run *add_run(unsigned service, enum step step, site_id site, node_id node, enum run_state run_state)
{
    struct operation *op = &w->state.services[service].operation;
    struct step_run *run = &op->runs[op->run_count++];

    *run = (struct step_run){ .step = step, .site = site, .state = run_state, .attempt = 1, .node = node, .epoch = 5 };
    return run;
}

static void add_service(unsigned slot, const char *name)
{
    struct service *svc = &w->state.services[slot];

    w->state.service_end = slot + 1;
    svc->present = true;
    svc->armed = true;
    (void)text_copy(svc->config.name, NAME_MAX_BYTES, name);
    svc->primary = 1;
    svc->lease = (struct lease){ .state = LEASE_LIVE, .site = 1, .holder = SELF, .epoch = 5 };
    svc->operation = (struct operation){ .id = 70 + slot,
                                         .state = OPERATION_PROMOTED,
                                         .service = (service_id)slot,
                                         .to = 1,
                                         .old_epoch = 4,
                                         .new_epoch = 5 };
}

static int setup(void **state)
{
    const struct runner_ops ops = { .begin = begin, .cancel = cancel, .submit = submit, .wake = wake };

    (void)state;
    log_set_sink(quiet, NULL);
    w = calloc(1, sizeof(*w));
    assert_non_null(w);
    state_init_zeroed(&w->state);
    (void)text_copy(w->state.sites[1].name, NAME_MAX_BYTES, "site-b");
    w->state.members[0] = (struct member){ .id = SELF, .site = 1 };
    (void)text_copy(w->state.members[0].name, NAME_MAX_BYTES, "b1");
    add_service(0, "app");
    w->end_on_cancel = true;
    runner_init(&w->runner, SELF, &ops);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    w->end_on_cancel = true;
    runner_close(&w->runner);
    follow();
    for (unsigned i = 0; i < w->submission_count; i++)
        if (w->submissions[i].done != NULL)
            answer(i, STATUS_UNKNOWN, NULL);
    follow();
    assert_int_equal(w->runner.count, 0);
    log_set_sink(NULL, NULL);
    free(w);
    return 0;
}

AROUND_EACH_TEST(setup, teardown);

TEST(an_assigned_run_begins_once_with_what_it_needs)
{
    struct attempt *a;

    add_run(0, STEP_SEVER, 1, SELF, RUN_PENDING);
    add_run(0, STEP_PROMOTE, 1, SELF, RUN_ASSIGNED)->attempt = 3;
    add_run(0, STEP_FENCE, 0, 9, RUN_ASSIGNED);
    w->state.services[0].lease.epoch = 4;
    w->state.services[0].lease.instance_count = 1;
    w->state.services[0].lease.instances[0] = 77;
    follow();
    follow();
    run_for(1);
    assert_int_equal(w->begun_count, 1);
    assert_int_equal(w->runner.count, 1);
    a = w->begun[0];
    assert_int_equal(a->step, STEP_PROMOTE);
    assert_int_equal(a->operation, 70);
    assert_int_equal(a->run, 1);
    assert_int_equal(a->number, 3);
    assert_int_equal(a->epoch, 5);
    assert_int_equal(a->old_epoch, 4);
    assert_int_equal(a->instance_count, 1);
    assert_int_equal(a->instances[0], 77);
    assert_string_equal(a->site_name, "site-b");
    assert_string_equal(a->config.name, "app");
    assert_int_equal(a->deadline_ms, 60000);
}

/* After the point of no return the lease is the new one: its servers are not the old epoch's. */
TEST(a_fence_does_not_take_the_new_lease_for_the_old)
{
    add_run(0, STEP_FENCE, 0, SELF, RUN_ASSIGNED);
    w->state.services[0].lease.instance_count = 1;
    w->state.services[0].lease.instances[0] = 77;
    follow();
    assert_int_equal(w->begun[0]->instance_count, 0);
}

TEST(a_result_is_submitted_once_when_the_state_takes_it)
{
    struct command_step_result *sent = &w->submissions[0].result;

    w->answer_at_once = true;
    w->apply_within_submit = true;
    add_run(0, STEP_CANARY, 1, SELF, RUN_ASSIGNED);
    follow();
    end(w->begun[0], true, "acknowledged");
    run_for(200);
    assert_int_equal(w->submission_count, 1);
    run_for(150);
    assert_int_equal(w->submission_count, 1);
    assert_int_equal(w->runner.count, 0);
    assert_int_equal(sent->operation, 70);
    assert_int_equal(sent->run, 0);
    assert_int_equal(sent->attempt, 1);
    assert_int_equal(sent->epoch, 5);
    assert_int_equal(sent->node, SELF);
    assert_true(sent->result.ok);
    assert_string_equal(sent->result.detail, "acknowledged");
}

TEST(a_step_may_end_within_its_begin)
{
    w->end_in_begin = true;
    w->answer_at_once = true;
    w->apply_within_submit = true;
    add_run(0, STEP_TAKEOVER, 1, SELF, RUN_ASSIGNED);
    follow();
    assert_int_equal(w->submission_count, 0); /* never before exec_on_state returns: it may stand within apply */
    run_for(200);
    assert_int_equal(w->submission_count, 1);
    run_for(1);
    assert_int_equal(w->runner.count, 0);
}

TEST(a_result_is_submitted_again_while_the_state_lacks_it)
{
    static const struct outcome refused = { .status = STATUS_REFUSED, .reason = "stale" };

    add_run(0, STEP_CANARY, 1, SELF, RUN_ASSIGNED);
    follow();
    end(w->begun[0], true, "acknowledged");
    run_for(200);
    assert_int_equal(w->submission_count, 1);
    run_for(150); /* one submission at a time, however long it takes */
    assert_int_equal(w->submission_count, 1);
    answer(0, STATUS_NO_LEADER, NULL);
    run_for(200);
    assert_int_equal(w->submission_count, 2);
    answer(1, STATUS_UNKNOWN, NULL);
    run_for(200);
    assert_int_equal(w->submission_count, 3);
    answer(2, STATUS_OK, &refused);
    run_for(1200);
    assert_int_equal(w->submission_count, 4);
    assert_memory_equal(&w->submissions[0].result, &w->submissions[3].result, sizeof(struct command_step_result));
    apply_result(&w->submissions[0].result); /* the first was in the log after all */
    follow();
    answer(3, STATUS_TIMED_OUT, NULL);
    run_for(150);
    assert_int_equal(w->submission_count, 4);
    assert_int_equal(w->runner.count, 0);
    assert_int_equal(w->begun_count, 1);
}

TEST(a_superseded_attempt_is_cancelled_at_once_and_the_next_waits_for_its_end)
{
    struct step_run *run = add_run(0, STEP_SEVER, 1, SELF, RUN_ASSIGNED);

    w->end_on_cancel = false;
    w->answer_at_once = true;
    w->apply_within_submit = true;
    follow();
    run->attempt = 2;
    follow();
    follow();
    assert_int_equal(w->cancel_count, 1);
    run_for(1);
    assert_int_equal(w->begun_count, 1);
    end(w->begun[0], false, "canceled");
    run_for(1);
    assert_int_equal(w->begun_count, 2);
    assert_int_equal(w->begun[1]->number, 2);
    assert_int_equal(w->submission_count, 0);
    end(w->begun[1], true, "severed");
    run_for(200);
    assert_int_equal(w->submission_count, 1);
    assert_int_equal(w->submissions[0].result.attempt, 2);
}

TEST(only_the_first_attempts_of_a_sever_wait)
{
    struct step_run *run = add_run(0, STEP_SEVER, 1, SELF, RUN_ASSIGNED);

    add_run(0, STEP_FENCE, 0, SELF, RUN_DONE)->position = (struct position){ .known = true, .lsn = 7 };
    w->state.services[0].config.site_count = 3;
    w->end_on_cancel = true;
    for (unsigned i = 0; i < SEVER_TRIES; i++, run->attempt++) {
        follow();
        run_for(1);
        assert_int_equal(w->begun_count, i + 1);
        assert_int_equal(w->begun[i]->receive_ms, i == 0 ? w->begun[i]->deadline_ms / 2 : 0);
        assert_int_equal(w->begun[i]->awaits_replay, i < SEVER_TRIES - 1);
    }
}

/* An undo must not run beside what it undoes. */
TEST(a_halted_runner_cancels_what_runs_and_begins_nothing)
{
    add_run(0, STEP_SEVER, 1, SELF, RUN_ASSIGNED);
    follow();
    w->runner.halted = true;
    run_for(1);
    follow();
    assert_int_equal(w->cancel_count, 1);
    assert_int_equal(w->begun_count, 1);
    assert_int_equal(w->submission_count, 0);
}

TEST(a_reconnect_waits_for_the_end_of_the_cancelled_sever)
{
    struct step_run *run = add_run(0, STEP_SEVER, 1, SELF, RUN_ASSIGNED);

    w->end_on_cancel = false;
    follow();
    run->state = RUN_SKIPPED;
    w->state.services[0].operation.state = OPERATION_UNDOING;
    add_run(0, STEP_RECONNECT, 1, SELF, RUN_ASSIGNED);
    follow();
    assert_int_equal(w->cancel_count, 1);
    assert_int_equal(w->begun_count, 1);
    end(w->begun[0], false, "canceled");
    run_for(1);
    assert_int_equal(w->begun_count, 2);
    assert_int_equal(w->begun[1]->step, STEP_RECONNECT);
}

TEST(a_failover_does_not_wait_for_a_cancelled_program)
{
    struct step_run *run = add_run(0, STEP_TAKEOVER, 1, SELF, RUN_ASSIGNED);

    w->end_on_cancel = false;
    follow();
    run->attempt = 2;
    add_run(0, STEP_SEVER, 1, SELF, RUN_ASSIGNED);
    follow();
    assert_int_equal(w->begun_count, 2);
    assert_int_equal(w->begun[1]->step, STEP_SEVER);
    w->end_on_cancel = true;
    end(w->begun[0], false, "canceled");
}

TEST(each_way_of_losing_an_assignment_cancels)
{
    struct service *svc = &w->state.services[0];

    for (unsigned way = 0; way < 6; way++) {
        struct service was;

        svc->operation.run_count = 0;
        add_run(0, STEP_TAKEOVER, 1, SELF, RUN_ASSIGNED);
        was = *svc;
        w->cancel_count = 0;
        w->begun_count = 0;
        follow();
        assert_int_equal(w->begun_count, 1);
        switch (way) {
        case 0:
            svc->operation.runs[0].node = 9;
            break;
        case 1:
            svc->operation.state = OPERATION_ABORTED;
            break;
        case 2:
            svc->operation.id = 99;
            svc->operation.run_count = 0;
            break;
        case 3:
            svc->present = false;
            break;
        case 4:
            svc->operation.runs[0].state = RUN_SKIPPED;
            break;
        default:
            svc->operation.runs[0].state = RUN_PENDING;
            break;
        }
        follow();
        assert_int_equal(w->cancel_count, 1);
        run_for(1);
        assert_int_equal(w->runner.count, 0);
        *svc = was;
    }
    assert_int_equal(w->submission_count, 0);
}

TEST(a_late_attempt_is_cancelled_and_says_what_it_waited_for)
{
    w->runner.deadline_ms = DEADLINE_MS;
    add_run(0, STEP_TAKEOVER, 1, SELF, RUN_ASSIGNED);
    follow();
    run_for(200);
    assert_int_equal(w->submission_count, 1);
    assert_int_equal(w->cancel_count, 1);
    assert_false(w->submissions[0].result.result.ok);
    assert_string_equal(w->submissions[0].result.result.detail, "not within 40 ms; it waited for the test");
}

TEST(what_succeeded_although_late_is_a_success)
{
    w->runner.deadline_ms = DEADLINE_MS;
    w->end_on_cancel = false;
    add_run(0, STEP_PROMOTE, 1, SELF, RUN_ASSIGNED);
    follow();
    run_for(2 * DEADLINE_MS);
    assert_int_equal(w->cancel_count, 1);
    end(w->begun[0], true, "promoted");
    run_for(200);
    assert_int_equal(w->submission_count, 1);
    assert_true(w->submissions[0].result.result.ok);
    assert_string_equal(w->submissions[0].result.result.detail, "promoted");
}

TEST(a_promotion_stands_only_while_the_state_says_so)
{
    struct service *svc = &w->state.services[0];
    struct step_run *run = add_run(0, STEP_PROMOTE, 1, SELF, RUN_ASSIGNED);
    const struct attempt *a;
    bool promises_hold = false;

    follow();
    a = w->begun[0];
    assert_null(runner_promotion_objection(&w->state, a, promises_hold));
    svc->primary = 0;
    assert_non_null(runner_promotion_objection(&w->state, a, promises_hold));
    svc->primary = 1;
    svc->lease.epoch = 6;
    assert_non_null(runner_promotion_objection(&w->state, a, promises_hold));
    svc->lease.epoch = 5;
    svc->lease.site = 0;
    assert_non_null(runner_promotion_objection(&w->state, a, promises_hold));
    svc->lease.site = 1;
    svc->lease.holder = SELF + 1;
    assert_non_null(strstr(runner_promotion_objection(&w->state, a, promises_hold), "SELECT pg_promote()"));
    svc->lease.holder = SELF;
    svc->operation.state = OPERATION_UNDOING;
    assert_non_null(runner_promotion_objection(&w->state, a, promises_hold));
    svc->operation.state = OPERATION_PROMOTED;
    run->attempt = 2;
    assert_non_null(runner_promotion_objection(&w->state, a, promises_hold));
    run->attempt = 1;
    assert_null(runner_promotion_objection(&w->state, a, promises_hold));
}

TEST(a_persons_word_does_not_end_a_promise_of_this_node)
{
    struct service *svc = &w->state.services[0];
    const struct attempt *a;
    bool promises_hold = true;

    (void)add_run(0, STEP_PROMOTE, 1, SELF, RUN_ASSIGNED);
    follow();
    a = w->begun[0];
    svc->operation.certificate = CERT_EXPIRED; /* the log knows that they are over */
    assert_null(runner_promotion_objection(&w->state, a, promises_hold));
    svc->operation.certificate = CERT_AGENT;
    assert_null(runner_promotion_objection(&w->state, a, promises_hold));
    svc->operation.certificate = CERT_OPERATOR;
    assert_non_null(strstr(runner_promotion_objection(&w->state, a, promises_hold), "has promised the old primary"));
    promises_hold = false;
    assert_null(runner_promotion_objection(&w->state, a, promises_hold));
}

TEST(no_machine_is_switched_off_between_an_abort_and_the_cancel)
{
    (void)add_run(0, STEP_SWITCH_OFF, 0, SELF, RUN_ASSIGNED);
    follow();
    assert_says(runner_switch_off_objection(&w->state, w->begun[0], false), "no leader is known");
    w->state.services[0].operation.state = OPERATION_ABORTED;
    assert_says(runner_switch_off_objection(&w->state, w->begun[0], true), "not assigned");
}

TEST(services_do_not_wait_for_each_other)
{
    add_service(1, "other");
    add_run(0, STEP_SEVER, 1, SELF, RUN_ASSIGNED);
    w->end_on_cancel = false;
    follow();
    w->state.services[0].operation.runs[0].state = RUN_SKIPPED;
    add_run(1, STEP_SEVER, 1, SELF, RUN_ASSIGNED);
    follow();
    assert_int_equal(w->begun_count, 2);
    assert_string_equal(w->begun[1]->config.name, "other");
    end(w->begun[0], false, "canceled");
}

TEST(closing_cancels_waits_and_submits_no_more)
{
    add_run(0, STEP_TAKEOVER, 1, SELF, RUN_ASSIGNED);
    add_run(0, STEP_TAKEOVER, 1, SELF, RUN_ASSIGNED);
    w->end_on_cancel = false;
    follow();
    assert_int_equal(w->begun_count, 2);
    end(w->begun[0], true, "published");
    run_for(1);
    assert_int_equal(w->submission_count, 1);
    runner_close(&w->runner);
    run_for(20);
    assert_int_equal(w->cancel_count, 1);
    assert_int_equal(w->runner.count, 2);
    end(w->begun[1], false, "canceled");
    run_for(20);
    assert_int_equal(w->runner.count, 1); /* the submission's answer may still come */
    answer(0, STATUS_UNKNOWN, NULL);
    run_for(20);
    assert_int_equal(w->runner.count, 0);
    assert_int_equal(w->submission_count, 1);
}

TEST(a_node_that_is_given_up_stops_its_takeover_but_no_ordinary_runbook)
{
    add_run(0, STEP_TAKEOVER, 1, SELF, RUN_ASSIGNED);
    add_run(0, STEP_TAKEOVER, 1, SELF, RUN_ASSIGNED);
    w->runner.deadline_ms = 60000;
    w->runner.cut_off = true;
    follow();
    w->begun[1]->takeover = TAKEOVER_MAX;
    follow();
    assert_int_equal(w->cancel_count, 0);
    w->runner.given_up = true;
    follow();
    assert_int_equal(w->cancel_count, 1);
    assert_false(w->begun[1]->cancelled);
}

TEST(a_node_that_is_given_up_stops_on_leave_too)
{
    struct service *svc = &w->state.services[0];

    add_run(0, STEP_TAKEOVER, 1, SELF, RUN_ASSIGNED);
    text_set(svc->config.on_leave, sizeof svc->config.on_leave, "leave");
    text_set(svc->operation.runbook, sizeof svc->operation.runbook, "leave");
    w->runner.deadline_ms = 60000;
    follow();
    w->begun[0]->takeover = TAKEOVER_MAX;
    follow();
    assert_int_equal(w->cancel_count, 0);
    w->runner.given_up = true;
    follow();
    assert_int_equal(w->cancel_count, 1);
}

TEST(a_node_that_is_cut_off_stops_its_fence_agent_and_nothing_else)
{
    add_run(0, STEP_SWITCH_OFF, 1, SELF, RUN_ASSIGNED);
    add_run(0, STEP_SEVER, 1, SELF, RUN_ASSIGNED);
    follow();
    w->runner.cut_off = true;
    follow();
    assert_int_equal(w->cancel_count, 1);
    assert_false(w->begun[1]->cancelled);
    follow();
    assert_non_null(strstr(w->submissions[0].result.result.detail, "knew no leader"));
}
