/* postgres/ against a real streaming pair, as a role without superuser rights. */
#include <inttypes.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "io/clock.h"
#include "postgres/checkpoint.h"
#include "postgres/position.h"
#include "postgres/promote.h"
#include "postgres/sever.h"
#include "postgres/standby_names.h"
#include "tests/integration/session_rig.h"
#include "tests/test.h"

static struct pg_server primary;
static struct pg_server standby;
static struct pg_server unsevered; /* a second standby, promoted without having been severed */
static char saved_path[160];

static const struct sever_file saved_file = { saved_path, "site-a" };

static struct session_result position_of(const struct pg_server *s)
{
    return ends(position_begin(at(s)), STATUS_OK);
}

static struct session_result sever(const struct pg_server *s, const char *slot, enum status expected)
{
    return ends(sever_begin(at(s), saved_file, slot, 0, true), expected);
}

static void unsever(const struct pg_server *s)
{
    (void)ends(unsever_begin(at(s), saved_file), STATUS_OK);
}

TEST(positions_of_a_pair_agree)
{
    struct session_result p = position_of(&primary);
    struct session_result s = ends(position_await_begin(at(&standby), p.position.lsn, PATIENCE_MS), STATUS_OK);

    assert_false(p.in_recovery);
    assert_false(p.receiver_running);
    assert_true(s.in_recovery);
    assert_true(s.receiver_running && s.receiver_streaming);
    assert_int_equal(s.position.timeline, p.position.timeline);
    assert_true(p.position.lsn > 0 && s.position.lsn >= p.position.lsn);
}

static bool check_abandoned;

/* Takes the rest of the session's time, however long the login took. */
static void *check_that_hangs(struct session *s, int backend_pid)
{
    (void)backend_pid;
    s->timeout_ms = 0;
    return &check_abandoned;
}

TEST(a_server_that_cannot_be_identified_in_time_is_left_alone)
{
    static const struct session_check check = { check_that_hangs, set_flag };
    struct session_request request = at(&standby);

    request.check = &check;
    (void)ends(sever_begin(request, saved_file, "", 0, true), STATUS_TIMED_OUT);
    assert_says(outcome.err.text, "could not be identified");
    assert_true(check_abandoned);
    assert_true(position_of(&standby).receiver_streaming);
}

TEST(a_severed_standby_stays_where_it_is_until_it_is_reversed)
{
    struct session_result frozen = sever(&standby, "", STATUS_OK), again;
    uint64_t replayed = strtoull(pg_server_sql(&standby, "SELECT pg_last_wal_replay_lsn() - '0/0'"), NULL, 10);
    struct stat file;

    assert_false(frozen.receiver_running);
    assert_int_equal(stat(saved_path, &file), 0);
    assert_int_equal(file.st_mode & 0777, 0600);
    (void)pg_server_sql(&primary, "CREATE TABLE later AS SELECT generate_series(1, 1000)");
    again = sever(&standby, "", STATUS_OK);
    assert_true(again.position.lsn == frozen.position.lsn && again.position.timeline == frozen.position.timeline);
    pg_server_signal_wait(&standby, SIGINT); /* it stays severed over a restart, where the received position is gone */
    pg_server_start(&standby, true);
    again = position_of(&standby);
    assert_false(again.receiver_running);
    /* The bytes of a record that did not arrive whole are not counted any more. */
    assert_true(again.position.lsn >= replayed && again.position.lsn <= frozen.position.lsn);
    assert_int_equal(again.position.timeline, frozen.position.timeline);
    assert_string_equal(pg_server_sql(&standby, "SELECT to_regclass('later') IS NULL"), "t");
    unsever(&standby);
    pg_server_await(&standby, "SELECT to_regclass('later') IS NULL", "f");
    pg_server_await(&standby, "SELECT count(*) FROM later", "1000");
    assert_string_equal(pg_server_sql(&standby, "SHOW wal_retrieve_retry_interval"), "5s");
    assert_int_not_equal(access(saved_path, F_OK), 0);
    unsever(&standby); /* nothing is saved: nothing to do */
}

/* The sever is canceled when it has written the empty primary_conninfo, and has not reloaded yet. */
TEST(a_sever_that_broke_off_before_its_reload_is_reversed)
{
    struct session *s = sever_begin(at(&standby), saved_file, "", 0, true);
    static const char written[] = "SELECT setting = '' FROM pg_file_settings WHERE name = 'primary_conninfo'";

    while (strcmp(pg_server_sql(&standby, written), "t") != 0)
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    session_cancel(s);
    (void)ends(s, STATUS_CANCELED);
    unsever(&standby);
    assert_string_equal(pg_server_sql(&standby, written), "f");
    pg_server_await(&standby, "SELECT status FROM pg_stat_wal_receiver", "streaming");
}

static void pause_replay(const struct pg_server *s)
{
    (void)pg_server_sql(s, "SELECT pg_wal_replay_pause()");
    pg_server_await(s, "SELECT pg_get_wal_replay_pause_state()", "paused");
}

TEST(a_sever_waits_until_the_confirmed_position_is_replayed)
{
    static const char flushed[] = "SELECT pg_current_wal_flush_lsn() - '0/0'";
    pid_t receiver = (pid_t)strtol(pg_server_sql(&standby, "SELECT pid FROM pg_stat_wal_receiver"), NULL, 10);
    char received[100];
    struct session *s;
    uint64_t confirmed_lsn;

    pause_replay(&standby);
    (void)pg_server_sql(&primary, "CREATE TABLE delayed ()");
    confirmed_lsn = strtoull(pg_server_sql(&primary, flushed), NULL, 10);
    (void)snprintf(received, sizeof received, "SELECT pg_last_wal_receive_lsn() - '0/0' >= %" PRIu64, confirmed_lsn);
    pg_server_await(&standby, received, "t");
    assert_true(receiver > 0 && kill(receiver, SIGTERM) == 0); /* a paused replay would keep it */
    s = sever_begin(at(&standby), saved_file, "", confirmed_lsn, true);
    for (int turn = 0; turn < 100 && !outcome.ended; turn++) /* several times what a sever needs that does not wait */
        (void)uv_run(&loop, UV_RUN_ONCE);
    (void)pg_server_sql(&standby, "SELECT pg_wal_replay_resume()");
    assert_true(ends(s, STATUS_OK).position.replayed_lsn >= confirmed_lsn);
    unsever(&standby);
    pg_server_await(&standby, "SELECT status FROM pg_stat_wal_receiver", "streaming");
}

/* A syntax error makes PostgreSQL ignore the reload. That must not stop a failover, and must not lose a write (docs/safety.md, Promotion). */
TEST(a_standby_that_connects_again_after_its_sever_keeps_what_it_confirmed)
{
    static struct pg_server deaf;
    struct session_result frozen;
    char sql[200];
    pid_t receiver;

    pg_server_create_standby(&deaf, "deaf", &primary);
    (void)pg_server_sql(&deaf, "ALTER SYSTEM SET wal_retrieve_retry_interval = '100ms'");
    (void)pg_server_sql(&deaf, "SELECT pg_reload_conf()");
    pg_server_await(&deaf, "SHOW wal_retrieve_retry_interval", "100ms");
    pg_server_configure(&deaf, "this is no setting\n");
    pause_replay(&deaf); /* meanwhile it asks for no new receiver, as if the primary were cut off */
    receiver = (pid_t)strtol(pg_server_sql(&deaf, "SELECT pid FROM pg_stat_wal_receiver"), NULL, 10);
    assert_true(receiver > 0 && kill(receiver, SIGTERM) == 0);
    frozen = sever(&deaf, "", STATUS_OK);
    (void)pg_server_sql(&deaf, "SELECT pg_wal_replay_resume()");
    pg_server_await(&deaf, "SELECT status FROM pg_stat_wal_receiver", "streaming");

    pause_replay(&deaf); /* the new rows are flushed there, and not replayed */
    (void)pg_server_sql(&primary, "CREATE TABLE confirmed AS SELECT generate_series(1, 1000)");
    (void)snprintf(sql, sizeof sql, "SELECT pg_last_wal_receive_lsn() >= '%s'",
                   pg_server_sql(&primary, "SELECT pg_current_wal_flush_lsn()"));
    pg_server_await(&deaf, sql, "t");
    assert_string_equal(pg_server_sql(&deaf, "SELECT to_regclass('confirmed') IS NULL"), "t");
    assert_true(position_of(&deaf).position.lsn > frozen.position.lsn);

    assert_false(ends(promote_begin(at(&deaf), 0), STATUS_OK).receiver_running);
    assert_string_equal(pg_server_sql(&deaf, "SELECT count(*) FROM confirmed"), "1000");
    pg_server_signal_wait(&deaf, SIGQUIT);
    assert_int_equal(unlink(saved_path), 0);
}

TEST(a_restarted_standby_is_severed_where_its_own_wal_ends)
{
    static struct pg_server late;
    uint64_t held_lsn;
    char sql[200];

    pg_server_create_standby(&late, "late", &primary);
    pause_replay(&late);
    (void)pg_server_sql(&primary, "CREATE TABLE backlog AS SELECT generate_series(1, 600000)");
    (void)snprintf(sql, sizeof sql, "SELECT pg_last_wal_receive_lsn() >= '%s'",
                   pg_server_sql(&primary, "SELECT pg_current_wal_flush_lsn()"));
    held_lsn = position_of(&primary).position.lsn;
    pg_server_await(&late, sql, "t");
    pg_server_signal_wait(&late, SIGQUIT);
    pg_server_start(&late, true);
    assert_true(sever(&late, "", STATUS_OK).position.lsn + 8192 >= held_lsn); /* the primary may have added a record */
    pg_server_signal_wait(&late, SIGQUIT);
    assert_int_equal(unlink(saved_path), 0);
}

static struct pg_server slow;
static uint64_t told_kb;

static void on_replay(void *ctx, uint64_t left_kb)
{
    (void)ctx;
    told_kb = left_kb;
}

static pid_t hung;

static void hang_at_replay(void *ctx, uint64_t left_kb)
{
    on_replay(ctx, left_kb);
    hung =
        (pid_t)strtol(pg_server_sql(&slow, "SELECT pid FROM pg_stat_activity WHERE pid <> pg_backend_pid()"
                                           " AND backend_type = 'client backend' ORDER BY backend_start DESC LIMIT 1"),
                      NULL, 10);
    assert_true(hung > 0 && kill(hung, SIGSTOP) == 0);
}

/* The backlog is old news then. */
static void a_server_that_hangs_is_not_said_to_replay(struct session_request request)
{
    request.timeout_ms = 6000;
    request.replays = hang_at_replay;
    (void)ends(sever_begin(request, saved_file, "", 0, true), STATUS_TIMED_OUT);
    assert_true(hung > 0 && kill(hung, SIGCONT) == 0);
    assert_null(strstr(outcome.err.text, "to replay"));
}

static struct session_request briefly_at(const struct pg_server *s)
{
    struct session_request request = at(s);

    request.timeout_ms = 3000;
    request.replays = on_replay;
    return request;
}

TEST(a_sever_and_a_promotion_that_wait_for_the_replay_say_so)
{
    pid_t replayer;

    pg_server_create_standby(&slow, "slow", &primary);
    pg_server_await(&slow, "SELECT status FROM pg_stat_wal_receiver", "streaming");
    replayer = (pid_t)strtol(pg_server_sql(&slow, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'"),
                             NULL, 10);
    assert_int_equal(kill(replayer, SIGSTOP), 0);
    (void)pg_server_sql(&primary, "CREATE TABLE unreplayed AS SELECT generate_series(1, 30000)");
    pg_server_await(&slow, "SELECT pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn() > 1024 * 1024", "t");
    (void)ends(sever_begin(briefly_at(&slow), saved_file, "", 0, true), STATUS_TIMED_OUT);
    assert_says(outcome.err.text, " kB to replay");
    a_server_that_hangs_is_not_said_to_replay(at(&slow));
    told_kb = 0;
    (void)ends(promote_begin(briefly_at(&slow), 0), STATUS_UNKNOWN);
    assert_says(outcome.err.text, "may still happen: it still has ");
    assert_true(told_kb >= 1024);
    assert_int_equal(kill(replayer, SIGCONT), 0);
    assert_false(ends(promote_begin(at(&slow), 0), STATUS_OK).in_recovery);
    pg_server_signal_wait(&slow, SIGQUIT);
    assert_int_equal(unlink(saved_path), 0);
}

TEST(a_position_is_awaited_for_the_given_time_and_at_a_standby_only)
{
    int64_t begun_us = clock_now_us();

    assert_true(ends(position_await_begin(at(&standby), UINT64_MAX, 300), STATUS_OK).position.lsn < UINT64_MAX);
    assert_true(clock_now_us() - begun_us >= 300 * 1000);
    assert_false(ends(position_await_begin(at(&primary), UINT64_MAX, 2 * PATIENCE_MS), STATUS_OK).in_recovery);
}

TEST(a_sever_whose_reload_is_ignored_says_so)
{
    static struct pg_server deaf;

    pg_server_create_standby(&deaf, "unread", &primary);
    pg_server_configure(&deaf, "include 'missing.conf'\n");
    (void)ends(sever_begin(briefly_at(&deaf), saved_file, "", 0, true), STATUS_TIMED_OUT);
    assert_says(outcome.err.text, "ignores the reload");
    pg_server_signal_wait(&deaf, SIGQUIT);
    assert_int_equal(unlink(saved_path), 0);
}

TEST(a_primary_is_not_severed)
{
    (void)sever(&primary, "", STATUS_REFUSED);
}

static void set_slot(const struct pg_server *s)
{
    (void)pg_server_sql(s, "ALTER SYSTEM SET primary_slot_name = 'site_b'");
    (void)pg_server_sql(s, "SELECT pg_reload_conf()");
    pg_server_await(s, "SHOW primary_slot_name", "site_b");
}

/* ACK_FENCE rests on this. */
TEST(only_the_standby_with_the_partners_slot_is_severed_as_the_partner)
{
    (void)sever(&standby, "site_b", STATUS_FAILED); /* it has no slot */
    (void)pg_server_sql(&primary, "SELECT pg_create_physical_replication_slot('site_b')");
    set_slot(&standby);
    (void)sever(&standby, "site_z", STATUS_FAILED);
    assert_string_not_equal(pg_server_sql(&standby, "SHOW primary_conninfo"), "");
    assert_false(sever(&standby, "site_b", STATUS_OK).receiver_running);
    unsever(&standby);
    pg_server_await(&standby, "SELECT status FROM pg_stat_wal_receiver", "streaming");
}

/* After STATUS_REFUSED the step would report an old primary's position, as a success. */
TEST(a_primary_with_the_partners_slot_in_its_settings_is_no_partner)
{
    set_slot(&primary);
    (void)sever(&primary, "site_b", STATUS_FAILED);
}

TEST(a_role_that_cannot_see_the_receiver_severs_nothing)
{
    char conninfo[300];

    (void)pg_server_sql(
        &primary, "CREATE ROLE blind LOGIN IN ROLE pg_read_all_settings; GRANT CONNECT ON DATABASE coord TO blind");
    pg_server_await(&standby, "SELECT count(*) FROM pg_roles WHERE rolname = 'blind'", "1");
    (void)snprintf(conninfo, sizeof conninfo, "%s user=blind", standby.socket_conninfo);
    (void)ends(sever_begin(with(conninfo), saved_file, "", 0, true), STATUS_REFUSED);
    assert_non_null(strstr(outcome.err.text, "needs pg_monitor"));
}

static const char *flaw_with_slot(const struct pg_server *s, const char *slot)
{
    char sql[5000];

    (void)snprintf(sql, sizeof sql, "DEALLOCATE ALL; SET ROLE coord_local; PREPARE flaw AS %s; EXECUTE flaw('%s')",
                   promote_flaw_sql, slot);
    return pg_server_sql(s, sql);
}

static const char *flaw_of(const struct pg_server *s)
{
    return flaw_with_slot(s, "");
}

TEST(a_standby_that_could_not_become_the_partner_is_found)
{
    assert_says(flaw_with_slot(&standby, "site_d"), "set primary_slot_name = site_d");
    assert_string_equal(flaw_with_slot(&primary, "site_d"), "");
}

/* These servers have no lease_guard, so the test can set what it would show. */
TEST(a_change_of_logins_that_a_failover_would_load_is_found)
{
    char sql[5000];

    (void)snprintf(
        sql, sizeof sql,
        "DEALLOCATE ALL; SET LOCAL lease_guard.unloaded_file = 'pg_hba.conf'; PREPARE flaw AS %s; EXECUTE flaw('')",
        promote_flaw_sql);
    assert_says(pg_server_sql(&standby, sql), "it would load a changed pg_hba.conf");
}

static const char *names_flaw_after(const char *statement)
{
    char sql[2000];

    (void)snprintf(sql, sizeof sql, "%s; SET ROLE coord_local; %s", statement, standby_names_flaw_sql);
    return pg_server_sql(&primary, sql);
}

TEST(commits_that_would_wait_for_the_replay_are_found_at_the_primary)
{
    assert_says(names_flaw_after("SET LOCAL synchronous_commit = remote_apply"), "remote_apply with on");
    assert_says(names_flaw_after("ALTER ROLE replicator SET synchronous_commit = 'Remote_Apply'"), "remote_apply");
    assert_string_equal(names_flaw_after("ALTER ROLE replicator RESET synchronous_commit"), "");
}

static void expect_flaw(const char *setting, const char *command, const char *flaw)
{
    char sql[200];

    (void)snprintf(sql, sizeof sql, "ALTER SYSTEM SET %s = '%s'", setting, command);
    (void)pg_server_sql(&standby, sql);
    (void)pg_server_sql(&standby, "SELECT pg_reload_conf()");
    (void)snprintf(sql, sizeof sql, "SHOW %s", setting);
    pg_server_await(&standby, sql, command);
    if (flaw[0] != '\0')
        assert_says(flaw_of(&standby), flaw);
    else
        assert_string_equal(flaw_of(&standby), "");
}

TEST(a_command_of_recovery_that_would_spoil_a_promotion_is_found)
{
    expect_flaw("restore_command", "false barman-wal-restore --partial %f %p", "loses writes");
    expect_flaw("restore_command", "false barman-wal-restore -zP %f %p", "loses writes");
    expect_flaw("restore_command", "false barman get-wal -P pg %f", "loses writes");
    expect_flaw("restore_command", "false cp \"/mnt/%f\".partial %p", "loses writes");
    expect_flaw("restore_command", "false barman-wal-restore -p 4 a-Pg %f %p", "");
    expect_flaw("restore_command", "false scp a:wal/%f %p", "|| exit 1");
    expect_flaw("restore_command", "false sh -c \"ssh a cat %f\"", "|| exit 1");
    expect_flaw("restore_command", "false scp a:wal/%f %p || exit 255", "|| exit 1");
    expect_flaw("restore_command", "false scp a:wal/%f %p || exit 126", "|| exit 1");
    expect_flaw("restore_command", "false scp a:wal/%f %p || exit 125", "");
    expect_flaw("restore_command", "false scp a:wal/%f %p || exit 1", "");
    expect_flaw("restore_command", "false rsync --partial /mnt/.ssh/%f %p", "");
    expect_flaw("restore_command", "false cp /mnt/%f %p || false ssh a cat %f", "|| exit 1");
    expect_flaw("restore_command", "", "");
    expect_flaw("max_standby_archive_delay", "-1", "wait for a reader"); /* people keep that, so it hides nothing */
    expect_flaw("recovery_end_command", "ssh old touch moved", "end it with || true");
    expect_flaw("max_standby_archive_delay", "30s", "end it with || true");
    expect_flaw("recovery_end_command", "ssh old touch moved || true", "");
    expect_flaw("recovery_end_command", "ssh old touch moved || :", "");
    expect_flaw("recovery_end_command", "", "");
}

/* The standby answers as if it were of another version, and synchronized slots. A function of the same name comes first in the search path. */
static const char *flaw_with_slot_sync(const char *version, const char *sync)
{
    char sql[5000];

    (void)snprintf(
        sql, sizeof sql,
        "DEALLOCATE ALL; SET ROLE coord_local; SET search_path = other, pg_catalog; SET other.server_version_num = %s;"
        " SET other.sync_replication_slots = '%s'; PREPARE flaw AS %s; EXECUTE flaw('')",
        version, sync, promote_flaw_sql);
    return pg_server_sql(&standby, sql);
}

TEST(a_version_whose_slot_sync_holds_a_promotion_up_is_found)
{
    (void)pg_server_sql(&primary, "CREATE SCHEMA other; GRANT USAGE ON SCHEMA other TO PUBLIC;"
                                  " CREATE FUNCTION other.current_setting(text, bool DEFAULT false) RETURNS text"
                                  " RETURN coalesce(current_setting('other.' || $1, true), current_setting($1, $2))");
    pg_server_await(&standby, "SELECT count(*) FROM pg_namespace WHERE nspname = 'other'", "1");
    assert_says(flaw_with_slot_sync("170009", "on"), "update to PostgreSQL 17.10 or 18.4");
    assert_says(flaw_with_slot_sync("180003", "on"), "update to PostgreSQL 17.10 or 18.4");
    assert_string_equal(flaw_with_slot_sync("180003", "off"), "");
    assert_string_equal(flaw_with_slot_sync("170010", "on"), "");
    assert_string_equal(flaw_with_slot_sync("180004", "on"), "");
}

TEST(what_would_hang_a_failover_is_found_at_the_standby)
{
    char path[200];

    assert_string_equal(flaw_of(&standby), "");
    (void)pg_server_sql(&primary, "REVOKE INSERT ON coord.canary FROM coord");
    pg_server_await(&standby, "SELECT has_table_privilege('coord', 'coord.canary', 'INSERT')", "f");
    assert_says(flaw_of(&standby), "coord_local cannot write coord.canary in database coord");
    assert_string_equal(flaw_of(&primary), "");
    (void)pg_server_sql(&primary, "GRANT INSERT ON coord.canary TO coord");
    (void)pg_server_sql(&primary, "ALTER DATABASE coord SET default_transaction_read_only = on");
    pg_server_await(&standby, "SHOW default_transaction_read_only", "on");
    assert_says(flaw_of(&standby), "set default_transaction_read_only = off");
    (void)pg_server_sql(&primary, "BEGIN READ WRITE; ALTER DATABASE coord RESET ALL; COMMIT");
    pg_server_await(&standby, "SHOW default_transaction_read_only", "off");
    (void)pg_server_sql(&primary, "GRANT CONNECT ON DATABASE coord TO PUBLIC");
    pg_server_await(&standby, "SELECT has_database_privilege('replicator', 'coord', 'CONNECT')", "t");
    assert_says(flaw_of(&standby), "any client could lock the catalogs of database coord");
    (void)pg_server_sql(&primary, "REVOKE CONNECT ON DATABASE coord FROM PUBLIC");
    pg_server_await(&standby, "SELECT has_database_privilege('replicator', 'coord', 'CONNECT')", "f");
    (void)pg_server_sql(&standby, "ALTER SYSTEM SET max_standby_streaming_delay = -1");
    (void)pg_server_sql(&standby, "SELECT pg_reload_conf()");
    pg_server_await(&standby, "SHOW max_standby_streaming_delay", "-1");
    assert_says(flaw_of(&standby), "for a reader for ever; set max_standby_streaming_delay");
    (void)pg_server_sql(&standby, "ALTER SYSTEM RESET max_standby_streaming_delay");
    (void)pg_server_sql(&standby, "SELECT pg_reload_conf()");
    pg_server_await(&standby, "SHOW max_standby_streaming_delay", "30s");
    (void)snprintf(path, sizeof path, "%s/more.conf", standby.data_dir);
    pg_server_configure(&standby, "include 'more.conf'\n");
    write_text(path, "work_mme = 8MB\n");
    assert_says(flaw_of(&standby), "would ignore a reload; correct line 1 of");
    write_text(path, "work_mem = much\n"); /* a reload skips this line alone */
    assert_string_equal(flaw_of(&standby), "");
    write_text(path, "");
}

TEST(a_canceled_operation_still_ends_once)
{
    struct session *s = position_begin(at(&primary));

    session_cancel(s);
    session_cancel(s);
    (void)ends(s, STATUS_CANCELED);
}

/* Two traps: the receiver has just ended because the primary died, so the startup process sleeps for up to 5 s; and the standby has
 * inherited synchronous_standby_names. */
TEST(a_promotion_right_after_the_primary_died_does_not_wait)
{
    struct session_result frozen, promoted;

    (void)pg_server_sql(&standby, "ALTER SYSTEM SET synchronous_standby_names = 'nobody'");
    pg_server_signal_all(&primary, SIGKILL);
    pg_server_signal_wait(&primary, SIGKILL);
    frozen = sever(&standby, "", STATUS_OK);
    (void)ends(promote_begin(at(&standby), 7), STATUS_FAILED); /* that was an earlier life, with lease_guard */
    promoted = ends(promote_begin(at(&standby), 0), STATUS_OK);
    print_message("after SIGKILL of the primary: waiting %" PRId64 " ms\n", promoted.duration_us / 1000);
    assert_false(promoted.already_primary);
    assert_false(promoted.in_recovery);
    assert_int_equal(promoted.position.timeline, frozen.position.timeline + 1);
    assert_true(promoted.position.lsn >= frozen.position.lsn);
    assert_string_equal(pg_server_sql(&standby, "SHOW synchronous_standby_names"), "");
    (void)pg_server_sql(&standby, "CREATE TABLE new_life ()"); /* would hang if the inherited name were in force */
}

TEST(a_promotion_without_a_sever_does_not_wait_either)
{
    struct session_result promoted = ends(promote_begin(at(&unsevered), 0), STATUS_OK);

    print_message("without a sever: waiting %" PRId64 " ms\n", promoted.duration_us / 1000);
    assert_false(promoted.already_primary);
    assert_int_equal(promoted.position.timeline, 2);
    pg_server_await(&unsevered, "SHOW wal_retrieve_retry_interval", "99ms"); /* a rejoin removes that */
}

TEST(promoting_a_primary_succeeds)
{
    assert_true(ends(promote_begin(at(&standby), 0), STATUS_OK).already_primary);
    assert_string_equal(pg_server_sql(&standby, "SHOW synchronous_standby_names"), "");
}

TEST(a_checkpoint_brings_the_new_timeline_to_the_control_file)
{
    assert_true(ends(checkpoint_begin(at(&standby)), STATUS_OK).duration_us > 0);
    assert_int_equal(position_of(&standby).position.timeline, 2);
    assert_string_equal(pg_server_sql(&standby, "SELECT timeline_id FROM pg_control_checkpoint()"), "2");
}

TEST(no_shutdown_is_prepared_while_the_server_cannot_read_pg_hba_conf)
{
    char path[512];

    (void)snprintf(path, sizeof path, "%s", pg_server_sql(&standby, "SHOW hba_file"));
    assert_int_equal(chmod(path, 0), 0);
    (void)ends(checkpoint_before_shutdown_begin(at(&standby)), STATUS_FAILED);
    assert_int_equal(chmod(path, 0600), 0);
    (void)ends(checkpoint_before_shutdown_begin(at(&standby)), STATUS_OK);
}

TEST(a_shutdown_is_prepared_also_without_the_right_to_look_at_pg_hba_conf)
{
    (void)pg_server_sql(&standby, "REVOKE EXECUTE ON FUNCTION pg_hba_file_rules() FROM coord_local");
    assert_true(ends(checkpoint_before_shutdown_begin(at(&standby)), STATUS_OK).duration_us > 0);
}

TEST(a_dead_server_is_unreachable)
{
    (void)ends(position_begin(with(primary.tcp_conninfo)), STATUS_UNREACHABLE);
}

static int create(void **state)
{
    (void)state;
    pg_server_create(&primary, "primary", "wal_keep_size = 256MB"); /* each new standby makes a checkpoint */
    pg_server_create_standby(&standby, "standby", &primary);
    pg_server_create_standby(&unsevered, "unsevered", &primary);
    (void)snprintf(saved_path, sizeof saved_path, "%s/saved", pg_fixture_dir());
    return uv_loop_init(&loop);
}

AROUND_ALL_TESTS(create, loop_close);
