/* One service is checked at a time. When a service is due, it is copied into the attempt, and its steps and receivers are checked in a round.
 * Between two whole rounds, only the checks that failed are repeated: DNS providers ration their requests. */
#include "action/checks.h"

#include <stdlib.h>
#include <string.h>

#include "action/message.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "core/plan.h"
#include "core/stand_down.h"
#include "core/standby.h"
#include "io/clock.h"
#include "io/log.h"
#include "node/runner.h"

#define TURN_MS 1000
#define SPREADING_MS 5000 /* while a change is on its way to the provider's servers */
#define AGAIN_MS 30000    /* while a check fails, so that a repair shows soon */
#define REST_MS 600000
#define PLACES_MAX (TAKEOVER_MAX + NOTIFY_MAX) /* the steps, then the receivers */

struct finding {
    bool beyond_drill; /* a drill would not find it by itself */
    bool stops_takeover;
    char why[NAME_MAX_BYTES + PHRASE_MAX_BYTES + 24];
};

struct checked {
    uint64_t config_version; /* with which the last round began */
    uint64_t steps_version;  /* of the configuration whose steps have all been checked */
    epoch_t epoch;
    int64_t ended_us, whole_begun_us, whole_ended_us;
    int64_t wanted_us; /* a whole round that began before this is too old */
    bool settled;      /* else some checks have left things out */
    bool received;     /* the server here streamed when the last round began */
    unsigned finding_count;
    struct finding *findings[PLACES_MAX]; /* owned; NULL: nothing is known to be wrong */
};

struct checks {
    struct checks_config config;
    uv_timer_t timer;
    struct runner runner; /* for attempt_end() alone */
    struct attempt attempt;
    struct message_sending *greeting; /* not NULL while a receiver is checked */
    bool begun;                       /* the attempt has begun */
    bool whole;                       /* else the round repeats only what has failed */
    void (*closed)(void *ctx);        /* NULL: not closing */
    void *closed_ctx;
    struct checked services[SERVICES_MAX];
};

static bool whole_is_due(const struct checks *c, const struct service *svc, service_id service)
{
    const struct checked *last = &c->services[service];
    int64_t rest_ms = REST_MS;

    if (exec_change_spreads(c->config.exec, service))
        rest_ms = last->finding_count > 0 ? AGAIN_MS : SPREADING_MS;
    return last->config_version != svc->config_version || last->epoch != svc->lease.epoch ||
           last->whole_begun_us < last->wanted_us ||
           (!last->settled && stand_down_settled(svc, c->config.own(c->config.ctx))) ||
           clock_now_us() - last->whole_ended_us >= rest_ms * 1000;
}

static bool receives(const struct checks *c, const struct service *svc)
{
    site_id own = c->config.own(c->config.ctx);

    return own != SITE_NONE && standby_receives(c->config.state(c->config.ctx), svc, own);
}

static bool is_due(const struct checks *c, const struct service *svc, service_id service)
{
    const struct checked *last = &c->services[service];

    if (whole_is_due(c, svc, service))
        return true;
    /* After a switchover, the first round finds the old primary stopped for its rejoin. */
    return last->finding_count > 0 &&
           ((clock_now_us() - last->ended_us) / 1000 >= AGAIN_MS || (!last->received && receives(c, svc)));
}

static void forget(struct checked *last, unsigned place)
{
    last->finding_count -= last->findings[place] != NULL;
    free(last->findings[place]);
    last->findings[place] = NULL;
}

static void note_result(struct checks *c)
{
    const struct attempt *a = &c->attempt;
    const struct takeover_step *step = a->takeover < TAKEOVER_MAX ? &a->config.takeover[a->takeover] : NULL;
    struct checked *last = &c->services[a->service];
    struct finding *found;

    if (!a->result.ok && c->whole)
        log_event(LOG_LEVEL_WARNING, "check_failed", "service=%s step=%s reason=%s", a->config.name, a->name,
                  a->result.detail);
    forget(last, a->takeover);
    if (a->result.ok)
        return;
    last->findings[a->takeover] = found = memory_zeroed(sizeof *found);
    last->finding_count++;
    found->beyond_drill = step != NULL && action_named(step->action)->checks_beyond_drill;
    found->stops_takeover = step != NULL && step->on_failure != ON_FAILURE_CONTINUE;
    text_set(found->why, sizeof found->why, "check of %s %s: %s", step != NULL ? "step" : "receiver", a->name,
             a->result.detail);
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

    return its != NULL && its->kind == r->kind && text_equal(its->from, r->from) &&
           (its->recipient_count > 0) == (r->recipient_count > 0);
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

/* Leaves out a step that needs something the host's file does not list: actions_lack() reports that. */
static void check_step(struct checks *c, unsigned place)
{
    struct attempt *a = &c->attempt;
    const struct site_config *here = service_config_site(&a->config, a->site);
    const struct takeover_step *step = &a->config.takeover[place];
    const struct action *action = here != NULL && place < a->config.takeover_count ? action_named(step->action) : NULL;
    struct allowed_lack lack;

    if (action == NULL || action->check == NULL || !action_ready(here, step, c->config.allowed, &lack)) {
        forget(&c->services[a->service], place);
        return;
    }
    open_attempt(c, place, step->name);
    exec_check(c->config.exec, a);
}

static void check_receiver(struct checks *c, unsigned place)
{
    struct attempt *a = &c->attempt;
    const struct message message = { .receiver = a->config.notify[place - TAKEOVER_MAX].receiver, .only_checks = true };
    struct error err = ERROR_NONE;

    if (place - TAKEOVER_MAX >= a->config.notify_count || !greets(c, &message.receiver)) {
        forget(&c->services[a->service], place);
        return;
    }
    /* The messages of an outage need the receiver's patience. What was last found wrong with it stands meanwhile. */
    if (c->config.state(c->config.ctx)->services[a->service].outage.lasts)
        return;
    open_attempt(c, place, message.receiver.to);
    c->greeting = message_begin(c->config.http, c->config.allowed, &message, PLAN_CHECK_MS, on_greeted, c, &err);
    if (c->greeting == NULL)
        on_greeted(c, (struct message_result){ "", 0 }, &err);
}

/* Begins the first check at or after `place`, or ends the round. */
static void continue_round(struct checks *c, unsigned place)
{
    struct checked *last = &c->services[c->attempt.service];

    for (; place < PLACES_MAX; place++) {
        if (place == TAKEOVER_MAX)
            last->steps_version = last->config_version;
        if (!c->whole && last->findings[place] == NULL)
            continue;
        if (place < TAKEOVER_MAX)
            check_step(c, place);
        else
            check_receiver(c, place);
        if (c->begun)
            return; /* on_ended continues */
    }
    last->ended_us = clock_now_us();
    if (c->whole)
        last->whole_ended_us = last->ended_us;
}

/* Fills the attempt as a takeover at this site in the next epoch would. */
static void begin_service(struct checks *c, const struct state *s, service_id service)
{
    const struct service *svc = &s->services[service];
    struct attempt *a = &c->attempt;

    c->whole = whole_is_due(c, svc, service);
    if (c->whole)
        c->services[service].whole_begun_us = clock_now_us();
    c->services[service].config_version = svc->config_version;
    c->services[service].epoch = svc->lease.epoch;
    c->services[service].received = receives(c, svc);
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
    continue_round(c, 0);
}

static void on_closed(uv_handle_t *timer)
{
    struct checks *c = timer->data;

    for (unsigned i = 0; i < SERVICES_MAX; i++)
        for (unsigned place = 0; c->services[i].finding_count > 0; place++)
            forget(&c->services[i], place);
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
    if (ended) {
        note_result(c);
        continue_round(c, a->takeover + 1u);
    }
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

static void emit_findings(const struct checks *c, bool stop_takeover, bool only_beyond_drill, action_lack emit,
                          void *ctx)
{
    const struct state *s = c->config.state(c->config.ctx);
    struct allowed_lack lack = {
        .fix = "mend what the check names (docs/steps.md); it runs again after 30 s, when its turn comes"
    };

    for (unsigned i = 0; i < s->service_end; i++) {
        if (!s->services[i].present || c->services[i].finding_count == 0)
            continue;
        for (unsigned place = 0; place < PLACES_MAX; place++) {
            const struct finding *found = c->services[i].findings[place];

            if (found == NULL || found->stops_takeover != stop_takeover || (only_beyond_drill && !found->beyond_drill))
                continue;
            text_set(lack.what, sizeof lack.what, "%s", found->why);
            emit(ctx, &s->services[i].config, &lack);
        }
    }
}

void checks_lack(const struct checks *c, bool only_beyond_drill, action_lack emit, void *ctx)
{
    emit_findings(c, true, only_beyond_drill, emit, ctx);
    emit_findings(c, false, only_beyond_drill, emit, ctx);
}

bool checks_dns_passed(const struct checks *c, service_id service)
{
    const struct service *svc = &c->config.state(c->config.ctx)->services[service];
    const struct checked *last = &c->services[service];

    if (last->steps_version != svc->config_version)
        return false;
    for (unsigned place = 0; place < svc->config.takeover_count; place++)
        if (last->findings[place] != NULL && action_named(svc->config.takeover[place].action)->points_dns)
            return false;
    return true;
}

bool checks_repeat(struct checks *c, service_id service, int64_t since_us)
{
    struct checked *last = &c->services[service];

    last->wanted_us = since_us;
    return last->whole_begun_us >= since_us && last->whole_ended_us >= last->whole_begun_us;
}

struct checks *checks_create(const struct checks_config *config)
{
    struct checks *c = memory_zeroed(sizeof *c);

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
        step_cancel(&c->attempt); /* on_ended continues */
    else
        on_ended(c);
}
