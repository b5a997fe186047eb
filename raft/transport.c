/* Happy path: accept, a place at the door, TLS and hello within HELLO_TIMEOUT_MS, judge the hello, answer, hand the channel on.
 * Failure modes: a bad certificate, no hello, a refused hello, too many at once. The connection is closed and counted; the peer tries again. */
#include "raft/transport.h"

#include "base/check.h"
#include "base/memory.h"
#include "io/acceptor.h"
#include "io/address.h"
#include "io/clock.h"
#include "io/door.h"
#include "io/log.h"
#include "io/refusals.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define TLS_HANDSHAKE 0x16 /* the first byte of a TLS handshake */
_Static_assert(DOOR_KNOWN_MAX >= NODES_MAX, "each member has places of its own");

struct incoming {
    struct transport *transport;
    struct channel *channel;
    uv_timer_t timer;
    struct door_guest guest;
    uint8_t hello[HELLO_BYTES];
    size_t used;
    bool talks; /* the peer sent more than a hello before it was answered; no node does that */
};

struct transport {
    struct transport_config config;
    char address[ADDRESS_MAX_BYTES];
    struct sockaddr_storage listen;
    uv_tcp_t listener;
    struct acceptor *acceptor;
    struct door door;
    struct refusals refusals;
    unsigned open; /* the listener, incoming connections and closing channels: what must end before `closed` */
    bool closing;
    void (*closed)(void *ctx);
    void *closed_ctx;
    struct transport_counters counters;
};

static void part_closed(void *ctx)
{
    struct transport *t = ctx;
    ASSERT(t->open > 0);
    if (--t->open > 0)
        return;
    ASSERT(t->closing);
    t->closed(t->closed_ctx);
}

static void channel_drop(struct transport *t, struct channel *channel)
{
    t->open++;
    channel_close(channel, part_closed, t);
}

/* ---- in ---- */

static void on_incoming_timer_closed(uv_handle_t *handle)
{
    struct incoming *in = handle->data;
    struct transport *t = in->transport;
    free(in);
    part_closed(t);
}

/* Gives the connection's channel; NULL if that has been given already. */
static struct channel *incoming_end(struct incoming *in)
{
    struct transport *t = in->transport;
    struct channel *channel = in->channel;
    in->channel = NULL;
    door_leave(&t->door, &in->guest);
    if (channel != NULL) {
        channel_pause(channel);
        uv_close((uv_handle_t *)&in->timer, on_incoming_timer_closed);
    }
    return channel;
}

static void incoming_drop(struct incoming *in)
{
    struct transport *t = in->transport;
    struct channel *channel = incoming_end(in);
    if (channel != NULL)
        channel_drop(t, channel);
}

/* `says`: the hello, where there was one. */
static void log_refusal(struct transport *t, const struct incoming *in, const struct hello *says, const char *reason)
{
    const struct tls_identity nobody = { .kind = TLS_NOBODY };
    const struct tls_identity *shown = channel_peer(in->channel);
    char certificate[TLS_IDENTITY_TEXT_MAX_BYTES];
    uint64_t count = 0;
    if (!refusals_note(&t->refusals, clock_now_us(), in->guest.host, reason, &count))
        return;
    log_event(LOG_LEVEL_WARNING, "connection_refused",
              "peer=%s certificate=%s node=%" PRIu64 " address=%s reason=%s count=%" PRIu64, in->guest.host,
              tls_identity_text(shown != NULL ? shown : &nobody, certificate), says != NULL ? says->from : 0,
              says != NULL ? says->from_address : "", reason, count);
}

static void on_incoming_timeout(uv_timer_t *timer)
{
    struct incoming *in = timer->data;
    in->transport->counters.refused_slow++;
    log_refusal(in->transport, in, NULL, "no hello in time");
    incoming_drop(in);
}

static enum hello_verdict judge(struct transport *t, const struct incoming *in, struct hello *h)
{
    if (in->hello[0] == TLS_HANDSHAKE && t->config.tls == NULL)
        return HELLO_SPEAKS_TLS;
    if (in->talks || hello_decode(in->hello, h) != STATUS_OK) {
        *h = (struct hello){ 0 };
        return HELLO_MALFORMED;
    }
    struct hello_facts facts = { .cluster = t->config.cluster,
                                 .self = t->config.id,
                                 .self_address = t->address,
                                 .generation = t->config.generation,
                                 .member_address = t->config.member_address(t->config.ctx, h->from),
                                 .perhaps_newer = t->config.perhaps_newer(t->config.ctx, h->from),
                                 .certificate = channel_peer(in->channel) };
    enum hello_verdict verdict = hello_judge(h, &facts);
    return verdict == HELLO_ACCEPTED && !t->config.has_room(t->config.ctx, h) ? HELLO_FULL : verdict;
}

static void on_hello(struct incoming *in)
{
    struct transport *t = in->transport;
    struct hello h = { 0 };
    uint8_t answer[HELLO_ANSWER_BYTES];
    enum hello_verdict verdict = judge(t, in, &h);
    hello_answer_encode(verdict, answer);
    if (verdict != HELLO_ACCEPTED) {
        t->counters.refused_hello++;
        log_refusal(t, in, &h, hello_verdict_text(verdict));
    }
    /* Almost nothing was written before, so the answer fits the socket unless the peer is gone. */
    enum status written = channel_write(in->channel, answer, sizeof answer);
    struct channel *channel = incoming_end(in);
    if (verdict != HELLO_ACCEPTED || written != STATUS_OK) {
        channel_drop(t, channel);
        return;
    }
    t->counters.accepted++;
    door_know(&t->door, h.from, DOOR_PROVED, in->guest.host);
    t->config.on_accepted(t->config.ctx, &h, channel);
}

static void refuse_full(struct incoming *in, const char *reason)
{
    in->transport->counters.refused_full++;
    log_refusal(in->transport, in, NULL, reason);
    incoming_drop(in);
}

static bool on_incoming_heard(void *ctx)
{
    struct incoming *in = ctx;
    if (door_speaks(&in->transport->door, &in->guest, uv_now(in->transport->config.loop)))
        return true;
    refuse_full(in, "too many connections began at the same time");
    return false;
}

static void on_incoming_ready(void *ctx)
{
    (void)ctx; /* the hello comes next, within the same timeout */
}

static void on_incoming_bytes(void *ctx, const uint8_t *bytes, size_t length)
{
    struct incoming *in = ctx;
    size_t room = sizeof in->hello - in->used;
    memcpy(in->hello + in->used, bytes, length < room ? length : room);
    in->used += length < room ? length : room;
    in->talks = length > room;
    if (in->used == sizeof in->hello)
        on_hello(in);
}

/* A peer that only knocks (a port check) is neither refused nor logged. */
static void on_incoming_ended(void *ctx, const struct error *err)
{
    struct incoming *in = ctx;
    if (err != NULL && (err->status == STATUS_REFUSED || err->status == STATUS_CORRUPT)) {
        in->transport->counters.refused_certificate++;
        log_refusal(in->transport, in, NULL, err->text);
    }
    incoming_drop(in);
}

static enum status incoming_begin(struct incoming *in, struct error *err)
{
    struct transport *t = in->transport;
    struct tls_options options = { .side = TLS_SERVER, .peer_kind = TLS_NODE };
    struct channel_events events = { .ctx = in,
                                     .heard = on_incoming_heard,
                                     .ready = on_incoming_ready,
                                     .bytes = on_incoming_bytes,
                                     .ended = on_incoming_ended };
    int rv = uv_timer_start(&in->timer, on_incoming_timeout, HELLO_TIMEOUT_MS, 0);
    ASSERT(rv == 0);
    if (channel_options(in->channel, err) != STATUS_OK)
        return err->status;
    return channel_begin(in->channel, t->config.tls, &options, &events, err);
}

/* Takes the channel. */
static void incoming_create(struct transport *t, struct channel *channel)
{
    struct error err;
    struct incoming *in = calloc(1, sizeof *in);
    if (in == NULL) {
        channel_drop(t, channel);
        return;
    }
    in->transport = t;
    in->channel = channel;
    in->guest.owner = in;
    in->timer.data = in;
    int rv = uv_timer_init(t->config.loop, &in->timer);
    ASSERT(rv == 0);
    t->open++;
    if (!channel_host(channel, in->guest.host)) {
        incoming_drop(in);
        return;
    }
    struct door_guest *leaves = door_enter(&t->door, &in->guest);
    if (leaves != NULL)
        refuse_full(leaves->owner, "no hello yet, and a newer connection took its place");
    if (incoming_begin(in, &err) != STATUS_OK)
        incoming_drop(in);
}

static void on_connection(void *ctx, int fd)
{
    struct transport *t = ctx;
    struct error err;
    uint64_t count = 0;
    if (fd < 0) {
        if (refusals_note(&t->refusals, clock_now_us(), "", uv_strerror(fd), &count))
            log_event(LOG_LEVEL_ERROR, "accept_failed", "reason=%s count=%" PRIu64, uv_strerror(fd), count);
        return;
    }
    struct channel *channel = channel_create(t->config.loop, AF_UNSPEC, &err);
    ASSERT(channel != NULL); /* out of memory ends this node */
    if (channel_adopt(channel, fd))
        incoming_create(t, channel);
    else
        channel_drop(t, channel);
}

/* ---- out ---- */

static void on_found(void *ctx, node_id to, const struct sockaddr_storage *address)
{
    struct transport *t = ctx;
    char host[ADDRESS_TEXT_MAX];
    door_know(&t->door, to, DOOR_DIALED, address_text(address, false, host, sizeof host));
}

struct dial *transport_dial(struct transport *t, enum hello_kind kind, node_id to, const char *address,
                            unsigned failures, dial_cb done, void *ctx)
{
    struct dial_request request = { .loop = t->config.loop,
                                    .resolver = t->config.resolver,
                                    .tls = t->config.tls,
                                    .source = t->listen,
                                    .failures = failures,
                                    .found = on_found,
                                    .found_ctx = t };
    request.hello = (struct hello){
        .kind = kind, .cluster = t->config.cluster, .generation = t->config.generation, .from = t->config.id, .to = to
    };
    if (strlen(address) >= ADDRESS_MAX_BYTES)
        return NULL;
    strcpy(request.hello.from_address, t->address);
    strcpy(request.hello.to_address, address);
    return dial_begin(&request, done, ctx);
}

/* ---- life ---- */

static void on_listener_closed(uv_handle_t *handle)
{
    part_closed(handle->data);
}

void transport_close(struct transport *t, void (*closed)(void *ctx), void *ctx)
{
    ASSERT(!t->closing);
    t->closing = true;
    t->closed = closed;
    t->closed_ctx = ctx;
    acceptor_close(t->acceptor);
    uv_close((uv_handle_t *)&t->listener, on_listener_closed);
    while (t->door.guest_count > 0)
        incoming_drop(t->door.guests[0]->owner);
}

struct transport *transport_create(const struct transport_config *config, struct error *err)
{
    const char *listen = config->listen != NULL ? config->listen : config->address;
    char host[HOST_TEXT_MAX];
    uint16_t port = 0;
    struct sockaddr_storage address;
    if (address_split(listen, 0, host, &port, err) != STATUS_OK)
        return NULL;
    if (port == 0 || !address_parse(host, port, &address)) {
        error_set(err, STATUS_INVALID, "listen: '%s' is no numeric address with a port", listen);
        return NULL;
    }
    struct transport *t = memory_zeroed(sizeof *t);
    t->config = *config;
    t->listen = address;
    strcpy(t->address, config->address);
    t->config.address = t->address;
    int rv = uv_tcp_init(config->loop, &t->listener);
    ASSERT(rv == 0);
    t->listener.data = t;
    t->open = 1;
    return t;
}

enum status transport_listen(struct transport *t, struct error *err)
{
    char text[ADDRESS_TEXT_MAX];
    int rv = uv_tcp_bind(&t->listener, (const struct sockaddr *)&t->listen, 0);
    if (rv == 0)
        rv = acceptor_start((uv_handle_t *)&t->listener, on_connection, t, &t->acceptor);
    if (rv != 0)
        return error_set(err, STATUS_FAILED, "cannot listen at %s: %s",
                         address_text(&t->listen, true, text, sizeof text), uv_strerror(rv));
    return STATUS_OK;
}

struct transport_counters transport_counters(const struct transport *t)
{
    return t->counters;
}

void transport_destroy(struct transport *t)
{
    if (t == NULL)
        return;
    ASSERT(t->closing && t->open == 0);
    free(t);
}
