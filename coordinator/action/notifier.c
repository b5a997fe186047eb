#include "action/notifier.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "action/message.h"
#include "action/step.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "core/estimate.h"
#include "io/clock.h"

#define LOOK_MS 250
#define SEND_MS 30000u
#define SENDING_MAX 8 /* for each receiver: a lost site may have hundreds of services */
#define PAUSE_US INT64_C(1000000)
#define DOUBLINGS_MAX 6u      /* of the pause after a failure */
#define TRIES_ALONE 4u        /* then another node should try */
#define STATUS_MAX_BYTES 1200 /* a summary and its way out, whose end is the command */

#define OWN_TEXT "{service} is disrupted since {since}: {status}"
#define OWN_RESOLVED "{service} is served from {site}. The disruption began at {since} and lasted {duration}: {cause}."

struct line { /* to one receiver of one service */
    struct notifier *notifier;
    struct message_sending *sending;
    struct command_notified news; /* of the last message; the state may not show it yet */
    unsigned place, failures;
    int64_t next_us;
    int64_t rests_us; /* the receiver gets no message of any service until then */
};

struct notifier {
    struct notifier_config config;
    uv_timer_t timer;
    unsigned sending_count;
    unsigned turn;             /* counts the looks */
    void (*closed)(void *ctx); /* NULL: not closing */
    void *closed_ctx;
    struct line lines[SERVICES_MAX][NOTIFY_MAX];
};

static void write_message(const struct notifier *n, const struct line *line, int64_t now_ms, struct message *out)
{
    const struct state *s = n->config.state(n->config.ctx);
    const struct service *svc = &s->services[line->news.service];
    const struct notify_config *config = &svc->config.notify[line->place];
    const bool over = !svc->outage.lasts;
    const char *text = over ? config->resolved : config->text;
    const int64_t at_ms = over ? svc->outage.ended_ms : now_ms;
    const struct estimate end = estimate_of_outage(s, svc, now_ms);
    const struct operation *move = outage_stuck_move(s, svc);
    char times[4][MESSAGE_TIME_MAX_BYTES], span[TEXT_SPAN_MAX_BYTES], cause[DETAIL_MAX_BYTES], status[STATUS_MAX_BYTES];
    const char *const values[WORD_COUNT] = {
        [WORD_SERVICE] = svc->config.name,
        [WORD_SITE] = state_site_name(s, svc->primary),
        [WORD_SINCE] = message_time(times[0], svc->outage.began_ms),
        [WORD_TIME] = message_time(times[1], at_ms),
        [WORD_DURATION] = text_span(span, at_ms - svc->outage.began_ms),
        [WORD_CAUSE] = cause,
        [WORD_ETA] =
            end.known && !end.overdue && svc->operation.state == OPERATION_PROMOTED && outage_question(svc) == 0
                ? message_time(times[2], now_ms + end.left_ms + 59999)
                : "not known yet",
        [WORD_NEXT_UPDATE] =
            config->every_ms != 0 ? message_time(times[3], now_ms + config->every_ms) : "when it is over",
        [WORD_STATUS] = status,
    };

    if (move != NULL)
        text_set(cause, sizeof cause, "the move to %s did not finish in time", state_site_name(s, move->to));
    else
        text_set(cause, sizeof cause, "the database at %s was not available", state_site_name(s, svc->outage.site));
    n->config.say_status(n->config.ctx, line->news.service, status, sizeof status);
    for (char *c = status;
         (c = strpbrk(c, "<>")) != NULL;) /* a program's output must not become a link or <!channel> in a chat */
        *c = *c == '<' ? '(' : ')';
    *out = (struct message){ .receiver = config->receiver, .resolves = over };
    (void)text_fill(text[0] != '\0' ? text
                    : over          ? OWN_RESOLVED
                                    : OWN_TEXT,
                    outage_words, values, out->text, sizeof out->text, NULL);
    text_set(out->service, sizeof out->service, "%s", svc->config.name);
    text_set(out->incident, sizeof out->incident, "Service disruption: %s", svc->config.name);
    text_set(out->subject, sizeof out->subject, "Service %s: %s", over ? "restored" : "disruption", svc->config.name);
    /* The receiver may have taken an earlier try, and would drop one under the same id that asks for a person. */
    text_set(out->id, sizeof out->id, "%" PRId64 ".%" PRIu32, svc->outage.began_ms, line->news.told.count);
    if (!over && text[0] == '\0' && line->news.told.question != 0)
        text_add(out->id, sizeof out->id, ".%" PRIx64, line->news.told.question);
    text_add(out->id, sizeof out->id, "%s.%s.%s", over ? ".resolved" : "", config->receiver.to, svc->config.name);
}

static void record(const struct line *line)
{
    struct command c;

    command_clear(&c, COMMAND_NOTIFIED);
    c.notified = line->news;
    line->notifier->config.submit(line->notifier->config.ctx, &c);
}

static void on_closed(uv_handle_t *timer)
{
    struct notifier *n = timer->data;

    n->closed(n->closed_ctx);
    free(n);
}

static void close_when_idle(struct notifier *n)
{
    if (n->sending_count == 0) /* else on_sent continues */
        uv_close((uv_handle_t *)&n->timer, on_closed);
}

static void on_sent(void *ctx, struct message_result result, const struct error *err)
{
    struct line *line = ctx;

    line->sending = NULL;
    line->rests_us = clock_now_us() + result.rest_ms * INT64_C(1000);
    line->notifier->sending_count--;
    if (line->notifier->closed != NULL) {
        close_when_idle(line->notifier);
        return;
    }
    if (err != NULL && err->status == STATUS_CANCELED)
        return; /* the next leader sends what is due */
    line->news.taken = err == NULL;
    line->failures = err == NULL ? 0 : line->failures + 1;
    line->next_us = clock_now_us() + (PAUSE_US << (line->failures < DOUBLINGS_MAX ? line->failures : DOUBLINGS_MAX));
    text_set(line->news.failure, sizeof line->news.failure, "%s", err != NULL ? err->text : result.left_out);
    if ((line->failures & (line->failures - 1)) == 0) /* a success, and failures 1, 2, 4, 8 ... */
        record(line);
    if (err != NULL && err->status != STATUS_FULL && line->failures >= TRIES_ALONE &&
        line->news.told.notice != NOTICE_RESOLVED && line->notifier->config.undelivered != NULL)
        line->notifier->config.undelivered(line->notifier->config.ctx);
}

/* Statuspage's open incidents are read page by page. If another message resolved one meanwhile, ours could move to a page that was read already. */
static bool is_busy(const struct notifier *n, const struct receiver *receiver)
{
    unsigned count = 0, most = receiver->kind == RECEIVER_STATUSPAGE ? 1 : SENDING_MAX;
    int64_t now_us = clock_now_us();

    for (unsigned i = 0; i < SERVICES_MAX && count < most; i++)
        for (const struct line *line = n->lines[i]; line < n->lines[i] + NOTIFY_MAX; line++)
            if ((line->sending != NULL || now_us < line->rests_us) && text_equal(line->news.to, receiver->to))
                count += line->sending != NULL ? 1 : most;
    return count >= most;
}

static void look_at(struct notifier *n, const struct service *svc, service_id service, unsigned place, int64_t now_ms)
{
    struct line *line = &n->lines[service][place];
    const char *to = svc->config.notify[place].receiver.to;
    const struct told next = { .outage = svc->outage.id,
                               .question = outage_question(svc),
                               .count = svc->outage.told[place].count + 1,
                               .notice = outage_due(svc, place, now_ms) };
    struct error err = ERROR_NONE;
    struct message message;

    if (line->sending != NULL && !text_equal(line->news.to, to))
        message_cancel(line->sending); /* if its receiver has only moved, it is sent from the new place */
    /* A new outage waits for no old pause, and nor does a receiver that apply has put in this place. */
    if (line->failures > 0 && (line->news.told.outage != next.outage || !text_equal(line->news.to, to))) {
        line->failures = 0;
        line->next_us = 0;
    }
    if (line->sending != NULL || clock_now_us() < line->next_us)
        return;
    line->news.taken = line->news.taken && line->news.told.count == next.count && text_equal(line->news.to, to);
    if (line->news.taken) { /* sent, but its log entry was lost */
        line->next_us = clock_now_us() + PAUSE_US;
        record(line);
        return;
    }
    if (next.notice == NOTICE_NONE || is_busy(n, &svc->config.notify[place].receiver))
        return;
    *line = (struct line){
        .notifier = n, .news = { .told = next, .service = service }, .place = place, .failures = line->failures
    };
    text_set(line->news.to, sizeof line->news.to, "%s", to);
    write_message(n, line, now_ms, &message);
    n->sending_count++;
    line->sending = message_begin(n->config.http, n->config.allowed, &message, SEND_MS, on_sent, line, &err);
    if (line->sending == NULL)
        on_sent(line, (struct message_result){ "", 0 }, &err);
}

/* Cancels the messages whose place `s` does not have any more; all, if `s` is NULL. */
static void cancel_unlisted(struct notifier *n, const struct state *s)
{
    for (unsigned i = 0; n->sending_count > 0 && i < SERVICES_MAX; i++)
        for (unsigned k = s != NULL ? s->services[i].config.notify_count : 0; k < NOTIFY_MAX; k++)
            if (n->lines[i][k].sending != NULL)
                message_cancel(n->lines[i][k].sending);
}

static void on_timer(uv_timer_t *timer)
{
    struct notifier *n = timer->data;
    const struct state *s = n->config.state(n->config.ctx);
    int64_t now_ms;

    if (!n->config.leads(n->config.ctx, &now_ms)) {
        cancel_unlisted(
            n, NULL); /* a late message could follow the next leader's "resolved", and open the incident again */
        return;
    }
    cancel_unlisted(n, s); /* likewise, if its receiver has moved up and is told from there */
    /* Each service is first in turn. At a slow receiver the updates of the first few would leave no time for the others. */
    for (unsigned i = 0; i < s->service_end; i++) {
        service_id service = (service_id)((n->turn + i) % s->service_end);
        const struct service *svc = &s->services[service];

        for (unsigned k = 0; svc->outage.id != 0 && k < svc->config.notify_count; k++)
            look_at(n, svc, service, k, now_ms);
    }
    n->turn++;
}

struct notifier *notifier_create(const struct notifier_config *config)
{
    struct notifier *n = memory_zeroed(sizeof *n);

    n->config = *config;
    n->timer.data = n;
    ASSERT(uv_timer_init(http_client_loop(config->http), &n->timer) == 0);
    ASSERT(uv_timer_start(&n->timer, on_timer, LOOK_MS, LOOK_MS) == 0);
    return n;
}

void notifier_close(struct notifier *n, void (*closed)(void *ctx), void *ctx)
{
    n->closed = closed;
    n->closed_ctx = ctx;
    (void)uv_timer_stop(&n->timer);
    close_when_idle(n);
    cancel_unlisted(n, NULL);
}
