/* Requests about a service or an operation; each becomes one command. The log decides. Before that, the request is only checked for completeness: an
 * override, for example, needs a reason and the service's name. */
#include "api/api_internal.h"

#include "base/text.h"
#include "core/gates.h"
#include "core/partner.h"
#include "core/rival.h"
#include "core/switchover.h"
#include "core/verdict.h"

#include <inttypes.h>
#include <string.h>

/* ---- promote ---- */

static struct json_t *started_body(const struct state *s, const struct command_operation_start *start,
                                   operation_id operation, const char *message, struct json_t *gates)
{
    struct json_t *body = api_success(message);

    api_put_number(body, "operation", (int64_t)operation);
    json_put_text(body, "service", s->services[start->service].config.name);
    json_put_text(body, "site", state_site_name(s, start->to));
    json_put(body, "gates", gates);
    return body;
}

struct sentence api_price_of_force(const struct state *s, const struct command_operation_start *start, uint32_t no)
{
    const struct service *svc = &s->services[start->service];
    const char *primary = state_site_name(s, svc->primary);
    site_id rival = rival_besides(svc, start->to);
    bool gap = ((no >> GATE_GAP) & 1u) != 0;
    bool behind = ((no >> GATE_READY) & 1u) != 0 && !(partner_holds_all(s, svc) && svc->partner.site == start->to);
    struct sentence out = { "" };

    if (rival != SITE_NONE)
        text_set(out.text, sizeof out.text,
                 "only if PostgreSQL at %s is stopped, and its writes may be lost: ", state_site_name(s, rival));
    if (svc->views[start->to].rival || rival_may_be_newer(s, svc, start->to))
        text_add(out.text, sizeof out.text, "to lose the writes that only %s has: ", primary);
    else if (((no >> GATE_STANDBY) & 1u) != 0)
        text_add(out.text, sizeof out.text,
                 "only if no newer server is left (all that was written since %s was the primary is lost): ",
                 state_site_name(s, start->to));
    else if (!service_enforced(svc) && verdict_serves(s, svc))
        text_add(out.text, sizeof out.text,
                 "to move without a switchover, which may lose the last writes of %s: ", primary);
    else if (gap && svc->primary != SITE_NONE && service_may_write_unleased(svc))
        text_add(out.text, sizeof out.text,
                 "to accept a loss of writes, also of all that %s took without a lease: ", primary);
    else if (rival == SITE_NONE && (gap || behind || start->kind == OPERATION_SWITCHOVER))
        text_set(out.text, sizeof out.text, "mend that; or, to accept a loss of writes: ");
    return out;
}

/* The exact command that would override what says no now, or why no override exists. */
static void override_command(const struct state *s, const struct command_operation_start *start, uint32_t no, char *out,
                             size_t capacity)
{
    service_id service = start->service;
    site_id site = start->to;
    const char *name = s->services[service].config.name;
    uint32_t firm = no & gates_check(s, service, site, OPERATION_PROMOTE, UINT32_MAX, s->now_ms);
    uint32_t first_firm = firm & -firm;
    operation_id operation = s->services[service].operation.id;

    if (no == 0)
        out[0] = '\0'; /* the log refused for another reason */
    else if (first_firm == 1u << GATE_ARMED)
        text_set(out, capacity, "coordctl arm %s", name);
    else if (first_firm == 1u << GATE_OPERATION && s->services[service].operation.state == OPERATION_PROPOSED)
        text_set(out, capacity, "coordctl approve %" PRIu64 ", or coordctl abort %" PRIu64, operation, operation);
    else if (first_firm == 1u << GATE_OPERATION && s->services[service].operation.state == OPERATION_UNDOING)
        text_set(out, capacity, "wait until it is undone, or coordctl skip %" PRIu64 " reconnect --reason \"WHY\"",
                 operation);
    else if (first_firm == 1u << GATE_OPERATION)
        text_set(out, capacity, "coordctl abort %" PRIu64 ", or wait for it: coordctl report %" PRIu64, operation,
                 operation);
    else if (firm == 0 && (no & 1u << GATE_OPERATION) != 0 && start->kind == OPERATION_SWITCHOVER)
        text_set(out, capacity,
                 "let operation %" PRIu64 " end first: coordctl status names its open step, and how to mend or skip it",
                 operation);
    else if (firm != 0)
        text_set(out, capacity, "%s (nobody can override this)", gates_say(s, service, site, firm, s->now_ms).text);
    else
        text_set(out, capacity, "%scoordctl promote %s -s %s --force=%s --reason \"WHY\"",
                 api_price_of_force(s, start, no).text, state_site_name(s, site), name,
                 gates_words(no | start->overrides).text);
}

static void answer_gates(const struct state *s, struct http_exchange *x, const struct command_operation_start *start,
                         const char *message)
{
    uint32_t no = gates_check(s, start->service, start->to, start->kind, start->overrides, s->now_ms);
    char fix[SENTENCE_TEXT_MAX_BYTES + 400];
    struct json_t *body;

    override_command(s, start, no, fix, sizeof fix);
    body = api_error(STATUS_REFUSED, fix[0] != '\0' ? fix : NULL, message);
    json_put(body, "gates", api_view_gates(s, start->service, start->to, start->kind, start->overrides, s->now_ms));
    api_answer(x, 409, body);
}

static void on_promotion_refused(struct api_submission *submission)
{
    if (submission->outcome.value == 0) /* no gate has refused, whatever this node's state says of them */
        api_refuse(submission->x, STATUS_REFUSED, NULL, "%s", submission->outcome.reason);
    else
        answer_gates(api_state(submission->api), submission->x, &submission->command.operation_start,
                     submission->outcome.reason);
}

static void answer_dry_run(const struct state *s, struct http_exchange *x, const struct command_operation_start *start)
{
    if (gates_check(s, start->service, start->to, start->kind, start->overrides, s->now_ms) != 0)
        answer_gates(s, x, start, "dry run: a gate blocks the move; nothing was started");
    else
        api_answer(
            x, 200,
            started_body(s, start, 0, "dry run: no gate blocks the move; nothing was started",
                         api_view_gates(s, start->service, start->to, start->kind, start->overrides, s->now_ms)));
}

static void on_started(struct api_submission *submission)
{
    api_answer(submission->x, 202,
               started_body(api_state(submission->api), &submission->command.operation_start, submission->outcome.value,
                            submission->message, json_make_array()));
}

/* The start of an operation from the present primary, in the present epoch. Its target is the primary until the caller sets another. */
static struct api_submission start_of(const struct api_call *c, enum operation_kind kind)
{
    struct api_submission submission = { .done = on_started };

    command_start(&submission.command, c->s, c->service, kind, c->svc->primary);
    return submission;
}

static bool state_may_be_old(const struct api_call *c)
{
    return api_self(c->api).leader == 0 || api_self(c->api).behind;
}

/* The target is the primary already. After a drill, a failback may have meant another site (core/drill.h). */
static void answer_unmoved(const struct api_call *c, const struct command_operation_start *start)
{
    const struct service *svc = c->svc;
    char message[3 * NAME_MAX_BYTES + 100] = "it is the primary already";

    if (start->to != svc->config.primary && start->to == drill_failback_site(svc, api_now_ms(c->api)))
        text_set(message, sizeof message,
                 "%s, where the last drill began, is the primary already. To move on: coordctl switchover %s -s %s",
                 state_site_name(c->s, start->to), state_site_name(c->s, svc->config.primary), svc->config.name);
    if (rival_stand_in(svc) != SITE_NONE)
        api_refuse(c->x, STATUS_REFUSED, "coordctl status says how to choose between them",
                   "%s is the primary, but gets no lease: %s has stood in for it", state_site_name(c->s, start->to),
                   state_site_name(c->s, rival_stand_in(svc)));
    else if (state_may_be_old(c) ||
             !c->api->hooks.place_known(c->api->hooks.ctx, c->service)) /* it may have missed a move */
        api_refuse_submission(c->x, STATUS_NO_LEADER, "nothing was done");
    else if (verdict_accuses_primary(svc))
        api_refuse(c->x, STATUS_REFUSED, "coordctl status says how to start it, or to move the service",
                   "%s is the primary already, but its verdict is %s", state_site_name(c->s, start->to),
                   verdict_word(svc->views[start->to].verdict));
    else if (operation_active(&svc->operation) && svc->operation.kind != OPERATION_RUNBOOK)
        api_refuse(c->x, STATUS_REFUSED, "coordctl status says what that operation waits for",
                   "%s is the primary already, but operation %" PRIu64 " is under way",
                   state_site_name(c->s, start->to), svc->operation.id);
    else
        api_answer(c->x, 200, started_body(c->s, start, 0, message, json_make_array()));
}

static const char *way_to_enforce(const struct service *svc)
{
    if (!svc->armed)
        return "coordctl arm first; or, ";
    if (svc->config.mode == MODE_SHADOW)
        return "apply mode: propose or auto first; or, ";
    return svc->paused ? "coordctl resume first; or, " : "";
}

void api_promote(const struct api_call *c)
{
    const struct service *svc = c->svc;
    struct api_submission submission = start_of(c, OPERATION_PROMOTE);
    struct command_operation_start *start = &submission.command.operation_start;
    bool switchover = text_equal(c->part[3], "switchover"); /* a switchover overrides no gate */
    struct api_body in;
    struct phrase why = { 0 };
    char fix[200];

    if (!api_read_body(c, "site", switchover ? "reason dry_run" : "reason dry_run force confirm", &in) ||
        !api_overrides(c, &in, GATES_OF_SERVICES, svc->config.name, &start->overrides) ||
        !api_choose_site(c, in.site, SITE_NONE, &start->to))
        return;
    start->kind = switchover_or_promotion(c->s, c->service, start->overrides, &why);
    if (svc->primary == start->to) {
        answer_unmoved(c, start);
    } else if (switchover && start->kind != OPERATION_SWITCHOVER) {
        text_set(fix, sizeof fix, "%sif the primary is lost: coordctl promote %s -s %s", way_to_enforce(svc), in.site,
                 svc->config.name);
        api_refuse(c->x, STATUS_REFUSED, fix, "a switchover of %s is not possible: %s", svc->config.name,
                   phrase_say(why).text);
    } else if (start->kind == OPERATION_SWITCHOVER && switchover_target_refused(c->s, c->service, start->to, &why)) {
        api_refuse(c->x, STATUS_REFUSED, phrase_say(why).text, "%s is not prepared to take %s", in.site,
                   svc->config.name);
    } else if (in.dry_run && state_may_be_old(c)) {
        api_refuse(c->x, STATUS_NO_LEADER, "ask another node; coordctl status shows which are in contact",
                   "a dry run here would judge by an old state: this node knows no leader, or is behind it");
    } else if (in.dry_run) {
        answer_dry_run(c->s, c->x, start);
    } else {
        text_set(start->reason, sizeof start->reason, "%s", in.reason[0] != '\0' ? in.reason : "by hand");
        text_set(submission.message, sizeof submission.message, "%s of %s to %s has started",
                 start->kind == OPERATION_SWITCHOVER ? "switchover" : "promotion", svc->config.name, in.site);
        submission.refused = on_promotion_refused;
        api_submit(c, &submission);
    }
}

/* ---- takeover, arm, pause, resume ---- */

void api_takeover(const struct api_call *c)
{
    struct api_submission submission = start_of(c, OPERATION_TAKEOVER);
    struct command_operation_start *start = &submission.command.operation_start;
    struct api_body in;

    if (!api_read_body(c, "", "reason", &in))
        return;
    text_set(start->reason, sizeof start->reason, "%s", in.reason[0] != '\0' ? in.reason : "by hand");
    text_set(submission.message, sizeof submission.message, "the takeover steps of %s run again at its primary",
             c->svc->config.name);
    api_submit(c, &submission);
}

void api_run(const struct api_call *c)
{
    const struct runbook *runbook = api_runbook_named(c);
    struct api_submission submission = start_of(c, OPERATION_RUNBOOK);
    struct command_operation_start *start = &submission.command.operation_start;
    struct api_body in;

    if (runbook == NULL || !api_read_body(c, "", "site argument reason", &in) ||
        !api_choose_site(c, in.site, c->svc->primary != SITE_NONE ? c->svc->primary : c->svc->config.primary,
                         &start->to))
        return;
    text_set(start->runbook, sizeof start->runbook, "%s", runbook->name);
    text_set(start->argument, sizeof start->argument, "%s", in.argument);
    text_set(start->reason, sizeof start->reason, "%s", in.reason);
    text_set(submission.message, sizeof submission.message, "runbook %s begins at %s", runbook->name,
             state_site_name(c->s, start->to));
    api_submit(c, &submission);
}

void api_rejoin(const struct api_call *c)
{
    struct api_submission submission = { .command = { .kind = COMMAND_REJOIN, .rejoin.service = c->service } };
    struct api_body in;

    if (!api_read_body(c, "site", "", &in) || !api_choose_site(c, in.site, SITE_NONE, &submission.command.rejoin.site))
        return;
    text_set(submission.message, sizeof submission.message,
             "the coordinator at %s makes its server a standby of %s. coordctl status shows when it is ready; failures "
             "are logged there as event=rejoin_failed",
             in.site, state_site_name(c->s, c->svc->primary));
    api_submit(c, &submission);
}

/* What protects the service once it is armed or resumed. */
static const char *what_may_start(const struct state *s, const struct service *svc, enum service_change change,
                                  int64_t now_ms)
{
    if (!svc->armed && change != SERVICE_ARM)
        return "no failover starts before coordctl arm";
    if (svc->primary == SITE_NONE && svc->config.mode != MODE_SHADOW)
        return "lease_guard refuses writes until the first lease; coordctl status says what that waits for";
    if (api_resume_stops_writes(s, svc))
        return "no standby is seen to stream, so replication: sync stops all writes; coordctl pause lets them go on";
    if (svc->config.mode == MODE_SHADOW)
        return "no failover starts while its mode is shadow";
    return gate_abort_pause_left_ms(svc, now_ms) > 0 ? "a failover may start one minute after the last one was aborted"
                                                     : "a failover may start, unless coordctl status names an obstacle";
}

void api_service_set(const struct api_call *c)
{
    const char *word = c->part[3];
    enum service_change change = text_equal(word, "arm")     ? SERVICE_ARM
                                 : text_equal(word, "pause") ? SERVICE_PAUSE
                                                             : SERVICE_RESUME;
    const char *name = c->svc->config.name;
    struct api_submission submission = { .command = { .kind = COMMAND_SERVICE_SET,
                                                      .service_set = { .service = c->service, .change = change } } };
    struct command_service_set *set = &submission.command.service_set;
    struct api_body in;
    char span[TEXT_SPAN_MAX_BYTES];

    if (!api_read_body(c, "", change == SERVICE_PAUSE ? "reason for_ms" : "", &in))
        return;
    set->for_ms = (uint32_t)in.for_ms;
    text_set(set->reason, sizeof set->reason, "%s", in.reason);
    if (change == SERVICE_PAUSE)
        text_set(submission.message, sizeof submission.message,
                 "%s is paused %s%s%s: no failover starts, and the lease is not enforced", name,
                 in.for_ms > 0 ? "for " : "until coordctl resume", in.for_ms > 0 ? text_span(span, in.for_ms) : "",
                 in.for_ms > 0 && c->svc->primary == SITE_NONE ? ", and at least until its first lease" : "");
    else if (change == SERVICE_ARM && c->svc->paused)
        text_set(submission.message, sizeof submission.message,
                 "%s is armed, and paused: no failover starts before coordctl resume %s", name, name);
    else
        text_set(submission.message, sizeof submission.message, "%s is %s: %s", name,
                 change == SERVICE_ARM ? "armed" : "resumed", what_may_start(c->s, c->svc, change, api_now_ms(c->api)));
    api_submit(c, &submission);
}

/* ---- operations ---- */

static void submit_operation(const struct api_call *c, operation_id id, enum command_kind kind, const char *reason,
                             const char *done)
{
    /* The three kinds share their fields. */
    struct api_submission submission = { .command = { .kind = kind, .operation_approve.operation = id } };

    text_set(submission.command.operation_approve.reason, DETAIL_MAX_BYTES, "%s",
             reason[0] != '\0' ? reason : "by hand");
    text_set(submission.message, sizeof submission.message, "operation %" PRIu64 " %s", id, done);
    api_submit(c, &submission);
}

/* skip, or begin: `retry`, and `approve` with a step. */
static void submit_step(const struct api_call *c, operation_id id, enum command_kind kind, const struct api_body *in)
{
    struct api_submission submission = { .command = { .kind = kind,
                                                      .step_skip.operation = id }, /* both share their fields */
                                         .fix = "coordctl status" };

    if (kind == COMMAND_STEP_SKIP && in->reason[0] == '\0') {
        api_refuse(c->x, STATUS_INVALID, "add --reason \"WHY\"", "a step that is skipped needs a reason");
        return;
    }
    submission.command.step_skip.approves = text_equal(c->part[3], "approve");
    text_set(submission.command.step_skip.step, NAME_MAX_BYTES, "%s", in->step);
    text_set(submission.command.step_skip.reason, DETAIL_MAX_BYTES, "%s", in->reason);
    text_set(submission.message, sizeof submission.message, "step %s of operation %" PRIu64 " %s", in->step, id,
             kind == COMMAND_STEP_SKIP ? "is skipped" : "may begin now; coordctl status shows what it still waits for");
    api_submit(c, &submission);
}

static void approve(const struct api_call *c, const struct operation *op)
{
    const char *service = c->s->services[op->service].config.name;
    struct api_body in;

    if (!api_read_body(c, "", "reason confirm fenced step", &in))
        return;
    if (!in.fenced && in.step[0] != '\0')
        submit_step(c, op->id, COMMAND_STEP_BEGIN, &in);
    else if (!in.fenced)
        submit_operation(c, op->id, COMMAND_OPERATION_APPROVE, in.reason, "approved");
    else if (in.reason[0] == '\0' || strcmp(in.confirm, service) != 0)
        api_refuse(c->x, STATUS_INVALID, "add --reason \"WHY\" --confirm SERVICE; both are recorded in the report",
                   "you vouch that the old primary can no longer acknowledge a write: that needs a reason, and the "
                   "service's name '%s' as confirmation",
                   service);
    else
        submit_operation(c, op->id, COMMAND_OPERATOR_CERTIFICATE, in.reason,
                         "has your word that the old primary is off");
}

void api_operation_act(const struct api_call *c)
{
    const struct operation *op = api_operation_named(c);
    const char *action = c->part[3];
    struct api_body in;

    if (op == NULL)
        return;
    if (strcmp(action, "abort") == 0) {
        if (api_read_body(c, "", "reason", &in))
            submit_operation(c, op->id, COMMAND_OPERATION_ABORT, in.reason, "is aborted");
    } else if (strcmp(action, "approve") == 0) {
        approve(c, op);
    } else if (strcmp(action, "skip") == 0 || strcmp(action, "retry") == 0) {
        if (api_read_body(c, "step", "reason", &in))
            submit_step(c, op->id, strcmp(action, "skip") == 0 ? COMMAND_STEP_SKIP : COMMAND_STEP_BEGIN, &in);
    } else {
        api_refuse(c->x, STATUS_NOT_FOUND, NULL,
                   "an operation has no action '%s'; expected one of: abort, approve, retry, skip",
                   TEXT_SHORT(action, 40));
    }
}
