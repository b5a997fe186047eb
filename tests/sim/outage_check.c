/* People are told what clients see. While one node leads, an outage must begin when nothing is acknowledged for long, and end when writes are acknowledged again. */
#include "tests/sim/simnode.h"
#include "tests/sim/world.h"

#define PATIENCE_S 20 /* beside the ttl; the log's time may pass slowly while a wall clock is wrong */

/* 0: no node leads. */
static uint64_t leading_term(const struct world *w)
{
    uint64_t term = 0;

    for (unsigned i = 0; i < w->options.node_count; i++) {
        const struct simnode *n = w->nodes[i];

        if (n->up && !n->fatal && !n->process.paused && n->node.leader.leading && n->node.leader.term > term)
            term = n->node.leader.term;
    }
    return term;
}

/* A server that is full lets no new probe in, and only a canary shows that an outage is over. */
static bool keeps_a_probe_out(const struct server *s)
{
    const struct world *w = s->world;

    for (unsigned i = 0; s->is_full && i < w->options.node_count; i++)
        if (w->nodes[i]->up && !simnode_has_session(w->nodes[i], s))
            return true;
    return s->refuses_probes || s->logins_wait;
}

static void check_service(struct world_service *ws, bool same_leader)
{
    const struct service *svc = world_service(ws);
    const struct server *s = world_server(ws, svc->primary);
    bool writes, untold, unended;

    if (!svc->present || s == NULL)
        return;
    writes = ws->world->sim->now_us - s->acknowledged_us < SIM_US_PER_S;
    untold = !writes && !svc->outage.lasts && service_enforced(svc);
    /* The outage is real for the clients behind a firewall, and for those whose login hangs. */
    unended = writes && !s->firewalled && !s->logins_hang && !keeps_a_probe_out(s) && svc->outage.lasts &&
              !operation_active(&svc->operation) && lease_live(&svc->lease);
    ws->outage_wrong_s = same_leader && (untold || unended) ? ws->outage_wrong_s + 1 : 0;
    if (ws->outage_wrong_s > PATIENCE_S + svc->lease.ttl_ms / 1000)
        sim_fail(ws->world->sim, "for %u s service %u has acknowledged %s", ws->outage_wrong_s, ws->number,
                 untold ? "nothing, and no outage has begun" : "writes, and its outage has not ended");
}

void world_check_outages(struct world *w)
{
    uint64_t term;

    if (w->sim->now_us - w->outages_checked_us < SIM_US_PER_S)
        return;
    w->outages_checked_us = w->sim->now_us;
    term = leading_term(w);
    for (unsigned i = 0; i < w->service_count; i++)
        check_service(&w->services[i], term != 0 && term == w->outages_term);
    w->outages_term = term;
}
