/* The lead is handed to a node that cannot win the election, or should not. */
#include "tests/sim/scenario.h"

static uint64_t term_at(const struct world *w, unsigned node)
{
    return rnode_leadership(w->nodes[node]->rnode).term;
}

static void ask_to_lead(struct world *w, unsigned node)
{
    command_clear(w->scratch, COMMAND_LEAD);
    w->scratch->lead.node = w->nodes[node]->id;
    assert_true(world_operator(w));
}

static bool has_moved(struct world *w)
{
    return service(w)->primary == 1 && world_settled(w);
}

/* Its requests for votes arrive, and the answers do not. */
TEST(a_successor_that_falls_deaf_deposes_no_later_leader)
{
    struct world_options options = world_options_default();

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = boot(create_with(seed, &options));
        uint64_t term = term_at(w, 1);

        ask_to_lead(w, 1);
        for (unsigned steps = 0; term_at(w, 1) == term; steps++)
            assert_true(sim_step(w->sim) && steps < 100000);
        net_cut(&w->net, 0, 1, true);
        net_cut(&w->net, 2, 1, true);
        world_run(w, 20 * SIM_US_PER_S);
        term = term_at(w, 0);
        world_run(w, 20 * SIM_US_PER_S);
        assert_int_equal(term_at(w, 0), term);
        assert_true(world_settled(w));
        end(w);
    }
}

TEST(a_node_that_is_asked_to_lead_is_passed_over_while_it_reaches_no_majority)
{
    struct world_options options = world_options_default();
    struct world *w;
    uint64_t term;

    options.node_count = 4;
    w = boot(create_with(1, &options));
    ask_to_lead(w, 3);
    world_run(w, 10 * SIM_US_PER_S);
    for (unsigned i = 0; i < 2; i++) {
        net_cut(&w->net, i, 3, true);
        net_cut(&w->net, 3, i, true);
    }
    world_run(w, 20 * SIM_US_PER_S);
    term = term_at(w, 2);
    world_run(w, 20 * SIM_US_PER_S);
    assert_int_equal(term_at(w, 2), term);
    net_cut(&w->net, 0, 3, false);
    net_cut(&w->net, 3, 0, false);
    world_run(w, 10 * SIM_US_PER_S);
    assert_true(simnode_leads(w->nodes[3]));
    end(w);
}

/* The witness would not hear the standby's node, so it could not even replace a server that fails alone. */
TEST(the_lead_stays_with_the_only_node_that_reaches_all)
{
    struct world_options options = world_options_default();
    struct world *w = boot(create_with(1, &options));

    ask_to_lead(w, 0);
    world_run(w, 10 * SIM_US_PER_S);
    net_cut(&w->net, 1, 2, true);
    net_cut(&w->net, 2, 1, true);
    world_run(w, 620 * (int64_t)SIM_US_PER_S); /* the request runs out */
    assert_true(simnode_leads(w->nodes[0]));
    server_pause(&service(w)->servers[0]);
    assert_true(world_run_until(w, has_moved, 20 * SIM_US_PER_S));
    net_heal(&w->net);
    world_run(w, 10 * SIM_US_PER_S);
    assert_true(simnode_leads(w->nodes[2]));
    end(w);
}

TEST(only_a_leader_that_must_go_hands_over_to_a_node_with_a_cut_link)
{
    struct world_options options = world_options_default();
    struct world *w = boot(create_with(1, &options));
    struct node *witness = &w->nodes[2]->node;

    world_run(w, 10 * SIM_US_PER_S);
    leader_unfit(&witness->leader, 1u << 2, 1u << 1); /* its own clock is wrong */
    assert_int_equal(leader_transfer_to(&witness->leader, witness->state), w->nodes[0]->id);
    assert_int_equal(leader_successor(&witness->leader, witness->state), w->nodes[0]->id);
    leader_unfit(&witness->leader, 1u << 2, 1u << 0 | 1u << 1);
    assert_int_equal(leader_transfer_to(&witness->leader, witness->state), 0);
    assert_int_equal(leader_successor(&witness->leader, witness->state), w->nodes[1]->id);
    end(w);
}

/* If the receiver itself is down, the lead would go round and round. */
TEST(a_node_gives_the_lead_up_for_a_message_only_once_in_ten_minutes)
{
    struct world_options options = world_options_default();
    struct world *w = boot(create_with(1, &options));
    struct node *witness = &w->nodes[2]->node;

    world_run(w, 10 * SIM_US_PER_S);
    for (unsigned i = 0; i < 3; i++) {
        witness->leader.mute = false;
        node_cannot_notify(witness);
        assert_int_equal(witness->leader.mute, i != 1);
        world_run(w, (i == 0 ? 590 : 20) * (int64_t)SIM_US_PER_S);
    }
    end(w);
}
