"""Types what examples/README.md and docs/rejoin.md say, word by word, on hosts with Debian's own PostgreSQL: `/usr/bin/python3 -m tests.pages --build build/release`.

A pair made by pg_createcluster gets coord, moves, gets its old primary back as a standby, and moves home. What a reader has to fill in stands in `Reader`. systemd does
not run on these hosts: tests/pages/systemctl stands in for it.
"""
from __future__ import annotations

import argparse
import ctypes
import json
import re
import shutil
import sys
import tempfile
import time
from pathlib import Path
from typing import Callable

from lab.processes import CLONE_NEWNET, LabError, Processes, leave_on_signals
from lab.sites import CRASH_LINE
from tests import side_by_side
from tests.pages.hosts import Host, Hosts
from tests.pages.page import Block, sections
from tests.pages.pair import LIBRARY, NAME_SERVER, PASSWORD, PRIMARY, STANDBY, VERSION

SOURCE = Path(__file__).resolve().parent.parent.parent
PATIENCE_S = 120  # an upper limit, not the expected time
ADOPT, REJOIN = "examples/README.md", "docs/rejoin.md"
CLIENT = "host=10.1.0.5,10.2.0.5 target_session_attrs=read-write connect_timeout=2 user=app dbname=postgres"
ADDRESSES = {"a1": "10.1.0.5", "b1": "10.2.0.5", "c1": "10.3.0.5", "other": "10.3.0.53"}


class WritesLost(LabError):
    """It gets no second chance."""


class Reader:
    """Knows which host the words of a page mean, and puts in what the page leaves to its reader."""

    def __init__(self, hosts: dict[str, Host]) -> None:
        self.hosts = hosts
        self.primary, self.standby = "a1", "b1"
        self.pages = {page: sections(SOURCE / page) for page in (ADOPT, REJOIN)}
        self.unread = {(page, heading) for page, headings in self.pages.items() for heading in headings}

    def read(self, page: str, heading: str) -> str:
        """Types all blocks below one heading; gives what they print."""
        print(f"- {page}: {heading}", flush=True)
        self.unread.discard((page, heading))
        return "".join(self.hosts[name].run(self._own(page, name, block.commands))
                       for block in self.pages[page][heading] for name in self._places(block))

    def _places(self, block: Block) -> list[str]:
        both = [self.standby, self.primary]
        return {"the machine that keeps the authority's key": ["other"], "the name server": ["other"], "the witness": ["c1"],
                "all three hosts": ["a1", "b1", "c1"], "both databases": both, "both databases, the standby first": both,
                "the primary": [self.primary], "the new primary": [self.primary], "the standby": [self.standby],
                "the old primary": [self.standby]}[block.where.removeprefix("on ")]

    def _own(self, page: str, name: str, commands: str) -> str:
        """Adapts the commands to this host. Both pages are written for site-a: ADOPT for its host, REJOIN for its server as the old primary."""
        if page == REJOIN and self.standby == "b1":
            other = {"a": "b", "b": "a", "1": "2", "2": "1"}
            commands = re.sub(r"(?<=site[-_])[ab]|(?<=10\.)[12](?=\.0\.5)", lambda found: other[found[0]], commands)
        if page == ADOPT and name in ("b1", "c1"):
            commands = re.sub(r"\ba1\b", name, commands)
        if name == "c1":
            commands = commands.replace("account=postgres", "account=coord")
        return fill(commands)


def fill(text: str) -> str:
    """What the page tells its reader to change first."""
    text = text.replace("change me", PASSWORD).replace("ITS PASSWORD", PASSWORD).replace("= 'lease_guard'", f"= '{LIBRARY}, lease_guard'")
    return text.replace("postgresql/15", f"postgresql/{VERSION}").replace("postgresql@15", f"postgresql@{VERSION}")


def until(look: Callable[[], object], what: str) -> None:
    deadline, last = time.monotonic() + PATIENCE_S, ""
    while True:
        try:
            if look():
                return
        except LabError as error:
            last = f"\n{error}"
        if time.monotonic() > deadline:
            raise LabError(f"not within {PATIENCE_S} s: {what}{last}")
        time.sleep(0.2)


class Story:
    def __init__(self, hosts: dict[str, Host]) -> None:
        self.hosts, self.reader, self.written = hosts, Reader(hosts), 0

    def status(self) -> dict:
        return json.loads(self.hosts["c1"].run("coordctl status --json"))

    def ready(self, standby: str) -> bool:
        """What a person looks for in `coordctl status`."""
        service = self.status()["services"][0]
        return any(site["site"] == f"site-{standby[0]}" and site["ready"] for site in service["sites"])

    def write(self) -> None:
        """As docs/clients.md tells an application to connect."""
        self.written += 1
        sql = f"INSERT INTO ledger VALUES ({self.written}) ON CONFLICT DO NOTHING"
        until(lambda: self.hosts["c1"].run(f"psql -Xqc '{sql}' '{CLIENT}'") == "", "a write by an application that knows both servers")

    def moved(self, said: str, primary: str, standby: str) -> None:
        self.reader.primary, self.reader.standby = primary, standby
        if "would take no writes after its next start" in said:
            raise LabError(f"the old primary's node did not find its settings:\n{said}")
        if self.status()["services"][0]["primary"] != f"site-{primary[0]}":
            raise LabError(f"the service is not at {primary}")
        self.write()

    def adopt(self) -> None:
        read = self.reader.read
        read(ADOPT, "1. Keys")
        for name in ("a1", "b1", "c1"):
            for source in (f"pki/{name}", f"pki/db-{name}", "tsig.key"):
                self.carry(source, name)
        self.hosts["other"].run(NAME_SERVER)
        read(ADOPT, "2. The roles")
        read(ADOPT, "3. The nodes' files")
        self.begin()

    def begin(self) -> None:
        read = self.reader.read
        read(ADOPT, "4. The nodes")
        until(lambda: self.status()["cluster"]["nodes"], "a leader")
        read(ADOPT, "5. The service")
        self.write()
        read(ADOPT, "6. The guard")
        until(lambda: self.ready("b1"), "site-b ready")
        self.write()
        self.moved(read(ADOPT, "7. In earnest"), "b1", "a1")
        self.crash("b1")

    def crash(self, primary: str) -> None:
        """Kills the primary's postmaster while no other server could take over yet."""
        self.hosts[primary].run(f"kill -9 $(head -1 /var/lib/postgresql/{VERSION}/main/postmaster.pid)")
        self.write()

    def rejoin(self, how: str) -> None:
        self.reader.read(REJOIN, "1. Prepare the new primary")
        self.reader.read(REJOIN, how)
        until(lambda: self.ready(self.reader.standby), "a ready standby")

    def remove(self) -> None:
        """The standby checks its primary's certificate, as it does when it has rejoined by itself. It must go on streaming without coord."""
        standby = self.hosts[self.reader.standby]
        standby.run("sed -i 's|sslmode=prefer|sslmode=verify-full sslrootcert=/etc/coord/tls/authority.crt|' "
                    f"/var/lib/postgresql/{VERSION}/main/postgresql.auto.conf")
        self.reader.read(ADOPT, "Remove coord")
        standby.run("systemctl restart postgresql")
        if standby.run("cd /; runuser -u postgres -- psql -XAtqc 'SHOW shared_preload_libraries'").strip() != LIBRARY:
            raise LabError(f"the standby does not load {LIBRARY} alone, as it did before coord came")
        self.write()
        until(lambda: int(standby.run("cd /; runuser -u postgres -- psql -XAtqc 'SELECT count(*) FROM ledger'")) == self.written, "the last write at the standby")

    def carry(self, name: str, to: str) -> None:
        source, target = self.hosts["other"].path(f"/srv/coord/{name}"), self.hosts[to].path(f"/srv/coord/{Path(name).name}")
        if source.is_dir():
            shutil.copytree(source, target)
        elif source.exists():
            shutil.copy(source, target)

    def play(self) -> None:
        self.hosts["a1"].run(PRIMARY)
        self.hosts["b1"].run(STANDBY)
        self.hosts["c1"].run(f"install -m 0600 /dev/null ~/.pgpass; echo '*:*:*:*:{PASSWORD}' > ~/.pgpass")
        self.adopt()
        read = self.reader.read
        until(lambda: self.ready(self.reader.standby), "the old primary a ready standby, by itself")
        for name in ("a1", "b1"):  # the rest of the page is for node files without `rejoin`
            self.hosts[name].run("sed -i '/^ *rejoin:/d' /etc/coord/node.yaml; systemctl disable --now coordd; systemctl enable --now coordd")
        for name in ("a1", "b1"):  # a node answers once the log has recorded its start
            until(lambda name=name: self.hosts[name].run("coordctl status"), f"{name} again")
        log = self.hosts[self.reader.standby].path("/var/log/coordd.log")  # for a moment the status still has the opinion of the node's last life
        until(lambda: "ready=yes" in log.read_text(encoding="utf-8").rpartition("event=started")[2], "the standby's node calls it ready anew")
        until(lambda: self.ready(self.reader.standby), "a ready standby after that")
        self.moved(read(REJOIN, "Going home"), "a1", "b1")
        self.rejoin("2. Rewind the old one")
        read(ADOPT, "Begin anew, or remove coord")
        read(ADOPT, "Begin anew")
        self.hosts["a1"].run("sed -i 's/mode: auto/mode: shadow/' services.yaml")
        self.begin()
        self.rejoin("Or copy it anew")
        read(ADOPT, "Begin anew, or remove coord")
        self.remove()
        rows = self.hosts["c1"].run(f"psql -XAtqc 'SELECT count(*) FROM ledger' '{CLIENT}'")
        if int(rows) < self.written:
            raise WritesLost(f"{rows.strip()} of {self.written} writes are there")
        if int(rows) != self.written or self.reader.unread:
            raise LabError(f"{rows.strip()} of {self.written} writes are there; not typed: {self.reader.unread}")


def hosts_of(processes: Processes, work: Path, build: Path) -> dict[str, Host]:
    files, installed = work / "files", work / "installed"
    processes.run(["env", f"DESTDIR={installed}", "cmake", "--install", str(build), "--prefix", "/usr"])
    files.mkdir()
    for example in filter(Path.is_file, (SOURCE / "examples").iterdir()):
        (files / example.name).write_text(fill(example.read_text(encoding="utf-8")), encoding="utf-8")
    hosts = Hosts(processes, work, installed, files)
    return {name: hosts.make(name, address) for name, address in ADDRESSES.items()}


def has_crashed(work: Path) -> bool:
    """Prints the lines in which a coordd says so."""
    logs = sorted(work.glob("*/coordd.log"))
    found = [f"  FAILED: {log}: {line}\n" for log in logs for line in log.read_text(errors="replace").splitlines() if CRASH_LINE.search(line)]
    print(*found[:5], sep="", end="", flush=True)
    return bool(found)


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests.pages", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=SOURCE / "build/release")
    options = parser.parse_args()
    leave_on_signals()
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "unshare")
    work, processes, started = Path(tempfile.mkdtemp(prefix="coord-pages-", dir="/tmp")), Processes(), time.monotonic()
    try:
        Story(hosts_of(processes, work, options.build.resolve())).play()
    except LabError as error:
        print(f"  FAILED after {time.monotonic() - started:.1f} s: {error}\n  (logs of the hosts: {work})", flush=True)
        return side_by_side.BREACH if has_crashed(work) or isinstance(error, WritesLost) else 1
    finally:
        processes.end_all()
    if has_crashed(work):
        return side_by_side.BREACH
    shutil.rmtree(work)
    print(f"  ok {time.monotonic() - started:.1f} s", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
