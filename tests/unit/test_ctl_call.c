/* How long coordctl repeats a request. The node and the clock are the test's own, so no time passes. */
#include "base/text.h"
#include "ctl/ctl.h"
#include "ctl/ctl_page.h"
#include "io/http_call.h"
#include "tests/test.h"

#define SECOND_US INT64_C(1000000)

static int64_t now_us, leader_us; /* the latter: from when on there is a leader again */
static unsigned asked;
static const char *operation;  /* the answer to the next GET; after it the node is gone, unless it is a not_found */
static const char *afterwards; /* or it gives this answer, once, before it is gone */
static bool frozen;            /* the node is cut off: it gives that answer again and again */
static bool repeats;           /* it has a leader, and gives that answer again and again */
static const char *second;     /* the answer to each POST after the first; NULL: see leader_us */

int64_t __wrap_clock_now_us(void);
int __wrap_usleep(unsigned span_us);
enum status __wrap_ctl_request(const struct ctl *ctl, struct http_call_request *request,
                               struct http_call_answer *answer, struct error *err);

int64_t __wrap_clock_now_us(void)
{
    return now_us;
}

int __wrap_usleep(unsigned span_us)
{
    now_us += span_us;
    return 0;
}

/* The first request takes 10 s, and the leader is lost at its end. */
enum status __wrap_ctl_request(const struct ctl *ctl, struct http_call_request *request,
                               struct http_call_answer *answer, struct error *err)
{
    const char *body = asked == 0           ? "{\"status\": \"unknown\", \"message\": \"1 of 2 were applied\"}"
                       : second != NULL     ? second
                       : now_us < leader_us ? "{\"status\": \"no_leader\"}"
                                            : "{\"id\": 7}";

    (void)ctl;
    *answer = (struct http_call_answer){ .code = 0 };
    if (frozen && strcmp(request->target, "/healthz") == 0) {
        *answer = (struct http_call_answer){ 503, strdup(""), 0 };
        return STATUS_OK;
    }
    if (request->body == NULL && operation == NULL)
        return error_set(err, STATUS_UNREACHABLE, "it takes no connection");
    if (request->body == NULL) {
        *answer = (struct http_call_answer){ strstr(operation, "not_found") != NULL ? 404 : 200, strdup(operation),
                                             strlen(operation) };
        operation = answer->code == 404 || frozen || repeats ? operation : afterwards;
        afterwards = NULL;
        return STATUS_OK;
    }
    if (asked++ == 0)
        now_us += 10 * SECOND_US;
    *answer = (struct http_call_answer){ strstr(body, "status") != NULL ? 503 : 200, strdup(body), strlen(body) };
    return STATUS_OK;
}

static int apply_with_a_leader_from(int64_t from_us)
{
    const struct ctl ctl = { .json = true, .out = stdout, .err = stdout };

    now_us = asked = 0;
    leader_us = from_us;
    return ctl_show_until_known(&ctl, "/v1/config", json_make_object(), NULL);
}

TEST(a_promotion_whose_site_never_took_a_write_has_failed)
{
    const struct ctl ctl = { .out = stdout, .err = stdout };

    operation = "{\"state\": \"done\", \"steps\": [{\"step\": \"canary\", \"state\": \"done\"}]}";
    assert_int_equal(ctl_follow(&ctl, 7), CTL_OK);
    operation = "{\"state\": \"done\", \"steps\": [{\"step\": \"canary\", \"state\": \"skipped\"}]}";
    assert_int_equal(ctl_follow(&ctl, 7), CTL_FAILED);
}

/* A check that gives way to a move is not kept among the incidents. */
TEST(an_operation_that_the_node_does_not_know_is_not_said_to_continue)
{
    const struct ctl ctl = { .out = stdout, .err = stdout };

    operation = "{\"status\": \"not_found\"}";
    assert_int_equal(ctl_follow(&ctl, 7), CTL_FAILED);
}

TEST(a_failback_whose_node_is_gone_says_that_and_not_that_it_has_waited)
{
    const struct ctl ctl = { .out = stdout, .err = stdout, .socket_path = "", .command = "failback", .service = "app" };

    operation = "{\"primary\": \"site-b\", \"home\": \"site-a\"}";
    assert_int_equal(ctl_switchover(&ctl), CTL_UNREACHABLE);
}

TEST(a_drill_is_not_followed_for_ever_once_its_service_is_removed)
{
    const struct ctl ctl = { .out = stdout, .err = stdout, .socket_path = "", .service = "app", .mode = "isolated" };

    asked = 1; /* the drill begins at once */
    operation = "{\"status\": \"not_found\", \"message\": \"no service app\"}";
    assert_int_equal(ctl_drill_start(&ctl), CTL_FAILED);
}

static char *said;
static size_t said_bytes;

/* Runs a command, and leaves its output in `said`. */
static int run(struct ctl ctl, int (*command)(const struct ctl *ctl))
{
    int exit_code;

    free(said);
    ctl.out = ctl.err = open_memstream(&said, &said_bytes);
    ctl.socket_path = "";
    ctl.service = "app";
    exit_code = command(&ctl);
    assert_int_equal(fclose(ctl.out), 0);
    frozen = repeats = false;
    second = NULL;
    return exit_code;
}

static int follow(const struct ctl *ctl)
{
    return ctl_follow(ctl, 7);
}

TEST(a_node_that_is_gone_cannot_say_that_an_operation_continues)
{
    operation = NULL;
    assert_int_equal(run((struct ctl){ .timeout_ms = 10000 }, follow), CTL_TIMED_OUT);
    assert_says(said, "does not answer, so it cannot tell how operation 7 went");
}

TEST(a_node_that_is_cut_off_is_not_taken_at_its_word)
{
    frozen = true;
    operation = "{\"state\": \"running\"}";
    assert_int_equal(run((struct ctl){ .timeout_ms = 10000 }, follow), CTL_TIMED_OUT);
    assert_says(said, "another node may know more");
    assert_says(said, "it cannot tell how operation 7 went");
    frozen = true;
    asked = 1;
    operation = "{\"drill\": {\"id\": 7, \"active\": true}}";
    assert_int_equal(run((struct ctl){ .mode = "isolated" }, ctl_drill_start), CTL_TIMED_OUT);
    assert_says(said, "this node gets no news from a leader, and the drill goes on without it");
}

/* Whoever is told that it has failed starts it again. */
TEST(nor_is_one_that_has_not_heard_of_the_operation)
{
    frozen = true;
    operation = "{\"status\": \"not_found\"}";
    assert_int_equal(run((struct ctl){ .timeout_ms = 60000 }, follow), CTL_TIMED_OUT);
    assert_says(said, "it cannot tell how operation 7 went");
}

TEST(a_teardown_that_has_given_a_step_up_has_failed)
{
    operation = "{\"state\": \"done\", \"runbook\": \"drill-teardown\", \"steps\": [{\"state\": \"skipped\"}]}";
    assert_int_equal(run((struct ctl){ 0 }, follow), CTL_FAILED);
    assert_says(said, "with something left behind");
}

TEST(a_node_that_is_cut_off_gives_way_to_the_next_server)
{
    struct ctl ctl = { .server = "a:1,b:1" };

    ctl.remote = ctl_remote_create(&ctl);
    frozen = true;
    assert_true(ctl_node_is_stale(&ctl));
    frozen = false;
    assert_string_equal(ctl_contact(&ctl), "b:1");
    ctl_remote_destroy(ctl.remote);
}

TEST(a_drill_that_the_node_has_forgotten_is_not_followed_for_ever)
{
    repeats = true;
    asked = 1;
    operation = "{\"drill\": null}";
    assert_int_equal(run((struct ctl){ .mode = "isolated" }, ctl_drill_start), CTL_FAILED);
    assert_says(said, "drill 7 is not known here");
}

TEST(a_failback_stops_waiting_when_somebody_else_has_moved_the_service_home)
{
    asked = 1;
    operation = "{\"primary\": \"site-b\", \"home\": \"site-a\"}";
    afterwards = "{\"primary\": \"site-a\"}";
    second = "{\"status\": \"refused\", \"message\": \"it is the primary\"}";
    assert_int_equal(run((struct ctl){ .command = "failback" }, ctl_switchover), CTL_FAILED);
    assert_says(said, "it is the primary");
}

static int apply(const struct ctl *ctl)
{
    return ctl_show_until_known(ctl, "/v1/config", json_make_object(), NULL);
}

TEST(a_second_try_that_is_refused_does_not_hide_the_first)
{
    asked = 0;
    second = "{\"status\": \"refused\", \"message\": \"nothing was applied\"}";
    assert_int_equal(run((struct ctl){ 0 }, apply), CTL_TIMED_OUT);
    assert_says(said, "1 of 2 were applied. A second try failed: nothing was applied");
}

/* The node lists so many members of that name, and gives one answer to all three questions. */
static int plan_dns(unsigned count, const char *name, const char *host)
{
    static char answer[2000];

    text_set(answer, sizeof answer,
             "{\"yaml\": \"services:\\n"
             "  - name: app\\n    profile: region\\n    mode: shadow\\n    primary: site-a\\n"
             "    accept_vm_pause: true\\n    max_lag: 1MiB\\n    sites:\\n"
             "      - { site: site-a, address: 192.0.2.1, postgres: { host: 192.0.2.1 } }\\n"
             "      - { site: site-b, address: 192.0.2.2, postgres: { host: 192.0.2.2 } }\\n"
             "    takeover:\\n"
             "      - { step: dns, action: route53, with: { zone: Z2FDTNDATAQYW2, name: home.app.example.org } }\\n\","
             "\"members\": [");
    for (unsigned i = 0; i < count; i++)
        text_add(answer, sizeof answer, "{\"name\": \"%s\", \"address\": \"%s:7400\"}%s", name, host,
                 i + 1 < count ? "," : "");
    text_add(answer, sizeof answer, "]}");
    operation = answer;
    repeats = true;
    return run((struct ctl){ 0 }, ctl_dns);
}

TEST(no_dns_plan_is_made_for_no_members_or_too_many)
{
    assert_int_equal(plan_dns(NODES_MAX, "a1", "192.0.2.9"), CTL_OK);
    for (unsigned count = 0; count <= NODES_MAX + 1; count += NODES_MAX + 1) {
        assert_int_equal(plan_dns(count, "a1", "192.0.2.9"), CTL_FAILED);
        assert_says(said, "members, which no cluster can have");
        assert_null(strstr(said, "#!/bin/sh"));
    }
}

/* A person runs the plan with the rights to change Route 53. */
TEST(a_node_cannot_put_a_command_into_a_dns_plan)
{
    assert_int_equal(plan_dns(1, "$(id)", "192.0.2.9"), CTL_FAILED);
    assert_says(said, "a name that no member can have");
    assert_int_not_equal(plan_dns(1, "a1", "'$(id)'"), CTL_OK);
    assert_says(said, "neither an IP address nor a DNS name");
    assert_int_not_equal(plan_dns(1, "a1", "[2001:db8::1%'$(id)']"), CTL_OK);
    assert_int_equal(plan_dns(1, "a1", "[2001:0DB8::1]"), CTL_OK);
}

TEST(a_key_of_a_step_cannot_steer_the_terminal)
{
    operation = "{\"steps\": [{\"action\": \"run\", \"with\": {\"a\\u009bb\": 1}}]}";
    repeats = true;
    assert_int_equal(run((struct ctl){ .service = "app" }, ctl_plan), CTL_OK);
    assert_says(said, "{\"a  b\":1}");
}

TEST(a_watch_ends_when_its_reader_has_gone)
{
    FILE *gone = fopen("/dev/full", "we");
    const struct ctl ctl = { .watch = true, .json = true, .socket_path = "", .out = gone, .err = gone };

    assert_int_equal(ctl_status(&ctl), CTL_OK);
    (void)fclose(gone);
}

TEST(the_patience_begins_when_the_leader_is_lost)
{
    assert_int_equal(apply_with_a_leader_from(13 * SECOND_US), CTL_OK);
    assert_int_equal(apply_with_a_leader_from(15 * SECOND_US), CTL_TIMED_OUT); /* it may have been done */
    assert_int_equal(now_us, 14 * SECOND_US);
}

TEST(a_terminal_shows_no_entities_also_without_colors)
{
    for (int terminal = 0; terminal < 2; terminal++) {
        char text[64] = "";
        const struct ctl ctl = { .out = fmemopen(text, sizeof text, "w"), .terminal = terminal == 1 };

        ctl_page_text(&(struct ctl_page){ .ctl = &ctl }, "<you>");
        assert_int_equal(fclose(ctl.out), 0);
        assert_string_equal(text, ctl.terminal ? "\n<you>\n" : "\n&lt;you&gt;\n");
    }
}
