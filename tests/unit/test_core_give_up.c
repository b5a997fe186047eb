/* When the leader gives up an operation that gets nowhere, and what reason it records. */
#include "core_leader_fixture.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

/* A gray primary that lives, an operation against it whose lease has run out, and a target whose node is lost. */
static void begin_in_vain(struct core *k)
{
    for (node_id n = NODE_A; n <= NODE_C; n++)
        assert_accepted(core_opinion(k, n, A, OPINION_GRAY, ROLE_PRIMARY, 1), k);
    leader_carry_on(k);
    assert_int_equal(core_operation(k)->state, OPERATION_RUNNING);
    assert_accepted(core_expire(k), k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    leader_applied(&leader, &k->state);
    leader_run(k, TICK_US);
}

#define TTL_US (core_app(k)->lease.ttl_ms * INT64_C(1000))

static bool gives_up(struct core *k)
{
    return leader_proposes(k, COMMAND_OPERATION_ABORT);
}

TEST_ON(an_operation_in_vain_gives_a_living_primary_back, struct core *k)
{
    begin_in_vain(k);
    leader_run(k, GIVE_UP_US + TTL_US - 2 * TICK_US);
    assert_false(gives_up(k));
    leader_run(k, TICK_US);
    assert_true(gives_up(k));
    assert_non_null(strstr(phrase_say(phrase_quote(next.operation_abort.reason)).text,
                           "for a standby to promote: site-b: its coordinator is not in contact"));
    assert_non_null(strstr(phrase_say(phrase_quote(next.operation_abort.reason)).text, "site-a still answers"));
}

TEST_ON(a_node_that_has_replaced_the_holder_can_have_its_primary_back_too, struct core *k)
{
    struct opinion *own = &core_app(k)->views[A].opinions[4];
    struct certificate *kinds = core_app(k)->proof.kinds;

    core_begin_failover(k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    k->state.members[4] = (struct member){ .id = 15, .site = A, .heard = true };
    assert_accepted(core_executor(k, A, 15), k);
    *own = (struct opinion){ .word = OPINION_UP, .role = ROLE_PRIMARY, .obstacle = OBSTACLE_SILENT };
    leader_applied(&leader, &k->state);
    leader_run(k, GIVE_UP_US + TTL_US + 2 * TICK_US);
    assert_false(gives_up(k)); /* it only probes that server, and could not open it */
    own->obstacle = OBSTACLE_NONE;
    assert_true(gives_up(k));
    core_app(k)->config.accept_vm_pause = false;
    assert_false(gives_up(k)); /* the grant would be refused */
    core_app(k)->config.accept_vm_pause = true;
    kinds[CERT_OPERATOR] = kinds[CERT_EXPIRED];
    kinds[CERT_EXPIRED] = (struct certificate){ 0 };
    assert_false(gives_up(k)); /* the abort would void a person's word */
}

TEST_ON(an_operation_in_vain_keeps_what_its_step_has_seen, struct core *k)
{
    static const char seen[] = "connection to server failed: FATAL: remaining connection slots are reserved";
    struct step_run *sever;

    begin_in_vain(k);
    assert_accepted(core_heard(k, NODE_B, true), k);
    sever = &core_operation(k)->runs[core_run(k, STEP_SEVER, B)];
    sever->detail = phrase_quote(seen);
    leader_run(k, GIVE_UP_US + TTL_US);
    assert_true(gives_up(k));
    assert_says(phrase_say(phrase_quote(next.operation_abort.reason)).text, seen);
}

/* By hand the standby is asked only after the proof: it is not what is missing. */
TEST_ON(a_move_that_gets_no_proof_is_given_up_for_that, struct core *k)
{
    assert_accepted(core_renew(k, false), k);
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_accepted(core_expire(k), k);
    leader_applied(&leader, &k->state);
    leader_run(k, GIVE_UP_US + TTL_US + TICK_US);
    assert_true(gives_up(k));
    assert_non_null(strstr(phrase_say(phrase_quote(next.operation_abort.reason)).text,
                           "certainty that site-a takes no more writes"));
}

TEST_ON(an_operation_in_vain_waits_when_the_primary_is_dead, struct core *k)
{
    begin_in_vain(k);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_FAILED, ROLE_UNKNOWN, 1), k);
    leader_run(k, 10 * GIVE_UP_US);
    assert_false(gives_up(k));
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_FAILED, ROLE_PRIMARY, 1), k); /* the role that it last saw */
    assert_false(gives_up(k));
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UP, ROLE_STANDBY, 0), k);
    assert_false(gives_up(k));
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_GRAY, ROLE_PRIMARY, 1), k);
    assert_true(gives_up(k));
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_false(gives_up(k));
}

TEST_ON(an_operation_that_can_end_is_not_given_up, struct core *k)
{
    core_app(k)->lease.enforcement.enforcing = false; /* its expiry proves nothing: the operation waits for the fence */
    begin_in_vain(k);
    leader_run(k, GIVE_UP_US - SECOND_US);
    assert_accepted(core_heard(k, NODE_B, true), k);
    assert_accepted(core_step(k, STEP_SEVER, B), k); /* a candidate */
    leader_run(k, GIVE_UP_US);
    assert_false(gives_up(k));
    assert_accepted(core_heard(k, NODE_B, false), k); /* the wait begins anew */
    assert_false(gives_up(k));
    leader_run(k, 2 * GIVE_UP_US);
    assert_true(gives_up(k));
    assert_accepted(core_heard(k, NODE_B, true), k);
    assert_false(gives_up(k));
}

TEST_ON(a_planned_move_to_a_site_that_is_lost_gives_the_primary_back_at_once, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 0), k);
    leader_applied(&leader, &k->state);
    assert_false(gives_up(k));
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_true(gives_up(k));
    assert_string_equal(phrase_say(phrase_quote(next.operation_abort.reason)).text,
                        "site-a answers, and site-b does not");
    assert_accepted(core_heard(k, NODE_B, true), k);
    assert_false(gives_up(k));
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_FAILED, ROLE_UNKNOWN, 1), k);
    assert_true(gives_up(k));
}

/* What is lost is known only when the target is severed: it stops before anything is lost, and says how much it would be. */
TEST_ON(a_planned_move_that_would_lose_too_much_is_undone, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 1u << GATE_READY), k);
    assert_accepted(core_expire(k), k);
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    core_operation(k)->runs[core_run(k, STEP_SEVER, B)].position.gap_bytes = 1475190080;
    leader_applied(&leader, &k->state);
    leader_run(k, TICK_US);
    assert_true(gives_up(k));
    assert_non_null(strstr(phrase_say(phrase_quote(next.operation_abort.reason)).text,
                           "lacks 1475190080 bytes of WAL, max_lag is 1000"));
    k->command = next;
    assert_accepted(core_apply(k), k);
    assert_true(core_event_says(k, EVENT_OPERATION, "--force=ready,gap")); /* the way out is not cut off */
}

TEST_ON(a_proposal_outlasts_the_restart_of_a_witness, struct core *k)
{
    core_app(k)->config.mode = MODE_PROPOSE;
    for (node_id n = NODE_A; n <= NODE_C; n++)
        assert_accepted(core_opinion(k, n, A, OPINION_FAILED, ROLE_PRIMARY, 1), k);
    leader_carry_on(k);
    assert_int_equal(core_operation(k)->state, OPERATION_PROPOSED);
    assert_accepted(core_opinion(k, NODE_C, A, OPINION_UNKNOWN, ROLE_UNKNOWN, 0), k);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_DEGRADED);
    assert_false(gives_up(k));
    assert_accepted(core_canary(k, NODE_C, ROLE_PRIMARY, CANARY_WRITTEN), k);
    assert_true(gives_up(k));
}

TEST_ON(a_new_leader_promotes_only_a_site_that_it_has_heard, struct core *k)
{
    core_ready_to_promote(k);
    leader_lead(k, 2);
    leader_run_deaf(k, TICK_US);
    assert_false(leader_proposes(k, COMMAND_PROMOTE));
    leader_heard(&leader, &k->state, NODE_B, true);
    assert_true(leader_proposes(k, COMMAND_PROMOTE));
}
