"""How fast a follower comes back that missed two gigabytes, beside Apache Kafka: one broker of three is killed, the others
take the bytes on several partitions, and it is started again. Counted is the time from the start of its process until all its
replicas are in sync. Ours are on its disk then, which sets the limit and is measured first; Apache's are in its page cache. The
clusters take turns.

follower_catch_up.py --bin DIR --jars DIR [--folder DIR] [--rounds N]"""

import argparse
import os
import shutil
import statistics
import sys
import tempfile
import time

from bench.broker.loaded_cluster import LoadedCluster, disk_rate, end_on_sigterm
from tests.harness.clusters import placements_of
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until

MISSED_BYTES = 2_000_000_000
KILLED, LEADERS, PARTITIONS = 3, (1, 2), 4
GATE = 2


def in_sync(cluster: LoadedCluster, topics: dict[int, str]) -> int:
    """How many replicas of the killed broker are."""
    return sum(KILLED in place.in_sync for topic in topics.values() for place in placements_of(cluster, topic, KILLED))


def come_back(cluster: LoadedCluster) -> dict[str, float]:
    """Seconds from the start of the process, and from when it listened; bytes that it missed."""
    topics, whole = cluster.new_topics(LEADERS, PARTITIONS), len(LEADERS) * PARTITIONS
    until(PATIENCE, f"{cluster.name}: whole sets", lambda: in_sync(cluster, topics) == whole)
    broker = cluster.nodes[KILLED]
    broker.kill()
    until(PATIENCE, f"{cluster.name}: sets without broker {KILLED}", lambda: in_sync(cluster, topics) == 0)
    missed = 0
    while missed < MISSED_BYTES:
        results = cluster.load("produce", topics, seconds=2, partitions=PARTITIONS, bytes=65536, window=16)
        missed += sum(one["bytes"] for one in results)
    os.sync()  # whoever comes back has the disk for itself
    began = time.monotonic()
    broker.start()
    listened = time.monotonic()
    until(PATIENCE, f"{cluster.name}: broker {KILLED} in sync again", lambda: in_sync(cluster, topics) == whole)
    ended = time.monotonic()
    cluster.delete(topics, wait_for_files=False)
    time.sleep(2)  # most files go at once, and are not written to the disk in the other cluster's turn
    os.sync()
    return {"missed": missed, "whole": ended - began, "copying": ended - listened}


def measure_comeback(binaries: str, jars: str, rounds: int = 1, parent: str | None = None) -> list[str]:
    folder = tempfile.mkdtemp(prefix="highwater-comeback-", dir=parent)
    print(f"\ncomeback: a follower that missed {MISSED_BYTES / 1e9:g} GB; the disk takes {disk_rate(folder):.0f} MB/s", flush=True)
    apache = Apache(jars, ".") if jars else None
    clusters: list[LoadedCluster] = []
    rates: dict[str, float] = {}
    try:
        for name in ("highwater", "apache") if jars else ("highwater",):
            clusters.append(LoadedCluster(name, folder, binaries, apache))
            clusters[-1].__enter__()
        found: dict[str, list[dict[str, float]]] = {cluster.name: [] for cluster in clusters}
        for _ in range(rounds):
            for cluster in clusters:
                found[cluster.name].append(come_back(cluster))
        for name, times in found.items():
            rates[name] = statistics.median(one["missed"] / 1e6 / one["whole"] for one in times)
            copying = statistics.median(one["missed"] / 1e6 / one["copying"] for one in times)
            print(f"  {name:10} {rates[name]:6.0f} MB/s from the start of the process until in sync, {copying:6.0f} MB/s since it listened")
    finally:
        for cluster in clusters:
            cluster.__exit__()
        shutil.rmtree(folder, ignore_errors=True)
    if "apache" not in rates:
        return []
    ratio = rates["highwater"] / rates["apache"]
    print(f"  {'held  ' if ratio >= GATE else 'MISSED'} {ratio:.2f} of Apache's rate, at least {GATE}")
    return [] if ratio >= GATE else ["comeback: rate"]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--jars", default="")
    parser.add_argument("--folder", help="where the logs lie; the system's folder for such files without it")
    parser.add_argument("--rounds", type=int, default=1, help="two minutes each, most of them for the load")
    arguments = parser.parse_args()
    end_on_sigterm()
    return 1 if measure_comeback(arguments.bin, arguments.jars, arguments.rounds, arguments.folder) else 0


if __name__ == "__main__":
    sys.exit(main())
