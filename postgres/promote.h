/* Promotes a standby and waits until it has left recovery. The caller must hold the right to do so (the PROMOTE entry is applied): nothing
 * here checks that. synchronous_standby_names is emptied first, since an inherited name would hang the first write. A server that is a
 * primary already gets only that setting, and the operation succeeds. */
#ifndef COORD_POSTGRES_PROMOTE_H
#define COORD_POSTGRES_PROMOTE_H

#include "postgres/session.h"

/* Fills what position_begin() fills, `already_primary`, and `duration_us`: from pg_promote to the first answer of a primary.
 * STATUS_UNKNOWN: pg_promote was sent, and the promotion may still complete. */
struct session *promote_begin(struct session_request request);

#endif
