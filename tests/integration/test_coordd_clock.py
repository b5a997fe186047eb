"""One of three real nodes has a wall clock that is an hour ahead: it is named, it does not lead, and no time in the log is its own. Environment: COORD_BUILD."""
import shutil
import time

import test_coordd_support as support  # also puts lab on the import path
from lab.network import SITES


class Clock(support.LabTest):
    def test_a_clock_that_is_off_is_named_and_does_not_lead(self):
        self.make_nodes()
        a, b, c = (self.lab.node(site) for site in SITES)
        a.start()
        b.start()
        self.lab.until(lambda: a.leader() is not None, 20, "a leader")
        ahead = shutil.copy2(support.BUILD / "tests/libclock_ahead.so", self.work)  # coordd's account may not reach the source tree
        c.start(env={"LD_PRELOAD": ahead, "ASAN_OPTIONS": "verify_asan_link_order=0"})  # c is the witness, which would otherwise lead
        for node in (a, b, c):
            warnings = self.lab.until(lambda node=node: node.ctl("status")["cluster"]["warnings"], 20, f"a warning at {node.name}")
            self.assertRegex(warnings[0], r"^c1's clock is (3599|3600) s ahead of the others")
        a.kill()
        self.lab.until(lambda: c.leader() == "b1", 20, "b1 leads, whichever of the two was elected")
        events = c.ctl("events")["events"]
        self.assertLess(max(event["at_ms"] for event in events), (time.time() + 60) * 1000)
        self.assertLess(c.ctl("status")["now_ms"], (time.time() + 60) * 1000)


if __name__ == "__main__":
    support.main()
