"""The rows of docs/runbook.md that no other scenario covers: `coordctl status` says what the page quotes, and the command that the page gives helps."""
from __future__ import annotations

import dataclasses
import re
import shlex
import signal
import time
from pathlib import Path

import psycopg2

from lab.files import edit
from lab.nameserver import ZONE
from lab.postgres import USER
from lab.processes import send
from tests.e2e.rejoins import await_whole
from tests.e2e.scenario import Stage, scenario

ROWS = [line.split(" | ", 1) for line in (Path(__file__).parents[2] / "docs/runbook.md").read_text(encoding="utf-8").splitlines() if line.startswith("| ")]


class Reader:
    """Somebody at the witness who has only the page."""

    def __init__(self, stage: Stage) -> None:
        self.stage, self.node, self.advice = stage, stage.lab.node("site-c"), ""

    def sees(self, quoted: str) -> "Reader":
        """Waits until status shows the whole quotation of the left column that contains `quoted`. Numbers and sites may differ."""
        whole, self.advice = next((words, advice) for seen, advice in ROWS for words in re.findall("`(.*?)`", seen) if quoted in words)
        pattern = ".*".join(re.escape(part) for part in re.split(r" ?\.\.\. ?|\d+|site-.", whole))
        self.stage.lab.until(lambda: re.search(pattern, " ".join(self.node.ctl_text("status").split())), 60, f"status says `{whole}`")
        self.stage.say(f"  sees `{whole}`")
        return self

    def types(self, beginning: str) -> None:
        """Runs the command of the last seen row that starts with `beginning`."""
        command = next(words for words in re.findall("`coordctl (.*?)`", self.advice) if words.startswith(beginning))
        newest = self.node.ctl("incidents")["incidents"][:1]
        filled = {"ID": str(newest[0]["id"]) if newest else "", "SERVICE": "app"}
        self.node.ctl_text(*(filled.get(word, word) for word in shlex.split(command)), timeout_s=90)
        self.stage.say(f"  types `coordctl {command}`")


@scenario(suite="on-call", timing={"hold_down": "120s", "local_grace": "120s"})
def a_failover_that_is_counted_down_is_hastened(stage: Stage) -> None:
    stage.lab.with_nothing_under_way(stage.lab.a.kill)
    Reader(stage).sees("starts in").types("promote")
    stage.moved()
    stage.counts(lost=0)


@scenario(suite="on-call", timing={"hold_down": "15s", "local_grace": "15s"})
def a_failover_that_was_stopped_needs_a_persons_word(stage: Stage) -> None:
    lab, reader = stage.lab, Reader(stage)
    lab.with_nothing_under_way(lab.a.kill)
    reader.sees("starts in").types("pause")
    reader.sees("it is paused")
    stage.expect("your word that the old server is off" in reader.node.service()["way_out"], "status says what will follow")
    reader.types("resume")
    reader.sees("does not enforce the lease").types("approve")
    stage.moved()
    reader.sees("is not in contact")
    stage.counts(lost=0)


@scenario(suite="on-call", timing={"ttl": "15s"})
def a_promotion_waits_for_the_end_of_the_lease(stage: Stage) -> None:
    lab, reader = stage.lab, Reader(stage)
    lab.with_nothing_under_way(lab.a.kill)
    lab.until(lambda: "a1 silent" in reader.node.ctl_text("status"), 30, "a silent node, which no switchover is tried with")
    reader.node.ctl_text("promote", "site-b", "--no-wait")
    reader.sees("waits for certainty")
    stage.moved(60)
    stage.counts(lost=0)


@scenario(suite="on-call", timing={"lockout": "1h"}, restarts=True, rejoins=True)
def a_second_failure_meets_the_lockout(stage: Stage) -> None:
    lab, reader = stage.lab, Reader(stage)
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved()
    lab.server("site-b").execute("ALTER ROLE replicator NOLOGIN")
    lab.node("site-a").start()
    reader.sees("it could not be made a standby")
    lab.server("site-b").execute("ALTER ROLE replicator LOGIN")
    reader.types("rejoin")
    reader.sees("it is being made a standby")
    await_whole(stage)
    reader.sees("no automatic failover is possible").types("why")
    lab.b.kill()
    reader.sees("lockout after").types("resume")
    stage.client.await_acks(20, lab.a.address, 60)


@scenario(suite="on-call")
def a_service_in_shadow_moves_on_a_persons_word(stage: Stage) -> None:
    lab, reader = stage.lab, Reader(stage)
    edit(lab.services_file, "mode: auto", "mode: shadow")
    reader.node.ctl_text("apply", "-f", str(lab.services_file))
    lab.until(lambda: reader.node.service()["lease"]["enforcement"] == "none", 30, "a lease that is not enforced")
    stage.expect("in shadow there is no switchover" in stage.ctl_refused("site-c", "promote", "site-b"), "a primary that serves is not moved by a try")
    lab.with_nothing_under_way(lab.a.kill)
    reader.sees("mode is shadow")
    reader.node.ctl_text("promote", "site-b", "--no-wait")
    reader.sees("does not enforce the lease").types("approve")
    stage.moved()
    stage.counts(lost=0)


@scenario(suite="on-call")
def both_servers_are_down_and_then_only_an_old_primary_is_left(stage: Stage) -> None:
    lab, reader = stage.lab, Reader(stage)
    lab.b.kill_postgres()
    reader.sees("no, lease_guard does not answer")
    lab.a.kill_postgres()
    reader.sees("no standby answers")
    lab.server("site-b").start()
    stage.moved(60)
    lab.server("site-a").start()
    reader.sees("site-a still runs as an old primary")
    reader.node.ctl_text("resume")
    lab.b.kill_postgres()
    reader.sees("not moved: site-b still runs as an old primary")
    lab.server("site-b").start()
    stage.client.await_acks(20, lab.b.address, 60)


@scenario(suite="on-call", timing={"hold_down": "120s", "local_grace": "120s"})
def coordinators_the_stream_and_the_application_are_missing_in_turn(stage: Stage) -> None:
    lab, reader = stage.lab, Reader(stage)
    lab.node("site-b").kill()
    reader.sees("no, its coordinator is silent")
    lab.node("site-a").kill()
    reader.sees("last knew a leader")
    lab.until(lambda: "a1, b1" in reader.node.service()["way_out"], 30, "a way out that names both")
    stage.restart_nodes(("site-a", "site-b"))
    lab.await_ready()
    lab.node("site-c").kill()
    reader.node = lab.node("site-a")
    reader.sees("coordinators would be left")
    lab.node("site-b").kill()
    reader.sees("has stopped writing")
    stage.restart_nodes(("site-b", "site-c"))
    lab.await_ready()
    lab.server("site-a").execute("ALTER ROLE replicator NOLOGIN")
    lab.server("site-a").execute("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    reader.sees("it has received nothing for")
    lab.server("site-a").execute("ALTER ROLE replicator LOGIN")
    lab.await_ready()
    lab.a.appctl("stop")
    reader.sees("fails its health check").types("takeover")
    lab.await_ready()


@scenario(suite="on-call")
def a_primary_that_refuses_every_login_is_not_said_to_take_writes(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-a")
    server.execute("ALTER DATABASE coord ALLOW_CONNECTIONS false")
    server.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'coord'")
    lab.a.appctl("stop")
    reader = Reader(stage).sees("no node can write at primary")
    lab.until(lambda: "not currently accepting" in " ".join(reader.node.ctl_text("status").split()), 60, "status has the server's error")
    server.execute("ALTER DATABASE coord ALLOW_CONNECTIONS true")
    reader.sees("fails its health check").types("takeover")
    lab.await_ready()
    stage.expect(reader.node.service()["primary"] == "site-a", "the service has stayed")


@scenario(suite="on-call")
def a_move_waits_for_its_standby_and_then_for_dns(stage: Stage) -> None:
    lab, reader = stage.lab, Reader(stage)
    right = lab.services_file.read_text(encoding="utf-8")
    wrong = right.replace(ZONE, "example.invalid").replace("mode: auto", "mode: propose")
    lab.services_file.write_text(wrong, encoding="utf-8")
    reader.node.ctl_text("apply", "-f", str(lab.services_file))
    lab.with_nothing_under_way(lab.a.kill)
    reader.sees("waits for approval")
    block = lab.server("site-b").data_dir / "postgresql.auto.conf.tmp"
    block.mkdir()  # the sever fails until the server is frozen; frozen first, it would soon make approve refuse
    reader.types("approve")
    standby = lab.server("site-b").pids()
    send(signal.SIGSTOP, standby)
    block.rmdir()
    reader.sees("waits for a standby")
    send(signal.SIGCONT, standby)
    reader.sees("waits for the action").types("skip")
    lab.until(lambda: stage.operations()[0]["state"] == "done", 60, "the operation done")
    lab.services_file.write_text(right, encoding="utf-8")
    reader.node.ctl_text("apply", "-f", str(lab.services_file))
    reader.node.ctl_text("takeover", timeout_s=60)
    stage.moved()
    stage.counts(lost=0)


@scenario(suite="on-call", nodes=("a1", "b1", "c1", "b2", "c2"))
def a_promotion_whose_node_is_lost_is_finished_as_the_runbook_says(stage: Stage) -> None:
    """pg_promote fails after the point of no return, and another node takes the place of the one that tried."""
    lab, c = stage.lab, stage.lab.node("c1")
    first, second, target = lab.node("b1"), lab.node("b2"), lab.server("site-b")
    lab.server("site-a").execute("ALTER FUNCTION pg_promote RENAME TO pg_promote_gone", "coord")
    lab.server("site-a").await_replayed(target)
    lab.await_ready()
    c.ctl_text("promote", "site-b", "-s", "app", "--no-wait")
    lab.until(lambda: "does not exist" in str(c.service()), 30, "pg_promote fails")
    second.kill()
    first.kill()
    lab.until(lambda: "its node b1 is not in contact" in str(c.service()), 30, "the lost node is named")
    second.config_file.write_text(dataclasses.replace(second, postgres=first.postgres).config_text(), encoding="utf-8")
    second.start()
    lab.until(lambda: "run SELECT pg_promote() at this site's standby" in str(c.service()), 120, "the attempt has run out, and the way out is named")
    stage.expect(target.in_recovery(), "the other node does not promote")
    target.execute("SELECT pg_promote()", "postgres")
    lab.until(lambda: lab.try_write("site-b"), 60, "site-b takes writes")
    lab.until(lambda: c.read("incidents")["incidents"][0]["state"] == "done", 60, "the operation is done")
    stage.counts(lost=0)


@scenario(suite="on-call", timing={"local_grace": "300s"})
def logins_that_hang_do_not_use_up_the_primarys_connections(stage: Stage) -> None:
    """Every login reads this catalog, after its timeout for authentication has ended."""
    holder = psycopg2.connect(stage.lab.server("site-a").conninfo(USER, "postgres", local=True))
    cursor = holder.cursor()
    cursor.execute("LOCK pg_db_role_setting")
    for writer in stage.lab.writers:
        writer.hold()
    time.sleep(90)
    cursor.execute("SELECT count(*) FROM pg_locks WHERE NOT granted")
    hanging = cursor.fetchone()[0]
    holder.close()
    said = stage.lab.server("site-a").log.read_text(encoding="utf-8")
    stage.expect("remaining connection slots" not in said and "too many c" not in said, f"{hanging} logins hang after 90 s, and none was turned away")
    stage.await_health("ok", "site-b is ready")
    stage.nothing_moved()


@scenario(suite="on-call", profile="region")
def coordd_may_be_stopped_as_soon_as_pause_has_returned(stage: Stage) -> None:
    stage.lab.replicate("sync")
    stage.lab.node("site-a").ctl_text("pause", "--for", "10m", "--reason", "upgrade")
    writes_without_coordd(stage)
    stage.expect(stage.lab.server("site-a").execute("SHOW synchronous_standby_names") == [("",)], "and need no standby")


@scenario(suite="on-call", profile="region")
def coordd_may_be_stopped_as_soon_as_a_second_pause_has_returned(stage: Stage) -> None:
    """The restart has closed the guard again."""
    stage.lab.node("site-a").ctl_text("pause")
    stage.lab.server("site-a").stop()
    stage.lab.server("site-a").start()
    stage.lab.node("site-a").ctl_text("pause")
    writes_without_coordd(stage)


@scenario(suite="on-call", profile="region")
def coordd_may_be_stopped_as_soon_as_shadow_is_applied(stage: Stage) -> None:
    file = stage.lab.services_file
    edit(file, "mode: auto", "mode: shadow")
    stage.lab.node("site-a").ctl_text("apply", "-f", str(file))
    writes_without_coordd(stage)


def writes_without_coordd(stage: Stage) -> None:
    lab = stage.lab
    lab.node("site-a").kill()
    lab.until(lambda: lab.node("site-c").service()["lease"]["state"] != "live", 60, "the end of the lease")
    stage.expect(lab.try_write("site-a"), "writes go on without the node")
