"""How long `kafka-topics --list` takes as a whole process, ours and Apache's in turns, at one node of ours with a few topics.
Apache's gets what its script gives it; the time of the script itself does not count.

tool_start.py --binary PATH --jars DIR [--rounds N]"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time

from tests.harness.node import Node
from tests.harness.paths import APACHE
from tests.harness.wire.kafka_wire import Connection

TOPICS = [f"topic-{number:02}" for number in range(20)]
SHARE = 1 / 20  # of Apache's time


def seconds_of(command: list[str]) -> float:
    began = time.perf_counter()
    ended = subprocess.run(command, capture_output=True, text=True, check=True, timeout=120)
    taken = time.perf_counter() - began
    if ended.stdout.split() != TOPICS:
        raise RuntimeError(f"{command[0]} listed {ended.stdout!r} {ended.stderr!r}")
    return taken


def apache_tool(jars: str, class_name: str) -> list[str]:
    return ["java", "-Xmx256M", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent",
            "-Djava.awt.headless=true", f"-Dlog4j2.configurationFile={APACHE / 'tools-log4j2.yaml'}", "-cp", f"{jars}/*", class_name]


def commands_of(binary: str, jars: str, port: int) -> dict[str, list[str]]:
    arguments = ["--bootstrap-server", f"127.0.0.1:{port}", "--list"]
    return {
        "Highwater": [os.path.join(os.path.dirname(os.path.abspath(binary)), "kafka-topics"), *arguments],
        "Apache": [*apache_tool(jars, "org.apache.kafka.tools.TopicCommand"), *arguments],
    }


def measure_tool_start(binary: str, jars: str, rounds: int = 10) -> list[str]:
    """The gates that were missed."""
    with tempfile.TemporaryDirectory(prefix="highwater-bench-") as folder:
        node = Node(folder, binary)
        node.format()
        server = node.start()
        try:
            with Connection(node.port) as connection:
                for topic in TOPICS:
                    if error := connection.create_topic(topic, 1):
                        raise RuntimeError(f"creating {topic} was answered with {error}")
            taken: dict[str, list[float]] = {}
            for _ in range(rounds):
                for name, command in commands_of(binary, jars, node.port).items():
                    taken.setdefault(name, []).append(seconds_of(command))
        finally:
            server.stop()
    ours, theirs = (statistics.median(taken[name]) * 1e3 for name in ("Highwater", "Apache"))
    held = ours <= theirs * SHARE
    line = f"kafka-topics --list: {ours:.1f} ms, Apache's {theirs:.0f} ms, {ours / theirs:.4f} of it, at most {SHARE:.3g}"
    print(f"\ntools, medians of {rounds} processes\n  {'held  ' if held else 'MISSED'} {line}", flush=True)
    return [] if held else [line]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    parser.add_argument("--jars", required=True)
    parser.add_argument("--rounds", type=int, default=10)
    options = parser.parse_args()
    return 1 if measure_tool_start(options.binary, options.jars, options.rounds) else 0


if __name__ == "__main__":
    sys.exit(main())
