"""The section of table.py on one broker: its start, its memory, and produce requests to one partition."""

import os
import statistics
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from typing import Any

from bench.broker.brokers import WINDOW_SECONDS, Broker, Highwater
from bench.broker.run import PRODUCE_64K, PRODUCE_900
from bench.broker.table_run import SINGLE, JitMeter, Run, head, row

TITLE = "One broker"
SECONDS = 75
SHARES = (SINGLE,)
WARM_SECONDS, WINDOWS = 40, 3
LOADS = {"produce, 900 B requests, 64 in flight": PRODUCE_900, "produce, 64 KiB requests, 16 in flight": PRODUCE_64K}


def cell(work: dict[str, Any], windows: list[dict[str, float]]) -> str:
    def median(figure: Callable[[dict[str, float]], float]) -> float:
        return statistics.median(map(figure, windows))

    p99 = f"p99 {median(lambda one: one['p99_us'] / 1e3):.1f} ms"
    if work is PRODUCE_900:
        rate, cpu = median(lambda one: one["requests_per_s"]), median(lambda one: one["cpu_ns"] / 1e3 / one["requests"])
        return f"{round(rate, -2):,.0f}/s at {cpu:.1f} µs of CPU each, {p99}"
    return f"{median(lambda one: one['mb_per_s']):,.0f} MB/s at {median(lambda one: one['cpu_ns'] / one['bytes']):.2f} CPU s per GB, {p99}"


def measure(run: Run) -> Iterator[str]:
    seconds, windows = run.seconds(WINDOW_SECONDS), 1 if run.smoke else WINDOWS
    yield f"The broker has one CPU and a raw client the other. One partition, `acks=all`, medians of {windows} alternating windows of {seconds:g} s."
    with ExitStack() as stack:
        unsynced = Highwater(run.binaries, os.path.join(run.folder, "page-cache"), "page-cache", os.path.join(run.binaries, "rawgen"))
        stack.callback(unsynced.node.kill)
        after_start = [unsynced.memory("VmRSS")]
        ours, *peers = map(run.single, run.kinds)
        brokers: list[Broker] = [ours, unsynced, *peers]
        yield head("", "Highwater, synced (default)", "`log.durability=page-cache`", *["Apache Kafka, not synced (default)"] * len(peers))
        yield row("start until the port listens", *(f"{one.listens_after * 1e3:,.0f} ms" for one in brokers))
        after_start = [ours.mib_after_start, *after_start, *(one.mib_after_start for one in peers)]
        yield row("resident memory after the start", *(f"{mib:.0f} MiB" for mib in after_start))
        pids = [one.pid for one in peers]
        if peers:
            run.warm(pids, lambda: [peers[0].measure(work, seconds) for work in LOADS.values()], WARM_SECONDS)
        with JitMeter(pids) as jit:
            for name, work in LOADS.items():
                rounds = [[one.measure(work, seconds) for one in brokers] for _ in range(windows)]
                yield row(name, *(cell(work, list(of_one)) for of_one in zip(*rounds, strict=True)))
        yield row("highest resident memory", *(f"{one.memory('VmHWM'):,.0f} MiB" for one in brokers))
        if peers:
            yield f"\n{jit.sentence()}"
