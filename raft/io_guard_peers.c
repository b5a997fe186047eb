/* A node that was wiped, or whose directory came back from a backup, acknowledges less than it did before, and its files cannot show that: they
 * are consistent. There are two other signs. First, the leader knows what each member acknowledged in this term; libraft 0.22.1 ignores a
 * member that has less, and leaves it behind for ever. Second, a log that holds only the cluster's first entry may have been wiped and
 * bootstrapped again. Such a node must not vote for a candidate that may lack what the node has forgotten. */
#include "raft/io_guard_peers.h"
#include "raft/recv_check.h"

#define FORGOT_ANSWERS 3 /* short answers in a row, over at least FORGOT_BEATS */
#define FORGOT_BEATS 2   /* heartbeats; late answers from an old connection come all at once */

static struct io_guard_peer *peer_find(struct io_guard *g, node_id id)
{
    for (size_t i = 0; i < sizeof g->peers / sizeof g->peers[0]; i++)
        if (g->peers[i].id == id && id != 0)
            return &g->peers[i];
    return NULL;
}

void io_guard_peer_heard(struct io_guard *g, node_id id)
{
    struct io_guard_peer *slot = peer_find(g, id);
    if (slot == NULL) {
        slot = &g->peers[0];
        for (size_t i = 1; i < sizeof g->peers / sizeof g->peers[0] && slot->id != 0; i++)
            if (g->peers[i].id == 0 || g->peers[i].heard_us < slot->heard_us)
                slot = &g->peers[i]; /* a free slot, else the longest silent one: a replaced member */
        *slot = (struct io_guard_peer){ .id = id, .answered_us = INT64_MIN };
    }
    slot->heard_us = g->config.now_us(g->config.owner);
}

int64_t io_guard_last_heard_us(const struct io_guard *g, node_id id)
{
    const struct io_guard_peer *peer = peer_find((struct io_guard *)g, id);
    return peer != NULL ? peer->heard_us : INT64_MIN;
}

int64_t io_guard_last_answer_us(const struct io_guard *g, node_id id)
{
    const struct io_guard_peer *peer = peer_find((struct io_guard *)g, id);
    return peer != NULL ? peer->answered_us : INT64_MIN;
}

void io_guard_peer_committed(struct io_guard *g, raft_index index)
{
    if (index < g->config.raft->commit_index)
        return; /* a new leader that does not know yet what is committed */
    g->committed_index = index;
    if (g->owed_index <= g->config.raft->commit_index) {
        g->paid_us = g->owed_index != 0 ? g->owed_us : -1;
        g->owed_index = index;
        g->owed_us = g->config.now_us(g->config.owner);
    } else if (index < g->owed_index) {
        g->owed_index = index; /* so a false leader's number does not outlast it */
    }
}

int64_t io_guard_behind_us(const struct io_guard *g)
{
    if (g->owed_index <= g->config.raft->commit_index || (int)raft_state(g->config.raft) == RAFT_LEADER)
        return 0;
    return g->config.now_us(g->config.owner) - g->owed_us;
}

int64_t io_guard_current_us(const struct io_guard *g)
{
    if (g->committed_index <= g->config.raft->commit_index || (int)raft_state(g->config.raft) == RAFT_LEADER)
        return g->config.now_us(g->config.owner);
    return g->owed_index <= g->config.raft->commit_index ? g->owed_us : g->paid_us;
}

static void note_answer(struct io_guard *g, struct io_guard_peer *peer, const struct raft_append_entries_result *answer)
{
    if ((int)raft_state(g->config.raft) != RAFT_LEADER || answer->term != g->config.raft->current_term)
        return;
    /* While libraft writes a snapshot from its leader, it answers that it has stored nothing. A node that was wiped rejects instead. */
    if (answer->rejected == 0 && answer->last_log_index == 0)
        return;
    if (peer->acked_term != answer->term) {
        peer->acked_term = answer->term;
        peer->acked_index = 0;
        peer->answers_short = 0;
    }
    /* This holds for a rejection too: the leader sends nothing that begins before what the peer acknowledged. */
    if (answer->last_log_index >= peer->acked_index) {
        if (answer->rejected == 0)
            peer->acked_index = answer->last_log_index;
        peer->answers_short = 0;
        return;
    }
    if (peer->answers_short++ == 0)
        peer->short_since_us = peer->heard_us;
    peer->forgot = peer->answers_short >= FORGOT_ANSWERS &&
                   peer->heard_us - peer->short_since_us >= FORGOT_BEATS * 1000LL * g->config.heartbeat_ms;
    peer->has_index = answer->last_log_index;
}

/* A peer whose disk hangs still answers each heartbeat, with the same index. */
static void note_progress(const struct raft *raft, struct io_guard_peer *peer,
                          const struct raft_append_entries_result *answer)
{
    if (answer->rejected != 0 || answer->term != raft->current_term)
        return;
    if (answer->last_log_index >= raft->commit_index || answer->last_log_index > peer->answered_index)
        peer->answered_us = peer->heard_us;
    peer->answered_index = answer->last_log_index;
}

/* What the leader of this term must not take back. A restart forgets what was acknowledged, but a log that ends in this term is all that leader's. */
static raft_index acknowledged(const struct io_guard *g)
{
    const struct raft *raft = g->config.raft;
    raft_index last = recv_last_index(raft);
    if (recv_term_at(raft, last) == raft->current_term)
        return last;
    return g->told_term == raft->current_term ? g->told_index : 0;
}

/* The first node that is seen to lead a term is the only leader accepted for that term. */
static bool acceptable(struct io_guard *g, const struct raft_message *m)
{
    raft_term ours = g->config.raft->current_term;
    bool leads = (int)raft_state(g->config.raft) == RAFT_LEADER;
    struct recv_facts facts = { .leader = leads                 ? g->config.raft->id
                                          : g->led_term == ours ? g->led_by
                                                                : 0,
                                .acknowledged = acknowledged(g) };
    const char *wrong = recv_check(g->config.raft, &facts, m);
    /* libraft ignores a snapshot that ends where this node has committed: a leader may send it twice. */
    if (wrong == NULL && m->type == RAFT_INSTALL_SNAPSHOT && m->install_snapshot.term >= ours &&
        m->install_snapshot.last_index > g->config.raft->commit_index && g->config.objection != NULL)
        wrong = g->config.objection(g->config.ctx, &m->install_snapshot.data);
    if (wrong != NULL) {
        g->messages_refused++;
        if (g->config.refused != NULL)
            g->config.refused(g->config.owner, m->server_id, wrong);
        return false;
    }
    raft_term led = m->type == RAFT_APPEND_ENTRIES     ? m->append_entries.term
                    : m->type == RAFT_INSTALL_SNAPSHOT ? m->install_snapshot.term
                                                       : 0;
    if (led > 0 && led >= ours) {
        g->led_term = led;
        g->led_by = m->server_id;
    }
    return true;
}

bool io_guard_peer_trusted(struct io_guard *g, const struct raft_message *m)
{
    struct io_guard_peer *peer = peer_find(g, m->server_id);
    if (!acceptable(g, m))
        return false;
    if (peer == NULL)
        return true;
    if (m->type == RAFT_APPEND_ENTRIES_RESULT)
        note_progress(g->config.raft, peer, &m->append_entries_result);
    if (m->type == RAFT_APPEND_ENTRIES_RESULT && !peer->forgot && g->config.forgot != NULL)
        note_answer(g, peer, &m->append_entries_result);
    if (peer->forgot) {
        g->config.forgot(g->config.owner, peer->id, peer->acked_index, peer->has_index);
        return false;
    }
    if (m->type == RAFT_REQUEST_VOTE && m->request_vote.last_log_index > 1 && g->next_index <= 2) {
        if (g->config.withheld != NULL)
            g->config.withheld(g->config.owner, peer->id);
        return false;
    }
    return true;
}

static void note_told(struct io_guard *g, const struct raft_append_entries_result *answer)
{
    if (g->told_term != answer->term)
        g->told_index = 0;
    g->told_term = answer->term;
    if (answer->last_log_index > g->told_index)
        g->told_index = answer->last_log_index;
}

/* Notes what this node acknowledges. Sending a snapshot to a peer resets what that peer has acknowledged. */
void io_guard_peer_sent(struct io_guard *g, const struct raft_message *m)
{
    if (m->type == RAFT_APPEND_ENTRIES_RESULT && m->append_entries_result.rejected == 0 &&
        m->append_entries_result.term == g->led_term && m->server_id == g->led_by)
        note_told(g, &m->append_entries_result);
    struct io_guard_peer *peer = m->type == RAFT_INSTALL_SNAPSHOT ? peer_find(g, m->server_id) : NULL;
    if (peer == NULL)
        return;
    peer->acked_index = 0;
    peer->answers_short = 0;
}
