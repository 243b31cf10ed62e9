"""Measures each case at two sizes and beside its peer, and prints it as a row of a Markdown table."""

import statistics
from collections.abc import Callable
from dataclasses import dataclass

Work = Callable[[], float]  # does the work once, checks its result, and returns the CPU seconds

MAX_GROWTH = 12
TURN_SECONDS, TURN_CALLS = 0.05, 3  # short work is repeated in each turn, until it reaches one of them
HEADER = "| work | of | CPU ms | at 10 times | growth | peer | CPU ms | at 10 times | ours / peer |\n|---|---|---|---|---|---|---|---|---|"


@dataclass(frozen=True)
class Case:
    name: str
    input: str  # what grows, with its size
    work: Work
    peer: str = ""
    peer_work: Work | None = None
    is_slow: bool = False  # then it gets one turn
    max_seconds: float = float("inf")


@dataclass(frozen=True)
class Row:
    small: Case
    large: Case
    own: list[float]  # the seconds at both sizes
    peer: list[float]  # likewise, or empty

    @property
    def growth(self) -> float:
        return self.own[1] / self.own[0]

    def misses(self) -> list[str]:
        slow = [f"{case.name}: {seconds:.2f} s for {case.input}, and the limit is {case.max_seconds} s"
                for case, seconds in zip((self.small, self.large), self.own, strict=True) if seconds >= case.max_seconds]
        return slow + [f"{self.small.name}: grows {self.growth:.1f} times, and the limit is {MAX_GROWTH}"] * (self.growth > MAX_GROWTH)

    def __str__(self) -> str:
        peer = [self.small.peer, *map(milliseconds, self.peer), f"{self.own[1] / self.peer[1]:.2f}"] if self.peer else [""] * 4
        return f"| {' | '.join([self.small.name, self.small.input, *map(milliseconds, self.own), f'{self.growth:.1f}', *peer])} |"


def milliseconds(seconds: float) -> str:
    return f"{1000 * seconds:,.0f}" if seconds >= 0.01 else f"{1000 * seconds:.2g}"


def medians(works: list[Work], turns: int) -> list[float]:
    """The works alternate, so that a busy moment of the machine affects each of them."""
    samples: list[list[float]] = [[] for _ in works]
    for _ in range(turns):
        spent = 0.0
        for _ in range(TURN_CALLS):
            for work, taken in zip(works, samples, strict=True):
                taken.append(work())
                spent += taken[-1]
            if spent >= TURN_SECONDS:
                break
    return [statistics.median(taken) for taken in samples]


def measure(small: Case, large: Case, turns: int, with_peer: bool) -> Row:
    try:
        own = medians([small.work, large.work], 1 if small.is_slow else turns)
        peer = medians([small.peer_work, large.peer_work], 1) if with_peer and small.peer_work and large.peer_work else []
    except AssertionError as error:
        error.add_note(f"while measuring {small.name}")
        raise
    return Row(small, large, own, peer)
