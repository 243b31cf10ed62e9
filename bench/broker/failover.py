"""How long a producer waits when a broker dies or freezes, beside Apache Kafka: one topic of one partition on three brokers,
1,000 records a second with acks=all, Kafka's own client with its defaults, both clusters with theirs. Faults take turns
between the clusters; each fault begins when all three replicas are in sync. Apache Kafka needs a quarter of a minute for most
of them, so it may get fewer. unresponsive_leaders.py measures the time until a new leader takes a write; --silent runs only that.

failover.py --binary PATH --jars DIR [--faults N] [--apache-faults N] [--kind KIND | --silent]"""

import argparse
import os
import shutil
import signal
import statistics
import sys
import tempfile
import time
from collections.abc import Callable

from bench.broker.unresponsive_leaders import KINDS, measure_silent_leaders
from tests.harness.apache.interop_node import Conversation
from tests.harness.clusters import CONTROLLER, Cluster, placement_of
from tests.harness.node import Node
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until

HERE = os.path.dirname(os.path.abspath(__file__))
TOPIC, RECORDS_PER_SECOND = "steady", 1000
FROZEN_SECONDS = 3  # at least: whoever goes on sooner was only slow
SETTINGS = {"min.insync.replicas": "2", "offsets.topic.replication.factor": "3"}


class Side:
    """One cluster under load."""

    def __init__(self, name: str, folder: str, binary: str, apache: Apache) -> None:
        self.name = name
        self.cluster = Cluster(os.path.join(folder, name), binary, apache, dict.fromkeys((CONTROLLER, 1, 2, 3), name), SETTINGS)
        self.cluster.__enter__()
        self.cluster.create_topic(TOPIC, [[1, 2, 3]])
        self.until_in_sync()
        bootstrap = ",".join(node.bootstrap for node in self.cluster.brokers())
        self.producer = Conversation(apache, os.path.join(folder, f"{name}-producer.log"), os.path.join(HERE, "Steady.java"),
                                     bootstrap, TOPIC, RECORDS_PER_SECOND)

    def until_in_sync(self) -> None:
        until(PATIENCE, f"{self.name}: three replicas in sync", lambda: len(placement_of(self.cluster, TOPIC).in_sync) == 3)

    def longest_wait(self) -> float:
        """In milliseconds, since the last call."""
        return float(self.producer("longest").split()[0])

    def failed(self) -> int:
        return int(self.producer("failed").split()[1])

    def suffer(self, fault: Callable[[Node], Callable[[], object]], who: str) -> float:
        """The longest wait of the producer in a fault; all is whole again afterwards."""
        self.until_in_sync()
        time.sleep(1)
        place = placement_of(self.cluster, TOPIC)
        number = place.leader if who == "leader" else next(one for one in place.replicas if one != place.leader)
        self.longest_wait()
        heal = fault(self.cluster.nodes[number])
        until(PATIENCE, f"{self.name}: a set without broker {number}", lambda: number not in placement_of(self.cluster, TOPIC, number).in_sync)
        waited = self.longest_wait()
        # The producer may still be on its way to the new leader.
        while True:
            time.sleep(0.5)
            latest = self.longest_wait()
            waited = max(waited, latest)
            if latest < 250:
                break
        heal()
        return waited

    def close(self) -> None:
        self.producer.close()
        self.cluster.__exit__()


def kill(node: Node) -> Callable[[], object]:
    node.kill()
    return node.start


def freeze(node: Node) -> Callable[[], object]:
    process = node.process
    if process is None:
        raise RuntimeError(f"node {node.number} does not run")
    process.send(signal.SIGSTOP)
    thaws = time.monotonic() + FROZEN_SECONDS

    def go_on() -> None:
        time.sleep(max(0.0, thaws - time.monotonic()))
        process.send(signal.SIGCONT)

    return go_on


def stop(node: Node) -> Callable[[], object]:
    node.stop()
    return node.start


FAULTS = {
    "a leader is killed": (kill, "leader"),
    "a follower is killed": (kill, "follower"),
    "a follower freezes": (freeze, "follower"),
    "a leader is stopped": (stop, "leader"),
}
GATES = (("median", 1 / 10), ("p99", 1 / 5))


def figures(waits: list[float]) -> dict[str, float]:
    return {"median": statistics.median(waits), "p99": sorted(waits)[min(len(waits) - 1, int(0.99 * len(waits)))]}


def measure(binary: str, apache: Apache, folder: str, faults: dict[str, int], kinds: list[str]) -> list[str]:
    """Prints the figures; gives the gates that were missed."""
    sides: list[Side] = []
    missed = []
    try:
        sides.extend(Side(name, folder, binary, apache) for name in ("highwater", "apache"))
        for what in kinds:
            fault, who = FAULTS[what]
            waits: dict[str, list[float]] = {side.name: [] for side in sides}
            for turn in range(max(faults.values())):
                for side in sides:
                    if turn < faults[side.name]:
                        waits[side.name].append(side.suffer(fault, who))
            found = {name: figures(one) for name, one in waits.items()}
            print(f"{what}; the producer's longest wait in ms:")
            for name, one in found.items():
                print(f"  {name:10} median {one['median']:8.0f}   p99 {one['p99']:8.0f}   of {faults[name]} times", flush=True)
            for figure, limit in GATES if fault is not stop else ():
                ratio = found["highwater"][figure] / found["apache"][figure]
                if ratio > limit:
                    missed.append(f"{what}: {figure}")
                print(f"  {'held  ' if ratio <= limit else 'MISSED'} {figure}: {ratio:.3f} of Apache's, <= {limit:.3g}")
        for side in sides:
            print(f"records that {side.name}'s producer gave up: {side.failed()}")
        if sides[0].failed() > 0:
            missed.append("records were given up")
        return missed
    finally:
        for side in sides:
            side.close()


def measure_failover(binary: str, jars: str, faults: int = 10, apache_faults: int = 3, kinds: list[str] | None = None) -> list[str]:
    folder = tempfile.mkdtemp(prefix="highwater-failover-")
    print("\nfailover: 1,000 records a second with acks=all on three brokers")
    try:
        return measure(binary, Apache(jars, "."), folder, {"highwater": faults, "apache": min(faults, apache_faults)}, kinds or list(FAULTS))
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    parser.add_argument("--jars", required=True)
    parser.add_argument("--faults", type=int, default=10, help="of each kind")
    parser.add_argument("--apache-faults", type=int, default=10, help="of each kind, at most as many")
    only = parser.add_mutually_exclusive_group()
    only.add_argument("--kind", action="append", choices=[*FAULTS, *KINDS], help="only faults of this kind; may be given again")
    only.add_argument("--silent", action="store_true", help="only the time until a new leader takes a write; with --apache-faults 0, on Highwater alone")
    arguments = parser.parse_args()
    missed = []
    for known, measure_kinds in ({} if arguments.silent else FAULTS, measure_failover), (KINDS, measure_silent_leaders):
        if kinds := [kind for kind in known if kind in (arguments.kind or known)]:
            missed += measure_kinds(arguments.binary, arguments.jars, arguments.faults, arguments.apache_faults, kinds)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
