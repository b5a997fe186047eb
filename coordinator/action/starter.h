/* Starts a PostgreSQL server of this host that is gone, with the program that the node's file names for it. This module finds out whether the server is
 * gone, and whether it crashed. node/node_restart.c decides whether it should run.
 *
 * A server that somebody shut down in order is left alone, unless it is the service's primary: so maintenance begins with `coordctl pause`. A server is
 * never started if its settings no longer load lease_guard, or if the break-glass file is there: no lease would control it. */
#ifndef COORD_ACTION_STARTER_H
#define COORD_ACTION_STARTER_H

#include "io/allowed.h"
#include "io/child.h"

#include <stdbool.h>
#include <uv.h>

struct starter_config { /* all borrowed until closed */
    uv_loop_t *loop;
    struct child_config child;
    const char *service, *site, *data_dir, *bin_dir;
    const struct allowed_program *program;
    void *ctx;
    void (*started)(void *ctx); /* the program ended well */
    /* After each look that tells, with signs.glass_broken and glass_timeline of struct data_dir_state; may be NULL. */
    void (*glass)(void *ctx, bool found, uint32_t timeline);
};

struct starter; /* opaque */

/* Copies `config`. Never NULL. */
struct starter *starter_create(const struct starter_config *config);
/* Call it for as long as the server should run: work that no call has confirmed for ten seconds ends before it signals or starts anything.
 * `primary`: the server must run, even if somebody shut it down. `own_shutdown`: if the server is shutting down, coord has told it to. */
void starter_begin(struct starter *s, bool primary, bool own_shutdown);
/* Ends what is under way. `closed` fires once, perhaps before this returns; `s` is gone then. */
void starter_close(struct starter *s, void (*closed)(void *ctx), void *ctx);

#endif
