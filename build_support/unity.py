#!/usr/bin/env python3
"""Joins sources into unity files, so that headers and templates which they share are compiled once.

`unity.py OUTPUT SIZE FOLDER...` reads lines `target;source;source...` (absolute paths) and answers in the same form, with unity files
in OUTPUT in place of the sources that could be joined, at most SIZE to a file. Includes are looked for in the FOLDERs.

What a source keeps to itself (names in a namespace without a name, aliases, macros) is seen by all that comes after it in the
same unity file. So a source only joins others when neither it nor a header that it brings along mentions such a name.
"""

import os
import pickle
import re
import sys
from dataclasses import dataclass

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "tidy"))
from source import blank

TYPE = re.compile(r"(?:struct|class|union|enum(?: class| struct)?)\s+(\w+)")
ALIAS = re.compile(r"using\s+(?:[\w:]+::)?(\w+)\s*[=;]")
MACRO = re.compile(r"#\s*define\s+(\w+)")
MENTION = re.compile(r"(?<![\w.])(?<!::)(?<!->)[A-Za-z_]\w*")


@dataclass
class Sourced:
    path: str
    headers: set[str]  # of ours, those that they include too
    private: dict[str, str]  # name: scope and text of an alias, of which an equal second one does no harm, else empty
    mentioned: set[str]


def private_names(code: str) -> dict[str, str]:
    """Names that only this file may use. Reads clang-format's layout: what a namespace declares begins in column 0."""
    names: dict[str, str] = {}
    unnamed = False
    for line in code.split("\n"):
        if line.startswith("namespace {"):
            unnamed = True
        elif re.fullmatch(r"\}\s+", line):  # `}  // namespace`, its comment blanked
            unnamed = False
        elif found := MACRO.match(line):
            names[found[1]] = ""
        elif found := ALIAS.match(line):
            names[found[1]] = f"{unnamed} {line.strip()}"
        elif (unnamed or line.startswith("static ")) and re.match(r"\w", line) and not line.startswith("template"):
            head = re.split(r"[({=;\[]", line, maxsplit=1)[0].rstrip()
            if found := TYPE.match(line) or re.search(r"(\w+)$", head):
                names[found[1]] = ""
    return names


@dataclass
class Scan:
    """What one file's own text says."""

    includes: list[str]
    private: dict[str, str]
    mentioned: set[str]


def scan(text: str) -> Scan:
    code = blank(text)
    mentioned = set(MENTION.findall(re.sub(r"(?m)^\s*#\s*include.*", "", code)))
    return Scan(re.findall(r'(?m)^\s*#\s*include\s+"([^"]+)"', text), private_names(code), mentioned)


class Reader:
    """Reads sources; `folders` are where their includes in quotes are looked for. `cached` has earlier scans by file text."""

    def __init__(self, folders: list[str], cached: dict[str, Scan] | None = None):
        self.folders = folders
        self.cached = cached or {}
        self.by_text: dict[str, Scan] = {}
        self.by_path: dict[str, Scan] = {}
        self.reached: dict[str, set[str]] = {}

    def source(self, path: str) -> Sourced:
        return Sourced(path, self.headers(path), self.scan(path).private, self.mentioned(path))

    def scan(self, path: str) -> Scan:
        if path not in self.by_path:
            with open(path, encoding="utf-8") as file:
                text = file.read()
            self.by_path[path] = self.by_text[text] = self.cached.get(text) or scan(text)
        return self.by_path[path]

    def mentioned(self, path: str) -> set[str]:
        return self.scan(path).mentioned

    def headers(self, path: str) -> set[str]:
        if path not in self.reached:
            self.reached[path] = set()  # ends a circle
            found: set[str] = set()
            for included in self.scan(path).includes:
                for folder in [os.path.dirname(path), *self.folders]:
                    header = os.path.normpath(os.path.join(folder, included))
                    if os.path.exists(header):
                        found |= {header} | self.headers(header)
                        break
            self.reached[path] = found
        return self.reached[path]

    def may_follow(self, later: Sourced, earlier: Sourced) -> bool:
        for name, declared in earlier.private.items():
            if name in later.mentioned and not (declared and later.private.get(name) == declared):
                return False
        return all(self.mentioned(header).isdisjoint(earlier.private) for header in later.headers - earlier.headers)


def join(reader: Reader, paths: list[str], size: int) -> list[list[str]]:
    """First fit, in the order given: a source that changes seldom moves others."""
    groups: list[list[Sourced]] = []
    for source in map(reader.source, paths):
        for group in groups:
            if len(group) < size and all(reader.may_follow(source, member) for member in group):
                group.append(source)
                break
        else:
            groups.append([source])
    return [[member.path for member in group] for group in groups]


def write(path: str, text: str) -> None:
    """Leaves an equal file alone, so that nothing is compiled again."""
    if os.path.exists(path):
        with open(path, encoding="utf-8") as file:
            if file.read() == text:
                return
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def load_scans(path: str) -> dict[str, Scan]:
    """The scans of the previous run, unless this script has changed since."""
    try:
        if os.path.getmtime(path) > os.path.getmtime(__file__):
            with open(path, "rb") as file:
                return pickle.load(file)
    except (OSError, EOFError, pickle.UnpicklingError):
        pass
    return {}


def main() -> None:
    output, size = sys.argv[1], int(sys.argv[2])
    cache = os.path.join(output, "scans.pickle")
    reader = Reader(sys.argv[3:], load_scans(cache))
    os.makedirs(output, exist_ok=True)
    for line in sys.stdin.read().split("\n"):
        if not line:
            continue
        target, *paths = line.split(";")
        answer = [target]
        for number, group in enumerate(join(reader, sorted(paths), size)):
            if len(group) == 1:
                answer.append(group[0])
                continue
            unity = os.path.join(output, f"{target}_{number}.cc")
            write(unity, "".join(f'#include "{os.path.relpath(path, output)}"\n' for path in group))
            answer.append(unity)
        print(";".join(answer))
    with open(cache, "wb") as file:
        pickle.dump(reader.by_text, file)


if __name__ == "__main__":
    main()
