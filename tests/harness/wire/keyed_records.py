"""Uncompressed record batches with keys and timestamps, and Kafka's default partitioner."""

import io
import struct
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from tests.harness.wire.kafka_wire import crc32c, varint

TRANSACTIONAL, CONTROL = 0x10, 0x20  # among the attributes of a batch
HEADER_BYTES = 61


class Record(NamedTuple):
    key: bytes | None
    value: bytes | None
    timestamp: int


def murmur2(data: bytes) -> int:
    def mix(number: int) -> int:
        return number * 0x5BD1E995 & 0xFFFFFFFF

    whole, state = len(data) & ~3, 0x9747B28C ^ len(data)
    for (word,) in struct.iter_unpack("<I", data[:whole]):
        state = mix(state) ^ mix(mix(word) ^ mix(word) >> 24)
    if data[whole:]:
        state = mix(state ^ int.from_bytes(data[whole:], "little"))
    state = mix(state ^ state >> 13)
    return (state ^ state >> 15) & 0x7FFFFFFF


def batch_of(records: Sequence[Record], headers: Sequence[tuple[bytes, bytes | None]] = ()) -> bytes:
    """Each record gets the headers."""

    def sized(data: bytes | None) -> bytes:
        return varint(-1) if data is None else varint(len(data)) + data

    first, newest = records[0].timestamp, max(record.timestamp for record in records)
    suffix = varint(len(headers)) + b"".join(sized(name) + sized(data) for name, data in headers)
    tail = struct.pack(">hiqqqhii", 0, len(records) - 1, first, newest, -1, -1, -1, len(records))
    tail += b"".join(sized(b"\0" + varint(time - first) + varint(index) + sized(key) + sized(value) + suffix)
                     for index, (key, value, time) in enumerate(records))
    return struct.pack(">qiibI", 0, 9 + len(tail), -1, 2, crc32c(tail)) + tail


def whole_batches(data: bytes) -> Iterator[bytes]:
    """A fetch may end within a batch."""
    at = 0
    while at + HEADER_BYTES <= len(data) and (end := at + 12 + int.from_bytes(data[at + 8 : at + 12])) <= len(data):
        yield data[at:end]
        at = end


def offset_after(batch: bytes) -> int:
    return int.from_bytes(batch[:8]) + int.from_bytes(batch[23:27]) + 1


def records_of(batch: bytes) -> Iterator[Record]:
    data = io.BytesIO(batch[HEADER_BYTES:])

    def number() -> int:
        value = shift = 0
        while (byte := data.read(1)[0]) & 0x80:
            value, shift = value | (byte & 0x7F) << shift, shift + 7
        value |= byte << shift
        return value >> 1 ^ -(value & 1)

    def sized() -> bytes | None:
        return None if (size := number()) < 0 else data.read(size)

    for _ in range(int.from_bytes(batch[57:HEADER_BYTES])):
        end = number() + data.tell()
        _, delta, _ = data.read(1), number(), number()
        yield Record(sized(), sized(), int.from_bytes(batch[27:35]) + delta)
        data.seek(end)


def records_in(batches: bytes, aborted: Iterable[tuple[int, int]] = ()) -> Iterator[Record]:
    """As a consumer sees them. An aborted transaction (producer id, first offset) hides its records up to its marker."""
    pending = set(aborted)
    for batch in whole_batches(batches):
        offset, attributes, producer = int.from_bytes(batch[:8]), int.from_bytes(batch[21:23]), int.from_bytes(batch[43:51])
        begun = {(each, first) for each, first in pending if each == producer and first <= offset}
        if attributes & CONTROL:
            pending -= begun
        elif not (begun and attributes & TRANSACTIONAL):
            yield from records_of(batch)
