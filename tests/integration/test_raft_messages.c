/* Messages between two nodes that are let in: order, bounds, bursts, and members that are removed. */
#include "transport_fixture.h"

AROUND_ALL_TESTS(open_all, close_all);
AROUND_EACH_TEST(begin, NULL);

#define BULK_BYTES (3u << 20)
#define REFUSED_BYTES 13 /* the receiver refuses a message of this length */
#define BURST 16
#define PIECE_BYTES (128 * 1024)

static uint64_t sent, received, received_bytes, refusals;
static const char *refusal = "nonsense";
static uint8_t bulk[BULK_BYTES];

static size_t members(void *ctx, struct rnode_member *out, size_t capacity)
{
    assert_true(capacity > 0);
    out[0] = (struct rnode_member){ .id = ctx == &one ? 2 : 1, .voter = true };
    strcpy(out[0].address, address[out[0].id - 1]);
    return ctx == &two || two_is_member ? 1 : 0;
}

/* The type of a message is its number, and its bytes are the first ones of `bulk`. */
static enum status on_message(void *ctx, const struct message *m, struct error *err)
{
    assert_int_equal(m->from, ctx == &one ? 2 : 1);
    assert_string_equal(m->address, address[m->from - 1]);
    if (m->length == REFUSED_BYTES)
        return error_set(err, STATUS_CORRUPT, "nonsense");
    assert_int_equal(m->type, (uint8_t)received++);
    assert_true(memcmp(m->bytes, bulk, m->length) == 0);
    received_bytes += m->length;
    return STATUS_OK;
}

static void on_refused(void *ctx, node_id from, const char *reason)
{
    assert_true(ctx == &one && from == 2);
    assert_says(reason, refusal);
    refusals++;
}

static void on_removed(void *ctx, node_id told_by)
{
    assert_true(ctx == &two && told_by == 1);
    told_removed = true;
}

static bool connected(struct messages *m, node_id to)
{
    return messages_can_send(m, to) != STATUS_UNREACHABLE;
}

static void messages_open(struct node *n)
{
    struct messages_config config = { .loop = &loop,
                                      .transport = n->transport,
                                      .kind = HELLO_RAFT,
                                      .payload_max_bytes = BULK_BYTES,
                                      .queue_max_bytes = BULK_BYTES,
                                      .burst_max = BURST,
                                      .ctx = n,
                                      .members = members,
                                      .perhaps_newer = two_is_newer ? perhaps_newer : NULL,
                                      .receive = on_message,
                                      .refused = on_refused,
                                      .removed = on_removed };
    n->messages = messages_create(&config);
    messages_start(n->messages);
}

static void connect_both(struct tls_context *tls_one, struct tls_context *tls_two)
{
    node_open(&one, 1, tls_one);
    node_open(&two, 2, tls_two);
    messages_open(&one);
    messages_open(&two);
    sent = received = received_bytes = refusals = 0;
    while (!connected(one.messages, 2) || !connected(two.messages, 1))
        uv_run(&loop, UV_RUN_ONCE);
}

static enum status send_from(struct node *n, size_t length)
{
    const struct message_link *link = messages_link(n->messages);
    enum status status = link->send(link->ctx, n == &one ? 2 : 1, (uint8_t)sent, bulk, length);
    sent += status == STATUS_OK;
    return status;
}

static void receive_all(void)
{
    while (received < sent)
        uv_run(&loop, UV_RUN_ONCE);
}

static void expect_let_in(struct tls_context *listens, struct tls_context *dials)
{
    connect_both(listens, dials);
    assert_int_equal(transport_counters(one.transport).accepted, 1);
    assert_int_equal(send_from(&two, BULK_BYTES), STATUS_OK);
    assert_int_equal(send_from(&two, 0), STATUS_OK);
    receive_all();
    close_both();
    assert_int_equal(received_bytes, BULK_BYTES);
}

TEST(members_talk_in_tls_and_without)
{
    expect_let_in(context("node1", "ca"), context("node2", "ca"));
    expect_let_in(NULL, NULL);
}

TEST(a_removed_member_loses_both_connections_and_is_told)
{
    connect_both(context("node1", "ca"), context("node2", "ca"));
    messages_follow_members(one.messages);
    assert_true(connected(one.messages, 2));
    two_is_member = false;
    await(&told_removed); /* the sweep finds it; node 2 dials again and is refused */
    assert_int_equal(send_from(&one, 8), STATUS_UNREACHABLE);
    assert_int_equal(send_from(&two, 8), STATUS_UNREACHABLE);
    close_both();
}

TEST(a_node_that_may_be_newer_than_the_list_is_heard_and_answered)
{
    two_is_member = false;
    two_is_newer = true;
    connect_both(NULL, NULL);
    messages_follow_members(one.messages);
    assert_int_equal(send_from(&two, 8), STATUS_OK);
    receive_all();
    assert_int_equal(send_from(&one, 8), STATUS_OK);
    receive_all();
    two_is_newer = false;
    messages_follow_members(one.messages);
    assert_int_equal(send_from(&one, 8), STATUS_UNREACHABLE);
    close_both();
}

TEST(large_messages_arrive_whole_and_the_queue_is_bounded)
{
    connect_both(NULL, NULL);
    assert_int_equal(send_from(&two, BULK_BYTES + 1), STATUS_INVALID);
    while (send_from(&two, BULK_BYTES) == STATUS_OK) /* nobody reads meanwhile */
        assert_true(sent < 20);
    assert_int_equal(send_from(&two, 8), STATUS_FULL);
    receive_all();
    close_both();
    assert_int_equal(received_bytes, sent * BULK_BYTES);
}

static void on_raw_bytes(void *ctx, const uint8_t *bytes, size_t length)
{
    (void)ctx, (void)bytes;
    received_bytes += length;
}

static void on_raw_ended(void *ctx, const struct error *err)
{
    (void)err;
    *(bool *)ctx = true;
}

/* The sender closes before its loop has turned, so what arrives is what it encrypted within the call. */
TEST(one_call_writes_only_a_piece_of_a_large_message)
{
    bool ended = false;
    node_open(&one, 1, context("node1", "ca"));
    node_open(&two, 2, context("node2", "ca"));
    messages_open(&two);
    while (!connected(two.messages, 1))
        uv_run(&loop, UV_RUN_ONCE);
    received_bytes = 0;
    assert_int_equal(send_from(&two, BULK_BYTES), STATUS_OK);
    node_close(&two);
    channel_set_events(one.channel,
                       &(struct channel_events){ .ctx = &ended, .bytes = on_raw_bytes, .ended = on_raw_ended });
    assert_int_equal(channel_resume(one.channel), STATUS_OK);
    await(&ended);
    node_close(&one);
    assert_in_range(received_bytes, 1, PIECE_BYTES);
}

TEST(a_flood_is_delivered_in_bursts_and_in_order)
{
    connect_both(NULL, NULL);
    while (sent < 5000)
        assert_int_equal(send_from(&two, 8), STATUS_OK);
    while (received < sent) {
        uint64_t before = received;
        uv_run(&loop, UV_RUN_ONCE);
        assert_true(received - before <= BURST);
    }
    close_both();
}

TEST(what_follows_a_burst_arrives_though_the_peer_closes)
{
    bool closed = false;
    connect_both(context("node1", "ca"), context("node2", "ca"));
    while (sent < BURST + 1)
        assert_int_equal(send_from(&two, 8), STATUS_OK);
    messages_close(two.messages, set_flag, &closed);
    two.messages = NULL;
    await(&closed);
    while (connected(one.messages, 2))
        uv_run(&loop, UV_RUN_ONCE);
    uv_run(&loop, UV_RUN_NOWAIT);
    assert_int_equal(received, sent);
    close_both();
}

TEST(a_message_that_is_refused_ends_its_connection)
{
    connect_both(NULL, NULL);
    assert_int_equal(send_from(&two, REFUSED_BYTES), STATUS_OK);
    assert_int_equal(send_from(&two, 8), STATUS_OK);
    assert_int_equal(send_from(&two, BULK_BYTES), STATUS_OK); /* its rest must not go into the next connection */
    while (connected(two.messages, 1))
        uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(refusals, 1);
    assert_int_equal(received, 0);
    while (!connected(two.messages, 1))
        uv_run(&loop, UV_RUN_ONCE);
    sent = 0;
    assert_int_equal(send_from(&two, 8), STATUS_OK);
    receive_all();
    close_both();
}

TEST(two_processes_that_connect_as_one_node_are_told)
{
    struct messages *original;
    bool closed = false;

    connect_both(NULL, NULL);
    assert_int_equal(messages_doubled_peer(one.messages), 0);
    original = two.messages;
    messages_open(&two);
    refusal = "two processes connect as this node";
    while (refusals == 0)
        uv_run(&loop, UV_RUN_ONCE);
    assert_true(transport_counters(one.transport).accepted > 5);
    assert_int_equal(messages_doubled_peer(one.messages), 2);
    messages_close(original, set_flag, &closed);
    close_both();
    await(&closed);
    refusal = "nonsense";
}

int main(void)
{
    for (size_t i = 0; i < sizeof bulk; i++)
        bulk[i] = (uint8_t)(i * 2654435761u >> 24);
    return test_run_all();
}
