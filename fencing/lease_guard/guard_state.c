#include "guard_state.h"

#include "access/xlog.h"
#include "miscadmin.h"

#include "guard_clock.h"
#include "guard_seal.h"

struct guard_shared *guard = NULL;

Size guard_state_size(void)
{
    return MAXALIGN(sizeof(struct guard_shared));
}

void guard_state_init(struct guard_shared *shared, const struct guard_start *start)
{
    memset(shared, 0, sizeof *shared);
    do {
        if (!pg_strong_random(&shared->instance, sizeof shared->instance))
            ereport(FATAL,
                    (errcode(ERRCODE_INTERNAL_ERROR), errmsg("lease_guard: no random bytes for the instance number")));
    } while (shared->instance == 0);
    pg_atomic_init_u64(&shared->gate_us, start->break_glass ? GUARD_OPEN_UNBOUNDED : GUARD_CLOSED);
    pg_atomic_init_u32(&shared->partner_required, 0);
    pg_atomic_init_u64(&shared->refused_before, 0);
    pg_atomic_init_u64(&shared->refused_after, 0);
    shared->lock = &(GetNamedLWLockTranche("lease_guard"))->lock;
    shared->break_glass = start->break_glass;
    shared->clone = start->clone;
    shared->bypass = start->clone && start->drill;
    shared->opened = start->break_glass;
    shared->found_lsn = start->found_lsn;
}

/* This is the only writer of the gate, so the gate always agrees with the fields that it is derived from. */
void guard_publish(void)
{
    uint64 gate_us = guard->sealed ? (uint64)guard->deadline_us : GUARD_CLOSED;

    if (guard->break_glass || (guard->bypass && (guard->sealed || !guard->clone)))
        gate_us = GUARD_OPEN_UNBOUNDED;
    guard->opened = guard->opened || (gate_us != GUARD_CLOSED && !guard->clone);
    pg_atomic_write_u64(&guard->gate_us, gate_us);
    pg_memory_barrier(); /* seen by every commit before the answer is written */
}

int64 guard_now(void)
{
    return guard_clock_early_us();
}

bool guard_passes(void)
{
    uint64 gate_us = pg_atomic_read_u64(&guard->gate_us);

    pg_read_barrier();
    return (uint64)guard_clock_late_us() < gate_us; /* closed is 0, bypass is the greatest number */
}

static enum guard_verdict judge_open(uint64 instance, uint64 epoch, int64 t0_us, uint32 hold_ms)
{
    if (epoch == 0 || t0_us <= 0 || hold_ms == 0)
        return GUARD_INVALID;
    if (instance != guard->instance)
        return GUARD_INSTANCE;
    if (guard->clone)
        return GUARD_CLONE;
    if (t0_us > guard_clock_late_us())
        return GUARD_FUTURE;
    if (epoch <= guard->closed_epoch)
        return GUARD_EPOCH_CLOSED;
    if (epoch < guard->epoch)
        return GUARD_EPOCH;
    return GUARD_OK;
}

enum guard_verdict guard_open(uint64 instance, uint64 epoch, int64 t0_us, uint32 hold_ms, int64 *deadline_us)
{
    enum guard_verdict verdict;

    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    verdict = judge_open(instance, epoch, t0_us, hold_ms);
    if (verdict == GUARD_OK) {
        int64 wanted_us = t0_us + (int64)hold_ms * 1000; /* no overflow: t0 is not after now */

        if (epoch > guard->epoch || t0_us > guard->sample_us) {
            guard->epoch = epoch;
            guard->sample_us = t0_us;
            guard->deadline_us = wanted_us;
        } else if (t0_us == guard->sample_us && wanted_us < guard->deadline_us) {
            guard->deadline_us = wanted_us;
        }
        guard_publish();
        *deadline_us = guard->deadline_us;
    }
    LWLockRelease(guard->lock);
    return verdict;
}

enum guard_verdict guard_close(uint64 epoch)
{
    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    guard->closed_epoch = Max(guard->closed_epoch, epoch);
    if (guard->epoch <= guard->closed_epoch)
        guard->deadline_us = 0;
    if (guard->bypass && guard->bypass_epoch <= guard->closed_epoch)
        guard->bypass = false;
    guard_publish();
    LWLockRelease(guard->lock);
    /* With the glass broken, an "ok" would be taken as proof that nothing commits here any more. */
    return guard->break_glass ? GUARD_BROKEN_GLASS : GUARD_OK;
}

enum guard_verdict guard_bypass_on(uint64 instance, uint64 epoch)
{
    enum guard_verdict verdict = GUARD_OK;

    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    if (instance != guard->instance)
        verdict = GUARD_INSTANCE;
    else if (guard->clone)
        verdict = GUARD_CLONE;
    else if (guard->closed_epoch > 0 && epoch <= guard->closed_epoch)
        verdict = GUARD_EPOCH_CLOSED;
    else if (epoch < guard->epoch)
        verdict = GUARD_EPOCH;
    else {
        guard->bypass_epoch = guard->bypass ? Max(guard->bypass_epoch, epoch) : epoch;
        guard->bypass = true;
        guard_publish();
    }
    LWLockRelease(guard->lock);
    return verdict;
}

enum guard_verdict guard_bypass_off(void)
{
    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    /* The seal first: without it the gate would be closed for a moment, and end the sessions that are committing. */
    if (!guard->break_glass)
        guard->sealed = guard_seal_keep();
    guard->bypass = false;
    guard_publish();
    LWLockRelease(guard->lock);
    return guard->break_glass ? GUARD_BROKEN_GLASS : GUARD_OK;
}

struct guard_status guard_status_read(void)
{
    struct guard_status s;

    LWLockAcquire(guard->lock, LW_SHARED);
    s.instance = guard->instance;
    s.epoch = guard->epoch;
    s.closed_epoch = guard->closed_epoch;
    s.deadline_us = guard->deadline_us;
    s.bypass = guard->bypass || guard->break_glass;
    s.break_glass = guard->break_glass;
    s.clone = guard->clone;
    s.opened = guard->opened;
    s.found_lsn = guard->found_lsn;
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
