"""The clusters of the section `disk`, and the turn that one system takes on them.

One Apache cluster serves all variants, because its warm-up takes minutes. Between its turns it has no topic, and its
CPU time counts as that of other processes. It is not stopped, since it would wake up to expired sessions."""

import math
import os
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import cached_property, partial

from bench.broker.apache_settings import apply_settings
from bench.broker.brokers import JIT_SHARE_MAX
from bench.broker.clients import CLIENT_NAMES, JAVA, VALUE_BYTES
from bench.broker.disk_floors import direct_rate
from bench.broker.loaded_cluster import BROKERS, LoadedCluster
from bench.broker.producers import Client, check_growth, create_topic, high_watermarks, open_clients
from bench.broker.table_run import APACHE, APACHE_FLUSHING, Run, System
from bench.broker.windows import Window, observe, wait_until_idle
from tests.harness.faults.limited_disk import Counts, LimitedDisk, unlimited, write_back

CLUSTERS = "clusters"
MEMORY_SHARE_MAX = 0.6  # for the content of the limited disks
LEAD_IN_SECONDS, LEAD_INS_MAX = 1.0, 2
WARM_RECORDS_PER_SECOND, WARM_SECONDS = 3000, 2.0


@dataclass(frozen=True)
class Case:
    partitions: int
    rates: Mapping[str, float]  # by client, the records per second of its steady load


def client_names(run: Run) -> list[str]:
    return [name for name in CLIENT_NAMES if name in (run.options.clients or CLIENT_NAMES) and (run.jars or name != JAVA)]


class Clusters:
    """Each starts and is warmed up at its first turn. All use the same clients, and the same limited disks."""

    def __init__(self, run: Run, folder: str, stack: ExitStack) -> None:
        self.run, self.folder, self.stack = run, folder, stack
        self.clients = stack.enter_context(open_clients(run.binaries, run.apache, client_names(run)))
        size = (3 + math.ceil(run.window_seconds / 3)) << 30
        is_in_memory = len(BROKERS) * size <= MEMORY_SHARE_MAX * os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
        self.disks = [stack.enter_context(LimitedDisk(os.path.join(folder, f"disk-{number}"), size, is_in_memory=is_in_memory)) for number in BROKERS]
        self.started: dict[str, LoadedCluster] = {}

    @cached_property
    def disks_mb_per_s(self) -> float:
        """What the slowest limited disk takes while all are written. The first use also prepares them."""
        for disk in self.disks:
            disk.populate()
        with ThreadPoolExecutor() as pool:
            return min(pool.map(direct_rate, [disk.path for disk in self.disks]))

    def start(self, system: System) -> LoadedCluster:
        name = f"cluster-{len(self.started)}"
        cluster = LoadedCluster("apache" if system.is_apache else "highwater", os.path.join(self.folder, name), system.binaries, self.run.apache)
        for node, disk in zip(cluster.brokers(), self.disks, strict=True):
            own, node.data = node.data, os.path.join(disk.path, name)
            node.add_settings({"metadata.log.dir": own, "log.dirs": node.data})
        return self.stack.enter_context(cluster)

    def warm(self, system: System) -> None:
        many, rates = 10 if self.run.smoke else 100, dict.fromkeys(self.clients, WARM_RECORDS_PER_SECOND)

        def load(variant: System, case: Case) -> list[Window]:
            return list(self.windows(variant, case, self.run.seconds(WARM_SECONDS)).values())

        if system.is_apache:
            self.run.warm([partial(load, variant, Case(count, rates)) for variant, count in ((APACHE, many), (APACHE, 1), (APACHE_FLUSHING, many))])
        else:
            load(system, Case(many, {}))  # the journal grows to its size

    def prepare(self, system: System) -> LoadedCluster:
        key = "apache" if system.is_apache else system.name
        if key not in self.started:
            self.started[key] = self.start(system)
            self.warm(system)
        cluster = self.started[key]
        for node in cluster.brokers() if system.is_apache else []:
            apply_settings(node, system.settings)
        return cluster

    def turn(self, system: System, case: Case) -> dict[str, Window]:
        """By "CLIENT steady" and "CLIENT flood"."""
        of_disks = {"disks_mb_per_s": self.disks_mb_per_s}
        with ExitStack() as stack:
            for disk in [] if system.has_cache else self.disks:
                stack.enter_context(disk.writing_through())
            return {name: window | of_disks for name, window in self.windows(system, case, self.run.window_seconds).items()}

    def windows(self, system: System, case: Case, seconds: float) -> dict[str, Window]:
        cluster, disks = self.prepare(system), self.disks
        idle = [node.process.process.pid for other in self.started.values() if other is not cluster for node in other.nodes.values() if node.process]
        with unlimited(disks):
            topic = Topic(cluster, create_topic(cluster, case.partitions), disks, idle)
            for client in self.clients.values():
                client.open(cluster, topic.name)
                client.steady(20 * case.partitions + 1000, 0.2)  # the first write to a log creates files
                client.close_consumer()
        os.sync()
        wait_until_idle(idle)
        # The floods come last, since they leave Apache's writes in the page cache.
        found = {f"{name} steady": topic.steady(self.clients[name], rate, seconds) for name, rate in case.rates.items()}
        found |= {f"{name} flood": topic.flood(client, seconds) for name, client in self.clients.items()}
        with unlimited(disks):
            for client in self.clients.values():
                client.close()
            cluster.delete({0: topic.name})
        return found


@dataclass
class Topic:
    cluster: LoadedCluster
    name: str
    disks: list[LimitedDisk]
    idle_pids: list[int]

    def steady(self, client: Client, rate: float, seconds: float) -> Window:
        def window(length: float) -> Window:
            return observe(partial(client.steady, rate, length), self.cluster.broker_pids(), self.idle_pids)

        client.steady(1000, 0.01)  # opens its consumer
        for _ in range(LEAD_INS_MAX):
            found = window(min(seconds, LEAD_IN_SECONDS))
            if found["jit"] <= JIT_SHARE_MAX or found["late_seconds"] > LEAD_IN_SECONDS:
                break
        if found["late_seconds"] <= LEAD_IN_SECONDS:  # otherwise it carries less than half of the load, and a window would only take long
            found = window(seconds)
        client.close_consumer()
        write_back(self.disks)
        return found | {"cpu_us": found["cpu_seconds"] / found["records"] * 1e6}

    def flood(self, client: Client, seconds: float) -> Window:
        offsets, before = high_watermarks(self.cluster, self.name), [disk.counts() for disk in self.disks]
        found = observe(partial(client.flood, seconds), self.cluster.broker_pids(), self.idle_pids)
        check_growth(self.cluster, self.name, offsets, found["records"])
        write_back(self.disks)
        found |= disk_figures([disk.counts() - earlier for disk, earlier in zip(self.disks, before, strict=True)], self.disks[0], found)
        return found | {"cpu_us": found["cpu_seconds"] / found["records"] * 1e6}


def disk_figures(counts: list[Counts], disk: LimitedDisk, flood: Window) -> Window:
    """Of the busiest disk. A window can leave writes in the page cache, so its rate is cut to what the disk could sustain."""
    most, mb = max(counts, key=disk.limits.seconds_for), flood["records"] * VALUE_BYTES / 1e6
    limit = mb / disk.limits.seconds_for(most)
    return {"bytes_per_byte": most.bytes_written / mb / 1e6, "operations_per_mb": most.operations / mb, "syncs_per_mb": most.syncs / mb,
            "disk_mb_per_s": limit, "mb_per_s": min(flood["mb_per_s"], limit)}


def measure_turns(run: Run, systems: Sequence[System], cases: Sequence[Case]) -> dict[tuple[str, int, str], list[Window]]:
    """By the system's title, the partitions and the name of the window."""

    @contextmanager
    def make(folder: str) -> Iterator[Clusters]:
        with ExitStack() as stack:
            yield Clusters(run, folder, stack)

    def turn(system: System, case: Case) -> dict[str, Window]:
        return run.shared(CLUSTERS, "all", make).turn(system, case)

    found = defaultdict(list)
    for case in cases:
        for number, system in run.turns(systems):
            key = ("limited disks", case.partitions, *case.rates, *case.rates.values(), run.window_seconds, number)
            for name, window in run.stored([system], key, partial(turn, system, case)).items():
                found[system.title, case.partitions, name].append(window)
    return found
