"""What `coordctl status` says while something is wrong: a person must never read ok when the service is lost, or could not be saved."""
from __future__ import annotations

import re
import shutil
import socket
import time

from lab.files import edit
from lab.network import POSTGRES_PORT
from lab.postgres import USER
from tests.e2e.scenario import Stage, scenario


def summaries_until(stage: Stage, site: str, last: str, timeout_s: float = 60) -> list[str]:
    """Each new summary of the service, as that site's node gives it, up to one that holds `last`."""
    said: list[str] = []

    def look() -> bool:
        summary = stage.lab.node(site).service()["summary"]
        if not said or said[-1] != summary:
            said.append(summary)
        return last in summary

    stage.lab.until(look, timeout_s, f"a summary with {last!r}; there were {said}")
    return said


@scenario(profile="region", timing={"hold_down": "5s", "local_grace": "0s"})
def a_site_that_dies_is_told_at_once_and_its_failover_counted_down(stage: Stage) -> None:
    lab = stage.lab
    lab.with_nothing_under_way(lab.a.kill)
    said = summaries_until(stage, "site-b", "operation ")
    silent = next((number for number, text in enumerate(said) if "site-a does not answer, for " in text), None)
    down = next((number for number, text in enumerate(said) if "site-a is down" in text), None)
    stage.expect(silent is not None and down is not None and silent < down, f"it was silent before it was down: {said}")
    left = [int(found[1]) for text in said if (found := re.search(r"a failover to site-b starts in (\d+) s", text))]
    stage.expect(len(left) > 2 and left == sorted(left, reverse=True) and left[0] <= 5, f"the failover was counted down: {left}")
    stage.moved()


@scenario()
def one_wrong_digit_in_the_services_file_moves_nothing(stage: Stage) -> None:
    lab, c = stage.lab, stage.lab.node("site-c")
    right = lab.services_file.read_text(encoding="utf-8")
    wrong = right.replace(f"port: {POSTGRES_PORT}", f"port: {POSTGRES_PORT + 1}", 1)
    lab.services_file.write_text(wrong, encoding="utf-8")
    text = stage.ctl_refused("site-c", "apply", "-f", str(lab.services_file))
    stage.expect("PostgreSQL of site-a answers now, and not as this file says" in text and "refused" in text, "the refusal says why")
    hosts = {lab.a.address: lab.b.address, lab.b.address: lab.a.address}
    lab.services_file.write_text(re.sub("(?<=host: )[0-9.]+", lambda host: hosts[host[0]], right), encoding="utf-8")
    text = stage.ctl_refused("site-c", "apply", "-f", str(lab.services_file))
    stage.expect("PostgreSQL of site-a answers now" in text and "server is in hot standby mode" in text, "nor are the two hosts exchanged")
    lab.services_file.write_text(wrong, encoding="utf-8")
    c.ctl_text("apply", "-f", str(lab.services_file), "--force=address")
    said = summaries_until(stage, "site-c", "nobody reaches PostgreSQL of site-a")
    time.sleep(5)  # metro: a primary that is lost is replaced in 2
    stage.expect(c.service()["health"] != "ok", said[-1])
    stage.nothing_moved()
    lab.services_file.write_text(right, encoding="utf-8")
    c.ctl_text("apply", "-f", str(lab.services_file))
    lab.await_ready()
    stage.nothing_moved()


@scenario()
def what_one_host_alone_lacks_is_told_at_the_others(stage: Stage) -> None:
    lab, a, c = stage.lab, stage.lab.node("site-a"), stage.lab.node("site-c")
    right, secret = lab.services_file.read_text(encoding="utf-8"), lab.work / "password"
    secret.write_text("geheim\n", encoding="utf-8")
    secret.chmod(0o600)
    shutil.chown(secret, USER)
    lab.processes.end(c.child, patience_s=60)
    with c.config_file.open("a", encoding="utf-8") as file:
        file.write(("" if "secrets:" in c.allowed else "secrets:\n") + f'  - {{ name: new, from: "file:{secret}", for: [ {lab.a.address} ] }}\n')
    c.start()
    lab.await_ready()
    lab.services_file.write_text(right.replace(f"port: {POSTGRES_PORT}", f"port: {POSTGRES_PORT}, password: new", 1), encoding="utf-8")
    text = stage.ctl_refused("site-c", "apply", "-f", str(lab.services_file))
    stage.expect("tried by a1): this host lists no secret new" in text, f"a password that only the asked node has is refused: {text}")
    lab.services_file.write_text(right.replace("program: start-app", "program: unlisted"), encoding="utf-8")
    a.ctl_text("apply", "-f", str(lab.services_file))
    lab.until(lambda: "b1: service app: this host lists no program unlisted" in c.ctl_text("status"), 60, "the standby's warning at the witness")
    stage.expect(c.service()["health"] == "warning", c.service()["summary"])
    lab.services_file.write_text(right, encoding="utf-8")
    a.ctl_text("apply", "-f", str(lab.services_file))
    lab.await_ready()
    stage.nothing_moved()


@scenario(suite="on-call")
def a_password_file_that_the_next_start_could_not_use_is_told(stage: Stage) -> None:
    lab, server, secret = stage.lab, stage.lab.server("site-a"), stage.lab.work / "password"
    secret.write_text("first\n", encoding="utf-8")
    secret.chmod(0o600)
    shutil.chown(secret, USER)
    lab.node("site-c").ctl_text("pause", "app")
    for node in lab.nodes:
        lab.processes.end(node.child, patience_s=60)
        with node.config_file.open("a", encoding="utf-8") as file:
            file.write(("" if "secrets:" in node.allowed else "secrets:\n") + f'  - {{ name: probe, from: "file:{secret}", for: [ {lab.a.address} ] }}\n')
        node.start()
    witness, hba = lab.node("site-c"), server.data_dir / "pg_hba.conf"
    lab.until(lambda: witness.ctl("resume", "app"), 60, "the end of the pause")
    lab.await_ready()
    edit(lab.services_file, f"port: {POSTGRES_PORT}", f"port: {POSTGRES_PORT}, password: probe", 1)
    before = server.execute("SELECT now()")[0][0]
    witness.ctl_text("apply", "-f", str(lab.services_file))
    server.execute("ALTER ROLE coord PASSWORD 'first'")
    hba.write_text("host all coord all scram-sha-256\n" + hba.read_text(encoding="utf-8"), encoding="utf-8")
    server.execute("SELECT pg_reload_conf()")
    lab.await_ready()
    lab.until(lambda: server.execute(f"SELECT count(*) >= 6 FROM pg_stat_activity WHERE usename = 'coord' AND backend_start > '{before}'")[0][0], 30,
              "all probes have read the first password")
    secret.write_text("second\n", encoding="utf-8")
    stage.await_health("warning", "secret probe has changed, but the server still takes the old password")
    server.execute("ALTER ROLE coord PASSWORD 'second'")
    lab.until(lambda: "probe" not in witness.ctl_text("status"), 60, "the end of the warning")
    stage.nothing_moved()


@scenario()
def an_address_that_dns_does_not_give_is_told_before_the_disaster(stage: Stage) -> None:
    lab, c = stage.lab, stage.lab.node("site-c")
    right = lab.services_file.read_text(encoding="utf-8")
    lab.services_file.write_text(right.replace(f" address: {lab.a.address}\n", " address: 203.0.113.9\n"), encoding="utf-8")
    c.ctl_text("apply", "-f", str(lab.services_file))
    said = summaries_until(stage, "site-c", ", not 203.0.113.9 (site-a)")
    stage.expect(c.service()["health"] == "warning" and "coordctl takeover app; or correct" in c.service()["way_out"], said[-1])
    lab.services_file.write_text(right, encoding="utf-8")
    c.ctl_text("apply", "-f", str(lab.services_file))
    summaries_until(stage, "site-c", "site-b is ready")
    lab.until(lambda: c.service()["names"], 60, "what DNS answers")
    stage.expect(f" is {lab.a.address} at 1 of 1 authorities, ttl 1" in c.ctl_text("status"), "status shows what DNS answers")
    stage.nothing_moved()


@scenario(timing={"local_grace": "15s"})  # time for the server's restart
def a_server_that_knows_a_later_epoch_is_named_until_it_is_restarted(stage: Stage) -> None:
    """This happens after a trial, when the cluster is made anew while the server keeps running."""
    lab, a = stage.lab, stage.lab.server("site-a")
    with socket.socket(socket.AF_UNIX) as guard:
        guard.connect(str(a.guard_socket))
        guard.sendall(b"close epoch=99\n")
        stage.expect(guard.recv(100) == b"ok\n", "its guard has closed epoch 99")
    said = summaries_until(stage, "site-a", "knows a later epoch")
    stage.expect(lab.node("site-a").service()["way_out"] == "make sure that every other server is a standby; then restart PostgreSQL at site-a",
                 f"its own node knows why: {said[-1]}")
    said = summaries_until(stage, "site-c", "refuses all writes, for ")
    stage.expect(lab.node("site-c").service()["health"] == "critical", f"every other node sees it: {said[-1]}")
    stage.expect("coordctl status at node a1" in lab.node("site-c").service()["way_out"], "and sends the operator to that node")
    a.stop()
    a.start()
    lab.await_ready()
    time.sleep(1)
    stage.nothing_moved()
