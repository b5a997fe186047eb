"""The coordinators themselves change while the service is written to: nothing moves, and nothing that was acknowledged is lost."""
from __future__ import annotations

import dataclasses
import signal
from pathlib import Path

from lab.coord import CoordNode
from lab.network import COORD_PORT
from lab.postgres import USER
from tests.e2e.scenario import Stage, scenario


def roles(node: CoordNode) -> dict[str, str]:
    return {member["name"]: member["role"] for member in node.ctl("members", "list")["members"]}


def add(stage: Stage, at: CoordNode, name: str, ids_left_out: int = 0) -> None:
    """Adds a node, runs what `members add` prints, and waits until the new node votes."""
    new = stage.lab.node(name)
    if ids_left_out:
        new.me = dataclasses.replace(new.me, id=new.me.id + ids_left_out)
        new.cluster = [new.me]
    answer = at.ctl("members", "add", name, "--site", new.site, "--address", new.raft_address, "--witness")
    stage.expect(answer["id"] == new.me.id, f"{name} is given the id {new.me.id}, which nobody had before")
    join = next(step for step in answer["next"] if step.startswith("coordd join"))
    new.join(*join.split()[4:])
    new.start()
    stage.lab.until(lambda: roles(at)[name] in ("voter", "leader"), 20, f"{name} a voter")
    stage.say(f"  {name} has caught up and votes")


@scenario(nodes=("a1", "b1", "c1", "c2"), first=("a1", "b1", "c1"))
def a_killed_node_is_replaced_under_load(stage: Stage) -> None:
    lab = stage.lab
    old, at = lab.node("c1"), lab.node("b1")
    old.kill()
    add(stage, at, "c2")
    lab.until(lambda: at.ctl("members", "remove", "c1"), 10, "c1 removed")
    lab.until(lambda: set(roles(at)) == {"a1", "b1", "c2"}, 10, "the list without c1")
    since = old.log.stat().st_size
    old.start()
    old.await_log(" removed ", since)
    stage.expect(old.exit_code() == 4, "c1, started again, is told that it was removed and ends")
    lab.await_leader_at(lambda leader: leader == "c2")
    stage.say("  the new witness leads")
    stage.nothing_moved()


@scenario(nodes=("a1", "b1", "c1", "d1", "e1"), first=("a1", "b1", "c1"))
def three_nodes_grow_to_five_and_two_old_ones_die(stage: Stage) -> None:
    lab = stage.lab
    add(stage, lab.node("b1"), "d1")
    add(stage, lab.node("b1"), "e1")
    lab.node("c1").kill()
    lab.node("b1").kill()
    leader = lab.until(lambda: lab.node("a1").leader() in ("d1", "e1") and lab.node("a1").leader(), 20, "a leader among the new ones")
    stage.direct["site-a"].await_acks(200, lab.a.address)
    stage.expect(True, f"{leader} leads three of five, and site-a goes on writing")
    lab.node("b1").start()
    lab.node("c1").start()
    lab.await_leader()
    stage.nothing_moved()


@scenario()
def a_leader_that_is_removed_hands_over_first(stage: Stage) -> None:
    lab = stage.lab
    leader, at = lab.node("c1"), lab.node("b1")
    refusal = stage.ctl_refused("site-b", "members", "remove", "a1")
    stage.expect("gate lease" in refusal and "--force=lease" in refusal, "the primary's own node is not removed by mistake")
    answer = at.ctl("members", "remove", "c1")
    stage.expect(any("2 voters" in text for text in answer["warnings"]), "it is said that two voters are few")
    leader.await_log(" removed ")
    stage.expect(leader.exit_code() == 4, "c1 handed over, was removed, was told and ended")
    lab.until(lambda: at.leader() in ("a1", "b1"), 20, "another leader")
    stage.direct["site-a"].await_acks(100, lab.a.address)
    stage.nothing_moved()


@scenario(nodes=("a1", "b1", "c1", "c2"), first=("a1", "b1", "c1"))
def a_survivor_is_recovered_when_two_of_three_are_lost(stage: Stage) -> None:
    lab = stage.lab
    node, lost = lab.node("a1"), lab.node("c1")
    node.kill()
    cluster = node.recover_text().split(" of cluster ")[1][:16]
    typed = ("--force", "--reason", "two hosts burnt", "--confirm")
    stage.expect("answers at" in node.recover_text(*typed, cluster, code=1), "refused while other members answer")
    lab.node("b1").kill()
    lost.kill()
    stage.expect("--force needs" in node.recover_text(*typed, "yes", code=1), "refused without the cluster's id")
    node.recover_text(*typed, cluster)
    node.start()
    lab.until(lambda: set(roles(node)) == {"a1"}, 20, "a cluster of one")
    stage.expect(node.ctl("members", "list")["generation"] == 2, "generation 2 has begun")
    events = [event["text"] for event in node.ctl("events")["events"]]
    stage.expect(any("forced recovery by" in text and "two hosts burnt" in text for text in events), "and says who did it and why")
    stage.direct["site-a"].await_acks(len(stage.direct["site-a"].acks()) + 50, lab.a.address, timeout_s=30)
    stage.expect(node.service()["epoch"] > 1_000_000, "the primary has its right again, under an epoch above all of before")
    since = lost.log.stat().st_size
    lost.start()
    lost.await_log("forced recovery", since)
    stage.say("  one that was lost comes back and is refused")
    lost.kill()
    add(stage, node, "c2", ids_left_out=100)
    stage.expect(lab.server("site-b").in_recovery(), "site-b is still a standby")


def recover(stage: Stage, survivor: CoordNode) -> None:
    for node in stage.lab.nodes:
        node.kill()
    cluster = survivor.recover_text().split(" of cluster ")[1][:16]
    survivor.recover_text("--force", "--reason", "two hosts burnt", "--confirm", cluster)
    survivor.start()


@scenario()
def a_recovery_that_forgets_a_failover_does_not_open_the_old_primary(stage: Stage) -> None:
    lab = stage.lab
    survivor = lab.node("a1")
    lab.a.kill()
    stage.moved()
    lab.node("c1").ctl("pause", "app")
    lab.server("site-a").start()
    recover(stage, survivor)
    lab.until(lambda: "In that log the primary is site-a" in survivor.service()["summary"], 30, "status asks for a choice")
    stage.old_server_refuses()
    stage.expect("would open the primary" in stage.ctl_refused("site-a", "pause", "app"), "a pause is refused")
    old, new = (lab.server(site).execute("SELECT max(epoch) FROM coord.canary", "coord") for site in ("site-a", "site-b"))
    stage.expect(new > old, "the query in docs/members.md finds the newer server")
    stage.counts(lost=None)
    lab.server("site-b").stop()
    lab.until(lambda: survivor.ctl("pause", "app"), 30, "a pause, which gives up the writes of site-b")
    lab.until(lambda: lab.try_write("site-a"), 30, "a write at site-a")


@scenario()
def a_lost_majority_that_comes_back_after_a_recovery_opens_no_primary(stage: Stage) -> None:
    lab = stage.lab
    survivor, lost = lab.node("b1"), (lab.node("a1"), lab.node("c1"))
    recover(stage, survivor)
    lab.until(lambda: set(roles(survivor)) == {"b1"} and not lab.try_write("site-a"), 20, "a cluster of one, and the end of the lease")
    for node in lost:
        node.start()
    lab.until(lambda: lost[0].leader() in ("a1", "c1"), 20, "a leader of the old generation")
    stage.old_server_refuses()
    lab.until(lambda: "b1 belongs to a cluster that was recovered by force" in str(lost[0].status()), 10, "the reason in the status")
    survivor.kill()
    stage.old_server_refuses(1)
    lab.until(lambda: lost[0].ctl("members", "remove", "b1"), 10, "b1 removed")
    lab.until(lambda: lab.try_write("site-a"), 30, "a write, after a person has called the recovery a mistake")


@scenario(nodes=("a1", "b1", "c1", "b2", "c2"))
def the_node_beside_the_standby_need_not_be_the_first_of_its_site(stage: Stage) -> None:
    lab = stage.lab
    first, second = lab.node("b1"), lab.node("b2")
    for node, server in ((first, None), (second, first.postgres)):
        node.kill()
        node.config_file.write_text(dataclasses.replace(node, postgres=server).config_text(), encoding="utf-8")
        node.start()
    lab.until(lambda: any(site["executor"] == "b2" and site["ready"] for site in lab.node("c1").service()["sites"]), 30, "site-b ready, by b2")
    lab.await_ready()  # a renewal has to know of b2
    lab.a.kill()
    stage.moved()
    stage.counts(lost=None)


@scenario(suite="on-call", profile="region", nodes=("a1", "b1", "c1", "c2"))
def a_leader_may_be_stopped_as_soon_as_its_removal_has_returned(stage: Stage) -> None:
    """Until Raft has let it go, the two nodes that are left are no majority of four."""
    lab = stage.lab
    leader = lab.node(lab.await_leader())
    lab.node("b1").kill()
    leader.ctl_text("members", "remove", leader.name)
    if leader.alive():
        leader.kill()
    lab.until(lambda: lab.node("a1").ctl("pause", "app"), 30, "a decision of the other two")


@scenario(suite="on-call")
def status_names_a_node_that_runs_twice(stage: Stage) -> None:
    """As when a snapshot of the witness's machine is started in a network of its own, from which it reaches a1."""
    lab, witness, a1 = stage.lab, stage.lab.node("c1"), stage.lab.node("a1")
    copy = witness.directory / "copy"
    lab.processes.run(["mkdir", str(copy)], user=USER)
    witness.kill()
    lab.processes.run(["cp", "-a", str(witness.directory / "coord"), str(copy)])
    witness.start()
    stage.await_health("ok", "")
    (copy / "node.yaml").write_text(witness.config_text().replace(str(witness.directory), str(copy)), encoding="utf-8")
    inside = f"ip link set lo up && exec socat TCP-LISTEN:{COORD_PORT},bind={a1.me.address},fork UNIX:{copy}/link"
    lab.processes.start("link.outside", ["socat", f"UNIX-LISTEN:{copy}/link,fork", f"TCP:{a1.raft_address}"], copy / "link.log")
    network = lab.processes.start("link.inside", ["unshare", "--net", "sh", "-c", inside], copy / "link.log")
    lab.until(lambda: Path(f"/proc/{network.pid}/comm").read_text(encoding="ascii") == "socat\n", 10, "the network of the copy")
    twin = lab.processes.start("copy.coordd", [str(witness.programs / "coordd"), "run", "-c", str(copy / "node.yaml")], copy / "coordd.log", user=USER,
                               netns=network.pid)
    stage.await_health("warning", "node a1 has a warning about this service")
    stage.expect(all("two processes connect as node c1" in node.get("/v1/status")[1] for node in (a1, lab.node("b1"))), "a1 and b1 name the node")
    stage.expect("\ncoord_node_doubled 1\n" in a1.get("/metrics")[1], "and Prometheus hears of it")
    lab.processes.end(twin, signal.SIGKILL)
    lab.until(lambda: witness.service()["health"] == "ok", 90, "the end of the warning")
    stage.nothing_moved()
