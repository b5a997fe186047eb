"""One site's PostgreSQL: made as a primary or as a streaming standby of another site, started and ended by hand, never by itself."""
from __future__ import annotations

import contextlib
import os
import re
import shutil
import signal
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

import psycopg2

from lab.network import POSTGRES_PORT as PORT
from lab.processes import Child, LabError, Processes

BIN = Path(subprocess.run([os.environ.get("PG_CONFIG", "pg_config"), "--bindir"], stdout=subprocess.PIPE, text=True, check=True).stdout.strip())
USER = "postgres"
GUARD_CLOSED = "LG001"  # the SQLSTATE with which lease_guard refuses a commit

CONFIG = """\
# Written by the lab.
cluster_name = '{site}'
listen_addresses = '{address}'
port = {port}
unix_socket_directories = '{run_dir}'
max_connections = 60
shared_buffers = 32MB
max_wal_size = 256MB
wal_level = replica
max_wal_senders = 10
wal_keep_size = 256MB
wal_sender_timeout = 5s
wal_receiver_timeout = 5s
wal_receiver_status_interval = 1s
wal_retrieve_retry_interval = 100ms
tcp_user_timeout = 5s
hot_standby = on
recovery_init_sync_method = syncfs
log_line_prefix = '%m [%p] '
log_checkpoints = off
"""

TLS_CONFIG = """\
ssl = on
ssl_cert_file = '{certificates}/server.crt'
ssl_key_file = '{certificates}/server.key'
"""

GUARD_CONFIG = """\
shared_preload_libraries = '{library}'
lease_guard.socket = '{socket}'
"""

LOCAL_ACCESS = """\
local all all trust
local replication all trust
host all all 127.0.0.1/32 trust
host replication all 127.0.0.1/32 trust
"""

# The roles that exist before coord comes; coord brings its own (examples/setup.sql). The rewinder has the rights that pg_rewind needs at its source.
ROLES = """\
CREATE ROLE replicator LOGIN REPLICATION;
CREATE ROLE app LOGIN;
CREATE ROLE reader LOGIN;
CREATE ROLE rewinder LOGIN;
GRANT EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
    pg_read_binary_file(text, bigint, bigint, boolean) TO rewinder;
"""
SETUP = Path(__file__).resolve().parent.parent / "examples/setup.sql"
CONNECTIONS_BEFORE = 40  # max_connections at the first start; CONFIG adds 20 for coord
SEAL_TIME = 946684800  # mtime of the standby.signal that lease_guard gives a primary: fencing/lease_guard/seal.h

TABLES = """\
CREATE TABLE ledger (
    id bigint PRIMARY KEY,
    server text NOT NULL DEFAULT host(inet_server_addr()),
    written_at timestamptz NOT NULL DEFAULT clock_timestamp());
CREATE TABLE health (server text PRIMARY KEY, checked_at timestamptz NOT NULL);
GRANT SELECT, INSERT, UPDATE ON ledger, health TO app;
"""


def template_in(folder: Path) -> Path:
    """Where labs keep their packed primary. It gets another name when anything changes that a primary is made from."""
    return folder / f"primary.{max(source.stat().st_ctime_ns for source in (BIN / 'initdb', SETUP, Path(__file__)))}.tar"


@dataclass
class PostgresSite:
    processes: Processes
    site: str
    address: str
    directory: Path
    library: Path | None
    client_addresses: str
    certificates: Path | None = None  # made by `coordctl pki server`; with them coord probes over TLS
    namespace: int | None = None
    log_file: Path | None = None  # for one of many servers at a site
    child: Child | None = None

    @property
    def data_dir(self) -> Path:
        return self.directory / "pg"

    @property
    def run_dir(self) -> Path:
        return self.directory / "pg-run"

    @property
    def guard_socket(self) -> Path:
        return self.run_dir / "lease_guard.sock"

    @property
    def log(self) -> Path:
        return self.log_file or self.directory.parent / "log" / f"{self.site}.postgres.log"

    def conninfo(self, user: str, dbname: str, local: bool = False) -> str:
        host = str(self.run_dir) if local else self.address
        return f"host={host} port={PORT} user={user} dbname={dbname} sslmode=disable"

    def create_primary(self, wal_segment_mb: int = 16) -> None:
        """initdb, roles and tables; ends with a server that runs without the guard and, until it is started again, without fsync."""
        self._make_dirs()
        self.processes.run([str(BIN / "initdb"), "-D", str(self.data_dir), "-A", "trust", "-E", "UTF8", "--locale=C.UTF-8", "-k", "-N",
                            f"--wal-segsize={wal_segment_mb}"], user=USER)
        self._write_config()
        self._write_access()
        self.start_without_waiting("-F", "-c", f"max_connections={CONNECTIONS_BEFORE}")
        self.await_running()
        self.execute(ROLES, dbname="postgres")
        setup = shutil.copy(SETUP, self.directory)  # USER may not read the source tree
        self.processes.run([str(BIN / "psql"), "-Xq", "-d", self.conninfo(USER, "postgres", local=True), "-f", str(setup)], user=USER)
        self.execute("CREATE DATABASE app OWNER app", dbname="postgres")
        self.execute(TABLES)

    def create_standby_of(self, primary: "PostgresSite") -> None:
        self._make_dirs()
        self.processes.run([str(BIN / "pg_basebackup"), "-h", primary.address, "-p", str(PORT), "-U", "replicator", "-D",
                            str(self.data_dir), "-R", "-X", "stream", "--checkpoint=fast", "--no-sync"], user=USER, netns=self.namespace)
        self._write_config()

    def pack(self, template: Path) -> None:
        """Keeps this stopped primary as an archive for other labs. They share its system identifier."""
        own = template.with_suffix(f".{self.directory.parent.name}")
        last = re.search(r"REDO WAL file: *(\w+)", self.processes.run(["env", "LC_ALL=C", str(BIN / "pg_controldata"), str(self.data_dir)]))[1]
        self.processes.run([str(BIN / "pg_archivecleanup"), str(self.data_dir / "pg_wal"), last])  # each server would unpack them
        self.processes.run(["tar", "-cf", str(own), "-C", str(self.data_dir), "."])
        with contextlib.suppress(FileExistsError):  # the first one stays: another lab may have unpacked half of a pair from it
            os.link(own, template)
        own.unlink()

    def unpack(self, template: Path, primary: "PostgresSite") -> None:
        """Makes this server from an archive of `pack`: as `primary` itself, or as its standby."""
        self._make_dirs()
        self.processes.run(["tar", "-xf", str(template), "-C", str(self.data_dir)])
        self._write_config()
        self._write_access()
        if primary is not self:
            self._follow(primary)

    def rejoin(self, primary: "PostgresSite") -> str:
        """Makes this server a running standby of `primary`: rewound, or copied anew if the rewind fails. Returns which."""
        self.stop()
        primary.execute("CHECKPOINT", "postgres")
        source = f"host={primary.address} port={PORT} user=rewinder dbname=postgres"
        try:
            self.processes.run([str(BIN / "pg_rewind"), "-D", str(self.data_dir), f"--source-server={source}", "--no-sync"], user=USER,
                               netns=self.namespace)
            how = "rewound"
            self._follow(primary)
            self._write_config()
        except LabError:
            shutil.rmtree(self.data_dir)
            shutil.rmtree(self.run_dir)
            self.create_standby_of(primary)
            how = "copied"
        self.enable_guard()
        self.start()
        primary.await_streaming(self)
        return how

    def enable_guard(self) -> None:
        """The server starts with lease_guard preloaded from now on."""
        if self.library is not None:
            with open(self.data_dir / "lab.conf", "a", encoding="utf-8") as config:
                config.write(GUARD_CONFIG.format(library=self.library, socket=self.guard_socket))

    def start(self) -> None:
        self.start_without_waiting()
        self.await_running()

    def start_without_waiting(self, *options: str) -> None:
        self.child = self.processes.start(f"{self.site}.postgres", [str(BIN / "postgres"), "-D", str(self.data_dir), *options], self.log,
                                          site=self.site, user=USER, netns=self.namespace)

    def await_running(self, timeout_s: float = 30) -> None:
        deadline = time.monotonic() + timeout_s
        while True:
            try:
                self.execute("SELECT 1", dbname="postgres")
                return
            except psycopg2.OperationalError as error:
                if time.monotonic() > deadline or self.child is None or not self.child.alive():
                    tail = self.child.log_tail() if self.child else ""
                    raise LabError(f"PostgreSQL of {self.site} does not start: {error}\n{tail}\n(log: {self.log})") from error
            time.sleep(0.05)

    def stop(self) -> None:
        """A fast shutdown, as an administrator does it."""
        if self.child is not None:
            self.processes.end(self.child, signal.SIGINT, patience_s=20)
            self.child = None

    def alive(self) -> bool:
        return self.child is not None and self.child.alive()

    def starts_as_standby(self) -> bool:
        """True if the server would start as a standby. The standby.signal that seals a primary does not count."""
        signal_file = self.data_dir / "standby.signal"
        try:
            return signal_file.stat().st_mtime != SEAL_TIME
        except FileNotFoundError:
            return False

    def pids(self) -> list[int]:
        return self.processes.tree(self.child.pid) if self.child is not None and self.child.alive() else []

    def forget_dead(self) -> None:
        """After a kill: waits for the dead server's process and forgets it. Its lock files stay, and may name a pid that another process has by now."""
        if self.child is not None:
            self.child.popen.wait(10)
            self.processes.end(self.child)
            self.child = None

    def execute(self, sql: str, dbname: str = "app", user: str = USER) -> list[tuple]:
        """Runs sql through the site's own socket, in autocommit mode; returns the rows of the last statement, if it has any."""
        connection = psycopg2.connect(self.conninfo(user, dbname, local=True), connect_timeout=5)
        try:
            connection.autocommit = True
            with connection.cursor() as cursor:
                cursor.execute(sql)
                return cursor.fetchall() if cursor.description else []
        finally:
            connection.close()

    def start_load(self, scale: int = 1) -> Child:
        """`pgbench -c 8`, until it is ended or its server refuses a write. Makes its tables first, where there are none."""
        if not self.execute("SELECT to_regclass('pgbench_accounts') IS NOT NULL")[0][0]:
            self.processes.run([str(BIN / "pgbench"), "-i", "-q", "-s", str(scale), "-d", self.conninfo(USER, "app", local=True)], user=USER)
        return self.processes.start(f"{self.site}.pgbench", [str(BIN / "pgbench"), "-n", "-c", "8", "-T", "3600", "-d", self.conninfo(USER, "app", local=True)],
                                    self.log.with_name("pgbench.log"), user=USER)

    def in_recovery(self) -> bool:
        return bool(self.execute("SELECT pg_is_in_recovery()")[0][0])

    def await_streaming(self, standby: "PostgresSite", timeout_s: float = 30) -> None:
        """Waits until `standby` streams from this primary."""
        deadline = time.monotonic() + timeout_s
        sql = f"SELECT state FROM pg_stat_replication WHERE application_name = '{standby.site}'"
        while self.execute(sql, "postgres") != [("streaming",)]:
            if time.monotonic() > deadline:
                raise LabError(f"{standby.site} does not stream from {self.site}; see {standby.log}")
            time.sleep(0.05)

    def await_replayed(self, standby: "PostgresSite", timeout_s: float = 10) -> None:
        """Waits until the standby has replayed everything that this primary holds now."""
        position = self.execute("SELECT pg_current_wal_insert_lsn()", "postgres")[0][0]
        deadline = time.monotonic() + timeout_s
        while not standby.execute(f"SELECT pg_last_wal_replay_lsn() >= '{position}'", "postgres")[0][0]:
            if time.monotonic() > deadline:
                raise LabError(f"{standby.site} does not reach {position} within {timeout_s:g} s; see {standby.log}")
            time.sleep(0.005)

    def _follow(self, primary: "PostgresSite") -> None:
        with open(self.data_dir / "postgresql.auto.conf", "a", encoding="utf-8") as config:
            config.write(f"primary_conninfo = 'host={primary.address} port={PORT} user=replicator'\n")
        (self.data_dir / "standby.signal").touch()
        shutil.chown(self.data_dir / "standby.signal", USER, USER)

    def _make_dirs(self) -> None:
        for path in (self.data_dir, self.run_dir):
            path.mkdir(parents=True)
            path.chmod(0o700)
            shutil.chown(path, USER, USER)

    def _write_access(self) -> None:
        """Lets coord in as examples/pg_hba.conf does; the lab's own roles need no password."""
        hba, ident = self.data_dir / "pg_hba.conf", self.data_dir / "pg_ident.conf"
        own = "local all coord_local peer map=coord\n"
        if self.certificates is not None:
            own += f"hostnossl all coord {self.client_addresses} reject\n"
        clients = f"host all all {self.client_addresses} trust\nhost replication replicator {self.client_addresses} trust\n"
        hba.write_text(own + LOCAL_ACCESS + clients, encoding="utf-8")
        ident.write_text(f"coord {USER} coord_local\n", encoding="utf-8")

    def _write_config(self) -> None:
        main = self.data_dir / "postgresql.conf"
        if "lab.conf" not in main.read_text(encoding="utf-8"):
            with open(main, "a", encoding="utf-8") as config:
                config.write("include 'lab.conf'\n")
        own = self.data_dir / "lab.conf"
        text = CONFIG.format(site=self.site, address=self.address, port=PORT, run_dir=self.run_dir)
        if self.certificates is not None:
            text += TLS_CONFIG.format(certificates=self.certificates)
        own.write_text(text, encoding="utf-8")
        shutil.chown(own, USER, USER)
