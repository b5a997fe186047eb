/* Commands about the cluster and what nodes think: everything that moves no right to be primary. */
#include "core/fsm_internal.h"

#include <inttypes.h>
#include <string.h>

#include "base/shape.h"
#include "base/text.h"
#include "core/first_lease.h"
#include "core/gates.h"
#include "core/rejoin.h"
#include "core/rival.h"
#include "core/verdict.h"

#define REJOIN_ORDER_MS 60000 /* an order to rejoin lapses after this; a node that can act has done so by then */
/* Who paused and why, together. The gate's event must have room behind them for the command that ends the pause. */
#define PAUSE_WHY_BYTES 140
_Static_assert(PAUSE_WHY_BYTES > WHO_MAX_BYTES + sizeof TEXT_CUT, "the longest name leaves room for a reason");

static bool has_only_names(const struct command_cluster_init *in)
{
    bool names = true;

    for (unsigned i = 0; i < NODES_MAX; i++)
        names = names && shape_is_plain(in->members[i].name);
    for (unsigned i = 0; i < SITES_MAX; i++)
        names = names && shape_is_plain(in->sites[i].name);
    return names;
}

void fsm_cluster_init(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_cluster_init *in = &c->cluster_init;

    if (s->cluster_id != 0) {
        fsm_refuse(o, "the cluster is initialised");
        return;
    }
    if (in->cluster_id == 0) {
        fsm_refuse(o, "a cluster's id must not be 0");
        return;
    }
    if (!has_only_names(in)) {
        fsm_refuse(o, "a node or a site has no valid name");
        return;
    }
    s->cluster_id = in->cluster_id;
    s->generation = 1;
    s->election_ms = in->election_ms;
    for (unsigned i = 0; i < NODES_MAX; i++) {
        s->members[i] = in->members[i];
        s->members[i].voter = in->members[i].id != 0;
        s->members[i].heard = false;
        s->members[i].heard_index = 0;
        if (in->members[i].id >= s->next_member_id)
            s->next_member_id = in->members[i].id + 1;
    }
    for (unsigned i = 0; i < SITES_MAX; i++)
        s->sites[i] = in->sites[i];
    event_add(s, FACT_INITIALISED, SERVICE_NONE, SITE_NONE, 0, "%u", state_member_count(s));
}

/* `coordctl resume` means that the operator has dealt with the cause of the last failover. */
static void end_lockout(struct state *s, service_id service, const char *who)
{
    struct service *svc = &s->services[service];

    if (svc->last_failover_ms == 0)
        return;
    svc->last_failover_ms = 0;
    event_add(s, FACT_LOCKOUT_ENDED, service, SITE_NONE, 0, "%s", who);
}

static void say_service_set(struct state *s, const struct command *c, const struct service *svc)
{
    static const char *const words[SERVICE_CHANGE_COUNT] = { "armed", "paused", "resumed", "resumed" };
    const struct command_service_set *in = &c->service_set;

    if (in->change == SERVICE_PAUSE_OVER)
        event_add(s, FACT_PAUSE_OVER, in->service, SITE_NONE, 0, "%s", svc->paused_why.facts);
    else if (in->change == SERVICE_PAUSE) /* %.0 prints nothing for 0, which is a pause without end */
        event_add(s, FACT_PAUSED, in->service, SITE_NONE, 0, "%.0" PRIu32 "\t%s\t%s", in->for_ms, c->who, in->reason);
    else
        event_add(s, FACT_SERVICE_SET, in->service, SITE_NONE, 0, "%s\t%s", words[in->change], c->who);
}

/* True: the pause is refused. `for_ms` is 0 for one without an end. */
static bool refuse_pause(const struct state *s, const struct service *svc, int64_t for_ms, struct outcome *o)
{
    site_id stand_in = rival_stand_in(svc);

    if (for_ms != 0 && svc->paused && svc->paused_until_ms == 0)
        fsm_refuse(o, "--for would also end a pause that has no end, so leave it out: paused %s",
                   phrase_say(svc->paused_why).text);
    else if (for_ms != 0 && svc->paused && s->now_ms + for_ms < svc->paused_until_ms)
        fsm_refuse(o,
                   "--for would shorten a pause that lasts longer, so leave that as it is, or resume first: paused %s",
                   phrase_say(svc->paused_why).text);
    else if (rival_open_stand_in(s, svc) != SITE_NONE)
        fsm_refuse(o, "a pause would open the primary while %s may take writes: see coordctl status",
                   state_site_name(s, rival_open_stand_in(s, svc)));
    else if (stand_in != SITE_NONE && verdict_takes_logins(s, svc, stand_in))
        fsm_refuse(
            o, "a pause gives up the writes of %s: if you mean that, stop its PostgreSQL, wait ten seconds, and pause",
            state_site_name(s, stand_in));
    return o->status != STATUS_OK;
}

void fsm_service_set(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_service_set *in = &c->service_set;
    struct service *svc = fsm_service(s, in->service, o);
    const char *objection;
    bool armed, paused, enforced;

    if (svc == NULL)
        return;
    armed = svc->armed || in->change == SERVICE_ARM;
    paused = in->change == SERVICE_PAUSE || (svc->paused && in->change == SERVICE_ARM);
    if (in->change == SERVICE_PAUSE_OVER && !service_pause_over(svc, s->now_ms)) {
        fsm_refuse(o, "its pause is not over");
        return;
    }
    if ((in->change == SERVICE_ARM && svc->armed) || (in->change == SERVICE_RESUME && !svc->paused)) {
        if (in->change == SERVICE_RESUME)
            end_lockout(s, in->service, c->who);
        return; /* nothing to change, which is success */
    }
    if (svc->operation.state == OPERATION_PREPARING || svc->operation.state == OPERATION_RUNNING) {
        fsm_refuse(o, "operation %" PRIu64 " is active: coordctl abort it first", svc->operation.id);
        return;
    }
    if (svc->operation.state == OPERATION_UNDOING) {
        fsm_refuse(o, "operation %" PRIu64 " is being undone: wait, or coordctl skip its reconnect", svc->operation.id);
        return;
    }
    if (in->change == SERVICE_PAUSE && refuse_pause(s, svc, in->for_ms, o))
        return;
    objection = first_lease_objection(s, svc, &svc->config, armed, paused);
    if (objection != NULL) {
        fsm_refuse(o, "%s", objection);
        return;
    }
    enforced = service_enforced(svc);
    svc->armed = armed;
    svc->paused = paused;
    if (in->change == SERVICE_PAUSE) {
        char why[PAUSE_WHY_BYTES];

        text_set(why, sizeof why - strlen(c->who), "%s", in->reason);
        svc->paused_why = phrase_of(PHRASE_BY, "%s\t%s", c->who, why);
        svc->paused_until_ms = in->for_ms != 0 ? s->now_ms + in->for_ms : 0;
    }
    if (enforced != service_enforced(svc))
        fsm_enforcement_switched(s, svc);
    say_service_set(s, c, svc);
    if (in->change == SERVICE_RESUME)
        end_lockout(s, in->service, c->who);
}

void fsm_rejoin(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_rejoin *in = &c->rejoin;
    const struct service *svc = fsm_service(s, in->service, o);
    node_id node = svc != NULL && in->site < SITES_MAX ? svc->views[in->site].executor : 0;
    const char *why = svc != NULL ? rejoin_objection(s, in->service, in->site, node) : NULL;

    if (svc == NULL)
        return;
    if (why == NULL && !state_heard(s, node))
        why = "the coordinator beside its server is not in contact: start coordd there";
    if (why == NULL && svc->views[in->site].unreceived_ms == 0)
        why = "its server receives from the primary already";
    if (why == NULL && rejoin_announced(s, in->service, in->site, node))
        why = "it is being made a standby already";
    if (why == NULL && service_own_opinion(s, svc, in->site)->obstacle == OBSTACLE_GLASS_FILE)
        why = "remove lease_guard.break_glass from its data directory first";
    if (why == NULL && rival_is_open(s, svc, in->site))
        why = "its server takes writes without a lease: coordctl status says what to do";
    if (why == NULL && obstacle_is_doubt(service_own_opinion(s, svc, in->site)->obstacle))
        why = "its server may be another service's: coordctl status says what to check";
    if (why != NULL) {
        fsm_refuse(o, "%s", why);
        return;
    }
    s->services[in->service].views[in->site].rejoin_until_ms = s->now_ms + REJOIN_ORDER_MS;
    event_add(s, FACT_REJOIN, in->service, in->site, 0, "%s", c->who);
}

/* A node that starts from a snapshot sees an old state first. It acts on nothing before it has applied this entry of its own, which is behind
 * everything that was ever acknowledged to it. */
void fsm_node_started(struct state *s, const struct command *c, struct outcome *o)
{
    int slot = state_member_slot(s, c->node_started.node);

    if (slot < 0) {
        fsm_refuse(o, "node %" PRIu64 " is no member", c->node_started.node);
        return;
    }
    if (c->node_started.version < s->cluster_version) {
        fsm_refuse(o, "node %s reads up to cluster version %u, and the cluster is at %u: install the newer coordd",
                   s->members[slot].name, c->node_started.version, s->cluster_version);
        return;
    }
    s->members[slot].version = c->node_started.version;
    o->value = s->applied_index;
    event_add(s, FACT_NODE_STARTED, SERVICE_NONE, s->members[slot].site, 0, "%s", s->members[slot].name);
    fsm_steps_interrupted(s, c->node_started.node);
}

void fsm_cluster_version(struct state *s, const struct command *c, struct outcome *o)
{
    uint8_t version = c->cluster_version.version;

    if (version <= s->cluster_version || version > state_common_version(s)) {
        fsm_refuse(o, "the cluster is at version %u, and every member reads up to %u", s->cluster_version,
                   state_common_version(s));
        return;
    }
    s->cluster_version = version;
    event_add(s, FACT_VERSION, SERVICE_NONE, SITE_NONE, 0, "%u", version);
}

/* Nobody knows whether a silent node's server streams. And when the node is back, its old good news must not end an outage. It reports both again then. */
static void forget_good_news(struct state *s, unsigned slot)
{
    for (unsigned i = 0; i < s->service_end; i++)
        for (unsigned site = 0; site < SITES_MAX; site++) {
            struct opinion *o = &s->services[i].views[site].opinions[slot];

            o->streaming = false;
            o->kinds_up = 0;
            o->glass_timeline = 0;
            o->later_epoch = 0;
            o->canary = CANARY_UNKNOWN;
        }
}

/* This is in the log so that later leaders know it, too: a handover must not end the grace period of a site that is slow to come back. */
void fsm_quorum_back(struct state *s, const struct command *c, struct outcome *o)
{
    if (c->quorum_back.term <= s->quorum_term) {
        fsm_refuse(o, "the leader of term %" PRIu64 " has reported the quorum already", s->quorum_term);
        return;
    }
    s->quorum_term = c->quorum_back.term;
    s->quorum_index = s->applied_index;
    s->quorum_ms = s->now_ms;
    event_add(s, FACT_QUORUM_BACK, SERVICE_NONE, SITE_NONE, 0, "%d", BOOT_GRACE_MIN);
}

void fsm_node_heard(struct state *s, const struct command *c, struct outcome *o)
{
    int slot = state_member_slot(s, c->node_heard.node);
    struct member *m;

    if (slot < 0) {
        fsm_refuse(o, "node %" PRIu64 " is no member", c->node_heard.node);
        return;
    }
    m = &s->members[slot];
    if (m->heard == c->node_heard.heard && (!m->heard || m->heard_index > s->quorum_index))
        return;
    m->heard = c->node_heard.heard;
    m->joining = false;
    if (!m->heard)
        forget_good_news(s, (unsigned)slot);
    if (m->heard || m->heard_index > s->quorum_index) /* "silent" must not count as contact since QUORUM_BACK */
        m->heard_index = s->applied_index;
    event_add(s, FACT_CONTACT, SERVICE_NONE, m->site, 0, "%s\t%s", m->name, m->heard ? "heard" : "silent");
}

static void obstacle_changed(struct state *s, const struct command_opinion *in, enum obstacle before)
{
    struct service *svc = &s->services[in->service];
    enum obstacle now = in->opinion.obstacle;
    bool alarm =
        now == OBSTACLE_DATABASE || now == OBSTACLE_OTHER_SERVICE || now == OBSTACLE_LACKS || now == OBSTACLE_STRANDED;

    if ((now == OBSTACLE_OPEN || now == OBSTACLE_GLASS_FILE) && in->node == svc->lease.holder &&
        in->site == svc->lease.site)
        fsm_glass_broken(s, svc);
    /* The primary's own glass is told by an alarm and by status. These events would advise to copy the server away, and then call it mended. */
    if (in->site == svc->primary && (now == OBSTACLE_OPEN || (before == OBSTACLE_OPEN && now == OBSTACLE_NONE)))
        return;
    if (in->node != svc->views[in->site].executor)
        return; /* the event would name the site, whose server is another */
    if (now == OBSTACLE_UNKNOWN || (now == OBSTACLE_NONE && before == OBSTACLE_UNKNOWN))
        return;
    if (now == OBSTACLE_NONE)
        event_add(s, FACT_SERVER_FIT, in->service, in->site, 0, "");
    else
        event_add(s, alarm ? FACT_SERVER_UNFIT : FACT_SERVER, in->service, in->site, 0, "%s",
                  phrase_of_obstacle(now, state_site_name(s, in->site)).facts);
}

void fsm_opinion(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_opinion *in = &c->opinion;
    struct service *svc = fsm_service(s, in->service, o);
    int slot = state_member_slot(s, in->node);
    struct opinion *known;

    if (svc == NULL)
        return;
    if (slot < 0 || in->site >= SITES_MAX || service_config_site(&svc->config, in->site) == NULL) {
        fsm_refuse(o, "node %" PRIu64 " or site %u is not known here", in->node, in->site);
        return;
    }
    known = &svc->views[in->site].opinions[slot];
    if (known->word != in->opinion.word || known->kinds_failed != in->opinion.kinds_failed) {
        char kinds[80];

        evidence_text(in->opinion.kinds_failed, kinds, sizeof kinds);
        event_add(s, FACT_OPINION, in->service, in->site, 0, "%s\t%s\t%s\t%s", state_node_name(s, in->node),
                  opinion_word(in->opinion.word), opinion_word(known->word), kinds);
    }
    if (known->obstacle != in->opinion.obstacle)
        obstacle_changed(s, in, known->obstacle);
    /* The holder's node may be lost, or may have been down while the glass was broken. */
    if (in->opinion.glass_timeline != 0 && in->site == svc->lease.site && svc->lease.enforcement.enforcing)
        fsm_glass_broken(s, svc);
    if (in->beside_server && in->node == svc->views[in->site].executor)
        svc->views[in->site].beside_server = in->node;
    if (in->follows_epoch == svc->lease.epoch && in->node == svc->views[in->site].executor)
        svc->views[in->site].left_behind = false;
    rival_on_opinion(s, in, known);
    *known = in->opinion;
    if (view_is_seen(&svc->views[in->site], &in->opinion, in->config_version))
        svc->views[in->site].unseen_version = 0;
}

void fsm_executor_set(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_executor_set *in = &c->executor_set;
    struct service *svc = fsm_service(s, in->service, o);
    int slot = state_member_slot(s, in->node);

    if (svc == NULL)
        return;
    if (slot < 0 || in->site >= SITES_MAX || s->members[slot].site != in->site) {
        fsm_refuse(o, "node %" PRIu64 " is no member at site %u", in->node, in->site);
        return;
    }
    /* Otherwise the node would count as one that the holder asks for promises, as soon as the site is added again. */
    if (service_config_site(&svc->config, in->site) == NULL) {
        fsm_refuse(o, "the service has no server at that site any more");
        return;
    }
    if (lease_runs(&svc->lease) && svc->lease.site == in->site) {
        fsm_refuse(o, "the lease has not run out: its holder stays the executor");
        return;
    }
    if (operation_binds_executor(&svc->operation, in->site)) {
        fsm_refuse(o, "a step is open at the site, or was done on its executor's host");
        return;
    }
    /* A node that returns after the primary's death cannot measure, and its own last word may be hours old. */
    if (service_site_heard(s, svc, in->site) && !service_own_opinion(s, svc, in->site)->ready)
        svc->views[in->site].opinions[slot].ready = false;
    fsm_name_executor(s, &svc->views[in->site], in->node);
    event_add(s, FACT_EXECUTOR, in->service, in->site, 0, "%s", state_node_name(s, in->node));
}

void fsm_gates_noted(struct state *s, const struct command *c, struct outcome *o)
{
    const struct command_gates_noted *in = &c->gates_noted;
    struct service *svc = fsm_service(s, in->service, o);
    uint32_t fresh;

    if (svc == NULL || in->gates == svc->gates_noted)
        return;
    fresh = in->gates & GATES_OF_SERVICES & ~svc->gates_noted;
    if (in->gates == 1u << GATE_MODE) { /* nothing else stands in the way any more */
        event_add(s, FACT_SHADOW, in->service, in->target, 0, "");
        fresh = 0;
    }
    for (enum gate g = 0; g < GATE_COUNT; g++)
        if (((fresh >> g) & 1u) != 0)
            event_add(s, FACT_GATE, in->service, in->target, 0, "%s\t%s", gate_word(g),
                      gates_reason(s, in->service, in->target, 1u << g, s->now_ms).facts);
    if (in->gates == 0)
        event_add(s, FACT_GATES_CLEAR, in->service, in->target, 0, "");
    svc->gates_noted = in->gates;
}
