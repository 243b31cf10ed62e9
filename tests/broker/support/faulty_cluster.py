"""Three combined nodes whose disks and network can be harmed, and producers that keep writing meanwhile."""

import contextlib
import itertools
import re
import signal
import threading
import time
from collections.abc import Iterator, Mapping

from tests.harness.faults.cut_network import CuttableQuorum
from tests.harness.faults.faulty_disk import FaultyDisk
from tests.harness.leader_changes import leader_on, wait_in_sync
from tests.harness.monitoring import Scrape
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

REQUEST_TIMEOUT_MS = 30_000  # the default of Kafka's producer
WRITE_PAUSE = 0.005


class FaultyCluster:
    def __init__(self, quorum: CuttableQuorum, disk: FaultyDisk, http: Mapping[int, int]) -> None:
        self.quorum, self.nodes, self.disk, self.http = quorum, quorum.nodes, disk, http

    def metric(self, name: str, *numbers: int) -> float:
        return float(Scrape(*(self.http[number] for number in numbers or self.http)).sum(name))

    def wait_for_probes(self) -> None:
        """Until every node probes the two other brokers."""

        def probed(number: int) -> int:
            return sum(labels["role"] == "broker" for labels, _ in Scrape(self.http[number]).samples.get("highwater_peer_silent", []))

        until(PATIENCE, "probes between all brokers", lambda: all(probed(number) == 2 for number in self.nodes))

    @contextlib.contextmanager
    def paused(self, number: int) -> Iterator[None]:
        self.nodes[number].process.send(signal.SIGSTOP)
        try:
            yield
        finally:
            self.nodes[number].process.send(signal.SIGCONT)

    @contextlib.contextmanager
    def cut_off(self, number: int) -> Iterator[None]:
        """From the other nodes; clients still reach it."""
        self.quorum.isolate(number)
        try:
            yield
        finally:
            self.quorum.heal()

    def lost(self, writer: "Writer") -> list[int]:
        """The acknowledged numbers that the topic lacks once all replicas are in sync."""
        wait_in_sync(self.quorum, writer.topic)

        def read() -> bytes | None:
            node = self.nodes.get(leader_on(self.nodes[1], writer.topic))
            if node is None:
                return None
            with Connection(node.port) as connection:
                # A committed write shows that the high watermark has passed everything before it.
                if connection.produce(writer.topic, 0, [b"end"])[0] != 0:
                    return None
                error, _, batches = connection.fetch(writer.topic, 0, 0)
            return bytes(batches) if error == 0 else None

        stored = {int(number) for number in re.findall(rb"<record (\d+)>", until(PATIENCE, f"the records of {writer.topic}", read))}
        return [number for number, _ in writer.acknowledged if number not in stored]


@contextlib.contextmanager
def faulty_cluster(folder: str, binary: str, settings: Mapping[str, str]) -> Iterator[FaultyCluster]:
    disk = FaultyDisk(folder)
    http = {number: free_port() for number in (1, 2, 3)}
    with CuttableQuorum(folder, binary, None, dict.fromkeys(http, "highwater")) as quorum:
        for number, node in quorum.nodes.items():
            node.environment = disk.environment
            quorum.configure(node, {"min.insync.replicas": "2", "highwater.http.listeners": f"http://127.0.0.1:{http[number]}", **settings})
        quorum.start()
        cluster = FaultyCluster(quorum, disk, http)
        cluster.wait_for_probes()
        yield cluster


class Writer:
    """Writes numbered records to partition 0, one at a time. Like a Kafka producer it stays with a leader until that returns an
    error, and then asks the next broker for metadata."""

    def __init__(self, cluster: FaultyCluster, topic: str, acks: int, leader: int) -> None:
        self.nodes, self.topic, self.acks, self.leader = cluster.nodes, topic, acks, leader
        self.acknowledged: list[tuple[int, float]] = []  # number, time
        self.leaders = [leader]  # that have acknowledged, in order
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def __enter__(self) -> "Writer":
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stopping.set()
        self.thread.join()

    def run(self) -> None:
        numbers, brokers = itertools.count(), itertools.cycle(self.nodes.values())
        while not self.stopping.wait(WRITE_PAUSE):
            with contextlib.suppress(OSError):
                if self.leader >= 0:
                    self.write_until_refused(numbers)
            with contextlib.suppress(OSError):
                self.leader = leader_on(next(brokers), self.topic)

    def write_until_refused(self, numbers: Iterator[int]) -> None:
        with Connection(self.nodes[self.leader].port) as connection:
            while not self.stopping.wait(WRITE_PAUSE):
                number = next(numbers)
                if connection.produce(self.topic, 0, [b"<record %d>" % number], self.acks, REQUEST_TIMEOUT_MS)[0] != 0:
                    return
                self.acknowledged.append((number, time.monotonic()))
                if self.leaders[-1] != self.leader:
                    self.leaders.append(self.leader)

    def wait_for(self, count: int, seconds: float = PATIENCE) -> None:
        """Until so many more records are acknowledged."""
        wanted = len(self.acknowledged) + count
        until(seconds, f"{count} writes to {self.topic}", lambda: len(self.acknowledged) >= wanted)

    def longest_gap(self) -> float:
        """Between two acknowledgements, in seconds."""
        return max(later - earlier for (_, earlier), (_, later) in itertools.pairwise(self.acknowledged))
