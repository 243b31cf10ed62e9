"""A trial is one run of one load with one client on one system. It owns the load's topics, and checks that they hold what was acknowledged."""

import json
import os
import signal
import struct
import subprocess
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field

from bench.broker.clients import LIBRDKAFKA, VALUE_BYTES, Clients, Figures, Settings, values
from bench.broker.loads.testbed import Testbed
from bench.broker.producers import create_topic, high_watermarks, list_offsets
from bench.broker.table_run import System
from bench.broker.windows import observe
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.config_requests import SET, TOPIC, incremental_alter
from tests.harness.wire.kafka_wire import Connection, crc32c, record_batch

MIB = 1 << 20
LEAD_IN_SECONDS, BESIDE_SECONDS_MAX = 1.0, 900
EARLIEST = -2
# A batch's attribute, and a command that writes frames as the Java client does.
CODECS = {"lz4": (3, ["lz4", "-B4", "--no-frame-crc", "-c"]), "zstd": (4, ["zstd", "--no-check", "-c"])}


@dataclass(frozen=True)
class Retention:
    """Of each partition."""

    segment_bytes: int
    kept_bytes: int


BOUNDED = Retention(64 * MIB, 256 * MIB)


def raw_batch(records: int, codec: str) -> bytes:
    plain: bytes = record_batch(values(VALUE_BYTES)[:records])
    if codec == "none":
        return plain
    attribute, command = CODECS[codec]
    tail = struct.pack(">h", attribute) + plain[23:61] + subprocess.run(command, input=plain[61:], capture_output=True, check=True).stdout
    return struct.pack(">qiibI", 0, 9 + len(tail), -1, 2, crc32c(tail)) + tail


def measure_window(load: Callable[[], Figures], pids: Sequence[int], idle_pids: Sequence[int]) -> Figures:
    """Adds to the load's timeline what the servers used. Its `count` operations have `records` records, by default one each."""
    found: Figures = observe(load, pids, idle_pids)
    records = found["records"] = found["records" if "records" in found else "count"]
    found |= {"per_s": records / found["elapsed"], "mb_per_s": records * VALUE_BYTES / 1e6 / found["elapsed"],
              "cores": found["cpu_seconds"] / found["seconds"], "cpu_us": found["cpu_seconds"] / records * 1e6}
    found["cpu_s_per_gb"] = found["cpu_us"] * 1e3 / VALUE_BYTES
    if "worst_ms" in found:
        found["max_ms"] = max(found["worst_ms"])
    return found


def raw_figures(process: "subprocess.Popen[str]") -> Figures:
    try:
        output, problem = process.communicate()
    finally:
        process.kill()
    if process.returncode != 0:
        raise RuntimeError(problem.strip() or f"rawgen ended with status {process.returncode}")
    return dict(json.loads(output))


@dataclass
class Trial:
    testbed: Testbed
    system: System
    client: str
    seconds: float
    is_warm_up: bool = False
    topics: list[str] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.cluster = self.testbed.cluster(self.system)
        self.leader = self.cluster.brokers()[0]  # of partition 0
        self.address: Figures = {"bootstrap.servers": ",".join(node.bootstrap for node in self.cluster.brokers())}
        self.lead_in_seconds = min(LEAD_IN_SECONDS, self.seconds / 6)

    @property
    def clients(self) -> Clients:
        return self.testbed.clients(self.client)

    def topic(self, partitions: int, retention: Retention | None = None, has_one_leader: bool = False) -> str:
        name = create_topic(self.cluster, partitions, has_one_leader)
        self.topics.append(name)
        if retention:
            self.alter(name, {"segment.bytes": retention.segment_bytes, "retention.bytes": retention.kept_bytes})
        return name

    def kept_topic(self, partitions: int, fill: Callable[[str], object]) -> str:
        """One that later trials use too, since many partitions take long to create and to delete."""
        if (self.cluster, partitions) not in self.testbed.kept_topics:
            fill(name := create_topic(self.cluster, partitions))
            self.testbed.kept_topics[self.cluster, partitions] = name
        return self.testbed.kept_topics[self.cluster, partitions]

    def alter(self, topic: str, settings: Settings) -> None:
        with Connection(self.leader.port) as connection:
            [(_, _, error, message)] = incremental_alter(connection, [(TOPIC, topic, [(key, SET, str(value)) for key, value in settings.items()])])
        if error:
            raise RuntimeError(f"changing {topic} answered {error}: {message}")

    def measure(self, load: Callable[[], Figures]) -> Figures:
        return measure_window(load, self.cluster.broker_pids(), self.testbed.pids_apart_from(self.cluster))

    def stored(self, topic: str) -> int:
        """Leaves out partitions with a replica that is not in sync."""
        return sum(high_watermarks(self.cluster, topic))

    def check_stored(self, topic: str, records: int) -> None:
        until(PATIENCE, f"all replicas of {topic} having exactly {records} records", lambda: self.stored(topic) == records)

    def check_retention(self, topic: str, retention: Retention) -> None:
        """For uncompressed records. A short run may not reach the limit."""
        if min(high_watermarks(self.cluster, topic)) * VALUE_BYTES > retention.segment_bytes + retention.kept_bytes:
            until(PATIENCE, f"a deletion in each partition of {topic}", lambda: all(list_offsets(self.cluster, topic, EARLIEST)))

    def raw(self, mode: str, topic: str, **options: object) -> Figures:
        return raw_figures(self.cluster.start_client(mode, self.leader.number, topic, **options))

    def batch_file(self, records: int, codec: str = "none") -> str:
        with open(os.path.join(self.cluster.folder, f"batch-{records}-{codec}"), "wb") as file:
            file.write(raw_batch(records, codec))
        return file.name

    @contextmanager
    def beside_steady(self, records_per_second: float, settings: Settings) -> Iterator[Figures]:
        """A producer and a consumer of librdkafka on another topic. The figures are filled in at the end."""
        topic, clients, found = self.topic(1), self.testbed.clients(LIBRDKAFKA, is_neighbour=True), Figures()
        clients.open_producers(topic, {**self.address, **settings})
        clients.open_consumers(topic, self.address)
        clients.steady(1000, 0.01)
        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(clients.steady, records_per_second, self.seconds + BESIDE_SECONDS_MAX)
            try:
                yield found
            finally:
                clients.interrupt()
        found |= {f"beside_{name}": running.result()[name] for name in ("p50_ms", "p99_ms")}

    @contextmanager
    def beside_flood(self, partitions: int, connections: int) -> Iterator[Figures]:
        """The same with the raw client, flat out."""
        topic, found = self.topic(partitions, BOUNDED), Figures()
        process = self.cluster.start_client("produce", self.leader.number, topic, partitions=partitions, connections=connections, window=5,
                                            file=self.batch_file(256), seconds=BESIDE_SECONDS_MAX)
        try:
            until(PATIENCE, "the first writes", lambda: self.stored(topic))
            yield found
        finally:
            process.send_signal(signal.SIGUSR1)
            found["beside_mb_per_s"] = raw_figures(process)["mb_per_s"]

    def run(self, load: Callable[["Trial"], Figures]) -> Figures:
        try:
            found = load(self)
            self.testbed.reset_clients()
        except Exception:
            self.testbed.close_clients()  # their state is unknown
            self.delete_topics()
            raise
        self.delete_topics()
        return found

    def delete_topics(self) -> None:
        self.cluster.delete(dict(enumerate(self.topics)))
        os.sync()  # the next trial must not pay for this one's write-back
