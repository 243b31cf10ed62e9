"""How long the partitions of a killed broker are without a leader: from kill -9 until the new leader of each answers for it,
for one partition and for 3,000. The brokers take turns in leading and dying; each dies when all replicas are in sync.

new_leaders.py --bin DIR [--jars DIR] [--folder DIR] [--rounds N]"""

import argparse
import shutil
import statistics
import struct
import sys
import tempfile
import time

from bench.broker.loaded_cluster import BROKERS, LoadedCluster, end_on_sigterm
from tests.harness.clusters import placements_of
from tests.harness.node import Node
from tests.harness.servers import Apache
from tests.harness.waiting import until
from tests.harness.wire.kafka_wire import Connection, string

MANY = 3000
SECONDS_MORE = 2
PATIENCE = 180


def answers_for_all(cluster: LoadedCluster, leader: int, topic: str, partitions: list[int]) -> bool:
    """Whether that broker tells the end of each, as only a leader does."""
    wanted = b"".join(struct.pack(">iq", index, -1) for index in partitions)
    with Connection(cluster.nodes[leader].port) as connection:
        answer = connection.call(2, 1, struct.pack(">ii", -1, 1) + string(topic) + struct.pack(">i", len(partitions)) + wanted)
    answer.take("i"), answer.string()
    return all(answer.take("ihqq")[1] == 0 for _ in range(answer.take("i")))


def are_led(cluster: LoadedCluster, topic: str, without: int) -> bool:
    """By others than the broker that died."""
    partitions: dict[int, list[int]] = {}
    for index, place in enumerate(placements_of(cluster, topic, without)):
        partitions.setdefault(place.leader, []).append(index)
    led = bool(partitions) and -1 not in partitions and without not in partitions
    return led and all(answers_for_all(cluster, leader, topic, indexes) for leader, indexes in partitions.items())


def count_logs(broker: Node) -> int:
    """That are open there: metadata calls a replica in sync before its broker has made the log."""
    with Connection(broker.port) as connection:
        answer = connection.call(35, 1, struct.pack(">i", -1))
    answer.take("i")
    count = 0
    for _ in range(answer.take("i")):
        answer.take("h"), answer.string()
        for _ in range(answer.take("i")):
            answer.string()
            logs = answer.take("i")
            answer.bytes(logs * struct.calcsize(">iqqb"))
            count += logs
    return count


def are_whole(cluster: LoadedCluster, topic: str, partitions: int) -> bool:
    places = placements_of(cluster, topic)
    return len(places) == partitions and all(len(place.in_sync) == len(BROKERS) for place in places)


def seconds_without_leader(cluster: LoadedCluster, partitions: int, rounds: int) -> float:
    """The median."""
    topics = cluster.new_topics(BROKERS[:1], partitions)
    [topic] = topics.values()
    until(PATIENCE, f"{cluster.name}: logs everywhere", lambda: all(count_logs(broker) >= partitions for broker in cluster.brokers()))
    waits = []
    for _ in range(rounds):
        until(PATIENCE, f"{cluster.name}: all replicas in sync", lambda: are_whole(cluster, topic, partitions))
        leader = placements_of(cluster, topic)[0].leader
        began = time.monotonic()
        cluster.nodes[leader].kill()
        until(PATIENCE, f"{cluster.name}: new leaders", lambda: are_led(cluster, topic, leader), is_timed=True)
        waits.append(time.monotonic() - began)
        cluster.nodes[leader].start()
    until(PATIENCE, f"{cluster.name}: all replicas in sync", lambda: are_whole(cluster, topic, partitions))
    return statistics.median(waits)


def measure_new_leaders(binaries: str, jars: str, rounds: int = 3, parent: str | None = None) -> list[str]:
    folder = tempfile.mkdtemp(prefix="highwater-new-leaders-", dir=parent)
    print(f"\nnew leaders: 1 and {MANY:,} partitions of a killed broker", flush=True)
    missed = []
    try:
        for name in ("highwater", "apache") if jars else ("highwater",):
            cluster = LoadedCluster(name, folder, binaries, Apache(jars, ".") if jars else None)
            with cluster:
                one = seconds_without_leader(cluster, 1, rounds)
                many = seconds_without_leader(cluster, MANY, rounds)
            print(f"  {name:10} one partition {one * 1e3:6.0f} ms, {MANY:,} partitions {many * 1e3:6.0f} ms", flush=True)
            if name == "highwater":
                held = many - one <= SECONDS_MORE
                print(f"  {'held  ' if held else 'MISSED'} {many - one:.2f} s more, at most {SECONDS_MORE}", flush=True)
                missed += [] if held else ["new leaders: 3,000 partitions"]
        return missed
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--jars", default="", help="with them, Apache's figures are printed beside")
    parser.add_argument("--folder", help="where the logs lie; the system's folder for such files without it")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    end_on_sigterm()
    return 1 if measure_new_leaders(arguments.bin, arguments.jars, arguments.rounds, arguments.folder) else 0


if __name__ == "__main__":
    sys.exit(main())
