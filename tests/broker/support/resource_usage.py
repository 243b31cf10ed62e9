"""A node's resident memory and its idle wake-ups."""

import time
from pathlib import Path

from tests.harness.cpu_time import WALL_CLOCK, cpu_seconds

IDLE_WAKE_UPS = 60  # per second; heartbeats and the metadata log cause about 20
WINDOW_SECONDS = 2


def loop_wake_ups(pid):
    return int(Path(f"/proc/{pid}/status").read_text().split("\nvoluntary_ctxt_switches:")[1].split()[0])


def check_idle(test, pid, percent_max):
    """Returns the share of a core during one window. Cache misses dominate so small a share, so its limit needs a quiet machine."""
    before, wake_ups, begun = cpu_seconds(pid), loop_wake_ups(pid), time.monotonic()
    time.sleep(WINDOW_SECONDS)
    used, woken, seconds = cpu_seconds(pid) - before, loop_wake_ups(pid) - wake_ups, time.monotonic() - begun
    test.assertGreater(woken, 0, "the loop never sleeps")
    test.assertLess(woken / seconds, IDLE_WAKE_UPS)
    if WALL_CLOCK:
        test.assertLess(used / seconds * 100, percent_max)
    return used / seconds * 100


def rss_mib(pid):
    with open(f"/proc/{pid}/status", encoding="utf-8") as file:
        line = next(line for line in file if line.startswith("VmRSS"))
    return int(line.split()[1]) / 1024
