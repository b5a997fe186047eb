/* The lease that this node holds: passes the holder's commands to the log, and logs what happens to the lease. holder.c makes all decisions. */
#include "node/node_parts.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/memory.h"
#include "core/rival.h"
#include "io/log.h"

/* --- the holder's effects --- */

struct transmission {
    struct node *node;
    service_id service;
    uint64_t token;
};

static void on_renewed(void *ctx, enum status status, const struct outcome *outcome)
{
    struct transmission *t = ctx;
    enum holder_answer answer = status != STATUS_OK            ? HOLDER_UNREACHED
                                : outcome->status == STATUS_OK ? HOLDER_ACCEPTED
                                                               : HOLDER_REFUSED;

    if (!t->node->closing)
        holder_on_outcome(&t->node->holder, t->service, t->token, answer,
                          answer == HOLDER_ACCEPTED ? outcome->value : 0);
    free(t);
}

static void submit(void *ctx, service_id service, uint64_t token, const struct command *command)
{
    struct node *n = ctx;
    const struct timing *timing = &n->state->services[service].config.timing;
    struct transmission *t = memory_uninitialized(sizeof *t);

    *t = (struct transmission){ n, service, token };
    node_submit_when_room(n, command, timing->ttl_ms, timing->renew_ms, on_renewed, t);
}

static void deposed(void *ctx, service_id service)
{
    const struct node *n = ctx;
    const struct service *svc = &n->state->services[service];

    log_event(LOG_LEVEL_WARNING, "old_primary_closed", "service=%s epoch=%" PRIu64 " primary=%s", svc->config.name,
              svc->lease.epoch, state_site_name(n->state, svc->primary));
}

void node_lease_init(struct node *n)
{
    const struct holder_ops ops = { .guard = n->ports.guard,
                                    .ctx = n,
                                    .opened = node_promise_note,
                                    .deposed = deposed,
                                    .server_silent = node_server_silent,
                                    .submit = submit,
                                    .ask = node_promise_ask };

    holder_init(&n->holder, n->config.self, n->config.first_token, &ops);
    n->holder.machine = n->config.machine;
}

/* --- a stand-in that the log does not know yet --- */

bool node_finds_stand_in(const struct node *n, service_id service)
{
    const struct service *svc = &n->state->services[service];

    for (const struct site_config *at = svc->config.sites; at < svc->config.sites + svc->config.site_count; at++) {
        const struct opinion *found = &n->services[service].found[at->site];

        if (at->site != svc->primary &&
            (mark_branched(&svc->mark, found->glass_timeline) || rival_had_later_lease(svc, at->site, found)))
            return true;
    }
    return rival_stand_in(svc) != SITE_NONE;
}

/* A probe finds its address in one turn, and reads in the next. A site that does not answer is waited for no longer than that, or than a silent resolver holds its
 * first probe up. One that is there is waited for until this node has had time to log in. */
static bool awaits_first_read(const struct node *n, service_id service, site_id site, int64_t now_us)
{
    const struct timing *t = &n->state->services[service].config.timing;
    int64_t over_us = now_us - n->acts_since_us - (2 * (int64_t)t->probe_interval_ms + t->probe_timeout_ms) * 1000;
    struct node_look look;

    if (n->services[service].found[site].role != ROLE_UNKNOWN)
        return false;
    return over_us < 0 || (n->ports.look(n->ports.ctx, service, site, &look) &&
                           (look.put_off || (!look.unread && over_us < SIGHT_RESOLVE_MS * INT64_C(1000))));
}

static bool awaits_first_reads(const struct node *n, service_id service, int64_t now_us)
{
    const struct service *svc = &n->state->services[service];

    for (const struct site_config *at = svc->config.sites; at < svc->config.sites + svc->config.site_count; at++)
        if (at->site != svc->primary && awaits_first_read(n, service, at->site, now_us))
            return true;
    return false;
}

static bool finds_another_primary(const struct node *n, service_id service)
{
    const struct service *svc = &n->state->services[service];

    for (const struct site_config *at = svc->config.sites; at < svc->config.sites + svc->config.site_count; at++)
        if (at->site != svc->primary && opinion_runs_as_primary(&n->services[service].found[at->site]))
            return true;
    return false;
}

/* A renewal would reach the log before the probes' report does. The log's time stands still while this node is cut off, so its own clock counts too. */
static bool may_have_stand_in(const struct node *n, service_id service, int64_t now_us)
{
    const struct service *svc = &n->state->services[service];

    if (!svc->present || !service_enforced(svc))
        return false;
    if (rival_may_be_forgotten(n->state, svc))
        return awaits_first_reads(n, service, now_us) || finds_another_primary(n, service);
    if (svc->mark.lsn == 0)
        return false;
    /* A renewal from before the cut may be committed only now, and makes both counts begin anew. */
    if (!n->holder.services[service].held_back && !rival_primary_is_away(svc, n->state->now_ms) &&
        !rival_primary_is_away(svc, svc->renewed_ms + (now_us - n->services[service].seen_us) / 1000))
        return false;
    return node_finds_stand_in(n, service) || awaits_first_reads(n, service, now_us);
}

/* --- writes that the log does not know --- */

/* The server that answers at the partner's address has the primary's history, as far as the node beside it can tell. */
static bool partner_is_comparable(const struct state *s, const struct service *svc)
{
    const struct opinion *own = svc->partner.in_sync ? service_own_opinion(s, svc, svc->partner.site) : NULL;

    return own != NULL && own->later_timeline == 0 && !obstacle_is_doubt(own->obstacle);
}

static void note_partner(struct node *n, service_id service, int64_t now_us)
{
    const struct service *svc = &n->state->services[service];
    struct holder_service *hs = &n->holder.services[service];
    bool counts = hs->local && partner_is_comparable(n->state, svc);
    struct node_look look;

    if (!counts)
        hs->partner = (struct partner_seen){ 0 };
    else if (n->ports.look(n->ports.ctx, service, svc->partner.site, &look) && look.read &&
             look.opinion.role == ROLE_STANDBY)
        hs->partner = (struct partner_seen){ .streamed_lsn = look.streamed_lsn, .replayed_lsn = look.replayed_lsn };
    else
        hs->partner.unread = awaits_first_read(n, service, svc->partner.site, now_us);
}

/* --- logging --- */

static void note_lease(struct node *n, service_id service)
{
    const struct service *svc = &n->state->services[service];
    struct node_service *seen = &n->services[service];
    epoch_t held = lease_live(&svc->lease) && svc->lease.holder == n->config.self ? svc->lease.epoch : 0;

    if (seen->held_epoch == held)
        return;
    if (seen->held_epoch != 0)
        log_event(LOG_LEVEL_WARNING, "lease_lost", "service=%s epoch=%" PRIu64 " now=%s now_epoch=%" PRIu64 " site=%s",
                  svc->config.name, seen->held_epoch, lease_state_word(svc->lease.state), svc->lease.epoch,
                  state_site_name(n->state, svc->lease.site));
    if (held != 0)
        log_event(LOG_LEVEL_INFO, "lease_held", "service=%s epoch=%" PRIu64 " ttl_ms=%" PRIu32, svc->config.name, held,
                  svc->lease.ttl_ms);
    seen->held_epoch = held;
    seen->renewed_us = node_now_us(n);
    seen->overdue = seen->asking = seen->on_promises = false;
}

void node_lease_follow(struct node *n)
{
    for (unsigned i = 0; i < n->state->service_end; i++) {
        const struct service *svc = &n->state->services[i];
        bool guarded = svc->present && n->ports.guarded(n->ports.ctx, (service_id)i);

        holder_set_local(&n->holder, (service_id)i, guarded);
        if (guarded && node_acts(n))
            note_lease(n, (service_id)i);
        if (n->services[i].seen_index != svc->lease.renewed_index) {
            n->services[i].seen_index = svc->lease.renewed_index;
            n->services[i].seen_us = node_now_us(n);
        }
    }
}

struct serving_seen node_serving_seen(const struct node *n, service_id service)
{
    const struct node_service *seen = &n->services[service];

    return (struct serving_seen){ .current_us = node_current_us(n),
                                  .held = seen->held_epoch != 0,
                                  .on_promises = seen->on_promises,
                                  .opened_us = seen->renewed_us,
                                  .hold_ms = n->holder.services[service].hold_ms };
}

/* Cut off from the cluster, this node still reads "live" in its state, while its guard has closed by itself. */
static void note_overdue(struct node *n, service_id service)
{
    const struct service *svc = &n->state->services[service];
    struct node_service *seen = &n->services[service];
    struct serving_seen now = node_serving_seen(n, service);
    bool overdue = serving_overdue(svc, &now, node_now_us(n));

    if (seen->overdue == overdue)
        return;
    seen->overdue = overdue;
    if (overdue)
        log_event(LOG_LEVEL_WARNING, "lease_overdue",
                  "service=%s epoch=%" PRIu64 " ms=%" PRId64 " enforced=%s reason=%s", svc->config.name,
                  seen->held_epoch, (node_now_us(n) - seen->renewed_us) / 1000, service_enforced(svc) ? "yes" : "no",
                  n->holder.services[service].silences > 0 ? "the guard gives no answer"
                  : !node_knows_leader(n)
                      ? "no leader is known, and not every other site's node promises not to take over"
                      : "no renewal was accepted");
    else if (seen->held_epoch != 0)
        log_event(LOG_LEVEL_INFO, "lease_renewed", "service=%s epoch=%" PRIu64, svc->config.name, seen->held_epoch);
}

void node_lease_tick(struct node *n)
{
    int64_t now_us = node_now_us(n);

    node_glass_tell(n);
    for (unsigned i = 0; i < n->state->service_end; i++) {
        n->holder.services[i].held_back = may_have_stand_in(n, (service_id)i, now_us);
        note_partner(n, (service_id)i, now_us);
    }
    holder_tick(&n->holder, n->state, now_us);
    node_promise_tick(n);
    for (unsigned i = 0; i < n->state->service_end; i++) {
        if (n->services[i].held_epoch != 0)
            note_overdue(n, (service_id)i);
        node_rejoin_tick(n, (service_id)i);
    }
}
