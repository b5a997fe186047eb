/* A node that hears the leader, while its own answers do not arrive. The leader then sends it no new entries, so it knows a leader and an old state. */
#include "tests/sim/scenario.h"
#include "tests/sim/status_check.h"

static bool knows_the_place(const struct simnode *n)
{
    struct serving_seen seen = node_serving_seen(&n->node, 0);

    return serving_place_known(&n->node.state->services[0], &seen, simnode_now_us(n));
}

/* One that does not lead. */
static struct simnode *a_witness_of_five(uint64_t seed)
{
    struct world_options options = world_options_default();
    struct simnode *witness;
    struct world *w;

    options.witness_sites = 3;
    options.node_count = 5;
    w = boot(create_with(seed, &options));
    world_run(w, 10 * SIM_US_PER_S);
    witness = w->nodes[simnode_leads(w->nodes[4]) ? 3 : 4];
    assert_true(knows_the_place(witness));
    assert_int_equal(status_at(witness, 0).health, API_OK);
    return witness;
}

static void cut_from(const struct simnode *n, bool both_ways)
{
    struct world *w = n->world;

    for (unsigned i = 0; i < w->options.node_count; i++) {
        if (w->nodes[i] == n)
            continue;
        net_cut(&w->net, n->host, w->nodes[i]->host, true);
        net_cut(&w->net, w->nodes[i]->host, n->host, both_ways);
    }
}

static struct simnode *a_witness_falls_mute(uint64_t seed)
{
    struct simnode *mute = a_witness_of_five(seed);

    cut_from(mute, false);
    world_run(mute->world, 30 * SIM_US_PER_S);
    assert_true(node_knows_leader(&mute->node));
    return mute;
}

TEST(status_there_blames_that_node_and_not_the_primary)
{
    for (uint64_t seed = 1; seed <= 3; seed++) {
        struct simnode *mute = a_witness_falls_mute(seed);
        struct api_judgement said = status_at(mute, 0);

        assert_int_equal(said.health, API_WARNING);
        assert_says(said.summary, "this node is behind the leader");
        assert_says(said.way_out, "check the network from this node to");
        net_heal(&mute->world->net);
        world_run(mute->world, 10 * SIM_US_PER_S);
        assert_int_equal(status_at(mute, 0).health, API_OK);
        assert_true(knows_the_place(mute));
        end(mute->world);
    }
}

static bool has_moved(struct world *w)
{
    return service(w)->primary == 1;
}

/* One health check that says "here" is enough for Route 53, so this node alone would keep clients at the lost site. */
TEST(it_sends_no_client_to_a_primary_that_was_replaced)
{
    struct simnode *mute = a_witness_falls_mute(1);

    site_kill(mute->world, 0);
    assert_true(world_run_until(mute->world, has_moved, 30 * SIM_US_PER_S));
    assert_int_equal(mute->node.state->services[0].primary, 0);
    assert_false(knows_the_place(mute));
    end(mute->world);
}

/* It learns only now that it is behind, but its state is as old as the cut. */
TEST(a_node_that_hears_the_leader_again_does_not_take_its_old_state_for_new)
{
    struct simnode *cut = a_witness_of_five(1);
    struct world *w = cut->world;

    cut_from(cut, true);
    world_run(w, 30 * SIM_US_PER_S); /* more entries than the leader sends without an answer */
    site_kill(w, 0);
    world_run(w, 30 * SIM_US_PER_S);
    assert_true(has_moved(w));
    net_heal(&w->net);
    cut_from(cut, false);
    for (unsigned ms = 0; ms < 5000; ms += 10) {
        world_run(w, 10 * SIM_US_PER_MS);
        assert_false(knows_the_place(cut) && cut->node.state->services[0].primary == 0);
    }
    assert_true(node_knows_leader(&cut->node));
    assert_int_equal(cut->node.state->services[0].primary, 0);
    end(w);
}

static void stand_still(struct simnode *n)
{
    simnode_pause(n);
    world_run(n->world, 1100 * SIM_US_PER_MS);
    simnode_resume(n);
}

static bool would_rejoin(struct simnode *n)
{
    struct node_service *own = &n->node.services[0];
    bool announced;

    arena_enter(&n->arena);
    own->rejoin = REJOIN_LOOKS;
    node_server_is_old(&n->node, 0, true, 0);
    announced = own->rejoin == REJOIN_ANNOUNCED;
    own->rejoin = REJOIN_NONE;
    return announced;
}

TEST(a_node_that_stood_still_begins_no_rejoin_until_it_has_news)
{
    struct world *w = a_witness_of_five(1)->world;

    stand_still(w->nodes[1]);
    assert_true(node_knows_leader(&w->nodes[1]->node));
    assert_false(would_rejoin(w->nodes[1]));
    world_run(w, 5 * SIM_US_PER_S);
    assert_true(would_rejoin(w->nodes[1]));
    end(w);
}

TEST(an_entry_from_before_a_second_freeze_is_no_news)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct simnode *n = a_witness_of_five(seed);
        struct world *w = n->world;

        stand_still(n);
        for (unsigned i = 0; i < 10000 && !n->node.absence.asking; i++)
            world_run(w, 100);
        assert_true(n->node.absence.asking);
        n->clock.offset_us += 1100 * SIM_US_PER_MS; /* a freeze that is noticed before the answer arrives */
        arena_enter(&n->arena);
        node_turn(&n->node);
        world_run(w, 3 * SIM_US_PER_S);
        assert_false(node_was_away(&n->node));
        assert_true(n->node.absence.asked_us >= n->node.absence.noticed_us); /* it has asked again */
        end(w);
    }
}

static bool promotes(struct world *w)
{
    for (unsigned i = 0; i < EFFECTS_MAX; i++)
        if (w->nodes[1]->effects[i].attempt != NULL && w->nodes[1]->effects[i].attempt->step == STEP_PROMOTE)
            return true;
    return false;
}

static bool takes_writes(struct world *w)
{
    return server_passes(&service(w)->servers[1]);
}

TEST(a_node_that_wakes_in_the_middle_of_a_promotion_first_catches_up)
{
    const struct world_options options = world_options_default();

    for (uint64_t seed = 1; seed <= 3; seed++) {
        struct world *w = boot(create_with(seed, &options));

        site_kill(w, 0);
        assert_true(world_run_until(w, promotes, 30 * SIM_US_PER_S));
        simnode_pause(w->nodes[1]);
        world_run(w, 1200 * SIM_US_PER_MS);
        simnode_resume(w->nodes[1]);
        world_run(w, 20 * SIM_US_PER_MS);
        assert_true(service(w)->servers[1].in_recovery);
        assert_true(world_run_until(w, takes_writes, 30 * SIM_US_PER_S));
        end(w);
    }
}

/* Requests that have waited in its sockets are answered before it has read a leader's news. */
TEST(a_node_that_wakes_from_a_freeze_knows_the_place_only_when_it_has_caught_up)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct simnode *witness = a_witness_of_five(seed);
        struct world *w = witness->world;

        simnode_pause(witness);
        cut_from(witness, true);
        world_run(w, 20 * SIM_US_PER_S);
        assert_false(knows_the_place(witness));
        simnode_resume(witness);
        world_run(w, 300 * SIM_US_PER_MS);
        assert_false(knows_the_place(witness));
        for (unsigned host = 0; host < w->net.host_count; host++) {
            net_cut(&w->net, witness->host, host, false);
            net_cut(&w->net, host, witness->host, false);
        }
        world_run(w, 5 * SIM_US_PER_S);
        assert_true(knows_the_place(witness));
        end(w);
    }
}
