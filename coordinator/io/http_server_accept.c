/* Accepts a connection, finds out who the peer is (by the socket's credentials or by its certificate), and decides whether the peer
 * may stay. Requests and answers are http_server_connection.c's. */
#include "io/http_server_connection.h"

#include "base/check.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/address.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define GROUPS_MAX 256
#define KEEPALIVE_S 30

/* ---- who is there ---- */

static bool in_group(int fd, gid_t wanted, gid_t primary)
{
    gid_t groups[GROUPS_MAX];
    socklen_t length = sizeof groups;

    if (primary == wanted)
        return true;
    if (getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, groups, &length) != 0)
        return false;
    for (size_t i = 0; i < length / sizeof groups[0]; i++)
        if (groups[i] == wanted)
            return true;
    return false;
}

static void read_credentials(struct connection *c)
{
    struct ucred credentials;
    socklen_t length = sizeof credentials;
    uv_os_fd_t fd;

    if (uv_fileno((uv_handle_t *)channel_stream(c->channel), &fd) != 0 ||
        getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &credentials, &length) != 0)
        return; /* peer_known stays false */
    c->request.peer_known = true;
    c->request.peer_uid = credentials.uid;
    c->request.peer_in_group = in_group(fd, c->listener->group, credentials.gid);
}

static void read_address(struct connection *c)
{
    struct sockaddr_storage address = { 0 };
    int length = sizeof address;

    text_set(c->address, sizeof c->address, "unknown"); /* it has gone already */
    text_set(c->guest.host, sizeof c->guest.host, "unknown");
    if (uv_tcp_getpeername(channel_tcp(c->channel), (struct sockaddr *)&address, &length) != 0)
        return;
    address_unmap(&address);
    (void)address_text(&address, true, c->address, sizeof c->address);
    (void)address_text(&address, false, c->guest.host, sizeof c->guest.host);
}

/* ---- who has a place ---- */

/* Each role has places of its own, so a viewer cannot take an operator's, and no single name can take them all. */
static void take_place(struct connection *c)
{
    const struct tls_identity *who = &c->request.identity;
    char name[TLS_IDENTITY_TEXT_MAX_BYTES], why[TLS_IDENTITY_TEXT_MAX_BYTES + 40];
    unsigned of_kind = 0, of_one = 0;

    for (const struct connection *other = c->server->connections; other != NULL; other = other->next)
        if (!other->at_door && other->phase != CLOSING && other->request.identity.kind == who->kind) {
            of_kind++;
            of_one += tls_identity_equal(&other->request.identity, who);
        }
    if (of_one < HTTP_PLACES_OF_ONE && of_kind < HTTP_PLACES) {
        c->at_door = false;
        door_leave(&c->server->door, &c->guest);
        if (who->kind == TLS_OPERATOR) /* so that strangers cannot crowd out this address later */
            door_know(&c->server->door, 1 + crc32c(0, who->name, strlen(who->name)), DOOR_PROVED, c->guest.host);
        return;
    }
    (void)snprintf(why, sizeof why, "%s: %u connections of this %s are open", tls_identity_text(who, name),
                   of_one < HTTP_PLACES_OF_ONE ? of_kind : of_one, of_one < HTTP_PLACES_OF_ONE ? "role" : "name");
    http_server_refused(c->server, c->address, why);
}

static void await_request(struct connection *c)
{
    c->phase = IDLE;
    http_connection_timer(c, c->at_door ? c->server->options.request_timeout_ms : c->server->options.idle_timeout_ms);
}

static bool on_heard(void *ctx)
{
    struct connection *c = ctx;

    if (c->listener->way == HTTP_LOCAL || door_speaks(&c->server->door, &c->guest, uv_now(c->server->loop)))
        return true;
    http_server_refused(c->server, c->address, "too many connections began at the same time");
    http_connection_close(c);
    return false;
}

static void on_ready(void *ctx)
{
    struct connection *c = ctx;

    c->request.identity = *channel_peer(c->channel);
    if (c->request.identity.kind != TLS_NOBODY) {
        door_proved(&c->server->door, &c->guest);
        take_place(c);
    }
    await_request(c);
}

/* ---- accepting ---- */

/* False: the connection must be closed. */
static bool let_in(struct connection *c)
{
    static const struct tls_options options = { .side = TLS_SERVER, .certificate_optional = true };
    const struct channel_events events = { .ctx = c,
                                           .limits_readers = true,
                                           .heard = on_heard,
                                           .ready = on_ready,
                                           .bytes = http_connection_bytes,
                                           .drained = http_connection_drained,
                                           .ended = http_connection_ended };
    struct error err = ERROR_NONE;
    struct door_guest *leaves;

    if (c->listener->way == HTTP_LOCAL) {
        text_set(c->address, sizeof c->address, "local");
        read_credentials(c);
    } else {
        read_address(c);
        (void)uv_tcp_nodelay(channel_tcp(c->channel), 1); /* a failure only costs speed */
        /* Nothing else frees the place of a follower of events whose machine has vanished while nothing happens. */
        (void)uv_tcp_keepalive(channel_tcp(c->channel), 1, KEEPALIVE_S);
    }
    if (channel_begin(c->channel, c->listener->tls, &options, &events, &err) != STATUS_OK) {
        http_server_refused(c->server, c->address, err.text);
        return false;
    }
    if (c->listener->way == HTTP_LOCAL)
        return c->listener->connection_count <= HTTP_CONNECTIONS_MAX;
    leaves = door_enter(&c->server->door, &c->guest);
    if (leaves != NULL) {
        struct connection *other = leaves->owner;

        http_server_refused(c->server, other->address, "it made room for a newer connection");
        http_connection_close(other);
    }
    return true;
}

void http_connection_accept(struct http_listener *l, int fd)
{
    struct connection *c = memory_zeroed(sizeof *c);
    struct http_server *s = l->server;

    c->server = s;
    c->listener = l;
    c->guest.owner = c;
    c->request.way = l->way;
    c->request.address = c->address;
    c->at_door = l->way != HTTP_LOCAL;
    c->keep_alive = true;
    c->handles_open = 2;
    c->channel = channel_create(s->loop, l->way == HTTP_LOCAL ? AF_UNIX : AF_UNSPEC, NULL);
    ASSERT(c->channel != NULL);
    ASSERT(uv_timer_init(s->loop, &c->timer) == 0);
    c->timer.data = c;
    c->next = s->connections;
    s->connections = c;
    s->connection_count++;
    l->connection_count++;
    llhttp_init(&c->parser, HTTP_REQUEST, &http_parser_settings);
    c->parser.data = c;
    if (!channel_adopt(c->channel, fd) || !let_in(c))
        http_connection_close(c);
    else if (l->way == HTTP_SECURE)
        http_connection_timer(c, s->options.handshake_timeout_ms);
    else
        await_request(c);
}
