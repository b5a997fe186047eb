-- Once, on the primary, as a superuser:
--     runuser -u postgres -- psql -X -f - < setup.sql
-- It stops at the first error. If a role or a database `coord` existed before, somebody else made it: look at it. To begin anew while coord is not in use:
--     DROP DATABASE IF EXISTS coord; DROP OWNED BY coord, coord_local; DROP ROLE coord, coord_local;
\set ON_ERROR_STOP on

-- pg_hba.conf asks for SCRAM, whatever this server's default is. And the password must reach neither the server's log nor pg_stat_statements.
SET password_encryption = 'scram-sha-256';
SET log_statement = none;
SET log_min_error_statement = panic;
SET log_min_duration_statement = -1;
SET log_min_duration_sample = -1;
SET log_transaction_sample_rate = 0;
SET pg_stat_statements.track_utility = off;

BEGIN;
-- Every node uses this role to probe the server and to write a test row.
CREATE ROLE coord LOGIN PASSWORD 'change me';
GRANT pg_monitor TO coord;

-- For the node beside the server, which promotes it. This role has no password: pg_ident.conf maps to it, through the local socket only.
CREATE ROLE coord_local LOGIN;
GRANT coord, pg_checkpoint TO coord_local;
GRANT ALTER SYSTEM ON PARAMETER primary_conninfo, wal_retrieve_retry_interval, synchronous_standby_names TO coord_local;

-- An old primary becomes a standby by itself: pg_rewind reads from the new primary, in the database `postgres`. `replicator` stands for the role that
-- your standbys stream as.
GRANT EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
    pg_read_binary_file(text, bigint, bigint, boolean) TO replicator;

-- A standby that is full of clients can only be promoted if they leave a connection to coord. From now on each role may have as many connections as
-- the server allows today, and postgresql.conf adds some more. Roles that are made later need a limit, too: CREATE ROLE ... CONNECTION LIMIT ...
SELECT format('ALTER ROLE %I CONNECTION LIMIT %s', rolname, current_setting('max_connections')) FROM pg_roles
 WHERE rolcanlogin AND NOT rolsuper AND rolconnlimit = -1 AND rolname NOT IN ('coord', 'coord_local') \gexec
-- Several roles together can still fill the server. From PostgreSQL 16 on, reserved_connections prevents that. A rejoin must get in, too.
SELECT 'GRANT pg_use_reserved_connections TO coord, replicator' FROM pg_roles WHERE rolname = 'pg_use_reserved_connections' \gexec
COMMIT;

-- coord has a database to itself. Any session can lock the catalogs of the database that it is in, and a server whose probes hang looks dead. The
-- limit keeps clients out until the REVOKE.
CREATE DATABASE coord TEMPLATE template0 CONNECTION LIMIT 0;
\connect coord

BEGIN;
REVOKE ALL ON DATABASE coord FROM PUBLIC;
GRANT CONNECT ON DATABASE coord TO coord;
ALTER DATABASE coord CONNECTION LIMIT -1;
GRANT EXECUTE ON FUNCTION pg_promote(boolean, integer), pg_reload_conf(), pg_show_all_file_settings(), pg_hba_file_rules() TO coord_local;

-- From PostgreSQL 17 on: a limit that is meant for clients would cancel coord's checkpoints.
SELECT 'ALTER DATABASE coord SET transaction_timeout = 0' FROM pg_settings WHERE name = 'transaction_timeout' \gexec

-- The test row. Its table belongs to the superuser: a trigger on it would run with coord's rights.
CREATE SCHEMA coord;
CREATE TABLE coord.canary (node bigint PRIMARY KEY, epoch bigint NOT NULL, written_at timestamptz NOT NULL) WITH (fillfactor = 10);
GRANT USAGE ON SCHEMA coord TO coord;
GRANT SELECT, INSERT, UPDATE ON coord.canary TO coord;
COMMIT;
