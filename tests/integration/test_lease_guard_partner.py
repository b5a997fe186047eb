"""A synchronous service: whatever ends PostgreSQL's own wait, no client is answered before the partner has its commit."""
import os
import select
import unittest

import psycopg2
import psycopg2.extras

from test_lease_guard_support import NO_PARTNER, RawClient, Server, execute, wait_until

INSERT = "INSERT INTO t VALUES (1)"
APPLIES = f"SELECT pg_replication_origin_session_setup('o'), pg_replication_origin_xact_setup('0/A', now());{INSERT}"


class PartnerTest(unittest.TestCase):
    order = 0

    @classmethod
    def setUpClass(cls):
        cls.primary = Server()
        cls.primary.must_open()
        cls.primary.create_functions()
        cls.primary.sql("CREATE TABLE t (i int); CREATE ROLE app LOGIN; GRANT ALL ON t TO app")
        cls.primary.sql("SELECT pg_create_physical_replication_slot('site_b', true)")
        cls.standby = Server({"primary_slot_name": "site_b", "wal_retrieve_retry_interval": "50ms"}, copy_of=cls.primary)
        cls.other = Server(copy_of=cls.primary)  # streams under the same application_name, and is no partner

    def setUp(self):
        self.set_names("")
        if not self.standby.running:
            self.standby.start()
        self.tell("site_b", 0)
        wait_until(lambda: self.renew()["confirmed"] != "0", "the partner holds everything")

    def tell(self, slot, required, step=1):
        PartnerTest.order += max(step, 0)
        return self.primary.ask(f"partner instance={self.primary.status()['instance']} order={self.order + min(step, 0)} slot={slot} required={required}")

    def renew(self):
        self.canary("postgres")
        status = self.primary.status()
        self.primary.must_open()
        return status

    def canary(self, user, statement=INSERT):
        connection = self.primary.connect(user=user, options="'-c synchronous_commit=local -c coord.canary=on'")
        try:
            execute(connection, statement)
        finally:
            connection.close()

    def set_names(self, names):
        self.primary.sql("ALTER SYSTEM SET synchronous_standby_names = %s", names)
        self.primary.reload()

    def rows(self):
        return self.primary.sql("SELECT count(*) FROM t")[0][0]

    def client(self, statement):
        client = RawClient(self.primary)
        self.addCleanup(client.close)
        client.query(statement)
        return client

    def committed(self, statement=INSERT):
        """A client whose commit has come as far as the guard."""
        before = self.rows()
        client = self.client(statement)
        wait_until(lambda: self.rows() > before, "the commit is through PostgreSQL")
        return client

    def unanswered(self, client):
        select.select([client.socket], [], [], 0.3)  # time for a wrong answer
        self.primary.sql("SELECT pg_terminate_backend(%s)", client.pid)
        self.assertNotIn(b"Z\0\0\0\5", client.read_to_end())

    def test_no_setting_of_a_session_gets_an_answer_without_the_partner(self):
        self.standby.stop()
        self.set_names("*")
        for level in "off", "local", "on":
            with self.subTest(level):
                self.unanswered(self.committed(f"SET synchronous_commit = {level}; {INSERT}"))

    def test_a_cancelled_wait_answers_nobody(self):
        self.set_names("nobody")
        self.standby.stop()
        client = self.client(INSERT)
        wait_until(lambda: self.primary.sql("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"), "PostgreSQL waits")
        self.unanswered(client)

    def test_a_second_try_that_changes_nothing_waits_for_the_first(self):
        self.standby.stop()
        once = "INSERT INTO t SELECT 2 WHERE NOT EXISTS (SELECT FROM t WHERE i = 2)"
        self.unanswered(self.committed(once))
        self.unanswered(self.client(once))

    def test_a_session_with_a_temporary_table_ends_without_the_partner(self):
        connection = self.primary.connect()
        pid = execute(connection, "CREATE TEMP TABLE own (); SELECT pg_backend_pid()")[0][0]
        self.standby.stop()
        self.set_names("nobody")
        wait_until(lambda: execute(connection, "SHOW synchronous_standby_names") == [("nobody",)], "the reload")
        self.primary.sql("CHECKPOINT")  # commits wait only once the checkpointer has read the setting, too
        connection.close()
        wait_until(lambda: not os.path.exists(f"/proc/{pid}"), "its end")

    def test_both_phases_of_a_commit_wait(self):
        self.standby.stop()
        client = self.client(f"BEGIN; {INSERT}; PREPARE TRANSACTION 'p'")
        wait_until(lambda: self.primary.sql("SELECT 1 FROM pg_prepared_xacts"), "it is prepared")
        self.unanswered(client)
        wait_until(lambda: not self.primary.sql("SELECT 1 FROM pg_stat_activity WHERE pid = %s", client.pid), "its session is gone")
        self.unanswered(self.committed("COMMIT PREPARED 'p'"))
        self.unanswered(self.client("COMMIT PREPARED 'p'"))  # "does not exist" would confirm the first try

    def test_an_unknown_prepared_transaction_is_still_an_error(self):
        self.assertEqual(self.client("COMMIT PREPARED 'none'").read_until_ready(), "EZ")

    def test_a_new_connection_confirms_nothing_before_the_next_renewal(self):
        before = self.primary.status()
        self.standby.restart()
        first, second = self.committed(), self.committed()
        wait_until(lambda: self.standby.sql("SELECT count(*) FROM t") == [(self.rows(),)], "the standby has both")
        self.assertEqual(self.primary.status()["confirmed"], "0")
        self.primary.ask(f"open instance={before['instance']} epoch=1 t0_us={before['now_us']} hold_ms=3600000")  # this renewal arrives late
        self.unanswered(first)
        self.renew()
        self.assertEqual(second.read_until_ready(), "CZ")

    def test_a_renewal_by_sql_counts_as_well(self):
        self.standby.restart()
        waiting = self.committed()
        wait_until(lambda: self.standby.sql("SELECT count(*) FROM t") == [(self.rows(),)], "the standby has it")
        status = self.primary.status()  # sees the new connection
        self.primary.sql("SELECT lease_guard.open(%s, 1, %s, 3600000)", status["instance"], int(status["now_us"]))
        self.assertEqual(waiting.read_until_ready(), "CZ")

    def false_partner(self):
        """Takes the partner's slot, and reads nothing."""
        self.standby.stop()
        wait_until(lambda: self.primary.sql("SELECT active FROM pg_replication_slots") == [(False,)], "the slot is free")
        connection = psycopg2.connect(self.primary.dsn(), connection_factory=psycopg2.extras.PhysicalReplicationConnection)
        self.addCleanup(connection.close)
        stream = connection.cursor()
        stream.start_replication(slot_name="site_b", start_lsn=self.primary.sql("SELECT pg_current_wal_flush_lsn()")[0][0])
        return stream

    def test_a_partner_confirms_no_more_than_it_was_sent(self):
        stream = self.false_partner()
        self.canary("postgres", "SELECT pg_logical_emit_message(false, 'x', repeat('x', 4 << 20))")  # more than a socket holds
        self.renew()
        end = int(self.primary.sql("SELECT pg_current_wal_flush_lsn() - '0/0'")[0][0])
        stream.send_feedback(write_lsn=end, flush_lsn=end, force=True)
        wait_until(lambda: self.renew()["confirmed"] != "0", "it counts")
        self.assertLess(int(self.primary.status()["confirmed"]), end)

    def test_a_partner_that_tells_of_more_wal_than_there_is_confirms_nothing(self):
        """So does a standby of the history that was given up for an older copy."""
        stream, far = self.false_partner(), 1 << 40
        stream.send_feedback(write_lsn=far, flush_lsn=far, force=True)
        wait_until(lambda: ("100/0",) in self.primary.sql("SELECT flush_lsn FROM pg_stat_replication"), "it has told so")
        self.assertEqual([self.renew()["confirmed"] for _ in range(3)], ["0"] * 3)
        self.unanswered(self.committed())

    def test_only_a_newer_order_lets_commits_go_on_alone(self):
        self.standby.stop()
        self.assertEqual(self.tell("site_b", 0, step=-1), "refused reason=order")
        self.assertEqual(self.tell("", 0, step=0), "ok")
        self.unanswered(self.committed())
        client = self.committed()
        self.tell("site_b", 0)
        self.assertEqual(client.read_until_ready(), "CZ")
        self.assertEqual([self.renew()["required"] for _ in range(3)], ["0"] * 3)

    def test_a_wait_ends_with_the_lease(self):
        self.standby.stop()
        client = self.committed()
        self.primary.let_lease_end()
        self.assertEqual(client.read_to_end(), b"")
        self.primary.must_open()

    def prepare_workers(self):
        self.primary.sql("SELECT pg_replication_origin_create(name) FROM unnest('{o,unused}'::text[]) name WHERE pg_replication_origin_oid(name) IS NULL")
        self.primary.run_in_worker("SELECT")  # the first call writes, so it needs the standby
        wait_until(lambda: not self.primary.sql("SELECT 1 FROM pg_stat_activity WHERE backend_type = 'test worker'"), "no worker")

    def worker_commits_until_the_lease_ends(self, statement):
        """Returns what the server has logged since."""
        self.prepare_workers()
        self.standby.stop()
        since, before = len(self.primary.log()), self.rows()
        self.primary.run_in_worker(statement)
        wait_until(lambda: self.rows() > before, "the commit is through PostgreSQL")
        self.addCleanup(self.primary.must_open)
        self.primary.must_open(hold_ms=500)  # its answer must leave before a crash
        wait_until(lambda: "was committing" in self.primary.log()[since:], "the guard's word")
        return self.primary.log()[since:]

    def test_a_worker_with_a_port_and_no_client_does_not_crash_the_server(self):
        self.assertNotIn("PANIC", self.worker_commits_until_the_lease_ends(INSERT))

    def test_nor_does_one_whose_origin_has_no_publisher(self):
        self.assertNotIn("PANIC", self.worker_commits_until_the_lease_ends(f"SELECT pg_replication_origin_session_setup('unused'); {INSERT}"))

    def test_nor_does_a_subscriber_whose_commit_the_partner_has(self):
        self.prepare_workers()
        self.set_names("nobody")
        wait_until(lambda: self.primary.sql("SHOW synchronous_standby_names") == [("nobody",)], "the reload")
        self.primary.sql("CHECKPOINT")  # commits wait only once the checkpointer has read the setting, too
        since = len(self.primary.log())
        self.primary.run_in_worker(APPLIES)
        wait_until(lambda: self.primary.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'"), "the commit waits")
        end = self.primary.sql("SELECT pg_current_wal_flush_lsn()")[0][0]
        wait_until(lambda: self.primary.sql("SELECT bool_and(flush_lsn >= %s) FROM pg_stat_replication", end)[0][0], "the partner has it")
        self.primary.let_lease_end()
        self.addCleanup(self.primary.must_open)
        self.set_names("")
        wait_until(lambda: "was committing" in self.primary.log()[since:], "the guard's word")
        self.assertIn("the lease ended while a transaction was committing", self.primary.log()[since:])

    def test_an_extensions_subscriber_confirms_nothing_that_the_partner_lacks(self):
        logged = self.worker_commits_until_the_lease_ends(APPLIES)
        self.assertIn("its publisher gets no confirmation", logged)
        self.primary.wait_out_crash()
        since = len(self.primary.log())
        self.primary.run_in_worker("SELECT pg_replication_origin_session_setup('o')")  # it would now confirm where it has been
        wait_until(lambda: "test worker LG001" in self.primary.log()[since:], "the worker is refused")

    def test_a_cancel_of_that_subscriber_crashes_nothing(self):
        self.prepare_workers()
        self.standby.stop()
        since, before = len(self.primary.log()), self.rows()
        self.primary.run_in_worker(APPLIES)
        wait_until(lambda: self.rows() > before, "the commit is through PostgreSQL")
        self.assertEqual(self.primary.sql("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE backend_type = 'test worker'"), [(True,)])
        self.standby.start()
        wait_until(lambda: self.renew() and not self.primary.sql("SELECT 1 FROM pg_stat_activity WHERE backend_type = 'test worker'"), "the worker ends")
        self.assertNotIn("was committing", self.primary.log()[since:])

    def test_without_a_partner_writes_are_refused_but_for_the_canary(self):
        self.tell("", 1)
        self.canary("postgres")
        for write, code in (lambda: self.canary("app"), "42501"), (lambda: self.primary.sql(INSERT), NO_PARTNER):
            with self.assertRaises(psycopg2.Error) as refusal:
                write()
            self.assertEqual(refusal.exception.pgcode, code)


if __name__ == "__main__":
    unittest.main()
