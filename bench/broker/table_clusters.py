"""The clusters of the section `disk`, and the turn that one system takes on them.

One Apache cluster serves all variants, because its warm-up takes minutes. Between its turns, its
CPU time counts as that of other processes. It is not stopped, since it would wake up to expired sessions."""

import math
import os
import shutil
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from functools import cached_property, partial

from bench.broker.apache_settings import apply_settings
from bench.broker.clients import CLIENT_NAMES, JAVA, VALUE_BYTES, Clients
from bench.broker.disk_floors import direct_rate
from bench.broker.loaded_cluster import BROKERS, LoadedCluster
from bench.broker.producers import check_growth, create_topic, high_watermarks
from bench.broker.table_run import APACHE, APACHE_FLUSHING, Run, System
from bench.broker.windows import Window, observe, wait_until_idle
from tests.harness.faults.limited_disk import Counts, LimitedDisk, unlimited, write_back
from tests.harness.waiting import PATIENCE

CLUSTERS = "clusters"
MEMORY_SHARE_MAX = 0.6  # for the content of the limited disks
WARM_SECONDS = 1.0


def client_names(run: Run) -> list[str]:
    return [name for name in CLIENT_NAMES if name in (run.options.clients or CLIENT_NAMES) and (run.jars or name != JAVA)]


class Clusters:
    """Each starts and is warmed up at its first turn. All use the same clients, and the same limited disks."""

    def __init__(self, run: Run, folder: str, stack: ExitStack) -> None:
        self.run, self.folder, self.stack = run, folder, stack
        self.clients = {name: stack.enter_context(closing(Clients(name, run.binaries, run.apache))) for name in client_names(run)}
        size = (2 + math.ceil(run.window_seconds / 3)) << 30
        is_in_memory = len(BROKERS) * size <= MEMORY_SHARE_MAX * os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
        self.disks = [stack.enter_context(LimitedDisk(os.path.join(folder, f"disk-{number}"), size, is_in_memory=is_in_memory)) for number in BROKERS]
        self.started: dict[str, LoadedCluster] = {}
        self.topics: dict[tuple[LoadedCluster, int], str] = {}  # by their partitions

    @cached_property
    def disks_mb_per_s(self) -> float:
        """What the slowest limited disk takes while all are written. The first use also prepares them."""
        for disk in self.disks:
            disk.populate()
        with ThreadPoolExecutor() as pool:
            return min(pool.map(direct_rate, [disk.path for disk in self.disks]))

    def start(self, system: System) -> LoadedCluster:
        name = f"cluster-{len(self.started)}"
        cluster = LoadedCluster("apache" if system.is_apache else "highwater", os.path.join(self.folder, name), system.binaries, self.run.apache,
                                extra={} if system.is_apache else dict(system.settings))
        for node, disk in zip(cluster.brokers(), self.disks, strict=True):
            own, node.data = node.data, os.path.join(disk.path, name)
            node.add_settings({"metadata.log.dir": own, "log.dirs": node.data})
        return self.stack.enter_context(cluster)

    def warm(self, system: System) -> None:
        many = 10 if self.run.smoke else 100

        def load(variant: System, partitions: int) -> list[Window]:
            return [self.flood(variant, partitions, client, self.run.seconds(WARM_SECONDS)) for client in self.clients]

        if system.is_apache:
            self.run.warm([partial(load, *case) for case in ((APACHE, many), (APACHE, 1), (APACHE_FLUSHING, many))])
        else:
            load(system, many)  # the journal grows to its size

    def prepare(self, system: System) -> LoadedCluster:
        key = "apache" if system.is_apache else system.name
        if key not in self.started:
            self.started[key] = self.start(system)
            self.warm(system)
        cluster = self.started[key]
        for node in cluster.brokers() if system.is_apache else []:
            apply_settings(node, system.settings)
        return cluster

    def turn(self, system: System, partitions: int, client: str) -> Window:
        of_disks = {"disks_mb_per_s": self.disks_mb_per_s}
        with ExitStack() as stack:
            for disk in [] if system.has_cache else self.disks:
                stack.enter_context(disk.writing_through())
            return self.flood(system, partitions, client, self.run.window_seconds) | of_disks

    def topic(self, cluster: LoadedCluster, partitions: int) -> str:
        """Many partitions take long to create, so a topic stays until another number is wanted, or half of a disk is full."""
        space = shutil.disk_usage(self.disks[0].path)
        for (owner, count), name in list(self.topics.items()):
            if count != partitions or space.used > space.free:
                owner.delete({0: name})
                del self.topics[owner, count]
        if (cluster, partitions) not in self.topics:
            self.topics[cluster, partitions] = create_topic(cluster, partitions)
        return self.topics[cluster, partitions]

    def flood(self, system: System, partitions: int, name: str, seconds: float) -> Window:
        cluster, client, disks = self.prepare(system), self.clients[name], self.disks
        idle = [node.process.process.pid for other in self.started.values() if other is not cluster for node in other.nodes.values() if node.process]
        with unlimited(disks):
            topic = self.topic(cluster, partitions)
            client.open_producers(topic, {"bootstrap.servers": ",".join(node.bootstrap for node in cluster.brokers())})
            client.flood(PATIENCE, records=4 * partitions + 1000)  # the first write to a log creates files
            write_back(disks)
        wait_until_idle(idle)
        self.run.touch_memory()
        offsets, before = high_watermarks(cluster, topic), [disk.counts() for disk in disks]
        found = observe(partial(client.flood, seconds), cluster.broker_pids(), idle)
        check_growth(cluster, topic, offsets, found["count"])
        write_back(disks)
        client.reset()
        return found | disk_figures([disk.counts() - earlier for disk, earlier in zip(disks, before, strict=True)], disks[0], found)


def disk_figures(counts: list[Counts], disk: LimitedDisk, flood: Window) -> Window:
    """Of the busiest disk. A window can leave writes in the page cache, so its rate is cut to what the disk could sustain."""
    most, mb = max(counts, key=disk.limits.seconds_for), flood["count"] * VALUE_BYTES / 1e6
    limit = mb / disk.limits.seconds_for(most)
    return {"bytes_per_byte": most.bytes_written / mb / 1e6, "disk_mb_per_s": limit, "mb_per_s": min(mb / flood["elapsed"], limit)}


def measure_floods(run: Run, systems: Sequence[System], partitions: int, client: str) -> dict[str, list[Window]]:
    @contextmanager
    def make(folder: str) -> Iterator[Clusters]:
        with ExitStack() as stack:
            yield Clusters(run, folder, stack)

    return run.repeat(systems, ("limited disks", partitions, client, run.window_seconds),
                      lambda system: run.shared(CLUSTERS, "all", make).turn(system, partitions, client))
