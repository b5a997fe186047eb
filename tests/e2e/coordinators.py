"""Coordinators die in the middle of an operation, or too many of them: an operation is finished, and nothing moves without need."""
from __future__ import annotations

import signal
import time
from pathlib import Path

from lab.files import edit
from lab.network import SITES
from lab.processes import send
from tests.e2e.rejoins import await_whole
from tests.e2e.scenario import Failed, Stage, scenario


def now_us() -> int:
    return time.monotonic_ns() // 1000


@scenario()
def an_operation_survives_its_leader_killed_before_the_point_of_no_return(stage: Stage) -> None:
    kill_leader_at(stage, "operation")


@scenario()
def an_operation_survives_its_leader_killed_after_the_point_of_no_return(stage: Stage) -> None:
    kill_leader_at(stage, "promote")


def kill_leader_at(stage: Stage, kind: str) -> None:
    """The leader (c1) dies at that event, with site-a already lost, and comes back a second later: only then is there a majority."""
    lab = stage.lab
    stage.follow("site-c")
    killed_us = lab.with_nothing_under_way(lab.a.kill)
    seen = stage.await_event(kind, killed_us)
    lab.node("site-c").kill()
    stage.say(f"  the leader was killed {(now_us() - seen.at_us) / 1e3:.0f} ms after `{seen.text}`")
    time.sleep(1)
    lab.node("site-c").start()
    stage.moved()
    stage.expect(len(stage.operations()) == 1, "one operation, begun by one leader and finished by the next")
    stage.counts(lost=0)


@scenario()
def an_operation_survives_the_restart_of_all_three_nodes(stage: Stage) -> None:
    lab = stage.lab
    stage.follow("site-c")
    killed_us = lab.with_nothing_under_way(lab.a.kill_postgres)
    stage.await_event("operation", killed_us)
    for site in SITES:
        lab.node(site).kill()
    time.sleep(0.5)
    stage.restart_nodes()
    stage.moved()
    stage.expect(len(stage.operations()) == 1, "the operation that was begun is the one that ended")
    stage.counts(lost=0)


@scenario()
def nothing_moves_when_the_witness_dies(stage: Stage) -> None:
    lab = stage.lab
    lab.node("site-c").kill()
    died_us = now_us()
    time.sleep(8)
    stage.nothing_moved()
    moments = [died_us] + [ack.acknowledged_us for ack in stage.direct["site-a"].acks() if ack.acknowledged_us > died_us]
    gap = max(later - earlier for earlier, later in zip(moments, moments[1:]))
    stage.expect(now_us() - moments[-1] < 1_000_000 and gap < 2_000_000, f"site-a went on writing, longest pause {gap / 1e6:.2f} s")
    lab.node("site-c").start()
    lab.await_leader()
    stage.nothing_moved()


@scenario()
def nothing_moves_without_a_quorum(stage: Stage) -> None:
    """site-a may close when its lease ends; site-a goes on as soon as there is a majority again, and site-b never takes over."""
    lab = stage.lab
    for site in ("site-b", "site-c"):
        lab.node(site).kill()
    time.sleep(8)
    stage.expect_writes(lab.server("site-b").in_recovery(), "site-b is still a standby without a quorum")
    stage.restart_nodes(("site-b", "site-c"))
    lab.await_leader()
    try:
        stage.direct["site-a"].await_acks(50, lab.a.address, timeout_s=20)
    except Exception as error:
        raise Failed(f"expected: site-a accepts writes again: {error}; {stage.lab.node('site-c').ctl_text('why', 'app')}") from error
    stage.expect(True, "site-a accepts writes again")
    time.sleep(3)
    stage.nothing_moved()


@scenario()
def nothing_moves_when_the_primarys_own_coordinator_dies(stage: Stage) -> None:
    """site-a's lease ends, and the writes stop. But no node may call the site down, because its database and its application answer."""
    lab = stage.lab
    lab.node("site-a").kill()
    time.sleep(4)
    lab.node("site-a").start()
    stage.direct["site-a"].await_acks(200, lab.a.address)
    time.sleep(2)
    stage.nothing_moved()


def title_of(pid: int) -> bytes:
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes()
    except (FileNotFoundError, ProcessLookupError):  # a client's session that has ended meanwhile
        return b""


def freeze_the_primarys_guard(stage: Stage) -> None:
    lab = stage.lab
    (worker,) = [pid for pid in lab.server("site-a").pids() if b"lease_guard" in title_of(pid)]
    lab.a.frozen = [worker]  # so that the lab wakes it at the end
    send(signal.SIGSTOP, lab.a.frozen)


@scenario(restarts=True)
def the_service_moves_when_the_primarys_guard_stays_silent(stage: Stage) -> None:
    """PostgreSQL answers probes and coordd runs, but no lease reaches the guard."""
    lab = stage.lab
    freeze_the_primarys_guard(stage)
    stage.await_health("critical", "the lease_guard of primary site-a is silent; unless it recovers, a failover")
    stage.expect("restart PostgreSQL with lease_guard, at site-a" in lab.node("site-c").service()["way_out"], "status names the repair")
    stage.moved(60)
    stage.old_server_refuses()
    stage.counts(lost=0)


@scenario(restarts=True, rejoins=True)
def the_service_moves_when_the_primarys_own_coordinator_stays_dead(stage: Stage) -> None:
    """PostgreSQL runs and answers probes, but no node can open its guard again. The other site takes over, and the old primary follows when coordd is back."""
    lab = stage.lab
    stage.follow("site-c")
    died_us = now_us()
    lab.node("site-a").kill()
    lab.until(lambda: "the coordinator of primary site-a is silent" in lab.node("site-b").service()["summary"], 10, "status names the coordinator")
    accused_us = stage.await_event("verdict", died_us, containing="site-a is gray").at_us
    stage.expect(accused_us - died_us > 4_000_000, f"a restart would have woken nobody: gray only after {(accused_us - died_us) / 1e6:.0f} s")
    stage.moved(40)
    first_us = min(ack.acknowledged_us for ack in stage.direct["site-b"].acks())
    stage.expect(first_us - died_us > 15_000_000, f"site-a had {(first_us - died_us) / 1e6:.0f} s to start coordd again")
    stage.expect(not lab.server("site-a").in_recovery(), "the old server runs on")
    stage.old_server_refuses()
    stage.counts(lost=0)
    lab.node("site-a").start()
    await_whole(stage)


@scenario(suite="on-call")
def a_node_with_a_slower_timing_in_its_file_stays_in_contact(stage: Stage) -> None:
    """At the pace of its file, it would be heard for less than one second in three."""
    lab, node = stage.lab, stage.lab.node("site-b")
    node.kill()
    edit(node.config_file, "timing: metro", "timing: cautious")
    node.start()
    lab.until(lambda: "write timing: metro" in node.ctl_text("status"), 30, "the way out")

    def heard_a_little_later() -> bool:
        time.sleep(0.3)
        return "3 of 3 nodes heard" in lab.node("site-c").ctl_text("status")

    lab.until(lambda: all(heard_a_little_later() for _ in range(12)), 60, "b1 heard for longer than a beat of its file")
