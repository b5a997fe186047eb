/* Happy path: look -> ALTER SYSTEM -> reload; the next look finds nothing to do. The connection stays open while commits wait for a standby: if the
 * standby is lost, waiting clients take every free connection. */
#include "postgres/standby_names.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/limits.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/pg.h"
#include "postgres/session.h"

#define TIMEOUT_MS 5000u
#define RETRY_MS 2000u
#define HUNG_MS 300000u
#define RELOADS_MAX 3  /* a reload takes a moment, so the next look may still see the old value */
#define IDLE_MS 30000u /* a value that we wrote but never loaded takes effect with anybody's reload */

struct standby_names {
    uv_loop_t *loop;
    struct pg *pg;
    const char *conninfo;
    char slot[NAME_MAX_BYTES];
    instance_id instance;
    bool idle;              /* no slot is wanted, and no value of ours is set */
    bool looked;            /* once: before that, a value that an earlier coordd has set may hold up writes */
    bool owned;             /* the value is or will be ours: only then is a failure reported */
    unsigned reloads;       /* in a row, after which the value was still wrong */
    uint64_t rest_until_ms; /* after a failure, or while idle */
    char error[ERROR_TEXT_MAX];
    void (*closed)(void *ctx); /* NULL: not closing */
    void *closed_ctx;
};

/* Each returns the ALTER SYSTEM that is needed, if any. No standby is called set_by_coord: that name marks the value as ours.
 * The functions are called directly, since hardening guides revoke the views pg_stat_replication and pg_replication_slots. */
static const char wait_sql[] =
    "SELECT format('ALTER SYSTEM SET synchronous_standby_names = %L', wanted)"
    " FROM format('ANY 1 (\"%s\", set_by_coord)', coalesce((SELECT nullif(replace(application_name, '\"', '\"\"'), '')"
    "  FROM pg_get_replication_slots() JOIN pg_stat_get_activity(NULL) ON active_pid = pid"
    "  WHERE slot_name = $1::text), $1)) wanted"
    " WHERE wanted <> current_setting('synchronous_standby_names')";
/* Writes hang until this one has run, so it needs none of those rights. */
static const char release_sql[] = "SELECT $$ALTER SYSTEM SET synchronous_standby_names = ''$$"
                                  " WHERE current_setting('synchronous_standby_names') LIKE '%, set_by_coord)'";

const char *const standby_names_flaw_sql =
    "SELECT coalesce((SELECT 'set allow_alter_system = on and reload PostgreSQL'"
    "  WHERE current_setting('allow_alter_system', true) = 'off'), " SESSION_RELOAD_FLAW_SQL ","
    " (SELECT 'coord does not notice a replay that stands still; replace synchronous_commit = remote_apply with on'"
    "  WHERE current_setting('synchronous_commit') = 'remote_apply'"
    "  OR EXISTS (SELECT FROM pg_db_role_setting, unnest(setconfig) s"
    "   WHERE lower(s) = 'synchronous_commit=remote_apply')))"
    " WHERE NOT pg_is_in_recovery()";

static bool ends(struct standby_names *n, const struct error *err)
{
    if (err != NULL) {
        /* A login that hangs keeps its place at the server, so it is repeated soon only if writes depend on it. */
        n->idle = n->looked && !n->owned && err->status == STATUS_TIMED_OUT;
        n->rest_until_ms = uv_now(n->loop) + (n->idle ? HUNG_MS : RETRY_MS);
        text_set(n->error, sizeof n->error, "%s", n->owned ? err->text : "");
    }
    return err != NULL || n->closed != NULL;
}

static void on_reloaded(void *ctx, const struct pg_result *result, const struct error *err)
{
    (void)result;
    (void)ends(ctx, err);
}

static void on_altered(void *ctx, const struct pg_result *result, const struct error *err)
{
    struct standby_names *n = ctx;

    (void)result;
    if (!ends(n, err))
        pg_query_begin(n->pg, "SELECT pg_reload_conf()", NULL, 0, TIMEOUT_MS, on_reloaded, n);
}

static void on_looked(void *ctx, const struct pg_result *result, const struct error *err)
{
    struct standby_names *n = ctx;

    if (ends(n, err))
        return;
    if (result->row_count == 1 && result->cells[0][0] != NULL) {
        n->owned = true;
        if (n->reloads++ >= RELOADS_MAX) { /* both statements succeed then, and nothing changes */
            text_set(n->error, sizeof n->error, "PostgreSQL ignores reloads; see the errors in pg_file_settings");
            n->rest_until_ms = uv_now(n->loop) + 2 * RETRY_MS;
        }
        pg_query_begin(n->pg, result->cells[0][0], NULL, 0, TIMEOUT_MS, on_altered, n);
        return;
    }
    n->error[0] = '\0';
    n->reloads = 0;
    n->looked = true;
    n->idle = n->slot[0] == '\0';
    n->owned = !n->idle;
    if (!n->idle)
        return;
    n->rest_until_ms = uv_now(n->loop) + IDLE_MS;
    pg_close(n->pg);
}

static void look(struct standby_names *n)
{
    if (n->slot[0] != '\0')
        pg_query_begin(n->pg, wait_sql, (const char *[]){ n->slot }, 1, TIMEOUT_MS, on_looked, n);
    else
        pg_query_begin(n->pg, release_sql, NULL, 0, TIMEOUT_MS, on_looked, n);
}

static void on_connected(void *ctx, const char *sqlstate, const struct error *err)
{
    (void)sqlstate;
    if (!ends(ctx, err))
        look(ctx);
}

void standby_names_follow(struct standby_names *n, instance_id instance, const char *slot)
{
    bool same = instance == n->instance;

    if (pg_is_busy(n->pg) || (same && uv_now(n->loop) < n->rest_until_ms && !(n->idle && slot[0] != '\0')))
        return;
    n->idle = false;
    n->rest_until_ms = 0;
    n->owned = n->owned || slot[0] != '\0';
    n->instance = instance;
    text_set(n->slot, sizeof n->slot, "%s", slot);
    if (same && pg_is_open(n->pg))
        look(n);
    else /* ALTER SYSTEM writes no WAL, so nothing here waits for the standby */
        pg_connect_begin(n->pg, n->conninfo, NULL, TIMEOUT_MS, on_connected, n);
}

const char *standby_names_error(const struct standby_names *n)
{
    return n->error;
}

struct standby_names *standby_names_create(uv_loop_t *loop, const char *conninfo)
{
    struct standby_names *n = memory_uninitialized(sizeof *n);

    *n = (struct standby_names){ .loop = loop, .pg = pg_create(loop), .conninfo = conninfo };
    ASSERT(n->pg != NULL);
    return n;
}

static void on_destroyed(void *ctx)
{
    struct standby_names *n = ctx;

    n->closed(n->closed_ctx);
    free(n);
}

void standby_names_destroy(struct standby_names *n, void (*closed)(void *ctx), void *ctx)
{
    n->closed = closed;
    n->closed_ctx = ctx;
    pg_destroy(n->pg, on_destroyed, n);
}
