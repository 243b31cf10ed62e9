"""Measures delays in a node's own CPU time, which other processes on the machine do not inflate.

bench/broker/responsiveness.sh sets HIGHWATER_WALL_CLOCK=1 to apply the same limits to wall-clock time on a quiet machine."""

import functools
import os
import select
import socket
import time
from contextlib import suppress
from pathlib import Path

from tests.harness.waiting import PATIENCE

WALL_CLOCK = os.environ.get("HIGHWATER_WALL_CLOCK") == "1"


def thread_names(pid: int) -> dict[Path, str]:
    """By the thread's directory in /proc. The kernel's io_uring workers may end between the listing and the read."""
    names = {}
    for task in Path(f"/proc/{pid}/task").iterdir():
        with suppress(FileNotFoundError, ProcessLookupError):
            names[task] = (task / "comm").read_text().strip()
    return names


@functools.cache
def loop_threads(pid: int) -> list[Path]:
    return [task for task, name in thread_names(pid).items() if task.name == str(pid) or name == "hw-core"]


def loop_seconds(pid: int | None) -> float:
    """A clock that runs while an event loop of the node (its main thread or a further core) is on a CPU."""
    if WALL_CLOCK or pid is None:
        return time.monotonic()
    return sum(int((thread / "schedstat").read_bytes().split()[0]) for thread in loop_threads(pid)) / 1e9


def loop_seconds_until_readable(pid: int | None, client: socket.socket) -> float:
    """How long the response to a request that was just sent takes on that clock. Only readings after which the response was
    still missing count, so the figure does not grow while this process waits for a CPU."""
    begun = missing = loop_seconds(pid)
    poller = select.poll()
    poller.register(client, select.POLLIN)
    deadline = time.monotonic() + PATIENCE
    while True:
        now = loop_seconds(pid)
        if poller.poll(1):
            return missing - begun
        missing = now
        assert time.monotonic() < deadline, f"no response within {PATIENCE} s"


def cpu_seconds(pid: int) -> float:
    """User and system time of all threads, from the process's CPU clock (clock_getcpuclockid)."""
    return time.clock_gettime(~pid << 3 | 2)
