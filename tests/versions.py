"""Runs the tests that involve a server with the other supported versions of PostgreSQL, installed from conda-forge beside the builds."""
from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

from lab.build import PROGRAMS, build
from tests import programs, side_by_side
from tests.e2e import __main__ as scenarios
from tests.result import Result

SOURCE = Path(__file__).resolve().parent.parent
SUPPORTED = ("15", "16", "17", "18")
GUARD = ("lease_guard", "test_lease_guard_worker")
SERVER_TESTS = ("test_postgres", "test_postgres_slots", "test_postgres_summarizer", "test_probe_postgres", "test_probe_lines", "test_pg",
                "test_pg_tls", "test_local_fence", "test_fence_container", "test_exec_steps")
SCENARIOS = ("a_killed_site_is_replaced_and_its_old_server_refuses", "a_site_that_comes_back_follows_by_itself", "a_strict_pair_writes_only_while_it_is_whole",
             "a_switchover_loses_nothing_and_the_old_primary_follows_without_a_rewind",
             "a_standby_that_its_coordinator_may_not_promote_is_not_ready", "a_degradable_service_goes_on_without_its_standby_and_takes_it_back")


def run_all() -> Result:
    """lease_guard, the adapters, coord-rejoin; a failover, one with the way back, a switchover, and servers whose settings coordd could not change."""
    return run((*GUARD, *SERVER_TESTS, *PROGRAMS), "|".join(("lease_guard_.*", "rejoin.*", *SERVER_TESTS)), SCENARIOS)


def run_short() -> Result:
    """lease_guard builds for each, and refuses what it has to refuse."""
    return run(GUARD, "lease_guard_commit", ())


def run(targets: tuple[str, ...], tests: str, names: tuple[str, ...]) -> Result:
    """The tests of ctest whose whole name matches, and the scenarios of these names."""
    versions = others()
    if shutil.which("micromamba") is None:
        print(f"skipped PostgreSQL {', '.join(versions)}: install micromamba, which gets them from conda-forge (https://mamba.readthedocs.io)")
        return Result(skipped=len(versions))
    total = Result()
    for version in versions:
        pg_config = installed(version)
        if pg_config is None:
            total.failed.append(f"PostgreSQL {version}: its installation")
            continue
        built = build(SOURCE, "release", targets, directory=SOURCE / f"build/release-{version}", options=(f"-DPG_CONFIG={pg_config}",))
        result = programs.run(built, "versions", "-R", f"^({tests})$", prefix=f"PostgreSQL {version}: ")
        if names:
            print(f"- PostgreSQL {version}: scenarios", flush=True)
            os.environ["PG_CONFIG"] = str(pg_config)
            result.add(side_by_side.run([scenarios.jobs("e2e", built, [name])[0] for name in names]))
            del os.environ["PG_CONFIG"]
        result.failed = [f"PostgreSQL {version}: {name}" for name in result.failed]
        total.add(result)
    return total


def others() -> list[str]:
    """The supported versions, except the one that all other tests use."""
    own = subprocess.run(["pg_config", "--version"], stdout=subprocess.PIPE, text=True, check=True).stdout.split()[1].split(".")[0]
    return [version for version in SUPPORTED if version != own]


def installed(version: str) -> Path | None:
    """Installs that version if needed and returns its pg_config. None: the installation failed, and its output says why."""
    place = SOURCE / f"build/postgresql-{version}"
    made = place / "made"
    if not made.exists():
        print(f"installs PostgreSQL {version} into {place}", file=sys.stderr, flush=True)
        shutil.rmtree(place, ignore_errors=True)
        command = ["micromamba", "create", "--yes", "--quiet", "--prefix", str(place), "--channel", "conda-forge", f"postgresql={version}"]
        if subprocess.run(command, stdout=sys.stderr, check=False).returncode != 0:
            return None
        # PostgreSQL's headers may include xlocale.h, which the C library dropped in 2017.
        (place / "include/server/xlocale.h").write_text("#include <locale.h>\n", encoding="ascii")
        made.touch()
    return place / "bin/pg_config"
