"""Runs the selected loads of a section on all systems in turns, and prints a table for each."""

import os
import statistics
import traceback
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from functools import partial

from bench.broker.brokers import compiler_threads
from bench.broker.clients import CLIENT_NAMES, JAVA, Figures
from bench.broker.disk_floors import measure_floors
from bench.broker.durable_loop import durable_rate
from bench.broker.loads.catalog import FIGURE_TITLES, Load
from bench.broker.loads.paced import bare_loop
from bench.broker.loads.testbed import Layout, Testbed
from bench.broker.loads.trial import Trial
from bench.broker.table_run import APACHE, APACHE_FEWER_THREADS, APACHE_FLUSHING, Run, System, head, progress, row
from bench.broker.windows import DISTURBANCES, LATE_SECONDS_MAX, disturbances, spread, wait_until_idle

WARM_SECONDS, WARM_SECONDS_MIN, FLOOR_SECONDS = 4, 1, 2
DURABLE_LOOP = "bare durable loop"


def remarks(runs: list[Figures]) -> str:
    causes = Counter(cause for one in runs for cause in disturbances(one))
    found = [f"{cause} in {count} (up to {max(one.get(DISTURBANCES[cause][0], 0) for one in runs):.0%})" for cause, count in causes.items()]
    if late := sum(one.get("late_seconds", 0) > LATE_SECONDS_MAX for one in runs):
        found.append(f"fell behind in {late}")
    return ", ".join([str(len(runs)), *found])


def table(figures: Sequence[str], found: dict[str, list[Figures]]) -> Iterator[str]:
    """`found` has the runs of each system, by title."""
    yield head("", *(FIGURE_TITLES[name] for name in figures), "runs")
    columns = {title: [[one[name] for one in runs if name in one] for name in figures] for title, runs in found.items()}
    for title, runs in found.items():
        yield row(title, *(spread(values) if values else "" for values in columns[title]), remarks(runs))
    for other in (APACHE.title, DURABLE_LOOP, "earlier Highwater"):
        if "Highwater" in found and other in found:
            ours, theirs = ([statistics.median(values or [0]) for values in columns[title]] for title in ("Highwater", other))
            yield row(f"Highwater / {other.partition(',')[0]}", *(f"{one / two:.2f}" if two else "" for one, two in zip(ours, theirs, strict=True)), "")


def floors_sentence(floors: list[Figures]) -> str:
    return ("\nBetween these runs, the disk appended {append_mb_per_s} MB/s durably (6 MiB in {six_mib_ms} ms) and read {read_mb_per_s} MB/s. "
            "A durable overwrite of 8 KiB took {overwrite_ms} ms.").format_map({name: spread([one[name] for one in floors]) for name in floors[0]})


@contextmanager
def compilers_preferred(pids: Sequence[int]) -> Iterator[None]:
    """On few CPUs, a broker's many threads leave its JIT compiler little time. Only root can change that."""

    def renice(change: int) -> None:
        for thread in (thread for pid in pids for thread in compiler_threads(pid)):
            with suppress(OSError):
                os.setpriority(os.PRIO_PROCESS, thread, os.nice(0) + change)

    renice(-5)
    try:
        yield
    finally:
        renice(0)


class Section:
    def __init__(self, run: Run, testbed: Testbed, loads: Sequence[Load]) -> None:
        self.run, self.testbed = run, testbed
        self.bare_loop = System("bare-loop", "bare loop", run.highwater.binaries, is_variant=True)
        self.remaining = [(load, client) for load in loads if not run.loads or load.name in run.loads for client in self.clients(load)]
        self.is_warm = False

    def clients(self, load: Load) -> list[str]:
        possible = [name for name in load.clients if name != JAVA or self.run.jars]
        return [name for name in possible if name in self.run.options.clients] if self.run.options.clients else possible[:1]

    def systems(self, load: Load) -> list[System]:
        run = self.run
        variants = [APACHE_FEWER_THREADS, APACHE_FLUSHING, run.page_cache, *[self.bare_loop] * (self.bare_loop.name in load.variants)]
        return run.available(run.highwater, *run.earlier, APACHE, *(one for one in variants if run.options.systems or one.name in load.variants))

    def warm(self) -> None:
        """Apache and the Java client, once, on all loads that are still to come. The time should suffice for several passes."""
        seconds = min(WARM_SECONDS, max(WARM_SECONDS_MIN, self.run.options.warm_seconds / len(self.remaining) / 6))

        def once(load: Load, client: str) -> list[Figures]:
            return [Trial(self.testbed, APACHE, client, seconds, is_warm_up=True).run(load.run)]

        self.is_warm = True
        with compilers_preferred(self.testbed.cluster(APACHE).broker_pids()):
            self.run.warm([partial(once, load, client) for load, client in self.remaining])
        wait_until_idle(self.testbed.pids_apart_from(None))

    def key(self, load: Load, client: str, seconds: float) -> tuple[object, ...]:
        return load.name, client, f"{seconds:g} s", self.run.options.records_per_second, *self.run.options.set

    def turn(self, load: Load, client: str, system: System, seconds: float) -> Figures:
        if not self.is_warm and any(one.is_apache for one in self.systems(load)):
            self.warm()
        found = bare_loop(self.testbed, seconds) if system is self.bare_loop else Trial(self.testbed, system, client, seconds).run(load.run)
        progress(", ".join(f"{name} {found[name]:,.2f}" for name in load.figures if name in found))
        return found | {"load": load.name, "client": client, "system": system.title, "planned_seconds": seconds,
                        "series": self.run.name_of([system], self.key(load, client, seconds))}

    def measure(self, load: Load, client: str) -> Iterator[str]:
        run, systems = self.run, self.systems(load)
        seconds = run.seconds(run.loads.get(load.name) or run.options.seconds or load.seconds)
        key = self.key(load, client, seconds)
        found, floors, loop_rates = defaultdict(list), {}, {}
        for number, system in run.turns(systems):
            found[system.title].append(run.stored([system], (*key, number), partial(self.turn, load, client, system, seconds)))
            if load.durable_loop and (not run.options.systems or self.bare_loop.name in run.options.systems):
                loop_rates[number] = run.stored([], ("durable loop", *key, number), partial(durable_rate, load.durable_loop, run.folder, seconds))
            if load.has_floors:
                floors[number] = run.stored([], ("floors", *key, number), partial(measure_floors, run.folder, min(seconds / 4, FLOOR_SECONDS)))
        if loop_rates:
            found[DURABLE_LOOP] = [{"mb_per_s": rate} for rate in loop_rates.values()]
        yield f"\n**`{load.name}`**, {CLIENT_NAMES.get(client, 'raw client')}, {seconds:g} s: {load.description}."
        yield from table(load.figures, found) if found else ["NOT RUN: none of the selected systems takes part"]
        if floors:
            yield floors_sentence(list(floors.values()))


def measure_loads(run: Run, layout: Layout, loads: Sequence[Load]) -> Iterator[str]:
    """A load that fails does not cost the others their warm cluster."""
    yield "Records have 1 KiB and `acks=all`, unless stated. These medians include disturbed runs, which the last column counts."
    failed = []
    with closing(Testbed(run, layout)) as testbed:
        section = Section(run, testbed, loads)
        if not section.remaining:
            yield "\nNOT RUN: none of these loads has such a client"
        while section.remaining:
            load, client = section.remaining[0]
            try:
                yield from section.measure(load, client)
            except Exception as problem:
                traceback.print_exception(problem)
                failed.append(f"`{load.name}` with {client}")
            del section.remaining[0]
    if failed:
        raise RuntimeError(", ".join(failed))
