/* One service is checked at a time. When a service is due, it is copied into the attempt, and its steps and receivers are checked until one fails or all have passed. */
#include "action/checks.h"

#include <stdlib.h>
#include <string.h>

#include "action/message.h"
#include "base/check.h"
#include "base/text.h"
#include "core/plan.h"
#include "core/stand_down.h"
#include "io/clock.h"
#include "io/log.h"
#include "node/runner.h"

#define TURN_MS 1000
#define SPREADING_MS 5000 /* while a change is on its way to the provider's servers */
#define AGAIN_MS 30000    /* while a check fails, so that a repair shows soon */
#define REST_MS 600000

struct checked {
    uint64_t config_version;
    uint64_t passed_version; /* of the configuration, if its DNS steps passed in the last round; else 0 */
    epoch_t epoch;
    uint8_t failed_place; /* of the step or receiver that `why` is about */
    int64_t ended_us;
    bool settled;                                     /* else some checks have left things out */
    bool of_receiver;                                 /* `why` is about a receiver, not a step */
    bool beyond_drill;                                /* a drill would not find `why` by itself */
    char why[NAME_MAX_BYTES + PHRASE_MAX_BYTES + 24]; /* "": nothing is known to be wrong */
};

struct checks {
    struct checks_config config;
    uv_timer_t timer;
    struct runner runner; /* for attempt_end() alone */
    struct attempt attempt;
    struct message_sending *greeting; /* not NULL while a receiver is checked */
    bool begun;                       /* the attempt has begun */
    void (*closed)(void *ctx);        /* NULL: not closing */
    void *closed_ctx;
    struct checked services[SERVICES_MAX];
};

static bool is_due(const struct checks *c, const struct service *svc, service_id service)
{
    const struct checked *last = &c->services[service];
    int64_t rest_ms = last->why[0] != '\0'                           ? AGAIN_MS
                      : exec_change_spreads(c->config.exec, service) ? SPREADING_MS
                                                                     : REST_MS;

    return last->config_version != svc->config_version || last->epoch != svc->lease.epoch ||
           (!last->settled && stand_down_settled(svc, c->config.own(c->config.ctx))) ||
           clock_now_us() - last->ended_us >= rest_ms * 1000;
}

static bool has_dns_from(const struct service_config *config, unsigned place)
{
    for (; place < config->takeover_count; place++) {
        const struct action *action = action_named(config->takeover[place].action);

        if (action != NULL && action->points_dns)
            return true;
    }
    return false;
}

static void conclude(struct checks *c, const char *why)
{
    const struct attempt *a = &c->attempt;
    struct checked *last = &c->services[a->service];

    if (why != NULL && (last->why[0] == '\0' || last->failed_place != a->takeover))
        log_event(LOG_LEVEL_WARNING, "check_failed", "service=%s step=%s reason=%s", a->config.name, a->name, why);
    last->why[0] = '\0';
    last->failed_place = a->takeover;
    last->of_receiver = why != NULL && a->takeover >= a->config.takeover_count;
    if (why != NULL)
        text_set(last->why, sizeof last->why, "check of %s %s: %s", last->of_receiver ? "receiver" : "step", a->name,
                 why);
    if (why != NULL && !last->of_receiver)
        last->passed_version = has_dns_from(&a->config, a->takeover) ? 0 : last->config_version;
    last->beyond_drill =
        why != NULL && !last->of_receiver && action_named(a->config.takeover[a->takeover].action)->checks_beyond_drill;
    last->ended_us = clock_now_us();
}

/* The messages of an outage need the receivers' patience. What was last found wrong with one of them stands meanwhile. */
static void put_off_receivers(struct checks *c)
{
    struct checked *last = &c->services[c->attempt.service];

    if (last->of_receiver)
        last->ended_us = clock_now_us();
    else
        conclude(c, NULL);
}

static void on_greeted(void *ctx, struct message_result result, const struct error *err)
{
    struct checks *c = ctx;

    (void)result; /* a check names no recipient */
    c->greeting = NULL;
    if (err != NULL)
        step_end_failed(&c->attempt, "%s", err->text);
    else
        step_end_ok(&c->attempt, "it answers");
}

static bool names_alike(const struct service *svc, const struct receiver *r)
{
    int place = svc->present ? service_config_receiver(&svc->config, r->to) : -1;
    const struct receiver *its = place >= 0 ? &svc->config.notify[place].receiver : NULL;

    return its != NULL && its->kind == r->kind && (its->recipient_count > 0) == (r->recipient_count > 0);
}

/* Statuspage allows one request a second. So of the services that use a receiver in the same way only the first checks it. */
static bool greets(const struct checks *c, const struct receiver *r)
{
    const struct state *s = c->config.state(c->config.ctx);

    for (unsigned i = 0; i < c->attempt.service; i++)
        if (names_alike(&s->services[i], r))
            return false;
    return true;
}

static void open_attempt(struct checks *c, unsigned place, const char *name)
{
    struct attempt *a = &c->attempt;

    text_set(a->name, sizeof a->name, "%s", name);
    a->takeover = (uint8_t)place;
    a->t0_us = clock_now_us();
    a->deadline_ms = PLAN_CHECK_MS;
    a->ended = false;
    c->begun = true;
}

/* Begins the first check at or after `place`, or concludes. Skips a step that needs something the host's file does not list: actions_lack() reports that. */
static void begin_step(struct checks *c, unsigned place)
{
    struct attempt *a = &c->attempt;
    const struct site_config *here = service_config_site(&a->config, a->site);
    struct allowed_lack lack;

    for (; here != NULL && place < a->config.takeover_count; place++) {
        const struct takeover_step *step = &a->config.takeover[place];
        const struct action *action = action_named(step->action);

        if (action == NULL || action->check == NULL || !action_ready(here, step, c->config.allowed, &lack))
            continue;
        open_attempt(c, place, step->name);
        exec_check(c->config.exec, a);
        return; /* on_ended continues */
    }
    c->services[a->service].passed_version = c->services[a->service].config_version;
    if (c->config.state(c->config.ctx)->services[a->service].outage.lasts && a->config.notify_count > 0) {
        put_off_receivers(c);
        return;
    }
    for (unsigned i = 0; i < a->config.notify_count; i++) { /* their places follow those of the steps */
        const struct message message = { .receiver = a->config.notify[i].receiver, .only_checks = true };
        struct error err = ERROR_NONE;

        if (a->config.takeover_count + i < place || !greets(c, &message.receiver))
            continue;
        open_attempt(c, a->config.takeover_count + i, message.receiver.to);
        c->greeting = message_begin(c->config.http, c->config.allowed, &message, PLAN_CHECK_MS, on_greeted, c, &err);
        if (c->greeting == NULL)
            on_greeted(c, (struct message_result){ "", 0 }, &err);
        return; /* on_ended continues */
    }
    conclude(c, NULL);
}

/* Fills the attempt as a takeover at this site in the next epoch would. */
static void begin_service(struct checks *c, const struct state *s, service_id service)
{
    const struct service *svc = &s->services[service];
    struct attempt *a = &c->attempt;

    c->services[service].config_version = svc->config_version;
    c->services[service].epoch = svc->lease.epoch;
    memset(a, 0, sizeof *a);
    a->step = STEP_TAKEOVER;
    a->runner = &c->runner;
    a->service = service;
    a->config = svc->config;
    a->epoch = svc->lease.epoch + 1;
    text_set(a->primary_name, sizeof a->primary_name, "%s", state_site_name(s, svc->primary));
    a->site = c->config.own(c->config.ctx);
    text_set(a->site_name, sizeof a->site_name, "%s", state_site_name(s, a->site));
    a->settled = c->services[service].settled = stand_down_settled(svc, a->site);
    begin_step(c, 0);
}

static void on_closed(uv_handle_t *timer)
{
    struct checks *c = timer->data;

    c->closed(c->closed_ctx);
    free(c);
}

static void on_turn(uv_timer_t *timer)
{
    struct checks *c = timer->data;
    const struct state *s = c->config.state(c->config.ctx);
    struct attempt *a = &c->attempt;
    bool ended = c->begun && a->ended;

    if (c->begun && !ended)
        return; /* on_ended continues */
    c->begun = false;
    free(a->with);
    a->with = NULL;
    if (c->closed != NULL) {
        uv_close((uv_handle_t *)timer, on_closed);
        return;
    }
    if (ended && a->result.ok)
        begin_step(c, a->takeover + 1u);
    else if (ended)
        conclude(c, a->result.detail);
    for (unsigned i = 1, last = a->service; i <= s->service_end && !c->begun; i++) {
        service_id service = (service_id)((last + i) % s->service_end);

        if (s->services[service].present && is_due(c, &s->services[service], service))
            begin_service(c, s, service);
    }
}

static void on_ended(void *ctx)
{
    ASSERT(uv_timer_start(&((struct checks *)ctx)->timer, on_turn, 1, TURN_MS) == 0);
}

void checks_lack(const struct checks *c, bool only_beyond_drill, action_lack emit, void *ctx)
{
    const struct state *s = c->config.state(c->config.ctx);
    struct allowed_lack lack = {
        .fix = "mend what the check names (docs/steps.md); it runs again after 30 s, when its turn comes"
    };

    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present && c->services[i].why[0] != '\0' &&
            (!only_beyond_drill || c->services[i].beyond_drill)) {
            text_set(lack.what, sizeof lack.what, "%s", c->services[i].why);
            emit(ctx, &s->services[i].config, &lack);
        }
}

bool checks_dns_passed(const struct checks *c, service_id service)
{
    return c->services[service].passed_version == c->config.state(c->config.ctx)->services[service].config_version;
}

struct checks *checks_create(const struct checks_config *config)
{
    struct checks *c = step_memory(sizeof *c);

    c->config = *config;
    c->runner.ops = (struct runner_ops){ .ctx = c, .wake = on_ended };
    c->timer.data = c;
    ASSERT(uv_timer_init(config->loop, &c->timer) == 0);
    ASSERT(uv_timer_start(&c->timer, on_turn, TURN_MS, TURN_MS) == 0);
    return c;
}

void checks_close(struct checks *c, void (*closed)(void *ctx), void *ctx)
{
    c->closed = closed;
    c->closed_ctx = ctx;
    if (c->greeting != NULL)
        message_cancel(c->greeting);
    else if (c->begun && !c->attempt.ended)
        exec_cancel(c->config.exec, &c->attempt); /* on_ended continues */
    else
        on_ended(c);
}
