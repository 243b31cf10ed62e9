"""Power cuts, and what one node's disk holds afterwards without the help of its peers."""

import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager

from tests.broker.interop.power_cuts import CHECKSUM_AT, History, Partition, process_of
from tests.harness.faults import damage, limited_disk
from tests.harness.node import Node
from tests.harness.servers import Apache, apache_jars
from tests.harness.waiting import PATIENCE
from tests.harness.wire.keyed_records import offset_after, whole_batches

EARLIER = os.environ.get("HIGHWATER_EARLIER") and os.path.abspath(os.environ["HIGHWATER_EARLIER"])

needs_disks = unittest.skipUnless(limited_disk.is_available(), "NOT RUN: limited disks need root, FUSE and loop devices")
needs_earlier = unittest.skipUnless(EARLIER, "NOT RUN: HIGHWATER_EARLIER names no earlier release")


def apache_or_skip() -> Apache:
    try:
        return Apache(apache_jars(), "", ["-XX:TieredStopAtLevel=1"])
    except RuntimeError as problem:
        raise unittest.SkipTest(f"NOT RUN: {problem}") from None


def cut_power(nodes: Iterable[Node], disks: Iterable[limited_disk.LimitedDisk], seed: int) -> None:
    """Leaves the processes stopped, with open connections. It does not wait for their threads, since their syncs would end meanwhile."""
    for node in nodes:
        process_of(node).process.send_signal(signal.SIGSTOP)
    for disk in disks:
        disk.cut(seed)


@contextmanager
def replayed_copy(node: Node, binary: str) -> Iterator[tuple[str, subprocess.CompletedProcess[str]]]:
    """A copy of the log directory after `journal replay`, and that command's result. The node's next start still has to replay."""
    with tempfile.TemporaryDirectory(dir=node.folder) as folder:
        copy = shutil.copytree(node.data, os.path.join(folder, "data"), ignore=shutil.ignore_patterns("highwater-reserve"))
        yield copy, subprocess.run([binary, "journal", "replay", copy], capture_output=True, text=True, timeout=PATIENCE)


def recoverable(directory: str, history: History, partition: Partition) -> Mapping[int, bytes]:
    """The batches by offset, up to the first gap or torn write: a recovery keeps nothing behind that."""
    folder = os.path.join(directory, f"{partition[0]}-{partition[1]}")
    found, end = {}, 0
    for name in sorted(name for name in os.listdir(folder) if name.endswith(".log")):
        for batch in whole_batches(damage.content(os.path.join(folder, name))):
            if int.from_bytes(batch[:8]) != end or (content := batch[CHECKSUM_AT:]) not in history.sent[partition]:
                break
            found[end], end = content, offset_after(batch)
    return found


def lacking(directory: str, history: History, topics: Iterable[str]) -> set[tuple[Partition, int]]:
    """The partition and offset of each acknowledged batch that the segments lack."""
    absent = set()
    for partition, acknowledged in history.acknowledged.items():
        if partition[0] in topics and acknowledged:
            found = recoverable(directory, history, partition)
            absent |= {(partition, offset) for offset, content in acknowledged.items() if found.get(offset) != content}
    return absent
