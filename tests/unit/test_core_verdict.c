/* The opinions of many observers become one verdict: quorum, evidence kinds, lease. */
#include "core_fixture.h"

#include "core/verdict.h"

AROUND_EACH_TEST(core_setup, core_teardown);

#define DATABASE ((uint8_t)(1u << KIND_DATABASE))
#define PATH ((uint8_t)(1u << KIND_PATH))
#define APPLICATION ((uint8_t)(1u << KIND_APPLICATION))

static enum verdict verdict(struct core *k)
{
    return core_app(k)->views[A].verdict;
}

/* Once a silence has lasted. */
static enum verdict verdict_later(struct core *k)
{
    assert_accepted(core_pass_in_log(k, 7000), k);
    return verdict(k);
}

static void says(struct core *k, node_id node, enum opinion_word word, uint8_t kinds)
{
    assert_accepted(core_opinion(k, node, A, word, ROLE_UNKNOWN, kinds), k);
}

TEST_ON(a_healthy_site_is_up, struct core *k)
{
    assert_int_equal(verdict(k), VERDICT_UP);
    assert_int_equal(core_app(k)->views[A].evidence, 0);
}

TEST_ON(down_needs_the_lease_to_have_expired, struct core *k)
{
    assert_accepted(core_heard(k, NODE_A, false), k);
    says(k, NODE_B, OPINION_FAILED, DATABASE | PATH);
    says(k, NODE_C, OPINION_FAILED, DATABASE | PATH);
    assert_int_equal(verdict(k), VERDICT_DEGRADED);
    assert_accepted(core_expire(k), k);
    assert_int_equal(verdict(k), VERDICT_DOWN);
}

TEST_ON(a_revoked_lease_is_not_an_expired_one, struct core *k)
{
    assert_accepted(core_heard(k, NODE_A, false), k);
    says(k, NODE_B, OPINION_FAILED, DATABASE | PATH);
    says(k, NODE_C, OPINION_FAILED, DATABASE | PATH);
    core_app(k)->lease.state = LEASE_REVOKED;
    assert_int_equal(verdict_of(&k->state, APP, A, &(uint8_t){ 0 }), VERDICT_DEGRADED);
}

TEST_ON(one_kind_of_evidence_is_not_enough, struct core *k)
{
    /* Its node is heard, so the database is the only kind that speaks against it. */
    says(k, NODE_A, OPINION_UNKNOWN, 0);
    says(k, NODE_B, OPINION_FAILED, DATABASE);
    says(k, NODE_C, OPINION_FAILED, DATABASE);
    assert_accepted(core_expire(k), k);
    assert_int_equal(verdict(k), VERDICT_DEGRADED);
    says(k, NODE_C, OPINION_FAILED, DATABASE | APPLICATION);
    assert_int_equal(verdict(k), VERDICT_DOWN);
}

TEST_ON(the_silence_of_its_node_is_a_kind_of_evidence, struct core *k)
{
    says(k, NODE_B, OPINION_FAILED, DATABASE);
    says(k, NODE_C, OPINION_FAILED, DATABASE);
    assert_accepted(core_expire(k), k);
    assert_int_not_equal(verdict(k), VERDICT_DOWN);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_int_equal(verdict(k), VERDICT_DOWN);
    assert_int_equal(core_app(k)->views[A].evidence, DATABASE | 1u << KIND_NODE);
}

TEST_ON(a_majority_of_the_voters_outside_must_say_so, struct core *k)
{
    unsigned needed, failing;

    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_accepted(core_expire(k), k);
    says(k, NODE_B, OPINION_FAILED, DATABASE | PATH);
    says(k, NODE_C, OPINION_UNKNOWN, 0);
    assert_int_not_equal(verdict(k), VERDICT_DOWN);
    verdict_votes(&k->state, APP, A, &needed, &failing);
    assert_int_equal(needed, 2);
    assert_int_equal(failing, 1);
}

TEST_ON(absence_of_data_is_not_down, struct core *k)
{
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_accepted(core_expire_alone(k), k);
    says(k, NODE_B, OPINION_UNKNOWN, 0);
    says(k, NODE_C, OPINION_UNKNOWN, 0);
    assert_int_equal(verdict(k), VERDICT_DEGRADED);
}

TEST_ON(the_opinion_of_a_silent_node_does_not_count, struct core *k)
{
    says(k, NODE_B, OPINION_FAILED, DATABASE | PATH);
    says(k, NODE_C, OPINION_FAILED, DATABASE | PATH);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_accepted(core_expire(k), k);
    assert_int_not_equal(verdict(k), VERDICT_DOWN);
    assert_accepted(core_heard(k, NODE_B, true), k);
    assert_int_equal(verdict(k), VERDICT_DOWN);
}

TEST_ON(one_that_says_up_outweighs_all_that_say_down, struct core *k)
{
    /* The others cannot reach it, but its own node can: a cut, not a death. */
    says(k, NODE_B, OPINION_FAILED, DATABASE | PATH);
    says(k, NODE_C, OPINION_FAILED, DATABASE | PATH);
    assert_accepted(core_expire(k), k);
    assert_int_equal(verdict(k), VERDICT_DEGRADED);
}

TEST_ON(failed_needs_its_own_node_to_agree, struct core *k)
{
    says(k, NODE_B, OPINION_FAILED, DATABASE);
    says(k, NODE_C, OPINION_FAILED, DATABASE);
    assert_int_equal(verdict(k), VERDICT_DEGRADED);
    says(k, NODE_A, OPINION_FAILED, DATABASE);
    assert_int_equal(verdict(k), VERDICT_FAILED); /* with a live lease: it is about to be revoked */
}

TEST_ON(failed_needs_a_majority_outside_too, struct core *k)
{
    says(k, NODE_A, OPINION_FAILED, DATABASE);
    says(k, NODE_B, OPINION_FAILED, DATABASE);
    assert_int_equal(verdict(k), VERDICT_DEGRADED);
}

TEST_ON(gray_is_when_all_who_object_say_gray, struct core *k)
{
    for (node_id n = NODE_A; n <= NODE_C; n++)
        says(k, n, OPINION_GRAY, DATABASE);
    assert_int_equal(verdict(k), VERDICT_GRAY);
    says(k, NODE_B, OPINION_FAILED, DATABASE);
    assert_int_equal(verdict(k), VERDICT_FAILED);
}

/* Its database answers, and says nothing of a coordinator that stays dead. */
TEST_ON(a_closed_server_whose_coordinator_is_silent_is_gray, struct core *k)
{
    assert_accepted(core_expire(k), k);
    assert_int_equal(verdict(k), VERDICT_UP); /* its node asks for the next lease in a moment */
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_int_equal(verdict_later(k), VERDICT_GRAY);
    assert_true(verdict_is_silence(&core_app(k)->views[A]));
    k->state.members[2].site = A; /* another host of the site cannot open that server */
    assert_int_equal(verdict_of(&k->state, APP, A, &(uint8_t){ 0 }), VERDICT_GRAY);
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_int_equal(verdict(k), VERDICT_UP);
}

TEST_ON(a_short_silence_accuses_nobody_and_is_no_outage, struct core *k)
{
    assert_accepted(core_pass_in_log(k, 60000) && core_renew(k, true), k);
    assert_accepted(core_heard(k, NODE_A, false) && core_expire(k) && core_pass_in_log(k, 6000), k);
    assert_int_equal(verdict(k), VERDICT_DEGRADED);
    assert_int_equal(core_app(k)->outage.id, 0);
    assert_accepted(core_pass_in_log(k, 1000), k);
    assert_int_equal(verdict(k), VERDICT_GRAY);
    assert_true(core_app(k)->outage.lasts);
}

TEST_ON(a_coordinator_that_dies_at_each_start_is_an_outage, struct core *k)
{
    assert_accepted(core_renew(k, true) && core_expire(k), k);
    for (unsigned life = 0; life < 4; life++) {
        assert_false(core_app(k)->outage.lasts);
        assert_accepted(core_heard(k, NODE_A, false) && core_pass_in_log(k, 2000) && core_heard(k, NODE_A, true), k);
    }
    assert_true(core_app(k)->outage.lasts);
}

TEST_ON(a_silence_lifts_no_accusation, struct core *k)
{
    int64_t since_ms;

    for (node_id n = NODE_A; n <= NODE_C; n++)
        says(k, n, OPINION_FAILED, DATABASE);
    since_ms = core_app(k)->views[A].verdict_ms;
    assert_accepted(core_pass_in_log(k, 1000) && core_expire(k), k);
    core_app(k)->views[A].opinions[1].word = OPINION_UP; /* so it will not be `down` */
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_int_equal(verdict(k), VERDICT_GRAY);
    assert_int_equal(core_app(k)->views[A].verdict_ms, since_ms);
}

TEST_ON(a_closed_server_that_runs_and_whose_guard_is_silent_is_gray, struct core *k)
{
    struct opinion *own = &core_app(k)->views[A].opinions[0];

    says(k, NODE_A, OPINION_UP, 0);
    own->obstacle = OBSTACLE_SILENT;
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_int_equal(verdict(k), VERDICT_UP); /* its lease is live */
    assert_accepted(core_expire(k), k);
    assert_int_equal(verdict_later(k), VERDICT_GRAY);
    assert_true(verdict_is_silence(&core_app(k)->views[A]));
    own->word = OPINION_UNKNOWN; /* its node has just started, and the obstacle is from before */
    assert_false(verdict_accuses(verdict_of(&k->state, APP, A, &(uint8_t){ 0 })));
    says(k, NODE_A, OPINION_UP, 0);
    assert_int_equal(verdict(k), VERDICT_UP);
}

TEST_ON(silence_accuses_nobody_who_may_still_write, struct core *k)
{
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_int_equal(verdict_later(k), VERDICT_DEGRADED); /* its lease is live */
    assert_accepted(core_expire_alone(k), k);
    assert_int_equal(verdict_later(k), VERDICT_DEGRADED); /* promises may extend it */
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_int_equal(verdict_later(k), VERDICT_GRAY);
    assert_accepted(core_sight(k, NODE_B, k->state.applied_index), k);
    assert_int_equal(verdict(k), VERDICT_DEGRADED); /* it was seen to write */
}

TEST_ON(silence_accuses_nobody_who_does_not_enforce, struct core *k)
{
    assert_accepted(core_renew(k, false), k);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_accepted(core_expire(k), k);
    assert_int_equal(verdict_later(k), VERDICT_DEGRADED);
}

TEST_ON(the_standby_site_is_never_down, struct core *k)
{
    assert_accepted(core_expire(k), k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_accepted(core_opinion(k, NODE_A, B, OPINION_FAILED, ROLE_UNKNOWN, DATABASE | PATH), k);
    assert_accepted(core_opinion(k, NODE_C, B, OPINION_FAILED, ROLE_UNKNOWN, DATABASE | PATH), k);
    assert_int_equal(core_app(k)->views[B].verdict, VERDICT_DEGRADED);
}

TEST_ON(an_accusation_that_changes_its_word_keeps_its_time, struct core *k)
{
    int64_t begun_ms;

    core_pass(k, 500);
    for (node_id n = NODE_A; n <= NODE_C; n++)
        says(k, n, OPINION_GRAY, DATABASE);
    begun_ms = k->now_ms;
    assert_int_equal(core_app(k)->views[A].verdict_ms, begun_ms);
    core_pass(k, 500);
    says(k, NODE_B, OPINION_FAILED, DATABASE);
    assert_int_equal(verdict(k), VERDICT_FAILED);
    assert_int_equal(core_app(k)->views[A].verdict_ms, begun_ms);
    core_pass(k, 500);
    says(k, NODE_A, OPINION_UP, 0);
    assert_int_equal(verdict(k), VERDICT_DEGRADED);
    assert_int_equal(core_app(k)->views[A].verdict_ms, begun_ms + 1000);
    core_pass(k, 500);
    says(k, NODE_A, OPINION_GRAY, DATABASE); /* a new accusation begins anew */
    assert_int_equal(core_app(k)->views[A].verdict_ms, begun_ms + 1500);
}

TEST_ON(a_verdict_that_stands_is_recorded_once, struct core *k)
{
    uint64_t events = k->state.events.last_number;

    assert_accepted(core_renew(k, true), k);
    assert_accepted(core_renew(k, true), k);
    assert_int_equal(k->state.events.last_number, events);
    says(k, NODE_B, OPINION_FAILED, DATABASE);
    assert_true(core_event_says(k, EVENT_VERDICT, "app: site-a is degraded (was up); evidence: database"));
}

TEST_ON(what_closes_the_primary_accuses_no_standby, struct core *k)
{
    assert_accepted(core_heard(k, NODE_A, false) && core_expire(k), k);
    assert_int_equal(verdict_later(k), VERDICT_GRAY);
    assert_int_equal(core_app(k)->views[B].verdict, VERDICT_UP);
    core_app(k)->drill = (struct drill){ .mode = DRILL_LOSS, .phase = DRILL_LEAVES, .home = A };
    assert_int_equal(verdict_of(&k->state, APP, A, &(uint8_t){ 0 }), VERDICT_DOWN);
    assert_int_equal(verdict_of(&k->state, APP, B, &(uint8_t){ 0 }), VERDICT_UP);
}

TEST_ON(the_sites_own_node_counts_without_a_vote, struct core *k)
{
    for (node_id n = NODE_A; n <= NODE_C; n++)
        says(k, n, OPINION_FAILED, DATABASE);
    k->state.members[0].voter = false;
    assert_int_equal(verdict_of(&k->state, APP, A, &(uint8_t){ 0 }), VERDICT_FAILED);
}

TEST_ON(a_site_without_a_node_is_not_a_silent_one, struct core *k)
{
    uint8_t evidence;

    k->state.members[0] = (struct member){ .site = A }; /* a free slot */
    assert_int_equal(verdict_of(&k->state, APP, A, &evidence), VERDICT_UP);
    for (unsigned slot = 1; slot <= 2; slot++)
        core_app(k)->views[A].opinions[slot] = (struct opinion){ .word = OPINION_FAILED, .kinds_failed = DATABASE };
    core_app(k)->lease.state = LEASE_EXPIRED;
    assert_int_equal(verdict_of(&k->state, APP, A, &evidence), VERDICT_DEGRADED);
    assert_int_equal(evidence, DATABASE);
}
