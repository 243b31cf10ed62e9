"""Pauses (SIGSTOP, then SIGCONT) of each kind of node. The leaderships are arranged beforehand, so that the pause alone causes what follows."""

import signal
import time
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass

from tests.broker.maintenance.cluster import COORDINATORS, EXTRA_BROKER, VOTERS, MaintainedCluster, topic_of
from tests.harness.node import Node
from tests.harness.wire.access_control import succeed
from tests.harness.wire.group_client import FIND_COORDINATOR, Speaker

METADATA = 3
# A node may adapt its limits to earlier pauses, so long ones come both before and after short ones.
SHORT_SECONDS = (5, 4, 1, 2, 3)
# The last heartbeat may be 2 s old, so this can end the session of 9 s.
LONG_SECONDS = 8
Layout = dict[str, list[int]]  # the replicas of the partitions to arrange, with the leader first


def lead_on_extra_broker(topics: bool, coordinators: bool) -> Callable[[MaintainedCluster], Layout]:
    """The broker without a controller leads these, and follows the other partitions."""

    def layout(cluster: MaintainedCluster) -> Layout:
        replicas = {}
        for index, name in enumerate(sorted(cluster.placements())):
            first, second = (VOTERS[(index + step) % len(VOTERS)] for step in (0, 1))
            leads = coordinators if topic_of(name) in COORDINATORS else topics
            replicas[name] = [EXTRA_BROKER, first, second] if leads else [first, second, EXTRA_BROKER]
        return replicas

    return layout


def lead_on_voters(cluster: MaintainedCluster) -> Layout:
    return lead_on_extra_broker(topics=False, coordinators=False)(cluster) if EXTRA_BROKER in cluster.nodes else {}


def lead_on_two_voters(cluster: MaintainedCluster) -> Layout:
    """The third is a standby controller."""
    follower = standby_controller(cluster).number
    leaders = [number for number in VOTERS if number != follower]
    return {name: [leaders[index % 2], leaders[1 - index % 2], follower] for index, name in enumerate(sorted(cluster.placements()))}


def active_controller(cluster: MaintainedCluster) -> Node:
    return cluster.nodes[cluster.leader()]


def standby_controller(cluster: MaintainedCluster) -> Node:
    active = active_controller(cluster)
    return next(node for node in cluster.voters() if node is not active)


def following_voter(cluster: MaintainedCluster) -> Node:
    busy = {cluster.leader(), *(each.leader for each in cluster.placements().values())}
    found = [node for node in cluster.voters() if node.number not in busy]
    assert found, "the follower has become a leader or the active controller"
    return found[0]


def next_voter(cluster: MaintainedCluster) -> Node:
    return cluster.voters()[cluster.pauses % len(VOTERS)]


def leader_epochs(cluster: MaintainedCluster) -> dict[tuple[str, int], int]:
    with closing(Speaker(cluster.running()[0].port)) as speaker:
        topics = speaker.call(METADATA, 9, {"Topics": None})["Topics"]
    return {(topic["Name"], part["PartitionIndex"]): part["LeaderEpoch"] for topic in topics for part in topic["Partitions"]}


def create_coordinators(cluster: MaintainedCluster) -> None:
    """Of groups and transactions, so that they can be arranged before the applications start."""
    with closing(Speaker(cluster.running()[0].port)) as speaker:
        for key_type in (0, 1):
            succeed(speaker, FIND_COORDINATOR, 4, {"KeyType": key_type, "CoordinatorKeys": ["any"]})
    cluster.await_health()


def pause(cluster: MaintainedCluster, node: Node, seconds: int) -> None:
    cluster.note(f"operator pauses node {node.number} ({node.kind}) for {seconds} s")
    cluster.pauses += 1
    node.process.send(signal.SIGSTOP)
    time.sleep(seconds)
    node.process.send(signal.SIGCONT)
    cluster.note(f"operator resumes node {node.number}")
    cluster.await_health()


@dataclass(frozen=True)
class ShortPauses:
    """One of each length. They must change no leader."""

    layout: Callable[[MaintainedCluster], Layout]
    choose: Callable[[MaintainedCluster], Node]

    def is_arranged(self, cluster: MaintainedCluster) -> bool:
        placed = cluster.placements()
        return all(placed[name].replicas == tuple(each) and placed[name].leader == each[0] for name, each in self.layout(cluster).items())

    def arrange(self, cluster: MaintainedCluster) -> None:
        if self.is_arranged(cluster):
            return
        layout = self.layout(cluster)
        if any(EXTRA_BROKER in replicas for replicas in layout.values()):
            cluster.extra_broker()
        cluster.arrange(layout)

    def __call__(self, cluster: MaintainedCluster, settle: Callable[[], None]) -> str:
        before, paused = leader_epochs(cluster), []
        for seconds in SHORT_SECONDS:
            node = self.choose(cluster)
            paused.append(f"node {node.number} for {seconds} s")
            pause(cluster, node, seconds)
            settle()
        after = leader_epochs(cluster)
        changes = sum(after[name] - epoch for name, epoch in before.items())
        cluster.leader_changes_in_pauses += changes
        return f"paused {', '.join(paused)}; {changes} leader changes"


SHORT_PAUSES = {
    "pause-leader": ShortPauses(lead_on_extra_broker(topics=True, coordinators=False), MaintainedCluster.extra_broker),
    "pause-coordinator": ShortPauses(lead_on_extra_broker(topics=False, coordinators=True), MaintainedCluster.extra_broker),
    "pause-standby": ShortPauses(lead_on_extra_broker(topics=True, coordinators=True), standby_controller),
    "pause-controller": ShortPauses(lead_on_extra_broker(topics=True, coordinators=True), active_controller),
    "pause-follower": ShortPauses(lead_on_extra_broker(topics=False, coordinators=False), MaintainedCluster.extra_broker),
    "pause-combined": ShortPauses(lead_on_voters, next_voter),
    "pause-combined-follower": ShortPauses(lead_on_two_voters, following_voter),
}
FOLLOWER_PAUSES = ("pause-follower", "pause-combined-follower")


def long_pauses(cluster: MaintainedCluster, settle: Callable[[], None]) -> str:
    """One for each kind of node. Leaders may change."""
    paused = []
    for kind in SHORT_PAUSES.values():
        kind.arrange(cluster)
        settle()
        node = kind.choose(cluster)
        paused.append(node.number)
        pause(cluster, node, LONG_SECONDS)
        settle()
    return f"paused nodes {paused} for {LONG_SECONDS} s each"
