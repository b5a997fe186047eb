"""Runs scenarios on real parts: `/usr/bin/python3 -m tests.e2e --build build/release [--set e2e|network|on-call|kube] [WORD...]`.

A WORD picks the scenarios whose name contains it. Several run side by side, each in namespaces of its own. A scenario that fails shows the end of each log
and keeps its work directory.
"""
from __future__ import annotations

import argparse
import shutil
import sys
import tempfile
import time
import traceback
from pathlib import Path

from lab.nameserver import NameServer
from lab.processes import leave_on_signals
from lab.sites import Crash, Lab
from tests import side_by_side
from tests.e2e import archives, by_hand, changes, clients, coordinators, data_center, databases, disks, drills, failsafe, gray, isolated_drills, machines, members, network, on_call, other_sites, outages, rejoins, restarts, runbooks, schedules, signs, site_loss, stalls, switchovers, synchronous, three_databases, traffic, upgrade, wrong_servers  # noqa: F401  (they register their scenarios)
from tests.e2e.scenario import ALL, Breach, Scenario, Skipped, Stage
from tests.integration import emulators

SOURCE = Path(__file__).resolve().parent.parent.parent
LOG_LINES = 12
TURNS_MAX = 8  # no scenario moves its service that often


def check_turns(stage: Stage, more: str = "") -> None:
    """For the scenarios that do not count the writes themselves, or have not got that far."""
    turns = len(stage.lab.turns())
    if turns > TURNS_MAX and not stage.two_primaries:
        raise Breach(f"two primaries: the servers took {turns} turns at acknowledging writes{more}")
    if turns > 3:  # more than there and back
        stage.say(f"  the servers took {turns} turns at acknowledging writes")


def run(scenario: Scenario, build: Path) -> int:
    """Runs one scenario and returns its exit code."""
    work = Path(tempfile.mkdtemp(prefix="coord-e2e-", dir="/tmp"))
    started = time.monotonic()
    said: list[str] = []
    try:
        with Lab(work, build, source=SOURCE, profile=scenario.profile, isolated=scenario.isolated, mode=scenario.mode,
                 timing=scenario.timing, nodes=scenario.nodes, first=scenario.first, dns=scenario.dns, restarts=scenario.restarts,
                 rejoins=scenario.rejoins, databases=scenario.databases) as lab:
            stage = Stage(lab, said.append)
            try:
                stage.open()
                scenario.act(stage)
            except Skipped:
                raise
            except Exception as error:
                said.append(describe(lab))
                check_turns(stage, f"; and {error}")
                raise
            check_turns(stage)
    except Skipped as why:
        print(f"  skipped: {why}", flush=True)
        shutil.rmtree(work)
        return side_by_side.SKIPPED
    except Exception as error:
        print("\n".join(said))
        frames = "".join(traceback.format_tb(error.__traceback__)[-2:])
        print(f"  FAILED after {time.monotonic() - started:.1f} s: {error}\n{frames}{tails(work)}  (all logs: {work}/log)", flush=True)
        return side_by_side.BREACH if isinstance(error, (Breach, Crash)) else 1
    shutil.rmtree(work)
    print("\n".join(said + [f"  ok {time.monotonic() - started:.1f} s"]), flush=True)
    return 0


def describe(lab: Lab) -> str:
    """What coordctl says at the moment of a failure."""
    for site in ("site-b", "site-c", "site-a"):
        if site in lab.sites and lab.node(site).alive():
            try:
                return lab.node(site).ctl_text("why", "app", timeout_s=5)
            except Exception as error:
                return f"  (coordctl at {site}: {error})"
    return "  (no coordd is running)"


def tails(work: Path) -> str:
    text = ""
    for log in sorted((work / "log").glob("*.log")):
        lines = log.read_text(encoding="utf-8", errors="replace").splitlines()[-LOG_LINES:]
        if lines and not log.name.startswith("writer"):
            text += f"  --- {log.name}\n" + "".join(f"  {line[:220]}\n" for line in lines)
    return text


def jobs(suite: str, build: Path, words: list[str]) -> list[side_by_side.Job]:
    wanted = [found for found in ALL if found.suite == suite and all(word in found.name for word in words)]
    wanted.sort(key=lambda found: (found.dns is NameServer, len(found.databases) <= 2))  # those with an emulator or a third server take longest
    if any(found.dns is not NameServer for found in wanted):
        emulators.environment()  # do this first: a scenario's own network cannot fetch packages
    return [side_by_side.Job(f"{suite}: {found.name}", found.name.replace("_", " "),
                             [sys.executable, "-m", "tests.e2e", "--build", str(build), "--alone", found.name], cores=1 if len(found.databases) > 2 else 0.5) for found in wanted]


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests.e2e", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=SOURCE / "build/release")
    parser.add_argument("--set", default="e2e", choices=("e2e", "network", "on-call", "kube"))
    parser.add_argument("--alone", metavar="NAME", help="this scenario, here, without namespaces of its own")
    parser.add_argument("words", nargs="*", metavar="WORD")
    options = parser.parse_args()
    leave_on_signals()
    if options.alone:
        return run(next(found for found in ALL if found.name == options.alone), options.build)
    result = side_by_side.run(jobs(options.set, options.build, options.words))
    for name in result.failed:
        print(f"failed: {name}")
    print(result.line())
    return 1 if result.failed or result.passed == 0 else 0


if __name__ == "__main__":
    sys.exit(main())
