"""Joins sources into unity files, so that headers and templates which they share are compiled once.

unity_files.py keeps the unity files of a build tree current.

What a source keeps to itself (names in an unnamed namespace, aliases, macros) is visible to all that follows it in the same unity
file. If a later source or its headers mention such a name, a macro renames it for the length of its own source. That is done only
where every occurrence in the source must mean a declaration of that source. Otherwise the later source goes to another unity file.
"""

import os
import re
from collections.abc import Iterable
from dataclasses import dataclass

from build_support.tidy.source import blank

TYPE = re.compile(r"(?:struct|class|union|enum(?: class| struct)?)\s+(\w+)")
ALIAS = re.compile(r"using\s+(?:enum |namespace )?(?:[\w:]+::)?(\w+)\s*[=;]")
DECLARES_NOTHING = re.compile(r"template\b|static_assert\b|[A-Z_]+\(")  # the last is a macro call, such as TEST_CASE
MACRO = re.compile(r"#\s*define\s+(\w+)")
MENTION = re.compile(r"(?<![\w.])(?<!::)(?<!->)[A-Za-z_]\w*")
CALL = re.compile(MENTION.pattern + r"(?=\s*[(<])")
QUALIFIED = re.compile(r"(?:\.|->|::)\s*~?([A-Za-z_]\w*)")
INCLUDE = re.compile(r'(?m)^\s*#\s*include\s+(["<][^">]+[">]).*')
DECLARED_TYPE = re.compile(r"(?m)^\s*(?:struct|class|union|enum(?: class| struct)?|using)\s+(\w+)\b(?!::)")
NAMESPACE = re.compile(r"(?m)^namespace ([\w:]+) \{")
NEVER_RENAMED = {"operator", "consume"}  # doctest's TEST_CASE calls the second
FUNCTION, TYPE_NAME, OTHER = "function", "type", "other"


def private_names(code: str) -> dict[str, str]:
    """Names that only this file may use, each with its kind, or the text and scope of its alias.

    Reads clang-format's layout: what a namespace declares begins in column 0.
    """
    names: dict[str, str] = {}
    unnamed = False
    for line in code.split("\n"):
        if line.startswith("namespace {"):
            unnamed = True
        elif re.fullmatch(r"\}\s+", line):  # `}  // namespace`, its comment blanked
            unnamed = False
        elif found := MACRO.match(line):
            names[found[1]] = OTHER
        elif found := ALIAS.match(line):
            names[found[1]] = f"{line.strip()} {unnamed}" if "=" in line else line.strip()
        elif (unnamed or line.startswith("static ")) and re.match(r"\w", line) and not DECLARES_NOTHING.match(line):
            head, *rest = re.split(r"([({=;\[])", line, maxsplit=1)
            if found := TYPE.match(line):
                names[found[1]] = TYPE_NAME
            elif found := re.search(r"(?<![\w:~])(\w+)$", head.rstrip()):  # not the definition of a member
                is_function = rest[:1] == ["("] and not line.rstrip().endswith(";")  # else it may be a variable
                names[found[1]] = names.get(found[1], FUNCTION) if is_function else OTHER
    return names


def is_import(kind: str) -> bool:
    """A using-declaration or using-directive, which declares no name of its own."""
    return kind.startswith("using") and "=" not in kind


@dataclass
class Scan:
    """What one file's own text says."""

    lines: int
    includes: list[str]  # with their quotes or angle brackets
    has_other_directives: bool
    private: dict[str, str]
    mentioned: set[str]  # without a qualifier
    called: set[str]  # of those, the ones that are called or declared as functions
    qualified: set[str]  # after `.`, `->` or `::`
    types: set[str]  # that it declares, in any scope
    namespaces: set[str]

    def may_declare(self, name: str, kind: str) -> bool:
        return name in {FUNCTION: self.called, OTHER: self.mentioned}.get(kind, self.types)


def scan(text: str) -> Scan:
    code = re.sub(r"(?m)^\s*#\s*include.*", "", blank(text))
    return Scan(text.count("\n"), INCLUDE.findall(text), re.search(r"(?m)^\s*#", code) is not None, private_names(code),
                set(MENTION.findall(code)), set(CALL.findall(code)), set(QUALIFIED.findall(code)), set(DECLARED_TYPE.findall(code)),
                set(NAMESPACE.findall(code)))


@dataclass
class Source:
    path: str
    scan: Scan
    includes: list[str]  # ours by their absolute path
    headers: set[str]  # of ours, direct or not
    fixed: dict[str, str]  # the private names that a macro cannot rename
    aliases: dict[str, set[str]]  # the kinds that its headers give to each of their aliases and macros


class Reader:
    """Reads sources; `folders` are where their includes in quotes are looked for."""

    def __init__(self, folders: list[str]):
        self.folders = folders
        self.found: dict[tuple[str, str], str | None] = {}
        self.by_path: dict[str, Scan] = {}
        self.reached: dict[str, set[str]] = {}

    def source(self, path: str) -> Source:
        own, headers = self.scan(path), self.headers(path)
        scans = [self.scan(header) for header in headers]

        def is_fixed(name: str, kind: str) -> bool:
            # Other directives may depend on the position of the includes, which move in front of the macros.
            if own.has_other_directives or name in own.qualified or name in NEVER_RENAMED or is_import(kind):
                return True
            return any(header.may_declare(name, kind) for header in scans)

        includes = [self.find(path, included) or included for included in own.includes]
        aliases: dict[str, set[str]] = {}
        for header in scans:
            for name, kind in header.private.items():
                for namespace in header.namespaces if header.namespaces and kind != OTHER else [""]:
                    aliases.setdefault(f"{namespace}::{name}", set()).add(kind)
        return Source(path, own, includes, headers, {name: kind for name, kind in own.private.items() if is_fixed(name, kind)}, aliases)

    def scan(self, path: str) -> Scan:
        if path not in self.by_path:
            with open(path, encoding="utf-8") as file:
                self.by_path[path] = scan(file.read())
        return self.by_path[path]

    def find(self, path: str, included: str) -> str | None:
        """The file of ours that an include in `path` means."""
        key = os.path.dirname(path), included
        if key not in self.found:
            candidates = (os.path.normpath(os.path.join(folder, included[1:-1])) for folder in [key[0], *self.folders])
            self.found[key] = next(filter(os.path.isfile, candidates), None)
        return self.found[key]

    def headers(self, path: str) -> set[str]:
        if path not in self.reached:
            self.reached[path] = set()  # ends a circle
            direct = {header for included in self.scan(path).includes if (header := self.find(path, included))}
            self.reached[path] = direct.union(*map(self.headers, direct))
        return self.reached[path]

    def may_follow(self, later: Source, earlier: Source) -> bool:
        # The test headers of two modules may give one name to different aliases.
        if any(kinds - others and others - kinds for name, kinds in earlier.aliases.items() if (others := later.aliases.get(name))):
            return False
        headers = [self.scan(header) for header in later.headers - earlier.headers] if earlier.fixed else []
        for name, kind in earlier.fixed.items():
            if is_import(kind):  # it names the same thing everywhere, unless the later file declares its own
                in_source = later.fixed.get(name, kind) != kind
                in_header = any(name in header.types for header in headers)
            else:
                is_renamed = name in later.scan.private and name not in later.fixed
                is_equal_alias = kind.startswith("using") and later.fixed.get(name) == kind
                in_source = name in later.scan.mentioned and not is_renamed and not is_equal_alias
                in_header = any(name in header.mentioned for header in headers)
            if in_source or in_header:
                return False
        return True


def position_in(reader: Reader, group: list[Source], source: Source) -> int | None:
    """The last place at which the source can join the group."""
    place = next((index for index, member in enumerate(group) if not reader.may_follow(source, member)), len(group))
    return place if all(reader.may_follow(member, source) for member in group[place:]) else None


def join(reader: Reader, paths: list[str], size: int) -> list[list[Source]]:
    """First fit, in the order given: a source that changes seldom moves others."""
    groups: list[list[Source]] = []
    for source in map(reader.source, paths):
        for group in groups:
            fits = sum(member.scan.lines for member in [*group, source]) <= size
            if fits and (place := position_in(reader, group, source)) is not None:
                group.insert(place, source)
                break
        else:
            groups.append([source])
    return groups


def unity_text(reader: Reader, group: list[Source], folder: str, precompiled: Iterable[str] = ()) -> str:
    """`precompiled` are the headers that precede the unity file."""

    def include(name: str) -> str:
        return f'#include "{os.path.relpath(name, folder)}"' if os.path.isabs(name) else f"#include {name}"

    lines: list[str] = []
    files = {member.path for member in group}.union(precompiled, *(member.headers for member in group))
    for number, source in enumerate(group):
        names = source.scan.private.keys() - source.fixed.keys()
        renamed = sorted({name for file in files - source.headers - {source.path} for name in names & reader.scan(file).mentioned})
        if renamed:
            lines += map(include, source.includes)
        lines += (f"#define {name} {name}{'In' if name[0].isupper() else '_in_'}{number}" for name in renamed)
        lines += [include(source.path), *(f"#undef {name}" for name in renamed)]
    return "".join(f"{line}\n" for line in lines)


def write(path: str, text: str) -> None:
    """Leaves an equal file alone, so that nothing is compiled again."""
    if os.path.exists(path):
        with open(path, encoding="utf-8") as file:
            if file.read() == text:
                return
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
