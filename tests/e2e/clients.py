"""Applications with a list of servers, behind a pooler or behind a load balancer: after a move they write at the new site without anybody's help.

None of them leaves a server because a write was refused there: their connections have to end. docs/clients.md recommends these settings.
"""
from __future__ import annotations

import contextlib
import shutil
import time

import psycopg2

from lab.files import edit
from lab.ledger import Writer
from lab.network import API_PORT, POSTGRES_PORT
from lab.postgres import USER
from lab.sites import Lab
from tests.e2e.scenario import Stage, scenario

POOLER_PORT, BALANCER_PORT = 16432, 15433

POOLER = """\
[databases]
app = host={a},{b} port={port} user=app connect_query='set local role none; select pg_terminate_backend(pg_backend_pid()) where current_setting(''in_hot_standby'') = ''on'''
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {pooler}
unix_socket_dir =
auth_type = any
pool_mode = transaction
server_login_retry = 0.2
server_check_delay = 0
server_check_query = set local role none; select pg_terminate_backend(pg_backend_pid()) where current_setting('in_hot_standby') = 'on'
"""

BALANCER = """\
defaults
  mode tcp
  timeout connect 1s
  timeout check 3s
  option redispatch 1
  timeout client 1h
  timeout server 1h
  default-server inter 500ms fastinter 200ms fall 15 rise 1 on-marked-down shutdown-sessions check check-ssl ca-file {authority} verify required
listen postgres
  bind 127.0.0.1:{balancer}
  option httpchk
  http-check send meth GET uri-lf /v1/services/app/sites/%[srv_name]/primary
  http-check expect status 200
  server site-a {a}:{port} addr {a} port {api}
  server site-b {b}:{port} addr {b} port {api}
"""


def now_us() -> int:
    return time.monotonic_ns() // 1000


def start_program(lab: Lab, name: str, argv: list[str], text: str) -> None:
    path = lab.work / f"{name}.conf"
    path.write_text(text.format(a=lab.a.address, b=lab.b.address, port=POSTGRES_PORT, api=API_PORT, pooler=POOLER_PORT, balancer=BALANCER_PORT,
                                authority=lab.work / "authority.crt"), encoding="utf-8")
    lab.processes.start(name, [*argv, str(path)], lab.work / "log" / f"{name}.log", user=USER)


class Clients:
    """Two clients of each kind: one writes all the time, the other holds an idle session."""

    def __init__(self, stage: Stage) -> None:
        self.stage, lab = stage, stage.lab
        shutil.copy(lab.node("site-a").certificates / "authority.crt", lab.work)
        start_program(lab, "pgbouncer", ["pgbouncer"], POOLER)
        start_program(lab, "haproxy", ["haproxy", "-db", "-f"], BALANCER)
        servers = f"host={lab.a.address},{lab.b.address} port={POSTGRES_PORT}"
        self.conninfos = {kind: f"{where} user=app dbname=app connect_timeout=2" for kind, where in {
            "libpq read-write": f"{servers} target_session_attrs=read-write", "libpq primary": f"{servers} target_session_attrs=primary",
            "PgBouncer": f"host=127.0.0.1 port={POOLER_PORT}", "HAProxy": f"host=127.0.0.1 port={BALANCER_PORT}"}.items()}
        self.idle: dict = {}
        self.writers: dict[str, Writer] = {}
        self.started_us: dict[str, int] = {}
        self.start_writers()
        for writer in self.writers.values():
            writer.await_acks(20, lab.a.address)
        self.expect_idle_at(lab.a.address)

    def start_writers(self) -> None:
        for kind, conninfo in self.conninfos.items():
            self.writers[kind] = self.stage.lab.conninfo_writer(kind.replace(" ", "-"), conninfo, threads=2)
            self.started_us[kind] = now_us()

    def write_of_idle(self, kind: str) -> str | None:
        """Writes through the idle client; returns the server's address, or None on failure. Like a connection pool, it reconnects only when the session has ended."""
        try:
            if kind not in self.idle or self.idle[kind].closed:
                self.idle[kind] = psycopg2.connect(self.conninfos[kind])
                self.idle[kind].autocommit = True
            with self.idle[kind].cursor() as cursor:
                cursor.execute("INSERT INTO health VALUES ('idle', clock_timestamp()) ON CONFLICT (server) "
                               "DO UPDATE SET checked_at = excluded.checked_at RETURNING host(inet_server_addr())")
                return cursor.fetchall()[0][0]
        except psycopg2.Error:
            return None

    def expect_no_standby_in_the_pool(self) -> None:
        """Each open transaction makes PgBouncer connect anew, to the next host of its list."""
        with contextlib.ExitStack() as stack:
            cursors = [stack.enter_context(contextlib.closing(psycopg2.connect(self.conninfos["PgBouncer"]))).cursor() for _ in range(8)]
            for cursor in cursors:
                cursor.execute("SELECT pg_is_in_recovery()")
            self.stage.expect(not any(cursor.fetchone()[0] for cursor in cursors), "no new connection of PgBouncer leads to the standby")

    def expect_idle_at(self, address: str) -> None:
        for kind in self.conninfos:
            self.stage.lab.until(lambda k=kind: self.write_of_idle(k) == address, 20, f"a write at {address} by the idle session of {kind}")
        self.stage.say(f"  the sessions that were idle write at {address}")

    def expect_at_new_site(self, since_us: int, what: str) -> None:
        new = self.stage.lab.b.address
        for kind, writer in self.writers.items():
            writer.await_acks(100, new)
            first = next(ack.acknowledged_us for ack in writer.acks() if ack.server == new)
            self.stage.direct["site-b"].await_acks(1, new)
            could_us = max(self.stage.direct["site-b"].acks()[0].acknowledged_us, self.started_us[kind])
            self.stage.say(f"  {kind}: the first write at site-b {(first - since_us) / 1e6:.2f} s after {what}, "
                           f"{max(first - could_us, 0) / 1e6:.2f} s after both it and the new primary were there")
        self.expect_idle_at(new)


@scenario()
def clients_of_each_kind_follow_a_planned_move(stage: Stage) -> None:
    clients = Clients(stage)
    clients.expect_no_standby_in_the_pool()
    ordered_us = now_us()
    stage.lab.node("site-c").ctl_text("promote", "site-b", "-s", "app", timeout_s=60)
    clients.expect_at_new_site(ordered_us, "the order to move")
    stage.moved()
    stage.counts(lost=0)


@scenario()
def clients_of_each_kind_follow_a_failover_and_stay_when_the_old_server_is_back(stage: Stage) -> None:
    lab = stage.lab
    clients = Clients(stage)
    clients.expect_at_new_site(lab.with_nothing_under_way(lab.a.kill), "the loss of site-a")
    stage.moved()
    lab.server("site-a").start()
    lab.node("site-a").start()
    lab.node("site-a").await_log("event=old_primary_closed", timeout_s=30)
    stage.expect(not lab.server("site-a").in_recovery(), "the old server is back, and no standby")
    started_us = now_us()
    clients.start_writers()
    clients.expect_at_new_site(started_us, "the start of new clients")
    stage.counts(lost=0)


@scenario()
def a_pooler_is_refused_as_the_address_of_a_server(stage: Stage) -> None:
    """It would drop the probes' settings, and its own faults would look like the server's."""
    lab = stage.lab
    start_program(lab, "pgbouncer", ["pgbouncer"], "[databases]\ncoord = host={a} port={port} user=coord\n[pgbouncer]\nlisten_addr = {a}\nlisten_port = {pooler}\n"
                                                   "unix_socket_dir =\nauth_type = any\nignore_startup_parameters = options\n")
    lab.until(lambda: "process up" in (lab.work / "log/pgbouncer.log").read_text(encoding="utf-8"), 20, "PgBouncer listens")
    edit(lab.services_file, f"port: {POSTGRES_PORT}", f"port: {POOLER_PORT}", 1)
    stage.expect("a pooler answers there" in stage.ctl_refused("site-c", "apply", "-f", str(lab.services_file)), "apply says what is wrong")
