/* Commands that start, undo and carry on an operation. */
#include "core/fsm_internal.h"

#include <inttypes.h>

#include "base/bytes.h"
#include "base/text.h"
#include "core/chain.h"
#include "core/early.h"
#include "core/gates.h"
#include "core/partner.h"
#include "core/plan.h"
#include "core/switchover.h"
#include "core/verdict.h"

#define RETRY_SAME_PAUSE 10u /* attempts with the plan's own pause; then it grows */
#define RETRY_MS_MAX 15000

struct service *fsm_operation(struct state *s, operation_id id, struct outcome *o)
{
    for (unsigned i = 0; id != 0 && i < s->service_end; i++) {
        struct service *svc = &s->services[i];

        if (svc->present && svc->operation.id == id && operation_active(&svc->operation))
            return svc;
    }
    fsm_refuse(o, "there is no active operation %" PRIu64, id);
    return NULL;
}

void fsm_archive(struct state *s, struct service *svc)
{
    struct operation *op = &svc->operation;

    op->ended_ms = s->now_ms;
    if (drill_part_of(op->runbook) == PART_CHECK) { /* daily checks would push the incidents out */
        schedule_check_ended(s, svc);
        return;
    }
    chain_add(s, op);
    event_add(s, FACT_OPERATION_ENDED, op->service, op->to, op->id, "%s\t%" PRId64, operation_state_word(op->state),
              op->ended_ms - op->started_ms);
    fsm_drill_operation_ended(s, svc);
}

/* An operation that has nothing left to run ends. */
static void settle(struct state *s, struct service *svc)
{
    struct operation *op = &svc->operation;

    for (unsigned i = 0; i < op->run_count; i++)
        if (!run_ended(&op->runs[i]))
            return;
    if (op->state == OPERATION_UNDOING && operation_move(op, OPERATION_EV_UNDONE) == NULL)
        fsm_archive(s, svc);
    else if ((op->state == OPERATION_PROMOTED || op->state == OPERATION_WORKING) &&
             operation_move(op, OPERATION_EV_FINISHED) == NULL)
        fsm_archive(s, svc);
}

/* From here on the old epoch ends: nothing extends its lease, and the steps that prove its end begin. */
static void run_begins(struct state *s, struct service *svc)
{
    struct operation *op = &svc->operation;

    op->renewed_ms = svc->renewed_ms;
    if (lease_revoke(&svc->lease, op->old_epoch, s->applied_index) == NULL)
        event_add(s, FACT_REVOKED, op->service, op->from, op->id, "%" PRIu64, op->old_epoch);
    plan_begin(s, op);
    fsm_certify_expiry(s, svc); /* the lease may have run out before, under an operation that was aborted */
    if (certificate_any(&svc->proof, &svc->lease, NULL))
        op->certified_ms = s->now_ms;
}

static void refuse_gates(const struct state *s, service_id service, site_id to, uint32_t no, struct outcome *o)
{
    const struct service *svc = &s->services[service];
    char words[80] = "";
    char why[GATE_TEXT_MAX_BYTES] = "";
    uint32_t firm = no & gates_check(s, service, to, OPERATION_PROMOTE, UINT32_MAX, s->now_ms);

    for (int g = 0; g < GATE_COUNT; g++) {
        if (((no >> g) & 1u) == 0)
            continue;
        if (why[0] == '\0' && (firm == 0 || ((firm >> g) & 1u) != 0)) /* what cannot be forced is the reason */
            gate_reason(s, service, to, (enum gate)g, s->now_ms, why, sizeof why);
        text_add(words, sizeof words, "%s%s", words[0] ? "," : "", gate_word((enum gate)g));
    }
    fsm_refuse(o, "gate %s of %s: %.130s", words, svc->config.name, why);
    o->value = no;
}

static const char *start_refused(const struct state *s, const struct command_operation_start *in)
{
    const struct service *svc = &s->services[in->service];

    if (svc->primary == SITE_NONE || in->from != svc->primary)
        return svc->primary == SITE_NONE ? "the service has no primary yet" : "the primary is another site now";
    if (in->epoch != svc->lease.epoch)
        return "the log has moved on: the epoch is over";
    if (in->kind == OPERATION_FAILOVER && !verdict_accuses(svc->views[in->from].verdict))
        return "the primary is not down, failed or gray";
    return in->kind == OPERATION_SWITCHOVER ? switchover_objection(s, in->service) : NULL;
}

/* What its steps have done stays; the nodes end those that are under way. */
static void end_at_once(struct state *s, struct service *svc, const char *why)
{
    struct operation *op = &svc->operation;

    for (unsigned i = 0; i < op->run_count; i++)
        if (!run_ended(&op->runs[i])) {
            (void)run_move(&op->runs[i], RUN_EV_SKIP);
            if (op->runs[i].step == STEP_TAKEOVER)
                text_set(op->runs[i].detail, sizeof op->runs[i].detail, "given up: %s", why);
        }
    fsm_archive(s, svc);
}

/* A person gives up on a promotion whose target died after the point of no return, or the next failover begins before all has followed the last one. It does
 * not wait for a runbook either. */
static void supersede(struct state *s, struct service *svc)
{
    struct operation *op = &svc->operation;

    if (op->state == OPERATION_WORKING && operation_move(op, OPERATION_EV_ABORT) == NULL) {
        if (text_equal(op->runbook, svc->config.on_abort))
            early_owe_undo(svc, op->to, true);
        end_at_once(s, svc, "a failover is first");
        return;
    }
    for (unsigned i = 0; i < op->run_count; i++)
        if (!run_ended(&op->runs[i])) {
            svc->takeover_owed = svc->takeover_owed || op->runs[i].step == STEP_TAKEOVER;
            (void)run_move(&op->runs[i], RUN_EV_SKIP);
            text_set(op->runs[i].detail, sizeof op->runs[i].detail, "given up: another promotion follows");
        }
    settle(s, svc);
}

static void begin_operation(struct state *s, struct service *svc, const struct command *c)
{
    const struct command_operation_start *in = &c->operation_start;
    bool automatic = in->kind == OPERATION_FAILOVER;

    svc->operation = (struct operation){ .id = s->applied_index,
                                         .kind = in->kind,
                                         .service = in->service,
                                         .from = in->from,
                                         .to = in->to,
                                         .old_epoch = in->epoch,
                                         .detected_ms = automatic ? svc->views[in->from].verdict_ms : s->now_ms,
                                         .started_ms = s->now_ms,
                                         .overrides = automatic ? 0 : in->overrides };
    (void)text_copy(svc->operation.who, sizeof svc->operation.who, c->who);
    (void)text_copy(svc->operation.reason, sizeof svc->operation.reason, in->reason);
    fsm_drill_operation_began(s, svc);
}

/* What follows a first write, once more: nothing moves, so no gate is asked. */
static void start_takeover(struct state *s, struct service *svc, const struct command *c, struct outcome *o)
{
    const struct command_operation_start *in = &c->operation_start;
    const char *why = start_refused(s, in);

    if (operation_active(&svc->operation))
        fsm_refuse(o, "operation %" PRIu64 " is under way (%s)", svc->operation.id,
                   operation_state_word(svc->operation.state));
    else if (svc->config.takeover_count == 0)
        fsm_refuse(o, "nothing follows a promotion of %s: its configuration has no `takeover`", svc->config.name);
    else if (why != NULL || in->to != svc->primary)
        fsm_refuse(o, "%s", why != NULL ? why : "it can be done only where the primary is");
    if (o->status != STATUS_OK)
        return;
    begin_operation(s, svc, c);
    (void)operation_move(&svc->operation, OPERATION_EV_START);
    (void)operation_move(&svc->operation, OPERATION_EV_PROMOTE); /* it is promoted, and can only be finished */
    svc->takeover_owed = false;
    plan_takeover(s, &svc->operation);
    o->value = s->applied_index;
    event_add(s, FACT_TAKEOVER, in->service, in->to, o->value, "%s\t%.70s", c->who, in->reason);
    fsm_ask_people(s, svc);
}

/* It moves nothing: no gate is asked, and no lease, no server and no primary is touched. */
static void start_runbook(struct state *s, struct service *svc, const struct command *c, struct outcome *o)
{
    const struct command_operation_start *in = &c->operation_start;
    const struct runbook *runbook = service_config_runbook(&svc->config, in->runbook);
    bool undoes = text_equal(in->runbook, svc->config.on_abort);

    if (operation_active(&svc->operation))
        fsm_refuse(o, "operation %" PRIu64 " is under way (%s)", svc->operation.id,
                   operation_state_word(svc->operation.state));
    else if (fsm_drill_part_refused(svc, in))
        fsm_refuse(o, "%s is part of a drill: coordctl drill start %s --mode isolated", in->runbook, svc->config.name);
    else if (runbook == NULL && drill_part_of(in->runbook) == PART_NONE)
        fsm_refuse(o, "%s has no runbook %s: its configuration lists them under `runbooks`", svc->config.name,
                   in->runbook);
    else if (service_config_site(&svc->config, in->to) == NULL)
        fsm_refuse(o, "%s is no site of %s", state_site_name(s, in->to), svc->config.name);
    else if (undoes && in->to == svc->primary)
        fsm_refuse(o,
                   "runbook %s undoes early steps, and would stop the application at the primary: name another site "
                   "with --site",
                   in->runbook);
    if (o->status != STATUS_OK)
        return;
    begin_operation(s, svc, c);
    (void)operation_move(&svc->operation, OPERATION_EV_WORK);
    plan_runbook(s, &svc->operation, in->runbook);
    fsm_drill_part_began(s, svc);
    if (undoes)
        early_owe_undo(svc, in->to, false);
    (void)text_copy(svc->operation.argument, sizeof svc->operation.argument, in->argument);
    o->value = s->applied_index;
    event_add(s, FACT_RUNBOOK, in->service, in->to, o->value, "%s\t%s\t%.70s", in->runbook, c->who, in->reason);
    fsm_ask_people(s, svc);
}

void fsm_operation_start(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_operation_start *in = &c->operation_start;
    struct service *svc = fsm_service(s, in->service, o);
    bool automatic = in->kind == OPERATION_FAILOVER;
    uint32_t overrides = automatic ? 0 : in->overrides;
    const char *why;
    uint32_t no;

    if (svc == NULL)
        return;
    if (in->kind == OPERATION_TAKEOVER) {
        start_takeover(s, svc, c, o);
        return;
    }
    if (in->kind == OPERATION_RUNBOOK) {
        start_runbook(s, svc, c, o);
        return;
    }
    no = gates_check(s, in->service, in->to, in->kind, overrides, s->now_ms);
    if (no != 0) {
        refuse_gates(s, in->service, in->to, no, o);
        return;
    }
    why = start_refused(s, in);
    if (why != NULL) {
        fsm_refuse(o, "%s", why);
        return;
    }
    fsm_drill_meets(s, svc, in);
    if (operation_active(&svc->operation))
        supersede(s, svc);
    begin_operation(s, svc, c);
    svc->gates_noted = 0;
    o->value = s->applied_index;
    if (automatic && svc->config.mode == MODE_PROPOSE) {
        (void)operation_move(&svc->operation, OPERATION_EV_PROPOSE);
        event_add(s, FACT_PROPOSED, in->service, in->to, o->value, "%s", state_site_name(s, in->from));
        return;
    }
    event_add(s, FACT_OPERATION_STARTED, in->service, in->to, o->value, "%s\t%s\t%s\t%.70s",
              operation_kind_word(in->kind), state_site_name(s, in->from), c->who, svc->operation.reason);
    if (in->kind == OPERATION_SWITCHOVER) {
        (void)operation_move(&svc->operation, OPERATION_EV_PREPARE);
        plan_early(s, &svc->operation);
        plan_prepare(&svc->operation);
        fsm_ask_people(s, svc);
        return; /* the end of that step continues */
    }
    (void)operation_move(&svc->operation, OPERATION_EV_START);
    run_begins(s, svc);
}

void fsm_operation_approve(struct state *s, const struct command *c, struct outcome *o)
{
    struct service *svc = fsm_operation(s, c->operation_approve.operation, o);
    uint32_t no;

    if (svc == NULL)
        return;
    if (svc->operation.state != OPERATION_PROPOSED || svc->lease.epoch != svc->operation.old_epoch) {
        fsm_refuse(o, "operation %" PRIu64 " does not wait for approval", svc->operation.id);
        return;
    }
    /* The world has gone on since it was proposed: what would stop a promotion by hand now stops this one. */
    no = gates_check(s, svc->operation.service, svc->operation.to, OPERATION_PROMOTE, 0, s->now_ms) &
         ~(1u << GATE_OPERATION);
    if (no != 0) {
        refuse_gates(s, svc->operation.service, svc->operation.to, no, o);
        return;
    }
    (void)operation_move(&svc->operation, OPERATION_EV_START);
    svc->operation.started_ms = s->now_ms;
    event_add(s, FACT_APPROVED, svc->operation.service, svc->operation.to, svc->operation.id, "%s\t%.70s", c->who,
              c->operation_approve.reason);
    run_begins(s, svc);
}

/* The fence agent that is under way is ended; but its order may have arrived. Nobody else would say why a machine is off that nothing has replaced. */
static void tell_of_machines(struct state *s, const struct operation *op)
{
    for (unsigned i = 0; i < op->run_count; i++)
        if ((op->runs[i].step == STEP_SWITCH_OFF || op->runs[i].step == STEP_WATCHDOG) && op->runs[i].attempt > 0)
            event_add(s, FACT_MACHINE_OFF, op->service, op->runs[i].site, op->id, "%s",
                      op->runs[i].step == STEP_SWITCH_OFF && op->runs[i].state == RUN_DONE ? "is" : "may be");
}

const char *fsm_abort(struct state *s, struct service *svc, const char *who, const char *reason)
{
    const char *why = operation_move(&svc->operation, OPERATION_EV_ABORT);

    if (why != NULL)
        return why;
    event_add(s, FACT_ABORTED, svc->operation.service, svc->operation.to, svc->operation.id, "%s\t%s", who, reason);
    if (svc->operation.state == OPERATION_ABORTED) { /* no server was touched */
        end_at_once(s, svc, "it was aborted");
        return NULL;
    }
    certificate_void_all(&svc->proof); /* first this entry, then the world is touched */
    tell_of_machines(s, &svc->operation);
    plan_undo(&svc->operation);
    settle(s, svc);
    return NULL;
}

void fsm_operation_abort(struct state *s, const struct command *c, struct outcome *o)
{
    struct service *svc = fsm_operation(s, c->operation_abort.operation, o);
    const char *why;

    if (svc == NULL || svc->operation.state == OPERATION_UNDOING) /* somebody has been impatient */
        return;
    why = fsm_abort(s, svc, c->who, c->operation_abort.reason);
    if (why != NULL)
        fsm_refuse(o, "operation %" PRIu64 ": %s", svc->operation.id, why);
}

/* The run that a step command speaks of, or NULL with the refusal filled in. */
static struct step_run *run_of(struct service *svc, uint8_t index, struct outcome *o)
{
    if (index >= svc->operation.run_count) {
        fsm_refuse(o, "operation %" PRIu64 " has no run %u", svc->operation.id, index);
        return NULL;
    }
    return &svc->operation.runs[index];
}

void fsm_step_assign(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_step_assign *in = &c->step_assign;
    struct service *svc = fsm_operation(s, in->operation, o);
    struct step_run *run = svc == NULL ? NULL : run_of(svc, in->run, o);

    if (run == NULL)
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
    if (early_run(&svc->config, run) && run->site != svc->primary)
        early_owe_undo(svc, run->site, true);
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

/* Every server that the epoch may have opened is among those that are proven stopped or closed. */
static bool covers_instances(const struct lease *lease, const struct step_result *result)
{
    for (unsigned i = 0; i < lease->instance_count; i++) {
        bool found = false;

        for (unsigned j = 0; j < result->instance_count; j++)
            found = found || result->instances[j] == lease->instances[i];
        if (!found)
            return false;
    }
    return true;
}

/* May this node give this proof, and does it cover all that the epoch may have opened? NULL when it does. */
static const char *proof_refused(const struct certificate_row *proof, const struct lease *lease, node_id giver,
                                 const struct step_result *result)
{
    if (!lease_ended(lease))
        return "the lease can still be extended";
    switch (proof->giver) {
    case GIVER_HOLDER:
        if (giver != lease->holder)
            return "another node than the lease's holder cannot prove the end of what the holder has opened";
        return covers_instances(lease, result) ? NULL
                                               : "it does not speak of every server that was opened in this epoch";
    case GIVER_LOG:
    case GIVER_PERSON:
        break;
    }
    return "no step gives this proof";
}

/* What must hold of a success beyond the word; NULL when it does. */
static const char *success_refused(const struct service *svc, const struct step_run *run,
                                   const struct step_result *result)
{
    const struct certificate_row *proof = plan_step_of(run->step)->proof;
    bool ends_a_switchover = run->step == STEP_FENCE && svc->operation.kind == OPERATION_SWITCHOVER;

    if ((run->step == STEP_SEVER || run->step == STEP_RECEIVE || ends_a_switchover) && !result->position.known)
        return "it brought no position";
    if (partner_is_severed_by(svc, run) &&
        (result->position.timeline < svc->mark.timeline || result->position.lsn < svc->partner.confirmed_lsn))
        return "it holds less than it has confirmed: it still replays, or an older copy was put there";
    return proof != NULL ? proof_refused(proof, &svc->lease, run->node, result) : NULL;
}

/* The configuration may want no further attempt. */
static void give_up(struct state *s, struct service *svc, struct step_run *run)
{
    enum on_failure then = service_config_step(&svc->config, run->takeover)->on_failure;

    if (drill_part_of(svc->operation.runbook) != PART_NONE && run_tries(run) >= TAKEOVER_ATTEMPTS) {
        fsm_drill_step_failed(svc, run);
        settle(s, svc);
        return;
    }
    if (run->step != STEP_TAKEOVER || run_tries(run) < TAKEOVER_ATTEMPTS || then == ON_FAILURE_RETRY)
        return;
    if (then == ON_FAILURE_ABORT &&
        (svc->operation.state == OPERATION_WORKING || svc->operation.state == OPERATION_PREPARING)) {
        (void)run_move(run, RUN_EV_SKIP); /* so that it keeps its reason */
        (void)fsm_abort(s, svc, run->name, "the step has failed, and on_failure is `abort`");
        return;
    }
    if (then != ON_FAILURE_CONTINUE) {
        run->retry_after_ms = RUN_HELD_MS;
        fsm_ask_for(s, svc, run);
        return;
    }
    (void)run_move(run, RUN_EV_SKIP);
    event_add(s, FACT_STEP_SKIPPED, svc->operation.service, run->site, svc->operation.id, "%s\t%s", run->name,
              "is skipped: on_failure is `continue`");
    fsm_ask_after(s, svc, run);
    settle(s, svc);
}

/* A step that fails for hours must not push everything else out of the events and the log: the pause grows, and only news is recorded. */
static void attempt_failed(struct state *s, struct service *svc, struct step_run *run, const char *why)
{
    const struct plan_step *step = plan_step_of(run->step);
    int64_t first_ms = plan_retry_ms(&svc->config, run), most_ms = first_ms > RETRY_MS_MAX ? first_ms : RETRY_MS_MAX;
    int64_t pause_ms = first_ms * (1 + run->attempt / RETRY_SAME_PAUSE);
    bool news = !text_equal(run->detail, why);

    run->retry_after_ms = s->now_ms + (pause_ms < most_ms ? pause_ms : most_ms);
    (void)text_copy(run->detail, sizeof run->detail, why);
    if (!news && (run->attempt & (run->attempt - 1)) != 0)
        return; /* the same again: recorded at attempts 1, 2, 4, 8 ... */
    event_add(s, step->on_failure == PLAN_ALERT ? FACT_ACTION_FAILED : FACT_STEP_FAILED, svc->operation.service,
              run->site, svc->operation.id, "%s\t%" PRIu32 "\t%.120s", run->name, run->attempt, run->detail);
}

void fsm_step_result(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_step_result *in = &c->step_result;
    struct service *svc = fsm_operation(s, in->operation, o);
    struct step_run *run = svc == NULL ? NULL : run_of(svc, in->run, o);
    const struct certificate_row *proof;
    const char *why;

    if (run == NULL)
        return;
    if (run->state != RUN_ASSIGNED || in->attempt != run->attempt || in->epoch != run->epoch ||
        (in->node != run->node && (in->node != 0 || in->result.ok))) {
        fsm_refuse(o, "stale: attempt %" PRIu32 " of step %s in epoch %" PRIu64 " is not open", in->attempt, run->name,
                   in->epoch);
        return;
    }
    why = in->result.ok ? success_refused(svc, run, &in->result) : in->result.detail;
    (void)run_move(run, why == NULL ? RUN_EV_OK : RUN_EV_FAILED); /* assigned lets both through */
    run->ended_ms = s->now_ms;
    if (why != NULL) {
        attempt_failed(s, svc, run, why);
        give_up(s, svc, run);
        return;
    }
    (void)text_copy(run->detail, sizeof run->detail, in->result.detail);
    run->position = in->result.position;
    event_add(s, FACT_STEP_DONE, svc->operation.service, run->site, svc->operation.id, "%s\t%" PRId64 "\t%.120s",
              run->name, run->ended_ms - run->assigned_ms, run->detail);
    proof = plan_step_of(run->step)->proof;
    if (proof != NULL)
        fsm_certify(s, svc, (enum certificate_kind)(proof - certificate_rows), run->detail);
    if (run->step == STEP_SWITCH_OFF)
        fsm_certify_machine(s, svc, in->result.machine, run->detail);
    if (partner_is_severed_by(svc, run))
        fsm_certify(s, svc, CERT_ACK_FENCE, "each write needs the standby, and that is severed");
    fsm_ask_after(s, svc, run);
    if (run->step == STEP_PREPARE) {
        (void)operation_move(&svc->operation, OPERATION_EV_START);
        svc->operation.old_epoch = svc->lease.epoch; /* it may have had a new one meanwhile */
        run_begins(s, svc);
    }
    settle(s, svc);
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
        text_set(run->detail, sizeof run->detail, "skipped by %.40s: %.90s", c->who, in->reason);
        event_add(s, FACT_STEP_SKIPPED, svc->operation.service, run->site, svc->operation.id, "%s\t%.120s", run->name,
                  run->detail);
        fsm_ask_after(s, svc, run);
        found = true;
    }
    if (!found)
        fsm_refuse(o, "no run of step %s is open", in->step);
    else
        settle(s, svc);
}

void fsm_step_begin(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_step_word *in = &c->step_begin;
    struct service *svc = fsm_operation(s, in->operation, o);
    bool found = false;

    for (unsigned i = 0; svc != NULL && i < svc->operation.run_count; i++) {
        struct step_run *run = &svc->operation.runs[i];

        if (run->state != RUN_PENDING || !text_equal(run->name, in->step))
            continue;
        run->retry_after_ms = 0;
        event_add(s, FACT_STEP_BEGUN, svc->operation.service, run->site, svc->operation.id, "%s\t%s\t%.70s", run->name,
                  c->who, in->reason);
        found = true;
    }
    if (svc != NULL && !found)
        fsm_refuse(o, "no run of step %s waits", in->step);
}

/* Mostly after the operation has ended: then it is kept among the incidents, too. */
void fsm_followed(struct state *s, const struct command *c, struct outcome *o)
{
    static const enum fact facts[FOLLOWED_COUNT] = {
        [FOLLOWED_DNS] = FACT_NAMES_MOVED, [FOLLOWED_REQUESTS] = FACT_REQUESTS_MOVED
    };
    const struct command_followed *in = &c->followed;
    struct service *svc = fsm_service(s, in->service, o);

    if (svc == NULL)
        return;
    if (in->operation != svc->operation.id || !service_awaits(svc, in->what)) {
        fsm_refuse(o, "it is known already, or the service has moved on");
        return;
    }
    svc->operation.followed_ms[in->what] = s->now_ms;
    for (unsigned i = 0; i < INCIDENTS_MAX; i++)
        if (s->incidents[i].id == svc->operation.id)
            s->incidents[i].followed_ms[in->what] = s->now_ms;
    event_add(s, facts[in->what], in->service, svc->operation.to, svc->operation.id, "%s", in->detail);
}
