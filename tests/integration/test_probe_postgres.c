/* What probe_postgres makes of the answers of a real server: running, refusing, gone. test_probe_lines.c has the server that does not answer. */
#include <fcntl.h>

#include "probe/postgres_answer.h"
#include "tests/integration/probe_rig.h"

#define CONNECTIONS_MAX 40 /* more than the fixture's server has */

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
    assert_true(look(fresh, PATIENCE_MS).view.replayed_lsn >= replayed);
    (void)pg_server_sql(&standby, "ALTER SYSTEM SET recovery_min_apply_delay = '1h'");
    (void)pg_server_sql(&standby, "SELECT pg_reload_conf()");
    pg_server_await(&standby, "SHOW recovery_min_apply_delay", "1h");
    assert_int_equal(look(fresh, PATIENCE_MS).view.replayed_lsn, 0);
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
    assert_int_equal(look(fresh, PATIENCE_MS).view.received_timeline, 1);
    assert_int_equal(look(fresh, PATIENCE_MS).view.sender_port, server.port);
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

TEST(a_role_that_may_not_see_the_libraries_still_reads_the_rest)
{
    struct probe *fresh = probe_of(POSTGRES_FRESH, server.tcp_conninfo);
    struct seen seen;

    (void)pg_server_sql(&server, "REVOKE pg_monitor FROM coord");
    seen = look(fresh, PATIENCE_MS);
    (void)pg_server_sql(&server, "GRANT pg_monitor TO coord");
    expect(seen, PROBE_OK);
    assert_false(seen.view.no_canary);
    close_probe(fresh);
}

TEST(a_list_of_libraries_that_does_not_fit_counts_as_unknown)
{
    struct pg_result row = { .row_count = 1, .column_count = 19 };
    struct postgres_view view = { .in_recovery = false };
    char list[sizeof view.setup.libraries + 1] = "";

    row.cells[0][7] = memset(list, 'a', sizeof list - 2);
    assert_true(postgres_answer_read(&row, &view));
    assert_string_equal(view.setup.libraries, list);
    list[sizeof list - 2] = 'a';
    assert_true(postgres_answer_read(&row, &view));
    assert_string_equal(view.setup.libraries, "");
}

TEST(a_sender_that_does_not_fit_counts_as_unknown)
{
    struct pg_result row = { .row_count = 1, .column_count = 19 };
    struct postgres_view view = { .in_recovery = false };
    char too_long[sizeof view.sender_host + 3] = "1 ";
    const char *const unknown[] = { NULL, "5432", "70000 db", too_long };

    memset(too_long + 2, 'a', sizeof view.sender_host);
    for (size_t i = 0; i < sizeof unknown / sizeof unknown[0]; i++) {
        row.cells[0][16] = "5432 /run/my db";
        assert_true(postgres_answer_read(&row, &view));
        assert_int_equal(view.sender_port, 5432);
        assert_string_equal(view.sender_host, "/run/my db");
        row.cells[0][16] = unknown[i];
        assert_true(postgres_answer_read(&row, &view));
        assert_int_equal(view.sender_port, 0);
    }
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
    (void)pg_server_sql(&server, "INSERT INTO coord.canary VALUES (8, 99, '2000-01-01'), (9, 3, '2999-01-01')");
    assert_int_equal(look(fresh, PATIENCE_MS).view.canary_epoch, 41);
    (void)pg_server_sql(&server, "DELETE FROM coord.canary WHERE node > 2");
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

/* Whoever has the probes' password can leave each of these behind. */
TEST(what_the_role_can_do_to_itself_blinds_no_probe)
{
    static const char *const harms[] = { "ALTER ROLE coord SET local_preload_libraries = missing",
                                         "ALTER ROLE coord SET role = pg_read_all_settings",
                                         "UPDATE coord.canary SET written_at = 'infinity'" };

    for (size_t i = 0; i < sizeof harms / sizeof harms[0]; i++) {
        (void)pg_server_sql(&server, harms[i]);
        for (size_t j = 0; j < sizeof kinds / sizeof kinds[0]; j++) {
            struct probe *probe = probe_of(kinds[j], server.tcp_conninfo);
            struct seen seen = look(probe, PATIENCE_MS);

            expect(seen, PROBE_OK);
            assert_false(seen.view.no_canary);
            close_probe(probe);
        }
        (void)pg_server_sql(&server, "ALTER ROLE coord RESET ALL");
    }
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

TEST(a_lowered_timeout_shortens_the_wait_for_a_lock_without_a_login)
{
    struct probe *probe = probe_of(POSTGRES_READ, server.tcp_conninfo);
    PGconn *locker = PQconnectdb(server.socket_conninfo);
    struct seen seen;

    expect(look(probe, PATIENCE_MS), PROBE_OK);
    (void)pg_server_sql(&server, "ALTER ROLE coord NOLOGIN");
    PQclear(PQexec(locker, "BEGIN; LOCK coord.canary"));
    seen = look(probe, PATIENCE_MS / 4);
    PQfinish(locker);
    (void)pg_server_sql(&server, "ALTER ROLE coord LOGIN");
    expect(seen, PROBE_OK);
    assert_true(seen.view.no_canary);
    close_probe(probe);
}

TEST(a_canary_outwaits_a_lock_whatever_the_servers_own_lock_timeout)
{
    struct probe *probe = probe_of(POSTGRES_CANARY, server.tcp_conninfo);
    PGconn *locker = PQconnectdb(server.socket_conninfo);
    struct seen seen;

    (void)pg_server_sql(&server, "ALTER ROLE coord SET lock_timeout = '10ms'");
    PQclear(PQexec(locker, "BEGIN; LOCK coord.canary"));
    assert_true(PQsendQuery(locker, "SELECT pg_sleep(1); COMMIT"));
    seen = look(probe, PATIENCE_MS);
    PQfinish(locker);
    (void)pg_server_sql(&server, "ALTER ROLE coord RESET lock_timeout");
    expect(seen, PROBE_OK);
    close_probe(probe);
}

TEST(a_role_that_may_not_set_its_timeouts_logs_in_with_them)
{
    struct probe *probe = probe_of(POSTGRES_READ, server.tcp_conninfo);
    struct seen seen;

    expect(look(probe, PATIENCE_MS), PROBE_OK);
    (void)pg_server_sql(&server, "REVOKE EXECUTE ON FUNCTION set_config FROM PUBLIC; ALTER ROLE coord NOLOGIN");
    seen = look(probe, 2 * PATIENCE_MS);
    (void)pg_server_sql(&server, "ALTER ROLE coord LOGIN");
    assert_string_equal(seen.view.sqlstate, "28000");
    expect(look(probe, 2 * PATIENCE_MS), PROBE_OK);
    (void)pg_server_sql(&server, "GRANT EXECUTE ON FUNCTION set_config TO PUBLIC");
    close_probe(probe);
}

TEST(a_login_that_meets_a_lock_is_tried_again_within_the_look)
{
    struct probe *probe = probe_of(POSTGRES_FRESH, server.tcp_conninfo);
    struct seen seen;
    char conninfo[512];
    PGconn *locker;

    (void)snprintf(conninfo, sizeof conninfo, "%s user=postgres", server.socket_conninfo);
    locker = PQconnectdb(conninfo);
    PQclear(PQexec(locker, "BEGIN; LOCK pg_db_role_setting")); /* a login reads it after its options */
    assert_int_equal(PQtransactionStatus(locker), PQTRANS_INTRANS);
    assert_true(PQsendQuery(locker, "SELECT pg_sleep(4); COMMIT")); /* longer than a third of the look */
    seen = look(probe, 10000);
    PQfinish(locker);
    expect(seen, PROBE_OK);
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

AROUND_ALL_TESTS(create, loop_close);
