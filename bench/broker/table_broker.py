"""The section of table.py on the start and the memory of a new node, which is both broker and controller."""

import os
import tempfile
from collections.abc import Iterator
from functools import partial

from bench.broker.brokers import Apache, Broker, Highwater
from bench.broker.table_run import APACHE, Run, System, head, row
from bench.broker.windows import Window, cell, disturbed_sentence, observe

TITLE = "One broker"
SHARES = ()
FIGURES = {"listens_ms": "start until the port listens, ms", "first_mib": "resident memory after the start, MiB", "highest_mib": "highest resident memory, MiB"}


def start_and_write(run: Run, system: System) -> Window:
    folder, rawgen = tempfile.mkdtemp(dir=run.folder), os.path.join(run.binaries, "rawgen")
    broker: Broker = Apache(run.jars, folder, "page-cache", rawgen) if system.is_apache else Highwater(system.binaries, folder, "fsync", rawgen)
    try:
        found = {"listens_ms": broker.listens_after * 1e3, "first_mib": broker.memory("VmRSS")}
        broker.load("produce", "bench", run.window_seconds, bytes=65536, window=5, connections=8)
        return found | {"highest_mib": broker.memory("VmHWM")}
    finally:
        broker.node.kill()


def turn(run: Run, system: System) -> Window:
    os.sync()  # the syncs of the start must not wait for earlier writes
    return observe(partial(start_and_write, run, system), [])


def measure(run: Run) -> Iterator[str]:
    systems = run.available(APACHE, run.highwater, *run.earlier)
    found = run.repeat(systems, ("start and memory", run.window_seconds), partial(turn, run))
    yield f"A new node starts on one CPU. Then 8 connections with 5 requests of 64 KiB each write to one partition for {run.window_seconds:g} s."
    yield head("", *(one.title for one in systems))
    for figure, title in FIGURES.items():
        yield row(title, *(cell(found[one.name], figure) for one in systems))
    yield disturbed_sentence([window for windows in found.values() for window in windows])
