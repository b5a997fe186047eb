"""coord-rejoin at a standby that does not follow the new primary by itself."""
import os
import subprocess
import unittest
from pathlib import Path

from test_lease_guard_support import ACCOUNT, BIN, run_as_account, wait_until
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

    def test_a_standby_with_broken_glass_is_neither_repointed_nor_stopped(self):
        third = self.server(copy_of=self.old)
        self.part(also=lambda: wait_until(lambda: third.sql("SELECT count(*) FROM orders WHERE id > 2000")[0][0] == 2, "the third server has them"))
        self.old, pid = third, third.postmaster_pid()
        glass, settings = Path(third.data, "lease_guard.break_glass"), Path(third.data, "postgresql.auto.conf")
        before = settings.read_bytes()
        glass.touch()
        self.assertIn("lease_guard.break_glass is in", self.rejoin().stdout)
        self.assertEqual(settings.read_bytes(), before)
        glass.unlink()
        done = self.rejoin(psql=f'[[ $* != *pg_control_checkpoint* ]] || touch {glass}; exec {BIN}/psql "$@"')
        self.assertIn("lease_guard.break_glass is in", done.stdout)
        self.assertEqual(third.postmaster_pid(), pid)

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
        self.assertIn("does not say whether", self.rejoin(psql=f'[[ $* != *wait_event* ]] && exec {BIN}/psql "$@"').stdout)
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

    def test_a_trial_finds_settings_that_a_primary_ignores(self):
        self.old.sql("ALTER SYSTEM SET recovery_target_time = '2024-01-01 00:00:00+00'")  # a rejoin removes that
        self.assertEqual(self.trial(), "")
        self.old.configure({"recovery_min_apply_delay": "1h"})
        self.assertIn("lag by 3600 s", self.trial())
        self.old.configure({"hot_standby": "off"})
        self.assertIn("set hot_standby = on", self.trial())
        self.old.configure({"recovery_target_timeline": "current"})
        self.assertIn("remove recovery_target_timeline", self.trial())
        self.old.configure({"recovery_target_time": "'2023-01-01 00:00:00+00'"})  # hidden until then
        self.assertIn("remove recovery_target_time from", self.trial())

    def test_a_trial_finds_a_line_in_pg_hba_conf_that_prevents_a_start(self):
        hba = Path(self.old.data, "pg_hba.conf")
        hba.write_bytes(hba.read_bytes() + b"hostssl all app 10.9.0.1/32 trust\n")  # without ssl it never matches, which does no harm
        self.assertEqual(self.trial(), "")
        hba.write_bytes(hba.read_bytes() + b"host all app 10.9.0.1 trust\n")
        self.assertIn(f"correct line {len(hba.read_bytes().splitlines())} of its pg_hba.conf", self.trial())

    def test_a_trial_finds_an_unreadable_pg_hba_conf_outside_the_data_directory(self):
        hba = Path(self.old.data, "pg_hba.conf").rename(Path(self.old.directory, "pg_hba.conf"))
        self.old.configure({"hba_file": f"'{hba}'"})
        self.old.restart()
        self.assertEqual(self.trial(), "")
        hba.chmod(0)
        self.assertIn("let its account read pg_hba.conf", self.trial())

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_a_trial_names_the_group_that_hides_the_server(self):
        done = subprocess.run(self.command()[:6], user=ACCOUNT, group="nogroup", cwd="/", stderr=subprocess.PIPE, text=True, check=False)
        self.assertIn(f"another group than coordd: on Debian, run chgrp nogroup {self.old.data} and", done.stderr)

    def test_a_trial_that_may_not_look_at_pg_hba_conf_says_so(self):
        self.old.sql("CREATE ROLE looker LOGIN IN ROLE pg_monitor")
        command = self.command()[:6]
        command[4] += " user=looker"
        self.assertIn("may not execute pg_hba_file_rules()", run_as_account(*command, check=False).stdout)
        self.old.sql("GRANT EXECUTE ON FUNCTION pg_hba_file_rules() TO looker")
        self.assertEqual(run_as_account(*command).stdout, "")

    def test_an_old_primary_whose_delay_keeps_it_from_streaming(self):
        self.part()
        archive = f"{self.old.directory}/archive"
        self.old.configure({"recovery_min_apply_delay": "1h", "restore_command": f"'cp {archive}/%f %p'"})
        run_as_account("ln", "-s", f"{self.new.data}/pg_wal", archive)
        command = self.command()
        write_first = ["sh", "-c", '"$0" "$1" -c "DELETE FROM orders" -c "SELECT pg_switch_wal()" && shift && exec "$@"', f"{command[2]}/psql", f"{command[3]} user=postgres dbname=postgres"]
        self.assertIn("only after its recovery_min_apply_delay", run_as_account(*command[:6], *write_first, *command[6:], check=False).stdout)


if __name__ == "__main__":
    unittest.main()
