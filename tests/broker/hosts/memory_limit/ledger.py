"""The batches that the cluster has acknowledged."""

from collections import defaultdict
from typing import NamedTuple

Partition = tuple[str, int]


class Entry(NamedTuple):
    checksum: bytes  # covers the records, their timestamp and their producer
    is_aborted: bool


def checksum_of(batch: bytes | bytearray) -> bytes:
    return bytes(batch[17:21])


class Ledger:
    def __init__(self) -> None:
        self.batches: defaultdict[Partition, dict[int, Entry]] = defaultdict(dict)  # by base offset

    def add(self, partition: Partition, offset: int, header: bytes, is_aborted: bool = False) -> None:
        assert offset not in self.batches[partition], f"offset {offset} of {partition} was acknowledged twice"
        self.batches[partition][offset] = Entry(checksum_of(header), is_aborted)

    def offsets(self, partition: Partition) -> list[int]:
        return sorted(self.batches[partition])
