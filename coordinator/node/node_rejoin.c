/* After a failover the old primary becomes a standby again. ports.rejoin rewrites its data directory; this file decides when. The log is consulted twice: before
 * the server is examined, and again once the log shows this node's announcement. That entry proves that the node's state is current, and from it on no PROMOTE to
 * this site is accepted (core/promotion). */
#include "node/node_parts.h"

#include "core/rejoin.h"
#include "io/log.h"

#define LOOK_US (5 * INT64_C(1000000))   /* between looks at a site that does not receive */
#define RETRY_US (30 * INT64_C(1000000)) /* after a failure; then twice as long, and so on */
#define DOUBLINGS_MAX 4                  /* eight minutes */

static const char *objection(const struct node *n, service_id service)
{
    if (!node_acts(n) || !node_knows_leader(n) || node_was_away(n))
        return "this node does not know what the log says now";
    if (holder_obstacle(&n->holder, service) == OBSTACLE_UNKNOWN || holder_doubts(&n->holder, service))
        return "the server may be another service's";
    return rejoin_objection(n->state, service, node_site(n), n->config.self);
}

/* The log has this node's own report that its server streams. */
static bool receives(const struct node *n, service_id service)
{
    return n->state->services[service].views[node_site(n)].unreceived_ms == 0;
}

/* A server that a move has left behind is pointed at the new primary even if it streams: that may be through another standby, or without its slot. */
static bool must_repoint(const struct node *n, service_id service)
{
    return n->state->services[service].views[node_site(n)].left_behind &&
           !(n->services[service].repointed && receives(n, service));
}

/* The log also counts the time in which this node was away, while its server may have streamed all along. And one read alone may not show a stream. */
static enum rejoin_scope scope_of(struct node *n, service_id service)
{
    struct node_service *own = &n->services[service];
    enum rejoin_scope scope = rejoin_scope(n->state, service, node_site(n), own->rejoin_order_ms);
    struct node_look look;

    if (!n->ports.look(n->ports.ctx, service, node_site(n), &look) ||
        (look.read ? look.opinion.streaming : !look.unread || look.put_off))
        own->stuck_from_us = 0;
    else if (own->stuck_from_us == 0)
        own->stuck_from_us = node_now_us(n) + LOOK_US;
    if (scope != REJOIN_STUCK || must_repoint(n, service))
        return scope;
    return own->stuck_from_us != 0 && node_now_us(n) >= own->stuck_from_us ? REJOIN_STUCK : REJOIN_OLD_PRIMARY;
}

/* The objection may pass, as an election does, so a person's order stays open for as long as the log has it. */
static void put_off(struct node_service *own)
{
    own->rejoin = REJOIN_NONE;
    own->rejoin_order_ms = 0;
}

/* A copy from a primary that hangs would never end. And a failure with the last primary says nothing about this one. */
static void follow_move(struct node *n, service_id service)
{
    struct node_service *own = &n->services[service];

    if (own->rejoin == REJOIN_RUNS) {
        n->ports.rejoin_cancel(n->ports.ctx, service);
        return;
    }
    own->rejoin_for = n->state->services[service].primary;
    own->repointed = false;
    own->rejoin_us = 0;
    own->stuck_from_us = 0;
    own->rejoins_failed = own->rejoins_failed > 0; /* it is still stranded, but the pauses begin anew */
}

void node_rejoin_tick(struct node *n, service_id service)
{
    struct node_service *own = &n->services[service];
    const struct service *svc = &n->state->services[service];
    enum rejoin_scope scope;

    if (node_site(n) == SITE_NONE) /* a node that joins at a new site has not yet applied the entry that adds it */
        return;
    if (n->holder.services[service].silences == 0) /* nobody looks for the file any more */
        own->glass_file = false;
    if (own->rejoin_for != svc->primary)
        follow_move(n, service);
    if (own->rejoins_failed > 0 &&
        svc->primary == node_site(n)) /* a person has repaired it, and moved the service back */
        own->rejoins_failed = 0;
    if (receives(n, service))
        own->stuck_from_us = 0;
    if (!svc->views[node_site(n)].left_behind)
        own->repointed = false;
    if (own->rejoin == REJOIN_NONE) {
        /* A server may stream although its rejoin has failed or was cut off by a restart. One more try removes what that one has left. */
        bool looks_well = receives(n, service) && own->rejoins_failed == 0 && !must_repoint(n, service);

        if (objection(n, service) != NULL || (looks_well && own->rejoin_ruled_out) ||
            rejoin_announced(n->state, service, node_site(n),
                             n->config.self)) /* left from the last try, and too old to count */
            return;
        scope = looks_well ? REJOIN_UNFINISHED : scope_of(n, service);
        if (scope != REJOIN_ORDERED && node_now_us(n) < own->rejoin_us)
            return;
        own->rejoin_order_ms = svc->views[node_site(n)].rejoin_until_ms;
        own->rejoin = REJOIN_LOOKS;
        n->ports.is_old(n->ports.ctx, service, scope);
    } else if (own->rejoin == REJOIN_ANNOUNCED) {
        if (objection(n, service) != NULL) {
            put_off(own);
        } else if (rejoin_announced(n->state, service, node_site(n), n->config.self)) {
            own->rejoin = REJOIN_RUNS;
            n->ports.rejoin(n->ports.ctx, service, service_config_site(&svc->config, svc->primary));
        } else {
            node_look_changed(n, service, node_site(n));
        }
    }
}

void node_server_is_old(struct node *n, service_id service, bool old, directory_id directory)
{
    struct node_service *own = &n->services[service];

    if (own->rejoin != REJOIN_LOOKS)
        return;
    own->rejoin_ruled_out = !old;
    if (!old && receives(n, service))
        own->rejoins_failed = 0;
    if (old && directory != 0)
        holder_on_directory(&n->holder, n->state, service, directory);
    if (old && holder_doubts(&n->holder, service))
        log_event(LOG_LEVEL_ERROR, "rejoin_failed", "service=%s reason=%s", n->state->services[service].config.name,
                  phrase_say(phrase_of_obstacle(holder_obstacle(&n->holder, service), n->config.site)).text);
    if (!old || holder_doubts(&n->holder, service))
        own->rejoin = REJOIN_NONE;
    else if (objection(n, service) != NULL)
        put_off(own);
    else
        own->rejoin = REJOIN_ANNOUNCED;
    own->rejoin_us = node_now_us(n) + LOOK_US;
}

void node_server_rejoined(struct node *n, service_id service, bool done)
{
    struct node_service *own = &n->services[service];

    if (own->rejoin != REJOIN_RUNS)
        return;
    own->rejoin = REJOIN_NONE;
    if (done || (own->rejoins_failed == DOUBLINGS_MAX && receives(n, service))) /* a person may have led it there */
        own->repointed = true;
    own->rejoin_us = node_now_us(n) + (done ? LOOK_US : RETRY_US << own->rejoins_failed);
    own->rejoins_failed = done ? 0 : own->rejoins_failed < DOUBLINGS_MAX ? own->rejoins_failed + 1 : DOUBLINGS_MAX;
    holder_ask_now(&n->holder, service);
    node_wake(n);
}

bool node_rejoin_is_settled(const struct node *n, service_id service)
{
    const struct node_service *own = &n->services[service];

    return (own->repointed && own->rejoin_for == n->state->services[service].primary) ||
           !n->ports.rejoins(n->ports.ctx, service);
}

enum obstacle node_rejoin_obstacle(const struct node *n, service_id service, enum obstacle seen)
{
    const struct node_service *own = &n->services[service];
    const struct service *svc = &n->state->services[service];

    if (own->rejoin >= REJOIN_ANNOUNCED)
        return OBSTACLE_REJOINS;
    /* At the primary this obstacle stops a failover, so it counts only if that server could write. */
    if (seen == OBSTACLE_SILENT && own->glass_file && service_enforced(svc) &&
        (svc->primary != node_site(n) || own->glass_timeline != 0))
        return OBSTACLE_GLASS_FILE;
    return seen == OBSTACLE_SILENT && own->rejoins_failed > 0 ? OBSTACLE_STRANDED : seen;
}
