"""An application on confluent-kafka, for Debian's Python.

    write BOOTSTRAP SCHEMA_ID NOW_MS   writes the rows on stdin to both topics, in turn to each partition
    read BOOTSTRAP CLIENT_ID           reads both topics in the group until stdin is closed. The client STUCK never
                                       finishes its first record
"""

import json
import select
import struct
import sys

GROUP, STUCK, PARTITIONS = "indexers", "indexer-2", 3
JSON_TOPIC, AVRO_TOPIC = "packages-json", "packages-avro"
FIELDS = ("package", "version", "maintainer")
# Of each topic's first record. Every further one is a millisecond younger.
AGES_MS = {JSON_TOPIC: 3 * 3_600_000, AVRO_TOPIC: 2 * 3_600_000}


def avro_string(text: str) -> bytes:
    data, length = text.encode(), b""
    rest = 2 * len(data)
    while rest > 127:
        length, rest = length + bytes([rest & 127 | 128]), rest >> 7
    return length + bytes([rest]) + data


def write(bootstrap: str, schema_id: str, now_ms: str) -> None:
    from confluent_kafka import Producer

    failures: list[object] = []
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "queue.buffering.max.messages": 1_000_000,
                         "delivery.report.only.error": True, "on_delivery": lambda error, _: failures.append(error)})
    for number, row in enumerate(json.load(sys.stdin)):
        avro = struct.pack(">bi", 0, int(schema_id)) + b"".join(avro_string(row[name]) for name in FIELDS)
        for topic, value in (JSON_TOPIC, json.dumps(row).encode()), (AVRO_TOPIC, avro):
            producer.produce(topic, value, row["package"], partition=number % PARTITIONS, timestamp=int(now_ms) - AGES_MS[topic] + number)
    assert producer.flush() == 0 and not failures, failures[:3]


def read(bootstrap: str, client_id: str) -> None:
    from confluent_kafka import Consumer

    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": GROUP, "client.id": client_id, "auto.offset.reset": "earliest",
                         "enable.auto.offset.store": False})
    consumer.subscribe([JSON_TOPIC, AVRO_TOPIC])
    while not select.select([sys.stdin], [], [], 0)[0]:
        records = consumer.consume(10_000, 0.2)
        if records and client_id == STUCK:
            sys.stdin.read()
            break
        for record in records:
            consumer.store_offsets(record)
    consumer.close()


if __name__ == "__main__":
    {"write": write, "read": read}[sys.argv[1]](*sys.argv[2:])  # type: ignore[operator]
