"""How long no topic can be made when the active controller dies, beside Apache Kafka: three nodes each, every node broker and
controller, both with their defaults. Topics are made all the time; `kill -9` of the active controller, and then a topic is asked
for through each of the two others: what counts is the first that is acknowledged. The clusters take turns.

quorum.py --binary PATH --jars DIR [--kills N]"""

import argparse
import os
import shutil
import statistics
import sys
import tempfile
import threading
import time

from tests.harness.clusters import Cluster
from tests.harness.node import BOTH, Node
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

NODES = (1, 2, 3)
GATE = 1 / 3
EPOCHS_MAX = 2  # for one death
NO_ERROR, TOPIC_EXISTS = 0, 36


class Asker(threading.Thread):
    """Makes topics through one broker, until it is told to end or `most` are made."""

    def __init__(self, member: Node, prefix: str, most: int = 1 << 30) -> None:
        super().__init__(daemon=True)
        self.member, self.prefix, self.most = member, prefix, most
        self.ending = threading.Event()
        self.made: list[str] = []
        self.first = 0.0
        self.start()

    def run(self) -> None:
        while not self.ending.is_set() and len(self.made) < self.most:
            name = f"{self.prefix}-{len(self.made)}"
            try:
                with Connection(self.member.port, timeout=30) as client:
                    while client.create_topic(name, 1, 10_000, wait=False) not in (NO_ERROR, TOPIC_EXISTS):
                        time.sleep(0.005)
                self.first = self.first or time.monotonic()
                self.made.append(name)
            except OSError:
                if self.member.process is None:
                    return
                time.sleep(0.005)


class Side:
    def __init__(self, kind: str, folder: str, binary: str, apache: Apache) -> None:
        self.kind, self.turn = kind, 0
        self.quorum = Cluster(os.path.join(folder, kind), binary, apache, dict.fromkeys(NODES, kind), roles=BOTH)
        self.quorum.start()
        self.made: list[str] = []

    def suffer(self) -> tuple[float, int]:
        """Seconds without a new topic, and how many epochs the quorum went through."""
        self.turn += 1
        busy = [Asker(member, f"{self.turn}-busy-{member.number}") for member in self.quorum.running()]
        until(PATIENCE, f"{self.kind}: topics being made", lambda: all(len(asker.made) >= 3 for asker in busy))
        before = self.quorum.describe()
        victim = int(before["LeaderId"])
        killed = time.monotonic()
        self.quorum.kill(victim)
        askers = [Asker(member, f"{self.turn}-next-{member.number}", 1) for member in self.quorum.running()]
        until(PATIENCE, f"{self.kind}: a topic without node {victim}", lambda: any(asker.first for asker in askers))
        seconds = min(asker.first for asker in askers if asker.first) - killed
        for asker in busy + askers:
            asker.ending.set()
        for asker in busy + askers:
            asker.join()
            self.made += asker.made
        # Who comes back is no reason for an election either.
        self.quorum.start([victim])
        after = until(PATIENCE, f"{self.kind}: a leader", self.quorum.describe)
        return seconds, int(after["LeaderEpoch"]) - int(before["LeaderEpoch"])

    def lost(self) -> int:
        """Topics that were acknowledged and are not there."""
        with Connection(self.quorum.running()[0].port) as client:
            found = client.metadata(self.made, create=False)[1]
        return sum(error != 0 for error, _ in found.values())

    def close(self) -> None:
        self.quorum.close()


def measure_quorum(binary: str, jars: str, kills: int = 20) -> list[str]:
    """Prints the figures; gives the gates that were missed."""
    folder = tempfile.mkdtemp(prefix="highwater-quorum-")
    print(f"\nquorum: {kills} kills of the active controller of three; ms until the next topic is acknowledged")
    sides: list[Side] = []
    missed = []
    try:
        sides.extend(Side(kind, folder, binary, Apache(jars, ".")) for kind in ("highwater", "apache"))
        told: dict[str, list[tuple[float, int]]] = {side.kind: [] for side in sides}
        for _ in range(kills):
            for side in sides:
                told[side.kind].append(side.suffer())
            print("  " + ", ".join(f"{kind} {1000 * waits[-1][0]:.0f}" for kind, waits in told.items()), file=sys.stderr, flush=True)
        medians = {}
        for side in sides:
            waits = sorted(1000 * seconds for seconds, _ in told[side.kind])
            epochs = max(count for _, count in told[side.kind])
            medians[side.kind] = statistics.median(waits)
            lost = side.lost()
            print(f"  {side.kind:10} median {medians[side.kind]:7.0f}   longest {waits[-1]:7.0f}   epochs for one death, at most {epochs}   "
                  f"of {len(side.made)} topics lost: {lost}", flush=True)
            if side.kind == "highwater" and (lost or epochs > EPOCHS_MAX):
                missed.append("quorum: topics lost, or needless elections")
        ratio = medians["highwater"] / medians["apache"]
        print(f"  {'held  ' if ratio <= GATE else 'MISSED'} median: {ratio:.3f} of Apache's, <= {GATE:.3g}")
        if ratio > GATE:
            missed.append("quorum: median")
        return missed
    finally:
        for side in sides:
            side.close()
        shutil.rmtree(folder, ignore_errors=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    parser.add_argument("--jars", required=True)
    parser.add_argument("--kills", type=int, default=20, help="of each cluster's active controller")
    arguments = parser.parse_args()
    return 1 if measure_quorum(arguments.binary, arguments.jars, arguments.kills) else 0


if __name__ == "__main__":
    sys.exit(main())
