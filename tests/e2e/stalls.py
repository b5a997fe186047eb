"""A coordinator that stalls now and then causes no false alarm: on `region` timing nothing moves."""
from __future__ import annotations

import contextlib
import signal
import time

from lab.coord import CtlError
from lab.network import SITES
from lab.processes import send
from tests.e2e.network import goes_on
from tests.e2e.scenario import Stage, scenario
from tests.e2e.wrong_servers import refuses

LONG_S, CUT_S = 300, 20
STALL_S, BETWEEN_STALLS_S = 2, 3


@scenario(profile="region")
def twenty_seconds_of_stalls_move_nothing(stage: Stage) -> None:
    stall(stage, CUT_S)


@scenario(profile="region", suite="network")
def five_minutes_of_stalls_move_nothing(stage: Stage) -> None:
    stall(stage, LONG_S)


def stall(stage: Stage, seconds: float) -> None:
    stall_in_turn(stage, seconds)
    goes_on(stage)
    stage.lab.until(lambda: not stage.operations(), 30, "0 operations")
    stage.nothing_moved()


def stall_in_turn(stage: Stage, seconds: float) -> None:
    """One coordd after the other stands still for two seconds, the primary's own included."""
    deadline, turn = time.monotonic() + seconds, 0
    while time.monotonic() < deadline:
        child = stage.lab.node(SITES[turn % 3]).child
        assert child is not None
        send(signal.SIGSTOP, [child.pid])
        time.sleep(STALL_S)
        send(signal.SIGCONT, [child.pid])
        time.sleep(BETWEEN_STALLS_S)
        turn += 1


@scenario(isolated=True)
def a_node_that_wakes_begins_no_step_of_an_aborted_runbook(stage: Stage) -> None:
    """The assignment waits in its socket, and the abort has not reached it."""
    lab, c, b = stage.lab, stage.lab.node("site-c"), stage.lab.node("site-b")
    with lab.services_file.open("a", encoding="utf-8") as file:
        file.write("    runbooks: [ { runbook: chore, steps: [ { step: late, action: wait, with: { for: 10ms } } ] } ]\n")
    c.ctl_text("apply", "-f", str(lab.services_file))
    lab.await_leader_at(lambda leader: leader == "c1")
    assert b.child is not None
    send(signal.SIGSTOP, [b.child.pid])
    operation = c.ctl("run", "chore", "--site", "site-b", "--no-wait")["operation"]
    time.sleep(STALL_S)
    lab.network.cut("site-b")
    c.ctl_text("abort", str(operation))
    send(signal.SIGCONT, [b.child.pid])
    time.sleep(STALL_S)
    lab.network.heal()
    lab.await_ready()
    stage.expect("step=late" not in b.log.read_text(encoding="utf-8"), "the step was not begun")
    stage.expect("is done" in c.ctl_text("run", "chore", "--site", "site-b", timeout_s=60), "the node takes new steps")


@scenario(isolated=True)
def a_node_that_was_cut_off_in_a_pause_opens_no_server_that_a_person_has_vouched_for(stage: Stage) -> None:
    lab, c, old = stage.lab, stage.lab.node("site-c"), stage.lab.server("site-a")
    c.ctl_text("pause")
    lab.network.cut("site-a")
    old.stop()
    with contextlib.suppress(CtlError):  # it warns that the primary does not answer
        c.ctl_text("resume")
    lab.until(lambda: "--fenced" in str(c.service()["way_out"]), 60, "the failover asks for a person's word")
    lab.until(lambda: c.ctl_text("approve", str(stage.operations()[0]["id"]), "--fenced", "--reason", "it is stopped", "--confirm", "app"), 30, "that word")
    lab.until(lambda: lab.try_write("site-b"), 60, "site-b takes writes")
    old.start()
    refuses(old, stage)
    lab.until(lambda: "refuses writes until" in lab.node("site-a").service()["summary"], 30, "its node says why")
