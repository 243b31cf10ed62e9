"""Services on a cluster that loses one of its brokers."""

import signal
import tempfile
import unittest

from tests.harness.clusters import Cluster
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until


class Failover(unittest.TestCase):
    def test_a_service_stays_ready_while_its_first_broker_hangs(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        cluster = self.enterContext(Cluster(folder, BINARY, None, {1: "highwater", 2: "highwater"}))
        first = cluster.nodes[1]
        platform = self.enterContext(Platform(BINARY, bootstrap=first.bootstrap))
        until(PATIENCE, "both brokers", lambda: cluster.nodes[2].bootstrap in platform.tool("broker-api-versions"))
        service = platform.start("rest")
        first.process.send(signal.SIGSTOP)
        self.assertEqual(service.get("/readyz").text, "ok\n")


if __name__ == "__main__":
    unittest.main()
