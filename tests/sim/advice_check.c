/* Status and the state machine decide separately what can be done. Twice a second, this holds the way out that the leader's status gives against
 * the rules that would judge that command. */
#include <stdio.h>
#include <string.h>

#include "core/gates.h"
#include "core/rival.h"
#include "tests/sim/status_check.h"

#define EVERY_US (500 * SIM_US_PER_MS)

static bool advises(const struct api_judgement *said, const char *words)
{
    return strstr(said->way_out, words) != NULL;
}

/* The gates that nobody can force, and of which the way out says nothing. */
static uint32_t unmentioned_gates(const struct state *s, service_id service, const struct api_judgement *said)
{
    const char *advice = strstr(said->way_out, "coordctl promote site-");
    char site[NAME_MAX_BYTES];
    uint32_t no;

    if (advice == NULL || sscanf(advice, "coordctl promote %31s", site) != 1)
        return 0;
    no = gates_check(s, service, state_site(s, site), OPERATION_PROMOTE, UINT32_MAX, s->now_ms);
    if (advises(said, "coordctl abort"))
        no &= ~(1u << GATE_OPERATION);
    if (advises(said, "coordctl arm"))
        no &= ~(1u << GATE_ARMED);
    if (advises(said, "once its PostgreSQL and coordd answer"))
        no &= ~(1u << GATE_TARGET | 1u << GATE_STANDBY);
    return no;
}

static void check_service(struct world *w, const struct simnode *n, service_id service)
{
    const struct state *s = n->node.state;
    const struct service *svc = &s->services[service];
    const struct api_judgement said = status_at(n, service);
    uint32_t no = unmentioned_gates(s, service, &said);
    site_id rival = svc->primary != SITE_NONE ? rival_open_besides(s, svc, svc->primary) : SITE_NONE;
    struct operation aborted = svc->operation;

    if (no != 0)
        sim_fail(w->sim, "gate %s refuses what status advises: %s. Way out: %s", gates_words(no).text, said.summary,
                 said.way_out);
    else if (advises(&said, "coordctl abort") && operation_move(&aborted, OPERATION_EV_ABORT) != NULL)
        sim_fail(w->sim, "status advises an abort that would be refused: %s. Way out: %s", said.summary, said.way_out);
    else if (rival != SITE_NONE && said.health != API_CRITICAL)
        sim_fail(w->sim, "site %u takes writes without a lease, and status is not critical: %s", rival, said.summary);
}

void world_check_advice(struct world *w)
{
    if (w->sim->now_us < w->advice_due_us)
        return;
    w->advice_due_us = w->sim->now_us + EVERY_US;
    for (unsigned i = 0; i < w->options.node_count; i++) {
        const struct simnode *n = w->nodes[i];

        if (!n->up || n->fatal || n->process.paused || !node_acts(&n->node) || !simnode_leads(n))
            continue;
        for (unsigned service = 0; service < n->node.state->service_end; service++)
            if (n->node.state->services[service].present)
                check_service(w, n, (service_id)service);
    }
}
