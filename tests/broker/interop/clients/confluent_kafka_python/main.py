"""confluent-kafka-python: Producer, Consumer.assign, AdminClient."""



from confluent_kafka import OFFSET_BEGINNING, Consumer, IsolationLevel, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic, OffsetSpec, ResourceType

from tests.broker.interop.clients import contract
from tests.broker.interop.clients.contract import RECORDS, require

BOOTSTRAP, PREFIX = contract.arguments()
IN_ONE, UNWANTED = 100, b"of a transaction that was not committed"
VARIANTS = ["none", "gzip", "snappy", "lz4", "zstd", "idempotent"]


def produce():
    for variant in VARIANTS:
        idempotent = variant == "idempotent"
        producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": idempotent, "linger.ms": 5,
                             "compression.codec": "lz4" if idempotent else variant, "message.timeout.ms": 20000})
        problems = []
        for index in range(RECORDS):
            producer.produce(f"{PREFIX}-{variant}", contract.value(index), contract.key(index), partition=0,
                             headers=contract.headers(index),
                             on_delivery=lambda error, _: problems.append(str(error)) if error else None)
        require(producer.flush(30) == 0, f"{variant}: not all is delivered")
        require(not problems, f"{variant}: {problems[:1]}")
    return ", ".join(VARIANTS), VARIANTS


def consume():
    for variant in VARIANTS:
        topic = f"{PREFIX}-{variant}"
        consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": "unused", "enable.auto.commit": False,
                             "auto.offset.reset": "error"})
        consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        for index in range(RECORDS):
            message = consumer.poll(20)
            require(message is not None, f"{topic}: nothing after {index} records")
            require(message.error() is None, f"{topic}: {message.error()}")
            contract.check_record(topic, index, message.key(), message.value(), message.headers())
        require(consumer.get_watermark_offsets(TopicPartition(topic, 0), 10) == (0, RECORDS), f"{topic}: watermarks")
        consumer.close()
    return "assign", ()


def only(futures):
    (future,) = futures.values()
    return future.result(20)


def admin():
    client = AdminClient({"bootstrap.servers": BOOTSTRAP})
    topic = f"{PREFIX}-admin"
    only(client.create_topics([NewTopic(topic, 2, 1, config={"retention.ms": contract.CREATED_RETENTION})]))

    def partitions():
        return len(client.list_topics(topic, 20).topics[topic].partitions)

    def retention():
        return only(client.describe_configs([ConfigResource(ResourceType.TOPIC, topic)]))["retention.ms"].value

    contract.until(partitions, 2, "partitions")
    contract.until(retention, contract.CREATED_RETENTION, "retention.ms")
    entry = ConfigEntry("retention.ms", contract.ALTERED_RETENTION, incremental_operation=AlterConfigOpType.SET)
    only(client.incremental_alter_configs([ConfigResource(ResourceType.TOPIC, topic, incremental_configs=[entry])]))
    contract.until(retention, contract.ALTERED_RETENTION, "retention.ms")
    only(client.create_partitions([NewPartitions(topic, 4)]))
    contract.until(partitions, 4, "partitions")
    deleted = only(client.delete_records([TopicPartition(f"{PREFIX}-none", 0, 10)]))
    require(deleted.low_watermark == 10, f"low watermark {deleted.low_watermark}")
    only(client.delete_topics([topic]))
    contract.until(lambda: topic in client.list_topics(timeout=20).topics, False, "listed after delete")
    return "create, describe, configs, alter, partitions, delete records, delete", ()


def transactional(name, timeout_ms=60000):
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "transactional.id": f"{PREFIX}-{name}", "transaction.timeout.ms": timeout_ms})
    producer.init_transactions(20)
    return producer


def write_input():
    producer, topic = transactional("writer"), f"{PREFIX}-input"
    for first in range(0, RECORDS, IN_ONE):
        producer.begin_transaction()
        producer.produce(topic, UNWANTED, partition=0)
        producer.flush(20)
        producer.abort_transaction(20)
        producer.begin_transaction()
        for index in range(first, first + IN_ONE):
            producer.produce(topic, contract.value(index), contract.key(index), partition=0, headers=contract.headers(index))
        producer.commit_transaction(20)


def move():
    producer, place = transactional("mover"), TopicPartition(f"{PREFIX}-input", 0)
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": f"{PREFIX}-movers", "enable.auto.commit": False,
                         "auto.offset.reset": "earliest", "isolation.level": "read_committed"})
    consumer.subscribe([place.topic])
    moved, commits = 0, False
    while moved < RECORDS:
        found = consumer.consume(IN_ONE, 0.5)
        if not found:
            continue
        producer.begin_transaction()
        for message in found:
            require(message.error() is None, f"{place.topic}: {message.error()}")
            producer.produce(f"{PREFIX}-transactions", message.value(), message.key(), partition=0, headers=message.headers())
        producer.send_offsets_to_transaction(consumer.position([place]), consumer.consumer_group_metadata(), 20)
        if commits:
            producer.commit_transaction(20)
            moved += len(found)
        else:
            producer.abort_transaction(20)
            committed = consumer.committed([place], 20)[0]
            consumer.seek(TopicPartition(place.topic, 0, max(committed.offset, 0)))
        commits = not commits
    consumer.close()
    require(moved == RECORDS, f"{moved} records are moved")


def leave_open(name, timeout_ms):
    """Writes one record in a transaction that stays open; returns the producer and the record's offset."""
    producer, places = transactional(name, timeout_ms), []
    producer.begin_transaction()
    producer.produce(f"{PREFIX}-transactions", UNWANTED, partition=0, on_delivery=lambda error, message: places.append(message.offset()))
    producer.flush(20)
    return producer, places[0]


def require_fenced(producer, whose):
    try:
        producer.commit_transaction(20)
    except KafkaException as refused:
        require(refused.args[0].code() in (KafkaError._FENCED, KafkaError.INVALID_PRODUCER_EPOCH), f"{whose}: {refused}")
    else:
        raise RuntimeError(f"{whose}: its transaction was committed")


def transactions():
    write_input()
    move()
    zombie, _ = leave_open("replaced", 60000)
    transactional("replaced")
    require_fenced(zombie, "a producer that was replaced")
    silent, offset = leave_open("silent", 1000)
    client, place = AdminClient({"bootstrap.servers": BOOTSTRAP}), TopicPartition(f"{PREFIX}-transactions", 0)

    def stable_end():
        return only(client.list_offsets({place: OffsetSpec.latest()}, isolation_level=IsolationLevel.READ_COMMITTED)).offset

    contract.until(stable_end, offset + 2, "the end of a transaction that timed out")
    require_fenced(silent, "a producer that timed out")
    return "produce, consume-transform-produce, abort, fence, time out", ["transactions"]


contract.run("produce", produce)
contract.run("consume", consume)
contract.run("admin", admin)
contract.run("transactions", transactions)
