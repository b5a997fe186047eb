#include "guard_state.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "storage/pmsignal.h"

#include "guard_clock.h"
#include "guard_held.h"
#include "guard_seal.h"

struct guard_shared *guard = NULL;

Size guard_state_size(void)
{
    return MAXALIGN(sizeof(struct guard_shared));
}

void guard_state_init(struct guard_shared *shared, const struct guard_start *start)
{
    uint64 instance;

    memset(shared, 0, sizeof *shared);
    do {
        if (!pg_strong_random(&instance, sizeof instance))
            ereport(FATAL,
                    (errcode(ERRCODE_INTERNAL_ERROR), errmsg("lease_guard: no random bytes for the instance number")));
    } while (instance == 0);
    shared->rules = guard_rules_start(instance, start->break_glass, start->clone, start->drill);
    pg_atomic_init_u64(&shared->gate_us, guard_rules_gate_us(&shared->rules));
    pg_atomic_init_u32(&shared->partner_required, 0);
    pg_atomic_init_u64(&shared->commits, 0);
    pg_atomic_init_u64(&shared->refused_before, 0);
    pg_atomic_init_u64(&shared->refused_after, 0);
    shared->lock = &(GetNamedLWLockTranche("lease_guard"))->lock;
    shared->opened = start->break_glass;
    shared->found_lsn = start->found_lsn;
}

/* This is the only writer of the gate, so the gate always agrees with the fields that it is derived from. */
void guard_publish(void)
{
    uint64 gate_us = guard_rules_gate_us(&guard->rules);
    /* A primary with a lease and no seal is about to be replaced, so its standby must be able to fetch the last commits. */
    bool leased = guard->rules.deadline_us != 0 && !RecoveryInProgress();

    if (!guard->opened && (gate_us != GUARD_CLOSED || leased) && !guard->rules.clone) {
        guard_held_forget();
        guard->opened = true;
    }
    pg_atomic_write_u64(&guard->gate_us, gate_us);
    pg_memory_barrier(); /* seen by every commit before the answer is written */
}

int64 guard_now(void)
{
    return guard_clock_early_us();
}

bool guard_is_orphan(void)
{
    return IsUnderPostmaster && !PostmasterIsAlive();
}

bool guard_passes(void)
{
    uint64 gate_us = pg_atomic_read_u64(&guard->gate_us);

    if (guard_is_orphan())
        return false;
    pg_read_barrier();
    return (uint64)guard_clock_late_us() < gate_us; /* closed is 0, bypass is the greatest number */
}

enum guard_verdict guard_open(uint64 instance, uint64 epoch, int64 t0_us, uint32 hold_ms, int64 *deadline_us)
{
    enum guard_verdict verdict;

    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    verdict = guard_rules_open(&guard->rules, instance, epoch, t0_us, hold_ms, guard_clock_late_us());
    if (verdict == GUARD_OK) {
        guard_publish();
        partner_rules_renewed(&guard->partner, t0_us);
        *deadline_us = guard->rules.deadline_us;
    }
    LWLockRelease(guard->lock);
    return verdict;
}

enum guard_verdict guard_close(uint64 epoch)
{
    enum guard_verdict verdict;

    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    verdict = guard_rules_close(&guard->rules, epoch);
    guard_publish();
    LWLockRelease(guard->lock);
    return verdict;
}

enum guard_verdict guard_bypass_on(uint64 instance, uint64 epoch)
{
    enum guard_verdict verdict;

    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    verdict = guard_rules_bypass(&guard->rules, instance, epoch);
    if (verdict == GUARD_OK)
        guard_publish();
    LWLockRelease(guard->lock);
    return verdict;
}

enum guard_verdict guard_bypass_off(void)
{
    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    /* The seal first: without it the gate would be closed for a moment, and end the sessions that are committing. */
    if (!guard->rules.break_glass)
        guard->rules.sealed = guard_seal_keep();
    guard->rules.bypass = false;
    guard_publish();
    LWLockRelease(guard->lock);
    return guard->rules.break_glass ? GUARD_BROKEN_GLASS : GUARD_OK;
}

struct guard_status guard_status_read(void)
{
    struct guard_status s;

    LWLockAcquire(guard->lock, LW_SHARED);
    s.instance = guard->rules.instance;
    s.epoch = guard->rules.epoch;
    s.closed_epoch = guard->rules.closed_epoch;
    s.deadline_us = guard->rules.deadline_us;
    s.bypass = guard->rules.bypass || guard->rules.break_glass;
    s.break_glass = guard->rules.break_glass;
    s.clone = guard->rules.clone;
    s.opened = guard->opened;
    s.found_lsn = guard->found_lsn;
    s.held_lsn = guard->held_lsn;
    s.now_us = guard_clock_late_us();
    s.open = s.bypass || s.now_us < s.deadline_us;
    LWLockRelease(guard->lock);
    s.refused_before = pg_atomic_read_u64(&guard->refused_before);
    s.refused_after = pg_atomic_read_u64(&guard->refused_after);
    s.in_recovery = RecoveryInProgress();
    return s;
}

bool guard_epoch_closed(const struct guard_status *s)
{
    return s->closed_epoch > 0 && s->epoch <= s->closed_epoch;
}

const char *guard_verdict_word(enum guard_verdict verdict)
{
    switch (verdict) {
    case GUARD_OK:
        return "ok";
    case GUARD_INVALID:
        return "invalid";
    case GUARD_INSTANCE:
        return "instance";
    case GUARD_FUTURE:
        return "future";
    case GUARD_EPOCH:
        return "epoch";
    case GUARD_EPOCH_CLOSED:
        return "closed";
    case GUARD_ORDER:
        return "order";
    case GUARD_CLONE:
        return "clone";
    case GUARD_BROKEN_GLASS:
        return "break_glass";
    }
    pg_unreachable();
}
