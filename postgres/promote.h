/* Promotes a standby and waits until it has left recovery. The caller must hold the right to do so (the PROMOTE entry is applied): nothing
 * here checks that. synchronous_standby_names is emptied first, since an inherited name would hang the first write. A server that is a
 * primary already gets only that setting, and the operation succeeds. */
#ifndef COORD_POSTGRES_PROMOTE_H
#define COORD_POSTGRES_PROMOTE_H

#include "base/ids.h"
#include "postgres/session.h"

/* An SQL condition: the session's role may sever and promote this server. The right to call a function holds for one database only. */
#define PROMOTE_RIGHTS_SQL                                                                                             \
    "(has_function_privilege('pg_promote(boolean, integer)', 'EXECUTE')"                                               \
    " AND has_function_privilege('pg_reload_conf()', 'EXECUTE')"                                                       \
    " AND has_function_privilege('pg_ls_waldir()', 'EXECUTE')"                                                         \
    " AND pg_has_role('pg_read_all_settings', 'USAGE') AND pg_has_role('pg_read_all_stats', 'USAGE')"                  \
    " AND has_parameter_privilege('primary_conninfo', 'ALTER SYSTEM')"                                                 \
    " AND has_parameter_privilege('wal_retrieve_retry_interval', 'ALTER SYSTEM')"                                      \
    " AND has_parameter_privilege('synchronous_standby_names', 'ALTER SYSTEM'))"

/* Fills what position_begin() fills, `already_primary`, and `duration_us`: from pg_promote to the first answer of a primary.
 * STATUS_UNKNOWN: pg_promote was sent, and the promotion may still complete. `instance` is the life of the server whose lease_guard the caller has checked,
 * or 0 for a server without one. Any other life is left as it is. */
struct session *promote_begin(struct session_request request, instance_id instance);

/* One cell, at a standby: why a failover would hang in its sever or at its first write, and the fix. No row or null: nothing was found.
 * $1: the replication slot that the standby must use; "" for an asynchronous service. */
extern const char *const promote_flaw_sql;
/* One row of one cell: null, or one of those flaws that would leave clients without their database after the promotion. */
extern const char *const promote_outage_sql;
#define PROMOTE_NO_LOCALE "22023" /* the SQLSTATE of both queries where the host lacks the locale of a database */
/* What to say then. Takes the server's error. */
#define PROMOTE_NO_LOCALE_FORMAT "its host lacks the locale of a database (%s); install it, and restart PostgreSQL"

#endif
