"""Moves replicas between log directories."""

import struct

from tests.harness.wire.kafka_wire import string


def move(client, topic, partition, directory):
    body = struct.pack(">i", 1) + string(directory) + struct.pack(">i", 1) + string(topic) + struct.pack(">ii", 1, partition)
    answer = client.call(34, 1, body)
    answer.take("ii"), answer.string(), answer.take("i")
    return answer.take("ih")[1]
