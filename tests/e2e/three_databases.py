"""An older copy is restored at the primary, and one of two standbys keeps the history from before (docs/decisions/0071)."""
from __future__ import annotations

import re
import shutil
import socket

from lab.coord import CoordNode
from lab.postgres import BIN, PORT, USER
from lab.files import edit
from tests.e2e.rejoins import await_whole
from tests.e2e.scenario import Stage, scenario

THREE = dict(restarts=True, rejoins=True, nodes=("a1", "b1", "c1", "c2", "d1"), databases=("site-a", "site-b", "site-d"))
STALE = "127.10.9.9"  # no site has this address


def copy_anew(stage: Stage, site: str, primary: str) -> None:
    server = stage.lab.server(site)
    server.stop()
    shutil.rmtree(server.data_dir)
    shutil.rmtree(server.run_dir)
    server.create_standby_of(stage.lab.server(primary))
    server.enable_guard()
    server.start()


def restart_with(node: CoordNode, config: str) -> None:
    node.kill()
    node.config_file.write_text(config, encoding="utf-8")
    logged = node.log.stat().st_size
    node.start()
    node.await_log("event=acting", logged, 60)


def restore_without_site_d(stage: Stage, lead_mb: int) -> set[int]:
    """Restores as rule 4 of docs/safety.md says, but only site-b gets a new copy. Returns the ids of writes since the restore."""
    lab, node, primary = stage.lab, stage.lab.node("site-c"), stage.lab.server("site-a")
    backup = primary.directory / "backup"
    lab.processes.run([str(BIN / "pg_basebackup"), "-d", primary.conninfo(USER, "postgres", local=True), "-D", str(backup), "-c", "fast", "-N"], user=USER)
    primary.execute(f"SELECT pg_logical_emit_message(true, 'abandoned', repeat('x', 1 << 20)) FROM generate_series(1, {lead_mb})")
    primary.await_replayed(lab.server("site-d"))
    node.ctl_text("pause", "app")
    primary.stop()
    shutil.rmtree(primary.data_dir)
    backup.rename(primary.data_dir)
    (primary.data_dir / "standby.signal").unlink(missing_ok=True)
    primary.start()
    lab.await_ready(serving=False)
    copy_anew(stage, "site-b", "site-a")
    node.ctl_text("resume", "app")
    lab.until(lambda: node.service()["lease"]["enforcement"] == "lease_guard", 60, "an enforced lease, without which a failover needs a person")
    lab.until(lambda: [site["site"] for site in node.service()["sites"] if site.get("ready")] == ["site-b"], 60, "site-b ready, and site-d not")
    writer = lab.sql_writer("site-a")
    writer.await_acks(20)
    return {ack.id for ack in writer.acks()}


def holds(stage: Stage, site: str, written: set[int]) -> None:
    missing = written - {row[0] for row in stage.lab.server(site).execute("SELECT id FROM ledger")}
    stage.expect_writes(not missing, f"{site} lacks {len(missing)} of {len(written)} writes since the restore")


@scenario(**THREE)
def a_ready_standby_comes_before_one_that_is_ahead_on_an_abandoned_history(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("site-c")
    written = restore_without_site_d(stage, lead_mb=8)
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved()
    holds(stage, "site-b", written)
    stage.expect(node.ctl("report", str(stage.operations()[0]["id"]))["lost_bytes"] > 0, "the report counts the lead of site-d as loss")
    lab.until(lambda: "could not be made a standby again" in node.ctl_text("status"), 90, "status saying that site-d needs a person")
    lab.node("site-d").await_log("its WAL is not the primary's")
    node.ctl_text("pause", "app")
    copy_anew(stage, "site-d", "site-b")
    node.ctl_text("resume", "app")
    await_whole(stage, "site-d")
    holds(stage, "site-d", written)


@scenario(**THREE)
def a_person_decides_when_a_standby_that_was_not_ready_is_far_ahead(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("site-c")
    written = restore_without_site_d(stage, lead_mb=80)  # max_lag is 64 MiB
    stage.await_health("warning", "site-d has received nothing")
    lab.with_nothing_under_way(lab.a.kill)
    stage.await_health("critical", "site-d was not ready, but has")
    stage.expect(lab.server("site-b").in_recovery() and lab.server("site-d").in_recovery(), "neither standby is promoted")
    node.ctl_text("abort", str(stage.operations()[0]["id"]))
    lab.until(lambda: stage.operations()[0]["state"] == "aborted", 30, "the failover undone")  # that needs the server at site-d
    lab.server("site-d").stop()
    node.ctl_text("promote", "site-b", timeout_s=60)
    stage.moved()
    holds(stage, "site-b", written)


@scenario(timing={"hold_down": "120s"}, **THREE)  # a slow restart of the primary's node moves nothing
def a_stale_address_in_rejoin_is_told_and_a_server_that_is_away_is_not(stage: Stage) -> None:
    """Neither trial gets an answer, so only the probes tell the two cases apart. A node makes its first trial when it starts."""
    lab, a, b = stage.lab, stage.lab.node("site-a"), stage.lab.node("site-b")
    lab.server("site-d").stop()
    restart_with(b, b.config_text())  # it tries site-d, and is ahead of site-a with that
    with socket.create_server((STALE, PORT)):  # holds the first trial up: if that ended before the first probe, the next would come a minute later
        restart_with(a, re.sub("rejoin: .*", f'rejoin: "host={lab.b.address} hostaddr={STALE} user=replicator"', a.config_text()))
        stage.client.await_acks(20)
    lab.until(lambda: f"at site-a could not follow {lab.b.address}: it answers the probes" in a.ctl_text("status"), 90, "a warning")
    stage.expect("at site-b could not follow" not in b.ctl_text("status"), "site-b does not blame its login for a server that is away")


@scenario(suite="on-call", timing={"hold_down": "120s"}, **THREE)
def a_site_that_rejoin_does_not_list_is_told_although_another_is_listed(stage: Stage) -> None:
    lab, b = stage.lab, stage.lab.node("site-b")
    restart_with(b, re.sub("rejoin: .*", f'rejoin: "host={lab.a.address} user=replicator"', b.config_text()))
    lab.until(lambda: re.search("at site-b could not follow .*: add that host", lab.node("site-c").ctl_text("status")), 30, "a warning")


@scenario(suite="on-call", **{**THREE, "rejoins": False})
def a_sync_service_is_told_that_nobody_would_make_its_standbys_follow(stage: Stage) -> None:
    witness = stage.lab.node("site-c")
    stage.expect("rejoin:" not in witness.ctl_text("status"), "an asynchronous service writes without them")
    edit(stage.lab.services_file, "    mode: auto\n", "    mode: auto\n    replication: sync\n")
    witness.ctl_text("apply", "-f", str(stage.lab.services_file))
    stage.lab.until(lambda: "make the server at site-d follow: give it `rejoin:`" in str(witness.status()), 30, "a warning")


@scenario(suite="on-call", **THREE)
def a_third_standby_that_comes_back_to_the_closed_old_primary_is_led_to_the_new_one(stage: Stage) -> None:
    """Nobody rejoins the old primary, so it goes on sending what it has, and keepalives."""
    lab, node, old, third = stage.lab, stage.lab.node("site-c"), stage.lab.node("site-a"), stage.lab.server("site-d")
    old.kill()
    old.config_file.write_text(re.sub(r"(?m)^ *rejoin: .*\n", "", old.config_file.read_text(encoding="utf-8")), encoding="utf-8")
    old.start()
    lab.await_ready()
    third.stop()
    lab.until(lambda: [site["site"] for site in node.service()["sites"] if site.get("ready")] == ["site-b"], 60, "site-d missed")
    lab.sql_writer("site-a").await_acks(20)
    node.ctl_text("promote", "site-b", "--force", "gap", "--reason", "a test", "--confirm", "app", timeout_s=90)
    third.start()
    lab.until(lambda: lab.server("site-b").execute("SELECT state FROM pg_stat_replication") == [("streaming",)], 60, "site-d streaming from site-b")
    stage.expect(not lab.server("site-a").in_recovery(), "the old primary still runs, closed")


@scenario(suite="on-call", **THREE)
def a_third_standby_that_has_missed_a_move_does_not_go_on_streaming_through_the_old_primary(stage: Stage) -> None:
    """Its coordd restarts while it already streams, so only the log can remember that it must be led to the primary."""
    lab, third, node, witness = stage.lab, stage.lab.server("site-d"), stage.lab.node("site-d"), stage.lab.node("site-c")

    def await_ready_sites(*sites: str) -> None:
        lab.until(lambda: tuple(site["site"] for site in witness.service()["sites"] if site.get("ready")) == sites, 60, f"only {sites} ready")

    def restart_coordd() -> None:
        node.kill()
        logged = node.log.stat().st_size
        node.start()
        node.await_log("event=acting", logged, 60)

    third.execute("ALTER SYSTEM SET primary_slot_name = ''")  # the old primary drops the sites' slots
    third.stop()
    await_ready_sites("site-b")
    witness.ctl_text("switchover", "site-b", timeout_s=120)
    stage.nothing_lost("site-b")
    await_ready_sites("site-a")
    witness.ctl_text("pause", "app")
    third.start()
    await_ready_sites("site-a", "site-d")
    stage.expect(lab.server("site-a").execute("SELECT state FROM pg_stat_replication") == [("streaming",)], "site-d streams through site-a")
    restart_coordd()
    witness.ctl_text("resume", "app")
    lab.until(lambda: lab.server("site-b").execute("SELECT state FROM pg_stat_replication") == [("streaming",)] * 2, 60, "both standbys streaming from site-b")
    node.await_log("event=rejoined", timeout_s=60)
    await_whole(stage, "site-d")
    lab.sql_writer("site-b").await_acks(200)  # its node has read it since
    restart_coordd()
    await_whole(stage, "site-d")
    lab.sql_writer("site-b").await_acks(200)
    stage.expect(node.log.read_text().count("event=rejoin_begins") == 1, "the log knows that it follows, so it is not pointed there again")


@scenario(suite="on-call", **THREE)
def a_standby_of_the_promoted_server_gets_its_slot_there(stage: Stage) -> None:
    """Its stream never ends, and its sender is the new primary already."""
    lab, third, near = stage.lab, stage.lab.server("site-d"), stage.lab.server("site-b")
    node, witness = lab.node("site-d"), lab.node("site-c")
    conninfo = third.execute("SHOW primary_conninfo")[0][0]
    third.execute("ALTER SYSTEM SET primary_slot_name = ''")
    third.execute(f"ALTER SYSTEM SET primary_conninfo = $${conninfo} host={near.address}$$")
    third.execute("SELECT pg_reload_conf()")
    lab.until(lambda: near.execute("SELECT state FROM pg_stat_replication") == [("streaming",)], 60, "site-d streaming through site-b")
    node.kill()
    witness.ctl_text("switchover", "site-b", timeout_s=120)
    witness.ctl_text("pause", "app")  # its node sees that stream before it may point the server anywhere
    near.await_replayed(third)
    logged = node.log.stat().st_size
    node.start()
    node.await_log("event=acting", logged, 60)
    lab.sql_writer("site-b").await_acks(200)  # its node has read it since
    witness.ctl_text("resume", "app")
    lab.until(lambda: near.execute("SELECT active FROM pg_replication_slots WHERE slot_name = 'site_d'") == [(True,)], 60, "site-d streaming through its slot")


@scenario(**THREE)
def a_standby_that_a_person_has_led_to_the_new_primary_is_no_longer_left_behind(stage: Stage) -> None:
    """Status does not show `left_behind`. But a node that gets `rejoin:` later would point its server at the primary once more."""
    lab, third, primary, node = stage.lab, stage.lab.server("site-d"), stage.lab.server("site-b"), stage.lab.node("site-d")
    with_rejoin = node.config_file.read_text(encoding="utf-8")
    restart_with(node, re.sub(r"(?m)^ *rejoin: .*\n", "", with_rejoin))
    lab.node("site-c").ctl_text("switchover", "site-b", timeout_s=120)
    third.execute("ALTER SYSTEM SET primary_slot_name = ''")
    third.execute(f"ALTER SYSTEM SET primary_conninfo = 'host={primary.address} port={PORT} user=replicator'")
    third.execute("SELECT pg_reload_conf()")
    lab.until(lambda: primary.execute("SELECT state FROM pg_stat_replication") == [("streaming",)] * 2, 60, "both standbys streaming from site-b")
    primary.await_replayed(third)
    lab.sql_writer("site-b").await_acks(200)  # its node has read it since
    await_whole(stage, "site-d")
    restart_with(node, with_rejoin)
    lab.sql_writer("site-b").await_acks(200)  # its node has looked at it since
    await_whole(stage, "site-d")
    stage.expect("event=rejoin_begins" not in node.log.read_text(encoding="utf-8"), "the log knows that it follows, so it is left alone")
