"""One voter's stolen key claims to lead a newer term and replaces the state of the whole cluster by one of its own, while servers run. Then the way back,
as docs/certificates.md has it: its commands are read from there.

Environment: COORD_BUILD (the build directory).
"""
import dataclasses
import shlex
import shutil
import struct
import time

import as_node
import test_coordd_support as support  # also finds lab
from lab.postgres import USER

APPLIED, EPOCHS, CONFIGURATION = 0, 97, 105  # where these numbers stand in an encoded state (core/snapshot_codec.c)
HEAD = 16


def number(state: bytes, at: int) -> int:
    return struct.unpack_from("<Q", state, HEAD + at)[0]


def forged(state: bytes, applied: int, epochs: int, configuration: int) -> bytes:
    """The same cluster without any service, and with these numbers."""
    body = bytearray(state[HEAD:])
    body = body[:body.index(struct.pack("<BB", 1, 0) + as_node.text("app"))] + struct.pack("<BIHQQ", 0, 0, 0, 0, 0)  # no service, incident, chain or event
    for at, value in ((APPLIED, applied), (EPOCHS, epochs), (CONFIGURATION, configuration)):
        struct.pack_into("<Q", body, at, value)
    return state[:8] + struct.pack("<II", len(body), as_node.crc32c(bytes(body))) + body


def install(term: int, last: int, me: tuple[int, str], state: bytes) -> bytes:
    """Raft's InstallSnapshot: `me` is the only voter from now on."""
    head = struct.pack("<IHHQQI", 0x4E534D43, 1, 0, last, term, len(state))
    frame = head + struct.pack("<I", as_node.crc32c(head + state)) + state
    frame += bytes(-len(frame) % 8)
    members = struct.pack("<BQQ", 1, 1, me[0]) + me[1].encode() + b"\0\1"
    members += bytes(-len(members) % 8)
    return struct.pack("<QQQQ", term, last, term, last) + as_node.sized(members) + as_node.sized(frame)


def way_back() -> list[list[str]]:
    """What docs/certificates.md says to type at the node that is kept."""
    page = (support.SOURCE / "docs/certificates.md").read_text(encoding="utf-8").split("**A node's key was stolen:**")[1]
    return [shlex.split(line.split(" -- ")[1], comments=True) for line in page.splitlines() if line.startswith("    ") and " -- coordd recover " in line]


class FalseLeader(support.LabTest):
    def setUp(self):
        super().setUp()
        self.lab.timing = {"hold_down": "60s"}  # a busy machine is no site that is down
        self.lab.start_databases(support.TEMPLATE)
        self.lab.start_coordinators()
        self.lab.await_ready(serving=False)
        self.a, self.b, self.thief = (self.lab.node(name) for name in ("a1", "b1", "c1"))
        self.me = (self.thief.me.id, self.thief.raft_address)

    def kept(self, node):
        return sorted((node.directory / "coord/node/states").glob("*Z"))

    def await_kept(self):
        """Until a1 and b1 have put aside the state as it is now: a pause that ends is the last change."""
        self.a.ctl("pause", "app")
        self.a.ctl("resume", "app")
        resumed = self.a.ctl("status")["cluster"]["applied_index"]
        self.lab.until(lambda: all(self.kept(node) and number(self.kept(node)[-1].read_bytes(), APPLIED) >= resumed - 1 for node in (self.a, self.b)), 30,
                       "the state kept at both")

    def lead(self, node, term, last, state):
        link = as_node.AsNode(self.thief.certificates, self.cluster, self.me, (node.me.id, node.raft_address), as_node.RAFT)
        try:
            link.send(as_node.INSTALL_SNAPSHOT, install(term, last, self.me, state))
            time.sleep(0.5)
        finally:
            link.close()

    def test_replaces_the_state_and_the_cluster_comes_back(self):
        self.await_kept()
        self.cluster = int(self.a.ctl("members", "list")["cluster"], 16)
        epoch, honest = self.a.service()["epoch"], self.kept(self.a)[-1]
        self.thief.kill()
        self.lab.until(lambda: self.a.leader() in ("a1", "b1"), 20, "a leader among the others")
        self.steal(honest.read_bytes())
        self.assertEqual(self.b.ctl("status")["services"], [])
        self.lab.until(self.nobody_writes, 20, "no write taken without a lease")
        self.put_beyond_the_log(honest)
        self.come_back(honest.name)
        self.assertGreater(self.a.service()["epoch"], epoch)
        self.bring_b_back()

    def test_leaves_a_log_that_cannot_be_loaded_and_the_cluster_comes_back(self):
        """However a thief may get libraft to write such a log."""
        self.await_kept()
        honest, log = self.kept(self.a)[-1], self.a.directory / "coord/node/raft"
        for node in (self.thief, self.a):
            node.kill()
        self.lab.until(self.nobody_writes, 20, "no write taken without a lease")
        for file in log.iterdir():
            file.write_bytes(b"?" * 100)
        self.come_back(honest.name, code=1)
        self.assertTrue((log.with_name("raft.1") / "metadata1").exists(), "the old log is evidence")
        self.a.kill()
        self.a.start()
        self.lab.until(lambda: self.a.leader() == "a1", 20, "a second start from the new log")
        self.a.kill()
        shutil.rmtree(log)  # as the documents advise for a log that has filled the disk
        self.lab.until(self.nobody_writes, 20, "no write taken without a lease")
        self.come_back(honest.name, code=1)

    def put_beyond_the_log(self, kept):
        """As after a false leader has cut the log of a node that had just restarted."""
        state = bytearray(kept.read_bytes())
        struct.pack_into("<Q", state, HEAD + APPLIED, number(state, APPLIED) + 100000)
        struct.pack_into("<I", state, HEAD - 4, as_node.crc32c(bytes(state[HEAD:])))
        kept.write_bytes(state)

    def nobody_writes(self):
        self.assertFalse(self.lab.try_write("site-b"), "a second primary")
        return not self.lab.try_write("site-a")

    def steal(self, state):
        term = self.a.ctl("status")["cluster"]["term"] + 999_990  # nearly as much as one message may add
        last = self.a.ctl("status")["cluster"]["applied_index"] + 1000
        since = self.a.log.stat().st_size
        self.lead(self.a, term, last, forged(state, last, number(state, EPOCHS), number(state, CONFIGURATION) - 1))
        self.a.await_log("only rises is lower in it than here", since)
        self.lead(self.a, term, last, forged(state, last + 1, number(state, EPOCHS), number(state, CONFIGURATION)))
        self.a.await_log("a state of a later entry than its own", since)
        self.lead(self.a, term, last, forged(state.replace(b"site-b", b'si"\r\nb'), last, number(state, EPOCHS), number(state, CONFIGURATION)))
        self.assertEqual(self.a.service()["primary"], "site-a")
        for node in (self.a, self.b):
            self.lead(node, term + 9, last, forged(state, last, number(state, EPOCHS) + 7, number(state, CONFIGURATION) + 1))
            self.lab.until(lambda at=node: at.ctl("status")["services"] == [], 10, f"the forged state at {node.name}")

    def come_back(self, state, code=0):
        for node in (self.a, self.b):
            node.kill()
        asked, done = way_back()
        said = self.a.recover_text(*asked[4:], code=code)
        self.assertIn(f"--state {state}  app at site-a", said)
        self.assertEqual(("its log ends at" in said, "do not put it aside" in said), (code == 0, code != 0))
        values = {"TIME": state, "WHY": "the key of c1 was stolen", "CLUSTER": said.split(" of cluster ")[1][:16]}
        self.a.recover_text(*(values.get(word, word) for word in done[4:]))
        self.a.start()
        self.lab.until(lambda: self.lab.try_write("site-a"), 30, "site-a takes writes again")
        service = self.a.service()
        self.assertEqual((service["primary"], service["armed"]), ("site-a", True))
        self.assertEqual([member["name"] for member in self.a.ctl("members", "list")["members"]], ["a1"])

    def bring_b_back(self):
        """As `coordctl members add` says it."""
        self.lab.processes.run([str(self.b.programs / "coordd"), "quarantine", "-c", str(self.b.config_file)], user=USER)
        answer = self.a.ctl("members", "add", "b1", "--site", "site-b", "--address", self.b.raft_address)
        self.b.me = dataclasses.replace(self.b.me, id=answer["id"])
        self.b.cluster = [self.b.me]
        shutil.rmtree(self.b.certificates)
        self.b.join(*next(step for step in answer["next"] if step.startswith("coordd join")).split()[4:])
        self.b.start()
        self.lab.until(lambda: self.b.service()["primary"] == "site-a", 20, "b1 a member again")
        self.thief_is_refused()
        self.assertTrue(self.lab.server("site-b").in_recovery())
        self.lab.until(lambda: all(member["role"] != "joining" for member in self.a.ctl("members", "list")["members"]), 20, "b1 a voter")
        self.b.kill()
        self.a.kill()
        since = self.a.log.stat().st_size
        self.a.start()  # without a leader its state is the recovered one, which lists the thief
        self.a.await_log("event=started", since)
        self.thief_is_refused()
        with as_node.connect(self.thief.certificates, self.thief.raft_address, self.a.api) as link:
            link.sendall(b"GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n")
            self.assertEqual(link.recv(12), b"HTTP/1.1 403")

    def thief_is_refused(self):
        with self.assertRaises(as_node.Refused):  # also of whoever knows which generation it is now
            as_node.AsNode(self.thief.certificates, self.cluster, self.me, (self.a.me.id, self.a.raft_address), as_node.RAFT, generation=2)


if __name__ == "__main__":
    support.main()
