/* What this node sees, and how the others learn of it: changes of opinion go into the log and are repeated until the applied state shows them; a beat tells
 * the others that this node lives, what its wall clock says, and whose beats it misses. */
#include "node/node_parts.h"

#include <inttypes.h>

#include "base/bytes.h"
#include "base/check.h"
#include "io/log.h"

#define BEAT_VERSION 1
#define BEAT_BYTES 14
#define REPORT_DEADLINE_MS 3000u

/* --- opinions --- */

struct node_look node_look_of(const struct node *n, const struct sight *sight, uint64_t config_version)
{
    return (struct node_look){ .opinion = observer_opinion(&sight->observer),
                               .measured = observer_measured(&sight->observer),
                               .read = sight->read,
                               .unread = sight->unread,
                               .put_off = sight->put_off,
                               .received_lsn = sight->received_lsn,
                               .replayed_lsn = sight->replayed_lsn,
                               .streamed_lsn = sight->streamed_lsn,
                               .follows_epoch = sight->follows_epoch,
                               .unnoticed_us = sight_unnoticed_us(sight, node_now_us(n)),
                               .config_version = config_version };
}

/* This node is the executor and has the site's server, and the log does not know the latter yet. While the probes fail, their last answer may be from a former address. */
static bool has_found_server(const struct node *n, service_id service, site_id site, const struct node_look *look)
{
    const struct site_view *view = &n->state->services[service].views[site];

    return look->read && view->executor == n->config.self && view->beside_server != n->config.self &&
           identity_is_at_address(&n->holder.services[service].identity);
}

/* The last move has left this node's server behind, and the log does not know yet that it has found the new primary. */
static bool has_found_primary(const struct node *n, service_id service, site_id site, const struct node_look *look)
{
    const struct service *svc = &n->state->services[service];

    return svc->views[site].left_behind && svc->views[site].executor == n->config.self && look->read &&
           look->follows_epoch == svc->lease.epoch && node_rejoin_is_settled(n, service);
}

/* A function of its own: a command takes 84 KiB of stack, and a hardened build touches every page of a frame
 * at each call. */
static void submit_opinion(struct node *n, service_id service, site_id site, const struct node_look *look)
{
    struct command c;

    command_clear(&c, COMMAND_OPINION);
    c.opinion = (struct command_opinion){
        .node = n->config.self,
        .config_version = look->config_version,
        .service = service,
        .site = site,
        .opinion = look->opinion,
        .beside_server = has_found_server(n, service, site, look),
        .follows_epoch = has_found_primary(n, service, site, look) ? look->follows_epoch : 0,
    };
    node_submit_unheeded(n, &c, REPORT_DEADLINE_MS, &n->services[service].reporting[site]);
}

/* `unread`: the probes of the site's address fail. */
static enum obstacle own_obstacle(struct node *n, service_id service, site_id site, bool unread)
{
    const struct service *svc = &n->state->services[service];
    const struct holder_service *hs = &n->holder.services[service];
    enum obstacle obstacle = node_rejoin_obstacle(n, service, holder_obstacle(&n->holder, service));
    /* This comes before any other obstacle: the log must learn that no lease will follow the end of a bypass. */
    bool awaits_probe = site == svc->config.primary && hs->identity.instance != 0 && hs->silences == 0 &&
                        holder_awaits_first_probe(&n->holder, n->state, service);

    /* At a standby, the lag is measured and the clients are sent to another server than the one that this node would promote. */
    if (hs->identity.match == IDENTITY_OTHER && (awaits_probe || (obstacle == OBSTACLE_NONE && site != svc->primary)))
        return OBSTACLE_OTHER_SERVICE;
    return awaits_probe && unread ? OBSTACLE_UNCONFIRMED : obstacle;
}

void node_look_changed(struct node *n, service_id service, site_id site)
{
    int slot = state_member_slot(n->state, n->config.self);
    const struct site_view *view = &n->state->services[service].views[site];
    struct node_look now;

    if (slot < 0 || n->closing || !n->ports.look(n->ports.ctx, service, site, &now))
        return;
    node_glass_tell(n);
    node_glass_note(n, service, site, &now.opinion);
    if (!now.measured && !node_acts(n))
        return; /* it would repeat what an old snapshot says */
    if (!now.measured)
        now.opinion.ready = view->opinions[slot].ready; /* the primary may be dead: what was true before stands */
    /* Probes that cannot log in repeat the role from before the promotion, which would make the log forget the rival. */
    if (view->rival && !now.read && now.opinion.role == ROLE_STANDBY)
        now.opinion.role = ROLE_UNKNOWN;
    /* The first WAL after the gap must not revive a measurement from before it. */
    if (view->behind && now.opinion.streaming)
        now.opinion.ready = false;
    if (site == node_site(n)) {
        now.opinion.obstacle = own_obstacle(n, service, site, now.unread);
        /* The WAL receiver of a branched standby starts and fails again and again, and may be seen streaming in between. */
        if (mark_branched(&n->state->services[service].mark, n->holder.services[service].timeline)) {
            now.opinion.ready = now.opinion.streaming = false;
            now.opinion.later_timeline = n->holder.services[service].timeline;
        }
        node_missed_count(n, service, &now);
        now.opinion.missed = node_missed_too_much(n, service);
        now.opinion.ready = now.opinion.ready && !now.opinion.missed;
    }
    if (n->services[service].reporting[site])
        return;
    /* The last obstacle stands until the guard is asked again. NO_SOCKET does not: it would keep this node from being the executor, and only that one asks. */
    if (now.opinion.obstacle == OBSTACLE_UNKNOWN && view->opinions[slot].obstacle != OBSTACLE_NO_SOCKET)
        now.opinion.obstacle = view->opinions[slot].obstacle;
    if (view_lacks(view, (unsigned)slot, &now.opinion, now.config_version) ||
        has_found_server(n, service, site, &now) || has_found_primary(n, service, site, &now))
        submit_opinion(n, service, site, &now);
}

/* Submits each opinion that the applied state does not show yet. */
static void report_opinions(struct node *n)
{
    for (unsigned i = 0; i < n->state->service_end; i++) {
        const struct service *svc = &n->state->services[i];

        for (unsigned j = 0; svc->present && j < svc->config.site_count; j++)
            node_look_changed(n, (service_id)i, svc->config.sites[j].site);
    }
}

void node_saw_server(struct node *n, service_id service, site_id site, instance_id instance)
{
    if (site == node_site(n))
        holder_on_probe(&n->holder, service, instance);
}

static void submit_sighting(struct node *n, service_id service, bool *pending)
{
    const struct node_service *own = &n->services[service];
    struct command c;

    command_clear(&c, COMMAND_SIGHTING);
    c.sighting = (struct command_sighting){ service, n->state->services[service].lease.site, own->sighted_epoch,
                                            n->config.self, own->sighted_index };
    node_submit_unheeded(n, &c, REPORT_DEADLINE_MS, pending);
}

/* The write may have been seen while there was no leader, at a site that is out of reach by now. */
static void repeat_sightings(struct node *n)
{
    for (unsigned i = 0; i < n->state->service_end && node_acts(n); i++) {
        const struct service *svc = &n->state->services[i];
        struct node_service *own = &n->services[i];
        /* An earlier veto does not void the certificates that came after it. */
        bool is_told = service_vetoed(svc) && svc->proof.veto.index > own->sighted_index;

        if (own->sighted_epoch != 0 && own->sighted_epoch == svc->lease.epoch && !own->sighting &&
            service_enforced(svc) && lease_forbids_since(&svc->lease, own->sighted_index) && !is_told)
            submit_sighting(n, (service_id)i, &own->sighting);
    }
}

/* A write that began after this node had applied the expiry was acknowledged: enforcement is broken at that site. */
void node_saw_write(struct node *n, service_id service, site_id site, epoch_t epoch, uint64_t looked_index)
{
    const struct service *svc = &n->state->services[service];

    if (!node_acts(n) || n->closing || svc->lease.site != site || svc->lease.epoch != epoch ||
        !lease_forbids_since(&svc->lease, looked_index) || !service_enforced(svc))
        return;
    /* A node that has just woken may have missed a new lease. The log judges its sighting. */
    if (n->services[service].accused_epoch != epoch && !node_has_just_woken(n)) {
        log_event(LOG_LEVEL_ERROR, "write_after_expiry", "service=%s site=%s epoch=%" PRIu64 " fix=%s",
                  svc->config.name, state_site_name(n->state, site), epoch,
                  "its lease_guard does not enforce, as under broken glass: see coordctl status");
        n->services[service].accused_epoch = epoch;
    }
    n->services[service].sighted_epoch = epoch;
    n->services[service].sighted_index = looked_index;
    submit_sighting(n, service, NULL);
}

/* --- this life of the process --- */

static void on_started(void *ctx, enum status status, const struct outcome *outcome)
{
    struct node *n = ctx;

    n->starting = false;
    if (status == STATUS_OK && outcome->status != STATUS_OK && n->state->cluster_id != 0 && !n->start_refused) {
        n->start_refused = true;
        log_event(LOG_LEVEL_ERROR, "start_refused", "node=%s reason=%s", n->config.name, outcome->reason);
    }
    if (status != STATUS_OK || outcome->status != STATUS_OK || n->superseded_by != 0)
        return; /* no leader yet, or no member list yet: the next beat tries again */
    n->acts_from = outcome->value;
    n->acts_since_us = node_now_us(n);
    log_event(LOG_LEVEL_INFO, "acting", "node=%s from_index=%" PRIu64, n->config.name, n->acts_from);
    holder_act_from(&n->holder, n->acts_from);
    node_wake(n);
}

/* A state restored from a snapshot may be older than what this node acted on before its restart. So it writes an entry of its own, and acts only from there on. */
static void announce_start(struct node *n)
{
    struct command c;

    if (n->starting || n->acts_from != 0 || n->superseded_by != 0 || n->glass_search == GLASS_SOUGHT)
        return;
    n->starting = true;
    command_clear(&c, COMMAND_NODE_STARTED);
    c.node_started = (struct command_node_started){ n->config.self, program_version };
    node_submit(n, &c, REPORT_DEADLINE_MS, on_started, n);
}

void node_superseded(struct node *n, node_id by)
{
    int slot = state_member_slot(n->state, by);

    if (slot >= 0 && n->state->members[slot].joining)
        by = 0; /* that member never had the log: it was joined with a wrong --generation */
    if (by != 0 && n->superseded_by == 0) {
        log_event(LOG_LEVEL_ERROR, "generation_over", "told_by=%" PRIu64 " reason=%s fix=%s", by,
                  "the member in told_by has made a forced recovery, so this node renews no lease and runs no step",
                  "stop coordd, and coordd quarantine here; if the recovery was a mistake: docs/members.md");
        n->acts_from = 0;
        holder_act_from(&n->holder, 0);
        node_wake(n); /* its steps are cancelled */
    }
    n->superseded_by = by;
}

/* --- beats --- */

/* Gives this node's wall clock. */
static int64_t read_own_clock(const struct node *n, struct clocks *clocks)
{
    int64_t wall_ms = n->ports.wall_ms(n->ports.ctx);

    clocks_own(clocks, n->state, n->config.self, wall_ms, node_now_us(n) / 1000);
    return wall_ms;
}

int64_t node_wall_ms(const struct node *n)
{
    struct clocks clocks = n->clocks; /* the own clock may have been set since the last beat */
    int64_t wall_ms = read_own_clock(n, &clocks);

    return wall_ms + clocks_middle_ms(&clocks, n->state);
}

static bool doubts_own_clock(const struct node *n)
{
    int slot = state_member_slot(n->state, n->config.self);

    return slot >= 0 && (clocks_off(&n->clocks, n->state) >> slot & 1u) != 0;
}

static void send_beats(struct node *n)
{
    node_id leader = rnode_leadership(n->rnode).leader;
    uint8_t bytes[BEAT_BYTES];
    struct writer w;

    writer_init(&w, bytes, sizeof bytes);
    writer_u8(&w, BEAT_VERSION);
    writer_bool(&w, n->warm);
    writer_i64(&w, n->ports.wall_ms(n->ports.ctx));
    writer_bool(&w, leader != 0 && !node_glass_comes_first(n));
    writer_bool(&w, doubts_own_clock(n));
    writer_u16(&w, links_beat(&n->links, n->state, n->config.self, leader != 0));
    ASSERT(writer_ok(&w));
    /* A lost beat is followed by the next. The leader may be one that this node's state does not show yet. */
    if (leader != 0 && leader != n->config.self)
        (void)n->link->send(n->link->ctx, leader, MESSAGE_BEAT, bytes, w.used);
    for (unsigned i = 0; i < NODES_MAX; i++) {
        node_id member = n->state->members[i].id;

        if (member != 0 && member != leader && member != n->config.self)
            (void)n->link->send(n->link->ctx, member, MESSAGE_BEAT, bytes, w.used);
    }
}

void node_hear_beat(struct node *n, node_id from, const uint8_t *bytes, size_t length)
{
    struct reader r;
    bool warm, follows, doubts;
    int64_t wall_ms;
    uint16_t misses;

    reader_init(&r, bytes, length);
    if (reader_u8(&r) != BEAT_VERSION)
        return;
    warm = reader_bool(&r);
    wall_ms = reader_i64(&r);
    follows = reader_bool(&r);
    doubts = reader_bool(&r);
    misses = reader_u16(&r);
    if (!reader_ok(&r) || wall_ms < 0 || wall_ms > AT_MS_MAX)
        return;
    if (follows) /* beats also come from a node whose Raft port is closed, and that can neither vote nor learn of a step */
        leader_heard(&n->leader, n->state, from, warm);
    clocks_heard(&n->clocks, n->state, from, wall_ms - read_own_clock(n, &n->clocks), doubts);
    links_heard(&n->links, n->state, from, misses);
}

void node_set_beat(struct node *n, uint32_t beat_ms)
{
    n->config.beat_ms = n->leader.beat_ms = beat_ms;
}

void node_beat(struct node *n)
{
    if (n->closing)
        return;
    (void)read_own_clock(n, &n->clocks);
    send_beats(n);
    announce_start(n);
    report_opinions(n);
    repeat_sightings(n);
    node_restart_beat(n);
}
