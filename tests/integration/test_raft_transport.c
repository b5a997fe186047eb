/* Two nodes' transports on one loop, over real sockets: who is let in, and what each side is told and logs when it is not. Node 1 listens, node 2
 * dials; what each shows and believes is chosen by the case. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/log.h"
#include "raft/messages.h"
#include "tls_fixture.h"

#define BULK_BYTES (3u << 20)
#define REFUSED_BYTES 13 /* the receiver refuses a message of this length */
#define BURST 16

struct node {
    struct tls_context *tls;
    struct transport *transport;
    struct channel *channel;   /* from two to one */
    struct messages *messages; /* if set, it takes the connections */
};

static uv_loop_t loop;
static struct node one, two;
static char address[2][ADDRESS_MAX_BYTES];
static char logged[8192];
static bool two_is_member, two_is_newer, full, told_removed;
static struct error dialed; /* the dialer's result */
static bool dial_done;
static uint64_t sent, received, received_bytes, refusals;
static uint8_t bulk[BULK_BYTES];

/* ---- the two nodes ---- */

static void on_log(void *ctx, enum log_level level, const char *line)
{
    (void)ctx, (void)level;
    strncat(logged, line, sizeof logged - strlen(logged) - 2);
    strcat(logged, "\n");
}

static const char *member_address(void *ctx, node_id id)
{
    (void)ctx;
    return id == 1 ? address[0] : id == 2 && two_is_member ? address[1] : NULL;
}

static bool perhaps_newer(void *ctx, node_id id)
{
    (void)ctx;
    return id == 2 && two_is_newer;
}

static bool has_room(void *ctx, const struct hello *hello)
{
    (void)ctx, (void)hello;
    return !full;
}

static void on_accepted(void *ctx, const struct hello *hello, struct channel *channel)
{
    struct node *n = ctx;
    assert_int_equal(hello->from, n == &one ? 2 : 1);
    if (n->messages != NULL)
        messages_accept(n->messages, hello, channel);
    else
        n->channel = channel;
}

static struct tls_context *context(const char *name, const char *authority)
{
    return name != NULL ? tls_fixture_context(name, authority) : NULL;
}

static void node_open(struct node *n, node_id id, struct tls_context *tls)
{
    struct error err;
    struct transport_config config = { .loop = &loop,
                                       .cluster = 11,
                                       .id = id,
                                       .address = address[id - 1],
                                       .tls = tls,
                                       .ctx = n,
                                       .member_address = member_address,
                                       .perhaps_newer = perhaps_newer,
                                       .has_room = has_room,
                                       .on_accepted = on_accepted };
    *n = (struct node){ .tls = tls };
    n->transport = transport_create(&config, &err);
    assert_non_null(n->transport);
    if (transport_listen(n->transport, &err) != STATUS_OK)
        fail_msg("%s", err.text);
}

static void on_closed(void *ctx)
{
    *(bool *)ctx = true;
}

static void await(const bool *flag)
{
    while (!*flag)
        uv_run(&loop, UV_RUN_ONCE);
}

static void close_channel(struct channel *channel)
{
    bool closed = channel == NULL;
    if (!closed)
        channel_close(channel, on_closed, &closed);
    await(&closed);
}

static void node_close(struct node *n)
{
    bool messages_closed = n->messages == NULL, closed = false;
    close_channel(n->channel);
    if (!messages_closed)
        messages_close(n->messages, on_closed, &messages_closed);
    transport_close(n->transport, on_closed, &closed);
    await(&messages_closed);
    await(&closed);
    transport_destroy(n->transport);
    tls_context_destroy(n->tls);
}

static void close_both(void)
{
    node_close(&two);
    node_close(&one);
}

static void on_dialed(void *ctx, struct channel *channel, const struct error *err)
{
    struct node *n = ctx;
    n->channel = channel;
    dialed = err != NULL ? *err : ERROR_NONE;
    dial_done = true;
}

/* Node 2 dials node 1. Afterwards both are still open. */
static void dial(void)
{
    dial_done = false;
    assert_non_null(transport_dial(two.transport, HELLO_MESSAGES, 1, address[0], on_dialed, &two));
    await(&dial_done);
    for (unsigned turn = 0; turn < 20; turn++) /* what the other side still has to read */
        uv_run(&loop, UV_RUN_NOWAIT);
}

static void expect_said(const char *where, const char *text, const char *said)
{
    if (strstr(text, said) == NULL)
        fail_msg("%s does not say '%s': %s", where, said, text);
}

static void expect_refusal(struct tls_context *listens, struct tls_context *dials, const char *dialer_says,
                           const char *listener_logs)
{
    node_open(&one, 1, listens);
    node_open(&two, 2, dials);
    logged[0] = '\0';
    dial();
    assert_int_equal(dialed.status, STATUS_REFUSED);
    expect_said("the dialer", dialed.text, dialer_says);
    expect_said("the dialer", dialed.text, "node 1 at 127.");
    expect_said("the log", logged, "connection_refused");
    expect_said("the log", logged, "peer=127.");
    expect_said("the log", logged, listener_logs);
    struct transport_counters counters = transport_counters(one.transport);
    assert_int_equal(counters.accepted, 0);
    assert_int_equal(counters.refused_certificate + counters.refused_hello, 1);
    assert_null(one.channel);
    assert_null(two.channel);
    close_both();
}

/* ---- who is refused ---- */

static void a_certificate_of_another_node_is_refused(void **state)
{
    (void)state;
    expect_refusal(context("node1", "ca"), context("node3", "ca"),
                   "refuses us: its certificate belongs to another node", "certificate=\"node 3\" node=2");
    expect_refusal(context("node3", "ca"), context("node2", "ca"), "its certificate is that of node 3, not of node 1",
                   "it refuses this side: ");
}

static void a_certificate_of_another_authority_is_refused(void **state)
{
    (void)state;
    expect_refusal(context("node1", "ca"), context("stranger2", "other-ca"),
                   "is not accepted: ", "it refuses this side: unknown CA");
}

/* It believes our authority, and we do not believe its own. */
static void a_dialer_whom_only_its_own_authority_knows_is_refused(void **state)
{
    (void)state;
    tls_fixture_join("both", "other-ca", "ca");
    expect_refusal(context("node1", "ca"), context("stranger2", "both"), "answer: it refuses this side: unknown CA",
                   "(node 2) is not accepted: ");
}

static void an_expired_certificate_is_refused(void **state)
{
    (void)state;
    expect_refusal(context("node1", "ca"), context("expired2", "ca"), "it refuses this side: certificate expired",
                   "(node 2) is not accepted: certificate has expired");
}

static void an_operator_is_no_node(void **state)
{
    (void)state;
    expect_refusal(context("node1", "ca"), context("alice", "ca"),
                   "answer: it refuses this side: ", "its certificate is that of operator alice, not of a node");
}

static void plain_tcp_and_tls_refuse_each_other(void **state)
{
    (void)state;
    expect_refusal(context("node1", "ca"), NULL, "it takes TLS only: this node is set to plain TCP",
                   "it does not speak TLS");
    expect_refusal(NULL, context("node2", "ca"), "TLS: it does not speak TLS",
                   "it speaks TLS, and this node takes plain TCP");
}

static void a_stranger_to_the_member_list_is_refused(void **state)
{
    (void)state;
    two_is_member = false;
    expect_refusal(context("node1", "ca"), context("node2", "ca"), "no member of this cluster has that id",
                   "certificate=\"node 2\" node=2");
    expect_refusal(NULL, NULL, "no member of this cluster has that id", "certificate=\"no certificate\" node=2");
}

static void a_node_for_which_there_is_no_room_is_refused(void **state)
{
    (void)state;
    full = true;
    expect_refusal(NULL, NULL, "too many connections", "too many connections");
}

/* The tenth refusal of the same peer says no more than the first; each is counted. */
static void repeated_refusals_are_counted_and_logged_once(void **state)
{
    (void)state;
    two_is_member = false;
    node_open(&one, 1, context("node1", "ca"));
    node_open(&two, 2, context("node2", "ca"));
    logged[0] = '\0';
    for (unsigned i = 0; i < 10; i++)
        dial();
    assert_int_equal(transport_counters(one.transport).refused_hello, 10);
    const char *first = strstr(logged, "connection_refused");
    assert_non_null(first);
    assert_null(strstr(first + 1, "connection_refused"));
    close_both();
}

/* ---- who says nothing ---- */

static void on_plain_closed(uv_handle_t *handle)
{
    *(bool *)handle->data = true;
}

static void on_plain_connected(uv_connect_t *connect, int uv_status)
{
    assert_int_equal(uv_status, 0);
    *(bool *)connect->data = true;
}

/* A socket without our protocol, connected to node 1. */
static void plain_open(uv_tcp_t *tcp)
{
    bool connected = false;
    uv_connect_t connect = { .data = &connected };
    struct sockaddr_in to;
    char host[ADDRESS_MAX_BYTES];
    snprintf(host, sizeof host, "%.*s", (int)strcspn(address[0], ":"), address[0]);
    assert_int_equal(uv_ip4_addr(host, 7400, &to), 0);
    assert_int_equal(uv_tcp_init(&loop, tcp), 0);
    assert_int_equal(uv_tcp_connect(&connect, tcp, (struct sockaddr *)&to, on_plain_connected), 0);
    await(&connected);
}

static void plain_close(uv_tcp_t *tcp)
{
    bool closed = false;
    tcp->data = &closed;
    uv_close((uv_handle_t *)tcp, on_plain_closed);
    await(&closed);
    for (unsigned turn = 0; turn < 20; turn++)
        uv_run(&loop, UV_RUN_NOWAIT);
}

static void who_is_silent_is_dropped_and_who_only_knocks_is_not_logged(void **state)
{
    (void)state;
    uv_tcp_t tcp;
    node_open(&one, 1, context("node1", "ca"));
    logged[0] = '\0';
    plain_open(&tcp);
    plain_close(&tcp);
    assert_string_equal(logged, "");
    plain_open(&tcp);
    while (transport_counters(one.transport).refused_slow == 0)
        uv_run(&loop, UV_RUN_ONCE);
    plain_close(&tcp);
    expect_said("the log", logged, "no hello in time");
    node_close(&one);
}

static void silent_strangers_keep_no_member_out(void **state)
{
    (void)state;
    uv_tcp_t strangers[100], *end = strangers + 100;
    node_open(&one, 1, context("node1", "ca"));
    node_open(&two, 2, context("node2", "ca"));
    for (uv_tcp_t *stranger = strangers; stranger < end; stranger++)
        plain_open(stranger);
    dial();
    assert_string_equal(dialed.text, "");
    for (uv_tcp_t *stranger = strangers; stranger < end; stranger++)
        plain_close(stranger);
    close_both();
}

/* Bytes behind a hello would be lost when the connection changes hands: who sends them before it is answered is no node. */
static void who_goes_on_before_the_answer_is_refused(void **state)
{
    (void)state;
    uint8_t bytes[HELLO_BYTES + 1] = { 0 };
    struct hello h = { .kind = HELLO_MESSAGES, .cluster = 11, .from = 2, .to = 1 };
    struct transport_counters c = { 0 };
    uv_tcp_t tcp;
    strcpy(h.from_address, address[1]);
    strcpy(h.to_address, address[0]);
    hello_encode(&h, bytes);
    node_open(&one, 1, NULL);
    for (size_t more = 0; more < 2; more++) {
        uv_buf_t buf = uv_buf_init((char *)bytes, (unsigned)(HELLO_BYTES + more));
        plain_open(&tcp);
        assert_int_equal(uv_try_write((uv_stream_t *)&tcp, &buf, 1), HELLO_BYTES + more);
        while (c.accepted + c.refused_hello <= more) {
            uv_run(&loop, UV_RUN_ONCE);
            c = transport_counters(one.transport);
        }
        assert_int_equal(c.accepted, 1);
        assert_int_equal(c.refused_hello, more);
        close_channel(one.channel);
        one.channel = NULL;
        plain_close(&tcp);
    }
    node_close(&one);
}

/* ---- who is let in ---- */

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
    assert_string_equal(reason, "nonsense");
    refusals++;
}

static void on_removed(void *ctx, node_id told_by)
{
    assert_true(ctx == &two && told_by == 1);
    told_removed = true;
}

static void connect_both(struct tls_context *tls_one, struct tls_context *tls_two)
{
    node_open(&one, 1, tls_one);
    node_open(&two, 2, tls_two);
    for (struct node *n = &one; n != NULL; n = n == &one ? &two : NULL) {
        struct messages_config config = { .loop = &loop,
                                          .transport = n->transport,
                                          .kind = HELLO_RAFT,
                                          .payload_max_bytes = BULK_BYTES,
                                          .queue_max_bytes = BULK_BYTES,
                                          .burst_max = BURST,
                                          .ctx = n,
                                          .members = members,
                                          .perhaps_newer = perhaps_newer,
                                          .receive = on_message,
                                          .refused = on_refused,
                                          .removed = on_removed };
        n->messages = messages_create(&config);
        messages_start(n->messages);
    }
    sent = received = received_bytes = refusals = 0;
    while (!messages_connected(one.messages, 2) || !messages_connected(two.messages, 1))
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

static void members_talk_in_tls_and_without(void **state)
{
    (void)state;
    expect_let_in(context("node1", "ca"), context("node2", "ca"));
    expect_let_in(NULL, NULL);
}

static void a_removed_member_loses_both_connections_and_is_told(void **state)
{
    (void)state;
    connect_both(context("node1", "ca"), context("node2", "ca"));
    messages_follow_members(one.messages);
    assert_true(messages_connected(one.messages, 2));
    two_is_member = false;
    await(&told_removed); /* the sweep finds it; node 2 dials again and is refused */
    assert_int_equal(send_from(&one, 8), STATUS_UNREACHABLE);
    assert_int_equal(send_from(&two, 8), STATUS_UNREACHABLE);
    close_both();
}

static void a_node_that_may_be_newer_than_the_list_is_heard_and_answered(void **state)
{
    (void)state;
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

static void large_messages_arrive_whole_and_the_queue_is_bounded(void **state)
{
    (void)state;
    connect_both(NULL, NULL);
    assert_int_equal(send_from(&two, BULK_BYTES + 1), STATUS_INVALID);
    while (send_from(&two, BULK_BYTES) == STATUS_OK) /* nobody reads meanwhile */
        assert_true(sent < 20);
    assert_int_equal(send_from(&two, 8), STATUS_FULL);
    receive_all();
    close_both();
    assert_int_equal(received_bytes, sent * BULK_BYTES);
}

static void a_flood_is_delivered_in_bursts_and_in_order(void **state)
{
    (void)state;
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

static void a_message_that_is_refused_ends_its_connection(void **state)
{
    (void)state;
    connect_both(NULL, NULL);
    assert_int_equal(send_from(&two, REFUSED_BYTES), STATUS_OK);
    assert_int_equal(send_from(&two, 8), STATUS_OK);
    while (messages_connected(two.messages, 1))
        uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(refusals, 1);
    assert_int_equal(received, 0);
    while (!messages_connected(two.messages, 1))
        uv_run(&loop, UV_RUN_ONCE);
    sent = 0;
    assert_int_equal(send_from(&two, 8), STATUS_OK);
    receive_all();
    close_both();
}

/* ---- fixture ---- */

static void certificate(const char *name, const char *authority, const char *uri, int64_t begin_s, int64_t end_s)
{
    tls_fixture_certificate(name, &(struct tls_fixture_certificate){
                                      .authority = authority, .uris = { uri }, .begin_s = begin_s, .end_s = end_s });
}

static int open_all(void **state)
{
    (void)state;
    unsigned place = (unsigned)getpid();
    for (unsigned i = 0; i < 2; i++)
        snprintf(address[i], sizeof address[i], "127.%u.%u.%u:7400", 30 + (place >> 8) % 60, place % 250, i + 1);
    for (size_t i = 0; i < sizeof bulk; i++)
        bulk[i] = (uint8_t)(i * 2654435761u >> 24);
    (void)tls_fixture_open();
    tls_fixture_authority("ca");
    tls_fixture_authority("other-ca");
    certificate("node1", "ca", "coord:node:1", 0, 0);
    certificate("node2", "ca", "coord:node:2", 0, 0);
    certificate("node3", "ca", "coord:node:3", 0, 0);
    certificate("alice", "ca", "coord:operator:alice", 0, 0);
    certificate("stranger2", "other-ca", "coord:node:2", 0, 0);
    certificate("expired2", "ca", "coord:node:2", -2 * DAY_S, -DAY_S);
    log_set_sink(on_log, NULL);
    return uv_loop_init(&loop);
}

static int close_all(void **state)
{
    (void)state;
    tls_fixture_close();
    return uv_loop_close(&loop);
}

static int begin(void **state)
{
    (void)state;
    two_is_member = true;
    two_is_newer = full = told_removed = false;
    return 0;
}

int main(void)
{
#define TRANSPORT_TEST(name) cmocka_unit_test_setup(name, begin)
    const struct CMUnitTest tests[] = {
        TRANSPORT_TEST(members_talk_in_tls_and_without),
        TRANSPORT_TEST(a_certificate_of_another_node_is_refused),
        TRANSPORT_TEST(a_certificate_of_another_authority_is_refused),
        TRANSPORT_TEST(a_dialer_whom_only_its_own_authority_knows_is_refused),
        TRANSPORT_TEST(an_expired_certificate_is_refused),
        TRANSPORT_TEST(an_operator_is_no_node),
        TRANSPORT_TEST(plain_tcp_and_tls_refuse_each_other),
        TRANSPORT_TEST(a_stranger_to_the_member_list_is_refused),
        TRANSPORT_TEST(repeated_refusals_are_counted_and_logged_once),
        TRANSPORT_TEST(who_is_silent_is_dropped_and_who_only_knocks_is_not_logged),
        TRANSPORT_TEST(silent_strangers_keep_no_member_out),
        TRANSPORT_TEST(who_goes_on_before_the_answer_is_refused),
        TRANSPORT_TEST(a_node_for_which_there_is_no_room_is_refused),
        TRANSPORT_TEST(a_removed_member_loses_both_connections_and_is_told),
        TRANSPORT_TEST(a_node_that_may_be_newer_than_the_list_is_heard_and_answered),
        TRANSPORT_TEST(large_messages_arrive_whole_and_the_queue_is_bounded),
        TRANSPORT_TEST(a_flood_is_delivered_in_bursts_and_in_order),
        TRANSPORT_TEST(a_message_that_is_refused_ends_its_connection),
    };
    return cmocka_run_group_tests_name("transport", tests, open_all, close_all);
}
