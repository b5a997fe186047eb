"""Python programs of other people, pinned in a list, each list in a virtual environment of its own beside the builds."""
from __future__ import annotations

import fcntl
import hashlib
import subprocess
import sys
from pathlib import Path

from lab.processes import LabError

BUILDS = Path(__file__).resolve().parent.parent / "build"


def installed(packages: Path) -> Path:
    """The folder of their programs; made when it is missing or others are wanted, by one of those who ask at the same time."""
    place = BUILDS / packages.stem
    wanted = hashlib.sha256(packages.read_bytes()).hexdigest()
    made = place / "made"
    BUILDS.mkdir(exist_ok=True)
    with open(place.with_suffix(".lock"), "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not made.exists() or made.read_text(encoding="utf-8") != wanted:
            print(f"installs the packages of {packages.name} into {place}", file=sys.stderr, flush=True)
            # Python compiles the few modules that are used when it first loads them; to compile all of them takes most of a minute.
            for command in ([sys.executable, "-m", "venv", "--clear", str(place)],
                            [str(place / "bin/pip"), "install", "--quiet", "--no-compile", "--requirement", str(packages)]):
                if subprocess.run(command, stdout=sys.stderr, check=False).returncode != 0:
                    raise LabError(f"{packages.name} cannot be installed; the lines above say why")
            made.write_text(wanted, encoding="utf-8")
    return place / "bin"
