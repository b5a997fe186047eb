"""The program behind tests/run: which kind of test needs which build, their order, and the closing line."""
from __future__ import annotations

import argparse
import compileall
import json
import os
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Callable
from unittest import mock

from lab.build import PROGRAMS, BuildFailed, build
from lab.packages import installed
from lab.processes import LabError
from lab.quickstart import EMULATOR
from tests import programs, side_by_side, tidy, versions
from tests.e2e import __main__ as scenarios
from tests.fuzz import fuzzing
from tests.integration import emulators, real_kubernetes
from tests.model import check as model
from tests.result import Result
from tests.sim import mutants, seeds

SOURCE = Path(__file__).resolve().parent.parent
PYTHON = "/usr/bin/python3"
FUZZ_S, FUZZ_SHORT_S = 60, 5  # for each program
SOAK_CUT = (1, 1)  # minutes and seed of the soak that is part of e2e


def run_scenarios(suite: str) -> Result:
    return side_by_side.run(scenarios.jobs(suite, build(SOURCE, "release", (*PROGRAMS, "coordd_next", "lab_relay", "faultfs")), []))


def run_soak(minutes: float, seed: int | None) -> Result:
    built = build(SOURCE, "release", (*PROGRAMS, "lab_relay"))
    ended = subprocess.run(soak_command(built, minutes, seed), cwd=SOURCE, check=False).returncode
    return Result(passed=1) if ended == 0 else Result(failed=["soak"])


def soak_command(built: Path, minutes: float, seed: int | None) -> list[str]:
    return [PYTHON, "-m", "tests.soak", "--build", str(built), "--minutes", str(minutes), *(["--seed", str(seed)] if seed is not None else [])]


def run_e2e() -> Result:
    """Runs the end-to-end jobs, the longest first."""
    with ThreadPoolExecutor() as pool:  # a job's own network cannot fetch packages
        fetched = [pool.submit(installed, packages) for packages in (emulators.PACKAGES, EMULATOR)]
        built = build(SOURCE, "release", (*PROGRAMS, "coordd_next", "lab_relay", "faultfs"))
    for one in fetched:
        one.result()
    long = [Quickstart("e2e: quickstart", "the quickstart does what it says, and leaves no server running",
                       ["sh", "-c", "./quickstart --json && ! grep -sqx postgres /proc/[0-9]*/comm"], on_disk=True),
            Quickstart("e2e: quickstart route53", "the quickstart at an emulator of Route 53", [str(SOURCE / "quickstart"), "--json", "--dns", "route53"]),
            side_by_side.Job("e2e: soak", f"a soak of {SOAK_CUT[0]} minute", soak_command(built, *SOAK_CUT), on_disk=True),
            side_by_side.Job("e2e: lab", "without coord the lab sees a second primary", [PYTHON, "-m", "lab.selfcheck", "--isolated"]),
            side_by_side.Job("e2e: pages", "what the pages for administrators say, typed word by word",
                             [PYTHON, "-m", "tests.pages", "--build", str(built)])]
    return side_by_side.run(long + scenarios.jobs("e2e", built, []))


class Quickstart(side_by_side.Job):
    """Runs the quickstart as a person would. A failure is never retried."""

    def run(self) -> Result:
        done = self.execute(stderr=subprocess.PIPE)
        try:
            answer = json.loads(done.stdout)
            good = done.returncode == 0 and answer["ok"] and answer["writes"]["lost"] == 0 and answer["writes"]["split_brain"] == 0
        except (ValueError, KeyError, TypeError):
            good = False
        if good:
            print(f"- {self.title}\n  ok {answer['elapsed_s']:.1f} s, the service was back after {answer['phases_ms']['total'] / 1000:.2f} s", flush=True)
            return Result(passed=1)
        print(f"- {self.title}\n  FAILED with {done.returncode}\n{done.stderr[-4000:]}{done.stdout}", flush=True)
        return Result(failed=[self.name])


def run_hostile_member(seconds: int) -> Result:
    """The fuzz program that needs a whole cluster."""
    built = build(SOURCE, "debug", PROGRAMS)
    environment = {**os.environ, "COORD_BUILD": str(built), "HOSTILE_SECONDS": str(seconds)}
    ended = subprocess.run([PYTHON, "-B", str(SOURCE / "tests/integration/test_hostile_member.py")], env=environment, check=False).returncode
    return Result(passed=1) if ended == 0 else Result(failed=["fuzz: hostile member"])


def run_kube() -> Result:
    """Runs the tests that otherwise use a fake Kubernetes against the real one."""
    subprocess.run([str(SOURCE / "packaging/install-deps"), "kube"], check=True)
    real_kubernetes.fetch()
    folder = real_kubernetes.folder()
    if real_kubernetes.missing():
        raise LabError(f"{folder} lacks {', '.join(real_kubernetes.missing())}. Install micromamba and Go, which fetch them; or set {real_kubernetes.PROGRAMS} to their folder")
    emulators.environment()  # a test's own network cannot fetch packages
    built = build(SOURCE, "release", (*PROGRAMS, "run_action"))
    with mock.patch.dict(os.environ, {real_kubernetes.PROGRAMS: str(folder)}):
        result = programs.run(built, "kube", "-R", "^(kubernetes|fence_scripts)$").plus(side_by_side.run(scenarios.jobs("kube", built, []) + scenarios.jobs("e2e", built, ["a_customers_"])))
    result.alone = {name: ("env", f"{real_kubernetes.PROGRAMS}={folder}", *argv) for name, argv in result.alone.items()}  # or a second try would meet the fake
    return result


def run_tidy() -> Result:
    return tidy.run(SOURCE, build(SOURCE, "release", (*PROGRAMS, "beyond_array")))


def run_bench() -> Result:
    built = build(SOURCE, "release", (*PROGRAMS, "lab_relay"))
    result = Result()
    for name, *words in (("failover",), ("switchover",), ("disasters", "postmaster killed"), ("false_alarms",), ("services",), ("services", "--services", "250", "--plan"), ("many_failovers",), ("probes",)):
        ended = subprocess.run([str(SOURCE / "tests/bench" / name), "--build", str(built), *words], cwd=SOURCE, check=False).returncode
        result.add(Result(passed=1) if ended == 0 else Result(failed=[f"bench: {name}"]))
    return result


def low_priority() -> ThreadPoolExecutor:
    """On Linux each thread has its own niceness."""
    return ThreadPoolExecutor(1, initializer=os.setpriority, initargs=(os.PRIO_PROCESS, 0, max(os.nice(0), side_by_side.LAST_IN_LINE)))


def run_programs(kind: str) -> Result:
    with low_priority() as low:  # scenarios may be running already
        built = low.submit(build, SOURCE, "debug").result()
    return programs.run_kind(built, kind)


def run_integration() -> Result:
    emulators.environment()  # do this first: a test's own network cannot fetch packages
    with ThreadPoolExecutor(1) as pool:  # the other versions mostly wait, for a download or a server
        other_versions = pool.submit(versions.run_short)
        return run_programs("integration").plus(other_versions.result())


def run_sim(count: int) -> Result:
    return run_programs("sim").plus(seeds.run(count))


def run_again(total: Result) -> Result:
    """Runs each test that failed beside others once more, alone. If it passes it is reported as unsteady, since something in it is still wrong."""
    passed = {argv: subprocess.run(argv, cwd=SOURCE, stdin=subprocess.DEVNULL, check=False).returncode == 0 for argv in set(total.alone.values())}
    unsteady = [name for name in total.failed if passed.get(total.alone.get(name))]
    for name, reason in total.reasons.items():  # a CI server may keep only the end of the output
        print(f"first try: {name}: {reason}")
    for name in unsteady:
        print(f"unsteady: {name}: failed beside other tests, passed by itself", flush=True)
    return Result(total.passed + len(unsteady), total.skipped, [name for name in total.failed if name not in unsteady])


KINDS: dict[str, Callable[[], Result]] = {
    "unit": lambda: run_programs("unit"),
    "sim": lambda: run_sim(seeds.SEEDS),
    "mutants": mutants.run,
    "integration": run_integration,
    "e2e": run_e2e,
    "tidy": run_tidy,
    "model": model.run,
    "versions": versions.run_all,
    "bench": run_bench,
    "kube": run_kube,
    "network": lambda: run_scenarios("network"),
    "on-call": lambda: run_scenarios("on-call"),
    "fuzz": lambda: fuzzing.run(FUZZ_S).plus(run_hostile_member(FUZZ_S)),
    "fuzz-short": lambda: fuzzing.run(FUZZ_SHORT_S),
    "fuzz-kept": lambda: fuzzing.run(0),  # no other kind runs these programs, so a change would break them unnoticed
}
DEFAULT = ("e2e", "unit", "integration", "sim", "tidy", *(() if real_kubernetes.missing() else ("kube",)))
WAITING = ("e2e", "on-call", "unit", "integration")  # these share the machine, so the last tests of one kind do not run alone
COMPUTING = ("sim", "tidy", "fuzz-kept")  # these do not depend on timing, so they can run while the others wait


def run_kinds(kinds: dict[str, Callable[[], Result]]) -> Result:
    total = Result()
    for kind, run in kinds.items():
        started = time.monotonic()
        print(f"=== {kind}\n", end="", flush=True)
        try:
            result = run()
        except (BuildFailed, LabError) as error:
            print(error, file=sys.stderr)
            result = Result(failed=[f"{kind}: the build"])
        print(f"{kind}: {result.line()} in {time.monotonic() - started:.0f} s", flush=True)
        total.add(result)
    return total


def run_all(kinds: dict[str, Callable[[], Result]]) -> Result:
    """Runs the WAITING kinds all at once, and the COMPUTING ones beside them at a low priority. The others follow one by one, with the machine to themselves."""
    total = Result()
    with low_priority() as low, ThreadPoolExecutor(len(WAITING)) as pool:
        begun = [pool.submit(run_kinds, {kind: run}) for kind, run in kinds.items() if kind in WAITING]
        begun.append(low.submit(run_kinds, {kind: run for kind, run in kinds.items() if kind in COMPUTING}))
    for one in begun:
        total.add(one.result())
    return total.plus(run_kinds({kind: run for kind, run in kinds.items() if kind not in WAITING + COMPUTING}))


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/run", description=__doc__)
    kinds = dict(KINDS, soak=lambda: run_soak(options.minutes, options.seed), sim=lambda: run_sim(options.seeds))
    parser.add_argument("kinds", nargs="*", metavar="KIND", help=f"one of {', '.join(kinds)}; default: {' '.join(DEFAULT)}")
    parser.add_argument("--minutes", type=float, default=30, help="of soak (default: 30)")
    parser.add_argument("--seeds", type=int, default=seeds.SEEDS, help=f"of sim, in the release build (default: {seeds.SEEDS})")
    parser.add_argument("--seed", type=int, help="of soak (default: another one each time, printed)")
    parser.add_argument("--again", action="store_true", help="run once more, by itself, what failed beside other tests; never what shows a lost "
                                                             "write, a second primary or a crash")
    options = parser.parse_args()
    wrong = [kind for kind in options.kinds if kind not in kinds]
    if wrong:
        parser.error(f"unknown kind {wrong[0]!r}; expected one of {', '.join(kinds)}")
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # Ctrl-C ends us at once: no thread starts another test, and running tests end with us
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # or each start of an emulator's client compiles it anew (lab/packages.py)
    for folder in ("lab", "tests"):  # compile once here, not in each of hundreds of processes that may not write here
        compileall.compile_dir(SOURCE / folder, maxlevels=1, quiet=1)
    total = run_all({kind: kinds[kind] for kind in options.kinds or DEFAULT})
    if options.again:
        total = run_again(total)
    for name in total.failed:
        print(f"failed: {name}")
    print(total.line())
    return 1 if total.failed or total.passed == 0 else 0


if __name__ == "__main__":
    sys.exit(main())
