"""Our broker and one of Apache Kafka keep the same partitions under our controller, and each is killed in turn while
producers wait for all replicas: `mixed_brokers.py --binary PATH --jars DIR --classes DIR [--rounds N]`.

What was acknowledged must be there after each kill (java/Load.java), and at the end both disks hold the same batches."""

import argparse
import json
import os
import subprocess
import sys
import time
from typing import TextIO

from tests.broker.interop.log_files import batches
from tests.harness.apache.interop_node import Conversation, run_alone
from tests.harness.clusters import Cluster
from tests.harness.node import Node
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until

KINDS = {1: "highwater", 2: "apache"}
PREFIX = "load-"
SETTINGS = {
    "offsets.topic.replication.factor": "2",
    # Each broker leads its partitions again soon after it came back.
    "leader.imbalance.check.interval.seconds": "1",
}


def placements(node: Node) -> dict[str, tuple[int, list[int], set[int]]]:
    """Leader, replicas and in-sync replicas of each partition under load, as this broker tells them."""
    done = subprocess.run(["kcat", "-L", "-J", "-b", node.bootstrap], capture_output=True, timeout=PATIENCE)
    if done.returncode != 0:
        return {}
    return {f"{topic['topic']}-{part['partition']}": (part["leader"], [one["id"] for one in part["replicas"]], {one["id"] for one in part["isrs"]})
            for topic in json.loads(done.stdout)["topics"] if topic["topic"].startswith(PREFIX) for part in topic["partitions"]}


def until_whole(cluster: Cluster) -> set[int]:
    """Until every partition is on both brokers and led by its first replica; who leads."""
    seen: dict[str, tuple[int, list[int], set[int]]] = {}

    def look() -> bool:
        seen.clear()
        seen.update(placements(cluster.nodes[1]))
        return bool(seen) and all(in_sync == set(KINDS) and leader == replicas[0] for leader, replicas, in_sync in seen.values())

    try:
        until(PATIENCE, "both brokers having everything", look)
    except AssertionError as problem:
        raise RuntimeError(f"{problem}: {seen}") from None
    return {leader for leader, _, _ in seen.values()}


def compare_disks(cluster: Cluster) -> int:
    """How many batches lie on both disks, byte for byte."""
    here, there = (cluster.nodes[number].data for number in KINDS)
    names = [{name for name in os.listdir(data) if name.startswith(PREFIX)} for data in (here, there)]
    if not names[0] or names[0] != names[1]:
        raise RuntimeError(f"the brokers have other partitions: {names}")
    count = 0
    for name in names[0]:
        ours, theirs = batches(os.path.join(here, name)), batches(os.path.join(there, name))
        if ours != theirs:
            at = next((at for at, pair in enumerate(zip(ours, theirs, strict=False)) if pair[0] != pair[1]), min(len(ours), len(theirs)))
            raise RuntimeError(f"{name}: {len(ours)} batches here, {len(theirs)} at Apache's broker, the first difference in number {at}")
        count += len(ours)
    return count


def run(binary: str, apache: Apache, folder: str, rounds: int, log: TextIO) -> str:
    """Raises RuntimeError with what went wrong; a line per kill goes to `log`."""
    with Cluster(folder, binary, apache, KINDS, SETTINGS) as cluster:
        bootstrap = ",".join(node.bootstrap for node in cluster.brokers())
        load = Conversation(apache, os.path.join(folder, "load.log"), "Load", bootstrap, 1, len(KINDS))
        try:
            load("begin")
            for number in range(rounds):
                for victim in KINDS:
                    if until_whole(cluster) != set(KINDS):
                        raise RuntimeError("one broker leads nothing")
                    load("verify")
                    started = time.monotonic()
                    cluster.nodes[victim].kill()
                    found = load("verify")
                    cluster.nodes[victim].start()
                    print(f"round {number}, {KINDS[victim]} killed, {time.monotonic() - started:.1f} s: {found}", file=log, flush=True)
            found = load("finish")
            until_whole(cluster)
            return f"{2 * rounds} kills, {found}, {compare_disks(cluster)} batches equal on both disks"
        finally:
            load.close()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="kills of each broker")
    return int(run_alone("mixed-brokers", parser, lambda given, apache, folder: run(given.binary, apache, folder, given.rounds, sys.stdout)))


if __name__ == "__main__":
    sys.exit(main())
