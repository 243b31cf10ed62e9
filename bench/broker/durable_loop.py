"""A load's durable writes without a broker or sockets: what the disk and its file system allow for them.

Segments roll and expire as the load's do. Large writes go to each segment through the page cache, followed by a sync. Small ones go
to the segments too, and become durable together by one direct write to a journal, during which the next ones are copied."""

import ctypes
import os
import shutil
import tempfile
import time
from collections import deque
from concurrent.futures import Executor, ThreadPoolExecutor
from dataclasses import dataclass

from bench.broker.disk_floors import huge_pages

LARGE_WRITE_BYTES, WRITE_BACK_BYTES, JOURNAL_BYTES, BLOCK_BYTES = 128 << 10, 256 << 10, 64 << 20, 4096
SYNC_FILE_RANGE_WRITE = 2
LIBC = ctypes.CDLL(None)


@dataclass(frozen=True)
class DurableLoop:
    partitions: int
    bytes_in_flight: int
    segment_bytes: int
    kept_bytes: int
    replicas: int = 1


class Log:
    def __init__(self, loop: DurableLoop, folder: str, remover: Executor) -> None:
        self.loop, self.folder, self.remover = loop, tempfile.mkdtemp(dir=folder), remover
        self.paths: deque[str] = deque()
        self.total = 0
        self.begin_segment()

    def begin_segment(self) -> None:
        self.paths.append(os.path.join(self.folder, f"{self.total}.log"))
        self.file, self.size = os.open(self.paths[-1], os.O_WRONLY | os.O_CREAT), 0
        if (len(self.paths) - 2) * self.loop.segment_bytes >= self.loop.kept_bytes:
            self.remover.submit(os.unlink, self.paths.popleft())

    def append(self, data: bytes) -> None:
        if self.size + len(data) > self.loop.segment_bytes:
            self.close()
            self.begin_segment()
        written = os.write(self.file, data)
        self.size += written
        self.total += written

    def close(self) -> None:
        os.fdatasync(self.file)
        os.close(self.file)


def sync_each_write(log: Log, data: bytes, end: float) -> None:
    while time.monotonic() < end:
        log.append(data)
        os.fdatasync(log.file)


def write_through_journal(logs: list[Log], data: bytes, end: float, journal: int, writer: Executor) -> None:
    size = -(-len(logs) * len(data) // BLOCK_BYTES) * BLOCK_BYTES
    with huge_pages(size) as pages, memoryview(pages)[:size] as block, ThreadPoolExecutor(1) as disk:
        position, earlier = 0, None
        while time.monotonic() < end:
            position = position if position + size <= JOURNAL_BYTES else 0
            sent = disk.submit(os.pwritev, journal, [block], position, os.RWF_DSYNC)
            position += size
            for log in logs:
                log.append(data)
            if earlier:
                earlier.result()
            earlier = sent
            for log in logs:
                if log.size % WRITE_BACK_BYTES < len(data):
                    writer.submit(LIBC.sync_file_range, log.file, ctypes.c_int64(0), ctypes.c_int64(0), SYNC_FILE_RANGE_WRITE)


def open_journal(folder: str) -> int:
    file, path = tempfile.mkstemp(dir=folder)
    os.write(file, bytes(JOURNAL_BYTES))
    os.fsync(file)
    os.close(file)
    return os.open(path, os.O_WRONLY | os.O_DIRECT)


def durable_rate(loop: DurableLoop, parent: str, seconds: float) -> float:
    """MB/s of one replica. A block of the journal has half of the bytes in flight, since the client sends the others meanwhile."""
    folder, share = tempfile.mkdtemp(dir=parent), loop.bytes_in_flight // loop.partitions
    is_large = share >= LARGE_WRITE_BYTES
    data = os.urandom(share if is_large else share // 2)
    with ThreadPoolExecutor(1) as remover, ThreadPoolExecutor(1) as writer, ThreadPoolExecutor(loop.replicas * loop.partitions) as pool:
        replicas = [[Log(loop, folder, remover) for _ in range(loop.partitions)] for _ in range(loop.replicas)]
        journals = [] if is_large else [open_journal(folder) for _ in replicas]
        logs, began = [log for replica in replicas for log in replica], time.monotonic()
        if is_large:
            runs = [pool.submit(sync_each_write, log, data, began + seconds) for log in logs]
        else:
            runs = [pool.submit(write_through_journal, replica, data, began + seconds, journal, writer) for replica, journal in zip(replicas, journals, strict=True)]
        for run in runs:
            run.result()
        took = time.monotonic() - began
    for log in logs:
        log.close()
    for journal in journals:
        os.close(journal)
    shutil.rmtree(folder)
    os.sync()
    return sum(log.total for log in logs) / loop.replicas / 1e6 / took
