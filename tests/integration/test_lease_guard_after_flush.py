"""The check after the WAL flush: the lease ends while a transaction commits. No byte may reach the client, and the server must live on.

A synchronous standby that does not exist holds the commit between the two checks for as long as the test wants; PostgreSQL's commit_delay
does the same inside the flush itself.
"""
import os
import random
import signal
import socket
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

import psycopg2

from test_lease_guard_support import CLOSED, RawClient, Server, execute, kill, run_as_account, wait_until

CRASH_WORDS = ("PANIC", "terminating any other active server processes", "was terminated by signal")


def guard_clock_us():
    """The guard's clock, read in another process of the same machine."""
    suspended = time.clock_gettime(time.CLOCK_BOOTTIME) - time.clock_gettime(time.CLOCK_MONOTONIC)
    return int((time.clock_gettime(time.CLOCK_MONOTONIC_RAW) + suspended) * 1e6)


class AfterFlushTest(unittest.TestCase):
    def setUp(self):
        self.server = Server({"fsync": "on"})  # commit_delay works only with it
        self.server.must_open()
        self.server.sql("CREATE TABLE t (i int)")
        self.server.sql("CREATE PROCEDURE two_rows() LANGUAGE plpgsql AS $$ BEGIN INSERT INTO t VALUES (1); COMMIT; "
                        "INSERT INTO t VALUES (2); COMMIT; END $$")
        self.instance = self.server.status()["instance"]

    def tearDown(self):
        log = self.server.log()
        self.server.stop(mode="immediate")
        for word in CRASH_WORDS:
            self.assertNotIn(word, log)

    def let_commits_go(self):
        self.server.configure({"synchronous_standby_names": "''"})
        self.server.reload()

    def wait_for_held(self, count=1):
        wait_until(lambda: self.server.sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") == [(count,)],
                   f"{count} commits wait after their flush")

    def rows(self):
        return self.server.sql("SELECT count(*) FROM t")[0][0]

    def test_an_extensions_subscriber_crashes_no_asynchronous_server(self):
        self.server.sql("SELECT pg_replication_origin_create('o')")
        self.server.run_in_worker("SELECT")  # the first call writes
        self.server.hold_commits()
        self.server.run_in_worker("SELECT pg_replication_origin_session_setup('o'), pg_replication_origin_xact_setup('0/A', now());INSERT INTO t VALUES (1)")
        self.wait_for_held()
        self.server.let_lease_end()
        self.let_commits_go()
        wait_until(lambda: "was committing" in self.server.log(), "the second check refuses")
        self.assertEqual(self.server.status()["instance"], self.instance)

    def answer_of_held_commit(self, begin, end_lease=True):
        """What the client of `begin(client)` reads, when its lease ends while the commit is held after the flush."""
        client = RawClient(self.server)
        self.server.hold_commits()
        begin(client)
        self.wait_for_held()
        if end_lease:
            self.server.let_lease_end()
        self.let_commits_go()
        answer = client.read_to_end() if end_lease else client.read_until_ready()
        client.close()
        if end_lease:
            wait_until(lambda: self.server.sql(f"SELECT count(*) FROM pg_stat_activity WHERE pid = {client.pid}") == [(0,)],
                       "the backend ends by itself")
        return answer

    def assert_alive(self, rows):
        status = self.server.status()
        self.assertEqual(status["instance"], self.instance)
        self.assertEqual(self.rows(), rows)
        self.server.must_open()
        self.server.sql("INSERT INTO t VALUES (99)")
        self.assertEqual(self.rows(), rows + 1)

    def test_with_the_lease_running_the_same_commit_is_answered(self):
        kinds = self.answer_of_held_commit(lambda c: c.query("INSERT INTO t VALUES (1)"), end_lease=False)
        self.assertEqual(kinds, "CZ")
        self.assert_alive(rows=1)

    def test_a_simple_query_gets_no_byte(self):
        self.assertEqual(self.answer_of_held_commit(lambda c: c.query("INSERT INTO t VALUES (1)")), b"")
        self.assertEqual(self.server.sql("SELECT i FROM t"), [(1,)])
        self.assertEqual(self.server.status()["refused"], "1")
        self.assertIn("ended without an answer", self.server.log())
        self.assert_alive(rows=1)

    def test_the_extended_protocol_gets_no_byte(self):
        self.assertEqual(self.answer_of_held_commit(lambda c: c.extended("INSERT INTO t VALUES (1)")), b"")
        self.assert_alive(rows=1)

    def test_nothing_more_of_a_pipeline_is_executed(self):
        def begin(client):
            client.socket.sendall(b"".join(RawClient.extended_bytes(f"INSERT INTO t VALUES ({i})") for i in range(5)))

        self.assertEqual(self.answer_of_held_commit(begin), b"")
        self.assert_alive(rows=1)

    def test_nothing_more_of_a_query_of_many_statements_is_executed(self):
        self.assertEqual(self.answer_of_held_commit(
            lambda c: c.query("BEGIN; INSERT INTO t VALUES (1); COMMIT; BEGIN; INSERT INTO t VALUES (2); COMMIT")), b"")
        self.assertEqual(self.server.sql("SELECT i FROM t"), [(1,)])
        self.assert_alive(rows=1)

    def test_a_procedure_ends_after_its_first_commit(self):
        self.assertEqual(self.answer_of_held_commit(lambda c: c.query("CALL two_rows()")), b"")
        self.assertEqual(self.server.sql("SELECT i FROM t"), [(1,)])
        self.assert_alive(rows=1)

    def test_a_session_that_was_cut_writes_nothing_more_when_the_lease_comes_back(self):
        self.server.sql("CREATE PROCEDURE slow() LANGUAGE plpgsql AS $$ BEGIN INSERT INTO t VALUES (1); COMMIT; "
                        "PERFORM pg_sleep(3); INSERT INTO t VALUES (2); COMMIT; END $$")
        client = RawClient(self.server)
        self.server.hold_commits()
        client.query("CALL slow()")
        self.wait_for_held()
        self.server.let_lease_end()
        self.let_commits_go()
        wait_until(lambda: self.server.status()["refused"] == "1", "the second check refuses")
        self.server.must_open(epoch=2)
        self.assertEqual(client.read_to_end(), b"")
        client.close()
        wait_until(lambda: self.server.sql(f"SELECT count(*) FROM pg_stat_activity WHERE pid = {client.pid}") == [(0,)],
                   "the backend ends")
        self.assertEqual(self.server.sql("SELECT i FROM t"), [(1,)])

    def test_copy_gets_no_byte(self):
        self.assertEqual(self.answer_of_held_commit(lambda c: c.query("COPY t FROM PROGRAM 'echo 7'")), b"")
        self.assert_alive(rows=1)

    def test_ddl_gets_no_byte(self):
        self.assertEqual(self.answer_of_held_commit(lambda c: c.query("CREATE TABLE u AS SELECT 1")), b"")
        self.assert_alive(rows=0)
        self.assertEqual(self.server.sql("SELECT count(*) FROM u"), [(1,)])

    def test_prepare_transaction_gets_no_byte(self):
        def begin(client):
            client.query("BEGIN")
            client.read_until_ready()
            client.query("INSERT INTO t VALUES (1)")
            client.read_until_ready()
            client.query("PREPARE TRANSACTION 'p'")

        self.assertEqual(self.answer_of_held_commit(begin), b"")
        self.assertEqual(self.server.sql("SELECT gid FROM pg_prepared_xacts"), [("p",)])
        self.assert_alive(rows=0)

    def test_commit_prepared_gets_no_byte(self):
        self.server.sql("BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'p'")
        self.assertEqual(self.answer_of_held_commit(lambda c: c.query("COMMIT PREPARED 'p'")), b"")
        self.assertEqual(self.server.sql("SELECT count(*) FROM pg_prepared_xacts"), [(0,)])
        self.assert_alive(rows=1)

    def test_an_encrypted_connection_gets_no_answer(self):
        """Encrypted bytes cannot be counted, so the driver must see the connection end without an error from the server."""
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            port = probe.getsockname()[1]
        run_as_account("openssl", "req", "-new", "-x509", "-nodes", "-subj", "/CN=test", "-days", "2", "-out",
                       f"{self.server.data}/server.crt", "-keyout", f"{self.server.data}/server.key")
        self.server.configure({"ssl": "on", "listen_addresses": "'127.0.0.1'", "port": str(port)})
        self.server.port = port
        self.server.restart()
        self.server.must_open()
        client = self.server.connect(host="127.0.0.1", sslmode="require")
        self.assertTrue(client.info.ssl_in_use)
        self.server.hold_commits()
        failure = []

        def insert():
            try:
                execute(client, "INSERT INTO t VALUES (1)")
            except psycopg2.Error as error:
                failure.append(error)

        thread = threading.Thread(target=insert)
        thread.start()
        self.wait_for_held()
        self.server.let_lease_end()
        self.let_commits_go()
        thread.join()
        self.assertEqual(len(failure), 1, "acknowledged")
        self.assertIsInstance(failure[0], psycopg2.OperationalError)
        self.assertIsNone(failure[0].pgcode)
        self.assertEqual(self.rows(), 1)

    def test_many_connections_at_once(self):
        clients = [RawClient(self.server) for _ in range(8)]
        self.server.hold_commits()
        for client in clients:
            client.query("INSERT INTO t VALUES (1)")
        self.wait_for_held(len(clients))
        self.server.ask("close epoch=1")
        self.let_commits_go()
        for client in clients:
            self.assertEqual(client.read_to_end(), b"")
            client.close()
        self.assertEqual(self.server.status()["refused"], str(len(clients)))
        self.server.ask("now")
        self.assertEqual(self.rows(), len(clients))

    def test_a_renewal_during_the_wait_keeps_the_answer(self):
        client = RawClient(self.server)
        self.server.hold_commits()
        client.query("INSERT INTO t VALUES (1)")
        self.wait_for_held()
        self.server.let_lease_end()
        self.server.must_open(epoch=2)
        self.let_commits_go()
        self.assertEqual(client.read_until_ready(), "CZ")
        client.close()

    def test_the_deadline_inside_the_flush_itself(self):
        """No standby: the deadline passes while XLogFlush waits. The first check may come too late on a busy machine; then the test tries again."""
        for _ in range(20):
            client = RawClient(self.server)
            client.query("SET commit_siblings = 0")
            client.read_until_ready()
            client.query("SET commit_delay = 100000")
            client.read_until_ready()
            before = self.rows()
            deadline = self.server.must_open(hold_ms=60)
            client.query("INSERT INTO t VALUES (1)")
            answer = client.read_to_end() if self.server_cuts(client) else b"refused"
            client.close()
            self.assertGreaterEqual(guard_clock_us(), deadline)
            if answer != b"refused":
                self.assertEqual(answer, b"")
                self.assertEqual(self.rows(), before + 1)
                return
        self.fail("in 20 attempts the deadline never fell into the flush")

    @staticmethod
    def server_cuts(client):
        """False when the server answered with an error instead; any other first byte is a failure."""
        try:
            first = client.socket.recv(1)
        except ConnectionError:
            return True
        if first not in (b"", b"E"):
            raise AssertionError(f"acknowledged after the deadline: {first!r}")
        return first == b""


class FreezeTest(unittest.TestCase):
    """The whole server is stopped past the deadline and continued, with writers at full speed."""

    WRITERS = 3

    def setUp(self):
        self.server = Server({"fsync": "on"})  # commit_delay works only with it
        self.server.must_open()
        self.server.sql("CREATE TABLE t (writer int, n int)")
        self.acknowledged = [0] * self.WRITERS
        self.codes = [None] * self.WRITERS

    def write(self, writer):
        connection = self.server.connect()
        try:
            # commit_delay makes the time between the two checks long, as a slow disk would.
            execute(connection, "SET commit_siblings = 0")
            execute(connection, "SET commit_delay = 50000")
            while True:
                execute(connection, "INSERT INTO t VALUES (%s, %s)", writer, self.acknowledged[writer])
                self.acknowledged[writer] += 1
        except psycopg2.Error as error:
            self.codes[writer] = error.pgcode or "cut"
        finally:
            connection.close()

    def freeze_once(self):
        """How many commits were acknowledged after the server went on; None when the freeze came only after the deadline."""
        self.server.must_open()
        self.acknowledged = [0] * self.WRITERS
        threads = [threading.Thread(target=self.write, args=(i,)) for i in range(self.WRITERS)]
        for thread in threads:
            thread.start()
        wait_until(lambda: all(n > 1 for n in self.acknowledged), "the writers write")
        deadline = self.server.must_open(hold_ms=1000)
        self.server.signal_all(signal.SIGSTOP)
        in_time = guard_clock_us() < deadline
        while guard_clock_us() < deadline + 200_000:
            time.sleep(0.05)
        before = sum(self.acknowledged)
        self.server.signal_all(signal.SIGCONT)
        for thread in threads:
            thread.join()
        for code in self.codes:
            self.assertIn(code, (CLOSED, "cut"))
        return sum(self.acknowledged) - before if in_time else None

    def freeze(self):
        for _ in range(20):
            late = self.freeze_once()
            if late is not None:
                return late
        self.fail("in 20 attempts the server was never frozen before its deadline")

    def test_nothing_is_acknowledged_after_a_freeze_past_the_deadline(self):
        """A commit that passed its second check just before the freeze is like a packet under way: its answer may come later. That needs a freeze within
        a window of some microseconds in a 50 ms commit, so it does not happen twice in a row. A missing check would show every time."""
        late = self.freeze()
        if late > 0:
            late = self.freeze()
        self.assertEqual(late, 0)
        self.assertNotIn("PANIC", self.server.log())
        self.server.must_open()
        held = dict(self.server.sql("SELECT writer, count(*) FROM t GROUP BY writer"))
        for writer, count in enumerate(self.acknowledged):  # counts of the last freeze; the table also has the rows of earlier freezes
            self.assertGreaterEqual(held.get(writer, 0), count)


class LateAnswerTest(unittest.TestCase):
    """A backend that is frozen between its last check and its answer sends the answer on waking. No guard can prevent that (docs/safety.md, "Limits")."""

    FREEZES = int(os.environ.get("LEASE_GUARD_FREEZES", "80"))

    def setUp(self):
        self.server = Server({"fsync": "on"})
        self.addCleanup(self.server.stop, mode="immediate")
        self.server.must_open()
        self.server.sql("CREATE TABLE t (freeze_number int)")
        self.observer = self.server.connect()
        self.addCleanup(self.observer.close)

    def write(self, connection, number):
        try:
            while True:
                execute(connection, "INSERT INTO t VALUES (%s)", number)
                self.acknowledged += 1
                time.sleep(0.005)  # as the client of tests/bench/failover
        except psycopg2.Error as error:
            self.assertIn(error.pgcode, (CLOSED, None))
        finally:
            connection.close()

    def freeze(self, number):
        """Gives the rows that another session saw under the lease, and the answers that came after its end. None if the frozen backend held a lock that the other needed."""
        self.server.must_open()
        connection = self.server.connect()
        pid, self.acknowledged = connection.get_backend_pid(), 0
        with ThreadPoolExecutor(2) as pool:
            writing = pool.submit(self.write, connection, number)
            time.sleep(random.uniform(0.005, 0.011))
            kill(pid, signal.SIGSTOP)
            try:
                wait_until(lambda: "\nState:\tT" in Path(f"/proc/{pid}/status").read_text(), "the backend stands still")
                counting = pool.submit(execute, self.observer, "SELECT count(*) FROM t WHERE freeze_number = %s", number)
                counted = wait([counting], timeout=1).done
            finally:
                # Not let_lease_end(): `status` reads the WAL's position, under a spinlock that the frozen backend may hold.
                deadline = self.server.must_open(hold_ms=1)
                wait_until(lambda: guard_clock_us() > deadline, "the lease is over")
                before = self.acknowledged
                kill(pid, signal.SIGCONT)
            writing.result()
        return (counting.result()[0][0], self.acknowledged - before) if counted else None

    def test_only_what_was_committed_under_the_lease_is_answered_on_waking(self):
        judged = late = 0
        for number in range(self.FREEZES):
            if found := self.freeze(number):
                self.assertLessEqual(self.acknowledged, found[0], "a write was acknowledged that was not committed when the lease ended")
                judged, late = judged + 1, late + found[1]
        self.assertGreater(judged, self.FREEZES // 2)
        print(f"{late} answers on waking in {judged} freezes")


if __name__ == "__main__":
    unittest.main()
