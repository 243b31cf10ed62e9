"""Writes the package index with several requests in flight to each leader, and records what was acknowledged."""

import collections
import functools
import itertools
import random
import select
import struct
import tempfile
import threading
import time
from collections.abc import Iterator, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from tests.broker.interop.power_cuts import CHECKSUM_AT, History, Partition, read_index
from tests.harness.clusters import placements_on
from tests.harness.node import Node
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, string
from tests.harness.wire.keyed_records import batch_of

WINDOW = 5
TIMEOUT_MS = 3000  # a request in flight waits this long when an ISR becomes too small
METADATA_SECONDS = 0.3
# From 3 KB to 500 KB, so that logs alternate between the journal and writes to their segments.
RECORDS_PER_BATCH = (4, 20, 20, 20, 100, 600)
RECORDS_PER_SIZE = 1200


@dataclass(frozen=True)
class Load:
    """`bytes_per_second` is for each leader; 0 is no limit."""

    name: str
    request_bytes: int
    bytes_per_second: int = 0


BACKLOG, PACED = Load("backlog", 1 << 20), Load("paced", 30_000, 2_000_000)

Request = dict[Partition, bytes]


@functools.cache
def index_batches() -> list[bytes]:
    with tempfile.TemporaryDirectory() as folder:
        records = read_index(folder, None)
    sizes, batches = random.Random(0), []
    for first in range(0, len(records), RECORDS_PER_SIZE):
        section, size = records[first : first + RECORDS_PER_SIZE], sizes.choice(RECORDS_PER_BATCH)
        batches += [batch_of(section[at : at + size]) for at in range(0, len(section), size)]
    return batches


def produce_body(request: Request) -> bytes:
    topics: dict[str, list[bytes]] = collections.defaultdict(list)
    for (topic, index), batch in request.items():
        topics[topic].append(struct.pack(">ii", index, len(batch)) + batch)
    return string(None) + struct.pack(">hii", -1, TIMEOUT_MS, len(topics)) + b"".join(
        string(topic) + struct.pack(">i", len(parts)) + b"".join(parts) for topic, parts in topics.items())


class IndexProducer:
    """Repeats the index as often as needed. A batch without an acknowledgement is sent again, to any partition.
    `topics` has the min.insync.replicas of each; partitions with a smaller ISR get nothing."""

    def __init__(self, nodes: Mapping[int, Node], history: History, topics: Mapping[str, int]) -> None:
        self.nodes, self.history, self.topics = nodes, history, topics
        self.batches = itertools.cycle(index_batches())
        self.retries: collections.deque[bytes] = collections.deque()
        self.never_acknowledged = set(index_batches())
        self.acknowledged_bytes: collections.Counter[str] = collections.Counter()
        self.lock = threading.Lock()
        self.is_stopping = False
        self.senders: list[Future[None]] = []

    @contextmanager
    def running(self, load: Load) -> Iterator[None]:
        """At its end, every request is answered or its connection is closed."""
        self.is_stopping = False
        with ThreadPoolExecutor(len(self.nodes)) as pool:
            self.senders = [pool.submit(self.send_to, node, load) for node in self.nodes.values()]
            try:
                yield
            finally:
                self.is_stopping = True
        for sender in self.senders:
            sender.result()

    def advance(self, size: int, topic: str | None = None) -> None:
        """Waits until this many more bytes are acknowledged, in that topic or in all."""

        def total() -> int:
            for sender in self.senders:
                if sender.done():
                    sender.result()
            return sum(self.acknowledged_bytes[each] for each in ([topic] if topic else self.topics))

        goal = total() + size
        until(PATIENCE, f"{size} more acknowledged bytes", lambda: total() >= goal)

    def send_to(self, node: Node, load: Load) -> None:
        while not self.is_stopping:
            in_flight: collections.deque[Request] = collections.deque()
            with suppress(OSError), Connection(node.port) as connection:
                self.fill_window(node, connection, load, in_flight)
            with self.lock:
                self.retries.extend(batch for request in in_flight for batch in request.values())
            time.sleep(0.05)

    def fill_window(self, node: Node, connection: Connection, load: Load, in_flight: collections.deque[Request]) -> None:
        led: collections.deque[Partition] = collections.deque()
        refresh_at = send_at = 0.0
        while not self.is_stopping:
            if time.monotonic() >= refresh_at:
                if (writable := self.writable_on(node)) != set(led):
                    led = collections.deque(sorted(writable, key=lambda partition: partition[::-1]))
                refresh_at = time.monotonic() + METADATA_SECONDS
            if not led:
                break
            time.sleep(max(0, send_at - time.monotonic()))
            in_flight.append(self.next_request(led, load.request_bytes))
            body = produce_body(in_flight[-1])
            if load.bytes_per_second:
                send_at = time.monotonic() + len(body) / load.bytes_per_second
            connection.send(0, 3, body)
            # Responses are read at once, so that a cut can follow an acknowledgement closely.
            while len(in_flight) == WINDOW or select.select([connection.socket], [], [], 0)[0]:
                if not self.receive(connection, in_flight):
                    refresh_at = 0
        while in_flight:
            self.receive(connection, in_flight)

    def writable_on(self, node: Node) -> set[Partition]:
        return {(topic, index) for topic, minimum in self.topics.items() for index, placement in enumerate(placements_on(node, topic))
                if placement.leader == node.number and len(placement.in_sync) >= minimum}

    def next_request(self, led: collections.deque[Partition], size: int) -> Request:
        request: Request = {}
        with self.lock:
            while size > 0 and led[0] not in request:
                request[led[0]] = batch = self.retries.popleft() if self.retries else next(self.batches)
                self.history.sent[led[0]].add(batch[CHECKSUM_AT:])
                size -= len(batch)
                led.rotate(-1)
        return request

    def receive(self, connection: Connection, in_flight: collections.deque[Request]) -> bool:
        """Whether all batches of the oldest request were acknowledged."""
        answer = connection.receive(connection.correlation - len(in_flight) + 1)
        request = in_flight.popleft()
        with self.lock:
            for _ in range(answer.take("i")):
                topic = answer.string()
                for index, error, offset, _ in (answer.take("ihqq") for _ in range(answer.take("i"))):
                    if error == 0:
                        batch = request.pop((topic, index))
                        self.history.acknowledge((topic, index), offset, batch)
                        self.never_acknowledged.discard(batch)
                        self.acknowledged_bytes[topic] += len(batch)
            self.retries.extend(request.values())
        return not request
