/* A services file that names other places for servers that answer: over a real socket and the real core. */
#include "api_fixture.h"

AROUND_EACH_TEST(NULL, api_fixture_teardown);

/* A service like the fixture's; `host` is the fourth number of its addresses. */
#define SERVICE(name, lag, host, port)                                                                                 \
    "  - name: " name "\\n    profile: metro\\n    mode: auto\\n    primary: site-a\\n"                                \
    "    accept_vm_pause: true\\n    max_lag: " lag "\\n    objective: 1m\\n    sites:\\n"                             \
    "      - { site: site-a, address: 127.10.1.1, postgres: { host: 127.10.1." host ", port: " port " } }\\n"          \
    "      - { site: site-b, address: 127.10.2.1, postgres: { host: 127.10.2." host " } }\\n"

static int send(const char *target, const char *services, const char *more)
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
    return send(target, SERVICE("app", "1MiB", "1", "5433"), more);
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
        send("/v1/config/apply", SERVICE("one", "1MiB", "8", "5432") SERVICE("two", "1MiB", "9", "5432"), ""), 409);
    assert_says(answer_text("message"), "nothing was applied: service app: it is in use");
    expect_version(1);
    assert_int_equal(send("/v1/config/apply?dry_run=1", SERVICE("one", "1MiB", "8", "5432"), ""), 200);
    assert_says(answer_text("refused"), "service app: it is in use");
    assert_int_equal(send("/v1/config/apply",
                          SERVICE("one", "1MiB", "8", "5432") SERVICE("app", "2MiB", "1", "5432")
                              SERVICE("two", "1MiB", "9", "5432"),
                          ""),
                     200);
    assert_int_equal(json_look_int(answer, "version", 0), 4); /* an entry for each */
    assert_int_equal(
        send("/v1/config/apply", SERVICE("app", "2MiB", "1", "5432") SERVICE("two", "3MiB", "9", "5432"), ""), 200);
    assert_int_equal(json_look_int(answer, "version", 0), 6); /* one removed, one changed, and `app` left alone */
}

TEST(a_dry_run_that_is_misspelt_applies_nothing)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(send("/v1/config/apply?dry_run=true", SERVICE("app", "2MiB", "1", "5432"), ""), 400);
    assert_int_equal(send("/v1/config/apply?dryRun=1", SERVICE("app", "2MiB", "1", "5432"), ""), 400);
    expect_version(1);
    assert_int_equal(send("/v1/config/apply?dry_run=0", SERVICE("app", "2MiB", "1", "5432"), ""), 200);
    expect_version(2);
}

TEST(who_was_faster_is_named_and_how_far_it_went)
{
    api_fixture_begin(FIXTURE_CONTENDED);
    assert_int_equal(
        send("/v1/config/apply", SERVICE("app", "2MiB", "1", "5432") SERVICE("two", "1MiB", "9", "5432"), ""), 409);
    assert_string_equal(json_look_text(answer, "message"),
                        "service two was changed meanwhile, by bob in version 3; 1 of 2 services were applied before");
    assert_says(answer_text("fix"), "coordctl diff");
}

TEST(a_node_without_a_leader_cannot_say_that_nothing_differs)
{
    struct json_t *body = json_make_object();
    char *same;

    api_fixture_begin(FIXTURE_NO_LEADER);
    assert_int_equal(call("GET", "/v1/config", NULL), 200);
    json_put_text(body, "yaml", answer_text("yaml"));
    same = json_print(body);
    assert_int_equal(call("POST", "/v1/config/apply?dry_run=1", same), 200);
    assert_int_equal(call("POST", "/v1/config/apply", same), 503);
    assert_says(answer_text("message"), "the file matches this node's copy of the configuration");
    free(same);
    json_free(body);
}

TEST(a_node_that_is_behind_applies_no_file)
{
    api_fixture_begin(FIXTURE_BEHIND);
    assert_int_equal(send("/v1/config/apply?dry_run=1", SERVICE("app", "2MiB", "1", "5432"), ""), 200);
    assert_int_equal(send("/v1/config/apply", SERVICE("app", "2MiB", "1", "5432"), ""), 503);
    assert_says(answer_text("message"), "this node is behind the leader");
}

TEST(a_lost_leader_does_not_hide_how_far_it_went)
{
    api_fixture_begin(FIXTURE_HALFWAY);
    assert_int_equal(
        send("/v1/config/apply", SERVICE("app", "2MiB", "1", "5432") SERVICE("two", "1MiB", "9", "5432"), ""), 504);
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
