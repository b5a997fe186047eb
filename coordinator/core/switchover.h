/* A switchover moves a service whose primary serves, and loses nothing. Decides whether one can begin, and when one is given up: until its point of no return the old
 * primary can go on at any time. */
#ifndef COORD_CORE_SWITCHOVER_H
#define COORD_CORE_SWITCHOVER_H

#include "core/state.h"

#include <stddef.h>

/* NULL: the primary holds a live lease under a guard that enforces it, and the node beside it does not call its server dead. Else why not, for a person. */
const char *switchover_objection(const struct state *s, service_id service);

/* The service's last operation ends the server at `site` in order, or has done so. It starts again when that is undone, or as a standby of the new primary. */
bool switchover_ends_server(const struct service *svc, site_id site);

/* A switchover has ended the server at `site`, and it has not followed since, whatever else has begun. One that has followed, and is stopped, is a person's. */
bool switchover_ended_server(const struct state *s, service_id service, site_id site);

/* The new primary is lost, or its promotion has failed, perhaps before this server could follow it: a person may want it back, and it must run for that. */
bool switchover_returns_server(const struct state *s, service_id service, site_id site);

/* The node of the target is silent, or says that its server has ended. */
bool switchover_target_lost(const struct state *s, const struct operation *op);

/* The old primary goes on: `why` says what is in the way. `waited_us`: for how long writes have been refused and nobody could be promoted, as the leader counts. */
bool switchover_fails(const struct state *s, const struct operation *op, int64_t waited_us, char *why,
                      size_t capacity_bytes);

#endif
