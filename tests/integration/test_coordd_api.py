"""The API of running nodes over the network: roles, servers that are away, certificates that change. Three real nodes of the build under test, without
databases, in a network namespace of their own. Environment: COORD_BUILD (the build directory).
"""
import contextlib
import http.client
import json
import resource
import shutil
import signal
import socket
import ssl
import subprocess
import time
from pathlib import Path

import yaml

import test_coordd_support as support  # also puts lab on the import path
from lab import postgres
from lab.network import COORD_PORT, SITES


class Api(support.LabTest):
    def setUp(self):
        super().setUp()
        self.make_nodes()
        self.nodes = [self.lab.node(site) for site in SITES]
        self.authority = self.nodes[0].authority
        for name, role in (("alice", "operator"), ("bob", "viewer")):
            self.pki("client", str(self.authority), name, "--role", role)

    def pki(self, *arguments):
        self.lab.processes.run([self.coordctl, "pki", *arguments], user=postgres.USER)

    def start(self, *nodes):
        for node in nodes:
            node.start()
            node.await_log("event=started ")
        deadline = time.monotonic() + 20
        while len({node.leader() for node in nodes} - {None}) != 1:
            self.assertLess(time.monotonic(), deadline, "no leader")
            time.sleep(0.1)
        for node in nodes:
            node.await_log("event=acting ")  # until then it answers that it has just started

    def ctl(self, who, servers, *arguments, pki=None):
        """(exit code, standard output, standard error)"""
        argv = [self.coordctl, "--server", ",".join(node.api for node in servers), "--pki", str((pki or self.authority) / who), *arguments]
        done = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
        return done.returncode, done.stdout, done.stderr

    def test_people_command_from_afar_as_their_certificates_allow(self):
        self.start(*self.nodes)
        services = self.work / "services.yaml"
        services.write_text(support.SERVICES, encoding="utf-8")
        code, _, err = self.ctl("bob", self.nodes, "apply", "-f", str(services))
        self.assertEqual((code, "viewer bob may look, and change nothing" in err), (1, True), err)
        for node in self.nodes:  # whichever of them leads: a follower forwards
            code, out, err = self.ctl("alice", [node], "apply", "-f", str(services))
            self.assertEqual(code, 0, err)
            for action in ("pause", "resume"):
                code, out, err = self.ctl("alice", [node], action, "app")
                self.assertEqual(code, 0, err)
            code, out, err = self.ctl("bob", [node], "why", "app")
            self.assertIn(f"paused by alice via {node.name}", out, err)
        code, out, _ = self.ctl("bob", self.nodes, "status", "--json")
        self.assertEqual((code, json.loads(out)["node"]["name"]), (0, self.nodes[0].name))

    def test_a_node_raises_its_limit_of_open_files(self):
        """The usual soft limit, 1024, is used up by the probes of a hundred services when a site is lost."""
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (256, limits[1]))
        self.nodes[0].start()
        self.nodes[0].await_log("event=started ")
        said = Path(f"/proc/{self.nodes[0].child.pid}/limits").read_text(encoding="utf-8")
        self.assertRegex(said, rf"Max open files +{min(limits[1], 65536)} ")

    def test_a_node_without_file_descriptors_says_so_once_and_accepts_again_when_it_has_some(self):
        """The connection waits, and each accept fails."""
        node = self.nodes[0]
        node.start()  # alone it writes nothing, which would fail too
        node.await_log("event=started ")

        def limit(soft):  # as the node's own account, since root may lack the capability
            self.lab.processes.run(["prlimit", "--pid", str(node.child.pid), f"--nofile={soft}:"], user=postgres.USER)

        for address, line in ((node.raft_address, 'event=accept_failed reason="too many open files"'),
                              (node.api, 'event=api_connection_refused peer="" reason="too many open files"')):
            host, port = address.split(":")
            logged = node.log.stat().st_size
            limit(0)
            with socket.create_connection((host, int(port)), timeout=30) as link:
                node.await_log(line, timeout_s=30)
                limit(1024)
                link.sendall(b"this is no handshake")
                node.await_log("it does not speak TLS", logged, 30)
            self.assertLessEqual(node.log.read_text(encoding="utf-8").count(line), 1)

    def assert_answered_by_first_with_leader(self, nodes, out, err):
        """If none has a leader, the first one answers."""
        led = [node for node in nodes if not any(node.api in line and "has no leader" in line for line in err.splitlines())]
        self.assertIn(f"node {(led or nodes)[0].name} at", out, err)

    def test_a_node_that_is_away_is_said_and_another_one_asked(self):
        self.start(*self.nodes)
        self.nodes[0].kill()
        code, out, err = self.ctl("bob", self.nodes, "status")
        self.assertEqual(code, 0, err)
        self.assertIn(f"coordctl: {self.nodes[0].api}: Connection refused; asking {self.nodes[1].api}\n", err)
        self.assert_answered_by_first_with_leader(self.nodes[1:], out, err)

    def test_a_node_whose_certificate_is_refused_is_said_and_another_one_asked(self):
        odd, *others = self.nodes
        self.start(*others)
        other = self.authority.with_name("other-authority")
        self.pki("init", str(other))
        self.pki("node", str(other), odd.name, "--id", str(odd.me.id), "--address", odd.me.address)
        for file in (other / odd.name).iterdir():
            shutil.copyfile(file, odd.certificates / file.name)
        odd.start()
        odd.await_log("event=started ")
        _, out, err = self.ctl("bob", self.nodes, "status")
        self.assertIn(f"another authority signed it; asking {others[0].api}\n", err)
        self.assert_answered_by_first_with_leader(others, out, err)
        others[0].kill()
        _, out, err = self.ctl("bob", [odd, others[0]], "status", "--json")
        self.assertIn("another authority signed it", out + err)

    def test_a_node_without_a_leader_is_passed_over_or_its_answer_marked(self):
        alone, *others = self.nodes
        shutil.rmtree(alone.directory / "coord")
        text = alone.config_file.read_text(encoding="utf-8")
        alone.config_file.write_text(text.replace(f":{COORD_PORT}", f":{COORD_PORT + 99}"), encoding="utf-8")  # it never meets the others
        self.lab.processes.run([str(alone.programs / "coordd"), "bootstrap", "-c", str(alone.config_file)], user=postgres.USER)
        alone.start()
        alone.await_log("event=started ")
        code, _, err = self.ctl("bob", self.nodes, "incidents")
        self.assertEqual((code, "this answer may be old" in err), (0, True), err)
        self.start(*others)
        self.lab.until(lambda: all(node.get("/healthz")[0] == 200 for node in others), 30, "both with a leader")
        code, out, err = self.ctl("bob", self.nodes, "status", "--json")
        self.assertEqual(json.loads(out)["node"]["name"], others[0].name)
        code, _, err = self.ctl("bob", self.nodes, "incidents")
        self.assertEqual((code, err), (0, f"coordctl: {alone.api} has no leader, or is behind it\n"))

    def test_whoever_follows_the_events_is_told_while_the_node_is_cut_off(self):
        alone, *others = self.nodes
        self.start(*self.nodes)
        argv = [self.coordctl, "--server", alone.api, "--pki", str(self.authority / "bob"), "events", "-f"]
        follower = self.lab.processes.start("follower", argv, self.work / "follower.log")
        self.lab.until(follower.log_tail, 30, "the first events")
        for node in others:
            node.kill()
        self.lab.until(lambda: "events may be missing from here on: the node has no leader" in follower.log_tail(), 30, "the warning")
        self.start(*others)
        self.lab.until(lambda: "up to date again" in follower.log_tail(), 30, "its end")

    def test_a_name_server_that_is_silent_is_not_waited_for_beyond_the_timeout(self):
        """In a mount namespace of coordctl's own, /etc/resolv.conf names a server that takes questions and answers none."""
        self.start(*self.nodes)
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent:
            silent.bind(("127.10.9.53", 53))
            (self.work / "resolv.conf").write_text("nameserver 127.10.9.53\noptions timeout:30 attempts:3\n", encoding="utf-8")
            (self.work / "nsswitch.conf").write_text("hosts: files dns\n", encoding="utf-8")
            mounts = "".join(f"mount --bind {self.work}/{file} /etc/{file} && " for file in ("resolv.conf", "nsswitch.conf"))
            ctl = [self.coordctl, "--pki", str(self.authority / "bob"), "--timeout", "2s"]
            code, out, err = self.unshared(mounts, [*ctl, "--server", "a1.example.test:7401", "status"])
            self.assertEqual((code, out), (3, ""), err)
            self.assertIn("a1.example.test:7401: Resolving timed out after ", err)
            self.assertTrue(silent.recv(512, socket.MSG_DONTWAIT), "no name server was asked")

    def unshared(self, mounts, argv):
        done = subprocess.run(["unshare", "-m", "sh", "-c", mounts + 'exec "$@"', "sh", *argv], stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=20, check=False)
        return done.returncode, done.stdout, done.stderr

    def test_load_balancers_need_no_certificate(self):
        self.start(*self.nodes)
        codes = {}
        for path in ("/healthz", "/metrics", "/v1/status"):
            codes[path] = subprocess.run(["curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "--cacert", str(self.authority / "authority.crt"),
                                          f"https://{self.nodes[0].api}{path}"], capture_output=True, text=True, timeout=20, check=False).stdout
        self.assertEqual(codes, {"/healthz": "200", "/metrics": "403", "/v1/status": "403"})
        self.nodes[0].await_log("event=api_request_refused ")

    def test_neither_a_stranger_nor_a_viewer_can_keep_a_node_busy_with_tiny_records(self):
        """Empty lines may precede a request, and no limit of HTTP counts them."""
        self.start(*self.nodes)
        host, port = self.nodes[0].api.rsplit(":", 1)
        stranger, viewer, node = (ssl.create_default_context(cafile=self.authority / "authority.crt") for _ in range(3))
        node.load_cert_chain(self.nodes[1].certificates / "node.crt", self.nodes[1].certificates / "node.key")
        viewer.load_cert_chain(self.authority / "bob/client.crt", self.authority / "bob/client.key")
        for context, requests, lines, answered in ((stranger, 1, 1000, 1), (stranger, 1, 5000, 0), (viewer, 5, 1000, 5), (viewer, 1, 5000, 0), (node, 1, 5000, 0)):
            with context.wrap_socket(socket.create_connection((host, int(port)), timeout=20), server_hostname=host) as link:
                answers = b""
                with contextlib.suppress(OSError):
                    for _ in range(requests):
                        for _ in range(lines):
                            link.send(b"\n")
                        link.send(b"GET /healthz HTTP/1.1\r\nHost: h\r\n\r\n")
                        answers += link.recv(16384)
                self.assertEqual(answers.count(b"HTTP/1.1 "), answered)
        with socket.create_connection(tuple(self.nodes[0].checks.rsplit(":", 1)), timeout=20) as link:
            with contextlib.suppress(ConnectionError):  # it closes with bytes unread
                link.sendall(b"\n" * 200_000)
                self.assertEqual(link.recv(12), b"HTTP/1.1 413")

    def test_nor_with_key_updates(self):
        self.start(*self.nodes)
        for updates, answered in ((3, True), (40, False)):
            with subprocess.Popen(["openssl", "s_client", "-connect", self.nodes[0].api], bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as client:
                said = b""
                with contextlib.suppress(BrokenPipeError):
                    while said.count(b"KEYUPDATE") < updates:
                        client.stdin.write(b"k\n")  # it takes one command from each read
                        while (line := client.stdout.readline()) and b"KEYUPDATE" not in line:
                            pass
                        said += line
                    client.stdin.write(b"GET /healthz HTTP/1.1\r\nHost: h\r\n\r\n")
                self.assertEqual(any(line.startswith(b"HTTP/1.1") for line in client.stdout), answered)

    def test_health_checkers_have_a_port_in_the_open_with_what_needs_no_certificate(self):
        self.start(*self.nodes)
        (self.work / "services.yaml").write_text(support.SERVICES, encoding="utf-8")
        self.nodes[0].ctl_text("apply", "-f", str(self.work / "services.yaml"))
        answers = {path: self.nodes[0].check(path) for path in ("/healthz", "/metrics", "/v1/status", "/v1/dns/app/site-a", "/v1/dns/app/none")}
        self.assertEqual({path: code for path, (code, _) in answers.items()},
                         {"/healthz": 200, "/metrics": 403, "/v1/status": 403, "/v1/dns/app/site-a": 503, "/v1/dns/app/none": 404})
        self.assertEqual(answers["/v1/dns/app/site-a"][1], "not known: no site has had the lease yet\n")

    def test_what_is_answered_stands_in_the_document(self):
        """Tries each path with names that exist and names that do not, with every method, and with an unusable query and body."""
        self.start(*self.nodes)
        document = yaml.safe_load((support.SOURCE / "docs/openapi.yaml").read_text(encoding="utf-8"))
        (self.work / "services.yaml").write_text(support.SERVICES, encoding="utf-8")
        self.nodes[0].ctl_text("apply", "-f", str(self.work / "services.yaml"))
        seen = set()
        for path, operations in document["paths"].items():
            documented = {method.upper(): set(operation["responses"]) for method, operation in operations.items()}
            allowed = sorted([*documented, *(["HEAD"] if "GET" in documented else [])])
            for names in ({"service": "app", "site": "site-a", "id": "1", "member": "a1", "action": "arm", "runbook": "restore"},
                          {"service": "none", "site": "none", "id": "x", "member": "none", "action": "resume", "runbook": "none"}):
                target = path.format(**names)
                for query in ("", "?service=none", "?since=x&format=none"):
                    for method in ("GET", "HEAD", "POST", "PUT", "OPTIONS"):
                        code, headers = self.ask(method, target + query, '{"nonsense": 1}' if method == "POST" else None)
                        seen.add(code)
                        with self.subTest(f"{method} {target}{query}"):
                            if method in allowed:
                                self.assertIn(code, documented["GET" if method == "HEAD" else method])
                            else:
                                self.assertEqual((code, headers["Allow"]), ("405", ", ".join(allowed)))
        self.assertLessEqual({"200", "400", "404", "503"}, seen)

    def ask(self, method, target, body):
        link = http.client.HTTPConnection("localhost")
        link.sock = socket.socket(socket.AF_UNIX)
        link.sock.connect(str(self.nodes[0].socket))
        link.request(method, target, body)
        answer = link.getresponse()
        answer.read()
        link.close()
        return str(answer.status), answer.headers

    def stream_without_events(self, node):
        bob = ssl.create_default_context(cafile=self.authority / "authority.crt")
        bob.load_cert_chain(self.authority / "bob/client.crt", self.authority / "bob/client.key")
        link = http.client.HTTPSConnection(node.api, context=bob, timeout=20)
        link.request("GET", "/v1/events?follow=1&since=1000000")
        answer = self.enterContext(link.getresponse())
        self.assertEqual(answer.status, 200)
        return answer

    def test_a_new_authority_holds_for_the_api_without_a_restart(self):
        self.start(*self.nodes)
        node, other = self.nodes[0], self.work / "other"
        other.mkdir()
        shutil.chown(other, postgres.USER)
        self.pki("init", str(other))
        self.pki("client", str(other), "carol", "--role", "operator")
        code, _, err = self.ctl("carol", [node], "status", pki=other)
        self.assertEqual(code, 1)
        self.assertIn("is not accepted", err)  # carol belongs to another cluster
        node.await_log("event=api_connection_refused ")
        silent = self.stream_without_events(node)
        self.pki("node", str(other), node.name, "--id", str(node.me.id), "--address", node.me.address)
        for file in ("node.crt", "node.key", "authority.crt"):
            shutil.copy2(other / node.name / file, node.certificates / file)
            shutil.chown(node.certificates / file, postgres.USER)
        since = node.log.stat().st_size
        node.child.popen.send_signal(signal.SIGHUP)
        node.await_log("event=certificates_read ", since)
        with self.assertRaises(http.client.IncompleteRead):  # or a thief would keep its place
            silent.read()
        code, out, err = self.ctl("carol", [node], "status", pki=other)
        self.assertEqual(code, 0, err)
        code, out, err = self.ctl("alice", [node], "status")
        self.assertEqual(code, 1, out)

    def test_a_port_that_is_taken_is_named_with_its_key(self):
        self.start(*self.nodes)
        node = self.nodes[0]
        node.kill()
        text = node.config_file.read_text(encoding="utf-8").replace(f'api: "{node.api}"', f'api: "{self.nodes[1].api}"')
        node.config_file.write_text(text, encoding="utf-8")
        node.start()
        node.await_log(f"key `api`: {self.nodes[1].api}: cannot listen: address already in use")


if __name__ == "__main__":
    support.main()
