/* Status and the state machine decide separately what can be done. Twice a second, this holds the way out that the leader's status gives against
 * the rules that would judge that command. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "core/fsm.h"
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

/* Reads the command that begins at `text`, as coordctl would. False: it is none that the log judges, or it has a placeholder. */
static bool read_command(const char *text, service_id service, struct command *c)
{
    char verb[16], step[NAME_MAX_BYTES] = "";
    operation_id id = 0;

    (void)sscanf(text, "coordctl %15[a-z] %" SCNu64 "%*1[ ]%31[a-z0-9_-]", verb, &id, step);
    if (text_equal(verb, "pause") || text_equal(verb, "resume") || text_equal(verb, "arm")) {
        command_clear(c, COMMAND_SERVICE_SET);
        c->service_set.service = service;
        c->service_set.change = verb[0] == 'p' ? SERVICE_PAUSE : verb[0] == 'r' ? SERVICE_RESUME : SERVICE_ARM;
    } else if (id != 0 && text_equal(verb, "abort")) {
        command_clear(c, COMMAND_OPERATION_ABORT);
        c->operation_abort.operation = id;
    } else if (id != 0 && text_equal(verb, "approve") && (step[0] == '\0' || step[0] == '-')) {
        command_clear(c, step[0] == '-' ? COMMAND_OPERATOR_CERTIFICATE : COMMAND_OPERATION_APPROVE);
        c->operation_approve.operation = id;
    } else if (id != 0 && (text_equal(verb, "skip") || text_equal(verb, "retry") || text_equal(verb, "approve"))) {
        command_clear(c, verb[0] == 's' ? COMMAND_STEP_SKIP : COMMAND_STEP_BEGIN);
        c->step_skip = (struct command_step_word){ .operation = id, .approves = verb[0] == 'a' };
        text_set(c->step_skip.step, sizeof c->step_skip.step, "%s", step);
    } else {
        return false;
    }
    return true;
}

/* Applies the command to a copy. The state is 27 MB, so the copy has only what a refusal can rest on: no incidents and no events. */
static struct outcome try_out(const struct state *s, struct command *c)
{
    static struct state copy;
    struct outcome outcome;

    memcpy(&copy, s, offsetof(struct state, services) + s->service_end * sizeof s->services[0]);
    copy.service_end = s->service_end;
    c->at_ms = s->now_ms;
    fsm_apply(&copy, s->applied_index + 1, c, &outcome);
    return outcome;
}

/* The way out asks for something before the command at `at`, which the check cannot do. */
static bool follows_a_repair(const char *way_out, const char *at)
{
    static const char *const repairs[] = { "mend that, then ",
                                           "stop its PostgreSQL, remove its lease_guard.break_glass, " };

    for (size_t i = 0; i < sizeof repairs / sizeof repairs[0]; i++) {
        const char *repair = strstr(way_out, repairs[i]);

        if (repair != NULL && repair + strlen(repairs[i]) == at)
            return true;
    }
    return false;
}

/* A refusal may end by itself, or once the old primary is off: it then says to try again. */
static void check_commands(struct world *w, const struct state *s, service_id service, const struct api_judgement *said)
{
    for (const char *at = said->way_out; (at = strstr(at, "coordctl ")) != NULL; at++) {
        struct outcome outcome;

        if (follows_a_repair(said->way_out, at) || !read_command(at, service, w->scratch))
            continue;
        outcome = try_out(s, w->scratch);
        if (outcome.status != STATUS_OK && strstr(outcome.reason, "try again") == NULL)
            sim_fail(w->sim, "the log refuses what status advises: %s. Way out: %s", outcome.reason, said->way_out);
    }
}

static void check_service(struct world *w, const struct simnode *n, service_id service)
{
    const struct state *s = n->node.state;
    const struct service *svc = &s->services[service];
    const struct api_judgement said = status_at(n, service);
    uint32_t no = unmentioned_gates(s, service, &said);
    site_id rival = svc->primary != SITE_NONE ? rival_open_besides(s, svc, svc->primary) : SITE_NONE;

    check_commands(w, s, service, &said);
    if (no != 0)
        sim_fail(w->sim, "gate %s refuses what status advises: %s. Way out: %s", gates_words(no).text, said.summary,
                 said.way_out);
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
