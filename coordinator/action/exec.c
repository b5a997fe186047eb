#include "action/exec.h"

#include <stdlib.h>

#include "action/action.h"
#include "action/steps.h"
#include "base/memory.h"
#include "base/text.h"

/* The built-in steps. A step of the services file is found by its action's name instead. */
static void (*const steps[STEP_COUNT])(struct attempt *a) = {
    [STEP_SEVER] = step_sever,           [STEP_FENCE] = step_fence,
    [STEP_SWITCH_OFF] = step_switch_off, [STEP_WATCHDOG] = step_switch_off,
    [STEP_PROMOTE] = step_promote,       [STEP_CHECKPOINT] = step_checkpoint,
    [STEP_CANARY] = step_canary,         [STEP_RECONNECT] = step_reconnect,
    [STEP_PREPARE] = step_prepare,       [STEP_RECEIVE] = step_receive,
    [STEP_CHECK_HOST] = step_check_host, [STEP_MAKE_CLONE] = step_clone,
    [STEP_DROP_CLONE] = step_clone,      [STEP_CHECK_BACKUP] = step_check_backup,
    [STEP_CATCH_UP] = step_catch_up,     [STEP_CHECK_SITE] = step_check_site,
};

struct shared {
    struct shared *next;
    const struct step_sharing *sharing;
    max_align_t memory[];
};

struct exec {
    struct step_env env;
    struct shared *shared;
};

/* Three failed attempts end such a step, so each of them gets all of `within`. */
static bool attempts_count(const struct attempt *a, const struct takeover_step *step)
{
    return step->once || step->on_failure != ON_FAILURE_RETRY || a->part != PART_NONE;
}

static void begin_action(struct attempt *a, bool check)
{
    const struct takeover_step *step = service_config_step(&a->config, a->takeover);
    const struct action *action = action_named(step->action);
    struct error err = ERROR_NONE;
    uint32_t patience_ms;

    if (action == NULL) {
        step_end_failed(a, "node %s knows no action '%s': install a newer coordd there", a->node_name, step->action);
        return;
    }
    patience_ms = action->points_dns ? step_growing_ms(a, action->patience_ms) : action->patience_ms;
    if (patience_ms > 0 && a->deadline_ms > patience_ms && (a->step == STEP_CHECK_STEP || !attempts_count(a, step)))
        a->deadline_ms = patience_ms;
    a->checks = check;
    a->with = action_keys(action, step, &err);
    if (a->with == NULL)
        step_end_failed(a, "%s: %s", step->action, err.text);
    else if (step_removes(a) && !action->removes)
        step_end_ok(a, "coord has nothing to remove for action %s", step->action);
    else if (check)
        action->check(a);
    else
        action->begin(a);
}

static void begin_check(struct attempt *a)
{
    const struct takeover_step *step = service_config_step(&a->config, a->takeover);
    const struct site_config *here = step_site(a);
    struct allowed_lack lack;

    if (here == NULL)
        return;
    if (!action_ready(here, step, a->env->allowed, &lack))
        step_end_failed(a, "%s: %s", lack.what, lack.fix);
    else if (action_named(step->action)->points_dns)
        begin_action(a, false);
    else if (action_named(step->action)->check != NULL)
        begin_action(a, true);
    else
        step_end_ok(a, "there is nothing to check");
}

void exec_begin(struct exec *e, struct attempt *a)
{
    a->env = &e->env;
    for (unsigned i = 0; i < e->env.local_count; i++)
        if (text_equal(e->env.locals[i].service, a->config.name))
            a->local = &e->env.locals[i];
    if (a->step == STEP_TAKEOVER || step_removes(a))
        begin_action(a, false);
    else if (a->step == STEP_CHECK_STEP)
        begin_check(a);
    else
        steps[a->step](a);
}

void exec_check(struct exec *e, struct attempt *a)
{
    a->env = &e->env;
    begin_action(a, true);
}

void *step_shared(const struct attempt *a, const struct step_sharing *sharing)
{
    struct shared **place = &a->env->exec->shared;

    while (*place != NULL && (*place)->sharing != sharing)
        place = &(*place)->next;
    if (*place == NULL) {
        *place = memory_zeroed(sizeof **place + sharing->size_bytes);
        (*place)->sharing = sharing;
    }
    return (*place)->memory;
}

bool exec_change_spreads(const struct exec *e, service_id service)
{
    for (const struct shared *one = e->shared; one != NULL; one = one->next)
        if (one->sharing->spreads != NULL && one->sharing->spreads(one->memory, service))
            return true;
    return false;
}

struct exec *exec_create(const struct step_env *env)
{
    struct exec *e = memory_zeroed(sizeof *e);

    e->env = *env;
    e->env.exec = e;
    return e;
}

void exec_destroy(struct exec *e)
{
    while (e != NULL && e->shared != NULL) {
        struct shared *first = e->shared;

        e->shared = first->next;
        free(first);
    }
    free(e);
}
