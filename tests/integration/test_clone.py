"""coord-clone: a copy of the standby for a drill, promoted beside it. Nothing of the service notices, and nothing is left, whenever it is broken off."""
import os
import pwd
import random
import shutil
import signal
import socket
import subprocess
import time
import unittest

import psycopg2
import yaml
from test_lease_guard_support import BIN, GuardSocket, Server, fields, run_as_account, unreadable_directory, wait_until

CLONE = os.environ["COORD_CLONE"]


class CloneTest(unittest.TestCase):
    def server(self, **arguments):
        server = Server(**arguments)
        self.addCleanup(server.stop, "immediate")
        return server

    def setUp(self):
        self.primary = self.server(settings={"timezone": "'Asia/Tokyo'", "min_wal_size": "128MB", "track_commit_timestamp": "on"})
        self.primary.must_open()
        self.primary.sql("CREATE TABLE orders AS SELECT i AS id FROM generate_series(1, 100000) i")
        self.standby = self.server(copy_of=self.primary)
        self.follow()
        self.home = os.path.join(self.standby.directory, "drills/app")
        run_as_account("mkdir", os.path.dirname(self.home))
        self.addCleanup(self.clone, "drop", check=False)

    def follow(self):
        end = self.primary.sql("SELECT pg_current_wal_lsn()")[0][0]
        wait_until(lambda: self.standby.sql("SELECT pg_last_wal_replay_lsn() >= %s", end)[0][0], "the standby has everything")

    def command(self, order, *, source=None, local=None, rate="1048576", pods=(), programs=BIN):
        source = source or self.standby
        return [CLONE, order, self.home, *([source.data, programs, (local or source).dsn(), rate, *pods] if order == "make" else [])]

    def clone(self, order, *, check=True, environment=None, **changed):
        return run_as_account(*self.command(order, **changed), check=check, environment=environment, cwd=unreadable_directory())

    def refuses(self, order, why, **changed):
        done = self.clone(order, check=False, **changed)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(why, done.stdout)

    def connect(self):
        connection = psycopg2.connect(f"host={self.home}/run user=postgres dbname=postgres")
        connection.autocommit = True
        return connection

    def ask(self, statement):
        connection = self.connect()
        try:
            with connection.cursor() as cursor:
                cursor.execute(statement)
                return cursor.fetchall() if cursor.description else None
        finally:
            connection.close()

    def test_defaults_that_are_meant_for_clients(self):
        """The session that keeps the WAL is idle during the copy, which takes seconds at this rate."""
        self.primary.sql("ALTER DATABASE postgres SET default_transaction_isolation = serializable")
        self.primary.sql("ALTER DATABASE postgres SET statement_timeout = 1; ALTER ROLE postgres SET default_transaction_read_only = on")
        self.standby.configure({"idle_session_timeout": "500", "client_min_messages": "debug5", "lc_monetary": "'POSIX'"})
        self.standby.restart()
        self.clone("make", rate="10240")
        self.assertNotIn("idle-session timeout", self.standby.log())
        self.assertEqual(self.ask("SHOW lc_monetary"), [("POSIX",)])  # it decides what a stored amount is worth

    def test_a_database_with_more_replication_origins_than_postgresql_allows_by_default(self):
        for server in (self.standby, self.primary):
            server.configure({name: "20" for name, in server.sql("SELECT name FROM pg_settings WHERE name IN ('max_replication_slots', 'max_active_replication_origins')")})
            server.restart()
        self.primary.must_open()
        self.primary.sql("SELECT pg_replication_origin_create(i::text) FROM generate_series(1, 11) i")
        self.primary.sql("SELECT pg_replication_origin_advance(roname, '0/1') FROM pg_replication_origin")
        self.primary.sql("DELETE FROM orders WHERE id = 1")
        self.follow()
        self.clone("make")

    def test_another_standby_than_the_one_in_the_directory_is_not_copied(self):
        """The drill would pass with another service's data, and hand it to this service's pods."""
        self.refuses("make", "conninfo leads to another server", local=self.server(copy_of=self.primary))
        self.assert_nothing_left()

    def test_a_standby_that_is_stopped_is_no_mistake_in_the_file(self):
        self.standby.stop()
        self.refuses("make", "the standby does not answer")

    def test_nor_is_a_standby_that_stops_between_two_questions(self):
        """A script in front of the real psql stops the server after the first answer."""
        programs = os.path.join(self.standby.directory, "bin")
        run_as_account("mkdir", programs)
        with open(os.path.join(programs, "psql"), "w", encoding="utf-8") as script:
            script.write(f'#!/bin/sh\n{BIN}/psql "$@" && {BIN}/pg_ctl stop -s -m immediate -D {self.standby.data}\n')
        os.chmod(script.name, 0o755)
        self.standby.running = False  # the script stops it
        self.refuses("make", "the standby does not answer at conninfo", programs=programs)
        self.assertEqual(os.listdir(os.path.dirname(self.home)), [])

    def assert_nothing_left(self):
        self.assertEqual(os.listdir(os.path.dirname(self.home)), [])
        places = [os.path.join("/proc", pid, "cwd") for pid in os.listdir("/proc") if pid.isdigit()]
        self.assertEqual([place for place in places if os.path.islink(place) and self.home in self.target(place)], [])
        wait_until(lambda: self.standby.sql("SELECT count(*) FROM pg_replication_slots") == [(0,)], "the standby keeps no WAL for it")

    @staticmethod
    def target(place):
        try:
            return os.readlink(place)
        except OSError:
            return ""  # it has ended

    def test_it_has_the_data_and_takes_writes_and_the_service_does_not_notice(self):
        settings = self.standby.sql("SELECT name, setting FROM pg_settings WHERE source <> 'client' ORDER BY name")
        said = self.clone("make").stdout
        self.assertRegex(said, r"as of \d{4}-\d\d-\d\d [\d:]{8} UTC, promoted, takes writes")
        self.assertEqual(self.ask("SELECT count(*), current_setting('timezone') FROM orders"), [(100000, "Asia/Tokyo")])
        self.assertEqual(self.ask("SELECT current_setting('min_wal_size'), count(pg_xact_commit_timestamp(xmin)) FROM orders"), [("128MB", 100000)])
        self.ask("DELETE FROM orders")
        self.primary.sql("INSERT INTO orders VALUES (0)")
        self.follow()
        self.assertEqual(self.standby.sql("SELECT count(*) FROM orders"), [(100001,)])
        self.assertEqual(self.primary.sql("SELECT count(*) FROM pg_stat_replication"), [(1,)])
        self.assertEqual(self.standby.sql("SELECT name, setting FROM pg_settings WHERE source <> 'client' ORDER BY name"), settings)
        self.assertEqual(self.clone("drop").stdout, "nothing is left of it\n")
        self.assert_nothing_left()

    def test_a_transaction_with_many_subtransactions_is_open_meanwhile(self):
        """A standby that starts from such a checkpoint lets nobody in until it has seen that transaction end, and the copy never will."""
        connection = self.primary.connect()
        self.addCleanup(connection.close)
        connection.cursor().execute("BEGIN;" + "SAVEPOINT s; INSERT INTO orders VALUES (0);" * 100)
        self.primary.sql("CHECKPOINT")
        self.follow()
        self.standby.sql("CHECKPOINT")
        run_as_account("timeout", "100", *self.command("make"))
        self.assertEqual(self.ask("SELECT count(*) FROM orders"), [(100000,)])

    def test_of_the_other_libraries_only_timescaledb_is_loaded(self):
        """A harmless library stands in for it."""
        timescale = os.path.join(os.path.dirname(self.standby.library), "timescaledb.so")
        shutil.copy(self.standby.sql("SELECT setting || '/auto_explain.so' FROM pg_config WHERE name = 'PKGLIBDIR'")[0][0], timescale)
        self.standby.configure({"shared_preload_libraries": f"'pg_prewarm, {timescale}, {self.standby.library}'"})
        self.standby.restart()
        self.clone("make")
        self.assertEqual(self.ask("SELECT current_setting('shared_preload_libraries'), current_setting('timescaledb.max_background_workers')"),
                         [(f"{timescale}, {self.standby.library}", "0")])

    def test_the_copy_waits_for_no_spread_restartpoint(self):
        self.standby.configure({"log_checkpoints": "on"})
        self.standby.reload()
        self.primary.sql("CHECKPOINT")
        self.follow()
        self.clone("make")
        self.assertRegex(self.standby.log(), "restartpoint starting:.* (immediate|fast)")

    def test_it_follows_nobody_gets_no_lease_and_reaches_no_network(self):
        self.clone("make")
        self.assertEqual(self.ask("SELECT current_setting('primary_conninfo'), current_setting('archive_mode'), "
                                  "current_setting('max_logical_replication_workers'), current_setting('listen_addresses')"), [("", "off", "0", "127.0.0.1")])
        guard = GuardSocket(os.path.join(self.home, "data/pg_stat_tmp/lease_guard.sock"))
        now = fields(guard.ask("now"))
        self.assertEqual(guard.ask(f"open instance={now['instance']} epoch=9 t0_us={now['now_us']} hold_ms=1000"), "refused reason=clone")
        guard.close()
        with self.connect() as connection, connection.cursor() as cursor:
            cursor.execute("CREATE TEMP TABLE devices (line text); COPY devices FROM PROGRAM 'tail -n +3 /proc/net/dev'; SELECT line FROM devices")
            self.assertEqual([line.split(":")[0].strip() for line, in cursor.fetchall()], ["lo"])

    def test_a_restart_by_hand_does_not_open_it_in_the_hosts_network(self):
        self.clone("make")
        done = run_as_account(f"{BIN}/pg_ctl", "restart", "-D", f"{self.home}/data", "-l", f"{self.home}/log", check=False)
        self.assertNotEqual(done.returncode, 0, done.stdout)

    def test_its_programs_are_ended_though_somebody_has_removed_its_directory(self):
        self.clone("make")
        pid = run_as_account(*self.command("run"), "sh", "-c", "cd /; sleep 600 >/dev/null 2>&1 & echo $!").stdout.strip()
        shutil.rmtree(self.home)
        self.clone("drop")
        wait_until(lambda: self.target(f"/proc/{pid}/cwd") == "", "the program has ended")

    def test_it_looks_for_libraries_where_the_standby_does(self):
        self.standby.configure({"dynamic_library_path": "'/opt/lib:$libdir'"})
        self.standby.restart()
        self.clone("make")
        self.assertEqual(self.ask("SHOW dynamic_library_path"), [("/opt/lib:$libdir",)])

    def test_it_reaches_no_socket_of_the_standby(self):
        apart = os.path.join(self.standby.directory, "sockets")
        run_as_account("mkdir", apart)
        self.standby.stop("fast")
        self.standby.configure({"unix_socket_directories": f"'{self.standby.directory}, {apart}'"})
        self.standby.start()
        self.clone("make")
        self.ask("CREATE EXTENSION dblink")
        self.ask(f"SELECT dblink_connect('{self.standby.dsn(host=self.home + '/run')}')")
        for place in (self.standby.directory, apart):  # the first directory holds the clone, too
            psycopg2.connect(self.standby.dsn(host=place)).close()
            self.assertRaisesRegex(psycopg2.Error, "could not establish", self.ask, f"SELECT dblink_connect('{self.standby.dsn(host=place)}')")

    def test_a_program_runs_in_its_network_and_ends_with_it(self):
        self.refuses("run", "no copy runs")
        self.clone("make")
        said = run_as_account(*self.command("run"), "sh", "-c", f"{BIN}/psql -XAt postgres -c 'SHOW cluster_name'; readlink /proc/self/ns/net; "
                              "cd /; sleep 600 >/dev/null 2>&1 & echo $!").stdout.split()
        self.assertEqual(said[0], "drill")
        self.assertEqual(run_as_account("bash", "-c", 'umask 027 && exec "$@"', "bash", *self.command("run"), "sh", "-c", "umask").stdout, "0027\n")
        self.assertNotEqual(said[1], os.readlink("/proc/self/ns/net"))
        self.assertEqual(self.target(f"/proc/{said[2]}/cwd"), "/")
        self.clone("drop")
        wait_until(lambda: self.target(f"/proc/{said[2]}/cwd") == "", "the program has ended")

    def test_from_outside_one_role_logs_in_and_with_no_password_of_production(self):
        self.primary.sql("CREATE ROLE shop LOGIN PASSWORD 'real'; CREATE ROLE boss LOGIN SUPERUSER PASSWORD 'real'")
        self.follow()
        with socket.create_server(("127.0.0.9", 0)) as free:
            listen = "%s:%d" % free.getsockname()
        self.refuses("make", "no superuser", pods=(listen, "boss"))
        for number, right in enumerate(("IN ROLE boss", "CREATEROLE", "REPLICATION", "IN ROLE mighty1", "IN ROLE pg_execute_server_program",
                                        "IN ROLE pg_read_server_files", "IN ROLE pg_write_server_files")):
            self.primary.sql(f"CREATE ROLE mighty{number} LOGIN NOINHERIT {right}")
            self.follow()
            self.refuses("make", "no superuser", pods=(listen, f"mighty{number}"))
        self.clone("make", pods=(listen, "shop"))
        with open(os.path.join(self.home, "run/pods.yaml"), encoding="utf-8") as file:
            policy, secret = yaml.safe_load_all(file)
        self.assertRegex(policy["metadata"]["annotations"]["clone"], "^[0-9a-f]{16}$")  # by which `admit` knows an earlier drill's leftovers
        login = {"dbname": "postgres", **{key[2:].lower(): value for key, value in secret["stringData"].items()}}
        with psycopg2.connect(**login).cursor() as cursor:
            cursor.execute("SHOW cluster_name")
            self.assertEqual(cursor.fetchall(), [("drill",)])
        for wrong in ({"password": "real"}, {"user": "boss", "password": "real"}, {"sslmode": "disable"}):
            self.assertRaisesRegex(psycopg2.OperationalError, "FATAL", psycopg2.connect, **{**login, **wrong})
        self.clone("drop")
        self.assertRaisesRegex(psycopg2.OperationalError, "refused", psycopg2.connect, **login)
        self.assert_nothing_left()

    def test_another_relay_on_its_port_does_not_pass_for_its_own(self):
        self.primary.sql("CREATE ROLE shop LOGIN")
        self.follow()
        with socket.create_server(("127.0.0.9", 0)) as free:
            port = free.getsockname()[1]
        account = pwd.getpwuid(os.stat(self.standby.data).st_uid)  # only one's own processes are named by ss
        with subprocess.Popen(["socat", f"TCP4-LISTEN:{port},bind=127.0.0.9,reuseaddr,fork", "/dev/null"], cwd="/",
                              **({"user": account.pw_uid, "group": account.pw_gid} if os.geteuid() == 0 else {})) as other:
            try:
                self.refuses("make", "is the port free", pods=(f"127.0.0.9:{port}", "shop"))
            finally:
                other.kill()
        self.assert_nothing_left()

    def test_a_stray_file_does_not_keep_it_running(self):
        self.clone("make")
        stray = os.path.join(self.home, "result.txt")
        run_as_account("touch", stray)
        self.refuses("drop", f"move {stray} away")
        self.assertEqual(os.listdir(self.home), ["result.txt"])
        os.unlink(stray)
        self.clone("drop")
        self.assert_nothing_left()

    def test_its_shared_memory_ends_with_its_processes(self):
        self.clone("make")
        with open(os.path.join(self.home, "data/postmaster.pid"), encoding="utf-8") as file:
            key, _ = file.read().splitlines()[6].split()
        with open("/proc/sysvipc/shm", encoding="utf-8") as file:
            self.assertNotIn(key, [line.split()[0] for line in file])  # the kernel keeps no segment of another namespace
        self.assertEqual(self.ask("SHOW dynamic_shared_memory_type"), [("mmap",)])

    def test_it_can_be_broken_off_at_any_moment(self):
        began = time.monotonic()
        self.clone("make")
        takes_s = time.monotonic() - began
        for _ in range(10):
            child = subprocess.Popen(["runuser", "-u", "postgres", "--", *self.command("make")] if os.geteuid() == 0 else self.command("make"),
                                     stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)
            time.sleep(random.uniform(0, takes_s))
            os.killpg(child.pid, signal.SIGKILL)
            child.wait()
            wait_until(lambda: subprocess.run(["pgrep", "--pgroup", str(child.pid), "--runstates", "D,R,S"], stdout=subprocess.DEVNULL).returncode == 1,
                       "the end of the killed processes, which hold the lock")
            found = os.path.join(self.home, "data")
            if os.path.exists(found) and os.listdir(found):
                self.assertIn("coord.clone", os.listdir(found))
            self.clone("drop")
            self.assert_nothing_left()

    def test_no_function_of_the_databases_owner_is_called(self):
        self.primary.sql("CREATE FUNCTION public.pg_is_in_recovery() RETURNS bool RETURN true; ALTER DATABASE postgres SET search_path = public, pg_catalog")
        self.refuses("make", "is no standby", source=self.primary)

    def test_the_next_one_begins_anew(self):
        self.clone("make")
        self.ask("DELETE FROM orders")
        self.clone("make")
        self.assertEqual(self.ask("SELECT count(*) FROM orders"), [(100000,)])

    def disk(self, script):
        """A `df` of our own, before the real one."""
        place = os.path.join(self.standby.directory, "bin")
        run_as_account("mkdir", "-p", place)
        run_as_account("bash", "-c", 'cat >"$1/df" && chmod +x "$1/df"', "bash", place, stdin=f"#!/bin/bash\n{script}\n")
        return {"PATH": f"{place}:{os.environ['PATH']}"}

    def test_where_the_disk_is_small_or_gets_full_it_is_given_up(self):
        self.refuses("make", "there is no room", environment=self.disk("echo; echo disk 100000000 0 10001000 0% /"))
        self.assert_nothing_left()
        self.refuses("make", " -9000000000 kB", environment=self.disk("echo; echo disk 90000000000 0 0 0% /"))  # more than 32 bits hold
        fills = self.disk(f"[ -e {self.home}/data/base ] && free=9000000 || free=90000000; echo; echo disk 100000000 0 $free 0% /")
        self.refuses("make", "the disk gets full", environment=fills, rate="1024")
        self.assert_nothing_left()

    def test_a_clone_that_runs_is_deleted_before_the_disk_is_full(self):
        """The standby may be on the same disk."""
        full = f"{self.standby.directory}/full"
        self.clone("make", environment=self.disk(f"[ -e {full} ] && free=9000000 || free=90000000; echo; echo disk 100000000 0 $free 0% /"))
        self.assertEqual(self.ask("SELECT count(*) FROM orders"), [(100000,)])
        run_as_account("touch", full)
        wait_until(lambda: "the disk gets full" in run_as_account(CLONE, "run", self.home, "true", check=False).stdout, "a step is told why")
        self.assertEqual(os.listdir(self.home), ["log"])
        self.assertIn("the disk gets full", self.clone("drop").stdout)
        self.assert_nothing_left()

    def test_it_can_have_no_tablespace(self):
        """Nor then can its replay make one, which would lie in the standby's own directory."""
        place = f"{self.standby.directory}/space"
        run_as_account("mkdir", "-m", "700", place)
        self.clone("make")
        with self.assertRaisesRegex(psycopg2.Error, "Read-only file system"):
            self.ask(f"CREATE TABLESPACE space LOCATION '{place}'")

    def test_odd_things_in_its_directories(self):
        run_as_account("bash", "-c", 'mkdir "$0" && touch "$0/server.key" && chmod 500 "$0"', f"{self.standby.data}/certs")
        self.clone("make")
        self.clone("drop")
        os.chmod(f"{self.standby.data}/certs", 0o700)
        run_as_account("ln", "-s", self.standby.directory, f"{self.standby.data}/base/99")
        self.refuses("make", "base/99 is a link")
        run_as_account("ln", "-s", os.path.dirname(self.home), self.home)
        self.refuses("make", "is a link or a mount point")
        os.remove(self.home)
        self.home += "x" * 89
        self.refuses("make", "too long")

    def test_what_is_no_copy_is_left_alone(self):
        self.refuses("make", "is no standby", source=self.primary)
        run_as_account("mkdir", "-p", os.path.join(self.home, "data"))
        run_as_account("touch", os.path.join(self.home, "data", "PG_VERSION"))
        for order in ("make", "drop"):
            self.refuses(order, "without the mark")
        run_as_account("chmod", "300", os.path.join(self.home, "data"))  # what cannot be listed is not empty
        self.refuses("drop", "without the mark")
        run_as_account("chmod", "700", os.path.join(self.home, "data"))
        shutil.rmtree(os.path.join(self.home, "data"))
        run_as_account("touch", os.path.join(self.home, "letter"))
        self.refuses("make", "not for drills alone")
        os.unlink(os.path.join(self.home, "letter"))
        run_as_account("mkdir", os.path.join(self.home, "log"))  # of a server that once ran there
        self.refuses("drop", "not for drills alone")
        os.rmdir(os.path.join(self.home, "log"))

    def test_the_teardown_leaves_the_target_of_a_link_that_make_has_refused(self):
        run_as_account("mkdir", f"{self.home}.real")
        run_as_account("ln", "-s", f"{self.home}.real", self.home)
        self.clone("drop")
        self.assertTrue(os.path.isdir(self.home))
        os.remove(self.home)


if __name__ == "__main__":
    unittest.main()
