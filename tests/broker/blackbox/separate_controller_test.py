"""A broker whose controller is another process: what clients ask of the controller is forwarded."""

import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import Cluster
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import UNKNOWN_TOPIC, Connection, leader_of


class SeparateController(NodeTest):
    def test_old_requests_keep_what_newer_versions_lack(self) -> None:
        with Cluster(self.folder, BINARY, None, {1: "highwater"}) as cluster, Connection(cluster.nodes[1].port) as client:
            self.assertEqual(client.create_topic("short", 1), 0)
            leader_of(client, "short")
            # From version 6 on DeleteTopics names topics in another field.
            self.assertEqual(client.delete_topic("short"), 0)
            until(PATIENCE, "the topic going", lambda: client.metadata(["short"], create=False)[1]["short"][0] == UNKNOWN_TOPIC)


if __name__ == "__main__":
    unittest.main()
