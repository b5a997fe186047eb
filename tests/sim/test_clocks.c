/* Nodes whose wall clocks are wrong: the log's time stays right, and the lead comes to rest. */
#include "tests/sim/scenario.h"

#define HOUR_MS INT64_C(3600000)

static void assert_time_is_not_ahead(const struct world *w, const struct simnode *right)
{
    assert_true(world_state(w)->now_ms < simnode_wall_ms(right) + CLOCK_OFF_MS);
}

/* Each node in turn is the wrong one, so that it is the first leader in some of these worlds. */
TEST(a_cluster_is_not_founded_at_the_time_of_one_wrong_clock)
{
    struct world_options options = world_options_default();

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = create_with(seed, &options);

        w->nodes[seed % 3]->wall_jump_ms = HOUR_MS;
        assert_time_is_not_ahead(boot(w), w->nodes[(seed + 1) % 3]);
        end(w);
    }
}

TEST(a_machine_that_boots_with_a_wrong_clock_does_not_put_the_log_ahead)
{
    struct world_options options = world_options_default();

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = boot(create_with(seed, &options));

        for (site_id site = 0; site < 3; site++)
            site_kill(w, site);
        w->nodes[seed % 3]->wall_jump_ms = HOUR_MS;
        for (site_id site = 0; site < 3; site++)
            site_start(w, site);
        world_run(w, 5 * SIM_US_PER_S);
        assert_true(world_settled(w));
        assert_time_is_not_ahead(w, w->nodes[(seed + 1) % 3]);
        end(w);
    }
}

/* The two clocks disagree, and no third one will come. */
TEST(a_leader_does_not_wait_for_the_clock_of_a_node_that_stays_down)
{
    struct world_options options = world_options_default();
    struct world *w = boot(create_with(1, &options));

    for (site_id site = 0; site < 3; site++)
        site_kill(w, site);
    w->nodes[1]->wall_jump_ms = HOUR_MS;
    site_start(w, 0);
    site_start(w, 1);
    world_run(w, 5 * SIM_US_PER_S);
    assert_true(world_settled(w));
    assert_time_is_not_ahead(w, w->nodes[0]);
    end(w);
}

/* Node 1 has restarted after node 0 was lost, so its median is of four clocks and the others' of five. Nodes 1 and 4 each take the other's clock for right and
 * their own for wrong. While the lead goes back and forth, no leader counts a lease to its end. */
TEST(nodes_that_disagree_about_the_right_time_do_not_pass_the_lead_back_and_forth)
{
    struct world_options options = world_options_default();
    struct world *w;
    uint64_t term;

    options.node_count = 5;
    w = boot(create_with(1, &options));
    simnode_crash(w->nodes[0]);
    simnode_crash(w->nodes[1]);
    simnode_start(w->nodes[1]);
    w->nodes[2]->wall_jump_ms = w->nodes[4]->wall_jump_ms = -HOUR_MS;
    w->nodes[3]->wall_jump_ms = HOUR_MS;
    world_run(w, 15 * SIM_US_PER_S);
    term = rnode_leadership(w->nodes[1]->node.rnode).term;
    world_run(w, 15 * SIM_US_PER_S);
    assert_int_equal(rnode_leadership(w->nodes[1]->node.rnode).term, term);
    end(w);
}
