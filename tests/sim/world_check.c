/* What must never happen. The log's truth is taken from whoever applies an entry first; the servers' truth is looked at in simulated real time. */
#include <inttypes.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/crc32c.h"
#include "core/plan.h"
#include "tests/sim/simnode.h"
#include "tests/sim/world.h"

#define DIGEST_EVERY 64   /* entries between two comparisons of the whole state; a divergence does not heal */
#define WAIT_LOOK_EVERY 4 /* entries */
#define ENCODED_MAX (1024 * 1024)

static uint64_t digest_of(const struct state *s, const uint8_t *outcome, size_t outcome_bytes)
{
    static uint8_t encoded[ENCODED_MAX];
    uint32_t crc = crc32c(0, outcome, outcome_bytes);
    size_t used = 0;

    if (s->applied_index % DIGEST_EVERY == 0) {
        ASSERT(snapshot_encode(s, encoded, sizeof encoded, &used) == STATUS_OK);
        ASSERT(state_is_sound(s)); /* or no follower would take the snapshot */
        crc = crc32c(crc, encoded, used);
    }
    return (uint64_t)crc | UINT64_C(1) << 32;
}

/* Before the first grant the configured primary's guard is open, because nothing is enforced yet. */
static site_id rightful(const struct world_service *ws)
{
    return ws->primary == SITE_NONE ? ws->home : ws->primary;
}

/* What a person has overridden is theirs to answer for: the guard, or the doubt about its clock. */
static bool overridden(const struct server *s)
{
    if (s->guard.break_glass)
        return !s->glass_known;
    return !s->guard.bypass && s->guard.epoch != 0 && s->guard.epoch <= s->risked_epoch;
}

void world_changed(struct world_service *ws)
{
    ws->changed = true;
    ws->world->changed = true;
}

void world_on_acknowledged(struct world_service *ws, struct server *s)
{
    if (s->site == ws->primary)
        ws->owed = (struct wal){ .timeline = s->wal.timeline, .lsn = s->acknowledged_lsn };
    if (rightful(ws) != s->site && !overridden(s) && s->acknowledged_lsn > s->inherited_lsn)
        sim_fail(ws->world->sim,
                 "SPLIT BRAIN: site %u acknowledges a write of service %u (guard epoch %" PRIu64
                 "%s), site %u is primary since epoch %" PRIu64,
                 s->site, ws->number, s->guard.epoch, s->guard.bypass ? ", bypass" : "", rightful(ws), ws->epoch);
}

static bool holds_all(const struct server *s)
{
    const struct holding *told = &s->service->told;

    return told->lsn == 0 ||
           wal_is_part_of(s->service, &(struct wal){ .timeline = told->timeline, .lsn = told->lsn }, &s->wal);
}

void world_on_rewritten(const struct server *s, site_id primary)
{
    const struct world_service *ws = s->service;

    if (rightful(ws) == s->site)
        sim_fail(ws->world->sim, "site %u is the primary of service %u, and its directory is rewritten", s->site,
                 ws->number);
    if (holds_all(s) && !holds_all(&ws->servers[primary]))
        sim_fail(ws->world->sim,
                 "the directory of site %u is rewritten, and only it holds what the log was told of (service %u)",
                 s->site, ws->number);
}

static void check_service(struct world_service *ws)
{
    struct sim *sim = ws->world->sim;
    unsigned passing = 0;

    for (unsigned i = 0; i < ws->world->server_count; i++) {
        const struct server *s = &ws->servers[i];
        if (!server_passes(s) || overridden(s) || s->partner.required)
            continue; /* what such a one acknowledges is checked write by write */
        passing++;
        if (ws->in_sync && !s->guard.bypass && !s->guard.break_glass)
            sim_fail(sim, "site %u would acknowledge alone, and the log says that its partner is in sync (service %u)",
                     i, ws->number);
        if (ws->proven)
            sim_fail(sim,
                     "site %u would acknowledge although its end is proven (service %u, guard epoch %" PRIu64
                     "%s, epoch %" PRIu64 ")",
                     i, ws->number, s->guard.epoch, s->guard.bypass ? ", bypass" : "", ws->epoch);
        if (rightful(ws) != s->site)
            sim_fail(sim,
                     "site %u would acknowledge (service %u, guard epoch %" PRIu64
                     "), site %u is primary in epoch %" PRIu64,
                     i, ws->number, s->guard.epoch, rightful(ws), ws->epoch);
    }
    if (passing > 1)
        sim_fail(sim, "SPLIT BRAIN: %u sites would acknowledge at the same instant (service %u)", passing, ws->number);
}

/* A guard closes with time, but opens only by an event: only then a look is news. */
void world_check_instant(struct world *w)
{
    if (!w->changed)
        return;
    w->changed = false;
    for (unsigned i = 0; i < w->service_count; i++) {
        if (!w->services[i].changed)
            continue;
        w->services[i].changed = false;
        check_service(&w->services[i]);
    }
}

/* Until the log has a renewal of a later life of the server. A grant that was asked for before the glass was broken may come after it, and before any news of it:
 * the person who broke it answers for that epoch, too. */
static bool glass_may_explain(const struct world_service *ws)
{
    return ws->glass_broken && ws->glass_grants <= 1;
}

/* For how long `from` has acknowledged what `to` lacks. A standby that missed a promotion and follows a server of the time before it lacks all
 * that was acknowledged on the new timeline. */
static int64_t lacks_us(const struct world_service *ws, const struct server *to, const struct server *from,
                        struct span in)
{
    if (to->wal.timeline == from->wal.timeline)
        return server_acknowledged_us(from, to->wal.lsn, in);
    if (server_follows(to, &from->wal) || from->acknowledged_us < ws->primary_since_us)
        return 0;
    return server_acknowledged_us(from, 0, in);
}

static void check_lossless(const struct world_service *ws, const struct server *from, const struct server *to)
{
    if (ws->owed.lsn != 0 && !wal_is_part_of(ws, &ws->owed, &to->wal))
        sim_fail(to->world->sim,
                 "LOST: site %u is promoted at lsn %" PRIu64 ", and site %u has acknowledged %" PRIu64
                 " of synchronous service %u",
                 to->site, to->wal.lsn, from->site, ws->owed.lsn, ws->number);
}

static bool may_lose_nothing(const struct world_service *ws, const struct service *svc)
{
    return ws->lossless && ((svc->operation.overrides >> GATE_GAP) & 1u) == 0 && !glass_may_explain(ws);
}

/* No gap is noticed before the stream is known to be silent. A standby that streams from another one goes on getting keepalives, and takes the longest. */
static int64_t lag_allowed_us(const struct world_service *ws)
{
    int64_t lag_us = (int64_t)ws->world->options.max_lag_ms * SIM_US_PER_MS, silence_us = ws->world->options.silence_us;

    for (const struct server *s = ws->servers; s < ws->servers + ws->world->server_count; s++)
        if (s->in_recovery && s->upstream != SITE_NONE && ws->servers[s->upstream].in_recovery)
            silence_us = SIGHT_NO_WAL_US;
    return lag_us > silence_us ? lag_us : silence_us;
}

/* The standby's node notices that nothing arrives. The log then counts max_lag_seconds, at 15/16 of real time at the least. The last renewal within that
 * count lets the primary write for one more ttl. The measurement may be one sample too long. */
int64_t world_loss_allowed_us(const struct world_service *ws)
{
    const struct world_options *o = &ws->world->options;
    int64_t notice_us = (int64_t)o->timing.probe_fall * o->timing.probe_interval_ms * SIM_US_PER_MS;
    int64_t count_us = lag_allowed_us(ws) * 16 / 15;

    return notice_us + count_us + (int64_t)ws->ttl_ms * SIM_US_PER_MS + HISTORY_EVERY_US;
}

/* Nobody counts between the crash of a standby's node and the entry that tells of it. Without a leader that entry may be long in coming, but then the
 * primary lacks the node's promise, and stops within one ttl. The node also forgets what it had counted since the last whole second. */
static int64_t uncounted_us(const struct world_service *ws, const struct server *to, const struct server *from)
{
    struct span span = ws->world->nodes[to->site]->unnoticed;
    int64_t written_us, ttl_us = (int64_t)ws->ttl_ms * SIM_US_PER_MS;

    span.from_us -= SIM_US_PER_S;
    written_us = lacks_us(ws, to, from, span);
    return written_us < ttl_us ? written_us : ttl_us;
}

/* Two cases have a wider bound (docs/safety.md, Limits). Where WAL comes late, the lag that the renewals may hide takes the place of the count. For a standby
 * that no probe reads, it adds to the count. */
static int64_t hidden_us(const struct server *to)
{
    const struct world_options *o = &to->world->options;
    int64_t lag_us = ((int64_t)o->max_lag_ms * 5 / 4 + 5 * (int64_t)o->timing.renew_ms) * SIM_US_PER_MS;
    int64_t count_us = lag_allowed_us(to->service) * 16 / 15;

    if (to->was_unread)
        return lag_us;
    return to->got_late_wal && lag_us > count_us ? lag_us - count_us : 0;
}

/* Only a fence tells what a primary has written without a lease: docs/safety.md, Which server may lead. */
static bool loss_has_no_limit(const struct world_service *ws, const struct operation *op)
{
    return !ws->enforced && op->certificate == CERT_OPERATOR;
}

/* Whoever becomes primary lacks no more than the policy's lag, in bytes as far as they were known, and in time; or a person has typed it. */
static void check_loss(struct world_service *ws, const struct service *svc)
{
    const struct server *from = world_server(ws, ws->primary);
    const struct server *to = world_server(ws, svc->primary);
    int64_t lost_us, allowed_us = world_loss_allowed_us(ws);

    if (from == NULL || to == NULL || from == to)
        return;
    if (svc->operation.kind == OPERATION_SWITCHOVER && !overridden(from) && !server_follows(from, &to->wal))
        sim_fail(ws->world->sim,
                 "a switchover to site %u at timeline %u lsn %" PRIu64 " loses what site %u wrote until lsn %" PRIu64
                 " (service %u)",
                 to->site, to->wal.timeline, to->wal.lsn, from->site, from->wal.lsn, ws->number);
    if (may_lose_nothing(ws, svc)) {
        check_lossless(ws, from, to);
        return;
    }
    if (glass_may_explain(ws) || (svc->operation.overrides & (1u << GATE_GAP | 1u << GATE_STANDBY)) != 0)
        return;
    if (to->wal.timeline == from->wal.timeline && to->primary_lsn > to->wal.lsn + svc->config.max_lag_bytes)
        sim_fail(ws->world->sim,
                 "site %u is promoted %" PRIu64 " bytes behind, and %" PRIu64 " are allowed (service %u)", to->site,
                 to->primary_lsn - to->wal.lsn, svc->config.max_lag_bytes, ws->number);
    if (loss_has_no_limit(ws, &svc->operation) || (svc->operation.overrides & 1u << GATE_READY) != 0)
        return;
    lost_us = lacks_us(ws, to, from, (struct span){ 0, INT64_MAX });
    allowed_us += uncounted_us(ws, to, from) + hidden_us(to);
    if (lost_us > allowed_us)
        sim_fail(ws->world->sim,
                 "site %u is promoted at timeline %u lsn %" PRIu64 " and lacks %" PRId64
                 " ms of site %u's timeline %u lsn %" PRIu64 "; %" PRId64 " ms are allowed (service %u)",
                 to->site, to->wal.timeline, to->wal.lsn, lost_us / SIM_US_PER_MS, from->site, from->wal.timeline,
                 from->wal.lsn, allowed_us / SIM_US_PER_MS, ws->number);
}

/* What the log says of the end of an epoch, followed here on its own and not by core/certificate. */
static void follow_ends(struct world_service *ws, const struct service *svc, const struct command *c)
{
    if (c->kind == COMMAND_LEASE_EXPIRED && ws->world->options.leaders_only)
        sim_fail(ws->world->sim, "the lease of service %u ends, and only leaders have changed", ws->number);
    if (c->kind == COMMAND_LEASE_EXPIRED && svc->lease.enforcement.enforcing)
        ws->expired_epoch = c->lease_expired.epoch;
    if (c->kind == COMMAND_SIGHTING)
        ws->expired_epoch = 0; /* it was seen to acknowledge after its end: time proves nothing there */
    if (c->kind == COMMAND_OPERATOR_CERTIFICATE)
        ws->ended_epoch = svc->lease.epoch;
    if (c->kind == COMMAND_STEP_RESULT && c->step_result.result.ok && c->step_result.run < svc->operation.run_count &&
        (svc->operation.runs[c->step_result.run].step == STEP_FENCE ||
         c->step_result.result.machine == ws->servers[ws->primary].host + 1) &&
        svc->operation.runs[c->step_result.run].state == RUN_DONE)
        ws->ended_epoch = svc->lease.epoch;
}

/* An expiry proves nothing about a guest that was frozen with its clock. So only accept_vm_pause, or a machine that was read as off, lets a promotion rest on it. */
static void check_clock_is_trusted(struct world_service *ws, const struct service *svc)
{
    const struct step_run *off = operation_run(&svc->operation, STEP_SWITCH_OFF, SITE_NONE);

    if (!svc->config.accept_vm_pause && (off == NULL || off->state != RUN_DONE))
        sim_fail(ws->world->sim, "service %u is moved by the clock of site %u alone, and nobody has accepted that",
                 ws->number, ws->primary);
    if (ws->frozen_epoch == ws->epoch)
        ws->servers[ws->primary].risked_epoch = ws->epoch;
}

static void check_promotion(struct world_service *ws, const struct service *svc)
{
    if (svc->operation.certificate == CERT_EXPIRED && ws->ended_epoch != ws->epoch)
        check_clock_is_trusted(ws, svc);
    if (ws->lossless && svc->operation.certificate == CERT_ACK_FENCE)
        ws->servers[ws->primary].inherited_lsn = ws->servers[svc->primary].wal.lsn;
    else if (ws->ended_epoch != ws->epoch && ws->expired_epoch != ws->epoch)
        sim_fail(ws->world->sim,
                 "service %u: site %u is promoted and nothing in the log proves the end of epoch %" PRIu64, ws->number,
                 svc->primary, ws->epoch);
    if (ws->world->options.leaders_only)
        sim_fail(ws->world->sim, "service %u moves to site %u, and only leaders have changed", ws->number,
                 svc->primary);
}

static void on_new_epoch(struct world_service *ws, const struct service *svc, uint64_t index, const struct command *c)
{
    sim_note(ws->world->sim, "service %u: epoch %" PRIu64 ": site %u is primary (%s, entry %" PRIu64 ")", ws->number,
             svc->lease.epoch, svc->primary, command_word(c->kind), index);
    check_loss(ws, svc);
    if (ws->primary != svc->primary && !may_lose_nothing(ws, svc))
        ws->owed.lsn = 0;
    if (c->kind == COMMAND_PROMOTE) {
        ws->glass_broken = false;
        check_promotion(ws, svc);
        if (ws->servers[svc->primary].half_written)
            sim_fail(ws->world->sim, "service %u: site %u is promoted while its directory is rewritten", ws->number,
                     svc->primary);
        if (((svc->operation.overrides >> GATE_GAP) & 1u) != 0)
            ws->told.lsn = 0; /* a person gave up what the new primary lacks */
    }
    ws->removed = false;
    ws->glass_grants++;
    if (ws->primary != svc->primary)
        ws->primary_since_us = ws->world->sim->now_us;
    ws->epoch = svc->lease.epoch;
    ws->primary = svc->primary;
    world_changed(ws);
}

static void on_operation_moved(struct world_service *ws, const struct service *svc, uint64_t index,
                               const struct command *c)
{
    sim_note(ws->world->sim, "service %u: operation %" PRIu64 " is %s (entry %" PRIu64 ", %s by %s)", ws->number,
             svc->operation.id, operation_state_word(svc->operation.state), index, command_word(c->kind), c->who);
    ws->operation_state = svc->operation.state;
    ws->operation_us = ws->world->sim->now_us;
    ws->operation_count += ws->operation_state == OPERATION_RUNNING;
    ws->promoted_count += ws->operation_state == OPERATION_PROMOTED && svc->operation.kind != OPERATION_TAKEOVER;
    if (ws->operation_state == OPERATION_RUNNING && !service_enforced(svc) && svc->operation.kind == OPERATION_FAILOVER)
        sim_fail(ws->world->sim, "an automatic operation runs for a service that is not enforced");
}

/* Whatever is under way has a deadline, or names what it waits for and the command that ends it. */
static void check_wait(struct world_service *ws, const struct state *s, const struct service *svc)
{
    struct plan_wait wait;

    plan_wait(s, &svc->operation, &wait);
    if (phrase_given(&wait.what) && wait.way_out[0] == '\0')
        sim_fail(ws->world->sim, "service %u waits for '%s' and no command ends it", ws->number,
                 phrase_say(wait.what).text);
    if (phrase_given(&wait.what) || svc->operation.state == OPERATION_RUNNING)
        return; /* a running one that waits for nothing is promoted next */
    for (unsigned i = 0; i < svc->operation.run_count; i++)
        if (!run_ended(&svc->operation.runs[i]))
            return; /* the leader proposes it next */
    sim_fail(ws->world->sim, "operation %" PRIu64 " of service %u is %s and waits for nothing", svc->operation.id,
             ws->number, operation_state_word(svc->operation.state));
}

/* The log has just called the partner in sync. A pause or broken glass may have let the primary write alone since its report. */
static void check_in_sync(struct world_service *ws, const struct service *svc)
{
    const struct server *from = &ws->servers[svc->primary], *to = &ws->servers[svc->partner.site];

    if (!from->guard.bypass && !glass_may_explain(ws) && to->wal.timeline == from->wal.timeline &&
        to->wal.lsn < from->acknowledged_lsn)
        sim_fail(ws->world->sim,
                 "site %u is called in sync at lsn %" PRIu64 ", and site %u has acknowledged %" PRIu64 " (service %u)",
                 to->site, to->wal.lsn, from->site, from->acknowledged_lsn, ws->number);
}

static void follow_service(struct world_service *ws, const struct state *s, uint64_t index, const struct command *c)
{
    const struct service *svc = &s->services[ws->number];
    bool proven = false;

    if (svc->lease.epoch < ws->epoch && !(ws->removed && svc->lease.epoch == 0))
        sim_fail(ws->world->sim, "the epoch of service %u goes back from %" PRIu64 " to %" PRIu64, ws->number,
                 ws->epoch, svc->lease.epoch);
    if (svc->lease.epoch > ws->epoch)
        on_new_epoch(ws, svc, index, c);
    if (operation_active(&svc->operation) && index % WAIT_LOOK_EVERY == 0)
        check_wait(ws, s, svc);
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++)
        proven = proven || (certificate_rows[k].giver != GIVER_PERSON &&
                            !(k == CERT_EXPIRED && svc->lease.epoch == ws->frozen_epoch) &&
                            certificate_counts(&svc->proof, (enum certificate_kind)k, &svc->lease));
    ws->ttl_ms = svc->lease.ttl_ms;
    ws->enforced = svc->lease.enforcement.enforcing;
    if (svc->partner.in_sync && !ws->in_sync)
        check_in_sync(ws, svc);
    ws->in_sync = svc->partner.in_sync;
    ws->lossless = svc->partner.in_sync || (service_enforced(svc) && svc->config.replication == REPLICATION_SYNC);
    if (proven && !ws->proven)
        world_changed(ws);
    ws->proven = proven;
    if (svc->operation.state != ws->operation_state)
        on_operation_moved(ws, svc, index, c);
}

/* The service that an accepted command speaks of; NULL: of none, or not of one alone. */
static struct world_service *service_of(struct world *w, const struct state *s, const struct command *c)
{
    if (c->kind == COMMAND_LEASE_EXPIRED)
        return world_service_at(w, c->lease_expired.service);
    if (c->kind == COMMAND_SIGHTING)
        return world_service_at(w, c->sighting.service);
    if (c->kind != COMMAND_STEP_RESULT && c->kind != COMMAND_OPERATOR_CERTIFICATE)
        return NULL;
    for (unsigned i = 0; i < w->service_count; i++) /* the operation's number stands first in both */
        if (s->services[w->services[i].number].operation.id == c->step_result.operation)
            return &w->services[i];
    return NULL;
}

/* While nothing is enforced, whatever runs at the primary's site is the service. */
static void on_told(struct world_service *ws, const struct state *s, const struct holding *has)
{
    bool enforced = service_enforced(&s->services[ws->number]);

    if (!enforced && has->in_recovery)
        ws->told.lsn = 0;
    else if (!has->in_recovery && (!enforced || has->timeline != ws->told.timeline || has->lsn > ws->told.lsn))
        ws->told = *has;
}

static void on_renewed(struct world_service *ws, instance_id instance)
{
    for (struct server *s = ws->servers; s < ws->servers + ws->world->server_count; s++) {
        if (s->guard.instance != instance)
            continue;
        s->renewed_us = server_now_us(s);
        if (!s->process.paused) /* the leader counts anew, and the guard's clock runs again */
            ws->frozen_epoch = 0;
        if (!s->guard.break_glass && s->site == ws->primary)
            ws->glass_broken = false;
    }
}

/* A renewal, or a request for a grant, has told the log of this server. */
static void on_reported(struct world_service *ws, instance_id instance)
{
    for (struct server *s = ws->servers; s < ws->servers + ws->world->server_count; s++)
        if (s->guard.instance == instance && s->guard.break_glass) {
            s->glass_known = true;
            world_changed(ws);
        }
}

/* The leader counts the ttl from the last renewal. A later t0 does harm only if the site is cut off just then, which too few seeds meet. */
void world_on_opened(const struct server *s, instance_id instance, int64_t t0_us)
{
    if (s->guard.instance == instance && t0_us > s->renewed_us)
        sim_fail(s->world->sim,
                 "the guard of site %u is opened from %" PRId64 " ms after the last renewal (service %u)", s->site,
                 (t0_us - s->renewed_us) / SIM_US_PER_MS, s->service->number);
}

/* The log forgets a removed service. The checks go on with its primary, its epoch and the writes that it owes. */
static void follow_removal(struct world *w, const struct state *s, const struct command *c)
{
    struct world_service *ws = &w->services[w->service_count - 1];

    if (c->kind == COMMAND_SERVICE_REMOVE) {
        sim_note(w->sim, "service %u is removed", ws->number);
        ws->removed = true;
        ws->removed_count++;
        ws->home = ws->primary;
        ws->told.lsn = 0;
    } else if (ws->removed && s->service_end >= w->service_count) {
        ws->number = (service_id)(s->service_end - 1);
    }
}

static void note_who_leads(struct world_service *ws, const struct service *svc)
{
    for (struct server *s = ws->servers; s < ws->servers + ws->world->server_count; s++)
        if (ws->primary != SITE_NONE && (!svc->present || service_config_site(&svc->config, s->site) == NULL))
            s->is_led_by_hand = true;
        else if (svc->primary != ws->primary)
            s->is_led_by_hand = s->is_led_by_hand && ws->removed;
}

static void notice_crashes(struct world *w, const struct state *s, const struct command *c)
{
    for (unsigned i = 0; i < w->options.node_count; i++) {
        struct simnode *n = w->nodes[i];

        if (n->unnoticed.until_us == INT64_MAX &&
            (!state_heard(s, n->id) || (c->kind == COMMAND_NODE_STARTED && c->node_started.node == n->id)))
            n->unnoticed.until_us = w->sim->now_us;
    }
}

/* The first to apply an entry tells what the log has decided. */
static void on_new_entry(struct world *w, const struct simnode *n, uint64_t index, const struct command *c,
                         bool accepted)
{
    struct world_service *about;

    w->applied_index = index;
    w->entry_count++;
    notice_crashes(w, n->node.state, c);
    if (c->kind == COMMAND_GRANT && accepted && lease_live(&n->node.state->services[c->grant.service].lease))
        on_told(world_service_at(w, c->grant.service), n->node.state, &c->grant.enforcement.holding);
    if (c->kind == COMMAND_GRANT && accepted)
        on_reported(world_service_at(w, c->grant.service), c->grant.enforcement.instance);
    if (c->kind == COMMAND_RENEW && accepted) {
        on_reported(world_service_at(w, c->renew.service), c->renew.enforcement.instance);
        on_told(world_service_at(w, c->renew.service), n->node.state, &c->renew.enforcement.holding);
        on_renewed(world_service_at(w, c->renew.service), c->renew.enforcement.instance);
    }
    if (c->kind == COMMAND_SIGHTING && accepted &&
        c->sighting.epoch != world_service_at(w, c->sighting.service)->frozen_epoch &&
        certificate_expiry_is_proof(&n->node.state->services[c->sighting.service].lease) &&
        !glass_may_explain(world_service_at(w, c->sighting.service)))
        sim_fail(w->sim, "node %" PRIu64 " has written at site %u after its lease had expired", c->sighting.node,
                 c->sighting.site);
    if (accepted)
        follow_removal(w, n->node.state, c);
    about = accepted ? service_of(w, n->node.state, c) : NULL;
    if (about != NULL)
        follow_ends(about, &n->node.state->services[about->number], c);
    for (struct world_service *ws = w->services; ws < w->services + w->service_count; ws++) {
        note_who_leads(ws, &n->node.state->services[ws->number]);
        follow_service(ws, n->node.state, index, c);
        if (accepted)
            once_follow_log(ws, &n->node.state->services[ws->number], c);
    }
    if (w->on_entry != NULL)
        w->on_entry(w, index, c, n->node.state);
}

static bool outcome_ok(const uint8_t *bytes, size_t length)
{
    struct outcome outcome;

    return outcome_decode(&outcome, bytes, length) == STATUS_OK && outcome.status == STATUS_OK;
}

void world_on_applied(struct world *w, const struct simnode *n, uint64_t index, const struct command *command,
                      const uint8_t *outcome, size_t outcome_bytes)
{
    uint64_t digest = digest_of(n->node.state, outcome, outcome_bytes);

    ASSERT(index < WORLD_INDEX_MAX);
    if (w->digests[index] != 0 && w->digests[index] != digest)
        sim_fail(w->sim, "node %u differs from others at entry %" PRIu64 " (%s)", n->number, index,
                 command_word(command->kind));
    w->digests[index] = digest;
    if (index > w->applied_index)
        on_new_entry(w, n, index, command, outcome_ok(outcome, outcome_bytes));
}

void world_on_restored(struct world *w, const struct simnode *n)
{
    struct error err = ERROR_NONE;

    if (state_check(n->node.state, &err) != STATUS_OK)
        sim_fail(w->sim, "the restored state breaks an invariant: %s", err.text);
}

void world_on_effect(struct world_service *ws, const struct simnode *n, const char *what)
{
    const struct service *svc = &n->node.state->services[ws->number];

    if (!service_enforced(svc) && svc->operation.state != OPERATION_PROMOTED &&
        svc->operation.kind == OPERATION_FAILOVER)
        sim_fail(ws->world->sim, "step %s touches the world for a service that is not enforced", what);
}

/* Before the write: by the time a partner confirms it, an older copy has caught up. */
void world_on_write(const struct server *s)
{
    const struct world_service *ws = s->service;

    if (s->guard.bypass || s->guard.break_glass)
        return;
    if (s->wal.timeline == ws->told.timeline && s->wal.lsn < ws->told.lsn)
        sim_fail(ws->world->sim,
                 "site %u takes a write of service %u after lsn %" PRIu64 ", and the log was told of %" PRIu64, s->site,
                 ws->number, s->wal.lsn, ws->told.lsn);
    if (ws->partner_was_read && ws->in_sync && s->site == ws->primary && !wal_is_part_of(ws, &ws->owed, &s->wal))
        sim_fail(ws->world->sim,
                 "LOST: site %u takes a write of service %u after lsn %" PRIu64 ", and %" PRIu64 " was acknowledged",
                 s->site, ws->number, s->wal.lsn, ws->owed.lsn);
}
