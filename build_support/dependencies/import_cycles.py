"""python3 -m build_support.dependencies.import_cycles: fails on a cycle of TypeScript imports, Python imports or C++ includes.

Type-only imports and imports inside functions count. What git ignores, and what comes from outside the tree, does not.
"""

import ast
import re
import sys
from collections.abc import Callable, Iterator
from graphlib import CycleError, TopologicalSorter
from os.path import dirname, join, normpath, splitext
from pathlib import Path

from build_support.gate.changes import git_entries

ROOT = Path(__file__).resolve().parents[2]
INCLUDE_FOLDERS = ("src", "include", "sim", "")
Imports = Iterator[list[str]]  # for each import, the paths that it may mean, in the order of the search


def typescript_imports(name: str, text: str) -> Imports:
    code = re.sub(r"(?ms)^\s*(?://[^\n]*|/\*.*?\*/)", "", text)
    for module in re.findall(r"""\b(?:from|import)\s*\(?\s*["'](\.[^"']*)["']""", code):
        path = join(dirname(name), module.removesuffix(".js"))
        yield [path + ending for ending in ("", ".ts", ".tsx", ".d.ts", "/index.ts", "/index.tsx")]


def statements(node: ast.AST) -> Iterator[ast.AST]:
    """Unlike ast.walk, it leaves out expressions, which are most of the nodes."""
    for field in ("body", "orelse", "finalbody", "handlers", "cases"):
        for child in getattr(node, field, ()):
            yield child
            yield from statements(child)


def module_paths(importer: str, module: str, level: int = 0) -> list[str]:
    if level:
        folders = [join(dirname(importer), *[".."] * (level - 1))]
    else:
        folders = [] if module.partition(".")[0] in sys.stdlib_module_names else [dirname(importer), ""]
    paths = [normpath(join(folder, *module.split("."))) + ending for folder in folders for ending in ("/__init__.py", ".py")]
    return [path for path in paths if path != importer]  # a module may have the name of the installed package that it uses


def python_imports(name: str, text: str) -> Imports:
    for node in statements(ast.parse(text, name)):
        if isinstance(node, ast.Import):
            yield from (module_paths(name, alias.name) for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            module = node.module or ""
            yield from (module_paths(name, f"{module}.{alias.name}", node.level) + module_paths(name, module, node.level) for alias in node.names)


def cpp_includes(name: str, text: str) -> Imports:
    for quote, header in re.findall(r'\n[ \t]*#[ \t]*include[ \t]*(["<])([^">\n]+)', "\n" + text):
        yield [join(folder, header) for folder in ((dirname(name), *INCLUDE_FOLDERS) if quote == '"' else INCLUDE_FOLDERS)]


READERS: dict[str, Callable[[str, str], Imports]] = {
    ".ts": typescript_imports, ".tsx": typescript_imports, ".py": python_imports, ".cc": cpp_includes, ".h": cpp_includes}


def import_graph(root: Path) -> dict[str, list[str]]:
    listed = git_entries(root, "ls-files", "--cached", "--others", "--exclude-standard")
    graph: dict[str, list[str]] = {name: [] for name in sorted(listed) if splitext(name)[1] in READERS and (root / name).is_file()}
    for name, imported in graph.items():
        for candidates in READERS[splitext(name)[1]](name, (root / name).read_text(errors="replace")):
            found = next((path for path in map(normpath, candidates) if path in graph), None)
            if found and found not in imported:
                imported.append(found)
    return graph


def cycles(graph: dict[str, list[str]]) -> Iterator[list[str]]:
    """In each cycle a file imports the next one. One of its imports is removed from the graph to find the next cycle."""
    while True:
        try:
            TopologicalSorter(graph).prepare()
            return
        except CycleError as error:
            cycle = error.args[1][::-1]
        graph[cycle[0]].remove(cycle[1])
        yield cycle


def main() -> int:
    graph = import_graph(ROOT)
    found = list(cycles(graph))
    for cycle in found:
        print("error: import cycle:", " -> ".join(cycle))
    print(f"import cycles: {len(found)} in {len(graph)} files")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
