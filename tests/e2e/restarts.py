"""Local recovery, at the default timing: a PostgreSQL that is gone is started again by the node beside it, and the service stays where it is."""
from __future__ import annotations

import itertools
import os
import re
import shutil
import signal
import time
from pathlib import Path

from lab.files import append, edit
from lab.postgres import BIN, USER, PostgresSite
from lab.processes import as_user
from tests.e2e.scenario import Skipped, Stage, scenario

AT_SITE_S = 15  # a failover would take longer: local_grace alone is 20 s


def kill_postmaster(server: PostgresSite) -> int:
    """Kills the postmaster, as the kernel does when memory runs out. Returns the moment in microseconds of the monotonic clock."""
    pid = int((server.data_dir / "postmaster.pid").read_text(encoding="ascii").split()[0])
    os.kill(pid, signal.SIGKILL)
    killed_us = time.monotonic_ns() // 1000
    server.forget_dead()
    while Path(f"/proc/{pid}").exists():  # a zombie would keep its lock file valid
        server.processes.reap()
        time.sleep(0.01)
    return killed_us


def stop_in_order(server: PostgresSite) -> None:
    server.processes.run([str(BIN / "pg_ctl"), "stop", "-m", "fast", "-D", str(server.data_dir)], user=USER)


def silence_s(stage: Stage, since_us: int) -> float:
    """The longest gap between acknowledgements after `since_us`. A write under way at that moment may still be acknowledged."""
    times = [since_us, *sorted(ack.acknowledged_us for ack in stage.client.acks() if ack.acknowledged_us > since_us)]
    return max(after - before for before, after in itertools.pairwise(times)) / 1e6


@scenario(profile="region", restarts=True)
def a_server_outlives_the_coordinator_that_is_still_starting_it(stage: Stage) -> None:
    lab, node, server = stage.lab, stage.lab.node("site-a"), stage.lab.server("site-a")
    node.kill()
    lingering = f'"/bin/sh", "-c", "$@ && sleep 600", "-", "{BIN}/pg_ctl"'
    edit(node.config_file, f'"{BIN}/pg_ctl"', lingering)
    node.start()
    kill_postmaster(server)
    lab.until(lambda: lab.try_write("site-a"), 60, "a write at the server that was started again")
    started = server.execute("SELECT pg_postmaster_start_time()")
    lab.processes.end(node.child, patience_s=60)
    stage.expect(server.execute("SELECT pg_postmaster_start_time()") == started, "the server runs on")


@scenario(profile="region", restarts=True)
def a_program_that_cannot_be_ended_does_not_hold_the_stop_of_coordd_up(stage: Stage) -> None:
    """The start program stops its own supervisor, which then ends nothing, as with a program behind sudo."""
    lab, node = stage.lab, stage.lab.node("site-b")
    told = lab.server("site-b").run_dir / "supervisor"
    node.kill()
    edit(node.config_file, f'"{BIN}/pg_ctl"', f'"/bin/sh", "-c", "kill -STOP $PPID; echo $PPID >{told}; sleep 600"')
    node.start()
    kill_postmaster(lab.server("site-b"))
    supervisor = int(lab.until(lambda: told.exists() and told.read_text(encoding="ascii"), 60, "the start program"))
    node.child.popen.terminate()
    stage.expect(node.child.popen.wait(60) == 0, "coordd ends with 0")
    node.await_log("event=stop_cut_short", 0, 1)
    os.kill(supervisor, signal.SIGCONT)


@scenario(profile="region", restarts=True, suite="on-call")
def a_start_program_that_starts_nothing_is_not_believed(stage: Stage) -> None:
    node, server = stage.lab.node("site-a"), stage.lab.server("site-a")
    program = node.directory / "start"
    program.write_text("#!/bin/sh\n", encoding="utf-8")
    program.chmod(0o755)
    node.kill()
    edit(node.config_file, f'"{BIN}/pg_ctl"', f'"{program}"')
    node.start()
    kill_postmaster(server)
    node.await_log("no server runs in data_dir", 0, 60)
    with program.open("a", encoding="utf-8") as file:
        file.write(f"mv {server.data_dir} {server.data_dir}.gone\n")
    node.await_log("look whether PostgreSQL runs", 0, 60)
    stage.expect("event=server_started" not in node.log.read_text(encoding="utf-8"), "the log claims no start")


@scenario(profile="region", restarts=True, timing={"local_grace": "120s"}, suite="on-call")
def a_server_is_not_started_without_the_volume_of_a_tablespace(stage: Stage) -> None:
    """Its recovery would write into the empty mount point, and the volume would hide those writes later."""
    lab, server = stage.lab, stage.lab.server("site-a")
    lab.server("site-b").execute("SELECT pg_wal_replay_pause()")  # it would use the same directory
    place = lab.make_directory("space")
    server.execute(f"CREATE TABLESPACE space LOCATION '{place}'")
    server.execute("CREATE TABLE cold TABLESPACE space AS SELECT 1 AS id; CHECKPOINT; INSERT INTO cold VALUES (2)")
    volume = place.rename(lab.work / "volume")
    lab.make_directory("space")
    kill_postmaster(server)
    lab.node("site-a").await_log(f"the tablespace in {place} is empty", timeout_s=30)
    volume.rename(place)
    lab.until(lambda: lab.try_write("site-a"), 60, "a write at the server that was started again")
    stage.expect_writes(server.execute("SELECT count(*) FROM cold") == [(2,)], "the table has both rows")


@scenario(profile="region", restarts=True, suite="on-call")
def a_server_is_started_although_its_old_process_id_is_anothers_now(stage: Stage) -> None:
    """After a power cut the numbers are given out anew, in nearly the same order."""
    lab, node, server = stage.lab, stage.lab.node("site-a"), stage.lab.server("site-a")
    pid, last_pid = server.child.pid, Path("/proc/sys/kernel/ns_last_pid")
    if not os.access(last_pid, os.W_OK):
        raise Skipped("the next process id cannot be chosen here")

    def stranger_takes_it() -> bool:
        last_pid.write_text(str(pid - 1), encoding="ascii")
        return lab.processes.start("stranger", ["/bin/sleep", "600"], lab.work / "log/stranger.log", user=USER).pid == pid

    node.kill()
    kill_postmaster(server)
    for lock in server.run_dir.glob(".s.PGSQL.*.lock"):  # /run is empty after a boot
        lock.unlink()
    lab.until(stranger_takes_it, 10, "another process with the postmaster's id")
    node.start()
    lab.until(lambda: lab.try_write("site-a"), 60, "a write at the server that was started again")
    stage.expect(Path(f"/proc/{pid}/cwd").exists(), "the other process runs on")


@scenario(profile="region", restarts=True)
def a_crashed_primary_writes_again_at_its_site(stage: Stage) -> None:
    lab = stage.lab
    killed_us = kill_postmaster(lab.server("site-a"))
    stage.client.await_acks(20, lab.a.address, AT_SITE_S)
    stage.say(f"  {silence_s(stage, killed_us):.2f} s without writes")
    stage.nothing_moved()


@scenario(profile="region", timing={"local_grace": "5s"}, restarts=True)
def a_primary_that_crashes_again_and_again_is_replaced(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-a")
    for _ in range(3):
        kill_postmaster(server)
        stage.client.await_acks(5, lab.a.address, AT_SITE_S)
    kill_postmaster(server)
    stage.moved(timeout_s=60)
    stage.counts(lost=None)


@scenario(profile="region", timing={"local_grace": "5s"}, restarts=True)
def a_primary_that_comes_back_and_cannot_be_sealed_is_replaced(stage: Stage) -> None:
    """On a full disk a crash recovery may just succeed. The server then answers and holds its lease, and its guard lets no commit pass."""
    server = stage.lab.server("site-a")
    (server.data_dir / "lease_guard.seal").mkdir()  # in the way of the file that becomes the seal
    kill_postmaster(server)
    stage.moved(timeout_s=60)
    stage.counts(lost=0)


@scenario(profile="region", timing={"local_grace": "10s"}, restarts=True)
def a_stop_for_maintenance_lasts_until_the_service_is_resumed(stage: Stage) -> None:
    lab, server, node = stage.lab, stage.lab.server("site-a"), stage.lab.node("site-a")
    node.ctl_text("pause", "app", "--reason", "a new disk")
    stop_in_order(server)
    stage.lab.until(lambda: next(site for site in node.service()["sites"] if site["site"] == "site-a")["verdict"] == "failed", 60, "site-a found failed")
    time.sleep(10)  # as long as local_grace, which must not run out during the pause
    stage.expect(not (server.data_dir / "postmaster.pid").exists(), "a server that was stopped while the service is paused stays stopped")
    node.ctl_text("resume", "app")
    stage.client.await_acks(20, lab.a.address, AT_SITE_S)
    stage.nothing_moved()


@scenario(restarts=True)
def a_crashed_standby_follows_again(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-b")
    kill_postmaster(server)
    lab.node("site-b").await_log("event=server_started")
    lab.await_ready()
    stage.nothing_moved()
    stop_in_order(server)
    time.sleep(5)
    stage.expect(not (server.data_dir / "postmaster.pid").exists(), "a standby that somebody stopped stays stopped")


@scenario(profile="region", restarts=True)
def a_primary_starts_when_its_settings_are_mended(stage: Stage) -> None:
    server = stage.lab.server("site-a")
    config = server.data_dir / "lab.conf"
    sound = config.read_text(encoding="utf-8")
    config.write_text(f"{sound}work_mem = 'much'\n", encoding="utf-8")
    kill_postmaster(server)
    stage.lab.node("site-a").await_log("mend what PostgreSQL says of its settings")
    config.write_text(sound, encoding="utf-8")
    stage.client.await_acks(20, stage.lab.a.address, AT_SITE_S)
    stage.nothing_moved()


@scenario(timing={"local_grace": "3s"}, restarts=True)
def a_server_that_lost_its_guard_takes_no_writes(stage: Stage) -> None:
    """A tool has rewritten the configuration without lease_guard. Then a person starts the old primary, which must not take writes beside the new one."""
    server = stage.lab.server("site-a")
    append(server.data_dir / "lab.conf", "shared_preload_libraries = ''\n")
    kill_postmaster(server)
    stage.lab.node("site-a").await_log("its settings do not load lease_guard")
    stage.moved()
    server.start()
    stage.expect(server.execute("SELECT pg_is_in_recovery()") == [(True,)], "started by hand without its guard, the old primary is a standby")
    stage.expect_writes(not stage.lab.try_write("site-a"), "it refuses a write")
    stage.counts(lost=None)
    server.stop()
    (server.data_dir / "standby.signal").unlink()
    stage.two_primaries = True
    server.start()
    stage.await_health("critical", "site-a takes writes without a lease")


@scenario(suite="on-call")
def what_would_keep_a_crashed_server_from_being_fenced_is_told_while_it_runs(stage: Stage) -> None:
    """First another PostgreSQL of the same account and another group, whose directory coordd may not look up. Then coordd in an IPC namespace of its own."""
    lab, node = stage.lab, stage.lab.node("site-b")

    def await_warning(words: str) -> None:
        lab.until(lambda: re.search(f"at site-b may be neither started nor fenced: .*{words}", lab.node("site-c").ctl_text("status")), 60, "a warning")

    program = shutil.copy("/bin/sleep", lab.server("site-b").run_dir / "postgres")
    stranger = node.processes.start("stranger", ["setpriv", f"--reuid={USER}", "--regid=nogroup", "--clear-groups", str(program), "300"],
                                    node.log.with_name("stranger.log"))
    node.kill()
    node.start()
    await_warning("cannot be looked at")
    node.processes.end(stranger)
    stage.await_health("ok", "site-b is ready")
    node.kill()
    argv = ["unshare", "--ipc", *as_user(USER), str(node.programs / node.program), "run", "-c", str(node.config_file)]
    node.child = node.processes.start("site-b.coordd", argv, node.log, site="site-b", netns=node.namespace)
    await_warning("IPC namespace")
