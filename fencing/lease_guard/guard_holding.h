/* Reports which database this server holds, and how far its WAL goes. The coordinators' log decides which server may lead: it gives no lease to another
 * database, nor to a server that lacks acknowledged writes. Until the first lease no standby may follow this server: the standby would write the WAL of
 * an older copy over its own, and could not be promoted any more. */
#ifndef LEASE_GUARD_GUARD_HOLDING_H
#define LEASE_GUARD_GUARD_HOLDING_H

#include "postgres.h"

#include "access/xlogdefs.h"

#include "guard_state.h"

struct guard_holding {
    uint64 system; /* the system identifier */
    TimeLineID timeline;
    /* The end of a record; 0: not known yet. Until a commit may have passed in this instance, it is the end of what the server has replayed, or has
     * found after a clean shutdown, so that vacuum does not move it. Nor does a restart (guard_held.h).
     * From then on it is an end that is known to be flushed, and moves only after commits. */
    XLogRecPtr lsn;
    /* The end of what this instance has replayed. It stays when recovery ends; zeros: there was none. */
    TimeLineID replayed_timeline;
    XLogRecPtr replayed_lsn;
    XLogRecPtr end_lsn;   /* of the last record that it has replayed or written, also while it was closed */
    const char *obstacle; /* what would break a promotion, as the protocol prints it; "none" */
};

/* The end of the WAL, if the server starts after a clean shutdown and without recovery; else 0. */
extern XLogRecPtr guard_holding_found(void);
/* The end of the last record, flushed or not. Not during recovery. */
extern XLogRecPtr guard_holding_inserted(void);

/* The worker calls this while nobody asks. Otherwise the first `lsn` after a long silence of coordd would be as old as that silence. */
extern void guard_holding_follow(void);
extern struct guard_holding guard_holding_read(const struct guard_status *status);

/* Installs the hook that keeps standbys away; only while the library is preloaded. */
extern void guard_holding_install(void);

#endif
