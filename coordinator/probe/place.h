/* Where a site's PostgreSQL is looked at, and with which login. */
#ifndef COORD_PROBE_PLACE_H
#define COORD_PROBE_PLACE_H

#include "probe/prober.h"

/* The conninfo (PG_CONNINFO_MAX bytes) for the server at that numeric address. It may hold a password. */
enum status place_login(const struct prober_config *config, const struct site_config *place, const char *address,
                        char *out, struct error *err);

/* Logs in once at a place that the configuration may not name yet. `leads`: the server must be a primary. `done` fires exactly once, later; `err` is
 * NULL if the login worked. Copies `place`; borrows `config` until `done`. */
struct place_trial; /* frees itself after `done` */
typedef void (*place_tried)(void *ctx, const struct error *err);
struct place_trial *place_try(const struct prober_config *config, const struct site_config *place, bool leads,
                              place_tried done, void *ctx);
/* `done` still fires, later, with STATUS_CANCELED. */
void place_try_cancel(struct place_trial *trial);

#endif
