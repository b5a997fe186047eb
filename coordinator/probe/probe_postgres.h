/* Three ways of looking at one PostgreSQL server:
 *   postgres_read    a small query on a connection kept open;
 *   postgres_fresh   the same on a new connection each time: a stopped postmaster shows only here;
 *   postgres_canary  one row written and acknowledged, on a connection of its own: a hung disk shows only here.
 * A read also tells role, position and the canary rows seen, for the gates and for the lag.
 *
 * A refusal by lease_guard, a standby's refusal to write, full connection slots, and a refusal of our own login or table are PROBE_NEUTRAL: the
 * database is not dead. While a server hangs, a new look opens no connection but waits on those that earlier looks have opened.
 * A look is answered only by a query that was sent after the look began. A connection found broken is renewed once within the look. */
#ifndef COORD_PROBE_PROBE_POSTGRES_H
#define COORD_PROBE_PROBE_POSTGRES_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "base/ids.h"
#include "probe/login_pace.h"
#include "probe/probe.h"

enum postgres_look { POSTGRES_READ, POSTGRES_FRESH, POSTGRES_CANARY };

struct probe_postgres_config {
    const char *conninfo; /* io/pg.h: a directory or a numeric address as host, and a user */
    enum postgres_look look;
    node_id node; /* whose canary row is written, or reported as own */
    /* The canary commits as the server is set up, not with synchronous_commit = local, so a silent standby shows too. */
    bool as_client;
    struct login_pace *pace; /* borrowed until the probe is closed; NULL: no login waits */
    const bool *met;         /* borrowed likewise; while it is false, the login is urgent. NULL: it never is */
};

/* `config` is copied. */
struct probe *probe_postgres_create(uv_loop_t *loop, const struct probe_postgres_config *config);

#endif
