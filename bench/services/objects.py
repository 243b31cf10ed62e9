"""Fills a node with the objects that commands and routes list. Their names show in the output, where the checks count them."""

import contextlib
import functools
import json
from collections.abc import Iterable

from bench.services.lab import Lab
from tests.harness.schema_registry import ok, record, register
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import access_control, group_members, txn_client
from tests.harness.wire.access_control import errors
from tests.harness.wire.group_client import COMMIT, CONSUMER_HEARTBEAT, Speaker, Value, find_coordinator

HOUR_MS = 3_600_000
SETTINGS = access_control.SETTINGS | {"super.users": "User:ANONYMOUS;User:admin"} | {
    f"group.consumer.{key}": HOUR_MS for key in ("session.timeout.ms", "max.session.timeout.ms")}
BATCH = 100


class Objects:
    """`count` topics, groups, ACLs and subjects, and a tenth as many of the rarer kinds. The topic and the group "wide" have that many partitions and members."""

    def __init__(self, lab: Lab, count: int) -> None:
        self.lab, self.count, self.few = lab, count, count // 10

    @functools.cached_property
    def speaker(self) -> Speaker:
        return self.lab.stack.enter_context(contextlib.closing(Speaker(self.lab.site.port)))

    def send_all(self, key: int, version: int, requests: Iterable[Value]) -> None:
        remaining = list(requests)
        for first in range(0, len(remaining), BATCH):
            batch = remaining[first:first + BATCH]
            for request in batch:
                self.speaker.send(key, version, request)
            for _ in batch:
                assert not errors(response := self.speaker.receive(key, version)), response

    def add_topics(self) -> None:
        self.lab.site.create("wide", partitions=self.few)
        for first in range(0, self.count, 5 * BATCH):
            self.lab.site.create(*(f"topic-{number}" for number in range(first, min(first + 5 * BATCH, self.count))), settings={"retention.ms": str(HOUR_MS)})
        until(PATIENCE, "the last topic", lambda: f"topic-{self.count - 1}" in self.lab.site.topics())
        self.lab.site.range(f"topic-{self.count - 1}")

    def add_groups(self) -> None:
        def commit(group: str, topic: str, partitions: int) -> Value:
            return {"GroupId": group, "GenerationIdOrMemberEpoch": -1, "Topics": [{"Name": topic, "Partitions": [{"PartitionIndex": index} for index in range(partitions)]}]}

        find_coordinator(self.speaker, "wide")
        self.send_all(COMMIT, 9, [commit("wide", "wide", self.few), *(commit(f"group-{number}", f"topic-{number}", 1) for number in range(self.count))])
        # The first member gets all partitions, and never gives one up.
        self.send_all(CONSUMER_HEARTBEAT, 1, ({"GroupId": "wide", "MemberId": f"member-{number}", "RebalanceTimeoutMs": HOUR_MS, "SubscribedTopicNames": ["wide"],
                                               "TopicPartitions": []} for number in range(self.few)))

    def add_share_and_streams_groups(self) -> None:
        def add(number: int) -> None:
            share = group_members.ShareMember(f"share-{number}", "member", [f"topic-{number}"])
            streams = group_members.StreamsMember(f"streams-{number}", "member", {"Subtopologies": [{"SubtopologyId": "0", "SourceTopics": [f"topic-{number}"]}]})
            share.beat_until(self.speaker.call, "a share group's assignment", lambda _: share.partitions)
            streams.beat_until(self.speaker.call, "a streams group's tasks", lambda _: streams.count())

        for number in range(self.few):
            add(number)

    def add_acls(self) -> None:
        rights = (access_control.Right(access_control.Op.READ, access_control.Kind.TOPIC, f"topic-{number}") for number in range(self.count))
        access_control.create_acls(self.speaker, (right.acl("*") for right in rights))

    def add_transactions(self) -> None:
        assert txn_client.Producer(self.speaker, "first", joins=True).begin() == 0
        self.send_all(txn_client.INIT_PRODUCER, 4, ({"TransactionalId": f"writer-{number}", "TransactionTimeoutMs": 60_000} for number in range(self.few)))

    def add_subjects(self) -> None:
        """Each "topic-N-value" refers to "base". "long" has the versions, and each "copy-N" the schema of "base", whose id is 1."""
        def line(subject: str, version: int, number: int, schema: str, **members: object) -> str:
            key = {"keytype": "SCHEMA", "subject": subject, "version": version, "magic": 1}
            return f"{json.dumps(key)}\t{json.dumps({'subject': subject, 'version': version, 'id': number, 'schema': schema, 'deleted': False} | members)}\n"

        base = record("Base", id="long")
        assert ok(register(self.lab.registry, "base", base))["id"] == 1
        lines = [line(f"copy-{number}", 1, 1, base) for number in range(self.few)]
        lines += [line("long", version, 1 + version, long_schema(version), metadata={"properties": {"step": str(version)}}) for version in range(1, self.few + 1)]
        lines += [line(f"topic-{number}-value", 1, 2 + self.few + number, record(f"Row{number}", base="Base", note="string"),
                       references=[{"name": "Base", "subject": "base", "version": 1}]) for number in range(self.count)]
        self.lab.registry.stop()
        self.lab.run(self.lab.kcat("-P", "-t", "_schemas", "-K", "\t"), "".join(lines).encode())
        self.lab.registry.start().wait_ready()


def long_schema(version: int) -> str:
    """Each is compatible with all others."""
    return str(record("Long", id="long", **{f"field{version}": ("int", 0)}))
