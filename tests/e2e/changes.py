"""The main steps of docs/changes.md, with one service and no site loss in between."""
from __future__ import annotations

import re
import socket
import subprocess
import time

from lab.coord import CoordNode
from lab.files import append, edit
from lab.nameserver import KEY_NAME, SERVICE_NAME, ZONE
from lab.postgres import BIN, USER
from tests.e2e.by_hand import fear_paused_guests
from tests.e2e.scenario import Stage, scenario
from tests.e2e.three_databases import THREE
from tests.e2e.wrong_servers import PORT, QUIET, copy_of, restart_with, shop_entry


@scenario(suite="on-call", timing=QUIET, **THREE)  # the burst of WAL may stall a slow machine
def the_partners_site_is_retired(stage: Stage) -> None:
    lab, primary, witness = stage.lab, stage.lab.server("site-a"), stage.lab.node("site-c")
    apply = ("apply", "-f", str(lab.services_file))
    lab.replicate("sync")  # first: without a slot site-d cannot stay the partner
    lab.stream_from_slot("site-d")
    edit(lab.services_file, re.search(r"      - site: site-b\n(        .*\n)+", lab.services_file.read_text(encoding="utf-8"))[0], "")
    stage.expect("then stop PostgreSQL at the missing one" in stage.ctl_refused("site-c", *apply), "the partner cannot be taken out")
    lab.server("site-b").stop()
    lab.until(lambda: "site-d holds every acknowledged write" in witness.ctl_text("status"), 30, "another partner")
    witness.ctl_text(*apply)
    witness.ctl_text("members", "remove", "b1")
    for setting in ("max_wal_size = '32MB'", "wal_keep_size = 0"):
        primary.execute(f"ALTER SYSTEM SET {setting}")
    primary.execute("SELECT pg_reload_conf()")
    primary.execute("SELECT pg_logical_emit_message(true, 'x', repeat('x', 1 << 20)) FROM generate_series(1, 70)")
    lab.until(lambda: "slot site_b keeps more WAL" in str(lab.node("site-a").status()), 60, "a warning of its slot")
    primary.execute("SELECT pg_drop_replication_slot('site_b')")
    lab.until(lambda: lab.node("site-a").service()["health"] == "ok" and lab.try_write("site-a"), 60, "writes, and no warning")


@scenario(suite="on-call")
def a_renamed_service_fails_over(stage: Stage) -> None:
    lab, witness = stage.lab, stage.lab.node("site-c")
    witness.ctl_text("takeover")
    witness.ctl_text("pause", "app")
    lab.node("site-a").kill()
    edit(lab.services_file, "name: app\n", "name: shop\n")
    lab.until(lambda: witness.ctl_text("apply", "-f", str(lab.services_file)), 30, "the end of the lease")
    for node in (lab.node("site-a"), lab.node("site-b")):
        node.kill()
        edit(node.config_file, "service: app", "service: shop")
        node.start()
    lab.until(lambda: witness.ctl_text("arm", "shop"), 30, "the armed service")
    lab.until(lambda: "renamed, delete this TXT record" in witness.ctl_text("status"), 60, "a warning of the old record")
    subprocess.run(["nsupdate", "-y", f"hmac-sha256:{KEY_NAME}:{lab.dns.secret}"], text=True, timeout=10, check=True,
                   input=f"server {lab.dns.address} {lab.dns.port}\nzone {ZONE}\nupdate delete _coord.{SERVICE_NAME} TXT\nsend\n")
    stage.expect("no failover and no switchover" in stage.ctl_refused("site-c", "drill", "check"), "the new service has no history")
    lab.until(lambda: witness.status()["services"][0]["health"] == "ok", 90, "the end of the warning")
    lab.a.kill()
    lab.until(lambda: lab.b.address in lab.dns.addresses() and lab.try_write("site-b"), 60, "DNS and writes at site-b")


@scenario(suite="on-call", nodes=("a1", "b1", "b2", "c1", "c2"), timing=QUIET)
def an_old_entry_at_the_sites_first_node_does_not_displace_the_second(stage: Stage) -> None:
    """The server has moved from the host of b1 to that of b2."""
    lab, old, new = stage.lab, stage.lab.node("b1"), stage.lab.node("b2")
    entry = re.search(r"local:\n(  .*\n)+", old.config_text())[0]

    def await_executor(name: str, ready: bool) -> None:
        lab.until(lambda: {"executor": name, "ready": ready}.items() <= lab.node("c1").service()["sites"][1].items(), 60, f"{name} as the executor")

    old.kill()
    new.kill()
    edit(old.config_file, entry, entry.replace("/site-b/", "/gone/"))
    append(new.config_file, entry)
    new.start()
    await_executor("b2", True)
    old.start()
    lab.await_ready(60)
    new.kill()
    await_executor("b1", False)
    new.start()
    await_executor("b2", True)


@scenario(suite="on-call", nodes=("a1", "a2", "b1", "c1", "c2"), timing=QUIET)
def a_primary_that_may_be_a_guest_moves_to_another_host_in_a_pause(stage: Stage) -> None:
    """First without the pause, as after a crash of the host; then back, as planned."""
    lab, first, second, witness = stage.lab, stage.lab.node("a1"), stage.lab.node("a2"), stage.lab.node("c1")
    entry = re.search(r"local:\n(  .*\n)+", first.config_text())[0]

    def move(old: CoordNode, new: CoordNode) -> None:
        old.kill()
        new.kill()
        lab.server("site-a").stop()
        edit(old.config_file, entry, "")
        append(new.config_file, entry)
        lab.server("site-a").start()
        new.start()
        old.start()

    def resume_at(name: str) -> None:
        lab.until(lambda: {"holder": name, "state": "live"}.items() <= witness.service()["lease"].items(), 60, f"the lease at {name}")
        witness.ctl_text("resume")
        lab.until(lambda: witness.service()["lease"]["enforcement"] != "none" and lab.try_write("site-a"), 60, "writes under the lease")

    fear_paused_guests(stage)
    move(first, second)
    stage.await_health("critical", "may be a paused guest")
    stage.expect_writes(not lab.try_write("site-a"), "the server is closed")
    witness.ctl_text("pause")
    resume_at("a2")
    witness.ctl_text("pause")
    move(second, first)
    resume_at("a1")
    stage.nothing_moved()


def start_copy(stage: Stage) -> str:
    """A restored backup of the primary runs on the next port. Returns the lines of a node's file that list it as the service's server."""
    lab, server = stage.lab, stage.lab.server("site-a")
    copy = copy_of(server, "copy")
    append(copy / "lab.conf", f"port = {PORT + 1}\nlease_guard.socket = '{server.run_dir}/shop.sock'\n")
    lab.processes.start("copy", [str(BIN / "postgres"), "-D", str(copy)], lab.work / "log/copy.log", user=USER)
    return "local:\n" + shop_entry(server, copy, "app")


@scenario(suite="on-call", nodes=("a1", "a2", "b1", "c1", "c2"), timing=QUIET)
def a_copy_at_the_sites_second_node_gets_no_lease_in_a_pause(stage: Stage) -> None:
    """The real primary would stay open after the pause, and after a failover."""
    lab, first, second, witness = stage.lab, stage.lab.node("a1"), stage.lab.node("a2"), stage.lab.node("c1")
    append(second.config_file, start_copy(stage))
    witness.ctl_text("pause")
    second.kill()
    second.start()
    first.kill()
    lab.until(lambda: "a different one answers" in witness.ctl_text("events"), 60, "an alarm about the copy")
    first.start()
    lab.until(lambda: {"holder": "a1", "state": "live"}.items() <= witness.service()["lease"].items(), 60, "the lease at the first node again")


@scenario(suite="on-call", timing=QUIET)
def a_copy_in_the_file_of_the_primarys_node_gets_no_lease_in_a_pause(stage: Stage) -> None:
    lab, witness = stage.lab, stage.lab.node("site-c")
    right, entry = lab.node("site-a").config_text(), start_copy(stage)
    witness.ctl_text("pause")
    restart_with(stage, re.sub(r"local:\n(  .*\n)+", entry, right))
    lab.until(lambda: "a different one answers" in witness.ctl_text("events"), 60, "an alarm about the copy")
    lab.until(lambda: witness.service()["lease"]["state"] != "live", 30, "the end of the lease")
    stage.expect(lab.try_write("site-a"), "the primary still takes writes")
    restart_with(stage, right)
    lab.until(lambda: witness.service()["lease"]["state"] == "live", 60, "a lease for the primary")


def add_anew_as_shop(stage: Stage) -> str:
    """The pause of the old service leaves the primary open. Its node is stopped; returns the file that this node should have."""
    lab, a, b, witness = stage.lab, stage.lab.node("site-a"), stage.lab.node("site-b"), stage.lab.node("site-c")
    witness.ctl_text("pause", "app")
    lab.until(lambda: witness.service()["lease"]["enforcement"] == "none", 30, "an open guard")
    a.kill()
    edit(lab.services_file, "name: app\n", "name: shop\n")
    lab.until(lambda: witness.ctl_text("apply", "-f", str(lab.services_file)), 30, "the end of the lease")
    b.kill()
    edit(b.config_file, "service: app", "service: shop")
    b.start()
    return a.config_text().replace("service: app", "service: shop")


@scenario(suite="on-call", timing=QUIET)
def a_primary_that_the_probes_cannot_log_in_to_is_not_closed_for_its_first_lease(stage: Stage) -> None:
    lab, witness, server = stage.lab, stage.lab.node("site-c"), stage.lab.server("site-a")
    right, hba = add_anew_as_shop(stage), server.data_dir / "pg_hba.conf"
    allowed = hba.read_text(encoding="utf-8")
    hba.write_text("local all coord_local reject\nhost all coord all reject\n" + allowed, encoding="utf-8")
    server.stop()
    server.start()
    restart_with(stage, right)
    lab.until(lambda: "has not yet answered" in witness.service("shop")["summary"] and lab.try_write("site-a"), 60, "the reason in status, and writes")
    stage.expect("would get no lease" in stage.ctl_refused("site-c", "arm", "shop"), "nothing closes it")
    hba.write_text(allowed, encoding="utf-8")
    server.execute("SELECT pg_reload_conf()")
    lab.until(lambda: witness.service("shop")["lease"]["state"] == "live", 60, "its lease")


@scenario(suite="on-call", timing=QUIET)
def an_answer_at_a_former_address_earns_no_first_lease(stage: Stage) -> None:
    lab, witness, standby = stage.lab, stage.lab.node("site-c"), stage.lab.server("site-b")
    standby.stop()  # the lease waits for it
    restart_with(stage, add_anew_as_shop(stage))
    lab.until(lambda: "site-b is seen to be a standby" in witness.service("shop")["summary"], 60, "the wait for the standby")
    time.sleep(2)  # the probe has reached the server, and the guard was asked since
    edit(lab.services_file, f"port: {PORT}", f"port: {PORT + 7}", 1)
    witness.ctl_text("apply", "-f", str(lab.services_file), "--force=address")
    standby.start()
    lab.until(lambda: witness.service("shop")["sites"][1]["role"] == "standby", 60, "the standby")
    time.sleep(2)  # several renewals
    stage.expect(witness.service("shop")["primary"] is None, f"no lease: {witness.service('shop')['summary']}")


@scenario(suite="on-call", timing=QUIET)
def a_copy_gets_no_first_lease_while_the_primary_is_open(stage: Stage) -> None:
    lab, witness = stage.lab, stage.lab.node("site-c")
    entry, right = start_copy(stage).replace("service: app", "service: shop"), add_anew_as_shop(stage)
    lab.until(lambda: witness.ctl_text("arm", "shop"), 30, "the armed service")
    restart_with(stage, re.sub(r"local:\n(  .*\n)+", entry, right))
    lab.until(lambda: witness.service("shop")["primary"] or "a different one answers" in witness.service("shop")["summary"], 60, "a lease, or its refusal")
    time.sleep(2)  # several renewals
    stage.expect_writes(witness.service("shop")["primary"] is None and lab.try_write("site-a"), f"no lease: {witness.service('shop')['summary']}")
    restart_with(stage, right)
    lab.until(lambda: witness.service("shop")["lease"]["state"] == "live", 60, "a lease for the primary")


@scenario()
def a_file_whose_apply_was_interrupted_does_not_arrive_later(stage: Stage) -> None:
    """The new service's servers hang, so the node is still trying them when the person gives up."""
    lab, node, wrong = stage.lab, stage.lab.node("site-c"), stage.lab.work / "wrong.yaml"
    right = lab.services_file.read_text(encoding="utf-8")
    other = right.split("services:\n")[1].split("    takeover:")[0].replace("name: app", "name: other").replace(str(PORT), str(PORT + 1))
    wrong.write_text(right.replace("mode: auto", "mode: shadow") + other, encoding="utf-8")
    coordctl = str(node.programs / "coordctl")
    lab.processes.run([coordctl, "pki", "client", str(node.authority), "anna", "--role", "operator"], user=USER)
    for command in (node.ctl_argv(), [coordctl, "--server", node.api, "--pki", str(node.authority / "anna")]):
        since = len(node.log.read_text(encoding="utf-8"))
        with socket.create_server((lab.b.address, PORT + 1)) as server, subprocess.Popen([*command, "apply", "-f", str(wrong)]) as apply:
            server.settimeout(20)
            with server.accept()[0]:
                apply.kill()
                apply.wait()
                time.sleep(0.3)  # for the node to learn of it
        node.await_log("event=apply_abandoned", since)
    stage.expect([service["mode"] for service in node.status()["services"]] == ["auto"], "nothing of the file is applied")
