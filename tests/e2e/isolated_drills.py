"""An isolated drill: a clone of the standby is promoted and used, the service does not notice, and nothing is left."""
from __future__ import annotations

import json
import re
import subprocess
import time
from pathlib import Path
from statistics import median

from lab.nameserver import SERVICE_NAME, ZONE
from tests.e2e.drills import PATIENCE_S, await_phase, begin, configure
from tests.e2e.openapi import answers_as_documented
from tests.e2e.scenario import Stage, scenario

DRILL_NAME = f"drill.{ZONE}"


def change_node_file(stage: Stage, changes: dict[str, str]) -> None:
    """Adds lines to the file of the standby's node, and restarts that node."""
    node = stage.lab.node("site-b")
    text = node.config_file.read_text(encoding="utf-8")
    for line, more in changes.items():
        text = text.replace(line, line + more)
    node.config_file.write_text(text, encoding="utf-8")
    node.kill()
    start_standby_node(stage)
    stage.lab.await_ready()


def start_standby_node(stage: Stage) -> None:
    """Waits for an opinion of its new life. Until then status may say ok by the old one, which `unknown` is about to replace."""
    node = stage.lab.node("site-b")
    since = len(node.log.read_text(encoding="utf-8"))
    node.start()
    node.await_log("event=acting", since, PATIENCE_S)
    node.await_log("site=site-b opinion=up", since, PATIENCE_S)
    stage.lab.until(lambda: node.service()["sites"][1]["lag_ms"] is not None, PATIENCE_S, "the node sees its standby")


def prepare_application(stage: Stage) -> None:
    """The same application with a file for the clone. The login of the sql step names the real primary."""
    lab, home = stage.lab, stage.lab.b.directory
    config = json.loads((home / "app.json").read_text(encoding="utf-8"))
    config.update(listen="127.0.0.1", database="dbname=app user=app", pid_file=str(home / "test-app.pid"))
    (home / "test-app.json").write_text(json.dumps(config), encoding="utf-8")
    (home / "test-appctl").write_text((home / "appctl").read_text(encoding="utf-8").replace("app.json", "test-app.json"), encoding="utf-8")
    lab.processes.run(["sh", "-c", 'umask 077; echo "$1" >"$2"', "sh", lab.server("site-a").conninfo("postgres", "app"), str(home / "login")], user="postgres")
    change_node_file(stage, {"programs:\n": f'  - {{ name: test-app, run: [ /bin/sh, "{home}/test-appctl", start ] }}\n',
                             "secrets:\n": f'  - {{ name: login, from: "file:{home}/login" }}\n'})
    configure(stage, f"""\
    runbooks:
      - runbook: drill-isolated
        steps:
          - {{ step: app, action: run, with: {{ program: test-app }} }}
          - {lab.dns.step.replace(SERVICE_NAME, DRILL_NAME)}
          - {{ step: rows, action: sql, with: {{ login: login, statement: "SELECT count(*) >= 30 FROM public.ledger", expect: t }} }}
          - {{ step: wipe, action: sql, after: [ rows ], with: {{ login: login, statement: "DELETE FROM public.ledger" }} }}
""")


def nothing_is_left(stage: Stage) -> None:
    stage.expect(not (stage.lab.b.directory / "drill").exists(), "the clone's directory is gone")
    stage.lab.until(lambda: not stage.lab.server("site-b").execute("SELECT 1 FROM pg_replication_slots WHERE slot_name = 'coord_drill'"), PATIENCE_S, "no slot")


def say_latency(stage: Stage, when: str, from_us: int, to_us: int) -> None:
    took = sorted((ack.acknowledged_us - ack.started_us) / 1000 for ack in stage.direct["site-a"].acks() if from_us <= ack.started_us < to_us)
    stage.expect(bool(took), f"the primary took writes {when} the drill")
    stage.say(f"    {len(took)} writes, median {median(took):.2f} ms, 99th percentile {took[len(took) * 99 // 100]:.2f} ms")


@scenario()
def an_isolated_drill_touches_nothing_and_leaves_nothing(stage: Stage) -> None:
    lab, senders = stage.lab, "SELECT pid, backend_start, state FROM pg_stat_replication"
    prepare_application(stage)
    lab.server("site-a").execute("""CREATE FUNCTION audit() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'must be preloaded'; END $$;
        CREATE EVENT TRIGGER audit ON ddl_command_end EXECUTE FUNCTION audit()""", "coord")  # as pgaudit's is in the copy
    before, began_us = lab.server("site-a").execute(senders), time.monotonic_ns() // 1000
    begin(stage, "--mode", "isolated")
    drill = await_phase(stage, "passed", "failed", "stopped")
    stage.expect(drill["phase"] == "passed", f"the drill has {drill['phase']}: {drill['detail']}")
    say_latency(stage, "before", 0, began_us)
    say_latency(stage, "during", began_us, time.monotonic_ns() // 1000)
    counted = lab.count(old="site-b", new="site-a")
    stage.expect_writes(counted.lost == 0 and counted.at_old == 0, f"{counted.acknowledged} writes, {counted.lost} lost, {counted.at_old} by site-b")
    stage.expect(lab.server("site-a").execute(senders) == before, "the standby streams on the same connection")
    left = subprocess.run(["dig", "+short", f"@{lab.dns.address}", "-p", str(lab.dns.port), DRILL_NAME, "A", f"_coord.{DRILL_NAME}", "TXT"], capture_output=True, check=True).stdout
    stage.expect(lab.dns.addresses() == [lab.a.address] and not left, "the service's name is as it was, and the drill's records are gone")
    nothing_is_left(stage)
    application = Path("/proc", (lab.b.directory / "test-app.pid").read_text(encoding="utf-8").strip(), "cwd")
    stage.expect(not application.exists(), "the drill's application has ended")
    answers_as_documented(stage, "site-b")
    report = lab.node("site-b").ctl_text("report", str(drill["id"]))
    stage.expect(f"{DRILL_NAME} is {lab.b.address}" in report and bool(re.search(r"left behind\W+nothing", report)), "the report has the drill's name, and nothing left behind")


@scenario()
def a_clone_is_removed_after_a_crash_and_delays_no_failover(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("site-b")

    def copy() -> None:
        begin(stage, "--mode", "isolated")
        lab.until((lab.b.directory / "drill/data/coord.clone").exists, PATIENCE_S, "the copy begun")

    change_node_file(stage, {"  - service: app\n": "    drill_rate: 32KiB\n"})  # the copy would take a quarter of an hour
    copy()
    node.kill()
    await_phase(stage, "failed", site="site-c")
    start_standby_node(stage)
    lab.until(lambda: not lab.node("site-c").ctl("drill", "status", "app")["owes_teardown"], PATIENCE_S, "the teardown")
    nothing_is_left(stage)
    lab.await_ready()
    copy()
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved(PATIENCE_S)
    stage.counts()
