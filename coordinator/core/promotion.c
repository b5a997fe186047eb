#include "core/promotion.h"

#include <inttypes.h>

#include "base/text.h"
#include "core/gates.h"
#include "core/partner.h"
#include "core/plan.h"
#include "core/rival.h"
#include "core/standby.h"
#include "core/verdict.h"

bool promotion_needs_machine_off(const struct service *svc)
{
    return !svc->config.accept_vm_pause && certificate_rests_on_clocks(&svc->proof, &svc->lease);
}

bool promotion_ignores_expiry(const struct service *svc)
{
    const struct operation *op = &svc->operation;

    return !svc->config.accept_vm_pause && op->kind != OPERATION_SWITCHOVER && !partner_fences(svc) &&
           operation_run(op, STEP_SWITCH_OFF, SITE_NONE) == NULL;
}

bool promotion_has_proof(const struct service *svc)
{
    return certificate_any(&svc->proof, &svc->lease, NULL) &&
           !(promotion_needs_machine_off(svc) && promotion_ignores_expiry(svc));
}

bool promotion_old_primary_serves(const struct state *s, const struct service *svc)
{
    return service_may_write_unleased(svc) && verdict_serves(s, svc);
}

bool promotion_holder_may_wake(const struct service *svc, node_id asks)
{
    return asks != svc->lease.holder && promotion_needs_machine_off(svc);
}

/* An operation without the step waits for another proof, or for a person's word. */
static bool waits_for_the_machine(const struct service *svc, const struct operation *op)
{
    const struct step_run *off = operation_run(op, STEP_SWITCH_OFF, SITE_NONE);

    return promotion_needs_machine_off(svc) && (off == NULL || off->state != RUN_DONE);
}

bool promotion_allowed(const struct state *s, const struct operation *op, epoch_t old_epoch, site_id site,
                       enum certificate_kind *kind, char *why, size_t capacity_bytes)
{
    const struct service *svc = &s->services[op->service];
    struct phrase no_candidate;

    if (op->state != OPERATION_RUNNING || old_epoch != svc->lease.epoch || old_epoch != op->old_epoch) {
        text_set(why, capacity_bytes,
                 "operation %" PRIu64 " is not before its point of no return, or the epoch is over", op->id);
        return false;
    }
    if (!certificate_any(&svc->proof, &svc->lease, kind)) {
        text_set(why, capacity_bytes, "no certificate: nothing proves that %s can no longer acknowledge",
                 state_site_name(s, op->from));
        return false;
    }
    if (service_forgotten_lease_may_run(s, svc)) { /* a certificate speaks only of the site that this log knows */
        text_set(why, capacity_bytes, "a lease from before the recovery may still run");
        return false;
    }
    if (waits_for_the_machine(svc, op)) {
        text_set(why, capacity_bytes, "the machine of %s is not known to be off", state_site_name(s, op->from));
        return false;
    }
    if (site >= SITES_MAX || promotion_candidate(s, op, &no_candidate) != site) {
        text_set(why, capacity_bytes, "%s is not the candidate", state_site_name(s, site));
        return false;
    }
    /* The report must name what the promotion has rested on. */
    if (*kind == CERT_EXPIRED && !svc->config.accept_vm_pause &&
        certificate_counts(&svc->proof, CERT_OPERATOR, &svc->lease))
        *kind = CERT_OPERATOR;
    return true;
}

/* --- at the site, just before pg_promote --- */

const char *promotion_objection(const struct service *svc, node_id node, site_id site, epoch_t epoch,
                                bool promises_hold)
{
    if (svc->operation.state != OPERATION_PROMOTED || svc->primary != site || svc->lease.site != site ||
        svc->lease.epoch != epoch)
        return "the site is not primary in this epoch any more";
    if (svc->lease.holder != node) /* the server that was severed and measured may be another than the one here */
        return "the node that began the promotion is gone: start it, or run SELECT pg_promote() at this site's standby";
    if (!certificate_rows[svc->operation.certificate].covers_promises && promises_hold)
        return "this node has promised the old primary not to take over; the promise runs out within a ttl";
    return NULL;
}

/* A service that was never armed, is paused or in shadow has an open guard by design, and a person may have chosen an older copy. */
enum promotion_flaw promotion_flaw(const struct promotion_server *server, bool enforced, uint32_t timeline,
                                   uint64_t target_lsn)
{
    if (enforced && (server->bypassed || !server->enforcing))
        return PROMOTION_GUARD_OPEN;
    if (server->in_recovery && timeline > 0 && server->timeline >= timeline)
        return PROMOTION_DONE_ALREADY;
    if (enforced && server->lsn < target_lsn) /* the log would give it no lease */
        return PROMOTION_OLDER_COPY;
    return PROMOTION_SOUND;
}

bool promotion_forbids_sever(const struct state *s, const struct service *svc, site_id site, node_id node)
{
    const struct operation *op = &svc->operation;

    if (partner_fences(svc))
        return false;
    if (op->kind != OPERATION_FAILOVER)
        return op->kind == OPERATION_PROMOTE && site == op->to && ((op->overrides >> GATE_READY) & 1u) == 0;
    /* A further standby that the log knows to be unready is passed over anyway, and its position may show that the target lacks writes. */
    return site == op->to || standby_ready(svc, site, state_member_slot(s, node));
}

/* --- which site --- */

static bool was_ready(const struct state *s, const struct service *svc, site_id site)
{
    return standby_ready(svc, site, state_member_slot(s, svc->views[site].executor));
}

/* The standby has left the primary's history, so its timeline only looks newer. It may have done so after the gates were asked, and
 * nothing bounds what it lacks. So an operator must have forced `gap` too, unless it is a primary that was chosen for its own writes. */
static bool has_branched(const struct service *svc, const struct operation *op, const struct step_run *run)
{
    uint32_t needed = 1u << GATE_READY | (run->position.replayed_lsn != 0 ? 1u << GATE_GAP : 0);
    bool forced = run->site == op->to && (op->overrides & needed) == needed;

    return run->state == RUN_DONE && mark_branched(&svc->mark, run->position.timeline) && !forced;
}

/* What became of a standby's chance to be the candidate. */
enum chance { CHANCE_OPEN, CHANCE_GONE, CHANCE_TAKEN };

/* `why` says what is in its way. */
static enum chance chance_of(const struct state *s, const struct operation *op, const struct step_run *run,
                             struct phrase *why)
{
    node_id node = plan_run_node(s, op, run);
    bool heard = state_heard(s, node); /* also after it was severed: its site may be gone by now */
    const struct opinion *own = service_opinion(s, &s->services[op->service], run->site, node);
    /* Only an operator may choose an old primary. It may hold writes that nobody else has, and lack what was acknowledged since, on a timeline that only looks
     * newer. */
    bool forced = run->site == op->to && ((op->overrides >> GATE_STANDBY) & 1u) != 0;
    bool fit =
        heard && own->word != OPINION_FAILED && own->obstacle == OBSTACLE_NONE && (own->role != ROLE_PRIMARY || forced);
    /* Also during a later attempt: a fence agent needs a candidate for longer than the pause between two. */
    bool tried = (run->state == RUN_PENDING && run->attempt >= SEVER_TRIES) ||
                 (run->state == RUN_ASSIGNED && run->attempt > SEVER_TRIES);

    if (fit && has_branched(&s->services[op->service], op, run)) {
        *why = phrase_of(PHRASE_BRANCHED, "%s\t%" PRIu32, state_site_name(s, run->site), run->position.timeline);
        return operation_by_hand(op) && run->site == op->to ? CHANCE_OPEN : CHANCE_GONE;
    }
    if (run->state == RUN_DONE && s->services[op->service].views[run->site].executor == 0) {
        *why = phrase_of(PHRASE_EXECUTOR_REMOVED, "%s", state_site_name(s, run->site));
        return operation_by_hand(op) && run->site == op->to ? CHANCE_OPEN : CHANCE_GONE;
    }
    if (fit && run->state == RUN_DONE && run->position.known)
        return CHANCE_TAKEN;
    if (!heard)
        *why = phrase_of(PHRASE_EXECUTOR_SILENT, "%s", state_site_name(s, run->site));
    else if (own->obstacle != OBSTACLE_NONE)
        *why = service_obstacle_phrase(s, &s->services[op->service], run->site, own->obstacle);
    else
        *why = phrase_of(PHRASE_STANDBY_WAITS, "%s\t%s\t%s", state_site_name(s, run->site),
                         plan_step_what(run->step).facts, run->detail.facts);
    if (operation_by_hand(op) && run->site == op->to)
        return CHANCE_OPEN;
    return fit && !tried ? CHANCE_OPEN : CHANCE_GONE;
}

static bool ahead(const struct position *a, const struct position *b)
{
    return a->timeline != b->timeline ? a->timeline > b->timeline : a->lsn > b->lsn;
}

/* How much more than `p` the furthest standby on its timeline had when it was severed. */
static uint64_t others_lead(const struct operation *op, const struct position *p)
{
    uint64_t furthest = p->lsn;

    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++)
        if (run->step == STEP_SEVER && run->state == RUN_DONE && run->position.known &&
            run->position.timeline == p->timeline && run->position.lsn > furthest)
            furthest = run->position.lsn;
    return furthest - p->lsn;
}

uint64_t promotion_lacks(const struct operation *op, const struct step_run *standby, bool *known)
{
    const struct step_run *fence = operation_run(op, STEP_FENCE, SITE_NONE);
    const struct position *p = &standby->position;
    uint64_t bytes = p->gap_bytes;
    bool fenced =
        fence != NULL && fence->state == RUN_DONE && fence->position.known && fence->position.timeline == p->timeline;

    if (fenced && fence->position.lsn > p->lsn && fence->position.lsn - p->lsn > bytes)
        bytes = fence->position.lsn - p->lsn;
    if (op->kind == OPERATION_FAILOVER && others_lead(op, p) > bytes)
        bytes = others_lead(op, p);
    *known = p->known && (p->gap_known || fenced) && (bytes > 0 || !op->wrote_on);
    return bytes;
}

#define WAL_PAGE_BYTES 8192

/* A promotion ends before damaged WAL, without an error. A sound stream is cut inside a record only at the end of a page (PostgreSQL's manual, "Streaming
 * Replication Protocol"), and such a record was acknowledged by no standby. A server that was restarted cleanly since has replayed nothing. */
static uint64_t unreplayed_bytes(const struct operation *op, uint64_t received_lsn)
{
    const struct step_run *promote = operation_run(op, STEP_PROMOTE, op->to);
    uint64_t replayed_lsn = promote != NULL ? promote->position.replayed_lsn : 0;

    return replayed_lsn != 0 && replayed_lsn < received_lsn && received_lsn % WAL_PAGE_BYTES != 0
               ? received_lsn - replayed_lsn
               : 0;
}

uint64_t promotion_lost_bytes(const struct operation *op, bool *known)
{
    const struct step_run *sever = operation_candidate(op, op->to);
    /* An old primary has written its WAL itself. */
    bool was_standby = sever != NULL && sever->position.replayed_lsn != 0;
    uint64_t bytes = was_standby ? unreplayed_bytes(op, sever->position.lsn) : 0;

    *known = op->synchronous;
    if (sever != NULL && op->new_epoch != 0 && !op->synchronous)
        bytes += promotion_lacks(op, sever, known);
    return bytes;
}

/* The old primary's node has told where its WAL ends, and the standby has received all of it. */
static bool holds_all(const struct operation *op, const struct step_run *standby)
{
    const struct step_run *fence = operation_run(op, STEP_FENCE, op->from);

    return fence != NULL && fence->state == RUN_DONE && fence->position.known && standby->position.known &&
           standby->position.timeline == fence->position.timeline && standby->position.lsn >= fence->position.lsn;
}

/* A sighting or a forced recovery has voided the fence's certificate. The WAL may then go on behind the end that the fence read, whoever vouches for the server. */
static bool fence_is_void(const struct service *svc)
{
    return !certificate_counts(&svc->proof, CERT_AGENT, &svc->lease);
}

bool promotion_misses_the_end(const struct service *svc)
{
    const struct step_run *fence = operation_run(&svc->operation, STEP_FENCE, svc->operation.from);

    return service_may_write_unleased(svc) && (fence_is_void(svc) || fence == NULL || !fence->position.known);
}

/* Since its last renewal. */
static bool holder_was_away(const struct state *s, const struct service *svc)
{
    int slot = state_member_slot(s, svc->lease.holder);

    return slot < 0 || !s->members[slot].heard || s->members[slot].heard_index > svc->lease.renewed_index;
}

/* The standby may have stopped receiving before the last renewal, and the log's own count stood still while nobody saw the primary write. Its
 * position shows that also if its node has not said so. */
static int64_t lacks_since_ms(const struct service *svc, const struct operation *op, const struct step_run *standby)
{
    int64_t unreceived_ms = svc->views[standby->site].unreceived_ms;
    int64_t shown_ms = standby_lacks_since_ms(svc, standby->position.lsn);
    int64_t since_ms = shown_ms < op->renewed_ms ? shown_ms : op->renewed_ms;

    return unreceived_ms != 0 && unreceived_ms < since_ms ? unreceived_ms : since_ms;
}

/* A primary that writes without a lease may go on from the sever to the fence. The two begin together, so a fence that ends at once holds no failover up. */
static bool may_have_missed_too_much(const struct service *svc, const struct step_run *sever,
                                     const struct step_run *fence)
{
    return svc->views[sever->site].behind || fence->ended_ms - sever->assigned_ms > (int64_t)svc->config.max_lag_ms;
}

/* A primary that does not enforce its lease, as after a pause, serves the clients at its own site while it is cut off. Nobody sees that, so the standby stays
 * ready. Only the fence tells of those writes, when the site is back. */
bool promotion_lacks_unleased_writes(const struct state *s, const struct operation *op, const struct step_run *standby)
{
    const struct service *svc = &s->services[op->service];
    const struct step_run *fence = operation_run(op, STEP_FENCE, op->from);

    if (!service_may_write_unleased(svc) || ((op->overrides >> GATE_GAP) & 1u) != 0)
        return false;
    if (fence == NULL || fence->state != RUN_DONE || standby == NULL || standby->state != RUN_DONE)
        return false;
    if (fence->ended_ms - lacks_since_ms(svc, op, standby) <= (int64_t)svc->config.max_lag_ms)
        return false;
    if (!fence->position.known) /* the server has stopped, and only a node that was in contact has told when */
        return holder_was_away(s, svc) || (service_vetoed(svc) && may_have_missed_too_much(svc, standby, fence));
    return standby->position.known && ahead(&fence->position, &standby->position);
}

/* A rival's node may report it only after the operation has begun. SITE_NONE: none is in the way. */
static site_id rival_in_the_way(const struct state *s, const struct operation *op, site_id candidate)
{
    const struct service *svc = &s->services[op->service];

    return ((op->overrides >> GATE_GAP) & 1u) == 0 ? rival_besides(svc, candidate)
                                                   : rival_open_besides(s, svc, candidate);
}

/* The gate `ready` has asked the same. But a node that wakes with its standby repeats its old word until its probes have run. */
static bool lacks_old_wal(const struct state *s, const struct operation *op, const struct step_run *standby)
{
    return (op->overrides & (1u << GATE_READY | 1u << GATE_GAP)) == 0 &&
           standby_lacks_old_wal(&s->services[op->service], standby->position.lsn);
}

static bool lacks_too_much(const struct state *s, const struct operation *op, const struct step_run *standby)
{
    bool known;

    if (rival_in_the_way(s, op, standby->site) != SITE_NONE)
        return true;
    if (op->kind == OPERATION_SWITCHOVER)
        return !holds_all(op, standby) || fence_is_void(&s->services[op->service]);
    if (partner_fences(&s->services[op->service]))
        return false; /* no client got an answer for the WAL that this standby lacks */
    if (promotion_lacks_unleased_writes(s, op, standby) || lacks_old_wal(s, op, standby))
        return true;
    return promotion_lacks(op, standby, &known) > s->services[op->service].config.max_lag_bytes &&
           ((op->overrides >> GATE_GAP) & 1u) == 0;
}

bool promotion_lacks_too_much(const struct state *s, const struct operation *op)
{
    const struct step_run *target = operation_candidate(op, op->to);

    return operation_by_hand(op) && target != NULL && target->state == RUN_DONE && lacks_too_much(s, op, target);
}

static struct phrase lack_reason(const struct state *s, const struct operation *op, const struct step_run *standby)
{
    const char *site = state_site_name(s, standby->site);
    bool known;
    uint64_t bytes = promotion_lacks(op, standby, &known);
    site_id rival = rival_in_the_way(s, op, standby->site);

    if (rival != SITE_NONE)
        return phrase_of(PHRASE_RIVAL, "%s", state_site_name(s, rival));
    if (op->kind == OPERATION_SWITCHOVER && fence_is_void(&s->services[op->service]))
        return phrase_of(PHRASE_FENCE_VOID, "%s\t%s", state_site_name(s, op->from), site);
    if (op->kind == OPERATION_SWITCHOVER)
        return phrase_of(PHRASE_NOT_ALL_RECEIVED, "%s\t%s\t%" PRIu64, site, state_site_name(s, op->from), bytes);
    if (promotion_lacks_unleased_writes(s, op, standby))
        return phrase_of(PHRASE_LACKS_UNLEASED, "%s\t%s", state_site_name(s, op->from), site);
    if (lacks_old_wal(s, op, standby))
        return phrase_of(PHRASE_LACKS_OLD, "%s", site);
    return phrase_of(PHRASE_LACKS, "%s\t%" PRIu64 "\t%" PRIu64, site, bytes,
                     s->services[op->service].config.max_lag_bytes);
}

/* The primary may have written on in its pause. So once the last partner's position is known, another standby counts unless it is found to hold no more. */
static bool may_pass_former(const struct service *svc, const struct step_run *run)
{
    const struct step_run *former =
        svc->partner.has_former ? operation_run(&svc->operation, STEP_SEVER, svc->partner.former) : NULL;

    return former != NULL && former->state == RUN_DONE && !partner_required(svc) &&
           (run->state != RUN_DONE || ahead(&run->position, &former->position));
}

/* Whether this run's standby can be the candidate. In a synchronous service only the partner can: while the partner still replays, another standby may look
 * further ahead and yet hold less. */
static bool competes(const struct service *svc, const struct step_run *run)
{
    bool may_lose = ((svc->operation.overrides >> GATE_GAP) & 1u) != 0;

    return run->step == STEP_RECEIVE ||
           (run->step == STEP_SEVER && (may_lose || !partner_forbids(svc, run->site) || may_pass_former(svc, run)));
}

static const struct step_run *better(const struct operation *op, const struct step_run *best,
                                     const struct step_run *run)
{
    return best == NULL || ahead(&run->position, &best->position) ||
                   (run->site == op->to && !ahead(&best->position, &run->position))
               ? run
               : best;
}

site_id promotion_candidate(const struct state *s, const struct operation *op, struct phrase *why)
{
    const struct service *svc = &s->services[op->service];
    const struct step_run *best = NULL, *best_ready = NULL;
    const struct step_run *target = operation_candidate(op, op->to);
    bool lost;

    *why = (struct phrase){ 0 };
    for (unsigned i = 0; i < op->run_count; i++) {
        const struct step_run *run = &op->runs[i];
        enum chance chance;

        if (!competes(svc, run))
            continue;
        chance = chance_of(s, op, run, why);
        if (chance == CHANCE_OPEN)
            return SITE_NONE;
        if (chance == CHANCE_GONE)
            continue;
        best = better(op, best, run);
        if (run->site == op->to || was_ready(s, svc, run->site))
            best_ready = better(op, best_ready, run);
    }
    /* A standby that was not ready may be ahead on a history that the primary never had, as after a restore. Or a reader may hold its replay up. */
    if (op->kind == OPERATION_FAILOVER && best_ready != NULL &&
        best_ready->position.timeline == best->position.timeline) {
        if (best->position.lsn - best_ready->position.lsn > svc->config.max_lag_bytes) {
            *why = phrase_of(PHRASE_UNREADY_AHEAD, "%s\t%" PRIu64 "\t%s", state_site_name(s, best->site),
                             best->position.lsn - best_ready->position.lsn, state_site_name(s, best_ready->site));
            return SITE_NONE;
        }
        best = best_ready;
    }
    if (best == NULL) {
        if (!phrase_given(why) && partner_required(svc))
            *why = gates_reason(s, op->service, op->to, 1u << GATE_GAP, s->now_ms);
        else if (!phrase_given(why))
            *why = phrase_of(PHRASE_NO_CANDIDATE, "");
        return SITE_NONE;
    }
    lost = best->site != op->to &&
           (target == NULL || !target->position.known || target->position.timeline >= best->position.timeline);
    if (lost && op->kind == OPERATION_FAILOVER && !was_ready(s, svc, best->site)) {
        *why = phrase_of(PHRASE_OTHER_NOT_READY, "%s\t%s", state_site_name(s, op->to), state_site_name(s, best->site));
        return SITE_NONE;
    }
    if (operation_by_hand(op) && best->site != op->to) {
        *why = phrase_of(PHRASE_AHEAD, "%s\t%s\t%" PRIx64 "\t%" PRIu32, state_site_name(s, best->site),
                         state_site_name(s, op->to), best->position.lsn, best->position.timeline);
        return SITE_NONE;
    }
    if (lacks_too_much(s, op, best)) {
        *why = lack_reason(s, op, best);
        return SITE_NONE;
    }
    return best->site;
}
