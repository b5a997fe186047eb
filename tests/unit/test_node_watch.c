/* What a node makes of its probes' opinion before it reports that opinion, and of a recovery before it proposes it. */
#include "core_fixture.h"

#include "core/standby.h"
#include "core/switchover.h"
#include "io/log.h"
#include "node/node_parts.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static bool answered, unread, no_login, unmeasured, catching_up, has_rejoin;
static enum identity_match match;
static epoch_t follows_epoch;

static bool look(void *ctx, service_id service, site_id site, struct node_look *out)
{
    (void)service;
    (void)site;
    *out = (struct node_look){ .opinion = *(const struct opinion *)ctx,
                               .measured = !unmeasured,
                               .read = answered,
                               .unread = unread,
                               .follows_epoch = follows_epoch };
    return true;
}

static int64_t zero(void *ctx)
{
    (void)ctx;
    return 0;
}

static void wake(void *ctx)
{
    (void)ctx;
}

static bool rejoins(void *ctx, service_id service)
{
    (void)ctx, (void)service;
    return has_rejoin;
}

static instance_id at_guard, at_address;

/* The node at B probes `seen` at its own server, whose guard says `timeline`. Does it report anything that the log does not have? */
static bool reports(struct core *k, struct opinion seen, uint32_t timeline)
{
    struct node *n = calloc(1, sizeof *n);
    bool reported;

    assert_non_null(n);
    n->config = (struct node_setup){ .self = NODE_B, .site = "site-b" };
    n->ports = (struct node_ports){ .ctx = &seen, .look = look, .rejoins = rejoins, .wake = wake, .now_us = zero };
    n->state = &k->state;
    n->acts_from = catching_up ? 0 : 1;
    n->holder.services[APP] = (struct holder_service){ .local = true, .timeline = timeline };
    n->holder.services[APP].identity =
        (struct identity){ .instance = at_guard, .at_address = at_address, .match = match };
    n->holder.services[APP].obstacle = match != IDENTITY_UNKNOWN || at_guard != 0 ? OBSTACLE_NONE : OBSTACLE_UNKNOWN;
    if (no_login)
        n->holder.services[APP].obstacle = OBSTACLE_LOGIN;
    node_look_changed(n, APP, B);
    reported = n->services[APP].reporting[B];
    node_submit_waiting(n);
    free(n);
    return reported;
}

/* Its WAL receiver is seen streaming for a moment before each failure. */
TEST_ON(a_standby_that_has_branched_off_is_neither_streaming_nor_ready, struct core *k)
{
    struct opinion *logged = &core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];
    struct opinion streams = *logged, ready = *logged;
    uint32_t primarys = core_app(k)->mark.timeline;

    logged->streaming = logged->ready = false;
    streams.streaming = ready.ready = true;
    streams.ready = ready.streaming = false;
    assert_true(reports(k, streams, primarys));
    assert_true(reports(k, ready, primarys));
    logged->later_timeline = primarys + 1;
    assert_false(reports(k, streams, primarys + 1));
    assert_false(reports(k, ready, primarys + 1));
}

/* Only the executor asks its guard, and a node that the log knows without a guard_socket does not become the executor. */
TEST_ON(a_node_that_has_got_a_guard_socket_says_so_before_it_has_asked_the_guard, struct core *k)
{
    struct opinion *logged = &core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];

    assert_false(reports(k, *logged, 0));
    logged->obstacle = OBSTACLE_NO_SOCKET;
    assert_true(reports(k, *logged, 0));
}

TEST_ON(an_executor_says_once_that_its_server_is_the_one_at_the_address, struct core *k)
{
    struct opinion logged = *service_own_opinion(&k->state, core_app(k), B);

    at_guard = at_address = 7;
    assert_false(reports(k, logged, 0)); /* that answer may be from a former address */
    answered = true;
    at_address = 8;
    assert_false(reports(k, logged, 0));
    at_address = 7;
    assert_true(reports(k, logged, 0));
    core_app(k)->views[B].beside_server = NODE_B;
    assert_false(reports(k, logged, 0));
    at_guard = at_address = 0;
    answered = false;
}

TEST_ON(an_executor_says_that_its_server_follows_until_the_log_knows_it, struct core *k)
{
    struct site_view *view = &core_app(k)->views[B];
    struct opinion logged = *service_own_opinion(&k->state, core_app(k), B);

    view->left_behind = answered = true;
    assert_false(reports(k, logged, 0));
    follows_epoch = core_app(k)->lease.epoch;
    assert_true(reports(k, logged, 0));
    has_rejoin = true; /* and it has not pointed the server anywhere yet */
    assert_false(reports(k, logged, 0));
    has_rejoin = answered = false;
    assert_false(reports(k, logged, 0));
    answered = true;
    view->executor = NODE_C;
    assert_false(reports(k, logged, 0));
    view->executor = NODE_B;
    view->left_behind = false;
    assert_false(reports(k, logged, 0));
    follows_epoch = 0;
    answered = false;
}

TEST_ON(a_node_says_that_the_first_lease_waits_for_its_probes, struct core *k)
{
    struct opinion *logged = &core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];

    core_app(k)->primary = SITE_NONE;
    at_guard = 7;
    unread = true;
    assert_false(reports(k, *logged, 0)); /* a standby asks for no lease */
    core_app(k)->config.primary = B;
    unread = false;
    assert_false(reports(k, *logged, 0)); /* no probe has ended yet */
    logged->obstacle = OBSTACLE_UNCONFIRMED;
    unread = no_login = true;
    assert_false(reports(k, *logged, 0));
    at_guard = 0;
    unread = no_login = false;
}

/* Power has failed everywhere, the primary stays dead, and coordd is up before PostgreSQL. */
TEST_ON(a_standby_that_was_ready_is_so_again_when_it_has_started, struct core *k)
{
    int slot = state_member_slot(&k->state, NODE_B);
    struct opinion *logged = &core_app(k)->views[B].opinions[slot], seen;

    logged->word = OPINION_FAILED;
    assert_false(standby_ready(core_app(k), B, slot));
    seen = *logged;
    seen.ready = false;
    unmeasured = true;
    assert_false(reports(k, seen, 0)); /* the log keeps its `ready` */
    core_app(k)->views[B].behind = true;
    seen.streaming = logged->streaming = false;
    assert_false(reports(k, seen, 0)); /* a raised limit may still end `behind` */
    seen.streaming = logged->streaming = true;
    assert_true(reports(k, seen, 0));
    catching_up = true;
    assert_false(reports(k, seen, 0));
    unmeasured = catching_up = false;
}

TEST_ON(a_standby_is_no_target_while_the_sites_address_leads_to_another, struct core *k)
{
    const struct opinion *logged = &core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];

    match = IDENTITY_SAME;
    assert_false(reports(k, *logged, 0));
    match = IDENTITY_OTHER;
    assert_true(reports(k, *logged, 0));
    match = IDENTITY_UNKNOWN;
}

static int64_t one_hour_us(void *ctx)
{
    (void)ctx;
    return INT64_C(3600000000);
}

/* The server at B has received nothing for an hour, and its node knows no leader. Does the node withdraw its `ready`? */
static bool withdraws_ready(struct core *k, int64_t missed_us, int64_t renewed_us)
{
    static struct node n;
    struct opinion *logged = &core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];
    bool reported;

    logged->streaming = false;
    n.config = (struct node_setup){ .self = NODE_B, .site = "site-b" };
    n.ports = (struct node_ports){ .ctx = logged, .look = look, .wake = wake, .now_us = one_hour_us };
    n.state = &k->state;
    n.acts_from = 1;
    n.holder.services[APP] = (struct holder_service){ .local = true, .obstacle = OBSTACLE_UNKNOWN };
    n.services[APP] = (struct node_service){ .unreceived_us = 1, .missed_us = missed_us, .seen_us = renewed_us };
    node_look_changed(&n, APP, B);
    reported = n.services[APP].reporting[B];
    node_submit_waiting(&n);
    return reported;
}

TEST_ON(time_without_a_leader_is_lag_while_the_primary_may_write_without_a_lease, struct core *k)
{
    assert_false(withdraws_ready(k, 0, 0));
    assert_accepted(core_renew(k, false), k);
    assert_true(withdraws_ready(k, 0, 0));
    core_lose_a(k);
    assert_false(withdraws_ready(k, 0, 0));
}

TEST_ON(a_count_that_began_on_promises_goes_on_until_the_last_renewal, struct core *k)
{
    int64_t max_lag_us = (int64_t)core_app(k)->config.max_lag_ms * 1000;

    core_app(k)->written_ms = core_app(k)->renewed_ms;
    assert_false(withdraws_ready(k, max_lag_us / 2, max_lag_us));
    assert_true(withdraws_ready(k, max_lag_us / 2, max_lag_us + 2));
    assert_true(withdraws_ready(k, 2 * max_lag_us, 0));
    assert_false(withdraws_ready(k, 0, 2 * max_lag_us)); /* the log counts that */
}

/* No further promise may follow that would begin the count, and the log hears of the end only when a leader is back. */
TEST_ON(a_stream_that_ends_under_the_last_promise_is_counted_too, struct core *k)
{
    static struct node n;
    struct opinion *logged = &core_app(k)->views[B].opinions[state_member_slot(&k->state, NODE_B)];

    logged->streaming = false;
    n.config = (struct node_setup){ .self = NODE_B, .site = "site-b" };
    n.ports = (struct node_ports){ .ctx = logged, .look = look, .wake = wake, .now_us = one_hour_us };
    n.state = &k->state;
    core_app(k)->written_ms = core_app(k)->renewed_ms;
    for (int64_t left_us = 0; left_us <= 1; left_us++) {
        n.promises.given[APP].until_us = one_hour_us(NULL) + left_us;
        n.services[APP] = (struct node_service){ .seen_us = one_hour_us(NULL) + 2000 * core_app(k)->config.max_lag_ms };
        node_look_changed(&n, APP, B);
        assert_int_equal(node_missed_too_much(&n, APP), left_us > 0);
        node_submit_waiting(&n);
    }
}

TEST_ON(the_renewals_of_a_primary_that_hangs_are_no_writes, struct core *k)
{
    int64_t late_us = (int64_t)core_app(k)->config.max_lag_ms * 2000;

    core_app(k)->written_ms = core_app(k)->renewed_ms - late_us / 1000;
    assert_false(withdraws_ready(k, 1, late_us));
    core_app(k)->written_ms = core_app(k)->renewed_ms;
    assert_true(withdraws_ready(k, 1, late_us));
}

static void note_begun(void *ctx, struct attempt *a)
{
    (void)a;
    *(bool *)ctx = true;
}

static bool severs(struct core *k, int64_t missed_us)
{
    static struct node n;
    static struct attempt a;
    static bool begun;

    node_init(&n, &(struct node_setup){ .self = NODE_B, .site = "site-b", .beat_ms = 1, .tick_ms = 1 },
              &(struct node_ports){ .ctx = &begun, .begin = note_begun, .wake = wake, .now_us = one_hour_us });
    free(n.state);
    n.state = &k->state;
    n.services[APP].missed_us = missed_us;
    a = (struct attempt){ .step = STEP_SEVER, .service = APP, .site = B, .runner = &n.runner };
    begun = false;
    n.runner.ops.begin(&n, &a);
    return begun;
}

TEST_ON(a_failover_that_began_before_the_count_was_reported_does_not_get_the_standby, struct core *k)
{
    int64_t max_lag_us = (int64_t)core_app(k)->config.max_lag_ms * 1000;

    core_begin_failover(k);
    assert_true(severs(k, max_lag_us));
    assert_false(severs(k, max_lag_us + 1));
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true }; /* it has missed no acknowledged write */
    assert_true(severs(k, max_lag_us + 1));
    core_app(k)->partner.in_sync = false;
    core_operation(k)->kind = OPERATION_PROMOTE;
    assert_false(severs(k, max_lag_us + 1));
    core_operation(k)->overrides = 1u << GATE_READY;
    assert_true(severs(k, max_lag_us + 1));
}

TEST_ON(a_node_that_no_leader_reaches_is_not_heard_though_its_beats_arrive, struct core *k)
{
    static struct node n = { .config.self = NODE_A, .ports = { .now_us = zero, .wall_ms = zero } };
    uint8_t beat[14] = { 1 }; /* byte 0 is the version; byte 10 says whether it knows a leader */
    int slot = state_member_slot(&k->state, NODE_B);

    n.state = &k->state;
    leader_init(&n.leader, NODE_A, 250, 50);
    leader_begin(&n.leader, 1, false, 0);
    node_hear_beat(&n, NODE_B, beat, sizeof beat);
    assert_int_equal(n.leader.heard_us[slot], LEADER_NOT_YET);
    beat[10] = 1;
    node_hear_beat(&n, NODE_B, beat, sizeof beat);
    assert_int_not_equal(n.leader.heard_us[slot], LEADER_NOT_YET);
}

TEST_ON(a_node_that_was_joined_with_a_wrong_generation_stops_nobody, struct core *k)
{
    static struct node n = { .ports = { .wake = wake, .now_us = zero }, .acts_from = 1 };
    struct member *c = &k->state.members[state_member_slot(&k->state, NODE_C)];

    n.state = &k->state;
    c->joining = true;
    node_superseded(&n, NODE_C);
    assert_true(node_acts(&n));
    c->joining = false;
    node_superseded(&n, NODE_C);
    assert_false(node_acts(&n));
    n.changed = false; /* only the steps get their turn: this node has no lease to follow */
    node_turn(&n);
    assert_true(n.runner.halted);
}

static void install(struct node *n, const struct state *s)
{
    static uint8_t bytes[SNAPSHOT_MAX_BYTES];
    size_t length;

    assert_int_equal(snapshot_encode(s, bytes, sizeof bytes, &length), STATUS_OK);
    assert_int_equal(node_fsm(n).restore(n, s->applied_index, 1, bytes, length), STATUS_OK);
}

/* The node was cut off for so long that another service has got the place of the one that it knew. */
TEST_ON(a_service_inherits_nothing_from_the_one_that_had_its_place, struct core *k)
{
    static struct node n = { .ports.wake = wake };

    install(&n, &k->state);
    n.services[APP].held_epoch = 7;
    n.services[APP].rejoin = REJOIN_LOOKS;
    n.holder.services[APP].samples[0].token = 9;
    k->state.config_version++;
    install(&n, &k->state);
    assert_int_equal(n.services[APP].held_epoch, 7); /* it is still the same service */

    text_set(core_app(k)->config.name, NAME_MAX_BYTES, "other");
    k->state.config_version++;
    install(&n, &k->state);
    assert_int_equal(n.services[APP].held_epoch, 0);
    assert_int_equal(n.holder.services[APP].samples[0].token, 0);
    node_server_is_old(&n, APP, true, 0); /* late answers */
    node_server_rejoined(&n, APP, false);
    assert_int_equal(node_rejoin_obstacle(&n, APP, OBSTACLE_SILENT), OBSTACLE_SILENT);
    free(n.state);
}

TEST_ON(after_a_snapshot_a_server_must_be_found_at_its_address_anew, struct core *k)
{
    static struct node n = { .config.self = NODE_A, .ports.wake = wake };
    struct identity *id = &n.holder.services[APP].identity;

    core_app(k)->primary = SITE_NONE;
    install(&n, &k->state);
    id->match = IDENTITY_SAME;
    k->state.config_version++; /* of another service */
    install(&n, &k->state);
    assert_int_equal(id->match, IDENTITY_SAME);
    core_app(k)->config_version = ++k->state.config_version;
    install(&n, &k->state);
    assert_int_equal(id->match, IDENTITY_UNKNOWN);
    free(n.state);
}

static int64_t one_us(void *ctx)
{
    (void)ctx;
    return 1;
}

TEST_ON(a_late_answer_does_not_make_the_node_say_serving_for_longer, struct core *k)
{
    static struct node n = { .ports.now_us = one_us, .holder.services[APP] = { .opened_us = -5, .hold_ms = 7 } };

    n.state = &k->state;
    node_promise_note(&n, APP);
    assert_int_equal(node_serving_seen(&n, APP).opened_us, -5);
    assert_int_equal(node_serving_seen(&n, APP).hold_ms, 7);
}

static bool may_end_shutdown;

static void count_starts(void *count, service_id service, bool primary, bool own_shutdown)
{
    (void)service;
    may_end_shutdown = own_shutdown;
    *(unsigned *)count += primary;
}

TEST_ON(a_server_that_has_crashed_three_times_starts_at_once_when_its_switchover_is_undone, struct core *k)
{
    static struct node n = { .config = { .self = NODE_A, .site = "site-a" }, .services[APP].restart_us = 2 };
    unsigned count = 0;

    n.state = &k->state;
    n.ports = (struct node_ports){ .ctx = &count, .now_us = one_us, .restart = count_starts };
    node_server_silent(&n, APP);
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0) && core_prepare(k), k);
    node_server_silent(&n, APP);
    assert_int_equal(count, 0);
    core_operation(k)->state = OPERATION_ABORTED;
    node_server_silent(&n, APP);
    assert_int_equal(count, 1);
}

static int64_t wall_now_ms;

static int64_t wall_now(void *ctx)
{
    (void)ctx;
    return wall_now_ms;
}

TEST_ON(a_server_that_a_switchover_has_stopped_comes_back_even_in_a_pause_and_has_not_crashed, struct core *k)
{
    static struct node n = { .config = { .self = NODE_A, .site = "site-a" } };
    unsigned count = 0;

    n.state = &k->state;
    n.ports = (struct node_ports){
        .ctx = &count, .now_us = one_us, .wall_ms = wall_now, .restart = count_starts, .wake = wake
    };
    assert_accepted(core_start(k, OPERATION_SWITCHOVER, B, 0) && core_prepare(k), k);
    assert_accepted(core_assign(k, STEP_FENCE, A) && core_abort(k), k);
    core_app(k)->paused = true;
    wall_now_ms = k->state.now_ms;
    node_server_silent(&n, APP);
    node_server_started(&n, APP);
    assert_int_equal(count, 1);
    assert_true(may_end_shutdown);
    assert_int_equal(n.services[APP].restart_count, 0);
    wall_now_ms += SERVER_RETURNS_MS;
    node_server_silent(&n, APP);
    assert_int_equal(count, 1);
}

static void count_refusals(void *count, enum log_level level, const char *line)
{
    (void)level;
    *(unsigned *)count += strstr(line, "event=recovery_refused") != NULL;
}

TEST_ON(a_recovery_at_a_node_that_was_removed_is_refused_once, struct core *k)
{
    static struct node n = { .config = { .self = NODE_C, .recovery = { .generation = 2, .node = NODE_C } },
                             .leader.leading = true,
                             .ports.wake = wake };
    unsigned count = 0;

    core_command(k, COMMAND_MEMBER_REMOVE)->member_remove.node = NODE_C;
    assert_accepted(core_apply(k), k);
    n.state = &k->state;
    log_set_sink(count_refusals, &count);
    for (unsigned i = 0; i < 2; i++) {
        node_drive(&n);
        node_submit_waiting(&n);
    }
    log_set_sink(NULL, NULL);
    assert_int_equal(count, 1);
}

TEST_ON(a_server_that_the_fence_stops_is_started_again_only_after_an_abort, struct core *k)
{
    static struct node n = { .config = { .self = NODE_A, .site = "site-a" } };
    unsigned count = 0;

    n.state = &k->state;
    n.ports = (struct node_ports){ .ctx = &count, .now_us = one_us, .restart = count_starts };
    core_app(k)->config.accept_vm_pause = false;
    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    core_begin_failover(k);
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    k->state.services[APP + 1] = *core_app(k);
    k->state.services[APP + 1].lease.state = LEASE_LIVE;
    k->state.service_end = APP + 2;
    node_server_silent(&n, APP);
    assert_int_equal(count, 0);
    core_operation(k)->state = OPERATION_ABORTED;
    node_server_silent(&n, APP);
    assert_int_equal(count, 1);
}

TEST_ON(a_further_standby_tells_its_position_once_the_log_knows_that_it_is_not_ready, struct core *k)
{
    core_add_c(k);
    core_lose_a(k);
    assert_accepted(core_start(k, OPERATION_FAILOVER, C, 0), k);
    assert_false(severs(k, INT64_MAX));
    assert_accepted(core_ready(k, B, false), k);
    assert_true(severs(k, INT64_MAX));
}

TEST_ON(the_runner_is_cut_off_after_three_election_timeouts_without_a_leader, struct core *k)
{
    static struct node n = { .ports.now_us = one_hour_us };

    n.state = &k->state;
    n.leader_known_us = one_hour_us(NULL) - 3 * (int64_t)k->state.election_ms * 1000;
    node_turn(&n);
    assert_false(n.runner.cut_off);
    n.leader_known_us--;
    node_turn(&n);
    assert_true(n.runner.cut_off);
    assert_false(n.runner.given_up);
    n.leader_known_us = one_hour_us(NULL) - 15001000;
    node_turn(&n);
    assert_true(n.runner.given_up);
}

TEST_ON(a_node_that_stood_still_or_is_cut_off_was_away, struct core *k)
{
    static struct node n = { .ports.now_us = one_hour_us, .acts_from = 1 };

    n.state = &k->state;
    n.leader_known_us = n.absence.turn_us = one_hour_us(NULL);
    node_turn(&n);
    assert_false(n.runner.was_away);
    n.absence.turn_us -= 1000001;
    assert_true(node_was_away(&n)); /* before any turn */
    node_turn(&n);
    node_turn(&n);
    assert_true(n.runner.was_away);
    n.absence.back_from = k->state.applied_index;
    assert_false(node_was_away(&n));
    n.leader_known_us = 0;
    node_turn(&n);
    assert_true(n.runner.was_away);
}

TEST_ON(a_node_that_has_just_woken_starts_no_server_but_does_not_wait_long_for_a_leader, struct core *k)
{
    static struct node n = { .config = { .self = NODE_A, .site = "site-a" } };
    unsigned count = 0;

    n.state = &k->state;
    n.ports = (struct node_ports){ .ctx = &count, .now_us = one_hour_us, .restart = count_starts };
    node_server_silent(&n, APP);
    node_turn(&n);
    node_server_silent(&n, APP);
    assert_int_equal(count, 0);
    n.absence.wakes_until_us -= 5000000;
    node_server_silent(&n, APP);
    assert_int_equal(count, 1);
}
