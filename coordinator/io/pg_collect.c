#include <string.h>

#include "base/bytes.h"
#include "base/text.h"
#include "io/pg_internal.h"
#include "io/shortage.h"

void pg_collect_reset(struct pg_collect *c)
{
    memset(c->result.sqlstate, 0, sizeof c->result.sqlstate);
    c->result.row_count = 0;
    c->result.column_count = 0;
    c->err = ERROR_NONE;
    c->used_bytes = 0;
}

static void first_line(char *out, size_t capacity_bytes, const char *message)
{
    text_set(out, capacity_bytes, "%.*s", (int)strcspn(message, "\n"), message);
}

/* In a verbose message: "...: FATAL:  57P03: ..."; "" when there is none. */
static void find_sqlstate(char out[6], const char *message)
{
    memset(out, 0, 6);
    for (const char *at = strstr(message, ":  "); at != NULL; at = strstr(at + 3, ":  ")) {
        if (strspn(at + 3, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == 5 && at[8] == ':') {
            memcpy(out, at + 3, 5);
            return;
        }
    }
}

/* The server has spoken, and the two sides have no cipher, version or kind of login in common. The end of the connection is left out: that may be a crash. */
static bool disagrees(const char *line)
{
    return (strstr(line, "SSL error") != NULL && strstr(line, "eof") == NULL) ||
           strstr(line, "could not find digest") != NULL || strstr(line, "authentication method") != NULL ||
           strstr(line, "SASL authentication") != NULL || strstr(line, "GSSAPI continuation") != NULL;
}

/* libpq has no codes of its own. Its words are English, since this program sets no locale. */
void pg_connect_judge(const char *message, const char *address, char sqlstate[6], struct error *err)
{
    const char *reason = strstr(message, " failed: "), *shortage;
    char line[300];

    find_sqlstate(sqlstate, message);
    if (reason != NULL && strncmp(message, "connection to server", 20) == 0)
        message = reason + 9;
    first_line(line, sizeof line, message);
    if (strstr(message, PG_DATABASE_FOLDER) != NULL) /* the first line reads as for a wrong dbname */
        text_add(line, sizeof line, ": its " PG_DATABASE_FOLDER " is missing");
    /* The server's own shortage comes with an SQLSTATE, unless it cannot fork. Both count against it. */
    shortage = strstr(line, "could not fork") == NULL ? shortage_in(line, address) : NULL;
    if (sqlstate[0] != '\0')
        (void)error_set(err, STATUS_REFUSED, "%s", line);
    else if (shortage != NULL)
        (void)error_set(err, STATUS_FAILED, "%s: %s", shortage, line);
    else if (strstr(line, "does not support SSL") != NULL)
        (void)error_set(err, STATUS_INVALID, "its PostgreSQL has no TLS: coordctl pki server, ssl = on");
    else if (strstr(line, "root certificate file") != NULL)
        (void)error_set(err, STATUS_INVALID, "restore the authority's file on this host: %s", line);
    else if (strstr(line, "certificate") != NULL)
        (void)error_set(err, STATUS_INVALID, "certificate refused (coordctl pki server makes one): %s", line);
    else if (strstr(line, "authentication method requirement") != NULL) /* `require_auth` of pg_conninfo.c */
        (void)error_set(err, STATUS_INVALID, "it asks for the password in the clear: scram-sha-256 in pg_hba.conf");
    else if (strstr(line, "no password supplied") != NULL)
        (void)error_set(err, STATUS_INVALID, "it asks for a password, and none is configured");
    else if (disagrees(line))
        (void)error_set(err, STATUS_INVALID, "see its TLS settings and pg_hba.conf: %s", line);
    else
        (void)error_set(err, STATUS_UNREACHABLE, "%s", line);
}

static void add_error(struct pg_collect *c, const PGresult *part)
{
    const char *state = PQresultErrorField(part, PG_DIAG_SQLSTATE);
    const char *primary = PQresultErrorField(part, PG_DIAG_MESSAGE_PRIMARY);
    const char *detail = PQresultErrorField(part, PG_DIAG_MESSAGE_DETAIL);
    char line[200];
    char more[150];

    if (state != NULL)
        (void)text_copy(c->result.sqlstate, sizeof c->result.sqlstate, state);
    first_line(line, sizeof line, primary != NULL ? primary : PQresultErrorMessage(part));
    /* The detail of a violated constraint quotes the row, and an error may end up in the log and in a report. */
    first_line(more, sizeof more, detail != NULL && (state == NULL || strncmp(state, "23", 2) != 0) ? detail : "");
    (void)error_set(&c->err, STATUS_FAILED, "%s%s%s [%s]", line, more[0] != '\0' ? ": " : "", more,
                    state != NULL ? state : "no SQLSTATE");
}

/* False when a limit is reached. */
static bool add_cell(struct pg_collect *c, const PGresult *part, int row, int column, const char **cell)
{
    size_t length;

    *cell = NULL;
    if (PQgetisnull(part, row, column))
        return true;
    length = (size_t)PQgetlength(part, row, column);
    if (length >= sizeof c->texts - c->used_bytes)
        return false;
    *cell = c->texts + c->used_bytes;
    memcpy(c->texts + c->used_bytes, PQgetvalue(part, row, column), length);
    c->texts[c->used_bytes + length] = '\0';
    c->used_bytes += length + 1;
    return true;
}

static void add_rows(struct pg_collect *c, const PGresult *part)
{
    struct pg_result *r = &c->result;
    int columns = PQnfields(part);

    if (columns > PG_COLUMNS_MAX) {
        (void)error_set(&c->err, STATUS_FULL, "the answer has %d columns, more than %d", columns, PG_COLUMNS_MAX);
        return;
    }
    r->column_count = (uint32_t)columns;
    for (int row = 0; row < PQntuples(part); row++) {
        if (r->row_count == PG_ROWS_MAX) {
            (void)error_set(&c->err, STATUS_FULL, "the answer has more than %d rows", PG_ROWS_MAX);
            return;
        }
        for (int column = 0; column < columns; column++) {
            if (!add_cell(c, part, row, column, &r->cells[r->row_count][column])) {
                (void)error_set(&c->err, STATUS_FULL, "the answer is longer than %d bytes", PG_RESULT_BYTES_MAX);
                return;
            }
        }
        r->row_count++;
    }
}

void pg_collect_add(struct pg_collect *c, const PGresult *part)
{
    ExecStatusType kind = PQresultStatus(part);
    bool copies = kind == PGRES_COPY_IN || kind == PGRES_COPY_OUT || kind == PGRES_COPY_BOTH;

    /* libpq repeats a COPY result for ever, so it must end the answer, also after an error. */
    if ((c->err.status != STATUS_OK && !copies) || kind == PGRES_COMMAND_OK)
        return;
    if (kind == PGRES_TUPLES_OK || kind == PGRES_SINGLE_TUPLE)
        add_rows(c, part);
    else if (kind == PGRES_BAD_RESPONSE || kind == PGRES_FATAL_ERROR)
        add_error(c, part);
    else
        (void)error_set(&c->err, STATUS_INVALID, "the statement is of a kind that is not supported here: %s",
                        PQresStatus(kind));
}
