/* What pg.c, pg_conninfo.c and pg_collect.c share. Nothing outside io/pg includes it. */
#ifndef COORD_IO_PG_INTERNAL_H
#define COORD_IO_PG_INTERNAL_H

#include <libpq-fe.h>

#include "io/pg.h"

#define PG_KEYWORDS_MAX 52 /* libpq 15 knows 41 */

/* Keywords and values for PQconnectStartParams; borrows from `parsed` until pg_keywords_free. */
struct pg_keywords {
    PQconninfoOption *parsed;
    const char *keywords[PG_KEYWORDS_MAX + 1];
    const char *values[PG_KEYWORDS_MAX + 1];
    uint32_t count;
    bool overheard; /* the server could ask for the password in the clear, so there must be no password */
    char options[PG_CONNINFO_MAX + 256]; /* of the server's command line */
};

/* Refuses what could block the loop: a host that is a name, a service file, a missing user. The text never holds a value. */
enum status pg_keywords_parse(struct pg_keywords *k, const char *conninfo, const char *options, struct error *err);
void pg_keywords_free(struct pg_keywords *k);

/* Gathers the results of one query into a bounded copy. */
struct pg_collect {
    struct pg_result result;
    struct error err; /* the first failure: the server's, or a limit */
    size_t used_bytes;
    char texts[PG_RESULT_BYTES_MAX]; /* last: pg_create does not clear it */
};

void pg_collect_reset(struct pg_collect *c);
void pg_collect_add(struct pg_collect *c, const PGresult *part);

/* Turns libpq's message about a failed connect to `address` into a status and one line. Leaves out the address, which the caller knows. */
void pg_connect_judge(const char *message, const char *address, char sqlstate[6], struct error *err);

/* What waits in the socket. Unlike a recv(), this takes no error off it, which libpq has to find. */
size_t pg_unread_bytes(PGconn *conn);

/* Before each PQconnectPoll. STATUS_INVALID: the server asks for a login that would block the loop. STATUS_UNKNOWN, with `err` untouched: its
 * request is still arriving; libpq must not read now, or it might get the rest unseen. */
enum status pg_scram_check(PGconn *conn, struct error *err);

#endif
