/* Prometheus text: what an alert needs, in plain gauges. Names are restricted (shape_is_name), so labels need no escaping. */
#include "api/api_internal.h"

#include "base/check.h"
#include "base/text.h"
#include "core/gates.h"
#include "core/partner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void head(FILE *out, const char *name, const char *type, const char *help)
{
    (void)fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void one(FILE *out, const char *name, const char *type, const char *help, uint64_t value)
{
    head(out, name, type, help);
    (void)fprintf(out, "%s %" PRIu64 "\n", name, value);
}

static void drills(FILE *out, const struct state *s)
{
    head(out, "coord_drill_overdue", "gauge", "1 while a drill of the service's schedule is overdue.");
    for (unsigned i = 0; i < s->service_end; i++)
        for (unsigned k = 0; s->services[i].present && k < SCHEDULE_ROWS; k++) {
            struct schedule_row row = schedule_row(&s->services[i], k, s->now_ms);

            if (row.period != PERIOD_NEVER)
                (void)fprintf(out, "coord_drill_overdue{service=\"%s\",mode=\"%s\"} %d\n", s->services[i].config.name,
                              row.mode, row.overdue);
        }
    head(out, "coord_check_score", "gauge", "Of the last check: 100, less 10 for each finding but the primary's host.");
    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present && s->services[i].schedule.checked_ms != 0)
            (void)fprintf(out, "coord_check_score{service=\"%s\"} %u\n", s->services[i].config.name,
                          schedule_score(s->services[i].schedule.scored_count));
}

/* A failover would start by itself if the primary were lost now: no gate does more than delay it, and the guard enforces the lease, so no person has to
 * vouch. */
static bool failover_possible(const struct state *s, service_id service, const struct api_node *node, int64_t now_ms)
{
    const struct service *svc = &s->services[service];
    site_id target = gates_best_target(s, service, now_ms);
    char why[GATE_TEXT_MAX_BYTES];

    return node->leader != 0 && !node->behind && target != SITE_NONE && svc->lease.enforcement.enforcing &&
           (gates_check(s, service, target, OPERATION_FAILOVER, 0, now_ms) & ~(uint32_t)GATES_THAT_DELAY) == 0 &&
           !api_no_majority(s, &node->links, svc->primary, why, sizeof why);
}

static const struct {
    const char *name, *help;
} gauges[] = {
    { "coord_service_health", "What coordctl status says in words: 0 ok, 1 warning, 2 critical." },
    { "coord_failover_possible",
      "1 while a failover would start by itself if its primary were lost now; 0 also at a node that knows no leader." },
    { "coord_service_epoch", "Rises with each grant of the right to be primary." },
    { "coord_lease_live", "1 while the primary's lease can be extended." },
    { "coord_lease_enforcing", "1 while the primary's server itself enforces the lease." },
    { "coord_service_armed", "1 while the service is armed, and neither paused nor in shadow." },
    { "coord_operation_active", "1 while a move or a takeover is under way, and more than its checkpoint is left." },
    { "coord_gate_stands", "1 while a failover is wanted and a gate says no." },
    { "coord_sync_missing", "1 while a synchronous service has no standby that confirms its writes; 0 in shadow." },
    { "coord_serving_on_promises",
      "1 while the primary at this node goes on by other nodes' promises: no leader answers." },
    { "coord_closed_without_leader",
      "1 while the primary at this node has stopped: neither a leader nor all promises in time." },
    { "coord_promise_given",
      "1 while no leader answers and this node has promised the primary's node not to take over." },
};
#define GAUGE_COUNT (sizeof gauges / sizeof gauges[0])

static void read_gauges(const struct api *api, const struct api_node *node, service_id service,
                        uint64_t out[GAUGE_COUNT])
{
    const struct state *s = api_state(api);
    const struct service *svc = &s->services[service];
    const struct operation *op = &svc->operation;
    struct api_promises promises = api_promises_of(api, service);
    const char *word = api_promises_word(&promises) != NULL ? api_promises_word(&promises) : "";
    struct api_judgement judgement;

    api_judge(s, service, &promises, api_now_ms(api), &judgement);
    const uint64_t values[] = { judgement.health,
                                failover_possible(s, service, node, api_now_ms(api)),
                                svc->lease.epoch,
                                lease_live(&svc->lease),
                                svc->lease.enforcement.enforcing,
                                service_enforced(svc),
                                operation_active(op) && op->kind != OPERATION_RUNBOOK &&
                                    !operation_only_checkpoints(op),
                                svc->gates_noted != 0,
                                svc->config.replication != REPLICATION_ASYNC && svc->config.mode != MODE_SHADOW &&
                                    (!svc->partner.in_sync || partner_blocks(svc)),
                                text_equal(word, "serving"),
                                text_equal(word, "closed"),
                                text_equal(word, "given") };

    _Static_assert(sizeof values == GAUGE_COUNT * sizeof values[0], "one value for each gauge, in their order");
    memcpy(out, values, sizeof values);
}

static void services(FILE *out, const struct api *api, const struct api_node *node)
{
    const struct state *s = api_state(api);
    uint64_t values[SERVICES_MAX][GAUGE_COUNT];

    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present)
            read_gauges(api, node, (service_id)i, values[i]);
    for (unsigned g = 0; g < GAUGE_COUNT; g++) {
        head(out, gauges[g].name, "gauge", gauges[g].help);
        for (unsigned i = 0; i < s->service_end; i++)
            if (s->services[i].present)
                (void)fprintf(out, "%s{service=\"%s\"} %" PRIu64 "\n", gauges[g].name, s->services[i].config.name,
                              values[i][g]);
    }
    head(out, "coord_service_mode", "gauge", "1 for the mode of the service: auto, propose or shadow.");
    for (unsigned i = 0; i < s->service_end; i++)
        if (s->services[i].present)
            (void)fprintf(out, "coord_service_mode{service=\"%s\",mode=\"%s\"} 1\n", s->services[i].config.name,
                          mode_word(s->services[i].config.mode));
}

/* One line for each site that is not the primary's, when `print` has something to say of it. */
static void standbys(FILE *out, const struct api *api, const char *name, const char *help,
                     void (*print)(FILE *out, const struct api *api, service_id service, site_id site,
                                   const char *line))
{
    const struct state *s = api_state(api);
    char line[200];

    head(out, name, "gauge", help);
    for (unsigned i = 0; i < s->service_end; i++)
        for (unsigned j = 0; s->services[i].present && j < s->services[i].config.site_count; j++) {
            site_id site = s->services[i].config.sites[j].site;

            if (site == s->services[i].primary)
                continue;
            text_set(line, sizeof line, "%s{service=\"%s\",site=\"%s\"}", name, s->services[i].config.name,
                     state_site_name(s, site));
            print(out, api, (service_id)i, site, line);
        }
}

static void print_ready(FILE *out, const struct api *api, service_id service, site_id site, const char *line)
{
    (void)fprintf(out, "%s %d\n", line, api_standby_ready(api_state(api), service, site));
}

static void print_lag_bytes(FILE *out, const struct api *api, service_id service, site_id site, const char *line)
{
    struct prober_lag lag;

    if (api->hooks.lag(api->hooks.ctx, service, site, &lag) && lag.current)
        (void)fprintf(out, "%s %" PRIu64 "\n", line, lag.bytes);
}

static void print_lag_seconds(FILE *out, const struct api *api, service_id service, site_id site, const char *line)
{
    struct prober_lag lag;

    if (api->hooks.lag(api->hooks.ctx, service, site, &lag) && lag.current)
        (void)fprintf(out, "%s %" PRId64 ".%03d\n", line, lag.ms / 1000, (int)(lag.ms % 1000));
}

static void sites(FILE *out, const struct state *s)
{
    head(out, "coord_site_primary", "gauge", "1 at the site that has the right to be primary.");
    for (unsigned i = 0; i < s->service_end; i++)
        for (unsigned j = 0; s->services[i].present && j < s->services[i].config.site_count; j++)
            (void)fprintf(out, "coord_site_primary{service=\"%s\",site=\"%s\"} %d\n", s->services[i].config.name,
                          state_site_name(s, s->services[i].config.sites[j].site),
                          s->services[i].primary == s->services[i].config.sites[j].site);
    head(out, "coord_site_verdict", "gauge", "1 for the verdict that the cluster has of a site.");
    for (unsigned i = 0; i < s->service_end; i++)
        for (unsigned j = 0; s->services[i].present && j < s->services[i].config.site_count; j++)
            (void)fprintf(out, "coord_site_verdict{service=\"%s\",site=\"%s\",verdict=\"%s\"} 1\n",
                          s->services[i].config.name, state_site_name(s, s->services[i].config.sites[j].site),
                          verdict_word(s->services[i].views[s->services[i].config.sites[j].site].verdict));
}

static void connections(FILE *out, const struct api_node *node)
{
    const struct transport_counters *c = &node->connections;
    const struct {
        const char *reason;
        uint64_t count;
    } refused[] = { { "certificate", c->refused_certificate },
                    { "hello", c->refused_hello },
                    { "slow", c->refused_slow },
                    { "full", c->refused_full } };

    one(out, "coord_node_connections_accepted_total", "counter", "Connections of other nodes that were accepted.",
        c->accepted);
    head(out, "coord_node_connections_refused_total", "counter",
         "Connections to the nodes' address that were refused: by their certificate, by what they say they are, as too "
         "slow, as too many.");
    for (unsigned i = 0; i < sizeof refused / sizeof refused[0]; i++)
        (void)fprintf(out, "coord_node_connections_refused_total{reason=\"%s\"} %" PRIu64 "\n", refused[i].reason,
                      refused[i].count);
    one(out, "coord_node_messages_refused_total", "counter",
        "Raft's messages that no coordd sends: somebody may have a node's key.", c->bad_raft_messages);
}

static void certificates(FILE *out, const struct api_node *node)
{
    if (!node->tls)
        return;
    head(out, "coord_certificate_expiry_seconds", "gauge",
         "When this node's certificate and its authority end, in seconds since 1970.");
    (void)fprintf(out, "coord_certificate_expiry_seconds{of=\"certificate\"} %" PRId64 "\n",
                  node->validity.certificate_end_s);
    (void)fprintf(out, "coord_certificate_expiry_seconds{of=\"authority\"} %" PRId64 "\n",
                  node->validity.authority_end_s);
}

static void identities(FILE *out, const struct api_node *node)
{
    struct aws_look look;

    if (node->aws == NULL || !aws_look(node->aws, 0, &look))
        return;
    head(out, "coord_aws_identity_ok", "gauge", "1 while this host has keys for Amazon's services and can renew them.");
    for (unsigned i = 0; aws_look(node->aws, i, &look); i++)
        (void)fprintf(out, "coord_aws_identity_ok{from=\"%s\"} %d\n", look.from,
                      api_judge_identity(&look).health == API_OK);
}

static void snapshot(FILE *out, const struct api_node *node)
{
    one(out, "coord_snapshot_bytes", "gauge", "The size of this node's last snapshot.", node->snapshot_bytes);
    head(out, "coord_snapshot_seconds", "gauge", "How long this node did nothing else to encode its last snapshot.");
    (void)fprintf(out, "coord_snapshot_seconds %.6f\n", (double)node->snapshot_us / 1e6);
}

void api_get_metrics(const struct api_call *c)
{
    const struct api *api = c->api;
    const struct state *s = c->s;
    struct api_judgement judgement;
    struct api_node node = api_self(api);
    char *text = NULL;
    size_t length = 0;
    FILE *out = open_memstream(&text, &length);

    ASSERT(out != NULL);
    one(out, "coord_leader_known", "gauge", "1 while this node knows a leader: without one nothing can be decided.",
        node.leader != 0);
    one(out, "coord_leads", "gauge", "1 at the leader.", node.leader != 0 && node.leader == node.id);
    one(out, "coord_term", "gauge", "Raft's term: each election raises it.", node.term);
    one(out, "coord_applied_index", "gauge", "The last entry that this node has applied.", s->applied_index);
    one(out, "coord_config_version", "gauge", "The applied version of the services file.", s->config_version);
    one(out, "coord_operations_ended_total", "counter", "Moves, takeovers and runbooks that have ended in any way.",
        s->incident_count);
    head(out, "coord_api_refused_total", "counter", "Connections and requests that this node's API has refused.");
    (void)fprintf(out, "coord_api_refused_total{what=\"connection\"} %" PRIu64 "\n", api->refused_connections);
    (void)fprintf(out, "coord_api_refused_total{what=\"request\"} %" PRIu64 "\n", api->refused_requests);
    one(out, "coord_commands_refused_total", "counter",
        "Commands that this node, as the leader, did not let into the log: unreadable, or not their sender's to give.",
        node.refused_commands);
    head(out, "coord_node_heard", "gauge", "1 for a node that the leader hears.");
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (s->members[i].id != 0)
            (void)fprintf(out, "coord_node_heard{node=\"%s\"} %d\n", s->members[i].name, s->members[i].heard);
    connections(out, &node);
    certificates(out, &node);
    identities(out, &node);
    snapshot(out, &node);
    one(out, "coord_disk_free_bytes", "gauge", "Free on the disk of this node's log.", node.space.free_bytes);
    one(out, "coord_names_missing", "gauge",
        "Programs and secrets that the services file names and this node's own file does not list, steps whose "
        "check fails here, and one more if that file does not fit the cluster or a node is doubled.",
        api_judge_missing(s, &node, &judgement));
    one(out, "coord_node_doubled", "gauge", "1 while two processes seem to connect to this node as the same member.",
        node.doubled != 0);
    services(out, api, &node);
    standbys(out, api, "coord_standby_ready", "1 while the standby may be promoted by itself.", print_ready);
    standbys(out, api, "coord_standby_lag_bytes",
             "WAL of the primary that the standby had not received, as this node last saw both.", print_lag_bytes);
    standbys(out, api, "coord_standby_lag_seconds",
             "How old the newest row was that this node wrote at the primary and saw at the standby.",
             print_lag_seconds);
    drills(out, s);
    sites(out, s);
    ASSERT(fclose(out) == 0);
    http_answer(c->x, 200, "text/plain; version=0.0.4", text, length);
    free(text);
}
