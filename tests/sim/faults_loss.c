/* The standbys receive nothing for longer than a failover may lose, and then the primary is lost. The faults of faults.c rarely last that long, and rarely
 * blind the nodes at the same time. world_check.c judges the promotion, if one follows. */
#include "tests/sim/faults_internal.h"

#include "tests/sim/simnode.h"

#define READY_US (5 * SIM_US_PER_S)     /* for a rebuilt standby to become ready */
#define COMMAND_US (2 * SIM_US_PER_S)   /* for a person's command to reach the guard */
#define FAILOVER_US (10 * SIM_US_PER_S) /* after the lease has run out */
#define CUTS_MAX 3
#define MISHAPS_MAX 3 /* in each cut */
#define AWAY_MS_MAX 6000

static void stop_the_wal(struct server *primary)
{
    struct world *w = primary->world;

    primary->firewalled = sim_chance(w->sim, 700000);
    sim_note(w->sim, "server %u of service %u %s", primary->site, primary->service->number,
             primary->firewalled ? "is reached by no other host" : "sends no WAL");
    for (unsigned i = 0; i < w->server_count; i++)
        primary->service->servers[i].lagging = !primary->firewalled;
}

static void cut_nodes(struct world *w, unsigned primary_host)
{
    switch (sim_random(w->sim, 4)) {
    case 0:
        sim_note(w->sim, "site %u is cut off", primary_host);
        net_partition(&w->net, 1u << primary_host, true);
        return;
    case 1: /* if a witness leads, the renewals are handed on */
        sim_note(w->sim, "site %u and the witnesses do not see each other", primary_host);
        for (unsigned i = w->server_count; i < w->options.node_count; i++) {
            net_cut(&w->net, primary_host, i, true);
            net_cut(&w->net, i, primary_host, true);
        }
        return;
    case 2: /* if no majority is left, the primary serves on promises */
        sim_note(w->sim, "each witness is cut off");
        for (unsigned i = w->server_count; i < w->options.node_count; i++)
            net_partition(&w->net, 1u << i, true);
        return;
    default:
        return;
    }
}

/* As a link that is back for a moment, or too slow: the standby gets a little of the WAL that it lacks. */
static void let_some_wal_through(struct server *s)
{
    const struct server *primary = world_server(s->service, s->service->primary);

    if (s->running && s->in_recovery && !s->severed && !s->process.paused && s->upstream == primary->site &&
        s->wal.timeline == primary->wal.timeline && s->wal.lsn < primary->wal.lsn) {
        sim_note(s->world->sim, "server %u of service %u gets a little WAL", s->site, s->service->number);
        s->got_late_wal = s->got_late_wal || primary->firewalled;
        s->streamed_lsn = ++s->wal.lsn;
        s->streamed_us = server_now_us(s);
    }
}

/* To the primary or to a standby, in the middle of it. */
static void add_a_mishap(struct world_service *ws)
{
    struct world *w = ws->world;
    struct server *s = &ws->servers[sim_random(w->sim, w->server_count)];
    struct simnode *n = w->nodes[s->site];

    if (s->host_dead || s->process.paused || n->process.paused)
        return;
    switch (sim_random(w->sim, 7)) {
    case 0:
        if (s->running) {
            server_kill(s);
            server_start(s);
        }
        return;
    case 1:
        if (n->up && !n->fatal) {
            simnode_crash(n);
            simnode_start(n);
        }
        return;
    case 2:
        faults_impair(s, (enum impairment)sim_random(w->sim, IMPAIR_COUNT));
        s->was_unread = s->was_unread || s->refuses_probes || s->logins_wait || s->is_full || s->logins_hang;
        return;
    case 3:
        site_kill(w, s->site);
        faults_later(w, UNDO_SITE_DOWN, s->site, AWAY_MS_MAX);
        return;
    case 4:
        site_pause(w, s->site, true);
        faults_later(w, UNDO_SITE_PAUSE, s->site, AWAY_MS_MAX);
        return;
    case 5:
        let_some_wal_through(s);
        return;
    default:
        return;
    }
}

static void lose(struct server *primary)
{
    switch (sim_random(primary->world->sim, 3)) {
    case 0:
        site_kill(primary->world, primary->site);
        return;
    case 1:
        if (primary->running)
            server_kill(primary);
        return;
    default:
        return; /* a failover that has begun meets a primary that runs */
    }
}

/* Each kind of cut has its own count of the missed time. With several in a row, those counts must add up. */
static void starve(struct world_service *ws, const struct server *primary, int64_t span_us)
{
    struct world *w = ws->world;
    int64_t cut_us = sim_chance(w->sim, 600000) ? span_us : sim_between(w->sim, span_us / 3, span_us);
    int64_t left_us = cut_us;

    cut_nodes(w, primary->host);
    if (world_service(ws)->paused && sim_chance(w->sim, 500000))
        people_set(ws, SERVICE_RESUME);
    for (int64_t count = sim_between(w->sim, 1, MISHAPS_MAX); count > 0; count--) {
        int64_t wait_us = sim_chance(w->sim, 300000) ? 0 : sim_between(w->sim, 0, left_us);

        world_run(w, wait_us);
        left_us -= wait_us;
        add_a_mishap(ws);
    }
    world_run(w, left_us);
    net_heal(&w->net);
    sim_note(w->sim, "network heals");
    world_run(w, span_us - cut_us);
}

static void pause_perhaps(struct world_service *ws, uint32_t ppm)
{
    if (!sim_chance(ws->world->sim, ppm))
        return;
    people_set(ws, SERVICE_PAUSE);
    world_run(ws->world, COMMAND_US);
}

void faults_starve_and_lose(struct world *w)
{
    struct world_service *ws = faults_service(w);
    int64_t cuts = sim_between(w->sim, 1, CUTS_MAX), allowed_us, starved_us;
    struct server *primary;

    people_rebuild(ws);
    if (sim_chance(w->sim, 500000))
        people_chain_standbys(ws);
    world_run(w, READY_US);
    allowed_us = world_loss_allowed_us(ws);
    starved_us = allowed_us + sim_between(w->sim, 0, allowed_us / 2);
    if (sim_chance(w->sim, 200000)) /* beyond the bound for a standby that no probe reads */
        starved_us *= 2;
    w->faults_last = true;
    pause_perhaps(ws, 400000);
    primary = &ws->servers[ws->primary];
    stop_the_wal(primary);
    for (int64_t i = 0; i < cuts; i++) {
        pause_perhaps(ws, i > 0 ? 200000 : 0);
        starve(ws, primary, starved_us / cuts);
    }
    lose(primary);
    world_run(w, COMMAND_US);
    if (world_service(ws)->paused)
        people_set(ws, SERVICE_RESUME);
    world_run(w, ws->ttl_ms * SIM_US_PER_MS + FAILOVER_US);
}
