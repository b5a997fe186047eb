/* The lease on its holder's side: only an answer of the log to a transmission that is open opens the guard, counted from its own sample. */
#include "holder_fixture.h"

AROUND_EACH_TEST(holder_setup, core_teardown);

TEST_ON(a_renewal_is_sampled_sent_and_opens_the_guard, struct core *k)
{
    uint64_t token = holder_transmit(k);
    const struct effect *sent = holder_last(SUBMITTED);

    assert_int_equal(sent->command, COMMAND_RENEW);
    assert_int_equal(sent->token, token);
    assert_int_equal(sent->renew.epoch, holder_epoch(k));
    assert_int_equal(sent->renew.node, NODE_A);
    assert_int_equal(sent->renew.ttl_ms, 2000);
    assert_true(sent->renew.enforcement.enforcing);
    assert_int_equal(sent->renew.enforcement.instance, INSTANCE);
    assert_int_equal(sent->renew.enforcement.known_index, k->state.applied_index);
    assert_int_equal(holder_count(SILENT), 0);
    assert_int_equal(holder_count(OPENED), 0); /* not before the log has answered */
    holder_on_outcome(&holder, APP, token, HOLDER_ACCEPTED, holder_epoch(k));
    assert_int_equal(holder_count(OPENED), 1);
    assert_int_equal(holder_last(OPENED)->instance, INSTANCE);
    assert_int_equal(holder_last(OPENED)->epoch, holder_epoch(k));
    assert_int_equal(holder_last(OPENED)->t0_us, 900); /* the server's own clock, before anything was sent */
    assert_int_equal(holder_last(OPENED)->hold_ms, 1800);
}

TEST_ON(a_refused_renewal_opens_nothing, struct core *k)
{
    holder_on_outcome(&holder, APP, holder_transmit(k), HOLDER_REFUSED, holder_epoch(k));
    holder_on_outcome(&holder, APP, 0, HOLDER_ACCEPTED, holder_epoch(k)); /* the token of its slot, now free */
    assert_int_equal(holder_count(OPENED), 0);
}

TEST_ON(an_answer_with_an_unknown_token_opens_nothing, struct core *k)
{
    uint64_t token = holder_transmit(k);

    holder_on_outcome(&holder, APP, token + 1, HOLDER_ACCEPTED, holder_epoch(k));
    holder_on_outcome(&holder, APP, 0, HOLDER_ACCEPTED, holder_epoch(k));
    holder_on_outcome(&holder, APP + 1, token, HOLDER_ACCEPTED, holder_epoch(k));
    assert_int_equal(holder_count(OPENED), 0);
}

TEST_ON(a_duplicate_of_an_answer_opens_nothing, struct core *k)
{
    uint64_t token = holder_transmit(k);

    holder_on_outcome(&holder, APP, token, HOLDER_ACCEPTED, holder_epoch(k));
    holder_on_outcome(&holder, APP, token, HOLDER_ACCEPTED, holder_epoch(k));
    assert_int_equal(holder_count(OPENED), 1);
}

TEST_ON(an_answer_to_an_earlier_life_opens_nothing, struct core *k)
{
    uint64_t token = holder_transmit(k);

    holder_begin(NODE_A);
    holder_on_outcome(&holder, APP, token, HOLDER_ACCEPTED, holder_epoch(k));
    assert_int_equal(holder_count(OPENED), 0);
}

TEST_ON(an_answer_of_another_epoch_opens_nothing, struct core *k)
{
    holder_on_outcome(&holder, APP, holder_transmit(k), HOLDER_ACCEPTED, holder_epoch(k) + 1);
    assert_int_equal(holder_count(OPENED), 0);
}

TEST_ON(an_answer_before_the_submission_opens_nothing, struct core *k)
{
    holder_tick(&holder, &k->state, now_us);
    holder_on_outcome(&holder, APP, holder_last(ASKED)->token, HOLDER_ACCEPTED, holder_epoch(k));
    assert_int_equal(holder_count(OPENED), 0);
    holder_on_guard(&holder, &k->state, APP, holder_last(ASKED)->token, &guard); /* and ends nothing */
    assert_int_equal(holder_count(SUBMITTED), 1);
}

TEST_ON(what_is_opened_is_what_was_sent_whatever_is_configured_since, struct core *k)
{
    uint64_t token = holder_transmit(k);

    core_app(k)->config.timing.ttl_ms = 30000;
    holder_on_outcome(&holder, APP, token, HOLDER_ACCEPTED, holder_epoch(k));
    assert_int_equal(holder_last(OPENED)->hold_ms, 1800);
}

TEST_ON(a_guard_that_does_not_answer_is_not_renewed, struct core *k)
{
    uint64_t token;

    holder_tick(&holder, &k->state, now_us);
    token = holder_last(ASKED)->token;
    holder_on_guard(&holder, &k->state, APP, token, NULL);
    assert_int_equal(holder_count(SILENT), 1);               /* it may be gone, and start again */
    holder_on_guard(&holder, &k->state, APP, token, &guard); /* that transmission is over */
    assert_int_equal(holder_count(SUBMITTED), 0);
    guard.instance = 0;
    (void)holder_transmit(k);
    assert_int_equal(holder_count(SUBMITTED), 0);
}

TEST_ON(a_second_answer_of_the_guard_is_not_sent, struct core *k)
{
    uint64_t token = holder_transmit(k);

    guard.now_us = 99999;
    holder_on_guard(&holder, &k->state, APP, token, &guard);
    holder_on_guard(&holder, &k->state, APP, token + 7, &guard);
    assert_int_equal(holder_count(SUBMITTED), 1);
    holder_on_outcome(&holder, APP, token, HOLDER_ACCEPTED, holder_epoch(k));
    assert_int_equal(holder_last(OPENED)->t0_us, 900);
}

TEST_ON(an_older_transmission_than_the_ring_holds_is_forgotten, struct core *k)
{
    uint64_t first = holder_transmit(k);

    for (unsigned i = 0; i < HOLDER_SAMPLES_MAX; i++)
        (void)holder_transmit(k);
    holder_on_outcome(&holder, APP, first, HOLDER_ACCEPTED, holder_epoch(k));
    assert_int_equal(holder_count(OPENED), 0);
}

TEST_ON(an_answer_that_takes_longer_than_the_ring_opens_the_guard_under_a_long_ttl, struct core *k)
{
    uint64_t first;
    int64_t first_us;

    core_app(k)->config.timing.ttl_ms = 300000;
    first = holder_transmit(k);
    first_us = now_us;
    for (unsigned i = 0; i < 2 * HOLDER_SAMPLES_MAX; i++)
        (void)holder_transmit(k);
    holder_on_outcome(&holder, APP, first, HOLDER_ACCEPTED, holder_epoch(k));
    assert_int_equal(holder_count(OPENED), 1);
    assert_int_equal(holder.services[APP].opened_us, first_us);
}

TEST_ON(an_overtaken_answer_does_not_move_the_deadline_back, struct core *k)
{
    uint64_t first = holder_transmit(k), second = holder_transmit(k);

    holder_on_outcome(&holder, APP, second, HOLDER_ACCEPTED, holder_epoch(k));
    holder_on_outcome(&holder, APP, first, HOLDER_ACCEPTED, holder_epoch(k));
    assert_int_equal(holder.services[APP].opened_us, now_us);
}

TEST_ON(the_token_of_a_free_slot_is_never_given, struct core *k)
{
    holder.last_token = UINT64_MAX;
    assert_int_not_equal(holder_transmit(k), 0);
}

/* --- when --- */

TEST_ON(renewals_are_sent_each_interval_and_no_more_often, struct core *k)
{
    holder_tick(&holder, &k->state, now_us);
    assert_int_equal(holder.services[APP].due_us, now_us + 300000);
    holder_on_guard(&holder, &k->state, APP, holder_last(ASKED)->token, &guard);
    holder_tick(&holder, &k->state, now_us + 299999);
    assert_int_equal(holder_count(ASKED), 1);
    holder_tick(&holder, &k->state, now_us + 300000);
    assert_int_equal(holder_count(ASKED), 2);
}

TEST_ON(a_shorter_interval_counts_at_once, struct core *k)
{
    core_app(k)->config.timing.renew_ms = 3000;
    holder_tick(&holder, &k->state, now_us);
    core_app(k)->config.timing.renew_ms = 300;
    holder_tick(&holder, &k->state, now_us + 1);
    assert_int_equal(holder_count(ASKED), 2);
}

TEST_ON(a_longer_interval_counts_once_the_guard_was_opened_for_the_longer_ttl, struct core *k)
{
    struct timing *timing = &core_app(k)->config.timing;
    const struct holder_service *hs = &holder.services[APP];

    holder_on_outcome(&holder, APP, holder_transmit(k), HOLDER_ACCEPTED, holder_epoch(k));
    timing->ttl_ms = 30000;
    timing->renew_ms = 3000;
    now_us = hs->due_us;
    holder_tick(&holder, &k->state, now_us);
    assert_int_equal(hs->due_us, now_us + 300000);
    assert_int_equal(hs->hold_ms, 1800);
    holder_on_guard(&holder, &k->state, APP, holder_last(ASKED)->token, &guard);
    holder_on_outcome(&holder, APP, holder_last(ASKED)->token, HOLDER_ACCEPTED, holder_epoch(k));
    now_us = hs->due_us;
    holder_tick(&holder, &k->state, now_us);
    assert_int_equal(hs->due_us, now_us + 3000000);
    assert_int_equal(hs->hold_ms, 29800);
}

TEST_ON(a_new_epoch_is_renewed_at_once_and_again_after_the_promotion, struct core *k)
{
    holder_begin(NODE_B);
    holder_tick(&holder, &k->state, now_us);
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    holder_tick(&holder, &k->state, now_us);
    assert_int_equal(holder_count(ASKED), 2);
    assert_accepted(core_step(k, STEP_PROMOTE, B), k);
    holder_tick(&holder, &k->state, now_us);
    holder_tick(&holder, &k->state, now_us);
    assert_int_equal(holder_count(ASKED), 3);
}

TEST_ON(only_the_executor_with_a_server_here_acts, struct core *k)
{
    holder_set_local(&holder, APP, false);
    holder_tick(&holder, &k->state, now_us);
    holder_begin(NODE_C); /* no database there */
    holder_tick(&holder, &k->state, now_us);
    holder_begin(99); /* no member */
    holder_tick(&holder, &k->state, now_us);
    holder_begin(NODE_A);
    core_app(k)->views[A].executor = 15;
    holder_tick(&holder, &k->state, now_us);
    assert_int_equal(holder_count(ASKED), 0);
}

TEST_ON(nothing_is_done_before_an_entry_of_this_life, struct core *k)
{
    holder_act_from(&holder, 0); /* it has started from a snapshot, and has written nothing yet */
    holder_tick(&holder, &k->state, now_us);
    holder_act_from(&holder,
                    k->state.applied_index + 1); /* written, not applied: the state is older than what it did before */
    holder_tick(&holder, &k->state, now_us);
    assert_int_equal(effect_count, 0);
    assert_accepted(core_heard(k, NODE_A, true), k);
    holder_tick(&holder, &k->state, now_us);
    assert_int_equal(holder_count(ASKED), 1);
}

TEST_ON(an_answer_of_the_guard_before_an_entry_of_this_life_is_dropped, struct core *k)
{
    holder_tick(&holder, &k->state, now_us);
    holder_act_from(&holder, k->state.applied_index + 1);
    holder_on_guard(&holder, &k->state, APP, holder_last(ASKED)->token, &guard);
    assert_int_equal(effect_count, 1);
}

TEST_ON(a_lease_that_was_lost_meanwhile_is_not_renewed, struct core *k)
{
    holder_tick(&holder, &k->state, now_us);
    core_ready_to_promote(k);
    assert_accepted(core_promote(k, B), k);
    holder_on_guard(&holder, &k->state, APP, holder_last(ASKED)->token, &guard);
    (void)holder_transmit(k);
    assert_int_equal(holder_count(SUBMITTED), 0); /* another site is primary */
    assert_int_equal(holder_count(BYPASSED), 0);
}

TEST_ON(an_answer_of_the_guard_to_a_removed_service_is_dropped, struct core *k)
{
    holder_tick(&holder, &k->state, now_us);
    core_app(k)->present = false;
    holder_on_guard(&holder, &k->state, APP, holder_last(ASKED)->token, &guard);
    assert_int_equal(effect_count, 1);
}

TEST_ON(a_node_that_is_no_longer_the_executor_starts_no_server, struct core *k)
{
    holder_tick(&holder, &k->state, now_us);
    k->state.members[4] = (struct member){ .id = 15, .site = A, .heard = true };
    assert_accepted(core_expire(k), k);
    assert_accepted(core_executor(k, A, 15), k);
    holder_on_guard(&holder, &k->state, APP, holder_last(ASKED)->token, NULL);
    assert_int_equal(holder_count(SILENT), 0);
}

/* The holder was removed by force, and its server may be open still. */
TEST_ON(a_new_executor_leaves_the_live_lease_of_another_node_alone, struct core *k)
{
    struct service_config config = core_app(k)->config;

    k->state.members[4] = (struct member){ .id = 15, .site = A, .heard = true };
    core_command(k, COMMAND_MEMBER_REMOVE)->member_remove =
        (struct command_member_change){ .node = NODE_A, .overrides = 1u << GATE_LEASE };
    assert_accepted(core_apply(k), k);
    assert_accepted(core_configure(k, &config), k); /* names the site's other node */
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    holder_begin(15);
    (void)holder_transmit(k);
    assert_int_equal(holder_count(SUBMITTED) + holder_count(BYPASSED), 0);
}

TEST_ON(a_drill_that_treats_the_site_as_lost_ends_its_renewals, struct core *k)
{
    core_command(k, COMMAND_DRILL_START)->drill_start =
        (struct command_drill_start){ .service = APP, .mode = DRILL_LOSS, .from = A, .to = B };
    assert_accepted(core_apply(k), k);
    (void)holder_transmit(k);
    assert_int_equal(holder_count(SUBMITTED), 0);
}

/* --- asking for a grant --- */

TEST_ON(the_primarys_node_asks_again_after_an_expiry, struct core *k)
{
    uint64_t token;

    assert_accepted(core_expire(k), k);
    token = holder_transmit(k);
    assert_int_equal(holder_last(SUBMITTED)->command, COMMAND_GRANT);
    assert_int_equal(holder_last(SUBMITTED)->grant.last_epoch, holder_epoch(k));
    assert_int_equal(holder_last(SUBMITTED)->grant.site, A);
    holder_tick(&holder, &k->state, now_us);
    assert_int_equal(holder.services[APP].due_us, now_us + 300000); /* as often as it would renew */
    holder_on_outcome(&holder, APP, token, HOLDER_ACCEPTED, holder_epoch(k) + 1);
    holder_on_outcome(&holder, APP, holder_transmit(k), HOLDER_ACCEPTED, 0);
    assert_int_equal(holder_count(OPENED), 0); /* a grant opens nothing: its first renewal does */
}

TEST_ON(a_server_in_recovery_asks_for_nothing, struct core *k)
{
    assert_accepted(core_expire(k), k);
    guard.in_recovery = true;
    (void)holder_transmit(k);
    assert_int_equal(holder_count(SUBMITTED), 0);
}

TEST_ON(a_server_in_recovery_keeps_the_lease_that_it_was_given, struct core *k)
{
    guard.in_recovery = true; /* promoted by the log, and not yet by PostgreSQL */
    (void)holder_transmit(k);
    assert_int_equal(holder_last(SUBMITTED)->command, COMMAND_RENEW);
}

TEST_ON(nothing_is_asked_while_an_operation_ends_the_epoch, struct core *k)
{
    core_begin_failover(k);
    (void)holder_transmit(k);
    assert_int_equal(holder_count(SUBMITTED), 0);
    assert_accepted(core_abort(k), k);
    (void)holder_transmit(k);
    assert_int_equal(holder_last(SUBMITTED)->command, COMMAND_GRANT);
}

/* --- what is enforced --- */

TEST_ON(a_sample_from_before_a_switch_is_dropped, struct core *k)
{
    holder_tick(&holder, &k->state, now_us);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_set(k, SERVICE_RESUME), k);
    holder_on_guard(&holder, &k->state, APP, holder_last(ASKED)->token, &guard);
    assert_int_equal(holder_count(SUBMITTED), 0);
}

TEST_ON(first_the_entry_then_the_bypass, struct core *k)
{
    (void)holder_transmit(k);
    assert_int_equal(holder_count(BYPASSED), 0);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    (void)holder_transmit(k);
    holder_hears_the_log(k);
    assert_true(holder_last(BYPASSED)->on);
    assert_int_equal(holder_last(BYPASSED)->epoch, holder_epoch(k));
    assert_int_equal(holder_last(BYPASSED)->instance, INSTANCE);
    guard.bypass = true;
    guard.enforcing = false;
    (void)holder_transmit(k);
    assert_int_equal(holder_count(BYPASSED), 1); /* it is so */
}

TEST_ON(first_the_end_of_the_bypass_then_a_report_of_it, struct core *k)
{
    guard.bypass = true; /* from before, and the service is armed */
    (void)holder_transmit(k);
    assert_false(holder_last(BYPASSED)->on);
    assert_false(holder_last(SUBMITTED)->renew.enforcement.enforcing);
    guard.bypass = false;
    (void)holder_transmit(k);
    assert_true(holder_last(SUBMITTED)->renew.enforcement.enforcing);
    assert_int_equal(holder_count(BYPASSED), 1);
}

TEST_ON(the_bypass_is_followed_without_a_lease_too, struct core *k)
{
    assert_accepted(core_expire(k), k);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    (void)holder_transmit(k);
    holder_hears_the_log(k);
    assert_true(holder_last(BYPASSED)->on);
}

TEST_ON(a_guard_in_bypass_never_counts_as_enforcing, struct core *k)
{
    guard.bypass = true;
    guard.enforcing = true;
    (void)holder_transmit(k);
    assert_false(holder_last(SUBMITTED)->renew.enforcement.enforcing);
}

/* What its node says of a standby, before anybody relies on it. */
TEST_ON(a_standby_that_could_not_take_over_is_told, struct core *k)
{
    holder_begin(NODE_B);
    assert_int_equal(holder_obstacle(&holder, APP), OBSTACLE_UNKNOWN);
    guard.holding = (struct holding){ .system = 7, .timeline = 1, .in_recovery = true, .lsn = 1 };
    guard.in_recovery = true;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_NONE);
    assert_int_equal(holder_answered(k, NULL), OBSTACLE_NONE); /* a moment's stall */
    assert_int_equal(holder_answered(k, NULL), OBSTACLE_SILENT);
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_NONE);
    guard.holding.system = 8;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_DATABASE);
    guard.holding.system = 7;
    guard.bypass = true;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_OPEN);
    guard.bypass = false;
    guard.obstacle = OBSTACLE_TARGET;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_TARGET);
    guard.obstacle = OBSTACLE_NONE;
    guard.login = OBSTACLE_LOGIN;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_LOGIN);
    core_app(k)->primary = B; /* the lease needs no login */
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_NONE);
    holder_set_local(&holder, APP, false);
    assert_int_equal(holder_obstacle(&holder, APP), OBSTACLE_NO_SOCKET);
}

/* An older copy at the primary's site is not led by, and an old primary elsewhere may hold what nobody else has. */
TEST_ON(only_the_primarys_own_server_must_hold_everything, struct core *k)
{
    guard.holding = (struct holding){ .system = 7, .timeline = 1, .lsn = 1 };
    guard.instance = INSTANCE + 1;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_LACKS);
    /* It has crashed, and replays: nobody shall put a copy in its place. */
    guard.in_recovery = guard.holding.in_recovery = true;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_NONE);
    guard.in_recovery = guard.holding.in_recovery = false;
    holder_begin(NODE_B);
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_NONE);
}

TEST_ON(a_pause_allows_an_open_guard_and_an_older_copy_at_the_primary, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    guard.holding = (struct holding){ .system = 7, .timeline = 1, .lsn = 1 };
    guard.instance = INSTANCE + 1;
    guard.bypass = true;
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_NONE);
}

TEST_ON(a_primary_that_was_promoted_by_hand_holds_what_it_had_replayed, struct core *k)
{
    guard.holding = (struct holding){ .system = 7, .timeline = 2, .lsn = 900 };
    guard.instance++;
    assert_accepted(core_expire(k), k);
    core_app(k)->mark = (struct mark){ .system = 7, .timeline = 1, .lsn = 500, .instance = INSTANCE };
    for (uint64_t replayed = 499; replayed <= 500; replayed++) {
        guard.replayed = (struct holding){ .system = 7, .timeline = 1, .lsn = replayed };
        assert_int_equal(holder_answered(k, &guard), replayed == 500 ? OBSTACLE_NONE : OBSTACLE_LACKS);
    }
    assert_int_equal(holder_last(SUBMITTED)->grant.enforcement.holding.lsn, 500);
    assert_true(holder_last(SUBMITTED)->grant.enforcement.holding.in_recovery);
    guard.replayed = guard.holding; /* it was restarted after the promotion, and may be any copy */
    assert_int_equal(holder_answered(k, &guard), OBSTACLE_LACKS);
}

/* Another server answers at the guard's socket: it is neither renewed nor opened. */
TEST_ON(a_guard_of_another_server_is_not_renewed, struct core *k)
{
    const struct holder_guard elsewhere = { .obstacle = OBSTACLE_ELSEWHERE };

    assert_int_equal(holder_answered(k, &elsewhere), OBSTACLE_ELSEWHERE);
    assert_null(holder_last(SUBMITTED));
}

TEST_ON(a_site_that_is_not_the_primary_has_no_bypass, struct core *k)
{
    holder_begin(NODE_B);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    (void)holder_transmit(k);
    assert_int_equal(holder_count(BYPASSED), 0);
    guard.bypass = true; /* left from when it was one */
    (void)holder_transmit(k);
    assert_false(holder_last(BYPASSED)->on);
    assert_int_equal(holder_count(SUBMITTED), 0);
}

TEST_ON(the_end_of_the_primarys_lease_opens_no_other_site, struct core *k)
{
    holder_begin(NODE_B);
    assert_accepted(core_expire(k), k);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    (void)holder_transmit(k);
    assert_int_equal(holder_count(SUBMITTED) + holder_count(BYPASSED), 0);
}

/* --- the partner --- */

static void replicate(struct core *k, enum replication replication)
{
    struct service_config config = core_app(k)->config;

    config.replication = replication;
    assert_accepted(core_configure(k, &config), k);
}

/* The guard is sent the order in force, and obeys it from then on. */
static void assert_ordered(struct core *k, site_id partner, bool required)
{
    effect_count = 0;
    (void)holder_transmit(k);
    assert_int_equal(holder_count(ORDERED), 1);
    assert_int_equal(holder_last(ORDERED)->order, core_app(k)->partner.order);
    assert_int_equal(holder_last(ORDERED)->partner, partner);
    assert_int_equal(holder_last(ORDERED)->on, required);
    guard.partner = (struct partner_report){ core_app(k)->partner.order, required, 0 };
    (void)holder_transmit(k);
    assert_int_equal(holder_count(ORDERED), 1);
}

TEST_ON(the_guard_is_sent_each_order_until_it_obeys, struct core *k)
{
    (void)holder_transmit(k);
    assert_int_equal(holder_count(ORDERED), 0); /* it never had a partner */
    replicate(k, REPLICATION_DEGRADABLE);
    assert_ordered(k, B, false);
    replicate(k, REPLICATION_SYNC); /* under the same order */
    assert_ordered(k, B, true);
    replicate(k, REPLICATION_ASYNC);
    assert_ordered(k, SITE_NONE, false);
    core_app(k)->partner = (struct partner){ .order = 9, .site = B, .in_sync = true }; /* until the next renewal */
    guard.partner = (struct partner_report){ 0 };
    assert_ordered(k, B, true);
}

TEST_ON(a_guard_that_does_not_wait_for_the_partner_gets_no_renewal_or_promise, struct core *k)
{
    replicate(k, REPLICATION_SYNC);
    (void)holder_transmit(k);
    (void)holder_transmit(k);
    assert_int_equal(holder_count(SUBMITTED) + holder_count(PROMISE), 0);
    guard.partner = (struct partner_report){ core_app(k)->partner.order, true, 0 };
    (void)holder_transmit(k);
    assert_int_equal(holder_count(SUBMITTED), 1);
}

TEST_ON(a_guard_that_is_sent_an_order_is_asked_again_at_once_but_only_once, struct core *k)
{
    replicate(k, REPLICATION_SYNC);
    (void)holder_transmit(k);
    holder_tick(&holder, &k->state, now_us);
    assert_int_equal(holder_count(ASKED), 2);
    holder_on_guard(&holder, &k->state, APP, holder_last(ASKED)->token, &guard);
    holder_tick(&holder, &k->state, now_us);
    assert_int_equal(holder_count(ASKED), 2);
}

TEST_ON(only_the_primarys_guard_is_sent_an_order, struct core *k)
{
    replicate(k, REPLICATION_SYNC);
    holder_begin(NODE_B);
    (void)holder_transmit(k);
    assert_int_equal(holder_count(ORDERED), 0);
}

/* --- an old primary --- */

TEST_ON(an_old_primary_is_told_that_another_site_is_the_primary, struct core *k)
{
    holder_begin(NODE_B); /* its server is out of recovery, and the log says that site A is the primary */
    (void)holder_transmit(k);
    assert_int_equal(holder_last(CLOSED)->epoch, holder_epoch(k));
    guard.closed_epoch = holder_epoch(k);
    (void)holder_transmit(k);
    assert_int_equal(holder_count(CLOSED), 1); /* it knows */
}

TEST_ON(the_primary_and_a_standby_are_never_closed, struct core *k)
{
    (void)holder_transmit(k);
    assert_accepted(core_expire(k), k); /* the lease was only late */
    (void)holder_transmit(k);
    holder_begin(NODE_B);
    guard.in_recovery = true;
    (void)holder_transmit(k);
    assert_int_equal(holder_count(CLOSED), 0);
}

TEST_ON(nobody_is_closed_while_the_service_is_not_enforced, struct core *k)
{
    holder_begin(NODE_B);
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    (void)holder_transmit(k);
    assert_int_equal(holder_count(CLOSED), 0);
}
