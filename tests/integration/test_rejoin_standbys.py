"""coord-rejoin at a standby that does not follow the new primary by itself."""
import unittest

from test_lease_guard_support import run_as_account, wait_until
from test_rejoin import Pair


class StandbysTest(Pair):
    def test_a_standby_that_has_more_than_the_new_primary(self):
        """The standby was unreachable when the others were asked what they hold."""
        third = self.server(copy_of=self.old)
        self.part(also=lambda: wait_until(lambda: third.sql("SELECT count(*) FROM orders WHERE id > 2000")[0][0] == 2, "the third server has them"))
        self.old = third
        third.configure({"log_statement": "all"})
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertRegex(done.stdout, "rewound; it streams on timeline 2")
        with open(third.log_path, encoding="utf-8") as log:
            self.assertIn(log.read().count("0), pg_last_wal_replay_lsn()"), range(1, 12), "it was asked until it stood still, and no longer")
        self.assert_whole()
        self.assert_saved()

    def test_a_standby_that_follows_through_a_slow_archive_is_not_stopped(self):
        third = self.server(copy_of=self.old)
        third.stop()
        self.new.sql("SELECT pg_create_physical_replication_slot('site_a', true)")
        self.old.sql("INSERT INTO orders VALUES (1500, 'common')")
        self.part()
        for number in (4002, 4003):
            self.new.sql("INSERT INTO orders VALUES (%s, 'new'); SELECT pg_switch_wal()", number)
        archive = f"{third.directory}/archive"
        run_as_account("bash", "-c", 'mkdir "$1" && cd "$0"/pg_wal && cp *.history $(ls 00000002???????????????? | head -2) "$1"', self.new.data, archive)
        third.configure({"restore_command": f"'test -f {archive}/%f && case %f in *.history) ;; *) sleep 3 ;; esac && cp {archive}/%f %p'"})
        self.old = third
        self.assertIn("it is a standby; it streams on timeline 2", self.rejoin().stdout)
        self.assertEqual(third.log().count("received fast shutdown request"), 1, "only this test has stopped it")

    def test_a_standby_whose_replay_a_person_has_paused_is_not_restarted(self):
        third = self.server(copy_of=self.old)
        third.sql("SELECT pg_wal_replay_pause()")
        self.part()
        self.old = third
        self.assertIn("its replay is paused", self.rejoin().stdout)
        self.assertEqual(third.sql("SELECT pg_is_wal_replay_paused()"), [(True,)])

    def test_a_standby_whose_replay_is_delayed_is_not_restarted(self):
        third = self.server(copy_of=self.old)
        third.configure({"recovery_min_apply_delay": "1h"})
        third.sql("SELECT pg_reload_conf()")
        wait_until(lambda: third.sql("SHOW recovery_min_apply_delay") == [("1h",)], "the delay is in force")
        self.old.sql("DELETE FROM orders")
        wait_until(lambda: third.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'RecoveryApplyDelay'"), "it holds the commit back")
        self.part()
        self.old = third
        self.assertIn("only after its recovery_min_apply_delay", self.rejoin().stdout)
        self.assertEqual(third.sql("SELECT count(*) FROM orders"), [(1000,)])


if __name__ == "__main__":
    unittest.main()
