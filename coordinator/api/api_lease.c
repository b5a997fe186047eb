/* What a node knows of a service's lease beyond the log: late renewals, promises, elections. It needs no machine, so the simulator asks it too. */
#include "api/api.h"

#include "base/text.h"
#include "node/node.h"

#define LATE_MS_MIN 1500 /* a shorter delay of a renewal is not reported */

/* Lists the nodes that were asked for a promise, each with its last answer. */
static void name_refusals(const struct node *n, service_id service, char *out, size_t capacity)
{
    node_id asked[SITES_MAX];
    unsigned count = promise_askees(&n->state->services[service], asked);

    out[0] = '\0';
    for (unsigned i = 0; i < count; i++) {
        int slot = state_member_slot(n->state, asked[i]);
        enum promise_verdict answered = slot >= 0 ? n->services[service].answered[slot] : PROMISE_GIVEN;

        if (slot >= 0)
            text_add(out, capacity, "%s%s: %s", out[0] != '\0' ? ", " : "", state_node_name(n->state, asked[i]),
                     answered == PROMISE_GIVEN ? "silent" : promise_verdict_word(answered));
    }
}

static bool is_late(const struct service *svc, int64_t unrenewed_ms)
{
    return unrenewed_ms > 2 * (int64_t)svc->config.timing.renew_ms && unrenewed_ms > LATE_MS_MIN;
}

/* 0 while nothing is late. Without a leader nothing can be renewed, and that is said elsewhere. A lost leader stays known for an election timeout, so a follower
 * counts only until it last heard the leader. A holder that asks for promises has sent its renewals. */
static int64_t unrenewed_ms(const struct node *n, service_id service, int64_t now_us)
{
    const struct service *svc = &n->state->services[service];
    const struct node_service *seen = &n->services[service];
    int64_t since_us = seen->seen_us > n->leader_since_us ? seen->seen_us : n->leader_since_us;
    int64_t ms;

    if (!lease_live(&svc->lease) || !node_knows_leader(n) || seen->asking)
        return 0;
    if (!n->leader.leading)
        now_us = rnode_last_heard_us(n->rnode, rnode_leadership(n->rnode).leader);
    ms = now_us > since_us ? (now_us - since_us) / 1000 : 0;
    return is_late(svc, ms) ? ms : 0;
}

/* unrenewed_ms() begins anew with each leader, but an election is no sign of life from the primary: the loss of its site may have caused it. */
static bool unheard_since_election(const struct node *n, service_id service, int64_t now_us)
{
    int64_t seen_us = n->services[service].seen_us;

    return seen_us < n->leader_since_us && is_late(&n->state->services[service], (now_us - seen_us) / 1000);
}

void api_describe_lease(const struct node *n, service_id service, struct api_promises *out)
{
    const struct node_service *lease = &n->services[service];
    int64_t now_us = n->ports.now_us(n->ports.ctx);
    struct serving_seen seen = node_serving_seen(n, service);

    out->superseded_by = n->superseded_by;
    out->links = n->links;
    out->bypass_withheld = n->holder.services[service].bypass_withheld;
    out->leaderless = !node_knows_leader(n);
    node_promise_names(n, service, false, out->missing, sizeof out->missing);
    out->serving = serving_now(&n->state->services[service], &seen, now_us);
    if (out->serving == SERVING_CLOSED) {
        out->ms = (now_us - lease->renewed_us) / 1000;
        out->finds_stand_in = out->leaderless && node_finds_stand_in(n, service);
        if (lease->asking && now_us - lease->asked_us < n->state->services[service].lease.ttl_ms * INT64_C(1000))
            name_refusals(n, service, out->nodes, sizeof out->nodes);
    } else if (out->serving == SERVING_BY_PROMISES) {
        out->ms = (now_us - lease->on_promises_us) / 1000;
        node_promise_names(n, service, true, out->nodes, sizeof out->nodes);
    } else if (n->promises.given[service].until_us > now_us && !node_knows_leader(n)) {
        out->given = true;
        out->ms = (n->promises.given[service].until_us - now_us) / 1000;
        text_set(out->nodes, sizeof out->nodes, "%s", state_node_name(n->state, n->promises.given[service].to));
    }
    out->unrenewed_ms = unrenewed_ms(n, service, now_us);
    out->behind_ms = node_behind_ms(n);
    out->leader = out->behind_ms != 0 ? rnode_leadership(n->rnode).leader : 0;
    out->unheard_since_election = unheard_since_election(n, service, now_us);
}
