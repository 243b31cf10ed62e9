"""Many consumers that catch up at once after a restart stay within a node's memory, and each of them makes progress."""

import struct
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from tests.broker.support.memory_loads import peak_mib
from tests.harness.cases.node_case import NodeTest
from tests.harness.faults.memory_limit import in_full_cgroup
from tests.harness.faults.power_cut import is_available
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, record_batch, string
from tests.harness.wire.txn_client import Producer
from tests.harness.wire.wide_topics import end_offsets, write_to_all

MIB = 1 << 20
LIMIT_MIB = 128
FETCH = 1


def send_fetch(consumer, partitions):
    """From the beginning, with the sizes and the isolation that librdkafka has by default."""
    wanted = b"".join(struct.pack(">iqi", index, 0, MIB) for index in partitions)
    consumer.send(FETCH, 4, struct.pack(">iiiibi", -1, 500, 1, 50 * MIB, 1, 1) + string("backlog") + struct.pack(">i", len(partitions)) + wanted)


def partitions_without_records(consumer):
    response = consumer.receive()
    response.take("ii"), response.string()
    left = []
    for _ in range(response.take("i")):
        index, error, _, _, aborted = response.take("ihqqi")
        assert (error, aborted) == (0, 0), f"partition {index} has the error {error}"
        if not response.bytes(response.take("i")):
            left.append(index)
    return left


@unittest.skipUnless(is_available(), "needs root and loop devices")
class FetchMemory(NodeTest):
    def start_with_topic(self, cores, partitions):
        node = Node(self.folder, BINARY, {"highwater.cores": cores})
        self.addCleanup(node.kill)
        node.format()
        node.command = [*in_full_cgroup(Path(self.folder, "cgroups"), LIMIT_MIB * MIB), *node.command]
        node.start()
        with Connection(node.port) as client:
            self.assertEqual(client.create_topic("backlog", partitions), 0)
            until(PATIENCE, "every partition", lambda: end_offsets(client, "backlog", partitions))
        return node

    def restart_and_catch_up(self, node, partitions, count):
        node.stop()
        node.start()
        consumers = [self.enterContext(Connection(node.port)) for _ in range(count)]
        until(PATIENCE, "every partition", lambda: end_offsets(consumers[0], "backlog", partitions))
        for consumer in consumers:
            send_fetch(consumer, range(partitions))

        def catch_up(consumer):
            before = partitions
            while left := partitions_without_records(consumer):
                self.assertLess(len(left), before, "a response without records")
                before = len(left)
                send_fetch(consumer, left)

        with ThreadPoolExecutor(count) as pool:
            list(pool.map(catch_up, consumers))
        if "libjemalloc" in Path(f"/proc/{node.process.process.pid}/maps").read_text():  # a sanitizer keeps what was freed
            self.assertLess(peak_mib(node), LIMIT_MIB)

    def test_consumers_of_transactions(self):
        node = self.start_with_topic(cores=1, partitions=16)
        producer = Producer(self.enterContext(closing(Speaker(node.port))), "writer", joins=False)
        self.assertEqual(producer.begin(), 0)
        self.assertEqual({producer.put("backlog", index, [bytes(900_000)]) for index in range(16)}, {0})
        self.assertEqual(producer.end(commits=True), 0)
        with Connection(node.port) as client:
            until(PATIENCE, "every marker", lambda: end_offsets(client, "backlog", 16) == [2] * 16)
        self.restart_and_catch_up(node, partitions=16, count=40)

    def test_consumers_of_small_partitions_on_four_cores(self):
        node = self.start_with_topic(cores=4, partitions=100)
        with Connection(node.port) as client:
            write_to_all(client, "backlog", 100, record_batch([bytes(50_000)]))
        self.restart_and_catch_up(node, partitions=100, count=80)


if __name__ == "__main__":
    unittest.main()
