"""The primary's site is lost: killed, frozen, without its database, or cut off from everybody while it lives."""
from __future__ import annotations

import time

from lab.postgres import BIN, PORT, USER, psycopg2
from tests.e2e.scenario import Stage, scenario


@scenario()
def a_killed_site_is_replaced_and_its_old_server_refuses(stage: Stage) -> None:
    lab = stage.lab
    lab.until(lambda: "a second" in str(lab.node("site-c").service()["requests"]), 30, "a rate of the requests")
    time.sleep(7)  # at its next count the leader takes that as the usual rate; a steady client shows no change then
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved()
    report = ("report", str(stage.operations()[0]["id"]))
    for key, what in ("names_ms", "DNS gave site-b alone"), ("requests_ms", "9 of 10 requests arrived at site-b"):
        followed_ms = lab.until(lambda: lab.node("site-c").ctl(*report)["phases"][key], 60, f"the time when {what}")
        stage.say(f"  {followed_ms / 1000:.2f} s after the verdict {what}")
    page = lab.work / "report.html"
    page.write_text(lab.node("site-c").ctl_text(*report, "--format", "html"), encoding="utf-8")
    authority = str(lab.work / "pki/authority/authority.crt")
    checked = lab.node("site-b").ctl_text("report", "verify", str(page), "--authority", authority)
    stage.expect("signed by node 3" in checked, "the report that c1 has signed is checked without it")
    lab.server("site-a").start()
    stage.expect(not lab.server("site-a").in_recovery(), "the old server came up read-write, started by hand")
    stage.old_server_refuses()
    lab.node("site-a").start()
    lab.await_leader()
    stage.old_server_refuses()
    stage.counts(lost=0)


@scenario()
def a_frozen_site_is_replaced_and_acknowledges_nothing_when_it_resumes(stage: Stage) -> None:
    lab = stage.lab
    lab.with_nothing_under_way(lab.a.freeze)
    stage.moved()
    lab.a.resume()
    stage.old_server_refuses()
    stage.counts(lost=0)


@scenario()
def a_site_without_its_database_is_replaced(stage: Stage) -> None:
    lab = stage.lab
    lab.with_nothing_under_way(lab.a.kill_postgres)
    stage.moved()
    lab.server("site-a").start()
    stage.old_server_refuses()
    stage.counts(lost=0)


@scenario()
def a_kill_in_the_middle_of_writes_loses_at_most_what_was_under_way(stage: Stage) -> None:
    """Asynchronous replication: the standby may lack the last instants, and the report says so; nothing is ever acknowledged twice."""
    lab = stage.lab
    killed_us = lab.a.kill()
    stage.moved()
    counted = stage.counts(lost=None)
    rows = {row[0] for row in lab.server("site-b").execute("SELECT id FROM ledger")}
    old = [ack for writer in lab.writers for ack in writer.acks() if ack.id not in rows]
    stage.expect(all(killed_us - ack.acknowledged_us < 500_000 for ack in old),
                 f"all {counted.lost} lost writes were acknowledged in the last half second")


@scenario(isolated=True)
def a_site_cut_off_alive_is_replaced_and_stays_closed_when_healed(stage: Stage) -> None:
    lab = stage.lab
    inside = lab.sql_writer("site-a", inside=True, threads=1)
    inside.await_acks(20)
    # An answer that is under way at the cut arrives when the network has healed: acknowledged before, received after. None is under way here.
    def cut() -> int:
        moment = time.monotonic_ns() // 1000  # taken before the writers go on: every later acknowledgement comes from the cut-off site
        lab.network.cut("site-a")
        return moment
    cut_us = lab.with_nothing_under_way(cut)
    stage.moved()
    first = min(ack.acknowledged_us for ack in stage.direct["site-b"].acks())
    late = [ack for ack in inside.acks() if ack.acknowledged_us > cut_us]
    stage.expect(bool(late), f"its own clients were served for {(late[-1].acknowledged_us - cut_us) / 1e6:.2f} s more, until its lease ended")
    stage.expect_writes(late[-1].acknowledged_us < first, f"{(first - late[-1].acknowledged_us) / 1e6:.2f} s before the first write at site-b")
    lab.network.heal()
    time.sleep(2)
    stage.old_server_refuses()
    counted = stage.counts(lost=None)
    stage.expect_writes(counted.lost <= len(late), f"only writes of the cut-off site are lost: {counted.lost} of {len(late)}")


@scenario(timing={"ttl": "6s"})  # a quicker failover may be over before the standby has failed its probes
def a_primary_that_dies_while_it_locks_the_canary_is_replaced(stage: Stage) -> None:
    """As in the middle of a VACUUM FULL of that table. Only the promotion releases that lock at the standby."""
    lab = stage.lab
    session = psycopg2.connect(host=str(lab.server("site-a").run_dir), port=PORT, user="postgres", dbname="coord")
    session.cursor().execute("LOCK coord.canary; SELECT pg_switch_wal()")
    lab.until(lambda: lab.server("site-b").execute("SELECT 1 FROM pg_locks WHERE mode = 'AccessExclusiveLock'"), 10, "the lock at site-b")
    lab.a.kill()
    stage.moved()
    stage.counts(lost=None)


@scenario(suite="on-call")
def a_catalog_lock_at_the_standby_is_told_and_has_a_way_out(stage: Stage) -> None:
    """docs/runbook.md, "A standby that runs and does not answer"."""
    lab, standby, node = stage.lab, stage.lab.server("site-b"), stage.lab.node("site-b")
    standby.execute("ALTER SYSTEM SET lock_timeout = '1s'")  # which must not hide it
    standby.execute("SELECT pg_reload_conf()")
    session = psycopg2.connect(host=str(lab.server("site-a").run_dir), port=PORT, user="postgres", dbname="app")
    session.cursor().execute("LOCK pg_parameter_acl")
    lab.until(lambda: "look for a lock on a catalog" in node.ctl_text("status"), 45, "a warning")
    lab.until(lambda: not standby.execute("SELECT 1 FROM pg_locks WHERE NOT granted"), 15, "no session left waiting")
    lab.with_nothing_under_way(lab.a.kill)
    stage.await_health("critical", "no answer in time")
    lab.processes.run([f"{BIN}/pg_ctl", "promote", "-D", str(standby.data_dir)], user=USER)
    node.ctl_text("abort", str(node.service()["operation"]["id"]), "--reason", "a lock")
    lab.until(lambda: node.ctl_text("promote", "site-b", "--force=standby,ready", "--reason", "a lock", "--confirm", "app"), 60, "the promotion")
    stage.moved()
    stage.counts(lost=None)
