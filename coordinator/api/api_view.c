/* What this node has applied, as docs/openapi.yaml names it. No decision: every word comes from the core. */
#include "api/api_internal.h"

#include "action/action.h"
#include "base/text.h"
#include "core/estimate.h"
#include "core/gates.h"
#include "core/partner.h"
#include "core/plan.h"

#include <inttypes.h>
#include <string.h>

#define WHY_EVENTS_MAX 60

void api_put_text(struct json_t *object, const char *key, const char *text)
{
    json_put_text(object, key, text[0] != '\0' ? text : NULL);
}

void api_put_known(struct json_t *object, const char *key, bool known, int64_t number)
{
    if (known)
        json_put_int(object, key, number);
    else
        json_put(object, key, NULL);
}

void api_put_number(struct json_t *object, const char *key, int64_t number)
{
    api_put_known(object, key, number != 0, number);
}

static void put_service(struct json_t *object, const struct state *s, service_id service)
{
    bool known = service < SERVICES_MAX && s->services[service].present;

    json_put_text(object, "service", known ? s->services[service].config.name : NULL);
}

static void put_site(struct json_t *object, const char *key, const struct state *s, site_id site)
{
    json_put_text(object, key, site == SITE_NONE ? NULL : state_site_name(s, site));
}

static void put_node(struct json_t *object, const char *key, const struct state *s, node_id node)
{
    json_put_text(object, key, node == 0 ? NULL : state_node_name(s, node));
}

static void put_fact(void *facts, const char *name, const char *value)
{
    json_put_text(facts, name, value);
}

struct json_t *api_view_event(const struct state *s, const struct event *event)
{
    struct json_t *o = json_make_object(), *facts = json_make_object();
    struct sentence said = event_say(s, event, put_fact, facts);

    json_put_int(o, "number", (int64_t)event->number);
    json_put_int(o, "index", (int64_t)event->index);
    json_put_int(o, "at_ms", event->at_ms);
    json_put_text(o, "event", event_kind_word(event_kind(event)));
    put_service(o, s, event->service);
    put_site(o, "site", s, event->site);
    api_put_number(o, "operation", (int64_t)event->operation);
    json_put_text(o, "fact", event_fact_word(event));
    json_put(o, "facts", facts);
    json_put_text(o, "text", said.text);
    return o;
}

/* The instruction for a step that needs a person, or has failed; "": it is neither, or no instruction is known. */
static void say_by_hand(const struct state *s, const struct operation *op, const struct step_run *run, char *out,
                        size_t capacity_bytes)
{
    const struct service_config *config = &s->services[op->service].config;
    const struct takeover_step *step = service_config_step(config, run->takeover);
    const struct action *action = action_named(step->action);

    out[0] = '\0';
    if (run->step == STEP_TAKEOVER && !run_ended(run) && service_config_has_step(config, run->takeover) &&
        !plan_run_refuses(run) && (phrase_given(&run->detail) || (action != NULL && action->needs_person)))
        api_step_by_hand(s, op, run, out, capacity_bytes);
}

/* For whoever watches a step that has not ended. */
static struct json_t *view_progress(const struct state *s, const struct operation *op, const struct step_run *run,
                                    int64_t now_ms)
{
    struct json_t *o = json_make_object(), *after = json_make_array();
    int64_t last_ms = estimate_step_ms(s, op, run);
    uint32_t behind = plan_run_behind(&s->services[op->service].config, op, run);
    const char *named = "";

    for (unsigned i = 0; i < op->run_count; i++) {
        if (run_ended(&op->runs[i]) || (behind & 1u << i) == 0 || text_equal(named, op->runs[i].name))
            continue; /* the runs of one step stand together */
        named = op->runs[i].name;
        json_append_text(after, named);
    }
    json_put(o, "after", after);
    json_put_bool(o, "needs_person", run_held(run));
    if (last_ms >= 0)
        json_put_int(o, "last_time_ms", last_ms);
    if (run->state == RUN_ASSIGNED) {
        json_put_int(o, "running_ms", now_ms - run->assigned_ms);
        api_put_text(o, "output", run->output);
    }
    return o;
}

/* Of the steps that `run` waited for, the one that ended last. NULL: none, or the configuration has other steps by now. */
static const char *waited_for(const struct service_config *config, const struct operation *op,
                              const struct step_run *run)
{
    const struct step_run *last = NULL;
    uint32_t behind;

    if (run->step != STEP_TAKEOVER || !text_equal(service_config_step(config, run->takeover)->name, run->name))
        return NULL;
    behind = plan_run_behind(config, op, run);
    for (const struct step_run *other = op->runs; other < run; other++)
        if (run_ended(other) && other->ended_ms <= run->assigned_ms && (behind & 1u << (other - op->runs)) != 0 &&
            (last == NULL || other->ended_ms >= last->ended_ms))
            last = other;
    return last != NULL ? last->name : NULL;
}

static struct json_t *view_run(const struct state *s, const struct operation *op, const struct step_run *run,
                               int64_t now_ms)
{
    struct json_t *o = json_make_object();
    char by_hand[ACTION_BY_HAND_MAX_BYTES];

    json_put_text(o, "step", run->name);
    put_site(o, "site", s, run->site);
    json_put_text(o, "state", run_state_word(run->state));
    put_node(o, "node", s, run->node);
    json_put_int(o, "attempt", run->attempt);
    api_put_number(o, "started_ms", run->assigned_ms);
    api_put_number(o, "ended_ms", run_ended(run) ? run->ended_ms : 0);
    json_put_text(o, "detail", phrase_say(run->detail).text);
    json_put_text(o, "waited_for", waited_for(&s->services[op->service].config, op, run));
    if (operation_active(op) && !run_ended(run))
        json_put(o, "progress", view_progress(s, op, run, now_ms));
    say_by_hand(s, op, run, by_hand, sizeof by_hand);
    api_put_text(o, "by_hand", by_hand);
    if (run->position.known)
        json_put_format(o, "position", "%" PRIX32 "/%" PRIX32 " timeline %" PRIu32, (uint32_t)(run->position.lsn >> 32),
                        (uint32_t)run->position.lsn, run->position.timeline);
    else
        json_put(o, "position", NULL);
    return o;
}

struct json_t *api_view_operation(const struct state *s, const struct operation *op, bool with_steps, int64_t now_ms)
{
    struct json_t *o = json_make_object(), *list = json_make_array();
    const struct estimate end = estimate_of(s, op, now_ms);

    json_put_int(o, "id", (int64_t)op->id);
    json_put_text(o, "kind", operation_kind_word(op->kind));
    put_service(o, s, op->service);
    put_site(o, "from", s, op->from);
    put_site(o, "to", s, op->to);
    json_put_text(o, "state", operation_state_word(op->state));
    json_put_bool(o, "gave_way", operation_gave_way(op));
    json_put_bool(o, "past_no_return", op->new_epoch != 0);
    json_put_int(o, "old_epoch", (int64_t)op->old_epoch);
    json_put_int(o, "new_epoch", (int64_t)op->new_epoch);
    json_put_text(o, "certificate", op->new_epoch != 0 ? certificate_kind_word(op->certificate) : NULL);
    api_put_number(o, "drill", (int64_t)op->drill);
    api_put_number(o, "detected_ms", op->detected_ms);
    json_put_int(o, "started_ms", op->started_ms);
    api_put_number(o, "certified_ms", op->certified_ms);
    api_put_number(o, "promoted_ms", op->promoted_ms);
    api_put_number(o, "ended_ms", op->ended_ms);
    json_put_text(o, "by", op->kind == OPERATION_FAILOVER ? "automatic" : op->who);
    json_put_text(o, "reason", phrase_say(phrase_quote(op->reason)).text);
    api_put_text(o, "runbook", op->runbook);
    api_put_text(o, "argument", op->argument);
    for (int g = 0; g < GATE_COUNT; g++)
        if (((op->overrides >> g) & 1u) != 0)
            json_append_text(list, gate_word((enum gate)g));
    json_put(o, "overrides", list);
    if (end.known) {
        json_put_int(o, "left_ms", end.left_ms);
        json_put_bool(o, "overdue", end.overdue);
    }
    api_put_wait(o, s, op);
    list = json_make_array();
    for (unsigned i = 0; with_steps && i < op->run_count; i++)
        json_append(list, view_run(s, op, &op->runs[i], now_ms));
    json_put(o, "steps", list);
    return o;
}

/* `gate` is its bit; 0 for an obstacle that is no gate. */
static void add_gate(struct json_t *list, const char *name, uint32_t gate, bool passed, const char *reason,
                     uint32_t overridable)
{
    struct json_t *o = json_make_object();

    json_put_text(o, "gate", name);
    json_put_bool(o, "passed", passed);
    json_put_bool(o, "only_delays", (gate & GATES_THAT_DELAY) != 0);
    json_put_text(o, "reason", reason);
    json_put_bool(o, "override", (gate & overridable) != 0);
    json_append(list, o);
}

struct json_t *api_view_gates(const struct state *s, service_id service, site_id target, enum operation_kind kind,
                              uint32_t overrides, int64_t now_ms)
{
    struct json_t *list = json_make_array();
    uint32_t no = gates_check(s, service, target, kind, overrides, now_ms);
    uint32_t overridable = gates_overridable(s, service, target);

    for (enum gate g = 0; g < GATE_COUNT; g++) {
        uint32_t bit = 1u << g;

        if ((no & bit) != 0)
            add_gate(list, gate_word(g), bit, false, gates_say(s, service, target, bit, now_ms).text, overridable);
        else if ((GATES_OF_SERVICES & bit) != 0)
            add_gate(list, gate_word(g), bit, true, (overrides & bit) != 0 ? "overridden" : "", overridable);
    }
    return list;
}

struct json_t *api_view_obstacles(const struct state *s, service_id service, site_id target,
                                  const struct api_node *self, int64_t now_ms)
{
    const struct service *svc = &s->services[service];
    struct json_t *list = api_view_gates(s, service, target, OPERATION_FAILOVER, 0, now_ms);
    char why[GATE_TEXT_MAX_BYTES];
    bool majority;

    text_set(why, sizeof why, "%s",
             self->behind ? "this node is behind the leader: ask another one" : "no leader: nothing can be decided");
    majority = self->leader != 0 && !self->behind && !api_no_majority(s, &self->links, svc->primary, why, sizeof why);
    add_gate(list, "majority", 0, majority, majority ? "" : why, 0);
    if (service_enforced(svc) && lease_live(&svc->lease) && !svc->lease.enforcement.enforcing)
        add_gate(list, "guard", 0, false,
                 "the primary's PostgreSQL does not enforce the lease, so a person would have to switch it off: "
                 "see docs/lease_guard.md",
                 0);
    return list;
}

static void kinds_text(uint8_t kinds, char *out, size_t capacity)
{
    out[0] = '\0';
    for (unsigned k = 0; k < EVIDENCE_KIND_COUNT; k++)
        if ((((unsigned)kinds >> k) & 1u) != 0)
            text_add(out, capacity, "%s%s", out[0] != '\0' ? "," : "", evidence_kind_word((enum evidence_kind)k));
}

/* "b1 failed(database,path); c1 failed(database,path)" */
static void evidence_of(const struct state *s, const struct site_view *view, char *out, size_t capacity)
{
    char kinds[80];

    out[0] = '\0';
    for (unsigned i = 0; i < NODES_MAX; i++) {
        const struct opinion *opinion = &view->opinions[i];
        if (s->members[i].id == 0)
            continue;
        text_add(out, capacity, "%s%s ", out[0] != '\0' ? "; " : "", s->members[i].name);
        if (!s->members[i].heard) {
            text_add(out, capacity, "silent");
            continue;
        }
        kinds_text(opinion->kinds_failed, kinds, sizeof kinds);
        text_add(out, capacity, "%s", opinion_word(opinion->word));
        if (kinds[0] != '\0')
            text_add(out, capacity, "(%s)", kinds);
    }
}

static struct json_t *view_site(const struct api *api, service_id service, const struct site_config *config)
{
    const struct state *s = api_state(api);
    const struct service *svc = &s->services[service];
    const struct site_view *view = &svc->views[config->site];
    const struct opinion *own = service_own_opinion(s, svc, config->site);
    bool standby = svc->primary != config->site && own->role == ROLE_STANDBY;
    bool closed = !lease_live(&svc->lease) && !service_may_write_unleased(svc); /* so an old lag is still true */
    struct prober_lag lag = { .ms = 0 }; /* behind the primary's last known position: what a failover loses */
    bool lag_known = standby && api->hooks.lag(api->hooks.ctx, service, config->site, &lag) && (lag.current || closed);
    struct json_t *o = json_make_object();
    char text[400];
    bool silent = !state_heard(s, view->executor) || service_absent_node(s, svc, config->site) != 0;

    put_site(o, "site", s, config->site);
    if (svc->primary == config->site)
        json_put_text(o, "role", "primary");
    else if (own->role == ROLE_UNKNOWN)
        json_put_text(o, "role", "unknown");
    else
        json_put_text(o, "role",
                      own->role == ROLE_STANDBY   ? "standby"
                      : svc->primary == SITE_NONE ? "unguarded" /* before the first lease */
                                                  : "old");     /* writable, without the right to be */
    json_put_text(o, "verdict", verdict_word(view->verdict));
    api_put_number(o, "verdict_ms", view->verdict_ms);
    evidence_of(s, view, text, sizeof text);
    json_put_text(o, "evidence", text);
    put_node(o, "executor", s, view->executor);
    api_put_text(o, "address", config->publish_address);
    json_put_format(o, "postgres", "%s:%u", config->host, (unsigned)config->port);
    json_put_bool(o, "ready", api_standby_ready(s, service, config->site));
    json_put_text(o, "obstacle",
                  view->executor == 0              ? NULL
                  : silent                         ? "its coordinator is silent" /* what it said last is old */
                  : own->obstacle != OBSTACLE_NONE ? obstacle_why(own->obstacle)
                  : own->word != OPINION_UP        ? "its server has not answered"
                  : own->missed && config->site != svc->primary ? "it may have missed too many writes"
                                                                : NULL);
    json_put_bool(o, "streaming", own->streaming);
    api_put_known(o, "lag_ms", lag_known, lag.ms);
    api_put_known(o, "lag_bytes", lag_known, (int64_t)lag.bytes);
    return o;
}

static struct json_t *view_lease(const struct state *s, const struct service *svc)
{
    const struct lease *lease = &svc->lease;
    struct json_t *o = json_make_object();

    json_put_text(o, "state", lease_state_word(lease->state));
    put_site(o, "site", s, lease->state == LEASE_NONE ? SITE_NONE : lease->site);
    put_node(o, "holder", s, lease->state == LEASE_NONE ? 0 : lease->holder);
    json_put_int(o, "epoch", (int64_t)lease->epoch);
    json_put_int(o, "ttl_ms", lease->ttl_ms);
    json_put_int(o, "renewed_index", (int64_t)lease->renewed_index);
    json_put_text(o, "enforcement", lease->enforcement.enforcing ? "lease_guard" : "none");
    json_put_bool(o, "holder_informed",
                  lease->enforcement.known_index >= svc->enforced_index &&
                      (service_enforced(svc) || !lease->enforcement.partner.required));
    json_put_bool(o, "machine_known", certificate_machine(lease) != 0);
    return o;
}

static struct json_t *view_replication(const struct state *s, const struct service *svc)
{
    struct json_t *o = json_make_object();

    json_put_text(o, "mode", replication_words[svc->config.replication]);
    put_site(o, "partner", s, svc->partner.site);
    json_put_bool(o, "in_sync", partner_holds_all(s, svc));
    json_put_bool(o, "commits_wait", partner_strict(svc) && !svc->partner.in_sync);
    return o;
}

static struct json_t *view_certificate(const struct state *s, const struct service *svc)
{
    enum certificate_kind kind;
    struct json_t *o;

    if (!certificate_any(&svc->proof, &svc->lease, &kind))
        return NULL;
    o = json_make_object();
    json_put_text(o, "kind", certificate_kind_word(kind));
    put_site(o, "site", s, svc->lease.site);
    json_put_int(o, "epoch", (int64_t)svc->lease.epoch);
    return o;
}

struct api_promises api_promises_of(const struct api *api, service_id service)
{
    struct api_promises promises = { .glass_broken = false };

    api->hooks.promises(api->hooks.ctx, service, &promises);
    return promises;
}

const char *api_promises_word(const struct api_promises *promises)
{
    if (promises->serving == SERVING_BY_PROMISES)
        return "serving";
    if (promises->serving == SERVING_CLOSED)
        return "closed";
    return promises->given ? "given" : NULL;
}

static struct json_t *view_promises(const struct api_promises *promises)
{
    const char *word = api_promises_word(promises);
    struct json_t *o;

    if (word == NULL)
        return NULL;
    o = json_make_object();
    json_put_text(o, "what", word);
    json_put_int(o, "ms", promises->ms);
    json_put_text(o, "nodes", promises->nodes);
    json_put_text(o, "missing", promises->missing);
    return o;
}

/* Returns `o`. */
struct json_t *api_put_judgement(struct json_t *o, struct api_judgement judgement)
{
    static const char *const words[] = { "ok", "warning", "critical" };

    json_put_text(o, "health", words[judgement.health]);
    api_put_text(o, "summary", judgement.summary);
    api_put_text(o, "way_out", judgement.way_out);
    return o;
}

struct json_t *api_view_service(const struct api *api, service_id service, int64_t now_ms)
{
    const struct state *s = api_state(api);
    const struct service *svc = &s->services[service];
    struct json_t *o = json_make_object(), *sites = json_make_array();
    struct api_promises promises = api_promises_of(api, service);
    struct api_judgement judgement;

    json_put_text(o, "name", svc->config.name);
    json_put_text(o, "mode", mode_word(svc->config.mode));
    json_put_text(o, "profile", timing_profile_word(svc->config.profile));
    json_put_bool(o, "armed", svc->armed);
    json_put_bool(o, "paused", svc->paused);
    api_put_number(o, "paused_until_ms", svc->paused ? svc->paused_until_ms : 0);
    json_put_text(o, "paused_why", svc->paused ? phrase_say(svc->paused_why).text : NULL);
    json_put_int(o, "epoch", (int64_t)svc->lease.epoch);
    put_site(o, "primary", s, svc->primary);
    put_site(o, "home", s, drill_failback_site(svc, now_ms));
    json_put(o, "lease", view_lease(s, svc));
    json_put(o, "replication", view_replication(s, svc));
    json_put(o, "certificate", view_certificate(s, svc));
    for (unsigned i = 0; i < svc->config.site_count; i++)
        json_append(sites, view_site(api, service, &svc->config.sites[i]));
    json_put(o, "sites", sites);
    json_put(o, "operation",
             operation_active(&svc->operation) ? api_view_operation(s, &svc->operation, true, now_ms) : NULL);
    json_put(o, "drill", api_view_drill(s, service, &svc->drill, now_ms));
    json_put(o, "schedule", api_view_schedule(s, svc, now_ms));
    json_put(o, "promises", view_promises(&promises));
    api_put_text(o, "requests", promises.requests);
    json_put_text(o, "names", promises.names != NULL && promises.names->text[0] != '\0' ? promises.names->text : NULL);
    api_judge(s, service, &promises, now_ms, &judgement);
    json_put_text(o, "also", strstr(judgement.summary, promises.trouble) == NULL ? promises.trouble : NULL);
    if (judgement.health != API_OK && judgement.way_out[0] == '\0')
        text_set(judgement.way_out, sizeof judgement.way_out, "coordctl why %s", svc->config.name);
    return api_put_judgement(o, judgement);
}

void api_get_why(const struct api_call *c)
{
    const struct state *s = c->s;
    service_id service = c->service;
    int64_t now_ms = api_now_ms(c->api);
    const char *site = http_parameter(c->request, "site");
    struct json_t *o, *lines;
    site_id target;
    struct api_promises promises = api_promises_of(c->api, service);
    struct api_judgement judgement;
    struct api_node node = api_self(c->api);
    uint64_t first = 1, found = 0;

    if (!api_choose_site(c, site != NULL ? site : "", gates_best_target(s, service, now_ms), &target))
        return;
    o = json_make_object();
    lines = json_make_array();
    api_judge(s, service, &promises, now_ms, &judgement);
    json_put_text(o, "service", c->svc->config.name);
    json_put_text(o, "mode", mode_word(c->svc->config.mode));
    (void)api_put_judgement(o, judgement);
    put_site(o, "primary", s, c->svc->primary);
    put_site(o, "target", s, target);
    /* Before the first lease there is no primary to lose, and the gates would take the future primary for a standby. */
    json_put(o, "gates",
             c->svc->primary != SITE_NONE ? api_view_obstacles(s, service, target, &node, now_ms) : json_make_array());
    /* The last ones of this service, and what was said of nodes: a silent node is evidence for every service. */
    for (uint64_t n = s->events.last_number; n >= 1 && found < WHY_EVENTS_MAX; n--) {
        const struct event *event = event_get(s, n);
        if (event == NULL)
            break;
        first = n;
        found += event->service == service || event->service == SERVICE_NONE ? 1 : 0;
    }
    for (uint64_t n = first; n <= s->events.last_number; n++) {
        const struct event *event = event_get(s, n);
        if (event != NULL && (event->service == service || event->service == SERVICE_NONE))
            json_append(lines, api_view_event(s, event));
    }
    json_put(o, "lines", lines);
    api_answer(c->x, 200, o);
}

/* Only the leader knows who is heard; without one, the last entry says nothing about now. */
void api_put_heard(struct json_t *o, const struct member *m, const struct api_node *node)
{
    if (node->leader == 0)
        json_put(o, "heard", NULL);
    else
        json_put_bool(o, "heard", m->heard);
}

static struct json_t *view_cluster(const struct state *s, const struct api_node *node)
{
    struct json_t *o = json_make_object(), *nodes = json_make_array(), *warnings = api_view_warnings(s);

    api_warn_of_clocks(s, node, warnings);
    api_warn_of_links(s, node, warnings);
    api_warn_of_troubles(s, node, warnings);
    if (node->leader != 0 && state_member_slot(s, node->leader) < 0) /* before the cluster's first entry */
        json_put_format(o, "leader", "node %" PRIu64, node->leader);
    else
        put_node(o, "leader", s, node->leader);
    json_put_int(o, "term", (int64_t)node->term);
    json_put_int(o, "applied_index", (int64_t)s->applied_index);
    json_put_int(o, "config_version", (int64_t)s->config_version);
    json_put_int(o, "version", s->cluster_version);
    json_put(o, "warnings", warnings);
    for (unsigned i = 0; i < NODES_MAX; i++) {
        const struct member *member = &s->members[i];
        struct json_t *n;
        if (member->id == 0)
            continue;
        n = json_make_object();
        json_put_int(n, "id", (int64_t)member->id);
        json_put_text(n, "name", member->name);
        put_site(n, "site", s, member->site);
        json_put_text(n, "address", member->address);
        json_put_bool(n, "witness", member->witness);
        api_put_heard(n, member, node);
        json_put_int(n, "version", member->version);
        json_append(nodes, n);
    }
    json_put(o, "nodes", nodes);
    return o;
}

static struct json_t *view_identities(const struct api_node *node)
{
    struct json_t *list = json_make_array();
    struct aws_look look;

    for (unsigned i = 0; node->aws != NULL && aws_look(node->aws, i, &look); i++) {
        struct json_t *o = api_put_judgement(json_make_object(), api_judge_identity(&look));

        json_put_text(o, "from", look.from);
        json_put_text(o, "source", look.source);
        api_put_text(o, "who", look.who);
        json_put_int(o, "expires_s", look.expires_s);
        json_append(list, o);
    }
    return list;
}

static struct json_t *view_self(const struct state *s, const struct api_node *node)
{
    struct api_judgement lack;
    unsigned lack_count = api_judge_missing(s, node, &lack);
    struct json_t *o = json_make_object(), *missing = api_put_judgement(json_make_object(), lack);
    struct json_t *certificates = api_put_judgement(json_make_object(), api_judge_certificates(node));
    struct json_t *disk = api_put_judgement(json_make_object(), api_judge_disk(node));

    json_put_int(certificates, "certificate_end_s", node->validity.certificate_end_s);
    json_put_int(certificates, "authority_end_s", node->validity.authority_end_s);
    json_put_int(disk, "free_bytes", (int64_t)node->space.free_bytes);
    json_put_int(missing, "count", lack_count);
    json_put_int(o, "id", (int64_t)node->id);
    json_put_text(o, "name", node->name);
    json_put_text(o, "site", node->site);
    json_put_text(o, "version", COORD_VERSION);
    json_put_text(o, "role", node->role);
    json_put(o, "certificates", certificates);
    json_put(o, "disk", disk);
    json_put(o, "missing", missing);
    json_put(o, "identities", view_identities(node));
    return o;
}

void api_get_status(const struct api_call *c)
{
    struct json_t *o = json_make_object(), *services = json_make_array();
    struct api_node node = api_self(c->api);
    int64_t now_ms = api_now_ms(c->api);

    json_put_int(o, "now_ms", now_ms);
    json_put(o, "node", view_self(c->s, &node));
    json_put(o, "cluster", view_cluster(c->s, &node));
    for (unsigned i = 0; i < c->s->service_end; i++)
        if (c->s->services[i].present)
            json_append(services, api_view_service(c->api, (service_id)i, now_ms));
    json_put(o, "services", services);
    api_answer(c->x, 200, o);
}
