"""The time of `highwater journal replay` for as many bytes as the default journal holds, spread over many partitions.

A broker with a larger journal takes keyed records of 1 KiB and is killed. Its segments are cut back as by a power cut, and its
files leave the page cache. Each round replays a copy of that directory and compares the segments. The peer is `cp` and `sync` of
the same segments."""

import argparse
import filecmp
import glob
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import closing

from bench.broker.clients import LIBRDKAFKA, Clients
from bench.broker.loaded_cluster import end_on_sigterm
from tests.harness.node import Node
from tests.harness.wire.kafka_wire import Connection

JOURNAL_BYTES, RECORDS_PER_SECOND = 256 << 20, 20_000
SETTINGS = {"highwater.journal.bytes": str(4 * JOURNAL_BYTES), "log.flush.offset.checkpoint.interval.ms": "3600000"}


def sizes(folder: str, pattern: str) -> dict[str, int]:
    return {name: os.path.getsize(os.path.join(folder, name)) for name in glob.glob(pattern, root_dir=folder)}


def fill(node: Node, binaries: str, partitions: int) -> dict[str, int]:
    """Returns the sizes of the segments before the load, which only the journal has synced."""
    node.format()
    node.start()
    try:
        with Connection(node.port) as connection:
            if connection.create_topic("t", partitions):
                raise RuntimeError("the topic was not created")
        with closing(Clients(LIBRDKAFKA, binaries, None)) as client:
            client.open_producers("t", {"bootstrap.servers": node.bootstrap})
            client.open_consumers("t", {"bootstrap.servers": node.bootstrap})
            client.steady(1000, 1)
            before = sizes(node.data, "t-*/*.log")
            while sum(sizes(node.data, "*/*.journal").values()) < JOURNAL_BYTES:
                client.steady(RECORDS_PER_SECOND, 0.25)
    finally:
        node.kill()
    return before


def evict(folder: str) -> None:
    os.sync()
    for parent, _, names in os.walk(folder):
        for name in names:
            with open(os.path.join(parent, name), "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def seconds_of(*commands: list[str], folder: str) -> float:
    began = time.monotonic()
    for command in commands:
        subprocess.run(command, cwd=folder, check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - began


def one_round(node: Node, synced: dict[str, int]) -> tuple[float, float]:
    """The seconds of the replay and of the peer."""
    copy = shutil.copytree(node.data, os.path.join(node.folder, "copy"))
    for name, size in synced.items():
        os.truncate(os.path.join(copy, name), size)
    evict(node.folder)
    replay = seconds_of([node.binary, "journal", "replay", copy], folder=copy)
    if filecmp.cmpfiles(node.data, copy, list(synced), shallow=False)[0] != list(synced):
        raise RuntimeError("the replay did not restore every segment")
    evict(node.folder)
    peer = seconds_of(["cp", "--parents", *synced, copy], ["sync", "-f", copy], folder=node.data)
    shutil.rmtree(copy)
    return replay, peer


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--partitions", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    end_on_sigterm()
    with tempfile.TemporaryDirectory(prefix="highwater-replay-") as folder:
        node = Node(folder, os.path.join(arguments.bin, "highwater"), SETTINGS)
        synced = fill(node, arguments.bin, arguments.partitions)
        restored = sum(sizes(node.data, "t-*/*.log").values()) - sum(synced.values())
        replay, peer = map(statistics.median, zip(*(one_round(node, synced) for _ in range(arguments.rounds)), strict=True))
    print(f"{restored / 2**20:.0f} MiB into {len(synced):,} segments: replay {replay:.2f} s, cp and sync {peer:.2f} s")
    return 0


if __name__ == "__main__":
    sys.exit(main())
