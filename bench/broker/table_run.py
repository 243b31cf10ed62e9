"""What table.py gives each of its sections: the options, the systems and their order, stored results, shared servers and the warm-up of a JVM.

A section is a module with
  TITLE     its heading
  SHARES    the names of what it takes from `Run.shared`; each is closed after the last section that names it
  measure(run) -> Iterator[str]   lines of Markdown: the method, then the tables"""

import argparse
import hashlib
import json
import os
import sys
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass, field
from functools import cache, partial
from typing import Any, TypeVar

from bench.broker.apache_settings import FEWER_THREADS, FLUSHES
from bench.broker.brokers import JIT_SHARE_MAX
from bench.broker.chart import Rates
from bench.broker.windows import RUNS_MIN, Window, disturbances, touch_memory
from tests.harness import servers

SMOKE_SECONDS, WINDOW_SECONDS = 0.3, 2
SYSTEM_NAMES = ("highwater", "earlier", "apache", "bare-loop", "page-cache", "fewer-threads", "flushing", "highwater-no-cache", "flushing-no-cache")

Value = TypeVar("Value")


@dataclass(frozen=True)
class System:
    """A column of a table."""

    name: str  # for --systems
    title: str
    binaries: str = ""  # the folder of highwater; empty for Apache
    settings: Mapping[str, Any] = field(default_factory=dict)
    is_variant: bool = False  # --variant-rounds and --skip apply
    has_cache: bool = True  # its limited disks, if it has any

    @property
    def is_apache(self) -> bool:
        return not self.binaries


APACHE = System("apache", "Apache")
APACHE_FEWER_THREADS = System("fewer-threads", "Apache, fewer threads", settings=FEWER_THREADS, is_variant=True)
APACHE_FLUSHING = System("flushing", "Apache, flushing", settings=FLUSHES, is_variant=True)


@cache
def digest(binaries: str) -> str:
    with open(os.path.join(binaries, "highwater"), "rb") as program:
        return hashlib.file_digest(program, "sha256").hexdigest()[:12]


class Run:
    def __init__(self, options: argparse.Namespace, root: str) -> None:
        self.options, self.root = options, root
        self.binaries, self.jars, self.smoke = os.path.abspath(options.bin), options.jars, options.smoke
        self.rounds = 1 if self.smoke else options.rounds
        self.variant_rounds = min(self.rounds, options.variant_rounds or self.rounds)
        self.repeat_seconds = 0.0  # what is left for this section
        self.window_seconds = self.seconds(options.seconds or WINDOW_SECONDS)
        self.loads: dict[str, float | None] = dict(options.loads)  # the selected ones, with their own seconds
        self.apache = servers.Apache(self.jars, ".") if self.jars else None  # for Java clients
        self.highwater = System("highwater", "Highwater", os.path.abspath(options.broker_bin or options.bin))
        self.page_cache = System("page-cache", "Highwater, `page-cache`", self.highwater.binaries, {"log.durability": "page-cache"}, is_variant=True)
        self.earlier = [System("earlier", "earlier Highwater", os.path.abspath(options.earlier))] if options.earlier else []
        self.folder = root  # table.py gives each section an empty one
        self.charted: dict[str, dict[str, Rates]] = {}  # by heading and label
        self.stacks: dict[str, ExitStack] = {}
        self.open: dict[str, dict[str, Any]] = {}
        self.results: dict[str, Any] = {}
        if options.results and os.path.exists(options.results):
            with open(options.results, encoding="utf-8") as file:
                self.results = dict(map(json.loads, file))

    def seconds(self, full: float) -> float:
        """Short in a smoke run."""
        return min(full, SMOKE_SECONDS) if self.smoke else full

    def touch_memory(self) -> None:
        """Call it just before each run."""
        if not self.smoke:
            touch_memory()

    def available(self, *systems: System) -> list[System]:
        selected = (one for one in systems if one.name in (self.options.systems or SYSTEM_NAMES))
        return [one for one in selected if (self.jars or not one.is_apache) and not (one.is_variant and one.title in self.options.skip)]

    def repeat(self, systems: Sequence[System], key: Sequence[object], measure: Callable[[System], Window]) -> dict[str, list[Window]]:
        """The runs of each system, by its name. Each round reverses the order.

        Disturbed runs are repeated while enough undisturbed ones are possible in twice the rounds, and the section has time left."""
        found: dict[str, list[Window]] = {system.name: [] for system in systems}
        for number in range(2 * self.rounds):
            for system in reversed(systems) if number % 2 else systems:
                runs, wanted = found[system.name], self.variant_rounds if system.is_variant else self.rounds
                missing = wanted - sum(not disturbances(window) for window in runs)
                is_repeat = number >= wanted >= RUNS_MIN and 0 < missing <= 2 * wanted - number and self.repeat_seconds > 0
                if number < wanted or is_repeat:
                    runs.append(self.stored([system], (*key, number), partial(measure, system)))
                    self.repeat_seconds -= runs[-1]["seconds"] if is_repeat else 0
        return found

    def name_of(self, systems: Iterable[System], key: Iterable[object]) -> str:
        programs = (f"{one.title} {os.path.basename(self.jars) if one.is_apache else digest(one.binaries)}" for one in systems)
        return ", ".join(map(str, (*key, *programs, *["smoke"] * self.smoke)))

    def stored(self, systems: Iterable[System], key: Iterable[object], measure: Callable[[], Value]) -> Value:
        """Measures only what --results does not hold for the same programs. The value must survive JSON."""
        name = self.name_of(systems, key)
        if name not in self.results:
            began = time.monotonic()
            self.results[name] = measure()
            progress(f"{name}: {time.monotonic() - began:.1f} s")
            if self.options.results:
                with open(self.options.results, "a", encoding="utf-8") as file:
                    print(json.dumps([name, self.results[name]]), file=file)
        found: Value = self.results[name]
        return found

    def shared(self, name: str, kind: str, make: Callable[[str], AbstractContextManager[Value]]) -> Value:
        """The first call enters `make(folder)`, and later ones get the same result, also in other sections."""
        of_name = self.open.setdefault(name, {})
        if kind not in of_name:
            folder = os.path.join(self.root, f"{name}-{time.monotonic_ns()}")
            os.makedirs(folder)
            of_name[kind] = self.stacks.setdefault(name, ExitStack()).enter_context(make(folder))
        found: Value = of_name[kind]
        return found

    def close_shared(self, keep: Iterable[str] = ()) -> None:
        with ExitStack() as closing:
            for name in set(self.stacks) - set(keep):
                del self.open[name]
                closing.push(self.stacks.pop(name))

    def warm(self, loads: Sequence[Callable[[], list[Window]]]) -> None:
        """Repeats the loads until a JVM's compilers are nearly idle during all of them, or --warm-seconds are over."""
        began, shares = time.monotonic(), list[float]()
        while not self.smoke and time.monotonic() - began < self.options.warm_seconds:
            shares.append(max(window["jit"] for window in loads[len(shares) % len(loads)]()))
            progress(f"warm-up, {time.monotonic() - began:.0f} s: the JIT compiler takes up to {shares[-1]:.1%}")
            if len(shares) >= len(loads) and max(shares[-len(loads):]) <= JIT_SHARE_MAX:
                return


def progress(text: str) -> None:
    """Standard output is for the Markdown only."""
    print(f"  [{text}]", file=sys.stderr, flush=True)


def row(*cells: object) -> str:
    return "| " + " | ".join(map(str, cells)) + " |"


def head(*cells: str) -> str:
    """With the empty line that Markdown needs before a table."""
    return f"\n{row(*cells)}\n|{'---|' * len(cells)}"
