/* A rival is a server at another site than the primary's that may have taken writes without a lease: usually a standby that a person has promoted under broken
 * glass. No certificate covers it. So a move to a third site would make a second primary, or lose the rival's writes.
 *
 * A rival that was promoted under broken glass while the primary was away is a stand-in. After a forced recovery, so is any other site's server that is out of recovery.
 * So is a server whose promotion the log has forgotten, because a node's directory was restored (record 86).
 * The clients may use it, so the primary must not open again by itself. */
#ifndef COORD_CORE_RIVAL_H
#define COORD_CORE_RIVAL_H

#include "core/command.h"
#include "core/state.h"

/* Call after each entry. A rival that is no longer open stays one until it is a standby or the primary, or until a primary that is not accused renews its lease.
 * A stand-in stays one until it is a standby, a site is promoted, or the service is no longer enforced. */
void rival_follow(struct state *s, service_id service);
/* Call before `in` replaces the node's `last` opinion. */
void rival_on_opinion(struct state *s, const struct command_opinion *in, const struct opinion *last);
/* Call when the lease is granted or renewed, before renewed_ms is set. */
void rival_on_lease(const struct state *s, struct service *svc);

/* The log has had no renewal for so long that a person may have broken the glass. */
bool rival_primary_is_away(const struct service *svc, int64_t now_ms);
/* Another site may be the one that serves the clients: it stands in, or could do so unnoticed. Nothing may lead them to the primary then. */
bool rival_may_serve(const struct service *svc, int64_t now_ms);
/* Each gives SITE_NONE if there is none. `target` is left out, and may be SITE_NONE. */
site_id rival_besides(const struct service *svc, site_id target);
site_id rival_open_besides(const struct state *s, const struct service *svc, site_id target);
site_id rival_stand_in(const struct service *svc); /* of several, the one with the latest forgotten lease */
site_id rival_open_stand_in(const struct state *s, const struct service *svc);
/* No lease was granted since a forced recovery, which may have forgotten any move. Timelines do not tell: a person may have gone back to an old primary. */
bool rival_may_be_forgotten(const struct state *s, const struct service *svc);
/* The opinion shows a promotion that this log does not hold, and has not taken note of. */
bool rival_had_later_lease(const struct service *svc, site_id site, const struct opinion *o);
/* A person has said that the site's server was off, and it needed no lease. It runs again, and its node, which alone could close it, is not heard. */
bool rival_is_unclosed(const struct state *s, const struct service *svc, site_id site);
/* After a forced recovery, the site's server is out of recovery, and has no node that would close its guard. */
bool rival_is_orphaned(const struct state *s, const struct service *svc, site_id site);
/* A node that is heard says that the site's server takes writes without a lease, or it is orphaned or unclosed. */
bool rival_is_open(const struct state *s, const struct service *svc, site_id site);
/* The site's server runs as a primary on a later timeline than the mark's: a person has promoted it, or a forced recovery has forgotten a move. */
bool rival_may_be_newer(const struct state *s, const struct service *svc, site_id site);

#endif
