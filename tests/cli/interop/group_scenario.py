"""Groups of every kind on one node, and the command lines of group_lines.py that look at them and change them."""

from typing import Any

from tests.cli.interop import group_lines
from tests.cli.interop.tool_lines import lines_of
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import ClassicMember, ConsumerMember, Speaker, commit, gather, settle
from tests.harness.wire.kafka_wire import Connection, record_batch

BASE_TIME = 1_600_000_000_000
RECORDS = {("orders", 0): 5, ("orders", 1): 3, ("orders", 2): 0, ("bills", 0): 4}


class Groups:
    """Groups of every kind on one node. Their members stay until `close`."""

    def __init__(self, side: Any) -> None:
        self.port = side.port
        self.speaker = Speaker(self.port)
        self.members: list[ClassicMember | ConsumerMember] = []

    def classic(self, group: str, client: str, topics: list[str], **more: Any) -> ClassicMember:
        member = ClassicMember(self.port, group, client, topics, **more)
        self.members.append(member)
        return member

    def consumer(self, group: str, member: str, **subscribed: Any) -> ConsumerMember:
        new = ConsumerMember(self.port, group, member, **subscribed)
        self.members.append(new)
        return new

    def make(self) -> None:
        for group in ("idle", "doomed"):
            commit(self.speaker, group, {"orders": {0: 4, 1: 1, 2: 0}, "bills": {0: 2}}, metadata="by hand")
        self.make_classic()
        self.make_modern()

    def make_classic(self) -> None:
        both = ["orders", "bills"]
        commit(self.speaker, "steady", {"orders": {0: 2}, "bills": {0: 4}})
        gather([self.classic("steady", "alpha", both), self.classic("steady", "beta", both, instance="the-second")],
               [{"orders": [0, 1], "bills": [0]}, {"orders": [2]}])
        gather([self.classic("workers", "gamma", [], kind="connect", protocols=("sessioned",))], [{}])
        awaited = self.classic("awaited", "delta", ["orders"])
        awaited.join()
        awaited.joined()  # and never syncs
        left = self.classic("left", "epsilon", ["orders"])
        gather([left], [{"orders": [0, 1, 2]}])
        commit(self.speaker, "left", {"orders": {0: 5, 1: 3}}, member=left.member, epoch=left.generation)
        left.leave()

    def make_modern(self) -> None:
        first = self.consumer("modern", "member-a", SubscribedTopicNames=["orders"], RackId="left")
        settle([first], 3)
        commit(self.speaker, "modern", {"orders": {0: 1, 1: 3}}, member=first.member, epoch=first.epoch)
        settle([first, self.consumer("modern", "member-b", SubscribedTopicNames=["orders"], InstanceId="static")], 3)
        settle([self.consumer("by-pattern", "member-c", SubscribedTopicRegex="(ord|b).*s")], 4)
        settle([self.consumer("ranged", "member-d", SubscribedTopicNames=["orders", "bills"], ServerAssignor="range")], 4)
        gone = self.consumer("modern-left", "member-e", SubscribedTopicNames=["orders"])
        settle([gone], 3)
        commit(self.speaker, "modern-left", {"orders": {0: 2, 1: 2}}, member=gone.member, epoch=gone.epoch)
        gone.epoch = -1
        gone.beat()

    def close(self) -> None:
        for held in [self.speaker, *(member.speaker for member in self.members)]:
            held.close()


def write_records(side: Any) -> None:
    with Connection(side.port) as connection:
        for topic, partitions in (("orders", 3), ("bills", 1)):
            if error := connection.create_topic(topic, partitions):
                raise RuntimeError(f"creating {topic} was answered with {error}")
        for (topic, index), count in RECORDS.items():
            for number in range(count):
                batch = record_batch([b"v"], BASE_TIME + number)
                # NOT_LEADER_OR_FOLLOWER until the partition is open.
                until(PATIENCE, f"{topic}-{index} taking records", lambda: connection.produce_batch(topic, index, batch)[0] == 0)


def play(side: Any) -> None:
    """All lines, on a node that runs and has no group."""
    write_records(side)
    side.run(lines_of(group_lines.NOBODY))
    groups = Groups(side)
    try:
        groups.make()
        side.run(lines_of(group_lines.ACTIVE))
        side.run(lines_of(group_lines.RESETS))
        side.run(lines_of(group_lines.DELETIONS))
    finally:
        groups.close()
