"""Loads that would take a node's memory without bound: a start on many large batches, and a burst of requests for all metadata."""

import selectors
import struct
import time
from contextlib import ExitStack, closing
from pathlib import Path

from tests.harness.node import Node
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, crc32c, record_batch, string, varint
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


def zeros_in_a_large_window(size: int) -> bytes:
    """A zstd batch of one record. Its frame asks for a window of 128 MiB, and has blocks of the types raw (0) and repeated byte (1)."""
    def block(kind: int, length: int, content: bytes, is_last: bool = False) -> bytes:
        return (length << 3 | kind << 1 | is_last).to_bytes(3, "little") + content

    head = b"\0" + varint(0) + varint(0) + varint(-1) + varint(size)
    head = varint(len(head) + size + 1) + head
    frame = b"\x28\xb5\x2f\xfd\0" + bytes([17 << 3]) + block(0, len(head), head) + block(1, 1 << 17, b"\0") * (size >> 17) + block(0, 1, b"\0", True)
    tail = struct.pack(">h", 4) + record_batch([b""])[23:61] + frame
    return struct.pack(">qiibI", 0, 9 + len(tail), -1, 2, crc32c(tail)) + tail


def write_zeros(port: int, topic: str, index: int, size: int = 130 << 20) -> int:
    """Returns the error code."""
    partition = {"Index": index, "Records": zeros_in_a_large_window(size)}
    with closing(Speaker(port)) as speaker:
        response = speaker.call(0, 9, {"Acks": 1, "TimeoutMs": 600_000, "TopicData": [{"Name": topic, "PartitionData": [partition]}]})
    return int(response["Responses"][0]["PartitionResponses"][0]["ErrorCode"])
