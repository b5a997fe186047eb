#include "postgres/promote.h"

#include <stdlib.h>
#include <string.h>

#include "io/clock.h"
#include "postgres/position.h"
#include "postgres/sever.h"

/* When its receiver has just ended, the startup process sleeps for wal_retrieve_retry_interval (5 s by default) before it sees a request to promote. So
 * an interval above this is shortened first, as a sever does. At a primary the line only makes a failing subscription retry as often, and
 * the next rejoin removes it. */
#define RETRY_INTERVAL_MS_MAX "100"

/* With summarize_wal and an archive, a promotion waits for the walsummarizer, which sleeps for up to 30 s once WAL has stopped coming. A reload
 * wakes it. Each reload is a line in the server's log, so they get rarer during a long replay. */
#define WAKE_EVERY_US 200000
#define WAKE_SLOWDOWN 8

#define ASK_SQL "SELECT pg_is_in_recovery(), CASE WHEN pg_is_in_recovery() THEN " SESSION_BACKLOG_SQL " END"

/* The steps, in order. Each step begins when the previous step has its answer. */
enum promote_phase { LOOK, NAMES, INTERVAL, RELOAD, PROMOTE, ASK, ASKED, POSITION, LAST };

struct promote {
    struct session session;
    enum promote_phase phase; /* the next one */
    instance_id instance;
    bool set_names;
    bool set_interval;
    bool summarizes;
    int64_t wake_us;      /* when the summarizer is next woken */
    int64_t requested_us; /* 0: pg_promote was not sent yet */
};

static const char look_sql[] =
    "SELECT pg_is_in_recovery(), current_setting('synchronous_standby_names') <> '',"
    " (SELECT setting::int > " RETRY_INTERVAL_MS_MAX " FROM pg_settings WHERE name = 'wal_retrieve_retry_interval'),"
    " current_setting('lease_guard.instance', true), current_setting('summarize_wal', true) = 'on'";

/* lease_guard shows the setting as on from the moment of a promotion until it opens. */
#define WHEN_NO_WRITES_SQL                                                                                             \
    " WHEN (SELECT reset_val::bool FROM pg_settings WHERE name = 'default_transaction_read_only')"                     \
    "  THEN 'the promoted server would refuse writes; set default_transaction_read_only = off there'"                  \
    " WHEN NOT EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"                             \
    "  WHERE nspname = 'coord' AND relname = 'canary' AND has_schema_privilege(n.oid, 'USAGE')"                        \
    "  AND has_table_privilege(c.oid, 'SELECT') AND has_table_privilege(c.oid, 'INSERT')"                              \
    "  AND has_table_privilege(c.oid, 'UPDATE'))"                                                                      \
    "  THEN format('%s cannot write coord.canary in database %s; see setup.sql', current_user, current_database())"
/* SQL has no way to ask for a locale but to use it. So this gives no row, or PROMOTE_NO_LOCALE. */
#define LOCALES_SQL                                                                                                    \
    " (SELECT name FROM (SELECT datcollate FROM pg_database UNION SELECT datctype FROM pg_database) locales(name)"     \
    "  WHERE set_config('lc_time', name, true) IS NULL)"

const char *const promote_outage_sql = "SELECT coalesce(CASE" WHEN_NO_WRITES_SQL " END," LOCALES_SQL ")";

/* A reload never overrides the command line. Only the first flaw is told, so those that people may keep for long come last. */
const char *const promote_flaw_sql =
    "SELECT coalesce(" SESSION_RELOAD_FLAW_SQL ","
    " (SELECT 'coordd cannot change ' || name || '; move it from the command line of PostgreSQL to postgresql.conf'"
    "  FROM pg_settings WHERE name IN ('primary_conninfo', 'synchronous_standby_names')"
    "  AND source = 'command line' AND setting <> '' LIMIT 1),"
    " CASE" WHEN_NO_WRITES_SQL " WHEN current_setting('restore_command') "
    "  ~ '%f\"?(\\.gz|\\.lz4)?\\.partial|barman(-wal-restore| .*get-wal).* (-[a-z]*P|--partial)'"
    "  THEN 'a partial segment can replace newer WAL, and a promotion then loses writes; correct restore_command'"
    " WHEN current_setting('restore_command') ~ '(^|[^[:alnum:]_.-])(ssh |(scp|rsync) .*\\w:)'"
    "  AND current_setting('restore_command') !~ '\\|\\| *(exit (1?[01]?[0-9]|[2-9][0-9]|12[0-5])|false) *$'"
    "  THEN 'PostgreSQL stops when ssh cannot reach the archive (exit code 255); end restore_command with || exit 1'"
    " WHEN has_database_privilege('public', current_database(), 'CONNECT')"
    "  THEN format('any client could lock the catalogs of database %s; keep clients out of it, as setup.sql does',"
    "  current_database()) END," LOCALES_SQL ","
    " (SELECT format('it cannot confirm writes without its slot; set primary_slot_name = %s (docs/replication.md)', "
    "slot)"
    "  FROM CAST($1 AS text) slot WHERE slot NOT IN ('', current_setting('primary_slot_name'))),"
    " (SELECT 'it would load a changed ' || name || ', which may lock coordd out; reload PostgreSQL now'"
    "  FROM current_setting('lease_guard.unloaded_file', true) name WHERE name <> ''),"
    " (SELECT 'with sync_replication_slots, a promotion waits for a silent primary; update to PostgreSQL 17.10 or 18.4'"
    "  WHERE current_setting('sync_replication_slots', true) = 'on'"
    "  AND current_setting('server_version_num')::int <@ '{[170000,170010),[180000,180004)}'::int4multirange),"
    " (SELECT 'its walsummarizer fails, which can stop it in a promotion; see its log, or set summarize_wal = off'"
    "  FROM pg_stat_get_activity(NULL) WHERE current_setting('summarize_wal', true) = 'on'"
    "  AND wait_event = 'WalSummarizerError'),"
    " (SELECT 'a promotion fails if recovery_end_command is not found, or its ssh fails; end it with || true'"
    "  WHERE current_setting('recovery_end_command') !~ '^$|\\|\\| *(exit [01]|(/usr)?(/bin/)?(true|false)|:) *$'),"
    " (SELECT 'the old primary could not follow it afterwards; give both servers the same ' || name"
    "  FROM current_setting('lease_guard.higher_limit', true) name, pg_stat_wal_receiver"
    "  WHERE name <> '' AND status = 'streaming' AND last_msg_send_time <> last_msg_receipt_time"
    /* The control file has the primary's limits only once the replay has passed the primary's last start. */
    "  AND pg_last_xact_replay_timestamp() > (SELECT backend_start FROM pg_stat_get_activity(pid))),"
    " (SELECT 'a promotion could wait for a reader for ever; set ' || name || ' to a time, such as 30s'"
    "  FROM pg_settings WHERE name LIKE 'max\\_standby\\_%\\_delay' AND setting = '-1' LIMIT 1))"
    " WHERE pg_is_in_recovery()";

/* The answer to LOOK: what must be set before the promotion? */
static void look(struct promote *p)
{
    struct session *s = &p->session;

    s->result.already_primary = !session_flag(s, 0);
    p->set_names = session_flag(s, 1);
    p->set_interval = !s->result.already_primary && session_flag(s, 2);
    p->summarizes = session_flag(s, 4);
}

static void ask(struct promote *p)
{
    int64_t now_us = clock_now_us();
    bool wakes = p->summarizes && now_us >= p->wake_us;

    if (wakes)
        p->wake_us = now_us + WAKE_EVERY_US + (now_us - p->requested_us) / WAKE_SLOWDOWN;
    session_query(&p->session, wakes ? ASK_SQL ", pg_reload_conf()" : ASK_SQL);
}

static void alter_if(struct session *s, bool needed, const char *name, const char *value)
{
    if (needed)
        session_alter(s, name, value);
    else
        session_next(s);
}

static void promote_step(struct session *s)
{
    struct promote *p = (struct promote *)s;

    switch (p->phase++) {
    case LOOK:
        session_query(s, look_sql);
        return;
    case NAMES:
        if (strtoull(session_cell(s, 3), NULL, 16) != p->instance) {
            (void)error_set(&s->err, STATUS_FAILED, "the server has restarted since its lease_guard was asked");
            session_end(s);
            return;
        }
        look(p);
        alter_if(s, p->set_names, "synchronous_standby_names", "");
        return;
    case INTERVAL:
        alter_if(s, p->set_interval, "wal_retrieve_retry_interval", SEVER_RETRY_INTERVAL);
        return;
    case RELOAD:
        if (s->result.already_primary)
            p->phase = POSITION;
        if (p->set_names || p->set_interval)
            session_reload(s);
        else
            session_next(s);
        return;
    case PROMOTE:
        p->requested_us = clock_now_us();
        session_query(s, "SELECT pg_promote(false)");
        return;
    case ASK:
        ask(p);
        return;
    case ASKED:
        session_read_backlog(s, 1);
        if (session_flag(s, 0)) {
            p->phase = ASK;
            session_wait(s, SESSION_POLL_MS);
            return; /* still in recovery */
        }
        s->result.duration_us = clock_now_us() - p->requested_us;
        session_next(s);
        return;
    case POSITION:
        session_query(s, position_sql);
        return;
    case LAST:
        if (position_read(s) == STATUS_OK && s->result.in_recovery)
            (void)error_set(&s->err, STATUS_FAILED, "the server is in recovery again after its promotion");
        session_end(s);
        return;
    }
}

static void on_error(struct session *s)
{
    const struct promote *p = (struct promote *)s;

    if (p->phase == ASK && s->err.status == STATUS_FAILED && strcmp(s->sqlstate, "55000") == 0) {
        /* pg_promote says "recovery is not in progress": another promotion was first. ASK confirms that. */
        s->err = ERROR_NONE;
    } else if (p->requested_us != 0) {
        (void)error_wrap(&s->err, "promotion was requested and may still happen");
        if (s->err.status != STATUS_CANCELED)
            s->err.status = STATUS_UNKNOWN;
    }
}

struct session *promote_begin(struct session_request request, instance_id instance)
{
    struct session *s = session_begin(request, sizeof(struct promote), promote_step);

    s->on_error = on_error;
    ((struct promote *)s)->instance = instance;
    return s;
}
