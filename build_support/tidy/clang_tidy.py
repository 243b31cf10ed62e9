#!/usr/bin/env python3
"""clang_tidy.py BUILD [--all]: runs clang-tidy on every translation unit of a tree whose generated sources exist, tests included.

The files in unlinted.txt are older than the check and exempt. A unit is skipped if its input is the same as when it passed: on
this machine, or in the commit that passed_commit.txt names. With --all, none is skipped.
"""

import json
import os
import re
import shlex
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from hashlib import sha256
from itertools import pairwise
from pathlib import Path

PROGRAM = "clang-tidy-22"  # unlike 19, it does not analyze system headers
PASSED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "highwater" / PROGRAM
HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
SETTINGS = [ROOT / ".clang-tidy", HERE / "unlinted.txt"]
RECORD = HERE / "passed_commit.txt"
GENERATOR_INPUT = ("schemas/", "build_support/schema_compiler/")  # of the headers in the build directory
EXEMPT = {ROOT / line for line in (HERE / "unlinted.txt").read_text().splitlines() if not line.startswith("#")}


def is_linted(path: Path) -> bool:
    return path not in EXEMPT and any(path.is_relative_to(ROOT / top) for top in ("src", "sim", "tests", "bench"))


def sources_of(unit: Path) -> list[Path]:
    if unit.parent.name != "unity":
        return [unit.resolve()]
    return [(unit.parent / name).resolve() for name in re.findall(r'#include "(.*\.cc)"', unit.read_text())]


def parser_flags(command: str) -> list[str]:
    """Leaves out code generation, warnings and the precompiled header, which belongs to the compiler's version."""
    words = shlex.split(command)
    return ["-w", *(word for before, word in pairwise(words) if re.match(r"-(I|D|isystem|std=|pthread)", word) or before == "-isystem")]


@cache
def scan(path: Path, folders: tuple[Path, ...]) -> tuple[str, list[Path]]:
    """Returns the hash of a file and those of its includes that are beside it or in the folders."""
    text = path.read_text()
    names = re.findall(r'(?m)^#\s*include ["<](.+)[">]', text)
    candidates = [folder / name for name in names for folder in (path.parent, *folders)]
    return sha256(text.encode()).hexdigest(), [found.resolve() for found in candidates if found.is_file()]


def inputs_of(unit: Path, flags: list[str]) -> dict[Path, str]:
    """The hashes of all files that decide the findings, except system headers."""
    folders = tuple(Path(flag[2:]) for flag in flags if flag.startswith(f"-I{ROOT}"))
    hashes: dict[Path, str] = {}
    pending = [unit, *SETTINGS]
    while pending:
        if (path := pending.pop()) not in hashes:
            hashes[path], includes = scan(path, folders)
            pending += includes
    return hashes


def git(*arguments: str) -> list[str]:
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=True).stdout.splitlines()


def unchanged_files() -> set[Path]:
    """The files that are as in the recorded commit. None if it is missing from this clone or used another linter."""
    program, commit = RECORD.read_text().splitlines()[-1].split()
    try:
        changed = git("diff", "--name-only", "--no-renames", commit)
        recorded = git("ls-tree", "-r", "--name-only", commit)
    except (OSError, subprocess.CalledProcessError):
        return set()
    if program != PROGRAM or any(name.startswith(GENERATOR_INPUT) for name in changed):
        return set()
    return {ROOT / name for name in set(recorded) - set(changed)}


def lint(build: Path, entry: dict[str, str], unchanged: set[Path] | None) -> list[str]:
    """Returns the findings of one entry of compile_commands.json. Without `unchanged`, it is never skipped."""
    flags = parser_flags(entry["command"])
    inputs = inputs_of(Path(entry["file"]), flags)
    stamp = PASSED / sha256(" ".join([*flags, *inputs.values()]).replace(str(ROOT), "").encode()).hexdigest()
    if unchanged is not None and (stamp.exists() or all(path in unchanged or path.is_relative_to(build) for path in inputs)):
        return []
    done = subprocess.run([PROGRAM, "--quiet", entry["file"], "--", *flags], cwd=build, capture_output=True, text=True)
    errors = re.findall(r"(?m)^(.+?)(:\d+:\d+: error: .*)$", done.stdout)
    if done.returncode != 0 and not errors:
        return [f"{entry['file']}: {done.stdout}{done.stderr}"]
    findings = [f"{path}{text}" for name, text in errors if (path := (build / name).resolve()) not in EXEMPT]
    if not findings:
        stamp.touch()
    return findings


def main() -> int:
    build, started = Path(sys.argv[1]).resolve(), time.monotonic()
    entries = {entry["file"]: entry for entry in json.loads((build / "compile_commands.json").read_text())}
    units = [entry for file, entry in entries.items() if any(map(is_linted, sources_of(Path(file))))]
    PASSED.mkdir(parents=True, exist_ok=True)
    unchanged = None if "--all" in sys.argv[2:] else unchanged_files()
    reported: set[str] = set()
    with ThreadPoolExecutor(int(os.environ.get("JOBS") or len(os.sched_getaffinity(0)))) as pool:
        for findings in pool.map(lambda entry: lint(build, entry, unchanged), units):
            for finding in sorted(set(findings) - reported):
                print(finding, flush=True)
            reported.update(findings)
    print(f"clang-tidy: {len(reported)} findings in {len(units)} units, {time.monotonic() - started:.0f} s")
    return 1 if reported else 0


if __name__ == "__main__":
    sys.exit(main())
