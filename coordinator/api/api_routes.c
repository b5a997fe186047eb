/* The paths of docs/openapi.yaml, each with its method, the role that it needs and its handler. HEAD is GET without the body. The checks run in this order:
 * 404 for an unknown path, 405 for a wrong method, 403 for a role that does not suffice. */
#include "api/api_internal.h"

#include "base/text.h"

#include <string.h>

#define METHODS_MAX_BYTES 32

static void get_service(const struct api_call *c)
{
    api_answer(c->x, 200, api_view_service(c->api, c->service, api_now_ms(c->api)));
}

/* Who aborted the operation, and why. NULL: nobody did, or the event is no longer kept. */
static const struct event *abort_of(const struct state *s, const struct operation *op)
{
    const struct event *e;

    for (uint64_t n = s->events.last_number; (e = event_get(s, n)) != NULL && e->index >= op->id; n--)
        if (e->fact == FACT_ABORTED && e->operation == op->id)
            return e;
    return NULL;
}

static void get_operation(const struct api_call *c)
{
    const struct operation *op = api_operation_named(c);
    const struct event *aborted;
    struct json_t *view;

    if (op == NULL)
        return;
    view = api_view_operation(c->s, op, true, api_now_ms(c->api));
    aborted = abort_of(c->s, op);
    json_put_text(view, "aborted", aborted != NULL ? event_say(c->s, aborted, NULL, NULL).text : NULL);
    api_answer(c->x, 200, view);
}

static const struct route {
    const char *method, *path; /* a part in braces is any word */
    enum api_role role;
    void (*answer)(const struct api_call *c);
} routes[] = {
    { "GET", "healthz", API_NOBODY, api_get_healthz },
    { "GET", "metrics", API_VIEWER, api_get_metrics },
    { "GET", "v1/status", API_VIEWER, api_get_status },
    { "GET", "v1/services/{service}", API_VIEWER, get_service },
    { "GET", "v1/services/{service}/why", API_VIEWER, api_get_why },
    { "GET", "v1/services/{service}/plan", API_VIEWER, api_get_plan },
    { "GET", "v1/services/{service}/sites/{site}/primary", API_NOBODY, api_get_primary },
    { "GET", "v1/dns/{service}/{site}", API_NOBODY, api_get_dns },
    { "POST", "v1/services/{service}/promote", API_OPERATOR, api_promote },
    { "POST", "v1/services/{service}/switchover", API_OPERATOR, api_promote },
    { "POST", "v1/services/{service}/takeover", API_OPERATOR, api_takeover },
    { "GET", "v1/services/{service}/runbooks/{runbook}", API_VIEWER, api_get_runbook },
    { "POST", "v1/services/{service}/runbooks/{runbook}", API_OPERATOR, api_run },
    { "POST", "v1/services/{service}/rejoin", API_OPERATOR, api_rejoin },
    { "POST", "v1/services/{service}/drill", API_OPERATOR, api_drill_start },
    { "POST", "v1/services/{service}/drill/check", API_OPERATOR, api_drill_check },
    { "POST", "v1/services/{service}/drill/stop", API_OPERATOR, api_drill_stop },
    { "POST", "v1/services/{service}/arm", API_OPERATOR, api_service_set },
    { "POST", "v1/services/{service}/pause", API_OPERATOR, api_service_set },
    { "POST", "v1/services/{service}/resume", API_OPERATOR, api_service_set },
    { "GET", "v1/operations/{id}", API_VIEWER, get_operation },
    { "POST", "v1/operations/{id}/{action}", API_OPERATOR, api_operation_act },
    { "GET", "v1/members", API_VIEWER, api_members_get },
    { "POST", "v1/members", API_OPERATOR, api_member_add },
    { "POST", "v1/members/transfer", API_OPERATOR, api_member_transfer },
    { "POST", "v1/members/{member}/{action}", API_OPERATOR, api_member_change },
    { "GET", "v1/config", API_VIEWER, api_config_get },
    { "POST", "v1/config/apply", API_OPERATOR, api_config_apply },
    { "GET", "v1/events", API_VIEWER, api_get_events },
    { "GET", "v1/incidents", API_VIEWER, api_get_incidents },
    { "GET", "v1/incidents/{id}", API_VIEWER, api_get_report },
};

static bool take_apart(struct api_call *c)
{
    char *rest = c->path, *part;

    text_set(c->path, sizeof c->path, "%s", c->request->path + 1);
    while ((part = strsep(&rest, "/")) != NULL) {
        if (c->part_count == API_SEGMENTS_MAX || *part == '\0')
            return false;
        c->part[c->part_count++] = part;
    }
    return true;
}

static bool fits(const struct api_call *c, const char *path)
{
    for (size_t i = 0; i < c->part_count; i++) {
        size_t length = strcspn(path, "/");
        if (*path != '{' && (strlen(c->part[i]) != length || memcmp(c->part[i], path, length) != 0))
            return false;
        path += length;
        if ((*path == '/') != (i + 1 < c->part_count))
            return false;
        path += *path == '/';
    }
    return true;
}

/* NULL: no route fits; `methods` then lists those that the path has, if any. */
static const struct route *find(const struct api_call *c, char methods[METHODS_MAX_BYTES])
{
    const char *method = strcmp(c->request->method, "HEAD") == 0 ? "GET" : c->request->method;

    methods[0] = '\0';
    for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
        if (!fits(c, routes[i].path))
            continue;
        if (strcmp(routes[i].method, method) == 0)
            return &routes[i];
        text_add(methods, METHODS_MAX_BYTES, "%s%s", methods[0] != '\0' ? ", " : "",
                 strcmp(routes[i].method, "GET") == 0 ? "GET, HEAD" : routes[i].method);
    }
    return NULL;
}

static void refuse_method(struct http_exchange *x, const char *methods)
{
    char message[METHODS_MAX_BYTES + 40];

    text_set(message, sizeof message, "this path wants %s", methods);
    http_allow(x, methods);
    api_answer(x, 405, api_error(STATUS_INVALID, NULL, message));
}

/* A node that has just started has only its last snapshot, which may lack the service. True: the request was answered. */
static bool is_starting(const struct api_call *c)
{
    struct api_node node = api_self(c->api);

    if (node.starting)
        api_refuse(c->x, STATUS_NO_LEADER, "try again in a moment",
                   "%s has just started, and has not heard yet what the others decided meanwhile", node.name);
    return node.starting;
}

void api_route(void *ctx, struct http_exchange *x, const struct http_incoming *request)
{
    struct api_call c = { .api = ctx, .x = x, .request = request, .s = api_state(ctx), .service = SERVICE_NONE };
    char methods[METHODS_MAX_BYTES] = "";
    const struct route *route = take_apart(&c) ? find(&c, methods) : NULL;

    if (route == NULL && methods[0] != '\0') {
        refuse_method(x, methods);
        return;
    }
    if (route == NULL) {
        api_refuse(x, STATUS_NOT_FOUND, NULL, "there is no such path: %s", request->path);
        return;
    }
    if (!api_allowed(&c, route->role))
        return; /* it was answered */
    if (route->role != API_NOBODY && strcmp(c.part[0], "v1") == 0 && is_starting(&c))
        return;
    if (c.part_count >= 3 && (strcmp(c.part[1], "services") == 0 || strcmp(c.part[1], "dns") == 0)) {
        c.service = state_service(c.s, c.part[2]);
        if (c.service == SERVICE_NONE) {
            api_refuse(x, STATUS_NOT_FOUND, "coordctl status", "there is no service '%s'%s", TEXT_SHORT(c.part[2], 40),
                       api_self(c.api).leader == 0 ? ", as far as this node knows without a leader" : "");
            return;
        }
        c.svc = &c.s->services[c.service];
    }
    route->answer(&c);
}
