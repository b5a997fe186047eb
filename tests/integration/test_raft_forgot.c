/* A directory that was wiped, or came back from a backup: its files are consistent, and it has forgotten what it acknowledged. */

#include "test_raft_harness.h"
#include "tests/test.h"

AROUND_EACH_TEST(cluster_setup, cluster_teardown);

static unsigned log_count(unsigned id, const char *words)
{
    static char text[1 << 18];
    char path[300];
    unsigned count = 0;
    snprintf(path, sizeof path, "%s/stderr%u", cluster.dir, id);
    FILE *f = fopen(path, "re");
    assert_non_null(f);
    text[fread(text, 1, sizeof text - 1, f)] = '\0';
    fclose(f);
    for (const char *at = strstr(text, words); at != NULL; at = strstr(at + 1, words))
        count++;
    return count;
}

static bool log_says(unsigned id, const char *words)
{
    return log_count(id, words) > 0;
}

/* The leader has this node's statement about all that it holds now. `number`: one that was not put yet. */
static void await_statement(unsigned leader, unsigned id, unsigned number)
{
    unsigned stated = log_count(id, "event=acknowledged");
    cluster_put(leader, number);
    for (int64_t end = cluster_now_ms() + WAIT_MS; log_count(id, "event=acknowledged") == stated;)
        assert_true(cluster_now_ms() < end);
}

TEST(a_member_restored_from_a_backup_is_found_and_stays_out)
{
    char text[4096];

    cluster_start_all();
    unsigned leader = cluster_leader();
    unsigned id = leader % CLUSTER_NODES + 1;
    for (unsigned n = 0; n < 10; n++)
        cluster_put(leader, n);
    cluster_expect_all(10);
    cluster_kill(id);
    shell("cp -a --sparse=always %s %s/backup", cluster.nodes[id].dir, cluster.dir);
    cluster_start(id);
    for (unsigned n = 10; n < 30; n++)
        cluster_put(leader, n);
    cluster_expect_all(30);
    await_statement(leader, id, 30);
    cluster_kill(id);
    shell("rm -r %s && mv %s/backup %s", cluster.nodes[id].dir, cluster.dir, cluster.nodes[id].dir);
    cluster_start(id);
    assert_int_equal(cluster_ended(id), 42);
    /* The leader tells the member before it writes its own line. */
    for (int64_t end = cluster_now_ms() + WAIT_MS; !log_says(leader, "event=member_forgot");)
        assert_true(cluster_now_ms() < end);
    assert_true(log_says(id, "its directory was wiped, or is an old copy"));
    assert_int_equal(cluster_start_refused(id, text, sizeof text), 1);
    assert_non_null(strstr(text, "condemned"));
    assert_non_null(strstr(text, "quarantine"));
    cluster_put(leader, 31); /* the others go on */
}

TEST(a_member_bootstrapped_again_helps_nobody_to_lose_entries)
{
    cluster_start_all();
    cluster_put(cluster_leader(), 0);
    cluster_expect_all(1);
    cluster_kill(3); /* is behind from here on */
    for (unsigned n = 1; n < 30; n++)
        cluster_put(1, n);
    cluster_kill(1); /* alone has them all, once node 2 is wiped */
    cluster_kill(2);
    shell("rm -r %s", cluster.nodes[2].dir);
    cluster_bootstrap_node(2);
    cluster_start(2);
    cluster_start(3);
    for (int64_t end = cluster_now_ms() + WAIT_MS; !log_says(2, "event=vote_withheld");)
        assert_true(cluster_now_ms() < end);
    cluster_start(1);
    cluster_leader();
    cluster_expect_all(30);
}
