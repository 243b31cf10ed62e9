"""Share and streams groups move from Apache Kafka to Highwater and back, on the same directories.

Members keep their epochs and assignments. Each server accepts some records and leaves a gap of released ones; the next server must
deliver exactly the rest. Groups that Highwater created or deleted must load in Apache."""

import argparse
import sys
from contextlib import closing

from tests.harness.apache.interop_node import InteropNode, run_alone
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import fields, produce_request, succeed, topics_request
from tests.harness.wire.group_client import COMMIT, FETCH, LIST, Speaker, find_coordinator
from tests.harness.wire.group_members import (
    ALTER_SHARE_OFFSETS,
    SHARE_DESCRIBE,
    STREAMS_DESCRIBE,
    ShareMember,
    StreamsMember,
    counting_topology,
    share_starts,
    start_offsets,
)
from tests.harness.wire.kafka_wire import record_batch
from tests.harness.wire.share_session import ACCEPT, RELEASE, ShareSession

SETTINGS = {
    "offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "2", "group.streams.num.standby.replicas": "1",
    "group.streams.initial.rebalance.delay.ms": "0", "broker.session.timeout.ms": "2000", "broker.heartbeat.interval.ms": "200",
    **{f"group.{kind}.{key}.ms": "900000" for kind in ("share", "streams") for key in ("session.timeout", "max.session.timeout")}}
RECORDS = 40
DELETE_GROUPS = 42


def expect(found, wanted, what):
    if found != wanted:
        raise RuntimeError(f"{what}: {found} instead of {wanted}")


class Groups:
    """A share group and a streams group, created by the server that runs now."""

    def __init__(self, name, speaker, topic_id):
        self.share, self.streams, self.topic_id = f"{name}-share", f"{name}-streams", topic_id
        self.open = set(range(RECORDS))
        succeed(speaker, ALTER_SHARE_OFFSETS, 0, start_offsets(self.share, "jobs", {0: 0}))
        self.consumer = ShareMember(self.share, "a", ["jobs"])
        self.consumer.beat_until(speaker.call, "an assignment", lambda _: self.consumer.partitions == 2)
        self.instances = []
        self.add_instance(speaker)

    def add_instance(self, speaker):
        self.instances.append(StreamsMember(self.streams, f"m{len(self.instances)}", counting_topology("jobs", self.streams)))

        def is_stable():
            for member in self.instances:
                member.beat_until(speaker.call, "a response", lambda _: True)
            return sum(member.count() for member in self.instances) == 4 and self.describe(speaker)[1]["GroupState"] == "Stable"

        until(PATIENCE, f"{self.streams} being stable", is_stable)

    def describe(self, speaker):
        found = [succeed(speaker, api, version, {"GroupIds": [group]})["Groups"][0]
                 for api, version, group in ((SHARE_DESCRIBE, 1, self.share), (STREAMS_DESCRIBE, 0, self.streams))]
        # Apache shows the partitions of internal topics only some time after it has loaded a group.
        return [group | {"Members": sorted(group["Members"], key=lambda one: one["MemberId"]), "Topology": None} for group in found]

    def work(self, speaker, port):
        """Exactly the open records are delivered. The first five and the last five of them are accepted."""
        session, delivered = ShareSession(port, self.share, "AAAAAAAAAAAAAAAAAAAABw", self.topic_id), set()

        def has_all():
            delivered.update(offset for first, last, _ in session.take(MaxWaitMs=500) for offset in range(first, last + 1))
            return delivered >= self.open

        with closing(session.speaker):
            until(PATIENCE, f"the records of {self.share}", has_all)
            expect(delivered, self.open, f"delivered to {self.share}")
            first, last = min(self.open), max(self.open)
            acks = (first, first + 4, ACCEPT), (first + 5, last - 5, RELEASE), (last - 4, last, ACCEPT)
            expect(session.acknowledge(*acks), 0, "the acknowledgement")
        self.open = set(range(first + 5, last - 4))
        member = self.instances[0]
        topics = [{"Name": "jobs", "Partitions": [{"PartitionIndex": 0, "CommittedOffset": len(self.open)}]}]
        succeed(speaker, COMMIT, 9, {"GroupId": self.streams, "MemberId": member.name, "GenerationIdOrMemberEpoch": member.epoch, "Topics": topics})
        self.left_as = self.describe(speaker)

    def check_taken_over(self, speaker):
        expect(self.describe(speaker), self.left_as, "the loaded groups")
        for member in (self.consumer, *self.instances):
            epoch = member.epoch
            response = member.beat(speaker.call)
            expect((response["ErrorCode"], response["MemberEpoch"]), (0, epoch), f"the heartbeat of {member.name} in {member.group}")
        committed = succeed(speaker, FETCH, 7, {"GroupId": self.streams, "Topics": None})
        expect(list(fields(committed, "CommittedOffset")), [len(self.open)], "the committed offset")
        until(PATIENCE, f"the lag of {self.share}", lambda: share_starts(speaker.call, self.share).get(("jobs", 0), (0, 0))[1] == len(self.open))

    def delete(self, speaker):
        for member in (self.consumer, *self.instances):
            member.beat(speaker.call, MemberEpoch=-1)
        succeed(speaker, DELETE_GROUPS, 2, {"GroupsNames": [self.share, self.streams]})


def run(binary, apache, folder):
    cell = InteropNode(binary, apache, folder, SETTINGS)
    cell.format()
    kept, topic_id = [], None
    for turn, kind in enumerate(("apache", "highwater", "apache")):
        server = cell.start(kind)
        try:
            with closing(Speaker(cell.port)) as speaker:
                find_coordinator(speaker, "any")
                if topic_id is None:
                    topic_id = succeed(speaker, 19, 7, topics_request("jobs", partitions=2))["Topics"][0]["TopicId"]
                    succeed(speaker, 0, 9, produce_request("jobs", record_batch([b"job"] * RECORDS), acks=-1))
                listed = {group["GroupId"] for group in succeed(speaker, LIST, 5, {})["Groups"]}
                expect(listed, {name for groups in kept for name in (groups.share, groups.streams)}, f"the groups on {kind}")
                for groups in kept:
                    groups.check_taken_over(speaker)
                    groups.add_instance(speaker)
                if turn < 2:
                    Groups(f"deleted-by-{kind}", speaker, topic_id).delete(speaker)
                    kept.append(Groups(kind, speaker, topic_id))
                for groups in kept:
                    groups.work(speaker, cell.port)
        finally:
            server.kill()
    return "share and streams groups move from Apache Kafka to Highwater and back, each time after kill -9"


if __name__ == "__main__":
    sys.exit(run_alone("group-takeover", argparse.ArgumentParser(description=__doc__), lambda given, apache, folder: run(given.binary, apache, folder)))
