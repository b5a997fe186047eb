/* What people are told of a gate is what the log would do. */
#include "core_fixture.h"

#include "api/api_internal.h"
#include "core/switchover.h"

AROUND_EACH_TEST(core_setup, core_teardown);

/* One member of the gate's description, for a move to site B. */
static bool gate_has(struct core *k, enum operation_kind kind, enum gate gate, const char *key)
{
    struct json_t *gates = api_view_gates(&k->state, APP, B, kind, 0, k->now_ms);
    bool has = json_look_bool(json_item(gates, gate), key);

    assert_string_equal(json_look_text(json_item(gates, gate), "gate"), gate_word(gate));
    json_free(gates);
    return has;
}

TEST_ON(an_operation_can_be_overridden_only_past_its_point_of_no_return, struct core *k)
{
    core_ready_to_promote(k);
    assert_false(gate_has(k, OPERATION_PROMOTE, GATE_OPERATION, "passed"));
    assert_false(gate_has(k, OPERATION_PROMOTE, GATE_OPERATION, "only_delays"));
    assert_false(gate_has(k, OPERATION_PROMOTE, GATE_OPERATION, "override"));
    assert_accepted(core_promote(k, B), k);
    assert_true(gate_has(k, OPERATION_PROMOTE, GATE_OPERATION, "override"));
}

TEST_ON(another_services_move_delays_a_failover_and_does_not_block_it, struct core *k)
{
    struct service *other = &k->state.services[1];

    k->state.service_end = 2;
    other->present = other->lease.enforcement.enforcing = true;
    other->operation = (struct operation){ .id = 1, .state = OPERATION_RUNNING, .service = 1, .started_ms = k->now_ms };
    assert_false(gate_has(k, OPERATION_FAILOVER, GATE_PARALLEL, "passed"));
    assert_true(gate_has(k, OPERATION_FAILOVER, GATE_PARALLEL, "only_delays"));
}

TEST_ON(a_gate_that_was_never_asked_is_not_recorded_as_overridden, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 1u << GATE_VM_PAUSE | 1u << GATE_READY), k);
    assert_int_equal(core_operation(k)->overrides, 1u << GATE_READY);
}

TEST_ON(a_stopped_target_is_not_taken_for_a_bad_network, struct core *k)
{
    struct phrase why;

    assert_accepted(core_opinion(k, NODE_A, B, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    core_app(k)->config.replication = REPLICATION_SYNC;
    assert_true(switchover_target_refused(&k->state, APP, B, &why)); /* the API asks this first */
    assert_says(phrase_say(why).text, "start PostgreSQL at site-b");
    assert_refused(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    core_expect_reason(k, "gate standby");
}
