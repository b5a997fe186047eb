/* Who has left the member list, by the log that a node loads at its start. The replicated state knows every removal, but after a start it is only as new as the
 * last snapshot, until a leader says what is committed. A removed node's key must not be that leader. Ids are never given again, so none of these comes back. */
#ifndef COORD_RAFT_FORMER_H
#define COORD_RAFT_FORMER_H

#include "base/ids.h"

#include <stdarg.h>

#include <raft.h>

#include <stdbool.h>

#define FORMER_MAX 64 /* the newest are kept */

struct former {
    node_id ids[FORMER_MAX];
    size_t count; /* of all that were seen to leave */
};

/* `snapshot` may be NULL. `first_index` is that of entries[0]. */
void former_find(struct former *out, const struct raft_snapshot *snapshot, raft_index first_index,
                 const struct raft_entry *entries, size_t count);
bool former_has(const struct former *former, node_id id);

#endif
