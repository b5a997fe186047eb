"""A table whose rows are measured one by one: for each row the program starts itself anew, in namespaces of its own."""
from __future__ import annotations

import argparse
import json
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from lab.processes import leave_on_signals
from tests.side_by_side import SOURCE, in_own_namespaces


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def parser_of(program: str, description: str, at_once: int) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog=program, description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--json", action="store_true", help="one JSON object on standard output")
    parser.add_argument("--build", type=lambda text: Path(text).absolute(), default=SOURCE / "build/release", metavar="DIR")
    parser.add_argument("--alone", metavar="NAME", help="this row, here, without namespaces of its own; prints JSON")
    parser.add_argument("--at-once", type=int, default=at_once, metavar="N", help=f"rows side by side: sooner done, and somewhat worse figures (default: {at_once})")
    parser.add_argument("words", nargs="*", metavar="WORD")
    return parser


def in_namespaces(name: str) -> dict | None:
    argv = [sys.executable, sys.argv[0], "--alone", name, *sys.argv[1:]]
    done = subprocess.run(in_own_namespaces(argv), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=False)
    return json.loads(done.stdout) if done.returncode == 0 else None


@dataclass
class Table:
    names: Sequence[str]
    head: Sequence[str]
    measure: Callable[[str, Path, argparse.Namespace], dict]  # the row of that name; it gets an empty directory for its lab
    cells: Callable[[dict], Iterable]
    is_bad: Callable[[dict], bool]  # makes the exit code 1

    def main(self, parser: argparse.ArgumentParser, options: argparse.Namespace, **settings: object) -> int:
        """`settings` go into the JSON, beside the rows."""
        leave_on_signals()
        wanted = [name for name in self.names if options.alone in (None, name) and all(word in name for word in options.words)]
        if not wanted:
            parser.error(f"no row has {options.alone or ' '.join(options.words)!r} in its name; there are: {'; '.join(self.names)}")
        if not (options.build / "lab/lab_relay").exists():
            parser.error(f"{options.build} has no lab/lab_relay; run ./quickstart once, then: cmake --build {options.build} --target lab_relay")
        if options.alone:
            work = Path(tempfile.mkdtemp(prefix="coord-row-", dir="/tmp"))
            say(f"- {options.alone} (logs, if it fails: {work}/log)")
            print(json.dumps(self.measure(options.alone, work, options)))
            shutil.rmtree(work)
            return 0
        with ThreadPoolExecutor(options.at_once) as pool:
            rows = dict(zip(wanted, pool.map(in_namespaces, wanted)))
        measured = [row for row in rows.values() if row is not None]
        failed = [name for name, row in rows.items() if row is None]
        if options.json:
            print(json.dumps({**settings, "rows": measured, "failed": failed}, indent=2))
        else:
            for cells in (self.head, ["---"] * len(self.head), *map(self.cells, measured)):
                print("| " + " | ".join(map(str, cells)) + " |")
        for name in failed:
            say(f"failed: {name}")
        return 1 if failed or any(map(self.is_bad, measured)) else 0
