"""Two standbys are promoted one after the other from the same position: each needs a timeline of its own, and PostgreSQL's tools must find their way among them."""
import os
import signal
import unittest

from test_lease_guard_support import Server, root, run, wait_until


def history(directory, number):
    return os.path.join(directory, f"{number:08X}.history")


def keep(standby, *numbers, text="# reserved\n"):
    """Reserves timeline numbers, as coordd does before a promotion (fencing/data_dir.h, DATA_DIR_RESERVE)."""
    for number in numbers:
        with open(history(os.path.join(standby.data, "pg_wal"), number), "w", encoding="ascii") as file:
            file.write(text)


def rows(server):
    return [row[0] for row in server.sql("SELECT word FROM words ORDER BY word")]


def promote(server, word):
    """Opens its guard, and writes a row that no other server has. The checkpoint is what pg_rewind of PostgreSQL 15 looks at."""
    server.sql("SELECT pg_promote()")
    server.must_open(epoch=2)
    server.sql("INSERT INTO words VALUES (%s)", word)
    server.sql("CHECKPOINT")


def follow(server, primary):
    with open(os.path.join(server.data, "postgresql.auto.conf"), "a", encoding="ascii") as file:
        file.write(f"primary_conninfo = '{primary.dsn()}'\nunix_socket_directories = '{server.directory}'\n")
    with open(os.path.join(server.data, "standby.signal"), "w", encoding="ascii"):
        pass
    server.start()


class TimelinesTest(unittest.TestCase):
    def server(self, **arguments):
        server = Server(**arguments)
        self.addCleanup(server.stop, "immediate")
        return server

    def setUp(self):
        self.archive = os.path.join(root(), f"archive-{self._testMethodName[:20]}")
        os.mkdir(self.archive)
        Server.own(self.archive)
        self.primary = self.server(settings={
            "wal_keep_size": "'64MB'",  # in place of coord's slots: each copy's checkpoint would remove WAL that another server still needs
            "wal_log_hints": "on", "archive_mode": "on", "archive_command": f"'test -f {self.archive}/%f || cp %p {self.archive}/%f'"})
        self.primary.must_open()
        self.primary.sql("CREATE TABLE words AS SELECT 'both' AS word")

    def standbys(self, count):
        """Makes standbys at the same position, then stops the primary. They have the last checkpoint, at which pg_rewind begins."""
        standbys = [self.server(copy_of=self.primary) for _ in range(count)]
        self.primary.sql("CHECKPOINT")
        end = self.primary.sql("SELECT pg_current_wal_lsn()")[0][0]
        for standby in standbys:
            wait_until(lambda standby=standby: standby.sql("SELECT pg_last_wal_replay_lsn() >= %s", end)[0][0], "it has replayed everything")
        self.primary.stop("immediate")
        return standbys

    @staticmethod
    def rewind(server, source):
        return run("pg_rewind", "-D", server.data, "--source-server", source.dsn()).stdout

    def test_with_one_number_for_two_nobody_sees_that_they_have_parted(self):
        """The hole that the reserved numbers close. If this fails, PostgreSQL has closed it."""
        first, second = self.standbys(2)
        promote(first, "first")
        first.stop()
        promote(second, "second")
        self.assertEqual(second.status()["timeline"], "2")
        self.assertIn("no rewind required", self.rewind(first, second))

    def test_the_old_primary_the_lost_one_and_a_standby_follow_the_second_one(self):
        first, second, standby = self.standbys(3)
        standby.stop()
        promote(first, "first")
        first.stop()
        keep(second, 2)
        promote(second, "second")
        self.assertEqual(second.status()["timeline"], "3")
        self.assertIn("servers diverged", self.rewind(first, second))
        self.assertIn("servers diverged", self.rewind(self.primary, second))
        copy = self.server(copy_of=second)
        for server in (first, self.primary, standby):
            follow(server, second)
        second.sql("INSERT INTO words VALUES ('then')")
        for server in (first, self.primary, standby, copy):
            wait_until(lambda server=server: rows(server) == ["both", "second", "then"], "it follows")
            server.restart()
            wait_until(lambda server=server: server.status()["timeline"] == "3", "it follows again")

    def assert_restored(self, backup, timeline):
        os.rename(os.path.join(backup.data, "standby.signal"), os.path.join(backup.data, "recovery.signal"))
        backup.configure({"restore_command": f"'cp {self.archive}/%f %p'", "recovery_target_timeline": timeline, "archive_mode": "off"})
        backup.start()
        wait_until(lambda: backup.status()["in_recovery"] == "0", "it is restored")
        self.assertEqual((rows(backup), backup.status()["timeline"]), (["both", "second"], "4"))

    def test_the_archive_gives_back_what_the_second_one_wrote(self):
        backups = [self.server(copy_of=self.primary, start=False) for _ in range(2)]
        first, second = self.standbys(2)
        promote(first, "first")
        first.stop()
        keep(second, 2)
        promote(second, "second")
        second.stop()  # what it has written is in the archive
        self.assert_restored(backups[0], "latest")
        os.remove(history(self.archive, 2))  # it was never archived: "latest" would end before the gap
        self.assert_restored(backups[1], "3")

    def test_timelines_that_were_kept_for_a_promotion_that_did_not_happen_are_let_go(self):
        standby, = self.standbys(1)
        kept = [history(os.path.join(standby.data, "pg_wal"), number) for number in (2, 3)]
        for text in ("", "# reserved\n"):
            keep(standby, 2, 3, text=text)
            standby.restart()
            self.assertEqual(([os.path.exists(path) for path in kept], standby.status()["timeline"]), ([False, False], "1"))
        keep(standby, 2, 3)
        standby.sql("SELECT pg_promote()")
        self.assertEqual(standby.status()["timeline"], "4")
        standby.restart()  # the files must stay: the server's standbys ask for them
        self.assertEqual(([os.path.exists(path) for path in kept], standby.status()["timeline"]), ([True, True], "4"))

    def test_a_crash_that_lets_the_timelines_go_ends_the_promotion_too(self):
        """Otherwise the server would be promoted to a timeline that another one has."""
        standby = self.server(copy_of=self.primary)
        startup, checkpointer = (standby.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = %s", kind)[0][0]
                                 for kind in ("startup", "checkpointer"))
        keep(standby, 2)
        os.kill(startup, signal.SIGSTOP)  # as if it had much to replay
        standby.sql("SELECT pg_promote(false)")
        os.kill(checkpointer, signal.SIGKILL)  # the postmaster kills the stopped one, too, within 5 s
        wait_until(lambda: "database system is ready" in standby.log().partition("reinitializing")[2], "it is back")
        self.primary.sql("INSERT INTO words VALUES ('then')")
        wait_until(lambda: rows(standby) == ["both", "then"], "it still follows")
        self.assertNotIn("received promote request", standby.log())


if __name__ == "__main__":
    unittest.main()
