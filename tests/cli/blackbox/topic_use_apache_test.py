"""`topic delete --if-unused` where neither the brokers nor Connect report what uses a topic, as with Apache Kafka."""

import contextlib
import json
import queue
import socket
import struct
import unittest
from typing import Any

from tests.cli.support.tools import ToolTest
from tests.harness.connect.connector_mocks import Mock, Request
from tests.harness.faults.relay import Relay, hang_up
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.wire import group_client, idle_members
from tests.harness.wire.kafka_wire import Connection, uvarint

LIST_GROUPS_V5 = struct.pack(">hh", 16, 5)
INCLUDE_TOPICS = uvarint(18529) + b"\1\1"  # the tag, its size and `true`

CONNECTORS = {
    "archive": ("sink", {"topics": "sunk, sunk-too", "errors.deadletterqueue.topic.name": "rejected"}, []),
    "search": ("sink", {"topics.regex": "logs\\..*"}, []),
    "shop": ("source", {"topic.prefix": "shop.", "schema.history.internal.kafka.topic": "history", "signal.kafka.topic": "signals"}, ["routed"]),
}


class WithoutGroupTopics(Relay):
    """Removes Highwater's own field from ListGroups, which Apache's brokers ignore."""

    changed = 0

    def write(self, chunks: queue.Queue[tuple[float, bytes]], sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            if sink.getpeername()[1] != self.target_port:
                return super().write(chunks, sink)
            pending = b""
            while data := chunks.get()[1]:
                pending += data
                while len(pending) >= (end := 4 + int.from_bytes(pending[:4])):
                    frame, pending = pending[4:end], pending[end:]
                    if frame.startswith(LIST_GROUPS_V5) and frame.endswith(INCLUDE_TOPICS):
                        frame = frame[:-1] + b"\0"
                        self.changed += 1
                    sink.sendall(len(frame).to_bytes(4) + frame)
        return hang_up(sink)


class TopicUseOnApache(ToolTest):
    def setUp(self) -> None:
        super().setUp()
        self.node = Node(self.folder, BINARY)
        self.relay = WithoutGroupTopics(self.node.port, 0)
        self.addCleanup(self.relay.close)
        self.port = self.relay.port
        self.node.configure(idle_members.SETTINGS | {"advertised.listeners": f"PLAINTEXT://127.0.0.1:{self.port}"})
        self.cluster_id = self.node.format()
        self.addCleanup(self.node.kill)
        self.node.start()
        self.tracks_topics = True

    def create(self, *topics: str) -> None:
        with Connection(self.node.port) as connection:
            for topic in topics:
                self.assertEqual(connection.create_topic(topic, 1), 0)

    def uses(self, topic: str, *words: str) -> list[str]:
        use = json.loads(self.tool("topic", "describe", topic, "-o", "json", *words).stdout)["use"]
        return [f"{one['name']} {one['role']}" for one in use["uses"]] or [use["verdict"]]

    def test_every_kind_of_group_keeps_its_topics(self) -> None:
        self.create("committed", "assigned", "shared", "counted", "free")
        speaker = group_client.Speaker(self.node.port)
        self.addCleanup(speaker.close)
        group_client.commit(speaker, "nightly", {"committed": {0: 0}})
        member = group_client.ClassicMember(self.node.port, "new", "client", ["assigned"])
        self.addCleanup(member.speaker.close)
        group_client.gather([member], [{"assigned": [0]}])
        idle_members.ShareMember(speaker, "queue", "worker", "shared")
        idle_members.StreamsMember(speaker, "count", "thread", "counted").leave()

        expected = {"committed": ["nightly reads"], "assigned": ["new reads"], "shared": ["queue reads"], "counted": ["count reads"],
                    "count-counts-changelog": ["count needs"], "count-words-repartition": ["count needs"], "free": ["unused"]}
        self.assertEqual({topic: self.uses(topic) for topic in expected}, expected)
        self.assertGreaterEqual(self.relay.changed, len(expected))
        self.tool("topic", "delete", "committed", "--if-unused", status=1)
        self.tool("topic", "delete", "free", "--if-unused")

    def worker(self, request: Request) -> tuple[int, Any]:
        running = {"connector": {"state": "RUNNING", "worker_id": "worker:8083"}, "tasks": []}
        routes = {"/": {"version": "4.3.0", "commit": "0123abcd", "kafka_cluster_id": self.cluster_id}, "/connectors": list(CONNECTORS),
                  "/connectors?expand=status": {name: {"status": running} for name in CONNECTORS},
                  "/connectors?expand=info": {name: {"info": {"type": kind, "config": config}} for name, (kind, config, _) in CONNECTORS.items()}}
        for name, (_, _, tracked) in CONNECTORS.items():
            if request.path == f"/connectors/{name}/topics":
                return (200, {name: {"topics": tracked}}) if self.tracks_topics else (403, {"message": "Topic tracking is disabled."})
        return (200, routes[request.target]) if request.target in routes else (404, {"message": "HTTP 404 Not Found"})

    def test_connectors_keep_their_configured_and_tracked_topics(self) -> None:
        expected = {"sunk-too": ["archive reads"], "rejected": ["archive writes"], "logs.web": ["search reads"], "shop.orders": ["shop writes"],
                    "history": ["shop needs"], "signals": ["shop reads"], "routed": ["shop writes"], "old.logs.web": ["unused"],
                    **{f"pipes-{word}": ["Apache's Connect needs"] for word in ("config", "offsets", "status")}}
        self.create(*expected)
        with Mock(self.worker, []) as worker:
            connect = ("--connect", worker.url)
            self.assertEqual({topic: self.uses(topic, *connect) for topic in expected}, expected)
            worker.faults.append(("/shop/topics", (500, {"message": "Request timed out"})))
            self.assertEqual(self.uses("routed", *connect), ["unknown"])
            self.tracks_topics = False
            self.tool("topic", "delete", "routed", "--if-unused", *connect, status=1)
            self.tracks_topics = True
            self.tool("topic", "delete", "old.logs.web", "--if-unused", *connect)


if __name__ == "__main__":
    unittest.main()
