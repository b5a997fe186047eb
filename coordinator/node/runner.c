#include "node/runner.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "core/partner.h"
#include "core/plan.h"
#include "core/promotion.h"
#include "core/stand_down.h"
#include "io/log.h"

#define RESUBMIT_US INT64_C(100000) /* after a submission that is not, or may not be, in the log */
#define REFRESH_US INT64_C(1000000) /* after one that was applied, while the state here has not caught up */
#define SHOW_US INT64_C(2000000)    /* between two lines of output in the log, and before the first */

void runner_init(struct runner *r, node_id self, const struct runner_ops *ops)
{
    *r = (struct runner){ .self = self, .ops = *ops };
}

/* The attempt's run in the applied state, or NULL if it was superseded, aborted or reassigned. */
static const struct step_run *run_shown(const struct state *s, const struct attempt *a)
{
    const struct service *svc = &s->services[a->service];
    const struct step_run *run = &svc->operation.runs[a->run];

    if (!svc->present || svc->operation.id != a->operation || !operation_active(&svc->operation) ||
        a->run >= svc->operation.run_count)
        return NULL;
    if (run->state != RUN_ASSIGNED || run->node != a->runner->self || run->attempt != a->number || run->step != a->step)
        return NULL;
    return run;
}

#define NOT_ASSIGNED "this attempt is not assigned to this node any more"

const char *runner_promotion_objection(const struct state *s, const struct attempt *a, bool promises_hold)
{
    if (run_shown(s, a) == NULL)
        return NOT_ASSIGNED;
    return promotion_objection(&s->services[a->service], a->runner->self, a->site, a->epoch, promises_hold);
}

const char *runner_switch_off_objection(const struct state *s, const struct attempt *a, bool knows_leader)
{
    const struct operation *op = &s->services[a->service].operation;

    if (run_shown(s, a) == NULL)
        return NOT_ASSIGNED;
    return a->step == STEP_WATCHDOG ? plan_watchdog_objection(s, op, knows_leader)
                                    : plan_switch_off_objection(s, op, knows_leader);
}

/* ---- the end of a step, and its report ---- */

void attempt_end(struct attempt *a)
{
    ASSERT(a->phase == ATTEMPT_RUNNING && !a->ended);
    a->ended = true; /* the caller may still use the step's memory, so runner_follow() does the rest */
    a->runner->ops.wake(a->runner->ops.ctx);
}

static void log_end(const struct attempt *a, int64_t now_us)
{
    log_event(a->result.ok ? LOG_LEVEL_INFO : LOG_LEVEL_WARNING, a->result.ok ? "step_done" : "step_failed",
              "service=%s operation=%" PRIu64 " step=%s attempt=%" PRIu32 " epoch=%" PRIu64 " ms=%" PRId64 " detail=%s",
              a->config.name, a->operation, a->name, a->number, a->epoch, (now_us - a->t0_us) / 1000, a->result.detail);
}

/* The deadline has passed: what the step found counts if it is a success, else it failed for lack of time. */
static void judge_late(struct attempt *a)
{
    if (!a->late || a->result.ok)
        return;
    memset(&a->result, 0, sizeof a->result);
    text_set(a->result.detail, sizeof a->result.detail, "not within %" PRIu32 " ms; it waited for %s", a->deadline_ms,
             a->waits_for[0] != '\0' ? a->waits_for : phrase_say(plan_step_what(a->step)).text);
}

static void on_submitted(void *ctx, enum status status, const struct outcome *outcome)
{
    struct attempt *a = ctx;

    ASSERT(a->submitting);
    a->submitting = false;
    if (status == STATUS_OK && outcome->status != STATUS_OK && !a->stale)
        log_event(LOG_LEVEL_WARNING, "step_result_refused",
                  "service=%s operation=%" PRIu64 " step=%s attempt=%" PRIu32 " reason=%s", a->config.name,
                  a->operation, a->name, a->number, outcome->reason);
    a->submit_us += status == STATUS_OK ? REFRESH_US : RESUBMIT_US;
    a->runner->ops.wake(a->runner->ops.ctx);
}

static void submit(struct attempt *a, int64_t now_us)
{
    struct runner *r = a->runner;
    struct command c;

    command_clear(&c, COMMAND_STEP_RESULT);
    c.step_result = (struct command_step_result){ .operation = a->operation,
                                                  .run = a->run,
                                                  .attempt = a->number,
                                                  .epoch = a->epoch,
                                                  .node = r->self,
                                                  .result = a->result };
    a->submitting = true;
    a->submit_us = now_us;
    r->ops.submit(r->ops.ctx, &c, on_submitted, a);
}

static void on_shown(void *ctx, enum status status, const struct outcome *outcome)
{
    (void)ctx;
    (void)status;
    (void)outcome; /* a line that the state does not show is submitted again */
}

/* The output of a long step goes through the log, so that operators can watch it at any node. The step's result never waits for that. */
static void show_output(struct attempt *a, const struct step_run *run, int64_t now_us)
{
    char line[OUTPUT_MAX_BYTES];
    struct command c;
    bool may_be_long = a->step == STEP_TAKEOVER || a->step == STEP_CATCH_UP || a->step == STEP_PROMOTE;

    if (!may_be_long || a->cancelled || now_us - a->shown_us < SHOW_US)
        return;
    if (a->output[0] == '\0' && a->waits_for[0] != '\0')
        text_set(line, sizeof line, "waits for %s", a->waits_for);
    else
        text_set(line, sizeof line, "%s", a->output);
    text_clean(line, strlen(line), false);
    if (text_equal(line, run->output))
        return;
    command_clear(&c, COMMAND_STEP_OUTPUT);
    c.step_output = (struct command_step_output){ a->operation, a->run, a->number, a->runner->self, "" };
    (void)text_copy(c.step_output.line, sizeof c.step_output.line, line);
    a->shown_us = now_us;
    a->runner->ops.submit(a->runner->ops.ctx, &c, on_shown, NULL);
}

/* The attempt must not go on for want of a leader. A step of a runbook may: it can be a restore that takes hours. But `on_leave` and `on_abort` would stop the
 * application after the service has come back. */
static bool needs_leader(const struct attempt *a)
{
    if (a->step == STEP_TAKEOVER)
        return a->runner->given_up && (a->takeover < TAKEOVER_MAX || a->stands_down);
    return a->runner->cut_off && a->step == STEP_SWITCH_OFF;
}

/* Advances one attempt. True when it is finished and can be freed. */
static bool attempt_over(struct attempt *a, int64_t now_us)
{
    struct runner *r = a->runner;
    bool unwanted = a->stale || r->closing;

    if (!a->ended) {
        a->late = a->late || (!unwanted && now_us - a->t0_us >= a->deadline_ms * INT64_C(1000));
        a->cut_off = a->cut_off || needs_leader(a);
        if ((unwanted || a->late || a->cut_off) && !a->cancelled) {
            a->cancelled = true;
            r->ops.cancel(r->ops.ctx, a);
        }
        return false; /* attempt_end() wakes the runner */
    }
    if (a->phase == ATTEMPT_RUNNING) {
        a->phase = ATTEMPT_REPORTING;
        if (!unwanted) {
            judge_late(a);
            if (a->cut_off && !a->result.ok)
                text_set(a->result.detail, sizeof a->result.detail, "it was stopped: this node knew no leader");
            log_end(a, now_us);
        }
    }
    if (a->submitting)
        return false; /* on_submitted wakes it */
    if (!unwanted && now_us >= a->submit_us)
        submit(a, now_us);
    return unwanted;
}

/* ---- from the applied state ---- */

static void forget(struct attempt *a)
{
    a->stale = true;
    if (!a->ended)
        log_event(LOG_LEVEL_INFO, "step_superseded",
                  "service=%s operation=%" PRIu64 " step=%s attempt=%" PRIu32 " epoch=%" PRIu64, a->config.name,
                  a->operation, a->name, a->number, a->epoch);
}

static void fill(struct attempt *a, const struct state *s, const struct service *svc, uint8_t index)
{
    const struct step_run *run = &svc->operation.runs[index];
    const struct step_run *fence = operation_run(&svc->operation, STEP_FENCE, svc->operation.from);

    a->step = run->step;
    a->takeover = run->takeover;
    (void)text_copy(a->name, sizeof a->name, run->name);
    a->service = (service_id)(svc - s->services);
    a->operation = svc->operation.id;
    a->run = index;
    a->number = run->attempt;
    a->epoch = run->epoch;
    a->old_epoch = svc->operation.old_epoch;
    a->site = run->site;
    a->to = svc->operation.to;
    (void)text_copy(a->site_name, sizeof a->site_name, state_site_name(s, run->site));
    (void)text_copy(a->node_name, sizeof a->node_name, state_node_name(s, a->runner->self));
    a->enforced = service_enforced(svc);
    a->settled = stand_down_settled(svc, run->site);
    a->stops = run->step == STEP_FENCE && run->attempt > 1 && plan_fence_stops(s, &svc->operation);
    a->second_level = plan_second_level(s, svc, run);
    a->in_order = run->step == STEP_FENCE && svc->operation.kind == OPERATION_SWITCHOVER;
    a->unattended =
        svc->drill.scheduled && svc->drill.phase == DRILL_LEAVES && svc->drill.operation == svc->operation.id;
    a->timeline = svc->mark.newest_timeline;
    a->target_lsn = svc->mark.target_lsn;
    if (partner_is_severed_by(svc, run)) {
        partner_slot(s, run->site, a->slot);
        a->confirmed_lsn = svc->partner.confirmed_lsn;
    }
    a->config = svc->config;
    (void)text_copy(a->primary_name, sizeof a->primary_name, state_site_name(s, svc->primary));
    a->part = drill_part_of(svc->operation.runbook);
    a->stands_down = stand_down_is(&svc->config, svc->operation.runbook);
    (void)text_copy(a->argument, sizeof a->argument, svc->operation.argument);
    if (svc->lease.epoch == a->old_epoch) {
        a->machine = svc->lease.enforcement.machine;
        a->directory = svc->lease.enforcement.directory;
        a->instance_count = svc->lease.instance_count;
        memcpy(a->instances, svc->lease.instances, sizeof a->instances);
    }
    if (!partner_fences(svc) && fence != NULL && fence->state == RUN_DONE && fence->position.known)
        a->fenced_lsn = fence->position.lsn;
    a->deadline_ms = a->runner->deadline_ms != 0 ? a->runner->deadline_ms : plan_deadline_ms(&svc->config, run);
    /* The primary may have stopped sending, and a second attempt may find the standby severed already. */
    a->receive_ms = a->fenced_lsn != 0 && run->attempt == 1 ? a->deadline_ms / 2 : 0;
    a->awaits_replay = promotion_awaits_replay(svc, run->attempt);
}

static void begin(struct runner *r, const struct state *s, const struct service *svc, uint8_t index, int64_t now_us)
{
    struct attempt *a = memory_zeroed(sizeof *a);

    a->runner = r;
    a->next = r->attempts;
    r->attempts = a;
    r->count++;
    a->t0_us = a->shown_us = now_us;
    fill(a, s, svc, index);
    log_event(LOG_LEVEL_INFO, "step_begins",
              "service=%s operation=%" PRIu64 " step=%s site=%s attempt=%" PRIu32 " epoch=%" PRIu64, a->config.name,
              a->operation, a->name, a->site_name, a->number, a->epoch);
    r->ops.begin(r->ops.ctx, a);
}

static bool runs_action(enum step step)
{
    return step == STEP_TAKEOVER || step == STEP_CHECK_STEP || step == STEP_CHECK_SITE || step == STEP_CHECK_BACKUP ||
           step == STEP_REMOVE;
}

/* The run must not begin: it is running already, or an earlier step of the service is still being cancelled and would get in its way. But the database's steps do
 * not wait for a program of the services file that is slow to die. */
static bool must_wait(const struct runner *r, service_id service, const struct operation *op, uint8_t index)
{
    const struct step_run *run = &op->runs[index];

    for (const struct attempt *a = r->attempts; a != NULL; a = a->next) {
        if (a->service != service)
            continue;
        if (a->stale && !a->ended &&
            (runs_action(run->step) || !runs_action(a->step) || op->state == OPERATION_WORKING))
            return true;
        if (!a->stale && a->operation == op->id && a->run == index && a->number == run->attempt && a->step == run->step)
            return true;
    }
    return false;
}

static void begin_assigned(struct runner *r, const struct state *s, int64_t now_us)
{
    for (unsigned i = 0; i < s->service_end; i++) {
        const struct service *svc = &s->services[i];

        if (!svc->present || !operation_active(&svc->operation))
            continue;
        for (uint8_t k = 0; k < svc->operation.run_count; k++) {
            const struct step_run *run = &svc->operation.runs[k];

            if (run->state == RUN_ASSIGNED && run->node == r->self && !must_wait(r, (service_id)i, &svc->operation, k))
                begin(r, s, svc, k, now_us);
        }
    }
}

void runner_follow(struct runner *r, const struct state *s, int64_t now_us)
{
    for (struct attempt **link = &r->attempts; *link != NULL;) {
        struct attempt *a = *link;

        if (!a->stale && (r->halted || run_shown(s, a) == NULL))
            forget(a);
        if (!attempt_over(a, now_us)) {
            if (!a->stale && !a->ended)
                show_output(a, run_shown(s, a), now_us);
            link = &a->next;
            continue;
        }
        *link = a->next;
        r->count--;
        free(a->with);
        free(a);
    }
    if (!r->closing && !r->halted && !r->was_away)
        begin_assigned(r, s, now_us);
}

void runner_close(struct runner *r)
{
    r->closing = true;
    r->ops.wake(r->ops.ctx);
}
