"""A single node's device fails amid writes while the node runs on. After a remount and a start, the node must serve every acknowledged
record and take new ones without a manual step. The seed chooses the host, the device's cache, the load and the first request that fails."""

import argparse
import os
import random
import sys
import tempfile
import time
import unittest
from contextlib import ExitStack, suppress

from tests.broker.hosts.host import HOSTS, logs_on_failure
from tests.broker.hosts.ledger import TOPIC, Ledger
from tests.harness.faults.limited_disk import LimitedDisk
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until

# Partitions and batch size, for each way to the disk: shared syncs of segments, the journal, single syncs.
LOADS = [(16, 140_000), (8, 140_000), (16, 2_000), (2, 900_000)]


def is_idle(disk: LimitedDisk) -> bool:
    before = disk.counts()
    time.sleep(0.15)
    return disk.counts() == before


def lost_after_failure(seed: int) -> dict[int, list[int]]:
    chance, host = random.Random(seed), HOSTS[seed % len(HOSTS)]
    partitions, size = chance.choices(LOADS, (2, 2, 1, 1))[0]
    has_cache, rolls = chance.random() < 0.25, chance.random() < 0.1
    ledger = Ledger(partitions)
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix=f"highwater-seed-{seed}-"))
        node = Node(folder, BINARY, {"highwater.cores": chance.choice((1, 1, 2)), "log.roll.ms": 1 if rolls else None,
                                     "metadata.log.dir": chance.choice((None, f"{folder}/metadata"))})
        disk = stack.enter_context(host.disk(node.data, has_cache=has_cache))
        host.adopt(node)
        stack.callback(node.kill)
        stack.enter_context(logs_on_failure(node))
        node.format()
        with node.start().connect() as connection:
            assert connection.create_topic(TOPIC, partitions) == 0
            ledger.wait_writable(connection)
            if chance.random() < 0.9:  # otherwise the node is still creating its journal and its reserve
                until(PATIENCE, "an idle disk", lambda: is_idle(disk))
            for _ in range(chance.choice((0, 0, 0, 6))):  # under a backlog, segments are synced in another way (decision 0025)
                assert not ledger.write(connection, range(partitions), size)
            # A failed commit of the file system is the hardest case, since no data page carries its error.
            in_commit = size > 100_000 and chance.random() < 0.75
            disk.cut_at(chance.randint(1, 8 if in_commit else 60), seed, in_commit)
            with suppress(ConnectionError):  # a node ends with its last log directory
                assert any(ledger.write(connection, range(partitions), size) for _ in range(100)), "the node ignores the failure"
                ledger.write(connection, range(partitions), size)
        node.kill()
        disk.cut(seed)
        disk.restore()
        with node.start().connect() as connection:
            ledger.wait_writable(connection)
            return ledger.lost(connection)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--failures", type=int, default=200)
    parser.add_argument("--seed", type=int, default=0, help="of the first failure")
    arguments = parser.parse_args()
    status = 0
    for host in HOSTS:
        seeds = [seed for seed in range(arguments.seed, arguments.seed + arguments.failures) if HOSTS[seed % len(HOSTS)] == host]
        try:
            losses = {seed: lost for seed in seeds if (lost := lost_after_failure(seed))}
        except unittest.SkipTest as reason:
            print(f"NOT RUN: {host} {reason}")
            continue
        print(f"Linux {os.uname().release}, {host}: {len(losses)} of {len(seeds)} device failures lost acknowledged records", flush=True)
        for seed, lost in losses.items():
            print(f"  seed {seed}, offsets by partition: {lost}")
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
