/* A switchover moves a service whose primary serves, and loses nothing. Decides whether one can begin, and when to give it up. Until the point of no return
 * the old primary can go on at any time. */
#ifndef COORD_CORE_SWITCHOVER_H
#define COORD_CORE_SWITCHOVER_H

#include "core/state.h"

#include <stddef.h>

/* False: the primary holds a live lease under a guard that enforces it, and the node beside it does not call its server dead. True: `why` says what is amiss. */
bool switchover_refused(const struct state *s, service_id service, struct phrase *why);
/* What a move by hand is: a switchover whenever one is possible, unless the gate `gap` or `standby` is overridden. The log takes no other promotion, since that
 * could lose writes of a primary that serves. `why` as above. */
enum operation_kind switchover_or_promotion(const struct state *s, service_id service, uint32_t overrides,
                                            struct phrase *why);
/* True: `on_leave` has yet to run at `to`, or no other database site of a `sync` service can connect to it. No override lifts that. */
bool switchover_target_refused(const struct state *s, service_id service, site_id to, struct phrase *why);
/* The gate `ready` would let the service's operation go on. */
bool switchover_target_ready(const struct state *s, service_id service);

/* The service's last operation is a switchover that shuts down the server at `site`, or has done so. That server starts again if the switchover is undone, or as a
 * standby of the new primary. */
bool switchover_ends_server(const struct service *svc, site_id site);

/* A switchover has shut down the server at `site`, and it has not streamed since, whatever operations came later. If it has streamed and is stopped now, a person
 * stopped it. */
bool switchover_ended_server(const struct state *s, service_id service, site_id site);

/* The service's last operation is a switchover that was aborted when it may have begun to shut the primary down. */
bool switchover_undone(const struct service *svc);

/* The least local_grace after that: the old primary must finish its shutdown, start, and be seen to write. */
#define SERVER_RETURNS_MS 30000
/* That time is not over, and the primary does not serve yet. No other work may take the switchover's place as the last operation. */
bool switchover_awaits_server(const struct service *svc, int64_t now_ms);
/* In that time: coord itself has stopped the primary, which may hold writes that no standby has. A promotion now would lose what the abort has saved. */
bool switchover_keeps_writes(const struct service *svc, int64_t now_ms);
/* The site that the last operation left is down, and no node there could start its server. A node that has just restarted has no opinion yet, so `down` alone does not say that. */
bool switchover_site_is_lost(const struct service *svc);

/* switchover_undone(), and the primary has had no lease since. If its server is shutting down, the switchover has begun that, and no operator. */
bool switchover_owns_shutdown(const struct service *svc);

/* The old primary at `site` should be started again: the new one is lost or could not be promoted, and an operator may want to go back. */
bool switchover_returns_server(const struct state *s, service_id service, site_id site);

/* True: give the switchover up, and let the old primary go on; `why` has the reason. `waited_us` is how long writes have been refused with no standby to promote,
 * as the leader counts. */
bool switchover_fails(const struct state *s, const struct operation *op, int64_t waited_us, struct phrase *why);

#endif
