"""Without a quorum: a healthy primary goes on while the other site's node promises not to take over, and stops at its deadline without that promise."""
from __future__ import annotations

import os
import shutil
import time
from pathlib import Path

from lab import postgres
from lab.network import POSTGRES_PORT
from tests.e2e.openapi import answers_as_documented
from tests.e2e.scenario import Stage, scenario
from tests.e2e.three_databases import THREE

FIVE = ("a1", "b1", "c1", "c2", "c3")
WITNESSES = ("c1", "c2", "c3")
PRIMARY = "/v1/services/app/sites/site-a/primary"  # what a load balancer asks
TTL_US = 2_000_000  # metro's
GAP_US = 1_000_000  # a renewal interval or two, on a busy machine


def now_us() -> int:
    return time.monotonic_ns() // 1000


@scenario(nodes=FIVE)
def a_primary_goes_on_without_a_quorum_while_the_other_site_promises(stage: Stage) -> None:
    lab = stage.lab
    begun_us = now_us()
    for name in WITNESSES:
        lab.node(name).kill()
    time.sleep(3.5 * TTL_US / 1e6)
    service = lab.node("a1").service()
    stage.expect((service["promises"] or {}).get("what") == "serving", f"status at a1: {service['summary']}; {service['way_out']}")
    stage.expect(lab.node("a1").get(PRIMARY)[0] == 200, "a load balancer that asks a1 stays with it")
    answers_as_documented(stage, "site-a")
    for name in WITNESSES:
        lab.node(name).start()
    lab.node("a1").await_log("event=renewed_by_log")
    expect_no_gap(stage, begun_us)  # across the change to promises and back to the log

    for name in WITNESSES:
        lab.node(name).kill()
    lab.node("a1").await_log("event=serving_on_promises", lab.node("a1").log.read_text().rindex("event=renewed_by_log"))
    lab.node("b1").kill()
    killed_us = now_us()
    lab.until(lambda: (lab.node("a1").service()["promises"] or {}).get("what") == "closed", 10, "the primary closed at its deadline")
    last_us = max(ack.acknowledged_us for ack in stage.direct["site-a"].acks())
    stage.expect(lab.node("a1").get(PRIMARY)[0] == 503, "and a load balancer goes away")
    stage.expect(last_us - killed_us < TTL_US, f"without the promise the last write was acknowledged {(last_us - killed_us) / 1e3:.0f} ms later")
    lab.node("b1").start()  # b1 has written no log entry since its start, so it does not promise
    refused = lab.sql_writer("site-a", threads=1)
    time.sleep(2)
    stage.expect_writes(not refused.acks() and refused.stop() > 0, "nothing is acknowledged while b1 has started anew without a leader")
    stage.guard_refuses()
    stage.expect(lab.server("site-b").in_recovery(), "and site-b is still a standby")

    for name in WITNESSES:
        lab.node(name).start()
    lab.await_leader()
    stage.direct["site-a"].await_acks(50, lab.a.address)
    time.sleep(2)
    stage.nothing_moved()


def break_glass(server: postgres.PostgresSite) -> Path:
    glass = server.data_dir / "lease_guard.break_glass"
    server.stop()
    glass.write_text(f"{server.data_dir}\n{os.uname().nodename}\n", encoding="utf-8")
    shutil.chown(glass, postgres.USER, postgres.USER)
    server.start()
    return glass


@scenario()
def a_server_that_is_opened_by_hand_is_called_so(stage: Stage) -> None:
    lab, a1, server = stage.lab, stage.lab.node("a1"), stage.lab.server("site-a")
    for name in ("b1", "c1"):
        lab.node(name).kill()
    lab.until(lambda: "Breaking the glass" in a1.service()["way_out"], 10, "the primary closed, and the emergency exit named")
    glass = break_glass(server)
    lab.until(lambda: lab.try_write("site-a"), 10, "a write without any coordinator")
    lab.until(lambda: "the glass is broken" in a1.service()["summary"], 10, "status says that nothing prevents a second primary")
    for name in ("b1", "c1"):
        lab.node(name).start()
    lab.await_leader()
    time.sleep(3)
    stage.expect(a1.log.read_text(encoding="utf-8").count("reason=break_glass") == 1, "and the log says it once")
    glass.unlink()
    a1.ctl_text("pause", "app", "--reason", "the glass is mended")  # otherwise a slow restart causes a failover
    server.stop()
    server.start()
    lab.until(lambda: lab.try_write("site-a"), 20, "a write after the restart")
    a1.ctl_text("resume", "app")
    lab.until(lambda: a1.service()["lease"]["enforcement"] != "none", 20, "a lease that is enforced again")
    stage.nothing_moved()


@scenario()
def broken_glass_is_told_in_a_pause_too_and_after_its_server_has_stopped(stage: Stage) -> None:
    lab, a1, c1, server = stage.lab, stage.lab.node("a1"), stage.lab.node("c1"), stage.lab.server("site-a")
    a1.ctl_text("pause", "app")
    glass = break_glass(server)
    lab.until(lambda: "the glass is broken" in a1.service()["summary"], 20, "its own node says so")
    lab.until(lambda: "under broken glass" in str(c1.status()), 20, "and so does another")
    server.stop()
    lab.until(lambda: "site-a is failed" in a1.service()["summary"], 20, "the glass does not hide that the server has stopped")
    stage.expect("break_glass before its next start" in a1.ctl_text("status"), "and status still names the file")
    glass.unlink()
    server.start()
    lab.until(lambda: "glass" not in str(c1.status()) + str(a1.status()), 20, "the end of the warning")


@scenario(restarts=True)
def a_primary_that_crashes_under_broken_glass_is_not_replaced_by_a_standby_that_lacks_its_writes(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-a")
    lab.replicate("sync")
    lab.c.kill()
    lab.b.kill()
    glass = break_glass(server)
    for statement in ("ALTER SYSTEM SET synchronous_standby_names = ''", "SELECT pg_reload_conf()", "CREATE TABLE under_glass ()"):
        server.execute(statement)
    lab.a.kill_postgres()
    lab.server("site-b").start()
    for name in ("b1", "c1"):
        lab.node(name).start()
    lab.await_leader()
    stage.await_health("critical", "the service is not moved")
    lab.until(lambda: "first remove lease_guard.break_glass" in lab.node("c1").service()["way_out"], 20, "the file named")
    time.sleep(2 * TTL_US / 1e6)
    glass.unlink()
    lab.await_ready()
    stage.expect_writes(not stage.operations() and lab.server("site-b").execute("TABLE under_glass") == [], "site-a goes on, and site-b has its writes")


@scenario(mode="propose")
def broken_glass_that_only_the_standbys_node_has_seen_is_not_forgotten(stage: Stage) -> None:
    lab, b1 = stage.lab, stage.lab.node("b1")
    lab.node("a1").kill()
    lab.until(lambda: "certificate EXPIRED" in b1.ctl_text("events"), 60, "a proof by the end of the lease")
    lab.c.kill()
    break_glass(lab.server("site-a"))
    lab.until(lambda: "event=write_after_expiry" in b1.log.read_text(encoding="utf-8"), 60, "b1 has written there")
    time.sleep(2)  # it also reads
    lab.a.freeze()
    time.sleep(6)  # its probes fail, and what it has submitted runs out
    lab.node("c1").start()
    lab.until(lambda: "lease_guard.break_glass?" in b1.ctl_text("events"), 60, "the log learns of the glass")
    lab.until(lambda: "node b1 wrote at site-a after its lease had ended" in b1.ctl_text("events"), 60, "and of the write")


@scenario(suite="on-call")
def a_node_that_has_started_without_a_majority_remembers_broken_glass(stage: Stage) -> None:
    lab = stage.lab
    lab.replicate("sync")
    lab.c.kill()
    lab.b.kill()
    lab.node("a1").kill()
    lab.node("a1").start()
    glass = break_glass(lab.server("site-a"))
    time.sleep(4)  # the node looks once a second
    lab.a.kill_postgres()
    glass.unlink()
    lab.server("site-b").start()
    for name in ("b1", "c1"):
        lab.node(name).start()
    lab.await_leader()
    stage.await_health("critical", "no standby is known to hold every acknowledged write")
    stage.expect_writes(not stage.operations(), "no failover has begun")


def return_from_broken_glass(stage: Stage, witnesses: tuple[str, ...], force: str) -> None:
    """As docs/lease_guard.md says."""
    lab, b1, c1, server = stage.lab, stage.lab.node("b1"), stage.lab.node("c1"), stage.lab.server("site-b")
    lab.c.kill()
    lab.with_nothing_under_way(lab.a.kill)
    glass = break_glass(server)
    server.execute("SELECT pg_promote()")
    server.execute("CREATE TABLE under_glass AS SELECT 7 AS word")
    for name in witnesses:
        lab.node(name).start()
    lab.await_leader()
    lab.until(lambda: "the cluster's primary is site-a" in b1.service()["way_out"], 20, "status says that this server is not the primary")
    stage.await_health("critical", "site-b takes writes without a lease")
    lab.until(lambda: "Breaking the glass" in c1.service()["way_out"], 20, "the witness gives the same advice")
    glass.unlink()
    server.stop()
    server.start()
    lab.until(lambda: f"{force} " in stage.ctl_refused("site-b", "promote", "site-b"), 30, "the override named")
    for third in lab.databases[2:]:  # until the log knows of the restart, it is refused in other words
        lab.until(lambda: "only if PostgreSQL at site-b is stopped" in stage.ctl_refused("site-c", "promote", third), 30, f"{third} is no target")
    b1.ctl_text("promote", "site-b", force, "--reason", "it wrote under broken glass", "--confirm", "app", timeout_s=60)
    stage.moved()
    stage.expect_writes(server.execute("SELECT word FROM under_glass") == [(7,)], "what was written under the glass is there")
    stage.counts(lost=0)


@scenario(**THREE)
def a_standby_that_was_promoted_under_broken_glass_keeps_its_writes(stage: Stage) -> None:
    return_from_broken_glass(stage, ("c1", "c2"), "--force=standby,ready")


@scenario(restarts=True, rejoins=True, suite="on-call")
def a_partner_that_was_promoted_under_broken_glass_keeps_its_writes(stage: Stage) -> None:
    stage.lab.replicate("sync_degradable")
    return_from_broken_glass(stage, ("c1",), "--force=standby,ready,gap")


def return_beside_a_stand_in(stage: Stage) -> Path:
    """The power comes back at site-a, and nobody has kept its server off."""
    lab, server = stage.lab, stage.lab.server("site-b")
    lab.c.kill()
    lab.with_nothing_under_way(lab.a.kill)
    lab.node("b1").kill()  # so only probes from other sites can tell
    glass = break_glass(server)
    server.execute("SELECT pg_promote()")
    server.execute("CREATE TABLE under_glass AS SELECT 7 AS word")
    time.sleep(13)  # the primary counts as away after its ttl and 10 s
    lab.server("site-a").start()
    client = lab.sql_writer("site-a", threads=1)
    for name in ("a1", "c1"):
        lab.node(name).start()
    lab.await_leader()
    stage.await_health("critical", "gets no lease until you choose")
    stage.expect("a pause would open" in stage.ctl_refused("site-c", "pause", "app", "--reason", "habit"), "a pause is refused")
    stage.expect("has stood in for it" in stage.ctl_refused("site-c", "promote", "site-a"), "the closed primary is not called promoted")
    server.stop()
    lab.node("b1").start()
    stage.await_health("critical", "site-b may have taken writes")
    time.sleep(TTL_US / 1e6)
    stage.expect_writes(client.stop() > 0 and not client.acks(), "site-a has acknowledged nothing, also while site-b is stopped")
    return glass


@scenario(restarts=True, rejoins=True)
def a_primary_that_returns_beside_a_stand_in_stays_closed(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-b")
    return_beside_a_stand_in(stage).unlink()
    server.start()
    lab.until(lambda: "--force=standby,ready " in stage.ctl_refused("site-b", "promote", "site-b"), 30, "the override named")
    stage.expect("gives up the writes of site-b" in stage.ctl_refused("site-b", "pause", "app"), "a pause is still refused")
    shadow = lab.work / "shadow.yaml"
    shadow.write_text(lab.services_file.read_text(encoding="utf-8").replace("mode: auto", "mode: shadow"), encoding="utf-8")
    stage.expect("that gives up the writes" in stage.ctl_refused("site-b", "apply", "-f", str(shadow)), "and so is shadow")
    stage.expect("to lose the writes that only site-a has" in stage.ctl_refused("site-b", "promote", "site-b"), "and its price")
    lab.node("b1").ctl_text("promote", "site-b", "--force=standby,ready", "--reason", "it wrote under broken glass", "--confirm", "app", timeout_s=60)
    stage.moved()
    lab.until(lambda: lab.node("c1").service()["sites"][0]["ready"], 60, "site-a a standby")
    stage.expect_writes(lab.server("site-a").execute("SELECT word FROM under_glass") == [(7,)], "site-a has what was written under the glass")
    stage.counts(lost=0)


@scenario(suite="on-call", restarts=True)
def a_stand_in_that_has_lost_power_is_found_by_its_directory(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-b")
    lab.replicate("sync_degradable")
    lab.c.kill()
    lab.with_nothing_under_way(lab.a.kill)
    break_glass(server)
    server.execute("SELECT pg_promote()")
    lab.b.kill()
    time.sleep(13)  # the primary counts as away after its ttl and 10 s
    for name in ("b1", "c1"):
        lab.node(name).start()
    lab.await_leader()
    stage.await_health("critical", "site-b may have taken writes")
    lab.server("site-a").start()
    client = lab.sql_writer("site-a", threads=1)
    lab.node("a1").start()
    time.sleep(3 * TTL_US / 1e6)
    stage.await_health("critical", "gets no lease until you choose")
    stage.expect_writes(client.stop() > 0 and not client.acks(), "site-a has acknowledged nothing")


@scenario(suite="on-call")
def a_person_may_choose_the_primary_over_its_stand_in(stage: Stage) -> None:
    node = stage.lab.node("c1")
    return_beside_a_stand_in(stage).unlink()
    node.ctl_text("pause", "app", "--reason", "site-b's writes are given up")
    node.ctl_text("resume", "app")
    stage.await_health("warning", "primary site-a")
    stage.lab.until(lambda: stage.lab.try_write("site-a"), 20, "a write at site-a")


@scenario(mode="propose")
def a_write_that_is_seen_after_the_lease_voids_the_proof_and_the_promise_of_no_loss(stage: Stage) -> None:
    """The primary's node is dead, so no renewal tells of the broken glass. Only the others' probes do."""
    lab, node = stage.lab, stage.lab.node("site-c")
    lab.replicate("sync_degradable")
    stage.follow("site-c")
    lab.node("a1").kill()
    lab.until(stage.operations, 20, "a failover proposed")
    break_glass(lab.server("site-a"))
    stage.await_event("alarm", 0, containing="after its lease had ended")
    stage.expect(not node.service()["replication"]["in_sync"], "site-b no longer counts as in sync")
    lab.until(lambda: all(one["state"] == "aborted" for one in stage.operations()), 20, "the proposal withdrawn")
    lab.until(lambda: "break_glass?" in node.ctl_text("events"), 20, "the glass told")
    lab.until(lambda: any(one["site"] == "site-b" and one["ready"] for one in node.service()["sites"]), 20, "the lag of site-b measured anew")
    move = str(node.ctl("promote", "site-b", "--no-wait")["operation"])
    time.sleep(2 * TTL_US / 1e6)
    stage.expect_writes(lab.server("site-b").in_recovery(), "the end of the lease promotes nobody")
    stage.expect(node.ctl_text("events").count("after its lease had ended") == 1, "the alarm stands once among the events")
    lab.a.kill()
    lab.until(lambda: node.ctl_text("approve", move, "--fenced", "--reason", "its power is off", "--confirm", "app"), 20, "the person's word taken")
    stage.moved()
    report = node.ctl("report", move)
    stage.expect(report["operation"]["certificate"] == "OPERATOR" and report["lost_bytes"] != 0, "the report does not claim that nothing was lost")


def expect_no_gap(stage: Stage, since_us: int) -> None:
    moments = [since_us] + [ack.acknowledged_us for ack in stage.direct["site-a"].acks() if ack.acknowledged_us > since_us] + [now_us()]
    gap_us = max(later - earlier for earlier, later in zip(moments, moments[1:]))
    stage.expect(gap_us < GAP_US, f"the longest pause between two acknowledged writes was {gap_us / 1e3:.0f} ms")


@scenario(isolated=True, nodes=FIVE, suite="on-call")
def a_standby_that_missed_what_was_written_on_promises_is_not_promoted(stage: Stage) -> None:
    """Only the standby's node knows of that time, and it restarts before there is a leader to tell."""
    lab = stage.lab
    witnesses = [lab.node(name) for name in WITNESSES]
    for witness in witnesses:
        witness.kill()
    lab.node("b1").await_log("event=promise_given", timeout_s=30)
    lab.network.shape("site-b", "site-a", closed_port=POSTGRES_PORT)
    time.sleep(30)  # 10 s until a silent stream counts as ended, then max_lag_seconds
    lab.a.kill_postgres()
    lab.node("b1").kill()
    for node in [lab.node("b1"), *witnesses]:
        node.start()
    lab.until(lambda: witnesses[0].service()["lease"]["state"] == "expired", 60, "the end of the lease")
    lab.node("b1").await_log("event=missed_recalled")
    stage.await_health("critical", "site-b may have missed more than 10 s of writes")
    stage.expect_writes(lab.server("site-b").in_recovery() and not stage.operations(), "no failover has started")


@scenario(suite="on-call")
def a_count_of_missed_writes_that_cannot_be_read_is_not_taken_for_zero(stage: Stage) -> None:
    """While the primary runs, the doubt ends by itself. Without the primary it takes a person."""
    lab = stage.lab
    node = lab.node("b1")
    file = Path(node.directory) / "coord/node/missed"
    node.kill()
    file.mkdir()
    node.start()
    for event in ("missed_not_kept", "missed_damaged"):
        node.await_log(f"event={event}")
    stage.await_health("ok", "")
    node.kill()
    lab.a.kill()
    file.rmdir()
    file.write_bytes(bytes(10))  # as a file system leaves it that has lost the block
    node.start()
    stage.await_health("critical", "site-b may have missed more than 10 s of writes")
    standby = next(site for site in lab.node("c1").service()["sites"] if site["site"] == "site-b")
    stage.expect(standby["obstacle"] == "it may have missed too many writes", "the table of sites says so too")
    stage.expect_writes(lab.server("site-b").in_recovery() and not stage.operations(), "no failover has started")


@scenario(isolated=True, suite="on-call")
def the_time_until_a_silent_stream_is_noticed_counts_as_missed(stage: Stage) -> None:
    lab = stage.lab
    lab.network.shape("site-b", "site-a", closed_port=POSTGRES_PORT)
    time.sleep(15)  # more than max_lag_seconds, and less than that and the 10 s of silence together
    lab.a.kill()
    lab.until(lambda: stage.operations() or "the service is not moved" in lab.node("c1").service()["summary"], 60, "a decision")
    stage.expect_writes(lab.server("site-b").in_recovery() and not stage.operations(), "no failover has started")


@scenario(isolated=True, suite="on-call")
def a_partner_has_missed_nothing_while_its_stream_was_silent(stage: Stage) -> None:
    stage.lab.replicate("sync")
    stage.lab.network.shape("site-b", "site-a", closed_port=POSTGRES_PORT)
    time.sleep(14)
    stage.lab.a.kill()
    stage.lab.until(lambda: not stage.lab.server("site-b").in_recovery(), 30, "site-b promoted")


@scenario()
def a_majority_that_has_forgotten_a_failover_keeps_the_old_primary_closed(stage: Stage) -> None:
    """The witness's machine is reverted to before a failover, and makes a majority with the node that was dead."""
    lab, witness = stage.lab, stage.lab.node("c1")
    data, backup = witness.directory / "coord", witness.directory / "backup"
    witness.kill()
    lab.processes.run(["cp", "-a", str(data), str(backup)])
    witness.start()
    lab.await_ready()
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved()
    time.sleep(10)  # the primary counts as away after its ttl and 10 s
    lab.node("b1").kill()
    witness.kill()
    shutil.rmtree(data)
    backup.rename(data)
    lab.server("site-a").start()
    client = lab.sql_writer("site-a", threads=1)
    witness.start()
    lab.node("a1").start()
    lab.await_leader()
    stage.await_health("critical", "has forgotten a move to site-b")
    time.sleep(2 * TTL_US / 1e6)
    stage.expect_writes(client.stop() > 0 and not client.acks(), "site-a has acknowledged nothing")
    witness.kill()
    lab.node("a1").kill()
    survivor = lab.node("b1")
    cluster = survivor.recover_text().split(" of cluster ")[1][:16]
    lab.server("site-a").stop()
    survivor.recover_text("--force", "--reason", "the witness was restored", "--confirm", cluster)
    survivor.start()
    lab.until(lambda: lab.try_write("site-b"), 30, "site-b open again")
    stage.counts(lost=0)
