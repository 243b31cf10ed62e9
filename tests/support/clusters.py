"""Clusters on one machine: a controller of its own and brokers, each node a server of either kind with a directory and
ports of its own."""

import os
import signal
import struct
import subprocess
import sys
from dataclasses import dataclass
from typing import Protocol

from kafka_wire import Connection, string
from servers import Apache, Process, Server, free_port
from waiting import PATIENCE, until

CONTROLLER = 100
INVALID_REPLICA_ASSIGNMENT = 39


class Node:
    """One node: its configuration stays, its process comes and goes."""

    def __init__(self, number: int, folder: str, settings: dict[str, str], port: int, command: list[str], format_command: list[str]) -> None:
        self.number, self.folder, self.port = number, folder, port
        self.data = os.path.join(folder, "data")
        self.config = os.path.join(folder, "server.properties")
        self.command, self.format_command = [*command, self.config], format_command
        self.process: Process | None = None
        os.makedirs(folder)
        with open(self.config, "w", encoding="utf-8") as file:
            file.writelines(f"{key}={value}\n" for key, value in {"node.id": str(number), "log.dirs": self.data, **settings}.items())

    def format(self, cluster_id: str) -> None:
        kind = "--standalone" if self.number == CONTROLLER else "--no-initial-controllers"
        subprocess.run([*self.format_command, "-t", cluster_id, "-c", self.config, kind], check=True, capture_output=True)

    def start(self) -> None:
        self.process = Server(self.command, self.port, os.path.join(self.folder, "log"), 2 * PATIENCE)

    def stop(self, number: int = signal.SIGTERM) -> None:
        """Ends the node in an orderly way, or as the signal does."""
        if self.process is not None:
            self.process.stop(number)
        self.process = None

    def kill(self) -> None:
        self.stop(signal.SIGKILL)

    @property
    def bootstrap(self) -> str:
        return f"127.0.0.1:{self.port}"


def commands_of(kind: str, binary: str, apache: Apache | None) -> tuple[list[str], list[str]]:
    """How a server of this kind is started and formatted: "highwater" or "apache"."""
    if kind == "highwater":
        return [os.path.abspath(binary), "server"], [os.path.abspath(binary), "format"]
    if apache is None:
        raise RuntimeError("Apache's jars are not there")
    small = [*apache.java[:1], "-Xmx400m", *(word for word in apache.java[1:] if not word.startswith("-Xmx"))]
    return [*small[:1], "-Dkafka.log.level=INFO", *small[1:], "kafka.Kafka"], [*small, "kafka.tools.StorageTool", "format"]


class Cluster:
    """`kinds` says of the controller and each broker whether it is "highwater" or "apache"."""

    def __init__(self, folder: str, binary: str, apache: Apache | None, kinds: dict[int, str], extra: dict[str, str] | None = None) -> None:
        self.binary, self.apache = os.path.abspath(binary), apache
        controller_port = free_port()
        self.nodes = {}
        for number, kind in {CONTROLLER: "highwater", **kinds}.items():
            is_controller = number == CONTROLLER
            port = controller_port if is_controller else free_port()
            settings = {
                "process.roles": "controller" if is_controller else "broker",
                "controller.quorum.bootstrap.servers": f"127.0.0.1:{controller_port}",
                "controller.listener.names": "CONTROLLER",
                "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
                "listeners": f"{'CONTROLLER' if is_controller else 'PLAINTEXT'}://127.0.0.1:{port}",
                **({} if is_controller else {"advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}"}),
                **(extra or {}),
            }
            self.nodes[number] = Node(number, os.path.join(folder, f"node-{number}"), settings, port, *self.commands(kind))

    def commands(self, kind: str) -> tuple[list[str], list[str]]:
        return commands_of(kind, self.binary, self.apache)

    def __enter__(self) -> "Cluster":
        cluster_id = subprocess.run([self.binary, "format", "--random-uuid"], check=True, capture_output=True, text=True).stdout.strip()
        try:
            for node in self.nodes.values():
                node.format(cluster_id)
            for node in self.nodes.values():
                node.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for node in reversed(self.nodes.values()):
            try:
                node.kill()
            except RuntimeError as problem:
                print(problem, file=sys.stderr)

    def brokers(self) -> list[Node]:
        return [node for number, node in self.nodes.items() if number != CONTROLLER]

    def create_topic(self, topic: str, assignment: list[list[int]]) -> None:
        """Each partition with its brokers."""
        parts = b"".join(struct.pack(">ii", index, len(brokers)) + struct.pack(f">{len(brokers)}i", *brokers)
                         for index, brokers in enumerate(assignment))
        body = struct.pack(">i", 1) + string(topic) + struct.pack(">ihi", -1, -1, len(assignment)) + parts + struct.pack(">iib", 0, 60_000, 0)

        def is_made() -> bool:
            with Connection(self.brokers()[0].port) as connection:
                answer = connection.call(19, 2, body)
            answer.take("ii"), answer.string()
            error = answer.take("h")
            if error not in (0, INVALID_REPLICA_ASSIGNMENT):
                raise RuntimeError(f"creating {topic} answered {error}")
            return error == 0

        # On a busy machine a broker misses heartbeats, and gets no replicas until it is heard again.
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
