/* Which settings a severed standby gets back, and where they stand then. */
#include <signal.h>
#include <unistd.h>

#include "base/text.h"
#include "postgres/sever.h"
#include "tests/integration/session_rig.h"

static struct pg_server primary;
static char saved_path[160];
static const struct sever_file saved_file = { saved_path, "site-a" };

static void sever(const struct pg_server *s)
{
    (void)ends(sever_begin(at(s), saved_file, "", 0, true), STATUS_OK);
}

static void unsever(const struct pg_server *s)
{
    (void)ends(unsever_begin(at(s), saved_file), STATUS_OK);
}

TEST(a_standby_is_not_led_back_to_an_earlier_primary)
{
    static struct pg_server third;

    pg_server_create_standby(&third, "third", &primary);
    sever(&third);
    (void)ends(unsever_begin(at(&third), (struct sever_file){ saved_path, "site-b" }), STATUS_OK);
    pg_server_await(&third, "SHOW wal_retrieve_retry_interval", "5s");
    assert_string_equal(pg_server_sql(&third, "SHOW primary_conninfo"), "");
    assert_int_not_equal(access(saved_path, F_OK), 0);
    pg_server_signal_wait(&third, SIGINT);
}

TEST(settings_from_a_persons_file_come_from_there_again_also_after_ignored_reloads)
{
    static const char own[] = "SELECT count(*) FROM pg_settings WHERE sourcefile LIKE '%/postgresql.conf' AND "
                              "name IN ('primary_conninfo', 'wal_retrieve_retry_interval')";
    static struct pg_server kept;
    char lines[1000];

    pg_server_create_standby(&kept, "kept", &primary);
    text_set(lines, sizeof lines,
             "wal_retrieve_retry_interval = 3s\nprimary_conninfo = %s\ninclude_if_exists = '%s.conf'\n",
             pg_server_sql(&kept, "SELECT quote_literal(current_setting('primary_conninfo'))"), saved_path);
    pg_server_configure(&kept, lines);
    (void)pg_server_sql(&kept, "ALTER SYSTEM RESET primary_conninfo");
    (void)pg_server_sql(&kept, "SELECT pg_reload_conf()");
    pg_server_await(&kept, own, "2");
    sever(&kept);
    text_set(lines, sizeof lines, "%s.conf", saved_path);
    write_text(lines, "this is no setting\n");
    unsever(&kept);
    sever(&kept); /* it finds the empty value still in force */
    assert_int_equal(unlink(lines), 0);
    unsever(&kept);
    pg_server_await(&kept, own, "2");
    pg_server_signal_wait(&kept, SIGINT);
}

TEST(a_value_of_alter_system_goes_back_there)
{
    static struct pg_server altered;

    pg_server_create_standby(&altered, "altered", &primary);
    (void)pg_server_sql(&altered, "ALTER SYSTEM SET wal_retrieve_retry_interval = '3s'");
    (void)pg_server_sql(&altered, "SELECT pg_reload_conf()");
    pg_server_await(&altered, "SHOW wal_retrieve_retry_interval", "3s");
    sever(&altered);
    pg_server_await(&altered, "SHOW wal_retrieve_retry_interval", "99ms"); /* the value that rejoin.sh removes */
    unsever(&altered);
    pg_server_await(&altered, "SHOW wal_retrieve_retry_interval", "3s");
}

TEST(a_hardened_server_is_severed_and_led_back)
{
    static struct pg_server hard;
    char before[1000];

    (void)pg_server_sql(&primary,
                        "REVOKE ALL ON pg_stat_activity FROM PUBLIC; ALTER DATABASE coord SET backslash_quote = off");
    pg_server_create_standby(&hard, "hard", &primary);
    text_set(before, sizeof before, "%s", pg_server_sql(&hard, "SHOW primary_conninfo"));
    assert_says(before, "'");
    sever(&hard);
    unsever(&hard);
    pg_server_await(&hard, "SHOW primary_conninfo", before);
}

static int create(void **state)
{
    (void)state;
    pg_server_create(&primary, "primary", "wal_keep_size = 256MB");
    text_set(saved_path, sizeof saved_path, "%s/saved", pg_fixture_dir());
    return uv_loop_init(&loop);
}

AROUND_ALL_TESTS(create, loop_close);
