/* A node that has more to submit than the leader takes at once. */
#include "node/node_parts.h"
#include "raft/forward.h"
#include "tests/sim/scenario.h"

static void on_answer(void *ctx, enum status status, const struct outcome *outcome)
{
    assert_true(status != STATUS_OK || outcome->index > 0); /* the API holds its answer until that entry is applied */
    *(enum status *)ctx = status;
}

/* As during an apply of many services, each of which brings its opinions. */
TEST(an_operators_command_and_a_renewal_wait_for_room_and_an_opinion_does_not)
{
    struct world_options options = world_options_default();
    struct world *w = boot(create_with(1, &options));
    struct simnode *n = w->nodes[1];
    enum status own = STATUS_COUNT, operators = STATUS_COUNT, renewal = STATUS_COUNT;

    command_clear(w->scratch, COMMAND_SERVICE_SET);
    w->scratch->service_set.change = SERVICE_ARM;
    arena_enter(&n->arena);
    for (unsigned i = 0; i < FORWARD_OUTSTANDING_MAX; i++)
        node_submit_unheeded(&n->node, w->scratch, 1000, NULL);
    node_submit_waiting(&n->node);
    assert_null(n->node.waiting);
    n->node.holder.ops.submit(&n->node, 0, 0, w->scratch); /* as the holder sends its renewals */
    node_submit_waiting(&n->node);
    assert_non_null(n->node.waiting);
    node_submit(&n->node, w->scratch, 1000, on_answer, &own);
    node_submit_patiently(&n->node, w->scratch, 1000, on_answer, &operators);
    node_submit_when_room(&n->node, w->scratch, 1000, 1000, on_answer, &renewal);
    world_run(w, 3 * SIM_US_PER_S);
    assert_int_equal(own, STATUS_FULL);
    assert_int_equal(operators, STATUS_OK);
    assert_int_equal(renewal, STATUS_OK);
    end(w);
}

TEST(a_renewal_that_is_handed_on_waits_for_room)
{
    struct world_options options = world_options_default();
    struct world *w = boot(create_with(1, &options));
    struct node *n = &w->nodes[1]->node;
    const struct lease *lease = &n->state->services[0].lease;
    const struct promise_ask ask = { .config_version = n->state->config_version,
                                     .renew = { 0, lease->epoch, lease->holder, lease->ttl_ms, lease->enforcement } };
    uint8_t bytes[512];
    size_t length;

    command_clear(w->scratch, COMMAND_SERVICE_SET);
    w->scratch->service_set.change = SERVICE_ARM;
    arena_enter(&w->nodes[1]->arena);
    for (unsigned i = 0; i < FORWARD_OUTSTANDING_MAX; i++)
        node_submit_unheeded(n, w->scratch, 1000, NULL);
    node_submit_waiting(n);
    assert_null(n->waiting);
    assert_int_equal(promise_ask_encode(&ask, bytes, sizeof bytes, &length), STATUS_OK);
    node_promise_receive(n, lease->holder, MESSAGE_PROMISE_ASK, bytes, length);
    node_submit_waiting(n);
    assert_non_null(n->waiting);
    world_run(w, 3 * SIM_US_PER_S);
    assert_null(n->waiting);
    end(w);
}

static void on_ordered(void *ctx, enum status status, const struct outcome *outcome)
{
    *(uint64_t *)ctx = status == STATUS_OK ? outcome->index : 0;
}

/* Or a pause could come after its resume. */
TEST(an_operators_commands_keep_their_order_through_an_election)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world_options options = world_options_default();
        struct world *w = boot(create_with(seed, &options));
        struct simnode *n = w->nodes[1];
        uint64_t index[40] = { 0 };

        for (unsigned host = 0; host < w->net.host_count; host++)
            w->net.links[n->host][host].ordered = w->net.links[host][n->host].ordered = true; /* as TCP is */
        simnode_pause(w->nodes[0]);
        simnode_pause(w->nodes[2]);
        while (node_knows_leader(&n->node))
            world_run(w, SIM_US_PER_S / 10);
        simnode_resume(w->nodes[0]);
        simnode_resume(w->nodes[2]);
        for (unsigned i = 0; i < 40; i++) {
            command_clear(w->scratch, COMMAND_SERVICE_SET);
            w->scratch->service_set.change = SERVICE_ARM;
            arena_enter(&n->arena);
            node_submit_patiently(&n->node, w->scratch, 1000, on_ordered, &index[i]);
            world_run(w, SIM_US_PER_S / 50);
        }
        world_run(w, 5 * SIM_US_PER_S);
        for (unsigned i = 1; i < 40; i++)
            assert_true(index[i] > index[i - 1]);
        end(w);
    }
}
