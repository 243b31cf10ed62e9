"""Turns what an application reported and wrote into one cell for each operation."""

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

FEED_PARTITIONS = 3  # key N is in partition N % 3


@dataclass
class History:
    done: dict[int, list[float]] = field(default_factory=dict)  # by key, each time that it was reported
    errors: list[tuple[float, str]] = field(default_factory=list)
    rebalances: list[float] = field(default_factory=list)


@dataclass
class Cell:
    errors: list[str] = field(default_factory=list)
    lost: int = 0
    repeated: int = 0
    rebalances: int = 0
    pause: float = 0.0  # seconds that the slowest record took


def cells_of(history: History, starts: Sequence[float], available: Mapping[int, float], written: Mapping[int, int] | None) -> list[Cell]:
    """`starts` has the time at which each operation began. `available` has the keys that must arrive, each with the time from which
    the application could handle it. `written` counts the keys in the application's topic; without one, its reports count."""
    cells = [Cell() for _ in starts]

    def cell_at(moment: float) -> Cell:
        return cells[max(0, bisect_right(starts, moment) - 1)]

    for moment, text in history.errors:
        cell_at(moment).errors.append(text)
    for moment in history.rebalances:
        cell_at(moment).rebalances += 1
    # A record that was never reported belongs to the operation in which the application went past it.
    passed = [starts[-1]] * FEED_PARTITIONS
    for key in sorted({*available, *(written or ())}, reverse=True):
        times = history.done.get(key, [])
        if times:
            passed[key % FEED_PARTITIONS] = times[0]
        cell = cell_at(passed[key % FEED_PARTITIONS])
        if times and key in available:
            cell.pause = max(cell.pause, times[0] - available[key])
        copies = len(times) if written is None else written.get(key, 0)
        cell.lost += copies == 0
        for copy in range(1, copies):
            (cell_at(times[copy]) if copy < len(times) else cell).repeated += 1
    return cells
