"""Somebody takes lease_guard out of the settings and starts the server: it must take no writes. The seal must not hinder a server with the library, a paused service or a copy."""
import os
import shutil
import signal
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import psycopg2
from test_lease_guard_support import Server, execute, kill, run, run_as_account, wait_until

SEAL = "standby.signal"


class SealTest(unittest.TestCase):
    def server(self, **arguments):
        server = Server(**arguments)
        self.addCleanup(server.stop, "immediate")
        return server

    def primary(self):
        server = self.server()
        server.must_open()
        server.sql("CREATE TABLE words AS SELECT 'first' AS word")
        return server

    def assert_standby(self, server):
        self.assertEqual(server.sql("SELECT pg_is_in_recovery(), word FROM words")[0], (True, "first"))
        with self.assertRaises(psycopg2.errors.ReadOnlySqlTransaction):
            server.sql("INSERT INTO words VALUES ('lost')")

    def test_without_the_library_it_takes_no_writes(self):
        for mode in ("fast", "immediate"):
            server = self.primary()
            server.stop(mode)
            server.configure({"shared_preload_libraries": "''"})
            server.start()
            self.assert_standby(server)
            server.stop()
            server.configure({"shared_preload_libraries": f"'{server.library}'"})
            server.start()  # it may have followed somebody
            self.assert_standby(server)
            self.assertIn("was started without lease_guard", server.log())
            server.sql("SELECT pg_promote()")
            server.must_open()
            server.sql("INSERT INTO words VALUES ('second')")

    def test_with_the_library_it_is_the_primary_that_it_was(self):
        server = self.primary()
        for mode in ("fast", "immediate"):
            server.stop(mode)
            server.start()
            server.must_open()
            server.sql("INSERT INTO words VALUES ('second')")
            self.assertEqual((server.status()["timeline"], server.status()["sealed"]), ("1", "1"))

    def test_a_primary_that_is_stopped_during_crash_recovery_is_still_the_primary(self):
        server = self.primary()
        for _ in range(5):  # the recovery may be quicker than the stop
            server.must_open()
            server.sql("INSERT INTO words SELECT 'more' FROM generate_series(1, 500000)")
            server.stop("immediate")
            known = len(server.log())
            run("pg_ctl", "-D", server.data, "-l", server.log_path, "-W", "start")
            wait_until(lambda: "redo starts" in server.log()[known:], "crash recovery")
            server.running = True
            server.stop()
            in_time = "shut down in recovery" in run("pg_controldata", server.data, environment={"LC_ALL": "C"}).stdout
            server.start()
            if in_time:
                break
        self.assertEqual((in_time, server.sql("SELECT pg_is_in_recovery()")), (True, [(False,)]))

    def test_the_seal_comes_back_although_nobody_asks_the_guard(self):
        """coordd is not running: after a single-user server, a start that failed, a short life, and while the server runs."""
        server = self.primary()
        seal = os.path.join(server.data, SEAL)
        server.stop("immediate")
        for name, life in (("single", lambda: run("postgres", "--single", "-D", server.data, "postgres")),
                           ("failed", lambda: run("postgres", "-D", server.data, "-k", "/nowhere", check=False)),
                           ("short", lambda: (server.start(), server.stop("immediate")))):
            life()
            self.assertTrue(os.path.exists(seal), name)
        server.start()
        wait_until(lambda: os.path.exists(seal), "the seal of a server that runs")
        self.assertEqual(server.sql("SELECT pg_is_in_recovery()"), [(False,)])

    def test_the_seal_comes_back_although_the_guard_cannot_listen(self):
        """The socket's folder in /run is missing after a reboot."""
        server = self.primary()
        server.stop()
        run("pg_ctl", "-D", server.data, "-l", server.log_path, "-o", "-c lease_guard.socket=/nowhere/guard", "start")
        server.running = True
        wait_until(lambda: os.path.exists(os.path.join(server.data, SEAL)), "the seal")

    def test_a_promoted_standby_is_sealed_although_nobody_asks_the_guard(self):
        """Its coordd has died during the promotion. The lease counts as enforced, so another site may be promoted."""
        primary = self.primary()
        runs, ends = self.server(copy_of=primary), self.server(copy_of=primary)
        runs.sql("SELECT pg_promote()")
        wait_until(lambda: os.path.exists(os.path.join(runs.data, SEAL)), "the seal")
        worker = ends.worker_pid()
        os.kill(worker, signal.SIGSTOP)  # the server ends before the worker's next look
        ends.sql("SELECT pg_promote()")
        os.kill(ends.postmaster_pid(), signal.SIGQUIT)
        kill(worker)
        wait_until(lambda: not os.path.exists(os.path.join(ends.data, "postmaster.pid")), "its end")
        ends.configure({"shared_preload_libraries": "''"})
        ends.start()
        self.assert_standby(ends)

    def test_a_promotion_that_a_power_cut_ends_leaves_no_primary_on_the_old_timeline(self):
        standby = self.server(copy_of=self.primary(), settings={"restore_command": "'[ -e standby.signal ] || { touch caught; sleep 2; }; false'"})
        worker = standby.worker_pid()
        os.kill(worker, signal.SIGSTOP)  # it would write a seal
        standby.sql("SELECT pg_promote(false)")
        wait_until(lambda: os.path.exists(os.path.join(standby.data, "caught")), "the moment after standby.signal is removed")
        os.kill(standby.postmaster_pid(), signal.SIGQUIT)
        kill(worker)
        wait_until(lambda: not os.path.exists(os.path.join(standby.data, "postmaster.pid")), "its end")
        os.unlink(os.path.join(standby.data, SEAL))  # after a power cut nobody has put it back
        standby.configure({"restore_command": "''"})
        standby.start()
        self.assert_standby(standby)
        standby.sql("SELECT pg_promote()")
        self.assertEqual(standby.status()["timeline"], "2")

    def test_no_commit_passes_before_it_is_sealed(self):
        standby = self.server(copy_of=self.primary())
        standby.must_open(epoch=2)
        os.mkdir(os.path.join(standby.data, "lease_guard.seal"))  # in the way of the file that becomes the seal
        standby.sql("SELECT pg_promote()")
        with self.assertRaisesRegex(psycopg2.errors.IoError, "cannot be sealed"):  # probes count LG001 as a sign of life
            standby.sql("INSERT INTO words VALUES ('second')")
        self.assertIn('cannot write "lease_guard.seal"', standby.log())
        os.rmdir(os.path.join(standby.data, "lease_guard.seal"))
        standby.sql("INSERT INTO words VALUES ('second')")  # nobody has asked the guard anything since
        self.assertTrue(os.path.exists(os.path.join(standby.data, SEAL)))

    def test_a_data_directory_that_turns_read_only_ends_its_writes(self):
        server = self.primary()
        self.addCleanup(os.chmod, server.data, 0o700)
        os.chmod(server.data, 0o500)
        server.must_open()
        server.status()  # the guard has looked at the seal once it answers the next request
        with self.assertRaises(psycopg2.errors.IoError):
            server.sql("INSERT INTO words VALUES ('second')")
        os.chmod(server.data, 0o700)
        server.sql("INSERT INTO words VALUES ('second')")

    def test_a_standby_with_a_lease_does_not_blame_its_disk(self):
        standby = self.server(copy_of=self.primary())
        standby.must_open(epoch=2)
        with self.assertRaisesRegex(psycopg2.Error, "still a standby"):
            standby.sql("CREATE DATABASE early")

    def test_its_standby_may_fetch_the_rest_from_a_server_that_cannot_be_sealed(self):
        server = self.primary()
        standby = self.server(copy_of=server, start=False)
        server.sql("INSERT INTO words VALUES ('second')")
        server.stop("immediate")
        os.mkdir(os.path.join(server.data, "lease_guard.seal"))
        server.start()
        server.must_open()
        standby.configure({"unix_socket_directories": f"'{standby.directory}'"})
        standby.start()
        wait_until(lambda: standby.sql("SELECT count(*) FROM words") == [(2,)], "the standby has the last write")
        self.assertEqual(server.status()["sealed"], "0")

    @unittest.skipUnless(os.geteuid() == 0, "it mounts a file system")
    def test_on_a_full_disk_it_takes_no_writes_and_is_sealed_when_its_epoch_or_it_ends(self):
        server = self.server(start=False)
        seal, aside = os.path.join(server.data, SEAL), f"{server.data}-aside"
        subprocess.run(["bash", "-ec", 'mv "$0" "$1"; mkdir "$0"; mount -t tmpfs -o size=100m data "$0"; cp -aT "$1" "$0"', server.data, aside], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", server.data], check=True)
        self.addCleanup(server.stop, "immediate")
        ballast = os.path.join(server.data, "ballast")
        for end in (lambda: server.ask("close epoch=1"), lambda: server.stop("immediate")):
            server.start()
            server.must_open()
            connection = server.connect()
            with open(ballast, "wb") as file:
                os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(server.data).free)
            os.link(seal, f"{ballast}.seal")  # its block stays in use
            os.unlink(seal)
            self.assertEqual((server.status()["sealed"], server.status()["sealed"]), ("0", "0"))  # it tries again after each request
            with self.assertRaisesRegex(psycopg2.errors.IoError, "cannot be sealed"):
                execute(connection, "SELECT txid_current()")
            end()
            self.assertEqual(os.stat(seal).st_mtime, os.stat(f"{ballast}.seal").st_mtime)
            os.unlink(ballast)
            os.unlink(f"{ballast}.seal")
            server.stop("immediate")

    def test_a_crash_of_one_process_leaves_a_primary(self):
        server = self.primary()
        connection = server.connect()
        kill(execute(connection, "SELECT pg_backend_pid()")[0][0], signal.SIGKILL)
        server.wait_out_crash()
        server.must_open()
        server.sql("INSERT INTO words VALUES ('second')")
        self.assertEqual(server.status()["sealed"], "1")

    def test_a_server_that_does_not_enforce_is_free(self):
        server = self.primary()
        server.ask(f"bypass on instance={server.status()['instance']} epoch=1")
        self.assertEqual(server.status()["sealed"], "0")
        server.ask("bypass off")
        self.assertEqual(server.status()["sealed"], "1")
        server.ask(f"bypass on instance={server.status()['instance']} epoch=1")
        server.stop("immediate")
        server.configure({"shared_preload_libraries": "''"})
        server.start()
        server.sql("INSERT INTO words VALUES ('second')")

    def test_commits_pass_while_the_end_of_a_pause_writes_the_seal(self):
        server = self.primary()
        connection, slow = server.connect(), os.path.join(server.data, "lease_guard.seal")
        server.ask(f"bypass on instance={server.status()['instance']} epoch=1")
        run_as_account("mkfifo", slow)  # writing the seal blocks until somebody reads this FIFO
        with ThreadPoolExecutor(2) as pool:
            pool.submit(server.ask, "bypass off")
            time.sleep(0.5)
            try:
                pool.submit(execute, connection, "INSERT INTO words VALUES ('second')").result(timeout=30)
            finally:
                self.addCleanup(os.close, os.open(slow, os.O_RDWR))

    def test_a_copy_is_a_standby_and_a_directory_that_was_moved_is_still_the_primary(self):
        server = self.primary()
        copy = self.server(copy_of=server, start=False)
        self.assertEqual(os.path.getsize(os.path.join(copy.data, SEAL)), 0)
        shutil.rmtree(copy.data)
        run_as_account(os.path.join(os.environ["PG_BINDIR"], "pg_basebackup"), "-D", copy.data, "-d", server.dsn(), "-c", "fast", "--no-sync")
        copy.configure({"unix_socket_directories": f"'{copy.directory}'"})
        copy.start()
        self.assert_standby(copy)
        server.stop()
        os.rename(server.data, f"{server.data}-old")
        run_as_account("cp", "-a", f"{server.data}-old", server.data)
        server.start()
        self.assertEqual(server.status()["in_recovery"], "0")
        server.stop()
        run_as_account("touch", os.path.join(server.data, SEAL))
        server.start()
        self.assert_standby(server)


if __name__ == "__main__":
    unittest.main()
