"""The action route53 against an emulator that checks signatures and carries out a batch whole or not at all; the official SDK makes and reads the records."""
from __future__ import annotations

import datetime
import http.client
import json
import os
import socket
import struct
import subprocess
import sys
import threading
import time
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Callable
from unittest import mock

from emulators import Amazon, free_port, inside

SOURCE = Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(SOURCE))
from tests.pages.page import sections  # noqa: E402

BUILD = Path(os.environ["COORD_BUILD"])
ZONE, NAME = "example.org", "app.example.org"
FINE = "nothing is in the way"
ROUNDS = int(os.environ.get("ROUTE53_ROUNDS", "40"))


ERROR = "<ErrorResponse><Error><Type>Sender</Type><Code>{}</Code><Message>{}</Message></Error><RequestId>1</RequestId></ErrorResponse>"


def known(policy: dict) -> dict:
    """The part of a printed policy that the emulator understands. It has no values for the condition's keys, so `Null` would refuse everything."""
    for statement in policy["Statement"]:
        statement.get("Condition", {}).pop("Null", None)
    return policy


class Between(BaseHTTPRequestHandler):
    """Stands between coord and the emulator, and does to each request what the next word in `trouble` says."""

    trouble: list[str | Callable[[], object]] = []  # a function: another writer comes first
    asked: list[str] = []  # path and body of each request
    target = 0
    changes = 0  # changes under way
    most_changes = 0
    pause_s = 0.0  # delays each change, so that others can overlap it
    lock = threading.Lock()
    protocol_version = "HTTP/1.1"

    def forward(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        change = self.command == "POST"
        with Between.lock:
            trouble = Between.trouble.pop(0) if Between.trouble else ""
            Between.asked.append(self.path + body.decode())
            Between.changes += change
            Between.most_changes = max(Between.most_changes, Between.changes)
        if callable(trouble):
            trouble()
        if change:
            time.sleep(Between.pause_s)
        answers = {"throttled": (400, ERROR.format("Throttling", "Rate exceeded")), "busy": (400, ERROR.format("PriorRequestNotComplete", "Wait")),
                   "broken": (500, "<html>oops</html>"), "expired": (403, ERROR.format("ExpiredToken", "The security token is expired")),
                   "another page": (200, "<html><body>Welcome to this hotel</body></html>")}
        sent = datetime.datetime.strptime(self.headers["X-Amz-Date"], "%Y%m%dT%H%M%SZ").replace(tzinfo=datetime.timezone.utc)
        if abs(time.time() - sent.timestamp()) > 300:
            status, content = 403, ERROR.format("SignatureDoesNotMatch", "Signature not yet current").encode()
        elif trouble in answers:
            status, content = answers[trouble][0], answers[trouble][1].encode()
        else:
            status, content = self.ask(body)
        Between.changes -= change
        if trouble == "reset":
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.close_connection = True
            return
        if trouble == "slow":
            self.connection.recv(1)  # until the client has given up
            self.close_connection = True
            return
        if trouble == "cut":
            content = content[:len(content) // 2]
        self.send_response(status)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def ask(self, body: bytes) -> tuple[int, bytes]:
        there = http.client.HTTPConnection("127.0.0.1", Between.target, timeout=20)
        there.putrequest(self.command, self.path, skip_host=True, skip_accept_encoding=True)
        for name, value in self.headers.items():  # as they were signed
            there.putheader(name, value)
        there.endheaders(body)
        answer = there.getresponse()
        content = answer.read()
        there.close()
        return answer.status, content

    do_GET = do_POST = forward

    def log_message(self, *_: object) -> None:
        pass


class Route53(Amazon):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        Between.target = cls.port
        cls.sdk = cls.client("route53")
        cls.between = ThreadingHTTPServer(("127.0.0.1", 0), Between)
        threading.Thread(target=cls.between.serve_forever, daemon=True).start()

    @classmethod
    def tearDownClass(cls) -> None:
        cls.between.shutdown()
        cls.between.server_close()
        super().tearDownClass()

    def setUp(self) -> None:
        self.zone = self.sdk.create_hosted_zone(Name=ZONE, CallerReference=self.id() + str(time.time()))["HostedZone"]["Id"].split("/")[-1]

    def begin(self, site: str, epoch: int, key: str | None = None, endpoint: str | None = None, action: str = "route53", attempts: int = 1,
              names: tuple[str, ...] = (NAME,), also: tuple[str, ...] = (), ahead: bool = False) -> subprocess.Popen[str]:
        secret = Path(self.directory.name) / f"key-{site}-{epoch}"
        secret.write_text((key or ":".join(self.key)) + "\n", encoding="utf-8")
        secret.chmod(0o600)
        keys = [{"zone": self.zone, "name": name, "endpoint": endpoint or self.endpoint, "also": also} for name in names]
        address = {"site-a": "192.0.2.1", "site-b": "192.0.2.2"}[site]
        settings = {"LD_PRELOAD": str(BUILD / "tests/libclock_ahead.so"), "ASAN_OPTIONS": "verify_asan_link_order=0"} if ahead else {}
        return subprocess.Popen([str(BUILD / "tests/run_action"), action, json.dumps(keys), site, address, str(epoch), "aws", f"file:{secret}", str(attempts)],
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, env={**os.environ, **settings})

    def point_at(self, site: str, epoch: int, **more: object) -> tuple[bool, str]:
        process = self.begin(site, epoch, **more)
        said = process.communicate(timeout=30)[0].strip()
        return process.returncode == 0, said

    def there(self) -> tuple[list[str], list[str]]:
        """(addresses, sentinels), as the official SDK reads them."""
        sets = self.sdk.list_resource_record_sets(HostedZoneId=self.zone)["ResourceRecordSets"]
        values = {(one["Name"].rstrip("."), one["Type"]): [record["Value"] for record in one.get("ResourceRecords", [])] for one in sets}
        return values.get((NAME, "A"), []), values.get(("_coord." + NAME, "TXT"), [])

    def make(self, **record: object) -> None:
        self.sdk.change_resource_record_sets(HostedZoneId=self.zone, ChangeBatch={"Changes": [
            {"Action": "CREATE", "ResourceRecordSet": {"Name": NAME, "Type": "A", **record}}]})

    def test_a_teardown_removes_only_what_a_drill_has_written(self) -> None:
        teardown = mock.patch.dict(os.environ, DRILL_TEARDOWN="1")
        self.make(TTL=60, ResourceRecords=[{"Value": "192.0.2.9"}])
        with teardown:
            self.assertTrue(self.point_at("site-b", 5)[0])
        self.assertEqual(self.there(), (["192.0.2.9"], []))
        self.assertTrue(self.point_at("site-b", 5)[0])
        with teardown:
            self.assertFalse(self.point_at("site-b", 4)[0])
            for _ in range(2):
                self.assertEqual(self.point_at("site-b", 5), (True, "no record of the drill is left at app.example.org"))
        self.assertEqual(self.there(), ([], []))

    def test_a_check_creates_no_sentinel(self) -> None:
        with mock.patch.dict(os.environ, CHECK_WITH_PRIMARY="site-a"):
            self.assertEqual(self.point_at("site-b", 5), (True, "this host could write the sentinel of app.example.org"))
            self.assertFalse(self.point_at("site-b", 5, key="AKIAWRONG:wrong")[0])
        self.assertEqual(self.there(), ([], []))

    def test_a_check_writes_the_sentinel_alone(self) -> None:
        self.assertTrue(self.point_at("site-a", 4)[0])
        with mock.patch.dict(os.environ, CHECK_WITH_PRIMARY="site-a"):
            for _ in range(2):
                self.assertEqual(self.point_at("site-b", 5), (True, "this host could write the sentinel of app.example.org"))
            self.assertFalse(self.point_at("site-b", 5, key="AKIAWRONG:wrong")[0])
            self.assertFalse(self.point_at("site-b", 3)[0])
        self.assertEqual(self.there(), (["192.0.2.1"], ['"epoch=4 service=app site=site-a"']))

    def test_a_newer_epoch_moves_the_name_and_an_older_one_is_refused(self) -> None:
        done, said = self.point_at("site-b", 5)
        self.assertTrue(done, said)
        self.assertRegex(said, "^app.example.org is 192.0.2.2 at Route 53, epoch 5, change ")
        self.assertEqual(self.there(), (["192.0.2.2"], ['"epoch=5 service=app site=site-b"']))
        self.assertIn("it was so already", self.point_at("site-b", 5)[1])
        self.assertEqual(self.point_at("site-a", 4), (False, "_coord.app.example.org: left alone: epoch 5 of site-b is published; epoch 4 is over"))
        done, said = self.point_at("site-a", 6)
        self.assertTrue(done, said)
        self.assertEqual(self.there(), (["192.0.2.1"], ['"epoch=6 service=app site=site-a"']))

    def test_a_record_of_somebody_else_is_taken_over_exactly_or_not_at_all(self) -> None:
        self.make(TTL=300, ResourceRecords=[{"Value": "198.51.100.7"}, {"Value": "198.51.100.8"}])
        done, said = self.point_at("site-b", 2)
        self.assertTrue(done, said)
        self.assertEqual(self.there()[0], ["192.0.2.2"])

    def test_what_stands_in_the_way_is_named(self) -> None:
        self.make(TTL=60, SetIdentifier="one", Weight=10, ResourceRecords=[{"Value": "198.51.100.7"}])
        self.assertEqual(self.point_at("site-b", 2), (False, "Route 53: app.example.org has a record with SetIdentifier: use action route53_sets"))
        self.assertEqual(self.there(), (["198.51.100.7"], []))

    def test_a_sentinel_with_a_second_text_is_left_alone(self) -> None:
        texts = ['"epoch=1 service=app site=site-a"', '"epoch=9 service=app site=site-a"']
        self.make(Name=f"_coord.{NAME}", Type="TXT", TTL=60, ResourceRecords=[{"Value": text} for text in texts])
        self.assertIn("has more than one text", self.point_at("site-b", 2)[1])
        self.assertEqual(self.there(), ([], texts))

    def test_the_records_of_a_name_are_read_page_by_page(self) -> None:
        others = [f"old {number:02}&" for number in range(45)]
        for site in *others, "site-b":
            self.make(TTL=60, SetIdentifier=site, Weight=int(site in others[::10]), ResourceRecords=[{"Value": "198.51.100.7"}])
        done, said = self.point_at("site-b", 2, action="route53_sets")
        self.assertTrue(done, said)
        self.assertEqual(self.roles("Weight"), {"site-b A": 1, **{f"{site} A": 0 for site in others}})

    def test_large_records_of_the_following_names_do_not_hide_ours(self) -> None:
        for number in range(19):
            self.make(Name=f"z{number}.{ZONE}", TTL=60, ResourceRecords=[{"Value": f"198.51.{value // 200}.{value % 200}"} for value in range(400)])
        done, said = self.point_at("site-b", 2)
        self.assertTrue(done, said)
        self.assertEqual(self.there()[0], ["192.0.2.2"])

    def test_a_wildcard_is_found_under_its_escaped_name(self) -> None:
        self.make(Name="\\052.example.org", TTL=60, ResourceRecords=[{"Value": "198.51.100.7"}])
        done, said = self.point_at("site-b", 2, names=("*.Example.org.",))
        self.assertTrue(done, said)
        sets = self.sdk.list_resource_record_sets(HostedZoneId=self.zone)["ResourceRecordSets"]
        self.assertEqual([(one["Name"], one["ResourceRecords"]) for one in sets if one["Type"] == "A"], [("\\052.example.org.", [{"Value": "192.0.2.2"}])])
        self.assertIn("epoch 1 is over", self.point_at("site-a", 1, names=("*.example.org",))[1])

    def test_several_names_change_together_or_not_at_all(self) -> None:
        names = tuple(f"{label}.example.org" for label in ("api", "db", "www", "old"))
        self.make(Name=names[0], TTL=300, ResourceRecords=[{"Value": "198.51.100.7"}, {"Value": "198.51.100.8"}])
        self.make(Name=names[1], Type="AAAA", TTL=300, ResourceRecords=[{"Value": "2001:db8::1"}])
        self.make(Name=names[2], Type="CNAME", TTL=300, ResourceRecords=[{"Value": "old.example.net"}])
        done, said = self.point_at("site-b", 2, also=names)
        self.assertTrue(done, said)
        self.assertRegex(said, "^app.example.org and 4 more are 192.0.2.2 at Route 53, epoch 2, change ")
        sets = self.sdk.list_resource_record_sets(HostedZoneId=self.zone)["ResourceRecordSets"]
        values = {one["Name"].rstrip("."): (one["Type"], one["ResourceRecords"]) for one in sets if one["Type"] not in ("NS", "SOA")}
        self.assertEqual(values, {**{name: ("A", [{"Value": "192.0.2.2"}]) for name in (NAME, *names)},
                                  **{f"_coord.{name}": ("TXT", [{"Value": '"epoch=2 service=app site=site-b"'}]) for name in (NAME, *names)}})
        self.assertIn("it was so already", self.point_at("site-b", 2, also=names)[1])

        self.sdk.change_resource_record_sets(HostedZoneId=self.zone, ChangeBatch={"Changes": [{"Action": "UPSERT", "ResourceRecordSet": {
            "Name": "_coord.old.example.org", "Type": "TXT", "TTL": 60, "ResourceRecords": [{"Value": '"epoch=9 service=app site=site-b"'}]}}]})
        self.assertEqual(self.point_at("site-a", 3, also=names), (False, "_coord.old.example.org: left alone: epoch 9 of site-b is published; epoch 3 is over"))
        self.assertEqual(self.there(), (["192.0.2.2"], ['"epoch=2 service=app site=site-b"']))

    def check(self, server: str | None = None, **more: object) -> str:
        """What the action's check says while a Knot gives that name server for the domain; by default one of the zone's own."""
        server = server or self.sdk.get_hosted_zone(Id=self.zone)["DelegationSet"]["NameServers"][-1].rstrip(".").upper()
        place, port = Path(self.directory.name), free_port()
        (place / f"{ZONE}.zone").write_text(f"@ 5 SOA ns admin 1 60 60 60 5\n@ 5 NS {server}.\n", encoding="utf-8")
        (place / "knot.conf").write_text(f"server:\n  listen: 127.0.0.1@{port}\n  rundir: {place}\ndatabase:\n  storage: {place}\n"
                                         f"zone:\n  - domain: {ZONE}\n    storage: {place}\n", encoding="utf-8")
        with subprocess.Popen(["/usr/sbin/knotd", "-c", place / "knot.conf"], stdout=subprocess.DEVNULL) as knot:
            try:
                while server.lower() not in subprocess.run(["dig", "+short", "@127.0.0.1", f"-p{port}", ZONE, "NS"], capture_output=True, text=True,
                                                           check=False).stdout.lower():
                    self.assertIsNone(knot.poll())
                with mock.patch.dict(os.environ, RUN_ACTION_CHECK=f"127.0.0.1:{port}"):
                    return self.point_at("site-b", 2, **more)[1]
            finally:
                knot.kill()

    def test_the_check_finds_a_zone_that_no_client_asks_and_changes_nothing(self) -> None:
        self.assertEqual(self.check(also=("*.example.org",)), FINE)
        self.assertEqual(self.check("ns.example.net"), f"clients would not see the change: {NAME} is delegated to ns.example.net, not to zone {self.zone}")
        self.assertEqual(self.check(also=("app.myexample.org",)), f"zone {self.zone} is example.org, and app.myexample.org is not in it")
        self.assertEqual(self.there(), ([], []))
        self.make(TTL=3600, SetIdentifier="site-a", Weight=1, ResourceRecords=[{"Value": "192.0.2.1"}])
        self.assertIn("no record of type A with SetIdentifier site-b", self.check(action="route53_sets"))
        self.make(TTL=60, SetIdentifier="site-b", Weight=0, ResourceRecords=[{"Value": "192.0.2.2"}])
        self.assertIn("has ttl 3600, not 60", self.check(action="route53_sets"))

    def test_the_time_that_a_check_waits_in_line_does_not_count(self) -> None:
        names = tuple(f"app{number}.example.org" for number in range(16))  # 48 requests need 12 s
        with mock.patch.dict(os.environ, DEADLINE_MS="8000"):
            self.assertEqual(self.check(names=names).splitlines(), [FINE] * len(names))

    def test_the_check_finds_an_address_of_the_other_kind_beside_the_right_one(self) -> None:
        self.assertTrue(self.point_at("site-b", 1)[0])
        with mock.patch.dict(os.environ, CHECK_WITH_PRIMARY="site-b"):
            self.assertEqual(self.check(), FINE)
            self.make(Type="AAAA", TTL=60, ResourceRecords=[{"Value": "2001:db8::1"}])
            self.assertIn("has other addresses than 192.0.2.2, too", self.check())

    def test_a_private_zone_needs_no_delegation(self) -> None:
        self.zone = self.sdk.create_hosted_zone(Name=ZONE, CallerReference="private", HostedZoneConfig={"PrivateZone": True},
                                                VPC={"VPCRegion": "us-east-1", "VPCId": "vpc-1"})["HostedZone"]["Id"]
        self.assertEqual(self.check("ns.example.net"), FINE)
        with mock.patch.dict(os.environ, CHECK_WITH_PRIMARY="site-b"):  # without a sentinel, only a move makes the name coord's
            self.assertEqual(self.check("ns.example.net"), FINE)
            with mock.patch.dict(os.environ, HAS_MOVED="yes"):
                self.assertIn("is not 192.0.2.2 in the private zone", self.check("ns.example.net"))
        self.assertTrue(self.point_at("site-a", 1)[0])
        with mock.patch.dict(os.environ, CHECK_WITH_PRIMARY="site-a"):
            self.assertEqual(self.check("ns.example.net"), FINE)
        with mock.patch.dict(os.environ, CHECK_WITH_PRIMARY="site-b"):  # the move has ended without this step
            self.assertIn("is not 192.0.2.2 in the private zone", self.check("ns.example.net"))
        self.assertTrue(self.point_at("site-b", 2)[0])
        self.assertEqual(self.check("ns.example.net"), FINE)
        for address, ttl, said in (("192.0.2.2", 86400, "has ttl 86400, not 60: after a move clients go to the old site for so long"),
                                   ("192.0.2.1", 60, "is not 192.0.2.2 in the private zone: coordctl takeover app")):
            self.sdk.change_resource_record_sets(HostedZoneId=self.zone, ChangeBatch={"Changes": [{"Action": "UPSERT", "ResourceRecordSet": {
                "Name": NAME, "Type": "A", "TTL": ttl, "ResourceRecords": [{"Value": address}]}}]})
            self.assertEqual(self.check("ns.example.net"), f"{NAME} {said}")
        self.assertTrue(self.point_at("site-b", 9)[0])
        self.assertEqual(self.there()[0], ["192.0.2.2"])
        self.assertIn("epoch 9 of site-b is published", self.check("ns.example.net"))

    def health_check(self) -> str:
        settings = {"Type": "TCP", "IPAddress": "192.0.2.1", "Port": 443}
        return self.sdk.create_health_check(CallerReference=self.zone, HealthCheckConfig=settings)["HealthCheck"]["Id"]

    def roles(self, key: str) -> dict[str, object]:
        sets = self.sdk.list_resource_record_sets(HostedZoneId=self.zone)["ResourceRecordSets"]
        return {f"{one['SetIdentifier']} {one['Type']}": one[key] for one in sets if key in one}

    def test_of_the_sets_for_each_site_the_new_one_is_answered(self) -> None:
        check = self.health_check()
        target = {"HostedZoneId": self.zone, "DNSName": "lb.example.org", "EvaluateTargetHealth": True}
        for site, weight in ("site-a", 200), ("site-b", 0):
            self.make(SetIdentifier=site, Weight=weight, AliasTarget=target)
            self.make(Type="AAAA", SetIdentifier=site, Weight=weight, TTL=30, ResourceRecords=[{"Value": "2001:db8::1"}], HealthCheckId=check)
        before = self.sdk.list_resource_record_sets(HostedZoneId=self.zone)["ResourceRecordSets"]
        done, said = self.point_at("site-b", 2, action="route53_sets")
        self.assertTrue(done, said)
        self.assertRegex(said, "^app.example.org is the set of site-b at Route 53, epoch 2, change ")
        self.assertEqual(self.roles("Weight"), {"site-a A": 0, "site-b A": 1, "site-a AAAA": 0, "site-b AAAA": 1})
        after = self.sdk.list_resource_record_sets(HostedZoneId=self.zone)["ResourceRecordSets"]
        rest = [[{**one, "Weight": 0} for one in sets if "SetIdentifier" in one] for sets in (before, after)]
        self.assertCountEqual(*rest)
        self.assertIn("it was so already", self.point_at("site-b", 2, action="route53_sets")[1])
        self.assertIn("epoch 2 of site-b is published", self.point_at("site-a", 1, action="route53_sets")[1])
        self.assertEqual(self.check(action="route53_sets"), FINE)
        changes = [{"Action": "UPSERT", "ResourceRecordSet": one} for one in before if "SetIdentifier" in one]  # as Terraform would
        self.sdk.change_resource_record_sets(HostedZoneId=self.zone, ChangeBatch={"Changes": changes})
        self.assertIn(f"the records of {NAME} are turned away from site-b", self.check(action="route53_sets"))

    def test_an_older_writer_between_its_two_reads_does_not_win(self) -> None:
        for site, weight in ("site-a", 0), ("site-b", 1):
            self.make(SetIdentifier=site, Weight=weight, TTL=30, ResourceRecords=[{"Value": "192.0.2.1"}])
        Between.trouble = ["", lambda: self.point_at("site-a", 4, action="route53_sets")]
        done, said = self.point_at("site-b", 5, action="route53_sets", endpoint=f"http://127.0.0.1:{self.between.server_address[1]}", attempts=2)
        self.assertEqual((done, len(said.splitlines()), self.roles("Weight")), (True, 2, {"site-a A": 0, "site-b A": 1}), said)

    def test_the_roles_of_a_pair_for_failover_are_exchanged(self) -> None:
        check = self.health_check()
        for site, role in ("site-a", "PRIMARY"), ("site-b", "SECONDARY"):
            self.make(SetIdentifier=site, Failover=role, TTL=30, ResourceRecords=[{"Value": "192.0.2.1"}, {"Value": "192.0.2.3"}], HealthCheckId=check)
        done, said = self.point_at("site-b", 2, action="route53_sets")
        self.assertTrue(done, said)
        self.assertEqual(self.roles("Failover"), {"site-a A": "SECONDARY", "site-b A": "PRIMARY"})

    def test_the_printed_policy_allows_the_step_and_nothing_else(self) -> None:
        services = Path(self.directory.name) / "services.yaml"
        services.write_text(f"""services:
  - name: app
    primary: site-a
    sites:
      - {{ site: site-a, address: 192.0.2.1, postgres: {{ host: 10.1.0.5 }} }}
      - {{ site: site-b, address: 192.0.2.2, postgres: {{ host: 10.2.0.5 }} }}
    takeover:
      - {{ step: dns, action: route53, with: {{ zone: /hostedzone/{self.zone}, name: App.example.org., also: [ api.example.org ] }} }}
      - {{ step: again, action: route53_sets, with: {{ zone: {self.zone}, name: app.example.org }} }}
      - {{ step: www, action: route53, with: {{ zone: ZCHINA, name: "*.example.cn", region: cn-northwest-1, endpoint: "https://route53.amazonaws.com.cn" }} }}
""", encoding="utf-8")
        policy = json.loads(subprocess.run([BUILD / "coordinator/coordctl", "iam-policy", services], capture_output=True, text=True, check=True).stdout)
        reads, changes, others, zones, status = policy["Statement"]
        self.assertEqual((zones["Resource"], status["Resource"]), (reads["Resource"], ["arn:aws:route53:::change/*", "arn:aws-cn:route53:::change/*"]))
        mine = [f"arn:aws:route53:::hostedzone/{self.zone}"]
        self.assertEqual((reads["Resource"], changes["Resource"]), ([*mine, "arn:aws-cn:route53:::hostedzone/ZCHINA"], mine))
        key = "route53:ChangeResourceRecordSets"
        self.assertEqual(changes["Condition"]["ForAllValues:StringEquals"], {
            key + "NormalizedRecordNames": ["app.example.org", "_coord.app.example.org", "api.example.org", "_coord.api.example.org"],
            key + "RecordTypes": ["A", "AAAA", "CNAME", "TXT"], key + "Actions": ["CREATE", "DELETE"]})
        self.assertEqual(others["Condition"]["ForAllValues:StringEquals"][key + "NormalizedRecordNames"], ["\\052.example.cn", "_coord.\\052.example.cn"])
        self.allow(known(policy))
        self.addCleanup(self.allow, self.POLICY)
        done, said = self.point_at("site-b", 2, also=("api.example.org",))
        self.assertTrue(done, said)
        self.assertEqual(self.check(), FINE)
        self.setUp()  # another zone
        self.assertRegex(self.point_at("site-b", 3)[1], r"Route 53 answers 403, AccessDenied.* allows the route53:\w+ action")  # to its end

    def type_at_the_desk(self, *headings: str) -> None:
        page = sections(SOURCE / "docs/route53.md")
        self.type("".join(block.commands for heading in headings for block in page[heading] if block.where == "at your desk"))

    def type(self, commands: str) -> None:
        settings = {"PATH": f"{BUILD / 'coordinator'}:{Path(sys.executable).parent}:{os.environ['PATH']}", "HOME": self.directory.name, "AWS_ENDPOINT_URL": self.endpoint,
                    "AWS_DEFAULT_REGION": "us-east-1", **{name.upper(): value for name, value in self.OWNER.items()}, "zone": self.zone}
        done = subprocess.run(["bash", "-ec", commands], env=settings, cwd=self.directory.name, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_the_command_for_a_person_does_the_same(self) -> None:
        check, pair, weighted = self.health_check(), "pair.example.org", "weighted.example.org"
        for site, role, weight in ("site-a", "PRIMARY", 1), ("site-b", "SECONDARY", 0):
            record = {"SetIdentifier": site, "TTL": 30, "ResourceRecords": [{"Value": "192.0.2.1"}]}
            self.make(Name=pair, Failover=role, HealthCheckId=check, **record)
            self.make(Name=weighted, Weight=weight, **record)
        with mock.patch.dict(os.environ, RUN_ACTION_BY_HAND="1"):
            commands = [self.point_at("site-b", 2)[1], self.point_at("site-b", 2, action="route53_sets", names=(pair,), also=(weighted,))[1]]
        self.type("\n".join(commands))
        self.assertEqual(self.there(), (["192.0.2.2"], []))
        self.assertEqual(self.roles("Failover"), {"site-a A": "SECONDARY", "site-b A": "PRIMARY"})
        self.assertEqual(self.roles("Weight"), {"site-a A": 0, "site-b A": 1})

    def test_what_the_page_says_does_it(self) -> None:
        (Path(self.directory.name) / "examples").symlink_to(SOURCE / "examples")
        self.type_at_the_desk("1. The zone", "2. The services file", "3. The user")
        key = (Path(self.directory.name) / "aws.key").read_text(encoding="utf-8").strip()
        iam = self.client("iam")
        policy = known(iam.get_user_policy(UserName="coord", PolicyName="dns")["PolicyDocument"])
        iam.put_user_policy(UserName="coord", PolicyName="dns", PolicyDocument=json.dumps(policy))
        self.zone = next(zone["Id"] for zone in self.sdk.list_hosted_zones()["HostedZones"] if zone["CallerReference"] == "coord")
        done, said = self.point_at("site-b", 2, key=key)
        self.assertTrue(done, said)
        self.sdk.change_resource_record_sets(HostedZoneId=self.zone, ChangeBatch={"Changes": [
            {"Action": "DELETE", "ResourceRecordSet": {"Name": NAME, "Type": "A", "TTL": 60, "ResourceRecords": [{"Value": "192.0.2.2"}]}}]})
        self.type_at_the_desk("Load balancers, or IPv6 beside IPv4")
        done, said = self.point_at("site-b", 3, key=key, action="route53_sets")
        self.assertTrue(done, said)
        self.assertEqual(self.roles("Weight"), {"site-a A": 0, "site-b A": 1})

    def test_a_wrong_key_is_refused_and_told(self) -> None:
        done, said = self.point_at("site-b", 2, key=":".join(self.key)[:-3] + "xyz")
        self.assertFalse(done)
        self.assertRegex(said, "Route 53 answers 403, SignatureDoesNotMatch: ")
        self.assertEqual(self.there(), ([], []))

    def test_a_secret_goes_nowhere_else(self) -> None:
        done, said = self.point_at("site-b", 2, endpoint="http://localhost:9/x")
        self.assertEqual((done, said[:54]), (False, "this host does not send secret aws to localhost: if th"))
        for host in "thief.execute-api.us-east-1.amazonaws.com", "route53.s3.amazonaws.com":  # any customer of Amazon's can have such a host
            self.assertIn(f"this host does not send secret aws to {host}", self.point_at("site-b", 2, endpoint=f"https://{host}")[1])
        self.assertIn("secret aws to 2001:db8::1:", self.point_at("site-b", 2, endpoint="https://[2001:db8::1]:8443")[1])
        done, said = self.point_at("site-b", 2, endpoint="https://route53.amazonaws.com:443@127.0.0.2")
        self.assertFalse(done)
        self.assertIn("a URL without a user", said)
        done, said = self.point_at("site-b", 2, key="hmac-sha256:coord:c2VjcmV0")
        self.assertFalse(done)
        self.assertIn("expected ACCESS_KEY_ID:SECRET_ACCESS_KEY", said)

    def test_whatever_goes_wrong_the_next_attempts_end_it(self) -> None:
        endpoint = f"http://127.0.0.1:{self.between.server_address[1]}"
        fine = ["", ""]  # both are read
        for epoch, (trouble, says) in enumerate((
                (["cut"], "Route 53: no XML that can be read"),
                (["another page"], "Route 53: the answer is no list of records"),
                (["", "broken"], "Route 53 answers 500, "),
                (["expired"], "Route 53 answers 403, ExpiredToken"),
                ([*fine, "reset"], "no answer to the change, so it is read again"),
                ([*fine, "slow"], "no answer to the change, so it is read again"),
                ([*fine, "cut"], "answer to the change cannot be read, so the name is read again"),
                ([*fine, "another page"], "answer to the change cannot be read, so the name is read again")), 1):
            with self.subTest(trouble=trouble):
                Between.trouble = list(trouble)
                done, said = self.point_at("site-b", epoch, endpoint=endpoint, attempts=2)
                self.assertTrue(done, said)
                first, second = said.splitlines()
                self.assertIn(says, first)
                committed = trouble[-1] in ("reset", "slow", "cut") and len(trouble) == 3
                self.assertEqual(committed, "it was so already" in second, said)
                self.assertEqual(self.there(), (["192.0.2.2"], [f'"epoch={epoch} service=app site=site-b"']))

    def test_a_later_attempt_waits_longer_for_each_answer_and_for_all(self) -> None:
        Between.trouble = [lambda: time.sleep(5.1)] * 3
        with mock.patch.dict(os.environ, ATTEMPT="3"):
            done, said = self.point_at("site-b", 2, endpoint=f"http://127.0.0.1:{self.between.server_address[1]}")
        self.assertTrue(done, said)
        self.assertEqual((Between.trouble, self.there()[0]), ([], ["192.0.2.2"]))

    def test_a_throttled_request_costs_no_attempt(self) -> None:
        Between.trouble = ["throttled", "", "", "busy"]  # the first read, and the change
        done, said = self.point_at("site-b", 2, endpoint=f"http://127.0.0.1:{self.between.server_address[1]}")
        self.assertTrue(done, said)
        self.assertEqual((Between.trouble, self.there()[0]), ([], ["192.0.2.2"]))

    def test_a_wrong_clock_is_corrected_for_signatures(self) -> None:
        done, said = self.point_at("site-b", 2, endpoint=f"http://127.0.0.1:{self.between.server_address[1]}", attempts=2, ahead=True)
        self.assertTrue(done, said)
        self.assertIn("Signature not yet current", said.splitlines()[0])

    def test_many_services_at_once_change_one_after_the_other(self) -> None:
        Between.pause_s = 0.9  # longer than the rate allows for a step, so that changes wait for each other
        self.addCleanup(setattr, Between, "pause_s", 0.0)
        Between.most_changes, names, before = 0, tuple(f"app{number}.example.org" for number in range(10)), time.monotonic()
        Between.asked = []
        done, said = self.point_at("site-b", 2, endpoint=f"http://127.0.0.1:{self.between.server_address[1]}", names=names)
        self.assertTrue(done, said)
        self.assertEqual(Between.most_changes, 1)
        self.assertGreater(time.monotonic() - before, (3 * len(names) - 11) * 0.25)  # 10 requests at once, then 4 a second
        turns = sorted([place for place, request in enumerate(Between.asked) if name in request] for name in names)
        changes = [own[-1] for own in turns[3:]]  # the first three begin together
        self.assertEqual(changes, sorted(changes))

    def test_more_steps_than_the_rate_allows_wait_in_line_and_do_not_starve_each_other(self) -> None:
        names = tuple(f"app{number}.example.org" for number in range(30))  # 90 requests need 20 s
        Between.asked = []
        said = self.begin("site-b", 2, names=names, endpoint=f"http://127.0.0.1:{self.between.server_address[1]}").communicate(timeout=120)[0]
        self.assertEqual(said.count("is 192.0.2.2 at Route 53"), len(names), said)
        places = [[place for place, request in enumerate(Between.asked) if name in request] for name in names]
        spans = sorted(own[-1] - own[0] for own in places)
        self.assertLessEqual(spans[-4], 9, spans)  # 6 when three steps take turns; in the first burst, one may be faster than the others

    def test_of_two_writers_at_once_the_newer_one_wins(self) -> None:
        refused = 0
        for epoch in range(2, 2 + 2 * ROUNDS, 2):
            writers = [self.begin("site-a", epoch), self.begin("site-b", epoch + 1)]
            said = [writer.communicate(timeout=30)[0] for writer in writers]
            refused += sum(writer.returncode != 0 for writer in writers)
            if writers[1].returncode != 0:  # it lost the swap: a coordinator's next attempt follows
                done, again = self.point_at("site-b", epoch + 1)
                self.assertTrue(done, (said, again))
            self.assertEqual(self.there(), (["192.0.2.2"], [f'"epoch={epoch + 1} service=app site=site-b"']), said)
        print(f"{ROUNDS} rounds, {refused} writers refused")
        self.assertGreater(refused, 0)

    def test_a_ttl_that_somebody_changed_is_set_again(self) -> None:
        self.assertTrue(self.point_at("site-b", 2)[0])
        record = {"Name": NAME, "Type": "A", "TTL": 3600, "ResourceRecords": [{"Value": "192.0.2.2"}]}
        self.sdk.change_resource_record_sets(HostedZoneId=self.zone, ChangeBatch={"Changes": [{"Action": "UPSERT", "ResourceRecordSet": record}]})
        self.assertNotIn("so already", self.point_at("site-b", 2)[1])
        self.assertIn("so already", self.point_at("site-b", 2)[1])


if __name__ == "__main__":
    inside()
    unittest.main(verbosity=2)
