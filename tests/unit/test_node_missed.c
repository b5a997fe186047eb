/* What the standby's node keeps of its count, and what its next life makes of that. tests/sim/test_missed.c has whole failovers. */
#include "core_fixture.h"

#include "base/text.h"
#include "node/node_parts.h"

#define S INT64_C(1000000)

AROUND_EACH_TEST(core_setup, core_teardown);

static struct node n;
static int64_t now_us;

static int64_t clock_us(void *ctx)
{
    (void)ctx;
    return now_us;
}

/* The last renewal has just shown a commit. */
static void start_with(struct core *k, const char *file)
{
    now_us = 100 * S;
    n.config = (struct node_setup){ .self = NODE_B, .site = "site-b" };
    n.ports = (struct node_ports){ .now_us = clock_us };
    n.state = &k->state;
    n.acts_from = 1;
    n.services[APP] = (struct node_service){ .name = "app", .seen_us = now_us };
    core_app(k)->written_ms = core_app(k)->renewed_ms;
    text_set(n.missed_text, sizeof n.missed_text, "%s", file);
    node_missed_loaded(&n, true);
    node_missed_recall(&n, APP);
}

static const char *file_after(struct node_look own)
{
    node_missed_count(&n, APP, &own);
    (void)node_missed_note(&n);
    return n.missed_text;
}

TEST_ON(only_the_services_own_line_counts, struct core *k)
{
    start_with(k, "ap 99999\napple 99999\napp 7\n");
    assert_int_equal(n.services[APP].blind_us, 7 * S);
    start_with(k, "app 99999999999999999999999\n");
    assert_true(node_missed_too_much(&n, APP));
}

TEST_ON(a_damaged_line_may_have_been_of_any_service, struct core *k)
{
    static const char *const damaged[] = { "\n", " 1\n", "app\n", "app \n", "app -1\n", "app 1x\n", "app 1\nother\n" };

    for (size_t i = 0; i < sizeof damaged / sizeof damaged[0]; i++) {
        start_with(k, damaged[i]);
        assert_string_equal(file_after((struct node_look){ 0 }), "app 99999\n");
    }
}

TEST_ON(a_node_without_a_server_of_the_service_keeps_no_count, struct core *k)
{
    start_with(k, "app 7\n");
    n.config = (struct node_setup){ .self = NODE_C, .site = "site-c" };
    assert_true(node_missed_note(&n));
    assert_string_equal(n.missed_text, "");
}

TEST_ON(a_stream_ends_the_old_count_only_once_its_lag_is_measured, struct core *k)
{
    struct node_look own = { .opinion = { .streaming = true, .ready = true }, .read = true };

    start_with(k, "app 99999\n");
    assert_string_equal(file_after(own), "app 99999\n");
    own.measured = true;
    assert_string_equal(file_after(own), "");
    assert_false(node_missed_too_much(&n, APP) || node_missed_note(&n));
}

/* As when the standby's host has rebooted, and its server is not up yet. */
TEST_ON(the_old_count_goes_on_although_no_probe_has_read_the_standby, struct core *k)
{
    start_with(k, "app 7\n");
    assert_string_equal(file_after((struct node_look){ 0 }), "app 7\n");
    n.services[APP].seen_us = now_us += 2 * S;
    assert_string_equal(file_after((struct node_look){ 0 }), "app 9\n");
}

static struct node_look streams_at(uint64_t lsn)
{
    return (struct node_look){ .opinion.streaming = true, .read = true, .received_lsn = lsn };
}

/* The holder asks for promises, and tells a new position each time. The standby stays where the log has last seen the primary. */
static void fall_behind_on_promises(struct core *k)
{
    const struct service *svc = core_app(k);
    struct command_renew renew = { APP, svc->lease.epoch, svc->lease.holder, 1, svc->lease.enforcement };

    start_with(k, "");
    for (unsigned i = 0; i < TRAIL_COUNT; i++) {
        assert_false(node_missed_too_much(&n, APP));
        now_us += svc->config.max_lag_ms * INT64_C(1000) / (TRAIL_COUNT - 1);
        renew.enforcement.holding.lsn += 10;
        node_missed_hear(&n, &renew);
        (void)file_after(streams_at(svc->mark.lsn));
    }
    assert_string_equal(n.missed_text, "app 99999\n");
}

TEST_ON(wal_that_was_told_with_promises_is_missed_until_it_arrives_or_is_given_up, struct core *k)
{
    struct service *svc = core_app(k);

    fall_behind_on_promises(k);
    assert_string_equal(file_after(streams_at(svc->mark.lsn + 10)), "");
    fall_behind_on_promises(k);
    svc->mark.instance++;
    svc->lease.enforcement.holding.in_recovery = true;
    assert_string_equal(file_after(streams_at(svc->mark.lsn)), "app 99999\n");
    svc->lease.enforcement.holding.in_recovery = false;
    assert_string_equal(file_after(streams_at(svc->mark.lsn)), "");
}

TEST_ON(a_partner_lacks_nothing_that_was_acknowledged, struct core *k)
{
    fall_behind_on_promises(k);
    core_app(k)->partner = (struct partner){ .site = B, .in_sync = true };
    assert_string_equal(file_after(streams_at(core_app(k)->mark.lsn)), "");
}

/* No renewal needs to show those writes. */
TEST_ON(all_of_a_silence_is_kept_while_the_primary_writes_without_a_lease, struct core *k)
{
    struct node_look own = streams_at(core_app(k)->mark.lsn);

    assert_accepted(core_renew(k, false), k);
    start_with(k, "");
    now_us += 5 * S;
    own.unnoticed_us = 8 * S;
    assert_string_equal(file_after(own), "app 8\n");
}

TEST_ON(a_silence_is_kept_only_as_far_as_the_primary_has_written, struct core *k)
{
    struct node_look idle = streams_at(core_app(k)->mark.lsn);

    start_with(k, "");
    now_us += 5 * S;
    assert_string_equal(file_after((struct node_look){ .opinion.streaming = true, .unnoticed_us = 8 * S }), "app 3\n");
    assert_string_equal(file_after((struct node_look){ .opinion.streaming = true, .unnoticed_us = 5 * S }), "");
    idle.unnoticed_us = 8 * S;
    assert_string_equal(file_after(idle), "");
    /* Another node hands the renewals on, so they repeat an old position. Only requests to this node tell a new one. */
    assert_accepted(core_heard(k, NODE_A, false) && core_renew(k, true), k);
    core_app(k)->written_ms = core_app(k)->renewed_ms;
    assert_string_equal(file_after(idle), "app 3\n");
    n.services[APP].promised = PROMISE_LEADER_KNOWN;
    n.services[APP].promised_us = now_us;
    assert_string_equal(file_after(idle), "");
}
