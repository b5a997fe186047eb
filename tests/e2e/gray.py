"""Servers that answer and do not work. Commits that hang on their disk, and a full one, are rows of tests/bench/disasters, full connection slots are in databases.py."""
from __future__ import annotations

import signal

from lab.processes import send
from tests.e2e.scenario import Stage, scenario


@scenario(restarts=True, timing={"local_grace": "60s"})
def a_postmaster_that_stands_still_is_told_and_woken(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("site-a")
    node.ctl_text("pause", "app", "--reason", "a debugger")
    lab.until(lambda: node.service()["paused"], 10, "the pause applied beside the server")
    lab.a.frozen = [lab.server("site-a").child.pid]
    send(signal.SIGSTOP, lab.a.frozen)
    stage.await_health("critical", "answers no new client")
    node.ctl_text("resume", "app")
    node.await_log("event=server_woken")
    lab.await_ready()
    stage.nothing_moved()


@scenario()
def a_primary_whose_files_turn_read_only_is_left_although_coord_must_log_in_again(stage: Stage) -> None:
    """The WAL is on another volume, so the server lives on. It refuses each login with the SQLSTATE of a missing right."""
    lab, server = stage.lab, stage.lab.server("site-a")
    folders = [str(server.data_dir / name) for name in ("base", "global")]
    sessions = [int(pid) for pid, in server.execute("SELECT pid FROM pg_stat_activity WHERE datname = 'coord'")]
    for folder in folders:
        lab.processes.run(["mount", "--bind", "-o", "ro", folder, folder])
    try:
        send(signal.SIGTERM, sessions)
        stage.moved(60)
    finally:
        lab.processes.run(["umount", "--lazy", *folders])
    stage.counts(lost=None)


@scenario()
def a_standby_that_streams_and_gets_nowhere_is_not_promoted(stage: Stage) -> None:
    lab = stage.lab
    lab.server("site-b").execute("ALTER SYSTEM SET recovery_min_apply_delay = '1h'")
    lab.server("site-b").execute("SELECT pg_reload_conf()")
    stage.await_health("warning", "site-b streams but lags")
    stage.expect("to accept a loss of writes: coordctl promote" in stage.ctl_refused("site-c", "switchover", "site-b"), "a switchover is refused, and the price of force named")
    lab.a.kill()
    stage.await_health("critical", ", and the service is not moved: ")
    stage.expect(lab.server("site-b").in_recovery() and not stage.operations(), "site-b is still a standby")


@scenario()
def a_standby_that_lacks_more_than_max_lag_is_not_ready(stage: Stage) -> None:
    """It is within max_lag_seconds, as during a bulk load."""
    lab, file = stage.lab, stage.lab.services_file
    text = file.read_text(encoding="utf-8")
    file.write_text(text.replace("max_lag_seconds: 10", "max_lag_seconds: 600").replace("max_lag: 64MiB", "max_lag: 1MiB"), encoding="utf-8")
    lab.node("site-c").ctl_text("apply", "-f", str(file))
    lab.b.frozen = [int(lab.server("site-b").execute("SELECT pid FROM pg_stat_wal_receiver")[0][0])]
    send(signal.SIGSTOP, lab.b.frozen)
    lab.server("site-a").execute("SELECT pg_logical_emit_message(true, 'bulk', repeat('x', 2000000))")
    stage.await_health("warning", "1048576 bytes")
    send(signal.SIGCONT, lab.b.frozen)
    lab.await_ready()
    stage.nothing_moved()


@scenario(suite="on-call")
def a_new_primary_that_is_a_standby_again_before_its_first_write_is_told(stage: Stage) -> None:
    """The step `canary` waits because of a setting. Whoever mends that starts the server without lease_guard once, so its seal makes it a standby."""
    lab, node, server = stage.lab, stage.lab.node("site-c"), stage.lab.server("site-b")
    server.execute("ALTER SYSTEM SET default_transaction_read_only = on")
    server.execute("SELECT pg_reload_conf()")
    lab.with_nothing_under_way(lab.a.kill)
    lab.until(lambda: "coordctl skip" in node.service()["way_out"] and not server.in_recovery(), 60, "the move waits for its first write")
    server.stop()
    server.start_without_waiting("-c", "shared_preload_libraries=")
    server.await_running()
    server.execute("ALTER SYSTEM RESET default_transaction_read_only")
    server.stop()
    server.start()
    lab.until(lambda: "SELECT pg_promote() at site-b" in node.service()["way_out"], 60, "status advises a promotion by hand")
    server.execute("SELECT pg_promote()")
    stage.moved(60)
    stage.counts(lost=0)
