"""The section of table.py on one broker: its start, its memory, and produce requests to one partition."""

import os
from collections import defaultdict
from collections.abc import Iterator
from functools import partial

from bench.broker.apache_settings import apply_settings
from bench.broker.table_run import APACHE, APACHE_FEWER_THREADS, APACHE_FLUSHING, Run, System, head, row
from bench.broker.table_single import SINGLE, WithTls, observe_single, single, warm_single
from bench.broker.windows import Window, cell, disturbed_sentence

TITLE = "One broker"
SHARES = (SINGLE,)
CONNECTIONS, IN_FLIGHT = 8, 5
SMALL, LARGE = 900, 65536
WARM_SECONDS = 2


def produce(run: Run, broker: WithTls, size: int, seconds: float) -> Window:
    broker.topics += 1
    topic = f"bench-{broker.topics}"

    def load(length: float) -> Window:
        result = broker.load("produce", topic, length, bytes=size, window=IN_FLIGHT, connections=CONNECTIONS)
        return {key: result[key] for key in ("requests", "bytes", "requests_per_s", "mb_per_s")}

    load(0.1)  # creates the topic
    os.sync()
    found = observe_single(run, broker, partial(load, seconds))
    broker.delete(topic)
    return found | {"thousands_per_s": found["requests_per_s"] / 1e3, "cpu_us": found["cpu_seconds"] / found["requests"] * 1e6,
                    "cpu_s_per_gb": found["cpu_seconds"] / found["bytes"] * 1e9, "listens_ms": broker.listens_after * 1e3,
                    "first_mib": broker.mib_after_start, "highest_mib": broker.memory("VmHWM")}


def turn(run: Run, system: System) -> list[Window]:
    broker = single(run, system)

    def load(settings: System, seconds: float) -> list[Window]:
        if system.is_apache:
            apply_settings(broker.node, settings.settings)
        return [produce(run, broker, size, seconds) for size in (SMALL, LARGE)]

    if broker.topics == 0 and system.is_apache:
        warm_single(run, broker, [partial(load, variant, WARM_SECONDS) for variant in (APACHE, APACHE_FLUSHING, APACHE)])
    elif broker.topics == 0:
        produce(run, broker, SMALL, run.seconds(WARM_SECONDS))  # the journal grows to its size
    found = load(system, run.window_seconds)
    if system.is_apache:
        apply_settings(broker.node, {})
    return found


def measure(run: Run) -> Iterator[str]:
    systems = run.available(run.highwater, *run.earlier, APACHE, APACHE_FEWER_THREADS, APACHE_FLUSHING, run.page_cache)
    small, large = defaultdict(list), defaultdict(list)
    for number, system in run.turns(systems):
        of_small, of_large = run.stored([system], ("one broker", run.window_seconds, number), partial(turn, run, system))
        small[system.title].append(of_small)
        large[system.title].append(of_large)

    def once(figure: str) -> list[str]:
        """Apache's variants share one process."""
        return ["" if one.is_apache and one.is_variant else f"{max(window[figure] for window in large[one.title]):,.0f}" for one in systems]

    yield f"The broker has one CPU, and a raw client the other. {CONNECTIONS} connections with {IN_FLIGHT} requests each write to one partition, with `acks=all`."
    yield run.runs_sentence(systems)
    yield head("", *(one.title for one in systems))
    yield row("start until the port listens, ms", *once("listens_ms"))
    yield row("resident memory after the start, MiB", *once("first_mib"))
    yield row("highest resident memory, MiB", *once("highest_mib"))
    yield row("900 B requests: thousands per second / CPU µs each", *(cell(small[one.title], "thousands_per_s", "cpu_us") for one in systems))
    yield row("64 KiB requests: MB/s / CPU s per GB", *(cell(large[one.title], "mb_per_s", "cpu_s_per_gb") for one in systems))
    yield disturbed_sentence([window for windows in (*small.values(), *large.values()) for window in windows])
