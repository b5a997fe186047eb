/* Happy path: a look joins the queue of a line (one connection) → the line connects if needed → one query goes out for all waiting looks → the answer
 * ends them all. A look that arrives after the query went out waits for the next query, so no answer describes a time before its look.
 *
 * A look has failed when its deadline passes. Each connect or query gets the time left to the newest look, and the line's timer ends the older ones
 * meanwhile: on a long line a login takes more than what they have left. A connection that was never established is given up, and the other looks go
 * on over a new one. A connection that the server's host has accepted is "late": it is kept until the server sends anything at all. Meanwhile its looks
 * fail at their own deadlines, and new fresh looks join its queue. So a hanging server holds hardly more connections of one node than were open when it
 * began to hang: one of each kept kind, and timeout / interval fresh ones. See LATE_MS for the rest. */
#include "probe/probe_postgres.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"
#include "io/pg.h"
#include "probe/postgres_answer.h"

#define TIMER_STEP_MS 2
/* A late connection is waited for this long before a new one is opened: only its own process may hang, or a proxy may have lost it. A login that waits for
 * a lock keeps its place at the server after it was given up. So the time doubles each time connections are given up, until the server answers. */
#define LATE_MS 10000u
/* And for at least so many timeouts, in which every profile counts `fall` failures. Clients pile up at a server whose disk hangs, so a new login tells nothing. */
#define LATE_TIMEOUTS 3u
#define LATE_DOUBLINGS_MAX 5u
/* A role may change its own defaults, and the change outlives a stolen password. */
#define PROBE_OPTIONS PG_OWN_OPTIONS " -c local_preload_libraries= -c role=none"
#define LOCK_NOT_AVAILABLE "55P03"
#define LOCK_SHARE 3 /* a read waits for a lock for a third of its time, so it can ask again without the canary table */
#define PLAIN_READS 8 /* reads without the canary table before it is looked for again */

struct queued_look {
    struct queued_look *after; /* the next in the line's queue */
    int64_t begun_us;
    uint32_t timeout_ms;
    bool asked; /* the query under way is its own */
    probe_cb done;
    void *ctx;
};

/* One connection and the looks that wait for it. A persistent look's line lives as long as the probe, a fresh look's as long as the look. */
struct line {
    struct probe_postgres *probe;
    struct pg *pg;
    struct queued_look *queue;
    uv_timer_t timer;    /* runs while a connect or query may outlast the first look, and before on_put_off */
    bool reused;         /* the query under way uses a connection that has answered before */
    bool plain;          /* and reads no canary */
    bool gone;           /* it is being destroyed */
    bool ending;         /* callbacks are running: looks that they begin wait for the next step */
    uint32_t timeout_ms; /* the statement_timeout of its connection */
    int64_t sent_us;
    int64_t late_us;  /* since when its connection is late */
    uint32_t late_ms; /* for how long it may be */
    epoch_t epoch;
    struct line *next;
    char options[sizeof PROBE_OPTIONS + 112];
};

struct probe_postgres {
    struct probe probe;
    uv_loop_t *loop;
    enum postgres_look kind;
    node_id node;
    bool as_client;
    epoch_t epoch;
    char *conninfo;
    struct login_pace *pace;
    const bool *met;
    int64_t put_off_us;        /* no connection is opened before this time */
    struct line *persistent;   /* NULL for fresh looks */
    struct line *lines;        /* all that are open */
    unsigned given_up;         /* how often since the last answer, up to LATE_DOUBLINGS_MAX */
    uint32_t plain_reads;      /* how many more go without the canary table */
    void (*closed)(void *ctx); /* NULL until the probe is closed */
    void *closed_ctx;
};

static void line_step(struct line *line);

static bool may_log_in(void *ctx)
{
    struct probe_postgres *p = ((struct line *)ctx)->probe;

    p->put_off_us = p->pace != NULL ? login_pace_ask(p->pace, clock_now_us(), p->met != NULL && !*p->met) : 0;
    return p->put_off_us == 0;
}

static struct line *line_create(struct probe_postgres *p)
{
    struct line *line = memory_zeroed(sizeof *line);

    line->probe = p;
    line->pg = pg_create(p->loop);
    ASSERT(line->pg != NULL);
    pg_set_patient(line->pg);
    pg_ask_before_login(line->pg, may_log_in);
    ASSERT(uv_timer_init(p->loop, &line->timer) == 0);
    line->timer.data = line;
    line->next = p->lines;
    p->lines = line;
    return line;
}

/* Takes the look out of the queue and tells its owner, who may begin another look or close the probe. */
static void look_end(struct line *line, struct queued_look *look, struct probe_result *r)
{
    struct queued_look **place = &line->queue;

    while (*place != look)
        place = &(*place)->after;
    *place = look->after;
    if (r != NULL)
        r->rtt_us = clock_now_us() - look->begun_us;
    look->done(look->ctx, r);
    free(look);
}

static void close_if_idle(struct probe_postgres *p)
{
    if (p->closed == NULL || p->lines != NULL)
        return;
    p->closed(p->closed_ctx);
    explicit_bzero(p->conninfo, strlen(p->conninfo));
    free(p->conninfo);
    free(p);
}

static void on_line_closed(uv_handle_t *timer)
{
    struct line *line = timer->data;
    struct probe_postgres *p = line->probe;
    struct line **link = &p->lines;

    while (line->queue != NULL)
        look_end(line, line->queue, NULL);
    while (*link != line)
        link = &(*link)->next;
    *link = line->next;
    free(line);
    close_if_idle(p);
}

static void on_pg_closed(void *ctx)
{
    uv_close((uv_handle_t *)&((struct line *)ctx)->timer, on_line_closed);
}

/* An operation under way ends with STATUS_CANCELED; its callback then finds the line gone, and ends no look. */
static void line_destroy(struct line *line)
{
    line->gone = true;
    pg_destroy(line->pg, on_pg_closed, line);
}

static uint32_t left_ms(const struct queued_look *look)
{
    return (uint32_t)clock_left_ms(look->begun_us, look->timeout_ms);
}

/* libuv's timers count whole milliseconds and may be early by one. */
static bool is_expired(const struct queued_look *look)
{
    return left_ms(look) <= TIMER_STEP_MS;
}

/* look_find() gives the first look in the queue that matches, or NULL. It reads the queue anew each time, since a callback may change it. */
enum which { ASKED, EXPIRED, ANY };

static struct queued_look *look_find(const struct line *line, enum which which)
{
    struct queued_look *look = line->queue;

    for (; look != NULL; look = look->after)
        if (which == ANY || (which == ASKED && look->asked) || (which == EXPIRED && is_expired(look)))
            return look;
    return NULL;
}

static void looks_end(struct line *line, enum which which, struct probe_result *r)
{
    struct queued_look *look;

    line->ending = true;
    while (!line->gone && (look = look_find(line, which)) != NULL)
        look_end(line, look, r);
    line->ending = false;
}

static void looks_expire(struct line *line)
{
    struct probe_result r = { .outcome = PROBE_FAILED, .view.reached = pg_was_reached(line->pg) };

    (void)snprintf(r.detail, sizeof r.detail, "no answer in time");
    looks_end(line, EXPIRED, &r);
}

static void on_deadline(uv_timer_t *timer);

static void on_overdue(uv_timer_t *timer)
{
    struct line *line = timer->data;

    looks_expire(line);
    if (!line->gone && line->queue != NULL)
        ASSERT(uv_timer_start(timer, on_deadline, left_ms(line->queue), 0) == 0);
}

/* The loop reads its sockets once more, unless other timers take a millisecond: it may be this node that was late, and not the server. */
static void on_deadline(uv_timer_t *timer)
{
    ASSERT(uv_timer_start(timer, on_overdue, 1, 0) == 0);
}

/* For a connect or query that begins now: gives the longest time that a waiting look has left, and has the timer end the others. */
static uint32_t allow_ms(struct line *line)
{
    uint32_t longest_ms = left_ms(line->queue);

    for (const struct queued_look *look = line->queue->after; look != NULL; look = look->after)
        longest_ms = left_ms(look) > longest_ms ? left_ms(look) : longest_ms;
    if (line->queue->after != NULL)
        ASSERT(uv_timer_start(&line->timer, on_deadline, left_ms(line->queue), 0) == 0);
    return longest_ms;
}

static uint32_t late_allowance_ms(const struct line *line)
{
    uint32_t own_ms = LATE_TIMEOUTS * line->timeout_ms;

    return (own_ms > LATE_MS ? own_ms : LATE_MS) << line->probe->given_up;
}

/* The connection or the query failed. */
static void line_failed(struct line *line, const char *sqlstate, const struct error *err)
{
    struct probe_result r = { .outcome = PROBE_FAILED };
    bool lost = err->status == STATUS_UNKNOWN || err->status == STATUS_UNREACHABLE;

    r.view.reached = pg_was_reached(line->pg);
    line->late_us = clock_now_us();
    line->late_ms = late_allowance_ms(line);
    text_set(r.detail, sizeof r.detail, "%s", err->text);
    if (err->status == STATUS_TIMED_OUT) {
        looks_end(line, EXPIRED, &r);
    } else if (line->reused && lost) {
        line->reused = false; /* it may have broken long ago: try a new connection */
    } else {
        r.outcome = postgres_answer_error(err, sqlstate, &r.view);
        if (r.view.no_canary)
            text_set(r.detail, sizeof r.detail, "%s: %s", TEXT_SHORT(err->text, 70),
                     text_equal(sqlstate, PG_NO_PRIVILEGE) ? "user needs the rights that setup.sql gives to coord"
                                                           : "dbname must be setup.sql's database");
        looks_end(line, pg_is_open(line->pg) ? ASKED : ANY, &r);
    }
    line_step(line);
}

static void on_answer(void *ctx, const struct pg_result *result, const struct error *err)
{
    struct line *line = ctx;
    struct probe_postgres *p = line->probe;
    struct probe_result r = { .outcome = PROBE_OK, .view = { .reached = true, .no_canary = line->plain } };

    if (err != NULL && p->kind != POSTGRES_CANARY && !line->plain && postgres_answer_no_canary(result->sqlstate)) {
        p->plain_reads = PLAIN_READS;
        line_step(line);
        return; /* the same looks ask again, without it */
    }
    /* A standby keeps the locks of a primary that has died until it is promoted. It is healthy all the same. */
    if (err != NULL && p->kind != POSTGRES_CANARY && text_equal(result->sqlstate, LOCK_NOT_AVAILABLE)) {
        p->plain_reads = 1;
        line_step(line);
        return;
    }
    if (err != NULL) {
        line_failed(line, result->sqlstate, err);
        return;
    }
    if (p->kind != POSTGRES_CANARY && !postgres_answer_read(result, &r.view)) {
        r.outcome = PROBE_FAILED;
        (void)snprintf(r.detail, sizeof r.detail, "the answer is not PostgreSQL's");
    } else if (p->kind == POSTGRES_CANARY) {
        (void)snprintf(r.detail, sizeof r.detail, "canary acknowledged in %" PRId64 " ms, epoch %" PRIu64,
                       (clock_now_us() - line->sent_us) / 1000, line->epoch);
    } else {
        (void)snprintf(r.detail, sizeof r.detail, "%s answered in %" PRId64 " ms",
                       r.view.in_recovery ? "standby" : "primary", (clock_now_us() - line->sent_us) / 1000);
    }
    line->reused = true; /* this connection has answered */
    p->given_up = 0;
    looks_end(line, ASKED, &r);
    line_step(line);
}

static void ask(struct line *line)
{
    struct probe_postgres *p = line->probe;
    char node[24];
    char epoch[24];
    char written[24];
    const char *params[3] = { node, epoch, written };
    bool canary = p->kind == POSTGRES_CANARY;

    (void)snprintf(node, sizeof node, "%" PRIu64, p->node);
    (void)snprintf(epoch, sizeof epoch, "%" PRIu64, p->epoch);
    (void)snprintf(written, sizeof written, "%" PRId64, clock_wall_ms());
    for (struct queued_look *look = line->queue; look != NULL; look = look->after)
        look->asked = true;
    line->epoch = p->epoch;
    line->plain = !canary && p->plain_reads > 0;
    if (line->plain)
        p->plain_reads--;
    line->sent_us = clock_now_us();
    pg_query_begin(line->pg,
                   canary        ? postgres_canary_sql
                   : line->plain ? postgres_read_plain_sql
                                 : postgres_read_sql,
                   params, canary ? 3 : 2, allow_ms(line), on_answer, line);
}

/* The server has answered, and it is this node that has no time for the login. So the looks tell nothing. */
static void on_put_off(uv_timer_t *timer)
{
    struct probe_result r = {
        .outcome = PROBE_NEUTRAL, .put_off = true, .detail = "its login waits for its turn", .view.reached = true
    };

    looks_end(timer->data, ANY, &r);
    line_step(timer->data);
}

/* A read's lock_timeout also ends a login, which is then tried again for the rest of the look's time. */
static void on_connected(void *ctx, const char *sqlstate, const struct error *err)
{
    struct line *line = ctx;

    if (line->probe->pace != NULL)
        login_pace_spent(line->probe->pace, pg_login_us(line->pg));
    if (err != NULL && err->status == STATUS_FULL)
        on_put_off(&line->timer);
    else if (err != NULL && (line->probe->kind == POSTGRES_CANARY || !text_equal(sqlstate, LOCK_NOT_AVAILABLE)))
        line_failed(line, sqlstate, err);
    else
        line_step(line);
}

static void on_timeouts_set(void *ctx, const struct pg_result *result, const struct error *err)
{
    struct line *line = ctx;

    if (err != NULL && result->sqlstate[0] == '\0') {
        line_failed(line, "", err);
        return;
    }
    if (err != NULL) /* the role may lack the right, and a login sets them too */
        pg_close(line->pg);
    line_step(line);
}

/* A canary waits for a lock as long as its look lasts. With a short lock_timeout of the server, one brief lock would fail several looks in a row. */
static uint32_t lock_timeout_ms(const struct line *line)
{
    return line->probe->kind == POSTGRES_CANARY ? 0 : line->timeout_ms / LOCK_SHARE;
}

/* After apply has changed probe_timeout. The session is kept: while logins hang, only it shows that the server works. Its socket keeps the old
 * tcp_user_timeout; if that breaks it too early, the look goes on over a new connection. */
static void set_timeouts(struct line *line)
{
    char statement_ms[12], lock_ms[12];
    const char *params[2] = { statement_ms, lock_ms };

    line->timeout_ms = line->queue->timeout_ms;
    text_set(statement_ms, sizeof statement_ms, "%" PRIu32, line->timeout_ms);
    text_set(lock_ms, sizeof lock_ms, "%" PRIu32, lock_timeout_ms(line));
    pg_query_begin(line->pg, "SELECT set_config('statement_timeout', $1, false), set_config('lock_timeout', $2, false)",
                   params, 2, allow_ms(line), on_timeouts_set, line);
}

/* statement_timeout ends a hanging statement at the server too, where it would hold a connection and, for the canary, a row lock. */
static void connect_begin(struct line *line)
{
    struct probe_postgres *p = line->probe;
    uint32_t timeout_ms = line->queue->timeout_ms;
    char conninfo[PG_CONNINFO_MAX + 120];

    /* The host's kernel answers keepalives even for a hanging server. So a late connection means a slow server, and a lost host breaks the connection. */
    (void)snprintf(conninfo, sizeof conninfo,
                   "%s keepalives_idle=1 keepalives_interval=1 keepalives_count=3 tcp_user_timeout=%" PRIu32,
                   p->conninfo, timeout_ms);
    (void)snprintf(line->options, sizeof line->options, PROBE_OPTIONS " -c statement_timeout=%" PRIu32 "%s", timeout_ms,
                   p->kind == POSTGRES_CANARY && !p->as_client ? " -c synchronous_commit=local -c coord.canary=on"
                                                               : "");
    line->reused = false;
    line->timeout_ms = timeout_ms;
    text_add(line->options, sizeof line->options, " -c lock_timeout=%" PRIu32, lock_timeout_ms(line));
    pg_connect_begin(line->pg, conninfo, line->options, allow_ms(line), on_connected, line);
    explicit_bzero(conninfo, sizeof conninfo);
}

static void on_spoke(void *ctx, const char *sqlstate, const struct error *err)
{
    (void)sqlstate;
    (void)err;
    line_step(ctx);
}

static bool is_late(const struct line *line)
{
    return pg_is_late(line->pg) && clock_left_ms(line->late_us, line->late_ms) > 0;
}

/* Waits until the server sends anything, or until the first look's deadline. */
static void await(struct line *line)
{
    uint32_t late_ms = (uint32_t)clock_left_ms(line->late_us, line->late_ms);

    pg_await_begin(line->pg, line->queue != NULL && left_ms(line->queue) < late_ms ? left_ms(line->queue) : late_ms,
                   on_spoke, line);
}

static void line_step(struct line *line)
{
    (void)uv_timer_stop(&line->timer);
    if (line->gone)
        return; /* on_line_closed continues */
    if (pg_is_late(line->pg) && !is_late(line)) {
        /* Several lines go late together, and count once. */
        if (line->late_ms == late_allowance_ms(line) && line->probe->given_up < LATE_DOUBLINGS_MAX)
            line->probe->given_up++;
        pg_close(line->pg);
    }
    if (line->queue == NULL) {
        if (is_late(line))
            await(line);
        else if (line != line->probe->persistent)
            line_destroy(line);
        return;
    }
    if (is_expired(line->queue)) {
        looks_expire(line);
        line_step(line);
    } else if (is_late(line)) {
        await(line);
    } else if (pg_is_open(line->pg) && line->queue->timeout_ms == line->timeout_ms) {
        ask(line);
    } else if (pg_is_open(line->pg)) {
        set_timeouts(line);
    } else if (clock_now_us() < line->probe->put_off_us) {
        ASSERT(uv_timer_start(&line->timer, on_put_off, 0, 0) == 0);
    } else {
        connect_begin(line);
    }
}

/* A fresh look gets a new connection only if no earlier connection is late. At a server that has hung for long, all share one. */
static struct line *fresh_line(struct probe_postgres *p)
{
    for (struct line *line = p->lines; line != NULL; line = line->next)
        if (!line->gone && (is_late(line) || p->given_up > 0))
            return line;
    return line_create(p);
}

static void look_begin(struct probe *probe, uint32_t timeout_ms, epoch_t epoch, probe_cb done, void *ctx)
{
    struct probe_postgres *p = (struct probe_postgres *)probe;
    struct queued_look *look = memory_uninitialized(sizeof *look);
    struct queued_look **place;
    struct line *line;

    ASSERT(p->closed == NULL && timeout_ms > TIMER_STEP_MS);
    *look = (struct queued_look){ .begun_us = clock_now_us(), .timeout_ms = timeout_ms, .done = done, .ctx = ctx };
    p->epoch = epoch;
    line = p->kind == POSTGRES_FRESH ? fresh_line(p) : p->persistent;
    for (place = &line->queue; *place != NULL; place = &(*place)->after)
        ;
    *place = look;
    if (line->ending)
        return; /* the step that follows takes it */
    if (!pg_is_busy(line->pg))
        line_step(line);
    else if (is_late(line))
        await(line); /* anew: this look's deadline may come before the end of the wait under way */
}

static void probe_close(struct probe *probe, void (*closed)(void *ctx), void *ctx)
{
    struct probe_postgres *p = (struct probe_postgres *)probe;

    ASSERT(p->closed == NULL);
    p->closed = closed;
    p->closed_ctx = ctx;
    for (struct line *line = p->lines; line != NULL; line = line->next)
        if (!line->gone)
            line_destroy(line);
    close_if_idle(p);
}

struct probe *probe_postgres_create(uv_loop_t *loop, const struct probe_postgres_config *config)
{
    struct probe_postgres *p = memory_zeroed(sizeof *p);

    p->probe = (struct probe){ .begin = look_begin, .close = probe_close };
    p->loop = loop;
    p->kind = config->look;
    p->node = config->node;
    p->as_client = config->as_client;
    p->pace = config->pace;
    p->met = config->met;
    p->conninfo = memory_text(config->conninfo);
    if (p->kind != POSTGRES_FRESH)
        p->persistent = line_create(p);
    return &p->probe;
}
