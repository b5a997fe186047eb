"""coordd with a data_dir that it must not start from: it exits with 3 and names the file and the way out. Also tested: that way out and what
it leaves, a disk that fills up, and a directory that is useless because its node was removed.

Environment: COORD_BUILD (the build directory).
"""
import json
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

import as_node

BUILD = Path(os.environ["COORD_BUILD"])
COORDD = BUILD / "coordinator/coordd"
COORDCTL = BUILD / "coordinator/coordctl"
MIB = 1 << 20


class Disk(unittest.TestCase):
    def setUp(self):
        self.work = Path(tempfile.mkdtemp(prefix="coordd-disk-", dir="/tmp"))
        self.addCleanup(shutil.rmtree, self.work)
        self.data = self.work / "disk/data"
        self.data.parent.mkdir()
        self.file = self.work / "node.yaml"
        self.file.write_text(f"""\
node: a1
site: site-a
data_dir: {self.data}
socket: {self.work}/coordd.sock
listen: "127.93.4.1:7400"
insecure_loopback: true
cluster:
  - {{ id: 1, node: a1, site: site-a, address: "127.93.4.1:7400" }}
  - {{ id: 2, node: b1, site: site-b, address: "127.93.4.2:7400" }}
  - {{ id: 3, node: c1, site: site-c, address: "127.93.4.3:7400", witness: true }}
""", encoding="utf-8")

    def coordd(self, verb, *options):
        return subprocess.run([COORDD, verb, "-c", self.file, *options], capture_output=True, text=True, timeout=60, check=False)

    def bootstrap(self):
        done = self.coordd("bootstrap")
        self.assertEqual(done.returncode, 0, done.stderr)

    def refused(self, code, *words):
        done = self.coordd("run")
        self.assertEqual(done.returncode, code, done.stderr)
        last = done.stderr.strip().splitlines()[-1]
        for word in ("event=start_failed", *words):
            self.assertIn(word, last)

    def test_without_a_whole_verb_nothing_is_made(self):
        for verb in ("", "boot", "run bootstrap"):
            done = self.coordd(verb)
            self.assertEqual((done.returncode, self.data.exists()), (2, False), verb)
            self.assertIn("coordd bootstrap", done.stderr)

    def test_an_option_that_would_be_ignored_or_misread_is_refused(self):
        for line, said in ((("bootstrap", "--cluster", "852981fb76ee1162"), "--cluster is not an option of this command"),
                           (("quarantine", "--before", "5"), "--before is not an option of this command"),
                           (("recover", "--state", "", "--force"), "--state lacks its value"),
                           (("recover", "--reason", "--before=5"), "--reason lacks its value"),
                           (("join", "--cluster", "852981fb76ee1162", "--generation", "-1"), "--generation needs a number above 0")):
            done = self.coordd(*line)
            self.assertEqual((done.returncode, self.data.exists()), (2, False), line)
            self.assertIn(f"coordd {line[0]}: {said}\n", done.stderr)

    def test_damage_ends_with_3_and_quarantine_gets_out(self):
        self.bootstrap()
        metadata = self.data / "node/raft/metadata1"
        content = bytearray(metadata.read_bytes())
        content[16] ^= 0x40  # the term
        metadata.write_bytes(content)
        self.refused(3, str(metadata), "term and vote", "coordd quarantine")
        done = self.coordd("quarantine")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("coordctl members remove 1\n", done.stdout)
        self.assertIn('coordctl members add a1 --site site-a --address 127.93.4.1:7400', done.stdout)
        aside = list(self.data.glob("quarantine-*"))
        self.assertEqual(len(aside), 1)
        self.assertEqual((aside[0] / "raft/metadata1").read_bytes(), bytes(content))
        self.assertFalse((self.data / "node").exists())
        self.refused(3, "never by a second bootstrap")

    def join(self, node_id):
        text = self.file.read_text(encoding="utf-8")
        self.file.write_text(re.sub(r"id: \d+, node: a1", f"id: {node_id}, node: a1", text), encoding="utf-8")
        return self.coordd("join", "--cluster", "0123456789abcdef")

    def not_done(self, done, *words):
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        for word in words:
            self.assertIn(word, done.stderr)
        self.assertFalse((self.data / "node").exists())

    def quarantine(self):
        self.assertEqual(self.coordd("quarantine").returncode, 0)
        aside, = self.data.glob("quarantine-*")
        return aside

    def test_who_was_put_aside_comes_back_under_a_new_id_only(self):
        self.bootstrap()
        done = self.coordd("bootstrap")
        self.assertEqual(done.returncode, 1)
        self.assertIn("never by a second bootstrap", done.stderr)
        self.assertNotIn("quarantine", done.stderr)
        aside = self.quarantine()
        self.not_done(self.coordd("bootstrap"), str(aside), "under a new id", "coordctl members add", "coordd join",
                      "never by a second bootstrap", "move that directory away")
        self.not_done(self.join(1), str(aside), "node 1", "Join with the new id", "coordctl members add",
                      "move that directory away")
        done = self.join(4)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertIn("of cluster 0123456789abcdef, generation 1; now: systemctl enable --now coordd", done.stdout)
        done = self.join(5)
        self.assertEqual(done.returncode, 1)
        self.assertIn("coordd quarantine", done.stderr)

    def test_an_aside_that_cannot_be_read_is_named(self):
        self.bootstrap()
        aside = self.quarantine()
        (aside / "identity").write_bytes(b"noise")
        self.not_done(self.coordd("bootstrap"), str(aside), "never by a second bootstrap")
        done = self.join(4)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(f"event=quarantine_unreadable directory={aside} joins_as=4", done.stderr)

    def test_a_new_cluster_begins_where_the_aside_was_moved_away(self):
        self.bootstrap()
        self.quarantine().rename(self.work / "kept")
        self.bootstrap()

    def test_a_witness_comes_back_as_a_witness(self):
        text = self.file.read_text(encoding="utf-8").replace("node: a1\nsite: site-a", "node: c1\nsite: site-c")
        self.file.write_text(text.replace('listen: "127.93.4.1', 'listen: "127.93.4.3'), encoding="utf-8")
        self.bootstrap()
        done = self.coordd("quarantine")
        self.assertIn("coordctl members add c1 --site site-c --address 127.93.4.3:7400 --witness ", done.stdout)

    @unittest.skipUnless(os.geteuid() == 0, "becomes another user")
    def test_another_user_is_told_whom_the_directory_belongs_to(self):
        self.bootstrap()
        for path in (self.work, self.data.parent):
            path.chmod(0o755)
        program = shutil.copy2(COORDD, self.work)  # that user may not reach the source tree
        command = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", program, "quarantine", "-c", self.file]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn(f"Permission denied: {self.data} belongs to the user root (uid 0): run the command as that user", done.stderr)
        self.assertNotIn("nothing to put aside", done.stderr)
        self.assertTrue((self.data / "node").exists())

    @unittest.skipUnless(os.geteuid() == 0, "gives a directory to another user")
    def test_root_leaves_no_files_that_the_node_could_not_read(self):
        os.chown(self.data.parent, 65534, 65534)
        done = self.coordd("join", "--cluster", "0123456789abcdef")
        self.assertIn("runuser -u nobody -- coordd join", done.stderr)
        self.assertFalse(self.data.exists())
        os.chown(self.data.parent, 0, 0)
        self.bootstrap()
        os.chown(self.data, 65534, 65534)
        done = self.coordd("recover")
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn("runuser -u nobody -- coordd recover", done.stderr)
        os.chown(self.data, 54321, 54322)  # of no account
        self.assertIn("setpriv --reuid=54321 --regid=54322 --clear-groups -- coordd recover", self.coordd("recover").stderr)

    def recover(self, *options):
        cluster = self.coordd("recover").stdout.split(" of cluster ")[1][:16]
        return self.coordd("recover", *options, "--force", "--reason", "a test", "--confirm", cluster)

    def test_a_recovery_shows_the_clock_that_the_log_would_take(self):
        self.bootstrap()
        before, said, after = time.gmtime(), self.coordd("recover").stdout, time.gmtime()
        self.assertIn(re.search(r"clock says (.*) UTC", said)[1], [time.strftime("%Y-%m-%d %H:%M", at) for at in (before, after)])

    def log_end(self):
        return int(re.search(r"its log ends at entry (\d+)", self.coordd("recover").stdout)[1])

    def run_a_while(self, *words):
        """Until the node has logged the words."""
        child, log = self.start()
        self.await_log(log, *words)
        child.send_signal(signal.SIGTERM)
        self.assertEqual(child.wait(10), 0)
        return log.read_text(encoding="utf-8")

    def test_a_recovery_that_was_cut_off_still_raises_the_epochs(self):
        """Each of these entries raises the epochs by the same step. With one entry, the third generation would give the epochs of the second."""
        self.bootstrap()
        self.assertEqual(self.recover().returncode, 0)
        index = re.search(r"index=(\d+) .*generation 2 begins", self.run_a_while("generation 2 begins"))[1]
        self.assertEqual(self.recover("--before", index).returncode, 0)
        self.assertIn("generation 2 begins", self.run_a_while("generation 3 begins"))

    def test_a_recovery_says_when_the_log_could_not_be_cut(self):
        self.bootstrap()
        self.assertEqual(self.recover().returncode, 0)
        self.run_a_while("generation 2 begins")
        end = self.log_end()
        last = max((self.data / "node/raft").glob("0*"))
        subprocess.run(["mount", "--bind", last, last], check=True)  # now it cannot be removed
        try:
            done = self.recover("--before", "3")
        finally:
            subprocess.run(["umount", last], check=True)
        self.assertEqual((done.returncode, self.log_end()), (1, end), done.stdout)
        self.assertIn("cutting the Raft log failed", done.stderr)
        self.assertEqual((self.recover("--before", "3").returncode, self.log_end()), (0, 3))

    def test_a_directory_that_is_gone_ends_with_3(self):
        self.refused(3, str(self.data), "never bootstrapped", "never by a second bootstrap")
        done = self.coordd("quarantine")
        self.assertEqual(done.returncode, 1)
        self.assertIn("nothing to put aside", done.stderr)

    def test_the_directory_of_another_node_ends_with_1(self):
        self.bootstrap()
        text = self.file.read_text(encoding="utf-8").replace("node: a1\nsite: site-a", "node: b1\nsite: site-b")
        self.file.write_text(text.replace('listen: "127.93.4.1', 'listen: "127.93.4.2'), encoding="utf-8")
        self.refused(1, "was bootstrapped as node 1", "id 2")

    def small_disk(self, size):
        disk = self.data.parent
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", disk], check=True)
        self.addCleanup(subprocess.run, ["umount", disk], check=True)
        return disk

    def start(self, name="coordd"):
        log = self.work / f"{name}.log"
        with log.open("wb") as out:
            child = subprocess.Popen([COORDD, "run", "-c", self.file], stdout=out, stderr=subprocess.STDOUT)
        self.addCleanup(child.wait)
        self.addCleanup(child.kill)
        return child, log

    def await_log(self, log, *words):
        """A line that has all of the words."""
        deadline = time.monotonic() + 20
        while time.monotonic() < deadline:
            text = log.read_text(encoding="utf-8")
            if any(all(word in line for word in words) for line in text.splitlines()):
                return
            time.sleep(0.1)
        self.fail(f"not logged in 20 s: {words}; {text}")

    def status(self, *options):
        return subprocess.run([COORDCTL, "-S", self.work / "coordd.sock", "status", *options],
                              capture_output=True, text=True, timeout=20, check=True).stdout

    def disk(self):
        return json.loads(self.status("--json"))["node"]["disk"]

    def test_a_disk_that_fills_is_said_while_there_is_room(self):
        disk = self.small_disk("400m")
        self.bootstrap()
        child, log = self.start()
        self.await_log(log, "event=started")
        self.assertEqual(self.disk()["health"], "ok")
        with (disk / "other").open("wb") as other:
            os.posix_fallocate(other.fileno(), 0, 200 * MIB)
            self.await_log(log, "level=warning event=disk_space_low", str(self.data))
            self.assertEqual(self.disk()["health"], "warning")
            self.assertLess(self.disk()["free_bytes"], 256 * MIB)
            self.assertRegex(self.status(), rf"warning: \d+ MiB free on the disk of {self.data}: .*\n  way out: make room there")
            os.posix_fallocate(other.fileno(), 0, 330 * MIB)
            self.await_log(log, "level=error event=disk_space_low", "would not start again")
            self.assertEqual(self.disk()["health"], "critical")
            other.truncate(0)
        self.await_log(log, "event=disk_space_back")
        self.assertEqual(self.disk()["health"], "ok")
        child.send_signal(signal.SIGTERM)
        self.assertEqual(child.wait(10), 0, log.read_text(encoding="utf-8"))

    def test_a_directory_that_takes_no_new_file_is_told(self):
        self.bootstrap()
        _, log = self.start()
        self.await_log(log, "event=started")
        self.assertEqual(self.disk()["health"], "ok")
        subprocess.run(["mount", "--bind", "-o", "ro", self.data, self.data], check=True)  # root ignores a chmod
        self.addCleanup(subprocess.run, ["umount", "--lazy", self.data], check=True)
        deadline = time.monotonic() + 20
        while self.disk()["health"] == "ok" and time.monotonic() < deadline:
            time.sleep(0.2)
        self.assertIn(f"coordd cannot make files in {self.data}", self.status())

    def test_a_node_whose_log_is_deleted_under_it_ends(self):
        self.bootstrap()
        child, log = self.start()
        self.await_log(log, "event=started")
        shutil.rmtree(self.data / "node")
        self.await_log(log, "event=fatal", "the Raft log was deleted")
        self.assertEqual(child.wait(10), 42)

    def cluster(self):
        """Three nodes on this host: by name, the file and the socket of each."""
        made = {}
        for number, (node, site) in enumerate((("a1", "site-a"), ("b1", "site-b"), ("c1", "site-c")), 1):
            text = self.file.read_text(encoding="utf-8").replace("node: a1\nsite: site-a", f"node: {node}\nsite: {site}")
            text = text.replace('listen: "127.93.4.1', f'listen: "127.93.4.{number}').replace(str(self.data), f"{self.data}-{node}")
            made[node] = self.work / f"{node}.yaml"
            made[node].write_text(text.replace("coordd.sock", f"{node}.sock"), encoding="utf-8")
        return made

    def ctl(self, node, *words):
        return subprocess.run([COORDCTL, "-S", self.work / f"{node}.sock", *words], capture_output=True, text=True, timeout=20, check=False)

    def role(self, node):
        done = self.ctl(node, "status", "--json")
        return json.loads(done.stdout)["node"]["role"] if done.returncode == 0 else None

    def all_heard(self, node):
        done = self.ctl(node, "members", "list", "--json")
        return done.returncode == 0 and [member["heard"] for member in json.loads(done.stdout)["members"]] == [True] * 3

    def start_cluster(self):
        children = {}
        for node, self.file in self.cluster().items():
            self.bootstrap()
            children[node] = self.start(node)
        deadline = time.monotonic() + 20
        while sorted(map(str, map(self.role, children))) != ["follower", "follower", "leader"] or not all(map(self.all_heard, children)):
            self.assertLess(time.monotonic(), deadline, "no leader in 20 s that hears them all")
            time.sleep(0.1)
        return children

    def accepts(self, cluster, number, generation=1):
        """Does a1 take a Raft connection from the node with this id?"""
        me = f"127.93.4.{number}"
        hello = struct.pack("<IHHQQQQ64s64s", as_node.HELLO_MAGIC, as_node.PROTOCOL, as_node.RAFT, cluster, generation, number, 1, f"{me}:7400".encode(),
                            b"127.93.4.1:7400")
        with socket.create_connection(("127.93.4.1", 7400), 10, (me, 0)) as link:
            link.sendall(hello + struct.pack("<I", as_node.crc32c(hello)))
            return struct.unpack("<IHH", link.recv(8, socket.MSG_WAITALL))[2] == 0

    def test_a_removed_node_is_refused_before_a_leader_has_confirmed_the_log(self):
        children = self.start_cluster()
        cluster = int(json.loads(self.ctl("a1", "members", "list", "--json").stdout)["cluster"], 16)
        self.assertEqual(self.ctl("a1", "members", "remove", "c1").returncode, 0)
        self.assertEqual(children["c1"][0].wait(20), 4)
        for child, _ in children.values():
            child.terminate()
            child.wait(10)
        self.file = self.work / "a1.yaml"
        child, log = self.start("alone")
        self.await_log(log, "event=started")
        self.assertEqual([self.accepts(cluster, number) for number in (2, 3, 4)], [True, False, True])
        child.terminate()
        child.wait(10)
        self.assertEqual(self.recover().returncode, 0)
        self.await_log(self.start("recovered")[1], "event=started")
        self.assertFalse(self.accepts(cluster, 200, generation=2))  # nobody can have been added behind the only member's back

    def test_a_node_that_is_asked_to_remove_itself_answers_and_ends_with_4(self):
        children = self.start_cluster()
        node = next(node for node in children if self.role(node) == "follower")
        done = self.ctl(node, "members", "remove", node)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        child, log = children[node]
        self.assertEqual(child.wait(10), 4, log.read_text(encoding="utf-8"))
        lines = log.read_text(encoding="utf-8")
        self.assertIn("event=removed", lines)
        self.assertIn(f'data_dir={self.data}-{node} fix="this node was removed from the cluster: stop its service; to bring the host back: '
                      f'coordd quarantine, then coordctl members add {node} at a node that runs"', lines)
        for word in ("Sanitizer", "handles_left", "runtime error"):
            self.assertNotIn(word, lines)
        self.file = self.work / f"{node}.yaml"
        child, log = self.start(node)
        self.assertEqual(child.wait(10), 4, log.read_text(encoding="utf-8"))  # a node that was down learns of its removal when it starts

    def test_too_little_room_to_start_ends_with_1(self):
        self.small_disk("120m")
        self.bootstrap()
        self.refused(1, "MiB free; a node needs 128 MiB")


if __name__ == "__main__":
    unittest.main()
