"""What clients and administrators do to a database that lives: they neither move its service nor keep it from moving."""
from __future__ import annotations

import contextlib
import os
import re
import signal
import threading
import time

import psycopg2
import psycopg2.errors

from lab.postgres import CONNECTIONS_BEFORE, USER, PostgresSite
from tests.e2e.rejoins import await_whole
from tests.e2e.scenario import Stage, scenario

PATIENCE_S = 5  # a dead primary would be replaced by then


def take_connections(server: PostgresSite) -> list:
    """Opens as many connections as an ordinary user can get."""
    taken = []
    while True:
        try:
            taken.append(psycopg2.connect(server.conninfo("reader", "app")))
        except psycopg2.OperationalError:
            return taken


@scenario()
def a_standby_full_of_readers_is_promoted(stage: Stage) -> None:
    lab = stage.lab
    readers = take_connections(lab.server("site-b"))
    stage.expect(len(readers) == CONNECTIONS_BEFORE, f"readers hold {len(readers)} connections at site-b, and get no more")
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved()
    for reader in readers:
        reader.close()
    stage.counts(lost=0)


@scenario(timing={"local_grace": "1s"})
def a_primary_without_transaction_ids_is_not_replaced_by_a_standby_without_any(stage: Stage) -> None:
    """A trigger gives PostgreSQL's answer: the real stop takes two billion transactions."""
    server = stage.lab.server("site-a")
    server.execute("CREATE FUNCTION coord.stop() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE program_limit_exceeded; END';"
                   "CREATE TRIGGER stop BEFORE INSERT ON coord.canary EXECUTE FUNCTION coord.stop()", "coord")
    stage.await_health("critical", "refuses all writes")
    stage.expect("program_limit_exceeded" in stage.lab.node("site-c").service()["summary"], "status gives PostgreSQL's reason")
    stage.lab.node("site-c").ctl_text("pause", "app")
    server.stop()  # as for the VACUUM that PostgreSQL asks for
    stage.await_health("critical", "primary site-a is")
    server.start()
    stage.lab.until(lambda: stage.lab.try_write("site-a"), 20, "the server open again")
    time.sleep(2)
    stage.lab.node("site-c").ctl_text("resume", "app")
    time.sleep(PATIENCE_S)
    server.execute("DROP FUNCTION coord.stop CASCADE", "coord")
    stage.nothing_moved()


@scenario()
def a_primary_full_of_readers_is_not_replaced(stage: Stage) -> None:
    server = stage.lab.server("site-a")
    server.execute("ALTER ROLE reader CONNECTION LIMIT -1")
    readers = take_connections(server)
    server.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'coord'")
    until = time.monotonic() + PATIENCE_S
    while time.monotonic() < until:
        readers += take_connections(server)
        time.sleep(0.01)
    stage.lab.node("site-c").await_log("look=read_fresh reason=\"FATAL:  53300:")
    for reader in readers:
        reader.close()
    stage.nothing_moved()


def lock_catalog(server: PostgresSite, database: str, catalog: str, view: str) -> list:
    """As an ordinary user. CREATE RULE asks for its lock before its rights are checked. It waits for the reader of `view`, and everybody else waits for it."""
    reader, rule = (psycopg2.connect(server.conninfo("reader", database)) for _ in range(2))
    reader.cursor().execute(f"SELECT FROM {view}")
    rule.autocommit = True
    threading.Thread(target=try_rule, args=(rule, catalog), daemon=True).start()
    return [reader, rule]


def try_rule(connection, catalog: str) -> None:
    with contextlib.suppress(psycopg2.errors.InsufficientPrivilege):
        connection.cursor().execute(f"CREATE RULE never AS ON INSERT TO {catalog} DO NOTHING")


@scenario()
def a_client_that_locks_catalogs_moves_nothing(stage: Stage) -> None:
    server = stage.lab.server("site-a")
    reader, _ = lock_catalog(server, "postgres", "pg_class", "pg_tables")
    server.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'coord'")
    time.sleep(PATIENCE_S)
    stage.expect(server.execute("SELECT count(*) FROM pg_locks WHERE NOT granted AND mode = 'AccessExclusiveLock'") == [(1,)],
                 "the catalogs of the database postgres are locked")
    stage.await_health("ok", "site-b is ready")
    reader.close()
    reader, _ = lock_catalog(server, "postgres", "pg_authid", "pg_roles")  # all databases share this one
    stage.await_health("critical", "answers no new client")
    changed = stage.lab.work / "changed.yaml"
    changed.write_text(stage.lab.services_file.read_text(encoding="utf-8").replace("/health", "/./health") + "    timing: { probe_timeout: 1500ms }\n", encoding="utf-8")
    stage.lab.node("site-c").ctl_text("apply", "-f", str(changed))  # coord's sessions must outlast both changes
    time.sleep(PATIENCE_S)
    reader.close()
    stage.await_health("ok", "site-b is ready")
    stage.nothing_moved()


@scenario(isolated=True)
def a_primary_that_is_not_believed_is_not_replaced(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-a")
    server.execute("ALTER SYSTEM SET ssl = off")
    server.execute("SELECT pg_reload_conf()")
    lab.until(lambda: "c1 cannot probe app at site-a: its PostgreSQL has no TLS: coordctl pki server" in lab.node("site-c").ctl_text("status"),
              10, "the way out in coordctl status")
    time.sleep(PATIENCE_S)
    stage.nothing_moved()


@scenario(suite="on-call", restarts=True, rejoins=True)
def a_canary_that_is_not_vacuumed_is_told_before_the_probes_are_slow(stage: Stage) -> None:
    """Rows that were rolled back are as dead as those that an old transaction keeps."""
    lab, server = stage.lab, stage.lab.server("site-a")
    server.execute("ALTER TABLE coord.canary SET (autovacuum_enabled = off, fillfactor = 100)", "coord")
    server.execute("BEGIN; INSERT INTO coord.canary SELECT -i, 0, now() FROM generate_series(1, 510000) i; ROLLBACK", "coord")
    lab.until(lambda: "coord.canary is not vacuumed" in lab.node("site-c").ctl_text("status"), 60, "a warning")
    server.await_replayed(lab.server("site-b"), 60)
    await_whole(stage, "site-b")
    lab.node("site-c").ctl_text("switchover", "site-b")
    lab.server("site-b").execute("VACUUM (TRUNCATE off) coord.canary", "coord")
    lab.until(lambda: lab.node("site-a").service()["health"] == "ok", 60, "no warning at the old primary, whose statistics stay")


@scenario(suite="on-call")
def multixact_ids_that_run_out_are_told(stage: Stage) -> None:
    """Foreign keys would fail while the canary is still written. The catalog is changed by hand, since two billion ids take days."""
    lab, server = stage.lab, stage.lab.server("site-a")
    server.execute("ALTER SYSTEM SET autovacuum = off")  # it would correct the catalog before coordd has looked
    server.execute("SELECT pg_reload_conf()")
    lab.until(lambda: not server.execute("SELECT 1 FROM pg_stat_activity WHERE backend_type LIKE 'autovacuum%'"), 30, "the end of autovacuum")
    server.execute(f"UPDATE pg_database SET datminmxid = '{2**32 - 2_110_000_000}' WHERE datname = 'template0'")
    lab.until(lambda: "database template0 is near a wraparound" in lab.node("site-c").ctl_text("status"), 60, "a warning")
    server.execute("UPDATE pg_database SET datminmxid = '1' WHERE datname = 'template0'")
    lab.until(lambda: "wraparound" not in lab.node("site-c").ctl_text("status"), 60, "the end of the warning")


@scenario(suite="on-call")
def a_coordinator_without_descriptors_blames_no_server(stage: Stage) -> None:
    lab, witness = stage.lab, stage.lab.node("site-c")
    limit = ["prlimit", f"--pid={lab.node('site-b').child.pid}"]
    lab.processes.run([*limit, "--nofile=16:"], user=USER)
    lab.until(lambda: "raise LimitNOFILE" in witness.ctl_text("status"), 60, "a warning")
    lab.node("site-b").await_log("event=login_refused", timeout_s=60)
    said = witness.ctl_text("status")
    stage.expect(witness.service()["health"] == "warning" and "does not let coordd in" not in said and "degraded" not in said, said)
    lab.processes.run([*limit, "--nofile=1024:"], user=USER)
    lab.await_ready(60)
    stage.nothing_moved()


@scenario(suite="on-call")
def a_scheduler_of_timescaledb_that_would_stay_dead_is_told(stage: Stage) -> None:
    """PostgreSQL keeps the setting of an extension that it has not loaded."""
    lab = stage.lab
    lab.server("site-a").execute("ALTER ROLE coord_local SET timescaledb.bgw_scheduler_restart_time = -1")
    lab.until(lambda: "Set timescaledb.bgw_scheduler_restart_time = 10s, and restart PostgreSQL" in lab.node("site-c").ctl_text("status"), 60, "a warning")
    lab.server("site-a").execute("ALTER ROLE coord_local SET timescaledb.bgw_scheduler_restart_time = '10s'")
    lab.until(lambda: "TimescaleDB" not in lab.node("site-c").ctl_text("status"), 60, "the end of the warning")


@scenario(suite="on-call")
def a_primary_whose_coordinator_can_start_no_thread_is_replaced_after_a_crash(stage: Stage) -> None:
    """Its node cannot check the server's new life, and so cannot open it."""
    lab = stage.lab
    lab.processes.run(["prlimit", f"--pid={lab.node('site-a').child.pid}", "--nproc=1:"], user=USER)
    os.kill(lab.server("site-a").execute("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")[0][0], signal.SIGKILL)
    stage.moved(timeout_s=90)
    stage.counts(lost=None)


@scenario(suite="on-call")
def a_coordinator_that_can_start_no_thread_is_told(stage: Stage) -> None:
    """Every step at its server would fail."""
    lab = stage.lab
    lab.processes.run(["prlimit", f"--pid={lab.node('site-b').child.pid}", "--nproc=1:"], user=USER)
    words = "to site-b may not work: no thread to look at|cannot be run: resource temporarily"  # the second if a step's first check was still due
    lab.until(lambda: re.search(words, lab.node("site-c").ctl_text("status")), 60, "a warning")
    lab.processes.run(["prlimit", f"--pid={lab.node('site-b').child.pid}", "--nproc=10000:"], user=USER)
    lab.await_ready(60)


@scenario(suite="on-call")
def a_locale_that_differs_at_the_standby_is_told(stage: Stage) -> None:
    """The catalog is changed to say what it would if the primary's host had other locales."""
    lab, server = stage.lab, stage.lab.server("site-a")
    server.execute("CREATE DATABASE shop")
    for change, words in (("datcollversion = '1.0'", "app at site-a: database shop was made with another version of glibc"),
                          ("datcollversion = NULL, datctype = 'xx_XX'", 'may not work: its host lacks the locale of a database (invalid value for parameter "lc_time": "xx_XX"')):
        server.execute(f"UPDATE pg_database SET {change} WHERE datname = 'shop'")
        lab.until(lambda: words in lab.node("site-c").ctl_text("status"), 60, "a warning")
    server.execute("DROP DATABASE shop")
    lab.await_ready(60)


@scenario()
def a_variable_of_libpq_does_not_lead_a_node_from_its_own_server_to_another(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("site-b")
    node.kill()
    logged = node.log.stat().st_size
    node.start(env={"PGHOSTADDR": lab.a.address})  # as the profile of the account postgres may set it
    node.await_log("event=acting", logged, 60)
    stage.client.await_acks(20)  # its probes have looked since
    lab.await_ready()
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved()
    stage.counts(lost=0)


@scenario(suite="on-call", restarts=True, rejoins=True)
def a_hardened_database_moves_and_a_right_that_it_would_lack_is_told(stage: Stage) -> None:
    lab, primary = stage.lab, stage.lab.server("site-a")
    primary.execute("ALTER DATABASE coord SET enable_seqscan = off")
    for database in ("coord", "postgres"):
        primary.execute("REVOKE ALL ON pg_stat_activity FROM PUBLIC", database)
    primary.execute("REVOKE EXECUTE ON FUNCTION pg_control_recovery FROM PUBLIC", "coord")
    lab.until(lambda: "pg_control_recovery [42501]; grant that" in lab.node("site-b").service()["summary"], 60, "a warning")
    primary.execute("GRANT EXECUTE ON FUNCTION pg_control_recovery TO coord_local", "coord")
    lab.until(lambda: lab.node("site-c").service()["health"] == "ok", 60, "the end of the warning")
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved()
    primary.start()
    lab.node("site-a").start()
    await_whole(stage)
    stage.counts(lost=0)
