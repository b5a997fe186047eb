"""A copy made for a drill never acts as one of the service's servers, no matter who starts it, where it lies, or what its guard is asked."""
import os
import shutil
import signal
import unittest

import psycopg2
from test_lease_guard_support import CLOSED, PATIENCE_S, Server, execute, fields, kill, run, run_as_account, wait_until

MARK = "coord.clone"


class CloneTest(unittest.TestCase):
    def server(self, **arguments):
        server = Server(**arguments)
        self.addCleanup(server.stop, "immediate")
        return server

    def primary(self):
        server = self.server()
        server.must_open()
        server.sql("CREATE TABLE words AS SELECT 'first' AS word")
        return server

    def clone(self, start=True):
        clone = self.server(copy_of=self.primary(), start=False)
        clone.configure({"primary_conninfo": "''"})
        with open(os.path.join(clone.data, "postgresql.auto.conf"), "w", encoding="utf-8"):
            pass  # no primary_conninfo
        self.mark(clone)
        if start:
            clone.start()
        return clone

    @staticmethod
    def mark(server):
        path = os.path.join(server.data, MARK)
        with open(path, "w", encoding="utf-8"):
            pass
        server.own(path)

    @staticmethod
    def start_for_drill(server):
        run("pg_ctl", "-D", server.data, "-l", server.log_path, "-w", "-t", str(PATIENCE_S), "-o", "-c lease_guard.drill=on", "start")
        server.running = True

    def assert_closed(self, server):
        """Checks that the clone's guard refuses to open, for any epoch and for a bypass too."""
        now = fields(server.ask("now"))
        self.assertEqual(server.open(epoch=1), "refused reason=clone")
        self.assertEqual(server.open(epoch=2**63), "refused reason=clone")
        self.assertEqual(server.ask(f"bypass on instance={now['instance']} epoch=9"), "refused reason=clone")
        status = server.status()
        self.assertEqual((status["state"], status["obstacle"]), ("closed", "clone"))
        if status["in_recovery"] == "0":
            with self.assertRaisesRegex(psycopg2.Error, "made for a drill") as refused:
                server.sql("INSERT INTO words VALUES ('lost')")
            self.assertEqual(refused.exception.pgcode, CLOSED)

    def test_no_lease_opens_it_in_recovery_or_after_it(self):
        clone = self.clone()
        self.assert_closed(clone)
        clone.sql("SELECT pg_promote()")
        self.assert_closed(clone)
        clone.stop("immediate")
        clone.start()
        self.assert_closed(clone)

    def test_the_drill_writes_in_the_life_that_it_started_and_nobody_after_it(self):
        clone = self.clone(start=False)
        self.start_for_drill(clone)
        clone.sql("SELECT pg_promote()")
        clone.sql("INSERT INTO words VALUES ('drill')")
        self.assertEqual((clone.status()["sealed"], clone.status()["obstacle"]), ("1", "clone"))
        self.assertEqual(clone.open(), "refused reason=clone")
        for order in ("bypass off", "close epoch=1"):  # a caller that is told "ok" may rely on it
            self.assertEqual(clone.ask(order), "ok")
            self.assert_closed(clone)
            clone.stop("immediate")
            self.start_for_drill(clone)
            clone.sql("INSERT INTO words VALUES ('drill')")
        clone.stop()
        clone.start()
        self.assert_closed(clone)

    def test_a_crash_of_one_process_leaves_a_clone(self):
        clone = self.clone()
        clone.sql("SELECT pg_promote()")
        # If a backend dies while the startup process ends, PostgreSQL may go on without a crash recovery.
        wait_until(lambda: "ready to accept connections" in clone.log(), "the postmaster knows of the promotion")
        connection = clone.connect()
        kill(execute(connection, "SELECT pg_backend_pid()")[0][0], signal.SIGKILL)
        clone.wait_out_crash()
        self.assert_closed(clone)

    def test_put_in_the_place_of_the_real_directory_it_is_still_a_clone(self):
        clone = self.clone(start=False)
        self.start_for_drill(clone)
        clone.sql("SELECT pg_promote()")
        clone.sql("INSERT INTO words VALUES ('drill')")
        clone.stop()
        real = self.primary()
        real.stop()
        shutil.move(real.data, f"{real.data}.old")
        run_as_account("cp", "-a", clone.data, real.data)
        for name in ("postgresql.conf", "postgresql.auto.conf"):
            run_as_account("cp", "-a", os.path.join(f"{real.data}.old", name), real.data)
        real.start()
        self.assert_closed(real)
        with open(os.path.join(real.data, "lease_guard.break_glass"), "w", encoding="utf-8") as f:
            f.write(f"{real.data}\n{os.uname().nodename}\n")
        real.own(f.name)
        real.restart()
        self.assertNotIn("GLASS BROKEN", real.log())
        self.assert_closed(real)
        real.stop()
        real.configure({"shared_preload_libraries": "''"})  # nobody asks a guard there
        real.start()
        self.assertEqual(real.sql("SELECT pg_is_in_recovery()"), [(True,)])

    def test_nobody_may_follow_it(self):
        clone = self.clone(start=False)
        self.start_for_drill(clone)
        with self.assertRaisesRegex(psycopg2.Error, "nobody may follow it"):  # a follower would stay through the promotion
            psycopg2.connect(clone.dsn(), replication="true")
        clone.sql("SELECT pg_promote()")
        clone.sql("INSERT INTO words VALUES ('drill')")
        with self.assertRaisesRegex(AssertionError, "nobody may follow it"):
            run("pg_basebackup", "-D", f"{clone.data}.copy", "-d", clone.dsn(), "--no-sync")

    def test_only_the_command_line_opens_and_only_a_clone(self):
        server = self.server(start=False)
        self.start_for_drill(server)
        self.assertEqual(server.status()["state"], "closed")
        server.stop()
        clone = self.clone(start=False)
        clone.configure({"lease_guard.drill": "on"})
        clone.start()
        self.assertIn("given on the command line", clone.log())
        clone.sql("SELECT pg_promote()")
        self.assert_closed(clone)


if __name__ == "__main__":
    unittest.main()
