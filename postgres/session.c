#include "postgres/session.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"
#include "postgres/saved_settings.h"

#define TOO_MANY_CONNECTIONS "53300"
#define BACKLOG_KNOWN_MS 2000 /* after that the server itself is late, which is the worse news */
#define ALTER_MAX_BYTES (2 * SAVED_CONNINFO_MAX + 64) /* the longest value, with every character escaped */

static uint32_t left_ms(const struct session *s)
{
    return (uint32_t)clock_left_ms(s->t0_us, s->timeout_ms);
}

static void drive(struct session *s)
{
    if (s->canceled)
        (void)error_set(&s->err, STATUS_CANCELED, "canceled");
    if (s->err.status == STATUS_TIMED_OUT && s->backlog_kb > 0 && clock_left_ms(s->backlog_us, BACKLOG_KNOWN_MS) > 0) {
        s->err = ERROR_NONE;
        (void)error_set(&s->err, STATUS_TIMED_OUT, "it still has %" PRIu64 " kB to replay", s->backlog_kb);
    }
    if (s->err.status != STATUS_OK && s->on_error != NULL)
        s->on_error(s);
    if (s->err.status != STATUS_OK)
        session_end(s);
    else
        s->step(s);
}

void session_resume(struct session *s, const struct error *err)
{
    if (s->err.status == STATUS_OK && left_ms(s) == 0)
        (void)error_set(&s->err, STATUS_TIMED_OUT, "not done within %" PRIu32 " ms", s->timeout_ms);
    if (s->err.status == STATUS_OK && err != NULL)
        s->err = *err;
    drive(s);
}

void session_checked(struct session *s, const struct error *err)
{
    s->checking = NULL;
    (void)uv_timer_stop(&s->timer);
    session_resume(s, err);
}

static void on_timer(uv_timer_t *timer)
{
    struct session *s = timer->data;

    if (s->checking != NULL) {
        s->check->abandon(s->checking);
        s->checking = NULL;
        (void)error_set(&s->err, STATUS_TIMED_OUT, "the server could not be identified in time: its disk may hang");
    }
    session_resume(s, NULL);
}

static void on_connected(void *ctx, const char *sqlstate, const struct error *err)
{
    struct session *s = ctx;

    if (err != NULL) {
        s->err = *err;
        if (strcmp(sqlstate, TOO_MANY_CONNECTIONS) == 0)
            (void)error_set(&s->err, STATUS_REFUSED,
                            "clients have taken every connection: end some sessions, then limit them with ALTER ROLE "
                            "... CONNECTION LIMIT");
        (void)error_wrap(&s->err, "PostgreSQL");
    } else if (s->check != NULL && !s->canceled) {
        s->checking = s->check->begin(s, pg_backend(s->pg));
        session_wait(s, left_ms(s));
        return; /* session_checked() or on_timer() continues */
    }
    drive(s);
}

static void on_answer(void *ctx, const struct pg_result *answer, const struct error *err)
{
    struct session *s = ctx;

    if (err != NULL) {
        s->err = *err;
        (void)text_copy(s->sqlstate, sizeof s->sqlstate, answer->sqlstate);
        (void)error_wrap(&s->err, "PostgreSQL");
    }
    s->answer = answer;
    drive(s);
}

void *session_begin(struct session_request request, size_t size_bytes, void (*step)(struct session *s))
{
    struct session *s = memory_zeroed(size_bytes);

    s->pg = pg_create(request.loop);
    ASSERT(uv_timer_init(request.loop, &s->timer) == 0);
    s->timer.data = s;
    s->t0_us = clock_now_us();
    s->timeout_ms = request.timeout_ms;
    s->size_bytes = size_bytes;
    s->check = request.check;
    s->step = step;
    s->done = request.done;
    s->replays = request.replays;
    s->ctx = request.ctx;
    pg_connect_begin(s->pg, request.conninfo, SESSION_OPTIONS, left_ms(s), on_connected, s);
    return s;
}

void session_query(struct session *s, const char *sql)
{
    s->answer = NULL;
    pg_query_begin(s->pg, sql, NULL, 0, left_ms(s), on_answer, s);
}

void session_read_backlog(struct session *s, uint32_t column)
{
    s->backlog_kb = strtoull(session_cell(s, column), NULL, 10);
    s->backlog_us = clock_now_us();
    if (s->replays != NULL)
        s->replays(s->ctx, s->backlog_kb);
}

void session_alter(struct session *s, const char *name, const char *value)
{
    char sql[ALTER_MAX_BYTES];

    if (session_alter_text(sql, sizeof sql, name, value)) {
        session_query(s, sql);
    } else {
        (void)error_set(&s->err, STATUS_FULL, "the value of %s is too long", name);
        session_next(s);
    }
}

void session_reload(struct session *s)
{
    session_query(s, "SELECT pg_reload_conf()");
}

void session_wait(struct session *s, uint32_t wait_ms)
{
    uint32_t left = left_ms(s);

    s->answer = NULL;
    uv_update_time(s->timer.loop);
    ASSERT(uv_timer_start(&s->timer, on_timer, wait_ms < left ? wait_ms : left, 0) == 0);
}

void session_next(struct session *s)
{
    session_wait(s, 0);
}

void session_cancel(struct session *s)
{
    if (s->canceled || s->closing)
        return;
    s->canceled = true;
    if (pg_is_busy(s->pg))
        pg_cancel(s->pg);
    else if (uv_is_active((const uv_handle_t *)&s->timer))
        session_next(s);
    /* Otherwise work outside the session is under way, and session_resume() continues. */
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct session *s = handle->data;
    const struct error *err = error_or_null(&s->err);

    s->done(s->ctx, err == NULL ? &s->result : NULL, err);
    explicit_bzero(s, s->size_bytes); /* sever holds a password */
    free(s);
}

static void on_pg_closed(void *ctx)
{
    struct session *s = ctx;

    uv_close((uv_handle_t *)&s->timer, on_timer_closed);
}

void session_end(struct session *s)
{
    ASSERT(!s->closing);
    s->closing = true;
    pg_destroy(s->pg, on_pg_closed, s);
}

const char *session_cell(const struct session *s, uint32_t column)
{
    const struct pg_result *r = s->answer;

    if (r == NULL || r->row_count == 0 || column >= r->column_count || r->cells[0][column] == NULL)
        return "";
    return r->cells[0][column];
}

bool session_flag(const struct session *s, uint32_t column)
{
    return strcmp(session_cell(s, column), "t") == 0;
}

bool session_alter_text(char *out, size_t capacity_bytes, const char *name, const char *value)
{
    text_set(out, capacity_bytes, "ALTER SYSTEM SET %s = E", name);
    return pg_quote(out, capacity_bytes, value);
}
