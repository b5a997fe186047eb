"""What a server reports about the WAL that it holds. The coordinators let no server lead that lacks acknowledged writes."""
import contextlib
import os
import shutil
import subprocess
import threading
import time
import unittest

import psycopg2

from test_lease_guard_support import SEGMENT_BYTES, Server, wait_until

PAGE = 8192  # of WAL


def lsn(text):
    high, low = text.split("/")
    return int(high, 16) << 32 | int(low, 16)


class HoldingTest(unittest.TestCase):
    def server(self, **arguments):
        server = Server(**arguments)
        self.addCleanup(server.stop, "immediate")
        return server

    @staticmethod
    def holds(server):
        return int(server.status()["lsn"])

    def test_it_names_its_database(self):
        server = self.server()
        status = server.status()
        self.assertEqual(int(status["system"]), server.sql("SELECT system_identifier FROM pg_control_system()")[0][0])
        self.assertEqual((status["timeline"], status["obstacle"]), ("1", "none"))

    def test_until_a_commit_may_pass_no_vacuum_moves_its_end(self):
        server = self.server()
        before = self.holds(server)
        self.assertGreater(before, 0)
        for _ in range(3):
            server.sql("VACUUM FREEZE")
            server.sql("CHECKPOINT")
            self.assertEqual(self.holds(server), before)
        server.must_open()
        server.sql("CREATE TABLE t AS SELECT generate_series(1, 1000)")
        wait_until(lambda: self.holds(server) > before, "the end moves with the writes")

    def test_nor_does_a_restart(self):
        """A server that archives skips to the next segment at each shutdown."""
        server = self.server(settings={"archive_mode": "on", "archive_command": "true"})
        for epoch, mode in enumerate(("fast", "immediate"), 1):
            before = self.holds(server)
            for _ in range(2):
                self.write_while_closed(server)
                server.stop(mode)
                server.start()
                self.assertEqual(self.holds(server), before)
                self.assertLessEqual(int(server.status()["replayed_lsn"]), before)
            server.must_open(epoch)
            server.sql(f"CREATE TABLE t{epoch} ()")
            end = lsn(server.sql("SELECT pg_current_wal_flush_lsn()")[0][0])
            server.stop("immediate")
            server.start()
            self.assertGreaterEqual(self.holds(server), end)

    @staticmethod
    def write_while_closed(server):
        wait_until(lambda: os.path.getsize(os.path.join(server.data, "lease_guard.held")), "it has noted what it holds")
        server.sql("VACUUM FREEZE")
        server.sql("CHECKPOINT")

    def test_sql_shows_what_it_held_until_the_first_lease(self):
        server = self.server()
        self.write_while_closed(server)
        self.assertEqual(server.sql("SHOW lease_guard.held"), [(str(self.holds(server)),)])
        server.must_open()
        self.assertEqual(server.sql("SHOW lease_guard.held"), [("",)])

    def test_a_position_that_cannot_be_read_is_not_replaced(self):
        server = self.server()
        before, held = self.holds(server), os.path.join(server.data, "lease_guard.held")
        self.write_while_closed(server)
        server.stop()
        os.chmod(held, 0o200)
        with self.assertRaisesRegex(AssertionError, "could not start server"):
            server.start()
        self.assertIn('cannot read "lease_guard.held"', server.log())
        os.chmod(held, 0o600)
        server.start()
        self.assertEqual(self.holds(server), before)

    def test_nor_does_a_start_as_a_standby(self):
        server = self.server()
        before = self.holds(server)
        self.write_while_closed(server)
        server.stop("immediate")
        os.utime(os.path.join(server.data, "standby.signal"))
        server.start()
        self.assertEqual(self.holds(server), before)
        with self.assertRaisesRegex(psycopg2.OperationalError, "so nobody may follow it"):
            psycopg2.connect(server.dsn(replication="true"))

    def test_under_a_lease_only_commits_move_its_end(self):
        """The coordinators take a position that moves for writes that a standby must not miss."""
        server = self.server()
        before = self.holds(server)
        server.must_open()
        for table in ("t1", "t2"):
            for _ in range(3):
                server.sql("VACUUM (FREEZE, TRUNCATE false)")  # a client that shortens a table commits
                server.sql("CHECKPOINT")
                self.assertEqual(self.holds(server), before)
            begun = lsn(server.sql("SELECT pg_current_wal_insert_lsn()")[0][0])
            server.sql(f"CREATE TABLE {table} AS SELECT generate_series(1, 1000)")
            wait_until(lambda begun=begun: self.holds(server) > begun, "the end moves with the commit")
            before = self.holds(server)

    def test_the_first_answer_after_a_silence_is_not_from_before_it(self):
        server = self.server()
        server.must_open()
        begun = lsn(server.sql("SELECT pg_current_wal_insert_lsn()")[0][0])
        server.sql("CREATE TABLE t ()")
        time.sleep(5)  # the worker looks each second; any question would make it look, too
        self.assertGreater(self.holds(server), begun)

    def test_a_restored_server_archives_its_timeline_only_under_a_lease(self):
        server = self.server(settings={"archive_mode": "on", "archive_command": "'test ! -e lease_guard.held'", "restore_command": "false"})
        server.must_open()
        server.stop("immediate")
        os.rename(os.path.join(server.data, "standby.signal"), os.path.join(server.data, "recovery.signal"))
        server.start()
        wait_until(lambda: server.sql("SELECT last_failed_wal FROM pg_stat_archiver") == [("00000002.history",)], "the archiver is held back")
        server.must_open(2)
        wait_until(lambda: server.sql("SELECT archived_count FROM pg_stat_archiver")[0][0], "it goes on")

    def test_a_standby_counts_all_once_it_streams(self):
        primary = self.server()
        primary.must_open()
        standby = self.server(copy_of=primary)
        held = os.path.join(standby.data, "lease_guard.held")
        with open(held, "w", encoding="ascii") as file:
            file.write("8\n")
        standby.restart()
        wait_until(lambda: self.holds(standby) > 8, "its own position")
        self.assertFalse(os.path.exists(held))

    @staticmethod
    def write_to_the_border_of_a_page(server):
        """Writes until the last WAL record ends exactly at a page border, so the next record would begin after the next page's header."""
        def emit(length):
            server.sql("SELECT pg_logical_emit_message(false, '', repeat('x', %s))", length)
            return lsn(server.sql("SELECT pg_current_wal_insert_lsn()")[0][0])

        end, overhead = emit(0), 0
        while end % PAGE not in (24, 40):
            left = PAGE - end % PAGE
            length = left - overhead if overhead and left > 1024 else 400
            end, before = emit(length), end
            if length == 400 and end // PAGE == before // PAGE:
                overhead = end - before - length

    def test_after_a_crash_it_holds_all_that_it_had_said(self):
        server = self.server(settings={"fsync": "on", "autovacuum": "off"})
        for epoch in (1, 2, 3):
            server.must_open(epoch)
            self.write_to_the_border_of_a_page(server)
            end = lsn(server.sql("SELECT pg_current_wal_insert_lsn()")[0][0]) // PAGE * PAGE
            said = wait_until(lambda end=end: max(0, self.holds(server) - end + 1), "its end is flushed and told") + end - 1
            server.stop("immediate")
            server.start()
            self.assertGreaterEqual(self.holds(server), said)

    def test_nobody_follows_it_before_its_first_lease(self):
        """A standby that follows an older copy of its primary writes that copy's WAL over its own, and ends when it is promoted."""
        primary = self.server()
        with self.assertRaisesRegex(psycopg2.OperationalError, "so nobody may follow it"):
            psycopg2.connect(primary.dsn(replication="true"))
        opening = threading.Timer(0.5, primary.must_open)
        opening.start()
        psycopg2.connect(primary.dsn(replication="true")).close()  # the connection waits for the lease, so the standby need not retry
        opening.join()
        standby = self.server(copy_of=primary)
        primary.let_lease_end()
        end = lsn(primary.sql("SELECT pg_current_wal_lsn()")[0][0])
        wait_until(lambda: self.holds(standby) >= end, "the rest arrives after the lease has ended")

    def test_after_an_orderly_stop_too(self):
        server = self.server()
        server.must_open()
        server.sql("CREATE TABLE t AS SELECT generate_series(1, 1000)")
        end = lsn(server.sql("SELECT pg_current_wal_lsn()")[0][0])
        wait_until(lambda: self.holds(server) >= end, "all of it is told")
        said = self.holds(server)
        server.restart()
        self.assertGreaterEqual(self.holds(server), said)

    def test_a_standby_tells_what_it_has_replayed_and_what_would_break_its_promotion(self):
        primary = self.server()
        primary.must_open()
        standby = self.server(copy_of=primary)
        primary.sql("CREATE TABLE t AS SELECT generate_series(1, 1000)")
        end = lsn(primary.sql("SELECT pg_current_wal_lsn()")[0][0])
        wait_until(lambda: self.holds(standby) >= end, "it is replayed")
        self.assertEqual(standby.status()["obstacle"], "none")
        for name in ("postgresql.auto.conf", "pg_wal", "global/pg_control"):  # to end the receiver, to begin a timeline, and to record it
            for mode, obstacle in ((0o500, "read_only"), (0o700, "none")):
                os.chmod(os.path.join(standby.data, name), mode)
                wait_until(lambda: standby.status()["obstacle"] == obstacle, f"obstacle {obstacle}")
        standby.sql("SELECT pg_wal_replay_pause()")
        wait_until(lambda: standby.status()["obstacle"] == "replay_paused", "the pause is told")
        for setting, value, obstacle in (("recovery_target_xid", "'4000000000'", "recovery_target"), ("hot_standby", "off", "hot_standby")):
            standby.stop()
            standby.configure({setting: value})
            os.truncate(standby.log_path, 0)
            if setting == "hot_standby":
                standby.configure({"recovery_target_xid": "''"})
            standby.start()
            self.assertEqual(standby.status()["obstacle"], obstacle)

    @unittest.skipUnless(os.geteuid() == 0, "it mounts a file system")
    def test_a_standby_without_room_for_a_segment_says_so_and_cannot_be_promoted(self):
        primary = self.server()
        primary.must_open()
        standby = Server(copy_of=primary, start=False)
        wal, aside = os.path.join(standby.data, "pg_wal"), os.path.join(standby.directory, "wal")
        shutil.copytree(wal, aside)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=100m", "wal", wal], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", wal], check=True)
        shutil.copytree(aside, wal, dirs_exist_ok=True)
        subprocess.run(["chown", "-R", "--reference", standby.data, wal], check=True)
        standby.start()
        wait_until(lambda: self.holds(standby) >= lsn(primary.sql("SELECT pg_current_wal_lsn()")[0][0]), "it streams")
        self.assertEqual(standby.status()["obstacle"], "none")
        inodes = os.statvfs(wal)
        for count, obstacle in ((inodes.f_files - inodes.f_ffree, "disk_full"), (inodes.f_files, "none")):
            subprocess.run(["mount", "-o", f"remount,nr_inodes={count}", wal], check=True)
            self.assertEqual(standby.status()["obstacle"], obstacle)
        with open(os.path.join(wal, "ballast"), "wb") as ballast:
            os.posix_fallocate(ballast.fileno(), 0, shutil.disk_usage(wal).free - SEGMENT_BYTES * 15 // 16)
        self.assertEqual(standby.status()["obstacle"], "disk_full")
        with contextlib.suppress(psycopg2.OperationalError):  # the server may end before it answers
            standby.sql("SELECT pg_promote(false)")
        wait_until(lambda: "No space left on device" in standby.log() and "database system is shut down" in standby.log(), "the promotion fails")
        standby.running = False


if __name__ == "__main__":
    unittest.main()
