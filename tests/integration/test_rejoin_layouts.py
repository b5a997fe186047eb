"""coord-rejoin with files and settings in other places than initdb has put them."""
import os
import shutil
import types
import unittest

from test_lease_guard_support import BIN, run, run_as_account
from test_rejoin import Pair

NO_REWIND = 76  # the trial's exit code


class LayoutsTest(Pair):
    def link_a_database(self, server):
        folder = f"{server.data}/base/{server.sql('SELECT oid FROM pg_database WHERE datname = current_database()')[0][0]}"
        run_as_account("mv", folder, f"{server.directory}/big")
        run_as_account("ln", "-s", f"{server.directory}/big", folder)

    def assert_refused(self, reason, *around):
        """The trial tells it, and the rejoin leaves the server as it is."""
        nobody = types.SimpleNamespace(dsn=lambda: "host=/nowhere")  # from another namespace the local server would look like a stranger
        trial = run_as_account(*around, *self.command(local=nobody)[:6], check=False)
        self.assertEqual((trial.returncode, reason in trial.stdout), (NO_REWIND, True), trial.stdout)
        self.part()
        self.assertIn(reason, run_as_account(*around, *self.command(), check=False).stdout)
        self.old.start()
        self.assertEqual(self.old.sql("SELECT count(*) FROM orders WHERE id > 2000"), [(2,)])

    def test_a_copy_that_lacks_a_linked_database_replaces_nothing(self):
        self.part()
        self.link_a_database(self.new)
        self.new.sql("ALTER ROLE postgres SET client_min_messages = error")
        self.assertRegex(self.rejoin(pg_rewind="echo it cannot; exit 1").stdout, r"the copy lacks \./base/\d+, which is a link")
        self.old.start()
        self.assertEqual(self.old.sql("SELECT count(*) FROM orders"), [(1002,)])

    def test_a_linked_database_is_told_beforehand(self):
        self.link_a_database(self.old)
        self.assert_refused("is a link, which neither pg_rewind nor pg_basebackup follows")

    def test_the_trial_tells_if_neither_a_rewind_nor_a_copy_would_work(self):
        self.new.configure({"full_page_writes": "off"})
        self.new.reload()
        self.assertEqual(self.trial(), "")  # a copy would
        self.old.stop()
        run_as_account("bash", "-c", 'cd "$0" && mv pg_wal .. && ln -s "$(realpath ../pg_wal)"', self.old.data)
        self.old.start()
        self.assertIn("needs full_page_writes = on", self.trial())
        self.old.stop()
        self.old.configure({"wal_log_hints": "off"})
        run("pg_checksums", "-d", "-D", self.old.data, check=False)  # it fails where they are off already
        self.old.start()
        self.assertIn("needs wal_log_hints = on", self.trial())

    def test_a_link_for_temporary_files_does_no_harm(self):
        for server in (self.old, self.new):
            run_as_account("bash", "-c", 'cd "$0" && mkdir ../fast && ln -s "$PWD/../fast" base/pgsql_tmp', server.data)
        self.assertEqual(self.trial(), "")
        self.part()
        self.assertIn("it streams", self.rejoin().stdout)
        self.assert_whole()

    def test_files_of_your_own_in_pg_wal_are_saved(self):
        run_as_account("bash", "-c", 'cd "$0" && mkdir archive walg_data && echo only here | tee archive/000000010000000000000001 000000010000000000000001.bak', f"{self.old.data}/pg_wal")
        self.part()
        saved = f"{self.old.data}.lost/pg_wal-before-timeline-2"
        self.assertRegex(self.rejoin().stdout, f"rewound; it streams.*your own files from pg_wal are in {saved}")
        self.assertEqual(sorted(os.listdir(saved)), ["000000010000000000000001.bak", "archive"])
        self.assertEqual(run_as_account("cat", f"{saved}/archive/000000010000000000000001").stdout, "only here\n")
        self.assert_whole()

    def test_the_trial_tells_if_there_is_no_room_for_them(self):
        full = f"{self.old.directory}/full"
        run_as_account("bash", "-c", 'mkdir "$0" && printf "%s\\n" "#!/bin/sh" "echo; echo disk 9 9 0" >"$0/df" && chmod +x "$0/df"', full)
        trial = ("env", f"PATH={full}:/usr/bin:/bin", *self.command()[:6])
        self.assertEqual(run_as_account(*trial, check=False).returncode, 0)
        run_as_account("mkdir", f"{self.old.data}/pg_wal/archive")
        done = run_as_account(*trial, check=False)
        self.assertEqual((done.returncode, "pg_wal/archive, which a rewind would delete" in done.stdout), (NO_REWIND, True), done.stdout)

    def test_what_shares_the_directory_of_a_tablespace_is_not_deleted(self):
        place = f"{self.old.directory}/space"
        self.old.configure({"wal_keep_size": "'1GB'"})  # the start that looks at its rows makes a checkpoint
        run_as_account("mkdir", "-p", f"{place}/PG_14_202107181")
        self.new.stop()
        self.old.sql(f"CREATE TABLESPACE space LOCATION '{place}'")
        shutil.rmtree(self.new.data)
        run("pg_basebackup", "-D", self.new.data, "-d", self.old.dsn(), "-R", "-c", "fast", "--no-sync", "-T", f"{place}={self.new.directory}/space")
        self.new.configure({"unix_socket_directories": f"'{self.new.directory}'"})
        self.new.start()
        self.assert_refused(f"a rewind would delete {place}/PG_14_202107181")
        os.rename(f"{place}/PG_14_202107181", f"{place}.14")
        run_as_account("install", "-m", "444", "/dev/null", f"{place}/.keep")  # pg_rewind would break off at it
        self.assertIn(f"{place}/.keep", self.rejoin().stdout)
        os.chmod(f"{place}/.keep", 0o644)
        self.assertIn("rewound; it streams", self.rejoin().stdout)

    def test_a_share_that_is_mounted_deep_in_the_directory_is_not_emptied(self):
        share = f"{self.old.data}/backups/night share"
        run_as_account("mkdir", "-p", share)
        self.assert_refused(f"{share} is a mount point", "unshare", "-rm", "bash", "-c", 'mount --bind "$0" "$0" && exec unshare --map-user="$1" "${@:2}"', share,
                            str(os.stat(share).st_uid))

    def test_mounts_that_cannot_be_listed_are_not_taken_for_none(self):
        run_as_account("ln", "-s", "/bin/false", f"{self.old.directory}/findmnt")
        self.assert_refused("findmnt cannot tell", "env", f"PATH={self.old.directory}:{os.environ['PATH']}")

    def assert_with_wal_on_another_volume(self, how, more_digits):
        self.part_after_a_slow_checkpoint()
        for name, text in (("ln", '[[ $1 = -s* ]] && exec /usr/bin/ln "$@"'), ("df", 'printf "\\n- - - 1000000"')):
            run_as_account("bash", "-c", 'echo "$1" >"$0" && chmod +x "$0"', f"{self.old.directory}/{name}", f"#!/bin/bash\n{text}")
        rewind = f'set -o pipefail; {BIN}/pg_rewind "$@" 2>&1 | sed "s/need to copy [0-9]/&{more_digits}/"'
        self.assertRegex(self.rejoin(pg_rewind=rewind, environment={"PATH": f"{self.old.directory}:{os.environ['PATH']}"}).stdout, f"(?m)^{how}; it streams on timeline 2")
        self.assert_whole()

    def test_copies_keep_the_wal_of_the_last_common_checkpoint_when_no_link_can(self):
        for server in (self.old, self.new):  # it ends the first dry run early
            run_as_account("ln", "-s", "/etc/hostname", f"{server.data}/root.crt")
        self.assert_with_wal_on_another_volume("rewound", more_digits="")

    def test_the_server_is_copied_when_the_rewind_needs_the_room_for_that_wal(self):
        self.assert_with_wal_on_another_volume("copied", more_digits="000")

    def assert_rewound_after_a_start_with(self, *words, first="SELECT"):
        start = [f"{BIN}/pg_ctl", *words, "-l", self.old.log_path, "-w", "start"]
        run_as_account(*start)
        self.old.running = True
        self.old.must_open()
        self.old.sql(first)
        self.part()
        done = run_as_account(*self.command()[:6], *start, check=False)
        self.old.running = done.returncode == 0
        self.assertIn("rewound; it streams", done.stdout)
        self.assert_saved()

    def test_settings_in_another_directory_count_before_those_that_initdb_has_left(self):
        self.old.stop()
        self.old.configure({"data_directory": f"'{self.old.data}'"})
        run_as_account("bash", "-c", 'cd "$0" && mkdir ../etc && mv postgresql.conf pg_hba.conf pg_ident.conf ../etc && touch postgresql.conf', self.old.data)
        self.assert_rewound_after_a_start_with("-D", f"{self.old.directory}/etc")

    def test_the_guard_may_be_named_on_the_command_line(self):
        self.old.stop()
        self.old.configure({"shared_preload_libraries": "''"})
        self.assert_rewound_after_a_start_with("-D", self.old.data, "-o", f"-c shared_preload_libraries=none -c shared_preload_libraries={self.old.library} -F")

    def test_so_may_the_wal_level_that_a_logical_slot_needs(self):
        self.old.stop()
        self.old.configure({"wal_level": "replica"})
        self.assert_rewound_after_a_start_with("-D", self.old.data, "-o", "--wal-level=logical", first="SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')")

    def test_so_may_the_number_of_origins(self):
        name = "max_active_replication_origins" if int(self.old.sql("SHOW server_version_num")[0][0]) >= 180000 else "max_replication_slots"
        self.old.stop()
        self.new.stop()
        self.new.configure({name: "20"})
        self.new.start()
        origins = "SELECT pg_replication_origin_create('o' || i), pg_replication_origin_advance('o' || i, '0/1') FROM generate_series(1, 12) i"
        self.assert_rewound_after_a_start_with("-D", self.old.data, "-o", f"-c {name}=20", first=origins)


if __name__ == "__main__":
    unittest.main()
