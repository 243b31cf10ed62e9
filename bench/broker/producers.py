"""Topics with a replica on every broker of a cluster, and their offsets."""

import glob
import os
import struct

from bench.broker.loaded_cluster import LoadedCluster
from tests.harness.clusters import placements_on
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, string

LIST_OFFSETS, LATEST = 2, -1


def list_offsets(cluster: LoadedCluster, topic: str, timestamp: int) -> list[int]:
    """Of the partitions that are served, and whose replicas are all in sync."""
    placements, found = placements_on(cluster.brokers()[0], topic), []
    for node in cluster.brokers():
        led = [struct.pack(">iq", index, timestamp) for index, one in enumerate(placements)
               if one.leader == node.number and len(one.in_sync) == len(one.replicas)]
        if not led:
            continue
        with Connection(node.port) as connection:
            answer = connection.call(LIST_OFFSETS, 1, struct.pack(">ii", -1, 1) + string(topic) + struct.pack(">i", len(led)) + b"".join(led))
        answer.take("i"), answer.string()
        found += [offset for _, error, _, offset in (answer.take("ihqq") for _ in range(answer.take("i"))) if error == 0]
    return found


def high_watermarks(cluster: LoadedCluster, topic: str) -> list[int]:
    return list_offsets(cluster, topic, LATEST)


def create_topic(cluster: LoadedCluster, partitions: int, has_one_leader: bool = False) -> str:
    """Otherwise leaders are spread evenly."""
    topic, brokers = f"producers-{next(cluster.numbers)}", [node.number for node in cluster.brokers()]
    firsts = [0 if has_one_leader else index % len(brokers) for index in range(partitions)]
    cluster.create_topic(topic, [brokers[first:] + brokers[:first] for first in firsts])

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
