/* The leader's counts, whom it hears, when it hands over, and the time that it stamps: on its own clock, within one term. */
#include "core_leader_fixture.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

static bool expires(struct core *k)
{
    return leader_proposes(k, COMMAND_LEASE_EXPIRED);
}

static int64_t ttl_us(const struct core *k)
{
    return lease_count_us(k->state.services[APP].lease.ttl_ms, k->state.drift_ppm);
}

/* A renewal of a time when the configuration had this ttl. */
static void renew_as(struct core *k, uint32_t ttl_ms)
{
    core_app(k)->config.timing.ttl_ms = ttl_ms;
    assert_accepted(core_renew_as(k, NODE_A, core_app(k)->lease.epoch, INSTANCE, ttl_ms), k);
    leader_applied(&leader, &k->state);
}

/* --- expiry --- */

TEST_ON(an_expiry_is_proposed_after_a_ttl_and_names_its_renewal, struct core *k)
{
    leader_run(k, TICK_US); /* counting starts here */
    leader_run(k, ttl_us(k) - TICK_US);
    assert_false(expires(k));
    leader_run(k, TICK_US);
    assert_true(expires(k));
    assert_int_equal(next.lease_expired.epoch, core_app(k)->lease.epoch);
    assert_int_equal(next.lease_expired.renewed_index, core_app(k)->lease.renewed_index);
}

TEST_ON(a_renewal_starts_the_count_anew, struct core *k)
{
    leader_run(k, ttl_us(k) + TICK_US);
    renew_as(k, 2000);
    assert_false(expires(k)); /* nothing is counted before the next tick */
    leader_run(k, ttl_us(k) - TICK_US);
    assert_false(expires(k));
    leader_run(k, 2 * TICK_US);
    assert_true(expires(k));
}

/* Ticks of any length, renewals of any ttl at any time: whenever an expiry is proposed, each renewal's own span has passed in real time. */
TEST_ON(an_expiry_is_never_proposed_early, struct core *k)
{
    int64_t over_us = now_us + ttl_us(k); /* when the last of all renewals has run out */
    unsigned proposed = 0;

    srand(4711);
    for (unsigned i = 0; i < 20000; i++) {
        uint32_t ttl_ms = 1500 + (uint32_t)(rand() % 4) * 1000;

        now_us += rand() % 10 == 0 ? rand() % (5 * SECOND_US) : rand() % (2 * TICK_US);
        if (rand() % 100 == 0) {
            renew_as(k, ttl_ms);
            if (now_us + lease_count_us(ttl_ms, k->state.drift_ppm) > over_us)
                over_us = now_us + lease_count_us(ttl_ms, k->state.drift_ppm);
        }
        if (rand() % 500 == 0)
            leader_lead(k, i + 2);
        leader_tick(&leader, &k->state, now_us);
        if (expires(k)) {
            proposed++;
            assert_true(now_us >= over_us);
        }
    }
    assert_true(proposed > 100);
}

TEST_ON(a_shorter_ttl_waits_for_the_longer_one_before_it, struct core *k)
{
    leader_run(k, TICK_US);
    renew_as(k, 10000);
    renew_as(k, 2000); /* the holder may not have received this answer, and then goes by the one before */
    leader_run(k, 9 * SECOND_US);
    assert_false(expires(k));
    leader_run(k, 2 * SECOND_US);
    assert_true(expires(k));
    leader_lead(k, 2);
    leader_run(k, 9 * SECOND_US);
    assert_false(expires(k));
}

TEST_ON(counts_start_anew_with_a_term, struct core *k)
{
    leader_run(k, ttl_us(k) + TICK_US);
    assert_true(expires(k));
    leader_lead(k, 2);
    leader_run(k, TICK_US);
    assert_false(expires(k));
    leader_run(k, ttl_us(k) - TICK_US);
    assert_false(expires(k));
    leader_run(k, 2 * TICK_US);
    assert_true(expires(k));
}

TEST_ON(a_new_leader_counts_although_no_entry_is_applied, struct core *k)
{
    leader_begin(&leader, 2, false, now_us);
    leader_run(k, ttl_us(k) + TICK_US);
    assert_true(expires(k));
}

TEST_ON(time_asleep_is_not_counted, struct core *k)
{
    leader_run(k, TICK_US);
    now_us += 3600 * SECOND_US;
    leader_tick(&leader, &k->state, now_us);
    assert_false(expires(k));
    assert_int_equal(leader.counted_us, TICK_US + 2 * TICK_US);
    leader_run(k, ttl_us(k) - 3 * TICK_US);
    assert_false(expires(k));
}

TEST_ON(a_clock_that_goes_back_counts_nothing, struct core *k)
{
    int64_t counted;

    leader_run(k, SECOND_US);
    counted = leader.counted_us;
    now_us -= 3600 * SECOND_US;
    leader_tick(&leader, &k->state, now_us);
    assert_int_equal(leader.counted_us, counted);
    leader_run(k, TICK_US);
    assert_int_equal(leader.counted_us, counted + TICK_US);
}

TEST_ON(the_count_runs_on_after_a_revocation, struct core *k)
{
    leader_run(k, SECOND_US);
    assert_accepted(core_start_promotion(k, B, 0), k);
    leader_applied(&leader, &k->state);
    leader_run(k, ttl_us(k) - SECOND_US);
    assert_false(expires(k));
    leader_run(k, 2 * TICK_US);
    assert_true(expires(k));
}

TEST_ON(what_has_expired_is_not_expired_again, struct core *k)
{
    leader_run(k, ttl_us(k) + TICK_US);
    assert_accepted(core_expire(k), k);
    leader_applied(&leader, &k->state);
    leader_run(k, 10 * SECOND_US);
    assert_false(expires(k));
}

TEST_ON(a_follower_proposes_nothing, struct core *k)
{
    leader_run(k, 10 * SECOND_US);
    leader_end(&leader);
    assert_false(expires(k));
    leader_tick(&leader, &k->state, now_us + SECOND_US);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
}

TEST_ON(one_proposal_per_service_is_under_way, struct core *k)
{
    unsigned slot = 99, other;

    leader_run(k, ttl_us(k) + TICK_US);
    assert_true(leader_next(&leader, &k->state, k->now_ms, &next, &slot));
    assert_int_equal(slot, APP);
    assert_int_equal(next.at_ms, k->now_ms);
    assert_string_equal(next.who, "leader c1");
    assert_false(leader_next(&leader, &k->state, k->now_ms, &next, &other));
    leader_proposed_done(&leader, slot);
    assert_true(leader_next(&leader, &k->state, k->now_ms, &next, &other));
}

/* --- who is heard --- */

TEST_ON(a_node_is_silent_after_three_beats_or_two_elections, struct core *k)
{
    /* three beats are 750 ms, two elections 600 ms */
    leader_run(k, SECOND_US);
    leader_run_deaf(k, 700000); /* and the last beat was a tick ago */
    assert_false(leader_proposes(k, COMMAND_NODE_HEARD));
    leader_run_deaf(k, TICK_US);
    assert_true(leader_proposes(k, COMMAND_NODE_HEARD));
    assert_false(next.node_heard.heard);
    assert_int_equal(next.node_heard.node, NODE_A); /* and never the leader itself */
    k->state.members[0].heard = false;
    k->state.members[1].heard = false;
    assert_false(leader_proposes(k, COMMAND_NODE_HEARD));
    leader_heard(&leader, &k->state, NODE_B, false);
    assert_true(leader_proposes(k, COMMAND_NODE_HEARD));
    assert_true(next.node_heard.heard);
    assert_int_equal(next.node_heard.node, NODE_B);
}

TEST_ON(a_new_leader_gives_everybody_the_time_to_be_heard, struct core *k)
{
    leader_run_deaf(k, 750000);
    assert_false(leader_proposes(k, COMMAND_NODE_HEARD));
}

TEST_ON(nobody_is_heard_by_a_leader_that_did_not_hear_them, struct core *k)
{
    k->state.members[0].heard = false;
    leader_run_deaf(k, TICK_US);
    assert_false(leader_proposes(k, COMMAND_NODE_HEARD)); /* not silent for long, but not heard either */
    leader_heard(&leader, &k->state, 99, false);
    leader_heard(&leader, &k->state, NODE_A, false);
    assert_true(leader_proposes(k, COMMAND_NODE_HEARD));
}

/* Or the next leader would give a site that was back, and is lost, five minutes to start. */
TEST_ON(who_is_heard_after_a_time_without_quorum_is_recorded_again, struct core *k)
{
    k->state.quorum_index = k->state.applied_index;
    leader_heard(&leader, &k->state, NODE_B, false);
    assert_true(leader_proposes(k, COMMAND_NODE_HEARD));
    assert_int_equal(next.node_heard.node, NODE_B); /* not A, which this leader has not heard */
    assert_true(next.node_heard.heard);
    leader_run_deaf(k, SECOND_US);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_true(leader_proposes(k, COMMAND_NODE_HEARD));
    assert_false(next.node_heard.heard);
}

/* The QUORUM_BACK that it may still propose would undo the record. */
TEST_ON(a_cold_leader_does_not_record_again_whom_it_hears, struct core *k)
{
    k->state.quorum_index = k->state.applied_index;
    leader_begin(&leader, 2, true, now_us);
    leader_heard(&leader, &k->state, NODE_B, false);
    assert_false(leader_proposes(k, COMMAND_NODE_HEARD));
    leader_heard(&leader, &k->state, NODE_B, true);
    assert_true(leader_proposes(k, COMMAND_NODE_HEARD));
}

/* --- transfer --- */

TEST_ON(a_leader_at_a_primarys_site_hands_over_to_the_witness, struct core *k)
{
    leader_init(&leader, NODE_A, BEAT_MS, TICK_MS);
    leader_begin(&leader, 1, false, now_us);
    leader_run(k, SECOND_US);
    renew_as(k, 2000);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0); /* it has not led for long */
    leader_run(k, SECOND_US);
    renew_as(k, 2000);
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_C);
    k->state.members[2].witness = false;
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_B);
}

TEST_ON(a_leader_that_counts_a_lease_down_hands_over_when_it_has_ended, struct core *k)
{
    leader_init(&leader, NODE_B, BEAT_MS, TICK_MS);
    leader_begin(&leader, 1, false, now_us);
    leader_run(k, 2 * SECOND_US);
    renew_as(k, 2000);
    leader_run(k, (int64_t)core_app(k)->config.timing.renew_ms * 1000 + 2 * TICK_US); /* the renewal is a little late */
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_C);
    leader_run(k, SECOND_US);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
    assert_accepted(core_expire(k), k);
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_C);
}

TEST_ON(a_leader_hands_over_only_to_one_that_it_hears, struct core *k)
{
    leader_init(&leader, NODE_A, BEAT_MS, TICK_MS);
    leader_begin(&leader, 1, false, now_us);
    leader_run_deaf(k, 5 * SECOND_US);
    renew_as(k, 2000);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
}

TEST_ON(a_leader_where_it_should_be_stays, struct core *k)
{
    leader_run(k, 10 * SECOND_US);
    renew_as(k, 2000);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
}

TEST_ON(a_witness_takes_the_lead_from_any_other_and_keeps_it, struct core *k)
{
    leader_init(&leader, NODE_B, BEAT_MS, TICK_MS);
    leader_begin(&leader, 1, true, now_us);
    leader_run(k, 2 * SECOND_US);
    renew_as(k, 2000);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0); /* QUORUM_BACK first */
    leader_heard(&leader, &k->state, NODE_C, true);
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_C);
    k->state.members[1].witness = true; /* two would hand over to each other for ever */
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
}

TEST_ON(a_leader_without_a_vote_hands_over_at_once_to_a_voter_that_it_hears, struct core *k)
{
    k->state.members[2].voter = false;
    k->state.lead_wanted = NODE_A;
    k->state.lead_wanted_ms = INT64_MAX;
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
    leader_run(k, TICK_US);
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_A);
    k->state.members[0].voter = false;
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_B);
    leader_run_deaf(k, SECOND_US);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
}

/* Otherwise a row of short terms would put the end of a dead holder's lease off for ever. */
TEST_ON(no_leader_hands_over_before_it_has_seen_each_lease_renewed, struct core *k)
{
    enum { BETTER_SITE, STALLS, WANTED, REASONS };

    core_app(k)->config.timing.renew_ms = 1500; /* so that no renewal is overdue yet */
    for (unsigned reason = 0; reason < REASONS; reason++) {
        leader_init(&leader, NODE_B, BEAT_MS, TICK_MS);
        leader_begin(&leader, 2, false, now_us);
        leader_run(k, 2 * SECOND_US);
        leader.wants_transfer = reason == STALLS;
        k->state.lead_wanted = NODE_C;
        k->state.lead_wanted_ms = reason == WANTED ? INT64_MAX : 0;
        assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
        renew_as(k, 2000);
        leader_run(k, SECOND_US);
        assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_C);
    }
}

static node_id transfer_from_b(struct core *k)
{
    leader_init(&leader, NODE_B, BEAT_MS, TICK_MS);
    leader_begin(&leader, 2, false, now_us);
    leader_run(k, 2 * SECOND_US);
    core_app(k)->lease.renewed_index++; /* as a renewal, so that no lease is in the way */
    leader_applied(&leader, &k->state);
    return leader_transfer_to(&leader, &k->state);
}

/* A witness that stalls gives the lead up again and again. If it got it back each time, no leader would give a hopeless failover up, or a lost node's step. */
TEST_ON(a_leader_that_times_an_operation_does_not_move_to_a_better_site, struct core *k)
{
    core_ready_to_promote(k);
    assert_int_equal(transfer_from_b(k), 0);
    assert_accepted(core_promote(k, B), k);
    assert_accepted(core_assign(k, STEP_PROMOTE, B), k);
    assert_int_equal(transfer_from_b(k), NODE_C);
    assert_accepted(core_heard(k, NODE_A, false), k);
    core_operation(k)->runs[core_run(k, STEP_PROMOTE, B)].node = NODE_A;
    assert_int_equal(transfer_from_b(k), 0);
}

TEST_ON(a_wish_who_leads_runs_out_although_no_entry_is_written, struct core *k)
{
    leader_run(k, 2 * SECOND_US);
    renew_as(k, 2000);
    k->state.lead_wanted = NODE_B;
    k->state.lead_wanted_ms = k->state.now_ms + 1000;
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_B);
    (void)leader_stamp_ms(&leader, &k->state, k->state.now_ms + 1000, now_us);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
}

TEST_ON(a_node_whose_clock_is_wrong_does_not_lead, struct core *k)
{
    leader_unfit(&leader, 1u << state_member_slot(&k->state, NODE_C), 0); /* its own */
    leader_run(k, 2 * SECOND_US);
    renew_as(k, 2000);
    leader_run(k, 3 * (int64_t)core_app(k)->config.timing.renew_ms * 1000);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0); /* a successor would count the overdue lease anew */
    renew_as(k, 2000);
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_B);
    leader_init(&leader, NODE_B, BEAT_MS, TICK_MS);
    leader_begin(&leader, 2, false, now_us);
    leader_unfit(&leader, 1u << state_member_slot(&k->state, NODE_C), 0); /* the witness, which would lead else */
    leader_run(k, 2 * SECOND_US);
    renew_as(k, 2000);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
}

TEST_ON(a_leader_that_ends_is_followed_by_the_best_that_is_heard, struct core *k)
{
    leader_run_deaf(k, SECOND_US);
    assert_int_equal(leader_successor(&leader, &k->state), 0);
    leader_run(k, SECOND_US);
    assert_int_equal(leader_successor(&leader, &k->state),
                     NODE_B); /* this is the witness; A is at the primary's site */
    leader_init(&leader, NODE_B, BEAT_MS, TICK_MS);
    leader_begin(&leader, 2, false, now_us);
    leader_run(k, SECOND_US);
    assert_int_equal(leader_successor(&leader, &k->state), NODE_C);
}

TEST_ON(three_stalls_in_a_minute_make_the_leader_hand_over, struct core *k)
{
    leader_run(k, 2 * SECOND_US);
    renew_as(k, 2000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
        now_us += 15 * SECOND_US;
        leader_run(k, SECOND_US);
    }
    assert_int_not_equal(leader_transfer_to(&leader, &k->state), 0);
}

TEST_ON(stalls_that_are_far_apart_are_forgiven, struct core *k)
{
    leader_run(k, 2 * SECOND_US);
    renew_as(k, 2000);
    for (unsigned i = 0; i < 10; i++) {
        now_us += 15 * SECOND_US;
        leader_run(k, 30 * SECOND_US);
    }
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
}

/* --- display time --- */

#define NOON_MS INT64_C(1700000000000)

TEST_ON(a_pause_is_ended_when_its_time_is_up, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_false(leader_proposes(k, COMMAND_SERVICE_SET)); /* that one waits for a person */
    core_app(k)->paused_until_ms = k->now_ms + 1;
    assert_false(leader_proposes(k, COMMAND_SERVICE_SET));
    k->now_ms++;
    assert_true(leader_proposes(k, COMMAND_SERVICE_SET));
    assert_int_equal(next.service_set.change, SERVICE_PAUSE_OVER);
    core_operation(k)->state = OPERATION_RUNNING; /* the log would refuse it, again and again */
    assert_false(leader_proposes(k, COMMAND_SERVICE_SET));
    core_operation(k)->state = OPERATION_UNDOING;
    assert_false(leader_proposes(k, COMMAND_SERVICE_SET));
    core_operation(k)->state = OPERATION_DONE;
    assert_true(leader_proposes(k, COMMAND_SERVICE_SET));
    core_app(k)->primary = SITE_NONE;
    assert_false(leader_proposes(k, COMMAND_SERVICE_SET)); /* there was no lease yet */
}

TEST_ON(the_cluster_version_is_moved_when_every_node_knows_a_newer_one, struct core *k)
{
    leader_run(k, SECOND_US);
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (k->state.members[i].id != 0)
            k->state.members[i].version = 3;
    k->state.members[state_member_slot(&k->state, NODE_B)].version = 2;
    assert_true(leader_proposes(k, COMMAND_CLUSTER_VERSION));
    assert_int_equal(next.cluster_version.version, 2);
    k->state.members[state_member_slot(&k->state, NODE_B)].version = 0;
    assert_false(leader_proposes(k, COMMAND_CLUSTER_VERSION));
}

TEST_ON(stamps_follow_the_wall_clock, struct core *k)
{
    for (unsigned i = 0; i < 100; i++) {
        assert_int_equal(leader_stamp_ms(&leader, &k->state, NOON_MS + i * 50, now_us), NOON_MS + i * 50);
        now_us += TICK_US;
    }
}

TEST_ON(a_wall_clock_that_jumps_ahead_does_not_end_a_patience, struct core *k)
{
    int64_t stamp_ms = leader_stamp_ms(&leader, &k->state, NOON_MS, now_us);

    for (unsigned i = 0; i < 20; i++) { /* a second passes, and the wall clock says that a year has */
        now_us += TICK_US;
        stamp_ms = leader_stamp_ms(&leader, &k->state, NOON_MS + INT64_C(31536000000), now_us);
    }
    assert_true(stamp_ms - NOON_MS <= 2000);
}

TEST_ON(a_wall_clock_that_jumps_back_does_not_stop_time, struct core *k)
{
    int64_t begun_ms = leader_stamp_ms(&leader, &k->state, NOON_MS, now_us), stamp_ms = 0;

    for (unsigned i = 0; i < 20; i++) {
        now_us += TICK_US;
        stamp_ms = leader_stamp_ms(&leader, &k->state, 0, now_us);
    }
    assert_true(stamp_ms - begun_ms >= 930); /* of the second that has passed: no patience lasts longer for it */
}

TEST_ON(a_leader_whose_clock_is_behind_the_log_goes_on_from_the_log, struct core *k)
{
    int64_t stamp_ms;

    k->state.now_ms = NOON_MS + 1000000;
    stamp_ms = leader_stamp_ms(&leader, &k->state, NOON_MS, now_us);
    assert_int_equal(stamp_ms, k->state.now_ms);
    now_us += SECOND_US;
    assert_true(leader_stamp_ms(&leader, &k->state, NOON_MS + 1000, now_us) >= stamp_ms + 930);
}

TEST_ON(a_wall_clock_without_sense_gives_a_stamp_in_bounds, struct core *k)
{
    assert_int_equal(leader_stamp_ms(&leader, &k->state, INT64_MIN, now_us), k->state.now_ms);
    leader_lead(k, 2);
    assert_int_equal(leader_stamp_ms(&leader, &k->state, INT64_MAX, now_us), AT_MS_MAX);
    assert_int_equal(leader_stamp_ms(&leader, &k->state, INT64_MAX, now_us + 1000000), AT_MS_MAX);
}
