"""coord-rejoin and lease_guard with a tablespace whose volume is missing at one of the two hosts."""
import glob
import os
import re
import shutil
import unittest

import psycopg2
from psycopg2.extras import wait_select

from test_lease_guard_support import kill, run, run_as_account, wait_until
from test_rejoin import Pair


class TablespacesTest(Pair):
    def setUp(self):
        super().setUp()
        self.here, self.there = f"{self.old.directory}/space", f"{self.new.directory}/space"
        run_as_account("mkdir", self.here)
        self.new.stop()
        self.old.sql(f"CREATE TABLESPACE space LOCATION '{self.here}'")

    def copy_to_the_standby(self):
        shutil.rmtree(self.new.data)
        run("pg_basebackup", "-D", self.new.data, "-d", self.old.dsn(), "-R", "-c", "fast", "--no-sync", "-T", f"{self.here}={self.there}")
        self.new.configure({"unix_socket_directories": f"'{self.new.directory}'"})
        self.new.start()

    def unmount_at_the_new_primary(self):
        os.rename(self.there, f"{self.there}.volume")
        run_as_account("mkdir", self.there)

    def test_files_that_the_new_primary_has_not_mounted_are_not_deleted(self):
        self.old.sql("CREATE TABLE cold TABLESPACE space AS SELECT 7 AS id")
        self.copy_to_the_standby()
        self.part()
        self.unmount_at_the_new_primary()
        self.assertIn(f"lacks the files of the tablespace in {self.here}", self.rejoin().stdout)
        os.rename(f"{self.there}.volume", self.there)
        self.assertRegex(self.rejoin().stdout, "rewound; it streams on timeline 2")
        self.assertEqual(self.old.sql("SELECT id FROM cold"), [(7,)])

    def test_a_standby_does_not_start_on_an_empty_mount_point(self):
        self.old.sql("CREATE TABLE cold TABLESPACE space AS SELECT generate_series(1, 10000) AS id")
        self.copy_to_the_standby()
        self.new.stop()
        self.old.sql("INSERT INTO cold VALUES (0)")
        self.unmount_at_the_new_primary()
        run("pg_ctl", "-D", self.new.data, "-l", self.new.log_path, "start", check=False)  # version 18 takes a standby's exit for a success
        self.assertFalse(os.path.exists(f"{self.new.data}/postmaster.pid"))
        self.assertIn(f'the tablespace in "{self.there}" is empty', self.new.log())
        os.rename(f"{self.there}.volume", self.there)
        self.new.start()
        wait_until(lambda: self.new.sql("SELECT count(*) FROM cold") == [(10001,)], "all rows at the standby")

    def test_a_crash_is_not_recovered_into_an_empty_mount_point(self):
        shutil.rmtree(*glob.glob(f"{self.here}/PG_*"))
        kill(self.old.worker_pid())
        wait_until(lambda: not os.path.exists(f"{self.old.data}/postmaster.pid"), "the end of the server")
        self.assertTrue(os.path.exists(f"{self.old.data}/standby.signal"), "it is still sealed")
        run_as_account("mkdir", re.search('create the directory "(.*)"', self.old.log())[1])
        self.old.start()
        self.assertEqual(self.old.sql("SELECT pg_is_in_recovery()"), [(False,)])

    def rejoin_without_its_volume(self, lost):
        """The replay would make the table again, with zeros in place of the pages that it does not touch."""
        self.old.sql("CREATE TABLE cold TABLESPACE space AS SELECT generate_series(1, 10000) AS id")
        self.copy_to_the_standby()
        self.part(lost=lost, also=lambda: self.old.sql("INSERT INTO cold VALUES (-1)"))
        self.new.sql("INSERT INTO cold VALUES (0)")
        os.rename(self.here, f"{self.here}.volume")
        self.assertIn(f"the tablespace in {self.here} has no files here", self.rejoin().stdout)
        run_as_account("mkdir", self.here)
        self.assertIn(f"the tablespace in {self.here} has no files here", self.rejoin().stdout)
        os.rename(f"{self.here}.volume", self.here)
        self.assertIn("it streams on timeline 2", self.rejoin().stdout)
        self.assert_whole()
        self.assertEqual(self.old.sql("SELECT count(*) FROM cold"), [(10001,)])

    def test_a_server_that_crashed_waits_for_its_volume(self):
        self.rejoin_without_its_volume(lost=True)

    def test_a_server_that_was_stopped_waits_for_its_volume(self):
        self.rejoin_without_its_volume(lost=False)

    def test_a_trial_finds_the_volume_that_a_standby_has_not_mounted(self):
        self.old.sql("CREATE TABLE cold TABLESPACE space AS SELECT 7 AS id")
        self.copy_to_the_standby()
        self.assertEqual(self.trial(), "")
        self.unmount_at_the_new_primary()
        self.assertIn("mount its volume there", self.trial())
        os.remove(*glob.glob(f"{self.new.data}/pg_tblspc/*"))
        self.assertIn("mount its volume there", self.trial())

    def test_a_tablespace_that_was_made_again_in_its_directory_stops_the_rewind_beforehand(self):
        self.copy_to_the_standby()
        self.part()
        self.new.sql("DROP TABLESPACE space")
        os.rename(self.here, f"{self.here}.old")  # the two servers share a file system here
        run_as_account("mkdir", self.here)
        self.new.sql(f"CREATE TABLESPACE space LOCATION '{self.here}'")
        self.assertIn(f"different tablespaces in {self.here}", self.rejoin().stdout)
        self.assertTrue(os.path.exists(f"{self.old.data}/PG_VERSION"))

    def test_a_trial_finds_a_directory_that_is_missing_here(self):
        self.copy_to_the_standby()
        shutil.rmtree(self.here)
        self.assertIn(f"the directory {self.here} of a tablespace is missing here", self.trial())

    def test_a_trial_does_not_look_again_while_an_earlier_look_hangs(self):
        self.copy_to_the_standby()
        earlier = psycopg2.connect(self.new.dsn(), async_=True)
        self.addCleanup(earlier.close)
        wait_select(earlier)
        earlier.cursor().execute("SELECT pg_sleep(600), pg_ls_dir('pg_tblspc', true, false)")
        wait_until(lambda: "a volume of that server may hang" in self.trial(), "a warning")
        self.new.sql("SELECT pg_terminate_backend(%s, 10000)", earlier.info.backend_pid)
        self.assertEqual(self.trial(), "")

    def test_a_trial_has_no_query_compiled_since_that_would_look_like_a_volume_that_hangs(self):
        self.copy_to_the_standby()
        self.new.stop()
        self.new.configure({"jit": "on", "jit_above_cost": "0", "jit_dump_bitcode": "on"})
        self.new.start()
        compiled = glob.glob(f"{self.new.data}/*.bc")
        self.assertEqual((self.trial(), glob.glob(f"{self.new.data}/*.bc")), ("", compiled))

    def test_temporary_files_are_not_worth_a_refusal(self):
        self.copy_to_the_standby()
        self.part()
        run_as_account("bash", "-c", 'cd "$0"/PG_* && mkdir pgsql_tmp 5 && touch pgsql_tmp/pgsql_tmp1.0 5/t3_20000', self.here)
        self.unmount_at_the_new_primary()
        breaks = self.shim("mv", f'/bin/mv "$@" && [ "${{@: -1}}" != {self.old.data} ]')
        self.assertNotEqual(self.rejoin(environment=breaks).returncode, 0, "it breaks off as the directory comes back")
        self.assertRegex(self.rejoin().stdout, "it is a standby; it streams on timeline 2")

    def test_a_directory_that_is_missing_here_is_named_before_anything_changes(self):
        self.copy_to_the_standby()
        self.part()
        shutil.rmtree(self.here)
        self.assertIn(f"the tablespace in {self.here} has no files here", self.rejoin().stdout)
        run_as_account("mkdir", self.here)
        folder = re.search("create (PG_.*) in it", self.rejoin().stdout)[1]
        self.assertEqual(os.listdir(self.here), [], "a folder below the mount would hide a missing volume later")
        run_as_account("mkdir", f"{self.here}/{folder}")
        self.assertRegex(self.rejoin().stdout, "rewound; it streams on timeline 2")
        self.assert_whole()


if __name__ == "__main__":
    unittest.main()
