#include "core/operation.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/text.h"

#define FENCE_AT_ONCE_MS 1000 /* within which the leader assigns the fence to a node that is heard */

ENUM_WORDS(operation_kind_word, enum operation_kind, OPERATION_KIND_LIST, "no_kind");
ENUM_WORDS(operation_state_word, enum operation_state, OPERATION_STATE_LIST, "no_state");
ENUM_WORDS(step_word, enum step, STEP_LIST, "no_step");
ENUM_WORDS(run_state_word, enum run_state, RUN_STATE_LIST, "no_state");

#define AN_ACTIVE_ONE "an operation of this service is active"
#define NOT_STARTED "no operation was started"
#define ENDED "the operation has ended"

static const struct rule operation_rules[OPERATION_STATE_COUNT][OPERATION_EVENT_COUNT] = {
    [OPERATION_NONE] = {
        [OPERATION_EV_START] = { MOVE, OPERATION_RUNNING, "started" },
        [OPERATION_EV_PROMOTE] = { REFUSE, OPERATION_NONE, NOT_STARTED },
        [OPERATION_EV_ABORT] = { REFUSE, OPERATION_NONE, NOT_STARTED },
        [OPERATION_EV_UNDONE] = { REFUSE, OPERATION_NONE, NOT_STARTED },
        [OPERATION_EV_FINISHED] = { REFUSE, OPERATION_NONE, NOT_STARTED },
    },
    [OPERATION_PROPOSED] = {
        [OPERATION_EV_START] = { MOVE, OPERATION_RUNNING, "approved" },
        [OPERATION_EV_PROMOTE] = { REFUSE, OPERATION_PROPOSED, "it is not approved" },
        [OPERATION_EV_ABORT] = { MOVE, OPERATION_ABORTED, "withdrawn: nothing was touched" },
        [OPERATION_EV_UNDONE] = { REFUSE, OPERATION_PROPOSED, "nothing was touched" },
        [OPERATION_EV_FINISHED] = { REFUSE, OPERATION_PROPOSED, "it is not approved" },
    },
    [OPERATION_RUNNING] = {
        [OPERATION_EV_START] = { REFUSE, OPERATION_RUNNING, AN_ACTIVE_ONE },
        [OPERATION_EV_PROMOTE] = { MOVE, OPERATION_PROMOTED, "the point of no return" },
        [OPERATION_EV_ABORT] = { MOVE, OPERATION_UNDOING, "what was severed is reconnected" },
        [OPERATION_EV_UNDONE] = { REFUSE, OPERATION_RUNNING, "it was not aborted" },
        [OPERATION_EV_FINISHED] = { REFUSE, OPERATION_RUNNING, "nothing was promoted" },
    },
    [OPERATION_PROMOTED] = {
        [OPERATION_EV_START] = { REFUSE, OPERATION_PROMOTED, AN_ACTIVE_ONE },
        [OPERATION_EV_PROMOTE] = { STAY, OPERATION_PROMOTED, "it is promoted" },
        [OPERATION_EV_ABORT] = { REFUSE, OPERATION_PROMOTED, "it is past the point of no return: it can only be finished; "
                                                             "to go back afterwards: coordctl switchover" },
        [OPERATION_EV_UNDONE] = { REFUSE, OPERATION_PROMOTED, "it was not aborted" },
        [OPERATION_EV_FINISHED] = { MOVE, OPERATION_DONE, "every step ended well" },
    },
    [OPERATION_UNDOING] = {
        [OPERATION_EV_START] = { REFUSE, OPERATION_UNDOING, AN_ACTIVE_ONE },
        [OPERATION_EV_PROMOTE] = { REFUSE, OPERATION_UNDOING, "it was aborted" },
        [OPERATION_EV_ABORT] = { STAY, OPERATION_UNDOING, "it is being undone" },
        [OPERATION_EV_UNDONE] = { MOVE, OPERATION_ABORTED, "all is as before, but for the epoch" },
        [OPERATION_EV_FINISHED] = { REFUSE, OPERATION_UNDOING, "it was aborted" },
    },
    [OPERATION_DONE] = {
        [OPERATION_EV_START] = { MOVE, OPERATION_RUNNING, "started" },
        [OPERATION_EV_PROMOTE] = { REFUSE, OPERATION_DONE, ENDED },
        [OPERATION_EV_ABORT] = { REFUSE, OPERATION_DONE, ENDED },
        [OPERATION_EV_UNDONE] = { REFUSE, OPERATION_DONE, ENDED },
        [OPERATION_EV_FINISHED] = { STAY, OPERATION_DONE, ENDED },
    },
    [OPERATION_ABORTED] = {
        [OPERATION_EV_START] = { MOVE, OPERATION_RUNNING, "started" },
        [OPERATION_EV_PROMOTE] = { REFUSE, OPERATION_ABORTED, ENDED },
        [OPERATION_EV_ABORT] = { STAY, OPERATION_ABORTED, ENDED },
        [OPERATION_EV_UNDONE] = { STAY, OPERATION_ABORTED, ENDED },
        [OPERATION_EV_FINISHED] = { REFUSE, OPERATION_ABORTED, ENDED },
    },
    [OPERATION_PREPARING] = {
        [OPERATION_EV_START] = { MOVE, OPERATION_RUNNING, "the old primary is ready: its right ends" },
        [OPERATION_EV_PROMOTE] = { REFUSE, OPERATION_PREPARING, "the old primary serves" },
        [OPERATION_EV_ABORT] = { MOVE, OPERATION_ABORTED, "nothing was touched: the old primary has served all the time" },
        [OPERATION_EV_UNDONE] = { REFUSE, OPERATION_PREPARING, "nothing was touched" },
        [OPERATION_EV_FINISHED] = { REFUSE, OPERATION_PREPARING, "nothing was promoted" },
    },
    [OPERATION_WORKING] = {
        [OPERATION_EV_START] = { REFUSE, OPERATION_WORKING, AN_ACTIVE_ONE },
        [OPERATION_EV_PROMOTE] = { REFUSE, OPERATION_WORKING, "a runbook moves nothing" },
        [OPERATION_EV_ABORT] = { MOVE, OPERATION_ABORTED, "what its steps have done stays as it is" },
        [OPERATION_EV_UNDONE] = { REFUSE, OPERATION_WORKING, "it was not aborted" },
        [OPERATION_EV_FINISHED] = { MOVE, OPERATION_DONE, "every step ended well" },
    },
};

static const struct rule run_rules[RUN_STATE_COUNT][RUN_EVENT_COUNT] = {
    [RUN_PENDING] = {
        [RUN_EV_ASSIGN] = { MOVE, RUN_ASSIGNED, "a node runs it" },
        [RUN_EV_OK] = { REFUSE, RUN_PENDING, "no attempt of it is open" },
        [RUN_EV_FAILED] = { REFUSE, RUN_PENDING, "no attempt of it is open" },
        [RUN_EV_SKIP] = { MOVE, RUN_SKIPPED, "skipped" },
        [RUN_EV_MENDED] = { STAY, RUN_PENDING, "begins anew" },
    },
    [RUN_ASSIGNED] = {
        [RUN_EV_ASSIGN] = { REFUSE, RUN_ASSIGNED, "an attempt of it is open" },
        [RUN_EV_OK] = { MOVE, RUN_DONE, "done" },
        [RUN_EV_FAILED] = { MOVE, RUN_PENDING, "will be tried again" },
        [RUN_EV_SKIP] = { MOVE, RUN_SKIPPED, "skipped; its node stops the attempt" },
        [RUN_EV_MENDED] = { MOVE, RUN_PENDING, "begins anew" },
    },
    [RUN_DONE] = {
        [RUN_EV_ASSIGN] = { REFUSE, RUN_DONE, "it is done" },
        [RUN_EV_OK] = { STAY, RUN_DONE, "it is done" },
        [RUN_EV_FAILED] = { REFUSE, RUN_DONE, "it is done" },
        [RUN_EV_SKIP] = { REFUSE, RUN_DONE, "it is done" },
        [RUN_EV_MENDED] = { MOVE, RUN_PENDING, "begins anew" },
    },
    [RUN_SKIPPED] = {
        [RUN_EV_ASSIGN] = { REFUSE, RUN_SKIPPED, "it was skipped" },
        [RUN_EV_OK] = { REFUSE, RUN_SKIPPED, "it was skipped" },
        [RUN_EV_FAILED] = { REFUSE, RUN_SKIPPED, "it was skipped" },
        [RUN_EV_SKIP] = { STAY, RUN_SKIPPED, "it was skipped" },
        [RUN_EV_MENDED] = { MOVE, RUN_PENDING, "begins anew" },
    },
};

struct rule operation_rule(enum operation_state state, enum operation_event event)
{
    ASSERT((unsigned)state < OPERATION_STATE_COUNT);
    ASSERT((unsigned)event < OPERATION_EVENT_COUNT);
    return operation_rules[state][event];
}

struct rule run_rule(enum run_state state, enum run_event event)
{
    ASSERT((unsigned)state < RUN_STATE_COUNT);
    ASSERT((unsigned)event < RUN_EVENT_COUNT);
    return run_rules[state][event];
}

const char *operation_move(struct operation *op, enum operation_event event)
{
    struct rule rule = operation_rule(op->state, event);

    if (rule.verb == REFUSE)
        return rule.why;
    op->state = (enum operation_state)rule.next;
    return NULL;
}

const char *run_move(struct step_run *run, enum run_event event)
{
    struct rule rule = run_rule(run->state, event);

    if (rule.verb == REFUSE)
        return rule.why;
    run->state = (enum run_state)rule.next;
    return NULL;
}

void run_begin_anew(struct step_run *run, const struct takeover_step *step)
{
    bool may_have_run = step->once && (run->attempt > 0 || phrase_is(&run->detail, PHRASE_MAY_HAVE_RUN));
    bool held = step->approve || may_have_run || (step->once && run->retry_after_ms == RUN_HELD_MS);

    (void)run_move(run, RUN_EV_MENDED);
    run->ended_ms = 0;
    run->retry_after_ms = held ? RUN_HELD_MS : 0;
    run->mended = run->attempt; /* `attempt` keeps counting, so that a late result cannot match a new attempt */
    run->detail = may_have_run ? phrase_of(PHRASE_MAY_HAVE_RUN, "") : (struct phrase){ 0 };
}

const struct step_run *operation_run(const struct operation *op, enum step step, site_id site)
{
    for (unsigned i = 0; i < op->run_count; i++)
        if (op->runs[i].step == step && (site == SITE_NONE || op->runs[i].site == site))
            return &op->runs[i];
    return NULL;
}

const struct step_run *operation_candidate(const struct operation *op, site_id site)
{
    return operation_run(op, op->kind == OPERATION_SWITCHOVER ? STEP_RECEIVE : STEP_SEVER, site);
}

struct step_run *operation_add_run(struct operation *op, enum step step, site_id site)
{
    struct step_run *run = &op->runs[op->run_count];

    ASSERT(op->run_count < RUNS_MAX);
    op->run_count++;
    *run = (struct step_run){ .step = step, .site = site };
    (void)text_copy(run->name, sizeof run->name, step_word(step));
    return run;
}

bool operation_only_follows(const struct operation *op)
{
    if (op->state == OPERATION_WORKING)
        return true;
    for (unsigned i = 0; i < op->run_count; i++)
        if (op->runs[i].step != STEP_TAKEOVER && op->runs[i].step != STEP_CHECKPOINT && !run_ended(&op->runs[i]))
            return false;
    return op->state == OPERATION_PROMOTED;
}

bool operation_only_checkpoints(const struct operation *op)
{
    for (unsigned i = 0; i < op->run_count; i++)
        if (op->runs[i].step != STEP_CHECKPOINT && !run_ended(&op->runs[i]))
            return false;
    return op->state == OPERATION_PROMOTED;
}

bool operation_binds_executor(const struct operation *op, site_id site)
{
    bool early = op->state == OPERATION_RUNNING || op->state == OPERATION_UNDOING;

    for (const struct step_run *run = op->runs; operation_active(op) && run < op->runs + op->run_count; run++)
        if (run->site == site && run->step != STEP_SWITCH_OFF && /* another site's node runs that */
            (run->state == RUN_ASSIGNED || (early && run->attempt > 0)))
            return true;
    return false;
}

int64_t operation_fenced_ms(const struct operation *op)
{
    const struct step_run *off = operation_run(op, STEP_SWITCH_OFF, SITE_NONE);

    if (off == NULL || off->attempt == 0 || op->certified_ms == 0)
        return op->certified_ms;
    if (!run_ended(off) || (op->promoted_ms != 0 && off->ended_ms > op->promoted_ms))
        return op->promoted_ms;
    return off->ended_ms > op->certified_ms ? off->ended_ms : op->certified_ms;
}

int64_t operation_closed_since(const struct operation *op)
{
    const struct step_run *fence = operation_run(op, STEP_FENCE, SITE_NONE);

    if (op->kind == OPERATION_FAILOVER || op->detected_ms < op->started_ms)
        return op->renewed_ms != 0 && op->renewed_ms < op->detected_ms ? op->renewed_ms : op->detected_ms;
    /* A fence that had to wait for its node has found a guard that had closed by itself. */
    if (op->kind == OPERATION_PROMOTE && !op->unleased && fence != NULL &&
        fence->assigned_ms - op->started_ms > FENCE_AT_ONCE_MS)
        return op->renewed_ms;
    /* An earlier attempt may have closed the guard. */
    return fence != NULL && fence->state == RUN_DONE && fence->attempt == 1 ? fence->assigned_ms : op->renewed_ms;
}

int64_t operation_steps_ms(const struct operation *op)
{
    int64_t since_ms = operation_closed_since(op), ended_ms = since_ms;

    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++) {
        if ((run->step != STEP_CANARY && run->step != STEP_TAKEOVER) || operation_run_is_elsewhere(op, run))
            continue;
        if (run->state != RUN_DONE)
            return -1;
        ended_ms = run->ended_ms > ended_ms ? run->ended_ms : ended_ms;
    }
    return op->new_epoch != 0 && since_ms != 0 ? ended_ms - since_ms : -1;
}

int64_t operation_recovery_ms(const struct operation *op)
{
    int64_t steps_ms = operation_steps_ms(op), waited_ms = op->partner_ms - operation_closed_since(op);

    return steps_ms >= 0 && waited_ms > steps_ms ? waited_ms : steps_ms;
}

const struct step_run *operation_skipped(const struct operation *op)
{
    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++)
        if (run->step == STEP_TAKEOVER && run->state == RUN_SKIPPED && !operation_run_is_elsewhere(op, run))
            return run;
    return NULL;
}

bool operation_target_unproven(const struct operation *op)
{
    const struct step_run *check = operation_run(op, STEP_CHECK_SITE, SITE_NONE);

    return operation_skipped(op) != NULL || (check != NULL && check->state == RUN_SKIPPED);
}

bool operation_gave_way(const struct operation *op)
{
    const struct phrase gave_way = phrase_of(PHRASE_FOR_PROMOTION, "");

    for (unsigned i = 0; i < op->run_count; i++)
        if (text_equal(op->runs[i].detail.facts, gave_way.facts))
            return true;
    return false;
}
