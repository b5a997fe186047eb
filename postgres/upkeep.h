/* What a node asks its own server every few seconds, whether that is a primary or a standby. */
#ifndef COORD_POSTGRES_UPKEEP_H
#define COORD_POSTGRES_UPKEEP_H

/* An SQL condition: this server should archive, and its last try has failed, or a segment has waited for a quarter of an hour while none was archived.
 * Needs pg_monitor. The folder can be large, so it is listed only when the archiver has been quiet for that long. */
#define UPKEEP_ARCHIVE_FAILS_SQL                                                                                       \
    "(SELECT CASE WHEN current_setting('archive_mode') NOT IN ('always', CASE WHEN pg_is_in_recovery() THEN '' ELSE "  \
    "'on' END)"                                                                                                        \
    " THEN false WHEN last_failed_time > coalesce(last_archived_time, '-infinity') THEN true"                          \
    " WHEN last_archived_time > now() - interval '15 min' THEN false"                                                  \
    " ELSE EXISTS (SELECT FROM pg_catalog.pg_ls_archive_statusdir() WHERE name LIKE '%.ready'"                         \
    " AND modification < now() - interval '15 min') END FROM pg_catalog.pg_stat_archiver)"
#define UPKEEP_ARCHIVE_FAILS                                                                                           \
    "WAL does not reach the backups: archive_command fails, hangs or is empty. See the log of the server"

/* One cell: the word of an obstacle (core/obstacle.h). It needs no rights. */
extern const char *const upkeep_obstacle_sql;
/* One cell: null, or what is wrong with the server but holds no failover up, and the fix. */
extern const char *const upkeep_remark_sql;

/* A switchover needs a checkpoint before it, and a rewind one after the promotion. */
#define UPKEEP_MAY_CHECKPOINT_SQL "pg_has_role('pg_checkpoint', 'USAGE')"
#define UPKEEP_NO_CHECKPOINT "no switchover would work: GRANT pg_checkpoint TO coord_local at the primary"

#endif
