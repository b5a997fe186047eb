"""What one member's key cannot do to the others through the port between nodes. Three real nodes of the build under test, without databases, in a
network namespace of their own; the attacker speaks with the certificate of one that is stopped meanwhile. Environment: COORD_BUILD.
"""
import dataclasses
import itertools
import struct

import as_node
import test_coordd_support as support  # also puts lab on the import path
from lab import postgres
from lab.network import SITES


class Hostile(support.LabTest):
    def setUp(self):
        super().setUp()
        self.make_nodes()
        for site in SITES:
            self.lab.node(site).start()
        self.lab.await_leader_at(lambda name: name == "c1")  # the witness keeps the lead
        self.stolen, self.other, self.leader = (self.lab.node(site) for site in SITES)
        self.cluster = int(self.leader.ctl("members", "list")["cluster"], 16)

    def speak(self, kind, to=None):
        """A connection in the name of the stolen node."""
        to = to or self.leader
        link = as_node.AsNode(self.stolen.certificates, self.cluster, (self.stolen.me.id, self.stolen.raft_address), (to.me.id, to.raft_address), kind)
        self.addCleanup(link.close)
        return link

    def term(self):
        return self.leader.ctl("status")["cluster"]["term"]

    def expect_all_alive(self, *nodes):
        for node in nodes:
            self.assertTrue(node.alive(), f"{node.name} has ended: {node.log}")

    def test_entries_of_the_leader_s_own_term_do_not_touch_its_memory(self):
        self.stolen.kill()
        link = self.speak(as_node.RAFT)
        for _ in range(4):
            link.send(as_node.APPEND_ENTRIES, struct.pack("<QQQQI", self.term(), 1, 1, 0, 0))
        self.leader.await_log("event=raft_message_refused ")
        self.assertIn("this node leads that term", self.leader.log.read_text(encoding="utf-8"))
        self.leader.ctl("members", "add", "c2", "--site", "site-c", "--address", "127.10.3.2:7400")
        self.lab.until(lambda: any(m["name"] == "c2" for m in self.leader.ctl("members", "list")["members"]), 20, "c2 in the list")
        self.expect_all_alive(self.leader, self.other)

    def test_what_cannot_be_read_is_not_stored_whoever_seems_to_lead(self):
        """If the node stored such an entry, it would crash now and at each start."""
        for node in self.lab.nodes:  # then the log grows no more
            node.await_log("event=acting")
        cluster = self.leader.ctl("status")["cluster"]
        term, last = cluster["term"], cluster["applied_index"]
        self.stolen.kill()
        link = self.speak(as_node.RAFT, self.other)
        for end, end_term in itertools.product(range(last, last + 12), range(1, term + 1)):  # one of them is the end of the log
            link.send(as_node.APPEND_ENTRIES, struct.pack("<QQQQI", term + 1, end, end_term, end + 1, 1)
                      + struct.pack("<QB", term + 1, 1) + as_node.sized(bytes(64)))
        self.other.await_log("reason=\"it has an entry whose frame is broken\"")
        members = struct.pack("<BQQ", 1, 1, self.stolen.me.id) + b"a:1\0" + struct.pack("<BH", 1, 0)
        link.send(as_node.INSTALL_SNAPSHOT, struct.pack("<QQQQ", term + 1, last + 1000, term + 1, 1) + as_node.sized(members) + as_node.sized(bytes(64)))
        self.other.await_log("reason=\"its snapshot is broken\"")
        self.expect_all_alive(self.leader, self.other)

    def test_the_leader_s_word_alone_condemns_no_directory(self):
        """Here the leader's key is the stolen one: any leader can tell a node that it has forgotten something."""
        self.stolen, victim = self.leader, self.other
        self.insist(lambda: self.speak(as_node.MESSAGES, victim),
                    lambda link: link.send(as_node.FORGOT, struct.pack("<QQ", self.term(), 1 << 40) + bytes(32)),
                    lambda: "cannot prove it" in victim.log.read_text(encoding="utf-8"), "the victim's answer")
        self.expect_all_alive(victim)
        self.assertFalse((victim.directory / "coord/node/condemned").exists())

    def test_one_member_that_says_removed_ends_nobody(self):
        self.leader.kill()
        said = set()
        context, listener = as_node.server(self.leader.certificates, self.leader.raft_address)
        with listener:
            listener.settimeout(20)
            while not said >= {(self.stolen.me.id, as_node.RAFT), (self.other.me.id, as_node.RAFT)}:
                try:
                    said.add(as_node.answer_hello(context, listener.accept()[0], as_node.UNKNOWN_NODE))
                except ConnectionError:
                    pass
            for node in (self.stolen, self.other):
                node.await_log("event=removal_not_proven ")
        self.lab.await_leader()  # one of the two remaining nodes
        self.expect_all_alive(self.stolen, self.other)

    def test_the_only_other_member_that_says_removed_ends_nobody(self):
        self.lab.until(lambda: self.leader.ctl("members", "remove", self.other.name), 20, "its removal, which needs a quorum that is heard")
        self.assertEqual(self.other.exit_code(20), 4)
        self.stolen.kill()
        context, listener = as_node.server(self.stolen.certificates, self.stolen.raft_address)
        with listener:
            listener.settimeout(20)
            while True:
                try:
                    if as_node.answer_hello(context, listener.accept()[0], as_node.UNKNOWN_NODE) == (self.leader.me.id, as_node.RAFT):
                        break
                except ConnectionError:
                    pass
            self.leader.await_log("event=removal_not_proven ")
        self.expect_all_alive(self.leader)

    def test_a_node_that_both_others_call_removed_ends(self):
        self.other.kill()  # so that its own state does not record the removal
        self.lab.until(lambda: self.leader.ctl("members", "remove", self.other.name), 20, "its removal, which needs a quorum that is heard")
        self.lab.until(lambda: all(m["name"] != self.other.name for m in self.leader.ctl("members", "list")["members"]), 20, "its removal")
        self.other.start()
        self.assertEqual(self.other.exit_code(20), 4)

    def test_a_node_that_was_never_added_commands_nothing(self):
        """The stranger's id is above all others, so it could be a new member that this node has not heard of yet."""
        self.lab.services_file.write_text(self.lab._services(), encoding="utf-8")
        self.leader.ctl("apply", "-f", str(self.lab.services_file))
        stranger = dataclasses.replace(self.stolen, me=dataclasses.replace(self.stolen.me, id=77, name="a7"))
        self.lab.processes.run([str(stranger.programs / "coordctl"), "pki", "node", str(stranger.authority), "a7", "--id", "77"], user=postgres.USER)
        self.stolen = stranger
        link = self.speak(as_node.MESSAGES)
        link.forward(as_node.command("service_set", b"\0\1" + bytes(4) + as_node.text(""), who="alice via a1"))  # pauses the first service
        self.assertEqual(link.link.recv(1), b"")  # the leader has read it, and found that it knows no such member
        self.assertNotIn("paused", self.leader.ctl_text("events"))


if __name__ == "__main__":
    support.main()
