#include "core/rival.h"

#include "core/event.h"
#include "core/verdict.h"

bool rival_is_open(const struct state *s, const struct service *svc, site_id site)
{
    const struct opinion *own = service_own_opinion(s, svc, site);

    return service_site_heard(s, svc, site) && own->role == ROLE_PRIMARY && own->obstacle == OBSTACLE_OPEN;
}

static void note(struct state *s, service_id service, site_id site)
{
    struct site_view *view = &s->services[service].views[site];

    if (!view->rival)
        event_add(s, FACT_RIVAL, service, site, 0, "");
    view->rival = true;
}

void rival_left_recovery(struct state *s, service_id service, site_id site)
{
    site_id primary = s->services[service].primary;

    if (primary != SITE_NONE && site != primary)
        note(s, service, site);
}

void rival_follow(struct state *s, service_id service)
{
    struct service *svc = &s->services[service];
    /* Once the primary serves again, its writes are the newer ones. A rival that is closed or lost must not prevent its failover. */
    bool serves =
        lease_live(&svc->lease) && svc->lease.renewed_index == s->applied_index && !verdict_accuses_primary(svc);

    for (unsigned i = 0; i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;

        if (site != svc->primary && rival_is_open(s, svc, site))
            note(s, service, site);
        else if (serves || site == svc->primary || service_own_opinion(s, svc, site)->role == ROLE_STANDBY)
            svc->views[site].rival = false;
    }
}

site_id rival_besides(const struct service *svc, site_id target)
{
    for (site_id site = 0; site < SITES_MAX; site++)
        if (svc->views[site].rival && site != target)
            return site;
    return SITE_NONE;
}
