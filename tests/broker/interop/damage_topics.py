"""The package index in a cluster whose node 1 leads: written in transactions, partly aborted and deleted, and read back."""

import contextlib
import struct
import time
from dataclasses import dataclass, field

from tests.broker.interop.damage_kinds import split_batches
from tests.harness.clusters import placements_on
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import txn_client
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, crc32c, varint

PRODUCE, FETCH, LIST_OFFSETS, CREATE_TOPICS, DELETE_RECORDS, ELECT_LEADERS = 0, 1, 2, 19, 21, 43
PLAIN, COMPACTED, LATE = "packages", "latest", "created-last"
SETTINGS = {PLAIN: {}, COMPACTED: {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"}, LATE: {}}
RETRIABLE = txn_client.AGAIN | {7, 13, 20, 56}  # a timeout, the network, too few replicas, storage
CONTROL, EARLIEST, BATCH_RECORDS = 0x20, -2, 20


class Wrong(Exception):
    """An answer that no waiting can put right."""


class NotYet(Exception):
    """An error that clients retry, or a state that may still change."""


@dataclass
class Partition:
    topic: str
    index: int
    source: list  # (key, value) of the packages that it gets
    committed: list = field(default_factory=list)  # (offset, key, value)
    start: int = 0
    end: int = 0
    repeated: tuple = ()  # the one batch of the idempotent producer, and its offset

    @property
    def name(self):
        return f"{self.topic}-{self.index}"


def batch_of(pairs, producer, attributes):
    records, now = bytearray(), int(time.time() * 1000)
    for delta, (key, value) in enumerate(pairs):
        body = b"\0\0" + varint(delta) + varint(len(key)) + key + (varint(-1) if value is None else varint(len(value)) + value) + b"\0"
        records += varint(len(body)) + body
    tail = struct.pack(">hiqqqhii", attributes, len(pairs) - 1, now, now, *producer, 0, len(pairs)) + records
    return struct.pack(">qiibI", 0, 9 + len(tail), -1, 2, crc32c(tail)) + tail


def records_of(batch):
    base, at = struct.unpack_from(">q", batch)[0], 61
    while at < len(batch):
        size, at = txn_client.varint(batch, at)
        end = at + size
        _, at = txn_client.varint(batch, at + 1)
        delta, at = txn_client.varint(batch, at)
        key_size, at = txn_client.varint(batch, at)
        value_size, value_at = txn_client.varint(batch, at + key_size)
        yield base + delta, batch[at : at + key_size], None if value_size < 0 else batch[value_at : value_at + value_size]
        at = end


def speaker_of(node):
    return contextlib.closing(Speaker(node.port))


def segment_bytes(partitions):
    """Small, but a batch must fit, and a few entries of the index are very large."""
    sizes = [[len(key) + len(value) + 20 for key, value in partition.source] for partition in partitions]
    return max(100_000, *(sum(own[at : at + BATCH_RECORDS]) + 100 for own in sizes for at in range(len(own))))


def create(cluster, topic, count, segment=100_000):
    settings = {"internal.segment.bytes": str(segment), "index.interval.bytes": "1000", "retention.ms": "-1", **SETTINGS[topic]}
    request = {"timeoutMs": 60_000, "Topics": [{
        "Name": topic, "NumPartitions": -1, "ReplicationFactor": -1, "Configs": [{"Name": key, "Value": value} for key, value in settings.items()],
        "Assignments": [{"PartitionIndex": index, "BrokerIds": [1, 2, 3]} for index in range(count)]}]}
    with speaker_of(cluster.nodes[1]) as speaker:
        until(PATIENCE, f"the topic {topic}", lambda: speaker.call(CREATE_TOPICS, 4, request)["Topics"][0]["ErrorCode"] == 0)


def placement(node, partition):
    found = placements_on(node, partition.topic)
    if len(found) <= partition.index:
        raise NotYet(f"node {node.number} does not know the partition")
    return found[partition.index]


def require_first_leads(cluster, partition):
    """Asks for the election of node 1 once all replicas are in sync."""
    now = placement(cluster.nodes[1], partition)
    if len(now.in_sync) == 3 and now.leader == 1:
        return
    if len(now.in_sync) == 3:
        with speaker_of(cluster.nodes[1]) as speaker:
            speaker.call(ELECT_LEADERS, 1, {"ElectionType": 0, "TimeoutMs": 5_000,
                                            "TopicPartitions": [{"Topic": partition.topic, "Partitions": [partition.index]}]})
    raise NotYet(f"the leader is {now.leader} and the ISR {now.in_sync}")


def produce(speaker, batches, transactional_id=None):
    """`batches` holds (partition, batch). Returns their offsets."""
    topics = [{"Name": topic, "PartitionData": [{"Index": partition.index, "Records": batch} for partition, batch in batches if partition.topic == topic]}
              for topic in {partition.topic for partition, _ in batches}]
    answer = speaker.call(PRODUCE, 12, {"TransactionalId": transactional_id, "Acks": -1, "TimeoutMs": 30_000, "TopicData": topics})
    parts = {(topic["Name"], part["Index"]): part for topic in answer["Responses"] for part in topic["PartitionResponses"]}
    if errors := {part["ErrorCode"] for part in parts.values()} - {0}:
        raise (NotYet if errors <= RETRIABLE else Wrong)(f"a write gets the errors {errors}")
    return [parts[partition.topic, partition.index]["BaseOffset"] for partition, _ in batches]


def patiently(attempt):
    deadline = time.monotonic() + PATIENCE
    while True:
        try:
            return attempt()
        except NotYet:
            if time.monotonic() > deadline:
                raise
        time.sleep(0.01)


class Writer:
    def __init__(self, cluster, partitions, stack):
        self.cluster, self.partitions = cluster, partitions
        self.elect_first()
        self.first = cluster.nodes[1]
        self.leader = stack.enter_context(speaker_of(self.first))
        txn_client.find_coordinator(self.leader, "loader")
        found = self.leader.call(txn_client.FIND_COORDINATOR, 4, {"KeyType": 1, "CoordinatorKeys": ["loader"]})["Coordinators"][0]
        self.producer = txn_client.Producer(stack.enter_context(speaker_of(cluster.nodes[found["NodeId"]])), "loader", True)
        if error := self.producer.begin(timeout_ms=900_000):
            raise Wrong(f"InitProducerId gets error {error}")

    def elect_first(self):
        for partition in self.partitions:
            patiently(lambda partition=partition: require_first_leads(self.cluster, partition))

    def on_first(self, request):
        """On a busy machine node 1 can lose its leaderships."""

        def attempt():
            try:
                return request()
            except NotYet:
                self.elect_first()
                raise

        return patiently(attempt)

    def write(self, pairs_of, producer, transactional_id, commits):
        written = [(partition, pairs) for partition in self.partitions if (pairs := pairs_of(partition.source))]
        batches = [(partition, batch_of(pairs, producer, txn_client.TRANSACTIONAL if transactional_id else 0)) for partition, pairs in written]
        offsets = self.on_first(lambda: produce(self.leader, batches, transactional_id))
        for (partition, pairs), (_, batch), offset in zip(written, batches, offsets, strict=True):
            partition.end = offset + len(pairs) + bool(transactional_id)
            if commits:
                partition.committed += [(offset + delta, *pair) for delta, pair in enumerate(pairs)]
            if not transactional_id:
                partition.repeated = (batch, offset)

    def transact(self, pairs_of, commits=True):
        self.write(pairs_of, (self.producer.id, self.producer.epoch), "loader", commits)
        if error := self.producer.end(commits):
            raise Wrong(f"EndTxn gets error {error}")

    def load(self, first, end):
        """These packages of each partition. Every third batch is followed by an aborted overwrite and a tombstone."""
        for number, at in enumerate(range(first, end, BATCH_RECORDS)):
            self.transact(lambda source, at=at: source[at : min(at + BATCH_RECORDS, end)])
            if number % 3 == 0:
                self.transact(lambda source, at=at: [(key, b"aborted") for key, _ in source[at : at + 3]], commits=False)
                self.transact(lambda source, at=at: [(source[at // 2][0], None)])

    def write_idempotently(self):
        with Connection(self.first.port) as connection:
            self.write(lambda _: [(b"idempotent", b"once")], connection.producer_id(), None, True)

    def delete_before(self, offset):
        plain = [partition for partition in self.partitions if partition.topic == PLAIN]
        request = {"TimeoutMs": 60_000, "Topics": [{"Name": PLAIN, "Partitions": [{"PartitionIndex": each.index, "Offset": offset} for each in plain]}]}

        def delete():
            if errors := {part["ErrorCode"] for part in self.leader.call(DELETE_RECORDS, 1, request)["Topics"][0]["Partitions"]} - {0}:
                raise NotYet(f"DeleteRecords gets the errors {errors}")

        if plain:
            self.on_first(delete)
        for partition in plain:
            partition.start = offset

    def wait_committed(self):
        """The markers are written after EndTxn has answered."""
        for partition in self.partitions:
            self.on_first(lambda partition=partition: fetch(self.leader, partition, partition.end - 1))


def offset_at(speaker, partition, timestamp):
    part = speaker.call(LIST_OFFSETS, 2, {"ReplicaId": -1, "IsolationLevel": 0, "Topics": [
        {"Name": partition.topic, "Partitions": [{"PartitionIndex": partition.index, "Timestamp": timestamp}]}]})["Topics"][0]["Partitions"][0]
    if part["ErrorCode"]:
        raise NotYet(f"ListOffsets gets error {part['ErrorCode']}")
    return part["Offset"]


def fetch(speaker, partition, offset):
    part = speaker.call(FETCH, 11, {"ReplicaId": -1, "MaxWaitMs": 0, "MinBytes": 0, "MaxBytes": 1 << 24, "IsolationLevel": 1, "SessionId": 0,
                                    "SessionEpoch": -1, "RackId": "", "Topics": [{"Topic": partition.topic, "Partitions": [
        {"Partition": partition.index, "FetchOffset": offset, "LogStartOffset": -1, "PartitionMaxBytes": 1 << 24}]}]})["Responses"][0]["Partitions"][0]
    if part["ErrorCode"]:
        raise NotYet(f"a fetch at offset {offset} gets error {part['ErrorCode']}")
    if part["LastStableOffset"] < partition.end or not part["Records"]:
        raise NotYet(f"a fetch at offset {offset} finds the stable end {part['LastStableOffset']}, and {partition.end} were committed")
    return part


def read_committed(speaker, partition, start):
    """The records that a consumer is shown, and (timestamp, offset) of each batch."""
    records, times, offset = [], [], start
    while offset < partition.end:
        part, before = fetch(speaker, partition, offset), offset
        aborted = {(each["ProducerId"], each["FirstOffset"]) for each in part["AbortedTransactions"] or []}
        for batch in split_batches(part["Records"]):
            base, attributes, last_delta, timestamp, producer = struct.unpack_from(">q13xhi8xqq", batch)
            begun = {(each, first) for each, first in aborted if each == producer and first <= base + last_delta}
            if attributes & CONTROL:
                aborted -= begun
            elif not begun:
                records += [record for record in records_of(batch) if record[0] >= offset]
            times.append((timestamp, max(base, start)))
            offset = base + last_delta + 1
        if offset <= before:
            raise NotYet(f"a fetch at offset {before} gets nothing beyond it")
    return records, times


def compare(partition, records):
    expected = {record for record in partition.committed if record[0] >= partition.start}
    # Compaction may drop a record that was overwritten. Tombstones stay for a day.
    needed = expected if partition.topic == PLAIN else set({record[1]: record for record in partition.committed}.values())
    if lost := needed - set(records):
        raise Wrong(f"{len(lost)} of {len(needed)} records are lost, the first at offset {min(each[0] for each in lost)}")
    if extra := set(records) - expected:
        raise Wrong(f"{len(extra)} aborted, deleted or changed records are shown, the first at offset {min(each[0] for each in extra)}")


def read_back(node, partition):
    """The records, the lookups by time and the producer's state, as this leader has them."""
    with speaker_of(node) as speaker:
        records, times = read_committed(speaker, partition, offset_at(speaker, partition, EARLIEST))
        compare(partition, records)
        for wanted, _ in times[::8] if partition.topic == PLAIN else []:
            expected = next(offset for timestamp, offset in times if timestamp >= wanted)
            if (found := offset_at(speaker, partition, wanted)) != expected:
                raise Wrong(f"a lookup by time gives offset {found}, not {expected}")
        batch, offset = partition.repeated
        if (found := produce(speaker, [(partition, batch)])[0]) != offset:
            raise Wrong(f"a repeated batch of offset {offset} is written again at {found}")
