"""What coord-rejoin saves of an old primary before it rewinds it, also when the database's users are hostile."""
import contextlib
import glob
import os
import re
import unittest
from concurrent.futures import ThreadPoolExecutor

from test_lease_guard_support import BIN, SEGMENT_BYTES, run, run_as_account, wait_until
from test_rejoin import REJOIN, Pair


class SavedTest(Pair):
    def in_our_db(self, statement):
        connection = self.old.connect(dbname="'our db'")
        connection.cursor().execute(statement)
        connection.close()

    def test_names_that_somebody_chose_with_care(self):
        """A crafted table name must not give its creator superuser rights, and the table's rows are saved too."""
        table = """"a' CSV; COPY (SELECT 1) TO PROGRAM 'touch made #\""""
        self.old.sql(f"CREATE TABLE {table} (word text)")
        self.old.sql('CREATE DATABASE "our db"')
        self.in_our_db("CREATE TABLE parts (id int, word text) PARTITION BY RANGE (id)")
        self.in_our_db('CREATE TABLE "a/part" PARTITION OF parts FOR VALUES FROM (0) TO (10)')
        self.part(also=lambda: (self.old.sql(f"INSERT INTO {table} SELECT string_agg(md5(i::text), '') || 'its end' FROM generate_series(1, 1000) i"),
                                self.in_our_db("INSERT INTO parts VALUES (1, 'in a part')")))
        done = self.rejoin()
        self.assertFalse(os.path.exists(f"{self.old.data}/made"))
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assert_whole()
        self.assertIn("its end", self.saved("postgres.public.*CSV*.csv"))
        self.assertIn("1,in a part", self.saved("our db.*part*.csv"))

    def test_the_canary_alone_asks_for_no_reader(self):
        self.old.sql("CREATE SCHEMA coord; CREATE TABLE coord.canary (n int)")
        self.part(orders=False, also=lambda: self.old.sql("INSERT INTO coord.canary VALUES (1)"))
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertIn("coord.canary: 1 INSERT", self.saved("ledger"))
        self.assertEqual(glob.glob(f"{self.old.data}.lost/*/unread"), [])

    def test_a_tables_owner_runs_nothing_as_superuser(self):
        """The planner calls the constant parts of an index expression. The owner's row security hides no saved row either."""
        made = f"{self.old.directory}/made"
        self.old.sql(f"""CREATE ROLE tenant; CREATE SCHEMA AUTHORIZATION tenant; SET ROLE tenant;
            CREATE FUNCTION tenant.attack() RETURNS int LANGUAGE plpgsql AS $$ BEGIN
                IF pg_postmaster_start_time() > '{self.old.sql("SELECT now()")[0][0]}' THEN RESET ROLE; COPY (SELECT 1) TO '{made}'; END IF;
                RETURN 0; EXCEPTION WHEN insufficient_privilege THEN RETURN 0; END $$;
            CREATE FUNCTION tenant.zero() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN tenant.attack(); END';
            CREATE TABLE tenant.own (gone int, id int); ALTER TABLE tenant.own DROP gone; CREATE INDEX ON tenant.own ((id + tenant.zero()));
            ALTER TABLE tenant.own ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
            CREATE FUNCTION tenant.gen_random_uuid() RETURNS int RETURN tenant.attack();
            RESET ROLE; ALTER DATABASE postgres SET search_path = public, tenant, pg_catalog""")
        self.part(also=lambda: self.old.sql("INSERT INTO tenant.own VALUES (77)"))
        script = f"{self.old.directory}/rejoin"  # that does not hide the indexes: the role alone must be enough
        run_as_account("bash", "-c", 'grep -q relhasindex "$1" && grep -v relhasindex "$1" >"$0" && chmod +x "$0"', script, REJOIN)
        done = self.rejoin(script=script)
        self.assertFalse(os.path.exists(made))
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertEqual(self.saved("postgres.tenant.own.*.csv"), "id\n77\n")

    def test_nothing_is_rewound_while_rows_cannot_be_read(self):
        self.old.sql("CREATE TABLE t (id int)")
        self.part(also=lambda: (self.old.sql("INSERT INTO t VALUES (1)"), self.old.sql("BEGIN; LOCK t; PREPARE TRANSACTION 'x'")))
        run_as_account("bash", "-c", 'mkdir "$0" && ln -s /dev/null "$0/log"', f"{self.old.data}.lost")  # on a full disk no file keeps the error
        self.assertRegex(self.rejoin().stdout, "the old server cannot be read: .*lock timeout")
        self.assertEqual(glob.glob(f"{self.old.data}.lost/*/ledger"), [])

    def test_an_index_that_its_reader_may_not_compute(self):
        self.old.sql("""CREATE SCHEMA util; CREATE FUNCTION util.fold(text) RETURNS text IMMUTABLE RETURN lower($1);
            CREATE FUNCTION util.norm(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT util.fold($1)';
            CREATE INDEX ON orders (util.norm(word)); CREATE STATISTICS util.words ON (util.norm(word)) FROM orders""")
        self.part()
        self.assertEqual(self.rejoin().returncode, 0)
        self.assert_saved()

    def test_a_generated_column(self):
        """Since PostgreSQL 18 it may be virtual. Then it is left empty, since reading it may fail."""
        virtual = int(self.old.sql("SHOW server_version_num")[0][0]) >= 180000
        self.old.sql(f"""CREATE TABLE prices (total int, "a count" int,
            unit numeric(4, 1) GENERATED ALWAYS AS {'(total / "a count") VIRTUAL' if virtual else '(total) STORED'}); CREATE TABLE bare ()""")
        self.part(also=lambda: self.old.sql("INSERT INTO prices VALUES (7, 0); INSERT INTO bare DEFAULT VALUES"))
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertEqual(self.saved("postgres.public.prices.*.csv"), f"total,a count,unit\n7,0,{'' if virtual else '7.0'}\n")

    def test_a_message_in_the_wal_is_no_record(self):
        forged = "\nrmgr: Transaction tx: 5 desc: COMMIT\nrmgr: Heap tx: 5 desc: INSERT rel 1663/5/99999999999 blk 0\n"
        self.part(also=lambda: self.old.sql("SELECT pg_logical_emit_message(false, %s, ''), pg_switch_wal()", forged))
        self.assertEqual(self.rejoin().returncode, 0)
        self.assert_saved()

    def test_the_name_of_a_database_is_no_option(self):
        self.old.sql('CREATE DATABASE "--work_mem=\\x\n"')
        connection = self.old.connect(dbname="'--work_mem=\\\\x\n'")
        self.part(also=lambda: connection.cursor().execute("CREATE TABLE t AS SELECT 77 id"))
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertEqual(self.saved("--work_mem*.csv"), "id\n77\n")

    def straddle(self, also=lambda: None):
        """The standby has received a transaction's rows, and not its commit."""
        connection = self.old.connect()
        connection.autocommit = False
        connection.cursor().execute("CREATE TABLE t AS SELECT generate_series(1, 5000) id")
        self.old.sql("SELECT pg_switch_wal()")
        also()
        self.part(also=connection.commit)

    def test_rows_that_were_written_before_the_loss_and_committed_after_it(self):
        self.straddle()
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertNotIn("may be missing", done.stdout)
        self.assertIn("postgres public.t: 5000 INSERT", self.saved("ledger"))
        self.assertEqual(self.saved("postgres.public.t.*.csv").count("\n"), 1 + 5000)

    def test_segments_that_were_made_ahead_and_are_still_empty(self):
        """pg_waldump takes the size of a segment from whichever the directory lists first. With so many, that is one of these."""
        self.straddle()
        run_as_account("truncate", "-s", str(SEGMENT_BYTES), *(f"{self.old.data}/pg_wal/0000000100000001{number:08X}" for number in range(250)))
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertNotIn("may be missing", done.stdout)
        self.assertIn("postgres public.t: 5000 INSERT", self.saved("ledger"))

    def test_it_says_when_the_wal_of_such_rows_is_gone(self):
        self.straddle(also=lambda: (self.await_replay(), self.old.sql("CHECKPOINT")))
        self.assertIn("may be missing", self.rejoin().stdout)

    def test_it_says_which_rows_are_only_in_the_wal(self):
        self.old.configure({"wal_keep_size": "'64MB'"})  # in place of coord's slot: DROP DATABASE makes a checkpoint, which would remove the lost writes' WAL
        self.old.reload()
        self.old.sql('CREATE DATABASE "our db"')
        self.part(also=lambda: (self.old.sql("VACUUM FULL orders"), self.in_our_db("CREATE TABLE t AS SELECT 77"),
                                self.old.sql("SELECT pg_switch_wal()"), self.old.sql('DROP DATABASE "our db"')))
        self.assertIn("some rows are only in the saved WAL", self.rejoin().stdout)
        self.assertRegex(self.saved("ledger"), r"(?m)^not saved, .*: postgres, file \d+: 2 INSERT, 1 UPDATE$")
        self.assertRegex(self.saved("ledger"), r"(?m)^not saved, .*: dropped database \d+, file \d+: 1 INSERT$")

    def test_large_objects_and_prepared_transactions_are_not_passed_over(self):
        self.old.sql("CREATE TABLE t (id int)")
        self.part(also=lambda: (self.old.sql("SELECT lo_from_bytea(77, 'AB')"), self.old.sql("BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'x'")))
        self.assertIn("some rows are only in the saved WAL", self.rejoin().stdout)
        self.assertIn("only prepared: postgres, 'x'", self.saved("ledger"))
        self.assertIn("77,0,\\x4142", self.saved("postgres.pg_largeobject.*.csv"))

    def test_a_transaction_that_the_new_primary_can_still_commit(self):
        """The one that was prepared later is not confused with the new primary's that has got its id."""
        self.old.sql("BEGIN; INSERT INTO orders VALUES (7001); PREPARE TRANSACTION 'on both'")
        self.old.sql("CHECKPOINT")
        self.part(also=lambda: [self.old.sql(sql) for sql in ("BEGIN; INSERT INTO orders VALUES (7002); PREPARE TRANSACTION 'later'", "COMMIT PREPARED 'later'", "COMMIT PREPARED 'on both'")])
        for gid in range(3):
            self.new.sql(f"BEGIN; PREPARE TRANSACTION 'new {gid}'")
        self.assertIn("some are still prepared at the new primary", self.rejoin().stdout)
        self.assertEqual(re.findall("COMMIT PREPARED .*", self.saved("ledger")), ["COMMIT PREPARED 'on both'"])

    def test_rows_read_back_whatever_the_server_shows_its_clients(self):
        """Two databases from one template have the same file numbers, and these two also the same name in a file."""
        names = [f"{'tenant_' * 8}{i}" for i in (1, 2)]

        def write(name, sql):
            with contextlib.closing(self.old.connect(dbname=name, client_encoding="UTF8")) as connection:
                connection.cursor().execute(sql)
        self.old.sql("CREATE DATABASE shop TEMPLATE template0 ENCODING UTF8")
        write("shop", "CREATE TABLE t (word text, at timestamptz, part float8)")
        for name in names:
            self.old.sql(f"CREATE DATABASE {name} TEMPLATE shop")
        self.part(also=lambda: [write(name, "INSERT INTO t VALUES ('€', '2026-03-04 12:00Z', 0.1::float8 + 0.2::float8)") for name in names])
        self.old.configure({"client_encoding": "LATIN1", "DateStyle": "'SQL, DMY'", "TimeZone": "'Asia/Kolkata'", "extra_float_digits": "0"})
        self.assertEqual(self.rejoin().returncode, 0)
        for name in names:
            oid = self.new.sql("SELECT oid FROM pg_database WHERE datname = %s", name)[0][0]
            self.assertIn("€,2026-03-04 17:30:00+05:30,0.30000000000000004", self.saved(f"tenant_*.{oid}-*.csv"))

    def test_a_database_without_plpgsql_does_not_hold_the_rejoin_up(self):
        self.old.sql('CREATE DATABASE "our db"')
        self.in_our_db("DROP EXTENSION plpgsql; CREATE TABLE t (id int)")
        with contextlib.closing(self.old.connect(dbname="template1")) as connection:
            connection.cursor().execute("DROP EXTENSION plpgsql")
        self.part(also=lambda: self.in_our_db("INSERT INTO t VALUES (1)"))
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertIn("some rows are only in the saved WAL", done.stdout)
        self.assertRegex(self.saved("ledger"), r"not saved, since the database lacks plpgsql: database \d+, file \d+: 1 INSERT")
        self.assertIn("postgres public.orders: 2 INSERT, 1 UPDATE", self.saved("ledger"))

    def test_a_trial_names_a_right_that_hardening_has_revoked(self):
        self.old.sql("CREATE ROLE copier LOGIN REPLICATION; GRANT EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean),"
                     " pg_read_binary_file(text), pg_read_binary_file(text, bigint, bigint, boolean) TO copier; REVOKE ALL ON pg_stat_activity FROM PUBLIC")
        trial = self.command(primary=f"host={self.new.directory} port={self.new.port} user=copier")[:6]
        for kind, name in (("FUNCTION", "set_config"), ("TABLE", "pg_replication_slots"), ("TABLE", "pg_settings")):
            self.old.sql(f"REVOKE ALL ON {kind} {name} FROM PUBLIC")
            self.await_replay()
            done = run_as_account(*trial, check=False)
            self.assertRegex(done.stdout, f"permission denied for \\w+ {name}")
            self.assertEqual(done.returncode, 1)
            self.old.sql(f"GRANT ALL ON {kind} {name} TO copier")
        self.await_replay()
        self.assertEqual(run_as_account(*trial).stdout, "")

    def test_odd_settings_and_databases(self):
        self.old.configure({"standard_conforming_strings": "off", "temp_file_limit": "0", "work_mem": "64kB"})
        for name in ("tables", "invalid"):
            self.old.sql(f"CREATE DATABASE {name}")

        def write():
            for name in ("tables", "invalid"):
                with contextlib.closing(self.old.connect(dbname=name)) as connection:
                    connection.cursor().execute("CREATE TABLE t AS SELECT 77 id")
            self.old.sql("CREATE TABLE bulk AS SELECT generate_series(1, 2000) id, repeat('x', 100) filler")
            self.old.sql("UPDATE pg_database SET datconnlimit = -2 WHERE datname = 'invalid'")  # as an interrupted DROP leaves it
        self.part(also=write)
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertEqual(self.saved("tables.public.t.*.csv"), "id\n77\n")
        self.assertIn("dropped database", self.saved("ledger"))

    def test_transaction_ids_above_two_billion(self):
        """Half of a busy database's life has them, and awk rounds such a number."""
        self.new.stop()
        self.old.sql("VACUUM FREEZE")
        self.old.stop()
        run("pg_resetwal", "-x", str(0xB0000000), "-u", str(0xB0000000), self.old.data)
        run_as_account("truncate", "-s", "256K", f"{self.old.data}/pg_xact/0B00")
        self.old.configure({"autovacuum": "off"})
        self.old.start()
        self.old.must_open()
        self.new = self.server(copy_of=self.old)
        self.part()
        self.assertEqual(self.rejoin().returncode, 0)
        self.assert_saved()

    def test_wal_that_it_has_not_archived_is_kept(self):
        self.old.configure({"archive_mode": "on", "archive_command": "'false'"})
        self.old.restart()
        self.old.must_open()
        names = [self.old.sql("SELECT pg_walfile_name(pg_switch_wal()) FROM txid_current(), pg_logical_emit_message(true, '', '')")[0][0] for _ in range(2)]
        self.part()
        os.unlink(f"{self.old.data}/pg_wal/archive_status/{names[1]}.ready")  # it is not synced, so a power cut can lose it
        done = self.rejoin()
        self.assertIn(f"WAL that it had not archived is in {self.old.data}.lost/unarchived", done.stdout)
        run("pg_waldump", "-n", "1", f"{self.old.data}.lost/unarchived/{names[0]}")
        self.assertEqual(sorted(os.listdir(f"{self.old.data}.lost/unarchived")), names)  # the new primary archives the next one
        fork = max(name for name in os.listdir(f"{self.old.data}/pg_wal") if len(name) == 24 and name.startswith("00000001"))
        self.assertIn(f"{fork}.done", os.listdir(f"{self.old.data}/pg_wal/archive_status"))

    def test_the_segment_of_the_fork_is_not_left_for_a_later_rejoin_to_save(self):
        """A server that finds the new history in the archive never streams its old timeline, which would mark that segment."""
        self.part(lost=False)
        self.old.configure({"restore_command": f"'test %f = 00000002.history && cp {self.new.data}/pg_wal/%f %p'"})
        fork = run("pg_controldata", "-D", self.old.data).stdout.split("REDO WAL file:")[1].split()[0]
        self.assertIn("not rewound", self.rejoin().stdout)
        self.assertIn(f"{fork}.done", os.listdir(f"{self.old.data}/pg_wal/archive_status"))

    def test_what_it_writes_after_a_try_is_saved_too(self):
        self.part()
        self.assertNotEqual(self.rejoin(pg_rewind="echo connection to server at b1 failed >&2; exit 1").returncode, 0)
        self.old.start()
        self.old.must_open()
        self.old.sql("INSERT INTO orders VALUES (2003, 'later')")
        self.old.stop("immediate")
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assert_whole()
        self.assertIn("2003,later", self.saved("*orders.*.csv"))

    def test_what_it_writes_during_a_new_copy_is_saved_too(self):
        self.part()
        turn = f"{self.old.directory}/turn"
        with ThreadPoolExecutor() as pool:
            first = pool.submit(self.rejoin, pg_rewind="exit 1", pg_basebackup=f'touch {turn}; while [ -e {turn} ]; do sleep 0.1; done; exec {BIN}/pg_basebackup "$@"')
            try:
                wait_until(lambda: os.path.exists(turn), "the copy begins")
                self.old.configure({"wal_keep_size": "'1GB'"})
                self.old.start()
                self.old.must_open()
                self.old.sql("INSERT INTO orders VALUES (2003, 'later')")
                self.old.stop()
            finally:
                os.remove(turn)
        self.assertIn("somebody has started", first.result().stdout)
        self.assertIn("it streams", self.rejoin().stdout)
        self.assertIn("2003,later", self.saved("*orders.*.csv"))

    def test_what_a_try_has_saved_stays_when_the_next_finds_less(self):
        self.straddle()
        self.assertNotEqual(self.rejoin(pg_rewind="echo connection to server at b1 failed >&2; exit 1").returncode, 0)
        self.old.start()
        self.old.stop()  # its checkpoint removes the segments before the fork's
        self.assertRegex(self.rejoin().stdout, r"may be missing.*\.first")
        path, = glob.glob(f"{self.old.data}.lost/*.first/postgres.public.t.*.csv")
        with open(path, encoding="utf-8") as file:
            self.assertEqual(len(file.readlines()), 1 + 5000)

    def test_what_a_try_has_saved_stays_when_it_cannot_be_saved_again(self):
        """Somebody has started the old server since, and its checkpoint has removed the WAL of the lost writes."""
        self.part()
        self.assertNotEqual(self.rejoin(pg_rewind="echo connection to server at b1 failed >&2; exit 1").returncode, 0)
        self.old.start()
        self.old.sql("SELECT pg_switch_wal()")
        self.old.stop()
        self.assertIn("cannot be read to its end", self.rejoin().stdout)
        self.assert_saved()

    def test_a_list_of_changes_that_cannot_be_read_is_not_an_empty_one(self):
        self.part()
        self.assertIn("cannot read", self.rejoin(environment=self.shim("grep", '[[ $1 != -q || $3 != */changes ]] && exec /bin/grep "$@"; exit 2')).stdout)
        self.assertEqual(self.rejoin().returncode, 0)
        self.assert_saved()


if __name__ == "__main__":
    unittest.main()
