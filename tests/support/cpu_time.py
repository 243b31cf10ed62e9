"""Measures delays in a node's own CPU time, which other processes on the machine do not inflate.

bench/responsiveness.sh sets HIGHWATER_WALL_CLOCK=1 to apply the same limits to wall-clock time on a quiet machine."""

import os
import time

WALL_CLOCK = os.environ.get("HIGHWATER_WALL_CLOCK") == "1"


def loop_seconds(pid: int | None) -> float:
    """A clock that runs while the node's first event loop, its main thread, is on a CPU."""
    if WALL_CLOCK or pid is None:
        return time.monotonic()
    with open(f"/proc/{pid}/schedstat", encoding="ascii") as file:
        return int(file.read().split()[0]) / 1e9


def cpu_seconds(pid: int) -> float:
    """User and system time of all threads."""
    with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
        fields = file.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
