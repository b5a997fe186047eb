/* What a node asks its own server every few seconds, whether that is a primary or a standby. */
#ifndef COORD_POSTGRES_UPKEEP_H
#define COORD_POSTGRES_UPKEEP_H

/* An SQL condition: this server should archive, and its last try has failed. A command that hangs is not found. */
#define UPKEEP_ARCHIVE_FAILS_SQL                                                                                       \
    "(SELECT current_setting('archive_mode') IN ('always', CASE WHEN NOT pg_is_in_recovery() THEN 'on' END) AND "      \
    "last_failed_time > coalesce(last_archived_time, '-infinity') FROM pg_catalog.pg_stat_archiver)"
#define UPKEEP_ARCHIVE_FAILS                                                                                           \
    "WAL does not reach the backups: mend archive_command, whose error is in the log of the server"

/* One row of two cells. The first is the word of an obstacle (core/obstacle.h). The second is null, or a remark: what is wrong with the server
 * but holds no failover up, and the fix. */
extern const char *const upkeep_sql;

#endif
