"""What the cluster begins by itself, at its hour. The coordinators' wall clocks are set forward with libfaketime."""
from __future__ import annotations

import time
from pathlib import Path

from lab.files import edit
from tests.e2e.drills import PATIENCE_S, await_phase
from tests.e2e.scenario import Stage, scenario


def set_clocks(stage: Stage, at_s: float) -> None:
    (stage.lab.work / "clock.new").write_text(f"{at_s - time.time():+.0f}\n", encoding="ascii")
    (stage.lab.work / "clock.new").rename(stage.lab.work / "clock")


def restart_with_clocks_to_set(stage: Stage) -> None:
    """Each node also gets the program can-start, which fails while its site has a file `broken`."""
    lab = stage.lab
    set_clocks(stage, time.time())
    env = {"LD_PRELOAD": str(next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))), "FAKETIME_TIMESTAMP_FILE": str(lab.work / "clock"),
           "FAKETIME_CACHE_DURATION": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0", "NO_FAKE_STAT": "1"}
    for node in lab.nodes:
        node.kill()
    for node in lab.nodes:
        program = f'programs:\n  - {{ name: can-start, run: [ /usr/bin/test, "!", -e, "{lab.sites[node.site].directory}/broken" ] }}\n'
        if node.postgres:
            edit(node.config_file, "programs:\n", program)
        node.start(env)
    lab.await_ready(PATIENCE_S)


def jump(stage: Stage, at_s: float) -> None:
    """The log's time follows a clock that has jumped only under a new leader."""
    lab, node = stage.lab, stage.lab.node("c1")

    def log_has_followed() -> bool:
        node.ctl_text("members", "transfer", "b1" if node.leader() == "c1" else "c1")
        time.sleep(1)
        return node.read("events")["events"][-1]["at_ms"] >= (at_s - 1) * 1000

    set_clocks(stage, at_s)
    lab.until(log_has_followed, PATIENCE_S, "the new time in the log")


@scenario(restarts=True, rejoins=True, profile="region", suite="on-call")
def a_scheduled_switchover_leaves_only_when_it_could_come_home(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("c1")
    due_s = (time.time() // 3600 + 24) * 3600
    restart_with_clocks_to_set(stage)
    (lab.a.directory / "broken").touch()
    text = lab.services_file.read_text(encoding="utf-8").replace("program: start-app", "program: start-app, check: can-start")
    text = text.replace(f"      - {lab.dns.step}\n", "").replace("dns, app", "app")  # the name server would refuse a signature of tomorrow
    text += time.strftime("    drills: { switchover: daily, move_day: %A, move_hour: %-H }\n", time.gmtime(due_s)).lower()
    lab.services_file.write_text(text, encoding="utf-8")
    node.ctl_text("apply", "-f", str(lab.services_file))
    lab.until(lambda: "mend what the check names" in lab.node("a1").ctl_text("status"), PATIENCE_S, "a warning at site-a")
    jump(stage, due_s + 60)
    findings = lab.until(lambda: node.service()["schedule"]["findings"], PATIENCE_S, "a finding")
    stage.expect("site-a" in str(findings) and node.service()["drill"] is None, f"no drill has begun: {findings}")
    (lab.a.directory / "broken").unlink()
    lab.until(lambda: "mend what the check names" not in lab.node("a1").ctl_text("status"), 2 * PATIENCE_S, "the end of the warning")
    jump(stage, due_s + 25 * 60)
    await_phase(stage, "away")
    stage.direct["site-b"].await_acks(20, lab.b.address, PATIENCE_S)
    lab.until(lambda: node.service()["sites"][0]["ready"], PATIENCE_S, "site-a a standby")
    jump(stage, due_s + 45 * 60)
    drill = await_phase(stage, "passed", "failed", "stopped")
    stage.expect(drill["phase"] == "passed", f"the drill has {drill['phase']}: {drill['detail']}")
    stage.client.await_acks(20, lab.a.address, PATIENCE_S)
    stage.came_home()
