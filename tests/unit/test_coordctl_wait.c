/* Commands after which a script may stop a node: they succeed only when their entry has taken effect. */
#include "coordctl_fixture.h"

AROUND_EACH_TEST(NULL, api_fixture_teardown);

TEST(a_pause_that_the_primary_has_not_confirmed_says_so)
{
    api_fixture_begin(FIXTURE_BEHIND);
    assert_int_equal(run("pause", "app"), 4);
    assert_says(out, "app is paused");
    assert_says(err, "the primary's node has not confirmed");
}

TEST(neither_a_pause_nor_its_end_is_confirmed_before_the_guard_follows)
{
    api_fixture_begin(FIXTURE_UNHEEDING);
    assert_int_equal(run("pause", "app"), 4);
    assert_says(err, "the primary's node has not confirmed");
    assert_int_equal(run("resume", "app"), 4);
    assert_says(err, "a failover may still need a person");
}

TEST(a_node_that_loses_its_vote_is_awaited_until_raft_has_dropped_it)
{
    static const char *const ways[] = { "demote", "remove" };

    api_fixture_begin(FIXTURE_UNHEEDING);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(run("members", ways[i], "c1", "--timeout", "3s"), 4);
        assert_says(err, "Raft may still need the vote of node c1");
    }
}

TEST(only_a_node_that_was_removed_may_leave_during_that_wait)
{
    static const struct {
        const char *way, *node;
        int exit_code;
    } cases[] = { { "remove", "b1", 4 }, { "demote", "c1", 4 }, { "remove", "c1", 0 }, { "remove", "3", 0 } };

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        api_fixture_begin(FIXTURE_LEAVES);
        assert_int_equal(run("members", cases[i].way, cases[i].node, "--timeout", "3s"), cases[i].exit_code);
        assert_says(err, cases[i].exit_code == 0 ? "no longer answers" : "Raft may still need the vote");
        api_fixture_end();
    }
}

static void expect_shadow_unconfirmed(enum fixture_mode mode, const char *words)
{
    api_fixture_begin(mode);
    assert_int_equal(run("config"), 0);
    assert_int_equal(run_with(replaced(out, "mode: auto", "mode: shadow"), "apply", "-f", "-"), 4);
    assert_says(out, "applied as version");
    assert_says(err, words);
    api_fixture_end();
}

TEST(an_apply_does_not_succeed_before_the_primary_has_confirmed_shadow)
{
    expect_shadow_unconfirmed(FIXTURE_UNHEEDING, "the primary's node has not confirmed");
    expect_shadow_unconfirmed(FIXTURE_LEAVES, "no longer answers");
}

TEST(a_switchover_does_not_succeed_while_clients_wait_for_the_old_primary)
{
    api_fixture_begin(FIXTURE_READY);
    change_services("replication: async\n", "replication: sync\n");
    assert_int_equal(run("switchover", "site-b", "--json", "--timeout", "4s"), 4);
    assert_says(err, "keep site-a running");
    assert_non_null(parsed());
    assert_int_equal(run("switchover", "site-b", "--timeout", "1s"), 4);
    assert_says(err, "keep the other servers running");
}

TEST(nor_does_a_promotion_that_has_become_a_switchover)
{
    api_fixture_begin(FIXTURE_READY);
    change_services("replication: async\n", "replication: sync\n");
    assert_int_equal(run("promote", "site-b", "--timeout", "4s"), 4);
    assert_says(err, "keep site-a running");
    assert_int_equal(run("promote", "site-b", "--timeout", "1s"), 4);
}

TEST(a_takeover_whose_step_was_given_up_does_not_succeed)
{
    api_fixture_begin(FIXTURE_NO_DNS);
    change_services("on_failure: retry", "on_failure: continue");
    assert_int_equal(run("takeover"), 1);
    assert_says(out, "is over, with a step that did not succeed, after");
    assert_int_equal(run("promote", "site-b"), 0); /* the database has moved, so a script must not repeat it */
    assert_says(out, "is done, with a step that did not succeed, after");
    change_services(
        "    runbooks:\n",
        "    runbooks:\n      - { runbook: again, steps: [ { step: dns, action: http, on_failure: continue } ] }\n");
    assert_int_equal(run("run", "again"), 1);
}

TEST(a_node_that_is_behind_vouches_for_nothing)
{
    api_fixture_begin(FIXTURE_BEHIND);
    assert_int_equal(run("members", "demote", "b1", "--timeout", "3s"), 4);
    assert_says(err, "Raft may still need the vote of node b1");
    assert_int_equal(run("members", "remove", "b1", "--timeout", "3s"), 4);
    assert_says(err, "Raft may still need the vote of node b1");
    assert_int_equal(run("failback"), 3);
    assert_int_equal(run("drill", "schedule"), 3);
}

TEST(a_dry_run_ends_as_the_apply_would)
{
    api_fixture_begin(FIXTURE_STUCK);
    assert_int_equal(run("promote", "site-b", "--no-wait"), 0);
    assert_int_equal(run("config"), 0);
    assert_int_equal(run_with(replaced(out, "mode: auto", "mode: shadow"), "apply", "-f", "-", "--dry-run"), 1);
    assert_says(out, "an apply would be refused now");
}
