/* Commands that move the right to accept writes: grant, renewal, expiry, proof, and the promotion itself. docs/safety.md has the rules. */
#include "core/fsm_internal.h"

#include <inttypes.h>

#include "base/check.h"
#include "base/text.h"
#include "core/first_lease.h"
#include "core/gates.h"
#include "core/partner.h"
#include "core/plan.h"
#include "core/promotion.h"
#include "core/rival.h"
#include "core/stand_down.h"
#include "core/standby.h"

/* A report of "enforcing" counts only while the service is enforced, and only if it was made since that last changed. Nor does it count if it was made
 * before the log learned of broken glass: the news may have overtaken it. */
static struct enforcement believed(const struct service *svc, struct enforcement reported)
{
    if (!service_enforced(svc) || reported.known_index < svc->enforced_index)
        reported.enforcing = false;
    if (reported.known_index < svc->glass_index)
        reported.enforcing = false;
    return reported;
}

/* NULL, or why the reporting server may not be the primary. To use an older copy or another database on purpose, an operator pauses the service meanwhile. */
static const char *server_refused(const struct service *svc, const struct enforcement *report)
{
    enum obstacle obstacle = mark_objection(&svc->mark, &report->holding, report->instance);

    if (rival_stand_in(svc) != SITE_NONE)
        return "another server may have been promoted while this server was away: see coordctl status";
    return service_enforced(svc) && obstacle != OBSTACLE_NONE ? obstacle_why(obstacle) : NULL;
}

/* `next` reports another server in another data directory. A fence looks at one directory, so an enforced lease never covers both. */
static bool changes_directory(const struct enforcement *last, const struct enforcement *next)
{
    return last->instance != 0 && next->instance != last->instance && next->directory != last->directory;
}

/* Moves the mark to what this server holds. A server in recovery may still reach the old mark, so it raises no alarm. `last` is the report before. */
static void follow_server(struct state *s, service_id service, const struct enforcement *last,
                          const struct enforcement *report)
{
    struct service *svc = &s->services[service];
    enum obstacle accepted = mark_objection(&svc->mark, &report->holding, report->instance);

    if (changes_directory(last, report) && !last->enforcing)
        event_add(s, FACT_OTHER_DIRECTORY, service, svc->lease.site, 0, "");
    if (accepted == OBSTACLE_DATABASE)
        event_add(s, FACT_DATABASE, service, svc->lease.site, 0, "%" PRIu64 "\t%" PRIu64, report->holding.system,
                  svc->mark.system);
    if (accepted == OBSTACLE_LACKS && !report->holding.in_recovery)
        event_add(s, FACT_OLDER_COPY, service, svc->lease.site, 0, "");
    /* A restore to a target after the last renewal lacks nothing that the log knows of, and shows only by its timeline. */
    if ((accepted == OBSTACLE_LACKS || mark_branched(&svc->mark, report->holding.timeline)) &&
        !report->holding.in_recovery)
        standby_primary_restored(s, svc);
    mark_follow(&svc->mark, &report->holding, report->instance);
    svc->views[svc->lease.site].led_in = report->directory;
}

/* The first grant trusts the configuration, so it needs a check: the own node of every other eligible site must see a standby there. */
static const char *others_are_standbys(const struct state *s, const struct service *svc)
{
    site_id site = first_lease_awaited(s, svc, &svc->config);

    if (site == SITE_NONE)
        return NULL;
    if (!service_site_heard(s, svc, site))
        return "another eligible site has no coordinator in contact: the first grant needs all of them";
    return "another eligible site's server is not seen in recovery by its own node";
}

/* Another node of the site asks for the lease, perhaps for another server. The end of the new lease would prove nothing about the last holder's server. That
 * holder may not know that its lease has ended, and go on by promises of a node that is no longer an executor. Or its server may enforce nothing (bypass,
 * break-glass), or have written after the expiry. So this grant needs the same proof as a promotion. */
static const char *other_holder(const struct service *svc, const struct command_grant *in)
{
    if (svc->lease.holder != in->node && service_promises_may_run(svc))
        return "the last holder may go on by promises: another site's node says when they are over";
    if (service_holder_unproven(svc, in->node))
        return "another node held the lease, and nothing proves that its server is closed: make sure of it, then "
               "pause, wait for the lease, and resume";
    if (promotion_holder_may_wake(svc, in->node) && svc->lease.enforcement.instance != 0 &&
        svc->lease.enforcement.instance != in->enforcement.instance)
        return "the last lease is of another server, which may be a paused guest: switch it off, then pause, wait for "
               "the lease, and resume";
    return NULL;
}

/* The holder asks for a server in another directory. No later fence or expiry will say anything about the server in the old one, so that must be closed first. */
static const char *other_directory(const struct state *s, const struct service *svc, const struct command_grant *in)
{
    if (!service_enforced(svc) || in->node != svc->lease.holder ||
        !changes_directory(&svc->lease.enforcement, &in->enforcement))
        return NULL;
    if (lease_runs(&svc->lease) || (service_promises_may_run(svc) && state_promiser_heard(s, svc) != 0))
        return "the last lease is of a server in another directory: it runs out first";
    if (service_server_unproven(s, svc))
        return "the last lease is of a server in another directory, which did not enforce it: make sure that it has "
               "stopped, then pause, wait for the lease, and resume";
    return NULL;
}

static const char *grant_refused(const struct state *s, const struct service *svc, const struct command_grant *in)
{
    const char *other = service_lease_predates_recovery(s, svc) ? NULL : other_holder(svc, in);
    const char *server = server_refused(svc, &in->enforcement), *directory = other_directory(s, svc, in);

    if (in->site >= SITES_MAX || service_config_site(&svc->config, in->site) == NULL)
        return "the site is not one of the service's";
    if (in->node == 0 || svc->views[in->site].executor != in->node)
        return "the node is not the site's executor";
    if (in->last_epoch != svc->lease.epoch)
        return "the log has moved on";
    if (lease_live(&svc->lease))
        return "a lease is live";
    if (svc->operation.state == OPERATION_RUNNING)
        return "an operation is ending the old epoch: it goes on, or is aborted";
    if (service_enforced(svc) && !believed(svc, in->enforcement).enforcing)
        return "the server's lease_guard is not enforcing";
    if (server != NULL)
        return server;
    if (service_forgotten_lease_may_run(s, svc))
        return "the lease is from before the recovery: it runs out first";
    if (other != NULL || directory != NULL)
        return other != NULL ? other : directory;
    if (svc->primary == SITE_NONE)
        return in->site == svc->config.primary
                   ? others_are_standbys(s, svc)
                   : "the first grant goes to the site that the configuration calls primary";
    if (svc->primary != in->site)
        return "another site is primary: only a promotion moves the right";
    return NULL;
}

/* The site whose lease has ended now reports that its server enforces nothing (break-glass). The end of that lease then proves nothing. */
static bool admits_open_guard(const struct service *svc, const struct command_grant *in)
{
    return lease_ended(&svc->lease) && in->last_epoch == svc->lease.epoch && in->site == svc->lease.site &&
           in->node == svc->views[in->site].executor && service_enforced(svc) &&
           in->enforcement.known_index >= svc->enforced_index && !in->enforcement.enforcing &&
           svc->lease.enforcement.enforcing;
}

void fsm_glass_broken(struct state *s, struct service *svc)
{
    svc->glass_index = s->applied_index;
    if (!svc->lease.enforcement.enforcing)
        return;
    svc->lease.enforcement.enforcing = false;
    certificate_void_guarded(&svc->proof);
    standby_primary_was_open(s, svc);
    partner_choose(s, svc, FACT_UNSYNCED_GUARD);
    event_add(s, FACT_GLASS_BROKEN, (service_id)(svc - s->services), svc->lease.site, 0, "");
}

/* A leader would have ended the lease by now, so there was none; after an expiry, there may have been none. A new primary has had no renewal yet. */
static bool log_was_away(const struct state *s, const struct service *svc)
{
    return svc->mark.lsn != 0 && s->now_ms - svc->renewed_ms > 2 * (int64_t)svc->lease.ttl_ms;
}

void fsm_grant(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_grant *in = &c->grant;
    struct service *svc = fsm_service(s, in->service, o);
    struct enforcement before;
    const char *why;

    if (svc == NULL)
        return;
    before = svc->lease.enforcement;
    if (admits_open_guard(svc, in)) { /* accepted, since it changes something; but nothing is granted */
        fsm_glass_broken(s, svc);
        o->value = svc->lease.epoch;
        return;
    }
    why = grant_refused(s, svc, in);
    if (why == NULL)
        why = lease_grant(&svc->lease, in->site, in->node, s->epoch_counter + 1, s->applied_index,
                          svc->config.timing.ttl_ms, believed(svc, in->enforcement));
    if (why != NULL) {
        fsm_refuse(o, "%s", why);
        return;
    }
    if (svc->primary != SITE_NONE && !before.enforcing && log_was_away(s, svc))
        standby_primary_was_open(s, svc);
    follow_server(s, in->service, &before, &in->enforcement);
    if (svc->primary != SITE_NONE && !before.enforcing)
        standby_primary_wrote_unseen(s, svc);
    s->epoch_counter++;
    svc->primary = in->site;
    svc->proof = (struct proof){ 0 };
    o->value = s->epoch_counter;
    rival_on_lease(s, svc);
    svc->renewed_ms = s->now_ms;
    event_add(s, service_enforced(svc) ? FACT_GRANTED : FACT_GRANTED_UNENFORCED, in->service, in->site, 0,
              "%" PRIu64 "\t%s", svc->lease.epoch, state_node_name(s, in->node));
    if (svc->operation.state == OPERATION_PROPOSED) {
        (void)operation_move(&svc->operation, OPERATION_EV_ABORT); /* a proposed operation has nothing to undo */
        event_add(s, FACT_WITHDRAWN, in->service, in->site, svc->operation.id, "");
        fsm_archive(s, svc);
    }
}

static const char *renewal_refused(const struct service *svc, const struct enforcement *report)
{
    if (partner_ignored(svc, report))
        return "the server's lease_guard does not wait for the standby";
    if (service_enforced(svc) && changes_directory(&svc->lease.enforcement, report))
        return "the lease is of a server in another directory; it runs out, and a new grant follows";
    return server_refused(svc, report);
}

/* A primary that hangs still renews, and a restart or a replay also moves the position. A report that is handed on repeats the last one, and says nothing.
 * The first renewal of an epoch may only look like that, since a grant puts its own index into its report. */
static bool may_have_committed(const struct lease *lease, const struct enforcement *report)
{
    const struct enforcement *last = &lease->enforcement;
    bool repeats = report->known_index == last->known_index && last->known_index != lease->renewed_index;

    return report->instance == last->instance && !last->holding.in_recovery &&
           (report->holding.lsn != last->holding.lsn || repeats);
}

void fsm_renew(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_renew *in = &c->renew;
    struct service *svc = fsm_service(s, in->service, o);
    struct enforcement before;
    const char *why;
    bool committed;

    if (svc == NULL)
        return;
    /* The holder may not know yet that the configured ttl is shorter now. A ttl above both the old and the new one is a lie, and would delay a failover. */
    if (in->ttl_ms == 0 || (in->ttl_ms > svc->config.timing.ttl_ms && in->ttl_ms > svc->lease.ttl_ms)) {
        fsm_refuse(o, "ttl %" PRIu32 " ms is out of bounds", in->ttl_ms);
        return;
    }
    if (in->enforcement.known_index >= s->applied_index) {
        fsm_refuse(o, "the renewal claims to know entry %" PRIu64 ", which is not before its own",
                   in->enforcement.known_index);
        return;
    }
    before = svc->lease.enforcement;
    committed = may_have_committed(&svc->lease, &in->enforcement);
    why = renewal_refused(svc, &in->enforcement);
    if (why == NULL)
        why =
            lease_renew(&svc->lease, in->node, in->epoch, s->applied_index, in->ttl_ms, believed(svc, in->enforcement));
    if (why != NULL) {
        fsm_refuse(o, "%s", why);
        return;
    }
    o->value = in->epoch;
    if (before.enforcing ? !svc->lease.enforcement.enforcing : log_was_away(s, svc))
        standby_primary_was_open(s, svc);
    rival_on_lease(s, svc);
    follow_server(s, in->service, &before, &in->enforcement);
    if (committed) {
        standby_primary_wrote_unseen(s, svc);
        svc->written_ms = s->now_ms;
    }
    svc->renewed_ms = s->now_ms;
    partner_renewed(s, svc);
    if (before.enforcing != svc->lease.enforcement.enforcing)
        event_add(s,
                  svc->lease.enforcement.enforcing ? FACT_ENFORCED
                  : service_enforced(svc)          ? FACT_ENFORCEMENT_LOST
                                                   : FACT_NOT_ENFORCED,
                  in->service, svc->lease.site, 0, "");
}

/* The old primary's node is back, and its machine may hold the only complete copy. So a fence agent that still waits for its device must stop. */
static void withdraw_switch_off(struct operation *op)
{
    for (unsigned i = 0; i < op->run_count; i++)
        if (op->runs[i].step == STEP_SWITCH_OFF && op->runs[i].state == RUN_ASSIGNED)
            (void)run_move(&op->runs[i], RUN_EV_FAILED);
}

void fsm_certify(struct state *s, struct service *svc, enum certificate_kind kind, const char *how)
{
    service_id service = (service_id)(svc - s->services);

    certificate_give(&svc->proof, kind, svc->lease.epoch, s->applied_index);
    if (certificate_rows[kind].giver == GIVER_HOLDER)
        withdraw_switch_off(&svc->operation);
    event_add(s, certificate_rows[kind].fact, service, svc->lease.site,
              operation_active(&svc->operation) ? svc->operation.id : 0, "%s\t%" PRIu64 "\t%s",
              certificate_kind_word(kind), svc->lease.epoch, how);
}

/* Gives EXPIRED when the lease's end is proof and it was not given yet. */
static void certify_expiry(struct state *s, struct service *svc)
{
    if (certificate_expiry_is_proof(&svc->lease) && svc->proof.kinds[CERT_EXPIRED].epoch != svc->lease.epoch &&
        !service_vetoed(svc))
        fsm_certify(s, svc, CERT_EXPIRED, svc->config.accept_vm_pause ? "" : phrase_of(PHRASE_UNLESS_GUEST, "").facts);
}

/* The server may have come back while the operation waited for its standby. It may stop again, but then a person must look again, too. */
static void void_outdated_word(struct state *s, struct service *svc)
{
    if (!certificate_counts(&svc->proof, CERT_OPERATOR, &svc->lease) ||
        certificate_counts(&svc->proof, CERT_AGENT, &svc->lease) || !promotion_old_primary_serves(s, svc))
        return;
    svc->proof.kinds[CERT_OPERATOR] = (struct certificate){ 0 };
    event_add(s, FACT_WORD_VOID, svc->operation.service, svc->lease.site, svc->operation.id, "");
}

void fsm_proof_follow(struct state *s, struct service *svc)
{
    struct operation *op = &svc->operation;

    if (op->state != OPERATION_RUNNING)
        return;
    void_outdated_word(s, svc);
    if (!promotion_has_proof(svc))
        op->certified_ms = 0;
    else if (op->certified_ms == 0)
        op->certified_ms = s->now_ms;
}

void fsm_lease_expired(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_lease_expired *in = &c->lease_expired;
    struct service *svc = fsm_service(s, in->service, o);
    const char *why;

    if (svc == NULL)
        return;
    why = lease_expire(&svc->lease, in->epoch, in->renewed_index, s->applied_index);
    if (why != NULL) {
        fsm_refuse(o, "%s", why);
        return;
    }
    event_add(s, FACT_LEASE_ENDED, in->service, svc->lease.site, 0, "%" PRIu64, in->epoch);
    certify_expiry(s, svc);
    if (!svc->lease.enforcement.enforcing && log_was_away(s, svc))
        standby_primary_was_open(s, svc);
    if (!svc->lease.enforcement.enforcing)
        event_add(s, service_enforced(svc) ? FACT_MAY_WRITE : FACT_WRITES_GO_ON, in->service, svc->lease.site, 0, "");
}

void fsm_promises_ended(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_promises_ended *in = &c->promises_ended;
    struct service *svc = fsm_service(s, in->service, o);
    const char *why;

    if (svc == NULL)
        return;
    if (service_promiser_site(svc, in->node) == SITE_NONE) {
        fsm_refuse(o, "the holder of the lease may go on without a promise of node %" PRIu64, in->node);
        return;
    }
    why = lease_end_promises(&svc->lease, in->epoch, s->applied_index);
    if (why != NULL) {
        fsm_refuse(o, "%s", why);
        return;
    }
    event_add(s, FACT_PROMISES_ENDED, in->service, svc->lease.site, 0, "%s", state_node_name(s, in->node));
    certify_expiry(s, svc);
}

void fsm_sighting(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_sighting *in = &c->sighting;
    struct service *svc = fsm_service(s, in->service, o);

    if (svc == NULL)
        return;
    if (in->epoch != svc->lease.epoch || in->site != svc->lease.site ||
        !lease_forbids_since(&svc->lease, in->looked_index)) {
        fsm_refuse(o, "the write began before the end of the lease and of all promises was applied there, or the "
                      "epoch is over");
        return;
    }
    if (!service_enforced(svc)) {
        fsm_refuse(o, "the service is not enforced: its writes go on by design");
        return;
    }
    /* Each canary of each node is a sighting. An event for each would push all others out within minutes. */
    if (!service_vetoed(svc) || certificate_any(&svc->proof, &svc->lease, NULL))
        event_add(s, FACT_SIGHTING, in->service, in->site, 0, "%s", state_node_name(s, in->node));
    svc->proof.veto = (struct veto){ .epoch = in->epoch, .index = s->applied_index };
    if (svc->partner.in_sync) /* a guard that lets a write pass without a lease may not wait for the partner either */
        partner_choose(s, svc, FACT_UNSYNCED_GUARD);
}

void fsm_operator_certificate(struct state *s, const struct command *c, struct outcome *o)
{
    struct service *svc = fsm_operation(s, c->operator_certificate.operation, o);
    node_id waiting;

    if (svc == NULL)
        return;
    if (svc->operation.state != OPERATION_RUNNING || !lease_ended(&svc->lease)) {
        fsm_refuse(o, "operation %" PRIu64 " does not wait for a proof", svc->operation.id);
        return;
    }
    if (svc->lease.state == LEASE_REVOKED && svc->lease.enforcement.enforcing) {
        fsm_refuse(o, "the lease is still running out: try again in %" PRIu32 " ms, if the operation still waits then",
                   svc->lease.ttl_ms);
        return;
    }
    waiting = svc->lease.promises_ended_index == 0 ? state_promiser_heard(s, svc) : 0;
    if (waiting != 0) {
        fsm_refuse(o, "the old primary may still write on a promise of node %s: try again in %" PRIu32 " ms",
                   state_node_name(s, waiting), svc->lease.ttl_ms);
        return;
    }
    if (promotion_old_primary_serves(s, svc)) {
        fsm_refuse(o, "the server at %s is not off: it answers the probes, and may take writes. Stop it, and try again",
                   state_site_name(s, svc->lease.site));
        return;
    }
    fsm_certify(s, svc, CERT_OPERATOR, c->who);
    event_add(s, FACT_VOUCHED, svc->operation.service, svc->lease.site, svc->operation.id, "%s\t%s", c->who,
              c->operator_certificate.reason);
}

/* A promoted standby counts as enforcing before its first renewal: it is in recovery, and pg_promote runs only behind a guard that reports enforcing. An old
 * primary that an operator forced is not in recovery, so only its renewal can tell what its guard does. */
static struct enforcement enforced_before_renewal(const struct service *svc)
{
    bool in_recovery = ((svc->operation.overrides >> GATE_STANDBY) & 1u) == 0;

    return (struct enforcement){ .enforcing = service_enforced(svc) && in_recovery };
}

/* A node that has restarted waits out the promises that it may have forgotten, and knows their length only from the lease. */
static uint32_t ttl_after_promotion(const struct service *svc, enum certificate_kind kind)
{
    bool promises_may_run = !certificate_rows[kind].covers_promises && svc->lease.promises_ended_index == 0;

    return promises_may_run && svc->lease.ttl_ms > svc->config.timing.ttl_ms ? svc->lease.ttl_ms
                                                                             : svc->config.timing.ttl_ms;
}

/* The old primary may be a standby too, if its own promotion never happened or it was started without lease_guard. That matters only where a third server
 * could keep it streaming. */
static void leave_behind(struct service *svc, site_id from)
{
    for (site_id site = 0; site < SITES_MAX; site++)
        svc->views[site].left_behind = site != svc->primary && (site != from || svc->config.site_count > 2) &&
                                       service_config_site(&svc->config, site) != NULL;
}

void fsm_promote(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_promote *in = &c->promote;
    struct service *svc = fsm_operation(s, in->operation, o);
    struct operation *op;
    const struct position *target;
    enum certificate_kind kind;
    char why[DETAIL_MAX_BYTES];
    const char *refused;
    bool unleased, wrote_on;

    if (svc == NULL)
        return;
    op = &svc->operation;
    if (!promotion_allowed(s, op, in->old_epoch, in->site, &kind, why, sizeof why)) {
        fsm_refuse(o, "%s", why);
        return;
    }
    unleased = service_may_write_unleased(svc);
    wrote_on = promotion_misses_the_end(svc);
    refused = lease_grant(&svc->lease, in->site, svc->views[in->site].executor, s->epoch_counter + 1, s->applied_index,
                          ttl_after_promotion(svc, kind), enforced_before_renewal(svc));
    if (refused != NULL) {
        fsm_refuse(o, "%s", refused);
        return;
    }
    s->epoch_counter++;
    svc->primary = in->site;
    svc->proof = (struct proof){ 0 };
    op->wrote_on = wrote_on;
    op->unleased = unleased;
    op->synchronous = partner_fences(svc);
    op->needs_partner = partner_strict(svc);
    svc->partnerless_move = op->needs_partner ? op->id : 0;
    svc->partner = (struct partner){ .site = SITE_NONE };
    partner_choose(s, svc, FACT_UNSYNCED_CONFIG); /* no event: no partner is in sync here */
    op->to = in->site;
    leave_behind(svc, op->from);
    op->new_epoch = s->epoch_counter;
    op->certificate = kind;
    if (op->from < SITES_MAX && unleased && kind == CERT_OPERATOR)
        svc->views[op->from].unclosed = true;
    for (unsigned i = 0; i < op->run_count; i++)
        mark_seen(&svc->mark, op->runs[i].position.timeline);
    mark_see_abandoned(&svc->mark, &s->abandoned);
    ASSERT(operation_candidate(op, in->site) != NULL);
    target = &operation_candidate(op, in->site)->position;
    mark_promoted(&svc->mark, target->timeline, target->guard_lsn != 0 ? target->guard_lsn : target->replayed_lsn);
    op->promoted_ms = s->now_ms;
    svc->takeover_owed = 0;
    stand_down_moved(svc, op->from, in->site);
    (void)operation_move(op, OPERATION_EV_PROMOTE); /* RUNNING was checked above */
    plan_promoted(s, op);
    if (op->kind == OPERATION_FAILOVER && op->drill == 0) /* a drill must not lock a real failover out */
        svc->last_failover_ms = s->now_ms;
    if (op->kind == OPERATION_SWITCHOVER && op->from < SITES_MAX)
        svc->views[op->from].switched_ms = s->now_ms;
    if (op->kind != OPERATION_SWITCHOVER && op->drill == 0)
        svc->schedule.failover_ms = s->now_ms;
    o->value = op->new_epoch;
    event_add(s, FACT_PROMOTED, op->service, op->to, op->id, "%" PRIu64 "\t%s\t%" PRIu32 "\t0x%" PRIx64, op->new_epoch,
              certificate_kind_word(kind), target->timeline, target->lsn);
    fsm_ask_people(s, svc);
}
