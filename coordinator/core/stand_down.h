/* Decides where and when the steps of `takeover` are undone. `on_abort` runs at a site where early steps began but that was not promoted; `on_leave` runs at a
 * site that the service has left. Both are ordinary runbooks, so neither the primary nor the next failover waits for them. */
#ifndef COORD_CORE_STAND_DOWN_H
#define COORD_CORE_STAND_DOWN_H

#include "core/command.h"

/* The runbook is `on_abort` or `on_leave`, and must not run at the primary's site. */
bool stand_down_is(const struct service_config *config, const char *runbook);
/* Notes whether `on_abort` has to run at the site. */
void stand_down_owe_undo(struct service *svc, site_id site, bool owed);
void stand_down_moved(struct service *svc, site_id from, site_id to);
void stand_down_operation_ended(struct service *svc);
/* True: a planned move to the site must wait for `on_leave`, and `why` says so. */
bool stand_down_pending(const struct state *s, service_id service, site_id site, struct phrase *why);
/* For a leader, while no operation is active. True: `out` starts one of the two. */
bool stand_down_next(const struct state *s, service_id service, int64_t now_ms, struct command *out);
/* The service has a primary, and no takeover or `on_leave` is still to change what runs at `site`. */
bool stand_down_settled(const struct service *svc, site_id site);

#endif
