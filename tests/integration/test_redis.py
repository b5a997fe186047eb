"""The action redis on a real pair of servers."""
from __future__ import annotations

import json
import os
import shlex
import subprocess
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

from emulators import free_port

BUILD = Path(os.environ["COORD_BUILD"])
USER, PASSWORD = "coord", "p@ss:/word"  # these characters must be escaped in a URL
ENCODED = "p%40ss%3A%2Fword"


class Redis(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = tempfile.TemporaryDirectory(prefix="coord-redis-")
        self.servers: list[subprocess.Popen[bytes]] = []
        self.primary = self.start()
        self.assertEqual(self.ask(self.primary, "SET", "who", "a"), "OK")
        self.replica = self.start(f"replicaof 127.0.0.1 {self.primary}")
        self.wait(lambda: self.ask(self.replica, "GET", "who") == "a")

    def tearDown(self) -> None:
        for server in self.servers:
            server.kill()
            server.wait()
        self.directory.cleanup()

    def wait(self, true: object) -> None:
        until = time.monotonic() + 60
        while not true():
            self.assertLess(time.monotonic(), until)
            time.sleep(0.02)

    def start(self, follows: str = "") -> int:
        port = free_port()
        config = Path(self.directory.name) / f"{port}.conf"
        config.write_text(f"""port {port}\nbind 127.0.0.1\nsave ""\ndir {self.directory.name}\nrepl-diskless-sync-delay 0\n{follows}
user default off\nuser {USER} on ~* &* +@all >{PASSWORD}\nmasteruser {USER}\nmasterauth {PASSWORD}\n""", encoding="utf-8")
        server = subprocess.Popen(["redis-server", str(config)], stdout=subprocess.DEVNULL)
        self.servers.append(server)
        self.wait(lambda: self.ask(port, "PING") == "PONG" or self.assertIsNone(server.poll()))
        return port

    def ask(self, port: int, *words: str) -> str:
        return subprocess.run(["redis-cli", "-p", str(port), "--user", USER, *words], env={**os.environ, "REDISCLI_AUTH": PASSWORD}, capture_output=True, text=True,
                              check=False).stdout.strip()

    def do(self, command: str, url: str) -> tuple[bool, str]:
        secret = Path(self.directory.name) / "url"
        secret.write_text(url + "\n", encoding="utf-8")
        secret.chmod(0o600)
        done = subprocess.run([str(BUILD / "tests/run_action"), "redis", json.dumps({"command": command, "login": "redis"}), "site-b", "192.0.2.2", "5", "redis",
                               f"file:{secret}"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, timeout=60, check=False)
        self.assertNotIn("ss:/word", done.stdout)
        self.assertNotIn(ENCODED, done.stdout)
        return done.returncode == 0, done.stdout.strip()

    def url(self, port: int, path: str = "") -> str:
        return f"redis://{USER}:{ENCODED}@127.0.0.1:{port}{path}"

    def test_a_replica_is_promoted_also_twice_and_without_its_primary(self) -> None:
        self.assertIn("READONLY", self.ask(self.replica, "SET", "who", "b"))
        self.servers[0].kill()
        for _ in range(2):
            self.assertRegex(self.do("promote", self.url(self.replica))[1], r"^REPLICAOF NO ONE after \d+ ms$")
            self.assertEqual(self.ask(self.replica, "GET", "who"), "a")
        self.assertEqual(self.ask(self.replica, "SET", "who", "b"), "OK")

    def test_a_node_that_has_stood_still_promotes_nothing_before_it_has_caught_up(self) -> None:
        with mock.patch.dict(os.environ, WAKES_AFTER="1", DEADLINE_MS="2000"):
            self.assertFalse(self.do("promote", self.url(self.replica))[0])
        self.assertIn("slave", self.ask(self.replica, "ROLE"))
        with mock.patch.dict(os.environ, WAKES_AFTER="1", WAKES_FOR="3"):
            self.assertTrue(self.do("promote", self.url(self.replica))[0])
        self.assertIn("master", self.ask(self.replica, "ROLE"))

    def test_a_replica_without_a_copy_is_not_promoted(self) -> None:
        empty = self.start(f"replicaof 127.0.0.1 {free_port()}\ndbfilename none.rdb")
        self.assertIn("Redis is empty", self.do("promote", self.url(empty))[1])
        self.assertEqual(self.ask(empty, "CONFIG", "SET", "replica-serve-stale-data", "no"), "OK")
        self.assertIn("Redis is empty", self.do("promote", self.url(empty))[1])
        self.assertIn("role:slave", self.ask(empty, "INFO"))
        self.assertEqual(self.ask(empty, "REPLICAOF", "NO", "ONE"), "OK")  # by a person, who has not skipped the step yet
        self.assertIn("Redis is empty", self.do("promote", self.url(empty))[1])
        for stale in ("yes", "no"):  # these load the first replica's dump; the second refuses plain scripts
            restarted = self.start(f"replicaof 127.0.0.1 {free_port()}")
            self.assertEqual(self.ask(restarted, "CONFIG", "SET", "replica-serve-stale-data", stale), "OK")
            self.assertTrue(self.do("promote", self.url(restarted))[0])
            self.assertEqual(self.ask(restarted, "GET", "who"), "a")

    def test_a_replica_that_runs_no_script_is_promoted_with_a_remark(self) -> None:
        self.assertEqual(self.ask(self.replica, "ACL", "SETUSER", USER, "-eval"), "OK")
        for port in (self.replica, self.start(f'replicaof 127.0.0.1 {self.primary}\nrename-command EVAL ""')):
            self.wait(lambda at=port: self.ask(at, "GET", "who") == "a")
            self.assertIn("did not tell whether it is empty", self.do("promote", self.url(port))[1])
            self.assertIn("role:master", self.ask(port, "INFO"))

    def test_a_user_who_may_not_read_info_fails_the_check_and_promotes_with_a_remark(self) -> None:
        self.assertEqual(self.ask(self.replica, "ACL", "SETUSER", USER, "-info"), "OK")
        with mock.patch.dict(os.environ, RUN_ACTION_CHECK="1"):
            self.assertIn("NOPERM for INFO", self.do("promote", self.url(self.replica))[1])
        self.assertIn("did not tell whether it is empty", self.do("promote", self.url(self.replica))[1])

    def test_a_check_finds_a_server_in_the_wrong_role_for_its_site(self) -> None:
        with mock.patch.dict(os.environ, CHECK_WITH_PRIMARY="site-b"):
            self.assertTrue(self.do("promote", self.url(self.primary))[0])
            self.assertIn("takes no writes", self.do("promote", self.url(self.replica))[1])
        with mock.patch.dict(os.environ, CHECK_WITH_PRIMARY="site-a"):
            self.assertTrue(self.do("promote", self.url(self.replica))[0])
            self.assertIn("follows no other", self.do("promote", self.url(self.primary))[1])
            self.servers[0].kill()
            with mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53"):
                self.wait(lambda: "does not reach its primary" in self.do("promote", self.url(self.replica))[1])
            self.assertTrue(self.do("promote", self.url(self.replica))[0])  # in a drill, whose score may stop a failover
            self.assertEqual(self.ask(self.replica, "CONFIG", "SET", "replica-serve-stale-data", "no"), "OK")
            self.assertTrue(*self.do("promote", self.url(self.replica)))
            empty = self.start(f"replicaof 127.0.0.1 {free_port()}")
            self.assertEqual(self.ask(empty, "CONFIG", "SET", "replica-serve-stale-data", "no"), "OK")
            self.assertIn("no link to its primary since its start", self.do("promote", self.url(empty))[1])

    def follow(self, port: int) -> tuple[bool, str]:
        secret = Path(self.directory.name) / "primary"
        secret.write_text(f"redis://127.0.0.1:{port}\n", encoding="utf-8")
        secret.chmod(0o600)
        with mock.patch.dict(os.environ, PRIMARY_SECRET=f"file:{secret}"):
            return self.do("follow", self.url(self.primary))

    def test_the_old_primary_has_the_new_ones_data_when_follow_succeeds(self) -> None:
        self.do("promote", self.url(self.replica))
        self.assertIn("is the primary's site", self.do("follow", self.url(self.replica))[1])
        self.assertEqual(self.ask(self.replica, "SET", "who", "b"), "OK")
        self.assertIn("which cannot follow itself", self.follow(self.primary)[1])
        self.assertIn("has not copied its primary yet", self.follow(free_port())[1])
        self.wait(lambda: self.follow(self.replica)[0])
        self.assertEqual(self.ask(self.primary, "GET", "who"), "b")

    def test_flush_empties_the_database_that_the_url_names_and_no_other(self) -> None:
        self.assertEqual(self.ask(self.primary, "-n", "3", "SET", "cached", "x"), "OK")
        self.assertFalse(self.do("flush", self.url(self.primary, "/99"))[0])
        self.assertEqual(self.ask(self.primary, "GET", "who"), "a")
        self.assertTrue(self.do("flush", self.url(self.primary, "/3"))[0])
        self.assertEqual((self.ask(self.primary, "GET", "who"), self.ask(self.primary, "-n", "3", "GET", "cached")), ("a", ""))

    @mock.patch.dict(os.environ, RUN_ACTION_BY_HAND="1")
    def test_flush_by_hand_empties_no_other_database_either(self) -> None:
        self.assertEqual(self.ask(self.primary, "-n", "3", "SET", "cached", "x"), "OK")
        said = self.do("flush", self.url(self.primary))[1]
        for database, left in (("99", "x"), ("3", "")):
            typed = said.replace("URL", self.url(self.primary, f"/{database}")).replace("DATABASE", database)
            subprocess.run(shlex.split(typed), capture_output=True, timeout=60, check=False)
            self.assertEqual((self.ask(self.primary, "GET", "who"), self.ask(self.primary, "-n", "3", "GET", "cached")), ("a", left))

    @mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53")
    def test_a_check_changes_nothing_and_tries_the_database(self) -> None:
        self.assertTrue(self.do("flush", self.url(self.primary))[0])
        self.assertEqual(self.ask(self.primary, "GET", "who"), "a")
        self.assertFalse(self.do("flush", self.url(free_port()))[0])
        self.assertTrue(self.do("flush", self.url(self.replica, "/3"))[0])
        self.assertIn("out of range", self.do("flush", self.url(self.replica, "/99"))[1])

    @mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53")
    def test_a_check_finds_a_replica_that_has_no_copy(self) -> None:
        self.assertEqual([self.do("promote", self.url(port))[0] for port in (self.primary, self.replica)], [True, True])
        self.assertIn("no link to its primary since its start", self.do("promote", self.url(self.start(f"replicaof 127.0.0.1 {free_port()}")))[1])

    @mock.patch.dict(os.environ, RUN_ACTION_CHECK="127.0.0.1:53")
    def test_a_check_finds_a_command_that_is_renamed_or_forbidden(self) -> None:
        renamed = self.start('rename-command FLUSHDB ""')
        self.assertEqual([self.do(command, self.url(renamed))[0] for command in ("flush", "promote")], [False, True])
        self.assertEqual(self.ask(renamed, "ACL", "SETUSER", USER, "-@admin"), "OK")
        self.assertIn("this user may not: 'REPLICAOF'", self.do("promote", self.url(renamed))[1])

    def test_one_shard_of_a_cluster_is_not_taken_for_all(self) -> None:
        shard = self.start(f"cluster-enabled yes\ncluster-port {free_port()}")
        self.assertIn("Redis Cluster", self.do("flush", self.url(shard))[1])

    def test_ping_fails_while_nobody_answers_and_says_why(self) -> None:
        self.assertTrue(self.do("ping", self.url(self.primary))[0])
        self.assertIn("Connection refused", self.do("ping", self.url(free_port()))[1])
        done, said = self.do("ping", self.url(self.primary).replace("p%40", "x%40"))
        self.assertFalse(done)
        self.assertRegex(said, "WRONGPASS|NOAUTH")

    def test_over_tls_a_server_with_an_unknown_certificate_learns_nothing(self) -> None:
        port, pair = free_port(), Path(self.directory.name) / "pair.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=x", "-keyout", str(pair), "-out", f"{pair}.crt"], check=True, capture_output=True)
        self.start(f"tls-port {port}\ntls-cert-file {pair}.crt\ntls-key-file {pair}\ntls-auth-clients no\ntls-ca-cert-file {pair}.crt")
        self.assertIn("certificate verify failed", self.do("ping", self.url(port).replace("redis:", "rediss:"))[1])

    def test_a_server_that_quotes_the_password_is_not_repeated(self) -> None:
        port = free_port()
        self.servers.append(subprocess.Popen(["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--requirepass", "x", "--rename-command", "AUTH", "OTHER"],
                                             cwd=self.directory.name, stdout=subprocess.DEVNULL))
        self.wait(lambda: "AUTH is not renamed" in self.do("ping", self.url(port))[1])

    def test_nor_is_it_when_a_later_error_has_pushed_the_beginning_out(self) -> None:
        port = free_port()
        self.servers.append(subprocess.Popen(["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--rename-command", "AUTH", "OTHER"],
                                             cwd=self.directory.name, stdout=subprocess.DEVNULL))
        self.wait(lambda: self.do("ping", f"redis://127.0.0.1:{port}")[0])
        self.assertIn("AUTH is not renamed", self.do("flush", f"redis://:{'s3cret' * 12}@127.0.0.1:{port}/999")[1])

    def test_a_password_without_a_user_is_no_argument(self) -> None:
        program = Path(self.directory.name) / "redis-cli"
        program.write_text('#!/bin/sh\necho "$@"; exit 1\n', encoding="utf-8")
        program.chmod(0o700)
        with mock.patch.dict(os.environ, PATH=self.directory.name):
            for colon in (":", ""):  # `redis-cli -u` takes both for a password
                self.assertEqual(self.do("ping", f"redis://{colon}{ENCODED}@127.0.0.1")[1], "redis-cli: exit code 1: -e -h 127.0.0.1 PING")

    def test_what_is_no_url_of_a_redis_is_not_repeated(self) -> None:
        for text in ("hmac-sha256:coord:c2VjcmV0", "postgres://u:c2VjcmV0@127.0.0.1", f"redis://127.0.0.1:{self.primary}/1/c2VjcmV0", self.url(self.primary, "?db=2")):
            done, said = self.do("ping", text)
            self.assertEqual((done, said), (False, "secret redis: expected a URL like redis://USER:PASSWORD@10.2.0.9:6379/0, without a query"))


if __name__ == "__main__":
    unittest.main()
