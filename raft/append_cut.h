/* libraft 0.22.1 records a change of the members at a follower under the index of the message's first entry, not under the change's own.
 * If another entry comes first, the follower never sees the change committed. It can make no further change once it leads, and its snapshots
 * hold an old member list. So a message is cut before a change that is not its first entry; the leader sends the rest again. */
#ifndef COORD_RAFT_APPEND_CUT_H
#define COORD_RAFT_APPEND_CUT_H

#include <stdarg.h>

#include <raft.h>

#include <stdbool.h>

/* Frees what it cuts off. True: the message was cut. */
bool append_cut(struct raft_append_entries *args);
/* Makes the message begin behind entry `committed`, of term `committed_term`. That is safe, because every leader of this or a later term has
 * all committed entries. It avoids two faults of libraft 0.22.1. First, libraft rejects a message that begins where its log has become a
 * snapshot. A leader with an older snapshot then sends that snapshot, hears that the node has it, begins there again, and so on for ever.
 * Second, a message that ends before `committed` would move the commit index back, and committed entries could then be cut off.
 * Frees what it leaves out. */
void append_skip(struct raft_append_entries *args, raft_index committed, raft_term committed_term);

#endif
