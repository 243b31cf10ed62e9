"""Members of share groups and streams groups that take their assignment and process nothing, for the tools to look at."""

from group_client import Speaker, find_coordinator
from waiting import PATIENCE, until

SHARE_HEARTBEAT, STREAMS_HEARTBEAT = 76, 88
# Assignments come at once, and members stay without heartbeats.
SETTINGS = {"share.coordinator.state.topic.replication.factor": "1", "share.coordinator.state.topic.min.isr": "1",
            "share.coordinator.state.topic.num.partitions": "1", "offsets.topic.num.partitions": "1",
            "offsets.topic.replication.factor": "1", "group.streams.initial.rebalance.delay.ms": "0"} | {
    f"group.{kind}.{key}": value for kind in ("share", "streams") for key, value in (
        ("min.heartbeat.interval.ms", "100"), ("heartbeat.interval.ms", "100"), ("assignment.interval.ms", "0"),
        ("max.session.timeout.ms", "1800000"), ("session.timeout.ms", "1800000"))}


class Member:
    key, version = 0, 0

    def __init__(self, speaker: Speaker, group: str, member: str):
        self.speaker, self.group, self.member, self.epoch = speaker, group, member, 0
        find_coordinator(speaker, group)

    def beat(self, **fields):
        response = self.speaker.call(self.key, self.version, {"GroupId": self.group, "MemberId": self.member, "MemberEpoch": self.epoch, **fields})
        assert response["ErrorCode"] == 0, response
        self.epoch = response["MemberEpoch"]
        return response

    def leave(self):
        self.epoch = -1
        self.beat()


class ShareMember(Member):
    key, version = SHARE_HEARTBEAT, 1

    def __init__(self, speaker: Speaker, group: str, member: str, topic: str):
        super().__init__(speaker, group, member)
        until(PATIENCE, f"an assignment in {group}", lambda: (self.beat(SubscribedTopicNames=[topic])["Assignment"] or {}).get("TopicPartitions"))


class StreamsMember(Member):
    """The only member of a word count: subtopology 0 repartitions `topic`, and 1 keeps a store."""

    key, version = STREAMS_HEARTBEAT, 0

    def __init__(self, speaker: Speaker, group: str, member: str, topic: str):
        super().__init__(speaker, group, member)
        topology = {"Epoch": 0, "Subtopologies": [
            {"SubtopologyId": "0", "SourceTopics": [topic], "RepartitionSinkTopics": [f"{group}-words-repartition"]},
            {"SubtopologyId": "1", "RepartitionSourceTopics": [{"Name": f"{group}-words-repartition"}],
             "StateChangelogTopics": [{"Name": f"{group}-counts-changelog"}]}]}
        idle = {"ActiveTasks": [], "StandbyTasks": [], "WarmupTasks": []}
        self.beat(RebalanceTimeoutMs=600_000, Topology=topology, ProcessId="process-a", ClientTags=[], **idle)
        tasks = until(PATIENCE, f"tasks in {group}", lambda: self.beat(**idle)["ActiveTasks"])
        self.beat(**idle | {"ActiveTasks": tasks})
