"""A transaction of a client before 4.0 that is open while its coordinator stops cleanly (decision 0009)."""

import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import Cluster
from tests.harness.leader_changes import leader_on, wait_in_sync
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.txn_client import END_TXN, NONE, Producer, find_coordinator, read

STATE = "__transaction_state"
SETTINGS = {"transaction.state.log.num.partitions": 1, "transaction.state.log.replication.factor": 2, "transaction.state.log.min.isr": 1}


class CoordinatorRestart(NodeTest):
    def connect(self, node):
        speaker = Speaker(node.port)
        self.addCleanup(speaker.close)
        return speaker

    def setUp(self):
        """The producer's second transaction is open, and it is connected to the successor of its coordinator."""
        super().setUp()
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}, SETTINGS))
        find_coordinator(self.connect(cluster.nodes[1]), "sink")
        wait_in_sync(cluster, STATE)
        coordinator = cluster.nodes[leader_on(cluster.nodes[1], STATE)]
        self.successor = cluster.nodes[3 - coordinator.number]
        cluster.create_topic("out", [[self.successor.number]])
        to_coordinator, to_successor = self.connect(coordinator), self.connect(self.successor)
        self.producer = Producer(to_coordinator, "sink", joins=False)
        self.assertEqual(self.producer.begin(timeout_ms=900_000), NONE)
        self.assertEqual(self.producer.add("out", 0), NONE)
        self.assertEqual(self.producer.end(True), NONE)
        self.assertEqual(self.producer.add("out", 0), NONE)
        self.producer.speaker = to_successor
        self.assertEqual(self.producer.write("out", 0, [b"before"]), NONE)
        wait_in_sync(cluster, STATE)
        cluster.end(coordinator.number)

    def committed_values(self):
        reader = self.connect(self.successor)
        return until(PATIENCE, "the marker", lambda: (seen := read(reader, "out"))["stable"] == seen["end"] and seen)["values"]

    def test_a_commit_that_may_be_late_ends_nothing_and_its_retry_commits(self):
        self.assertRaises(ConnectionError, self.producer.end, True)
        self.producer.speaker = self.connect(self.successor)
        self.assertEqual(self.producer.write("out", 0, [b"after"]), NONE)
        self.assertEqual(self.producer.end(True), NONE)
        self.assertEqual(self.committed_values(), [b"before", b"after"])

    def test_a_client_that_never_retries_keeps_its_connection(self):
        commit = {"TransactionalId": "sink", "ProducerId": self.producer.id, "ProducerEpoch": self.producer.epoch, "Committed": True}
        self.assertEqual(self.producer.again("its commit", lambda: self.producer.speaker.call(END_TXN, 1, commit)["ErrorCode"]), NONE)
        self.assertEqual(self.committed_values(), [b"before"])


if __name__ == "__main__":
    unittest.main()
