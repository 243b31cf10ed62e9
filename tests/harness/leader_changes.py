"""Creates a partition with a chosen leader, and waits for another node to take it over."""

import struct

from tests.harness.clusters import INVALID_REPLICA_ASSIGNMENT, Cluster, placements_on
from tests.harness.node import Node
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, string

TOPIC_ALREADY_EXISTS = 36


def in_sync(member: Node, topic: str) -> set[int]:
    return {number for placement in placements_on(member, topic)[:1] for number in placement.in_sync}


def leader_on(member: Node, topic: str) -> int:
    return next((placement.leader for placement in placements_on(member, topic)), -1)


def takes_write(member: Node, topic: str) -> bool:
    """With acks=all."""
    with Connection(member.port) as connection:
        return bool(connection.produce(topic, 0, [b"value"])[0] == 0)


def create_led_by(quorum: Cluster, topic: str, leader: int) -> None:
    """One partition on all brokers. Returns when it has taken a write and every broker sees all replicas in sync."""
    brokers = [leader, *(member.number for member in quorum.brokers() if member.number != leader)]

    def all_are_unfenced(member: Node) -> bool:
        with Connection(member.port) as connection:
            response = connection.call(3, 4, struct.pack(">ib", 0, 0))
        return bool(response.take("ii")[1] == len(brokers))

    def is_created() -> bool:
        body = struct.pack(">i", 1) + string(topic) + struct.pack(f">ihiii{len(brokers)}iiib", -1, -1, 1, 0, len(brokers), *brokers, 0, 60_000, 0)
        with Connection(quorum.nodes[leader].port) as connection:
            response = connection.call(19, 2, body)
        response.take("ii"), response.string()
        error = response.take("h")
        if error not in (0, TOPIC_ALREADY_EXISTS, INVALID_REPLICA_ASSIGNMENT):
            raise RuntimeError(f"creating {topic} failed with error {error}")
        return bool(error != INVALID_REPLICA_ASSIGNMENT)

    until(PATIENCE, "all brokers being unfenced", lambda: all(map(all_are_unfenced, quorum.brokers())))
    until(PATIENCE, f"the creation of {topic}", is_created)
    wait_in_sync(quorum, topic)
    until(PATIENCE, f"a write to {topic}", lambda: any(takes_write(member, topic) for member in quorum.brokers()))


def wait_in_sync(quorum: Cluster, topic: str) -> None:
    brokers = quorum.brokers()
    until(PATIENCE, f"all replicas of {topic} in sync", lambda: all(len(in_sync(member, topic)) == len(brokers) for member in brokers))


def wait_for_new_leader(quorum: Cluster, topic: str, silent: int) -> int:
    """Returns the other broker as soon as it has acknowledged a write."""
    others = [member for member in quorum.brokers() if member.number != silent]

    def look() -> Node | None:
        return next((member for member in others if leader_on(member, topic) == member.number and takes_write(member, topic)), None)

    return int(until(PATIENCE, f"another leader of {topic} than {silent}", look).number)
