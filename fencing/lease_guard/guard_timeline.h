/* Before coordd promotes a standby, it reserves the timeline numbers that other servers may have used: each gets a history file with only a comment.
 * After the promotion these files stay, since a standby of this server asks for the history of each number. But if the server ends before it was
 * promoted, its next start would try to follow the last reserved timeline, and fail. */
#ifndef LEASE_GUARD_GUARD_TIMELINE_H
#define LEASE_GUARD_GUARD_TIMELINE_H

#include "postgres.h"

/* Removes the reserved files that no real timeline has followed. Called before recovery begins. */
extern void guard_timeline_release(void);
/* Before recovery begins, and before the seal is lifted. A power cut during a promotion may leave a server that would start as a primary on the old
 * timeline, which the old primary has continued too. It gets its standby.signal back. */
void guard_timeline_undo_promotion(void);

#endif
