/* Ends a standby's WAL receiver, keeps it off, and reads the position at which the standby froze. unsever reverses that.
 * A synchronous primary that waits only for severed standbys can acknowledge nothing. In other cases severing keeps the candidates' positions still
 * while they are compared. core/ decides when to sever and when to reverse it.
 *
 * Order: the settings in force are saved to a file (written, synced, renamed) → primary_conninfo = '' and a short wal_retrieve_retry_interval →
 * reload → the receiver process is gone → only then is the position read. Severing succeeds on a severed server and on one without a receiver. A primary
 * is refused.
 *
 * When unsever reloads, the postmaster logs the new primary_conninfo, and no setting of our session can keep a password out of that line. So the
 * password belongs in a file (`passfile=` in primary_conninfo). */
#ifndef COORD_POSTGRES_SEVER_H
#define COORD_POSTGRES_SEVER_H

#include "postgres/session.h"

/* Bounds how long a promotion may sleep after the receiver has ended; the default is 5 s. By this odd value postgres/rejoin.sh knows the line as ours. */
#define SEVER_RETRY_INTERVAL "99ms"

struct sever_file {
    const char *path; /* on this node, outside the data directory; it holds a secret, so it is made 0600 */
    /* The site that is the primary now. The file outlasts a promotion, and must not lead back to an earlier primary. */
    const char *primary;
};

/* Both copy their arguments, and fill what position_begin() fills. */

/* The position is frozen. `slot` "": any standby; else only a standby with that primary_slot_name is severed, and any other server is
 * STATUS_FAILED. After a failure either nothing has changed or the receiver is off; unsever handles both. `awaits_replay` false: the position of a
 * standby that has just started may be too low (postgres/position.h). A standby that has received `confirmed_lsn` is waited for until it has replayed it. */
struct session *sever_begin(struct session_request request, struct sever_file file, const char *slot,
                            uint64_t confirmed_lsn, bool awaits_replay);

/* Puts the saved settings back, also on a server that was promoted meanwhile, and succeeds when nothing is saved. The result is read right
 * after the reload, so the receiver may not run yet. If PostgreSQL ignores the reload, this succeeds too, and the file stays. */
struct session *unsever_begin(struct session_request request, struct sever_file file);

#endif
