/* Makes the PostgreSQL server of this host a standby of a new primary. The work is done, in a safe order, by coord-rejoin (postgres/rejoin.sh).
 * node/node_rejoin.c decides when that is allowed. */
#ifndef COORD_ACTION_REJOINER_H
#define COORD_ACTION_REJOINER_H

#include "core/policy.h"
#include "core/rejoin.h"
#include "io/allowed.h"
#include "io/child.h"
#include "io/resolve.h"

#include <stdbool.h>
#include <uv.h>

struct rejoiner_config { /* all borrowed until closed */
    uv_loop_t *loop;
    const struct resolver *resolver;
    struct child_config child;
    const char *service, *site, *data_dir, *bin_dir;
    const char *local;     /* how this node reaches the server */
    const char *stream;    /* how the server reaches a primary, and whom it may follow: pg_conninfo_follow() */
    const char *authority; /* a file: who signs the certificates of PostgreSQL servers */
    const struct allowed_program *start; /* starts the server */
    void *ctx;
    /* `old`: the server falls within the scope. `directory` is 0 if an unfinished rejoin has moved it away, or has left a standby in it. */
    void (*looked)(void *ctx, bool old, directory_id directory);
    void (*rejoined)(void *ctx, bool done);
};

struct rejoiner; /* opaque */

/* Copies `config`. Never NULL. */
struct rejoiner *rejoiner_create(const struct rejoiner_config *config);
bool rejoiner_runs(const struct rejoiner *r);    /* coord-rejoin has not ended */
bool rejoiner_is_busy(const struct rejoiner *r); /* that, or a look */
/* Only while it is not busy: each ends with its callback. */
void rejoiner_look(struct rejoiner *r, enum rejoin_scope scope);
/* `slots`: this site's replication slot, then those of the other sites, with commas. */
void rejoiner_begin(struct rejoiner *r, const struct site_config *primary, const char *slots);
/* Call often while the server runs. Now and then it tries the logins of a rejoin at a site that may be the next primary.
 * `answering`: a bit for each site whose server has let this node's last probe log in. */
void rejoiner_try(struct rejoiner *r, const struct service_config *service, site_id own, const char *slot,
                  site_id primary, uint32_t answering);
/* Why the last such try failed, at which host; "": it did not. */
const char *rejoiner_flaw(const struct rejoiner *r);
/* One such try, now, whose result goes to `done` alone. NULL: the node's file does not let the server follow that site. */
struct child *rejoiner_trial_begin(const struct rejoiner *r, const struct site_config *site, const char *slot,
                                   child_cb done, void *ctx);
/* By this result of a try, the server can follow after a clean shutdown. It may be one that cannot be rewound. */
bool rejoiner_follows_a_switchover(const struct child_result *trial);
/* The same; or, with `needs_rewind`, it can follow after a failover too. */
bool rejoiner_passes(const struct child_result *trial, bool needs_rewind);
/* Why coord-rejoin has ended with another code than 0. */
void rejoiner_reason(const struct child_result *result, char *out, size_t capacity_bytes);
/* Ends a running coord-rejoin; `rejoined` still fires. */
void rejoiner_cancel(struct rejoiner *r);
/* Ends what is under way; coordd resumes the rejoin after its next start. `closed` fires once, perhaps before this returns; `r` is gone then. */
void rejoiner_close(struct rejoiner *r, void (*closed)(void *ctx), void *ctx);

#endif
