"""The order of listed groups and described members, which Apache Kafka's integration tests expect for these names."""

import unittest
from contextlib import closing

from tests.harness.cases.node_case import NodeTest
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker, find_coordinator

LIST_GROUPS, HEARTBEAT, DESCRIBE = 16, 68, 69


class GroupOrder(NodeTest):
    def test_groups_and_members_come_in_the_order_of_kafkas_hash_tables(self):
        speaker = self.enterContext(closing(Speaker(self.dev("--override=offsets.topic.num.partitions=1").port)))
        find_coordinator(speaker, "grp-1")
        for group, member in ("grp-1", "member-1"), ("grp-1", "member-2"), ("grp-4", "member-1"):
            request = {"GroupId": group, "MemberId": member, "RebalanceTimeoutMs": 60_000, "SubscribedTopicNames": ["t"], "TopicPartitions": []}
            until(PATIENCE, f"{member} in {group}", lambda request=request: speaker.call(HEARTBEAT, 1, request)["ErrorCode"] == 0)
        self.assertEqual([one["GroupId"] for one in speaker.call(LIST_GROUPS, 5, {})["Groups"]], ["grp-4", "grp-1"])
        members = speaker.call(DESCRIBE, 1, {"GroupIds": ["grp-1"]})["Groups"][0]["Members"]
        self.assertEqual([one["MemberId"] for one in members], ["member-2", "member-1"])


if __name__ == "__main__":
    unittest.main()
