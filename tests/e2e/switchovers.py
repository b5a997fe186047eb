"""A planned move: nothing is lost, and the old primary follows without a rewind. If anything fails before the point of no return, the old primary goes on serving."""
from __future__ import annotations

import contextlib
import signal
import time

from lab.coord import CtlError
from lab.files import edit
from lab.postgres import BIN, USER
from lab.processes import send
from tests.e2e.rejoins import await_whole
from tests.e2e.openapi import answers_as_documented
from tests.e2e.scenario import Stage, scenario

PATIENCE_S = 60


def followed_as_it_was(stage: Stage, site: str) -> None:
    log = stage.lab.node(site).log.read_text(encoding="utf-8", errors="replace")
    stage.expect("event=rejoined" in log and 'what="not rewound' in log and 'what="rewound' not in log and 'what="copied' not in log,
                 f"the server of {site} was not rewound")


def ended(stage: Stage, site: str) -> dict:
    """Waits until that site's node shows the operation as done or aborted, and returns the operation."""
    def look() -> dict | None:
        last = stage.lab.node(site).read("incidents")["incidents"][0]
        return last if last["state"] in ("done", "aborted") else None
    return stage.lab.until(look, PATIENCE_S, "the end of the switchover")


def await_up_for_all(stage: Stage) -> None:
    stage.lab.until(lambda: stage.lab.node("site-a").service()["sites"][0]["evidence"].count(" up") == 3, PATIENCE_S, "site-a up for all nodes")


def switch_over_without_replication(stage: Stage) -> None:
    """Begins a switchover to a standby that answers, but receives nothing any more. Returns when writes have stopped."""
    lab = stage.lab
    send(signal.SIGSTOP, [lab.server("site-b").execute("SELECT pid FROM pg_stat_wal_receiver")[0][0]])
    lab.server("site-a").execute("SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE usename = 'replicator'")
    node = lab.node("site-a")
    node.ctl_text("switchover", "site-b", "--no-wait")
    with contextlib.suppress(CtlError):  # the step may have passed before the standby fell behind
        node.ctl_text("skip", str(node.service()["operation"]["id"]), "catch_up", "--reason", "a test")
    lab.until(lambda: node.service()["lease"]["state"] != "live", PATIENCE_S, "the end of the old primary's lease")


def old_primary_goes_on(stage: Stage) -> None:
    """The operation was given up, and clients are served where they were before."""
    lab, node, operation = stage.lab, stage.lab.node("site-a"), ended(stage, "site-a")
    stage.expect(operation["kind"] == "switchover" and operation["state"] == "aborted", f"the switchover was aborted, after {operation['ended_ms'] - operation['started_ms']} ms")
    stage.client.await_acks(20, lab.a.address, PATIENCE_S)
    service = node.service()
    stage.expect(service["primary"] == "site-a" and not lab.server("site-a").in_recovery(), "site-a is the primary")
    stage.client.hold()
    counted = lab.count(old="site-b", new="site-a")
    stage.client.release()
    stage.expect_writes(counted.lost == 0 and counted.at_old == 0, f"{counted.acknowledged} writes acknowledged, {counted.lost} lost, {counted.at_old} by site-b")


@scenario(restarts=True, rejoins=True)
def a_switchover_loses_nothing_and_the_old_primary_follows_without_a_rewind(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("site-c")
    rules = lab.server("site-a").data_dir / "pg_hba.conf"
    edit(rules, rules.read_text(encoding="utf-8"), rules.read_text(encoding="utf-8") + "hots all all all reject\n")
    stage.expect("would not start again: correct line" in stage.ctl_refused("site-c", "switchover", "site-b"), "no shutdown that could not be undone")
    edit(rules, "hots all all all reject\n", "")
    load = lab.server("site-a").start_load()
    said = node.ctl_text("switchover", "site-b", "-s", "app", "--reason", "a new kernel", timeout_s=2 * PATIENCE_S)
    lab.processes.end(load)
    stage.expect("site-a is a standby, and could take over" in said, "coordctl waits until the pair is whole again")
    stage.moved()
    stage.counts(lost=0)
    followed_as_it_was(stage, "site-a")
    stage.expect("Data lost: none." in node.ctl_text("report", str(stage.operations()[0]["id"])), "the report says that nothing is lost")
    load = lab.server("site-b").start_load()
    node.ctl_text("failback", "app", timeout_s=2 * PATIENCE_S)
    lab.processes.end(load)
    stage.client.await_acks(20, lab.a.address, PATIENCE_S)
    await_whole(stage, "site-b")
    followed_as_it_was(stage, "site-b")
    stage.client.hold()
    stage.expect_writes(lab.count(old="site-b", new="site-a").lost == 0, "nothing is lost on the way home either")


@scenario(restarts=True, rejoins=True, timing={"rise": "8"})  # so that it is ready long after it has caught up
def writes_go_on_while_the_target_of_a_switchover_has_a_backlog(stage: Stage) -> None:
    """The target also delays its replay. That hides no backlog, and is none by itself."""
    lab, node, target = stage.lab, stage.lab.node("site-c"), stage.lab.server("site-b")
    replayer = target.execute("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'")[0][0]
    send(signal.SIGSTOP, [replayer])
    target.execute("ALTER SYSTEM SET recovery_min_apply_delay = '2s'")
    target.execute("SELECT pg_reload_conf()")
    stage.client.await_acks(10, lab.a.address)
    node.ctl_text("switchover", "site-b", "--no-wait")
    lab.until(lambda: "waits for site-b to receive and replay" in node.ctl_text("status"), PATIENCE_S, "status naming the backlog")
    lab.until(lambda: not node.service()["sites"][1].get("ready"), PATIENCE_S, "the backlog making site-b unready")
    stage.client.await_acks(20, lab.a.address)
    stage.expect(node.service()["operation"]["state"] == "preparing", "the old primary serves meanwhile")
    send(signal.SIGCONT, [replayer])
    stage.moved()
    stage.counts(lost=0)


@scenario(restarts=True, rejoins=True)
def a_promotion_that_waits_for_the_replay_shows_how_much_is_left(stage: Stage) -> None:
    """A person skips catch_up. A switchover does not sever its target, so the backlog is met past the point of no return."""
    lab, node = stage.lab, stage.lab.node("site-c")
    edit(lab.services_file, "max_lag_seconds: 10", "max_lag_seconds: 600")
    node.ctl_text("apply", "-f", str(lab.services_file))
    replayer = lab.server("site-b").execute("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'")[0][0]
    send(signal.SIGSTOP, [replayer])
    lab.server("site-a").execute("CREATE TABLE backlog AS SELECT generate_series(1, 10000)")
    node.ctl_text("switchover", "site-b", "--no-wait")
    node.ctl_text("skip", str(node.service()["operation"]["id"]), "catch_up", "--reason", "in a hurry")
    lab.until(lambda: "waits for site-b to replay " in node.ctl_text("status"), PATIENCE_S, "status naming the backlog")
    answers_as_documented(stage, "site-b")
    send(signal.SIGCONT, [replayer])
    stage.moved()
    stage.counts(lost=0)


@scenario(restarts=True, rejoins=True)
def a_switchover_waits_for_no_backup_that_hangs(stage: Stage) -> None:
    """The old primary cannot shut down before its WAL receivers end. Its guard is closed, and that is enough."""
    lab, server = stage.lab, stage.lab.server("site-a")
    server.execute("ALTER SYSTEM SET wal_sender_timeout = '60s'", "postgres")  # PostgreSQL's default; with the lab's value the server may drop the backup first
    server.execute("SELECT pg_reload_conf()", "postgres")
    backup = lab.processes.start("backup", [str(BIN / "pg_receivewal"), "-D", str(server.directory), "-d", server.conninfo("replicator", "postgres")],
                                 lab.work / "log/backup.log", user=USER)
    lab.until(lambda: server.execute("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'", "postgres") == [(2,)], PATIENCE_S, "a second receiver")
    send(signal.SIGSTOP, [backup.pid])
    lab.node("site-c").ctl_text("switchover", "site-b", timeout_s=2 * PATIENCE_S)
    stage.moved()
    stage.counts(lost=0)
    await_whole(stage)
    report = lab.node("site-c").ctl_text("report", str(stage.operations()[0]["id"]))
    stage.expect("does not end within" in report, "the report says why it took longer")


@scenario(restarts=True, rejoins=True)
def a_switchover_to_a_standby_that_stands_still_is_undone(stage: Stage) -> None:
    lab = stage.lab
    frozen = lab.server("site-b").pids()
    lab.node("site-a").ctl_text("switchover", "site-b", "--no-wait")
    send(signal.SIGSTOP, frozen)
    old_primary_goes_on(stage)
    send(signal.SIGCONT, frozen)
    await_whole(stage, "site-b")
    lab.node("site-a").ctl_text("switchover", "site-b", timeout_s=2 * PATIENCE_S)
    stage.moved()
    stage.counts(lost=0)


@scenario(restarts=True, rejoins=True)
def no_failover_follows_a_switchover_that_is_undone_because_replication_stalls(stage: Stage) -> None:
    """The standby answers and still counts as ready, but lacks the last writes."""
    await_up_for_all(stage)
    switch_over_without_replication(stage)
    old_primary_goes_on(stage)


@scenario(restarts=True, rejoins=True)
def a_switchover_to_a_site_that_dies_is_undone(stage: Stage) -> None:
    switch_over_without_replication(stage)
    stage.lab.b.kill()
    old_primary_goes_on(stage)


@scenario(restarts=True, rejoins=True)
def a_switchover_outlives_the_leader(stage: Stage) -> None:
    """The next leader continues the switchover or aborts it. In both cases one site serves, and nothing is lost."""
    lab = stage.lab
    lab.node("site-b").ctl_text("switchover", "site-b", "--no-wait")
    lab.c.kill()
    stage.say(f"  the switchover is {ended(stage, 'site-b')['state']}")
    primary = lab.node("site-b").service()["primary"]
    stage.client.await_acks(20, lab.sites[primary].address, PATIENCE_S)
    stage.client.hold()
    counted = lab.count(old="site-a" if primary == "site-b" else "site-b", new=primary)
    stage.expect_writes(counted.lost == 0 and counted.split_brain == 0, f"{primary} is the primary, {counted.acknowledged} writes acknowledged, {counted.lost} lost")


@scenario(restarts=True, rejoins=True, timing={"local_grace": "60s"})  # time for the server's restart
def a_primary_whose_archive_hangs_is_brought_back_when_a_switchover_is_undone(stage: Stage) -> None:
    """The old primary has written everything, but would wait for its archive before it could start again."""
    lab, server = stage.lab, stage.lab.server("site-a")
    server.execute("ALTER SYSTEM SET archive_mode = on", "postgres")
    server.execute("ALTER SYSTEM SET archive_command = 'test ! -e lease_guard.held || exit 1; sleep 600'", "postgres")
    lab.a.kill_postgres()
    lab.until(lambda: lab.try_write("site-a"), PATIENCE_S, "a write at the server that was started again")
    server.execute("SELECT pg_switch_wal()", "postgres")
    lab.until(lambda: "after a move to site-b, app would archive no WAL" in lab.node("site-c").ctl_text("status"), PATIENCE_S, "a warning")
    lab.await_ready(PATIENCE_S)
    await_up_for_all(stage)
    switch_over_without_replication(stage)
    lab.b.kill()
    old_primary_goes_on(stage)


@scenario(restarts=True, rejoins=True, timing={"local_grace": "60s"})  # time for the server's restart
def a_primary_whose_shutdown_waits_for_a_subscriber_is_brought_back_when_a_switchover_is_undone(stage: Stage) -> None:
    """The shutdown's checkpoint does not begin before each logical receiver has confirmed everything."""
    lab, server = stage.lab, stage.lab.server("site-a")
    server.execute("ALTER SYSTEM SET wal_level = logical", "postgres")
    server.execute("ALTER SYSTEM SET wal_sender_timeout = 0", "postgres")  # as for a receiver that answers, but confirms nothing
    lab.a.kill_postgres()
    lab.until(lambda: lab.try_write("site-a"), PATIENCE_S, "a write at the server that was started again")
    subscriber = lab.processes.start("subscriber", [str(BIN / "pg_recvlogical"), "-d", server.conninfo(USER, "app", local=True), "-S", "subscriber",
                                                    "--create-slot", "--start", "-f", "/dev/null", "-F", "0"], lab.work / "log/subscriber.log", user=USER)
    lab.until(lambda: server.execute("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'", "postgres") == [(2,)], PATIENCE_S, "a second receiver")
    lab.await_ready(PATIENCE_S)
    await_up_for_all(stage)
    send(signal.SIGSTOP, [subscriber.pid])
    switch_over_without_replication(stage)
    old_primary_goes_on(stage)


@scenario(restarts=True, rejoins=True)
def a_switchover_does_not_begin_when_checkpoints_stay_slow(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-a")

    def pid_of(condition: str) -> int:
        return lab.until(lambda: server.execute(f"SELECT pid FROM pg_stat_activity WHERE {condition}"), PATIENCE_S, condition)[0][0]

    def last_checkpoint() -> list[tuple]:
        return server.execute("SELECT checkpoint_lsn FROM pg_control_checkpoint()")

    await_up_for_all(stage)
    checkpointer, asker, postmaster = pid_of("wait_event = 'CheckpointerMain'"), 0, server.pids()[0]
    send(signal.SIGSTOP, [checkpointer])
    lab.node("site-a").ctl_text("switchover", "site-b", "--no-wait")
    for seconds in (0.2, 0.2, 0.2, 5.5):
        asker, before = pid_of(f"wait_event = 'CheckpointStart' AND pid <> {asker}"), last_checkpoint()
        send(signal.SIGSTOP, [asker])  # so that the checkpointer is stopped again before the next request
        send(signal.SIGCONT, [checkpointer])
        lab.until(lambda: last_checkpoint() != before, PATIENCE_S, "the checkpoint")
        send(signal.SIGSTOP, [pid_of("wait_event = 'CheckpointerMain'")])
        time.sleep(seconds)
        send(signal.SIGCONT, [asker])
    send(signal.SIGCONT, [checkpointer])
    old_primary_goes_on(stage)
    report = lab.node("site-a").ctl_text("report", str(ended(stage, "site-a")["id"]))
    stage.expect("and so would the shutdown" in report and server.pids()[0] == postmaster, "the report says why, and the server was not ended")


@scenario(restarts=True, rejoins=True)
def a_planned_move_waits_while_the_application_could_not_follow(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("site-c")

    def held_up(site: str, why: str) -> dict:
        epoch = node.service()["lease"]["epoch"]
        node.ctl_text("switchover", site, "--no-wait")
        lab.until(lambda: why in str(node.service()["operation"]), PATIENCE_S, f"status says: {why}")
        service = node.service()
        stage.expect(service["lease"]["state"] == "live" and service["lease"]["epoch"] == epoch, "the primary serves on")
        return service["operation"]

    (lab.b.directory / "appctl").chmod(0o644)
    lab.server("site-b").execute("ALTER SYSTEM SET default_transaction_read_only = on")
    lab.server("site-b").execute("SELECT pg_reload_conf()")
    held_up("site-b", "check of PostgreSQL, app: the promoted server would refuse writes")
    lab.server("site-b").execute("ALTER SYSTEM RESET default_transaction_read_only")
    lab.server("site-b").execute("SELECT pg_reload_conf()")
    (lab.b.directory / "appctl").chmod(0o755)
    stage.moved(PATIENCE_S)
    stage.counts(lost=0)
    await_whole(stage, "site-a")
    edit(lab.services_file, "example.test", "unknown.test")
    with lab.services_file.open("a", encoding="utf-8") as file:
        for name, then in (("first", "retry"), ("optional", "continue"), ("elsewhere", "ask, at: others"), ("last", "retry")):
            file.write(f"      - {{ step: {name}, action: run, on_failure: {then}, with: {{ program: unlisted }} }}\n")
    node.ctl_text("apply", "-f", str(lab.services_file))
    operation = held_up("site-a", "check of dns, first, last: ")
    stage.expect(f"coordctl skip {operation['id']} check_site" in operation["way_out"], operation["way_out"])
    node.ctl_text("skip", str(operation["id"]), "check_site", "--reason", "they are done by hand")
    lab.until(lambda: lab.try_write("site-a"), PATIENCE_S, "site-a takes writes")
