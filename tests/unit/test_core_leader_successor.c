/* To whom the leader hands over when it does not reach a holder, or cannot tell of an outage. */
#include "core_leader_fixture.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

/* Gives the node that should lead afterwards. */
static node_id hand_on_for(struct core *k, unsigned beats)
{
    for (unsigned i = 0; i < beats; i++) {
        leader_run(k, BEAT_MS * INT64_C(1000));
        assert_accepted(core_renew(k, true), k);
        leader_renewal_came(&leader, &k->state, NODE_B, &k->command.renew);
        leader_applied(&leader, &k->state);
    }
    return leader_transfer_to(&leader, &k->state);
}

TEST_ON(the_lead_goes_to_the_node_that_keeps_handing_on_a_silent_holders_renewals, struct core *k)
{
    assert_int_equal(hand_on_for(k, 20), 0);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_int_equal(hand_on_for(k, 9), 0);
    leader_run(k, 60 * SECOND_US);
    assert_int_equal(hand_on_for(k, 9), 0);
    assert_int_equal(hand_on_for(k, 2), NODE_B);
    leader_hands_on(&leader, true);
    assert_int_equal(hand_on_for(k, 1), 0);
    leader_hands_on(&leader, false);
    leader_unfit(&leader, 0, 1u << state_member_slot(&k->state, NODE_B));
    assert_int_equal(hand_on_for(k, 1), 0);
}

TEST_ON(the_stuck_failover_of_another_service_does_not_keep_it_from_that_node, struct core *k)
{
    struct operation *other = &k->state.services[APP + 1].operation;

    assert_int_equal(hand_on_for(k, 20), 0);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_int_equal(hand_on_for(k, 11), NODE_B);
    k->state.services[k->state.service_end++].present = true;
    *other = (struct operation){ .id = 1, .state = OPERATION_RUNNING, .started_ms = k->state.now_ms };
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
    other->started_ms -= 601000;
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_B);
    other->kind = OPERATION_SWITCHOVER; /* it may have prepared for so long, and refuse writes only now */
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
    other->state = OPERATION_PREPARING;
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_B);
}

TEST_ON(the_lead_returns_to_the_witness_only_ten_minutes_later, struct core *k)
{
    leader_init(&leader, NODE_B, BEAT_MS, TICK_MS);
    leader_begin(&leader, 2, false, now_us);
    leader_hands_on(&leader, true);
    leader_hands_on(&leader, false);
    leader_run(k, 590 * SECOND_US);
    assert_int_equal(hand_on_for(k, 1), 0);
    leader_run(k, 10 * SECOND_US);
    assert_int_equal(hand_on_for(k, 1), NODE_C);
    core_app(k)->operation =
        (struct operation){ .id = 1, .state = OPERATION_RUNNING, .started_ms = k->state.now_ms - 601000 };
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0); /* a better site is not urgent */
}

/* Site A is lost, and a receiver has not been told. */
static node_id successor_in_an_outage(struct core *k, node_id self, bool mute)
{
    leader_init(&leader, self, BEAT_MS, TICK_MS);
    leader_begin(&leader, 2, false, now_us);
    leader_run(k, 60 * SECOND_US);
    leader_heard(&leader, &k->state, self == NODE_B ? NODE_C : NODE_B, true);
    (void)leader_stamp_ms(&leader, &k->state, k->now_ms, now_us);
    leader.mute = mute;
    return leader_transfer_to(&leader, &k->state);
}

TEST_ON(the_lead_does_not_go_back_to_the_witness_between_the_messages_of_an_outage, struct core *k)
{
    struct outage *outage = &core_app(k)->outage;

    core_app(k)->config.notify[core_app(k)->config.notify_count++] = (struct notify_config){ .receiver.to = "pager" };
    core_lose_a(k);
    outage->told[0] = (struct told){ .outage = outage->id, .notice = NOTICE_BEGAN };
    assert_int_equal(successor_in_an_outage(k, NODE_B, false), 0);
    outage->lasts = false;
    outage->ended_ms = k->now_ms;
    assert_int_equal(successor_in_an_outage(k, NODE_B, false), 0);
    outage->ended_ms = k->now_ms - 3600000; /* so this node cannot send */
    assert_int_equal(successor_in_an_outage(k, NODE_B, false), NODE_C);
    outage->ended_ms = k->now_ms;
    outage->told[0].notice = NOTICE_RESOLVED;
    assert_int_equal(successor_in_an_outage(k, NODE_B, false), NODE_C);
}

TEST_ON(a_leader_that_cannot_tell_of_an_outage_hands_over_unless_a_failover_goes_on_by_itself, struct core *k)
{
    core_app(k)->config.notify[core_app(k)->config.notify_count++] = (struct notify_config){ .receiver.to = "pager" };
    core_lose_a(k);
    assert_int_equal(successor_in_an_outage(k, NODE_C, true), NODE_B);
    assert_int_equal(successor_in_an_outage(k, NODE_B, false), 0);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_int_equal(successor_in_an_outage(k, NODE_C, true), 0);
    assert_accepted(core_grant(k, A, false), k); /* now a person has to fence */
    assert_int_equal(successor_in_an_outage(k, NODE_C, true), NODE_B);
}
