/* A stopped node's directory after more than half of the voters were lost for good: what it holds, and how it becomes the whole cluster.
 * One survivor only, the one whose log goes furthest: two logs that each got a list of their own would disagree about the same index. */
#ifndef COORD_RAFT_STORAGE_RECOVER_H
#define COORD_RAFT_STORAGE_RECOVER_H

#include "raft/member_list.h"
#include "raft/storage_uv.h"

struct storage_end {
    struct storage_identity identity;
    uint64_t generation;
    uint64_t last_index, last_term; /* of the last entry, or of the snapshot when there is none behind it */
    uint64_t first_cut;             /* the first entry that can be forgotten: those before it stand in a snapshot */
    size_t member_count;            /* as the newest member list in the log says */
    struct rnode_member members[MEMBER_LIST_MAX];
};

/* As storage_uv_open; changes nothing that a start would not. Without `uses_log` the log may be damaged or missing: the index and the term are the receipt's, and
 * there are no members. */
enum status storage_uv_end(const char *data_dir, bool uses_log, struct storage_end *out, struct error *err);
/* REFUSED: `before` is not 0, and lies in the snapshot or behind the end of the log. */
enum status storage_check_cut(const struct storage_end *end, uint64_t before, struct error *err);

struct storage_recovery {
    const char *who, *reason;
    uint64_t before;   /* drop this entry and all later ones, because no node can apply it; 0: none */
    const void *state; /* for rnode_fsm.restore; replaces all that the log holds. NULL: the log stays */
    size_t state_bytes;
    uint64_t state_index; /* where the state stands: after storage_end.last_index */
};
/* From now on the node is the only member, in the next generation, whose first entry says who did this and why.
 * Safe to be done again when it was interrupted, with the end as it is then. As storage_uv_open. */
enum status storage_uv_recover(const char *data_dir, const struct storage_recovery *recovery, struct error *err);

#endif
