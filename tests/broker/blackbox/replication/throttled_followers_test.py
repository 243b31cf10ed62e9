"""A replication throttle does not delay the replicas that writes wait for."""

import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster
from tests.harness.leader_changes import create_led_by, in_sync, leader_on
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, produce_when_led

# The throttle stays exceeded for the whole test.
SETTINGS = {"replication.quota.window.size.seconds": 60, "min.insync.replicas": 2}


class ThrottledFollowers(NodeTest):
    def test_an_in_sync_follower_is_not_throttled_in_a_new_leader_epoch(self):
        with Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), SETTINGS) as cluster:
            create_led_by(cluster, "orders", 1)
            for entity, name, setting in (("--topic", "orders", "replicas=*"), ("--broker", "2", "rate=1"), ("--broker", "3", "rate=1")):
                done = run("configs", "--bootstrap-server", cluster.nodes[1].bootstrap, "--alter", entity, name,
                           "--add-config", f"follower.replication.throttled.{setting}")
                self.assertEqual(done.returncode, 0, done.stderr)
            with Connection(cluster.nodes[1].port) as client:
                for _ in range(5):
                    self.assertEqual(produce_when_led(client, "orders", 0, [bytes(10_000)])[0], 0)
            until(PATIENCE, "a full ISR", lambda: len(in_sync(cluster.nodes[1], "orders")) == 3)
            cluster.end(1)
            leader = until(PATIENCE, "a new leader", lambda: (found := leader_on(cluster.nodes[2], "orders")) > 1 and found)
            with Connection(cluster.nodes[leader].port) as client:
                self.assertEqual(produce_when_led(client, "orders", 0, [b"next"])[0], 0)


if __name__ == "__main__":
    unittest.main()
