"""A transactional producer as tests need it: each request is one call, so that a test decides what comes late or twice.
`Producer.old` speaks as clients before 4.0 do, `Producer.new` leaves it to the broker to add partitions (KIP-890)."""

import struct
from typing import Any

from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import crc32c, record_batch
from tests.harness.wire.keyed_records import TRANSACTIONAL, records_in

PRODUCE, FETCH, FIND_COORDINATOR, INIT_PRODUCER = 0, 1, 10, 22
ADD_PARTITIONS, ADD_OFFSETS, END_TXN, TXN_OFFSET_COMMIT = 24, 25, 26, 28
NONE, NOT_LEADER, CONCURRENT = 0, 6, 51
AGAIN = {3, 5, NOT_LEADER, 14, 15, 16, 19, CONCURRENT}  # what clients answer with another try
Value = dict[str, Any]


def transactional_batch(values: list[bytes], producer: tuple[int, int], sequence: int) -> bytes:
    batch: bytes = record_batch(values, None, (*producer, sequence))
    tail = struct.pack(">h", TRANSACTIONAL) + batch[23:]
    return batch[:17] + struct.pack(">I", crc32c(tail)) + tail


def find_coordinator(speaker: Speaker, identity: str) -> None:
    def found() -> bool:
        answer = speaker.call(FIND_COORDINATOR, 4, {"KeyType": 1, "CoordinatorKeys": [identity]})
        return bool(answer["Coordinators"][0]["ErrorCode"] == NONE)

    until(PATIENCE, f"a coordinator of {identity}", found)


class Producer:
    def __init__(self, speaker: Speaker, identity: str, joins: bool) -> None:
        """`joins`: the broker that is written to adds its partition to the transaction."""
        self.speaker, self.identity, self.joins = speaker, identity, joins
        self.id, self.epoch = -1, -1
        self.sequences: dict[tuple[str, int], int] = {}

    def again(self, what: str, attempt: Any) -> Any:
        """Until the answer is a final one."""
        return until(PATIENCE, f"{self.identity}: {what}", lambda: None if (error := attempt()) in AGAIN else (error,))[0]

    def take(self, answer: Value) -> int:
        if answer["ErrorCode"] == NONE and answer.get("ProducerId", -1) >= 0:
            self.id, self.epoch, self.sequences = answer["ProducerId"], answer["ProducerEpoch"], {}
        return int(answer["ErrorCode"])

    def begin(self, timeout_ms: int = 60_000) -> int:
        find_coordinator(self.speaker, self.identity)
        value = {"TransactionalId": self.identity, "TransactionTimeoutMs": timeout_ms, "ProducerId": -1, "ProducerEpoch": -1}
        return int(self.again("an id", lambda: self.take(self.speaker.call(INIT_PRODUCER, 4, value))))

    def add(self, topic: str, partition: int) -> int:
        def attempt() -> int:
            answer = self.speaker.call(ADD_PARTITIONS, 3, {
                "V3AndBelowTransactionalId": self.identity, "V3AndBelowProducerId": self.id, "V3AndBelowProducerEpoch": self.epoch,
                "V3AndBelowTopics": [{"Name": topic, "Partitions": [partition]}]})
            return int(answer["ResultsByTopicV3AndBelow"][0]["ResultsByPartition"][0]["PartitionErrorCode"])

        return int(self.again(f"{topic}-{partition} in the transaction", attempt))

    def write(self, topic: str, partition: int, values: list[bytes]) -> int:
        sequence = self.sequences.get((topic, partition), 0)

        def attempt() -> int:
            batch = transactional_batch(values, (self.id, self.epoch), sequence)
            answer = self.speaker.call(PRODUCE, 12 if self.joins else 9, {
                "TransactionalId": self.identity, "Acks": -1, "TimeoutMs": 60_000,
                "TopicData": [{"Name": topic, "PartitionData": [{"Index": partition, "Records": batch}]}]})
            return int(answer["Responses"][0]["PartitionResponses"][0]["ErrorCode"])

        error = int(self.again(f"writing to {topic}-{partition}", attempt))
        if error == NONE:
            self.sequences[topic, partition] = sequence + len(values)
        return error

    def put(self, topic: str, partition: int, values: list[bytes]) -> int:
        """Adds the partition where that is the client's to do, and writes."""
        error = NONE if self.joins else self.add(topic, partition)
        return error or self.write(topic, partition, values)

    def put_offset(self, group: str, topic: str, partition: int, offset: int, find: bool = False) -> int:
        """`find`: asks for the group's coordinator once the transaction has the group."""
        if not self.joins:
            answer = self.speaker.call(ADD_OFFSETS, 3, {"TransactionalId": self.identity, "ProducerId": self.id,
                                                        "ProducerEpoch": self.epoch, "GroupId": group})
            if answer["ErrorCode"]:
                return int(answer["ErrorCode"])

        if find:
            group_client.find_coordinator(self.speaker, group)

        def attempt() -> int:
            answer = self.speaker.call(TXN_OFFSET_COMMIT, 5 if self.joins else 3, {
                "TransactionalId": self.identity, "GroupId": group, "ProducerId": self.id, "ProducerEpoch": self.epoch,
                "GenerationIdOrMemberEpoch": -1, "MemberId": "", "GroupInstanceId": None,
                "Topics": [{"Name": topic, "Partitions": [{"PartitionIndex": partition, "CommittedOffset": offset,
                                                           "CommittedLeaderEpoch": -1, "CommittedMetadata": ""}]}]})
            return int(answer["Topics"][0]["Partitions"][0]["ErrorCode"])

        return int(self.again(f"an offset of {group}", attempt))

    def end(self, commits: bool, producer: tuple[int, int] | None = None) -> int:
        """`producer`: as if an older request came late."""
        identity, epoch = producer or (self.id, self.epoch)
        value = {"TransactionalId": self.identity, "ProducerId": identity, "ProducerEpoch": epoch, "Committed": commits}
        return int(self.again("its end", lambda: self.take(self.speaker.call(END_TXN, 5 if self.joins else 3, value))))


def read(speaker: Speaker, topic: str, partition: int = 0, committed: bool = True) -> Value:
    """A fetch from the beginning: values of the records that the isolation shows, the last stable offset, the watermark."""

    def attempt() -> Value | None:
        answer = speaker.call(FETCH, 11, {
            "ReplicaId": -1, "MaxWaitMs": 0, "MinBytes": 0, "MaxBytes": 1 << 24, "IsolationLevel": 1 if committed else 0,
            "SessionId": 0, "SessionEpoch": -1, "RackId": "", "Topics": [{"Topic": topic, "Partitions": [
                {"Partition": partition, "FetchOffset": 0, "LogStartOffset": -1, "PartitionMaxBytes": 1 << 24}]}]})
        part: Value = answer["Responses"][0]["Partitions"][0]
        return None if part["ErrorCode"] == NOT_LEADER else part

    part = until(PATIENCE, f"records of {topic}-{partition}", attempt)
    aborted = {(one["ProducerId"], one["FirstOffset"]) for one in part["AbortedTransactions"] or []}
    return {"values": shown(part["Records"] or b"", aborted), "stable": part["LastStableOffset"], "end": part["HighWatermark"]}


def shown(batches: bytes, aborted: set[tuple[int, int]]) -> list[bytes]:
    return [record.value or b"" for record in records_in(batches, aborted)]


def varint(data: bytes, at: int) -> tuple[int, int]:
    """(value, where the next field begins)"""
    raw = shift = 0
    while True:
        raw |= (data[at] & 0x7F) << shift
        shift, at = shift + 7, at + 1
        if data[at - 1] < 0x80:
            return (raw >> 1) ^ -(raw & 1), at
