"""A record that the settings have admitted reaches every replica, whatever its size."""

import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import Cluster
from tests.harness.faults import damage
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, record_batch

MIB = 1 << 20


class LargeRecords(NodeTest):
    def test_a_record_above_128_mib_is_copied_after_the_limits_are_lowered(self):
        raised = {"message.max.bytes": 300 * MIB, "socket.request.max.bytes": 400 * MIB}
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}, {"highwater.cores": 1, **raised}))
        cluster.create_topic("large", [[1, 2]])
        damage.wait_in_sync(cluster, "large")
        leader, follower = cluster.nodes[1], cluster.nodes[2]
        follower.stop()
        batch = record_batch([bytes(130 * MIB)])
        with Connection(leader.port) as producer:
            until(PATIENCE, "the leader", lambda: producer.produce_batch("large", 0, record_batch([b"v"]))[0] == 0)
            self.assertEqual(producer.produce_batch("large", 0, batch)[0], 0)
        follower.add_settings({"message.max.bytes": MIB, "socket.request.max.bytes": MIB, "log.segment.bytes": MIB})
        follower.start()
        damage.wait_in_sync(cluster, "large")
        self.assertEqual(damage.log_bytes(follower, "large-0"), damage.log_bytes(leader, "large-0"))


if __name__ == "__main__":
    unittest.main()
