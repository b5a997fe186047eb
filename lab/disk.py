"""Disks that fail on command: for the data_dir of one coordd (tests/faultfs), and for a database."""
from __future__ import annotations

import errno
import fcntl
import os
import pwd
import shutil
import struct
import subprocess
from pathlib import Path

from lab.coord import CoordNode
from lab.postgres import USER
from lab.processes import LabError, Processes


def possible() -> bool:
    return os.geteuid() == 0 and Path("/dev/fuse").exists()


def mount_faultfs(program: Path, directory: Path) -> subprocess.Popen:
    """Makes `directory`, and mounts a faultfs there for PostgreSQL's account until the program's stdin is closed."""
    user = pwd.getpwnam(USER)
    directory.mkdir(mode=0o700)
    mounted = subprocess.Popen([str(program), str(directory), str(user.pw_uid), str(user.pw_gid)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                               text=True, bufsize=1)
    if mounted.stdout.readline().strip() != "mounted":
        raise LabError(f"{program} does not mount {directory}")
    return mounted


class FaultDisk:
    """A faultfs under a node's data_dir, from `put_under` until `close`. Its commands are listed at the top of tests/faultfs/faultfs.c."""

    def __init__(self, processes: Processes, node: CoordNode, program: Path) -> None:
        self.processes, self.node = processes, node
        self.directory = node.directory / "coord"
        self.before = node.directory / "coord.before"
        self.directory.rename(self.before)
        self.program = mount_faultfs(program, self.directory)
        processes.run(["cp", "-r", f"{self.before}/.", str(self.directory)], user=USER)
        processes.run(["find", str(self.directory), "-exec", "sync", "{}", "+"], user=USER)  # a power loss leaves what was synced

    def order(self, line: str) -> str:
        self.program.stdin.write(line + "\n")
        return self._answer()

    def fail(self, wrong: str) -> None:
        """`wrong` is an errno's name."""
        self.order(f"fail {getattr(errno, wrong)}")

    def mend(self) -> None:
        self.order("fail 0")
        self.order("go")

    def close(self) -> None:
        self.mend()  # otherwise a process that waits for the disk cannot end
        self.node.kill()
        self.program.stdin.close()
        self.program.wait(10)

    def _answer(self) -> str:
        answer = self.program.stdout.readline().strip()
        if not answer:
            raise LabError(f"the disk of {self.node.name} has ended")
        return answer


class LoopDisk:
    """A real file system for one database, which can lose power, fill up or hang. It is mounted in the caller's mount namespace and disappears with it.
    Processes that wait for a hanging disk cannot be killed, so a program that makes the disk hang must call `go` or `close` on every way out."""

    SIZE = 512 << 20
    CUT_POWER = 0x8004587D  # EXT4_IOC_SHUTDOWN, with 2: what was not synced is lost
    FREEZE, THAW = 0xC0045877, 0xC0045878

    def __init__(self, processes: Processes, directory: Path) -> None:
        self.processes, self.directory, self.image = processes, directory, directory.with_suffix(".img")
        self.hanging = False
        with open(self.image, "wb") as image:
            image.truncate(self.SIZE)
        processes.run(["mkfs.ext4", "-q", "-m", "0", str(self.image)])
        directory.mkdir()
        self.mount()
        shutil.chown(directory, USER, USER)

    def mount(self) -> None:
        self.processes.run(["mount", "-o", "loop", str(self.image), str(self.directory)])

    def unmount(self) -> None:
        self.processes.run(["umount", str(self.directory)])

    def cut_power(self) -> None:
        """From here on everything fails; `unmount` and `mount` bring back what was on the disk."""
        self._order(self.CUT_POWER, struct.pack("I", 2))

    def fill(self) -> None:
        """Fills the disk to the last byte; `free` undoes that."""
        with open(self.directory / "ballast", "wb", buffering=0) as ballast:
            try:
                while True:
                    ballast.write(bytes(1 << 20))
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise

    def free(self) -> None:
        (self.directory / "ballast").unlink()

    def hang(self) -> None:
        """Each write and each fsync waits for `go`; what is in memory can be read."""
        self._order(self.FREEZE, bytes(4))
        self.hanging = True

    def go(self) -> None:
        if self.hanging:
            self._order(self.THAW, bytes(4))
            self.hanging = False

    def close(self) -> None:
        """Unmounts lazily: a process that still uses the disk keeps it until that process ends."""
        self.processes.run(["umount", "--lazy", str(self.directory)])
        self.image.unlink()

    def _order(self, request: int, argument: bytes) -> None:
        mounted = os.open(self.directory, os.O_RDONLY)
        try:
            fcntl.ioctl(mounted, request, argument)
        finally:
            os.close(mounted)
