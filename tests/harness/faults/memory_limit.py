"""A memory limit that a program reads, but that nothing enforces. Needs root."""

from pathlib import Path

CGROUPS = Path("/sys/fs/cgroup")


def in_full_cgroup(folder: Path, limit: int) -> list[str]:
    """Runs a program in a mount namespace in which plain files say that its cgroup has reached this limit."""
    names = {"cgroup": ("memory.limit_in_bytes", "memory.usage_in_bytes"), "cgroup2": ("memory.max", "memory.current")}
    for _, point, kind, *_ in map(str.split, Path("/proc/self/mounts").read_text().splitlines()):
        if kind in names and Path(point).is_relative_to(CGROUPS):
            group = folder / Path(point).relative_to(CGROUPS)
            group.mkdir(parents=True, exist_ok=True)
            for name in names[kind]:
                (group / name).write_text(f"{limit}\n")
    return ["unshare", "--mount", "sh", "-ec", f'mount --bind "$0" {CGROUPS}; exec "$@"', str(folder)]
