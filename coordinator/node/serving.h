/* Whether a service's primary may write now, as far as one node can know: the one answer behind `coordctl status`, the page that load balancers ask, and the
 * metrics. Knows no clock: the moment is an argument. */
#ifndef COORD_NODE_SERVING_H
#define COORD_NODE_SERVING_H

#include "core/state.h"

enum serving {
    SERVING_NOT_KNOWN,  /* this node has had no news from a leader for a ttl, so the lease may be revoked */
    SERVING_NOT,        /* no lease is live */
    SERVING_CLOSED,     /* the lease is live in the log, but this node could not extend it in time */
    SERVING_BY_LOG,     /* its lease is live */
    SERVING_BY_PROMISES /* this node's server writes on promises, without the log */
};

struct serving_seen {   /* by this node */
    int64_t current_us; /* when its state was last known to be the leader's; -1: never in this life of the process */
    bool held;          /* the lease is held by this node, which opens the server's guard */
    bool on_promises;   /* the guard was last opened by promises */
    int64_t opened_us;  /* from when the guard counts its last opening */
    uint32_t hold_ms;   /* and for how long; 0: not yet in this epoch */
};

/* The service is still where this node's state says: had another site been promoted, this node would know. */
bool serving_place_known(const struct service *svc, const struct serving_seen *seen, int64_t now_us);
enum serving serving_now(const struct service *svc, const struct serving_seen *seen, int64_t now_us);
/* The guard that was opened at `opened_us` has closed by itself. */
bool serving_overdue(const struct service *svc, const struct serving_seen *seen, int64_t now_us);

static inline bool serving_writes(enum serving serving)
{
    return serving == SERVING_BY_LOG || serving == SERVING_BY_PROMISES;
}

#endif
