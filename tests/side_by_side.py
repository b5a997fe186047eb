"""Runs programs that mostly wait side by side, each in namespaces of its own, and prints what each has said when it ends."""
from __future__ import annotations

import os
import re
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Callable

from tests.result import Result

SOURCE = Path(__file__).resolve().parent.parent
SKIPPED = 77  # SKIPPED and BREACH are exit codes
BREACH = 3  # a write was lost, there was a second primary, or coordd crashed: timing never excuses that
LAST_IN_LINE = 5  # the niceness of jobs that only compute; at 19 they would never end on a busy machine
CORES = os.cpu_count() or 1
LOOK_S = 0.5  # how long the processors are watched before a job gets what they have left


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
    cores: float = 0.5  # what it needs at its busiest; a lab of three sites takes a third of a core even while it waits
    computes: bool = False  # it does not depend on timing, so it takes no room from the jobs that do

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


def idle_s() -> float:
    """The time that all processors together have been idle."""
    return int(Path("/proc/stat").read_text(encoding="ascii").split(maxsplit=5)[4]) / os.sysconf("SC_CLK_TCK")


class Machine:
    """Decides when the next job starts: at once while the jobs' `cores` fit. Beyond that, up to twice as many, a job starts only after the processors
    were seen to have a quarter of its share idle. So a busy or slow machine gets no more jobs than fit, and jobs that wait for long do not leave a fast one idle."""

    def __init__(self, cores: int, idle: Callable[[], float] = idle_s) -> None:
        self.cores, self.idle = cores, idle
        self.running: list[Job] = []
        self.first_in_line = threading.Lock()  # or small jobs would pass a large one for ever
        self.ended = threading.Condition()

    def admit(self, job: Job) -> None:
        def fits(cores: int) -> bool:
            return not self.running or sum(one.cores for one in (job, *self.running)) <= cores

        with self.first_in_line, self.ended:
            while not fits(self.cores):
                before = self.idle()
                if self.ended.wait_for(lambda: fits(self.cores), LOOK_S) or (fits(2 * self.cores) and self.idle() - before >= job.cores / 4 * LOOK_S):
                    break
            self.running.append(job)

    def run(self, job: Job) -> Result:
        """Runs a job that was admitted."""
        try:
            return job.run()
        finally:
            with self.ended:
                self.running.remove(job)
                self.ended.notify()


FOR_WAITING, FOR_COMPUTING = Machine(CORES), Machine(CORES)


def run(jobs: list[Job]) -> Result:
    """Starts the jobs in list order. Several threads may call this at once, and then take turns."""
    total = Result()
    with ThreadPoolExecutor(max(len(jobs), 1)) as pool:
        started = []
        for job in jobs:
            machine = FOR_COMPUTING if job.computes else FOR_WAITING
            machine.admit(job)
            started.append(pool.submit(machine.run, job))
    for one in started:
        total.add(one.result())
    return total
