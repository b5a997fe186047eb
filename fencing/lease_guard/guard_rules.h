/* Which open, close and bypass a guard accepts, and until when commits pass. These functions know no PostgreSQL, lock or clock: guard_state.c calls them
 * under its lock, and the simulator calls them for its servers. Times are microseconds of the server's own clock. */
#ifndef LEASE_GUARD_GUARD_RULES_H
#define LEASE_GUARD_GUARD_RULES_H

#include <stdbool.h>
#include <stdint.h>

#define GUARD_CLOSED UINT64_C(0)
#define GUARD_OPEN_UNBOUNDED UINT64_MAX /* bypass: no reading of the clock reaches it */

struct guard_rules {
    uint64_t instance; /* random; never changes, like the next two */
    bool break_glass;
    bool clone;     /* clone_mark.h: no lease, and no bypass but the drill's, which is there from the start */
    bool sealed;    /* guard_seal.h; without it no lease opens the gate */
    uint64_t epoch; /* the newest epoch that was opened; 0 = none yet */
    int64_t sample_us;
    int64_t deadline_us; /* of `epoch`, counted from `sample_us`; 0 = closed */
    uint64_t closed_epoch;
    bool bypass;
    uint64_t bypass_epoch;
};

enum guard_verdict {
    GUARD_OK,
    GUARD_INVALID,      /* a value out of range */
    GUARD_INSTANCE,     /* meant for another life of the server */
    GUARD_FUTURE,       /* the sample lies after the server's own now */
    GUARD_EPOCH,        /* a newer epoch was opened */
    GUARD_EPOCH_CLOSED, /* this epoch, or one after it, was closed */
    GUARD_ORDER,        /* a newer order has named the partner */
    GUARD_CLONE,        /* a copy for a drill: it is none of the service's servers */
    GUARD_BROKEN_GLASS  /* started with the break-glass file: nothing but a restart without it closes this server */
};

/* A new instance. It is closed, unless the glass is broken or it is the clone of a `drill`. */
extern struct guard_rules guard_rules_start(uint64_t instance, bool break_glass, bool clone, bool drill);
/* Commits pass while the clock is below this. */
extern uint64_t guard_rules_gate_us(const struct guard_rules *g);
/* Must the data directory hold the seal? */
extern bool guard_rules_need_seal(const struct guard_rules *g);

/* The newest sample decides the deadline. For the same sample the shorter hold wins, so that a holder can shorten the lease and a late duplicate cannot
 * lengthen it again. */
extern enum guard_verdict guard_rules_open(struct guard_rules *g, uint64_t instance, uint64_t epoch, int64_t t0_us,
                                           uint32_t hold_ms, int64_t now_us);
/* Sticky: no epoch up to this one opens again in this instance. Ends a bypass that was asked for under such an epoch. */
extern enum guard_verdict guard_rules_close(struct guard_rules *g, uint64_t epoch);
/* Stops enforcing: commits pass without a lease until the bypass is ended or closed. `epoch` is the newest that the caller knows (0: none was ever
 * granted), so that a late request cannot reopen a server that was fenced since. Leases opened meanwhile count once the bypass ends. */
extern enum guard_verdict guard_rules_bypass(struct guard_rules *g, uint64_t instance, uint64_t epoch);

#endif
