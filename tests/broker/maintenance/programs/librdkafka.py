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
WRITERS = WRITER_KEYS = 12
LINES = {name: queue.SimpleQueue() for name in NAMES}


def report(name, event, detail=""):
    os.write(1, f"{name} {event} {detail}\n".encode())


def key_of(line):
    return line.partition(" ")[0]


def produce(name):
    def delivered(error, record):
        if error:
            report(name, "error", error)
        else:
            report(name, "done", record.key().decode())

    producer = Producer({**CONNECTION, "enable.idempotence": True})
    while True:
        with suppress(queue.Empty):
            while line := LINES[name].get(block=len(producer) == 0):
                producer.produce(name, line, key_of(line), on_delivery=delivered)
        producer.poll(0.05)


def write(name):
    producer = Producer({**CONNECTION, "transactional.id": name})
    producer.init_transactions()
    with closing(Consumer({**CONNECTION, "group.id": name})) as consumer:
        group = consumer.consumer_group_metadata()
    while True:
        lines = [LINES[name].get()]
        while (int(key_of(lines[-1])) + 1) % WRITER_KEYS or not LINES[name].empty():
            lines.append(LINES[name].get())
        producer.begin_transaction()
        for line in lines:
            producer.produce(name, line, key_of(line))
        producer.send_offsets_to_transaction([TopicPartition("feed", 0, int(key_of(lines[-1])))], group)
        producer.commit_transaction()
        for line in lines:
            report(name, "done", key_of(line))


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
            {"producer": produce, "writer": write, "group": consume, "copier": copy}[name.rpartition("-")[2]](name)
        except KafkaException as error:
            report(name, "error", error)
        time.sleep(1)


if __name__ == "__main__":
    for application in NAMES:
        threading.Thread(target=supervise, args=(application,), daemon=True).start()
    for line in sys.stdin:
        writer = f"transactional-{int(key_of(line)) // WRITER_KEYS % WRITERS}-writer"
        for application in NAMES:
            if application == writer or application.endswith("-producer"):
                LINES[application].put(line.strip())
