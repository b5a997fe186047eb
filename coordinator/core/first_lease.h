/* Until a service has had a lease, only its configuration says which site is the primary, and that may be wrong or old.
 * `config` is the service's own, or one that is about to replace it. */
#ifndef COORD_CORE_FIRST_LEASE_H
#define COORD_CORE_FIRST_LEASE_H

#include "core/state.h"

/* A site besides the configured primary whose node does not say now that its server is a standby. SITE_NONE: the first lease may be granted. */
site_id first_lease_awaited(const struct state *s, const struct service *svc, const struct service_config *config);
/* A site besides the configured primary whose server runs out of recovery, or SITE_NONE. */
site_id first_lease_rival(const struct state *s, const struct service *svc, const struct service_config *config);
/* Why the service may not get these settings now, because they would close its primary or open a second one. NULL: it may. */
const char *first_lease_objection(const struct state *s, const struct service *svc, const struct service_config *config,
                                  bool armed, bool paused);

#endif
