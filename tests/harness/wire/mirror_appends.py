"""Mirror appends as raw requests (docs/dev/formats/wire.md#mirror-appends)."""

import contextlib
import struct
from collections.abc import Mapping, Sequence

from tests.harness.clusters import Cluster, placement_of
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import succeed
from tests.harness.wire.group_client import Speaker, Value
from tests.harness.wire.kafka_wire import crc32c

KEY = "highwater.mirror"
MIRROR_ACKS = -1001
WIDEST_GAP = 2**31 - 1
RETRIABLE = {3, 5, 6, 19, 100}


def sealed(batch: bytes) -> bytes:
    return batch[:17] + struct.pack(">I", crc32c(batch[21:])) + batch[21:]


def at(offset: int, batch: bytes, span: int | None = None) -> bytes:
    """`span` is the number of its offsets, if that exceeds the number of its records."""
    batch = struct.pack(">q", offset) + batch[8:]
    return batch if span is None else sealed(batch[:23] + struct.pack(">i", span - 1) + batch[27:])


def gap(offset: int, span: int) -> bytes:
    return sealed(struct.pack(">qiibIhiqqqhii", offset, 49, -1, 2, 0, 0, span - 1, -1, -1, -1, -1, -1, 0))


def gaps(offset: int, end: int) -> bytes:
    return b"".join(gap(first, min(WIDEST_GAP, end - first)) for first in range(offset, end, WIDEST_GAP))


def create_topic(speaker: Speaker, topic: str, assignment: Sequence[Sequence[int]], settings: Mapping[str, str]) -> bytes:
    """Returns the topic id."""
    wish = {"Name": topic, "NumPartitions": -1, "ReplicationFactor": -1,
            "Assignments": [{"PartitionIndex": index, "BrokerIds": list(brokers)} for index, brokers in enumerate(assignment)],
            "Configs": [{"Name": key, "Value": value} for key, value in settings.items()]}
    return bytes(succeed(speaker, 19, 7, {"Topics": [wish], "timeoutMs": 60_000})["Topics"][0]["TopicId"])


def append_all(speaker: Speaker, topic_id: bytes, mirror: str, batches: Sequence[bytes], timeout_ms: int = 60_000) -> list[Value]:
    """One request. Partition i gets `batches[i]`."""
    data = [{"Index": index, "Records": records} for index, records in enumerate(batches)]
    request = {"TransactionalId": mirror, "Acks": MIRROR_ACKS, "TimeoutMs": timeout_ms, "TopicData": [{"TopicId": topic_id, "PartitionData": data}]}
    return list(speaker.call(0, 13, request)["Responses"][0]["PartitionResponses"])


def append(cluster: Cluster, topic: str, topic_id: bytes, mirror: str, batches: bytes) -> tuple[int, int]:
    """The error and the log end of partition 0, from its leader."""

    def attempt() -> tuple[int, int] | None:
        leader = cluster.nodes.get(placement_of(cluster, topic).leader)
        if leader is None or leader.process is None:
            return None
        with contextlib.closing(Speaker(leader.port)) as speaker:
            answer = append_all(speaker, topic_id, mirror, [batches])[0]
        return None if answer["ErrorCode"] in RETRIABLE else (answer["ErrorCode"], answer["BaseOffset"])

    result: tuple[int, int] = until(PATIENCE, f"the leader of {topic}", attempt)
    return result
