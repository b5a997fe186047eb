"""Coordinators on disks that lose power, fail, fill up and hang: the node stops and says why, its cluster goes on, and the service does not move.
And volumes that hang beside a database."""
from __future__ import annotations

import os
import random
import re
import shutil
import signal
import subprocess
import time
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator

from lab import disk
from lab.disk import FaultDisk
from lab.postgres import USER
from lab.processes import LabError
from lab.sites import EXIT_FATAL
from tests.e2e.scenario import Skipped, Stage, scenario

COMMANDS = 8  # an operator's commands before each power loss


@contextmanager
def fault_disks(stage: Stage) -> Iterator[dict[str, FaultDisk]]:
    """Moves the directory of each node onto a disk of its own, one node after the other."""
    if not disk.possible():
        raise Skipped("FUSE is not to be had here: /dev/fuse, and root")
    lab, disks = stage.lab, {}
    try:
        for node in lab.nodes:
            lab.processes.end(node.child)
            disks[node.name] = FaultDisk(lab.processes, node, lab.build / "tests/faultfs")
            start(node)
            lab.await_leader()
        lab.await_leader_at(lambda leader: leader == "c1")
        yield disks
    finally:
        for each in disks.values():
            each.close()


def start(node) -> None:
    since = node.log.stat().st_size
    node.start()
    node.await_log("event=started ", since)


@scenario()
def a_coordinator_whose_disk_fails_ends_and_nothing_moves(stage: Stage) -> None:
    lab = stage.lab
    with fault_disks(stage) as disks:
        for name, wrong in (("c1", "EIO"), ("b1", "ENOSPC"), ("c1", "EROFS")):
            since = lab.node(name).log.stat().st_size
            disks[name].fail(wrong)
            expect_end(stage, name, since, wrong)
            come_back(stage, disks[name])
        hang(stage, disks["c1"])
        stage.direct["site-a"].await_acks(50, lab.a.address)
        stage.nothing_moved()


def expect_end(stage: Stage, name: str, since: int, wrong: str) -> None:
    node = stage.lab.node(name)
    code = node.exit_code(15)
    said = [line for line in node.log.read_text(encoding="utf-8")[since:].splitlines() if "event=fatal " in line]
    stage.expect(code == EXIT_FATAL and len(said) == 1 and str(node.directory / "coord") in said[0],
                 f"{wrong}: {name} ends with {code}: {said[0].split('reason=')[-1] if said else 'without a word'}")
    stage.lab.until(lambda: stage.lab.node("site-a").leader() not in (None, name), 15, f"a leader without {name}")


def come_back(stage: Stage, mended: FaultDisk) -> None:
    mended.mend()
    start(mended.node)
    stage.lab.await_leader()
    stage.lab.await_leader_at(lambda leader: leader == "c1")


def hang(stage: Stage, slow: FaultDisk) -> None:
    """The kernel keeps a process whose write hangs until the disk answers; its cluster does not wait for it."""
    node, since = slow.node, slow.node.log.stat().st_size
    slow.order("hang")
    stage.lab.until(lambda: stage.lab.node("site-a").leader() not in (None, node.name), 15, f"a leader without {node.name}")
    time.sleep(6)  # longer than the node itself waits for its disk
    slow.order("go")
    expect_end(stage, node.name, since, "hang")
    come_back(stage, slow)


@scenario()
def no_command_is_forgotten_when_all_coordinators_lose_power(stage: Stage) -> None:
    lab, lost = stage.lab, [0, 0]
    seed = random.SystemRandom().randrange(1, 10**6)
    stage.say(f"  seed {seed}")
    with fault_disks(stage) as disks:
        applied = Applied(stage, random.Random(seed))
        for _ in range(3):
            applied.some()
            for node in lab.nodes:
                node.kill()
            for each in disks.values():
                pages, names = each.order(f"power-loss {applied.chance.randrange(1, 10**6)}").split()[1:]
                lost = [lost[0] + int(pages), lost[1] + int(names)]
            for node in lab.nodes:
                start(node)
            lab.await_leader()
            applied.expect_known()
        writes, syncs, direct = (int(number) for number in disks["c1"].order("counts").split()[1:])
        stage.expect(syncs > 0 and direct > 0, f"{lost[0]} pages and {lost[1]} names were lost; c1 wrote {writes} times, {direct} of them past the "
                     f"cache, and synced {syncs} times")
        lab.await_ready(serving=False)
        stage.direct["site-a"].await_acks(50, lab.a.address)
        stage.nothing_moved()


class Applied:
    """Applies a different services file each time. Every acknowledged change has raised the configuration's version by one."""

    def __init__(self, stage: Stage, chance: random.Random) -> None:
        self.stage, self.lab, self.chance = stage, stage.lab, chance
        self.number, self.before, self.acknowledged = 0, self.version(), 0

    def version(self) -> int:
        return self.lab.node("site-b").status()["cluster"]["config_version"]

    def next(self) -> list[str]:
        """Writes the next file, and returns the arguments for coordctl that apply it."""
        self.number += 1
        file = self.lab.work / f"services.{self.number}.yaml"
        text = self.lab.services_file.read_text(encoding="utf-8")
        file.write_text(text.replace("max_lag_seconds: 10", f"max_lag_seconds: {10 + self.number}"), encoding="utf-8")
        return ["apply", "-f", str(file)]

    def some(self) -> None:
        """Applies changes through random nodes; one more change is under way when this returns."""
        for _ in range(COMMANDS):
            try:
                self.chance.choice(self.lab.nodes).ctl_text(*self.next())
                self.acknowledged += 1
            except LabError:
                pass  # outcome unknown: the change may be missing
        node = self.chance.choice(self.lab.nodes)
        self.lab.processes.start("caller", node.ctl_argv(*self.next()), node.log.parent / "callers.log")
        time.sleep(self.chance.random() * 0.02)

    def expect_known(self) -> None:
        wanted = self.before + self.acknowledged
        try:
            self.lab.until(lambda: self.version() >= wanted, 30, f"configuration {wanted} at b1")
        except LabError:  # a node that does not answer raises again; a second try would draw other faults
            self.stage.expect_writes(self.version() >= wanted, f"b1 knows configuration {wanted}")
        self.stage.expect(self.acknowledged >= COMMANDS // 2, f"{self.acknowledged} commands were acknowledged, none is forgotten (configuration "
                          f"{self.version()})")


@contextmanager
def hanging_volume(stage: Stage) -> Iterator[Path]:
    """A mount that answers nothing, like one whose NFS server is gone. A process that is called postgres stands on it."""
    if not disk.possible():
        raise Skipped("FUSE is not to be had here: /dev/fuse, and root")
    directory = stage.lab.work / "volume"
    program = disk.mount_faultfs(stage.lab.build / "tests/faultfs", directory)
    neighbour = subprocess.Popen(["env", "-C", directory, shutil.copy("/bin/sleep", stage.lab.work / "postgres"), "600"], user=USER, group=USER)
    try:
        stage.lab.until(lambda: Path(f"/proc/{neighbour.pid}/cwd").readlink() == directory, 10, "a process on the volume")
        program.send_signal(signal.SIGSTOP)
        yield directory
    finally:
        program.send_signal(signal.SIGCONT)
        neighbour.kill()
        neighbour.wait()
        program.communicate(timeout=10)


@scenario(suite="on-call", restarts=True, rejoins=True)
def a_volume_that_hangs_holds_up_only_the_server_that_uses_it(stage: Stage) -> None:
    lab = stage.lab
    with hanging_volume(stage) as volume:
        lab.a.kill()
        stage.moved()
        lab.node("site-a").start()
        lab.node("site-a").await_log("event=rejoined ", timeout_s=60)
        lab.node("site-c").ctl_text("resume", "app")
        stage.await_health("ok", "site-a is ready")
        link = lab.server("site-a").data_dir / "pg_tblspc/99999"
        link.symlink_to(volume)
        stage.await_health("warning", "the volume of a tablespace hangs or fails")
        lab.until(lambda: "a tablespace of app at site-a does not answer" in lab.node("site-c").ctl_text("status"), 30, "the warning of its node")
        link.unlink()
    stage.await_health("ok", "site-a is ready")


@scenario(suite="on-call")
def a_standby_whose_volume_is_empty_or_broken_is_told(stage: Stage) -> None:
    """On a broken volume the promotion would end the server, after the point of no return."""
    lab, volume = stage.lab, stage.lab.work / "volume"
    link = lab.server("site-b").data_dir / "pg_tblspc/99999"
    program = disk.mount_faultfs(lab.build / "tests/faultfs", volume)
    try:
        link.symlink_to(lab.make_directory("empty"))
        lab.until(lambda: f"at site-b, the tablespace in {lab.work}/empty is empty" in lab.node("site-c").ctl_text("status"), 60, "a warning")
        link.unlink()
        link.symlink_to(volume)
        program.kill()
        stage.await_health("warning", "the volume of a tablespace hangs or fails")
        stage.expect("the volume of a tablespace" in stage.ctl_refused("site-c", "switchover", "site-b"), "the refusal says why")
        link.unlink()
    finally:
        program.kill()
        program.communicate()
        subprocess.run(["umount", "--lazy", volume], check=True)
    stage.await_health("ok", "site-b is ready")
    stage.nothing_moved()


@scenario(suite="on-call", restarts=True, timing={"local_grace": "120s", "hold_down": "120s"})
def a_start_that_has_waited_for_a_volume_does_not_outlast_a_pause(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("site-a")
    link = lab.server("site-a").data_dir / "pg_tblspc/99999"
    with hanging_volume(stage) as volume:
        link.symlink_to(volume)
        lab.a.kill_postgres()
        node.await_log("the volume of a tablespace does not answer", timeout_s=60)
        node.ctl_text("pause", "app")
        link.unlink()
    time.sleep(3)  # a start would have begun by now
    stage.expect(not (lab.try_write("site-a") or "event=server_started" in node.log.read_text(encoding="utf-8")), "the server is left alone")
    node.ctl_text("resume", "app")
    lab.until(lambda: lab.try_write("site-a"), 60, "a write at the server that was started again")


@scenario(suite="on-call")
def a_secret_or_a_certificate_on_a_file_server_is_told_at_every_node(stage: Stage) -> None:
    lab, node, volume = stage.lab, stage.lab.node("site-b"), stage.lab.work / "volume"
    sound = node.config_file.read_text(encoding="utf-8")

    def restart_with(config: str) -> None:
        node.kill()
        node.config_file.write_text(config, encoding="utf-8")
        node.start()

    program = disk.mount_faultfs(lab.build / "tests/faultfs", volume)
    try:
        for file in (lab.dns.key_file, node.certificates / "authority.crt"):
            copy = volume / file.name
            subprocess.run(["cp", file, copy], user=USER, group=USER, check=True)
            restart_with(sound.replace(str(file), str(copy)))
            lab.until(lambda: f"b1 would stop if the file server of {copy}" in lab.node("site-c").ctl_text("status"), 30, "a warning")
        restart_with(re.sub(r"guard_socket: [^\s,}]+", f"guard_socket: {volume}/guard.sock", sound))
        node.await_log(f"file={volume}/guard.sock", 0, 30)
        subprocess.run(["touch", volume / "pgpass"], user=USER, group=USER, check=True)
        restart_with(sound.replace('conninfo: "', f'conninfo: "passfile={volume}/pgpass '))
        node.await_log(f"file={volume}/pgpass", 0, 30)
        restart_with(sound)
    finally:
        program.communicate(timeout=10)
    lab.until(lambda: "file server" not in lab.node("site-c").ctl_text("status"), 30, "the end of that warning")


@scenario(suite="on-call")
def a_mistake_in_the_file_of_a_running_node_is_told_at_every_node(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("site-b")
    sound, mode = node.config_file.read_text(encoding="utf-8"), node.config_file.stat().st_mode

    def await_warning(stands: bool) -> None:
        lab.until(lambda: all(("b1 would not start again" in lab.node(site).ctl_text("status")) == stands for site in ("site-b", "site-c")),
                  40, "the warning" if stands else "the end of the warning")

    node.config_file.write_text(sound + "colour: red\n", encoding="utf-8")
    await_warning(True)
    node.await_log("colour", 0, 10)
    stage.expect("colour" not in node.ctl_text("status"), "status does not quote the file")
    node.config_file.write_text(sound, encoding="utf-8")
    await_warning(False)
    node.config_file.chmod(0)
    await_warning(True)
    node.config_file.chmod(mode)
    await_warning(False)


@scenario(suite="on-call")
def a_node_whose_file_hangs_still_ends_on_sigterm(stage: Stage) -> None:
    lab, node, volume = stage.lab, stage.lab.node("site-b"), stage.lab.work / "volume"
    aside = node.config_file.rename(node.directory / "node.aside")
    program = disk.mount_faultfs(lab.build / "tests/faultfs", volume)
    try:
        node.config_file.symlink_to(volume / "node.yaml")
        program.send_signal(signal.SIGSTOP)
        time.sleep(13)  # a look at the file has begun by now
        os.kill(node.child.pid, signal.SIGTERM)
        node.await_log("event=stop_cut_short", 0, 15)
    finally:
        program.send_signal(signal.SIGCONT)
        aside.replace(node.config_file)
        program.communicate(timeout=10)
    stage.expect(node.exit_code(15) == 0, "it has ended in order")
    node.start()


@scenario(suite="on-call")
def a_deleted_supervisor_or_socket_is_told_at_another_node(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("site-b")
    supervisor = node.programs / "coord-supervise"

    def await_status(text: str, stands: bool = True) -> None:
        lab.until(lambda: (text in lab.node("site-c").ctl_text("status")) == stands, 40, f"status {'with' if stands else 'without'} {text!r}")

    supervisor.rename(supervisor.with_name("away"))
    await_status("b1 can start no program for app")
    await_status("a failover may not work")
    stage.expect("install coord-supervise" in stage.ctl_refused("site-c", "drill", "start", "app", "--mode", "check"), "a check finds it")
    supervisor.with_name("away").rename(supervisor)
    await_status("can start no program", stands=False)
    node.socket.unlink()
    await_status(f"coordctl does not work at b1, since {node.socket} was deleted")
