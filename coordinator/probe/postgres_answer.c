#include "probe/postgres_answer.h"

#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/text.h"

#define GUARD_CLOSED "LG001" /* lease_guard's refusal of a commit */

/* All of this is in shared memory or in the page cache: a read must not wait for a disk, which only the canary tests.
 * A standby has replayed more than it has received after a restart, or while it reads an archive.
 * The receiver notices a cut path only after wal_receiver_timeout. Canaries arrive all the time, so 10 s of silence count as not streaming.
 * It is `streaming` from its login on, also while it asks again and again for WAL that is gone; its two times are equal until a message has come.
 * The stream is cut inside a record only at the end of a page; and a receiver that has got nothing yet stands at the start of a segment.
 * A server without lease_guard is as open as one whose glass is broken.
 * A role without pg_monitor sees no sync_priority, and takes every standby for the awaited one. */
#define READ_COLUMNS                                                                                                   \
    "SELECT pg_is_in_recovery(),"                                                                                      \
    " CASE WHEN pg_is_in_recovery() THEN NULL ELSE pg_current_wal_lsn() END - '0/0'::pg_lsn,"                          \
    " greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0'::pg_lsn,"                                  \
    " (SELECT CASE WHEN last_msg_receipt_time < clock_timestamp() - interval '10 s' THEN 'silent' ELSE status END"     \
    "  FROM pg_stat_wal_receiver WHERE last_msg_send_time IS DISTINCT FROM last_msg_receipt_time),"                    \
    " (SELECT system_identifier FROM pg_control_system()), current_setting('lease_guard.instance', true),"             \
    " CASE WHEN current_setting('recovery_min_apply_delay') = '0' THEN pg_last_wal_replay_lsn() END - '0/0'::pg_lsn,"  \
    " CASE WHEN pg_has_role('pg_read_all_settings', 'usage') THEN current_setting('shared_preload_libraries') END,"    \
    " current_setting('archive_mode') <> 'off', current_setting('wal_level') = 'logical',"                             \
    " CASE WHEN NOT pg_is_in_recovery() THEN left(pg_walfile_name(pg_current_wal_lsn()), 8) END,"                      \
    " current_setting('lease_guard.glass', true),"                                                                     \
    " CASE WHEN current_setting('synchronous_standby_names') <> '' AND NOT pg_is_in_recovery()"                        \
    "  AND current_setting('synchronous_commit') NOT IN ('off', 'local')"                                              \
    "  THEN NOT EXISTS (SELECT FROM pg_stat_get_wal_senders() WHERE sync_priority IS DISTINCT FROM 0) END,"            \
    " (SELECT n FROM pg_wal_lsn_diff(pg_last_wal_receive_lsn(), '0/0') n"                                              \
    "  WHERE mod(n, current_setting('wal_block_size')::int) <> 0), current_setting('lease_guard.held', true),"         \
    " (SELECT received_tli FROM pg_stat_wal_receiver), (SELECT sender_port || ' ' || sender_host FROM "                \
    "pg_stat_wal_receiver),"

/* The last canary is the newest row, not the one of the highest epoch: a cluster that was given up may have left rows behind.
 * A node whose clock was far ahead has left a row too, which must not hide those that were written since. */
const char *const postgres_read_sql =
    READ_COLUMNS " (SELECT (extract(epoch FROM max(written_at)) * 1000)::bigint FROM coord.canary"
                 "  WHERE node = $1::bigint AND isfinite(written_at)),"
                 " CASE WHEN $2::bigint <> 0 AND NOT pg_is_in_recovery()"
                 "  THEN greatest((SELECT epoch FROM coord.canary ORDER BY written_at DESC LIMIT 1),"
                 "  (SELECT epoch FROM coord.canary WHERE written_at < now() + interval '1 min'"
                 "   ORDER BY written_at DESC LIMIT 1)) END";
const char *const postgres_read_plain_sql = READ_COLUMNS " NULL, NULL WHERE ($1::bigint, $2::bigint) IS NOT NULL";

const char *const postgres_canary_sql =
    "INSERT INTO coord.canary (node, epoch, written_at)"
    " VALUES ($1::bigint, $2::bigint, to_timestamp($3::bigint / 1000.0))"
    " ON CONFLICT (node) DO UPDATE SET epoch = EXCLUDED.epoch, written_at = EXCLUDED.written_at";

enum column {
    IN_RECOVERY,
    CURRENT,
    RECEIVED,
    STATUS,
    SYSTEM_IDENTIFIER,
    INSTANCE,
    REPLAYED,
    LIBRARIES,
    ARCHIVES,
    LOGICAL,
    TIMELINE,
    GLASS,
    STANDBY_MISSED,
    STREAMED,
    HELD,
    RECEIVED_TIMELINE,
    SENDER,
    OWN_CANARY,
    CANARY_EPOCH,
    COLUMN_COUNT
};

static const char *cell(const struct pg_result *row, enum column column)
{
    const char *text = row->cells[0][column];

    return text != NULL ? text : "";
}

/* 0 for SQL's null. */
static uint64_t number(const struct pg_result *row, enum column column)
{
    return strtoull(cell(row, column), NULL, 10);
}

/* "PORT HOST". It is one column because each look at pg_stat_wal_receiver may meet another receiver. */
static void read_sender(const char *text, struct postgres_view *view)
{
    char *host;
    unsigned long port = strtoul(text, &host, 10);
    bool whole =
        port <= UINT16_MAX && host[0] == ' ' && text_copy(view->sender_host, sizeof view->sender_host, host + 1);

    view->sender_port = whole ? (uint16_t)port : 0;
}

bool postgres_answer_read(const struct pg_result *row, struct postgres_view *view)
{
    if (row->row_count != 1 || row->column_count != COLUMN_COUNT)
        return false;
    view->in_recovery = strcmp(cell(row, IN_RECOVERY), "t") == 0;
    view->current_lsn = number(row, CURRENT);
    view->held_lsn = number(row, HELD);
    view->received_lsn = number(row, RECEIVED);
    view->received_timeline = (uint32_t)number(row, RECEIVED_TIMELINE);
    read_sender(cell(row, SENDER), view);
    view->receiver_streaming = strcmp(cell(row, STATUS), "streaming") == 0;
    view->replayed_lsn = number(row, REPLAYED);
    view->streamed_lsn = number(row, STREAMED);
    /* Sent as a signed number: its top bit is set from 2038 on. */
    view->system_identifier = (uint64_t)strtoll(cell(row, SYSTEM_IDENTIFIER), NULL, 10);
    view->instance = strtoull(cell(row, INSTANCE), NULL, 16);
    view->timeline = (uint32_t)strtoul(cell(row, TIMELINE), NULL, 16);
    view->glass_timeline = strcmp(cell(row, GLASS), "whole") != 0 ? view->timeline : 0;
    view->canary_epoch = number(row, CANARY_EPOCH);
    view->misses_standby = strcmp(cell(row, STANDBY_MISSED), "t") == 0;
    view->canary_own_written_ms = (int64_t)number(row, OWN_CANARY);
    if (!text_copy(view->setup.libraries, sizeof view->setup.libraries, cell(row, LIBRARIES)))
        view->setup.libraries[0] = '\0'; /* a part of the list would seem to lack the rest */
    view->setup.archives = strcmp(cell(row, ARCHIVES), "t") == 0;
    view->setup.logical = strcmp(cell(row, LOGICAL), "t") == 0;
    return true;
}

bool postgres_answer_no_canary(const char *sqlstate)
{
    static const char *const states[] = { "42P01", "3F000", "42501", "42703" };

    for (size_t i = 0; i < sizeof states / sizeof states[0]; i++)
        if (strcmp(sqlstate, states[i]) == 0)
            return true;
    return false;
}

/* The SQLSTATEs (a class of two letters, or a whole code) of a server that another could replace. Any other error shows that the server is alive: its
 * cause is our login, a setting, or something in the database, which the standby has too. */
static const char *const signs_of_failure[] = {
    "08",    /* a connection has broken, behind a pooler too */
    "25P04", /* transaction_timeout has ended a statement that hung */
    "53000", /* no resources, */
    "53100", /* no disk, */
    "53200", /* no memory; but any user can take every connection slot (53300) */
    "55P03", /* the statement waited for a lock, which a commit that hangs may hold */
    "57",    /* the server starts, recovers or stops, or the statement took too long */
    "58",    /* the system refuses a read or a write */
    "XX",    /* an internal error, or damaged data */
};

static bool is_alive(const char *sqlstate)
{
    for (size_t i = 0; i < sizeof signs_of_failure / sizeof signs_of_failure[0]; i++)
        if (strncmp(sqlstate, signs_of_failure[i], strlen(signs_of_failure[i])) == 0)
            return false;
    return sqlstate[0] != '\0';
}

/* PostgreSQL reports these faults of its own files with the SQLSTATE of a missing GRANT (errcode_for_file_access), a wrong dbname or a wrong setting. Only
 * the words tell them apart. */
static const struct {
    const char *sqlstate, *words;
} lost_files[] = {
    { PG_NO_PRIVILEGE, "Read-only file system" },
    { PG_NO_PRIVILEGE, ": Permission denied" },
    { PG_NO_PRIVILEGE, "could not open file" },
    { PG_NO_PRIVILEGE, "could not access" }, /* a directory, or the status of a transaction */
    { "3D000", PG_DATABASE_FOLDER },
    { "22023", "is not a valid data directory" },
};

static bool cannot_use_its_files(const struct error *err, const char *sqlstate)
{
    for (size_t i = 0; i < sizeof lost_files / sizeof lost_files[0]; i++)
        if (text_equal(sqlstate, lost_files[i].sqlstate) && strstr(err->text, lost_files[i].words) != NULL)
            return true;
    return false;
}

enum probe_outcome postgres_answer_error(const struct error *err, const char *sqlstate, struct postgres_view *view)
{
    (void)text_copy(view->sqlstate, sizeof view->sqlstate, sqlstate);
    view->guard_closed = strcmp(sqlstate, GUARD_CLOSED) == 0;
    if (cannot_use_its_files(err, sqlstate))
        return PROBE_FAILED;
    view->no_canary = postgres_answer_no_canary(sqlstate);
    if (is_alive(sqlstate))
        return PROBE_NEUTRAL;
    if (strstr(err->text, "unsupported startup parameter") != NULL ||
        strstr(err->text, "authentication failed") != NULL)
        return PROBE_NEUTRAL; /* PgBouncer is in the way; its SQLSTATE is the same as for a server that is dead */
    if (sqlstate[0] == '\0' &&
        (err->status == STATUS_INVALID || err->status == STATUS_FAILED || err->status == STATUS_FULL))
        return PROBE_NEUTRAL; /* the configuration, or this node */
    return PROBE_FAILED;
}
