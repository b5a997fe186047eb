/* Whether this server may commit, and until when. One struct in shared memory; commits read one atomic word of it, everything else
 * happens under one lock. guard_rules.h decides which open, close and bypass is accepted; who asks, and what a refusal does to a transaction, is left
 * to guard_protocol.c, guard_sql.c and guard_commit.c.
 *
 * The state lives exactly as long as the shared memory: a restart of the server, and PostgreSQL's own reinitialisation after the crash of
 * a backend, begin a new *instance*, closed, with a new random number. What was granted to another instance is refused. */
#ifndef LEASE_GUARD_GUARD_STATE_H
#define LEASE_GUARD_GUARD_STATE_H

#include "postgres.h"

#include "port/atomics.h"
#include "storage/lwlock.h"

#include "guard_rules.h"
#include "partner_rules.h"

struct guard_shared {
    pg_atomic_uint64 gate_us; /* commits pass while the clock is below this; always guard_rules_gate_us() of `rules` */
    pg_atomic_uint32 partner_required;     /* always partner.required */
    char padding[PG_CACHE_LINE_SIZE - 12]; /* keeps busy fields off the cache line that every commit reads */

    pg_atomic_uint64 commits;        /* of writes for somebody, counted once their record is in the WAL */
    pg_atomic_uint64 refused_before; /* with an error, before anything was written */
    pg_atomic_uint64 refused_after;  /* after the flush: the connection was ended without an answer */

    LWLock *lock; /* protects all below */
    struct guard_rules rules;
    bool opened;      /* it has had a lease or a bypass: a commit of the service may have passed */
    uint64 found_lsn; /* guard_holding_found() */
    uint64 held_lsn;  /* guard_held.h: no later WAL counts; 0: all does */
    bool held_due;    /* this instance has yet to write down what it holds */
    struct partner_rules partner;
    char partner_slot[NAMEDATALEN]; /* named by partner.order; "": no partner */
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
    uint64 held_lsn;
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
/* This process has outlived its postmaster. It keeps the old shared memory, and if that has lost its key (ipcrm), a new server can start beside it. A fence would
 * hear only that server say "closed". So an orphan commits nothing, and leaves the seal alone. On Linux this reads a flag. */
extern bool guard_is_orphan(void);
/* May a commit pass at this moment? One atomic read and one reading of the clock. */
extern bool guard_passes(void);
/* These four take the lock, apply guard_rules.h and publish the gate. `*deadline_us` is the deadline now in force, also when an older sample changed nothing. */
extern enum guard_verdict guard_open(uint64 instance, uint64 epoch, int64 t0_us, uint32 hold_ms, int64 *deadline_us);
extern enum guard_verdict guard_close(uint64 epoch);
extern enum guard_verdict guard_bypass_on(uint64 instance, uint64 epoch);
extern enum guard_verdict guard_bypass_off(void);
extern struct guard_status guard_status_read(void);
/* True if the newest lease's epoch was closed, or if an epoch was closed before any lease was opened. No such lease opens this server again. */
extern bool guard_epoch_closed(const struct guard_status *s);

/* The reason as the protocol prints it. */
extern const char *guard_verdict_word(enum guard_verdict verdict);

#endif
