#include "ctl/ctl.h"

#include "base/field.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"
#include "io/http_call.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define LINE_MAX_BYTES 4096
#define LOOK_MS 3000 /* between two questions whether the node is in touch, and for the answer */

static void print_event(const struct ctl *ctl, const struct json_t *event)
{
    bool alarm = ctl_is(event, "event", "alarm");

    ctl_print(ctl, "%s  %s%-11s %s%s\n", ctl_time(json_look_int(event, "at_ms", 0), true).text,
              alarm ? ctl_color_on(ctl, CTL_RED) : "", ctl_word(event, "event"), ctl_word(event, "text"),
              alarm ? ctl_color_off(ctl) : "");
}

struct streaming {
    const struct ctl *ctl;
    const struct http_call_request *request;
    int64_t look_us; /* when the node is asked next */
    bool stale;
    char line[LINE_MAX_BYTES];
    size_t used;
};

/* One JSON object per line; a line longer than ours could only be a defect of the node, and is passed over. */
static bool on_data(void *ctx, const char *data, size_t length)
{
    struct streaming *s = ctx;

    for (size_t i = 0; i < length; i++) {
        struct error err = ERROR_NONE;
        struct json_t *event;

        if (data[i] != '\n') {
            if (s->used < sizeof s->line)
                s->line[s->used++] = data[i];
            continue;
        }
        event = s->used < sizeof s->line ? json_read(s->line, s->used, &err) : NULL;
        s->used = 0;
        if (event == NULL)
            continue;
        json_clean(event, false);
        ctl_print_answer(s->ctl, event, print_event);
        json_free(event);
    }
    return fflush(s->ctl->out) == 0;
}

/* The stream of a node that is cut off or hangs looks like that of a quiet night. */
static void on_wait(void *ctx)
{
    struct streaming *s = ctx;
    struct http_call_request health = { .socket_path = s->request->socket_path,
                                        .server = s->request->server,
                                        .tls = s->request->tls,
                                        .method = "GET",
                                        .target = "/healthz",
                                        .timeout_ms = LOOK_MS };
    struct http_call_answer answer = { .code = 0 };
    struct error err = ERROR_NONE;
    bool stale;

    if (clock_now_us() < s->look_us)
        return;
    stale = http_call(&health, &answer, &err) != STATUS_OK || answer.code == 503;
    if (stale && !s->stale)
        (void)fprintf(s->ctl->err, "coordctl: events may be missing from here on: the node %s. Ask another node\n",
                      answer.code == 503 ? "has no leader, or is behind it" : "does not answer");
    if (!stale && s->stale)
        (void)fprintf(s->ctl->err, "coordctl: the node is up to date again\n");
    http_call_answer_free(&answer);
    s->stale = stale;
    s->look_us = clock_now_us() + LOOK_MS * INT64_C(1000);
}

static int follow(const struct ctl *ctl, const char *target)
{
    struct streaming *s = memory_zeroed(sizeof *s);
    struct http_call_request request = {
        .method = "GET", .target = target, .on_data = on_data, .on_wait = on_wait, .ctx = s
    };
    struct http_call_answer answer;
    struct error err = ERROR_NONE;
    int exit_code = CTL_OK;

    s->ctl = ctl;
    s->request = &request;
    s->look_us = clock_now_us() + LOOK_MS * INT64_C(1000);
    if (ctl_request(ctl, &request, &answer, &err) != STATUS_OK) {
        bool lost = err.status == STATUS_UNKNOWN; /* the stream broke; a read has no outcome to doubt */
        exit_code = ctl_fail(ctl, lost ? STATUS_UNREACHABLE : err.status,
                             lost ? "coordctl events -f at another node, or here when coordd runs again"
                                  : ctl_contact_fix(ctl, err.status),
                             "%s", err.text);
    } else if (answer.code / 100 != 2) {
        exit_code = ctl_say_refusal(ctl, &answer);
    }
    http_call_answer_free(&answer);
    free(s);
    return exit_code;
}

/* "&since=NUMBER" or "&span_ms=...", as --since says it. */
static bool since_parameter(const char *since, char out[64])
{
    size_t digits = strspn(since, "0123456789");
    int64_t span_ms;

    if (digits > 0 && digits <= 20 && since[digits] == '\0')
        text_set(out, 64, "&since=%s", since);
    else if (field_number(FIELD_DURATION, since, &span_ms))
        text_set(out, 64, "&span_ms=%" PRId64, span_ms);
    else
        return false;
    return true;
}

static void print_events(const struct ctl *ctl, const struct json_t *answer)
{
    const struct json_t *events = json_look(answer, "events");

    for (size_t i = 0; i < json_item_count(events); i++)
        print_event(ctl, json_item(events, i));
}

int ctl_events(const struct ctl *ctl)
{
    const char *service = ctl->service;
    char encoded[128] = "", since[64] = "", lines[64] = "", target[400];

    if (service != NULL && !http_encode(service, encoded, sizeof encoded))
        return ctl_usage(ctl, "events: the name is too long");
    if (ctl->since != NULL && !since_parameter(ctl->since, since))
        return ctl_usage(ctl, "events: --since: expected how long ago (10m) or the number of an event, got '%s'",
                         ctl->since);
    if (ctl->lines != NULL &&
        (strspn(ctl->lines, "0123456789") != strlen(ctl->lines) || strlen(ctl->lines) > 9 || ctl->lines[0] == '\0'))
        return ctl_usage(ctl, "events: -n: expected a number, got '%s'", ctl->lines);
    if (ctl->lines != NULL)
        text_set(lines, sizeof lines, "&last=%s", ctl->lines);
    text_set(target, sizeof target, "/v1/events?follow=%d%s%s%s%s", ctl->follow ? 1 : 0,
             service != NULL ? "&service=" : "", encoded, since, lines);
    if (ctl->follow)
        return follow(ctl, target);
    return ctl_show(ctl, target, NULL, print_events);
}

static void print_incidents(const struct ctl *ctl, const struct json_t *answer)
{
    static const char *const headings[] = { "ID", "STARTED", "KIND", "SERVICE", "FROM", "TO", "STATE", "TOOK", "BY" };
    const struct json_t *incidents = json_look(answer, "incidents");
    struct ctl_table *table;

    if (json_item_count(incidents) == 0) {
        ctl_print(ctl, "no incidents\n");
        return;
    }
    table = ctl_table_create(headings, 9);
    for (size_t i = 0; i < json_item_count(incidents); i++) {
        const struct json_t *one = json_item(incidents, i);
        int64_t started = ctl_number(one, "started_ms", 0), ended = ctl_number(one, "ended_ms", 0);

        ctl_table_row(table, (const char *const[]){
                                 ctl_digits(one, "id").text, ctl_time(started, true).text, json_look_text(one, "kind"),
                                 json_look_text(one, "service"), json_look_text(one, "from"), json_look_text(one, "to"),
                                 json_look_bool(one, "gave_way") ? "given up" : json_look_text(one, "state"),
                                 ended > 0 ? ctl_span(ended - started).text : NULL, json_look_text(one, "by") });
    }
    ctl_table_print(table, ctl, 0);
}

int ctl_incidents(const struct ctl *ctl)
{
    const char *service = ctl->service;
    char encoded[128] = "";

    if (service != NULL && !http_encode(service, encoded, sizeof encoded))
        return ctl_usage(ctl, "incidents: the name is too long");
    return ctl_show(ctl, ctl_format("/v1/incidents%s%s", service != NULL ? "?service=" : "", encoded).text, NULL,
                    print_incidents);
}
