"""Our node dies by kill -9 amid large writes; Apache Kafka starts on its directory and serves every acknowledged batch."""

import contextlib
import random
import struct
import threading

from tests.harness.node import Node
from tests.harness.wire.kafka_wire import Connection, fetch_when_led, produce_when_led, record_batch

TOPIC = "large"
ACKNOWLEDGED = 100
CHECKSUM_AT = 17


def send_until_closed(connection, batches):
    with contextlib.suppress(OSError):
        while True:
            for batch in batches:
                connection.socket.sendall(connection.produce_frame(TOPIC, 0, batch))


def write_and_kill(node, batches):
    server = node.start()
    try:
        with Connection(node.port) as connection:
            connection.create_topic(TOPIC, 1)
            produce_when_led(connection, TOPIC, 0, [b"first"])
            before = connection.correlation
            sender = threading.Thread(target=send_until_closed, args=(connection, batches))
            sender.start()
            for offset in range(1, ACKNOWLEDGED + 1):
                response = tuple(connection.produced(before + offset))
                if response != (0, offset):
                    raise RuntimeError(f"batch {offset} was answered with {response}")
            server.kill()
            sender.join()
    finally:
        server.kill()


def check_log(connection, batches):
    """Returns where the log ends."""
    offset, end = 1, ACKNOWLEDGED + 1
    while offset < end:
        error, watermark, data = fetch_when_led(connection, TOPIC, 0, offset)
        expected = batches[(offset - 1) % len(batches)]
        if error or data[:8] != struct.pack(">q", offset) or data[CHECKSUM_AT:len(expected)] != expected[CHECKSUM_AT:]:
            raise RuntimeError(f"Apache Kafka does not serve the batch at offset {offset}: error {error}, watermark {watermark}")
        offset, end = offset + 1, max(end, watermark)
    return end


def run(binary, apache, folder):
    draws = random.Random(1)
    batches = [record_batch([draws.randbytes(size)]) for size in (140_001, 3000, 200_000)]
    node = Node(folder, binary, apache=apache)
    node.format()
    write_and_kill(node, batches)
    server = node.start("apache")
    try:
        with Connection(node.port) as connection:
            end = check_log(connection, batches)
            response = tuple(connection.produce(TOPIC, 0, [b"next"]))
            if response != (0, end):
                raise RuntimeError(f"an append at offset {end} was answered with {response}")
    finally:
        server.kill()
    return f"{ACKNOWLEDGED} batches acknowledged, {end - 1} recovered by Apache Kafka"
