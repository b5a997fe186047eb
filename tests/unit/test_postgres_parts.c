/* The parts of postgres/ that need no server: positions, quoting, and the file of saved settings. */
#include <fcntl.h>
#include <unistd.h>

#include "io/disk_file.h"
#include "io/pg_internal.h"
#include "postgres/position.h"
#include "postgres/saved_settings.h"
#include "probe/postgres_answer.h"
#include "tests/test.h"

TEST(a_position_is_read_whole_or_not_at_all)
{
    static const char *const wrong[] = { "1/2", "g", "-1", "+1", " 1", "1 ", "18446744073709551616" };
    struct pg_result row = { .row_count = 1,
                             .column_count = 11,
                             .cells = {
                                 { "t", "18446744073709551615", "7", "0000001A", NULL, "25", "3", "0", "t", "f" } } };
    struct session s = { .answer = &row };

    assert_int_equal(position_read(&s), STATUS_OK);
    assert_true(s.result.position.lsn == UINT64_MAX && s.result.position.replayed_lsn == 7);
    assert_int_equal(s.result.position.timeline, 0x1a); /* the greatest of all sources */
    assert_true(s.result.in_recovery && s.result.receiver_running && !s.result.receiver_streaming);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        row.cells[0][1] = wrong[i];
        assert_int_equal(position_read(&s), STATUS_CORRUPT);
    }
}

TEST(a_refusal_by_a_living_server_is_no_failure)
{
    static const struct {
        const char *message;
        enum probe_outcome outcome;
    } rows[] = {
        { "connection to server at \"a\", port 5432 failed: fe_sendauth: no password supplied\n", PROBE_NEUTRAL },
        { "connection to server at \"a\", port 6432 failed: FATAL:  08P01: unsupported startup parameter: options\n",
          PROBE_NEUTRAL },
        { "connection to server at \"a\", port 6432 failed: FATAL:  08P01: server login has been failing\n",
          PROBE_FAILED },
        { "FATAL:  08P01: password authentication failed\n", PROBE_NEUTRAL }, /* PgBouncer's */
        { "FATAL:  P0001: a login trigger says no\n", PROBE_NEUTRAL },
        { "ERROR:  23502: null value in column of an audit table\n", PROBE_NEUTRAL },
        { "FATAL:  57P03: the database system is in recovery mode\n", PROBE_FAILED },
        { "ERROR:  53100: could not extend file\n", PROBE_FAILED },
        { "ERROR:  58030: could not read block\n", PROBE_FAILED },
        { "FATAL:  42501: permission denied for database \"coord\"\n", PROBE_NEUTRAL },
        { "FATAL:  42501: could not open file \"base/5/2601\": Permission denied\n", PROBE_FAILED },
        { "ERROR:  42501: could not create file \"base/5/9\": Read-only file system\n", PROBE_FAILED },
        { "FATAL:  42501: could not access directory \"base/5\": Permission denied\n", PROBE_FAILED },
        { "FATAL:  42501: could not access status of transaction 0\n", PROBE_FAILED },
        { "FATAL:  3D000: database \"coord\" does not exist\n", PROBE_NEUTRAL },
        { "FATAL:  3D000: database \"coord\" does not exist\nDETAIL:  The database subdirectory \"base/5\" is "
          "missing.\n",
          PROBE_FAILED },
        { "FATAL:  22023: invalid value for parameter \"TimeZone\": \"x\"\n", PROBE_NEUTRAL },
        { "FATAL:  22023: \"base/5\" is not a valid data directory\n", PROBE_FAILED },
        { "SSL error: sslv3 alert handshake failure\n", PROBE_NEUTRAL },
        { "SSL error: unexpected eof while reading\n", PROBE_FAILED },
        { "SSL SYSCALL error: Connection reset by peer\n", PROBE_FAILED },
        { "could not create socket: No buffer space available\n", PROBE_NEUTRAL },
        { "could not create socket: Cannot allocate memory\n", PROBE_NEUTRAL },
        { "out of memory\n", PROBE_NEUTRAL },
        { "connection to server at \"127.0.0.1\", port 5432 failed: Cannot assign requested address\n", PROBE_NEUTRAL },
        { "could not fork new process for connection: Cannot allocate memory\n", PROBE_FAILED },
        { "could not find digest for NID UNDEF\n", PROBE_NEUTRAL }, /* a certificate that is signed with Ed25519 */
        { "authentication method 6 not supported\n", PROBE_NEUTRAL },
        { "none of the server's SASL authentication mechanisms are supported\n", PROBE_NEUTRAL },
        { "GSSAPI continuation error: No credentials were supplied\n", PROBE_NEUTRAL },
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct error err = ERROR_NONE;
        char sqlstate[6] = "";

        pg_connect_judge(rows[i].message, "127.0.0.1", sqlstate, &err);
        assert_int_equal(postgres_answer_error(&err, sqlstate, &(struct postgres_view){ 0 }), rows[i].outcome);
    }
}

TEST(any_value_can_be_set)
{
    char sql[80];

    assert_true(session_alter_text(sql, sizeof sql, "primary_conninfo", "host=a password='it\\'s'"));
    assert_string_equal(sql, "ALTER SYSTEM SET primary_conninfo = E'host=a password=\\'it\\\\\\'s\\''");
    for (size_t capacity = 0; capacity < 70; capacity++)
        if (session_alter_text(sql, capacity, "primary_conninfo", "host=a password='it\\'s'"))
            assert_int_equal(strlen(sql) + 1,
                             strlen("ALTER SYSTEM SET primary_conninfo = E'host=a password=\\'it\\\\\\'s\\''") + 1);
}

TEST(saved_settings_survive_and_damage_is_noticed)
{
    struct saved_settings saved = { .primary_conninfo = "host=10.0.0.1 password=x", .retry_interval = "5s" };
    struct saved_settings read_back;
    struct error err = ERROR_NONE;
    char directory[] = "/tmp/test-saved-XXXXXX";
    char path[64];
    int fd;

    assert_non_null(mkdtemp(directory));
    (void)snprintf(path, sizeof path, "%s/saved", directory);
    assert_int_equal(saved_settings_read(path, &read_back, &err), STATUS_NOT_FOUND);
    assert_int_equal(saved_settings_write(path, &saved, &err), STATUS_OK);
    assert_int_equal(saved_settings_write(path, &saved, &err), STATUS_OK);
    assert_int_equal(saved_settings_read(path, &read_back, &err), STATUS_OK);
    assert_memory_equal(&saved, &read_back, sizeof saved);
    for (off_t at = 0; at < 36; at++) {
        unsigned char byte;

        fd = open(path, O_RDWR);
        assert_int_equal(pread(fd, &byte, 1, at), 1);
        byte ^= 1;
        assert_int_equal(pwrite(fd, &byte, 1, at), 1);
        assert_int_equal(saved_settings_read(path, &read_back, &err), STATUS_CORRUPT);
        byte ^= 1;
        assert_int_equal(pwrite(fd, &byte, 1, at), 1);
        assert_int_equal(close(fd), 0);
    }
    assert_int_equal(truncate(path, 10), 0);
    assert_int_equal(saved_settings_read(path, &read_back, &err), STATUS_CORRUPT);
    assert_int_equal(disk_file_remove(path, &err), STATUS_OK);
    assert_int_equal(disk_file_remove(path, &err), STATUS_OK);
    assert_int_equal(rmdir(directory), 0);
    assert_int_equal(saved_settings_write(path, &saved, &err), STATUS_FAILED);
}
