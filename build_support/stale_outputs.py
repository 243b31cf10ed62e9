#!/usr/bin/env python3
"""stale_outputs.py BUILD: deletes the outputs of a Ninja tree that a system update has made stale.

Ninja compares modification times, but a Debian package installs its files with the date on which it was built, so an updated
header, library or compiler can look older than the objects built before it. The inode change time cannot be backdated.
"""

import functools
import glob
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path


@functools.cache
def changed_ns(path: str) -> int:
    """Covers both a symbolic link and its target. Ninja itself notices a file that is gone."""
    try:
        return max(os.stat(path).st_ctime_ns, os.lstat(path).st_ctime_ns)
    except OSError:
        return 0


def compilers(build: Path) -> list[str]:
    files = glob.glob("CMakeFiles/*/CMakeCXXCompiler.cmake", root_dir=build)
    return [path for file in files for path in re.findall(r'set\(CMAKE_CXX_COMPILER "(.*)"\)', (build / file).read_text())]


def inputs_by_output(build: Path) -> Iterator[tuple[str, list[str]]]:
    compiler = compilers(build)
    deps = subprocess.run(["ninja", "-t", "deps"], cwd=build, check=True, capture_output=True, text=True).stdout
    for entry in deps.split("\n\n"):
        head, *headers = entry.split("\n    ")
        if headers:
            yield head.partition(": #deps")[0], headers + compiler
    for output, inputs in re.findall(r"(?m)^build (\S+): CXX_\w+_LINKER\S* (.*)$", (build / "build.ninja").read_text()):
        yield output, inputs.split()


def is_unchanged(record: Path) -> bool:
    try:
        return all(changed_ns(path) == time for path, time in json.loads(record.read_text()).items())
    except (OSError, ValueError):
        return False


def remove_stale(build: Path) -> int:
    """Returns how many outputs were deleted. Listing their inputs takes a second, so it records the files that it has checked."""
    record = build / "system_inputs.json"
    if is_unchanged(record):
        return 0
    own = tuple(f"{folder}/" for folder in (build, Path(__file__).resolve().parents[1]))
    checked = {path: changed_ns(path) for path in (f"{build}/build.ninja", f"{build}/.ninja_deps")}
    removed = 0
    for name, inputs in inputs_by_output(build):
        output = build / name
        times = {path: changed_ns(path) for path in inputs if path.startswith("/") and not path.startswith(own)}
        checked.update(times)
        if output.exists() and output.stat().st_mtime_ns < max(times.values(), default=0):
            output.unlink()
            removed += 1
    record.write_text(json.dumps(checked))
    return removed


if __name__ == "__main__":
    if count := remove_stale(Path(sys.argv[1]).resolve()):
        print(f"system headers, libraries or the compiler have changed: rebuilding {count} files")
