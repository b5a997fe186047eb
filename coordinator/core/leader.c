#include "core/leader.h"

#include <inttypes.h>
#include <string.h>

#include "base/check.h"
#include "base/text.h"
#include "core/admission.h"
#include "core/gates.h"
#include "core/leader_steps.h"
#include "core/plan.h"
#include "core/promotion.h"
#include "core/rival.h"
#include "core/stand_down.h"
#include "core/switchover.h"
#include "core/verdict.h"

#define STALL_TICKS 5 /* a tick that comes this many intervals late is a stall */
#define STALL_WINDOW_US (60 * INT64_C(1000000))
#define ASTRAY_US (300 * INT64_C(1000000))

void leader_init(struct leader *l, node_id self, uint32_t beat_ms, uint32_t tick_ms)
{
    ASSERT(beat_ms > 0);
    ASSERT(tick_ms > 0);
    memset(l, 0, sizeof *l);
    l->self = self;
    l->beat_ms = beat_ms;
    l->tick_ms = tick_ms;
    l->stamped_us = LEADER_NOT_YET;
}

void leader_begin(struct leader *l, uint64_t term, bool cold, int64_t now_us)
{
    leader_init(l, l->self, l->beat_ms, l->tick_ms);
    l->leading = true;
    l->cold = cold;
    l->term = term;
    l->tick_us = now_us;
    for (unsigned i = 0; i < NODES_MAX; i++)
        l->heard_us[i] = LEADER_NOT_YET;
}

void leader_end(struct leader *l)
{
    l->leading = false;
}

void leader_applied(struct leader *l, const struct state *s)
{
    for (unsigned i = 0; l->leading && i < NODES_MAX; i++)
        if (l->heard_of[i] != s->members[i].id) {
            l->heard_of[i] = s->members[i].id;
            l->heard_us[i] = LEADER_NOT_YET;
        }
    if (s->quorum_term == l->term)
        l->cold = false;
    for (unsigned i = 0; l->leading && i < s->service_end; i++) {
        const struct lease *lease = &s->services[i].lease;
        struct leader_count *count = &l->counts[i];

        /* Counting starts with the next tick: counted time stands still between ticks, and a count must never begin too early. */
        if (count->epoch != lease->epoch || count->renewed_index != lease->renewed_index)
            *count = (struct leader_count){ lease->epoch, lease->renewed_index, LEADER_NOT_YET };
    }
}

void leader_heard(struct leader *l, const struct state *s, node_id node, bool warm)
{
    int slot = state_member_slot(s, node);

    if (!l->leading || slot < 0)
        return;
    l->heard_of[slot] = node;
    l->heard_us[slot] = l->counted_us;
    if (warm)
        l->cold = false;
}

void leader_unfit(struct leader *l, uint32_t clocks_off, uint32_t links_cut)
{
    l->clocks_off = clocks_off;
    l->links_cut = links_cut;
}

static void note_stall(struct leader *l, int64_t now_us)
{
    l->stalls_us[l->stall_count % 3] = now_us;
    l->stall_count++;
    if (l->stall_count >= 3 && now_us - l->stalls_us[l->stall_count % 3] <= STALL_WINDOW_US)
        l->wants_transfer = true;
}

static void start_counts(struct leader *l, const struct state *s)
{
    for (unsigned i = 0; i < s->service_end; i++) {
        const struct operation *op = &s->services[i].operation;
        struct phrase why;

        if (l->counts[i].since_us == LEADER_NOT_YET || l->counts[i].epoch != s->services[i].lease.epoch)
            l->counts[i] =
                (struct leader_count){ s->services[i].lease.epoch, s->services[i].lease.renewed_index, l->counted_us };
        if (op->state != OPERATION_RUNNING || promotion_candidate(s, op, &why) != SITE_NONE)
            l->candidate_us[i] = l->counted_us;
        if (s->services[i].present)
            leader_steps_time(l, op);
    }
}

void leader_tick(struct leader *l, const struct state *s, int64_t now_us)
{
    int64_t tick_us = (int64_t)l->tick_ms * 1000;
    int64_t passed_us = now_us - l->tick_us;

    if (!l->leading)
        return;
    if (passed_us > STALL_TICKS * tick_us)
        note_stall(l, now_us);
    l->counted_us += passed_us < 0 ? 0 : passed_us < 2 * tick_us ? passed_us : 2 * tick_us;
    l->tick_us = now_us;
    leader_heard(l, s, l->self, false);
    start_counts(l, s);
}

static int64_t silence_us(const struct leader *l, const struct state *s)
{
    int64_t by_beat = 3 * (int64_t)l->beat_ms * 1000;
    int64_t by_election = 2 * (int64_t)s->election_ms * 1000;

    return by_beat > by_election ? by_beat : by_election;
}

bool leader_silent(const struct leader *l, const struct state *s, unsigned slot)
{
    int64_t last_us = l->heard_us[slot] == LEADER_NOT_YET ? 0 : l->heard_us[slot];

    return l->counted_us - last_us > silence_us(l, s);
}

static bool say_heard(node_id node, bool heard, struct command *out)
{
    command_clear(out, COMMAND_NODE_HEARD);
    out->node_heard = (struct command_node_heard){ .node = node, .heard = heard };
    return true;
}

static bool next_for_cluster(const struct leader *l, const struct state *s, struct command *out)
{
    if (l->cold &&
        l->counted_us > silence_us(l, s)) { /* any node that knows of an earlier quorum has had time to say so */
        command_clear(out, COMMAND_QUORUM_BACK);
        out->quorum_back.term = l->term;
        return true;
    }
    for (unsigned i = 0; i < NODES_MAX; i++) {
        const struct member *m = &s->members[i];
        bool is_silent = leader_silent(l, s, i);

        if (m->id == 0)
            continue;
        if (!l->cold && !is_silent && l->heard_us[i] != LEADER_NOT_YET && m->heard_index <= s->quorum_index)
            return say_heard(m->id, true, out);
        if (m->heard ? is_silent : !is_silent && l->heard_us[i] != LEADER_NOT_YET)
            return say_heard(m->id, !m->heard, out);
    }
    if (state_common_version(s) > s->cluster_version) {
        command_clear(out, COMMAND_CLUSTER_VERSION);
        out->cluster_version.version = state_common_version(s);
        return true;
    }
    return false;
}

static bool next_expiry(const struct leader *l, const struct state *s, service_id service, struct command *out)
{
    const struct lease *lease = &s->services[service].lease;
    const struct leader_count *count = &l->counts[service];

    if (!lease_runs(lease))
        return false;
    if (count->epoch != lease->epoch || count->renewed_index != lease->renewed_index ||
        count->since_us == LEADER_NOT_YET)
        return false;
    if (l->counted_us - count->since_us < lease_count_us(lease->ttl_ms, s->drift_ppm))
        return false;
    command_clear(out, COMMAND_LEASE_EXPIRED);
    out->lease_expired = (struct command_lease_expired){ service, lease->epoch, lease->renewed_index };
    return true;
}

/* After a time without a majority, the log calls a node heard that may have died long ago. */
static bool heard_in_this_term(const struct leader *l, const struct state *s, node_id node)
{
    int slot = state_member_slot(s, node);

    return slot >= 0 && l->heard_us[slot] != LEADER_NOT_YET;
}

static bool may_have_server(const struct state *s, const struct service *svc, site_id site, node_id node)
{
    int slot = state_member_slot(s, node);

    return slot >= 0 && s->members[slot].heard && s->members[slot].site == site &&
           svc->views[site].opinions[slot].obstacle != OBSTACLE_NO_SOCKET;
}

/* The node that is known to have the server, else the executor while it can work, else the first that lists the service. Only the executor asks its guard, so a node that
 * lists the service by mistake looks like one whose server is stopped. Any other node of the site can still give promises, so it is the last choice. */
static node_id node_beside_server(const struct state *s, const struct service *svc, site_id site)
{
    if (may_have_server(s, svc, site, svc->views[site].beside_server))
        return svc->views[site].beside_server;
    if (service_site_heard(s, svc, site) && service_own_opinion(s, svc, site)->obstacle == OBSTACLE_NONE)
        return svc->views[site].executor;
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (may_have_server(s, svc, site, s->members[i].id))
            return s->members[i].id;
    return state_site_node(s, site);
}

/* A silent holder learns of no new executor. So no successor could hand its renewals on or end its promises, nor could this executor once it was named again. */
static bool is_last_promiser(const struct leader *l, const struct state *s, const struct service *svc, site_id site)
{
    bool holder_heard = state_heard(s, svc->lease.holder) && heard_in_this_term(l, s, svc->lease.holder);

    return !holder_heard && svc->lease.promises_ended_index == 0 &&
           service_promiser_site(svc, svc->views[site].executor) == site;
}

/* The node that should be the executor: normally the one beside the server. But the last holder stays while no other node could do its work: pg_promote is still
 * to be run, or no node is heard that can say PROMISES_ENDED, without which nobody else gets the lease. */
static node_id due_executor(const struct leader *l, const struct state *s, const struct service *svc, site_id site)
{
    const struct lease *lease = &svc->lease;
    const struct step_run *promote = operation_run(&svc->operation, STEP_PROMOTE, site);
    node_id next = node_beside_server(s, svc, site);
    bool promotes = svc->operation.state == OPERATION_PROMOTED && promote != NULL && !run_ended(promote);
    bool only_holder = lease_ended(lease) && lease->promises_ended_index == 0 && svc->config.site_count > 1 &&
                       state_promiser_heard(s, svc) == 0;

    if (lease->site == site && (promotes || only_holder) && state_heard(s, lease->holder))
        return lease->holder;
    /* Even the node beside the server waits for the end of the promises, unless that will not come. */
    if (is_last_promiser(l, s, svc, site) &&
        (service_opinion(s, svc, site, next)->obstacle == OBSTACLE_NO_SOCKET || service_site_heard(s, svc, site)))
        return svc->views[site].executor;
    return next;
}

static bool next_executor(const struct leader *l, const struct state *s, service_id service, struct command *out)
{
    const struct service *svc = &s->services[service];

    for (unsigned i = 0; i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;
        node_id other = due_executor(l, s, svc, site);

        if (other == svc->views[site].executor || !state_heard(s, other))
            continue;
        if (lease_runs(&svc->lease) && svc->lease.site == site)
            continue;
        if (operation_binds_executor(&svc->operation, site))
            continue;
        command_clear(out, COMMAND_EXECUTOR_SET);
        out->executor_set = (struct command_executor_set){ service, site, other };
        return true;
    }
    return false;
}

static bool undo(const struct operation *op, struct command *out, struct phrase why)
{
    command_clear(out, COMMAND_OPERATION_ABORT);
    out->operation_abort.operation = op->id;
    phrase_put(out->operation_abort.reason, PHRASE_MAX_BYTES, why);
    return true;
}

/* A real failover goes on, since its old primary is worse off than any standby. In a drill that primary is healthy. */
static bool target_lost(const struct state *s, const struct operation *op)
{
    const struct service *svc = &s->services[op->service];

    return (op->kind == OPERATION_PROMOTE || drill_simulates_loss(svc)) && service_site_lost(s, svc, op->to);
}

static bool next_switchover_undone(const struct leader *l, const struct state *s, service_id service,
                                   struct command *out)
{
    const struct operation *op = &s->services[service].operation;
    struct phrase why;

    return switchover_fails(s, op, l->counted_us - l->candidate_us[service], &why) && undo(op, out, why);
}

/* The node whose word on the old primary counts; 0: none is heard. One that has replaced the holder needs a proof for its grant, and of all proofs only the
 * expiry outlasts the abort. Without accept_vm_pause that one is not enough for another server. */
static node_id node_of_old_primary(const struct state *s, const struct service *svc)
{
    site_id site = svc->operation.from;

    if (state_heard(s, svc->lease.holder))
        return svc->lease.holder;
    if (!certificate_counts(&svc->proof, CERT_EXPIRED, &svc->lease) || !svc->config.accept_vm_pause ||
        !service_site_heard(s, svc, site))
        return 0;
    return service_own_opinion(s, svc, site)->obstacle == OBSTACLE_NONE ? svc->views[site].executor : 0;
}

/* Aborts an operation that keeps both sites from serving: the old primary answers its own node but has lost its lease, and no standby can take over. Also aborts a
 * promotion by hand that would lose more data than was agreed. */
static bool next_give_up(const struct leader *l, const struct state *s, service_id service, struct command *out)
{
    const struct service *svc = &s->services[service];
    const struct operation *op = &svc->operation;
    node_id beside = node_of_old_primary(s, svc);
    const struct opinion *own = service_opinion(s, svc, op->from, beside);
    bool wrote_on = promotion_lacks_unleased_writes(s, op, operation_candidate(op, op->to));
    /* The opinion of a node that has just come back may be old, but a position shows that the server has answered the fence. */
    bool at_once = target_lost(s, op) || (wrote_on && operation_run(op, STEP_FENCE, op->from)->position.known);
    struct phrase why;
    struct plan_wait wait;

    if (op->kind == OPERATION_SWITCHOVER)
        return next_switchover_undone(l, s, service, out);
    if (promotion_lacks_too_much(s, op) && promotion_candidate(s, op, &why) == SITE_NONE)
        return undo(op, out, why);
    if (beside == 0 ||
        (!at_once && l->counted_us - l->candidate_us[service] < GIVE_UP_US + (int64_t)svc->lease.ttl_ms * 1000))
        return false;
    if (own->role != ROLE_PRIMARY || (own->word != OPINION_UP && own->word != OPINION_GRAY) ||
        promotion_candidate(s, op, &why) != SITE_NONE)
        return false;
    if (target_lost(s, op))
        return undo(
            op, out,
            phrase_of(PHRASE_ONLY_OLD_ANSWERS, "%s\t%s", state_site_name(s, op->from), state_site_name(s, op->to)));
    if (wrote_on)
        return undo(op, out, phrase_of(PHRASE_WROTE_ON, "%s", state_site_name(s, op->from)));
    plan_wait(s, op, &wait); /* for a standby, or for the proof before it */
    return undo(op, out,
                phrase_of(PHRASE_IN_VAIN, "%s\t%d\t%s", state_site_name(s, op->from), (int)(GIVE_UP_US / 1000000),
                          wait.what.facts));
}

static bool next_promote(const struct leader *l, const struct state *s, service_id service, struct command *out)
{
    const struct service *svc = &s->services[service];
    const struct operation *op = &svc->operation;
    enum certificate_kind kind;
    char refusal[DETAIL_MAX_BYTES];
    struct phrase why;
    site_id site = promotion_candidate(s, op, &why);

    if (site == SITE_NONE || !promotion_allowed(s, op, svc->lease.epoch, site, &kind, refusal, sizeof refusal))
        return false;
    if (!heard_in_this_term(l, s, svc->views[site].executor))
        return false;
    command_clear(out, COMMAND_PROMOTE);
    out->promote = (struct command_promote){ svc->operation.id, svc->lease.epoch, site };
    return true;
}

/* After a time without quorum, a primary whose node was not heard since may only be slow to come back. Another host of its site may boot faster. */
static bool too_early(const struct leader *l, const struct state *s, const struct service *svc, int64_t now_ms)
{
    int holder = svc->lease.site == svc->primary ? state_member_slot(s, svc->lease.holder) : -1;

    if (!l->cold && now_ms - s->quorum_ms >= BOOT_GRACE_MS)
        return false;
    for (unsigned i = 0; i < NODES_MAX; i++) {
        const struct member *m = &s->members[i];
        bool since = l->heard_us[i] != LEADER_NOT_YET || (!l->cold && m->heard_index > s->quorum_index);

        if (since && (holder >= 0 ? (int)i == holder : m->id != 0 && m->site == svc->primary))
            return false;
    }
    return true;
}

static bool note_gates(const struct service *svc, service_id service, site_id target, uint32_t gates,
                       struct command *out)
{
    if (gates == svc->gates_noted)
        return false;
    command_clear(out, COMMAND_GATES_NOTED);
    out->gates_noted = (struct command_gates_noted){ service, target, gates };
    return true;
}

static struct phrase why_lost(const struct state *s, service_id service, int64_t now_ms)
{
    const struct service *svc = &s->services[service];
    const struct site_view *view = &svc->views[svc->primary];
    const char *primary = state_site_name(s, svc->primary);
    unsigned needed, failing;

    verdict_votes(s, service, svc->primary, &needed, &failing);
    if (drill_expects(&svc->drill, OPERATION_FAILOVER, svc->primary, svc->drill.away))
        return phrase_of(PHRASE_SIMULATED_LOSS, "%" PRIu64 "\t%s", svc->drill.id, primary);
    if (verdict_is_silence(view))
        return phrase_of(PHRASE_SILENCE, "%s\t%" PRId64, primary, now_ms - view->verdict_ms);
    return phrase_of(PHRASE_ACCUSED, "%s\t%s\t%u\t%u\t%" PRId64, primary, verdict_word(view->verdict), failing, needed,
                     now_ms - view->verdict_ms);
}

static bool next_decision(const struct leader *l, const struct state *s, service_id service, int64_t now_ms,
                          struct command *out)
{
    const struct service *svc = &s->services[service];
    const uint32_t boot = 1u << GATE_BOOT;
    uint32_t gates;
    site_id target;

    if (svc->primary == SITE_NONE)
        return false;
    if (!verdict_accuses_primary(svc))
        return note_gates(svc, service, svc->primary, 0, out);
    target = gates_best_target(s, service, now_ms);
    if (target == SITE_NONE)
        return false;
    gates = gates_check(s, service, target, OPERATION_FAILOVER, 0, now_ms);
    gates &= ~boot; /* that bit is an earlier note: decide anew */
    if (too_early(l, s, svc, now_ms))
        gates |= boot;
    if (gates != 0 || (svc->gates_noted & boot) != 0)
        return note_gates(svc, service, target, gates, out);
    command_start(out, s, service, OPERATION_FAILOVER, target);
    phrase_put(out->operation_start.reason, DETAIL_MAX_BYTES, why_lost(s, service, now_ms));
    return true;
}

/* Repeats the `takeover` steps if a failover interrupted them and was then aborted: clients may still be sent to the previous primary. */
static bool next_takeover(const struct state *s, service_id service, int64_t now_ms, struct command *out)
{
    const struct service *svc = &s->services[service];

    if (svc->takeover_owed == 0 || svc->config.takeover_count == 0 || !lease_live(&svc->lease) ||
        verdict_accuses_primary(svc) || rival_may_serve(svc, now_ms))
        return false;
    command_start(out, s, service, OPERATION_TAKEOVER, svc->primary);
    phrase_put(out->operation_start.reason, DETAIL_MAX_BYTES, phrase_of(PHRASE_TAKEOVER_OWED, ""));
    return true;
}

/* A pause does not end by itself before the first lease: the primary would be closed, and nobody is there to see whether a lease follows. */
static bool next_pause_over(const struct state *s, service_id service, int64_t now_ms, struct command *out)
{
    const struct service *svc = &s->services[service];
    enum operation_state state = svc->operation.state;

    if (!service_pause_over(svc, now_ms) || state == OPERATION_PREPARING || state == OPERATION_RUNNING ||
        state == OPERATION_UNDOING || svc->primary == SITE_NONE)
        return false;
    command_clear(out, COMMAND_SERVICE_SET);
    out->service_set.service = service;
    out->service_set.change = SERVICE_PAUSE_OVER;
    return true;
}

/* Verdicts and outages change only with an entry, and a closed primary sends no renewals. */
static bool next_time(const struct service *svc, int64_t now_ms, struct command *out)
{
    if (!verdict_waits_for_entry(svc, now_ms) && !outage_waits_for_entry(&svc->outage, now_ms))
        return false;
    command_clear(out, COMMAND_TIME);
    return true;
}

/* A proposal stands until the primary is seen to be back. An accusation also lapses when one of its witnesses restarts, and a node that returns brings its old `up`. */
static bool next_withdrawal(const struct state *s, const struct service *svc, struct command *out)
{
    const struct operation *op = &svc->operation;
    enum verdict verdict = svc->views[op->from].verdict;

    if (verdict_accuses(verdict) || !(verdict_takes_logins(s, svc, op->from) || verdict_writes(s, svc)))
        return false;
    return undo(op, out, phrase_of(PHRASE_BACK, "%s\t%s", state_site_name(s, op->from), verdict_word(verdict)));
}

static bool next_for_service(const struct leader *l, const struct state *s, service_id service, int64_t now_ms,
                             struct command *out)
{
    const struct service *svc = &s->services[service];

    if (next_expiry(l, s, service, out) || next_executor(l, s, service, out) || next_time(svc, now_ms, out) ||
        next_pause_over(s, service, now_ms, out) || drill_ends(s, service, now_ms, out) ||
        schedule_ends(s, service, out))
        return true;
    switch (svc->operation.state) {
    case OPERATION_PREPARING:
        if (drill_moves_late(svc, now_ms))
            return undo(&svc->operation, out, phrase_of(PHRASE_HOUR_OVER, ""));
        if (drill_leaves_into_outage(svc))
            return undo(&svc->operation, out, phrase_of(PHRASE_OUTAGE_MEANWHILE, ""));
        return next_switchover_undone(l, s, service, out) || leader_steps_next(l, s, service, now_ms, out);
    case OPERATION_RUNNING:
        return next_promote(l, s, service, out) || next_give_up(l, s, service, out) ||
               leader_steps_next(l, s, service, now_ms, out);
    case OPERATION_UNDOING:
        return leader_steps_next(l, s, service, now_ms, out);
    case OPERATION_PROMOTED:
    case OPERATION_WORKING:
        return leader_steps_next(l, s, service, now_ms, out) ||
               (operation_only_follows(&svc->operation) && next_decision(l, s, service, now_ms, out)) ||
               (drill_outranks(svc) && drill_next(s, service, now_ms, out));
    case OPERATION_PROPOSED:
        return next_withdrawal(s, svc, out);
    case OPERATION_NONE:
    case OPERATION_DONE:
    case OPERATION_ABORTED:
    case OPERATION_STATE_COUNT:
        break;
    }
    return next_decision(l, s, service, now_ms, out) || next_takeover(s, service, now_ms, out) ||
           stand_down_next(s, service, now_ms, out) || drill_next(s, service, now_ms, out) ||
           schedule_next(s, service, now_ms, !l->stamps_astray, out);
}

int64_t leader_stamp_ms(struct leader *l, const struct state *s, int64_t wall_ms, int64_t now_us)
{
    int64_t passed_us = now_us - l->stamped_us;
    int64_t wall_us = (wall_ms < 0 ? 0 : wall_ms > AT_MS_MAX ? AT_MS_MAX : wall_ms) * 1000;
    int64_t behind_us;

    if (l->stamped_us == LEADER_NOT_YET) {
        l->stamp_us = wall_us;
    } else if (passed_us > 0) {
        behind_us = wall_us - l->stamp_us;
        l->stamp_us += behind_us < passed_us - passed_us / 16 ? passed_us - passed_us / 16
                       : behind_us > 2 * passed_us            ? 2 * passed_us
                                                              : behind_us;
    }
    if (l->stamp_us / 1000 < s->now_ms)
        l->stamp_us = s->now_ms * 1000;
    /* The state ignores a later time, so a wait would end for the leader alone. */
    if (l->stamp_us / 1000 > AT_MS_MAX)
        l->stamp_us = AT_MS_MAX * 1000;
    l->stamped_us = now_us;
    l->stamps_astray = l->stamp_us - wall_us > ASTRAY_US || wall_us - l->stamp_us > ASTRAY_US;
    return l->stamp_us / 1000;
}

static bool hand_out(struct leader *l, const struct state *s, int64_t stamp_ms, struct command *out, unsigned slot)
{
    bool failover = out->kind == COMMAND_OPERATION_START && out->operation_start.kind == OPERATION_FAILOVER;

    l->busy[slot] = true;
    out->at_ms = stamp_ms;
    if (command_sender(out->kind) == BY_PERSON && !failover)
        text_set(out->who, sizeof out->who, "the leader"); /* core/admission adds the node, as to a person's order */
    else
        text_set(out->who, sizeof out->who, "leader %s", state_node_name(s, l->self));
    return true;
}

/* Present services, critical tier first: when only one may be moved at a time, that is the order. */
static unsigned by_tier(const struct state *s, service_id *order)
{
    unsigned count = 0;

    for (unsigned i = 0; i < s->service_end; i++) {
        unsigned at;

        if (!s->services[i].present)
            continue;
        for (at = count++; at > 0 && s->services[order[at - 1]].config.tier > s->services[i].config.tier; at--)
            order[at] = order[at - 1];
        order[at] = (service_id)i;
    }
    return count;
}

bool leader_next(struct leader *l, const struct state *s, int64_t stamp_ms, struct command *out, unsigned *slot)
{
    int64_t now_ms = stamp_ms > s->now_ms ? stamp_ms : s->now_ms; /* as the entry will see it */
    service_id order[SERVICES_MAX];
    unsigned count;

    if (!l->leading || s->cluster_id == 0)
        return false;
    if (!l->busy[LEADER_SLOT_CLUSTER] && next_for_cluster(l, s, out)) {
        *slot = LEADER_SLOT_CLUSTER;
        return hand_out(l, s, stamp_ms, out, *slot);
    }
    count = by_tier(s, order);
    for (unsigned i = 0; i < count; i++) {
        if (l->busy[order[i]] || !next_for_service(l, s, order[i], now_ms, out))
            continue;
        *slot = order[i];
        return hand_out(l, s, stamp_ms, out, *slot);
    }
    return false;
}

void leader_proposed_done(struct leader *l, unsigned slot)
{
    ASSERT(slot < LEADER_SLOTS);
    l->busy[slot] = false;
}
