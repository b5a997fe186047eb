-- Once, on the primary, in the database that the files call `dbname`, as a superuser:
--     runuser -u postgres -- psql -X -1 -v ON_ERROR_STOP=1 -f - < setup.sql
-- It runs as one transaction. If a schema `coord` exists already, somebody else made it: look at it, and drop it.

-- Every node uses this role to probe the server and to write a test row.
CREATE ROLE coord LOGIN PASSWORD 'change me' IN ROLE pg_monitor;

-- For the node beside the server, which promotes it. This role has no password: pg_ident.conf maps to it, through the local socket only.
CREATE ROLE coord_local LOGIN IN ROLE coord, pg_checkpoint;
GRANT EXECUTE ON FUNCTION pg_promote(boolean, integer), pg_reload_conf(), pg_show_all_file_settings() TO coord_local;
GRANT ALTER SYSTEM ON PARAMETER primary_conninfo, wal_retrieve_retry_interval, synchronous_standby_names TO coord_local;

-- The test row. Its table belongs to the superuser: a trigger on it would run with coord's rights.
CREATE SCHEMA coord;
CREATE TABLE coord.canary (node bigint PRIMARY KEY, epoch bigint NOT NULL, written_at timestamptz NOT NULL) WITH (fillfactor = 10);
GRANT USAGE ON SCHEMA coord TO coord;
GRANT SELECT, INSERT, UPDATE ON coord.canary TO coord;

-- An old primary becomes a standby by itself: pg_rewind reads from the new primary. `replicator` stands for the role that your standbys stream as.
GRANT EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
    pg_read_binary_file(text, bigint, bigint, boolean) TO replicator;

-- Any session can lock the catalogs of its database, at the standby too. In this one, that could start a failover, or hold one up. If no client needs
-- this database, take the dashes from the next line, and add the roles of your monitoring.
-- REVOKE CONNECT ON DATABASE :"DBNAME" FROM PUBLIC; GRANT CONNECT ON DATABASE :"DBNAME" TO coord, replicator;

-- A standby that is full of clients can only be promoted if they leave a connection to coord. From now on each role may have as many connections as
-- the server allows today, and postgresql.conf adds some more. Roles that are made later need a limit, too: CREATE ROLE ... CONNECTION LIMIT ...
SELECT format('ALTER ROLE %I CONNECTION LIMIT %s', rolname, current_setting('max_connections')) FROM pg_roles
 WHERE rolcanlogin AND NOT rolsuper AND rolconnlimit = -1 AND rolname NOT IN ('coord', 'coord_local') \gexec
