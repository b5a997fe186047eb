#include "raft/former.h"

#include "raft/member_list.h"

struct list {
    struct rnode_member members[MEMBER_LIST_MAX];
    size_t count;
};

static bool lists(const struct list *list, node_id id)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->members[i].id == id)
            return true;
    return false;
}

void former_find(struct former *out, const struct raft_snapshot *snapshot, raft_index first_index,
                 const struct raft_entry *entries, size_t count)
{
    struct list before = { .count = 0 }, after;

    *out = (struct former){ .count = 0 };
    if (snapshot != NULL)
        before.count = member_list_from(&snapshot->configuration, before.members, MEMBER_LIST_MAX);
    for (size_t i = 0; i < count; i++) {
        if (entries[i].type != RAFT_CHANGE || (snapshot != NULL && first_index + i <= snapshot->index) ||
            member_list_decode(entries[i].buf.base, entries[i].buf.len, after.members, &after.count) != STATUS_OK)
            continue;
        for (size_t k = 0; k < before.count; k++)
            if (!lists(&after, before.members[k].id))
                out->ids[out->count++ % FORMER_MAX] = before.members[k].id;
        before = after;
    }
}

bool former_has(const struct former *former, node_id id)
{
    for (size_t i = 0; i < former->count && i < FORMER_MAX; i++)
        if (former->ids[i] == id)
            return true;
    return false;
}
