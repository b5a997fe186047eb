/* coordctl drill check: what would keep a failover from working, worst first, and the exit code that wakes somebody. */
#include "coordctl_fixture.h"
#include "tls_fixture.h"

#include <sys/wait.h>

AROUND_EACH_TEST(NULL, api_fixture_teardown);

TEST(each_finding_costs_and_has_its_way_out)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("drill", "check"), 1);
    assert_string_equal(out, "app: 70 of 100 for a failover to site-b\n"
                             "  warning  no failover and no switchover of app was seen to work within a year\n"
                             "           way out: coordctl drill start app --mode switchover; or, to repeat the steps "
                             "on the live site, coordctl takeover app\n"
                             "  warning  c1: 200 MiB free on the disk of /var/lib/coord: a full disk ends this node\n"
                             "           way out: make room there: at least 256 MiB\n"
                             "  warning  a1, b1: not asked for certificates, disk, programs and secrets\n"
                             "           way out: name the API of every node: --server HOST:PORT,... --pki DIR\n");
    assert_int_equal(run("promote", "site-b", "--reason", "annual test"), 0);
    (void)run("drill", "check", "-s", "app");
    assert_null(strstr(out, "within a year"));
}

TEST(a_drill_is_judged_for_the_site_that_it_is_to_go_to)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("drill", "start", "--mode", "switchover", "--site", "site-a"), 2);
    assert_says(err, "app: 0 of 100 for a failover to site-a\n");
}

TEST(a_missed_objective_is_told)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("promote", "site-b"), 0);
    (void)run("drill", "check");
    assert_null(strstr(out, "moved last"));
    change_services("objective: 1m\n", "objective: 1ms\n");
    assert_int_equal(run("drill", "check"), 1);
    assert_says(out, "  warning  when app moved last, the recovery took ");
    assert_says(out, "; the objective is 0.00 s\n           way out: coordctl report ");
}

/* Repeats the command until its JSON has `part`. */
static void await(const char *command, const char *part)
{
    for (int tries = 0; run(command, "--json") >= 0 && strstr(out, part) == NULL; tries++)
        assert_true(tries < 1000);
}

TEST(a_move_that_skipped_a_step_is_judged_by_its_database)
{
    char id[24];

    api_fixture_begin(FIXTURE_NO_DNS);
    change_services("objective: 1m\n", "objective: 1ms\n");
    assert_int_equal(run("promote", "site-b", "--no-wait", "--json"), 0);
    (void)snprintf(id, sizeof id, "%d", (int)json_look_int(parsed(), "operation", 0));
    await("status", "dns by the fixture");
    assert_int_equal(run("skip", id, "dns", "--reason", "done by hand"), 0);
    await("incidents", "\"done\"");
    assert_int_equal(run("report", id, "--json"), 0);
    assert_int_equal(json_look_int(parsed(), "recovery_ms", -1), -1);
    assert_int_equal(run("drill", "check"), 1);
    assert_says(out, "  warning  when app moved last, the recovery took ");
    change_services("objective: 1ms\n", "objective: 1h\n");
    assert_int_equal(run("drill", "check"), 1);
    assert_says(out, "  warning  when app moved last, a step was skipped");
}

TEST(a_report_does_not_take_what_is_forgotten_for_what_never_happened)
{
    char drill[24], move[24];

    api_fixture_begin(FIXTURE_BUSY);
    assert_int_equal(run("drill", "start", "--mode", "switchover", "--confirm", "app", "--no-wait", "--json"), 0);
    (void)snprintf(drill, sizeof drill, "%d", (int)json_look_int(parsed(), "id", 0));
    await("incidents", "\"done\"");
    (void)snprintf(move, sizeof move, "%d",
                   (int)json_look_int(json_item(json_look(parsed(), "incidents"), 0), "id", 0));
    assert_int_equal(run("report", drill), 0);
    assert_null(strstr(out, "The cluster no longer has"));
    assert_int_equal(run("report", drill, "--json"), 0);
    assert_int_equal(json_look_int(json_item(json_look(parsed(), "moves"), 0), "allowed_bytes", -1),
                     0); /* a switchover */
    assert_int_equal(run("drill", "stop"), 0);
    assert_int_equal(run("pause"), 0);
    assert_int_equal(run("report", move), 0);
    assert_null(strstr(out, "went as planned"));
    assert_says(out, "The cluster no longer has all events");
    assert_int_equal(run("report", drill), 0);
    assert_null(strstr(out, "has not moved"));
    assert_says(out, "The cluster no longer has all operations");
}

static int start_at_a_terminal(const char *typed)
{
    return program_run(
        "script", typed,
        (const char *const[]){ "-qec", COORDCTL " drill start --mode simulated-loss --no-wait", "/dev/null", NULL });
}

TEST(a_simulated_loss_starts_only_when_the_name_of_the_service_is_typed)
{
    api_fixture_begin(FIXTURE_STUCK);
    assert_int_equal(start_at_a_terminal("yes\n"), 1);
    assert_says(out, "you did not type the service's name");
    assert_int_equal(run("drill", "status"), 1);
    assert_says(err, "no drill of app yet");
    assert_int_equal(start_at_a_terminal("app\n"), 0);
    assert_int_equal(run("drill", "status"), 0);
}

TEST(the_report_of_a_drill_outlives_the_start_of_the_next)
{
    char first[24];

    api_fixture_begin(FIXTURE_STUCK);
    assert_int_equal(run("drill", "start", "--mode", "switchover", "--confirm", "app", "--no-wait", "--json"), 0);
    (void)snprintf(first, sizeof first, "%d", (int)json_look_int(parsed(), "id", 0));
    assert_int_equal(run("drill", "stop"), 0);
    assert_int_equal(run("drill", "start", "--mode", "switchover", "--confirm", "app", "--no-wait"), 0);
    assert_int_equal(run("report", first, "--json"), 0);
    assert_string_equal(json_look_text(json_look(parsed(), "drill"), "phase"), "stopped");
}

TEST(the_report_of_a_drill_names_a_move_that_was_undone)
{
    char drill[24];

    api_fixture_begin(FIXTURE_STUCK);
    assert_int_equal(run("drill", "start", "--mode", "switchover", "--confirm", "app", "--no-wait", "--json"), 0);
    (void)snprintf(drill, sizeof drill, "%d", (int)json_look_int(parsed(), "id", 0));
    await("status", "\"preparing\"");
    assert_int_equal(run("drill", "stop"), 0);
    assert_int_equal(run("report", drill), 0);
    assert_says(out, "A move to site-b was undone. It may have stopped writes");
}

TEST(the_report_of_a_simulated_loss_without_a_move_tells_of_the_lease)
{
    char drill[24];

    api_fixture_begin(FIXTURE_STUCK);
    assert_int_equal(run("drill", "start", "--mode", "simulated-loss", "--confirm", "app", "--no-wait", "--json"), 0);
    (void)snprintf(drill, sizeof drill, "%d", (int)json_look_int(parsed(), "id", 0));
    assert_int_equal(run("drill", "stop"), 0);
    assert_int_equal(run("report", drill), 0);
    assert_says(out, "It withheld the lease");
}

TEST(the_report_of_a_stopped_drill_has_the_move_that_goes_on)
{
    char drill[24];

    api_fixture_begin(FIXTURE_NO_DNS);
    assert_int_equal(run("drill", "start", "--mode", "switchover", "--confirm", "app", "--no-wait", "--json"), 0);
    (void)snprintf(drill, sizeof drill, "%d", (int)json_look_int(parsed(), "id", 0));
    await("status", "dns by the fixture");
    assert_int_equal(run("drill", "stop"), 0);
    assert_int_equal(run("report", drill), 0);
    assert_null(strstr(out, "has not moved"));
    assert_says(out, "on the way to site-b");
    assert_says(out, "preparation");
}

TEST(what_blocks_comes_first_and_leaves_nothing)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("pause", "--reason", "kernel update"), 0);
    assert_int_equal(run("drill", "check", "app"), 1);
    assert_ptr_equal(strstr(out, "app: 0 of 100 for a failover to site-b\n  BLOCKS   it is paused "), out);
    assert_null(strstr(strstr(out, "it is paused") + 1, "it is paused")); /* its summary says it, too */
    assert_int_equal(run("drill", "check", "app", "--json"), 1);
    assert_int_equal(json_look_int(parsed(), "score", -1), 0);
    assert_string_equal(answer_text("target"), "site-b");
    assert_true(json_look_bool(json_item(json_look(answer, "findings"), 0), "blocks"));
}

TEST(without_a_leader_nothing_would_move)
{
    api_fixture_begin(FIXTURE_NO_LEADER);
    assert_int_equal(run("drill", "check"), 1);
    assert_ptr_equal(strstr(out, "app: 0 of 100 for a failover to site-b\n  BLOCKS   no leader: "), out);
}

TEST(every_server_is_asked)
{
    char servers[80];

    (void)tls_fixture_open();
    tls_fixture_authority("ca");
    tls_fixture_issue("node", "ca", "coord:node:3", 0, 0);
    tls_fixture_issue("bob", "ca", "coord:viewer:bob", 0, 0);
    api_fixture_begin_port(FIXTURE_READY, "node");
    (void)snprintf(servers, sizeof servers, "%s,127.0.0.1:1", fixture.server);
    assert_int_equal(run("--server", servers, "--certificate", tls_fixture_path("bob", "crt"), "--key",
                         tls_fixture_path("bob", "key"), "--authority", tls_fixture_path("ca", "crt"), "drill",
                         "check"),
                     1);
    assert_says(out, "app: 60 of 100");
    assert_says(out, "  warning  127.0.0.1:1: ");
    api_fixture_end();
    tls_fixture_close();
}

TEST(a_drill_is_begun_with_open_eyes_looked_at_and_stopped)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("drill", "status"), 1);
    assert_says(err, "there was no drill of app yet");
    assert_int_equal(run("drill", "start", "--mode", "switchover"), 2);
    assert_says(err, "app: 80 of 100 for a failover to site-b");
    assert_says(err, "--confirm app");
    assert_int_equal(run("drill", "start", "--mode", "surprise", "--confirm", "app"), 2);
    assert_says(err, "switchover");
    assert_int_equal(run("drill", "start", "app", "--mode", "switchover", "--for", "1h", "--reason", "annual test",
                         "--confirm", "app", "--no-wait"),
                     0);
    assert_says(out, " (switchover): the service leaves site-a for site-b");
    assert_int_equal(run("status"), 0);
    assert_says(out, " (switchover): the service ");
    assert_int_equal(run("drill", "start", "--mode", "switchover", "--confirm", "app"), 1);
    assert_says(err, "is under way");
    assert_int_equal(run("drill", "status", "--json"), 0);
    assert_says(out, "\"reason\":\"annual test\"");
    assert_int_equal(run("drill", "stop", "--reason", "lunch"), 0);
    assert_says(out, " stopped: by ");
    assert_says(out, ": lunch\nthe report: coordctl report ");
    assert_int_equal(run("drill", "stop"), 1);
    assert_says(err, "no drill is under way");
}

TEST(a_check_with_findings_is_exit_1_in_json_too)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("pause", "--reason", "kernel update"), 0);
    assert_int_equal(run("drill", "start", "--mode", "check", "--json"), 1);
    assert_string_equal(json_look_text(parsed(), "state"), "done");
    assert_says(err, "BLOCKS   it is paused");
}

TEST(a_finding_from_before_a_move_is_checked_again_and_not_fixed)
{
    api_fixture_begin(FIXTURE_NO_DNS);
    assert_int_equal(run("drill", "start", "--mode", "check"), 1);
    assert_says(out, "way out: fix the finding, then coordctl drill start app --mode check");
    assert_int_equal(run("promote", "site-b", "--no-wait"), 0);
    await("status", "before the last move");
    assert_int_equal(run("drill", "check"), 1);
    assert_says(out, "way out: coordctl drill start app --mode check");
    assert_null(strstr(out, "fix the finding"));
}

TEST(a_node_that_does_not_answer_is_exit_3)
{
    assert_int_equal(run("-S", "/nonexistent/s", "drill", "check", "app"), 3);
    assert_says(err, "coordctl: unreachable: /nonexistent/s: ");
    assert_int_equal(run("drill"), 2);
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("drill", "check", "other"), 1);
    assert_says(err, "there is no service 'other'");
    assert_string_equal(out, "");
}

TEST(whoever_follows_a_drill_at_a_node_that_has_ended_is_told_once)
{
    char said[1000];
    FILE *follower;

    api_fixture_begin(FIXTURE_READY);
    /* NOLINTNEXTLINE(cert-env33-c): no word of it is foreign */
    follower = popen("exec " COORDCTL " drill start --mode switchover --for 1h --confirm app --json --timeout 3s", "r");
    assert_non_null(follower);
    await("incidents", "\"done\"");
    api_fixture_end();
    said[fread(said, 1, sizeof said - 1, follower)] = '\0';
    assert_int_equal(pclose(follower), W_EXITCODE(4, 0));
    keep_answer(said);
    assert_string_equal(answer_text("message"), "this node does not answer, and the drill goes on without it");
}
