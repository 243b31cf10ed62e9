"""Requests about all partitions of a topic at once, for a broker that leads thousands of them."""

import struct

from tests.harness.wire.kafka_wire import Connection, string

PRODUCE, LIST_OFFSETS = 0, 2


def write_to_all(connection: Connection, topic: str, partitions: int, batch: bytes) -> None:
    """The same batch to each partition, with acks=all."""
    parts = b"".join(struct.pack(">ii", index, len(batch)) + batch for index in range(partitions))
    answer = connection.call(PRODUCE, 3, struct.pack(">hhii", -1, -1, 120_000, 1) + string(topic) + struct.pack(">i", partitions) + parts)
    answer.take("i"), answer.string()
    errors = {answer.take("ihqq")[1] for _ in range(answer.take("i"))}
    if errors != {0}:
        raise RuntimeError(f"writing to {topic} answered {errors}")


def end_offsets(connection: Connection, topic: str, partitions: int) -> list[int] | None:
    """None unless the broker serves every partition."""
    parts = b"".join(struct.pack(">iq", index, -1) for index in range(partitions))
    answer = connection.call(LIST_OFFSETS, 1, struct.pack(">ii", -1, 1) + string(topic) + struct.pack(">i", partitions) + parts)
    answer.take("i"), answer.string()
    found = sorted(struct.iter_unpack(">ihqq", answer.bytes(answer.take("i") * 22)))
    return None if len(found) != partitions or any(error for _, error, _, _ in found) else [offset for *_, offset in found]
