"""Servers that archive their WAL."""
from __future__ import annotations

import os
import shutil

from tests.e2e.rejoins import await_whole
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
    await_obstacle(stage, "site-a", "its server lacks writes that were acknowledged")
    primary.stop()  # which completes its segment
    lab.node("site-c").ctl_text("promote", "site-b", timeout_s=60)
    stage.moved()
    stage.counts(lost=0)


@scenario(timing=QUIET)
def status_warns_of_a_primary_whose_archive_command_fails_or_tests_too_late(stage: Stage) -> None:
    lab, primary = stage.lab, stage.lab.server("site-a")
    for setting in ("archive_mode = on", "archive_command = 'true; test ! -e lease_guard.held || exit 1;'"):
        primary.execute(f"ALTER SYSTEM SET {setting}")
    primary.stop()
    primary.start()
    lab.until(lambda: "app at site-a: an old copy" in str(lab.node("site-a").status()), 30, "the warning of the late test")
    primary.execute("ALTER SYSTEM SET archive_command = 'false'")
    primary.execute("SELECT pg_reload_conf()")
    lab.until(lambda: primary.execute("SELECT pg_switch_wal()") and primary.execute("SELECT last_failed_time > now() - interval '1 s' FROM pg_stat_archiver")[0][0], 30, "a failure")
    lab.until(lambda: "app at site-a: WAL does not reach the backups" in str(lab.node("site-a").status()), 30, "its warning")


@scenario(timing=QUIET)
def status_warns_of_an_archive_that_gets_nothing_and_of_a_slot_that_stops_the_vacuum(stage: Stage) -> None:
    lab, primary, standby = stage.lab, stage.lab.server("site-a"), stage.lab.server("site-b")
    for server in (standby, primary):
        for setting in ("archive_mode = on", "hot_standby_feedback = on"):  # without a command nothing fails, as with one that hangs
            server.execute(f"ALTER SYSTEM SET {setting}")
        server.stop()
        server.start()
    lab.stream_from_slot("site-b")
    lab.until(lambda: primary.execute("SELECT 1 FROM pg_replication_slots WHERE xmin IS NOT NULL"), 30, "feedback in the slot")
    standby.stop()
    primary.execute("CHECKPOINT")
    lab.processes.run(["cp", "-a", str(primary.data_dir / "pg_replslot/site_b"), str(standby.data_dir / "pg_replslot")])  # as after a switchover
    standby.start()
    primary.execute("SELECT pg_switch_wal()")
    for waiting in primary.data_dir.glob("pg_wal/archive_status/*.ready"):
        os.utime(waiting, (0, 0))
    lab.until(lambda: "app at site-a: WAL does not reach the backups" in str(lab.node("site-a").status()), 30, "the warning of the archive")
    lab.until(lambda: "app at site-b: its unused replication slot site_b" in str(lab.node("site-b").status()), 30, "the warning of the slot")


@scenario(timing=QUIET, restarts=True, rejoins=True)
def status_warns_of_wal_that_a_move_has_kept_from_the_archive_and_of_no_other(stage: Stage) -> None:
    lab, c, old = stage.lab, stage.lab.node("site-c"), stage.lab.server("site-a")
    saved, away = old.data_dir.with_suffix(".lost") / "unarchived", lab.make_directory("archive") / "away"
    for server in (lab.server("site-b"), old):
        for setting in ("archive_mode = on", f"archive_command = 'test ! -e lease_guard.held || exit 1; test ! -e {away}'"):
            server.execute(f"ALTER SYSTEM SET {setting}")
        server.stop()
        server.start()
    lab.await_ready()
    for to, left in (("site-b", "site-a"), ("site-a", "site-b")):
        lab.until(lambda site=to: c.ctl_text("switchover", site, timeout_s=90), 120, f"the move to {to}")
        await_whole(stage, left)
    stage.nothing_lost("site-a")
    stage.expect(not saved.exists(), "nothing is saved while the archive works")
    away.touch()
    c.ctl_text("switchover", "site-b", timeout_s=90)
    away.unlink()
    lab.until(lambda: str(saved) in str(lab.node("site-a").status()), 60, "the warning")
    shutil.rmtree(saved)
    lab.until(lambda: "unarchived" not in str(lab.node("site-a").status()), 60, "its end")


@scenario(timing=QUIET)
def a_partner_that_has_branched_off_is_not_said_to_hold_every_write(stage: Stage) -> None:
    """A promotion by hand stands in for a restored copy's timeline, which the standby has found in the archive."""
    lab, c, standby = stage.lab, stage.lab.node("site-c"), stage.lab.server("site-b")
    lab.replicate("sync_degradable")
    lab.a.kill_postgres()
    standby.execute("SELECT pg_promote()")
    standby.stop()
    (standby.data_dir / "standby.signal").touch()
    standby.start()
    lab.until(lambda: not c.service()["replication"]["in_sync"], 60, "status no longer vouches for the partner")
    lab.until(lambda: "--force=ready,gap " in stage.ctl_refused("site-c", "promote", "site-b"), 60, "a loss must be accepted")
    c.ctl_text("promote", "site-b", "--force=ready,gap", "--reason", "nothing else is left", "--confirm", "app", timeout_s=60)
    stage.expect(c.ctl("report", str(stage.operations()[0]["id"]))["lost_bytes"] is None, "the report calls the loss unknown")
