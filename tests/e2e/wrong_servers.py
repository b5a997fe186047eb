"""A server that must not lead: without its guard, of another database, an older copy, a clone. Whatever is typed, the primary serves on."""
from __future__ import annotations

import re
import shutil
import subprocess
import time
from pathlib import Path

from lab.files import edit
from lab.postgres import BIN, PORT, USER, PostgresSite
from tests.e2e.rejoins import await_whole
from tests.e2e.scenario import Stage, scenario

QUIET = {"hold_down": "120s", "local_grace": "120s"}  # nothing moves by itself while a server is exchanged
FORCE = ("--force", "ready,standby,gap", "--reason", "a test", "--confirm", "app")


def await_obstacle(stage: Stage, site: str, words: str) -> None:
    def look() -> bool:
        found = next(place for place in stage.lab.node("site-c").service()["sites"] if place["site"] == site)
        return not found["ready"] and words in (found["obstacle"] or "")
    stage.lab.until(look, 30, f"{site} is not ready: {words}")
    stage.say(f"  {site} is not ready: {words}")


def nobody_moves_it(stage: Stage, repair: str) -> None:
    """Checks that a promotion is refused before anything is fenced, even with an override; that the refusal names the repair; and that clients notice nothing."""
    for force in ((), FORCE):
        text = stage.ctl_refused("site-c", "promote", "site-b", "-s", "app", *force)
        stage.expect(repair in text, f"the refusal says: {repair}")
    before = len(stage.client.acks())
    stage.lab.until(lambda: len(stage.client.acks()) > before + 20, 10, "writes go on")
    service = stage.lab.node("site-c").service()
    stage.expect(service["primary"] == "site-a" and service["lease"]["state"] == "live" and not stage.operations(),
                 "site-a is the primary under a live lease, and no operation was started")


def copy_of(server: PostgresSite, name: str) -> Path:
    """Copies the running primary, like a nightly backup that is restored: the copy starts read-write."""
    target = server.directory / name
    server.processes.run([str(BIN / "pg_basebackup"), "-h", server.address, "-p", str(PORT), "-U", "replicator", "-D", str(target),
                          "-X", "stream", "--checkpoint=fast", "--no-sync"], user=USER, netns=server.namespace)
    (target / "standby.signal").unlink()  # lease_guard's seal: docs/lease_guard.md, 2
    return target


def refuses(server: PostgresSite, stage: Stage, seconds: float = 4) -> None:
    """Checks that the server refuses writes. Uses the site's own socket, so it tests whichever server runs there."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        stage.expect_writes(not stage.lab.try_write(server.site), "the server at site-a refuses a write")
        time.sleep(seconds / 4)


@scenario()
def a_standby_without_lease_guard_is_not_ready(stage: Stage) -> None:
    standby = stage.lab.server("site-b")
    standby.stop()
    standby._write_config()  # pylint: disable=protected-access  # a configuration tool that does not know of the guard
    standby.start()
    await_obstacle(stage, "site-b", "lease_guard does not answer")
    stage.lab.until(lambda: "lease_guard in" in stage.ctl_refused("site-c", "promote", "site-b", "-s", "app"), 30, "its node sees the server again")
    nobody_moves_it(stage, "start PostgreSQL with lease_guard in shared_preload_libraries")
    standby.stop()
    standby.enable_guard()
    standby.start()
    stage.lab.await_ready()
    stage.lab.node("site-c").ctl_text("promote", "site-b", "-s", "app", timeout_s=60)
    stage.moved()
    stage.counts(lost=0)


@scenario()
def a_standby_that_does_not_let_its_coordinator_in_is_not_ready(stage: Stage) -> None:
    """For example, pg_ident.conf lacks coord's line. The standby's guard answers and other nodes can probe it, but nobody could promote it."""
    primary = stage.lab.server("site-a")
    primary.execute("ALTER ROLE coord_local NOLOGIN")
    await_obstacle(stage, "site-b", "PostgreSQL does not let coordd in")
    nobody_moves_it(stage, "correct pg_hba.conf, pg_ident.conf or conninfo under local: at site-b")
    primary.execute("ALTER ROLE coord_local LOGIN")
    stage.lab.await_ready()
    stage.lab.node("site-c").ctl_text("promote", "site-b", "-s", "app", timeout_s=60)
    stage.moved()
    stage.counts(lost=0)


@scenario()
def a_primary_whose_socket_was_removed_is_told(stage: Stage) -> None:
    """A job that cleans /tmp does that. Clients and probes come by TCP and notice nothing, but a switchover would fail."""
    socket = stage.lab.server("site-a").run_dir / f".s.PGSQL.{PORT}"
    hidden = socket.rename(socket.with_name("hidden"))
    stage.lab.until(lambda: re.search("site-a may not work: coordd cannot log in .*No such file", stage.lab.node("site-c").ctl_text("status")), 60, "a warning")
    stage.await_health("warning", "node a1 has a warning")
    hidden.rename(socket)
    stage.await_health("ok", "site-b is ready")
    stage.nothing_moved()


@scenario(suite="on-call")
def a_login_that_keeps_failing_at_the_standby_is_told(stage: Stage) -> None:
    """The answer is that of a full server, which is no obstacle, since it may pass. So is a login that times out."""
    primary = stage.lab.server("site-a")
    primary.execute("ALTER ROLE coord_local CONNECTION LIMIT 0")
    stage.lab.until(lambda: "a failover of app to site-b may not work: coordd cannot log in" in stage.lab.node("site-c").ctl_text("status"), 60, "a warning")
    stage.await_health("warning", "a failover may not work")
    primary.execute("ALTER ROLE coord_local CONNECTION LIMIT -1")
    stage.lab.await_ready()


@scenario(suite="on-call")
def a_standby_that_the_old_primary_could_not_follow_is_told(stage: Stage) -> None:
    standby = stage.lab.server("site-b")
    standby.execute("ALTER SYSTEM SET max_worker_processes = 16")
    standby.stop()
    standby.start()
    stage.lab.until(lambda: "give both servers the same max_worker_processes" in stage.lab.node("site-c").ctl_text("status"), 60, "a warning")
    standby.execute("ALTER SYSTEM RESET max_worker_processes")
    standby.stop()
    standby.start()
    stage.lab.await_ready(timeout_s=60)


@scenario(restarts=True, timing={"local_grace": "60s"})  # time for the server's restart
def a_library_that_only_the_primary_preloads_is_told(stage: Stage) -> None:
    lab = stage.lab
    libraries = lab.server("site-a").execute("SHOW shared_preload_libraries")[0][0]

    def preload(site: str, library: str) -> None:
        with (lab.server(site).data_dir / "postgresql.auto.conf").open("a", encoding="utf-8") as settings:
            settings.write(f"shared_preload_libraries = '{library}, {libraries}'\n")

    preload("site-a", "auto_explain")
    lab.a.kill_postgres()
    lab.until(lambda: "after a move to site-b, app would run without auto_explain" in lab.node("site-c").ctl_text("status"), 60, "a warning")
    preload("site-b", "$libdir/auto_explain.so")
    lab.b.kill_postgres()
    lab.until(lambda: lab.node("site-b").service()["health"] == "ok", 60, "the end of the warning")


@scenario()
def a_standby_that_its_coordinator_may_not_promote_is_not_ready(stage: Stage) -> None:
    """A planned move would stop the primary and then fail for good, since nobody can grant a right at a standby."""
    primary, standby = stage.lab.server("site-a"), stage.lab.server("site-b")
    primary.execute("REVOKE EXECUTE ON FUNCTION pg_promote FROM coord_local", "coord")
    await_obstacle(stage, "site-b", "coordd lacks a right that a promotion needs")
    nobody_moves_it(stage, "or repeat the GRANTs of setup.sql")
    primary.execute("GRANT EXECUTE ON FUNCTION pg_promote TO coord_local", "coord")
    stage.lab.await_ready()
    if standby.execute("SELECT 1 FROM pg_settings WHERE name = 'allow_alter_system'"):  # since PostgreSQL 17
        with (primary.data_dir / "postgresql.conf").open("a", encoding="utf-8") as settings:
            settings.write("allow_alter_system = off\n")
        primary.execute("SELECT pg_reload_conf()")
        check = subprocess.run(stage.lab.node("site-c").ctl_argv("drill", "start", "app", "--mode", "check"), capture_output=True, text=True, timeout=120, check=False)
        stage.expect("could not be promoted: set allow_alter_system" in check.stdout, f"the check finds it at the primary, for the way home:\n{check.stdout}")
        with (standby.data_dir / "postgresql.conf").open("a", encoding="utf-8") as settings:
            settings.write("allow_alter_system = off\n")
        standby.execute("SELECT pg_reload_conf()")
        await_obstacle(stage, "site-b", "a promotion needs ALTER SYSTEM")
    primary.execute("REVOKE coord FROM coord_local")
    await_obstacle(stage, "site-b", "PostgreSQL does not let coordd in")


@scenario(suite="on-call")
def a_node_whose_file_names_another_site_still_checks_its_server(stage: Stage) -> None:
    node = stage.lab.node("site-b")
    node.kill()
    edit(node.config_file, "site: site-b", "site: paris")
    node.start()
    stage.lab.server("site-a").execute("REVOKE EXECUTE ON FUNCTION pg_promote FROM coord_local", "coord")
    await_obstacle(stage, "site-b", "coordd lacks a right that a promotion needs")


@scenario(suite="on-call")
def a_standby_that_was_away_and_is_slow_is_not_said_to_refuse_the_login(stage: Stage) -> None:
    standby, witness = stage.lab.server("site-b"), stage.lab.node("site-c")
    socket = standby.run_dir / f".s.PGSQL.{PORT}"
    standby.execute("ALTER SYSTEM SET pre_auth_delay = 3")
    standby.execute("SELECT pg_reload_conf()")
    away = socket.rename(socket.with_name("away"))
    await_obstacle(stage, "site-b", "PostgreSQL does not let coordd in")
    away.rename(socket)
    stage.lab.until(lambda: "let coordd in" not in str(witness.service()["sites"]), 30, "the end of the obstacle")
    stage.expect(witness.service()["health"] != "ok", "status still warns of the slow server")


@scenario()
def a_standby_that_could_not_be_severed_is_told(stage: Stage) -> None:
    """ALTER SYSTEM does not override the command line, so the WAL receiver would go on waiting for a frozen primary."""
    standby = stage.lab.server("site-b")
    conninfo = standby.execute("SHOW primary_conninfo")[0][0]
    standby.stop()
    standby.start_without_waiting("-c", f"primary_conninfo={conninfo}")
    stage.await_health("warning", "a failover may not work: node b1")
    stage.expect("coordd cannot change primary_conninfo" in stage.lab.node("site-c").ctl_text("status"), "status names the setting")


@scenario()
def a_new_service_is_refused_when_its_primary_is_elsewhere(stage: Stage) -> None:
    """As with a file from before a failover. In shadow, the old primary would be opened beside the new one."""
    node, file = stage.lab.node("site-c"), stage.lab.services_file
    text = file.read_text(encoding="utf-8").replace("- name: app\n", "- name: anew\n")
    stage.lab.node("site-a").kill()  # so that the service can be removed, and its guard closes
    node.ctl_text("pause", "app", "--reason", "it is renamed")
    file.write_text(text.replace("primary: site-a", "primary: site-b"), encoding="utf-8")
    stage.lab.until(lambda: "says primary: site-b, and the server of site-a" in stage.ctl_refused("site-c", "apply", "-f", str(file)), 30,
                    "a refusal that names both sites")
    file.write_text(text, encoding="utf-8")
    node.ctl_text("apply", "-f", str(file))


# Runs its arguments under a seccomp filter in which pidfd_open, number 434 on every architecture, fails with ENOSYS.
WITHOUT_PIDFD = """import ctypes, os, struct, sys
steps = ctypes.create_string_buffer(struct.pack("HBBI" * 4, 0x20, 0, 0, 0, 0x15, 0, 1, 434, 6, 0, 0, 0x50026, 6, 0, 0, 0x7fff0000))
ctypes.CDLL(None).prctl(38, 1, 0, 0, 0)  # no new privileges
ctypes.CDLL(None).prctl(22, 2, struct.pack("HP", 4, ctypes.addressof(steps)))
os.execv(sys.argv[1], sys.argv[1:])"""


@scenario()
def a_node_that_could_not_signal_its_server_does_not_start(stage: Stage) -> None:
    node = stage.lab.node("site-b")
    node.kill()
    done = subprocess.run(["/usr/bin/python3", "-c", WITHOUT_PIDFD, node.programs / node.program, "run", "-c", node.config_file], user=USER, capture_output=True, text=True, timeout=20, check=False)
    stage.expect(done.returncode == 1 and "Linux 5.3" in done.stderr, f"it says why: {done.stderr}")


@scenario()
def a_wrong_bin_dir_is_told_before_it_is_needed(stage: Stage) -> None:
    node = stage.lab.node("site-b")
    program = stage.lab.make_directory("old") / "postgres"
    node.kill()
    edit(node.config_file, f"bin_dir: {BIN}", f"bin_dir: {program.parent}")
    stage.lab.server("site-b").stop()
    node.start()
    stage.lab.until(lambda: "there is no postgres in its bin_dir" in stage.lab.node("site-c").ctl_text("status"), 30, "status names the key")
    stage.lab.server("site-b").start()
    stage.await_health("warning", "node b1 has a warning")
    program.write_text("#!/bin/sh\necho 'postgres (PostgreSQL) 14.9 (Debian 14.9-1)'\n", encoding="ascii")
    program.chmod(0o755)
    stage.lab.until(lambda: "its bin_dir has 14" in stage.lab.node("site-c").ctl_text("status"), 40, "status names the other version")
    program.unlink()
    program.symlink_to(BIN / "postgres")
    stage.lab.until(lambda: stage.lab.node("site-c").service()["health"] == "ok", 40, "the warning ends")


@scenario(timing=QUIET)
def a_standby_that_has_branched_off_is_not_ready(stage: Stage) -> None:
    """Somebody has promoted it by hand and made it a standby again: its timeline is not in the primary's history."""
    standby, c = stage.lab.server("site-b"), stage.lab.node("site-c")
    file = stage.lab.services_file
    edit(file, "max_lag_seconds: 10", "max_lag_seconds: 600")  # so that lag is not what refuses the standby
    c.ctl_text("apply", "-f", str(file))
    standby.execute("SELECT pg_promote()")
    standby.stop()
    (standby.data_dir / "standby.signal").touch()
    standby.start()
    stage.lab.until(lambda: "branched off" in c.service()["summary"], 60, "site-b is not ready")
    time.sleep(3)  # long enough for its lag to be measured again, and found small
    stage.expect("make site-b stream" in stage.ctl_refused("site-c", "promote", "site-b"), "the refusal names the repair")
    stage.nothing_moved()


@scenario(timing=QUIET)
def a_foreign_database_is_never_promoted(stage: Stage) -> None:
    standby = stage.lab.server("site-b")
    standby.stop()
    shutil.rmtree(standby.data_dir)
    shutil.rmtree(standby.run_dir)
    stage.two_primaries = True  # while the foreign database is made, a writer reaches it
    standby.create_primary()
    standby.stop()
    (standby.data_dir / "standby.signal").touch()
    standby.enable_guard()
    standby.start()
    await_obstacle(stage, "site-b", "another database")
    nobody_moves_it(stage, "copy that database over the server at site-b")


@scenario(timing=QUIET)
def last_nights_copy_at_the_primary_is_not_led_by(stage: Stage) -> None:
    lab = stage.lab
    server = lab.server("site-a")
    backup = copy_of(server, "backup")
    before = len(stage.client.acks())
    lab.until(lambda: len(stage.client.acks()) > before + 200, 20, "a day of writes")
    lab.with_nothing_under_way(lab.a.kill_postgres)
    shutil.rmtree(server.data_dir)
    backup.rename(server.data_dir)
    server.start()
    await_obstacle(stage, "site-a", "its server lacks writes that were acknowledged")
    server.execute("VACUUM", "postgres")
    server.execute("SELECT pg_switch_wal()")  # as archive_timeout does
    server.execute("CHECKPOINT", "postgres")
    refuses(server, stage, 2)
    server.stop()
    server.start()
    refuses(server, stage)
    lab.node("site-c").ctl_text("promote", "site-b", "-s", "app", timeout_s=60)
    stage.moved()
    stage.counts(lost=0)
    lost_bytes = lab.node("site-c").ctl("report", str(stage.operations()[0]["id"]))["lost_bytes"]
    stage.expect(lost_bytes < 65536, f"the report does not count the copy's own WAL as lost: {lost_bytes} bytes")


@scenario()
def an_old_primary_that_has_crashed_while_it_was_closed_can_be_promoted_again(stage: Stage) -> None:
    lab, c, old = stage.lab, stage.lab.node("site-c"), stage.lab.server("site-a")
    lab.a.kill_postgres()
    stage.moved(60)
    old.start()
    held = int(lab.until((old.data_dir / "lease_guard.held").read_bytes, 30, "the guard has noted what it holds"))
    old.execute("SELECT pg_switch_wal()")
    lab.a.kill_postgres()
    old.start()
    lab.b.kill_postgres()
    forced = ("--force=standby,ready,gap", "--reason", "nothing else is left", "--confirm", "app")
    lab.until(lambda: c.ctl_text("promote", "site-a", "--no-wait", *forced), 30, "the promotion begins")
    lab.until(lambda: lab.try_write("site-a"), 60, "site-a takes writes")
    stage.expect(f"with writes up to 0/{held:X}" in str(c.ctl("report", str(stage.operations()[0]["id"]))), "the log has the guard's position")


@scenario(timing=QUIET)
def a_primary_that_was_started_without_its_guard_leads_again_as_status_advises(stage: Stage) -> None:
    lab, c = stage.lab, stage.lab.node("site-c")
    server = lab.server("site-a")
    server.stop()
    server.start_without_waiting("-c", "shared_preload_libraries=")
    server.await_running()
    lab.until(lambda: c.service()["lease"]["state"] == "expired", 30, "the lease has run out")
    server.stop()
    server.start()
    lab.until(lambda: "SELECT pg_promote() at site-a" in c.service()["way_out"], 30, "status advises a promotion by hand")
    server.execute("SELECT pg_promote()")
    lab.await_ready()
    stage.nothing_moved()


@scenario(timing=QUIET)
def a_primary_that_was_promoted_by_hand_while_its_node_was_away_leads_again(stage: Stage) -> None:
    lab, server = stage.lab, stage.lab.server("site-a")
    lab.node("site-a").kill()
    server.stop()
    server.start_without_waiting("-c", "shared_preload_libraries=")
    server.await_running()
    server.stop()
    server.start()
    server.execute("SELECT pg_promote()")
    lab.node("site-a").start()
    lab.await_ready()
    stage.nothing_moved()


@scenario(timing=QUIET)
def last_nights_copy_at_a_target_is_promoted_only_on_purpose(stage: Stage) -> None:
    """pg_promote fails after the point of no return, and somebody repairs the target from a backup."""
    lab, c = stage.lab, stage.lab.node("site-c")
    primary, target = lab.server("site-a"), lab.server("site-b")
    target.stop()
    backup = target.directory / "backup"
    target.processes.run(["cp", "-a", str(target.data_dir), str(backup)], user=USER)
    target.start()
    primary.execute("ALTER FUNCTION pg_promote RENAME TO pg_promote_gone", "coord")
    primary.await_replayed(target)
    lab.await_ready()
    c.ctl_text("promote", "site-b", "-s", "app", "--no-wait")
    lab.until(lambda: "does not exist" in str(c.service()), 30, "pg_promote fails")
    primary.stop()  # or the backup would catch up
    target.stop()
    shutil.rmtree(target.data_dir)
    backup.rename(target.data_dir)
    target.start()
    lab.until(lambda: "lose the rest: coordctl pause app" in str(c.service()), 30, "the backup is refused")
    stage.expect_writes(target.in_recovery(), "the backup is not promoted")
    c.ctl_text("pause", "app", "--reason", "the backup is all there is")
    lab.until(lambda: lab.try_write("site-b"), 60, "the backup leads")
    lab.until(lambda: c.service()["lease"]["state"] == "live", 30, "its lease is live")
    c.ctl_text("resume", "app")
    stage.moved()


@scenario(timing=QUIET)
def a_clone_that_takes_over_the_guards_socket_is_not_led_by(stage: Stage) -> None:
    lab = stage.lab
    server = lab.server("site-a")
    clone = copy_of(server, "clone")
    lab.with_nothing_under_way(lab.a.kill_postgres)
    server.child = lab.processes.start("clone", [str(BIN / "postgres"), "-D", str(clone)], lab.work / "log/clone.log", site="site-a", user=USER,
                                       netns=server.namespace)
    server.await_running()
    await_obstacle(stage, "site-a", "another server answers at guard_socket")
    refuses(server, stage)
    server.stop()
    server.start()
    lab.until(lambda: lab.try_write("site-a"), 30, "the service's own server leads again")
    stage.expect_writes(lab.count(old="site-b", new="site-a").lost == 0, "no write has gone with the clone")
    stage.expect(lab.node("site-c").service()["primary"] == "site-a", "site-a is the primary")


@scenario(timing={**QUIET, "ttl": "8s"})
def a_fence_in_another_data_directory_proves_nothing(stage: Stage) -> None:
    """The primary's node comes back with a file that names a copy. No server runs there, but the real one is open until its lease ends."""
    lab, node = stage.lab, stage.lab.node("site-a")
    server = lab.server("site-a")
    copy = copy_of(server, "copy")
    text = node.config_text().replace(f"data_dir: {server.data_dir}\n", f"data_dir: {copy}\n").replace("lease_guard.sock", "copy.sock")
    stage.follow("site-c")
    node.kill()
    node.config_file.write_text(text, encoding="utf-8")
    node.start()
    lab.node("site-c").ctl_text("promote", "site-b", "-s", "app", *FORCE, timeout_s=60)  # forced, so it is no switchover
    stage.moved()
    stage.counts(lost=None)
    stage.await_event("step", 0, containing="the server that held the lease ran in another directory")
    stage.await_event("promote", 0, containing="certificate EXPIRED")


@scenario()
def a_standby_whose_conninfo_leads_to_another_server_is_not_ready(stage: Stage) -> None:
    """As on a host with two servers, when the port was copied from the other entry. A promotion would sever and promote that one."""
    lab, node = stage.lab, stage.lab.node("site-b")
    right = node.config_text()
    node.kill()
    node.config_file.write_text(right.replace(f"host={lab.server('site-b').run_dir} ", f"host={lab.server('site-a').run_dir} "), encoding="utf-8")
    node.start()
    await_obstacle(stage, "site-b", "conninfo leads to another server")
    nobody_moves_it(stage, "correct host and port of conninfo under local: at site-b")
    node.kill()
    node.config_file.write_text(right, encoding="utf-8")
    node.start()
    lab.await_ready()


def add_shop(stage: Stage) -> None:
    """A second service, in shadow, for copies of the first one that listen on the next port. The two have the same system identifier."""
    lab = stage.lab
    places = ", ".join(f"{{ site: {site.name}, postgres: {{ host: {site.address}, port: {PORT + 1}, user: coord }} }}" for site in (lab.a, lab.b))
    with lab.services_file.open("a", encoding="utf-8") as file:
        file.write(f"  - {{ name: shop, profile: metro, mode: shadow, primary: site-a, sites: [ {places} ] }}\n")
    lab.node("site-c").ctl_text("apply", "-f", str(lab.services_file))


def start_shop(stage: Stage, primary: Path, standby: Path) -> None:
    lab = stage.lab
    (standby / "standby.signal").touch()
    for directory, server in ((primary, lab.server("site-a")), (standby, lab.server("site-b"))):
        lab.processes.start(directory.name, [str(BIN / "postgres"), "-D", str(directory), "-h", server.address, "-p", str(PORT + 1), "-k", str(server.run_dir),
                                             "-c", f"lease_guard.socket={server.run_dir}/shop.sock"], lab.work / "log/shop.log", user=USER)


def shop_entry(beside: PostgresSite, directory: Path, name: str) -> str:
    return (f"  - {{ service: {name}, data_dir: {directory}, bin_dir: {BIN}, guard_socket: {beside.run_dir}/shop.sock,\n"
            f'      conninfo: "host={beside.run_dir} port={PORT + 1} user=coord_local dbname=coord" }}\n')


@scenario(timing=QUIET)
def an_old_primary_under_the_name_of_another_service_stays_closed(stage: Stage) -> None:
    """Shadow opens the primary of the second service."""
    lab, node, c = stage.lab, stage.lab.node("site-a"), stage.lab.node("site-c")
    old, right = lab.server("site-a"), node.config_text()
    copy, standby = copy_of(old, "shop"), copy_of(old, "shop-standby")
    c.ctl_text("promote", "site-b", "-s", "app", *FORCE, timeout_s=60)
    stage.moved()
    node.kill()
    old.stop()
    old.start()  # its guard has forgotten the fence
    add_shop(stage)

    def list_servers(old_as: str, copy_as: str) -> None:
        node.kill()
        node.config_file.write_text(right.replace("  - service: app\n", f"{shop_entry(old, copy, copy_as)}  - service: {old_as}\n"), encoding="utf-8")
        node.start()

    def await_status(words: str) -> None:
        lab.until(lambda: words in "{summary} {way_out}".format(**c.service("shop")) or lab.try_write("site-a"), 30, f"status says: {words}")
        stage.old_server_refuses(1)

    list_servers(old_as="shop", copy_as="app")
    await_status("has not yet answered at this service's address")
    start_shop(stage, copy, standby)
    list_servers(old_as="app", copy_as="shop")
    lab.until(lambda: c.service("shop")["lease"]["state"] == "live", 30, "the copy has its lease")
    node.kill()
    old.stop()
    old.start()
    list_servers(old_as="shop", copy_as="app")
    await_status("a different one answers at this service's address")
    stage.counts(lost=None)


def restart_with(stage: Stage, config: str) -> None:
    node = stage.lab.node("site-a")
    node.kill()
    node.config_file.write_text(config, encoding="utf-8")
    node.start()


def lose_site_a_beside_shop(stage: Stage) -> Path:
    """Both services lead at site-a. The first one fails over; the second, in shadow, does not. Returns the second one's data directory at site-a."""
    lab, c, old = stage.lab, stage.lab.node("site-c"), stage.lab.server("site-a")
    copy = copy_of(old, "shop")
    start_shop(stage, copy, copy_of(old, "shop-standby"))
    add_shop(stage)
    restart_with(stage, lab.node("site-a").config_text().replace("local:\n", "local:\n" + shop_entry(old, copy, "shop")))
    lab.until(lambda: c.service("shop")["lease"]["state"] == "live" and c.service()["health"] == "ok", 60, "both services have their leases")
    lab.with_nothing_under_way(lab.a.kill)
    stage.moved()
    return copy


def await_doubt(stage: Stage) -> None:
    node, c = stage.lab.node("site-a"), stage.lab.node("site-c")

    def rewound() -> bool:
        return "event=rejoin_begins" in node.log.read_text(encoding="utf-8")

    stage.lab.until(lambda: rewound() or "may be another service's" in c.service()["summary"], 30, "status doubts the server")
    stage.expect("start PostgreSQL" in c.service()["summary"] and not rewound(), "the stopped server is left alone, and status says what ends the doubt")
    node.await_log("event=rejoin_failed service=app")


@scenario(restarts=True, rejoins=True)
def a_stopped_primary_of_another_service_is_not_rewound(stage: Stage) -> None:
    """The host comes back with a wrong data_dir and starts no server, so no guard and no probe can show the mistake."""
    right = stage.lab.node("site-a").config_text()
    copy = lose_site_a_beside_shop(stage)
    restart_with(stage, right.replace(f"data_dir: {stage.lab.server('site-a').data_dir}\n", f"data_dir: {copy}\n"))
    await_doubt(stage)
    stage.expect("may be another service's" in stage.ctl_refused("site-c", "rejoin", "site-a", "-s", "app"), "an order does not change that")
    restart_with(stage, right)
    await_whole(stage)  # the directory that held the lease needs no start by hand
    stage.counts(lost=0)


@scenario(suite="on-call", restarts=True, rejoins=True)
def an_old_primary_on_a_new_disk_rejoins_once_it_is_started_as_status_advises(stage: Stage) -> None:
    """Its files were copied to the same path, so this is no longer the directory that held the lease. While the file times show a copy, coordd does not
    take it for a crashed server at all."""
    old, right = stage.lab.server("site-a"), stage.lab.node("site-a").config_text()
    lose_site_a_beside_shop(stage)
    old_disk = old.data_dir.rename(old.directory / "old-disk")
    old.processes.run(["cp", "-a", str(old_disk), str(old.data_dir)], user=USER)
    restart_with(stage, right)
    time.sleep(12)  # coordd looks at the directory every 5 s
    stage.expect("event=rejoin_" not in stage.lab.node("site-a").log.read_text(encoding="utf-8"), "a copy is left alone")
    (old.data_dir / "global" / "pg_control").touch()  # as a tool leaves it that keeps no times
    await_doubt(stage)
    old.start_without_waiting()
    await_whole(stage)
    stage.counts(lost=0)


def upgrade(server: PostgresSite) -> Path:
    """Stops the server, and replaces its directory by one that pg_upgrade has made, without the guard. Returns the old directory."""
    new, work = server.directory / "upgraded", server.run_dir
    segment_mb = server.execute("SELECT setting::int >> 20 FROM pg_settings WHERE name = 'wal_segment_size'")[0][0]
    server.stop()
    server.processes.run([str(BIN / "initdb"), "-D", str(new), "-A", "trust", "-E", "UTF8", "--locale=C.UTF-8", "-k", "-N",
                          f"--wal-segsize={segment_mb}"], user=USER)
    server.processes.run(["env", "-C", str(work), str(BIN / "pg_upgrade"), "--no-sync", "-b", str(BIN), "-B", str(BIN), "-d", str(server.data_dir), "-D", str(new)],
                         user=USER, timeout_s=120)
    old = server.data_dir.rename(server.directory / "before-upgrade")
    new.rename(server.data_dir)
    server._write_config()  # pylint: disable=protected-access
    server._write_access()  # pylint: disable=protected-access
    return old


@scenario(suite="on-call")
def pg_upgrade_under_a_pause(stage: Stage) -> None:
    """As docs/upgrade.md says, after the worst mistake: the pause ends while the new server runs without its guard, and the old standby is still there."""
    primary, standby, witness = stage.lab.server("site-a"), stage.lab.server("site-b"), stage.lab.node("site-c")
    primary.execute(f"CREATE FUNCTION of_the_extension() RETURNS void LANGUAGE c AS '{primary.library}', 'lease_guard_status'")
    witness.ctl("pause", "app")
    stage.lab.until(lambda: not (primary.data_dir / "standby.signal").exists(), 10, "the seal is gone")
    old = upgrade(primary)
    primary.start()
    stage.lab.until(lambda: "failed" not in witness.ctl_text("status"), 30, "no node holds the stop against the new server")
    witness.ctl("resume", "app")
    time.sleep(20)
    stage.expect_writes(not stage.operations() and standby.in_recovery(), "the standby with the old data is not promoted")
    witness.ctl("pause", "app")
    primary.stop()
    standby.stop()
    primary.enable_guard()
    primary.start()
    stage.lab.until(lambda: witness.service()["lease"]["state"] == "live" and stage.lab.try_write("site-a"), 30, "the new server takes writes")
    stage.expect(standby.rejoin(primary) == "copied", "the standby is copied anew")
    witness.ctl("resume", "app")
    stage.lab.await_ready()
    stage.lab.apply_mode("propose")  # else a slow restart is a failover
    primary.stop()
    primary.start_without_waiting("-D", str(old))  # as a unit does that still names the old cluster
    primary.await_running()
    stage.expect_writes(not stage.lab.try_write("site-a"), "the old cluster takes no write")
    stage.await_health("critical", "site-a")
    witness.ctl_text("promote", "site-b", "-s", "app", timeout_s=60)
    stage.moved()
    stage.expect_writes(not stage.lab.try_write("site-a"), "nor does it beside the new primary")
    stage.counts(lost=0)
