"""What the kernel counts for a set of processes."""

import shutil
import signal
import subprocess
from collections.abc import Callable, Sequence


def field(path: str, name: str) -> int:
    with open(path, encoding="utf-8") as file:
        return next(int(line.split()[1]) for line in file if line.startswith(name))


def bytes_from_disk(pids: Sequence[int]) -> int:
    return sum(field(f"/proc/{pid}/io", "read_bytes") for pid in pids)


def system_calls(pids: Sequence[int], work: Callable[[], object]) -> float | None:
    """None without `perf` or the right to trace. Does the work in any case."""
    if shutil.which("perf") is None:
        work()
        return None
    # perf starts its command when it counts.
    command = ["perf", "stat", "-x,", "-e", "raw_syscalls:sys_enter", "-p", ",".join(map(str, pids)), "--", "sh", "-c", "echo; exec cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as perf:
        assert perf.stdout is not None
        perf.stdout.readline()
        work()
        perf.send_signal(signal.SIGINT)
        report = perf.communicate()[1]
    counts = [line.split(",")[0] for line in report.splitlines() if ",raw_syscalls:sys_enter," in line]
    return float(counts[0]) if counts and counts[0].isdigit() else None
