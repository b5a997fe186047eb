"""A real Kubernetes on loopback: etcd, API server, controllers and scheduler. No container runs: kwok plays the one node, which takes pods
when `start` says so. coord's account has the rights that the pages in docs/ list."""
from __future__ import annotations

import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import time
import urllib.error
import urllib.request
from pathlib import Path

import yaml

from tests.integration.emulators import free_port
from tests.integration.fake_kubernetes import TOKEN, Fake, make_certificate, write_config

PROGRAMS = "COORD_KUBERNETES"  # the variable that names the folder of etcd, kwok and kube-*
NEEDED = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kwok", "kwok.yaml")
KWOK = "sigs.k8s.io/kwok{}@v0.7.0"
ADMIN = "the-administrators-token"
GROUPS = {"deployments": "apis/apps", "jobs": "apis/batch", "networkpolicies": "apis/networking.k8s.io"}
SOURCE = Path(__file__).resolve().parents[2]
RBAC = "/apis/rbac.authorization.k8s.io/v1"


def folder() -> Path:
    return Path(os.environ.get(PROGRAMS, SOURCE / "build/kubernetes/bin"))


def missing() -> list[str]:
    return [name for name in NEEDED if not (folder() / name).exists()]


def fetch() -> None:
    """Debian has no package of these. conda-forge has the servers; kwok is built from its Go module, which also holds its rules for pods."""
    if PROGRAMS not in os.environ and not folder().exists() and shutil.which("micromamba"):
        subprocess.run(["micromamba", "create", "-qy", "-p", str(folder().parent), "-c", "conda-forge", "kubernetes-server=1.34", "etcd"], check=False)
    if folder().exists() and "kwok" in missing() and shutil.which("go"):
        subprocess.run(["go", "install", "-gcflags=all=-N -l", KWOK.format("/cmd/kwok")], env={**os.environ, "GOBIN": str(folder()), "CGO_ENABLED": "0"}, check=False)
    if missing() == ["kwok.yaml"] and shutil.which("go"):
        module = json.loads(subprocess.check_output(["go", "mod", "download", "-json", KWOK.format("")]))["Dir"]
        stages = [file for part in ("node", "pod") for file in Path(module, "kustomize/stage", part, "fast").glob(f"{part}-*.yaml")]
        (folder() / "kwok.yaml").write_text("---\n".join(file.read_text(encoding="utf-8") for file in stages), encoding="utf-8")


def rules_in(page: str) -> list[dict]:
    return yaml.safe_load(re.search(r"```yaml\n(rules:.*?)```", (SOURCE / "docs" / page).read_text(encoding="utf-8"), re.DOTALL)[1])["rules"]


def cluster(directory: Path) -> Fake | Real:
    """The real cluster under `tests/run kube`, otherwise the fake. Its kubeconfig is `config` in `directory`."""
    return Real(directory) if PROGRAMS in os.environ else Fake(directory)


class Real:
    def __init__(self, directory: Path) -> None:
        self.port, self.place = free_port(), directory / "cluster"
        self.children: list[subprocess.Popen[bytes]] = []
        self.place.mkdir()
        certificate, key = make_certificate(directory)
        self.tls = ssl.create_default_context(cafile=certificate)
        write_config(directory, self.port, certificate)
        write_config(self.place, self.port, certificate, ADMIN)
        try:
            self.start_programs(certificate, key)
            self.furnish()
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        for child in self.children:
            child.kill()  # without etcd the API server takes a minute to end in order
            child.wait()

    def run(self, program: str, *options: str) -> None:
        with open(self.place / f"{program}.log", "wb") as log:
            self.children.append(subprocess.Popen([f"{folder()}/{program}", *options], cwd=self.place, stdout=log, stderr=log))

    def start_programs(self, certificate: Path, key: Path) -> None:
        etcd, peers = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        (self.place / "tokens").write_text(f"{ADMIN},admin,1,system:masters\n{TOKEN},coord,2\n", encoding="utf-8")
        self.run("etcd", "--unsafe-no-fsync", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}", f"--listen-peer-urls={peers}")
        self.run("kube-apiserver", f"--etcd-servers={etcd}", "--bind-address=127.0.0.1", f"--secure-port={self.port}", "--advertise-address=192.0.2.1",
                 "--watch-cache=false",  # with an etcd before 3.4.31, kwok would see pods up to 30 s late
                 "--endpoint-reconciler-type=none", f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}", "--service-cluster-ip-range=10.0.0.0/24",
                 "--service-account-issuer=https://kubernetes.default.svc", f"--service-account-key-file={certificate}", f"--service-account-signing-key-file={key}",
                 "--token-auth-file=tokens", "--authorization-mode=RBAC", "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition")
        deadline = time.monotonic() + 180
        while not self.is_ready():
            if time.monotonic() > deadline or any(child.poll() is not None for child in self.children):
                raise RuntimeError("Kubernetes does not start:\n" + "".join(log.read_text(encoding="utf-8")[-1500:] for log in self.place.glob("*.log")))
            time.sleep(0.2)
        options = ("--kubeconfig=config", "--secure-port=0", "--leader-elect=false")
        self.run("kube-controller-manager", *options, "--controllers=deployment,replicaset,statefulset,job,garbagecollector")
        self.run("kube-scheduler", *options)
        self.run("kwok", "--kubeconfig=config", f"--config={folder()}/kwok.yaml", "--manage-all-nodes")

    def is_ready(self) -> bool:
        try:
            return self.ask("GET", "/readyz") == b"ok"
        except OSError:
            return False

    def furnish(self) -> None:
        rules = rules_in("configuration.md") + rules_in("isolated-drill.md")
        rules.append({"apiGroups": ["", "batch"], "resources": ["pods", "jobs"], "verbs": ["get", "list", "watch", "create", "patch", "delete"]})  # the tests' manifests hold them
        for name in ("finaiflow", "other", "drill-app"):
            self.ask("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
        self.ask("POST", f"{RBAC}/clusterroles", {"metadata": {"name": "coord"}, "rules": rules})
        self.ask("POST", f"{RBAC}/clusterrolebindings", {"metadata": {"name": "coord"}, "roleRef": {"kind": "ClusterRole", "name": "coord"},
                                                         "subjects": [{"kind": "User", "name": "coord"}]})
        self.ask("POST", "/api/v1/nodes", {"metadata": {"name": "dr-1"}, "status": {"allocatable": {"cpu": "8", "memory": "16Gi", "pods": "110"}}})

    def ask(self, method: str, path: str, body: dict | None = None) -> bytes:
        """Asks the API server as its administrator. Returns JSON's null if there is no such object."""
        headers = {"Authorization": f"Bearer {ADMIN}", "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"}
        request = urllib.request.Request(f"https://127.0.0.1:{self.port}{path}", json.dumps(body).encode() if body else None, headers, method=method)
        try:
            with urllib.request.urlopen(request, context=self.tls, timeout=60) as answer:
                return answer.read()
        except urllib.error.HTTPError as error:
            if error.code != 404:
                raise
            return b"null"

    def get(self, namespace: str, kind: str, name: str) -> dict | None:
        return json.loads(self.ask("GET", f"/{GROUPS.get(kind, 'api')}/v1/namespaces/{namespace}/{kind}/{name}"))

    def deny(self, verb: str, resource: str) -> None:
        """Takes one right from coord's account, and gives the others back."""
        rules = [{**rule, "resources": [one], "verbs": [may for may in rule["verbs"] if (may, one) != (verb, resource)]}
                 for rule in rules_in("configuration.md") for one in rule["resources"]]
        self.ask("PATCH", f"{RBAC}/clusterroles/coord", {"rules": rules})

    def hold_node(self, held: bool) -> None:
        """While the node is held, no pod on it starts or ends."""
        for child in self.children:
            if child.args[0].endswith("kwok"):
                child.send_signal(signal.SIGSTOP if held else signal.SIGCONT)

    def take_pods(self, wanted: bool) -> None:
        self.ask("PATCH", "/api/v1/nodes/dr-1", {"spec": {"unschedulable": not wanted}})

    start = property(fset=take_pods)
