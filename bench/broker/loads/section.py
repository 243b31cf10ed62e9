"""Runs the selected loads of a section on all systems in turns, and prints their tables."""

import os
import traceback
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from functools import partial

from bench.broker.brokers import compiler_threads
from bench.broker.chart import COMPARED
from bench.broker.clients import CLIENT_NAMES, JAVA, RAW, Figures
from bench.broker.durable_loop import durable_rate
from bench.broker.loads.catalog import CHART_HEADINGS, FIGURE_TITLES, READS, Load
from bench.broker.loads.closed_loop import produce
from bench.broker.loads.paced import bare_loop
from bench.broker.loads.testbed import Layout, Testbed
from bench.broker.loads.trial import Trial
from bench.broker.table_run import APACHE, APACHE_FEWER_THREADS, APACHE_FLUSHING, Run, System, head, progress, row
from bench.broker.windows import cell, counted, disturbed_sentence, wait_until_idle

WARM_SECONDS, WARM_SECONDS_MIN = 4, 1

Runs = dict[str, list[Figures]]  # by the name of the system


def rows(load: Load, client: str, systems: Sequence[System], found: Runs) -> Iterator[str]:
    name = f"`{load.name}`: {load.description} ({CLIENT_NAMES.get(client, RAW)})"
    for figure in load.figures:
        cells = [cell(found.get(system.name, []), figure) for system in systems]
        if any(cells):
            yield row(name, FIGURE_TITLES[figure], *cells)
            name = ""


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
        self.bare_loop = System("bare-loop", "floor", run.highwater.binaries, is_variant=True)
        selected = [load for load in loads if load.name in run.loads] if run.loads else [load for load in loads if load.table] or loads
        self.cases = [(load, client) for load in selected for client in self.clients(load)]
        self.found: dict[tuple[Load, str], Runs] = {}
        self.warmed: set[str] = set()

    def clients(self, load: Load) -> list[str]:
        possible = [name for name in load.clients if self.run.jars or not (name == JAVA or load.has_crowd)]
        return [name for name in possible if name in self.run.options.clients] if self.run.options.clients else possible[:1]

    def systems(self, load: Load) -> list[System]:
        """Each stands beside the one with the same guarantee."""
        run = self.run
        if run.options.systems:
            has_loop = load.durable_loop or load.has_bare_replicas
            return run.available(APACHE, APACHE_FEWER_THREADS, run.page_cache, APACHE_FLUSHING, run.highwater, *run.earlier, *[self.bare_loop] * bool(has_loop))
        return run.available(APACHE, *[run.page_cache, APACHE_FLUSHING] * (load.table != READS), run.highwater, *run.earlier,
                             *[self.bare_loop] * (load.durable_loop is not None))

    def warm_apache(self) -> None:
        """And the Java clients, on the loads that are still to come. The time should suffice for several passes."""
        coming = [case for case in self.cases if case not in self.found]
        cases = [(load, client) for load, client in coming if load.warms] or coming
        seconds = min(WARM_SECONDS, max(WARM_SECONDS_MIN, self.run.options.warm_seconds / len(cases) / 6))

        def once(system: System, load: Load, client: str) -> list[Figures]:
            return [Trial(self.testbed, system, client, seconds, is_warm_up=True).run(load.run)]

        with compilers_preferred(self.testbed.cluster(APACHE).broker_pids()):
            self.run.warm([*(partial(once, APACHE, *case) for case in cases), *(partial(once, APACHE_FLUSHING, *case) for case in cases[::4])])

    def warm(self, system: System) -> None:
        if (name := APACHE.name if system.is_apache else system.name) in self.warmed:
            return
        self.warmed.add(name)
        if system.is_apache:
            self.warm_apache()
        else:  # the journal grows to its size
            Trial(self.testbed, system, RAW, self.run.seconds(WARM_SECONDS_MIN)).run(partial(produce, records=15, in_flight=5, partitions=6, batches=6))

    def turn(self, load: Load, client: str, seconds: float, system: System) -> Figures:
        if system is not self.bare_loop:
            self.warm(system)
        wait_until_idle(self.testbed.pids_apart_from(None))
        self.run.touch_memory()
        if system is not self.bare_loop:
            found = Trial(self.testbed, system, client, seconds).run(load.run)
        elif load.durable_loop:
            found = {"mb_per_s": durable_rate(load.durable_loop, self.run.folder, seconds)}
        else:
            found = bare_loop(self.testbed, seconds)
        progress(", ".join(f"{name} {found[name]:,.2f}" for name in (*load.figures, "jit", "steal", "others") if name in found))
        return found | {"load": load.name, "client": client, "system": system.title, "planned_seconds": seconds}

    def measure(self, load: Load, client: str) -> None:
        run = self.run
        seconds = run.seconds(run.loads.get(load.name) or run.options.seconds or load.seconds)
        key = load.name, client, f"{seconds:g} s", run.options.records_per_second, *run.options.set
        self.found[load, client] = run.repeat(self.systems(load), key, partial(self.turn, load, client, seconds))

    def report(self) -> Iterator[str]:
        cases = [case for case in self.cases if any(self.found.get(case, {}).values())]
        for table in dict.fromkeys(load.table for load, _ in cases):
            members = [(load, client) for load, client in cases if load.table == table]
            systems = list({system.name: system for load, _ in members for system in self.systems(load)}.values())
            yield f"\n#### {table or 'Further loads'}"
            yield head("load (client)", "figure", *(system.title for system in systems))
            for load, client in members:
                found = self.found[load, client]
                yield from rows(load, client, systems, found)
                if load.label and COMPARED <= set(found):
                    rates = {name: [one[load.figures[0]] for one in counted(found[name])] for name in COMPARED}
                    self.run.charted.setdefault(CHART_HEADINGS[table] if self.testbed.layout.brokers == 1 else "Three replicas", {})[load.label] = rates
        if cases:
            yield disturbed_sentence([one for found in self.found.values() for runs in found.values() for one in runs])
        else:
            yield "\nNOT RUN: none of these loads has such a client or system"


def measure_loads(run: Run, layout: Layout, loads: Sequence[Load]) -> Iterator[str]:
    """A load that fails does not cost the others their warm cluster."""
    yield "Records have 1 KiB and `acks=all`, unless stated."
    failed = []
    with closing(Testbed(run, layout)) as testbed:
        section = Section(run, testbed, loads)
        for load, client in sorted(section.cases, key=lambda case: case[0].is_last):
            try:
                section.measure(load, client)
            except Exception as problem:
                traceback.print_exception(problem)
                failed.append(f"`{load.name}` with {client}")
    yield from section.report()
    if failed:
        raise RuntimeError(", ".join(failed))
