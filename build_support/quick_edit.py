"""Builds the tests of one module in build/quick: its sources file by file at -O0, linked with the release tree's other libraries.

Options and precompiled headers are those of the release tree, which must be configured. No unoptimized object goes into that tree.
"""

import fcntl
import json
import os
import re
import shlex
import subprocess
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from build_support import unity, unity_files
from build_support.dependencies.check import module_of_folder, parse
from build_support.targets import Target, read_targets

ROOT = Path(__file__).resolve().parents[1]


@dataclass
class Plan:
    sources: dict[str, list[str]] = field(default_factory=dict)  # to compile, by the release target that has them
    archives: dict[str, str] = field(default_factory=dict)  # of the release tree, by target
    libraries: list[str] = field(default_factory=list)  # of the system


def module_of(source: str) -> str:
    """The name of its target. Empty for a generated source."""
    folder, prefix = os.path.dirname(source), f"{ROOT}/src/"
    return module_of_folder(folder.removeprefix(prefix)).replace("/", "_") if folder.startswith(prefix) else ""


def plan_for(module: str, roots: Collection[str], targets: Mapping[str, Target]) -> Plan:
    """Replaces each library that has sources of the module. Of the modules that share it, only the needed ones are compiled."""
    replaced = {name for name, target in targets.items() if target.archive and module in map(module_of, target.sources)}
    plan, reached, pending = Plan(), set(), [*roots, module]  # the first root is linked last
    while pending:
        if (name := pending.pop()) in reached:
            continue
        reached.add(name)
        if name not in targets:
            if not name.startswith("-Wl,"):
                plan.libraries.append(name if name.startswith(("-", "/")) else f"-l{name}")
        elif name not in replaced or name == module:
            pending += targets[name].links
            if (archive := targets[name].archive) and name not in replaced:
                plan.archives[name] = archive
    for name in sorted(replaced):
        plan.sources[name] = [source for source in targets[name].sources if module_of(source) in {"", *reached}]
    return plan


def compile_commands(release: Path) -> dict[str, str]:
    """Each target's command, without its input and output."""
    commands = (entry["command"].rpartition(" -o ") for entry in json.loads((release / "compile_commands.json").read_text()))
    return {re.findall(r"CMakeFiles/([^/]+)\.dir/", files)[0]: command for command, _, files in commands}


def units_of(module: str, plan: Plan, release: Path, folder: Path) -> dict[str, str]:
    """The files to compile, each with its target. A single source gets a unity file too, which renames what a precompiled header has."""
    by_target = {request.name: request for request in unity_files.read_requests(release / "unity")}
    units: dict[str, str] = {}
    requests: dict[str, unity_files.Request] = {}
    target_of: dict[str, str] = {}
    for target, sources in plan.sources.items():
        for source in sources:
            if not (owner := module_of(source)):
                units[source] = target
                continue
            name = f"{owner}.{Path(source).stem if owner == module else target}"
            requests.setdefault(name, by_target[target]._replace(name=name, sources=[])).sources.append(source)
            target_of[name] = target
    for name, files in unity_files.update(folder, list(requests.values())).items():
        units.update({str(folder / file): target_of[name] for file in files})
    return units


def precompiled_header(command: str) -> str:
    return re.findall(r" -include (\S+)", command)[0] + ".pch"


def ninja_text(program: str, units: Mapping[str, str], plan: Plan, release: Path, quick: Path) -> str:
    """`units` has each file's command."""
    launcher = (release / "compiler_launcher.txt").read_text()
    compiler = shlex.split(next(iter(units.values())))[0]
    lines = ["rule compile", f"  command = {launcher} $options -O0 -ffile-prefix-map={quick}/unity/../../../= -MD -MF $out.d -o $out -c $in",
             "  depfile = $out.d", "  deps = gcc", "  description = Compiling $in",
             "rule link", f"  command = {compiler} -fuse-ld=lld -pthread -o $out $in -Wl,--as-needed {shlex.join(plan.libraries)}",
             "  description = Linking $out"]
    objects = {f"objects/{Path(unit).stem}.o": unit for unit in units}
    for output, unit in objects.items():
        lines += [f"build {output}: compile {unit} | {precompiled_header(units[unit])}", f"  options = {units[unit]}"]
    lines.append(f"build {program}: link {' '.join(objects)} {' '.join(str(release / archive) for archive in plan.archives.values())}")
    return "".join(f"{line}\n" for line in lines)


def build_module(release: Path, module: str, test_links: Collection[str]) -> Path:
    quick, program = release.with_name("quick"), f"bin/{module}_test"
    targets = read_targets(release)
    plan = plan_for(module, ["program_defaults", "doctest_main", *test_links], targets)
    for name, target in targets.items():
        if not target.archive and (tests := [source for source in target.sources if module_of(source) == module]):
            plan.sources[name] = tests
    commands = compile_commands(release)
    headers = {Path(precompiled_header(commands[target])).parent.stem for target in plan.sources}
    generated = [os.path.relpath(source, release) for sources in plan.sources.values() for source in sources if not module_of(source)]
    script = ROOT / "build_support/build.sh"
    (quick / "unity").mkdir(parents=True, exist_ok=True)
    with open(quick / "lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        subprocess.run([script, release.name, *sorted(headers), *generated, *plan.archives], check=True)
        units = {unit: commands[target] for unit, target in units_of(module, plan, release, quick / "unity").items()}
        unity.write(str(quick / "build.ninja"), ninja_text(program, units, plan, release, quick))
        subprocess.run([script, quick.name, program], check=True)
    return quick / program


def build(release: Path, test_names: Collection[str]) -> Path | None:
    """The program with these tests, or None unless all belong to one module. A failed build raises CalledProcessError."""
    for path, lists in parse((release / "declarations.txt").read_text()).modules.items():
        module = path.replace("/", "_")
        if not all(name.startswith(module) for name in test_names):
            continue
        if set(test_names) <= {module, *(f"{module}_{file.stem}" for file in (ROOT / "src" / path).glob("*_fuzz.cc"))}:
            links = [name.replace("/", "_") for name in lists["TEST_DEPS"] + lists["TEST_LIBRARIES"]]
            return build_module(release, module, links)
    return None
