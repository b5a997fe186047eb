"""A real Redis at a site of the lab."""
from __future__ import annotations

import subprocess

from lab.sites import Lab

PORT = 16379


def start(lab: Lab, site: str, follows: str | None) -> None:
    folder = lab.make_directory(f"{site}.redis")
    argv = ["redis-server", "--bind", lab.sites[site].address, "--port", str(PORT), "--protected-mode", "no", "--save", "", "--dir", str(folder),
            "--repl-diskless-sync-delay", "0", *(["--replicaof", lab.sites[follows].address, str(PORT)] if follows else [])]
    lab.processes.start(f"{site}.redis", argv, lab.work / f"log/{site}.redis.log", site=site)
    lab.until(lambda: ask(lab, site, "PING") == "PONG", 30, f"Redis at {site}")


def ask(lab: Lab, site: str, *words: str) -> str:
    return subprocess.run(["redis-cli", "-u", url(lab, site), *words], capture_output=True, text=True, check=False).stdout.strip()


def url(lab: Lab, site: str) -> str:
    return f"redis://{lab.sites[site].address}:{PORT}"
