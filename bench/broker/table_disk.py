"""The section of table.py on cloud disks: ordinary producers on three brokers, each with a limited disk (limited_disk.py) of its own."""

import os
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from bench.broker.loaded_cluster import LoadedCluster
from bench.broker.producers import RECORDS_PER_SECOND, VALUE_BYTES, Load, committed_records, opened
from bench.broker.table_replicas import CLIENT_NAMES, shared_client
from bench.broker.table_run import Run, head, row
from tests.harness.faults.limited_disk import CLOUD_DISK, Counts, LimitedDisk, is_available

TITLE = "Cloud disks"
SECONDS = 150
SHARES = ("client",)
KEYS = 1 << 62
LEAD_IN_SECONDS, FLOOD_SECONDS, STEADY_SECONDS, PAGE_CACHE_SECONDS = 0.5, 3.0, 3.0, 2.0


@dataclass
class Site:
    cluster: LoadedCluster
    disks: list[LimitedDisk]

    @contextmanager
    def unlimited(self) -> Iterator[None]:
        with ExitStack() as stack:
            for disk in self.disks:
                stack.enter_context(disk.unlimited())
            yield

    def counts(self) -> list[Counts]:
        """After writing what the page cache still holds."""
        with self.unlimited():
            pass
        return [disk.counts() for disk in self.disks]


@dataclass
class Flood:
    records: float
    seconds: float
    counts: Counts  # of the disk that wrote most

    @property
    def records_per_second(self) -> float:
        """A short window can leave writes in the page cache, so this is at most the rate that the disk could sustain."""
        return self.records / max(self.seconds, self.counts.operations / CLOUD_DISK.operations_per_second,
                                  self.counts.bytes_written / CLOUD_DISK.bytes_per_second)

    @property
    def mb_per_s(self) -> float:
        return self.records_per_second * VALUE_BYTES / 1e6


@contextmanager
def open_site(folder: str, binaries: str, settings: Mapping[str, str]) -> Iterator[Site]:
    cluster = LoadedCluster("highwater", folder, binaries, None, extra=dict(settings))
    with ExitStack() as stack:
        disks = [stack.enter_context(LimitedDisk(node.data)) for node in cluster.brokers()]
        yield Site(stack.enter_context(cluster), disks)


@contextmanager
def opened_topic(site: Site, load: Load, lead_in_seconds: float) -> Iterator[str]:
    """The limits do not apply while the topic is created and deleted."""
    with ExitStack() as stack:
        with site.unlimited():
            topic = stack.enter_context(opened(site.cluster, load))
            load.client("steady", 2 * RECORDS_PER_SECOND, lead_in_seconds)
        yield topic
        with site.unlimited():
            stack.close()


def flood(site: Site, load: Load, topic: str, seconds: float) -> Flood:
    stored, before = committed_records(site.cluster, topic), site.counts()
    records, took = map(float, load.client("flood", seconds).split())
    counts = [now - earlier for now, earlier in zip(site.counts(), before, strict=True)]
    stored = committed_records(site.cluster, topic) - stored
    if stored != records:
        raise RuntimeError(f"{records:.0f} records were acknowledged, but {topic} grew by {stored}")
    return Flood(records, took, max(counts, key=lambda one: one.bytes_written))


def latencies(load: Load, records_per_second: float, seconds: float) -> tuple[float, float]:
    """The p50 and the p99 in ms."""
    _, p99_ms, p50_ms = map(float, load.client("steady", int(records_per_second), seconds).split())
    return p50_ms, p99_ms


def measure(run: Run) -> Iterator[str]:
    if not is_available():
        yield "NOT RUN: the limited disk needs root, FUSE and loop devices"
        return
    names = list(CLIENT_NAMES) if run.apache else ["librdkafka"]
    clients = {name: shared_client(run, name) for name in names}
    loads = [(name, Load(client, count, KEYS)) for count in ((10,) if run.smoke else (1, 100, 1000)) for name, client in clients.items()]
    lead_in = run.seconds(LEAD_IN_SECONDS)

    yield "Each of three brokers has a disk of 3,000 operations and 125 MB/s, with 1 ms for a sync (`tests/harness/faults/limited_disk.py`). One producer"
    yield "sends keyed records of 1 KiB to three replicas, with `acks=all` and otherwise its defaults. A rate is at most what the disk could"
    yield "sustain, with the write-back after the window. Latency runs until a consumer has the record, at half of the synced rate. A cell"
    yield "with two figures has the default and `log.durability=page-cache`; the brokers, the disks and the clients share the CPUs."
    yield head("client", "partitions", "MB/s", "bytes written per byte", "operations per MB", "p50, ms", "p99, ms")
    synced = []
    with open_site(os.path.join(run.folder, "fsync"), run.binaries, {}) as site:
        for _, load in loads:
            with opened_topic(site, load, lead_in) as topic:
                own = flood(site, load, topic, run.seconds(FLOOD_SECONDS))
            with opened_topic(site, load, lead_in):  # a flood closes the consumer
                synced.append((own, *latencies(load, own.records_per_second / 2, run.seconds(STEADY_SECONDS))))
    with open_site(os.path.join(run.folder, "page-cache"), run.binaries, {"log.durability": "page-cache"}) as site:
        for (name, load), (own, p50_ms, p99_ms) in zip(loads, synced, strict=True):
            with opened_topic(site, load, lead_in) as topic:
                peer_p50_ms, peer_p99_ms = latencies(load, own.records_per_second / 2, run.seconds(PAGE_CACHE_SECONDS))
                peer = flood(site, load, topic, run.seconds(PAGE_CACHE_SECONDS))
            sent = own.records * VALUE_BYTES
            yield row(CLIENT_NAMES[name], f"{load.partitions:,}", f"{own.mb_per_s:.0f} / {peer.mb_per_s:.0f}",
                      f"{own.counts.bytes_written / sent:.2f}", f"{own.counts.operations / sent * 1e6:.0f}",
                      f"{p50_ms:.0f} / {peer_p50_ms:.0f}", f"{p99_ms:.0f} / {peer_p99_ms:.0f}")
