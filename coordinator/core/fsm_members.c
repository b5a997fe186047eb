/* Commands about who belongs to the cluster. They change the state's list only; the leader carries it over to Raft (core/membership.h). */
#include "core/fsm_internal.h"

#include <inttypes.h>
#include <string.h>

#include "base/shape.h"
#include "base/text.h"
#include "core/gates.h"
#include "core/partner.h"

/* How long an operator's choice of leader overrules the cluster's own preference, in display time. */
#define LEAD_WANTED_MS INT64_C(600000)

static bool operation_names(const struct operation *op, site_id site)
{
    bool named = op->from == site || op->to == site;

    for (unsigned i = 0; i < op->run_count; i++)
        named = named || op->runs[i].site == site;
    return op->id != 0 && named;
}

/* No member, service, report or owed teardown refers to the site, so its slot may be reused. */
static bool site_unused(const struct state *s, site_id site)
{
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (s->members[i].id != 0 && s->members[i].site == site)
            return false;
    for (unsigned i = 0; i < s->service_end; i++) {
        const struct service *svc = &s->services[i];

        if (svc->present &&
            (svc->primary == site || operation_names(&svc->operation, site) ||
             service_config_site(&svc->config, site) != NULL || (drill_owes_teardown(svc) && svc->drill.home == site)))
            return false;
    }
    for (unsigned i = 0; i < INCIDENTS_MAX; i++)
        if (operation_names(&s->incidents[i], site))
            return false;
    return true;
}

/* The site of that name, or a place for it, or SITE_NONE. */
static site_id site_for(const struct state *s, const char *name)
{
    site_id site = state_site(s, name);

    for (unsigned i = 0; i < SITES_MAX && site == SITE_NONE; i++)
        if (s->sites[i].name[0] == '\0')
            site = (site_id)i;
    for (unsigned i = 0; i < SITES_MAX && site == SITE_NONE; i++)
        if (site_unused(s, (site_id)i))
            site = (site_id)i;
    return site;
}

/* Drills and events keep only a site's number, and would name the next site in its slot. No incident names the site any more, so the nodes have kept those reports. */
static void forget_site(struct state *s, site_id site)
{
    for (unsigned i = 0; i < s->service_end; i++) {
        struct drill *drills[] = { &s->services[i].drill, &s->services[i].earlier_drill };

        for (unsigned k = 0; k < 2; k++)
            if (drills[k]->id != 0 && (drills[k]->home == site || drills[k]->away == site))
                memset(drills[k], 0, sizeof *drills[k]);
    }
    for (unsigned i = 0; i < EVENTS_MAX; i++)
        if (s->events.slots[i].number != 0 && s->events.slots[i].site == site)
            s->events.slots[i].site = SITE_NONE;
}

static struct member *free_member(struct state *s)
{
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (s->members[i].id == 0)
            return &s->members[i];
    return NULL;
}

static bool add_refused(const struct state *s, const struct command_member_add *in, struct outcome *o)
{
    if (s->cluster_id == 0 || !shape_is_node(in->name) || !shape_is_node_address(in->address) ||
        !shape_is_name(in->site)) { /* names appear unescaped in metrics and paths */
        fsm_refuse(o, "a member needs a cluster, a name, an address with a port, and a site");
        return true;
    }
    for (unsigned i = 0; i < NODES_MAX; i++) {
        const struct member *m = &s->members[i];

        if (m->id == 0 || (!text_equal(m->name, in->name) && !text_equal(m->address, in->address)))
            continue;
        fsm_refuse(o,
                   "node %s (id %" PRIu64 ", %s) has that name or address: coordctl members remove %" PRIu64 " first",
                   m->name, m->id, m->address, m->id);
        return true;
    }
    return false;
}

void fsm_member_add(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_member_add *in = &c->member_add;
    struct member *m = free_member(s);
    site_id site;

    if (add_refused(s, in, o))
        return;
    if (m == NULL) {
        fsm_refuse(o, "the cluster has %d members, which is the most: remove one first", NODES_MAX);
        return;
    }
    site = site_for(s, in->site);
    if (site == SITE_NONE) {
        fsm_refuse(o,
                   "the cluster knows %d sites, which is the most, and %s is none of them; a retired site counts while "
                   "coordctl incidents names it, and its name can be used again",
                   SITES_MAX, in->site);
        return;
    }
    if (!text_equal(s->sites[site].name, in->site))
        forget_site(s, site);
    text_set(s->sites[site].name, NAME_MAX_BYTES, "%s", in->site);
    *m = (struct member){
        .id = s->next_member_id++, .site = site, .witness = in->witness, .voter = in->voter, .joining = true
    };
    text_set(m->name, sizeof m->name, "%s", in->name);
    text_set(m->address, sizeof m->address, "%s", in->address);
    o->value = m->id;
    event_add(s, m->voter ? FACT_VOTER_ADDED : FACT_MEMBER_ADDED, SERVICE_NONE, site, 0, "%s\t%" PRIu64 "\t%s\t%s",
              m->name, m->id, m->address, c->who);
}

/* Removes the member with its opinions and roles, so that the next member in this slot inherits nothing. */
static void forget(struct state *s, unsigned slot)
{
    node_id node = s->members[slot].id;

    for (unsigned i = 0; i < s->service_end; i++)
        for (unsigned j = 0; s->services[i].present && j < SITES_MAX; j++) {
            struct site_view *view = &s->services[i].views[j];

            view->opinions[slot] = (struct opinion){ 0 };
            if (view->executor == node)
                fsm_name_executor(s, view, 0); /* the leader names the site's next one */
        }
    s->members[slot] = (struct member){ 0 };
    if (s->lead_wanted == node)
        s->lead_wanted = 0;
}

static bool change_refused(const struct state *s, const struct command_member_change *in, bool leaves,
                           struct outcome *o)
{
    uint32_t no = gates_check_member(s, in->node, leaves, in->overrides);

    if (no != 0)
        fsm_refuse(o, "gate %s: %s", gates_words(no & -no).text, gates_say_member(s, in->node, no).text);
    return no != 0;
}

static void note_overrides(struct state *s, const struct command *c, const struct command_member_change *in,
                           const char *name)
{
    if (in->overrides != 0)
        event_add(s, FACT_MEMBER_FORCED, SERVICE_NONE, SITE_NONE, 0, "%s\t%s\t%s\t%s", gates_words(in->overrides).text,
                  name, c->who, in->reason);
}

void fsm_member_remove(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_member_change *in = &c->member_remove;
    int slot = state_member_slot(s, in->node);
    char name[NAME_MAX_BYTES];

    if (slot < 0) {
        fsm_refuse(o, "node %" PRIu64 " is no member", in->node);
        return;
    }
    if (change_refused(s, in, true, o))
        return;
    text_set(name, sizeof name, "%s", s->members[slot].name);
    note_overrides(s, c, in, name);
    event_add(s, FACT_MEMBER_REMOVED, SERVICE_NONE, s->members[slot].site, 0, "%s\t%" PRIu64 "\t%s\t%s", name, in->node,
              c->who, in->reason);
    forget(s, (unsigned)slot);
}

void fsm_member_set(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_member_change *in = &c->member_set;
    int slot = state_member_slot(s, in->node);
    struct member *m;

    if (slot < 0) {
        fsm_refuse(o, "node %" PRIu64 " is no member", in->node);
        return;
    }
    m = &s->members[slot];
    if (m->voter == in->voter)
        return; /* nothing to change, which is success */
    if (!in->voter && change_refused(s, in, false, o))
        return;
    note_overrides(s, c, in, m->name);
    m->voter = in->voter;
    if (!m->voter && s->lead_wanted == m->id)
        s->lead_wanted = 0;
    event_add(s, m->voter ? FACT_VOTE_GIVEN : FACT_VOTE_TAKEN, SERVICE_NONE, m->site, 0, "%s\t%s\t%s", m->name, c->who,
              in->reason);
}

void fsm_lead(struct state *s, const struct command *c, struct outcome *o)
{
    int slot = state_member_slot(s, c->lead.node);

    if (slot < 0 || !s->members[slot].voter || !s->members[slot].heard) {
        fsm_refuse(o, "node %s is %s: it cannot lead", state_node_name(s, c->lead.node),
                   slot < 0                  ? "no member"
                   : !s->members[slot].voter ? "a member without vote"
                                             : "not heard");
        return;
    }
    s->lead_wanted = c->lead.node;
    s->lead_wanted_ms = s->now_ms + LEAD_WANTED_MS;
    o->value = (uint64_t)LEAD_WANTED_MS;
    event_add(s, FACT_LEAD, SERVICE_NONE, s->members[slot].site, 0, "%s\t%" PRId64 "\t%s", s->members[slot].name,
              LEAD_WANTED_MS / 60000, c->who);
}

/* The lost majority may have decided things that this log lacks. So no earlier lease is renewed and no earlier proof counts: the end of a lease known here proves
 * nothing about a lease granted there. New epochs start above all that can have been granted. */
static void void_rights(struct state *s)
{
    s->epoch_counter += GENERATION_EPOCHS;
    for (unsigned i = 0; i < s->service_end; i++) {
        struct service *svc = &s->services[i];

        if (!svc->present)
            continue;
        lease_void(&svc->lease, s->applied_index, svc->config.timing.ttl_ms);
        certificate_void_all(&svc->proof);
        partner_choose(s, svc, FACT_UNSYNCED_RECOVERED);
    }
}

/* The lost part of the log may have given ids, whose certificates must fit no later member. */
#define FORGOTTEN_IDS 100u

/* Only what the survivor sees from now on may make a server a stand-in (core/rival.h). */
static void forget_old_primaries(struct state *s, unsigned slot)
{
    for (struct service *svc = s->services; svc < s->services + s->service_end; svc++)
        for (site_id site = 0; site < SITES_MAX; site++)
            if (site != svc->primary && svc->views[site].opinions[slot].role == ROLE_PRIMARY)
                svc->views[site].opinions[slot].role = ROLE_UNKNOWN;
}

void fsm_recover(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_recover *in = &c->recover;
    int kept = state_member_slot(s, in->node);

    if (kept < 0 || in->generation <= s->generation) {
        fsm_refuse(o, "generation %" PRIu64 " has begun, or node %" PRIu64 " is no member", s->generation, in->node);
        return;
    }
    event_add(s, FACT_RECOVERED, SERVICE_NONE, SITE_NONE, 0, "%" PRIu64 "\t%s\t%s\t%s", in->generation,
              s->members[kept].name, c->who, in->reason);
    for (unsigned i = 0; i < NODES_MAX; i++) {
        if (s->members[i].id == 0 || (int)i == kept)
            continue;
        event_add(s, FACT_MEMBER_LOST, SERVICE_NONE, s->members[i].site, 0, "%s\t%" PRIu64, s->members[i].name,
                  s->members[i].id);
        forget(s, i);
    }
    s->members[kept].voter = true;
    s->members[kept].joining = false;
    s->next_member_id += FORGOTTEN_IDS;
    s->generation = in->generation;
    s->generation_index = s->applied_index;
    void_rights(s);
    forget_old_primaries(s, (unsigned)kept);
    o->value = s->generation;
}
