#include "postgres/sever.h"

#include <limits.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/limits.h"
#include "base/text.h"
#include "io/disk_file.h"
#include "postgres/position.h"
#include "postgres/saved_settings.h"

/* The receiver must be absent in this many looks in a row: the startup process may have asked for a new receiver just before the reload reached it, and
 * then ends that receiver too. */
#define GONE_LOOKS 3
#define REPLAY_POLL_MS 50
#define RELOAD_LOOKS 20 /* until a reload counts as ignored */

/* The steps, in order. Each step begins when the previous step has its answer. */
enum sever_phase { LOOK, SAVE, SET_CONNINFO, SET_INTERVAL, RELOAD, GONE, GONE_WAIT, POSITION, LAST };
enum unsever_phase {
    BACK_LOAD,
    BACK_LOOK,
    BACK_CONNINFO,
    BACK_INTERVAL,
    BACK_RELOAD,
    BACK_LOOK_AGAIN,
    BACK_FORGET,
    BACK_POSITION,
    BACK_LAST
};

struct sever {
    struct session session;
    enum sever_phase phase; /* the next one */
    enum unsever_phase back_phase;
    uint32_t gone_count, reload_looks;
    bool awaits_replay;
    bool reload_ignored; /* at the last look the receiver ran, and primary_conninfo was still set */
    uint64_t confirmed_lsn;
    char saved_path[PATH_MAX];
    char slot[NAME_MAX_BYTES], primary[NAME_MAX_BYTES];
    struct saved_settings saved;
    uv_work_t work; /* on the file of saved settings */
    struct error work_err;
};

static const char look_sql[] =
    "SELECT pg_is_in_recovery(), current_setting('primary_conninfo'),"
    " current_setting('wal_retrieve_retry_interval'),"
    " pg_has_role(current_user, 'pg_read_all_stats', 'USAGE'), current_setting('primary_slot_name'),"
    " (SELECT sourcefile LIKE '%/postgresql.auto.conf' FROM pg_settings WHERE name = 'primary_conninfo'),"
    " (SELECT sourcefile LIKE '%/postgresql.auto.conf' FROM pg_settings WHERE name = 'wal_retrieve_retry_interval')";
enum look_column { IN_RECOVERY, CONNINFO, INTERVAL, SEES_RECEIVER, SLOT, CONNINFO_ALTERED, INTERVAL_ALTERED };

#define GONE_REST_SQL SESSION_BACKLOG_SQL ", current_setting('primary_conninfo') <> ''"
enum gone_column { IS_GONE, BACKLOG, STILL_SET };
static const char gone_sql[] =
    "SELECT NOT EXISTS (SELECT 1 FROM pg_stat_get_activity(NULL) WHERE backend_type = 'walreceiver'), " GONE_REST_SQL;
/* A standby that has just started asks for no receiver, and does not know what it holds, until it has replayed its own WAL. This waits for that too,
 * unless a person or a restore_command holds the replay up. */
static const char gone_and_replayed_sql[] =
    "SELECT NOT EXISTS (SELECT 1 FROM pg_stat_get_activity(NULL) WHERE backend_type = 'walreceiver' OR"
    " (backend_type = 'startup' AND pg_last_wal_receive_lsn() IS NULL AND coalesce(wait_event, '') NOT IN"
    " ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream', 'RecoveryPause', 'RecoveryApplyDelay', "
    "'RestoreCommand'))), " GONE_REST_SQL;

static void file_save(uv_work_t *work)
{
    struct sever *v = work->data;

    (void)saved_settings_write(v->saved_path, &v->saved, &v->work_err);
}

static void file_load(uv_work_t *work)
{
    struct sever *v = work->data;

    (void)saved_settings_read(v->saved_path, &v->saved, &v->work_err);
}

static void file_forget(uv_work_t *work)
{
    struct sever *v = work->data;

    (void)disk_file_remove(v->saved_path, &v->work_err);
}

static void on_worked(uv_work_t *work, int uv_status)
{
    struct sever *v = work->data;

    (void)uv_status; /* work is never canceled */
    session_resume(&v->session, v->work_err.status == STATUS_NOT_FOUND ? NULL : error_or_null(&v->work_err));
}

static void work_begin(struct sever *v, uv_work_cb work)
{
    v->work.data = v;
    v->work_err = ERROR_NONE;
    ASSERT(uv_queue_work(v->session.timer.loop, &v->work, work, on_worked) == 0);
}

/* The answer to LOOK: may this server be severed? */
static enum status look(struct sever *v)
{
    struct session *s = &v->session;

    if (v->slot[0] != '\0' && !session_flag(s, IN_RECOVERY))
        return error_set(&s->err, STATUS_FAILED,
                         "this server is no standby any more: if you promoted it, coordctl abort this move, and "
                         "coordctl promote its site");
    if (v->slot[0] != '\0' && !text_equal(v->slot, session_cell(s, SLOT)))
        return error_set(&s->err, STATUS_FAILED,
                         "this server is not the standby that confirmed the writes, which has primary_slot_name = '%s'",
                         v->slot);
    if (!session_flag(s, IN_RECOVERY))
        return error_set(&s->err, STATUS_REFUSED, "the server is a primary: only a standby is severed");
    if (!session_flag(s, SEES_RECEIVER))
        return error_set(&s->err, STATUS_REFUSED,
                         "the role needs pg_monitor: without it a running WAL receiver looks absent");
    if (!text_copy(v->saved.primary_conninfo, sizeof v->saved.primary_conninfo, session_cell(s, CONNINFO)) ||
        !text_copy(v->saved.retry_interval, sizeof v->saved.retry_interval, session_cell(s, INTERVAL)))
        return error_set(&s->err, STATUS_FULL, "primary_conninfo is too long to be saved");
    v->saved.conninfo_altered = session_flag(s, CONNINFO_ALTERED);
    v->saved.interval_altered = session_flag(s, INTERVAL_ALTERED);
    text_set(v->saved.primary, sizeof v->saved.primary, "%s", v->primary);
    return STATUS_OK;
}

/* The answer to POSITION. */
static void end_when_replayed(struct sever *v)
{
    struct session *s = &v->session;
    const struct position *p = &s->result.position;

    if (position_read(s) == STATUS_OK && s->result.receiver_running)
        (void)error_set(&s->err, STATUS_FAILED, "the WAL receiver came back: something else sets primary_conninfo");
    if (s->err.status != STATUS_OK || p->replayed_lsn >= v->confirmed_lsn || p->lsn < v->confirmed_lsn) {
        session_end(s);
        return;
    }
    v->phase = GONE; /* which reads the backlog, for the message after a timeout */
    session_wait(s, REPLAY_POLL_MS);
}

static void sever_step(struct session *s)
{
    struct sever *v = (struct sever *)s;

    switch (v->phase++) {
    case LOOK:
        session_query(s, look_sql);
        return;
    case SAVE:
        if (look(v) != STATUS_OK)
            session_end(s);
        else if (v->saved.primary_conninfo[0] == '\0')
            session_next(s); /* severed before, or never fed by a receiver: nothing to save */
        else
            work_begin(v, file_save);
        return;
    case SET_CONNINFO:
        session_alter(s, "primary_conninfo", "");
        return;
    case SET_INTERVAL:
        session_alter(s, "wal_retrieve_retry_interval", SEVER_RETRY_INTERVAL);
        return;
    case RELOAD:
        session_reload(s);
        return;
    case GONE:
        session_query(s, v->awaits_replay ? gone_and_replayed_sql : gone_sql);
        return;
    case GONE_WAIT:
        session_read_backlog(s, BACKLOG); /* the startup process ends the receiver, and may first replay what it has */
        v->reload_ignored = !session_flag(s, IS_GONE) && session_flag(s, STILL_SET);
        v->gone_count = session_flag(s, IS_GONE) ? v->gone_count + 1 : 0;
        v->phase = v->gone_count < GONE_LOOKS ? GONE : POSITION;
        session_wait(s, SESSION_POLL_MS);
        return;
    case POSITION:
        session_query(s, position_sql);
        return;
    case LAST:
        end_when_replayed(v);
        return;
    }
}

/* No replay would end that receiver, so the operator must not be told to wait for one. */
static void on_error(struct session *s)
{
    if (s->err.status != STATUS_TIMED_OUT || !((struct sever *)s)->reload_ignored)
        return;
    s->err = ERROR_NONE;
    (void)error_set(&s->err, STATUS_TIMED_OUT,
                    "PostgreSQL ignores the reload that ends its WAL receiver: correct the file that its log names");
}

/* A copy in postgresql.auto.conf would hide every later change of the person's own file. */
static void put_back(struct session *s, const char *name, const char *value, bool altered)
{
    char sql[100];

    text_set(sql, sizeof sql, "ALTER SYSTEM RESET %s", name);
    if (altered)
        session_alter(s, name, value);
    else
        session_query(s, sql);
}

static bool leads_to_the_primary(const struct sever *v)
{
    return text_equal(v->saved.primary, v->primary);
}

/* The answer to BACK_LOOK_AGAIN. While the empty value is in force, the next sever saves nothing and overwrites what was put back, so the file must stay. */
static void forget_when_in_force(struct sever *v)
{
    if (session_cell(&v->session, CONNINFO)[0] != '\0' || !leads_to_the_primary(v)) {
        work_begin(v, file_forget);
        return;
    }
    if (++v->reload_looks < RELOAD_LOOKS)
        v->back_phase = BACK_LOOK_AGAIN;
    session_wait(&v->session, SESSION_POLL_MS);
}

static void unsever_step(struct session *s)
{
    struct sever *v = (struct sever *)s;

    switch (v->back_phase++) {
    case BACK_LOAD:
        work_begin(v, file_load);
        return;
    case BACK_LOOK:
        if (v->work_err.status == STATUS_NOT_FOUND)
            v->back_phase = BACK_POSITION; /* nothing was saved, so nothing is put back */
        session_query(s, look_sql);
        return;
    case BACK_CONNINFO:
        /* While the saved value is still in force, the file may hold the empty one already: the sever broke off before its reload. */
        if (leads_to_the_primary(v) &&
            (session_cell(s, CONNINFO)[0] == '\0' || text_equal(session_cell(s, CONNINFO), v->saved.primary_conninfo)))
            put_back(s, "primary_conninfo", v->saved.primary_conninfo, v->saved.conninfo_altered);
        else
            session_next(s); /* the saved value is outdated, or somebody has set a newer one since the sever */
        return;
    case BACK_INTERVAL:
        put_back(s, "wal_retrieve_retry_interval", v->saved.retry_interval, v->saved.interval_altered);
        return;
    case BACK_RELOAD:
        session_reload(s);
        return;
    case BACK_LOOK_AGAIN:
        session_query(s, look_sql);
        return;
    case BACK_FORGET:
        forget_when_in_force(v);
        return;
    case BACK_POSITION:
        session_query(s, position_sql);
        return;
    case BACK_LAST:
        (void)position_read(s);
        session_end(s);
        return;
    }
}

struct session *sever_begin(struct session_request request, struct sever_file file, const char *slot,
                            uint64_t confirmed_lsn, bool awaits_replay)
{
    struct sever *v = session_begin(request, sizeof *v, sever_step);

    text_set(v->saved_path, sizeof v->saved_path, "%s", file.path);
    text_set(v->primary, sizeof v->primary, "%s", file.primary);
    text_set(v->slot, sizeof v->slot, "%s", slot);
    v->confirmed_lsn = confirmed_lsn;
    v->awaits_replay = awaits_replay;
    v->session.on_error = on_error;
    return &v->session;
}

struct session *unsever_begin(struct session_request request, struct sever_file file)
{
    struct sever *v = session_begin(request, sizeof *v, unsever_step);

    text_set(v->saved_path, sizeof v->saved_path, "%s", file.path);
    text_set(v->primary, sizeof v->primary, "%s", file.primary);
    return &v->session;
}
