/* Reads the role and the position of one server; core/ decides which candidate is taken.
 * PostgreSQL's numbers lag after a restart and after a promotion. So the LSN is the greater of received and replayed, and the timeline is the greatest
 * of several sources, none of which can be ahead. After a standby's restart only what it has replayed counts, until it has reached the end of its own
 * WAL; and a record that did not arrive whole is gone. */
#ifndef COORD_POSTGRES_POSITION_H
#define COORD_POSTGRES_POSITION_H

#include <inttypes.h>

#include "postgres/session.h"

/* An LSN as PostgreSQL prints it: "16/B374D848". */
#define LSN_FORMAT "%" PRIX32 "/%" PRIX32
#define LSN_ARGS(lsn) (uint32_t)((lsn) >> 32), (uint32_t)(lsn)

/* Fills `position`, `in_recovery` and the receiver's two members. */
struct session *position_begin(struct session_request request);
/* The same, but a standby is read again until it has received up to `lsn` or `wait_ms` have passed. The caller must compare the result.
 * After the first reading, the deadline and a cancel only end the wait: the result is the last reading. */
struct session *position_await_begin(struct session_request request, uint64_t lsn, uint32_t wait_ms);

/* For other operations: the query, and how its answer gets into the session's result. An unexpected answer sets the session's `err` to
 * STATUS_CORRUPT. */
extern const char *const position_sql;
enum status position_read(struct session *s);
/* Gives no row, and fails if the role lacks a right that position_sql needs. */
extern const char *const position_rights_sql;

#endif
