"""Loads that would take a node's memory without bound: a start on many large batches, and a burst of requests for all metadata."""

import selectors
import struct
import time
from contextlib import ExitStack
from pathlib import Path

from tests.harness.node import Node
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, record_batch, string
from tests.harness.wire.wide_topics import end_offsets

METADATA, CREATE_TOPICS = 3, 19
ALL_TOPICS = struct.pack(">i", -1)


def peak_mib(node: Node) -> int:
    """The highest resident size of the running process."""
    assert node.process is not None
    return int(Path(f"/proc/{node.process.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) >> 10


def write_large_batches(node: Node, partitions: int, size: int) -> None:
    """One record to each partition of the new topic "large"."""
    batch = record_batch([bytes(size)])
    with Connection(node.port) as client:
        assert client.create_topic("large", partitions) == 0
        until(PATIENCE, "every partition", lambda: end_offsets(client, "large", partitions))
        for index in range(partitions):
            assert client.produce_batch("large", index, batch) == (0, 0)


def start_on_large_batches(node: Node, partitions: int, seconds: float = PATIENCE) -> None:
    """Returns when the node serves all that `write_large_batches` wrote."""
    process = node.launch().process

    def is_served() -> bool:
        if process.poll() is not None:
            raise ConnectionError(f"the node ended with status {process.returncode}")
        try:
            with Connection(node.port, timeout=seconds) as client:
                return bool(end_offsets(client, "large", partitions) == [1] * partitions)
        except ConnectionError:
            return False

    until(seconds, "every record being served", is_served)


def create_topics(port: int, names: list[str], partitions: int) -> None:
    """With one replica. Returns when this broker knows them."""
    with Connection(port) as client:
        for first in range(0, len(names), 500):
            some = names[first:first + 500]
            topics = b"".join(string(name) + struct.pack(">ihii", partitions, 1, 0, 0) for name in some)
            answer = client.call(CREATE_TOPICS, 2, struct.pack(">i", len(some)) + topics + struct.pack(">ib", PATIENCE * 1000, 0))
            errors = {(answer.string(), answer.take("h"), answer.string())[1] for _ in range(answer.take("ii")[1])}
            assert errors == {0}, errors
        until(PATIENCE, "the last topic", lambda: client.metadata(names[-1:], create=False)[1][names[-1]][0] == 0)


def ask_for_all_metadata(port: int, clients: int) -> tuple[list[int], float]:
    """All clients ask at once. Returns the sizes of their responses, and the longest that another client has waited meanwhile for the
    metadata of one topic, in seconds."""
    with ExitStack() as stack:
        selector = stack.enter_context(selectors.DefaultSelector())
        connections = []
        for _ in range(clients):
            connections.append(stack.enter_context(Connection(port)))
            connections[-1].api_versions()
        other = stack.enter_context(Connection(port))
        for connection in connections:
            connection.send(METADATA, 1, ALL_TOPICS)
            selector.register(connection.socket, selectors.EVENT_READ, connection)
        sizes: list[int] = []
        left: dict[Connection, int] = {}
        longest, due = 0.0, 0.0
        buffer = bytearray(1 << 20)
        while selector.get_map():
            if (asked := time.monotonic()) >= due:
                other.metadata(["one"], create=False)
                longest, due = max(longest, time.monotonic() - asked), time.monotonic() + 0.1
            ready = selector.select(PATIENCE)
            assert ready, f"{len(selector.get_map())} clients got no response"
            for key, _ in ready:
                connection = key.data
                if connection not in left:
                    left[connection] = struct.unpack(">i", connection.read(4))[0]
                    sizes.append(left[connection])
                count = connection.socket.recv_into(buffer)
                if count == 0:
                    raise ConnectionError("the node closed a connection")
                left[connection] -= count
                if left[connection] == 0:
                    selector.unregister(connection.socket)
        return sizes, longest
