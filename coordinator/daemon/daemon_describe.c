/* What the API reports about this node to `coordctl`, load balancers and scrapers. Some of it is not in the log: a late renewal, a server that refuses its lease,
 * a site that this node cannot probe. No decision uses it. */
#include "daemon/daemon.h"

#include "base/text.h"
#include "io/clock.h"

#define LATE_MS_MIN 1500 /* a shorter delay of a renewal is not reported */
/* A node calls itself starting for at most this long: enough to hear a leader. Without one, operators must still learn what the node knows. */
#define STARTING_US INT64_C(3000000)

static void describe_node(void *ctx, struct api_node *out)
{
    struct daemon *d = ctx;
    struct rnode_leadership now = { .role = RNODE_FOLLOWER };

    if (d->raft != NULL)
        now = rnode_leadership(d->node.rnode);
    *out = (struct api_node){
        .id = d->config->id, .role = rnode_role_word(now.role), .term = now.term, .leader = now.leader
    };
    text_set(out->name, sizeof out->name, "%s", d->config->node);
    text_set(out->site, sizeof out->site, "%s", d->config->site);
    out->starting = !node_acts(&d->node) && clock_now_us() - d->started_us < STARTING_US;
    out->election_ms = raft_timing_of(d->config->timing).election_ms;
    out->tls = d->tls != NULL;
    if (d->tls != NULL)
        out->validity = tls_context_validity(d->tls);
    out->signer = d->tls;
    out->tls_error = d->tls_error;
    out->data_dir = d->config->data_dir;
    out->refused_commands = d->node.refused_commands;
    out->snapshot_bytes = d->node.snapshot_bytes;
    out->snapshot_us = d->node.snapshot_us;
    out->allowed = &d->config->allowed;
    out->machines = d->closing ? NULL : d->machines; /* they are freed before the API closes */
    out->checks = d->checks;
    out->troubles = d->troubles;
    out->aws = d->aws;
    out->clocks = &d->node.clocks;
    if (d->raft != NULL) {
        out->connections = node_uv_counters(d->raft);
        out->space = node_uv_space(d->raft);
        out->cluster = node_uv_cluster(d->raft);
        out->generation = node_uv_generation(d->raft)->number;
    }
}

static size_t seats(void *ctx, struct api_seat *out, size_t capacity)
{
    struct daemon *d = ctx;
    struct rnode_member members[2 * NODES_MAX];
    size_t count = 0;

    if (d->raft == NULL)
        return 0;
    count = rnode_members(d->node.rnode, members, sizeof members / sizeof members[0]);
    for (size_t i = 0; i < count && i < capacity; i++) {
        out[i] = (struct api_seat){ .id = members[i].id, .voter = members[i].voter };
        out[i].lag_known = rnode_lag(d->node.rnode, members[i].id, &out[i].lag);
    }
    return count < capacity ? count : capacity;
}

static bool lag(void *ctx, service_id service, site_id site, struct api_lag *out)
{
    const struct daemon *d = ctx;
    struct prober_lag seen;

    if (d->closing || !prober_lag(d->prober, service, site, &seen)) /* the prober is freed before the API closes */
        return false;
    *out = (struct api_lag){ .bytes = seen.bytes, .ms = seen.ms };
    return true;
}

/* --- the lease --- */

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

/* The first of: a site that this node cannot probe, and what is wrong with the server beside it. */
static void describe_trouble(struct daemon *d, service_id service, char *out, size_t capacity_bytes)
{
    const char *name = d->node.state->services[service].config.name;
    const struct daemon_guard *guard = daemon_guard_of(d, service);

    for (unsigned site = 0; site < SITES_MAX; site++) {
        const char *why = prober_blind(d->prober, service, (site_id)site);

        if (why != NULL) {
            text_set(out, capacity_bytes, "%s cannot probe %s at %s: %s", daemon_name(d), name,
                     state_site_name(d->node.state, (site_id)site), why);
            return;
        }
    }
    if (guard != NULL && guard->flaw[0] != '\0')
        text_set(out, capacity_bytes, "a failover of %s to %s may not work: %s", name, d->config->site, guard->flaw);
    else if (guard != NULL && guard->wrong_bin_dir)
        text_set(out, capacity_bytes,
                 "the server of %s at %s cannot be started again, switched over or made a standby: there is no "
                 "postgres in its bin_dir. Correct that in %s, and restart coordd",
                 name, d->config->site, d->config->allowed.file);
}

static void describe_lease(void *ctx, service_id service, struct api_promises *out)
{
    struct daemon *d = ctx;
    const struct node *n = &d->node;
    const struct node_service *lease = &n->services[service];
    const struct daemon_guard *guard = daemon_guard_of(d, service);
    int64_t now_us = clock_now_us();
    struct serving_seen seen = node_serving_seen(n, service);

    out->glass_broken = guard != NULL && guard->glass_broken;
    out->superseded_by = n->superseded_by;
    out->leaderless = !node_knows_leader(n);
    node_promise_names(n, service, false, out->missing, sizeof out->missing);
    out->serving = serving_now(&n->state->services[service], &seen, now_us);
    if (out->serving == SERVING_CLOSED) {
        out->ms = (now_us - lease->renewed_us) / 1000;
        if (lease->asking)
            name_refusals(n, service, out->nodes, sizeof out->nodes);
    } else if (out->serving == SERVING_BY_PROMISES) {
        out->ms = (now_us - lease->on_promises_us) / 1000;
        node_promise_names(n, service, true, out->nodes, sizeof out->nodes);
    } else if (n->promises.given[service].until_us > now_us && !node_knows_leader(n)) {
        out->given = true;
        out->ms = (n->promises.given[service].until_us - now_us) / 1000;
        text_set(out->nodes, sizeof out->nodes, "%s", state_node_name(n->state, n->promises.given[service].to));
    }
    out->troubles = d->troubles;
    out->unrenewed_ms = unrenewed_ms(n, service, now_us);
    out->unheard_since_election = unheard_since_election(n, service, now_us);
    if (!d->closing && d->names != NULL) {
        out->names = names_view(d->names, service);
        requests_say(d->requests, service, out->requests, sizeof out->requests);
    }
    if (!d->closing && d->prober != NULL) { /* the prober is closed before the API */
        out->refused_ms = prober_refused_ms(d->prober, service);
        describe_trouble(d, service, out->trouble, sizeof out->trouble);
    }
    if (guard != NULL && lease->held_epoch != 0) {
        text_set(out->refused, sizeof out->refused, "%s", guard->refused);
        out->standby_names = standby_names_error(guard->standby_names);
    }
}

/* A node that has just started may have read a log that ends before the last promotion. */
static bool place_known(void *ctx, service_id service)
{
    const struct node *n = &((struct daemon *)ctx)->node;
    struct serving_seen seen = node_serving_seen(n, service);

    return node_acts(n) && serving_place_known(&n->state->services[service], &seen, clock_now_us());
}

/* --- what people order --- */

static void submit(void *ctx, const struct command *command, unsigned deadline_ms, submitted_cb done, void *done_ctx)
{
    node_submit_patiently(&((struct daemon *)ctx)->node, command, deadline_ms, done, done_ctx);
}

struct api_hooks daemon_describe(struct daemon *d)
{
    return (struct api_hooks){ .ctx = d,
                               .state = daemon_state,
                               .node = describe_node,
                               .place_known = place_known,
                               .lag = lag,
                               .seats = seats,
                               .promises = describe_lease,
                               .submit = submit,
                               .try_place = daemon_try_place };
}
