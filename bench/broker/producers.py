"""Ordinary loads on a cluster: the Java client and librdkafka, with acks=all and otherwise their defaults, send keyed records of 1 KiB
to a topic with a replica on every broker."""

import glob
import os
import struct
import tempfile
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager

from bench.broker.loaded_cluster import LoadedCluster
from tests.harness.apache.interop_node import Conversation
from tests.harness.clusters import placements_on
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, string

HERE = os.path.dirname(os.path.abspath(__file__))
CLIENT_NAMES = {"java": "Java", "librdkafka": "librdkafka"}
VALUE_BYTES, KEYS = 1024, 1 << 62
LIST_OFFSETS = 2


class Client:
    """A load program, JavaProducer.java or rdkafka_producer.cc. A load ends when all its records are acknowledged."""

    def __init__(self, program: Conversation) -> None:
        self.program = program

    def open(self, cluster: LoadedCluster, topic: str) -> None:
        self.program("open", ",".join(node.bootstrap for node in cluster.brokers()), topic, VALUE_BYTES, KEYS)

    def close(self) -> None:
        self.program("close")

    def steady(self, records_per_second: float, seconds: float) -> dict[str, float]:
        """A consumer checks that each record arrives. Latency runs from when a record was due until it is consumed."""
        began = time.monotonic()
        records, p99_ms, p50_ms = map(float, self.program("steady", int(records_per_second), seconds).split())
        return {"records": records, "p50_ms": p50_ms, "p99_ms": p99_ms, "late_seconds": time.monotonic() - began - seconds}

    def flood(self, seconds: float) -> dict[str, float]:
        """Closes the consumer, and sends flat out for so long."""
        records, took = map(float, self.program("flood", seconds).split())
        return {"records": records, "mb_per_s": records * VALUE_BYTES / took / 1e6}


@contextmanager
def open_clients(binaries: str, apache: Apache | None, names: Iterable[str]) -> Iterator[dict[str, Client]]:
    """By name: "java", which needs `apache`, and "librdkafka"."""
    programs = {"java": (apache, os.path.join(HERE, "JavaProducer.java")),
                "librdkafka": (None, os.path.join(binaries, "rdkafka_producer"))}
    with ExitStack() as stack:
        logs = stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-clients-"))
        yield {name: Client(stack.enter_context(closing(Conversation(programs[name][0], os.path.join(logs, name), programs[name][1]))))
               for name in names}


def high_watermarks(cluster: LoadedCluster, topic: str) -> list[int]:
    """Of the partitions that are served, and whose replicas are all in sync."""
    placements, found = placements_on(cluster.brokers()[0], topic), []
    for node in cluster.brokers():
        led = [struct.pack(">iq", index, -1) for index, one in enumerate(placements)
               if one.leader == node.number and len(one.in_sync) == len(one.replicas)]
        if not led:
            continue
        with Connection(node.port) as connection:
            answer = connection.call(LIST_OFFSETS, 1, struct.pack(">ii", -1, 1) + string(topic) + struct.pack(">i", len(led)) + b"".join(led))
        answer.take("i"), answer.string()
        found += [offset for _, error, _, offset in (answer.take("ihqq") for _ in range(answer.take("i"))) if error == 0]
    return found


def create_topic(cluster: LoadedCluster, partitions: int) -> str:
    """Leaders are spread evenly."""
    topic, brokers = f"producers-{next(cluster.numbers)}", [node.number for node in cluster.brokers()]
    cluster.create_topic(topic, [[brokers[(index + step) % len(brokers)] for step in range(len(brokers))] for index in range(partitions)])

    def is_everywhere() -> bool:
        return all(len(glob.glob(os.path.join(node.data, f"{topic}-*", "*.log"))) == partitions for node in cluster.brokers())

    until(PATIENCE, f"the leaders of {topic}", lambda: len(high_watermarks(cluster, topic)) == partitions)
    until(PATIENCE, f"all replicas of {topic}", is_everywhere)
    return topic


def check_growth(cluster: LoadedCluster, topic: str, before: list[int], records: float) -> None:
    """`before` is an earlier result of `high_watermarks`, and `records` were acknowledged since."""
    after = high_watermarks(cluster, topic)
    if len(after) != len(before):
        raise RuntimeError(f"replicas of {topic} are out of sync, so the figures are not those of all replicas")
    if (stored := sum(after) - sum(before)) != records:
        raise RuntimeError(f"{records:.0f} records were acknowledged, but {topic} grew by {stored}")
