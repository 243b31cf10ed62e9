"""A producer of a crowd. It writes with acks=all, and enters what is acknowledged in the ledger."""

import asyncio
import struct
import time
from collections import Counter
from collections.abc import Callable, Sequence

from tests.broker.hosts.memory_limit.batches import NO_PRODUCER, Records
from tests.broker.hosts.memory_limit.client import Client, accept
from tests.broker.hosts.memory_limit.ledger import Partition
from tests.broker.hosts.memory_limit.link import Link
from tests.broker.hosts.memory_limit.watch import Watch
from tests.harness.wire.group_client import Value
from tests.harness.wire.kafka_wire import string
from tests.harness.wire.txn_client import ADD_PARTITIONS, END_TXN, FIND_COORDINATOR, INIT_PRODUCER, PRODUCE

VERSION = 7  # the first with zstd
REQUEST_TIMEOUT_MS = 30_000
STEPS_PER_SECOND = 10  # of a slow producer


class Producer(Client):
    may_be_disconnected = False

    def __init__(self, watch: Watch, records: Records, *, uses_tls: bool = False, bytes_per_second: int | None = None,
                 transactional_id: str | None = None) -> None:
        super().__init__(watch, uses_tls)
        self.records, self.bytes_per_second, self.transactional_id = records, bytes_per_second, transactional_id
        self.identity: tuple[int, int] | None = None  # producer id and epoch
        self.sequences: Counter[Partition] = Counter()

    def request_start(self, partition: Partition, header: bytes) -> bytes:
        """All but the records."""
        size = len(header) + len(self.records.data)
        start = struct.pack(">hhi", PRODUCE, VERSION, 1) + string("crowd") + string(self.transactional_id)
        start += struct.pack(">hii", -1, REQUEST_TIMEOUT_MS, 1) + string(partition[0]) + struct.pack(">iii", 1, partition[1], size)
        return struct.pack(">i", len(start) + size) + start + header

    async def send_records(self, link: Link) -> None:
        rest = memoryview(self.records.data)
        while self.bytes_per_second is not None and len(rest) > (step := self.bytes_per_second // STEPS_PER_SECOND):
            await link.send(rest[:step])
            rest = rest[step:]
            await asyncio.sleep(1 / STEPS_PER_SECOND)
        await link.send(rest)

    async def write(self, partition: Partition, will_abort: bool = False) -> None:
        producer = NO_PRODUCER if self.identity is None else (*self.identity, self.sequences[partition])
        header = self.records.header(producer, self.transactional_id is not None)

        async def attempt() -> int:
            async with self.link(self.leader_of(partition)) as link:
                await link.send(self.request_start(partition, header))
                await self.send_records(link)
                result = (await link.response(PRODUCE, VERSION))["Responses"][0]["PartitionResponses"][0]
            accept(result["ErrorCode"], f"a write to {partition}")
            return result["BaseOffset"]

        self.watch.ledger.add(partition, await self.retrying(attempt), header, will_abort)
        self.sequences[partition] += self.records.count
        self.progressed_at = time.monotonic()

    async def stall(self, partition: Partition) -> None:
        """Sends half of a request, and no more."""
        self.may_be_disconnected = True

        async def attempt() -> None:
            async with self.link(self.leader_of(partition)) as link:
                await link.send(self.request_start(partition, self.records.header()) + self.records.data[:len(self.records.data) // 2])
                await link.read(1)
            raise AssertionError("half of a request got a response")

        await self.retrying(attempt)

    async def ask_coordinator(self, key: int, version: int, request: Value, error_of: Callable[[Value], int] = lambda each: each["ErrorCode"]) -> Value:
        """Without a transactional id, any node is asked."""

        async def attempt() -> Value:
            node = next(number for number in self.watch.cluster.nodes if number != self.watch.restarting or len(self.watch.cluster.nodes) == 1)
            if self.transactional_id is not None:
                async with self.link(node) as link:
                    found = await link.call(FIND_COORDINATOR, 2, {"Key": self.transactional_id, "KeyType": 1})
                accept(found["ErrorCode"], "FindCoordinator")
                node = found["NodeId"]
            async with self.link(node) as link:
                response = await link.call(key, version, request)
            accept(error_of(response), f"request {key} of producer {self.identity}")
            return response

        return await self.retrying(attempt)

    async def become_idempotent(self) -> None:
        response = await self.ask_coordinator(INIT_PRODUCER, 1, {"TransactionalId": self.transactional_id, "TransactionTimeoutMs": 900_000})
        self.identity = response["ProducerId"], response["ProducerEpoch"]

    async def transact(self, partitions: Sequence[Partition], commits: bool = True) -> None:
        """One batch for each of these partitions of one topic."""
        if self.identity is None:
            await self.become_idempotent()
        producer = {"TransactionalId": self.transactional_id, "ProducerId": self.identity[0], "ProducerEpoch": self.identity[1]}
        added = {**producer, "Topics": [{"Name": partitions[0][0], "Partitions": [index for _, index in partitions]}]}
        await self.ask_coordinator(ADD_PARTITIONS, 2, {f"V3AndBelow{name}": value for name, value in added.items()}, first_error_in_partitions)
        for partition in partitions:
            await self.write(partition, not commits)
        await self.ask_coordinator(END_TXN, 2, {**producer, "Committed": commits})


def first_error_in_partitions(response: Value) -> int:
    return next(filter(None, (each["PartitionErrorCode"] for each in response["ResultsByTopicV3AndBelow"][0]["ResultsByPartition"])), 0)
