"""The clusters and client programs that the loads of one section share. Each starts at its first use."""

import os
from contextlib import ExitStack, closing
from dataclasses import dataclass
from functools import cached_property

from bench.broker.apache_settings import apply_settings
from bench.broker.clients import JAVA, Clients, Settings
from bench.broker.loaded_cluster import BROKERS, LoadedCluster
from bench.broker.table_run import Run, System
from tests.harness.faults.relay import Relay
from tests.harness.node import SINGLE_NODE, Node
from tests.harness.security.certificates import Authority
from tests.harness.servers import free_port

# Retention, deletion, compaction and a new group must not wait for minutes.
PROMPT = {"log.retention.check.interval.ms": "1000", "log.segment.delete.delay.ms": "100"}
ONE_BROKER = SINGLE_NODE | {"min.insync.replicas": "1", "log.cleaner.backoff.ms": "100", "group.initial.rebalance.delay.ms": "500"}


@dataclass(frozen=True)
class Layout:
    brokers: int
    round_trip: float = 0  # between brokers, in seconds
    has_tls: bool = False  # on a further listener


def add_listener(node: Node, name: str, protocol: str, port: int, advertised_port: int) -> None:
    first = f"PLAINTEXT://{node.bootstrap}"
    node.add_settings({"listeners": f"{first},{name}://127.0.0.1:{port}", "advertised.listeners": f"{first},{name}://127.0.0.1:{advertised_port}",
                       "listener.security.protocol.map": f"CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,{name}:{protocol}"})


class Testbed:
    def __init__(self, run: Run, layout: Layout) -> None:
        self.run, self.layout, self.stack = run, layout, ExitStack()
        self.clusters: dict[str, LoadedCluster] = {}
        self.programs: dict[tuple[str, bool], Clients] = {}
        self.kept_topics: dict[tuple[LoadedCluster, int], str] = {}  # by their partitions
        self.tls_ports: dict[Node, int] = {}

    @cached_property
    def authority(self) -> Authority:
        return Authority(os.path.join(self.run.folder, "authority"))

    def start(self, system: System) -> LoadedCluster:
        settings = PROMPT | (ONE_BROKER if self.layout.brokers == 1 else {}) | ({} if system.is_apache else dict(system.settings))
        cluster = LoadedCluster("apache" if system.is_apache else "highwater", os.path.join(self.run.folder, system.name), system.binaries,
                                self.run.apache, BROKERS[:self.layout.brokers], settings | dict(one.split("=", 1) for one in self.run.options.set))
        cluster.rawgen = os.path.join(self.run.binaries, "rawgen")
        for node in cluster.brokers():
            port = free_port()
            if self.layout.round_trip:
                add_listener(node, "LINK", "PLAINTEXT", port, self.stack.enter_context(closing(Relay(port, self.layout.round_trip))).port)
                node.add_settings({"inter.broker.listener.name": "LINK"})
            elif self.layout.has_tls:
                add_listener(node, "SSL", "SSL", port, port)
                node.add_settings(self.authority.pem_settings(self.authority.issue("/CN=broker")))
                self.tls_ports[node] = port
        return self.stack.enter_context(cluster)

    def cluster(self, system: System) -> LoadedCluster:
        """Apache's variants share one, so that one warm-up serves them all."""
        key = "apache" if system.is_apache else system.name
        if key not in self.clusters:
            self.clusters[key] = self.start(system)
        for node in self.clusters[key].brokers() if system.is_apache else []:
            apply_settings(node, system.settings)
        return self.clusters[key]

    def pids_apart_from(self, cluster: LoadedCluster | None) -> list[int]:
        return [node.process.process.pid for other in self.clusters.values() if other is not cluster for node in other.nodes.values() if node.process]

    def tls_address(self, node: Node, client: str) -> Settings:
        # librdkafka writes a request as several TLS records, which Nagle's algorithm would delay by 40 ms.
        own = self.authority.pem_settings() if client == JAVA else {"ssl.ca.location": self.authority.certificate, "socket.nagle.disable": "true"}
        return {"bootstrap.servers": f"127.0.0.1:{self.tls_ports[node]}", "security.protocol": "SSL", **own}

    def clients(self, name: str, is_neighbour: bool = False) -> Clients:
        if (name, is_neighbour) not in self.programs:
            self.programs[name, is_neighbour] = Clients(name, self.run.binaries, self.run.apache)
        return self.programs[name, is_neighbour]

    def crowd_clients(self) -> Clients:
        if (JAVA, True) not in self.programs:
            self.clients(JAVA, is_neighbour=True).use_package_index()
        return self.programs[JAVA, True]

    def reset_clients(self) -> None:
        for clients in self.programs.values():
            clients.reset()

    def close_clients(self) -> None:
        while self.programs:
            self.programs.popitem()[1].close()

    def close(self) -> None:
        self.close_clients()
        self.stack.close()
