/* What speaks against the server beside this node: it may be a copy or another service's, lack writes, or have been open without a lease. */
#include "node/holder_parts.h"

#define SILENCES 2 /* missed answers before the guard counts as silent: one may be a short stall */

bool holder_opened_by_log(const struct lease *lease, instance_id instance)
{
    return lease->instance_count > 0 && lease->instances[lease->instance_count - 1] == instance;
}

/* Another service at this site has a database with the same system identifier as this server's. Before a rewind it is enough that it might have: a service that
 * has never had a lease has no known identifier. */
static bool is_shared(const struct holder *h, const struct state *s, service_id service, site_id site)
{
    uint64_t system = h->services[service].identity.system;

    for (unsigned i = 0; system != 0 && i < s->service_end; i++) {
        const struct service *other = &s->services[i];

        if (i != service && other->present &&
            (other->mark.system == system || h->services[i].identity.system == system ||
             (other->mark.system == 0 && h->services[service].to_be_rewritten)) &&
            service_config_site(&other->config, site) != NULL)
            return true;
    }
    return false;
}

/* The last lease was for another directory or another node, and its server may still be open. A lease for this server would say nothing about that one. The
 * directory alone does not tell: it has the same identity on a cloned disk. */
static bool may_be_a_copy(const struct holder *h, const struct service *svc, const struct identity *id, site_id site)
{
    const struct enforcement *last = &svc->lease.enforcement;

    if (svc->primary != site || id->instance == 0 || (service_enforced(svc) && last->enforcing))
        return false;
    return svc->lease.holder != h->self || (last->instance != 0 && last->directory != id->directory);
}

/* The node's file may list a copy or another service's server under this name, and the system identifier would not show that. Then the service's address decides.
 * The directory of the last lease needs no probe, so that a primary is opened at once after a restart. */
static enum obstacle doubt(const struct holder *h, const struct state *s, service_id service, site_id site)
{
    const struct identity *id = &h->services[service].identity;
    const struct lease *lease = &s->services[service].lease;
    bool copy = may_be_a_copy(h, &s->services[service], id, site);

    if (id->match == IDENTITY_SAME || !(copy || is_shared(h, s, service, site)))
        return OBSTACLE_NONE;
    if (id->match == IDENTITY_OTHER)
        return OBSTACLE_OTHER_SERVICE;
    return !copy && lease->site == site && id->directory != 0 && id->directory == lease->enforcement.directory
               ? OBSTACLE_NONE
               : OBSTACLE_UNCONFIRMED;
}

void holder_on_probe(struct holder *h, service_id service, instance_id instance)
{
    identity_on_probe(&h->services[service].identity, instance);
}

/* A server that has not answered in this directory is taken to hold the service's database: coord-rejoin refuses any other by itself. */
void holder_on_directory(struct holder *h, const struct state *s, service_id service, directory_id directory)
{
    const struct service *svc = &s->services[service];
    struct holder_service *hs = &h->services[service];
    site_id site = holder_site(h, s, svc);
    enum obstacle doubted;

    if (site == SITE_NONE || directory == svc->views[site].led_in)
        return;
    if (directory != hs->identity.directory)
        hs->identity = (struct identity){ .system = svc->mark.system, .directory = directory };
    hs->to_be_rewritten = true;
    doubted = doubt(h, s, service, site);
    if (doubted != OBSTACLE_NONE)
        hs->obstacle = doubted;
}

bool holder_doubts(const struct holder *h, service_id service)
{
    return obstacle_is_doubt(holder_obstacle(h, service));
}

/* No earlier lease says which server is the service's, and the one at the address may be open, or lack lease_guard. Only the lease waits: a bypass does not, or a
 * probe that cannot log in would close a primary in shadow. */
bool holder_awaits_first_probe(const struct holder *h, const struct state *s, service_id service)
{
    return s->services[service].primary == SITE_NONE && h->services[service].identity.match != IDENTITY_SAME;
}

/* The mistake may as well be in the services file, and that must not close a primary. So a server that holds the lease keeps it. */
bool holder_leaves_alone(const struct holder *h, const struct state *s, service_id service)
{
    const struct lease *lease = &s->services[service].lease;

    return holder_doubts(h, service) &&
           !(lease_live(lease) && holder_opened_by_log(lease, h->services[service].identity.instance));
}

/* A person may promote a primary that has come up as a standby. Its position on the new timeline says nothing, but this life of the server still holds all that it
 * had replayed. So that earlier position is reported until the log knows the life. */
struct holding holder_holding(const struct mark *mark, const struct holder_guard *guard)
{
    struct holding earlier = guard->replayed;

    if (mark_objection(mark, &guard->holding, guard->instance) == OBSTACLE_NONE ||
        mark_objection(mark, &earlier, guard->instance) != OBSTACLE_NONE)
        return guard->holding;
    earlier.in_recovery = true; /* the mark learns the life, and keeps its position */
    return earlier;
}

static enum obstacle objection(const struct holder_service *hs, const struct mark *mark,
                               const struct holder_guard *guard)
{
    struct holding has = holder_holding(mark, guard);
    enum obstacle by_mark = mark_objection(mark, &has, guard->instance);

    return by_mark == OBSTACLE_NONE && hs->overtaken != 0 && hs->overtaken == guard->instance ? OBSTACLE_LACKS
                                                                                              : by_mark;
}

static bool open_would_be_news(const struct holder *h, const struct state *s, const struct service *svc)
{
    return svc->lease.holder == h->self && svc->lease.enforcement.enforcing &&
           service_opinion(s, svc, svc->lease.site, h->self)->obstacle != OBSTACLE_OPEN;
}

void holder_was_open(struct holder *h, const struct state *s, service_id service)
{
    if (!open_would_be_news(h, s, &s->services[service]))
        return;
    h->services[service].open_untold = true;
    h->services[service].obstacle = OBSTACLE_OPEN;
}

/* People break the glass when there is no log. The server may crash, or be restarted without the file, before any renewal has told of it. */
static void remember_open_guard(struct holder *h, const struct state *s, service_id service,
                                const struct holder_guard *guard)
{
    const struct service *svc = &s->services[service];
    struct holder_service *hs = &h->services[service];

    if (!open_would_be_news(h, s, svc))
        hs->open_untold = false;
    else if (guard != NULL && guard->bypass && guard->instance != svc->lease.enforcement.instance)
        hs->open_untold = true; /* the glass breaks only at a start */
}

void holder_find_obstacle(struct holder *h, const struct state *s, service_id service, site_id site,
                          const struct holder_guard *guard)
{
    const struct service *svc = &s->services[service];
    struct holder_service *hs = &h->services[service];
    enum obstacle doubted;

    hs->silences = guard == NULL ? hs->silences + 1 : 0;
    remember_open_guard(h, s, service, guard);
    if (guard == NULL && hs->silences < SILENCES)
        return;
    hs->timeline = guard != NULL ? guard->holding.timeline : 0;
    if (guard != NULL && guard->instance != 0)
        identity_on_guard(&hs->identity, guard->holding.system, guard->instance, guard->directory);
    doubted = doubt(h, s, service, site);
    if (doubted != OBSTACLE_NONE) /* also while the server is stopped */
        hs->obstacle = doubted;
    else if (hs->open_untold)
        hs->obstacle = OBSTACLE_OPEN;
    else if (guard == NULL)
        hs->obstacle = OBSTACLE_SILENT;
    else if (guard->obstacle != OBSTACLE_NONE)
        hs->obstacle = guard->obstacle;
    else if (guard->bypass && svc->primary != site && svc->primary != SITE_NONE)
        hs->obstacle = OBSTACLE_OPEN;
    else
        hs->obstacle = objection(hs, &svc->mark, guard);
    /* Lacking writes is no obstacle for an old primary, which an operator may choose anyway, nor for a server that is still replaying after a crash. */
    if (hs->obstacle == OBSTACLE_LACKS && (svc->primary != site || !service_enforced(svc) || guard->in_recovery))
        hs->obstacle = OBSTACLE_NONE;
    /* The lease needs no login, a promotion does. */
    if (hs->obstacle == OBSTACLE_NONE && guard->login != OBSTACLE_UNKNOWN && svc->primary != site)
        hs->obstacle = guard->login;
}

enum obstacle holder_obstacle(const struct holder *h, service_id service)
{
    return h->services[service].local ? h->services[service].obstacle : OBSTACLE_NO_SOCKET;
}
