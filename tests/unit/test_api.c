/* The API against docs/openapi.yaml, over a real socket and the real core. */
#include "api_fixture.h"
#include "io/http_call.h"

#include <sys/wait.h>
#include <unistd.h>

AROUND_EACH_TEST(NULL, api_fixture_teardown);

/* The exit code of the other child: the one that a test forked itself. */
static int waitpid_any(void)
{
    int status = -1;
    return wait(&status) > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

/* GETs until the look at `key` is `word`. */
static void until(const char *target, const char *key, const char *word)
{
    for (int i = 0; i < 1000; i++) {
        if (call("GET", target, NULL) == 200 && strcmp(answer_text(key), word) == 0)
            return;
        (void)usleep(10000);
    }
    fail_msg("%s: %s never became %s: %s", target, key, word, raw);
}

static int promote(const char *body)
{
    return call("POST", "/v1/services/app/promote", body);
}

TEST(status_shows_the_node_the_cluster_and_each_service)
{
    const struct json_t *service, *cluster;

    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(call("GET", "/v1/status", NULL), 200);
    cluster = json_look(answer, "cluster");
    assert_string_equal(json_look_text(json_look(answer, "node"), "name"), "c1");
    assert_string_equal(json_look_text(cluster, "leader"), "c1");
    assert_int_equal(json_item_count(json_look(cluster, "nodes")), 3);
    assert_true(json_look_bool(json_item(json_look(cluster, "nodes"), 2), "witness"));
    service = json_item(json_look(answer, "services"), 0);
    assert_string_equal(json_look_text(service, "name"), "app");
    assert_string_equal(json_look_text(service, "primary"), "site-a");
    assert_string_equal(json_look_text(service, "health"), "ok");
    assert_string_equal(json_look_text(service, "summary"), "primary site-a, epoch 1; site-b is ready");
    assert_true(json_look_null(service, "way_out"));
    assert_true(json_look_null(service, "operation"));
    assert_string_equal(json_look_text(json_look(service, "lease"), "state"), "live");
    assert_string_equal(json_look_text(json_look(service, "lease"), "enforcement"), "lease_guard");
    assert_string_equal(json_look_text(json_item(json_look(service, "sites"), 1), "role"), "standby");
    assert_string_equal(json_look_text(json_item(json_look(service, "sites"), 0), "evidence"), "a1 up; b1 up; c1 up");
    assert_int_equal(call("GET", "/v1/services/app", NULL), 200);
    assert_string_equal(answer_text("name"), "app");
}

/* Every key that openapi.yaml names for a service and an operation is there, also when its value is null. */
TEST(no_key_is_ever_left_out)
{
    static const char *const service_keys[] = { "name",      "mode",    "profile", "armed",       "paused",
                                                "epoch",     "primary", "lease",   "certificate", "sites",
                                                "operation", "health",  "summary", "way_out" };
    static const char *const operation_keys[] = {
        "id",        "kind",      "service",     "from",        "to",         "state",        "past_no_return",
        "old_epoch", "new_epoch", "certificate", "detected_ms", "started_ms", "certified_ms", "promoted_ms",
        "ended_ms",  "by",        "reason",      "overrides",   "waits_for",  "way_out",      "steps"
    };
    char target[64];

    api_fixture_begin(FIXTURE_STUCK);
    assert_int_equal(call("GET", "/v1/services/app", NULL), 200);
    for (size_t i = 0; i < sizeof service_keys / sizeof service_keys[0]; i++)
        assert_non_null(json_look(answer, service_keys[i]));
    assert_int_equal(promote("{\"site\":\"site-b\"}"), 202);
    (void)snprintf(target, sizeof target, "/v1/operations/%d", (int)json_look_int(answer, "operation", 0));
    assert_int_equal(call("GET", target, NULL), 200);
    for (size_t i = 0; i < sizeof operation_keys / sizeof operation_keys[0]; i++)
        assert_non_null(json_look(answer, operation_keys[i]));
    assert_non_null(json_look_text(answer, "waits_for"));
    assert_non_null(json_look_text(answer, "way_out"));
}

TEST(what_does_not_exist_is_404_with_the_error_body)
{
    static const char *const targets[] = { "/",
                                           "/v1",
                                           "/v1/nothing",
                                           "/v1/services/none",
                                           "/v1/services/app/nothing",
                                           "/v1/operations/999999",
                                           "/v1/incidents/999999",
                                           "/v1//status",
                                           "/v1/status/",
                                           "/v1/services/app/sites/site-a/primary/x",
                                           "/v1/events?service=none" };

    api_fixture_begin(FIXTURE_READY);
    for (size_t i = 0; i < sizeof targets / sizeof targets[0]; i++) {
        assert_int_equal(call("GET", targets[i], NULL), 404);
        assert_string_equal(answer_text("status"), "not_found");
        assert_true(strlen(answer_text("message")) > 0);
        assert_non_null(json_look(answer, "fix"));
    }
    assert_int_equal(call("DELETE", "/v1/status", NULL), 405);
    assert_int_equal(call("POST", "/v1/status", NULL), 405);
    assert_string_equal(answer_text("message"), "this path wants GET, HEAD");
    assert_int_equal(call("GET", "/v1/services/app/arm", NULL), 405);
    assert_string_equal(answer_text("message"), "this path wants POST");
    assert_int_equal(call("DELETE", "/v1/members", NULL), 405);
    assert_string_equal(answer_text("message"), "this path wants GET, HEAD, POST");
    assert_int_equal(call("GET", "/v1/operations/x", NULL), 400);
    assert_int_equal(call("GET", "/v1/events?since=x", NULL), 400);
}

TEST(a_promotion_runs_to_its_end_and_leaves_a_report)
{
    char target[80];
    const struct json_t *operation;

    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(promote("{\"site\":\"site-b\",\"reason\":\"a drill\"}"), 202);
    assert_string_equal(answer_text("service"), "app");
    (void)snprintf(target, sizeof target, "/v1/operations/%d", (int)json_look_int(answer, "operation", 0));
    until(target, "state", "done");
    assert_string_equal(answer_text("kind"), "switchover"); /* its primary serves */
    assert_string_equal(answer_text("to"), "site-b");
    assert_string_equal(answer_text("reason"), "a drill");
    assert_string_equal(answer_text("certificate"), "AGENT");
    assert_says(answer_text("by"), "@c1"); /* who the kernel says it is */
    assert_true(json_look_bool(answer, "past_no_return"));
    assert_int_equal(json_look_int(answer, "new_epoch", 0), 2);
    (void)snprintf(target, sizeof target, "/v1/incidents/%d", (int)json_look_int(answer, "id", 0));
    assert_int_equal(call("GET", target, NULL), 200);
    operation = json_look(answer, "operation");
    assert_true(json_item_count(json_look(operation, "steps")) >= 6);
    assert_false(json_look_null(json_look(answer, "phases"), "writable_ms"));
    assert_true(json_item_count(json_look(answer, "lines")) > 3);
    assert_int_equal(json_look_int(answer, "number", 0), 1);
    assert_int_equal(json_look_int(answer, "lost_bytes", -1), 0);
    assert_true(json_look_int(answer, "closed_ms", -1) >= 0);
    assert_string_equal(answer_text("proof"), "its own coordinator had fenced it");
    assert_non_null(strstr(json_look_text(json_look(answer, "configuration"), "yaml"), "- name: app\n"));
    assert_string_equal(json_look_text(json_look(answer, "service"), "primary"), "site-b");
    (void)strncat(target, "?format=pdf", sizeof target - strlen(target) - 1);
    assert_int_equal(call("GET", target, NULL), 400);
    (void)snprintf(strchr(target, '?'), 20, "?format=signed");
    assert_int_equal(call("GET", target, NULL), 409); /* it has no certificate */
    assert_int_equal(call("GET", "/v1/incidents?service=app", NULL), 200);
    assert_int_equal(json_item_count(json_look(answer, "incidents")), 1);
}

TEST(a_gate_says_no_with_its_reason_and_the_exact_override)
{
    const struct json_t *gates;
    bool found = false;

    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(call("POST", "/v1/services/app/pause", NULL), 200);
    assert_int_equal(call("POST", "/v1/services/app/arm", NULL), 200);
    assert_says(answer_text("message"), "no failover starts before coordctl resume app");
    assert_int_equal(promote("{\"site\":\"site-b\"}"), 409);
    assert_string_equal(answer_text("status"), "refused");
    assert_string_equal(answer_text("fix"),
                        "to move without a switchover, which may lose the last writes of site-a: coordctl "
                        "promote site-b -s app --force=paused --reason \"WHY\"");
    gates = json_look(answer, "gates");
    for (size_t i = 0; i < json_item_count(gates); i++)
        if (strcmp(json_look_text(json_item(gates, i), "gate"), "paused") == 0) {
            found = true;
            assert_false(json_look_bool(json_item(gates, i), "passed"));
            assert_true(json_look_bool(json_item(gates, i), "override"));
        }
    assert_true(found);
    assert_int_equal(call("GET", "/v1/services/app", NULL), 200);
    assert_true(json_look_null(answer, "operation"));
}

TEST(an_override_is_typed_or_refused)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(call("POST", "/v1/services/app/pause", NULL), 200);
    assert_int_equal(promote("{\"site\":\"site-b\",\"force\":[\"paused\"]}"), 400);
    assert_int_equal(promote("{\"site\":\"site-b\",\"force\":[\"paused\"],\"reason\":\"x\",\"confirm\":\"ap\"}"), 400);
    assert_int_equal(promote("{\"site\":\"site-b\",\"force\":[\"pused\"],\"reason\":\"x\",\"confirm\":\"app\"}"), 400);
    assert_says(answer_text("message"), "paused");
    assert_int_equal(promote("{\"site\":\"site-b\",\"force\":[\"armed\"],\"reason\":\"x\",\"confirm\":\"app\"}"), 400);
    assert_int_equal(
        promote("{\"site\":\"site-b\",\"force\":[\"paused\"],\"reason\":\"x\",\"confirm\":\"app\",\"dry_run\":true}"),
        200);
    assert_true(json_look_null(answer, "operation"));
    assert_int_equal(promote("{\"site\":\"site-b\",\"force\":[\"paused\"],\"reason\":\"x\",\"confirm\":\"app\"}"), 202);
}

TEST(a_request_with_a_wrong_key_or_type_is_400_and_does_nothing)
{
    static const char *const bodies[] = { "",
                                          "[]",
                                          "{",
                                          "{\"site\":5}",
                                          "{\"sit\":\"site-b\"}",
                                          "{\"site\":\"site-b\",\"x\":1}",
                                          "{\"site\":\"site-b\",\"force\":\"paused\"}",
                                          "{\"site\":\"site-b\",\"site\":\"site-b\"}" };

    api_fixture_begin(FIXTURE_READY);
    for (size_t i = 0; i < sizeof bodies / sizeof bodies[0]; i++) {
        assert_int_equal(promote(bodies[i]), 400);
        assert_string_equal(answer_text("status"), "invalid");
    }
    assert_int_equal(call("POST", "/v1/services/app/switchover", "{\"site\":\"site-b\",\"force\":[\"gap\"]}"), 400);
    assert_int_equal(promote("{\"site\":\"site-c\"}"), 404);
    assert_int_equal(promote("{\"site\":\"site-a\"}"), 200);
    assert_string_equal(answer_text("message"), "it is the primary already");
    assert_int_equal(call("GET", "/v1/incidents", NULL), 200);
    assert_int_equal(json_item_count(json_look(answer, "incidents")), 0);
}

TEST(a_request_does_not_mean_something_else_than_it_says)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(call("POST", "/v1/services/app/promote?dry_run=1", "{\"site\":\"site-b\"}"), 400);
    assert_int_equal(call("POST", "/v1/services/app/pause?for_ms=60000", NULL), 400);
    assert_int_equal(call("POST", "/v1/members/b1/remove?dry_run=1", NULL), 400);
    assert_int_equal(call("POST", "/v1/services/app/pause", "{\"for_ms\":0}"), 400);
    assert_int_equal(call("GET", "/v1/events?follow=true", NULL), 400);
}

TEST(an_operation_that_is_none_is_said_to_be_none)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(
        call("POST", "/v1/operations/999/approve", "{\"fenced\":true,\"reason\":\"off\",\"confirm\":\"app\"}"), 404);
    assert_string_equal(answer_text("fix"), "coordctl incidents");
    assert_int_equal(call("POST", "/v1/operations/999/abort", NULL), 404);
    assert_int_equal(call("POST", "/v1/operations/abc/approve", NULL), 400);
    assert_says(answer_text("message"), "'abc' is no operation");
    assert_int_equal(call("POST", "/v1/services/app/resume", "{\"reason\":\"lost\"}"), 400); /* nobody would keep it */
}

TEST(a_proposed_operation_is_approved_or_aborted)
{
    char target[80];
    int id;

    api_fixture_begin(FIXTURE_PROPOSE);
    until("/v1/services/app", "health", "critical");
    for (int i = 0; i < 1000 && json_look_null(answer, "operation"); i++) {
        (void)usleep(10000);
        assert_int_equal(call("GET", "/v1/services/app", NULL), 200);
    }
    assert_string_equal(json_look_text(json_look(answer, "operation"), "state"), "proposed");
    id = (int)json_look_int(json_look(answer, "operation"), "id", 0);
    (void)snprintf(target, sizeof target, "coordctl approve %d", id);
    assert_ptr_equal(strstr(answer_text("way_out"), target), answer_text("way_out"));
    (void)snprintf(target, sizeof target, "/v1/operations/%d/approve", id);
    assert_int_equal(call("POST", target, "{\"reason\":\"seen\"}"), 200);
    (void)snprintf(target, sizeof target, "/v1/operations/%d", id);
    until(target, "state", "done");
    assert_string_equal(answer_text("by"), "automatic");
    (void)snprintf(target, sizeof target, "/v1/operations/%d/abort", id);
    assert_int_equal(call("POST", target, NULL), 409); /* it has ended */
    (void)snprintf(target, sizeof target, "/v1/operations/%d/explode", id);
    assert_int_equal(call("POST", target, NULL), 404);
}

TEST(a_word_for_a_fenced_primary_and_a_skip_are_typed)
{
    char base[80], target[120];

    api_fixture_begin(FIXTURE_STUCK);
    assert_int_equal(promote("{\"site\":\"site-b\",\"force\":[\"gap\"],\"reason\":\"no time\",\"confirm\":\"app\"}"),
                     202);
    (void)snprintf(base, sizeof base, "/v1/operations/%d", (int)json_look_int(answer, "operation", 0));
    assert_int_equal(call("GET", base, NULL), 200);
    (void)snprintf(target, sizeof target, "wait, or coordctl abort %s", strrchr(base, '/') + 1);
    assert_string_equal(answer_text("way_out"),
                        target); /* nobody needs to vouch for what the end of the lease proves */
    assert_says(answer_text("waits_for"), "site-a takes no more writes: by itself within ");
    assert_null(strstr(answer_text("waits_for"), "way out"));
    (void)snprintf(target, sizeof target, "%s/approve", base);
    assert_int_equal(call("POST", target, "{\"fenced\":true}"), 400);
    assert_int_equal(call("POST", target, "{\"fenced\":true,\"reason\":\"unplugged\",\"confirm\":\"other\"}"), 400);
    assert_int_equal(call("POST", target, "{\"step\":\"nothing\"}"), 409);
    (void)snprintf(target, sizeof target, "%s/retry", base);
    assert_int_equal(call("POST", target, "{\"step\":\"nothing\"}"), 409);
    assert_int_equal(call("POST", target, "{}"), 400);
    (void)snprintf(target, sizeof target, "%s/skip", base);
    assert_int_equal(call("POST", target, "{\"step\":\"nothing\",\"reason\":\"x\"}"), 409);
    assert_int_equal(call("POST", target, "{\"step\":\"dns\"}"), 400);
    assert_int_equal(call("POST", target, "{\"step\":\"fence\",\"reason\":\"x\"}"), 409); /* a safety step */
    (void)snprintf(target, sizeof target, "%s/abort", base);
    assert_int_equal(call("POST", target, "{\"reason\":\"x\"}"), 200);
    until(base, "state", "aborted"); /* before the proof nothing was severed: there is nothing to undo */
}

#define YAML_BODY(lag)                                                                                                 \
    "{\"file\":\"s.yaml\",\"yaml\":\"services:\\n  - name: app\\n    profile: metro\\n    mode: auto\\n    primary: "  \
    "site-a\\n"                                                                                                        \
    "    accept_vm_pause: true\\n    max_lag: " lag "\\n    objective: 1m\\n    sites:\\n"                             \
    "      - { site: site-a, address: 127.10.1.1, postgres: { host: 127.10.1.1 } }\\n"                                 \
    "      - { site: site-b, address: 127.10.2.1, postgres: { host: 127.10.2.1 } }\\n"                                 \
    "    takeover:\\n      - { step: dns, action: http }\\n"                                                           \
    "      - { step: verify, action: http, after: [ dns ] }\\n"                                                        \
    "    runbooks:\\n      - { runbook: restore, steps: [ { step: beside, action: http } ] }\\n\"%s}"

static char *yaml_body(const char *format, const char *more)
{
    static char body[4096];
    char *at = strstr(format, "%s");
    (void)snprintf(body, sizeof body, "%.*s%s%s", (int)(at - format), format, more, at + 2);
    return body;
}

TEST(a_node_without_a_leader_passes_no_dry_run)
{
    api_fixture_begin(FIXTURE_NO_LEADER);
    assert_int_equal(call("POST", "/v1/services/app/switchover", "{\"site\":\"site-b\",\"dry_run\":true}"), 503);
}

TEST(the_dry_run_of_a_switchover_asks_the_gates_of_a_switchover)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(call("POST", "/v1/config/apply", yaml_body(YAML_BODY("1MiB\\n    replication: sync"), "")), 200);
    assert_int_equal(call("POST", "/v1/services/app/switchover", "{\"site\":\"site-b\",\"dry_run\":true}"), 200);
    assert_int_equal(call("POST", "/v1/services/app/switchover", "{\"site\":\"site-b\"}"), 202);
}

/* The example alerts page when this gauge stays 1 for five minutes, and a restore or a drill's copy takes longer. */
TEST(a_runbook_is_no_move_for_the_metrics)
{
    api_fixture_begin(FIXTURE_STUCK);
    assert_int_equal(call("POST", "/v1/config/apply", yaml_body(YAML_BODY("1MiB"), "")), 200);
    assert_int_equal(call("POST", "/v1/services/app/runbooks/restore", "{\"site\":\"\"}"), 400);
    assert_int_equal(call("POST", "/v1/services/app/runbooks/restore", "{}"), 202);
    assert_int_equal(call("GET", "/metrics", NULL), 200);
    assert_says(raw, "coord_operation_active{service=\"app\"} 0\n");
}

TEST(a_services_file_is_compared_applied_and_shown)
{
    const struct json_t *change;
    int version;

    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(call("POST", "/v1/config/apply?dry_run=1", yaml_body(YAML_BODY("2MiB"), "")), 200);
    assert_false(json_look_bool(answer, "applied"));
    assert_int_equal(json_item_count(json_look(answer, "changes")), 1);
    change = json_item(json_look(answer, "changes"), 0);
    assert_string_equal(json_look_text(change, "path"), "services/app/max_lag");
    assert_string_equal(json_look_text(change, "old"), "1MiB");
    assert_string_equal(json_look_text(change, "new"), "2MiB");
    version = (int)json_look_int(answer, "version", 0);
    assert_int_equal(call("POST", "/v1/config/apply", yaml_body(YAML_BODY("2MiB"), ",\"base_version\":99")), 409);
    assert_int_equal(call("POST", "/v1/config/apply", yaml_body(YAML_BODY("2MiB"), ",\"base_version\":0")), 409);
    assert_int_equal(call("POST", "/v1/config/apply", yaml_body(YAML_BODY("2MiB"), ",\"base_version\":-1")), 400);
    assert_int_equal(call("POST", "/v1/config/apply", yaml_body(YAML_BODY("2MiB"), ",\"base_version\":1")), 200);
    assert_true(json_look_bool(answer, "applied"));
    assert_int_equal(json_look_int(answer, "version", 0), version + 1);
    assert_int_equal(call("POST", "/v1/config/apply", yaml_body(YAML_BODY("2MiB"), "")), 200);
    assert_false(json_look_bool(answer, "applied")); /* nothing to do */
    assert_int_equal(call("GET", "/v1/config", NULL), 200);
    assert_int_equal(json_look_int(answer, "version", 0), version + 1);
    assert_says(answer_text("yaml"), "    max_lag: 2MiB\n");
}

TEST(a_wrong_services_file_is_told_every_mistake_with_its_place)
{
    const struct json_t *errors;

    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(
        call("POST", "/v1/config/apply",
             "{\"file\":\"s.yaml\",\"yaml\":\"services:\\n  - name: App\\n    primry: x\\n    sites: 5\\n\"}"),
        400);
    errors = json_look(answer, "errors");
    assert_int_equal(json_item_count(errors), 4);
    assert_string_equal(json_look_text(json_item(errors, 0), "file"), "s.yaml");
    assert_int_equal(json_look_int(json_item(errors, 3), "line", 0), 4);
    assert_says(answer_text("message"), "s.yaml:3:5: error: unknown key 'primry'; did you mean 'primary'?\n");
    assert_int_equal(call("POST", "/v1/config/apply",
                          "{\"yaml\":\"services:\\n  - name: x\\n    primary: mars\\n    sites:\\n      - { site: "
                          "mars, postgres: { host: h } }\\n"
                          "      - { site: site-a, postgres: { host: g } }\\n\"}"),
                     400);
    assert_says(answer_text("message"), "the cluster has no site 'mars'");
    assert_int_equal(call("POST", "/v1/config/apply", "{}"), 400);
    assert_int_equal(call("GET", "/v1/config", NULL), 200);
    assert_int_equal(json_look_int(answer, "version", 0), 1);
}

TEST(without_a_leader_a_change_is_503_and_with_a_lost_one_504)
{
    api_fixture_begin(FIXTURE_NO_LEADER);
    assert_int_equal(call("POST", "/v1/services/app/pause", NULL), 503);
    assert_string_equal(answer_text("status"), "no_leader");
    assert_int_equal(promote("{\"site\":\"site-b\"}"), 503);
    assert_int_equal(promote("{\"site\":\"site-a\"}"), 503); /* the others may have moved the service meanwhile */
    assert_int_equal(call("POST", "/v1/config/apply", yaml_body(YAML_BODY("2MiB"), "")), 503);
    api_fixture_end();
    api_fixture_begin(FIXTURE_UNKNOWN);
    assert_int_equal(call("POST", "/v1/services/app/pause", NULL), 504);
    assert_string_equal(answer_text("status"), "unknown");
    assert_says(answer_text("fix"), "before you try again");
    assert_int_equal(call("POST", "/v1/config/apply", yaml_body(YAML_BODY("2MiB"), "")), 504);
}

TEST(a_change_through_a_follower_is_seen_in_the_next_look_at_it)
{
    api_fixture_begin(FIXTURE_LAGGING);
    assert_int_equal(call("POST", "/v1/services/app/pause", NULL), 200);
    assert_int_equal(call("GET", "/v1/services/app", NULL), 200);
    assert_true(json_look_bool(answer, "paused"));
    assert_int_equal(call("POST", "/v1/services/app/pause", "{\"reason\":\"once more\"}"), 200);
    assert_int_equal(call("GET", "/v1/services/app", NULL), 200);
    assert_says(raw, "once more");
    assert_int_equal(call("POST", "/v1/config/apply", yaml_body(YAML_BODY("2MiB"), "")), 200);
    assert_int_equal(call("GET", "/v1/config", NULL), 200);
    assert_int_equal(json_look_int(answer, "version", 0), 2);
}

struct following {
    char text[16384];
    size_t used;
    const char *needle;
};
static bool on_data(void *ctx, const char *data, size_t length)
{
    struct following *f = ctx;
    assert_true(f->used + length < sizeof f->text);
    memcpy(f->text + f->used, data, length);
    f->used += length;
    f->text[f->used] = '\0';
    return strstr(f->text, f->needle) == NULL;
}

TEST(events_are_listed_since_a_number_and_followed_as_they_happen)
{
    struct following f = { .needle = "app paused by" };
    struct http_call_request request = {
        .socket_path = fixture.socket_path, .method = "GET", .timeout_ms = 20000, .on_data = on_data, .ctx = &f
    };
    struct http_call_answer got;
    struct error err = ERROR_NONE;
    char target[80];
    int next;

    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(call("GET", "/v1/events", NULL), 200);
    assert_true(json_item_count(json_look(answer, "events")) > 5);
    next = (int)json_look_int(answer, "next", 0);
    (void)snprintf(target, sizeof target, "/v1/events?since=%d&service=app&follow=1", next);
    request.target = target;
    if (fork() == 0) { /* somebody else does something while we follow */
        (void)usleep(100000);
        _exit(call("POST", "/v1/services/app/pause", NULL) == 200 ? 0 : 1);
    }
    assert_int_equal(http_call(&request, &got, &err), STATUS_OK);
    http_call_answer_free(&got);
    assert_non_null(strstr(f.text, "\"event\":\"service\""));
    assert_null(strstr(f.text, "cluster of 3 nodes")); /* from before */
    (void)snprintf(target, sizeof target, "/v1/events?since=%d", next);
    assert_int_equal(call("GET", target, NULL), 200);
    assert_true(json_item_count(json_look(answer, "events")) >= 1);
    assert_int_equal(json_look_int(json_item(json_look(answer, "events"), 0), "number", 0), next + 1);
    assert_int_equal(call("GET", "/v1/events?since=9223372036854775807", NULL), 200); /* the last number there is */
    assert_int_equal(json_item_count(json_look(answer, "events")), 0);
    assert_int_equal(call("GET", "/v1/events?since=9223372036854775808", NULL), 400);
    assert_int_equal(waitpid_any(), 0);
}

TEST(a_stream_of_events_does_not_keep_the_process_from_ending)
{
    struct following f = { .needle = "cluster of 3 nodes" };

    api_fixture_begin(FIXTURE_READY);
    {
        struct http_call_request request = { .socket_path = fixture.socket_path,
                                             .method = "GET",
                                             .target = "/v1/events?follow=1",
                                             .timeout_ms = 20000,
                                             .on_data = on_data,
                                             .ctx = &f };
        struct http_call_answer got;
        struct error err = ERROR_NONE;
        f.needle = "this never comes";
        if (fork() == 0) { /* the follower: it is cut off by the end of the server */
            enum status status = http_call(&request, &got, &err);
            http_call_answer_free(&got);
            _exit(status == STATUS_UNKNOWN ? 0 : 1);
        }
    }
    (void)usleep(200000);
    api_fixture_end();
    assert_int_equal(waitpid_any(), 0);
}

TEST(an_empty_cluster_says_what_to_do)
{
    api_fixture_begin(FIXTURE_EMPTY);
    assert_int_equal(call("GET", "/v1/status", NULL), 200);
    assert_int_equal(json_item_count(json_look(answer, "services")), 0);
    assert_int_equal(call("GET", "/v1/config", NULL), 200);
    assert_string_equal(answer_text("yaml"), "services: []\n");
    assert_int_equal(json_look_int(answer, "version", -1), 0);
}

TEST(why_tells_the_gates_and_what_happened)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(call("POST", "/v1/services/app/pause", NULL), 200);
    assert_int_equal(call("GET", "/v1/services/app/why", NULL), 200);
    assert_string_equal(answer_text("target"), "site-b");
    assert_string_equal(answer_text("way_out"), "when the work that needed the pause is done, coordctl resume app");
    assert_says(answer_text("summary"), "it is paused by ");
    assert_true(json_item_count(json_look(answer, "gates")) > 5);
    assert_true(json_item_count(json_look(answer, "lines")) > 5);
}

TEST(the_way_back_to_an_old_primary_says_what_is_lost)
{
    char target[80];

    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(promote("{\"site\":\"site-b\"}"), 202);
    (void)snprintf(target, sizeof target, "/v1/operations/%d", (int)json_look_int(answer, "operation", 0));
    until(target, "state", "done");
    assert_int_equal(promote("{\"site\":\"site-a\"}"), 409);
    assert_says(answer_text("fix"), "(all that was written since site-a was the primary is lost): coordctl promote "
                                    "site-a -s app --force=standby");
    assert_int_equal(promote("{\"site\":\"site-a\",\"force\":[\"standby\",\"ready\"],\"reason\":\"x\","
                             "\"confirm\":\"app\"}"),
                     202);
    (void)snprintf(target, sizeof target, "/v1/operations/%d", (int)json_look_int(answer, "operation", 0));
    until(target, "state", "done");
    (void)snprintf(target, sizeof target, "/v1/incidents/%d", (int)json_look_int(answer, "id", 0));
    assert_int_equal(call("GET", target, NULL), 200);
    assert_true(json_look_null(answer, "lost_bytes"));
    assert_string_equal(json_item_text(json_look(json_look(answer, "operation"), "overrides"), 0), "standby");
}

TEST(a_drills_number_is_not_taken_for_an_operation_that_is_gone)
{
    char target[80];

    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(call("POST", "/v1/services/app/drill", "{\"mode\":\"switchover\"}"), 200);
    (void)snprintf(target, sizeof target, "/v1/operations/%d/abort", (int)json_look_int(answer, "id", 0));
    assert_int_equal(call("POST", target, NULL), 404);
    assert_string_equal(answer_text("fix"),
                        "coordctl incidents lists the operations; coordctl drill stop app ends the drill");
    assert_int_equal(call("POST", "/v1/services/app/drill/stop", NULL), 200);
    assert_int_equal(call("POST", target, NULL), 404);
    assert_says(answer_text("message"), "is a drill of app, not an operation");
    assert_string_equal(answer_text("fix"), "coordctl incidents lists the operations");
}

TEST(a_follower_that_lacks_the_drill_says_so)
{
    api_fixture_begin(FIXTURE_BEHIND);
    assert_int_equal(call("POST", "/v1/services/app/drill", "{\"mode\":\"switchover\"}"), 504);
    assert_says(answer_text("message"), "the cluster has accepted the command, but this node");
    assert_int_equal(call("POST", "/v1/services/app/drill/check", NULL), 504);
}

TEST(before_the_first_lease_no_gate_speaks_of_a_failover)
{
    api_fixture_begin(FIXTURE_EMPTY);
    assert_int_equal(call("POST", "/v1/config/apply", yaml_body(YAML_BODY("2MiB"), "")), 200);
    assert_int_equal(call("GET", "/v1/services/app/why", NULL), 200);
    assert_says(answer_text("summary"), "not guarded yet: site-a ");
    assert_int_equal(json_item_count(json_look(answer, "gates")), 0);
    assert_int_equal(call("GET", "/v1/services/app/plan", NULL), 409);
}
