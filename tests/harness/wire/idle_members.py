"""Members of share groups and streams groups that take their assignment and process nothing, for the tools to look at."""

from tests.harness.wire import group_members
from tests.harness.wire.group_client import Speaker, find_coordinator

# Assignments come at once, and members stay without heartbeats.
SETTINGS = {"share.coordinator.state.topic.replication.factor": "1", "share.coordinator.state.topic.min.isr": "1",
            "share.coordinator.state.topic.num.partitions": "1", "offsets.topic.num.partitions": "1",
            "offsets.topic.replication.factor": "1", "group.streams.initial.rebalance.delay.ms": "0"} | {
    f"group.{kind}.{key}": value for kind in ("share", "streams") for key, value in (
        ("min.heartbeat.interval.ms", "100"), ("heartbeat.interval.ms", "100"), ("assignment.interval.ms", "0"),
        ("max.session.timeout.ms", "1800000"), ("session.timeout.ms", "1800000"))}


class Member:
    def __init__(self, speaker: Speaker, member: group_members.Member):
        self.call, self.state, self.member = speaker.call, member, member.name
        find_coordinator(speaker, member.group)

    @property
    def epoch(self):
        return self.state.epoch

    def beat(self, **changes):
        response = self.state.beat(self.call, **changes)
        assert response["ErrorCode"] == 0, response

    def leave(self):
        self.beat(MemberEpoch=-1)


class ShareMember(Member):
    def __init__(self, speaker: Speaker, group: str, name: str, topic: str):
        member = group_members.ShareMember(group, name, [topic])
        super().__init__(speaker, member)
        member.beat_until(self.call, f"an assignment in {group}", lambda _: member.partitions)


class StreamsMember(Member):
    """The only member of a word count, with the topic names that Kafka Streams gives."""

    def __init__(self, speaker: Speaker, group: str, name: str, topic: str):
        topology = group_members.counting_topology(topic, f"{group}-words")
        topology["Subtopologies"][1]["StateChangelogTopics"] = [{"Name": f"{group}-counts-changelog"}]
        member = group_members.StreamsMember(group, name, topology)
        super().__init__(speaker, member)
        member.beat_until(self.call, f"tasks in {group}", lambda _: member.count())
        self.beat()
