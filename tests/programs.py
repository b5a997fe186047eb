"""The tests that CMake knows: runs the programs of one kind side by side, and counts the tests inside them."""
from __future__ import annotations

import json
import re
import subprocess
import time
from pathlib import Path

from lab.sites import CRASH_SIGNALS
from tests import side_by_side
from tests.result import Result

ONCE_ONLY = ("lease_guard", "test_raft", "cloudflare", "test_local_fence", "rejoin_saved")  # never retried: a failure may be a real race, such as a wrongly acknowledged write or a name with two sites
CRASHED = re.compile(r"has crashed: |event=assertion_failed|ERROR: \w+Sanitizer|: runtime error: |Test failed with exception|Assertion .* failed")  # never retried either
ON_DISK = ("test_raft", "test_kept", "coordd_disk")  # these test what a file system keeps
OUTSIDE = ("test_fence_container",)  # compares the view from outside all namespaces with the view from inside one
LONGEST = ("dns_plan", "rejoin", "rejoin_saved", "rejoin_histories", "rejoin_standbys", "coordd_flood", "coordd_sigterm", "test_raft_cluster", "test_coordctl",
           "clone", "test_raft_disk", "test_raft_storage", "route53", "test_probe_lines", "lease_guard_timelines", "lease_guard_seal")  # started first
TIMEOUT_S = 1800
# The sanitizer would map new pages to clear its notes on each large block, and a state has 26 MB. This changes nothing that it checks.
SANITIZER = "ASAN_OPTIONS=clear_shadow_mmap_threshold=100000000"
PASSED = re.compile(r"^\[\s+OK \] ", re.MULTILINE)
SKIPPED = re.compile(r"^\[\s+SKIPPED \] (\S+)$", re.MULTILINE)
# The same patterns for Python's unittest, which the tests that drive a server use.
RAN = re.compile(r"^Ran (\d+) tests? in ", re.MULTILINE)
RAN_SKIPPED = re.compile(r"^(?:OK|FAILED) \(.*?skipped=(\d+)", re.MULTILINE)
RAN_FAILED = re.compile(r"^(?:FAIL|ERROR): (\S+) \(", re.MULTILINE)
FAILED = re.compile(r"^\[\s+(?:FAILED|ERROR)\s+\] (\S+)$", re.MULTILINE)


class Program(side_by_side.Job):
    @property
    def command(self) -> tuple[str, ...]:
        return tuple(self.argv) if self.name in OUTSIDE else super().command

    def run(self) -> Result:
        started = time.monotonic()
        done = self.execute()
        result = self.count(done.returncode, done.stdout)
        said = f"- {self.title}: {result.line()} in {time.monotonic() - started:.0f} s\n"
        if result.failed:
            self.logs.mkdir(parents=True, exist_ok=True)
            (self.logs / "output").write_text(done.stdout, encoding="utf-8")
            said += f"  FAILED with {done.returncode}; the end of {self.logs}/output:\n" + "".join(done.stdout.splitlines(keepends=True)[-40:])
        print(said, end="", flush=True)
        return result

    def count(self, code: int, output: str) -> Result:
        """A program that prints no counts is one test. A program that dies half-way has failed, whatever it printed."""
        passed, skipped = len(PASSED.findall(output)), len(set(SKIPPED.findall(output)))
        failed = sorted(set(FAILED.findall(output)) | set(RAN_FAILED.findall(output)))
        if RAN.search(output):
            skipped += sum(map(int, RAN_SKIPPED.findall(output)))
            passed += sum(map(int, RAN.findall(output))) - skipped - len(failed)
        if code == 0 and not failed:  # cmocka returns 0 after a failed group teardown
            return Result(passed=passed or (0 if skipped else 1), skipped=skipped)
        names = [f"{self.name}: {test}" for test in failed] or [self.name]
        crashed = code - 128 in CRASH_SIGNALS or -code in CRASH_SIGNALS or CRASHED.search(output)
        final = code == 0 or crashed or self.computes or self.name.startswith(ONCE_ONLY)  # a second try is judged by its exit code alone
        return Result(passed, skipped, names, {} if final else dict.fromkeys(names, self.command))


def run_kind(directory: Path, kind: str) -> Result:
    return run(directory, kind, "-L", f"^{kind}$")


def run(directory: Path, name: str, *selection: str, prefix: str = "") -> Result:
    """Runs the tests that ctest selects by `selection`; `name` is only for messages. `prefix` comes before each program's name, in the output."""
    command = ["ctest", "--test-dir", str(directory), *selection, "--show-only=json-v1"]
    tests = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)["tests"]
    if not tests:
        return Result(failed=[f"{name}: ctest found no tests (`{' '.join(command)}`)"])
    return side_by_side.run(sorted((_program(test, prefix) for test in tests), key=lambda job: job.name not in LONGEST))


def _program(test: dict, prefix: str) -> Program:
    name, its = test["name"], {one["name"]: one["value"] for one in test["properties"]}
    argv = ["timeout", "--verbose", "--foreground", "--signal=KILL", str(its.get("TIMEOUT", TIMEOUT_S)),
            "env", "-C", its["WORKING_DIRECTORY"], SANITIZER, *its.get("ENVIRONMENT", []), *test.get("command", [f"{name} (not built)"])]
    computes = its.get("LABELS") == ["sim"]
    return Program(name, prefix + name, argv, on_disk=name.startswith(ON_DISK), cores=1 if computes else 0.33, computes=computes)
