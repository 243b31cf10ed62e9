"""`make coverage`: runs `make test` in an instrumented tree, and reports the lines and branches of src/ that it executed.

The report is also written if tests fail, because the instrumented programs are slower. The exit status is that of the tests.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
TREE = ROOT / "build/coverage"
PROFILES = TREE / "profiles"  # compiler.cmake compiles this path into the programs
MERGED = TREE / "tests.profdata"
NOT_PRODUCT = r"_(test|fuzz)\.cc$|/test_\w+\.(cc|h)$"
LISTED_FILES = 30


@dataclass(frozen=True)
class Counts:
    lines: int = 0
    run_lines: int = 0
    branches: int = 0
    taken_branches: int = 0

    def __add__(self, other: "Counts") -> "Counts":
        return Counts(self.lines + other.lines, self.run_lines + other.run_lines, self.branches + other.branches,
                      self.taken_branches + other.taken_branches)

    @property
    def unrun_lines(self) -> int:
        return self.lines - self.run_lines


def llvm(tool: str) -> str:
    """Debian's tools have the version in their names."""
    return shutil.which(f"{tool}-19") or tool


def counts_by_file(export: Mapping[str, Any], sources: Path) -> dict[str, Counts]:
    """From the output of `llvm-cov export`. The names are relative to `sources`."""
    result = {}
    for file in export["data"][0]["files"]:
        if (path := Path(file["filename"])).is_relative_to(sources):
            lines, branches = file["summary"]["lines"], file["summary"]["branches"]
            result[str(path.relative_to(sources))] = Counts(lines["count"], lines["covered"], branches["count"], branches["covered"])
    return result


def percent(part: int, whole: int) -> str:
    return f"{100 * part / whole:.1f} %" if whole else "-"


def summary(files: Mapping[str, Counts]) -> str:
    components: dict[str, Counts] = defaultdict(Counts)
    for name, counts in files.items():
        components[name.partition("/")[0]] += counts
    rows = [f"{'component':10} {'lines':>8} {'run':>8} {'branches':>9} {'taken':>8}"]
    for name, counts in [*sorted(components.items()), ("all", sum(files.values(), Counts()))]:
        rows.append(f"{name:10} {counts.lines:8,} {percent(counts.run_lines, counts.lines):>8} "
                    f"{counts.branches:9,} {percent(counts.taken_branches, counts.branches):>8}")
    worst = sorted((item for item in files.items() if item[1].unrun_lines), key=lambda item: -item[1].unrun_lines)[:LISTED_FILES]
    rows += ["", "The files with the most lines that never ran:"]
    return "\n".join(rows + [f"{counts.unrun_lines:6} of {counts.lines:4}  {name}" for name, counts in worst])


def programs() -> list[str]:
    """The product comes first, since llvm-cov takes a function from the first program that has it."""
    found = {path.resolve() for folder in ("bin", "components/*") for path in TREE.glob(f"{folder}/*") if os.access(path, os.X_OK)}
    ordered = sorted(found, key=lambda path: (path.name not in ("highwater", "highwater-services"), path))
    return [f"--object={path}" for path in ordered if path.is_relative_to(TREE)]


def write_report() -> None:
    subprocess.run([llvm("llvm-profdata"), "merge", "--sparse", "--failure-mode=all", "-o", MERGED, *PROFILES.glob("*.profraw")], check=True)
    options = [*programs(), f"--instr-profile={MERGED}", f"--compilation-dir={ROOT}", f"--ignore-filename-regex={NOT_PRODUCT}",
               "--sources", str(ROOT / "src")]
    export = subprocess.run([llvm("llvm-cov"), "export", "--summary-only", *options], check=True, stdout=subprocess.PIPE).stdout
    shutil.rmtree(TREE / "html", ignore_errors=True)
    subprocess.run([llvm("llvm-cov"), "show", "--format=html", "--show-branches=count", "--show-directory-coverage", "--show-instantiations=false",
                    f"--output-dir={TREE / 'html'}", *options], check=True)
    if not (files := counts_by_file(json.loads(export), ROOT / "src")):
        sys.exit("llvm-cov has found no file of src/ in the programs.")
    text = summary(files)
    (TREE / "summary.txt").write_text(text + "\n")
    print(f"\n{text}\n\nTo browse the sources, open {TREE.relative_to(ROOT)}/html/index.html")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name", nargs="?", default="", help="a selection of tests, as for `make test`")
    parser.add_argument("--report-only", action="store_true", help="run no test, and report the counts that exist")
    options = parser.parse_args()
    status = 0
    if not options.report_only:
        shutil.rmtree(PROFILES, ignore_errors=True)
        PROFILES.mkdir(parents=True)
        PROFILES.chmod(0o777)  # some tests run the programs as another user
        status = subprocess.run([sys.executable, "-B", "-m", "build_support.testing.run", "--preset", TREE.name, options.name], check=False).returncode
    if not any(PROFILES.glob("*.profraw")):
        print("No instrumented program has run, so there is no report.", file=sys.stderr)
        return status or 1
    write_report()
    return status


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
