"""Damaged segment files, and a cluster that has to repair them."""

import contextlib
import glob
import os
import shutil
import struct
import subprocess
from dataclasses import dataclass

from tests.harness.clusters import placements_of
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import txn_client
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, crc32c, varint

# Byte ranges of a batch. The checksum covers only the last one.
FIELDS = {"base offset": (0, 8), "length": (8, 12), "leader epoch": (12, 16), "magic": (16, 17), "checksum": (17, 21), "body": (21, None)}
QUICK_CHECKPOINTS = {"log.flush.offset.checkpoint.interval.ms": "200", "replica.high.watermark.checkpoint.interval.ms": "200"}


@dataclass(frozen=True)
class Batch:
    path: str
    position: int
    size: int
    offset: int


def content(path):
    with open(path, "rb") as file:
        return file.read()


def copy_running(source, target):
    """A folder of a running node, as `cp -r` copies it: without the temporary files that vanish meanwhile."""
    for folder, _, names in os.walk(source):
        copy = os.path.normpath(os.path.join(target, os.path.relpath(folder, source)))
        os.makedirs(copy)
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                shutil.copy2(os.path.join(folder, name), copy)
    return target


def segments(node, partition):
    return sorted(glob.glob(os.path.join(node.data, partition, "*.log")))


def log_bytes(node, partition):
    """None while a file is being replaced."""
    # One listing: between the renames of a compaction, a segment exists only under its temporary name.
    paths = sorted(glob.glob(os.path.join(node.data, partition, "*")))
    if any(path.endswith(".log.swap") for path in paths):
        return None
    try:
        return b"".join(content(path) for path in paths if path.endswith(".log"))
    except FileNotFoundError:
        return None


def batches(node, partition):
    found = []
    for path in segments(node, partition):
        data, position = content(path), 0
        while position < len(data):
            offset, length = struct.unpack_from(">qi", data, position)
            found.append(Batch(path, position, length + 12, offset))
            position += length + 12
    return found


def flip(bits):
    """`bits` holds (path, byte, bit). Each file gets one write, so that no repair begins between two flips."""
    for path in {path for path, _, _ in bits}:
        data = bytearray(content(path))
        for _, byte, bit in (one for one in bits if one[0] == path):
            data[byte] ^= 1 << bit
        with open(path, "r+b", buffering=0) as file:
            file.write(data)


def last_byte(batch):
    return batch.path, batch.position + batch.size - 2, 0


def keyed_batch(pairs, transaction=None):
    """A value of None is a tombstone. `transaction` is (producer id, epoch, sequence)."""
    records = bytearray()
    for delta, (key, value) in enumerate(pairs):
        stored = varint(-1) if value is None else varint(len(value)) + value
        body = b"\0" + varint(0) + varint(delta) + varint(len(key)) + key + stored + varint(0)
        records += varint(len(body)) + body
    attributes = txn_client.TRANSACTIONAL if transaction else 0
    tail = struct.pack(">hiqqqhii", attributes, len(pairs) - 1, 1, 1, *(transaction or (-1, -1, -1)), len(pairs)) + records
    return struct.pack(">qiibI", 0, 9 + len(tail), -1, 2, crc32c(tail)) + tail


def write_transaction(cluster, producer, topic, groups, commits):
    """A batch for each group of pairs, to partition 0."""
    assert producer.begin() == 0 and producer.add(topic, 0) == 0
    with contextlib.closing(Speaker(cluster.nodes[wait_in_sync(cluster, topic)[0].leader].port)) as leader:
        sequence = 0
        for pairs in groups:
            part = {"Index": 0, "Records": keyed_batch(pairs, (producer.id, producer.epoch, sequence))}
            request = {"TransactionalId": producer.identity, "Acks": -1, "TimeoutMs": 60_000, "TopicData": [{"Name": topic, "PartitionData": [part]}]}
            until(PATIENCE, f"a write to {topic}",
                  lambda request=request: leader.call(txn_client.PRODUCE, 9, request)["Responses"][0]["PartitionResponses"][0]["ErrorCode"] == 0)
            sequence += len(pairs)
        assert producer.end(commits) == 0
        until(PATIENCE, f"the marker in {topic}", lambda: (seen := txn_client.read(leader, topic))["stable"] == seen["end"])


def fetch_committed(speaker, topic, offset):
    """From any replica of partition 0."""
    part = {"Partition": 0, "CurrentLeaderEpoch": -1, "FetchOffset": offset, "LogStartOffset": -1, "PartitionMaxBytes": 1 << 20}
    return speaker.call(txn_client.FETCH, 11, {
        "ReplicaId": -1, "MaxWaitMs": 0, "MinBytes": 0, "MaxBytes": 1 << 20, "IsolationLevel": 1, "SessionId": 0, "SessionEpoch": -1, "RackId": "",
        "Topics": [{"Topic": topic, "Partitions": [part]}]})["Responses"][0]["Partitions"][0]


def read_committed(node, topic, end):
    """The values that a consumer of this replica gets below `end`. Like a consumer, it retries after errors."""
    values, offset = [], 0
    with contextlib.closing(Speaker(node.port)) as speaker:
        while offset < end:
            part = until(PATIENCE, f"offset {offset} of {topic} on broker {node.number}",
                         lambda offset=offset: (got := fetch_committed(speaker, topic, offset))["Records"] and got)
            data = part["Records"]
            values += txn_client.shown(data, {(one["ProducerId"], one["FirstOffset"]) for one in part["AbortedTransactions"] or []})
            while data:
                base, length = struct.unpack_from(">qi", data)
                offset, data = base + struct.unpack_from(">i", data, 23)[0] + 1, data[12 + length :]
    return values


def wait_in_sync(cluster, topic):
    def look():
        placements = placements_of(cluster, topic)
        return placements if placements and all(one.leader >= 0 and len(one.in_sync) == len(one.replicas) for one in placements) else None

    return until(PATIENCE, f"all replicas of {topic} in sync", look)


def create(cluster, topic, assignment, settings=None):
    cluster.create_topic(topic, assignment, {"internal.segment.bytes": "3000", "retention.ms": "-1", **(settings or {})})
    wait_in_sync(cluster, topic)


def write(cluster, topic, index, written):
    """Sends each batch to the partition's leader."""
    with Connection(cluster.nodes[wait_in_sync(cluster, topic)[index].leader].port) as connection:
        for batch in written:
            until(PATIENCE, f"a write to {topic}", lambda batch=batch: connection.produce_batch(topic, index, batch)[0] == 0)


def wait_checkpointed(node, partition):
    """Until the recovery point and the high watermark on disk are behind the last batch."""
    topic, _, index = partition.rpartition("-")
    last = batches(node, partition)[-1].offset

    def covers(name):
        path = os.path.join(node.data, name)
        lines = [line.split() for line in content(path).decode().splitlines()] if os.path.exists(path) else []
        return any(line[:2] == [topic, index] and int(line[2]) > last for line in lines)

    until(PATIENCE, f"the checkpoints of {partition}",
          lambda: covers("recovery-point-offset-checkpoint") and covers("replication-offset-checkpoint"))


def verify(cluster, topic, *arguments):
    server = next(node for node in cluster.brokers() if node.process is not None).bootstrap
    return subprocess.run([cluster.binary, "verify", topic, "-b", server, *arguments], capture_output=True, text=True, timeout=2 * PATIENCE)
