#include "core/rival.h"

#include "core/event.h"
#include "core/verdict.h"

/* After the ttl. A restart of PostgreSQL or an election is over sooner, and nobody breaks the glass so fast. */
#define AWAY_MS 10000
/* When a partition heals, the primary may renew its lease before any probe has reached the rival. */
#define JUST_BACK_MS 60000
/* A greater gap is that to another generation, whose epochs this one must never reach. */
#define FORGOTTEN_EPOCHS_MAX (GENERATION_EPOCHS / 10)

bool rival_primary_is_away(const struct service *svc, int64_t now_ms)
{
    return svc->renewed_ms != 0 && svc->renewed_ms < now_ms - AWAY_MS - svc->lease.ttl_ms;
}

void rival_on_lease(const struct state *s, struct service *svc)
{
    if (svc->mark.lsn != 0 && rival_primary_is_away(svc, s->now_ms)) /* a new primary was not away */
        svc->returned_ms = s->now_ms;
}

/* 0: no node that is heard finds the glass broken there. */
static uint32_t glass_timeline(const struct state *s, const struct site_view *view)
{
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (s->members[i].heard && view->opinions[i].glass_timeline != 0)
            return view->opinions[i].glass_timeline;
    return 0;
}

static bool runs_as_primary(const struct state *s, const struct site_view *view)
{
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (s->members[i].heard && opinion_runs_as_primary(&view->opinions[i]))
            return true;
    return false;
}

bool rival_may_be_forgotten(const struct state *s, const struct service *svc)
{
    return svc->primary != SITE_NONE && service_lease_predates_recovery(s, svc);
}

bool rival_had_later_lease(const struct service *svc, site_id site, const struct opinion *o)
{
    return o->later_epoch > svc->lease.epoch && o->later_epoch > svc->views[site].forgotten_epoch &&
           mark_branched(&svc->mark, o->later_timeline);
}

bool rival_is_orphaned(const struct state *s, const struct service *svc, site_id site)
{
    return s->generation_index != 0 && svc->views[site].executor == 0 && runs_as_primary(s, &svc->views[site]);
}

bool rival_is_unclosed(const struct state *s, const struct service *svc, site_id site)
{
    return svc->views[site].unclosed && !service_site_heard(s, svc, site) && runs_as_primary(s, &svc->views[site]);
}

bool rival_is_open(const struct state *s, const struct service *svc, site_id site)
{
    const struct opinion *own = service_own_opinion(s, svc, site);

    if (site >= SITES_MAX || site == svc->primary || svc->primary == SITE_NONE)
        return false;
    return glass_timeline(s, &svc->views[site]) != 0 || rival_is_orphaned(s, svc, site) ||
           rival_is_unclosed(s, svc, site) ||
           (service_site_heard(s, svc, site) && own->role == ROLE_PRIMARY && own->obstacle == OBSTACLE_OPEN);
}

/* A file that was forgotten at an old primary must not stop the service. That server is on an earlier timeline. */
static bool stands_in(const struct state *s, const struct service *svc, uint32_t timeline)
{
    bool just_back = svc->returned_ms != 0 && svc->returned_ms > s->now_ms - JUST_BACK_MS;

    if (rival_may_be_forgotten(s, svc))
        return service_enforced(svc);
    return service_enforced(svc) && mark_branched(&svc->mark, timeline) &&
           (rival_primary_is_away(svc, s->now_ms) || just_back);
}

/* `timeline` is an opinion's glass_timeline. */
static void note(struct state *s, service_id service, site_id site, uint32_t timeline)
{
    struct service *svc = &s->services[service];
    struct site_view *view = &svc->views[site];

    if (!view->rival)
        event_add(s, FACT_RIVAL, service, site, 0, "");
    view->rival = true;
    svc->leave_due &= (uint8_t) ~(1u << site); /* `on_leave` may drop data there, so a person starts it */
    if (!view->stands_in && stands_in(s, svc, timeline)) {
        view->stands_in = true;
        mark_seen(&svc->mark, timeline);
        event_add(s, FACT_STAND_IN, service, site, 0, "%s", state_site_name(s, svc->primary));
    }
}

/* A primary that has served for long has writes of its own, and is not closed later for the same news.
 * The next epoch must be above the forgotten one, which the guards and DNS remember. */
static void note_forgotten(struct state *s, service_id service, site_id site, bool serves)
{
    struct service *svc = &s->services[service];
    struct site_view *view = &svc->views[site];

    for (const struct opinion *o = view->opinions; o < view->opinions + NODES_MAX; o++) {
        if (!rival_had_later_lease(svc, site, o))
            continue;
        if (stands_in(s, svc, o->later_timeline))
            note(s, service, site, o->later_timeline);
        else if (!serves)
            continue;
        view->forgotten_epoch = o->later_epoch;
        mark_seen(&svc->mark, o->later_timeline);
        if (o->later_epoch > s->epoch_counter && o->later_epoch - s->epoch_counter < FORGOTTEN_EPOCHS_MAX)
            s->epoch_counter = o->later_epoch;
    }
}

/* The server was rebuilt. What a node saw there before it died must not make it a stand-in again. */
static void forget_later_lease(struct site_view *view)
{
    view->forgotten_epoch = 0;
    for (unsigned i = 0; i < NODES_MAX; i++)
        view->opinions[i].later_epoch = 0;
}

/* A node that has just started is not heard yet, and its report counts all the same. */
void rival_on_opinion(struct state *s, const struct command_opinion *in, const struct opinion *last)
{
    struct service *svc = &s->services[in->service];
    struct site_view *view = &svc->views[in->site];
    const struct opinion *now = &in->opinion;
    bool own = in->node == view->executor;
    /* Its guard may have been open while there was no leader to tell. */
    bool left_recovery = own && last->role == ROLE_STANDBY && now->role == ROLE_PRIMARY;

    if (svc->primary == SITE_NONE || in->site == svc->primary)
        return;
    if (left_recovery || now->glass_timeline != 0)
        note(s, in->service, in->site, now->glass_timeline);
    else if (own && now->role == ROLE_STANDBY && now->word == OPINION_UP)
        view->rival = view->stands_in = view->unclosed = false;
    if (own && now->streaming)
        forget_later_lease(view);
}

void rival_follow(struct state *s, service_id service)
{
    struct service *svc = &s->services[service];
    /* Once the primary serves again, its writes are the newer ones. A rival that is closed or lost must not prevent its failover. */
    bool serves =
        lease_live(&svc->lease) && svc->lease.renewed_index == s->applied_index && !verdict_accuses_primary(svc);
    bool doubted = rival_may_be_forgotten(s, svc), promoted = svc->mark.lsn == 0 && !doubted;

    for (unsigned i = 0; i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;
        struct site_view *view = &svc->views[site];

        if (promoted || !service_enforced(svc))
            view->stands_in = false;
        if (site == svc->primary)
            view->unclosed = false;
        if (rival_is_open(s, svc, site))
            note(s, service, site, glass_timeline(s, view));
        else if (doubted && site != svc->primary && runs_as_primary(s, view))
            note(s, service, site, service_own_opinion(s, svc, site)->later_timeline);
        else if (serves || site == svc->primary)
            view->rival = false;
        if (site != svc->primary)
            note_forgotten(s, service, site, serves);
    }
}

bool rival_may_serve(const struct service *svc, int64_t now_ms)
{
    if (!service_enforced(svc)) /* nobody stands in then */
        return rival_besides(svc, SITE_NONE) != SITE_NONE;
    return rival_stand_in(svc) != SITE_NONE || rival_primary_is_away(svc, now_ms);
}

site_id rival_besides(const struct service *svc, site_id target)
{
    for (site_id site = 0; site < SITES_MAX; site++)
        if (svc->views[site].rival && site != target)
            return site;
    return SITE_NONE;
}

site_id rival_open_besides(const struct state *s, const struct service *svc, site_id target)
{
    for (site_id site = 0; site < SITES_MAX; site++)
        if (svc->views[site].rival && site != target && rival_is_open(s, svc, site))
            return site;
    return SITE_NONE;
}

site_id rival_stand_in(const struct service *svc)
{
    site_id found = SITE_NONE;

    for (site_id site = 0; site < SITES_MAX; site++)
        if (svc->views[site].stands_in &&
            (found == SITE_NONE || svc->views[site].forgotten_epoch > svc->views[found].forgotten_epoch))
            found = site;
    return found;
}

site_id rival_open_stand_in(const struct state *s, const struct service *svc)
{
    for (site_id site = 0; site < SITES_MAX; site++)
        if (svc->views[site].stands_in && rival_is_open(s, svc, site))
            return site;
    return SITE_NONE;
}

bool rival_may_be_newer(const struct state *s, const struct service *svc, site_id site)
{
    const struct opinion *own = service_own_opinion(s, svc, site);

    return site != svc->primary && own->role == ROLE_PRIMARY && mark_branched(&svc->mark, own->later_timeline);
}
