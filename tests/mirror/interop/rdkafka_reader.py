"""BOOTSTRAP GROUP COUNT TOPIC...: MirrorReader.java on librdkafka. kcat will not do: its last commit may pass records that it has not printed."""

import sys

from confluent_kafka import Consumer, TopicPartition

consumer = Consumer({"bootstrap.servers": sys.argv[1], "group.id": sys.argv[2], "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe(sys.argv[4:])
left, last = int(sys.argv[3]), {}
while left > 0:
    for record in consumer.consume(min(left, 1000), 1):
        assert not record.error(), record.error()
        print(record.topic(), record.partition(), record.offset(), record.key().decode())
        last[record.topic(), record.partition()] = record
        left -= 1
consumer.commit(offsets=[TopicPartition(*name, record.offset() + 1, leader_epoch=record.leader_epoch()) for name, record in last.items()], asynchronous=False)
consumer.close()
