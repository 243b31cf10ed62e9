"""Ordinary loads on three brokers with three replicas: the Java client and librdkafka, with acks=all and otherwise their defaults,
send keyed records of 1 KiB. Each row has a new topic and two windows.

steady   5,000 records/s, read by a consumer of the same client, which checks that each record arrives.
         p50 p99 from the time at which a record was due until it was consumed
         CPU     of the three brokers, per record
         writes  write requests that the whole device completed (/proc/diskstats), per record and replica. They include the file
                 system's journal and other programs, and leave out what is still in the page cache when the window ends.
         +sync   the same after a sync(2), which writes that too
flat out one producer and no consumer. The window ends when every record is acknowledged; then the end offsets are checked.
         MB/s    of values
         CPU     of the three brokers, per record
         JIT     the share of that which Apache's compiler threads took; above a few percent it is not warm"""

import argparse
import glob
import os
import struct
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from typing import Protocol

from bench.broker.brokers import compiler_cpu_ns
from bench.broker.loaded_cluster import BROKERS, LoadedCluster, end_on_sigterm
from tests.harness.apache.interop_node import Conversation
from tests.harness.clusters import placements_on
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, string

HERE = os.path.dirname(os.path.abspath(__file__))
VALUE_BYTES, RECORDS_PER_SECOND = 1024, 5000
LEAD_IN_SECONDS, JAVA_WARM_UP_SECONDS = 1.0, 8.0
LIST_OFFSETS = 2
SYSTEMS = {
    "default": {},
    "page-cache": {"log.durability": "page-cache"},
    "no-journal": {"highwater.journal.bytes": "0"},
    "apache": {},
}
ROUND_ROBIN = "java-round-robin"  # without keys; flat out at the most partitions only
CLIENTS = ("java", "librdkafka", ROUND_ROBIN)
HEADER = (f"{'':39}{'steady':-^42}  {'flat out':-^21}\n"
          f"{'system':12}{'client':17}{'partitions':>10}{'p50 ms':>9}{'p99 ms':>9}{'CPU us':>8}{'writes':>8}{'+sync':>8}"
          f"{'MB/s':>9}{'CPU us':>8}{'JIT':>6}")


@dataclass
class Load:
    client: Conversation
    partitions: int
    keys: int  # 0: round robin


@dataclass
class Steady:
    p50_ms: float
    p99_ms: float
    cpu_us: float
    writes: float
    synced_writes: float


@dataclass
class FlatOut:
    mb_per_s: float
    cpu_us: float
    jit_share: float


class Metered(Protocol):
    """Servers whose cost can be measured."""

    folder: str

    def cpu_seconds(self) -> float: ...


def device_writes(folder: str) -> float:
    """NaN if the folder is not on a block device."""
    device = os.stat(folder).st_dev
    with open("/proc/diskstats", encoding="ascii") as file:
        rows = [line.split() for line in file]
    return next((float(row[7]) for row in rows if os.makedev(int(row[0]), int(row[1])) == device), float("nan"))


def compiler_seconds(cluster: LoadedCluster) -> float:
    return float(sum(map(compiler_cpu_ns, cluster.broker_pids()))) / 1e9


def create_topic(cluster: LoadedCluster, partitions: int) -> str:
    """Leaders are spread evenly."""
    topic = f"producers-{next(cluster.numbers)}"
    brokers = [node.number for node in cluster.brokers()]
    cluster.create_topic(topic, [[brokers[(index + step) % len(brokers)] for step in range(len(brokers))] for index in range(partitions)])

    def is_everywhere() -> bool:
        return all(len(glob.glob(os.path.join(node.data, f"{topic}-*", "*.log"))) >= partitions for node in cluster.brokers())

    until(5 * PATIENCE, f"all replicas of {topic}", is_everywhere)
    return topic


def committed_records(cluster: LoadedCluster, topic: str) -> int:
    """The sum of the high watermarks."""
    placements = placements_on(cluster.brokers()[0], topic)
    if any(len(one.in_sync) < len(one.replicas) for one in placements):
        raise RuntimeError(f"replicas of {topic} are out of sync, so the figures are not those of three replicas")
    total = 0
    for node in cluster.brokers():
        led = [struct.pack(">iq", index, -1) for index, one in enumerate(placements) if one.leader == node.number]
        if not led:
            continue
        with Connection(node.port) as connection:
            answer = connection.call(LIST_OFFSETS, 1, struct.pack(">ii", -1, 1) + string(topic) + struct.pack(">i", len(led)) + b"".join(led))
        answer.take("i"), answer.string()
        total += sum(max(answer.take("ihqq")[3], 0) for _ in range(answer.take("i")))
    return total


@contextmanager
def opened(cluster: LoadedCluster, load: Load) -> Iterator[str]:
    """A new topic, and the clients on it."""
    topic = create_topic(cluster, load.partitions)
    load.client("open", ",".join(node.bootstrap for node in cluster.brokers()), topic, VALUE_BYTES, load.keys)
    yield topic
    load.client("close")
    cluster.delete({0: topic})


def steady(cluster: Metered, load: Load, seconds: float) -> Steady:
    os.sync()
    cpu, writes = cluster.cpu_seconds(), device_writes(cluster.folder)
    records, p99_ms, p50_ms = map(float, load.client("steady", RECORDS_PER_SECOND, seconds).split())
    cpu, during = cluster.cpu_seconds() - cpu, device_writes(cluster.folder) - writes
    os.sync()
    synced, copies = device_writes(cluster.folder) - writes, records * len(BROKERS)
    return Steady(p50_ms, p99_ms, cpu / records * 1e6, during / copies, synced / copies)


def flat_out(cluster: LoadedCluster, load: Load, topic: str, seconds: float) -> FlatOut:
    before, cpu, compiler = committed_records(cluster, topic), cluster.cpu_seconds(), compiler_seconds(cluster)
    records, took = map(float, load.client("flood", seconds).split())
    cpu, compiler = cluster.cpu_seconds() - cpu, compiler_seconds(cluster) - compiler
    stored = committed_records(cluster, topic) - before
    if stored != records:
        raise RuntimeError(f"{records:.0f} records were acknowledged, but {topic} grew by {stored}")
    return FlatOut(records * VALUE_BYTES / took / 1e6, cpu / records * 1e6, compiler / cpu)


def measure(cluster: LoadedCluster, load: Load, windows: list[str], seconds: float) -> str:
    """The figures of a row."""
    with opened(cluster, load) as topic:
        load.client("steady", RECORDS_PER_SECOND, LEAD_IN_SECONDS)
        row = f"{'':42}"
        if "steady" in windows and load.keys:
            one = steady(cluster, load, seconds)
            row = f"{one.p50_ms:9.1f}{one.p99_ms:9.1f}{one.cpu_us:8.1f}{one.writes:8.3f}{one.synced_writes:8.3f}"
        if "flat-out" in windows:
            flood = flat_out(cluster, load, topic, seconds)
            row += f"{flood.mb_per_s:9.1f}{flood.cpu_us:8.1f}" + (f"{flood.jit_share:6.0%}" if cluster.name == "apache" else "")
        return row


@contextmanager
def open_clients(binaries: str, apache: Apache | None, names: Iterable[str]) -> Iterator[dict[str, Conversation]]:
    """The load programs, by name: "java", which needs `apache`, and "librdkafka"."""
    programs = {"java": (apache, os.path.join(HERE, "JavaProducer.java")),
                "librdkafka": (None, os.path.join(binaries, "rdkafka_producer"))}
    with ExitStack() as stack:
        logs = stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-clients-"))
        yield {name: stack.enter_context(closing(Conversation(programs[name][0], os.path.join(logs, name), programs[name][1])))
               for name in names}


def warm_up(cluster: LoadedCluster, loads: list[Load], seconds: float) -> None:
    """For the JIT compilers of brokers and clients."""
    end = time.monotonic() + seconds
    while loads and time.monotonic() < end:
        for load in loads:
            with opened(cluster, load):
                load.client("steady", RECORDS_PER_SECOND, 3)
                load.client("flood", 5)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--jars", default="")
    parser.add_argument("--folder", help="where the logs lie; the system's folder for temporary files without it")
    parser.add_argument("--systems", nargs="+", choices=SYSTEMS, default=list(SYSTEMS))
    parser.add_argument("--clients", nargs="+", choices=CLIENTS, default=list(CLIENTS))
    parser.add_argument("--partitions", type=int, nargs="+", default=[1, 100, 1000])
    parser.add_argument("--windows", nargs="+", choices=("steady", "flat-out"), default=["steady", "flat-out"])
    parser.add_argument("--seconds", type=float, default=10, help="of a window")
    parser.add_argument("--warm", type=float, default=200, help="seconds of load before Apache is measured")
    parser.add_argument("--keys", type=int, default=1 << 62, help="different keys; with a few, most partitions are idle")
    parser.add_argument("--set", nargs="+", default=[], metavar="KEY=VALUE", help="further settings of all brokers")
    return parser.parse_args()


def main() -> int:
    arguments = parse()
    end_on_sigterm()
    apache = Apache(arguments.jars, ".") if arguments.jars else None
    if apache is None:
        print("NOT RUN: Apache and the Java client, which need --jars")
    systems = [name for name in arguments.systems if apache or name != "apache"]
    names = [name for name in arguments.clients if apache or name == "librdkafka"]
    with open_clients(arguments.bin, apache, dict.fromkeys("java" if name == ROUND_ROBIN else name for name in names)) as clients:
        rows = [(name, Load(clients[name], count, arguments.keys)) for count in arguments.partitions for name in names if name != ROUND_ROBIN]
        if ROUND_ROBIN in names:
            rows.append((ROUND_ROBIN, Load(clients["java"], max(arguments.partitions), 0)))
        warming = {name: Load(client, 100, arguments.keys) for name, client in clients.items()}
        print(HEADER, flush=True)
        for system in systems:
            settings = SYSTEMS[system] | dict(setting.split("=", 1) for setting in arguments.set)
            with (tempfile.TemporaryDirectory(prefix="highwater-producers-", dir=arguments.folder) as folder,
                  LoadedCluster("apache" if system == "apache" else "highwater", folder, arguments.bin, apache, extra=settings) as cluster):
                if system == "apache":
                    warm_up(cluster, list(warming.values()), arguments.warm)
                elif system == systems[0] and "java" in clients:
                    warm_up(cluster, [warming["java"]], JAVA_WARM_UP_SECONDS)
                for name, load in rows:
                    print(f"{system:12}{name:17}{load.partitions:10,}{measure(cluster, load, arguments.windows, arguments.seconds)}", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
