"""Many seeds of the whole cluster, from the release build, side by side; the closing line says how much time was simulated."""
from __future__ import annotations

import re
import time
from pathlib import Path

from lab.build import build
from tests import side_by_side
from tests.result import Result

SOURCE = Path(__file__).resolve().parents[2]
SEEDS = 2000  # the default
CHUNK = 250  # seeds per process: large worlds are rare, so no core waits long for another

CLOSING = re.compile(r"^(\d+) seeds, (\d+) failed; ([\d.]+) simulated hours.*\); (.*)$", re.MULTILINE)


class Chunk(side_by_side.Job):
    closing: re.Match | None = None  # its groups: seeds, failed, simulated hours, and the counts of entries, operations, writes and events

    def run(self) -> Result:
        done = self.execute()
        self.closing = CLOSING.search(done.stdout)
        if done.returncode == 0 and self.closing:
            return Result(passed=1)
        print(f"- {self.title}\n{done.stdout[-6000:]}", flush=True)  # it stopped at the first seed that fails, and said how to see it again
        return Result(failed=[self.name])


def run(count: int = SEEDS) -> Result:
    program = build(SOURCE, "release", ("sim_world",)) / "tests/sim_world"
    started = time.monotonic()
    # The first seeds run twice. A second run gets other addresses, so a read of uninitialised memory changes the result.
    ranges = [f"{first}..{min(first + CHUNK - 1, count)}" for first in (1, *range(1, count + 1, CHUNK))]
    jobs = [Chunk(f"sim: seeds {seeds}", f"sim_world {seeds}", [str(program), "--seeds", seeds], cores=1, computes=True) for seeds in ranges]
    result = side_by_side.run(jobs)
    if result.failed:
        return result
    again, *closings = (job.closing for job in jobs)
    if again[4] != closings[0][4]:
        print(f"- {jobs[0].title}: once {closings[0][4]}, then {again[4]}", flush=True)
        result.add(Result(failed=["sim: the same seeds do the same again"]))
    print(f"- sim_world: {sum(int(closing[1]) for closing in closings)} seeds, {sum(float(closing[3]) for closing in closings):.1f} simulated hours "
          f"in {time.monotonic() - started:.0f} s", flush=True)
    return result
