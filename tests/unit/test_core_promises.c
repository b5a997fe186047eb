/* The end of promises: an expiry proves nothing before somebody whom the holder surely asked says that no promise extends the lease. */
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup, core_teardown);

TEST_ON(an_expiry_proves_nothing_while_a_promise_may_extend_the_lease, struct core *k)
{
    core_lose_a(k);
    core_app(k)->lease.promises_ended_index = 0;
    core_app(k)->proof = (struct proof){ 0 };
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_false(core_proven(k));
    assert_refused(core_assign(k, STEP_SEVER, B), k); /* the standby still receives what is acknowledged */
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_true(certificate_counts(&core_app(k)->proof, CERT_EXPIRED, &core_app(k)->lease));
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
}

TEST_ON(promises_may_be_over_before_the_lease_has_expired, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 0), k); /* revokes it */
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_false(core_proven(k));
    assert_accepted(core_expire_alone(k), k);
    assert_true(core_proven(k));
}

TEST_ON(only_who_was_surely_asked_ends_promises, struct core *k)
{
    assert_refused(core_promises_ended(k, NODE_B), k);
    core_expect_reason(k, "promises for it may still be given");
    assert_accepted(core_expire_alone(k), k);
    assert_refused(core_promises_ended(k, NODE_A), k); /* the holder itself */
    assert_refused(core_promises_ended(k, NODE_C), k); /* no database there */
    assert_refused(core_promises_ended(k, 0), k);
    core_expect_reason(k, "may go on without a promise");
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_refused(core_promises_ended(k, NODE_B), k);
    core_expect_reason(k, "another node has ended the promises already");
}

/* The holder asks whom it knows: a node that became the executor behind its back has promised nothing, and knows of no promise. */
TEST_ON(an_executor_that_the_holder_may_not_know_ends_no_promises, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = B, .heard = true };
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_accepted(core_executor(k, B, 15), k);
    assert_accepted(core_expire_alone(k), k);
    assert_refused(core_promises_ended(k, 15), k);
    assert_refused(core_promises_ended(k, NODE_B), k); /* nor one that is the executor no more */
    core_expect_reason(k, "may go on without a promise");
    assert_accepted(core_grant(k, A, true), k);
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_promises_ended(k, 15), k); /* the holder of that epoch knew it */
}

TEST_ON(a_site_that_became_eligible_behind_the_holders_back_ends_no_promises, struct core *k)
{
    core_add_c(k);
    assert_accepted(core_expire_alone(k), k);
    assert_refused(core_promises_ended(k, NODE_C), k);
    assert_accepted(core_promises_ended(k, NODE_B), k);
}

TEST_ON(a_renewal_that_knows_the_new_executor_lets_it_end_promises, struct core *k)
{
    core_add_c(k);
    assert_accepted(core_renew(k, true), k);
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_promises_ended(k, NODE_C), k);
}

TEST_ON(a_renewal_that_knows_the_future_is_refused, struct core *k)
{
    struct command *c = core_command(k, COMMAND_RENEW);

    c->renew = (struct command_renew){ APP,
                                       core_app(k)->lease.epoch,
                                       NODE_A,
                                       2000,
                                       { true, INSTANCE, k->state.applied_index + 1, k->holding, k->partner, 0, 0 } };
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "which is not before its own");
}

TEST_ON(a_person_may_vouch_when_nobody_can_end_the_promises, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = B, .heard = true };
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_accepted(core_executor(k, B, 15), k);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_opinion(k, 15, B, OPINION_UP, ROLE_STANDBY, 0), k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 1u << GATE_READY), k);
    assert_accepted(core_vouch(k), k);
    assert_true(certificate_counts(&core_app(k)->proof, CERT_OPERATOR, &core_app(k)->lease));
}

/* The node that held the lease may be cut off, and go on with its server by promises of one that is no executor any more. */
TEST_ON(another_node_at_the_site_is_granted_nothing_before_promises_are_over, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = A, .heard = true };
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_accepted(core_executor(k, A, 15), k);
    assert_refused(core_grant(k, A, true), k);
    core_expect_reason(k, "the last holder may go on by promises");
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_accepted(core_grant(k, A, true), k);
}

TEST_ON(the_same_node_is_granted_again_at_once, struct core *k)
{
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_grant(k, A, true), k);
}

TEST_ON(a_service_of_one_site_waits_for_no_promises, struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.site_count = 1;
    assert_accepted(core_configure(k, &config), k);
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_pause_and_remove(k), k);
}

static bool recover_at(struct core *k, node_id node)
{
    core_command(k, COMMAND_RECOVER)->recover = (struct command_recover){ .generation = 2, .node = node };
    return core_apply(k);
}

TEST_ON(a_service_whose_promisers_a_recovery_has_given_up_can_be_removed, struct core *k)
{
    assert_accepted(recover_at(k, NODE_C) && core_set(k, SERVICE_PAUSE), k);
    assert_refused(core_remove(k), k);
    assert_accepted(core_expire_alone(k) && core_remove(k), k);
}

TEST_ON(a_promiser_that_has_survived_a_recovery_is_still_waited_for, struct core *k)
{
    assert_accepted(recover_at(k, NODE_B) && core_set(k, SERVICE_PAUSE) && core_expire_alone(k), k);
    assert_refused(core_remove(k), k);
    assert_accepted(core_promises_ended(k, NODE_B) && core_remove(k), k);
}

/* A second database host at the primary's site: its grant would make the end of *its* lease the proof, and say nothing about the first host. */
static struct member *second_node(struct core *k, site_id site)
{
    k->state.members[4] = (struct member){ .id = 15, .site = site, .heard = true };
    return &k->state.members[4];
}

static void expect_no_grant_to_another_node(struct core *k)
{
    assert_false(core_proven(k));
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_accepted(core_executor(k, A, 15), k);
    assert_refused(core_grant(k, A, true), k);
    core_expect_reason(k, "another node held the lease, and nothing proves that its server is closed");
}

TEST_ON(without_a_proof_no_other_node_of_the_site_is_granted, struct core *k)
{
    (void)second_node(k, A);
    assert_accepted(core_renew(k, false), k); /* break-glass */
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_promises_ended(k, NODE_B), k);
    expect_no_grant_to_another_node(k);
    assert_accepted(core_set(k, SERVICE_PAUSE), k); /* the way out that it names */
    assert_accepted(core_grant(k, A, true), k);
}

TEST_ON(an_aborted_failover_does_not_keep_the_lease_from_another_node_of_the_site, struct core *k)
{
    (void)second_node(k, A);
    core_ready_to_promote(k);
    assert_accepted(core_abort(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_UNDOING); /* for good, if the standby is dead */
    assert_accepted(core_executor(k, A, 15), k);
    assert_accepted(core_grant(k, A, true), k);
}

TEST_ON(an_abort_keeps_no_proof_that_a_write_has_refuted, struct core *k)
{
    (void)second_node(k, A);
    core_begin_failover(k);
    assert_accepted(core_sight(k, NODE_B, k->state.applied_index) && core_abort(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    assert_accepted(core_executor(k, A, 15), k);
    assert_refused(core_grant(k, A, true), k);
    core_expect_reason(k, "nothing proves that its server is closed");
}

TEST_ON(resuming_while_the_holder_is_away_is_no_proof, struct core *k)
{
    (void)second_node(k, A);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_renew(k, false), k); /* its guard lets everything pass */
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_promises_ended(k, NODE_B), k);
    expect_no_grant_to_another_node(k);
}

TEST_ON(a_veto_holds_against_another_node_of_the_site, struct core *k)
{
    (void)second_node(k, A);
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_true(core_proven(k));
    assert_accepted(core_sight(k, NODE_B, k->state.applied_index), k);
    expect_no_grant_to_another_node(k);
}

TEST_ON(a_site_that_may_have_promised_is_not_dropped, struct core *k)
{
    struct service_config config = core_app(k)->config;

    assert_accepted(core_expire_alone(k), k);
    config.site_count = 1;
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "a site is missing under sites, and its promises");
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_accepted(core_configure(k, &config), k);
}

TEST_ON(after_a_recovery_a_lost_site_is_dropped_once_the_lease_has_run_out, struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.site_count = 1;
    assert_accepted(recover_at(k, NODE_A), k);
    assert_refused(core_configure(k, &config), k);
    core_expect_reason(k, "a site is missing under sites, and its promises");
    assert_accepted(core_expire_alone(k) && core_configure(k, &config), k);
}

/* What one host severed, and how far it had come, says nothing about another host's server. */
TEST_ON(a_severed_server_binds_its_node, struct core *k)
{
    (void)second_node(k, B);
    core_ready_to_promote(k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_refused(core_executor(k, B, 15), k);
    core_expect_reason(k, "was done on its executor's host");
    assert_refused(core_promote(k, B), k);
    assert_accepted(core_heard(k, NODE_B, true), k);
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(core_app(k)->lease.holder, NODE_B);
}

TEST_ON(a_change_that_an_unheard_holder_would_have_to_know_is_refused, struct core *k)
{
    struct service_config sync = core_app(k)->config, alone = sync, tier = sync;

    sync.replication = REPLICATION_SYNC;
    alone.site_count = 1;
    tier.tier++;
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_refused(core_configure(k, &sync), k);
    core_expect_reason(k, "members transfer to one that reaches it");
    assert_refused(core_configure(k, &alone), k);
    assert_accepted(core_configure(k, &tier), k);
    assert_accepted(core_heard(k, NODE_A, true) && core_configure(k, &sync), k);
}
