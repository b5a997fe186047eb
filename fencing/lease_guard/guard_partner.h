/* Synchronous replication, enforced: a commit is answered only when the partner, the standby that streams from one named slot, has flushed it.
 * PostgreSQL's own wait promises less: a cancel, a session's synchronous_commit or a change of synchronous_standby_names ends it with success.
 * Who the partner is, and whether there is one, is decided by the coordinators' log (docs/safety.md, Synchronous replication). */
#ifndef LEASE_GUARD_GUARD_PARTNER_H
#define LEASE_GUARD_GUARD_PARTNER_H

#include "postgres.h"

#include "access/xlogdefs.h"

#include "guard_state.h"

struct guard_partner_status {
    uint64 order;             /* 0: none was given to this instance */
    bool required;            /* commits wait for the partner */
    XLogRecPtr confirmed_lsn; /* the partner has flushed up to here; 0: it may lack a commit that was answered */
};

/* For the worker. A newer order replaces the previous one; repeating an order can only make it `required`. `slot` "": no partner. Unless `required`,
 * commits begin to wait once the partner has caught up. */
extern enum guard_verdict guard_partner_order(uint64 instance, uint64 order, const char *slot, bool required);
/* Called with each status, whose sample is `now_us`: finds the process that streams from the slot. */
extern struct guard_partner_status guard_partner_look(int64 now_us);

/* For backends. One read while the service is asynchronous. */
extern bool guard_partner_required(void);
/* Commits need a partner, and the order names none. */
extern bool guard_partner_missing(void);
/* Waits until the partner has flushed up to `lsn`, or is no longer required. False: the lease has ended first, or, if `interruptible`, the session was
 * canceled or terminated. */
extern bool guard_partner_await(XLogRecPtr lsn, bool interruptible);

#endif
