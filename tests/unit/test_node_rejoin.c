/* When a node makes its server follow a new primary, and when it gives that up. */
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

static bool rejoins(void *ctx, service_id service)
{
    (void)ctx, (void)service;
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
    n.ports =
        (struct node_ports){ .look = streams, .wake = wake, .now_us = zero, .rejoins = rejoins, .is_old = is_old };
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
    assert_false(node_rejoin_is_settled(&n, APP));
    end_rejoin(true);
    assert_true(node_rejoin_is_settled(&n, APP));
    assert_int_equal(next_look(), REJOIN_UNFINISHED);
    core_app(k)->primary = C; /* before the next tick */
    assert_false(node_rejoin_is_settled(&n, APP));
}

TEST_ON(repointing_is_given_up_after_five_tries_but_only_while_the_server_receives, struct core *k)
{
    for (int64_t unreceived_ms = 0; unreceived_ms <= 1; unreceived_ms++) {
        struct site_view *view = leave_behind(k);

        view->unreceived_ms = unreceived_ms;
        for (unsigned i = 0; i < 5; i++) {
            assert_int_equal(next_look(), REJOIN_STUCK);
            end_rejoin(false);
        }
        assert_int_equal(next_look(), unreceived_ms == 0 ? REJOIN_OLD_PRIMARY : REJOIN_STUCK);
        assert_int_equal(node_rejoin_is_settled(&n, APP), unreceived_ms == 0);
    }
}

TEST_ON(a_node_does_not_repoint_what_the_log_knows_to_follow, struct core *k)
{
    leave_behind(k)->left_behind = false;
    assert_int_equal(next_look(), REJOIN_UNFINISHED);
}

/* The service has moved away and back between two ticks. */
TEST_ON(a_standby_is_repointed_each_time_that_it_is_left_behind, struct core *k)
{
    struct site_view *view = leave_behind(k);

    end_rejoin(true);
    view->left_behind = false;
    assert_int_equal(next_look(), REJOIN_UNFINISHED);
    view->left_behind = true;
    assert_int_equal(next_look(), REJOIN_STUCK);
}

/* A person has repaired the server and failed back before the next try. The verdict on a silent guard needs OBSTACLE_SILENT. */
TEST_ON(a_failed_rejoin_is_forgotten_when_the_site_is_the_primary_again, struct core *k)
{
    n = (struct node){ .config = { .self = NODE_B, .site = "site-b" }, .services[APP].rejoins_failed = 1 };
    n.state = &k->state;
    node_rejoin_tick(&n, APP);
    assert_int_equal(node_rejoin_obstacle(&n, APP, OBSTACLE_SILENT), OBSTACLE_STRANDED);
    core_ready_to_follow(k);
    node_rejoin_tick(&n, APP);
    assert_int_equal(node_rejoin_obstacle(&n, APP, OBSTACLE_SILENT), OBSTACLE_SILENT);
}

static void count_cancels(void *count, service_id service)
{
    (void)service;
    ++*(unsigned *)count;
}

TEST_ON(a_rejoin_does_not_stay_with_a_primary_that_was_replaced, struct core *k)
{
    unsigned count = 0;

    n = (struct node){ .config = { .self = NODE_C, .site = "site-c" }, .services[APP].rejoin = REJOIN_RUNS };
    n.state = &k->state;
    n.ports = (struct node_ports){ .ctx = &count, .now_us = zero, .wake = wake, .rejoin_cancel = count_cancels };
    node_rejoin_tick(&n, APP);
    assert_int_equal(count, 0);
    core_ready_to_follow(k);
    node_rejoin_tick(&n, APP);
    assert_int_equal(count, 1);
    node_server_rejoined(&n, APP, false);
    node_rejoin_tick(&n, APP);
    assert_int_equal(n.services[APP].rejoin_us, 0);
}

TEST_ON(a_persons_rejoin_that_meets_an_election_is_not_used_up, struct core *k)
{
    struct node_service *own = &n.services[APP];

    n = (struct node){ .config = { .self = NODE_B, .site = "site-b" }, .ports.now_us = zero }; /* it knows no leader */
    n.state = &k->state;
    *own = (struct node_service){ .rejoin = REJOIN_ANNOUNCED, .rejoin_order_ms = 77 };
    node_rejoin_tick(&n, APP);
    assert_true(own->rejoin == REJOIN_NONE && own->rejoin_order_ms == 0);
    *own = (struct node_service){ .rejoin = REJOIN_LOOKS, .rejoin_order_ms = 77 };
    node_server_is_old(&n, APP, true, 0);
    assert_true(own->rejoin == REJOIN_NONE && own->rejoin_order_ms == 0);
    *own = (struct node_service){ .rejoin = REJOIN_LOOKS, .rejoin_order_ms = 77 };
    node_server_is_old(&n, APP, false, 0);
    assert_true(own->rejoin == REJOIN_NONE && own->rejoin_order_ms == 77); /* answered: there was nothing to do */
}
