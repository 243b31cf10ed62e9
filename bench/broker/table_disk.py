"""The section of table.py on cloud disks: ordinary producers on three brokers, each with a limited disk (limited_disk.py) of its own."""

import statistics
from collections.abc import Iterator
from dataclasses import replace

from bench.broker.clients import CLIENT_NAMES, VALUE_BYTES
from bench.broker.table_clusters import CLUSTERS, Case, client_names, measure_turns
from bench.broker.table_run import APACHE, APACHE_FLUSHING, Run, System, head, row
from bench.broker.windows import Window, cell, disturbed_sentence, fixed_rate_cell, undisturbed
from tests.harness.faults.limited_disk import is_available

TITLE = "Cloud disks"
SHARES = (CLUSTERS,)
# By partitions and client.
STEADY_MB_PER_S = {1: {"java": 10, "librdkafka": 40}, 100: {"java": 25, "librdkafka": 25}, 1000: {"java": 10, "librdkafka": 10}}
SMOKE_MB_PER_S = {10: {"java": 1, "librdkafka": 1}}
SATURATED = 0.9


def without_cache(system: System) -> System:
    return replace(system, name=f"{system.name}-no-cache", title=f"{system.title}, no cache", has_cache=False, is_variant=True)


def rate_cell(floods: list[Window]) -> str:
    def is_bound_by_cpus(flood: Window) -> bool:
        return flood["busy"] > SATURATED and flood["mb_per_s"] < SATURATED * flood["disk_mb_per_s"]

    return "≥" * (bool(floods) and all(map(is_bound_by_cpus, undisturbed(floods)))) + cell(floods, "mb_per_s")


def measure(run: Run) -> Iterator[str]:
    if not is_available():
        yield "NOT RUN: the limited disk needs root, FUSE and loop devices"
        return
    systems = run.available(run.highwater, *run.earlier, replace(APACHE, is_variant=True), APACHE_FLUSHING, without_cache(run.highwater), without_cache(APACHE_FLUSHING))
    rates = SMOKE_MB_PER_S if run.smoke else STEADY_MB_PER_S
    cases = [Case(count, {name: int(rates[count][name] * 1e6 / VALUE_BYTES) for name in client_names(run)}) for count in rates]
    found = measure_turns(run, systems, cases)
    rows = [(name, case.partitions) for case in cases for name in case.rates]

    yield "One producer sends keyed records of 1 KiB to three replicas, with `acks=all` and otherwise its defaults."
    yield "Each broker has a disk of 3,000 operations and 125 MB/s (`tests/harness/faults/limited_disk.py`). A sync takes 1 ms."
    yield "With \"no cache\", each write takes 1 ms instead, and writes overlap, as on most network disks."
    yield f"Written at once, each took {min(one['disks_mb_per_s'] for windows in found.values() for one in windows):.0f} MB/s."
    yield f"{run.runs_sentence(systems)} The highest rate, in MB/s, is at most what the disk sustains with the"
    yield "write-back after the run. At rates with ≥, the CPUs were the limit."
    yield head("client, partitions", *(one.title for one in systems), "Highwater's bytes written per byte", "its operations per MB")
    for name, count in rows:
        ours = found[run.highwater.title, count, f"{name} flood"]
        yield row(f"{CLIENT_NAMES[name]}, {count:,}", *(rate_cell(found[one.title, count, f"{name} flood"]) for one in systems),
                  *(f"{statistics.median(one[figure] for one in ours):.{digits}f}" if ours else ""
                    for figure, digits in (("bytes_per_byte", 2), ("operations_per_mb", 0))))

    yield "\nAt fixed rates: p50 / p99 in ms."
    yield head("client, partitions", "MB/s", *(one.title for one in systems))
    for name, count in rows:
        yield row(f"{CLIENT_NAMES[name]}, {count:,}", rates[count][name],
                  *(fixed_rate_cell(found[one.title, count, f"{name} steady"], "p50_ms", "p99_ms") for one in systems))
    yield disturbed_sentence([window for windows in found.values() for window in windows])
