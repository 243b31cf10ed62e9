"""Plays a sequence of requests about one share group and one streams group against both nodes.

The two assignors may choose different partitions and tasks. So each node has its own copy of every member, and with several members
only the sizes of assignments are compared, after the members have caught up."""

import copy
from functools import partial
from random import Random

from tests.broker.differential.fixed import plain
from tests.broker.differential.normal import differences
from tests.broker.differential.request import Request
from tests.harness.wire.group_members import (
    ALTER_SHARE_OFFSETS,
    DELETE_SHARE_OFFSETS,
    DESCRIBE_SHARE_OFFSETS,
    SHARE_DESCRIBE,
    SHARE_HEARTBEAT,
    STREAMS_DESCRIBE,
    STREAMS_HEARTBEAT,
    TASK_LISTS,
    ShareMember,
    StreamsMember,
    counting_topology,
    share_starts,
    start_offsets,
)

UPDATE_TOPOLOGY_DESCRIPTION = 93
GROUP_ID_NOT_FOUND = 69
KEYS = {SHARE_HEARTBEAT, SHARE_DESCRIBE, STREAMS_HEARTBEAT, STREAMS_DESCRIBE, DESCRIBE_SHARE_OFFSETS, ALTER_SHARE_OFFSETS, DELETE_SHARE_OFFSETS,
        UPDATE_TOPOLOGY_DESCRIPTION}
TOPICS = {"members-t": 3, "members-u": 1, "members-repartition": 3, "members-changelog": 3}
SOURCES = ["members-t", "members-u", "members-missing"]
# The messages of these errors are the standard text of the code, which is ours.
STANDARD_TEXTS = {3, 24, 68}
OWN_TEXTS = {None, "Invalid member id in the request."}  # Apache sends none
SHARE_MISTAKES = [{"MemberEpoch": 99}, {"MemberEpoch": -2}, {"MemberId": ""}, {"MemberId": "x" * 37}, {"MemberId": " "}, {"RackId": ""},
                  {"GroupId": ""}, {"MemberEpoch": 0, "SubscribedTopicNames": []}, {"MemberId": "stranger", "MemberEpoch": 3}]
STREAMS_MISTAKES = [{"MemberEpoch": 99}, {"MemberEpoch": -2}, {"MemberEpoch": -3}, {"MemberId": ""}, {"RackId": " "}, {"GroupId": ""},
                    {"InstanceId": "i"}, {"TaskOffsets": []}, {"TaskEndOffsets": []}, {"StandbyTasks": None},
                    {"MemberEpoch": 0, "RebalanceTimeoutMs": -1}, {"MemberId": "stranger", "MemberEpoch": 3, "Topology": None},
                    {"WarmupTasks": [{"SubtopologyId": "0", "Partitions": [0]}]}, {"ActiveTasks": [{"SubtopologyId": "0", "Partitions": [3]}]},
                    {"ActiveTasks": [{"SubtopologyId": "7", "Partitions": [0]}]}]
# (subtopology, its fields)
TOPOLOGY_CHANGES = [(0, {"SourceTopics": ["members-missing"]}), (0, {"SourceTopics": ["members-u"], "RepartitionSinkTopics": []}),
                    (0, {"SourceTopics": ["__consumer_offsets"]}), (0, {"SourceTopics": ["bad/name"]}), (0, {"SourceTopicRegex": ["a.*"]}),
                    (0, {"SourceTopics": []}), (1, {"StateChangelogTopics": [{"Name": "members-changelog", "Partitions": 3}]}),
                    (1, {"StateChangelogTopics": [{"Name": "members-u"}]}),
                    (0, {"SourceTopics": SOURCES[:2], "CopartitionGroups": [{"SourceTopics": [0, 1]}]}),
                    (1, {"SourceTopics": ["members-u"], "CopartitionGroups": [{"SourceTopics": [0], "RepartitionSourceTopics": [0]}]})]


def without(value, names):
    if isinstance(value, list):
        return [without(one, names) for one in value]
    if not isinstance(value, dict):
        return value
    standard = {"ErrorMessage"} if value.get("ErrorCode") in STANDARD_TEXTS or value.get("ErrorMessage") in OWN_TEXTS else set()
    return {name: without(inner, names) for name, inner in value.items() if name not in names | standard}


class MemberPlayer:
    def __init__(self, player):
        self.player = player
        self.calls = [partial(player.ask, node) for node in player.pair.nodes()]

    def prepare(self):
        """The topics of all sequences, and a share coordinator that has loaded."""
        wished = [{"Name": name, "NumPartitions": partitions, "ReplicationFactor": 1} for name, partitions in TOPICS.items()]
        for call in self.calls:
            call(19, 5, {"Topics": wished, "timeoutMs": 30_000})
            member = ShareMember("members-first", "a", TOPICS)
            member.beat_until(call, "share partitions being initialized", lambda _, member=member: member.partitions == sum(TOPICS.values()))
            member.beat(call, MemberEpoch=-1)

    def play(self, seed, prefix, count, outcome):
        self.random, self.outcome = Random(seed), outcome
        self.share, self.streams = f"{prefix}share", f"{prefix}streams"
        self.members = {self.share: {}, self.streams: {}}  # group -> name -> one copy per node
        # Two members with one instance id replace or fence each other.
        self.instance_ids = self.random.choice([{}, {}, {"a": "static"}, {"a": "static", "b": "static"}])
        steps = [self.share_beat] * 4 + [self.streams_beat] * 4 + [self.describe] * 2 + [self.share_offsets] * 3 + [self.other_api] * 2
        try:
            while len(outcome.played) < count and not outcome.differences:
                self.random.choice(steps)()
        except (RuntimeError, OSError) as trouble:
            outcome.trouble = str(trouble)
        if outcome.differences and (self.follows_altered_offsets() or self.rejoins_with_same_id()):
            outcome.differences = []
        return outcome

    def compare(self, key, version, value, responses, ignored=()):
        normal = [plain(without(response, set(ignored))) for response in responses]
        self.outcome.played.append((Request(key, version, value), normal[0]))
        self.outcome.by_key[key] = self.outcome.by_key.get(key, 0) + 1
        self.outcome.differences, self.outcome.answers = list(differences(*normal)), tuple(normal)

    def ask(self, key, version, value, ignored=()):
        self.compare(key, version, value, [call(key, version, value) for call in self.calls], ignored)

    def beat(self, newcomer, changes, assignment):
        """Of a new member, or of the one that has its name. Returns its copies if it is in the group afterwards."""
        known = self.members[newcomer.group]
        copies = known.get(newcomer.name) or [newcomer, copy.deepcopy(newcomer)]
        value = copies[0].request() | changes
        responses = [member.beat(call, **changes) for member, call in zip(copies, self.calls, strict=True)]
        is_alone = set(known) <= {newcomer.name}
        self.compare(newcomer.key, copies[0].version, value, responses, () if is_alone else assignment)
        if responses[0]["ErrorCode"] != 0:
            return None
        known[newcomer.name] = copies
        if value["MemberEpoch"] < 0:
            del known[newcomer.name]
        return known.get(newcomer.name)

    def changes(self, mistakes, updates):
        draw = self.random.random()
        return self.random.choice(mistakes if draw < 0.25 else [{"MemberEpoch": -1}] if draw < 0.45 else [{}, {"RackId": "r"}, *updates])

    def share_beat(self):
        topics = self.random.sample(SOURCES, self.random.randint(1, 2))
        changes = self.changes(SHARE_MISTAKES, [{}, {"SubscribedTopicNames": topics}])
        copies = self.beat(ShareMember(self.share, self.random.choice("abc"), topics), changes, ["Assignment"])
        if copies and not self.outcome.differences:
            subscribed = changes.get("SubscribedTopicNames", copies[0].topics)
            copies[0].topics = copies[1].topics = subscribed
            wanted = {(topic, index) for topic in subscribed for index in range(TOPICS.get(topic, 0))}
            for call in self.calls:
                self.player.until(lambda call=call: wanted <= set(share_starts(call, self.share)), "initializing share partitions")

    def streams_beat(self):
        topology = counting_topology("members-t", "members")
        if self.random.random() < 0.25:
            index, fields = self.random.choice(TOPOLOGY_CHANGES)
            topology["Subtopologies"][index] |= fields
        offsets = [{"SubtopologyId": "1", "Partition": 0, "Offset": self.random.randrange(100)}]
        if not self.members[self.streams]:
            offsets = []  # Apache forgets those of the heartbeat that creates the group
        changes = self.changes(STREAMS_MISTAKES, [{"ClientTags": [{"Key": "zone", "Value": "z"}]}, {"ProcessId": "other"},
                                                  {"TaskOffsets": offsets, "TaskEndOffsets": offsets}])
        member = StreamsMember(self.streams, self.random.choice("abc"), topology)
        member.version = self.random.randint(0, 1)
        if member.name in self.instance_ids:
            changes = {"InstanceId": self.instance_ids[member.name]} | changes
            if changes.get("MemberEpoch") == -1:
                changes["MemberEpoch"] = self.random.choice([-1, -2])
        self.beat(member, changes, ["MemberEpoch", *TASK_LISTS])
        for _ in range(4):
            for copies in self.members[self.streams].values():
                for member, call in zip(copies, self.calls, strict=True):
                    member.beat(call)

    def group(self):
        return self.random.choice([self.share, self.streams] * 3 + [f"{self.share}-unknown", ""])

    def describe(self):
        value = {"GroupIds": [self.group()], "IncludeAuthorizedOperations": self.random.random() < 0.5}
        if self.random.random() < 0.5:
            self.ask(SHARE_DESCRIBE, 1, value, ["Assignment"])
            return
        version = self.random.randint(0, 1)
        value["IncludeTopologyDescription"] = self.random.random() < 0.5
        responses = [call(STREAMS_DESCRIBE, version, value) for call in self.calls]
        for group in (group for response in responses for group in response["Groups"]):
            group["Sizes"] = [sum(len(ids["Partitions"]) for ids in member["Assignment"]["ActiveTasks"]) for member in group["Members"]]
        # Apache shows the partitions of internal topics only after a later write of the coordinator.
        self.compare(STREAMS_DESCRIBE, version, value, responses, ["Assignment", "TargetAssignment", "Partitions"])

    def share_offsets(self):
        group, topic, draw = self.random.choice([self.share] * 5 + [""]), self.random.choice(SOURCES), self.random.random()
        indexes = self.random.sample(range(4), self.random.randint(1, 2))
        if draw < 0.45:
            # For a partition that its topic lacks, Apache retries longer than the harness waits. For partitions of a group without a
            # name, it returns UNKNOWN_SERVER_ERROR.
            existing = [index for index in indexes if index < TOPICS.get(topic, 4)] or [0]
            topics = self.random.choice([None, [], [{"TopicName": topic, "Partitions": existing}]])
            self.ask(DESCRIBE_SHARE_OFFSETS, self.random.randint(0, 1), {"Groups": [{"GroupId": self.share if topics else group, "Topics": topics}]})
        elif draw < 0.8:
            self.ask(ALTER_SHARE_OFFSETS, 0, start_offsets(group, topic, dict.fromkeys(indexes, 0)))
            self.await_state(group)
        else:
            self.ask(DELETE_SHARE_OFFSETS, 0, {"GroupId": group, "Topics": [{"TopicName": topic}]})

    def await_state(self, group):
        """Apache lists altered partitions a moment after its response."""
        if not self.outcome.differences:
            self.player.until(lambda: len({frozenset(share_starts(call, group)) for call in self.calls}) == 1, "listing the same share partitions")

    def other_api(self):
        group = self.random.choice([self.share, self.streams])
        topics = [{"Name": "members-t", "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 4}], "PartitionIndexes": [0]}]
        member = {"MemberId": self.random.choice(["a", "stranger"]), "GenerationIdOrMemberEpoch": 99, "MemberEpoch": 99}
        self.ask(*self.random.choice([
            (8, 9, {"GroupId": group, "Topics": topics} | member),
            (9, 9, {"Groups": [{"GroupId": group, "Topics": topics} | member]}),
            (9, 7, {"GroupId": group, "Topics": topics}),
            (47, 0, {"GroupId": group, "Topics": topics}),
            (15, 6, {"Groups": [group]}),
            (69, 1, {"GroupIds": [group]}),
            (UPDATE_TOPOLOGY_DESCRIPTION, 0, {"GroupId": self.random.choice([group, ""]), "MemberId": member["MemberId"]}),
            (42, self.random.randint(2, 3), {"GroupsNames": [group]})]))

    def rejoins_with_same_id(self):
        """Apache gives a static member no tasks if it comes back with the member id that it left with."""
        last = self.outcome.played[-1][0]
        has_left = any(request.key == STREAMS_HEARTBEAT and (response["MemberId"], response.get("MemberEpoch")) == (last.value.get("MemberId"), -2)
                       for request, response in self.outcome.played)
        return has_left and last.value.get("MemberEpoch") == 0 and [each[:2] for each in self.outcome.differences] == [("ActiveTasks[#]", [])]

    def follows_altered_offsets(self):
        """Effects of AlterShareGroupOffsets. Apache starts the other partitions of a topic that it names at 0, whatever
        share.auto.offset.reset says. A request for a partition that does not exist creates the group there, and prevents its deletion."""
        altered = [topic for request, response in self.outcome.played if request.key == ALTER_SHARE_OFFSETS for topic in response["Responses"]]
        key, found = self.outcome.played[-1][0].key, self.outcome.differences
        if key == DESCRIBE_SHARE_OFFSETS:
            set_here = {(topic["TopicName"], one["PartitionIndex"]) for topic in altered for one in topic["Partitions"] if one["ErrorCode"] == 0}
            others = [f".{name}.Partitions.{index}." for name in {topic["TopicName"] for topic in altered} for index in range(TOPICS.get(name, 0))
                      if (name, index) not in set_here]
            return all(any(place in path for place in others) and path.endswith((".StartOffset", ".Lag")) and (apache, ours) == (0, -1)
                       for path, apache, ours in found)
        refused = any(partition["ErrorCode"] == 3 for topic in altered for partition in topic["Partitions"])
        is_created = any(request.key == SHARE_HEARTBEAT and response["ErrorCode"] == 0 for request, response in self.outcome.played[:-1]) or any(
            partition["ErrorCode"] == 0 for topic in altered for partition in topic["Partitions"])
        if refused and not is_created and any(path.endswith("ErrorCode") and ours == GROUP_ID_NOT_FOUND for path, _, ours in found):
            return True
        return refused and key == 42 and [tuple(each[1:]) for each in found if not each[0].endswith("ErrorMessage")] == [(-1, 0)]
