"""A person moves the service: with the old primary alive, dead, against a gate, and with a typed override."""
from __future__ import annotations

import os
import re
import subprocess
import time
from collections.abc import Callable

from lab.files import edit
from tests.e2e.scenario import Stage, scenario


@scenario()
def a_person_promotes_while_the_primary_is_alive_and_it_is_fenced_first(stage: Stage) -> None:
    lab = stage.lab
    lab.node("site-c").ctl_text("promote", "site-b", "-s", "app", timeout_s=60)
    stage.moved()
    stage.old_server_refuses()
    operation = stage.operations()[0]
    stage.expect(operation["kind"] == "switchover" and operation["by"] != "automatic", f"recorded as done by {operation['by']}")
    stage.counts(lost=0)


@scenario(mode="propose")
def a_person_promotes_when_the_primary_is_dead(stage: Stage) -> None:
    lab = stage.lab
    lab.with_nothing_under_way(lab.a.kill)
    time.sleep(5)
    stage.expect(lab.server("site-b").in_recovery(), "in mode propose nothing moves by itself")
    operations = stage.operations()
    if operations:
        stage.expect(operations[0]["state"] == "proposed", "an operation is proposed")
        lab.node("site-b").ctl_text("approve", str(operations[0]["id"]))
    else:
        lab.node("site-b").ctl_text("promote", "site-b", "-s", "app", timeout_s=60)
    stage.moved()
    stage.counts(lost=0)


@scenario()
def a_promotion_is_refused_by_a_gate_and_done_with_a_typed_override(stage: Stage) -> None:
    lab = stage.lab
    node = lab.node("site-c")
    node.ctl_text("pause", "app")
    text = stage.ctl_refused("site-c", "promote", "site-b", "-s", "app")
    stage.expect("paused" in text and "--force" in text, "the refusal names the gate and the exact override")
    stage.nothing_moved()
    node.ctl_text("promote", "site-b", "-s", "app", "--force", "paused", "--reason", "the window is closed", "--confirm", "app",
                  timeout_s=60)
    stage.moved()
    operation = stage.operations()[0]
    stage.expect(operation["overrides"] == ["paused"] and "the window is closed" in operation["reason"],
                 f"the override is recorded: {operation['by']}, {operation['reason']}")
    stage.counts(lost=0)


def force_at_a_terminal(stage: Stage, site: str, typed: bytes, meanwhile: Callable[[], object] = lambda: None) -> str:
    ours, its = os.openpty()
    argv = stage.lab.node("site-c").ctl_argv("promote", site, "-s", "app", "--force", "paused", "--reason", "a test")
    with subprocess.Popen(argv, stdin=its, stderr=its, stdout=subprocess.DEVNULL) as command, open(ours, "r+b", buffering=0) as terminal:
        said = b""
        while not said.endswith(b"to go on: "):
            said += terminal.read(1)
        meanwhile()
        terminal.write(typed + b"\n")
        code = command.wait(60)
        os.write(its, b"\0")
        while not said.endswith(b"\0"):
            said += terminal.read(1)
    os.close(its)
    return f"{code} {said.decode()}"


@scenario(restarts=True, rejoins=True)
def an_override_at_a_terminal_counts_only_for_the_primary_that_was_shown(stage: Stage) -> None:
    node = stage.lab.node("site-c")
    stage.expect("did not type" in force_at_a_terminal(stage, "site-b", b"yes"), "another word does nothing")
    said = force_at_a_terminal(stage, "site-a", b"app", lambda: node.ctl_text("switchover", "site-b", "-s", "app", timeout_s=120))
    stage.expect("Its primary is site-a, which is serving now" in said and "while you were asked" in said, "a move meanwhile voids the confirmation")
    stage.expect(node.service()["primary"] == "site-b", "the service stays where the colleague has moved it")
    node.ctl_text("pause", "app")
    stage.lab.b.freeze()
    stage.lab.until(lambda: any(site["verdict"] == "down" for site in node.service()["sites"]), 30, "the primary's site down")

    def come_back() -> None:
        stage.lab.b.resume()
        stage.lab.until(lambda: all(site["verdict"] == "up" for site in node.service()["sites"]) and node.ctl_text("promote", "site-a", "--force=paused", "--reason", "a test", "--confirm", "app", "--dry-run"),
                        40, "the primary back")
    said = force_at_a_terminal(stage, "site-a", b"app", come_back)
    stage.expect("is not seen to serve" in said and "while you were asked" in said, "a primary that comes back voids it, too")
    stage.lab.until(lambda: node.service()["lease"]["state"] == "live", 30, "its new lease: the log refuses a move that names the epoch before")
    said = force_at_a_terminal(stage, "site-a", b"app")
    stage.expect(said.startswith("0 ") and node.service()["primary"] == "site-a", f"otherwise the name confirms it: ... {said[-120:]!r}")


def fear_paused_guests(stage: Stage) -> None:
    edit(stage.lab.services_file, "    accept_vm_pause: true\n", "")
    stage.lab.node("site-c").ctl_text("apply", "-f", str(stage.lab.services_file))


@scenario(suite="on-call")
def a_promotion_waits_for_a_persons_word_where_the_old_primary_may_be_a_paused_guest(stage: Stage) -> None:
    lab, witness = stage.lab, stage.lab.node("site-c")
    fear_paused_guests(stage)
    lab.with_nothing_under_way(lab.a.freeze)
    lab.until(lambda: "coordctl promote site-b" in witness.ctl_text("status") and witness.service()["lease"]["state"] == "expired", 30, "the advice to promote")
    witness.ctl_text("promote", "site-b", "-s", "app", "--no-wait")
    stage.await_health("critical", "it may be a paused guest")
    time.sleep(3)
    stage.expect_writes(lab.server("site-b").in_recovery(), "the end of the lease has promoted nothing")
    lab.a.kill()
    command = re.search(r"switch the old primary off, then coordctl (approve .*)", witness.service()["way_out"])[1]
    witness.ctl_text(*command.split(), timeout_s=60)
    stage.moved()
    stage.expect(stage.operations()[0]["certificate"] == "OPERATOR", "the report names the person's word as the proof")
    stage.counts(lost=0)


@scenario(suite="on-call")
def a_word_that_the_old_primary_is_off_is_refused_while_it_serves(stage: Stage) -> None:
    """It ends with two primaries on purpose: nothing closes a server that returns after the word, so status must say so."""
    lab, witness = stage.lab, stage.lab.node("site-c")
    witness.ctl_text("pause", "app")
    lab.node("site-a").kill()
    lab.a.freeze()
    lab.until(lambda: witness.ctl_text("promote", "site-b", "--force=paused", "--reason", "a test", "--confirm", "app", "--no-wait"), 30, "a promotion")
    word = ("approve", str(witness.service()["operation"]["id"]), "--fenced", "--reason", "it was off", "--confirm", "app")
    lab.until(lambda: witness.service()["lease"]["state"] == "expired", 30, "the end of the lease")
    lab.a.resume()
    lab.until(lambda: "(it answers now)" in witness.service()["way_out"], 30, "the way out says that site-a is back")
    stage.expect("is not off" in stage.ctl_refused("site-c", *word), "the word is refused")
    lab.a.freeze()
    lab.until(lambda: witness.ctl_text(*word, timeout_s=60), 30, "the word, once site-a is silent again")
    stage.moved()
    stage.two_primaries = True
    lab.a.resume()
    stage.await_health("critical", "there may be two primaries: site-a was said to be off")
