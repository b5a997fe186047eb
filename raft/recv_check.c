#include "raft/recv_check.h"

#include "raft/entry.h"
#include "raft/member_list.h"
#include "raft/storage_check.h"

_Static_assert(RECV_TERM_STEP_MAX <= STORAGE_TERM_JUMP_MAX, "a crash behind such a message would look like damage");

#define CONTRADICTS "it contradicts what is committed or acknowledged here"

raft_term recv_term_at(const struct raft *raft, raft_index index)
{
    const struct raft_trail *t = &raft->trail;
    if (index == t->snapshot.index)
        return t->snapshot.term;
    for (unsigned i = t->front; i != t->back && index > t->offset; i = (i + 1) % t->size)
        if (index <= t->records[i].index)
            return t->records[i].term;
    return 0;
}

raft_index recv_last_index(const struct raft *raft)
{
    const struct raft_trail *t = &raft->trail;
    return t->front != t->back ? t->records[(t->back + t->size - 1) % t->size].index : t->snapshot.index;
}

static bool contradicts(const struct raft *raft, raft_index settled, raft_index index, raft_term term)
{
    raft_term ours = index <= settled ? recv_term_at(raft, index) : 0;
    return ours != 0 && ours != term;
}

bool recv_cuts_log(const struct raft *raft, const struct raft_append_entries *args)
{
    for (unsigned i = 0; i < args->n_entries; i++)
        if (contradicts(raft, UINT64_MAX, args->prev_log_index + 1 + i, args->entries[i].term))
            return true;
    return false;
}

static const char *check_entry(const struct raft_entry *e, raft_index index)
{
    struct rnode_member members[MEMBER_LIST_MAX];
    struct entry_view view;
    struct error err;
    size_t count;
    if (e->type == RAFT_CHANGE && member_list_decode(e->buf.base, e->buf.len, members, &count) != STATUS_OK)
        return "it has an entry with an unreadable member list";
    if (e->type != RAFT_COMMAND)
        return NULL;
    if (entry_open(ENTRY_COMMAND, e->buf.base, e->buf.len, &view, &err) != STATUS_OK)
        return "it has an entry whose frame is broken";
    return view.index == index && view.term == e->term ? NULL : "an entry's frame names another index or term";
}

static const char *check_entries(const struct raft *raft, raft_index settled, const struct raft_append_entries *args)
{
    raft_term before = args->prev_log_term;
    if ((args->prev_log_index == 0) != (before == 0) || before > args->term)
        return "the previous entry has an impossible index or term";
    if (args->n_entries > 0 && args->prev_log_index == 0 && raft->trail.offset != 0)
        return "the message begins with entries that this log has put into a snapshot";
    if (contradicts(raft, settled, args->prev_log_index, before))
        return CONTRADICTS;
    for (unsigned i = 0; i < args->n_entries; i++) {
        const struct raft_entry *e = &args->entries[i];
        raft_index index = args->prev_log_index + 1 + i;
        if (e->term == 0 || e->term < before || e->term > args->term)
            return "an entry has an impossible term";
        if (contradicts(raft, settled, index, e->term))
            return CONTRADICTS;
        const char *wrong = check_entry(e, index);
        if (wrong != NULL)
            return wrong;
        before = e->term;
    }
    return NULL;
}

static bool is_far_above(uint64_t theirs, uint64_t ours, uint64_t step_max)
{
    return theirs > ours && theirs - ours > step_max;
}

/* After a start, libraft's commit index may lie at an old member list, below its own snapshot. */
static raft_index committed(const struct raft *raft)
{
    return raft->commit_index > raft->trail.snapshot.index ? raft->commit_index : raft->trail.snapshot.index;
}

/* A node that has just joined cannot know how far the cluster has come. */
static uint64_t index_step_max(const struct raft *raft)
{
    if (recv_last_index(raft) == 0)
        return RECV_JOIN_INDEX_MAX;
    return committed(raft) < RECV_INDEX_HIGH ? RECV_INDEX_STEP_MAX : RECV_HIGH_INDEX_STEP_MAX;
}

static const char *check_snapshot(const struct raft *raft, raft_index settled, const struct raft_install_snapshot *args)
{
    if (args->last_index == 0 || args->last_term == 0 || args->last_term > args->term ||
        args->conf_index > args->last_index)
        return "the snapshot has an impossible index or term";
    if (is_far_above(args->last_index, committed(raft), index_step_max(raft)))
        return "its snapshot ends far above our log";
    /* libraft orders snapshots by their term first, and would start from our older one. */
    if (args->last_index > committed(raft) && args->last_term < recv_term_at(raft, committed(raft)))
        return CONTRADICTS;
    return contradicts(raft, settled, args->last_index, args->last_term) ? CONTRADICTS : NULL;
}

static raft_term term_of(const struct raft_message *m)
{
    switch ((int)m->type) {
    case RAFT_APPEND_ENTRIES:
        return m->append_entries.term;
    case RAFT_APPEND_ENTRIES_RESULT:
        return m->append_entries_result.term;
    case RAFT_REQUEST_VOTE:
        return m->request_vote.term;
    case RAFT_REQUEST_VOTE_RESULT:
        return m->request_vote_result.term;
    case RAFT_INSTALL_SNAPSHOT:
        return m->install_snapshot.term;
    default:
        return m->timeout_now.term;
    }
}

const char *recv_check(const struct raft *raft, const struct recv_facts *facts, const struct raft_message *m)
{
    raft_term term = term_of(m), ours = raft->current_term;
    bool leads = m->type == RAFT_APPEND_ENTRIES || m->type == RAFT_INSTALL_SNAPSHOT;
    raft_index settled = committed(raft); /* no leader may change it */
    if (term == ours && facts->acknowledged > settled)
        settled = facts->acknowledged;
    if (term == 0)
        return "the message has term 0";
    if (is_far_above(term, ours, ours <= 1 && recv_last_index(raft) == 0 ? RECV_JOIN_TERM_MAX : RECV_TERM_STEP_MAX))
        return "its term is far above ours";
    if (leads && term < ours)
        return NULL; /* libraft answers with our term and looks at nothing else */
    if (leads && term == ours && facts->leader != 0 && facts->leader != m->server_id)
        return facts->leader == raft->id ? "this node leads that term" : "another node leads that term";
    if (m->type == RAFT_APPEND_ENTRIES)
        return check_entries(raft, settled, &m->append_entries);
    if (m->type == RAFT_INSTALL_SNAPSHOT)
        return check_snapshot(raft, settled, &m->install_snapshot);
    if (m->type == RAFT_REQUEST_VOTE && m->request_vote.candidate_id != m->server_id)
        return "it asks for a vote for another node";
    return NULL;
}
