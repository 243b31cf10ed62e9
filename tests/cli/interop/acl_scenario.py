"""Rights and transactions: a node starts again on its directories, Apache's with an authorizer, and the command lines of
acl_lines.py look at ACLs and at transactions that nobody ends."""

import struct
from typing import Any

from tests.cli.interop import acl_lines
from tests.cli.interop.tool_lines import lines_of
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, crc32c, record_batch, string

PRODUCE, FIND_COORDINATOR, INIT_PRODUCER, ADD_PARTITIONS = 0, 10, 22, 24
# Else no transaction could hang.
SETTINGS = {"transaction.partition.verification.enable": "false"}
RIGHTS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
BASE_TIME = 1_600_000_000_000
TRANSACTIONAL = 0x10  # among the attributes of a batch
Producer = tuple[int, int]


def init_producer(speaker: Speaker, identity: str | None) -> Producer:
    """(id, epoch), when the coordinator is ready."""

    def given() -> Producer | None:
        answer = speaker.call(INIT_PRODUCER, 4, {"TransactionalId": identity, "TransactionTimeoutMs": 900_000,
                                                 "ProducerId": -1, "ProducerEpoch": -1})
        return None if answer["ErrorCode"] else (answer["ProducerId"], answer["ProducerEpoch"])

    def found() -> bool:
        answer = speaker.call(FIND_COORDINATOR, 4, {"KeyType": 1, "CoordinatorKeys": [identity]})
        return bool(answer["Coordinators"][0]["ErrorCode"] == 0)

    if identity is not None:
        until(PATIENCE, f"a coordinator of {identity}", found)
    producer: Producer = until(PATIENCE, "a producer id", given)
    return producer


def add_partition(speaker: Speaker, identity: str, producer: Producer, topic: str, partition: int) -> None:
    def added() -> bool:
        answer = speaker.call(ADD_PARTITIONS, 3, {
            "V3AndBelowTransactionalId": identity, "V3AndBelowProducerId": producer[0], "V3AndBelowProducerEpoch": producer[1],
            "V3AndBelowTopics": [{"Name": topic, "Partitions": [partition]}]})
        return all(one["PartitionErrorCode"] == 0 for each in answer["ResultsByTopicV3AndBelow"]
                   for one in each["ResultsByPartition"])

    until(PATIENCE, f"{topic}-{partition} being in the transaction", added)


def transactional_batch(producer: Producer) -> bytes:
    batch: bytes = record_batch([b"paid"], BASE_TIME, (*producer, 0))
    tail = struct.pack(">h", TRANSACTIONAL) + batch[23:]
    return batch[:17] + struct.pack(">I", crc32c(tail)) + tail


def open_transactions(side: Any) -> None:
    speaker = Speaker(side.port)
    with Connection(side.port) as connection:
        known, unknown = init_producer(speaker, "payments"), init_producer(speaker, None)
        add_partition(speaker, "payments", known, "paid", 0)
        for partition, producer in enumerate((known, unknown)):
            batch = transactional_batch(producer)
            body = string("payments") + struct.pack(">hii", -1, 60_000, 1) + string("paid")
            connection.send(PRODUCE, 3, body + struct.pack(">iii", 1, partition, len(batch)) + batch)
            if error := connection.produced()[0]:
                raise RuntimeError(f"writing in a transaction to paid-{partition} was answered with {error}")
    speaker.close()


def play(side: Any) -> None:
    """The node is stopped, and runs afterwards."""
    side.serve(SETTINGS | RIGHTS if side.is_apache else SETTINGS)
    with Connection(side.port) as connection:
        if error := connection.create_topic("paid", 2):
            raise RuntimeError(f"creating paid was answered with {error}")
    side.settle()
    side.begin_rights()
    side.run(lines_of(acl_lines.ACLS if side.is_apache else acl_lines.MISSING))
    side.run(lines_of(acl_lines.NO_TRANSACTION))
    open_transactions(side)
    side.run(lines_of(acl_lines.OPEN_TRANSACTIONS))
