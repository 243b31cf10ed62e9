"""The share coordinator as another broker uses it: state is stored, fenced and pruned, and survives kill -9."""

import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import FIND_COORDINATOR, Speaker
from tests.harness.wire.kafka_wire import leader_of

LIST_OFFSETS, METADATA, INITIALIZE, READ, WRITE, DELETE, SUMMARY = 2, 3, 83, 84, 85, 86, 87
INVALID_REQUEST, FENCED_LEADER_EPOCH = 42, 74
SETTINGS = {
    "share.coordinator.state.topic.num.partitions": "1", "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1", "share.coordinator.snapshot.update.records.per.snapshot": "3",
    "share.coordinator.state.topic.prune.interval.ms": "50", "share.coordinator.cold.partition.snapshot.interval.ms": "50"}


class ShareState(NodeTest):
    def start(self):
        self.node = self.server(self.file)
        self.speaker = Speaker(self.node.port)
        self.addCleanup(self.speaker.close)
        connection = self.node.connect()
        self.addCleanup(connection.socket.close)
        leader_of(connection, "jobs")
        self.topic_id = self.speaker.call(METADATA, 12, {"Topics": [{"Name": "jobs"}]})["Topics"][0]["TopicId"]
        self.speaker.call(FIND_COORDINATOR, 6, {"KeyType": 2, "CoordinatorKeys": ["workers:AAAAAAAAAAAAAAAAAAAABw:0"]})
        until(PATIENCE, "the share coordinator has loaded", lambda: self.call(SUMMARY)["ErrorCode"] == 0)

    def call(self, api, group="workers", **fields):
        request = {"GroupId": group, "Topics": [{"TopicId": self.topic_id, "Partitions": [{"Partition": 0} | fields]}]}
        return self.speaker.call(api, 1 if api in (WRITE, SUMMARY) else 0, request)["Results"][0]["Partitions"][0]

    def log_start(self):
        topics = [{"Name": "__share_group_state", "Partitions": [{"PartitionIndex": 0, "Timestamp": -2}]}]
        return self.speaker.call(LIST_OFFSETS, 1, {"ReplicaId": -1, "Topics": topics})["Topics"][0]["Partitions"][0]["Offset"]

    def test_state_survives_pruning_and_a_kill(self):
        self.file = self.config(**SETTINGS)
        self.format(self.file)
        self.start()
        for group in ("workers", "idle", "deleted"):
            self.assertEqual(self.call(INITIALIZE, group, StateEpoch=1, StartOffset=7)["ErrorCode"], 0)
        self.call(DELETE, "deleted")
        self.call(READ, LeaderEpoch=4)
        accepted = [{"FirstOffset": 90, "LastOffset": 95, "DeliveryState": 2, "DeliveryCount": 1}]
        starts = iter(range(8, 10**6))

        def write_and_check():
            start = min(next(starts), 20)
            written = self.call(WRITE, StateEpoch=1, LeaderEpoch=4, StartOffset=start, DeliveryCompleteCount=6, StateBatches=accepted)
            self.assertEqual(written["ErrorCode"], 0)
            return start == 20 and self.log_start() > 20  # periodic snapshots can prune the log after fewer writes

        until(PATIENCE, "the log is pruned", write_and_check)
        self.node.kill()
        self.start()
        state = self.call(READ, LeaderEpoch=4)
        self.assertEqual((state["StateEpoch"], state["StartOffset"], state["StateBatches"]), (1, 20, accepted))
        self.assertEqual(self.call(SUMMARY)["DeliveryCompleteCount"], 6)
        self.assertEqual(self.call(READ, LeaderEpoch=3)["ErrorCode"], FENCED_LEADER_EPOCH)
        self.assertEqual(self.call(READ, "idle")["StartOffset"], 7)
        self.assertEqual(self.call(READ, "deleted")["ErrorCode"], INVALID_REQUEST)


if __name__ == "__main__":
    unittest.main()
