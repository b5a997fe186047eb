"""coord's own fence agents. The watchdog is a named pipe: no test arms a real one. Kubernetes is the real API server, under `tests/run kube`; the test
writes the reports of the kubelet. EC2 is Amazon's own client at an emulator."""
from __future__ import annotations

import os
import re
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

import yaml

SOURCE = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE))
from tests.integration import emulators  # noqa: E402
from tests.integration.real_kubernetes import PROGRAMS, RBAC, Real  # noqa: E402

PODS = "/api/v1/namespaces/other/pods"


class Agent(unittest.TestCase):
    def setUp(self) -> None:
        self.host = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coord-fence-")))

    def ask(self, script: str, **options: object) -> tuple[int, str]:
        done = subprocess.run([SOURCE / "fencing" / script], input="".join(f"{key}={value}\n" for key, value in options.items()), text=True,
                              capture_output=True, timeout=120, check=False, env={**os.environ, "HOME": str(self.host)})
        return done.returncode, done.stderr if done.returncode == 1 else done.stdout


class Ec2(Agent):
    REGION = "eu-central-1"

    def agent(self, action: str, instance: str, region: str = REGION) -> tuple[int, str]:
        return self.ask("ec2.sh", action=action, region=region, instance=instance, power_timeout=0)

    def test_an_instance_is_stopped_from_outside_of_amazon(self) -> None:
        programs, port = emulators.environment(), emulators.free_port()
        emulator = subprocess.Popen([programs / "moto_server", "-p", str(port)], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(emulator.wait)
        self.addCleanup(emulator.kill)
        self.enterContext(mock.patch.dict(os.environ, PATH=f"{programs}:{os.environ['PATH']}", AWS_ENDPOINT_URL=f"http://127.0.0.1:{port}",
                                          AWS_ACCESS_KEY_ID="x", AWS_SECRET_ACCESS_KEY="x"))
        while self.enterContext(socket.socket()).connect_ex(("127.0.0.1", port)) != 0:
            self.assertIsNone(emulator.poll())
            time.sleep(0.1)
        ours, other = subprocess.check_output(["aws", "--region", self.REGION, "--output", "text", "ec2", "run-instances", "--image-id", "ami-12345678",
                                               "--count", "2", "--query", "Instances[].InstanceId"], text=True).split()
        self.assertEqual(self.agent("off", ours), (0, ""))
        self.assertEqual(self.agent("status", ours), (2, f"Machine: {ours}\nStatus: OFF\n"))
        self.assertEqual(self.agent("status", other), (0, f"Machine: {other}\nStatus: ON\n"))
        subprocess.run(["aws", "--region", self.REGION, "ec2", "modify-instance-attribute", "--instance-id", other, "--disable-api-stop"], check=True)
        self.assertIn("has stop protection", self.agent("status", other)[1])
        code, said = self.agent("status", ours, "eu-west-1")
        self.assertEqual((code, "NotFound" in said), (1, True), said)

    def test_what_the_emulator_cannot_show_is_not_off(self) -> None:
        """The states and codes are those of Amazon's reference for DescribeInstances."""
        client = self.host / "aws"
        self.enterContext(mock.patch.dict(os.environ, PATH=f"{self.host}:{os.environ['PATH']}"))
        for action, seen, words in (("status", "stopped Client.UserInitiatedHibernate", "is hibernated"), ("status", "", "is not found"),
                                    ("status", "stopped Server.SpotInstanceShutdown", "may be hibernated"),
                                    ("status", "running None", "may not stop"), ("off", "stopping Client.UserInitiatedShutdown", "is still stopping")):
            client.write_text(f'#!/bin/sh\ncase "$*" in *--dry-run*) echo UnauthorizedOperation; exit 254;; *) echo {seen};; esac\n')
            client.chmod(0o755)
            code, said = self.agent(action, "i-0123456789abcdef0")
            self.assertEqual((code, words in said), (1, True), said)


class Watchdog(Agent):
    def test_only_the_order_arms_it_and_that_is_read_back(self) -> None:
        device, state = self.host / "dog0", self.host / "sys/dog0/state"

        def agent(action: str) -> tuple[int, str]:
            return self.ask("watchdog.sh", action=action, device=device, sysfs=self.host / "sys")

        state.parent.mkdir(parents=True)
        state.write_bytes(b"inactive\n")
        self.assertIn("expected device=", agent("status")[1])
        device.write_bytes(b"never opened")
        self.assertEqual((agent("status"), device.read_bytes()), ((0, "Status: ON\n"), b"never opened"))
        self.assertIn("has stopped when it was closed", agent("off")[1])
        state.write_bytes(b"active\n")
        self.assertIn("another program uses it", agent("status")[1])
        for path in (device, state):
            path.unlink()
            os.mkfifo(path)
        driver = self.enterContext(subprocess.Popen(["sh", "-c", 'echo inactive >$1; read -r fed <$0; echo active >$1; echo "$fed"', device, state], stdout=subprocess.PIPE))
        self.addCleanup(driver.kill)
        self.assertEqual((agent("off"), driver.communicate(timeout=60)[0]), ((0, ""), b"1\n"))


class ApiAlone(Real):
    """Only etcd and the API server: kwok would report for a node that this test wants cut off."""

    def run(self, program: str, *options: str) -> None:
        if program in ("etcd", "kube-apiserver"):
            super().run(program, *options)


class Pod(Agent):
    def agent(self, action: str) -> tuple[int, str]:
        return self.ask("kubernetes.sh", action=action, kubeconfig=self.host / "config", namespace="other", pod="db-0", power_timeout=0)

    def test_a_pod_is_off_only_by_the_word_of_its_kubelet(self) -> None:
        cluster = ApiAlone(self.host)
        self.addCleanup(cluster.close)

        def report(phase: str, ends: tuple[str, str], ready: str = "True") -> None:
            states = [{"name": name, "state": {"terminated": {"reason": end, "exitCode": 137}} if end else {"running": {}}} for name, end in zip("ab", ends)]
            cluster.ask("PATCH", f"{PODS}/db-0/status", {"status": {"phase": phase, "containerStatuses": states}})
            cluster.ask("PATCH", "/api/v1/nodes/db/status", {"status": {"conditions": [{"type": "Ready", "status": ready}]}})

        rules = yaml.safe_load(re.search(r"```yaml\n(rules:.*?)```", (SOURCE / "docs/switch-off.md").read_text(encoding="utf-8"), re.DOTALL)[1])["rules"]
        cluster.ask("PATCH", f"{RBAC}/clusterroles/coord", {"rules": [{**rule, "verbs": ["get"]} for rule in rules]})
        cluster.ask("POST", "/api/v1/nodes", {"metadata": {"name": "db"}})
        cluster.ask("POST", PODS, {"metadata": {"name": "db-0"}, "spec": {"nodeName": "db", "containers": [{"name": name, "image": "db"} for name in "ab"]}})
        machine = f"Machine: {cluster.get('other', 'pods', 'db-0')['metadata']['uid']}\n"
        report("Running", ("", ""))
        self.assertIn("may not patch pod db-0", self.agent("status")[1])
        cluster.ask("PATCH", f"{RBAC}/clusterroles/coord", {"rules": rules})
        self.assertEqual(self.agent("status"), (0, machine + "Status: ON\n"))
        hooks = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
        for operation in ("UPDATE", "DELETE"):
            cluster.ask("POST", hooks, {"metadata": {"name": "down"}, "webhooks": [{
                "name": "down.example.org", "clientConfig": {"url": "https://127.0.0.1:1"}, "sideEffects": "None", "admissionReviewVersions": ["v1"],
                "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": [operation], "resources": ["pods"]}]}]})
            self.assertTrue(any("failed calling webhook" in self.agent("status")[1] for _ in range(20)))  # the server learns of it a moment later
            cluster.ask("DELETE", f"{hooks}/down")
            self.assertTrue(any(self.agent("status")[0] == 0 for _ in range(20)))
        self.assertNotIn("deletionTimestamp", cluster.get("other", "pods", "db-0")["metadata"])
        self.assertIn("the kubelet of db has not reported the end", self.agent("off")[1])
        self.assertIn("deletionTimestamp", cluster.get("other", "pods", "db-0")["metadata"])
        cluster.ask("DELETE", f"{PODS}/db-0", {"gracePeriodSeconds": 0})
        for may_run in (("Running", ("Error", "Error")), ("Failed", ("Error", "")), ("Failed", ("Error", "ContainerStatusUnknown")),
                        ("Failed", ("Error", "Error"), "Unknown")):
            report(*may_run)
            self.assertEqual(self.agent("status"), (0, machine + "Status: ON\n"), may_run)
        report("Failed", ("Error", "Completed"))
        self.assertEqual(self.agent("off")[0], 0)
        self.assertEqual(self.agent("status"), (2, machine + "Status: OFF\n"))
        self.assertEqual(self.agent("on")[0], 0)
        code, said = self.agent("status")
        self.assertEqual((code, "not found" in said), (1, True))
        cluster.ask("POST", PODS, {"metadata": {"name": "db-0"}, "spec": {"containers": [{"name": "a", "image": "db"}]}})
        self.assertIn("pod db-0 has no node yet", self.agent("status")[1])
        cluster.ask("DELETE", f"{PODS}/db-0", {"gracePeriodSeconds": 0})
        cluster.ask("POST", PODS, {"metadata": {"name": "db-0"}, "spec": {"nodeName": "db", "containers": [{"name": "a", "image": "db"}]}})
        cluster.ask("DELETE", f"{PODS}/db-0", {"gracePeriodSeconds": 600})  # as in an eviction
        code, said = self.agent("status")
        self.assertEqual((code, "is being deleted already" in said), (1, True), said)


if __name__ == "__main__":
    unittest.main(defaultTest=None if PROGRAMS in os.environ else ("Ec2", "Watchdog"))
