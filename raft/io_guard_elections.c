#include "raft/io_guard_elections.h"

#include "raft/recv_check.h"

/* NULL: that node has a vote in this list, or is not in it. */
static struct raft_server *seat_without_vote(const struct raft_configuration *list, raft_id id)
{
    for (unsigned i = 0; i < list->n; i++)
        if (list->servers[i].id == id && list->servers[i].role != RAFT_VOTER)
            return &list->servers[i];
    return NULL;
}

static bool is_ahead(const struct raft *raft, const struct raft_request_vote *asks)
{
    raft_index last = recv_last_index(raft);
    raft_term term = recv_term_at(raft, last);
    return asks->last_log_term > term || (asks->last_log_term == term && asks->last_log_index > last);
}

/* A new voter counts from the moment when the leader appends the change. If it misses that entry while another voter is dead, only a leader could send the entry,
 * and none is elected without its vote. In Raft a node votes whatever its own list says (the thesis, 4.1): a candidate counts only the voters of its list.
 * libraft refuses, also because a node without a vote never forgets its last leader. A vote request changes no list, so `seat` stays valid. */
void io_guard_ask_vote(struct io_guard *g, struct raft_message *m)
{
    const struct raft *raft = g->config.raft;
    struct raft_server *seat =
        is_ahead(raft, &m->request_vote) ? seat_without_vote(&raft->configuration, raft->id) : NULL;
    int role = seat != NULL ? seat->role : RAFT_VOTER;

    if (seat != NULL) {
        seat->role = RAFT_VOTER;
        m->request_vote.disrupt_leader = true;
    }
    g->recv(&g->outer, m);
    if (seat != NULL)
        seat->role = role;
}

/* A node that alone has the entry which takes its vote away neither stands, nor votes for those who lack the entry and still need that vote. The new list needs no
 * acknowledgement of it, so it gets the entry when that is committed. A node that is being added is in no committed list, and only waits as long. */
void io_guard_withhold_demotion(const struct io_guard *g, raft_id to, struct raft_append_entries *append)
{
    const struct raft *raft = g->config.raft;
    raft_index change = raft->configuration_uncommitted_index;

    if (change > append->prev_log_index && change <= append->prev_log_index + append->n_entries &&
        seat_without_vote(&raft->configuration, to) != NULL &&
        seat_without_vote(&raft->configuration_committed, to) == NULL)
        append->n_entries = (unsigned)(change - 1 - append->prev_log_index);
}

/* libraft tells its successor to stand at that node's first acknowledgement, and only once. A successor that still writes later entries ignores it. */
void io_guard_follow_handover(struct io_guard *g)
{
    struct raft *raft = g->config.raft;
    raft_index has = 0;

    if (raft->leader_state.transferring && raft_match_index(raft, raft->leader_state.transferee, &has) == 0 &&
        has < recv_last_index(raft))
        raft->leader_state.transferring = false;
}

/* libraft neither adopts the term of a pre-vote nor tells its own term to a pre-vote of a lower one. If one node has the longer log and the other the higher
 * term, they would refuse each other for ever. A candidate does adopt the term of an answer. */
void io_guard_tell_term(const struct io_guard *g, struct raft_request_vote_result *answer)
{
    if (answer->pre_vote && !answer->vote_granted && answer->term < g->config.raft->current_term)
        answer->term = g->config.raft->current_term;
}

/* libraft goes on without a pre-vote once one has passed, and takes a term at each timeout. A node that is cut off then would, after some days, be too far ahead
 * to be believed (RECV_TERM_STEP_MAX). */
void io_guard_before_tick(struct io_guard *g)
{
    struct raft *raft = g->config.raft;

    if ((int)raft_state(raft) == RAFT_CANDIDATE && g->config.inner->time(g->config.inner) >= raft_timeout(raft)) {
        raft->candidate_state.in_pre_vote = true;
        raft->candidate_state.disrupt_leader = false;
    }
}
