"""Measures delays in a node's own CPU time, which other processes on the machine do not inflate.

bench/responsiveness.sh sets HIGHWATER_WALL_CLOCK=1 to apply the same limits to wall-clock time on a quiet machine."""

import functools
import os
import time
from pathlib import Path

WALL_CLOCK = os.environ.get("HIGHWATER_WALL_CLOCK") == "1"


@functools.cache
def loop_threads(pid: int) -> list[Path]:
    return [task for task in Path(f"/proc/{pid}/task").iterdir() if task.name == str(pid) or (task / "comm").read_text() == "hw-core\n"]


def loop_seconds(pid: int | None) -> float:
    """A clock that runs while an event loop of the node (its main thread or a further core) is on a CPU."""
    if WALL_CLOCK or pid is None:
        return time.monotonic()
    return sum(int((thread / "schedstat").read_bytes().split()[0]) for thread in loop_threads(pid)) / 1e9


def cpu_seconds(pid: int) -> float:
    """User and system time of all threads."""
    with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
        fields = file.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
