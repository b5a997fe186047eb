/* At the target of a switchover, while the primary still takes writes: asks the server whether it would take writes, and runs the checks of the takeover's steps. A planned move should
 * not take the database to a site where the application cannot follow it (record 85). All failing steps are named, since one `skip` passes over them all. */
#include <stdlib.h>

#include "action/action.h"
#include "action/exec.h"
#include "action/steps.h"
#include "base/text.h"
#include "core/plan.h"
#include "io/clock.h"
#include "node/runner.h"
#include "postgres/promote.h"

struct check_site {
    struct runner runner; /* for attempt_end() of `check` alone */
    struct attempt check;
    uint8_t place; /* of the next step */
    unsigned passed_count;
    char failed[PHRASE_MAX_BYTES]; /* their names */
    char first_reason[PHRASE_MAX_BYTES];
};

/* DNS providers ration requests, and many services may move at once. So a DNS step is checked again only if it has not passed the node's regular checks. */
static bool is_checked(const struct attempt *a, const struct action *action)
{
    return action->check != NULL && (!action->points_dns || !a->env->checks_dns_passed(a->env->ctx, a->service));
}

static void note_failure(struct check_site *c, const char *step, const char *reason)
{
    if (c->failed[0] == '\0')
        text_set(c->first_reason, sizeof c->first_reason, "%s", reason);
    text_add(c->failed, sizeof c->failed, "%s%s", c->failed[0] != '\0' ? ", " : "", step);
}

static void cancel_check(struct attempt *a)
{
    step_cancel(a->awaited);
}

/* The attempt is filled as in action/checks. Nothing has moved yet, so everything must have the role that belongs to its site. */
static void begin_check(struct attempt *a, uint8_t place)
{
    struct check_site *c = a->self;
    struct attempt *check = &c->check;

    *check = (struct attempt){ .step = STEP_TAKEOVER,
                               .takeover = place,
                               .runner = &c->runner,
                               .service = a->service,
                               .config = a->config,
                               .epoch = a->epoch + 1,
                               .site = a->site,
                               .settled = true,
                               .t0_us = clock_now_us(),
                               .deadline_ms = PLAN_CHECK_MS };
    text_set(check->name, sizeof check->name, "%s", a->config.takeover[place].name);
    text_set(check->site_name, sizeof check->site_name, "%s", a->site_name);
    text_set(check->primary_name, sizeof check->primary_name, "%s", a->primary_name);
    step_waits(a, "the check of step %s", check->name);
    step_await(a, check, cancel_check); /* first, since the check may end at once */
    exec_check(a->env->exec, check);
}

static void next(struct attempt *a)
{
    struct check_site *c = a->self;

    while (c->place < a->config.takeover_count) {
        uint8_t place = c->place++;
        const struct takeover_step *step = &a->config.takeover[place];
        struct allowed_lack lack;

        /* It has run already, may fail, or does not run here. */
        if (step->early || step->on_failure == ON_FAILURE_CONTINUE || step->at != AT_TARGET)
            continue;
        if (!action_ready(service_config_site(&a->config, a->site), step, a->env->allowed, &lack)) {
            note_failure(c, step->name, lack.what);
        } else if (is_checked(a, action_named(step->action))) {
            begin_check(a, place);
            return; /* on_check_ended continues */
        }
    }
    if (c->failed[0] != '\0')
        step_end_failed(a, "check of %s: %s", c->failed, c->first_reason);
    else
        step_end_ok(a, "nothing is in the way of the takeover (%u checked now)", c->passed_count);
}

static void free_keys(struct attempt *a)
{
    struct check_site *c = a->self;

    free(c->check.with);
    c->check.with = NULL;
}

static void take_result(struct attempt *a)
{
    struct check_site *c = a->self;

    free_keys(a);
    if (c->check.result.ok)
        c->passed_count++;
    else
        note_failure(c, c->check.name, c->check.result.detail);
    next(a);
}

/* An action may use its attempt until it returns to the loop. */
static void on_check_ended(void *ctx)
{
    step_sleep(ctx, 1, take_result);
}

static void on_server_answer(struct attempt *check, const struct pg_result *result, const struct error *err)
{
    if (err != NULL && result != NULL && text_equal(result->sqlstate, PROMOTE_NO_LOCALE))
        step_end_failed(check, PROMOTE_NO_LOCALE_FORMAT, TEXT_SHORT(err->text, 120));
    else if (err != NULL)
        step_end_failed(check, "%s", err->text);
    else if (result->row_count == 1 && result->cells[0][0] != NULL)
        step_end_failed(check, "%s", result->cells[0][0]);
    else
        step_end_ok(check, "it would take writes");
}

static void check_server(struct attempt *a)
{
    struct check_site *c = a->self;

    c->check = (struct attempt){ .step = a->step,
                                 .name = "PostgreSQL",
                                 .runner = &c->runner,
                                 .env = a->env,
                                 .t0_us = clock_now_us(),
                                 .deadline_ms = PLAN_CHECK_MS };
    step_waits(a, "PostgreSQL at %s", a->site_name);
    step_await(a, &c->check, cancel_check);
    step_query(&c->check, a->local->conninfo, NULL, PLAN_CHECK_MS, promote_outage_sql, on_server_answer);
}

void step_check_site(struct attempt *a)
{
    struct check_site *c;

    if (step_site(a) == NULL || !step_has_local(a))
        return;
    c = step_self(a, sizeof *c, free_keys);
    c->runner.ops = (struct runner_ops){ .ctx = a, .wake = on_check_ended };
    check_server(a);
}
