"""Record batches that cost a client next to nothing: their records are built and compressed once, and only the header changes."""

import ctypes
import functools
import gzip
import random
import struct
import time
from dataclasses import dataclass

from tests.harness.wire.kafka_wire import native_crc32c, record_batch
from tests.harness.wire.keyed_records import HEADER_BYTES, TRANSACTIONAL

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")  # in the order of their ids
NO_PRODUCER = (-1, -1, -1)
CHECKED_FROM = 21  # the checksum covers the rest of a batch


def compress(codec: str, data: bytes) -> bytes:
    """With the libraries that the build needs too."""
    if codec in ("none", "gzip"):
        return data if codec == "none" else gzip.compress(data, 1)
    out = ctypes.create_string_buffer(2 * len(data) + 1000)
    size, room = ctypes.c_size_t(len(data)), ctypes.c_size_t(len(out))
    if codec == "snappy":
        assert ctypes.CDLL("libsnappy.so.1").snappy_compress(data, size, out, ctypes.byref(room)) == 0
        length = room.value
    elif codec == "zstd":
        length = ctypes.CDLL("libzstd.so.1").ZSTD_compress(out, room, data, size, 1)
    else:
        independent_blocks = (ctypes.c_int * 32)(0, 1)  # LZ4F_preferences_t; Kafka accepts no linked ones
        length = ctypes.CDLL("liblz4.so.1").LZ4F_compressFrame(out, room, data, size, independent_blocks)
    return out.raw[:length]


def checksum(data: bytes, before: int = 0) -> int:
    """CRC-32C, which continues that of the bytes before."""
    return native_crc32c()(data, len(data), before ^ 0xFFFFFFFF) ^ 0xFFFFFFFF


@dataclass(frozen=True)
class Records:
    codec: str
    count: int
    data: bytes

    def header(self, producer: tuple[int, int, int] = NO_PRODUCER, is_transactional: bool = False) -> bytes:
        """`producer` is id, epoch and sequence."""
        now, attributes = int(time.time() * 1000), CODECS.index(self.codec) | (TRANSACTIONAL if is_transactional else 0)
        checked = struct.pack(">hiqqqhii", attributes, self.count - 1, now, now, *producer, self.count)
        return struct.pack(">qiibI", 0, HEADER_BYTES - 12 + len(self.data), -1, 2, checksum(self.data, checksum(checked))) + checked


@functools.cache
def records(size: int, codec: str = "none", record_bytes: int = 1000) -> Records:
    """Values of `size` bytes in all, which compress to about half."""
    each, chance = min(size, record_bytes), random.Random(size)
    values = [chance.randbytes(each // 2).ljust(each) for _ in range(size // each)]
    return Records(codec, len(values), compress(codec, record_batch(values)[HEADER_BYTES:]))
