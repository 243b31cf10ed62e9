"""One or three nodes with both roles, each in its own cgroup with an enforced memory limit."""

import os
from contextlib import ExitStack, closing
from typing import Self

from tests.broker.hosts.memory_limit.options import Options
from tests.harness.clusters import Cluster
from tests.harness.faults.memory_limit import EnforcedLimit
from tests.harness.faults.no_io_uring import without_io_uring
from tests.harness.node import BOTH, SINGLE_NODE, Settings
from tests.harness.security.certificates import Authority
from tests.harness.servers import free_port


class LimitedCluster(Cluster):
    """A context manager. Its exit raises AssertionError if the kernel has killed a node, whatever else has failed because of that."""

    def __init__(self, options: Options, nodes: int, limit_mib: int, settings: Settings | None = None, *, has_io_uring: bool = True,
                 tls_key: tuple[str, ...] | None = None) -> None:
        settings = {**(SINGLE_NODE if nodes == 1 else {"min.insync.replicas": 2}), **(settings or {})}
        super().__init__(options.folder, options.binary, None, dict.fromkeys(range(1, nodes + 1), "highwater"), settings, roles=BOTH)
        self.limit_bytes, self.has_io_uring = options.limit(limit_mib), has_io_uring
        self.limits: dict[int, EnforcedLimit] = {}
        self.tls_ports: dict[int, int] = {}
        if tls_key:
            self.add_tls_listeners(tls_key)

    def add_tls_listeners(self, key_type: tuple[str, ...]) -> None:
        authority = Authority(os.path.join(self.folder, "authority"), key_type)
        self.tls_context = authority.context()
        stores = authority.pem_settings(authority.issue("/CN=node"))
        for number, node in self.nodes.items():
            self.tls_ports[number] = free_port()
            advertised = f"PLAINTEXT://{node.bootstrap},SSL://127.0.0.1:{self.tls_ports[number]}"
            node.add_settings({**stores, "advertised.listeners": advertised, "listeners": f"{advertised},CONTROLLER://{node.controller}",
                               "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL"})

    def __enter__(self) -> Self:
        self.cgroups = ExitStack()
        for number, node in self.nodes.items():
            self.limits[number] = self.cgroups.enter_context(closing(EnforcedLimit(self.limit_bytes)))
            node.command = self.limits[number].around(node.command if self.has_io_uring else without_io_uring(node.command))
        return super().__enter__()

    def __exit__(self, *_: object) -> None:
        with self.cgroups:
            self.close()
            for number, limit in self.limits.items():
                assert limit.kills() == 0, f"the kernel has killed node {number} for its memory"

    def replicas_led_by(self, leader: int) -> list[int]:
        return [leader, *(number for number in self.nodes if number != leader)]

    def spread(self, partitions: int) -> list[list[int]]:
        """An assignment to all nodes, which lead in turn."""
        return [self.replicas_led_by(index % len(self.nodes) + 1) for index in range(partitions)]
