/* Drills: their state and schedule as JSON, what they add to the status, and the requests that start and stop one. */
#include "api/api_internal.h"

#include "base/text.h"
#include "core/gates.h"

#include <inttypes.h>

struct json_t *api_view_drill(const struct state *s, service_id service, const struct drill *d, int64_t now_ms)
{
    char waits[GATE_TEXT_MAX_BYTES] = "";
    struct json_t *o;

    if (d->id == 0)
        return NULL;
    o = json_make_object();
    json_put_int(o, "id", (int64_t)d->id);
    json_put_text(o, "service", s->services[service].config.name);
    json_put_text(o, "mode", drill_mode_word(d->mode));
    json_put_text(o, "phase", drill_phase_word(d->phase));
    json_put_bool(o, "active", drill_active(d));
    json_put_text(o, "home", state_site_name(s, d->home));
    json_put_text(o, "away", state_site_name(s, d->away));
    json_put_text(o, "by", d->who);
    json_put_text(o, "reason", phrase_say(phrase_quote(d->reason)).text);
    json_put_int(o, "soak_ms", d->soak_ms);
    json_put_bool(o, "stay", d->by_hand);
    json_put_bool(o, "owes_teardown", d->owes_teardown);
    json_put_int(o, "started_ms", d->started_ms);
    json_put_int(o, "phase_ms", d->phase_ms);
    api_put_number(o, "ended_ms", d->ended_ms);
    api_put_number(o, "due_ms", d->due_ms != DRILL_BY_HAND_MS ? d->due_ms : 0);
    api_put_number(o, "operation", (int64_t)d->operation);
    if (d == &s->services[service].drill)
        drill_waits(s, service, now_ms, waits, sizeof waits);
    api_put_text(o, "waits_for", waits);
    json_put_text(o, "detail", phrase_say(d->detail).text);
    return o;
}

/* What was wrong at a standby may be right at a primary. */
static bool moved_since_check(const struct state *s, const struct service *svc)
{
    const struct operation *move = state_last_move(s, (service_id)(svc - s->services));

    return move != NULL && move->promoted_ms > svc->schedule.checked_ms;
}

static struct sentence say_finding(const struct state *s, const struct service *svc, unsigned i)
{
    struct sentence out;

    text_set(out.text, sizeof out.text, "%s%s",
             moved_since_check(s, svc) ? "before the last move, so check again before you change anything: " : "",
             phrase_say(svc->schedule.findings[i]).text);
    return out;
}

struct json_t *api_view_schedule(const struct state *s, const struct service *svc, int64_t now_ms)
{
    struct json_t *o = json_make_object(), *rows = json_make_array(), *findings = json_make_array();

    for (unsigned i = SCHEDULE_ROWS; i-- > 0;) {
        struct schedule_row row = schedule_row(svc, i, now_ms);
        struct json_t *one = json_make_object();

        json_put_text(one, "mode", row.mode);
        json_put_text(one, "period", period_words[row.period]);
        json_put_bool(one, "automatic", row.automatic);
        api_put_number(one, "last_ms", row.last_ms);
        api_put_number(one, "due_ms", row.due_ms);
        json_put_bool(one, "overdue", row.overdue);
        json_append(rows, one);
    }
    for (unsigned i = 0; i < svc->schedule.finding_count && i < FINDINGS_KEPT; i++)
        json_append_text(findings, say_finding(s, svc, i).text);
    json_put(o, "drills", rows);
    api_put_known(o, "score", svc->schedule.checked_ms != 0, schedule_score(svc->schedule.scored_count));
    json_put_int(o, "threshold", (int64_t)svc->config.drills.threshold);
    json_put(o, "findings", findings);
    json_put_bool(o, "moved_since", moved_since_check(s, svc));
    return o;
}

static void judge_schedule(const struct state *s, const struct service *svc, int64_t now_ms, struct api_judgement *out)
{
    const char *mode = NULL;

    if (svc->schedule.finding_count > 0) {
        mode = "check";
        text_add(out->summary, sizeof out->summary, "; the last check found: %s", say_finding(s, svc, 0).text);
    }
    for (unsigned i = 0; mode == NULL && i < SCHEDULE_ROWS; i++)
        if (schedule_row(svc, i, now_ms).overdue) {
            mode = schedule_row(svc, i, now_ms).mode;
            text_add(out->summary, sizeof out->summary, "; the %s drill is overdue", mode);
        }
    if (mode == NULL)
        return;
    out->health = API_WARNING;
    api_way_out(out, "%s",
                svc->schedule.finding_count > 0 && !moved_since_check(s, svc) ? "fix the finding, then " : "");
    if (drill_active(&svc->drill)) /* another would be refused */
        text_add(out->way_out, sizeof out->way_out, "see what drill %" PRIu64 " waits for: coordctl drill status %s",
                 svc->drill.id, svc->config.name);
    else
        text_add(out->way_out, sizeof out->way_out, "coordctl drill start %s --mode %s", svc->config.name, mode);
}

void api_judge_drill(const struct state *s, service_id service, struct api_judgement *out)
{
    const struct service *svc = &s->services[service];
    const struct api_judgement real = *out;

    if (drill_simulates_loss(svc)) {
        api_say(out, API_CRITICAL, "drill %" PRIu64 " treats %s as lost: %s", svc->drill.id,
                state_site_name(s, svc->primary), real.summary);
        if (!operation_active(&svc->operation))
            api_way_out(out, "wait, or coordctl drill stop %s", svc->config.name);
    } else if (out->health == API_OK && svc->drill.phase == DRILL_AWAY && svc->drill.stranded) {
        out->health = API_WARNING;
        text_add(out->summary, sizeof out->summary, "; a drill has not moved the service back");
        api_way_out(out, "coordctl failback %s", svc->config.name);
    } else if (out->health == API_OK) {
        judge_schedule(s, svc, s->now_ms, out);
    }
}

/* Takes `view`. NULL: the hold has ended (api_submit.c), and this node's state lacks what the command started. */
static void answer_view(const struct api_submission *submission, struct json_t *view)
{
    if (view != NULL)
        api_answer(submission->x, 200, view);
    else
        api_refuse(submission->x, STATUS_UNKNOWN, "coordctl status at another node",
                   "the cluster has accepted the command, but this node cannot show its result yet");
}

static void on_drill_changed(struct api_submission *submission)
{
    const struct state *s = api_state(submission->api);
    const struct command *c = &submission->command;
    operation_id id = c->kind == COMMAND_DRILL_START ? submission->outcome.value : c->drill_stop.drill;
    bool known = s->services[submission->service].drill.id == id;

    answer_view(submission, known ? api_view_drill(s, submission->service, &s->services[submission->service].drill,
                                                   api_now_ms(submission->api))
                                  : NULL);
}

static void on_check_started(struct api_submission *submission)
{
    const struct state *s = api_state(submission->api);
    const struct operation *op = api_find_operation(s, submission->outcome.value);

    answer_view(submission, op != NULL ? api_view_operation(s, op, true, api_now_ms(submission->api)) : NULL);
}

static bool choose_site(const struct api_call *c, const char *name, site_id *site)
{
    return api_choose_site(c, name, gates_best_target(c->s, c->service, api_now_ms(c->api)), site);
}

void api_drill_check(const struct api_call *c)
{
    struct api_submission submission = { .fix = "coordctl status", .done = on_check_started };
    struct command_operation_start *start = &submission.command.operation_start;
    struct api_body in;

    command_start(&submission.command, c->s, c->service, OPERATION_RUNBOOK, SITE_NONE);
    if (!api_read_body(c, "", "site reason", &in) || !choose_site(c, in.site, &start->to))
        return;
    text_set(start->runbook, sizeof start->runbook, "%s", drill_part_word(PART_CHECK));
    text_set(start->reason, sizeof start->reason, "%s", in.reason);
    api_submit(c, &submission);
}

void api_drill_start(const struct api_call *c)
{
    struct api_submission submission = { .command = { .kind = COMMAND_DRILL_START, .drill_start.service = c->service },
                                         .done = on_drill_changed };
    struct command_drill_start *start = &submission.command.drill_start;
    struct api_body in;

    if (!api_read_body(c, "mode", "site soak_ms stay reason", &in) || !choose_site(c, in.site, &start->to))
        return;
    start->from = c->svc->primary;
    start->mode = (enum drill_mode)in.mode;
    start->soak_ms = (uint32_t)in.soak_ms;
    start->by_hand = in.stay;
    text_set(start->reason, sizeof start->reason, "%s", in.reason[0] != '\0' ? in.reason : "practice");
    text_set(submission.fix, sizeof submission.fix, "coordctl drill check %s", c->svc->config.name);
    api_submit(c, &submission);
}

void api_drill_stop(const struct api_call *c)
{
    operation_id id = c->svc->drill.id;
    struct api_submission submission = { .command = { .kind = COMMAND_DRILL_STOP, .drill_stop.drill = id },
                                         .done = on_drill_changed };
    struct api_body in;

    if (!api_read_body(c, "", "reason", &in))
        return;
    text_set(submission.command.drill_stop.reason, DETAIL_MAX_BYTES, "%s",
             in.reason[0] != '\0' ? in.reason : "by hand");
    api_submit(c, &submission);
}
