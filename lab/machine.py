"""The machine of a site as its management controller shows it: OpenIPMI's simulator, which a real fence agent logs in to.

Switching it off kills every process of the site, also those that stand still.
"""
from __future__ import annotations

import threading
import time
from pathlib import Path
from typing import Callable

from lab.processes import Processes

PORT = 16230
GUID = "a123456789abcdefa123456789abcdef"
USER, PASSWORD = "coord", "not-so-secret"

# The simulator calls this script to read and set the power: `chassis 0x20 get power`, `chassis 0x20 set power 0`. The lab carries out an `off`.
CHASSIS = """#!/bin/bash
cd "$(dirname "$0")" || exit
case "$2 $3 $4" in
'get power '*) [ -e is_off ] && echo power:0 || echo power:1 ;;
'set power 0') touch off; while [ ! -e is_off ]; do sleep 0.05; done ;;
get*) echo "$3:0" ;;
esac
"""
CONTROLLER = f"""
set_working_mc 0x20
  startlan 1
    addr 127.0.0.1 {PORT}
    priv_limit admin
    allowed_auths_admin none md5 straight
    guid {GUID}
  endlan
  chassis_control "%s/chassis 0x20"
  user 2 true "{USER}" "{PASSWORD}" admin 10 none md5 straight
"""
BOARD = "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02 persist_sdr\nsel_enable 0x20 1000 0x0a\nmc_enable 0x20\n"
# As docs/switch-off.md has it: the controller says which machine it belongs to.
IDENTIFY = f"ipmitool -I lanplus -C 3 -H 127.0.0.1 -p {PORT} -U {USER} -f %s/secret raw 6 0x37 | tr -d ' '"
AGENT = f'#!/bin/sh\necho "Machine: $({IDENTIFY})"\nexec /usr/sbin/fence_ipmilan\n'


def switched_off_by(directory: Path) -> str:
    """The keys of the program by which nodes of other sites switch this machine off. They hold no secret."""
    return (f'run: [ "{directory}/agent" ], options: [ ip=127.0.0.1, ipport={PORT}, username={USER}, "password_script={directory}/password", '
            "lanplus=1, cipher=3 ]")


class Machine:
    def __init__(self, processes: Processes, kill: Callable[[], object], directory: Path, log: Path) -> None:
        self.kill, self.directory = kill, directory
        directory.mkdir(exist_ok=True)
        directory.chmod(0o755)
        for name, text, mode in (("chassis", CHASSIS, 0o755), ("password", f"#!/bin/sh\necho '{PASSWORD}'\n", 0o755),
                                 ("agent", AGENT % directory, 0o755), ("secret", PASSWORD, 0o644), ("id", GUID, 0o644),
                                 ("lan.conf", 'name "site"\n' + CONTROLLER % directory, 0o644), ("board", BOARD, 0o644)):
            path = directory / name
            path.write_text(text, encoding="utf-8")
            path.chmod(mode)
        processes.start("ipmi_sim", ["ipmi_sim", "-n", "-c", str(directory / "lan.conf"), "-f", str(directory / "board"), "-s", str(directory)], log)
        threading.Thread(target=self._serve, daemon=True).start()

    def is_off(self) -> bool:
        return (self.directory / "is_off").exists()

    def _serve(self) -> None:
        while not (self.directory / "off").exists():
            time.sleep(0.05)
        self.kill()
        (self.directory / "is_off").touch()
