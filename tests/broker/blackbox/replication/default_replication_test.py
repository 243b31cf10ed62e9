"""Three nodes whose files set no replication factor keep an acknowledged record when a disk is lost."""

import contextlib
import re
import unittest
from pathlib import Path

from tests.fixtures.record import queries
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster, placement_of
from tests.harness.faults import damage
from tests.harness.node import BOTH, Node
from tests.harness.paths import BINARY
from tests.harness.releases import unpack
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.config_requests import BROKER, TOPIC, describe
from tests.harness.wire.kafka_wire import Connection, fetch_when_led, produce_when_led

NODES = dict.fromkeys((1, 2, 3), "highwater")


class DefaultReplication(NodeTest):
    def create(self, node, topic):
        done = run("topic", "create", topic, "-b", node.bootstrap)
        self.assertEqual(done.returncode, 0, done.stderr)

    def setting(self, node, kind, name, key):
        with Connection(node.port) as client:
            return describe(client, [(kind, name, [key])])[0][4][key]["value"]

    def check_replicated(self, cluster, topic):
        self.assertEqual(sorted(until(PATIENCE, topic, lambda: placement_of(cluster, topic).replicas)), [1, 2, 3])
        self.assertEqual(self.setting(cluster.running()[0], TOPIC, topic, "min.insync.replicas"), "2")

    def test_topics_get_three_replicas_before_the_last_node_starts_and_while_one_is_down(self):
        cluster = self.enterContext(contextlib.closing(Cluster(self.folder, BINARY, None, NODES, {"highwater.cores": 1}, roles=BOTH, dynamic=True)))
        cluster.start([1, 2])
        for node in cluster.running():
            node.process.wait_for("Kafka Server started")
        self.create(cluster.nodes[1], "early")
        self.check_replicated(cluster, "early")
        cluster.start([3])
        damage.wait_in_sync(cluster, "early")
        self.assertEqual(self.setting(cluster.nodes[1], BROKER, "1", "default.replication.factor"), "3")

        self.create(cluster.nodes[1], "orders")
        leader = damage.wait_in_sync(cluster, "orders")[0].leader
        with Connection(cluster.nodes[leader].port) as client:
            produce_when_led(client, "orders", 0, [b"acknowledged"])
        cluster.kill(leader)
        until(PATIENCE, "another leader", lambda: placement_of(cluster, "orders").leader not in (-1, leader))
        with Connection(cluster.nodes[placement_of(cluster, "orders").leader].port) as client:
            until(PATIENCE, "the record", lambda: b"acknowledged" in fetch_when_led(client, "orders", 0, 0)[2])
            until(PATIENCE, "the automatic creation", lambda: client.metadata(["automatic"])[1]["automatic"][0] == 0)
        self.check_replicated(cluster, "automatic")

    def test_a_factor_in_the_files_of_the_brokers_reaches_a_separate_controller(self):
        cluster = self.enterContext(contextlib.closing(Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}, {"highwater.cores": 1})))
        for node in cluster.brokers():
            node.add_settings({"default.replication.factor": 1})
        cluster.start()
        self.create(cluster.nodes[1], "single")
        self.assertEqual(len(until(PATIENCE, "the topic", lambda: placement_of(cluster, "single").replicas)), 1)

    def test_the_marks_of_release_2_0_0_give_three_replicas_and_the_stated_minimum(self):
        unpack("2.0.0", "kept_settings", self.folder)
        first = Node(self.folder, BINARY, queries.BROKER)
        self.addCleanup(first.kill)
        first.start().wait_for("Kafka Server started")
        cluster_id = re.search(r"cluster\.id=(.*)", Path(first.data, "meta.properties").read_text())[1]
        for number in 2, 3:
            node = Node(f"{self.folder}/{number}", BINARY, queries.BROKER | {"controller.quorum.bootstrap.servers": first.controller},
                        number=number, roles="broker", in_cluster=True)
            self.addCleanup(node.kill)
            node.format_options = []
            node.format(cluster_id)
            node.start().wait_for("Kafka Server started")
        self.create(node, "orders")
        with Connection(node.port) as client:
            until(PATIENCE, "the topic", lambda: client.metadata(["orders"], create=False)[1]["orders"][0] == 0)
        shown = until(PATIENCE, "its description", lambda: re.search(r"ReplicationFactor: (\d)", run("topics", "--describe", "--topic", "orders",
                                                                                                    "--bootstrap-server", node.bootstrap).stdout))
        self.assertEqual(shown[1], "3")
        self.assertEqual(self.setting(node, TOPIC, "orders", "min.insync.replicas"), "1")


if __name__ == "__main__":
    unittest.main()
