/* yaml_walk fills the core's own structs. This file checks the rules between values, service by service. */
#include "config/services.h"

#include "action/action.h"
#include "base/check.h"
#include "base/text.h"
#include "core/drill.h"
#include "core/outage.h"
#include "core/plan.h"
#include "core/stand_down.h"
#include "io/url.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct field file_fields[] = {
    FIELD_LIST(services_config, services, count, "services", RECORDS, .required = true, .record = &service_record,
               .min = -1,
               .help = "Every service of the cluster. One that is missing is removed, once it is paused and its lease "
                       "has ended, or at once if it never had a lease."),
};
const struct record services_record = RECORD("services", file_fields);

struct reading {
    struct yaml *y;
    const struct services_context *context;
    const struct services_config *config;
};

static const char *site_name(const struct reading *r, site_id site)
{
    return r->context->sites.name(r->context->sites.ctx, site);
}

/* Sites may share a public name or a load balancer. But this URL would pass in a drill, and never in a disaster. */
static void check_health(const struct reading *r, const struct service_config *c, const struct site_config *site)
{
    char host[URL_PART_MAX_BYTES];

    if (url_host(site->health_url, host, sizeof host)[0] == '\0' || text_equal(host, site->publish_address))
        return;
    for (const struct site_config *other = c->sites; other < c->sites + c->site_count; other++)
        if (text_equal(host, other->publish_address)) {
            yaml_error(r->y, site->health_url, "this asks the application at %s: write the URL of %s's own",
                       site_name(r, other->site), site_name(r, site->site));
            return;
        }
}

static void check_sites(const struct reading *r, const struct service_config *c)
{
    for (uint32_t i = 0; i < c->site_count; i++) {
        if (service_config_site(c, c->sites[i].site) != &c->sites[i])
            yaml_error(r->y, &c->sites[i].site, "site '%s' stands twice in service '%s'",
                       site_name(r, c->sites[i].site), c->name);
        if (!text_equal(c->sites[i].dbname, c->sites[0].dbname))
            yaml_error(r->y, &c->sites[i].site,
                       "dbname is '%s' here and '%s' at the first site: a standby's lag is read from what was written "
                       "at the primary, so write the same",
                       c->sites[i].dbname, c->sites[0].dbname);
        if (c->sites[i].switch_off_else_count > 0 && c->sites[i].switch_off_program[0] == '\0')
            yaml_error(r->y, &c->sites[i].site,
                       "this site has switch_off_else, and no switch_off_program to try first");
        check_health(r, c, &c->sites[i]);
    }
    if (service_config_site(c, c->primary) == NULL)
        yaml_error(r->y, &c->primary, "primary '%s' is none of the service's sites", site_name(r, c->primary));
}

static bool is_step_of_the_plan(const char *name)
{
    for (unsigned i = 0; i < STEP_COUNT; i++)
        if (strcmp(step_word((enum step)i), name) == 0)
            return true;
    return false;
}

static bool stands_above(const struct takeover_step *steps, uint8_t count, const char *name)
{
    for (uint8_t i = 0; i < count; i++)
        if (strcmp(steps[i].name, name) == 0)
            return true;
    return false;
}

static bool stands_in(const struct service_config *c, const char *runbook, const struct takeover_step *step)
{
    const struct runbook *book = service_config_runbook(c, runbook);

    return book != NULL && step >= book->steps && step < book->steps + TAKEOVER_MAX;
}

/* Only the takeover may point DNS at a site, and an isolated drill, which uses a name of its own. */
static bool may_point_dns(const struct service_config *c, const struct takeover_step *step)
{
    return (step >= c->takeover && step < c->takeover + TAKEOVER_MAX) ||
           stands_in(c, drill_part_word(PART_ISOLATED), step);
}

/* Two sites of three may well stand behind one load balancer. If all do, DNS has nothing to move, and a line was copied. */
static bool one_address(const struct service_config *c)
{
    for (uint32_t i = 1; i < c->site_count; i++)
        if (!text_equal(c->sites[i].publish_address, c->sites[0].publish_address))
            return false;
    return c->site_count > 1 && c->sites[0].publish_address[0] != '\0';
}

static void check_family(const struct reading *r, const struct service_config *c, const struct takeover_step *step)
{
    for (uint32_t i = 1; i < c->site_count; i++)
        if ((strchr(c->sites[i].publish_address, ':') == NULL) != (strchr(c->sites[0].publish_address, ':') == NULL))
            yaml_error(r->y, c->sites[i].publish_address,
                       "step '%s' would leave the old site's record in place: make the addresses all IPv4 or all IPv6",
                       step->name);
}

/* A step that can never work where it stands would show that only when it is needed. */
static void check_place(const struct reading *r, const struct service_config *c, const struct takeover_step *step)
{
    const struct action *action = action_named(step->action);
    void *with = action->sound_in_service != NULL ? action_keys(action, step, NULL) : NULL;
    struct error err = ERROR_NONE;

    if (action->needs_primary && (step->early || stands_in(c, c->on_leave, step) || stands_in(c, c->on_abort, step)))
        yaml_error(
            r->y, step->action,
            "step '%s' works only at the primary, and early steps, `on_leave` and `on_abort` run at another site",
            step->name);
    if (with != NULL && action->sound_in_service(with, c, step, &err) != STATUS_OK)
        yaml_error(r->y, step->action, "step '%s' %s", step->name, err.text);
    free(with);
}

/* Checks what an action needs beside its own keys, and notes what the core must know of it. An action that points DNS at a site may run only once
 * the service is there. */
static void check_needs(const struct reading *r, const struct service_config *c, struct takeover_step *step)
{
    const struct action *action = action_named(step->action);

    ASSERT(action != NULL); /* yaml_walk refuses any other name */
    step->reads_site = action->reads_site || action->points_dns;
    step->points_dns = action->points_dns;
    if (action->points_dns && step->early)
        yaml_error(r->y, step->action,
                   "step '%s' points DNS at a site: it cannot be early, since nobody writes there yet", step->name);
    if (action->needs_person && !step->approve)
        yaml_error(r->y, step->action, "step '%s' asks a person: it needs `approve: true`", step->name);
    if (action->points_dns && !may_point_dns(c, step))
        yaml_error(r->y, step->action,
                   "step '%s' points DNS at a site: it belongs to `takeover`, since a runbook moves nothing",
                   step->name);
    for (uint32_t i = 0; action->needs_address && i < c->site_count; i++)
        if (c->sites[i].publish_address[0] == '\0')
            yaml_error(r->y, c->sites[i].publish_address, "site '%s' needs key 'address': step '%s' points DNS at it",
                       site_name(r, c->sites[i].site), step->name);
    if (action->needs_one_family)
        check_family(r, c, step);
    if (action->needs_address && one_address(c))
        yaml_error(r->y, c->sites[1].publish_address,
                   "every site has this address, so step '%s' would leave the clients at the lost site: give each site "
                   "its own",
                   step->name);
}

/* A site's share of the requests can be computed only if every site has `requests`. */
static void check_requests(const struct reading *r, const struct service_config *c)
{
    uint32_t with = 0, without = 0;

    while (with < c->site_count && c->sites[with].requests_url[0] == '\0')
        with++;
    while (without < c->site_count && c->sites[without].requests_url[0] != '\0')
        without++;
    if (with == c->site_count || without == c->site_count)
        return;
    yaml_error(r->y, c->sites[without].requests_url, "site '%s' needs key 'requests', too: '%s' has it",
               site_name(r, c->sites[without].site), site_name(r, c->sites[with].site));
}

static void check_early(const struct reading *r, const struct service_config *c, const struct takeover_step *steps,
                        uint8_t at)
{
    const struct takeover_step *step = &steps[at];

    if (steps != c->takeover && step->early)
        yaml_error(r->y, step->name, "step '%s': `early` is for the steps of `takeover`", step->name);
    if (steps == c->takeover && !step->early && step->on_failure == ON_FAILURE_ABORT)
        yaml_error(r->y, step->name,
                   "step '%s' runs after the point of no return, and cannot abort: write `on_failure: ask`",
                   step->name);
    for (uint8_t i = 0; step->early && i < at; i++)
        for (uint8_t k = 0; k < step->after_count; k++)
            if (!steps[i].early && strcmp(steps[i].name, step->after[k]) == 0)
                yaml_error(r->y, step->name, "step '%s' is early, and waits for '%s', which is not", step->name,
                           steps[i].name);
}

/* coord repeats these steps by itself, in a new operation that knows nothing of the previous one, so `once` cannot be kept. */
static void check_once(const struct reading *r, const struct service_config *c, const struct takeover_step *step)
{
    if (step->once &&
        (step->early || stands_in(c, c->on_abort, step) || stands_in(c, drill_part_word(PART_TEARDOWN), step)))
        yaml_error(r->y, step->name,
                   "step '%s': early steps, `on_abort` and a teardown may be repeated: leave `once` out", step->name);
}

/* Why a step of this list cannot have `at: others`; NULL: it can. */
static const char *others_refused(const struct service_config *c, const struct runbook *book,
                                  const struct takeover_step *step)
{
    if (action_named(step->action)->points_dns)
        return "it would point DNS at a site where nobody writes";
    if (action_named(step->action)->needs_primary)
        return "its action works only at the primary";
    if (step->early)
        return "an early step would reach the primary while that still serves";
    if (book != NULL && (stand_down_is(c, book->name) || drill_part_of(book->name) != PART_NONE))
        return "this runbook must not reach the primary's site";
    if (book == NULL && step->on_failure == ON_FAILURE_RETRY)
        return "a broken site would hold the takeover up for good; add `on_failure: continue` or `ask`";
    return NULL;
}

/* `book` NULL: the steps of `takeover`. */
static void check_others(const struct reading *r, const struct service_config *c, const struct runbook *book)
{
    const struct takeover_step *steps = book != NULL ? book->steps : c->takeover;
    uint8_t count = book != NULL ? book->step_count : c->takeover_count;
    unsigned runs = service_config_runs(c, steps, count);

    for (const struct takeover_step *step = steps; step < steps + count; step++)
        if (step->at == AT_OTHERS && others_refused(c, book, step) != NULL)
            yaml_error(r->y, &step->at, "step '%s' cannot run at the other sites: %s", step->name,
                       others_refused(c, book, step));
    if (runs > TAKEOVER_MAX)
        yaml_error(r->y, steps[0].name,
                   "a step with `at: others` counts once for each other site, so this list has %u, and %d fit: join "
                   "some in a program",
                   runs, TAKEOVER_MAX);
}

/* Step names are unique, and a step waits only for steps above it, so there can be no cycle. */
static void check_steps(const struct reading *r, const struct service_config *c, struct takeover_step *steps,
                        uint8_t count)
{
    for (uint8_t i = 0; i < count; i++) {
        struct takeover_step *step = &steps[i];

        if (is_step_of_the_plan(step->name) || stands_above(steps, i, step->name))
            yaml_error(r->y, step->name, "another step is called '%s' already", step->name);
        check_early(r, c, steps, i);
        check_once(r, c, step);
        for (uint8_t k = 0; k < step->after_count; k++)
            if (!stands_above(steps, i, step->after[k]))
                yaml_error(r->y, step->after[k],
                           stands_above(steps, count, step->after[k]) ? "step '%s' stands below '%s': move it above"
                                                                      : "no step '%s' stands above '%s'",
                           step->after[k], step->name);
        check_needs(r, c, step);
        check_place(r, c, step);
    }
}

static void add_default_steps(struct service_config *c)
{
    const struct record *record = record_field(&service_record, "takeover")->record;

    for (const struct action *const *action = actions; *action != NULL; action++) {
        struct takeover_step *step = &c->takeover[c->takeover_count];

        if ((*action)->default_step == NULL)
            continue;
        record_put_defaults(record, step);
        text_set(step->name, sizeof step->name, "%s", (*action)->default_step);
        text_set(step->action, sizeof step->action, "%s", (*action)->with->name);
        c->takeover_count++;
    }
}

static void check_stand_down(const struct reading *r, const struct service_config *c, const char *runbook)
{
    if (runbook[0] != '\0' && service_config_runbook(c, runbook) == NULL)
        yaml_error(r->y, runbook, "no runbook '%s' stands under `runbooks`", runbook);
    else if (drill_part_of(runbook) != PART_NONE)
        yaml_error(r->y, runbook, "runbook '%s' is part of a drill: name another one", runbook);
}

/* `coordctl skip` would skip both removals. */
static void check_removals(const struct reading *r, const struct runbook *test)
{
    for (uint8_t i = 0; test != NULL && i < test->step_count; i++)
        for (uint8_t k = 0; k < i; k++) {
            const char *name = test->steps[i].name, *other = test->steps[k].name;

            if (!text_equal(name, other) && strncmp(name, other, PLAN_REMOVAL_LETTERS) == 0)
                yaml_error(r->y, name,
                           "steps '%s' and '%s' must differ in their first %d letters, which name their removals",
                           other, name, PLAN_REMOVAL_LETTERS);
        }
}

static void check_runbooks(const struct reading *r, struct service_config *c)
{
    check_stand_down(r, c, c->on_abort);
    check_stand_down(r, c, c->on_leave);
    check_removals(r, service_config_runbook(c, drill_part_word(PART_ISOLATED)));
    if (service_config_runbook_steps(c) > RUNBOOK_STEPS_MAX)
        yaml_error(r->y, c->runbooks[0].name, "the runbooks have %u steps together, and %d fit: join some in a program",
                   service_config_runbook_steps(c), RUNBOOK_STEPS_MAX);
    for (uint8_t i = 0; i < c->runbook_count; i++) {
        if (service_config_runbook(c, c->runbooks[i].name) != &c->runbooks[i])
            yaml_error(r->y, c->runbooks[i].name, "runbook '%s' stands twice", c->runbooks[i].name);
        check_steps(r, c, c->runbooks[i].steps, c->runbooks[i].step_count);
        check_others(r, c, &c->runbooks[i]);
    }
}

static void check_notify(const struct reading *r, const struct service_config *c)
{
    char text[NOTIFY_TEXT_MAX_BYTES];

    for (uint8_t i = 0; i < c->notify_count; i++) {
        const struct notify_config *one = &c->notify[i];
        struct error err = ERROR_NONE;

        if (service_config_receiver(c, one->receiver.to) != i)
            yaml_error(r->y, one->receiver.to, "receiver '%s' stands twice: list its secret under a second name",
                       one->receiver.to);
        if (receiver_check(&one->receiver, &err) != STATUS_OK ||
            text_fill(one->text, outage_words, NULL, text, sizeof text, &err) != STATUS_OK ||
            text_fill(one->resolved, outage_words, NULL, text, sizeof text, &err) != STATUS_OK)
            yaml_error(r->y, one->receiver.to, "%s", err.text);
        if (one->receiver.kind == RECEIVER_STATUSPAGE && (one->text[0] == '\0' || one->resolved[0] == '\0'))
            yaml_error(
                r->y, one->receiver.to,
                "a status page is public, and coord's own texts name sites and commands: write `text` and `resolved`");
    }
}

static void check_timing(const struct reading *r, const struct service_config *c)
{
    struct raft_timing raft = r->context->raft != NULL ? *r->context->raft : raft_timing_of(c->profile);
    struct timing usual = timing_of(c->profile);
    struct error err = ERROR_NONE;

    if (c->max_lag_ms / 2 < c->timing.probe_interval_ms)
        yaml_error(r->y,
                   c->timing.probe_interval_ms != usual.probe_interval_ms ? &c->timing.probe_interval_ms
                                                                          : &c->max_lag_ms,
                   "max_lag_seconds of service '%s' must be at least twice its probe_interval (%u ms): "
                   "the lag is measured in whole intervals, so a healthy standby would not be ready",
                   c->name, c->timing.probe_interval_ms);
    if (timing_check(&c->timing, &raft, &err) == STATUS_OK)
        return;
    /* The rule joins several numbers: point at one that is not the profile's, ttl first, since it is the one to raise. */
    yaml_error(r->y,
               c->timing.ttl_ms != usual.ttl_ms         ? &c->timing.ttl_ms
               : c->timing.renew_ms != usual.renew_ms   ? &c->timing.renew_ms
               : c->timing.margin_ms != usual.margin_ms ? &c->timing.margin_ms
                                                        : (const void *)&c->profile,
               "timing of service '%s': %s", c->name, err.text);
}

/* The first service of the file that names the same server before `site` of `mine` does, or NULL. */
static const struct service_config *owner_of(const struct reading *r, const struct service_config *mine,
                                             const struct site_config *site)
{
    for (const struct service_config *theirs = r->config->services; theirs <= mine; theirs++)
        for (const struct site_config *other = theirs->sites;
             other < theirs->sites + theirs->site_count && other != site; other++)
            if (strcmp(site->host, other->host) == 0 && site->port == other->port)
                return theirs;
    return NULL;
}

static void check_uniqueness(const struct reading *r, const struct service_config *mine)
{
    const struct service_config *first = r->config->services;

    while (strcmp(mine->name, first->name) != 0)
        first++;
    if (first != mine)
        yaml_error(r->y, mine->name, "service '%s' stands twice", mine->name);
    for (const struct site_config *site = mine->sites; site < mine->sites + mine->site_count; site++) {
        const struct service_config *owner = owner_of(r, mine, site);

        if (owner != NULL)
            yaml_error(r->y, site->host,
                       "%s port %u already belongs to service '%s': one PostgreSQL, one site of one service",
                       site->host, (unsigned)site->port, owner->name);
    }
}

/* Place 0 is `switch_off_program`; those of `switch_off_else` follow. */
static const char *agent_at(const struct site_config *site, unsigned place)
{
    return place == 0 ? site->switch_off_program : site->switch_off_else[place - 1];
}

static bool has_agent(const struct site_config *site, const char *name, unsigned from, unsigned end)
{
    for (unsigned place = from; place < end; place++)
        if (text_equal(agent_at(site, place), name))
            return true;
    return false;
}

/* A site whose nodes run the agents for both `a` of service `of_a` and `b` of `of_b`; SITE_NONE: there is none. */
static site_id runs_both(const struct service_config *of_a, site_id a, const struct service_config *of_b, site_id b)
{
    for (const struct site_config *at = of_a->sites; a != b && at < of_a->sites + of_a->site_count; at++)
        if (at->site != a && at->site != b && service_config_site(of_b, at->site) != NULL)
            return at->site;
    return SITE_NONE;
}

/* An agent is not told the site, so at one node a name means one machine. With two sites, each node's file may give the same name to the other's machine. */
static void check_agent(const struct reading *r, const struct service_config *mine, const struct site_config *site,
                        const char *name)
{
    for (const struct service_config *theirs = r->config->services; theirs <= mine; theirs++)
        for (const struct site_config *other = theirs->sites;
             other < theirs->sites + theirs->site_count && other != site; other++) {
            site_id at = has_agent(other, name, 0, 1u + other->switch_off_else_count)
                             ? runs_both(mine, site->site, theirs, other->site)
                             : SITE_NONE;

            if (at == SITE_NONE)
                continue;
            yaml_error(r->y, name,
                       "agent '%s' is also for %s of service '%s', so %s would switch the wrong machine off: give each "
                       "its own name",
                       name, site_name(r, other->site), theirs->name, site_name(r, at));
            return;
        }
}

/* The machine counts as off when all agents of `switch_off_else` say so. If one stands in place of another, the machine runs on its second supply. */
static void check_agents(const struct reading *r, const struct service_config *c)
{
    for (const struct site_config *site = c->sites; site < c->sites + c->site_count; site++)
        for (unsigned place = 0; site->switch_off_program[0] != '\0' && place <= site->switch_off_else_count; place++) {
            const char *name = agent_at(site, place);

            if (has_agent(site, name, 1, place))
                yaml_error(r->y, name, "agent '%s' stands twice in switch_off_else: name each outlet of the machine",
                           name);
            else
                check_agent(r, c, site, name);
        }
}

void services_read(struct services_config *out, struct yaml *y, const struct services_context *context)
{
    struct reading r = { .y = y, .context = context, .config = out };

    ASSERT(out->count == 0);
    if (!yaml_walk(y, &services_record, &context->sites, out))
        return; /* rules between values of which some are missing would only repeat the mistake */
    for (uint32_t i = 0; i < out->count; i++) {
        struct service_config *c = &out->services[i];

        check_sites(&r, c);
        if (c->takeover_count == 0)
            add_default_steps(c);
        check_steps(&r, c, c->takeover, c->takeover_count);
        check_others(&r, c, NULL);
        check_runbooks(&r, c);
        check_requests(&r, c);
        check_notify(&r, c);
        check_timing(&r, c);
        check_uniqueness(&r, c);
        check_agents(&r, c);
    }
    services_check_targets(out, y);
}

site_id services_offline_site(void *ctx, const char *name)
{
    struct services_offline *o = ctx;

    for (uint32_t i = 0; i < o->count; i++)
        if (strcmp(o->names[i], name) == 0)
            return (site_id)i;
    if (o->complete || o->count == SITES_MAX)
        return SITE_NONE;
    (void)snprintf(o->names[o->count], NAME_MAX_BYTES, "%s", name);
    return (site_id)o->count++;
}

const char *services_offline_name(void *ctx, site_id site)
{
    const struct services_offline *o = ctx;
    return site < o->count ? o->names[site] : "none";
}

struct site_names services_offline_names(struct services_offline *o)
{
    return (struct site_names){ services_offline_site, services_offline_name, o, action_records() };
}
