/* Only one connection counts at a time, and only after a lease was renewed while it was there. A failover ends the lease first and severs the partner
 * second. So a connection that takes the slot after that confirms nothing, whether it comes from the standby or from a copy with its settings. */
#include "guard_partner.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "replication/slot.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"

#include "guard_holding.h"

#define PAUSE_FIRST_US 100
#define PAUSE_MAX_US 20000

/* The WAL sender that uses this physical slot; 0: none does. */
static pid_t sender_of(const char *name)
{
    ReplicationSlot *slot;
    pid_t pid = 0;

    LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
    slot = SearchNamedReplicationSlot(name, false);
    if (slot != NULL && SlotIsPhysical(slot)) {
        SpinLockAcquire(&slot->mutex);
        pid = slot->active_pid;
        SpinLockRelease(&slot->mutex);
    }
    LWLockRelease(ReplicationSlotControlLock);
    return pid;
}

/* How far the partner has flushed. The caller holds the lock. A standby that tells of more WAL than this server has holds another history, as after an
 * older copy was restored here. It confirms nothing, since it will never replay what it receives. */
static XLogRecPtr flushed(const struct guard_partner *p)
{
    XLogRecPtr lsn = InvalidXLogRecPtr, sent = InvalidXLogRecPtr;

    for (int i = 0; p->counts && lsn == InvalidXLogRecPtr && i < max_wal_senders; i++) {
        WalSnd *sender = &WalSndCtl->walsnds[i];

        SpinLockAcquire(&sender->mutex);
        if (sender->pid == p->sender) {
            lsn = sender->flush;
            sent = sender->sentPtr;
        }
        SpinLockRelease(&sender->mutex);
    }
    return lsn != InvalidXLogRecPtr && lsn <= GetFlushRecPtr(NULL) ? Min(lsn, sent) : InvalidXLogRecPtr;
}

static void set_required(bool required)
{
    pg_atomic_write_u32(&guard->partner_required, required);
    pg_memory_barrier(); /* a commit that missed the flag lies before the WAL end that is read next */
}

bool guard_partner_required(void)
{
    return pg_atomic_read_u32(&guard->partner_required) != 0;
}

enum guard_verdict guard_partner_order(uint64 instance, uint64 order, const char *slot, bool required)
{
    struct guard_partner *p = &guard->partner;

    if (instance != guard->rules.instance)
        return GUARD_INSTANCE;
    if (guard->rules.break_glass)
        return GUARD_BROKEN_GLASS;
    if (order == 0 || order < p->order) /* only this process writes it */
        return GUARD_ORDER;
    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    set_required(required || (order == p->order && guard_partner_required()));
    if (order > p->order) {
        *p = (struct guard_partner){ .order = order };
        strlcpy(p->slot, slot, sizeof p->slot);
    }
    LWLockRelease(guard->lock);
    return GUARD_OK;
}

static XLogRecPtr look_at_sender(struct guard_partner *p, int64 now_us)
{
    pid_t sender = sender_of(p->slot);
    XLogRecPtr lsn;

    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    if (sender != p->sender) {
        p->sender = sender;
        p->seen_us = now_us;
        p->counts = false;
    }
    lsn = flushed(p);
    LWLockRelease(guard->lock);
    return lsn;
}

struct guard_partner_status guard_partner_look(int64 now_us)
{
    struct guard_partner *p = &guard->partner;
    XLogRecPtr lsn;

    if (p->slot[0] == '\0' || RecoveryInProgress())
        return (struct guard_partner_status){ .order = p->order, .required = guard_partner_required() };
    lsn = look_at_sender(p, now_us);
    if (lsn != InvalidXLogRecPtr && lsn >= p->last_look_lsn)
        set_required(true);
    p->last_look_lsn = GetFlushRecPtr(NULL);
    if (!guard_partner_required())
        return (struct guard_partner_status){ .order = p->order };
    if (p->alone_lsn == InvalidXLogRecPtr)
        p->alone_lsn = guard_holding_inserted();
    return (struct guard_partner_status){ p->order, true, lsn >= p->alone_lsn ? lsn : InvalidXLogRecPtr };
}

void guard_partner_renewed(int64 t0_us)
{
    struct guard_partner *p = &guard->partner;

    if (p->counts || p->sender == 0 || t0_us < p->seen_us)
        return;
    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    p->counts = true;
    LWLockRelease(guard->lock);
}

bool guard_partner_missing(void)
{
    bool missing;

    LWLockAcquire(guard->lock, LW_SHARED);
    missing = guard_partner_required() && guard->partner.slot[0] == '\0';
    LWLockRelease(guard->lock);
    return missing;
}

static bool may_answer(XLogRecPtr lsn)
{
    bool may;

    LWLockAcquire(guard->lock, LW_SHARED);
    may = !guard_partner_required() || flushed(&guard->partner) >= lsn;
    LWLockRelease(guard->lock);
    return may;
}

/* PostgreSQL has usually waited already, so the first check succeeds. */
bool guard_partner_await(XLogRecPtr lsn)
{
    XLogFlush(lsn); /* synchronous_commit = off has not flushed, and only flushed WAL is sent */
    for (long pause_us = PAUSE_FIRST_US; !may_answer(lsn); pause_us = Min(pause_us * 3 / 2, PAUSE_MAX_US)) {
        if (!guard_passes() || ProcDiePending || QueryCancelPending)
            return false;
        pg_usleep(pause_us);
    }
    return true;
}
