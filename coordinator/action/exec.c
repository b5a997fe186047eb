#include "action/exec.h"

#include <stdlib.h>
#include <string.h>

#include "action/action.h"
#include "action/steps.h"
#include "base/check.h"
#include "base/text.h"
#include "io/clock.h"

#define SPREADS_US INT64_C(600000000)

/* By enum step; what the configuration wants to follow is found by its action's name. */
static const struct step_method *const steps[STEP_COUNT] = {
    [STEP_SEVER] = &step_sever,           [STEP_FENCE] = &step_fence,
    [STEP_SWITCH_OFF] = &step_switch_off, [STEP_WATCHDOG] = &step_switch_off,
    [STEP_PROMOTE] = &step_promote,       [STEP_CHECKPOINT] = &step_checkpoint,
    [STEP_CANARY] = &step_canary,         [STEP_RECONNECT] = &step_reconnect,
    [STEP_PREPARE] = &step_prepare,       [STEP_RECEIVE] = &step_receive,
    [STEP_CHECK_HOST] = &step_check_host, [STEP_MAKE_CLONE] = &step_clone,
    [STEP_DROP_CLONE] = &step_clone,      [STEP_CHECK_BACKUP] = &step_check_backup,
};

struct exec {
    struct step_env env;
    struct step_line route53;
    unsigned local_count;
    struct exec_local *locals;
};

static void begin_action(struct attempt *a, bool check)
{
    const struct takeover_step *step = service_config_step(&a->config, a->takeover);
    const struct action *action = action_named(step->action);
    struct error err = ERROR_NONE;

    if (action == NULL) {
        step_end_failed(a, "node %s knows no action '%s': install a newer coordd there", a->node_name, step->action);
        return;
    }
    if (action->patience_ms > 0 && a->deadline_ms > action->patience_ms)
        a->deadline_ms = action->patience_ms;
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
    else if (action_named(step->action)->writes_sentinel)
        begin_action(a, false);
    else if (action_named(step->action)->check != NULL)
        begin_action(a, true);
    else
        step_end_ok(a, "there is nothing to check");
}

void exec_begin(struct exec *e, struct attempt *a)
{
    a->env = &e->env;
    for (unsigned i = 0; i < e->local_count; i++)
        if (text_equal(e->locals[i].service, a->config.name))
            a->local = &e->locals[i];
    if (a->step == STEP_TAKEOVER || step_removes(a))
        begin_action(a, false);
    else if (a->step == STEP_CHECK_STEP)
        begin_check(a);
    else
        steps[a->step]->begin(a);
}

void exec_check(struct exec *e, struct attempt *a)
{
    a->env = &e->env;
    begin_action(a, true);
}

bool exec_change_spreads(const struct exec *e, service_id service)
{
    for (const struct step_change *c = e->route53.changes; c < e->route53.changes + STEP_CHANGES_MAX; c++)
        if (c->id[0] != '\0' && c->service == service && clock_now_us() - c->taken_us < SPREADS_US)
            return true;
    return false;
}

void exec_cancel(struct exec *e, struct attempt *a)
{
    bool is_action = a->step == STEP_TAKEOVER || a->step == STEP_CHECK_STEP || step_removes(a);
    void (*cancel)(struct attempt * a) =
        is_action ? action_named(service_config_step(&a->config, a->takeover)->action)->cancel : steps[a->step]->cancel;

    (void)e;
    a->cancelled = true;
    if (cancel != NULL)
        cancel(a);
    else
        step_cancel(a);
}

static char *copy_text(const char *text)
{
    char *copy = strdup(text != NULL ? text : "");

    ASSERT(copy != NULL); /* as step_memory */
    return copy;
}

struct exec *exec_create(const struct exec_config *config)
{
    struct exec *e = step_memory(sizeof *e);

    e->env = (struct step_env){ .loop = config->loop,
                                .resolver = config->resolver,
                                .http = config->http,
                                .aws = config->aws,
                                .route53 = &e->route53,
                                .child = config->child,
                                .allowed = config->allowed,
                                .self = config->self,
                                .state_dir = copy_text(config->state_dir),
                                .ctx = config->ctx,
                                .host_finding = config->host_finding,
                                .last_primary_lsn = config->last_primary_lsn,
                                .promotion_objection = config->promotion_objection };
    e->env.child.supervise_path = copy_text(config->child.supervise_path);
    e->local_count = config->local_count;
    e->locals = step_memory((config->local_count + 1) * sizeof *e->locals);
    for (unsigned i = 0; i < config->local_count; i++)
        e->locals[i] = (struct exec_local){ .service = copy_text(config->locals[i].service),
                                            .data_dir = copy_text(config->locals[i].data_dir),
                                            .bin_dir = copy_text(config->locals[i].bin_dir),
                                            .conninfo = copy_text(config->locals[i].conninfo),
                                            .guard_socket = copy_text(config->locals[i].guard_socket),
                                            .drill_dir = copy_text(config->locals[i].drill_dir),
                                            .drill_rate_bytes = config->locals[i].drill_rate_bytes,
                                            .drill_listen = copy_text(config->locals[i].drill_listen),
                                            .drill_user = copy_text(config->locals[i].drill_user),
                                            .follows = config->locals[i].follows };
    return e;
}

static void free_text(const char *text)
{
    free((void *)(uintptr_t)text);
}

void exec_destroy(struct exec *e)
{
    for (unsigned i = 0; i < e->local_count; i++) {
        free_text(e->locals[i].service);
        free_text(e->locals[i].data_dir);
        free_text(e->locals[i].bin_dir);
        free_text(e->locals[i].conninfo);
        free_text(e->locals[i].guard_socket);
        free_text(e->locals[i].drill_dir);
        free_text(e->locals[i].drill_listen);
        free_text(e->locals[i].drill_user);
    }
    free(e->locals);
    free_text(e->env.state_dir);
    free_text(e->env.child.supervise_path);
    free(e);
}
