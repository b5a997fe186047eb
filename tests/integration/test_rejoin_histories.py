"""coord-rejoin at servers whose history is not what their positions and settings suggest."""
import contextlib
import glob
import os
import re
import shutil
import signal
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from test_lease_guard_support import BIN, SEGMENT_BYTES, kill, run, run_as_account, wait_until
from test_rejoin import Pair

SEAL_TIME = 946684800


def end(pidfd):
    with contextlib.suppress(ProcessLookupError):
        signal.pidfd_send_signal(pidfd, signal.SIGKILL)
    os.close(pidfd)


class HistoriesTest(Pair):
    def test_a_standby_that_a_restore_has_tied_to_its_timeline_is_found_and_follows(self):
        third = self.server(copy_of=self.old)
        third.sql("ALTER SYSTEM SET recovery_target_timeline = 'current'")
        third.stop()
        self.part()
        self.old = third
        self.assertIn("remove recovery_target_timeline", self.trial())
        self.assertIn("it is a standby; it streams on timeline 2", self.rejoin().stdout)

    def test_a_standby_that_has_parted_is_found_after_a_restart_and_never_starts_as_a_primary(self):
        third = self.server(copy_of=self.old)
        self.part(also=lambda: wait_until(lambda: third.sql("SELECT count(*) FROM orders WHERE id > 2000")[0][0] == 2, "the third server has them"))
        self.old = third
        third.sql("CHECKPOINT")
        third.stop()
        run_as_account("cp", f"{self.new.data}/pg_wal/00000002.history", f"{third.data}/pg_wal")  # as its receiver does
        signal = f"{third.data}/standby.signal"
        run_as_account("touch", f"{third.data}/recovery.signal")  # of a restore of long ago
        third.configure({"recovery_target_timeline": "current"})
        self.assertIn("remove recovery_target_timeline", self.rejoin().stdout)
        self.assertNotEqual(os.stat(signal).st_mtime, SEAL_TIME)
        self.assertFalse(os.path.exists(f"{third.data}/recovery.signal"))
        third.configure({"recovery_target_timeline": "latest"})
        failing = '[ "$4" = --dry-run ] && [ ! -e "$2.lost" ] && exit 0; echo permission denied; exit 1'  # it has parted, and cannot be rewound
        self.assertIn("pg_rewind: permission denied", self.rejoin(pg_rewind=failing).stdout)
        self.assertEqual(os.stat(signal).st_mtime, SEAL_TIME)
        self.assertRegex(self.rejoin().stdout, "rewound; it streams on timeline 2")
        self.assert_whole()
        self.assert_saved()

    def part_from_a_third(self):
        """The third server has received more than the new primary, and is the one to rejoin."""
        third = self.server(copy_of=self.old, settings={"bgwriter_lru_maxpages": "0"})
        self.part(also=lambda: wait_until(lambda: third.sql("SELECT count(*) FROM orders WHERE word = 'changed'")[0][0] == 1, "the third server has them"))
        self.old = third

    def test_a_standby_that_has_parted_keeps_its_rows_through_a_crash_between_two_tries(self):
        """It knows the new timeline by then, and nothing on its disk says how far it had replayed."""
        self.part_from_a_third()
        self.assertIn("does not stop", self.rejoin(pg_ctl=f'[ "$1" != stop ] && exec {BIN}/pg_ctl "$@"').stdout)
        self.old.stop("immediate")
        run("pg_ctl", "-D", self.old.data, "-l", self.old.log_path, "-w", "start", check=False)  # as its unit does
        self.assertRegex(self.rejoin().stdout, "rewound; it streams on timeline 2")
        self.assert_saved()

    def test_a_standby_runs_again_when_pg_rewind_cannot_tell_whether_it_has_parted(self):
        """If the new primary is lost just then, this is the last whole copy."""
        self.part_from_a_third()
        self.assertRegex(self.rejoin(pg_rewind="echo no route to host; exit 1").stdout, "cannot tell why: no route to host")
        self.assertEqual(self.old.sql("SELECT count(*) FROM orders WHERE id > 2000"), [(2,)])

    def test_a_standby_that_has_parted_keeps_its_standby_signal_under_broken_glass(self):
        """Without the file its next start would be as a primary that no lease closes."""
        self.part_from_a_third()
        self.assertIn("lease_guard.break_glass is in", self.rejoin(pg_rewind=f"touch {self.old.data}/lease_guard.break_glass").stdout)
        self.assertTrue(os.path.exists(f"{self.old.data}/standby.signal"))

    def test_a_directory_that_was_moved_aside_is_kept_if_the_next_primary_has_less(self):
        """The new primary is lost during the rewind, and a person forces a standby that was behind."""
        third = self.server(copy_of=self.old)
        third.stop()
        self.old.sql("INSERT INTO orders VALUES (1500, 'not at the third')")
        self.part()
        self.assertNotEqual(self.rejoin(pg_rewind=f'[ "$4" = --dry-run ] && exec {BIN}/pg_rewind "$@"').returncode, 0)
        self.new.stop("immediate")
        third.configure({"recovery_target_timeline": "current"})
        run_as_account("cp", f"{self.new.data}/pg_wal/00000002.history", f"{third.data}/pg_wal")
        third.start()
        third.sql("SELECT pg_promote()")
        third.must_open(epoch=3)
        self.new = third
        self.assertRegex(self.rejoin().stdout, "copied; it streams on timeline 3; .*this primary lacks older writes, too")
        self.assertTrue(glob.glob(f"{self.old.data}.lost/timeline-*.directory/data/pg_wal/00000001*"))
        self.assertTrue(glob.glob(f"{self.old.data}.lost/timeline-*.directory/unread"))
        self.assert_saved()

    def test_a_server_that_was_started_just_before_it_got_its_standby_signal(self):
        self.part(lost=False)
        self.old.start()
        run_as_account("touch", f"{self.old.data}/standby.signal")
        self.assertRegex(self.rejoin().stdout, "rewound; it streams on timeline 2")
        self.assert_whole()

    def test_a_start_at_that_moment_ends_the_try_at_once(self):
        self.part(lost=False)
        start = f"{BIN}/pg_ctl -D {self.old.data} -l {self.old.log_path} -w start >/dev/null 9>&-"
        said = self.rejoin(psql=f'[[ $* != *encode* ]] || {start}; exec {BIN}/psql "$@"').stdout
        self.assertIn("somebody has started the old server again meanwhile", said)

    def test_a_checkpoint_of_its_own_before_the_fork_is_not_taken_for_the_primarys(self):
        """Its host has come back from a snapshot. The first try ends its crash recovery with that checkpoint."""
        snapshot = f"{self.old.directory}/snapshot"
        self.old.stop("immediate")
        subprocess.run(["cp", "-a", self.old.data, snapshot], check=True)
        self.old.start()
        self.old.must_open()
        self.old.sql("UPDATE orders SET word = 'since the snapshot'")
        self.part(lost=False)
        shutil.rmtree(self.old.data)
        os.rename(snapshot, self.old.data)
        for _ in range(2):
            self.assertIn("cannot be read to its end", self.rejoin().stdout)
        self.assertFalse(self.old.running)

    def test_one_number_for_two_timelines_is_refused(self):
        """Somebody has promoted the old server by hand, and the service has moved twice."""
        self.part()
        for server in (self.new, self.old):  # in this order, or the new one would stream from the old one
            server.stop()
            run_as_account("touch", f"{server.data}/standby.signal")
            server.start()
            server.sql("SELECT pg_promote()")
            server.must_open(epoch=3)
            server.sql("CHECKPOINT")
        self.assertIn("one number for two timelines", self.rejoin().stdout)

    def test_a_server_that_was_promoted_in_vain_while_it_archives(self):
        """Its promotion has renamed the last segment of the old timeline to .partial. The new primary had less, and took the next number."""
        third = self.server(copy_of=self.old, settings={"archive_mode": "on", "archive_command": "'true'"})

        def promote_third():
            wait_until(lambda: third.sql("SELECT count(*) FROM orders WHERE word = 'changed'")[0][0] == 1, "the third server has them")
            third.sql("SELECT pg_promote()")
            third.stop("immediate")
            self.new.configure({"recovery_target_timeline": "current"})
            run_as_account("cp", f"{third.data}/pg_wal/00000002.history", f"{self.new.data}/pg_wal")

        self.part(also=promote_third)
        self.old = third
        said = self.rejoin().stdout
        self.assertIn("it streams on timeline 3", said)
        self.assertNotIn("may be missing", said)
        self.assert_saved()
        self.assertTrue(glob.glob(f"{self.old.data}.lost/timeline-*/00000001*.partial"))

    def test_a_directory_from_a_timeline_that_the_new_primary_never_had_is_not_kept(self):
        third = self.server(copy_of=self.old)
        third.sql("SELECT pg_promote()")
        third.stop("immediate")
        self.new.configure({"recovery_target_timeline": "current"})
        run_as_account("cp", f"{third.data}/pg_wal/00000002.history", f"{self.new.data}/pg_wal")
        self.old.sql("INSERT INTO orders VALUES (1500, 'not at the third')")
        self.part()
        self.old = third
        self.assertIn("copied; it streams on timeline 3", self.rejoin(pg_rewind="exit 1").stdout)
        self.assertEqual(glob.glob(f"{self.old.data}.lost/*.directory"), [])

    def test_it_is_copied_when_no_segment_of_the_fork_is_left(self):
        """The last common checkpoint lies in an earlier segment."""
        fork = self.old.sql("SELECT pg_walfile_name(pg_switch_wal() + %s)", SEGMENT_BYTES - 1)[0][0]  # at a boundary the name differs since PostgreSQL 17
        self.part()
        done = self.rejoin(pg_rewind=f'{BIN}/pg_rewind "$@" || exit; [ "$4" = --dry-run ] || rm "$2"/pg_wal/*{fork[8:]}')
        self.assertRegex(done.stdout, "copied; it streams on timeline 2")

    def test_it_is_copied_when_a_segment_behind_the_fork_is_gone(self):
        """A checkpoint of the new primary removes it while pg_rewind fetches the ones before."""
        self.part()
        self.new.sql("SELECT pg_create_physical_replication_slot('until_the_rewind', true)")
        for number in range(3):
            self.new.sql("SELECT pg_switch_wal()")
            self.new.sql("INSERT INTO orders VALUES (%s, 'new')", 4100 + number)
        gone = sorted(name for name in os.listdir(f"{self.new.data}/pg_wal") if re.fullmatch("00000002.{16}", name))[1]
        self.new.sql("CHECKPOINT")
        self.new.sql("SELECT pg_drop_replication_slot('until_the_rewind')")
        done = self.rejoin(pg_rewind=f'{BIN}/pg_rewind "$@" || exit; [ "$4" = --dry-run ] || rm "$2"/pg_wal/{gone}')
        self.assertRegex(done.stdout, "copied; it streams on timeline 2")
        self.assert_whole()

    def test_a_lost_connection_is_not_taken_for_another_history(self):
        self.part()
        done = self.rejoin(psql=f'[[ $* != *TIMELINE_HISTORY* ]] || exit 2; exec {BIN}/psql "$@"')
        self.assertIn("the new primary does not answer any more", done.stdout.splitlines()[-1])
        self.assertIn("rewound; it streams on timeline 2", self.rejoin().stdout)

    def test_a_receiver_that_has_got_nothing_does_not_stream(self):
        """PostgreSQL calls it streaming from its login on, also in the moment before it hears that its WAL is gone. A FIFO makes that moment last."""
        self.part()
        self.assertEqual(self.rejoin().returncode, 0)
        self.old.configure({"wal_retrieve_retry_interval": "100"})
        self.old.stop()
        self.new.sql("INSERT INTO orders VALUES (4002, 'new')")
        segment = f"{self.new.data}/pg_wal/" + self.new.sql("SELECT pg_walfile_name(pg_switch_wal())")[0][0]
        os.rename(segment, f"{self.new.data}/aside")
        run_as_account("mkfifo", segment)
        self.old.start()
        wait_until(lambda: self.old.sql("SELECT status FROM pg_stat_wal_receiver") == [("streaming",)], "its receiver waits")
        with ThreadPoolExecutor(1) as pool:
            rejoin = pool.submit(self.rejoin)
            time.sleep(2)
            early, fifo = rejoin.done(), os.open(segment, os.O_RDWR)
            os.rename(f"{self.new.data}/aside", segment)
            os.close(fifo)
        self.assertFalse(early)
        self.assertIn("it streams on timeline 2", rejoin.result().stdout)

    def test_a_recovery_signal_that_was_left_promotes_nothing(self):
        self.part()
        run_as_account("touch", f"{self.old.data}/recovery.signal")
        self.assertRegex(self.rejoin().stdout, "rewound; it streams on timeline 2")
        self.assert_saved()

    def test_a_promoted_standby_does_not_keep_the_recovery_signal_of_its_restore(self):
        """After a crash it would take a timeline by itself, perhaps the one of the next promotion."""
        run_as_account("touch", f"{self.new.data}/recovery.signal")
        self.part()
        self.assertFalse(os.path.exists(f"{self.new.data}/recovery.signal"))

    def test_a_backend_that_has_outlived_its_postmaster_is_ended(self):
        self.await_replay()
        self.new.stop("immediate")
        client = subprocess.Popen([f"{BIN}/psql", "-Xd", self.old.dsn(), "-c", "DO $$BEGIN LOOP END LOOP; END$$"], stderr=subprocess.DEVNULL)
        self.addCleanup(client.wait)
        self.addCleanup(client.kill)
        looping = "SELECT pid FROM pg_stat_activity WHERE query LIKE 'DO %%'"
        wait_until(lambda: self.old.sql(looping), "the loop runs")
        self.addCleanup(end, os.pidfd_open(self.old.sql(looping)[0][0]))
        postmaster = self.old.postmaster_pid()
        kill(postmaster)
        wait_until(lambda: not os.path.exists(f"/proc/{postmaster}"), "the postmaster is gone")
        self.new.start()
        self.new.sql("SELECT pg_promote()")
        self.new.must_open(epoch=2)
        self.new.sql("CHECKPOINT")
        self.assertIn("it streams on timeline 2", self.rejoin().stdout)

    def test_hint_bits_that_were_not_logged_cost_a_new_copy(self):
        """The setting is in its file, but the server was not restarted since."""
        if self.old.sql("SHOW data_checksums") == [("on",)]:
            self.skipTest("with checksums they are logged anyway")
        self.old.configure({"wal_log_hints": "off"})
        self.old.restart()
        self.old.must_open()
        self.old.configure({"wal_log_hints": "on"})
        self.part()
        self.assertRegex(self.rejoin().stdout, "copied; it streams on timeline 2")
        self.assertTrue(glob.glob(f"{self.old.data}.lost/*/ledger"))


if __name__ == "__main__":
    unittest.main()
