"""coord-rejoin makes an old primary a standby of the new one, and keeps what only it had. Real servers; each test breaks something else."""
import glob
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import time
import unittest
import unittest.mock
from concurrent.futures import ThreadPoolExecutor

from test_lease_guard_support import BIN, SEGMENT_BYTES, Server, run, run_as_account, unreadable_directory, wait_until

REJOIN = os.environ["COORD_REJOIN"]
LOST_ORDERS = ("INSERT INTO orders VALUES (2001, 'lost, and with a comma'), (2002, 'lost')", "UPDATE orders SET word = 'changed' WHERE id = 7")


class Pair(unittest.TestCase):
    def server(self, **arguments):
        server = Server(**arguments)
        self.addCleanup(server.stop, "immediate")
        return server

    def setUp(self):
        self.old = self.server(settings={"wal_log_hints": "on", "max_wal_senders": "10"})
        self.old.must_open()
        self.old.sql("CREATE TABLE orders (id int PRIMARY KEY, word text)")
        self.old.sql("INSERT INTO orders SELECT i, 'both' FROM generate_series(1, 1000) i")
        self.new = self.server(copy_of=self.old)
        self.new.configure({"unix_socket_directories": f"'{self.new.directory}'"})

    def await_replay(self):
        end = self.old.sql("SELECT pg_current_wal_lsn()")[0][0]
        wait_until(lambda: self.new.sql("SELECT pg_last_wal_replay_lsn() >= %s", end)[0][0], "the standby has everything")

    def part(self, *, lost=True, orders=True, also=lambda: None):
        """The standby is promoted, and has not received what the old primary wrote last."""
        self.await_replay()
        if lost:
            self.new.stop("immediate")
            for statement in LOST_ORDERS if orders else ():
                self.old.sql(statement)
            also()
            connection = self.old.connect()
            connection.autocommit = False
            connection.cursor().execute("INSERT INTO orders VALUES (3001, 'rolled back')")
            connection.rollback()
            connection.close()
            self.old.stop("immediate")
            self.new.start()
        else:
            wait_until(lambda: self.old.sql("SELECT state FROM pg_stat_replication") == [("streaming",)], "the standby receives what the end writes")
            self.old.stop()
        self.new.sql("SELECT pg_promote()")
        self.new.must_open(epoch=2)
        self.new.sql("INSERT INTO orders VALUES (4001, 'new')")
        self.new.sql("CHECKPOINT")

    def part_after_a_slow_checkpoint(self):
        """A checkpoint takes minutes, and the rewound server replays from where it began."""
        self.old.configure({"checkpoint_timeout": "'1h'", "wal_keep_size": "'1GB'"})
        self.old.reload()
        self.old.sql("CREATE TABLE filler AS SELECT generate_series(1, 100000)")
        with subprocess.Popen([f"{BIN}/psql", "-Xq", "-d", self.old.dsn(), "-c", "SELECT pg_backup_start('spread')"], stdout=subprocess.DEVNULL):
            wait_until(lambda: "checkpoint starting: force wait" in self.old.log(), "a slow checkpoint")
            for _ in range(3):
                self.old.sql("INSERT INTO filler VALUES (0); SELECT pg_switch_wal()")
            self.old.sql("ALTER SYSTEM SET checkpoint_completion_target = 0")
            self.old.reload()
        self.part()

    def command(self, **changed):
        primary = changed.get("primary", f"host={self.new.directory} port=5432 user=postgres")
        scripts = {name: text for name, text in changed.items() if name.startswith(("pg_", "psql"))}
        return [changed.get("script", REJOIN), changed.get("data", self.old.data), self.programs(scripts) if scripts else BIN, primary, changed.get("local", self.old).dsn(), "site_a",
                os.path.join(BIN, "pg_ctl"), "-D", self.old.data, "-l", self.old.log_path, "-w", "start"]

    def programs(self, scripts):
        """PostgreSQL's programs, and shell scripts in place of some."""
        directory = os.path.join(self.old.directory, "bin")
        run_as_account("mkdir", directory)
        run_as_account("bash", "-c", 'ln -s "$1"/* "$2"/', "bash", BIN, directory)
        for name, text in scripts.items():
            run_as_account("bash", "-c", 'rm "$0" && printf "%s\\n" "#!/bin/bash" "$1" >"$0" && chmod +x "$0"', f"{directory}/{name}", text)
        return directory

    def shim(self, name, text):
        """An environment in which a shell script stands in for one of the system's programs."""
        directory = f"{self.old.directory}/shims"
        run_as_account("bash", "-c", 'mkdir -p "${0%/*}" && printf "%s\\n" "#!/bin/bash" "$1" >"$0" && chmod +x "$0"', f"{directory}/{name}", text)
        return {"PATH": f"{directory}:{os.environ['PATH']}"}

    def rejoin(self, **changed):
        done = run_as_account(*self.command(**changed), check=False, environment=changed.get("environment"), cwd=unreadable_directory())
        self.old.running = run("pg_ctl", "-D", self.old.data, "status", check=False).returncode == 0
        return done

    def trial(self):
        return run_as_account(*self.command()[:6], check=False).stdout

    def assert_whole(self, *more):
        """It streams, and holds exactly what the new primary does."""
        self.new.sql("INSERT INTO orders VALUES (5001, 'then')")
        wanted = self.new.sql("SELECT * FROM orders ORDER BY id")
        wait_until(lambda: self.old.sql("SELECT * FROM orders ORDER BY id") == wanted, "the old primary has what the new one has")
        self.assertEqual(self.old.sql("SELECT pg_is_in_recovery()"), [(True,)])
        self.assertEqual(self.new.sql("SELECT slot_name, active FROM pg_replication_slots"), [("site_a", True)])
        self.assertFalse(os.path.exists(f"{self.old.data}.rejoining"))
        self.assertEqual(self.old.sql("SHOW unix_socket_directories"), [(self.old.directory,)])  # its own settings

    def saved(self, name):
        path, = glob.glob(f"{self.old.data}.lost/*/{name}")
        with open(path, encoding="utf-8") as file:
            return file.read()

    def assert_saved(self):
        ledger = self.saved("ledger")
        self.assertIn("2 transactions", ledger)
        self.assertIn("postgres public.orders: 2 INSERT, 1 UPDATE", ledger)
        rows = self.saved("postgres.public.orders.*.csv")
        for row in ('2001,"lost, and with a comma"', "2002,lost", "7,changed"):
            self.assertIn(row, rows)
        self.assertNotIn("rolled back", rows)


class RejoinTest(Pair):
    def test_what_only_it_had_is_saved_and_it_follows(self):
        self.part()
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertRegex(done.stdout, "rewound; it streams on timeline 2")
        self.assert_whole()
        self.assert_saved()
        again = self.rejoin()  # by hand, though nothing is wrong
        self.assertRegex(again.stdout, "it is a standby; it streams on timeline 2")

    def test_another_standby_that_streams_is_not_taken_for_it(self):
        self.part()
        other = self.server(copy_of=self.new)  # its checkpoint removes the WAL that a rewind needs
        for _ in ("the copy", "a run that finds a standby"):
            done = self.rejoin(local=other)
            self.assertNotEqual(done.returncode, 0, done.stdout)
            self.assertIn("conninfo leads to another server", done.stdout)
            self.assertTrue(os.path.exists(f"{self.old.data}.rejoining/data/PG_VERSION"))
        self.assertEqual(self.rejoin().returncode, 0)
        self.assert_whole()

    def test_one_that_was_ended_in_order_follows_as_it_is(self):
        """Nothing is rewritten, so this also works on a mount point and before the new primary has made a checkpoint."""
        self.part(lost=False)
        done = self.rejoin(pg_rewind="exit 1")
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertRegex(done.stdout, "not rewound: it had nothing of its own; it streams on timeline 2")
        self.assert_whole()
        self.assertFalse(os.path.exists(f"{self.old.data}.lost"))

    def test_one_that_was_ended_in_order_and_waits_for_its_archive(self):
        """The old server has written everything, but its postmaster stays for as long as the archive hangs."""
        self.old.stop()
        self.old.configure({"archive_mode": "on", "archive_command": "'sleep 600'"})
        self.old.start()
        self.old.must_open()

        def end():
            run("pg_ctl", "-D", self.old.data, "-m", "fast", "-W", "stop")
            wait_until(lambda: re.search("state: +shut down\n", run("pg_controldata", "-D", self.old.data).stdout), "its last checkpoint")
            last = re.search("Latest checkpoint location: +(\\S+)", run("pg_controldata", "-D", self.old.data).stdout)[1]
            wait_until(lambda: self.new.sql("SELECT pg_last_wal_replay_lsn() > %s", last)[0][0], "the standby has it")
        with unittest.mock.patch.object(self.old, "stop", end):
            self.part(lost=False)
        done = self.rejoin(pg_rewind="exit 1")
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertRegex(done.stdout, "not rewound: it had nothing of its own; it streams on timeline 2")
        self.assert_whole()

    def test_one_that_was_ended_in_order_long_ago(self):
        """The new primary no longer has the WAL that the old server would need first."""
        self.part(lost=False)
        for _ in range(4):
            self.new.sql("INSERT INTO orders SELECT max(id) + 1 FROM orders")
            self.new.sql("SELECT pg_switch_wal()")
            self.new.sql("CHECKPOINT")
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertRegex(done.stdout, "copied; it streams on timeline 2")
        self.assert_whole()

    def test_one_that_wrote_after_it_was_ended_in_order(self):
        """Somebody has started the old server since, so its WAL ends after the fork."""
        self.part(lost=False)
        self.old.start()
        self.old.sql("CHECKPOINT")
        self.old.stop()
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertRegex(done.stdout, "(?m)^rewound; it streams on timeline 2")
        self.assert_whole()

    def test_it_runs_still_and_somebody_waits_in_a_session(self):
        self.part()
        self.old.start()
        self.old.connect()
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assert_whole()
        self.assert_saved()

    def test_its_postmaster_stands_still(self):
        self.part()
        self.old.start()
        with open(f"{self.old.data}/postmaster.pid", encoding="ascii") as file:
            os.kill(int(file.readline()), signal.SIGSTOP)
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assert_whole()

    def test_without_the_wal_it_is_copied(self):
        self.part()
        self.new.sql("SELECT pg_switch_wal()")
        done = self.rejoin(pg_rewind="echo could not find previous WAL record >&2; exit 1",
                           pg_basebackup=f'! flock -n {self.old.directory} true && exec {BIN}/pg_basebackup "$@"')  # a neighbor's copy must wait
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertRegex(done.stdout, "copied; it streams on timeline 2")
        run_as_account("flock", "-n", self.old.directory, "true")  # but not for as long as the server runs
        self.assert_whole()
        self.assert_saved()

    def test_it_is_copied_when_it_is_not_known_to_have_checksums_too(self):
        self.test_it_is_copied_when_only_the_new_primary_has_checksums(pg_controldata=f'{BIN}/pg_controldata "$@" | grep -v checksum')

    def test_it_is_copied_when_only_the_new_primary_has_checksums(self, **changed):
        if self.new.sql("SHOW data_checksums") == [("on",)]:
            self.skipTest("initdb of this version enables them")
        self.new.stop()
        run("pg_checksums", "--enable", "--no-sync", "-D", self.new.data)
        self.new.start()
        self.part()
        self.assertRegex(self.rejoin(**changed).stdout, "(?m)^copied; it streams on timeline 2")
        self.assert_whole()

    def test_nothing_changes_where_the_new_primary_is_none(self):
        self.part()
        other = self.server(start=False)
        settings = os.path.join(other.data, "postgresql.conf")
        shutil.move(settings, other.directory)
        shutil.rmtree(other.data)
        run("initdb", "-D", other.data, "-A", "trust", "-U", "postgres", "-N", f"--wal-segsize={SEGMENT_BYTES >> 20}")
        shutil.move(os.path.join(other.directory, "postgresql.conf"), settings)
        other.start()
        other.must_open()
        for primary, why in ((f"host={self.new.directory}x port=5432 user=postgres", "does not answer a replication connection: No such file"),
                             (f"host={other.directory} port=5432 user=postgres", "another database")):
            before = subprocess.run(["find", self.old.data, "-newer", __file__, "-printf", "%p %s %T@\n"], capture_output=True, text=True, check=True).stdout
            done = self.rejoin(primary=primary)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(why, done.stdout)
            after = subprocess.run(["find", self.old.data, "-newer", __file__, "-printf", "%p %s %T@\n"], capture_output=True, text=True, check=True).stdout
            self.assertEqual(before, after)

    def test_it_may_be_broken_off_at_any_moment(self):
        self.part()
        chance = random.Random(7)
        for _ in range(12):
            child = subprocess.Popen(["setsid", "runuser", "-u", "postgres", "--", *self.command()] if os.geteuid() == 0 else ["setsid", *self.command()],
                                     stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            time.sleep(chance.uniform(0.05, 1.5))
            subprocess.run(["pkill", "-KILL", "-s", str(child.pid)], check=False)
            child.wait()
        # A program that was just being started escapes the signal, and rightly keeps the lock until it ends.
        run_as_account("flock", "-w", "60", f"{self.old.data}.rejoining/lock", "true", check=False)
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assert_whole()
        self.assert_saved()

    def test_it_waits_for_the_new_primarys_first_checkpoint_whatever_the_wall_clock_does(self):
        self.await_replay()
        checkpointer = self.new.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")[0][0]
        os.kill(checkpointer, signal.SIGSTOP)
        self.new.sql("SELECT pg_promote()")
        self.new.must_open(epoch=2)
        self.shim("leaps", "set -T; trap 'SECONDS=$((SECONDS + 1000))' DEBUG")  # libfaketime has no effect on bash
        with ThreadPoolExecutor(1) as pool:
            try:
                rejoin = pool.submit(self.rejoin, environment={"BASH_ENV": f"{self.old.directory}/shims/leaps"})
                wait_until(lambda: rejoin.done() or os.path.exists(f"{self.old.data}.rejoining/progress"), "its wait")
            finally:
                os.kill(checkpointer, signal.SIGCONT)
            self.new.sql("CHECKPOINT")
            self.assertIn("it streams on timeline 2", rejoin.result().stdout)

    def test_an_empty_lock_file_is_nobodys(self):
        self.part()
        run_as_account("touch", f"{self.old.data}/postmaster.pid")
        account = {"user": "postgres", "group": "postgres"} if os.geteuid() == 0 else {}
        with subprocess.Popen(["sleep", "60"], cwd=self.old.data, **account) as starting:
            refused = self.rejoin()
            starting.kill()
        self.assertIn("somebody is starting the old server", refused.stdout)
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assert_whole()

    def test_the_number_of_a_single_user_server_may_be_another_process(self):
        self.test_the_process_that_has_got_the_old_servers_number_is_left_alone(sign="-")

    def test_the_process_that_has_got_the_old_servers_number_is_left_alone(self, sign=""):
        self.part()
        account = {"user": "postgres", "group": "postgres"} if os.geteuid() == 0 else {}
        with subprocess.Popen(["sleep", "600"], cwd="/", **account) as stranger:
            try:
                run_as_account("bash", "-c", f'printf "%s\\n" {sign}{stranger.pid} "$0" >"$0/postmaster.pid"', self.old.data)
                done = self.rejoin()
                self.assertIsNone(stranger.poll())
            finally:
                stranger.kill()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assert_whole()

    def test_its_own_files_are_on_the_disk_before_the_rewind_and_before_the_start(self):
        """No kill shows what a power cut loses, so this notes what is synced."""
        notes = f"{self.old.directory}/notes"
        run_as_account("mkdir", f"{self.old.data}/pg_log")
        run_as_account("touch", f"{self.old.data}/pg_log/incident.log")
        self.part()
        done = self.rejoin(environment=self.shim("sync", f'printf "%s\\n" "$@" >>{notes}'),
                           pg_rewind=f'[[ " $* " = *--dry-run* ]] || echo REWIND >>{notes}; exec {BIN}/pg_rewind "$@"')
        self.assertEqual(done.returncode, 0, done.stdout)
        with open(notes, encoding="utf-8") as file:
            before, after = file.read().split("REWIND")
        self.assertTrue(before.endswith(f"{self.old.data}.rejoining\n{self.old.directory}\n"), "so is the move aside")
        for name in ("postgresql.auto.conf", "pg_hba.conf", "pg_log/incident.log"):
            self.assertIn(f"/settings.new/{name}\n", before)
            self.assertRegex(after, f"rejoining/(data|copy)/{name}\n")
        self.assertRegex(after, "rejoining/(data|copy)/postgresql.auto.conf.new\n", "it is synced before it replaces the old one")
        self.assertTrue(os.path.exists(f"{self.old.data}/pg_log/incident.log"))

    def test_the_newer_server_is_left_alone(self):
        """A recovered cluster has forgotten the failover, and has opened the first primary again."""
        self.part()
        self.old.start()
        self.old.must_open()
        self.old, self.new = self.new, self.old
        self.assertIn("may be the newer one", self.rejoin().stdout)
        self.assertEqual(self.old.sql("SELECT word FROM orders WHERE id = 4001"), [("new",)])
        self.assertEqual(self.new.sql("SELECT * FROM pg_replication_slots"), [])

    def test_what_a_rejoin_of_long_ago_has_left_is_no_obstacle(self):
        self.part()
        run_as_account("mkdir", "-p", f"{self.old.data}.rejoining/data/base")
        done = self.rejoin(data=f"{self.old.data}/")
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assert_whole()

    def test_a_person_has_completed_a_try_that_saved_nothing(self):
        self.part(lost=False)
        run_as_account("bash", "-c", 'mkdir -p "$0.rejoining" "$0.lost/half" && ln -s "$0.lost/half" "$0.rejoining/saved"', self.old.data)
        self.assertEqual(self.rejoin().returncode, 0)
        self.assert_whole()

    def test_a_copy_that_broke_off_leaves_room_for_the_next(self):
        self.part()
        copy = f"{self.old.data}.rejoining/copy"
        run_as_account("mkdir", "-p", f"{copy}/base")
        df = f'#!/bin/bash\n[ -e {copy} ] && printf "\\n- - - 0" || /usr/bin/df "$@"'
        run_as_account("bash", "-c", 'echo "$1" >"$0" && chmod +x "$0"', f"{self.old.directory}/df", df)
        done = self.rejoin(pg_rewind="echo could not find previous WAL record >&2; exit 1", environment={"PATH": f"{self.old.directory}:{os.environ['PATH']}"})
        self.assertRegex(done.stdout, "copied; it streams on timeline 2")

    def test_the_new_primary_has_removed_wal_from_before_the_last_common_checkpoint(self):
        self.part_after_a_slow_checkpoint()
        archived = {f"{name}.done" for name in os.listdir(f"{self.old.data}/pg_wal") if len(name) == 24}
        status = f"{self.old.data}/pg_wal/archive_status"
        run_as_account("touch", *(f"{status}/{name}" for name in archived))
        gone = {name for name in archived if name[:24] < min(os.listdir(f"{self.new.data}/pg_wal"))}
        self.assertRegex(self.rejoin().stdout, "(?m)^rewound; it streams on timeline 2")
        back = {name for name in gone if os.path.exists(f"{self.old.data}/pg_wal/{name[:24]}")}
        self.assertTrue(back and back <= set(os.listdir(status)), f"{back} must still count as archived")
        self.assert_whole()

    def test_the_target_of_a_restore_of_long_ago(self):
        """A primary ignores it. A standby would stop there, promote itself, and put its timeline into the archive."""
        self.old.sql("ALTER SYSTEM SET recovery_target_time = '2024-01-01 00:00:00+00'")
        self.old.sql("ALTER SYSTEM SET recovery_target_action = promote")
        self.old.configure({"recovery_target_timeline": "current"})
        self.part(lost=False)
        self.assertIn("remove recovery_target_timeline", self.rejoin().stdout)
        with open(f"{self.old.data}/postgresql.auto.conf", "a", encoding="utf-8") as file:
            file.write("recovery_target_timeline = 'latest'\n")  # as ALTER SYSTEM would mend it
        self.assertEqual(self.rejoin().returncode, 0)
        self.assert_whole()

    def test_it_gets_none_of_the_other_sites_settings(self):
        for server, name in (self.old, "a"), (self.new, "b"):
            run_as_account("bash", "-c", 'mkdir "$0" && echo "cluster_name = $1" >"$0/$1.conf"', f"{server.data}/conf.d", name)
            server.configure({"include_dir": "'conf.d'"})
            run_as_account("bash", "-c", 'echo "$1" | tee "$0/.walg.json" >"$0/pg_server.key"', server.data, name)
        self.part()
        self.assertEqual(self.rejoin().returncode, 0)
        self.assertEqual(run_as_account("cat", f"{self.old.data}/.walg.json", f"{self.old.data}/pg_server.key").stdout.split(), ["a", "a"])
        self.assertEqual(os.listdir(f"{self.old.data}/conf.d"), ["a.conf"])

    def test_defaults_that_are_meant_for_clients(self):
        self.part()
        self.old.configure({"statement_timeout": "1", "default_transaction_isolation": "serializable"})
        self.assertRegex(self.rejoin().stdout, "rewound; it streams on timeline 2")
        self.assert_saved()

    def test_an_address_stays_in_its_settings_only_while_the_name_fails(self):
        self.part(lost=False)
        place = self.new.directory
        primary = f"user=postgres host='{place},{place}' hostaddr='127.0.0.77,' port='5432'"
        self.assertIn('role "nobody" does not exist', self.rejoin(primary=primary.replace("=postgres", "=nobody")).stdout.splitlines()[-1])
        self.assertEqual(self.rejoin(primary=primary).returncode, 0)
        wait_until(lambda: self.old.sql("SHOW primary_conninfo")[0][0].endswith(f" host='{place}' port='5432'") or self.rejoin(primary=primary) is None,
                   "a try in which the name answers within its second")
        self.assertRegex(self.old.sql("SHOW primary_conninfo")[0][0], "^dbname=postgres ", "for sync_replication_slots")

    def test_a_restored_backup_of_the_new_primary_is_left_alone(self):
        self.part()
        self.old = self.server(copy_of=self.new, start=False)
        os.remove(f"{self.old.data}/standby.signal")
        self.assertIn("it is no old primary", self.rejoin().stdout)
        self.assertTrue(os.path.exists(f"{self.old.data}/backup_label") and not os.path.exists(f"{self.old.data}.rejoining"))
        os.remove(f"{self.old.data}/backup_label")  # as from a snapshot
        self.assertIn("either a copy", self.rejoin().stdout)

    def test_a_trial_finds_that_no_slot_would_be_left(self):
        self.await_replay()
        self.new.sql("SELECT pg_create_physical_replication_slot('other' || i) FROM generate_series(2, current_setting('max_replication_slots')::int) i")
        trial = self.command()[:6]
        self.assertEqual(run_as_account(*trial).stdout, "")
        self.new.sql("SELECT pg_create_physical_replication_slot('last')")
        self.assertIn("no replication slot left", run_as_account(*trial, check=False).stdout)

    def test_a_trial_tells_a_failed_handshake_from_a_server_that_is_away(self):
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        trial = self.command(primary=f"host=127.0.0.1 port={port} user=postgres sslmode=require")[:6]
        self.assertEqual(run_as_account(*trial, check=False).returncode, 75)
        self.old.configure({"listen_addresses": "'127.0.0.1'", "port": str(port)})
        self.old.port = port
        self.old.restart()
        self.assertIn("does not support SSL", run_as_account(*trial, check=False).stdout)

    def test_its_start_program_gives_up_waiting_while_the_server_runs(self):
        self.part()
        command = self.command()
        done = run_as_account(*command[:6], "bash", "-c", '"$@"; exit 1', "bash", *command[6:], check=False)
        self.old.running = True
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assert_whole()

    def test_it_has_no_postgresql_auto_conf(self):
        self.part(lost=False)
        os.remove(f"{self.old.data}/postgresql.auto.conf")
        self.assertEqual(self.rejoin().returncode, 0)

    def test_a_relative_link_is_left_alone(self):
        self.part()
        run_as_account("ln", "-s", "data", f"{self.old.directory}/link")
        self.assertIn("is a relative link", self.rejoin(data=f"{self.old.directory}/link").stdout)
        [(folder,)] = self.new.sql("SELECT concat_ws('_', 'PG', current_setting('server_version_num')::int / 10000, catalog_version_no) FROM pg_control_system()")
        run_as_account("mkdir", "-p", f"{self.old.directory}/space/{folder}", f"{self.old.data}/space/{folder}")
        for target, why in (("../../space", "is a relative link"), (f"{self.old.data}/space", "leads into the data directory")):
            run_as_account("ln", "-sfn", target, f"{self.old.data}/pg_tblspc/16500")
            self.assertIn(why, self.rejoin().stdout)

    def test_files_of_its_own_that_are_read_only_or_named_like_postgresqls(self):
        for server, name in (self.old, "a"), (self.new, "b"):
            run_as_account("bash", "-c", 'cd "$0" && mkdir keys && echo "$1" | tee keys/root.key >server.key && chmod 400 server.key', server.data, name)
        run_as_account("bash", "-c", 'mkdir "$0" && touch "$0/old" && chmod u-w "$0"', f"{self.old.data}/pg_archive")
        run_as_account("bash", "-c", 'mkdir -m 555 "$0/more" && mkdir "$1/more" && touch "$1/more/theirs"', self.old.data, self.new.data)
        os.chmod(f"{self.old.data}/keys/root.key", 0o640 if os.geteuid() == 0 else 0o600)
        os.chown(f"{self.old.data}/keys/root.key", os.geteuid(), -1)
        self.part()
        self.assertIn("pg_rewind may have to write into", self.rejoin().stdout)
        os.chmod(f"{self.old.data}/pg_archive", 0o700)
        done = self.rejoin(pg_rewind=f'find {self.old.data}.rejoining/settings/* -prune -type d -printf "%f\\n" >{self.old.directory}/kept; exec {BIN}/pg_rewind "$@"')
        self.assertRegex(done.stdout, "(?m)^rewound; it streams on timeline 2")
        self.assertEqual(run_as_account("cat", f"{self.old.directory}/kept").stdout.split(), ["keys", "more", "pg_archive"])  # and no folder of PostgreSQL's
        self.assertEqual(run_as_account("cat", *(f"{self.old.data}/{name}" for name in ("server.key", "keys/root.key", "pg_archive/old"))).stdout.split(), ["a", "a"])
        self.assertEqual(os.stat(f"{self.old.data}/keys/root.key").st_mode & 0o77, 0)

    def test_the_new_primary_keeps_what_it_writes_meanwhile(self):
        self.part()
        psql = f"{BIN}/psql -Xq -d '{self.new.dsn()}'"
        write = f"for i in 1 2 3; do {psql} -c 'INSERT INTO orders SELECT 10000 * '$i' + i FROM generate_series(1, 10) i' -c 'SELECT pg_switch_wal()' -c CHECKPOINT; done >/dev/null"
        done = self.rejoin(pg_rewind=f'{BIN}/pg_rewind "$@" || exit; [[ " $* " = *--dry-run* ]] || {{ {write}; }}')
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assert_whole()

    def test_no_function_of_the_databases_owner_is_called(self):
        self.part(lost=False)
        self.new.sql("CREATE FUNCTION public.pg_is_in_recovery() RETURNS bool RETURN true; ALTER DATABASE postgres SET search_path = public, pg_catalog")
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_a_right_that_is_missing_costs_no_new_copy(self):
        self.part()
        self.new.sql("CREATE ROLE replicator LOGIN REPLICATION")
        done = self.rejoin(primary=f"host={self.new.directory} port=5432 user=replicator")
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn("permission denied", done.stdout)
        self.assertTrue(os.path.exists(f"{self.old.data}/standby.signal"), "the seal")

    def test_its_settings_may_be_mended_between_two_tries(self):
        run_as_account("touch", f"{self.old.data}/a file of ours")
        self.part()
        self.old.configure({"max_connections": "15"})  # the new primary has 20, and a standby needs as many
        failed = self.rejoin()
        self.assertNotEqual(failed.returncode, 0)
        self.assertIn("needs max_connections = 20, but its next start has 15", failed.stdout.splitlines()[-1])
        self.old.configure({"max_connections": "20"})
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assert_whole()
        self.assertTrue(os.path.exists(f"{self.old.data}/a file of ours"))

    def test_the_new_primary_has_gone_on_for_long(self):
        """The new primary no longer has the WAL that a standby would need first; pg_rewind does not notice that."""
        self.part()
        for _ in range(4):
            self.new.sql("INSERT INTO orders SELECT max(id) + 1 FROM orders")
            self.new.sql("SELECT pg_switch_wal()")
            self.new.sql("CHECKPOINT")
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertRegex(done.stdout, "copied")
        self.assert_whole()
        self.assert_saved()

    def test_somebody_starts_the_old_server_meanwhile(self):
        self.part()
        start = f"{BIN}/pg_ctl -D {self.old.data} -l {self.old.log_path} -w start >/dev/null 9>&-"
        done = self.rejoin(pg_rewind=f'{BIN}/pg_rewind "$@" && [[ " $* " = *--dry-run* ]] && {start}')
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn("somebody has started", done.stdout)
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assert_whole()

    def test_a_mount_point_is_left_alone(self):
        self.part()
        self.old.start()
        for path in (self.old.data, f"{self.old.data}/pg_hba.conf"):
            done = run_as_account("unshare", "-rm", "bash", "-c", 'mount --bind "$0" "$0" && exec "$@"', path, *self.command(), check=False)
            self.assertIn(f"{path} is a mount point", done.stdout)
        self.assertEqual(self.old.sql("SELECT 1"), [(1,)])

    def test_no_new_copy_leaves_a_volume_for_the_wal_behind(self):
        self.part()
        done = run_as_account("unshare", "-rm", "bash", "-c", 'mount --bind "$0" "$0" && exec unshare --map-user="$1" "${@:2}"', f"{self.old.data}/pg_wal",
                              str(os.stat(self.old.data).st_uid), *self.command(pg_rewind="echo it cannot; exit 1"), check=False)
        self.assertIn("pg_wal is a mount point", done.stdout)
        self.assertTrue(os.path.exists(f"{self.old.data}/PG_VERSION"))

    def test_a_volume_that_was_left_in_the_old_directory_is_not_emptied(self):
        self.part()
        self.assertEqual(self.rejoin().returncode, 0)
        left = f"{self.old.data}.rejoining/data/pg_wal"
        run_as_account("mkdir", "-p", left)
        mounted = self.shim("mountpoint", "true")  # in a namespace of its own it could not see the running server
        self.assertIn("unmount it there", self.rejoin(environment=mounted).stdout)
        self.assertTrue(os.path.exists(left))

    def test_tablespaces_and_a_linked_pg_wal(self):
        """They are rewound where they are; a new copy would leave the old ones behind."""
        place, wal = os.path.join(self.old.directory, "space"), os.path.join(self.old.directory, "wal")
        run_as_account("mkdir", place)
        self.new.stop()
        self.old.stop()
        run_as_account("mv", f"{self.old.data}/pg_wal", wal)
        run_as_account("ln", "-s", wal, f"{self.old.data}/pg_wal")
        self.old.start()
        self.old.must_open()
        self.old.sql(f"CREATE TABLESPACE space LOCATION '{place}'")
        self.old.sql("CREATE TABLE there (id int) TABLESPACE space")
        shutil.rmtree(self.new.data)
        run("pg_basebackup", "-D", self.new.data, "-d", self.old.dsn(), "-R", "-c", "fast", "--no-sync", "-T", f"{place}={self.new.directory}/space")
        self.new.configure({"unix_socket_directories": f"'{self.new.directory}'"})
        self.new.start()
        self.part(also=lambda: self.old.sql("INSERT INTO there VALUES (77)"))
        done = self.rejoin(pg_rewind="echo could not find previous WAL record >&2; exit 1")
        self.assertIn("made by hand", done.stdout)
        done = self.rejoin()
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assert_whole()
        self.assertIn("77", self.saved("postgres.public.there.*.csv"))
        self.assertTrue(os.path.islink(f"{self.old.data}/pg_wal"))
        self.assertEqual(self.old.sql("SELECT * FROM there"), [])


if __name__ == "__main__":
    unittest.main()
