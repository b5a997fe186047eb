/* Commands that start and undo an operation. */
#include "core/fsm_internal.h"

#include <inttypes.h>

#include "base/bytes.h"
#include "base/text.h"
#include "core/chain.h"
#include "core/gates.h"
#include "core/plan.h"
#include "core/rival.h"
#include "core/stand_down.h"
#include "core/switchover.h"
#include "core/verdict.h"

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
    if (op->state == OPERATION_ABORTED && op->kind == OPERATION_FAILOVER && op->drill == 0 && op->from < SITES_MAX)
        svc->views[op->from].aborted_ms = s->now_ms;
    chain_add(s, op);
    event_add(s, operation_gave_way(op) ? FACT_OPERATION_GAVE_WAY : FACT_OPERATION_ENDED, op->service, op->to, op->id,
              "%s\t%" PRId64, operation_state_word(op->state), op->ended_ms - op->started_ms);
    stand_down_operation_ended(svc);
    fsm_drill_operation_ended(s, svc);
}

void fsm_settle(struct state *s, struct service *svc)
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

void fsm_begin_fencing(struct state *s, struct service *svc)
{
    struct operation *op = &svc->operation;

    op->renewed_ms = svc->renewed_ms;
    if (lease_revoke(&svc->lease, op->old_epoch, s->applied_index) == NULL)
        event_add(s, FACT_REVOKED, op->service, op->from, op->id, "%" PRIu64, op->old_epoch);
    plan_begin(s, op);
}

static void refuse_gates(const struct state *s, service_id service, site_id to, uint32_t no, struct outcome *o)
{
    uint32_t firm = no & gates_check(s, service, to, OPERATION_PROMOTE, UINT32_MAX, s->now_ms);

    fsm_refuse(
        o, "gate %s of %s: %s", gates_words(no).text, s->services[service].config.name,
        gates_say(s, service, to, firm != 0 ? firm : no, s->now_ms).text); /* prefer a gate that cannot be forced */
    o->value = no;
}

static const char *start_refused(const struct state *s, const struct command_operation_start *in)
{
    const struct service *svc = &s->services[in->service];

    if (svc->primary == SITE_NONE || in->from != svc->primary)
        return svc->primary == SITE_NONE ? "the service has no primary yet" : "the primary is another site now";
    if (in->epoch != svc->lease.epoch)
        return "the log has moved on: the epoch is over";
    if (in->of_drill && !drill_expects(&svc->drill, in->kind, in->from, in->to))
        return "the log has moved on: no drill waits for this move";
    if (in->kind == OPERATION_FAILOVER && !verdict_accuses(svc->views[in->from].verdict))
        return "the primary is not down, failed or gray";
    return NULL;
}

/* Ends the operation without undoing anything. The nodes cancel the steps that are running. */
static void end_at_once(struct state *s, struct service *svc, struct phrase why)
{
    struct operation *op = &svc->operation;

    for (unsigned i = 0; i < op->run_count; i++)
        if (!run_ended(&op->runs[i])) {
            (void)run_move(&op->runs[i], RUN_EV_SKIP);
            if (op->runs[i].step == STEP_TAKEOVER)
                op->runs[i].detail = why;
        }
    fsm_archive(s, svc);
}

/* Ends the active operation in favour of a new move. Either an operator gives up on a promotion whose target died after the point of no return, or a failover
 * begins while `takeover` steps or a runbook are still running. */
static void supersede(struct state *s, struct service *svc)
{
    struct operation *op = &svc->operation;

    if (op->state == OPERATION_WORKING && operation_move(op, OPERATION_EV_ABORT) == NULL) {
        if (text_equal(op->runbook, svc->config.on_abort))
            stand_down_owe_undo(svc, op->to, true);
        end_at_once(s, svc, phrase_of(PHRASE_FOR_FAILOVER, ""));
        return;
    }
    for (unsigned i = 0; i < op->run_count; i++)
        if (!run_ended(&op->runs[i])) {
            /* A later operation would not know of a skip that must keep a step from the other sites. */
            if (op->runs[i].step == STEP_TAKEOVER && op->runs[i].takeover < TAKEOVER_MAX &&
                !operation_run_is_elsewhere(op, &op->runs[i]))
                svc->takeover_owed |= (uint16_t)(1u << op->runs[i].takeover);
            (void)run_move(&op->runs[i], RUN_EV_SKIP);
            op->runs[i].detail = phrase_of(PHRASE_FOR_PROMOTION, "");
        }
    fsm_settle(s, svc);
}

/* Since when the trouble is known that this operation ends; now if there is none. A primary that answers and cannot be used has no verdict against it. */
static int64_t detected_ms(const struct state *s, const struct service *svc, const struct command_operation_start *in)
{
    bool by_hand = in->kind == OPERATION_PROMOTE || (in->kind == OPERATION_SWITCHOVER && !in->of_drill);
    int64_t unusable_ms = svc->outage.lasts ? svc->outage.unusable_ms : 0;

    if (in->kind == OPERATION_FAILOVER ||
        (in->kind == OPERATION_PROMOTE && verdict_counts_down(&svc->views[in->from]))) {
        int64_t verdict_ms = svc->views[in->from].verdict_ms;

        /* A primary may refuse all writes and go on renewing its lease, long before it is lost. */
        return unusable_ms != 0 && unusable_ms < svc->renewed_ms && unusable_ms < verdict_ms ? unusable_ms : verdict_ms;
    }
    return by_hand && unusable_ms != 0 ? unusable_ms : s->now_ms;
}

/* A move that has brought no write must not let the next one of the same outage begin its count anew. */
static int64_t detected_first_ms(const struct state *s, const struct service *svc,
                                 const struct command_operation_start *in)
{
    const struct operation *last = &svc->operation;
    const struct step_run *canary = operation_run(last, STEP_CANARY, last->to);
    int64_t own_ms = detected_ms(s, svc, in), last_ms = operation_closed_since(last);
    bool in_vain = last->id != 0 && (last->kind == OPERATION_FAILOVER || last->kind == OPERATION_PROMOTE) &&
                   (canary == NULL || canary->state != RUN_DONE);
    bool same_outage =
        svc->outage.lasts && svc->outage.began_ms <= last->started_ms && svc->renewed_ms <= last->ended_ms;
    /* Each move counts from the last renewal anyway. */
    bool hidden = last_ms != 0 && last_ms < own_ms && last_ms < svc->renewed_ms;

    return in_vain && same_outage && hidden && own_ms < s->now_ms ? last_ms : own_ms;
}

static void begin_operation(struct state *s, struct service *svc, const struct command *c)
{
    const struct command_operation_start *in = &c->operation_start;
    /* A move by hand is never asked the gates of a failover, so its report must not say that one of them was overridden. */
    uint32_t overrides = in->kind == OPERATION_FAILOVER ? 0 : in->overrides & ~(uint32_t)GATES_OF_FAILOVERS;

    svc->operation = (struct operation){ .id = s->applied_index,
                                         .kind = in->kind,
                                         .service = in->service,
                                         .from = in->from,
                                         .to = in->to,
                                         .old_epoch = in->epoch,
                                         .detected_ms = detected_first_ms(s, svc, in),
                                         .started_ms = s->now_ms,
                                         .overrides = overrides };
    (void)text_copy(svc->operation.who, sizeof svc->operation.who, c->who);
    (void)text_copy(svc->operation.reason, sizeof svc->operation.reason, in->reason);
    fsm_drill_operation_began(s, svc);
}

static void refuse_busy(const struct service *svc, struct outcome *o)
{
    const struct operation *op = &svc->operation;

    fsm_refuse(o, "operation %" PRIu64 " is under way (%s)%s", op->id, operation_state_word(op->state),
               drill_part_of(op->runbook) == PART_ISOLATED ? ": an isolated drill, which coordctl drill stop ends"
                                                           : ": coordctl status says what it waits for");
}

/* Runs the `takeover` steps once more; for the leader only those that are owed, since a flush or a restore would hit a site that serves. Nothing moves, so no gate is asked. */
static void start_takeover(struct state *s, struct service *svc, const struct command *c, struct outcome *o)
{
    const struct command_operation_start *in = &c->operation_start;
    const char *why = start_refused(s, in);
    uint16_t places =
        text_equal(in->reason, phrase_of(PHRASE_TAKEOVER_OWED, "").facts) ? svc->takeover_owed : UINT16_MAX;

    if (operation_active(&svc->operation))
        refuse_busy(svc, o);
    else if (places == 0)
        fsm_refuse(o, "the log has moved on: no step is owed");
    else if (svc->config.takeover_count == 0)
        fsm_refuse(o, "nothing follows a promotion of %s: its configuration has no `takeover`", svc->config.name);
    else if (why != NULL || in->to != svc->primary)
        fsm_refuse(o, "%s", why != NULL ? why : "the takeover steps can run only where the primary is");
    else if (rival_may_serve(svc, s->now_ms))
        fsm_refuse(o,
                   "another site may be serving the clients, and the steps would lead them to %s: see coordctl status",
                   state_site_name(s, svc->primary));
    if (o->status != STATUS_OK)
        return;
    begin_operation(s, svc, c);
    (void)operation_move(&svc->operation, OPERATION_EV_START);
    (void)operation_move(&svc->operation, OPERATION_EV_PROMOTE); /* it is promoted, and can only be finished */
    plan_takeover(s, &svc->operation, places);
    svc->takeover_owed = 0;
    o->value = s->applied_index;
    event_add(s, FACT_TAKEOVER, in->service, in->to, o->value, "%s\t%s", c->who, in->reason);
    fsm_ask_people(s, svc);
}

/* A runbook moves nothing: no gate is asked, and no lease, server or primary is touched. */
static void start_runbook(struct state *s, struct service *svc, const struct command *c, struct outcome *o)
{
    const struct command_operation_start *in = &c->operation_start;
    const struct runbook *runbook = service_config_runbook(&svc->config, in->runbook);

    if (operation_active(&svc->operation))
        refuse_busy(svc, o);
    else if (in->from != svc->primary) /* a node that lags has chosen the site by the old primary */
        fsm_refuse(o,
                   "the primary is %s now, which the node that was asked did not know: ask again, or ask another node",
                   state_site_name(s, svc->primary));
    else if (fsm_drill_part_refused(svc, in))
        fsm_refuse(o, "%s is part of a drill: coordctl drill start %s --mode isolated", in->runbook, svc->config.name);
    else if (runbook == NULL && drill_part_of(in->runbook) == PART_NONE)
        fsm_refuse(o, "%s has no runbook %s: its configuration lists them under `runbooks`", svc->config.name,
                   in->runbook);
    else if (service_config_site(&svc->config, in->to) == NULL)
        fsm_refuse(o, "%s is no site of %s", state_site_name(s, in->to), svc->config.name);
    else if (stand_down_is(&svc->config, in->runbook) &&
             in->to == (svc->primary != SITE_NONE ? svc->primary : svc->config.primary))
        fsm_refuse(o, "runbook %s would stop the application at the primary: name another site with --site",
                   in->runbook);
    else if (stand_down_is(&svc->config, in->runbook) && rival_stand_in(svc) != SITE_NONE)
        fsm_refuse(o, "%s has stood in for the primary: choose between them first, as coordctl status says",
                   state_site_name(s, rival_stand_in(svc)));
    else if (drill_part_of(in->runbook) == PART_TEARDOWN && drill_owes_teardown(svc) && in->to != svc->drill.away)
        fsm_refuse(o, "the clone is at another site: add --site %s", state_site_name(s, svc->drill.away));
    else if (drill_part_of(in->runbook) == PART_CHECK && in->to == svc->primary)
        fsm_refuse(o, "a check tests a site that would take over, and %s is the primary: name another with --site",
                   state_site_name(s, in->to));
    if (o->status != STATUS_OK)
        return;
    begin_operation(s, svc, c);
    svc->operation.state = OPERATION_WORKING;
    plan_runbook(s, &svc->operation, in->runbook);
    fsm_drill_part_began(s, svc);
    if (text_equal(in->runbook, svc->config.on_abort))
        stand_down_owe_undo(svc, in->to, false);
    (void)text_copy(svc->operation.argument, sizeof svc->operation.argument, in->argument);
    o->value = s->applied_index;
    event_add(s, FACT_RUNBOOK, in->service, in->to, o->value, "%s\t%s\t%s", in->runbook, c->who, in->reason);
    fsm_ask_people(s, svc);
}

void fsm_operation_start(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_operation_start *in = &c->operation_start;
    struct service *svc = fsm_service(s, in->service, o);
    bool automatic = in->kind == OPERATION_FAILOVER;
    uint32_t overrides = automatic ? 0 : in->overrides;
    struct phrase objection;
    const char *why;
    uint32_t no;

    if (svc == NULL)
        return;
    if ((in->kind == OPERATION_TAKEOVER || in->kind == OPERATION_RUNBOOK) && switchover_awaits_server(svc, s->now_ms)) {
        fsm_refuse(
            o, "the primary of %s is starting again after an aborted switchover: wait until it serves, at most %d s",
            svc->config.name, SERVER_RETURNS_MS / 1000);
        return;
    }
    if (in->kind == OPERATION_TAKEOVER) {
        start_takeover(s, svc, c, o);
        return;
    }
    if (in->kind == OPERATION_RUNBOOK) {
        start_runbook(s, svc, c, o);
        return;
    }
    /* Before the gates: they would advise to force what a switchover does not need. */
    if (in->kind == OPERATION_PROMOTE && switchover_or_promotion(s, in->service, overrides, &objection) != in->kind) {
        fsm_refuse(o, "the primary serves, which the node that was asked did not know: ask again, or ask another node");
        return;
    }
    no = gates_check(s, in->service, in->to, in->kind, overrides, s->now_ms);
    if (no != 0 && svc->primary != SITE_NONE) { /* without a primary, no advice of a gate would help */
        refuse_gates(s, in->service, in->to, no, o);
        return;
    }
    why = start_refused(s, in);
    if (why != NULL) {
        fsm_refuse(o, "%s", why);
        return;
    }
    if (in->kind == OPERATION_SWITCHOVER && (switchover_target_refused(s, in->service, in->to, &objection) ||
                                             switchover_refused(s, in->service, &objection))) {
        fsm_refuse(o, "%s", phrase_say(objection).text);
        return;
    }
    fsm_drill_meets(s, svc, in);
    if (operation_active(&svc->operation))
        supersede(s, svc);
    begin_operation(s, svc, c);
    svc->gates_noted = 0;
    o->value = s->applied_index;
    if (automatic && svc->config.mode == MODE_PROPOSE) {
        svc->operation.state = OPERATION_PROPOSED;
        event_add(s, FACT_PROPOSED, in->service, in->to, o->value, "%s", state_site_name(s, in->from));
        return;
    }
    event_add(s, FACT_OPERATION_STARTED, in->service, in->to, o->value, "%s\t%s\t%s\t%s", operation_kind_word(in->kind),
              state_site_name(s, in->from), c->who, svc->operation.reason);
    if (in->kind == OPERATION_SWITCHOVER) {
        svc->operation.state = OPERATION_PREPARING;
        plan_early(s, &svc->operation);
        plan_prepare(&svc->operation);
        fsm_ask_people(s, svc);
        return; /* fsm_step_result() goes on when `prepare` is done */
    }
    (void)operation_move(&svc->operation, OPERATION_EV_START);
    fsm_begin_fencing(s, svc);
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
    no = gates_check_approval(s, &svc->operation);
    if (no != 0) {
        refuse_gates(s, svc->operation.service, svc->operation.to, no, o);
        return;
    }
    (void)operation_move(&svc->operation, OPERATION_EV_START);
    svc->operation.started_ms = s->now_ms;
    event_add(s, FACT_APPROVED, svc->operation.service, svc->operation.to, svc->operation.id, "%s\t%s", c->who,
              c->operation_approve.reason);
    fsm_begin_fencing(s, svc);
}

/* An abort ends a running fence agent, but its order may have arrived already. Without this alarm nobody would know why the machine is off. */
static void tell_of_machines(struct state *s, const struct operation *op)
{
    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++)
        if ((run->step == STEP_SWITCH_OFF || run->step == STEP_WATCHDOG) && run->attempt > 0)
            event_add(
                s, run->step == STEP_SWITCH_OFF && run->state == RUN_DONE ? FACT_MACHINE_OFF : FACT_MACHINE_MAYBE_OFF,
                op->service, run->site, op->id, "");
}

const char *fsm_abort(struct state *s, struct service *svc, const char *who, struct phrase reason)
{
    const char *why = operation_move(&svc->operation, OPERATION_EV_ABORT);

    if (why != NULL)
        return why;
    event_add(s, FACT_ABORTED, svc->operation.service, svc->operation.to, svc->operation.id, "%s\t%s", who,
              reason.facts);
    if (svc->operation.state == OPERATION_ABORTED) { /* no server was touched */
        end_at_once(s, svc, phrase_of(PHRASE_FOR_ABORT, ""));
        return NULL;
    }
    certificate_void_for_abort(&svc->proof, &svc->lease); /* first this entry, then the world is touched */
    tell_of_machines(s, &svc->operation);
    plan_undo(s, &svc->operation);
    fsm_settle(s, svc);
    fsm_drill_operation_ended(s, svc); /* a simulated loss must not last until a dead standby is reconnected */
    return NULL;
}

void fsm_operation_abort(struct state *s, const struct command *c, struct outcome *o)
{
    struct service *svc = fsm_operation(s, c->operation_abort.operation, o);
    const char *why;

    if (svc == NULL || svc->operation.state == OPERATION_UNDOING) /* it was aborted already */
        return;
    why = fsm_abort(s, svc, c->who, phrase_quote(c->operation_abort.reason));
    if (why != NULL && svc->operation.kind == OPERATION_TAKEOVER)
        why = "a takeover moves nothing and cannot be undone; to end it, coordctl skip its open steps";
    if (why != NULL)
        fsm_refuse(o, "operation %" PRIu64 ": %s", svc->operation.id, why);
}

/* This usually arrives after the operation has ended, so its copy among the incidents is updated, too. */
void fsm_followed(struct state *s, const struct command *c, struct outcome *o)
{
    static const enum fact facts[FOLLOWED_COUNT] = {
        [FOLLOWED_DNS] = FACT_NAMES_MOVED, [FOLLOWED_REQUESTS] = FACT_REQUESTS_MOVED
    };
    const struct command_followed *in = &c->followed;
    struct service *svc = fsm_service(s, in->service, o);
    struct operation *kept;

    if (svc == NULL)
        return;
    if (in->operation != svc->operation.id || !service_awaits(svc, in->what)) {
        fsm_refuse(o, "this is recorded already, or another operation has begun");
        return;
    }
    svc->operation.followed_ms[in->what] = s->now_ms;
    kept = state_incident(s, svc->operation.id);
    if (kept != NULL)
        kept->followed_ms[in->what] = s->now_ms;
    event_add(s, facts[in->what], in->service, svc->operation.to, svc->operation.id, "%s", in->detail);
}
