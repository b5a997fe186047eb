#include "action/machines.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"
#include "io/log.h"

#define ASK_MS 20000u  /* `off` may take three times as long */
#define TURN_MS 2000   /* so soon after an apply, a new agent is asked */
#define AGAIN_MS 30000 /* while an agent does not say ON or none is configured, so that a repair shows soon */
#define REST_MS 600000
#define WHY_MAX_BYTES 100
#define UNDATED INT64_MAX /* an OFF that came while this node was behind */

struct machines {
    struct machines_config config;
    uv_timer_t timer;
    struct child *child;                           /* NULL: no agent is running */
    unsigned place;                                /* of the next agent in config.allowed->programs */
    uint64_t subject;                              /* subject_of() at the start of the last round */
    int64_t due_us;                                /* of the next round, if the subject stays */
    bool found, failing;                           /* in this round */
    char why[ALLOWED_PROGRAMS_MAX][WHY_MAX_BYTES]; /* the agent fails; "": it works, as far as is known */
    machine_id named[ALLOWED_PROGRAMS_MAX];        /* in the agent's last answer */
    bool was_on[ALLOWED_PROGRAMS_MAX];             /* the agent has said so, at any time */
    int64_t off_since_ms[ALLOWED_PROGRAMS_MAX];    /* the log's time at its first OFF after the last ON; 0: none */
    void (*closed)(void *ctx);                     /* NULL: not closing */
    void *closed_ctx;
};

/* Would this node run `program`? It runs the agents of the other sites and the watchdog of its own site, and only if its site has a server of the service. */
static bool is_ours(const struct service *svc, site_id own, const struct site_config *at, const char *program)
{
    return svc->present && service_config_site(&svc->config, own) != NULL &&
           (at->site == own ? strcmp(at->watchdog_program, program) == 0 : fence_program_of(at, program));
}

static bool is_needed(const struct machines *m, const char *program)
{
    const struct state *s = m->config.state(m->config.ctx);
    site_id own = m->config.own(m->config.ctx);

    for (unsigned i = 0; i < s->service_end; i++)
        for (unsigned k = 0; k < s->services[i].config.site_count; k++)
            if (is_ours(&s->services[i], own, &s->services[i].config.sites[k], program))
                return true;
    return false;
}

/* A lease is still live when its machine has just lost power, so only a later renewal disproves an OFF. A node that is behind would take earlier renewals for later ones. */
static void date_offs(struct machines *m)
{
    for (unsigned i = 0; i < m->config.allowed->program_count; i++)
        if (m->off_since_ms[i] == UNDATED && m->config.is_current(m->config.ctx))
            m->off_since_ms[i] = m->config.state(m->config.ctx)->now_ms;
}

static void note_power(struct machines *m, unsigned place, enum power power)
{
    m->was_on[place] = m->was_on[place] || power == POWER_ON;
    if (power == POWER_ON)
        m->off_since_ms[place] = 0;
    else if (power == POWER_OFF && m->off_since_ms[place] == 0)
        m->off_since_ms[place] = UNDATED;
    date_offs(m);
}

static bool is_disproved(const struct machines *m, const struct service *svc, site_id site, const char *name)
{
    struct allowed_lack lack;
    const struct allowed_program *program = allowed_program(m->config.allowed, name, &lack);
    int64_t off_since_ms = program != NULL ? m->off_since_ms[program - m->config.allowed->programs] : 0;

    return off_since_ms != 0 && svc->lease.site == site && svc->renewed_ms > off_since_ms;
}

/* One outlet may be off while the machine runs, but not all. The first stands for them. */
static bool level_is_disproved(const struct machines *m, const struct service *svc, const struct site_config *at,
                               const char *name)
{
    bool all = at->switch_off_else_count > 0 && text_equal(at->switch_off_else[0], name);

    for (unsigned i = 0; i < at->switch_off_else_count; i++)
        all = all && is_disproved(m, svc, at->site, at->switch_off_else[i]);
    return all || (text_equal(at->switch_off_program, name) && is_disproved(m, svc, at->site, name));
}

enum credit machines_credit(struct machines *m, service_id service, site_id site, const struct allowed_program *program,
                            enum power said)
{
    unsigned place = (unsigned)(program - m->config.allowed->programs);

    if (said == POWER_ON)
        note_power(m, place, said);
    if (is_disproved(m, &m->config.state(m->config.ctx)->services[service], site, program->name))
        return CREDIT_NONE;
    return m->was_on[place] ? CREDIT_FULL : CREDIT_UNTRIED;
}

static void go_on(struct machines *m);

static void on_status(void *ctx, const struct child_result *result, const struct error *err)
{
    struct machines *m = ctx;
    const struct allowed_program *program = &m->config.allowed->programs[m->place];
    char *why = m->why[m->place++], said[WHY_MAX_BYTES];
    bool was_well = why[0] == '\0';

    m->child = NULL;
    m->named[m->place - 1] = fence_program_machine(result);
    note_power(m, m->place - 1, fence_program_reads(result));
    fence_program_said(program, result, said, sizeof said);
    text_set(why, WHY_MAX_BYTES, "%s",
             err != NULL                                    ? err->text
             : fence_program_reads(result) != POWER_UNKNOWN ? ""
             : said[0] != '\0'                              ? said
                                                            : "the agent says neither ON nor OFF");
    m->failing = m->failing || fence_program_reads(result) != POWER_ON; /* an OFF must not outlast the next boot */
    if (was_well && why[0] != '\0' && m->closed == NULL)
        log_event(LOG_LEVEL_WARNING, "fence_agent_fails", "program=%s reason=%s fix=%s", program->name, why,
                  "ask it for the status here, as coordd's account (docs/switch-off.md)");
    go_on(m);
}

/* A number that changes with the configuration and with each primary's epoch and machine: a pod that was replaced has another id, and the OFF of a machine that has
 * booted since must not count against its agent. */
static uint64_t subject_of(const struct state *s)
{
    uint64_t sum = s->config_version;

    for (unsigned i = 0; i < s->service_end; i++)
        sum = (sum * 31 + s->services[i].lease.enforcement.machine) * 31 + s->services[i].lease.epoch;
    return sum;
}

static void on_timer(uv_timer_t *timer)
{
    struct machines *m = timer->data;
    uint64_t subject = subject_of(m->config.state(m->config.ctx));

    date_offs(m);
    if (subject == m->subject && clock_now_us() < m->due_us) {
        ASSERT(uv_timer_start(timer, on_timer, TURN_MS, 0) == 0);
        return;
    }
    m->subject = subject;
    m->place = 0;
    m->found = m->failing = false;
    go_on(m);
}

static void on_closed(uv_handle_t *timer)
{
    struct machines *m = timer->data;

    m->closed(m->closed_ctx);
    free(m);
}

/* Asks the next agent, or ends the round. */
static void go_on(struct machines *m)
{
    const struct allowed *allowed = m->config.allowed;

    if (m->closed != NULL) {
        uv_close((uv_handle_t *)&m->timer, on_closed);
        return;
    }
    for (; m->place < allowed->program_count; m->place++) {
        if (is_needed(m, allowed->programs[m->place].name)) {
            m->found = true;
            m->child = fence_program_ask(m->config.loop, &m->config.child, &allowed->programs[m->place], "status",
                                         ASK_MS, on_status, m);
            return; /* on_status continues */
        }
        m->why[m->place][0] = '\0';
    }
    m->due_us = clock_now_us() + (m->found && !m->failing ? REST_MS : AGAIN_MS) * INT64_C(1000);
    ASSERT(uv_timer_start(&m->timer, on_timer, TURN_MS, 0) == 0);
}

void machines_lack(const struct machines *m, action_lack emit, void *ctx)
{
    const struct state *s = m->config.state(m->config.ctx);
    site_id own = m->config.own(m->config.ctx);
    struct allowed_lack lack;

    for (unsigned i = 0; i < s->service_end; i++)
        for (unsigned k = 0; k < s->services[i].config.site_count; k++)
            for (unsigned p = 0; p < m->config.allowed->program_count; p++) {
                const struct site_config *at = &s->services[i].config.sites[k];
                const struct allowed_program *program = &m->config.allowed->programs[p];
                const struct lease *lease = &s->services[i].lease;
                bool reported = lease->site == at->site && lease->enforcement.instance != 0;
                const char *astray = reported ? fence_program_astray(m->named[p], lease->enforcement.machine) : NULL;
                const char *why = level_is_disproved(m, &s->services[i], at, program->name)
                                      ? "the agent says OFF while the primary runs: it points at another machine"
                                      : m->why[p];

                if ((why[0] == '\0' && astray == NULL) || !is_ours(&s->services[i], own, at, program->name))
                    continue;
                text_set(lack.what, sizeof lack.what, "a failover could not switch %s off: %s%s",
                         state_site_name(s, at->site), astray != NULL ? "its agent " : "",
                         astray != NULL ? astray : why);
                if (astray != NULL) /* either of the two may be wrong */
                    text_set(lack.fix, sizeof lack.fix,
                             "ask program %s for the status here, and compare its id with the file `machine_id` of the "
                             "node at %s (docs/switch-off.md)",
                             program->name, state_site_name(s, at->site));
                else
                    text_set(lack.fix, sizeof lack.fix,
                             "mend %s or its options: ask it for the status here (docs/switch-off.md)",
                             program->run[0]);
                emit(ctx, &s->services[i].config, &lack);
            }
}

struct machines *machines_create(const struct machines_config *config)
{
    struct machines *m = memory_zeroed(sizeof *m);

    m->config = *config;
    m->timer.data = m;
    ASSERT(uv_timer_init(config->loop, &m->timer) == 0);
    ASSERT(uv_timer_start(&m->timer, on_timer, TURN_MS, 0) == 0);
    return m;
}

void machines_close(struct machines *m, void (*closed)(void *ctx), void *ctx)
{
    m->closed = closed;
    m->closed_ctx = ctx;
    if (m->child != NULL)
        child_cancel(m->child); /* on_status continues */
    else
        go_on(m);
}
