"""As much of a Kubernetes API server as kubectl needs to apply, scale and watch a rollout; its pods are ready when `start` says so. `tests/run kube` runs the
same tests against the real server (real_kubernetes.py)."""
from __future__ import annotations

import copy
import json
import re
import ssl
import subprocess
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

import yaml

TOKEN = "the-token"
PLACE = re.compile(r"/(?:api|apis/[^/]+)/v1/namespaces/([^/]+)/([^/]+)(?:/([^/]+))?(/scale)?$")
SCALE = {"group": "autoscaling", "version": "v1"}


def field(path: str, value: bytes) -> bytes:
    """Protobuf: `value` inside the fields with these numbers, the outermost first."""
    for number in reversed(path.split(".")):
        length = len(value)
        value = bytes([int(number) << 3 | 2, *([length] if length < 128 else [length & 127 | 128, length >> 7])]) + value
    return value


def takes_dry_run(group: str, kind: str) -> bytes:
    """A path of an OpenAPI document, where kubectl 1.20 looks before it sends a dry run."""
    about = field("1", b"x-kubernetes-group-version-kind") + field("2.2", json.dumps({"group": group, "version": "v1", "kind": kind}).encode())
    return field("2.2.8", field("8.1.2.3.4", b"dryRun") + field("13", about))


# A document without a schema: enough for a client that wants one before it sends anything.
KINDS = (("apps", "Deployment"), ("networking.k8s.io", "NetworkPolicy"), ("", "Secret"))
OPENAPI = field("1", b"2.0") + field("2", field("1", b"x") + field("2", b"1")) + field("8", b"".join(takes_dry_run(*one) for one in KINDS))


def resources(group: str, **kinds: str) -> dict:
    return {"kind": "APIResourceList", "groupVersion": group,
            "resources": [{"name": name.replace("_", "/"), "singularName": "", "namespaced": kind != "Namespace", "kind": kind, **(SCALE if kind == "Scale" else {}),
                           "verbs": ["create", "delete", "get", "list", "patch", "update", "watch"]} for name, kind in kinds.items()]}


GETS = {
    "/version": {"major": "1", "minor": "32", "gitVersion": "v1.32.0"},
    "/api": {"kind": "APIVersions", "versions": ["v1"], "serverAddressByClientCIDRs": []},
    "/apis": {"kind": "APIGroupList", "apiVersion": "v1",
              "groups": [{"name": name, "versions": [{"groupVersion": f"{name}/v1", "version": "v1"}], "preferredVersion": {"groupVersion": f"{name}/v1", "version": "v1"}}
                         for name in ("apps", "batch", "networking.k8s.io")]},
    "/apis/batch/v1": resources("batch/v1", jobs="Job"),
    "/apis/networking.k8s.io/v1": resources("networking.k8s.io/v1", networkpolicies="NetworkPolicy"),
    "/api/v1": resources("v1", services="Service", configmaps="ConfigMap", secrets="Secret", pods="Pod", persistentvolumeclaims="PersistentVolumeClaim",
                         namespaces="Namespace"),
    "/apis/apps/v1": resources("apps/v1", deployments="Deployment", deployments_scale="Scale", statefulsets="StatefulSet", statefulsets_scale="Scale"),
}


def make_certificate(directory: Path) -> tuple[Path, Path]:
    certificate, key = directory / "server.crt", directory / "server.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=kubernetes",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", str(key), "-out", str(certificate)], check=True, capture_output=True)
    return certificate, key


def write_config(directory: Path, port: int, certificate: Path, token: str = TOKEN) -> None:
    (directory / "config").write_text(yaml.safe_dump({
        "apiVersion": "v1", "kind": "Config", "current-context": "dr",
        "contexts": [{"name": "dr", "context": {"cluster": "dr", "user": "coord", "namespace": "finaiflow"}}],
        "clusters": [{"name": "dr", "cluster": {"server": f"https://127.0.0.1:{port}", "certificate-authority": str(certificate)}}],
        "users": [{"name": "coord", "user": {"token": token}}]}), encoding="utf-8")


class Fake(ThreadingHTTPServer):
    """`objects` by (namespace, kind, name)."""

    daemon_threads = True

    def __init__(self, directory: Path) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.objects: dict[tuple[str, str, str], dict] = {}
        self.owners: dict[tuple[str, str, str], str] = {}
        self.version = 1
        self.start = True
        self.denied: tuple[str, str] | None = None
        self.lock = threading.RLock()
        certificate, key = make_certificate(directory)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()
        write_config(directory, self.server_port, certificate)

    def close(self) -> None:
        self.shutdown()
        self.server_close()

    def get(self, namespace: str, kind: str, name: str) -> dict | None:
        thing = self.objects.get((namespace, kind, name))
        return thing and self.seen(thing)

    def deny(self, verb: str, resource: str) -> None:
        """Counts only when kubectl asks for the right."""
        self.denied = (verb, resource)

    def seen(self, thing: dict) -> dict:
        """The object, with the status that the cluster's controllers would have written by now."""
        thing = copy.deepcopy(thing)
        if thing["kind"] in ("Deployment", "StatefulSet"):
            wanted = thing["spec"].get("replicas", 1)
            ready = wanted if self.start else 0
            thing["status"] = {"observedGeneration": thing["metadata"]["generation"], "replicas": wanted, "updatedReplicas": wanted, "readyReplicas": ready,
                               "availableReplicas": ready, "unavailableReplicas": wanted - ready,
                               "conditions": [{"type": "Available", "status": str(ready == wanted)}]}
            if ready < wanted and thing["spec"].get("progressDeadlineSeconds") == 1:
                thing["status"]["conditions"].append({"type": "Progressing", "status": "False", "reason": "ProgressDeadlineExceeded"})
        return thing


def merge(into: dict, what: dict) -> None:
    for key, value in what.items():
        if isinstance(value, dict) and isinstance(into.get(key), dict):
            merge(into[key], value)
        else:
            into[key] = value


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Fake

    def log_message(self, *_: object) -> None:
        pass

    def answer(self, code: int, body: dict | bytes, kind: str = "application/json") -> None:
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(code)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def refuse(self, code: int, reason: str, message: str) -> None:
        self.answer(code, {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure", "reason": reason, "message": message, "code": code})

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        found = PLACE.match(url.path)
        if self.headers.get("Authorization") != f"Bearer {TOKEN}":
            self.refuse(401, "Unauthorized", "Unauthorized")
        elif url.path in GETS:
            self.answer(200, GETS[url.path])
        elif url.path == "/openapi/v2":
            self.answer(200, OPENAPI, "application/com.github.proto-openapi.spec.v2.v1.0+protobuf")
        elif re.fullmatch("/api/v1/namespaces/[^/]+", url.path):
            self.answer(200, {"kind": "Namespace", "apiVersion": "v1", "metadata": {"name": url.path.rsplit("/", 1)[1]}})
        elif found is None:
            self.refuse(404, "NotFound", "the server could not find the requested resource")
        elif found[3] is None:
            self.list(found[1], found[2], dict(parse_qsl(url.query)))
        else:
            self.one((found[1], found[2], found[3]), found[4] is not None)

    def one(self, key: tuple[str, str, str], scale: bool) -> None:
        with self.server.lock:
            thing = self.server.objects.get(key)
            if thing is None:
                self.refuse(404, "NotFound", f'{key[1]}.apps "{key[2]}" not found')
            elif scale:
                self.answer(200, {"kind": "Scale", "apiVersion": "autoscaling/v1", "metadata": thing["metadata"], "spec": {"replicas": thing["spec"].get("replicas", 1)},
                                  "status": {"replicas": 0}})
            else:
                self.answer(200, self.server.seen(thing))

    def list(self, namespace: str, kind: str, query: dict[str, str]) -> None:
        """Lists the objects; for a watch, sends each change until the client hangs up."""
        name = query.get("fieldSelector", "").removeprefix("metadata.name=")

        def now() -> list[dict]:
            with self.server.lock:
                return [self.server.seen(thing) for key, thing in self.server.objects.items() if key == (namespace, kind, name or key[2])]
        if query.get("watch") not in ("1", "true"):
            self.answer(200, {"kind": f"{kind[0].upper()}{kind[1:-1]}List", "apiVersion": "apps/v1", "metadata": {"resourceVersion": "1"}, "items": now()})
            return
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Connection", "close")
        self.end_headers()
        told, until = None, time.monotonic() + 60
        try:
            while time.monotonic() < until:
                things = now()
                if things != told:
                    for thing in things:
                        self.wfile.write(json.dumps({"type": "MODIFIED", "object": thing}).encode() + b"\n")
                    told = things
                time.sleep(0.02)
        except OSError:
            pass  # the client has hung up
        self.close_connection = True

    def do_PATCH(self) -> None:
        url = urlsplit(self.path)
        body = yaml.safe_load(self.rfile.read(int(self.headers["Content-Length"])))
        query, found = dict(parse_qsl(url.query)), PLACE.match(url.path)
        assert found is not None, self.path
        key = (found[1], found[2], found[3])
        applies = self.headers["Content-Type"] == "application/apply-patch+yaml"
        with self.server.lock:
            thing = self.server.objects.get(key)
            if thing is None and not applies:
                self.refuse(404, "NotFound", f'{key[1]}.apps "{key[2]}" not found')
                return
            if applies and thing is not None and self.server.owners[key] != query["fieldManager"] and query.get("force") != "true":
                self.refuse(409, "Conflict", f'Apply failed with 1 conflict: conflict with "{self.server.owners[key]}": .spec.replicas')
                return
            if query.get("dryRun") == "All":
                if body.get("spec", {}).get("replicas", 0) < 0:
                    self.refuse(422, "Invalid", "spec.replicas: Invalid value: must be greater than or equal to 0")
                else:
                    self.answer(200, body)
                return
            self.server.version += 1
            before = copy.deepcopy(thing)
            thing = self.server.objects.setdefault(key, {"metadata": {"generation": 0, "uid": str(len(self.server.objects)), "creationTimestamp": "2026-01-01T00:00:00Z"}})
            merge(thing, {"spec": body["spec"]} if found[4] else body)
            if thing != before:
                thing["metadata"]["generation"] += 1
                thing["metadata"]["resourceVersion"] = str(self.server.version)
            self.server.owners[key] = query.get("fieldManager", "")
        self.one(key, found[4] is not None)

    def do_POST(self) -> None:
        """`kubectl auth can-i`. Newer clients send protobuf, in which the verb and the names stand as they do in JSON."""
        assert self.path.endswith("/selfsubjectaccessreviews"), self.path
        body = self.rfile.read(int(self.headers["Content-Length"]))
        verb, resource = self.server.denied or ("", "")
        allowed = not verb or not all(word.encode() in body for word in (verb, *resource.split("/")))
        self.answer(201, {"kind": "SelfSubjectAccessReview", "apiVersion": "authorization.k8s.io/v1", "status": {"allowed": allowed}})

    def do_DELETE(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        found = PLACE.match(urlsplit(self.path).path)
        assert found is not None, self.path
        with self.server.lock:
            self.one(found.group(1, 2, 3), False)
            self.server.objects.pop(found.group(1, 2, 3), None)

    do_PUT = do_PATCH  # older clients scale so
