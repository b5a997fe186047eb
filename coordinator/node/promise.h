/* Promises let a healthy primary go on while no leader can be reached. The lease's holder asks the executor of every other eligible site. If all of them promise,
 * the guard stays open as after a renewal. When a lease has ended and a node's promises for it have run out, that node writes PROMISES_ENDED to the log. Until
 * then the end of the lease proves nothing (core/certificate).
 *
 * This module decides what a node promises, and when it may say that its promises are over; holder.h decides when promises open the guard. Pure: time is an
 * argument, in microseconds of this node's monotonic clock. The rules: docs/safety.md, Failsafe promises. */
#ifndef COORD_NODE_PROMISE_H
#define COORD_NODE_PROMISE_H

#include "core/command.h"

#define PROMISE_MESSAGE_MAX_BYTES 108

/* A holder's question: the renewal that the log did not answer, so that a node that knows a leader can hand it on. */
struct promise_ask {
    uint64_t token;          /* of the holder's transmission: the answer repeats it */
    uint64_t config_version; /* that the holder has applied */
    struct command_renew renew;
};

#define PROMISE_VERDICT_LIST(X)                                                                                        \
    X(PROMISE_GIVEN, "given")               /* valid for ttl * (1 + drift) from here on, on this node's clock */       \
    X(PROMISE_RENEWED, "renewed")           /* not by a promise: handed on, and the log has accepted it */             \
    X(PROMISE_LEADER_KNOWN, "leader_known") /* the renewal is handed on instead */                                     \
    X(PROMISE_STARTING, "starting") /* this node has not yet written an entry of its own: its state may be old */      \
    X(PROMISE_OTHER_LEASE, "other_lease")   /* its state shows another epoch or holder, or the lease has ended */      \
    X(PROMISE_NOT_ENFORCED, "not_enforced") /* never armed, paused or in shadow */                                     \
    X(PROMISE_OTHER_CONFIG, "other_config") /* the services files differ */                                            \
    X(PROMISE_NOT_EXECUTOR, "not_executor") /* it is the executor of no other eligible site */                         \
    X(PROMISE_GLASS, "glass_broken")        /* a standby has taken over already, under broken glass */                 \
    X(PROMISE_LONGER, "longer")             /* the ttl is longer than any that the log has accepted in this epoch */
enum promise_verdict { PROMISE_VERDICT_LIST(ENUM_NAME) PROMISE_VERDICT_COUNT };

struct promise_answer {
    service_id service;
    uint64_t token;
    epoch_t epoch;
    enum promise_verdict verdict;
};

/* What this process has promised; in memory only. */
struct promises {
    int64_t started_us; /* a promise from before this start is forgotten, so a ttl is waited from here */
    struct {
        node_id to; /* 0: nothing yet */
        epoch_t epoch;
        int64_t until_us; /* the latest of all that was given for the service */
    } given[SERVICES_MAX];
};

const char *promise_verdict_word(enum promise_verdict verdict);

/* Call only after every earlier process of this node has ended. */
void promises_init(struct promises *p, int64_t now_us);

/* What `self` answers to `from`. `acts`: its applied state is at least as new as this life of the process. Any verdict but GIVEN and RENEWED. */
enum promise_verdict promise_judge(const struct state *s, node_id self, bool acts, bool leader_known, node_id from,
                                   const struct promise_ask *ask);
/* Judges, and remembers what it gives. */
enum promise_verdict promises_give(struct promises *p, const struct state *s, node_id self, bool acts,
                                   bool leader_known, node_id from, const struct promise_ask *ask, int64_t now_us);

/* The time until which a promise of this node for the service may hold; in the past if none does. */
int64_t promises_until_us(const struct promises *p, const struct state *s, service_id service);
/* `self` should submit PROMISES_ENDED for the service's lease: the holder needed its promise, its state shows that the lease has ended, and its promises have run
 * out. Ask only when node_acts(). */
bool promises_end_due(const struct promises *p, const struct state *s, node_id self, service_id service,
                      int64_t now_us);

/* The nodes whose promises the holder needs: the executors of all other eligible sites. Returns their number. 0: there is no other site, or one has no executor;
 * the holder then cannot go on by promises. */
unsigned promise_askees(const struct service *svc, node_id out[SITES_MAX]);

/* OK or FULL; OK or CORRUPT: a version, verdict or length that is not known here. */
enum status promise_ask_encode(const struct promise_ask *ask, void *out, size_t capacity_bytes, size_t *length_bytes);
enum status promise_ask_decode(struct promise_ask *ask, const void *bytes, size_t length_bytes);
enum status promise_answer_encode(const struct promise_answer *answer, void *out, size_t capacity_bytes,
                                  size_t *length_bytes);
enum status promise_answer_decode(struct promise_answer *answer, const void *bytes, size_t length_bytes);

#endif
