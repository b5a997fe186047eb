"""The network between the sites is bad in every way that lab/relay.c knows: one direction is cut, two sites do not see each other, packets
are lost, late, doubled and out of order, a link comes and goes. Short in e2e, each for minutes in `tests/run network`.

A bad network that does not lose a site must move nothing, and the primary must refuse no write while its lease can be renewed.
"""
from __future__ import annotations

import contextlib
import os
import re
import signal
import socket
import time
from pathlib import Path
from typing import Callable

from lab.ledger import Writer
from lab.network import COORD_PORT, SITES
from lab.postgres import PORT
from tests.e2e.scenario import Stage, scenario

FLAP_S = 3
LONG_S, FLAPPING_LONG_S = 60, 180


@scenario(isolated=True)
def a_site_that_hears_nobody_is_replaced(stage: Stage) -> None:
    replaced(stage, stage.lab.network.deafen)


@scenario(isolated=True)
def a_site_that_nobody_hears_is_replaced(stage: Stage) -> None:
    replaced(stage, stage.lab.network.mute)


@scenario(isolated=True)
def a_site_whose_coordinator_cannot_be_dialed_is_replaced(stage: Stage) -> None:
    """A firewall closes coordd's port. Renewals still get out, but no answer comes back, so the primary closes."""
    for site in ("site-b", "site-c"):
        stage.lab.network.shape(site, "site-a", closed_port=COORD_PORT)
    stage.moved(60)
    stage.old_server_refuses(2)
    stage.counts(lost=0)


@scenario(isolated=True, restarts=True, rejoins=True)
def a_sync_service_is_not_moved_to_a_standby_behind_a_firewall(stage: Stage) -> None:
    """The standby streams, since it dials. But the old primary could not follow it, and then no site would take writes."""
    lab = stage.lab
    lab.replicate("sync")
    lab.network.shape("site-a", "site-b", closed_port=PORT)
    stage.await_health("warning", "node a1 cannot connect to the standby at site-b")
    stage.expect("site-b would take no writes without a standby" in stage.ctl_refused("site-c", "switchover", "site-b"), "the refusal says why")
    lab.network.heal()
    lab.await_ready()
    stage.nothing_moved()


@scenario(profile="region", isolated=True)
def coordinators_connect_through_a_tunnel_that_drops_large_packets(stage: Stage) -> None:
    lab = stage.lab
    lab.network.shape_sites(mtu=1280)
    lab.node("site-a").kill()
    lab.node("site-a").start()
    lab.until(lambda: lab.node("site-a").read("status")["cluster"]["leader"], 30, "a1 knows the leader again")
    lab.network.heal()
    goes_on(stage)
    stage.nothing_moved()


def replaced(stage: Stage, break_it: Callable[[str], None]) -> None:
    """site-a stays alive, and its own clients write until its lease has ended. Then site-b takes over, and site-a stays closed."""
    lab = stage.lab
    inside = inside_writer(stage)
    for writer in (inside, stage.client, stage.direct["site-a"]):
        writer.hold()
    lab.server("site-a").await_replayed(lab.server("site-b"))  # the links are cut one after the other
    break_it("site-a")
    broken_us = time.monotonic_ns() // 1000
    inside.release()
    # A blocked answer would arrive after the network heals. The application's client gives up waiting for it; the direct client would not, so it stays held.
    stage.client.release()
    stage.moved()
    late = [ack for ack in inside.acks() if ack.acknowledged_us > broken_us]
    lab.network.heal()
    stage.direct["site-a"].release()
    time.sleep(1)
    stage.old_server_refuses(2)
    counted = stage.counts(lost=None)
    stage.expect_writes(counted.lost <= len(late), f"only writes of the site that was cut off are lost: {counted.lost} of {len(late)}")


@scenario(isolated=True)
def status_tells_that_standby_and_witness_do_not_see_each_other(stage: Stage) -> None:
    """The primary's node leads and hears both, so the log shows nothing wrong. But without it the other two could elect no leader."""
    lab = stage.lab
    lab.node("site-a").ctl_text("members", "transfer", "a1")
    lab.await_leader_at(lambda leader: leader == "a1")
    lab.network.cut_between("site-b", "site-c")
    words = "without site-a no leader could be elected"
    for site in SITES:
        lab.until(lambda site=site: words in lab.node(site).service()["summary"], 30, f"status at {site} says: {words}")
    stage.say(f"  {lab.node('site-a').service()['summary']}")
    gates = lab.node("site-a").read("services/app/why")["gates"]
    stage.expect(any(gate["gate"] == "majority" and not gate["passed"] for gate in gates), "`why` says so too")
    stage.expect(any("does not reach" in text for text in lab.node("site-a").read("status")["cluster"]["warnings"]), "and the cluster has a warning")
    lab.network.heal()
    stage.await_health("ok", "site-b is ready")
    stage.nothing_moved()


def ports_to_the_witness(stage: Stage, site: str) -> set[int]:
    """The source ports of the two connections that the node of `site` makes to the witness."""
    network = stage.lab.network
    witness = f"{socket.inet_aton(network.address('site-c'))[::-1].hex()}:{COORD_PORT:04x}".upper()

    def look() -> set[int] | None:
        rows = [line.split() for line in Path(f"/proc/{network.namespace(site)}/net/tcp").read_text(encoding="ascii").splitlines()]
        ports = {int(row[1].split(":")[1], 16) for row in rows if row[2] == witness and row[3] == "01"}
        return ports if len(ports) == 2 else None
    return stage.lab.until(look, 20, f"{site} has two connections to the witness")


def port_of_messages(stage: Stage, site: str) -> int:
    """Only the node's log says which connection is which, and only when one ends. So this ends one, and lets it be made again."""
    lab, log = stage.lab, stage.lab.node(site).log
    tried, other = ports_to_the_witness(stage, site)
    before = len(log.read_text(encoding="utf-8"))
    lab.network.shape(site, "site-c", forgotten_port=tried)
    # A connection that was still in its handshake does not end: it fails to be made.
    line = re.compile(r"node=3 connection=(\w+) (?:direction=out|reason=)")
    ended = lab.until(lambda: line.search(log.read_text(encoding="utf-8")[before:]), 20, "one connection ends")
    lab.network.heal()
    (again,) = ports_to_the_witness(stage, site) - {other}
    return again if ended[1] == "messages" else other


@scenario(isolated=True, suite="on-call")
def a_leader_that_gets_votes_and_no_renewals_is_replaced(stage: Stage) -> None:
    """The witness leads. Its firewall keeps Raft's connections, loses the others, and lets no new one in."""
    for _ in range(6):
        stage.lab.await_leader_at(lambda leader: leader == "c1", 60)
        ports = {site: port_of_messages(stage, site) for site in ("site-a", "site-b")}
        stage.await_health("ok", "site-b is ready")
        if stage.lab.await_leader() == "c1":
            break
        for node in stage.lab.nodes:  # the search has cost the witness its lead, which would return only after ten minutes (record 78)
            node.kill()
            node.start()
            stage.lab.await_ready()
    stage.expect(stage.lab.await_leader() == "c1", "the witness leads")
    for site, port in ports.items():
        stage.lab.network.shape(site, "site-c", forgotten_port=port)
    stage.lab.await_leader_at(lambda leader: leader != "c1", 40)
    stage.lab.sql_writer("site-a", threads=1).await_acks(20)
    stage.lab.network.heal()
    stage.await_health("ok", "site-b is ready")
    stage.nothing_moved()


@scenario(profile="region", isolated=True)
def a_bad_network_moves_nothing(stage: Stage) -> None:
    """A short version of all the scenarios below, in one lab."""
    for bad, seconds in ((apart, 5), (slow, 6), (shuffled, 4), (lossy, 6)):
        bad(stage, seconds)
        stage.lab.network.heal()
    stage.nothing_moved()


@scenario(profile="region", isolated=True, suite="network")
def two_sites_that_do_not_see_each_other_move_nothing(stage: Stage) -> None:
    apart(stage, LONG_S)
    stage.nothing_moved()


@scenario(isolated=True, suite="network")
def a_primary_that_reaches_only_the_other_site_is_renewed_by_way_of_it(stage: Stage) -> None:
    """The leader is at site-c: b1, which sees both, hands the renewals on."""
    unharmed(stage, 15, "site-a and site-c did not see each other", lambda: stage.lab.network.cut_between("site-a", "site-c"), "cut")
    stage.lab.node("site-b").await_log("event=promise_refused service=app node=a1 epoch=1 reason=leader_known")
    stage.lab.network.heal()
    goes_on(stage)
    stage.nothing_moved()


@scenario(profile="region", isolated=True, suite="network")
def a_delay_of_200_ms_with_jitter_moves_nothing(stage: Stage) -> None:
    slow(stage, LONG_S)
    stage.nothing_moved()


@scenario(profile="region", isolated=True, suite="network")
def packets_twice_and_out_of_order_move_nothing(stage: Stage) -> None:
    shuffled(stage, LONG_S)
    stage.nothing_moved()


@scenario(profile="region", isolated=True, suite="network")
def thirty_percent_loss_moves_nothing(stage: Stage) -> None:
    lossy(stage, LONG_S)
    stage.nothing_moved()


@scenario(profile="region", isolated=True, suite="network")
def three_minutes_of_a_link_that_comes_and_goes_move_nothing(stage: Stage) -> None:
    flapping(stage, FLAPPING_LONG_S)
    stage.nothing_moved()
    count = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'coord'"
    stage.lab.until(lambda: stage.lab.server("site-a").execute(count)[0][0] <= 9, 30, "the end of the sessions that the probes have given up")


@scenario(isolated=True, suite="network")
def three_minutes_of_a_link_that_comes_and_goes_move_the_service_at_most_once(stage: Stage) -> None:
    """On metro timing, three seconds of silence count as a lost site. The service moves once; then `lockout` keeps it there, whatever the link does."""
    flapping(stage, FLAPPING_LONG_S)
    stage.moved()
    stage.expect(len(stage.operations()) == 1, "one operation")
    stage.counts(lost=None)


def apart(stage: Stage, seconds: float) -> None:
    """The standby falls behind, and both sites see the witness."""
    unharmed(stage, seconds, "site-a and site-b did not see each other", lambda: stage.lab.network.cut_between("site-a", "site-b"), "cut")


def slow(stage: Stage, seconds: float) -> None:
    unharmed(stage, seconds, "200 ms of delay with 50 ms of jitter",
             lambda: stage.lab.network.shape_sites(delay_ms=200, jitter_ms=50), "delayed")


def shuffled(stage: Stage, seconds: float) -> None:
    unharmed(stage, seconds, "10 % of the packets twice, 10 % out of order",
             lambda: stage.lab.network.shape_sites(duplicate=10, reorder=10), "reordered")


def lossy(stage: Stage, seconds: float) -> None:
    """A renewal may be late by several TCP retransmission timeouts, so the guard may close for a moment."""
    harm(stage, seconds, lambda: stage.lab.network.shape_sites(loss=30), "lost")
    stage.lab.network.heal()
    goes_on(stage)
    stage.expect(not stage.operations(), f"{seconds:g} s of 30 % loss: no operation")


def flapping(stage: Stage, seconds: float) -> None:
    """The primary's site is cut off and healed, for FLAP_S each."""
    lab, deadline = stage.lab, time.monotonic() + seconds
    lab.with_nothing_under_way(lambda: lab.network.cut("site-a"))
    while time.monotonic() < deadline:
        lab.network.cut("site-a")
        time.sleep(FLAP_S)
        lab.network.heal()
        time.sleep(FLAP_S)
    stage.say(f"  {seconds:g} s of a link that was cut every {2 * FLAP_S} s for {FLAP_S} s")


def unharmed(stage: Stage, seconds: float, what: str, begin: Callable[[], None], counter: str) -> None:
    """Nothing moves, no lease ends, and no client inside the primary's site is refused."""
    epoch = stage.lab.node("site-c").service()["epoch"]
    inside = inside_writer(stage)
    harm(stage, seconds, begin, counter)
    acknowledged, refused = len(inside.acks()), inside.stop()
    stage.expect(refused == 0, f"{seconds:g} s of {what}: {acknowledged} writes at site-a acknowledged, {refused} refused")
    stage.expect(stage.lab.node("site-c").service()["epoch"] == epoch, "its lease never ended")
    stage.expect(not stage.operations(), "no operation was started")


def harm(stage: Stage, seconds: float, begin: Callable[[], None], counter: str) -> None:
    network = stage.lab.network
    before = network.counts()
    begin()
    time.sleep(seconds)
    after = network.counts()
    stage.expect(after[counter] > before[counter], f"{after[counter] - before[counter]} packets {counter} of "
                 f"{after['passed'] - before['passed']}")


def goes_on(stage: Stage) -> None:
    stage.direct["site-a"].await_acks(50, stage.lab.a.address, timeout_s=30)


def inside_writer(stage: Stage) -> Writer:
    inside = stage.lab.sql_writer("site-a", inside=True, threads=1)
    inside.await_acks(20)
    return inside


def cut_off_in_a_pause(stage: Stage) -> None:
    """Ends with a failover that waits for a proof, while site-a has served its own client for more than max_lag_seconds."""
    lab, witness = stage.lab, stage.lab.node("site-c")
    lab.sql_writer("site-a", inside=True, threads=1)
    witness.ctl_text("pause", "app")
    lab.network.cut("site-a")
    stage.await_health("critical", "it is paused")
    witness.ctl_text("resume", "app")
    stage.await_health("critical", "waiting is not enough")
    time.sleep(10)


def expect_that_it_stays(stage: Stage) -> None:
    lab = stage.lab
    lab.until(lambda: "site-a answers again, and stays the primary" in lab.node("site-c").ctl_text("events"), 60, "the end of the failover")
    lab.until(lambda: lab.try_write("site-a"), 60, "a write at site-a")
    lab.server("site-a").await_streaming(lab.server("site-b"), 60)
    counted = lab.count(old="site-b", new="site-a")
    stage.expect_writes(counted.lost == 0 and counted.at_old == 0, f"{counted.acknowledged} writes acknowledged, {counted.lost} lost")


def come_back_stopped(stage: Stage) -> None:
    stage.lab.server("site-a").stop()
    stage.lab.network.heal()
    stage.await_health("critical", "site-a may have taken writes without a lease")


@scenario(isolated=True, suite="on-call")
def a_primary_that_was_cut_off_in_a_pause_keeps_what_it_wrote_meanwhile(stage: Stage) -> None:
    cut_off_in_a_pause(stage)
    stage.lab.network.heal()
    expect_that_it_stays(stage)


@scenario(isolated=True, suite="on-call")
def a_primary_that_was_cut_off_in_a_pause_and_has_stopped_is_awaited(stage: Stage) -> None:
    cut_off_in_a_pause(stage)
    come_back_stopped(stage)
    stage.lab.server("site-a").start()
    expect_that_it_stays(stage)


@scenario(isolated=True, suite="on-call")
def a_primary_that_was_cut_off_in_a_pause_and_has_stopped_may_be_given_up(stage: Stage) -> None:
    witness = stage.lab.node("site-c")
    cut_off_in_a_pause(stage)
    come_back_stopped(stage)
    witness.ctl_text("abort", str(witness.service()["operation"]["id"]))
    stage.lab.until(lambda: witness.ctl_text("promote", "site-b", "-s", "app", "--force=ready,gap", "--reason", "its disk is lost", "--confirm", "app",
                                             timeout_s=60), 90, "the promotion")
    stage.moved()


@scenario(isolated=True)
def a_primary_that_hangs_behind_a_cut_link_to_the_witness_is_replaced(stage: Stage) -> None:
    """Its guard still answers, so the lease lives on, and only its own node's word can end it."""
    lab, b1 = stage.lab, stage.lab.node("b1")
    lab.network.cut_between("site-a", "site-c")
    lab.until(lambda: b1.leader() == "b1", 30, "the lead at the node that reaches both")
    logged = b1.log.stat().st_size
    time.sleep(10)
    stage.expect(b"event=transfer" not in b1.log.read_bytes()[logged:], "it stays there")
    for pid in lab.server("site-a").pids():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # a probe's session may just have ended
            if b"lease_guard" not in Path(f"/proc/{pid}/cmdline").read_bytes():
                os.kill(pid, signal.SIGSTOP)
    stage.moved(60)
    stage.counts(lost=None)


@scenario(isolated=True, nodes=("a1", "b1", "c1", "b2", "c2"), suite="on-call")
def a_standbys_node_that_is_away_while_the_holder_is_silent_can_still_end_the_promises(stage: Stage) -> None:
    lab = stage.lab
    lab.network.cut_between("site-a", "site-c")
    lab.until(lambda: any(not member["heard"] for member in lab.node("c1").ctl("members", "list")["members"]), 30, "the leader missing a1")
    lab.node("b1").kill()
    lab.a.kill()
    time.sleep(3)
    lab.node("b1").start()
    stage.moved(60)
    stage.counts(lost=None)
