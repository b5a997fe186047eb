/* What a simulated node sees: looks at every server over the network, with a timeout, as probe/prober does. The observers are the real ones
 * (core/opinion). */
#include "tests/sim/simnode.h"

#include <string.h>

#include "base/check.h"

#define STREAMING_US (2 * SIM_US_PER_S) /* a receiver that got nothing for so long is not connected */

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
};

struct look_reply {
    struct look_request request;
    enum role role;
    bool streaming;
    bool application;
    enum look_outcome canary;
    int64_t canary_seen_ms;
};

struct look_timeout {
    struct watch *watch;
    uint64_t number;
};

static const struct service *service_of(const struct simnode *n, service_id service)
{
    const struct service *svc = &n->node.state->services[service];

    return svc->present ? svc : NULL;
}

static struct watch *watch_of(const struct simnode *n, service_id service, site_id site)
{
    return &n->watches[service * n->world->server_count + site];
}

bool simnode_look(void *ctx, service_id service, site_id site, struct node_look *out)
{
    const struct watch *watch = watch_of(ctx, service, site);

    *out = (struct node_look){ .opinion = observer_opinion(&watch->observer),
                               .measured = observer_measured(&watch->observer),
                               .config_version = watch->config_version };
    return true;
}

static struct look_slot *slot_of(struct watch *watch, uint64_t number)
{
    struct look_slot *slot = &watch->slots[number % LOOKS_IN_FLIGHT];

    return slot->open && slot->number == number ? slot : NULL;
}

static void look_failed(struct simnode *n, const struct service *svc, struct watch *watch, bool canary)
{
    struct observer *o = &watch->observer;
    const struct timing *t = &svc->config.timing;

    observer_look(o, LOOK_READ_FRESH, LOOK_FAILED, t);
    observer_look(o, LOOK_READ_PERSISTENT, LOOK_FAILED, t);
    observer_look(o, LOOK_TCP, LOOK_FAILED, t);
    if (canary)
        observer_look(o, LOOK_CANARY, LOOK_FAILED, t);
    if (svc->primary == watch->site)
        observer_look(o, LOOK_HTTP, LOOK_FAILED, t);
    node_look_changed(&n->node, watch->service, watch->site);
}

/* Still, when a look ends: nobody looks at a canary of a standby again. */
static bool at_primary(const struct watch *watch)
{
    return watch->primary == watch->site;
}

static void on_look_timeout(void *ctx)
{
    struct look_timeout *timeout = ctx;
    struct watch *watch = timeout->watch;
    struct simnode *n = watch->node;
    struct look_slot *slot = slot_of(watch, timeout->number);
    const struct service *svc = service_of(n, watch->service);

    if (slot != NULL) {
        slot->open = false;
        arena_enter(&n->arena);
        if (svc != NULL && !n->fatal)
            look_failed(n, svc, watch, slot->canary && at_primary(watch));
    }
    raft_free(timeout);
}

static void on_reply(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct simnode *n = receiver;
    const struct look_reply *reply = data;
    site_id site = (site_id)reply->request.site;
    struct watch *watch;
    struct look_slot *slot;
    const struct service *svc;
    const struct timing *t;
    int64_t written_ms = -1;

    (void)from;
    (void)size_bytes;
    if (!n->up || n->fatal)
        return;
    watch = watch_of(n, reply->request.service, site);
    slot = slot_of(watch, reply->request.number);
    svc = service_of(n, watch->service);
    if (slot == NULL || svc == NULL)
        return;
    arena_enter(&n->arena);
    slot->open = false;
    if (reply->request.refused) {
        look_failed(n, svc, watch, slot->canary && at_primary(watch));
        return;
    }
    t = &svc->config.timing;
    observer_look(&watch->observer, LOOK_READ_FRESH, LOOK_OK, t);
    observer_look(&watch->observer, LOOK_READ_PERSISTENT, LOOK_OK, t);
    observer_look(&watch->observer, LOOK_TCP, LOOK_OK, t);
    if (slot->canary && at_primary(watch))
        observer_look(&watch->observer, LOOK_CANARY, reply->canary, t);
    if (svc->primary == site)
        observer_look(&watch->observer, LOOK_HTTP, reply->application ? LOOK_OK : LOOK_FAILED, t);
    if (slot->canary && reply->canary == LOOK_OK) {
        watch->canary_written_ms = reply->request.wall_ms;
        node_saw_write(&n->node, watch->service, site, slot->epoch, slot->looked_index);
    }
    if (svc->primary < n->world->server_count)
        written_ms = watch_of(n, watch->service, svc->primary)->canary_written_ms;
    /* Bytes are not measured here, so every gap reaches the check before PROMOTE, as a sudden one would. */
    observer_read(&watch->observer,
                  &(struct server_read){ reply->role, reply->streaming, reply->canary_seen_ms, written_ms, 0 },
                  &svc->config);
    node_look_changed(&n->node, watch->service, watch->site);
}

static void on_request(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct server *s = receiver;
    struct look_reply reply = { .request = *(const struct look_request *)data };
    struct simnode *n = s->world->nodes[reply.request.node];

    (void)from;
    ASSERT(size_bytes == sizeof(struct look_request));
    reply.role = s->in_recovery ? ROLE_STANDBY : ROLE_PRIMARY;
    reply.streaming = s->in_recovery && s->streamed_us != INT64_MIN && server_now_us(s) - s->streamed_us < STREAMING_US;
    reply.application = s->application;
    reply.canary = LOOK_NEUTRAL;
    if (reply.request.canary && !s->in_recovery) {
        if (server_write(s)) {
            s->wal.canary_ms[reply.request.node] = reply.request.wall_ms;
            reply.canary = LOOK_OK;
        }
    }
    reply.canary_seen_ms = s->wal.canary_ms[reply.request.node];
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
    struct server *s = &w->services[watch->service].servers[watch->site];
    struct look_slot *slot = &watch->slots[watch->next_number % LOOKS_IN_FLIGHT];
    struct look_request q = { .node = n->number,
                              .node_life = n->process.life,
                              .service = watch->service,
                              .site = watch->site,
                              .port = service_config_site(&svc->config, watch->site)->port,
                              .number = watch->next_number++,
                              .canary = svc->primary == watch->site,
                              .wall_ms = simnode_wall_ms(n) };
    struct look_timeout *timeout = raft_malloc(sizeof(*timeout));

    if (watch->primary != svc->primary) {
        watch->primary = svc->primary;
        observer_forget(&watch->observer, LOOK_CANARY);
        observer_forget(&watch->observer, LOOK_HTTP);
        watch->canary_written_ms = -1;
    }
    if (watch->port != q.port)
        observer_init(&watch->observer);
    watch->port = q.port;
    watch->config_version = n->node.state->config_version;
    *slot = (struct look_slot){ .number = q.number,
                                .open = true,
                                .epoch = svc->lease.epoch,
                                .looked_index = n->node.state->applied_index,
                                .canary = q.canary };
    *timeout = (struct look_timeout){ .watch = watch, .number = q.number };
    sim_after(w->sim, sim_clock_span_us(&n->clock, (int64_t)svc->config.timing.probe_timeout_ms * SIM_US_PER_MS),
              &n->process, on_look_timeout, NULL, timeout);
    if (served(s, q.port))
        (void)net_send(&w->net, n->host, s->host, &s->process, on_request, s, &q, sizeof(q));
    else
        (void)net_send(&w->net, n->host, s->host, NULL, on_request_unserved, s, &q, sizeof(q));
}

static void on_look_due(void *ctx)
{
    struct watch *watch = ctx;
    struct simnode *n = watch->node;
    const struct service *svc = service_of(n, watch->service);
    int64_t interval_us = (int64_t)n->world->options.timing.probe_interval_ms * SIM_US_PER_MS;

    arena_enter(&n->arena);
    if (svc != NULL && !n->fatal)
        look_begin(watch, svc);
    sim_after(n->world->sim, sim_clock_span_us(&n->clock, interval_us), &n->process, on_look_due, NULL, watch);
}

void simnode_watch_start(struct simnode *n)
{
    struct world *w = n->world;
    int64_t interval_us = (int64_t)w->options.timing.probe_interval_ms * SIM_US_PER_MS;

    n->watches = raft_calloc((size_t)w->service_count * w->server_count, sizeof(struct watch));
    for (unsigned i = 0; i < w->service_count; i++) {
        for (unsigned j = 0; j < w->server_count; j++) {
            struct watch *watch = watch_of(n, (service_id)i, (site_id)j);
            watch->node = n;
            watch->service = (service_id)i;
            watch->site = (site_id)j;
            watch->primary = SITE_NONE;
            watch->canary_written_ms = -1;
            observer_init(&watch->observer);
            sim_after(w->sim, sim_between(w->sim, 0, interval_us), &n->process, on_look_due, NULL, watch);
        }
    }
}
