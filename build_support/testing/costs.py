"""The measured time of each test, by which the queue orders and weights it. A wrong entry costs time, and changes no selection."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from build_support.testing.selection import Test

TABLE = Path(__file__).with_name("costs.txt")
HEADER = "# Test, seconds, CPU seconds. Written by `python3 -m build_support.testing.run --record-costs [NAME]`.\n"


class Cost(NamedTuple):
    seconds: float
    cpu_seconds: float


SHORT = Cost(1, 1)


def default_cost(test: Test) -> Cost:
    """An unknown black box or simulation counts as longer and heavier than most, so it neither ends last nor overloads the machine."""
    return SHORT if test.labels & {"unit", "guard"} else Cost(60, 30)


def read_costs(table: Path = TABLE) -> dict[str, Cost]:
    rows = (line.split() for line in table.read_text().splitlines() if line and not line.startswith("#"))
    return {name: Cost(float(seconds), float(cpu_seconds)) for name, seconds, cpu_seconds in rows}


def write_costs(tests: Sequence[Test], costs: Mapping[str, Cost], table: Path = TABLE) -> None:
    """Leaves out tests that no longer exist, and short ones for which the default is right."""
    rows = [f"{test.name} {max(cost.seconds, 1):.0f} {cost.cpu_seconds:.1f}\n" for test in tests
            if (cost := costs.get(test.name)) and (default_cost(test) != SHORT or cost.seconds >= 2 * SHORT.seconds)]
    table.write_text(HEADER + "".join(sorted(rows)))
