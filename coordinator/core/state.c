#include "core/state.h"

#include <inttypes.h>
#include <string.h>

#include "base/shape.h"
#include "base/text.h"
#include "core/certificate.h"

ENUM_WORDS(verdict_word, enum verdict, VERDICT_LIST, "no_verdict");

void state_init_zeroed(struct state *s)
{
    s->drift_ppm = DRIFT_PPM_DEFAULT;
    s->cluster_version = CLUSTER_VERSION_FIRST;
}

void state_init(struct state *s)
{
    memset(s, 0, sizeof *s);
    state_init_zeroed(s);
}

uint8_t state_common_version(const struct state *s)
{
    uint8_t common = UINT8_MAX;

    for (unsigned i = 0; i < NODES_MAX; i++)
        if (s->members[i].id != 0 && s->members[i].version < common)
            common = s->members[i].version;
    return common == UINT8_MAX ? 0 : common;
}

int state_member_slot(const struct state *s, node_id id)
{
    for (int i = 0; id != 0 && i < NODES_MAX; i++)
        if (s->members[i].id == id)
            return i;
    return -1;
}

bool state_heard(const struct state *s, node_id node)
{
    int slot = state_member_slot(s, node);

    return slot >= 0 && s->members[slot].heard;
}

site_id state_site(const struct state *s, const char *name)
{
    for (unsigned i = 0; i < SITES_MAX; i++)
        if (s->sites[i].name[0] != '\0' && text_equal(s->sites[i].name, name))
            return (site_id)i;
    return SITE_NONE;
}

service_id state_service(const struct state *s, const char *name)
{
    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present && text_equal(s->services[i].config.name, name))
            return (service_id)i;
    return SERVICE_NONE;
}

const char *state_site_name(const struct state *s, site_id site)
{
    return site < SITES_MAX && s->sites[site].name[0] != '\0' ? s->sites[site].name : "none";
}

const char *state_node_name(const struct state *s, node_id node)
{
    int slot = state_member_slot(s, node);

    return slot >= 0 ? s->members[slot].name : "none";
}

bool state_site_is_primary(const struct state *s, site_id site)
{
    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present && s->services[i].primary == site)
            return true;
    return false;
}

unsigned state_member_count(const struct state *s)
{
    unsigned count = 0;

    for (unsigned i = 0; i < NODES_MAX; i++)
        count += s->members[i].id != 0;
    return count;
}

node_id state_site_node(const struct state *s, site_id site)
{
    node_id first = 0;

    for (unsigned i = 0; i < NODES_MAX; i++) {
        const struct member *m = &s->members[i];

        if (m->id == 0 || m->site != site)
            continue;
        if (m->heard)
            return m->id;
        if (first == 0)
            first = m->id;
    }
    return first;
}

bool service_site_heard(const struct state *s, const struct service *svc, site_id site)
{
    return site < SITES_MAX && state_heard(s, svc->views[site].executor);
}

const struct opinion *service_opinion(const struct state *s, const struct service *svc, site_id site, node_id node)
{
    static const struct opinion unknown = { .word = OPINION_UNKNOWN,
                                            .role = ROLE_UNKNOWN,
                                            .obstacle = OBSTACLE_UNKNOWN };
    int slot = state_member_slot(s, node);

    return slot >= 0 && site < SITES_MAX ? &svc->views[site].opinions[slot] : &unknown;
}

const struct opinion *service_own_opinion(const struct state *s, const struct service *svc, site_id site)
{
    return service_opinion(s, svc, site, site < SITES_MAX ? svc->views[site].executor : 0);
}

node_id service_absent_node(const struct state *s, const struct service *svc, site_id site)
{
    if (service_own_opinion(s, svc, site)->obstacle != OBSTACLE_NO_SOCKET)
        return 0;
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (s->members[i].id != 0 && s->members[i].site == site &&
            svc->views[site].opinions[i].obstacle != OBSTACLE_NO_SOCKET)
            return s->members[i].id;
    return 0;
}

struct phrase service_obstacle_phrase(const struct state *s, const struct service *svc, site_id site,
                                      enum obstacle obstacle)
{
    node_id absent = service_absent_node(s, svc, site);

    if (absent != 0)
        return phrase_of(PHRASE_NODE_ABSENT, "%s\t%s", state_node_name(s, absent), state_site_name(s, site));
    return phrase_of_obstacle(obstacle, state_site_name(s, site));
}

bool service_site_lost(const struct state *s, const struct service *svc, site_id site)
{
    return !service_site_heard(s, svc, site) || service_own_opinion(s, svc, site)->word == OPINION_FAILED;
}

bool service_promises_may_run(const struct service *svc)
{
    return lease_ended(&svc->lease) && svc->lease.promises_ended_index == 0 && svc->config.site_count > 1 &&
           !certificate_covers_promises(&svc->proof, &svc->lease);
}

bool service_lease_predates_recovery(const struct state *s, const struct service *svc)
{
    return s->generation_index != 0 && svc->lease.renewed_index <= s->generation_index;
}

bool service_forgotten_lease_may_run(const struct state *s, const struct service *svc)
{
    return service_lease_predates_recovery(s, svc) && svc->lease.state == LEASE_REVOKED;
}

bool service_server_unproven(const struct state *s, const struct service *svc)
{
    return lease_ended(&svc->lease) && service_enforced(svc) && !service_lease_predates_recovery(s, svc) &&
           (!svc->lease.enforcement.enforcing || service_vetoed(svc)) &&
           !certificate_any(&svc->proof, &svc->lease, NULL);
}

bool service_holder_unproven(const struct service *svc, node_id asks)
{
    return svc->lease.holder != asks && svc->lease.state != LEASE_NONE && service_enforced(svc) &&
           !certificate_any(&svc->proof, &svc->lease, NULL);
}

const char *state_takes_back(const struct state *applied, const struct state *next)
{
    if (applied->cluster_id == 0)
        return NULL; /* this node knows nothing yet */
    if (next->cluster_id != applied->cluster_id)
        return "it holds the state of another cluster";
    if (next->applied_index < applied->applied_index || next->generation < applied->generation ||
        next->cluster_version < applied->cluster_version || next->epoch_counter < applied->epoch_counter ||
        next->config_version < applied->config_version || next->next_member_id < applied->next_member_id)
        return "a number that only rises is lower in it than here";
    if (next->generation == applied->generation && next->epoch_counter - applied->epoch_counter >= GENERATION_EPOCHS)
        return "its epochs are far above ours";
    return NULL;
}

/* An attacker can add GENERATION_EPOCHS per entry. Numbers in JSON have room for 90 of these steps. */
#define STOLEN_EPOCHS UINT64_C(100000000000000)
#define STOLEN_IDS 1000u

/* One step for each generation. The one before `to` may have gone on from an older state, and so have taken more steps than lie between the two. */
static uint64_t count_on(uint64_t counter, uint64_t step, uint64_t from, uint64_t to)
{
    uint64_t least = (to - 1) * step;

    counter += (to - from) * step;
    return counter < least ? least + counter % step : counter;
}

void state_go_on(struct state *s, uint64_t generation, uint64_t index)
{
    s->epoch_counter = count_on(s->epoch_counter, STOLEN_EPOCHS, s->generation, generation);
    s->next_member_id = count_on(s->next_member_id, STOLEN_IDS, s->generation, generation);
    s->applied_index = index;
}

site_id service_promiser_site(const struct service *svc, node_id node)
{
    for (unsigned i = 0; node != 0 && i < svc->config.site_count; i++) {
        site_id site = svc->config.sites[i].site;

        if (site != svc->lease.site && svc->views[site].executor == node &&
            svc->views[site].executor_index <= svc->lease.enforcement.known_index)
            return site;
    }
    return SITE_NONE;
}

node_id state_promiser_heard(const struct state *s, const struct service *svc)
{
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (s->members[i].heard && service_promiser_site(svc, s->members[i].id) != SITE_NONE)
            return s->members[i].id;
    return 0;
}

/* Names go unescaped into headers, metrics and JSON. */
static bool names_are_plain(const struct state *s)
{
    bool plain = true;

    for (unsigned i = 0; i < SITES_MAX; i++)
        plain = plain && shape_is_plain(s->sites[i].name);
    for (unsigned i = 0; i < NODES_MAX; i++)
        plain = plain && shape_is_plain(s->members[i].name);
    for (const struct service *svc = s->services; svc < s->services + s->service_end; svc++) {
        plain = plain && (!svc->present || shape_is_plain(svc->operation.runbook));
        for (unsigned i = 0; svc->present && i < svc->operation.run_count; i++)
            plain = plain && shape_is_plain(svc->operation.runs[i].name);
    }
    return plain;
}

static enum status check_promises(const struct state *s, const struct service *svc, struct error *err)
{
    const struct lease *l = &svc->lease;

    if (l->promises_ended_index > s->applied_index || (l->promises_ended_index != 0 && !lease_ended(l)))
        return error_set(err, STATUS_FAILED, "service %s: promises ended at %" PRIu64 " under a lease that is %s",
                         svc->config.name, l->promises_ended_index, lease_state_word(l->state));
    if (l->enforcement.known_index > s->applied_index)
        return error_set(err, STATUS_FAILED, "service %s: its holder knows entry %" PRIu64 ", %" PRIu64 " is applied",
                         svc->config.name, l->enforcement.known_index, s->applied_index);
    for (unsigned i = 0; i < SITES_MAX; i++)
        if ((svc->views[i].executor != 0) != (svc->views[i].executor_index != 0) ||
            svc->views[i].executor_index > s->applied_index)
            return error_set(err, STATUS_FAILED, "service %s: the executor at %s was named by entry %" PRIu64,
                             svc->config.name, state_site_name(s, (site_id)i), svc->views[i].executor_index);
    return STATUS_OK;
}

static enum status check_operation(const struct state *s, const struct service *svc, struct error *err)
{
    const struct operation *op = &svc->operation;
    const char *name = svc->config.name;

    if (op->run_count > RUNS_MAX)
        return error_set(err, STATUS_FAILED, "service %s: %u runs", name, op->run_count);
    if ((op->state == OPERATION_PROMOTED || op->state == OPERATION_DONE) && op->kind != OPERATION_TAKEOVER &&
        op->kind != OPERATION_RUNBOOK && op->new_epoch <= op->old_epoch)
        return error_set(err, STATUS_FAILED, "service %s: operation promoted without a new epoch", name);
    if (op->state == OPERATION_RUNNING && lease_live(&svc->lease) && svc->lease.epoch == op->old_epoch)
        return error_set(err, STATUS_FAILED,
                         "service %s: the lease of epoch %" PRIu64 " is live under a running operation", name,
                         svc->lease.epoch);
    if (op->state == OPERATION_PROMOTED && svc->primary != op->to)
        return error_set(err, STATUS_FAILED, "service %s: promoted to %s, primary is %s", name,
                         state_site_name(s, op->to), state_site_name(s, svc->primary));
    return STATUS_OK;
}

static enum status check_versions(const struct state *s, struct error *err)
{
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (s->members[i].version != 0 && s->members[i].version < s->cluster_version)
            return error_set(err, STATUS_FAILED, "node %s reads up to version %u, and the cluster is at %u",
                             s->members[i].name, s->members[i].version, s->cluster_version);
    return STATUS_OK;
}

enum status state_check(const struct state *s, struct error *err)
{
    epoch_t epochs[SERVICES_MAX]; /* side by side: the services lie 100 KB apart, and each is compared with each */

    if (check_versions(s, err) != STATUS_OK)
        return STATUS_FAILED;
    for (unsigned i = 0; i < s->service_end; i++) {
        const struct service *svc = &s->services[i];
        const char *name = svc->config.name;

        epochs[i] = svc->present ? svc->lease.epoch : 0;
        if (!svc->present)
            continue;
        if (svc->lease.epoch > s->epoch_counter)
            return error_set(err, STATUS_FAILED, "service %s: epoch %" PRIu64 " above the counter %" PRIu64, name,
                             svc->lease.epoch, s->epoch_counter);
        if (svc->lease.state != LEASE_NONE && svc->lease.site != svc->primary)
            return error_set(err, STATUS_FAILED, "service %s: the lease is %s's, the primary is %s", name,
                             state_site_name(s, svc->lease.site), state_site_name(s, svc->primary));
        for (int k = 0; lease_live(&svc->lease) && k < CERTIFICATE_KIND_COUNT; k++)
            if (svc->proof.kinds[k].epoch == svc->lease.epoch) /* it would count as soon as the lease ends */
                return error_set(err, STATUS_FAILED, "service %s: a certificate was given under a live lease", name);
        if (lease_live(&svc->lease) && (svc->lease.ttl_ms == 0 || svc->lease.holder == 0))
            return error_set(err, STATUS_FAILED, "service %s: a live lease without ttl or holder", name);
        for (unsigned j = 0; epochs[i] != 0 && j < i; j++) /* an epoch belongs to one grant */
            if (epochs[j] == epochs[i])
                return error_set(err, STATUS_FAILED, "services %s and %s share epoch %" PRIu64, name,
                                 s->services[j].config.name, svc->lease.epoch);
        if (check_promises(s, svc, err) != STATUS_OK || check_operation(s, svc, err) != STATUS_OK)
            return err == NULL ? STATUS_FAILED : err->status;
    }
    return STATUS_OK;
}

/* A site may be SITE_NONE in the format, but in these cases it is used as an index. Only a runbook can run before there is a primary. */
static bool indexes_fit(const struct service *svc, service_id service)
{
    const struct operation *op = &svc->operation;
    bool needs_primary = op->id != 0 && op->kind != OPERATION_RUNBOOK;

    return (op->id == 0 || op->service == service) && (op->from != SITE_NONE || !needs_primary) &&
           (svc->primary != SITE_NONE || (!needs_primary && svc->lease.state == LEASE_NONE)) &&
           (svc->partner.site != SITE_NONE || !svc->partner.in_sync);
}

bool state_is_sound(const struct state *s)
{
    struct error err = ERROR_NONE;

    for (service_id i = 0; i < s->service_end; i++) {
        const struct service *svc = &s->services[i];

        if (svc->present && (record_wrong(&service_record, &svc->config) != NULL || !indexes_fit(svc, i)))
            return false;
    }
    return names_are_plain(s) && state_check(s, &err) == STATUS_OK;
}

const struct operation *state_ended(const struct state *s, uint32_t back)
{
    return back <= s->incident_count && back <= INCIDENTS_MAX
               ? &s->incidents[(s->incident_count - back) % INCIDENTS_MAX]
               : NULL;
}

const struct operation *state_last_move(const struct state *s, service_id service)
{
    const struct operation *op = &s->services[service].operation;

    for (uint32_t back = 1; op != NULL && (op->service != service || op->new_epoch == 0); back++)
        op = state_ended(s, back);
    return op;
}

struct operation *state_incident(struct state *s, operation_id id)
{
    for (unsigned i = 0; i < INCIDENTS_MAX; i++)
        if (s->incidents[i].id == id)
            return &s->incidents[i];
    return NULL;
}
