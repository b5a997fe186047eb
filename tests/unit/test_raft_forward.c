/* Commands from any node, and what their submitter may conclude. */
#include "test_raft_rig.h"

AROUND_EACH_TEST(rig_setup, rig_teardown);

TEST_ON(a_follower_s_command_is_admitted_and_proposed_by_the_leader_and_its_outcome_comes_back, struct rig *r)
{
    unsigned leader = rig_elect(r), follower = (leader + 1) % NODES;
    assert_int_equal(rig_submit(r, follower, 5, 0), STATUS_OK);
    assert_int_equal(rig_submit(r, leader, 6, 1), STATUS_OK);
    assert_int_equal(r->answers[0].times + r->answers[1].times, 0);
    assert_true(rig_run_until(r, rig_answered, 0, 0) && rig_run_until(r, rig_answered, 1, 0));
    assert_int_equal(r->answers[0].status, STATUS_OK);
    assert_int_equal(r->answers[0].outcome, STAMPED(5u) * 10);
    assert_int_equal(r->answers[1].outcome, STAMPED(6u) * 10);
    assert_int_equal(r->admit_from, follower + 1);
    r->admit_says = STATUS_REFUSED;
    assert_int_equal(rig_submit(r, leader, 7, 2), STATUS_REFUSED);
    assert_int_equal(rig_submit(r, follower, 7, 3), STATUS_OK);
    assert_true(rig_run_until(r, rig_answered, 3, 0));
    assert_int_equal(r->answers[3].status, STATUS_REFUSED);
    rig_run_ms(r, 1000);
    assert_int_equal(r->nodes[leader].applied_count, 2);
}

TEST_ON(a_command_without_a_leader_or_a_connection_surely_was_not_sent, struct rig *r)
{
    assert_int_equal(rig_submit(r, 0, 1, 0), STATUS_NO_LEADER);
    unsigned leader = rig_elect(r), follower = (leader + 1) % NODES;
    r->link_refuses = true;
    assert_int_equal(rig_submit(r, follower, 1, 0), STATUS_UNREACHABLE);
    rig_run_ms(r, 1000);
    assert_int_equal(r->answers[0].times, 0);
    assert_int_equal(r->nodes[leader].applied_count, 0);
}

TEST_ON(a_lost_answer_is_unknown_at_the_deadline_and_a_late_one_is_ignored, struct rig *r)
{
    unsigned leader = rig_elect(r), follower = (leader + 1) % NODES;
    r->link_down[leader][follower] = true;
    assert_int_equal(rig_submit(r, follower, 1, 0), STATUS_OK);
    rig_run_ms(r, 2800);
    assert_int_equal(r->nodes[follower].applied_count, 1); /* it happened; the submitter cannot know */
    assert_int_equal(r->answers[0].times, 0);
    rig_run_ms(r, 400);
    assert_int_equal(r->answers[0].times, 1);
    assert_int_equal(r->answers[0].status, STATUS_UNKNOWN);
    uint8_t late[21] = { 0 };
    for (uint64_t request = 0; request < 100; request++) {
        struct writer w;
        writer_init(&w, late, sizeof late);
        writer_u64(&w, request);
        forward_receive(r->nodes[follower].forward, leader + 1, MESSAGE_FORWARD_ANSWER, late, sizeof late);
    }
    assert_int_equal(r->answers[0].times, 1);
}

static bool applied_there(struct rig *r, unsigned node, unsigned count)
{
    return r->nodes[node].applied_count == count;
}

TEST_ON(an_answer_that_the_link_does_not_take_is_kept_until_it_does, struct rig *r)
{
    unsigned leader = rig_elect(r), follower = (leader + 1) % NODES;
    assert_int_equal(rig_submit(r, follower, 1, 0), STATUS_OK);
    r->link_refuses = true; /* the leader's way to the follower: the request is on its way already */
    assert_true(rig_run_until(r, applied_there, leader, 1));
    rig_run_ms(r, 1000);
    assert_int_equal(r->answers[0].times, 0);
    r->link_refuses = false;
    rig_run_ms(r, 500);
    assert_int_equal(r->answers[0].times, 1);
    assert_int_equal(r->answers[0].status, STATUS_OK);
    assert_int_equal(r->answers[0].outcome, STAMPED(1u) * 10);
    rig_run_ms(r, 5000);
    assert_int_equal(r->answers[0].times, 1);
    assert_int_equal(r->nodes[leader].applied_count, 1);
}

/* So does a refusal: the submitter learns that the command surely is not in the log. */
TEST_ON(a_refusal_that_the_link_does_not_take_is_kept_too, struct rig *r)
{
    unsigned leader = rig_elect(r), follower = (leader + 1) % NODES;
    r->admit_says = STATUS_REFUSED;
    assert_int_equal(rig_submit(r, follower, 1, 0), STATUS_OK);
    r->link_refuses = true;
    rig_run_ms(r, 1000);
    assert_int_equal(r->answers[0].times, 0);
    r->link_refuses = false;
    rig_run_ms(r, 500);
    assert_int_equal(r->answers[0].times, 1);
    assert_int_equal(r->answers[0].status, STATUS_REFUSED);
}

TEST_ON(an_answer_is_not_kept_for_longer_than_anybody_waits, struct rig *r)
{
    unsigned leader = rig_elect(r), follower = (leader + 1) % NODES;
    assert_int_equal(rig_submit(r, follower, 1, 0), STATUS_OK);
    r->link_refuses = true;
    assert_true(rig_run_until(r, applied_there, leader, 1));
    rig_run_ms(r, FORWARD_ANSWER_KEPT_MS);
    assert_int_equal(r->answers[0].status, STATUS_UNKNOWN);
    r->link_refuses = false;
    rig_run_ms(r, 500);
    assert_int_equal(r->answers_taken, 0);
}

/* With as many kept as one node may have: its oldest gives way to its next request. */
TEST_ON(answers_that_nobody_takes_stand_in_nobody_s_way, struct rig *r)
{
    unsigned leader = rig_elect(r), follower = (leader + 1) % NODES;
    r->admit_says = STATUS_REFUSED;
    for (unsigned i = 0; i < FORWARD_OUTSTANDING_MAX; i++)
        assert_int_equal(rig_submit(r, follower, i, i), STATUS_OK);
    r->link_refuses = true;
    rig_run_ms(r, 3200); /* the submitter waits no longer */
    r->admit_says = STATUS_OK;
    r->link_refuses = false;
    assert_int_equal(rig_submit(r, follower, 7, 98), STATUS_OK);
    r->link_refuses = true;
    rig_run_ms(r, 500);
    r->link_refuses = false;
    rig_run_ms(r, 500);
    assert_int_equal(r->answers[98].times, 1);
    assert_int_equal(r->answers[98].status, STATUS_OK);
}

/* Somebody has the follower's key and sends what no coordd sends: more than it could wait for. */
TEST_ON(a_node_that_floods_the_leader_leaves_room_for_the_others, struct rig *r)
{
    unsigned leader = rig_elect(r), follower = (leader + 1) % NODES, third = (leader + 2) % NODES;
    for (uint32_t i = 0; i < 3 * FORWARD_SERVED_MAX; i++) {
        uint8_t request[16];
        struct writer w;
        writer_init(&w, request, sizeof request);
        writer_u64(&w, i);
        writer_u32(&w, 4);
        writer_u32(&w, i);
        forward_receive(r->nodes[leader].forward, follower + 1, MESSAGE_FORWARD_REQUEST, request, sizeof request);
        r->message_count = 0; /* nobody waits for the refusals */
    }
    assert_int_equal(rig_submit(r, third, 7, 98), STATUS_OK);
    assert_int_equal(rig_submit(r, leader, 8, 99), STATUS_OK);
    assert_true(rig_run_until(r, rig_answered, 98, 0) && rig_run_until(r, rig_answered, 99, 0));
    assert_int_equal(r->answers[98].status, STATUS_OK);
    assert_int_equal(r->answers[99].status, STATUS_OK);
    assert_int_equal(r->nodes[leader].applied_count, FORWARD_OUTSTANDING_MAX + 2);
}

TEST_ON(a_command_sent_to_a_leader_that_is_replaced_is_unknown_soon, struct rig *r)
{
    unsigned leader = rig_elect(r), follower = (leader + 1) % NODES;
    rig_isolate(r, leader, true);
    assert_int_equal(rig_submit(r, follower, 1, 0), STATUS_OK); /* lost on the way; it still believes in the leader */
    raft_time begin = raft_fixture_time(&r->fixture);
    assert_true(rig_run_until(r, rig_answered, 0, 0));
    assert_int_equal(r->answers[0].status, STATUS_UNKNOWN);
    assert_true(raft_fixture_time(&r->fixture) - begin < 3000); /* before its deadline */
}

TEST_ON(outstanding_commands_are_bounded, struct rig *r)
{
    unsigned leader = rig_elect(r), follower = (leader + 1) % NODES;
    r->link_down[follower][leader] = true;
    for (unsigned i = 0; i < FORWARD_OUTSTANDING_MAX; i++)
        assert_int_equal(rig_submit(r, follower, i, i), STATUS_OK);
    assert_int_equal(rig_submit(r, follower, 1, 99), STATUS_FULL);
    rig_run_ms(r, 3200);
    for (unsigned i = 0; i < FORWARD_OUTSTANDING_MAX; i++)
        assert_int_equal(r->answers[i].status, STATUS_UNKNOWN);
    r->link_down[follower][leader] = false;
    assert_int_equal(rig_submit(r, follower, 1, 98), STATUS_OK);
    assert_true(rig_run_until(r, rig_answered, 98, 0));
    assert_int_equal(r->answers[98].status, STATUS_OK);
}

TEST_ON(broken_or_foreign_messages_change_nothing, struct rig *r)
{
    unsigned leader = rig_elect(r), follower = (leader + 1) % NODES, third = (leader + 2) % NODES;
    uint8_t bytes[64] = { 0 };
    struct writer w;
    r->link_down[leader][follower] = true; /* the true answer does not come */
    assert_int_equal(rig_submit(r, follower, 1, 0), STATUS_OK);
    uint64_t request = (uint64_t)rig_now_us(&r->nodes[0]);
    for (uint64_t id = 0; id < request + 10; id += id < 10 || id + 10 > request ? 1 : request - 20) {
        writer_init(&w, bytes, sizeof bytes);
        writer_u64(&w, id);
        writer_u8(&w, STATUS_OK);
        writer_u64(&w, 9);
        writer_u32(&w, 0);
        forward_receive(r->nodes[follower].forward, third + 1, MESSAGE_FORWARD_ANSWER, bytes, w.used);
    }
    assert_int_equal(r->answers[0].times, 0); /* not from whom it asked */
    for (size_t length = 0; length < sizeof bytes; length++) {
        memset(bytes, 0xff, sizeof bytes);
        forward_receive(r->nodes[leader].forward, follower + 1, MESSAGE_FORWARD_REQUEST, bytes, length);
        forward_receive(r->nodes[follower].forward, leader + 1, MESSAGE_FORWARD_ANSWER, bytes, length);
        forward_receive(r->nodes[follower].forward, leader + 1, 77, bytes, length);
    }
    rig_run_ms(r, 2500);
    assert_int_equal(r->nodes[leader].applied_count, 1);
    assert_int_equal(r->answers[0].times, 0);
}
