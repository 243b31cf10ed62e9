"""python3 -m build_support.tidy.clang_tidy BUILD [--all]: runs clang-tidy on the changed C++ files (gate/changes.py).

The generated sources of BUILD must exist.
A file is checked as part of a translation unit that includes it, or alone if there is none. A unit is skipped if it has passed on
this machine with the same input. With --all, every unit runs. The files in unlinted.txt are older than the check and exempt.
"""

import json
import os
import re
import shlex
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import cache
from hashlib import sha256
from itertools import pairwise
from pathlib import Path

from build_support.gate.changes import Changes, changes, git

PROGRAM = "clang-tidy-22"  # unlike 19, it does not analyze system headers
PASSED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "highwater" / PROGRAM
ROOT = Path(__file__).resolve().parents[2]
CHECKS = ROOT / ".clang-tidy"
UNLINTED = ROOT / "build_support/tidy/unlinted.txt"
EXEMPT = {ROOT / line for line in UNLINTED.read_text().splitlines() if not line.startswith("#")}
FOLDERS = [ROOT / name for name in ("src", "sim", "tests", "bench", "include", "examples")]


@dataclass
class Unit:
    file: Path
    flags: list[str]
    inputs: dict[Path, str]  # the hash of each file that it reads, except system headers


def is_linted(path: Path) -> bool:
    return path.suffix in (".cc", ".h") and path not in EXEMPT and any(map(path.is_relative_to, FOLDERS))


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


def unit_of(file: Path, flags: list[str]) -> Unit:
    folders = tuple(Path(flag[2:]) for flag in flags if flag.startswith(f"-I{ROOT}"))
    hashes: dict[Path, str] = {}
    pending = [file, CHECKS, UNLINTED]
    while pending:
        if (path := pending.pop()) not in hashes:
            hashes[path], includes = scan(path, folders)
            pending += includes
    return Unit(file, flags, hashes)


def compiled_units(build: Path) -> list[Unit]:
    commands = {Path(entry["file"]): entry["command"] for entry in json.loads((build / "compile_commands.json").read_text())}
    return [unit_of(file.resolve(), parser_flags(command)) for file, command in commands.items() if file.exists()]


def covering(files: list[Path], units: list[Unit], chosen: list[Unit], build: Path) -> list[Unit]:
    """Extends `chosen` until each file is part of a unit. A header is best checked with its own module, which instantiates it."""
    covered = {path for unit in chosen for path in unit.inputs}
    for file in sorted(files, key=lambda path: (path.suffix != ".cc", path)):
        if file in covered:
            continue
        including = [unit for unit in units if file in unit.inputs]
        if including:
            unit = min(including, key=lambda unit: (file.with_suffix(".cc") not in unit.inputs, len(unit.inputs)))
        else:
            folders = (ROOT / "src", ROOT / "include", ROOT / "sim", ROOT, build / "generated")
            unit = unit_of(file, ["-w", "-xc++", "-std=c++23", *(f"-I{folder}" for folder in folders)])
        chosen.append(unit)
        covered.update(unit.inputs)
    return chosen


def lint(build: Path, unit: Unit, may_skip: bool) -> list[str]:
    stamp = PASSED / sha256(" ".join([*unit.flags, *unit.inputs.values()]).replace(str(ROOT), "").encode()).hexdigest()
    if may_skip and stamp.exists():
        return []
    done = subprocess.run([PROGRAM, "--quiet", f"--config-file={CHECKS}", unit.file, "--", *unit.flags],
                          cwd=build, capture_output=True, text=True)
    errors = [((build / name).resolve(), text) for name, text in re.findall(r"(?m)^(.+?)(:\d+:\d+: error: .*)$", done.stdout)]
    if done.returncode not in (0, 1) or done.returncode == 1 and not errors:
        return [f"{unit.file}: {done.stdout}{done.stderr}"]
    # After a compile error the checks are incomplete, so it counts in an exempt file too.
    findings = [f"{path}{text}" for path, text in errors if path not in EXEMPT or "[clang-diagnostic-error]" in text]
    if not findings:
        stamp.touch()
    return findings


def exempt_at_base(changed: Changes) -> set[Path]:
    """The present paths of the files that were exempt at the base. Git follows a file that was both edited and moved."""
    listed = set(git(ROOT, "show", f"{changed.base}:{UNLINTED.relative_to(ROOT)}"))
    paths = {ROOT / name for name in git(ROOT, "ls-tree", "-r", "--name-only", changed.base) if name in listed}
    options = ("--find-renames", "-l0", "--diff-filter=R", "--name-status")
    lines = [*git(ROOT, "log", "--reverse", "--topo-order", "--format=", *options, f"{changed.base}..HEAD", "--", "*.cc", "*.h"),
             *git(ROOT, "diff", *options, "HEAD", "--", "*.cc", "*.h")]
    renames = [(ROOT / old, ROOT / new) for _, old, new in (line.split("\t") for line in lines if line)]
    for old, new in [*renames, *changed.moves.items()]:
        if old in paths:
            paths = paths - {old} | {new}
    return paths


def main() -> int:
    build, started, is_forced = Path(sys.argv[1]).resolve(), time.monotonic(), "--all" in sys.argv[2:]
    changed = changes(ROOT)
    exempt_before = exempt_at_base(changed) if changed else EXEMPT
    reported = {f"{path}: error: only files older than the check may be in {UNLINTED.name}" for path in EXEMPT - exempt_before if path.exists()}
    for finding in sorted(reported):
        print(finding)
    compiled = compiled_units(build)
    if changed and CHECKS not in changed.files and not is_forced:
        never_linted = exempt_before | {new for old, new in changed.moves.items() if not is_linted(old)}
        files = [path for path in changed.files | never_linted if is_linted(path) and path.exists()]
        units = covering(files, compiled, [], build)
        scope = f"changed since {changed.base[:12]}"
    else:
        files = [path for folder in FOLDERS for path in folder.rglob("*") if is_linted(path)]
        units = covering(files, compiled, [unit for unit in compiled if any(path.suffix == ".cc" and is_linted(path) for path in unit.inputs)], build)
        scope = "of the whole tree"
    PASSED.mkdir(parents=True, exist_ok=True)
    with ThreadPoolExecutor(int(os.environ.get("JOBS") or len(os.sched_getaffinity(0)))) as pool:
        for findings in pool.map(lambda unit: lint(build, unit, not is_forced), units):
            for finding in sorted(set(findings) - reported):
                print(finding, flush=True)
            reported.update(findings)
    print(f"clang-tidy: {len(reported)} findings in {len(files)} files {scope}; {len(units)} units, {time.monotonic() - started:.0f} s")
    return 1 if reported else 0


if __name__ == "__main__":
    sys.exit(main())
