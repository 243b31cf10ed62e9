"""Which tests a name stands for, and in which order to build what they need. The build lists the tests in BUILD/tests.txt."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

SERVICES = "highwater-services"


@dataclass(frozen=True)
class Test:
    name: str
    component: str
    labels: frozenset[str]
    needs: frozenset[str]  # targets of the build


@dataclass(frozen=True)
class Stage:
    """Tests that can run once these targets and those of the earlier stages are built."""

    targets: list[str]
    tests: list[Test]


def read_tests(build: Path) -> list[Test]:
    """Leaves out the link tests, which `make test-links` runs in another tree."""
    rows = [line.split(" ") for line in (build / "tests.txt").read_text().splitlines()]
    tests = [Test(name, component, frozenset(labels.split(",")), frozenset(filter(None, needs.split(",")))) for name, component, labels, needs in rows]
    return [test for test in tests if "link" not in test.labels]


def select(tests: Sequence[Test], wanted: str) -> list[Test]:
    """A component, else a module or a black box, else the unit tests below a folder. Empty for an unknown name."""
    name = wanted.removeprefix("./").strip("/").removeprefix("src/").removeprefix("tests/").replace("/", "_")
    if found := [test for test in tests if test.component == name]:
        return found
    # A module and a black box can have the same name, such as sql_pull. A path means the module.
    candidates = {name} if "/" in wanted else {name, f"blackbox_{name}"}
    if found := [test for test in tests if test.name in candidates]:
        return found
    return [test for test in tests if "unit" in test.labels and test.name.startswith(f"{name}_")]


def reduced_services(component: str) -> str:
    """The target of highwater-services with only what the component's black boxes run (highwater_blackboxes in tests.cmake)."""
    return f"services_for_{component}"


def stages(tests: Sequence[Test]) -> list[Stage]:
    """Black boxes mostly wait, so each starts as early as it can and the rest is compiled meanwhile."""
    components = {test.component for test in tests}

    def needs(test: Test) -> frozenset[str]:
        reduced = reduced_services(test.component)
        return test.needs - {SERVICES if len(components) == 1 and reduced in test.needs else reduced}

    missing = set().union(*map(needs, tests))
    waiting = list(tests)
    result = []
    for_long_tests = {target for test in tests if "unit" not in test.labels for target in test.needs}
    for targets in ({"highwater"}, {SERVICES, *map(reduced_services, components)}, for_long_tests, set(missing)):
        if not (targets := targets & missing):
            continue
        missing -= targets
        result.append(Stage(sorted(targets), [test for test in waiting if not needs(test) & missing]))
        waiting = [test for test in waiting if needs(test) & missing]
    return result or [Stage([], waiting)]
