"""What replication costs beside Apache Kafka: acks=all on three brokers, both clusters with their defaults. Ours is durable,
a record that is acknowledged is on the disks of all in-sync replicas; Apache's is in their page caches. Both clusters stand
at the same time and are loaded in turns, there and back; figures are medians over the windows of one cluster.

What limits ours is the disk, which all three brokers share here: each record is written and synced three times, so that a
cluster cannot take more than a third of what the disk does. That rate is printed first. Apache does not wait for the disk;
what limits it is the CPU.

replication.py --bin DIR --jars DIR [--folder DIR] [--rounds N]"""

import argparse
import shutil
import statistics
import sys
import tempfile
import time

from bench.broker.loaded_cluster import BROKERS, LoadedCluster, disk_rate, end_on_sigterm
from tests.harness.servers import Apache

PRODUCE = {"bytes": 65536, "window": 16}
PRODUCE_SECONDS, STEADY_SECONDS = 2.0, 4.0
RECORDS_PER_SECOND = 5000
GATES = (("mb_per_s", "at least", 2), ("cpu_s_per_gb", "at most", 1 / 4), ("p99_ms", "at most", 1 / 2))

Figures = dict[str, float]


def produce(cluster: LoadedCluster, seconds: float) -> Figures:
    """One client for each leader, as fast as it goes."""
    topics = cluster.new_topics(BROKERS)
    before = cluster.cpu_seconds()
    results = cluster.load("produce", topics, seconds=seconds, **PRODUCE)
    spent = cluster.cpu_seconds() - before
    cluster.delete(topics)
    return {"mb_per_s": sum(one["mb_per_s"] for one in results), "cpu_s_per_gb": spent / (sum(one["bytes"] for one in results) / 1e9)}


def steady(cluster: LoadedCluster, seconds: float) -> Figures:
    """A producer and a consumer of one partition."""
    topics = cluster.new_topics(BROKERS[:1])
    [result] = cluster.load("steady", topics, seconds=seconds, rate=RECORDS_PER_SECOND)
    cluster.delete(topics)
    return {"p50_ms": result["p50_us"] / 1e3, "p99_ms": result["p99_us"] / 1e3}


def warm_up(cluster: LoadedCluster, seconds: float) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        produce(cluster, PRODUCE_SECONDS)
        steady(cluster, 1)


def medians(windows: list[Figures]) -> Figures:
    return {figure: statistics.median(window[figure] for window in windows) for figure in windows[0]}


def measure(clusters: list[LoadedCluster], rounds: int) -> dict[str, Figures]:
    found: dict[str, Figures] = {cluster.name: {} for cluster in clusters}
    for work, seconds in ((produce, PRODUCE_SECONDS), (steady, STEADY_SECONDS)):
        windows: dict[str, list[Figures]] = {cluster.name: [] for cluster in clusters}
        for _ in range(rounds):
            for cluster in clusters + clusters[::-1]:
                windows[cluster.name].append(work(cluster, seconds))
        for name, of_one in windows.items():
            found[name] |= medians(of_one)
    return found


def judge(found: dict[str, Figures]) -> list[str]:
    """Prints figures and ratios; gives the gates that were missed."""
    missed = []
    for name, figures in found.items():
        print(f"  {name:10} {figures['mb_per_s']:6.0f} MB/s, {figures['cpu_s_per_gb']:6.2f} s of CPU per GB on all brokers; "
              f"end to end at {RECORDS_PER_SECOND:,} records/s: median {figures['p50_ms']:.2f} ms, p99 {figures['p99_ms']:.2f} ms")
    if "apache" not in found:
        return []
    for figure, bound, limit in GATES:
        ratio = found["highwater"][figure] / found["apache"][figure]
        held = ratio >= limit if bound == "at least" else ratio <= limit
        print(f"  {'held  ' if held else 'MISSED'} {figure}: {ratio:.3f} of Apache's, {bound} {limit}")
        if not held:
            missed.append(f"replication: {figure}")
    return missed


def measure_replication(binaries: str, jars: str, rounds: int = 3, warm: float = 25, parent: str | None = None) -> list[str]:
    folder = tempfile.mkdtemp(prefix="highwater-replication-", dir=parent)
    print(f"\nreplication: three brokers, acks=all; the disk takes {disk_rate(folder):.0f} MB/s", flush=True)
    apache = Apache(jars, ".") if jars else None
    clusters: list[LoadedCluster] = []
    try:
        for name in ("highwater", "apache") if jars else ("highwater",):
            cluster = LoadedCluster(name, folder, binaries, apache)
            clusters.append(cluster)
            cluster.__enter__()
            warm_up(cluster, warm if name == "apache" else min(4, warm))
        return judge(measure(clusters, rounds))
    finally:
        for cluster in clusters:
            cluster.__exit__()
        shutil.rmtree(folder, ignore_errors=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--jars", default="")
    parser.add_argument("--folder", help="where the logs lie; the system's folder for such files without it")
    parser.add_argument("--rounds", type=int, default=3, help="each is two windows of each cluster")
    parser.add_argument("--warm", type=float, default=25, help="seconds of load before Apache is measured")
    arguments = parser.parse_args()
    end_on_sigterm()
    return 1 if measure_replication(arguments.bin, arguments.jars, arguments.rounds, arguments.warm, arguments.folder) else 0


if __name__ == "__main__":
    sys.exit(main())
