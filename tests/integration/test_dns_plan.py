"""`coordctl dns plan`: what it prints is typed with the official client at an emulator of Route 53, read back, and asked. Three real nodes without databases.
Environment: COORD_BUILD."""
import json
import subprocess

import test_coordd_support as support  # also puts lab on the import path
from emulators import environment
from lab.coord import CtlError
from lab.nameserver import SERVICE_NAME, ZONE
from lab.network import SITES
from lab.route53 import Copy, Route53, answer
from lab.sites import Lab

HOME = f"home.{SERVICE_NAME}"
READ = "import hcl2, json, sys; print(json.dumps(hcl2.load(sys.stdin)))"


class DnsPlan(support.LabTest):
    def setUp(self):
        super().setUp()
        self.lab = Lab(self.work, support.BUILD, source=support.SOURCE, profile=self.profile, dns=lambda *place: Route53(*place, environment() / "moto_server", HOME))
        self.make_nodes()
        for site in SITES:
            self.lab.node(site).start()
        self.lab.dns.start("127.10.1.1")
        self.node = self.lab.node("site-c")
        self.addresses = ",".join(f"{node.name}={node.checks}" for node in self.lab.nodes)

    def apply(self, step, sites="site-b, address: 127.10.2.1"):
        text = support.SERVICES.replace("site-b, address: 127.10.2.1", sites)
        (self.work / "services.yaml").write_text(f"{text}    takeover:\n      - {step}\n", encoding="utf-8")
        self.lab.until(lambda: self.node.ctl_text("apply", "-f", str(self.work / "services.yaml")), 15, "the services file applied")

    def plan(self):
        """The script's two halves: health checks and, a minute later, records."""
        checks, _, records = self.node.ctl_text("dns", "plan", "--address", self.addresses).partition("\nsleep 60")
        return checks, f"\ntrue{records}"

    def terraform(self):
        """What Terraform would make, with the API's names."""
        text = self.node.ctl_text("dns", "plan", "--format", "terraform", "--address", self.addresses)
        done = subprocess.run([environment() / "python", "-c", READ], input=text, capture_output=True, text=True, check=True)
        made = [(kind, name, settings) for one in json.loads(done.stdout.replace('\\"', ""))["resource"]
                for kind, named in one.items() for name, settings in named.items()]
        names = {f"${{aws_route53_record.{name}.name}}": settings["name"] for kind, name, settings in made if kind == "aws_route53_record"}
        asked = {f"${{values(time_sleep.{name}.triggers)}}": list(settings["triggers"].values()) for kind, name, settings in made if kind == "time_sleep"}
        copy = Copy()
        for kind, name, its in made:
            if kind == "time_sleep":
                continue
            if kind == "aws_route53_health_check":
                copy.checks[f"${{{kind}.{name}.id}}"] = {"HealthCheckConfig": {
                    "Type": its["type"], "IPAddress": its.get("ip_address"), "ResourcePath": its.get("resource_path"),
                    "HealthThreshold": its.get("child_health_threshold"), "ChildHealthChecks": asked.get(its.get("child_healthchecks"))}}
                continue
            one = {"Name": its["name"], "Type": its["type"], "ResourceRecords": [{"Value": value} for value in its.get("records", [])]}
            if "alias" in its:
                one["AliasTarget"] = {"DNSName": names[its["alias"][0]["name"]]}
            if "health_check_id" in its:
                one["HealthCheckId"] = its["health_check_id"]
            if "failover_routing_policy" in its:
                one["Failover"] = its["failover_routing_policy"][0]["type"]
            copy.records.append(one)
        return copy

    def answers(self, copy, *there):
        """What clients are told while these (site, node) say that the service is there."""
        nodes = {node.me.address: node.name for node in self.lab.nodes}

        def share(check):
            settings = copy.checks[check]["HealthCheckConfig"]
            return float((settings["ResourcePath"].removeprefix("/v1/dns/app/"), nodes[settings["IPAddress"]]) in there)
        return answer(copy, SERVICE_NAME, "A", share)

    def test_what_is_planned_follows_whoever_speaks(self):
        self.apply(self.lab.dns.step.replace(HOME, f"{HOME.replace('app', 'App')}, also: [ home.api.{ZONE} ]"))
        checks, records = self.plan()
        six = {"Name": SERVICE_NAME, "Type": "AAAA", "TTL": 1, "ResourceRecords": [{"Value": "2001:db8::1"}]}
        changes = json.dumps({"Changes": [{"Action": "CREATE", "ResourceRecordSet": six}]})
        self.lab.dns.run(f"aws route53 change-resource-record-sets --hosted-zone-id {self.lab.dns.zone} --change-batch '{changes}'")
        self.lab.dns.run(checks + records)
        made = self.lab.dns.look()
        self.assertEqual(made.named(SERVICE_NAME, "AAAA"), [])  # it would never follow
        for copy in (made, self.terraform()):
            for node in ("a1", "b1", "c1"):
                self.assertEqual(self.answers(copy, ("site-a", node)), ["127.10.1.1"])
                self.assertEqual(self.answers(copy, ("site-b", node)), ["127.10.2.1"])
            self.assertEqual(self.answers(copy), ["127.10.1.1"])
            self.assertEqual(answer(copy, f"api.{ZONE}", "A", lambda check: None), ["127.10.1.1"])
            self.assertEqual(answer(copy, HOME, "A", lambda check: None), ["127.10.1.1"])
        self.assertEqual(len({check["CallerReference"] for check in made.checks.values()}), 8)

        self.assertEqual(self.plan(), (checks, records))  # so Amazon finds each health check by its reference
        site_checks = {one["SetIdentifier"]: one["HealthCheckId"] for one in made.records if "HealthCheckId" in one}
        known = f"set -eu; site1={site_checks['site-a']}; site2={site_checks['site-b']}"
        self.assertIn(f"{HOME} is left as it is", self.lab.dns.run(known + records))
        self.assertEqual(self.lab.dns.look(), made)

        changes = json.dumps({"Changes": [{"Action": "CREATE", "ResourceRecordSet": {**six, "SetIdentifier": "site-a", "Failover": "PRIMARY"}}]})
        self.lab.dns.run(f"aws route53 change-resource-record-sets --hosted-zone-id {self.lab.dns.zone} --change-batch '{changes}'")
        self.lab.dns.run(known + records)
        self.assertEqual(self.lab.dns.look().named(SERVICE_NAME, "AAAA"), [])

        self.lab.dns.run(known + records.replace("site-a", "site-x"))  # as after the first site was replaced
        self.assertEqual(sorted(one["SetIdentifier"] for one in self.lab.dns.look().named(SERVICE_NAME, "A")), ["not site-x", "site-x"])

    def test_records_of_each_site_get_its_health_check(self):
        def record(address, **more):
            return {"Name": SERVICE_NAME, "Type": "A", "TTL": 1, "ResourceRecords": [{"Value": address}], **more}
        changes = {"Changes": [{"Action": "DELETE", "ResourceRecordSet": record("127.10.1.1")},
                               {"Action": "CREATE", "ResourceRecordSet": record("127.10.1.1", SetIdentifier="site-a", Weight=1)},
                               {"Action": "CREATE", "ResourceRecordSet": record("127.10.2.1", SetIdentifier="site-b", Weight=0)}]}
        self.lab.dns.run(f"aws route53 change-resource-record-sets --hosted-zone-id {self.lab.dns.zone} --change-batch '{json.dumps(changes)}'")
        self.apply(f"{{ step: dns, action: route53_sets, with: {{ zone: {self.lab.dns.zone}, name: {SERVICE_NAME} }} }}", sites="site-b")
        self.lab.dns.run("".join(self.plan()))
        made = self.lab.dns.look()
        for node in ("a1", "b1", "c1"):
            self.assertEqual(self.answers(made, ("site-a", node)), ["127.10.1.1"])
            self.assertEqual(self.answers(made, ("site-b", node)), ["127.10.2.1"])
        self.assertEqual(self.answers(made), ["127.10.1.1"])
        self.assertEqual({one["SetIdentifier"]: one["Weight"] for one in made.named(SERVICE_NAME, "A")}, {"site-a": "1", "site-b": "0"})
        text = self.node.ctl_text("dns", "plan", "--format", "terraform", "--address", self.addresses)
        self.assertIn(f'# Give {SERVICE_NAME}, set_identifier "site-b", this health check:\n#   health_check_id = aws_route53_health_check.coord_app_site-b.id', text)

    def test_what_cannot_be_planned_is_told_with_the_way_out(self):
        def refused(*arguments):
            with self.assertRaises(CtlError) as caught:
                self.node.ctl_text("dns", "plan", *arguments)
            return str(caught.exception)

        self.apply("{ step: page, action: http }".replace("http", "run, with: { program: start-app }"))
        self.assertIn("no service has a takeover step with `action: route53`", refused())
        self.apply(self.lab.dns.step)
        self.assertRegex(refused(), r"cannot reach node a1 at 127.10.1.1, a private address\s.*--address a1=HOST")
        self.apply(self.lab.dns.step.replace(HOME, SERVICE_NAME))
        self.assertRegex(refused("--address", self.addresses),
                         rf"changes {SERVICE_NAME} directly, the name that clients look up\s.*write {HOME}, apply the file")
        self.apply(self.lab.dns.step.replace(HOME, f'"*.{SERVICE_NAME}"'))
        self.assertIn(f"take *.{SERVICE_NAME} out of the step", refused("--address", self.addresses))
        self.apply(self.lab.dns.step, sites='site-b, address: "2001:db8::1"')
        self.assertIn("all IPv4 or all IPv6", refused("--address", self.addresses))


if __name__ == "__main__":
    environment()  # do this first: the test's own network cannot fetch packages
    support.main()
