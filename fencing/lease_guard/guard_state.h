/* Whether this server may commit, and until when. One struct in shared memory; commits read one atomic word of it, everything else
 * happens under one lock. Decides which open, close and bypass is accepted; who asks, and what a refusal does to a transaction, is left
 * to guard_protocol.c, guard_sql.c and guard_commit.c.
 *
 * The state lives exactly as long as the shared memory: a restart of the server, and PostgreSQL's own reinitialisation after the crash of
 * a backend, begin a new *instance*, closed, with a new random number. What was granted to another instance is refused. */
#ifndef LEASE_GUARD_GUARD_STATE_H
#define LEASE_GUARD_GUARD_STATE_H

#include "postgres.h"

#include "port/atomics.h"
#include "storage/lwlock.h"

#define GUARD_CLOSED UINT64CONST(0)
#define GUARD_OPEN_UNBOUNDED PG_UINT64_MAX /* bypass: no reading of the clock reaches it */

/* guard_partner.h */
struct guard_partner {
    uint64 order;
    char slot[NAMEDATALEN];
    pid_t sender;         /* the process that streams from the slot; 0: none */
    int64 seen_us;        /* since when */
    bool counts;          /* a lease was renewed since */
    uint64 last_look_lsn; /* flushed here at the last look: a partner that has come so far has caught up */
    uint64 alone_lsn;     /* commits up to here may have been answered without the partner */
};

struct guard_shared {
    uint64 instance; /* random; written once, before anybody can read it */
    pg_atomic_uint64
        gate_us; /* commits pass while the clock is below this; always what guard_publish() derives from the fields below */
    pg_atomic_uint32 partner_required;
    char padding[PG_CACHE_LINE_SIZE - 20]; /* what every commit reads shares its line with nothing that changes often */

    pg_atomic_uint64 refused_before; /* with an error, before anything was written */
    pg_atomic_uint64 refused_after;  /* after the flush: the connection was ended without an answer */

    LWLock *lock; /* protects all below */
    uint64 epoch; /* the newest epoch that was opened; 0 = none yet */
    int64 sample_us;
    int64 deadline_us; /* of `epoch`, counted from `sample_us`; 0 = closed */
    uint64 closed_epoch;
    bool bypass;
    uint64 bypass_epoch;
    bool break_glass;
    bool clone;       /* clone_mark.h: no lease, and no bypass but the drill's, which is there from the start */
    bool sealed;      /* guard_seal.h; without it no lease opens the gate */
    bool opened;      /* a commit of the service may have passed */
    uint64 found_lsn; /* guard_holding_found() */
    struct guard_partner partner;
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

struct guard_status {
    uint64 instance;
    uint64 epoch;
    uint64 closed_epoch;
    uint64 refused_before;
    uint64 refused_after;
    int64 deadline_us;
    int64 now_us;
    bool open;   /* a lease is running, or bypass */
    bool bypass; /* asked for over the socket, or break-glass */
    bool break_glass;
    bool clone;
    bool in_recovery;
    bool opened;
    uint64 found_lsn;
};

/* What the postmaster knows at its start. */
struct guard_start {
    bool break_glass;
    bool clone; /* clone_mark.h */
    bool drill; /* of a clone: commits pass once it is out of recovery */
    uint64 found_lsn;
};

extern struct guard_shared *guard; /* NULL until the shared memory exists */

extern Size guard_state_size(void);
/* Called with the addin lock held, by whoever creates the shared memory. */
extern void guard_state_init(struct guard_shared *shared, const struct guard_start *start);

/* Derives the gate from the fields. The caller holds the lock. */
extern void guard_publish(void);
extern int64 guard_now(void);
/* May a commit pass at this moment? One atomic read and one reading of the clock. */
extern bool guard_passes(void);
/* The newest sample decides the deadline. For the same sample the shorter hold wins, so that a holder can shorten the lease and a late duplicate cannot
 * lengthen it again. `*deadline_us` is the deadline now in force, also when an older sample changed nothing. */
extern enum guard_verdict guard_open(uint64 instance, uint64 epoch, int64 t0_us, uint32 hold_ms, int64 *deadline_us);
/* Sticky: no epoch up to this one opens again in this instance. Ends a bypass that was asked for under such an epoch. */
extern enum guard_verdict guard_close(uint64 epoch);
/* Stops enforcing: commits pass without a lease until bypass_off or a close. `epoch` is the newest that the caller knows (0: none was ever granted), so
 * that a late request cannot reopen a server that was fenced since. Leases opened meanwhile count once the bypass ends. */
extern enum guard_verdict guard_bypass_on(uint64 instance, uint64 epoch);
extern enum guard_verdict guard_bypass_off(void);
extern struct guard_status guard_status_read(void);
/* True if the newest lease's epoch was closed, or if an epoch was closed before any lease was opened. No such lease opens this server again. */
extern bool guard_epoch_closed(const struct guard_status *s);

/* The reason as the protocol prints it. */
extern const char *guard_verdict_word(enum guard_verdict verdict);

#endif
