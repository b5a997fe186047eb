/* What a simulated node sees: looks at every server over the network, with a timeout, where coordd has probe/. The product's core/sight judges
 * the results. */
#include "tests/sim/simnode.h"

#include <string.h>

#include "base/check.h"
#include "base/text.h"

struct look_request {
    unsigned node;
    uint32_t node_life;
    service_id service;
    unsigned site;
    uint16_t port;
    uint64_t number;
    bool canary;
    bool refused; /* answered by the host: nobody listens */
    int64_t wall_ms;
    epoch_t epoch;
    uint32_t session; /* as in struct watch */
};

struct look_reply {
    struct look_request request;
    struct postgres_view view;
    enum probe_outcome fresh, read, canary;
    uint32_t session;
    bool application, put_off;
};

struct look_timeout {
    struct watch *watch;
    uint64_t number;
};

static const struct service *service_of(const struct watch *watch)
{
    const struct service *svc = &watch->node->node.state->services[watch->service];

    return svc->present && service_config_site(&svc->config, watch->sight.site) != NULL ? svc : NULL;
}

static struct watch *watch_of(const struct simnode *n, service_id service, site_id site)
{
    return &n->watches[service * n->world->server_count + site];
}

bool simnode_has_session(const struct simnode *n, const struct server *s)
{
    return watch_of(n, s->service->number, s->site)->session == s->process.life + 1;
}

bool simnode_look(void *ctx, service_id service, site_id site, struct node_look *out)
{
    const struct watch *watch = watch_of(ctx, service, site);

    *out = node_look_of(&watch->node->node, &watch->sight, watch->config_version);
    return true;
}

static struct look_slot *slot_of(struct watch *watch, uint64_t number)
{
    struct look_slot *slot = &watch->slots[number % LOOKS_IN_FLIGHT];

    return slot->open && slot->number == number ? slot : NULL;
}

static void follow_primary(struct simnode *n, service_id service, site_id primary)
{
    if (n->shared[service].primary == primary)
        return;
    sight_shared_init(&n->shared[service], primary);
    for (site_id site = 0; site < n->world->server_count; site++)
        sight_primary_changed(&watch_of(n, service, site)->sight);
}

static bool take(struct watch *watch, struct look_begun begun, enum look look, enum probe_outcome outcome,
                 const struct postgres_view *view)
{
    begun.look = look;
    return sight_take(&watch->sight, service_of(watch), &begun,
                      &(struct probe_result){ .outcome = outcome, .view = *view }, simnode_wall_ms(watch->node));
}

/* One request stands for all kinds of look. `reply` NULL: the connection was refused, or no answer came in time. */
static void look_ended(struct watch *watch, struct look_slot *slot, const struct look_reply *reply)
{
    static const struct look_reply failure = { .fresh = PROBE_FAILED, .read = PROBE_FAILED, .canary = PROBE_FAILED };
    struct simnode *n = watch->node;
    const struct service *svc = service_of(watch);
    bool wrote = false;

    slot->open = false;
    if (svc == NULL || n->fatal)
        return;
    arena_enter(&n->arena);
    reply = reply != NULL ? reply : &failure;
    follow_primary(n, watch->service, svc->primary);
    if (reply->put_off) {
        struct probe_result result = { .outcome = PROBE_NEUTRAL, .put_off = true, .view.reached = true };

        for (slot->begun.look = 0; slot->begun.look < LOOK_COUNT; slot->begun.look++)
            if (slot->begun.look != LOOK_TCP && slot->begun.look != LOOK_HTTP)
                (void)sight_take(&watch->sight, svc, &slot->begun, &result, simnode_wall_ms(n));
        node_look_changed(&n->node, watch->service, watch->sight.site);
        return;
    }
    watch->session = reply->session;
    if (reply->read == PROBE_OK)
        node_saw_server(&n->node, watch->service, watch->sight.site, reply->view.instance);
    take(watch, slot->begun, LOOK_READ_FRESH, reply->fresh, &reply->view);
    if (slot->canary) {
        wrote = take(watch, slot->begun, LOOK_CANARY, reply->canary, &reply->view) && reply->canary == PROBE_OK;
        take(watch, slot->begun, LOOK_HTTP, reply->application ? PROBE_OK : PROBE_FAILED, &reply->view);
    }
    take(watch, slot->begun, LOOK_READ_PERSISTENT, reply->read, &reply->view);
    if (wrote)
        node_saw_write(&n->node, watch->service, watch->sight.site, slot->begun.epoch, slot->begun.looked_index);
    node_look_changed(&n->node, watch->service, watch->sight.site);
}

static void on_look_timeout(void *ctx)
{
    struct look_timeout *timeout = ctx;
    struct look_slot *slot = slot_of(timeout->watch, timeout->number);

    if (slot != NULL)
        look_ended(timeout->watch, slot, NULL);
    raft_free(timeout);
}

static void on_reply(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct simnode *n = receiver;
    const struct look_reply *reply = data;
    struct watch *watch;
    struct look_slot *slot;

    (void)from;
    (void)size_bytes;
    if (!n->up)
        return;
    watch = watch_of(n, reply->request.service, (site_id)reply->request.site);
    slot = slot_of(watch, reply->request.number);
    if (slot != NULL)
        look_ended(watch, slot, reply->request.refused ? NULL : reply);
}

/* Its commits wait for a standby, and that one is not connected. */
static bool misses_standby(const struct server *s)
{
    const struct server *partner = world_server(s->service, s->slot.site);

    return s->partner.required && !s->in_recovery &&
           (partner == NULL || partner->upstream != s->site || partner->lacks_slot || !server_streams(partner));
}

/* What a new connection meets. */
static enum probe_outcome log_in(const struct server *s, struct postgres_view *view)
{
    const char *sqlstate = s->starting ? "57P03" : s->refuses_probes ? "28P01" : s->is_full ? "53300" : "";

    text_set(view->sqlstate, sizeof view->sqlstate, "%s", sqlstate);
    if (s->starting || (sqlstate[0] == '\0' && s->logins_hang))
        return PROBE_FAILED;
    return sqlstate[0] == '\0' ? PROBE_OK : PROBE_NEUTRAL;
}

static enum probe_outcome write_canary(struct server *s, struct look_reply *reply)
{
    if (server_write(s)) {
        s->wal.canary_ms[reply->request.node] = reply->request.wall_ms;
        s->wal.canary_epoch = reply->request.epoch;
        return PROBE_OK;
    }
    if (s->read_only)
        text_set(reply->view.sqlstate, sizeof reply->view.sqlstate, "25006");
    else if (server_passes(s))
        return PROBE_FAILED; /* its commit hangs */
    reply->view.guard_closed = !s->read_only;
    return PROBE_NEUTRAL;
}

static void on_request(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct server *s = receiver;
    struct look_reply reply = { .request = *(const struct look_request *)data };
    struct simnode *n = s->world->nodes[reply.request.node];
    bool has_session = reply.request.session == s->process.life + 1 && !s->refuses_probes;

    (void)from;
    ASSERT(size_bytes == sizeof(struct look_request));
    reply.application = s->application;
    reply.put_off = s->logins_wait;
    reply.view = (struct postgres_view){
        .in_recovery = s->in_recovery,
        .received_lsn = s->in_recovery ? s->wal.lsn : 0,
        .replayed_lsn = s->in_recovery ? server_replayed(s)->lsn : 0,
        .streamed_lsn = s->in_recovery ? s->streamed_lsn : 0,
        .current_lsn = !s->in_recovery && s->world->options.tells_position ? s->wal.lsn : 0,
        .received_timeline = server_streams(s) ? s->wal.timeline : 0,
        .receiver_streaming = server_streams(s),
        .misses_standby = misses_standby(s),
        .canary_own_written_ms = server_replayed(s)->canary_ms[reply.request.node],
        .canary_epoch = s->in_recovery || reply.request.canary ? 0 : s->wal.canary_epoch,
        .timeline = s->in_recovery ? 0 : s->wal.timeline,
        .system_identifier = s->system,
        .instance = s->unguarded ? 0 : s->guard.instance,
        .glass_timeline =
            s->guard.break_glass && !s->hides_glass && !s->unguarded && !s->in_recovery ? s->wal.timeline : 0,
        .reached = true
    };
    reply.fresh = log_in(s, &reply.view);
    reply.canary = reply.read = has_session ? PROBE_OK : reply.fresh;
    reply.session = reply.read == PROBE_OK ? s->process.life + 1 : 0;
    if (reply.read == PROBE_OK && reply.request.canary && !reply.put_off)
        reply.canary = write_canary(s, &reply);
    if (reply.view.receiver_streaming) {
        text_set(reply.view.sender_host, sizeof reply.view.sender_host, "host-%u", s->upstream);
        reply.view.sender_port = s->service->servers[s->upstream].port;
    }
    if (n->process.life == reply.request.node_life)
        (void)net_send(&s->world->net, s->host, n->host, &n->process, on_reply, n, &reply, sizeof(reply));
}

static bool served(const struct server *s, uint16_t port)
{
    return s->running && s->port == port;
}

/* The host answers for a server that does not run, or not there. */
static void on_request_unserved(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct server *s = receiver;
    struct look_reply reply = { .request = *(const struct look_request *)data };
    struct simnode *n = s->world->nodes[reply.request.node];

    (void)from;
    (void)size_bytes;
    reply.request.refused = true;
    if (n->process.life == reply.request.node_life && !served(s, reply.request.port) && !s->host_dead)
        (void)net_send(&s->world->net, s->host, n->host, &n->process, on_reply, n, &reply, sizeof(reply));
}

static void look_begin(struct watch *watch, const struct service *svc)
{
    struct simnode *n = watch->node;
    struct world *w = n->world;
    struct server *s = world_service_at(w, watch->service)->servers[watch->sight.site].at_address;
    struct look_slot *slot = &watch->slots[watch->next_number % LOOKS_IN_FLIGHT];
    struct look_request q = { .node = n->number,
                              .node_life = n->process.life,
                              .service = watch->service,
                              .site = watch->sight.site,
                              .port = service_config_site(&svc->config, watch->sight.site)->port,
                              .number = watch->next_number++,
                              .canary = svc->primary == watch->sight.site,
                              .wall_ms = simnode_wall_ms(n),
                              .epoch = svc->lease.epoch,
                              .session = watch->session };
    struct look_timeout *timeout = raft_malloc(sizeof(*timeout));

    follow_primary(n, watch->service, svc->primary);
    if (watch->port != q.port)
        sight_init(&watch->sight, watch->sight.shared, watch->sight.site);
    watch->port = q.port;
    watch->config_version = n->node.state->config_version;
    *slot = (struct look_slot){ .number = q.number,
                                .open = true,
                                .begun = { .looked_index = n->node.state->applied_index,
                                           .epoch = svc->lease.epoch,
                                           .wall_ms = q.wall_ms,
                                           .begun_us = simnode_now_us(n) },
                                .canary = q.canary };
    *timeout = (struct look_timeout){ .watch = watch, .number = q.number };
    sim_after(w->sim, sim_clock_span_us(&n->clock, (int64_t)svc->config.timing.probe_timeout_ms * SIM_US_PER_MS),
              &n->process, on_look_timeout, NULL, timeout);
    if (s->firewalled && s->host != n->host)
        return; /* on_look_timeout continues */
    if (served(s, q.port))
        (void)net_send(&w->net, n->host, s->host, &s->process, on_request, s, &q, sizeof(q));
    else
        (void)net_send(&w->net, n->host, s->host, NULL, on_request_unserved, s, &q, sizeof(q));
}

static void on_look_due(void *ctx)
{
    struct watch *watch = ctx;
    struct simnode *n = watch->node;
    const struct service *svc = service_of(watch);
    int64_t interval_us = (int64_t)n->world->options.timing.probe_interval_ms * SIM_US_PER_MS;

    arena_enter(&n->arena);
    if (svc == NULL) /* a site that is added again gets new probes */
        sight_init(&watch->sight, watch->sight.shared, watch->sight.site);
    else if (!n->fatal && !world_service_at(n->world, watch->service)->servers[watch->sight.site].unresolved)
        look_begin(watch, svc);
    sim_after(n->world->sim, sim_clock_span_us(&n->clock, interval_us), &n->process, on_look_due, NULL, watch);
}

void simnode_watch_start(struct simnode *n)
{
    struct world *w = n->world;
    int64_t interval_us = (int64_t)w->options.timing.probe_interval_ms * SIM_US_PER_MS;
    unsigned count = w->service_count + (w->options.removals ? WORLD_REMOVALS_MAX : 0);

    n->watches = raft_calloc((size_t)count * w->server_count, sizeof(struct watch));
    n->shared = raft_calloc(count, sizeof(struct sight_shared));
    for (unsigned i = 0; i < count; i++) {
        sight_shared_init(&n->shared[i], SITE_NONE);
        for (unsigned j = 0; j < w->server_count; j++) {
            struct watch *watch = watch_of(n, (service_id)i, (site_id)j);
            watch->node = n;
            watch->service = (service_id)i;
            sight_init(&watch->sight, &n->shared[i], (site_id)j);
            sim_after(w->sim, sim_between(w->sim, 0, interval_us), &n->process, on_look_due, NULL, watch);
        }
    }
}
