/* Adds, replaces and removes the configuration of one service. Each command names the version that its author saw, so that the second of two concurrent changes is
 * refused. */
#include "core/fsm_internal.h"

#include <inttypes.h>
#include <string.h>

#include "base/bytes.h"
#include "base/text.h"
#include "core/first_lease.h"
#include "core/partner.h"
#include "core/rival.h"
#include "core/standby.h"
#include "core/verdict.h"

/* --- is the change allowed? --- */

static bool has_same_runs(const struct takeover_step *a, const struct takeover_step *b)
{
    return text_equal(a->name, b->name) && a->at == b->at;
}

/* True if `next` only corrects the steps of the running operation. That is allowed once the database has moved, and during a runbook. The steps and their sites must be the same;
 * their other keys may change, and so may the sites' addresses and health pages. The next attempts use the new values. */
static bool mends_steps(const struct service *svc, const struct service_config *next)
{
    const struct service_config *now = &svc->config;
    struct service_config rest = *next;

    if ((svc->operation.state != OPERATION_PROMOTED && svc->operation.state != OPERATION_WORKING) ||
        next->site_count != now->site_count)
        return false;
    for (uint8_t i = 0; i < STEP_PLACES; i++)
        if (service_config_has_step(next, i) != service_config_has_step(now, i) ||
            (service_config_has_step(now, i) &&
             !has_same_runs(service_config_step(now, i), service_config_step(next, i))))
            return false;
    rest.replication = now->replication; /* the new primary may have no standby to wait for */
    memcpy(rest.takeover, now->takeover, sizeof rest.takeover);
    for (unsigned i = 0; i < now->runbook_count; i++)
        memcpy(rest.runbooks[i].steps, now->runbooks[i].steps, sizeof rest.runbooks[i].steps);
    for (unsigned i = 0; i < next->site_count; i++) {
        memcpy(rest.sites[i].publish_address, now->sites[i].publish_address, sizeof rest.sites[i].publish_address);
        memcpy(rest.sites[i].health_url, now->sites[i].health_url, sizeof rest.sites[i].health_url);
    }
    return record_equal(&service_record, &rest, now);
}

/* The teardown knows from the steps of drill-isolated what it has to remove. */
static bool misleads_teardown(const struct service *svc, const struct service_config *next)
{
    const struct runbook *was = service_config_runbook(&svc->config, drill_part_word(PART_ISOLATED));
    const struct runbook *is = service_config_runbook(next, drill_part_word(PART_ISOLATED));

    if (!svc->drill.owes_teardown || service_config_site(next, svc->drill.away) == NULL)
        return false;
    if (was == NULL || is == NULL)
        return was != is;
    return !record_equal(record_field(&service_record, "runbooks")->record, was, is);
}

static bool drops_a_site(const struct service_config *now, const struct service_config *next)
{
    for (unsigned i = 0; i < now->site_count; i++)
        if (service_config_site(next, now->sites[i].site) == NULL)
            return true;
    return false;
}

/* A recovery gives up the nodes that may have promised. Unless one of them is still heard, nobody is left to say that their promises have ended. */
static bool awaits_end_of_promises(const struct state *s, const struct service *svc)
{
    return service_promises_may_run(svc) &&
           (!service_lease_predates_recovery(s, svc) || lease_runs(&svc->lease) || state_promiser_heard(s, svc) != 0);
}

/* The end of the lease alone is no sign that a service is given up: it may be waiting for its failover. */
static const char *removal_refused(const struct state *s, const struct service *svc)
{
    if (lease_runs(&svc->lease) || (!svc->paused && svc->primary != SITE_NONE))
        return "it is in use but missing from the file: check its name for a typo. To remove it: pause it and all "
               "others with that primary node, stop coordd there, and wait one ttl. If its database is to go on, first "
               "read docs/changes.md";
    if (awaits_end_of_promises(s, svc))
        return "promises may still let its primary write: start coordd at a standby's site, wait one ttl, and apply "
               "again";
    return NULL;
}

static bool is_lost(const struct service *svc)
{
    return !lease_live(&svc->lease) || verdict_accuses_primary(svc);
}

/* That depends on the mode in which the last writes were acknowledged. A change to sync_degradable keeps a partner in sync for as long as the
 * primary is accused. But it would free a new partner that still lacks what the last one had confirmed. */
static bool changes_who_may_take_over(const struct service *svc, const struct service_config *next)
{
    bool catches_up = partner_strict(svc) && svc->partner.site != SITE_NONE && !svc->partner.in_sync;

    return next->replication != svc->config.replication && svc->armed && svc->primary != SITE_NONE && is_lost(svc) &&
           !(next->replication == REPLICATION_DEGRADABLE && lease_live(&svc->lease) && !catches_up);
}

static bool drops_partner(const struct service *svc, const struct service_config *next)
{
    return svc->partner.in_sync && service_config_site(next, svc->partner.site) == NULL;
}

/* In shadow no commit waits for a standby, and no old primary rejoins. So nothing has shown yet that none is left. */
static bool leaves_shadow_without_standby(const struct state *s, const struct service *svc,
                                          const struct service_config *next)
{
    for (unsigned i = 0; i < next->site_count; i++)
        if (next->sites[i].site != svc->primary && standby_receives(s, svc, next->sites[i].site))
            return false;
    return svc->config.mode == MODE_SHADOW && next->mode != MODE_SHADOW && next->replication == REPLICATION_SYNC &&
           svc->armed && !svc->paused && svc->primary != SITE_NONE;
}

/* NULL if the service's configuration may be replaced by `next` now (NULL: removed). Else why not. */
static const char *change_refused(const struct state *s, const struct service *svc, const struct service_config *next)
{
    site_id stand_in = rival_stand_in(svc);
    const char *objection;

    if (operation_active(&svc->operation) && (next == NULL || !mends_steps(svc, next)))
        return "an operation is active: finish or abort it first (once the database has moved, `takeover` may be "
               "corrected)";
    if (next == NULL)
        return removal_refused(s, svc);
    if (rival_open_stand_in(s, svc) != SITE_NONE && (next->mode == MODE_SHADOW || drops_a_site(&svc->config, next)))
        return "that could open the primary while another site may take writes: see coordctl status";
    if (service_enforced(svc) && stand_in != SITE_NONE && verdict_takes_logins(s, svc, stand_in) &&
        (next->mode == MODE_SHADOW || service_config_site(next, stand_in) == NULL))
        return "that gives up the writes of the server that stands in for the primary: see coordctl status";
    objection = first_lease_objection(s, svc, next, svc->armed, svc->paused);
    if (objection != NULL)
        return objection;
    if (leaves_shadow_without_standby(s, svc, next) && !is_lost(svc)) /* a lost primary has no writes to stop */
        return "no standby is seen to stream, so replication: sync would stop all writes: let one stream, or apply "
               "this with replication: sync_degradable";
    if (misleads_teardown(svc, next))
        return "drill-isolated cannot change before its drill is torn down (coordctl drill status)";
    if (svc->primary != SITE_NONE && service_config_site(next, svc->primary) == NULL)
        return "its primary's site is missing under sites";
    /* Without its partner the service is asynchronous, and another standby would be promoted without a question. */
    if (drops_partner(svc, next) && is_lost(svc))
        return "its primary is lost, and a site that is missing under sites holds its last writes: start one of the "
               "two, or first promote another with --force=gap";
    /* Only a try shows whether another standby can confirm: it may stream from the partner. */
    if (drops_partner(svc, next) && next->replication == REPLICATION_SYNC)
        return "its writes wait for a site that is missing under sites: let another site stream, then stop PostgreSQL "
               "at the missing one until status names another partner; or apply this with replication: sync_degradable";
    if (changes_who_may_take_over(svc, next))
        return "`replication` cannot change while its primary is lost: first start that server, or promote another "
               "(coordctl status)";
    if (drill_active(&svc->drill) && service_config_site(next, svc->drill.home) == NULL)
        return "its drill must return to a site that is missing under sites: coordctl drill stop ends the drill";
    if (awaits_end_of_promises(s, svc) && drops_a_site(&svc->config, next))
        return "a site is missing under sites, and its promises may still let the primary write: start coordd "
               "there, wait one ttl, and apply again";
    /* Another node may hand the holder's renewals on, but they repeat its last own report (core/admission.c). */
    if (service_enforced(svc) && lease_live(&svc->lease) && !state_heard(s, svc->lease.holder) &&
        (next->replication != svc->config.replication || drops_a_site(&svc->config, next)))
        return "its primary's node would not learn of this change: start that node, or coordctl members transfer to "
               "one that reaches it";
    return NULL;
}

static bool sites_sound(const struct state *s, const struct service_config *config, struct outcome *o)
{
    for (unsigned i = 0; i < config->site_count; i++) {
        site_id site = config->sites[i].site;

        if (site >= SITES_MAX || s->sites[site].name[0] == '\0' ||
            service_config_site(config, site) != &config->sites[i]) {
            fsm_refuse(o, "service %s: its site number %u is not one of the cluster's, or is listed twice",
                       config->name, i + 1);
            return false;
        }
        if (config->sites[i].switch_off_else_count > 0 && config->sites[i].switch_off_program[0] == '\0') {
            fsm_refuse(o, "service %s: %s has switch_off_else, and no switch_off_program to try first", config->name,
                       state_site_name(s, site));
            return false;
        }
    }
    if (service_config_site(config, config->primary) != NULL)
        return true;
    fsm_refuse(o, "service %s: primary is not one of its sites", config->name);
    return false;
}

static bool runs_fit(const struct service_config *config)
{
    for (const struct runbook *book = config->runbooks; book < config->runbooks + config->runbook_count; book++)
        if (service_config_runs(config, book->steps, book->step_count) > TAKEOVER_MAX)
            return false;
    return service_config_runs(config, config->takeover, config->takeover_count) <= TAKEOVER_MAX;
}

/* Repeats the checks of the file reader, because a forged entry has not passed through it. */
static bool config_sound(const struct state *s, const struct service_config *config, struct outcome *o)
{
    struct raft_timing raft = raft_timing_of_election(s->election_ms);
    const struct field *wrong;
    struct error err = ERROR_NONE;

    if (config->name[0] == '\0' || config->site_count == 0 || config->site_count > SITES_MAX) {
        fsm_refuse(o, "a service without a name or without sites");
        return false;
    }
    if (timing_check(&config->timing, &raft, &err) != STATUS_OK) {
        fsm_refuse(o, "service %s: %s", config->name, err.text);
        return false;
    }
    if (!sites_sound(s, config, o))
        return false;
    for (uint8_t i = 0; i < STEP_PLACES; i++)
        if (service_config_has_step(config, i) &&
            (service_config_step(config, i)->within_ms == 0 || service_config_step(config, i)->retry_ms == 0)) {
            fsm_refuse(o, "service %s: a step has 0 for `within` or `retry`", config->name);
            return false;
        }
    if (!runs_fit(config)) {
        fsm_refuse(o, "service %s: with `at: others` a list has more than %d steps", config->name, TAKEOVER_MAX);
        return false;
    }
    wrong = service_config_runbook_steps(config) > RUNBOOK_STEPS_MAX ? record_field(&service_record, "runbooks")
                                                                     : record_wrong(&service_record, config);
    if (wrong != NULL)
        fsm_refuse(o, "service %s: the value of '%s' is not allowed", config->name, wrong->key);
    return wrong == NULL;
}

bool fsm_config_allowed(const struct state *s, const char *name, const struct service_config *next, struct outcome *o)
{
    service_id service = state_service(s, name);
    const char *why;

    if (next != NULL && !config_sound(s, next, o))
        return false;
    if (service == SERVICE_NONE && next == NULL)
        fsm_refuse(o, "there is no service %s", name);
    if (service == SERVICE_NONE)
        return next != NULL;
    why = change_refused(s, &s->services[service], next);
    if (why != NULL)
        fsm_refuse(o, "service %s: %s", name, why);
    return why == NULL;
}

/* Somebody else may have changed the service since the author read it. */
static bool is_as_seen(const struct state *s, const char *name, uint64_t replaces, struct outcome *o)
{
    service_id service = state_service(s, name);
    const struct service *svc = service != SERVICE_NONE ? &s->services[service] : NULL;

    if (svc == NULL && replaces != 0)
        fsm_refuse(o, "service %s was removed meanwhile, by %s", name, event_last_configurer(s, name).text);
    else if (svc != NULL && svc->config_version != replaces)
        fsm_refuse(o, "service %s was changed meanwhile, by %s in version %" PRIu64, name, svc->configured_by,
                   svc->config_version);
    return o->status == STATUS_OK;
}

/* --- applying the change --- */

/* From this entry on the deadline is enforced, or no longer is. Nodes act on the new setting after they have applied the entry. */
void fsm_enforcement_switched(struct state *s, struct service *svc)
{
    svc->enforced_index = s->applied_index;
    svc->enforced_ms = s->now_ms;
    svc->lease.enforcement.enforcing = false;
    certificate_void_all(&svc->proof);
    partner_enforcement_switched(s, svc);
}

/* Opinions about a removed site, and runbooks that were owed there, must not count if the site is added again. */
static void forget_removed_sites(struct service *svc)
{
    for (unsigned i = 0; i < SITES_MAX; i++)
        if (service_config_site(&svc->config, (site_id)i) == NULL) {
            uint8_t others = (uint8_t) ~(1u << i);

            svc->views[i] = (struct site_view){ 0 };
            svc->undo_owed &= others;
            svc->undo_aborted &= others;
            svc->leave_owed &= others;
            svc->leave_due &= others;
        }
}

/* Marks sites with a new host or port: until a node gets an answer there, silence may mean a typo. `svc` still has the old configuration. */
static void note_new_places(const struct state *s, struct service *svc, const struct service_config *next)
{
    for (unsigned i = 0; i < next->site_count; i++) {
        const struct site_config *is = &next->sites[i], *was = service_config_site(&svc->config, is->site);

        if (was == NULL || was->port != is->port || !text_equal(was->host, is->host))
            svc->views[is->site].unseen_version = s->config_version;
    }
}

/* A clone holds the service's data. `next` NULL: the service is removed. */
static void tell_of_forgotten_clone(struct state *s, service_id service, const struct service_config *next)
{
    const struct service *svc = &s->services[service];
    const struct drill *d = &svc->drill;

    if (d->owes_teardown && service_config_site(&svc->config, d->away) != NULL &&
        (next == NULL || service_config_site(next, d->away) == NULL))
        event_add(s, FACT_CLONE_FORGOTTEN, service, d->away, d->id, "");
}

void fsm_name_executor(struct state *s, struct site_view *view, node_id node)
{
    view->executor = node;
    view->executor_index = node != 0 ? s->applied_index : 0;
}

static bool has_incidents(const struct state *s, unsigned place)
{
    for (uint32_t i = 0; i < s->incident_count && i < INCIDENTS_MAX; i++)
        if (s->incidents[i].service == place)
            return true;
    return false;
}

static bool has_events(const struct state *s, unsigned place)
{
    for (uint32_t i = 0; i < EVENTS_MAX; i++)
        if (s->events.slots[i].number != 0 && s->events.slots[i].service == place)
            return true;
    return false;
}

/* The service of this name, or a free place for it. Incidents name their service by its place, so a place that has some is taken last. So do commands,
 * and a place with events was in use lately: an `arm` or an opinion that is still on its way must not reach another service. */
static service_id place_for(const struct state *s, const char *name)
{
    service_id service = state_service(s, name);

    for (unsigned i = 0; service == SERVICE_NONE && i < SERVICES_MAX; i++)
        if (!s->services[i].present && !has_incidents(s, i) && !has_events(s, i))
            service = (service_id)i;
    for (unsigned i = 0; service == SERVICE_NONE && i < SERVICES_MAX; i++)
        if (!s->services[i].present && !has_incidents(s, i))
            service = (service_id)i;
    for (unsigned i = 0; service == SERVICE_NONE && i < SERVICES_MAX; i++)
        if (!s->services[i].present)
            service = (service_id)i;
    return service;
}

/* Step `a` of `now` has become `b` of `next`, and would do something else at `site`. A corrected address or health page concerns only the steps that read it:
 * a flush or a restore must not run again. Nor does it take back a skip: a person may have done that step by hand. */
static bool is_mended(const struct service_config *now, const struct takeover_step *a,
                      const struct service_config *next, const struct takeover_step *b, site_id site, bool skipped)
{
    const struct site_config *was = service_config_site(now, site), *is = service_config_site(next, site);
    bool moved = !text_equal(was->publish_address, is->publish_address) || !text_equal(was->health_url, is->health_url);

    return (moved && b->reads_site && !skipped) || !text_equal(a->action, b->action) || !text_equal(a->with, b->with);
}

/* Steps whose keys were corrected begin anew, even if they had succeeded. A running attempt is given up; its node sees that in the state. A change of `approve`
 * concerns only a step that is still to begin. */
static void begin_mended_steps(struct state *s, struct service *svc, const struct service_config *next)
{
    const struct service_config *now = &svc->config;

    for (unsigned i = 0; i < svc->operation.run_count; i++) {
        struct step_run *run = &svc->operation.runs[i];
        const struct takeover_step *a = service_config_step(now, run->takeover);
        const struct takeover_step *b = service_config_step(next, run->takeover);
        bool skipped = run->state == RUN_SKIPPED && phrase_is(&run->detail, PHRASE_SKIPPED);

        if (run->step != STEP_TAKEOVER ||
            !(is_mended(now, a, next, b, run->site, skipped) ||
              (run->state == RUN_PENDING && run_tries(run) == 0 && a->approve != b->approve)))
            continue;
        run_begin_anew(run, b);
        event_add(s, FACT_STEP_MENDED, svc->operation.service, run->site, svc->operation.id, "%s", run->name);
        fsm_ask_for(s, svc, run);
    }
}

static bool has_ended(const struct service *svc, const struct service_config *next, const struct takeover_step *step)
{
    for (unsigned i = 0; i < svc->config.takeover_count; i++)
        if (has_same_runs(&svc->config.takeover[i], step))
            return (svc->takeover_owed & (1u << i)) == 0 &&
                   !is_mended(&svc->config, &svc->config.takeover[i], next, step, svc->primary, false);
    return false;
}

/* takeover_owed, by the places of the steps in `next`. A new name may stand for a step that was owed, and a corrected step is owed again. */
static uint16_t owed_in(const struct service *svc, const struct service_config *next)
{
    uint16_t owed = 0;

    for (unsigned i = 0; svc->takeover_owed != 0 && i < next->takeover_count; i++)
        if (next->takeover[i].at == AT_TARGET && !has_ended(svc, next, &next->takeover[i]))
            owed |= (uint16_t)(1u << i);
    return owed;
}

void fsm_service_put(struct state *s, const struct command *c, struct outcome *o)
{
    const struct service_config *next = &c->service_put.config;
    struct service *svc;
    service_id service;
    bool enforced, fresh, synchronous, laxer;

    if (!is_as_seen(s, next->name, c->service_put.replaces, o) || !fsm_config_allowed(s, next->name, next, o))
        return;
    service = place_for(s, next->name);
    if (service == SERVICE_NONE) {
        fsm_refuse(o, "service %s: a cluster has room for %d services", next->name, SERVICES_MAX);
        return;
    }
    svc = &s->services[service];
    fresh = !svc->present;
    if (service >= s->service_end)
        s->service_end = service + 1u;
    if (fresh)
        *svc = (struct service){ .present = true, .primary = SITE_NONE, .partner.site = SITE_NONE };
    o->value = ++s->config_version;
    enforced = service_enforced(svc);
    synchronous = partner_wanted(svc);
    laxer = next->max_lag_ms > svc->config.max_lag_ms;
    if (operation_active(&svc->operation))
        begin_mended_steps(s, svc, next);
    note_new_places(s, svc, next);
    tell_of_forgotten_clone(s, service, next);
    outage_configure(svc, next, s->now_ms);
    schedule_configure(svc, &next->drills);
    svc->takeover_owed = owed_in(svc, next);
    svc->config = *next;
    if (laxer)
        standby_lag_raised(s, svc);
    svc->config_version = s->config_version;
    svc->configured_index = s->applied_index;
    (void)text_copy(svc->configured_by, sizeof svc->configured_by, c->who);
    if (!fresh && enforced != service_enforced(svc))
        fsm_enforcement_switched(s, svc);
    else if (fresh)
        partner_choose(s, svc, FACT_UNSYNCED_CONFIG);
    else
        partner_configured(s, svc, synchronous);
    forget_removed_sites(svc);
    /* Beside an orphan only a node that is heard will do, which the leader names: the server would count as closed before anybody has looked. */
    for (unsigned i = 0; i < next->site_count; i++)
        if (svc->views[next->sites[i].site].executor == 0 && !rival_is_orphaned(s, svc, next->sites[i].site))
            fsm_name_executor(s, &svc->views[next->sites[i].site], state_site_node(s, next->sites[i].site));
    event_add(s, FACT_CONFIGURED, service, SITE_NONE, 0, "%s\t%s\t%" PRIu64, fresh ? "added" : "configured", c->who,
              s->config_version);
}

void fsm_service_remove(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_service_remove *in = &c->service_remove;
    service_id service = state_service(s, in->name);

    if (!is_as_seen(s, in->name, in->replaces, o) || !fsm_config_allowed(s, in->name, NULL, o))
        return;
    tell_of_forgotten_clone(s, service, NULL);
    mark_leave_abandoned(&s->services[service].mark, &s->abandoned);
    s->services[service] = (struct service){ 0 };
    while (s->service_end > 0 && !s->services[s->service_end - 1].present)
        s->service_end--;
    o->value = ++s->config_version;
    event_add(s, FACT_REMOVED, SERVICE_NONE, SITE_NONE, 0, "%s\t%s\t%" PRIu64, in->name, c->who, s->config_version);
}
