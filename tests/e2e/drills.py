"""A drill: the service leaves its site, serves at the other one for a while, and comes home, by itself."""
from __future__ import annotations

import subprocess
import time

from tests.e2e.rejoins import await_whole
from tests.e2e.openapi import answers_as_documented
from tests.e2e.scenario import Stage, scenario

PATIENCE_S = 90


def begin(stage: Stage, *options: str) -> None:
    stage.lab.node("site-a").ctl_text("drill", "start", "app", "--confirm", "app", "--no-wait", "--reason", "annual test", *options)


def configure(stage: Stage, lines: str) -> None:
    """Adds keys to the service."""
    file = stage.lab.services_file
    file.write_text(file.read_text(encoding="utf-8") + lines, encoding="utf-8")
    stage.lab.node("site-a").ctl_text("apply", "-f", str(file))


def await_phase(stage: Stage, *phases: str, site: str = "site-b") -> dict:
    node = stage.lab.node(site)
    return stage.lab.until(lambda: (drill := node.read("services/app")["drill"])["phase"] in phases and drill, PATIENCE_S, f"the drill {' or '.join(phases)}")


def came_home(stage: Stage, lossy: int | None = None) -> None:
    """Checks that the drill passed, clients are served at home, and only one site at a time has acknowledged writes."""
    lab = stage.lab
    drill = await_phase(stage, "passed", "failed", "stopped")
    stage.expect(drill["phase"] == "passed", f"the drill has {drill['phase']}: {drill['detail']}")
    stage.client.await_acks(20, lab.a.address, PATIENCE_S)
    stage.client.hold()
    stage.came_home(lossy=lossy)
    stage.client.release()
    await_whole(stage, "site-b")


def report_is_evidence(stage: Stage, report: dict) -> None:
    node, number, page = stage.lab.node("site-c"), str(report["drill"]["id"]), stage.lab.work / "drill.html"
    there, back = (move["chain"] for move in report["moves"])
    stage.expect(back["previous"] == there["sha256"] and node.ctl("report", number)["moves"][1]["chain"] == back, "two nodes hold the same chain")
    text = node.ctl_text("report", number, "--format", "html")
    verify = ("report", "verify", str(page), "--authority", str(node.certificates / "authority.crt"))
    page.write_text(text, encoding="utf-8")
    stage.expect(f"the report of drill {number}," in node.ctl_text(*verify), "its page is verified")
    page.write_text(text.replace("was met", "was Met"), encoding="utf-8")
    stage.expect("the page was changed" in stage.ctl_refused("site-c", *verify), "and not with one letter changed")


@scenario(restarts=True, rejoins=True)
def a_drill_goes_there_and_back_and_loses_nothing(stage: Stage) -> None:
    begin(stage, "--mode", "switchover", "--for", "3s")
    came_home(stage)
    answers_as_documented(stage, "site-c")


@scenario(restarts=True, rejoins=True)
def a_drill_outlives_the_leader(stage: Stage) -> None:
    lab = stage.lab
    begin(stage, "--mode", "switchover", "--for", "5s")
    await_phase(stage, "away")
    lab.c.kill()
    lab.until(lambda: lab.node("site-b").leader() not in (None, "c1"), PATIENCE_S, "another leader")
    lab.node("site-c").start()
    came_home(stage)


@scenario(restarts=True, rejoins=True)
def a_real_failure_ends_a_drill_and_is_mended(stage: Stage) -> None:
    lab = stage.lab
    begin(stage, "--mode", "switchover", "--stay")
    await_phase(stage, "away")
    await_whole(stage)
    lab.b.kill()
    stage.client.await_acks(20, lab.a.address, PATIENCE_S)
    drill = await_phase(stage, "stopped", site="site-a")
    stage.expect("a failover from site-b to site-a began" in drill["detail"], f"the drill has ended: {drill['detail']}")
    stage.came_home(lossy=1)


@scenario(restarts=True, rejoins=True)
def a_simulated_loss_meets_the_objective_and_comes_home(stage: Stage) -> None:
    configure(stage, "    objective: 1m\n")
    begin(stage, "--mode", "simulated-loss", "--for", "1s")
    came_home(stage, lossy=0)
    report = stage.lab.node("site-b").ctl("report", str(await_phase(stage, "passed")["id"]))
    away = report["moves"][0]
    stage.expect((away["operation"]["kind"], away["operation"]["certificate"]) == ("failover", "EXPIRED"), "it left by a failover, without the help of site-a")
    stage.say(f"  no writes for {away['closed_ms']} ms, recovered after {away['recovery_ms']} ms; the objective is {report['objective']['recovery_ms']} ms")
    report_is_evidence(stage, report)


def check(stage: Stage, score: int, *findings: str) -> None:
    node = stage.lab.node("site-c")
    said = subprocess.run(node.ctl_argv("drill", "start", "app", "--mode", "check"), capture_output=True, text=True, timeout=PATIENCE_S, check=False).stdout
    said = said[said.rindex("\napp: "):]
    stage.expect(node.service()["schedule"]["score"] == score and all(text in said for text in findings), f"the check scores {score}, and finds {findings}:{said}")


def each_item_is_found(stage: Stage) -> None:
    lab, backup, appctl = stage.lab, stage.lab.work / "backup-time", stage.lab.b.directory / "appctl"
    backup.write_text(f"{int(time.time()) - 30 * 3600}\n", encoding="utf-8")
    appctl.chmod(0o644)
    lab.server("site-b").execute("ALTER SYSTEM SET full_page_writes = off")
    lab.server("site-b").execute("SELECT pg_reload_conf()")
    check(stage, 70, "BLOCKS", "the newest backup is 30 h", "start-app cannot be executed", "set full_page_writes = on")
    backup.write_text(f"{int(time.time())}\n", encoding="utf-8")
    appctl.chmod(0o755)
    lab.server("site-b").execute("ALTER SYSTEM SET full_page_writes = on")
    lab.server("site-b").execute("SELECT pg_reload_conf()")
    aside = appctl.rename(appctl.with_suffix(".aside"))
    appctl.mkdir()
    check(stage, 90, "start-app cannot be executed")
    appctl.rmdir()
    aside.rename(appctl)
    check(stage, 100, "was seen to work within a year")
    answers_as_documented(stage, "site-c")


@scenario()
def a_scheduled_check_finds_a_wrong_dns_key_and_moves_nothing(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("site-c")
    key = lab.dns.key_file.read_text(encoding="utf-8")
    lab.dns.key_file.write_text(key.replace(lab.dns.secret, "A" * 43 + "="), encoding="utf-8")
    (lab.work / "backup-time").write_text(f"{int(time.time())}\n", encoding="utf-8")
    configure(stage, "    drills: { check: daily, backup_program: backup-time, threshold: 100, switchover: annually }\n")
    lab.until(lambda: "below the threshold" in node.service()["summary"], PATIENCE_S, "the status says that automation is off")
    said = stage.ctl_refused("site-c", "drill", "schedule", "app")
    stage.expect("scores 90" in said and "step dns at site-b" in said and "annually" in said, "the schedule names the step")
    stage.expect("step dns at site-b" in stage.ctl_refused("site-c", "drill", "check", "app"), "so does drill check")
    lab.dns.key_file.write_text(key, encoding="utf-8")
    each_item_is_found(stage)
    lab.await_ready()
    stage.nothing_moved()
    stage.expect(not (lab.b.directory / "app.pid").exists(), "the application was not started at site-b")
