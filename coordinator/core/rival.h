/* A rival is a server at another site than the primary's that has taken writes without a lease: usually a standby that a person has promoted under broken
 * glass. No certificate covers it. So a move to a third site would make a second primary, or lose the rival's writes. */
#ifndef COORD_CORE_RIVAL_H
#define COORD_CORE_RIVAL_H

#include "core/state.h"

/* Call after each entry. A site stays a rival after its guard is closed, until it is a standby or the primary, or until the primary renews its lease. */
void rival_follow(struct state *s, service_id service);
/* A rival at another site than `target`, which may be SITE_NONE. SITE_NONE: there is none. */
site_id rival_besides(const struct service *svc, site_id target);
/* The last word of the site's node is that its server takes writes without a lease. */
bool rival_is_open(const struct state *s, const struct service *svc, site_id site);

#endif
