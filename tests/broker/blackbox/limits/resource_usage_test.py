"""What a start, an idle node and a command cost. Times are CPU time (see cpu_time.py)."""

import resource
import time
import unittest

from tests.broker.support.resource_usage import check_idle, rss_mib
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.cpu_time import WALL_CLOCK, cpu_seconds
from tests.harness.wire.kafka_wire import leader_of, produce_when_led

FIRST_RECORD_MS = 150
COMMAND_MS = 50
IDLE_RSS_MIB = 64
IDLE_CPU_PERCENT = 0.5


def children_seconds():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.monotonic() if WALL_CLOCK else usage.ru_utime + usage.ru_stime


class ResourceUsage(NodeTest):
    def test_exec_to_the_first_acknowledged_record(self):
        config = self.config()
        self.format(config)
        node = self.server(config)
        with node.connect() as client:
            leader_of(client, "new")
            self.assertEqual(produce_when_led(client, "new", 0, [b"first"])[0], 0)
        taken = 1000 * (time.monotonic() - node.begun if WALL_CLOCK else cpu_seconds(node.process.pid))
        print(f"\nexec to first acknowledged record of a new topic: {taken:.0f} ms")
        self.assertLess(taken, FIRST_RECORD_MS)

    def test_an_idle_node_costs_next_to_nothing(self):
        node = self.dev()
        with node.connect() as client:
            client.metadata([])  # the start is complete
        pid = node.process.pid
        percent = check_idle(self, pid, IDLE_CPU_PERCENT)
        print(f"\nidle: {rss_mib(pid):.1f} MiB resident, {percent:.2f} % of a core")
        self.assertLess(rss_mib(pid), IDLE_RSS_MIB)

    def test_a_command_without_a_node_is_instant(self):
        begun = children_seconds()
        done = run("format", "--random-uuid")
        taken = 1000 * (children_seconds() - begun)
        print(f"\nhighwater format --random-uuid: {taken:.0f} ms")
        self.assertRegex(done.stdout, r"^[\w-]{22}\n$")
        self.assertLess(taken, COMMAND_MS)


if __name__ == "__main__":
    unittest.main(verbosity=2)
