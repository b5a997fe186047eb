/* People: what they command at bad moments, and what they do in the end. */
#include "tests/sim/faults_internal.h"

#include "base/text.h"
#include "core/gates.h"
#include "core/partner.h"
#include "core/rival.h"
#include "tests/sim/status_check.h"

/* numbers that the log does not give away before it hears of this one: docs/safety.md, What remains */
#define BY_HAND 10
#define TTL_CHANGED_MAX_MS 10000                 /* a longer one is there for what its length shows */
#define PATIENCE_US (25 * (int64_t)SIM_US_PER_S) /* with an operation that gets no further */
#define FORCED (1u << GATE_READY | 1u << GATE_OPERATION | 1u << GATE_GAP | 1u << GATE_PAUSED)

/* An older copy was put back at the primary's site, and is not given the lease. */
static bool primary_lacks_writes(const struct state *s, const struct service *svc)
{
    int slot = svc->primary == SITE_NONE ? -1 : state_member_slot(s, svc->views[svc->primary].executor);

    return slot >= 0 && !lease_live(&svc->lease) && svc->views[svc->primary].opinions[slot].obstacle == OBSTACLE_LACKS;
}

static void end_of_a_broken_glass(struct world_service *ws, struct server *primary)
{
    if (!primary->running || !primary->guard.break_glass || !sim_chance(ws->world->sim, 300000))
        return;
    server_kill(primary); /* it was meant for an hour, and is over */
    server_start(primary);
}

static void rebuild_others(struct world_service *ws, struct server *primary)
{
    for (unsigned i = 0; i < ws->world->server_count; i++) {
        struct server *s = &ws->servers[i];
        bool stays_down =
            s->switched_off || (ws->removed && s->half_written); /* no node rejoins before the first grant */

        if (s == primary || s->host_dead || (!s->running && !stays_down) || s->process.paused)
            continue;
        if (!s->in_recovery || stays_down || !server_follows(s, &primary->wal)) {
            sim_note(ws->world->sim, "people rebuild the server of site %u from site %u (service %u)", i, primary->site,
                     ws->number);
            server_rebuild(s, primary);
        } else if (ws->world->options.no_rejoin && !s->is_led_by_hand) {
            server_point_at(s, primary->site);
        } else if (s->severed) {
            s->severed = false;
        }
    }
}

void people_rebuild(struct world_service *ws)
{
    struct server *primary = world_server(ws, ws->primary);
    const struct service *svc = world_service(ws);

    if (primary == NULL)
        return;
    if (primary->switched_off && svc->operation.state != OPERATION_RUNNING &&
        (ws->removed || svc->primary == ws->primary) && !primary->host_dead) {
        primary->switched_off = false; /* nothing came of it: it is the primary still */
        server_start(primary);
    }
    end_of_a_broken_glass(ws, primary);
    if (primary->running && !primary->in_recovery && !primary->process.paused && !operation_active(&svc->operation) &&
        (ws->removed ||
         (svc->primary == ws->primary && lease_live(&svc->lease) && svc->mark.instance == primary->guard.instance)))
        rebuild_others(ws, primary);
}

/* Nothing is left that would run pg_promote: it has run, or the node that was to run it is lost and has a successor. */
static bool promotion_is_over(const struct service *svc, const struct server *s)
{
    return !operation_active(&svc->operation) ||
           (svc->operation.state == OPERATION_PROMOTED &&
            (status_says(s->service, "is still a standby") || s->wal.timeline >= svc->mark.newest_timeline ||
             svc->views[s->site].executor != svc->lease.holder));
}

/* `pg_ctl promote` at the primary's site, as status or the failed step advises: its node is lost, or the server was started without lease_guard and is a standby
 * since. */
static void people_promote(struct world_service *ws)
{
    struct server *s = world_server(ws, ws->primary);

    if (s != NULL && s->running && s->in_recovery && !s->unguarded && promotion_is_over(world_service(ws), s)) {
        sim_note(ws->world->sim, "people promote the server of site %u by hand (service %u)", s->site, ws->number);
        server_promote(s, world_service(ws)->mark.newest_timeline + BY_HAND);
    }
}

/* The service stays where the drill takes it, so that the world comes to rest. */
void people_drill(struct world_service *ws)
{
    const struct drill *last = &world_service(ws)->drill;
    struct world *w = ws->world;
    struct command *c = w->scratch;

    command_clear(c, drill_active(last) ? COMMAND_DRILL_STOP : COMMAND_DRILL_START);
    if (drill_active(last)) {
        c->drill_stop.drill = last->id;
    } else {
        c->drill_start = (struct command_drill_start){ .service = ws->number, .by_hand = true };
        c->drill_start.mode = (enum drill_mode)sim_random(w->sim, DRILL_MODE_COUNT);
        c->drill_start.from = world_service(ws)->primary;
        c->drill_start.to = (site_id)sim_random(w->sim, w->server_count);
    }
    (void)world_operator(w);
}

void people_move_the_service(struct world *w)
{
    struct world_service *ws = faults_service(w);
    const struct service *svc = world_service(ws);
    struct command *c = w->scratch;

    if (sim_chance(w->sim, 250000)) {
        people_drill(ws);
        return;
    }
    command_clear(c, COMMAND_OPERATION_START);
    c->operation_start =
        (struct command_operation_start){ .service = ws->number,
                                          .kind = sim_chance(w->sim, 500000) ? OPERATION_SWITCHOVER : OPERATION_PROMOTE,
                                          .from = svc->primary,
                                          .to = (site_id)sim_random(w->sim, w->server_count),
                                          .epoch = svc->lease.epoch };
    if (sim_chance(w->sim, 500000))
        c->operation_start.overrides = FORCED;
    (void)world_operator(w);
}

/* Its second step waits for a person, who may never come. */
static void operator_run(struct world_service *ws)
{
    const struct service *svc = world_service(ws);
    struct command *c = ws->world->scratch;

    command_clear(c, COMMAND_OPERATION_START);
    c->operation_start = (struct command_operation_start){
        .service = ws->number, .kind = OPERATION_RUNBOOK, .from = svc->primary, .to = svc->config.sites[0].site
    };
    text_set(c->operation_start.runbook, NAME_MAX_BYTES, "%s", svc->config.runbooks[0].name);
    (void)world_operator(ws->world);
}

void people_decide(struct world_service *ws, enum command_kind kind)
{
    struct command *c = ws->world->scratch;

    command_clear(c, kind);
    c->operation_abort.operation = world_service(ws)->operation.id;
    text_set(c->operation_abort.reason, DETAIL_MAX_BYTES, "simulated");
    (void)world_operator(ws->world);
}

void people_abort(struct world *w)
{
    people_decide(faults_service(w), COMMAND_OPERATION_ABORT);
}

void people_set(struct world_service *ws, enum service_change change)
{
    struct command *c = ws->world->scratch;

    command_clear(c, COMMAND_SERVICE_SET);
    c->service_set.service = ws->number;
    c->service_set.change = change;
    (void)world_operator(ws->world);
}

/* For good, or for a time that is over when nobody thinks of it. */
static void operator_pause(struct world_service *ws)
{
    struct command *c = ws->world->scratch;

    command_clear(c, COMMAND_SERVICE_SET);
    c->service_set.service = ws->number;
    c->service_set.change = SERVICE_PAUSE;
    c->service_set.for_ms = sim_chance(ws->world->sim, 500000) ? 0 : 3000;
    (void)world_operator(ws->world);
}

static void operator_ttl(struct world *w, uint32_t ttl_ms)
{
    w->options.timing.ttl_ms = ttl_ms;
    if (w->options.replication != REPLICATION_ASYNC) /* in the same file */
        w->options.replication = (enum replication)sim_random(w->sim, REPLICATION_COUNT);
    sim_note(w->sim, "ttl %u ms", ttl_ms);
    (void)world_configure(w);
}

/* Raised, then lowered while answers are being lost; the guard may be open for the longer one when the site is lost. */
void people_change_ttl(struct world *w)
{
    if (w->options.timing.ttl_ms > TTL_CHANGED_MAX_MS)
        return;
    operator_ttl(w, sim_chance(w->sim, 500000) ? 6000 : 3000);
    world_run(w, sim_between(w->sim, 400, 2000) * SIM_US_PER_MS);
    faults_degrade(w, NET_HOSTS_MAX, sim_chance(w->sim, 700000) ? 300000 : 0, 0);
    operator_ttl(w, 2000);
    world_run(w, sim_between(w->sim, 1, 700) * SIM_US_PER_MS);
    if (sim_chance(w->sim, 800000))
        faults_lose_primary_site(w);
    faults_degrade(w, NET_HOSTS_MAX, 0, 0);
}

/* A person restarts the primary with broken glass, since writes matter more to them than the proof; later without it. */
void people_break_glass(struct world *w)
{
    struct world_service *ws = faults_service(w);
    struct server *s = world_server(ws, ws->primary);

    if (s == NULL || !s->running || s->process.paused || s->in_recovery)
        return;
    faults_degrade(w, s->host, 0,
                   sim_chance(w->sim, 700000) ? 400000 : 0); /* a renewal of its last life may be on its way */
    world_run(w, sim_between(w->sim, 1, 700) * SIM_US_PER_MS);
    if (s->running)
        server_kill(s);
    server_start_with_broken_glass(s);
    world_run(w, sim_between(w->sim, 1, 2500) * SIM_US_PER_MS);
    if (sim_chance(w->sim, 700000))
        faults_lose_primary_site(w);
    faults_degrade(w, NET_HOSTS_MAX, 0, 0);
}

void people_at_the_worst_moment(struct world *w)
{
    struct world_service *ws = faults_service(w);

    switch (sim_random(w->sim, 6)) {
    case 0:
        people_move_the_service(w);
        return;
    case 1:
        people_decide(ws, COMMAND_OPERATION_ABORT);
        return;
    case 2:
        operator_pause(ws);
        return;
    case 3:
        people_set(ws, sim_chance(w->sim, 500000) ? SERVICE_ARM : SERVICE_RESUME);
        return;
    case 4:
        people_decide(ws, COMMAND_OPERATION_APPROVE);
        return;
    default:
        (void)world_configure(w);
    }
}

/* Long enough for a snapshot of the time in which nothing was enforced; with it the site comes back, cut off, after the failover. */
void people_toggle_before_the_site_returns(struct world *w)
{
    struct world_service *ws = faults_service(w);

    operator_pause(ws);
    world_run(w, sim_between(w->sim, 500, 8000) * SIM_US_PER_MS);
    people_set(ws, SERVICE_ARM);
    people_set(ws, SERVICE_RESUME);
    world_run(w, sim_between(w->sim, 500, 3000) * SIM_US_PER_MS);
    faults_primary_site_returns_cut_off(w);
}

/* Enforcement is switched off and on again, and the primary's site is lost between the two or soon after. */
void people_toggle_and_lose(struct world *w)
{
    struct world_service *ws = faults_service(w);
    bool between = sim_chance(w->sim, 500000);

    operator_pause(ws);
    world_run(w, sim_between(w->sim, 1, 1500) * SIM_US_PER_MS);
    if (between)
        faults_lose_primary_site(w);
    people_set(ws, SERVICE_ARM);
    people_set(ws, SERVICE_RESUME);
    world_run(w, sim_between(w->sim, 1, 400) * SIM_US_PER_MS);
    if (!between)
        faults_lose_primary_site(w);
}

/* The runbook waits for a person, or is at work, and the failover must not wait for it. */
void people_run_and_lose(struct world *w)
{
    operator_run(faults_service(w));
    world_run(w, sim_between(w->sim, 1, 3000) * SIM_US_PER_MS);
    faults_lose_primary_site(w);
}

static void promote_by_force(struct world_service *ws, site_id to)
{
    const struct service *svc = world_service(ws);
    struct command *c = ws->world->scratch;

    command_clear(c, COMMAND_OPERATION_START);
    c->operation_start = (struct command_operation_start){
        .service = ws->number, .kind = OPERATION_PROMOTE, .from = svc->primary, .to = to, .epoch = svc->lease.epoch
    };
    c->operation_start.overrides = FORCED | 1u << GATE_STANDBY;
    (void)world_operator(ws->world);
}

/* An honest person, who stops the old primary first. */
void people_vouch(struct world_service *ws)
{
    const struct service *svc = world_service(ws);
    struct server *s = world_server(ws, svc->primary);

    if (svc->operation.state != OPERATION_RUNNING || s == NULL)
        return;
    if (s->running)
        server_kill(s);
    people_decide(ws, COMMAND_OPERATOR_CERTIFICATE);
    s->switched_off = true;
}

/* In a pause the primary's node is cut off, and perhaps frozen with its clock. A person stops the server and says so; something starts it again. */
void people_vouch_and_it_starts_again(struct world *w)
{
    struct world_service *ws = faults_service(w);
    struct server *s = world_server(ws, ws->primary);
    int64_t away_us = sim_between(w->sim, 1500, 5000) * SIM_US_PER_MS;

    if (s == NULL)
        return;
    people_set(ws, SERVICE_PAUSE);
    world_run(w, SIM_US_PER_S);
    faults_cut_off_unnoticed(w->nodes[s->site], away_us);
    world_run(w, away_us / 2);
    promote_by_force(ws, (site_id)((s->site + 1u) % w->server_count));
    world_run(w, away_us / 4);
    people_vouch(ws);
    world_run(w, away_us / 5);
    if (s->switched_off && !s->running && !s->host_dead && !s->half_written) {
        s->switched_off = false;
        server_start(s);
    }
}

void people_act(struct world *w)
{
    struct world_service *ws = faults_service(w);

    switch (sim_random(w->sim, 13)) {
    case 12:
        operator_run(ws);
        return;
    case 10:
    case 11:
        people_toggle_and_lose(w);
        return;
    case 0:
    case 1:
    case 2:
        people_move_the_service(w);
        return;
    case 3:
    case 4:
        people_decide(ws, COMMAND_OPERATION_ABORT);
        return;
    case 5:
        people_decide(ws, COMMAND_OPERATION_APPROVE);
        return;
    case 6:
        operator_pause(ws);
        return;
    case 7:
        people_vouch(ws);
        return;
    default:
        people_set(ws, SERVICE_ARM);
        people_set(ws, SERVICE_RESUME);
    }
}

void people_skip(struct world_service *ws, const char *step)
{
    struct command *c = ws->world->scratch;

    command_clear(c, COMMAND_STEP_SKIP);
    c->step_skip.operation = world_service(ws)->operation.id;
    text_set(c->step_skip.step, sizeof c->step_skip.step, "%s", step);
    (void)world_operator(ws->world);
}

bool site_has_node(const struct world *w, site_id site)
{
    for (unsigned i = 0; i < w->options.node_count; i++)
        if (w->nodes[i]->site == site && !w->nodes[i]->wiped)
            return true;
    return false;
}

static unsigned furthest(const struct world_service *ws)
{
    unsigned best = ws->primary == 0 ? 1 : 0;

    for (unsigned i = 0; i < ws->world->server_count; i++) {
        const struct wal *wal = &ws->servers[i].wal, *most = &ws->servers[best].wal;

        if (i != ws->primary &&
            (wal->timeline != most->timeline ? wal->timeline > most->timeline : wal->lsn > most->lsn))
            best = i;
    }
    return best;
}

/* A person has vouched for it, or its fence has stopped it. No node starts such a server. */
static bool is_stopped_old_primary(const struct server *s)
{
    return !s->host_dead && (s->switched_off || (!s->running && !s->in_recovery && !s->half_written));
}

static void move_from_a_lost_node(struct world_service *ws)
{
    struct world *w = ws->world;
    const struct service *svc = world_service(ws);
    unsigned first = (unsigned)sim_random(w->sim, w->server_count);

    if (svc->operation.state == OPERATION_ABORTED) /* another was ahead of it: its reason has told which */
        first = furthest(ws);

    for (unsigned j = 0; j < w->server_count; j++) {
        unsigned i = (first + j) % w->server_count;

        if (i == ws->primary || !site_has_node(w, (site_id)i))
            continue;
        if (is_stopped_old_primary(&ws->servers[i])) { /* all that is left; gate `standby` asks for its start */
            ws->servers[i].switched_off = false;
            server_start(&ws->servers[i]);
        }
        if (ws->servers[i].half_written && !ws->servers[i].host_dead) /* copied by hand */
            server_rebuild(&ws->servers[i], &ws->servers[ws->primary]);
        if (ws->servers[i].running && ws->servers[i].guard.break_glass) { /* gate `able` asks for it */
            server_kill(&ws->servers[i]);
            server_start(&ws->servers[i]);
        }
        promote_by_force(ws, (site_id)i);
        return;
    }
}

/* The only node of the primary's site is gone for good: nobody renews or fences there. A person vouches for the server, having switched it
 * off, and the service is moved to a site that has a node. */
static void help_past_a_lost_node(struct world_service *ws)
{
    const struct service *svc = world_service(ws);

    if (svc->operation.state == OPERATION_RUNNING)
        people_vouch(ws);
    else if (svc->operation.state != OPERATION_UNDOING)
        move_from_a_lost_node(ws);
}

/* Another node than the last holder: the holder's is gone. */
static bool executor_waits_for_lease(const struct service *svc)
{
    return svc->primary != SITE_NONE && lease_ended(&svc->lease) &&
           svc->views[svc->primary].executor != svc->lease.holder;
}

/* The other sites were added after the lost holder's last renewal. Status advises a promotion. */
static bool promises_never_end(const struct state *s, const struct service *svc)
{
    return executor_waits_for_lease(svc) && service_promises_may_run(svc) && state_promiser_heard(s, svc) == 0;
}

/* As status says; in these worlds the server of the old directory has always stopped. */
static bool new_directory_needs_a_pause(const struct world_service *ws, const struct service *svc)
{
    return service_server_unproven(world_state(ws->world), svc) &&
           state_heard(world_state(ws->world), svc->lease.holder) && svc->lease.enforcement.directory != 0 &&
           svc->lease.enforcement.directory != server_directory(&ws->servers[svc->lease.site]);
}

/* The node that runs it is gone, and its deadline is long: they start the application themselves. */
static void deploy_by_hand(struct world_service *ws)
{
    const struct service *svc = world_service(ws);
    const struct step_run *run = NULL;
    bool moves = svc->operation.state == OPERATION_PREPARING || svc->operation.state == OPERATION_PROMOTED;

    for (unsigned i = 0; i < svc->operation.run_count; i++)
        if (svc->operation.runs[i].step == STEP_TAKEOVER && svc->operation.runs[i].takeover == TAKEOVER_APP)
            run = &svc->operation.runs[i];
    if (!moves || run == NULL || run->state != RUN_ASSIGNED || ws->world->sim->now_us - ws->operation_us < PATIENCE_US)
        return;
    ws->servers[run->site].application = true;
    people_skip(ws, "app");
}

/* As status advises for a step with `once` whose attempt has failed, or was interrupted. */
static void retry_held_steps(struct world_service *ws)
{
    const struct operation *op = &world_service(ws)->operation;
    struct command *c = ws->world->scratch;

    for (const struct step_run *run = op->runs; operation_active(op) && run < op->runs + op->run_count; run++) {
        if (!run_held(run) || !phrase_given(&run->detail))
            continue;
        command_clear(c, COMMAND_STEP_BEGIN);
        c->step_begin.operation = op->id;
        text_set(c->step_begin.step, sizeof c->step_begin.step, "%s", run->name);
        (void)world_operator(ws->world);
    }
}

/* They have forced the service away from a server under broken glass, and stand by that. A pause is refused while that server runs. */
static void give_up_a_stand_in(struct world_service *ws)
{
    struct server *s = world_server(ws, rival_stand_in(world_service(ws)));

    if (s == NULL)
        return;
    if (s->running)
        server_kill(s);
    s->switched_off = true;
    people_set(ws, SERVICE_PAUSE);
}

/* What people do in the end: arm and resume; and, where the report says that it waits for a person, abort, or move on. Where nothing proves that the
 * last holder's server is closed they look at it (in these worlds it is the same one), pause, and resume when the lease is granted. */
void people_help(struct world_service *ws, bool abort)
{
    const struct service *svc = world_service(ws);

    people_rebuild(ws);
    people_promote(ws);
    retry_held_steps(ws);
    if (people_have_edited(ws))
        people_undo_edits(ws);
    if ((abort && executor_waits_for_lease(svc) && service_enforced(svc)) || new_directory_needs_a_pause(ws, svc)) {
        people_set(ws, SERVICE_PAUSE);
    } else if ((!svc->armed || svc->paused) && !(abort && executor_waits_for_lease(svc))) {
        people_set(ws, SERVICE_ARM);
        people_set(ws, SERVICE_RESUME);
    }
    if (primary_lacks_writes(world_state(ws->world), svc) && svc->operation.state != OPERATION_RUNNING &&
        svc->operation.state != OPERATION_UNDOING) {
        if (svc->operation.state != OPERATION_ABORTED && sim_chance(ws->world->sim, 500000))
            move_from_a_lost_node(ws); /* whoever has them */
        else
            people_set(ws, SERVICE_PAUSE); /* they are given up, at the latest when nobody has them */
    }
    if (abort && (!site_has_node(ws->world, ws->primary) || promises_never_end(world_state(ws->world), svc)))
        help_past_a_lost_node(ws);
    if (abort && partner_strict(svc)) { /* as status says: they go on without a standby */
        ws->world->options.replication = REPLICATION_DEGRADABLE;
        ws->world->options.timing = svc->config.timing; /* their last file may have been refused */
        (void)world_configure(ws->world);
    }
    if (abort) {
        give_up_a_stand_in(ws);
        deploy_by_hand(ws);
    }
    if (abort && ws->removed_count > 0 && ws->dns.site != ws->primary && !operation_active(&svc->operation))
        people_take_over_again(ws); /* the log has forgotten the steps that the removed service was owed */
    if (abort && svc->operation.state == OPERATION_UNDOING)
        people_skip(ws, "reconnect"); /* of a standby that is gone */
    if (svc->operation.state == OPERATION_PROPOSED || svc->operation.state == OPERATION_WORKING ||
        (abort && svc->operation.state == OPERATION_RUNNING && ws->world->sim->now_us - ws->operation_us > PATIENCE_US))
        people_decide(ws, COMMAND_OPERATION_ABORT);
}
