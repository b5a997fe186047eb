#include "core/standby.h"

#include <inttypes.h>

#include "core/event.h"

bool standby_receives(const struct state *s, const struct service *svc, site_id site)
{
    return service_site_heard(s, svc, site) && service_own_opinion(s, svc, site)->streaming;
}

/* A server whose promotion hangs answers reads, and renews its lease. Either sign of its recovery alone may be old. */
static bool may_write(const struct service *svc, const struct opinion *o)
{
    return o->word == OPINION_UP && !(o->role == ROLE_STANDBY && svc->lease.enforcement.holding.in_recovery);
}

bool standby_primary_writes(const struct state *s, const struct service *svc)
{
    if (svc->primary == SITE_NONE)
        return false;
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (s->members[i].id != 0 && s->members[i].heard && may_write(svc, &svc->views[svc->primary].opinions[i]))
            return true;
    return false;
}

/* Has the primary written for longer than the policy's lag since the site last received? */
static bool missed_too_much(const struct state *s, const struct service *svc, const struct site_view *view)
{
    /* Opinions outlast a primary by `fall` probes, and by a reboot of its node. Behind a guard that enforces, the renewals tell how long it wrote,
     * unless a node has seen it write without them. */
    int64_t written_ms = service_may_write_unleased(svc) ? s->now_ms : svc->written_ms;

    return written_ms - view->unreceived_ms > (int64_t)svc->config.max_lag_ms;
}

void standby_lag_raised(const struct state *s, struct service *svc)
{
    for (unsigned i = 0; i < SITES_MAX; i++)
        svc->views[i].behind = svc->views[i].behind && missed_too_much(s, svc, &svc->views[i]);
}

void standby_primary_was_open(const struct state *s, struct service *svc)
{
    if (s->now_ms - svc->renewed_ms <= (int64_t)svc->config.max_lag_ms)
        return;
    svc->written_ms = s->now_ms;
    for (const struct site_config *at = svc->config.sites; at < svc->config.sites + svc->config.site_count; at++) {
        struct site_view *view = &svc->views[at->site];

        if (at->site == svc->primary || view->behind)
            continue;
        view->behind = true;
        view->unreceived_ms = svc->renewed_ms;
        for (unsigned i = 0; i < NODES_MAX; i++)
            view->opinions[i].streaming = false;
    }
}

void standby_primary_restored(const struct state *s, struct service *svc)
{
    svc->restored_ms = s->now_ms;
    for (unsigned site = 0; site < SITES_MAX; site++)
        for (unsigned i = 0; i < NODES_MAX; i++)
            svc->views[site].opinions[i].ready = false;
}

bool standby_restore_is_recent(const struct service *svc)
{
    return svc->restored_ms != 0 && svc->renewed_ms - svc->restored_ms <= (int64_t)svc->config.max_lag_ms;
}

bool standby_predates_restore(const struct service *svc, site_id site)
{
    return svc->views[site].unreceived_ms != 0 && svc->views[site].unreceived_ms <= svc->restored_ms;
}

static int64_t trail_step_ms(const struct service *svc)
{
    return svc->config.max_lag_ms / (TRAIL_COUNT - 1);
}

static void add_to_trail(struct trail *t, uint64_t lsn, int64_t now_ms)
{
    for (unsigned i = 0; i + 1 < TRAIL_COUNT; i++)
        t->lsns[i] = t->lsns[i + 1];
    t->lsns[TRAIL_COUNT - 1] = lsn;
    t->newest_ms = now_ms;
}

void standby_extend_trail(const struct service *svc, struct trail *t, uint64_t lsn, int64_t now_ms)
{
    if (lsn > t->lsns[TRAIL_COUNT - 1] && now_ms - t->newest_ms >= trail_step_ms(svc))
        add_to_trail(t, lsn, now_ms);
}

void standby_primary_wrote_unseen(const struct state *s, struct service *svc)
{
    int64_t unseen_ms = s->now_ms - svc->renewed_ms;

    if (unseen_ms <= (int64_t)svc->lease.ttl_ms || unseen_ms < trail_step_ms(svc) ||
        svc->mark.lsn <= svc->trail.lsns[TRAIL_COUNT - 1])
        return;
    for (int64_t i = 0; i < TRAIL_COUNT && i * trail_step_ms(svc) <= unseen_ms; i++)
        add_to_trail(&svc->trail, svc->mark.lsn, s->now_ms);
}

bool standby_lacks_old_wal(const struct service *svc, uint64_t received_lsn)
{
    return received_lsn != 0 && received_lsn < svc->trail.lsns[0];
}

int64_t standby_lacks_since_ms(const struct service *svc, uint64_t received_lsn)
{
    const unsigned newest = TRAIL_COUNT - 1;

    for (unsigned i = 0; received_lsn != 0 && i <= newest; i++)
        if (received_lsn < svc->trail.lsns[i])
            return svc->trail.newest_ms - (int64_t)(newest - i) * trail_step_ms(svc);
    return INT64_MAX;
}

void standby_follow(struct state *s, service_id service)
{
    struct service *svc = &s->services[service];
    bool writes = svc->written_ms == s->now_ms || standby_primary_writes(s, svc);

    if (svc->mark.lsn < svc->trail.lsns[TRAIL_COUNT - 1]) /* a promotion or a restore has given WAL up */
        svc->trail = (struct trail){ 0 };
    if (svc->written_ms == s->now_ms)
        standby_extend_trail(svc, &svc->trail, svc->mark.lsn, s->now_ms);
    for (unsigned i = 0; i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;
        struct site_view *view = &svc->views[site];

        if (site == svc->primary || standby_receives(s, svc, site)) {
            view->unreceived_ms = 0;
            view->behind = false;
        } else if (view->unreceived_ms == 0) {
            view->unreceived_ms = s->now_ms;
        } else if (writes && !view->behind && missed_too_much(s, svc, view)) {
            view->behind = true;
            event_add(s, FACT_BEHIND, service, site, 0, "%" PRId64 "\t%s", s->now_ms - view->unreceived_ms,
                      state_site_name(s, svc->primary));
        }
    }
}

bool standby_ready(const struct service *svc, site_id site, int slot)
{
    const struct site_view *view = &svc->views[site];

    return slot >= 0 && view->opinions[slot].ready && view->opinions[slot].word != OPINION_FAILED && !view->behind;
}

bool standby_branched(const struct state *s, const struct service *svc, site_id site)
{
    const struct opinion *own = site < SITES_MAX ? service_own_opinion(s, svc, site) : NULL;

    return own != NULL && own->role != ROLE_PRIMARY && mark_branched(&svc->mark, own->later_timeline);
}
