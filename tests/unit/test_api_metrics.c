/* What machines ask: /healthz, /metrics, and where the primary is. */
#include "api_fixture.h"

#include "base/text.h"

AROUND_EACH_TEST(NULL, api_fixture_teardown);

TEST(health_metrics_and_primary_need_no_reading)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(call("GET", "/healthz", NULL), 200);
    assert_string_equal(raw, "ok\n");
    assert_int_equal(call("GET", "/metrics", NULL), 200);
    assert_says(raw, "coord_site_primary{service=\"app\",site=\"site-a\"} 1\n");
    assert_says(raw, "coord_lease_enforcing{service=\"app\"} 1\n");
    assert_says(raw, "coord_certificate_expiry_seconds{of=\"certificate\"} 4102444800\n");
    assert_says(raw, "coord_certificate_expiry_seconds{of=\"authority\"} 4102444801\n");
    assert_says(raw, "coord_disk_free_bytes 209715200\n");
    assert_says(raw, "coord_snapshot_bytes 123456\n");
    assert_says(raw, "coord_snapshot_seconds 0.002400\n");
    assert_says(raw, "coord_names_missing 0\n");
    assert_says(raw, "coord_node_doubled 0\n");
    assert_says(raw, "coord_node_connections_accepted_total 4\n");
    assert_says(raw, "coord_node_connections_refused_total{reason=\"certificate\"} 5\n");
    assert_says(raw, "coord_node_connections_refused_total{reason=\"hello\"} 6\n");
    assert_says(raw, "coord_node_messages_refused_total 0\n");
    assert_int_equal(call("GET", "/v1/services/app/sites/site-a/primary", NULL), 200);
    assert_string_equal(raw, "primary epoch=1\n");
    assert_int_equal(call("GET", "/v1/services/app/sites/site-b/primary", NULL), 503);
    assert_int_equal(call("GET", "/v1/services/app/sites/nowhere/primary", NULL), 503);
    assert_int_equal(call("GET", "/v1/dns/app/site-a", NULL), 200);
    assert_string_equal(raw, "here epoch=1\n");
    assert_int_equal(call("GET", "/v1/dns/app/site-b", NULL), 503);
    assert_string_equal(raw, "elsewhere\n");
    assert_int_equal(call("GET", "/v1/dns/app/nowhere", NULL), 404);
    assert_int_equal(call("GET", "/v1/dns/nothing/site-a", NULL), 404);
    api_fixture_end();
    api_fixture_begin(FIXTURE_NO_LEADER);
    assert_int_equal(call("GET", "/v1/dns/app/site-a", NULL), 503);
    assert_string_equal(raw, "not known: this node has had no news from a leader for longer than the lease's ttl\n");
    assert_int_equal(call("GET", "/v1/dns/app/site-b", NULL), 503);
    assert_int_equal(call("GET", "/healthz", NULL), 503);
    assert_int_equal(call("GET", "/v1/services/app/sites/site-a/primary", NULL), 503); /* it may be elsewhere by now */
    assert_says(raw, "no news from a leader");
    assert_int_equal(call("GET", "/v1/status", NULL), 200);
    assert_true(json_look_null(json_item(json_look(json_look(answer, "cluster"), "nodes"), 0), "heard"));
    api_fixture_end();
}

TEST(an_alert_can_rest_on_whether_a_failover_is_possible)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(call("GET", "/metrics", NULL), 200);
    assert_says(raw, "coord_service_health{service=\"app\"} 0\n");
    assert_says(raw, "coord_failover_possible{service=\"app\"} 1\n");
    assert_says(raw, "coord_standby_ready{service=\"app\",site=\"site-b\"} 1\n");
    assert_says(raw, "coord_standby_lag_bytes{service=\"app\",site=\"site-b\"} 4096\n");
    assert_says(raw, "coord_standby_lag_seconds{service=\"app\",site=\"site-b\"} 1.250\n");
    assert_null(strstr(raw, "coord_standby_ready{service=\"app\",site=\"site-a\"}")); /* the primary */
    assert_int_equal(program_run("promtool", raw, (const char *const[]){ "check", "metrics", NULL }), 0);
    assert_string_equal(program_err, "");
    assert_int_equal(call("POST", "/v1/services/app/pause", NULL), 200);
    assert_int_equal(call("GET", "/metrics", NULL), 200);
    assert_says(raw, "coord_service_health{service=\"app\"} 1\n");
    assert_says(raw, "coord_failover_possible{service=\"app\"} 0\n");
    assert_null(strstr(raw, "coord_standby_lag_bytes{"));
    assert_null(strstr(raw, "coord_standby_lag_seconds{"));
    api_fixture_end();
    api_fixture_begin(FIXTURE_NO_LEADER);
    assert_int_equal(call("GET", "/metrics", NULL), 200);
    assert_says(raw, "coord_failover_possible{service=\"app\"} 0\n");
    api_fixture_end();
}

static void expect_in_mode(const char *mode, const char *armed, const char *missing)
{
    char body[600];

    text_set(
        body, sizeof body,
        "{\"yaml\":\"services: [ { name: app, profile: metro, mode: %s, primary: site-a, replication: sync_degradable, "
        "sites: [ "
        "{ site: site-a, postgres: { host: 127.10.1.1 } }, { site: site-b, postgres: { host: 127.10.2.1 } } ] } ]\"}",
        mode);
    assert_int_equal(call("POST", "/v1/config/apply", body), 200);
    assert_int_equal(call("GET", "/metrics", NULL), 200);
    assert_says(raw, armed);
    assert_says(raw, missing);
}

TEST(a_service_in_shadow_is_not_armed_and_misses_no_partner)
{
    api_fixture_begin(FIXTURE_READY);
    expect_in_mode("propose", "coord_service_armed{service=\"app\"} 1\n", "coord_sync_missing{service=\"app\"} 1\n");
    expect_in_mode("shadow", "coord_service_armed{service=\"app\"} 0\n", "coord_sync_missing{service=\"app\"} 0\n");
}

TEST(a_node_that_is_behind_vouches_for_nothing)
{
    api_fixture_begin(FIXTURE_BEHIND);
    assert_int_equal(call("GET", "/healthz", NULL), 503);
    assert_says(raw, "behind the leader");
    assert_int_equal(call("GET", "/metrics", NULL), 200);
    assert_says(raw, "coord_failover_possible{service=\"app\"} 0\n");
    assert_int_equal(call("GET", "/v1/services/app/why", NULL), 200);
    assert_says(raw, "this node is behind the leader: ask another one");
    api_fixture_end();
}
