"""What clients hear from the APIs of groups and committed offsets, in the versions that clients of all ages speak."""

import unittest
from typing import Any

from tests.harness.cases.node_case import NodeTest
from tests.harness.wire.group_client import (
    COMMIT,
    CONSUMER_DESCRIBE,
    CONSUMER_HEARTBEAT,
    DESCRIBE,
    FETCH,
    FIND_COORDINATOR,
    JOIN,
    LEAVE,
    LIST,
    SYNC,
    ClassicMember,
    Speaker,
    commit,
    find_coordinator,
    gather,
)
from tests.harness.wire.kafka_wire import leader_of

HEARTBEAT, API_VERSIONS, DELETE_GROUPS, OFFSET_DELETE, METADATA = 12, 18, 42, 47, 3
(NONE, UNKNOWN_TOPIC, COORDINATOR_NOT_AVAILABLE, ILLEGAL_GENERATION, INCONSISTENT_PROTOCOL, INVALID_GROUP, UNKNOWN_MEMBER,
 INVALID_REQUEST, NON_EMPTY, NO_GROUP, SUBSCRIBED, UNKNOWN_TOPIC_ID) = 0, 3, 15, 22, 23, 24, 25, 42, 68, 69, 86, 100
READ, DELETE, DESCRIBE_IT, DESCRIBE_CONFIGS, ALTER_CONFIGS = 1 << 3, 1 << 6, 1 << 8, 1 << 10, 1 << 11  # AclOperation
Value = dict[str, Any]


class GroupApis(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.node = self.dev()
        connection = self.node.connect()
        self.addCleanup(connection.socket.close)
        leader_of(connection, "topic")
        self.speaker = Speaker(self.node.port)
        self.addCleanup(self.speaker.close)
        for group in ["g", "", *"abc", "none", "idle", "living"]:
            find_coordinator(self.speaker, group)
        topics = self.speaker.call(METADATA, 12, {"Topics": [{"Name": "topic"}]})["Topics"]
        self.topic_id = topics[0]["TopicId"]

    def member(self, group: str = "g") -> ClassicMember:
        member = ClassicMember(self.node.port, group, "client", ["topic"])
        self.addCleanup(member.speaker.close)
        gather([member], [{"topic": [0]}])
        return member

    def fetched(self, version: int, topics: list[Value] | None, group: str = "g") -> Value:
        """The answer about one group, in the form of the newest version."""
        if version >= 8:
            return dict(self.speaker.call(FETCH, version, {"Groups": [{"GroupId": group, "Topics": topics}]})["Groups"][0])
        return self.speaker.call(FETCH, version, {"GroupId": group, "Topics": topics})

    def test_api_versions_reach_as_far_as_those_of_apache(self) -> None:
        answer = self.speaker.call(API_VERSIONS, 3, {"ClientSoftwareName": "test", "ClientSoftwareVersion": "1"})
        ranges = {api["ApiKey"]: (api["MinVersion"], api["MaxVersion"]) for api in answer["ApiKeys"]}
        wanted = {8: (2, 10), 9: (1, 10), 10: (0, 6), 11: (0, 9), 12: (0, 4), 13: (0, 5), 14: (0, 5), 15: (0, 6), 16: (0, 5),
                  42: (0, 3), 47: (0, 0), 68: (0, 1), 69: (0, 1)}
        self.assertEqual({key: ranges.get(key) for key in wanted}, wanted)

    def test_commits_are_fetched_in_every_version(self) -> None:
        for version in range(2, 11):
            named: Value = {"TopicId": self.topic_id} if version >= 10 else {"Name": "topic"}
            partitions = [{"PartitionIndex": 0, "CommittedOffset": version, "CommittedMetadata": "m"},
                          {"PartitionIndex": 7, "CommittedOffset": 1, "CommittedMetadata": None}]
            answer = self.speaker.call(COMMIT, version, {
                "GroupId": "g", "GenerationIdOrMemberEpoch": -1, "Topics": [named | {"Partitions": partitions}]})
            errors = {one["PartitionIndex"]: one["ErrorCode"] for topic in answer["Topics"] for one in topic["Partitions"]}
            self.assertEqual(errors, {0: NONE, 7: UNKNOWN_TOPIC}, version)
        for version in range(1, 11):
            asked: Value = {"TopicId": self.topic_id} if version >= 10 else {"Name": "topic"}
            topic = self.fetched(version, [asked | {"PartitionIndexes": [0, 3]}])["Topics"][0]
            self.assertEqual([(one["CommittedOffset"], one["Metadata"], one["ErrorCode"]) for one in topic["Partitions"]],
                             [(10, "m", NONE), (-1, "", NONE)], version)
        for version in range(2, 11):
            topics = self.fetched(version, None)["Topics"]
            self.assertEqual([one["CommittedOffset"] for one in topics[0]["Partitions"]], [10], version)

    def test_topics_that_are_not_there_are_refused_one_by_one(self) -> None:
        unknown = bytes(15) + b"\x07"
        partitions = [{"PartitionIndex": 0, "CommittedOffset": 5, "CommittedMetadata": ""}]
        by_name = self.speaker.call(COMMIT, 9, {"GroupId": "g", "GenerationIdOrMemberEpoch": -1, "Topics": [
            {"Name": "nowhere", "Partitions": partitions}, {"Name": "topic", "Partitions": partitions}]})
        self.assertEqual({one["Name"]: one["Partitions"][0]["ErrorCode"] for one in by_name["Topics"]},
                         {"nowhere": UNKNOWN_TOPIC, "topic": NONE})
        by_id = self.speaker.call(COMMIT, 10, {"GroupId": "g", "GenerationIdOrMemberEpoch": -1, "Topics": [
            {"TopicId": unknown, "Partitions": partitions}]})
        self.assertEqual(by_id["Topics"], [{"TopicId": unknown, "Partitions": [{"PartitionIndex": 0, "ErrorCode": UNKNOWN_TOPIC_ID}]}])
        topic = self.fetched(10, [{"TopicId": unknown, "PartitionIndexes": [0]}])["Topics"][0]
        self.assertEqual(topic["Partitions"][0]["ErrorCode"], UNKNOWN_TOPIC_ID)
        self.assertEqual(self.fetched(9, [{"Name": "nowhere", "PartitionIndexes": [0]}])["Topics"][0]["Partitions"][0]["ErrorCode"], NONE)

    def test_several_groups_are_fetched_at_once(self) -> None:
        for number, group in enumerate(["a", "b", "c"]):
            commit(self.speaker, group, {"topic": {0: number}})
        asked = [{"GroupId": group, "Topics": [{"Name": "topic", "PartitionIndexes": [0]}]} for group in ["a", "b", "c", "none"]]
        groups = self.speaker.call(FETCH, 8, {"Groups": asked})["Groups"]
        self.assertEqual([(one["GroupId"], one["Topics"][0]["Partitions"][0]["CommittedOffset"]) for one in groups],
                         [("a", 0), ("b", 1), ("c", 2), ("none", -1)])

    def test_coordinators_are_found_in_every_version(self) -> None:
        for version in range(7):
            answer = self.speaker.call(FIND_COORDINATOR, version, {"Key": "g", "KeyType": 0, "CoordinatorKeys": ["g", "h"]})
            found = answer["Coordinators"] if version >= 4 else [answer]
            self.assertEqual(len(found), 2 if version >= 4 else 1)
            for one in found:
                self.assertEqual((one["ErrorCode"], one["NodeId"], one["Port"]), (NONE, 1, self.node.port), version)

    def test_a_group_without_a_name_is_refused(self) -> None:
        self.assertEqual(self.speaker.call(JOIN, 9, {"GroupId": "", "SessionTimeoutMs": 10_000, "MemberId": "m", "ProtocolType": "consumer",
                                                     "Protocols": [{"Name": "range", "Metadata": b""}]})["ErrorCode"], INVALID_GROUP)
        self.assertEqual(self.speaker.call(SYNC, 5, {"GroupId": "", "ProtocolType": "consumer", "ProtocolName": "range"})["ErrorCode"],
                         INVALID_GROUP)
        self.assertEqual(self.speaker.call(HEARTBEAT, 4, {"GroupId": ""})["ErrorCode"], INVALID_GROUP)
        self.assertEqual(self.speaker.call(LEAVE, 5, {"GroupId": "", "Members": [{"MemberId": "m"}]})["ErrorCode"], INVALID_GROUP)
        self.assertEqual(self.speaker.call(OFFSET_DELETE, 0, {"GroupId": "", "Topics": []})["ErrorCode"], INVALID_GROUP)
        described = self.speaker.call(CONSUMER_DESCRIBE, 0, {"GroupIds": [""]})["Groups"][0]
        self.assertEqual(described["ErrorCode"], INVALID_GROUP)
        beaten = self.speaker.call(CONSUMER_HEARTBEAT, 1, {"GroupId": "", "MemberId": "m", "MemberEpoch": 0, "RebalanceTimeoutMs": 1,
                                                           "SubscribedTopicNames": ["topic"], "TopicPartitions": []})
        self.assertEqual(beaten["ErrorCode"], INVALID_REQUEST)

    def test_non_members_move_no_offset_of_a_living_group(self) -> None:
        member = self.member()
        commit(self.speaker, "g", {"topic": {0: 5}}, member=member.member, epoch=member.generation)
        partitions = [{"PartitionIndex": 0, "CommittedOffset": 99, "CommittedMetadata": ""}]

        def attempt(who: str, generation: int) -> int:
            answer = self.speaker.call(COMMIT, 9, {"GroupId": "g", "GenerationIdOrMemberEpoch": generation, "MemberId": who,
                                                   "Topics": [{"Name": "topic", "Partitions": partitions}]})
            return int(answer["Topics"][0]["Partitions"][0]["ErrorCode"])

        self.assertEqual(attempt("", -1), UNKNOWN_MEMBER)
        self.assertEqual(attempt("forged", member.generation), UNKNOWN_MEMBER)
        self.assertEqual(attempt(member.member, member.generation - 1), ILLEGAL_GENERATION)
        self.assertEqual(self.fetched(9, None)["Topics"][0]["Partitions"][0]["CommittedOffset"], 5)

    def test_groups_are_described_listed_and_deleted(self) -> None:
        member = self.member("living")
        commit(self.speaker, "idle", {"topic": {0: 5}})
        for version in range(7):
            groups = self.speaker.call(DESCRIBE, version, {"Groups": ["living", "idle", "none"], "IncludeAuthorizedOperations": version >= 3})
            living, idle, none = groups["Groups"]
            self.assertEqual((living["GroupState"], living["ProtocolType"], living["ProtocolData"]), ("Stable", "consumer", "range"))
            self.assertEqual([(one["MemberId"], one["ClientId"], one["ClientHost"]) for one in living["Members"]],
                             [(member.member, "client", "/127.0.0.1")])
            self.assertEqual((idle["GroupState"], idle["ProtocolType"], idle["Members"]), ("Empty", "", []))
            self.assertEqual((none["GroupState"], none["ErrorCode"]), ("Dead", NO_GROUP if version >= 6 else NONE))
            if version >= 3:
                self.assertEqual(living["AuthorizedOperations"], READ | DELETE | DESCRIBE_IT | DESCRIBE_CONFIGS | ALTER_CONFIGS)
        for version in range(6):
            listed = self.speaker.call(LIST, version, {})["Groups"]
            self.assertEqual(sorted((one["GroupId"], one["ProtocolType"]) for one in listed), [("idle", ""), ("living", "consumer")])
        listed = self.speaker.call(LIST, 5, {"StatesFilter": ["stable"], "TypesFilter": ["CLASSIC"]})["Groups"]
        self.assertEqual(listed, [{"GroupId": "living", "ProtocolType": "consumer", "GroupState": "Stable", "GroupType": "classic",
                                   "Topics": [], "IsHidden": False}])

        deleted = self.speaker.call(DELETE_GROUPS, 2, {"GroupsNames": ["living", "idle", "none", "idle"]})["Results"]
        self.assertEqual(sorted((one["GroupId"], one["ErrorCode"]) for one in deleted), [("idle", NONE), ("living", NON_EMPTY), ("none", NO_GROUP)])
        self.assertEqual([one["GroupId"] for one in self.speaker.call(LIST, 5, {})["Groups"]], ["living"])

    def test_offsets_are_deleted_where_nobody_reads(self) -> None:
        commit(self.speaker, "g", {"topic": {0: 5}})

        def delete(topic: str) -> Value:
            return self.speaker.call(OFFSET_DELETE, 0, {"GroupId": "g", "Topics": [{"Name": topic, "Partitions": [{"PartitionIndex": 0}]}]})

        asked = {"Name": "topic", "Partitions": [{"PartitionIndex": 0}]}
        twice = self.speaker.call(OFFSET_DELETE, 0, {"GroupId": "none", "Topics": [asked, asked]})
        self.assertEqual((twice["ErrorCode"], twice["Topics"]), (NO_GROUP, []))
        commit(self.speaker, "idle", {"topic": {0: 5}})
        twice = self.speaker.call(OFFSET_DELETE, 0, {"GroupId": "idle", "Topics": [asked, asked]})
        self.assertEqual([len(topic["Partitions"]) for topic in twice["Topics"]], [1, 1])
        self.assertEqual(delete("nowhere")["Topics"][0]["Partitions"][0]["ErrorCode"], UNKNOWN_TOPIC)
        nothing = [{"Name": name, "Partitions": []} for name in ("topic", "nowhere")]
        self.assertEqual(self.speaker.call(OFFSET_DELETE, 0, {"GroupId": "idle", "Topics": nothing})["Topics"], nothing[1:])
        member = self.member()
        self.assertEqual(delete("topic")["Topics"][0]["Partitions"][0]["ErrorCode"], SUBSCRIBED)
        member.leave()
        self.assertEqual(delete("topic")["Topics"][0]["Partitions"][0]["ErrorCode"], NONE)
        self.assertEqual(self.fetched(9, None)["Topics"], [])

    def test_no_member_id_is_given_out_twice(self) -> None:
        given = []
        for number in range(20):  # other groups have other coordinators
            find_coordinator(self.speaker, f"group{number}")
            answer = self.speaker.call(JOIN, 9, {"GroupId": f"group{number}", "SessionTimeoutMs": 10_000, "MemberId": "",
                                                 "ProtocolType": "consumer", "Protocols": [{"Name": "range", "Metadata": b"m"}]})
            given.append(answer["MemberId"])
        self.assertEqual(len(set(given)), len(given), given)

    def test_a_member_of_any_age_joins_syncs_beats_and_leaves(self) -> None:
        for version in range(10):
            group = f"v{version}"
            find_coordinator(self.speaker, group)
            asked = {"GroupId": group, "SessionTimeoutMs": 10_000, "RebalanceTimeoutMs": 10_000, "MemberId": "", "ProtocolType": "consumer",
                     "Protocols": [{"Name": "range", "Metadata": b"m"}]}
            answer = self.speaker.call(JOIN, version, asked)
            if version >= 4:
                self.assertEqual(answer["ErrorCode"], 79)
                answer = self.speaker.call(JOIN, version, asked | {"MemberId": answer["MemberId"]})
            self.assertEqual((answer["ErrorCode"], answer["ProtocolName"], answer["Leader"]), (NONE, "range", answer["MemberId"]))
            who = {"GroupId": group, "GenerationId": answer["GenerationId"], "MemberId": answer["MemberId"]}
            given = [{"MemberId": answer["MemberId"], "Assignment": b"a"}]
            if version == 9:
                wrong = self.speaker.call(SYNC, 5, who | {"Assignments": given, "ProtocolType": None, "ProtocolName": None})
                self.assertEqual(wrong["ErrorCode"], INCONSISTENT_PROTOCOL)
            synced = self.speaker.call(SYNC, min(version, 5), who | {"Assignments": given, "ProtocolType": "consumer", "ProtocolName": "range"})
            self.assertEqual((synced["ErrorCode"], synced["Assignment"]), (NONE, b"a"))
            self.assertEqual(self.speaker.call(HEARTBEAT, min(version, 4), who)["ErrorCode"], NONE)
            left = self.speaker.call(LEAVE, min(version, 5), who | {"Members": [{"MemberId": answer["MemberId"]}]})
            self.assertEqual(left["ErrorCode"], NONE)
            again = self.speaker.call(LEAVE, min(version, 5), who | {"Members": [{"MemberId": answer["MemberId"]}]})
            errors = [one["ErrorCode"] for one in again["Members"]] if version >= 3 else [again["ErrorCode"]]
            self.assertEqual(errors, [UNKNOWN_MEMBER], version)


class TooSmallCluster(NodeTest):
    def test_one_line_names_the_key_that_asks_for_more_brokers_than_there_are(self) -> None:
        config = self.config(offsets_topic_replication_factor="3")
        self.format(config)
        node = self.server(config)
        speaker = Speaker(node.port)
        self.addCleanup(speaker.close)
        for _ in range(3):
            answer = speaker.call(FIND_COORDINATOR, 4, {"KeyType": 0, "CoordinatorKeys": ["g"]})["Coordinators"][0]
            self.assertEqual((answer["ErrorCode"], answer["NodeId"], answer["Host"], answer["Port"]), (COORDINATOR_NOT_AVAILABLE, -1, "", -1))
        node.wait_for("offsets.topic.replication.factor")
        self.assertEqual(len([line for line in node.lines if "Auto topic creation failed for __consumer_offsets" in line]), 1)


if __name__ == "__main__":
    unittest.main()
