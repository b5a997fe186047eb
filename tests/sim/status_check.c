/* First people repair what the faults have left, and status must return to ok. Then flaws come that nobody repairs, such as a firewall between two
 * nodes. If a node still says ok when it has had time to notice them, the primary is lost for good. */
#include "tests/sim/status_check.h"

#include <string.h>

#include "base/text.h"
#include "tests/sim/faults_internal.h"

#define FLAWS_MAX 3
#define REPAIR_S 300 /* a rejoin that has failed four times waits 240 s */
#define NOTICE_S 15  /* max_lag_seconds is up to 10 */
#define QUIET_S 8    /* a leader tries to hand over every 5 s */
#define ELECTIONS_S 90
#define FAILOVER_S 40   /* beside the ttl; a silent coordinator alone gets 15 s */
#define PER_SERVICE_S 4 /* one is moved at a time */

struct api_judgement status_at(const struct simnode *n, service_id service)
{
    const struct state *s = n->node.state;
    int64_t wall_ms = node_wall_ms(&n->node);
    struct api_promises seen = { .glass_broken = false };
    struct api_judgement out;

    api_describe_lease(&n->node, service, &seen);
    api_judge(s, service, &seen, wall_ms > s->now_ms ? wall_ms : s->now_ms, &out);
    return out;
}

/* The status of the node that has the best news. */
static struct api_judgement best_status(const struct world_service *ws)
{
    struct api_judgement best = { .health = API_CRITICAL, .summary = "no node answers" };

    for (unsigned i = 0; i < ws->world->options.node_count; i++) {
        const struct simnode *n = ws->world->nodes[i];

        if (n->up && !n->fatal && !n->process.paused && node_acts(&n->node)) {
            struct api_judgement said = status_at(n, ws->number);

            best = said.health <= best.health ? said : best;
        }
    }
    return best;
}

bool status_says(const struct world_service *ws, const char *words)
{
    struct api_judgement said = best_status(ws);

    return strstr(said.summary, words) != NULL;
}

static void run_a_second(struct world *w)
{
    world_run(w, SIM_US_PER_S);
    faults_restart_fatal(w);
}

/* No repair brings a node back that is lost for good, or adds the witness that a cluster never had. */
static bool can_be_ok(const struct world *w)
{
    for (unsigned i = 0; i < w->options.node_count; i++)
        if (w->nodes[i]->wiped)
            return false;
    return w->options.witness_sites > 0;
}

/* coord does not start what a fence has stopped. */
static void start_servers(struct world_service *ws)
{
    for (unsigned i = 0; i < ws->world->server_count; i++) {
        faults_mend_settings(&ws->servers[i]);
        site_start(ws->world, (site_id)i);
    }
}

/* In the last second. */
static bool some_operation_has_moved(const struct world *w)
{
    for (unsigned i = 0; i < w->service_count; i++)
        if (w->sim->now_us - w->services[i].operation_us <= SIM_US_PER_S)
            return true;
    return false;
}

/* As status says. people_help() aborts each runbook that it finds, so this one is waited for. */
static void undo_again(struct world_service *ws)
{
    struct world *w = ws->world;
    const struct service *svc = world_service(ws);

    if (svc->undo_aborted == 0 || operation_active(&svc->operation))
        return;
    command_start(w->scratch, world_state(w), ws->number, OPERATION_RUNBOOK, (site_id)__builtin_ctz(svc->undo_aborted));
    text_set(w->scratch->operation_start.runbook, NAME_MAX_BYTES, "%s", svc->config.on_abort);
    (void)world_operator(w);
    for (unsigned second = 0; second < 10; second++)
        run_a_second(w);
}

static void repair(struct world_service *ws)
{
    struct world *w = ws->world;

    start_servers(ws);
    for (unsigned second = 0; !w->sim->failed && can_be_ok(w) && best_status(ws).health != API_OK; second++) {
        if (second == REPAIR_S)
            sim_fail(w->sim, "all is repaired, and status of service %u says: %s", ws->number, best_status(ws).summary);
        people_help(ws, false);
        undo_again(ws);
        run_a_second(w);
        if (some_operation_has_moved(w)) /* a failover that the last fault began may have fenced a server since */
            start_servers(ws);
    }
}

static const struct server *misled_standby(const struct world_service *ws)
{
    for (const struct server *s = ws->servers; s < ws->servers + ws->world->server_count; s++)
        if (s->site != ws->primary && !s->is_led_by_hand && !s->switched_off &&
            (s->upstream != ws->primary || s->severed || s->lacks_slot))
            return s;
    return NULL;
}

/* A standby that streams through another one looks well, but stops with that one, and cannot confirm a synchronous write. */
static void expect_direct_streams(struct world_service *ws)
{
    struct world *w = ws->world;
    const struct server *s;

    for (unsigned second = 0; !w->sim->failed && can_be_ok(w) && (s = misled_standby(ws)) != NULL; second++) {
        if (second == REPAIR_S)
            sim_fail(w->sim, "server %u of service %u still follows site %d%s; status says: %s", s->site, ws->number,
                     (int)s->upstream, s->lacks_slot ? " without its slot" : "", best_status(ws).summary);
        if (w->options.no_rejoin)
            people_rebuild(ws);
        run_a_second(w);
    }
}

static void add_a_flaw(struct world_service *ws)
{
    struct world *w = ws->world;
    struct simnode *n = w->nodes[sim_random(w->sim, w->options.node_count)];
    unsigned other = w->nodes[sim_random(w->sim, w->options.node_count)]->host;
    struct server *s = &ws->servers[sim_random(w->sim, w->server_count)];

    switch (sim_random(w->sim, 9)) {
    case 4:
    case 5:
        faults_impair(s, (enum impairment)sim_random(w->sim, IMPAIR_LOGIN));
        return;
    case 0:
        if (n->up)
            simnode_crash(n);
        return;
    case 1:
        sim_note(w->sim, "server %u of service %u falls behind", s->site, ws->number);
        s->lagging = true;
        return;
    case 2:
        sim_note(w->sim, "server %u of service %u is paused", s->site, ws->number);
        if (s->running)
            server_pause(s);
        return;
    case 3:
        faults_wall_clock(w);
        return;
    default:
        if (n->host == other)
            return;
        sim_note(w->sim, "hosts %u and %u do not see each other", n->host, other);
        net_cut(&w->net, n->host, other, true);
        if (sim_chance(w->sim, 500000))
            net_cut(&w->net, other, n->host, true);
    }
}

static uint64_t newest_led_term(const struct world *w)
{
    uint64_t term = 0;

    for (unsigned i = 0; i < w->options.node_count; i++)
        term = w->nodes[i]->node.leader.term > term ? w->nodes[i]->node.leader.term : term;
    return term;
}

/* Changes whenever a server that falls behind begins another life, as after a rejoin. Its lag then starts from nothing. */
static instance_id lagging_lives(const struct world_service *ws)
{
    instance_id lives = 0;

    for (unsigned i = 0; i < ws->world->server_count; i++)
        lives += ws->servers[i].lagging || ws->servers[i].disk_hangs ? ws->servers[i].guard.instance : 0;
    return lives;
}

/* Whatever the flaws are, elections must end: each new leader counts every lease anew. */
static void let_the_nodes_notice(struct world_service *ws)
{
    struct world *w = ws->world;

    for (unsigned second = 0, seen_s = 0, quiet_s = 0; !w->sim->failed && (seen_s < NOTICE_S || quiet_s < QUIET_S);
         second++) {
        uint64_t term = newest_led_term(w);
        instance_id lives = lagging_lives(ws);

        if (second == ELECTIONS_S)
            sim_fail(w->sim, "the lead does not come to rest");
        run_a_second(w);
        quiet_s = newest_led_term(w) == term ? quiet_s + 1 : 0;
        seen_s = lagging_lives(ws) == lives ? seen_s + 1 : 0;
    }
}

static void lose_the_primary(struct world_service *ws)
{
    struct world *w = ws->world;
    struct server *s = &ws->servers[ws->primary];

    switch (sim_random(w->sim, 8)) {
    case 6:
        faults_impair(s, IMPAIR_DISK);
        return;
    case 0:
        site_kill(w, s->site);
        return;
    case 1:
        site_pause(w, s->site, true);
        return;
    case 2:
        sim_note(w->sim, "site %u is cut off", s->site);
        net_partition(&w->net, 1u << s->host, true);
        return;
    case 3:
        if (s->running)
            server_kill(s);
        s->switched_off = true; /* so that its node does not start it */
        return;
    case 4:
        sim_note(w->sim, "server %u of service %u is paused", s->site, ws->number);
        server_pause(s);
        return;
    case 5:
        sim_note(w->sim, "the guard of server %u of service %u enforces, but answers no more", s->site, ws->number);
        s->unguarded = true;
        return;
    default:
        for (unsigned i = 0; i < w->options.node_count; i++)
            if (w->nodes[i]->site == s->site && w->nodes[i]->up)
                simnode_crash(w->nodes[i]);
    }
}

/* In mode `propose`, status says that a failover waits for approval. */
static bool has_moved(const struct world_service *ws, site_id from)
{
    return ws->operation_state == OPERATION_PROPOSED ||
           (ws->primary != from && server_passes(&ws->servers[ws->primary]) && ws->dns.site == ws->primary);
}

static void expect_a_failover(struct world_service *ws)
{
    struct world *w = ws->world;
    unsigned limit_s = FAILOVER_S + 2 * world_service(ws)->lease.ttl_ms / 1000 + PER_SERVICE_S * w->service_count;
    site_id from = ws->primary;

    sim_note(w->sim, "status of service %u is ok: %s", ws->number, best_status(ws).summary);
    lose_the_primary(ws);
    for (unsigned second = 0; !w->sim->failed && !has_moved(ws, from); second++) {
        if (second == limit_s)
            sim_fail(w->sim, "status said ok, but service %u has not moved: %s", ws->number, best_status(ws).summary);
        run_a_second(w);
    }
}

bool status_check(struct world *w)
{
    struct world_service *ws = faults_service(w);
    unsigned flaws = (unsigned)sim_random(w->sim, FLAWS_MAX + 1);

    if (w->options.mode == MODE_SHADOW || w->options.leaders_only)
        return false;
    w->faults_last = true;
    w->options.step_fails_ppm = 0;
    repair(ws);
    expect_direct_streams(ws);
    if (w->server_count > 2 && sim_chance(w->sim, 300000))
        people_chain_standbys(ws);
    for (unsigned i = 0; i < flaws; i++)
        add_a_flaw(ws);
    let_the_nodes_notice(ws);
    if (w->sim->failed || best_status(ws).health != API_OK)
        return false;
    expect_a_failover(ws);
    return true;
}
