#!/usr/bin/env python3
"""changed_parsers.py BUILD: prints the tests with the label `parser` whose module has changed, one per line."""

import json
import re
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

from build_support.dependencies.check import module_of_folder
from build_support.gate.changes import changes

ROOT = Path(__file__).resolve().parents[2]


def tests_of(folder: Path, root: Path) -> set[str]:
    path = module_of_folder("/".join(folder.relative_to(root / "src").parts))
    module = path.replace("/", "_")
    return {module, *(f"{module}_{target.stem}" for target in (root / "src" / path).glob("*_fuzz.cc"))}


def affected_tests(files: Iterable[Path], root: Path) -> set[str]:
    """A module changes with a file in its folder or a public header that it includes. A fuzz test also changes with its inputs and driver."""
    tests: set[str] = set()
    public_headers = set()
    for file in files:
        if file.is_relative_to(root / "src"):
            tests |= tests_of(file.parent, root)
        elif file.is_relative_to(root / "tests/fuzz/found"):
            tests.add(file.parent.name)
        elif file.parent == root / "tests/fuzz" and file.suffix in (".cc", ".h"):
            tests.update(test for target in (root / "src").rglob("*_fuzz.cc") for test in tests_of(target.parent, root))
        elif file.is_relative_to(root / "schemas") or file.is_relative_to(root / "build_support/schema_compiler"):
            tests |= tests_of(root / "src/common/protocol/messages", root)  # generated from these
        elif file.is_relative_to(root / "include"):
            public_headers.add(str(file.relative_to(root / "include")))
    for source in (root / "src").rglob("*") if public_headers else ():
        if source.suffix in (".cc", ".h") and public_headers & set(re.findall(r'#include ["<](.+)[">]', source.read_text())):
            tests |= tests_of(source.parent, root)
    return tests


def main() -> None:
    listing = subprocess.check_output(["ctest", "--test-dir", sys.argv[1], "-L", "parser", "--show-only=json-v1"], text=True)
    parsers = {test["name"] for test in json.loads(listing[listing.index("{"):])["tests"]}
    if not parsers:
        sys.exit(f"{sys.argv[1]} has no test with the label parser")
    if changed := changes(ROOT):
        parsers &= affected_tests(changed.files, ROOT)
    for name in sorted(parsers):
        print(name)


if __name__ == "__main__":
    main()
