#include "core/switchover.h"

#include "core/gates.h"
#include "core/plan.h"
#include "core/promotion.h"
#include "core/stand_down.h"
#include "core/verdict.h"

#define CHECK_TRIES 30   /* as PHRASE_WAIT_CHECK_SITE says */
#define REFUSES_S_MAX 10 /* after refusing writes for this long, give up and restart the old primary */

/* The `promote` run, if pg_promote has not finished at the primary. Its server is then still a standby, and could not report where its WAL ends. */
static const struct step_run *unfinished_promotion(const struct service *svc)
{
    const struct step_run *promote = operation_run(&svc->operation, STEP_PROMOTE, svc->primary);

    return promote != NULL && !run_ended(promote) ? promote : NULL;
}

bool switchover_refused(const struct state *s, service_id service, struct phrase *why)
{
    const struct service *svc = &s->services[service];

    if (!service_enforced(svc))
        *why = phrase_of(PHRASE_NOT_ENFORCED, "");
    else if (svc->primary == SITE_NONE || !lease_live(&svc->lease) || verdict_accuses_primary(svc))
        *why = phrase_of(PHRASE_NOT_SERVING, "");
    else if (unfinished_promotion(svc) != NULL)
        *why = phrase_of(PHRASE_NOT_PROMOTED, "");
    else if (!state_heard(s, svc->lease.holder))
        *why = phrase_of(PHRASE_HOLDER_SILENT, "");
    else if (opinion_fails(service_opinion(s, svc, svc->primary, svc->lease.holder)))
        *why = phrase_of(PHRASE_HOLDER_SEES_NO_WRITE, "");
    else
        return false; /* also if the node has just started and has no opinion yet: the lease is trusted */
    return true;
}

enum operation_kind switchover_or_promotion(const struct state *s, service_id service, uint32_t overrides,
                                            struct phrase *why)
{
    bool cannot_wait = (overrides & (1u << GATE_GAP | 1u << GATE_STANDBY)) != 0;

    return cannot_wait || switchover_refused(s, service, why) ? OPERATION_PROMOTE : OPERATION_SWITCHOVER;
}

static bool leaves_no_standby(const struct state *s, service_id service, site_id to, struct phrase *why)
{
    const struct service *svc = &s->services[service];
    node_id shut_out = 0;

    if (svc->config.replication != REPLICATION_SYNC)
        return false;
    for (unsigned i = 0; i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;

        if (site == to || !service_site_heard(s, svc, site))
            continue;
        shut_out = svc->views[site].executor;
        if (!opinion_shut_out(service_opinion(s, svc, to, shut_out)))
            return false;
    }
    if (shut_out != 0 && service_own_opinion(s, svc, to)->word == OPINION_FAILED) /* then the network is not to blame */
        *why = phrase_of(PHRASE_TARGET_STOPPED, "%s", state_site_name(s, to));
    else if (shut_out != 0)
        *why = phrase_of(PHRASE_NONE_WOULD_FOLLOW, "%s\t%s", state_site_name(s, to), state_node_name(s, shut_out));
    return shut_out != 0;
}

bool switchover_target_refused(const struct state *s, service_id service, site_id to, struct phrase *why)
{
    return stand_down_pending(s, service, to, why) || leaves_no_standby(s, service, to, why);
}

bool switchover_target_ready(const struct state *s, service_id service)
{
    const struct operation *op = &s->services[service].operation;

    return (gates_check(s, service, op->to, op->kind, op->overrides, s->now_ms) & 1u << GATE_READY) == 0;
}

bool switchover_ends_server(const struct service *svc, site_id site)
{
    const struct operation *op = &svc->operation;

    return op->kind == OPERATION_SWITCHOVER && op->from == site &&
           (op->state == OPERATION_RUNNING || op->state == OPERATION_PROMOTED || op->state == OPERATION_DONE);
}

bool switchover_ended_server(const struct state *s, service_id service, site_id site)
{
    const struct site_view *view = &s->services[service].views[site];

    return view->unreceived_ms != 0 && view->unreceived_ms <= view->switched_ms;
}

bool switchover_undone(const struct service *svc)
{
    const struct operation *op = &svc->operation;
    const struct step_run *fence = operation_run(op, STEP_FENCE, op->from);

    return op->kind == OPERATION_SWITCHOVER && op->state == OPERATION_ABORTED && fence != NULL && fence->attempt > 0;
}

bool switchover_awaits_server(const struct service *svc, int64_t now_ms)
{
    return switchover_undone(svc) && now_ms - svc->operation.ended_ms < SERVER_RETURNS_MS &&
           (!lease_live(&svc->lease) || verdict_accuses_primary(svc));
}

bool switchover_site_is_lost(const struct service *svc)
{
    const struct site_view *view = &svc->views[svc->operation.from];

    return view->verdict == VERDICT_DOWN && evidence_has(view->evidence, KIND_NODE);
}

bool switchover_keeps_writes(const struct service *svc, int64_t now_ms)
{
    return switchover_awaits_server(svc, now_ms) && !svc->partner.in_sync &&
           operation_run(&svc->operation, STEP_FENCE, svc->operation.from)->state == RUN_DONE &&
           !switchover_site_is_lost(svc);
}

bool switchover_owns_shutdown(const struct service *svc)
{
    return switchover_undone(svc) && svc->lease.epoch == svc->operation.old_epoch;
}

bool switchover_returns_server(const struct state *s, service_id service, site_id site)
{
    const struct service *svc = &s->services[service];
    bool moves_nothing = svc->operation.kind == OPERATION_RUNBOOK || svc->operation.kind == OPERATION_TAKEOVER;
    bool ended = switchover_ended_server(s, service, site) && (moves_nothing || switchover_ends_server(svc, site));
    const struct step_run *promote = unfinished_promotion(svc);

    return svc->primary != site && ended && (verdict_accuses_primary(svc) || (promote != NULL && promote->attempt > 1));
}

/* Nobody has noticed the move yet, so it is cheap to give up. Only the checks are tried again, which gives a person the time to mend or skip them. */
static bool has_no_try_left(const struct step_run *run)
{
    if (run->step == STEP_CHECK_SITE)
        return run->attempt >= CHECK_TRIES;
    return (run->step == STEP_CATCH_UP || run->step == STEP_PREPARE) && run->attempt > 0;
}

static const struct step_run *failed_preparation(const struct operation *op)
{
    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++)
        if (run->state == RUN_PENDING && has_no_try_left(run))
            return run;
    return NULL;
}

bool switchover_fails(const struct state *s, const struct operation *op, int64_t waited_us, struct phrase *why)
{
    const struct service *svc = &s->services[op->service];
    const struct step_run *failed = failed_preparation(op);
    const struct step_run *fence = operation_run(op, STEP_FENCE, op->from);
    struct plan_wait wait;

    if (op->state == OPERATION_RUNNING && promotion_candidate(s, op, why) != SITE_NONE)
        return false;
    if (op->state == OPERATION_PREPARING && switchover_refused(s, op->service, why))
        return true;
    if (promotion_lacks_too_much(s, op))
        return true; /* `why` is from promotion_candidate() */
    if (service_site_lost(s, &s->services[op->service], op->to))
        *why = phrase_of(PHRASE_TARGET_LOST, "%s", state_site_name(s, op->to));
    else if (op->state == OPERATION_PREPARING && leaves_no_standby(s, op->service, op->to, why))
        return true;
    else if (failed != NULL)
        *why = phrase_of(PHRASE_NOT_PREPARED, "%s\t%s", state_site_name(s, failed->site), failed->detail.facts);
    else if (fence != NULL && !run_ended(fence) && !state_heard(s, svc->lease.holder))
        *why = phrase_of(PHRASE_FENCER_SILENT, "%s", state_site_name(s, op->from));
    else if (waited_us > REFUSES_S_MAX * INT64_C(1000000)) {
        plan_wait(s, op, &wait);
        *why = phrase_of(PHRASE_REFUSED_TOO_LONG, "%d\t%s", REFUSES_S_MAX, wait.what.facts);
    } else
        return false;
    return true;
}
