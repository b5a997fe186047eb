"""The check before a commit: who is refused, when, and with what answer."""
import threading
import unittest

import psycopg2

from test_lease_guard_support import CLOSED, RawClient, Server, execute, wait_until


class CommitTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = Server()
        cls.server.must_open()
        cls.server.sql("CREATE TABLE t (i int)")
        cls.server.sql("CREATE SEQUENCE s")
        cls.server.sql("CREATE PROCEDURE two_rows() LANGUAGE plpgsql AS $$ BEGIN INSERT INTO t VALUES (1); COMMIT; "
                       "INSERT INTO t VALUES (2); COMMIT; END $$")

    def setUp(self):
        """A new instance, so that no test inherits another's lease."""
        self.server.restart()

    def rows(self):
        return self.server.sql("SELECT count(*) FROM t")[0][0]

    def refused(self, statement, code=CLOSED, **connect):
        connection = self.server.connect(**connect)
        try:
            with self.assertRaises(psycopg2.Error) as caught:
                execute(connection, statement)
            self.assertEqual(caught.exception.pgcode, code, caught.exception)
            return caught.exception
        finally:
            connection.close()

    def test_a_server_starts_closed_and_says_why(self):
        self.assertEqual(self.server.status()["state"], "closed")
        error = self.refused("INSERT INTO t VALUES (1)")
        self.assertIn("No lease was granted since this server started", error.diag.message_detail)
        self.assertIn("connect anew", error.diag.message_hint)

    def test_commits_pass_until_the_deadline_and_not_after_it(self):
        before = self.rows()
        self.server.must_open()
        self.server.sql("INSERT INTO t VALUES (1)")
        self.assertEqual(self.server.status()["state"], "open")
        self.server.let_lease_end()
        error = self.refused("INSERT INTO t VALUES (2)")
        self.assertIn("The lease of epoch 1 ended", error.diag.message_detail)
        self.assertEqual(self.rows(), before + 1)
        self.server.must_open()
        self.server.sql("INSERT INTO t VALUES (3)")
        self.assertEqual(self.rows(), before + 2)

    def test_a_lease_ends_by_itself(self):
        deadline = self.server.must_open(hold_ms=300)
        wait_until(lambda: int(self.server.status()["now_us"]) >= deadline, "the deadline passes")
        self.assertEqual(self.server.status()["state"], "closed")
        self.refused("INSERT INTO t VALUES (2)")

    def test_the_superuser_is_refused_like_everybody_and_so_is_ddl(self):
        for statement in ("CREATE TABLE u (i int)", "DROP TABLE t", "ALTER TABLE t ADD j int", "TRUNCATE t", "CREATE ROLE r",
                          "COMMENT ON TABLE t IS 'x'", "CREATE TEMP TABLE v (i int)", "CREATE INDEX CONCURRENTLY ON t (i)",
                          "UPDATE t SET i = 1", "DELETE FROM t", "SELECT txid_current()", "SELECT lo_create(0)"):
            with self.subTest(statement):
                if statement.startswith(("UPDATE", "DELETE")):
                    self.server.must_open()
                    self.server.sql("INSERT INTO t VALUES (1)")
                    self.server.ask("close epoch=1")
                self.refused(statement)
                self.server.restart()

    def test_databases_and_tablespaces_are_refused_before_their_files_change(self):
        self.server.must_open()
        self.server.sql("CREATE DATABASE d")
        self.server.ask("close epoch=1")
        self.refused("DROP DATABASE d")
        self.assertEqual(self.server.sql("SELECT datconnlimit FROM pg_database WHERE datname = 'd'"), [(-1,)])
        self.server.connect(dbname="d").close()
        self.refused("CREATE DATABASE e")
        self.refused("ALTER DATABASE d CONNECTION LIMIT 3")
        self.server.must_open(epoch=2)
        self.server.sql("DROP DATABASE d")

    def test_what_reads_only_passes(self):
        connection = self.server.connect()
        for statement in ("SELECT count(*) FROM t", "SHOW work_mem", "SELECT pg_sleep(0)", "EXPLAIN SELECT 1",
                          "SET work_mem = '1MB'", "LISTEN c", "DISCARD ALL", "CHECKPOINT", "DO $$ BEGIN PERFORM 1; END $$",
                          "VACUUM (TRUNCATE off) t"):
            with self.subTest(statement):
                execute(connection, statement)
        execute(connection, "BEGIN")
        execute(connection, "INSERT INTO t VALUES (1)")
        execute(connection, "ROLLBACK")
        connection.close()

    def test_a_prepared_statement_that_executes_itself_comes_to_an_end(self):
        """Any login may send this. A session that spins would hold a standby's replay up, and nothing but SIGKILL would end it."""
        client = RawClient(self.server)
        self.addCleanup(client.close)
        for name, text, answer in ((b"a", b"EXECUTE a", "EZ"), (b"b", b"EXPLAIN ANALYZE EXECUTE b", "TDCZ")):
            client.socket.sendall(client.message(b"P", name + b"\0" + text + b"\0\0\0") + client.message(b"S"))
            self.assertEqual(client.read_until_ready(), "1Z")
            client.query(text.decode())
            self.assertEqual(client.read_until_ready(), answer)

    def test_a_write_that_changes_nothing_is_refused(self):
        """It may be the second try of a commit that got no answer, which the service's primary lacks."""
        for statement in ("INSERT INTO t SELECT 1 WHERE false", "DELETE FROM t WHERE i = -1", "WITH d AS (DELETE FROM t WHERE i = -1) SELECT 1",
                          "CREATE TABLE IF NOT EXISTS t ()", "EXPLAIN ANALYZE CREATE TABLE IF NOT EXISTS t AS SELECT 1", "DROP TABLE IF EXISTS gone",
                          "PREPARE p AS DELETE FROM t WHERE i = -1; EXECUTE p", "COPY t FROM PROGRAM 'echo 7' WHERE false"):
            with self.subTest(statement):
                self.refused(statement)

    def test_nextval_counts_as_a_write_even_within_logged_values(self):
        self.server.must_open()
        self.server.sql("SELECT nextval('s')")  # logs 32 values ahead: the next one needs no transaction id
        self.server.let_lease_end()
        self.refused("SELECT nextval('s')")
        self.refused("SELECT nextval('s')")

    def test_notify_is_refused_with_an_error(self):
        self.refused("NOTIFY c, 'x'")
        self.refused("SELECT pg_notify('c', 'x')")
        self.refused("SELECT pg_logical_emit_message(false, 'a', 'b')")
        connection = self.server.connect()
        execute(connection, "SELECT 1")  # the mark of a write does not outlive its transaction
        with self.assertRaises(psycopg2.Error):
            execute(connection, "NOTIFY c")
        execute(connection, "SELECT 1")
        connection.close()

    def test_a_logical_message_is_refused_before_it_is_in_the_wal(self):
        self.refused("BEGIN; SELECT pg_logical_emit_message(false, 'outbox', 'x'); ROLLBACK")

    def test_also_in_a_parallel_worker(self):
        self.server.must_open()
        self.server.sql("CREATE FUNCTION emit() RETURNS pg_lsn PARALLEL SAFE LANGUAGE plpgsql AS $$ BEGIN RETURN pg_logical_emit_message(false, 'outbox', 'x'); END $$")
        self.server.let_lease_end()
        self.refused("SELECT set_config(name, 'on', false) FROM pg_settings WHERE name IN ('force_parallel_mode', 'debug_parallel_query'); SELECT emit()")

    def test_a_transaction_block_is_refused_at_its_commit_and_rolled_back(self):
        before = self.rows()
        connection = self.server.connect()
        execute(connection, "BEGIN")
        execute(connection, "INSERT INTO t VALUES (1)")
        execute(connection, "SAVEPOINT p")
        execute(connection, "INSERT INTO t VALUES (2)")
        execute(connection, "RELEASE p")
        with self.assertRaises(psycopg2.Error) as caught:
            execute(connection, "COMMIT")
        self.assertEqual(caught.exception.pgcode, CLOSED)
        self.assertEqual(execute(connection, "SELECT count(*) FROM t"), [(before,)])
        connection.close()

    def test_many_statements_in_one_query_are_one_commit(self):
        before = self.rows()
        self.refused("INSERT INTO t VALUES (1); INSERT INTO t VALUES (2)")
        self.assertEqual(self.rows(), before)

    def test_copy_is_refused(self):
        before = self.rows()
        self.refused("COPY t FROM PROGRAM 'echo 7'")
        self.assertEqual(self.rows(), before)

    def test_a_procedure_is_refused_at_its_first_commit(self):
        before = self.rows()
        self.refused("CALL two_rows()")
        self.assertEqual(self.rows(), before)
        self.server.must_open()
        self.server.sql("CALL two_rows()")
        self.assertEqual(self.rows(), before + 2)

    def test_asynchronous_commits_are_refused_too(self):
        before = self.rows()
        self.refused("INSERT INTO t VALUES (1)", options="'-c synchronous_commit=off'")
        self.assertEqual(self.rows(), before)

    def test_prepare_and_commit_prepared_are_refused_and_rollback_prepared_passes(self):
        self.refused("BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'p'")
        self.assertEqual(self.server.sql("SELECT count(*) FROM pg_prepared_xacts"), [(0,)])
        self.server.must_open()
        before = self.rows()
        for name in ("p", "q"):
            self.server.sql(f"BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION '{name}'")
        self.server.let_lease_end()
        self.refused("COMMIT PREPARED 'p'")
        self.assertEqual(self.rows(), before)
        self.server.sql("ROLLBACK PREPARED 'q'")
        self.server.must_open()
        self.server.sql("COMMIT PREPARED 'p'")
        self.assertEqual(self.rows(), before + 1)

    def test_a_walsender_that_runs_sql_is_a_client(self):
        self.server.must_open()  # else nobody may connect for replication
        self.server.let_lease_end()
        self.refused("INSERT INTO t VALUES (1)", replication="database")

    def test_parallel_workers_follow_their_leader(self):
        eager = "-c parallel_setup_cost=0 -c min_parallel_table_scan_size=0 -c parallel_tuple_cost=0".replace(" ", "\\ ")
        connection = self.server.connect(options=f"'{eager}'")
        execute(connection, "SET max_parallel_workers_per_gather = 2")
        self.server.must_open()
        execute(connection, "INSERT INTO t SELECT generate_series(1, 20000)")
        execute(connection, "ANALYZE t")
        self.server.let_lease_end()
        self.assertIn("Gather", str(execute(connection, "EXPLAIN SELECT count(*) FROM t WHERE i % 7 = 0")))
        execute(connection, "SELECT count(*) FROM t WHERE i % 7 = 0")
        with self.assertRaises(psycopg2.Error) as caught:
            execute(connection, "CREATE TABLE w AS SELECT count(*) FROM t WHERE i % 7 = 0")
        self.assertEqual(caught.exception.pgcode, CLOSED)
        self.server.must_open()
        execute(connection, "CREATE TABLE w AS SELECT count(*) FROM t WHERE i % 7 = 0")
        execute(connection, "DROP TABLE w")
        execute(connection, "TRUNCATE t")
        connection.close()

    def test_two_writers_are_refused_at_the_same_deadline(self):
        self.server.must_open()
        counts = [0, 0]

        def write(i):
            connection = self.server.connect()
            try:
                while True:
                    execute(connection, "INSERT INTO t VALUES (1)")
                    counts[i] += 1
            except psycopg2.Error as error:
                counts[i] = (counts[i], error.pgcode)
            connection.close()

        threads = [threading.Thread(target=write, args=(i,)) for i in range(2)]
        for thread in threads:
            thread.start()
        wait_until(lambda: all(isinstance(c, int) and c > 3 for c in counts), "both write")
        self.server.ask("close epoch=1")
        for thread in threads:
            thread.join()
        for _, code in counts:
            self.assertIn(code, (CLOSED, None))  # None: its commit was already past the flush

    def test_every_refusal_is_counted(self):
        self.refused("INSERT INTO t VALUES (1)")
        self.refused("INSERT INTO t VALUES (1)")
        self.assertEqual(self.server.status()["refused"], "2")


if __name__ == "__main__":
    unittest.main()
