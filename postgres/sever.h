/* Ends a standby's WAL receiver, keeps it off, and reads the position it froze at; and the way back.
 * Under a synchronous primary that names only severed standbys this alone ends every acknowledgement; otherwise it makes the comparison
 * of candidates stable. When to sever, and when to reverse it, is core's decision.
 *
 * Order: the settings in force are saved to `saved_path` (written, synced, renamed) → primary_conninfo = '' and a short
 * wal_retrieve_retry_interval → reload → the receiver process is gone → and only then the position is read. Severing a severed server, or
 * one without a receiver, succeeds. A primary is refused.
 *
 * On the way back the postmaster logs the new value of primary_conninfo when it reloads, as after every change of it, and no setting of
 * our session keeps a password in it out of that line: the password belongs into a file (`passfile=` in primary_conninfo). */
#ifndef COORD_POSTGRES_SEVER_H
#define COORD_POSTGRES_SEVER_H

#include "postgres/session.h"

/* Both copy their arguments, and fill what position_begin() fills. `saved_path` is a file on this node, outside the data directory; it
 * holds a secret, so it is made 0600. */

/* The position is frozen. `slot` "": any standby; else only a standby with that primary_slot_name is severed, and any other server is
 * STATUS_FAILED. After a failure either nothing has changed or the receiver is off; unsever handles both. */
struct session *sever_begin(struct session_request request, const char *saved_path, const char *slot);

/* Puts the saved settings back, also on a server that was promoted meanwhile, and succeeds when nothing is saved. The result is read right
 * after the reload, so the receiver may not run yet. */
struct session *unsever_begin(struct session_request request, const char *saved_path);

#endif
