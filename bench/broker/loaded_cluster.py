"""Clusters of a controller and three brokers that stand side by side and are loaded by rawgen, one client for each leader.
Apache's nodes run with the JVM flags of its own start script."""

import itertools
import os
import signal
import subprocess
import sys
from collections.abc import Iterable

from bench.broker.brokers import JVM_FLAGS
from tests.harness.clusters import CONTROLLER, Cluster
from tests.harness.node import Node
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

BROKERS = (1, 2, 3)
# A deleted topic's bytes must be gone before the next window, not a minute later.
SETTINGS = {"min.insync.replicas": "2", "offsets.topic.replication.factor": "3", "log.segment.delete.delay.ms": "500",
            "log.initial.task.delay.ms": "0"}


def end_on_sigterm() -> None:
    """As after ^C: who gives up on a benchmark leaves no servers behind."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))


class LoadedCluster(Cluster):
    def __init__(self, name: str, folder: str, binaries: str, apache: Apache | None, brokers: tuple[int, ...] = BROKERS,
                 extra: dict[str, str] | None = None) -> None:
        self.name, self.rawgen = name, os.path.join(binaries, "rawgen")
        self.numbers = itertools.count(1)
        servers = apache and Apache(apache.jars, apache.classes, server_flags=JVM_FLAGS)
        super().__init__(os.path.join(folder, name), os.path.join(binaries, "highwater"), servers,
                         dict.fromkeys((CONTROLLER, *brokers), name), SETTINGS | (extra or {}))

    def __enter__(self) -> "LoadedCluster":
        super().__enter__()
        with Connection(self.brokers()[0].port) as connection:
            until(PATIENCE, f"{self.name}: all brokers being known", lambda: len(connection.metadata([])[0]) == len(self.brokers()))
        return self

    def broker_pids(self) -> list[int]:
        return [node.process.process.pid for node in self.brokers() if node.process is not None]

    def new_topics(self, leaders: Iterable[int], partitions: int = 1) -> dict[int, str]:
        """One for each leader, with a replica on every broker."""
        number = next(self.numbers)
        topics = {leader: f"bench-{number}-{leader}" for leader in leaders}
        for leader, topic in topics.items():
            self.create_topic(topic, [[leader, *(other for other in BROKERS if other != leader)]] * partitions)
        return topics

    def start_client(self, mode: str, leader: int, topic: str, **options: object) -> "subprocess.Popen[str]":
        words = [f"{key}={value}" for key, value in {"port": self.nodes[leader].port, "topic": topic, **options}.items()]
        return subprocess.Popen([self.rawgen, mode, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def delete(self, topics: dict[int, str]) -> None:
        with Connection(self.nodes[CONTROLLER].port) as connection:
            for topic in topics.values():
                error = connection.delete_topic(topic)
                if error:
                    raise RuntimeError(f"{self.name}: deleting {topic} answered {error}")
        until(PATIENCE, f"{self.name}: the files of {list(topics.values())} going",
              lambda: not any(holds_files(node, topic) for node in self.brokers() for topic in topics.values()))


def holds_files(node: Node, topic: str) -> bool:
    return any(name.startswith((topic + "-", topic + ".")) for name in os.listdir(node.data))
