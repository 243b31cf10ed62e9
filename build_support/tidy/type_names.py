#!/usr/bin/env python3
"""Fails if two files define the same type or inline function in the same namespace.

The linker silently keeps one copy of inline code. That of a member then corrupts objects of the other type.
"""

import re
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DEFINITION = re.compile(r"(?:struct|class|union) (?:\[\[\w+\]\] )?(\w+)(?: final)?(?: :[^;]*| \{.*)$")
INLINE_FUNCTION = re.compile(r"inline [^(=]*?(\w+\([^{]*)")


def defined_names(text: str) -> Iterator[str]:
    """Qualified names, without those of unnamed namespaces. Reads clang-format's layout: they begin in column 0."""
    namespaces: list[str] = []
    for line in text.split("\n"):
        if opened := re.fullmatch(r"namespace ?([\w:]*) \{", line):
            namespaces.append(opened[1])
        elif line.startswith("}  // namespace") and namespaces:
            namespaces.pop()
        elif (found := DEFINITION.match(line) or INLINE_FUNCTION.match(line)) and namespaces and all(namespaces):
            yield "::".join([*namespaces, found[1].strip()])


def main() -> int:
    files: dict[str, set[str]] = defaultdict(set)
    for top in ("src", "sim", "include"):
        for path in (ROOT / top).rglob("*"):
            if path.suffix in (".h", ".cc"):  # tests too, since those of a component are one program
                for name in defined_names(path.read_text(encoding="utf-8")):
                    files[name].add(str(path.relative_to(ROOT)))
    repeated = {name: paths for name, paths in files.items() if len(paths) > 1}
    for name, paths in sorted(repeated.items()):
        print(f"{name} is defined in {' and '.join(sorted(paths))}; rename one")
    return 1 if repeated else 0


if __name__ == "__main__":
    sys.exit(main())
