"""Stock producers at 1, 100 and 1,000 partitions with three replicas: the Java client and librdkafka, each with its default
settings, which include acks=all. Without keys both clients fill a batch for one partition at a time; with keys every
partition gets records all the time, so batches are small. The goal is that 1,000 partitions reach 70 % of the rate of one.

producers.py --bin DIR [--jars DIR] [--rounds N] [--seconds S] [--partitions N ...] [--only TEXT] [--server apache]"""

import argparse
import glob
import os
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable
from contextlib import ExitStack

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "tests", "support"), os.path.join(HERE, "..", "tests", "interop")]

from cell import Conversation  # noqa: E402
from servers import Apache  # noqa: E402
from standing import BROKERS, Standing, end_on_sigterm  # noqa: E402
from waiting import PATIENCE, until  # noqa: E402

VALUE_BYTES = 1000
LEAD_IN_SECONDS = 1.0
JAVA_WARM_UP_SECONDS = 3.0
GOAL = 0.7

# Takes the arguments of rdkafka_saturate.cc; returns bytes per second.
Producer = Callable[..., str]


def librdkafka(binaries: str) -> Producer:
    def run(*words: object) -> str:
        command = [os.path.join(binaries, "rdkafka_saturate"), *map(str, words)]
        return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, timeout=2 * PATIENCE).stdout
    return run


def create_topic(cluster: Standing, partitions: int) -> str:
    """Leaders are spread evenly."""
    topic = f"producers-{next(cluster.numbers)}"
    cluster.create_topic(topic, [[BROKERS[(index + step) % len(BROKERS)] for step in range(len(BROKERS))] for index in range(partitions)])

    def is_everywhere() -> bool:
        return all(len(glob.glob(os.path.join(node.data, f"{topic}-*", "*.log"))) == partitions for node in cluster.brokers())

    until(PATIENCE, f"all replicas of {topic}", is_everywhere)
    return topic


def measure(cluster: Standing, producers: dict[str, Producer], loads: list[tuple[str, str]], topic: str, seconds: float) -> list[float]:
    """MB/s of each load."""
    bootstrap = ",".join(node.bootstrap for node in cluster.brokers())
    return [float(producers[client](bootstrap, topic, VALUE_BYTES, keys, LEAD_IN_SECONDS, seconds)) / 1e6 for client, keys in loads]


def report(loads: list[tuple[str, str]], rates: dict[int, list[list[float]]]) -> bool:
    """Returns whether every load met the goal."""
    print(f"{'MB/s at partitions':22}" + "".join(f"{count:8,}" for count in rates))
    is_met = True
    for number, load in enumerate(loads):
        medians = [statistics.median(one[number] for one in rounds) for rounds in rates.values()]
        ratio = medians[-1] / medians[0]
        is_met &= ratio >= GOAL
        print(f"{', '.join(load):22}" + "".join(f"{rate:8.0f}" for rate in medians)
              + f"  {'held  ' if ratio >= GOAL else 'MISSED'} {ratio:.2f} of the first, at least {GOAL}")
    return is_met


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--jars", default="")
    parser.add_argument("--rounds", type=int, default=2)
    parser.add_argument("--seconds", type=float, default=2)
    parser.add_argument("--partitions", type=int, nargs="+", default=[1, 100, 1000])
    parser.add_argument("--only", default="", help="only the loads whose name contains this")
    parser.add_argument("--server", choices=("highwater", "apache"), default="highwater")
    return parser.parse_args()


def main() -> int:
    arguments = parse()
    end_on_sigterm()
    apache = Apache(arguments.jars, ".") if arguments.jars else None
    clients = ["Java", "librdkafka"] if apache else ["librdkafka"]
    loads = [(client, keys) for client in clients for keys in ("unkeyed", "keyed") if arguments.only in f"{client}, {keys}"]
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-producers-"))
        cluster = stack.enter_context(Standing(arguments.server, folder, arguments.bin, apache))
        # They stay to the end: freeing the blocks of 3,000 files keeps a disk busy for longer than a window.
        topics = {count: create_topic(cluster, count) for count in arguments.partitions}
        producers = {"librdkafka": librdkafka(arguments.bin)}
        if any(client == "Java" for client, _ in loads):
            java = Conversation(apache, os.path.join(folder, "java.log"), os.path.join(HERE, "java", "Saturate.java"))
            stack.callback(java.close)
            producers["Java"] = java
            measure(cluster, producers, [("Java", "keyed")], topics[arguments.partitions[0]], JAVA_WARM_UP_SECONDS)
        rates: dict[int, list[list[float]]] = {count: [] for count in arguments.partitions}
        for _ in range(arguments.rounds):
            for count, rounds in rates.items():
                rounds.append(measure(cluster, producers, loads, topics[count], arguments.seconds))
    if apache is None:
        print("NOT RUN: the Java producer, which needs --jars")
    return 0 if report(loads, rates) else 1


if __name__ == "__main__":
    sys.exit(main())
