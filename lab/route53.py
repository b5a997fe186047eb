"""Amazon's Route 53 for the lab: an emulator of its API that somebody else wrote, and what no emulator has: name servers and health checkers, by the rules that
Amazon publishes (docs/route53-health.md).

The name servers have a copy of what the API holds and go on without the API, as the real ones do.
"""
from __future__ import annotations

import http.client
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import threading
import time
import urllib.request
import xml.etree.ElementTree as ElementTree
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import Callable

from lab.dns_query import TYPE_A
from lab.nameserver import SERVICE_NAME, ZONE
from lab.processes import Child, LabError, Processes

CHECKERS = 16         # they ask each endpoint one after the other within its interval
HEALTHY_SHARE = 0.18  # an endpoint is healthy when more than this share of the checkers find it so
CONNECT_S = 4
COPY_S = {"ministack": 0.2, "moto_server": 2}  # how often the name servers copy from the API; moto is slow to answer
API = "https://route53.amazonaws.com/doc/2013-04-01/"
NAMESPACE = re.compile(r"^\{.*\}")

Record = dict  # a record set or a health check, with the API's own names


def read(element: ElementTree.Element) -> str | dict | list:
    """An XML element as the official clients give it: a list where all children have one name of the plural kind."""
    children = [(NAMESPACE.sub("", child.tag), read(child)) for child in element]
    if not children:
        return element.text or ""
    if {name for name, _ in children} <= {"ResourceRecordSet", "ResourceRecord", "HealthCheck", "ChildHealthCheck"} and element.tag.endswith("s"):
        return [value for _, value in children]
    return dict(children)


@dataclass
class Copy:
    """What the name servers and the health checkers know of a zone."""

    records: list[Record] = field(default_factory=list)
    checks: dict[str, Record] = field(default_factory=dict)

    def named(self, name: str, kind: str) -> list[Record]:
        return [one for one in self.records if one["Name"].rstrip(".") == name.rstrip(".") and one["Type"] == kind]


def healthy(copy: Copy, check: str, seen: Callable[[str], float | None]) -> bool:
    """`seen`: the share of checkers that find an endpoint's health check healthy; None: it was not asked yet, and counts as healthy."""
    settings = copy.checks[check]["HealthCheckConfig"]
    if settings["Type"] == "CALCULATED":
        up = sum(healthy(copy, child, seen) for child in settings["ChildHealthChecks"])
        return up >= int(settings["HealthThreshold"])
    share = seen(check)
    return share is None or share > HEALTHY_SHARE


def answer(copy: Copy, name: str, kind: str, seen: Callable[[str], float | None]) -> list[str]:
    """The values that a name server gives: plain records, failover pairs, weighted ones of which one has a weight, and aliases within the zone that evaluate
    their target's health."""
    def is_healthy(one: Record) -> bool:
        if "AliasTarget" in one:
            return any(is_healthy(target) for target in copy.named(one["AliasTarget"]["DNSName"], kind))
        return "HealthCheckId" not in one or healthy(copy, one["HealthCheckId"], seen)

    sets = copy.named(name, kind)
    by_role = {one.get("Failover"): one for one in sets}
    if "PRIMARY" in by_role and "SECONDARY" in by_role:
        first, second = by_role["PRIMARY"], by_role["SECONDARY"]
        sets = [second if not is_healthy(first) and is_healthy(second) else first]
    if not sets:
        return []
    if "Weight" in sets[0]:  # a set with weight 0 is used only while the others are unhealthy; when all are unhealthy, all count as healthy
        sets = [one for one in sets if is_healthy(one)] or sets
        sets = [one for one in sets if one["Weight"] != "0"] or sets
    if "AliasTarget" in sets[0]:
        return answer(copy, sets[0]["AliasTarget"]["DNSName"], kind, seen)
    return [value["Value"] for value in sets[0]["ResourceRecords"]]


class Checkers:
    """Route 53's health checkers. They ask every endpoint continuously, and do not need the API."""

    def __init__(self, ended: threading.Event) -> None:
        self.ended = ended
        self.copy = Copy()
        self.seen: dict[str, dict[int, bool]] = {}
        self.pool = ThreadPoolExecutor(2 * CHECKERS)

    def share(self, check: str) -> float | None:
        looks = list(self.seen.get(check, {}).values())
        return sum(looks) / len(looks) if looks else None

    def all_asked(self) -> bool:
        return all(len(self.seen.get(check, {})) == CHECKERS for check, about in self.copy.checks.items()
                   if about["HealthCheckConfig"]["Type"] == "HTTP")

    def run(self) -> None:
        checker = 0
        while not self.ended.wait(10 / CHECKERS):  # all health checks here have the interval of 10 s, and a threshold of 1
            for check, about in self.copy.checks.items():
                if about["HealthCheckConfig"]["Type"] == "HTTP":
                    self.pool.submit(self._look, check, about["HealthCheckConfig"], checker)
            checker = (checker + 1) % CHECKERS
        self.pool.shutdown(wait=False, cancel_futures=True)

    def _look(self, check: str, settings: Record, checker: int) -> None:
        link = http.client.HTTPConnection(settings["IPAddress"], int(settings["Port"]), timeout=CONNECT_S)
        try:
            link.request("GET", settings["ResourcePath"])
            good = 200 <= link.getresponse().status < 400
        except (OSError, http.client.HTTPException):
            good = False
        finally:
            link.close()
        self.seen.setdefault(check, {})[checker] = good


class Route53:
    """Replaces lab/nameserver.py. `record` is the name that coord changes; clients ask for SERVICE_NAME. Both have an address from the start.

    `emulator` is a program: ministack changes a batch of records whole or not at all, as Amazon does; moto_server forgets nothing of a health check.
    """

    what = "Route 53 (an emulator of its API, and its name servers)"

    def __init__(self, processes: Processes, directory: Path, address: str, port: int, user: str, emulator: Path, record: str = SERVICE_NAME) -> None:
        self.processes, self.directory, self.user, self.emulator, self.record = processes, directory, user, emulator, record
        self.address, self.port = address, port  # of the name server over UDP, and of the API over TCP
        self.ended = threading.Event()
        self.checkers = Checkers(self.ended)
        self.server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.threads: list[threading.Thread] = []
        self.child: Child | None = None
        self.zone = ""

    @property
    def step(self) -> str:
        """The DNS step, as written in the services file."""
        return (f"{{ step: dns, action: route53, with: {{ zone: {self.zone}, name: {self.record}, ttl: 1, credentials: aws, "
                f'endpoint: "http://{self.address}:{self.port}", servers: [ "{self.address}:{self.port}" ] }} }}')

    @property
    def allowed(self) -> str:
        return f'{{ name: aws, from: "file:{self.directory}/aws.key", for: [ "{self.address}" ] }}'

    def start(self, service_address: str) -> None:
        self.directory.mkdir()
        key = self.directory / "aws.key"
        key.write_text("AKIACOORDLAB00000001:lab\n", encoding="utf-8")
        key.chmod(0o600)
        for path in (self.directory, key):
            shutil.chown(path, self.user, self.user)
        self.child = self._start_emulator()
        deadline = time.monotonic() + 60
        while not self.zone.startswith("Z"):  # the emulator's ids begin with any letter, Amazon's with Z
            if time.monotonic() > deadline or not self.child.alive():
                raise LabError(f"the emulator of Route 53 gives no zone:\n{self.child.log_tail()}")
            self._make_zone()
        for name in {SERVICE_NAME, self.record}:
            self._call("POST", f"hostedzone/{self.zone}/rrset", f"""<ChangeResourceRecordSetsRequest xmlns="{API}"><ChangeBatch><Changes><Change>
                <Action>CREATE</Action><ResourceRecordSet><Name>{name}</Name><Type>A</Type><TTL>1</TTL><ResourceRecords><ResourceRecord>
                <Value>{service_address}</Value></ResourceRecord></ResourceRecords></ResourceRecordSet></Change></Changes></ChangeBatch>
                </ChangeResourceRecordSetsRequest>""")
        self.look()
        self.server.bind((self.address, self.port))
        self.server.settimeout(0.2)
        self.threads = [threading.Thread(target=work, daemon=True) for work in (self._follow, self.checkers.run, self._serve)]
        for thread in self.threads:
            thread.start()

    def close(self) -> None:
        self.ended.set()
        for thread in self.threads:
            thread.join()
        self.server.close()

    def addresses(self) -> list[str]:
        """What the name servers answer for the service now."""
        return answer(self.checkers.copy, SERVICE_NAME, "A", self.checkers.share)

    def away(self) -> None:
        """Makes the API accept connections and never answer."""
        assert self.child is not None
        os.kill(self.child.pid, signal.SIGSTOP)

    def back(self) -> None:
        assert self.child is not None
        os.kill(self.child.pid, signal.SIGCONT)

    def run(self, script: str) -> str:
        """A script of `aws` commands, by the official client."""
        environment = {"PATH": f"{self.emulator.parent}:/usr/bin:/bin", "AWS_ENDPOINT_URL": f"http://{self.address}:{self.port}", "HOME": str(self.directory),
                       "AWS_ACCESS_KEY_ID": "x", "AWS_SECRET_ACCESS_KEY": "x", "AWS_DEFAULT_REGION": "us-east-1"}
        done = subprocess.run(["python", str(Path(__file__).with_name("aws_script.py")), script], env=environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=900, check=False)
        if done.returncode != 0:
            raise LabError(f"the script failed with {done.returncode}:\n{done.stderr}{done.stdout}")
        self.look()
        return done.stderr + done.stdout

    def look(self) -> Copy:
        """What the API holds now."""
        sets = self._call("GET", f"hostedzone/{self.zone}/rrset")["ResourceRecordSets"]
        checks = self._call("GET", "healthcheck")["HealthChecks"]
        self.checkers.copy = Copy(list(sets), {one["Id"]: one for one in checks})
        return self.checkers.copy

    def _start_emulator(self) -> Child:
        log = self.directory.parent / "log/route53.log"
        argv, where = [str(self.emulator)], {"BIND_HOST": self.address, "GATEWAY_PORT": str(self.port)}
        if self.emulator.name == "moto_server":
            argv += ["-H", self.address, "-p", str(self.port)]
        return self.processes.start("dns.route53", argv, log, env=where, user=self.emulator.owner())

    def _make_zone(self) -> None:
        try:
            made = self._call("POST", "hostedzone", f"""<CreateHostedZoneRequest xmlns="{API}"><Name>{ZONE}</Name>
                <CallerReference>{time.monotonic_ns()}</CallerReference></CreateHostedZoneRequest>""")
            self.zone = made["HostedZone"]["Id"].split("/")[-1]
        except OSError:  # it is not up yet
            time.sleep(0.1)

    def _call(self, method: str, path: str, body: str = "") -> dict:
        """Calls the API with a dummy signature: the emulator reads the service's name from it, but does not verify it."""
        request = urllib.request.Request(f"http://{self.address}:{self.port}/2013-04-01/{path}", body.encode() or None, method=method, headers={
            "Content-Type": "text/xml", "Authorization": "AWS4-HMAC-SHA256 Credential=x/20260101/us-east-1/route53/aws4_request, SignedHeaders=host, Signature=0"})
        with urllib.request.urlopen(request, timeout=30) as response:
            return read(ElementTree.fromstring(response.read()))

    def _follow(self) -> None:
        while not self.ended.wait(COPY_S[self.emulator.name]):
            try:
                self.look()
            except (OSError, http.client.HTTPException):
                pass  # the API is away: keep the last copy

    def _serve(self) -> None:
        while not self.ended.is_set():
            try:
                question, client = self.server.recvfrom(512)
            except TimeoutError:
                continue
            labels, at = [], 12
            while question[at] != 0:
                labels.append(question[at + 1 : at + 1 + question[at]].decode())
                at += 1 + question[at]
            kind = struct.unpack_from(">H", question, at + 1)[0]
            values = answer(self.checkers.copy, ".".join(labels), "A", self.checkers.share) if kind == TYPE_A else []
            records = b"".join(b"\xc0\x0c" + struct.pack(">HHIH", TYPE_A, 1, 1, 4) + socket.inet_aton(value) for value in values)
            self.server.sendto(question[:2] + struct.pack(">HHHHH", 0x8400, 1, len(values), 0, 0) + question[12 : at + 5] + records, client)
