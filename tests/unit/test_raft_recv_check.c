/* What a member with a key of the cluster could send and no coordd does: none of it reaches libraft. */
#include "raft/entry.h"
#include "raft/recv_check.h"
#include "test_raft_guard_rig.h"
#include "tests/test.h"

AROUND_EACH_TEST(rig_setup, rig_teardown);

/* Each in the place of a good one; the sanitizer sees what is not freed. */
static void expect_refused(struct rig *r, struct raft_message *m, const char *because)
{
    unsigned messages = r->messages;
    r->refused = NULL;
    r->recv(&r->inner, m);
    assert_int_equal(r->messages, messages);
    assert_non_null(r->refused);
    assert_says(r->refused, because);
}

TEST_ON(a_leader_is_sent_no_entries_of_its_own_term, struct rig *r)
{
    r->raft.id = 1;
    r->raft.current_term = 4;
    r->raft.state = RAFT_LEADER;
    rig_receive(r, RAFT_APPEND_ENTRIES, 3);
    rig_receive(r, RAFT_INSTALL_SNAPSHOT, 3);
    assert_int_equal(r->messages, 0);
    assert_string_equal(r->refused, "this node leads that term");
    rig_tick(r, 100);
    r->raft.state = RAFT_FOLLOWER; /* it has lost its majority: the term is still its own */
    rig_receive(r, RAFT_APPEND_ENTRIES, 3);
    assert_int_equal(r->messages, 0);
    r->raft.current_term = 5;
    rig_receive(r, RAFT_APPEND_ENTRIES, 3);
    assert_int_equal(r->messages, 1);
    assert_int_equal(r->guard.messages_refused, 3);
}

TEST_ON(a_term_has_one_leader, struct rig *r)
{
    r->raft.current_term = 4;
    rig_receive(r, RAFT_APPEND_ENTRIES, 2);
    rig_receive(r, RAFT_APPEND_ENTRIES, 3);
    rig_receive(r, RAFT_INSTALL_SNAPSHOT, 3);
    assert_int_equal(r->messages, 1);
    assert_string_equal(r->refused, "another node leads that term");
    rig_receive(r, RAFT_APPEND_ENTRIES, 2);
    assert_int_equal(r->messages, 2);
    r->raft.current_term = 5;
    rig_receive(r, RAFT_APPEND_ENTRIES, 3);
    assert_int_equal(r->messages, 3);
}

TEST_ON(a_vote_is_asked_for_oneself_and_in_a_possible_term, struct rig *r)
{
    struct raft_message m = { .type = RAFT_REQUEST_VOTE, .server_id = 3 };
    r->raft.current_term = 4;
    r->guard.next_index = 10;
    m.request_vote = (struct raft_request_vote){ .term = 5, .candidate_id = 2 };
    expect_refused(r, &m, "for another node"); /* a second vote in one term */
    m.request_vote.candidate_id = 3;
    m.request_vote.term = UINT64_MAX; /* the next term would be 0 */
    expect_refused(r, &m, "far above ours");
    m.request_vote.term = 0;
    expect_refused(r, &m, "has term 0");
    m.request_vote.term = 5;
    r->recv(&r->inner, &m);
    assert_int_equal(r->messages, 1);
}

/* libraft's own memory of the log: entries 11 to 20 of term 2, to 30 of term 4; a snapshot at 15. */
static void log_make(struct rig *r)
{
    r->raft.trail.records = raft_calloc(4, sizeof *r->raft.trail.records);
    r->raft.trail.size = 4;
    r->raft.trail.front = 3; /* wrapped */
    r->raft.trail.back = 1;
    r->raft.trail.records[3].index = 20;
    r->raft.trail.records[3].term = 2;
    r->raft.trail.records[0].index = 30;
    r->raft.trail.records[0].term = 4;
    r->raft.trail.offset = 10;
    r->raft.trail.snapshot.index = 15;
    r->raft.trail.snapshot.term = 2;
    r->raft.current_term = 5;
    r->raft.commit_index = 22;
}

static struct raft_message entry_message(raft_index previous, raft_term previous_term, raft_term term)
{
    struct raft_message m = { .type = RAFT_APPEND_ENTRIES, .server_id = 2 };
    size_t length = entry_frame_bytes(8);
    m.append_entries = (struct raft_append_entries){
        .term = 5, .prev_log_index = previous, .prev_log_term = previous_term, .n_entries = 1
    };
    struct raft_entry *e = m.append_entries.entries = raft_calloc(1, sizeof *e);
    *e = (struct raft_entry){ .term = term, .type = RAFT_COMMAND };
    e->buf = (struct raft_buffer){ .base = e->batch = raft_calloc(1, length), .len = length };
    entry_seal(ENTRY_COMMAND, previous + 1, term, e->buf.base, 8);
    return m;
}

/* An entry of the leader's term behind one of its predecessor's gets to libraft. */
static void take(struct rig *r, raft_index previous)
{
    struct raft_message m = entry_message(previous, 4, 5);
    unsigned messages = r->messages;
    r->recv(&r->inner, &m);
    assert_int_equal(r->messages, messages + 1);
    raft_free(m.append_entries.entries[0].batch);
    raft_free(m.append_entries.entries);
}

TEST_ON(entries_that_cannot_be_never_get_to_the_log, struct rig *r)
{
    static const struct {
        raft_index previous;
        raft_term previous_term, term;
        const char *why;
    } wrong[] = {
        { 30, 0, 5, "previous entry has an impossible" },
        { 0, 4, 5, "previous entry has an impossible" },
        { 30, 6, 6, "previous entry has an impossible" },
        { 0, 0, 5, "put into a snapshot" },
        { 15, 1, 5, "contradicts what is committed" },
        { 21, 3, 5, "contradicts what is committed" },
        { 20, 2, 3, "contradicts what is committed" },
        { 30, 4, 3, "an impossible term" },
        { 30, 4, 6, "an impossible term" },
        { 30, 4, 0, "an impossible term" },
    };
    struct raft_message m;
    log_make(r);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        m = entry_message(wrong[i].previous, wrong[i].previous_term, wrong[i].term);
        expect_refused(r, &m, wrong[i].why);
    }
    m = entry_message(30, 4, 5);
    ((uint8_t *)m.append_entries.entries[0].buf.base)[ENTRY_HEADER_BYTES] ^= 1;
    expect_refused(r, &m, "frame is broken");
    m = entry_message(30, 4, 5);
    entry_seal(ENTRY_COMMAND, 32, 5, m.append_entries.entries[0].buf.base, 8);
    expect_refused(r, &m, "another index or term");
    m = entry_message(30, 4, 5);
    m.append_entries.entries[0].type = RAFT_CHANGE;
    expect_refused(r, &m, "member list");
    take(r, 30);
    take(r, 25); /* a leader may cut off what is not committed ... */
    struct raft_message answer = { .type = RAFT_APPEND_ENTRIES_RESULT, .server_id = 2 };
    answer.append_entries_result = (struct raft_append_entries_result){ .term = 5, .last_log_index = 26 };
    assert_int_equal(rig_outer(r)->send(rig_outer(r), &(struct raft_io_send){ 0 }, &answer, NULL), 0);
    m = entry_message(25, 4, 5);
    expect_refused(r, &m,
                   "contradicts what is committed or acknowledged"); /* ... but not what it was told to be here */
    take(r, 26);
    raft_free(r->raft.trail.records);
}

/* Else that leader could shorten the log of a node that has restarted, and then prove to it that it has forgotten entries. */
TEST_ON(a_leader_takes_back_no_entry_of_its_own_term_after_a_restart, struct rig *r)
{
    struct raft_message m;
    log_make(r);
    r->raft.current_term = 4;
    m = entry_message(25, 4, 3);
    m.append_entries.term = 4;
    m.append_entries.prev_log_term = 3;
    expect_refused(r, &m, "contradicts what is committed or acknowledged");
    raft_free(r->raft.trail.records);
}

static void expect_only_a_cut_dropped(struct rig *r)
{
    struct raft_message cuts = entry_message(25, 4, 5);
    r->recv(&r->inner, &cuts);
    assert_int_equal(r->messages, 0);
    assert_null(r->refused); /* the leader has done nothing wrong */
    take(r, 30);
}

TEST_ON(the_log_is_not_cut_while_a_snapshot_is_being_written, struct rig *r)
{
    struct raft_io_snapshot_put put = { .data = r };
    log_make(r);
    assert_int_equal(rig_outer(r)->snapshot_put(rig_outer(r), 8192, &put, NULL, lib_put), 0);
    expect_only_a_cut_dropped(r);
    r->put_cb(r->put, 0);
    r->put = NULL;
    take(r, 25);
    raft_free(r->raft.trail.records);
}

TEST_ON(nor_while_entries_are_being_written, struct rig *r)
{
    struct raft_io_append append;
    log_make(r);
    assert_int_equal(rig_append(r, &append), 0);
    expect_only_a_cut_dropped(r);
    r->append_cb(r->append, 0);
    r->append = NULL;
    take(r, 25);
    raft_free(r->raft.trail.records);
}

TEST_ON(what_a_snapshot_holds_is_committed_whatever_libraft_says, struct rig *r)
{
    struct raft_message m = entry_message(13, 2, 5);
    log_make(r);
    r->raft.commit_index = 12;
    expect_refused(r, &m, "contradicts what is committed");
    raft_free(r->raft.trail.records);
}

TEST_ON(no_snapshot_leads_to_an_index_that_libraft_cannot_name_a_file_by, struct rig *r)
{
    const struct recv_facts facts = { 0 };
    struct raft_message m = { .type = RAFT_INSTALL_SNAPSHOT, .server_id = 2 };
    m.install_snapshot = (struct raft_install_snapshot){ .term = 5, .last_index = 6 * RECV_INDEX_HIGH, .last_term = 5 };
    assert_says(recv_check(&r->raft, &facts, &m), "ends far above"); /* not even for a node that joins */
    log_make(r);
    r->raft.commit_index = RECV_INDEX_HIGH;
    m.install_snapshot.last_index = RECV_INDEX_HIGH + RECV_HIGH_INDEX_STEP_MAX;
    assert_null(recv_check(&r->raft, &facts, &m));
    m.install_snapshot.last_index++;
    assert_says(recv_check(&r->raft, &facts, &m), "ends far above");
    raft_free(r->raft.trail.records);
}

TEST_ON(a_snapshot_takes_nothing_back_that_is_committed, struct rig *r)
{
    static const struct {
        raft_index last, list;
        raft_term term;
        const char *why;
    } wrong[] = { { 0, 0, 5, "impossible" },   { 40, 1, 0, "impossible" },        { 40, 1, 6, "impossible" },
                  { 40, 41, 5, "impossible" }, { UINT64_MAX, 1, 5, "far above" }, { 21, 1, 3, "contradicts" },
                  { 40, 1, 3, "contradicts" } };
    struct raft_message m = { .type = RAFT_INSTALL_SNAPSHOT, .server_id = 2 };
    log_make(r);
    for (size_t i = 0; i <= sizeof wrong / sizeof wrong[0]; i++) {
        r->unreadable = i == sizeof wrong / sizeof wrong[0];
        m.install_snapshot = (struct raft_install_snapshot){ .term = 5, .last_index = 40, .last_term = 5 };
        m.install_snapshot.data = (struct raft_buffer){ .base = raft_calloc(1, 8), .len = 8 };
        if (!r->unreadable) {
            m.install_snapshot.last_index = wrong[i].last;
            m.install_snapshot.last_term = wrong[i].term;
            m.install_snapshot.conf_index = wrong[i].list;
        }
        expect_refused(r, &m, r->unreadable ? "no state" : wrong[i].why);
    }
    raft_free(r->raft.trail.records);
}

/* A thief may have raised both before the cluster was recovered. */
TEST_ON(a_node_that_has_just_joined_learns_any_term_and_index, struct rig *r)
{
    const struct recv_facts facts = { 0 };
    struct raft_message m = { .type = RAFT_INSTALL_SNAPSHOT, .server_id = 2 };
    m.install_snapshot = (struct raft_install_snapshot){ .term = 2 * RECV_TERM_STEP_MAX,
                                                         .last_index = 2 * RECV_INDEX_STEP_MAX,
                                                         .last_term = 5 };
    r->raft.current_term = 1; /* as storage_uv_join leaves it */
    assert_null(recv_check(&r->raft, &facts, &m));
    log_make(r);
    r->raft.current_term = 1;
    assert_says(recv_check(&r->raft, &facts, &m), "its term is far above");
    m.install_snapshot.term = 5;
    assert_says(recv_check(&r->raft, &facts, &m), "ends far above");
    raft_free(r->raft.trail.records);
}
