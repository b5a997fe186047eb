/* A database host proves that its own PostgreSQL server can no longer acknowledge a write. (This leads to the certificate AGENT. It has
 * nothing to do with the fence agents that switch a machine off: action/fence_program.h.) Nothing is assumed: what cannot be proven is an
 * error that names the obstacle and the command that ends the wait. core/certificate decides whether a proof is enough.
 *
 * The proofs:
 *   closed   The guard answered from a process that stands in this data directory. It reports that it enforces, that closed_epoch >= the
 *            epoch, and that it is closed now: a guard that is open under a later epoch lets commits pass, whoever opened it.
 *   stopped  For every other instance: the running server locks the directory (lease_guard/directory_lock.h), only one can, and no orphan commits.
 *            Without a server: no process stands in the directory or locks it, nothing is attached to the shared memory that postmaster.pid names, and
 *            nobody serves the guard's socket, all seen after the directory was sealed. A dead postmaster alone proves nothing,
 *            since its backends may still commit.
 * Backends without a postmaster are ended by SIGKILL. A server whose guard does not answer is ended only when `stop` is set. */
#ifndef COORD_FENCING_LOCAL_FENCE_H
#define COORD_FENCING_LOCAL_FENCE_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "base/ids.h"
#include "base/status.h"
#include "io/child.h"

struct local_fence_request { /* the texts are borrowed until `done` */
    const char *data_dir;
    const char *guard_socket; /* "": no guard is asked */
    uint32_t timeout_ms;

    epoch_t epoch;          /* writes of this epoch and of every older one must end */
    directory_id directory; /* in which the epoch's servers ran: nothing is proven in another one; 0: not known */
    bool stop;              /* end a server that is not proven closed: seal its directory, then an immediate stop */

    /* Instead of a fence: could a fence prove anything, and would the server serve again after its next start? Changes nothing. */
    bool check_only;
    bool must_rejoin;    /* and could a rejoin make its directories? */
    const char *bin_dir; /* where this server's `postgres` is */
    struct child_config child;
};

struct fence_result {
    bool proven;         /* every instance but `running` is stopped */
    instance_id running; /* the instance whose guard is closed; 0: no process of the server exists */
};

enum fence_proof {
    FENCE_UNPROVEN,
    FENCE_CONFIRMED_STOPPED, /* no process of that instance exists */
    FENCE_CONFIRMED_CLOSED   /* it runs, and its guard refuses the epoch until the instance ends */
};

/* What a fence has proven about one instance of this data directory's server. */
static inline enum fence_proof fence_proof_of(const struct fence_result *result, instance_id instance)
{
    if (!result->proven)
        return FENCE_UNPROVEN;
    return result->running != 0 && result->running == instance ? FENCE_CONFIRMED_CLOSED : FENCE_CONFIRMED_STOPPED;
}

/* After a fence, err == NULL means: every instance is proven, and the data directory is sealed (fencing/lease_guard/seal.h), so it cannot
 * come up read-write without lease_guard. `result` is never NULL: with an error it holds what was proven until then. */
typedef void (*fence_cb)(void *ctx, const struct fence_result *result, const struct error *err);

struct local_fence; /* frees itself after `done` */

/* `done` fires exactly once, later. Fencing a fenced site succeeds. Never NULL. */
struct local_fence *local_fence_begin(uv_loop_t *loop, const struct local_fence_request *request, fence_cb done,
                                      void *ctx);
/* `done` gets STATUS_CANCELED, unless the fence has ended already. A guard that was closed stays closed. */
void local_fence_cancel(struct local_fence *f);

#endif
