/* Happy path: a minute without a leader -> an alert for each receiver -> it is sent, and repeated -> a leader is known -> the alert is resolved and forgotten. */
#include "action/no_leader.h"

#include <inttypes.h>
#include <stdlib.h>

#include "action/message.h"
#include "action/step.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"
#include "io/log.h"

#define PATIENCE_MS 60000 /* an election takes seconds, and a restart of all nodes little more */
#define SEND_MS 30000u
#define RETRY_MS 30000u
#define ALERTS_MAX ALLOWED_SECRETS_MAX

struct alert { /* at one receiver, for all services that name it */
    struct no_leader *owner;
    struct message_sending *sending;
    struct receiver receiver;
    char service[NAME_MAX_BYTES]; /* the first of them */
    int64_t began_ms;             /* wall clock; 0: this place is free */
    int64_t next_us;
    uint32_t every_ms, taken_count;
    bool resolves; /* of the last message */
};

struct no_leader {
    struct http_client *http;
    const struct allowed *allowed;
    const struct holder *holder;
    int64_t now_us;   /* of the last look */
    int64_t since_us; /* when `knows_leader` changed; 0: there was no look yet */
    bool knows_leader;
    unsigned sending_count;
    void (*closed)(void *ctx); /* NULL: not closing */
    void *closed_ctx;
    struct alert alerts[ALERTS_MAX];
};

struct no_leader *no_leader_create(struct http_client *http, const struct allowed *allowed, const struct holder *holder)
{
    struct no_leader *n = memory_zeroed(sizeof *n);

    n->http = http;
    n->allowed = allowed;
    n->holder = holder;
    return n;
}

/* --- who is told --- */

static bool same_people(const struct receiver *a, const struct receiver *b)
{
    bool same = text_equal(a->to, b->to) && a->kind == b->kind && a->recipient_count == b->recipient_count;

    for (unsigned i = 0; same && i < a->recipient_count; i++)
        same = text_equal(a->recipients[i], b->recipients[i]);
    return same;
}

static void open_alert(struct no_leader *n, const char *service, const struct notify_config *config, int64_t lasted_ms)
{
    struct alert *place = NULL;

    for (struct alert *a = n->alerts; a < n->alerts + ALERTS_MAX; a++) {
        if (a->began_ms == 0)
            place = a;
        else if (same_people(&a->receiver, &config->receiver))
            return;
    }
    if (place == NULL)
        return; /* enough people are told */
    *place = (struct alert){
        .owner = n, .receiver = config->receiver, .began_ms = clock_wall_ms() - lasted_ms, .every_ms = config->every_ms
    };
    text_set(place->service, sizeof place->service, "%s", service);
}

/* The service may be well, so customers must not hear of this. A chat or mail with a text of its own may reach them. */
static bool reaches_engineers(const struct notify_config *config)
{
    return config->receiver.kind == RECEIVER_PAGERDUTY ||
           (config->receiver.kind != RECEIVER_STATUSPAGE && config->text[0] == '\0');
}

static bool needs_leader(const struct no_leader *n, const struct state *s, const struct service *svc)
{
    return svc->present && (service_enforced(svc) || n->holder->services[svc - s->services].bypass_withheld);
}

static void open_alerts(struct no_leader *n, const struct state *s, int64_t lasted_ms)
{
    for (const struct service *svc = s->services; svc < s->services + s->service_end; svc++)
        for (unsigned i = 0; needs_leader(n, s, svc) && i < svc->config.notify_count; i++)
            if (reaches_engineers(&svc->config.notify[i]) && lasted_ms >= svc->config.notify[i].after_ms)
                open_alert(n, svc->config.name, &svc->config.notify[i], lasted_ms);
}

/* --- sending --- */

/* The title holds the time. A restart leaves an alert open, and PagerDuty would wake nobody for another one with the same title. */
static void write_message(const struct alert *a, const char *node, struct message *out)
{
    char since[MESSAGE_TIME_MAX_BYTES];

    *out = (struct message){ .receiver = a->receiver, .resolves = a->resolves };
    text_set(out->service, sizeof out->service, "%s", a->service);
    text_set(out->incident, sizeof out->incident, "Coordinator %s has known no leader since %s", node,
             message_time(since, a->began_ms));
    text_set(out->subject, sizeof out->subject, "Coordinator %s knows %s", node,
             a->resolves ? "a leader again" : "no leader");
    text_set(out->id, sizeof out->id, "%" PRId64 ".%" PRIu32 "%s.%s.%u", a->began_ms, a->taken_count,
             a->resolves ? ".resolved" : "", node, (unsigned)(a - a->owner->alerts));
    if (a->resolves)
        text_set(out->text, sizeof out->text, "%s.", out->subject);
    else
        text_set(out->text, sizeof out->text,
                 "%s. Either it is cut off, or too few coordinators are left. If too few are left, %s and the "
                 "cluster's other services may take no writes, nothing fails over, and no outage is reported. "
                 "To find out: coordctl status, at each node.",
                 out->incident, a->service);
}

static void close_when_idle(struct no_leader *n)
{
    if (n->closed == NULL || n->sending_count > 0)
        return;
    n->closed(n->closed_ctx);
    free(n);
}

static void on_sent(void *ctx, struct message_result result, const struct error *err)
{
    struct alert *a = ctx;
    struct no_leader *n = a->owner;

    a->sending = NULL;
    n->sending_count--;
    if (err != NULL) {
        log_event(LOG_LEVEL_ERROR, "no_leader_untold", "to=%s error=%s", a->receiver.to, err->text);
        a->next_us = n->now_us + (RETRY_MS + result.rest_ms) * INT64_C(1000);
    } else {
        log_event(LOG_LEVEL_INFO, "no_leader_told", "to=%s resolved=%s left_out=%s", a->receiver.to,
                  a->resolves ? "yes" : "no", result.left_out);
        a->next_us = a->every_ms != 0 ? n->now_us + a->every_ms * INT64_C(1000) : INT64_MAX;
        a->taken_count++;
    }
    if (a->resolves && (err == NULL || (n->now_us - n->since_us) / 1000 > OUTAGE_STALE_MS))
        a->began_ms = 0;
    close_when_idle(n);
}

static void send_if_due(struct no_leader *n, struct alert *a, const char *node)
{
    struct error err = ERROR_NONE;
    struct message message;

    if (a->began_ms == 0 || a->sending != NULL || (a->resolves == n->knows_leader && n->now_us < a->next_us))
        return;
    a->resolves = n->knows_leader; /* also after a failure: the receiver may have taken that message */
    write_message(a, node, &message);
    n->sending_count++;
    a->sending = message_begin(n->http, n->allowed, &message, SEND_MS, on_sent, a, &err);
    if (a->sending == NULL)
        on_sent(a, (struct message_result){ "", 0 }, &err);
}

void no_leader_look(struct no_leader *n, const struct state *s, const char *node, bool knows_leader, int64_t now_us)
{
    int64_t lasted_ms;

    if (n->since_us == 0 || knows_leader != n->knows_leader)
        n->since_us = now_us;
    n->knows_leader = knows_leader;
    n->now_us = now_us;
    lasted_ms = (now_us - n->since_us) / 1000;
    if (!knows_leader && lasted_ms < PATIENCE_MS)
        return;
    if (!knows_leader)
        open_alerts(n, s, lasted_ms);
    for (unsigned i = 0; i < ALERTS_MAX; i++)
        send_if_due(n, &n->alerts[i], node);
}

void no_leader_close(struct no_leader *n, void (*closed)(void *ctx), void *ctx)
{
    for (unsigned i = 0; i < ALERTS_MAX; i++)
        if (n->alerts[i].sending != NULL)
            message_cancel(n->alerts[i].sending);
    n->closed = closed;
    n->closed_ctx = ctx;
    close_when_idle(n);
}
