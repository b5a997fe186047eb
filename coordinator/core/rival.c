#include "core/rival.h"

#include "core/event.h"

bool rival_is_open(const struct state *s, const struct service *svc, site_id site)
{
    const struct opinion *own = service_own_opinion(s, svc, site);

    return own->role == ROLE_PRIMARY && own->obstacle == OBSTACLE_OPEN;
}

/* Once the primary serves again, its writes are the newer ones, and a rival that is closed must not prevent its failover. */
static bool is_overtaken(const struct state *s, const struct service *svc, const struct opinion *own)
{
    return own->obstacle != OBSTACLE_OPEN && own->obstacle != OBSTACLE_UNKNOWN && lease_live(&svc->lease) &&
           svc->lease.renewed_index == s->applied_index;
}

void rival_follow(struct state *s, service_id service)
{
    struct service *svc = &s->services[service];

    for (unsigned i = 0; i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;
        struct site_view *view = &svc->views[site];
        const struct opinion *own = service_own_opinion(s, svc, site);

        if (site == svc->primary || own->role == ROLE_STANDBY || is_overtaken(s, svc, own)) {
            view->rival = false;
        } else if (!view->rival && rival_is_open(s, svc, site)) {
            view->rival = true;
            event_add(s, FACT_RIVAL, service, site, 0, "");
        }
    }
}

site_id rival_besides(const struct service *svc, site_id target)
{
    for (site_id site = 0; site < SITES_MAX; site++)
        if (svc->views[site].rival && site != target)
            return site;
    return SITE_NONE;
}
