"""Watches a cluster under load from threads of its own: its processes, its leaders, and how long small writes wait."""

import signal
import statistics
import struct
import threading
import time
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path
from typing import NamedTuple, Self

from tests.broker.hosts.memory_limit.ledger import Ledger, Partition
from tests.broker.hosts.memory_limit.limited_cluster import LimitedCluster
from tests.broker.support.memory_loads import ALL_TOPICS, METADATA, peak_mib
from tests.harness.node import Node
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, record_batch

ELECT_LEADERS = 43
SMALL_WRITES = "small-writes"
STARTED = "Kafka Server started"
METADATA_SECONDS = 0.2
WRITE_SECONDS = 0.05


class Leadership(NamedTuple):
    leader: int  # -1: none
    epoch: int
    replicas: tuple[int, ...]
    in_sync: int  # their number


def leaderships(connection: Connection) -> dict[Partition, Leadership]:
    answer = connection.call(METADATA, 7, ALL_TOPICS + b"\0")
    for _ in range(answer.take("ii")[1]):
        answer.take("i"), answer.string(), answer.take("i"), answer.string()
    answer.string(), answer.take("i")
    found = {}
    for _ in range(answer.take("i")):
        _, topic, _ = answer.take("h"), answer.string(), answer.take("b")
        for _ in range(answer.take("i")):
            _, index, leader, epoch = answer.take("hiii")
            replicas, in_sync, _ = (answer.bytes(4 * answer.take("i")) for _ in range(3))
            found[topic, index] = Leadership(leader, epoch, struct.unpack(f">{len(replicas) // 4}i", replicas), len(in_sync) // 4)
    return found


class Watch:
    """A context manager. `check` and the exit raise AssertionError if a node has ended or a leader was deposed.

    Outside `restart`, every partition is led by its first replica. So only the partitions of the restarting node may get a new leader.
    The others may get one new epoch, when the controller removes the restarted replica from their ISR."""

    def __init__(self, cluster: LimitedCluster) -> None:
        self.cluster, self.ledger = cluster, Ledger()
        self.partitions: dict[Partition, Leadership] = {}  # the newest that any node has told
        self.restarting: int | None = None
        self.settled_at = 0.0  # the end of the last restart
        self.peak_mib = 0
        self.waits: list[float] = []  # of the small writes outside restarts, in seconds
        self.last_writes = dict.fromkeys(cluster.nodes, 0.0)  # when the last acknowledged one began
        self.problems: list[str] = []
        self.lock, self.ending = threading.Lock(), threading.Event()
        self.threads: list[threading.Thread] = []

    def __enter__(self) -> Self:
        self.create_topic(SMALL_WRITES, self.cluster.spread(len(self.cluster.nodes)))
        for node in self.cluster.nodes.values():
            self.repeat(node, METADATA_SECONDS * len(self.cluster.nodes), self.read_leaders)
            self.repeat(node, WRITE_SECONDS, self.write)
        self.wait("the first small writes", lambda: all(self.last_writes.values()))
        self.waits.clear()
        return self

    def __exit__(self, problem: object, *_: object) -> None:
        try:
            if problem is None:
                self.await_health()
        finally:
            self.ending.set()
            self.cluster.close()  # which ends the threads' requests
            for thread in self.threads:
                thread.join()

    def repeat(self, node: Node, pause: float, step: Callable[[Node, Connection], None]) -> None:
        def run() -> None:
            while not self.ending.wait(pause):
                with suppress(OSError), Connection(node.port) as connection:
                    while not self.ending.wait(pause):
                        step(node, connection)

        self.threads.append(threading.Thread(target=run, daemon=True))
        self.threads[-1].start()

    def read_leaders(self, node: Node, connection: Connection) -> dict[Partition, Leadership]:
        found = leaderships(connection)
        with self.lock:
            for partition, now in found.items():
                before = self.partitions.setdefault(partition, now)
                if now.epoch > before.epoch:
                    self.partitions[partition] = now
                    # Losing a leadership and getting it back takes two epochs.
                    is_renewal = self.restarting is not None and (now.leader, now.epoch) == (before.leader, before.epoch + 1)
                    if now.replicas[0] != self.restarting and not is_renewal:
                        self.problems.append(f"node {before.leader} was deposed as the leader of {partition[0]}-{partition[1]}")
        return found

    def write(self, node: Node, connection: Connection) -> None:
        """With acks=all, to the partition that this node leads. A refused write goes on waiting."""
        partition, began = (SMALL_WRITES, node.number - 1), time.monotonic()
        batch = record_batch([bytes(100)])
        while (response := connection.produce_batch(*partition, batch))[0] != 0:
            if self.ending.wait(WRITE_SECONDS):
                return
        self.ledger.add(partition, response[1], batch)
        self.last_writes[node.number] = began
        if self.restarting is None:
            self.waits.append(time.monotonic() - max(began, self.settled_at))

    def check(self) -> None:
        for node in self.cluster.nodes.values():
            if (process := node.process) is not None:
                with suppress(OSError, IndexError, AssertionError):  # it is ending
                    self.peak_mib = max(self.peak_mib, peak_mib(node))
                status = process.process.poll()
                assert status is None or node.process is not process, f"node {node.number} ended with status {status}"
        assert not self.problems, self.problems[0]

    def wait(self, what: str, holds: Callable[[], object]) -> None:
        def look() -> object:
            self.check()
            assert not self.ending.is_set(), "the load has ended"
            return holds()

        until(PATIENCE, what, look)

    def views(self) -> list[dict[Partition, Leadership]]:
        """Of each node; empty if it does not respond."""
        views: list[dict[Partition, Leadership]] = []
        for node in self.cluster.nodes.values():
            views.append({})
            with suppress(OSError), Connection(node.port) as connection:
                views[-1] = self.read_leaders(node, connection)
        return views

    def everywhere(self, holds: Callable[[Leadership], bool]) -> bool:
        first, *others = self.views()
        return bool(first) and all(map(holds, first.values())) and all(view == first for view in others)

    def await_health(self) -> None:
        self.wait("all replicas being in sync", lambda: self.everywhere(lambda each: each.leader >= 0 and each.in_sync == len(each.replicas)))
        self.check()

    def create_topic(self, topic: str, assignment: list[list[int]]) -> list[Partition]:
        self.cluster.create_topic(topic, assignment)
        self.wait(f"every node knowing {topic}", lambda: all((topic, 0) in view for view in self.views()))
        return [(topic, index) for index in range(len(assignment))]

    def restart(self, number: int, how: int = signal.SIGTERM) -> None:
        """Returns when the node is in sync and leads its partitions again."""

        def leads_again() -> bool:
            if self.everywhere(lambda each: each.leader == each.replicas[0]):
                return True
            with closing(Speaker(self.cluster.nodes[number].port)) as speaker:
                speaker.call(ELECT_LEADERS, 1, {"ElectionType": 0, "TopicPartitions": None, "TimeoutMs": 60_000})
            return False

        self.await_health()
        self.restarting = number
        self.cluster.end(number, how)
        node = self.cluster.nodes[number]
        starts = Path(node.log).read_text(errors="replace").count(STARTED)
        process = node.start()
        self.wait(f"node {number} being unfenced", lambda: process.output.count(STARTED) > starts)
        self.await_health()
        self.wait(f"node {number} leading again", leads_again)
        self.settled_at, self.restarting = time.monotonic(), None

    def figures(self) -> str:
        """Waits for a small write to each node, so that one that is stuck counts."""
        now = time.monotonic()
        self.wait("a small write to each node", lambda: min(self.last_writes.values()) > now)
        median, longest = (1000 * of(self.waits) for of in (statistics.median, max))
        return f"{self.peak_mib} of {self.cluster.limit_bytes >> 20} MiB; small writes waited {median:.0f} ms, at most {longest:.0f} ms"
