/* In a drill a service leaves its site for practice, runs at another site for a while, and comes home. This module decides which operation is next, and when. They
 * are ordinary operations: the drill only records who started it and how far it has come. Any other move of the service is real: it goes on, and the drill ends. */
#ifndef COORD_CORE_DRILL_H
#define COORD_CORE_DRILL_H

#include "core/operation.h"
#include "core/phrase.h"

#include <stddef.h>

#define DRILL_MODE_LIST(X)                                                                                             \
    X(DRILL_SWITCHOVER, "switchover") /* a planned move: nothing is lost */                                            \
    X(DRILL_LOSS, "simulated-loss")   /* the primary's node stops renewing, and the failover follows */                \
    X(DRILL_ISOLATED, "isolated")     /* the service stays: a clone of the standby is made, used and removed */
#define DRILL_PHASE_LIST(X)                                                                                            \
    X(DRILL_NONE, "none")                                                                                              \
    X(DRILL_LEAVES, "leaves")   /* the service is at home, or on its way out */                                        \
    X(DRILL_AWAY, "away")       /* the service runs at the other site */                                               \
    X(DRILL_RETURNS, "returns") /* the service is on its way home */                                                   \
    X(DRILL_PASSED, "passed")                                                                                          \
    X(DRILL_FAILED, "failed")                                                                                          \
    X(DRILL_STOPPED, "stopped") /* by an operator, or by a real operation */
enum drill_mode { DRILL_MODE_LIST(ENUM_NAME) DRILL_MODE_COUNT };
enum drill_phase { DRILL_PHASE_LIST(ENUM_NAME) DRILL_PHASE_COUNT };

/* Work of a drill that moves nothing is a runbook with a reserved name. The services file may add steps under that name. */
#define DRILL_PART_LIST(X)                                                                                             \
    X(PART_NONE, "")                                                                                                   \
    X(PART_ISOLATED, "drill-isolated")                                                                                 \
    X(PART_TEARDOWN, "drill-teardown")                                                                                 \
    X(PART_CHECK, "drill-check")
enum drill_part { DRILL_PART_LIST(ENUM_NAME) DRILL_PART_COUNT };

#define DRILL_SOAK_MS_MAX (7 * 86400000u)
#define DRILL_BEGIN_MS INT64_C(60000)  /* the first operation has begun by then, or the drill has failed */
#define DRILL_AGAIN_MS INT64_C(10000)  /* the pause before a move home that was undone is tried again */
#define DRILL_RETURNS_MAX 3            /* each one stops the writes, so then a person decides */
#define SETTLE_MS INT64_C(60000)       /* a teardown and `on_leave` wait this long after a move, for the clients */
#define DRILL_LOSS_MS INT64_C(120000)  /* a simulated loss ends this long after ttl and hold_down at the latest */
#define DRILL_LATE_MS INT64_C(3600000) /* a scheduled drill goes home by itself at most this late */
#define DRILL_BY_HAND_MS INT64_MAX     /* drill.due_ms: a person brings it home, by coordctl failback */

struct drill {
    operation_id id; /* the entry that began it; 0: there was none */
    enum drill_mode mode;
    enum drill_phase phase;
    site_id home, away;
    uint32_t soak_ms;       /* how long the service stays away */
    bool by_hand;           /* the service stays until an operator brings it home */
    bool stranded;          /* nobody asked for by_hand: the drill could not go home by itself */
    bool scheduled;         /* the schedule began it, so nobody may be watching */
    bool owes_teardown;     /* a clone may exist at `away`; this outlives the end of the drill */
    uint8_t undone_count;   /* moves home */
    operation_id operation; /* the drill's current operation; 0: none */
    node_id clone_node;     /* the node that was told to make the clone; 0: none */
    int64_t started_ms, phase_ms, ended_ms;
    int64_t due_ms; /* the next operation begins no sooner */
    char who[WHO_MAX_BYTES];
    char reason[DETAIL_MAX_BYTES]; /* for phrase_quote() */
    struct phrase detail;          /* how the drill ended; while it is active: why it will fail, if it will */
};

struct state;
struct service;
struct command;

extern const char *const drill_mode_words[DRILL_MODE_COUNT + 1]; /* NULL at the end */
const char *drill_mode_word(enum drill_mode mode);
const char *drill_part_word(enum drill_part part);
enum drill_part drill_part_of(const char *runbook);
const char *drill_phase_word(enum drill_phase phase);

static inline bool drill_active(const struct drill *d)
{
    return d->phase == DRILL_LEAVES || d->phase == DRILL_AWAY || d->phase == DRILL_RETURNS;
}

/* The primary's site is treated as lost: its node asks for no lease and fences nothing. No proof depends on this: the node only does less. */
bool drill_simulates_loss(const struct service *svc);

/* Where `coordctl failback` takes the service. */
site_id drill_failback_site(const struct service *svc, int64_t now_ms);

/* A scheduled drill has missed the time for its way home. */
bool drill_is_late(const struct drill *d, int64_t now_ms);
/* By that time, a switchover of the drill is still preparing: an early step keeps failing. It must not stop the writes whenever that step succeeds. */
bool drill_moves_late(const struct service *svc, int64_t now_ms);
/* An outage has begun since the schedule began the drill's move out. A person may be at work on the primary, which that move would stop. */
bool drill_leaves_into_outage(const struct service *svc);

/* The drill's next operation is of this kind, from `from` to `to`. */
bool drill_expects(const struct drill *d, enum operation_kind kind, site_id from, site_id to);

/* True: a drill of the service to `to` cannot begin now, and `why` says why. */
bool drill_refused(const struct state *s, service_id service, enum drill_mode mode, site_id to, struct phrase *why);

/* Says in words what the drill waits for; "" while its operation is under way. */
void drill_waits(const struct state *s, service_id service, int64_t now_ms, char *what, size_t capacity_bytes);

/* The leader asks this before it plans steps. True: the drill cannot go on, and `out` ends it. */
bool drill_ends(const struct state *s, service_id service, int64_t now_ms, struct command *out);

/* The operation under way is a check, and gives way to the drill's next move. It may wait for a person for hours, and that move must not come whenever it ends. */
bool drill_outranks(const struct service *svc);
/* For the leader, while no operation is under way, or if drill_outranks(). True: `out` is what the drill needs now. */
bool drill_next(const struct state *s, service_id service, int64_t now_ms, struct command *out);
/* How much WAL this move of a drill may lose. */
uint64_t drill_allowed_loss_bytes(const struct service *svc, const struct operation *op);
/* A clone may exist, at a site that the service still has. */
bool drill_owes_teardown(const struct service *svc);

#endif
