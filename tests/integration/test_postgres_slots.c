/* What a node says of the replication slots at its server. A move leaves slots behind, and PostgreSQL says nothing while they fill a disk. */
#include <signal.h>
#include <stdlib.h>

#include "base/text.h"
#include "postgres/upkeep.h"
#include "tests/integration/pg_fixture.h"
#include "tests/test.h"

static struct pg_server primary, standby;

static const char *remark(const struct pg_server *s)
{
    char sql[5000];

    text_set(sql, sizeof sql, "SET ROLE coord_local; %s", upkeep_remark_sql);
    return pg_server_sql(s, sql);
}

static void await_replay(void)
{
    char sql[100];

    text_set(sql, sizeof sql, "SELECT pg_last_wal_replay_lsn() >= '%s'",
             pg_server_sql(&primary, "SELECT pg_current_wal_lsn()"));
    pg_server_await(&standby, sql, "t");
}

static void set(const struct pg_server *s, const char *name, const char *value)
{
    char sql[200];

    text_set(sql, sizeof sql, "ALTER SYSTEM SET %s = '%s'", name, value);
    (void)pg_server_sql(s, sql);
    (void)pg_server_sql(s, "SELECT pg_reload_conf()");
    text_set(sql, sizeof sql, "SHOW %s", name);
    pg_server_await(s, sql, value);
}

/* Failover slots came with PostgreSQL 17. `tests/run versions` runs these tests. */
static bool has_failover_slots(void)
{
    return strtol(pg_server_sql(&primary, "SHOW server_version_num"), NULL, 10) >= 170000;
}

TEST(a_standbys_unused_slot_that_keeps_much_wal_is_named)
{
    (void)pg_server_sql(&standby, "SELECT pg_create_physical_replication_slot('barman', true)");
    assert_string_equal(remark(&standby), "");
    (void)pg_server_sql(&primary, "SELECT pg_logical_emit_message(true, 'x', repeat('x', 40 << 20))");
    await_replay();
    assert_says(remark(&standby), "slot barman keeps more WAL than max_wal_size");
    (void)pg_server_sql(&standby, "SELECT pg_drop_replication_slot('barman')");
    assert_string_equal(remark(&standby), "");
}

TEST(a_slot_that_logical_subscribers_would_wait_for_in_vain_is_named)
{
    if (!has_failover_slots())
        skip();
    set(&primary, "synchronized_standby_slots", "Site_B");
    set(&standby, "synchronized_standby_slots", "site_a");
    assert_string_equal(remark(&primary), "");
    assert_string_equal(remark(&standby), "");
    set(&standby, "synchronized_standby_slots", "site_a, site_b"); /* as a base backup has it */
    assert_says(remark(&standby), "would wait for the slot site_b");
    set(&standby, "synchronized_standby_slots", "");
    (void)pg_server_sql(&primary, "SELECT pg_create_physical_replication_slot('site_d')");
    set(&primary, "synchronized_standby_slots", "site_b, site_d");
    (void)pg_server_sql(&primary, "SELECT pg_drop_replication_slot('site_d')");
    assert_says(remark(&primary), "would wait for the slot site_d");
    set(&primary, "synchronized_standby_slots", "");
}

/* The standby has no longer the catalog rows that the slot needs, so its copy is temporary until the subscriber has read on. */
TEST(a_failover_slot_that_a_move_would_lose_is_named)
{
    if (!has_failover_slots())
        skip();
    (void)pg_server_sql(&primary, "SELECT pg_create_logical_replication_slot('cdc', 'pgoutput', false, false, true)");
    (void)pg_server_sql(&primary, "CREATE TABLE later ()");
    await_replay();
    set(&standby, "sync_replication_slots", "on");
    pg_server_await(&standby, "SELECT count(*) FROM pg_replication_slots WHERE synced AND temporary", "1");
    assert_says(remark(&standby), "failover slot cdc is not complete");
    for (int i = 0; i < 300 && remark(&standby)[0] != '\0'; i++) {
        (void)pg_server_sql(&primary, "SELECT pg_current_xact_id()");
        (void)pg_server_sql(&primary, "SELECT pg_log_standby_snapshot()");
        (void)pg_server_sql(&primary, "SELECT pg_replication_slot_advance('cdc', pg_current_wal_lsn())");
        uv_sleep(100);
    }
    assert_string_equal(pg_server_sql(&standby, "SELECT synced AND NOT temporary FROM pg_replication_slots"), "t");
    assert_string_equal(remark(&standby), "");
}

TEST(a_logical_slot_that_stays_at_an_old_primary_is_named_unless_it_keeps_up)
{
    char signal_file[200];
    const char *touch[] = { "/usr/bin/touch", signal_file, NULL };

    (void)pg_server_sql(&primary, "SELECT pg_create_logical_replication_slot('old', 'pgoutput')");
    (void)pg_server_sql(&primary, "SELECT pg_logical_emit_message(true, 'x', repeat('x', 40 << 20))");
    if (has_failover_slots()) /* so that it is not named for being behind */
        (void)pg_server_sql(&primary, "SELECT pg_replication_slot_advance('cdc', pg_current_wal_lsn())");
    (void)pg_server_sql(&primary, "SELECT pg_create_logical_replication_slot('polled', 'pgoutput')");
    assert_string_equal(remark(&primary), "");
    pg_server_signal_wait(&primary, SIGINT);
    pg_server_signal_wait(&standby, SIGINT);
    text_set(signal_file, sizeof signal_file, "%s/standby.signal", primary.data_dir);
    assert_int_equal(pg_fixture_run(touch), 0);
    pg_server_start(&primary, true);
    (void)pg_server_sql(&primary, "SELECT pg_drop_replication_slot('site_b')"); /* as a rejoin does */
    assert_says(remark(&primary), "its unused logical slot ");
    (void)pg_server_sql(&primary, "SELECT pg_drop_replication_slot('old')");
    if (has_failover_slots()) {
        assert_says(remark(&primary), "its unused logical slot cdc ");
        (void)pg_server_sql(&primary, "SELECT pg_drop_replication_slot('cdc')");
    }
    assert_string_equal(remark(&primary), "");
}

static int create(void **state)
{
    char conninfo[100];

    (void)state;
    pg_server_create(&primary, "primary",
                     "wal_level = logical\nmax_wal_size = 32MB\nmin_wal_size = 32MB\nhot_standby_feedback = on");
    (void)pg_server_sql(&primary, "SELECT pg_create_physical_replication_slot('site_b')");
    pg_server_create_standby(&standby, "standby", &primary);
    pg_server_signal_wait(&standby, SIGINT);
    pg_server_configure(&standby, "wal_level = logical");
    pg_server_start(&standby, true);
    text_set(conninfo, sizeof conninfo, "host=127.0.0.1 port=%u user=postgres dbname=postgres", (unsigned)primary.port);
    set(&standby, "primary_conninfo", conninfo);
    set(&standby, "primary_slot_name", "site_b");
    pg_server_await(&primary, "SELECT active FROM pg_replication_slots", "t");
    return 0;
}

AROUND_ALL_TESTS(create, NULL);
