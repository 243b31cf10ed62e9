"""Applications on librdkafka, each in a thread. A test makes one misbehave by replacing its `step`."""

import random
import threading
from collections.abc import Callable

from tests.harness import downloads
from tests.harness.waiting import PATIENCE

downloads.make_importable("confluent-kafka")
from confluent_kafka import Consumer, Producer  # noqa: E402

PAUSE = 0.5  # seconds between two records of a producer
HOT_KEY = b"unknown"


class Application(threading.Thread):
    step: Callable[[], None]

    def __init__(self, name: str, servers: str, topic: str) -> None:
        super().__init__(name=name, daemon=True)
        self.topic, self.ending = topic, threading.Event()
        self.settings: dict[str, object] = {"bootstrap.servers": servers, "client.id": name, "log_level": 2}

    def run(self) -> None:
        while not self.ending.is_set():
            self.step()


class Writer(Application):
    def __init__(self, name: str, servers: str, topic: str, records: list[list[bytes]], transactional: bool = False) -> None:
        super().__init__(name, servers, topic)
        self.records, self.random = records, random.Random(name)
        self.settings |= {"transactional.id": name, "transaction.timeout.ms": 900_000} if transactional else {"enable.idempotence": True}
        self.producer = Producer(self.settings)
        self.unbatched: Producer | None = None
        self.is_in_transaction = False
        self.step = self.write_and_commit if transactional else self.write
        if transactional:
            self.producer.init_transactions(PATIENCE)

    def send(self, producer: Producer, count: int = 1, **changes: bytes | None) -> None:
        for key, value in self.random.choices(self.records, k=count):
            producer.produce(self.topic, **{"key": key, "value": value, **changes})
        producer.flush(PATIENCE)

    def write(self, count: int = 1, **changes: bytes | None) -> None:
        self.send(self.producer, count, **changes)
        self.ending.wait(PAUSE)

    def write_without_commit(self) -> None:
        if not self.is_in_transaction:
            self.producer.begin_transaction()
        self.is_in_transaction = True
        self.write()

    def write_and_commit(self) -> None:
        self.write_without_commit()
        self.producer.commit_transaction(PATIENCE)
        self.is_in_transaction = False

    def flood(self) -> None:
        if self.unbatched is None:
            self.unbatched = Producer(self.settings | {"enable.idempotence": False, "batch.num.messages": 1})
        self.send(self.unbatched, 200)
        self.ending.wait(0.2)

    def write_with_new_producer(self) -> None:
        self.send(Producer(self.settings))

    def write_some_without_key(self) -> None:
        self.write()
        self.write(key=None)

    def write_one_key(self) -> None:
        self.write(12, key=HOT_KEY)


class Reader(Application):
    def __init__(self, name: str, servers: str, topic: str, group: str) -> None:
        super().__init__(name, servers, topic)
        self.settings["group.id"] = group
        self.received = 0
        self.step = self.read
        self.join_group()

    def join_group(self) -> None:
        self.consumer = Consumer(self.settings)
        self.consumer.subscribe([self.topic])

    def read(self) -> None:
        self.received += sum(record.error() is None for record in self.consumer.consume(10_000, 1))

    def read_and_restart(self) -> None:
        self.read()
        if self.consumer.assignment():
            self.read()
            self.consumer.close()
            self.join_group()

    def run(self) -> None:
        super().run()
        self.consumer.close()
