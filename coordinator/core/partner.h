/* The partner: the one standby that must hold a write of a synchronous service before the primary acknowledges it. Decides who that is, when it is known to hold
 * everything, and when the service goes on without it. The primary's lease_guard enforces it; docs/safety.md, Synchronous replication, has the rules. */
#ifndef COORD_CORE_PARTNER_H
#define COORD_CORE_PARTNER_H

#include "core/state.h"

#define PARTNER_PATIENCE 6 /* renewals in which the partner may fail to confirm a write */

/* No write may be acknowledged without a partner. */
static inline bool partner_strict(const struct service *svc)
{
    return service_enforced(svc) && svc->config.replication == REPLICATION_SYNC;
}
/* The service should have a partner whenever a standby is available. */
static inline bool partner_wanted(const struct service *svc)
{
    return service_enforced(svc) && svc->config.replication != REPLICATION_ASYNC;
}
/* The primary's guard must wait for the partner before a lease may open it. */
static inline bool partner_required(const struct service *svc)
{
    return partner_strict(svc) || svc->partner.in_sync;
}
/* The log knows that commits may be waiting for a partner, and counts that wait by the renewals. */
static inline bool partner_is_awaited(const struct service *svc)
{
    return lease_live(&svc->lease) && partner_required(svc) && (!svc->partner.in_sync || svc->partner.waited_count > 0);
}
/* No partner has confirmed a write for six renewals or more. */
static inline bool partner_is_overdue(const struct service *svc)
{
    return svc->partner.starved || svc->partner.waited_count >= PARTNER_PATIENCE;
}
/* The primary acknowledges nothing for lack of a partner that confirms. */
static inline bool partner_blocks(const struct service *svc)
{
    return partner_strict(svc) && (svc->partner.site == SITE_NONE || partner_is_overdue(svc));
}
/* The service is meant to lose no write, and a promotion of `site` might. */
static inline bool partner_forbids(const struct service *svc, site_id site)
{
    if (svc->partner.has_former && svc->partner.former != site)
        return true;
    return partner_required(svc) && !(svc->partner.in_sync && svc->partner.site == site);
}
/* The service's operation promotes the partner and nobody else, so that severing the partner fences the old primary. */
bool partner_fences(const struct service *svc);
static inline bool partner_is_severed_by(const struct service *svc, const struct step_run *run)
{
    return run->step == STEP_SEVER && run->site == svc->partner.site && partner_fences(svc);
}

/* For people: the partner has confirmed every acknowledged write, and is not known to have dropped any since. */
bool partner_holds_all(const struct state *s, const struct service *svc);
/* A guard with this report must not be opened: it could acknowledge a write without the partner. */
bool partner_ignored(const struct service *svc, const struct enforcement *report);
/* The partner has failed and writes wait for it, but no renewal can say so. */
bool partner_lost_unnoticed(const struct state *s, const struct service *svc);
/* There is no partner, but a standby streams that the next renewal can choose. */
bool partner_is_at_hand(const struct state *s, const struct service *svc);
/* The replication slot that a site streams from: site-a has site_a. "" for SITE_NONE. */
void partner_slot(const struct state *s, site_id site, char slot[NAME_MAX_BYTES]);

/* For core/fsm. Chooses the partner anew under a new order, and forgets what was known of the last one. If that one was in sync, `why` is recorded as an event. */
void partner_choose(struct state *s, struct service *svc, enum fact why);
/* Call after the service's configuration has changed. `was_wanted` is what partner_wanted said before. */
void partner_configured(struct state *s, struct service *svc, bool was_wanted);
/* Call when the lease begins or ceases to be enforced. */
void partner_enforcement_switched(struct state *s, struct service *svc);
/* Call after a renewal, when the lease holds the new report. */
void partner_renewed(struct state *s, struct service *svc);
/* Call after each entry. Records when the clients of a moved service have stopped waiting for a partner. */
void partner_follow(struct state *s, struct service *svc);

#endif
