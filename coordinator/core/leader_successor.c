/* Who should lead instead of this node, and when. */
#include "core/leader.h"

#include "core/links.h"
#include "core/membership.h"

#define SETTLED_ELECTIONS 4               /* a new leader leads this many election timeouts before it hands over */
#define LATE_RENEWALS 2                   /* a lease that has missed so many is probably running out */
#define LAST_MESSAGE_MS 1800000           /* Statuspage takes the messages of many services one by one */
#define STUCK_MS 600000                   /* an operation that old is not about to end */
#define STAYS_US (600 * INT64_C(1000000)) /* a link that loses most beats never counts as cut */

/* The node that an operator asked to lead, until that request runs out; 0: none. The log's time stands still while no entry is written; the leader's does not. */
static node_id wanted_leader(const struct leader *l, const struct state *s)
{
    return s->lead_wanted_ms > s->now_ms && s->lead_wanted_ms > l->stamp_us / 1000 ? s->lead_wanted : 0;
}

static bool clock_off(const struct leader *l, unsigned slot)
{
    return ((l->clocks_off >> slot) & 1u) != 0;
}

/* Another voter that this leader hears now, and whose clock is right. */
static bool can_lead(const struct leader *l, const struct state *s, unsigned slot)
{
    const struct member *m = &s->members[slot];

    return !clock_off(l, slot) && m->id != 0 && m->id != l->self && m->voter && l->heard_us[slot] != LEADER_NOT_YET &&
           !leader_silent(l, s, slot);
}

/* The node that an operator asked for, if it can lead; else the best of those that can, but none of `left_out` (a bit per slot). 0: none. */
static node_id best_successor(const struct leader *l, const struct state *s, uint32_t left_out, bool anyone)
{
    int wanted = state_member_slot(s, wanted_leader(l, s));
    uint32_t candidates = 0;

    if (wanted >= 0 && !l->wanted_would_lose && can_lead(l, s, (unsigned)wanted))
        return s->members[wanted].id;
    for (unsigned i = 0; i < NODES_MAX; i++)
        candidates |= can_lead(l, s, i) ? 1u << i : 0;
    return member_best_leader(s, candidates & ~left_out, anyone);
}

/* The service's lease runs, and this leader has counted it since before `before_us` (counted time) without a renewal. */
static bool counts_since(const struct leader *l, const struct state *s, service_id service, int64_t before_us)
{
    const struct service *svc = &s->services[service];
    int64_t since_us = l->counts[service].since_us;

    return svc->present && lease_runs(&svc->lease) && since_us != LEADER_NOT_YET && since_us < before_us;
}

/* Some lease was not renewed in this term. A successor would count the whole ttl anew, so a row of short terms would put its end off for ever. */
static bool inherited_a_lease(const struct leader *l, const struct state *s)
{
    int64_t after_first_tick_us = 2 * (int64_t)l->tick_ms * 1000 + 1;

    for (unsigned i = 0; i < s->service_end; i++)
        if (counts_since(l, s, (service_id)i, after_first_tick_us))
            return true;
    return false;
}

/* The leader times this operation: how long it has had no candidate, or how long a silent node has had a step. */
static bool is_timed(const struct state *s, const struct operation *op)
{
    for (unsigned r = 0; operation_active(op) && r < op->run_count; r++)
        if (op->runs[r].state == RUN_ASSIGNED && !state_heard(s, op->runs[r].node))
            return true;
    return op->state == OPERATION_PREPARING || op->state == OPERATION_RUNNING;
}

/* A handover would cancel it. */
static bool message_is_due(const struct leader *l, const struct state *s)
{
    for (const struct service *svc = s->services; svc < s->services + s->service_end; svc++)
        for (unsigned i = 0; svc->outage.lasts && i < svc->config.notify_count; i++)
            if (outage_due(svc, i, l->stamp_us / 1000) != NOTICE_NONE)
                return true;
    return false;
}

/* The lead may have come from a node that cannot send, and must not go back there between the messages of one outage. The last one holds it for a limited time:
 * this node may be the one that cannot send, and no failure of that message makes it hand over. */
static bool has_more_to_tell(const struct leader *l, const struct state *s)
{
    int64_t now_ms = l->stamp_us / 1000;

    for (const struct service *svc = s->services; svc < s->services + s->service_end; svc++)
        for (unsigned i = 0; i < svc->config.notify_count; i++)
            if (svc->outage.lasts ||
                (now_ms - svc->outage.ended_ms < LAST_MESSAGE_MS && outage_due(svc, i, now_ms) != NOTICE_NONE))
                return true;
    return false;
}

/* Somebody may be waiting for the end of a count that a successor would begin anew: that of an overdue lease, or of an operation.
 * `urgent`: a holder or a receiver needs another leader. An operation that has been stuck for long does not stand in the way of that. */
static bool counts_down(const struct leader *l, const struct state *s, bool urgent)
{
    for (unsigned i = 0; i < s->service_end; i++) {
        const struct service *svc = &s->services[i];
        int64_t late_us = LATE_RENEWALS * (int64_t)svc->config.timing.renew_ms * 1000;
        bool needs_message =
            l->mute && outage_question(svc) != 0; /* the operation waits for a person, who has not been told */
        bool stops_writes = svc->operation.kind == OPERATION_SWITCHOVER && svc->operation.state == OPERATION_RUNNING;
        bool stuck = urgent && !stops_writes && s->now_ms - svc->operation.started_ms > STUCK_MS;

        if (counts_since(l, s, (service_id)i, l->counted_us - late_us) ||
            (svc->present && !needs_message && !stuck && is_timed(s, &svc->operation)))
            return true;
    }
    return false;
}

void leader_renewal_came(struct leader *l, const struct state *s, node_id from, const struct command_renew *renew)
{
    int slot = state_member_slot(s, from);
    struct leader_detour *detour;

    if (slot < 0 || from == renew->node || state_heard(s, renew->node))
        return;
    detour = &l->detours[slot];
    if (l->counted_us >= detour->until_us)
        detour->first_us = l->counted_us;
    detour->last_us = l->counted_us;
    detour->until_us = l->counted_us + (int64_t)renew->ttl_ms * 1000;
}

void leader_hands_on(struct leader *l, bool lately)
{
    l->hands_on = lately;
    if (lately)
        l->stays_until_us = l->counted_us + STAYS_US;
}

/* A holder that the leader does not reach keeps its lease, but can report no failure and take no order. Gives a node that reaches it and all others; 0: none. */
static node_id reaches_the_holder(const struct leader *l, const struct state *s)
{
    for (unsigned i = 0; i < NODES_MAX; i++) {
        const struct leader_detour *d = &l->detours[i];

        if (l->counted_us < d->until_us && d->last_us - d->first_us >= LINK_CUT_BEATS * (int64_t)l->beat_ms * 1000 &&
            can_lead(l, s, i) && ((l->links_cut >> i) & 1u) == 0)
            return s->members[i].id;
    }
    return 0;
}

node_id leader_successor(const struct leader *l, const struct state *s)
{
    node_id linked = best_successor(l, s, l->links_cut, true);

    return linked != 0 ? linked : best_successor(l, s, 0, true);
}

node_id leader_transfer_to(const struct leader *l, const struct state *s)
{
    int self = state_member_slot(s, l->self);
    node_id wanted = wanted_leader(l, s), best;
    int slot;

    if (!l->leading || s->cluster_id == 0)
        return 0;
    if (self < 0 || !s->members[self].voter) /* removed, or demoted: at once */
        return leader_successor(l, s);
    if (l->counted_us < SETTLED_ELECTIONS * (int64_t)s->election_ms * 1000 || inherited_a_lease(l, s))
        return 0;
    if (l->wants_transfer)
        return leader_successor(l, s);
    /* Neither a better clock nor a better site is worth a leader that hears fewer nodes, or an election that cannot be won. */
    if (clock_off(l, (unsigned)self) && !counts_down(l, s, false))
        return best_successor(l, s, l->links_cut, true);
    if (l->cold) /* QUORUM_BACK must be in the log first */
        return 0;
    best = best_successor(l, s, l->links_cut, false);
    slot = state_member_slot(s, best);
    if (slot >= 0 && best == wanted)
        return best;
    if (wanted == l->self || l->hands_on || counts_down(l, s, true))
        return 0;
    if (reaches_the_holder(l, s) != 0)
        return reaches_the_holder(l, s);
    if (message_is_due(l, s))
        return l->mute ? best_successor(l, s, l->links_cut, true) : 0;
    if (slot < 0 || s->members[self].witness || l->counted_us < l->stays_until_us || has_more_to_tell(l, s) ||
        counts_down(l, s, false))
        return 0;
    return s->members[slot].witness || state_site_is_primary(s, s->members[self].site) ? best : 0;
}
