"""`format --standalone` on a new disk, while the other controllers of that cluster run."""

import shutil
import unittest
from contextlib import closing

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster, placements_on
from tests.harness.node import BOTH, random_id
from tests.harness.paths import BINARY
from tests.harness.servers import wait_for_port
from tests.harness.waiting import PATIENCE, until


class StandaloneFormat(NodeTest):
    def cluster(self, guests=()):
        kinds = dict.fromkeys((1, 2, 3), "highwater")
        return self.enterContext(closing(Cluster(self.folder, BINARY, None, kinds, roles=BOTH, dynamic=True, guests=guests)))

    def format_new_disk(self, node, cluster_id):
        node.kill()
        shutil.rmtree(node.data)
        return run("format", "-t", cluster_id, "-c", node.config, "--standalone", "--ignore-formatted")

    def test_the_node_joins_the_running_cluster(self):
        cluster = self.cluster()
        cluster.start()
        first = cluster.nodes[1]
        cluster.create_topic("orders", [[2, 3]])
        first.kill()
        cluster.leader()
        self.assertIn("belongs to another cluster", self.format_new_disk(first, random_id()).stderr)
        self.assertIn("joins it without a vote", self.format_new_disk(first, cluster.cluster_id).stderr)
        first.start().wait_ready()
        self.assertEqual(placements_on(first, "orders")[0].replicas, [2, 3])

        cluster.close()
        second = cluster.nodes[2]
        wait_for_port(second.controller_port, second.launch().process, PATIENCE)
        # Without a majority it applies no metadata, but it may still name its last leader.
        self.assertRegex(self.format_new_disk(first, cluster.cluster_id).stderr, "must not create it again|joins it without a vote")

    def test_the_only_voter_may_start_last_but_does_not_create_its_cluster_twice(self):
        cluster = self.cluster(guests=(2, 3))
        cluster.format()
        first, second = cluster.nodes[1], cluster.nodes[2]
        wait_for_port(second.controller_port, second.launch().process, PATIENCE)
        done = self.format_new_disk(first, cluster.cluster_id)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        first.start()
        cluster.create_topic("orders", [[1, 2]])
        second.wait_listening()
        until(PATIENCE, "the topic on node 2", lambda: placements_on(second, "orders"))
        self.refused(self.format_new_disk(first, cluster.cluster_id), 1, second.controller, "must not create it again")


if __name__ == "__main__":
    unittest.main()
