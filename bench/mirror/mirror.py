"""Mirrors beside Apache's MirrorMaker 2: bytes per CPU second and peak memory of the copying process.

The source holds Debian's package index in lz4 batches of up to 64 KiB of records, and is written to while the mirror runs. Bytes are those in the
source's log. Both MirrorMakers read the same file, which has them write lz4. The JVM has the options of its start script, and is measured once its
compilers are nearly idle. With --backlog, each process instead copies what the source holds at its start, which takes the most memory.
"""

import argparse
import contextlib
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from bench.connect.connect import JVM_OPTIONS
from tests.harness import corpus
from tests.harness.connect.connect_api import cluster_settings
from tests.harness.cpu_time import cpu_seconds
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.servers import Apache, Process
from tests.harness.services import Service, services_program, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, leader_of

TOPIC = "packages"
KINDS = {"offsets": "highwater mirror", "ours": "our MirrorMaker", "apache": "Apache's MirrorMaker"}
WARM_COMPILER_SHARE = 0.05
WARM_ROUNDS_MAX = 60


class Cost(NamedTuple):
    megabytes_per_cpu_second: float
    peak_mebibytes: float


def compiler_seconds(pid: int) -> float:
    total = 0
    for task in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            total += int((task / "schedstat").read_text().split()[0]) if "CompilerThre" in (task / "comm").read_text() else 0
    return total / 1e9


class Run:
    """Two brokers of ours, and one kind of mirror between them."""

    def __init__(self, arguments: argparse.Namespace, index: corpus.Corpus, stack: contextlib.ExitStack) -> None:
        self.arguments, self.index, self.stack = arguments, index, stack
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        settings = {"log.durability": "page-cache", "highwater.cores": 1, "auto.create.topics.enable": "false"}
        self.source, self.target = (Node(str(self.folder / side), arguments.binary, settings) for side in ("source", "target"))
        for node in (self.source, self.target):
            node.format()
            stack.callback(node.kill)
            node.start()
        with Connection(self.source.port) as connection:
            until(PATIENCE, "the topic", lambda: connection.create_topic(TOPIC, arguments.partitions) == 0)
            leader_of(connection, TOPIC)
        self.speaker = stack.enter_context(contextlib.closing(Speaker(self.target.port)))
        self.records = 0

    def start(self, kind: str) -> int:
        """Returns the process id."""
        binary = self.arguments.binary
        if kind == "offsets":
            settings = cluster_settings("bench") | {"bootstrap.servers": self.target.bootstrap, "offset.flush.interval.ms": None, "heartbeat.interval.ms": None}
            worker = Service(binary, "connect", str(self.folder), settings)
            self.stack.callback(worker.kill)
            login = write_properties(str(self.folder / "source.properties"), {"bootstrap.servers": self.source.bootstrap})
            subprocess.run([binary, "mirror", "create", "bench", "--source", login, "--topics", TOPIC, "--url", worker.wait_ready().url],
                           check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE)
            return int(worker.process.pid)
        factors = ["", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.", "offset.storage.", "status.storage.", "config.storage."]
        config = write_properties(str(self.folder / "mm2.properties"), {
            "clusters": "A,B", "A.bootstrap.servers": self.source.bootstrap, "B.bootstrap.servers": self.target.bootstrap, "A->B.enabled": "true",
            "topics": TOPIC, "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
            "B.producer.compression.type": "lz4", "B.producer.batch.size": 65536, **{f"{name}replication.factor": 1 for name in factors}})
        if kind == "apache":
            command = [*Apache(self.arguments.jars, ".").java_with(*JVM_OPTIONS), "org.apache.kafka.connect.mirror.MirrorMaker"]
        else:
            command = [services_program(binary, "connect-mirror-maker"), "connect-mirror-maker"]
        process = Process([*command, config, "--clusters", "B"], config + ".log")
        self.stack.callback(process.kill)
        return int(process.process.pid)

    def write(self) -> None:
        for _ in range(self.arguments.copies):
            with open(self.index.path, "rb") as records:
                subprocess.run(["kcat", "-P", "-b", self.source.bootstrap, "-t", TOPIC, "-K", "\x1f", "-D", "\x1e", "-z", "lz4", "-X", "batch.size=65536",
                                "-X", "linger.ms=100"], stdin=records, check=True, timeout=PATIENCE)
            self.records += self.index.records

    def wait_until_copied(self) -> None:
        query = {"ReplicaId": -1, "Topics": [{"Name": TOPIC, "Partitions": [
            {"PartitionIndex": index, "Timestamp": -1} for index in range(self.arguments.partitions)]}]}
        until(2 * PATIENCE, f"{self.records} records at the target",
              lambda: sum(one["Offset"] for one in self.speaker.call(2, 7, query)["Topics"][0]["Partitions"]) == self.records)

    def megabytes(self, node: Node) -> float:
        return sum(path.stat().st_size for path in Path(node.data).glob(f"{TOPIC}-*/*.log")) / 1e6

    def round(self, pid: int) -> tuple[float, float]:
        """Megabytes per CPU second, and the share of the JVM's compilers in that time."""
        size, cpu, compiling = self.megabytes(self.source), cpu_seconds(pid), compiler_seconds(pid)
        self.write()
        self.wait_until_copied()
        cpu = cpu_seconds(pid) - cpu
        return (self.megabytes(self.source) - size) / cpu, abs(compiler_seconds(pid) - compiling) / cpu

    def measure(self, kind: str) -> Cost:
        self.write()
        pid = self.start(kind)
        self.wait_until_copied()
        rate = self.megabytes(self.source) / cpu_seconds(pid)
        if not self.arguments.backlog:
            shares = [1.0]
            while kind == "apache" and max(shares[-3:]) > WARM_COMPILER_SHARE:
                assert len(shares) <= WARM_ROUNDS_MAX, f"the JVM still compiles: {shares}"
                rate, share = self.round(pid)
                shares.append(share)
                print(f"warm-up: {rate:.1f} MB per CPU second, {share:.0%} of it compiling", file=sys.stderr, flush=True)
            rate = statistics.median(self.round(pid)[0] for _ in range(self.arguments.rounds))
        assert self.megabytes(self.target) < 1.5 * self.megabytes(self.source), "the copy is not compressed"
        status = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())
        return Cost(rate, int(status["VmHWM"].split()[0]) / 1024)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--jars", help="what `tests/harness/apache/jars.sh 4.3` prints; without them, only Highwater runs")
    parser.add_argument("--only", choices=KINDS)
    parser.add_argument("--partitions", type=int, default=12)
    parser.add_argument("--copies", type=int, default=2, help="of the index in one round")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--backlog", action="store_true", help="the CPU time then includes the start")
    arguments = parser.parse_args()
    costs = {}
    with tempfile.TemporaryDirectory() as folder:
        index = corpus.build(folder)
        for kind in [arguments.only] if arguments.only else list(KINDS)[: 3 if arguments.jars else 2]:
            with contextlib.ExitStack() as stack:
                costs[kind] = Run(arguments, index, stack).measure(kind)
            print("{:22} {:7,.1f} MB per CPU second {:6,.0f} MiB".format(KINDS[kind], *costs[kind]), flush=True)
    if theirs := costs.pop("apache", None):
        for kind, ours in costs.items():
            print(f"{KINDS[kind]}: {ours.megabytes_per_cpu_second / theirs.megabytes_per_cpu_second:.1f} times the bytes per CPU second"
                  f" in 1/{theirs.peak_mebibytes / ours.peak_mebibytes:.1f} of the memory")


if __name__ == "__main__":
    main()
