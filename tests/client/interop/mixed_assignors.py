"""Java's consumers and ours in one group, for each built-in assignor and with either kind as the leader. Range and round robin
must give the same result under both leaders; with the sticky ones, a third member only takes partitions away."""

import contextlib
import os
from typing import TextIO

from tests.client.interop.shared_group import assigned
from tests.harness.node import Node
from tests.harness.servers import Apache, Process
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import DESCRIBE, Speaker
from tests.harness.wire.kafka_wire import Connection

TOPIC, PARTITIONS = "shared", 12
ASSIGNORS = ("RangeAssignor", "RoundRobinAssignor", "StickyAssignor", "CooperativeStickyAssignor")
Owners = dict[str, set[int]]  # by client id


def settled(speaker: Speaker, group: str, count: int) -> Owners:
    def look() -> Owners | None:
        members = speaker.call(DESCRIBE, 5, {"Groups": [group]})["Groups"][0]["Members"]
        owners = {member["ClientId"]: set(assigned(member["MemberAssignment"])) for member in members}
        is_even = [len(owned) for owned in owners.values()] == [PARTITIONS // count] * count
        return owners if is_even and set().union(*owners.values()) == set(range(PARTITIONS)) else None

    return dict(until(PATIENCE, f"{count} members with equal shares in {group}", look))


def run(binary: str, apache: Apache, folder: str, log: TextIO) -> str:
    with contextlib.ExitStack() as stack:
        node = Node(folder, binary, {"offsets.topic.num.partitions": "1"})
        node.format()
        server = node.start()
        stack.callback(server.kill)
        with Connection(node.port) as connection:
            connection.create_topic(TOPIC, PARTITIONS)
        speaker = stack.enter_context(contextlib.closing(Speaker(node.port)))

        def start(name: str, *command: str) -> None:
            stack.callback(Process(command, os.path.join(folder, f"{name}.log")).kill)

        def join(name: str, groups: list[str], count: int) -> dict[str, Owners]:
            for group in groups:
                settings = (f"client.id={name}", "heartbeat.interval.ms=300", f"partition.assignment.strategy={group.split('.')[0]}")
                start(name, os.path.join(os.path.dirname(binary), "kafka-console-consumer"), "--bootstrap-server",
                      server.bootstrap, "--topic", TOPIC, "--group", group, *(f"--command-property={each}" for each in settings))
            return {group: settled(speaker, group, count) for group in groups}

        # The first member of a group stays its leader.
        ours, javas = ([f"{assignor}.{leader}" for assignor in ASSIGNORS] for leader in ("ours", "java"))
        join("ours", ours, 1)
        start("java", *apache.java, "AssignorMembers", server.bootstrap, TOPIC, *ours, *javas)
        for group in javas:
            settled(speaker, group, 1)
        before = {group: settled(speaker, group, 2) for group in ours} | join("ours", javas, 2)
        after = join("added", ours + javas, 3)
    for group, owners in after.items():
        if "Sticky" in group:
            passed = all(owners[name] < owned for name, owned in before[group].items())
        else:
            passed = owners == after[group.replace(".ours", ".java")]
        print(group, before[group], "->", owners, file=log)
        if not passed:
            raise RuntimeError(f"{group} went from {before[group]} to {owners}")
    return "our consumers and Java's share groups with four assignors, under either leader"
