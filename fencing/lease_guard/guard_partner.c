/* Reads PostgreSQL's slots and WAL senders for partner_rules.h, and makes commits wait. Only the worker changes the rules' state. */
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

/* How far the partner is believed to have flushed. The caller holds the lock. */
static XLogRecPtr flushed(const struct partner_rules *p)
{
    for (int i = 0; p->sender != 0 && i < max_wal_senders; i++) {
        WalSnd *sender = &WalSndCtl->walsnds[i];
        XLogRecPtr lsn, sent;
        uint64 pid;

        SpinLockAcquire(&sender->mutex);
        pid = (uint64)sender->pid;
        lsn = sender->flush;
        sent = sender->sentPtr;
        SpinLockRelease(&sender->mutex);
        if (pid == p->sender)
            return partner_rules_believe(p, pid, lsn, GetFlushRecPtr(NULL)) ? Min(lsn, sent) : InvalidXLogRecPtr;
    }
    return InvalidXLogRecPtr;
}

/* Commits read this copy without the lock. */
static void publish_required(void)
{
    pg_atomic_write_u32(&guard->partner_required, guard->partner.required);
    pg_memory_barrier(); /* a commit that missed the flag lies before the WAL end that is read next */
}

bool guard_partner_required(void)
{
    return pg_atomic_read_u32(&guard->partner_required) != 0;
}

enum guard_verdict guard_partner_order(uint64 instance, uint64 order, const char *slot, bool required)
{
    uint64 last_order = guard->partner.order;
    enum guard_verdict verdict;

    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    verdict = partner_rules_order(&guard->partner, &guard->rules, instance, order, required);
    if (guard->partner.order != last_order)
        strlcpy(guard->partner_slot, slot, sizeof guard->partner_slot);
    publish_required();
    LWLockRelease(guard->lock);
    return verdict;
}

struct guard_partner_status guard_partner_look(int64 now_us)
{
    struct partner_rules *p = &guard->partner;
    XLogRecPtr lsn;
    pid_t sender;

    if (guard->partner_slot[0] == '\0' || RecoveryInProgress())
        return (struct guard_partner_status){ .order = p->order, .required = p->required };
    sender = sender_of(guard->partner_slot);
    LWLockAcquire(guard->lock, LW_EXCLUSIVE);
    partner_rules_see(p, (uint64)sender, now_us);
    lsn = flushed(p);
    partner_rules_catch_up(p, lsn, GetFlushRecPtr(NULL));
    publish_required();
    lsn = partner_rules_confirmed(p, lsn, guard_holding_inserted());
    LWLockRelease(guard->lock);
    return (struct guard_partner_status){ p->order, p->required, lsn };
}

bool guard_partner_missing(void)
{
    bool missing;

    LWLockAcquire(guard->lock, LW_SHARED);
    missing = guard_partner_required() && guard->partner_slot[0] == '\0';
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
bool guard_partner_await(XLogRecPtr lsn, bool interruptible)
{
    XLogFlush(lsn); /* synchronous_commit = off has not flushed, and only flushed WAL is sent */
    for (long pause_us = PAUSE_FIRST_US; !may_answer(lsn); pause_us = Min(pause_us * 3 / 2, PAUSE_MAX_US)) {
        if (!guard_passes() || (interruptible && (ProcDiePending || QueryCancelPending)))
            return false;
        pg_usleep(pause_us);
    }
    return true;
}
