"""A share consumer's session with one partition leader, request by request. It does not join its group: leaders do not check that."""

from collections.abc import Iterable
from typing import Any

from tests.harness.wire.group_client import Speaker, Value

SHARE_FETCH, SHARE_ACKNOWLEDGE = 78, 79
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
Ack = tuple[int, int, int | list[int]]  # first offset, last offset, one type or one per offset


def partitions_in(response: Value) -> list[Value]:
    return [partition for topic in response["Responses"] for partition in topic["Partitions"]]


def acquired_in(response: Value) -> list[tuple[int, int, int]]:
    """First offset, last offset and delivery count."""
    return [(one["FirstOffset"], one["LastOffset"], one["DeliveryCount"]) for partition in partitions_in(response) for one in partition["AcquiredRecords"]]


class ShareSession:
    def __init__(self, port: int, group: str, member: str, topic_id: bytes, partitions: Iterable[int] = (0,), version: int = 2) -> None:
        self.speaker = Speaker(port, member)
        self.group, self.member, self.topic_id, self.partitions, self.version = group, member, topic_id, list(partitions), version
        self.epoch = 0

    def request(self, acks: dict[int, list[Ack]]) -> Value:
        entries = [{"PartitionIndex": index, "AcknowledgementBatches": [
            {"FirstOffset": first, "LastOffset": last, "AcknowledgeTypes": types if isinstance(types, list) else [types]}
            for first, last, types in batches]} for index, batches in acks.items()]
        return {"GroupId": self.group, "MemberId": self.member, "ShareSessionEpoch": self.epoch,
                "Topics": [{"TopicId": self.topic_id, "Partitions": entries}] if entries else []}

    def receive(self, api: int = SHARE_FETCH) -> Value:
        response = self.speaker.receive(api, self.version)
        if response["ErrorCode"] == 0:
            self.epoch += 1
        return response

    def send_fetch(self, acks: dict[int, list[Ack]] | None = None, **fields: Any) -> None:
        named = {index: [] for index in self.partitions} if self.epoch == 0 else acks or {}
        limits = {"MaxWaitMs": 60_000, "MinBytes": 1, "MaxBytes": 50 << 20, "MaxRecords": 500, "BatchSize": 500}
        self.speaker.send(SHARE_FETCH, self.version, self.request(named) | limits | fields)

    def fetch(self, acks: dict[int, list[Ack]] | None = None, **fields: Any) -> Value:
        self.send_fetch(acks, **fields)
        return self.receive()

    def take(self, records: int = 500, **fields: Any) -> list[tuple[int, int, int]]:
        return acquired_in(self.fetch(MaxRecords=records, **fields))

    def acknowledge(self, *batches: Ack, partition: int = 0, **fields: Any) -> int:
        """The error of the request, else that of the partition."""
        self.speaker.send(SHARE_ACKNOWLEDGE, self.version, self.request({partition: list(batches)}) | fields)
        response = self.receive(SHARE_ACKNOWLEDGE)
        return int(response["ErrorCode"] or partitions_in(response)[0]["ErrorCode"])
