"""examples/finaiflow: a customer's written plan for the loss of a data center, from the loss to the mail that all is well. What it names runs here as it does
there: PostgreSQL, Redis, Amazon's own client, kubectl. Behind it stand emulators of Amazon and of Kubernetes; under `tests/run kube`, Kubernetes itself, and Celery."""
from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import threading
import time
from email import message_from_bytes
from email.message import Message

import yaml

from lab import postgres
from lab.nameserver import SERVICE_NAME
from lab.network import APPLICATION_PORT
from lab.route53 import Route53
from tests.e2e import redis
from tests.e2e.isolated_drills import DRILL_NAME
from tests.e2e.scenario import Skipped, Stage, scenario
from tests.integration.emulators import environment, free_port
from tests.integration.fake_receivers import Receivers
from tests.integration.real_kubernetes import Real, cluster

PLAN = "examples/finaiflow"
DEPLOYMENT = "{{ apiVersion: apps/v1, kind: Deployment, metadata: {{ name: {0} }}, spec: {{ replicas: 2, selector: {{ matchLabels: {{ app: {0} }} }}, " \
             "template: {{ metadata: {{ labels: {{ app: {0} }} }}, spec: {{ containers: [ {{ name: {0}, image: {0} }} ] }} }} }} }}\n"
MANIFESTS = {"pull-images.yaml": "---\n" + DEPLOYMENT.format("pull-images"),
             "security/emergency-block.yaml": "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: { name: block }\nspec: { podSelector: {} }\n",
             "drill-tests.yaml": "apiVersion: batch/v1\nkind: Job\nmetadata: { name: tests }\n"
                                 "spec: { template: { spec: { restartPolicy: Never, containers: [ { name: tests, image: tests } ] } } }\n"}
TASKS = """import celery, pathlib, sys
app = celery.Celery(broker=sys.argv[1])
@app.task(name="bill")
def bill(file): pathlib.Path(file).touch()
app.start(sys.argv[2:])
"""


class Mailbox:
    def __init__(self) -> None:
        self.mails: list[Message] = []

    async def handle_DATA(self, _server: object, _session: object, envelope: object) -> str:
        self.mails.append(message_from_bytes(envelope.original_content))
        return "250 OK"


class Plan:
    """The sites as the plan wants them: Redis at both, at site-b a Kubernetes cluster without the application, a bucket with the files, a mail server."""

    def __init__(self, stage: Stage) -> None:
        self.stage, self.lab = stage, stage.lab
        self.place = stage.lab.work / "plan"
        self.box = Mailbox()
        self.has_task = False
        self.receivers = Receivers()
        self.pods_may_start = threading.Event()
        for folder in (self.place, self.place / "k8s/overlays/production", self.place / "k8s/security"):
            folder.mkdir(parents=True)
        self.kubernetes = cluster(self.place)
        self.kubernetes.start = False  # its pods are ready when the application runs
        from aiosmtpd.controller import Controller  # here, or every scenario would pay for it at its start
        self.mail = Controller(self.box, hostname="127.0.0.1", port=free_port())
        self.mail.start()

    def close(self) -> None:
        self.mail.stop()
        self.receivers.close()
        self.kubernetes.close()

    def prepare(self, every_step_asks: bool) -> None:
        lab, dns = self.lab, self.lab.dns
        lab.server("site-a").execute("CREATE TABLE public.users (id int, tenant_id int); GRANT SELECT ON public.users TO app")
        redis.start(lab, "site-a", None)
        redis.start(lab, "site-b", "site-a")
        lab.until(lambda: self.redis("site-a", "SET", "session", "alice") == "OK", 30, "Redis at site-a")
        lab.until(lambda: self.redis("site-b", "GET", "session") == "alice", 30, "the session at both sites")
        dns.run("aws s3 mb s3://app-files-backup && echo contract | aws s3 cp - s3://app-files-backup/tenant-1/contract.txt")
        dns.run("echo backup | aws s3 cp - s3://app-files-backup/edited.txt")
        (self.place / "files").mkdir()
        (self.place / "files/edited.txt").write_text("newer\n", encoding="utf-8")
        os.utime(self.place / "files/edited.txt", (time.time() + 2,) * 2)  # rsync compares whole seconds
        production = self.place / "k8s/overlays/production"
        for name in ("api", "celery-worker"):
            (production / f"{name}.yaml").write_text(DEPLOYMENT.format(name), encoding="utf-8")
        (production / "kustomization.yaml").write_text("resources: [ api.yaml, celery-worker.yaml ]\n", encoding="utf-8")
        shutil.copytree(production, production.with_name("drill"))
        for name, text in MANIFESTS.items():
            (self.place / "k8s" / name).write_text(text, encoding="utf-8")
        for script in ("restore", "restore-files", "newest-backup"):
            shutil.copy(lab.source / PLAN / script, self.place)
        self.write_program("register-webhooks", 'echo "$COORD_SITE" >>webhooks')
        self.write_program("integration-tests", f"curl -sf http://{lab.b.address}:{APPLICATION_PORT}/count")
        subprocess.run(["chown", "-R", postgres.USER, str(self.place)], check=True)
        threading.Thread(target=self.run_pods, daemon=True).start()
        self.configure(every_step_asks)

    def write_program(self, name: str, line: str) -> None:
        program = self.place / name
        program.write_text(f"#!/bin/sh\ncd {self.place} && {line}\n", encoding="utf-8")
        program.chmod(0o755)

    def redis(self, site: str, *words: str) -> str:
        return redis.ask(self.lab, site, *words)

    def celery(self, site: str, *words: str) -> list[str]:
        return [sys.executable, "-c", TASKS, f"{redis.url(self.lab, site)}/1", *words]

    def queue_task(self) -> None:
        subprocess.run(self.celery("site-a", "call", "bill", f'--args=["{self.place}/billed"]'), check=True, stdout=subprocess.DEVNULL)
        self.lab.until(lambda: self.redis("site-b", "-n", "1", "LLEN", "celery") == "1", 30, "the task at both sites")
        self.has_task = True

    def run_pods(self) -> None:
        """What Kubernetes does with the deployment: it runs the application."""
        self.pods_may_start.wait()
        while self.kubernetes.get("finaiflow", "deployments", "api") is None:
            time.sleep(0.05)
        self.lab.b.appctl("start")
        self.kubernetes.start = True

    def configure_node(self, site: str) -> None:
        """What the example's node file lists; only the addresses, and where things lie on a host, are this lab's."""
        lab, node = self.lab, self.lab.node(site)
        example = yaml.safe_load((lab.source / PLAN / f"node-{node.name}.yaml").read_text(encoding="utf-8"))
        programs = {"restore-files": [str(self.place / "restore-files"), "s3://app-files-backup/", f"{self.place}/files"],
                    **{f"restore-{word}": [str(self.place / "restore"), word, f"{self.place}/restored"] for word in ("fetch", "load")},
                    **{name: [str(self.place / name)] for name in ("register-webhooks", "integration-tests", "newest-backup")}}
        secrets = {f"redis-{other}": redis.url(lab, other) for other in ("site-a", "site-b")}
        here = "site-a" if site == "site-a" else "site-b"
        secrets |= {"redis": secrets[f"redis-{here}"], "app-database": lab.server(here).conninfo("app", "app"),
                   "mail": f"smtp://127.0.0.1:{self.mail.port}", "chat": self.receivers.secret("plain"), "pager": self.receivers.secret("pagerduty"),
                   "status-page": self.receivers.secret("statuspage")}
        ours = [f"PGBIN={postgres.BIN}", f"PGHOST={lab.server('site-b').run_dir}", f"PGPORT={postgres.PORT}", f"PGBACKREST_CONFIG={self.place}/pgbackrest.conf",
                f"PATH={environment()}:/usr/bin:/bin", f"AWS_ENDPOINT_URL=http://{lab.dns.address}:{lab.dns.port}", "AWS_ACCESS_KEY_ID=x", "AWS_SECRET_ACCESS_KEY=x"]
        config = yaml.safe_load(node.config_file.read_text(encoding="utf-8"))
        if "programs" in example:
            config["programs"] += [{**one, "run": programs[one["name"]], "environment": [line for line in one.get("environment", []) if "PGBIN" not in line] + ours}
                                   for one in example["programs"] if one["name"] != "start-postgres"]
            config["local"][0].update(drill_listen=f"{lab.sites[site].address}:15439", drill_user=example["local"][0]["drill_user"])
            config["kubernetes"] = [{**one, "config": f"{self.place}/config", "manifests": f"{self.place}/k8s"} for one in example["kubernetes"]]
        node.config_file.write_text(yaml.safe_dump(config), encoding="utf-8")
        self.stage.restart_with_secrets(node, {one["name"]: secrets[one["name"]] for one in example["secrets"] if one["name"] in secrets})
        lab.until(lambda: node.ctl("status")["cluster"]["leader"], 30, f"{node.name} is back")

    def configure(self, every_step_asks: bool) -> None:
        lab, node = self.lab, self.lab.node("site-b")
        for site in ("site-a", "site-b", "site-c"):
            self.configure_node(site)
        services = yaml.safe_load(lab.services_file.read_text(encoding="utf-8"))
        example = yaml.safe_load((lab.source / PLAN / "services.yaml").read_text(encoding="utf-8"))["services"][0]
        steps = example["takeover"]
        for book in example["runbooks"]:
            book["steps"] = [yaml.safe_load(lab.dns.step.replace(SERVICE_NAME, DRILL_NAME)) if step["step"] == "dns" else step for step in book["steps"]]
        services["services"][0].update({key: example[key] for key in ("on_abort", "on_leave", "runbooks")})
        services["services"][0]["notify"] = [{**one, "after": "0s", "every": "2s" if one["to"] == "mail" else "30m"} for one in example["notify"]]
        services["services"][0]["takeover"] = [yaml.safe_load(lab.dns.step) if step["step"] == "dns" else step for step in steps]
        for step in services["services"][0]["takeover"] if every_step_asks else []:
            step["approve"] = True
        steps[-1].update(on_failure="ask", retry="100ms")
        self.names = [step["step"] for step in steps]
        lab.services_file.write_text(yaml.safe_dump(services), encoding="utf-8")
        lab.until(lambda: lab.node("site-c").ctl_text("apply", "-f", str(lab.services_file)), 20, "the plan applied")
        lab.until(lambda: not [step for step in node.ctl("plan")["steps"] if step["lacks"]], 10, "site-b has all that the plan needs")
        lab.await_ready(120)

    @property
    def operation(self) -> str:
        return str(self.stage.operations()[0]["id"])

    def states(self) -> dict[str, str]:
        """The states of the operation's steps, by name."""
        return {step["step"]: step["state"] for step in self.lab.node("site-c").ctl("report", self.operation)["operation"]["steps"]}

    def mails(self, news: str) -> dict[str, str]:
        """The texts of the mails with this news, by Message-ID."""
        return {mail["Message-ID"]: mail.get_payload() for mail in self.box.mails if mail["Subject"] == f"Service {news}: app"}

    def await_status(self, *texts: str) -> None:
        self.lab.until(lambda: all(text in self.lab.node("site-c").ctl_text("status") for text in texts), 120, f"status at the witness says {texts}")

    def is_as_planned(self, vouched_for: str = "") -> None:
        """Checks the end state, which must be the same whichever node died on the way."""
        stage, lab = self.stage, self.lab
        stage.moved(60)
        states = self.states()
        stage.expect(all(states[name] == ("skipped" if name == vouched_for else "done") for name in self.names), f"all {len(self.names)} steps of the plan have ended")
        stage.expect(len(stage.operations()) == 1, "in one operation")
        stage.expect(lab.dns.addresses() == [lab.b.address], "the name leads to site-b")
        stage.expect(self.redis("site-b", "GET", "session") == "alice" and self.redis("site-b", "SET", "session", "bob") == "OK", "sessions are there, and Redis takes writes")
        stage.expect((self.place / "files/tenant-1/contract.txt").read_text(encoding="utf-8") == "contract\n", "the files are there")
        stage.expect((self.place / "files/edited.txt").read_text(encoding="utf-8") == "newer\n", "a file that is newer than its backup is kept")
        stage.expect((self.place / "webhooks").read_text(encoding="utf-8") == "site-b\n", "the webhooks were registered once, for site-b")
        deployed = {name: self.kubernetes.get("finaiflow", "deployments", name)["spec"]["replicas"] for name in ("api", "celery-worker")}
        stage.expect(deployed == {"api": 2, "celery-worker": 2}, "API and workers run in the Kubernetes cluster of site-b")
        if self.has_task:
            lab.processes.start("site-b.celery", self.celery("site-b", "worker", "--pool=solo"), lab.work / "log/celery.log", site="site-b")  # in place of its pod
            lab.until((self.place / "billed").exists, 120, "the task done")
            stage.say("  Celery at site-b has done the task that was queued at site-a")
        there = self.receivers
        lab.until(lambda: self.mails("restored") and there.alerts == {"Service disruption: app": "resolve"} and "is served from site-b" in there.chat[-1] and
                  {one["status"] for one in there.incidents} == {"resolved"}, 120, "mail, chat, PagerDuty and the status page know that it is over")
        stage.expect(["the service runs at site-b" in text for text in self.mails("restored").values()] == [True], "the customers have one mail that the service is restored")
        stage.expect(len(there.incidents) == 1, "the status page has one incident")
        stage.counts(lost=0)


def begin(stage: Stage, every_step_asks: bool) -> Plan:
    if subprocess.run(["runuser", "-u", postgres.USER, "--", "test", "-r", str(environment() / "aws")], check=False).returncode != 0:
        raise Skipped(f"the user {postgres.USER} cannot read {environment()}, where Amazon's client is")
    writers = (stage.client, *stage.direct.values())
    for writer in writers:
        writer.hold()  # the writers would only slow the preparation down
    plan = Plan(stage)
    plan.prepare(every_step_asks)
    for writer in writers:
        writer.release()
    return plan


def by_route53(*place: object) -> Route53:
    return Route53(*place, environment() / "ministack")


@scenario(dns=by_route53)
def a_customers_plan_for_a_lost_data_center_is_carried_out(stage: Stage) -> None:
    plan = begin(stage, False)
    try:
        stage.lab.until(lambda: plan.receivers.requests.count(("GET /v1/pages/p1/incidents/unresolved?page=1&per_page=25", None)) >= 3, 90, "each node has checked the receivers")
        stage.expect(not (plan.receivers.chat or plan.box.mails or (plan.place / "webhooks").exists()), "the checks have sent and run nothing")
        if isinstance(plan.kubernetes, Real):
            plan.queue_task()
        plan.receivers.pagerduty_is_down = True
        plan.write_program("integration-tests", "echo '<!channel>' && test -e mended")
        lost_us = stage.lab.with_nothing_under_way(stage.lab.a.kill)
        stage.lab.until(lambda: plan.states()["canary"] == "done" and "pager was not told" in stage.lab.node("site-c").ctl_text("events"), 60, "an alarm")
        stage.expect(not plan.receivers.alerts, "the database has moved while PagerDuty is down, and an alarm says that nobody was paged")
        plan.receivers.pagerduty_is_down = False
        plan.await_status('Waiting for deployment "api"', "after application; needs a person", "steps left")
        screen = stage.lab.node("site-c").screen()
        stage.expect(screen.count("\n") < 24 and max(map(len, screen.splitlines())) <= 80 and all(text in screen for text in ("way out", "steps left", '"api"')),
                     f"the running step and the way out fit on one screen:\n{screen}")
        plan.pods_may_start.set()
        plan.await_status("waits for a person (step providers at site-b)", "providers by hand: Names stay")
        stage.lab.until(lambda: f"coordctl approve {plan.operation} providers" in plan.receivers.chat[-1], 60, "the chat is told what to type")
        stage.say("".join(f"  chat: {text}\n" for text in plan.receivers.chat))
        stage.expect(not any("abort" in text for text in plan.receivers.chat), "no message advises to abort a failover that goes well")
        stage.lab.until(lambda: len(plan.mails("disruption")) > 1 and plan.receivers.alerts, 90, "the first mail, an update, and the page")
        stage.expect(not plan.mails("restored"), "nobody is told that it is over while a step is open")
        stage.lab.node("site-c").ctl_text("approve", plan.operation, "providers")
        stage.lab.until(lambda: f"coordctl retry {plan.operation} tests" in plan.receivers.chat[-1], 60, "the chat is told of the failed tests")
        stage.expect("(!channel)" in plan.receivers.chat[-1], "their output cannot steer the chat")
        stage.expect("has been tried already" in stage.ctl_refused("site-c", "approve", plan.operation, "tests"), "a late approval repeats no step")
        (plan.place / "mended").touch()
        stage.lab.node("site-c").ctl_text("retry", plan.operation, "tests")
        stage.lab.until(lambda: plan.mails("restored"), 60, "the mail")
        stage.say(f"  {(time.monotonic_ns() // 1000 - lost_us) / 1e6:.0f} s after the loss the customers are told that it is over")
        plan.is_as_planned()
        path = re.search("critical path.*", stage.lab.node("site-c").ctl_text("report", plan.operation))[0]
        stage.expect(re.findall(r"(\w+) \(", path)[-2:] == ["health", "tests"] and "tenants" not in path, f"the report names the {path}")
    finally:
        plan.close()


@scenario(dns=by_route53)
def a_customers_plan_ends_the_same_when_the_leader_dies_at_each_of_its_steps(stage: Stage) -> None:
    """Each step waits for approval here, so the test can kill the leader just after each step begins."""
    lab, killed = stage.lab, []
    plan = begin(stage, True)
    try:
        plan.write_program("register-webhooks", 'echo "$COORD_SITE" >>webhooks && sleep 600')
        lab.with_nothing_under_way(lab.a.kill)
        for name in plan.names:
            plan.kubernetes.start = name != "application"
            lab.until(lambda: lab.node("site-c").ctl_text("approve", plan.operation, name), 60, f"step {name} waits for approval")
            if name == "webhooks":
                lab.until((plan.place / "webhooks").exists, 60, "its effect")
            leader = lab.node(lab.await_leader())
            leader.kill()
            leader.start()
            killed.append(leader.name)
            if name == "application":
                plan.await_status('Waiting for deployment "api"')
                lab.node("site-b").kill()
                lab.node("site-b").start()
                plan.pods_may_start.set()
            if name == "webhooks":  # its node dies between the effect and the log's entry
                lab.node("site-b").kill()
                lab.node("site-b").start()
                plan.await_status(f"coordctl retry {lab.until(lambda: plan.operation, 60, 'a leader')} webhooks")
                lab.until(lambda: lab.node("site-c").ctl_text("skip", plan.operation, name, "--reason", "they are registered"), 60, "the step skipped")
            lab.until(lambda: plan.states()[name] in ("done", "skipped"), 90, f"step {name} done")
        stage.expect(plan.kubernetes.get("finaiflow", "deployments", "api")["metadata"]["generation"] == 1, "the node that was killed in the rollout has deployed once")
        stage.expect(len(killed) == len(plan.names), f"the leader was killed {len(killed)} times: {' '.join(killed)}")
        plan.is_as_planned(vouched_for="webhooks")
    finally:
        plan.close()
