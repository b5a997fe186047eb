/* When a node points a standby that a move has left behind at the new primary. */
#include "core_fixture.h"

#include "node/node_parts.h"
#include "raft/rnode_internal.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static struct node n;
static enum rejoin_scope asked;

static int64_t zero(void *ctx)
{
    (void)ctx;
    return 0;
}

static void wake(void *ctx)
{
    (void)ctx;
}

static bool streams(void *ctx, service_id service, site_id site, struct node_look *out)
{
    (void)ctx, (void)service, (void)site;
    *out = (struct node_look){ .opinion.streaming = true, .read = true };
    return true;
}

static void is_old(void *ctx, service_id service, enum rejoin_scope scope)
{
    (void)ctx, (void)service;
    asked = scope;
}

/* Lets the pause pass, and gives the scope of the look that follows. */
static enum rejoin_scope next_look(void)
{
    n.services[APP].rejoin = REJOIN_NONE;
    n.services[APP].rejoin_us = 0;
    node_rejoin_tick(&n, APP);
    assert_int_equal(n.services[APP].rejoin, REJOIN_LOOKS);
    return asked;
}

static void end_rejoin(bool done)
{
    n.services[APP].rejoin = REJOIN_RUNS;
    node_server_rejoined(&n, APP, done);
}

/* The server at B streams, perhaps through the old primary. Gives its view. */
static struct site_view *leave_behind(struct core *k)
{
    static struct rnode raft = { .published.leader = NODE_A };

    k->holding.lsn = 0x9000;
    assert_accepted(core_renew(k, true), k);
    core_app(k)->views[B].left_behind = true;
    core_app(k)->views[B].unreceived_ms = 0;
    n.config = (struct node_setup){ .self = NODE_B, .site = "site-b" };
    n.ports = (struct node_ports){ .look = streams, .wake = wake, .now_us = zero, .is_old = is_old };
    n.state = &k->state;
    n.rnode = &raft;
    n.acts_from = 1;
    n.holder.services[APP] = (struct holder_service){ .local = true, .obstacle = OBSTACLE_NONE };
    n.services[APP] = (struct node_service){ .rejoin_for = A };
    assert_int_equal(next_look(), REJOIN_STUCK);
    return &core_app(k)->views[B];
}

TEST_ON(a_standby_that_was_left_behind_is_repointed_once_though_it_streams, struct core *k)
{
    (void)leave_behind(k);
    end_rejoin(true);
    assert_int_equal(next_look(), REJOIN_UNFINISHED);
}

TEST_ON(repointing_is_given_up_after_five_tries_but_only_while_the_server_receives, struct core *k)
{
    for (int64_t unreceived_ms = 0; unreceived_ms <= 1; unreceived_ms++) {
        struct site_view *view = leave_behind(k);

        view->left_behind = false; /* its stream has ended once, and has come back */
        view->unreceived_ms = unreceived_ms;
        for (unsigned i = 0; i < 5; i++) {
            assert_int_equal(next_look(), REJOIN_STUCK);
            end_rejoin(false);
        }
        assert_int_equal(next_look(), unreceived_ms == 0 ? REJOIN_OLD_PRIMARY : REJOIN_STUCK);
    }
}

TEST_ON(a_node_does_not_repoint_what_another_executor_has_seen_to, struct core *k)
{
    struct site_view *view = leave_behind(k);

    view->executor = NODE_C;
    view->left_behind = false;
    node_rejoin_tick(&n, APP);
    view->executor = NODE_B;
    assert_int_equal(next_look(), REJOIN_UNFINISHED);
}
