/* Who joins, leaves, votes and leads; what a forced recovery leaves of the rights of before. */
#include "core_leader_fixture.h"

#include "core/membership.h"
#include "core/plan.h"
#include "core/rival.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

static bool add(struct core *k, const char *name, const char *site, const char *address)
{
    struct command *c = core_command(k, COMMAND_MEMBER_ADD);

    text_set(c->member_add.name, NAME_MAX_BYTES, "%s", name);
    text_set(c->member_add.site, NAME_MAX_BYTES, "%s", site);
    text_set(c->member_add.address, ADDRESS_MAX_BYTES, "%s", address);
    c->member_add.voter = true;
    return core_apply(k);
}

static bool leave(struct core *k, node_id node, uint32_t overrides)
{
    struct command *c = core_command(k, COMMAND_MEMBER_REMOVE);

    c->member_remove.node = node;
    c->member_remove.overrides = overrides;
    text_set(c->member_remove.reason, DETAIL_MAX_BYTES, "%s", k->reason);
    return core_apply(k);
}

static bool set_vote(struct core *k, node_id node, bool voter)
{
    struct command *c = core_command(k, COMMAND_MEMBER_SET);

    c->member_set.node = node;
    c->member_set.voter = voter;
    return core_apply(k);
}

static bool want_lead(struct core *k, node_id node)
{
    core_command(k, COMMAND_LEAD)->lead.node = node;
    return core_apply(k);
}

static bool recover(struct core *k, uint64_t generation, node_id node)
{
    struct command *c = core_command(k, COMMAND_RECOVER);

    c->recover.generation = generation;
    c->recover.node = node;
    text_set(c->recover.reason, DETAIL_MAX_BYTES, "%s", k->reason);
    return core_apply(k);
}

/* --- add --- */

TEST_ON(ids_rise_and_are_never_given_again, struct core *k)
{
    assert_accepted(add(k, "d1", "site-d", "10.0.0.4:7400"), k);
    assert_int_equal(k->outcome.value, NODE_C + 1);
    assert_accepted(leave(k, NODE_C + 1, 0), k);
    assert_true(member_removed(&k->state, NODE_C + 1));
    assert_accepted(add(k, "d1", "site-d", "10.0.0.4:7400"), k);
    assert_int_equal(k->outcome.value, NODE_C + 2);
    assert_false(member_removed(&k->state, NODE_C + 2));
    assert_false(member_removed(&k->state, NODE_C + 3)); /* never given: only not known here yet */
}

TEST_ON(nor_is_an_id_that_a_recovery_has_forgotten, struct core *k)
{
    assert_accepted(recover(k, 2, NODE_A), k);
    assert_true(member_removed(&k->state, NODE_C + 1));
    assert_accepted(add(k, "d1", "site-d", "10.0.0.4:7400"), k);
    assert_int_equal(k->outcome.value, NODE_C + 101);
}

TEST_ON(a_new_site_is_made_and_an_unused_one_gives_its_place, struct core *k)
{
    for (unsigned i = 3; i < SITES_MAX; i++) {
        char name[8], address[24];

        text_set(name, sizeof name, "x%u", i);
        text_set(address, sizeof address, "10.0.0.%u:7400", i);
        assert_accepted(add(k, name, name, address), k);
        assert_int_equal(k->state.members[i].site, i);
    }
    assert_refused(add(k, "y1", "site-y", "10.0.0.9:7400"), k);
    core_expect_reason(k, "sites");
    for (node_id n = NODE_C + 1; n <= NODE_C + 3; n++)
        assert_accepted(core_heard(k, n, true), k);
    assert_accepted(leave(k, NODE_C + 2, 0), k);
    assert_accepted(add(k, "y1", "site-y", "10.0.0.9:7400"), k);
    assert_int_equal(state_site(&k->state, "site-y"), 4);
    assert_int_equal(state_site(&k->state, "x4"), SITE_NONE);
    assert_accepted(leave(k, NODE_B, 0), k);
    assert_refused(add(k, "z1", "site-z", "10.0.0.8:7400"), k); /* the service still has a database at site-b */
}

TEST_ON(a_name_or_address_that_is_taken_is_refused, struct core *k)
{
    assert_refused(add(k, "a1", "site-d", "10.0.0.4:7400"), k);
    core_expect_reason(k, "coordctl members remove 11 first");
    assert_accepted(add(k, "d1", "site-d", "10.0.0.4:7400"), k);
    assert_refused(add(k, "d2", "site-d", "10.0.0.4:7400"), k);
    assert_refused(add(k, "", "site-d", "10.0.0.5:7400"), k);
    assert_refused(add(k, "d2\"} 1\nup", "site-d", "10.0.0.5:7400"), k); /* it would write into /metrics */
    assert_refused(add(k, "d2", "site\n", "10.0.0.5:7400"), k);
    assert_refused(add(k, "d2", "site-d", "nowhere"), k);
}

TEST_ON(the_cluster_has_a_most, struct core *k)
{
    for (unsigned i = 3; i < NODES_MAX; i++) {
        char name[8], address[24];

        text_set(name, sizeof name, "x%u", i);
        text_set(address, sizeof address, "10.0.0.%u:7400", i);
        assert_accepted(add(k, name, "site-c", address), k);
    }
    assert_refused(add(k, "one-more", "site-c", "one-more:7400"), k);
}

TEST_ON(a_new_site_inherits_no_drill_and_no_event_with_the_slot_of_a_retired_one, struct core *k)
{
    const site_id retired = 3;
    struct event *added;

    assert_accepted(add(k, "d1", "site-d", "d1:7400"), k);
    added = &k->state.events.slots[k->state.events.last_number % EVENTS_MAX];
    assert_accepted(add(k, "e1", "site-e", "e1:7400"), k);
    assert_accepted(add(k, "f1", "site-f", "f1:7400"), k);
    assert_refused(add(k, "g1", "site-g", "g1:7400"), k);
    core_expect_reason(k, "its name can be used again");
    core_app(k)->drill = (struct drill){ .id = 2, .phase = DRILL_FAILED, .away = retired, .owes_teardown = true };
    core_app(k)->earlier_drill = (struct drill){ .id = 1, .phase = DRILL_PASSED, .away = B };
    assert_accepted(leave(k, NODE_C + 1, 0), k);
    assert_accepted(add(k, "d2", "site-d", "d2:7400"), k);
    assert_true(core_app(k)->drill.id == 2 && added->site == retired);
    assert_accepted(leave(k, NODE_C + 4, 0), k);
    core_app(k)->drill = (struct drill){ .id = 2, .home = retired, .away = B, .owes_teardown = true };
    assert_refused(add(k, "g1", "site-g", "g1:7400"), k); /* the clone at site-b must not be forgotten */
    core_app(k)->drill = (struct drill){ .id = 2, .phase = DRILL_FAILED, .away = retired, .owes_teardown = true };
    k->state.incidents[0] = (struct operation){ .id = 1, .from = A, .to = B, .run_count = 1, .runs[0].site = retired };
    assert_refused(add(k, "g1", "site-g", "g1:7400"), k); /* its report would say that the step ran at site-g */
    k->state.incidents[0].id = 0;
    assert_accepted(add(k, "g1", "site-g", "g1:7400"), k);
    assert_int_equal(state_site(&k->state, "site-g"), retired);
    assert_true(core_app(k)->drill.id == 0 && !core_app(k)->drill.owes_teardown);
    assert_int_equal(core_app(k)->earlier_drill.id, 1);
    assert_int_equal(added->site, SITE_NONE);
}

TEST_ON(the_place_of_one_that_left_knows_nothing_of_it, struct core *k)
{
    assert_int_equal(core_app(k)->views[B].executor, NODE_B);
    assert_accepted(leave(k, NODE_B, 0), k);
    assert_int_equal(core_app(k)->views[B].executor, 0);
    assert_accepted(add(k, "b2", "site-b", "10.0.0.5:7400"), k);
    assert_int_equal(state_member_slot(&k->state, NODE_C + 1), 1);
    assert_int_equal(core_app(k)->views[A].opinions[1].word, OPINION_UNKNOWN);
    assert_false(k->state.members[1].heard);
    assert_accepted(core_heard(k, NODE_C + 1, true), k);
    assert_accepted(core_executor(k, B, NODE_C + 1), k);
}

/* --- remove and demote --- */

TEST_ON(a_change_that_leaves_no_heard_majority_is_refused_for_good, struct core *k)
{
    assert_accepted(core_heard(k, NODE_C, false), k);
    assert_refused(leave(k, NODE_B, 1u << GATE_QUORUM), k);
    core_expect_reason(k, "gate quorum: without b1 there are 2 voters, of which 1 are heard");
    assert_refused(set_vote(k, NODE_B, false), k);
    assert_accepted(leave(k, NODE_C, 0), k); /* the silent one is no loss */
}

TEST_ON(the_last_two_voters_stay_whatever_is_typed, struct core *k)
{
    assert_accepted(leave(k, NODE_C, 0), k);
    assert_refused(leave(k, NODE_B, 1u << GATE_VOTERS), k);
    core_expect_reason(k, "gate voters");
    assert_refused(set_vote(k, NODE_B, false), k);
}

TEST_ON(a_node_that_never_joined_can_always_be_removed, struct core *k)
{
    assert_accepted(recover(k, 2, NODE_A), k);
    assert_accepted(add(k, "b2", "site-b", "10.0.0.4:7400") && add(k, "c2", "site-c", "10.0.0.5:7400"), k);
    assert_accepted(leave(k, NODE_C + 101, 0), k);
    assert_accepted(core_heard(k, NODE_C + 102, true) && core_heard(k, NODE_C + 102, false), k);
    assert_refused(leave(k, NODE_C + 102, 0), k); /* Raft may count it by now */
}

TEST_ON(the_holder_of_a_running_lease_stays_unless_a_person_types_it, struct core *k)
{
    assert_refused(leave(k, NODE_A, 0), k);
    core_expect_reason(k, "gate lease: a1 holds the lease of service app");
    assert_accepted(set_vote(k, NODE_A, false), k); /* a member without vote may hold a lease */
    assert_accepted(set_vote(k, NODE_A, true), k);
    assert_accepted(core_expire(k), k);
    assert_accepted(leave(k, NODE_A, 0), k);
}

TEST_ON(a_node_with_an_open_step_stays, struct core *k)
{
    core_begin_failover(k);
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    assert_refused(leave(k, NODE_B, 0), k);
    core_expect_reason(k, "gate");
    assert_int_equal(gates_check_member(&k->state, NODE_B, true, 0) >> GATE_LEASE & 1, 1);
    assert_int_equal(gates_check_member(&k->state, NODE_C, true, 0) >> GATE_LEASE & 1, 0);
}

TEST_ON(a_node_whose_step_is_done_may_leave, struct core *k)
{
    core_ready_to_promote(k);
    assert_int_equal(gates_check_member(&k->state, NODE_B, true, 0) >> GATE_LEASE & 1, 0);
}

TEST_ON(a_site_whose_node_has_left_is_granted_nothing, struct core *k)
{
    assert_accepted(core_expire(k), k);
    assert_accepted(leave(k, NODE_A, 0), k);
    assert_refused(core_grant(k, A, true), k);
}

TEST_ON(whoever_has_no_vote_outside_is_no_voice_in_a_verdict, struct core *k)
{
    core_lose_a(k);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_DOWN);
    assert_accepted(add(k, "d1", "site-d", "10.0.0.4:7400"), k);
    assert_accepted(set_vote(k, NODE_C + 1, false), k);
    assert_accepted(core_heard(k, NODE_C + 1, true), k);
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_UNKNOWN, ROLE_UNKNOWN, 0), k);
    assert_accepted(core_opinion(k, NODE_C + 1, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_int_not_equal(core_app(k)->views[A].verdict, VERDICT_DOWN); /* of b1 and c1, one says so */
    assert_accepted(set_vote(k, NODE_C + 1, true), k);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_DOWN);
}

TEST_ON(nodes_that_have_not_joined_hold_no_verdict_back, struct core *k)
{
    assert_accepted(add(k, "d1", "site-d", "10.0.0.4:7400") && add(k, "e1", "site-e", "10.0.0.5:7400"), k);
    core_lose_a(k);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_DOWN);
}

TEST_ON(what_is_unwise_is_said, struct core *k)
{
    char text[300];

    assert_false(member_warning(&k->state, 0, text, sizeof text));
    assert_accepted(add(k, "c2", "site-c", "10.0.0.4:7400"), k);
    assert_true(member_warning(&k->state, 0, text, sizeof text));
    assert_non_null(strstr(text, "4 voters survive the loss of no more nodes than 3"));
    assert_true(member_warning(&k->state, 1, text, sizeof text));
    assert_says(text, "site site-c has 2 of 4 voters");
    assert_false(member_warning(&k->state, 2, text, sizeof text));
    assert_accepted(add(k, "c3", "site-c", "10.0.0.5:7400"), k);
    assert_true(member_warning(&k->state, 0, text, sizeof text));
    assert_non_null(strstr(text, "site site-c has 3 of 5 voters"));
}

/* --- who leads --- */

TEST_ON(a_person_s_wish_who_leads_stands_for_a_while, struct core *k)
{
    leader_run(k, 10 * SECOND_US);
    assert_accepted(core_renew(k, true), k);
    leader_applied(&leader, &k->state);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
    assert_accepted(want_lead(k, NODE_A), k);
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_A);
    leader_init(&leader, NODE_A, BEAT_MS, TICK_MS); /* a1 leads: it stays, though a witness could */
    leader_lead(k, 2);
    leader_run(k, 10 * SECOND_US);
    assert_accepted(core_renew(k, true), k);
    leader_applied(&leader, &k->state);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
    core_pass(k, 600001);
    assert_accepted(core_renew(k, true), k);
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_C);
}

TEST_ON(only_a_voter_that_is_heard_may_be_asked_to_lead, struct core *k)
{
    assert_refused(want_lead(k, 99), k);
    assert_accepted(set_vote(k, NODE_B, false), k);
    assert_refused(want_lead(k, NODE_B), k);
    assert_accepted(core_heard(k, NODE_C, false), k);
    assert_refused(want_lead(k, NODE_C), k);
}

TEST_ON(a_member_without_vote_is_no_part_of_a_majority_and_never_leads, struct core *k)
{
    assert_accepted(want_lead(k, NODE_C) && set_vote(k, NODE_C, false), k);
    assert_int_equal(k->state.lead_wanted, 0);
    assert_refused(leave(k, NODE_B, 0), k);
    assert_int_equal(member_successor(&k->state, NODE_B), NODE_A);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_int_equal(member_successor(&k->state, NODE_B), 0);
}

TEST_ON(a_node_that_has_left_is_not_changed_or_wanted, struct core *k)
{
    assert_accepted(want_lead(k, NODE_B) && leave(k, NODE_B, 0), k);
    assert_int_equal(k->state.lead_wanted, 0);
    assert_refused(leave(k, NODE_B, 0), k);
    assert_refused(set_vote(k, NODE_B, true), k);
    core_expect_reason(k, "is no member");
}

TEST_ON(a_leader_that_shall_not_vote_hands_over_at_once, struct core *k)
{
    for (node_id n = NODE_A; n <= NODE_C; n++)
        leader_heard(&leader, &k->state, n, false);
    leader_tick(&leader, &k->state, now_us);
    assert_int_equal(leader_transfer_to(&leader, &k->state), 0);
    assert_accepted(leave(k, NODE_C, 0), k);
    leader_applied(&leader, &k->state);
    assert_int_equal(leader_transfer_to(&leader, &k->state), NODE_B); /* not at the primary's site */
    assert_int_equal(member_successor(&k->state, NODE_A), NODE_B);
}

TEST_ON(one_in_the_place_of_another_is_not_heard_for_it, struct core *k)
{
    leader_run(k, SECOND_US);
    assert_accepted(leave(k, NODE_B, 0), k);
    assert_accepted(add(k, "b2", "site-b", "10.0.0.5:7400"), k);
    leader_applied(&leader, &k->state);
    assert_false(leader_proposes(k, COMMAND_NODE_HEARD));
    leader_heard(&leader, &k->state, NODE_C + 1, false);
    assert_true(leader_proposes(k, COMMAND_NODE_HEARD));
    assert_int_equal(next.node_heard.node, NODE_C + 1);
}

/* --- Raft's own list --- */

static const struct raft_seat first_seats[4] = { { NODE_A, SEAT_VOTER, true },
                                                 { NODE_B, SEAT_VOTER, true },
                                                 { NODE_C, SEAT_VOTER, true } };
static struct raft_seat seats[4];

static void step_is(struct core *k, size_t count, enum membership_act act, node_id node)
{
    struct membership_step step = membership_next(&k->state, NODE_C, seats, count);

    assert_int_equal(step.act, act);
    assert_int_equal(step.node, node);
}

TEST_ON(a_new_one_goes_from_spare_to_standby_and_votes_when_it_is_heard, struct core *k)
{
    node_id d = NODE_C + 1;

    memcpy(seats, first_seats, sizeof seats);
    step_is(k, 3, MEMBERSHIP_SETTLED, 0);
    assert_accepted(add(k, "d1", "site-d", "10.0.0.4:7400"), k);
    step_is(k, 3, MEMBERSHIP_ADD, d);
    seats[3] = (struct raft_seat){ d, SEAT_SPARE, true };
    step_is(k, 4, MEMBERSHIP_STANDBY, d);
    seats[3].kind = SEAT_STANDBY;
    step_is(k, 4, MEMBERSHIP_SETTLED, 0);
    assert_accepted(core_heard(k, d, true), k);
    seats[3].heard = false;
    step_is(k, 4, MEMBERSHIP_SETTLED, 0);
    seats[3].heard = true;
    step_is(k, 4, MEMBERSHIP_VOTER, d);
    assert_accepted(set_vote(k, d, false), k);
    step_is(k, 4, MEMBERSHIP_SETTLED, 0);
    seats[3].kind = SEAT_VOTER;
    step_is(k, 4, MEMBERSHIP_STANDBY, d);
    assert_accepted(leave(k, d, 0), k);
    step_is(k, 4, MEMBERSHIP_REMOVE, d);
}

TEST_ON(the_leader_never_takes_its_own_majority_away, struct core *k)
{
    memcpy(seats, first_seats, sizeof seats);
    assert_accepted(leave(k, NODE_B, 0), k);
    step_is(k, 3, MEMBERSHIP_REMOVE, NODE_B);
    seats[0].heard = false; /* since the entry was applied */
    step_is(k, 3, MEMBERSHIP_SETTLED, 0);
    seats[1].heard = false; /* no more is lost by its leaving than is lost already */
    step_is(k, 3, MEMBERSHIP_SETTLED, 0);
}

TEST_ON(the_silent_leave_first_and_the_heard_only_when_the_new_ones_vote, struct core *k)
{
    node_id d = NODE_C + 1;

    memcpy(seats, first_seats, sizeof seats);
    assert_accepted(add(k, "d1", "site-d", "10.0.0.4:7400"), k);
    assert_accepted(core_heard(k, d, true), k);
    assert_accepted(leave(k, NODE_B, 0), k);
    seats[3] = (struct raft_seat){ d, SEAT_STANDBY, true };
    step_is(k, 4, MEMBERSHIP_VOTER, d);
    seats[1].heard = false;
    step_is(k, 4, MEMBERSHIP_REMOVE, NODE_B);
    seats[1].heard = true;
    seats[3].kind = SEAT_VOTER;
    step_is(k, 4, MEMBERSHIP_REMOVE, NODE_B);
}

TEST_ON(the_leader_removes_everybody_but_itself, struct core *k)
{
    memcpy(seats, first_seats, sizeof seats);
    assert_accepted(leave(k, NODE_C, 0), k);
    step_is(k, 3, MEMBERSHIP_SETTLED, 0);
}

TEST_ON(a_seat_without_vote_makes_no_majority_and_leaves_without_one, struct core *k)
{
    node_id d = NODE_C + 1;

    memcpy(seats, first_seats, sizeof seats);
    assert_accepted(add(k, "d1", "site-d", "10.0.0.4:7400") && set_vote(k, d, false) && leave(k, NODE_B, 0), k);
    seats[3] = (struct raft_seat){ d, SEAT_STANDBY, true };
    seats[0].heard = false;
    step_is(k, 4, MEMBERSHIP_SETTLED, 0);
    assert_accepted(leave(k, d, 0), k);
    seats[1].heard = false;
    step_is(k, 4, MEMBERSHIP_REMOVE, d);
}

TEST_ON(nobody_joins_or_leaves_before_the_cluster_is_initialised, struct core *k)
{
    memcpy(seats, first_seats, sizeof seats);
    state_init(&k->state);
    step_is(k, 3, MEMBERSHIP_SETTLED, 0);
    assert_refused(add(k, "d1", "site-d", "10.0.0.4:7400"), k);
}

/* --- recovery --- */

TEST_ON(what_a_person_forces_is_kept_with_the_whole_reason, struct core *k)
{
    core_speak_at_length(k);
    assert_accepted(leave(k, NODE_A, 1u << GATE_LEASE), k);
    core_expect_whole_reason(k, EVENT_ALARM, "overridden");
    assert_accepted(recover(k, 2, NODE_B), k);
    core_expect_whole_reason(k, EVENT_ALARM, "forced recovery");
}

TEST_ON(a_recovery_leaves_one_member_and_no_right_of_before, struct core *k)
{
    epoch_t before = k->state.epoch_counter;

    assert_int_equal(k->state.generation, 1);
    assert_refused(recover(k, 1, NODE_A), k);
    assert_refused(recover(k, 2, 99), k);
    assert_accepted(set_vote(k, NODE_A, false), k);
    assert_accepted(recover(k, 2, NODE_A), k);
    assert_int_equal(k->state.generation, 2);
    assert_int_equal(state_member_count(&k->state), 1);
    assert_int_equal(member_voters(&k->state, 0).count, 1);
    assert_true(member_removed(&k->state, NODE_B));
    assert_int_equal(core_app(k)->lease.state, LEASE_REVOKED);
    assert_refused(core_renew(k, true), k);
    assert_refused(core_grant(k, A, true), k); /* what was lost may have given the right to another site */
    core_expect_reason(k, "it runs out first");
    assert_accepted(core_expire_alone(k), k);
    assert_false(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL));
    assert_accepted(core_grant(k, A, true), k); /* the site gets its right again, under an epoch above all of before */
    assert_true(core_app(k)->lease.epoch > before + 1000);
    assert_true(core_event_says(k, EVENT_ALARM, "generation 2 begins with node a1 alone: a forced recovery by test"));
}

TEST_ON(what_had_expired_before_the_recovery_runs_out_anew, struct core *k)
{
    assert_accepted(core_expire(k), k);
    assert_accepted(recover(k, 2, NODE_A), k);
    assert_int_equal(core_app(k)->lease.state, LEASE_REVOKED);
    assert_int_equal(core_app(k)->lease.renewed_index, k->state.applied_index);
    assert_refused(core_grant(k, A, true), k);
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_grant(k, A, true), k);
}

TEST_AFTER(core_setup_bare, after_a_recovery_the_first_grant_still_needs_every_site, struct core *k)
{
    assert_accepted(core_ready(k, B, true), k);
    assert_accepted(recover(k, 2, NODE_A), k);
    assert_int_equal(core_app(k)->lease.state, LEASE_NONE);
    assert_refused(core_grant(k, A, true), k);
    core_expect_reason(k, "no coordinator in contact");
}

/* The old holder and all that may have promised it something are given up with the old generation: nobody is left to say that it is over. */
TEST_ON(a_new_node_at_the_primarys_site_is_granted_after_a_recovery, struct core *k)
{
    assert_accepted(recover(k, 2, NODE_C), k);
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(add(k, "a2", "site-a", "10.0.0.9:7400"), k);
    assert_accepted(core_executor(k, A, k->outcome.value), k);
    assert_accepted(core_grant(k, A, true), k);
}

TEST_ON(a_lease_from_after_the_recovery_passes_to_another_node_only_with_a_proof, struct core *k)
{
    a_new_node_at_the_primarys_site_is_granted_after_a_recovery(k);
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(add(k, "a3", "site-a", "10.0.0.8:7400"), k);
    assert_accepted(core_executor(k, A, k->outcome.value), k);
    assert_refused(core_grant(k, A, true), k);
    core_expect_reason(k, "the last holder may go on");
}

TEST_ON(an_expiry_of_before_the_recovery_proves_nothing_after_it, struct core *k)
{
    core_lose_a(k);
    assert_true(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL) ||
                certificate_expiry_is_proof(&core_app(k)->lease));
    assert_accepted(recover(k, 2, NODE_B), k);
    assert_false(certificate_expiry_is_proof(&core_app(k)->lease));
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0), k);
    assert_false(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL));
    assert_refused(core_promote(k, B), k);
}

TEST_ON(after_a_recovery_a_person_waits_for_promises_even_against_a_sighting, struct core *k)
{
    core_lose_a(k);
    assert_accepted(core_sight(k, NODE_B, k->state.applied_index), k);
    assert_accepted(recover(k, 2, NODE_B), k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0), k);
    assert_refused(core_vouch(k), k);
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_accepted(core_vouch(k), k);
}

TEST_ON(after_a_recovery_no_proof_shortens_the_wait_for_a_forgotten_lease, struct core *k)
{
    struct plan_wait wait;

    core_lose_a(k);
    assert_accepted(recover(k, 2, NODE_B) && core_start(k, OPERATION_PROMOTE, B, 0), k);
    assert_accepted(core_promises_ended(k, NODE_B) && core_vouch(k) && core_step(k, STEP_SEVER, B), k);
    assert_refused(core_promote(k, B), k);
    plan_wait(&k->state, core_operation(k), &wait);
    assert_says(phrase_say(wait.what).text, "lease from before the recovery, within 2 s");
    assert_accepted(core_expire_alone(k) && core_promote(k, B), k);
}

TEST_ON(only_what_is_seen_after_a_recovery_makes_a_stand_in, struct core *k)
{
    assert_accepted(core_opinion(k, NODE_A, B, OPINION_UP, ROLE_PRIMARY, 0) && recover(k, 2, NODE_A), k);
    assert_false(core_app(k)->views[B].stands_in);
    assert_accepted(core_opinion(k, NODE_A, B, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_true(core_app(k)->views[B].stands_in);
}

static bool finds_canary_at_b(struct core *k, epoch_t epoch, uint32_t timeline)
{
    core_command(k, COMMAND_OPINION)->opinion = (struct command_opinion){
        NODE_A,
        core_app(k)->config_version,
        0,
        B,
        { .word = OPINION_UP, .role = ROLE_PRIMARY, .later_timeline = timeline, .later_epoch = epoch },
        false,
        0
    };
    assert_accepted(core_apply(k), k);
    return core_app(k)->views[B].stands_in;
}

TEST_ON(a_canary_of_a_forgotten_epoch_makes_a_stand_in, struct core *k)
{
    struct service *app = core_app(k);
    epoch_t epoch = app->lease.epoch;

    app->mark = (struct mark){ .system = 7, .timeline = 1, .lsn = 100 };
    assert_false(finds_canary_at_b(k, epoch + 5, 2)); /* the primary serves */
    k->state.now_ms += 20000;
    assert_false(finds_canary_at_b(k, epoch, 2));     /* promoted by hand, or the node is behind */
    assert_false(finds_canary_at_b(k, epoch + 5, 1)); /* an old primary from the time of another cluster */
    assert_true(finds_canary_at_b(k, epoch + 5, 2));
    assert_true(finds_canary_at_b(k, epoch + GENERATION_EPOCHS, 4));
    assert_int_equal(k->state.epoch_counter, epoch + 5);
    assert_int_equal(app->mark.newest_timeline, 4);
    app->views[C].stands_in = true;
    assert_int_equal(rival_stand_in(app), B);
    app->views[C].forgotten_epoch = app->views[B].forgotten_epoch + 1;
    assert_int_equal(rival_stand_in(app), C);
    app->views[B].stands_in = false; /* a person has chosen the primary */
    assert_false(finds_canary_at_b(k, 0, 0) || finds_canary_at_b(k, epoch + GENERATION_EPOCHS, 4));
    app->views[B].executor = NODE_B;
    core_command(k, COMMAND_OPINION)->opinion = (struct command_opinion){
        NODE_B, app->config_version, 0, B, { .word = OPINION_UP, .role = ROLE_STANDBY, .streaming = true }, false, 0
    };
    assert_accepted(core_apply(k), k);
    assert_int_equal(app->views[B].forgotten_epoch, 0); /* it was rebuilt */
    assert_false(app->views[B].stands_in);
}
