"""What compaction costs, beside Apache Kafka: each server compacts a copy of one log, 2 GB of 1,000-byte records with 500,000
keys, while a producer writes to another topic. Counted is the CPU time of the whole process from when the log becomes due
until it is clean, and how long a record takes meanwhile and before.

compaction.py --bin DIR [--jars DIR] [--folder DIR] [--megabytes N]"""

import argparse
import os
import random
import shutil
import subprocess
import sys
import tempfile
import threading
import time

from tests.harness.node import Node, NodeProcess
from tests.harness.servers import Apache
from tests.harness.waiting import until
from tests.harness.wire.config_requests import SET, TOPIC, incremental_alter
from tests.harness.wire.kafka_wire import Connection, leader_of, record_batch

KEYS, VALUE_BYTES = 500_000, 980
CPU_GATE, LATENCY_GATE = 0.5, 2.0
LONG = 900
SETTINGS = {"log.cleaner.backoff.ms": "200", "log.segment.delete.delay.ms": "0"}
SEGMENTS = 8
TICKS = os.sysconf("SC_CLK_TCK")


def cpu_seconds(server: NodeProcess) -> float:
    with open(f"/proc/{server.process.pid}/stat", encoding="ascii") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / TICKS


class Probe(threading.Thread):
    """One record at a time, fifty times a second."""

    def __init__(self, port: int) -> None:
        super().__init__()
        self.client = Connection(port)
        self.is_over = False
        self.times: list[float] = []
        self.start()

    def run(self) -> None:
        batch = record_batch([b"x" * 100])
        while not self.is_over:
            begun = time.monotonic()
            error, _ = self.client.produce_batch("beside", 0, batch)
            if error == 0:
                self.times.append(time.monotonic() - begun)
            time.sleep(0.02)

    def end(self) -> float:
        """The 99th percentile in milliseconds."""
        self.is_over = True
        self.join()
        self.client.socket.close()
        return 1000 * sorted(self.times)[int(len(self.times) * 0.99)]


def write_table(node: Node, megabytes: int) -> None:
    node.format()
    server = node.start()
    try:
        with Connection(server.port) as client:
            for topic in ("table", "beside"):
                client.create_topic(topic, 1)
                leader_of(client, topic)
            incremental_alter(client, [(TOPIC, "table", [("cleanup.policy", SET, "compact"),
                                                         ("min.cleanable.dirty.ratio", SET, "1.0")])])
        command = ["kcat", "-P", "-b", f"127.0.0.1:{server.port}", "-t", "table", "-p", "0", "-K", ":", "-X", "linger.ms=50",
                   "-X", "batch.size=500000", "-X", "queue.buffering.max.messages=500000"]
        with subprocess.Popen(command, stdin=subprocess.PIPE) as writer:
            assert writer.stdin is not None
            text = bytes(random.Random(1).choices(range(97, 123), k=VALUE_BYTES * 2))
            for number in range(megabytes * 1000):
                start = number % VALUE_BYTES
                writer.stdin.write(b"key-%d:" % random.randrange(KEYS) + text[start : start + VALUE_BYTES] + b"\n")
            writer.stdin.close()
        server.stop()
    finally:
        server.kill()


def cleaned_to(data: str) -> int:
    try:
        with open(os.path.join(data, "cleaner-offset-checkpoint"), encoding="ascii") as file:
            return next((int(line.split()[2]) for line in file if line.startswith("table ")), 0)
    except FileNotFoundError:
        return 0


def active_base(data: str) -> int:
    return int(max(name for name in os.listdir(os.path.join(data, "table-0")) if name.endswith(".log"))[:20])


def measure(name: str, server: NodeProcess, data: str) -> dict[str, float]:
    """Seconds of CPU and of the clock, milliseconds before and meanwhile."""
    try:
        with Connection(server.port) as client:
            leader_of(client, "table")
            leader_of(client, "beside")
            probe = Probe(server.port)
            time.sleep(20)  # what a start costs is not looked for here
            before = probe.end()
            cpu, begun = cpu_seconds(server), time.monotonic()
            probe = Probe(server.port)
            incremental_alter(client, [(TOPIC, "table", [("min.cleanable.dirty.ratio", SET, "0.1")])])
            until(LONG, f"{name}: a clean log", lambda: cleaned_to(data) >= active_base(data))
            found = {"cpu": cpu_seconds(server) - cpu, "seconds": time.monotonic() - begun, "before": before, "meanwhile": probe.end()}
        found["left"] = sum(os.path.getsize(os.path.join(data, "table-0", file)) for file in os.listdir(os.path.join(data, "table-0"))
                            if file.endswith(".log")) / 1e6
        return found
    finally:
        server.kill()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--jars", default="")
    parser.add_argument("--folder", help="where the logs lie; the system's folder for such files without it")
    parser.add_argument("--megabytes", type=int, default=2000)
    arguments = parser.parse_args()
    folder = tempfile.mkdtemp(prefix="highwater-compaction-", dir=arguments.folder)
    found = {}
    try:
        segments = {"log.segment.bytes": str(arguments.megabytes * 1_000_000 // SEGMENTS)}
        node = Node(folder, os.path.join(arguments.bin, "highwater"), SETTINGS | segments, apache=Apache(arguments.jars, "."))
        write_table(node, arguments.megabytes)
        table = os.path.join(folder, "table")
        os.rename(node.data, table)
        for name in ("highwater", "apache") if arguments.jars else ("highwater",):
            shutil.copytree(table, node.data)
            os.sync()
            server = node.start(name)
            found[name] = measure(name, server, node.data)
            shutil.rmtree(node.data)
            print("  {:10} {cpu:6.1f} s of CPU in {seconds:6.1f} s, {left:.0f} MB left; a record takes {meanwhile:.1f} ms (p99), "
                  "{before:.1f} ms before".format(name, **found[name]), flush=True)
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    ours = found["highwater"]
    verdicts = [(ours["meanwhile"] / ours["before"], LATENCY_GATE, "times the latency of a quiet server")]
    if "apache" in found:
        verdicts.append((ours["cpu"] / found["apache"]["cpu"], CPU_GATE, "of Apache's CPU time"))
    for ratio, gate, what in verdicts:
        print(f"  {'held  ' if ratio <= gate else 'MISSED'} {ratio:.2f} {what}, at most {gate}")
    return 0 if all(ratio <= gate for ratio, gate, _ in verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
