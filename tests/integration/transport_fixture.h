/* Two nodes' transports on one loop, over real sockets. Each case chooses which certificates they show and what they believe of each other. */
#ifndef COORD_TESTS_TRANSPORT_FIXTURE_H
#define COORD_TESTS_TRANSPORT_FIXTURE_H

#include <unistd.h>

#include "io/log.h"
#include "raft/messages.h"
#include "tests/test.h"
#include "tls_fixture.h"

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

static void await(const bool *flag)
{
    while (!*flag)
        uv_run(&loop, UV_RUN_ONCE);
}

static void close_channel(struct channel *channel)
{
    bool closed = channel == NULL;
    if (!closed)
        channel_close(channel, set_flag, &closed);
    await(&closed);
}

static void node_close(struct node *n)
{
    bool messages_closed = n->messages == NULL, closed = false;
    close_channel(n->channel);
    if (!messages_closed)
        messages_close(n->messages, set_flag, &messages_closed);
    transport_close(n->transport, set_flag, &closed);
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

/* ---- for cmocka ---- */

static int open_all(void **state)
{
    (void)state;
    unsigned place = (unsigned)getpid();
    for (unsigned i = 0; i < 2; i++)
        snprintf(address[i], sizeof address[i], "127.%u.%u.%u:7400", 30 + (place >> 8) % 60, place % 250, i + 1);
    (void)tls_fixture_open();
    tls_fixture_authority("ca");
    tls_fixture_authority("other-ca");
    tls_fixture_issue("node1", "ca", "coord:node:1", 0, 0);
    tls_fixture_issue("node2", "ca", "coord:node:2", 0, 0);
    tls_fixture_issue("node3", "ca", "coord:node:3", 0, 0);
    tls_fixture_issue("alice", "ca", "coord:operator:alice", 0, 0);
    tls_fixture_issue("stranger2", "other-ca", "coord:node:2", 0, 0);
    tls_fixture_issue("expired2", "ca", "coord:node:2", -2 * DAY_S, -DAY_S);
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

#endif
