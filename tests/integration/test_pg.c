/* io/pg against a real server: what comes back, what is refused, and that every end comes once and later. */
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>
#include <uv.h>

#include "io/pg_internal.h"
#include "tests/integration/pg_fixture.h"
#include "tests/test.h"

#define PATIENCE_MS 20000

static struct pg_server server;

struct outcome {
    bool ended;
    struct error err;
    char sqlstate[6];
    uint32_t row_count;
    char first[128];
    char second[128];
    bool second_null;
};

static void on_connected(void *ctx, const char *sqlstate, const struct error *err)
{
    struct outcome *o = ctx;

    assert_false(o->ended);
    o->ended = true;
    o->err = err != NULL ? *err : ERROR_NONE;
    (void)snprintf(o->sqlstate, sizeof o->sqlstate, "%s", sqlstate);
}

static void on_answer(void *ctx, const struct pg_result *result, const struct error *err)
{
    struct outcome *o = ctx;

    on_connected(ctx, result->sqlstate, err);
    o->row_count = result->row_count;
    if (result->row_count > 0 && result->cells[0][0] != NULL)
        (void)snprintf(o->first, sizeof o->first, "%s", result->cells[0][0]);
    if (result->row_count > 0 && result->column_count > 1) {
        o->second_null = result->cells[0][1] == NULL;
        (void)snprintf(o->second, sizeof o->second, "%s", o->second_null ? "" : result->cells[0][1]);
    }
}

static void expect(const struct outcome *o, enum status status)
{
    if (o->err.status != status)
        print_error("expected %s, got %s: %s\n", status_word(status), status_word(o->err.status), o->err.text);
    assert_int_equal(o->err.status, status);
}

static struct outcome connect_to(struct pg *pg, const char *conninfo, uint32_t timeout_ms, enum status status)
{
    struct outcome o = { .ended = false };

    pg_connect_begin(pg, conninfo, NULL, timeout_ms, on_connected, &o);
    assert_false(o.ended);
    loop_until(&loop, &o.ended);
    expect(&o, status);
    assert_int_equal(pg_is_open(pg), status == STATUS_OK);
    return o;
}

static struct outcome query(struct pg *pg, const char *sql, const char *const *params, uint32_t count,
                            enum status status)
{
    struct outcome o = { .ended = false };

    pg_query_begin(pg, sql, params, count, PATIENCE_MS, on_answer, &o);
    assert_false(o.ended);
    loop_until(&loop, &o.ended);
    expect(&o, status);
    return o;
}

static void destroy_pg(struct pg *pg)
{
    bool closed = false;

    pg_destroy(pg, set_flag, &closed);
    assert_false(closed);
    loop_until(&loop, &closed);
}

TEST(parameters_rows_and_nulls_come_back_as_text)
{
    const char *params[2] = { "it's \\ \"so\"", NULL };
    struct pg *pg = pg_create(&loop);
    struct outcome o;

    (void)connect_to(pg, server.tcp_conninfo, PATIENCE_MS, STATUS_OK);
    o = query(pg, "SELECT $1::text, $2::int FROM generate_series(1, 3)", params, 2, STATUS_OK);
    assert_int_equal(o.row_count, 3);
    assert_string_equal(o.first, params[0]);
    assert_true(o.second_null);
    destroy_pg(pg);
}

/* A setting or a translated error may hold any bytes. Asked for UTF-8, the server would send an error about them instead. */
TEST(the_servers_texts_come_as_they_are)
{
    struct pg *pg = pg_create(&loop);
    char conninfo[sizeof server.tcp_conninfo + 40];

    (void)snprintf(conninfo, sizeof conninfo, "%s dbname=bytes client_encoding=UTF8", server.tcp_conninfo);
    (void)pg_server_sql(&server, "CREATE DATABASE bytes TEMPLATE template0 ENCODING SQL_ASCII LOCALE 'C'");
    (void)pg_server_sql(&server, "ALTER DATABASE bytes SET standard_conforming_strings = off");
    (void)connect_to(pg, conninfo, PATIENCE_MS, STATUS_OK);
    assert_string_equal(query(pg, "SELECT E'gr\\374n' || '\\w'", NULL, 0, STATUS_OK).first, "gr\374n\\w");
    destroy_pg(pg);
}

TEST(no_statement_is_compiled_whatever_the_planner_expects)
{
    struct pg *pg = pg_create(&loop);
    char conninfo[sizeof server.tcp_conninfo + 60];

    (void)snprintf(conninfo, sizeof conninfo, "%s options='-c jit=on -c jit_above_cost=0'", server.tcp_conninfo);
    (void)connect_to(pg, conninfo, PATIENCE_MS, STATUS_OK);
    assert_string_equal(query(pg, "SHOW jit", NULL, 0, STATUS_OK).first, "off");
    destroy_pg(pg);
}

TEST(an_error_does_not_end_the_session)
{
    struct pg *pg = pg_create(&loop);
    char conninfo[sizeof server.tcp_conninfo + 60];

    (void)snprintf(conninfo, sizeof conninfo, "%s options='-c exit_on_error=on'", server.tcp_conninfo);
    (void)connect_to(pg, conninfo, PATIENCE_MS, STATUS_OK);
    (void)query(pg, "SELECT 1 / 0", NULL, 0, STATUS_FAILED);
    assert_true(pg_is_open(pg));
    destroy_pg(pg);
}

/* The server reads nothing at first, so most of the statement stays in libpq when the call returns. */
TEST(a_statement_that_does_not_fit_into_the_socket_is_sent_in_parts)
{
    static char large[16000001];
    struct pg *pg = pg_create(&loop);
    struct outcome o = { .ended = false };

    memset(large, 'x', sizeof large - 1);
    (void)connect_to(pg, server.socket_conninfo, PATIENCE_MS, STATUS_OK);
    pg_server_signal_all(&server, SIGSTOP);
    pg_query_begin(pg, "SELECT octet_length($1::text)", (const char *[]){ large }, 1, PATIENCE_MS, on_answer, &o);
    pg_server_signal_all(&server, SIGCONT);
    loop_until(&loop, &o.ended);
    expect(&o, STATUS_OK);
    assert_string_equal(o.first, "16000000");
    destroy_pg(pg);
}

TEST(an_sql_error_leaves_the_connection_open)
{
    struct pg *pg = pg_create(&loop);
    struct outcome o;

    (void)connect_to(pg, server.socket_conninfo, PATIENCE_MS, STATUS_OK);
    o = query(pg, "SELECT 1/0", NULL, 0, STATUS_FAILED);
    assert_string_equal(o.sqlstate, "22012");
    assert_int_equal(o.row_count, 0);
    assert_string_equal(o.err.text, "division by zero [22012]");
    assert_true(pg_is_open(pg));
    (void)query(pg, "DO $$BEGIN RAISE WARNING 'careful'; END$$", NULL, 0, STATUS_OK);
    o = query(pg, "SELECT 42", NULL, 0, STATUS_OK);
    assert_string_equal(o.first, "42");
    destroy_pg(pg);
}

TEST(answers_beyond_the_limits_are_refused)
{
    static const char *const statements[] = {
        "SELECT generate_series(1, 33)",
        "SELECT repeat('x', 9000), repeat('x', 9000)",
        "SELECT 1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24,25",
    };

    for (size_t i = 0; i < sizeof statements / sizeof statements[0]; i++) {
        struct pg *pg = pg_create(&loop);

        (void)connect_to(pg, server.socket_conninfo, PATIENCE_MS, STATUS_OK);
        (void)query(pg, statements[i], NULL, 0, STATUS_FULL);
        assert_false(pg_is_open(pg));
        (void)query(pg, "SELECT 1", NULL, 0, STATUS_UNREACHABLE);
        (void)connect_to(pg, server.socket_conninfo, PATIENCE_MS, STATUS_OK); /* the same object goes on */
        destroy_pg(pg);
    }
}

/* libpq drops a notice, so only one that was never read whole can fail the statement. */
TEST(a_huge_message_is_not_read_to_its_end_and_many_small_ones_are)
{
    struct pg *pg = pg_create(&loop);

    (void)connect_to(pg, server.socket_conninfo, PATIENCE_MS, STATUS_OK);
    (void)query(pg, "DO $$ BEGIN FOR i IN 1..2000 LOOP RAISE NOTICE '%', repeat('x', 9000); END LOOP; END $$", NULL, 0,
                STATUS_OK);
    /* It is refused each time. Now and then it comes so fast that libpq reads it in one call. */
    for (unsigned tries = 1;; tries++) {
        struct outcome o =
            query(pg, "DO $$ BEGIN RAISE NOTICE '%', repeat('x', 100000000); END $$", NULL, 0, STATUS_FULL);

        assert_false(pg_is_open(pg));
        if (strstr(o.err.text, "the answer is longer") != NULL)
            break;
        assert_true(tries < 10);
        (void)connect_to(pg, server.socket_conninfo, PATIENCE_MS, STATUS_OK);
    }
    destroy_pg(pg);
}

int __real_PQconsumeInput(PGconn *conn);
int __wrap_PQconsumeInput(PGconn *conn);

static PGconn *last_read;

int __wrap_PQconsumeInput(PGconn *conn)
{
    last_read = conn;
    return __real_PQconsumeInput(conn);
}

TEST(notifications_do_not_pile_up)
{
    struct pg *pg = pg_create(&loop);

    (void)connect_to(pg, server.socket_conninfo, PATIENCE_MS, STATUS_OK);
    (void)query(pg, "LISTEN news", NULL, 0, STATUS_OK);
    (void)query(pg, "DO $$ BEGIN NOTIFY news, 'one'; NOTIFY news, 'two'; END $$", NULL, 0, STATUS_OK);
    assert_null(PQnotifies(last_read));
    destroy_pg(pg);
}

TEST(a_copy_after_an_error_ends_the_answer)
{
    static struct pg_collect collect;
    PGresult *copy = PQmakeEmptyPGresult(NULL, PGRES_COPY_OUT);

    (void)error_set(&collect.err, STATUS_FAILED, "an SQL error");
    pg_collect_add(&collect, copy);
    PQclear(copy);
    assert_int_equal(collect.err.status, STATUS_INVALID);
}

TEST(what_could_block_or_leak_is_refused)
{
    static const char *const conninfos[] = { "host=db.example.test user=coord",
                                             "host=/tmp",
                                             "user=coord",
                                             "service=prod user=coord host=/tmp",
                                             "host=10.0.0.1,db user=coord",
                                             "hostaddr=name user=coord",
                                             "this is not one; password=secret" };
    struct pg *pg = pg_create(&loop);

    for (size_t i = 0; i < sizeof conninfos / sizeof conninfos[0]; i++) {
        struct outcome o = connect_to(pg, conninfos[i], PATIENCE_MS, STATUS_INVALID);

        assert_null(strstr(o.err.text, "secret"));
    }
    destroy_pg(pg);
}

TEST(a_refusal_by_the_server_has_its_sqlstate)
{
    struct pg *pg = pg_create(&loop);
    char conninfo[300];
    struct outcome o;

    (void)snprintf(conninfo, sizeof conninfo, "host=127.0.0.1 port=%u user=coord dbname=nowhere", server.port);
    o = connect_to(pg, conninfo, PATIENCE_MS, STATUS_REFUSED);
    assert_string_equal(o.sqlstate, "3D000");
    (void)snprintf(conninfo, sizeof conninfo, "host=127.0.0.1 port=%u user=coord", pg_fixture_free_port());
    o = connect_to(pg, conninfo, PATIENCE_MS, STATUS_UNREACHABLE);
    assert_string_equal(o.sqlstate, "");
    assert_non_null(strstr(o.err.text, "refused"));
    destroy_pg(pg);
}

TEST(a_stopped_server_ends_at_our_deadline)
{
    struct pg *pg = pg_create(&loop);
    struct pg *other = pg_create(&loop);
    struct outcome o = { .ended = false };

    (void)connect_to(pg, server.tcp_conninfo, PATIENCE_MS, STATUS_OK);
    pg_server_signal_all(&server, SIGSTOP);
    pg_query_begin(pg, "SELECT 1", NULL, 0, 100, on_answer, &o);
    loop_until(&loop, &o.ended);
    expect(&o, STATUS_TIMED_OUT);
    assert_false(pg_is_open(pg));
    (void)connect_to(other, server.tcp_conninfo, 100, STATUS_TIMED_OUT);
    pg_server_signal_all(&server, SIGCONT);
    destroy_pg(pg);
    destroy_pg(other);
}

/* A listener whose queue is full ignores further connections, as a host that is cut off does. */
TEST(a_host_that_ignores_the_connection_was_not_reached)
{
    struct sockaddr_in address = { AF_INET, htons(pg_fixture_free_port()), { htonl(INADDR_LOOPBACK) }, { 0 } };
    int listener = socket(AF_INET, SOCK_STREAM, 0), first = socket(AF_INET, SOCK_STREAM, 0);
    struct pg *pg = pg_create(&loop);
    char conninfo[100];

    assert_true(bind(listener, (struct sockaddr *)&address, sizeof address) == 0 && listen(listener, 0) == 0);
    assert_int_equal(connect(first, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(poll(&(struct pollfd){ .fd = listener, .events = POLLIN }, 1, PATIENCE_MS), 1);
    (void)snprintf(conninfo, sizeof conninfo, "host=127.0.0.1 port=%u user=coord", ntohs(address.sin_port));
    pg_set_patient(pg);
    (void)connect_to(pg, conninfo, 20, STATUS_TIMED_OUT);
    assert_false(pg_was_reached(pg) || pg_is_late(pg));
    destroy_pg(pg);
    assert_true(close(first) == 0 && close(listener) == 0);
}

/* As after a stall of this process: the deadline comes before the login was sent, so the server will never say anything. */
TEST(a_connection_on_which_nothing_was_sent_is_not_waited_for)
{
    struct pg *pg = pg_create(&loop);
    struct outcome o = { .ended = false };

    pg_set_patient(pg);
    pg_connect_begin(pg, server.tcp_conninfo, NULL, 0, on_connected, &o);
    (void)uv_run(&loop, UV_RUN_DEFAULT); /* in this mode every libuv begins with the timers */
    expect(&o, STATUS_TIMED_OUT);
    assert_false(pg_is_late(pg));
    destroy_pg(pg);
}

TEST(a_session_ended_by_the_server_is_unknown)
{
    struct pg *pg = pg_create(&loop);
    struct outcome o;

    (void)connect_to(pg, server.tcp_conninfo, PATIENCE_MS, STATUS_OK);
    o = query(pg, "SELECT pg_terminate_backend(pg_backend_pid())", NULL, 0, STATUS_UNKNOWN);
    assert_string_equal(o.sqlstate, "57P01");
    assert_false(pg_is_open(pg));
    destroy_pg(pg);
}

TEST(cancel_and_destroy_end_what_is_under_way)
{
    struct pg *pg = pg_create(&loop);
    struct outcome connecting = { .ended = false };
    struct outcome asking = { .ended = false };

    pg_connect_begin(pg, server.tcp_conninfo, NULL, PATIENCE_MS, on_connected, &connecting);
    pg_cancel(pg);
    assert_false(connecting.ended);
    loop_until(&loop, &connecting.ended);
    expect(&connecting, STATUS_CANCELED);
    (void)connect_to(pg, server.tcp_conninfo, PATIENCE_MS, STATUS_OK);
    pg_query_begin(pg, "SELECT pg_sleep(10)", NULL, 0, PATIENCE_MS, on_answer, &asking);
    destroy_pg(pg);
    assert_true(asking.ended);
    expect(&asking, STATUS_CANCELED);
}

/* The loop stands still for longer than the deadline while the answer arrives: it came in time. */
TEST(an_answer_that_waited_for_us_counts)
{
    struct pg *pg = pg_create(&loop);
    struct outcome o = { .ended = false };

    (void)connect_to(pg, server.tcp_conninfo, PATIENCE_MS, STATUS_OK);
    pg_query_begin(pg, "SELECT 7", NULL, 0, 200, on_answer, &o);
    (void)pg_server_sql(&server, "SELECT pg_sleep(0.5)"); /* blocks this thread */
    loop_until(&loop, &o.ended);
    expect(&o, STATUS_OK);
    assert_string_equal(o.first, "7");
    destroy_pg(pg);
}

TEST(no_setting_of_a_role_or_a_database_moves_the_search_path)
{
    static const char *const options[] = { "", " options='-c search_path=evil -c lock_timeout=1s'" };
    struct pg *pg = pg_create(&loop);
    char conninfo[400];

    (void)pg_server_sql(&server, "ALTER DATABASE coord SET search_path = evil, pg_catalog");
    (void)pg_server_sql(&server, "ALTER ROLE coord SET search_path = evil, pg_catalog");
    (void)pg_server_sql(&server, "ALTER ROLE coord IN DATABASE coord SET search_path = evil, pg_catalog");
    for (int i = 0; i < 2; i++) {
        (void)snprintf(conninfo, sizeof conninfo, "%s%s", server.tcp_conninfo, options[i]);
        (void)connect_to(pg, conninfo, PATIENCE_MS, STATUS_OK);
        assert_string_equal(query(pg, "SHOW search_path", NULL, 0, STATUS_OK).first, "pg_catalog,pg_temp");
    }
    assert_string_equal(query(pg, "SHOW lock_timeout", NULL, 0, STATUS_OK).first, "1s"); /* its other options count */
    destroy_pg(pg);
}

/* A standby refuses every query of a serializable transaction, and a timeout would cancel a checkpoint. */
TEST(no_default_for_clients_hinders_our_statements)
{
    static const char sql[] = "SELECT concat_ws(',', current_setting('transaction_isolation'),"
                              " current_setting('statement_timeout'), current_setting('idle_session_timeout'))";
    struct pg *pg = pg_create(&loop);

    (void)pg_server_sql(&server, "ALTER ROLE coord SET default_transaction_isolation = serializable;"
                                 "ALTER ROLE coord SET statement_timeout = '1h';"
                                 "ALTER ROLE coord SET idle_session_timeout = '1h'");
    (void)connect_to(pg, server.tcp_conninfo, PATIENCE_MS, STATUS_OK);
    assert_string_equal(query(pg, sql, NULL, 0, STATUS_OK).first, "read committed,0,0");
    assert_string_equal(query(pg, "SHOW tcp_keepalives_idle", NULL, 0, STATUS_OK).first, "5");
    assert_string_equal(
        query(pg, "SELECT count(*) FROM pg_settings WHERE name = 'transaction_timeout' AND source <> 'database'", NULL,
              0, STATUS_OK)
            .first,
        "0");
    destroy_pg(pg);
}

TEST(conninfo_parts_are_quoted)
{
    const struct pg_login login = { .host = "db-a",
                                    .address = "10.0.0.1",
                                    .port = 5432,
                                    .user = "o'neil",
                                    .dbname = "",
                                    .password = "a\\b c",
                                    .in_clear = true };
    struct error err = ERROR_NONE;
    char out[PG_CONNINFO_MAX];

    assert_int_equal(pg_conninfo_format(out, sizeof out, &login, &err), STATUS_OK);
    assert_string_equal(out, "host='db-a' hostaddr='10.0.0.1' port='5432' user='o\\'neil' password='a\\\\b c'"
                             " sslmode='disable'");
    assert_int_equal(pg_conninfo_format(out, 20, &login, &err), STATUS_FULL);
    assert_string_equal(out, "");
}

static int create(void **state)
{
    (void)state;
    pg_server_create(&server, "server", "");
    return uv_loop_init(&loop);
}

AROUND_ALL_TESTS(create, loop_close);
