"""check BUILD: compares every #include in src/ with the components and modules that the CMake files declare.

The build writes those declarations to BUILD/declarations.txt; build_support/cmake/modules.cmake explains them.
"""

import os
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache, partial
from graphlib import CycleError, TopologicalSorter
from pathlib import Path, PurePosixPath

ROOT = Path(__file__).resolve().parents[2]
INCLUDE = re.compile(r'\n[ \t]*+#\s*include\s*(["<])([^">]+)[">]')
FOLDERS = re.compile(r"highwater_module\((\S+)[^)]*\sFOLDERS ([a-z_ ]+)")
TEST_FILE = re.compile(r"test_.*|.*(_test|_fuzz|test_support)")

header_path = cache(PurePosixPath)

Lists = dict[str, list[str]]


@dataclass(frozen=True)
class Declarations:
    components: dict[str, Lists]
    modules: dict[str, Lists]


def parse(text: str) -> Declarations:
    """Reads lines `KIND NAME KEY=a,b ...`."""
    kinds: dict[str, dict[str, Lists]] = {"component": {}, "module": {}}
    for kind, name, *lists in map(str.split, text.splitlines()):
        kinds[kind][name] = {key: values.split(",") if values else [] for key, values in (one.split("=") for one in lists)}
    return Declarations(kinds["component"], kinds["module"])


@cache
def subfolder_modules() -> dict[str, str]:
    """The module of each folder that FOLDERS names. It is read from the sources, so that it needs no configured tree."""
    texts = (file.read_text() for file in ROOT.glob("src/*/CMakeLists.txt"))
    return {f"{module}/{name}": module for text in texts for module, names in FOLDERS.findall(text) for name in names.split()}


def module_of_folder(folder: str) -> str:
    return subfolder_modules().get(folder, folder)


def component_of(module: str) -> str:
    return module.partition("/")[0]


def declared_in(module: str) -> str:
    return f"src/{component_of(module)}/CMakeLists.txt"


def unusable(declared: Declarations, module: str, component: str) -> str | None:
    own = component_of(module)
    if component == own or component in declared.components[own]["USES"]:
        return None
    return f"the component {own} does not use {component} (USES in {declared_in(own)})"


def cycle(title: str, graph: Lists) -> Iterator[str]:
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        yield f"{title} depend on each other: {' -> '.join(reversed(error.args[1]))}"


def layer_errors(declared: Declarations) -> Iterator[str]:
    """Only `cli` uses the broker, and nothing uses `cli`, so no service is built from either."""
    for name, lists in declared.components.items():
        for used in lists["USES"]:
            if used == "cli" or used == "broker" and name != "cli":
                yield f"{declared_in(name)}: {name} may not use {used}; move what they share to toolkit or common"


def declaration_errors(declared: Declarations) -> Iterator[str]:
    yield from layer_errors(declared)
    yield from cycle("components", {name: lists["USES"] for name, lists in declared.components.items()})
    yield from cycle("modules", {name: lists["DEPS"] for name, lists in declared.modules.items()})
    for module, lists in declared.modules.items():
        for dependency in lists["DEPS"] + lists["TEST_DEPS"]:
            if dependency not in declared.modules:
                yield f"{declared_in(module)}: {module} depends on {dependency}, which is no module"
            elif why := unusable(declared, module, component_of(dependency)):
                yield f"{declared_in(module)}: {module} depends on {dependency}, but {why}"


def include_error(declared: Declarations, module: str, is_test: bool, header: PurePosixPath) -> str | None:
    """Why a file of the module may not include one of our headers."""
    if header.parts[0] == "highwater":
        name = header.parts[1].removesuffix(".h")
        owner = next((component for component, lists in declared.components.items() if name in lists["PUBLIC_HEADERS"]), None)
        return unusable(declared, module, owner) if owner else "no component has it in PUBLIC_HEADERS"
    target = module_of_folder(str(header.parent))
    if target == module or is_test and target == "tests/fuzz":
        return None
    if target not in declared.modules:
        return "that is no header of a module; write the path from src/ on"
    own, other = component_of(module), component_of(target)
    if why := unusable(declared, module, other):
        return why
    exports, friends = declared.components[other]["EXPORTS"], declared.components[other]["FRIENDS"]
    if exports and target not in exports and own not in (other, *friends):
        return f"{target} is internal to {other}; use its public headers or {', '.join(exports)}"
    lists = declared.modules[module]
    if target not in lists["DEPS"] and not (is_test and target in lists["TEST_DEPS"]):
        return f"{module} does not depend on {target} ({'TEST_DEPS' if is_test else 'DEPS'} in {declared_in(module)})"
    return None


def includes(declared: Declarations, file: Path) -> Iterator[tuple[int, PurePosixPath]]:
    """The headers of ours, with their line numbers. The compiler also finds those in angle brackets."""
    text = "\n" + file.read_text()
    for found in INCLUDE.finditer(text):
        folder, slash, _ = found[2].partition("/")
        if found[1] == '"' or slash and folder in ("highwater", "..", *declared.components):
            yield text.count("\n", 0, found.end()), header_path(found[2])


def source_errors(declared: Declarations, root: Path) -> Iterator[str]:
    error_of = cache(partial(include_error, declared))  # the check runs before every test, so it avoids repeated work
    for folder, _, files in sorted(os.walk(root / "src")):
        relative, parent = os.path.relpath(folder, root / "src"), Path(folder)
        module = module_of_folder(relative)
        for file in sorted(parent / name for name in files if name.endswith((".h", ".cc", ".inc"))):
            name = os.path.normpath(f"src/{relative}/{file.name}")
            if module not in declared.modules:
                yield f"{name}: {module} is no module; declare it with highwater_module in {declared_in(module)}"
                continue
            is_test = TEST_FILE.fullmatch(file.stem) is not None
            for number, header in includes(declared, file):
                if why := error_of(module, is_test, header):
                    yield f"{name}:{number}: may not include {header}: {why}"
    for file in sorted((root / "include").rglob("*.h")):
        for number, header in includes(declared, file):
            if header.parts[0] != "highwater":
                yield f"{file.relative_to(root)}:{number}: may not include {header}: only public headers are installed"


def errors(declared: Declarations, root: Path) -> list[str]:
    return [*declaration_errors(declared), *source_errors(declared, root)]


def main() -> int:
    declared = parse((Path(sys.argv[1]) / "declarations.txt").read_text())
    found = errors(declared, ROOT)
    print(*found, f"{len(declared.components)} components, {len(declared.modules)} modules, {len(found)} errors", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
