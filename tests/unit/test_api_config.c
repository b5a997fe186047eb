/* A services file that names other places for servers that answer: over a real socket and the real core. */
#include "api_fixture.h"

#include "io/http_call.h"

#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

AROUND_EACH_TEST(NULL, api_fixture_teardown);

/* A service like the fixture's; `host` is the fourth number of its addresses. */
#define SERVICE(name, lag, host, port)                                                                                 \
    "  - name: " name "\\n    profile: metro\\n    mode: auto\\n    primary: site-a\\n"                                \
    "    accept_vm_pause: true\\n    max_lag: " lag "\\n    objective: 1m\\n    sites:\\n"                             \
    "      - { site: site-a, address: 127.10.1.1, postgres: { host: 127.10.1." host ", port: " port " } }\\n"          \
    "      - { site: site-b, address: 127.10.2.1, postgres: { host: 127.10.2." host " } }\\n"

static int send_file(const char *target, const char *services, const char *more)
{
    char body[2048];
    int code;

    (void)snprintf(body, sizeof body, "{\"yaml\":\"services:\\n%s\"%s}", services, more);
    code = call("POST", target, body);
    assert_non_null(answer);
    return code;
}

/* The fixture's service with another port for site-a's server. */
static int apply(const char *target, const char *more)
{
    return send_file(target, SERVICE("app", "1MiB", "1", "5433"), more);
}

static void expect_version(int64_t version)
{
    assert_int_equal(call("GET", "/v1/config", NULL), 200);
    assert_int_equal(json_look_int(answer, "version", 0), version);
}

TEST(a_file_is_applied_whole_or_not_at_all)
{
    api_fixture_begin(FIXTURE_READY);
    /* `app` is missing, and it is in use. */
    assert_int_equal(
        send_file("/v1/config/apply", SERVICE("one", "1MiB", "8", "5432") SERVICE("two", "1MiB", "9", "5432"), ""),
        409);
    assert_says(answer_text("message"), "nothing was applied: service app: it is in use");
    expect_version(1);
    assert_int_equal(send_file("/v1/config/apply?dry_run=1", SERVICE("one", "1MiB", "8", "5432"), ""), 200);
    assert_says(answer_text("refused"), "service app: it is in use");
    assert_int_equal(send_file("/v1/config/apply",
                               SERVICE("one", "1MiB", "8", "5432") SERVICE("app", "2MiB", "1", "5432")
                                   SERVICE("two", "1MiB", "9", "5432"),
                               ""),
                     200);
    assert_int_equal(json_look_int(answer, "version", 0), 4); /* an entry for each */
    assert_int_equal(
        send_file("/v1/config/apply", SERVICE("app", "2MiB", "1", "5432") SERVICE("two", "3MiB", "9", "5432"), ""),
        200);
    assert_int_equal(json_look_int(answer, "version", 0), 6); /* one removed, one changed, and `app` left alone */
}

/* Called for the stream's first line, and then for each later one: until `two` is paused. */
static bool remove_and_add_two(void *ctx, const char *data, size_t length)
{
    bool *done = ctx;

    if (!*done) {
        *done = true;
        assert_int_equal(send_file("/v1/config/apply", SERVICE("app", "1MiB", "1", "5432"), ""), 200);
        assert_int_equal(
            send_file("/v1/config/apply", SERVICE("app", "1MiB", "1", "5432") SERVICE("two", "1MiB", "9", "5432"), ""),
            200);
        assert_int_equal(call("POST", "/v1/services/two/pause", NULL), 200);
    }
    return memmem(data, length, "two paused", 10) == NULL;
}

TEST(a_stream_of_events_follows_its_service_by_name)
{
    bool done = false;
    struct http_call_request request = { .method = "GET",
                                         .target = "/v1/events?service=two&follow=1",
                                         .timeout_ms = 20000,
                                         .on_data = remove_and_add_two,
                                         .ctx = &done };
    struct http_call_answer got;

    api_fixture_begin(FIXTURE_READY);
    request.socket_path = fixture.socket_path;
    assert_int_equal(
        send_file("/v1/config/apply", SERVICE("app", "1MiB", "1", "5432") SERVICE("two", "1MiB", "9", "5432"), ""),
        200);
    (void)alarm(60); /* a stream that has begun has no timeout */
    assert_int_equal(http_call(&request, &got, &(struct error){ 0 }), STATUS_OK);
    (void)alarm(0);
    http_call_answer_free(&got);
}

TEST(a_dry_run_that_is_misspelt_applies_nothing)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(send_file("/v1/config/apply?dry_run=true", SERVICE("app", "2MiB", "1", "5432"), ""), 400);
    assert_int_equal(send_file("/v1/config/apply?dryRun=1", SERVICE("app", "2MiB", "1", "5432"), ""), 400);
    expect_version(1);
    assert_int_equal(send_file("/v1/config/apply?dry_run=0", SERVICE("app", "2MiB", "1", "5432"), ""), 200);
    expect_version(2);
}

TEST(who_was_faster_is_named_and_how_far_it_went)
{
    api_fixture_begin(FIXTURE_CONTENDED);
    assert_int_equal(
        send_file("/v1/config/apply", SERVICE("app", "2MiB", "1", "5432") SERVICE("two", "1MiB", "9", "5432"), ""),
        409);
    assert_string_equal(json_look_text(answer, "message"),
                        "service two was changed meanwhile, by bob in version 3; 1 of 2 services were applied before");
    assert_says(answer_text("fix"), "coordctl diff");
}

TEST(a_node_without_a_leader_applies_no_file)
{
    struct json_t *body = json_make_object();
    char *same;

    api_fixture_begin(FIXTURE_NO_LEADER);
    assert_int_equal(call("GET", "/v1/config", NULL), 200);
    json_put_text(body, "yaml", answer_text("yaml"));
    same = json_print(body);
    assert_int_equal(call("POST", "/v1/config/apply?dry_run=1", same), 200);
    assert_says(answer_text("refused"), "this node knows no leader");
    assert_int_equal(call("POST", "/v1/config/apply", same), 503);
    assert_says(answer_text("message"), "its copy of the configuration may be old");
    assert_int_equal(send_file("/v1/config/apply", SERVICE("app", "2MiB", "1", "5432"), ""), 503);
    assert_says(answer_text("message"), "its copy of the configuration may be old");
    free(same);
    json_free(body);
}

TEST(a_node_that_is_behind_applies_no_file)
{
    api_fixture_begin(FIXTURE_BEHIND);
    assert_int_equal(send_file("/v1/config/apply?dry_run=1", SERVICE("app", "2MiB", "1", "5432"), ""), 200);
    assert_says(answer_text("refused"), "this node is behind the leader");
    assert_int_equal(send_file("/v1/config/apply", SERVICE("app", "2MiB", "1", "5432"), ""), 503);
    assert_says(answer_text("message"), "this node is behind the leader");
}

TEST(a_lost_leader_does_not_hide_how_far_it_went)
{
    api_fixture_begin(FIXTURE_HALFWAY);
    assert_int_equal(
        send_file("/v1/config/apply", SERVICE("app", "2MiB", "1", "5432") SERVICE("two", "1MiB", "9", "5432"), ""),
        504);
    assert_string_equal(json_look_text(answer, "message"),
                        "contact with the leader was lost at service two; 1 of 2 services were applied before");
}

TEST(a_server_that_does_not_answer_at_its_new_place_keeps_the_old_one)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(apply("/v1/config/apply?dry_run=1", ""), 200);
    assert_int_equal(apply("/v1/config/apply", ""), 409);
    assert_string_equal(json_look_text(answer, "message"),
                        "nothing was applied: app: PostgreSQL of site-a answers now, and not as this file says "
                        "(127.10.1.1 port 5433, tried by a1): Connection refused");
    assert_says(answer_text("fix"), "--force=address");
    assert_int_equal(apply("/v1/config/apply", ",\"force\":\"paused\""), 400);
    assert_int_equal(apply("/v1/config/apply", ",\"base_version\":1,\"force\":\"address\""), 200);
    assert_true(json_look_bool(answer, "applied"));
}

TEST(a_login_that_fails_hides_no_second_primary)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(
        send_file("/v1/config/apply",
                  SERVICE("app", "1MiB", "1",
                          "5433") "  - { name: shop, profile: metro, mode: shadow, primary: site-b, sites: [ "
                                  "{ site: site-a, postgres: { host: 127.10.1.2 } }, { site: site-b, postgres: { host: "
                                  "127.10.2.2 } } ] }\\n",
                  ""),
        409);
    assert_says(answer_text("message"), "shop: this file says primary: site-b");
}

#define AT_ONCE 20

static void ask(int fd, const char *request)
{
    assert_int_equal(write(fd, request, strlen(request)), strlen(request));
}

static int code_from(int fd)
{
    char text[4096] = "";

    assert_true(read(fd, text, sizeof text - 1) > 0);
    return atoi(text + strlen("HTTP/1.1 "));
}

/* Leaves the node stopped. When it goes on, it finds all these requests in one turn of its loop. */
static void send_at_once(int fds[AT_ONCE])
{
    struct sockaddr_un to = { .sun_family = AF_UNIX };

    strcpy(to.sun_path, fixture.socket_path);
    for (unsigned i = 0; i < AT_ONCE; i++) {
        fds[i] = socket(AF_UNIX, SOCK_STREAM, 0);
        assert_int_equal(connect(fds[i], (struct sockaddr *)&to, sizeof to), 0);
        ask(fds[i], "GET /healthz HTTP/1.1\r\nHost: h\r\n\r\n");
        assert_int_equal(code_from(fds[i]), 200);
    }
    assert_int_equal(kill(fixture.pid, SIGSTOP), 0);
    assert_int_equal(waitpid(fixture.pid, NULL, WUNTRACED), fixture.pid);
    for (unsigned i = 0; i < AT_ONCE; i++)
        ask(fds[i], "POST /v1/config/apply?dry_run=1 HTTP/1.1\r\nHost: h\r\nContent-Length: 23\r\n\r\n"
                    "{\"yaml\":\"services: []\"}");
}

TEST(files_that_come_at_once_are_read_in_turn_and_only_so_many_wait)
{
    int fds[AT_ONCE], read_count = 0;

    api_fixture_begin(FIXTURE_READY);
    send_at_once(fds);
    assert_int_equal(kill(fixture.pid, SIGCONT), 0);
    for (unsigned i = 0; i < AT_ONCE; i++) {
        int code = code_from(fds[i]);

        assert_true(code == 200 || code == 429);
        read_count += code == 200;
        (void)close(fds[i]);
    }
    assert_int_equal(read_count, 16);
}

TEST(a_node_that_ends_while_files_wait_leaves_nothing_behind)
{
    int fds[AT_ONCE];

    api_fixture_begin(FIXTURE_READY);
    send_at_once(fds);
    assert_true(kill(fixture.pid, SIGTERM) == 0 && kill(fixture.pid, SIGCONT) == 0);
    assert_int_equal(waitid(P_PID, (id_t)fixture.pid, &(siginfo_t){ 0 }, WEXITED | WNOWAIT), 0);
    api_fixture_end();
    for (unsigned i = 0; i < AT_ONCE; i++)
        (void)close(fds[i]);
}
