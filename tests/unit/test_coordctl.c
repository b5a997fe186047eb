/* The program itself: what it prints, what it exits with. The node behind it is the fixture's. */
#include "coordctl_fixture.h"

#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static char directory[64];

static int setup(void **state)
{
    (void)state;
    (void)snprintf(directory, sizeof directory, "/tmp/test-ctl-XXXXXX");
    return mkdtemp(directory) == NULL ? -1 : 0;
}

static int teardown(void **state)
{
    return api_fixture_teardown(state) != 0 || rmdir(directory) != 0;
}

AROUND_EACH_TEST(setup, teardown);

TEST(status_is_a_table_for_people_and_json_for_programs)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("status"), 0);
    assert_says(out, "node c1 at site-c (leader)  leader c1, term 7  3 of 3 nodes heard  configuration 1\n");
    assert_says(out, "app  ok  mode auto, armed  epoch 1  lease live, enforced by lease_guard\n");
    assert_says(out, "  primary site-a, epoch 1; site-b is ready\n");
    assert_says(out, "  SITE    ROLE     VERDICT  READY  LAG     EXECUTOR  POSTGRES         OPINIONS\n"
                     "  site-a  primary  up       -      -       a1        127.10.1.1:5432  a1 up; b1 up; c1 up\n"
                     "  site-b  standby  up       yes    1.25 s  b1        127.10.2.1:5432  a1 up; b1 up; c1 up\n");
    assert_null(strchr(out, '\033')); /* no colours where nobody sees them */
    assert_string_equal(err, "");
    assert_int_equal(run("--json", "status"), 0);
    assert_string_equal(json_look_text(json_item(json_look(parsed(), "services"), 0), "name"), "app");
    assert_int_equal(run("status", "app", "--json"), 0);
    assert_string_equal(json_look_text(parsed(), "name"), "app");
    assert_int_equal(run("status", "other"), 1);
    assert_says(err, "coordctl: not_found: there is no service 'other'\n  way out: coordctl status\n");
}

TEST(a_node_that_has_just_started_is_asked_again)
{
    api_fixture_begin(FIXTURE_STARTING);
    assert_int_equal(run("status", "app"), 0);
    assert_says(out, "app  ok  mode auto, armed");
    assert_string_equal(err, "coordctl: c1 has just started, and has not heard yet what the others decided meanwhile\n"
                             "  asks again for up to 4 s\n");
}

TEST(a_node_that_is_not_there_is_exit_3_with_the_way_out)
{
    assert_int_equal(run("-S", "/nonexistent/s", "status"), 3);
    assert_says(err,
                "coordctl: unreachable: /nonexistent/s: No such file or directory\n  way out: is coordd running here?");
    assert_int_equal(run("-S", "/nonexistent/s", "status", "--json"), 3);
    assert_string_equal(json_look_text(parsed(), "status"), "unreachable");
    assert_non_null(json_look_text(answer, "fix"));
    assert_string_equal(err, "");
}

/* Root may use every socket: then it is asked as somebody else, who must be able to run the program. */
static int run_as_a_stranger(const char *const *words)
{
    const char *argv[16] = { "--reuid=65534", "--regid=65534", "--clear-groups", COORDCTL, "-S", fixture.socket_path };
    const size_t own = geteuid() == 0 ? 0 : 4;

    for (size_t i = 0; words[i] != NULL; i++)
        argv[6 + i] = words[i];
    return program_run(own == 0 ? "setpriv" : COORDCTL, "", &argv[own]);
}

TEST(whoever_may_not_use_the_socket_is_told_who_may)
{
    static const char told[] =
        ": Permission denied\n  way out: run coordctl as root, as coordd's account, or as a member "
        "of the group of the node's socket\n";
    int code;

    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(chmod(fixture.socket_path, 0), 0);
    code = run_as_a_stranger((const char *const[]){ "status", NULL });
    if (code != 126 && code != 127) {
        assert_int_equal(code, 3);
        assert_says(err, told);
        assert_int_equal(run_as_a_stranger((const char *const[]){ "events", "-f", NULL }), 3);
        assert_says(err, told);
    }
    api_fixture_end();
    if (code == 126 || code == 127)
        skip();
}

TEST(no_quorum_is_exit_3_and_a_lost_answer_4)
{
    api_fixture_begin(FIXTURE_NO_LEADER);
    assert_int_equal(run("status"), 0);
    assert_says(out, "no leader: nothing can be decided  configuration 1\n"
                     "  way out: start coordd until a majority runs: a1, b1; if they run, mend the network; if they "
                     "are lost for good: coordctl members recover\n");
    assert_null(strstr(out, "heard"));
    assert_says(out, "lease live when this node last knew a leader\n");
    assert_says(out, "may no longer be true:\n  SITE ");
    assert_int_equal(run("why", "other"), 1);
    assert_says(err, "as far as this node knows without a leader");
    assert_int_equal(run("pause", "app"), 3);
    assert_says(err, "coordctl: no_leader: ");
    assert_int_equal(run("promote", "site-b", "-s", "app"), 3);
    api_fixture_end();
    api_fixture_begin(FIXTURE_UNKNOWN);
    assert_int_equal(run("pause", "app"), 4);
    assert_says(err, "before you try again");
}

TEST(a_command_that_can_be_said_twice_outlives_the_loss_of_the_leader)
{
    api_fixture_begin(FIXTURE_REPLACED);
    assert_int_equal(run("pause", "app"), 0);
    assert_says(out, "app is paused until coordctl resume");
    assert_string_equal(err, "coordctl: the leader was lost before it answered; the command is sent again\n"
                             "coordctl: no leader can be reached from this node; nothing was done\n"
                             "  asks again for up to 4 s\n");
    api_fixture_end();
    api_fixture_begin(FIXTURE_REPLACED);
    assert_int_equal(run("promote", "site-b", "-s", "app"), 4); /* the second time it would be another promotion */
}

TEST(a_command_whose_node_has_ended_before_it_answered_may_have_been_done)
{
    api_fixture_begin(FIXTURE_ENDS);
    assert_int_equal(run("pause", "app"), 4);
    assert_says(err, "coordctl: unknown: ");
}

TEST(the_last_events_are_shown_and_those_of_a_while)
{
    size_t lines = 0;

    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("pause", "--for", "30m", "--reason", "kernel update"), 0);
    assert_string_equal(out, "app is paused for 30 min: no failover starts, and the lease is not enforced\n");
    assert_int_equal(run("events", "-n", "2"), 0);
    for (const char *at = out; (at = strchr(at, '\n')) != NULL; at++)
        lines++;
    assert_int_equal(lines, 2);
    assert_says(out, ": kernel update\n");
    assert_int_equal(run("events", "-n", "0"), 0); /* with -f, a script waits so for the next one */
    assert_string_equal(out, "");
    assert_int_equal(run("events", "--since", "10m"), 0);
    assert_says(out, ": kernel update\n");
    assert_int_equal(run("events", "--since", "1000000"), 0); /* a number that no event has yet */
    assert_string_equal(out, "");
    assert_int_equal(run("status"), 0);
    assert_says(out, "it is paused 30 min longer, by ");
    assert_says(out, ": kernel update (coordctl resume app)\n");
    assert_int_equal(run("resume"), 0);
    assert_string_equal(out, "app is resumed: a failover may start, unless coordctl status names an obstacle\n");
}

TEST(what_is_no_old_primary_is_not_made_a_standby)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("rejoin", "site-a"), 1);
    assert_says(err, "its server is the service's primary");
    assert_int_equal(run("rejoin", "site-x"), 1);
    assert_says(err, "has no site 'site-x'");
    assert_int_equal(run("rejoin"), 2);
}

TEST(a_promotion_is_followed_step_by_step_to_its_end)
{
    char *fence, *no_return, *canary, *end, id[24];

    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("promote", "site-b", "-s", "app", "--reason", "a drill"), 0);
    assert_says(out, ": switchover of app to site-b has started\n"); /* its primary serves */
    fence = strstr(out, "fence       site-a     done: fence by the fixture");
    no_return = strstr(out, "promote     site-b     done: promote by the fixture");
    canary = strstr(out, "canary      site-b     done: canary by the fixture");
    end = strstr(out, " is done after ");
    assert_non_null(fence);
    assert_non_null(no_return);
    assert_non_null(canary);
    assert_non_null(end);
    assert_true(fence < no_return && no_return < canary && canary < end);
    assert_int_equal(run("incidents"), 0);
    assert_says(out, "switchover  app      site-a  site-b  done");
    assert_int_equal(run("incidents", "--json"), 0);
    (void)snprintf(id, sizeof id, "%d", (int)json_look_int(json_item(json_look(parsed(), "incidents"), 0), "id", 0));
    assert_int_equal(run("report", id), 0);
    assert_says(out, "# Switchover of app from site-a to site-b: done\n\nClients could not write for ");
    assert_says(out, "\n    reason       a drill\n");
    assert_says(out, "\n\n## Time line\n\n    UTC ");
    assert_int_equal(run("report", id, "--json"), 0);
    (void)parsed();
    assert_int_equal(run("abort", id), 1);
    assert_int_equal(run("report", "999999"), 1);
    assert_says(err, "older reports are in node/reports");
    assert_int_equal(run("promote", "site-b", "-s", "app"), 0);
    assert_string_equal(out, "it is the primary already\n");
}

TEST(a_move_to_a_primary_that_has_failed_is_no_success)
{
    api_fixture_begin(FIXTURE_PROPOSE);
    assert_int_equal(run("failback"), 1);
    assert_says(err, "site-a is the primary already, but its verdict is ");
    assert_null(strstr(err, "promote site-a"));
}

TEST(a_switchover_needs_a_primary_that_serves_and_a_failback_a_home_that_is_ready)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("switchover"), 2);
    assert_int_equal(run("switchover", "site-b", "--force=gap"), 2);
    assert_int_equal(run("failback"), 0);
    assert_says(out, "it is the primary already");
    assert_int_equal(run("pause"), 0);
    assert_int_equal(run("switchover", "site-b"), 1);
    assert_says(err, "a switchover of app is not possible: it is paused");
    assert_says(err, "  way out: coordctl resume first; or, if the primary is lost: coordctl promote site-b -s app\n");
    assert_int_equal(run("resume"), 0);
    assert_int_equal(run("switchover", "site-b", "--json"), 0);
    assert_string_equal(json_look_text(parsed(), "kind"), "switchover");
    assert_string_equal(answer_text("state"), "done");
    assert_int_equal(run("failback", "app", "--timeout", "1s"), 4); /* nobody makes a standby of it here */
    assert_says(out, "waits until site-a is ready: ");
    assert_says(err, "site-a is not ready, so nothing was moved");
    assert_int_equal(run("status"), 0);
    assert_says(out, "  site-b  primary  up ");
    assert_int_equal(run("pause"), 0);
    assert_int_equal(run("failback", "app", "--timeout", "1s"), 1); /* refused without that wait */
}

TEST(what_follows_a_promotion_is_done_once_more_where_the_primary_is)
{
    char id[24];

    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("takeover", "--reason", "a new key"), 0);
    assert_says(out, ": the takeover steps of app run again at its primary\n");
    assert_says(out, "dns         site-a     done: ");
    assert_null(strstr(out, "promote "));
    assert_int_equal(sscanf(out, "operation %20[0-9]", id), 1);
    assert_int_equal(run("report", id), 0);
    assert_says(out, "Takeover steps repeated at site-a for app: done");
    assert_says(out, "reason       a new key\n");
    assert_int_equal(run("status"), 0);
    assert_says(out, "  primary site-a, epoch 1; site-b is ready\n");
}

TEST(a_promotion_that_waits_says_for_what_and_times_out_with_4)
{
    api_fixture_begin(FIXTURE_STUCK);
    assert_int_equal(run("promote", "site-b", "-s", "app", "--timeout", "3s", "--force=gap", "--reason", "no time",
                         "--confirm", "app"),
                     4);
    assert_says(out, "begins on ");
    assert_says(out, "waits for ");
    assert_says(out, "way out: wait");
    assert_says(err, "has not ended yet, and continues in the cluster");
    assert_int_equal(run("status"), 0);
    assert_says(out, "app  critical  ");
    assert_says(out, "  STEP  "); /* the steps of the open operation */
    assert_int_equal(run("--json", "status", "app"), 0);
    assert_string_equal(json_look_text(json_look(parsed(), "operation"), "state"), "running");
}

/* Runs coordctl with these words, which follows an operation. Gives that operation's number in `id`. */
static FILE *follower_begin(const char *words, char id[24])
{
    char command[300];
    FILE *follower;

    (void)snprintf(command, sizeof command, "exec " COORDCTL " %s 2>&1", words);
    follower = popen(command, "r"); /* NOLINT(cert-env33-c): no word of it is foreign */
    assert_non_null(follower);
    assert_int_equal(fscanf(follower, "operation %23[0-9]", id), 1);
    return follower;
}

/* Reads into `out` until the follower has said `part`. */
static void follower_await(FILE *follower, const char *part)
{
    do
        assert_non_null(fgets(out, sizeof out, follower));
    while (strstr(out, part) == NULL);
}

/* Gives its exit code, and the rest of what it has said in `out`. */
static int follower_end(FILE *follower)
{
    int status;

    out[fread(out, 1, sizeof out - 1, follower)] = '\0';
    status = pclose(follower);
    return WEXITSTATUS(status);
}

TEST(whoever_follows_an_operation_learns_why_it_was_aborted)
{
    char id[24];
    FILE *follower;

    api_fixture_begin(FIXTURE_STUCK);
    follower = follower_begin("promote site-b", id);
    assert_int_equal(run("abort", id, "--reason", "not today"), 0);
    assert_int_equal(follower_end(follower), 1);
    assert_says(
        out,
        ": not today\nsite-a is still the primary; if it is lost, coordctl status app names the site to promote\n");
}

TEST(a_takeover_that_gives_way_to_a_move_has_failed)
{
    char id[24];
    FILE *follower;

    api_fixture_begin(FIXTURE_NO_DNS);
    follower = follower_begin("takeover app", id);
    follower_await(follower, "dns by the fixture");
    assert_int_equal(run("abort", id), 1);
    assert_says(err, "a takeover moves nothing and cannot be undone");
    assert_int_equal(run("switchover", "site-b"), 1);
    assert_says(err, " end first: coordctl status names its open step");
    assert_int_equal(run("promote", "site-b", "--no-wait", "--force=operation", "--reason", "now", "--confirm", "app"),
                     0);
    assert_int_equal(follower_end(follower), 1);
    assert_says(out, " is given up for another move after ");
    assert_int_equal(run("incidents"), 0);
    assert_says(out, "given up");
}

TEST(a_shell_completes_the_names_that_a_node_knows)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("complete", "promote"), 0);
    assert_ptr_equal(strstr(out, "site-a\nsite-b\n--"), out);
    assert_int_equal(run("complete", "why"), 0);
    assert_ptr_equal(strstr(out, "app\n--"), out);
    assert_int_equal(run("complete", "pause", "app"), 0);
    assert_ptr_equal(strstr(out, "--"), out);
    api_fixture_end();
    assert_int_equal(run("complete", "promote"), 0); /* nobody answers */
    assert_ptr_equal(strstr(out, "--"), out);
    assert_string_equal(err, "");
}

TEST(a_move_promises_no_writes_that_wait_for_a_standby)
{
    api_fixture_begin(FIXTURE_READY);
    change_services("replication: async\n", "replication: sync\n");
    assert_int_equal(run("promote", "site-b", "--force=gap", "--reason", "x", "--confirm", "app"), 0);
    assert_says(out, "the database has moved: site-b takes writes as soon as a standby confirms them");
}

/* Each attempt was a line: 300 in ten minutes. */
TEST(a_step_that_fails_again_and_again_is_told_once)
{
    char *failed;

    api_fixture_begin(FIXTURE_NO_DNS);
    assert_int_equal(run("promote", "site-b", "--timeout", "4s"), 4);
    failed = strstr(out, "dns         site-b     failed: dns by the fixture\n");
    assert_non_null(failed);
    assert_null(strstr(failed, "site-b     begins"));
    assert_null(strstr(strchr(failed, '\n'), "site-b     failed"));
    assert_says(out, "the database has moved: site-b takes writes; DNS and the application follow\n");
    assert_says(out, "waits for the action to succeed (step dns at site-b); last try: dns by the fixture; way "
                     "out: do it by hand, then coordctl skip ");
    assert_says(out, "\n  dns by hand: set the address of app.example.org to ");
    assert_int_equal(run("status"), 0);
    assert_says(out, "  site-b takes writes; switchover from site-a to site-b (operation ");
    assert_int_equal(run("promote", "site-b"), 1); /* as a script repeats it */
    assert_says(err, "site-b is the primary already, but operation ");
    assert_null(strstr(err, "old primary"));
}

TEST(a_gates_no_is_printed_with_the_override_which_then_works)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("pause", "app"), 0);
    assert_string_equal(out,
                        "app is paused until coordctl resume: no failover starts, and the lease is not enforced\n");
    assert_int_equal(run("promote", "site-b", "-s", "app"), 1);
    assert_says(err, "coordctl: refused: ");
    assert_says(err, "  gate paused says no: it is paused by ");
    assert_says(err, "of site-a: coordctl promote site-b -s app --force=paused --reason \"WHY\"\n");
    assert_int_equal(run("promote", "site-b", "-s", "app", "--json"), 1);
    assert_string_equal(json_look_text(parsed(), "status"), "refused");
    assert_int_equal(run("promote", "site-b", "-s", "app", "--force=paused", "--reason", "x", "--confirm", "wrong"), 1);
    assert_int_equal(
        run("promote", "site-b", "-s", "app", "--force=paused", "--reason", "x", "--confirm", "app", "--dry-run"), 0);
    assert_int_equal(run("incidents"), 0);
    assert_string_equal(out, "no incidents\n");
    assert_int_equal(
        run("promote", "site-b", "-s", "app", "--force=paused", "--reason", "x", "--confirm", "app", "--json"), 0);
    assert_string_equal(json_look_text(parsed(), "state"), "done");
    assert_string_equal(json_item_text(json_look(answer, "overrides"), 0), "paused");
}

static const char yaml[] = "services:\n  - name: app\n    profile: metro\n    mode: auto\n    primary: site-a\n"
                           "    accept_vm_pause: true\n    max_lag: 2MiB\n    objective: 1m\n    sites:\n"
                           "      - { site: site-a, address: 127.10.1.1, postgres: { host: 127.10.1.1 } }\n"
                           "      - { site: site-b, address: 127.10.2.1, postgres: { host: 127.10.2.1 } }\n"
                           "    runbooks:\n      - { runbook: restore, steps: [ { step: beside, action: http } ] }\n"
                           "    takeover:\n      - { step: dns, action: http }\n"
                           "      - { step: verify, action: http, after: [ dns ] }\n";

TEST(no_failover_is_promised_before_arm_or_in_shadow)
{
    const char *mode = strstr(yaml, "auto");
    char shadow[2 * sizeof yaml];

    (void)snprintf(shadow, sizeof shadow, "%.*sshadow%s", (int)(mode - yaml), yaml, mode + strlen("auto"));
    api_fixture_begin(FIXTURE_EMPTY);
    assert_int_equal(run_with(shadow, "apply", "-f", "-"), 0);
    assert_int_equal(run("resume"), 0);
    assert_string_equal(out, "app is resumed: no failover starts before coordctl arm\n");
    assert_int_equal(run("switchover", "site-b"), 1);
    assert_says(err, "way out: coordctl arm first; or, ");
    assert_int_equal(run("arm"), 0);
    assert_string_equal(out, "app is armed: no failover starts while its mode is shadow\n");
    assert_int_equal(run("switchover", "site-b"), 1);
    assert_says(err, "way out: apply mode: propose or auto first; or, ");
    api_fixture_end();
}

TEST(a_pause_before_the_first_lease_may_outlast_its_time)
{
    api_fixture_begin(FIXTURE_EMPTY);
    assert_int_equal(run_with(yaml, "apply", "-f", "-"), 0);
    assert_int_equal(run("pause", "--for", "30m"), 0);
    assert_says(out, "app is paused for 30 min, and at least until its first lease: no failover starts");
    api_fixture_end();
}

TEST(a_services_file_is_compared_and_applied)
{
    char path[128], long_name[160];

    api_fixture_begin(FIXTURE_READY);
    (void)snprintf(path, sizeof path, "%s/s.yaml", directory);
    write_text(path, "%s", yaml);
    assert_int_equal(run("diff", "-f", path), 0);
    assert_string_equal(out, "~ services/app/max_lag: 1MiB -> 2MiB\n1 change to version 1; nothing was applied\n");
    (void)snprintf(long_name, sizeof long_name, "--file=%s", path);
    assert_int_equal(run("diff", long_name), 0);
    assert_says(out, "1 change to version 1; nothing was applied\n");
    assert_int_equal(run("apply", "--file", path, "--dry-run"), 0);
    assert_says(out, "1 change to version 1; nothing was applied\n");
    assert_int_equal(run("apply", long_name, path), 2);
    assert_int_equal(run("apply", "-f", path, "--base", "7"), 1);
    assert_says(err, "the configuration is at version 1 (by node c1), yours starts from 7");
    assert_int_equal(run_with(yaml, "apply", "-f", "-"), 0);
    assert_says(out, "applied as version 2: 1 change\n");
    assert_int_equal(run("diff", "-f", path), 0);
    assert_string_equal(out, "no difference to version 2\n");
    assert_int_equal(run("config"), 0);
    assert_says(out, "# version 2\nservices:\n  - name: app\n");
    assert_int_equal(run_with("services:\n  - nam: x\n", "apply", "-f", "-"), 1);
    assert_says(err, "standard input:2:5: error: unknown key 'nam'; did you mean 'name'?\n      - nam: x\n        ^\n");
    assert_says(err, "mistakes; nothing was changed\n");
    assert_int_equal(run_with("services: 1\n", "apply", "-f", "-"), 1);
    assert_says(err, " 1 mistake; nothing was changed\n");
    assert_int_equal(run_with("services: []\n# M\xfcller\n", "apply", "-f", "-", "--dry-run"), 1); /* Latin-1 */
    assert_says(err, "standard input:2: byte 0xfc is no UTF-8 text");
    assert_int_equal(run("apply", "-f", "/nonexistent.yaml"), 1);
    (void)unlink(path);
}

/* Fifteen services behind the start of a new cluster: "changed meanwhile, by root", who was the one that typed it. */
TEST(an_apply_that_was_sent_twice_is_not_refused_by_itself)
{
    api_fixture_begin(FIXTURE_OVERTAKEN);
    assert_int_equal(run_with(yaml, "apply", "-f", "-"), 0);
    assert_string_equal(out, "no difference to version 2\n");
}

TEST(configuration_is_checked_without_a_node)
{
    char path[128];

    (void)snprintf(path, sizeof path, "%s/s.yaml", directory);
    write_text(path, "%s", yaml);
    assert_int_equal(run("config", "check", path), 0);
    assert_says(out, ": ok (services file)\n");
    write_text(path, "node: x\nlisten: 7\n");
    assert_int_equal(run("config", "check", path), 1);
    assert_says(err,
                "s.yaml:2:9: error: key 'listen': expected a numeric address and port (127.0.0.1:7400), got '7'\n");
    assert_int_equal(run("config", "check", path, "--json"), 1);
    assert_string_equal(json_look_text(parsed(), "status"), "invalid");
    write_text(path, "x: 1\n");
    assert_int_equal(run("config", "check", path), 1);
    assert_says(err, "neither a node's file");
    assert_int_equal(run("config", "sample", "node"), 0);
    assert_says(out, "\ncluster:\n");
    assert_int_equal(run("config", "sample", "nothing"), 2);
    (void)unlink(path);
}

/* Else it is found out when the step fails. */
TEST(files_are_compared_with_each_other)
{
    static const char node[] = "node: a1\nsite: site-a\ndata_dir: /var/lib/coord\nlisten: \"127.10.1.1:7400\"\n"
                               "insecure_loopback: true\ntiming: metro\ncluster:\n"
                               "  - { id: 1, node: a1, site: site-a, address: \"127.10.1.1:7400\" }\n"
                               "  - { id: 2, node: b1, site: site-b, address: \"127.10.2.1:7400\" }\n"
                               "  - { id: 3, node: c1, site: site-c, address: \"127.10.3.1:7400\", witness: true }\n";
    char services[128], host[128];

    (void)snprintf(services, sizeof services, "%s/s.yaml", directory);
    (void)snprintf(host, sizeof host, "%s/a1.yaml", directory);
    write_text(services, "%s      - { step: app, action: run, with: { program: start-app } }\n", yaml);
    write_text(host, "%s", node);
    assert_int_equal(run("config", "check", services, host), 1);
    assert_says(err,
                "a1.yaml:1:1: error: service app: this host lists no program start-app; add - { name: start-app, ");
    write_text(host, "%sprograms:\n  - { name: start-app, run: [ \"/bin/true\" ] }\n", node);
    assert_int_equal(run("config", "check", services, host), 0);
    write_text(services,
               "%s      - { step: follow, action: redis, with: { login: redis, command: follow }, at: others, "
               "on_failure: ask }\n",
               yaml);
    write_text(host, "%ssecrets:\n  - { name: redis, from: \"env:REDIS\" }\n", node);
    assert_int_equal(run("config", "check", services, host), 1);
    assert_says(err, "this host lists no secret redis-site-b");
    (void)unlink(services);
    (void)unlink(host);
}

TEST(events_why_and_approval)
{
    char id[24];

    api_fixture_begin(FIXTURE_PROPOSE);
    for (int i = 0; i < 500; i++) {
        assert_int_equal(run("incidents", "--json"), 0);
        (void)snprintf(id, sizeof id, "%d",
                       (int)json_look_int(json_item(json_look(parsed(), "incidents"), 0), "id", 0));
        if (strcmp(id, "0") != 0)
            break;
    }
    assert_int_equal(run("status"), 0);
    assert_says(out, "  way out: coordctl approve ");
    assert_int_equal(run("promote", "site-b"), 1);
    assert_says(err, "  way out: coordctl approve ");
    assert_int_equal(run("events"), 0);
    assert_says(out, "  alarm       app: failover from site-a to site-b is proposed");
    assert_int_equal(run("events", "--json", "--since", "3"), 0);
    (void)parsed();
    assert_int_equal(run("why", "app"), 0);
    assert_says(out,
                "\nIf site-a is lost, does the service move to site-b by itself? NO\n  BLOCKS  operation   operation ");
    assert_says(out, "\n  ok      none of these blocks: target, able, standby, armed, paused, mode, ");
    assert_says(out, "What happened");
    assert_int_equal(run("approve", id, "--reason", "seen"), 0);
    assert_says(out, " approved\n");
    assert_int_equal(run("approve", id), 1);
    assert_int_equal(run("abort", "x"), 1);
}

TEST(followed_events_end_with_the_node_and_exit_3)
{
    char line[2000];
    bool told = false;
    FILE *follower;
    int status;

    api_fixture_begin(FIXTURE_READY);
    follower =
        popen("exec " COORDCTL " events -f --json 2>&1", "r"); /* NOLINT(cert-env33-c): no word of it is foreign */
    assert_non_null(follower);
    do
        assert_non_null(fgets(line, sizeof line, follower));
    while (strstr(line, "\"event\":\"lease\"") == NULL);
    api_fixture_end();
    while (fgets(line, sizeof line, follower) != NULL)
        told = told || strstr(line, "coordctl events -f at another node") != NULL;
    status = pclose(follower);
    assert_true(told);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 3);
}
