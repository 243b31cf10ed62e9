"""A broker whose controller is another process: what clients ask of the controller is forwarded."""

import unittest
from contextlib import closing

from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import CONTROLLER, Cluster, placements_of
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

    def test_an_automatic_topic_takes_the_defaults_that_its_broker_sets(self) -> None:
        with closing(Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"})) as cluster:
            cluster.nodes[CONTROLLER].add_settings({"num.partitions": 3})
            cluster.nodes[1].add_settings({"num.partitions": 5, "default.replication.factor": 2})
            cluster.nodes[2].add_settings({"default.replication.factor": 2})
            cluster.start()
            for broker, partitions in ((1, 5), (2, 3)):
                topic = f"through-{broker}"
                with Connection(cluster.nodes[broker].port) as client:
                    leader_of(client, topic)
                placements = placements_of(cluster, topic, not_through=3 - broker)
                self.assertEqual([len(each.replicas) for each in placements], [2] * partitions)


if __name__ == "__main__":
    unittest.main()
