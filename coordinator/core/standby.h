/* Does a standby receive what the primary acknowledges? The standby's node measures its lag (core/opinion), but needs to reach the primary for that. If the path
 * between the sites is cut, or that node is silent, only other nodes see that the primary goes on writing. This module decides when such a standby is no longer a
 * target. */
#ifndef COORD_CORE_STANDBY_H
#define COORD_CORE_STANDBY_H

#include "core/state.h"

/* Call after each entry. Notes since when each site has not reported that it receives WAL, and sets `behind` if the primary has been writing for longer than the
 * policy's lag since then. Both stay until the site's node reports that it receives again. */
void standby_follow(struct state *s, service_id service);
/* Call when apply has raised max_lag_seconds: a site that has missed less than that is no longer `behind`. */
void standby_lag_raised(const struct state *s, struct service *svc);

/* The site's own node last reported a standby within the policy's lag, and the site has not fallen behind since. `slot` is that node's, or -1. */
bool standby_ready(const struct service *svc, site_id site, int slot);

/* The site's own node is heard, and reports that its server streams. */
bool standby_receives(const struct state *s, const struct service *svc, site_id site);

#endif
