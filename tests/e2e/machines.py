"""Where nobody has accepted that a paused guest may wake with its clock behind, a failover waits until the machine of the old primary is off,
and no longer: its lease still runs."""
from __future__ import annotations

import os
import shutil
import signal
import time
from pathlib import Path

from lab.files import append, edit
from lab.machine import Machine
from lab.network import POSTGRES_PORT
from lab.postgres import BIN, PostgresSite
from tests.e2e.coordinators import freeze_the_primarys_guard
from tests.e2e.scenario import Stage, scenario


@scenario(timing={"ttl": "120s"})
def a_machine_that_stands_still_is_switched_off_before_the_other_site_takes_over(stage: Stage) -> None:
    lab = stage.lab
    machine = Machine(lab.processes, lab.a.kill, lab.work / "machine", lab.work / "log/machine.log")
    fence_site_a_by(stage, "off-site-a", machine.directory / "id")
    lab.with_nothing_under_way(lab.a.freeze)
    moved_by_device(stage)
    stage.expect(machine.is_off(), "the machine of site-a is off")


def give_site_a_an_agent(stage: Stage, prelude: str = "") -> None:
    """The agent is fence_pids. It runs `prelude` before it does what it is asked."""
    lab, b1 = stage.lab, stage.lab.node("site-b")
    agent, pids, machine_id = shutil.copy(Path(__file__).with_name("fence_pids"), lab.work), lab.work / "pids", lab.work / "machine-id"
    edit(Path(agent), "\nrunning=", f"\n{prelude}\nrunning=")
    machine_id.write_text("the-processes-of-site-a\n", encoding="utf-8")
    pids.write_text(f"{lab.server('site-a').child.pid}\n", encoding="utf-8")
    line = f'  - {{ name: kill-site-a, run: [ "{agent}" ], options: [ "pids={pids}", machine=the-processes-of-site-a ] }}\n'
    b1.kill()
    edit(b1.config_file, "programs:\n", "programs:\n" + line)
    b1.start()
    fence_site_a_by(stage, "kill-site-a", machine_id)


def freeze_site_a_with_an_agent(stage: Stage, prelude: str = "") -> None:
    lab, pids = stage.lab, stage.lab.work / "pids"
    give_site_a_an_agent(stage, prelude)

    def freeze() -> int:
        moment = lab.a.freeze()
        pids.write_text(" ".join(map(str, lab.a.frozen)), encoding="utf-8")
        return moment
    lab.with_nothing_under_way(freeze)


@scenario(timing={"ttl": "120s"})
def a_new_fence_method_is_one_program_and_one_line_of_a_nodes_file(stage: Stage) -> None:
    freeze_site_a_with_an_agent(stage)
    moved_by_device(stage)
    stage.expect(not stage.lab.processes.of_site("site-a"), "no process of site-a is left")


@scenario(timing={"ttl": "120s"})
def an_agent_that_said_off_while_the_primary_ran_is_not_believed(stage: Stage) -> None:
    lab, b1 = stage.lab, stage.lab.node("site-b")
    give_site_a_an_agent(stage)
    (lab.work / "pids").write_text("", encoding="utf-8")
    edit(lab.services_file, "120s", "121s")  # the agents are asked after each change
    b1.ctl_text("apply", "-f", str(lab.services_file))
    lab.until(lambda: "says OFF while the primary runs" in b1.ctl_text("status"), 60, "a warning about the agent")
    lab.with_nothing_under_way(lab.a.freeze)
    lab.until(lambda: "so it proves nothing" in b1.ctl_text("status"), 60, "a failover that waits")
    b1.kill()
    b1.start()
    lab.until(lambda: "the machine of site-a is off, says" in b1.ctl_text("events"), 60, "a node that has forgotten the agent's lie")
    stage.expect("certificate DEVICE" not in b1.ctl_text("events") and b1.service()["primary"] == "site-a", "the failover waits for the lease")


@scenario(suite="on-call", timing={"ttl": "120s"})
def a_fence_agent_that_hangs_is_ended_after_a_minute_and_asked_again(stage: Stage) -> None:
    first = stage.lab.make_directory("calls") / "first"
    freeze_site_a_with_an_agent(stage, f'if [ "$action" = off ] && mkdir {first}; then sleep 600; fi')
    stage.lab.until(lambda: "60000 ms" in stage.lab.node("site-c").ctl_text("events"), 120, "the first call given up")
    moved_by_device(stage)


@scenario(timing={"ttl": "120s"}, nodes=("a1", "b1", "c1", "c2", "c3"))
def a_node_that_stood_still_asks_the_log_before_it_switches_a_machine_off(stage: Stage) -> None:
    """Somebody may have aborted the failover meanwhile."""
    lab, b1 = stage.lab, stage.lab.node("site-b")
    over, calls = lab.work / "over", lab.make_directory("calls")
    frozen = f"grep -q '^State:.T' /proc/{lab.server('site-a').child.pid}/status"
    freeze_site_a_with_an_agent(stage, f"while {frozen} && [ ! -e {over} ]; do touch {calls}/waits; sleep 0.1; done")
    b1.await_log("step=switch_off site=site-a attempt=1", timeout_s=60)
    # That line comes before the agent starts. An agent that starts after the stop may end when the node has asked the log already.
    lab.until((calls / "waits").exists, 30, "the agent")
    os.kill(b1.child.pid, signal.SIGSTOP)
    over.touch()
    time.sleep(3)
    os.kill(b1.child.pid, signal.SIGCONT)
    b1.await_log("step=switch_off site=site-a attempt=2", timeout_s=30)
    moved_by_device(stage)


@scenario(restarts=True)
def a_server_whose_guard_hangs_is_killed_when_its_machine_must_stay_on(stage: Stage) -> None:
    lab = stage.lab
    machine = Machine(lab.processes, lab.a.kill, lab.work / "machine", lab.work / "log/machine.log")
    other = add_a_service_at_site_a(stage)
    fence_site_a_by(stage, "off-site-a", machine.directory / "id")
    lab.until(lambda: lab.node("site-c").service("other")["lease"]["state"] == "live", 60, "a lease for the other service")
    freeze_the_primarys_guard(stage)
    stage.moved(60)
    stage.expect(stage.operations()[0]["certificate"] == "AGENT", "the old primary's node has given the proof")
    stage.expect(not machine.is_off() and other.execute("SELECT 1") == [(1,)], "the machine is on, and the other server answers")
    stage.counts(lost=0)


def add_a_service_at_site_a(stage: Stage) -> PostgresSite:
    """Starts a second pair and writes it into the files, which fence_site_a_by() then puts into force. Returns its primary."""
    lab = stage.lab
    pair = primary, standby = [PostgresSite(lab.processes, site, lab.network.address(site, 101), lab.make_directory(f"other-{site}"),
                                            lab.work / "bin/lease_guard.so", lab.network.client_addresses) for site in lab.databases]
    primary.create_primary(wal_segment_mb=1)
    standby.create_standby_of(primary)
    primary.stop()
    for server in pair:
        server.enable_guard()
        server.start()
    config = lab.node("site-a").config_file
    local = (f'  - {{ service: other, data_dir: {primary.data_dir}, bin_dir: {BIN}, guard_socket: {primary.guard_socket}, '
             f'conninfo: "{primary.conninfo("coord_local", "coord", local=True)}" }}\n')
    edit(config, "local:\n", "local:\n" + local)
    sites = ", ".join(f"{{ site: {server.site}, postgres: {{ host: {server.address}, port: {POSTGRES_PORT}, user: coord }} }}" for server in pair)
    append(lab.services_file, f"  - {{ name: other, profile: metro, mode: shadow, primary: site-a, sites: [ {sites} ] }}\n")
    return primary


def fence_site_a_by(stage: Stage, program: str, machine_id: Path) -> None:
    lab, a1 = stage.lab, stage.lab.node("site-a")
    a1.kill()
    a1.config_file.write_text(f"machine_id: {machine_id}\n" + a1.config_file.read_text(encoding="utf-8"), encoding="utf-8")
    a1.start()
    lab.until(lambda: lab.node("site-c").service()["lease"]["machine_known"], 60, "a renewal that names the machine")
    lab.until(lambda: lab.node("site-c").service()["health"] == "ok", 60, "a service that is well again")
    text = lab.services_file.read_text(encoding="utf-8")
    text = text.replace("    accept_vm_pause: true\n", "").replace("      - site: site-a\n", f"      - site: site-a\n        switch_off_program: {program}\n")
    lab.services_file.write_text(text, encoding="utf-8")
    lab.node("site-c").ctl_text("apply", "-f", str(lab.services_file))
    lab.until(lambda: lab.node("site-c").service()["health"] == "ok", 60, "a service that may move by itself, with a way to switch site-a off")


def moved_by_device(stage: Stage) -> None:
    stage.moved(60)
    operation = stage.lab.node("site-b").ctl("report", str(stage.operations()[0]["id"]))["operation"]
    stage.expect(operation["certificate"] == "DEVICE", "the proof is that the machine is off")
    steps = {step["step"]: step for step in operation["steps"]}
    stage.say(f"  {steps['switch_off']['detail']}")
    stage.expect(steps["switch_off"]["state"] == "done" and steps["switch_off"]["node"] == "b1", "the node of site-b has read that back")
    stage.counts(lost=0)
