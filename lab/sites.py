"""The lab: three sites or more, the name server outside them, and what can be done to a site.

site-a holds the primary and the running application, site-b the standby and the same application stopped, site-c the witness,
unless `Lab` is given other nodes and databases.
"""
from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import time
from dataclasses import dataclass, field
from itertools import groupby
from pathlib import Path
from typing import Callable

from lab import postgres
from lab.coord import CoordNode, Member, place_of
from lab.files import edit
from lab.ledger import Ack, Count, Writer, count
from lab.machine import switched_off_by
from lab.nameserver import SERVICE_NAME, ZONE, NameServer
from lab.network import APPLICATION_PORT, DNS_PORT, POSTGRES_PORT, LoopbackNetwork, NamespaceNetwork
from lab.postgres import PostgresSite
from lab.processes import FreezeGuard, LabError, Processes, as_user, ignore_signals, kill_at_once, send, stop_at_once

NODES = ("a1", "b1", "c1")
DATABASES = ("site-a", "site-b")
PYTHON = "/usr/bin/python3"
QUICK_S = 3  # longer than a failover on `metro` timing, whose stages pass quickly
PROGRAMS = ("coordinator/coordd", "coordinator/coord-supervise", "coordinator/coord-rejoin", "coordinator/coord-clone",
            "coordinator/coordctl", "fencing/lease_guard/lease_guard.so")
CRASH_SIGNALS = (signal.SIGABRT, signal.SIGSEGV, signal.SIGBUS, signal.SIGILL, signal.SIGFPE, signal.SIGTRAP)
EXIT_FATAL = 42  # coordd cannot go on, as with a broken disk or an entry that it cannot read
CRASH_LINE = re.compile(r"event=(assertion_failed|invariant_broken)|ERROR: \w+Sanitizer|: runtime error: ")
SERVER_CRASH_LINE = re.compile(rf"was terminated by signal ({'|'.join(str(number.value) for number in CRASH_SIGNALS)})\b")  # as by a fault of lease_guard


class Crash(LabError):
    """A coordd or a PostgreSQL has crashed. The other nodes make up for that, so nothing else may show it."""


@dataclass
class Site:
    name: str
    address: str
    directory: Path
    processes: Processes
    namespace: int | None = None
    postgres: PostgresSite | None = None
    nodes: list[CoordNode] = field(default_factory=list)
    frozen: list[int] = field(default_factory=list)
    guard: FreezeGuard | None = None

    def kill(self) -> int:
        """The whole site at once: application, PostgreSQL, coordd. Gives the moment in microseconds of the monotonic clock."""
        pids = stop_at_once(lambda: self.processes.of_site(self.name))
        moment = time.monotonic_ns() // 1000
        send(signal.SIGKILL, pids)
        self._forget()
        return moment

    def freeze(self) -> int:
        """Every process of the site stops where it is, and knows nothing of it."""
        moment = time.monotonic_ns() // 1000
        self.frozen = stop_at_once(lambda: self.processes.of_site(self.name))
        self.guard = FreezeGuard(self.frozen)
        return moment

    def resume(self) -> None:
        send(signal.SIGCONT, self.frozen)
        self.frozen = []
        if self.guard is not None:
            self.guard.release()
            self.guard = None

    def kill_postgres(self) -> int:
        """kill -9 of the database server alone."""
        assert self.postgres is not None
        pids = self.postgres.pids()
        moment = time.monotonic_ns() // 1000
        kill_at_once(pids)
        self.postgres.forget_dead()
        return moment

    def appctl(self, action: str) -> str:
        return self.processes.run([str(self.directory / "appctl"), action], user=postgres.USER, netns=self.namespace)

    def _forget(self) -> None:
        if self.postgres is not None:
            self.postgres.forget_dead()
        for node in self.nodes:
            node.kill()
        self.processes.reap()


class Lab:
    """`with Lab(...) as lab:` starts nothing yet; leaving the block ends everything, however it is left.

    `nodes` are named by site and number (c2 is the second at site-c); a site is wherever a node is, and one that is not among
    `databases` holds witnesses. `databases` begins with the primary's site. Only the nodes in `first` (default: all) are in the first
    cluster; the others are there to be started later. `dns` is what the name servers are (lab/route53.py has others).
    `restarts`: coordd starts a PostgreSQL that is gone. `rejoins`: coordd makes an old primary a standby.
    """

    def __init__(self, work: Path, build: Path | None, *, source: Path, profile: str = "metro", isolated: bool = False,
                 timing: dict[str, str] | None = None, mode: str = "auto", say: Callable[[str], None] = lambda text: None,
                 nodes: tuple[str, ...] = NODES, databases: tuple[str, ...] = DATABASES, first: tuple[str, ...] = (),
                 dns: Callable[..., NameServer] = NameServer, restarts: bool = False, rejoins: bool = False) -> None:
        self.work, self.build, self.source, self.profile, self.mode, self.say = work, build, source, profile, mode, say
        self.timing = dict(timing or {})
        self.tools = (build or source / "build/release").absolute() / "lab"
        self.processes = Processes()
        self.network: LoopbackNetwork | NamespaceNetwork
        hosts = [place_of(name) for name in nodes]
        if isolated:
            self.network = NamespaceNetwork(hosts, self.processes, self.tools / "lab_relay", work / "log/network.log")
        else:
            self.network = LoopbackNetwork(hosts)
        self.databases = databases
        self.members = [Member(number, name, self.network.address(*place_of(name)), place_of(name)[0] not in databases)
                        for number, name in enumerate(nodes, 1)]
        self.first = first or nodes
        self.restarts, self.rejoins = restarts, rejoins
        self.sites: dict[str, Site] = {}
        self.writers: list[Writer] = []
        self.dns = dns(self.processes, work / "dns", self.network.name_server, DNS_PORT, postgres.USER)

    def __enter__(self) -> "Lab":
        return self

    def __exit__(self, *_: object) -> None:
        ignore_signals()
        self.end()
        self.check_no_crash()

    @property
    def a(self) -> Site:
        return self.sites["site-a"]

    @property
    def b(self) -> Site:
        return self.sites["site-b"]

    @property
    def c(self) -> Site:
        return self.sites["site-c"]

    @property
    def library(self) -> Path:
        return self.work / "lib"

    def start_databases(self, template: Path | None = None) -> None:
        """Everything but the coordinators: the state in which a customer's pair is before coord comes to it.
        `template` is an archive that the first lab packs, and that spares the others initdb, setup.sql and pg_basebackup."""
        self._prepare()
        self.network.start()
        self._make_sites()
        primary, *standbys = (self.server(site) for site in self.databases)
        if template is not None and template.exists():
            for server in (primary, *standbys):
                server.unpack(template, primary)
        else:
            # Small WAL segments make the archive a third smaller, and promotions and rewinds cheaper. The quickstart and tests/bench/failover keep the default.
            self._create_databases(primary, standbys, wal_segment_mb=16 if template is None else 1)
            if template is not None and len(standbys) == 1:  # packing removes WAL that an earlier standby still needs
                primary.pack(template)
        for server in (primary, *standbys):
            server.enable_guard()
            server.start_without_waiting()  # a standby follows as soon as the primary has a lease
        for server in (primary, *standbys):
            server.await_running()
        self.say(f"{self.dns.what}, authoritative for {ZONE}, outside the sites")
        self.dns.start(primary.address)

    def _create_databases(self, primary: PostgresSite, standbys: list[PostgresSite], wal_segment_mb: int) -> None:
        self.say(f"PostgreSQL primary at {primary.site}")
        primary.create_primary(wal_segment_mb)
        for standby in standbys:
            self.say(f"streaming standby at {standby.site}")
            standby.create_standby_of(primary)
        primary.stop()

    def start_coordinators(self) -> None:
        """Bootstraps and starts the nodes of the first cluster, applies the services file and arms the service."""
        for name in self.first:
            self.node(name).bootstrap()
        for name in self.first:
            self.node(name).start()
        self.say(f"{len(self.first)} coordd, one cluster")
        self.await_leader()
        self.until(lambda: len(self.node("site-c").status()["cluster"]["nodes"]) == len(self.first), 15, "the cluster's first entry")
        self.services_file.write_text(self._services(), encoding="utf-8")
        self.node("site-c").ctl_text("apply", "-f", str(self.services_file))
        self.say("services file applied, service armed")
        self.until(lambda: self.node("site-c").service(), 5, "the service known to all nodes")
        self.node("site-c").ctl_text("arm", "app")

    @property
    def nodes(self) -> list[CoordNode]:
        return [node for site in self.sites.values() for node in site.nodes]

    def node(self, name: str) -> CoordNode:
        """The node of that name, or the first one at the site of that name."""
        return next(node for node in self.nodes if name in (node.name, node.site))

    def server(self, site: str) -> PostgresSite:
        server = self.sites[site].postgres
        assert server is not None
        return server

    @property
    def services_file(self) -> Path:
        return self.work / "services.yaml"

    def await_leader(self, timeout_s: float = 15) -> str:
        def look() -> str | None:
            leaders = {node.leader() for node in self.nodes if node.alive()}
            return leaders.pop() if len(leaders) == 1 else None
        return self.until(look, timeout_s, "a leader that all nodes know")

    def await_leader_at(self, wanted: Callable[[str], bool], timeout_s: float = 20) -> str:
        def look() -> str | None:
            leader = self.node("site-b").leader()
            return leader if leader is not None and wanted(leader) else None
        return self.until(look, timeout_s, "the leader where it is wanted")

    def await_ready(self, timeout_s: float = 30, serving: bool = True) -> None:
        """Waits until the service is at site-a, its lease live and its guard open. With `serving`, also until its application runs and a failover is possible."""
        def look() -> bool:
            service = self.node("site-c").service()
            return (service["primary"] == "site-a" and service["lease"]["state"] == "live"
                    and (service["health"] == "ok" or not serving))
        self.until(look, timeout_s, "the service at site-a with a live lease" + (" and health ok" if serving else ""))
        self.until(lambda: self.try_write("site-a"), timeout_s, "an open guard at site-a")

    def stream_from_slot(self, site: str) -> None:
        slot = site.replace("-", "_")
        self.server("site-a").execute(f"SELECT pg_create_physical_replication_slot('{slot}', true) WHERE '{slot}' NOT IN (SELECT slot_name FROM pg_replication_slots)")
        self.server(site).execute(f"ALTER SYSTEM SET primary_slot_name = '{slot}'")
        self.server(site).execute("SELECT pg_reload_conf()")

    def replicate(self, mode: str) -> None:
        """Sets `replication` as docs/replication.md says, and waits until it holds."""
        self.stream_from_slot("site-b")
        self.services_file.write_text(self._services() + f"    replication: {mode}\n", encoding="utf-8")
        self.node("site-c").ctl_text("apply", "-f", str(self.services_file))
        if mode != "async":
            self.await_in_sync("site-b")

    def apply_mode(self, mode: str) -> None:
        edit(self.services_file, f"mode: {self.mode}", f"mode: {mode}", 1)
        self.mode = mode
        self.node("site-c").ctl_text("apply", "-f", str(self.services_file))

    def await_in_sync(self, site: str) -> None:
        self.until(lambda: {"partner": site, "in_sync": True}.items() <= self.node("site-c").service()["replication"].items(), 60, f"{site} in sync")

    def try_write(self, site: str) -> bool:
        try:
            self.server(site).execute("INSERT INTO health VALUES ('lab', clock_timestamp()) ON CONFLICT (server) "
                                      "DO UPDATE SET checked_at = excluded.checked_at", user="app")
            return True
        except postgres.psycopg2.Error:
            return False

    def until(self, look: Callable[[], object], timeout_s: float, what: str):
        """Calls look() until it returns a true value, and returns that value. Asks less often the longer it waits: many looks start a process."""
        begun, last = time.monotonic(), ""
        while True:
            try:
                found = look()
                if found:
                    return found
            except (LabError, LookupError, TypeError) as error:
                last = f"; last: {error!r}"
            waited_s = time.monotonic() - begun
            if waited_s > timeout_s:
                raise LabError(f"not seen within {timeout_s:g} s: {what}{last} (logs: {self.work}/log)")
            time.sleep(0.05 if waited_s < QUICK_S else 0.2)

    def http_writer(self, **options) -> Writer:
        """A client of the application: resolves the service's name at the authority before each connection."""
        return self._writer("http", ["http", self.dns.address, str(self.dns.port), SERVICE_NAME, str(APPLICATION_PORT)], **options)

    def sql_writer(self, site: str, inside: bool = False, **options) -> Writer:
        """A client of one PostgreSQL server. With `inside` it runs in the site, so a cut does not separate it from the server.
        It logs in as an administrator, whom an old primary still lets in: only the refusal of commits stops it."""
        netns = self.sites[site].namespace if inside else None
        return self.conninfo_writer(f"sql-{site}", self.server(site).conninfo(postgres.USER, "app"), netns=netns, **options)

    def conninfo_writer(self, name: str, conninfo: str, **options) -> Writer:
        """A client that leaves a PostgreSQL server only when its connection ends."""
        return self._writer(name, ["sql", conninfo], **options)

    def _writer(self, name: str, kind: list[str], **options) -> Writer:
        number = len(self.writers) + 1
        writer = Writer(self.processes, name, kind, self.work / f"acks.{number}.{name}", self.work / "log" / f"writer.{name}.log",
                        number * 1_000_000_000, program=self.tools / "lab_writer", **options)
        self.writers.append(writer)
        return writer

    def freeze_between_writes(self, writer: Writer) -> int:
        """Freezes site-a while `writer` has no write under way. Its next write waits in the server's socket, and must be refused on waking.
        A commit that had already passed the guard would be answered on waking (docs/safety.md, "Limits"), and a client cannot tell that from a second primary."""
        writer.hold()
        try:
            return self.a.freeze()
        finally:
            writer.release()

    def with_nothing_under_way(self, act: Callable[[], int]) -> int:
        """Holds the writers, waits until the standby has every acknowledged write, acts, and lets them go on."""
        for writer in self.writers:
            writer.hold()
        self.server("site-a").await_replayed(self.server("site-b"))
        try:
            return act()
        finally:
            for writer in self.writers:
                writer.release()

    def acks(self) -> list[Ack]:
        """The acknowledgements of all writers, in the order of their times."""
        return sorted((ack for writer in self.writers for ack in writer.acks()), key=lambda ack: ack.acknowledged_us)

    def turns(self) -> list[list[Ack]]:
        """The acknowledgements, cut wherever another server takes over."""
        return [list(acks) for _, acks in groupby(self.acks(), key=lambda ack: ack.server)]

    def count(self, old: str = "site-a", new: str = "site-b") -> Count:
        """The writers' records against the rows of the new primary."""
        acks = self.acks()  # before the rows: in the other order, a write between the two reads would seem lost
        return count(acks, self.sites[old].address, self.sites[new].address, self.rows(new))

    def rows(self, site: str) -> set[int]:
        return {row[0] for row in self.server(site).execute("SELECT id FROM ledger")}

    def end(self) -> None:
        for site in self.sites.values():
            site.resume()
        self.processes.end_all()
        self.dns.close()

    def check_no_crash(self) -> None:
        """Raises Crash if any coordd or PostgreSQL of this lab has ended by a fault of its own, or has logged one."""
        lives = [child for child in self.processes.started if ".coordd." in child.name]
        found = [f"{child.name} ended by {signal.Signals(-code).name}" for child in lives if -(code := child.popen.poll() or 0) in CRASH_SIGNALS]
        found += [f"{child.name} ended with {EXIT_FATAL}: {child.log_tail(3)}" for child in lives if child.popen.poll() == EXIT_FATAL and not child.awaited]
        for log in sorted({child.log for child in lives}):
            if log.is_file():
                found += [f"{log}: {line}" for line in log.read_text(errors="replace").splitlines() if CRASH_LINE.search(line)]
        for log in sorted((self.work / "log").glob("*.postgres.log")):
            text = log.read_text(errors="replace")
            excused = signal.SIGABRT if "No space left on device" in text else 0  # PostgreSQL aborts when its WAL finds no room
            found += [f"{log}: {line}" for line in text.splitlines() if (ended := SERVER_CRASH_LINE.search(line)) and int(ended[1]) != excused]
        if found:
            raise Crash("something has crashed: " + "\n".join(found[:5]))

    def _prepare(self) -> None:
        if len(str(self.work)) > 60:
            raise LabError(f"the work directory's path is too long for sockets under it: {self.work}")
        for path in (self.work, self.work / "log", self.library, self.work / "bin"):
            path.mkdir(exist_ok=True)
            path.chmod(0o755)
        # Copies, so that the user postgres reads them wherever the source tree lies.
        shutil.copytree(self.source / "lab", self.library / "lab", dirs_exist_ok=True)
        if self.build is not None:
            for program in PROGRAMS:
                shutil.copy2(self.build / program, self.work / "bin")
        probe = subprocess.run([*as_user(postgres.USER), "ls", str(self.library / "lab")], capture_output=True, check=False)
        if probe.returncode != 0:
            raise LabError(f"the user {postgres.USER} cannot read below {self.work}: choose another work directory, such as one in /tmp")

    def _make_sites(self) -> None:
        authority = self.make_directory("pki") / "authority"
        if self.build is not None:
            self.processes.run([str(self.work / "bin/coordctl"), "pki", "init", str(authority), "--name", "lab"], user=postgres.USER)
        cluster = [member for member in self.members if member.name in self.first]
        for member in self.members:
            if member.site not in self.sites:
                self._make_site(member.site)
            site = self.sites[member.site]
            directory, log = site.directory, f"{site.name}.coordd.log"
            if site.nodes:
                directory, log = self.make_directory(f"{site.name}/{member.name}"), f"{site.name}.coordd.{member.name}.log"
            server = None if site.nodes else site.postgres
            known = cluster if member in cluster else [*cluster, member]
            site.nodes.append(CoordNode(self.processes, member, directory, self.work / "bin", self.work / "log" / log, known, self.profile,
                                        server, authority, site.namespace, self._allowed(site), self.restarts, self.rejoins))

    def _make_site(self, name: str) -> None:
        site = Site(name, self.network.address(name), self.make_directory(name), self.processes, self.network.namespace(name))
        if name in self.databases:
            library = self.work / "bin/lease_guard.so" if self.build is not None else None
            site.postgres = PostgresSite(self.processes, name, site.address, site.directory, library, self.network.client_addresses,
                                         self._server_certificate(site), site.namespace)
            self._write_application(site)
        self.sites[name] = site
        self.processes.homes[name] = site.directory.resolve()

    def _server_certificate(self, site: Site) -> Path | None:
        """Makes a certificate for the site's PostgreSQL; on loopback addresses coord needs none."""
        if self.build is None or not self.network.open:
            return None
        authority = self.work / "pki/authority"
        self.processes.run([str(self.work / "bin/coordctl"), "pki", "server", str(authority), f"db-{site.name}", "--address", site.address],
                           user=postgres.USER)
        return authority / f"db-{site.name}"

    def make_directory(self, name: str) -> Path:
        directory = self.work / name
        directory.mkdir()
        shutil.chown(directory, postgres.USER, postgres.USER)
        return directory

    def _write_application(self, site: Site) -> None:
        assert site.postgres is not None
        config = dict(site=site.name, listen=site.address, port=APPLICATION_PORT, database=site.postgres.conninfo("app", "app"),
                      pid_file=str(site.directory / "app.pid"), log=str(site.directory / "app.log"), library=str(self.library),
                      lab_pid=os.getpid())
        path = site.directory / "app.json"
        path.write_text(json.dumps(config, indent=2) + "\n", encoding="utf-8")
        script = site.directory / "appctl"
        script.write_text(f"#!/bin/sh\nexport PYTHONPATH={self.library} COORD_LAB_SITE={self.processes.marker}{site.name}\n"
                          f'exec {PYTHON} -S -m lab.appctl {path} "$@"\n', encoding="utf-8")
        script.chmod(0o755)

    def _allowed(self, site: Site) -> str:
        """The programs and secrets that a node's file lets the cluster use on its host."""
        if site.postgres is None:
            return ""
        off = switched_off_by(self.work / "machine")
        start = f'"{postgres.BIN}/pg_ctl", "start", "-w", "-D", "{site.postgres.data_dir}", "-l", "{site.directory}/restarts.log"'
        return (f'programs:\n  - {{ name: start-app, run: [ "{site.directory}/appctl", "start" ], show_output: true }}\n'
                f'  - {{ name: stop-app, run: [ "{site.directory}/appctl", "stop" ], show_output: true }}\n'
                f'  - {{ name: backup-time, run: [ /bin/cat, "{self.work}/backup-time" ] }}\n'
                f'  - {{ name: start-postgres, run: [ {start} ] }}\n'
                f'  - {{ name: off-site-a, {off} }}\n'
                f'secrets:\n  - {self.dns.allowed}\n')

    def _services(self) -> str:
        lines = ["services:", "  - name: app", f"    profile: {self.profile}", f"    mode: {self.mode}", f"    primary: {self.databases[0]}",
                 "    accept_vm_pause: true", "    max_lag: 64MiB", "    max_lag_seconds: 10"]
        if self.timing:
            lines.append("    timing: { " + ", ".join(f"{key}: {value}" for key, value in self.timing.items()) + " }")
        lines.append("    sites:")
        for name in self.databases:
            address = self.sites[name].address
            lines += [f"      - site: {name}",
                      f"        postgres: {{ host: {address}, port: {POSTGRES_PORT}, user: coord }}",
                      f'        health: "http://{address}:{APPLICATION_PORT}/health"',
                      f'        requests: "http://{address}:{APPLICATION_PORT}/requests"', f"        address: {address}"]
        lines += ["    takeover:",
                  f"      - {self.dns.step}",
                  "      - { step: app, action: run, with: { program: start-app } }",
                  "      - { step: health, action: http, after: [ dns, app ] }"]
        return "\n".join(lines) + "\n"
