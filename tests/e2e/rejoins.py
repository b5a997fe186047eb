"""After a failover the old primary becomes a standby by itself, and the pair is whole again."""
from __future__ import annotations

import re
import shutil
import signal
import time
from pathlib import Path
from typing import Callable

from lab.files import edit
from lab.postgres import BIN, USER
from lab.processes import send
from tests.e2e.scenario import Stage, scenario


def await_whole(stage: Stage, site: str = "site-a") -> None:
    """Waits until the old primary is a standby that may take over."""
    lab, since = stage.lab, time.monotonic()
    lab.until(lambda: next(place for place in lab.node("site-c").service()["sites"] if place["site"] == site)["ready"], 60, f"{site} ready")
    stage.say(f"  {site} is a standby and ready after {time.monotonic() - since:.1f} s")
    stage.expect(lab.server(site).in_recovery(), "its server follows")


def go_home(stage: Stage) -> None:
    lost = stage.lab.count().lost
    stage.lab.node("site-b").ctl_text("promote", "site-a")
    stage.client.await_acks(20, stage.lab.a.address, 30)
    stage.expect(not stage.lab.server("site-a").in_recovery(), "site-a is the primary again")
    stage.came_home(lost)
    await_whole(stage, "site-b")



@scenario(restarts=True, rejoins=True)
def a_site_that_comes_back_follows_by_itself(stage: Stage) -> None:
    lab = stage.lab
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved()
    lab.server("site-a").start()
    lab.node("site-a").start()
    await_whole(stage)
    stage.counts(lost=0)
    go_home(stage)


@scenario(restarts=True, rejoins=True)
def status_tells_of_the_rows_that_a_rejoin_has_saved_until_a_person_has_seen_them(stage: Stage) -> None:
    lab, old = stage.lab, stage.lab.server("site-a")
    send(signal.SIGSTOP, [pid for pid, in old.execute("SELECT pid FROM pg_stat_replication")])
    old.execute("INSERT INTO health VALUES ('lost', now())")
    lab.a.kill()
    stage.moved()
    lab.node("site-a").start()
    await_whole(stage)
    unread, = old.data_dir.with_suffix(".lost").glob("*/unread")
    stage.expect("public.health" in unread.with_name("ledger").read_text(encoding="utf-8"), "the ledger names the table")
    lab.until(lambda: str(unread.parent) in str(lab.node("site-c").status()), 60, "the warning, also at the witness")
    stage.expect(lab.node("site-a").service()["health"] == "warning", "at its own node it is the service's warning")
    unread.unlink()
    lab.until(lambda: str(unread.parent) not in str(lab.node("site-c").status()), 60, "its end")


@scenario(restarts=True, rejoins=True)
def a_site_that_froze_follows_when_it_goes_on(stage: Stage) -> None:
    lab = stage.lab
    # A backend that is frozen between the guard's last check and its answer sends that when it wakes (docs/safety.md, Limits).
    lab.with_nothing_under_way(lab.a.freeze)
    stage.moved()
    lab.a.resume()
    await_whole(stage)
    stage.counts(lost=0)


@scenario(restarts=True, rejoins=True)
def a_rejoin_that_a_person_has_completed_is_cleaned_up(stage: Stage) -> None:
    lab, old = stage.lab, stage.lab.server("site-a")
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved()
    settings, left = old.data_dir / "postgresql.auto.conf", old.data_dir.with_suffix(".rejoining")
    settings.write_text(settings.read_text(encoding="utf-8") + "max_connections = 15\n", encoding="utf-8")  # too few for a standby
    logged = lab.node("site-a").log.stat().st_size
    lab.node("site-a").start()
    lab.node("site-a").await_log("event=rejoin_failed", logged, 60)
    edit(settings, "max_connections = 15\n", "")
    stage.expect(left.exists(), "the rejoin has left its directory")
    old.start_without_waiting()  # coordd starts it too, and may be faster
    lab.until(lambda: not left.exists(), 120, "that directory is removed, at the next try")
    await_whole(stage)
    stage.counts()


@scenario(restarts=True, rejoins=True)
def a_person_has_it_tried_again_when_the_obstacle_is_gone(stage: Stage) -> None:
    lab = stage.lab
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved()
    lab.server("site-b").execute("ALTER ROLE replicator NOLOGIN")
    logged = lab.node("site-a").log.stat().st_size
    lab.node("site-a").start()
    lab.node("site-a").await_log("event=rejoin_failed", logged, 60)
    lab.server("site-b").execute("ALTER ROLE replicator LOGIN")
    logged = lab.node("site-a").log.stat().st_size
    glass = lab.server("site-a").data_dir / "lease_guard.break_glass"
    glass.touch()
    stage.await_health("warning", "remove lease_guard.break_glass before you start PostgreSQL at site-a")
    stage.expect("remove lease_guard.break_glass" in stage.ctl_refused("site-b", "rejoin", "site-a"), "the order is refused, with the reason")
    glass.unlink()
    lab.until(lambda: lab.node("site-b").ctl_text("rejoin", "site-a"), 10, "the order taken")
    lab.node("site-a").await_log("event=rejoin_begins", logged, 15)  # without the order it would begin after half a minute
    await_whole(stage)
    stage.expect("receives from the primary already" in stage.ctl_refused("site-b", "rejoin", "site-a"), "and then there is nothing to do")


@scenario(suite="on-call", restarts=True, rejoins=True)
def a_rejoin_that_a_restart_cut_off_after_the_servers_start_is_finished(stage: Stage) -> None:
    """Its folder may hold the whole old database, and would make coordd start a standby that a person has stopped."""
    node, server = stage.lab.node("b1"), stage.lab.server("site-b")
    node.kill()
    left, logged = server.data_dir.with_suffix(".rejoining"), node.log.stat().st_size
    left.mkdir()
    shutil.chown(left, USER)
    node.start()
    node.await_log("event=rejoined", logged, 30)
    stage.expect(not left.exists(), "the folder is gone")
    stage.lab.await_ready()


@scenario(suite="on-call", restarts=True, rejoins=True)
def the_folder_of_a_rejoin_beside_a_primary_is_told(stage: Stage) -> None:
    """It stays there if the site was promoted before its rejoin was finished."""
    lab, witness = stage.lab, stage.lab.node("site-c")
    left = lab.server("site-a").data_dir.with_suffix(".rejoining")
    left.mkdir()
    lab.until(lambda: f"has left {left} at site-a" in str(witness.status()), 60, "a warning")
    left.rmdir()
    lab.until(lambda: ".rejoining" not in str(witness.status()), 60, "its end")


@scenario(suite="on-call", restarts=True, rejoins=True)
def a_copied_break_glass_file_holds_up_no_restart_and_no_rejoin(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-b")
    server.stop()
    (server.data_dir / "lease_guard.break_glass").write_text(f"{server.data_dir}\nelsewhere\n", encoding="utf-8")
    server.start()
    lab.replicate("sync")
    logged = lab.node("b1").log.stat().st_size
    lab.b.kill_postgres()
    lab.node("b1").await_log("event=server_started", logged, 30)
    for target, other in (("site-b", "site-a"), ("site-a", "site-b")):
        lab.until(lambda: lab.node("c1").ctl_text("switchover", target), 60, f"the move to {target}")
        lab.await_in_sync(other)
    stage.expect_writes(lab.try_write("site-a"), "site-b confirms the writes of site-a")


@scenario(restarts=True, rejoins=True)
def a_service_that_is_added_again_during_its_rejoin_does_not_move_there(stage: Stage) -> None:
    """The log has forgotten that coord-rejoin runs, and that program may still stop the server and rewind it."""
    lab, node, program = stage.lab, stage.lab.node("site-c"), stage.lab.work / "bin/coord-rejoin"
    real, pid_file = program.rename(program.with_suffix(".real")), lab.server("site-a").data_dir.with_suffix(".sleeps")
    program.write_text(f'#!/bin/sh\n{real} "$@" && {{ [ $# -le 5 ] || echo $$ >{pid_file}; sleep 600; }}\n', encoding="utf-8")
    program.chmod(0o755)
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved()
    lab.node("site-a").start()
    lab.server("site-b").await_streaming(lab.server("site-a"), 60)
    lab.until(lambda: not lab.server("site-a").data_dir.with_suffix(".rejoining").exists(), 60, "the real program's end")

    text = lab.services_file.read_text(encoding="utf-8").replace("primary: site-a", "primary: site-b")
    (lab.work / "backup-time").touch()
    lab.services_file.write_text(text + "    runbooks: [ { runbook: tidy, steps: [ { step: look, action: run, with: { program: backup-time }, on_failure: abort } ] } ]\n", encoding="utf-8")
    node.ctl_text("apply", "-f", str(lab.services_file))
    node.ctl_text("run", "tidy", "--site", "site-a", "-s", "app")  # as `on_leave` does: a step that does not touch the server runs meanwhile
    node.ctl_text("pause", "app")
    lab.node("site-b").kill()
    lab.services_file.write_text("services: []\n", encoding="utf-8")
    lab.until(lambda: node.ctl_text("apply", "-f", str(lab.services_file)), 30, "the service removed")
    lab.node("site-b").start()
    lab.services_file.write_text(text, encoding="utf-8")
    lab.until(lambda: node.ctl_text("apply", "-f", str(lab.services_file)), 30, "the service added again")
    lab.until(lambda: node.ctl_text("arm", "app"), 30, "the service armed")
    stage.await_health("warning", "it is being made a standby again")
    stage.ctl_refused("site-c", "promote", "site-a")

    lab.processes.run([str(BIN / "pg_ctl"), "stop", "-D", str(lab.server("site-a").data_dir)], user=USER)
    time.sleep(8)  # a standby that receives nothing is looked at for another rejoin, every 5 s
    stage.expect(lab.node("site-a").alive(), "the node beside it goes on")

    logged = lab.node("site-a").log.stat().st_size
    lab.until(lambda: node.ctl_text("rejoin", "site-a"), 30, "the order taken")
    lab.node("site-a").await_log("an earlier rejoin was still running", logged, 15)
    lab.until(lambda: not Path("/proc", pid_file.read_text(encoding="ascii").strip()).exists(), 15, "the end of that program")


@scenario(restarts=True, rejoins=True)
def servers_with_names_are_found_behind_a_dead_address_and_without_a_resolver(stage: Stage) -> None:
    lab, hosts = stage.lab, stage.lab.services_file.with_name("hosts")
    names = {lab.a.address: "db-a.test", lab.b.address: "db-b.test"}
    hosts.write_text("".join(f"::1 {name}\n{address} {name}\n" for address, name in names.items()), encoding="utf-8")  # nothing listens at ::1
    lab.processes.run(["mount", "--bind", str(hosts), "/etc/hosts"])  # a scenario has a mount namespace of its own
    node = lab.node("site-a")
    node.kill()
    node.config_file.write_text(re.sub("rejoin: .*", 'rejoin: "host=db-b.test user=replicator sslmode=disable"', node.config_file.read_text(encoding="utf-8")), encoding="utf-8")
    node.start()

    def apply(change: Callable[[str], str]) -> None:
        lab.services_file.write_text(change(lab.services_file.read_text(encoding="utf-8")), encoding="utf-8")
        lab.until(lambda: lab.node("site-c").ctl_text("apply", "-f", str(lab.services_file)), 20, "the file applied")
    lab.await_ready()
    lab.node("site-c").ctl_text("pause", "app")
    apply(lambda text: re.sub(r"host: ([\d.]+),", lambda found: f"host: {names[found[1]]}, tls: off,", text))
    books = [lab.node(site).directory / "coord/node/addresses" for site in lab.sites]
    lab.until(lambda: all(book.exists() and len(re.findall(r"(?m)^db-\S+ 127", book.read_text())) == 2 for book in books), 60, "each node has found the addresses that work")
    lab.node("site-c").ctl_text("resume", "app")
    lab.await_ready()
    apply(lambda text: text.replace('/health"', '/./health"'))  # every node makes its probes anew
    time.sleep(4)
    stage.expect(stage.operations() == [], "the primary was not taken for failed")
    lab.await_ready()

    hosts.write_text("", encoding="utf-8")
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved()
    lab.server("site-a").start()
    node.start()
    await_whole(stage)
    stage.counts(lost=0)


@scenario(restarts=True, rejoins=True)
def a_folder_in_which_no_rejoin_could_work_is_told_and_keeps_a_strict_pair_in_place(stage: Stage) -> None:
    lab = stage.lab
    lab.replicate("sync")
    lab.server("site-a").data_dir.parent.chmod(0o555)
    lab.until(lambda: "site-a cannot be made a standby after a move" in lab.node("site-c").ctl_text("status"), 60, "a warning")
    stage.expect("let coordd write in the folder above" in stage.ctl_refused("site-c", "switchover", "site-b"), "the switchover ends before it has closed anything")
    stage.client.await_acks(20, lab.a.address, 30)


@scenario(restarts=True, rejoins=True)
def a_backup_that_is_being_restored_at_the_standbys_site_is_left_alone(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-b")
    server.stop()
    (server.data_dir / "standby.signal").rename(server.data_dir / "recovery.signal")
    server.start_without_waiting("-c", "restore_command=sleep 600")
    time.sleep(12)  # two looks
    stage.expect("event=rejoin_" not in lab.node("site-b").log.read_text(encoding="utf-8"), "no rejoin has begun")


@scenario(restarts=True, rejoins=True)
def a_login_that_would_fail_after_a_move_is_told_before_it(stage: Stage) -> None:
    lab = stage.lab
    lab.replicate("sync")
    (lab.server("site-a").data_dir / "base/elsewhere").symlink_to("/nowhere")  # only a rewind stumbles over it
    for change, words in (("SELECT 1", "base/elsewhere is a link"),
                          ("ALTER ROLE replicator NOLOGIN", "is not permitted to log in"),
                          ("ALTER ROLE replicator LOGIN; REVOKE EXECUTE ON FUNCTION pg_read_binary_file(text) FROM replicator", "may not read files")):
        lab.server("site-a").execute(change, dbname="postgres")
        lab.node("site-a").kill()  # it tries at its start, and then every ten minutes
        lab.node("site-a").start()
        lab.until(lambda: re.search(f"at site-a could not follow {lab.b.address}: .*{words}", lab.node("site-c").ctl_text("status")), 90, "a warning")
    stage.expect("this server could not follow" in stage.ctl_refused("site-c", "switchover", "site-b"), "the switchover is refused")
    found = stage.ctl_refused("site-c", "drill", "start", "app", "--mode", "check", "--site", "site-b")
    stage.expect("its server could not follow" in found, "a check drill finds it")
    stage.expect("drill start app --mode check --site site-b" in found, "and is to be repeated at the same site")


@scenario(suite="on-call", profile="region", restarts=True, rejoins=True)  # its lease outlasts the restore
def a_restore_to_an_earlier_time_is_not_undone_by_a_failover(stage: Stage) -> None:
    """By the runbook. With so generous a limit, the standby that holds the mistake would count as ready for an hour."""
    lab, node, primary = stage.lab, stage.lab.node("site-c"), stage.lab.server("site-a")
    edit(lab.services_file, "max_lag_seconds: 10", "max_lag_seconds: 3600")
    node.ctl_text("apply", "-f", str(lab.services_file))
    backup, old = primary.directory / "backup", primary.directory / "old"
    lab.processes.run([str(BIN / "pg_basebackup"), "-d", primary.conninfo(USER, "postgres", local=True), "-D", str(backup), "-c", "fast", "-N"], user=USER)
    for statement in ("CREATE TABLE users ()", "SELECT pg_create_restore_point('good')", "DROP TABLE users", "SELECT pg_switch_wal()"):
        primary.execute(statement)
    time.sleep(3)  # the renewals tell the log how far the primary has come
    node.ctl_text("pause", "app")
    primary.stop()
    primary.data_dir.rename(old)
    backup.rename(primary.data_dir)
    (primary.data_dir / "standby.signal").rename(primary.data_dir / "recovery.signal")
    with (primary.data_dir / "postgresql.auto.conf").open("a", encoding="utf-8") as settings:
        settings.write(f"restore_command = 'cp {old}/pg_wal/%f %p'\nrecovery_target_name = good\n")
    primary.start()
    stage.await_health("critical", "is being restored")
    stage.expect("pg_wal_replay_resume" in node.service()["way_out"], "status says how the restore ends")
    lab.until(lambda: primary.execute("SELECT pg_get_wal_replay_pause_state()") == [("paused",)], 30, "the target")
    primary.execute("SELECT pg_wal_replay_resume()")
    lab.until(lambda: "now lacks writes that were acknowledged" in node.ctl_text("events"), 30, "the alarm")
    node.ctl_text("resume", "app")
    stage.await_health("warning", "the primary went back to an older state")
    lab.a.kill()
    stage.await_health("critical", "is not moved: the primary went back")
    stage.expect_writes(lab.server("site-b").in_recovery(), "site-b is not promoted")


@scenario(restarts=True, rejoins=True)
def a_limit_that_was_lowered_a_moment_ago_stops_a_sync_switchover(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-a")
    lab.replicate("sync")
    server.execute("ALTER SYSTEM SET max_connections = 50")
    stage.expect("its next start has 50" in stage.ctl_refused("site-c", "switchover", "site-b"), "the switchover is refused")
    server.execute("ALTER SYSTEM RESET max_connections")
    lab.node("site-c").ctl_text("switchover", "site-b", timeout_s=60)
    stage.moved()
    stage.counts(lost=0)


@scenario(suite="on-call", restarts=True, rejoins=True)
def a_new_host_that_rejoin_does_not_list_is_told(stage: Stage) -> None:
    lab = stage.lab
    edit(lab.services_file, f"host: {lab.b.address}", "host: 127.0.0.1")
    lab.node("site-c").ctl_text("apply", "-f", str(lab.services_file), "--force=address")
    lab.until(lambda: "could not follow 127.0.0.1: add that host" in lab.node("site-a").ctl_text("status"), 30, "a warning")


@scenario(restarts=True, rejoins=True, suite="on-call")
def a_synchronous_primary_that_cannot_be_rewound_is_told_and_still_switches_over(stage: Stage) -> None:
    lab = stage.lab
    lab.replicate("sync")
    folder, volume = lab.server("site-a").data_dir / "base" / "1", lab.make_directory("volume") / "1"
    folder.rename(volume)
    folder.symlink_to(volume)
    lab.node("site-a").kill()  # a start makes the trial anew
    lab.node("site-a").start()
    lab.until(lambda: "is a link, which neither pg_rewind nor" in lab.node("site-a").ctl_text("status"), 60, "a warning")
    lab.node("site-b").ctl_text("switchover", "site-b", timeout_s=60)
    await_whole(stage)


@scenario(restarts=True, rejoins=True, suite="on-call")
def a_check_finds_what_was_broken_a_moment_ago(stage: Stage) -> None:
    for broken, mended, words in (("ALTER ROLE replicator NOLOGIN", "ALTER ROLE replicator LOGIN", "is not permitted to log in"),
                                  ("REVOKE pg_checkpoint FROM coord_local", "GRANT pg_checkpoint TO coord_local", "GRANT pg_checkpoint")):
        stage.lab.server("site-a").execute(broken)
        found = stage.ctl_refused("site-c", "drill", "start", "app", "--mode", "check")
        stage.expect(words in found, f"the check says {words!r}: {found}")
        if "pg_checkpoint" in broken:
            stage.lab.until(lambda: "app at site-a: no switchover would work" in stage.lab.node("site-c").ctl_text("status"), 30, "a warning")
        stage.lab.server("site-a").execute(mended)
