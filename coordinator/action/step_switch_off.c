/* Fence agents switch the machine of the old primary off, in three phases. Check: `status` must not name another machine than the one that the holder
 * has reported. Fence: `off`. Verify: `status` must read off, since an accepted order proves nothing.
 * Attempts take the site's two levels in turn. The agents of one level run at the same time. The level ends as soon as one agent reads the holder's
 * machine as off. Otherwise every agent must read off, since a machine runs on any one of its power supplies.
 * An agent that said OFF while the primary ran may stand for one such supply, and proves nothing by itself. One that has never said ON does not spare the
 * wait for the lease.
 * The step `watchdog` only gives the order, at the machine itself, where nothing can read the reset back. */
#include <inttypes.h>
#include <string.h>

#include "action/fence_program.h"
#include "action/steps.h"
#include "base/text.h"
#include "core/plan.h"
#include "io/clock.h"

#define SAID_MAX_BYTES 100
#define DISPROVED "%s said OFF while the primary ran, so it proves nothing until it says ON"

enum phase { PHASE_CHECK, PHASE_FENCE, PHASE_VERIFY, PHASE_DONE };
static const char *const orders[PHASE_DONE] = { "status", "off", "status" };

struct device {
    struct switch_off *level;
    const struct allowed_program *program;
    enum phase phase;
    struct child *child; /* NULL: it has ended */
};

struct switch_off {
    struct attempt *a;
    struct device devices[SWITCH_OFF_ELSE_MAX];
    unsigned count, ended_count, done_count;
    unsigned disproved_count; /* of those done */
    bool identified;          /* one agent has read the holder's own machine as off */
    bool proven;              /* and that agent has full credit */
    bool cancelled;
};

static void ask(struct device *d, enum phase phase);

static void cancel(struct attempt *a)
{
    struct switch_off *o = a->self;

    o->cancelled = true; /* an agent may just have succeeded: it gets no further order */
    for (unsigned i = 0; i < o->count; i++)
        if (o->devices[i].child != NULL)
            child_cancel(o->devices[i].child);
}

static void end(struct switch_off *o)
{
    struct attempt *a = o->a;
    char names[DETAIL_MAX_BYTES] = "";

    for (unsigned i = 0; i < o->count; i++)
        if (o->devices[i].phase == PHASE_DONE)
            text_add(names, sizeof names, "%s%s", names[0] != '\0' ? " and " : "", o->devices[i].program->name);
    if (a->step == STEP_WATCHDOG && o->done_count > 0)
        step_ok(a, "%s will reset the machine of %s; its node fences the server when it is back", names, a->site_name);
    else if (o->disproved_count == o->count)
        step_failed(a, DISPROVED, names);
    else if (o->identified || o->done_count == o->count)
        step_ok(a, "the machine of %s is off, %s %s, after %" PRId64 " ms", a->site_name,
                o->done_count > 1 ? "say" : "says", names, (clock_now_us() - a->t0_us) / 1000);
    a->result.machine = o->proven ? a->machine : 0;
    step_end(a);
}

static bool succeeded(enum phase phase, const struct child_result *result)
{
    if (phase == PHASE_FENCE)
        return result->exit_code == 0;
    return fence_program_reads(result) == POWER_OFF ||
           (phase == PHASE_CHECK && fence_program_reads(result) == POWER_ON);
}

/* The first `status` may have taken long, or this node was down since the step was assigned. */
static const char *objection_to_order(const struct device *d)
{
    const struct attempt *a = d->level->a;

    if (d->phase != PHASE_CHECK || d->level->cancelled)
        return NULL;
    if (clock_left_ms(a->t0_us, PLAN_AGENT_CALL_MS) == 0) /* the leader may have given this attempt up */
        return "this node has stalled, so it gives no order";
    return a->env->switch_off_objection(a->env->ctx, a);
}

/* Of two agents that are one command, at most one is right. Only the id of the machine can tell which. */
static const char *twin_of(const struct device *d, machine_id named)
{
    const struct attempt *a = d->level->a;

    return a->step == STEP_SWITCH_OFF && d->phase == PHASE_CHECK && named == 0
               ? fence_program_twin(&a->config, a->to, a->env->allowed, d->program)
               : NULL;
}

static enum credit credit_of(const struct device *d, const struct child_result *result)
{
    const struct attempt *a = d->level->a;

    return a->step == STEP_SWITCH_OFF && d->phase != PHASE_FENCE
               ? a->env->agent_credit(a->env->ctx, a, d->program, fence_program_reads(result))
               : CREDIT_UNTRIED;
}

static void on_ended(void *ctx, const struct child_result *result, const struct error *err)
{
    struct device *d = ctx;
    struct switch_off *o = d->level;
    machine_id named = d->phase == PHASE_FENCE ? 0 : fence_program_machine(result);
    const char *astray = fence_program_astray(named, o->a->machine);
    const char *twin = twin_of(d, named), *objection = objection_to_order(d);
    enum credit credit = astray == NULL ? credit_of(d, result) : CREDIT_UNTRIED;
    char said[SAID_MAX_BYTES];

    d->child = NULL;
    if (err != NULL) {
        step_failed(o->a, "%s", err->text);
    } else if (!succeeded(d->phase, result)) {
        fence_program_said(d->program, result, said, sizeof said);
        step_failed(o->a, "%s %s ended with %d: %s", d->program->name, orders[d->phase], result->exit_code, said);
    } else if (astray != NULL) {
        step_failed(o->a, "%s %s", d->program->name, astray);
    } else if (twin != NULL) {
        step_failed(o->a, "%s is the same command as %s, so it may switch another device: it gets no order",
                    d->program->name, twin);
    } else if (credit == CREDIT_NONE && named != 0) { /* it stands for the machine, and not for one supply */
        step_failed(o->a, DISPROVED, d->program->name);
    } else if (credit == CREDIT_NONE || d->phase == (o->a->step == STEP_WATCHDOG ? PHASE_FENCE : PHASE_VERIFY)) {
        d->phase = PHASE_DONE;
        o->done_count++;
        o->disproved_count += credit == CREDIT_NONE;
        if (named != 0 && credit != CREDIT_NONE) { /* it is not astray */
            o->identified = true;
            o->proven = o->proven || credit == CREDIT_FULL;
            cancel(o->a);
        }
    } else if (objection != NULL && o->a->step == STEP_WATCHDOG && step_left_ms(o->a) > o->a->deadline_ms / 2) {
        ask(d, PHASE_CHECK); /* it has no second attempt, and the objection may pass, as an election does */
        return;
    } else if (objection != NULL) {
        step_failed(o->a, "%s", objection);
    } else if (!o->cancelled) {
        ask(d, d->phase == PHASE_CHECK ? PHASE_FENCE : PHASE_VERIFY);
        return; /* on_ended continues */
    }
    if (++o->ended_count == o->count)
        end(o);
}

static void ask(struct device *d, enum phase phase)
{
    struct attempt *a = d->level->a;
    uint32_t left_ms = step_left_ms(a);

    d->phase = phase;
    step_waits(a, "%s %s", d->program->name, orders[phase]);
    d->child = fence_program_ask(a->env->loop, &a->env->child, d->program, orders[phase],
                                 left_ms < PLAN_AGENT_CALL_MS ? left_ms : PLAN_AGENT_CALL_MS, on_ended, d);
}

void step_switch_off(struct attempt *a)
{
    const struct site_config *old = step_site(a);
    struct allowed_lack lack;
    struct switch_off *o;
    bool second;

    if (old == NULL)
        return;
    second = a->second_level && old->switch_off_else_count > 0;
    o = step_self(a, sizeof *o, NULL);
    *o = (struct switch_off){ .a = a, .count = second ? old->switch_off_else_count : 1u };
    for (unsigned i = 0; i < o->count; i++) {
        const char *name = a->step == STEP_WATCHDOG ? old->watchdog_program
                           : second                 ? old->switch_off_else[i]
                                                    : old->switch_off_program;

        o->devices[i] = (struct device){ .level = o, .program = allowed_program(a->env->allowed, name, &lack) };
        if (o->devices[i].program == NULL) {
            step_end_failed(a, "%s: %s", lack.what, lack.fix);
            return;
        }
    }
    for (unsigned i = 0; i < o->count; i++)
        ask(&o->devices[i], PHASE_CHECK);
    step_await(a, NULL, cancel);
}
