"""Limits of a cgroup: stated ones, which a program reads but nothing enforces, and a real one. Needs root."""

import itertools
import os
from collections.abc import Iterator
from pathlib import Path

CGROUPS = Path("/sys/fs/cgroup")
GROUP_NUMBERS = itertools.count()


def stated_groups(folder: Path) -> Iterator[tuple[str, Path]]:
    """Creates a folder for each mounted hierarchy, and gives it with the type of its file system."""
    for _, point, kind, *_ in map(str.split, Path("/proc/self/mounts").read_text().splitlines()):
        if kind in ("cgroup", "cgroup2") and Path(point).is_relative_to(CGROUPS):
            group = folder / Path(point).relative_to(CGROUPS)
            group.mkdir(parents=True, exist_ok=True)
            yield kind, group


def with_cgroup_files(folder: Path) -> list[str]:
    return ["unshare", "--mount", "sh", "-ec", f'mount --bind "$0" {CGROUPS}; exec "$@"', str(folder)]


def in_full_cgroup(folder: Path, limit: int) -> list[str]:
    """Runs a program in a mount namespace in which plain files say that its cgroup has reached this limit."""
    names = {"cgroup": ("memory.limit_in_bytes", "memory.usage_in_bytes"), "cgroup2": ("memory.max", "memory.current")}
    for kind, group in stated_groups(folder):
        for name in names[kind]:
            (group / name).write_text(f"{limit}\n")
    return with_cgroup_files(folder)


def state_memory_use(folder: Path, used: int) -> None:
    """Changes what the files of `in_full_cgroup` say that the processes hold."""
    for kind, group in stated_groups(folder):
        (group / "next").write_text(f"{'total_rss' if kind == 'cgroup' else 'anon'} {used}\n")
        (group / "next").replace(group / "memory.stat")


def in_throttled_cgroup(folder: Path, periods: int) -> list[str]:
    """The same, with files that say that a CPU quota has stopped the group for that many periods of 100 ms. Call it again to raise them."""
    times = {"cgroup": f"throttled_time {periods * 100_000_000}", "cgroup2": f"throttled_usec {periods * 100_000}"}
    for kind, group in stated_groups(folder):
        (group / "next").write_text(f"nr_periods {periods}\nnr_throttled {periods}\n{times[kind]}\n")
        (group / "next").replace(group / "cpu.stat")
    return with_cgroup_files(folder)


class EnforcedLimit:
    """A real cgroup below this process's own, whose processes the kernel kills at the limit. With cgroup v2, the own group must be
    allowed to pass the memory controller on, as the root is."""

    def __init__(self, limit: int) -> None:
        groups = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
        parent = CGROUPS / "memory" / groups["memory"][1:] if "memory" in groups else CGROUPS / groups[""][1:]
        self.path = parent / f"highwater-test-{os.getpid()}-{next(GROUP_NUMBERS)}"
        self.path.mkdir()
        values = {"memory.limit_in_bytes": limit, "memory.swappiness": 0} if "memory" in groups else {"memory.max": limit, "memory.swap.max": 0}
        try:
            for name, value in values.items():
                (self.path / name).write_text(f"{value}\n")
        except OSError:
            self.close()
            raise

    def around(self, command: list[str]) -> list[str]:
        return ["sh", "-ec", 'echo $$ > "$0"; exec "$@"', str(self.path / "cgroup.procs"), *command]

    def kills(self) -> int:
        events = next(path for name in ("memory.oom_control", "memory.events") if (path := self.path / name).exists())
        return int(dict(map(str.split, events.read_text().splitlines()))["oom_kill"])

    def close(self) -> None:
        """After its processes have ended."""
        self.path.rmdir()


def can_enforce_limit() -> bool:
    try:
        EnforcedLimit(1 << 30).close()
    except (OSError, KeyError):
        return False
    return True
