/* Order of life: storage (lock), transport, libraft's io, rnode, connections, forward. At the end forward first answers what is open; then the
 * other parts close side by side, and everything is freed. */
#include "raft/node_uv.h"

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"
#include "io/log.h"
#include "io/refusals.h"
#include "raft/amnesia.h"
#include "raft/entry.h"
#include "raft/io_guard.h"
#include "raft/loop_watch.h"
#include "raft/messages.h"
#include "raft/space_watch.h"
#include "raft/storage_files.h"
#include "raft/wire.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define QUEUE_MAX_BYTES (1u << 20)
#define RAFT_QUEUE_MAX_BYTES (2 * WIRE_MAX_BYTES)
#define RAFT_BURST_MAX 16 /* each message can cost a synced write of the term; a flood must not stop the loop */
#define TOLD_INTERVAL_US 5000000

struct node_uv {
    struct raft_io io; /* libraft's own for the disk, with io_start and io_send of ours */
    struct raft_uv_transport no_transport;
    struct cut_watch cut_watch;
    int (*disk_start)(struct raft_io *io, unsigned tick_ms, raft_io_tick_cb tick, raft_io_recv_cb recv);
    raft_io_recv_cb io_recv;
    struct node_uv_config config;
    struct storage_uv storage;
    struct receipt receipt;
    struct loop_watch *watch;
    struct space_watch *space;
    int64_t forgot_told_us, withheld_told_us; /* when each was last logged */
    node_id removed_by[2 * NODES_MAX];        /* who said that this node was removed; 0: free */
    struct refusals refusals;
    uint64_t lies; /* messages that were refused before or above Raft */
    struct amnesia amnesia;
    struct transport *transport;
    struct rnode *rnode;
    struct messages *messages, *raft_messages; /* NULL once the node closes */
    struct forward *forward;
    unsigned closing_parts;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

void node_uv_prepare_process(void)
{
    setenv("UV_THREADPOOL_SIZE", "8", 0);
}

static int64_t now_us(void *ctx)
{
    (void)ctx;
    return clock_now_us();
}

static size_t snapshot_bytes_max(const struct node_uv *n)
{
    return entry_frame_bytes(n->config.fsm.snapshot_bytes_max);
}

static const char *member_address(void *ctx, node_id id)
{
    struct node_uv *n = ctx;
    return n->rnode != NULL ? rnode_address(n->rnode, id) : NULL;
}

static bool perhaps_newer(void *ctx, node_id id)
{
    struct node_uv *n = ctx;
    enum node_standing standing = n->config.standing(n->config.ctx, id);
    return n->rnode != NULL && standing != NODE_REMOVED && rnode_may_not_know(n->rnode, id, standing == NODE_MEMBER);
}

/* The members but for this node. */
static size_t peers(void *ctx, struct rnode_member *out, size_t capacity)
{
    struct node_uv *n = ctx;
    size_t count = rnode_members(n->rnode, out, capacity);
    for (size_t i = 0; i < count; i++)
        if (out[i].id == n->storage.identity.id) {
            memmove(&out[i], &out[i + 1], (count - i - 1) * sizeof out[0]);
            return count - 1;
        }
    return count;
}

/* How many of these members have said, since this process started, that this node was removed. */
static unsigned removers(const struct node_uv *n, const struct rnode_member *members, size_t count)
{
    unsigned said = 0;
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < sizeof n->removed_by / sizeof n->removed_by[0]; k++)
            said += n->removed_by[k] == members[i].id;
    return said;
}

/* A member says that this node was removed. A removed node ends for good, so one member alone is not believed. */
static void on_removed(void *ctx, node_id told_by)
{
    struct node_uv *n = ctx;
    struct rnode_member others[2 * NODES_MAX];
    size_t count = peers(n, others, sizeof others / sizeof others[0]), slot = 0;
    while (n->removed_by[slot] != told_by && n->removed_by[slot] != 0)
        if (++slot == sizeof n->removed_by / sizeof n->removed_by[0])
            return;
    bool news = n->removed_by[slot] == 0;
    n->removed_by[slot] = told_by;
    unsigned said = removers(n, others, count);
    if ((said > 1 && 2 * said > count) || n->config.standing(n->config.ctx, n->storage.identity.id) == NODE_REMOVED)
        n->config.on_removed(n->config.ctx, told_by);
    else if (news)
        log_event(LOG_LEVEL_WARNING, "removal_not_proven",
                  "told_by=%" PRIu64 " said=%u others=%zu waits_for=%s way_out=%s", told_by, said, count,
                  "more than half of the other members, and at least two, to say that this node was removed",
                  "run coordctl members list at another node; if this node is not listed, stop its coordd");
}

static struct messages *connections_for(struct node_uv *n, const struct hello *hello)
{
    return hello->kind == HELLO_RAFT ? n->raft_messages : n->messages;
}

static bool has_room(void *ctx, const struct hello *hello)
{
    return messages_has_room(connections_for(ctx, hello), hello->from);
}

static void on_accepted(void *ctx, const struct hello *hello, struct channel *channel)
{
    messages_accept(connections_for(ctx, hello), hello, channel);
}

static void on_fatal(void *ctx, const char *reason);

/* The directory was wiped or is an old copy, and must not be started from. */
static void on_condemned(void *ctx, const char *reason)
{
    struct node_uv *n = ctx;
    struct error err = ERROR_NONE;
    if (storage_uv_condemn(&n->storage, reason, &err) != STATUS_OK)
        log_event(LOG_LEVEL_ERROR, "condemn_failed", "error=%s",
                  err.text); /* the leader tells it again after the next start */
    on_fatal(n, reason);
}

static bool due(int64_t *told_us)
{
    int64_t now = clock_now_us();
    if (*told_us != 0 && now - *told_us < TOLD_INTERVAL_US)
        return false;
    *told_us = now;
    return true;
}

static void on_forgot(void *ctx, node_id id, uint64_t acknowledged, uint64_t has)
{
    struct node_uv *n = ctx;
    if (!due(&n->forgot_told_us) || n->messages == NULL)
        return;
    bool told = amnesia_tell(&n->amnesia, messages_link(n->messages), id);
    log_event(LOG_LEVEL_ERROR, "member_forgot", "member=%" PRIu64 " acknowledged=%" PRIu64 " has=%" PRIu64 " fix=%s",
              id, acknowledged, has,
              told ? "the member lost entries and is now ignored: run coordd quarantine there, then remove the member "
                     "and add it again"
                   : "the member lost entries and is now ignored, but could not be told: stop its coordd, run coordd "
                     "quarantine there, then remove the member and add it again");
}

static void on_withheld(void *ctx, node_id candidate)
{
    struct node_uv *n = ctx;
    if (due(&n->withheld_told_us))
        log_event(LOG_LEVEL_WARNING, "vote_withheld", "candidate=%" PRIu64 " reason=%s waits_for=%s way_out=%s",
                  candidate, "this node's log is new and the candidate's is not: was it wiped and bootstrapped again?",
                  "a leader that another member elects", "start the other members; else coordd recover");
}

static void on_refused(void *ctx, node_id from, const char *reason)
{
    struct node_uv *n = ctx;
    char peer[REFUSALS_PEER_MAX_BYTES];
    uint64_t count = 0;
    snprintf(peer, sizeof peer, "node %" PRIu64, from);
    if (refusals_note(&n->refusals, clock_now_us(), peer, reason, &count))
        log_event(LOG_LEVEL_ERROR, "raft_message_refused", "node=%" PRIu64 " reason=%s count=%" PRIu64 " fix=%s", from,
                  reason, count,
                  "coordd never sends such a message, so that node's key may be stolen, or a data directory was "
                  "restored (docs/disk.md): lock the node out with "
                  "coordctl members remove");
}

static void on_lie(void *ctx, node_id from, const char *reason)
{
    struct node_uv *n = ctx;
    n->lies++;
    on_refused(n, from, reason);
}

static enum status on_message(void *ctx, const struct message *m, struct error *err)
{
    struct node_uv *n = ctx;
    (void)err;
    if (rnode_address(n->rnode, m->from) == NULL)
        return STATUS_OK; /* no member, or not yet: this node learns of new members through Raft alone */
    if (m->type == MESSAGE_FORWARD_REQUEST || m->type == MESSAGE_FORWARD_ANSWER)
        forward_receive(n->forward, m->from, m->type, m->bytes, m->length);
    else if (m->type == MESSAGE_FORGOT || m->type == MESSAGE_STATEMENT)
        amnesia_receive(&n->amnesia, m->from, m->type, m->bytes, m->length);
    else if (m->type >= MESSAGE_APPLICATION && n->config.on_message != NULL)
        n->config.on_message(n->config.ctx, m->from, m->type, m->bytes, m->length);
    return STATUS_OK;
}

/* ---- the network half of libraft's io ---- */

static struct node_uv *node_of(struct raft_io *io)
{
    return (struct node_uv *)(void *)io; /* the first member */
}

static enum status on_raft_message(void *ctx, const struct message *m, struct error *err)
{
    struct node_uv *n = ctx;
    struct raft_message message;
    if (wire_decode(m->type, m->bytes, m->length, snapshot_bytes_max(n), &message, err) != STATUS_OK)
        return err->status;
    message.server_id = m->from;
    message.server_address = m->address;
    n->io_recv(&n->io, &message);
    return STATUS_OK;
}

/* A message that cannot be sent is lost, and Raft repeats it. Never returns an error: libraft would skip the rest of its step, and free
 * received entries twice. The message is copied or lost when this returns, so `cb`, which only frees it, is called at once. */
static int io_send(struct raft_io *io, struct raft_io_send *request, const struct raft_message *m, raft_io_send_cb cb)
{
    struct node_uv *n = node_of(io);
    enum status status = STATUS_UNREACHABLE;
    size_t length = 0;
    bool can_send = n->raft_messages != NULL && messages_can_send(n->raft_messages, m->server_id) == STATUS_OK;
    uint8_t *bytes = can_send ? wire_encode(m, &length) : NULL;
    if (bytes != NULL)
        status = messages_send(n->raft_messages, m->server_id, (uint8_t)m->type, bytes, length);
    cb(request, status == STATUS_OK ? 0 : RAFT_NOCONNECTION);
    return 0;
}

static int io_start(struct raft_io *io, unsigned tick_ms, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
    struct node_uv *n = node_of(io);
    n->io_recv = recv;
    return n->disk_start(io, tick_ms, tick, recv);
}

/* ---- life ---- */

static void on_leadership(void *ctx, const struct rnode_leadership *now)
{
    struct node_uv *n = ctx;
    log_event(LOG_LEVEL_INFO, "leadership", "role=%s term=%" PRIu64 " leader=%" PRIu64, rnode_role_word(now->role),
              now->term, now->leader);
    if (n->forward != NULL)
        forward_leadership(n->forward, now);
    n->config.on_leadership(n->config.ctx, now);
}

static void on_tick(void *ctx)
{
    struct node_uv *n = ctx;
    if (n->watch != NULL)
        loop_watch_turn(n->watch);
    if (n->closing_parts == 0)
        receipt_tick(&n->receipt, n->config.loop);
    if (n->forward != NULL)
        forward_tick(n->forward);
    if (n->messages != NULL)
        amnesia_tick(&n->amnesia, messages_link(n->messages), clock_now_us());
    if (n->raft_messages != NULL)
        messages_follow_members(n->raft_messages);
    if (n->config.on_tick != NULL)
        n->config.on_tick(n->config.ctx);
}

static void on_fatal(void *ctx, const char *reason)
{
    struct node_uv *n = ctx;
    char text[ERROR_TEXT_MAX + PATH_MAX];
    text_set(text, sizeof text, "%s (directory %s)", reason, n->storage.raft_dir);
    n->config.fatal(n->config.ctx, text);
}

/* Each write of libraft's term or vote is a new version of its metadata. */
static int receipt_on_term(void *ctx, uint64_t term, node_id vote)
{
    struct node_uv *n = ctx;
    return receipt_term(&n->receipt, ++n->storage.metadata.metadata_version, term, vote);
}

static int receipt_on_lower(void *ctx, uint64_t last_index)
{
    struct node_uv *n = ctx;
    return receipt_lower(&n->receipt, last_index);
}

static void receipt_on_stored(void *ctx, uint64_t last_index)
{
    struct node_uv *n = ctx;
    receipt_stored(&n->receipt, last_index);
}

static const struct io_guard_receipt receipt_hooks = { .term = receipt_on_term,
                                                       .lower = receipt_on_lower,
                                                       .stored = receipt_on_stored };

static void on_receipt_failed(void *ctx, const char *reason)
{
    char text[ERROR_TEXT_MAX];
    snprintf(text, sizeof text, "writing the receipt of what this node holds failed: %s", reason);
    on_fatal(ctx, text);
}

/* Brings the receipt up to what libraft wrote just before a crash, before this node talks to any peer. It is written even if it reads the same: after a
 * failed sync it may be only in the page cache. */
static enum status receipt_make(struct node_uv *n, struct error *err)
{
    const struct receipt_content *found = &n->storage.metadata;
    if (receipt_open(&n->receipt, n->storage.receipt_path, on_receipt_failed, n, err) != STATUS_OK)
        return err->status;
    int wrong = receipt_term(&n->receipt, found->metadata_version, found->term, found->vote);
    receipt_stored(&n->receipt, found->last_index);
    return wrong == 0 ? STATUS_OK : error_set(err, STATUS_FAILED, "%s: %s", n->storage.receipt_path, strerror(wrong));
}

static enum status watches_make(struct node_uv *n, struct error *err)
{
    n->watch = loop_watch_create(LOOP_WATCH_PATIENCE_MS, on_fatal, n);
    n->space = space_watch_create(n->config.loop, n->config.data_dir, n->storage.raft_dir, on_fatal, n);
    return n->watch != NULL ? STATUS_OK : error_set(err, STATUS_FAILED, "no thread can be started to watch the loop");
}

static enum status transport_make(struct node_uv *n, struct error *err)
{
    const struct tls_identity *shown = n->config.tls != NULL ? tls_context_identity(n->config.tls) : NULL;
    char text[TLS_IDENTITY_TEXT_MAX_BYTES];
    if (shown != NULL && (shown->kind != TLS_NODE || shown->id != n->storage.identity.id))
        return error_set(err, STATUS_INVALID,
                         "the certificate is that of %s, and this is node %" PRIu64 ": every peer would refuse it",
                         tls_identity_text(shown, text), n->storage.identity.id);
    struct transport_config config = { .loop = n->config.loop,
                                       .resolver = n->config.resolver,
                                       .tls = n->config.tls,
                                       .listen = n->config.listen,
                                       .cluster = n->storage.identity.cluster,
                                       .id = n->storage.identity.id,
                                       .address = n->storage.identity.address,
                                       .ctx = n,
                                       .generation = n->storage.generation.number,
                                       .member_address = member_address,
                                       .perhaps_newer = perhaps_newer,
                                       .has_room = has_room,
                                       .on_accepted = on_accepted };
    n->transport = transport_create(&config, err);
    return n->transport != NULL ? STATUS_OK : err->status;
}

static enum status io_make(struct node_uv *n, struct error *err)
{
    if (storage_io_init(&n->io, &n->no_transport, n->config.loop, n->storage.raft_dir, err) != STATUS_OK)
        return err->status;
    cut_watch_init(&n->cut_watch, &n->io, on_fatal, n);
    n->disk_start = n->io.start;
    n->io.start = io_start;
    n->io.send = io_send;
    return STATUS_OK;
}

static enum status rnode_make(struct node_uv *n, struct error *err)
{
    struct rnode_config config = { .io = &n->io,
                                   .id = n->storage.identity.id,
                                   .address = n->storage.identity.address,
                                   .timing = n->config.timing,
                                   .fsm = n->config.fsm,
                                   .ctx = n,
                                   .on_leadership = on_leadership,
                                   .on_tick = on_tick,
                                   .now_us = now_us,
                                   .fatal = on_fatal,
                                   .on_forgot = on_forgot,
                                   .on_withheld = on_withheld,
                                   .on_refused = on_refused,
                                   .receipt = &receipt_hooks };
    n->rnode = rnode_create(&config, err);
    return n->rnode != NULL ? STATUS_OK : err->status;
}

/* Our own messages have no limit on a burst: every renewal that waits must be proposed before the leader's next tick. */
static void connections_make(struct node_uv *n)
{
    struct messages_config config = { .loop = n->config.loop,
                                      .transport = n->transport,
                                      .kind = HELLO_MESSAGES,
                                      .payload_max_bytes = MESSAGE_MAX_BYTES,
                                      .queue_max_bytes = QUEUE_MAX_BYTES,
                                      .ctx = n,
                                      .members = peers,
                                      .receive = on_message,
                                      .refused = on_lie };
    n->messages = messages_create(&config);
    config.kind = HELLO_RAFT;
    config.payload_max_bytes = WIRE_MAX_BYTES + snapshot_bytes_max(n);
    config.queue_max_bytes = RAFT_QUEUE_MAX_BYTES;
    config.burst_max = RAFT_BURST_MAX;
    config.perhaps_newer = perhaps_newer;
    config.receive = on_raft_message;
    config.removed = on_removed;
    n->raft_messages = messages_create(&config);
    messages_pair(n->messages, n->raft_messages);
}

static void layers_make(struct node_uv *n)
{
    struct amnesia_config amnesia = { .node = n->rnode,
                                      .tls = n->config.tls,
                                      .cluster = n->storage.identity.cluster,
                                      .generation = n->storage.generation.number,
                                      .id = n->storage.identity.id,
                                      .ctx = n,
                                      .condemned = on_condemned,
                                      .refused = on_lie };
    amnesia_init(&n->amnesia, &amnesia);
    struct forward_config forward = { .node = n->rnode,
                                      .id = n->storage.identity.id,
                                      .link = messages_link(n->messages),
                                      .ctx = n->config.ctx,
                                      .now_us = now_us,
                                      .admit = n->config.admit };
    n->forward = forward_create(&forward);
}

struct node_uv *node_uv_create(const struct node_uv_config *config, struct error *err)
{
    ASSERT(config->on_leadership != NULL && config->fatal != NULL && config->standing != NULL);
    ASSERT(config->on_removed != NULL);
    struct node_uv *n = memory_zeroed(sizeof *n);
    n->config = *config;
    if (storage_uv_open(&n->storage, config->data_dir, err) != STATUS_OK) {
        free(n);
        return NULL;
    }
    if (receipt_make(n, err) != STATUS_OK || transport_make(n, err) != STATUS_OK || watches_make(n, err) != STATUS_OK) {
        storage_uv_close(&n->storage);
        free(n);
        return NULL;
    }
    if (io_make(n, err) == STATUS_OK && rnode_make(n, err) == STATUS_OK) {
        connections_make(n);
        layers_make(n);
        return n;
    }
    /* Handles of libraft may be open on the loop; the process is about to end with `err`, so only the lock matters. */
    storage_uv_close(&n->storage);
    return NULL;
}

enum status node_uv_start(struct node_uv *n, struct error *err)
{
    if (transport_listen(n->transport, err) != STATUS_OK)
        return error_wrap(err, "node %" PRIu64, n->storage.identity.id);
    if (rnode_start(n->rnode, err) != STATUS_OK)
        return error_wrap(
            err,
            "node %" PRIu64
            ", directory %s (if the disk is sound and every start fails so: move it away, remove this node from the "
            "cluster and add it under a new id)",
            n->storage.identity.id, TEXT_SHORT(n->storage.raft_dir, 200));
    messages_start(n->raft_messages);
    messages_start(n->messages);
    return STATUS_OK;
}

static void on_part_closed(void *ctx)
{
    struct node_uv *n = ctx;
    if (--n->closing_parts > 0)
        return;
    storage_uv_close(&n->storage);
    n->closed(n->closed_ctx);
}

static void on_rnode_closed(void *ctx)
{
    struct node_uv *n = ctx;
    raft_uv_close(&n->io);
    receipt_close(&n->receipt, n->config.loop, on_part_closed, n);
}

void node_uv_close(struct node_uv *n, void (*closed)(void *ctx), void *ctx)
{
    ASSERT(n->closing_parts == 0);
    loop_watch_destroy(n->watch); /* from here on the time is the supervisor's to watch */
    n->watch = NULL;
    n->closed = closed;
    n->closed_ctx = ctx;
    n->closing_parts = 5;
    space_watch_close(n->space, on_part_closed, n);
    n->space = NULL;
    forward_destroy(n->forward);
    n->forward = NULL;
    messages_close(n->messages, on_part_closed, n);
    messages_close(n->raft_messages, on_part_closed, n);
    n->messages = n->raft_messages = NULL;
    transport_close(n->transport, on_part_closed, n);
    rnode_close(n->rnode, on_rnode_closed, n);
}

void node_uv_destroy(struct node_uv *n)
{
    if (n == NULL)
        return;
    rnode_destroy(n->rnode);
    transport_destroy(n->transport);
    free(n);
}

struct rnode *node_uv_rnode(struct node_uv *n)
{
    return n->rnode;
}

struct forward *node_uv_forward(struct node_uv *n)
{
    return n->forward;
}

const struct message_link *node_uv_link(struct node_uv *n)
{
    return messages_link(n->messages);
}

uint64_t node_uv_cluster(const struct node_uv *n)
{
    return n->storage.identity.cluster;
}

const struct storage_generation *node_uv_generation(const struct node_uv *n)
{
    return &n->storage.generation;
}

node_id node_uv_id(const struct node_uv *n)
{
    return n->storage.identity.id;
}

node_id node_uv_recovered_member(const struct node_uv *n)
{
    node_id id = n->raft_messages != NULL ? messages_recovered_peer(n->raft_messages) : 0;
    return id != 0 && rnode_address(n->rnode, id) != NULL ? id : 0;
}

node_id node_uv_doubled_member(const struct node_uv *n)
{
    return n->messages != NULL ? messages_doubled_peer(n->messages) : 0;
}

struct transport_counters node_uv_counters(const struct node_uv *n)
{
    struct transport_counters c = transport_counters(n->transport);
    c.bad_raft_messages += rnode_counters(n->rnode).messages_refused + n->lies;
    return c;
}

struct space node_uv_space(const struct node_uv *n)
{
    return space_watch_last(n->space);
}
