"""Nodes and databases that have names, while the resolvers are lost. Real nodes of the build under test, without databases, in network and mount
namespaces of their own. Environment: COORD_BUILD.
"""
import ctypes
import re
import socket
import subprocess

import test_coordd_support as support  # also puts lab on the import path
from lab.network import SITES

CLONE_NEWNS = 0x20000
RESOLVER = "127.10.9.53"


def named(text, key):
    """`host: 127.10.1.1` becomes `host: at-1.test`."""
    return re.sub(rf'({key}: "?)127\.10\.(\d)\.1\b', r"\1at-\2.test", text)


class Names(support.LabTest):
    def own_file(self, name, text):
        file = self.work / name
        file.write_text(text, encoding="utf-8")
        subprocess.run(["mount", "--bind", str(file), f"/etc/{name}"], check=True)
        self.addCleanup(subprocess.run, ["umount", f"/etc/{name}"], check=True)
        return file

    def start(self, nodes):
        for node in nodes:
            node.start()
        self.lab.until(lambda: all(node.leader() for node in nodes), 60, "a leader")

    def test_nodes_that_start_without_resolvers_find_each_other_and_probe(self):
        self.assertEqual(ctypes.CDLL(None).unshare(CLONE_NEWNS), 0)
        subprocess.run(["mount", "--make-rprivate", "/"], check=True)
        silent = self.enterContext(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        silent.bind((RESOLVER, 53))
        self.own_file("resolv.conf", f"nameserver {RESOLVER}\n")
        hosts = self.own_file("hosts", "".join(f"127.10.{number}.{last} at-{number}.test\n" for number in (1, 2, 3) for last in (0, 1)))  # nothing listens at .0
        self.make_nodes(edit=lambda text: named(text, "address"))
        nodes = [self.lab.node(site) for site in SITES]
        self.start(nodes)
        services = self.work / "services.yaml"
        services.write_text(named(support.SERVICES, "host"), encoding="utf-8")
        nodes[0].ctl_text("apply", "-f", str(services))
        books = [node.directory / "coord/node/addresses" for node in nodes]
        self.lab.until(lambda: all(book.exists() and "at-1.test:5432 " in book.read_text() for book in books), 60, "the addresses are kept")
        self.lab.until(lambda: re.search(r"at-3.test:\d+ 127.10.3.1 ", books[1].read_text()), 60, "the address that works comes first")
        for node in nodes:
            node.kill()
        hosts.write_text("", encoding="utf-8")
        since = nodes[1].log.stat().st_size

        self.start(nodes[1:])
        self.assertTrue(silent.recv(512, socket.MSG_DONTWAIT), "no name server was asked")
        nodes[1].await_log("the probes go on with the last known address", since, 60)
        self.lab.until(lambda: re.search("event=opinion service=app site=site-a .*failed", nodes[1].log.read_text()[since:]), 60, "a look at site-a")


if __name__ == "__main__":
    support.main()
