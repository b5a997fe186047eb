/* Reads a request's body, submits its command, and answers. The answer is held until this node has applied the command too, so that a client of a follower
 * sees its own change in its next read. After HOLD_MS the answer goes out anyway. */
#include "api/api_internal.h"

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "core/gates.h"
#include "io/clock.h"

#include <stdlib.h>
#include <string.h>

#define NO_LEADER_FIX "coordctl status at each node: more than half of them must run and reach each other"
#define HOLD_MS 2000 /* longer than a follower in contact ever lags behind */
#define HOLD_LOOK_MS 100
#define PAUSE_MS_MAX (30 * INT64_C(86400000))

/* ---- the request ---- */

/* A runbook's argument becomes an environment variable of a program. */
static bool is_argument(const char *text)
{
    while (*text >= ' ' && *text <= '~')
        text++;
    return *text == '\0';
}
static const struct shape shape_argument = { is_argument, "one line of ASCII" };

static const struct field body_fields[] = {
    FIELD(api_body, site, "site", TEXT),
    FIELD(api_body, step, "step", TEXT),
    FIELD(api_body, to, "to", TEXT),
    FIELD(api_body, reason, "reason", TEXT),
    FIELD(api_body, argument, "argument", TEXT, .shape = &shape_argument),
    FIELD_LIST(api_body, force, force_count, "force", TEXTS),
    FIELD(api_body, confirm, "confirm", TEXT),
    FIELD(api_body, mode, "mode", ENUM, .words = drill_mode_words),
    FIELD(api_body, for_ms, "for_ms", INT, .min = 1, .max = PAUSE_MS_MAX, .unit = "milliseconds"),
    FIELD(api_body, soak_ms, "soak_ms", INT, .max = DRILL_SOAK_MS_MAX, .unit = "milliseconds"),
    FIELD(api_body, dry_run, "dry_run", BOOL),
    FIELD(api_body, fenced, "fenced", BOOL),
    FIELD(api_body, stay, "stay", BOOL),
};
#define BODY_FIELD_COUNT (sizeof body_fields / sizeof body_fields[0])

bool api_read_record(const struct api_call *c, const struct record *record, void *out)
{
    /* Left out, each of these lets coord choose. A script's variable that is not set must not. */
    static const char *const choices[] = { "site", "step", "to", NULL };
    const char *bytes = c->request->body_bytes > 0 ? c->request->body : "{}";
    struct error err = ERROR_NONE;
    struct json_t *body = json_read(bytes, c->request->body_bytes > 0 ? c->request->body_bytes : 2, &err);
    bool good = body != NULL && json_to_record(body, record, out, &err) == STATUS_OK;

    for (const char *const *key = choices; good && *key != NULL; key++)
        if (json_look_text(body, *key) != NULL && json_look_text(body, *key)[0] == '\0') {
            good = false;
            (void)error_set(&err, STATUS_INVALID, "`%s` is empty: give a name", *key);
        }
    if (c->request->parameter_count > 0) { /* ?dry_run=1 must not start a promotion */
        good = false;
        (void)error_set(&err, STATUS_INVALID, "this path takes no query: its keys belong in the JSON body");
    }
    if (!good)
        api_refuse(c->x, STATUS_INVALID, NULL, "%s", err.text);
    json_free(body);
    return good;
}

bool api_read_body(const struct api_call *c, const char *required, const char *optional, struct api_body *out)
{
    struct field fields[BODY_FIELD_COUNT];
    struct record record = { .name = "body", .fields = fields };

    for (size_t i = 0; i < BODY_FIELD_COUNT; i++) {
        struct field field = body_fields[i];

        field.required = text_has_word(required, field.key);
        if (field.required || text_has_word(optional, field.key))
            fields[record.field_count++] = field;
    }
    memset(out, 0, sizeof *out);
    if (!api_read_record(c, &record, out))
        return false;
    text_clean(out->reason, strlen(out->reason),
               false); /* a person's reason must not pass for a phrase of the leader */
    return true;
}

bool api_overrides(const struct api_call *c, const struct api_body *in, uint32_t gates, const char *name, uint32_t *out)
{
    uint32_t overridable = gates & GATES_OVERRIDABLE;

    *out = 0;
    for (uint32_t i = 0; i < in->force_count; i++) {
        enum gate gate = 0;
        while (gate < GATE_COUNT && strcmp(gate_word(gate), in->force[i]) != 0)
            gate++;
        if ((overridable >> gate & 1u) == 0) {
            api_refuse(c->x, STATUS_INVALID, NULL, "gate '%s' cannot be overridden; these can: %s", in->force[i],
                       gates_words(overridable).text);
            return false;
        }
        *out |= 1u << gate;
    }
    if (in->force_count == 0 || (in->reason[0] != '\0' && strcmp(in->confirm, name) == 0))
        return true;
    api_refuse(c->x, STATUS_INVALID, "add --reason \"WHY\" --confirm NAME; both are recorded in the events",
               "an override needs a reason, and the name '%s' as confirmation", name);
    return false;
}

bool api_choose_site(const struct api_call *c, const char *name, site_id otherwise, site_id *out)
{
    const struct service_config *config = &c->svc->config;

    *out = name[0] != '\0' ? state_site(c->s, name) : otherwise;
    if (*out != SITE_NONE && service_config_site(config, *out) != NULL)
        return true;
    if (name[0] != '\0')
        api_refuse(c->x, STATUS_NOT_FOUND, "coordctl status", "service '%s' has no site '%s'", config->name, name);
    else
        api_refuse(c->x, STATUS_NOT_FOUND, "coordctl status", "service '%s' has no site to go to", config->name);
    return false;
}

/* ---- the answer ---- */

struct json_t *api_success(const char *message)
{
    struct json_t *body = json_make_object();

    json_put_text(body, "status", "ok");
    json_put_text(body, "message", message);
    return body;
}

void api_refuse_submission(struct http_exchange *x, enum status status, const char *done)
{
    if (status == STATUS_UNKNOWN || status == STATUS_TIMED_OUT || status == STATUS_CANCELED)
        api_refuse(x, STATUS_UNKNOWN, "check coordctl status and coordctl events before you try again",
                   "contact with the leader was lost: the command may have been carried out, or may still be");
    else if (status == STATUS_NO_LEADER || status == STATUS_UNREACHABLE)
        api_refuse(x, status, NO_LEADER_FIX, "no leader can be reached from this node; %s", done);
    else if (status == STATUS_FULL)
        api_refuse(x, status, "try again in a moment", "too many commands are under way; %s", done);
    else
        api_refuse(x, status, "the leader's log says why: event=command_refused",
                   "the leader did not take the command (%s); %s", status_word(status), done);
}

static void finish(struct api_submission *held)
{
    if (held->outcome.status == STATUS_REFUSED && held->refused != NULL)
        held->refused(held);
    else if (held->outcome.status != STATUS_OK)
        api_refuse(held->x, held->outcome.status, held->fix[0] != '\0' ? held->fix : NULL, "%s", held->outcome.reason);
    else if (held->done != NULL)
        held->done(held);
    else
        api_answer(held->x, 200, api_success(held->message));
    json_free(held->extra);
    free(held);
}

static void on_hold_timer(uv_timer_t *timer)
{
    api_submissions_look(timer->data);
}

void api_submissions_look(struct api *api)
{
    struct api_submission **link = &api->held, *ready = NULL;

    while (*link != NULL) {
        struct api_submission *held = *link;
        if (!api->closing && clock_now_us() < held->until_us && api_state(api)->applied_index < held->outcome.index) {
            link = &held->next;
            continue;
        }
        *link = held->next;
        held->next = ready;
        ready = held;
    }
    if (api->held == NULL && !api->closing)
        (void)uv_timer_stop(&api->hold);
    while (ready != NULL) {
        struct api_submission *held = ready;
        ready = held->next;
        finish(held);
    }
}

static void hold(struct api_submission *held)
{
    struct api *api = held->api;

    if (held->outcome.status != STATUS_OK || api->closing) {
        finish(held);
        return;
    }
    held->until_us = clock_now_us() + HOLD_MS * 1000;
    held->next = api->held;
    api->held = held;
    if (!uv_is_active((uv_handle_t *)&api->hold))
        ASSERT(uv_timer_start(&api->hold, on_hold_timer, HOLD_LOOK_MS, HOLD_LOOK_MS) == 0);
    api_submissions_look(api);
}

static void on_submitted(void *ctx, enum status status, const struct outcome *outcome)
{
    struct api_submission *held = ctx;

    if (status == STATUS_OK) {
        ASSERT(outcome != NULL);
        held->outcome = *outcome;
        hold(held);
        return;
    }
    api_refuse_submission(held->x, status, "nothing was done");
    json_free(held->extra);
    free(held);
}

static struct api_submission *held_new(const struct api_submission *submission)
{
    struct api_submission *held = memory_zeroed(sizeof *held);

    *held = *submission;
    return held;
}

void api_hold(const struct api_submission *submission)
{
    hold(held_new(submission));
}

void api_submit(const struct api_call *c, const struct api_submission *submission)
{
    struct api_submission *held = held_new(submission);

    held->api = c->api;
    held->x = c->x;
    held->service = c->service;
    api_who(c->request, held->command.who);
    c->api->hooks.submit(c->api->hooks.ctx, &held->command, API_SUBMIT_DEADLINE_MS, on_submitted, held);
}
