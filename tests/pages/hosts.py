"""Hosts that share nothing but the kernel and a cable: files, processes, addresses and names are their own (host.sh)."""
from __future__ import annotations

import subprocess
from dataclasses import dataclass
from pathlib import Path

from lab.processes import Child, LabError, Processes

HERE = Path(__file__).resolve().parent
COMMAND_S = 120  # an upper limit, not the expected time
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


@dataclass
class Host:
    name: str
    address: str
    pid: int
    log: Path

    def run(self, commands: str) -> str:
        """Runs the commands in a root shell and returns their output. Stops at the first command that fails."""
        argv = ["nsenter", "--target", str(self.pid), "--mount", "--uts", "--ipc", "--net", "--pid", "--root", "--wd", "--",
                "env", "-i", f"PATH={PATH}", "HOME=/root", "LC_ALL=C.UTF-8", "bash", "-euo", "pipefail", "-c", commands]
        try:
            done = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                  timeout=COMMAND_S, check=False)
        except subprocess.TimeoutExpired as error:
            raise LabError(f"{self.name}: no end after {COMMAND_S} s\n{commands.rstrip()}\n--- printed:\n{(error.stdout or b'').decode()}") from error
        if done.returncode != 0:
            raise LabError(f"{self.name}: code {done.returncode}\n{commands.rstrip()}\n--- printed:\n{done.stdout.rstrip()}")
        return done.stdout

    def path(self, name: str) -> Path:
        """A file of the host, seen from here."""
        return Path(f"/proc/{self.pid}/root") / name.lstrip("/")


class Hosts:
    """Makes hosts, joined by the bridge `cable` in this process's network namespace."""

    def __init__(self, processes: Processes, work: Path, installed: Path, files: Path) -> None:
        self.processes, self.work, self.installed, self.files = processes, work, installed, files
        processes.run(["ip", "link", "add", "cable", "type", "bridge"])
        processes.run(["ip", "link", "set", "cable", "up"])

    def make(self, name: str, address: str) -> Host:
        log = self.work / name
        log.mkdir()
        child = self.processes.start(name, ["unshare", "--fork", "--kill-child", "--mount", "--uts", "--ipc", "--net", "--pid",
                                            str(HERE / "host.sh"), name, str(self.installed), str(self.files), str(log)],
                                     log / "host.log", stdout=subprocess.PIPE)
        host = Host(name, address, self._first_process(child), log)
        for command in (f"link add {name} type veth peer name eth0 netns {host.pid}", f"link set {name} master cable up"):
            self.processes.run(["ip", *command.split()])
        host.run(f"ip address add {address}/8 dev eth0; ip link set eth0 up; echo {address} {name} >> /etc/hosts")
        return host

    @staticmethod
    def _first_process(child: Child) -> int:
        assert child.popen.stdout is not None
        if child.popen.stdout.readline() != b"ready\n":
            raise LabError(f"{child.name} did not come up:\n{child.log_tail()}")
        return int(Path(f"/proc/{child.pid}/task/{child.pid}/children").read_text(encoding="ascii"))
