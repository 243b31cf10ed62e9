#!/usr/bin/env python3
"""clang_tidy.py BUILD: runs clang-tidy on every translation unit of a built tree, tests included.

The files in unlinted.txt are older than the check and exempt. A unit that passed is skipped until its object is rebuilt.
"""

import json
import os
import re
import shlex
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
SETTINGS = [ROOT / ".clang-tidy", HERE / "unlinted.txt"]
EXEMPT = {ROOT / line for line in (HERE / "unlinted.txt").read_text().splitlines() if not line.startswith("#")}


def is_linted(path: Path) -> bool:
    return path not in EXEMPT and any(path.is_relative_to(ROOT / top) for top in ("src", "sim", "tests", "bench"))


def sources_of(unit: Path) -> list[Path]:
    if unit.parent.name != "unity":
        return [unit.resolve()]
    return [(unit.parent / name).resolve() for name in re.findall(r'#include "(.*)"', unit.read_text())]


def lint(build: Path, entry: dict[str, str]) -> list[str]:
    """Returns the findings of one entry of compile_commands.json."""
    words = shlex.split(entry["command"])
    target = build / words[words.index("-o") + 1]
    stamp = target.with_suffix(".tidy")
    if stamp.exists() and target.exists() and all(path.stat().st_mtime < stamp.stat().st_mtime for path in [target, *SETTINGS]):
        return []
    done = subprocess.run(["clang-tidy-19", "--quiet", "-p", str(build), entry["file"]], capture_output=True, text=True)
    errors = re.findall(r"(?m)^(.+?)(:\d+:\d+: error: .*)$", done.stdout)
    if done.returncode != 0 and not errors:
        return [f"{entry['file']}: {done.stdout}{done.stderr}"]
    findings = [f"{path}{text}" for name, text in errors if (path := (build / name).resolve()) not in EXEMPT]
    if not findings and target.exists():
        stamp.touch()
    return findings


def main() -> int:
    build, started = Path(sys.argv[1]).resolve(), time.monotonic()
    entries = {entry["file"]: entry for entry in json.loads((build / "compile_commands.json").read_text())}
    units = [entry for file, entry in entries.items() if any(map(is_linted, sources_of(Path(file))))]
    reported: set[str] = set()
    with ThreadPoolExecutor(int(os.environ.get("JOBS") or len(os.sched_getaffinity(0)))) as pool:
        for findings in pool.map(lambda entry: lint(build, entry), units):
            for finding in sorted(set(findings) - reported):
                print(finding, flush=True)
            reported.update(findings)
    print(f"clang-tidy: {len(reported)} findings in {len(units)} units, {time.monotonic() - started:.0f} s")
    return 1 if reported else 0


if __name__ == "__main__":
    sys.exit(main())
