/* Answers, the reads that need no role, events and reports, and the life of the API. A read is answered at once; a command when it was applied or refused, or
 * when contact with the leader was lost. api_applied feeds the streams of events. */
#include "api/api_internal.h"

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define JSON_TYPE "application/json"
#define TEXT_TYPE "text/plain; charset=utf-8"

struct follower {
    struct api *api;
    struct follower *next;
    struct http_exchange *x;
    uint64_t last_number;
    char service[NAME_MAX_BYTES]; /* "": all. Its number may pass to another service */
    struct tls_identity who;      /* nobody on the socket */
};

/* ---- answering ---- */

void api_answer(struct http_exchange *x, int code, struct json_t *body)
{
    char *text = json_print(body);
    size_t length = strlen(text);

    json_free(body);
    text[length] = '\n'; /* in place of the NUL, so that curl prints a whole line */
    http_answer(x, code, JSON_TYPE, text, length + 1);
    free(text);
}

static int http_code(enum status status)
{
    static const int codes[STATUS_COUNT] = {
        [STATUS_OK] = 200,          [STATUS_INVALID] = 400,   [STATUS_NOT_FOUND] = 404,
        [STATUS_REFUSED] = 409,     [STATUS_FULL] = 429,      [STATUS_NO_LEADER] = 503,
        [STATUS_UNREACHABLE] = 503, [STATUS_TIMED_OUT] = 504, [STATUS_UNKNOWN] = 504,
    };

    return status < STATUS_COUNT && codes[status] != 0 ? codes[status] : 500;
}

struct json_t *api_error(enum status status, const char *fix, const char *message)
{
    struct json_t *body = json_make_object();

    json_put_text(body, "status", status_word(status));
    json_put_text(body, "message", message);
    json_put_text(body, "fix", fix);
    return body;
}

void api_refuse(struct http_exchange *x, enum status status, const char *fix, const char *format, ...)
{
    char message[ERROR_TEXT_MAX];
    va_list args;

    va_start(args, format);
    text_set_list(message, sizeof message, format, args);
    va_end(args);
    api_answer(x, http_code(status), api_error(status, fix, message));
}

static void answer_text(struct http_exchange *x, int code, const char *text)
{
    http_answer(x, code, TEXT_TYPE, text, strlen(text));
}

/* ---- reads without a role ---- */

void api_get_healthz(const struct api_call *c)
{
    struct api_node self = api_self(c->api);

    if (self.leader == 0)
        answer_text(c->x, 503, "no leader is known: nothing can be changed\n");
    else if (self.behind)
        answer_text(c->x, 503, "this node is behind the leader: coordctl status says more\n");
    else
        answer_text(c->x, 200, "ok\n");
}

int api_primary(const struct api *api, service_id service, const char *site_name, const char **why)
{
    const struct state *s = api_state(api);
    struct api_promises promises = api_promises_of(api, service);

    *why = NULL;
    if (promises.serving == SERVING_NOT_KNOWN)
        *why = "this node has had no news from a leader for longer than the lease's ttl: not known to be the primary";
    else if (s->services[service].primary == SITE_NONE || state_site(s, site_name) != s->services[service].primary)
        *why = "not the primary";
    else if (!serving_writes(promises.serving))
        *why = "the primary, but its lease has run out";
    else if (!api->hooks.place_known(api->hooks.ctx, service))
        *why = "this node has not caught up since its start: not known to be the primary";
    return *why == NULL ? 200 : 503;
}

void api_get_primary(const struct api_call *c)
{
    char text[120];
    const char *why;
    int code = api_primary(c->api, c->service, c->part[4], &why);

    if (why != NULL)
        text_set(text, sizeof text, "%s\n", why);
    else
        text_set(text, sizeof text, "primary epoch=%" PRIu64 "\n", c->svc->lease.epoch);
    answer_text(c->x, code, text);
}

/* For DNS health checks. Says yes for the site that the log last named as the primary, even while that site takes no writes. A node whose log may be behind
 * says yes for no site: so a cut-off node at the old site stops drawing traffic before another site is promoted. */
void api_get_dns(const struct api_call *c)
{
    site_id site = state_site(c->s, c->part[3]);
    char text[60];

    if (site == SITE_NONE || service_config_site(&c->svc->config, site) == NULL) {
        api_refuse(c->x, STATUS_NOT_FOUND, "coordctl config show", "%s has no site '%s'", c->svc->config.name,
                   TEXT_SHORT(c->part[3], 40));
    } else if (c->svc->primary == SITE_NONE) {
        answer_text(c->x, 503, "not known: no site has had the lease yet\n");
    } else if (!c->api->hooks.place_known(c->api->hooks.ctx, c->service)) {
        answer_text(c->x, 503, "not known: this node has had no news from a leader for longer than the lease's ttl\n");
    } else if (c->svc->primary != site) {
        answer_text(c->x, 503, "elsewhere\n");
    } else {
        text_set(text, sizeof text, "here epoch=%" PRIu64 "\n", c->svc->lease.epoch);
        answer_text(c->x, 200, text);
    }
}

/* ---- events ---- */

static bool number_of(const char *text, uint64_t *out)
{
    int64_t value = 0;
    bool good = field_number(FIELD_INT, text, &value) && value >= 0;

    *out = (uint64_t)value;
    return good;
}

/* The first kept event after `since`; beyond the last number when there is none. */
static uint64_t first_number(const struct state *s, uint64_t since)
{
    uint64_t oldest = s->events.last_number >= EVENTS_MAX ? s->events.last_number - EVENTS_MAX + 1 : 1;

    if (since < oldest)
        return oldest;
    return since < s->events.last_number ? since + 1 : s->events.last_number + 1;
}

static bool wanted(const struct event *event, service_id service)
{
    return event != NULL && (service == SERVICE_NONE || event->service == service);
}

/* The number after which the last `last` events of the service come, none older than span_ms. UINT64_MAX: no limit. */
static uint64_t since_of(const struct state *s, service_id service, uint64_t last, uint64_t span_ms)
{
    int64_t from_ms = span_ms < INT64_MAX ? clock_wall_ms() - (int64_t)span_ms : 0;
    uint64_t n = s->events.last_number, count = 0;

    for (; n > 0 && event_get(s, n) != NULL && event_get(s, n)->at_ms >= from_ms; n--) {
        if (count == last)
            break;
        count += wanted(event_get(s, n), service) ? 1 : 0;
    }
    return n;
}

static void follower_feed(struct follower *f)
{
    const struct state *s = api_state(f->api);
    service_id service = f->service[0] != '\0' ? state_service(s, f->service) : SERVICE_NONE;
    bool removed = f->service[0] != '\0' && service == SERVICE_NONE;

    for (uint64_t n = first_number(s, f->last_number); n <= s->events.last_number; n++) {
        const struct event *event = event_get(s, n);
        struct json_t *line;
        char *text;
        size_t length;

        f->last_number = n;
        if (removed || !wanted(event, service))
            continue;
        line = api_view_event(s, event);
        text = json_print(line);
        length = strlen(text);
        text[length] = '\n';
        http_stream_write(f->x, text, length + 1);
        free(text);
        json_free(line);
    }
}

static void on_follower_gone(void *ctx)
{
    struct follower *f = ctx;
    struct follower **link = &f->api->followers;

    while (*link != f)
        link = &(*link)->next;
    *link = f->next;
    free(f);
}

void api_certificates_read(struct api *api)
{
    http_server_check_again(api->http);
}

void api_applied(struct api *api)
{
    for (struct follower *f = api->followers, *next; f != NULL; f = next) {
        next = f->next;
        if (f->who.kind != TLS_NODE || state_member_slot(api_state(api), f->who.id) >= 0) {
            follower_feed(f);
        } else { /* a node may read only while it is a member (api_access.c) */
            http_stream_end(f->x);
            on_follower_gone(f);
        }
    }
    if (api->held != NULL)
        api_submissions_look(api);
}

static void follow_events(struct api *api, struct http_exchange *x, const struct http_incoming *request, uint64_t since,
                          service_id service)
{
    const struct tls_identity *who = &request->identity;
    struct follower *f;
    char name[TLS_IDENTITY_TEXT_MAX_BYTES], reason[200];
    unsigned count = 0;

    for (f = api->followers; f != NULL; f = f->next)
        count += tls_identity_equal(&f->who, who);
    if (request->way == HTTP_SECURE && count >= API_STREAMS_OF_ONE) {
        text_set(reason, sizeof reason, "%s follows the events %u times already", tls_identity_text(who, name), count);
        api_note_refusal(api, request, reason);
        api_refuse(x, STATUS_FULL, "end one of the others", "%s", reason);
        return;
    }
    f = memory_zeroed(sizeof *f);
    *f = (struct follower){ .api = api, .next = api->followers, .x = x, .last_number = since, .who = *who };
    if (service != SERVICE_NONE)
        text_set(f->service, sizeof f->service, "%s", api_state(api)->services[service].config.name);
    api->followers = f;
    http_stream_begin(x, 200, "application/x-ndjson", on_follower_gone, f);
    follower_feed(f);
}

/* Leaves *out as it is without the parameter. False: it is no number, and the request was answered. */
static bool read_number(const struct api_call *c, const char *name, uint64_t *out)
{
    const char *text = http_parameter(c->request, name);

    if (text == NULL || number_of(text, out))
        return true;
    api_refuse(c->x, STATUS_INVALID, NULL, "%s: expected a whole number", name);
    return false;
}

/* SERVICE_NONE without the parameter. False: there is no such service, and the request was answered. */
static bool read_service(const struct api_call *c, service_id *out)
{
    const char *name = http_parameter(c->request, "service");

    *out = name != NULL ? state_service(c->s, name) : SERVICE_NONE;
    if (name == NULL || *out != SERVICE_NONE)
        return true;
    api_refuse(c->x, STATUS_NOT_FOUND, "coordctl status", "there is no service '%s'", name);
    return false;
}

void api_get_events(const struct api_call *c)
{
    service_id service;
    uint64_t since = 0, last = UINT64_MAX, span_ms = UINT64_MAX, follow = 0, from;
    struct json_t *body, *list;

    if (!read_number(c, "since", &since) || !read_number(c, "last", &last) || !read_number(c, "span_ms", &span_ms) ||
        !read_number(c, "follow", &follow) || !read_service(c, &service))
        return;
    from = since_of(c->s, service, last, span_ms);
    since = from > since ? from : since;
    if (follow != 0) {
        follow_events(c->api, c->x, c->request, since, service);
        return;
    }
    body = json_make_object();
    list = json_make_array();
    for (uint64_t n = first_number(c->s, since); n <= c->s->events.last_number; n++)
        if (wanted(event_get(c->s, n), service))
            json_append(list, api_view_event(c->s, event_get(c->s, n)));
    json_put(body, "events", list);
    json_put_int(body, "next", (int64_t)c->s->events.last_number);
    api_answer(c->x, 200, body);
}

/* ---- incidents and operations ---- */

void api_get_incidents(const struct api_call *c)
{
    service_id only;
    struct json_t *body, *list;

    if (!read_service(c, &only))
        return;
    body = json_make_object();
    list = json_make_array();
    for (unsigned i = 0; i < c->s->service_end; i++)
        if (c->s->services[i].present && operation_active(&c->s->services[i].operation) &&
            (only == SERVICE_NONE || only == i))
            json_append(list, api_view_operation(c->s, &c->s->services[i].operation, false, api_now_ms(c->api)));
    for (uint32_t back = 1; state_ended(c->s, back) != NULL; back++)
        if (only == SERVICE_NONE || only == state_ended(c->s, back)->service)
            json_append(list, api_view_operation(c->s, state_ended(c->s, back), false, c->s->now_ms));
    json_put(body, "incidents", list);
    api_answer(c->x, 200, body);
}

static bool number_named(const struct api_call *c, uint64_t *id)
{
    bool found = number_of(c->part[2], id);

    if (!found)
        api_refuse(c->x, STATUS_INVALID, "coordctl incidents", "'%s' is no operation: expected its number",
                   TEXT_SHORT(c->part[2], 40));
    return found;
}

/* A drill has a number like an operation's, and people mix them up. They may have wanted to approve its move, not to end it. */
static bool refused_as_drill(const struct api_call *c, uint64_t id)
{
    char fix[NAME_MAX_BYTES + 80];

    for (const struct service *svc = c->s->services; svc < c->s->services + c->s->service_end; svc++)
        if (svc->present && id != 0 && (svc->drill.id == id || svc->earlier_drill.id == id)) {
            text_set(fix, sizeof fix, "coordctl incidents lists the operations");
            if (svc->drill.id == id && drill_active(&svc->drill))
                text_add(fix, sizeof fix, "; coordctl drill stop %s ends the drill", svc->config.name);
            api_refuse(c->x, STATUS_NOT_FOUND, fix, "%" PRIu64 " is a drill of %s, not an operation", id,
                       svc->config.name);
            return true;
        }
    return false;
}

const struct operation *api_operation_named(const struct api_call *c)
{
    const struct operation *op;
    uint64_t id;

    if (!number_named(c, &id))
        return NULL;
    op = api_find_operation(c->s, id);
    if (op == NULL && !refused_as_drill(c, id))
        api_refuse(c->x, STATUS_NOT_FOUND, "coordctl incidents",
                   "there is no operation %" PRIu64 " (the last %d that ended are kept)", id, INCIDENTS_MAX);
    return op;
}

void api_get_report(const struct api_call *c)
{
    const char *format = http_parameter(c->request, "format");
    struct error err = ERROR_NONE;
    struct json_t *record;
    uint64_t id;
    char *text;

    if (!number_named(c, &id))
        return;
    record = api_report(c->api, id, NULL);
    if (record == NULL) {
        api_refuse(c->x, STATUS_NOT_FOUND,
                   "coordctl incidents; older reports are in node/reports of a node's data_dir (docs/reports.md)",
                   "there is no operation or drill %" PRIu64
                   " (the last %d operations that ended are kept, and each service's last two drills)",
                   id, INCIDENTS_MAX);
        return;
    }
    if (format == NULL || strcmp(format, "json") == 0) {
        api_answer(c->x, 200, record);
        return;
    }
    json_free(record);
    if (strcmp(format, "signed") != 0) {
        api_refuse(c->x, STATUS_INVALID, NULL, "format: expected json or signed");
        return;
    }
    text = api_report_signed(c->api, id, NULL, &err);
    if (text != NULL)
        answer_text(c->x, 200, text);
    else
        api_refuse(c->x, err.status, "give the node a certificate (`tls:` in its file), or ask another node", "%s",
                   err.text);
    free(text);
}

/* ---- life ---- */

int64_t api_now_ms(const struct api *api)
{
    const struct state *s = api_state(api);
    struct api_node node = api_self(api);
    int64_t now_ms = clock_wall_ms();

    if (node.clocks != NULL)
        now_ms += clocks_middle_ms(node.clocks, s);
    return now_ms > s->now_ms ? now_ms : s->now_ms;
}

struct api *api_create(uv_loop_t *loop, const struct api_hooks *hooks)
{
    struct http_server_options options = { .on_refused = api_connection_refused };
    struct api *api = memory_zeroed(sizeof *api);

    api->loop = loop;
    api->hooks = *hooks;
    ASSERT(uv_timer_init(loop, &api->hold) == 0);
    api->hold.data = api;
    api->http = http_server_create(loop, &options, api_route, api);
    return api;
}

enum status api_listen(struct api *api, const char *socket_path, struct error *err)
{
    return http_server_listen(api->http, socket_path, err);
}

enum status api_listen_tcp(struct api *api, const char *address, struct tls_context *tls, struct error *err)
{
    return http_server_listen_tcp(api->http, address, tls, err);
}

enum status api_listen_checks(struct api *api, const char *address, struct error *err)
{
    struct http_server_options options = { .on_refused = api_connection_refused };

    ASSERT(api->checks == NULL);
    api->checks = http_server_create(api->loop, &options, api_route, api);
    return http_server_listen_tcp(api->checks, address, NULL, err);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct api *api = handle->data;
    void (*closed)(void *) = api->closed;
    void *closed_ctx = api->closed_ctx;

    ASSERT(api->followers == NULL);
    ASSERT(api->held == NULL);
    free(api);
    if (closed != NULL)
        closed(closed_ctx);
}

static void on_checks_closed(void *ctx)
{
    struct api *api = ctx;
    uv_close((uv_handle_t *)&api->hold, on_timer_closed);
}

static void on_http_closed(void *ctx)
{
    struct api *api = ctx;

    if (api->checks != NULL)
        http_server_destroy(api->checks, on_checks_closed, api);
    else
        on_checks_closed(api);
}

void api_destroy(struct api *api, void (*closed)(void *ctx), void *ctx)
{
    api->closed = closed;
    api->closed_ctx = ctx;
    api->closing = true;
    api_submissions_look(api); /* answers the commands that only waited to be applied here */
    http_server_destroy(api->http, on_http_closed, api);
}
