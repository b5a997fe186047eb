/* Who may do what, over the port: by the client's certificate, and without one. */
#include "api_fixture.h"
#include "io/http_call.h"
#include "tls_fixture.h"

#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static struct error err;

/* The HTTP code, or 0 with `err` when no answer came. `name` NULL: over the socket. */
static int call_as(const char *name, const char *method, const char *target, const char *body)
{
    struct tls_context *tls = NULL;
    struct http_call_request request = {
        .socket_path = fixture.socket_path, .method = method, .target = target, .body = body, .timeout_ms = 20000
    };
    struct http_call_answer got;
    enum status status;

    if (name != NULL) {
        tls = tls_fixture_context(name, strcmp(name, "stranger") == 0 ? "other" : "ca");
        request.server = fixture.server;
        request.tls = tls;
    }
    err = ERROR_NONE;
    status = http_call(&request, &got, &err);
    keep_answer(got.body);
    if (status != STATUS_OK)
        got.code = 0;
    http_call_answer_free(&got);
    tls_context_destroy(tls);
    return got.code;
}

/* The number behind a line of the metrics that begins like this. */
static int metric(const char *line)
{
    const char *at;

    assert_int_equal(call_as(NULL, "GET", "/metrics", NULL), 200);
    at = strstr(raw, line);
    assert_non_null(at);
    return atoi(at + strlen(line));
}

static int open_all(void **state)
{
    (void)state;
    (void)tls_fixture_open();
    tls_fixture_authority("ca");
    tls_fixture_authority("other");
    tls_fixture_issue("node", "ca", "coord:node:3", 0, 0);
    tls_fixture_issue("b1", "ca", "coord:node:2", 0, 0);
    tls_fixture_issue("removed", "ca", "coord:node:9", 0, 0);
    tls_fixture_issue("alice", "ca", "coord:operator:alice", 0, 0);
    tls_fixture_issue("bob", "ca", "coord:viewer:bob", 0, 0);
    tls_fixture_issue("late", "ca", "coord:operator:late", -2 * DAY_S, -DAY_S);
    tls_fixture_issue("stranger", "other", "coord:operator:stranger", 0, 0);
    return 0;
}

AROUND_ALL_TESTS(open_all, tls_fixture_teardown);
AROUND_EACH_TEST(NULL, api_fixture_teardown);

TEST(an_operator_commands_and_the_log_knows_the_name)
{
    api_fixture_begin_port(FIXTURE_READY, "node");
    assert_int_equal(call_as("alice", "GET", "/v1/status", NULL), 200);
    assert_int_equal(call_as("alice", "POST", "/v1/services/app/pause", NULL), 200);
    assert_int_equal(call_as("alice", "GET", "/v1/services/app/why", NULL), 200);
    assert_says(raw, "paused by alice via c1");
    assert_int_equal(call_as(NULL, "POST", "/v1/services/app/resume", NULL), 200);
    assert_int_equal(call_as(NULL, "GET", "/v1/services/app/why", NULL), 200);
    assert_says(raw, "@c1\""); /* the local user, as ever */
    assert_int_equal(metric("coord_api_refused_total{what=\"request\"} "), 0);
    assert_int_equal(metric("coord_api_refused_total{what=\"connection\"} "), 0);
}

TEST(a_viewer_and_a_node_look_and_change_nothing)
{
    static const char *const posts[] = { "/v1/services/app/pause", "/v1/services/app/promote", "/v1/config/apply",
                                         "/v1/operations/1/abort", "/v1/services/none/arm",    "/v1/members" };

    api_fixture_begin_port(FIXTURE_READY, "node");
    assert_int_equal(call_as("bob", "GET", "/v1/status", NULL), 200);
    assert_int_equal(call_as("bob", "GET", "/v1/config", NULL), 200);
    assert_int_equal(call_as("bob", "GET", "/metrics", NULL), 200);
    assert_int_equal(call_as("node", "GET", "/v1/status", NULL), 200);
    for (size_t i = 0; i < sizeof posts / sizeof posts[0]; i++) {
        assert_int_equal(call_as("bob", "POST", posts[i], "{}"), 403);
        assert_string_equal(answer_text("status"), "refused");
        assert_string_equal(answer_text("message"), "viewer bob may look, and change nothing");
        assert_says(answer_text("fix"), "--role operator");
        assert_int_equal(call_as("node", "POST", posts[i], "{}"), 403);
        assert_string_equal(answer_text("message"), "node 3 may look, and change nothing");
    }
    assert_int_equal(call_as("bob", "DELETE", "/v1/status", NULL), 405);
    assert_int_equal(call_as("removed", "GET", "/v1/status", NULL), 403);
    assert_string_equal(answer_text("message"), "node 9 is no member of this cluster");
    assert_int_equal(call_as("removed", "GET", "/healthz", NULL), 200);
    assert_int_equal(metric("coord_api_refused_total{what=\"request\"} "), 13);
    assert_int_equal(call_as(NULL, "GET", "/v1/services/app", NULL), 200);
    assert_false(json_look_bool(answer, "paused"));
}

static bool remove_b1_and_pause(void *ctx, const char *data, size_t length)
{
    bool *done = ctx;

    assert_null(memmem(data, length, "paused by", 9));
    if (!*done) {
        assert_int_equal(call("POST", "/v1/members/b1/remove", NULL), 200);
        assert_int_equal(call("POST", "/v1/services/app/pause", NULL), 200);
    }
    *done = true;
    return true;
}

TEST(a_node_that_is_removed_follows_the_events_no_longer)
{
    bool done = false;
    struct tls_context *tls = tls_fixture_context("b1", "ca");
    struct http_call_request request = { .server = fixture.server,
                                         .tls = tls,
                                         .method = "GET",
                                         .target = "/v1/events?follow=1",
                                         .timeout_ms = 20000,
                                         .on_data = remove_b1_and_pause,
                                         .ctx = &done };
    struct http_call_answer got;

    api_fixture_begin_port(FIXTURE_READY, "node");
    assert_int_equal(http_call(&request, &got, &err), STATUS_OK);
    assert_true(done);
    http_call_answer_free(&got);
    tls_context_destroy(tls);
}

TEST(a_certificate_that_is_not_valid_here_is_refused_and_counted)
{
    api_fixture_begin_port(FIXTURE_READY, "node");
    assert_int_equal(call_as("late", "GET", "/healthz", NULL), 0); /* a bad certificate is not the same as none */
    assert_int_equal(err.status, STATUS_REFUSED);
    assert_non_null(strstr(err.text, "the peer refuses the connection: certificate expired"));
    assert_int_equal(metric("coord_api_refused_total{what=\"connection\"} "), 1);
    assert_int_equal(call_as("stranger", "GET", "/healthz", NULL), 0);
    assert_int_equal(err.status, STATUS_REFUSED); /* it does not know this node either */
    assert_int_equal(metric("coord_api_refused_total{what=\"connection\"} "), 2);
}

TEST(who_poses_as_a_node_is_refused_by_the_client)
{
    api_fixture_begin_port(FIXTURE_READY, "alice");
    assert_int_equal(call_as("bob", "POST", "/v1/services/app/pause", NULL), 0);
    assert_int_equal(err.status, STATUS_REFUSED);
    assert_non_null(strstr(err.text, "its certificate is that of operator alice, not of a node"));
}

/* One request over TCP by curl, which shows no certificate; returns the HTTP code that it prints. */
static int curl(const char *scheme, const char *target, const char *option)
{
    char command[512];
    int code = -1;
    FILE *out;

    (void)snprintf(command, sizeof command, "curl -s -k -o /dev/null -w '%%{http_code}' %s '%s://%s%s'", option, scheme,
                   fixture.server, target);
    out = popen(command, "re"); /* constant text and our own port */
    assert_non_null(out);
    assert_int_equal(fscanf(out, "%d", &code), 1);
    (void)pclose(out);
    return code;
}

static void expect_without_a_role(const char *scheme)
{
    assert_int_equal(curl(scheme, "/healthz", ""), 200);
    assert_int_equal(curl(scheme, "/healthz", "-I"), 200);
    assert_int_equal(curl(scheme, "/metrics", ""), 403); /* it names services and sites */
    assert_int_equal(curl(scheme, "/v1/services/app/sites/site-a/primary", ""), 200);
    assert_int_equal(curl(scheme, "/v1/services/app/sites/site-b/primary", ""), 503);
    assert_int_equal(curl(scheme, "/v1/services/app/sites/site-a/primary", "-X POST"), 405);
    assert_int_equal(curl(scheme, "/v1/services/app/sites/site-a", ""), 404);
    assert_int_equal(curl(scheme, "/v1/services/app", ""), 403);
    assert_int_equal(curl(scheme, "/v1/status", ""), 403);
    assert_int_equal(curl(scheme, "/v1/events?follow=1", ""), 403);
    assert_int_equal(curl(scheme, "/v1/services/app/pause", "-X POST"), 403);
    assert_int_equal(metric("coord_api_refused_total{what=\"request\"} "), 5);
}

TEST(without_a_certificate_only_health_is_told)
{
    api_fixture_begin_port(FIXTURE_READY, "node");
    expect_without_a_role("https");
    assert_int_equal(curl("https", "/healthz", "--tls-max 1.2"), 0);
    assert_int_equal(curl("http", "/healthz", ""), 0); /* not in the open */
    assert_int_equal(metric("coord_api_refused_total{what=\"connection\"} "), 2);
}

TEST(in_the_open_only_health_is_told)
{
    api_fixture_begin_port(FIXTURE_READY, NULL);
    expect_without_a_role("http");
}

/* Somebody has widened the socket's mode: the kernel still says who asks. */
TEST(a_local_user_outside_the_group_commands_nothing)
{
    pid_t pid;
    int status = -1;

    if (geteuid() != 0)
        skip();
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(chmod(fixture.directory, 0755), 0);
    assert_int_equal(chmod(fixture.socket_path, 0666), 0);
    pid = fork();
    if (pid == 0) {
        bool good = setgid(65534) == 0 && setuid(65534) == 0 && call_as(NULL, "GET", "/healthz", NULL) == 200 &&
                    call_as(NULL, "GET", "/v1/status", NULL) == 403 &&
                    strstr(answer_text("message"), "nobody may not command this node") != NULL &&
                    call_as(NULL, "POST", "/v1/services/app/pause", NULL) == 403;
        _exit(good ? 0 : 1);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}
