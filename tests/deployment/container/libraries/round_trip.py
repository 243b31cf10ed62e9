"""Sends its arguments through a container of Testcontainers, and prints what it reads back."""

import sys

from confluent_kafka import Consumer, Producer
from testcontainers.kafka import KafkaContainer

with KafkaContainer("highwater:8.0.0").with_kraft() as kafka:
    servers = {"bootstrap.servers": kafka.get_bootstrap_server()}
    producer = Producer(servers)
    for value in sys.argv[1:]:
        producer.produce("t", value)
    producer.flush()
    consumer = Consumer(servers | {"group.id": "g", "auto.offset.reset": "earliest"})
    consumer.subscribe(["t"])
    for message in consumer.consume(len(sys.argv[1:])):
        print("read", message.error() or message.value().decode())
    consumer.close()
