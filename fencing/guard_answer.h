/* Parses one line of lease_guard's answers. The bytes are not trusted: a line that does not match the protocol exactly is refused. */
#ifndef COORD_FENCING_GUARD_ANSWER_H
#define COORD_FENCING_GUARD_ANSWER_H

#include "base/status.h"
#include "fencing/guard_client.h"

/* What follows "ok" in the answer. */
enum guard_request_kind { GUARD_REQUEST_PLAIN, GUARD_REQUEST_OPEN, GUARD_REQUEST_STATUS };

/* `line` is without its newline. STATUS_REFUSED fills answer->reason; STATUS_CORRUPT for what cannot be understood. */
enum status guard_answer_parse(enum guard_request_kind kind, const char *line, struct guard_answer *answer,
                               struct error *err);

#endif
