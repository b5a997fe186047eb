/* What the steps of a simulated node do. The effect happens in the server's own process, some time later: also when the node has crashed meanwhile, and late
 * when the server was paused. */
#include "tests/sim/simnode.h"

#include <string.h>

#include "base/check.h"
#include "base/text.h"
#include "core/plan.h"
#include "core/promotion.h"

#define RESULT_DEADLINE_MS 5000u
#define EFFECT_MAX_US (80 * SIM_US_PER_MS)
#define PROMOTE_MAX_US (400 * SIM_US_PER_MS)
#define TRY_EVERY_US (20 * SIM_US_PER_MS)
#define DUPLICATE_PPM 100000
#define LATE_REPLY_MAX_MS 40000
#define STRANGE_DEADLINE_MAX_MS 20000 /* an answer that is lost costs a whole deadline */

struct effect { /* from a node to a server or to DNS, and back */
    enum step step;
    uint8_t takeover;
    operation_id operation;
    unsigned node;
    uint32_t node_life;
    uint64_t number;
    service_id service;
    unsigned index; /* into the node's effects */
    site_id site;
    epoch_t epoch;
    epoch_t old_epoch;
    uint32_t timeline;
    uint64_t fenced_lsn; /* sever, first attempt: receive so far before; 0: no need to wait */
    int64_t patience_us; /* for that, of simulated time */
    bool in_order;       /* fence: the server ends */
    uint8_t instance_count;
    instance_id instances[INSTANCES_MAX];
    struct step_result result;
};

/* --- the end of a step --- */

static void on_duplicate(void *ctx, enum status status, const struct outcome *outcome)
{
    (void)ctx;
    (void)status;
    (void)outcome;
}

/* The same result once more, on a way of its own. */
static void submit_duplicate(struct simnode *n, const struct attempt *a)
{
    struct command c;

    command_clear(&c, COMMAND_STEP_RESULT);
    c.step_result =
        (struct command_step_result){ a->operation, a->run, a->number, a->epoch, n->id, .result = a->result };
    node_submit(&n->node, &c, RESULT_DEADLINE_MS, on_duplicate, NULL);
}

static void slot_end(struct simnode *n, struct effect_slot *slot, bool ok, const char *detail)
{
    struct attempt *a = slot->attempt;

    slot->attempt = NULL;
    a->result.ok = ok;
    text_set(a->result.detail, sizeof a->result.detail, "%s", detail);
    sim_note(n->world->sim, "node %u: service %u: step %s of site %u: %s", n->number, a->service, a->name, a->site,
             detail);
    if (!a->cancelled && sim_chance(n->world->sim, DUPLICATE_PPM))
        submit_duplicate(n, a);
    attempt_end(a);
}

void simnode_cancel(void *ctx, struct attempt *a)
{
    slot_end(ctx, a->self, false, "canceled");
}

void simnode_steps_tick(struct simnode *n)
{
    for (unsigned i = 0; i < EFFECTS_MAX; i++) {
        struct effect_slot *slot = &n->effects[i];

        if (slot->attempt != NULL && slot->asked != 0 &&
            simnode_server(n, slot->attempt->service)->guard.instance != slot->asked)
            slot_end(n, slot, false, "the connection is lost");
    }
}

static void on_effect_done(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct simnode *n = receiver;
    const struct effect *e = data;
    struct effect_slot *slot = &n->effects[e->index];

    (void)from;
    (void)size_bytes;
    if (!n->up || n->fatal || slot->attempt == NULL || slot->number != e->number)
        return;
    arena_enter(&n->arena);
    slot->attempt->result = e->result;
    slot_end(n, slot, e->result.ok, e->result.detail);
}

/* --- at the server --- */

static void do_sever(struct server *s, struct effect *e)
{
    struct position *p = &e->result.position;

    s->connection++;
    s->severed = s->in_recovery; /* an old primary receives nothing, and has its position all the same */
    *p = (struct position){ .known = true, .timeline = s->wal.timeline, .lsn = s->wal.lsn };
    if (s->in_recovery)
        p->replayed_lsn = server_replayed(s)->lsn;
    else
        p->guard_lsn = s->wal.lsn;
    if (e->fenced_lsn > s->primary_lsn)
        s->primary_lsn = e->fenced_lsn;
    p->gap_known = s->primary_lsn != 0;
    p->gap_bytes = s->primary_lsn > s->wal.lsn ? s->primary_lsn - s->wal.lsn : 0;
    e->result.ok = true;
}

/* Of the server that runs the guard is closed; every other instance is gone, since there can be only one. Where one that has crashed ends is not known. */
static void do_fence(struct server *s, struct effect *e)
{
    if (s->unguarded) {
        text_set(e->result.detail, DETAIL_MAX_BYTES, "it runs without a guard, and is not proven closed");
        return;
    }
    if (s->running && !guard_close(s, e->old_epoch)) {
        text_set(e->result.detail, DETAIL_MAX_BYTES, "the glass is broken: only the end of the server closes it");
        return;
    }
    if ((s->running && !s->in_recovery) || (e->in_order && s->ended))
        e->result.position = (struct position){ .known = true, .timeline = s->wal.timeline, .lsn = s->wal.lsn };
    if (s->running && e->in_order && !s->world->options.fence_leaves_running)
        server_end(s);
    e->result.ok = true;
    for (unsigned i = 0; i < e->instance_count; i++)
        e->result.instances[e->result.instance_count++] = e->instances[i];
}

static bool has_flaw(const struct server *s, const struct attempt *a)
{
    const struct promotion_server told = { .bypassed = s->guard.bypass || s->guard.break_glass,
                                           .enforcing = true,
                                           .in_recovery = s->in_recovery,
                                           .timeline = s->wal.timeline,
                                           .lsn = s->wal.lsn };

    return promotion_flaw(&told, a->enforced, a->timeline, a->target_lsn) != PROMOTION_SOUND;
}

static void do_promote(struct server *s, struct effect *e)
{
    if (s->unguarded) {
        text_set(e->result.detail, DETAIL_MAX_BYTES, "no guard answers");
        return;
    }
    e->result.ok = true;
    s->severed = false;
    if (s->in_recovery)
        server_promote(s, e->timeline);
}

/* Done by the authorities, and not on the server's host. */
static bool is_dns(const struct effect *e)
{
    return e->step == STEP_TAKEOVER && e->takeover == TAKEOVER_DNS;
}

static void do_effect(struct server *s, struct effect *e)
{
    switch (e->step) {
    case STEP_SEVER:
        do_sever(s, e);
        return;
    case STEP_RECEIVE:
        e->result.position = (struct position){ .known = true, .timeline = s->wal.timeline, .lsn = s->wal.lsn };
        e->result.ok = s->in_recovery && s->wal.lsn >= e->fenced_lsn;
        return;
    case STEP_FENCE:
        do_fence(s, e);
        return;
    case STEP_PREPARE:
        e->result.ok = server_passes(s);
        return;
    case STEP_PROMOTE:
        do_promote(s, e);
        return;
    case STEP_CANARY:
        e->result.ok = server_write(s);
        return;
    case STEP_TAKEOVER:
        if (e->takeover == TAKEOVER_APP)
            once_check_effect(s, e->operation);
        s->application = s->application || e->takeover == TAKEOVER_APP;
        e->result.ok = e->takeover >= TAKEOVER_STOP || /* or a runbook's */
                       (s->application && (e->takeover == TAKEOVER_APP || s->service->dns.site == s->site));
        return;
    case STEP_RECONNECT:
        s->severed = false;
        e->result.ok = true;
        return;
    case STEP_CATCH_UP:
    case STEP_CHECKPOINT:
    case STEP_CHECK_HOST:
    case STEP_CHECK_BACKUP:
    case STEP_CHECK_SITE:
    case STEP_CHECK_STEP:
    case STEP_MAKE_CLONE:
    case STEP_DROP_CLONE:
    case STEP_REMOVE:
        e->result.ok = true;
        return;
    case STEP_SWITCH_OFF: /* no server does these: switch_off */
    case STEP_WATCHDOG:
    case STEP_COUNT:
        break;
    }
    ASSERT(false);
}

struct late_reply {
    struct world *world;
    unsigned host;
    struct effect effect;
};

static void send_reply(struct world *w, unsigned host, const struct effect *e)
{
    struct simnode *n = w->nodes[e->node];

    if (n->process.life == e->node_life)
        (void)net_send(&w->net, host, n->host, &n->process, on_effect_done, n, e, sizeof(*e));
}

static void on_late_reply(void *ctx)
{
    struct late_reply *late = ctx;

    send_reply(late->world, late->host, &late->effect);
    sim_free(late);
}

/* Long after its deadline, or while a later attempt is under way. */
static void reply_late(struct world *w, unsigned host, const struct effect *e)
{
    struct late_reply *late = sim_alloc(sizeof(*late));

    *late = (struct late_reply){ .world = w, .host = host, .effect = *e };
    sim_after(w->sim, sim_between(w->sim, 1, LATE_REPLY_MAX_MS) * SIM_US_PER_MS, NULL, on_late_reply, sim_free, late);
}

static void reply(struct world *w, unsigned host, struct effect *e)
{
    if (e->result.detail[0] == '\0')
        text_set(e->result.detail, DETAIL_MAX_BYTES, "%s", e->result.ok ? "done" : "did not work");
    if (plan_step_of(e->step)->deadline_ms > STRANGE_DEADLINE_MAX_MS ||
        !sim_chance(w->sim, w->options.step_strange_ppm))
        send_reply(w, host, e);
    else if (sim_chance(w->sim, 700000)) /* else it never answers */
        reply_late(w, host, e);
}

/* A fence that has done nothing, calls it a success, and speaks of a server that nobody knows. */
static void speak_nonsense(struct sim *s, struct effect *e)
{
    e->result.ok = true;
    e->result.instance_count = 1;
    e->result.instances[0] = sim_random(s, UINT64_MAX) + 1;
    text_set(e->result.detail, DETAIL_MAX_BYTES, "\xff\x01 yes\n");
}

/* A standby's node that does not wait, and calls what is there all of it. */
static void receive_too_early(const struct server *s, struct effect *e)
{
    e->result.ok = true;
    e->result.position = (struct position){ .known = true, .timeline = s->wal.timeline, .lsn = s->wal.lsn };
}

static void on_effect(void *receiver, unsigned from, const void *data, size_t size_bytes);

struct waiting_effect {
    struct server *server;
    struct effect effect;
};

static void on_try(void *ctx)
{
    struct waiting_effect *wait = ctx;
    struct effect e = wait->effect;
    struct server *s = wait->server;

    sim_free(wait);
    on_effect(s, s->host, &e, sizeof(e));
}

static void try_again(struct server *s, const struct effect *e)
{
    struct waiting_effect *wait = sim_alloc(sizeof(*wait));

    *wait = (struct waiting_effect){ .server = s, .effect = *e };
    wait->effect.patience_us -= TRY_EVERY_US;
    sim_after(s->world->sim, TRY_EVERY_US, &s->process, on_try, sim_free, wait);
}

static bool needs_login(enum step step)
{
    return step == STEP_SEVER || step == STEP_RECEIVE || step == STEP_RECONNECT || step == STEP_PREPARE ||
           step == STEP_PROMOTE || step == STEP_CANARY;
}

static void on_effect(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct server *s = receiver;
    struct effect e = *(const struct effect *)data;
    bool strange = sim_chance(s->world->sim, s->world->options.step_strange_ppm);

    (void)from;
    ASSERT(size_bytes == sizeof(e));
    if (s->disk_hangs && (e.step != STEP_FENCE || e.number % 2 == 0)) { /* a fence may get by without the disk */
        try_again(s, &e);
        return;
    }
    if (s->starting && needs_login(e.step)) {
        try_again(s, &e);
        return;
    }
    if ((e.step == STEP_SEVER || (e.step == STEP_RECEIVE && !strange)) && s->in_recovery && s->wal.lsn < e.fenced_lsn &&
        e.patience_us > 0) {
        try_again(s, &e);
        return;
    }
    if (s->refuses_steps && needs_login(e.step))
        text_set(e.result.detail, DETAIL_MAX_BYTES, "the login is refused");
    else if (e.step == STEP_FENCE && strange)
        speak_nonsense(s->world->sim, &e);
    else if (e.step == STEP_RECEIVE && strange)
        receive_too_early(s, &e);
    else
        do_effect(s, &e);
    reply(s->world, s->host, &e);
}

static void on_dns(void *receiver, unsigned from, const void *data, size_t size_bytes)
{
    struct world_service *ws = receiver;
    struct effect e = *(const struct effect *)data;

    (void)from;
    (void)size_bytes;
    if (e.epoch >= ws->dns.epoch) {
        ws->dns = (struct dns_register){ .epoch = e.epoch, .site = e.site };
        e.result.ok = true;
    } else {
        text_set(e.result.detail, DETAIL_MAX_BYTES, "the register holds a newer epoch");
    }
    reply(ws->world, WORLD_DNS_HOST, &e);
}

/* --- at the node --- */

struct delayed { /* pg_promote takes a while: the node asks, the server does it later */
    struct simnode *node;
    struct effect effect;
};

static void send_effect(struct simnode *n, const struct effect *e)
{
    struct world *w = n->world;
    struct server *s = simnode_server(n, e->service);

    if (is_dns(e))
        (void)net_send(&w->net, n->host, WORLD_DNS_HOST, NULL, on_dns, world_service_at(w, e->service), e, sizeof(*e));
    else if (s->running)
        (void)net_send(&w->net, n->host, s->host, &s->process, on_effect, s, e, sizeof(*e));
}

static void on_effect_due(void *ctx)
{
    struct delayed *d = ctx;
    struct simnode *n = d->node;
    struct effect_slot *slot = &n->effects[d->effect.index];
    struct attempt *a = slot->attempt;
    struct server *s = simnode_server(n, d->effect.service);

    arena_enter(&n->arena);
    if (a != NULL && slot->number == d->effect.number) {
        const char *why = a->step != STEP_PROMOTE ? NULL : node_promotion_objection(&n->node, a);

        if (why != NULL) {
            slot_end(n, slot, false, why);
        } else if (!is_dns(&d->effect) && !s->running) {
            slot_end(n, slot, false, "no server runs here");
        } else if (a->step == STEP_PROMOTE && has_flaw(s, a)) {
            slot_end(n, slot, false, "this server must not be promoted");
        } else {
            world_on_effect(world_service_at(n->world, a->service), n, a->name);
            slot->asked = is_dns(&d->effect) || a->in_order ? 0 : s->guard.instance; /* its end is what is awaited */
            send_effect(n, &d->effect);
        }
    }
    raft_free(d);
}

static struct effect effect_of(struct simnode *n, const struct attempt *a, unsigned index)
{
    struct effect e = { .step = a->step,
                        .takeover = a->takeover,
                        .operation = a->operation,
                        .node = n->number,
                        .node_life = n->process.life,
                        .number = n->effects[index].number,
                        .service = a->service,
                        .index = index,
                        .site = a->site,
                        .epoch = a->epoch,
                        .old_epoch = a->old_epoch,
                        .timeline = a->timeline,
                        .fenced_lsn = a->fenced_lsn,
                        .patience_us = (a->step == STEP_RECEIVE ? a->deadline_ms : a->receive_ms) * INT64_C(1000),
                        .in_order = a->in_order,
                        .instance_count = a->instance_count };

    memcpy(e.instances, a->instances, sizeof e.instances);
    return e;
}

/* The old primary's node survives with all that it has under way, and anybody may start the server again at once. A device may point at a stranger's
 * machine, and a watchdog may never bite. */
static void switch_off(struct simnode *n, struct effect_slot *slot)
{
    struct attempt *a = slot->attempt;
    struct world *w = n->world;
    struct server *old = &world_service_at(w, a->service)->servers[a->site];
    bool misses = w->options.ladder && sim_chance(w->sim, 300000);

    if (old->running && !misses)
        server_kill(old);
    if (w->options.ladder && a->step == STEP_SWITCH_OFF) {
        a->result.machine = misses ? UINT64_MAX : old->host + 1;
        if (!misses && !old->host_dead && !old->switched_off && !old->half_written && sim_chance(w->sim, 500000))
            server_start(old);
    }
    slot_end(n, slot, true, misses ? "nothing has happened to the machine" : "the machine is off");
}

void simnode_begin(void *ctx, struct attempt *a)
{
    struct simnode *n = ctx;
    struct sim *s = n->world->sim;
    struct server *server = simnode_server(n, a->service);
    bool elsewhere =
        a->step == STEP_FENCE && server != NULL && a->directory != 0 && a->directory != server_directory(server);
    unsigned index = 0;
    struct effect_slot *slot;
    struct effect e;
    struct delayed *d;

    while (n->effects[index].attempt != NULL)
        ASSERT(++index < EFFECTS_MAX);
    slot = &n->effects[index];
    *slot = (struct effect_slot){ .attempt = a, .number = ++n->next_effect };
    a->self = slot;
    e = effect_of(n, a, index);
    if (a->step == STEP_FENCE || a->step == STEP_SWITCH_OFF || a->step == STEP_WATCHDOG) /* these may act at once */
        world_on_effect(world_service_at(n->world, a->service), n, a->name);
    if (a->step == STEP_TAKEOVER && a->takeover == TAKEOVER_STOP && text_equal(a->site_name, a->primary_name))
        sim_fail(s, "a step for the other sites runs at the primary's");
    if (a->stops && server->running && !elsewhere)
        server_kill(server);
    if (server == NULL || sim_chance(s, n->world->options.step_fails_ppm)) {
        slot_end(n, slot, false, "failed for a reason of its own");
    } else if (elsewhere) {
        slot_end(n, slot, false, "the server that held the lease ran in another directory");
    } else if (a->step == STEP_SWITCH_OFF || a->step == STEP_WATCHDOG) {
        switch_off(n, slot);
    } else if (!server->running && a->step == STEP_FENCE) {
        do_fence(server, &e);
        a->result = e.result;
        slot_end(n, slot, true, "no server runs: every instance is gone");
    } else if (!server->running && !is_dns(&e)) {
        slot_end(n, slot, false, "no server runs here");
    } else {
        d = raft_malloc(sizeof(*d)); /* of the arena: gone with the node's life */
        *d = (struct delayed){ .node = n, .effect = e };
        sim_after(s, sim_between(s, 0, a->step == STEP_PROMOTE ? PROMOTE_MAX_US : EFFECT_MAX_US), &n->process,
                  on_effect_due, NULL, d);
    }
}
