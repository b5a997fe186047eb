/* http: asks a page until it answers as expected, since the application may still be starting. With POST, PUT, PATCH or DELETE it calls a hook, once in each attempt. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "action/action.h"
#include "base/crc32c.h"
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
          .help = "The page to ask. Left out: `health` of the new site; if that site has none, the step does nothing. "
                  "The URL is stored in the log, so use `action: notify` or a program (`action: run`) for a hook whose "
                  "address is a secret."),
    FIELD(http_keys, method, "method", ENUM, .words = methods, .fallback = "GET",
          .help = "The HTTP method. A method other than GET and HEAD is sent once per attempt, with the same "
                  "Idempotency-Key header until you correct the request."),
    FIELD(http_keys, body, "body", TEXT,
          .help = "The request's body; it is sent as JSON if it begins with `{` or `[`, else as a form. It is stored "
                  "in the log, so it must hold no secret."),
    FIELD(http_keys, status, "status", TEXT, .shape = &shape_status, .fallback = "2xx",
          .help = "The status that is expected."),
    FIELD(http_keys, contains, "contains", TEXT, .help = "A text that the first 64 KiB of the answer must hold."),
    FIELD(http_keys, at_site, "at_site", BOOL, .fallback = "false",
          .help =
              "true: the request goes to the `address` of the new site, even while resolvers still name the old site."),
    FIELD(http_keys, unchecked, "unchecked", BOOL,
          .help = "true: the page's server or name exists only after a move, so no check asks for the page before then "
                  "(docs/steps.md)."),
    FIELD(http_keys, faster_than_ms, "faster_than", DURATION, .min = 1, .max = LOOK_TIMEOUT_MS, .fallback = "2s",
          .help = "An answer that takes this long counts as no answer."),
};

static enum status sound(const void *at, struct error *err)
{
    const struct http_keys *keys = at;

    if (keys->method > METHOD_HEAD && keys->url[0] == '\0')
        return error_set(err, STATUS_INVALID, "method %s needs the key 'url'", methods[keys->method]);
    if (keys->method == METHOD_HEAD && keys->contains[0] != '\0')
        return error_set(err, STATUS_INVALID, "the answer to HEAD has no text for 'contains': write method: GET");
    if (keys->method == METHOD_HEAD && keys->body[0] != '\0')
        return error_set(err, STATUS_INVALID, "HEAD sends no 'body': leave one of them out");
    return STATUS_OK;
}

static enum status sound_in_service(const void *with, const struct service_config *service,
                                    const struct takeover_step *step, struct error *err)
{
    (void)step;
    for (unsigned i = 0; ((const struct http_keys *)with)->at_site && i < service->site_count; i++)
        if (service->sites[i].publish_address[0] == '\0')
            return error_set(err, STATUS_INVALID, "has `at_site`, so every site needs the key 'address'");
    return STATUS_OK;
}

static const struct record record = {
    .name = "http", .fields = fields, .field_count = sizeof fields / sizeof fields[0], .sound = sound
};

static void ask(struct attempt *a);

/* The page that is asked; "": there is none. */
static const char *url_of(const struct attempt *a)
{
    const struct http_keys *keys = a->with;

    return keys->url[0] != '\0' ? keys->url : service_config_site(&a->config, a->site)->health_url;
}

static bool status_fits(const char *expected, int status)
{
    return expected[0] - '0' == status / 100 && (expected[1] == 'x' || atoi(expected) == status);
}

/* A balancer that has no server behind it hangs up. */
static bool is_down(const struct error *err)
{
    return err->status == STATUS_UNREACHABLE || err->status == STATUS_TIMED_OUT || err->status == STATUS_UNKNOWN;
}

/* Ends a check. A page that the step waits for is usually down before the move, so that passes. An unknown name or a bad certificate fails: a move mends neither.
 * For the site's health page only the URL's form and its name count, since a load balancer or an ingress may stand in for the application until it runs. */
static void on_greeted(struct attempt *a, const struct http_response *response, const struct error *err)
{
    const struct http_keys *keys = a->with;
    bool starts_later = keys->method <= METHOD_HEAD || keys->at_site;

    (void)response;
    if (err == NULL)
        step_end_ok(a, "the server answers; the page was not asked");
    else if (keys->url[0] == '\0' ? err->status != STATUS_NOT_FOUND && err->status != STATUS_INVALID
                                  : starts_later && is_down(err))
        step_end_ok(a, "the server does not answer yet; the step would wait for it");
    else
        step_end_failed(a, "%s", err->text);
}

static void on_answer(struct attempt *a, const struct http_response *response, const struct error *err)
{
    const struct http_keys *keys = a->with;

    if (err != NULL) {
        step_waits(a, "%s from %s: %s", keys->status, TEXT_SHORT(url_of(a), 70), err->text);
    } else if (!status_fits(keys->status, response->status_code)) {
        step_waits(a, "%s from %s, which answers %d", keys->status, TEXT_SHORT(url_of(a), 80), response->status_code);
    } else if (strstr(response->body, keys->contains) == NULL) {
        step_waits(a, "'%s' in what %s answers", TEXT_SHORT(keys->contains, 60), TEXT_SHORT(url_of(a), 80));
    } else {
        step_end_ok(a, "%d from %s in %d ms", response->status_code, TEXT_SHORT(url_of(a), 70),
                    (int)(response->rtt_us / 1000));
        return;
    }
    if (keys->method <= METHOD_HEAD && !service_config_step(&a->config, a->takeover)->once)
        step_sleep(a, PAUSE_MS, ask);
    else /* the request may change something, so each attempt sends it once */
        step_end_failed(a, "it waited for %s", a->waits_for);
}

/* A corrected request needs another key, or its receiver would only repeat the first answer. */
static uint32_t fingerprint(const struct http_request *r)
{
    const char *const parts[] = { r->method, r->url, r->at, r->body };
    uint32_t sum = 0;

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        if (parts[i] != NULL)
            sum = crc32c(sum, parts[i], strlen(parts[i]) + 1);
    return sum;
}

static void ask(struct attempt *a)
{
    const struct http_keys *keys = a->with;
    const char *address = service_config_site(&a->config, a->site)->publish_address;
    const char first = keys->body[strspn(keys->body, " \t\r\n")];
    char key[160];
    const char *const headers[] = { key, first == '{' || first == '[' ? "Content-Type: application/json" : NULL, NULL };
    struct http_request request = { .method = methods[a->checks ? METHOD_HEAD : keys->method],
                                    .only_greets = a->checks,
                                    .url = url_of(a),
                                    .at = keys->at_site ? address : NULL,
                                    .headers = headers,
                                    .body = keys->body[0] != '\0' ? keys->body : NULL,
                                    .body_bytes = strlen(keys->body),
                                    .timeout_ms = keys->faster_than_ms,
                                    .response_bytes_max = 65536,
                                    .fresh_connection = true };

    text_set(key, sizeof key, "Idempotency-Key: \"%s.%" PRIu64 ".%s.%s.%08" PRIx32 "\"", a->config.name, a->operation,
             a->name, a->site_name, fingerprint(&request));
    step_http(a, &request, a->checks ? on_greeted : on_answer);
}

static void begin(struct attempt *a)
{
    const struct http_keys *keys = a->with;
    const struct site_config *site = step_site(a);

    if (site == NULL)
        return;
    if (url_of(a)[0] == '\0')
        step_end_ok(a, "%s has no health page configured", a->site_name);
    else if (keys->at_site && site->publish_address[0] == '\0') /* the old site could answer in its place */
        step_end_failed(a, "`at_site` needs the `address` of %s: add it in the services file", a->site_name);
    else if (a->checks && keys->unchecked)
        step_end_ok(a, "the step is `unchecked`");
    else
        ask(a);
}

static void by_hand(const void *with, const char *site, char *out, size_t capacity_bytes)
{
    const struct http_keys *keys = with;

    if (keys->url[0] == '\0')
        text_set(out, capacity_bytes, "open the `health` page of %s", site);
    else
        text_set(out, capacity_bytes, "send %s %s%s%s", methods[keys->method], keys->url,
                 keys->body[0] != '\0' ? " with the body " : "", keys->body);
    if (keys->at_site)
        text_add(out, capacity_bytes, " at the `address` of %s, whatever DNS says", site);
    text_add(out, capacity_bytes, ", and expect %s%s%s", keys->status, keys->contains[0] != '\0' ? " with " : "",
             keys->contains);
}

const struct action action_http = {
    .with = &record,
    .with_bytes = sizeof(struct http_keys),
    .patience_ms = 10000,
    .check = begin,
    .help = "Asks a page until it answers as expected; or tells somebody of the move.",
    .default_step = "health",
    .reads_site = true,
    .sound_in_service = sound_in_service,
    .may_deploy = true,
    .by_hand = by_hand,
    .begin = begin,
};
