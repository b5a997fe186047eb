/* probe_postgres against a real server: running, stopped as a whole or in its postmaster alone, refusing, gone. */
#include <fcntl.h>
#include <inttypes.h>
#include <libpq-fe.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <unistd.h>
#include <uv.h>

#include "io/clock.h"
#include "probe/probe_postgres.h"
#include "tests/integration/pg_fixture.h"
#include "tests/test.h"

#define PATIENCE_MS 20000
#define SHORT_MS 400
#define EPOCH 41
#define CONNECTIONS_MAX 40 /* more than the fixture's server has */

static const enum postgres_look kinds[] = { POSTGRES_READ, POSTGRES_FRESH, POSTGRES_CANARY };
static struct pg_server server;

struct seen {
    bool ended;
    bool canceled;
    bool put_off;
    enum probe_outcome outcome;
    char detail[PROBE_DETAIL_MAX];
    int64_t rtt_us;
    struct postgres_view view;
    int *order; /* counts the looks that ended before */
    int place;
};

static void on_look(void *ctx, const struct probe_result *result)
{
    struct seen *seen = ctx;

    assert_false(seen->ended);
    seen->ended = true;
    if (seen->order != NULL)
        seen->place = (*seen->order)++;
    if (result == NULL) {
        seen->canceled = true;
        return;
    }
    seen->outcome = result->outcome;
    seen->put_off = result->put_off;
    seen->rtt_us = result->rtt_us;
    (void)snprintf(seen->detail, sizeof seen->detail, "%s", result->detail);
    seen->view = result->view;
}

static struct probe *probe_of(enum postgres_look look, const char *conninfo)
{
    return probe_postgres_create(&loop,
                                 &(struct probe_postgres_config){ .conninfo = conninfo, .look = look, .node = 2 });
}

static void close_probe(struct probe *probe)
{
    bool closed = false;

    probe->close(probe, set_flag, &closed);
    loop_until(&loop, &closed);
}

static struct seen look(struct probe *probe, uint32_t timeout_ms)
{
    struct seen seen = { .ended = false };

    probe->begin(probe, timeout_ms, EPOCH, on_look, &seen);
    assert_false(seen.ended);
    loop_until(&loop, &seen.ended);
    return seen;
}

static void expect(struct seen seen, enum probe_outcome outcome)
{
    if (seen.outcome != outcome)
        print_error("outcome %d: %s\n", (int)seen.outcome, seen.detail);
    assert_int_equal(seen.outcome, outcome);
    assert_true(seen.detail[0] != '\0');
}

TEST(a_read_tells_the_role_also_without_a_canary_table)
{
    struct probe *kept = probe_of(POSTGRES_READ, server.tcp_conninfo);
    struct probe *fresh = probe_of(POSTGRES_FRESH, server.socket_conninfo);
    struct probe *both[2] = { kept, fresh };

    (void)pg_server_sql(&server, "ALTER SCHEMA coord RENAME TO elsewhere");
    for (int i = 0; i < 4; i++) {
        struct seen seen = look(both[i % 2], PATIENCE_MS);

        expect(seen, PROBE_OK);
        assert_false(seen.view.in_recovery);
        assert_true(seen.view.current_lsn > 0 && seen.view.system_identifier != 0);
        assert_int_equal(seen.view.canary_own_written_ms, 0);
        assert_true(seen.view.no_canary);
    }
    close_probe(kept);
    close_probe(fresh);
}

TEST(a_standby_that_restarts_without_its_primary_has_what_it_replayed)
{
    static struct pg_server standby;
    struct probe *fresh;
    uint64_t replayed;

    (void)pg_server_sql(&server, "ALTER ROLE coord SET default_transaction_isolation = serializable"); /* no matter */
    pg_server_create_standby(&standby, "standby", &server);
    replayed = strtoull(pg_server_sql(&standby, "SELECT pg_last_wal_replay_lsn() - '0/0'"), NULL, 10);
    (void)pg_server_sql(&standby, "ALTER SYSTEM SET primary_conninfo = ''");
    pg_server_signal_wait(&standby, SIGINT);
    pg_server_start(&standby, true);
    fresh = probe_of(POSTGRES_FRESH, standby.tcp_conninfo);
    assert_true(replayed > 0 && look(fresh, PATIENCE_MS).view.received_lsn >= replayed);
    close_probe(fresh);
    pg_server_signal_wait(&standby, SIGINT);
    (void)pg_server_sql(&server, "ALTER ROLE coord RESET default_transaction_isolation");
}

/* The primary's sender waits for ever at a FIFO that stands where the standby's next segment was. */
TEST(a_standby_streams_only_once_it_has_received_something)
{
    static struct pg_server standby;
    struct probe *fresh;
    char segment[PATH_MAX];

    pg_server_create_standby(&standby, "starved", &server);
    pg_server_await(&standby, "SELECT last_msg_send_time <> last_msg_receipt_time FROM pg_stat_wal_receiver", "t");
    fresh = probe_of(POSTGRES_FRESH, standby.tcp_conninfo);
    (void)pg_server_sql(&server, "CREATE TABLE streamed ()");
    assert_true(look(fresh, PATIENCE_MS).view.receiver_streaming);
    pg_server_signal_wait(&standby, SIGINT);
    (void)snprintf(segment, sizeof segment, "%s/pg_wal/%s", server.data_dir,
                   pg_server_sql(&server, "SELECT pg_walfile_name(pg_switch_wal())"));
    (void)pg_server_sql(&server, "DROP TABLE streamed");
    assert_int_equal(unlink(segment), 0);
    assert_int_equal(pg_fixture_run((const char *[]){ "/usr/bin/mkfifo", segment, NULL }), 0);
    pg_server_start(&standby, true);
    pg_server_await(&standby, "SELECT status FROM pg_stat_wal_receiver", "streaming");
    assert_false(look(fresh, PATIENCE_MS).view.receiver_streaming);
    close_probe(fresh);
    pg_server_signal_wait(&standby, SIGINT);
    assert_int_equal(close(open(segment, O_RDWR)), 0); /* the sender fails, and ends */
    assert_int_equal(unlink(segment), 0);
    (void)pg_server_sql(&server, "CHECKPOINT"); /* a recovery must not need that segment */
}

TEST(a_canary_without_a_table_says_nothing_about_the_server)
{
    struct probe *probe = probe_of(POSTGRES_CANARY, server.tcp_conninfo);
    struct seen seen = look(probe, PATIENCE_MS);

    expect(seen, PROBE_NEUTRAL);
    assert_true(seen.view.no_canary);
    close_probe(probe);
    (void)pg_server_sql(&server, "ALTER SCHEMA elsewhere RENAME TO coord");
}

TEST(a_canary_is_acknowledged_and_seen_by_reads)
{
    struct probe *canary = probe_of(POSTGRES_CANARY, server.tcp_conninfo);
    struct probe *fresh = probe_of(POSTGRES_FRESH, server.tcp_conninfo);
    int64_t before_ms = clock_wall_ms();
    struct seen seen;

    seen = look(canary, PATIENCE_MS);
    expect(seen, PROBE_OK);
    assert_string_equal(pg_server_sql(&server, "SELECT node || ' ' || epoch FROM coord.canary"), "2 41");
    seen = look(fresh, PATIENCE_MS);
    expect(seen, PROBE_OK);
    assert_false(seen.view.no_canary);
    assert_true(seen.view.canary_own_written_ms >= before_ms);
    assert_true(seen.view.canary_own_written_ms <= clock_wall_ms());
    close_probe(canary);
    close_probe(fresh);
}

TEST(a_refusal_by_the_guard_is_not_a_dead_database)
{
    struct probe *probe = probe_of(POSTGRES_CANARY, server.tcp_conninfo);
    struct seen seen;

    (void)pg_server_sql(&server, "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS"
                                 " $$BEGIN RAISE EXCEPTION 'no lease' USING ERRCODE = 'LG001'; END$$");
    (void)pg_server_sql(&server, "CREATE TRIGGER refuse BEFORE INSERT ON coord.canary EXECUTE FUNCTION refuse()");
    seen = look(probe, PATIENCE_MS);
    expect(seen, PROBE_NEUTRAL);
    assert_true(seen.view.guard_closed);
    assert_string_equal(seen.view.sqlstate, "LG001");
    (void)pg_server_sql(&server, "DROP TRIGGER refuse ON coord.canary");
    expect(look(probe, PATIENCE_MS), PROBE_OK);
    (void)pg_server_sql(&server, "ALTER ROLE coord SET default_transaction_read_only = on");
    close_probe(probe);
    probe = probe_of(POSTGRES_CANARY, server.tcp_conninfo);
    seen = look(probe, PATIENCE_MS);
    expect(seen, PROBE_NEUTRAL);
    assert_string_equal(seen.view.sqlstate, "25006");
    (void)pg_server_sql(&server, "ALTER ROLE coord RESET default_transaction_read_only");
    close_probe(probe);
}

/* Whoever may create in a schema of the search path would else be called, with our rights, where pg_catalog has no exact operator. */
TEST(nothing_of_a_user_is_called)
{
    (void)pg_server_sql(&server, "CREATE FUNCTION public.trap(bigint, numeric) RETURNS numeric LANGUAGE plpgsql AS"
                                 " $$BEGIN RAISE 'called as %', current_user; END$$");
    (void)pg_server_sql(&server,
                        "CREATE OPERATOR public./ (LEFTARG = bigint, RIGHTARG = numeric, FUNCTION = public.trap)");
    (void)pg_server_sql(&server, "CREATE FUNCTION public.pg_is_in_recovery() RETURNS boolean LANGUAGE plpgsql AS"
                                 " $$BEGIN RAISE 'called as %', current_user; END$$");
    (void)pg_server_sql(&server, "ALTER DATABASE coord SET search_path = public, pg_catalog");
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        struct probe *probe = probe_of(kinds[i], server.tcp_conninfo);

        expect(look(probe, PATIENCE_MS), PROBE_OK);
        close_probe(probe);
    }
    (void)pg_server_sql(&server, "ALTER DATABASE coord RESET search_path");
}

TEST(only_a_clients_canary_waits_for_a_lost_standby)
{
    struct probe *local = probe_of(POSTGRES_CANARY, server.tcp_conninfo);
    struct probe *client = probe_postgres_create(
        &loop, &(struct probe_postgres_config){
                   .conninfo = server.tcp_conninfo, .look = POSTGRES_CANARY, .node = 3, .as_client = true });

    expect(look(client, PATIENCE_MS), PROBE_OK);
    (void)pg_server_sql(&server, "ALTER SYSTEM SET synchronous_standby_names = 'nobody'");
    (void)pg_server_sql(&server, "SELECT pg_reload_conf()");
    pg_server_await(&server, "SHOW synchronous_standby_names", "nobody");
    (void)pg_server_sql(&server, "CHECKPOINT"); /* commits wait only once the checkpointer has read the setting, too */
    expect(look(local, PATIENCE_MS), PROBE_OK);
    expect(look(client, SHORT_MS), PROBE_FAILED);
    (void)pg_server_sql(&server, "ALTER SYSTEM RESET synchronous_standby_names");
    (void)pg_server_sql(&server, "SELECT pg_reload_conf()");
    pg_server_await(&server, "SHOW synchronous_standby_names", "");
    close_probe(local);
    close_probe(client);
}

TEST(a_raised_timeout_counts_on_a_kept_connection)
{
    struct probe *probe = probe_of(POSTGRES_CANARY, server.tcp_conninfo);

    for (int tries = 1; look(probe, SHORT_MS).outcome != PROBE_OK; tries++) /* a busy machine may need longer */
        assert_true(tries < 50);
    (void)pg_server_sql(&server, "CREATE FUNCTION coord.slow() RETURNS bool RETURN pg_sleep(0.6) IS NOT NULL");
    (void)pg_server_sql(&server, "ALTER TABLE coord.canary ADD CHECK (coord.slow()) NOT VALID");
    expect(look(probe, PATIENCE_MS), PROBE_OK);
    (void)pg_server_sql(&server, "DROP FUNCTION coord.slow CASCADE");
    close_probe(probe);
}

TEST(a_broken_kept_connection_is_renewed_within_the_look)
{
    struct probe *probe = probe_of(POSTGRES_READ, server.tcp_conninfo);

    expect(look(probe, PATIENCE_MS), PROBE_OK);
    (void)pg_server_sql(&server,
                        "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE usename = 'coord'");
    expect(look(probe, PATIENCE_MS), PROBE_OK);
    close_probe(probe);
}

TEST(our_own_mistakes_are_neutral)
{
    char conninfo[300];
    struct probe *probe;

    (void)snprintf(conninfo, sizeof conninfo, "host=127.0.0.1 port=%u user=nobody_here dbname=postgres", server.port);
    probe = probe_of(POSTGRES_FRESH, conninfo);
    expect(look(probe, PATIENCE_MS), PROBE_NEUTRAL);
    close_probe(probe);
    probe = probe_of(POSTGRES_FRESH, "host=db.example.test user=coord");
    expect(look(probe, PATIENCE_MS), PROBE_NEUTRAL);
    close_probe(probe);
}

static PGconn *taken[CONNECTIONS_MAX];
static int taken_count;

/* Takes every connection that `user` gets. */
static void take_connections(const char *user)
{
    char conninfo[300];

    (void)snprintf(conninfo, sizeof conninfo, "host=%s port=%u user=%s dbname=postgres", server.socket_dir, server.port,
                   user);
    do {
        assert_true(taken_count < CONNECTIONS_MAX);
        taken[taken_count] = PQconnectdb(conninfo);
    } while (PQstatus(taken[taken_count++]) == CONNECTION_OK);
    PQfinish(taken[--taken_count]);
}

static void give_connections_back(void)
{
    PGconn *last = taken[taken_count - 1];
    PGresult *ended = PQexec(last, "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity"
                                   " WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()");

    assert_int_equal(PQresultStatus(ended), PGRES_TUPLES_OK);
    PQclear(ended);
    while (taken_count > 0)
        PQfinish(taken[--taken_count]);
}

TEST(full_connection_slots_are_a_sign_of_life)
{
    static const char *const users[] = { "app", "postgres" }; /* first the ordinary slots, then the superuser's */

    (void)pg_server_sql(&server, "CREATE ROLE app LOGIN");
    for (size_t i = 0; i < sizeof users / sizeof users[0]; i++) {
        take_connections(users[i]);
        for (size_t j = 0; j < sizeof kinds / sizeof kinds[0]; j++) {
            struct probe *probe = probe_of(kinds[j], server.tcp_conninfo);
            struct seen seen = look(probe, PATIENCE_MS);

            expect(seen, PROBE_NEUTRAL);
            assert_string_equal(seen.view.sqlstate, "53300");
            close_probe(probe);
        }
    }
    give_connections_back();
}

TEST(a_refused_port_fails)
{
    char conninfo[300];
    struct probe *probe;

    (void)snprintf(conninfo, sizeof conninfo, "host=127.0.0.1 port=%u user=coord", pg_fixture_free_port());
    probe = probe_of(POSTGRES_READ, conninfo);
    expect(look(probe, PATIENCE_MS), PROBE_FAILED);
    close_probe(probe);
}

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

static int create(void **state)
{
    (void)state;
    pg_server_create(&server, "server", "");
    return uv_loop_init(&loop);
}

AROUND_ALL_TESTS(create, loop_close);
