"""Clients find the service by Route 53 alone: its API is away, and its health checkers ask the coordinators. ROUTE53_AWAY_S says for how long (default: 5)."""
from __future__ import annotations

import os
import time
from itertools import combinations

from lab.nameserver import SERVICE_NAME
from lab.route53 import Copy, Route53, answer
from tests.e2e.openapi import answers_as_documented
from tests.e2e.scenario import Stage, scenario
from tests.integration.emulators import environment

AWAY_S = float(os.environ.get("ROUTE53_AWAY_S", "5"))
HOME = f"home.{SERVICE_NAME}"
PAGE = "docs/route53-health.md"

Said = dict[tuple[str, str], bool]  # by the address of a node and the name of a site


def say(stage: Stage) -> Said:
    """For each node and site: does the node now tell health checkers that the site has the service?"""
    return {(node.me.address, site): node.check(f"/v1/dns/app/{site}")[0] == 200 for node in stage.lab.nodes for site in ("site-a", "site-b")}


def told(stage: Stage, copy: Copy, said: Said, reached: tuple[str, ...]) -> str:
    """The site that clients are sent to while the health checkers reach these nodes."""
    def share(check: str) -> float:
        settings = copy.checks[check]["HealthCheckConfig"]
        address = settings["IPAddress"]
        return float(address in reached and said[address, settings["ResourcePath"].rpartition("/")[2]])
    [address] = answer(copy, SERVICE_NAME, "A", share)
    return next(site.name for site in stage.lab.sites.values() if site.address == address)


def column(stage: Stage, copy: Copy, said: Said) -> list[str]:
    """Where clients are sent when the checkers reach any 3, 2, 1 or none of the coordinators."""
    everybody = sorted({address for address, _ in said})
    return ["/".join(sorted({told(stage, copy, said, some) for some in combinations(everybody, count)})) for count in (3, 2, 1, 0)]


def page(stage: Stage) -> list[list[str]]:
    """The columns of the table in PAGE, without their headings."""
    lines = (stage.lab.source / PAGE).read_text(encoding="utf-8").splitlines()
    first = next(at for at, line in enumerate(lines) if line.startswith("| 3 |"))
    rows = [[cell.strip(" *") for cell in line.strip("|").split("|")][1:] for line in lines[first : first + 4]]
    return [list(cells) for cells in zip(*rows)]


@scenario(dns=lambda *place: Route53(*place, environment() / "moto_server", HOME))
def traffic_moves_while_the_api_of_route_53_is_away(stage: Stage) -> None:
    lab, dns = stage.lab, stage.lab.dns
    plan = lab.node("site-c").ctl_text("dns", "plan", "--address", ",".join(f"{node.name}={node.checks}" for node in lab.nodes))
    dns.run(plan.replace("\nsleep 60", "\ntrue"))
    lab.until(lambda: dns.checkers.all_asked(), 60, "every health check asked by every checker")
    before, old = say(stage), dns.look()
    stage.expect(dns.addresses() == [lab.a.address], "with health checks in place the name still leads to site-a")

    dns.away()
    killed_us = lab.with_nothing_under_way(lab.a.kill)
    stage.client.await_acks(20, lab.b.address, 60)
    first = next(ack for ack in stage.client.acks() if ack.server == lab.b.address)
    stage.say(f"  clients were served at site-b {(first.acknowledged_us - killed_us) / 1e6:.1f} s after the kill, by the health checks alone")
    until = time.monotonic() + AWAY_S
    while time.monotonic() < until:
        if dns.addresses() != [lab.b.address]:
            stage.expect(False, "clients are sent to site-b all the time")
        time.sleep(0.5)
    operation = stage.operations()[0]
    stage.expect(operation["state"] != "done", f"after {AWAY_S:g} s more the API is still away, and the step dns is tried again and again")
    lab.node("site-a").start()
    lab.await_leader(30)
    lab.until(lambda: all(node.check("/v1/dns/app/site-b")[0] == 200 for node in lab.nodes), 60, "all coordinators know the new site")
    after = say(stage)

    dns.back()
    stage.moved(60)
    new = dns.look()
    stage.expect(answer(new, HOME, "A", lambda check: 0.0) == [lab.b.address], "the API has the move now")
    stage.counts(lost=0)
    found = [column(stage, old, before), column(stage, old, before), column(stage, new, after), column(stage, old, after)]
    stage.expect(found == page(stage), f"{PAGE} tells what happens: {found}")

    answers_as_documented(stage, "site-b")
    for site in ("site-a", "site-c"):
        lab.node(site).kill()
    lab.until(lambda: lab.node("site-b").check("/v1/dns/app/site-b")[1].startswith("not known: "), 60, "a coordinator alone says that it does not know")


@scenario(dns=lambda *place: Route53(*place, environment() / "ministack"))
def a_wrong_zone_is_told_before_the_disaster_and_a_change_is_followed_until_it_is_in_sync(stage: Stage) -> None:
    lab, b = stage.lab, stage.lab.node("site-b")
    right = lab.services_file.read_text(encoding="utf-8")
    lab.services_file.write_text(right.replace(lab.dns.zone, "Z0WRONG"), encoding="utf-8")
    b.ctl_text("apply", "-f", str(lab.services_file))
    lab.until(lambda: "check of step dns: Route 53 answers 404, NoSuchHostedZone" in b.ctl_text("status"), 60, "the standby's node warns")
    lab.services_file.write_text(right, encoding="utf-8")
    b.ctl_text("apply", "-f", str(lab.services_file))
    lab.until(lambda: "check of step" not in b.ctl_text("status"), 60, "the end of the warning")
    stage.nothing_moved()
    b.ctl_text("takeover", "app", timeout_s=60)
    lab.node("site-a").await_log("event=route53_in_sync service=app step=dns change=", timeout_s=60)
