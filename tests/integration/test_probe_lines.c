/* The connections of probe_postgres: at a real server that is stopped as a whole or in its postmaster alone, and when logins must wait. */
#include <inttypes.h>
#include <netinet/tcp.h>

#include "tests/integration/probe_rig.h"

TEST(a_stopped_postmaster_shows_on_a_fresh_connection_only)
{
    struct probe *kept = probe_of(POSTGRES_READ, server.tcp_conninfo);
    struct probe *fresh = probe_of(POSTGRES_FRESH, server.tcp_conninfo);
    struct probe *canary = probe_of(POSTGRES_CANARY, server.tcp_conninfo);

    expect(look(kept, PATIENCE_MS), PROBE_OK);
    expect(look(canary, PATIENCE_MS), PROBE_OK);
    assert_int_equal(kill(server.postmaster, SIGSTOP), 0);
    expect(look(kept, PATIENCE_MS), PROBE_OK);
    expect(look(canary, PATIENCE_MS), PROBE_OK);
    expect(look(fresh, SHORT_MS), PROBE_FAILED);
    assert_int_equal(kill(server.postmaster, SIGCONT), 0);
    expect(look(fresh, PATIENCE_MS), PROBE_OK);
    close_probe(kept);
    close_probe(fresh);
    close_probe(canary);
}

static void on_tick(uv_timer_t *timer)
{
    *(bool *)timer->data = true;
}

static void on_tick_closed(uv_handle_t *handle)
{
    *(bool *)handle->data = true;
}

static void pause_ms(uint64_t ms)
{
    static uv_timer_t timer;
    bool over = false;
    bool closed = false;

    assert_int_equal(uv_timer_init(&loop, &timer), 0);
    timer.data = &over;
    uv_update_time(&loop);
    assert_int_equal(uv_timer_start(&timer, on_tick, ms, 0), 0);
    loop_until(&loop, &over);
    timer.data = &closed;
    uv_close((uv_handle_t *)&timer, on_tick_closed);
    loop_until(&loop, &closed);
}

/* Looks at a stopped server start while earlier ones hang, and each ends by its own deadline, in order. */
static void four_looks_hang(enum postgres_look kind)
{
    struct probe *probe = probe_of(kind, server.tcp_conninfo);
    struct seen seen[4] = { { .ended = false } };
    int order = 0;

    expect(look(probe, PATIENCE_MS), PROBE_OK);
    pg_server_signal_all(&server, SIGSTOP);
    for (int i = 0; i < 4; i++) {
        seen[i].order = &order;
        probe->begin(probe, SHORT_MS, EPOCH, on_look, &seen[i]);
        assert_false(seen[0].ended); /* all four are in flight together */
        if (i < 3)
            pause_ms(SHORT_MS / 8);
    }
    loop_until(&loop, &seen[3].ended);
    for (int i = 0; i < 4; i++) {
        expect(seen[i], PROBE_FAILED);
        assert_int_equal(seen[i].place, i);
        assert_true(seen[i].rtt_us >= (SHORT_MS - 5) * 1000);
        print_message("  look %d: given up after %" PRId64 " ms: %s\n", i, seen[i].rtt_us / 1000, seen[i].detail);
    }
    pg_server_signal_all(&server, SIGCONT);
    expect(look(probe, PATIENCE_MS), PROBE_OK);
    close_probe(probe);
}

/* Connections that the server's host holds for it, accepted or not, also those that the other side has closed. */
static unsigned connections_at_server(void)
{
    char line[256];
    unsigned count = 0, port, state;
    FILE *table = fopen("/proc/self/net/tcp", "re");

    assert_non_null(table);
    while (fgets(line, sizeof line, table) != NULL)
        if (sscanf(line, " %*u: %*8x:%x %*8x:%*x %x", &port, &state) == 2)
            count += port == server.port && (state == TCP_ESTABLISHED || state == TCP_CLOSE_WAIT);
    (void)fclose(table);
    return count;
}

/* Each look that was given up used to leave a connection for the server to work off when it came back. */
TEST(a_server_that_hangs_is_left_alone)
{
    enum { LOOKS = 24, AT_ONCE = 4 };

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        struct probe *probe = probe_of(kinds[i], server.tcp_conninfo);
        struct seen seen[LOOKS] = { { .ended = false } };
        unsigned left;

        while (connections_at_server() > 0) /* of earlier tests */
            pause_ms(10);
        expect(look(probe, PATIENCE_MS), PROBE_OK);
        pg_server_signal_all(&server, SIGSTOP);
        for (int n = 0; n < LOOKS; n++) {
            probe->begin(probe, SHORT_MS, EPOCH, on_look, &seen[n]);
            pause_ms(SHORT_MS / AT_ONCE);
        }
        loop_until(&loop, &seen[LOOKS - 1].ended);
        left = connections_at_server();
        print_message("  %d looks left %u connections\n", LOOKS, left);
        assert_true(left <= (kinds[i] == POSTGRES_FRESH ? AT_ONCE + 1 : 1));
        for (int n = 0; n < LOOKS; n++)
            expect(seen[n], PROBE_FAILED);
        pg_server_signal_all(&server, SIGCONT);
        expect(look(probe, PATIENCE_MS), PROBE_OK);
        close_probe(probe);
    }
}

/* With the timing `cautious` the fifth look fails after 17 s. A new connection may find the server full by then. */
TEST(a_canary_that_hangs_keeps_its_connection_until_enough_looks_have_failed)
{
    struct probe *probe = probe_of(POSTGRES_CANARY, server.tcp_conninfo);
    struct seen last = { .ended = false };
    int64_t begun_us;
    unsigned left;
    bool in_time;

    while (connections_at_server() > 0) /* of earlier tests */
        pause_ms(10);
    expect(look(probe, 5000), PROBE_OK);
    pg_server_signal_all(&server, SIGSTOP);
    begun_us = clock_now_us();
    expect(look(probe, 5000), PROBE_FAILED);
    pause_ms(11000);
    probe->begin(probe, 5000, EPOCH, on_look, &last);
    pause_ms(200);
    left = connections_at_server();
    in_time = clock_left_ms(begun_us, 19500) > 0;
    pg_server_signal_all(&server, SIGCONT);
    loop_until(&loop, &last.ended);
    close_probe(probe);
    if (!in_time)
        skip(); /* the machine stood still, and the connection was rightly given up */
    assert_int_equal(left, 1);
}

/* On a long line a login takes more than the time between two looks. Each look that was given up used to take the login with it. */
TEST(looks_recover_from_a_stall_though_a_login_takes_longer_than_their_interval)
{
    enum { INTERVAL_MS = 250, TIMEOUT_MS = 2500, STALLED = 12, LOOKS = 100 };
    struct probe *probe = probe_of(POSTGRES_READ, server.tcp_conninfo);
    struct seen seen[LOOKS] = { { .ended = false } };
    bool recovered = false;

    expect(look(probe, PATIENCE_MS), PROBE_OK);
    (void)pg_server_sql(&server, "ALTER SYSTEM SET pre_auth_delay = 1");
    (void)pg_server_sql(&server, "SELECT pg_reload_conf()");
    pg_server_signal_all(&server, SIGSTOP);
    for (int n = 0; n < LOOKS && !recovered; n++) {
        if (n == STALLED)
            pg_server_signal_all(&server, SIGCONT);
        probe->begin(probe, TIMEOUT_MS, EPOCH, on_look, &seen[n]);
        pause_ms(INTERVAL_MS);
        for (int i = 0; i <= n; i++)
            recovered = recovered || (seen[i].ended && seen[i].outcome == PROBE_OK);
    }
    close_probe(probe);
    (void)pg_server_sql(&server, "ALTER SYSTEM RESET pre_auth_delay");
    (void)pg_server_sql(&server, "SELECT pg_reload_conf()");
    expect(seen[0], PROBE_FAILED);
    assert_true(recovered);
}

TEST(a_login_beyond_the_pace_is_put_off_and_a_dead_server_fails_all_the_same)
{
    const int64_t hour_us = 3600 * INT64_C(1000000);
    char dead[300];

    (void)snprintf(dead, sizeof dead, "host=127.0.0.1 port=%u user=coord", pg_fixture_free_port());
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        struct login_pace pace = { .paid_us = clock_now_us() + hour_us, .retry_us = clock_now_us() + hour_us };
        struct probe_postgres_config config = { .conninfo = dead, .look = kinds[i], .node = 2, .pace = &pace };
        struct probe *probe = probe_postgres_create(&loop, &config);
        int64_t retry_us;

        expect(look(probe, PATIENCE_MS), PROBE_FAILED);
        close_probe(probe);
        config.conninfo = server.tcp_conninfo;
        probe = probe_postgres_create(&loop, &config);
        assert_true(look(probe, PATIENCE_MS).put_off);
        retry_us = pace.retry_us;
        assert_true(look(probe, PATIENCE_MS).put_off);
        assert_true(pace.retry_us == retry_us || clock_now_us() >= retry_us); /* it has not connected before its time */
        close_probe(probe);

        pace.retry_us = 0;
        probe = probe_postgres_create(&loop, &config);
        assert_true(look(probe, PATIENCE_MS).put_off);
        pace.paid_us = 0;
        pause_ms(2 * LOGIN_SPACING_US / 1000);
        expect(look(probe, PATIENCE_MS), PROBE_OK);
        assert_true(pace.paid_us > 0);
        close_probe(probe);
    }
}

static useconds_t poll_us; /* each step of a login takes so much longer */

PostgresPollingStatusType __real_PQconnectPoll(PGconn *conn);
PostgresPollingStatusType __wrap_PQconnectPoll(PGconn *conn);

PostgresPollingStatusType __wrap_PQconnectPoll(PGconn *conn)
{
    if (poll_us > 0)
        (void)usleep(poll_us);
    return __real_PQconnectPoll(conn);
}

TEST(a_slow_login_makes_the_next_ones_wait_longer)
{
    const int64_t paid_us = clock_now_us() + 10 * LOGIN_SPACING_US;
    struct login_pace pace = { .paid_us = paid_us };
    struct probe *probe = probe_postgres_create(
        &loop, &(struct probe_postgres_config){ .conninfo = server.tcp_conninfo, .node = 2, .pace = &pace });

    poll_us = 50000;
    expect(look(probe, PATIENCE_MS), PROBE_OK);
    poll_us = 0;
    assert_true(pace.paid_us >= paid_us + 3 * 50000);
    close_probe(probe);
}

TEST(hanging_looks_delay_nothing)
{
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        four_looks_hang(kinds[i]);
}

TEST(closing_ends_the_looks_in_flight)
{
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        struct probe *probe = probe_of(kinds[i], server.tcp_conninfo);
        struct seen seen[2] = { { .ended = false } };

        probe->begin(probe, PATIENCE_MS, EPOCH, on_look, &seen[0]);
        probe->begin(probe, PATIENCE_MS, EPOCH, on_look, &seen[1]);
        close_probe(probe);
        assert_true(seen[0].canceled && seen[1].canceled);
    }
}

static struct seen begun_within;

static void on_look_and_again(void *ctx, const struct probe_result *result)
{
    struct probe *probe = ctx;

    assert_non_null(result);
    probe->begin(probe, PATIENCE_MS, EPOCH + 1, on_look, &begun_within);
}

/* A look that begins while an answer is delivered must not be ended by that same answer. A canary tells which query it was answered by. */
TEST(a_look_begun_within_an_answer_gets_its_own)
{
    struct probe *probe = probe_of(POSTGRES_CANARY, server.tcp_conninfo);
    struct seen second = { .ended = false };

    probe->begin(probe, PATIENCE_MS, EPOCH, on_look_and_again, probe);
    probe->begin(probe, PATIENCE_MS, EPOCH, on_look, &second);
    loop_until(&loop, &begun_within.ended);
    assert_true(second.ended);
    expect(begun_within, PROBE_OK);
    assert_non_null(strstr(second.detail, "epoch 41"));
    assert_non_null(strstr(begun_within.detail, "epoch 42"));
    close_probe(probe);
}

AROUND_ALL_TESTS(create, loop_close);
