/* Faults of one machine: its disk, its wall clock, its data directory; and a standby that falls behind. */
#include "tests/sim/faults_internal.h"

#include <inttypes.h>

#include "tests/sim/simnode.h"

#define SLOW_DISK_MAX_MS 900
#define FREEZE_APART_US (35 * (int64_t)SIM_US_PER_S) /* longer than any lease here */
#define WALL_JUMP_MAX_MS (36 * INT64_C(3600000))

static struct simnode *any_node(struct world *w)
{
    return w->nodes[sim_random(w->sim, w->options.node_count)];
}

/* Each write takes up to most of a second: at times long enough to be taken for a disk that hangs. */
static void slow_disk(struct world *w, struct simnode *n)
{
    n->disk.latency_max_us = sim_between(w->sim, 20, SLOW_DISK_MAX_MS) * SIM_US_PER_MS;
    sim_note(w->sim, "node %u has a slow disk: up to %" PRId64 " us", n->number, n->disk.latency_max_us);
    faults_later(w, UNDO_DISK, n->number, 10000);
}

static void failing_disk(struct world *w, struct simnode *n)
{
    static const enum raft_io_mem_fault faults[] = { RAFT_IO_MEM_APPEND_FAILS, RAFT_IO_MEM_APPEND_HANGS,
                                                     RAFT_IO_MEM_TERM_FAILS };
    enum raft_io_mem_fault fault = faults[sim_random(w->sim, sizeof faults / sizeof faults[0])];

    if (!n->up || n->fatal)
        return;
    sim_note(w->sim, "node %u has a failing disk (%d)", n->number, (int)fault);
    raft_io_mem_set_fault(n->io, fault); /* until its process has ended, as it must */
}

void faults_disk(struct world *w)
{
    struct simnode *n = any_node(w);

    if (sim_chance(w->sim, 600000))
        slow_disk(w, n);
    else
        failing_disk(w, n);
}

void faults_wall_clock(struct world *w)
{
    struct simnode *n = any_node(w);

    n->wall_jump_ms = sim_chance(w->sim, 300000) ? 0 : sim_between(w->sim, -WALL_JUMP_MAX_MS, WALL_JUMP_MAX_MS);
    sim_note(w->sim, "node %u: its wall clock is %" PRId64 " ms off", n->number, n->wall_jump_ms);
}

static unsigned wiped_count(const struct world *w, bool at_data_sites)
{
    unsigned count = 0;

    for (unsigned i = 0; i < w->options.node_count; i++)
        count += w->nodes[i]->wiped && (w->nodes[i]->has_servers || !at_data_sites);
    return count;
}

/* Never more than the quorum can lose, and of the data sites' nodes only one: without a node nobody promotes a server. */
bool faults_may_wipe(const struct world *w, const struct simnode *n)
{
    if (n->wiped || w->options.votes_change || w->options.removals ||
        wiped_count(w, false) + 1 > (w->options.node_count - 1) / 2)
        return false;
    return !n->has_servers || wiped_count(w, true) == 0;
}

void faults_wipe(struct world *w)
{
    struct simnode *n = any_node(w);

    if (faults_may_wipe(w, n))
        simnode_wipe(n);
}

/* --- a guest that its hypervisor freezes: nothing runs there, and its clocks stand still, for as long as the margin allows --- */

struct thaw {
    struct world *world;
    unsigned host;
    int64_t frozen_us;
};

static void on_thaw(void *ctx)
{
    struct thaw *thaw = ctx;
    struct world *w = thaw->world;

    for (unsigned i = 0; i < w->options.node_count; i++) {
        struct simnode *n = w->nodes[i];
        if (n->host != thaw->host || !n->up || !n->process.paused)
            continue; /* what was started meanwhile has read its clock, which must not go back */
        n->clock.offset_us -= thaw->frozen_us;
        simnode_resume(n);
    }
    for (unsigned i = 0; i < w->service_count; i++) {
        struct server *s = &w->services[i].servers[thaw->host];
        if (!s->running || !s->process.paused)
            continue;
        s->clock.offset_us -= thaw->frozen_us;
        server_resume(s);
    }
    sim_free(thaw);
}

static bool stands_still(const struct world *w, unsigned host)
{
    for (unsigned i = 0; i < w->options.node_count; i++)
        if (w->nodes[i]->host == host && w->nodes[i]->process.paused)
            return true;
    for (unsigned i = 0; i < w->service_count; i++)
        if (w->services[i].servers[host].process.paused)
            return true;
    return false;
}

/* More than the margin within one lease is what no clock of the guest can tell: docs/safety.md, Limits. */
void faults_freeze(struct world *w, unsigned host)
{
    int64_t margin_us = (int64_t)w->options.timing.margin_ms * SIM_US_PER_MS;
    struct thaw *thaw;

    if (w->sim->now_us < w->thawed_us + FREEZE_APART_US || stands_still(w, host))
        return;
    thaw = sim_alloc(sizeof(*thaw));
    *thaw = (struct thaw){ .world = w,
                           .host = host,
                           .frozen_us = sim_chance(w->sim, 500000) ? margin_us : sim_between(w->sim, 1, margin_us) };
    w->thawed_us = w->sim->now_us + thaw->frozen_us;
    sim_note(w->sim, "host %u is frozen for %" PRId64 " us, with its clocks", host, thaw->frozen_us);
    for (unsigned i = 0; i < w->options.node_count; i++)
        if (w->nodes[i]->host == host && w->nodes[i]->up)
            sim_process_pause(&w->nodes[i]->process);
    for (unsigned i = 0; i < w->service_count; i++)
        if (w->services[i].servers[host].running)
            server_pause(&w->services[i].servers[host]);
    sim_after(w->sim, thaw->frozen_us, NULL, on_thaw, sim_free, thaw);
}

struct node_thaw {
    struct simnode *node;
    uint32_t life;
    int64_t frozen_us;
};

static void on_node_thaw(void *ctx)
{
    const struct node_thaw *thaw = ctx;
    struct simnode *n = thaw->node;

    if (n->up && n->process.paused && n->process.life == thaw->life) {
        n->clock.offset_us -= thaw->frozen_us;
        simnode_resume(n);
    }
    sim_free(ctx);
}

void faults_cut_off_unnoticed(struct simnode *n, int64_t frozen_us)
{
    struct world *w = n->world;
    struct node_thaw *thaw;

    sim_note(w->sim, "site %u is cut off", n->site);
    net_partition(&w->net, 1u << n->host, true);
    faults_later(w, UNDO_NET, 0, 20000);
    if (!n->up || n->process.paused || sim_chance(w->sim, 500000))
        return;
    sim_note(w->sim, "node %u is frozen for %" PRId64 " us, with its clock", n->number, frozen_us);
    thaw = sim_alloc(sizeof *thaw);
    *thaw = (struct node_thaw){ n, n->process.life, frozen_us };
    sim_process_pause(&n->process);
    sim_after(w->sim, frozen_us, NULL, on_node_thaw, sim_free, thaw);
}

/* The primary's site is cut off, and its host frozen within its last lease. */
void faults_freeze_the_last_lease(struct world *w)
{
    unsigned host = faults_primary_site(w);
    int64_t ttl_ms = w->options.timing.ttl_ms;

    sim_note(w->sim, "site %u is cut off", host);
    net_partition(&w->net, 1u << host, true);
    world_run(w, sim_between(w->sim, 0, ttl_ms / 2) * SIM_US_PER_MS);
    faults_freeze(w, host);
    world_run(w, (ttl_ms + sim_between(w->sim, 0, 500)) * SIM_US_PER_MS);
    faults_later(w, UNDO_NET, 0, 8000);
}

static bool any_accepts_vm_pause(const struct world *w, site_id site)
{
    for (const struct world_service *ws = w->services; ws < w->services + w->service_count; ws++)
        if (ws->primary == site && world_service(ws)->config.accept_vm_pause)
            return true;
    return false;
}

static void hold_clocks(struct world *w, site_id site, int64_t span_us)
{
    for (unsigned i = 0; i < w->options.node_count; i++)
        if (w->nodes[i]->site == site && w->nodes[i]->process.paused)
            w->nodes[i]->clock.offset_us -= span_us;
    for (unsigned i = 0; i < w->service_count; i++) {
        struct server *s = &w->services[i].servers[site];
        /* The order that opens the guard for a new epoch may be on its way, with a sample from before the freeze. */
        epoch_t epoch = s->service->primary == site ? s->service->epoch : s->guard.epoch;

        if (s->process.paused) {
            s->clock.offset_us -= span_us;
            if (epoch > s->service->frozen_epoch)
                s->service->frozen_epoch = epoch;
        }
    }
}

static void stall_a_standby(struct world *w, site_id primary)
{
    struct server *s = &faults_service(w)->servers[(primary + 1u) % w->server_count];

    if (!s->running || s->process.paused)
        return;
    sim_note(w->sim, "server %u of service %u is paused", s->site, s->service->number);
    server_pause(s);
    faults_later(w, UNDO_SERVER_PAUSE, faults_server_number(s), 8000);
}

/* Without accept_vm_pause no failover may rest on the primary's clock. So the primary may wake at any point of it, with a guard that is still open. */
void faults_freeze_for_long(struct world *w)
{
    site_id site = faults_primary_site(w);

    if (stands_still(w, site) || any_accepts_vm_pause(w, site))
        return;
    sim_note(w->sim, "site %u is frozen, with its clocks", site);
    site_pause(w, site, true);
    if (sim_chance(w->sim, 300000))
        faults_cut_two_sites(w);
    if (sim_chance(w->sim, 400000)) /* or most failovers are over before the lease is */
        stall_a_standby(w, site);
    for (int64_t left = sim_between(w->sim, 1, 800); left > 0; left--) {
        world_run(w, 10 * SIM_US_PER_MS);
        hold_clocks(w, site, 9990); /* a slow clock must not go back */
    }
    site_pause(w, site, false);
    if (sim_chance(w->sim, 500000)) {
        world_run(w, sim_between(w->sim, 0, 1000) * SIM_US_PER_MS);
        faults_lose_primary_site(w);
    }
}

void faults_lag(struct world *w)
{
    struct world_service *ws = faults_service(w);
    struct server *s = &ws->servers[sim_random(w->sim, w->server_count)];

    s->lagging = true;
    sim_note(w->sim, "server %u of service %u falls behind", s->site, ws->number);
    faults_later(w, UNDO_LAG, faults_server_number(s), 25000);
    if (sim_chance(w->sim, 300000)) /* and the clock by which its lag is told is set back */
        w->nodes[s->site]->wall_jump_ms -= sim_between(w->sim, 1, WALL_JUMP_MAX_MS);
}

void faults_impair(struct server *s, enum impairment kind)
{
    const struct {
        bool *flag;
        const char *words;
    } rows[IMPAIR_COUNT] = { [IMPAIR_DISK] = { &s->disk_hangs, "its disk hangs" },
                             [IMPAIR_REPLAY] = { &s->replay_stalls, "its replay stalls" },
                             [IMPAIR_FIREWALL] = { &s->firewalled, "it is reached by no other host" },
                             [IMPAIR_LOGIN] = { &s->refuses_probes, "it refuses the probes' login" },
                             [IMPAIR_PACE] = { &s->logins_wait, "the nodes have no time to log in" },
                             [IMPAIR_LOCAL_LOGIN] = { &s->refuses_steps, "it refuses the login of the node beside it" },
                             [IMPAIR_READ_ONLY] = { &s->read_only, "it is set read-only" },
                             [IMPAIR_FULL] = { &s->is_full, "it has no connection left" },
                             [IMPAIR_NEW_LOGINS] = { &s->logins_hang, "new logins hang" } };

    sim_note(s->world->sim, "server %u of service %u: %s", s->site, s->service->number, rows[kind].words);
    s->replayed = *server_replayed(s);
    *rows[kind].flag = true;
    faults_later(s->world, UNDO_SERVER_IMPAIRED, faults_server_number(s), 40000);
}

void faults_mend_server(struct server *s)
{
    s->disk_hangs = s->replay_stalls = s->refuses_probes = s->logins_wait = s->firewalled = false;
    s->refuses_steps = s->read_only = s->is_full = s->logins_hang = false;
}

void faults_restore(struct world *w)
{
    struct world_service *ws = faults_service(w);
    struct server *s = world_server(ws, ws->primary);
    struct wal copy;

    if (s == NULL)
        return;
    copy = s->wal;
    world_run(w, sim_between(w->sim, 1, 4000) * SIM_US_PER_MS);
    if (!s->running || s->in_recovery || s->process.paused || s->wal.timeline != copy.timeline)
        return;
    server_kill(s);
    s->wal = copy;
    s->restored_count++;
    sim_note(w->sim, "an older copy is put back at site %u (service %u)", s->site, ws->number);
    server_start(s);
}

/* Not behind broken glass: who broke it answers for what follows. */
void faults_lose_the_guard(struct world *w)
{
    struct world_service *ws = faults_service(w);
    struct server *s = world_server(ws, ws->primary);

    if (s == NULL || !s->running || s->process.paused || s->guard.break_glass)
        return;
    server_kill(s);
    server_start_without_guard(s);
    faults_later(w, UNDO_SERVER_UNGUARDED, faults_server_number(s), 20000);
}

void faults_mend_settings(struct server *s)
{
    if (!s->running || !s->unguarded)
        return;
    server_kill(s);
    server_start(s);
}

/* The two sites do not see each other, and the others see both. */
void faults_cut_two_sites(struct world *w)
{
    unsigned a = faults_primary_site(w);
    unsigned b = (a + 1 + (unsigned)sim_random(w->sim, w->server_count - 1)) % w->server_count;

    sim_note(w->sim, "sites %u and %u do not see each other", a, b);
    net_cut(&w->net, a, b, true);
    net_cut(&w->net, b, a, true);
    faults_later(w, UNDO_NET, 0, 30000);
}

/* --- all machines of a site --- */

void site_kill(struct world *w, site_id site)
{
    sim_note(w->sim, "site %u dies", site);
    for (unsigned i = 0; i < w->options.node_count; i++)
        if (w->nodes[i]->site == site && w->nodes[i]->up)
            simnode_crash(w->nodes[i]);
    for (unsigned i = 0; i < w->service_count; i++) {
        struct server *s = world_server(&w->services[i], site);
        if (s == NULL)
            continue;
        s->host_dead = true;
        if (s->running)
            server_kill(s);
    }
}

void site_start(struct world *w, site_id site)
{
    for (unsigned i = 0; i < w->options.node_count; i++)
        if (w->nodes[i]->site == site && !w->nodes[i]->up)
            simnode_start(w->nodes[i]);
    for (unsigned i = 0; i < w->service_count; i++) {
        struct server *s = world_server(&w->services[i], site);
        if (s == NULL)
            continue;
        s->host_dead = false;
        if (!s->running && !s->switched_off)
            server_start(s);
    }
}

void site_pause(struct world *w, site_id site, bool pause)
{
    sim_note(w->sim, "site %u %s", site, pause ? "is paused" : "goes on");
    for (unsigned i = 0; i < w->options.node_count; i++)
        if (w->nodes[i]->site == site && w->nodes[i]->up && w->nodes[i]->process.paused != pause) {
            if (pause)
                sim_process_pause(&w->nodes[i]->process);
            else
                sim_process_resume(w->sim, &w->nodes[i]->process);
        }
    for (unsigned i = 0; i < w->service_count; i++) {
        struct server *s = world_server(&w->services[i], site);
        if (s == NULL || !s->running || s->process.paused == pause)
            continue;
        if (pause)
            server_pause(s);
        else
            server_resume(s);
    }
}
