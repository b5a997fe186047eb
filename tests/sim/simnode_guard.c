/* The guards beside a simulated node, by requests over its host's own network. They reach the server in the order in which they were sent, also across lives of
 * the node. */
#include "tests/sim/simnode.h"

#include "base/check.h"

/* each time a silent server is asked: it starts, or its disk is full, or somebody else was faster */
#define RESTART_PPM 500000

#define REJOIN_PPM 800000
#define ORDER_LOST_PPM 400000

enum guard_request_kind { REQUEST_STATUS, REQUEST_OPEN, REQUEST_BYPASS, REQUEST_CLOSE, REQUEST_PARTNER };

struct guard_request {
    enum guard_request_kind kind;
    unsigned node;
    uint32_t node_life;
    service_id service;
    uint64_t token;
    instance_id instance;
    epoch_t epoch;
    int64_t t0_us;
    uint32_t hold_ms;
    uint64_t order;
    site_id site;
    bool on;
};

struct guard_reply {
    service_id service;
    uint64_t token;
    bool known;
    struct holder_guard guard;
};

static void on_reply(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct simnode *n = receiver;
    const struct guard_reply *reply = data;

    (void)from;
    (void)size_bytes;
    if (!n->up || n->fatal)
        return;
    arena_enter(&n->arena);
    holder_on_guard(&n->node.holder, n->node.state, reply->service, reply->token, reply->known ? &reply->guard : NULL);
}

static void answer_status(struct server *s, struct simnode *n, const struct guard_request *q)
{
    struct guard_reply reply = { .service = q->service, .token = q->token, .known = s->running };

    reply.guard = (struct holder_guard){ .instance = s->guard.instance,
                                         .directory = server_directory(s),
                                         .now_us = server_now_us(s),
                                         .enforcing = !s->guard.bypass && !s->guard.break_glass,
                                         .bypass = s->guard.bypass || s->guard.break_glass,
                                         .leased = server_now_us(s) < s->guard.deadline_us,
                                         .in_recovery = s->in_recovery || s->replaying,
                                         .holding = { .system = s->system,
                                                      .timeline = s->wal.timeline,
                                                      .in_recovery = s->in_recovery || s->replaying,
                                                      .lsn = s->replaying ? 1 : server_tell_lsn(s) },
                                         .replayed = { s->system, s->promoted_at.timeline, false, s->promoted_at.lsn },
                                         .end_lsn = s->replaying ? 1 : s->wal.lsn,
                                         .partner = guard_partner_look(s),
                                         .obstacle = OBSTACLE_NONE,
                                         .login = s->refuses_steps ? OBSTACLE_LOGIN : OBSTACLE_NONE,
                                         .closed_epoch = s->guard.closed_epoch };
    if (n->process.life == q->node_life)
        (void)net_send(&n->world->net, s->host, n->host, &n->process, on_reply, n, &reply, sizeof(reply));
}

static void on_request(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct server *s = receiver;
    const struct guard_request *q = data;
    struct simnode *n = s->world->nodes[q->node];

    (void)from;
    ASSERT(size_bytes == sizeof(*q));
    if (s->unguarded)
        return;
    switch (q->kind) {
    case REQUEST_STATUS:
        answer_status(s, n, q);
        return;
    case REQUEST_OPEN:
        (void)guard_open(s, q->instance, q->epoch, q->t0_us, q->hold_ms);
        return;
    case REQUEST_BYPASS:
        if (guard_bypass(s, q->on, q->instance, q->epoch))
            sim_note(s->world->sim, "server %u of service %u: bypass %s", s->site, q->service, q->on ? "on" : "off");
        return;
    case REQUEST_PARTNER:
        if (!s->world->options.leaders_only && sim_chance(s->world->sim, ORDER_LOST_PPM))
            sim_note(s->world->sim, "server %u of service %u: a partner order is lost", s->site, q->service);
        else
            guard_partner_order(s, q->instance, q->order, q->site, q->on);
        return;
    case REQUEST_CLOSE:
        (void)guard_close(s, q->epoch);
        return;
    }
}

static void send_request(struct simnode *n, struct guard_request *q)
{
    struct server *s = simnode_server(n, q->service);

    q->node = n->number;
    q->node_life = n->process.life;
    if (s->running && !s->unguarded)
        (void)net_send(&n->world->net, n->host, s->host, &s->process, on_request, s, q, sizeof(*q));
    else if (q->kind == REQUEST_STATUS) /* nobody listens */
        (void)net_send(&n->world->net, n->host, n->host, &n->process, on_reply, n,
                       &(struct guard_reply){ .service = q->service, .token = q->token }, sizeof(struct guard_reply));
}

static void port_status(void *ctx, service_id service, uint64_t token)
{
    send_request(ctx, &(struct guard_request){ .kind = REQUEST_STATUS, .service = service, .token = token });
}

static void port_open(void *ctx, service_id service, instance_id instance, epoch_t epoch, int64_t t0_us,
                      uint32_t hold_ms)
{
    struct simnode *n = ctx;

    if (!n->node.holder.services[service].on_promises)
        world_on_opened(simnode_server(n, service), instance, t0_us);
    send_request(ctx, &(struct guard_request){ .kind = REQUEST_OPEN,
                                               .service = service,
                                               .instance = instance,
                                               .epoch = epoch,
                                               .t0_us = t0_us,
                                               .hold_ms = hold_ms });
}

static void port_bypass(void *ctx, service_id service, bool on, instance_id instance, epoch_t epoch)
{
    send_request(ctx, &(struct guard_request){
                          .kind = REQUEST_BYPASS, .service = service, .on = on, .instance = instance, .epoch = epoch });
}

static void port_close(void *ctx, service_id service, epoch_t epoch)
{
    send_request(ctx, &(struct guard_request){ .kind = REQUEST_CLOSE, .service = service, .epoch = epoch });
}

static void port_partner(void *ctx, service_id service, instance_id instance, uint64_t order, site_id site,
                         bool required)
{
    send_request(ctx, &(struct guard_request){ .kind = REQUEST_PARTNER,
                                               .service = service,
                                               .instance = instance,
                                               .order = order,
                                               .site = site,
                                               .on = required });
}

/* A server that is kept off counts as one that a person has shut down. */
static struct directory_signs signs_of(const struct server *s)
{
    return (struct directory_signs){ .standby = s->in_recovery,
                                     .broke_off = !s->running && !s->ended && !s->switched_off,
                                     .glass_broken = s->glass_file || s->guard.break_glass,
                                     .rejoining = s->half_written };
}

static bool starts(const struct server *s, bool primary)
{
    const struct directory_signs signs = signs_of(s);

    return !s->running && !s->host_dead && !s->switched_off && directory_start(&signs, primary) == START_DUE;
}

struct restart {
    struct simnode *node;
    service_id service;
    bool primary;
};

/* What lies there may have changed since it was looked at, and so may what the node knows. */
static void on_restart(void *ctx)
{
    const struct restart *r = ctx;
    struct server *s = simnode_server(r->node, r->service);

    if (starts(s, r->primary)) {
        server_start(s);
        arena_enter(&r->node->arena);
        node_server_started(&r->node->node, r->service);
    }
    sim_free(ctx);
}

static void port_restart(void *ctx, service_id service, bool primary, bool own_shutdown)
{
    struct simnode *n = ctx;
    struct server *s = simnode_server(n, service);
    struct restart *r;

    (void)own_shutdown; /* a shutdown takes no time here */
    node_server_glass(&n->node, service, s->glass_file, s->glass_file ? s->wal.timeline : 0);
    if (!starts(s, primary) || !sim_chance(n->world->sim, RESTART_PPM))
        return;
    r = sim_alloc(sizeof *r);
    *r = (struct restart){ n, service, primary };
    sim_after(n->world->sim, sim_between(n->world->sim, 100 * SIM_US_PER_MS, 3 * SIM_US_PER_S), &n->process, on_restart,
              sim_free, r);
}

struct rejoin {
    struct simnode *node;
    service_id service;
    site_id primary;
    enum rejoin_scope scope;
};

static struct rejoin *rejoin_later(struct simnode *n, service_id service, int64_t most_ms, sim_fn then)
{
    struct rejoin *r = sim_alloc(sizeof *r);

    *r = (struct rejoin){ n, service, n->node.state->services[service].primary, REJOIN_OLD_PRIMARY };
    sim_after(n->world->sim, sim_between(n->world->sim, 1, most_ms) * SIM_US_PER_MS, &n->process, then, sim_free, r);
    return r;
}

static void on_is_old(void *ctx)
{
    const struct rejoin *r = ctx;
    const struct server *s = simnode_server(r->node, r->service);
    const struct directory_signs signs = signs_of(s);

    arena_enter(&r->node->arena);
    node_server_is_old(&r->node->node, r->service,
                       !s->host_dead && directory_may_be_rewritten(&signs, s->running, r->scope),
                       s->half_written ? 0 : server_directory(s));
    sim_free(ctx);
}

static bool port_rejoins(void *ctx, service_id service)
{
    const struct simnode *n = ctx;

    (void)service;
    return n->has_servers && !n->world->options.no_rejoin;
}

static void port_is_old(void *ctx, service_id service, enum rejoin_scope scope)
{
    struct simnode *n = ctx;

    if (n->world->options.no_rejoin)
        node_server_is_old(&n->node, service, false, 0);
    else
        rejoin_later(n, service, 50, on_is_old)->scope = scope;
}

/* coord-rejoin refuses a server that may be the newer one (ask_primary in postgres/rejoin.sh). */
static bool may_be_newer(const struct server *s, const struct server *primary)
{
    return !s->half_written && s->wal.timeline > primary->wal.timeline;
}

static void on_rejoined(void *ctx)
{
    const struct rejoin *r = ctx;
    struct server *s = simnode_server(r->node, r->service);
    const struct server *primary = &s->service->servers[r->primary];
    bool done = primary->running && !primary->in_recovery && !primary->process.paused && !s->host_dead &&
                !may_be_newer(s, primary) && (s->world->faults_last || sim_chance(s->world->sim, REJOIN_PPM));

    if (done && !s->running && !s->half_written)
        server_follow(s, r->primary);
    else if (done && s->in_recovery && !s->half_written)
        server_point_at(s, r->primary);
    else if (done)
        server_rebuild(s, primary);
    arena_enter(&r->node->arena);
    node_server_rejoined(&r->node->node, r->service, done);
    sim_free(ctx);
}

static void port_rejoin(void *ctx, service_id service, const struct site_config *primary)
{
    struct simnode *n = ctx;
    struct server *s = simnode_server(n, service);
    site_id to = rejoin_later(n, service, 8000, on_rejoined)->primary;

    (void)primary;
    if (may_be_newer(s, &s->service->servers[to]))
        return;
    if (s->ended && server_follows(s, &s->service->servers[to].wal))
        return; /* it has nothing of its own, and stays as it is */
    if (s->running && s->in_recovery &&
        (server_follows(s, &s->service->servers[to].wal) || s->service->servers[to].guard.epoch == 0))
        return; /* a standby is rewritten only when it has parted, and a primary without a lease does not tell it its history */
    world_on_rewritten(s, to);
    if (s->running)
        server_kill(s);
    s->half_written = true;
}

/* A rejoin here ends within seconds, and one that ends well although it was cancelled is the harder case. */
static void port_rejoin_cancel(void *ctx, service_id service)
{
    (void)ctx;
    (void)service;
}

static bool guarded(void *ctx, service_id service)
{
    const struct simnode *n = ctx;

    (void)service;
    return n->has_servers;
}

static bool glass_found(void *ctx, service_id service)
{
    return simnode_server(ctx, service)->glass_file;
}

void simnode_guard_ports(struct node_ports *ports)
{
    ports->guarded = guarded;
    ports->glass_found = glass_found;
    ports->guard = (struct guard_ops){ ports->ctx, port_status, port_open, port_bypass, port_close, port_partner };
    ports->restart = port_restart;
    ports->rejoins = port_rejoins;
    ports->is_old = port_is_old;
    ports->rejoin = port_rejoin;
    ports->rejoin_cancel = port_rejoin_cancel;
}
