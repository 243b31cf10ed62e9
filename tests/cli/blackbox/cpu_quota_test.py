"""`status` and `top` name a node whose cgroup reports that a CPU quota throttles it, and do not blame its disk."""

import json
import time
import unittest
from pathlib import Path

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.faults.faulty_disk import FaultyDisk
from tests.harness.faults.memory_limit import in_throttled_cgroup
from tests.harness.faults.power_cut import is_available
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import produce_when_led


class CpuQuotaTest(NodeTest):
    @unittest.skipUnless(is_available(), "needs root and loop devices")
    def test_throttled_time_is_not_disk_time(self) -> None:
        cgroups, disk = Path(self.folder, "cgroups"), FaultyDisk(self.folder)
        node = Node(self.folder, BINARY, {"highwater.cores": 1})
        self.addCleanup(node.kill)
        node.format()
        node.command, node.environment = [*in_throttled_cgroup(cgroups, 0), *node.command], disk.environment
        client = self.enterContext(node.start().connect())
        self.assertEqual(client.create_topic("t", 1), 0)
        disk.slow(node.data, 550)  # as a sync appears to a throttled process

        def findings() -> set[str]:
            status = json.loads(run("status", "-b", node.bootstrap, "-o", "json").stdout)
            top = json.loads(run("top", "-b", node.bootstrap, "--json").stdout)
            found = {one["code"] for one in status["problems"] + status["advice"]} | {one["kind"] for one in top["findings"]}
            return found & {"slow_disks", "slow disk", "cpu_throttled", "cpu limit"}

        def after_a_write() -> set[str]:
            produce_when_led(client, "t", 0, [b"v"])
            return findings()

        until(PATIENCE, "a slow disk", lambda: after_a_write() == {"slow_disks", "slow disk"})
        began = time.monotonic()

        def while_throttled() -> set[str]:
            in_throttled_cgroup(cgroups, int((time.monotonic() - began) * 10))
            return after_a_write()

        until(PATIENCE, "the quota alone", lambda: while_throttled() == {"cpu_throttled", "cpu limit"})


if __name__ == "__main__":
    unittest.main()
