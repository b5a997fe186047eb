/* What status says while an operation is open and after it, and what it adds wherever it advises a promotion by hand. */
#include "api/api_internal.h"

#include <inttypes.h>
#include <string.h>

#include "base/text.h"
#include "core/gates.h"
#include "core/partner.h"
#include "core/plan.h"
#include "core/verdict.h"

void api_qualify_promote(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    const struct operation *op = &svc->operation;
    uint32_t firm;

    if (strstr(out->way_out, "coordctl promote") == NULL)
        return;
    firm = gates_check(s, (service_id)(svc - s->services), svc->primary, OPERATION_PROMOTE, UINT32_MAX, s->now_ms);
    if (op->state == OPERATION_PROMOTED && strstr(out->way_out, "--force=operation") == NULL)
        text_add(out->way_out, sizeof out->way_out,
                 " (operation %" PRIu64 " is open, so promote needs --force=operation)", op->id);
    if (op->state == OPERATION_WORKING && ((firm >> GATE_OPERATION) & 1u) != 0)
        text_add(out->way_out, sizeof out->way_out,
                 " (runbook %s is open, so promote needs coordctl abort %" PRIu64 " first)", op->runbook, op->id);
    if (((firm >> GATE_ARMED) & 1u) != 0)
        text_add(out->way_out, sizeof out->way_out, " (promote needs coordctl arm %s first)", svc->config.name);
}

/* The move's own first write counts too, because the probes report theirs a moment later. */
static const char *writes_or_not(const struct state *s, const struct service *svc)
{
    const struct step_run *first = operation_run(&svc->operation, STEP_CANARY, SITE_NONE);
    bool written = verdict_writes(s, svc) || (first != NULL && first->state == RUN_DONE && !verdict_no_writes(s, svc));

    return written && lease_live(&svc->lease) && !partner_blocks(svc) ? "takes writes" : "is not seen to write";
}

/* A step that waits for a person is named first, though it may matter less. */
static void add_failing_dns(const struct service *svc, const struct operation *op, struct api_judgement *out)
{
    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++) {
        char named[NAME_MAX_BYTES + 16];

        text_set(named, sizeof named, "(step %s at ", run->name);
        if (run->step == STEP_TAKEOVER && !run_ended(run) && phrase_given(&run->detail) &&
            service_config_step(&svc->config, run->takeover)->points_dns && strstr(out->summary, named) == NULL)
            text_add(out->summary, sizeof out->summary, "; and DNS has not moved: step %s fails", run->name);
    }
}

static void judge_wait(const struct state *s, const struct operation *op, struct api_judgement *out)
{
    const struct service *svc = &s->services[op->service];
    const struct step_run *promote = operation_run(op, STEP_PROMOTE, op->to);
    struct plan_wait wait;

    plan_wait(s, op, &wait);
    out->health = op->state == OPERATION_PREPARING || operation_only_checkpoints(op) ? API_WARNING : API_CRITICAL;
    out->only_a_step = operation_only_follows(op);
    if (op->state == OPERATION_PREPARING || operation_only_follows(op))
        text_set(out->summary, sizeof out->summary, "%s %s; ", state_site_name(s, svc->primary), writes_or_not(s, svc));
    if (op->state == OPERATION_UNDOING) /* it may wait for hours, for a standby that is lost */
        text_set(out->summary, sizeof out->summary,
                 "primary %s %s, and no failover can start: ", state_site_name(s, svc->primary), writes_or_not(s, svc));
    text_add(out->summary, sizeof out->summary, "%s from %s to %s (operation %" PRIu64 ", %s) waits for %s",
             operation_kind_word(op->kind), state_site_name(s, op->from), state_site_name(s, op->to), op->id,
             operation_state_word(op->state), phrase_given(&wait.what) ? phrase_say(wait.what).text : "its next step");
    if (operation_only_follows(op))
        add_failing_dns(svc, op, out);
    if (wait.way_out[0] != '\0')
        api_way_out(out, "%s", wait.way_out);
    else
        api_way_out(out, "coordctl report %" PRIu64, op->id);
    if (op->state != OPERATION_PROMOTED || !verdict_counts_down(&svc->views[op->to]))
        return;
    text_add(out->summary, sizeof out->summary, "; %s is down too, and no failover starts", state_site_name(s, op->to));
    if (promote != NULL && promote->attempt > 0) /* its result may be all that was lost */
        text_add(out->summary, sizeof out->summary, "; it may hold writes that no other site has");
    if (svc->config.site_count > 2 && strstr(out->way_out, "coordctl promote") == NULL)
        text_add(out->way_out, sizeof out->way_out, "; or coordctl promote SITE -s %s --force=operation",
                 svc->config.name);
}

/* The first write after a promotion has failed, and the server's own node knows why. To skip the step would send the clients to a server that takes no writes. */
static void judge_first_write(const struct state *s, const struct service *svc, struct api_judgement *out)
{
    const struct step_run *canary = operation_run(&svc->operation, STEP_CANARY, SITE_NONE);

    if (canary == NULL || run_ended(canary) || !phrase_given(&canary->detail) ||
        !service_site_heard(s, svc, svc->primary))
        return;
    if (api_judge_rival(s, svc, out))
        return;
    if (api_primary_is_a_standby(s, svc))
        api_judge_in_recovery(s, svc, out);
    else if (!lease_live(&svc->lease))
        (void)api_judge_server(s, svc, out);
}

void api_judge_operation(const struct state *s, const struct operation *op, struct api_judgement *out)
{
    judge_wait(s, op, out);
    if (op->state == OPERATION_PROMOTED)
        judge_first_write(s, &s->services[op->service], out);
    api_qualify_promote(s, &s->services[op->service], out);
}

/* The way out is the one that status gives, which knows more of a move than its plan does. */
void api_put_wait(struct json_t *o, const struct state *s, const struct operation *op)
{
    struct api_judgement judged = { 0 };
    struct plan_wait wait;
    bool move_waits;

    plan_wait(s, op, &wait);
    move_waits = wait.way_out[0] != '\0' && op->state != OPERATION_WORKING;
    if (move_waits)
        api_judge_operation(s, op, &judged);
    api_put_text(o, "waits_for", phrase_say(wait.what).text);
    api_put_text(o, "way_out", move_waits ? judged.way_out : wait.way_out);
}

/* A runbook moves nothing, so every other problem is shown before it. */
void api_judge_runbook(const struct state *s, const struct operation *op, struct api_judgement *out)
{
    struct plan_wait wait;

    plan_wait(s, op, &wait);
    api_say(out, API_WARNING, "runbook %s (operation %" PRIu64 ") waits for %s", op->runbook, op->id,
            phrase_given(&wait.what) ? phrase_say(wait.what).text : "its next step");
    api_way_out(out, "%s", wait.way_out);
}

/* Only while the site has stayed as that operation left it. */
static void recall_switch_off(const struct state *s, const struct operation *op, struct api_judgement *out)
{
    const struct service *svc = &s->services[op->service];
    const struct step_run *run = operation_run(op, STEP_SWITCH_OFF, SITE_NONE);

    if (run != NULL && run->state == RUN_DONE && !service_site_heard(s, svc, run->site) &&
        svc->views[run->site].verdict_ms <= op->ended_ms)
        text_add(out->summary, sizeof out->summary,
                 "; operation %" PRIu64 " switched the machine of %s off: see that it is on (docs/switch-off.md)",
                 op->id, state_site_name(s, run->site));
}

static void recall_skip(const struct service *svc, const struct operation *op, struct api_judgement *out)
{
    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++)
        if (run->step == STEP_TAKEOVER && run->state == RUN_SKIPPED && run->attempt > 0 && run->site == svc->primary) {
            text_add(out->summary, sizeof out->summary,
                     "; step %s did not succeed in operation %" PRIu64 " (coordctl takeover %s repeats all steps)",
                     run->name, op->id, svc->config.name);
            return;
        }
}

void api_recall_last_move(const struct state *s, service_id service, struct api_judgement *out)
{
    const struct service *svc = &s->services[service];
    const struct operation *op;

    if (operation_active(&svc->operation) && svc->operation.kind != OPERATION_RUNBOOK)
        return;
    for (uint32_t back = 1; (op = state_ended(s, back)) != NULL; back++) {
        if (op->service != service || op->kind == OPERATION_RUNBOOK)
            continue;
        recall_switch_off(s, op, out);
        if (op->state != OPERATION_DONE) /* it has changed nothing of what the one before has left */
            continue;
        if (out->health != API_CRITICAL)
            recall_skip(svc, op, out);
        return;
    }
}
