/* Operations as the log moves them: start, approval, abort, steps, what replaces what. */
#include "core_fixture.h"

AROUND_EACH_TEST(core_setup, core_teardown);

#define BIT(gate) (1u << (gate))

/* The open attempt's result, to be spoilt in one field. */
static struct command_step_result *result_of(struct core *k, enum step step, site_id site)
{
    uint8_t index = core_run(k, step, site);
    const struct step_run *run = &core_operation(k)->runs[index];
    struct command *c = core_command(k, COMMAND_STEP_RESULT);

    c->step_result = (struct command_step_result){ .operation = core_operation(k)->id,
                                                   .run = index,
                                                   .attempt = run->attempt,
                                                   .epoch = run->epoch,
                                                   .node = run->node };
    c->step_result.result.ok = true;
    c->step_result.result.position = (struct position){ .known = true, .timeline = 1, .lsn = 7 };
    return &c->step_result;
}

/* --- start --- */

TEST_ON(a_failover_starts_only_on_an_accusation, struct core *k)
{
    assert_refused(core_start(k, OPERATION_FAILOVER, B, 0), k);
    core_expect_reason(k, "not down, failed or gray");
    core_begin_failover(k);
    assert_int_equal(k->outcome.value, k->state.applied_index);
    assert_int_equal(core_operation(k)->id, k->state.applied_index);
}

TEST_ON(a_gate_that_says_no_is_named_with_its_reason, struct core *k)
{
    assert_accepted(core_ready(k, B, false), k);
    core_lose_a(k);
    assert_refused(core_start(k, OPERATION_FAILOVER, B, BIT(GATE_READY)), k); /* nobody overrides for the leader */
    core_expect_reason(k, "gate ready of app: site-b lagged by more than max_lag (now 10 s");
    assert_int_equal(k->outcome.value, BIT(GATE_READY));
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, BIT(GATE_READY)), k);
    assert_int_equal(core_operation(k)->overrides, BIT(GATE_READY));
}

/* No replay ends that, so nobody must be told to wait for it. */
TEST_ON(a_count_of_missed_writes_is_not_called_a_lag, struct core *k)
{
    core_command(k, COMMAND_OPINION)->opinion = (struct command_opinion){
        .node = NODE_B,
        .service = APP,
        .site = B,
        .config_version = k->state.config_version,
        .opinion = { .word = OPINION_UP, .role = ROLE_STANDBY, .missed = true, .obstacle = OBSTACLE_NONE }
    };
    assert_accepted(core_apply(k), k);
    core_lose_a(k);
    assert_refused(core_start(k, OPERATION_FAILOVER, B, 0), k);
    core_expect_reason(k, "site-b may have missed more than 10 s of writes; that stands until it streams");
}

TEST_ON(a_gate_that_cannot_be_forced_says_so, struct core *k)
{
    core_app(k)->armed = false;
    assert_refused(core_start(k, OPERATION_PROMOTE, B, ~0u), k);
    core_expect_reason(k, "gate armed of app: it was never armed: coordctl arm app");
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_UNKNOWN, ROLE_UNKNOWN, 0),
                    k); /* a gate before it says no, too */
    assert_refused(core_start_promotion(k, B, 0), k);
    core_expect_reason(k, "nothing is known yet of the server at site-b");
}

TEST_ON(a_start_that_the_log_has_overtaken_is_refused, struct core *k)
{
    struct command *c;

    core_lose_a(k);
    c = core_command(k, COMMAND_OPERATION_START);
    c->operation_start =
        (struct command_operation_start){ .service = APP, .from = A, .to = B, .epoch = core_app(k)->lease.epoch - 1 };
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "the epoch is over");
    c->operation_start.epoch++;
    c->operation_start.from = B;
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "the primary is another site now");
}

TEST_AFTER(core_setup_bare, a_service_without_a_primary_is_not_moved, struct core *k)
{
    assert_refused(core_start(k, OPERATION_PROMOTE, B, 0), k);
    core_expect_reason(k, "no primary yet");
    assert_accepted(core_set(k, SERVICE_ARM), k);
    assert_accepted(core_ready(k, B, true), k);
    assert_refused(core_start(k, OPERATION_PROMOTE, B, 0), k);
    core_expect_reason(k, "no primary yet");
}

TEST_ON(a_start_revokes_the_lease, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_int_equal(core_app(k)->lease.state, LEASE_REVOKED);
    assert_refused(core_renew(k, true), k);
    assert_false(core_proven(k)); /* which proves nothing yet: the count runs on */
    assert_accepted(core_expire(k), k);
    assert_true(core_proven(k));
}

TEST_ON(a_duplicate_start_is_refused, struct core *k)
{
    core_begin_failover(k);
    assert_refused(core_start(k, OPERATION_FAILOVER, B, 0), k);
    core_expect_reason(k, "gate operation");
}

TEST_ON(a_proof_from_before_the_start_lets_the_standby_be_severed, struct core *k)
{
    int64_t down_ms;

    core_lose_a(k);
    down_ms = k->now_ms;
    core_pass(k, 5000);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0), k);
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    assert_int_equal(core_operation(k)->detected_ms, down_ms);
}

TEST_ON(a_promotion_in_the_first_seconds_of_a_silence_counts_from_the_end_of_the_lease, struct core *k)
{
    int64_t closed_ms = k->now_ms;

    assert_accepted(core_heard(k, NODE_A, false) && core_expire(k), k);
    core_pass(k, 1000);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0), k);
    assert_int_equal(core_operation(k)->detected_ms, closed_ms);
}

TEST_AFTER(core_setup_bare, a_command_about_no_service_or_operation_is_refused, struct core *k)
{
    static const enum command_kind kinds[] = {
        COMMAND_GRANT,           COMMAND_RENEW,
        COMMAND_LEASE_EXPIRED,   COMMAND_PROMISES_ENDED,
        COMMAND_SIGHTING,        COMMAND_FOLLOWED,
        COMMAND_OPERATION_START, COMMAND_OPERATION_APPROVE,
        COMMAND_OPERATION_ABORT, COMMAND_OPERATOR_CERTIFICATE,
        COMMAND_PROMOTE,         COMMAND_STEP_ASSIGN,
        COMMAND_STEP_RESULT,     COMMAND_STEP_OUTPUT,
        COMMAND_STEP_SKIP,       COMMAND_STEP_BEGIN,
    };

    assert_accepted(core_pause_and_remove(k), k);
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        (void)core_command(k, kinds[i]);
        assert_refused(core_apply(k), k);
        core_expect_reason(k, "there is no ");
    }
}

/* --- propose and approve --- */

static void propose(struct core *k)
{
    core_app(k)->config.mode = MODE_PROPOSE;
    core_begin_failover(k);
    assert_int_equal(core_operation(k)->state, OPERATION_PROPOSED);
}

TEST_ON(a_proposal_touches_nothing, struct core *k)
{
    struct service_config config = core_app(k)->config;

    config.mode = MODE_PROPOSE;
    assert_accepted(core_configure(k, &config), k); /* through the log, which fuzz_fsm replays */
    for (node_id n = NODE_A; n <= NODE_C; n++)
        assert_accepted(core_opinion(k, n, A, OPINION_GRAY, ROLE_PRIMARY, 1), k);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_int_equal(core_operation(k)->run_count, 0);
    assert_true(lease_live(&core_app(k)->lease));
    assert_accepted(core_renew(k, true), k);
    assert_refused(core_promote(k, B), k);
    assert_accepted(core_approve(k), k);
    assert_int_equal(core_app(k)->lease.state, LEASE_REVOKED);
    assert_int_equal(core_operation(k)->state, OPERATION_RUNNING);
    assert_refused(core_approve(k), k);
}

TEST_ON(a_promotion_by_hand_is_not_proposed, struct core *k)
{
    core_app(k)->config.mode = MODE_PROPOSE;
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_int_equal(core_operation(k)->state, OPERATION_RUNNING);
}

TEST_ON(an_approval_asks_the_gates_again, struct core *k)
{
    propose(k);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_refused(core_approve(k), k);
    core_expect_reason(k, "gate paused");
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_refused(core_approve(k), k);
    core_expect_reason(k, "gate target");
    assert_accepted(core_heard(k, NODE_B, true), k);
    assert_accepted(core_approve(k), k);
    assert_false(core_proven(k)); /* what was enforced before the pause is not known any more */
}

/* An accusation may lapse without ending the proposal, and the renewals of that time may give the partner up. */
TEST_ON(a_proposal_that_has_lost_its_partner_is_not_approved_on_a_clock_alone, struct core *k)
{
    core_app(k)->config.accept_vm_pause = false;
    core_app(k)->config.replication = REPLICATION_DEGRADABLE;
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true };
    propose(k);
    core_app(k)->partner.in_sync = false;
    assert_refused(core_approve(k), k);
    core_expect_reason(k, "gate vm_pause");
    core_app(k)->partner.in_sync = true;
    assert_accepted(core_approve(k), k);
}

TEST_ON(a_withdrawn_proposal_is_kept_as_an_incident, struct core *k)
{
    propose(k);
    assert_accepted(core_abort(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    assert_int_equal(k->state.incident_count, 1);
    assert_refused(core_approve(k), k);
    assert_refused(core_abort(k), k); /* or it would be kept twice */
}

/* --- abort --- */

TEST_ON(abort_voids_certificates_before_anything_is_undone, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_heard(k, NODE_A, true) && core_step(k, STEP_FENCE, A), k);
    assert_true(certificate_counts(&core_app(k)->proof, CERT_AGENT, &core_app(k)->lease));
    assert_accepted(core_abort(k), k);
    assert_false(certificate_counts(&core_app(k)->proof, CERT_AGENT, &core_app(k)->lease));
    assert_int_equal(core_operation(k)->state, OPERATION_UNDOING);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_RECONNECT, B)].state, RUN_PENDING);
    assert_refused(core_promote(k, B), k);
    assert_accepted(core_grant(k, A, true), k); /* a healthy primary does not wait for the undoing */
}

/* Its reconnect may take long, since the standby is gone. */
TEST_ON(an_abort_that_is_typed_again_and_again_changes_nothing, struct core *k)
{
    uint8_t run_count;

    core_begin_failover(k);
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    assert_accepted(core_abort(k), k);
    assert_accepted(core_assign(k, STEP_RECONNECT, B), k);
    run_count = core_operation(k)->run_count;
    for (unsigned i = 0; i < 2 * RUNS_MAX; i++)
        assert_accepted(core_abort(k), k);
    assert_int_equal(core_operation(k)->run_count, run_count);
    assert_accepted(core_done(k, STEP_RECONNECT, B), k);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
}

TEST_ON(after_the_point_of_no_return_there_is_no_abort, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    assert_refused(core_abort(k), k);
    core_expect_reason(k, "past the point of no return");
}

TEST_ON(an_operation_after_an_aborted_one_needs_its_own_proof, struct core *k)
{
    core_ready_to_promote(k);
    certificate_give(&core_app(k)->proof, CERT_AGENT, core_app(k)->lease.epoch, k->state.applied_index);
    assert_accepted(core_abort(k), k);
    assert_accepted(core_step(k, STEP_RECONNECT, B), k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0), k);
    assert_false(certificate_counts(&core_app(k)->proof, CERT_AGENT, &core_app(k)->lease));
    /* The lease ran out under enforcement, and nothing was granted since. */
    assert_true(certificate_counts(&core_app(k)->proof, CERT_EXPIRED, &core_app(k)->lease));
}

TEST_ON(a_fence_that_ends_after_the_abort_proves_nothing, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_accepted(core_assign(k, STEP_FENCE, A), k);
    assert_accepted(core_abort(k), k);
    assert_refused(core_done(k, STEP_FENCE, A), k);
    assert_false(core_proven(k));
}

/* --- steps --- */

TEST_ON(a_stale_step_result_is_refused, struct core *k)
{
    struct command_step_result *r;

    core_begin_failover(k);
    r = result_of(k, STEP_SEVER, B);
    assert_refused(core_apply(k), k); /* nothing is open */
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    r = result_of(k, STEP_SEVER, B);
    r->attempt++;
    assert_refused(core_apply(k), k);
    r = result_of(k, STEP_SEVER, B);
    r->attempt--;
    assert_refused(core_apply(k), k);
    r = result_of(k, STEP_SEVER, B);
    r->epoch++;
    assert_refused(core_apply(k), k);
    r = result_of(k, STEP_SEVER, B);
    r->node = NODE_C;
    assert_refused(core_apply(k), k);
    r->result.ok = false; /* nor may another node make it fail */
    assert_refused(core_apply(k), k);
    r = result_of(k, STEP_SEVER, B);
    r->operation++;
    assert_refused(core_apply(k), k);
    r = result_of(k, STEP_SEVER, B);
    r->run = RUNS_MAX - 1;
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "has no run");
    (void)result_of(k, STEP_SEVER, B);
    assert_accepted(core_apply(k), k);
    (void)result_of(k, STEP_SEVER, B);
    assert_refused(core_apply(k), k); /* a duplicate */
}

TEST_ON(the_leader_reports_no_success_for_a_silent_node, struct core *k)
{
    struct command_step_result *r;

    core_begin_failover(k);
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    r = result_of(k, STEP_SEVER, B);
    r->node = 0;
    assert_refused(core_apply(k), k);
    r = result_of(k, STEP_SEVER, B);
    r->node = 0;
    r->result.ok = false;
    assert_accepted(core_apply(k), k);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_SEVER, B)].state, RUN_PENDING);
}

TEST_ON(a_step_is_assigned_to_its_node_once_and_when_due, struct core *k)
{
    struct command *c;

    core_begin_failover(k);
    c = core_command(k, COMMAND_STEP_ASSIGN);
    c->step_assign = (struct command_step_assign){ core_operation(k)->id, core_run(k, STEP_SEVER, B), 1, NODE_C };
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "not the executor of site-b");
    c->step_assign.node = 0;
    assert_refused(core_apply(k), k);
    c->step_assign.node = NODE_B;
    c->step_assign.attempt = 2;
    assert_refused(core_apply(k), k);
    c->step_assign.attempt = 1;
    assert_accepted(core_apply(k), k);
    assert_refused(core_apply(k), k); /* a duplicate */
    c->step_assign.attempt = 2;
    assert_refused(core_apply(k), k); /* the first is open */
}

TEST_ON(a_sever_brings_a_position, struct core *k)
{
    struct command_step_result *r;

    core_begin_failover(k);
    assert_accepted(core_assign(k, STEP_SEVER, B), k);
    r = result_of(k, STEP_SEVER, B);
    r->result.position.known = false;
    assert_accepted(core_apply(k), k); /* recorded, as a failure */
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_SEVER, B)].state, RUN_PENDING);
    assert_true(core_event_says(k, EVENT_STEP, "reported no position"));
}

TEST_ON(the_target_of_a_switchover_brings_a_position, struct core *k)
{
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    assert_accepted(core_prepare(k), k);
    assert_accepted(core_assign(k, STEP_FENCE, A), k);
    assert_accepted(core_done_at(k, STEP_FENCE, A, 0x1000), k);
    assert_accepted(core_step(k, STEP_RECEIVE, B), k);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_RECEIVE, B)].state, RUN_PENDING);
}

TEST_ON(agent_certificate_needs_every_instance, struct core *k)
{
    struct command_step_result *r;
    epoch_t epoch = core_app(k)->lease.epoch;

    assert_accepted(core_renew_as(k, NODE_A, epoch, 0xb2, 2000), k); /* the server was started anew */
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_accepted(core_assign(k, STEP_FENCE, A), k);
    r = result_of(k, STEP_FENCE, A);
    r->result.instance_count = 2;
    r->result.instances[0] = 0xb2;
    r->result.instances[1] = 0xc3;
    assert_accepted(core_apply(k), k);
    assert_false(core_proven(k));
    assert_true(core_event_says(k, EVENT_STEP, "does not cover every server"));
    core_pass(k, 60000);
    assert_accepted(core_step(k, STEP_FENCE, A), k);
    assert_true(certificate_counts(&core_app(k)->proof, CERT_AGENT, &core_app(k)->lease));
}

TEST_ON(agent_certificate_is_the_holders_alone, struct core *k)
{
    struct step_run *run;

    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_accepted(core_assign(k, STEP_FENCE, A), k);
    run = &core_operation(k)->runs[core_run(k, STEP_FENCE, A)];
    run->node = 15; /* another host of the site: its servers are others */
    assert_accepted(core_done(k, STEP_FENCE, A), k);
    assert_int_equal(run->state, RUN_PENDING);
    assert_false(core_proven(k));
}

TEST_ON(safety_steps_cannot_be_skipped, struct core *k)
{
    core_begin_failover(k);
    assert_refused(core_skip(k, "sever"), k);
    core_expect_reason(k, "safety step");
    assert_refused(core_skip(k, "fence"), k);
    assert_refused(core_skip(k, "promote"), k);
    assert_refused(core_skip(k, "dns"), k);
    core_expect_reason(k, "no run of step dns is open");
}

TEST_ON(an_operation_ends_with_its_last_step, struct core *k)
{
    static const enum step rest[] = { STEP_CHECKPOINT, STEP_DNS, STEP_APP, STEP_VERIFY };

    core_ready_to_follow(k);
    for (unsigned i = 0; i < sizeof rest / sizeof rest[0]; i++) {
        assert_int_equal(core_operation(k)->state, OPERATION_PROMOTED);
        assert_accepted(core_assign(k, rest[i], B), k);
        assert_accepted(core_done(k, rest[i], B), k);
    }
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
    assert_int_equal(k->state.incident_count, 1);
    assert_int_equal(k->state.incidents[0].id, core_operation(k)->id);
    assert_int_equal(core_app(k)->last_failover_ms, core_operation(k)->promoted_ms);
}

static bool followed(struct core *k, enum followed what, operation_id operation)
{
    struct command *c = core_command(k, COMMAND_FOLLOWED);

    c->followed = (struct command_followed){ APP, what, operation, "as somebody saw it" };
    return core_apply(k);
}

TEST_ON(when_clients_followed_is_kept_once_and_with_the_incident, struct core *k)
{
    static const char *const sentences[FOLLOWED_COUNT] = {
        "all authoritative name servers now point at site-b: as somebody saw it",
        "9 of 10 requests arrive at site-b: as somebody saw it",
    };
    operation_id id;

    assert_refused(followed(k, FOLLOWED_DNS, 0), k); /* nothing has moved yet */
    an_operation_ends_with_its_last_step(k);
    id = core_operation(k)->id;
    for (enum followed what = 0; what < FOLLOWED_COUNT; what++) {
        assert_refused(followed(k, what, id + 1), k);
        core_pass(k, 5000);
        assert_accepted(followed(k, what, id), k);
        assert_int_equal(core_operation(k)->followed_ms[what], k->state.now_ms);
        assert_int_equal(k->state.incidents[0].followed_ms[what], k->state.now_ms);
        assert_true(core_event_says(k, EVENT_OPERATION, sentences[what]));
        assert_refused(followed(k, what, id), k);
    }
}

TEST_ON(a_skipped_step_counts_as_ended_and_alarms, struct core *k)
{
    core_ready_to_follow(k);
    assert_accepted(core_skip(k, "dns"), k);
    assert_true(core_event_says(k, EVENT_ALARM, "step dns at site-b skipped by test"));
    assert_accepted(core_skip(k, "app"), k);
    assert_accepted(core_skip(k, "checkpoint"), k);
    assert_int_equal(core_operation(k)->state, OPERATION_PROMOTED);
    assert_accepted(core_skip(k, "verify"), k);
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
}

TEST_ON(a_result_of_a_skipped_attempt_is_refused, struct core *k)
{
    core_ready_to_follow(k);
    assert_accepted(core_assign(k, STEP_DNS, B), k);
    assert_accepted(core_skip(k, "dns"), k);
    assert_refused(core_done(k, STEP_DNS, B), k);
}

TEST_ON(a_promotion_by_hand_causes_no_lockout, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_accepted(core_step(k, STEP_FENCE, A), k);
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(core_app(k)->last_failover_ms, 0);
}

/* --- what is forced over a dead target --- */

TEST_ON(a_promotion_whose_target_died_is_given_up_only_by_force, struct core *k)
{
    operation_id first;

    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    first = core_operation(k)->id;
    assert_accepted(core_assign(k, STEP_PROMOTE, B), k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UP, ROLE_STANDBY, 0), k);
    assert_refused(core_start_promotion(k, A, BIT(GATE_READY)), k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, A, BIT(GATE_READY) | BIT(GATE_OPERATION)), k);
    assert_int_not_equal(core_operation(k)->id, first);
    assert_int_equal(core_operation(k)->from, B);
    assert_int_equal(k->state.incidents[0].id, first);
    assert_true(core_event_says(k, EVENT_OPERATION, "given up for another move"));
    assert_int_equal(core_app(k)->lease.state, LEASE_REVOKED); /* B's: it needs its own proof */
    assert_false(core_proven(k));
    assert_accepted(core_expire(k), k);
    assert_true(core_proven(k));
}

TEST_ON(a_result_of_the_operation_before_is_refused, struct core *k)
{
    struct command *c;
    operation_id first;

    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    first = core_operation(k)->id;
    assert_accepted(core_assign(k, STEP_PROMOTE, B), k);
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UP, ROLE_STANDBY, 0), k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, A, BIT(GATE_READY) | BIT(GATE_OPERATION)), k);
    c = core_command(k, COMMAND_STEP_RESULT);
    c->step_result = (struct command_step_result){ .operation = first, .run = 0, .attempt = 1, .node = NODE_B };
    assert_refused(core_apply(k), k);
    core_expect_reason(k, "there is no active operation");
}

/* The node that was asked lags, and has chosen a promotion for a primary that it takes for lost. */
TEST_ON(a_primary_that_serves_is_left_only_by_a_switchover_or_by_force, struct core *k)
{
    assert_accepted(core_ready(k, B, false), k);
    assert_refused(core_start(k, OPERATION_PROMOTE, B, 0), k);
    core_expect_reason(k, "the primary serves");
    assert_refused(core_start(k, OPERATION_PROMOTE, B, 1u << GATE_READY), k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 1u << GATE_READY | 1u << GATE_GAP), k);
}

TEST_ON(in_shadow_a_primary_that_serves_is_moved_only_by_force, struct core *k)
{
    core_app(k)->config.mode = MODE_SHADOW;
    assert_accepted(core_opinion(k, NODE_C, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_PATH), k);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_DEGRADED); /* a witness may lack a path for days */
    assert_refused(core_start(k, OPERATION_PROMOTE, B, 0), k);
    core_expect_reason(k, "gate gap of app: the primary serves, and in shadow");
    for (unsigned i = 0; i < NODES_MAX; i++) /* it has started again as a standby */
        core_app(k)->views[A].opinions[i].canary = CANARY_REFUSED;
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 0), k);
}
