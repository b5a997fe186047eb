/* What a failover would do if the primary were lost now. core/plan fills a scratch operation just as it fills a real one, so no rule is repeated here. That
 * operation never enters the log. */
#include "api/api_internal.h"

#include "action/action.h"
#include "action/fence_program.h"
#include "base/text.h"
#include "core/gates.h"
#include "core/plan.h"

#include <string.h>

struct view {
    const struct state *s;
    const struct service_config *config;
    const struct api_node *self;
    struct operation op;
};

/* The promotion waits for every step before the point of no return, except the watchdog. */
static bool waits_for(enum step step, enum step other)
{
    return step == STEP_PROMOTE ? !plan_step_of(other)->after_promote && other != STEP_WATCHDOG
                                : (plan_step_of(step)->needs >> (unsigned)other & 1u) != 0;
}

/* The names of the steps that must end before `run` begins. */
static struct json_t *view_after(const struct view *v, const struct step_run *run)
{
    const struct takeover_step *own = run->step == STEP_TAKEOVER ? service_config_step(v->config, run->takeover) : NULL;
    struct json_t *list = json_make_array();

    for (unsigned i = 0; own != NULL && i < own->after_count; i++)
        json_append_text(list, own->after[i]);
    for (const struct step_run *other = v->op.runs; other != run; other++)
        if (other->step == STEP_TAKEOVER && !plan_run_early(v->config, other) &&
            plan_run_follows(v->config, run, other))
            return list; /* that one waits for the first write already */
    for (const struct step_run *other = v->op.runs; other != run; other++)
        if (waits_for(run->step, other->step) && (other == v->op.runs || other[-1].step != other->step))
            json_append_text(list, other->name); /* once for all sites */
    return list;
}

/* What the step needs and this node's file lacks; "": nothing. NULL: another node runs the step. */
static const char *lack_of(const struct view *v, const struct step_run *run, node_id node, struct allowed_lack *lack)
{
    const struct site_config *at = service_config_site(v->config, run->site);
    bool ready = true;

    if (node != v->self->id)
        return NULL;
    if (run->step == STEP_TAKEOVER)
        ready = action_ready(at, service_config_step(v->config, run->takeover), v->self->allowed, lack);
    if (run->step == STEP_SWITCH_OFF)
        ready = fence_programs_listed(at, v->self->allowed, lack);
    if (run->step == STEP_WATCHDOG)
        ready = allowed_program(v->self->allowed, at->watchdog_program, lack) != NULL;
    return ready ? "" : lack->what;
}

void api_step_by_hand(const struct state *s, const struct operation *op, const struct step_run *run, char *out,
                      size_t capacity_bytes)
{
    const struct service_config *config = &s->services[op->service].config;
    const struct takeover_step *step = service_config_step(config, run->takeover);
    const struct action *action = action_named(step->action);
    enum drill_part part = drill_part_of(op->runbook);

    /* coord leads such steps to the clone. Their usual instruction would send a person to the real server. */
    if ((part == PART_ISOLATED || part == PART_TEARDOWN) && action != NULL && action->needs_primary)
        text_set(out, capacity_bytes, "nothing: it is meant for the clone, and its login may lead to production");
    else if (part == PART_ISOLATED)
        out[0] = '\0';
    else
        action_by_hand(config, step, run->site, state_site_name(s, run->site), out, capacity_bytes);
}

static struct json_t *view_step(const struct view *v, const struct step_run *run)
{
    const struct takeover_step *own = run->step == STEP_TAKEOVER ? service_config_step(v->config, run->takeover) : NULL;
    node_id node = plan_run_node(v->s, &v->op, run);
    struct json_t *o = json_make_object();
    char by_hand[ACTION_BY_HAND_MAX_BYTES];
    struct allowed_lack lack;

    if (run->step == STEP_SWITCH_OFF) /* no node is assigned to it until a standby could be promoted */
        node = v->s->services[v->op.service].views[v->op.to].executor;
    if (run->step == STEP_WATCHDOG)
        node = v->s->services[v->op.service].lease.holder;
    if (own != NULL)
        api_step_by_hand(v->s, &v->op, run, by_hand, sizeof by_hand);
    else
        plan_by_hand(v->config, v->op.from, run->step, by_hand, sizeof by_hand);
    json_put_text(o, "step", run->name);
    json_put_text(o, "site", state_site_name(v->s, run->site));
    json_put_text(o, "node", node != 0 ? state_node_name(v->s, node) : NULL);
    json_put(o, "after", view_after(v, run));
    json_put_text(o, "waits_for", own == NULL ? phrase_say(plan_step_what(run->step)).text : NULL);
    json_put_text(o, "action", own != NULL ? own->action : NULL);
    json_put(o, "with", own != NULL && own->with[0] != '\0' ? json_read(own->with, strlen(own->with), NULL) : NULL);
    json_put_int(o, "within_ms", plan_deadline_ms(v->config, run));
    json_put_text(o, "on_failure", on_failure_words[own != NULL ? own->on_failure : ON_FAILURE_RETRY]);
    json_put_bool(o, "may_be_left_out", v->op.kind == OPERATION_FAILOVER && operation_run_is_elsewhere(&v->op, run));
    json_put_bool(o, "approve", run_held(run));
    json_put_bool(o, "early", plan_run_early(v->config, run));
    api_put_text(o, "by_hand", by_hand);
    json_put_text(o, "lacks", lack_of(v, run, node, &lack));
    return o;
}

struct json_t *api_view_plan(const struct state *s, service_id service, const struct api_node *self, int64_t now_ms)
{
    const struct service *svc = &s->services[service];
    site_id target = gates_best_target(s, service, now_ms);
    struct view v = { .s = s, .config = &svc->config, .self = self };
    struct plan_wait wait;
    struct json_t *o, *steps;

    if (svc->primary == SITE_NONE || target == SITE_NONE)
        return NULL;
    v.op = (struct operation){
        .kind = OPERATION_FAILOVER, .state = OPERATION_RUNNING, .service = service, .from = svc->primary, .to = target
    };
    plan_begin(s, &v.op);
    plan_wait(s, &v.op, &wait);
    plan_promoted(s, &v.op);
    o = json_make_object();
    steps = json_make_array();
    json_put_text(o, "service", svc->config.name);
    json_put_text(o, "mode", mode_word(svc->config.mode));
    json_put_text(o, "primary", state_site_name(s, svc->primary));
    json_put_text(o, "target", state_site_name(s, target));
    json_put_int(o, "hold_down_ms", svc->config.timing.hold_down_ms);
    api_put_text(o, "waits_for", phrase_say(wait.what).text);
    json_put(o, "gates", api_view_obstacles(s, service, target, v.self, now_ms));
    for (unsigned i = 0; i < v.op.run_count; i++)
        json_append(steps, view_step(&v, &v.op.runs[i]));
    json_put(o, "steps", steps);
    return o;
}

const struct runbook *api_runbook_named(const struct api_call *c)
{
    const struct service_config *config = &c->svc->config;
    const struct runbook *runbook = service_config_runbook(config, c->part[4]);
    char known[API_WAY_OUT_MAX_BYTES] = "";

    for (unsigned i = 0; i < config->runbook_count; i++)
        text_add(known, sizeof known, "%scoordctl run %s -s %s", i > 0 ? ", or " : "", config->runbooks[i].name,
                 config->name);
    if (runbook == NULL)
        api_refuse(c->x, STATUS_NOT_FOUND, known[0] != '\0' ? known : "add it to the services file, under `runbooks`",
                   "%s has no runbook '%s'", config->name, TEXT_SHORT(c->part[4], 40));
    return runbook;
}

struct json_t *api_view_runbook(const struct state *s, service_id service, const struct api_node *self,
                                const struct runbook *runbook)
{
    const struct service *svc = &s->services[service];
    site_id site = svc->primary != SITE_NONE ? svc->primary : svc->config.primary;
    site_id standby = gates_best_target(s, service, s->now_ms);
    struct view v = { .s = s, .config = &svc->config, .self = self };
    struct json_t *o = json_make_object(), *steps = json_make_array();

    if (drill_part_of(runbook->name) != PART_NONE && standby != SITE_NONE)
        site = standby;
    if (drill_part_of(runbook->name) == PART_TEARDOWN && drill_owes_teardown(svc))
        site = svc->drill.away;
    v.op = (struct operation){
        .kind = OPERATION_RUNBOOK, .state = OPERATION_WORKING, .service = service, .from = site, .to = site
    };
    plan_runbook(s, &v.op, runbook->name);
    for (unsigned i = 0; i < v.op.run_count; i++)
        json_append(steps, view_step(&v, &v.op.runs[i]));
    json_put_text(o, "service", svc->config.name);
    json_put_text(o, "runbook", runbook->name);
    json_put_text(o, "site", state_site_name(s, site));
    json_put(o, "steps", steps);
    return o;
}

void api_get_runbook(const struct api_call *c)
{
    const struct runbook *runbook = api_runbook_named(c);
    struct api_node self = api_self(c->api);

    if (runbook != NULL)
        api_answer(c->x, 200, api_view_runbook(c->s, c->service, &self, runbook));
}

void api_get_plan(const struct api_call *c)
{
    struct api_node self = api_self(c->api);
    struct json_t *plan = api_view_plan(c->s, c->service, &self, api_now_ms(c->api));
    struct api_promises promises = api_promises_of(c->api, c->service);
    struct api_judgement judgement;

    api_judge(c->s, c->service, &promises, api_now_ms(c->api), &judgement);
    if (plan != NULL)
        api_answer(c->x, 200, api_put_judgement(plan, judgement));
    else
        api_refuse(c->x, STATUS_REFUSED, "coordctl status", "%s has no primary yet, or no other site: nothing can move",
                   c->svc->config.name);
}
