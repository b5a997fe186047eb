/* Happy path: begin → the loop watches libpq's socket → on_socket → *_step, repeatedly → finish → done.
 * Every operation ends in finish(), which only the loop calls, so `done` never fires before begin returns. A failure inside begin is stored in
 * `err`, and a timer of zero delivers it. */
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/pg_internal.h"

/* libpq keeps a whole row or notice before it hands it out, and one may have a gigabyte. Far above PG_RESULT_BYTES_MAX, since an error's context
 * may be long and is not kept. */
#define MESSAGE_BYTES_MAX (1024 * 1024)
#define READ_BYTES_MIN 8192u /* libpq reads at least so much at once, if that much is there */

enum pg_operation { PG_IDLE, PG_CONNECT, PG_QUERY, PG_AWAIT };

/* libpq may replace its socket while it connects, and a uv_poll_t is bound to one descriptor. So each socket gets a watch of its own. */
struct pg_watch {
    uv_poll_t poll;
    struct pg *pg;
    int fd;
};

struct pg {
    uv_timer_t timer; /* the deadline; zero when the operation has already failed */
    struct pg_watch *watch;
    PGconn *conn;
    bool open;
    bool patient;
    bool late;    /* the operation has timed out, and the connection is kept */
    bool reached; /* the other side took the connection */
    bool asked;   /* may_log_in, in this connect */
    bool (*may_log_in)(void *ctx);
    int64_t login_us;
    /* At least so much has been read since libpq last handed out a row or a notice. */
    size_t pending_bytes;
    enum pg_operation operation;
    struct error err; /* of the operation under way */
    char sqlstate[6]; /* of a refused connection */
    union {
        pg_connect_cb connected;
        pg_query_cb answered;
    } done;
    void *done_ctx;
    bool destroying;
    void (*closed)(void *ctx);
    void *closed_ctx;
    struct pg_collect collect; /* last: see pg_create */
};

static void on_timer(uv_timer_t *timer);
static void on_socket(uv_poll_t *poll, int uv_status, int events);

/* The watch frees itself. It is closed before the connection's timer, so no callback is left when the loop's round has ended. */
static void on_watch_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void on_timer_closed(uv_handle_t *timer)
{
    struct pg *pg = timer->data;
    void (*closed)(void *ctx) = pg->closed;
    void *ctx = pg->closed_ctx;

    free(pg);
    if (closed != NULL)
        closed(ctx);
}

static void watch_retire(struct pg *pg)
{
    if (pg->watch == NULL)
        return;
    uv_close((uv_handle_t *)&pg->watch->poll, on_watch_closed);
    pg->watch = NULL;
}

/* Call before libpq may close its socket: epoll forgets a closed descriptor, but libuv does not. */
static void watch_stop(struct pg *pg)
{
    if (pg->watch != NULL)
        (void)uv_poll_stop(&pg->watch->poll);
}

/* Closes the socket at once. libpq's farewell message is sent without waiting: the connection is in nonblocking mode. */
static void drop(struct pg *pg)
{
    watch_retire(pg);
    PQfinish(pg->conn);
    pg->conn = NULL;
    pg->open = false;
    pg->late = false;
}

/* Without a watch the operation could never end: the connection is given up. */
static enum status watch_failed(struct pg *pg, const char *why)
{
    drop(pg);
    return error_set(&pg->err, STATUS_FAILED, "cannot watch the connection: %s", why);
}

static enum status watch_start(struct pg *pg, int events)
{
    int fd = PQsocket(pg->conn);
    int failed;

    if (fd < 0)
        return watch_failed(pg, "libpq has no socket");
    if (pg->watch != NULL && pg->watch->fd != fd)
        watch_retire(pg);
    if (pg->watch == NULL) {
        struct pg_watch *watch = memory_uninitialized(sizeof *watch);

        failed = uv_poll_init(pg->timer.loop, &watch->poll, fd);
        if (failed != 0) {
            free(watch);
            return watch_failed(pg, uv_strerror(failed));
        }
        watch->poll.data = watch;
        watch->pg = pg;
        watch->fd = fd;
        pg->watch = watch;
    }
    failed = uv_poll_start(&pg->watch->poll, events, on_socket);
    if (failed != 0)
        return watch_failed(pg, uv_strerror(failed));
    return STATUS_OK;
}

static void destroy_now(struct pg *pg)
{
    drop(pg);
    uv_close((uv_handle_t *)&pg->timer, on_timer_closed);
}

/* Ends the operation with what `err` says. Touch nothing after it. */
static void finish(struct pg *pg)
{
    enum pg_operation ended = pg->operation;
    bool destroying = pg->destroying;

    ASSERT(ended != PG_IDLE);
    (void)uv_timer_stop(&pg->timer);
    watch_stop(pg);
    pg->operation = PG_IDLE;
    if (ended != PG_QUERY) {
        pg->done.connected(pg->done_ctx, pg->sqlstate, error_or_null(&pg->err));
    } else {
        if (pg->err.status != STATUS_OK)
            pg->collect.result.row_count = 0;
        pg->done.answered(pg->done_ctx, &pg->collect.result, error_or_null(&pg->err));
    }
    if (destroying)
        destroy_now(pg);
}

static void timer_set(struct pg *pg, uint32_t after_ms)
{
    ASSERT(uv_timer_start(&pg->timer, on_timer, after_ms, 0) == 0); /* only a closing timer does not start */
}

/* Lets the loop call finish() in its next round. */
static void finish_later(struct pg *pg)
{
    watch_stop(pg);
    timer_set(pg, 0);
}

static void begin(struct pg *pg, enum pg_operation operation, uint32_t timeout_ms, void *ctx)
{
    ASSERT(pg->operation == PG_IDLE);
    ASSERT(!pg->destroying);
    pg->operation = operation;
    pg->done_ctx = ctx;
    pg->err = ERROR_NONE;
    memset(pg->sqlstate, 0, sizeof pg->sqlstate);
    pg->pending_bytes = 0;
    pg_collect_reset(&pg->collect);
    uv_update_time(pg->timer.loop); /* a deadline counts from now, not from when the loop last woke */
    timer_set(pg, timeout_ms);
}

size_t pg_unread_bytes(PGconn *conn)
{
    int unread = 0;

    return ioctl(PQsocket(conn), FIONREAD, &unread) == 0 ? (size_t)unread : 0;
}

static void connect_failed(struct pg *pg)
{
    pg_connect_judge(PQerrorMessage(pg->conn), PQhostaddr(pg->conn), pg->sqlstate, &pg->err);
    drop(pg);
}

/* Nothing has been sent yet: libpq has only begun to connect. */
static void password_withheld(struct pg *pg)
{
    (void)error_set(&pg->err, STATUS_INVALID,
                    "no password is sent without TLS: remove `tls: off`, or let pg_hba.conf ask for none");
    drop(pg);
}

/* Asks the kernel whether the socket is connected. At a deadline, libpq's status may report a pending connection as established. */
static bool has_peer(const struct pg *pg)
{
    struct sockaddr_storage peer;

    return getpeername(PQsocket(pg->conn), (struct sockaddr *)&peer, &(socklen_t){ sizeof peer }) == 0;
}

static bool login_put_off(struct pg *pg)
{
    if (pg->may_log_in == NULL || pg->asked || pg_unread_bytes(pg->conn) == 0)
        return false;
    pg->asked = true;
    return !pg->may_log_in(pg->done_ctx);
}

/* True when the operation has ended. */
static bool connect_step(struct pg *pg)
{
    const int64_t begun_us = clock_now_us();
    PostgresPollingStatusType next;
    enum status request;

    watch_stop(pg);
    if (login_put_off(pg)) {
        (void)error_set(&pg->err, STATUS_FULL, "too many logins at once");
        return true;
    }
    request = pg_scram_check(pg->conn, &pg->err);
    if (request == STATUS_INVALID)
        return true;
    next = request == STATUS_OK ? PQconnectPoll(pg->conn) : PGRES_POLLING_READING;
    pg->login_us += clock_now_us() - begun_us;
    if (next == PGRES_POLLING_OK || (next != PGRES_POLLING_FAILED && has_peer(pg)))
        pg->reached = true;
    switch (next) {
    case PGRES_POLLING_READING:
        return watch_start(pg, UV_READABLE) != STATUS_OK;
    case PGRES_POLLING_WRITING:
        return watch_start(pg, UV_WRITABLE) != STATUS_OK;
    case PGRES_POLLING_OK:
        if (PQsetnonblocking(pg->conn, 1) != 0) {
            connect_failed(pg);
            return true;
        }
        (void)PQsetErrorVerbosity(pg->conn, PQERRORS_DEFAULT);
        pg->open = true;
        return true;
    case PGRES_POLLING_FAILED:
    case PGRES_POLLING_ACTIVE:
        connect_failed(pg);
        return true;
    }
    return false;
}

static void outcome_unknown(struct pg *pg, const char *what)
{
    const char *message = PQerrorMessage(pg->conn);

    (void)error_set(&pg->err, STATUS_UNKNOWN, "%s: %.*s", what, (int)strcspn(message, "\n"), message);
}

static bool query_lost(struct pg *pg)
{
    outcome_unknown(pg, "connection lost before the answer");
    drop(pg);
    return true;
}

/* The answer is complete. */
static bool query_ended(struct pg *pg)
{
    /* We never listen, but libpq keeps whatever notifications a server sends, for as long as the connection lasts. */
    for (PGnotify *unwanted; (unwanted = PQnotifies(pg->conn)) != NULL;)
        PQfreemem(unwanted);
    pg->err = pg->collect.err;
    if (PQstatus(pg->conn) != CONNECTION_BAD)
        return true;
    /* The server ended the session, perhaps after the statement took effect. */
    if (pg->err.status != STATUS_OK)
        pg->err.status = STATUS_UNKNOWN;
    else
        (void)error_set(&pg->err, STATUS_UNKNOWN, "the server ended the connection");
    drop(pg);
    return true;
}

/* False: the connection is lost. libpq does not tell how much it has read, and more may arrive meanwhile, so the count is a lower bound.
 * One call reads until the socket is empty: a server that sends faster than that may get a whole message through. */
static bool read_input(struct pg *pg)
{
    size_t before = pg_unread_bytes(pg->conn), after;

    if (PQconsumeInput(pg->conn) == 0)
        return false;
    after = pg_unread_bytes(pg->conn);
    if (before > after + READ_BYTES_MIN)
        pg->pending_bytes += before - after;
    else
        pg->pending_bytes += before < READ_BYTES_MIN ? before : READ_BYTES_MIN;
    return true;
}

/* True when the operation has ended. */
static bool query_step(struct pg *pg)
{
    int unsent = PQflush(pg->conn);

    if (pg->pending_bytes > MESSAGE_BYTES_MAX) {
        (void)error_set(&pg->err, STATUS_FULL, "the answer is longer than %d bytes", PG_RESULT_BYTES_MAX);
        return true;
    }
    if (unsent < 0 || !read_input(pg))
        return query_lost(pg);
    while (PQisBusy(pg->conn) == 0) {
        PGresult *part = PQgetResult(pg->conn);

        if (part == NULL)
            return query_ended(pg);
        pg->pending_bytes = 0;
        pg_collect_add(&pg->collect, part);
        PQclear(part);
        if (pg->collect.err.status != STATUS_OK && pg->collect.err.status != STATUS_FAILED) {
            pg->err = pg->collect.err; /* a limit, or COPY: only a new connection leads out of it */
            drop(pg);
            return true;
        }
    }
    return watch_start(pg, unsent > 0 ? UV_READABLE | UV_WRITABLE : UV_READABLE) != STATUS_OK;
}

static bool step(struct pg *pg)
{
    if (pg->operation == PG_AWAIT)
        return false; /* on_socket alone ends it */
    return pg->operation == PG_CONNECT ? connect_step(pg) : query_step(pg);
}

static void on_socket(uv_poll_t *poll, int uv_status, int events)
{
    struct pg *pg = ((struct pg_watch *)poll->data)->pg;

    (void)uv_status; /* libpq reads the socket's error itself */
    (void)events;
    ASSERT(pg->operation != PG_IDLE);
    if (pg->operation == PG_AWAIT) { /* whatever it says comes too late */
        drop(pg);
        finish(pg);
        return;
    }
    if (!step(pg))
        return; /* on_socket or on_timer continues */
    if (pg->err.status != STATUS_OK && pg->err.status != STATUS_FAILED)
        drop(pg);
    finish(pg);
}

static void on_timer(uv_timer_t *timer)
{
    struct pg *pg = timer->data;

    ASSERT(pg->operation != PG_IDLE);
    /* After a stall of this process the answer may be waiting in the socket: it came in time, we were late. */
    if (pg->err.status == STATUS_OK && !step(pg))
        (void)error_set(&pg->err, STATUS_TIMED_OUT,
                        pg->operation == PG_CONNECT ? "no connection in time" : "no answer in time");
    /* In CONNECTION_MADE it is our turn to speak, so the server would never end a wait. */
    if (pg->err.status == STATUS_TIMED_OUT && pg->patient && pg->reached && pg->conn != NULL &&
        PQstatus(pg->conn) != CONNECTION_MADE) {
        pg->open = false;
        pg->late = true;
    } else if (pg->err.status != STATUS_OK && pg->err.status != STATUS_FAILED) {
        drop(pg);
    }
    finish(pg);
}

/* Notices are not errors, and libpq's own receiver would print them. */
static void on_notice(void *ctx, const PGresult *notice)
{
    struct pg *pg = ctx;

    pg->pending_bytes = 0;
    if (PQresultMemorySize(notice) > MESSAGE_BYTES_MAX) /* it came too fast for read_input() */
        (void)error_set(&pg->collect.err, STATUS_FULL, "the server has sent a notice of more than %d bytes",
                        MESSAGE_BYTES_MAX);
}

struct pg *pg_create(uv_loop_t *loop)
{
    struct pg *pg = memory_uninitialized(sizeof *pg);

    memset(pg, 0, offsetof(struct pg, collect.texts)); /* the room for texts takes no memory until an answer fills it */
    ASSERT(uv_timer_init(loop, &pg->timer) == 0);
    pg->timer.data = pg;
    return pg;
}

void pg_connect_begin(struct pg *pg, const char *conninfo, const char *options, uint32_t timeout_ms, pg_connect_cb done,
                      void *ctx)
{
    struct pg_keywords keywords;

    begin(pg, PG_CONNECT, timeout_ms, ctx);
    pg->done.connected = done;
    pg->reached = pg->asked = false;
    pg->login_us = 0;
    drop(pg);
    if (pg_keywords_parse(&keywords, conninfo, options, &pg->err) != STATUS_OK) {
        finish_later(pg);
        return; /* on_timer continues */
    }
    pg->conn = PQconnectStartParams(keywords.keywords, keywords.values, 0);
    pg_keywords_free(&keywords);
    if (pg->conn == NULL)
        (void)error_set(&pg->err, STATUS_FAILED, "out of memory");
    else if (PQstatus(pg->conn) == CONNECTION_BAD)
        connect_failed(pg);
    else if (keywords.overheard && PQpass(pg->conn)[0] != '\0') /* also one of a passfile or the environment */
        password_withheld(pg);
    else {
        (void)PQsetErrorVerbosity(pg->conn,
                                  PQERRORS_VERBOSE); /* the only way to the SQLSTATE of a refused connection */
        (void)PQsetNoticeReceiver(pg->conn, on_notice, pg);
        if (watch_start(pg, UV_WRITABLE) == STATUS_OK)
            return; /* on_socket or on_timer continues */
    }
    finish_later(pg);
}

void pg_query_begin(struct pg *pg, const char *sql, const char *const *params, uint32_t param_count,
                    uint32_t timeout_ms, pg_query_cb done, void *ctx)
{
    begin(pg, PG_QUERY, timeout_ms, ctx);
    pg->done.answered = done;
    ASSERT(param_count <= PG_PARAMS_MAX);
    if (!pg->open || PQstatus(pg->conn) == CONNECTION_BAD) {
        (void)error_set(&pg->err, STATUS_UNREACHABLE, "not connected");
        finish_later(pg);
        return; /* on_timer continues */
    }
    if (PQsendQueryParams(pg->conn, sql, (int)param_count, NULL, params, NULL, NULL, 0) == 0 ||
        PQsetSingleRowMode(pg->conn) == 0) {
        outcome_unknown(pg, "the statement was not sent whole");
        finish_later(pg);
        return; /* on_timer continues, and drops the connection */
    }
    /* A statement nearly always goes out at once. Otherwise query_step sends the rest, or finds the failure. */
    if (watch_start(pg, PQflush(pg->conn) == 0 ? UV_READABLE : UV_READABLE | UV_WRITABLE) != STATUS_OK)
        finish_later(pg);
}

void pg_cancel(struct pg *pg)
{
    if (pg->operation == PG_IDLE)
        return;
    drop(pg);
    (void)error_set(&pg->err, STATUS_CANCELED, "canceled");
    finish_later(pg);
}

void pg_set_patient(struct pg *pg)
{
    pg->patient = true;
}

bool pg_is_late(const struct pg *pg)
{
    return pg->late;
}

void pg_ask_before_login(struct pg *pg, bool (*may)(void *ctx))
{
    pg->may_log_in = may;
}

int64_t pg_login_us(const struct pg *pg)
{
    return pg->login_us;
}

bool pg_was_reached(const struct pg *pg)
{
    return pg->reached;
}

void pg_await_begin(struct pg *pg, uint32_t timeout_ms, pg_connect_cb done, void *ctx)
{
    ASSERT(pg->late);
    if (pg->operation == PG_AWAIT) {
        timer_set(pg, timeout_ms);
        return;
    }
    begin(pg, PG_AWAIT, timeout_ms, ctx);
    pg->done.connected = done;
    if (watch_start(pg, UV_READABLE) != STATUS_OK)
        finish_later(pg);
}

int pg_backend(const struct pg *pg)
{
    return PQbackendPID(pg->conn);
}

int pg_major(const struct pg *pg)
{
    return PQserverVersion(pg->conn) / 10000;
}

bool pg_is_open(const struct pg *pg)
{
    return pg->open;
}

bool pg_is_busy(const struct pg *pg)
{
    return pg->operation != PG_IDLE;
}

void pg_close(struct pg *pg)
{
    ASSERT(pg->operation == PG_IDLE);
    drop(pg);
}

void pg_destroy(struct pg *pg, void (*closed)(void *ctx), void *ctx)
{
    ASSERT(!pg->destroying);
    pg->closed = closed;
    pg->closed_ctx = ctx;
    if (pg->operation != PG_IDLE) {
        pg_cancel(pg);
        pg->destroying = true;
        return; /* finish() continues */
    }
    pg->destroying = true;
    destroy_now(pg);
}
