/* http: a page answers as it should, asked again until it does: the application may still be starting. With another method than GET it tells somebody. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "action/action.h"
#include "base/text.h"
#include "io/http_client.h"

#define PAUSE_MS 100
#define LOOK_TIMEOUT_MS 9000

enum method { METHOD_GET, METHOD_HEAD, METHOD_POST, METHOD_PUT, METHOD_PATCH, METHOD_DELETE, METHOD_COUNT };
static const char *const methods[METHOD_COUNT + 1] = { "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE" };

struct http_keys {
    char url[URL_MAX_BYTES];
    enum method method;
    char body[300];
    char status[4];
    char contains[100];
    bool at_site;
    bool unchecked;
    uint32_t faster_than_ms;
};

static bool is_status(const char *text)
{
    return strlen(text) == 3 && text[0] >= '1' && text[0] <= '5' &&
           (text_equal(text + 1, "xx") || strspn(text + 1, "0123456789") == 2);
}
static const struct shape shape_status = { is_status, "an HTTP status (204), or a class of them (2xx)" };

static const struct field fields[] = {
    FIELD(http_keys, url, "url", TEXT, .shape = &shape_url,
          .help =
              "The page. Left out: `health` of the new site, or nothing to do where it has none. It stands in the "
              "log: a hook whose address is a secret belongs to `action: notify`, or into a program (`action: run`)."),
    FIELD(http_keys, method, "method", ENUM, .words = methods, .fallback = "GET",
          .help = "How it is asked. Any other than GET and HEAD is sent once in each attempt, always with the same "
                  "header Idempotency-Key."),
    FIELD(http_keys, body, "body", TEXT, .help = "What is sent with it. No secret: it stands in the log."),
    FIELD(http_keys, status, "status", TEXT, .shape = &shape_status, .fallback = "2xx",
          .help = "The status that is expected."),
    FIELD(http_keys, contains, "contains", TEXT, .help = "A text that the first 64 KiB of the answer must hold."),
    FIELD(http_keys, at_site, "at_site", BOOL, .fallback = "false",
          .help = "true: asks at the `address` of the new site, also while resolvers still name the old one."),
    FIELD(http_keys, unchecked, "unchecked", BOOL,
          .help = "true: its server or its name exists only after a move, so no check asks it before (docs/steps.md)."),
    FIELD(http_keys, faster_than_ms, "faster_than", DURATION, .min = 1, .max = LOOK_TIMEOUT_MS, .fallback = "2s",
          .help = "An answer that takes as long is none."),
};

static enum status sound(const void *at, struct error *err)
{
    const struct http_keys *keys = at;

    if (keys->method > METHOD_HEAD && keys->url[0] == '\0')
        return error_set(err, STATUS_INVALID, "method %s needs the key 'url'", methods[keys->method]);
    return STATUS_OK;
}

static const struct record record = {
    .name = "http", .fields = fields, .field_count = sizeof fields / sizeof fields[0], .sound = sound
};

struct http_step {
    struct attempt *a;
    const struct http_keys *keys;
    const char *url, *at; /* at: NULL, or where the page is asked whatever DNS says */
    struct http *http;    /* NULL: not under way */
    struct step_pause pause;
    bool cancelled;
};

static void ask(struct attempt *a);

static void on_closed(struct attempt *a)
{
    free(a->self);
    attempt_end(a);
}

static bool status_fits(const char *expected, int status)
{
    return expected[0] - '0' == status / 100 && (expected[1] == 'x' || atoi(expected) == status);
}

/* A page that the step waits for is usually down before the move. A name that is unknown, or a bad certificate, would stay so. */
static void judge_greeting(struct http_step *h, const struct error *err)
{
    bool starts_later = h->keys->method <= METHOD_HEAD || h->keys->at_site;

    if (err == NULL)
        step_ok(h->a, "the server answers; the page was not asked");
    else if (starts_later && (err->status == STATUS_UNREACHABLE || err->status == STATUS_TIMED_OUT))
        step_ok(h->a, "the server does not answer yet; the step would wait for it");
    else
        step_failed(h->a, "%s", err->text);
    step_pause_close(&h->pause, on_closed);
}

static void on_answer(void *ctx, const struct http_response *response, const struct error *err)
{
    struct http_step *h = ctx;
    struct attempt *a = h->a;

    h->http = NULL;
    if (h->cancelled) {
        step_failed(a, "canceled");
        step_pause_close(&h->pause, on_closed);
        return;
    }
    if (a->checks) {
        judge_greeting(h, err);
        return;
    }
    if (err != NULL) {
        step_waits(a, "%s from %.70s: %.60s", h->keys->status, h->url, err->text);
    } else if (!status_fits(h->keys->status, response->status_code)) {
        step_waits(a, "%s from %.80s, which answers %d", h->keys->status, h->url, response->status_code);
    } else if (strstr(response->body, h->keys->contains) == NULL) {
        step_waits(a, "'%.60s' in what %.80s answers", h->keys->contains, h->url);
    } else {
        step_ok(a, "%d from %.70s in %d ms", response->status_code, h->url, (int)(response->rtt_us / 1000));
        step_pause_close(&h->pause, on_closed);
        return;
    }
    if (h->keys->method <= METHOD_HEAD && !service_config_step(&a->config, a->takeover)->once) {
        step_pause_begin(&h->pause, PAUSE_MS, ask);
        return;
    }
    step_failed(a, "it waited for %.150s", a->waits_for); /* what changes something is sent once in each attempt */
    step_pause_close(&h->pause, on_closed);
}

static void ask(struct attempt *a)
{
    struct http_step *h = a->self;
    char key[160];
    const char *const headers[] = { key, h->keys->body[0] == '{' ? "Content-Type: application/json" : NULL, NULL };
    struct http_request request = { .method = methods[a->checks ? METHOD_HEAD : h->keys->method],
                                    .only_greets = a->checks,
                                    .url = h->url,
                                    .at = h->at,
                                    .headers = headers,
                                    .body = h->keys->body[0] != '\0' ? h->keys->body : NULL,
                                    .body_bytes = strlen(h->keys->body),
                                    .timeout_ms = h->keys->faster_than_ms,
                                    .response_bytes_max = 65536,
                                    .fresh_connection = true };

    text_set(key, sizeof key, "Idempotency-Key: \"%s.%" PRIu64 ".%s.%s\"", a->config.name, a->operation, a->name,
             a->site_name);
    h->http = http_begin(a->env->http, &request, on_answer, h);
}

static void begin(struct attempt *a)
{
    const struct http_keys *keys = a->with;
    const struct site_config *site = step_site(a);
    struct http_step *h;

    if (site == NULL)
        return;
    if (keys->url[0] == '\0' && site->health_url[0] == '\0') {
        step_end_ok(a, "%s has no health page configured", a->site_name);
        return;
    }
    if (a->checks && (keys->unchecked || keys->url[0] == '\0')) {
        step_end_ok(a, "%s",
                    keys->unchecked ? "the step is `unchecked`" : "the probes ask the health page all the time");
        return;
    }
    h = step_memory(sizeof *h);
    *h = (struct http_step){ .a = a, .keys = keys, .url = keys->url[0] != '\0' ? keys->url : site->health_url };
    if (keys->at_site && site->publish_address[0] != '\0')
        h->at = site->publish_address;
    a->self = h;
    step_pause_init(&h->pause, a);
    ask(a);
}

static void cancel(struct attempt *a)
{
    struct http_step *h = a->self;

    h->cancelled = true;
    if (h->http != NULL) {
        http_cancel(h->http);
    } else if (step_pause_stop(&h->pause)) {
        step_failed(a, "canceled");
        step_pause_close(&h->pause, on_closed);
    }
}

const struct action action_http = { .with = &record,
                                    .with_bytes = sizeof(struct http_keys),
                                    .patience_ms = 10000,
                                    .check = begin,
                                    .help = "Asks a page until it answers as expected; or tells somebody of the move.",
                                    .method = { .begin = begin, .cancel = cancel } };
