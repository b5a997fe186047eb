/* When a standby is ready: its lag in seconds, by this node's canary, and in bytes. */
#include "prober_fixture.h"

#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "io/clock.h"

AROUND_EACH_TEST(open_world, close_world);

static bool standby_is_ready(void)
{
    struct postgres_view standby = { .in_recovery = true, .received_lsn = 4000, .receiver_streaming = true };

    answer(probe_of(0, LOOK_CANARY), PROBE_OK, NULL);
    standby.canary_own_written_ms = clock_wall_ms(); /* no lag */
    answer(probe_of(1, LOOK_READ_FRESH), PROBE_OK, &standby);
    answer(probe_of(1, LOOK_READ_PERSISTENT), PROBE_OK, &standby);
    return opinion_of(1).ready;
}

TEST(a_standby_that_has_our_canary_is_ready)
{
    struct prober_lag lag;

    begin();
    run_until(primary_is_up, "a primary");
    run_until(standby_is_ready, "a ready standby");
    assert_true(opinion_of(1).streaming);
    assert_true(prober_lag(w->prober, 0, 1, &lag));
    assert_int_equal(lag.bytes, 1000);
    assert_int_equal(lag.ms, 0);
    assert_false(prober_lag(w->prober, 0, 0, &lag)); /* a primary has none */
}

static bool lag_is_old(void)
{
    struct prober_lag lag;

    answer(probe_of(0, LOOK_READ_PERSISTENT), PROBE_FAILED, NULL);
    return prober_lag(w->prober, 0, 1, &lag) && !lag.current;
}

TEST(a_lag_is_not_current_while_the_primary_cannot_be_read)
{
    struct prober_lag lag;

    begin();
    run_until(primary_is_up, "a primary");
    run_until(standby_is_ready, "a ready standby");
    assert_true(prober_lag(w->prober, 0, 1, &lag) && lag.current);
    run_until(lag_is_old, "a lag that is marked as old");
}

static bool standby_is_not_ready(void)
{
    return !standby_is_ready();
}

static time_t wall_step_s;

/* In place of libc's, for this program. */
int clock_gettime(clockid_t id, struct timespec *out)
{
    int failed = (int)syscall(SYS_clock_gettime, id, out);

    out->tv_sec += id == CLOCK_REALTIME ? wall_step_s : 0;
    return failed;
}

static bool standby_is_ready_later(void)
{
    return standby_is_ready() && probe_of(0, LOOK_CANARY)->begun > 20;
}

/* NTP corrects this node's clock. The canary's row has the new time at once. */
TEST(a_wall_clock_that_is_set_back_is_no_lag)
{
    wall_step_s = 7200;
    begin();
    run_until(primary_is_up, "a primary");
    run_until(standby_is_ready, "a ready standby");
    wall_step_s = 0;
    probe_of(0, LOOK_CANARY)->begun = 0;
    run_until(standby_is_ready_later, "a standby that stays ready");
}

static bool primary_is_read;
static int64_t row_ms; /* what the standby has; 0: the latest canary */

static bool ready_while_commits_are_slow(void)
{
    struct postgres_view standby = { .in_recovery = true, .received_lsn = 4000, .receiver_streaming = true };

    answer(probe_of(0, LOOK_CANARY), PROBE_FAILED, NULL);
    if (primary_is_read)
        answer(probe_of(0, LOOK_READ_PERSISTENT), PROBE_OK,
               &(struct postgres_view){ .canary_own_written_ms = clock_wall_ms() });
    standby.canary_own_written_ms = row_ms != 0 ? row_ms : clock_wall_ms();
    answer(probe_of(1, LOOK_READ_FRESH), PROBE_OK, &standby);
    answer(probe_of(1, LOOK_READ_PERSISTENT), PROBE_OK, &standby);
    return opinion_of(1).ready;
}

static bool twenty_slow_commits(void)
{
    (void)ready_while_commits_are_slow();
    return probe_of(0, LOOK_CANARY)->begun > 20;
}

static bool is_ready_after_slow_commits(time_t step_s, int64_t standby_ms)
{
    wall_step_s = step_s;
    row_ms = standby_ms;
    probe_of(0, LOOK_CANARY)->begun = 0;
    run_until(twenty_slow_commits, "twenty turns");
    return ready_while_commits_are_slow();
}

/* The primary's disk is dying. Its failover comes after local_grace, which is longer than max_lag_seconds. */
TEST(canaries_that_commit_after_their_timeout_are_no_lag)
{
    int64_t ahead_ms = clock_wall_ms() + 7200000;

    begin();
    run_until(primary_is_up, "a primary");
    run_until(standby_is_ready, "a ready standby");
    assert_true(is_ready_after_slow_commits(60, 0));
    assert_false(is_ready_after_slow_commits(60, ahead_ms));   /* a row from before the clock was set back */
    assert_false(is_ready_after_slow_commits(7201, ahead_ms)); /* which the clock has reached again */
}

TEST(but_a_standby_that_replays_them_late_lags)
{
    wall_step_s = 0;
    begin();
    run_until(primary_is_up, "a primary");
    run_until(standby_is_ready, "a ready standby");
    primary_is_read = true;
    assert_false(is_ready_after_slow_commits(60, clock_wall_ms() + 30000));
}

/* A bulk load can put a standby far behind in bytes and only a moment behind in time. It would not be promoted. */
TEST(a_standby_that_lacks_more_than_max_lag_is_not_ready_unless_it_is_the_partner)
{
    struct service *svc = &w->state.services[0];

    begin();
    svc->config.max_lag_bytes = 1000;
    run_until(primary_is_up, "a primary");
    run_until(standby_is_ready, "a standby at the limit");
    svc->config.max_lag_bytes = 999;
    run_until(standby_is_not_ready, "a standby beyond it");
    svc->partner.site = 1;
    svc->partner.in_sync = true;
    run_until(standby_is_ready, "a ready partner");
    svc->partner.site = 2;
    run_until(standby_is_not_ready, "a standby that is not the partner");
}

static struct postgres_view standby_now = { .in_recovery = true,
                                            .receiver_streaming = true,
                                            .canary_own_written_ms = 1 };
static uint64_t receives, replays; /* bytes from one look to the next */

static bool ready_with_an_old_canary(void)
{
    standby_now.received_lsn += receives;
    standby_now.replayed_lsn += replays;
    answer(probe_of(0, LOOK_CANARY), PROBE_OK, NULL);
    answer(probe_of(1, LOOK_READ_FRESH), PROBE_OK, &standby_now);
    answer(probe_of(1, LOOK_READ_PERSISTENT), PROBE_OK, &standby_now);
    return opinion_of(1).ready;
}

static bool not_ready_with_an_old_canary(void)
{
    return !ready_with_an_old_canary();
}

static bool ready_ten_looks_later(void)
{
    return ready_with_an_old_canary() && probe_of(1, LOOK_READ_PERSISTENT)->begun > 10;
}

/* The canary waits in the network behind a large write, which no client has had an answer to. */
TEST(a_partner_that_has_replayed_what_it_confirmed_is_ready_whatever_its_canary_says)
{
    struct partner *partner = &w->state.services[0].partner;

    begin();
    run_until(primary_is_up, "a primary");
    *partner = (struct partner){ .site = 1, .in_sync = true, .confirmed_lsn = 4000 };
    standby_now.received_lsn = 4100;
    standby_now.replayed_lsn = 4000;
    receives = replays = 1;
    run_until(ready_with_an_old_canary, "a ready partner");
    receives = replays = 0;
    probe_of(1, LOOK_READ_PERSISTENT)->begun = 0;
    run_until(ready_ten_looks_later, "a partner that stays ready when its primary dies in the middle of a record");
    receives = 1;
    run_until(not_ready_with_an_old_canary, "a partner whose replay stands still");
    replays = 1;
    run_until(ready_with_an_old_canary, "a ready partner");
    standby_now.received_lsn += 2 << 20;
    run_until(not_ready_with_an_old_canary, "a partner whose replay is far behind");
    standby_now.replayed_lsn += 2 << 20;
    run_until(ready_with_an_old_canary, "a ready partner");
    partner->confirmed_lsn = UINT64_MAX;
    run_until(not_ready_with_an_old_canary, "an older copy in the partner's place");
}

static struct postgres_setup setups[2];

static bool both_are_read(void)
{
    bool asked = probe_of(0, LOOK_READ_PERSISTENT)->open > 0 && probe_of(1, LOOK_READ_PERSISTENT)->open > 0;

    for (unsigned i = 0; asked && i < 2; i++)
        answer(probe_of(i, LOOK_READ_PERSISTENT), PROBE_OK,
               &(struct postgres_view){ .in_recovery = i == 1, .setup = setups[i] });
    return asked;
}

static const char *unlike(struct postgres_setup primary, struct postgres_setup standby)
{
    static char said[ERROR_TEXT_MAX];

    setups[0] = primary;
    setups[1] = standby;
    run_until(both_are_read, "a read of each server");
    assert_false(prober_unlike_primary(w->prober, 0, 0, said, sizeof said));
    return prober_unlike_primary(w->prober, 0, 1, said, sizeof said) ? said : "";
}

TEST(a_standby_may_be_set_up_to_do_more_than_the_primary_but_not_less)
{
    const struct postgres_setup plain = { "lease_guard", false, false }, archiving = { "lease_guard", true, false },
                                with_cron = { "\"$libdir/pg_cron.so\",lease_guard", false, false },
                                unknown = { "", false, false };

    begin();
    assert_says(unlike(with_cron, plain), "would run without pg_cron: ");
    assert_says(unlike(archiving, plain), "would archive no WAL");
    assert_says(unlike((struct postgres_setup){ "lease_guard", false, true }, plain), "set wal_level = logical");
    assert_string_equal(unlike(with_cron, (struct postgres_setup){ "/opt/lease_guard, pg_cron", false, false }), "");
    assert_string_equal(unlike(plain, with_cron), "");
    assert_string_equal(unlike(plain, archiving), "");
    assert_string_equal(unlike(archiving, archiving), "");
    assert_string_equal(unlike(with_cron, unknown), "");
}
