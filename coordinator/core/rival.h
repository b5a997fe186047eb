/* A rival is a server at another site than the primary's that may have taken writes without a lease: usually a standby that a person has promoted under broken
 * glass. No certificate covers it. So a move to a third site would make a second primary, or lose the rival's writes. */
#ifndef COORD_CORE_RIVAL_H
#define COORD_CORE_RIVAL_H

#include "core/state.h"

/* Call after each entry. A rival that is no longer open stays one until it is a standby or the primary, or until a primary that is not accused renews its lease. */
void rival_follow(struct state *s, service_id service);
/* Call when a site's executor finds that its standby has become a primary. Its guard may have been open while there was no leader to tell. */
void rival_left_recovery(struct state *s, service_id service, site_id site);
/* A rival at another site than `target`, which may be SITE_NONE. SITE_NONE: there is none. */
site_id rival_besides(const struct service *svc, site_id target);
/* The site's node is heard, and says that its server takes writes without a lease. */
bool rival_is_open(const struct state *s, const struct service *svc, site_id site);

#endif
