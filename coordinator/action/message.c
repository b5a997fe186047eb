#include "action/message.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "action/step.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"
#include "io/json.h"

#define SECRET_MAX_BYTES 600
#define INCIDENTS_PER_PAGE 25 /* at first */
#define FEWER_INCIDENTS 5     /* by this factor, if the answer does not fit */
/* Statuspage takes 60 requests of a key in any minute (its API reference, "Rate Limiting"). */
#define STATUSPAGE_REQUEST_MS 1000u
#define THROTTLED_MS 5000u
#define PAGERDUTY_SUMMARY_MAX_BYTES 1000

struct message_sending {
    struct message message;
    struct http_client *client;
    struct http *http;
    char url[SECRET_MAX_BYTES];
    const char *key; /* behind the end of `url` */
    int64_t t0_us;
    uint32_t timeout_ms;
    unsigned page; /* of Statuspage's open incidents, from 1 */
    unsigned per_page;
    unsigned requests;
    bool reads_again;
    bool cancelled;
    message_cb done;
    void *ctx;
};

static struct tm utc_of(int64_t at_ms)
{
    time_t at = (time_t)(at_ms / 1000);
    struct tm utc = { .tm_mday = 1 };

    (void)gmtime_r(&at, &utc); /* fails in the year 2147485547 */
    return utc;
}

const char *message_time(char out[MESSAGE_TIME_MAX_BYTES], int64_t at_ms)
{
    const struct tm utc = utc_of(at_ms);

    (void)strftime(out, MESSAGE_TIME_MAX_BYTES, "%Y-%m-%d %H:%M UTC", &utc);
    return out;
}

static void destroy(struct message_sending *m)
{
    explicit_bzero(m, sizeof *m);
    free(m);
}

static bool is_throttle(int code)
{
    return code == 429 || code == 420; /* the second is Statuspage's */
}

/* For a check any answer is enough, except one of Statuspage that every message would get: a redirect, a wrong key or page. */
static bool is_refusal(const struct message *message, int code)
{
    if (message->only_checks)
        return message->receiver.kind == RECEIVER_STATUSPAGE && code >= 300 && code < 500 && !is_throttle(code);
    return code / 100 != 2;
}

/* The body of a refusal is not passed on: it may repeat the key. */
static void on_answer(void *ctx, const struct http_response *response, const struct error *err)
{
    struct message_sending *m = ctx;
    struct error refused = ERROR_NONE;
    message_cb done = m->done;
    void *done_ctx = m->ctx;
    bool throttled = err == NULL && is_throttle(response->status_code);
    struct message_result result = { response != NULL ? response->left_out : "", throttled ? THROTTLED_MS : 0 };

    if (throttled && response->retry_after_ms > result.rest_ms)
        result.rest_ms = response->retry_after_ms;
    if (m->message.receiver.kind == RECEIVER_STATUSPAGE)
        result.rest_ms += m->requests * STATUSPAGE_REQUEST_MS;
    if (err == NULL && is_refusal(&m->message, response->status_code))
        error_set(&refused, throttled ? STATUS_FULL : STATUS_REFUSED, "status %d", response->status_code);
    destroy(m);
    done(done_ctx, result, err != NULL ? err : error_or_null(&refused));
}

/* Takes `object`, which may be NULL. */
static void ask(struct message_sending *m, const char *method, const char *path, struct json_t *object, http_cb then)
{
    char url[2 * SECRET_MAX_BYTES], proof[2 * SECRET_MAX_BYTES] = "", hmac[SIGV4_HMAC_BYTES];
    const char *headers[] = { "Content-Type: application/json", NULL, NULL };
    char *body = object != NULL ? json_print(object) : NULL;
    const struct http_request request = { .method = method,
                                          .url = url,
                                          .secret_path = true,
                                          .only_greets = text_equal(method, "HEAD"),
                                          .fresh_connection = object != NULL, /* or libcurl might send it twice */
                                          .headers = headers,
                                          .body = body,
                                          .body_bytes = body != NULL ? strlen(body) : 0,
                                          .timeout_ms = (uint32_t)clock_left_ms(m->t0_us, m->timeout_ms) + 1,
                                          .response_bytes_max = HTTP_BODY_MAX };

    text_set(url, sizeof url, "%s%s", m->url, path);
    if (m->message.receiver.kind == RECEIVER_STATUSPAGE)
        text_set(proof, sizeof proof, "Authorization: OAuth %s", m->key);
    if (m->message.receiver.kind == RECEIVER_WEBHOOK && body != NULL) {
        sigv4_hmac(m->key, body, hmac);
        text_set(proof, sizeof proof, "X-Coord-Signature-256: sha256=%s", hmac);
    }
    headers[1] = proof[0] != '\0' ? proof : NULL;
    m->requests++;
    m->http = http_begin(m->client, &request, then, m);
    explicit_bzero(url, sizeof url);
    explicit_bzero(proof, sizeof proof);
    json_free(object);
    free(body);
}

static void send_to_hook(struct message_sending *m)
{
    struct json_t *o = json_make_object();

    json_put_text(o, "text", m->message.text);
    if (m->message.receiver.kind == RECEIVER_WEBHOOK) {
        json_put_text(o, "id", m->message.id);
        json_put_text(o, "service", m->message.service);
        json_put_text(o, "incident", m->message.incident);
        json_put_bool(o, "resolved", m->message.resolves);
        json_put_int(o, "sent_ms", clock_wall_ms());
    }
    ask(m, "POST", "", o, on_answer);
}

/* Events API v2: a trigger with the key of an open alert is added to that alert. */
static void send_to_pagerduty(struct message_sending *m)
{
    struct json_t *o = json_make_object(), *payload = json_make_object();
    char summary[PAGERDUTY_SUMMARY_MAX_BYTES];

    text_set(summary, sizeof summary, "%s", m->message.text);
    json_put_text(payload, "summary", summary);
    json_put_text(payload, "source", m->message.service);
    json_put_text(payload, "severity", "critical");
    json_put_text(o, "routing_key", m->key);
    json_put_text(o, "event_action", m->message.resolves ? "resolve" : "trigger");
    json_put_text(o, "dedup_key", m->message.incident);
    json_put(o, "payload", payload);
    ask(m, "POST", "", o, on_answer);
}

/* `id` NULL: a new incident. An update leaves the status as people have set it. */
static void write_incident(struct message_sending *m, const char *id, http_cb then)
{
    const struct message *message = &m->message;
    struct json_t *o = json_make_object(), *incident = json_make_object();
    char path[100];

    json_put_text(incident, "name", message->incident);
    json_put_text(incident, "body", message->text);
    if (id == NULL || message->resolves)
        json_put_text(incident, "status", message->resolves ? "resolved" : "identified");
    if (message->receiver.component[0] != '\0') {
        struct json_t *ids = json_make_array(), *states = json_make_object();

        json_append_text(ids, message->receiver.component);
        json_put_text(states, message->receiver.component, message->resolves ? "operational" : "major_outage");
        json_put(incident, "component_ids", ids);
        json_put(incident, "components", states);
    }
    json_put(o, "incident", incident);
    text_set(path, sizeof path, "/incidents%s%s", id != NULL ? "/" : "", id != NULL ? id : "");
    ask(m, id != NULL ? "PATCH" : "POST", path, o, then);
}

static void ask_next_page(struct message_sending *m, http_cb then)
{
    char path[80];

    text_set(path, sizeof path, "/incidents/unresolved?page=%u&per_page=%u", ++m->page, m->per_page);
    ask(m, "GET", path, NULL, then);
}

static void on_unresolved(void *ctx, const struct http_response *response, const struct error *err);

/* If somebody has resolved another incident between two pages, ours has moved to a page that was read already. */
static void read_again(struct message_sending *m)
{
    m->reads_again = true;
    m->page = 0;
    ask_next_page(m, on_unresolved);
}

/* Statuspage may have taken a first try only after the second had looked for it. Then two incidents are open, and each must be resolved. */
static void on_twin_resolved(void *ctx, const struct http_response *response, const struct error *err)
{
    struct message_sending *m = ctx;

    if (err != NULL || response->status_code / 100 != 2)
        on_answer(m, response, err);
    else if (m->cancelled)
        on_answer(m, NULL, &(struct error){ STATUS_CANCELED, "canceled" });
    else
        read_again(m);
}

/* Each incident carries all its updates, so the list grows for as long as an outage lasts. */
static void read_fewer(struct message_sending *m)
{
    m->per_page /= FEWER_INCIDENTS;
    m->page = 0;
    ask_next_page(m, on_unresolved);
}

static const char *why_unread(const struct message_sending *m, const struct http_response *response)
{
    return m->cancelled         ? "canceled"
           : response->body_cut ? "one of its open incidents has too many updates to be read: resolve that one by hand"
                                : "its list of incidents is no JSON";
}

/* Statuspage has no deduplication key, so the open incident is found by its title. */
static void on_unresolved(void *ctx, const struct http_response *response, const struct error *err)
{
    struct message_sending *m = ctx;
    struct error failed = ERROR_NONE;
    struct json_t *list;
    const char *id = NULL;
    unsigned found = 0;

    if (err != NULL || response->status_code / 100 != 2) {
        on_answer(m, response, err);
        return;
    }
    if (response->body_cut && m->per_page > 1 && !m->cancelled) {
        read_fewer(m);
        return;
    }
    list = json_read(response->body, response->body_bytes, NULL);
    for (size_t i = 0; i < json_item_count(list); i++) {
        const char *name = json_look_text(json_item(list, i), "name");

        if (name != NULL && text_equal(name, m->message.incident)) {
            id = json_look_text(json_item(list, i), "id");
            found++;
        }
    }
    if (list == NULL || m->cancelled)
        error_set(&failed, STATUS_FAILED, "%s", why_unread(m, response));
    if (failed.status != STATUS_OK || m->message.only_checks)
        on_answer(m, response, error_or_null(&failed));
    else if (id == NULL && json_item_count(list) == m->per_page)
        ask_next_page(m, on_unresolved);
    else if (id == NULL && m->message.resolves && m->page > 1 && !m->reads_again)
        read_again(m);
    else if (id == NULL && m->message.resolves)
        on_answer(m, response, NULL);
    else
        write_incident(m, id, found > 1 && m->message.resolves ? on_twin_resolved : on_answer);
    json_free(list);
}

#define MAIL_LINE_MAX_BYTES 990 /* RFC 5321 allows 998, and a leading dot is doubled */

/* A strict server refuses a longer line at every try. */
static void break_long_lines(char *text)
{
    while (*text != '\0') {
        size_t length = strcspn(text, "\n");
        char *blank = length > MAIL_LINE_MAX_BYTES ? memrchr(text, ' ', MAIL_LINE_MAX_BYTES) : NULL;

        if (blank != NULL)
            *blank = '\n';
        text = blank != NULL ? blank + 1 : text + length + (text[length] != '\0');
    }
}

/* A mail that is sent again has the same Message-ID, so many servers show it only once. */
static void send_mail(struct message_sending *m)
{
    const struct receiver *r = &m->message.receiver;
    const char *to[RECIPIENTS_MAX + 1] = { NULL };
    const struct http_mail mail = { .from = r->from, .to = to };
    struct http_request request = { .method = "MAIL",
                                    .url = m->url,
                                    .secret_path = true,
                                    .mail = &mail,
                                    .only_greets = m->message.only_checks,
                                    .fresh_connection = true,
                                    .timeout_ms = m->timeout_ms };
    char body[2 * sizeof m->message.text], date[MESSAGE_TIME_MAX_BYTES];
    const struct tm utc = utc_of(clock_wall_ms());

    (void)strftime(date, sizeof date, "%a, %d %b %Y %H:%M:%S +0000", &utc);
    text_set(body, sizeof body, "Date: %s\nFrom: <%s>\nTo: ", date, r->from);
    for (unsigned i = 0; i < r->recipient_count; i++) {
        to[i] = r->recipients[i];
        text_add(body, sizeof body, "%s<%s>", i > 0 ? ", " : "", to[i]);
    }
    text_add(body, sizeof body,
             "\nSubject: %s\nMessage-ID: <%s.%s>\nMIME-Version: 1.0\nContent-Type: text/plain; "
             "charset=utf-8\nContent-Transfer-Encoding: 8bit\nAuto-Submitted: auto-generated\n\n%s\n",
             m->message.subject, m->message.id, r->from, m->message.text);
    text_clean(body, strlen(body), true); /* some servers take CR . CR for the end of the mail */
    break_long_lines(strstr(body, "\n\n"));
    request.body = body;
    request.body_bytes = strlen(body);
    m->http = http_begin(m->client, &request, on_answer, m);
}

static enum status read_secret(struct message_sending *m, const struct allowed *allowed, struct error *err)
{
    const struct receiver *r = &m->message.receiver;
    char *end;

    if (step_secret(allowed, r->to, NULL, m->url, sizeof m->url, err) != STATUS_OK)
        return err->status;
    for (end = m->url + strlen(m->url); end > m->url && (end[-1] == ' ' || end[-1] == '\t'); end--)
        end[-1] = '\0';
    end = m->url + strcspn(m->url, " ");
    m->key = end + strspn(end, " ");
    *end = '\0';
    if ((m->key[0] == '\0') != (r->kind == RECEIVER_PLAIN))
        return error_set(err, STATUS_INVALID, "the file of %s must hold %s for `kind: %s`", r->to,
                         r->kind == RECEIVER_PLAIN ? "a URL alone" : "a URL, a blank and the key",
                         receiver_kind_words[r->kind]);
    return STATUS_OK;
}

struct message_sending *message_begin(struct http_client *http, const struct allowed *allowed,
                                      const struct message *message, uint32_t timeout_ms, message_cb done, void *ctx,
                                      struct error *err)
{
    struct message_sending *m = memory_zeroed(sizeof *m);

    *m = (struct message_sending){ .message = *message,
                                   .client = http,
                                   .t0_us = clock_now_us(),
                                   .timeout_ms = timeout_ms,
                                   .per_page = INCIDENTS_PER_PAGE,
                                   .done = done,
                                   .ctx = ctx };
    if (read_secret(m, allowed, err) != STATUS_OK) {
        destroy(m);
        return NULL;
    }
    if (message->receiver.kind == RECEIVER_STATUSPAGE)
        ask_next_page(m, on_unresolved);
    else if (message->only_checks && message->receiver.recipient_count == 0)
        ask(m, "HEAD", "", NULL, on_answer);
    else if (message->receiver.kind == RECEIVER_PAGERDUTY)
        send_to_pagerduty(m);
    else if (message->receiver.recipient_count > 0)
        send_mail(m);
    else
        send_to_hook(m);
    return m;
}

void message_cancel(struct message_sending *m)
{
    m->cancelled = true;
    http_cancel(m->http);
}
