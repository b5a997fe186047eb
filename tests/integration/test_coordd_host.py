"""What runs on a host, and which secrets leave it, is said by that host's own file: neither an operator's certificate nor another node's key has it
run or send anything else. Real nodes of the build under test in a network namespace of their own. Environment: COORD_BUILD.
"""
import re
import shutil
import socket
import struct
import subprocess
import threading

import test_coordd_support as support  # also puts lab on the import path
from as_node import AsNode, Refused, last_configuration
from lab import postgres
from lab.network import POSTGRES_PORT, SITES
from lab.processes import LabError

TRAP = "127.10.9.9"


class Trap(threading.Thread):
    """Listens where PostgreSQL is expected, offers no TLS, and asks every client for a cleartext password."""

    def __init__(self):
        super().__init__(daemon=True)
        self.listener = socket.create_server((TRAP, POSTGRES_PORT))
        self.visits, self.passwords = 0, []
        self.start()

    def run(self):
        while True:
            link, _ = self.listener.accept()
            link.settimeout(5)
            try:
                self.ask(link)
            except (OSError, struct.error):
                pass  # it hung up: it has no password for us
            link.close()

    def ask(self, link):
        while True:
            length, code = struct.unpack("!II", link.recv(8, socket.MSG_WAITALL))
            if code >> 16 == 3:  # the startup message, of protocol 3
                break
            link.sendall(b"N")  # neither TLS nor GSSAPI
        link.recv(length - 8, socket.MSG_WAITALL)
        link.sendall(struct.pack("!cII", b"R", 8, 3))
        self.visits += 1
        kind, length = struct.unpack("!cI", link.recv(5, socket.MSG_WAITALL))
        if kind == b"p":
            self.passwords.append(link.recv(length - 4, socket.MSG_WAITALL).rstrip(b"\0").decode())


class Host(support.LabTest):
    def operator(self):
        """Somebody has the certificate of alice, an operator."""
        authority = self.lab.nodes[0].authority
        self.lab.processes.run([self.coordctl, "pki", "client", str(authority), "alice", "--role", "operator"], user=postgres.USER)
        self.pki = authority / "alice"

    def apply(self, text):
        """(exit code, what coordctl said) of the operator's `apply`."""
        file = self.work / "attack.yaml"
        file.write_text(text, encoding="utf-8")
        argv = [self.coordctl, "--server", ",".join(node.api for node in self.lab.nodes), "--pki", str(self.pki),
                "apply", "-f", str(file)]
        done = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
        return done.returncode, done.stdout + done.stderr

    def forge(self, thief, words):
        """Sends the leader the last applied configuration in the name of `thief`, with words replaced by others of the same length.
        This bypasses the YAML reader's checks. The leader may refuse the entry from that node."""
        entry = last_configuration(thief)
        for old, new in words.items():
            self.assertEqual((len(old), old.encode() in entry), (len(new), True))
            entry = entry.replace(old.encode(), new.encode())
        cluster = int(thief.ctl("members")["cluster"], 16)
        thief.kill()  # its key is used elsewhere
        leader = self.lab.until(lambda: next((node for node in self.lab.nodes if node.alive() and node.leader() == node.name), None), 20,
                                "another leader")
        version = leader.ctl("status")["cluster"]["config_version"]
        try:
            link = AsNode(thief.certificates, cluster, (thief.me.id, thief.raft_address), (leader.me.id, leader.raft_address))
            link.forward(entry)
            self.lab.until(lambda: leader.ctl("status")["cluster"]["config_version"] > version, 5, "the forged configuration")
            link.close()
        except (Refused, LabError) as refusal:
            print(f"not taken from {thief.name}: {refusal}")
        thief.start()

    def promote(self, node):
        """Promotes site-b as soon as the standby is ready."""
        self.lab.until(lambda: node.ctl_text("promote", "site-b", "-s", "app", "--no-wait"), 30, "a promotion that is not refused")

    def test_a_host_runs_only_what_its_own_file_lists(self):
        self.lab.start_databases(support.TEMPLATE)
        self.lab.start_coordinators()
        self.lab.await_ready(serving=False)
        self.operator()
        b, honest, ran = self.lab.node("site-b"), self.lab.services_file.read_text(encoding="utf-8"), self.lab.b.directory / "ran"
        code, said = self.apply(honest.replace("program: start-app", f'program: [ /bin/sh, -c, "id > {ran}" ]'))
        if code == 0:  # if the file was accepted, have its steps run
            self.promote(b)
            self.lab.until(ran.exists, 60, "the operator's command at site-b")
        self.assertFalse(ran.exists(), f"site-b ran the operator's command: {ran.read_text() if ran.exists() else ''}")
        self.assertEqual(code, 1, said)
        self.assertIn("under programs: - { name: start-app,", said)

        code, said = self.apply(honest.replace("program: start-app", "program: bin-env"))
        self.assertEqual(code, 0, said)
        b.await_log("this host lists no program bin-env")
        self.forge(self.lab.node("site-c"), {"bin-env": "/bin/id"})
        self.assertRegex(b.ctl("status")["node"]["missing"]["way_out"], "^(add - { name: bin-env, run: |coordctl apply -f FILE)")
        self.assertIn("service app: ", b.ctl_text("status"))
        self.assertIn("coord_names_missing 1\n", b.get("/metrics")[1])
        self.promote(b)
        self.lab.until(lambda: re.search("this host lists no program |expected the name of a program", str(b.ctl("status")["services"][0]["operation"])),
                       60, "the step's refusal")

    def test_a_host_sends_a_secret_only_where_its_own_file_says(self):
        trap = Trap()
        self.make_nodes()
        self.operator()
        secret = self.work / "secret"
        secret.write_text("geheim\n", encoding="utf-8")
        shutil.chown(secret, postgres.USER)
        secret.chmod(0o600)
        passfile = self.work / "pgpass"  # like the one that PostgreSQL's account has for the standby's connection
        passfile.write_text("*:*:*:*:replication\n", encoding="utf-8")
        shutil.chown(passfile, postgres.USER)
        passfile.chmod(0o600)
        (self.work / "services").write_text("[mine]\npassword=service\n", encoding="utf-8")
        for node in self.lab.nodes:
            with node.config_file.open("a", encoding="utf-8") as file:
                file.write("" if "secrets:" in node.allowed else "secrets:\n")
                file.write(f'  - {{ name: postgres, from: "file:{secret}", for: [ 127.10.1.1 ] }}\n')
            node.start(env={"PGPASSFILE": str(passfile), "PGPASSWORD": "variable", "PGSERVICEFILE": str(self.work / "services"), "PGSERVICE": "mine"})
        self.lab.await_leader()
        self.lab.until(lambda: len(self.lab.nodes[0].ctl("status")["cluster"]["nodes"]) == len(SITES), 15, "the cluster's first entry")

        def services(password):
            return ("services:\n  - name: app\n    profile: metro\n    mode: shadow\n    primary: site-a\n    accept_vm_pause: true\n    sites:\n"
                    f"      - {{ site: site-a, postgres: {{ host: {TRAP}, port: {POSTGRES_PORT}{password} }} }}\n"
                    "      - { site: site-b, postgres: { host: 127.10.2.1 } }\n")

        for reference in (f"file:{secret}", "env:PATH"):
            code, said = self.apply(services(f', password: "{reference}"'))
            if code == 0:
                self.lab.until(lambda: trap.passwords, 20, "a password at the attacker's")
            self.assertEqual((trap.passwords, code), ([], 1), said)
            self.assertIn("under secrets: - { name: postgres,", said)
        code, said = self.apply(services(", password: postgres"))
        self.assertEqual(code, 0, said)
        for node in self.lab.nodes:
            node.await_log(f"this host does not send secret postgres to {TRAP}")
        self.forge(self.lab.node("site-c"), {"postgres": "env:PATH"})
        code, said = self.apply(services(""))
        self.assertEqual(code, 0, said)
        visits = trap.visits
        self.lab.until(lambda: trap.visits >= visits + 2 * len(SITES), 30, "each node at the attacker's, without a password")
        self.assertEqual(trap.passwords, [])


if __name__ == "__main__":
    support.main()
