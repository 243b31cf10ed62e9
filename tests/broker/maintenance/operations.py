"""The routine operations, as the manual describes them. Each checks that it took effect, and returns a line that says what it did.
`settle` waits until every application has progressed."""

import os
import re
import subprocess
from collections import Counter
from collections.abc import Callable, Iterable
from contextlib import closing

from tests.broker.maintenance.applications import APPLICATIONS, FEED
from tests.broker.maintenance.cluster import COORDINATORS, MaintainedCluster, topic_of
from tests.broker.maintenance.pauses import SHORT_PAUSES, long_pauses
from tests.harness.node import OTHER, Node
from tests.harness.security.certificates import connect_tls
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import succeed
from tests.harness.wire.group_client import Speaker

Settle = Callable[[], None]
CREATE_TOPICS = 19
# Where `features` starts. Share groups and draining need a recent metadata.version.
LOW_LEVELS = ("--release-version", "4.3", "--feature", "transaction.version=0", "--feature", "eligible.leader.replicas.version=0")


def describe_moves(partitions: Iterable[str]) -> str:
    counts = Counter(f"{COORDINATORS[topic]} coordinators" if topic in COORDINATORS else "leaders" for topic in map(topic_of, partitions))
    return "moved " + (", ".join(f"{count} {kind}" for kind, count in sorted(counts.items())) or "no leader")


def led_by(cluster: MaintainedCluster, number: int) -> set[str]:
    return {name for name, each in cluster.placements().items() if each.leader == number}


def roll(cluster: MaintainedCluster, settle: Settle, change: Callable[[Node], None] = lambda _: None, nodes: Iterable[Node] = ()) -> str:
    active, moved = cluster.leader(), set()
    for node in sorted(nodes or cluster.running(), key=lambda each: each.number == active):
        moved |= led_by(cluster, node.number)
        cluster.restart(node, change)
        settle()
    return describe_moves(moved)


def aborts_after_moves(node: Node) -> bool:
    """Up to 1.1.0, a transaction coordinator that has just taken over may abort a transaction at its commit."""
    version = subprocess.run([node.binary, "--version"], capture_output=True, text=True, check=True, timeout=PATIENCE).stdout
    return node.kind == "highwater" and re.search(r"\d+\.\d+\.\d+", version).group() in ("1.0.0", "1.1.0")


def upgrade(cluster: MaintainedCluster, settle: Settle) -> str:
    """The steps of docs/upgrades.md."""

    def install(node: Node) -> None:
        node.binary, node.apache, node.log = cluster.binary, cluster.apache, os.path.join(node.folder, "log")

    assignment = {name: each.replicas for name, each in cluster.placements().items() if topic_of(name) == "__transaction_state"}
    if not assignment or not any(map(aborts_after_moves, cluster.voters())):
        return roll(cluster, settle, install)
    extra = cluster.extra_broker().number
    cluster.arrange({name: [extra, *replicas] for name, replicas in assignment.items()})
    moves = roll(cluster, settle, install, cluster.voters())
    cluster.reassign(assignment)
    cluster.remove_extra_broker()
    return f"{moves}; a temporary broker had the {len(assignment)} transaction coordinators"


def swap_servers(cluster: MaintainedCluster, settle: Settle) -> str:
    def swap(node: Node) -> None:
        node.kind = OTHER[node.kind]

    return f"{roll(cluster, settle, swap)}; the nodes run {', '.join(node.kind for node in cluster.running())}"


def raise_features(cluster: MaintainedCluster, _: Settle) -> str:
    def levels() -> dict[str, str]:
        return dict(re.findall(r"Feature: (\S+).*FinalizedVersionLevel: (\S+)", cluster.tool("features", "describe")))

    def raised() -> dict[str, str]:
        changed = dict(levels().items() - before.items())
        return changed if {"metadata.version", "transaction.version"} <= changed.keys() else {}

    before = levels()
    cluster.tool("features", "upgrade", "--release-version", "4.4")
    return ", ".join(f"{name} from {before[name]} to {level}" for name, level in sorted(until(PATIENCE, "higher levels", raised).items()))


def elect(cluster: MaintainedCluster, _: Settle) -> str:
    """First makes a follower of each partition its preferred replica."""
    before = cluster.placements()
    cluster.arrange({name: sorted(each.replicas, key=lambda number: number == each.leader) for name, each in before.items()})
    return describe_moves(before)


def renew_certificates(cluster: MaintainedCluster, _: Settle) -> str:
    def serial_of(node: Node) -> int:
        with connect_tls(cluster.tls_ports[node.number], cluster.authority.context()) as connection:
            return int(connection.socket.getpeercert()["serialNumber"], 16)

    for node in cluster.running():
        path = cluster.issue_certificate(node)
        if node.kind == "apache":  # it does not watch the file
            cluster.tool("configs", "--alter", "--broker", node.number, "--add-config", f"listener.name.ssl.ssl.keystore.location={path}")
        until(PATIENCE, f"node {node.number} presenting its new certificate", lambda: serial_of(node) == cluster.authority.issued)
    return f"{len(cluster.running())} brokers present a new certificate"


def balance(cluster: MaintainedCluster, _: Settle) -> str:
    """Adds the fourth broker, unless an earlier operation did."""
    cluster.extra_broker()
    before = cluster.placements()
    plan = cluster.tool("balance", "--execute")
    cluster.await_health()
    after = cluster.placements()
    assert after != before and all(led_by(cluster, number) for number in cluster.nodes), f"the cluster was not balanced:\n{plan}"
    return describe_moves(name for name in before if before[name].leader != after[name].leader)


def await_uncordoned(node: Node) -> None:
    """The controller accepts replicas for a broker only after that has applied the change and reported it in a heartbeat."""
    topic = {"Name": "uncordoned", "NumPartitions": -1, "ReplicationFactor": -1, "Assignments": [{"PartitionIndex": 0, "BrokerIds": [node.number]}]}
    with closing(Speaker(node.port)) as speaker:
        succeed(speaker, CREATE_TOPICS, 7, {"Topics": [topic], "timeoutMs": 60_000, "validateOnly": True})


def drain(cluster: MaintainedCluster, settle: Settle) -> str:
    """One broker after another, until every coordinator has been on a broker that lost its replica."""
    cluster.extra_broker()
    drained, moved = [], set()
    while left := Counter(each.leader for name, each in cluster.placements().items() if topic_of(name) in COORDINATORS and name not in moved):
        number = left.most_common(1)[0][0]
        drained.append(number)
        moved |= led_by(cluster, number)
        cluster.tool("balance", "--drain", number, "--execute", "--sample-seconds", 0)
        cluster.await_placements(f"broker {number} being empty", lambda _, each: number not in each.replicas)
        cluster.tool("configs", "--alter", "--broker", number, "--delete-config", "cordoned.log.dirs")
        await_uncordoned(cluster.nodes[number])
        settle()
    return f"drained brokers {drained}; {describe_moves(moved)}"


def replace_broker(cluster: MaintainedCluster, settle: Settle) -> str:
    """The broker that has the feed and all coordinators returns with an empty disk, and gets them back."""
    node = cluster.extra_broker()
    cluster.arrange({name: [node.number, *(other for other in each.replicas if other != node.number)][:len(each.replicas)]
                     for name, each in cluster.placements().items() if topic_of(name) in (FEED, *COORDINATORS)})
    settle()
    cluster.restart(node, cluster.replace_disk)
    settle()
    cluster.elect_preferred()
    return describe_moves(led_by(cluster, node.number))


def replace_controller(cluster: MaintainedCluster, settle: Settle) -> str:
    """The active controller leaves the quorum, and joins again with an empty disk."""
    node = cluster.nodes[cluster.leader()]
    cluster.tool("metadata-quorum", "remove-controller", "--controller-id", node.number, f"--controller-directory-id={node.directory_id()}")
    cluster.guests.add(node.number)
    cluster.await_voters()
    settle()
    cluster.restart(node, cluster.replace_disk)
    cluster.tool("metadata-quorum", "--command-config", node.config, "add-controller")
    cluster.guests.clear()
    cluster.await_voters()
    return f"node {node.number} ({node.kind}) votes with a new disk; node {cluster.leader()} is active"


def grow(cluster: MaintainedCluster, _: Settle) -> str:
    """The new replicas become leaders, so that clients refresh their metadata and find the new partitions."""
    cluster.extra_broker()
    counts = Counter(topic for topic in map(topic_of, cluster.placements()) if topic in (FEED, *APPLICATIONS))
    for topic, count in counts.items():
        cluster.tool("topics", "--alter", "--topic", topic, "--partitions", count + 1)
    until(PATIENCE, "the new partitions", lambda: {f"{topic}-{count}" for topic, count in counts.items()} <= cluster.placements().keys())
    before = cluster.placements()
    cluster.arrange({name: [*cluster.nodes.keys() - each.replicas, *each.replicas] for name, each in before.items()})
    return f"{len(counts)} topics have another partition, and {len(before)} partitions a fourth replica"


# In the order of a whole run. After `grow`, no broker can be drained.
OPERATIONS = {
    "upgrade": upgrade,
    "features": raise_features,
    "certificates": renew_certificates,
    "restart": roll,
    "election": elect,
    "replace-controller": replace_controller,
    "balance": balance,
    "drain": drain,
    "replace-broker": replace_broker,
    **SHORT_PAUSES,
    "long-pauses": long_pauses,
    "grow": grow,
    "takeover": swap_servers,
    "way-back": swap_servers,
}
TAKEOVER = ("takeover", "way-back")  # only the cluster `takeover` has these, and it has no others
ARRANGE = "arrange"  # the moves before short pauses
MOVES = ("election", ARRANGE)
# The operations that each one includes. Whether a request meets a move is chance, so Apache's error codes in these count for it too.
PARTS = {
    **dict.fromkeys(("election", ARRANGE, "balance", "drain", "long-pauses", "grow"), MOVES),
    **dict.fromkeys(("restart", "upgrade", "replace-controller", "replace-broker", *TAKEOVER), (*MOVES, "restart")),
}
