"""What a scenario is: a name that is a sentence, a lab in a known state, and expectations that fail with numbers."""
from __future__ import annotations

import queue
import shutil
import time
from dataclasses import dataclass, field
from typing import Callable

import yaml

from lab.coord import CoordNode, CtlError
from lab.ledger import Count
from lab.nameserver import NameServer
from lab.network import SITES
from lab.observe import Events, Seen
from lab.postgres import GUARD_CLOSED, USER, psycopg2, template_in
from lab.processes import LabError
from lab.sites import DATABASES, NODES, Lab


class Failed(AssertionError):
    """An expectation that does not hold."""


class Breach(Failed):
    """The ledger of writes contradicts the claim of docs/safety.md."""


class Skipped(Exception):
    """This machine lacks what the scenario needs."""


@dataclass
class Scenario:
    name: str
    act: Callable[["Stage"], None]
    profile: str
    isolated: bool
    mode: str
    timing: dict[str, str]
    suite: str
    nodes: tuple[str, ...]
    first: tuple[str, ...]
    dns: Callable
    restarts: bool
    rejoins: bool
    databases: tuple[str, ...]


ALL: list[Scenario] = []


def scenario(*, profile: str = "metro", isolated: bool = False, mode: str = "auto", suite: str = "e2e",
             timing: dict[str, str] | None = None, nodes: tuple[str, ...] = NODES,
             first: tuple[str, ...] = (), dns: Callable = NameServer, restarts: bool = False,
             rejoins: bool = False, databases: tuple[str, ...] = DATABASES) -> Callable:
    """Registers a function as a scenario; its name, with spaces, is the sentence it proves."""
    def register(act: Callable[["Stage"], None]) -> Callable[["Stage"], None]:
        ALL.append(Scenario(act.__name__, act, profile, isolated, mode, dict(timing or {}), suite, nodes, first, dns, restarts, rejoins, databases))
        return act
    return register


@dataclass
class Stage:
    """A lab with a ready service and writers at work; what scenarios do and expect."""

    lab: Lab
    say: Callable[[str], None]
    events: "queue.Queue[Seen]" = field(default_factory=queue.Queue)
    two_primaries: bool = False  # the scenario has made a second one on purpose

    def open(self) -> None:
        lab = self.lab
        lab.start_databases(template=template_in(lab.build.absolute()))
        lab.start_coordinators()
        lab.await_ready(serving=False)
        lab.a.appctl("start")
        self.client = lab.http_writer(threads=2, pause_ms=60)  # the direct writers are the ones that would see a second primary
        self.direct = {site: lab.sql_writer(site, threads=1) for site in ("site-a", "site-b")}
        self.client.await_acks(10, lab.a.address)
        lab.await_ready()
        lab.await_leader_at(lambda leader: lab.node(leader).site not in lab.databases)

    def expect(self, holds: bool, what: str) -> None:
        if not holds:
            raise Failed(f"expected: {what}")
        self.say(f"  {what}")

    def expect_writes(self, holds: bool, what: str) -> None:
        """Like expect, for what the ledger says and for who may write. Such a failure gets no second try."""
        if not holds:
            raise Breach(f"expected: {what}")
        self.say(f"  {what}")

    def follow(self, site: str) -> None:
        """Collects the events of that site's node from now on."""
        Events(self.lab.processes, self.lab.node(site), self.events)

    def await_event(self, kind: str, since_us: int, timeout_s: float = 20, containing: str = "") -> Seen:
        deadline = time.monotonic() + timeout_s
        while True:
            try:
                seen = self.events.get(timeout=max(deadline - time.monotonic(), 0.01))
            except queue.Empty as error:
                raise Failed(f"expected within {timeout_s:g} s: an event `{kind}` {containing}") from error
            if seen.kind == kind and seen.at_us >= since_us and containing in seen.text:
                return seen

    def await_health(self, health: str, words: str) -> None:
        def look() -> str | None:
            service = self.lab.node("site-c").service()
            return service["summary"] if service["health"] == health and words in service["summary"] else None
        self.say(f"  {health}: {self.lab.until(look, 40, f'{health}: {words}')}")

    def moved(self, timeout_s: float = 30) -> None:
        """The client, by way of DNS and the application, is served at site-b, and the operation is done."""
        b = self.lab.b
        self.client.await_acks(20, b.address, timeout_s)
        node = self.lab.node("site-b")
        self.lab.until(lambda: node.read("incidents")["incidents"][0]["state"] == "done", timeout_s, "the operation done")
        service = node.service()
        self.expect(service["primary"] == "site-b" and service["lease"]["state"] == "live", "the service is at site-b under a live lease")

    def operations(self) -> list[dict]:
        """A node that has just started does not answer this yet."""
        return self.lab.until(lambda: self.lab.node("site-b").read("incidents"), 20, "the operations, from site-b")["incidents"]

    def nothing_moved(self) -> None:
        lab = self.lab
        counted = lab.count(old="site-b", new="site-a")
        self.expect_writes(counted.acknowledged > 0 and counted.lost == 0 and counted.at_old == 0,
                           f"{counted.acknowledged} writes acknowledged, {counted.lost} lost, {counted.at_old} by site-b")
        self.expect(lab.server("site-b").in_recovery(), "site-b is still a standby")
        self.expect(lab.dns.addresses() == [lab.a.address], "the authority still answers site-a")
        self.expect(not self.operations(), "no operation was started")
        self.expect(lab.node("site-b").service()["primary"] == "site-a", "the primary is site-a")
        lab.until(lambda: lab.try_write("site-a"), 20, "site-a still takes writes")

    def counts(self, lost: int | None = 0) -> Count:
        """Prints and checks the counts: split-brain must be 0, and lost must equal `lost` (None: asynchronous replication may lose writes under way)."""
        counted = self.lab.count()
        self.say(f"  acknowledged {counted.acknowledged} (site-a {counted.at_old}, site-b {counted.at_new}), lost {counted.lost}, "
                 f"split-brain {counted.split_brain}")
        if counted.split_brain != 0 or counted.lost_of_new != 0 or (lost is not None and counted.lost != lost):
            raise Breach(f"expected: 0 split-brain acknowledgements and {lost} lost writes, none of them site-b's own; counted {counted}")
        if counted.at_old == 0 or counted.at_new == 0:
            raise Failed("expected: both sites have acknowledged writes, each in its time")
        return counted

    def came_home(self, lost: int = 0, lossy: int | None = None) -> None:
        """Like `counts`, after a move to site-b and back to site-a. `lossy`: that move (0 or 1) was a failover, so what it has lost does not count."""
        lab = self.lab
        turns, rows = lab.turns(), lab.rows("site-a")
        servers = [turn[0].server for turn in turns]
        missing = [sum(ack.id not in rows for ack in turn) for turn in turns]
        self.expect_writes(servers == [lab.a.address, lab.b.address, lab.a.address], f"writes were acknowledged by {' then '.join(servers)}")
        self.expect_writes(sum(count for move, count in enumerate(missing) if move != lossy) == lost, f"acknowledged {[len(turn) for turn in turns]}, lost {missing}")

    def nothing_lost(self, primary: str) -> None:
        acks = self.lab.acks()
        rows = self.lab.rows(primary)
        self.expect_writes(len(acks) > 0 and all(ack.id in rows for ack in acks), f"{primary} holds all {len(acks)} acknowledged writes")

    def old_server_refuses(self, seconds: float = 3) -> None:
        """Clients at the old server try for a while: every attempt is refused."""
        before = len([ack for ack in self.direct["site-a"].acks()])
        writer = self.lab.sql_writer("site-a", threads=2)
        time.sleep(seconds)
        acknowledged, refused = len(writer.acks()), writer.stop()
        self.expect_writes(acknowledged == 0 and refused > 0, f"the old server refused {refused} writes and acknowledged {acknowledged}")
        self.expect_writes(len(self.direct["site-a"].acks()) == before, "nor has it acknowledged any to its own clients")
        self.guard_refuses()

    def guard_refuses(self) -> None:
        """A dead server refuses writes too, so this asks for lease_guard's own answer."""
        try:
            self.lab.server("site-a").execute("INSERT INTO ledger (id, server) VALUES (-1, 'by hand')")
        except psycopg2.Error as error:
            self.expect(error.pgcode == GUARD_CLOSED, f"lease_guard refuses a commit at site-a ({error.pgcode}: {str(error).splitlines()[0]})")
        else:
            raise Breach("expected: lease_guard refuses a commit at site-a")

    def ctl_refused(self, site: str, *arguments: str) -> str:
        """Runs coordctl, which must exit with 1; returns its whole output."""
        try:
            self.lab.node(site).ctl_text(*arguments)
        except CtlError as error:
            self.expect(error.code == 1, f"`coordctl {' '.join(arguments)}` is refused (code {error.code})")
            return f"{error}\n{error.answer}"
        raise Failed(f"expected: `coordctl {' '.join(arguments)}` is refused")

    def restart_with_secrets(self, node: CoordNode, secrets: dict[str, str]) -> None:
        config = yaml.safe_load(node.config_file.read_text(encoding="utf-8"))
        for name, value in secrets.items():
            file = node.directory / f"{name}.secret"
            file.write_text(value + "\n", encoding="utf-8")
            file.chmod(0o600)
            shutil.chown(file, USER)
            config.setdefault("secrets", []).append({"name": name, "from": f"file:{file}"})
        node.config_file.write_text(yaml.safe_dump(config), encoding="utf-8")
        node.kill()
        node.start()

    def restart_nodes(self, sites: tuple[str, ...] = SITES) -> None:
        for site in sites:
            self.lab.node(site).start()


__all__ = ["ALL", "Breach", "Failed", "LabError", "Scenario", "Stage", "scenario"]
