/* Happy path: a sweep finds a peer without a connection and dials it; messages_send writes frames into that connection, a piece at a
 * time. An accepted connection is read frame by frame.
 * Failure modes: an outgoing connection that ends is dialed again at the next sweep. An incoming one with a broken frame is closed, because
 * nothing behind that frame can be trusted. */
#include "raft/messages.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"
#include "io/log.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define RETRY_MS 150       /* between two attempts to connect */
#define SWEEP_IDLE_MS 1000 /* between two sweeps while all peers are connected */
#define ALONE_MS 10000     /* for which the twin's connection may live while this one cannot be made */
#define EVICTIONS_MAX 5    /* of a peer's living connection by its next, each within HELLO_TIMEOUT_MS of the last */
#define DOUBLED_MS 60000   /* for which such a row of evictions is remembered */
/* So much is encrypted at once. A whole snapshot would hold up the loop for a heartbeat. */
#define WRITE_BYTES ((size_t)128 * 1024)
#define KEPT_BYTES ((size_t)256 * 1024) /* a larger input buffer is freed when it is empty */

struct frame {
    struct frame *next;
    size_t length, written;
    uint8_t bytes[];
};

struct peer {
    struct messages *messages;
    node_id id; /* 0: free slot */
    char address[ADDRESS_MAX_BYTES];
    bool wanted; /* it is to be dialed */
    struct dial *dial;
    enum status dialed;    /* the result of the last dial: only changes are logged */
    unsigned failed_dials; /* in a row */
    uint64_t alone_ms;     /* by the loop's clock: since when they fail while the twin is connected */
    unsigned evictions;    /* in a row; the last was at evicted_ms */
    uint64_t evicted_ms;
    bool member;
    bool recovered; /* the peer has refused our dial because our generation is older, and has accepted no dial since */
    struct channel *out, *in;
    struct frame *first, *last; /* wait for `out` to drain */
    size_t waiting_bytes;
    uint8_t *input; /* read from `in` and not yet delivered */
    size_t used, capacity;
    unsigned burst; /* messages delivered since `in` was last paused */
    bool paused;    /* until the next turn of the loop */
};

struct messages {
    struct messages_config config;
    struct messages *twin; /* NULL: none */
    struct message_link link;
    uv_timer_t timer; /* of the next sweep */
    bool retry_due;   /* that sweep comes within RETRY_MS */
    uv_idle_t next_turn;
    struct peer peers[MESSAGES_PEERS_MAX];
    unsigned open; /* handles, closing channels and dials: what must end before `closed` */
    bool closing;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

static void part_closed(void *ctx)
{
    struct messages *m = ctx;
    ASSERT(m->open > 0);
    if (--m->open > 0)
        return;
    ASSERT(m->closing);
    void (*closed)(void *) = m->closed;
    void *closed_ctx = m->closed_ctx;
    free(m);
    closed(closed_ctx);
}

static void channel_drop(struct messages *m, struct channel **channel)
{
    if (*channel == NULL)
        return;
    m->open++;
    channel_close(*channel, part_closed, m);
    *channel = NULL;
}

/* With id 0: a free slot. */
static struct peer *peer_find(struct messages *m, node_id id)
{
    for (size_t i = 0; i < MESSAGES_PEERS_MAX; i++)
        if (m->peers[i].id == id)
            return &m->peers[i];
    return NULL;
}

static const char *kind_word(const struct peer *p)
{
    return p->messages->config.kind == HELLO_RAFT ? "raft" : "messages";
}

static void log_end(const struct peer *p, const char *direction, const struct error *err)
{
    if (err != NULL)
        log_event(LOG_LEVEL_INFO, "node_connection_ended", "node=%" PRIu64 " connection=%s direction=%s reason=%s",
                  p->id, kind_word(p), direction, err->text);
}

/* ---- out ---- */

static void on_sweep(uv_timer_t *timer);

static void sweep_in(struct messages *m, uint64_t ms)
{
    int rv = uv_timer_start(&m->timer, on_sweep, ms, 0);
    ASSERT(rv == 0);
}

/* A retry that is due is never postponed: a peer that keeps hanging up must not delay the dials to the others. */
static void retry(struct messages *m)
{
    if (m->closing || m->retry_due)
        return;
    m->retry_due = true;
    sweep_in(m, RETRY_MS);
}

static void out_drop(struct peer *p)
{
    if (p->out != NULL)
        retry(p->messages);
    channel_drop(p->messages, &p->out);
    while (p->first != NULL) {
        struct frame *f = p->first;
        p->first = f->next;
        free(f);
    }
    p->waiting_bytes = 0;
}

/* Writes the next piece of what waits. The channel calls this again when the kernel has taken that piece. */
static void out_write(void *ctx)
{
    struct peer *p = ctx;
    for (size_t room = WRITE_BYTES; room > 0 && p->first != NULL;) {
        struct frame *f = p->first;
        size_t length = f->length - f->written < room ? f->length - f->written : room;
        if (channel_write(p->out, f->bytes + f->written, length) != STATUS_OK) {
            out_drop(p); /* also when out of memory: half of the frame may have been written */
            return;
        }
        room -= length;
        p->waiting_bytes -= length;
        f->written += length;
        if (f->written == f->length) {
            p->first = f->next;
            free(f);
        }
    }
}

static void on_out_bytes(void *ctx, const uint8_t *bytes, size_t length)
{
    struct peer *p = ctx;
    (void)bytes, (void)length;
    out_drop(p);
    p->messages->config.refused(p->messages->config.ctx, p->id,
                                "the peer wrote into a connection that it may only read");
}

static void on_out_ended(void *ctx, const struct error *err)
{
    log_end(ctx, "out", err);
    out_drop(ctx);
}

static void log_dial(struct peer *p, const struct error *err)
{
    enum status status = err != NULL ? err->status : STATUS_OK;
    bool news = p->dialed != status;
    p->dialed = status;
    if (!news || status == STATUS_CANCELED)
        return;
    if (err != NULL)
        log_event(LOG_LEVEL_WARNING, "node_unreachable", "node=%" PRIu64 " connection=%s reason=%s", p->id,
                  kind_word(p), err->text);
    else
        log_event(LOG_LEVEL_INFO, "node_connected", "node=%" PRIu64 " connection=%s address=%s", p->id, kind_word(p),
                  p->address);
}

/* A firewall or an expired certificate may let one connection live on, and the other never be made again. Then there would be a leader that gets no renewals,
 * or a node that is heard and cannot vote. All that is built on this layer copes with a link that is cut, and not with half of one (record 95). */
static void end_lonely_twin(struct peer *p)
{
    struct messages *m = p->messages;
    struct peer *twin = m->twin != NULL && !m->closing ? peer_find(m->twin, p->id) : NULL;
    uint64_t now_ms = uv_now(m->config.loop);

    if (twin == NULL || twin->out == NULL || p->failed_dials <= 1)
        p->alone_ms = now_ms;
    if (now_ms - p->alone_ms < ALONE_MS)
        return;
    log_event(LOG_LEVEL_WARNING, "node_connection_given_up", "node=%" PRIu64 " connection=%s reason=%s", p->id,
              kind_word(twin), "the other connection to that node cannot be made; look at firewalls and certificates");
    out_drop(twin);
    p->alone_ms = now_ms;
}

static void on_dialed(void *ctx, struct channel *channel, const struct error *err)
{
    struct peer *p = ctx;
    struct messages *m = p->messages;
    bool removed = dial_verdict(p->dial) == HELLO_UNKNOWN_NODE;
    p->recovered = channel == NULL && (p->recovered || dial_verdict(p->dial) == HELLO_OLD_GENERATION);
    p->dial = NULL;
    p->out = channel;
    p->failed_dials = channel == NULL ? p->failed_dials + 1 : 0;
    log_dial(p, err);
    end_lonely_twin(p);
    if (channel != NULL) {
        struct channel_events events = { .ctx = p, .bytes = on_out_bytes, .drained = out_write, .ended = on_out_ended };
        channel_set_events(channel, &events);
        if (m->closing || channel_resume(channel) != STATUS_OK)
            out_drop(p);
    }
    if (p->out == NULL)
        retry(m);
    if (removed && !m->closing && m->config.removed != NULL)
        m->config.removed(m->config.ctx, p->id);
    part_closed(m);
}

static void peer_dial(struct peer *p)
{
    struct messages *m = p->messages;
    if (!p->wanted || p->out != NULL || p->dial != NULL)
        return;
    p->dial = transport_dial(m->config.transport, m->config.kind, p->id, p->address, p->failed_dials, on_dialed, p);
    if (p->dial != NULL)
        m->open++;
}

/* Takes `payload`, unless it returns NULL. The frame is the payload's own block, grown: a snapshot is not copied into new memory once more. */
static struct frame *frame_create(uint8_t type, uint8_t *payload, size_t length)
{
    struct frame *f = realloc(payload, sizeof *f + FRAME_HEADER_BYTES + length);
    if (f == NULL)
        return NULL;
    memmove(f->bytes + FRAME_HEADER_BYTES, f, length);
    *f = (struct frame){ .length = FRAME_HEADER_BYTES + length };
    frame_write_header(f->bytes, type, length);
    return f;
}

enum status messages_send(struct messages *m, node_id to, uint8_t type, uint8_t *payload, size_t length)
{
    struct peer *p = peer_find(m, to);
    enum status status = length > m->config.payload_max_bytes ? STATUS_INVALID : messages_can_send(m, to);
    struct frame *f = status == STATUS_OK ? frame_create(type, payload, length) : NULL;
    if (f == NULL) {
        free(payload);
        return status != STATUS_OK ? status : STATUS_FULL;
    }
    p->waiting_bytes += f->length;
    if (p->first != NULL) {
        p->last->next = f;
        p->last = f;
        return STATUS_OK;
    }
    p->first = p->last = f;
    out_write(p);
    return p->out != NULL ? STATUS_OK : STATUS_UNREACHABLE;
}

static enum status link_send(void *ctx, node_id to, uint8_t type, const uint8_t *bytes, size_t length)
{
    struct messages *m = ctx;
    if (length > m->config.payload_max_bytes)
        return STATUS_INVALID;
    uint8_t *copy = malloc(length + 1);
    if (copy == NULL)
        return STATUS_FULL;
    if (length > 0)
        memcpy(copy, bytes, length);
    return messages_send(m, to, type, copy, length);
}

/* ---- in ---- */

static void input_free(struct peer *p)
{
    free(p->input);
    p->input = NULL;
    p->used = p->capacity = 0;
}

static void in_drop(struct peer *p)
{
    channel_drop(p->messages, &p->in);
    input_free(p);
    p->paused = false;
}

static void in_fail(struct peer *p, const struct error *err)
{
    in_drop(p);
    if (err->status == STATUS_CORRUPT)
        p->messages->config.refused(p->messages->config.ctx, p->id, err->text);
    else
        log_end(p, "in", err);
}

static void on_next_turn(uv_idle_t *idle);

static void in_pause(struct peer *p)
{
    p->paused = true;
    p->burst = 0;
    channel_pause(p->in);
    int rv = uv_idle_start(&p->messages->next_turn, on_next_turn);
    ASSERT(rv == 0);
}

/* Delivers the complete frames, up to the end of a burst, and keeps the rest. */
static void deliver(struct peer *p)
{
    const struct messages_config *config = &p->messages->config;
    struct error err;
    size_t offset = 0;
    while (offset < p->used && !p->paused) {
        struct message message = { .from = p->id, .address = p->address };
        enum status status = frame_read(p->input + offset, p->used - offset, config->payload_max_bytes, &message, &err);
        if (status == STATUS_OK && message.bytes == NULL)
            break;
        if (status == STATUS_OK)
            status = config->receive(config->ctx, &message, &err);
        if (p->messages->closing)
            return; /* the receiver has called messages_close, which freed the input */
        if (status != STATUS_OK) {
            in_fail(p, &err);
            return;
        }
        offset += FRAME_HEADER_BYTES + message.length;
        if (config->burst_max > 0 && ++p->burst == config->burst_max)
            in_pause(p);
    }
    p->used -= offset;
    if (offset > 0)
        memmove(p->input, p->input + offset, p->used);
    if (p->used == 0 && p->capacity > KEPT_BYTES)
        input_free(p);
}

static void on_next_turn(uv_idle_t *idle)
{
    struct messages *m = idle->data;
    uv_idle_stop(idle);
    for (struct peer *p = m->peers; p < m->peers + MESSAGES_PEERS_MAX; p++) {
        if (!p->paused)
            continue;
        p->paused = false;
        deliver(p);
        if (p->in != NULL && !p->paused && channel_resume(p->in) != STATUS_OK)
            in_drop(p);
    }
}

/* The input grows with the bytes that come, not with the length that a frame announces. It holds one frame and one read at most. */
static void on_in_bytes(void *ctx, const uint8_t *bytes, size_t length)
{
    struct peer *p = ctx;
    if (length > p->capacity - p->used) {
        size_t capacity = 2 * p->used + length;
        uint8_t *input = realloc(p->input, capacity);
        if (input == NULL) {
            in_fail(p, &(struct error){ .status = STATUS_FULL, .text = "out of memory" });
            return;
        }
        p->input = input;
        p->capacity = capacity;
    }
    memcpy(p->input + p->used, bytes, length);
    p->used += length;
    deliver(p);
}

static void on_in_ended(void *ctx, const struct error *err)
{
    struct peer *p = ctx;
    log_end(p, "in", err);
    if (p->paused) { /* the last words of a peer that shuts down may follow the end of a burst */
        p->paused = false;
        deliver(p);
    }
    in_drop(p);
}

/* ---- who the peers are ---- */

/* Finds the peer or gives it a slot. NULL: all slots are taken. */
static struct peer *peer_add(struct messages *m, node_id id, const char *address)
{
    struct peer *p = peer_find(m, id);
    if (p == NULL)
        p = peer_find(m, 0);
    if (p == NULL)
        return NULL;
    if (strcmp(p->address, address) != 0)
        out_drop(p);
    p->id = id;
    text_copy(p->address, sizeof p->address, address);
    return p;
}

/* A dial keeps the slot until it has ended. */
static void peer_remove(struct peer *p)
{
    in_drop(p);
    out_drop(p);
    if (p->dial != NULL)
        dial_cancel(p->dial);
    else
        *p = (struct peer){ .messages = p->messages };
}

static bool perhaps_newer(const struct peer *p)
{
    const struct messages_config *config = &p->messages->config;
    return p->in != NULL && config->perhaps_newer != NULL && config->perhaps_newer(config->ctx, p->id);
}

void messages_follow_members(struct messages *m)
{
    struct rnode_member members[2 * NODES_MAX];
    size_t count = m->config.members(m->config.ctx, members, sizeof members / sizeof members[0]);
    for (struct peer *p = m->peers; p < m->peers + MESSAGES_PEERS_MAX; p++)
        p->wanted = p->member = false;
    for (size_t i = 0; i < count; i++) {
        bool is_new = peer_find(m, members[i].id) == NULL;
        struct peer *p = peer_add(m, members[i].id, members[i].address);
        if (p == NULL)
            continue;
        p->wanted = p->member = true;
        if (is_new)
            peer_dial(p);
    }
    for (struct peer *p = m->peers; p < m->peers + MESSAGES_PEERS_MAX; p++) {
        p->wanted = p->wanted || perhaps_newer(p);
        if (p->id != 0 && !p->wanted)
            peer_remove(p);
    }
}

static void on_sweep(uv_timer_t *timer)
{
    struct messages *m = timer->data;
    bool complete = true;
    messages_follow_members(m);
    for (struct peer *p = m->peers; p < m->peers + MESSAGES_PEERS_MAX; p++) {
        peer_dial(p);
        complete = complete && (p->id == 0 || p->out != NULL);
    }
    m->retry_due = !complete;
    sweep_in(m, complete ? SWEEP_IDLE_MS : RETRY_MS);
}

node_id messages_recovered_peer(const struct messages *m)
{
    for (const struct peer *p = m->peers; p < m->peers + MESSAGES_PEERS_MAX; p++)
        if (p->recovered && p->member)
            return p->id;
    return 0;
}

node_id messages_doubled_peer(const struct messages *m)
{
    for (const struct peer *p = m->peers; p < m->peers + MESSAGES_PEERS_MAX; p++)
        if (p->member && p->evictions >= EVICTIONS_MAX && uv_now(m->config.loop) - p->evicted_ms < DOUBLED_MS)
            return p->id;
    return 0;
}

bool messages_has_room(struct messages *m, node_id from)
{
    return from != 0 && (peer_find(m, from) != NULL || peer_find(m, 0) != NULL);
}

void messages_accept(struct messages *m, const struct hello *hello, struct channel *channel)
{
    struct peer *p = peer_add(m, hello->from, hello->from_address);
    ASSERT(p != NULL && !m->closing);
    if (p->in != NULL) {
        p->evictions = uv_now(m->config.loop) - p->evicted_ms < HELLO_TIMEOUT_MS ? p->evictions + 1 : 1;
        p->evicted_ms = uv_now(m->config.loop);
        if (p->evictions >= EVICTIONS_MAX)
            m->config.refused(m->config.ctx, p->id,
                              "two processes connect as this node, or something keeps resetting its connections");
    }
    in_drop(p); /* the peer dialed again, so its old connection is dead */
    p->in = channel;
    channel_set_events(channel, &(struct channel_events){ .ctx = p, .bytes = on_in_bytes, .ended = on_in_ended });
    if (channel_resume(channel) != STATUS_OK)
        in_drop(p);
    p->wanted = p->wanted || perhaps_newer(p);
    peer_dial(p); /* the peer is reachable, and will want answers */
}

/* ---- life ---- */

struct messages *messages_create(const struct messages_config *config)
{
    ASSERT(config->members != NULL && config->receive != NULL && config->refused != NULL);
    struct messages *m = memory_zeroed(sizeof *m);
    m->config = *config;
    m->link = (struct message_link){ .ctx = m, .send = link_send };
    for (size_t i = 0; i < MESSAGES_PEERS_MAX; i++)
        m->peers[i].messages = m;
    int rv = uv_timer_init(config->loop, &m->timer);
    ASSERT(rv == 0);
    rv = uv_idle_init(config->loop, &m->next_turn);
    ASSERT(rv == 0);
    m->timer.data = m->next_turn.data = m;
    m->open = 2;
    return m;
}

void messages_pair(struct messages *one, struct messages *other)
{
    one->twin = other;
    other->twin = one;
}

void messages_start(struct messages *m)
{
    sweep_in(m, 0);
}

static void on_handle_closed(uv_handle_t *handle)
{
    part_closed(handle->data);
}

void messages_close(struct messages *m, void (*closed)(void *ctx), void *ctx)
{
    ASSERT(!m->closing);
    m->closing = true;
    m->closed = closed;
    m->closed_ctx = ctx;
    uv_close((uv_handle_t *)&m->timer, on_handle_closed);
    uv_close((uv_handle_t *)&m->next_turn, on_handle_closed);
    for (size_t i = 0; i < MESSAGES_PEERS_MAX; i++)
        peer_remove(&m->peers[i]);
}

const struct message_link *messages_link(struct messages *m)
{
    return &m->link;
}

enum status messages_can_send(struct messages *m, node_id to)
{
    const struct peer *p = peer_find(m, to);
    if (p == NULL || p->out == NULL)
        return STATUS_UNREACHABLE;
    return p->waiting_bytes + channel_queue_bytes(p->out) > m->config.queue_max_bytes ? STATUS_FULL : STATUS_OK;
}
