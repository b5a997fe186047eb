#include "postgres/upkeep.h"

#include "postgres/promote.h"

/* Each probe walks through all dead versions of its row. This many take about 20 ms, and pile up in two days at the timing `region`. */
#define DEAD_CANARIES_MAX "500000"
/* About here PostgreSQL itself begins to warn. Without multixact ids it refuses shared row locks, and still takes the canary. */
#define ID_AGE_MAX "2107000000"

/* Rights cannot be granted at a standby, so a missing one must be found while there is a primary. allow_alter_system came with
 * PostgreSQL 17. */
const char *const upkeep_obstacle_sql =
    "SELECT CASE WHEN NOT " PROMOTE_RIGHTS_SQL " THEN 'no_rights'"
    " WHEN current_setting('allow_alter_system', true) = 'off' THEN 'no_alter_system' ELSE 'none' END";

#define FAR_BEHIND_SQL                                                                                                 \
    "pg_last_wal_replay_lsn() - coalesce(confirmed_flush_lsn, restart_lsn) > "                                         \
    "pg_size_bytes(current_setting('max_wal_size'))"
/* The column came with PostgreSQL 17. */
#define SYNCED_SQL "coalesce(to_jsonb(s)->'synced' = 'true', false)"

const char *const upkeep_remark_sql =
    "SELECT coalesce((SELECT format('database %s is near a wraparound of its transaction or multixact ids,"
    " which stops writes at any site. End old transactions, and VACUUM it', datname) FROM pg_database"
    /* -2 marks the remains of a DROP DATABASE, whose age does not count. */
    "  WHERE datconnlimit <> -2 AND greatest(age(datfrozenxid), mxid_age(datminmxid)) > " ID_AGE_MAX " LIMIT 1),"
    " (SELECT format('its unused replication slot %s stops the vacuum of the primary."
    " Drop the slot at this standby, or start what streams from it', slot_name) FROM pg_replication_slots"
    "  WHERE pg_is_in_recovery() AND current_setting('hot_standby_feedback')::bool AND NOT active"
    "  AND xmin IS NOT NULL LIMIT 1),"
    /* An old primary keeps its last statistics while it is a standby. */
    " CASE WHEN NOT pg_is_in_recovery() AND EXISTS (SELECT FROM pg_class WHERE relname = 'canary'"
    "  AND pg_stat_get_dead_tuples(oid) > " DEAD_CANARIES_MAX ")"
    " THEN 'coord.canary is not vacuumed, so probes get ever slower. Look for an old transaction at any server,"
    " also in pg_prepared_xacts, and for an old xmin in pg_replication_slots'"
    /* Before its first lease, the command is meant to fail. */
    " WHEN " UPKEEP_ARCHIVE_FAILS_SQL
    " AND coalesce(current_setting('lease_guard.held', true), '') = '' THEN '" UPKEEP_ARCHIVE_FAILS "'"
    /* Also without a restore_command: another server may have one, and so has every restore (record 84). */
    " WHEN current_setting('archive_command')"
    "  !~ '^$|^.disabled.$|^ *test +! +-[ef] +lease_guard.held *[|]{2} *exit [1-9]'"
    " THEN 'an old copy of this server could spoil the WAL in the archive, and so at the standbys."
    " Begin its archive_command with test ! -e lease_guard.held || exit 1;'"
    " WHEN NOT " UPKEEP_MAY_CHECKPOINT_SQL " THEN '" UPKEEP_NO_CHECKPOINT "'"
    " WHEN current_setting('timescaledb.bgw_scheduler_restart_time', true) = '-1'"
    " THEN 'one refused commit would end the jobs of TimescaleDB for good."
    " Set timescaledb.bgw_scheduler_restart_time = 10s, and restart PostgreSQL'"
    " ELSE (SELECT format('database %s was made with another version of glibc or ICU than this host has, so its"
    " indexes may give wrong answers here. See \"locales\" in docs/safety.md', datname)"
    "  FROM (SELECT DISTINCT ON (datcollate, datcollversion) oid, datname, datcollversion FROM pg_database"
    "   WHERE datallowconn AND datcollversion IS NOT NULL OFFSET 0) kinds"
    "  WHERE datcollversion IS DISTINCT FROM pg_database_collation_actual_version(oid) LIMIT 1) END,"
    /* As after a site was retired, or a standby was pointed at another server. A standby calls no slot 'extended'. */
    " (SELECT format('its unused replication slot %s keeps more WAL than max_wal_size."
    " Start what streams from it, or drop it there (pg_drop_replication_slot)', slot_name) FROM pg_replication_slots"
    "  WHERE slot_type = 'physical' AND NOT active AND (wal_status = 'extended' OR pg_is_in_recovery()"
    "  AND wal_status <> 'lost' AND " FAR_BEHIND_SQL ") LIMIT 1),"
    /* An old primary's. A slot that somebody polls at the standby is unused, too, but keeps up. A failover slot is named at once: while it exists, the
     * standby copies neither the new primary's of that name, nor those after it. */
    " (SELECT format('its unused logical slot %s keeps WAL and old rows of the catalogs."
    " Drop the slot at this standby (pg_drop_replication_slot), or start what reads from it', slot_name)"
    "  FROM pg_replication_slots s WHERE pg_is_in_recovery() AND slot_type = 'logical' AND NOT active"
    "  AND wal_status <> 'lost' AND NOT " SYNCED_SQL "  AND (to_jsonb(s)->'failover' = 'true' OR " FAR_BEHIND_SQL
    ") LIMIT 1),"
    " (SELECT format('its copy of the failover slot %s is not complete, so a move would lose that slot."
    " Let its subscriber read from the primary', slot_name) FROM pg_replication_slots s"
    "  WHERE temporary AND " SYNCED_SQL " LIMIT 1),"
    /* A base backup gives a standby the primary's list, which names that standby itself. */
    " (SELECT format('logical subscribers of this server would wait for the slot %s."
    " Name only the slots of the other sites in synchronized_standby_slots, and let those stream', name)"
    "  FROM regexp_split_to_table(lower(current_setting('synchronized_standby_slots', true)), '[\\s,\"]+') name"
    "  WHERE name <> '' AND CASE WHEN pg_is_in_recovery() THEN name = current_setting('primary_slot_name')"
    "  ELSE name NOT IN (SELECT slot_name FROM pg_replication_slots) END LIMIT 1))";
