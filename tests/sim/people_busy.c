/* A person at work: several commands in a row about one service, rare ones too, while things break. */
#include "tests/sim/faults_internal.h"

#include "base/text.h"
#include "core/gates.h"
#include "tests/sim/simnode.h"

static site_id other_site(struct world_service *ws)
{
    struct world *w = ws->world;

    return (site_id)((ws->primary + 1u + sim_random(w->sim, w->server_count - 1)) % w->server_count);
}

static struct service_config *edit(struct world_service *ws)
{
    struct command *c = ws->world->scratch;

    command_clear(c, COMMAND_SERVICE_PUT);
    c->service_put.replaces = world_service(ws)->config_version;
    c->service_put.config = world_service(ws)->config;
    return &c->service_put.config;
}

static void change_mode(struct world_service *ws)
{
    struct service_config *config = edit(ws);

    config->mode = (enum mode)((config->mode + 1 + sim_random(ws->world->sim, MODE_COUNT - 1)) % MODE_COUNT);
    sim_note(ws->world->sim, "service %u: mode %s", ws->number, mode_word(config->mode));
    (void)world_operator(ws->world);
}

static void change_replication(struct world_service *ws)
{
    enum replication next = (enum replication)sim_random(ws->world->sim, REPLICATION_COUNT);
    struct service_config *config = edit(ws);

    config->replication = next;
    if (next == REPLICATION_ASYNC)
        config->accept_vm_pause = !ws->world->options.switch_off;
    sim_note(ws->world->sim, "service %u: replication %d", ws->number, (int)next);
    (void)world_operator(ws->world);
}

static void drop_a_site(struct world_service *ws)
{
    struct service_config *config = edit(ws);
    struct site_config *site;

    if (config->site_count == 0) /* every node has restarted, and none has applied the service yet */
        return;
    site = &config->sites[sim_random(ws->world->sim, config->site_count)];
    sim_note(ws->world->sim, "service %u: without site %u", ws->number, site->site);
    *site = config->sites[--config->site_count];
    config->primary = ws->primary;
    if (config->site_count > 0)
        (void)world_operator(ws->world);
}

static void configure(struct world_service *ws)
{
    (void)world_configure(ws->world);
}

static void move(struct world_service *ws)
{
    struct world *w = ws->world;
    enum operation_kind kind = sim_chance(w->sim, 500000) ? OPERATION_SWITCHOVER : OPERATION_PROMOTE;
    site_id to = other_site(ws);
    uint32_t forced = (uint32_t)sim_random(w->sim, 1u << GATE_COUNT) & GATES_OVERRIDABLE & GATES_OF_SERVICES;

    if (sim_chance(w->sim, 600000)) /* just what a refusal has named */
        forced = gates_check(world_state(w), ws->number, to, kind, 0, world_state(w)->now_ms) & GATES_OVERRIDABLE;
    command_start(w->scratch, world_state(w), ws->number, kind, to);
    w->scratch->operation_start.overrides = forced;
    sim_note(w->sim, "service %u: %s to site %u, --force=%s", ws->number, operation_kind_word(kind), to,
             gates_words(forced).text);
    (void)world_operator(w);
}

void people_take_over_again(struct world_service *ws)
{
    command_start(ws->world->scratch, world_state(ws->world), ws->number, OPERATION_TAKEOVER, ws->primary);
    (void)world_operator(ws->world);
}

static void rejoin(struct world_service *ws)
{
    command_clear(ws->world->scratch, COMMAND_REJOIN);
    ws->world->scratch->rejoin = (struct command_rejoin){ ws->number, other_site(ws) };
    (void)world_operator(ws->world);
}

/* Who skips a takeover step must do its work by hand, so those are only begun. */
static void skip_or_begin(struct world_service *ws)
{
    const struct operation *op = &world_service(ws)->operation;
    struct world *w = ws->world;

    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++) {
        if (run_ended(run) || sim_chance(w->sim, 400000))
            continue;
        command_clear(w->scratch, run->step == STEP_TAKEOVER || sim_chance(w->sim, 300000) ? COMMAND_STEP_BEGIN
                                                                                           : COMMAND_STEP_SKIP);
        w->scratch->step_skip.operation = op->id;
        w->scratch->step_skip.approves = run->attempt == 0;
        text_set(w->scratch->step_skip.step, NAME_MAX_BYTES, "%s", run->name);
        (void)world_operator(w);
    }
}

static void approve_or_abort(struct world_service *ws)
{
    people_decide(ws, ws->operation_state == OPERATION_PROPOSED ? COMMAND_OPERATION_APPROVE : COMMAND_OPERATION_ABORT);
}

static void pause_or_resume(struct world_service *ws)
{
    people_set(ws, world_service(ws)->paused ? SERVICE_RESUME : SERVICE_PAUSE);
}

/* Also one that a person has vouched for. */
static void restart_a_server(struct world_service *ws)
{
    struct server *s = &ws->servers[sim_random(ws->world->sim, ws->world->server_count)];

    if (s->host_dead)
        return;
    if (s->running)
        server_kill(s);
    s->switched_off = false;
    server_start(s);
}

static void transfer_the_lead(struct world_service *ws)
{
    struct world *w = ws->world;

    command_clear(w->scratch, COMMAND_LEAD);
    w->scratch->lead.node = 1 + sim_random(w->sim, w->options.node_count);
    (void)world_operator(w);
}

static void toggle_vote(struct world *w, const struct member *m)
{
    command_clear(w->scratch, COMMAND_MEMBER_SET);
    w->scratch->member_set = (struct command_member_change){ .node = m->id, .voter = !m->voter };
    (void)world_operator(w);
}

/* A removed node runs on for a while, perhaps with a lease. */
static void change_members(struct world_service *ws)
{
    struct world *w = ws->world;
    struct simnode *n = w->nodes[sim_random(w->sim, w->options.node_count)];

    if (w->options.votes_change)
        toggle_vote(w, &world_state(w)->members[n->number]);
    if (!n->wiped && !(faults_may_wipe(w, n) && sim_chance(w->sim, 200000)))
        return;
    command_clear(w->scratch, COMMAND_MEMBER_REMOVE);
    w->scratch->member_remove = (struct command_member_change){ .node = n->id, .overrides = 1u << GATE_LEASE };
    (void)world_operator(w);
    world_run(w, sim_between(w->sim, 1, 6000) * SIM_US_PER_MS);
    if (!n->wiped)
        simnode_wipe(n);
}

static void lose_a_site(struct world_service *ws)
{
    struct world *w = ws->world;
    struct simnode *n = w->nodes[sim_random(w->sim, w->options.node_count)];

    if (sim_chance(w->sim, 600000))
        faults_lose_primary_site(w);
    else
        faults_cut_off_unnoticed(n, sim_between(w->sim, 500, 15000) * SIM_US_PER_MS);
}

void people_work(struct world *w)
{
    static void (*const any[])(struct world_service *) = { change_mode,
                                                           change_replication,
                                                           drop_a_site,
                                                           configure,
                                                           move,
                                                           move,
                                                           people_take_over_again,
                                                           people_drill,
                                                           rejoin,
                                                           pause_or_resume,
                                                           restart_a_server,
                                                           lose_a_site,
                                                           pause_or_resume,
                                                           transfer_the_lead,
                                                           change_members };
    static void (*const in_operation[])(struct world_service *) = { skip_or_begin, approve_or_abort, people_vouch };
    struct world_service *ws = faults_service(w);

    if (sim_chance(w->sim, 250000)) { /* or few operations would wait for a person */
        people_set(ws, SERVICE_PAUSE);
        world_run(w, sim_between(w->sim, 1, 1000) * SIM_US_PER_MS);
        faults_lose_primary_site(w);
        move(ws);
    }
    for (int64_t left = sim_between(w->sim, 3, 12);
         left > 0 && ws->primary != SITE_NONE && (!ws->removed || world_service(ws)->present); left--) {
        if (operation_active(&world_service(ws)->operation) && sim_chance(w->sim, 500000))
            in_operation[sim_random(w->sim, sizeof in_operation / sizeof in_operation[0])](ws);
        else
            any[sim_random(w->sim, sizeof any / sizeof any[0])](ws);
        world_run(w, sim_between(w->sim, 1, sim_chance(w->sim, 500000) ? 100 : 2500) * SIM_US_PER_MS);
    }
}

/* As the refusal advises: pause it, stop coordd at its primary, and wait. That node may also just be cut off, and miss both changes. */
void people_remove_and_add(struct world *w)
{
    struct world_service *ws = &w->services[w->service_count - 1];
    struct command_service_remove *removal = &w->scratch->service_remove;

    if (ws->removed || ws->removed_count == WORLD_REMOVALS_MAX)
        return;
    people_set(ws, SERVICE_PAUSE);
    world_run(w, sim_between(w->sim, 1, 1000) * SIM_US_PER_MS);
    if (sim_chance(w->sim, 500000) && w->nodes[ws->primary]->up) {
        simnode_crash(w->nodes[ws->primary]);
        faults_later(w, UNDO_NODE_DOWN, ws->primary, 15000);
    } else {
        faults_lose_primary_site(w);
    }
    for (unsigned tries = 0; tries < 12 && !ws->removed && world_service(ws)->present; tries++) {
        command_clear(w->scratch, COMMAND_SERVICE_REMOVE);
        removal->replaces = world_service(ws)->config_version;
        text_set(removal->name, sizeof removal->name, "%s", world_service(ws)->config.name);
        (void)world_operator(w);
        world_run(w, 500 * SIM_US_PER_MS);
    }
    if (sim_chance(w->sim, 500000))
        w->options.replication = (enum replication)sim_random(w->sim, REPLICATION_COUNT);
    configure(ws);
    world_run(w, sim_between(w->sim, 1, 3000) * SIM_US_PER_MS);
    people_set(ws, SERVICE_ARM);
    people_set(ws, SERVICE_RESUME);
}

static const struct member *without_vote(const struct state *s)
{
    for (const struct member *m = s->members; m < s->members + NODES_MAX; m++)
        if (m->id != 0 && !m->voter)
            return m;
    return NULL;
}

void people_chain_standbys(struct world_service *ws)
{
    struct world *w = ws->world;
    struct server *far = &ws->servers[sim_random(w->sim, w->server_count)];

    if (far->site == ws->primary)
        far = &ws->servers[(far->site + 1) % w->server_count];
    for (const struct server *near = ws->servers; near < ws->servers + w->server_count; near++) {
        if (near == far || near->site == ws->primary || near->upstream != ws->primary || !server_streams(near) ||
            !server_streams(far) || far->severed)
            continue;
        sim_note(w->sim, "server %u of service %u streams through server %u", far->site, ws->number, near->site);
        server_point_at(far, near->site);
        far->is_led_by_hand = far->lacks_slot = true;
        return;
    }
}

bool people_have_edited(const struct world_service *ws)
{
    const struct service_config *config = &world_service(ws)->config;

    return config->mode != ws->world->options.mode || config->site_count != ws->world->server_count ||
           without_vote(world_state(ws->world)) != NULL;
}

void people_undo_edits(struct world_service *ws)
{
    const struct operation *op = &world_service(ws)->operation;
    const struct member *m = without_vote(world_state(ws->world));

    if (ws->removed) {
        if (ws->world->options.profile == PROFILE_REGION) /* it refuses the short ttls that people try */
            ws->world->options.timing.ttl_ms = timing_of(PROFILE_REGION).ttl_ms;
        configure(ws);
    }
    if (!world_service(ws)->present) /* all nodes have just started, and none has applied its log yet */
        return;
    if (m != NULL)
        toggle_vote(ws->world, m);
    if (op->state == OPERATION_PROMOTED && !site_has_node(ws->world, ws->primary))
        for (unsigned i = 0; i < op->run_count; i++) /* no site can be added until it has ended */
            people_skip(ws, op->runs[i].name);
    ws->world->options.replication = world_service(ws)->config.replication; /* a change of it may be refused */
    if (ws->world->options.replication == REPLICATION_SYNC && world_service(ws)->config.mode == MODE_SHADOW &&
        sim_chance(ws->world->sim, 200000)) /* as the refusal advises while no standby streams */
        ws->world->options.replication = REPLICATION_DEGRADABLE;
    ws->world->options.timing = world_service(ws)->config.timing;
    configure(ws);
}
