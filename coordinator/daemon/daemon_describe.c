/* What the API reports about this node to `coordctl`, load balancers and scrapers. Some of it is not in the log: a late renewal, a server that refuses its lease,
 * a site that this node cannot probe. No decision uses it. */
#include "daemon/daemon.h"

#include "base/text.h"
#include "core/partner.h"
#include "io/clock.h"

/* A node calls itself starting for at most this long: enough to hear a leader. Without one, operators must still learn what the node knows. */
#define STARTING_US INT64_C(3000000)

/* The name of a node whose certificate this node would refuse at their next connection; NULL: none is known. */
static const char *distrusted_node(const struct daemon *d)
{
    for (unsigned i = 0; d->tls != NULL && i < NODES_MAX; i++) {
        const struct daemon_authority *told = &d->authorities[i];

        if (told->node != 0 && told->node == d->node.state->members[i].id &&
            !tls_context_trusts(d->tls, told->authority))
            return d->node.state->members[i].name;
    }
    return NULL;
}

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
    out->behind = node_behind_ms(&d->node) != 0;
    out->starting = !node_acts(&d->node) && clock_now_us() - d->started_us < STARTING_US;
    out->election_ms = raft_timing_of(d->config->timing).election_ms;
    out->tls = d->tls != NULL;
    if (d->tls != NULL)
        out->validity = tls_context_validity(d->tls);
    out->signer = d->tls;
    out->tls_error = d->tls_error;
    out->distrusted = distrusted_node(d);
    out->data_dir = d->config->data_dir;
    out->refused_commands = d->node.refused_commands;
    out->snapshot_bytes = d->node.snapshot_bytes;
    out->snapshot_us = d->node.snapshot_us;
    out->allowed = &d->config->allowed;
    out->machines = d->closing ? NULL : d->machines; /* they are freed before the API closes */
    out->checks = d->checks;
    out->troubles = d->troubles;
    out->aws = d->aws;
    out->links = d->node.links;
    out->clocks = &d->node.clocks;
    if (d->raft != NULL) {
        out->connections = node_uv_counters(d->raft);
        out->doubled = node_uv_doubled_member(d->raft);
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

static bool lag(void *ctx, service_id service, site_id site, struct prober_lag *out)
{
    const struct daemon *d = ctx;

    return !d->closing && prober_lag(d->prober, service, site, out); /* the prober is freed before the API closes */
}

/* --- the lease --- */

/* NULL also once this site has left the service, or another node is its executor: the guard is then asked no more, and what it said last would stand for
 * ever. Only broken glass is worth that. */
static const struct daemon_guard *asked_guard(struct daemon *d, service_id service)
{
    const struct state *s = d->node.state;
    const struct daemon_guard *guard = daemon_guard_of(d, service);
    node_id executor;

    if (guard == NULL || service_config_site(&s->services[service].config, node_site(&d->node)) == NULL)
        return NULL;
    executor = s->services[service].views[node_site(&d->node)].executor;
    return executor == 0 || executor == d->config->id || guard->glass_broken ? guard : NULL;
}

static bool leads_with_partner(const struct daemon *d, service_id service)
{
    const struct service *svc = &d->node.state->services[service];

    return partner_wanted(svc) && svc->primary == node_site(&d->node);
}

/* Of a server that is silent or a standby, the log knows more than the guard's last answer. describe_trouble() still names the file. */
static bool glass_comes_first(const struct daemon *d, const struct daemon_guard *guard, service_id service)
{
    const struct state *s = d->node.state;
    site_id own = node_site(&d->node);

    if (!guard->glass_broken || own == SITE_NONE || !node_knows_leader(&d->node))
        return guard->glass_broken;
    return guard->silent[0] == '\0' && service_own_opinion(s, &s->services[service], own)->role != ROLE_STANDBY;
}

/* The first of: broken glass, a site that this node cannot probe, a missing supervisor, and what is wrong with the server beside it. */
static void describe_trouble(struct daemon *d, service_id service, char *out, size_t capacity_bytes)
{
    const char *name = d->node.state->services[service].config.name;
    const struct daemon_guard *guard = asked_guard(d, service);

    if (guard != NULL && guard->glass_broken) { /* in a pause the log cannot tell that from a bypass */
        text_set(out, capacity_bytes,
                 "the server of %s at %s was started under broken glass. If it is not the primary, first read Breaking "
                 "the glass in docs/lease_guard.md. Then remove its lease_guard.break_glass before its next start",
                 name, d->config->site);
        return;
    }
    for (unsigned i = 0; i < SITES_MAX; i++) {
        unsigned site =
            (node_site(&d->node) + i) % SITES_MAX; /* its own first: only this node makes that server ready */
        const char *why = prober_blind(d->prober, service, (site_id)site);

        if (why != NULL) {
            text_set(out, capacity_bytes, "%s cannot probe %s at %s: %s", daemon_name(d), name,
                     state_site_name(d->node.state, (site_id)site), why);
            return;
        }
    }
    if (d->file.lacks_supervisor &&
        service_config_site(&d->node.state->services[service].config, node_site(&d->node)) != NULL) {
        text_set(out, capacity_bytes,
                 "%s can start no program for %s, such as a fence agent or a step: install coord-supervise beside "
                 "coordd again",
                 daemon_name(d), name);
        return;
    }
    if (guard == NULL)
        return;
    if (daemon_volume_fails(guard))
        text_set(out, capacity_bytes, "a tablespace of %s at %s does not answer: repair its mount", name,
                 d->config->site);
    else if (guard->volumes_found.empty[0] != '\0')
        text_set(out, capacity_bytes,
                 "for %s at %s, the tablespace in %s is empty: stop PostgreSQL, and mount that volume", name,
                 d->config->site, guard->volumes_found.empty);
    else if (guard->flaw[0] != '\0')
        text_set(out, capacity_bytes, "a failover of %s to %s may not work: %s", name, d->config->site, guard->flaw);
    else if (guard->unfenceable[0] != '\0')
        text_set(out, capacity_bytes, "after a crash, the server of %s at %s may be neither started nor fenced: %s",
                 name, d->config->site, guard->unfenceable);
    else if (guard->names_flaw[0] != '\0' && leads_with_partner(d, service))
        text_set(out, capacity_bytes, "the writes of %s at %s would hang if its synchronous standby failed: %s", name,
                 d->config->site, guard->names_flaw);
    else if (guard->bin_dir.flaw[0] != '\0')
        text_set(out, capacity_bytes,
                 "the server of %s at %s cannot be started again, switched over or made a standby: %s. Correct "
                 "that in %s, and restart coordd",
                 name, d->config->site, guard->bin_dir.flaw, d->config->allowed.file);
    else if (guard->rejoiner != NULL && guard->boxed_in)
        text_set(out, capacity_bytes,
                 "the server of %s at %s cannot be made a standby after a move: let coordd write in the folder above "
                 "its data_dir",
                 name, d->config->site);
    else if (guard->rejoiner != NULL && rejoiner_flaw(guard->rejoiner)[0] != '\0')
        text_set(out, capacity_bytes, "the server of %s at %s could not follow %s (docs/runbook.md)", name,
                 d->config->site, rejoiner_flaw(guard->rejoiner));
}

/* The trial of the logins passes such a site over while another is listed. NULL: `rejoin:` lists them all. */
static const char *unlisted_host(const struct service_config *config, site_id own, const char *rejoin)
{
    char stream[2000];
    struct error err;

    for (const struct site_config *at = config->sites;
         config->site_count > 2 && at < config->sites + config->site_count; at++)
        if (at->site != own &&
            pg_conninfo_follow(rejoin, at->host, NULL, at->port, NULL, stream, sizeof stream, &err) == STATUS_REFUSED)
            return at->host;
    return NULL;
}

/* What is wrong with this node or the server beside it, but would not hold a failover up by itself. */
static void describe_remark(struct daemon *d, service_id service, char *out, size_t capacity_bytes)
{
    const struct service_config *config = &d->node.state->services[service].config;
    const char *name = config->name;
    const struct daemon_guard *guard = asked_guard(d, service);
    site_id own = node_site(&d->node);
    bool is_primary = d->node.state->services[service].primary == own;
    const char *restart = prober_restart_flaw(d->prober, service);
    const char *unlisted =
        guard != NULL && guard->rejoiner != NULL ? unlisted_host(config, own, guard->local->rejoin) : NULL;
    char unlike[ERROR_TEXT_MAX];

    if (d->file.broken) /* the mistake may quote the file, which a viewer must not read */
        text_set(out, capacity_bytes,
                 "%s would not start again: %s has a mistake or cannot be read (event=node_file_broken in its log)",
                 daemon_name(d), d->config->allowed.file);
    else if (d->tls_error[0] != '\0')
        text_set(out, capacity_bytes,
                 "%s would not work after a restart: its new certificate cannot be used (event=certificates_not_read "
                 "in its log)",
                 daemon_name(d));
    else if (restart != NULL)
        text_set(out, capacity_bytes, "after a restart, %s could not probe %s: %s", daemon_name(d), name, restart);
    else if (guard != NULL && guard->remark[0] != '\0')
        text_set(out, capacity_bytes, "%s at %s: %s", name, d->config->site, guard->remark);
    else if (guard != NULL && guard->volumes_found.unarchived)
        text_set(out, capacity_bytes,
                 "the backups of %s lack WAL from before a move. Archive the files in %s.lost/unarchived at %s, or "
                 "take a new base backup; then delete that directory",
                 name, guard->local->data_dir, d->config->site);
    else if (guard != NULL && guard->volumes_found.rejoining && is_primary)
        text_set(out, capacity_bytes,
                 "an unfinished rejoin of %s has left %s.rejoining at %s. Move it away: it may hold writes that "
                 "were not saved, and the next rejoin would delete it",
                 name, guard->local->data_dir, d->config->site);
    else if (prober_unlike_primary(d->prober, service, own, unlike, sizeof unlike))
        text_set(out, capacity_bytes, "after a move to %s, %s %s", d->config->site, name, unlike);
    else if (guard != NULL && guard->rejoiner == NULL && config->replication == REPLICATION_SYNC &&
             config->site_count > 2)
        text_set(out, capacity_bytes,
                 "after a move, the writes of %s may wait until you make the server at %s follow: give it `rejoin:` in "
                 "%s, and restart coordd",
                 name, d->config->site, d->config->allowed.file);
    else if (unlisted != NULL)
        text_set(out, capacity_bytes,
                 "the server of %s at %s could not follow %s: add that host to rejoin: in %s, and restart coordd", name,
                 d->config->site, unlisted, d->config->allowed.file);
    else if (d->file.lacks_socket)
        text_set(out, capacity_bytes, "coordctl does not work at %s, since %s was deleted: restart coordd there",
                 daemon_name(d), d->config->socket);
    else if (d->remote_file[0] != '\0')
        text_set(out, capacity_bytes,
                 "%s would stop if the file server of %s were lost: keep that file on a local disk, and restart coordd",
                 daemon_name(d), d->remote_file);
}

static void describe_lease(void *ctx, service_id service, struct api_promises *out)
{
    struct daemon *d = ctx;
    const struct daemon_guard *guard = asked_guard(d, service);

    api_describe_lease(&d->node, service, out);
    out->glass_broken = guard != NULL && glass_comes_first(d, guard, service);
    out->guard_silent = guard != NULL && guard->silent[0] != '\0';
    out->glass_elsewhere = out->glass_broken && node_site(&d->node) != d->node.state->services[service].primary;
    out->troubles = d->troubles;
    if (!d->closing && d->names != NULL) {
        out->names = names_view(d->names, service);
        requests_say(d->requests, service, out->requests, sizeof out->requests);
    }
    if (!d->closing && d->prober != NULL) { /* the prober is closed before the API */
        out->refused_ms = prober_refused_ms(d->prober, service);
        out->refused_why = prober_refused_why(d->prober, service);
        describe_trouble(d, service, out->trouble, sizeof out->trouble);
        describe_remark(d, service, out->remark, sizeof out->remark);
    }
    if (guard != NULL && guard->volumes_found.unread[0] != '\0')
        text_set(out->lost_writes, sizeof out->lost_writes,
                 "%s had writes of %s that the primary lacks. See %s.lost/%s there (docs/rejoin.md), then delete the "
                 "file `unread` in it",
                 d->config->site, d->node.state->services[service].config.name, guard->local->data_dir,
                 guard->volumes_found.unread);
    if (guard != NULL && d->node.services[service].held_epoch != 0) {
        text_set(out->refused, sizeof out->refused, "%s", guard->refused);
        out->standby_names = !guard->login_own && partner_wanted(&d->node.state->services[service])
                                 ? guard->no_login
                                 : standby_names_error(guard->standby_names);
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
