"""A member that means harm: for some seconds the witness's key says whatever the port between nodes can carry to the leader and to the other node of a
running cluster with a service: good and bad hellos, messages of every type, commands of every kind, Raft's frames with plausible and absurd numbers.
Afterwards no process has ended, no sanitizer has reported, no invariant is broken, the service is where it was and takes writes, and the witness itself,
started again, is a member as before.

One voter's key can do this by Raft's own design, and the generator does not: call elections (a vote or an answer of a term just above the present one),
lead (entries of such a term that are good), confirm what it does not store. Nor does it give orders in a person's name that can be read, which every
member passes on (docs/certificates.md), or say of itself that it has less than it acknowledged: then it is heard no more.

Environment: COORD_BUILD (the build directory), HOSTILE_SECONDS (default 8), HOSTILE_SEED (default: another one each time, printed).
"""
import os
import random
import signal
import ssl
import struct
import time

import as_node
import test_coordd_support as support  # also finds lab

SECONDS = float(os.environ.get("HOSTILE_SECONDS", "8"))
SEED = int(os.environ.get("HOSTILE_SEED", "0")) or random.SystemRandom().randrange(1, 10**9)
REPORTS = ("AddressSanitizer", "LeakSanitizer", "runtime error:", "event=invariant_broken", "assertion", "event=fatal")
ORDERS = ("service_put", "service_remove", "service_set", "operation_start", "operation_approve", "operation_abort", "operator_certificate", "step_skip", "member_add",
          "member_remove", "member_set", "lead", "rejoin", "step_begin", "drill_start", "drill_stop")
BODIES = {  # of core/command_codec.c: service, Place, Node, Truth, and numbers as in struct
    "node_heard": "NT", "quorum_back": "Q", "node_started": "NB", "cluster_version": "B", "executor_set": "sPN", "grant": "sPNQTQQQQITQTQTQ", "renew": "sQNITQQQQITQTQTQ",
    "lease_expired": "sQQ", "sighting": "sPQNQ", "gates_noted": "sPI", "step_assign": "QBIN", "promote": "QQP", "promises_ended": "sQN", "time": ""}
FAR = 1 << 25  # above what a node believes of a term (raft/recv_check.h)
HUGE = (1 << 63, (1 << 64) - 1, (1 << 64) - 2, 1 << 32)


class Generator:
    """What is said next. `term`, `last`: the cluster's, as far as known; `stored`: the last entry that the witness has acknowledged."""

    def __init__(self, me: int) -> None:
        self.random = random.Random(SEED)
        self.me, self.term, self.last, self.stored = me, 1, 1, 1
        self.commands = [path.read_bytes() for path in sorted((support.SOURCE / "tests/fuzz/corpus/command").iterdir())]

    def noise(self, most: int) -> bytes:
        return self.random.randbytes(self.random.randrange(most))

    def old_term(self) -> int:
        """Or one that nobody believes."""
        return self.random.choice((0, 1, max(self.term - 1, 0), self.term, self.term + FAR, *HUGE))

    def index(self) -> int:
        return self.random.choice((0, 1, 2, self.last - 1, self.last, self.last + 1, self.last + self.random.randrange(100), *HUGE))

    def seldom(self, bad, good):
        """What ends the connection at once must be rare, or nothing behind it is heard."""
        return self.random.choice(bad if self.random.random() < 0.05 else good)

    def node(self) -> int:
        return self.random.choice((0, 1, 2, self.me, 77, *HUGE))

    def command(self) -> bytes:
        kind = self.random.choice(as_node.KINDS)
        if kind in BODIES:
            entry = as_node.command(kind, b"".join(self.part(letter) for letter in BODIES[kind]), who="c1")
        else:
            entry = bytearray(self.random.choice(self.commands))
            for _ in range(self.random.randrange(3)):
                entry[self.random.randrange(len(entry))] = self.random.randrange(256)
        if len(entry) > 1 and entry[1] < len(as_node.KINDS) and as_node.KINDS[entry[1]] in ORDERS:
            return as_node.command(entry[1], self.random.randbytes(300), who="alice via c1")  # too long for the short ones
        return bytes(entry)

    def part(self, letter: str) -> bytes:
        small = {"s": ("B", (0, 0, 0, 1, 255)), "P": ("B", (0, 1, 2)), "N": ("Q", (self.me, self.me, 1, 2, 77)), "T": ("B", (0, 1)),
                 "Q": ("Q", (0, 1, 2, self.term, self.index())), "I": ("I", (0, 1, 2000, 1 << 31)), "B": ("B", (0, 1, 254))}
        size, values = small[letter]
        return struct.pack("<" + size, self.random.choice(values))

    def message(self) -> tuple[int, bytes]:
        kind = self.random.choice((1, 1, 1, 1, 2, 3, 4, 64, 65, 66, 67, 68, 69, self.random.randrange(256)))
        if kind == as_node.FORWARD_REQUEST:
            entry = self.command()
            return kind, struct.pack("<QI", self.random.randrange(1 << 64), self.random.choice((len(entry), len(entry), len(entry), 0, 1 << 31))) + entry
        if kind == as_node.FORGOT or kind == as_node.STATEMENT:
            return kind, struct.pack("<QQ", self.old_term(), self.index()) + self.random.randbytes(32)
        words = [as_node.text(self.seldom(("", "/tmp", "a' host='b", "\x1b[2J"), (word,))) for word in ("127.10.9.9", "coord", "postgres", "tsig")]
        if kind == 67:  # try this login
            return kind, struct.pack("<BQB", 1, 7, 1) + words[0] + struct.pack("<H", 9) + b"".join(words[1:]) + self.seldom((b"", b"\7"), (b"\0",))
        if kind == 68:  # an answer that nobody waits for
            return kind, struct.pack("<BQ", 1, 7) + words[0]
        if kind == 69:  # a warning about every service that there could be
            return kind, b"\1" + words[0] + b"\1" * self.seldom((0, 251), (250,))
        return kind, self.noise(200)

    def sized(self, data: bytes) -> bytes:
        return struct.pack("<I", self.seldom((0, 8, 1 << 21, (1 << 32) - 1), (len(data),))) + data

    def entries(self) -> bytes:
        """The last one is a command without a frame, so none of them is taken."""
        entries = [struct.pack("<QB", self.random.choice((self.old_term(), self.term, self.term)), self.seldom((0, 9), (1, 1, 2, 3)))
                   + self.sized(self.random.randbytes(self.seldom((0, 12, 70000), (8, 32, 64)))) for _ in range(self.random.randrange(4))]
        entries.append(struct.pack("<QB", self.term, 1) + as_node.sized(self.random.randbytes(32)))
        return struct.pack("<I", self.seldom((9, 1 << 30), (len(entries),))) + b"".join(entries)

    def snapshot(self, term: int) -> bytes:
        members = struct.pack("<BQQ", 1, self.seldom((0, 2, 1 << 40), (1,)), self.seldom((0,), (self.me, 77))) + b"a:1\0" + bytes([self.seldom((3,), (0, 1, 2))])
        members += bytes(-len(members) % 8)
        state = self.random.randbytes(self.seldom((0,), (8, 40, 160)))
        return struct.pack("<QQQQ", term, self.index(), self.old_term(), self.index()) + self.sized(members) + self.sized(state)

    def flags(self) -> bytes:
        return bytes(self.seldom((2, 255), (0, 1)) for _ in range(2))

    def raft_message(self) -> tuple[int, bytes]:
        """Its length fits in most cases."""
        kind, term = self.seldom((0, 7, 255), range(1, 7)), self.old_term()
        if kind == 1 and self.random.random() < 0.7:
            body = struct.pack("<QQQQ", self.random.choice((term, self.term + 1)), self.index(), self.old_term(), self.index()) + self.entries()
        elif kind == 1:
            body = struct.pack("<QQQQI", term, self.index(), self.old_term(), min(self.index(), self.last), 0)
        elif kind == 2:
            rejected, last = (self.index(), self.index()) if term != self.term else (0, self.stored)
            body = struct.pack("<QQQ", term, rejected, last) + self.random.randbytes(4)
        elif kind == 3:
            body = struct.pack("<QQQQ", term, self.random.choice((self.me, self.node())), self.index(), self.old_term()) + self.flags()
        elif kind == 4:
            body = struct.pack("<Q", term) + self.flags() + self.random.randbytes(4)
        elif kind == 5:
            body = self.snapshot(self.random.choice((term, self.term + 1)))
        else:
            body = struct.pack("<QQQ", term, self.index(), self.old_term())
        return kind, self.seldom((b"", body[:8], body[:-1], body + bytes(8)), (body,))


class HostileMember(support.LabTest):
    note = f"seed {SEED}; "

    def setUp(self):
        super().setUp()
        self.lab.timing = {"hold_down": "60s"}  # a busy machine is no site that is down
        self.lab.start_databases(support.TEMPLATE)
        self.lab.start_coordinators()
        self.lab.await_ready(serving=False)
        self.witness, self.nodes = self.lab.node("site-c"), (self.lab.node("site-a"), self.lab.node("site-b"))
        self.cluster = int(self.witness.ctl("members", "list")["cluster"], 16)

    def look(self, said):
        cluster = self.nodes[0].ctl("status")["cluster"]
        said.term, said.last = cluster["term"], cluster["applied_index"]

    def converse(self, said):
        """One connection, good or not."""
        target, me = said.random.choice(self.nodes), (self.witness.me.id, self.witness.raft_address)
        to, style = (target.me.id, target.raft_address), said.random.random()
        if style < 0.1:
            with as_node.connect(self.witness.certificates, me[1], to[1]) as link:
                link.sendall(said.noise(400))
            return
        cluster, generation = self.cluster, 1
        if style < 0.2:
            me, to = (said.node(), me[1]), (said.node(), to[1])
            cluster, generation = said.random.choice((cluster, 0, *HUGE)), said.random.choice((0, 1, *HUGE))
        kind = said.random.choice((as_node.RAFT, as_node.MESSAGES) * 5 + (2, 65535))
        link = as_node.AsNode(self.witness.certificates, cluster, me, to, kind, generation)
        try:
            for _ in range(said.random.randrange(1, 40)):
                link.send(*(said.raft_message() if kind == as_node.RAFT else said.message()))
                time.sleep(0.001)  # the others live on the same machine
            if said.random.random() < 0.2:
                link.raw(said.noise(100))
        finally:
            link.close()

    def test_harms_nobody_but_itself(self):
        print(f"seed {SEED}, {SECONDS:g} s", flush=True)
        said = Generator(self.witness.me.id)
        self.witness.kill()
        self.lab.until(lambda: self.nodes[0].leader() in ("a1", "b1"), 20, "a leader among the others")
        self.look(said)
        said.stored = said.last
        deadline, looked, count = time.monotonic() + SECONDS, 0.0, 0
        while time.monotonic() < deadline:
            if time.monotonic() > looked + 2:
                self.look(said)
                looked = time.monotonic()
            try:
                self.converse(said)
            except (as_node.Refused, ssl.SSLError, OSError):
                pass  # it was told off, as it should be
            count += 1
            self.assertTrue(all(node.alive() for node in self.nodes), f"a node has ended after {count} connections")
        print(f"{count} connections; refused {[self.refused(node) for node in self.nodes]} messages and commands", flush=True)
        self.assertTrue(all(sum(self.refused(node)) > 0 for node in self.nodes))
        self.judge()

    def refused(self, node):
        metrics = dict(line.rsplit(" ", 1) for line in node.get("/metrics")[1].splitlines() if not line.startswith("#"))
        return int(metrics["coord_node_messages_refused_total"]), int(metrics["coord_commands_refused_total"])

    def judge(self):
        self.witness.start()
        self.lab.await_leader()
        self.lab.await_ready(serving=False)  # and a write is accepted
        self.assertEqual(self.nodes[0].ctl("incidents")["incidents"], [])
        self.lab.until(lambda: all(m["heard"] for m in self.nodes[0].ctl("members", "list")["members"]), 20, "all members heard")
        for node in (self.witness, *self.nodes):
            child, node.child = node.child, None
            child.popen.send_signal(signal.SIGTERM)
            self.assertEqual(child.popen.wait(30), 0, f"{node.name}: {child.log_tail(30)}")  # the leak check is last
            self.lab.processes.children.remove(child)
            text = node.log.read_text(encoding="utf-8", errors="replace")
            for report in REPORTS:
                self.assertNotIn(report, text, f"{node.name}: {child.log_tail(60)}")


if __name__ == "__main__":
    support.main()
