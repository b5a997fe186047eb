/* Tries whether a server on this host lets this node in, and would let it promote. The guard needs no login, a promotion does. */
#include "daemon/daemon.h"

#include <string.h>

#include "base/text.h"
#include "io/clock.h"
#include "io/log.h"
#include "io/pg.h"
#include "postgres/position.h"
#include "postgres/promote.h"
#include "postgres/standby_names.h"
#include "postgres/upkeep.h"

#define LOGIN_TIMEOUT_MS 2000u
#define LOGIN_HANGS_MS 300000u
#define LOGIN_PERIOD_US 10000000
#define LOGIN_AT_START_US 1000000
#define INSPECT_PERIOD_US 300000000 /* it reads all of /proc, for each service */
#define LOGIN_FAILURES 2            /* in a row, before status warns: one may be a busy moment */
#define VOLUME_TURNS 2              /* without a good answer: a volume that is only slow must not prevent a failover */
#define STARTS_OR_STOPS "57P03"

static const char *flaw_in(const struct pg_result *result)
{
    return result->row_count == 1 && result->cells[0][0] != NULL ? result->cells[0][0] : "";
}

/* What holds these queries up or breaks them would do the same to a promotion. `err` is NULL also after an error that the caller has explained. */
static void end_test(struct daemon_guard *guard, const struct error *err)
{
    guard->query_failures = err != NULL ? guard->query_failures + 1 : 0;
    if (err != NULL && guard->query_failures >= LOGIN_FAILURES) {
        if (err->status == STATUS_TIMED_OUT)
            text_set(guard->flaw, sizeof guard->flaw,
                     "coordd's queries get no answer in time; look for a lock on a catalog in pg_locks");
        else
            text_set(guard->flaw, sizeof guard->flaw,
                     "coordd's queries fail: %s; PostgreSQL's log has the statement: try it as coord_local, and remove "
                     "the cause",
                     err->text);
    }
    pg_close(guard->login);
}

static void on_names_flaw(void *ctx, const struct pg_result *result, const struct error *err)
{
    struct daemon_guard *guard = ctx;

    if (err == NULL)
        text_set(guard->names_flaw, sizeof guard->names_flaw, "%s", flaw_in(result));
    end_test(guard, err);
}

/* A flaw is only a warning. An obstacle cannot be overridden, and such a server is still worth promoting when the primary is gone. */
static void on_flaw(void *ctx, const struct pg_result *result, const struct error *err)
{
    struct daemon_guard *guard = ctx;
    const struct error *unexplained = NULL;

    if (err == NULL)
        text_set(guard->flaw, sizeof guard->flaw, "%s", flaw_in(result));
    else if (text_equal(result->sqlstate, PG_NO_PRIVILEGE))
        text_set(guard->flaw, sizeof guard->flaw, "%s; repeat the GRANTs of setup.sql at the primary", err->text);
    else if (text_equal(result->sqlstate, PROMOTE_NO_LOCALE))
        text_set(guard->flaw, sizeof guard->flaw, PROMOTE_NO_LOCALE_FORMAT, TEXT_SHORT(err->text, 120));
    else
        unexplained = err;
    if (err == NULL && guard->login_slot[0] != '\0')
        pg_query_begin(guard->login, standby_names_flaw_sql, NULL, 0, LOGIN_TIMEOUT_MS, on_names_flaw, guard);
    else
        end_test(guard, unexplained);
}

/* Rights that everybody has until somebody revokes them. */
static void on_position_rights(void *ctx, const struct pg_result *result, const struct error *err)
{
    struct daemon_guard *guard = ctx;
    const char *slot = guard->login_slot;

    if (err == NULL) {
        pg_query_begin(guard->login, promote_flaw_sql, &slot, 1, LOGIN_TIMEOUT_MS, on_flaw, guard);
    } else if (text_equal(result->sqlstate, PG_NO_PRIVILEGE)) {
        text_set(guard->flaw, sizeof guard->flaw, "%s; grant that to coord_local at the primary, in coord's database",
                 err->text);
        end_test(guard, NULL);
    } else {
        end_test(guard, err);
    }
}

static void on_remark(void *ctx, const struct pg_result *result, const struct error *err)
{
    struct daemon_guard *guard = ctx;

    if (err != NULL && err->status != STATUS_FAILED) { /* the connection is gone */
        end_test(guard, err);
        return;
    }
    guard->remark_failures = err != NULL ? guard->remark_failures + 1 : 0;
    if (err == NULL)
        text_set(guard->remark, sizeof guard->remark, "%s", flaw_in(result));
    else if (text_equal(result->sqlstate, PG_NO_PRIVILEGE))
        text_set(guard->remark, sizeof guard->remark, "coordd lacks a right (GRANT pg_monitor TO coord): %s",
                 err->text);
    else if (guard->remark_failures >= LOGIN_FAILURES)
        text_set(guard->remark, sizeof guard->remark,
                 "coordd cannot check its slots, vacuum and archive: %s; PostgreSQL's log has the statement",
                 err->text);
    pg_query_begin(guard->login, position_rights_sql, NULL, 0, LOGIN_TIMEOUT_MS, on_position_rights, guard);
}

/* If a query fails, the previous findings are kept, as after a busy server has refused the login. */
static void on_rights(void *ctx, const struct pg_result *result, const struct error *err)
{
    struct daemon_guard *guard = ctx;

    if (err != NULL || flaw_in(result)[0] == '\0') {
        end_test(guard, err);
        return;
    }
    guard->login_found = obstacle_from_word(flaw_in(result));
    pg_query_begin(guard->login, upkeep_remark_sql, NULL, 0, LOGIN_TIMEOUT_MS, on_remark, guard);
}

/* What a restart and the fence do after a crash, tried while the server runs. */
static void on_inspected(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct daemon_guard *guard = ctx;
    const char *why = err != NULL ? err->text
                      : state->life == DATA_DIR_RUNNING && state->attached_count == 0
                          ? "coordd must run in PostgreSQL's IPC namespace"
                          : "";

    guard->login_look = NULL;
    guard->inspect_failures = why[0] != '\0' ? guard->inspect_failures + 1 : 0;
    if (guard->inspect_failures == 0)
        guard->inspect_due_us = clock_now_us() + INSPECT_PERIOD_US;
    /* A process that ends during the look can fail it once. */
    text_set(guard->unfenceable, sizeof guard->unfenceable, "%s", guard->inspect_failures >= LOGIN_FAILURES ? why : "");
}

/* If the directory cannot be looked at, the previous obstacle is kept. Every step looks at it too, and would fail in the same way. */
static void on_backend(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct daemon_guard *guard = ctx;

    guard->login_look = NULL;
    if (err == NULL) {
        guard->boxed_in = state->boxed_in;
        guard->login_own = true;
        if (clock_now_us() >= guard->inspect_due_us)
            guard->login_look =
                data_dir_job_begin(&guard->daemon->loop, &(struct data_dir_order){ .action = DATA_DIR_INSPECT },
                                   guard->local->data_dir, on_inspected, guard);
        daemon_bin_dir_try(&guard->bin_dir, &guard->daemon->loop, pg_major(guard->login));
        pg_query_begin(guard->login, upkeep_obstacle_sql, NULL, 0, LOGIN_TIMEOUT_MS, on_rights, guard);
        return;
    }
    if (err->status == STATUS_NOT_FOUND) {
        guard->login_own = false;
        guard->login_found = OBSTACLE_CONNINFO;
        text_set(guard->flaw, sizeof guard->flaw, "%s", obstacle_why(OBSTACLE_CONNINFO)); /* told at a primary, too */
    } else {
        text_set(guard->flaw, sizeof guard->flaw, "%s", err->text);
    }
    pg_close(guard->login);
}

/* The login failed for a lasting reason. A server that is full, starting or slow may well let this node in when it is promoted. */
static bool keeps_out(const char *sqlstate, const struct error *err)
{
    static const char authorization[] = "28", no_such_database[] = "3D";

    if (err->status != STATUS_REFUSED)
        return err->status == STATUS_INVALID;
    return strncmp(sqlstate, authorization, 2) == 0 || strncmp(sqlstate, no_such_database, 2) == 0 ||
           text_equal(sqlstate, PG_NO_PRIVILEGE);
}

static void on_login(void *ctx, const char *sqlstate, const struct error *err)
{
    struct daemon_guard *guard = ctx;
    const char *service = guard->local->service;

    guard->login_failures = err == NULL || text_equal(sqlstate, STARTS_OR_STOPS) ? 0 : guard->login_failures + 1;
    guard->login_unreached = err != NULL && err->status == STATUS_UNREACHABLE;
    /* Until the first login, nobody corrects a synchronous_standby_names for which commits may wait. */
    if (err != NULL && text_equal(sqlstate, STARTS_OR_STOPS) && !guard->login_own)
        guard->login_due_us = clock_now_us() + LOGIN_AT_START_US;
    if (err == NULL)
        guard->login_look = data_dir_job_begin(
            &guard->daemon->loop, &(struct data_dir_order){ DATA_DIR_HOLDS, .pid = pg_backend(guard->login) },
            guard->local->data_dir, on_backend, guard);
    else if (keeps_out(sqlstate, err))
        guard->login_found = OBSTACLE_LOGIN;
    else if (!guard->login_unreached && guard->login_failures < LOGIN_FAILURES)
        return;
    if (guard->login_failures >= LOGIN_FAILURES) /* also beside the obstacle, which says nothing of a primary */
        text_set(guard->flaw, sizeof guard->flaw, "coordd cannot log in by conninfo under local: (%s)", err->text);
    if (err != NULL && !text_equal(guard->no_login, err->text))
        log_event(LOG_LEVEL_WARNING, "login_refused", "service=%s error=%s fix=%s", service, err->text,
                  err->status == STATUS_FAILED
                      ? "see the error"
                      : "conninfo under local: in this node's file, pg_hba.conf and pg_ident.conf of the server");
    else if (err == NULL && guard->no_login[0] != '\0')
        log_event(LOG_LEVEL_INFO, "login_works", "service=%s", service);
    text_set(guard->no_login, sizeof guard->no_login, "%s", err != NULL ? err->text : "");
}

static void on_login_late(void *ctx, const char *sqlstate, const struct error *err)
{
    struct daemon_guard *guard = ctx;

    (void)sqlstate;
    (void)err;
    pg_close(guard->login);
}

void daemon_try_login(struct daemon_guard *guard, const char *slot)
{
    int64_t now_us = clock_now_us();

    if (now_us < guard->login_due_us || pg_is_busy(guard->login))
        return;
    /* The findings of the last test would stand for ever, and a fence would hang in the same look. */
    if (guard->login_look != NULL) {
        text_set(
            guard->flaw, sizeof guard->flaw,
            "coordd's look at data_dir and /proc hangs; find the process in state D with ps, and what it waits for");
        return;
    }
    /* A login that hangs keeps its place at the server even after it was given up. */
    if (guard->login_failures >= LOGIN_FAILURES && pg_is_late(guard->login)) {
        pg_await_begin(guard->login, LOGIN_HANGS_MS, on_login_late, guard);
        return;
    }
    text_set(guard->login_slot, sizeof guard->login_slot, "%s", slot);
    guard->login_due_us = now_us + LOGIN_PERIOD_US;
    pg_connect_begin(guard->login, guard->local->conninfo, SESSION_OPTIONS, LOGIN_TIMEOUT_MS, on_login, guard);
}

static void on_volumes(void *ctx, const struct data_dir_state *state, const struct error *err)
{
    struct daemon_guard *guard = ctx;

    guard->volumes = NULL;
    if (err != NULL)
        return; /* the last finding stands; the test of the login tells of a directory that cannot be looked at */
    guard->volumes_found = state->volumes;
    /* At a standby, coordd finishes that rejoin and removes the folder. */
    guard->volumes_found.rejoining = state->volumes.rejoining && guard->volumes_of_primary;
    guard->volumes_missed = state->volumes.broken ? guard->volumes_missed + 1 : 0;
}

void daemon_try_volumes(struct daemon_guard *guard, bool is_primary)
{
    struct daemon *d = guard->daemon;
    int64_t now_us = clock_now_us();

    if (now_us < guard->volumes_due_us)
        return;
    guard->volumes_due_us = now_us + LOGIN_PERIOD_US;
    if (guard->volumes != NULL) {
        guard->volumes_missed++;
        return;
    }
    guard->volumes_of_primary = is_primary;
    guard->volumes = data_dir_job_begin(&d->loop, &(struct data_dir_order){ .action = DATA_DIR_VOLUMES },
                                        guard->local->data_dir, on_volumes, guard);
}

bool daemon_volume_fails(const struct daemon_guard *guard)
{
    return guard->volumes_missed >= VOLUME_TURNS;
}
