/* What a node promises to the holder of a lease, and when it may say that its promises are over. */
#include "core_fixture.h"

#include "node/promise.h"

#define NOW_US INT64_C(50000000)
#define TTL_US INT64_C(2002000) /* 2000 ms and the drift of 1000 ppm */

static struct promises promises;
static struct promise_ask ask;

static int setup(void **state)
{
    struct core *k;

    (void)core_setup(state);
    k = *state;
    promises_init(&promises, 0);
    ask = (struct promise_ask){ .token = 77,
                                .config_version = k->state.config_version,
                                .renew = { .service = APP,
                                           .epoch = core_app(k)->lease.epoch,
                                           .node = NODE_A,
                                           .ttl_ms = 2000,
                                           .enforcement = { .enforcing = true,
                                                            .instance = INSTANCE,
                                                            .known_index = k->state.applied_index,
                                                            .holding = k->holding } } };
    return 0;
}

AROUND_EACH_TEST(setup, core_teardown);

static enum promise_verdict judged(struct core *k, node_id self)
{
    return promise_judge(&k->state, self, true, false, NODE_A, &ask);
}

static void give(struct core *k, int64_t now_us)
{
    assert_int_equal(promises_give(&promises, &k->state, NODE_B, true, false, NODE_A, &ask, now_us), PROMISE_GIVEN);
}

static bool due(struct core *k, node_id self, int64_t now_us)
{
    return promises_end_due(&promises, &k->state, self, APP, now_us);
}

TEST_ON(the_executor_of_another_site_promises, struct core *k)
{
    assert_int_equal(judged(k, NODE_B), PROMISE_GIVEN);
    assert_int_equal(judged(k, NODE_A), PROMISE_NOT_EXECUTOR); /* the holder itself */
    assert_int_equal(judged(k, NODE_C), PROMISE_NOT_EXECUTOR); /* no database there */
    assert_int_equal(judged(k, 99), PROMISE_NOT_EXECUTOR);
}

TEST_ON(with_a_leader_the_renewal_is_handed_on, struct core *k)
{
    assert_int_equal(promise_judge(&k->state, NODE_B, true, true, NODE_A, &ask), PROMISE_LEADER_KNOWN);
    assert_int_equal(promise_judge(&k->state, NODE_B, false, true, NODE_A, &ask), PROMISE_LEADER_KNOWN);
    ask.renew.node = NODE_C; /* it holds nothing: its asks would only take the place of this node's own renewals */
    assert_int_equal(promise_judge(&k->state, NODE_B, true, true, NODE_C, &ask), PROMISE_OTHER_LEASE);
}

TEST_ON(a_state_from_before_the_start_promises_nothing, struct core *k)
{
    assert_int_equal(promise_judge(&k->state, NODE_B, false, false, NODE_A, &ask), PROMISE_STARTING);
}

TEST_ON(another_lease_is_not_promised, struct core *k)
{
    assert_int_equal(promise_judge(&k->state, NODE_B, true, false, NODE_C, &ask), PROMISE_OTHER_LEASE);
    ask.renew.node = NODE_C; /* who speaks for another */
    assert_int_equal(judged(k, NODE_B), PROMISE_OTHER_LEASE);
    ask.renew.node = NODE_A;
    ask.renew.epoch++;
    assert_int_equal(judged(k, NODE_B), PROMISE_OTHER_LEASE);
    ask.renew.epoch -= 2;
    assert_int_equal(judged(k, NODE_B), PROMISE_OTHER_LEASE);
    ask.renew.epoch++;
    ask.renew.service = APP + 1;
    assert_int_equal(judged(k, NODE_B), PROMISE_OTHER_LEASE);
    ask.renew.service = APP;
    for (int s = 0; s < LEASE_STATE_COUNT; s++) {
        core_app(k)->lease.state = (enum lease_state)s;
        assert_int_equal(judged(k, NODE_B), s == LEASE_LIVE ? PROMISE_GIVEN : PROMISE_OTHER_LEASE);
    }
}

TEST_ON(only_what_is_enforced_is_promised, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_int_equal(judged(k, NODE_B), PROMISE_NOT_ENFORCED);
}

TEST_ON(another_configuration_is_not_promised, struct core *k)
{
    ask.config_version++;
    assert_int_equal(judged(k, NODE_B), PROMISE_OTHER_CONFIG);
    ask.config_version -= 2;
    assert_int_equal(judged(k, NODE_B), PROMISE_OTHER_CONFIG);
}

TEST_ON(nothing_longer_than_the_log_knows_is_promised, struct core *k)
{
    ask.renew.ttl_ms = 2001;
    assert_int_equal(judged(k, NODE_B), PROMISE_LONGER);
    ask.renew.ttl_ms = 1;
    assert_int_equal(judged(k, NODE_B), PROMISE_GIVEN);
}

TEST_ON(a_target_that_was_promoted_promises_the_old_primary_nothing, struct core *k)
{
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    assert_int_equal(judged(k, NODE_B), PROMISE_OTHER_LEASE);
    ask.renew.epoch = core_app(k)->lease.epoch; /* which it holds itself */
    assert_int_equal(judged(k, NODE_B), PROMISE_OTHER_LEASE);
}

TEST_ON(a_promise_runs_for_the_ttl_and_the_drift_and_never_gets_shorter, struct core *k)
{
    give(k, NOW_US);
    assert_int_equal(promises_until_us(&promises, &k->state, APP), NOW_US + TTL_US);
    ask.renew.ttl_ms = 10;
    give(k, NOW_US + 1);
    assert_int_equal(promises_until_us(&promises, &k->state, APP), NOW_US + TTL_US);
    assert_int_equal(promises.given[APP + 1].until_us, 0);
}

TEST_ON(what_is_refused_is_not_remembered, struct core *k)
{
    ask.renew.epoch++;
    assert_int_equal(promises_give(&promises, &k->state, NODE_B, true, false, NODE_A, &ask, NOW_US),
                     PROMISE_OTHER_LEASE);
    assert_int_equal(promises.given[APP].until_us, 0);
}

TEST_ON(the_end_is_said_when_the_lease_is_over_and_the_promise_has_run_out, struct core *k)
{
    give(k, NOW_US);
    assert_false(due(k, NODE_B, NOW_US + 100 * TTL_US)); /* the lease is live */
    assert_accepted(core_expire_alone(k), k);
    assert_false(due(k, NODE_B, NOW_US + TTL_US - 1));
    assert_true(due(k, NODE_B, NOW_US + TTL_US));
    assert_false(due(k, NODE_A, NOW_US + TTL_US));
    assert_false(due(k, NODE_C, NOW_US + TTL_US));
    assert_accepted(core_promises_ended(k, NODE_B), k);
    assert_false(due(k, NODE_B, NOW_US + TTL_US)); /* it is said */
}

TEST_ON(the_end_of_a_revoked_lease_is_said_too, struct core *k)
{
    assert_accepted(core_start_promotion(k, B, 0), k);
    assert_true(due(k, NODE_B, NOW_US));
}

TEST_ON(what_an_earlier_life_has_promised_is_outwaited, struct core *k)
{
    promises_init(&promises, NOW_US);
    assert_accepted(core_expire_alone(k), k);
    assert_false(due(k, NODE_B, NOW_US + TTL_US - 1));
    assert_true(due(k, NODE_B, NOW_US + TTL_US));
}

TEST_ON(a_promise_of_an_earlier_epoch_is_outwaited_too, struct core *k)
{
    give(k, NOW_US);
    assert_accepted(core_expire_alone(k), k);
    assert_accepted(core_grant(k, A, true), k);
    assert_accepted(core_expire_alone(k), k);
    assert_false(due(k, NODE_B, NOW_US + TTL_US - 1));
    assert_true(due(k, NODE_B, NOW_US + TTL_US));
}

TEST_ON(who_became_the_executor_behind_the_holders_back_says_nothing, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = B, .heard = true };
    assert_accepted(core_executor(k, B, 15), k);
    assert_accepted(core_expire_alone(k), k);
    assert_false(due(k, 15, NOW_US + 100 * TTL_US));
    assert_false(due(k, NODE_B, NOW_US + 100 * TTL_US));
}

/* The leader has proposed the executor while the entry that removes the site was on its way. */
TEST_ON(a_site_that_is_added_again_has_no_executor_from_the_time_between, struct core *k)
{
    assert_refused(core_executor(k, C, NODE_C), k);
    assert_accepted(core_renew(k, true), k);
    core_add_c(k);
    assert_accepted(core_expire_alone(k), k);
    assert_false(due(k, NODE_C, NOW_US + 100 * TTL_US));
}

TEST_ON(a_promotion_on_a_persons_word_shortens_no_forgotten_promise, struct core *k)
{
    struct promises restarted;

    core_ready_to_promote(k);
    core_app(k)->proof = (struct proof){ 0 };
    core_app(k)->lease.promises_ended_index = 0;
    core_app(k)->lease.ttl_ms = 30000; /* the configuration's was lowered since */
    core_app(k)->views[B].executor_index = k->state.applied_index;
    assert_accepted(core_vouch(k), k);
    assert_accepted(core_promote(k, B), k);
    promises_init(&restarted, NOW_US);
    assert_true(promises_until_us(&restarted, &k->state, APP) >= NOW_US + 30000000);
}

TEST_ON(every_verdict_has_a_word, struct core *k)
{
    (void)k;
    for (int v = 0; v < PROMISE_VERDICT_COUNT; v++)
        assert_string_not_equal(promise_verdict_word((enum promise_verdict)v), "no_verdict");
    assert_string_equal(promise_verdict_word(PROMISE_VERDICT_COUNT), "no_verdict");
}

/* --- on the wire --- */

TEST_ON(a_question_survives_and_nothing_else_is_read_as_one, struct core *k)
{
    uint8_t bytes[PROMISE_MESSAGE_MAX_BYTES + 1];
    struct promise_ask read;
    size_t length = 0;

    (void)k;
    ask = (struct promise_ask){
        UINT64_MAX,
        UINT64_MAX - 1,
        { SERVICES_MAX - 1, 3, 4, 5, { true, 6, 7, { 8, 9, true, 10 }, { 11, true, 12 }, 13, 14 } }
    };
    assert_int_equal(promise_ask_encode(&ask, bytes, PROMISE_MESSAGE_MAX_BYTES, &length), STATUS_OK);
    assert_int_equal(promise_ask_decode(&read, bytes, length), STATUS_OK);
    assert_int_equal(read.token, ask.token);
    assert_int_equal(read.config_version, ask.config_version);
    assert_int_equal(read.renew.service, ask.renew.service);
    assert_int_equal(read.renew.epoch, 3);
    assert_int_equal(read.renew.node, 4);
    assert_int_equal(read.renew.ttl_ms, 5);
    assert_true(read.renew.enforcement.enforcing);
    assert_int_equal(read.renew.enforcement.instance, 6);
    assert_int_equal(read.renew.enforcement.known_index, 7);
    assert_int_equal(read.renew.enforcement.holding.lsn, 10);
    assert_int_equal(read.renew.enforcement.directory, 14);
    for (size_t cut = 0; cut < length; cut++)
        assert_int_equal(promise_ask_decode(&read, bytes, cut), STATUS_CORRUPT);
    assert_int_equal(promise_ask_decode(&read, bytes, length + 1), STATUS_CORRUPT);
    bytes[0]++;
    assert_int_equal(promise_ask_decode(&read, bytes, length), STATUS_CORRUPT); /* of another version */
    assert_int_equal(promise_ask_encode(&ask, bytes, length - 1, &length), STATUS_FULL);
    ask.renew.service = SERVICES_MAX;
    assert_int_equal(promise_ask_encode(&ask, bytes, sizeof bytes, &length), STATUS_INVALID);
}

TEST_ON(an_answer_survives_and_nothing_else_is_read_as_one, struct core *k)
{
    uint8_t bytes[PROMISE_MESSAGE_MAX_BYTES + 1];
    struct promise_answer read, answer = { APP, UINT64_MAX, 9, PROMISE_GIVEN };
    size_t length = 0;

    (void)k;
    for (int v = 0; v < PROMISE_VERDICT_COUNT; v++) {
        answer.verdict = (enum promise_verdict)v;
        assert_int_equal(promise_answer_encode(&answer, bytes, sizeof bytes, &length), STATUS_OK);
        assert_int_equal(promise_answer_decode(&read, bytes, length), STATUS_OK);
        assert_int_equal(read.service, APP);
        assert_int_equal(read.token, UINT64_MAX);
        assert_int_equal(read.epoch, 9);
        assert_int_equal(read.verdict, v);
    }
    for (size_t cut = 0; cut < length; cut++)
        assert_int_equal(promise_answer_decode(&read, bytes, cut), STATUS_CORRUPT);
    bytes[length - 1] = PROMISE_VERDICT_COUNT;
    assert_int_equal(promise_answer_decode(&read, bytes, length), STATUS_CORRUPT);
    bytes[length - 1] = 0;
    bytes[0]++;
    assert_int_equal(promise_answer_decode(&read, bytes, length), STATUS_CORRUPT);
}
