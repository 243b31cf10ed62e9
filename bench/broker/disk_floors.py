"""What the disk below a folder does for direct I/O, with one operation in flight. durable_loop.py has the floor of the write loads."""

import mmap
import os
import statistics
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

HUGE_PAGE_BYTES, SMALL_BYTES, FILE_BYTES_MAX = 2 << 20, 8 << 10, 2 << 30


def huge_pages(size: int) -> mmap.mmap:
    """At least so many random bytes, which a disk gets in few pieces."""
    pages = mmap.mmap(-1, -(-size // HUGE_PAGE_BYTES) * HUGE_PAGE_BYTES, flags=mmap.MAP_PRIVATE)
    with suppress(OSError):  # a kernel without huge pages
        pages.madvise(mmap.MADV_HUGEPAGE)
    pages.write(os.urandom(len(pages)))
    return pages


@contextmanager
def direct_file(folder: str) -> Iterator[tuple[int, mmap.mmap]]:
    """The descriptor of an empty file, and an aligned buffer."""
    path = os.path.join(folder, "direct-rate")
    with huge_pages(HUGE_PAGE_BYTES) as block, open(os.open(path, os.O_RDWR | os.O_CREAT | os.O_DIRECT), "r+b", buffering=0) as file:
        yield file.fileno(), block
    os.unlink(path)


def append_rate(file: int, block: mmap.mmap, seconds: float) -> float:
    began, size = time.monotonic(), 0
    while time.monotonic() - began < seconds and size < FILE_BYTES_MAX:
        size += os.write(file, block)
        os.fdatasync(file)
    return size / 1e6 / (time.monotonic() - began)


def overwrite_ms(file: int, block: mmap.mmap) -> float:
    times = []
    for at in range(0, HUGE_PAGE_BYTES, SMALL_BYTES):
        began = time.monotonic()
        os.pwritev(file, [memoryview(block)[:SMALL_BYTES]], at, os.RWF_DSYNC)
        times.append(time.monotonic() - began)
    return statistics.median(times) * 1e3


def direct_rate(folder: str) -> float:
    """MB/s of writes that append a huge page to a file, each followed by a sync."""
    with direct_file(folder) as (file, block):
        return append_rate(file, block, 1)


def measure_floors(folder: str, seconds: float) -> dict[str, float]:
    with direct_file(folder) as (file, block):
        return {"append_mb_per_s": append_rate(file, block, seconds), "overwrite_ms": overwrite_ms(file, block)}
