"""The applications of applications.py with librdkafka, through confluent-kafka-python."""

import os
import queue
import sys
import threading
import time
from contextlib import closing, suppress

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

SERVERS, AUTHORITY, OPEN_MS, *NAMES = sys.argv[1:]
CONNECTION = {"bootstrap.servers": SERVERS, "security.protocol": "SSL", "ssl.ca.location": AUTHORITY}
KEYS = queue.SimpleQueue()


def report(name, event, detail=""):
    os.write(1, f"{name} {event} {detail}\n".encode())


def produce(name):
    def delivered(error, record):
        if error:
            report(name, "error", error)
        else:
            report(name, "done", record.key().decode())

    producer = Producer({**CONNECTION, "enable.idempotence": True})
    while True:
        with suppress(queue.Empty):
            while key := KEYS.get(block=len(producer) == 0):
                producer.produce(name, key, key, on_delivery=delivered)
        producer.poll(0.05)


def subscribe(name, settings):
    consumer = Consumer({**CONNECTION, "group.id": name, "auto.offset.reset": "earliest", **settings})
    consumer.subscribe(["feed"], on_assign=lambda *_: report(name, "assigned"))
    return closing(consumer)


def poll(consumer):
    """Waits for a record, and returns all that have arrived."""
    records = []
    while (record := consumer.poll(0 if records else -1)) is not None:
        if record.error():
            raise KafkaException(record.error())
        records.append(record)
    return records


def consume(name):
    with subscribe(name, {}) as consumer:
        while True:
            for record in poll(consumer):
                report(name, "done", record.key().decode())


def copy(name):
    producer = Producer({**CONNECTION, "transactional.id": name})
    producer.init_transactions()
    with subscribe(name, {"enable.auto.commit": False}) as consumer:
        while True:
            records = poll(consumer)
            producer.begin_transaction()
            for record in records:
                producer.produce(name, record.value(), record.key())
            offsets = {record.partition(): record.offset() + 1 for record in records}
            producer.send_offsets_to_transaction([TopicPartition("feed", *each) for each in offsets.items()], consumer.consumer_group_metadata())
            time.sleep(int(OPEN_MS) / 1000)
            producer.commit_transaction()
            for record in records:
                report(name, "done", record.key().decode())


def supervise(name):
    while True:
        try:
            {"producer": produce, "group": consume, "copier": copy}[name.rpartition("-")[2]](name)
        except KafkaException as error:
            report(name, "error", error)
        time.sleep(1)


if __name__ == "__main__":
    for application in NAMES:
        threading.Thread(target=supervise, args=(application,), daemon=True).start()
    for line in sys.stdin:
        KEYS.put(line.strip())
