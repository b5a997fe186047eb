"""Servers that archive their WAL."""
from __future__ import annotations

import shutil

from tests.e2e.scenario import Stage, scenario
from tests.e2e.wrong_servers import QUIET, await_obstacle, copy_of


@scenario(timing=QUIET)
def a_refused_copy_does_not_reach_the_standby_through_the_archive(stage: Stage) -> None:
    lab, primary, standby = stage.lab, stage.lab.server("site-a"), stage.lab.server("site-b")
    archive = lab.make_directory("archive")
    command = f"test ! -f {archive}/%f && cp %p {archive}/new && mv {archive}/new {archive}/%f"
    weak = f"test ! -e lease_guard.held && test -f {archive}/%f || ({command})"  # the shell runs the last part all the same
    for server in (standby, primary):
        for setting in ("archive_mode = on", f"archive_command = '{weak}'", f"restore_command = 'cp {archive}/%f %p'"):
            server.execute(f"ALTER SYSTEM SET {setting}")
        server.stop()
        server.start()
    lab.until(lambda: "test ! -e lease_guard.held || exit 1;" in str(lab.node("site-b").status()), 30, "the warning")
    for server in (standby, primary):
        server.execute(f"ALTER SYSTEM SET archive_command = 'test ! -e lease_guard.held || exit 1; {command}'")
        server.execute("SELECT pg_reload_conf()")
    lab.until(lambda: "lease_guard.held" not in str(lab.node("site-b").status()), 30, "its end")
    backup = copy_of(primary, "backup")
    stage.client.await_acks(100, lab.a.address)
    lab.with_nothing_under_way(lab.a.kill_postgres)
    shutil.rmtree(primary.data_dir)
    backup.rename(primary.data_dir)
    primary.start()
    await_obstacle(stage, "site-a", "it lacks writes that were acknowledged")
    primary.stop()  # which completes its segment
    lab.node("site-c").ctl_text("promote", "site-b", timeout_s=60)
    stage.moved()
    stage.counts(lost=0)


@scenario(timing=QUIET)
def status_warns_of_a_primary_whose_archive_command_fails_or_tests_too_late(stage: Stage) -> None:
    lab, primary = stage.lab, stage.lab.server("site-a")
    for setting in ("archive_mode = on", "archive_command = 'true; test ! -e lease_guard.held || exit 1;'", "restore_command = 'false'"):
        primary.execute(f"ALTER SYSTEM SET {setting}")
    primary.stop()
    primary.start()
    lab.until(lambda: "app at site-a: an old copy" in str(lab.node("site-a").status()), 30, "the warning of the late test")
    primary.execute("ALTER SYSTEM SET archive_command = 'false'")
    primary.execute("SELECT pg_reload_conf()")
    lab.until(lambda: primary.execute("SELECT pg_switch_wal()") and primary.execute("SELECT last_failed_time > now() - interval '1 s' FROM pg_stat_archiver")[0][0], 30, "a failure")
    lab.until(lambda: "app at site-a: WAL does not reach the backups" in str(lab.node("site-a").status()), 30, "its warning")
