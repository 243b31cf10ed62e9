"""Writes to one topic, and later compares each acknowledged batch with what the partition's leader serves."""

import os
import struct
from collections.abc import Iterable, Mapping

from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, record_batch, string
from tests.harness.wire.keyed_records import offset_after, whole_batches

TOPIC = "records"
PRODUCE = 0
CHECKSUM_AT = 17  # the broker assigns the fields before it


def unique_batch(size: int) -> bytes:
    return record_batch([os.urandom(16) * (size // 16)])


class Ledger:
    def __init__(self, partitions: int) -> None:
        self.acknowledged: list[list[tuple[int, int]]] = [[] for _ in range(partitions)]  # offset and hash

    def send(self, connection: Connection, batches: Mapping[int, bytes], timeout_ms: int = 30_000) -> None:
        """One request with acks=all."""
        head = string(None) + struct.pack(">hii", -1, timeout_ms, 1) + string(TOPIC) + struct.pack(">i", len(batches))
        connection.send(PRODUCE, 3, head + b"".join(struct.pack(">ii", index, len(batch)) + batch for index, batch in batches.items()))

    def receive(self, connection: Connection, batches: Mapping[int, bytes]) -> dict[int, int]:
        """The error code of each partition that refused."""
        response, errors = connection.receive(), {}
        response.take("i"), response.string()
        for _ in range(response.take("i")):
            index, error, offset, _ = response.take("ihqq")
            if error == 0:
                self.acknowledged[index].append((offset, hash(batches[index][CHECKSUM_AT:])))
            else:
                errors[index] = error
        return errors

    def write(self, connection: Connection, partitions: Iterable[int], size: int) -> dict[int, int]:
        batches = {index: unique_batch(size) for index in partitions}
        self.send(connection, batches)
        return self.receive(connection, batches)

    def wait_writable(self, connection: Connection) -> None:
        until(PATIENCE, "a write to every partition", lambda: not self.write(connection, range(len(self.acknowledged)), 16))

    def lost_in(self, connection: Connection, index: int) -> list[int]:
        """The offsets of the batches that are missing or differ."""
        offset, found = min(self.acknowledged[index])[0], set()
        while True:
            _, end, data = until(PATIENCE, f"a read of partition {index} at {offset}",
                                 lambda: (response := connection.fetch(TOPIC, index, offset, max_wait_ms=0))[0] == 0 and response)
            for batch in whole_batches(data):
                found.add((int.from_bytes(batch[:8]), hash(batch[CHECKSUM_AT:])))
                offset = offset_after(batch)
            if offset >= end:
                return [entry[0] for entry in self.acknowledged[index] if entry not in found]

    def lost(self, connection: Connection) -> dict[int, list[int]]:
        """On a node that leads all partitions."""
        return {index: offsets for index in range(len(self.acknowledged)) if (offsets := self.lost_in(connection, index))}
