/* A standby that receives nothing while the primary writes is no target, however ready it was. */
#include "core_fixture.h"

#include "core/promotion.h"
#include "core/sight.h"
#include "core/standby.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static bool b_says(struct core *k, bool streaming)
{
    struct command *c = core_command(k, COMMAND_OPINION);

    c->opinion =
        (struct command_opinion){ NODE_B,
                                  k->state.config_version,
                                  APP,
                                  B,
                                  { .word = OPINION_UP, .role = ROLE_STANDBY, .ready = true, .streaming = streaming },
                                  false,
                                  0 };
    return core_apply(k);
}

static uint32_t no(const struct core *k)
{
    return gates_check(&k->state, APP, B, OPERATION_PROMOTE, 0, k->now_ms) & 1u << GATE_READY;
}

/* The primary writes meanwhile. */
static void pass_lag(struct core *k)
{
    k->holding.lsn++;
    core_pass(k, core_app(k)->config.max_lag_ms + 1);
}

TEST_ON(what_it_misses_while_the_primary_writes_makes_it_no_target, struct core *k)
{
    assert_accepted(b_says(k, true), k);
    assert_accepted(b_says(k, false), k);
    assert_accepted(core_renew(k, true), k);
    assert_false(no(k));
    pass_lag(k);
    assert_accepted(core_renew(k, true), k);
    assert_true(no(k));
    assert_true(core_event_says(k, EVENT_ALARM, "was not seen to stream for"));
    core_lose_a(k);
    assert_true(no(k));
    assert_accepted(b_says(k, true), k);
    assert_false(no(k));
}

TEST_ON(what_it_misses_of_a_primary_that_is_still_in_recovery_is_nothing, struct core *k)
{
    for (unsigned i = 0; i < NODES_MAX; i++)
        k->state.services[APP].views[A].opinions[i].role = ROLE_STANDBY;
    k->holding.in_recovery = true;
    assert_accepted(core_renew(k, true) && b_says(k, false), k);
    pass_lag(k);
    assert_accepted(core_renew(k, true), k);
    k->holding.in_recovery = false;
    k->holding.lsn++;
    assert_accepted(core_renew(k, true), k);
    assert_false(no(k));
    k->holding.lsn++;
    assert_accepted(core_renew(k, true), k);
    assert_true(no(k));
}

/* It may crash again before its first commit, and the failover must then go ahead. */
TEST_ON(nor_is_the_wal_that_a_restart_of_the_primary_finds, struct core *k)
{
    const struct lease *lease = &core_app(k)->lease;

    assert_accepted(core_renew(k, true) && b_says(k, false), k);
    pass_lag(k);
    assert_accepted(core_renew_as(k, lease->holder, lease->epoch, INSTANCE + 1, lease->ttl_ms), k);
    assert_false(no(k));
}

TEST_ON(nor_does_the_first_renewal_of_a_new_lease_show_a_write, struct core *k)
{
    assert_accepted(core_renew(k, true) && b_says(k, false) && core_expire(k), k);
    core_pass(k, core_app(k)->config.max_lag_ms + 1);
    assert_accepted(core_grant(k, A, true) && core_renew(k, true), k);
    assert_false(no(k));
}

TEST_ON(a_raised_limit_counts_for_what_it_has_missed_already, struct core *k)
{
    struct service_config config = core_app(k)->config;

    assert_accepted(b_says(k, true), k);
    assert_accepted(b_says(k, false), k);
    k->holding.lsn++;
    core_pass(k, 3 * config.max_lag_ms);
    assert_accepted(core_renew(k, true), k);
    core_lose_a(k);
    config.max_lag_ms *= 2;
    assert_accepted(core_configure(k, &config), k);
    assert_true(no(k));
    config.max_lag_ms *= 2;
    assert_accepted(core_configure(k, &config), k);
    assert_false(no(k));
}

TEST_ON(what_it_misses_of_a_dead_primary_is_nothing, struct core *k)
{
    assert_accepted(b_says(k, true), k);
    core_lose_a(k);
    assert_accepted(b_says(k, false), k);
    pass_lag(k);
    assert_accepted(core_heard(k, NODE_C, true), k);
    pass_lag(k);
    assert_accepted(core_set(k, SERVICE_ARM), k);
    assert_false(no(k));
}

/* With the profile `cautious` the nodes need longer to find it dead than max_lag_seconds is. */
TEST_ON(nor_what_it_misses_while_the_nodes_still_call_it_up, struct core *k)
{
    assert_accepted(core_renew(k, true) && b_says(k, true) && b_says(k, false), k);
    pass_lag(k);
    assert_accepted(core_opinion(k, NODE_B, A, OPINION_FAILED, ROLE_UNKNOWN, 1u << KIND_DATABASE), k);
    assert_false(no(k));
}

TEST_ON(a_primary_that_is_not_enforced_writes_without_renewals, struct core *k)
{
    assert_accepted(core_renew(k, false) && b_says(k, true) && b_says(k, false), k);
    pass_lag(k);
    assert_accepted(core_heard(k, NODE_A, false), k);
    assert_true(no(k));
}

TEST_ON(and_so_does_one_whose_glass_was_broken_while_its_node_is_gone, struct core *k)
{
    assert_accepted(core_renew(k, true) && b_says(k, true) && b_says(k, false), k);
    assert_accepted(core_heard(k, NODE_A, false) && core_expire(k), k);
    pass_lag(k);
    assert_accepted(core_sight(k, NODE_C, k->state.applied_index), k);
    assert_true(no(k));
}

TEST_ON(a_short_interruption_costs_nothing, struct core *k)
{
    assert_accepted(b_says(k, true), k);
    assert_accepted(b_says(k, false), k);
    core_pass(k, core_app(k)->config.max_lag_ms / 2);
    assert_accepted(b_says(k, true), k);
    pass_lag(k);
    assert_accepted(core_renew(k, true), k);
    assert_false(no(k));
}

/* Its site was cut off from everybody; when it is back, the primary is dead, and what it last said is of long ago. */
TEST_ON(a_silent_site_must_say_anew_that_it_receives, struct core *k)
{
    assert_accepted(b_says(k, true), k);
    assert_accepted(core_heard(k, NODE_B, false), k);
    pass_lag(k);
    assert_accepted(core_renew(k, true), k);
    assert_accepted(core_heard(k, NODE_B, true), k);
    assert_true(no(k));
    assert_accepted(b_says(k, false), k);
    assert_true(no(k));
    assert_accepted(b_says(k, true), k);
    assert_false(no(k));
}

TEST_ON(the_primary_is_never_behind_itself, struct core *k)
{
    pass_lag(k);
    assert_accepted(core_renew(k, true), k);
    assert_false(core_app(k)->views[A].behind);
    assert_int_equal(core_app(k)->views[A].unreceived_ms, 0);
}

/* An alarm with each renewal would push all other events out. */
TEST_ON(a_standby_that_stays_behind_is_reported_once, struct core *k)
{
    uint64_t events;

    assert_accepted(b_says(k, false), k);
    pass_lag(k);
    assert_accepted(core_renew(k, true), k);
    events = k->state.events.last_number;
    assert_accepted(core_renew(k, true), k);
    assert_int_equal(k->state.events.last_number, events);
}

TEST_ON(a_late_word_of_a_silent_node_does_not_show_that_it_receives, struct core *k)
{
    assert_accepted(core_heard(k, NODE_B, false) && b_says(k, true), k);
    assert_false(standby_receives(&k->state, core_app(k), B));
}

static struct postgres_view stream_from_a(const struct service *svc, uint64_t lsn)
{
    return (struct postgres_view){ .in_recovery = true,
                                   .received_lsn = lsn,
                                   .received_timeline = 1,
                                   .receiver_streaming = true,
                                   .sender_host = "127.0.0.1",
                                   .sender_port = service_config_site(&svc->config, A)->port };
}

static bool streams_with(struct sight *standby, const struct service *svc, int64_t at_s, struct postgres_view view)
{
    const struct look_begun begun = { .look = LOOK_READ_PERSISTENT, .begun_us = at_s * 1000000 };

    assert_true(sight_take(standby, svc, &begun, &(struct probe_result){ .outcome = PROBE_OK, .view = view }, 0));
    return observer_opinion(&standby->observer).streaming;
}

static bool streams_at(struct sight *standby, const struct service *svc, int64_t at_s, uint64_t lsn)
{
    return streams_with(standby, svc, at_s, stream_from_a(svc, lsn));
}

TEST_ON(only_the_primarys_own_keepalives_show_that_nothing_is_missed, struct core *k)
{
    struct service *svc = core_app(k);
    struct sight_shared shared = { .primary = A };
    struct postgres_view direct = stream_from_a(svc, 100), other_port = direct, other_host = direct;
    struct sight standby;

    svc->mark = (struct mark){ .timeline = 1, .lsn = 100 };
    other_port.sender_port++;
    other_host.sender_host[0] = '2';
    sight_init(&standby, &shared, B);
    assert_true(streams_with(&standby, svc, 1, direct));
    assert_false(streams_with(&standby, svc, 2, other_port));
    assert_false(streams_with(&standby, svc, 3, other_host));
}

TEST_ON(a_standby_follows_once_it_streams_the_new_timeline, struct core *k)
{
    struct service *svc = core_app(k);
    struct sight_shared shared = { .primary = A, .primary_read = true };
    struct postgres_view direct = stream_from_a(svc, 100), others[] = { direct, direct };
    struct sight standby;

    svc->mark = (struct mark){ .timeline = 2, .lsn = 100 };
    direct.received_timeline = others[1].received_timeline = 2;
    others[1].receiver_streaming = false;
    sight_init(&standby, &shared, B);
    for (unsigned i = 0; i < 2; i++) {
        (void)streams_with(&standby, svc, 1, direct);
        assert_int_equal(standby.follows_epoch, svc->lease.epoch);
        (void)streams_with(&standby, svc, 1, others[i]);
        assert_int_equal(standby.follows_epoch, 0);
    }
}

static bool stays_left_behind(struct core *k, node_id node, epoch_t follows_epoch)
{
    core_command(k, COMMAND_OPINION)->opinion = (struct command_opinion){
        .node = node, .service = APP, .site = B, .opinion.streaming = true, .follows_epoch = follows_epoch
    };
    assert_accepted(core_apply(k), k);
    return core_app(k)->views[B].left_behind;
}

TEST_ON(a_standby_is_left_behind_until_its_executor_has_seen_it_follow_in_this_epoch, struct core *k)
{
    const epoch_t epoch = ++core_app(k)->lease.epoch;

    k->state.epoch_counter = epoch;
    core_app(k)->views[B].left_behind = true;
    assert_accepted(b_says(k, false), k);
    assert_true(stays_left_behind(k, NODE_B, 0));
    assert_true(stays_left_behind(k, NODE_B, epoch - 1));
    assert_true(stays_left_behind(k, NODE_C, epoch));
    assert_false(stays_left_behind(k, NODE_B, epoch));
}

TEST_ON(keepalives_alone_are_no_wal_while_the_lag_cannot_be_measured, struct core *k)
{
    const struct service *svc = core_app(k);
    const struct look_begun read = { .look = LOOK_READ_PERSISTENT };
    struct sight_shared shared;
    struct sight primary, standby;

    sight_shared_init(&shared, A);
    sight_init(&primary, &shared, A);
    sight_init(&standby, &shared, B);
    assert_false(streams_at(&standby, svc, 1, 100)); /* as after a restart of the node */
    assert_true(sight_take(&primary, svc, &read, &(struct probe_result){ .outcome = PROBE_OK }, 0));
    assert_true(streams_at(&standby, svc, 60, 100));
    assert_true(sight_take(&primary, svc, &read, &(struct probe_result){ .outcome = PROBE_NEUTRAL }, 0));
    assert_false(streams_at(&standby, svc, 61, 100));
    assert_true(streams_at(&standby, svc, 62, 200) && streams_at(&standby, svc, 71, 200));
    assert_true(streams_at(&standby, svc, 72, svc->mark.lsn) &&
                streams_at(&standby, svc, 200, svc->mark.lsn)); /* an idle primary */
    core_app(k)->views[B].left_behind = true;
    assert_true(sight_take(&primary, svc, &read, &(struct probe_result){ .outcome = PROBE_OK }, 0));
    assert_false(streams_at(&standby, svc, 201, svc->mark.lsn)); /* the old primary, which is closed */
}

TEST_ON(a_stream_of_an_earlier_timeline_may_come_from_the_old_primary, struct core *k)
{
    struct service *svc = core_app(k);
    struct sight_shared shared = { .primary = A, .primary_read = true };
    struct sight standby;

    sight_init(&standby, &shared, B);
    svc->mark =
        (struct mark){ .timeline = 1, .newest_timeline = 2, .lsn = 100 }; /* another site's promotion was given up */
    assert_true(streams_at(&standby, svc, 1, 100));
    svc->mark.timeline = 2;
    assert_false(streams_at(&standby, svc, 2, 100));
    assert_true(streams_at(&standby, svc, 3, 200)); /* it may be catching up */
    svc->views[B].left_behind = true;
    assert_false(streams_at(&standby, svc, 4, 300));
    mark_promoted(&svc->mark, 1, 100); /* and the new primary has not reported yet */
    assert_false(streams_at(&standby, svc, 5, 400));
}

static void write_for(struct core *k, unsigned eighths_of_the_lag)
{
    for (unsigned i = 0; i < eighths_of_the_lag; i++) {
        k->holding.lsn += 10;
        core_pass(k, core_app(k)->config.max_lag_ms / 8);
        assert_accepted(core_renew(k, true), k);
    }
}

/* Its node has not reached the primary since the last canary that the standby shows. */
static bool looks_ready_with(struct core *k, uint64_t lsn)
{
    struct sight_shared shared = { .primary = A, .canary_written_ms = 1 };
    struct sight standby;

    sight_init(&standby, &shared, B);
    standby.observer.canary_seen_ms = 1;
    for (unsigned i = 0; i < core_app(k)->config.timing.probe_rise; i++)
        (void)streams_at(&standby, core_app(k), 1, lsn);
    return observer_opinion(&standby.observer).ready;
}

TEST_ON(a_little_old_wal_does_not_make_it_ready_again, struct core *k)
{
    struct service_config config = core_app(k)->config;
    uint64_t had = k->holding.lsn;

    write_for(k, 8);
    assert_true(looks_ready_with(k, had));
    write_for(k, 2);
    assert_false(looks_ready_with(k, had));
    write_for(k, 10);
    assert_false(looks_ready_with(k, had + 50));
    assert_true(looks_ready_with(k, had + 120));
    config.max_lag_ms += 1000;
    assert_accepted(core_configure(k, &config), k);
    assert_false(looks_ready_with(k, had));
}

TEST_ON(nor_is_it_promoted_on_the_old_word_of_its_node, struct core *k)
{
    struct phrase why;

    core_ready_to_promote(k);
    core_app(k)->trail.lsns[0] = operation_candidate(core_operation(k), B)->position.lsn + 1;
    assert_refused(core_promote(k, B), k);
    assert_int_equal(promotion_candidate(&k->state, core_operation(k), &why), SITE_NONE);
    assert_says(phrase_say(why).text, "more than max_lag_seconds");
    core_app(k)->operation.overrides = 1u << GATE_READY;
    assert_accepted(core_promote(k, B), k);
}

/* As when new logins hang, and the clients keep their sessions. */
TEST_ON(commits_are_missed_although_every_probe_fails, struct core *k)
{
    uint64_t had = k->holding.lsn;

    for (unsigned i = 0; i < NODES_MAX; i++)
        core_app(k)->views[A].opinions[i].word = OPINION_FAILED;
    assert_accepted(b_says(k, false), k);
    write_for(k, 20);
    assert_true(core_app(k)->views[B].behind && standby_lacks_old_wal(core_app(k), had));
}

/* As on promises, or in a pause while the primary's node is cut off. */
TEST_ON(wal_from_a_time_without_renewals_is_as_old_as_that_time, struct core *k)
{
    for (unsigned by_grant = 0; by_grant < 2; by_grant++) {
        uint64_t had;

        write_for(k, 10);
        assert_accepted(!by_grant || (core_set(k, SERVICE_PAUSE) && core_renew(k, false) && core_expire(k)), k);
        had = k->holding.lsn++;
        core_pass(k, core_app(k)->config.max_lag_ms * 3 / 4);
        assert_accepted(by_grant ? core_grant(k, A, false) : core_renew(k, true), k);
        assert_false(standby_lacks_old_wal(core_app(k), had));
        write_for(k, 2);
        assert_true(standby_lacks_old_wal(core_app(k), had));
    }
}

TEST_ON(such_times_age_nothing_while_each_is_shorter_than_a_step, struct core *k)
{
    uint64_t had = k->holding.lsn;

    core_app(k)->config.max_lag_ms = 3600 * 1000;
    for (unsigned i = 0; i < 2 * TRAIL_COUNT; i++) {
        k->holding.lsn++;
        core_pass(k, core_app(k)->lease.ttl_ms + 1);
        assert_accepted(core_renew(k, true), k);
    }
    assert_false(standby_lacks_old_wal(core_app(k), had));
}

TEST_ON(nor_does_wal_grow_old_while_nothing_is_written, struct core *k)
{
    write_for(k, 10);
    for (unsigned i = 0; i < 2 * TRAIL_COUNT; i++) {
        core_pass(k, core_app(k)->config.max_lag_ms);
        assert_accepted(core_renew(k, true), k);
    }
    write_for(k, 1);
    assert_true(looks_ready_with(k, k->holding.lsn - 20));
}

TEST_ON(nor_is_wal_missed_that_a_promotion_has_given_up, struct core *k)
{
    write_for(k, 10);
    assert_true(standby_lacks_old_wal(core_app(k), 1));
    core_ready_to_promote(k);
    core_app(k)->operation.overrides = 1u << GATE_READY;
    assert_accepted(core_promote(k, B), k);
    assert_false(standby_lacks_old_wal(core_app(k), 1));
}

TEST_ON(an_executor_that_returns_does_not_bring_back_its_old_word, struct core *k)
{
    k->state.members[4] = (struct member){ .id = 15, .site = B, .heard = true };
    core_app(k)->views[B].opinions[4] = *service_own_opinion(&k->state, core_app(k), B);
    assert_accepted(core_ready(k, B, false), k);
    assert_true(standby_ready(core_app(k), B, 4));
    core_command(k, COMMAND_EXECUTOR_SET)->executor_set = (struct command_executor_set){ APP, B, 15 };
    fsm_apply(&k->state, k->state.applied_index + 1, &k->command, &k->outcome);
    assert_false(standby_ready(core_app(k), B, 4));
}

TEST_ON(an_empty_database_in_the_place_of_a_dead_primary_ends_no_failure, struct core *k)
{
    const struct look_begun fresh = { .look = LOOK_READ_FRESH };
    const struct probe_result another = { .outcome = PROBE_OK, .view.system_identifier = 8 };
    struct sight_shared shared;
    struct sight primary;

    sight_shared_init(&shared, A);
    sight_init(&primary, &shared, A);
    primary.observer.looks[LOOK_READ_FRESH].is = LOOK_FAILED;
    assert_false(sight_take(&primary, core_app(k), &fresh, &another, 0));
    assert_int_equal(observer_opinion(&primary.observer).word, OPINION_FAILED);
}

TEST_ON(another_database_in_the_place_of_a_standby_neither_streams_nor_is_ready, struct core *k)
{
    const struct probe_result another = { .outcome = PROBE_OK, .view.system_identifier = 8 };
    struct sight_shared shared;
    struct sight standby;

    sight_shared_init(&shared, SITE_NONE); /* before the first lease, a receiver is taken at its word */
    sight_init(&standby, &shared, B);
    standby.observer.readiness.is = LOOK_OK;
    assert_true(streams_at(&standby, core_app(k), 1, 100));
    assert_false(sight_take(&standby, core_app(k), &(struct look_begun){ .look = LOOK_READ_FRESH }, &another, 0));
    assert_false(observer_opinion(&standby.observer).streaming || observer_opinion(&standby.observer).ready);
}

TEST_ON(a_measurement_from_before_a_gap_does_not_outlast_it, struct core *k)
{
    struct sight_shared shared;
    struct sight standby;

    sight_shared_init(&shared, A);
    sight_init(&standby, &shared, B);
    core_app(k)->views[B].behind = true; /* in the snapshot that a node starts from */
    (void)streams_at(&standby, core_app(k), 1, 100);
    assert_false(observer_measured(&standby.observer));
    core_app(k)->views[B].behind = false;
    standby.observer.readiness.is = LOOK_OK;
    (void)streams_at(&standby, core_app(k), 1, 100);
    assert_true(observer_opinion(&standby.observer).ready);
    core_app(k)->views[B].behind = true;
    (void)streams_at(&standby, core_app(k), 2, 100);
    assert_false(observer_opinion(&standby.observer).ready);
}

static bool ready_showing(struct sight *standby, const struct service *svc, int64_t canary_ms)
{
    const struct probe_result read = { .outcome = PROBE_OK,
                                       .view = { .in_recovery = true, .canary_own_written_ms = canary_ms } };

    for (unsigned i = 0; i < svc->config.timing.probe_rise; i++)
        assert_true(sight_take(standby, svc, &(struct look_begun){ .look = LOOK_READ_PERSISTENT }, &read, 0));
    return observer_opinion(&standby->observer).ready;
}

TEST_ON(after_a_restore_only_a_write_from_afterwards_makes_it_ready, struct core *k)
{
    const struct service *svc = core_app(k);
    int64_t before_ms = k->now_ms;
    struct sight_shared shared = { .primary = A, .canary_written_ms = before_ms };
    struct sight standby;

    sight_init(&standby, &shared, B);
    assert_true(ready_showing(&standby, svc, before_ms));
    core_pass(k, 1000);
    k->holding.lsn = 1;
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_renew_as(k, NODE_A, svc->lease.epoch, INSTANCE + 1, svc->lease.ttl_ms), k);
    assert_true(no(k));
    assert_says(gates_say(&k->state, APP, B, no(k), k->now_ms).text, "the primary went back to an older state");
    assert_false(ready_showing(&standby, svc, before_ms));
    assert_true(ready_showing(&standby, svc, k->now_ms));
    pass_lag(k); /* a node whose clock is behind is not shut out for good */
    assert_accepted(core_renew_as(k, NODE_A, svc->lease.epoch, INSTANCE + 1, svc->lease.ttl_ms), k);
    assert_accepted(b_says(k, true), k);
    assert_true(ready_showing(&standby, svc, before_ms));
}

TEST_ON(renewals_that_are_handed_on_show_that_the_primary_writes, struct core *k)
{
    for (unsigned i = 0; i < NODES_MAX; i++)
        core_app(k)->views[A].opinions[i].word = OPINION_UNKNOWN;
    assert_accepted(core_renew(k, false) && core_heard(k, NODE_A, false) && b_says(k, false), k);
    pass_lag(k);
    assert_accepted(b_says(k, false), k);
    assert_false(no(k)); /* the site may be dead */
    assert_accepted(core_renew(k, false), k);
    assert_true(no(k));
}

TEST_ON(renewals_without_new_wal_are_no_writes_unless_they_are_handed_on, struct core *k)
{
    struct command_renew last;

    assert_accepted(b_says(k, true) && core_renew(k, true) && b_says(k, false), k);
    core_pass(k, core_app(k)->config.max_lag_ms + 1);
    assert_accepted(core_renew(k, true), k);
    assert_false(no(k));
    last = k->command.renew;
    core_command(k, COMMAND_RENEW)->renew = last;
    assert_accepted(core_apply(k), k);
    assert_true(no(k));
}

TEST_ON(the_time_before_a_renewal_tells_of_broken_glass_counts_as_missed, struct core *k)
{
    assert_accepted(core_renew(k, true), k);
    core_pass(k, core_app(k)->config.max_lag_ms / 2);
    assert_accepted(core_renew(k, false) && core_renew(k, true), k);
    assert_false(core_app(k)->views[B].behind);
    core_pass(k, core_app(k)->config.max_lag_ms + 1);
    assert_accepted(core_renew(k, false), k);
    assert_true(core_app(k)->views[B].behind);
    assert_accepted(core_ready(k, B, true), k);
    assert_false(core_app(k)->views[B].behind);
}

/* Seed 500593: the leader was lost after the expiry, and the standby's node forgot its own count in a restart. */
TEST_ON(a_new_lease_after_a_long_unenforced_time_leaves_the_standby_behind_until_it_streams, struct core *k)
{
    k->holding = (struct holding){ .system = 7, .timeline = 1, .lsn = 100 };
    assert_accepted(b_says(k, true) && core_set(k, SERVICE_PAUSE) && core_renew(k, false) && core_expire(k), k);
    assert_false(core_app(k)->views[B].behind);
    core_pass(k, 60000);
    assert_accepted(core_grant(k, A, false), k);
    assert_true(core_app(k)->views[B].behind);
    assert_accepted(b_says(k, true), k);
    assert_false(core_app(k)->views[B].behind);
}
