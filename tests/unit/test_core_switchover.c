/* A switchover: writes go on until the old primary is ready, nothing is lost, and until the point of no return the old primary can have its right back. */
#include "core_leader_fixture.h"

#include "core/rejoin.h"
#include "core/stand_down.h"
#include "core/switchover.h"

AROUND_EACH_TEST(leader_setup, core_teardown);

#define END 0x1000 /* of the old primary's WAL */

static struct sentence objection(const struct core *k)
{
    struct phrase why;

    return switchover_refused(&k->state, APP, &why) ? phrase_say(why) : (struct sentence){ "" };
}

static void begin(struct core *k)
{
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    leader_applied(&leader, &k->state);
}

static void prepared(struct core *k)
{
    assert_accepted(core_prepare(k), k);
    leader_applied(&leader, &k->state);
}

static void prepare(struct core *k)
{
    begin(k);
    prepared(k);
}

static void receive_all(struct core *k)
{
    prepare(k);
    assert_accepted(core_assign(k, STEP_FENCE, A), k);
    assert_accepted(core_done_at(k, STEP_FENCE, A, END), k);
    assert_accepted(core_assign(k, STEP_RECEIVE, B), k);
    assert_accepted(core_done_at(k, STEP_RECEIVE, B, END), k);
}

static void lose_b(struct core *k)
{
    uint8_t kinds = 1u << KIND_DATABASE | 1u << KIND_PATH;

    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_accepted(core_opinion(k, NODE_A, B, OPINION_FAILED, ROLE_UNKNOWN, kinds), k);
    assert_accepted(core_opinion(k, NODE_C, B, OPINION_FAILED, ROLE_UNKNOWN, kinds), k);
    assert_accepted(core_expire_alone(k), k);
}

/* The switchover is over, and A's server has not followed yet. */
static void finish(struct core *k)
{
    static const enum step rest[] = { STEP_PROMOTE, STEP_CHECKPOINT, STEP_CANARY, STEP_DNS, STEP_APP, STEP_VERIFY };

    receive_all(k);
    assert_accepted(core_promote(k, B), k);
    for (size_t i = 0; i < sizeof rest / sizeof rest[0]; i++)
        assert_accepted(core_step(k, rest[i], B), k);
    assert_int_equal(core_operation(k)->state, OPERATION_DONE);
}

static bool undone(struct core *k, const char *why)
{
    if (!leader_proposes(k, COMMAND_OPERATION_ABORT))
        return false;
    assert_says(phrase_say(phrase_quote(next.operation_abort.reason)).text, why);
    return true;
}

TEST_ON(the_primary_serves_until_it_is_ready_to_end, struct core *k)
{
    begin(k);
    assert_int_equal(core_operation(k)->state, OPERATION_PREPARING);
    assert_accepted(core_renew(k, true), k);
    assert_accepted(core_prepare_target(k) && core_assign(k, STEP_PREPARE, A), k);
    assert_accepted(core_renew(k, true), k);
    assert_accepted(core_done(k, STEP_PREPARE, A), k);
    assert_int_equal(core_operation(k)->state, OPERATION_RUNNING);
    assert_refused(core_renew(k, true), k);
}

TEST_ON(only_a_primary_that_serves_is_moved, struct core *k)
{
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_refused(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    core_expect_reason(k, "the node beside the primary is not in contact");
    assert_accepted(core_heard(k, NODE_A, true), k);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_GRAY, ROLE_PRIMARY, 1), k);
    assert_refused(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    core_expect_reason(k, "does not see it write");
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UP, ROLE_PRIMARY, 0), k);
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
}

TEST_ON(a_sync_service_is_not_moved_to_where_no_standby_could_follow, struct core *k)
{
    struct phrase why;

    assert_accepted(core_opinion(k, NODE_A, B, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_false(switchover_target_refused(&k->state, APP, B, &why));
    core_app(k)->config.replication = REPLICATION_SYNC;
    assert_refused(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    core_expect_reason(k, "a1 cannot connect to PostgreSQL there");
    core_add_c(k);
    core_app(k)->config.replication = REPLICATION_SYNC;
    begin(k);
    assert_false(undone(k, ""));
    assert_accepted(core_heard(k, NODE_C, false), k);
    assert_true(undone(k, "site-b would take no writes without a standby"));
}

/* A checkpoint may take minutes, in which its node is restarted. */
TEST_ON(a_new_lease_meanwhile_is_the_one_that_ends, struct core *k)
{
    begin(k);
    assert_accepted(core_prepare_target(k) && core_assign(k, STEP_PREPARE, A), k);
    assert_accepted(core_expire(k), k);
    assert_accepted(core_grant(k, A, true), k);
    assert_accepted(core_done(k, STEP_PREPARE, A), k);
    assert_int_equal(core_operation(k)->old_epoch, core_app(k)->lease.epoch);
    assert_false(lease_live(&core_app(k)->lease));
}

TEST_ON(what_is_in_the_way_at_the_old_primary_ends_it_and_nobody_notices, struct core *k)
{
    begin(k);
    assert_accepted(core_prepare_target(k) && core_assign(k, STEP_PREPARE, A), k);
    leader_run(k, TICK_US);
    assert_false(undone(k, ""));
    assert_accepted(core_failed(k, STEP_PREPARE, A), k);
    assert_true(undone(k, "site-a is not ready for it: it did not work"));
    assert_accepted(core_abort(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    assert_accepted(core_renew(k, true), k);
}

TEST_ON(a_check_that_keeps_failing_ends_it_after_30_tries, struct core *k)
{
    begin(k);
    for (unsigned i = 0; i < 30; i++) {
        assert_false(undone(k, ""));
        core_operation(k)->runs[core_run(k, STEP_CHECK_SITE, B)].retry_after_ms = 0;
        assert_accepted(core_assign(k, STEP_CHECK_SITE, B) && core_failed(k, STEP_CHECK_SITE, B), k);
        assert_refused(core_assign(k, STEP_CATCH_UP, B), k);
    }
    assert_true(undone(k, "site-b is not ready for it: it did not work"));
    assert_accepted(core_renew(k, true), k);
}

TEST_ON(after_skipped_checks_the_old_site_stands_down_only_when_a_person_says_so, struct core *k)
{
    strcpy(core_app(k)->config.on_leave, "leave");
    finish(k);
    assert_int_equal(core_app(k)->leave_due, 1u << A);
    core_operation(k)->runs[core_run(k, STEP_CHECK_SITE, B)].state = RUN_SKIPPED;
    stand_down_operation_ended(core_app(k));
    assert_int_equal(core_app(k)->leave_due, 0);
}

TEST_ON(writes_go_on_until_the_target_has_caught_up_or_has_failed_to, struct core *k)
{
    begin(k);
    assert_accepted(core_step(k, STEP_CHECK_SITE, B) && core_assign(k, STEP_CATCH_UP, B), k);
    assert_refused(core_assign(k, STEP_PREPARE, A), k);
    assert_accepted(core_failed(k, STEP_CATCH_UP, B), k);
    assert_true(undone(k, "site-b is not ready for it: it did not work"));
    assert_accepted(core_renew(k, true), k);
}

TEST_ON(catching_up_waits_for_no_readiness_that_was_overridden, struct core *k)
{
    begin(k);
    assert_true(switchover_target_ready(&k->state, APP));
    assert_accepted(core_ready(k, B, false), k);
    assert_false(switchover_target_ready(&k->state, APP));
    assert_accepted(core_abort(k) && core_start(k, OPERATION_SWITCHOVER, B, 1u << GATE_READY), k);
    assert_true(switchover_target_ready(&k->state, APP));
}

/* The end of an error often names the repair. */
TEST_ON(the_reason_for_giving_up_holds_a_long_error_of_a_step, struct core *k)
{
    char error[DETAIL_MAX_BYTES], reason[SENTENCE_TEXT_MAX_BYTES];

    text_set(error, sizeof error, "%0*d", DETAIL_MAX_BYTES - 1, 7);
    text_set(reason, sizeof reason, "site-a is not ready for it: %s", error);
    begin(k);
    assert_accepted(core_prepare_target(k) && core_assign(k, STEP_PREPARE, A), k);
    assert_accepted(core_failed_with(k, STEP_PREPARE, A, error), k);
    leader_carry_on(k);
    assert_true(core_event_says(k, EVENT_OPERATION, reason));
}

static void assert_given_up_unnoticed(struct core *k, const char *why)
{
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED);
    assert_true(core_event_says(k, EVENT_OPERATION, why));
    assert_accepted(core_renew(k, true), k);
}

TEST_ON(the_primary_is_not_stopped_for_a_target_that_has_fallen_behind_meanwhile, struct core *k)
{
    begin(k);
    assert_accepted(core_ready(k, B, false), k);
    prepared(k);
    assert_given_up_unnoticed(k, "make site-b stream from the primary");
}

TEST_ON(the_primary_is_not_stopped_for_a_target_that_is_no_standby_any_more, struct core *k)
{
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 1u << GATE_READY), k);
    assert_accepted(core_opinion(k, NODE_B, B, OPINION_UP, ROLE_PRIMARY, 0), k);
    prepared(k);
    assert_given_up_unnoticed(k, "site-b");
}

TEST_ON(the_primary_is_not_stopped_for_a_target_that_has_an_obstacle_now, struct core *k)
{
    begin(k);
    core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)].obstacle = OBSTACLE_SILENT;
    prepared(k);
    assert_given_up_unnoticed(k, "site-b");
}

TEST_ON(a_target_may_lag_while_the_primary_prepares, struct core *k)
{
    begin(k);
    assert_accepted(core_ready(k, B, false), k);
    assert_false(undone(k, ""));
    assert_accepted(core_ready(k, B, true), k);
    prepared(k);
    assert_int_equal(core_operation(k)->state, OPERATION_RUNNING);
}

TEST_ON(a_target_that_was_forced_need_not_be_ready_after_the_preparation, struct core *k)
{
    assert_accepted(core_ready(k, B, false) && core_start(k, OPERATION_SWITCHOVER, B, 1u << GATE_READY), k);
    prepared(k);
    assert_int_equal(core_operation(k)->state, OPERATION_RUNNING);
}

/* The wait before a failover, and the end of a shutdown that hangs, both go by the last operation. */
TEST_ON(no_steps_are_begun_while_the_primary_of_an_aborted_switchover_starts, struct core *k)
{
    prepare(k);
    assert_accepted(core_assign(k, STEP_FENCE, A), k);
    assert_accepted(core_abort(k), k);
    assert_refused(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    core_expect_reason(k, "is starting again");
    core_pass(k, SERVER_RETURNS_MS);
    core_app(k)->renewed_ms = k->now_ms;
    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0), k);
}

TEST_ON(the_target_receives_all_before_it_is_promoted, struct core *k)
{
    prepare(k);
    assert_accepted(core_assign(k, STEP_FENCE, A), k);
    assert_refused(core_assign(k, STEP_RECEIVE, B), k); /* as long as the old primary may write */
    assert_accepted(core_done_at(k, STEP_FENCE, A, END), k);
    assert_true(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL));
    assert_refused(core_promote(k, B), k);
    assert_accepted(core_assign(k, STEP_RECEIVE, B), k);
    assert_accepted(core_done_at(k, STEP_RECEIVE, B, END), k);
    assert_accepted(core_promote(k, B), k);
}

/* Whatever a node says, and whatever a person has overridden. */
TEST_ON(one_that_lacks_a_byte_is_not_promoted, struct core *k)
{
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 1u << GATE_GAP), k);
    prepared(k);
    assert_accepted(core_assign(k, STEP_FENCE, A), k);
    assert_accepted(core_done_at(k, STEP_FENCE, A, END), k);
    assert_accepted(core_assign(k, STEP_RECEIVE, B), k);
    assert_accepted(core_done_at(k, STEP_RECEIVE, B, END - 1), k);
    assert_refused(core_promote(k, B), k);
    assert_true(undone(k, "site-b has not received all that site-a wrote: 1 bytes are missing"));
}

TEST_ON(the_end_of_the_lease_says_nothing_about_the_end_of_the_wal, struct core *k)
{
    prepare(k);
    assert_accepted(core_expire(k), k);
    assert_true(certificate_any(&core_app(k)->proof, &core_app(k)->lease, NULL));
    assert_refused(core_assign(k, STEP_RECEIVE, B), k);
    assert_accepted(core_assign(k, STEP_FENCE, A), k);
    assert_accepted(core_done_at(k, STEP_FENCE, A, 0), k);
    assert_int_equal(core_operation(k)->runs[core_run(k, STEP_FENCE, A)].state, RUN_PENDING); /* again */
    assert_refused(core_promote(k, B), k);
}

TEST_ON(whoever_is_lost_before_the_point_of_no_return_ends_it, struct core *k)
{
    prepare(k);
    assert_false(undone(k, ""));
    assert_accepted(core_heard(k, NODE_B, false), k);
    assert_true(undone(k, "site-b does not answer"));
    assert_accepted(core_heard(k, NODE_B, true), k);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_true(undone(k, "the node beside site-a does not answer"));
}

TEST_ON(writes_are_refused_for_ten_seconds_at_most, struct core *k)
{
    begin(k);
    leader_run(k, 60 * SECOND_US); /* meanwhile they are not */
    assert_false(undone(k, ""));
    prepared(k);
    assert_accepted(core_expire(k), k);
    leader_run(k, 9 * SECOND_US);
    assert_false(undone(k, ""));
    leader_run(k, 2 * SECOND_US);
    assert_true(undone(k, "writes were refused for 10 s"));
    assert_true(undone(k, "still waiting for a standby to promote: site-b waits for the standby to receive"));
    assert_accepted(core_abort(k), k);
    assert_int_equal(core_operation(k)->state, OPERATION_ABORTED); /* nothing was severed */
    assert_accepted(core_grant(k, A, true), k);
}

static void fail_a(struct core *k)
{
    for (node_id node = NODE_A; node <= NODE_C; node++)
        assert_accepted(core_opinion(k, node, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_FAILED);
}

/* The target lacks writes, which a failover would lose. */
static void abort_after_the_shutdown(struct core *k)
{
    prepare(k);
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_done_at(k, STEP_FENCE, A, END), k);
    fail_a(k);
    core_pass(k, 10000);
    assert_accepted(core_abort(k), k);
}

TEST_ON(no_failover_follows_an_abort_before_the_old_primary_had_time_to_start, struct core *k)
{
    abort_after_the_shutdown(k);
    core_pass(k, 29999);
    assert_refused(core_start(k, OPERATION_FAILOVER, B, 0), k);
    core_expect_reason(k, "gate hold_down");
    core_pass(k, 1);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
}

TEST_ON(the_same_command_typed_again_does_not_lose_what_the_abort_has_saved, struct core *k)
{
    abort_after_the_shutdown(k);
    assert_refused(core_start_promotion(k, B, 0), k);
    core_expect_reason(k, "wait until it serves");
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 1u << GATE_GAP), k);
}

TEST_ON(a_long_local_grace_counts_from_the_abort, struct core *k)
{
    core_app(k)->config.timing.local_grace_ms = 60000;
    abort_after_the_shutdown(k);
    assert_int_equal(gate_hold_down_left_ms(core_app(k), k->state.now_ms), 60000);
}

TEST_ON(a_site_that_is_down_after_an_abort_gets_no_time, struct core *k)
{
    abort_after_the_shutdown(k);
    core_lose_a(k);
    assert_accepted(core_start(k, OPERATION_FAILOVER, B, 0), k);
}

TEST_ON(but_one_whose_node_has_only_restarted_does, struct core *k)
{
    abort_after_the_shutdown(k);
    core_lose_a(k);
    assert_accepted(core_heard(k, NODE_A, true) && core_opinion(k, NODE_A, A, OPINION_UNKNOWN, ROLE_UNKNOWN, 0), k);
    for (node_id n = NODE_B; n <= NODE_C; n++)
        assert_accepted(core_opinion(k, n, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE | 1u << KIND_PATH), k);
    assert_int_equal(core_app(k)->views[A].verdict, VERDICT_DOWN);
    assert_refused(core_start(k, OPERATION_FAILOVER, B, 0), k);
    assert_refused(core_start_promotion(k, B, 0), k);
}

TEST_ON(a_shutdown_after_the_next_grant_is_an_operators, struct core *k)
{
    assert_false(switchover_owns_shutdown(core_app(k)));
    abort_after_the_shutdown(k);
    assert_true(switchover_owns_shutdown(core_app(k)));
    assert_accepted(core_expire(k) && core_grant(k, A, true), k);
    assert_false(switchover_owns_shutdown(core_app(k)));
}

TEST_ON(a_server_that_has_failed_before_the_fence_gets_no_more_time, struct core *k)
{
    prepare(k);
    fail_a(k);
    assert_accepted(core_abort(k) && core_start(k, OPERATION_FAILOVER, B, 0), k);
}

TEST_ON(its_server_stays_down_until_it_is_known_as_what_it_starts, struct core *k)
{
    assert_false(switchover_ends_server(core_app(k), A));
    begin(k);
    assert_false(switchover_ends_server(core_app(k), A)); /* if it crashes, it starts */
    prepared(k);
    assert_true(switchover_ends_server(core_app(k), A));
    assert_false(switchover_ends_server(core_app(k), B));
    assert_accepted(core_abort(k), k);
    assert_false(switchover_ends_server(core_app(k), A));
}

/* It is closed, and holds all but what the new primary wrote. */
TEST_ON(it_starts_when_the_new_primary_is_lost_before_it_could_follow, struct core *k)
{
    receive_all(k);
    assert_accepted(core_promote(k, B), k);
    assert_false(switchover_returns_server(&k->state, APP, A));
    lose_b(k);
    assert_true(switchover_returns_server(&k->state, APP, A));
    assert_false(switchover_returns_server(&k->state, APP, B));
}

/* The target answers as the standby that it still is, so nobody accuses it; and nothing but a person ends that. */
TEST_ON(a_promotion_that_fails_leaves_a_way_back, struct core *k)
{
    receive_all(k);
    assert_accepted(core_promote(k, B), k);
    assert_accepted(core_assign(k, STEP_PROMOTE, B), k);
    assert_false(switchover_returns_server(&k->state, APP, A));
    assert_accepted(core_failed(k, STEP_PROMOTE, B), k);
    core_pass(k, 1000);
    assert_accepted(core_assign(k, STEP_PROMOTE, B), k);
    assert_true(switchover_returns_server(&k->state, APP, A));
    assert_string_equal(objection(k).text, "the primary is not promoted yet");
    assert_accepted(core_done(k, STEP_PROMOTE, B), k);
    assert_false(switchover_returns_server(&k->state, APP, A));
    assert_string_equal(objection(k).text, "");
}

/* Else nobody would ever start it again. When it has followed, somebody who stops it may be rewriting its directory. */
TEST_ON(its_server_follows_also_when_something_else_begins_first, struct core *k)
{
    struct operation *op = core_operation(k);

    receive_all(k);
    assert_accepted(core_promote(k, B), k);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_int_equal(rejoin_scope(&k->state, APP, A, 0), REJOIN_ENDED);
    *op = (struct operation){
        /* and other services' operations have pushed the switchover out of the incidents */
        .id = op->id + 1, .kind = OPERATION_TAKEOVER, .state = OPERATION_PROMOTED, .service = APP, .from = B, .to = B
    };
    assert_int_equal(rejoin_scope(&k->state, APP, A, 0), REJOIN_ENDED);
    core_app(k)->views[A].unreceived_ms = k->state.now_ms + 1; /* it has received in between */
    assert_int_equal(rejoin_scope(&k->state, APP, A, 0), REJOIN_OLD_PRIMARY);
}

TEST_ON(the_same_position_on_another_timeline_is_not_all, struct core *k)
{
    receive_all(k);
    core_operation(k)->runs[core_run(k, STEP_FENCE, A)].position.timeline = 2;
    assert_refused(core_promote(k, B), k);
    assert_true(undone(k, "site-b has not received all that site-a wrote"));
}

TEST_ON(a_primary_that_is_paused_closed_or_failed_is_not_moved, struct core *k)
{
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_FAILED, ROLE_UNKNOWN, 1), k);
    assert_non_null(strstr(objection(k).text, "does not see it write"));
    for (node_id node = NODE_B; node <= NODE_C; node++)
        assert_accepted(core_opinion(k, node, A, OPINION_FAILED, ROLE_UNKNOWN, 1), k);
    assert_string_equal(objection(k).text, "the primary does not serve");
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_UP, ROLE_PRIMARY, 0) && core_expire(k), k);
    assert_refused(core_start(k, OPERATION_SWITCHOVER, B, 0), k);
    core_expect_reason(k, "the primary does not serve");
    assert_accepted(core_grant(k, A, true) && core_set(k, SERVICE_PAUSE), k);
    assert_non_null(strstr(objection(k).text, "nothing would stop writes"));
}

/* No failover can begin while the switchover is under way. */
TEST_ON(a_primary_that_is_lost_while_it_prepares_ends_it, struct core *k)
{
    begin(k);
    assert_false(undone(k, ""));
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_true(undone(k, "the node beside the primary is not in contact"));
}

TEST_ON(the_old_primarys_node_is_not_needed_after_the_fence, struct core *k)
{
    struct phrase why;

    prepare(k);
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_done_at(k, STEP_FENCE, A, END), k);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_false(undone(k, ""));
    assert_accepted(core_assign(k, STEP_RECEIVE, B) && core_done_at(k, STEP_RECEIVE, B, END), k);
    assert_false(switchover_fails(&k->state, core_operation(k), 60 * SECOND_US, &why)); /* however late */
}

TEST_ON(a_write_after_the_fence_ends_it_whoever_vouches, struct core *k)
{
    receive_all(k);
    assert_accepted(core_expire(k), k);
    assert_false(undone(k, ""));
    assert_accepted(core_sight(k, NODE_C, k->state.applied_index), k);
    assert_accepted(core_stop_a_and_vouch(k), k);
    assert_false(core_promote(k, B));
    assert_true(undone(k, "site-a may have acknowledged writes after it was fenced"));
}

TEST_ON(a_write_before_the_fence_does_not_end_it, struct core *k)
{
    prepare(k);
    assert_accepted(core_expire(k) && core_sight(k, NODE_C, k->state.applied_index), k);
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_done_at(k, STEP_FENCE, A, END), k);
    assert_accepted(core_assign(k, STEP_RECEIVE, B) && core_done_at(k, STEP_RECEIVE, B, END), k);
    assert_accepted(core_promote(k, B), k);
    assert_false(core_operation(k)->wrote_on); /* the fence has read all that was written */
}

/* A person may have stopped that server on purpose. */
TEST_ON(the_server_that_a_failover_has_left_is_neither_started_nor_rewritten, struct core *k)
{
    core_ready_to_follow(k);
    assert_false(switchover_ends_server(core_app(k), A));
    assert_int_equal(rejoin_scope(&k->state, APP, A, 0), REJOIN_OLD_PRIMARY);
    assert_accepted(core_heard(k, NODE_A, true), k);
    lose_b(k);
    assert_false(switchover_returns_server(&k->state, APP, A));
}

TEST_ON(only_the_server_that_it_has_shut_down_counts_as_ended, struct core *k)
{
    core_add_c(k);
    assert_accepted(core_ready(k, C, false), k);
    finish(k);
    assert_true(switchover_ends_server(core_app(k), A));
    assert_true(switchover_ended_server(&k->state, APP, A));
    assert_false(switchover_ended_server(&k->state, APP, C));
    assert_accepted(core_ready(k, A, false), k); /* it runs as a standby, perhaps of C */
    assert_int_equal(rejoin_scope(&k->state, APP, A, 0), REJOIN_STUCK);
    assert_accepted(core_ready(k, A, true), k);
    assert_false(switchover_ended_server(&k->state, APP, A));
}

/* If it is stopped now, a person has stopped it. */
TEST_ON(it_does_not_start_once_it_has_followed, struct core *k)
{
    finish(k);
    assert_accepted(core_ready(k, A, true), k);
    core_pass(k, 1000);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    lose_b(k);
    assert_false(switchover_returns_server(&k->state, APP, A));
}

TEST_ON(it_starts_when_the_switchover_is_done_and_it_has_not_followed_yet, struct core *k)
{
    finish(k);
    core_pass(k, 1000);
    assert_accepted(core_opinion(k, NODE_A, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    lose_b(k);
    assert_true(switchover_returns_server(&k->state, APP, A));
}

TEST_ON(it_starts_also_when_the_takeover_steps_were_run_again_meanwhile, struct core *k)
{
    finish(k);
    assert_accepted(core_start(k, OPERATION_TAKEOVER, B, 0), k);
    assert_false(switchover_returns_server(&k->state, APP, A));
    lose_b(k);
    assert_true(switchover_returns_server(&k->state, APP, A));
}

TEST_ON(it_starts_also_when_a_runbook_has_begun_meanwhile, struct core *k)
{
    struct command *c;

    finish(k);
    c = core_command(k, COMMAND_OPERATION_START);
    c->operation_start =
        (struct command_operation_start){ .service = APP, .kind = OPERATION_RUNBOOK, .from = B, .to = A };
    text_set(c->operation_start.runbook, sizeof c->operation_start.runbook, "%s", drill_part_word(PART_CHECK));
    assert_accepted(core_apply(k), k);
    lose_b(k);
    assert_true(switchover_returns_server(&k->state, APP, A));
}
