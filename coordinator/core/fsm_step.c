/* Commands about one step of an operation: its attempts, their results, and what a person says about it. */
#include "core/fsm_internal.h"

#include <inttypes.h>

#include "base/bytes.h"
#include "base/text.h"
#include "core/gates.h"
#include "core/plan.h"
#include "core/stand_down.h"

#define RETRY_SAME_PAUSE 10u /* attempts with the plan's own pause; then it grows */
#define RETRY_MS_MAX 15000
#define RECONNECT_ATTEMPTS 5u /* beside a rejoin: one that only starts the server has ended by then */

/* The run that a step command speaks of, or NULL with the refusal filled in. */
static struct step_run *run_of(struct service *svc, uint8_t index, struct outcome *o)
{
    if (index >= svc->operation.run_count) {
        fsm_refuse(o, "operation %" PRIu64 " has no run %u", svc->operation.id, index);
        return NULL;
    }
    return &svc->operation.runs[index];
}

/* True: the run has ended instead of being assigned. */
static bool leave_out(struct state *s, struct service *svc, struct step_run *run)
{
    const struct phrase why = plan_run_left_out(s, &svc->operation, run);

    if (!phrase_given(&why))
        return false;
    (void)run_move(run, RUN_EV_SKIP);
    run->ended_ms = s->now_ms;
    run->detail = why;
    event_add(s, FACT_STEP_LEFT_OUT, svc->operation.service, run->site, svc->operation.id, "%s\t%s", run->name,
              why.facts);
    fsm_ask_after(s, svc, run);
    fsm_settle(s, svc);
    return true;
}

void fsm_step_assign(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_step_assign *in = &c->step_assign;
    struct service *svc = fsm_operation(s, in->operation, o);
    struct step_run *run = svc == NULL ? NULL : run_of(svc, in->run, o);

    if (run == NULL || leave_out(s, svc, run))
        return;
    if (in->attempt != run->attempt + 1 || !plan_run_due(svc, &svc->operation, run, s->now_ms)) {
        fsm_refuse(o, "step %s is not due, or another attempt was first", run->name);
        return;
    }
    if (in->node == 0 || in->node != plan_run_node(s, &svc->operation, run)) {
        fsm_refuse(o, "node %" PRIu64 " is not the executor of %s", in->node, state_site_name(s, run->site));
        return;
    }
    (void)run_move(run, RUN_EV_ASSIGN); /* due means pending */
    run->attempt = in->attempt;
    run->node = in->node;
    run->epoch = svc->lease.epoch;
    run->assigned_ms = s->now_ms;
    run->ended_ms = 0;
    run->output[0] = '\0';
    if (plan_run_early(&svc->config, run) && run->site != svc->primary)
        stand_down_owe_undo(svc, run->site, true);
}

void fsm_step_output(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_step_output *in = &c->step_output;
    struct service *svc = fsm_operation(s, in->operation, o);
    struct step_run *run = svc == NULL ? NULL : run_of(svc, in->run, o);

    if (run != NULL && run->state == RUN_ASSIGNED && run->attempt == in->attempt && run->node == in->node)
        (void)text_copy(run->output, sizeof run->output, in->line);
    else if (run != NULL)
        fsm_refuse(o, "stale: attempt %" PRIu32 " of step %s is not open", in->attempt, run->name);
}

/* Why a reported success counts as a failure; empty if it does not. `proven` gets a bit for each kind of certificate that the success gives. */
static struct phrase success_refused(const struct step_success *in, uint32_t *proven)
{
    enum step step = in->run->step;
    bool ends_a_switchover = step == STEP_FENCE && in->svc->operation.kind == OPERATION_SWITCHOVER;

    if ((step == STEP_SEVER || step == STEP_RECEIVE || ends_a_switchover) && !in->result->position.known)
        return phrase_of(PHRASE_NO_POSITION, "");
    return certificate_judge(in, proven);
}

/* After a failed attempt: stops the retries if the step's configuration says so, or a rejoin does the step's work. */
static void give_up(struct state *s, struct service *svc, struct step_run *run)
{
    enum on_failure then = service_config_step(&svc->config, run->takeover)->on_failure;
    bool once = plan_run_once(&svc->config, run), used_up = once || run_tries(run) >= TAKEOVER_ATTEMPTS;

    if (drill_part_of(svc->operation.runbook) != PART_NONE && used_up) {
        fsm_drill_step_failed(svc, run);
        fsm_settle(s, svc);
        return;
    }
    if (run->step == STEP_RECONNECT && run->attempt >= RECONNECT_ATTEMPTS &&
        plan_leaves_to_rejoin(s, &svc->operation, run->site)) {
        (void)run_move(run, RUN_EV_SKIP);
        run->detail = phrase_of(PHRASE_FOR_REJOIN, "");
        fsm_settle(s, svc);
        return;
    }
    if (run->step != STEP_TAKEOVER || !used_up || (then == ON_FAILURE_RETRY && !once))
        return;
    if (then == ON_FAILURE_ABORT &&
        (svc->operation.state == OPERATION_WORKING || svc->operation.state == OPERATION_PREPARING)) {
        (void)run_move(run, RUN_EV_SKIP); /* before the abort, which would overwrite its detail */
        (void)fsm_abort(s, svc, run->name, phrase_of(PHRASE_ON_FAILURE, ""));
        return;
    }
    if (then != ON_FAILURE_CONTINUE) {
        run->retry_after_ms = RUN_HELD_MS;
        fsm_ask_for(s, svc, run);
        return;
    }
    (void)run_move(run, RUN_EV_SKIP);
    event_add(s, FACT_STEP_GIVEN_UP, svc->operation.service, run->site, svc->operation.id, "%s", run->name);
    fsm_ask_after(s, svc, run);
    fsm_settle(s, svc);
}

/* A step that fails for hours must not push everything else out of the events and the log: the pause grows, and only news is recorded. */
static void attempt_failed(struct state *s, struct service *svc, struct step_run *run, struct phrase why)
{
    const struct plan_step *step = plan_step_of(run->step);
    int64_t first_ms = plan_retry_ms(&svc->config, run), most_ms = first_ms > RETRY_MS_MAX ? first_ms : RETRY_MS_MAX;
    int64_t pause_ms = first_ms * (1 + run->attempt / RETRY_SAME_PAUSE);
    /* A reason that holds a time or a request's id is never the same again. */
    bool news = !text_equal(run->detail.facts, why.facts) && run->attempt <= RETRY_SAME_PAUSE;

    run->retry_after_ms = s->now_ms + (pause_ms < most_ms ? pause_ms : most_ms);
    run->detail = why;
    if (!news && (run->attempt & (run->attempt - 1)) != 0)
        return; /* recorded at attempts 1, 2, 4, 8 ... */
    event_add(s, step->alarms ? FACT_ACTION_FAILED : FACT_STEP_FAILED, svc->operation.service, run->site,
              svc->operation.id, "%s\t%" PRIu32 "\t%s", run->name, run->attempt, why.facts);
}

static void repeat_step(struct state *s, const struct operation *op, struct step_run *run)
{
    if (run->step != STEP_TAKEOVER)
        return;
    run->assigned_ms = s->now_ms; /* it may take hours, so the leader must time it anew */
    event_add(s, FACT_STEP_RESTARTED, op->service, run->site, op->id, "%s", run->name);
}

void fsm_steps_interrupted(struct state *s, node_id node)
{
    for (struct service *svc = s->services; svc < s->services + s->service_end; svc++)
        for (unsigned i = 0; svc->present && operation_active(&svc->operation) && i < svc->operation.run_count; i++) {
            struct step_run *run = &svc->operation.runs[i];

            if (run->state != RUN_ASSIGNED || run->node != node)
                continue;
            if (!plan_run_once(&svc->config, run) && run->step != STEP_WATCHDOG) { /* its reset may be this restart */
                repeat_step(s, &svc->operation, run);
                continue;
            }
            (void)run_move(run, RUN_EV_FAILED);
            run->ended_ms = s->now_ms;
            attempt_failed(s, svc, run, phrase_of(PHRASE_INTERRUPTED, ""));
            give_up(s, svc, run);
        }
}

/* The preparation may have taken hours, so the target's gates are asked again before writes stop. A lag that has passed meanwhile does not count. */
static void end_preparation(struct state *s, struct service *svc, const struct step_run *prepare)
{
    const uint32_t of_target = 1u << GATE_ABLE | 1u << GATE_STANDBY | 1u << GATE_READY;
    struct operation *op = &svc->operation;
    uint32_t no = gates_check(s, op->service, op->to, op->kind, op->overrides, s->now_ms) & of_target;

    if (no != 0) {
        (void)fsm_abort(s, svc, prepare->name, gates_reason(s, op->service, op->to, no, s->now_ms));
        return;
    }
    (void)operation_move(op, OPERATION_EV_START);
    op->old_epoch = svc->lease.epoch; /* the lease may have been granted anew meanwhile */
    fsm_begin_fencing(s, svc);
}

/* A result without a node is the leader's, who has stopped waiting for the node's own. */
static struct phrase failure_of(const struct state *s, const struct service *svc, const struct step_run *run,
                                const struct command_step_result *in)
{
    const char *node = state_node_name(s, run->node);

    if (in->node != 0)
        return phrase_quote(in->result.detail);
    if (!state_heard(s, run->node))
        return phrase_of(PHRASE_RUNNER_SILENT, "%s", node);
    return phrase_of(PHRASE_NO_RESULT, "%s\t%" PRIu32, node, plan_deadline_ms(&svc->config, run));
}

/* The standby's node may have lost sight of the primary long before the log did: every renewal has told how far the primary had written.
 * A server on an earlier timeline, such as an old backup, lacks at least as much, and what it holds beyond the fork does not count. */
static void widen_gap(struct position *p, const struct mark *mark)
{
    bool parted = p->timeline < mark->timeline && mark->target_lsn != 0 && mark->target_lsn < p->lsn;
    uint64_t held = parted ? mark->target_lsn : p->lsn;
    uint64_t end = mark->lsn != 0 ? mark->lsn : mark->target_lsn; /* the last target may have died before it wrote */

    /* Its WAL has gone another way, so being ahead says nothing. */
    if (mark_branched(mark, p->timeline) ||
        (p->timeline < mark->timeline && p->lsn >= mark->lsn && p->gap_bytes == 0)) {
        p->gap_known = false;
        p->gap_bytes = 0;
    }
    if (p->timeline > mark->timeline || end <= held)
        return;
    if (p->gap_bytes < end - held)
        p->gap_bytes = end - held;
    p->gap_known = !parted && mark->lsn != 0; /* target_lsn tells only how much it lacks at least */
}

void fsm_step_result(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_step_result *in = &c->step_result;
    struct service *svc = fsm_operation(s, in->operation, o);
    struct step_run *run = svc == NULL ? NULL : run_of(svc, in->run, o);
    const struct step_success success = { s, svc, run, &in->result };
    uint32_t proven = 0;
    struct phrase why;
    bool failed;

    if (run == NULL)
        return;
    if (run->state != RUN_ASSIGNED || in->attempt != run->attempt || in->epoch != run->epoch ||
        (in->node != run->node && (in->node != 0 || in->result.ok))) {
        fsm_refuse(o, "stale: attempt %" PRIu32 " of step %s in epoch %" PRIu64 " is not open", in->attempt, run->name,
                   in->epoch);
        return;
    }
    why = in->result.ok ? success_refused(&success, &proven) : failure_of(s, svc, run, in);
    failed = !in->result.ok || phrase_given(&why);
    (void)run_move(run, failed ? RUN_EV_FAILED : RUN_EV_OK); /* an assigned run accepts both events */
    run->ended_ms = s->now_ms;
    if (failed) {
        attempt_failed(s, svc, run, why);
        give_up(s, svc, run);
        return;
    }
    run->detail = phrase_quote(in->result.detail);
    run->position = in->result.position;
    /* An old primary's WAL has gone another way, so its position says nothing about what it lacks. */
    if (run->step == STEP_SEVER && service_own_opinion(s, svc, run->site)->role != ROLE_PRIMARY)
        widen_gap(&run->position, &svc->mark);
    event_add(s, FACT_STEP_DONE, svc->operation.service, run->site, svc->operation.id, "%s\t%" PRId64 "\t%s", run->name,
              run->ended_ms - run->assigned_ms, in->result.detail);
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++)
        if ((proven >> k & 1u) != 0)
            fsm_certify(s, svc, (enum certificate_kind)k, in->result.detail);
    fsm_ask_after(s, svc, run);
    if (run->step == STEP_PREPARE)
        end_preparation(s, svc, run);
    fsm_settle(s, svc);
}

void fsm_step_skip(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_step_word *in = &c->step_skip;
    struct service *svc = fsm_operation(s, in->operation, o);
    bool found = false;

    if (svc == NULL)
        return;
    for (unsigned i = 0; i < svc->operation.run_count; i++) {
        struct step_run *run = &svc->operation.runs[i];

        if (!text_equal(run->name, in->step) || run_ended(run))
            continue;
        if (plan_step_of(run->step)->safety) {
            fsm_refuse(o, "step %s is a safety step: it can't be skipped", run->name);
            return;
        }
        (void)run_move(run, RUN_EV_SKIP);
        run->ended_ms = s->now_ms;
        run->detail = phrase_of(PHRASE_SKIPPED, "%s\t%s", c->who, in->reason);
        event_add(s, FACT_STEP_SKIPPED, svc->operation.service, run->site, svc->operation.id, "%s\t%s\t%s", run->name,
                  c->who, in->reason);
        fsm_ask_after(s, svc, run);
        found = true;
    }
    if (!found)
        fsm_refuse(o, "no run of step %s is open", in->step);
    else
        fsm_settle(s, svc);
}

/* Two people may have been asked. The second's approval must not repeat a step that has run since, and that may have had its effect. */
static bool approval_refused(const struct operation *op, const char *step, struct outcome *o)
{
    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++) {
        if (!text_equal(run->name, step) || !run_held(run) || run_tries(run) == 0)
            continue;
        fsm_refuse(o,
                   "step %s has been tried already: see whether it had its effect; then coordctl retry %" PRIu64
                   " %s, or skip it. Last try: %s",
                   step, op->id, step, phrase_say(run->detail).text);
        return true;
    }
    return false;
}

void fsm_step_begin(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_step_word *in = &c->step_begin;
    struct service *svc = fsm_operation(s, in->operation, o);
    bool found = false;

    if (svc == NULL || (in->approves && approval_refused(&svc->operation, in->step, o)))
        return;
    for (unsigned i = 0; i < svc->operation.run_count; i++) {
        struct step_run *run = &svc->operation.runs[i];

        if (run->state != RUN_PENDING || !text_equal(run->name, in->step))
            continue;
        run->retry_after_ms = 0;
        if (phrase_is(&run->detail, PHRASE_MAY_HAVE_RUN)) /* it would pass for a failed attempt */
            run->detail = (struct phrase){ 0 };
        event_add(s, FACT_STEP_BEGUN, svc->operation.service, run->site, svc->operation.id, "%s\t%s\t%s", run->name,
                  c->who, in->reason);
        found = true;
    }
    if (!found)
        fsm_refuse(o, "no run of step %s waits", in->step);
}
