/* Three processes on loopback: what was acknowledged is there afterwards, whatever was killed in between. */
#include <signal.h>
#include <time.h>

#include "test_raft_harness.h"
#include "tests/test.h"
#include "tls_fixture.h"

static bool own_network;

static int teardown(void **state)
{
    (void)state;
    if (own_network)
        shell("nft flush ruleset");
    cluster_remove();
    return 0;
}

AROUND_EACH_TEST(cluster_setup, teardown);

static unsigned other_than(unsigned a, unsigned b)
{
    for (unsigned id = 1; id <= CLUSTER_NODES; id++)
        if (id != a && id != b)
            return id;
    return 0;
}

static void burst_begin(unsigned id, unsigned from, unsigned count)
{
    cluster_tell(id, "burst %u %u", from, count);
}

static void burst_end(unsigned id, unsigned count)
{
    char rest[40];
    cluster_hear(id, "burst ", rest, sizeof rest);
    assert_int_equal((unsigned)atoi(rest), count);
}

TEST(every_node_proposes_and_learns_the_outcome_of_its_own_entry)
{
    char rest[100];

    cluster_start_all();
    cluster_leader();
    for (unsigned i = 0; i < 30; i++)
        assert_int_equal(cluster_put(1 + i % CLUSTER_NODES, i), i + 1);
    assert_int_equal(cluster_put(2, 7), 30); /* known already: the outcome is of this entry, not of the first */
    for (unsigned id = 1; id <= CLUSTER_NODES; id++) {
        cluster_tell(id, "put 60001"); /* the leader's admit says no; the same at every node */
        cluster_hear(id, "put 60001 ", rest, sizeof rest);
        assert_string_equal(rest, "refused 0 0");
    }
    cluster_expect_all(30);
    for (unsigned id = 1; id <= CLUSTER_NODES; id++)
        assert_int_equal(cluster_quit(id), 0); /* closes every handle, leaks nothing */
}

TEST(a_follower_alone_says_that_there_is_no_leader)
{
    char rest[100];

    cluster_start(2);
    cluster_tell(2, "put 1");
    cluster_hear(2, "put 1 ", rest, sizeof rest);
    assert_string_equal(rest, "no_leader 0 0");
}

TEST(nothing_acknowledged_is_lost_when_each_node_is_killed_in_turn)
{
    unsigned total = 0;

    cluster_start_all();
    for (unsigned round = 0; round < 6; round++) {
        unsigned leader = cluster_leader();
        /* By turns the leader under a follower's burst, a follower, and the leader that carries the burst's sibling. */
        unsigned victim = round % 2 == 0 ? leader : other_than(leader, 0);
        unsigned writer = other_than(victim, round % 3 == 0 ? leader : 0);
        burst_begin(writer, total, 600);
        cluster_applied_within(writer, total + 100, WAIT_MS);
        cluster_kill(victim);
        cluster_applied_within(writer, total + 200, WAIT_MS);
        cluster_start(victim);
        burst_end(writer, 600);
        total += 600;
    }
    cluster_expect_all(total);
}

TEST(nothing_acknowledged_is_lost_when_all_are_killed_at_once)
{
    unsigned total = 0;

    for (unsigned round = 0; round < 3; round++) {
        cluster_start_all();
        cluster_leader();
        for (unsigned i = 0; i < 60; i++, total++)
            cluster_put(1 + total % CLUSTER_NODES, total);
        for (unsigned id = 1; id <= CLUSTER_NODES; id++)
            cluster_kill(id);
    }
    cluster_start_all();
    cluster_expect_all(total);
}

TEST(a_node_behind_the_log_comes_back_through_a_snapshot_and_nobody_crashes)
{
    unsigned total = 0, restored = 0;

    cluster.threshold = "40";
    cluster.trailing = "10";
    cluster_start_all();
    for (unsigned round = 0; round < 6; round++) {
        unsigned leader = cluster_leader();
        unsigned victim = round % 2 == 0 ? leader : other_than(leader, 0);
        unsigned writer = other_than(victim, 0);
        char rest[64];
        unsigned snapshots = 0, dropped = 0;
        burst_begin(writer, total, 400);
        cluster_applied_within(writer, total + 50, WAIT_MS);
        cluster_kill(victim);
        burst_end(writer, 400);
        total += 400;
        cluster_start(victim);
        burst_begin(writer, total, 200); /* it writes its own snapshots while the leader's arrive */
        burst_end(writer, 200);
        total += 200;
        cluster_expect_all(total);
        cluster_tell(victim, "counters");
        cluster_hear(victim, "counters ", rest, sizeof rest);
        assert_int_equal(sscanf(rest, "%u %u", &snapshots, &dropped), 2);
        restored += snapshots > 1; /* one at its start, another one from the leader */
    }
    assert_true(restored > 0);
    for (unsigned id = 1; id <= CLUSTER_NODES; id++)
        assert_int_equal(cluster_quit(id), 0);
}

TEST(leadership_goes_where_it_is_sent)
{
    char rest[40];

    cluster_start_all();
    for (unsigned i = 0; i < 6; i++) {
        unsigned leader = cluster_leader();
        unsigned target = 1 + leader % CLUSTER_NODES;
        cluster_tell(target, "transfer %u", target);
        cluster_hear(target, "transfer ", rest, sizeof rest);
        assert_string_equal(rest, "refused"); /* it does not lead */
        cluster_tell(leader, "transfer %u", target);
        cluster_hear(leader, "transfer ", rest, sizeof rest);
        assert_string_equal(rest, "ok");
        int64_t end = cluster_now_ms() + WAIT_MS;
        while (cluster_leader() != target && cluster_now_ms() < end)
            ;
        assert_int_equal(cluster_leader(), target);
        cluster_put(leader, i);
    }
    cluster_expect_all(6);
}

TEST(a_stopped_leader_is_replaced_and_follows_when_it_wakes)
{
    cluster_start_all();
    unsigned leader = cluster_leader();
    unsigned writer = other_than(leader, 0);
    cluster_put(writer, 0);
    kill(cluster.nodes[leader].pid, SIGSTOP);
    for (unsigned i = 1; i < 20; i++)
        cluster_put(writer, i);
    kill(cluster.nodes[leader].pid, SIGCONT);
    cluster_put(leader, 20); /* it may not answer from the term that is over */
    assert_int_not_equal(cluster_leader(), 0);
    cluster_expect_all(21);
}

TEST(a_healed_partition_is_noticed_by_us_before_tcp_would)
{
    if (!own_network)
        skip(); /* dropping packets takes root */
    cluster_start_all();
    unsigned leader = cluster_leader();
    unsigned cut = other_than(leader, 0);
    char host[64];
    snprintf(host, sizeof host, "%.*s", (int)strcspn(cluster.nodes[cut].address, ":"), cluster.nodes[cut].address);
    shell("nft 'add table ip t; add chain ip t c { type filter hook output priority 0; }; "
          "add rule ip t c ip saddr %s drop; add rule ip t c ip daddr %s drop'",
          host, host);
    for (unsigned i = 0; i < 50; i++)
        cluster_put(leader, i);
    assert_false(cluster_applied_within(cut, 1, 27000)); /* it is cut off, and TCP's next try is 24 s away */
    shell("nft flush ruleset");
    assert_true(cluster_applied_within(cut, 50, 18000));
    cluster_put(cut, 50); /* messages are connected again, too */
    cluster_expect_all(51);
}

static void reload(unsigned id)
{
    char rest[40];
    cluster_tell(id, "reload");
    cluster_hear(id, "reload ", rest, sizeof rest);
    assert_string_equal(rest, "ok");
}

TEST(the_authority_is_replaced_under_a_running_cluster)
{
    char ca[200], new_ca[200];
    snprintf(ca, sizeof ca, "%s", tls_fixture_path("ca", "crt"));
    snprintf(new_ca, sizeof new_ca, "%s", tls_fixture_path("new-ca", "crt"));
    cluster_start_all();
    uint64_t count = cluster_put(cluster_leader(), 0);
    tls_fixture_authority("new-ca");
    shell("cat %s >> %s", new_ca, ca);
    for (unsigned id = 1; id <= CLUSTER_NODES; id++)
        reload(id);
    for (unsigned id = 1; id <= CLUSTER_NODES; id++) { /* every pair meets, one old and one new */
        cluster_certificate(id, cluster.nodes[id].certificate, "new-ca");
        reload(id);
        cluster_kill(other_than(id, 0));
        count = cluster_put(cluster_leader(), id);
        cluster_start(other_than(id, 0));
        cluster_expect_all(count);
    }
    shell("cat %s > %s", new_ca, ca);
    for (unsigned id = 1; id <= CLUSTER_NODES; id++)
        reload(id);
    cluster_kill(cluster_leader());
    cluster_expect_all(cluster_put(cluster_leader(), 4));
}

TEST(a_node_without_tls_is_no_part_of_the_cluster)
{
    char rest[40];
    unsigned certificate = 0, hello = 0;
    cluster.nodes[3].certificate = NULL;
    cluster_start_all();
    cluster_put(1, 0);
    for (int64_t end = cluster_now_ms() + WAIT_MS; certificate == 0 && cluster_now_ms() < end;) {
        cluster_tell(1, "refused");
        cluster_hear(1, "refused ", rest, sizeof rest);
        assert_int_equal(sscanf(rest, "%u %u", &certificate, &hello), 2);
    }
    assert_true(certificate > 0);
    assert_false(cluster_applied_within(3, 1, 1000));
    cluster_tell(3, "put 7");
    cluster_hear(3, "put 7 no_leader", rest, sizeof rest);
}

int main(void)
{
    own_network = cluster_own_network();
    return test_run_all();
}
