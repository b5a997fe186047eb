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
