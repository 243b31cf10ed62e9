"""What Kafka 4.4 adds to streams groups, over the wire: static members, task offsets, warm-up tasks, tags and topology descriptions."""

import unittest
from contextlib import closing

from tests.harness.cases.node_case import NodeTest
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import succeed, topics_request
from tests.harness.wire.group_client import Speaker, find_coordinator
from tests.harness.wire.group_members import STREAMS_DESCRIBE, StreamsMember, counting_topology

ALTER_CONFIGS, DESCRIPTION_UPDATE = 44, 93
UNSUPPORTED_VERSION, GROUP_ID_NOT_FOUND, FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID = 35, 69, 82, 111
MISSING_CLIENT_TAGS, NOT_REQUESTED, NOT_STORED = 6, 0, 1
SETTINGS = ("offsets.topic.num.partitions=1", "group.streams.initial.rebalance.delay.ms=0", "group.streams.assignment.interval.ms=0")


class NewMember(StreamsMember):
    """Adds `fields` to each heartbeat."""

    version = 1

    def __init__(self, name, **fields):
        super().__init__("app", name, counting_topology("in", "app"))
        self.fields = fields

    def request(self):
        return super().request() | self.fields


class StreamsMembers(NodeTest):
    def setUp(self):
        super().setUp()
        node = self.dev(*(word for setting in SETTINGS for word in ("--override", setting)))
        self.speaker = self.enterContext(closing(Speaker(node.port)))
        self.call = self.speaker.call
        find_coordinator(self.speaker, "app")
        succeed(self.speaker, 19, 7, topics_request("in", partitions=2))

    def configure(self, settings):
        configs = [{"Name": f"streams.{key}", "Value": value} for key, value in settings.items()]
        succeed(self.speaker, ALTER_CONFIGS, 1, {"Resources": [{"ResourceType": 32, "ResourceName": "app", "Configs": configs}]})

    def describe(self, group="app", **fields):
        return self.call(STREAMS_DESCRIBE, 1, {"GroupIds": [group], **fields})["Groups"][0]

    def settle(self, *members):
        def is_stable():
            codes = [member.beat(self.call)["ErrorCode"] for member in members]
            return not any(codes) and self.describe()["GroupState"] == "Stable"

        until(PATIENCE, "a stable group", is_stable)

    def test_a_static_member_is_replaced_without_a_rebalance(self):
        first, successor = (NewMember(name, InstanceId="one", ProcessId="p") for name in ("a", "a2"))
        self.settle(first, NewMember("b"))
        epoch = first.epoch
        self.assertEqual(successor.beat(self.call)["ErrorCode"], UNRELEASED_INSTANCE_ID)
        self.assertEqual(first.beat(self.call, MemberEpoch=-2)["MemberEpoch"], -2)
        successor.beat(self.call)
        self.assertEqual((successor.epoch, successor.count(), successor.tasks), (epoch, 2, first.tasks))
        self.assertEqual(first.beat(self.call, MemberEpoch=epoch, Topology=None)["ErrorCode"], FENCED_INSTANCE_ID)
        self.assertEqual({member["MemberId"]: member["InstanceId"] for member in self.describe()["Members"]}, {"a2": "one", "b": None})

    def test_a_task_moves_when_its_warm_up_task_is_within_the_lag(self):
        self.configure({"num.warmup.replicas": "1", "acceptable.recovery.lag": "5", "task.offset.interval.ms": "90000"})
        first, second = NewMember("a"), NewMember("b")
        first.beat_until(self.call, "the settings and all tasks",
                         lambda response: (response["AcceptableRecoveryLag"], response["TaskOffsetIntervalMs"], first.count()) == (5, 90000, 4))
        for offset, tasks in ((94, (1, 1)), (95, (2, 0))):
            second.fields = {name: [{"SubtopologyId": "1", "Partition": 1, "Offset": value}]
                             for name, value in (("TaskOffsets", offset), ("TaskEndOffsets", 100))}
            self.settle(second, first)
            self.assertEqual((second.count(), second.count("WarmupTasks")), tasks)
            described = self.describe()["Members"][1]
            self.assertEqual({name: described[name] for name in second.fields}, second.fields)

    def test_standbys_are_in_another_zone_and_a_missing_tag_is_reported(self):
        self.configure({"rack.aware.assignment.tags": "zone", "num.standby.replicas": "1"})
        members = [NewMember(name, ClientTags=[{"Key": "zone", "Value": zone}]) for name, zone in zip("abc", ("east", "east", "west"), strict=True)]
        untagged = NewMember("d")
        untagged.beat_until(self.call, "the status", lambda response: [one["StatusCode"] for one in response["Status"]] == [MISSING_CLIENT_TAGS])
        untagged.version = 0
        self.assertEqual(untagged.beat(self.call)["Status"], [])
        untagged.beat(self.call, MemberEpoch=-1)
        self.settle(*members)
        in_west = [index for lists in members[2].tasks.values() for ids in lists if ids["SubtopologyId"] == "1" for index in ids["Partitions"]]
        self.assertEqual(sorted(in_west), [0, 1])

    def test_no_topology_description_is_requested_or_stored(self):
        member = NewMember("a")
        self.settle(member)
        self.assertFalse(member.beat(self.call)["TopologyDescriptionRequired"])
        refusal = self.call(DESCRIPTION_UPDATE, 0, {"GroupId": "app", "MemberId": "a", "TopologyDescription": {}})
        self.assertEqual((refusal["ErrorCode"], refusal["ErrorMessage"]),
                         (UNSUPPORTED_VERSION, "The broker has no streams group topology description plugin configured."))
        for group, include, expected in (("app", False, (0, "sticky", NOT_REQUESTED)), ("app", True, (0, "sticky", NOT_STORED)),
                                         ("none", True, (GROUP_ID_NOT_FOUND, None, NOT_REQUESTED))):
            described = self.describe(group, IncludeTopologyDescription=include)
            self.assertEqual((described["ErrorCode"], described["AssignorName"], described["TopologyDescriptionStatus"]), expected)
            self.assertIsNone(described["TopologyDescription"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
