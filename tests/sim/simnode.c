/* Life of a simulated node, its timers and its messages. */
#include "tests/sim/simnode.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/text.h"

#define WALL_BASE_MS INT64_C(1700000000000)
#define WALL_SKEW_MS 2000    /* wall clocks are never trusted, so they may be wrong */
#define MESSAGE_HEAD_BYTES 2 /* type, sender */
#define CLUSTER_ID 4711

int64_t simnode_now_us(const struct simnode *n)
{
    return sim_clock_now_us(n->world->sim, &n->clock);
}

int64_t simnode_wall_ms(const struct simnode *n)
{
    return WALL_BASE_MS + n->wall_jump_ms + n->world->sim->now_us / SIM_US_PER_MS +
           (int64_t)(n->id * 7919 % (2 * WALL_SKEW_MS)) - WALL_SKEW_MS;
}

struct server *simnode_server(const struct simnode *n, service_id service)
{
    return n->has_servers ? &world_service_at(n->world, service)->servers[n->site] : NULL;
}

bool simnode_leads(const struct simnode *n)
{
    return n->up && !n->fatal && rnode_leadership(n->rnode).role == RNODE_LEADER;
}

/* --- messages --- */

static void on_message(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct simnode *n = receiver;
    const uint8_t *bytes = data;
    const uint8_t *payload = bytes + MESSAGE_HEAD_BYTES;
    node_id sender = bytes[1];

    (void)from; /* two nodes may share a host */
    ASSERT(size_bytes >= MESSAGE_HEAD_BYTES);
    if (!n->up || n->fatal)
        return;
    arena_enter(&n->arena);
    if (bytes[0] >= MESSAGE_APPLICATION)
        node_on_message(&n->node, sender, bytes[0], payload, size_bytes - MESSAGE_HEAD_BYTES);
    else
        forward_receive(n->forward, sender, bytes[0], payload, size_bytes - MESSAGE_HEAD_BYTES);
}

static enum status link_send(void *ctx, node_id to, uint8_t type, const uint8_t *bytes, size_t length)
{
    static uint8_t buffer[MESSAGE_MAX_BYTES + MESSAGE_HEAD_BYTES];
    struct simnode *n = ctx;
    struct simnode *peer;

    if (to == 0 || to > n->world->options.node_count || length > MESSAGE_MAX_BYTES)
        return STATUS_UNREACHABLE;
    peer = n->world->nodes[to - 1];
    if (!peer->up)
        return STATUS_UNREACHABLE;
    buffer[0] = type;
    buffer[1] = (uint8_t)n->id;
    memcpy(buffer + MESSAGE_HEAD_BYTES, bytes, length);
    return net_send(&n->world->net, n->host, peer->host, &peer->process, on_message, peer, buffer,
                    length + MESSAGE_HEAD_BYTES)
               ? STATUS_OK
               : STATUS_UNREACHABLE;
}

static enum status admit(void *ctx, node_id from, uint8_t *bytes, size_t *length, size_t capacity)
{
    struct simnode *n = ctx;
    uint8_t kind = bytes[1];
    bool awaits_clocks = !node_may_stamp(&n->node);
    enum status status = node_admit(&n->node, from, bytes, length, capacity);

    /* Nobody lies here: what is refused is a renewal that was handed on and says something new, or comes from a node that was removed. */
    if (status != STATUS_OK && !awaits_clocks && kind != COMMAND_RENEW && state_member_slot(n->node.state, from) >= 0)
        sim_fail(n->world->sim, "node %u refuses a command of kind %s", n->number, command_word(kind));
    return status;
}

/* --- its turns --- */

static void on_wake(void *ctx)
{
    struct simnode *n = ctx;

    n->wake_due = false;
    if (n->fatal)
        return;
    arena_enter(&n->arena);
    node_turn(&n->node);
}

static void on_tick_after_poll(void *ctx)
{
    struct simnode *n = ctx;

    if (n->fatal)
        return;
    arena_enter(&n->arena);
    simnode_steps_tick(n);
    node_tick(&n->node);
}

static void on_tick(void *ctx)
{
    struct simnode *n = ctx;

    sim_after(n->world->sim, sim_clock_span_us(&n->clock, n->node.config.tick_ms * SIM_US_PER_MS), &n->process, on_tick,
              NULL, n);
    sim_after(n->world->sim, 0, &n->process, on_tick_after_poll, NULL, n);
}

static void on_beat(void *ctx)
{
    struct simnode *n = ctx;

    sim_after(n->world->sim, sim_clock_span_us(&n->clock, n->node.config.beat_ms * SIM_US_PER_MS), &n->process, on_beat,
              NULL, n);
    if (n->fatal)
        return;
    arena_enter(&n->arena);
    node_beat(&n->node);
    if (node_missed_note(&n->node))
        text_set(n->missed_text, sizeof n->missed_text, "%s", n->node.missed_text);
}

/* --- ports --- */

static int64_t port_now_us(void *ctx)
{
    return simnode_now_us(ctx);
}

static int64_t port_wall_ms(void *ctx)
{
    return simnode_wall_ms(ctx);
}

static void port_wake(void *ctx)
{
    struct simnode *n = ctx;

    if (n->wake_due || !n->up)
        return;
    n->wake_due = true;
    sim_after(n->world->sim, 0, &n->process, on_wake, NULL, n);
}

static void port_fatal(void *ctx, bool defect)
{
    struct simnode *n = ctx;

    sim_fail(n->world->sim, "node %u ends at entry %" PRIu64 ": %s", n->number, n->node.state->applied_index,
             defect ? "an invariant is broken" : "it cannot be read");
}

static void port_applied(void *ctx, uint64_t index, const struct command *c, const uint8_t *outcome, size_t length)
{
    struct simnode *n = ctx;

    world_on_applied(n->world, n, index, c, outcome, length);
}

static void port_restored(void *ctx)
{
    struct simnode *n = ctx;

    world_on_restored(n->world, n);
}

/* --- Raft --- */

static void on_leadership(void *ctx, const struct rnode_leadership *now)
{
    struct simnode *n = ctx;
    bool led = n->node.leader.leading;

    forward_leadership(n->forward, now);
    node_on_leadership(&n->node, now);
    if (led != n->node.leader.leading)
        sim_note(n->world->sim, "node %u %s in term %" PRIu64 "%s", n->number, led ? "leads no more" : "leads",
                 now->term, n->node.leader.cold && !led ? " (cold)" : "");
}

static void on_raft_tick(void *ctx)
{
    struct simnode *n = ctx;

    forward_tick(n->forward);
}

static void on_fatal(void *ctx, const char *reason)
{
    struct simnode *n = ctx;

    sim_note(n->world->sim, "node %u fatal: %s", n->number, reason);
    n->fatal = true;
}

static void on_refused(void *ctx, node_id from, const char *reason)
{
    struct simnode *n = ctx;

    sim_fail(n->world->sim, "node %u refuses a message of %" PRIu64 ": %s", n->number, from, reason);
}

static void bootstrap(struct simnode *n)
{
    struct world *w = n->world;
    struct raft_configuration conf;
    struct raft_io *io;

    arena_enter(&n->arena);
    raft_configuration_init(&conf);
    for (unsigned i = 0; i < w->peers.count; i++)
        ASSERT(raft_configuration_add(&conf, w->peers.list[i].id, w->peers.list[i].address, RAFT_VOTER) == 0);
    io = raft_calloc(1, sizeof(*io));
    raft_io_mem_init(io,
                     &(struct raft_io_mem_setup){
                         .sim = w->sim, .disk = &n->disk, .arena = &n->arena, .peers = &w->peers, .self = n->number });
    ASSERT(io->bootstrap(io, &conf) == 0);
    arena_clear(&n->arena);
}

static void start_raft(struct simnode *n)
{
    struct world *w = n->world;
    struct raft_timing timing = raft_timing_of(w->options.profile);
    struct rnode_fsm fsm = node_fsm(&n->node);
    struct error err = ERROR_NONE;

    /* Room for this world's services: the sanitizer would poison 17 MiB for each snapshot. */
    fsm.snapshot_bytes_max = fsm.snapshot_bytes_max / SERVICES_MAX * (w->options.service_count + 16);
    n->io = raft_calloc(1, sizeof(*n->io));
    raft_io_mem_init(n->io, &(struct raft_io_mem_setup){ .sim = w->sim,
                                                         .net = &w->net,
                                                         .disk = &n->disk,
                                                         .arena = &n->arena,
                                                         .clock = &n->clock,
                                                         .peers = &w->peers,
                                                         .self = n->number });
    n->rnode = rnode_create(&(struct rnode_config){ .io = n->io,
                                                    .id = n->id,
                                                    .address = w->peers.list[n->number].address,
                                                    .timing = { .heartbeat_ms = timing.heartbeat_ms,
                                                                .election_ms = timing.election_ms,
                                                                .install_snapshot_ms = 1000,
                                                                .snapshot_threshold = w->options.snapshot_threshold,
                                                                .snapshot_trailing = w->options.snapshot_trailing },
                                                    .fsm = fsm,
                                                    .ctx = n,
                                                    .on_leadership = on_leadership,
                                                    .on_tick = on_raft_tick,
                                                    .now_us = port_now_us,
                                                    .fatal = on_fatal,
                                                    .on_refused = on_refused },
                            &err);
    ASSERT(n->rnode != NULL);
    n->forward = forward_create(&(struct forward_config){
        .node = n->rnode, .id = n->id, .link = &n->link, .ctx = n, .now_us = port_now_us, .admit = admit });
    ASSERT(n->forward != NULL);
    node_connect(&n->node, n->rnode, n->forward, &n->link);
    if (rnode_start(n->rnode, &err) != STATUS_OK)
        sim_fail(w->sim, "node %u does not start: %s", n->number, err.text);
}

/* --- life --- */

struct simnode *simnode_create(struct world *w, unsigned number, site_id site, unsigned host)
{
    struct simnode *n = calloc(1, sizeof(*n));

    ASSERT(n != NULL);
    n->world = w;
    n->number = number;
    n->id = number + 1;
    n->site = site;
    n->host = host;
    n->has_servers = site < w->server_count;
    n->clock.offset_us = sim_between(w->sim, 1, 1000 * (int64_t)SIM_US_PER_S);
    n->clock.rate_ppm = world_draw_ppm(w);
    sim_process_init(&n->process);
    disk_init(&n->disk);
    arena_init(&n->arena);
    n->link = (struct message_link){ .ctx = n, .send = link_send };
    w->peers.list[number] = (struct raft_io_peer){ .id = n->id, .host = host, .process = &n->process };
    snprintf(w->peers.list[number].address, sizeof(w->peers.list[number].address), "node%u", number);
    w->peers.count = number + 1;
    return n;
}

void simnode_destroy(struct simnode *n)
{
    if (n->up)
        simnode_crash(n);
    disk_close(&n->disk);
    free(n->node.state);
    free(n);
}

/* The cluster as each node's file has it. */
static void fill_first(struct simnode *n)
{
    const struct world *w = n->world;

    memset(&n->first, 0, sizeof n->first);
    n->first.cluster_id = CLUSTER_ID;
    n->first.election_ms = raft_timing_of(w->options.profile).election_ms;
    for (unsigned i = 0; i < w->options.node_count; i++) {
        struct member *m = &n->first.members[i];

        m->id = w->nodes[i]->id;
        m->site = w->nodes[i]->site;
        m->witness = !w->nodes[i]->has_servers;
        text_set(m->name, sizeof m->name, "n%u", i);
        text_set(m->address, sizeof m->address, "node%u", i);
    }
    for (unsigned i = 0; i < w->site_count; i++)
        text_set(n->first.sites[i].name, NAME_MAX_BYTES, "site-%c", 'a' + (int)i);
}

static void init_node(struct simnode *n)
{
    const struct world *w = n->world;
    struct node_setup setup = { .self = n->id,
                                .machine = w->options.ladder ? n->host + 1 : 0,
                                .tick_ms = node_tick_ms(w->options.profile),
                                .beat_ms = w->options.timing.probe_interval_ms,
                                .first_token = sim_random(w->sim, UINT64_MAX),
                                .first = &n->first };
    struct node_ports ports = { .ctx = n,
                                .now_us = port_now_us,
                                .wall_ms = port_wall_ms,
                                .wake = port_wake,
                                .fatal = port_fatal,
                                .look = simnode_look,
                                .begin = simnode_begin,
                                .cancel = simnode_cancel,
                                .applied = port_applied,
                                .restored = port_restored };

    fill_first(n);
    text_set(setup.name, sizeof setup.name, "n%u", n->number);
    text_set(setup.site, sizeof setup.site, "site-%c", 'a' + n->site);
    simnode_guard_ports(&ports);
    free(n->node.state);
    memset(&n->node, 0, sizeof n->node);
    node_init(&n->node, &setup, &ports);
    text_set(n->node.missed_text, sizeof n->node.missed_text, "%s", n->missed_text);
}

void simnode_start(struct simnode *n)
{
    struct sim *s = n->world->sim;

    ASSERT(!n->up);
    if (n->wiped)
        return;
    if (n->disk.term == 0)
        bootstrap(n);
    sim_note(s, "node %u starts", n->number);
    n->up = true;
    n->fatal = false;
    n->wake_due = false;
    arena_enter(&n->arena);
    init_node(n);
    simnode_watch_start(n);
    start_raft(n);
    sim_after(s, sim_between(s, 0, n->node.config.tick_ms * SIM_US_PER_MS), &n->process, on_tick, NULL, n);
    sim_after(s, sim_between(s, 0, n->node.config.beat_ms * SIM_US_PER_MS), &n->process, on_beat, NULL, n);
}

static void on_closed(void *ctx)
{
    (void)ctx;
}

void simnode_crash(struct simnode *n)
{
    ASSERT(n->up);
    sim_note(n->world->sim, "node %u crashes", n->number);
    arena_enter(&n->arena);
    n->up = false;
    if (n->unnoticed.until_us != INT64_MAX)
        n->unnoticed = (struct span){ n->world->sim->now_us, INT64_MAX };
    node_close(&n->node);
    raft_io_mem_crash(n->io);
    forward_destroy(n->forward);
    rnode_close(n->rnode, on_closed, n);
    rnode_destroy(n->rnode);
    node_disconnect(&n->node);
    while (!node_idle(&n->node))
        node_turn(&n->node); /* frees what was under way, and does nothing */
    sim_process_end(n->world->sim, &n->process);
    arena_clear(&n->arena);
    n->rnode = NULL;
    n->forward = NULL;
    n->io = NULL;
}

void simnode_wipe(struct simnode *n)
{
    sim_note(n->world->sim, "node %u loses its data directory", n->number);
    if (n->up)
        simnode_crash(n);
    n->wiped = true;
    disk_close(&n->disk);
}

void simnode_pause(struct simnode *n)
{
    sim_note(n->world->sim, "node %u is paused", n->number);
    sim_process_pause(&n->process);
}

void simnode_resume(struct simnode *n)
{
    sim_note(n->world->sim, "node %u goes on", n->number);
    sim_process_resume(n->world->sim, &n->process);
}
