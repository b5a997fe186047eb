/* Does a standby receive what the primary acknowledges? The standby's node measures its lag (core/opinion), but needs to reach the primary for that. If the path
 * between the sites is cut, or that node is silent, only other nodes see that the primary goes on writing. This module decides when such a standby is no longer a
 * target. */
#ifndef COORD_CORE_STANDBY_H
#define COORD_CORE_STANDBY_H

#include "core/state.h"

/* Call after each entry. Notes since when each site has not reported that it receives WAL, and sets `behind` if the primary has been writing for longer than the
 * policy's lag since then. Both stay until the site's node reports that it receives again. */
void standby_follow(struct state *s, service_id service);
/* Adds `lsn` if it is new, and the last position is a quarter of the policy's lag old. So a time in which the primary was down counts as one step, however long
 * it was. `now_ms` is on the clock of `t`. */
void standby_extend_trail(const struct service *svc, struct trail *t, uint64_t lsn, int64_t now_ms);
/* The primary went on writing for the policy's lag after WAL that this standby still lacks. That needs no probe of the primary, and holds whether or not the
 * standby streams now (record 82). False if `received_lsn` is 0: not known. */
bool standby_lacks_old_wal(const struct service *svc, uint64_t received_lsn);
/* The renewals show that the standby has lacked WAL since this time of the log, at the latest. The true time may be earlier by a quarter of the policy's
 * lag and five renewals. INT64_MAX: they show no such WAL. */
int64_t standby_lacks_since_ms(const struct service *svc, uint64_t received_lsn);
/* Call when apply has raised max_lag_seconds: a site that has missed less than that is no longer `behind`. */
void standby_lag_raised(const struct state *s, struct service *svc);
/* Call when the log learns that the primary's guard is open or has been, or is back after a time in which the guard was open; before renewed_ms changes. The primary may have written ever since that renewal, perhaps while
 * there was no leader to count. If that is longer than the policy's lag, each standby is `behind` until its node says anew that it streams. */
void standby_primary_was_open(const struct state *s, struct service *svc);
/* Call when a report has moved the mark, and the primary could write ever since the last renewal; before renewed_ms changes. Nothing tells when in that time
 * the WAL was written, so a standby that lacks any of it counts as lacking it since then. Does nothing for a time within a ttl, or within a quarter of the
 * policy's lag. */
void standby_primary_wrote_unseen(const struct state *s, struct service *svc);
/* Call when the primary has gone back to an older state. A standby with the history from before lacks no bytes, and lags only by the time since then. A
 * failover to it would undo the restore, so no standby is ready any more. */
void standby_primary_restored(const struct state *s, struct service *svc);
/* The lag cannot tell such a standby from a good one yet. So a standby is ready only if it shows a canary from after restored_ms. */
bool standby_restore_is_recent(const struct service *svc);
/* The site has received nothing since the primary was restored, so it holds the history that was given up. */
bool standby_predates_restore(const struct service *svc, site_id site);

/* The site's own node last reported a standby within the policy's lag, and the site has not fallen behind since. `slot` is that node's, or -1. */
bool standby_ready(const struct service *svc, site_id site, int slot);

/* Some node that is heard sees a primary that may acknowledge writes. */
bool standby_primary_writes(const struct state *s, const struct service *svc);
/* The site's own node is heard, and reports that its server streams. */
bool standby_receives(const struct state *s, const struct service *svc, site_id site);
/* Its node has found it on a timeline that the primary never had. It may lack any number of writes, whatever it has confirmed. `site` may be SITE_NONE. */
bool standby_branched(const struct state *s, const struct service *svc, site_id site);

#endif
