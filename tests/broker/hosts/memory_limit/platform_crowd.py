"""The clients beside the pipeline: short-lived producers, consumers of a wide topic, and groups that nobody uses again. All retry as Kafka's
clients do."""

import asyncio
import struct
import time
from collections.abc import Callable
from contextlib import suppress

from tests.broker.hosts.memory_limit.batches import records
from tests.broker.hosts.memory_limit.client import BACKOFF_SECONDS, RETRIABLE
from tests.broker.hosts.memory_limit.watch import Watch
from tests.harness.waiting import PATIENCE
from tests.harness.wire.kafka_wire import Answer, Connection, string

PRODUCE, FETCH, COMMIT, FIND_COORDINATOR, INIT_PRODUCER_ID = 0, 1, 8, 10, 22
EVENTS, EVENT_PARTITIONS = "events", 50
WIDE, WIDE_PARTITIONS = "wide", 1000
FROM_START = [struct.pack(">iqqi", index, 0, -1, 1 << 20) for index in range(WIDE_PARTITIONS)]
RESPONSE_PARTITION = struct.Struct(">ih28xi")  # index, error and size of the records; no transaction is aborted
FETCH_WAIT_SECONDS = 5  # ten times Java's default, since the clients share the nodes' cores


class Requests:
    """Has a connection to each node."""

    def __init__(self, watch: Watch) -> None:
        self.watch = watch
        self.connections: dict[int, Connection] = {}

    def close(self) -> None:
        while self.connections:
            self.connections.popitem()[1].socket.close()

    def to(self, node: int) -> Connection:
        if node < 0:
            raise ConnectionError("there is no leader")
        if node not in self.connections:
            self.connections[node] = Connection(self.watch.cluster.nodes[node].port)
        return self.connections[node]

    def to_any(self) -> Connection:
        return self.to(next(number for number in self.watch.cluster.nodes if number != self.watch.restarting))

    def repeat(self, what: str, succeeds: Callable[[], bool]) -> None:
        deadline = time.monotonic() + PATIENCE
        while True:
            try:
                if succeeds():
                    return
            except OSError:
                self.close()
            assert time.monotonic() < deadline, f"{what} did not succeed within {PATIENCE} s"
            assert not self.watch.ending.wait(BACKOFF_SECONDS), "the load has ended"

    def write(self, topic: str, batches: dict[int, bytes]) -> None:
        """With acks=all. Each leader gets its batches in one request."""
        left = dict(batches)

        def attempt() -> bool:
            by_leader: dict[int, list[bytes]] = {}
            for index, batch in left.items():
                by_leader.setdefault(self.watch.partitions[topic, index].leader, []).append(struct.pack(">ii", index, len(batch)) + batch)
            for node, parts in by_leader.items():
                self.to(node).send(PRODUCE, 3, struct.pack(">hhii", -1, -1, 30_000, 1) + string(topic) + struct.pack(">i", len(parts)) + b"".join(parts))
            for node in by_leader:
                answer = self.to(node).receive()
                answer.take("i"), answer.string()
                for index, error, offset, _ in struct.iter_unpack(">ihqq", answer.bytes(22 * answer.take("i"))):
                    assert error in (0, *RETRIABLE), f"a write to {topic}-{index} failed with error {error}"
                    if error == 0:
                        self.watch.ledger.add((topic, index), offset, left.pop(index))
            return not left

        self.repeat(f"a write to {topic}", attempt)

    def producer_ids(self, count: int) -> list[int]:
        ids: list[int] = []

        def attempt() -> bool:
            connection, wanted = self.to_any(), count - len(ids)
            connection.socket.sendall(b"".join(connection.frame(INIT_PRODUCER_ID, 0, string(None) + struct.pack(">i", 60_000)) for _ in range(wanted)))
            answers = [connection.receive(connection.correlation - behind).take("ihq") for behind in reversed(range(wanted))]
            ids.extend(producer for _, error, producer in answers if error == 0)
            return len(ids) == count

        self.repeat("getting producer ids", attempt)
        return ids

    def write_once_each(self, topic: str, partitions: int) -> None:
        """Each partition gets one record of a new producer. The producers share requests, which spares CPU time and leaves the same state."""
        one = records(100)
        self.write(topic, {index: one.header((producer, 0, 0)) + one.data for index, producer in enumerate(self.producer_ids(partitions))})

    def abandon_group(self, group: str) -> None:
        """Commits offsets in 100 partitions."""
        offsets = struct.pack(">i", 1) + string(WIDE) + struct.pack(">i", 100) + b"".join(struct.pack(">iqh", index, 0, 0) for index in range(100))

        def attempt() -> bool:
            error, node = self.to_any().call(FIND_COORDINATOR, 0, string(group)).take("hi")
            if error == 0:
                error = int.from_bytes(self.to(node).call(COMMIT, 2, string(group) + struct.pack(">ihq", -1, 0, -1) + offsets).data[-2:])
            assert error in (0, *RETRIABLE), f"a commit of {group} failed with error {error}"
            return bool(error == 0)

        self.repeat(f"a commit of {group}", attempt)


class WideConsumers:
    """Each fetches all partitions of WIDE in sessions, until it has read one record of each."""

    def __init__(self, watch: Watch, count: int) -> None:
        self.watch = watch
        self.unread = [set(range(WIDE_PARTITIONS)) for _ in range(count)]
        self.led: dict[int, frozenset[int]] = {}  # by node

    def is_done(self) -> bool:
        return not any(self.unread)

    async def run(self) -> None:
        async with asyncio.TaskGroup() as tasks:
            readers = [tasks.create_task(self.read(node, unread)) for unread in self.unread for node in self.watch.cluster.nodes]
            while not (self.is_done() or self.watch.ending.is_set()):
                self.led = {node: frozenset(index for index in range(WIDE_PARTITIONS) if self.watch.partitions[WIDE, index].leader == node)
                            for node in self.watch.cluster.nodes}
                await asyncio.sleep(1)
            for reader in readers:
                reader.cancel()

    async def read(self, node: int, unread: set[int]) -> None:
        while unread:
            await asyncio.sleep(1)
            with suppress(OSError, asyncio.IncompleteReadError):
                reader, writer = await asyncio.open_connection("127.0.0.1", self.watch.cluster.nodes[node].port)
                try:
                    await self.fetch_all(reader, writer, node, unread)
                finally:
                    writer.close()

    async def fetch_all(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, node: int, unread: set[int]) -> None:
        session, epoch, led = 0, 0, frozenset[int]()
        while unread:
            began, topics = time.monotonic(), struct.pack(">i", 0)
            if session == 0 or epoch == 0 or led != self.led[node]:
                epoch, led = 0, self.led.get(node, frozenset())
                wanted = list(map(FROM_START.__getitem__, led & unread))
                topics = struct.pack(">i", 1) + string(WIDE) + struct.pack(">i", len(wanted)) + b"".join(wanted)
            body = struct.pack(">hhi", FETCH, 7, 0) + string("wide") + struct.pack(">iiiibii", -1, 1000 * FETCH_WAIT_SECONDS, 1, 50 << 20, 0, session, epoch)
            writer.write(struct.pack(">i", len(body) + len(topics) + 4) + body + topics + struct.pack(">i", 0))
            answer = Answer(await reader.readexactly(int.from_bytes(await reader.readexactly(4))))
            *_, error, session, has_topic = answer.take("iihii")
            epoch = 0 if error or (has_topic and self.take(answer, unread)) else epoch + 1
            await asyncio.sleep(began + FETCH_WAIT_SECONDS - time.monotonic())

    @staticmethod
    def take(answer: Answer, unread: set[int]) -> bool:
        """Returns whether a partition had a record or an error."""
        answer.string()
        count, step, has_news = answer.take("i"), RESPONSE_PARTITION.size, False
        rest = answer.data[answer.position:]
        if len(rest) == count * step and not any(rest[5::step]):  # neither records nor errors
            return False
        for _ in range(count):
            index, error, size = RESPONSE_PARTITION.unpack_from(answer.data, answer.position)
            answer.position += step + max(size, 0)
            assert error in (0, *RETRIABLE), f"a fetch from {WIDE}-{index} failed with error {error}"
            has_news = has_news or error != 0 or size > 0
            if size > 0:
                unread.discard(index)
        return has_news
