"""A new node is started with the node.id of a running one, or of one that has just been killed."""

import glob
import re
import subprocess
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import Cluster, placement_of
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until


class DuplicateId(NodeTest):
    def start_cluster(self, settings=None):
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}, settings,
                                            roles={1: BOTH, 2: "broker"}, dynamic=True))
        cluster.create_topic("orders", [[2, 1]])
        return cluster

    def start_newcomer(self, cluster, number, roles):
        node = cluster.new_node(number, "highwater", roles, "newcomer")
        self.addCleanup(node.kill)
        cluster.configure(node, {})
        node.format(cluster.cluster_id)
        return node.launch()

    def fenced_brokers(self, cluster):
        files = ",".join(sorted(glob.glob(f"{cluster.nodes[1].metadata}/*.log")))
        dump = subprocess.run([BINARY, "dump-log", "--cluster-metadata-decoder", "--files", files], capture_output=True, text=True,
                              timeout=PATIENCE, check=True)
        return re.findall(r'"brokerId":(\d+),"brokerEpoch":\d+,"fenced":1', dump.stdout)

    def check_id_of_the_controller(self, roles):
        cluster = self.start_cluster()
        newcomer = self.start_newcomer(cluster, 1, roles)
        self.assertEqual(newcomer.wait(), 1, newcomer.output)
        self.assertIn(f"node.id 1 is in use by the active controller at {cluster.nodes[1].controller}", newcomer.output)
        # The controller fences a broker whose process has ended, so it has also seen the newcomer's connections close.
        cluster.kill(2)
        until(PATIENCE, "the new leader", lambda: placement_of(cluster, "orders").leader == 1)
        self.assertEqual(self.fenced_brokers(cluster), ["2"])
        self.assertIn("Fencing broker 2", cluster.nodes[1].process.output)

    def test_a_broker_with_the_id_of_the_active_controller_exits(self):
        self.check_id_of_the_controller("broker")

    def test_a_combined_node_with_the_id_of_the_active_controller_exits(self):
        self.check_id_of_the_controller(BOTH)

    def test_a_newcomer_does_not_hide_that_the_real_broker_has_died(self):
        # The session outlasts the test, so only closed connections can end it.
        cluster = self.start_cluster({"broker.session.timeout.ms": "3600000"})
        self.start_newcomer(cluster, 2, "broker").wait_for("Check that no other node has this node.id")
        self.assertEqual(self.fenced_brokers(cluster), [])
        cluster.kill(2)
        until(PATIENCE, "the new leader", lambda: placement_of(cluster, "orders", not_through=2).leader == 1)

    def test_status_does_not_advise_to_replace_a_voter_that_runs(self):
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), roles=BOTH, dynamic=True))
        standby = cluster.leader() % 3 + 1
        self.start_newcomer(cluster, standby, BOTH).wait_for("Check that no other node has this node.id")

        def status():
            command = [BINARY, "status", "--bootstrap-server", cluster.nodes[standby].bootstrap]
            output = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE).stdout
            return f"whose node.id is also used by another node: {standby}" in output and output

        self.assertNotIn("remove-controller", until(PATIENCE, "the note", status))

    def test_a_killed_broker_that_restarts_within_the_grace_period_is_registered(self):
        # Both outlast the test, so the new process connects before the former one is fenced.
        cluster = self.start_cluster({"broker.session.timeout.ms": "3600000", "highwater.lost.connection.grace.ms": "3600000"})
        cluster.kill(2)
        restarted = cluster.nodes[2].launch()
        until(PATIENCE, "the second start", lambda: restarted.output.count("Kafka Server started") == 2)


if __name__ == "__main__":
    unittest.main()
