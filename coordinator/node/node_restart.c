/* Local recovery: restarts the server beside this node when it is gone, before anybody moves the service. The state says whether the server should run;
 * ports.restart checks the host. A start is safe at any time, because a server starts behind a closed guard that only a lease opens. */
#include "node/node_parts.h"

#include "core/plan.h"
#include "core/switchover.h"

#define LIVES_WITHIN_US (600 * INT64_C(1000000)) /* RESTARTS_MAX starts within this time are a crash loop */
#define MOVE_MS 30000                            /* what a failover needs, beyond local_grace, to find another site */

static bool returns_after_abort(const struct node *n, service_id service)
{
    const struct service *svc = &n->state->services[service];
    int64_t wall_ms;

    if (!switchover_owns_shutdown(svc))
        return false;
    wall_ms = node_wall_ms(n); /* the log's time stands still without entries */
    return switchover_awaits_server(svc, wall_ms > n->state->now_ms ? wall_ms : n->state->now_ms);
}

/* The guard beside this node gave no answer. */
void node_server_silent(void *node, service_id service)
{
    struct node *n = node;
    const struct service *svc = &n->state->services[service];
    site_id site = node_site(n);
    bool primary = svc->primary == site, returns;
    /* A pause leaves the server to the operator, but one that follows an abort must not find it stopped by coord. */
    bool ours = service_enforced(svc) || (primary && returns_after_abort(n, service));

    if (primary && (switchover_ends_server(svc, site) || plan_fence_stops(n->state, &svc->operation))) {
        n->services[service].restart_us = 0; /* that is no crash: if the move is undone, the server starts at once */
        return;
    }
    if (n->closing || !ours || node_now_us(n) < n->services[service].restart_us ||
        n->services[service].rejoin >= REJOIN_ANNOUNCED ||
        holder_obstacle(&n->holder, service) == OBSTACLE_OTHER_SERVICE)
        return;
    if (node_has_just_woken(n))
        return; /* a person may have paused the service meanwhile, and stopped the server */
    returns = switchover_returns_server(n->state, service, site);
    n->ports.restart(n->ports.ctx, service, primary || returns, switchover_owns_shutdown(svc) || returns);
}

/* The next renewal would find the server gone, up to a second later. Without a lease there is no hurry, and a fence may be what has ended the server. */
void node_server_hung_up(struct node *n, service_id service)
{
    if (n->services[service].held_epoch == 0)
        return;
    holder_ask_now(&n->holder, service);
    node_wake(n);
}

/* After the third start in ten minutes the next one waits, so that the site stays failed for long enough to move the service. If it cannot move, restarts go on: a
 * server that comes and goes is better than none. The wait counts from when the server was last seen to run. */
static void delay_next_start(struct node *n, service_id service)
{
    struct node_service *own = &n->services[service];
    int64_t now_us = node_now_us(n), first_us = own->restarted_us[own->restart_count % RESTARTS_MAX];

    if (own->restart_count >= RESTARTS_MAX && now_us - first_us < LIVES_WITHIN_US)
        own->restart_us = now_us + (n->state->services[service].config.timing.local_grace_ms + MOVE_MS) * INT64_C(1000);
}

/* The guard of a frozen postmaster still answers, so only this node's probes show the failure. */
void node_restart_beat(struct node *n)
{
    int slot = state_member_slot(n->state, n->config.self);

    for (unsigned i = 0; slot >= 0 && node_acts(n) && i < n->state->service_end; i++) {
        const struct service *svc = &n->state->services[i];

        if (!svc->present || !lease_live(&svc->lease) || svc->lease.holder != n->config.self ||
            n->holder.services[i].silences != 0)
            continue;
        if (evidence_has(svc->views[svc->lease.site].opinions[slot].kinds_failed, KIND_DATABASE))
            node_server_silent(n, (service_id)i);
        else
            delay_next_start(n, (service_id)i);
    }
}

void node_server_started(struct node *n, service_id service)
{
    struct node_service *own = &n->services[service];

    own->restart_us = node_now_us(n);
    if (!returns_after_abort(n, service)) { /* else it had not crashed */
        own->restarted_us[own->restart_count++ % RESTARTS_MAX] = own->restart_us;
        delay_next_start(n, service);
    }
    holder_ask_now(&n->holder, service);
    node_wake(n);
}
