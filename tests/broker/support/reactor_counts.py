"""Counts what a request costs a broker with a given number of reactors. Requests go one at a time, so that none shares a sync or a
wake-up with another."""

import struct
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from tests.harness.clusters import Cluster
from tests.harness.monitoring import Scrape, wait_ready
from tests.harness.node import BOTH
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import NOT_LEADER, UNKNOWN_TOPIC, Connection, record_batch, string

TOPIC, PARTITIONS = "counted", 64
BATCH = record_batch([bytes(100)])


class SessionConsumer:
    """Reads all partitions in one fetch session (Fetch v7), and names only those whose offset has changed."""

    def __init__(self, connection: Connection, offsets: list[int]) -> None:
        self.connection, self.session, self.epoch = connection, 0, 0
        self.moved = dict(enumerate(offsets))

    def send(self, wait_ms: int) -> None:
        parts = b"".join(struct.pack(">iqqi", index, offset, -1, 1 << 20) for index, offset in self.moved.items())
        topics = struct.pack(">i", 1) + string(TOPIC) + struct.pack(">i", len(self.moved)) + parts if self.moved else struct.pack(">i", 0)
        self.connection.send(1, 7, struct.pack(">iiiibii", -1, wait_ms, 1, 1 << 24, 0, self.session, self.epoch) + topics + struct.pack(">i", 0))

    def receive(self) -> list[int]:
        """The partitions that had records."""
        answer = self.connection.receive()
        _, error, self.session = answer.take("ihi")
        assert error == 0 and self.session != 0, error
        self.epoch, self.moved = self.epoch + 1, {}
        for _ in range(answer.take("i")):
            answer.string()
            for _ in range(answer.take("i")):
                index, error, watermark, _, _, aborted, size = answer.take("ihqqqii")
                assert error == 0 and aborted <= 0, error
                if answer.bytes(max(size, 0)):
                    self.moved[index] = watermark
        return list(self.moved)


class CountedLeader:
    """Node 1 leads all partitions of TOPIC. Its followers have one reactor, so each of their fetches covers all its cores."""

    def __init__(self, cluster: Cluster, http: int, producer: Connection) -> None:
        self.node, self.http, self.producer = cluster.nodes[1], http, producer
        self.ends = [1] * PARTITIONS

    def produce(self, partitions: list[int]) -> None:
        parts = b"".join(struct.pack(">ii", index, len(BATCH)) + BATCH for index in partitions)
        body = string(None) + struct.pack(">hii", -1, 60_000, 1) + string(TOPIC) + struct.pack(">i", len(partitions)) + parts
        answer = self.producer.call(0, 3, body)
        answer.take("i"), answer.string()
        for _ in range(answer.take("i")):
            index, error, offset, _ = answer.take("ihqq")
            assert (error, offset) == (0, self.ends[index]), (index, error, offset)
            self.ends[index] += 1

    def write_to_all(self, requests: int) -> None:
        for _ in range(requests):
            self.produce(list(range(PARTITIONS)))

    def write_in_turn(self, requests: int) -> None:
        for number in range(requests):
            self.produce([number % PARTITIONS])

    def write_to_consumer(self, consumer: SessionConsumer, requests: int) -> None:
        for number in range(requests):
            consumer.send(int(PATIENCE * 1000))
            self.produce([number % PARTITIONS])
            assert consumer.receive() == [number % PARTITIONS]

    @contextmanager
    def consumer(self) -> Iterator[SessionConsumer]:
        with Connection(self.node.port) as connection:
            consumer = SessionConsumer(connection, self.ends)
            for _ in range(2):  # the first creates the session, and the second finds its partitions idle
                consumer.send(0)
                assert consumer.receive() == []
            yield consumer

    def messages(self) -> float | None:
        """Between cores, so far. None from a version that does not count them."""
        count: float | None = Scrape(self.http).sum("highwater_core_messages_total")
        return count

    def syncs(self) -> float:
        """Of journals and segments. The histogram also has each write that waited for a journal."""
        total = Scrape(self.http).sum
        return float(total("highwater_journal_syncs_total") + total("highwater_log_fsync_duration_seconds_count")
                     - total("highwater_journal_entries_total"))


def takes_record(producer: Connection, partition: int) -> bool:
    error, _ = producer.produce_batch(TOPIC, partition, BATCH)
    assert error in (0, UNKNOWN_TOPIC, NOT_LEADER), error
    return bool(error == 0)


@contextmanager
def counted_leader(folder: str, binary: str, reactors: int, replicas: int) -> Iterator[CountedLeader]:
    numbers, http = list(range(1, replicas + 1)), free_port()
    cluster = Cluster(folder, binary, None, dict.fromkeys(numbers, "highwater"), {"highwater.cores": "1"}, roles=BOTH)
    cluster.nodes[1].add_settings({"highwater.cores": str(reactors), "highwater.http.listeners": f"http://127.0.0.1:{http}"})
    with cluster:
        wait_ready(http)
        with Connection(cluster.nodes[1].port) as producer:
            until(PATIENCE, "all brokers", lambda: len(producer.metadata([])[0]) == replicas)
            cluster.create_topic(TOPIC, [numbers] * PARTITIONS)
            for index in range(PARTITIONS):
                until(PATIENCE, f"a record in partition {index}", partial(takes_record, producer, index))
            yield CountedLeader(cluster, http, producer)
