#include "core/first_lease.h"

site_id first_lease_awaited(const struct state *s, const struct service *svc, const struct service_config *config)
{
    for (unsigned i = 0; i < config->site_count; i++) {
        site_id site = config->sites[i].site;

        if (site != config->primary &&
            (!service_site_heard(s, svc, site) || service_own_opinion(s, svc, site)->role != ROLE_STANDBY))
            return site;
    }
    return SITE_NONE;
}

site_id first_lease_rival(const struct state *s, const struct service *svc, const struct service_config *config)
{
    for (unsigned i = 0; i < config->site_count; i++) {
        site_id site = config->sites[i].site;
        const struct opinion *own = service_own_opinion(s, svc, site);

        if (site != config->primary && own->role == ROLE_PRIMARY && own->word == OPINION_UP)
            return site;
    }
    return SITE_NONE;
}

const char *first_lease_objection(const struct state *s, const struct service *svc, const struct service_config *config,
                                  bool armed, bool paused)
{
    bool enforces = config->mode != MODE_SHADOW && armed && !paused;

    if (svc->primary != SITE_NONE || enforces == service_enforced(svc))
        return NULL;
    if (first_lease_rival(s, svc, config) != SITE_NONE)
        return enforces
                   ? "another site's server is no standby, so the primary would get no lease and refuse writes: see "
                     "coordctl status"
                   : "another site's server was no standby when last seen, so that may open a second primary: see "
                     "coordctl status";
    /* A new service may be armed before its nodes have spoken. `coordctl arm` warns of that. */
    if (enforces && svc->armed && first_lease_awaited(s, svc, config) != SITE_NONE)
        return "a site is not yet seen to be a standby, so the primary would get no lease and refuse writes: see "
               "coordctl status";
    if (enforces && obstacle_is_doubt(service_own_opinion(s, svc, config->primary)->obstacle))
        return "the server under local: at the primary's site has not answered at that site's address, so it would get "
               "no lease and refuse writes: see coordctl status";
    return NULL;
}
