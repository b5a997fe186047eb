/* coordctl over the network: the same commands, and what it says when a certificate, a key, a role or a server is not what it should be. */
#include "coordctl_fixture.h"
#include "tls_fixture.h"

#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define PORT_FIRST "  way out: is this the port of the key `api` in its node file"

/* With the files of `name`. */
#define run_as(name, ...)                                                                                              \
    run("--server", fixture.server, "--certificate", tls_fixture_path(name, "crt"), "--key",                           \
        tls_fixture_path(name, "key"), "--authority", tls_fixture_path("ca", "crt"), __VA_ARGS__)

static int open_all(void **state)
{
    (void)state;
    (void)tls_fixture_open();
    (void)unsetenv("COORD_SOCKET");
    (void)unsetenv("COORD_SERVER");
    (void)unsetenv("COORD_PKI");
    tls_fixture_authority("ca");
    tls_fixture_authority("other");
    tls_fixture_issue("node", "ca", "coord:node:3", 0, 0);
    tls_fixture_issue("alice", "ca", "coord:operator:alice", 0, 0);
    tls_fixture_issue("bob", "ca", "coord:viewer:bob", 0, 0);
    tls_fixture_issue("late", "ca", "coord:operator:late", -2 * DAY_S, -DAY_S);
    tls_fixture_issue("early", "ca", "coord:operator:early", DAY_S, 2 * DAY_S);
    tls_fixture_issue("stranger", "other", "coord:operator:stranger", 0, 0);
    tls_fixture_issue("anonymous", "ca", NULL, 0, 0);
    return 0;
}

AROUND_ALL_TESTS(open_all, tls_fixture_teardown);
AROUND_EACH_TEST(NULL, api_fixture_teardown);

TEST(the_same_commands_work_from_afar)
{
    api_fixture_begin_port(FIXTURE_READY, "node");
    assert_int_equal(run_as("alice", "status"), 0);
    assert_says(out, "node c1 at site-c (leader)");
    assert_int_equal(run_as("bob", "--json", "status", "app"), 0);
    assert_string_equal(json_look_text(parsed(), "name"), "app");
    assert_int_equal(run_as("alice", "pause", "app"), 0);
    assert_int_equal(run_as("alice", "resume", "app"), 0);
    assert_int_equal(run_as("alice", "promote", "site-b", "-s", "app", "--reason", "a drill"), 0);
    assert_says(out, "canary      site-b     done: canary by the fixture"); /* followed step by step */
    assert_says(out, " is done after ");
    assert_int_equal(run_as("bob", "incidents"), 0);
    assert_says(out, "switchover  app      site-a  site-b  done");
    assert_says(out, "alice via c1");
    assert_int_equal(run_as("bob", "events"), 0);
    assert_says(out, "paused by alice via c1");
}

/* True: it was told an event, and that the node has ended, which it does after `after_us`. */
static bool follows_until_the_end(useconds_t after_us)
{
    pid_t follower;
    int status = -1;

    api_fixture_begin_port(FIXTURE_READY, "node");
    follower = fork();
    if (follower == 0)
        _exit(run_as("bob", "events", "-f", "--json") == 3 && strstr(out, "\"event\":\"lease\"") != NULL ? 0 : 1);
    (void)usleep(after_us);
    api_fixture_end();
    assert_int_equal(waitpid(follower, &status, 0), follower);
    return status == 0;
}

TEST(events_are_followed_from_afar_until_the_node_ends)
{
    useconds_t after_us = 250000;

    while (!follows_until_the_end(after_us)) { /* a busy machine had not connected yet */
        assert_true(after_us < 16000000);
        after_us *= 2;
    }
}

/* In /proc/net/tcp, timer 2 of an established connection (state 1) is the keepalive timer. */
static bool port_is_kept_alive(unsigned port)
{
    FILE *table = fopen("/proc/net/tcp", "re");
    unsigned remote, state, timer;
    char line[256];
    bool found = false;

    assert_non_null(table);
    while (!found && fgets(line, sizeof line, table) != NULL)
        found = sscanf(line, "%*d: %*x:%*x %*x:%x %x %*x:%*x %x", &remote, &state, &timer) == 3 && remote == port &&
                state == 1 && timer == 2;
    (void)fclose(table);
    return found;
}

TEST(the_kernel_watches_a_stream_of_events_for_a_node_that_is_lost)
{
    unsigned port, looks = 0;
    pid_t follower;

    api_fixture_begin_port(FIXTURE_READY, "node");
    port = (unsigned)atoi(strrchr(fixture.server, ':') + 1);
    follower = fork();
    if (follower == 0)
        _exit(run_as("bob", "events", "-f"));
    while (!port_is_kept_alive(port) && ++looks < 2000)
        (void)usleep(10000);
    api_fixture_end();
    assert_int_equal(waitpid(follower, NULL, 0), follower);
    assert_true(looks < 2000);
}

TEST(a_role_that_does_not_suffice_is_told_with_the_way_out)
{
    api_fixture_begin_port(FIXTURE_READY, "node");
    assert_int_equal(run_as("bob", "pause", "app"), 1);
    assert_says(
        err,
        "coordctl: refused: viewer bob may look, and change nothing\n  way out: a certificate with the role operator");
    assert_int_equal(run_as("bob", "promote", "site-b", "-s", "app"), 1);
    assert_says(err, "viewer bob may look, and change nothing");
}

TEST(a_certificate_that_is_no_good_is_told_before_anything_is_sent)
{
    static const struct {
        const char *name, *says;
    } cases[] = { { "late", "late.crt expired on " },
                  { "early", "is the clock of this machine right?" },
                  { "stranger", "stranger.crt cannot be verified by the authority in " },
                  { "anonymous", "it must name exactly one of coord:node:ID" },
                  { "nobody", "nobody.crt: No such file or directory" } };

    api_fixture_begin_port(FIXTURE_READY, "node");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(run_as(cases[i].name, "status"), 1);
        assert_says(err, cases[i].says);
        assert_null(strstr(err, PORT_FIRST)); /* no port was asked */
        assert_string_equal(out, "");
    }
    assert_int_equal(run_as("late", "status"), 1);
    assert_says(err, "  way out: coordctl pki show FILE");
    assert_int_equal(run("--server", fixture.server, "--certificate", tls_fixture_path("alice", "crt"), "--key",
                         tls_fixture_path("bob", "key"), "--authority", tls_fixture_path("ca", "crt"), "status"),
                     1);
    assert_says(err, "bob.key: it is not the key of certificate ");
    assert_int_equal(run_as("late", "status", "--json"), 1);
    assert_says(out, "\"status\":\"refused\"");
    assert_says(out, "coordctl pki client");
    assert_int_equal(chmod(tls_fixture_path("alice", "key"), 0644), 0);
    assert_int_equal(run_as("alice", "status"), 1);
    assert_says(err, "chmod 600 ");
    assert_int_equal(chmod(tls_fixture_path("alice", "key"), 0600), 0);
    assert_int_equal(run("--server", fixture.server, "status"), 1);
    assert_says(err, "a server asks for a certificate: --pki DIR");
}

TEST(a_certificate_that_ends_soon_is_told_once)
{
    tls_fixture_issue("ending", "ca", "coord:operator:ending", -336 * DAY_S, 29 * DAY_S);
    tls_fixture_issue("lasting", "ca", "coord:operator:lasting", -334 * DAY_S, 31 * DAY_S);
    tls_fixture_issue("brief", "ca", "coord:operator:brief", -4 * DAY_S, 3 * DAY_S);
    api_fixture_begin_port(FIXTURE_READY, "node");
    assert_int_equal(run_as("ending", "promote", "site-b", "-s", "app"), 0); /* several requests */
    assert_says(err, "ending.crt expires on ");
    assert_null(strstr(strstr(err, "expires on ") + 1, "expires on "));
    assert_int_equal(run_as("lasting", "incidents"), 0);
    assert_string_equal(err, "");
    assert_int_equal(run_as("brief", "incidents"), 0);
    assert_string_equal(err, "");
}

TEST(a_server_of_another_cluster_is_refused)
{
    api_fixture_begin_port(FIXTURE_READY, "node");
    assert_int_equal(run("--server", fixture.server, "--certificate", tls_fixture_path("stranger", "crt"), "--key",
                         tls_fixture_path("stranger", "key"), "--authority", tls_fixture_path("other", "crt"), "pause",
                         "app"),
                     1);
    assert_says(err, "coordctl: refused: 127.0.0.1:");
    assert_says(err, "the certificate it shows (node 3) is not accepted");
    assert_says(err, PORT_FIRST);
    assert_says(err, "then: coordctl pki show FILE");
    api_fixture_end();
    api_fixture_begin_port(FIXTURE_READY, "alice"); /* a person poses as a node */
    assert_int_equal(run_as("bob", "status"), 1);
    assert_says(err, "its certificate is that of operator alice, not of a node");
}

TEST(a_port_that_is_not_the_api_is_asked_about_first)
{
    api_fixture_begin_port(FIXTURE_READY, NULL); /* in the open */
    assert_int_equal(run_as("alice", "status"), 1);
    assert_says(err, "it does not speak TLS\n" PORT_FIRST);
    assert_int_equal(run_as("alice", "events", "-f"), 1);
    assert_says(err, PORT_FIRST);
}

TEST(the_next_server_is_asked_when_one_is_not_there)
{
    char servers[128];

    api_fixture_begin_port(FIXTURE_READY, "node");
    (void)snprintf(servers, sizeof servers, "127.0.0.1:1,%s", fixture.server);
    assert_int_equal(run("--server", servers, "--certificate", tls_fixture_path("alice", "crt"), "--key",
                         tls_fixture_path("alice", "key"), "--authority", tls_fixture_path("ca", "crt"), "status"),
                     0);
    assert_says(out, "node c1 at site-c");
    assert_says(err, "coordctl: 127.0.0.1:1: Connection refused; asking 127.0.0.1:");
    api_fixture_end();
    assert_int_equal(run_as("alice", "status"), 3);
    assert_says(err, "Connection refused\n  way out: is coordd running there, with the key `api` in its node file?");
    assert_int_equal(run("--server", "127.0.0.1", "--certificate", tls_fixture_path("alice", "crt"), "--key",
                         tls_fixture_path("alice", "key"), "--authority", tls_fixture_path("ca", "crt"), "status"),
                     1);
    assert_says(err, "expected HOST:PORT");
}

/* What `coordctl pki client` makes is what --pki takes. */
TEST(a_directory_of_pki_client_is_all_it_takes)
{
    char pki[160], client[200];

    (void)snprintf(pki, sizeof pki, "%s", tls_fixture_path("pki", "d"));
    (void)snprintf(client, sizeof client, "%s/carol", pki);
    assert_int_equal(run("pki", "init", pki), 0);
    assert_int_equal(run("pki", "client", pki, "carol", "--role", "operator"), 0);
    assert_int_equal(run("pki", "node", pki, "c1", "--id", "3"), 0);
    (void)rename(tls_fixture_path("pki", "d/c1/node.crt"), tls_fixture_path("made", "crt"));
    (void)rename(tls_fixture_path("pki", "d/c1/node.key"), tls_fixture_path("made", "key"));
    (void)rename(tls_fixture_path("ca", "crt"), tls_fixture_path("kept", "crt"));
    (void)rename(tls_fixture_path("pki", "d/authority.crt"), tls_fixture_path("ca", "crt"));
    api_fixture_begin_port(FIXTURE_READY, "made");
    assert_int_equal(run("--server", fixture.server, "--pki", client, "pause", "app"), 0);
    (void)setenv("COORD_SERVER", fixture.server, 1);
    (void)setenv("COORD_PKI", client, 1);
    assert_int_equal(run("why", "app"), 0);
    assert_says(out, "paused by carol via c1");
    assert_int_equal(run("-S", fixture.socket_path, "status"), 0); /* said goes before the environment */
    assert_int_equal(run("-S", fixture.socket_path, "--server", fixture.server, "status"), 2);
    (void)unsetenv("COORD_SERVER");
    (void)unsetenv("COORD_PKI");
    api_fixture_end();
    (void)rename(tls_fixture_path("kept", "crt"), tls_fixture_path("ca", "crt"));
    assert_int_equal(program_run("rm", "", (const char *const[]){ "-r", pki, NULL }), 0);
}
