"""What clients are told: a closed server reports itself read-only, and one whose epoch was closed sends them away."""
import signal
import subprocess
import unittest
from pathlib import Path

import psycopg2

from test_lease_guard_support import RawClient, Server, execute, wait_until

SHOWN = ("in_hot_standby", "default_transaction_read_only", "transaction_read_only")


class ClientsTest(unittest.TestCase):
    def server(self, *arguments, **keywords):
        server = Server(*arguments, **keywords)
        self.addCleanup(server.stop, mode="immediate")
        return server

    def primary(self, **keywords):
        """Open under epoch 1, with an ordinary role."""
        server = self.server(**keywords)
        server.must_open()
        server.sql("CREATE ROLE app LOGIN")
        return server

    def session(self, server, **connect):
        connection = server.connect(**connect)
        self.addCleanup(connection.close)
        return connection

    def shown(self, server):
        """What a new session reads. Its login must tell the same of in_hot_standby, and nothing that a pooler would go on to set."""
        connection = self.session(server)
        told = [connection.info.parameter_status(name) for name in SHOWN[:2]]
        shown = [row[0] for name in SHOWN for row in execute(connection, f"SHOW {name}")]
        self.assertEqual(told, [shown[0], "off"])
        return shown

    def is_alive(self, connection):
        try:
            execute(connection, "SELECT 1")
            return True
        except psycopg2.OperationalError:
            return False

    def assert_turned_away(self, server):
        with self.assertRaises(psycopg2.OperationalError) as caught:
            server.connect(user="app")
        self.assertIn("no longer the primary of its service", str(caught.exception))

    def test_a_closed_server_reports_read_only_and_an_open_one_does_not(self):
        server = self.server()
        self.assertEqual(self.shown(server), ["on", "on", "on"])
        server.must_open()
        self.assertEqual(self.shown(server), ["off", "off", "off"])
        server.let_lease_end()
        self.assertEqual(self.shown(server), ["on", "on", "on"])
        server.must_open()
        self.assertEqual(self.shown(server), ["off", "off", "off"])
        connection = self.session(server)
        execute(connection, "SET default_transaction_read_only = on")  # PostgreSQL's own reasons count as before
        self.assertEqual(execute(connection, "SHOW transaction_read_only"), [("on",)])

    def test_a_standby_reports_what_postgresql_reports_and_keeps_its_clients(self):
        primary = self.primary()
        standby = self.server(copy_of=primary)
        self.assertEqual(self.shown(standby), ["on", "off", "on"])
        reader = self.session(standby, user="app")
        self.assertEqual(standby.ask("close epoch=7"), "ok")
        self.assertTrue(self.is_alive(reader))
        self.assertTrue(self.is_alive(self.session(standby, user="app")))

    def test_a_lease_that_is_late_costs_no_session(self):
        server = self.primary()
        client = self.session(server, user="app")
        server.let_lease_end()
        self.assertTrue(self.is_alive(client))
        self.assertTrue(self.is_alive(self.session(server, user="app")))

    def test_a_closed_epoch_sends_the_clients_away_and_a_later_one_takes_them_back(self):
        server = self.primary()
        standby = self.server(copy_of=server)
        idle = self.session(server, user="app")
        busy = self.session(server, user="app")
        execute(busy, "BEGIN")
        administrator = self.session(server)
        self.assertEqual(server.ask("close epoch=1"), "ok")
        wait_until(lambda: execute(administrator, "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'") == [(0,)],
                   "the sessions end")
        self.assertFalse(self.is_alive(idle))
        self.assertFalse(self.is_alive(busy))
        self.assert_turned_away(server)
        self.assertTrue(self.is_alive(self.session(server)))
        self.assertIsNotNone(standby.sql("SELECT pid FROM pg_stat_wal_receiver WHERE status = 'streaming'"))
        server.must_open(epoch=2)
        self.assertTrue(self.is_alive(self.session(server, user="app")))
        server.let_lease_end()
        self.assertTrue(self.is_alive(self.session(server, user="app")))

    def test_a_process_that_has_the_pid_of_an_ended_session_is_spared(self):
        server = self.primary()
        administrator, client = self.session(server), self.session(server, user="app")
        pid = client.info.backend_pid
        client.close()
        wait_until(lambda: not Path(f"/proc/{pid}").exists(), "the session ends")
        owner = Path(f"/proc/{administrator.info.backend_pid}").stat().st_uid
        for _ in range(20):  # somebody else may fork in between
            try:
                Path("/proc/sys/kernel/ns_last_pid").write_text(str(pid - 1), encoding="ascii")
            except OSError as error:
                self.skipTest(f"it cannot choose a pid: {error}")
            other = subprocess.Popen(["sleep", "60"], user=owner)
            if other.pid == pid:
                break
            other.kill()
            other.wait()
        self.assertEqual(other.pid, pid)
        self.assertEqual(server.ask("close epoch=1"), "ok")
        self.assert_turned_away(server)
        other.kill()
        self.assertEqual(other.wait(), -signal.SIGKILL)

    def test_who_may_stay_is_a_setting(self):
        server = self.primary(settings={"lease_guard.admin_roles": "'postgres, \"app\"'"})
        client = self.session(server, user="app")
        self.assertEqual(server.ask("close epoch=1"), "ok")
        self.assertTrue(self.is_alive(client))
        server.configure({"lease_guard.admin_roles": "'postgres'"})
        server.reload()
        wait_until(lambda: server.sql("SHOW lease_guard.admin_roles") == [("postgres",)], "the setting is read")
        self.assert_turned_away(server)

    def test_a_host_list_leads_to_the_open_server(self):
        old, new = self.primary(), self.primary()

        def lands_at_new(attributes):
            connection = self.session(old, host=f"{old.directory},{new.directory}", port="5432,5432", user="app",
                                      target_session_attrs=attributes)
            return connection.info.host == new.directory

        old.let_lease_end()
        self.assertTrue(lands_at_new("read-write"))
        self.assertTrue(lands_at_new("primary"))
        self.assertFalse(lands_at_new("any"))
        self.assertEqual(old.ask("close epoch=1"), "ok")
        self.assertTrue(lands_at_new("any"))

    def test_a_commit_that_waits_for_a_standby_is_not_acknowledged_by_the_end_of_its_session(self):
        server = self.primary()
        server.sql("CREATE TABLE t (i int); GRANT INSERT ON t TO app")
        server.hold_commits()
        client = RawClient(server, user="app")
        self.addCleanup(client.close)
        client.query("INSERT INTO t VALUES (1)")
        wait_until(lambda: server.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'"), "the commit waits")
        self.assertEqual(server.ask("close epoch=1"), "ok")
        self.assertNotIn(b"INSERT 0 1", client.read_to_end())


if __name__ == "__main__":
    unittest.main()
