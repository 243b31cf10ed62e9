"""The section of table.py on cloud disks: ordinary producers on three brokers, each with a limited disk (limited_disk.py) of its own."""

from collections.abc import Iterator
from dataclasses import replace

from bench.broker.clients import CLIENT_NAMES
from bench.broker.table_clusters import CLUSTERS, client_names, measure_floods
from bench.broker.table_run import APACHE, APACHE_FLUSHING, Run, System, head, row
from bench.broker.windows import Window, cell, counted, disturbed_sentence
from tests.harness.faults.limited_disk import is_available

TITLE = "Cloud disks"
SHARES = (CLUSTERS,)
PARTITIONS, SMOKE_PARTITIONS = (1, 100, 1000), (10,)
SATURATED = 0.9


def without_cache(system: System) -> System:
    return replace(system, name=f"{system.name}-no-cache", title=f"{system.title}, no cache", has_cache=False, is_variant=True)


def rate_cell(floods: list[Window]) -> str:
    def is_bound_by_cpus(flood: Window) -> bool:
        return flood["busy"] > SATURATED and flood["mb_per_s"] < SATURATED * flood["disk_mb_per_s"]

    return "≥" * (bool(floods) and all(map(is_bound_by_cpus, counted(floods)))) + cell(floods, "mb_per_s")


def measure(run: Run) -> Iterator[str]:
    if not is_available():
        yield "NOT RUN: the limited disk needs root, FUSE and loop devices"
        return
    others = [replace(APACHE, is_variant=True), run.page_cache, APACHE_FLUSHING, without_cache(run.highwater), without_cache(APACHE_FLUSHING)]
    systems = run.available(run.highwater, *run.earlier, *others * bool(run.options.systems))
    found = {(name, count): measure_floods(run, systems, count, name) for count in (SMOKE_PARTITIONS if run.smoke else PARTITIONS) for name in client_names(run)}
    windows = [window for floods in found.values() for runs in floods.values() for window in runs]

    yield f"One producer sends keyed records of 1 KiB to three replicas for {run.window_seconds:g} s, with `acks=all` and otherwise its defaults."
    yield "Each broker has a disk of 3,000 operations and 125 MB/s (`tests/harness/faults/limited_disk.py`). A sync takes 1 ms."
    yield "With \"no cache\", each write takes 1 ms instead, and writes overlap, as on most network disks."
    yield f"Written at once, each took {min(one['disks_mb_per_s'] for one in windows):.0f} MB/s."
    yield "A rate is at most what the disk sustains with the write-back after the run. At rates with ≥, the CPUs were the limit."
    yield head("client", "partitions", *(f"{one.title}: {figure}" for one in systems for figure in ("MB/s", "disk bytes per byte")))
    for (name, count), floods in sorted(found.items()):
        yield row(CLIENT_NAMES[name], f"{count:,}", *(text for one in systems for text in (rate_cell(floods[one.name]), cell(floods[one.name], "bytes_per_byte"))))
    yield disturbed_sentence(windows)
