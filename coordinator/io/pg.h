/* One connection to one PostgreSQL server, without ever blocking the loop: one operation at a time, each with a deadline of ours.
 * What a query means, and when to connect again, is the caller's.
 *
 * Happy path: pg_connect_begin, done; pg_query_begin, done with rows; ...; pg_destroy.
 * When it fails: the connection is closed at once (libpq's own waits and cancel requests are never used), a look at the SQLSTATE tells a
 * refusal by the server from a lost connection, and the next step is pg_connect_begin again. A plain SQL error leaves it open. */
#ifndef COORD_IO_PG_H
#define COORD_IO_PG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "base/status.h"

#define PG_PARAMS_MAX 8
#define PG_ROWS_MAX 32
#define PG_COLUMNS_MAX 24
#define PG_RESULT_BYTES_MAX (16 * 1024) /* all texts of one result with their NULs; more is STATUS_FULL */
#define PG_CONNINFO_MAX 1024
#define PG_NO_PRIVILEGE "42501" /* SQLSTATE */
/* In the error of a login to a database that the catalog has, but whose folder is missing. */
#define PG_DATABASE_FOLDER "database subdirectory"

struct pg; /* opaque: owns the connection, a timer and the watch of its socket */

/* Texts as the server sent them. Never NULL in a callback; without rows when err is set. Lives until the callback returns. */
struct pg_result {
    char sqlstate[6]; /* of the server's error; "" when the server reported none */
    uint32_t row_count;
    uint32_t column_count;
    const char *cells[PG_ROWS_MAX][PG_COLUMNS_MAX]; /* NULL is SQL's null */
};

/* err: STATUS_INVALID (conninfo), STATUS_UNREACHABLE (no contact), STATUS_REFUSED (the server said no: SQLSTATE in `sqlstate`),
 * STATUS_FAILED (io/shortage.h), STATUS_TIMED_OUT, STATUS_CANCELED. A server that answers and is not believed (its certificate, or that it has none) is STATUS_INVALID, too. */
typedef void (*pg_connect_cb)(void *ctx, const char *sqlstate, const struct error *err);

/* err: STATUS_FAILED (the server's error: result->sqlstate), STATUS_UNREACHABLE (not connected: nothing was sent), STATUS_UNKNOWN (the
 * connection ended after the query was sent: it may have been done), STATUS_TIMED_OUT (the same, by deadline), STATUS_FULL (a limit
 * above), STATUS_CANCELED. */
typedef void (*pg_query_cb)(void *ctx, const struct pg_result *result, const struct error *err);

/* Never NULL. */
struct pg *pg_create(uv_loop_t *loop);

/* For coord's own statements, against a server's defaults for its clients: a standby refuses every serializable query, and a timeout would cancel a
 * checkpoint. coord keeps its own deadlines. The server does not learn of a connection that coord gives up while the link is down. Without keepalives of its own
 * it would keep that session for two hours, and a link that comes and goes would use up max_connections within minutes.
 * So would statements that we gave up while they wait for a lock, unless the server checks that we are still there.
 * With that search path no user's function, operator or table can replace one that our statements use; pg_temp is named, or it would come first.
 * SQL_ASCII converts nothing: a conversion that fails would replace a setting's value, or the code of an error, with an error of its own.
 * A server that discourages some plan (enable_seqscan = off) would compile every probe, which takes half a second. pg_quote() writes a backslash before a quote.
 * An error that ended the session would look like a lost connection. */
#define PG_OWN_OPTIONS                                                                                                 \
    "-c default_transaction_isolation=read\\ committed -c statement_timeout=0 -c idle_session_timeout=0"               \
    " -c tcp_keepalives_idle=5 -c tcp_keepalives_interval=2 -c tcp_keepalives_count=5"                                 \
    " -c client_connection_check_interval=1000 -c jit=off -c backslash_quote=on -c exit_on_error=off"                  \
    " -c search_path=pg_catalog,pg_temp -c client_encoding=SQL_ASCII -c standard_conforming_strings=on"
/* An SQL condition: those options have reached the server. A pooler may drop them. */
#define PG_IS_DIRECT_SQL "(SELECT source = 'client' FROM pg_catalog.pg_settings WHERE name = 'search_path')"

/* `conninfo` is a libpq keyword string, and is copied. It needs `user`, and a `host` that is a socket directory or a numeric address: names are
 * never looked up here. An open connection is closed first.
 * A session to another machine uses TLS with sslmode verify-full, unless the conninfo has another sslmode. Without TLS, no password is sent to
 * another machine in the clear.
 * `options` (NULL: PG_OWN_OPTIONS) goes to the server's command line: "-c synchronous_commit=local". With PG_OWN_OPTIONS a statement must
 * name the schema of every object that is not PostgreSQL's own. */
void pg_connect_begin(struct pg *pg, const char *conninfo, const char *options, uint32_t timeout_ms, pg_connect_cb done,
                      void *ctx);

/* One statement, with text parameters $1.. (NULL entries are SQL's null); all are copied. Needs an idle `pg`. */
void pg_query_begin(struct pg *pg, const char *sql, const char *const *params, uint32_t param_count,
                    uint32_t timeout_ms, pg_query_cb done, void *ctx);

/* Ends the operation under way, if any, by closing the socket; its `done` fires later with STATUS_CANCELED. What was sent may still be
 * carried out by the server. */
void pg_cancel(struct pg *pg);

/* From now on, an operation that times out keeps its connection if the server owes an answer there. A server process may still be working for that
 * connection, and opening another one would make a slow server slower. */
void pg_set_patient(struct pg *pg);
/* True while such a timed-out connection is kept. Any connect, close or destroy ends it. */
bool pg_is_late(const struct pg *pg);
/* Waits until the server sends anything on the kept connection, or the connection is lost; then closes it and calls `done` without an error.
 * STATUS_TIMED_OUT: still nothing, and the connection stays. A second call while waiting restarts the deadline. */
void pg_await_begin(struct pg *pg, uint32_t timeout_ms, pg_connect_cb done, void *ctx);
/* From now on, each connect calls `may` with its own `ctx` once, when the server has first answered and before the costly part of the login. False ends
 * the connect with STATUS_FULL. A server that is gone or hangs never gets that far. */
void pg_ask_before_login(struct pg *pg, bool (*may)(void *ctx));
/* For how long the last connect has kept the loop busy. */
int64_t pg_login_us(const struct pg *pg);
/* The server accepted the last connection, whether or not the login succeeded. */
bool pg_was_reached(const struct pg *pg);

/* The process that serves this open connection, by the number that it has on the server's machine. */
int pg_backend(const struct pg *pg);
/* The server's major version, such as 15; 0: the connection is not open. */
int pg_major(const struct pg *pg);
/* Connected, as far as is known; the other side may be gone. */
bool pg_is_open(const struct pg *pg);
/* An operation is under way. */
bool pg_is_busy(const struct pg *pg);

/* Closes the connection of an idle `pg`, which can connect again. */
void pg_close(struct pg *pg);

/* An operation under way ends first, with STATUS_CANCELED. Then `closed` (may be NULL) fires once, later, and `pg` is gone. */
void pg_destroy(struct pg *pg, void (*closed)(void *ctx), void *ctx);

/* Appends `value` in single quotes, as a connection string and SQL's E'' both read it. False: it does not fit. */
bool pg_quote(char *out, size_t capacity_bytes, const char *value);

/* Checks `conninfo` as pg_connect_begin would. INVALID says what is wrong. */
enum status pg_conninfo_check(const char *conninfo, struct error *err);

/* Whether it holds `password` or `sslpassword`, and so must never become a program's argument. */
bool pg_conninfo_has_secret(const char *conninfo);
/* Calls `each` with every path that libpq opens at a login with `conninfo`. The path is borrowed for the call. */
void pg_conninfo_paths(const char *conninfo, void (*each)(void *ctx, const char *path), void *ctx);

/* Builds the connection string with which a standby reaches its new primary at `host`, for PostgreSQL's own programs.
 * `conninfo` comes from this host's own file, and its `host` lists the servers that the standby may follow. Any other `host` is REFUSED, so that an
 * entry in the Raft log cannot point the standby at a foreign server. Over the network the primary must show a certificate signed by `authority` (a
 * file), unless `conninfo` has an sslmode. `host` NULL: only checks `conninfo`. `address`: NULL, or where this node has last found that name. */
enum status pg_conninfo_follow(const char *conninfo, const char *host, const char *address, uint16_t port,
                               const char *authority, char *out, size_t capacity_bytes, struct error *err);

struct pg_login {
    const char *host;    /* the name or address that the server's certificate must show */
    const char *address; /* numeric */
    uint16_t port;
    const char *user, *dbname, *password;
    const char *authority; /* a file (PEM): who signs servers' certificates */
    bool in_clear;         /* without TLS */
};

/* The parts, quoted, as one keyword string; an empty or NULL part is left out, and so is port 0. */
enum status pg_conninfo_format(char *out, size_t capacity_bytes, const struct pg_login *login, struct error *err);

#endif
