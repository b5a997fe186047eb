/* Changes of the member list. libraft keeps the request until it calls back, and may look at an old one: requests live in the node, and one is
 * used again only after RNODE_CHANGES_KEPT others. */
#include "raft/rnode_members.h"

#include "base/check.h"
#include "raft/rnode_internal.h"

#include <inttypes.h>
#include <string.h>

static void on_changed(struct raft_change *request, int status)
{
    struct rnode *node = request->data;
    (void)status; /* the member list shows the result */
    if (request == &node->changes[node->change_number % RNODE_CHANGES_KEPT])
        node->changing = false;
}

static int change_submit(struct rnode *node, struct raft_change *request, const struct membership_step *step,
                         const char *address)
{
    if (step->act == MEMBERSHIP_ADD) /* as a spare */
        return raft_add(&node->raft, request, step->node, address, on_changed);
    if (step->act == MEMBERSHIP_REMOVE) /* the member is not told */
        return raft_remove(&node->raft, request, step->node, on_changed);
    return raft_assign(&node->raft, request, step->node, step->act == MEMBERSHIP_VOTER ? RAFT_VOTER : RAFT_STANDBY,
                       on_changed);
}

/* STATUS_OK: the change has begun; a later leader may still undo it. A member becomes a voter only when it has caught up. If it does not, the
 * change fails after some seconds, and no other one is possible until then. NO_LEADER, FULL: try later. REFUSED: the text says why. */
static enum status change_begin(struct rnode *node, const struct membership_step *step, const char *address,
                                struct error *err)
{
    node_id id = step->node;
    ASSERT(!node->in_fsm);
    if (id == node->config.id && (step->act == MEMBERSHIP_REMOVE || step->act == MEMBERSHIP_STANDBY))
        return error_set(err, STATUS_REFUSED, "the leader hands over before it leaves");
    struct raft_change *request = &node->changes[++node->change_number % RNODE_CHANGES_KEPT];
    memset(request, 0, sizeof *request);
    request->data = node;
    node->changing = true;
    int rv = change_submit(node, request, step, address);
    if (rv == 0)
        return STATUS_OK;
    node->changing = false;
    if (rv == RAFT_NOTLEADER || rv == RAFT_LEADERSHIPLOST)
        return error_set(err, STATUS_NO_LEADER, "this node does not lead any more");
    if (rv == RAFT_CANTCHANGE || rv == RAFT_NOSPACE)
        return error_set(err, STATUS_FULL, "%s", raft_strerror(rv));
    return error_set(err, STATUS_REFUSED, "node %" PRIu64 ": %s: %s", id, raft_strerror(rv), raft_errmsg(&node->raft));
}

/* When a later leader removes a change from the log, libraft goes back to the last list that it has seen committed. If two changes
 * arrived before either was known to be committed, libraft never saw the first one committed, and its list would be one change too old. The log
 * is right, so the node restarts and reads the list from there, as soon as the removed change is gone from the disk. */
bool rnode_members_undone(const struct rnode *node)
{
    return node->change_undone || (node->raft.configuration_uncommitted_index < node->change_index &&
                                   node->raft.configuration_committed_index < node->change_index);
}

void rnode_members_at_rest(struct rnode *node)
{
    if ((int)raft_state(&node->raft) != RAFT_LEADER)
        node->changing = false;
    node->change_undone = rnode_members_undone(node);
    node->change_index = node->raft.configuration_uncommitted_index;
    if (node->change_undone && node->guard.oldest == NULL)
        io_guard_fail(&node->guard, "a new leader has undone a change of the members in this log: this node must "
                                    "restart to reload the member list");
}

bool rnode_lag(struct rnode *node, node_id id, uint64_t *entries)
{
    raft_index match = 0;
    if (!rnode_leads(node, node->published.term) || raft_match_index(&node->raft, id, &match) != 0)
        return false;
    uint64_t last = raft_last_index(&node->raft);
    *entries = last > match ? last - match : 0;
    return true;
}

/* A node that this leader does not reach is heard, too: it asks for votes. A majority must not rest on it. */
static bool follows(const struct rnode *node, node_id id)
{
    int64_t since_us = node->config.now_us(node->config.ctx) - 2 * (int64_t)node->config.timing.election_ms * 1000;
    return io_guard_last_answer_us(&node->guard, id) > since_us;
}

static size_t seats_of(const struct rnode *node, struct raft_seat *out, size_t capacity)
{
    struct rnode_member members[2 * NODES_MAX]; /* a leaving member may still be listed beside its successor */
    size_t count = rnode_members(node, members, sizeof members / sizeof members[0]);
    ASSERT(count <= capacity);
    for (size_t i = 0; i < count; i++)
        out[i] = (struct raft_seat){ .id = members[i].id,
                                     .kind = members[i].voter   ? SEAT_VOTER
                                             : members[i].spare ? SEAT_SPARE
                                                                : SEAT_STANDBY,
                                     .heard = members[i].id == node->config.id || follows(node, members[i].id) };
    return count;
}

bool rnode_members_follow(struct rnode *node, const struct state *s, node_id self, struct membership_step *step,
                          struct error *err)
{
    struct raft_seat seats[2 * NODES_MAX];
    *err = ERROR_NONE;
    if (node->changing || node->transferring || !rnode_leads(node, node->published.term))
        return false;
    *step = membership_next(s, self, seats, seats_of(node, seats, sizeof seats / sizeof seats[0]));
    if (step->act == MEMBERSHIP_SETTLED)
        return false;
    int slot = state_member_slot(s, step->node);
    const char *address = slot >= 0 ? s->members[slot].address : "";
    enum status status = change_begin(node, step, address, err);
    return status == STATUS_OK || status == STATUS_REFUSED; /* else not now: the next tick asks again */
}
