"""Durable 64 KiB writes to one partition of one broker, beside the disk's rate for synced writes and beside Apache Kafka with its
defaults, which does not sync. A second Highwater runs with highwater.large.write.bytes=0, to show what direct and overlapped
writes gain, and that a consumer at the end of the log does not pay for them. All take turns; figures are medians.

large_writes.py --bin DIR [--jars DIR] [--rounds N] [--warm SECONDS]"""

import argparse
import os
import statistics
import sys
import tempfile
import time
from collections import defaultdict
from contextlib import ExitStack

from bench.broker.brokers import WINDOW_SECONDS, Apache, Broker, Highwater
from bench.broker.disk_floors import direct_rate
from bench.broker.loaded_cluster import end_on_sigterm
from tests.harness.wire.kafka_wire import Connection

REQUESTS_IN_FLIGHT = (32, 128)
TAILED_VALUE_BYTES, TAILED_PER_SECOND = 250_000, 200
# After a stall, all records that are due go into one batch.
SETTINGS = {"message.max.bytes": str(64 << 20)}
WARM_UP_WINDOW_SECONDS = 5
RATE_GOAL, CPU_GOAL = 2, 0.25  # of Apache's, with the fewest requests in flight

# Of each name and figure, one value per round.
Samples = dict[tuple[str, str], list[float]]


def produce(broker: Broker, in_flight: int, samples: Samples) -> None:
    result = broker.measure({"mode": "produce", "bytes": 65536, "window": in_flight}, WINDOW_SECONDS)
    samples[broker.name, f"MB/s, {in_flight} in flight"].append(result["mb_per_s"])
    samples[broker.name, f"CPU s/GB, {in_flight} in flight"].append(result["cpu_ns"] / result["bytes"])


def tail(broker: Broker, samples: Samples) -> None:
    """The time from a producer to a consumer, for records that are large writes by themselves."""
    broker.topics += 1
    topic = f"tailed-{broker.topics}"
    with Connection(broker.port) as connection:
        connection.create_topic(topic, 1)
    result = broker.load("steady", topic, WINDOW_SECONDS, rate=TAILED_PER_SECOND, value=TAILED_VALUE_BYTES)
    broker.delete(topic)
    samples[broker.name, "to a consumer, median ms"].append(result["p50_us"] / 1e3)


def measure(folder: str, ours: list[Broker], apache: list[Broker], rounds: int) -> Samples:
    samples: Samples = defaultdict(list)
    for _ in range(rounds):
        for in_flight in REQUESTS_IN_FLIGHT:
            samples["disk", "MB/s of synced writes"].append(direct_rate(folder))
            for broker in ours + apache:
                produce(broker, in_flight, samples)
        for broker in ours:
            tail(broker, samples)
    return samples


def report(samples: Samples) -> bool:
    """Returns whether the goals are met."""
    medians = {key: statistics.median(values) for key, values in samples.items()}
    for (name, figure), values in sorted(samples.items()):
        print(f"{name:24}{figure:28}{medians[name, figure]:9.2f}   ({min(values):.2f} to {max(values):.2f})")
    load = f"{REQUESTS_IN_FLIGHT[0]} in flight"
    ours = medians["Highwater", f"MB/s, {load}"]
    print(f"       {ours / medians['disk', 'MB/s of synced writes']:.2f} of the disk's rate, {load}")
    if ("Apache", f"MB/s, {load}") not in medians:
        print("NOT RUN: the comparison with Apache Kafka, which needs --jars")
        return True
    rate = ours / medians["Apache", f"MB/s, {load}"]
    print(f"{'held  ' if rate >= RATE_GOAL else 'MISSED'} {rate:.2f} of Apache's rate, at least {RATE_GOAL}")
    cpu = medians["Highwater", f"CPU s/GB, {load}"] / medians["Apache", f"CPU s/GB, {load}"]
    print(f"{'held  ' if cpu <= CPU_GOAL else 'MISSED'} {cpu:.2f} of Apache's CPU per GB, at most {CPU_GOAL}")
    return rate >= RATE_GOAL and cpu <= CPU_GOAL


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--jars", default="")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--warm", type=float, default=50, help="seconds of load before Apache is measured")
    arguments = parser.parse_args()
    end_on_sigterm()
    rawgen = os.path.join(arguments.bin, "rawgen")
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-large-writes-"))
        ours: list[Broker] = []
        for name, extra in (("Highwater", {}), ("Highwater, turned off", {"highwater.large.write.bytes": "0"})):
            ours.append(Highwater(arguments.bin, os.path.join(folder, str(len(ours))), "fsync", rawgen, name=name, extra=SETTINGS | extra))
            stack.callback(ours[-1].stop)
        apache: list[Broker] = []
        if arguments.jars:
            apache.append(Apache(arguments.jars, os.path.join(folder, "apache"), "page-cache", rawgen))
            stack.callback(apache[0].stop)
            end = time.monotonic() + arguments.warm
            while time.monotonic() < end:
                apache[0].measure({"mode": "produce", "bytes": 65536, "window": REQUESTS_IN_FLIGHT[0]}, WARM_UP_WINDOW_SECONDS)
        samples = measure(folder, ours, apache, arguments.rounds)
    return 0 if report(samples) else 1


if __name__ == "__main__":
    sys.exit(main())
