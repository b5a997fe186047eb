/* Keeps synchronous_standby_names of the local server set to the standby that streams from a given slot. PostgreSQL itself then waits for that standby,
 * without polling and before other sessions see a commit. Safety does not rest on this, since lease_guard checks each commit again. A value that
 * somebody else has set is replaced while there is a slot to wait for, and left alone otherwise. */
#ifndef COORD_POSTGRES_STANDBY_NAMES_H
#define COORD_POSTGRES_STANDBY_NAMES_H

#include <uv.h>

#include "base/ids.h"

struct standby_names; /* opaque: owns a connection */

/* Borrows `conninfo` for its whole life. Never NULL. */
struct standby_names *standby_names_create(uv_loop_t *loop, const char *conninfo);
/* Call this with each answer of the guard. It does nothing while the previous call is still at work, and retries what has failed. `slot` "": wait for no
 * standby. */
void standby_names_follow(struct standby_names *n, instance_id instance, const char *slot);
/* Why the setting is wrong; "": it is right, as far as is known. */
const char *standby_names_error(const struct standby_names *n);
/* One cell, at a primary: why writes would hang when the standby fails, and the fix. No row or null: nothing was found. */
extern const char *const standby_names_flaw_sql;
/* `closed` fires once, later, and `n` is gone. */
void standby_names_destroy(struct standby_names *n, void (*closed)(void *ctx), void *ctx);

#endif
