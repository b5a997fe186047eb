#include "postgres/position.h"

#include <errno.h>
#include <stdlib.h>

#include "io/clock.h"

#define AWAIT_POLL_MS 10

/* Each source of the timeline can only lag, never lead: the control file changes at the next checkpoint or restartpoint, the receiver's
 * is gone with the receiver, and a segment of the position's own number under a newer timeline exists only where that timeline was
 * followed. So the greatest is taken. (pg_walfile_name works on a primary only.) A position at the very start of a segment belongs to the
 * one before: hence minus one.
 * Here and elsewhere coord calls the function behind pg_stat_activity, since guides to hardening revoke that view. */
#define POSITION_SQL                                                                                                   \
    "WITH l AS (SELECT pg_is_in_recovery() AS r, pg_last_wal_receive_lsn() AS received,"                               \
    " pg_last_wal_replay_lsn() AS replayed,"                                                                           \
    " CASE WHEN pg_is_in_recovery() THEN NULL ELSE pg_current_wal_lsn() END AS current,"                               \
    " (SELECT setting::numeric FROM pg_settings WHERE name = 'wal_segment_size') AS segment),"                         \
    " p AS (SELECT *, coalesce(current, greatest(received, replayed)) AS held FROM l),"                                \
    " n AS (SELECT *, greatest(held - '0/0'::pg_lsn - 1, 0) AS last FROM p)"                                           \
    " SELECT r, held - '0/0'::pg_lsn, replayed - '0/0'::pg_lsn,"                                                       \
    " (SELECT max(left(f.name, 8)) FROM pg_ls_waldir() f WHERE f.name ~ '^[0-9A-F]{24}$' AND"                          \
    "  right(f.name, 16) = upper(lpad(to_hex(div(last, 4294967296)::bigint), 8, '0') ||"                               \
    "  lpad(to_hex(div(mod(last, 4294967296), segment)::bigint), 8, '0'))),"                                           \
    " CASE WHEN r THEN NULL ELSE left(pg_walfile_name(current), 8) END,"                                               \
    " (SELECT received_tli FROM pg_stat_wal_receiver),"                                                                \
    " (SELECT timeline_id FROM pg_control_checkpoint()),"                                                              \
    " (SELECT min_recovery_end_timeline FROM pg_control_recovery()),"                                                  \
    " EXISTS (SELECT 1 FROM pg_stat_get_activity(NULL) WHERE backend_type = 'walreceiver'),"                           \
    " coalesce((SELECT status = 'streaming' FROM pg_stat_wal_receiver), false),"                                       \
    " current_setting('lease_guard.held', true)"                                                                       \
    " FROM n"

const char *const position_sql = POSITION_SQL;
/* PostgreSQL checks the rights before it fetches the first row. */
const char *const position_rights_sql = POSITION_SQL " LIMIT 0";

enum column {
    IN_RECOVERY,
    HELD_LSN,
    REPLAYED_LSN,
    SEGMENT_TIMELINE,
    CURRENT_TIMELINE,
    RECEIVED_TIMELINE,
    CHECKPOINT_TIMELINE,
    RECOVERY_TIMELINE,
    RECEIVER_RUNNING,
    RECEIVER_STREAMING,
    GUARD_HELD_LSN,
    COLUMN_COUNT
};

struct position_query {
    struct session session;
    uint64_t awaited_lsn;
    uint32_t wait_ms;
    bool cut_short; /* by the deadline or a cancel, after a reading */
};

/* A whole number of the given base, or 0 for SQL's null. */
static bool read_number(const struct session *s, enum column column, int base, uint64_t *value)
{
    const char *text = session_cell(s, (uint32_t)column);
    char *end = NULL;

    *value = 0;
    if (text[0] == '\0')
        return true;
    if (text[0] == '-' || text[0] == '+' || text[0] == ' ')
        return false;
    errno = 0;
    *value = strtoull(text, &end, base);
    return errno == 0 && *end == '\0';
}

enum status position_read(struct session *s)
{
    struct position position = { .known = true };

    if (s->answer == NULL || s->answer->row_count != 1 || s->answer->column_count != COLUMN_COUNT)
        return error_set(&s->err, STATUS_CORRUPT, "PostgreSQL: the answer about its position has another shape");
    for (enum column column = SEGMENT_TIMELINE; column <= RECOVERY_TIMELINE; column++) {
        bool from_file_name = column == SEGMENT_TIMELINE || column == CURRENT_TIMELINE;
        uint64_t timeline;

        if (!read_number(s, column, from_file_name ? 16 : 10, &timeline) || timeline > UINT32_MAX)
            return error_set(&s->err, STATUS_CORRUPT, "PostgreSQL: a timeline is not a number");
        if (timeline > position.timeline)
            position.timeline = (uint32_t)timeline;
    }
    if (!read_number(s, HELD_LSN, 10, &position.lsn) || !read_number(s, REPLAYED_LSN, 10, &position.replayed_lsn) ||
        !read_number(s, GUARD_HELD_LSN, 10, &s->result.held_lsn))
        return error_set(&s->err, STATUS_CORRUPT, "PostgreSQL: a position is not a number");
    s->result.position = position;
    s->result.in_recovery = session_flag(s, IN_RECOVERY);
    s->result.receiver_running = session_flag(s, RECEIVER_RUNNING);
    s->result.receiver_streaming = session_flag(s, RECEIVER_STREAMING);
    return STATUS_OK;
}

static void position_step(struct session *s)
{
    const struct position_query *p = (struct position_query *)s;

    if (s->answer == NULL && !p->cut_short)
        session_query(s, position_sql);
    else if (!p->cut_short && position_read(s) == STATUS_OK && s->result.in_recovery &&
             s->result.position.lsn < p->awaited_lsn && clock_left_ms(s->t0_us, p->wait_ms) > 0)
        session_wait(s, AWAIT_POLL_MS);
    else
        session_end(s);
}

static void on_error(struct session *s)
{
    struct position_query *p = (struct position_query *)s;

    p->cut_short = s->result.position.known && (s->err.status == STATUS_TIMED_OUT || s->err.status == STATUS_CANCELED);
    if (p->cut_short)
        s->err = ERROR_NONE;
}

struct session *position_await_begin(struct session_request request, uint64_t lsn, uint32_t wait_ms)
{
    struct position_query *p = session_begin(request, sizeof *p, position_step);

    p->session.on_error = on_error;
    p->awaited_lsn = lsn;
    p->wait_ms = wait_ms;
    return &p->session;
}

struct session *position_begin(struct session_request request)
{
    return position_await_begin(request, 0, 0);
}
