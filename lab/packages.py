"""Third-party Python programs, pinned in lists. Each list gets its own virtual environment beside the builds."""
from __future__ import annotations

import fcntl
import hashlib
import subprocess
import sys
from pathlib import Path

from lab.processes import LabError

BUILDS = Path(__file__).resolve().parent.parent / "build"


def installed(packages: Path) -> Path:
    """Returns the folder of the packages' programs. Installs them if they are missing or the list has changed; a lock lets only one caller do so."""
    place = BUILDS / packages.stem
    wanted = hashlib.sha256(packages.read_bytes()).hexdigest()
    made = place / "made"
    BUILDS.mkdir(exist_ok=True)
    with open(place.with_suffix(".lock"), "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not made.exists() or made.read_text(encoding="utf-8") != wanted:
            print(f"installs the packages of {packages.name} into {place}", file=sys.stderr, flush=True)
            # --no-compile: compiling all modules takes most of a minute, and Python compiles the few that are used when it first loads them.
            for command in ([sys.executable, "-m", "venv", "--clear", str(place)],
                            [str(place / "bin/pip"), "install", "--quiet", "--no-compile", "--requirement", str(packages)]):
                if subprocess.run(command, stdout=sys.stderr, check=False).returncode != 0:
                    raise LabError(f"{packages.name} cannot be installed; the lines above say why")
            made.write_text(wanted, encoding="utf-8")
    return place / "bin"
