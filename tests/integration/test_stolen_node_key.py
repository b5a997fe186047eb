"""What the key of one node lets an attacker say to the leader, tried against three real nodes over mutual TLS, without databases, in a network
namespace of their own. Environment: COORD_BUILD (the build directory).
"""
import struct
import time

import test_coordd_support as support  # also finds lab
from as_node import PROMISE_ANSWER, AsNode, command, last_configuration, text
from lab.network import SITES
from lab.processes import LabError


class StolenNodeKey(support.LabTest):
    """The witness's key is the stolen one, and the witness still runs. The leader is another node."""

    def start(self):
        self.make_nodes()
        for site in SITES:
            self.lab.node(site).start()
        self.witness, self.leader = self.lab.node("site-c"), self.lab.node("site-a")
        self.transfer(self.leader)

    def transfer(self, node):
        """Asks for it until all of them name that leader: who is not heard yet cannot be asked. One that leads by chance would hand over to the witness."""
        deadline, asked = time.monotonic() + 20, False
        while not asked or {self.lab.node(site).leader() for site in SITES} != {node.name}:
            self.assertLess(time.monotonic(), deadline, f"{node.name} does not lead")
            try:
                node.ctl_text("members", "transfer", node.name)
                asked = True
            except LabError:
                pass
            time.sleep(0.1)

    def connect(self):
        cluster = int(self.witness.ctl("members", "list")["cluster"], 16)
        return AsNode(self.witness.certificates, cluster, (self.witness.me.id, self.witness.raft_address),
                      (self.leader.me.id, self.leader.raft_address))

    def send(self, seen, what, *entries):
        """Until `seen` gives something true, and gives that."""
        return self.insist(self.connect, lambda link: [link.forward(entry) for entry in entries], seen, what)

    def order(self, said, *entries):
        """Gives the entry that the event `said` came from."""
        return self.send(lambda: self.index_of(said), said, *entries)

    def expect_refused(self, *entries):
        """The leader refuses all of them, and says so."""
        self.start()
        before, since = self.refused(), self.leader.log.stat().st_size
        self.send(lambda: self.refused() >= before + len(entries), "their refusal", *entries)
        self.leader.await_log("event=command_refused from=c1 id=3", since)
        self.assertEqual([self.lab.node(site).alive() for site in SITES], [True] * 3)
        self.assertEqual(len(self.leader.ctl("members", "list")["members"]), 3)

    def refused(self):
        _, metrics = self.leader.get("/metrics")
        return next(int(line.split()[1]) for line in metrics.splitlines() if line.startswith("coord_commands_refused_total "))

    def test_ends_every_node_with_an_entry_that_none_can_read(self):
        self.expect_refused(command(255, b""), command("node_started", b""), command("node_started", b"", version=254))

    def test_ends_every_node_with_a_configuration_that_no_file_can_say(self):
        """Numbers that the readers of files refuse: every node would carry them out, now and at each start."""
        self.start()
        self.lab.services_file.write_text(support.SERVICES.replace("    max_lag:", "    timing: { probe_timeout: 1234ms }\n    max_lag:"),
                                          encoding="utf-8")
        self.leader.ctl("apply", "-f", str(self.lab.services_file))
        entry, honest = last_configuration(self.leader), struct.pack("<I", 1234)
        self.assertEqual(entry.count(honest), 1)
        since = self.leader.ctl("status")["cluster"]["applied_index"]
        index = self.order("node b1 shall lead for 10 minutes, says root@a1 via c1", entry.replace(honest, struct.pack("<I", 1)),
                           command("lead", struct.pack("<Q", 2), who="root@a1"))
        self.assertGreater(index, since + 1)
        self.assertEqual(self.leader.ctl("status")["cluster"]["config_version"], 1)
        self.assertEqual([self.lab.node(site).alive() for site in SITES], [True] * 3)

    def test_fills_the_disk_with_answers_that_nobody_asked_for(self):
        """Each that differs from the last one was a line of the log."""
        self.start()
        self.lab.services_file.write_text(support.SERVICES, encoding="utf-8")
        self.leader.ctl("apply", "-f", str(self.lab.services_file))

        def speak(link):
            for number in range(1000):
                link.send(PROMISE_ANSWER, struct.pack("<BBQQB", 1, 0, 1, 1, 2 + number % 2))
            link.forward(command(255, b""))

        self.insist(self.connect, speak, self.refused, "the refusal of what was said last")
        self.assertNotIn("event=promise_answer", self.leader.log.read_text(encoding="utf-8"))

    def test_makes_itself_the_whole_cluster(self):
        self.expect_refused(command("recover", struct.pack("<QQ", 2, 3) + text("why not")))

    def test_removes_all_others_in_an_operator_s_name(self):
        """Like every member it passes orders on, also those that override a gate."""
        self.start()
        remove = {node: command("member_remove", struct.pack("<QBI", node, 0, 7) + text("why not"), who="alice") for node in (1, 2)}
        lead = {who: command("lead", struct.pack("<Q", 1), who=who) for who in ("alice", "bob")}  # the witness would lead soon
        self.order("node a1 shall lead for 10 minutes, says alice via c1", lead["alice"])
        self.order("node b1 (id 2) removed by alice via c1: why not", remove[2])
        self.order("node a1 shall lead for 10 minutes, says bob via c1", remove[1], lead["bob"])
        self.assertEqual({member["name"] for member in self.leader.ctl("members", "list")["members"]}, {"a1", "c1"})

    def test_raises_the_cluster_to_a_version_that_no_coordd_reads(self):
        self.expect_refused(*(command("node_started", struct.pack("<QB", node, 254)) for node in (1, 2)),
                            command("cluster_version", struct.pack("<B", 254)))
        self.transfer(self.lab.node("site-b"))  # the log still takes commands

    def test_gives_an_order_in_the_name_of_another_node(self):
        self.start()
        self.cut_log_before(self.order("node b1 shall lead for 10 minutes, says root@a1 via c1", command("lead", struct.pack("<Q", 2), who="root@a1")))

    def index_of(self, said):
        """None: no event says it."""
        return next((event["index"] for event in self.leader.ctl("events")["events"] if event["text"] == said), None)

    def cut_log_before(self, index):
        """The way out when an entry must not have been written, or no node gets past it."""
        for site in SITES:
            self.lab.node(site).kill()
        node = self.leader
        asked = node.recover_text("--before", str(index))
        self.assertIn(f"Its log is cut before entry {index}", asked)
        cluster = asked.split(" of cluster ")[1][:16]
        typed = ("--force", "--reason", "it was forged", "--confirm", cluster)
        for words in ((), typed):
            self.assertRegex(node.recover_text("--before", "1000000", *words, code=1), "the log can be cut before the entries .*; nothing was changed")
        end = int(asked.split(" its log ends at entry ")[1].split()[0])
        node.recover_text("--before", str(end + 1), *typed)  # as after an interruption: what was to be cut is gone already
        node.recover_text("--before", str(index), *typed)
        since = node.log.stat().st_size
        node.start()
        node.await_log("event=started ", since)
        said = "node c1 (id 3) removed by the recovery: add it under a new id"
        self.lab.until(lambda: self.index_of(said), 20, said)
        self.assertNotIn("root@a1 via c1", node.ctl_text("events"))


if __name__ == "__main__":
    support.main()
