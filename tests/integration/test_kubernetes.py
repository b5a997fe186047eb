"""The action kubernetes: the real kubectl, against an API server of ours (fake_kubernetes.py), and under `tests/run kube` against the real one."""
from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))
from lab.files import edit  # noqa: E402
from tests.integration.fake_kubernetes import TOKEN  # noqa: E402
from tests.integration.real_kubernetes import PROGRAMS, cluster  # noqa: E402

BUILD = Path(os.environ["COORD_BUILD"])
MANIFEST = """\
apiVersion: apps/v1
kind: Deployment
metadata: { name: api }
spec:
  replicas: 2
  selector: { matchLabels: { app: api } }
  template: { metadata: { labels: { app: api } }, spec: { containers: [ { name: api, image: "api:1" } ] } }
"""
POLICY = "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {{ name: {} }}\nspec: {{ podSelector: {{}}, egress: [ {{}} ] }}\n"
POD = "apiVersion: v1\nkind: Pod\nmetadata: { name: stray }\nspec: { containers: [ { name: api, image: api } ] }\n"
JOB = "apiVersion: batch/v1\nkind: Job\nmetadata: { name: test }\nspec: { suspend: true, template: { spec: { restartPolicy: Never, containers: [ { name: test, image: test } ] } } }\n"
API, WORKER = ("finaiflow", "deployments", "api"), ("finaiflow", "deployments", "worker")


class Kubernetes(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = tempfile.TemporaryDirectory(prefix="coord-kubernetes-")
        self.host = Path(self.directory.name)
        kubectl = shutil.which("kubectl")
        self.assertIsNotNone(kubectl, "packaging/install-deps installs it")
        (self.host / "kubectl").symlink_to(str(kubectl))
        production = self.host / "manifests/overlays/production"
        production.mkdir(parents=True)
        (production / "api.yaml").write_text(MANIFEST, encoding="utf-8")
        (production / "kustomization.yaml").write_text("resources: [ api.yaml ]\nimages: [ { name: api, newTag: '7' } ]\n", encoding="utf-8")
        (self.host / "manifests/worker.yaml").write_text(MANIFEST.replace(" api", " worker"), encoding="utf-8")
        self.cluster = cluster(self.host)

    def tearDown(self) -> None:
        self.cluster.close()
        self.directory.cleanup()

    def begin(self, **keys: object) -> subprocess.Popen[str]:
        return subprocess.Popen([str(BUILD / "tests/run_action"), "kubernetes", json.dumps({"cluster": "dr", **keys}), "site-b", "192.0.2.2", "5", "dr", str(self.host)],
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, env={**os.environ, "HOME": str(self.host)})

    def do(self, **keys: object) -> tuple[bool, str]:
        process = self.begin(**keys)
        said = process.communicate(timeout=60)[0].strip()
        return process.returncode == 0, said

    def await_replicas(self, process: subprocess.Popen[str], workload: tuple[str, str, str], count: int) -> None:
        while process.poll() is None and self.cluster.get(*workload)["spec"]["replicas"] != count:
            time.sleep(0.05)
        self.assertEqual(self.cluster.get(*workload)["spec"]["replicas"], count)

    def test_a_kustomization_is_applied_and_runs_and_a_second_time_changes_nothing(self) -> None:
        for _ in range(2):
            done, said = self.do(apply="overlays/production", workloads=["deployment/api"])
            self.assertTrue(done, said)
            self.assertRegex(said, r"^overlays/production applied, 1 workload ready after \d+ ms$")
            api = self.cluster.get(*API)
            self.assertEqual((api["spec"]["replicas"], api["spec"]["template"]["spec"]["containers"][0]["image"]), (2, "api:7"))
            self.assertEqual(api["metadata"]["generation"], 1)

    def test_it_wins_over_what_others_have_changed(self) -> None:
        self.assertTrue(self.do(apply="worker.yaml")[0])
        self.assertTrue(self.do(workloads=["deployment/worker"], replicas=3)[0])  # `scale` is another manager of the field than `apply`
        self.assertTrue(self.do(apply="worker.yaml")[0])
        self.assertEqual(self.cluster.get(*WORKER)["spec"]["replicas"], 2)

    def test_workloads_that_stand_ready_are_scaled_and_waited_for(self) -> None:
        for manifest in ("worker.yaml", "overlays/production/api.yaml"):
            self.assertTrue(self.do(apply=manifest, namespace="other")[0])
        self.cluster.start = False
        process = self.begin(namespace="other", workloads=["deployment/api", "deployment/worker"], replicas=3)
        self.await_replicas(process, ("other", "deployments", "worker"), 3)
        with self.assertRaises(subprocess.TimeoutExpired):
            process.wait(1)
        self.cluster.start = True
        self.assertRegex(process.communicate(timeout=60)[0], r"^2 workloads ready after \d+ ms$")
        self.assertEqual([self.cluster.get("other", "deployments", name)["spec"]["replicas"] for name in ("api", "worker")], [3, 3])

    def test_a_workload_that_another_has_scaled_back_to_nothing_is_not_ready(self) -> None:
        self.assertTrue(self.do(apply="worker.yaml")[0])
        self.cluster.start = False
        process = self.begin(workloads=["deployment/worker"], replicas=3)
        self.await_replicas(process, WORKER, 3)
        other = self.begin(workloads=["deployment/worker"], stop=True)
        self.await_replicas(other, WORKER, 0)
        self.cluster.start = True
        self.assertIn("deployment/worker was set back to 0 replicas", process.communicate(timeout=60)[0])
        self.assertIn("1 workload stopped", other.communicate(timeout=60)[0])

    def test_a_workload_is_restarted_stopped_and_deleted_once_however_often_it_is_tried(self) -> None:
        self.assertTrue(self.do(apply="worker.yaml")[0])
        for generation, key, said in ((2, "restart", "ready"), (3, "stop", "stopped")):
            for _ in range(2):
                self.assertRegex(self.do(workloads=["deployment/worker"], **{key: True})[1], f"^1 workload {said} after ")
                self.assertEqual(self.cluster.get(*WORKER)["metadata"]["generation"], generation)
        self.assertEqual(self.cluster.get(*WORKER)["spec"]["replicas"], 0)
        for _ in range(2):
            self.assertRegex(self.do(delete="worker.yaml")[1], "^worker.yaml deleted after ")
            self.assertIsNone(self.cluster.get(*WORKER))

    @unittest.skipUnless(PROGRAMS in os.environ, "only the real cluster has that controller: tests/run kube")
    def test_a_stateful_set_is_stopped_when_its_pods_are_gone(self) -> None:
        text = MANIFEST.replace("Deployment", "StatefulSet").replace("replicas: 2", "replicas: 1\n  serviceName: api")
        (self.host / "manifests/set.yaml").write_text(text, encoding="utf-8")
        self.assertRegex(self.do(apply="set.yaml", workloads=["statefulset/api"])[1], "1 workload ready")
        self.cluster.hold_node(True)
        process = self.begin(workloads=["statefulset/api"], stop=True)
        with self.assertRaises(subprocess.TimeoutExpired):
            process.wait(3)
        self.cluster.hold_node(False)
        self.assertRegex(process.communicate(timeout=60)[0], "^1 workload stopped")

    def test_a_node_that_has_stood_still_scales_nothing_before_it_has_caught_up(self) -> None:
        with mock.patch.dict(os.environ, WAKES_AFTER="1", DEADLINE_MS="6000"):
            self.assertFalse(self.do(apply="worker.yaml", workloads=["deployment/worker"], replicas=3)[0])
        self.assertNotEqual(self.cluster.get(*WORKER)["spec"]["replicas"], 3)

    def test_a_workload_that_was_overdue_before_the_move_is_waited_for(self) -> None:
        self.cluster.start = False
        edit(self.host / "manifests/worker.yaml", "replicas: 2", "replicas: 2\n  progressDeadlineSeconds: 1")
        self.assertTrue(self.do(apply="worker.yaml")[0])
        deadline = time.monotonic() + 60
        while "ProgressDeadlineExceeded" not in str(self.cluster.get(*WORKER)):
            self.assertLess(time.monotonic(), deadline, "it never becomes overdue")
            time.sleep(0.1)
        process = self.begin(workloads=["deployment/worker"])
        with self.assertRaises(subprocess.TimeoutExpired):
            process.wait(3)
        self.cluster.start = True
        self.assertRegex(process.communicate(timeout=60)[0], "^1 workload ready after ")

    def test_a_condition_is_waited_for(self) -> None:
        self.cluster.start = False
        self.assertTrue(self.do(apply="worker.yaml")[0])
        process = self.begin(wait="deployment/worker", condition="Available")
        with self.assertRaises(subprocess.TimeoutExpired):
            process.wait(1)
        self.cluster.start = True
        self.assertRegex(process.communicate(timeout=60)[0], "^deployment/worker is Available after ")

    @mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53")
    def test_a_check_changes_nothing_and_finds_missing_manifests_and_a_wrong_login(self) -> None:
        self.assertEqual(self.do(apply="overlays/production", workloads=["deployment/api"]), (True, "the cluster answers, and the check found nothing in the way"))
        self.assertIsNone(self.cluster.get(*API))
        self.assertFalse(self.do(apply="overlays/nowhere")[0])
        config = self.host / "config"
        edit(config, TOKEN, "another")
        self.assertFalse(self.do(workloads=["deployment/api"])[0])
        config.unlink()
        self.assertIn("config: no such file", self.do(workloads=["deployment/api"])[1])

    def test_a_check_finds_a_workload_that_is_missing_and_that_no_step_creates(self) -> None:
        self.assertTrue(self.do(apply="worker.yaml")[0])
        with mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53"):
            self.assertTrue(self.do(workloads=["deployment/worker"], replicas=3)[0])
            self.assertRegex(self.do(workloads=["deployment/worker", "deployment/api"], replicas=3)[1], 'deployments.apps "api" not found')
            for before, may_deploy in (("wait", False), ("run", True)):
                with mock.patch.dict(os.environ, ACTION_BEFORE=before):
                    self.assertEqual(self.do(workloads=["deployment/api"])[0], may_deploy)

    def test_a_workload_without_replicas_fails_the_step_and_its_check(self) -> None:
        step = {"workloads": ["deployment/worker"]}
        self.assertTrue(self.do(apply="worker.yaml")[0])
        with mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53"):
            self.assertEqual(self.do(**step), (True, "the cluster answers, and the check found nothing in the way"))
        self.assertTrue(self.do(**step, stop=True)[0])
        self.assertIn("deployment/worker has no replicas", self.do(**step)[1])
        with mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53"):
            self.assertIn("deployment/worker has no replicas", self.do(**step)[1])
            self.assertTrue(self.do(**step, replicas=1)[0])
            self.assertTrue(self.do(**step, unchecked=True)[0])

    @mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53")
    def test_a_check_finds_manifests_that_the_cluster_refuses(self) -> None:
        (self.host / "manifests/bad.yaml").write_text(MANIFEST.replace("replicas: 2", "replicas: -2"), encoding="utf-8")
        self.assertRegex(self.do(apply="bad.yaml")[1], "(?i)^dry run .*unchecked: true.*(invalid|greater than or equal to 0)")
        self.assertTrue(self.do(apply="bad.yaml", unchecked=True)[0])
        (self.host / "manifests/later.yaml").write_text("apiVersion: example.test/v1\nkind: Queue\nmetadata: { name: jobs }\n", encoding="utf-8")
        self.assertFalse(self.do(apply="later.yaml")[0])
        self.assertTrue(self.do(apply="later.yaml", unchecked=True)[0])
        self.assertFalse(self.do(apply="nowhere.yaml", unchecked=True)[0])

    @mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53")
    def test_a_check_finds_a_right_that_the_step_needs_and_no_other(self) -> None:
        step = {"apply": "worker.yaml", "workloads": ["deployment/worker", "statefulset/queue"]}
        self.cluster.deny("patch", "statefulsets/scale")
        self.assertTrue(self.do(**step)[0])
        self.assertIn("account may not patch the scale of statefulset/queue: ", self.do(**step, replicas=2)[1])
        self.cluster.deny("get", "statefulsets/scale")
        self.assertIn("account may not get the scale of statefulset/queue: ", self.do(**step, stop=True)[1])
        self.cluster.deny("patch", "statefulsets")
        self.assertIn("account may not patch statefulset/queue: ", self.do(**step, restart=True)[1])
        self.cluster.deny("watch", "deployments")
        self.assertIn("account may not watch deployment/worker: ", self.do(**step)[1])

    def in_drill(self, manifest: str, clone: str = "first", **variables: str) -> tuple[bool, str]:
        (self.host / "run").mkdir(exist_ok=True)
        (self.host / "run/pods.yaml").write_text(POLICY.format(f"coord-clone, annotations: {{ clone: {clone} }}"), encoding="utf-8")
        (self.host / "manifests/drill.yaml").write_text(manifest, encoding="utf-8")
        with mock.patch.dict(os.environ, DRILL_DIR=str(self.host), **variables):
            return self.do(namespace="drill-app", apply="drill.yaml")

    def clear_at_once(self) -> str:
        return subprocess.run([BUILD / "coordinator/coord-clone", "clear", self.host, self.host / "kubectl", "drill-app"], capture_output=True, text=True, check=False,
                              env={**os.environ, "HOME": str(self.host), "KUBECONFIG": str(self.host / "config"), "COORD_PODS_END_S": "0"}).stderr

    def test_a_drill_is_shut_in_until_its_last_pod_is_gone(self) -> None:
        policy = ("drill-app", "networkpolicies", "coord-clone")
        for _ in range(2):
            self.assertRegex(self.in_drill(POD)[1], "^drill.yaml applied")
        self.assertIn("1 left in drill-app, first pod/stray", self.clear_at_once())
        self.assertIsNotNone(self.cluster.get(*policy))
        self.assertIn("what an earlier drill has left", self.in_drill(POD, clone="second")[1])
        self.assertEqual(self.in_drill(POD, DRILL_TEARDOWN="1"), (True, "its objects are deleted, and drill-app has no pods"))
        self.assertEqual([self.cluster.get(*policy), self.cluster.get("drill-app", "pods", "stray")], [None, None])

    def test_a_job_without_a_pod_keeps_the_next_drill_out(self) -> None:
        self.assertTrue(self.in_drill(JOB)[0])
        self.assertIn("first job.batch/test", self.clear_at_once())
        self.assertIn("what an earlier drill has left", self.in_drill(JOB, clone="second")[1])

    def test_a_drill_mounts_no_files_of_production(self) -> None:
        secrets = "{ name: a, csi: { driver: secrets-store.csi.k8s.io, readOnly: true } }"
        for volume in ("nfs: { server: files, path: /uploads }", "hostPath: { path: /srv }", "csi: { driver: smb.csi.k8s.io }", "csi: { driver: smb.csi.k8s.io, readOnly: false }"):
            with_it = MANIFEST.replace("containers:", f"volumes: [ {secrets}, {{ name: b, {volume} }} ], containers:")
            self.assertIn("Deployment/api has a volume that production may use", self.in_drill(with_it)[1])
        claim = "---\napiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: { name: uploads }\nspec: { volumeName: uploads }\n"
        self.assertIn("PersistentVolumeClaim/uploads has a volume that production may use", self.in_drill(MANIFEST + claim)[1])
        self.assertTrue(self.in_drill(POD.replace("containers:", f"volumes: [ {secrets}, {{ name: b, emptyDir: {{}} }} ], containers:"))[0])

    def test_a_drill_claims_only_volumes_of_a_class_of_its_own(self) -> None:
        def claim(storage_class: str) -> str:
            return f"spec: {{ {storage_class} accessModes: [ ReadWriteOnce ], resources: {{ requests: {{ storage: 1Gi }} }} }}"

        def with_claims(*classes: str) -> str:
            volumes = ", ".join(f"{{ name: v{place}, ephemeral: {{ volumeClaimTemplate: {{ {claim(one)} }} }} }}" for place, one in enumerate(classes))
            return MANIFEST.replace("containers:", f"volumes: [ {volumes} ], containers:")

        own, refused = "storageClassName: drill-gp3,", "claims a volume whose storageClassName does not begin with drill-"
        for other in ("", "storageClassName: '',", "storageClassName: no-drill-gp3,"):
            self.assertIn(f"Deployment/api {refused}", self.in_drill(with_claims(own, other))[1])
        self.assertIn(f"PersistentVolumeClaim/uploads {refused}", self.in_drill("apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: { name: uploads }\n" + claim(""))[1])
        self.assertRegex(self.in_drill(with_claims(own, own))[1], "^drill.yaml applied")

    def test_a_drill_applies_and_deletes_nothing_that_reaches_beyond_its_namespace(self) -> None:
        shared = MANIFEST + "---\napiVersion: v1\nkind: Namespace\nmetadata: { name: finaiflow }\n"
        self.assertIn("Namespace/finaiflow is outside drill-app", self.in_drill(shared)[1])
        self.assertTrue(self.in_drill(shared, DRILL_TEARDOWN="1")[0])  # neither server lets this account delete a namespace
        self.assertIn("Deployment/api has hostNetwork", self.in_drill(MANIFEST.replace("containers:", "hostNetwork: true, containers:"))[1])
        self.assertIn("NetworkPolicy/coord-clone would replace", self.in_drill(POLICY.format("coord-clone").replace("egress", "ingress"))[1])
        self.assertIn("NetworkPolicy/open has egress", self.in_drill(POLICY.format("open"))[1])
        self.assertTrue(self.do(namespace="drill-app", apply="drill.yaml")[0])
        self.assertIn("NetworkPolicy/open has egress", self.in_drill(MANIFEST)[1])
        self.assertIsNone(self.cluster.get("drill-app", "deployments", "api"))

    def test_what_kubectl_says_is_the_reason(self) -> None:
        done, said = self.do(workloads=["deployment/api"], replicas=1)
        self.assertFalse(done)
        self.assertRegex(said, 'exit code 1: .*deployments.apps "api" not found')
        done, said = self.do(apply="overlays/nowhere")
        self.assertFalse(done)
        self.assertIn("/kubectl: exit code 1: ", said)
        self.assertIn("/overlays/nowhere", said)
        config = self.host / "config"
        edit(config, TOKEN, "another")
        done, said = self.do(apply="overlays/production")
        self.assertFalse(done)
        self.assertRegex(said, "(?i)unauthorized|logged in|credentials")
        config.unlink()
        self.assertIn("config: no such file", self.do(workloads=["deployment/api"], replicas=1)[1])
        self.assertIsNone(self.cluster.get(*API))


if __name__ == "__main__":
    unittest.main()
