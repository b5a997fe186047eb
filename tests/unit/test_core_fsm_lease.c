/* The right to accept writes as the log moves it: grant, renewal, expiry, proof, sighting, and the promotion itself. */
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup, core_teardown);

/* --- the first grant --- */

TEST_AFTER(core_setup_bare, the_first_grant_goes_to_the_configured_primary, struct core *k)
{
    assert_accepted(core_ready(k, B, true), k);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UP, ROLE_STANDBY, 0), k);
    assert_refused(core_grant(k, B, true), k);
    core_expect_reason(k, "the configuration calls primary");
    assert_accepted(core_grant(k, A, true), k);
    assert_int_equal(k->outcome.value, core_app(k)->lease.epoch);
    assert_int_equal(core_app(k)->primary, A);
    assert_false(core_event_says(k, EVENT_ALARM, "another database"));
}

TEST_AFTER(core_setup_bare, the_first_grant_needs_the_others_in_recovery, struct core *k)
{
    assert_refused(core_grant(k, A, true), k); /* nobody has looked */
    core_expect_reason(k, "not seen in recovery");
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_refused(core_grant(k, A, true), k);
    assert_accepted(core_opinion(k, NODE_C, B, OPINION_UP, ROLE_STANDBY, 0), k);
    assert_refused(core_grant(k, A, true), k); /* only its own node counts */
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_UP, ROLE_STANDBY, 0), k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_refused(core_grant(k, A, true), k); /* and what it says now */
    core_expect_reason(k, "no coordinator in contact");
    assert_accepted(core_heard(k, NODE_B, true), k);
    assert_accepted(core_grant(k, A, true), k);
}

/* --- later grants --- */

TEST_ON(a_grant_needs_the_sites_executor, struct core *k)
{
    struct command *c;

    assert_accepted(core_expire(k), k);
    c = core_command(k, COMMAND_GRANT);
    c->grant = (struct command_grant){ APP,
                                       A,
                                       NODE_B,
                                       core_app(k)->lease.epoch,
                                       { true, INSTANCE, core_app(k)->enforced_index, k->holding, k->partner, 0, 0 } };
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "not the site's executor");
    c->grant.node = 0;
    assert_refused(core_apply(k), k);
    c->grant.site = C;
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "not one of the service's");
    c->grant.site = SITE_NONE;
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "not one of the service's");
}

TEST_ON(a_late_duplicate_of_a_grant_is_refused, struct core *k)
{
    struct command *c;
    epoch_t epoch;

    assert_accepted(core_expire(k), k);
    assert_accepted(core_grant(k, A, true), k);
    epoch = core_app(k)->lease.epoch;
    assert_accepted(core_expire(k), k);
    c = core_command(k, COMMAND_GRANT);
    c->grant = (struct command_grant){
        APP, A, NODE_A, epoch - 1, { true, INSTANCE, core_app(k)->enforced_index, k->holding, k->partner, 0, 0 }
    };
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "the log has moved on");
}

static bool grant_in_another_directory(struct core *k)
{
    struct enforcement report = { .enforcing = true,
                                  .instance = INSTANCE + 1,
                                  .known_index = k->state.applied_index,
                                  .holding = k->holding,
                                  .directory = 9 };

    core_command(k, COMMAND_GRANT)->grant = (struct command_grant){ APP, A, NODE_A, core_app(k)->lease.epoch, report };
    return core_apply(k);
}

static bool renew_in(struct core *k, instance_id instance, directory_id directory)
{
    struct enforcement report = { .enforcing = true,
                                  .instance = instance,
                                  .known_index = k->state.applied_index,
                                  .holding = k->holding,
                                  .directory = directory };

    core_command(k, COMMAND_RENEW)->renew =
        (struct command_renew){ APP, core_app(k)->lease.epoch, NODE_A, 2000, report };
    return core_apply(k);
}

TEST_ON(a_lease_stays_with_one_directory_except_in_a_pause, struct core *k)
{
    assert_accepted(renew_in(k, INSTANCE, 7), k); /* the same server, whose directory was renamed */
    assert_accepted(renew_in(k, INSTANCE + 1, 7), k);
    assert_refused(renew_in(k, INSTANCE + 2, 9), k);
    core_expect_reason(k, "another directory");
    assert_false(core_event_says(k, EVENT_ALARM, "another data directory"));
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(renew_in(k, INSTANCE + 2, 9), k);
    assert_true(core_event_says(k, EVENT_ALARM, "another data directory"));
    assert_int_equal(core_app(k)->lease.enforcement.directory, 9);
}

TEST_ON(a_server_in_another_directory_waits_until_the_first_is_closed, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_accepted(core_abort(k), k);
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_refused(grant_in_another_directory(k), k); /* the lease is revoked, and runs */
    core_expect_reason(k, "another directory");
    assert_accepted(core_grant(k, A, true), k);
    assert_accepted(core_expire_alone(k), k);
    assert_refused(grant_in_another_directory(k), k); /* a promise may extend it */
    core_expect_reason(k, "another directory");
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_accepted(grant_in_another_directory(k), k);
    assert_int_equal(core_app(k)->lease.enforcement.directory, 9);
    assert_false(core_event_says(k, EVENT_ALARM, "another data directory"));
}

TEST_ON(a_server_that_may_write_for_ever_is_left_behind_only_in_a_pause, struct core *k)
{
    assert_accepted(core_renew(k, false), k);
    assert_accepted(core_expire(k), k);
    assert_refused(grant_in_another_directory(k), k);
    core_expect_reason(k, "then pause");
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(grant_in_another_directory(k), k);
    assert_true(core_event_says(k, EVENT_ALARM, "Make sure that the previous server has stopped"));
}

TEST_ON(so_is_one_on_another_machine_that_may_only_be_paused, struct core *k)
{
    struct command_grant grant = { APP, A, 15, core_app(k)->lease.epoch, core_app(k)->lease.enforcement };

    core_app(k)->config.accept_vm_pause = false;
    k->state.members[4] = (struct member){ .id = 15, .site = A, .heard = true };
    assert_accepted(core_expire(k) && core_executor(k, A, 15), k);
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true }; /* no grant severs it */
    grant.enforcement.instance++; /* a snapshot of the disk looks like the same directory */
    core_command(k, COMMAND_GRANT)->grant = grant;
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "may be a paused guest");
    assert_accepted(core_grant(k, A, true), k); /* for the same server */
}

TEST_ON(a_promoted_server_that_no_renewal_has_opened_is_not_feared_as_a_paused_guest, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    core_app(k)->config.accept_vm_pause = false;
    k->state.members[4] = (struct member){ .id = 15, .site = B, .heard = true };
    assert_accepted(core_expire_alone(k) && core_promises_ended(k, NODE_A) && core_executor(k, B, 15), k);
    assert_true(promotion_holder_may_wake(core_app(k), 15));
    k->holding.timeline = core_app(k)->mark.timeline;
    k->holding.lsn = core_app(k)->mark.lsn + 0x1000000;
    assert_accepted(core_grant(k, B, true), k);
}

TEST_ON(so_is_one_that_wrote_after_its_lease, struct core *k)
{
    assert_accepted(core_expire(k), k);
    assert_accepted(core_sight(k, NODE_C, k->state.applied_index), k);
    assert_refused(grant_in_another_directory(k), k);
    core_expect_reason(k, "then pause");
}

TEST_ON(a_server_in_another_directory_waits_for_no_silent_node, struct core *k)
{
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_accepted(grant_in_another_directory(k), k);
}

TEST_ON(a_grant_over_a_live_lease_is_refused, struct core *k)
{
    assert_refused(core_grant(k, A, true), k);
    core_expect_reason(k, "a lease is live");
}

TEST_ON(another_site_is_granted_nothing_without_a_promotion, struct core *k)
{
    assert_accepted(core_expire(k), k);
    assert_true(core_proven(k));
    assert_refused(core_grant(k, B, true), k);
    core_expect_reason(k, "only a promotion moves the right");
}

TEST_ON(a_site_whose_epoch_is_being_ended_is_granted_nothing, struct core *k)
{
    core_begin_failover(k);
    assert_refused(core_grant(k, A, true), k);
    core_expect_reason(k, "an operation is ending the old epoch");
}

TEST_ON(a_server_that_enforces_nothing_is_granted_nothing, struct core *k)
{
    core_app(k)->lease.enforcement.enforcing = false; /* nothing to confess */
    assert_accepted(core_expire(k), k);
    assert_refused(core_grant(k, A, false), k);
    core_expect_reason(k, "lease_guard is not enforcing");
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_grant(k, A, false), k); /* it is not meant to */
    assert_false(core_app(k)->lease.enforcement.enforcing);
}

TEST_ON(a_further_sighting_is_an_event_only_if_it_voids_a_proof, struct core *k)
{
    uint64_t told;

    assert_accepted(core_expire(k), k);
    assert_accepted(core_sight(k, NODE_C, k->state.applied_index), k);
    told = k->state.events.last_number;
    assert_accepted(core_sight(k, NODE_B, k->state.applied_index), k);
    assert_int_equal(k->state.events.last_number, told);
    certificate_give(&core_app(k)->proof, CERT_OPERATOR, core_app(k)->lease.epoch, ++k->state.applied_index);
    assert_accepted(core_sight(k, NODE_B, k->state.applied_index), k);
    assert_int_equal(k->state.events.last_number, told + 1);
}

TEST_ON(a_grant_voids_every_certificate_and_the_sighting, struct core *k)
{
    assert_accepted(core_expire(k), k);
    assert_accepted(core_sight(k, NODE_C, k->state.applied_index), k);
    for (int kind = 0; kind < CERTIFICATE_KIND_COUNT; kind++)
        certificate_give(&core_app(k)->proof, (enum certificate_kind)kind, core_app(k)->lease.epoch, 1);
    assert_accepted(core_grant(k, A, true), k);
    for (int kind = 0; kind < CERTIFICATE_KIND_COUNT; kind++)
        assert_int_equal(core_app(k)->proof.kinds[kind].epoch, 0);
    assert_int_equal(core_app(k)->proof.veto.epoch, 0);
}

TEST_ON(the_epoch_rises_with_each_grant, struct core *k)
{
    epoch_t epoch = core_app(k)->lease.epoch;

    for (unsigned i = 1; i <= 3; i++) {
        assert_accepted(core_expire(k), k);
        assert_accepted(core_grant(k, A, true), k);
        assert_int_equal(core_app(k)->lease.epoch, epoch + i);
    }
}

TEST_ON(a_site_that_is_back_withdraws_what_was_only_proposed, struct core *k)
{
    core_app(k)->config.mode = MODE_PROPOSE;
    core_begin_failover(k);
    assert_int_equal(core_operation(k)->state, OPERATION_PROPOSED);
    assert_accepted(core_grant(k, A, true), k);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    assert_int_equal(k->state.incident_count, 1);
    assert_int_equal(k->state.incidents[0].state, OPERATION_ABORTED);
}

/* Any node could otherwise void the proof, and so stop every failover. */
TEST_ON(only_the_executor_of_the_lease_that_has_ended_confesses, struct core *k)
{
    struct command_grant *grant = &k->command.grant;

    assert_refused(core_grant(k, A, false), k); /* while it is live, its renewals report */
    assert_accepted(core_expire(k), k);
    assert_refused(core_grant(k, B, false), k);
    grant->site = A;
    assert_refused(core_apply(k), k);
    grant->node = NODE_A;
    grant->last_epoch--;
    assert_refused(core_apply(k), k);
    assert_true(core_proven(k));
    grant->last_epoch++;
    assert_accepted(core_apply(k), k);
    assert_false(core_proven(k));
}

/* --- renewal and expiry --- */

TEST_ON(a_renewal_answers_with_its_epoch, struct core *k)
{
    assert_accepted(core_renew(k, true), k);
    assert_int_equal(k->outcome.value, core_app(k)->lease.epoch);
    assert_int_equal(core_app(k)->lease.renewed_index, k->state.applied_index);
}

TEST_ON(a_ttl_out_of_bounds_is_refused, struct core *k)
{
    epoch_t epoch = core_app(k)->lease.epoch;

    assert_refused(core_renew_as(k, NODE_A, epoch, INSTANCE, 0), k);
    assert_refused(core_renew_as(k, NODE_A, epoch, INSTANCE, TTL_MS_MAX + 1), k);
}

/* The leader would count ten minutes after the site is lost, and nobody could shorten them. */
TEST_ON(a_holder_cannot_hold_up_the_next_failover, struct core *k)
{
    epoch_t epoch = core_app(k)->lease.epoch;
    uint32_t ttl_ms = core_app(k)->config.timing.ttl_ms;

    assert_refused(core_renew_as(k, NODE_A, epoch, INSTANCE, TTL_MS_MAX), k);
    assert_refused(core_renew_as(k, NODE_A, epoch, INSTANCE, ttl_ms + 1), k);
    assert_accepted(core_renew_as(k, NODE_A, epoch, INSTANCE, ttl_ms), k);
    assert_int_equal(core_app(k)->lease.ttl_ms, ttl_ms);
}

TEST_ON(a_holder_that_does_not_know_the_shorter_ttl_yet_is_renewed, struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.timing.ttl_ms = 3000;
    assert_accepted(core_configure(k, &config), k);
    assert_accepted(core_renew(k, true), k);
    config.timing.ttl_ms = 2000;
    assert_accepted(core_configure(k, &config), k);
    assert_accepted(core_renew_as(k, NODE_A, core_app(k)->lease.epoch, INSTANCE, 3000), k);
}

TEST_ON(a_renewal_of_another_epoch_or_node_is_refused, struct core *k)
{
    epoch_t epoch = core_app(k)->lease.epoch;

    assert_refused(core_renew_as(k, NODE_A, epoch - 1, INSTANCE, 2000), k);
    assert_refused(core_renew_as(k, NODE_A, epoch + 1, INSTANCE, 2000), k);
    assert_refused(core_renew_as(k, NODE_B, epoch, INSTANCE, 2000), k);
}

TEST_ON(a_report_from_before_a_pause_says_nothing_after_it, struct core *k)
{
    struct command *c;
    uint64_t before = k->state.applied_index;

    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    c = core_command(k, COMMAND_RENEW);
    c->renew = (struct command_renew){
        APP, core_app(k)->lease.epoch, NODE_A, 2000, { true, INSTANCE, before, k->holding, k->partner, 0, 0 }
    }; /* "enforcing", and delayed */
    assert_accepted(core_apply(k), k);
    assert_false(core_app(k)->lease.enforcement.enforcing);
    assert_accepted(core_expire(k), k);
    assert_false(core_proven(k));
    assert_true(
        core_event_says(k, EVENT_ALARM, "site-a may still take writes: nothing shows that it enforced the lease"));
}

TEST_ON(a_report_made_while_nothing_is_enforced_is_not_believed, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_renew(k, true), k);
    assert_false(core_app(k)->lease.enforcement.enforcing);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_false(core_app(k)->lease.enforcement.enforcing);
    assert_accepted(core_renew(k, true), k);
    assert_true(core_app(k)->lease.enforcement.enforcing);
}

TEST_ON(an_expiry_that_names_an_older_renewal_is_refused, struct core *k)
{
    struct command *c;
    uint64_t older = core_app(k)->lease.renewed_index;

    assert_accepted(core_renew(k, true), k);
    c = core_command(k, COMMAND_LEASE_EXPIRED);
    c->lease_expired = (struct command_lease_expired){ APP, core_app(k)->lease.epoch, older };
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "ordered by the log");
    assert_true(lease_live(&core_app(k)->lease));
}

TEST_ON(an_expiry_after_an_enforced_renewal_is_proof, struct core *k)
{
    assert_accepted(core_expire(k), k);
    assert_true(certificate_counts(&core_app(k)->proof, CERT_EXPIRED, &core_app(k)->lease));
}

TEST_ON(only_the_last_renewals_report_counts, struct core *k)
{
    assert_accepted(core_renew(k, false), k);
    assert_true(core_event_says(k, EVENT_ALARM, "PostgreSQL at site-a does NOT enforce the lease"));
    assert_accepted(core_expire(k), k);
    assert_false(core_proven(k));
}

/* --- sightings --- */

TEST_ON(a_write_that_began_before_the_expiry_was_applied_is_no_sighting, struct core *k)
{
    assert_refused(core_sight(k, NODE_C, k->state.applied_index), k); /* the lease is live */
    assert_accepted(core_expire(k), k);
    assert_refused(core_sight(k, NODE_C, core_app(k)->lease.promises_ended_index - 1), k);
    assert_accepted(core_sight(k, NODE_C, core_app(k)->lease.promises_ended_index), k);
    assert_int_equal(core_app(k)->proof.veto.epoch, core_app(k)->lease.epoch);
    assert_true(core_event_says(k, EVENT_ALARM, state_node_name(&k->state, NODE_C)));
    assert_true(core_event_says(k, EVENT_ALARM, "lease_guard does not work there"));
}

TEST_ON(a_write_while_nothing_is_enforced_is_no_sighting, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_expire(k), k);
    assert_refused(core_sight(k, NODE_C, k->state.applied_index), k);
}

TEST_ON(the_veto_blocks_expired_and_a_later_agent_lifts_it, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_sight(k, NODE_C, core_app(k)->lease.promises_ended_index), k);
    assert_refused(core_promote(k, B), k);
    core_expect_reason(k, "no certificate");
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_accepted(core_step(k, STEP_FENCE, A), k);
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(core_operation(k)->certificate, CERT_AGENT);
}

TEST_ON(a_sighting_of_an_epoch_that_is_over_is_refused, struct core *k)
{
    struct command *c;

    assert_accepted(core_expire(k), k);
    assert_accepted(core_grant(k, A, true), k);
    assert_accepted(core_expire(k), k);
    c = core_command(k, COMMAND_SIGHTING);
    c->sighting = (struct command_sighting){ APP, A, core_app(k)->lease.epoch - 1, NODE_C, k->state.applied_index };
    assert_refused(core_apply(k), k);
    c->sighting = (struct command_sighting){ APP, B, core_app(k)->lease.epoch, NODE_C, k->state.applied_index };
    assert_refused(core_apply(k), k); /* nor one at another site */
}

/* --- a person vouches --- */

TEST_ON(a_person_is_not_asked_while_waiting_gives_proof, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_refused(core_vouch(k), k);
    core_expect_reason(k, "the lease is still running out: try again in 2000 ms");
    assert_false(core_proven(k));
}

TEST_ON(a_person_may_vouch_when_waiting_proves_nothing, struct core *k)
{
    assert_accepted(core_renew(k, false), k);
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_refused(core_vouch(k), k);
    core_expect_reason(k, "may still write on a promise of node b1");
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_refused(core_vouch(k), k);
    core_expect_reason(k, "the server at site-a is not off");
    assert_accepted(core_stop_a_and_vouch(k), k);
    assert_true(certificate_counts(&core_app(k)->proof, CERT_OPERATOR, &core_app(k)->lease));
    assert_true(core_event_says(k, EVENT_ALARM, "test vouches that site-a is fenced"));
}

TEST_ON(a_person_may_vouch_against_a_sighting, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_sight(k, NODE_C, core_app(k)->lease.promises_ended_index), k);
    assert_false(core_proven(k));
    assert_accepted(core_vouch(k), k);
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(core_operation(k)->certificate, CERT_OPERATOR);
}

TEST_ON(nobody_vouches_outside_a_running_operation, struct core *k)
{
    core_app(k)->config.mode = MODE_PROPOSE;
    core_begin_failover(k);
    assert_refused(core_vouch(k), k);
    assert_accepted(core_abort(k), k);
    assert_refused(core_vouch(k), k);
}

/* --- the point of no return --- */

TEST_ON(promote_is_refused_without_a_certificate, struct core *k)
{
    assert_accepted(core_renew(k, false), k); /* its expiry will prove nothing */
    core_ready_to_promote(k);
    assert_refused(core_promote(k, B), k);
    core_expect_reason(k, "no certificate");
    assert_int_equal(core_app(k)->primary, A);
}

TEST_ON(promote_is_refused_for_another_site_than_the_candidate, struct core *k)
{
    core_ready_to_promote(k);
    assert_refused(core_promote(k, C), k);
    assert_refused(core_promote(k, A), k);
    assert_refused(core_promote(k, SITE_NONE), k);
    core_expect_reason(k, "not the candidate");
}

TEST_ON(promote_is_refused_when_no_candidate_is_severed, struct core *k)
{
    core_begin_failover(k);
    assert_refused(core_promote(k, B), k);
    assert_refused(core_promote(k, SITE_NONE), k);
}

TEST_ON(promote_of_another_epoch_or_operation_is_refused, struct core *k)
{
    struct command *c;

    core_ready_to_promote(k);
    c = core_command(k, COMMAND_PROMOTE);
    c->promote = (struct command_promote){ core_operation(k)->id, core_operation(k)->old_epoch + 1, B };
    assert_refused(core_apply(k), k);
    c->promote = (struct command_promote){ core_operation(k)->id + 1, core_operation(k)->old_epoch, B };
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "there is no active operation");
}

TEST_ON(a_promotion_is_one_entry_with_a_new_epoch_and_its_lease, struct core *k)
{
    epoch_t epoch;

    core_ready_to_promote(k);
    epoch = core_app(k)->lease.epoch;
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(core_app(k)->primary, B);
    assert_true(lease_live(&core_app(k)->lease));
    assert_int_equal(core_app(k)->lease.site, B);
    assert_int_equal(core_app(k)->lease.holder, NODE_B);
    assert_int_equal(core_app(k)->lease.epoch, epoch + 1);
    assert_int_equal(core_app(k)->lease.instance_count, 0); /* nothing is open there yet */
    assert_int_equal(k->outcome.value, epoch + 1);
    assert_int_equal(core_operation(k)->certificate, CERT_EXPIRED);
    for (int kind = 0; kind < CERTIFICATE_KIND_COUNT; kind++)
        assert_int_equal(core_app(k)->proof.kinds[kind].epoch, 0);
    assert_refused(core_promote(k, B), k);                              /* a late duplicate */
    assert_refused(core_renew_as(k, NODE_A, epoch, INSTANCE, 2000), k); /* the old primary's */
    assert_refused(core_grant(k, A, true), k);
}

TEST_ON(a_target_that_dies_right_after_its_promotion_is_proven_by_its_expiry, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    assert_accepted(core_expire(k), k);
    assert_true(certificate_counts(&core_app(k)->proof, CERT_EXPIRED, &core_app(k)->lease));
}

TEST_ON(the_expiry_of_a_target_that_was_promoted_in_a_pause_proves_nothing, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 1u << GATE_PAUSED), k);
    assert_accepted(core_step(k, STEP_FENCE, A), k);
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    assert_accepted(core_promote(k, B), k);
    assert_accepted(core_expire(k), k);
    assert_false(core_proven(k));
}

TEST_ON(a_fence_interrupts_no_sever_and_keeps_the_time_of_the_first_proof, struct core *k)
{
    core_begin_failover(k);
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    core_pass(k, 500);
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_accepted(core_step(k, STEP_FENCE, A), k);
    assert_accepted(core_done(k, STEP_SEVER, B), k);
    assert_int_equal(core_operation(k)->certified_ms, k->now_ms - 500);
}
