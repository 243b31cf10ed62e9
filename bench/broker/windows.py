"""A window is one timed run of a load. This records what else the machine did meanwhile, and turns several windows into a cell of a table."""

import glob
import mmap
import os
import statistics
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress

from bench.broker.brokers import JIT_SHARE_MAX, compiler_cpu_ns, process_cpu_ns

# The figures of the load, and:
#   seconds              its length
#   cpu_seconds          of the measured servers, without their JIT compilers
#   jit                  the compilers' share of the servers' whole CPU time
#   busy, steal, others  shares of the machine's CPU time: not idle; taken by the hypervisor; used by processes that are not measured
#   misses               if it must read from the page cache: the share of its bytes that came from the disk
Window = dict[str, float]

DISTURBANCES = {"steal": ("steal", 0.02), "JIT": ("jit", JIT_SHARE_MAX), "other processes": ("others", 0.05),
                "cache misses": ("misses", 0.01)}
SETTLE_SECONDS, SETTLE_SECONDS_MAX, SETTLED_CPUS = 0.05, 1, 0.2
TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
TOUCHED_BYTES = 1536 << 20  # about what a run adds to the page cache
KERNEL_THREADS = 2  # their parent
RUNS_MIN, NOISY = 3, "†"

LEGEND = (f"A figure is the median of {RUNS_MIN} or more runs, with their range. A run is disturbed above {DISTURBANCES['steal'][1] * 100:.0f} % steal time, "
          f"{DISTURBANCES['other processes'][1] * 100:.0f} % for other processes,\nor {JIT_SHARE_MAX * 100:.0f} % of a JVM's CPU time for its JIT compiler, and is then repeated. "
          f"{NOISY} marks a figure for which fewer than {RUNS_MIN} runs were undisturbed,\nand which rests on all of them. "
          "CPU times exclude the JIT compiler and the kernel's own threads.")


def idle_and_steal_seconds() -> tuple[float, float]:
    """The mean of the CPUs."""
    with open("/proc/stat", encoding="ascii") as file:
        _, _, _, idle, waiting, _, _, steal = (int(word) / TICKS_PER_SECOND / (os.cpu_count() or 1) for word in file.readline().split()[1:9])
    return idle + waiting, steal


def foreign_cpu_seconds() -> float:
    """Of all processes and their ended children, apart from this one, its descendants and the kernel's threads."""
    parents, ticks = {}, {}
    for path in glob.glob("/proc/[0-9]*/stat"):
        with suppress(OSError), open(path, "rb") as file:  # the process may have ended
            fields, pid = file.read().rpartition(b")")[2].split(), int(path.split("/")[2])
            parents[pid], ticks[pid] = int(fields[1]), sum(map(int, fields[11:15]))

    def is_foreign(pid: int) -> bool:
        return pid not in (os.getpid(), KERNEL_THREADS) and (pid not in parents or is_foreign(parents[pid]))

    return sum(spent for pid, spent in ticks.items() if is_foreign(pid)) / TICKS_PER_SECOND


def cpu_seconds(pids: Iterable[int]) -> float:
    return float(sum(map(process_cpu_ns, pids))) / 1e9


def wait_until_idle(pids: list[int]) -> None:
    """A JVM goes on compiling after its turn."""
    end = time.monotonic() + SETTLE_SECONDS_MAX
    while time.monotonic() < end:
        before = cpu_seconds(pids)
        time.sleep(SETTLE_SECONDS)
        if cpu_seconds(pids) - before < SETTLED_CPUS * SETTLE_SECONDS:
            return


def touch_memory() -> None:
    """A hypervisor may supply a page only at its first use, and take it back when it has been free for a while. That can take longer than
    a run's writes. The pages that are freed here are the next that the kernel gives to the page cache."""
    size = min(TOUCHED_BYTES, os.sysconf("SC_AVPHYS_PAGES") * mmap.PAGESIZE // 2)
    mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_POPULATE).close()


def observe(load: Callable[[], Window], pids: Sequence[int], idle_pids: Sequence[int] = ()) -> Window:
    """`pids` are the measured servers, and `idle_pids` our other servers."""

    def slow_counts() -> tuple[float, float, float]:
        return cpu_seconds(pids), sum(map(compiler_cpu_ns, pids)) / 1e9, foreign_cpu_seconds() + cpu_seconds(idle_pids)

    before = (*slow_counts(), *idle_and_steal_seconds(), time.monotonic())
    figures = load()
    machine = (*idle_and_steal_seconds(), time.monotonic())
    cpu, compiler, others, idle, steal, seconds = (now - earlier for now, earlier in zip((*slow_counts(), *machine), before, strict=True))
    return figures | {"seconds": seconds, "cpu_seconds": cpu - compiler, "jit": compiler / cpu if cpu else 0, "busy": 1 - idle / seconds,
                      "steal": steal / seconds, "others": others / seconds / (os.cpu_count() or 1)}


def disturbances(window: Window) -> list[str]:
    return [name for name, (figure, limit) in DISTURBANCES.items() if window.get(figure, 0) > limit]


def counted(windows: list[Window]) -> list[Window]:
    """The undisturbed ones, or all if those are too few."""
    undisturbed = [window for window in windows if not disturbances(window)]
    return undisturbed if len(undisturbed) >= RUNS_MIN else windows


def spread(values: list[float]) -> str:
    """The median and the range, with at least two significant digits."""
    median = statistics.median(values)
    digits = 0 if median >= 20 else 1 if median >= 2 else 2
    middle, lowest, highest = (f"{value:,.{digits}f}" for value in (median, min(values), max(values)))
    return middle if lowest == highest else f"{middle} ({lowest}–{highest})"


def cell(windows: list[Window], *figures: str) -> str:
    """Empty if no window has the figures."""
    used = [window for window in counted(windows) if all(figure in window for figure in figures)]
    if not used:
        return ""
    return " / ".join(spread([window[figure] for window in used]) for figure in figures) + NOISY * any(map(disturbances, used))


def disturbed_sentence(windows: list[Window]) -> str:
    causes = dict.fromkeys(cause for window in windows for cause in disturbances(window))
    shares = {cause: [window[DISTURBANCES[cause][0]] for window in windows if cause in disturbances(window)] for cause in causes}
    details = "; ".join(f"{cause} in {len(found)}, with a median of {statistics.median(found) * 100:.0f} %" for cause, found in shares.items())
    return f"\n{sum(bool(disturbances(window)) for window in windows)} of these {len(windows)} runs were disturbed{': ' * bool(details)}{details}."
