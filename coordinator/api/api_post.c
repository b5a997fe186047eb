/* A request that becomes one command. What the log answers is what the caller gets: nothing is decided before it, except whether the request
 * itself is complete (an override is typed, with a reason and the service's name). */
#include "api/api_internal.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/text.h"
#include "core/gates.h"
#include "core/stand_down.h"
#include "core/switchover.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define PAUSE_MS_MAX (30 * INT64_C(86400000))

/* {"status":"ok","message":...} or the log's refusal. */
static void answer_done(struct api_submission *submission, const struct outcome *outcome)
{
    struct json_t *body;

    if (outcome->status != STATUS_OK) {
        api_refuse(submission->x, outcome->status, NULL, "%s", outcome->reason);
        return;
    }
    body = json_make_object();
    json_put_text(body, "status", "ok");
    json_put_text(body, "message", submission->message);
    api_answer(submission->x, 200, body);
}

bool api_read_body(const struct api_call *c, const struct record *record, void *out)
{
    const char *bytes = c->request->body_bytes > 0 ? c->request->body : "{}";
    struct error err = ERROR_NONE;
    struct json_t *body = json_read(bytes, c->request->body_bytes > 0 ? c->request->body_bytes : 2, &err);
    bool good = body != NULL && json_to_record(body, record, out, &err) == STATUS_OK;

    if (!good)
        api_refuse(c->x, STATUS_INVALID, NULL, "%s", err.text);
    json_free(body);
    return good;
}

bool api_overrides(const struct api_call *c, const struct api_override *in, const char *const *words, size_t gate_count,
                   uint32_t overridable, const char *name, uint32_t *out)
{
    char names[200] = "";

    *out = 0;
    for (size_t g = 0; g < gate_count; g++)
        if ((overridable >> g & 1u) != 0)
            text_add(names, sizeof names, "%s%s", names[0] != '\0' ? ", " : "", words[g]);
    for (uint32_t i = 0; i < in->force_count; i++) {
        size_t gate = 0;
        while (gate < gate_count && ((overridable >> gate & 1u) == 0 || strcmp(words[gate], in->force[i]) != 0))
            gate++;
        if (gate == gate_count) {
            api_refuse(c->x, STATUS_INVALID, NULL, "'%s' is no gate that can be overridden; those are %s", in->force[i],
                       names);
            return false;
        }
        *out |= 1u << gate;
    }
    if (in->force_count == 0 || (in->reason[0] != '\0' && strcmp(in->confirm, name) == 0))
        return true;
    api_refuse(c->x, STATUS_INVALID, "add --reason \"WHY\" --confirm NAME; both stand in the events",
               "an override is typed: it needs a reason, and the name '%s' as confirmation", name);
    return false;
}

struct command *api_new_command(const struct http_request *request, enum command_kind kind)
{
    struct command *command = calloc(1, sizeof *command);

    ASSERT(command != NULL);
    command_clear(command, kind);
    api_who(request, command->who);
    return command;
}

/* ---- promote ---- */

struct promote_request {
    char site[NAME_MAX_BYTES];
    struct api_override override;
    bool dry_run;
};

static const struct field promote_fields[] = {
    FIELD(promote_request, site, "site", TEXT, .required = true),
    FIELD_LIST(promote_request, override.force, override.force_count, "force", TEXTS),
    FIELD(promote_request, override.reason, "reason", TEXT),
    FIELD(promote_request, override.confirm, "confirm", TEXT),
    FIELD(promote_request, dry_run, "dry_run", BOOL),
};
static const struct record promote_record = RECORD("promote", promote_fields);
/* Nothing is forced: it is done as it should be, or not at all. */
static const struct field switchover_fields[] = {
    FIELD(promote_request, site, "site", TEXT, .required = true),
    FIELD(promote_request, override.reason, "reason", TEXT),
    FIELD(promote_request, dry_run, "dry_run", BOOL),
};
static const struct record switchover_record = RECORD("switchover", switchover_fields);

static struct json_t *promote_started(const struct state *s, service_id service, site_id site, operation_id operation,
                                      const char *message, struct json_t *gates)
{
    struct json_t *body = json_make_object();

    json_put_text(body, "status", "ok");
    if (operation != 0)
        json_put_int(body, "operation", (int64_t)operation);
    else
        json_put(body, "operation", NULL);
    json_put_text(body, "service", s->services[service].config.name);
    json_put_text(body, "site", state_site_name(s, site));
    json_put_text(body, "message", message);
    json_put(body, "gates", gates);
    return body;
}

/* The exact command that would override what says no now, or why no override exists. */
static void override_command(const struct state *s, service_id service, site_id site, uint32_t no, uint32_t overrides,
                             char *out, size_t capacity)
{
    const char *name = s->services[service].config.name;
    uint32_t firm = no & gates_check(s, service, site, OPERATION_PROMOTE, UINT32_MAX, s->now_ms);
    bool old_primary = ((no >> GATE_STANDBY) & 1u) != 0; /* else that gate is firm */
    char force[160] = "", why[GATE_TEXT_MAX_BYTES];

    for (int g = 0; g < GATE_COUNT; g++) {
        bool stands = ((no >> g) & 1u) != 0;
        if (stands && g == GATE_ARMED) {
            text_set(out, capacity, "coordctl arm %s", name);
            return;
        }
        if (stands && g == GATE_OPERATION && s->services[service].operation.state != OPERATION_PROMOTED) {
            text_set(out, capacity, "coordctl abort %" PRIu64 ", or wait for it: coordctl report %" PRIu64,
                     s->services[service].operation.id, s->services[service].operation.id);
            return;
        }
        if (((firm >> g) & 1u) != 0) {
            gate_reason(s, service, site, (enum gate)g, s->now_ms, why, sizeof why);
            text_set(out, capacity, "%s (nobody can override this)", why);
            return;
        }
        if (stands || ((overrides >> g) & 1u) != 0)
            text_add(force, sizeof force, "%s%s", force[0] != '\0' ? "," : "", gate_word((enum gate)g));
    }
    if (no == 0)
        out[0] = '\0'; /* the log refused for another reason */
    else
        text_set(out, capacity, "%s%s%scoordctl promote %s -s %s --force=%s --reason \"WHY\" --confirm %s",
                 old_primary ? "only if no newer server is left (all that was written since " : "",
                 old_primary ? state_site_name(s, site) : "", old_primary ? " was the primary is lost): " : "",
                 state_site_name(s, site), name, force, name);
}

static void answer_gates(struct api *api, struct http_exchange *x, service_id service, site_id site, uint32_t overrides,
                         const char *message)
{
    const struct state *s = api_state(api);
    uint32_t no = gates_check(s, service, site, OPERATION_PROMOTE, overrides, s->now_ms);
    char fix[400];
    struct json_t *body;

    override_command(s, service, site, no, overrides, fix, sizeof fix);
    body = api_error(STATUS_REFUSED, fix[0] != '\0' ? fix : NULL, message);
    json_put(body, "gates", api_view_gates(s, service, site, OPERATION_PROMOTE, overrides, s->now_ms));
    api_answer(x, 409, body);
}

/* An operation is numbered by the entry that started it. */
static bool operation_is_visible(const struct state *s, const struct api_submission *submission,
                                 const struct outcome *outcome)
{
    (void)submission;
    return s->applied_index >= outcome->value;
}

static void answer_started(struct api_submission *submission, const struct outcome *outcome)
{
    if (outcome->status != STATUS_OK)
        api_refuse(submission->x, outcome->status, NULL, "%s", outcome->reason);
    else
        api_answer(submission->x, 202,
                   promote_started(api_state(submission->api), submission->service, submission->site, outcome->value,
                                   submission->message, json_make_array()));
}

static void answer_promote(struct api_submission *submission, const struct outcome *outcome)
{
    if (outcome->status == STATUS_REFUSED)
        answer_gates(submission->api, submission->x, submission->service, submission->site, submission->overrides,
                     outcome->reason);
    else
        answer_started(submission, outcome);
}

/* Whoever gives up writes, or takes an old primary, does not want to wait for the present one. */
static enum operation_kind kind_of_move(const struct state *s, service_id service, uint32_t overrides)
{
    return (overrides & (1u << GATE_GAP | 1u << GATE_STANDBY)) == 0 && switchover_objection(s, service) == NULL
               ? OPERATION_SWITCHOVER
               : OPERATION_PROMOTE;
}

void api_promote(const struct api_call *c)
{
    struct api *api = c->api;
    struct http_exchange *x = c->x;
    service_id service = c->service;
    const struct state *s = api_state(api);
    const struct service *svc = &s->services[service];
    static const char *const words[] = { GATE_LIST(ENUM_WORD) };
    struct promote_request in;
    struct api_submission submission = {
        .api = api, .x = x, .service = service, .answer = answer_promote, .visible = operation_is_visible
    };
    bool switchover = strcmp(c->part[3], "switchover") == 0;
    enum operation_kind kind;
    struct command *command;
    char fix[200];

    memset(&in, 0, sizeof in);
    if (!api_read_body(c, switchover ? &switchover_record : &promote_record, &in) ||
        !api_overrides(c, &in.override, words, GATE_COUNT, GATES_OVERRIDABLE, svc->config.name, &submission.overrides))
        return;
    submission.site = state_site(s, in.site);
    if (submission.site == SITE_NONE || service_config_site(&svc->config, submission.site) == NULL) {
        api_refuse(x, STATUS_NOT_FOUND, "coordctl status", "service '%s' has no site '%s'", svc->config.name, in.site);
        return;
    }
    if (svc->primary == submission.site && !operation_active(&svc->operation)) {
        api_answer(x, 200,
                   promote_started(s, service, submission.site, 0, "it is the primary already", json_make_array()));
        return;
    }
    kind = kind_of_move(s, service, submission.overrides);
    if (switchover && kind != OPERATION_SWITCHOVER) {
        text_set(fix, sizeof fix, "is its primary lost: coordctl promote %s -s %s", in.site, svc->config.name);
        api_refuse(x, STATUS_REFUSED, fix, "a switchover of %s is not possible: %s", svc->config.name,
                   switchover_objection(s, service));
        return;
    }
    if (kind == OPERATION_SWITCHOVER && stand_down_pending(s, service, submission.site, fix, sizeof fix)) {
        api_refuse(x, STATUS_REFUSED, fix, "%s is not prepared to take %s back", in.site, svc->config.name);
        return;
    }
    if (in.dry_run) {
        if (gates_check(s, service, submission.site, OPERATION_PROMOTE, submission.overrides, s->now_ms) != 0)
            answer_gates(api, x, service, submission.site, submission.overrides, "a gate says no; nothing was started");
        else
            api_answer(x, 200,
                       promote_started(s, service, submission.site, 0, "every gate says yes; nothing was started",
                                       api_view_gates(s, service, submission.site, OPERATION_PROMOTE,
                                                      submission.overrides, s->now_ms)));
        return;
    }
    command = api_new_command(c->request, COMMAND_OPERATION_START);
    command->operation_start.service = service;
    command->operation_start.kind = kind;
    command->operation_start.from = svc->primary;
    command->operation_start.to = submission.site;
    command->operation_start.epoch = svc->lease.epoch;
    command->operation_start.overrides = submission.overrides;
    text_set(command->operation_start.reason, sizeof command->operation_start.reason, "%s",
             in.override.reason[0] != '\0' ? in.override.reason : "by hand");
    text_set(submission.message, sizeof submission.message, "%s of %s to %s has started",
             kind == OPERATION_SWITCHOVER ? "switchover" : "promotion", svc->config.name, in.site);
    api_submit(&submission, command);
    free(command);
}

/* ---- takeover, arm, pause, resume ---- */

struct reason_request {
    char reason[DETAIL_MAX_BYTES];
    int64_t for_ms;
    bool fenced;
    char confirm[NAME_MAX_BYTES];
    char step[NAME_MAX_BYTES];
};

void api_takeover(const struct api_call *c)
{
    static const struct field fields[] = { FIELD(reason_request, reason, "reason", TEXT) };
    static const struct record record = RECORD("body", fields);
    const struct service *svc = &api_state(c->api)->services[c->service];
    struct api_submission submission = { .api = c->api,
                                         .x = c->x,
                                         .service = c->service,
                                         .site = svc->primary,
                                         .answer = answer_started,
                                         .visible = operation_is_visible };
    struct reason_request in;
    struct command *command;

    memset(&in, 0, sizeof in);
    if (!api_read_body(c, &record, &in))
        return;
    command = api_new_command(c->request, COMMAND_OPERATION_START);
    command->operation_start.service = c->service;
    command->operation_start.kind = OPERATION_TAKEOVER;
    command->operation_start.from = command->operation_start.to = svc->primary;
    command->operation_start.epoch = svc->lease.epoch;
    text_set(command->operation_start.reason, sizeof command->operation_start.reason, "%s",
             in.reason[0] != '\0' ? in.reason : "by hand");
    text_set(submission.message, sizeof submission.message,
             "what follows a promotion of %s is done once more, where it is", svc->config.name);
    api_submit(&submission, command);
    free(command);
}

struct run_request {
    char site[NAME_MAX_BYTES];
    char argument[ARGUMENT_MAX_BYTES];
    char reason[DETAIL_MAX_BYTES];
};

/* It becomes a variable of a program. */
static bool is_argument(const char *text)
{
    while (*text >= ' ' && *text <= '~')
        text++;
    return *text == '\0';
}
static const struct shape shape_argument = { is_argument, "one line of ASCII" };

void api_run(const struct api_call *c)
{
    static const struct field fields[] = { FIELD(run_request, site, "site", TEXT),
                                           FIELD(run_request, argument, "argument", TEXT, .shape = &shape_argument),
                                           FIELD(run_request, reason, "reason", TEXT) };
    static const struct record record = RECORD("body", fields);
    const struct state *s = api_state(c->api);
    const struct service *svc = &s->services[c->service];
    struct api_submission submission = {
        .api = c->api, .x = c->x, .service = c->service, .answer = answer_started, .visible = operation_is_visible
    };
    const struct runbook *runbook = api_runbook_named(c);
    struct run_request in;
    struct command *command;

    memset(&in, 0, sizeof in);
    if (runbook == NULL || !api_read_body(c, &record, &in))
        return;
    submission.site = in.site[0] != '\0'          ? state_site(s, in.site)
                      : svc->primary != SITE_NONE ? svc->primary
                                                  : svc->config.primary;
    if (submission.site == SITE_NONE || service_config_site(&svc->config, submission.site) == NULL) {
        api_refuse(c->x, STATUS_NOT_FOUND, "coordctl status", "service '%s' has no site '%s'", svc->config.name,
                   in.site);
        return;
    }
    command = api_new_command(c->request, COMMAND_OPERATION_START);
    command->operation_start.service = c->service;
    command->operation_start.kind = OPERATION_RUNBOOK;
    command->operation_start.from = svc->primary;
    command->operation_start.to = submission.site;
    command->operation_start.epoch = svc->lease.epoch;
    (void)text_copy(command->operation_start.runbook, sizeof command->operation_start.runbook, runbook->name);
    (void)text_copy(command->operation_start.argument, sizeof command->operation_start.argument, in.argument);
    (void)text_copy(command->operation_start.reason, sizeof command->operation_start.reason, in.reason);
    text_set(submission.message, sizeof submission.message, "runbook %s begins at %s", runbook->name,
             state_site_name(s, submission.site));
    api_submit(&submission, command);
    free(command);
}

void api_rejoin(const struct api_call *c)
{
    static const struct field fields[] = { FIELD(promote_request, site, "site", TEXT, .required = true) };
    static const struct record record = RECORD("rejoin", fields);
    const struct state *s = api_state(c->api);
    const struct service *svc = &s->services[c->service];
    struct api_submission submission = { .api = c->api, .x = c->x, .service = c->service, .answer = answer_done };
    struct promote_request in;
    struct command *command;

    memset(&in, 0, sizeof in);
    if (!api_read_body(c, &record, &in))
        return;
    submission.site = state_site(s, in.site);
    if (submission.site == SITE_NONE || service_config_site(&svc->config, submission.site) == NULL) {
        api_refuse(c->x, STATUS_NOT_FOUND, "coordctl status", "service '%s' has no site '%s'", svc->config.name,
                   in.site);
        return;
    }
    command = api_new_command(c->request, COMMAND_REJOIN);
    command->rejoin = (struct command_rejoin){ c->service, submission.site };
    text_set(submission.message, sizeof submission.message,
             "the coordinator at %s makes its server a standby of %s: coordctl status says when it is ready, and its "
             "log (event=rejoin_failed) what is in the way",
             in.site, state_site_name(s, svc->primary));
    api_submit(&submission, command);
    free(command);
}

static bool change_is_visible(const struct state *s, const struct api_submission *submission,
                              const struct outcome *outcome)
{
    const struct service *svc = &s->services[submission->service];

    (void)outcome;
    switch (submission->change) {
    case SERVICE_ARM:
        return svc->armed;
    case SERVICE_PAUSE:
        return svc->paused;
    case SERVICE_RESUME:
    case SERVICE_PAUSE_OVER:
        return !svc->paused;
    case SERVICE_CHANGE_COUNT:
        break;
    }
    return true;
}

void api_service_set(const struct api_call *c)
{
    const char *word = c->part[3];
    enum service_change change = text_equal(word, "arm")     ? SERVICE_ARM
                                 : text_equal(word, "pause") ? SERVICE_PAUSE
                                                             : SERVICE_RESUME;
    static const struct field fields[] = { FIELD(reason_request, reason, "reason", TEXT),
                                           FIELD(reason_request, for_ms, "for_ms", INT, .max = PAUSE_MS_MAX,
                                                 .unit = "milliseconds") };
    const struct record record = { .name = "body", .fields = fields, .field_count = change == SERVICE_PAUSE ? 2 : 0 };
    const char *name = api_state(c->api)->services[c->service].config.name;
    struct api_submission submission = { .api = c->api,
                                         .x = c->x,
                                         .service = c->service,
                                         .change = change,
                                         .answer = answer_done,
                                         .visible = change_is_visible };
    struct reason_request in;
    struct command *command;
    char span[TEXT_SPAN_MAX_BYTES];

    memset(&in, 0, sizeof in);
    if (!api_read_body(c, &record, &in))
        return;
    command = api_new_command(c->request, COMMAND_SERVICE_SET);
    command->service_set.service = c->service;
    command->service_set.change = change;
    command->service_set.for_ms = (uint32_t)in.for_ms;
    text_set(command->service_set.reason, sizeof command->service_set.reason, "%s", in.reason);
    if (change == SERVICE_PAUSE)
        text_set(submission.message, sizeof submission.message,
                 "%s is paused %s%s: no failover starts, and the lease is not enforced", name,
                 in.for_ms > 0 ? "for " : "until coordctl resume", in.for_ms > 0 ? text_span(span, in.for_ms) : "");
    else if (change == SERVICE_ARM && api_state(c->api)->services[c->service].paused)
        text_set(submission.message, sizeof submission.message,
                 "%s is armed, and paused: no failover starts before coordctl resume %s", name, name);
    else
        text_set(submission.message, sizeof submission.message, "%s is %s: a failover may start", name,
                 change == SERVICE_ARM ? "armed" : "resumed");
    api_submit(&submission, command);
    free(command);
}

/* ---- operations ---- */

/* An approval and an abort move the operation; a certificate and a skip show in its steps, which is soon enough. */
static bool act_is_visible(const struct state *s, const struct api_submission *submission,
                           const struct outcome *outcome)
{
    const struct operation *op = api_find_operation(s, submission->operation);

    (void)outcome;
    if (op == NULL)
        return true;
    if (submission->kind == COMMAND_OPERATION_APPROVE)
        return op->state != OPERATION_PROPOSED;
    if (submission->kind == COMMAND_OPERATION_ABORT)
        return op->state != OPERATION_PROPOSED && op->state != OPERATION_RUNNING;
    return true;
}

static void submit_operation(const struct api_call *c, operation_id id, enum command_kind kind, const char *reason,
                             const char *done)
{
    struct api_submission submission = {
        .api = c->api, .x = c->x, .operation = id, .kind = kind, .answer = answer_done, .visible = act_is_visible
    };
    struct command *command = api_new_command(c->request, kind);

    /* The three kinds share their fields. */
    command->operation_approve.operation = id;
    text_set(command->operation_approve.reason, sizeof command->operation_approve.reason, "%s",
             reason[0] != '\0' ? reason : "by hand");
    text_set(submission.message, sizeof submission.message, "operation %" PRIu64 " %s", id, done);
    api_submit(&submission, command);
    free(command);
}

/* skip, or begin: `retry`, and `approve` with a step. */
static void submit_step(const struct api_call *c, operation_id id, enum command_kind kind,
                        const struct reason_request *in)
{
    struct api_submission submission = { .api = c->api, .x = c->x, .answer = answer_done };
    struct command *command;

    if (kind == COMMAND_STEP_SKIP && in->reason[0] == '\0') {
        api_refuse(c->x, STATUS_INVALID, "add --reason \"WHY\"", "a step that is skipped needs a reason");
        return;
    }
    command = api_new_command(c->request, kind);
    command->step_skip.operation = id; /* both share their fields */
    text_set(command->step_skip.step, sizeof command->step_skip.step, "%s", in->step);
    text_set(command->step_skip.reason, sizeof command->step_skip.reason, "%s", in->reason);
    text_set(submission.message, sizeof submission.message, "step %s of operation %" PRIu64 " %s", in->step, id,
             kind == COMMAND_STEP_SKIP ? "is skipped" : "begins");
    api_submit(&submission, command);
    free(command);
}

static void step_word_given(const struct api_call *c, operation_id id, enum command_kind kind)
{
    static const struct field fields[] = { FIELD(reason_request, reason, "reason", TEXT),
                                           FIELD(reason_request, step, "step", TEXT, .required = true) };
    static const struct record record = RECORD("body", fields);
    struct reason_request in;

    memset(&in, 0, sizeof in);
    if (api_read_body(c, &record, &in))
        submit_step(c, id, kind, &in);
}

static void approve(const struct api_call *c, operation_id id)
{
    static const struct field fields[] = { FIELD(reason_request, reason, "reason", TEXT),
                                           FIELD(reason_request, confirm, "confirm", TEXT),
                                           FIELD(reason_request, fenced, "fenced", BOOL),
                                           FIELD(reason_request, step, "step", TEXT) };
    static const struct record record = RECORD("body", fields);
    const struct state *s = api_state(c->api);
    const struct operation *op = api_find_operation(s, id);
    const char *service;
    struct reason_request in;

    memset(&in, 0, sizeof in);
    if (!api_read_body(c, &record, &in))
        return;
    if (!in.fenced && in.step[0] != '\0') {
        submit_step(c, id, COMMAND_STEP_BEGIN, &in);
        return;
    }
    if (!in.fenced) {
        submit_operation(c, id, COMMAND_OPERATION_APPROVE, in.reason, "approved");
        return;
    }
    service = op != NULL ? s->services[op->service].config.name : ""; /* it may have ended in this moment */
    if (in.reason[0] == '\0' || strcmp(in.confirm, service) != 0) {
        api_refuse(c->x, STATUS_INVALID, "add --reason \"WHY\" --confirm SERVICE; both stand in the report",
                   "you vouch that the old primary can no longer acknowledge a write: that needs a reason, and the "
                   "service's name '%s' as confirmation",
                   service);
        return;
    }
    submit_operation(c, id, COMMAND_OPERATOR_CERTIFICATE, in.reason, "has your word that the old primary is off");
}

void api_operation_act(const struct api_call *c)
{
    const struct operation *op = api_operation_named(c);
    const char *action = c->part[3];
    static const struct field fields[] = { FIELD(reason_request, reason, "reason", TEXT) };
    static const struct record record = RECORD("body", fields);
    struct reason_request in;

    if (op == NULL)
        return;
    memset(&in, 0, sizeof in);
    if (strcmp(action, "abort") == 0) {
        if (api_read_body(c, &record, &in))
            submit_operation(c, op->id, COMMAND_OPERATION_ABORT, in.reason, "is aborted");
    } else if (strcmp(action, "approve") == 0) {
        approve(c, op->id);
    } else if (strcmp(action, "skip") == 0) {
        step_word_given(c, op->id, COMMAND_STEP_SKIP);
    } else if (strcmp(action, "retry") == 0) {
        step_word_given(c, op->id, COMMAND_STEP_BEGIN);
    } else {
        api_refuse(c->x, STATUS_NOT_FOUND, NULL,
                   "an operation has no action '%.40s'; those are abort, approve, retry, skip", action);
    }
}
