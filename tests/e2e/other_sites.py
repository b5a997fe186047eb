"""Steps with `at: others`, as docs/steps.md shows them."""
from __future__ import annotations

import contextlib
import re
import textwrap

from lab.files import edit
from tests.e2e import redis
from tests.e2e.rejoins import await_whole
from tests.e2e.scenario import Stage, scenario
from tests.e2e.switchovers import PATIENCE_S, ended
from tests.e2e.three_databases import THREE
from tests.integration.fake_receivers import Receivers


@scenario(restarts=True, rejoins=True)
def the_old_application_stops_before_the_new_one_starts_unless_its_site_is_lost(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("site-c")
    edit(lab.services_file, "      - { step: app, action: run, with: { program: start-app } }",
         "      - { step: stop, action: run, with: { program: stop-app }, at: others, on_failure: continue }\n"
         "      - { step: app, action: run, with: { program: start-app }, after: [ stop ] }")
    node.ctl_text("apply", "-f", str(lab.services_file))
    stage.expect("stop at site-a, by a1, within 5 min; is left out if that site is lost" in node.ctl_text("plan"), "the plan shows where the step runs")
    node.ctl_text("switchover", "site-b", "-s", "app", timeout_s=2 * PATIENCE_S)
    stage.moved()
    steps = {step["step"]: step for step in node.ctl("report", str(stage.operations()[0]["id"]))["operation"]["steps"]}
    stage.expect("site-a: application is stopped" in steps["stop"]["detail"] and steps["stop"]["ended_ms"] <= steps["app"]["started_ms"],
                 "a1 has stopped its application before b1 started the other")
    await_whole(stage)
    lab.b.kill()
    stage.client.await_acks(20, lab.a.address, PATIENCE_S)
    report = node.ctl("report", str(ended(stage, "site-c")["id"]))
    stop = next(step for step in report["operation"]["steps"] if step["step"] == "stop")
    stage.expect(stop["site"] == "site-b" and stop["detail"].startswith("left out"), f"the failover went on: stop at site-b is {stop['detail']}")
    stage.came_home(lossy=1)


def redis_follows(stage: Stage, primary: str, *sites: str) -> None:
    lab = stage.lab
    stage.expect(redis.ask(lab, primary, "SET", "at", primary) == "OK", f"Redis at {primary} takes writes")
    for site in sites:
        lab.until(lambda at=site: redis.ask(lab, at, "GET", "at") == primary, PATIENCE_S, f"that write at {site}")


def add_redis(stage: Stage, receivers: Receivers) -> None:
    """Gives each site a Redis, and the service the steps of the page. A message and a person's step at each other site show that the sites are told apart."""
    lab = stage.lab
    for site in lab.databases:
        redis.start(lab, site, None if site == "site-a" else "site-a")
    redis_follows(stage, "site-a", "site-b", "site-d")
    for node in lab.nodes:
        secrets = {"hook": receivers.secret("webhook")}
        if node.site in lab.databases:
            secrets |= {"redis" if site == node.site else f"redis-{site}": redis.url(lab, site) for site in lab.databases}
        stage.restart_with_secrets(node, secrets)
        lab.await_leader()
    page = (lab.source / "docs/steps.md").read_text(encoding="utf-8")
    steps = re.search(r"takeover:\n(.*action: redis.*\n.*\n)", page)[1]
    steps += "    - { step: sign, action: person, with: { does: sign here }, at: others, on_failure: continue, approve: true }\n"
    steps += "    - { step: tell, action: notify, with: { to: hook, kind: webhook, text: left }, at: others, on_failure: continue, after: [ sign ] }\n"
    lab.services_file.write_text(lab.services_file.read_text(encoding="utf-8") + textwrap.indent(steps, "  "), encoding="utf-8")
    lab.node("site-c").ctl_text("apply", "-f", str(lab.services_file))
    lab.await_ready(PATIENCE_S)


@scenario(**THREE, profile="region", timing={"hold_down": "0s"})  # a node that counts as silent for a moment is left out for good
def redis_at_a_third_site_follows_a_switchover_and_a_failover(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("site-c")
    with contextlib.closing(Receivers()) as receivers:
        add_redis(stage, receivers)
        node.ctl_text("switchover", "site-b", "--no-wait")
        lab.until(lambda: "sign at site-d by hand: sign here" in node.ctl_text("status"), PATIENCE_S, "status saying where a person must act")
        stage.expect(" after sign\n" in node.ctl_text("status"), "status names the awaited step once, though it runs twice")
        stage.expect(len(re.findall(r"^  sign at site-[ad]  ", node.screen(), re.MULTILINE)) == 2, "status --watch tells its two rows apart")
        node.ctl_text("approve", str(node.service()["operation"]["id"]), "sign")
        stage.moved(PATIENCE_S)
    stage.counts(lost=0)
    redis_follows(stage, "site-b", "site-a", "site-d")
    steps = node.ctl("report", str(stage.operations()[0]["id"]))["operation"]["steps"]
    stage.expect([step["state"] for step in steps if step["step"] == "follow"] == ["done", "done"], "both steps have seen their copy complete")
    ids = {message["id"] for message in receivers.signed}
    stage.expect(len(ids) == 2, f"a receiver can tell the two sites' messages apart: {sorted(ids)}")
    await_whole(stage, "site-a")
    lab.b.kill()
    primary = lab.until(lambda: {node.service()["primary"]} - {"site-b"}, PATIENCE_S, "a failover").pop()
    third, = {"site-a", "site-d"} - {primary}
    lab.until(lambda: redis.ask(lab, primary, "ROLE").startswith("master"), PATIENCE_S, f"Redis at {primary} promoted")
    redis_follows(stage, primary, third)
