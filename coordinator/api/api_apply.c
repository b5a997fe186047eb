/* Shows the applied services file, and applies a new one: one log entry for each service that changes. All entries are checked before the first is submitted,
 * so a file is applied whole or not at all. If the cluster changes meanwhile, the answer says at which service the apply stopped, and how many were applied
 * before. A large file takes a second to read and compare, and the loop has leases to renew, so another thread does that. */
#include "api/api_internal.h"

#include "action/action.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "config/services.h"
#include "core/fsm.h"
#include "io/log.h"

#include <inttypes.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#define FILE_NAME_MAX_BYTES 256
#define WAITING_MAX 16    /* files that wait to be read */
#define NO_BASE INT64_MIN /* the author names no version */
#define AGAIN "coordctl diff -f FILE, then apply it again"

struct apply_request {
    char yaml[YAML_BYTES_MAX];
    char file[FILE_NAME_MAX_BYTES];
    int64_t base_version;
    char force[NAME_MAX_BYTES];
};

static const struct field apply_fields[] = {
    FIELD(apply_request, yaml, "yaml", TEXT, .required = true),
    FIELD(apply_request, file, "file", TEXT),
    FIELD(apply_request, base_version, "base_version", INT),
    FIELD(apply_request, force, "force", TEXT),
};
static const struct record apply_record = RECORD("apply", apply_fields);

struct change {
    char name[NAME_MAX_BYTES];
    uint64_t replaces;                 /* service.config_version as it was compared; 0: it is new */
    const struct service_config *next; /* NULL: the service is removed */
};

struct applying {
    struct api *api;
    struct applying *next; /* in api->reading */
    struct http_exchange *x;
    char who[WHO_MAX_BYTES];
    bool dry_run;
    struct apply_request in;

    uv_work_t work;
    struct state *applied; /* a copy of the sites and the configuration, for the other thread */
    struct services_context context;
    struct raft_timing raft;
    bool behind, leaderless; /* this node was, when the copy was made */

    struct json_t *mistakes; /* the answer to a wrong file; NULL: it is sound */
    struct services_config *config;
    struct json_t *differences;
    unsigned count, done;
    struct change changes[2 * SERVICES_MAX];
};

static void applying_free(struct applying *a)
{
    const bool was_read = a->config != NULL;

    json_free(a->mistakes);
    json_free(a->differences);
    free(a->applied);
    free(a->config);
    free(a);
    if (was_read)
        (void)malloc_trim(0); /* each thread that has read a file would keep that much memory for good */
}

/* ---- what is applied ---- */

char *api_config_text(const struct state *s, const struct service *only)
{
    struct services_context context = { action_site_names(s), NULL };
    struct services_config *config = memory_zeroed(sizeof *config);
    char *yaml;

    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present && (only == NULL || only == &s->services[i]))
            config->services[config->count++] = s->services[i].config;
    yaml = services_print(config, &context);
    free(config);
    return yaml;
}

void api_config_get(const struct api_call *c)
{
    struct json_t *body = json_make_object();
    char *yaml = api_config_text(c->s, NULL);

    json_put_int(body, "version", (int64_t)c->s->config_version);
    json_put_text(body, "yaml", yaml);
    free(yaml);
    api_answer(c->x, 200, body);
}

/* ---- what differs ---- */

static void on_difference(void *ctx, const char *path, const char *before, const char *after)
{
    struct json_t *o = json_make_object();

    json_put_text(o, "path", path);
    json_put_text(o, "old", before);
    json_put_text(o, "new", after);
    json_append(ctx, o);
}

static bool has(const struct services_config *config, const char *name)
{
    for (unsigned i = 0; i < config->count; i++)
        if (text_equal(config->services[i].name, name))
            return true;
    return false;
}

/* `was` is NULL for a new service, and `next` for one that is removed. */
static void note_change(struct applying *a, const struct service *was, const struct service_config *next)
{
    struct change *change = &a->changes[a->count];

    if (service_diff(was != NULL ? &was->config : NULL, next, &a->context, on_difference, a->differences) == 0)
        return;
    *change = (struct change){ .replaces = was != NULL ? was->config_version : 0, .next = next };
    (void)text_copy(change->name, sizeof change->name, next != NULL ? next->name : was->config.name);
    a->count++;
}

/* Removals come first, to make room for new services. */
static void compare(struct applying *a)
{
    const struct state *s = a->applied;

    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present && !has(a->config, s->services[i].config.name))
            note_change(a, &s->services[i], NULL);
    for (unsigned i = 0; i < a->config->count; i++) {
        service_id service = state_service(s, a->config->services[i].name);

        note_change(a, service != SERVICE_NONE ? &s->services[service] : NULL, &a->config->services[i]);
    }
}

static bool allowed(const struct applying *a, struct outcome *o)
{
    *o = (struct outcome){ .status = STATUS_OK };
    for (unsigned i = 0; i < a->count; i++)
        if (!fsm_config_allowed(api_state(a->api), a->changes[i].name, a->changes[i].next, o))
            return false;
    return true;
}

/* ---- the entries ---- */

/* `refused` is why it cannot be applied now; "": it can. */
static struct json_t *answer_body(uint64_t version, bool applied, const char *refused, struct json_t *differences)
{
    struct json_t *body = json_make_object();

    json_put_text(body, "status", "ok");
    json_put_int(body, "version", (int64_t)version);
    json_put_bool(body, "applied", applied);
    if (refused[0] != '\0')
        json_put_text(body, "refused", refused);
    json_put(body, "changes", differences);
    return body;
}

static void on_applied(struct api_submission *submission)
{
    api_answer(submission->x, 200, answer_body(submission->outcome.value, true, "", submission->extra));
    submission->extra = NULL;
}

static void submit_next(struct applying *a);

static bool is_loss_of_contact(enum status status)
{
    return status == STATUS_NO_LEADER || status == STATUS_UNREACHABLE || status == STATUS_UNKNOWN ||
           status == STATUS_TIMED_OUT || status == STATUS_CANCELED;
}

static void on_submitted(void *ctx, enum status status, const struct outcome *outcome)
{
    struct applying *a = ctx;
    char before[80] = "nothing was applied";

    if (a->done > 0)
        text_set(before, sizeof before, "%u of %u services were applied before", a->done, a->count);
    if (status == STATUS_OK && outcome->status == STATUS_OK && ++a->done < a->count && !a->api->closing) {
        submit_next(a);
        return;
    }
    if (is_loss_of_contact(status) && a->done > 0) { /* NO_LEADER would tell the client that nothing was done */
        api_refuse(a->x, STATUS_UNKNOWN, AGAIN, "contact with the leader was lost at service %s; %s",
                   a->changes[a->done].name, before);
    } else if (status != STATUS_OK) {
        api_refuse_submission(a->x, status, before);
    } else if (outcome->status != STATUS_OK) {
        api_refuse(a->x, outcome->status, AGAIN, "%s; %s", outcome->reason, before);
    } else {
        const struct api_submission submission = {
            .done = on_applied, .extra = a->differences, .api = a->api, .x = a->x, .outcome = *outcome
        };
        a->differences = NULL;
        api_hold(&submission);
    }
    applying_free(a);
}

static void submit_next(struct applying *a)
{
    const struct change *change = &a->changes[a->done];
    struct command c;

    command_clear(&c, change->next != NULL ? COMMAND_SERVICE_PUT : COMMAND_SERVICE_REMOVE);
    (void)text_copy(c.who, sizeof c.who, a->who);
    if (change->next != NULL) {
        c.service_put.replaces = change->replaces;
        c.service_put.config = *change->next;
    } else {
        c.service_remove.replaces = change->replaces;
        (void)text_copy(c.service_remove.name, sizeof c.service_remove.name, change->name);
    }
    a->api->hooks.submit(a->api->hooks.ctx, &c, API_SUBMIT_DEADLINE_MS, on_submitted, a);
}

/* True: the configuration is no longer the one that --base names, and the request is answered. */
static bool refuses_base(const struct applying *a)
{
    const struct state *s = api_state(a->api);

    if (a->in.base_version == NO_BASE)
        return false;
    if ((uint64_t)a->in.base_version != s->config_version)
        api_refuse(a->x, STATUS_REFUSED, AGAIN,
                   "the configuration is at version %" PRIu64 " (by %s), yours starts from %" PRId64, s->config_version,
                   event_last_configurer(s, NULL).text, a->in.base_version);
    else if (a->applied->config_version != s->config_version)
        api_refuse(a->x, STATUS_REFUSED, "apply it again",
                   "this node got version %" PRIu64 " only after it had begun to compare; nothing was applied",
                   s->config_version);
    else
        return false;
    return true;
}

/* Whoever presses Ctrl-C on a wrong file applies the old one next, and is told that nothing differs. So the wrong one must not arrive after that. */
static bool is_abandoned(const struct applying *a)
{
    if (!http_client_has_left(a->x))
        return false;
    log_event(LOG_LEVEL_INFO, "apply_abandoned", "who=%s reason=%s", a->who,
              "the client has left; nothing was applied");
    api_refuse(a->x, STATUS_CANCELED, NULL, "the client has left; nothing was applied");
    return true;
}

static void on_places_tried(void *ctx, bool all, const char *why)
{
    struct applying *a = ctx;

    if (all && !is_abandoned(a) && !refuses_base(a)) { /* the logins may have taken seconds */
        submit_next(a);
        return;
    }
    if (!all)
        api_refuse(a->x, STATUS_REFUSED,
                   "correct the file; or, if the file is right and you will change PostgreSQL to match, apply it with "
                   "--force=address",
                   "nothing was applied: %s", why);
    applying_free(a);
}

/* ---- the request ---- */

static struct json_t *mistakes_of(const struct yaml *y)
{
    char *report = yaml_report(y);
    struct json_t *body = api_error(STATUS_INVALID, "correct the file; nothing was changed", report);
    struct json_t *list = json_make_array();

    for (size_t i = 0; i < yaml_error_count(y); i++) {
        const struct yaml_error *e = yaml_error_at(y, i);
        struct json_t *o = json_make_object();
        json_put_text(o, "file", yaml_name(y));
        json_put_int(o, "line", e->line);
        json_put_int(o, "column", e->column);
        json_put_text(o, "message", e->text);
        json_append(list, o);
    }
    json_put(body, "errors", list);
    free(report);
    return body;
}

/* The file is sound. Takes `a`. */
static void apply(struct applying *a)
{
    const bool dry_run = a->dry_run;
    struct outcome refused;

    if (a->behind && !dry_run) { /* a service that matches its old copy would be left out */
        api_refuse(a->x, STATUS_NO_LEADER, "apply the file at another node",
                   "this node is behind the leader, so its copy of the configuration may be old; nothing was applied");
    } else if (!allowed(a, &refused) && !dry_run) {
        api_refuse(a->x, STATUS_REFUSED, NULL, "nothing was applied: %s", refused.reason);
    } else if (a->leaderless && !dry_run) { /* likewise: it may have missed another apply */
        api_refuse_submission(a->x, STATUS_NO_LEADER, "its copy of the configuration may be old; nothing was applied");
    } else if (a->count == 0 || dry_run) {
        if (a->behind || a->leaderless)
            text_set(refused.reason, sizeof refused.reason, "this node %s; use another",
                     a->behind ? "is behind the leader" : "knows no leader");
        api_answer(a->x, 200, answer_body(a->applied->config_version, false, refused.reason, a->differences));
        a->differences = NULL;
    } else if (a->in.force[0] != '\0') {
        submit_next(a);
        return;
    } else {
        api_trial(a->api, a->config, on_places_tried, a);
        return;
    }
    applying_free(a);
}

/* In the other thread. */
static void read_file(uv_work_t *work)
{
    struct applying *a = work->data;
    struct yaml *y =
        yaml_from_bytes(a->in.file[0] != '\0' ? a->in.file : "services.yaml", a->in.yaml, strlen(a->in.yaml));

    services_read(a->config, y, &a->context);
    if (yaml_error_count(y) > 0)
        a->mistakes = mistakes_of(y);
    else
        compare(a);
    yaml_destroy(y);
}

static void read_next(struct api *api);

static void refuse_at_the_end(const struct applying *a)
{
    api_refuse(a->x, STATUS_NO_LEADER, "apply the file at another node",
               "this node is being stopped; nothing was applied");
}

/* What was applied since the copy is no different from what is applied during the trials: each entry names the version that it replaces. */
static void on_file_read(uv_work_t *work, int status)
{
    struct applying *a = work->data;

    ASSERT(status == 0); /* nobody cancels it */
    a->api->reading = a->next;
    read_next(a->api);
    if (a->api->closing) {
        refuse_at_the_end(a);
    } else if (a->mistakes != NULL) {
        api_answer(a->x, 400, a->mistakes);
        a->mistakes = NULL;
    } else if (!is_abandoned(a) && !refuses_base(a)) {
        apply(a);
        return;
    }
    applying_free(a);
}

static struct state *copy_applied(const struct state *s)
{
    struct state *copy = memory_zeroed(sizeof *copy); /* what is not copied takes no memory */

    memcpy(copy->sites, s->sites, sizeof copy->sites);
    copy->config_version = s->config_version;
    copy->service_end = s->service_end;
    for (unsigned i = 0; i < s->service_end; i++) {
        copy->services[i].present = s->services[i].present;
        copy->services[i].config_version = s->services[i].config_version;
        copy->services[i].config = s->services[i].config;
    }
    return copy;
}

/* One file at a time: Raft needs the other threads for its disk. */
static void read_next(struct api *api)
{
    const struct state *s = api_state(api);
    struct applying *a = api->reading;

    for (; a != NULL && api->closing; a = api->reading) {
        api->reading = a->next;
        refuse_at_the_end(a);
        applying_free(a);
    }
    if (a == NULL)
        return;
    a->applied = copy_applied(s);
    a->behind = api_self(api).behind;
    a->leaderless = api_self(api).leader == 0;
    a->raft = raft_timing_of_election(s->election_ms);
    a->context = (struct services_context){ action_site_names(a->applied), &a->raft };
    a->config = memory_zeroed(sizeof *a->config);
    a->differences = json_make_array();
    a->work.data = a;
    ASSERT(uv_queue_work(api->loop, &a->work, read_file, on_file_read) == 0);
}

/* True: takes `a`. False: the request is answered. */
static bool joins_queue(const struct api_call *c, struct applying *a)
{
    const char *dry_run = http_parameter(c->request, "dry_run");
    bool real = dry_run != NULL && text_equal(dry_run, "0");
    struct applying **end = &c->api->reading;
    unsigned waiting = 0;

    a->dry_run = dry_run != NULL && text_equal(dry_run, "1");
    for (; *end != NULL; end = &(*end)->next)
        waiting++;
    if (a->in.force[0] != '\0' && !text_equal(a->in.force, "address"))
        api_refuse(c->x, STATUS_INVALID, NULL, "force: expected address, got '%s'", a->in.force);
    else if (c->request->parameter_count !=
             (a->dry_run || real ? 1 : 0)) /* a misspelt dry run must not apply the file */
        api_refuse(c->x, STATUS_INVALID, NULL, "the query may only be dry_run=1 or dry_run=0");
    else if (waiting == WAITING_MAX)
        api_refuse(c->x, STATUS_FULL, "try again in a moment", "%d other files wait to be read; nothing was applied",
                   WAITING_MAX);
    else
        *end = a;
    return *end == a;
}

void api_config_apply(const struct api_call *c)
{
    struct applying *a = memory_zeroed(sizeof *a);
    struct error err = ERROR_NONE;
    struct json_t *body = json_read(c->request->body, c->request->body_bytes, &err);
    bool queued = false;

    a->api = c->api;
    a->x = c->x;
    a->in.base_version = NO_BASE;
    api_who(c->request, a->who);
    if (c->s->cluster_id == 0)
        api_refuse(c->x, STATUS_NO_LEADER, "wait until the nodes have elected a leader; coordctl status",
                   "the cluster has no first entry yet: its sites are not known");
    else if (body == NULL || json_to_record(body, &apply_record, &a->in, &err) != STATUS_OK)
        api_refuse(c->x, STATUS_INVALID, NULL, "%s", err.text);
    else
        queued = joins_queue(c, a);
    json_free(body);
    if (!queued)
        applying_free(a);
    else if (c->api->reading == a)
        read_next(c->api);
}
