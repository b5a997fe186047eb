"""When `tests/run` starts the next job."""
import itertools
import sys
import threading
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parent.parent.parent))
from tests import side_by_side  # noqa: E402
from tests.result import Result  # noqa: E402


class Job(side_by_side.Job):
    def run(self) -> Result:
        return Result(passed=1)


@mock.patch.object(side_by_side, "LOOK_S", 0.001)
class Admission(unittest.TestCase):
    def admitted(self, idle_s_per_look: float) -> int:
        """How many jobs of one core each run on two cores. The others must start when those end."""
        looks, looked_enough = itertools.count(), threading.Event()

        def idle() -> float:
            look = next(looks)
            if look > 50:
                looked_enough.set()
            return look * idle_s_per_look

        machine, jobs = side_by_side.Machine(2, idle), [Job(str(number), "", [], cores=1) for number in range(5)]
        line = threading.Thread(target=lambda: [machine.admit(job) for job in jobs], daemon=True)
        line.start()
        self.assertTrue(looked_enough.wait(60), "all jobs were admitted at once")
        count = len(machine.running)
        while line.is_alive():
            for job in list(machine.running):
                machine.run(job)
        return count

    def test_a_busy_machine_gets_only_what_fits(self) -> None:
        self.assertEqual(self.admitted(0), 2)

    def test_an_idle_machine_gets_twice_as_much_and_no_more(self) -> None:
        self.assertEqual(self.admitted(1), 4)

    def test_a_job_that_is_larger_than_the_machine_runs_alone(self) -> None:
        machine = side_by_side.Machine(1, self.fail)
        machine.admit(Job("large", "", [], cores=2))
        self.assertEqual(len(machine.running), 1)


if __name__ == "__main__":
    unittest.main()
