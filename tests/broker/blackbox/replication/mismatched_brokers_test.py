"""Brokers that do not fit into a cluster, and questions that no follower of it would ask: a clear refusal or patience with one
line in the log, and nothing overwritten on either side."""

import os
import re
import unittest

from tests.harness.cases.node_case import STARTED, NodeTest, run  # isort: skip  (it knows where the others are)
from tests.harness.faults.damage import copy_running
from tests.harness.servers import free_port
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import fetch_when_led, leader_of, produce_when_led

FETCH = 1
NO_ERROR, OFFSET_OUT_OF_RANGE, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH = 0, 1, 74, 75
CONTROLLER = 100


class MismatchedBrokers(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        # Brokers are told its port before it runs, and its log names it.
        self.at = f"127.0.0.1:{free_port()}"
        config = self.member(CONTROLLER, self.at, process_roles="controller", listeners=f"CONTROLLER://{self.at}")
        self.cluster = self.format(config)
        self.controller = self.begin("server", config)
        self.controller.port_of("CONTROLLER")

    def member(self, node: int, controllers: str, name: str = "", **changes: str | None) -> str:
        """The configuration of a broker, in a directory of its own."""
        name = name or f"node-{node}"
        values: dict[str, str | None] = {"process_roles": "broker", "node_id": str(node), "listeners": "PLAINTEXT://127.0.0.1:0", "advertised_listeners": None,
                  "controller_quorum_bootstrap_servers": controllers, "log_dirs": os.path.join(self.folder, name)}
        return self.config(f"{name}.properties", **(values | changes))

    def broker(self, node: int, name: str = "", cluster: str = "", **changes: str | None) -> str:
        """A formatted one that did not start yet."""
        config = self.member(node, self.at, name, **changes)
        done = run("format", "-t", cluster or self.cluster, "-c", config, "--no-initial-controllers")
        self.assertEqual(done.returncode, 0, done.stderr)
        return config

    def files_of(self, name: str) -> dict[str, bytes]:
        """Of a broker, but for who uses the directory, and the copy of the controller's log."""
        self.data = os.path.join(self.folder, name)
        return {path: data for path, data in self.tree().items() if path != ".lock" and not path.startswith("__cluster_metadata-0")}

    def test_a_broker_of_another_cluster_is_refused(self) -> None:
        other = run("format", "--random-uuid").stdout.strip()
        config = self.broker(1, cluster=other)
        before = self.files_of("node-1")
        self.refused(run("server", config), 1, self.at, "belongs to another cluster", other, "controller.quorum.bootstrap.servers")
        self.assertEqual(self.files_of("node-1"), before)

    def test_a_returning_broker_refuses_connections_while_its_former_session_lasts(self) -> None:
        """A client that was accepted would wait for its timeout before it asks another broker."""
        for node in (1, 2):
            self.server(self.broker(node))
        port = free_port()
        successor = self.begin("server", self.broker(1, "successor", listeners=f"PLAINTEXT://127.0.0.1:{port}"))
        successor.wait_for("DUPLICATE_BROKER_REGISTRATION")
        self.assertRaises(ConnectionRefusedError, Speaker, port)

    def test_a_node_id_in_use_is_refused_and_its_owner_serves_on(self) -> None:
        owner = self.server(self.broker(1))
        with owner.connect() as client:
            leader_of(client, "kept")
            self.assertEqual(produce_when_led(client, "kept", 0, [b"one"]), (0, 0))
        config = self.broker(1, "twin", initial_broker_registration_timeout_ms="5000")
        before = self.files_of("twin")
        self.refused(run("server", config), 1, "broker 1", "DUPLICATE_BROKER_REGISTRATION")
        self.assertEqual(self.files_of("twin"), before)
        with owner.connect() as client:
            self.assertEqual(produce_when_led(client, "kept", 0, [b"two"]), (0, 1))
        self.assertEqual(owner.stop(), 0, owner.output)

    def test_a_copied_directory_of_another_broker_is_refused(self) -> None:
        owner = self.server(self.broker(1))
        copy_running(os.path.join(self.folder, "node-1"), os.path.join(self.folder, "node-2"))
        config = self.member(2, self.at, initial_broker_registration_timeout_ms="5000")
        self.refused(run("server", config), 1, "meta.properties", "node id 2")
        path = os.path.join(self.folder, "node-2", "meta.properties")
        with open(path, encoding="utf-8") as file:
            text = file.read()
        with open(path, "w", encoding="utf-8") as file:
            file.write(text.replace("node.id=1", "node.id=2"))
        before = self.files_of("node-2")
        self.refused(run("server", config), 1, "broker 2")
        self.assertEqual(self.files_of("node-2"), before)
        self.assertEqual(owner.stop(), 0, owner.output)

    def test_a_controller_that_cannot_be_reached_is_waited_for_with_one_line(self) -> None:
        config = self.broker(1)
        self.assertEqual(self.controller.stop(), 0, self.controller.output)
        broker = self.begin("server", config)
        broker.wait_for("No controller can be reached")
        self.begin("server", os.path.join(self.folder, f"node-{CONTROLLER}.properties"))
        broker.wait_for(STARTED)
        self.assertEqual(len(re.findall("No controller can be reached", broker.output)), 1, broker.output)
        self.assertEqual(broker.stop(), 0, broker.output)

    def test_a_broker_without_a_controller_gives_up_after_the_registration_timeout(self) -> None:
        config = self.broker(1, initial_broker_registration_timeout_ms="500")
        self.controller.kill()
        self.refused(run("server", config), 1, "broker 1", self.at, "initial.broker.registration.timeout.ms")

    def test_a_controller_that_is_not_where_it_says_is_named_once(self) -> None:
        config = self.member(CONTROLLER, self.at, "lost", process_roles="controller", listeners="CONTROLLER://127.0.0.1:0")
        self.cluster = self.format(config)
        self.at = f"127.0.0.1:{self.begin('server', config).port_of('CONTROLLER')}"
        broker = self.begin("server", self.broker(1))
        broker.wait_for("cannot be reached at 127.0.0.1:0, its advertised address")
        self.assertEqual(broker.stop(), 0, broker.output)
        self.assertEqual([broker.output.count(words) for words in ("cannot be reached", "The active controller is node")], [1, 1])

    def test_a_broker_that_waits_for_its_controller_can_be_stopped(self) -> None:
        config = self.broker(1)
        self.controller.kill()
        broker = self.begin("server", config)
        broker.wait_for("No controller can be reached")
        self.assertEqual(broker.stop(), 0, broker.output)

    def test_followers_that_ask_for_what_is_not_there_are_refused_and_count_for_nothing(self) -> None:
        owner = self.server(self.broker(1))
        with owner.connect() as client:
            leader_of(client, "kept")
            self.assertEqual(produce_when_led(client, "kept", 0, [b"one", b"two"]), (0, 0))

            speaker = Speaker(owner.port)
            self.addCleanup(speaker.close)

            def ask(replica: int, offset: int, epoch: int) -> int:
                wanted = {"Partition": 0, "FetchOffset": offset, "CurrentLeaderEpoch": epoch, "PartitionMaxBytes": 1 << 20}
                answer = speaker.call(FETCH, 11, {"ReplicaId": replica, "MaxWaitMs": 0, "MinBytes": 0, "MaxBytes": 1 << 20, "SessionEpoch": -1,
                                                  "Topics": [{"Topic": "kept", "Partitions": [wanted]}]})
                return int(answer["Responses"][0]["Partitions"][0]["ErrorCode"])

            self.assertEqual(ask(-1, 2, 0), NO_ERROR)
            self.assertEqual(ask(-1, 3, 0), OFFSET_OUT_OF_RANGE)
            self.assertEqual(ask(-1, 2, 7), UNKNOWN_LEADER_EPOCH)
            self.assertEqual(ask(2, 2, 0), UNKNOWN_LEADER_EPOCH)
            self.assertEqual(fetch_when_led(client, "kept", 0, 0)[:2], (0, 2))
            self.assertEqual(produce_when_led(client, "kept", 0, [b"three"]), (0, 2))


if __name__ == "__main__":
    unittest.main(verbosity=2)
