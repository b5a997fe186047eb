/* What an operation waits for, and the command that ends the wait. */
#include "core/plan.h"

#include <inttypes.h>
#include <string.h>

#include "base/text.h"
#include "core/gates.h"
#include "core/partner.h"
#include "core/promotion.h"
#include "core/rival.h"
#include "core/verdict.h"

/* A sever or a promotion that has failed for a backlog ends by itself, and giving it up only makes the outage longer. */
#define WAIT_FOR_REPLAY "wait if the standby is replaying (reset any recovery_min_apply_delay); otherwise "

struct phrase plan_step_what(enum step step)
{
    return phrase_of(plan_step_of(step)->what, "");
}

void plan_by_hand(const struct service_config *config, site_id from, enum step step, char *out, size_t capacity_bytes)
{
    const struct site_config *old =
        step == STEP_FENCE || step == STEP_SWITCH_OFF ? service_config_site(config, from) : NULL;
    const char *words = plan_step_of(step)->by_hand;

    text_set(out, capacity_bytes, "%s", words != NULL ? words : "");
    if (old != NULL && old->switch_off[0] != '\0')
        text_add(out, capacity_bytes, " (%s)", old->switch_off);
}

bool plan_run_refuses(const struct step_run *run)
{
    for (const char *at = run->detail.facts; run->step == STEP_TAKEOVER && *at != '\0'; at++)
        if (strncmp(at, ERROR_LEFT_ALONE, sizeof ERROR_LEFT_ALONE - 1) == 0)
            return true;
    return false;
}

/* By hand, a step of these runbooks may reach production. */
static bool is_for_a_clone(const struct operation *op)
{
    return drill_part_of(op->runbook) == PART_ISOLATED || drill_part_of(op->runbook) == PART_TEARDOWN;
}

static void way_out(const struct state *s, const struct operation *op, enum step which, const char *name,
                    struct plan_wait *out)
{
    const struct service_config *config = &s->services[op->service].config;
    const struct plan_step *step = plan_step_of(which);
    const char *service = config->name;
    char by_hand[DETAIL_MAX_BYTES + SWITCH_OFF_MAX_BYTES];

    plan_by_hand(config, op->from, which, by_hand, sizeof by_hand);
    if (by_hand[0] != '\0' && !(which == STEP_TAKEOVER && is_for_a_clone(op)))
        text_add(out->way_out, sizeof out->way_out, "%s, then ", by_hand);
    switch (step->way) {
    case PLAN_WAY_ABORT:
        text_add(out->way_out, sizeof out->way_out, "coordctl abort %" PRIu64, op->id);
        return;
    case PLAN_WAY_FENCED:
        text_add(out->way_out, sizeof out->way_out,
                 "coordctl approve %" PRIu64 " --fenced --reason \"WHY\" --confirm %s", op->id, service);
        return;
    case PLAN_WAY_SKIP:
        text_add(out->way_out, sizeof out->way_out, "coordctl skip %" PRIu64 " %s --reason \"WHY\"", op->id, name);
        return;
    case PLAN_WAY_ABORT_OR_SKIP:
        text_add(out->way_out, sizeof out->way_out,
                 "mend that; or coordctl abort %" PRIu64 "; or, to move all the same, coordctl skip %" PRIu64
                 " %s --reason \"WHY\"",
                 op->id, op->id, name);
        return;
    case PLAN_WAY_ELSEWHERE:
        text_add(out->way_out, sizeof out->way_out, "coordctl promote SITE -s %s --force=operation --reason \"WHY\"",
                 service);
        return;
    }
}

/* Somebody who is asked for an approval takes `skip` for the no, and the steps after it may be the ones that he fears. */
static void way_past_a_person(const struct service *svc, const struct operation *op, const struct step_run *run,
                              struct plan_wait *out)
{
    bool tried = phrase_given(&run->detail);

    text_set(out->way_out, sizeof out->way_out,
             "%scoordctl %s %" PRIu64 " %s; to go on with the next steps without it: coordctl skip %" PRIu64
             " %s --reason \"WHY\"",
             tried && plan_run_once(&svc->config, run) ? "only if it had no effect: " : "", tried ? "retry" : "approve",
             op->id, run->name, op->id, run->name);
    if (op->state == OPERATION_WORKING || op->state == OPERATION_PREPARING)
        text_add(out->way_out, sizeof out->way_out, "; to stop them all: coordctl abort %" PRIu64, op->id);
}

static void wait_for_run(const struct state *s, const struct operation *op, const struct step_run *run,
                         struct plan_wait *out)
{
    const struct service *svc = &s->services[op->service];
    node_id node = run->state == RUN_ASSIGNED ? run->node : plan_run_node(s, op, run);
    node_id other = state_site_node(s, run->site);
    struct phrase last_try = run->detail, hindrance = { 0 };
    bool silent = state_member_slot(s, node) >= 0 && !state_heard(s, node);

    if (run->state == RUN_PENDING && plan_run_waits_for_stand_in(svc, op, run)) {
        out->what = phrase_of(PHRASE_WAIT_CHOICE, "%s\t%s\t%s", state_site_name(s, svc->primary),
                              state_site_name(s, rival_stand_in(svc)), run->name);
        text_set(out->way_out, sizeof out->way_out, "coordctl status says how to choose between them");
        return;
    }
    if (run_held(run)) {
        out->what =
            phrase_of(PHRASE_WAIT_PERSON, "%s\t%s\t%s", run->name, state_site_name(s, run->site), last_try.facts);
        way_past_a_person(svc, op, run, out);
        return;
    }
    if (run->step == STEP_SWITCH_OFF && plan_fence_stops(s, op)) {
        const struct step_run *fence = operation_run(op, STEP_FENCE, run->site);

        last_try = fence != NULL ? fence->detail : last_try;
        hindrance = phrase_of(PHRASE_MACHINE_NEEDED, "");
        text_set(out->way_out, sizeof out->way_out,
                 "see that coordd runs at %s, and wait; if it hangs, move the other services first, then ",
                 state_site_name(s, run->site));
    } else if (silent) {
        hindrance = phrase_of(PHRASE_NODE_SILENT, "%s", state_node_name(s, node));
        text_set(out->way_out, sizeof out->way_out, "start coordd at %s", state_node_name(s, node));
        if (op->state == OPERATION_PROMOTED && state_heard(s, other))
            text_add(out->way_out, sizeof out->way_out, ", or wait until %s gets the step", state_node_name(s, other));
        text_add(out->way_out, sizeof out->way_out, "; if that fails: ");
    } else if (!phrase_given(&run->detail)) { /* its first try is under way */
        text_set(out->way_out, sizeof out->way_out, "wait; if it hangs%s: ",
                 plan_run_once(&svc->config, run) ? " (first see whether it has had its effect)" : "");
    } else if (run->step == STEP_PROMOTE) {
        text_set(out->way_out, sizeof out->way_out, WAIT_FOR_REPLAY);
    }
    out->what = phrase_of(PHRASE_WAIT_STEP, "%s\t%s\t%s\t%s\t%s", plan_step_what(run->step).facts, run->name,
                          state_site_name(s, run->site), hindrance.facts, last_try.facts);
    if (plan_run_refuses(run))
        text_add(out->way_out, sizeof out->way_out,
                 "mend the cause, which doing the step by hand does not; to go on without it: coordctl skip %" PRIu64
                 " %s --reason \"WHY\"",
                 op->id, run->name);
    else
        way_out(s, op, run->step, run->name, out);
}

/* While its node is silent, the person can begin to look for the machine before the lease has run out. */
static bool may_be_a_paused_guest(const struct state *s, const struct service *svc)
{
    return promotion_ignores_expiry(svc) && !service_vetoed(svc) &&
           (promotion_needs_machine_off(svc) || !state_heard(s, svc->lease.holder));
}

/* True: waiting will give the proof, and `outlook` says how soon. False: `outlook` says why waiting will not. */
static bool proof_by_itself(const struct state *s, const struct service *svc, struct phrase *outlook)
{
    bool runs = lease_runs(&svc->lease), promised = svc->lease.promises_ended_index == 0;
    bool expiry_is_enough = svc->config.accept_vm_pause || partner_required(svc);

    if (!svc->lease.enforcement.enforcing)
        *outlook = phrase_of(PHRASE_PROOF_UNENFORCED, "");
    else if (may_be_a_paused_guest(s, svc))
        *outlook = phrase_of(PHRASE_PROOF_GUEST, "");
    else if (!runs && !(promised && state_promiser_heard(s, svc) != 0))
        *outlook = phrase_of(promised ? PHRASE_PROOF_PROMISED : PHRASE_PROOF_WROTE, "");
    else {
        *outlook = phrase_of(expiry_is_enough ? PHRASE_PROOF_SOON : PHRASE_PROOF_OFF, "%" PRIu32, svc->lease.ttl_ms);
        return true;
    }
    return false;
}

/* No partner gets in sync without a lease, so neither a proof nor waiting would help. */
static bool has_lost_its_partner(const struct service *svc, const struct operation *op)
{
    return op->kind != OPERATION_SWITCHOVER && partner_strict(svc) && !svc->partner.in_sync &&
           ((op->overrides >> GATE_GAP) & 1u) == 0;
}

static bool is_severing(const struct state *s, const struct operation *op)
{
    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++)
        if (run->step == STEP_SEVER && !run_ended(run) && !plan_sever_lacks_server(s, op, run) &&
            !service_site_lost(s, &s->services[op->service], run->site))
            return true;
    return false;
}

/* The operation itself is a gate that nobody can force. If there is another, an abort leads to no promotion at that site.
 * An old primary could be forced, but it lacks every write since it was replaced, so it is never offered. */
static bool can_follow_an_abort(const struct state *s, const struct operation *op, site_id site)
{
    const uint32_t forced = ~(1u << GATE_STANDBY);

    return (gates_check(s, op->service, site, OPERATION_PROMOTE, forced, s->now_ms) & ~(1u << GATE_OPERATION)) == 0;
}

/* `first` if a person could promote it after an abort; else another site; else SITE_NONE. */
static site_id target_after_abort(const struct state *s, const struct operation *op, site_id first)
{
    const struct service_config *config = &s->services[op->service].config;

    if (can_follow_an_abort(s, op, first))
        return first;
    for (const struct site_config *site = config->sites; site < config->sites + config->site_count; site++)
        if (can_follow_an_abort(s, op, site->site))
            return site->site;
    return SITE_NONE;
}

/* vm_pause is mended in the services file, which cannot change now. A pause has ended the partner's term, and only the lost primary could begin a new one. */
static bool may_be_mended(const struct service *svc, uint32_t no)
{
    bool lacks_partner = svc->config.replication == REPLICATION_SYNC && !svc->partner.in_sync;

    return ((no >> GATE_VM_PAUSE) & 1u) == 0 && !lacks_partner;
}

/* The target may have been lost since the proposal. A promotion by hand then names the gates that a person can force. */
static void wait_for_approval(const struct state *s, const struct operation *op, struct plan_wait *out)
{
    const struct service *svc = &s->services[op->service];
    uint32_t no = gates_check_approval(s, op);
    site_id best = target_after_abort(s, op, gates_best_target(s, op->service, s->now_ms));

    out->what = phrase_of(PHRASE_WAIT_APPROVAL, "%s", gates_reason(s, op->service, op->to, no, s->now_ms).facts);
    if (no == 0) {
        text_set(out->way_out, sizeof out->way_out, "coordctl approve %" PRIu64 ", or coordctl abort %" PRIu64, op->id,
                 op->id);
        return;
    }
    if (may_be_mended(svc, no))
        text_set(out->way_out, sizeof out->way_out, "mend that, then coordctl approve %" PRIu64 "; or ", op->id);
    text_add(out->way_out, sizeof out->way_out, "coordctl abort %" PRIu64, op->id);
    if (best != SITE_NONE)
        text_add(out->way_out, sizeof out->way_out, ", then coordctl promote %s -s %s", state_site_name(s, best),
                 svc->config.name);
}

static void wait_for_partner(const struct state *s, const struct operation *op, struct plan_wait *out)
{
    const struct service *svc = &s->services[op->service];
    site_id to = target_after_abort(s, op, op->to);

    out->what = phrase_of(PHRASE_WAIT_STANDBY, "%s", phrase_of(PHRASE_NO_PARTNER, "").facts);
    text_set(out->way_out, sizeof out->way_out, "%scoordctl abort %" PRIu64 "; then",
             service_may_write_unleased(svc) ? "the old primary may still take writes; to keep them: " : "", op->id);
    if (to != SITE_NONE)
        text_add(out->way_out, sizeof out->way_out,
                 ", to accept a loss: coordctl promote %s -s %s --force=gap --reason \"WHY\"", state_site_name(s, to),
                 svc->config.name);
    else
        text_add(out->way_out, sizeof out->way_out,
                 " start PostgreSQL and coordd at %s or at a standby: none can take over now",
                 state_site_name(s, op->from));
}

/* If the old primary's site returns, its node fences it, and the promotion goes on without the writes that were given up for a lost site. Writes without a
 * lease still stop one for which only `ready` was forced. */
static bool has_given_writes_up(const struct service *svc, const struct operation *op)
{
    uint32_t losing = 1u << GATE_GAP | 1u << GATE_STANDBY | (service_may_write_unleased(svc) ? 0 : 1u << GATE_READY);

    return (op->overrides & losing) != 0;
}

static void wait_for_proof(const struct state *s, const struct operation *op, struct plan_wait *out)
{
    const struct service *svc = &s->services[op->service];
    const struct step_run *fence = operation_run(op, STEP_FENCE, SITE_NONE);
    struct phrase outlook;
    bool soon = proof_by_itself(s, svc, &outlook);

    out->what = phrase_of(PHRASE_WAIT_PROOF, "%s\t%s\t%s", state_site_name(s, op->from), outlook.facts,
                          fence != NULL ? fence->detail.facts : "");
    if (soon) {
        text_set(out->way_out, sizeof out->way_out, "wait, or coordctl abort %" PRIu64, op->id);
        return;
    }
    if (service_vetoed(svc) || promotion_old_primary_serves(s, svc) || has_given_writes_up(svc, op))
        text_set(out->way_out, sizeof out->way_out,
                 "to keep the old primary's writes: coordctl abort %" PRIu64 "%s; to lose them, ", op->id,
                 verdict_serves(s, svc) ? " (it answers now)" : " before it returns");
    else if (state_member_slot(s, svc->lease.holder) < 0)
        text_set(out->way_out, sizeof out->way_out,
                 "its node is no member any more: coordctl abort %" PRIu64 " keeps the old primary; else ", op->id);
    else if (service_may_write_unleased(svc))
        text_set(out->way_out, sizeof out->way_out,
                 "if the site is only cut off, reconnect it to keep its writes; else ");
    way_out(s, op, STEP_FENCE, "", out);
}

void plan_wait(const struct state *s, const struct operation *op, struct plan_wait *out)
{
    const struct service *svc = &s->services[op->service];
    struct phrase why;

    *out = (struct plan_wait){ 0 };
    if (!operation_active(op))
        return;
    if (op->state == OPERATION_PROPOSED) {
        wait_for_approval(s, op, out);
        return;
    }
    if (op->state == OPERATION_RUNNING && has_lost_its_partner(svc, op)) {
        wait_for_partner(s, op, out);
        return;
    }
    if (op->state == OPERATION_RUNNING && !promotion_has_proof(svc)) {
        wait_for_proof(s, op, out);
        return;
    }
    if (op->state == OPERATION_RUNNING && service_forgotten_lease_may_run(s, svc)) {
        out->what = phrase_of(PHRASE_WAIT_FORGOTTEN, "%" PRIu32, svc->lease.ttl_ms);
        text_set(out->way_out, sizeof out->way_out, "wait, or coordctl abort %" PRIu64, op->id);
        return;
    }
    if (op->state == OPERATION_RUNNING && promotion_candidate(s, op, &why) == SITE_NONE) {
        out->what = phrase_of(PHRASE_WAIT_STANDBY, "%s", why.facts);
        text_set(out->way_out, sizeof out->way_out, "%s", is_severing(s, op) ? WAIT_FOR_REPLAY : "");
        way_out(s, op, STEP_SEVER, "", out);
        if (phrase_is(&why, PHRASE_AHEAD))
            text_add(out->way_out, sizeof out->way_out, ", then coordctl promote SITE -s %s for the site that is ahead",
                     svc->config.name);
        return;
    }
    for (unsigned i = 0; i < op->run_count;
         i++) /* a step that needs a person is named before those that end by themselves */
        if (run_held(&op->runs[i]) && operation_only_follows(op) && plan_run_has_turn(svc, op, &op->runs[i])) {
            wait_for_run(s, op, &op->runs[i], out);
            return;
        }
    for (unsigned i = 0; i < op->run_count; i++) {
        const struct step_run *run = &op->runs[i];

        if (op->state == OPERATION_RUNNING && run->step != STEP_SWITCH_OFF)
            continue; /* all else that leads to the promotion is there */
        if (op->state == OPERATION_PROMOTED && run->step == STEP_TAKEOVER && !operation_only_follows(op))
            continue; /* an early step: the first write matters more */
        if (run->step == STEP_CHECKPOINT && !phrase_given(&run->detail) && !operation_only_checkpoints(op))
            continue; /* it may take minutes, and no client waits for it */
        if (!run_ended(run) &&
            (run->state == RUN_ASSIGNED || phrase_given(&run->detail) || plan_run_has_turn(svc, op, run))) {
            wait_for_run(s, op, run, out);
            return;
        }
    }
}
