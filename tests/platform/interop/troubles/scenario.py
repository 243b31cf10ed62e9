"""Three nodes, twenty clients that move the Debian package index, and eight troubles. Each has a random culprit among them."""

import os
import random
import socket
import subprocess
import tempfile
import threading
import time
import zlib
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path

from tests.harness import corpus, downloads
from tests.harness.clusters import Cluster
from tests.harness.faults.faulty_disk import FaultyDisk
from tests.harness.faults.relay import Relay, hang_up
from tests.harness.node import BOTH
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.platform.interop.troubles.applications import HOT_KEY, Application, Reader, Writer

TROUBLES = ("flood", "producer per request", "invalid records", "slow disk", "slow follower", "open transaction", "leaving member", "hot partition")
GROUPS = {"packages": "search", "latest": "mirrors", "uploads": "audit"}  # by topic
PARTITIONS = 6
DELAY_MS = 600


class ReplicationLink(Relay):
    """In front of a broker's inter-broker listener. It delays the responses to the fetchers of one other broker."""

    slow_broker: int | None = None

    def serve(self, client: socket.socket) -> None:
        with client, suppress(OSError), socket.create_connection(("127.0.0.1", self.target_port)) as server:
            greeting = client.recv(200, socket.MSG_PEEK)
            threading.Thread(target=self.forward, args=(client, server, b""), daemon=True).start()
            self.forward(server, client, greeting)

    def forward(self, source: socket.socket, sink: socket.socket, greeting: bytes) -> None:
        with suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                if f"broker-{self.slow_broker}-fetcher".encode() in greeting:
                    time.sleep(DELAY_MS / 1000)
                sink.sendall(data)
        hang_up(sink)


class Scenario:
    """Everything runs until `stack` is closed."""

    def __init__(self, stack: ExitStack, binary: str, seed: int) -> None:
        self.random = random.Random(seed)
        self.folder = stack.enter_context(tempfile.TemporaryDirectory())
        self.names = [f"app-{number}" for number in self.random.sample(range(10, 100), 20)]
        self.start_cluster(stack, binary)
        self.start_clients(stack)

    def start_cluster(self, stack: ExitStack, binary: str) -> None:
        settings = {"default.replication.factor": 3, "min.insync.replicas": 2, "inter.broker.listener.name": "INTERNAL",
                    "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT"}
        self.cluster = stack.enter_context(closing(Cluster(self.folder, binary, None, dict.fromkeys((1, 2, 3), "highwater"), settings, roles=BOTH)))
        self.disk = FaultyDisk(self.folder)
        self.links = [stack.enter_context(closing(ReplicationLink(free_port(), 0))) for _ in self.cluster.nodes]
        for node, link in zip(self.cluster.brokers(), self.links):
            node.environment = self.disk.environment
            node.add_settings({"listeners": f"PLAINTEXT://{node.bootstrap},INTERNAL://127.0.0.1:{link.target_port},CONTROLLER://{node.controller}",
                               "advertised.listeners": f"PLAINTEXT://{node.bootstrap},INTERNAL://127.0.0.1:{link.port}"})
        self.cluster.start()
        self.servers = ",".join(node.bootstrap for node in self.cluster.brokers())
        for topic in GROUPS:
            self.cluster.create_topic(topic, [[(index + offset) % 3 + 1 for offset in range(3)] for index in range(PARTITIONS)])
        subprocess.run([binary, "configs", "--bootstrap-server", self.servers, "--alter", "--topic", "latest", "--add-config", "cleanup.policy=compact"],
                       check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE)

    def start_clients(self, stack: ExitStack) -> None:
        index = corpus.build(self.folder).path
        records = [record.split(corpus.FIELD_END) for record in Path(index).read_bytes().split(corpus.RECORD_END)[:-1]]
        names = iter(self.names)
        self.writers = [Writer(next(names), self.servers, topic, records, transactional=topic == "uploads")
                        for topic, count in (("packages", 4), ("latest", 4), ("uploads", 2)) for _ in range(count)]
        self.readers = [Reader(next(names), self.servers, topic, group) for topic, group in GROUPS.items() for _ in range(2)]
        self.applications: list[Application] = [*self.writers, *self.readers]
        for application in self.applications:
            application.start()
            stack.callback(application.join, PATIENCE)
        for application in self.applications:
            stack.callback(application.ending.set)
        command = ["node", str(Path(__file__).with_name("kafkajs.cjs")), self.servers, index, "packages", *names]
        stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, env=os.environ | {"NODE_PATH": f"{downloads.installed('kafkajs')}/node_modules"}))
        until(PATIENCE, "records at every consumer", lambda: all(reader.received for reader in self.readers))

    def slow_down_follower(self, broker: int | None) -> None:
        for link in self.links:
            link.slow_broker = broker

    def misbehaviour(self, trouble: str) -> tuple[Application, Callable[[], None]]:
        if trouble == "leaving member":
            reader = self.random.choice(self.readers)
            return reader, reader.read_and_restart
        topics = {"invalid records": ["latest"], "open transaction": ["uploads"]}.get(trouble, ["packages", "latest"])
        writer = self.random.choice([each for each in self.writers if each.topic in topics])
        return writer, {"flood": writer.flood, "producer per request": writer.write_with_new_producer, "invalid records": writer.write_some_without_key,
                        "open transaction": writer.write_without_commit, "hot partition": writer.write_one_key}[trouble]

    @contextmanager
    def planted(self, trouble: str) -> Iterator[list[str]]:
        """Yields the words that name the culprit."""
        node = self.random.choice(self.cluster.brokers())
        words = [f"broker {node.number}"]
        with ExitStack() as undo:
            if trouble == "slow disk":
                undo.callback(self.disk.heal)
                self.disk.slow(node.data, DELAY_MS)
            elif trouble == "slow follower":
                undo.callback(self.slow_down_follower, None)
                self.slow_down_follower(node.number)
            else:
                application, step = self.misbehaviour(trouble)
                undo.callback(setattr, application, "step", application.step)
                application.step = step
                words = [application.name]
                if trouble == "hot partition":  # librdkafka's default partitioner
                    words.append(f"{application.topic}-{zlib.crc32(HOT_KEY) % PARTITIONS}")
            yield words
