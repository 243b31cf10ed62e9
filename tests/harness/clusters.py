"""A cluster of nodes on one machine, in any layout and of either kind of server."""

import os
import re
import signal
import struct
import subprocess
from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Protocol, Self

from tests.harness.node import BOTH, Node, Settings, random_id
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, string

CONTROLLER = 100
INVALID_REPLICA_ASSIGNMENT = 39
NOT_CONTROLLER = 41


class Cluster:
    """`kinds` maps node ids to "highwater" or "apache".

    Without `roles`, the nodes are brokers, and the node CONTROLLER is added as the only voter of a dynamic quorum. Otherwise
    `roles` holds the process.roles of all nodes, or of each (BOTH if it is missing), and the voters are those of
    controller.quorum.voters unless `dynamic`. `guests` are controllers that do not vote; a test that changes the voters
    updates that set.

    `with Cluster(...)` starts all nodes and kills them at the end. `with closing(Cluster(...))` leaves the start to the test."""

    def __init__(self, folder: str, binary: str, apache: Apache | None, kinds: Mapping[int, str], settings: Settings | None = None, *,
                 roles: str | Mapping[int, str] | None = None, dynamic: bool = False, guests: Iterable[int] = ()) -> None:
        if roles is None:
            kinds, dynamic = {CONTROLLER: "highwater", **kinds}, True
            roles = {number: "controller" if number == CONTROLLER else "broker" for number in kinds}
        elif isinstance(roles, str):
            roles = dict.fromkeys(kinds, roles)
        self.folder, self.binary, self.apache = folder, os.path.abspath(binary), apache
        self.dynamic, self.guests = dynamic, set(guests)
        self.cluster_id: str | None = None
        self.nodes: dict[int, Node] = {}
        for number, kind in kinds.items():
            self.nodes[number] = self.new_node(number, kind, roles.get(number, BOTH))
        options = self.voter_options()
        for node in self.nodes.values():
            if node in self.voters():
                node.format_options = options
            self.configure(node, settings or {})

    def new_node(self, number: int, kind: str, roles: str, name: str = "") -> Node:
        """A node that is no voter. It still needs `configure` and `format`."""
        node = Node(os.path.join(self.folder, name or f"node-{number}"), self.binary, apache=self.apache, kind=kind, number=number,
                    roles=roles, in_cluster=True)
        node.format_options = ["--no-initial-controllers"] if self.dynamic else []
        return node

    def voter_options(self) -> list[str]:
        if not self.dynamic:
            return []
        if len(self.voters()) == 1:
            return ["--standalone"]
        return ["--initial-controllers", ",".join(f"{node.number}@{node.controller}:{random_id()}" for node in self.voters())]

    def configure(self, node: Node, settings: Settings) -> None:
        """Replaces the node's settings, apart from those that connect it to the others."""
        controllers = ",".join(each.controller for each in self.nodes.values() if each.is_controller)
        voters = ",".join(f"{each.number}@{each.controller}" for each in self.voters())
        node.configure({
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            "controller.quorum.bootstrap.servers": controllers if self.dynamic else None,
            "controller.quorum.voters": None if self.dynamic else voters,
            **settings,
        })

    def format(self, *options: str) -> None:
        """The first `start` does this unless the test did."""
        self.cluster_id = random_id()
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: node.format(self.cluster_id, *options), self.nodes.values()))

    def start(self, numbers: Iterable[int] | None = None) -> None:
        """Starts these nodes, or all, and returns when they listen. Controllers start together, since they need a majority.

        A new broker listens before it has registered, so the first start of all nodes also waits until ours are unfenced."""
        is_first = self.cluster_id is None and numbers is None
        if self.cluster_id is None:
            self.format()
        nodes = [self.nodes[number] for number in (self.nodes if numbers is None else numbers)]
        for group in ([node for node in nodes if node.is_controller], [node for node in nodes if not node.is_controller]):
            for node in group:
                node.launch()
            for node in group:
                node.wait_listening()
        for node in self.brokers():
            if is_first and node.kind == "highwater" and node.process is not None:
                node.process.wait_for("Kafka Server started")

    def end(self, number: int, how: int = signal.SIGTERM) -> None:
        """Like Node.stop, but raises if a shutdown after SIGTERM fails."""
        node = self.nodes[number]
        process, status = node.process, node.stop(how)
        if process is not None and how == signal.SIGTERM and status not in (0, 128 + how):  # the JVM's status names the signal
            raise RuntimeError(f"node {number} ({node.kind}) ended with status {status}:\n{process.output[-3000:]}")

    def kill(self, number: int) -> None:
        self.nodes[number].kill()

    def close(self) -> None:
        for node in reversed(self.nodes.values()):
            node.kill()

    def __enter__(self) -> Self:
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def brokers(self) -> list[Node]:
        return [node for node in self.nodes.values() if node.is_broker]

    def voters(self) -> list[Node]:
        return [node for node in self.nodes.values() if node.is_controller and node.number not in self.guests]

    def running(self) -> list[Node]:
        return [node for node in self.nodes.values() if node.process is not None]

    def describe(self, through: Node | None = None) -> dict[str, str]:
        """The output of `kafka-metadata-quorum describe --status` through this node or any; empty while there is no leader."""
        for node in [through] if through is not None else self.running():
            where = ["--bootstrap-server", node.bootstrap] if node.is_broker else ["--bootstrap-controller", node.controller]
            done = subprocess.run([self.binary, "metadata-quorum", *where, "describe", "--status"], capture_output=True, text=True, timeout=PATIENCE)
            found = dict(re.findall(r"(?m)^(\w+):\s+(.*)$", done.stdout))
            if done.returncode == 0 and int(found.get("LeaderId", -1)) >= 0:
                return found
        return {}

    def leader(self) -> int:
        """The active controller, as soon as there is one that runs."""

        def look() -> Node | None:
            node = self.nodes.get(int(self.describe().get("LeaderId", -1)))
            return node if node is not None and node.process is not None else None

        return int(until(PATIENCE, "an active controller", look).number)

    def create_topic(self, topic: str, assignment: list[list[int]], settings: Mapping[str, str] | None = None) -> None:
        """Each partition with its brokers."""
        parts = b"".join(struct.pack(">ii", index, len(brokers)) + struct.pack(f">{len(brokers)}i", *brokers)
                         for index, brokers in enumerate(assignment))
        configs = struct.pack(">i", len(settings or {})) + b"".join(string(key) + string(value) for key, value in (settings or {}).items())
        body = struct.pack(">i", 1) + string(topic) + struct.pack(">ihi", -1, -1, len(assignment)) + parts + configs + struct.pack(">ib", 60_000, 0)

        def is_made() -> bool:
            with Connection(self.brokers()[0].port) as connection:
                answer = connection.call(19, 2, body)
            answer.take("ii"), answer.string()
            error = answer.take("h")
            if error not in (0, INVALID_REPLICA_ASSIGNMENT, NOT_CONTROLLER):
                raise RuntimeError(f"creating {topic} answered {error}")
            return error == 0

        # On a busy machine a broker misses heartbeats, and gets no replicas until it is heard again.
        # A controller whose disk was full may not be active yet.
        until(PATIENCE, f"a topic {topic} with replicas on {assignment}", is_made)


@dataclass
class Placement:
    """Of one partition; -1 is no leader."""

    leader: int
    replicas: list[int]
    in_sync: list[int]


def placement_of(cluster: Cluster, topic: str, not_through: int | None = None) -> Placement:
    """Partition 0, as a broker that runs and is not `not_through` sees it; nobody's before it has heard of the topic."""
    return next(iter(placements_of(cluster, topic, not_through)), Placement(-1, [], []))


def placements_of(cluster: Cluster, topic: str, not_through: int | None = None) -> list[Placement]:
    """The same of every partition; none before that broker has heard of the topic."""
    node = next(one for one in cluster.brokers() if one.process is not None and one.number != not_through)
    return placements_on(node, topic)


class Listening(Protocol):
    port: int


def placements_on(node: Listening, topic: str) -> list[Placement]:
    with Connection(node.port) as connection:
        answer = connection.call(3, 4, struct.pack(">i", 1) + string(topic) + b"\0")
    answer.take("i")
    for _ in range(answer.take("i")):
        answer.take("i"), answer.string(), answer.take("i"), answer.string()
    answer.string(), answer.take("ii")
    answer.take("h"), answer.string(), answer.take("b")
    placements = {}
    for _ in range(answer.take("i")):
        _, index, leader = answer.take("hii")
        lists = [[answer.take("i") for _ in range(answer.take("i"))] for _ in range(2)]
        placements[index] = Placement(leader, *lists)
    return [placements[index] for index in sorted(placements)]
