/* People break the glass when there is no majority, so the log is always the last to know. This file keeps what the node has found until the log has it
 * (records 77 and 79). */
#include "node/node_parts.h"

#define TELL_US (10 * INT64_C(1000000)) /* a node that is no executor never learns that it has told */

/* --- before this node acts --- */

void node_glass_searched(struct node *n, enum glass_search result)
{
    n->glass_search = result;
}

void node_glass_tell(struct node *n)
{
    if (n->glass_search != GLASS_FOUND || !node_acts(n))
        return;
    n->glass_search = GLASS_NONE;
    for (unsigned i = 0; i < n->state->service_end; i++)
        if (n->state->services[i].present && n->ports.glass_found(n->ports.ctx, (service_id)i))
            holder_was_open(&n->holder, n->state, (service_id)i);
}

bool node_glass_comes_first(const struct node *n)
{
    for (unsigned i = 0; i < n->state->service_end && node_now_us(n) - n->acts_since_us < TELL_US; i++)
        if (n->holder.services[i].open_untold)
            return true;
    return n->glass_search != GLASS_NONE;
}

/* --- a stand-in --- */

/* The node beside a stand-in needs no login to find it: the guard tells, or the directory of a stopped server. The directory is reported only once, since the log takes
 * the report for an open server. 0: this node knows of no broken glass. */
static uint32_t own_glass_timeline(struct node *n, service_id service, site_id site)
{
    const struct service *svc = &n->state->services[service];
    const struct holder_service *guard = &n->holder.services[service];
    struct node_service *own = &n->services[service];

    if (!service_enforced(svc) || svc->views[site].stands_in ||
        service_own_opinion(n->state, svc, site)->obstacle == OBSTACLE_GLASS_FILE)
        own->glass_told = true;
    if (svc->views[site].executor != n->config.self || site == svc->primary || holder_doubts(&n->holder, service))
        return 0;
    if (guard->silences > 0)
        return own->glass_told ? 0 : own->glass_timeline;
    return guard->obstacle == OBSTACLE_OPEN && guard->identity.system == svc->mark.system ? guard->timeline : 0;
}

/* Rises when the log learns of broken glass at the primary, and with each new lease, pause and resume: an earlier finding then says nothing of the present. */
static uint64_t era_of(const struct service *svc)
{
    return svc->lease.epoch + svc->glass_index + svc->enforced_index;
}

/* The primary may be lost before there is a leader to tell, so what the probes have found is kept. A node that was away first learns what has happened since.
 * `before` and `now` are of two looks in a row. Returns what to report. */
static uint32_t primarys_glass_timeline(struct node *n, service_id service, uint32_t before, uint32_t now)
{
    const struct service *svc = &n->state->services[service];
    struct node_service *own = &n->services[service];

    if (before == 0 && now != 0) {
        own->untold_timeline = now;
        own->untold_era = era_of(svc);
    }
    if (own->untold_era != era_of(svc) || !svc->lease.enforcement.enforcing)
        own->untold_timeline = 0;
    return own->untold_timeline != 0 && !node_was_away(n) && node_behind_ms(n) == 0 ? own->untold_timeline : 0;
}

/* A stand-in may stop before there is a leader to tell. What the probes have found of it is kept until the log has it. */
void node_glass_note(struct node *n, service_id service, site_id site, struct opinion *now)
{
    const struct service *svc = &n->state->services[service];
    struct opinion *found = &n->services[service].found[site];
    uint32_t timeline = site == node_site(n) ? own_glass_timeline(n, service, site) : 0, before = found->glass_timeline;

    if (site == svc->primary) {
        *found = *now;
        now->glass_timeline = primarys_glass_timeline(n, service, before, now->glass_timeline);
        return;
    }
    if (mark_branched(&svc->mark, timeline))
        now->glass_timeline = timeline;
    if (now->glass_timeline == 0 && now->role == ROLE_PRIMARY && mark_branched(&svc->mark, before) &&
        !svc->views[site].stands_in && service_opinion(n->state, svc, site, n->config.self)->glass_timeline == 0)
        now->glass_timeline = before;
    *found = *now;
}

void node_server_glass(struct node *n, service_id service, bool found, uint32_t timeline)
{
    struct node_service *own = &n->services[service];

    own->glass_file = found;
    if (own->glass_timeline == timeline)
        return;
    own->glass_timeline = timeline;
    own->glass_told = false;
    node_look_changed(n, service, node_site(n)); /* the primary waits only briefly for it */
}
