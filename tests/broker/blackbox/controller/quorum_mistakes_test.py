"""Three nodes that are formatted wrongly say so, and the remedy works. Three whose addresses have changed find each other."""

import shutil
import unittest
from contextlib import closing

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster
from tests.harness.faults import damage
from tests.harness.monitoring import get
from tests.harness.node import BOTH, Node, random_id
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import record_batch


class QuorumMistakes(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), roles=BOTH, dynamic=True)))
        self.nodes = list(self.cluster.nodes.values())
        self.first, self.http = self.nodes[0], free_port()
        self.servers = ",".join(node.bootstrap for node in self.nodes)
        self.first.add_settings({"highwater.http.listeners": f"http://127.0.0.1:{self.http}"})

    def format_all(self, option: str) -> None:
        for node in self.nodes:
            node.format_options = [option]
        self.cluster.format()

    def format_again(self, node: Node, option: str) -> None:
        node.stop()
        shutil.rmtree(node.data)
        node.format_options = [option]
        node.format(self.cluster.cluster_id)

    def wait_for_log(self, node: Node, words: str) -> None:
        assert node.process is not None
        node.process.wait_for(words)

    def grow_until_healthy(self) -> None:
        until(PATIENCE, "three brokers", lambda: run("status", "-b", self.first.bootstrap).stdout.count(" up ") == 3)
        done = run("grow", "-b", self.first.bootstrap, "--execute")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        until(PATIENCE, "a healthy cluster", lambda: run("status", "-b", self.servers).returncode == 0)
        self.assertEqual(get(self.http, "/readyz"), (200, "ok\n"))

    def test_nodes_that_are_all_formatted_as_standalone_report_the_split(self) -> None:
        self.format_all("--standalone")
        self.cluster.start()
        # Another epoch than the others'.
        self.cluster.end(3)
        self.cluster.start([3])
        for node in self.nodes:
            others = ", ".join(other.controller for other in self.nodes if other is not node)
            self.wait_for_log(node, f"The cluster is split: this node leads a quorum, and the controllers at {others} are")
        done = run("status", "-b", self.first.bootstrap)
        self.assertEqual(done.returncode, 3, done.stdout)
        self.assertRegex(done.stdout, f"critical +Nodes in another quorum .*{self.nodes[1].controller}")
        self.assertIn(f"the broker at {self.nodes[2].bootstrap}", run("status", "-b", self.servers).stdout)
        self.assertRegex(get(self.http, "/readyz")[1], "^ok. The cluster is split")
        for node in self.nodes[1:]:
            self.format_again(node, "--no-initial-controllers")
        self.cluster.start([2, 3])
        self.grow_until_healthy()

    def test_a_listed_controller_with_another_cluster_id_is_reported(self) -> None:
        self.format_all("--standalone")
        second = self.nodes[1]
        shutil.rmtree(second.data)
        other_id = second.format(random_id())
        self.cluster.start([1, 2])
        self.wait_for_log(self.first, f"The controllers at {second.controller} have another cluster id")
        done = run("status", "-b", self.servers)
        self.assertEqual(done.returncode, 2, done.stdout)
        self.assertIn(f"another cluster: {second.bootstrap} (cluster {other_id})", done.stdout)
        for node in self.nodes[1:]:
            self.format_again(node, "--no-initial-controllers")
        self.cluster.start([2, 3])
        self.grow_until_healthy()

    def test_nodes_that_know_no_voter_say_so(self) -> None:
        self.format_all("--no-initial-controllers")
        self.first.launch().wait_for(f"knows no voter yet, and waits for the controllers at {self.nodes[1].controller}")
        for node in self.nodes[1:]:
            node.launch()
        for node in self.nodes:
            self.wait_for_log(node, "No quorum can form: this node knows no voter")
        status, reason = get(self.http, "/readyz")
        self.assertEqual(status, 503)
        self.assertRegex(reason, "^the node is starting. No quorum can form.*--standalone")
        self.refused(run("status", "-b", self.servers), 1, "only once a controller is active; its log and /readyz")
        self.format_again(self.first, "--standalone")
        self.first.start()
        self.grow_until_healthy()

    def test_voters_find_each_other_after_all_addresses_have_changed(self) -> None:
        self.cluster.start()
        self.cluster.create_topic("orders", [[1, 2, 3]])
        damage.write(self.cluster, "orders", 0, [record_batch([b"before"])])
        self.cluster.close()
        former = self.first.settings
        # Node 2 gets the former address of node 3, which must not be taken for that voter.
        for node, port in zip(self.nodes, (free_port(), self.nodes[2].controller_port, free_port()), strict=True):
            node.port, node.controller_port = free_port(), port
        for node in self.nodes:
            self.cluster.configure(node, {})
        self.first.configure(former)
        self.first.launch().wait_for("If their addresses have changed, put the new ones into controller.quorum.bootstrap.servers")
        self.assertIn("No controller can be elected without 2 of the 3 voters", get(self.http, "/readyz")[1])
        self.first.stop()
        self.cluster.configure(self.first, {})
        self.cluster.start([1, 2])
        self.cluster.start([3])
        until(PATIENCE, "the new addresses in the metadata log",
              lambda: all(node.controller in self.cluster.describe().get("CurrentVoters", "") for node in self.nodes))
        self.assertEqual(run("consume", "orders", "-b", self.first.bootstrap, "-e").stdout, "before\n")
        self.cluster.kill(self.cluster.leader())
        self.cluster.leader()


if __name__ == "__main__":
    unittest.main()
