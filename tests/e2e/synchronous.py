"""A synchronous service: no failover loses an acknowledged write, and a lost standby stops the writes only where that is wanted."""
from __future__ import annotations

import os
import shutil
import signal

from lab.files import edit
from tests.e2e.outages import await_message, chat_of
from tests.e2e.scenario import Skipped, Stage, scenario
from tests.e2e.wrong_servers import QUIET, await_obstacle, copy_of, refuses


def nothing_is_lost(stage: Stage) -> None:
    """An answer that was under way may arrive after the new primary's first one: the new primary holds that write, too."""
    counted = stage.lab.count()
    stage.expect_writes(counted.at_old > 0 and counted.at_new > 0 and counted.lost == 0, f"{counted.acknowledged} writes acknowledged, {counted.lost} lost")


@scenario(isolated=True, timing={"ttl": "60s"})
def a_synchronous_site_that_is_cut_off_is_replaced_under_its_lease_and_loses_nothing(stage: Stage) -> None:
    lab = stage.lab
    lab.replicate("sync_degradable")
    lab.conninfo_writer("hasty", lab.server("site-a").conninfo("app", "app") + " options='-c synchronous_commit=off'", netns=lab.a.namespace,
                        threads=2).await_acks(20)
    lab.network.cut("site-a")
    lab.server("site-a").execute("ALTER SYSTEM SET synchronous_standby_names = ''")  # as somebody there may try
    lab.server("site-a").execute("SELECT pg_reload_conf()")
    stage.moved()
    report = lab.node("site-b").ctl("report", str(stage.operations()[0]["id"]))
    stage.expect(report["operation"]["certificate"] == "ACK_FENCE" and report["lost_bytes"] == 0 and report["synchronous"], "the report names ACK_FENCE, and no loss")
    nothing_is_lost(stage)


@scenario()
def a_degradable_service_goes_on_without_its_standby_and_takes_it_back(stage: Stage) -> None:
    lab = stage.lab
    names = lambda: lab.server("site-a").execute("SHOW synchronous_standby_names")[0][0]  # noqa: E731
    lab.replicate("sync_degradable")
    lab.until(lambda: names() == 'ANY 1 ("site-b", set_by_coord)', 10, "PostgreSQL itself waiting for site-b")
    # Each session reads the files by itself, before its next query. coordd's must have done so before they are broken.
    since = lab.server("site-a").execute("SELECT now()")[0][0]
    looked = f"SELECT 1 FROM pg_stat_activity WHERE query LIKE 'SELECT format%set_by_coord%' AND query_start > '{since}'::timestamptz + '100 ms'"
    lab.until(lambda: lab.server("site-a").execute(looked), 10, "coordd's next look")
    stage.follow("site-c")
    settings = lab.server("site-a").data_dir / "lab.conf"
    before = settings.read_text(encoding="utf-8")
    settings.write_text(before + "a typo\nwork_mem = = 1\n", encoding="utf-8")
    lab.until(lambda: "would hang if its synchronous standby failed: PostgreSQL would ignore a reload" in lab.node("site-c").ctl_text("status"), 60, "a warning in time")
    stage.await_event("alarm", lab.b.kill_postgres(), containing="writes no longer wait for site-b")
    lab.until(lambda: "PostgreSQL ignores reloads" in lab.node("site-a").service()["summary"], 20, "the reason why writes still hang")
    settings.write_text(before, encoding="utf-8")
    stage.client.await_acks(30, lab.a.address)
    lab.server("site-b").start()
    lab.await_in_sync("site-b")
    lab.replicate("async")
    lab.until(lambda: names() == "", 10, "PostgreSQL waiting for nobody")
    if lab.server("site-a").execute("SELECT 1 FROM pg_settings WHERE name = 'allow_alter_system'"):  # since PostgreSQL 17
        lab.replicate("sync_degradable")
        settings.write_text(before + "allow_alter_system = off\n", encoding="utf-8")
        lab.server("site-a").execute("SELECT pg_reload_conf()")
        lab.until(lambda: "failed: set allow_alter_system = on" in lab.node("site-c").ctl_text("status"), 60, "a warning of the setting")
    stage.nothing_moved()


@scenario(restarts=True, rejoins=True)
def a_strict_pair_writes_only_while_it_is_whole(stage: Stage) -> None:
    lab = stage.lab
    lab.replicate("sync")
    lab.a.kill()
    stage.await_health("critical", "primary site-b acknowledges nothing")
    lab.until(lambda: not lab.server("site-b").in_recovery(), 20, "site-b promoted")
    stage.expect_writes(not lab.try_write("site-b") and not stage.direct["site-b"].acks(), "site-b takes no write alone")
    stage.expect("sync stops all writes" in lab.node("site-c").ctl_text("resume", "app"), "and resume says so")
    lab.node("site-a").start()
    stage.moved(90)
    lab.await_in_sync("site-a")
    nothing_is_lost(stage)
    lab.until(lambda: lab.node("site-b").ctl_text("switchover", "site-a"), 60, "the way home")
    lab.await_in_sync("site-b")
    stage.client.await_acks(20, lab.a.address)
    stage.came_home()
    stage.expect(not lab.server("site-b").execute("SELECT slot_name FROM pg_replication_slots"), "no slot keeps WAL at the standby")


@scenario(restarts=True, rejoins=True, nodes=("a1", "b1", "c1", "c2", "d1"), databases=("site-a", "site-b", "site-d"))
def the_third_server_follows_the_new_primary_and_becomes_its_partner(stage: Stage) -> None:
    lab = stage.lab
    lab.replicate("sync")
    stage.expect("only site-b is known to hold" in stage.ctl_refused("site-c", "promote", "site-d", "--force=standby", "--reason", "try", "--confirm", "app"),
                 "and says why")
    lab.a.kill()
    stage.moved(45)
    lab.await_in_sync("site-d")
    nothing_is_lost(stage)


@scenario(nodes=("a1", "b1", "c1", "c2", "d1"), databases=("site-a", "site-b", "site-d"))
def two_standbys_that_stream_and_confirm_nothing_are_an_outage(stage: Stage) -> None:
    """Their receivers hang, as on a disk that takes no write. Both servers still answer, and say that they stream."""
    lab = stage.lab
    lab.replicate("sync")
    lab.until(lambda: "set primary_slot_name = site_d" in lab.node("site-c").ctl_text("status"), 40, "a warning about the standby without a slot")
    lab.stream_from_slot("site-d")
    lab.await_ready(40)
    with chat_of(stage) as chat:
        lab.until(lambda: lab.server("site-a").execute("SELECT count(*) FROM pg_replication_slots WHERE active") == [(2,)], 30, "both on their slots")
        lab.until(lambda: lab.node("site-c").service()["replication"]["in_sync"], 30, "a partner in sync")
        receivers = [lab.server(site).execute("SELECT pid FROM pg_stat_wal_receiver")[0][0] for site in ("site-b", "site-d")]
        for pid in receivers:
            os.kill(pid, signal.SIGSTOP)
        await_message(stage, chat, "acknowledges nothing")
        stage.await_health("critical", "primary site-a acknowledges nothing")
        os.kill(receivers[1], signal.SIGCONT)
        await_message(stage, chat, "app is served from site-a")
        lab.await_in_sync("site-d")
        stage.client.await_acks(30, lab.a.address)
    os.kill(receivers[0], signal.SIGCONT)
    stage.nothing_moved()


@scenario()
def a_partner_that_cannot_replay_what_it_has_confirmed_is_not_promoted(stage: Stage) -> None:
    lab, primary, partner = stage.lab, stage.lab.server("site-a"), stage.lab.server("site-b")
    edit(lab.services_file, "max_lag_seconds: 10", "max_lag_seconds: 600")
    lab.replicate("sync_degradable")
    replayer = partner.execute("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'")[0][0]
    os.kill(replayer, signal.SIGSTOP)
    stage.client.await_acks(10, lab.a.address)
    segment, offset = primary.execute("SELECT * FROM pg_walfile_name_offset(pg_current_wal_flush_lsn())")[0]
    stage.client.await_acks(100, lab.a.address)  # several renewals
    with open(partner.data_dir / "pg_wal" / segment, "r+b") as wal:
        wal.seek(offset)
        wal.write(b"\xff" * 8)
    lab.a.kill()
    os.kill(replayer, signal.SIGCONT)
    lab.until(lambda: "kB to replay" in lab.node("site-c").ctl_text("status"), 60, "status naming the WAL that is not replayed")
    stage.expect_writes(partner.in_recovery(), "site-b is not promoted")
    node = lab.node("site-c")
    received, replayed = partner.execute("SELECT pg_last_wal_receive_lsn() - '0/0', pg_last_wal_replay_lsn() - '0/0'")[0]
    node.ctl_text("abort", str(node.service()["operation"]["id"]), "--reason", "the WAL is damaged")
    lab.until(lambda: node.ctl_text("promote", "site-b", "--force=gap,ready,paused", "--reason", "it is all there is", "--confirm", "app", timeout_s=60), 90, "the forced promotion")
    lost = node.ctl("report", str(max(found["id"] for found in stage.operations())))["lost_bytes"]
    stage.expect(lost >= received - replayed > 0 or received % 8192 == 0, f"the report counts {lost} bytes as lost")


@scenario(nodes=("a1", "b1", "c1", "c2", "d1"), timing=QUIET)
def a_primary_from_a_snapshot_that_passes_the_mark_does_not_overwrite_its_partner(stage: Stage) -> None:
    """The snapshot is taken while the primary serves on promises, so the log knows of no write that it lacks."""
    lab, primary, away = stage.lab, stage.lab.server("site-a"), ("c1", "c2", "d1")
    lab.replicate("sync_degradable")
    primary.stop()
    primary.start()
    stage.client.await_acks(20, lab.a.address, 60)  # a sound restart passes the comparison
    lab.await_in_sync("site-b")
    for name in away:
        lab.node(name).kill()
    stage.client.await_acks(20, lab.a.address)
    snapshot = copy_of(primary, "snapshot")
    stage.client.await_acks(200, lab.a.address)
    lab.a.kill()
    if lab.server("site-b").execute("SELECT mod(pg_last_wal_receive_lsn() - '0/0', 8192)") == [(0,)]:
        raise Skipped("the stream has ended exactly with a page")
    shutil.rmtree(primary.data_dir)
    snapshot.rename(primary.data_dir)
    primary.start()
    primary.execute("SELECT pg_switch_wal()")  # its WAL now ends after the partner's
    for name in ("a1", *away):
        lab.node(name).start()
    await_obstacle(stage, "site-a", "its server lacks writes that were acknowledged")
    primary.stop()
    primary.start()
    refuses(primary, stage, 2)
    lab.until(lambda: lab.node("site-c").ctl_text("promote", "site-b", "-s", "app", timeout_s=60), 90, "the promotion")
    stage.moved()
    nothing_is_lost(stage)


@scenario(suite="on-call")
def a_hardened_primary_waits_for_its_standby_and_goes_on_without_it(stage: Stage) -> None:
    """A generic plan needs the rights of its whole statement, also of the parts that it does not run."""
    lab, primary = stage.lab, stage.lab.server("site-a")
    primary.execute("ALTER DATABASE coord SET plan_cache_mode = force_generic_plan")
    primary.execute("REVOKE ALL ON pg_stat_replication, pg_replication_slots FROM PUBLIC", "coord")
    lab.replicate("sync_degradable")
    lab.until(lambda: primary.execute("SHOW synchronous_standby_names")[0][0] == 'ANY 1 ("site-b", set_by_coord)', 10, "PostgreSQL itself waiting for site-b")
    primary.execute("REVOKE EXECUTE ON FUNCTION pg_get_replication_slots FROM PUBLIC", "coord")
    stage.follow("site-c")
    stage.await_event("alarm", lab.b.kill_postgres(), containing="writes no longer wait for site-b")
    lab.until(lambda: primary.execute("SHOW synchronous_standby_names")[0][0] == "", 20, "PostgreSQL no longer waiting")
    stage.client.await_acks(30, lab.a.address)
