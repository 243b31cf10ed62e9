"""A short run of the seeded crowd of `make memory-limit`: three nodes under an enforced limit keep serving every kind of client."""

import resource
import signal
import tempfile
import unittest

from tests.broker.hosts.memory_limit.options import Options
from tests.broker.hosts.memory_limit.seeded import Plan, seeded_crowd
from tests.harness.faults.memory_limit import can_enforce_limit

CLIENTS = {"ordinary producers": 4, "transactional producers": 2, "ordinary consumers": 4, "new producers": 200, "slow producers": 10,
           "stalled producers": 2, "lagging consumers": 40, "slow consumers": 10, "stalled consumers": 100}
PLAN = Plan(limit_mib=256, nodes=3, cores=1, has_io_uring=False, tls_share=0.3, live_partitions=6, backlog_partitions=48, backlog_mib=100,
            backlog_batch_bytes=500_000, clients=CLIENTS, restarts=((1, signal.SIGTERM),))


class Crowd(unittest.TestCase):
    @unittest.skipUnless(can_enforce_limit(), "cannot create a cgroup with a memory limit")
    def test_no_node_is_killed_or_deposed_and_ordinary_clients_go_on(self):
        descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="highwater-crowd-"))
        print(seeded_crowd(Options(folder), PLAN, seed=1))


if __name__ == "__main__":
    unittest.main()
