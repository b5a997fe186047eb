"""Strangers, and a viewer, hold the ports of running nodes and open new connections all the time. Real nodes of the build under test in a network
namespace of their own. Environment: COORD_BUILD (the build directory).
"""
import subprocess
import sys
from pathlib import Path

import test_coordd_support as support  # also puts lab on the import path
from lab import postgres
from lab.network import SITES
from lab.processes import LabError

HELD, RATE = 1000, 500  # connections, and new ones in a second, at each port
STREAMS = 70  # more than a port has places
PATIENCE_S = 60  # a limit for things that take a second or two


class Flood(support.LabTest):
    profile = "region"  # a lease outlives the restart of a slow build on a busy machine

    def flood(self, *arguments):
        argv = [sys.executable, "-B", str(Path(__file__).with_name("flood.py")), *map(str, arguments)]
        child = self.lab.processes.start("flood", argv, self.work / "log/flood.log", stdout=subprocess.PIPE)
        self.forget(child)
        self.assertEqual(child.popen.stdout.readline(), b"flooded\n", child.log_tail())

    def forget(self, child):
        for close in (child.popen.wait, child.popen.stdout.close, *([child.popen.stdin.close] if child.popen.stdin else [])):
            self.addCleanup(close)

    def restart(self, node):
        self.lab.processes.end(node.child, patience_s=PATIENCE_S)
        node.start()
        self.lab.await_leader(PATIENCE_S)

    def test_members_come_back_while_strangers_hold_both_ports(self):
        lab = self.lab
        lab.start_databases(support.TEMPLATE)
        lab.start_coordinators()
        lab.await_ready(serving=False)
        writer = lab.sql_writer("site-a", threads=1)
        self.forget(writer.child)
        writer.await_acks(10)
        self.flood("strangers", HELD, RATE // 10, *(node.api for node in lab.nodes))  # first, since it takes 20 s to build up
        self.flood("strangers", HELD, RATE, *(node.raft_address for node in lab.nodes))
        for node in lab.nodes:
            since = node.log.stat().st_size
            self.restart(node)
            for action in ("pause", "resume"):  # from the node that was away to the leader, into the log and back
                lab.until(lambda: node.ctl_text(action, "app"), PATIENCE_S, f"{action} at {node.name}, which was started again")
            for line in node.log.read_text(encoding="utf-8")[since:].splitlines():  # the others ran on, and took its first connections
                self.assertNotRegex(line, "TLS: (it hung up|connection reset)", f"{node.name} was kept out")
            writer.await_acks(10)
        for node in lab.nodes:
            log = node.log.read_text(encoding="utf-8")
            self.assertFalse("event=lease_overdue" in log, f"{node.name} was late with a renewal")
            self.assertTrue("a newer connection took its place" in log, f"{node.name} was not flooded")
        self.assertEqual(writer.stop(), 0, "writes were refused")

    def test_operators_and_load_balancers_are_answered_while_strangers_and_a_viewer_hold_the_api_ports(self):
        lab = self.lab
        self.make_nodes()
        authority = lab.node("site-a").authority
        for name, role in (("alice", "operator"), ("bob", "viewer")):
            lab.processes.run([str(lab.work / "bin/coordctl"), "pki", "client", str(authority), name, "--role", role], user=postgres.USER)
        for node in lab.nodes:
            node.start()
        lab.await_leader(PATIENCE_S)
        lab.services_file.write_text(support.SERVICES, encoding="utf-8")
        lab.until(lambda: lab.node("site-a").ctl_text("apply", "-f", str(lab.services_file)), PATIENCE_S, "the services file applied")
        ports = [node.api for node in lab.nodes]
        self.flood("streams", authority / "bob", STREAMS, *ports)
        self.flood("strangers", HELD, RATE, *ports)
        for site in SITES:
            self.restart(lab.node(site))
            for node in lab.nodes:
                lab.until(lambda: self.ask_as_operator(node, authority / "alice"), PATIENCE_S, f"an answer of {node.name} to an operator")
                lab.until(lambda: self.ask_as_balancer(node), PATIENCE_S, f"an answer of {node.name} to a load balancer")
        for node in lab.nodes:
            node.await_log('reason="viewer bob follows the events 8 times already"')

    def ask_as_operator(self, node, certificates):
        argv = [str(node.programs / "coordctl"), "--server", node.api, "--pki", str(certificates), "pause", "app"]
        done = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        if done.returncode != 0:
            raise LabError(done.stderr)
        return True

    def ask_as_balancer(self, node):
        argv = ["curl", "-s", "-k", "-o", "/dev/null", "-w", "%{http_code}", f"https://{node.api}/v1/services/app/sites/site-a/primary"]
        return subprocess.run(argv, capture_output=True, text=True, timeout=PATIENCE_S, check=False).stdout in ("200", "503")


if __name__ == "__main__":
    support.main()
