"""/readyz/in-sync, for which rolling restarts wait."""

import unittest

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run
from tests.harness.monitoring import MonitoredCluster, get, wait_ready
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until

PROBE = "/readyz/in-sync"


class InSyncProbeTest(DocTest):
    def alter(self, cluster, *options):
        done = run("configs", "--bootstrap-server", cluster.nodes[1].bootstrap, "--alter", *options)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_broker_that_serves_clients_is_in_sync_only_when_it_has_caught_up(self):
        with MonitoredCluster(self.folder, BINARY) as cluster:
            cluster.create_orders()
            self.assertEqual([get(port, PROBE) for port in cluster.http.values()], [(200, "ok\n")] * 3)
            self.alter(cluster, "--broker-defaults", "--add-config", "follower.replication.throttled.rate=1")
            self.alter(cluster, "--topic", "orders", "--add-config", "follower.replication.throttled.replicas=*")
            cluster.end(3)
            self.shell(f"for i in 1 2 3; do seq -f %01000g 4000 | {BINARY} produce orders -b {cluster.nodes[1].bootstrap}; done")
            cluster.start([3])
            port = cluster.http[3]
            wait_ready(port)
            status, text = get(port, PROBE)
            self.assertEqual((status, text[:-2]), (503, "replicas that are not in sync: "))
            self.assertEqual(get(cluster.http[1], PROBE)[0], 200)
            self.alter(cluster, "--topic", "orders", "--delete-config", "follower.replication.throttled.replicas")
            until(PATIENCE, "replicas in sync", lambda: get(port, PROBE)[0] == 200)

            # Without a controller, the broker's view of the ISRs may be out of date.
            cluster.kill(1)
            cluster.kill(2)
            until(PATIENCE, "the loss of the quorum", lambda: get(port, PROBE) == (503, "there is no active controller\n"))


if __name__ == "__main__":
    unittest.main()
