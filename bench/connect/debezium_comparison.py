"""Runs one measurement on our Connect worker, and then on Apache's with Debezium. Both use JsonConverter with schemas, and lz4."""

import argparse
import re
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from tests.harness import downloads
from tests.harness.apache.apache_connect import ApacheWorker
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.cpu_time import cpu_seconds
from tests.harness.paths import BINARY
from tests.harness.servers import Apache
from tests.harness.services import Platform


class Cost(NamedTuple):
    records_per_cpu_second: float
    records_per_second: float
    peak_mebibytes: float


def argument_parser(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--jars", help="Apache Kafka's jars; without them, only Highwater runs")
    parser.add_argument("--rows", type=int, default=100_000)
    return parser


def cost_of(lab: Lab, records: int, work: Callable[[], None]) -> Cost:
    """The worker's CPU time during `work`, and its peak resident size since its start."""
    pid = lab.worker.process.pid
    cpu, begun = cpu_seconds(pid), time.monotonic()
    work()
    cpu, seconds = max(cpu_seconds(pid) - cpu, 0.01), time.monotonic() - begun
    kibibytes = re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[0]
    return Cost(records / cpu, records / seconds, int(kibibytes) / 1024)


def compare(arguments: argparse.Namespace, plugin: str, measure: Callable[[Platform, Lab, argparse.Namespace], Cost]) -> None:
    """`plugin` names a download."""
    costs = []
    for side in ("Highwater", "Apache") if arguments.jars else ("Highwater",):
        with Platform(arguments.binary) as platform:
            settings = worker_settings(side) | {"offset.flush.interval.ms": 5000, "producer.compression.type": "lz4"}
            if side == "Apache":
                java = Apache(arguments.jars, platform.folder).java  # with the optimizing compiler, unlike in tests
                ApacheWorker(platform, arguments.jars, settings | {"plugin.path": downloads.installed(plugin)}, java=java)
            else:
                platform.start("connect", settings)
            costs.append(measure(platform, Lab(platform.bootstrap, platform.processes[-1]), arguments))
        print("{:10} {:8,.0f} records per CPU second {:8,.0f} per second {:6,.0f} MiB".format(side, *costs[-1]), flush=True)
    if arguments.jars:
        ours, theirs = costs
        print(f"{ours.records_per_cpu_second / theirs.records_per_cpu_second:.1f} times the records per CPU second"
              f" in 1/{theirs.peak_mebibytes / ours.peak_mebibytes:.1f} of the memory")
