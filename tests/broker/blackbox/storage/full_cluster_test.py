"""Three nodes on small file systems. tests/broker/interop/full_disks.py fills them with real records."""

import itertools
import os
import unittest
from contextlib import ExitStack

from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import placements_on
from tests.harness.faults.power_cut import is_available
from tests.harness.faults.small_disks import MIB, RESERVE, fill, free_bytes, start_cluster, wait_writable
from tests.harness.leader_changes import create_led_by, in_sync, leader_on, wait_in_sync
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, delete_records, record_batch

LARGE = record_batch([bytes(200_000)])
PRODUCERS_FLOOR, RESERVE_FILE_BYTES = 2 * MIB, 3 * MIB  # on a disk of 32 MiB


@unittest.skipUnless(is_available(), "needs root and loop devices")
class FullCluster(NodeTest):
    def start(self, sizes):
        self.cluster = start_cluster(self.enterContext(ExitStack()), self.folder, BINARY, sizes, {})
        self.nodes = self.cluster.nodes

    def assert_no_write_failed(self):
        for node in self.nodes.values():
            self.assertNotIn("no space left", node.process.output.lower())

    def test_a_topic_is_deleted_when_equal_disks_have_filled_together(self):
        self.start(dict.fromkeys((1, 2, 3), 32 * MIB))
        create_led_by(self.cluster, "kept", 1)
        self.cluster.create_topic("big", [[1, 2, 3], [2, 3, 1], [3, 1, 2]])
        fill(self.nodes, "big", 3, [LARGE])
        with Connection(self.nodes[1].port) as client:
            self.assertEqual(client.delete_topic("big"), 0)
        wait_writable(self.nodes, "kept", [0], LARGE)
        wait_in_sync(self.cluster, "kept")
        self.assert_no_write_failed()

    def test_a_smaller_disk_gives_up_its_leadership_then_stops_copying_and_returns_after_a_deletion_of_records(self):
        self.start({1: 32 * MIB, 2: 64 * MIB, 3: 64 * MIB})
        create_led_by(self.cluster, "big", 1)
        wait_writable(self.nodes, "big", [0] * 150, LARGE)
        until(PATIENCE, "an ISR without the full node", lambda: in_sync(self.nodes[2], "big") == {2, 3})
        self.assertGreater(free_bytes(self.nodes[1].data), MIB // 2)
        with Connection(self.nodes[leader_on(self.nodes[2], "big")].port) as client:
            self.assertEqual(delete_records(client, "big", 0, -1)[0], 0)
        self.nodes[1].process.wait_for("is no longer full")
        wait_in_sync(self.cluster, "big")
        self.assert_no_write_failed()

    def test_new_partitions_avoid_a_full_broker(self):
        self.start(dict.fromkeys((1, 2, 3), 32 * MIB))
        create_led_by(self.cluster, "first", 1)
        full = next(node for node in self.nodes.values() if node.number != self.cluster.leader())
        # Not by DescribeLogDirs, which subtracts a new reserve file twice until the node's next measurement.
        reserve = os.path.join(full.data, RESERVE)
        until(PATIENCE, "the reserve file", lambda: os.path.exists(reserve) and os.path.getsize(reserve) >= RESERVE_FILE_BYTES)
        with open(os.path.join(full.data, "other"), "wb") as file:
            os.posix_fallocate(file.fileno(), 0, free_bytes(full.data) - PRODUCERS_FLOOR + MIB // 4)
        other = next(node for node in self.nodes.values() if node is not full)
        names = (f"t{number}" for number in itertools.count())

        def is_avoided():  # a new controller learns of it with the next report
            with Connection(other.port) as client:
                if client.create_topic(topic := next(names), 6) != 0:
                    return False
            placements = until(PATIENCE, "the topic", lambda: placements_on(other, topic))
            return all(placement.leader not in (-1, full.number) for placement in placements)

        line = f"New partitions avoid broker {full.number}"
        until(PATIENCE, "the report", lambda: any(line in node.process.output for node in self.nodes.values()))
        until(PATIENCE, "a topic on the other brokers", is_avoided)


if __name__ == "__main__":
    unittest.main()
