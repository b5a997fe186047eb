/* The life cycle that all operations of this folder share: one connection, one deadline for the whole operation, and a step function that is
 * called after each answer and each wait. A failed query, the deadline or a cancel ends the operation without another step. */
#ifndef COORD_POSTGRES_SESSION_H
#define COORD_POSTGRES_SESSION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "base/status.h"
#include "core/operation.h"
#include "io/pg.h"

/* A locked catalog shows as no answer, whatever the server's own lock_timeout is: that is what status and docs/runbook.md go by. */
#define SESSION_OPTIONS PG_OWN_OPTIONS " -c lock_timeout=0"

/* How often the server is polled for a change: short compared with a failover, cheap compared with a query. */
#define SESSION_POLL_MS 5

/* The result of an operation. Each operation's header says which members the operation fills. */
struct session_result {
    struct position position; /* a primary's current position, or the end of a standby's WAL up to the first gap */
    uint64_t held_lsn;        /* where the writes end at a primary that has had no lease since its start; else 0 */
    bool in_recovery;         /* a standby, or a server in crash or point-in-time recovery */
    bool receiver_running;    /* a WAL receiver process exists */
    bool receiver_streaming;
    bool already_primary;
    int64_t duration_us;
};

/* Fires once, later; then the session frees itself. `result` is NULL when `err` is set. */
typedef void (*session_cb)(void *ctx, const struct session_result *result, const struct error *err);

/* Finds out whether the connection has reached the server that is meant. No statement is sent before it says yes. */
struct session;
struct session_check {
    void *(*begin)(struct session *s, int backend_pid); /* gives its work, which ends with session_checked(), later */
    void (*abandon)(void *work);
};

struct session_request { /* copied */
    uv_loop_t *loop;
    const char *conninfo;
    const struct session_check *check; /* NULL: none */
    uint32_t timeout_ms;               /* of the whole operation */
    session_cb done;
    void (*replays)(void *ctx, uint64_t left_kb); /* while the operation waits for a standby's replay; may be NULL */
    void *ctx;
};

/* The first member of each operation's own struct. */
struct session {
    struct pg *pg;
    uv_timer_t timer;
    int64_t t0_us;
    uint32_t timeout_ms;
    size_t size_bytes;
    bool canceled;
    bool closing;
    const struct session_check *check;
    void *checking; /* NULL: the check is not under way */
    struct error err;
    char sqlstate[6];               /* of the last failure */
    const struct pg_result *answer; /* of the last query; valid only within the step that follows it */
    void (*step)(struct session *s);
    void (*on_error)(struct session *s); /* may be NULL; may reword `err`, or clear it so that the steps go on */
    struct session_result result;
    uint64_t backlog_kb; /* what the standby had left to replay at backlog_us */
    int64_t backlog_us;
    session_cb done;
    void (*replays)(void *ctx, uint64_t left_kb);
    void *ctx;
};

/* `done` gets STATUS_CANCELED, unless the operation has ended already. */
void session_cancel(struct session *s);

/* The end of a check. `err`: why the operation must not be done at this server, or NULL. */
void session_checked(struct session *s, const struct error *err);

/* --- for the operations --- */

/* Gives `size_bytes` of zeroed memory that begins with the session, and connects. The first step follows later. Never NULL. */
void *session_begin(struct session_request request, size_t size_bytes, void (*step)(struct session *s));

/* An expression: why a reload would apply nothing, or null. That is so while a file has a syntax error or an unknown setting. */
#define SESSION_RELOAD_FLAW_SQL                                                                                        \
    "(WITH files AS (SELECT * FROM pg_show_all_file_settings())"                                                       \
    " SELECT format('PostgreSQL would ignore a reload; correct line %s of %s: %s', sourceline, sourcefile, error)"     \
    " FROM files WHERE error IS NOT NULL AND NOT EXISTS (SELECT FROM files WHERE applied) LIMIT 1)"

/* Each step ends with exactly one of the next six calls, or with work outside the session that leads to session_resume(). */
void session_query(struct session *s, const char *sql);
void session_alter(struct session *s, const char *name, const char *value); /* ALTER SYSTEM SET */
void session_reload(struct session *s);
void session_wait(struct session *s, uint32_t wait_ms);
void session_next(struct session *s); /* the next step, without a query */
void session_end(struct session *s);  /* with `err` if that is set, else with `result` */

/* Goes on after work outside the session. `err`: how that work failed, or NULL. */
void session_resume(struct session *s, const struct error *err);

/* A cell of the answer's first row; "" for null and for a cell outside the answer. */
const char *session_cell(const struct session *s, uint32_t column);
/* Is the cell "t"? */
bool session_flag(const struct session *s, uint32_t column);

/* A column: how many kB a standby has received and not replayed. */
#define SESSION_BACKLOG_SQL "greatest(div(pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn(), 1024), 0)"
/* Takes that column from the answer, for `replays` and for the error at the deadline. */
void session_read_backlog(struct session *s, uint32_t column);

/* ALTER SYSTEM SET name = 'value', for a value that may hold any character. False when the statement does not fit. */
bool session_alter_text(char *out, size_t capacity_bytes, const char *name, const char *value);

#endif
