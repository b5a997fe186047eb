#include "core/rejoin.h"

#include "core/switchover.h"

/* A standby that was restarted, or whose network was repaired, streams again by itself long before this. */
#define STUCK_MS 60000

static bool sees_it_up(const struct state *s, const struct service *svc, node_id node)
{
    return service_opinion(s, svc, svc->primary, node)->word == OPINION_UP;
}

/* One observer without a path makes the verdict `degraded`, perhaps for days. Then the nodes beside the two servers must both see the primary up. */
static bool seen_to_write(const struct state *s, const struct service *svc, node_id node)
{
    const struct site_view *view = &svc->views[svc->primary];

    return view->verdict == VERDICT_UP || (view->verdict == VERDICT_DEGRADED && state_heard(s, svc->lease.holder) &&
                                           sees_it_up(s, svc, svc->lease.holder) && sees_it_up(s, svc, node));
}

bool rejoin_lacks_path(const struct state *s, const struct service *svc, node_id node)
{
    const struct opinion *its = service_opinion(s, svc, svc->primary, node);

    return lease_live(&svc->lease) && seen_to_write(s, svc, svc->lease.holder) && !seen_to_write(s, svc, node) &&
           opinion_shut_out(its) && !evidence_has(its->kinds_up, KIND_PATH);
}

const char *rejoin_objection(const struct state *s, service_id service, site_id site, node_id node)
{
    const struct service *svc = &s->services[service];
    const struct operation *op = &svc->operation;

    if (!svc->present || site == SITE_NONE || service_config_site(&svc->config, site) == NULL)
        return "the service has no database at this site";
    if (svc->views[site].executor != node)
        return "another node is this site's executor";
    if (!service_enforced(svc))
        return "the service is paused, in shadow or not armed: a person works on it";
    if (svc->primary == SITE_NONE)
        return "the service has had no lease yet, so coord does not know which server has the newest writes";
    if (svc->primary == site)
        return "its server is the service's primary";
    /* After the point of no return only what follows the first write may still be open. An undo promotes nobody, and its reconnect may be waiting for this very server. */
    if (operation_active(op) && !operation_only_follows(op) && op->state != OPERATION_UNDOING)
        return "an operation is under way";
    if (!lease_live(&svc->lease) || svc->lease.site != svc->primary || svc->mark.lsn == 0)
        return "the new primary has no live lease yet, and this server may be needed";
    if (rejoin_lacks_path(s, svc, node))
        return "this node does not reach the new primary: check the network from here to its PostgreSQL";
    if (!seen_to_write(s, svc, node))
        return "the new primary is not seen to write, and this server may be needed";
    return NULL;
}

bool rejoin_announced(const struct state *s, service_id service, site_id site, node_id node)
{
    return service_opinion(s, &s->services[service], site, node)->obstacle == OBSTACLE_REJOINS;
}

enum rejoin_scope rejoin_scope(const struct state *s, service_id service, site_id site, int64_t taken_ms)
{
    const struct site_view *view = &s->services[service].views[site];

    if (view->rejoin_until_ms > s->now_ms && view->rejoin_until_ms != taken_ms)
        return REJOIN_ORDERED;
    if (switchover_ended_server(s, service, site) &&
        service_own_opinion(s, &s->services[service], site)->role != ROLE_STANDBY)
        return REJOIN_ENDED;
    if (view->left_behind)
        return REJOIN_STUCK;
    return view->behind && s->now_ms - view->unreceived_ms >= STUCK_MS ? REJOIN_STUCK : REJOIN_OLD_PRIMARY;
}
