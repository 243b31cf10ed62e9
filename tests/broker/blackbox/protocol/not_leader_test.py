"""Requests for an existing partition that reach a follower, or a broker without a replica."""

import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import Cluster, placements_on
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import NOT_LEADER, UNKNOWN_TOPIC, delete_records, leader_of, record_batch
from tests.harness.wire.sasl_client import SaslConnection

CONSUMER, DEBUGGING_REPLICA = -1, -2
LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL = -1, -2, -3, -4
NOT_COORDINATOR = 16


def list_offset(client: SaslConnection, replica: int, timestamp: int) -> tuple[int, int]:
    topics = [{"Name": "orders", "Partitions": [{"PartitionIndex": 0, "Timestamp": timestamp}]}]
    partition = client.request("ListOffsets", 8, ReplicaId=replica, Topics=topics)["Topics"][0]["Partitions"][0]
    return partition["ErrorCode"], partition["Offset"]


class NotLeader(NodeTest):
    def test_a_broker_without_a_replica_does_not_call_the_partition_unknown(self) -> None:
        with Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}) as cluster, SaslConnection(cluster.nodes[2].port) as other:
            cluster.create_topic("orders", [[1]])
            leader_of(other, "orders")
            response = other.request("DescribeProducers", 0, Topics=[{"Name": "orders", "PartitionIndexes": [0, 1]}])
            self.assertEqual([each["ErrorCode"] for each in response["Topics"][0]["Partitions"]], [NOT_LEADER, UNKNOWN_TOPIC])
            self.assertEqual([delete_records(other, "orders", partition, 0)[0] for partition in (0, 1)], [NOT_LEADER, UNKNOWN_TOPIC])

    def test_a_transactional_commit_is_redirected_after_the_offsets_have_left_the_broker(self) -> None:
        with Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}) as cluster, SaslConnection(cluster.nodes[1].port) as former:
            cluster.create_topic("orders", [[1]])
            cluster.create_topic("__consumer_offsets", [[1]])
            former.request("AlterPartitionReassignments", 0, Topics=[{"Name": "__consumer_offsets", "Partitions": [{"Replicas": [2]}]}])
            until(PATIENCE, "the move", lambda: [each.replicas for each in placements_on(cluster.nodes[1], "__consumer_offsets")] == [[2]])

            def commit() -> int:
                response = former.request("TxnOffsetCommit", 3, TransactionalId="copier", GroupId="readers",
                                          Topics=[{"Name": "orders", "Partitions": [{"CommittedOffset": 1}]}])
                return response["Topics"][0]["Partitions"][0]["ErrorCode"]

            def logs() -> list[str]:
                return [topic["Name"] for topic in former.request("DescribeLogDirs", 1, Topics=None)["Results"][0]["Topics"]]

            until(PATIENCE, "the removal of the log", lambda: logs() == ["orders"])
            self.assertEqual(commit(), NOT_COORDINATOR)

    def test_the_debugging_replica_may_ask_a_follower_for_any_offset(self) -> None:
        with (Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}) as cluster,
              SaslConnection(cluster.nodes[1].port) as leader, SaslConnection(cluster.nodes[2].port) as follower):
            cluster.create_topic("orders", [[1, 2]])
            until(PATIENCE, "an open log", lambda: list_offset(leader, CONSUMER, LATEST) == (0, 0))
            for offset, timestamp in enumerate((1000, 3000, 2000)):
                self.assertEqual(leader.produce_batch("orders", 0, record_batch([b"x"], timestamp)), (0, offset))
            until(PATIENCE, "the follower's copy", lambda: list_offset(follower, DEBUGGING_REPLICA, LATEST) == (0, 3))
            for timestamp, offset in ((EARLIEST, 0), (EARLIEST_LOCAL, 0), (MAX_TIMESTAMP, 1), (1001, 1), (3001, -1)):
                self.assertEqual(list_offset(follower, DEBUGGING_REPLICA, timestamp), (0, offset), timestamp)
                for replica in (CONSUMER, 1):
                    self.assertEqual(list_offset(follower, replica, timestamp)[0], NOT_LEADER)


if __name__ == "__main__":
    unittest.main()
