/* Who is refused, what each side is told and logs, and how a connection changes hands. Node 1 listens, node 2 dials. */
#include "transport_fixture.h"

#include "base/bytes.h"
#include "base/crc32c.h"

#include <poll.h>

AROUND_ALL_TESTS(open_all, close_all);
AROUND_EACH_TEST(begin, NULL);

static struct error dialed; /* the dialer's result */
static bool dial_done;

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
    assert_non_null(transport_dial(two.transport, HELLO_MESSAGES, 1, address[0], 0, on_dialed, &two));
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

TEST(a_certificate_of_another_node_is_refused)
{
    expect_refusal(context("node1", "ca"), context("node3", "ca"),
                   "refuses us: its certificate belongs to another node", "certificate=\"node 3\" node=2");
    expect_refusal(context("node3", "ca"), context("node2", "ca"), "its certificate is that of node 3, not of node 1",
                   "the peer refuses the connection: ");
}

TEST(a_certificate_of_another_authority_is_refused)
{
    expect_refusal(context("node1", "ca"), context("stranger2", "other-ca"),
                   "is not accepted: ", "the peer refuses the connection: unknown CA");
}

/* It believes our authority, and we do not believe its own. */
TEST(a_dialer_whom_only_its_own_authority_knows_is_refused)
{
    tls_fixture_join("both", "other-ca", "ca");
    expect_refusal(context("node1", "ca"), context("stranger2", "both"),
                   "answer: the peer refuses the connection: unknown CA", "(node 2) is not accepted: ");
}

TEST(an_expired_certificate_is_refused)
{
    expect_refusal(context("node1", "ca"), context("expired2", "ca"),
                   "the peer refuses the connection: certificate expired",
                   "(node 2) is not accepted: certificate has expired");
}

TEST(an_operator_is_no_node)
{
    expect_refusal(context("node1", "ca"), context("alice", "ca"), "answer: the peer refuses the connection: ",
                   "its certificate is that of operator alice, not of a node");
}

TEST(plain_tcp_and_tls_refuse_each_other)
{
    expect_refusal(context("node1", "ca"), NULL, "it takes TLS only: this node is set to plain TCP",
                   "it does not speak TLS");
    expect_refusal(NULL, context("node2", "ca"), "TLS: it does not speak TLS",
                   "it speaks TLS, and this node takes plain TCP");
}

TEST(a_stranger_to_the_member_list_is_refused)
{
    two_is_member = false;
    expect_refusal(context("node1", "ca"), context("node2", "ca"), "no member of this cluster has that id",
                   "certificate=\"node 2\" node=2");
    expect_refusal(NULL, NULL, "no member of this cluster has that id", "certificate=\"no certificate\" node=2");
}

TEST(a_node_for_which_there_is_no_room_is_refused)
{
    full = true;
    expect_refusal(NULL, NULL, "too many connections", "too many connections");
}

/* The tenth refusal of the same peer says no more than the first; each is counted. */
TEST(repeated_refusals_are_counted_and_logged_once)
{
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

TEST(who_is_silent_is_dropped_and_who_only_knocks_is_not_logged)
{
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

TEST(silent_strangers_keep_no_member_out)
{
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
TEST(who_goes_on_before_the_answer_is_refused)
{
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

/* Version 1 sent Raft's messages in libraft's own format. Such a node is refused, and is not taken for one with a stolen key. */
TEST(a_node_of_an_earlier_protocol_is_refused)
{
    uint8_t bytes[HELLO_BYTES];
    struct hello h = { .kind = HELLO_RAFT, .cluster = 11, .from = 2, .to = 1 };
    uv_buf_t buf = uv_buf_init((char *)bytes, sizeof bytes);
    struct writer w;
    uv_tcp_t tcp;
    strcpy(h.from_address, address[1]);
    strcpy(h.to_address, address[0]);
    hello_encode(&h, bytes);
    bytes[4] = 1;
    writer_init(&w, bytes + HELLO_BYTES - 4, 4);
    writer_u32(&w, crc32c(0, bytes, HELLO_BYTES - 4));
    node_open(&one, 1, NULL);
    logged[0] = '\0';
    plain_open(&tcp);
    assert_int_equal(uv_try_write((uv_stream_t *)&tcp, &buf, 1), HELLO_BYTES);
    while (one.channel == NULL && transport_counters(one.transport).refused_hello == 0)
        uv_run(&loop, UV_RUN_ONCE);
    plain_close(&tcp);
    node_close(&one);
    expect_said("the log", logged, "not a hello of this protocol version");
}

/* ---- who is let in ---- */

static unsigned bytes_heard;

static void on_bytes(void *ctx, const uint8_t *bytes, size_t length)
{
    (void)ctx, (void)bytes;
    bytes_heard += (unsigned)length;
}

static void expect_silent_until_resumed(struct channel *from, struct channel *to)
{
    struct pollfd socket = { .events = POLLIN };
    bytes_heard = 0;
    channel_set_events(to, &(struct channel_events){ .bytes = on_bytes });
    assert_int_equal(channel_write(from, (const uint8_t *)"early", 5), STATUS_OK);
    assert_int_equal(uv_fileno((uv_handle_t *)channel_stream(to), &socket.fd), 0);
    assert_int_equal(poll(&socket, 1, -1), 1);
    uv_run(&loop, UV_RUN_NOWAIT);
    assert_int_equal(bytes_heard, 0);
    assert_int_equal(channel_resume(to), STATUS_OK);
    while (bytes_heard < 5)
        uv_run(&loop, UV_RUN_ONCE);
    channel_pause(to);
}

/* Until its new owner resumes a channel, the channel's events point to an owner that is freed. */
TEST(an_accepted_or_dialed_channel_is_silent_until_it_is_resumed)
{
    for (int tls = 0; tls < 2; tls++) {
        node_open(&one, 1, context(tls ? "node1" : NULL, "ca"));
        node_open(&two, 2, context(tls ? "node2" : NULL, "ca"));
        dial();
        expect_silent_until_resumed(two.channel, one.channel);
        expect_silent_until_resumed(one.channel, two.channel);
        close_both();
    }
}

static void on_drained(void *ctx)
{
    ++*(unsigned *)ctx;
}

/* An owner that writes one piece at each `drained` would else have as many pieces under way as it had writes before. */
TEST(several_writes_are_drained_once)
{
    unsigned drained = 0;
    node_open(&one, 1, NULL);
    node_open(&two, 2, NULL);
    dial();
    channel_set_events(two.channel, &(struct channel_events){ .ctx = &drained, .drained = on_drained });
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(channel_write(two.channel, (const uint8_t *)"x", 1), STATUS_OK);
    while (drained == 0)
        uv_run(&loop, UV_RUN_ONCE);
    close_both();
    assert_int_equal(drained, 1);
}
