"""Nodes on small file systems of their own (power_cut.py), and ways to fill them."""

import errno
import itertools
import os
from collections.abc import Iterable, Mapping, Sequence
from contextlib import ExitStack, closing

from tests.harness.clusters import Cluster, placements_on
from tests.harness.faults.power_cut import Disk
from tests.harness.node import BOTH, Node
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection

MIB = 1 << 20
DESCRIBE_LOG_DIRS = 35
KAFKA_STORAGE_ERROR = 56
RESERVE = "highwater-reserve"
# Deleted records free their space at once.
PROMPT_DELETION = {"log.retention.check.interval.ms": "100", "log.initial.task.delay.ms": "0", "log.segment.delete.delay.ms": "0",
                   "auto.create.topics.enable": "false"}


def start_cluster(stack: ExitStack, folder: str, binary: str, sizes: Mapping[int, int], settings: Mapping[str, str], *format_options: str) -> Cluster:
    """Combined nodes with disks of these sizes."""
    cluster = Cluster(folder, binary, None, dict.fromkeys(sizes, "highwater"), {**PROMPT_DELETION, "min.insync.replicas": "2", **settings}, roles=BOTH)
    for number, size in sizes.items():
        stack.enter_context(closing(Disk(cluster.nodes[number].data, size)))
    cluster.format(*format_options)
    return stack.enter_context(cluster)


def usable_bytes(node: Node, topic: str | None = None) -> int:
    """The most that DescribeLogDirs reports for one of its directories, or for one that has a log of `topic`."""
    with closing(Speaker(node.port)) as speaker:
        directories = speaker.call(DESCRIBE_LOG_DIRS, 4, {"Topics": None})["Results"]
    holding = [one for one in directories if any(log["Name"] == topic for log in one["Topics"])]
    return int(max(one["UsableBytes"] for one in holding or directories))


def free_bytes(path: str) -> int:
    space = os.statvfs(path)
    return space.f_bavail * space.f_frsize


def occupy(path: str) -> None:
    """As another program that writes this file until no block is left."""
    with open(path, "ab", buffering=0) as file:
        for size in (MIB, 1024):
            try:
                while True:
                    file.write(bytes(size))
            except OSError as problem:
                if problem.errno != errno.ENOSPC:
                    raise
            os.fsync(file.fileno())


def produce_to_leader(nodes: Mapping[int, Node], topic: str, index: int, batch: bytes) -> int | None:
    """One attempt. Returns the base offset if the batch is acknowledged."""
    placements = placements_on(next(iter(nodes.values())), topic)
    if index >= len(placements) or placements[index].leader < 0:
        return None
    with Connection(nodes[placements[index].leader].port) as connection:
        error, offset = connection.produce_batch(topic, index, batch, timeout_ms=5000)
    return int(offset) if error == 0 else None


def wait_writable(nodes: Mapping[int, Node], topic: str, indexes: Iterable[int], batch: bytes) -> None:
    for index in indexes:
        until(PATIENCE, f"a write to {topic}-{index}", lambda index=index: produce_to_leader(nodes, topic, index, batch) is not None)


def fill(nodes: Mapping[int, Node], topic: str, partitions: int, batches: Sequence[bytes]) -> list[tuple[int, int, bytes]]:
    """Writes the batches again and again, to each partition in turn, until every leader's disk is full. Returns the partition, offset
    and batch of each acknowledged write."""
    acknowledged = []
    writes = zip(itertools.cycle(range(partitions)), itertools.cycle(batches))

    def is_full() -> bool:
        for index, batch in writes:
            offset = produce_to_leader(nodes, topic, index, batch)
            if offset is None:
                break
            acknowledged.append((index, offset, batch))
        leaders = {placement.leader for placement in placements_on(next(iter(nodes.values())), topic)}
        return bool(leaders) and all(leader in nodes and usable_bytes(nodes[leader], topic) == 0 for leader in leaders)

    until(PATIENCE, "full disks", is_full)
    return acknowledged
