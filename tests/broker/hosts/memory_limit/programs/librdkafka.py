"""The applications of library_host.py with librdkafka, through confluent-kafka-python."""

import os
import queue
import sys
import threading
import time
from contextlib import closing
from pathlib import Path

from confluent_kafka import Consumer, KafkaException, Producer

SERVERS, ENTRIES = sys.argv[1], Path(sys.argv[2]).read_bytes().split(b"\x1e")
OUTPUT = threading.Lock()


def report(event, name, *details):
    with OUTPUT:
        print(event, name, *details, flush=True)


def consume(name, _, topic, group):
    with closing(Consumer({"bootstrap.servers": SERVERS, "group.id": group, "auto.offset.reset": "earliest"})) as consumer:
        consumer.subscribe([topic])
        while True:
            records = [consumer.poll(), *consumer.consume(500, 0)]
            for record in filter(None, (record.error() for record in records)):
                report("error", name, record)
            report("read", name, " ".join(record.key().decode() for record in records if not record.error() and record.key()))


def send(producer, topic, keys):
    errors = []
    for key in keys:
        producer.produce(topic, ENTRIES[int(key) % len(ENTRIES)], key, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if any(errors):
        raise KafkaException(next(filter(None, errors)))


def write(name, orders, topic, is_transactional=False):
    producer = Producer({"bootstrap.servers": SERVERS, **({"transactional.id": name} if is_transactional else {})})
    if is_transactional:
        producer.init_transactions()
    while True:
        (action, keys), outcome = orders.get(), "failed"
        try:
            if is_transactional:
                producer.begin_transaction()
            send(producer, topic, keys)
            if is_transactional:
                producer.commit_transaction() if action == "commit" else producer.abort_transaction()
            outcome = "aborted" if action == "abort" else "written"
        finally:
            report(outcome, name, *keys)


def supervise(role, name, orders, rest):
    while True:
        try:
            consume(name, orders, *rest) if role == "consumer" else write(name, orders, *rest, role == "transactor")
        except KafkaException as error:
            report("error", name, error)
        time.sleep(1)


if __name__ == "__main__":
    queues = {}
    for verb, application, *words in map(str.split, sys.stdin):
        if application in queues:
            queues[application].put((verb, words))
        else:
            queues[application] = queue.SimpleQueue()
            threading.Thread(target=supervise, args=(verb, application, queues[application], words)).start()
    os._exit(0)
