"""Offsets that a transaction commits by topic id (KIP-1319), the errors of older versions, and the counts of groups."""

import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.monitoring import Scrape
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import CONSUMER_HEARTBEAT, FETCH, Speaker, Value, commit, find_coordinator
from tests.harness.wire.kafka_wire import leader_of
from tests.harness.wire.txn_client import AGAIN, TXN_OFFSET_COMMIT, Producer

METADATA, DELETE_GROUPS = 3, 42
NONE, UNKNOWN_PARTITION, ILLEGAL_GENERATION, NON_EMPTY, NO_GROUP, UNKNOWN_TOPIC_ID, STALE_EPOCH = 0, 3, 22, 68, 69, 100, 113
METRICS = "kafka_server_group_coordinator_metrics_"


class TxnOffsets(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.http = free_port()
        self.node = self.dev("--override", f"highwater.http.listeners=http://127.0.0.1:{self.http}")
        self.connection = self.enterContext(self.node.connect())
        self.speaker = Speaker(self.node.port)
        self.addCleanup(self.speaker.close)
        self.topic_id = self.create_topic()
        find_coordinator(self.speaker, "g")
        self.producer = Producer(self.speaker, "writer", joins=True)
        self.assertEqual(self.producer.begin(), NONE)

    def described(self) -> Value:
        return dict(self.speaker.call(METADATA, 12, {"Topics": [{"Name": "topic"}], "AllowAutoTopicCreation": False})["Topics"][0])

    def create_topic(self) -> bytes:
        leader_of(self.connection, "topic")
        return bytes(self.described()["TopicId"])

    def put(self, version: int, partitions: dict[bytes, list[int]], member: str = "", epoch: int = -1) -> list[tuple[bytes | str, dict[int, int]]]:
        """Commits offset 5. Returns each topic of the response with the errors of its partitions."""
        request = {"TransactionalId": "writer", "GroupId": "g", "ProducerId": self.producer.id, "ProducerEpoch": self.producer.epoch,
                   "GenerationIdOrMemberEpoch": epoch, "MemberId": member,
                   "Topics": [{"Name": "topic", "TopicId": topic, "Partitions": [{"PartitionIndex": index, "CommittedOffset": 5} for index in indexes]}
                              for topic, indexes in partitions.items()]}

        def attempt() -> list[tuple[bytes | str, dict[int, int]]]:
            topics = [(topic["TopicId" if version >= 6 else "Name"], {one["PartitionIndex"]: one["ErrorCode"] for one in topic["Partitions"]})
                      for topic in self.speaker.call(TXN_OFFSET_COMMIT, version, request)["Topics"]]
            return [] if any(set(errors.values()) & (AGAIN - {UNKNOWN_PARTITION}) for _, errors in topics) else topics

        return list(until(PATIENCE, "a final response", attempt))

    def committed(self) -> int:
        request = {"RequireStable": True, "Groups": [{"GroupId": "g", "Topics": [{"TopicId": self.topic_id, "PartitionIndexes": [0]}]}]}

        def stable() -> Value | None:
            partition = self.speaker.call(FETCH, 10, request)["Groups"][0]["Topics"][0]["Partitions"][0]
            return None if partition["ErrorCode"] else dict(partition)

        return int(until(PATIENCE, "a stable offset", stable)["CommittedOffset"])

    def join(self) -> int:
        request = {"GroupId": "g", "MemberId": "m", "MemberEpoch": 0, "RebalanceTimeoutMs": 60_000, "SubscribedTopicNames": ["topic"], "TopicPartitions": []}
        response = self.speaker.call(CONSUMER_HEARTBEAT, 1, request)
        self.assertEqual(response["ErrorCode"], NONE)
        return int(response["MemberEpoch"])

    def test_known_partitions_are_committed_beside_unknown_ones(self) -> None:
        response = self.put(6, {self.topic_id: [0, 7], b"u" * 16: [0], bytes(16): [0]})
        self.assertCountEqual(response, [(self.topic_id, {0: NONE, 7: UNKNOWN_PARTITION}), (b"u" * 16, {0: UNKNOWN_TOPIC_ID}),
                                         (bytes(16), {0: UNKNOWN_TOPIC_ID})])
        self.assertEqual(self.producer.end(True), NONE)
        self.assertEqual(self.committed(), 5)

    def test_a_recreated_topic_gets_no_offset_of_the_old_one(self) -> None:
        old = self.topic_id
        self.assertEqual(self.put(6, {old: [0]}), [(old, {0: NONE})])
        self.connection.delete_topic("topic")
        until(PATIENCE, "the deletion", lambda: self.described()["ErrorCode"])
        self.topic_id = self.create_topic()
        self.assertEqual(self.put(6, {old: [0]}), [(old, {0: UNKNOWN_TOPIC_ID})])
        self.assertEqual(self.producer.end(True), NONE)
        self.assertEqual(self.committed(), -1)

    def test_version_6_tells_a_missing_group_from_a_stale_epoch(self) -> None:
        partitions = {self.topic_id: [0]}
        self.assertEqual(self.put(5, partitions, "m", 1), [("topic", {0: ILLEGAL_GENERATION})])
        self.assertEqual(self.put(6, partitions, "m", 1), [(self.topic_id, {0: NO_GROUP})])
        epoch = self.join()
        for wrong in (epoch - 1, epoch + 1):
            self.assertEqual(self.put(5, partitions, "m", wrong), [("topic", {0: ILLEGAL_GENERATION})])
            self.assertEqual(self.put(6, partitions, "m", wrong), [(self.topic_id, {0: STALE_EPOCH})])
        self.assertEqual(self.put(6, partitions, "m", epoch), [(self.topic_id, {0: NONE})])

    def test_groups_and_offsets_are_counted_until_they_are_deleted(self) -> None:
        self.join()
        commit(self.speaker, "idle", {"topic": {0: 1}})
        find_coordinator(self.speaker, "none")

        def counts() -> list[float]:
            scrape = Scrape(self.http)
            return [scrape.sum(METRICS + "offset_count"), scrape.sum(METRICS + "classic_group_count", state="Empty"),
                    scrape.sum(METRICS + "consumer_group_count", state="Stable")]

        self.assertEqual(counts(), [1, 1, 1])
        results = self.speaker.call(DELETE_GROUPS, 3, {"GroupsNames": ["g", "idle", "none"]})["Results"]
        self.assertEqual([(one["GroupId"], one["ErrorCode"], one["ErrorMessage"]) for one in results],
                         [("g", NON_EMPTY, None), ("idle", NONE, None), ("none", NO_GROUP, None)])
        until(PATIENCE, "the counts after the deletion", lambda: counts() == [0, 0, 1])

    def test_every_field_of_the_kernels_io_accounting_is_served(self) -> None:
        try:
            with open("/proc/self/io", encoding="ascii") as file:
                fields = {line.partition(":")[0] for line in file}
        except FileNotFoundError:
            fields = set()
        prefix = "kafka_server_kafkaserver_linux_disk_"
        self.assertEqual({name.removeprefix(prefix) for name in Scrape(self.http).samples if name.startswith(prefix)}, fields)


if __name__ == "__main__":
    unittest.main()
