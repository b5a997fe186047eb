"""Fourteen disasters, each a function: it does the harm, mends the hardware as soon as the service has moved, and never touches what a person would repair."""
from __future__ import annotations

import os
import signal
import time
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Callable

from lab.disk import LoopDisk
from lab.postgres import PostgresSite, psycopg2
from lab.processes import LabError, send
from lab.sites import Lab
from tests.bench.measure import lead_from_site_a
from tests.e2e.restarts import kill_postmaster, silence_s
from tests.e2e.scenario import Stage

MOVES_WITHIN_S = 75  # local_grace and hold_down are 20 s each
WHOLE_WITHIN_S = 120
BOOT_S = 10


@dataclass(frozen=True)
class Disaster:
    name: str
    story: str
    act: Callable[[Stage], int]  # gives the moment of the harm, in microseconds of the monotonic clock
    isolated: bool
    disk: bool


@dataclass(frozen=True)
class Row:
    disaster: str
    story: str
    without_writes_s: float
    lost: int
    split_brain: int
    primary: str
    whole_after_s: float | None  # since the harm; None: never
    missing: str  # what a person has to do at the end

    def as_dict(self) -> dict:
        return asdict(self)


ALL: list[Disaster] = []


def disaster(name: str, story: str, *, isolated: bool = False, disk: bool = False) -> Callable:
    def register(act: Callable[[Stage], int]) -> Callable[[Stage], int]:
        ALL.append(Disaster(name, story, act, isolated, disk))
        return act
    return register


class DiskLab(Lab):
    """The database of site-a has a disk of its own; its coordinator has another."""

    disk: LoopDisk | None = None

    def _make_site(self, name: str) -> None:
        super()._make_site(name)
        if name == "site-a":
            self.disk = LoopDisk(self.processes, self.work / "disk-a")
            self.server(name).directory = self.disk.directory

    def start_databases(self, template: Path | None = None) -> None:
        super().start_databases(template)
        self.processes.run(["sync", "-f", str(self.server("site-a").directory)])  # the lab makes them without fsync

    def end(self) -> None:
        if self.disk is not None:
            self.disk.go()
        super().end()
        if self.disk is not None:
            self.disk.close()


def now_us() -> int:
    return time.monotonic_ns() // 1000


def moves(stage: Stage) -> None:
    """Waits until clients are served at site-b."""
    stage.client.await_acks(20, stage.lab.b.address, MOVES_WITHIN_S)


def boot(stage: Stage, site: str) -> None:
    """Starts what the host's init system would start: only coordd."""
    stage.lab.node(site).start()


def postmaster(server: PostgresSite) -> int:
    return int((server.data_dir / "postmaster.pid").read_text(encoding="ascii").split()[0])


@disaster("host crash", "all of site-a is killed; its host boots once the service has moved")
def host_crash(stage: Stage) -> int:
    since = stage.lab.a.kill()
    moves(stage)
    boot(stage, "site-a")
    return since


@disaster("freeze", "every process of site-a stands still, and goes on once the service has moved")
def freeze(stage: Stage) -> int:
    since = stage.lab.freeze_between_writes(stage.direct["site-a"])
    moves(stage)
    stage.lab.a.resume()
    return since


@disaster("power cut with unsynced data", "as a host crash, and the database's disk forgets what was not synced", disk=True)
def power_cut(stage: Stage) -> int:
    disk = stage.lab.disk
    since = stage.lab.a.kill()  # first, or PostgreSQL would notice the dead disk and restart itself, which no power cut allows
    disk.cut_power()
    moves(stage)
    disk.unmount()
    disk.mount()
    boot(stage, "site-a")
    return since


@disaster("fsync hang", "the database's disk answers no write and no fsync, until the service has moved", disk=True)
def fsync_hang(stage: Stage) -> int:
    since = now_us()
    stage.lab.disk.hang()
    moves(stage)
    stage.lab.disk.go()
    return since


@disaster("disk full", "data and WAL of the primary have no byte left, until the service has moved", disk=True)
def disk_full(stage: Stage) -> int:
    server = stage.lab.server("site-a")
    stage.lab.disk.fill()
    since = now_us()
    try:
        while True:  # heavy writing uses up the WAL segments that were kept for reuse
            server.execute("INSERT INTO health VALUES ('much', now()) ON CONFLICT (server) DO UPDATE SET checked_at = now()")
            server.execute("SELECT pg_switch_wal()")
    except psycopg2.Error as error:
        stage.say(f"  the server ends: {str(error).splitlines()[0]}")
    moves(stage)
    stage.lab.disk.free()
    return since


@disaster("postmaster killed", "kill -9 of the primary's postmaster")
def postmaster_killed(stage: Stage) -> int:
    return kill_postmaster(stage.lab.server("site-a"))


@disaster("postmaster stopped", "SIGSTOP for the primary's postmaster: old sessions go on, nobody new gets in")
def postmaster_stopped(stage: Stage) -> int:
    since = now_us()
    stage.lab.a.frozen = [postmaster(stage.lab.server("site-a"))]
    send(signal.SIGSTOP, stage.lab.a.frozen)
    return since


def cut_off(stage: Stage, how: Callable[[str], None]) -> int:
    stage.lab.sql_writer("site-a", inside=True, threads=1).await_acks(20)
    since = now_us()
    how("site-a")
    moves(stage)
    stage.lab.network.heal()
    return since


@disaster("network cut", "site-a lives and reaches nobody, until the service has moved; a client inside goes on writing", isolated=True)
def network_cut(stage: Stage) -> int:
    return cut_off(stage, stage.lab.network.cut)


@disaster("asymmetric cut", "the same, but what site-a sends arrives", isolated=True)
def asymmetric_cut(stage: Stage) -> int:
    return cut_off(stage, stage.lab.network.deafen)


@disaster("coordd dead", "the coordinator beside the primary is killed, and starts again only when the service has moved")
def coordd_dead(stage: Stage) -> int:
    since = now_us()
    stage.lab.node("site-a").kill()
    moves(stage)
    boot(stage, "site-a")
    return since


def lose_both(stage: Stage, event: str) -> int:
    stage.follow("site-c")
    since = stage.lab.a.kill()
    stage.await_event(event, since, MOVES_WITHIN_S)
    stage.lab.b.kill()
    time.sleep(BOOT_S)
    boot(stage, "site-b")
    moves(stage)
    boot(stage, "site-a")
    return since


@disaster("standby dead during a failover", f"site-a is killed, and site-b when the failover begins; site-b boots {BOOT_S} s later, site-a after the move")
def standby_dead(stage: Stage) -> int:
    return lose_both(stage, "operation")


@disaster("target dies after the promotion", f"site-a is killed, and site-b at the point of no return; site-b boots {BOOT_S} s later, site-a after the move")
def target_dies(stage: Stage) -> int:
    return lose_both(stage, "promote")


@disaster("old primary started by hand", "site-a is killed; after the move somebody starts its PostgreSQL read-write, and clients try it for 5 s before coordd is back")
def started_by_hand(stage: Stage) -> int:
    since = stage.lab.a.kill()
    moves(stage)
    stage.lab.server("site-a").start()
    stage.old_server_refuses(5)
    boot(stage, "site-a")
    return since


@disaster("leader lost with the site", "as a host crash, while the coordinator at site-a leads the cluster")
def leader_lost(stage: Stage) -> int:
    lead_from_site_a(stage.lab, election_s=2.3)
    return host_crash(stage)


def measure(lab: Lab, row: Disaster, say: Callable[[str], None]) -> Row:
    stage = Stage(lab, say)
    stage.open()
    os.sync()  # or a crash recovery would also write out the lab's newly unpacked servers
    since = row.act(stage)
    stage.client.await_acks(20, timeout_s=MOVES_WITHIN_S)
    whole = None
    try:
        primary = lab.until(lambda: whole_pair(lab), WHOLE_WITHIN_S, "a whole pair")
        whole, missing = round((now_us() - since) / 1e6, 1), ""
    except LabError:
        service = lab.node("site-c").service()
        primary = service["primary"]
        missing = "; ".join([service["summary"], *(f"{site['site']}: {site['obstacle']}" for site in service["sites"] if site["obstacle"])])
        if not lab.try_write(primary):
            missing += "; a new client gets no answer"
        lab.a.resume()  # otherwise its rows cannot be read
    stage.client.await_acks(20, lab.sites[primary].address)
    other = "site-a" if primary == "site-b" else "site-b"
    counted = lab.count(old=other, new=primary)
    stage.expect_writes(counted.lost_of_new == 0, f"{primary} holds every write that it has acknowledged")
    return Row(row.name, row.story, round(silence_s(stage, since), 1), counted.lost, counted.split_brain, primary, whole, missing)


def whole_pair(lab: Lab) -> str | None:
    """The primary's site, when its lease is live, a new client writes there, and the other site's server could take over."""
    service = lab.node("site-c").service()
    ready = any(site["ready"] for site in service["sites"] if site["site"] != service["primary"])
    return service["primary"] if ready and service["lease"]["state"] == "live" and lab.try_write(service["primary"]) else None
