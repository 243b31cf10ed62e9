"""The result of a run: its file, its table, and the comparison with Apache Kafka's."""

import json
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from itertools import groupby
from pathlib import Path

from tests.broker.maintenance.cells import Cell
from tests.broker.maintenance.operations import PARTS
from tests.broker.maintenance.pauses import SHORT_PAUSES

START = "start"  # the time before the first operation
LEGEND = """A cell has the longest pause in seconds, then any errors (E), lost records (L), repeated records (R) and rebalances (B).
!  the application never had this on Apache Kafka
~  it had this on Apache Kafka, but in another operation
An error code is listed with the APIs that gave it, and their counts.
!  Apache Kafka did not give it in this operation
~  it did, but not for this API"""
# Steps of a protocol, which any new connection, member or transaction may meet.
PROTOCOL_STEPS = ("ApiVersions UNSUPPORTED_VERSION", "JoinGroup MEMBER_ID_REQUIRED",
                  *(f"{api} CONCURRENT_TRANSACTIONS" for api in ("AddPartitionsToTxn", "AddOffsetsToTxn", "Produce", "TxnOffsetCommit")))


@dataclass
class Result:
    operations: list[str]
    cells: dict[str, list[Cell]] = field(default_factory=dict)  # by application, one for each operation
    records: int = 0  # of the feed
    failure: str = ""  # why the last operation did not finish
    faults: list[str] = field(default_factory=list)  # whatever Apache Kafka does
    codes: dict[str, dict[str, int]] = field(default_factory=dict)  # by operation, the responses with each "API CODE"

    def save(self, path: Path) -> None:
        path.write_text(json.dumps(asdict(self), indent=1), encoding="utf-8")

    @staticmethod
    def load(path: Path) -> "Result | None":
        if not path.exists():
            return None
        stored = json.loads(path.read_text(encoding="utf-8"))
        return Result(**stored | {"cells": {name: [Cell(**cell) for cell in cells] for name, cells in stored["cells"].items()}})

    def extend(self, other: "Result") -> None:
        """Adds the finished operations that only `other` has, if it ran all these applications, and all its error codes."""
        for operation, counts in other.codes.items():
            self.codes[operation] = dict(Counter(self.codes.get(operation)) + Counter(counts))
        finished = other.operations[:-1] if other.failure else other.operations
        for index, operation in enumerate(finished if self.cells.keys() <= other.cells.keys() else ()):
            if operation not in self.operations:
                at = min(index, len(self.operations) - 1)  # a failed operation stays last
                self.operations.insert(at, operation)
                for name, cells in self.cells.items():
                    cells.insert(at, other.cells[name][index])

    def row(self, application: str) -> list[tuple[str, Cell]]:
        return list(zip(self.operations, self.cells.get(application, [])))


def without_numbers(error: str) -> str:
    return re.sub(r"\d+", "N", error)


def symptoms(cell: Cell) -> set[str]:
    counted = {"lost records": cell.lost, "repeated records": cell.repeated}
    return {*map(without_numbers, cell.errors), *(name for name, count in counted.items() if count)}


def unlike_apache(cell: Cell, application: str, apache: list[Result], only: str | None = None) -> set[str]:
    """The symptoms that the application had in no operation there, or not in the operation `only`."""
    row = [each for result in apache for each in result.row(application)]
    return symptoms(cell).difference(*(symptoms(other) for operation, other in row if only in (None, operation)))


def unexcused(cell: Cell, application: str, operation: str, apache: list[Result]) -> set[str]:
    """Whether a request meets a moving leader is chance, so all of Apache's runs and operations count. A short pause moves no leader."""
    return unlike_apache(cell, application, apache, operation if operation in SHORT_PAUSES else None)


def findings(result: Result, apache: list[Result]) -> list[str]:
    """What fails the run, apart from error codes."""
    return [*filter(None, [result.failure]), *result.faults,
            *(f"{name} in {operation}: {symptom}" for name in result.cells for operation, cell in result.row(name)
              for symptom in sorted(unexcused(cell, name, operation, apache)))]


def code_marks(result: Result, apache: list[Result]) -> Iterator[tuple[str, str, str, int, str]]:
    """Operation, code, API, count and the mark of the LEGEND."""
    for operation, counts in result.codes.items():
        theirs = {each for other in apache for part in (operation, *PARTS.get(operation, ())) for each in other.codes.get(part, ())}
        for name in sorted(counts.keys() - PROTOCOL_STEPS, key=lambda each: each.split()[::-1]):
            api, code = name.split()
            mark = "" if name in theirs else "~" if any(each.split()[1] == code for each in theirs) else "!"
            yield operation, code, api, counts[name], mark


def code_findings(result: Result, apache: list[Result]) -> list[str]:
    return [f"{api} in {operation}: {code}" for operation, code, api, _, mark in code_marks(result, apache) if mark == "!"]


def code_table(result: Result, apache: list[Result]) -> str:
    return "\n".join(f"  {operation}: {code}: " + ", ".join(f"{api} {count} {mark}".rstrip() for _, _, api, count, mark in marks)
                     for (operation, code), marks in groupby(code_marks(result, apache), lambda each: each[:2]))


def cell_text(cell: Cell, application: str, operation: str, apache: list[Result]) -> str:
    counts = zip("ELRB", (len(cell.errors), cell.lost, cell.repeated, cell.rebalances))
    text = f"{cell.pause:.2f}" + "".join(f" {letter}{count}" for letter, count in counts if count)
    if unexcused(cell, application, operation, apache):
        return f"{text} !"
    return f"{text} ~" if unlike_apache(cell, application, apache, operation) else text


def table(result: Result, apache: list[Result]) -> str:
    """Followed by the texts of the errors."""
    rows = [["", *result.operations], *([name, *(cell_text(cell, name, operation, apache) for operation, cell in result.row(name))] for name in result.cells)]
    widths = [max(map(len, column)) for column in zip(*rows)]
    errors = Counter(f"{name} in {operation}: {error}" for name in result.cells for operation, cell in result.row(name) for error in cell.errors)
    return "\n".join([*("  ".join(map(str.ljust, row, widths)).rstrip() for row in rows), *(f"  {count} x {error}" for error, count in errors.items())])


def longest_restart_pause(result: Result) -> float:
    """Of the probe, whose own back-off is negligible; 0 without it."""
    return max((cell.pause for name in result.cells if name.startswith("probe") for operation, cell in result.row(name) if operation == "restart"), default=0)
