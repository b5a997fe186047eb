"""People are told when clients cannot use a primary that no node accuses. The messages of a failover are in data_center.py."""
from __future__ import annotations

import contextlib
import time
from typing import Iterator

import yaml

from tests.e2e.databases import lock_catalog
from tests.e2e.scenario import Stage, scenario
from tests.e2e.wrong_servers import QUIET, copy_of, restart_with
from tests.integration.fake_receivers import Receivers


@contextlib.contextmanager
def chat_of(stage: Stage) -> Iterator[list[str]]:
    """Gives the service a chat as its receiver, and yields the messages that arrive there."""
    lab, node = stage.lab, stage.lab.node("site-c")
    with contextlib.closing(Receivers(lab.network.name_server)) as receivers:
        for one in lab.nodes:
            stage.restart_with_secrets(one, {"chat": receivers.secret("plain")})
        services = yaml.safe_load(lab.services_file.read_text(encoding="utf-8"))
        services["services"][0]["notify"] = [{"to": "chat", "every": "2s"}]
        lab.services_file.write_text(yaml.safe_dump(services), encoding="utf-8")
        lab.until(lambda: node.ctl_text("apply", "-f", str(lab.services_file)), 30, "the receiver applied")
        # Else hanging logins would find no node with an open session, and the server would count as failed.
        written = f"SELECT count(*) FROM coord.canary WHERE written_at > to_timestamp({time.time()})"
        lab.until(lambda: lab.server("site-a").execute(written, "coord") == [(len(lab.nodes),)], 30, "each node has written again")
        lab.await_ready()
        yield receivers.chat


def await_message(stage: Stage, chat: list[str], words: str) -> None:
    stage.lab.until(lambda: chat and words in chat[-1], 60, f"a message that says: {words}")
    stage.say(f"  chat: {chat[-1]}")


@scenario(timing=QUIET)
def people_are_told_of_a_primary_that_nobody_can_use(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-a")
    copy = copy_of(server, "copy")
    with chat_of(stage) as chat:
        reader, _ = lock_catalog(server, "postgres", "pg_authid", "pg_roles")
        await_message(stage, chat, "answers no new client")
        reader.close()
        await_message(stage, chat, "app is served from site-a")

        for names, words in (("absent", "no standby in its synchronous_standby_names is connected"), ("*", "app is served from site-a")):
            server.execute(f"ALTER SYSTEM SET synchronous_standby_names = '{names}'")
            server.execute("SELECT pg_reload_conf()")
            await_message(stage, chat, words)

        right = lab.node("site-a").config_file.read_text(encoding="utf-8")
        restart_with(stage, right.replace(f"data_dir: {server.data_dir}\n", f"data_dir: {copy}\n"))
        await_message(stage, chat, "another server answers at guard_socket")
        restart_with(stage, right)
        await_message(stage, chat, "app is served from site-a")
    stage.nothing_moved()


@scenario(timing={**QUIET, "ttl": "30s"})
def people_are_told_of_a_primary_that_is_a_standby_under_a_live_lease(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-a")
    with chat_of(stage) as chat:
        server.stop()
        (server.data_dir / "standby.signal").touch()
        server.start()
        await_message(stage, chat, "still a standby and its lease is live: nothing is written anywhere. Way out: SELECT pg_promote() at site-a")
        server.execute("SELECT pg_promote()")
        await_message(stage, chat, "app is served from site-a")
    stage.nothing_moved()


@scenario(isolated=True, timing=QUIET)
def people_are_told_of_a_lost_standby_that_the_leader_cannot_give_up(stage: Stage) -> None:
    """site-b hands the renewals on, so the lease lives. But the order to go on alone could not reach site-a."""
    lab = stage.lab
    lab.replicate("sync_degradable")
    with chat_of(stage) as chat:
        lab.await_leader_at(lambda leader: leader == "c1")
        lab.await_in_sync("site-b")
        for name in ("b1", "c1"):  # a leader that a person has chosen keeps the lead
            lab.node("site-c").ctl_text("members", "transfer", name)
        lab.network.cut_between("site-a", "site-c")
        lab.until(lambda: any(not member["heard"] for member in lab.node("site-c").ctl("members", "list")["members"]), 30, "the leader missing a1")
        lab.b.kill_postgres()
        await_message(stage, chat, "its standby site-b does not stream, and the leader does not reach its coordinator")
        lab.node("site-c").ctl_text("members", "transfer", "b1")
        await_message(stage, chat, "app is served from site-a")
        # Ask the leader, which has sent the message: a follower may apply that entry a moment later.
        stage.expect(not lab.node("b1").service()["replication"]["in_sync"], "the outage was over only when writes no longer waited")
        stage.client.await_acks(30, lab.a.address)
    lab.server("site-b").start()
    stage.nothing_moved()


@scenario(suite="on-call", mode="propose")
def people_are_told_by_another_node_when_the_leader_does_not_reach_them(stage: Stage) -> None:
    lab, node = stage.lab, stage.lab.node("c1")
    with chat_of(stage) as chat:
        (node.directory / "chat.secret").write_text("http://127.0.0.1:9/chat\n", encoding="utf-8")
        node.kill()
        since = node.log.stat().st_size
        node.start()
        node.await_log("event=acting", since, 30)  # until then the others may name it as the leader that it was
        lab.await_leader_at(lambda leader: leader == "c1", 60)
        lab.a.kill()
        await_message(stage, chat, "coordctl approve")


@scenario(suite="on-call")
def people_are_told_by_the_last_node_that_is_left(stage: Stage) -> None:
    lab = stage.lab
    with chat_of(stage) as chat:
        lab.c.kill()
        lab.a.kill()
        lab.until(lambda: any("Coordinator b1 has known no leader" in text for text in chat), 120, "a message without a majority")
        lab.node("c1").start()
        lab.until(lambda: "Coordinator b1 knows a leader again." in chat, 60, "its end")
