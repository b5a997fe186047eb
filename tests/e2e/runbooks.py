"""The rest of examples/finaiflow: its isolated drill, an early step and its undoing, and the runbooks on real pgBackRest and Redis. Part of `tests/run kube`."""
from __future__ import annotations

from base64 import b64decode
from concurrent.futures import Future, ThreadPoolExecutor

import psycopg2

from lab import postgres
from tests.e2e import drills, isolated_drills
from tests.e2e.data_center import Plan, begin, by_route53
from tests.e2e.scenario import Stage, scenario

PATIENCE_S = 300
PGBACKREST = """\
[global]
repo1-path={place}/backups
lock-path={place}/locks
spool-path={place}/spool
log-level-file=off
compress-type=none
start-fast=y
[app]
pg1-path={server.data_dir}
pg1-socket-path={server.run_dir}
pg1-port={port}
"""


def type_in(plan: Plan, *words: str) -> Future[str]:
    """coordctl follows the operation to its end."""
    return ThreadPoolExecutor(1).submit(plan.lab.node("site-c").ctl_text, *words, "-s", "app", timeout_s=PATIENCE_S)


def approve(plan: Plan, step: str) -> None:
    plan.await_status(f"waits for a person (step {step} ")
    plan.lab.node("site-c").ctl_text("approve", plan.operation, step)


def deployment(plan: Plan, name: str) -> dict | None:
    return plan.kubernetes.get("finaiflow", "deployments", name)


def has_probed_anew(stage: Stage) -> bool:
    """Until b1 has done so after its restart, status rests on its old opinion, which it may yet withdraw for a moment."""
    return "site=site-b opinion=up" in stage.lab.node("b1").log.read_text(encoding="utf-8").rsplit("event=acting", 1)[1]


def isolated_drill(stage: Stage, plan: Plan) -> None:
    """kwok runs no container, so the test logs in as a pod would."""
    lab, there, records = stage.lab, plan.kubernetes, stage.lab.dns.look().records
    drills.begin(stage, "--mode", "isolated")
    lab.until(lambda: there.get("drill-app", "deployments", "api") and lab.dns.look().named(isolated_drills.DRILL_NAME, "A"), PATIENCE_S, "the overlay and its name")
    login = {key[2:].lower(): b64decode(value).decode() for key, value in there.get("drill-app", "secrets", "coord-clone")["data"].items()}
    with psycopg2.connect(dbname="app", **login) as connection, connection.cursor() as cursor:
        cursor.execute("SELECT current_setting('cluster_name'), pg_is_in_recovery(), count(*) > 0 FROM ledger")
        stage.expect(cursor.fetchone() == ("drill", False, True), "the pods' secret leads to the promoted clone")
    way_out = there.get("drill-app", "networkpolicies", "coord-clone")["spec"]["egress"][0]
    stage.expect(way_out == {"to": [{"ipBlock": {"cidr": f"{lab.b.address}/32"}}], "ports": [{"port": int(login["port"]), "protocol": "TCP"}]}, "the policy opens that port alone")
    there.start = True
    drill = drills.await_phase(stage, "passed", "failed", "stopped")
    stage.say(lab.node("site-c").ctl_text("report", str(drill["id"])))
    left = [kind for kind in ("deployments", "jobs", "pods", "secrets", "networkpolicies") if there.get("drill-app", kind, "")["items"]]
    stage.expect(drill["phase"] == "passed" and not left and lab.dns.look().records == records, "the drill has passed, and namespace and zone are as before")
    isolated_drills.nothing_is_left(stage)
    there.start = False


def abort_and_then_move(stage: Stage, plan: Plan) -> None:
    lab = stage.lab
    type_in(plan, "switchover", "site-b")
    plan.await_status('Waiting for deployment "pull-images"', "site-a takes writes")
    stage.client.await_acks(20, lab.a.address, PATIENCE_S)
    lab.node("site-c").ctl_text("abort", plan.operation)
    lab.until(lambda: [stage.operations()[0][key] for key in ("runbook", "state")] == ["stand-down", "done"], PATIENCE_S, "the early step undone")
    stage.expect(deployment(plan, "pull-images") is None, "clients wrote while the switchover waited for its early step, and the abort has undone that step")
    plan.kubernetes.start = True
    plan.pods_may_start.set()
    moving = type_in(plan, "switchover", "site-b")
    approve(plan, "providers")
    moving.result()
    stage.moved()
    stage.counts(lost=0)
    stage.expect(not plan.box.mails and not plan.receivers.alerts, "nobody is alarmed by a planned move")


def old_site_stands_by(stage: Stage, plan: Plan) -> None:
    """The lab's two sites share one Kubernetes cluster, and the restore starts the application again."""
    plan.redis("site-b", "SET", "session", "bob")
    stage.lab.until(lambda: [stage.operations()[0][key] for key in ("runbook", "to", "state")] == ["stand-by", "site-a", "done"], PATIENCE_S, "site-a stands by")
    stage.expect(deployment(plan, "api")["spec"]["replicas"] == 0 and plan.redis("site-a", "GET", "session") == "bob",
                 "by itself site-a has stopped its application, and has the sessions of site-b")


def restore(stage: Stage, plan: Plan, *until: str) -> list[tuple]:
    """Runs the runbook `restore`, and returns the rows of `users` afterwards."""
    running = type_in(plan, "run", "restore", *until)
    approve(plan, "decide")
    plan.await_status("waits for 30 s to pass")
    stage.expect(deployment(plan, "api")["spec"]["replicas"] == 0, "the application is stopped before its data are replaced")
    stage.lab.node("site-c").ctl_text("skip", plan.operation, "drain", "--reason", "no pod is left")
    stage.say(running.result())
    stage.expect(deployment(plan, "api")["spec"]["replicas"] == 2, "the application runs again")
    return stage.lab.server("site-b").execute("SELECT id, tenant_id FROM public.users ORDER BY id")


def corrupt_and_restore(stage: Stage, plan: Plan, pgbackrest: list[str]) -> None:
    server = stage.lab.server("site-b")
    server.execute("INSERT INTO public.users VALUES (1, 7)")
    stage.lab.processes.run([*pgbackrest, "backup"], user=postgres.USER, timeout_s=PATIENCE_S)
    server.execute("SELECT pg_sleep(2); INSERT INTO public.users VALUES (2, 7)")  # pgBackRest knows the end of a backup to the second
    last_good = server.execute("SELECT now()::text")[0][0]
    server.execute("UPDATE public.users SET tenant_id = NULL")
    stage.lab.processes.run([*pgbackrest, "check"], user=postgres.USER, timeout_s=PATIENCE_S)  # archives the last segment
    stage.expect("expected a time like" in stage.ctl_refused("site-c", "run", "restore", "yesterday"), "a restore to no time is aborted at its first step")
    stage.expect(restore(stage, plan, last_good) == [(1, 7), (2, 7)], "the data are as at the last good time")
    stage.expect(restore(stage, plan) == [(1, 7)], "without a time the data are those of the last backup")


def breach(stage: Stage, plan: Plan, said: str) -> None:
    plan.redis("site-b", "SET", "session", "mallory")
    generation = deployment(plan, "api")["metadata"]["generation"]
    running = type_in(plan, "run", "breach")
    plan.await_status("waits for a person (step assess ", said)
    stage.say(stage.lab.node("site-c").ctl_text("status"))
    stage.expect(plan.kubernetes.get("finaiflow", "networkpolicies", "block") is not None and plan.redis("site-b", "DBSIZE") == "0", "intruders are blocked, and no session is left")
    approve(plan, "assess")
    running.result()
    stage.expect(deployment(plan, "api")["metadata"]["generation"] == generation + 1,
                 "the pods have restarted once")


@scenario(suite="kube", profile="region", dns=by_route53, restarts=True, rejoins=True)
def a_customers_early_steps_and_runbooks_do_what_the_example_says(stage: Stage) -> None:
    plan, server = begin(stage, False), stage.lab.server("site-b")
    try:
        pgbackrest = ["pgbackrest", f"--config={plan.place}/pgbackrest.conf", "--stanza=app"]
        (plan.place / "pgbackrest.conf").write_text(PGBACKREST.format(place=plan.place, server=server, port=postgres.PORT), encoding="utf-8")
        server.execute("ALTER SYSTEM SET archive_mode = on")
        server.execute(f"ALTER SYSTEM SET archive_command = 'test ! -e lease_guard.held || exit 1; {' '.join(pgbackrest)} archive-push %p'")
        server.stop()
        server.start()
        stage.lab.server("site-a").await_streaming(server)
        stage.lab.processes.run([*pgbackrest, "--no-online", "stanza-create"], user=postgres.USER)
        stage.lab.until(lambda: has_probed_anew(stage), PATIENCE_S, "b1's first look at its server")
        stage.lab.await_ready(PATIENCE_S)
        isolated_drill(stage, plan)
        abort_and_then_move(stage, plan)
        for writer in (stage.client, *stage.direct.values()):
            writer.stop()
        old_site_stands_by(stage, plan)
        corrupt_and_restore(stage, plan, pgbackrest)
        breach(stage, plan, "no earlier run tells how long")
        breach(stage, plan, "expected end in about")
    finally:
        plan.close()
