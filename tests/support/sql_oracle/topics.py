"""Writes and reads the topics of one broker, without the product's client."""

import collections
import itertools
from collections.abc import Iterable
from typing import Any

from group_client import Speaker
from keyed_records import Record, batch_of, offset_after, records_in, whole_batches
from waiting import PATIENCE, until

from .model import Row, Source

PRODUCE, FETCH, LIST_OFFSETS, METADATA, OFFSET_FETCH, CREATE_TOPICS = 0, 1, 2, 3, 9, 19
NOT_OPEN = {3, 5, 6}  # what a new partition answers
BATCH_RECORDS = 2000

Offsets = dict[tuple[str, int], int]


class Topics:
    def __init__(self, port: int) -> None:
        self.speaker = Speaker(port)

    def create(self, sources: list[Source]) -> None:
        """Not compacted: joins need a table's history, and its topic must accept null keys."""
        topics = [{"Name": source.name, "NumPartitions": source.partitions, "ReplicationFactor": 1} for source in sources]
        answer = self.speaker.call(CREATE_TOPICS, 5, {"Topics": topics})
        assert not any(topic["ErrorCode"] for topic in answer["Topics"]), answer

    def append(self, topic: str, partition: int, records: list[Record]) -> None:
        request = {"TransactionalId": None, "Acks": -1, "TimeoutMs": PATIENCE * 1000,
                   "TopicData": [{"Name": topic, "PartitionData": [{"Index": partition, "Records": batch_of(records)}]}]}

        def is_stored() -> bool:
            answer = self.speaker.call(PRODUCE, 9, request)["Responses"][0]["PartitionResponses"][0]
            assert answer["ErrorCode"] in {0, *NOT_OPEN}, answer
            return not answer["ErrorCode"]

        until(PATIENCE, f"a write to {topic}-{partition}", is_stored)

    def write(self, rows: Iterable[Row]) -> None:
        """One partition after the other."""
        places = collections.defaultdict(list)
        for row in rows:
            places[row.source.name, row.partition].append(row.record())
        for (topic, partition), records in places.items():
            for first in range(0, len(records), BATCH_RECORDS):
                self.append(topic, partition, records[first : first + BATCH_RECORDS])

    def write_in_time_order(self, rows: list[Row]) -> None:
        for _, simultaneous in itertools.groupby(rows, lambda row: row.time):
            self.write(simultaneous)

    def ends(self, is_committed: bool = False) -> Offsets:
        """Of all partitions but the broker's own; -1 for one that is not open yet."""
        topics = [{"Name": topic["Name"], "Partitions": [{"PartitionIndex": each["PartitionIndex"], "Timestamp": -1} for each in topic["Partitions"]]}
                  for topic in self.speaker.call(METADATA, 1, {"Topics": None})["Topics"]
                  if not topic["IsInternal"] and not topic["Name"].endswith("-changelog")]
        answer = self.speaker.call(LIST_OFFSETS, 2, {"ReplicaId": -1, "IsolationLevel": int(is_committed), "Topics": topics})
        return {(topic["Name"], each["PartitionIndex"]): each["Offset"] for topic in answer["Topics"] for each in topic["Partitions"]}

    def committed(self, groups: Iterable[str]) -> dict[str, Offsets]:
        answer = self.speaker.call(OFFSET_FETCH, 8, {"Groups": [{"GroupId": group, "Topics": None} for group in groups]})
        return {group["GroupId"]: {(topic["Name"], each["PartitionIndex"]): each["CommittedOffset"]
                                   for topic in group["Topics"] for each in topic["Partitions"]} for group in answer["Groups"]}

    def read(self, topic: str, partition: int, end: int) -> list[Record]:
        """The committed records below `end`, which no open transaction may precede."""
        batches: list[bytes] = []
        aborted: list[dict[str, Any]] = []
        while (offset := offset_after(batches[-1]) if batches else 0) < end:
            place = {"Partition": partition, "FetchOffset": offset, "PartitionMaxBytes": 1 << 22}
            answer = self.speaker.call(FETCH, 4, {"ReplicaId": -1, "MaxBytes": 1 << 22, "IsolationLevel": 1,
                                                  "Topics": [{"Topic": topic, "Partitions": [place]}]})["Responses"][0]["Partitions"][0]
            assert answer["Records"], (topic, offset, answer)
            batches += whole_batches(answer["Records"])
            aborted += answer["AbortedTransactions"] or []
        return list(records_in(b"".join(batches), [(each["ProducerId"], each["FirstOffset"]) for each in aborted]))
