"""Transactions beside Apache Kafka: 100 a second, each with a record in every one of 10 partitions. How long it takes from the
begin of a transaction until a committed reader has its records, and what one costs the server. Ours is durable: a transaction
is committed when its records, its decision and its markers are on the disk. Apache's are in the page cache.

transactions.py --bin DIR --jars DIR [--folder DIR]"""

import argparse
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
from typing import Any

from bench.broker.brokers import CLIENT_CPU, Apache, Highwater
from bench.broker.loaded_cluster import end_on_sigterm
from tests.harness.wire.kafka_wire import Connection, leader_of

TOPIC, PARTITIONS, RATE = "transactions", 10, 100
WINDOW_SECONDS, ROUNDS = 8, 3
WARM_SECONDS = {"Highwater": 3, "Apache": 25}
GATES = (("p99_ms", 1 / 2), ("cpu_us", 1 / 4))

Figures = dict[str, float]


def load(broker: Any, binaries: str, seconds: int) -> Figures:
    before = broker.cpu_ns()
    words = [f"127.0.0.1:{broker.port}", TOPIC, str(PARTITIONS), str(RATE), str(seconds)]
    done = subprocess.run(["taskset", "-c", CLIENT_CPU, os.path.join(binaries, "txn_load"), *words], capture_output=True, text=True,
                          timeout=seconds + 120)
    if done.returncode != 0:
        raise RuntimeError(f"{broker.name}: {done.stderr.strip()}")
    figures: Figures = json.loads(done.stdout)
    return figures | {"cpu_us": (broker.cpu_ns() - before) / 1e3 / figures["transactions"]}


def measure(brokers: list[Any], binaries: str) -> dict[str, Figures]:
    windows: dict[str, list[Figures]] = {broker.name: [] for broker in brokers}
    for broker in brokers:
        with Connection(broker.port) as connection:
            connection.create_topic(TOPIC, PARTITIONS)
            leader_of(connection, TOPIC, PARTITIONS - 1)
        load(broker, binaries, WARM_SECONDS[broker.name])
    for _ in range(ROUNDS):
        for broker in brokers + brokers[::-1]:
            windows[broker.name].append(load(broker, binaries, WINDOW_SECONDS))
    return {name: {figure: statistics.median(one[figure] for one in of_one) for figure in of_one[0]} for name, of_one in windows.items()}


def measure_transactions(binaries: str, jars: str, folder: str) -> list[str]:
    """Prints the figures; gives the gates that were missed."""
    print(f"\ntransactions: {RATE} a second over {PARTITIONS} partitions", flush=True)
    rawgen = os.path.join(binaries, "rawgen")
    brokers: list[Any] = []
    try:
        brokers.append(Highwater(binaries, os.path.join(folder, "txn-highwater"), "fsync", rawgen))
        if jars:
            brokers.append(Apache(jars, os.path.join(folder, "txn-apache"), "page-cache", rawgen))
        found = measure(brokers, binaries)
    finally:
        for broker in brokers:
            broker.stop()
    for name, figures in found.items():
        print(f"  {name:10} begin to committed reader: median {figures['p50_ms']:.2f} ms, p99 {figures['p99_ms']:.2f} ms; "
              f"{figures['cpu_us']:.0f} us of CPU for a transaction")
    missed = []
    for figure, limit in GATES if len(found) == 2 else ():
        ratio = found["Highwater"][figure] / found["Apache"][figure]
        print(f"  {'held  ' if ratio <= limit else 'MISSED'} {figure}: {ratio:.3f} of Apache's, at most {limit}")
        if ratio > limit:
            missed.append(f"transactions: {figure}")
    return missed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--jars", default="")
    parser.add_argument("--folder", help="where the logs lie; the system's folder for such files without it")
    arguments = parser.parse_args()
    end_on_sigterm()
    folder = tempfile.mkdtemp(prefix="highwater-transactions-", dir=arguments.folder)
    try:
        return 1 if measure_transactions(arguments.bin, arguments.jars, folder) else 0
    finally:
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main())
