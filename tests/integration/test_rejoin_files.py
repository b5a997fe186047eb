"""coord-rejoin with what people put into a data directory."""
import os
import re
import socket
import unittest
from pathlib import Path

from test_lease_guard_support import BIN, run_as_account, wait_until
from test_rejoin import Pair


class FilesTest(Pair):
    def test_a_trial_finds_what_pg_rewind_could_not_read(self):
        for server in (self.old, self.new):
            run_as_account("mkdir", f"{server.data}/conf.d")
            with socket.socket(socket.AF_UNIX) as other:  # reading it would end the search with another error
                other.bind(f"{server.data}/.s.PGSQL.1")
            for make, name in ((["mkdir"], "pg_wal/lost+found"), (["cp", "/etc/passwd"], "pg_hba.conf.bak"), (["cp", "/etc/passwd"], "conf.d/größe.conf")):
                path = os.path.join(server.data, name)
                run_as_account(*make, path)
                os.chmod(path, 0)
                self.assertIn(name, self.trial())
                os.chmod(path, 0o700)
        self.assertEqual(self.trial(), "")

    def test_the_programs_of_another_major_version_are_refused_before_they_touch_anything(self):
        """After pg_upgrade, bin_dir may still name the old version."""
        self.part()
        run_as_account("bash", "-c", 'mv "$0" "$0.true" && echo 14 >"$0"', f"{self.old.data}/PG_VERSION")
        self.assertRegex(self.trial(), r"bin_dir has PostgreSQL \d+, but data_dir is of version 14")
        self.assertIn("correct bin_dir", self.rejoin().stdout)
        run_as_account("mv", f"{self.old.data}/PG_VERSION.true", f"{self.old.data}/PG_VERSION")
        self.assertIn("rewound", self.rejoin().stdout)
        self.assert_whole()

    def link_certificates(self, *servers):
        for server in servers:
            run_as_account("bash", "-c", 'cd "$0" && echo "$0" >../own.crt && ln -s ../own.crt server.crt', server.data)

    def assert_rewound_with_its_link(self):
        self.assertRegex(self.rejoin().stdout, "rewound; it streams on timeline 2")
        self.assertEqual(os.readlink(f"{self.old.data}/server.crt"), "../own.crt")
        self.assertEqual(run_as_account("cat", f"{self.old.data}/server.crt").stdout.strip(), self.old.data)
        self.assert_whole()

    def test_a_postgresql_auto_conf_that_is_read_only_is_named_before_anything_changes(self):
        os.chmod(f"{self.old.data}/postgresql.auto.conf", 0o400)
        self.assertIn("could not be pointed at a primary", self.trial())
        self.part()
        self.assertIn("could not be pointed at a primary", self.rejoin().stdout)
        os.chmod(f"{self.old.data}/postgresql.auto.conf", 0o600)
        self.assertIn("rewound; it streams", self.rejoin().stdout)
        os.chmod(f"{self.old.data}/postgresql.auto.conf", 0o400)
        self.assertIn("could not be pointed at a primary", self.rejoin().stdout, "nor does a standby lose its primary_conninfo")

    def test_a_link_is_no_reason_for_a_new_copy(self):
        self.link_certificates(self.old, self.new)
        self.part()
        self.assert_rewound_with_its_link()

    def test_a_link_does_not_let_a_rewind_begin_that_would_fail(self):
        self.link_certificates(self.old, self.new)
        self.part()
        run_as_account("install", "-m", "0", "/etc/passwd", f"{self.new.data}/notes")
        self.assertIn('"notes"', self.rejoin().stdout)
        self.assertTrue(os.path.isdir(self.old.data))
        os.remove(f"{self.new.data}/notes")
        self.assert_rewound_with_its_link()

    def test_a_linked_directory_is_not_fetched(self):
        for server in (self.old, self.new):
            run_as_account("bash", "-c", 'cd "$0" && mkdir ../kept && ln -s ../kept archive', server.data)
        self.part()
        self.assertIn("copied; ", self.rejoin().stdout)
        self.assertEqual(os.readlink(f"{self.old.data}/archive"), "../kept")

    def test_a_link_does_not_hide_that_a_standby_has_parted(self):
        third = self.server(copy_of=self.old)
        self.link_certificates(third, self.new)
        self.part(also=lambda: wait_until(lambda: third.sql("SELECT count(*) FROM orders WHERE id > 2000")[0][0] == 2, "the third server has them"))
        self.old = third
        self.assert_rewound_with_its_link()

    def test_settings_that_only_the_other_site_has_stay_there(self):
        self.old.configure({"include_if_exists": "'site.conf'"})
        run_as_account("bash", "-c", 'echo "cluster_name = other" >"$0"/site.conf', self.new.data)
        self.part()
        self.assertRegex(self.rejoin().stdout, "rewound; it streams on timeline 2")
        self.assertNotEqual(self.old.sql("SHOW cluster_name"), [("other",)])

    def test_its_last_setting_has_no_line_end(self):
        self.part()
        run_as_account("bash", "-c", 'printf "work_mem = 7000" >>"$0"', f"{self.old.data}/postgresql.auto.conf")
        self.assertIn("it streams", self.rejoin().stdout)
        self.assertEqual(self.old.sql("SHOW work_mem"), [("7000kB",)])

    def test_the_short_interval_of_a_sever_ends_with_the_rejoin(self):
        before = self.old.sql("SHOW wal_retrieve_retry_interval")
        self.old.sql("ALTER SYSTEM SET wal_retrieve_retry_interval = '99ms'")
        self.part(lost=False)
        self.assertIn("it streams", self.rejoin().stdout)
        self.assertEqual(self.old.sql("SHOW wal_retrieve_retry_interval"), before)

    def test_glass_that_is_broken_while_it_waits_for_the_new_primary_ends_it(self):
        self.part()
        self.old.start()
        done = self.rejoin(psql=f'[[ $* != *pg_control_checkpoint* ]] || touch {self.old.data}/lease_guard.break_glass; exec {BIN}/psql "$@"')
        self.assertIn("lease_guard.break_glass is in", done.stdout)
        self.assertEqual(self.old.sql("SELECT count(*) FROM orders WHERE id > 2000"), [(2,)])

    def test_glass_that_is_broken_just_before_the_rewind_keeps_the_directory_in_its_place(self):
        self.part()
        done = self.rejoin(pg_rewind=f'{BIN}/pg_rewind "$@" && touch {self.old.data}/lease_guard.break_glass')
        self.assertIn("lease_guard.break_glass is in", done.stdout)
        os.remove(f"{self.old.data}/lease_guard.break_glass")
        self.old.start()
        self.assertEqual(self.old.sql("SELECT count(*) FROM orders WHERE id IN (2001, 2002)"), [(2,)])

    def test_a_server_with_broken_glass_is_not_stopped_though_its_control_file_says_shut_down(self):
        """pg_controldata says so at the beginning of a start."""
        self.part()
        self.old.start()
        pid = self.old.postmaster_pid()
        run_as_account("touch", f"{self.old.data}/lease_guard.break_glass")
        done = self.rejoin(pg_controldata=f'{BIN}/pg_controldata "$@" | sed "/^Database cluster state/s/:.*/: shut down/"')
        self.assertIn("lease_guard.break_glass is in", done.stdout)
        self.assertEqual(self.old.postmaster_pid(), pid)

    def assert_glass_keeps_the_slots(self, *, lost, **scripts):
        self.old.sql("SELECT pg_create_physical_replication_slot('site_a')")
        self.part(lost=lost)
        self.assertIn("lease_guard.break_glass is in", self.rejoin(**scripts).stdout)
        self.assertEqual(os.listdir(f"{self.old.data}/pg_replslot"), ["site_a"])

    def test_glass_that_is_broken_at_a_server_with_nothing_of_its_own_keeps_its_slots(self):
        self.assert_glass_keeps_the_slots(lost=False, psql=f'[[ $* != *encode* ]] || touch {self.old.data}/lease_guard.break_glass; exec {BIN}/psql "$@"')

    def test_glass_that_is_broken_at_a_server_that_needs_no_rewind_keeps_its_slots(self):
        self.assert_glass_keeps_the_slots(lost=True, pg_rewind=f"touch {self.old.data}/lease_guard.break_glass; echo no rewind required")

    def test_pg_rewind_may_be_idle_for_longer_than_a_client(self):
        self.part()
        self.new.sql("ALTER SYSTEM SET idle_session_timeout = '1h'")
        self.new.reload()
        self.assertRegex(self.rejoin(pg_rewind=f'[ "$({BIN}/psql -XAt "${{3#*=}}" -c "SHOW idle_session_timeout")" = 0 ] && exec {BIN}/pg_rewind "$@"').stdout, "rewound; it streams")

    def test_a_shortage_while_the_lost_rows_are_listed_does_not_read_as_the_end_of_the_wal(self):
        self.part()
        done = self.rejoin(pg_waldump=f'[[ $* != *Heap2* ]] || {{ echo too many open files >&2; exit 1; }}; exec {BIN}/pg_waldump "$@"')
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn("rewound; it streams", self.rejoin().stdout)
        self.assert_saved()

    def test_a_shortage_is_no_reason_for_a_new_copy(self):
        self.part()
        done = self.rejoin(pg_rewind="echo 'could not open file: Too many open files in system'; echo 'could not read WAL record'; exit 1")
        self.assertEqual((done.returncode, done.stdout), (1, "could not open file: Too many open files in system\n"))

    def test_a_new_copy_says_why_it_was_needed(self):
        run_as_account("mkdir", f"{self.old.data}/notes")
        run_as_account("touch", f"{self.new.data}/notes")
        self.part()
        self.assertRegex(self.rejoin().stdout, 'copied; .*why it was not rewound: .*"notes" is of different type')

    def test_the_address_stays_if_pg_hba_conf_refuses_one_of_the_two_logins_by_name(self):
        self.part(lost=False)
        self.new.sql("CREATE ROLE follower LOGIN SUPERUSER")
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        hba = Path(self.new.data, "pg_hba.conf")
        hba.write_text("local postgres follower reject\n" + hba.read_text(encoding="utf-8"), encoding="utf-8")
        self.new.configure({"listen_addresses": "'127.0.0.1'", "port": str(port)})
        self.new.port = port
        self.new.restart()
        self.new.must_open(epoch=2)
        place = self.new.directory
        done = self.rejoin(primary=f"user=follower host='{place},{place}' hostaddr='127.0.0.1,' port='{port}'")
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_the_server_is_started_in_the_callers_environment_and_not_in_the_scripts(self):
        self.part()
        seen = f"{self.old.directory}/environment"
        command = self.command()
        run_as_account("bash", "-c", 'umask 027 && exec "$@"', "bash", *command[:6], "bash", "-c", 'env >"$0" && exec "$@"', seen, *command[6:],
                       environment={"LC_ALL": "C.UTF-8", "COORD_SITE": "site-a"})
        self.assertEqual(os.stat(seen).st_mode & 0o777, 0o640)
        self.old.running = True
        with open(seen, encoding="utf-8") as file:
            self.assertEqual(sorted(re.findall("^(?:LC_ALL|PGCONNECT_TIMEOUT|COORD_SITE)=.*", file.read(), re.M)), ["COORD_SITE=site-a", "LC_ALL=C.UTF-8"])

    def test_a_write_that_fails_leaves_the_settings_as_they_were(self):
        self.old.sql("ALTER SYSTEM SET work_mem = '7MB'")
        self.part(lost=False)
        self.assertIn("postgresql.auto.conf.new", self.rejoin(environment=self.shim("sed", '[[ $* != *primary_slot_name* ]] && exec /bin/sed "$@"')).stdout)
        self.assertEqual(self.rejoin().returncode, 0)
        self.assertEqual(self.old.sql("SHOW work_mem"), [("7MB",)])

    def test_a_number_that_is_missing_does_not_start_the_old_primary(self):
        run_as_account("mkdir", f"{self.old.data}/pg_log")
        self.part()
        self.assertIn("so it is not started", self.rejoin(environment=self.shim("du", '[[ $* != */pg_log ]] && exec /bin/du "$@"')).stdout)
        self.assertFalse(self.old.running)


if __name__ == "__main__":
    unittest.main()
