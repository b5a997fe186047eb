/* A restarted primary may pass the mark and still lack writes that its partner holds. */
#include "holder_fixture.h"

#define REPLAYED_LSN 0x9000

AROUND_EACH_TEST(holder_setup, core_teardown);

static void restart_with(struct core *k, uint64_t end_lsn)
{
    core_app(k)->mark = (struct mark){ .system = 7, .timeline = 1, .lsn = 0x1000, .instance = INSTANCE };
    core_app(k)->partner = (struct partner){ .order = 1, .site = B, .in_sync = true };
    holder.services[APP].partner.replayed_lsn = REPLAYED_LSN;
    guard.instance++;
    guard.partner = (struct partner_report){ .order = 1, .required = true };
    guard.holding = (struct holding){ .system = 7, .timeline = 1, .lsn = 0x2000 };
    guard.end_lsn = end_lsn;
}

static bool renews(struct core *k, enum obstacle expected)
{
    effect_count = 0;
    assert_int_equal(holder_answered(k, &guard), expected);
    return holder_count(SUBMITTED) == 1;
}

TEST_ON(a_server_behind_its_partner_stays_closed_whatever_it_writes_later, struct core *k)
{
    restart_with(k, REPLAYED_LSN - 8);
    assert_false(renews(k, OBSTACLE_LACKS));
    guard.end_lsn = 2 * REPLAYED_LSN;
    assert_false(renews(k, OBSTACLE_LACKS));
    restart_with(k, REPLAYED_LSN);
    assert_true(renews(k, OBSTACLE_NONE));
}

TEST_ON(wal_of_refused_clients_does_not_hide_what_was_streamed, struct core *k)
{
    restart_with(k, 2 * REPLAYED_LSN);
    holder.services[APP].partner.streamed_lsn = guard.holding.lsn + 160; /* a shutdown checkpoint, and a page header */
    assert_true(renews(k, OBSTACLE_NONE));
    holder.services[APP].partner.streamed_lsn = REPLAYED_LSN;
    assert_false(renews(k, OBSTACLE_LACKS));
}

TEST_ON(a_server_that_was_opened_may_stream_before_this_node_applies_the_renewal, struct core *k)
{
    restart_with(k, REPLAYED_LSN);
    holder_on_outcome(&holder, APP, holder_transmit(k), HOLDER_ACCEPTED, holder_epoch(k));
    holder.services[APP].partner.streamed_lsn = REPLAYED_LSN;
    assert_true(renews(k, OBSTACLE_NONE));
}

TEST_ON(a_pause_accepts_the_loss, struct core *k)
{
    restart_with(k, REPLAYED_LSN - 8);
    assert_false(renews(k, OBSTACLE_LACKS));
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_true(renews(k, OBSTACLE_NONE));
}

TEST_ON(a_server_that_still_replays_is_waited_for_and_not_blamed, struct core *k)
{
    restart_with(k, REPLAYED_LSN - 8);
    guard.in_recovery = guard.holding.in_recovery = true;
    assert_false(renews(k, OBSTACLE_NONE));
    guard.end_lsn = REPLAYED_LSN;
    assert_true(renews(k, OBSTACLE_NONE));
}

TEST_ON(only_a_new_life_waits_for_the_first_read_of_the_partner, struct core *k)
{
    restart_with(k, REPLAYED_LSN);
    holder.services[APP].partner.unread = true;
    assert_false(renews(k, OBSTACLE_NONE));
    guard.instance = INSTANCE;
    assert_true(renews(k, OBSTACLE_NONE));
}

TEST_ON(what_the_partner_replays_after_the_guard_was_asked_does_not_count, struct core *k)
{
    restart_with(k, REPLAYED_LSN);
    holder_tick(&holder, &k->state, now_us);
    holder.services[APP].partner.replayed_lsn += 8;
    holder_on_guard(&holder, &k->state, APP, holder_last(ASKED)->token, &guard);
    assert_int_equal(holder_count(SUBMITTED), 1);
}

TEST_ON(the_log_still_learns_of_an_open_guard, struct core *k)
{
    restart_with(k, REPLAYED_LSN - 8);
    guard.enforcing = false;
    assert_true(renews(k, OBSTACLE_LACKS));
    assert_false(holder_last(SUBMITTED)->renew.enforcement.enforcing);
}

TEST_ON(a_sync_service_waits_for_no_interval_to_get_its_partner, struct core *k)
{
    struct service *svc = core_app(k);
    struct opinion *b = &svc->views[B].opinions[state_member_slot(&k->state, NODE_B)];

    svc->config.replication = REPLICATION_SYNC;
    svc->partner = (struct partner){ .order = 1, .site = SITE_NONE };
    b->streaming = false;
    holder_tick(&holder, &k->state, now_us);
    b->streaming = true;
    for (unsigned asked = 2; asked <= 3; asked++) {
        holder_tick(&holder, &k->state, now_us);
        holder_tick(&holder, &k->state, now_us);
        assert_int_equal(holder_count(ASKED), asked);
        svc->partner = (struct partner){ .order = 2, .site = B };
    }
}
