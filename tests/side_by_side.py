"""Runs programs that mostly wait side by side, each in namespaces of its own, and prints what each has said when it ends."""
from __future__ import annotations

import os
import re
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path

from tests.result import Result

SOURCE = Path(__file__).resolve().parent.parent
SKIPPED = 77  # SKIPPED and BREACH are exit codes
BREACH = 3  # a write was lost, there was a second primary, or coordd crashed: timing never excuses that
LAST_IN_LINE = 5  # the niceness of jobs that only compute; at 19 they would never end on a busy machine


def in_own_namespaces(argv: list[str], logs: Path | None = None) -> list[str]:
    """Wraps argv so that its children end with it, and it ends with us. For `logs`, see tests/own_machine."""
    return ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc",
            str(SOURCE / "tests/own_machine"), str(logs or ""), *argv]


@dataclass
class Job:
    name: str  # the job's name in the result
    title: str
    argv: list[str]
    on_disk: bool = False  # otherwise its /tmp is in memory
    large: bool = False  # it takes as much of the processors as two others, so no second such job runs beside it

    @property
    def logs(self) -> Path:
        return SOURCE / "build/logs" / re.sub(r"\W+", "_", self.name)

    @property
    def command(self) -> tuple[str, ...]:
        return tuple(in_own_namespaces(self.argv, None if self.on_disk else self.logs))

    def execute(self, stderr: int = subprocess.STDOUT) -> subprocess.CompletedProcess:
        # Linux shares the processors among sessions first, so a low-priority job must not get its own session.
        return subprocess.run(self.command, cwd=SOURCE, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr,
                              text=True, errors="replace", check=False, start_new_session=os.nice(0) < LAST_IN_LINE)

    def run(self) -> Result:
        done = self.execute()
        print(f"- {self.title}\n{done.stdout}", end="", flush=True)
        if done.returncode == SKIPPED:
            return Result(skipped=1)
        if done.returncode == 0:
            return Result(passed=1)
        reason = re.search(r"FAILED after.{,300}", done.stdout)
        return Result(failed=[self.name], alone={} if done.returncode == BREACH else {self.name: self.command},
                      reasons={self.name: reason[0]} if reason else {})


def run(jobs: list[Job], per_core: float = 2) -> Result:
    """Starts the jobs in list order, `per_core` at a time on each core. A lab of three sites takes a third of a core even while it waits."""
    total, one_large = Result(), threading.Lock()

    def in_turn(job: Job) -> Result:
        with one_large if job.large else nullcontext():
            return job.run()

    with ThreadPoolExecutor(int(per_core * (os.cpu_count() or 1))) as pool:
        for result in pool.map(in_turn, jobs):
            total.add(result)
    return total
