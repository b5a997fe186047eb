#include "core/switchover.h"

#include "base/text.h"
#include "core/plan.h"
#include "core/promotion.h"
#include "core/verdict.h"

#define REFUSES_S_MAX 10 /* after refusing writes for this long, give up and restart the old primary */

/* The `promote` run, if pg_promote has not finished at the primary. Its server is then still a standby, and could not report where its WAL ends. */
static const struct step_run *unfinished_promotion(const struct service *svc)
{
    const struct step_run *promote = operation_run(&svc->operation, STEP_PROMOTE, svc->primary);

    return promote != NULL && !run_ended(promote) ? promote : NULL;
}

const char *switchover_objection(const struct state *s, service_id service)
{
    const struct service *svc = &s->services[service];
    const struct opinion *own;

    if (!service_enforced(svc))
        return "it is paused, in shadow or not armed, so nothing would stop writes at its primary";
    if (svc->primary == SITE_NONE || !lease_live(&svc->lease) || verdict_accuses(svc->views[svc->primary].verdict))
        return "the primary does not serve";
    if (unfinished_promotion(svc) != NULL)
        return "the primary is not promoted yet";
    if (!state_heard(s, svc->lease.holder))
        return "the node beside the primary is not in contact";
    own = &svc->views[svc->primary].opinions[state_member_slot(s, svc->lease.holder)];
    return opinion_fails(own) ? "the node beside the primary does not see it write"
                              : NULL; /* a node that has just started has no opinion yet: trust the lease */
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

    return svc->primary != site && ended &&
           (verdict_accuses(svc->views[svc->primary].verdict) || (promote != NULL && promote->attempt > 1));
}

bool switchover_target_lost(const struct state *s, const struct operation *op)
{
    const struct site_view *view = &s->services[op->service].views[op->to];

    return !state_heard(s, view->executor) ||
           view->opinions[state_member_slot(s, view->executor)].word == OPINION_FAILED;
}

bool switchover_fails(const struct state *s, const struct operation *op, int64_t waited_us, char *why,
                      size_t capacity_bytes)
{
    const struct service *svc = &s->services[op->service];
    const struct step_run *prepare = operation_run(op, STEP_PREPARE, op->from);
    const struct step_run *fence = operation_run(op, STEP_FENCE, op->from);
    const char *objection = op->state == OPERATION_PREPARING ? switchover_objection(s, op->service) : NULL;
    struct plan_wait wait;

    if (op->state == OPERATION_RUNNING && promotion_candidate(s, op, why, capacity_bytes) != SITE_NONE)
        return false;
    if (promotion_lacks_too_much(s, op))
        return true; /* `why` says how much */
    if (objection != NULL)
        text_set(why, capacity_bytes, "%s", objection);
    else if (switchover_target_lost(s, op))
        text_set(why, capacity_bytes, "%s does not answer", state_site_name(s, op->to));
    else if (prepare->state == RUN_PENDING && prepare->attempt > 0)
        text_set(why, capacity_bytes, "%s is not ready for it: %s", state_site_name(s, op->from),
                 phrase_say(prepare->detail).text);
    else if (fence != NULL && !run_ended(fence) && !state_heard(s, svc->lease.holder))
        text_set(why, capacity_bytes, "the node beside %s does not answer", state_site_name(s, op->from));
    else if (waited_us > REFUSES_S_MAX * INT64_C(1000000)) {
        plan_wait(s, op, &wait);
        text_set(why, capacity_bytes, "writes were refused for %d s, and it still waited for %s", REFUSES_S_MAX,
                 wait.what);
    } else
        return false;
    return true;
}
