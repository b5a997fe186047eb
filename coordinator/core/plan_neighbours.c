/* Whether the machine of a service's primary must stay on, because other services need it. */
#include "core/plan.h"

#include "core/partner.h"
#include "core/verdict.h"

/* The service's primary may be taking writes. It does so without a lease, for as long as its server answers, if the service is paused or in shadow, the
 * glass is broken, or the server enforces nothing. In a switchover it has no lease either, but still has to send its last WAL. */
static bool may_serve(const struct service *svc)
{
    bool needs_no_lease = !service_enforced(svc) || !svc->lease.enforcement.enforcing || service_vetoed(svc);

    if (svc->operation.state == OPERATION_RUNNING && svc->operation.kind == OPERATION_SWITCHOVER)
        return true;
    return lease_live(&svc->lease) || (needs_no_lease && !verdict_accuses(svc->views[svc->lease.site].verdict));
}

/* The service's writes would stop without the standby beside `node`. */
static bool needs_partner_at(const struct state *s, const struct service *svc, node_id node)
{
    return partner_strict(svc) && svc->partner.in_sync && !partner_is_overdue(svc) && lease_live(&svc->lease) &&
           svc->views[svc->partner.site].executor == node && state_heard(s, node);
}

/* A service that is not enforced takes writes also before its first lease. Its executor may be a node on another host. */
static bool serves_unleased_at(const struct state *s, const struct service *svc, node_id node)
{
    site_id site = svc->config.primary;

    return svc->primary == SITE_NONE && !service_enforced(svc) && svc->views[site].executor == node &&
           service_own_opinion(s, svc, site)->obstacle != OBSTACLE_NO_SOCKET && verdict_takes_logins(s, svc, site);
}

bool plan_machine_serves_others(const struct state *s, const struct service *svc)
{
    node_id node = svc->lease.holder;

    for (const struct service *other = s->services; other < s->services + s->service_end; other++)
        if (other->present && other != svc &&
            (other->lease.holder == node ? may_serve(other)
                                         : needs_partner_at(s, other, node) || serves_unleased_at(s, other, node)))
            return true;
    return false;
}

bool plan_failover_needs_holder(const struct state *s, const struct service *svc)
{
    return !svc->config.accept_vm_pause && !svc->partner.in_sync && plan_machine_serves_others(s, svc);
}
