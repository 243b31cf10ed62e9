"""A consumer of a crowd. It keeps no records, but checks each batch as it arrives: its checksum, that it follows the one before, that it is
the acknowledged one, and that `read_committed` hides it only if it was aborted."""

import asyncio
import struct
import time
from collections import defaultdict
from collections.abc import Mapping

from tests.broker.hosts.memory_limit.batches import CHECKED_FROM, checksum
from tests.broker.hosts.memory_limit.client import RETRIABLE, Client, Retry, accept
from tests.broker.hosts.memory_limit.ledger import Partition, checksum_of
from tests.broker.hosts.memory_limit.link import Link
from tests.broker.hosts.memory_limit.watch import Watch
from tests.harness.wire.kafka_wire import string
from tests.harness.wire.keyed_records import CONTROL, HEADER_BYTES, offset_after

FETCH, VERSION = 1, 10  # the first with zstd
# The defaults of Java and librdkafka.
MAX_WAIT_MS, FETCH_BYTES, PARTITION_BYTES = 500, 50 << 20, 1 << 20
JAVA_RECEIVE_BUFFER_BYTES = 65536


class Consumer(Client):
    """Reads partitions of one topic, from the offsets in `positions`. It waits for `pause_seconds` when each of its first `pauses` responses
    has begun."""

    def __init__(self, watch: Watch, positions: Mapping[Partition, int], *, uses_tls: bool = False, is_read_committed: bool = False,
                 receive_buffer_bytes: int | None = None, partition_bytes: int = PARTITION_BYTES, bytes_per_second: int | None = None,
                 pause_seconds: float = 0, pauses: int = 0) -> None:
        super().__init__(watch, uses_tls)
        self.positions, self.is_read_committed = dict(positions), is_read_committed
        self.receive_buffer_bytes, self.partition_bytes, self.bytes_per_second = receive_buffer_bytes, partition_bytes, bytes_per_second
        self.pause_seconds, self.pauses = pause_seconds, pauses
        self.has_paused = asyncio.Event()
        self.acknowledged_batches = 0  # that it has read

    async def read_through(self, last_offsets: Mapping[Partition, int]) -> None:
        while unread := [partition for partition in self.positions if self.positions[partition] <= last_offsets[partition]]:
            await self.poll(unread)

    async def read_for_ever(self) -> None:
        while True:
            await self.poll(list(self.positions))

    async def poll(self, partitions: list[Partition]) -> None:
        async def attempt() -> None:
            by_leader = defaultdict(list)
            for partition in partitions:
                by_leader[self.leader_of(partition)].append(partition)
            for outcome in await asyncio.gather(*(self.fetch(*each) for each in by_leader.items()), return_exceptions=True):
                if outcome is not None:
                    raise outcome

        await self.retrying(attempt)

    def request(self, partitions: list[Partition]) -> bytes:
        body = struct.pack(">hhi", FETCH, VERSION, 1) + string("crowd")
        body += struct.pack(">iiiibiii", -1, MAX_WAIT_MS, 1, FETCH_BYTES, self.is_read_committed, 0, -1, 1) + string(partitions[0][0])
        parts = (struct.pack(">iiqqi", partition[1], -1, self.positions[partition], -1, self.partition_bytes) for partition in partitions)
        body += struct.pack(">i", len(partitions)) + b"".join(parts) + struct.pack(">i", 0)
        return struct.pack(">i", len(body)) + body

    async def fetch(self, node: int, partitions: list[Partition]) -> None:
        topic, errors = partitions[0][0], set()
        async with self.link(node) as link:
            await link.send(self.request(partitions))
            *_, error, _, topics = await link.take("iiihii")
            accept(error, "a fetch")
            if self.pauses > 0:
                self.pauses -= 1
                self.has_paused.set()
                await asyncio.sleep(self.pause_seconds)
            for _ in range((await link.take(f"{2 + len(topic)}xi"))[0] if topics else 0):
                index, error, aborted_count = await link.take("ih24xi")
                *aborted, size = await link.take(f"{2 * max(aborted_count, 0)}qi")
                errors.add(error)
                await self.read_batches(link, (topic, index), size, set(zip(aborted[::2], aborted[1::2])))
        assert errors <= {0, *RETRIABLE}, f"a fetch from {topic} failed with the errors {errors}"
        if any(errors):
            raise Retry

    async def read_batches(self, link: Link, partition: Partition, size: int, aborted: set[tuple[int, int]]) -> None:
        """`aborted` has the producer id and the first offset of each aborted transaction. The last batch may be cut short."""
        while size > 0:
            header = await link.read(min(size, HEADER_BYTES))
            length = 12 + int.from_bytes(header[8:12])
            left, value = min(length, size) - len(header), checksum(header[CHECKED_FROM:])
            while left > 0:
                part = await link.read_some(left)
                left, value = left - len(part), checksum(part, value)
                if self.bytes_per_second is not None:
                    await asyncio.sleep(len(part) / self.bytes_per_second)
            if size >= max(length, HEADER_BYTES):
                assert value.to_bytes(4) == checksum_of(header), f"a batch of {partition} at {self.positions[partition]} has a wrong checksum"
                self.check(partition, header, aborted)
            size -= max(length, HEADER_BYTES)
        await asyncio.sleep(0)  # the other clients' turn

    def check(self, partition: Partition, header: bytes, aborted: set[tuple[int, int]]) -> None:
        offset, producer = int.from_bytes(header[:8]), int.from_bytes(header[43:51])
        # Removing it first moves the partition to the end of the next request, as Java does.
        position = self.positions.pop(partition)
        assert offset == position, f"{partition} continues at offset {offset} instead of {position}"
        self.positions[partition], self.progressed_at = offset_after(header), time.monotonic()
        begun = {each for each in aborted if each[0] == producer and each[1] <= offset}
        if header[22] & CONTROL:
            aborted -= begun
        elif (entry := self.watch.ledger.batches[partition].get(offset)) is not None:
            self.acknowledged_batches += 1
            assert entry.checksum == checksum_of(header), f"offset {offset} of {partition} is not what was acknowledged"
            assert not self.is_read_committed or entry.is_aborted == bool(begun), f"offset {offset} of {partition} has the wrong isolation"
