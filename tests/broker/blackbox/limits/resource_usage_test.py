"""What a start, an idle node and a command cost. Times are CPU time (see cpu_time.py)."""

import resource
import time
import unittest
from pathlib import Path

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.cpu_time import WALL_CLOCK, cpu_seconds
from tests.harness.wire.kafka_wire import leader_of, produce_when_led

FIRST_RECORD_MS = 150
COMMAND_MS = 50
IDLE_RSS_MIB = 64
IDLE_CPU_PERCENT = 0.5
IDLE_WAKE_UPS = 60  # per second; heartbeats and the metadata log cause about 20
WINDOW_SECONDS = 2


def loop_wake_ups(pid):
    return int(Path(f"/proc/{pid}/status").read_text().split("\nvoluntary_ctxt_switches:")[1].split()[0])


def check_idle(test, pid, percent_max):
    """Returns the share of a core during one window. Cache misses dominate so small a share, so its limit needs a quiet machine."""
    before, wake_ups, begun = cpu_seconds(pid), loop_wake_ups(pid), time.monotonic()
    time.sleep(WINDOW_SECONDS)
    used, woken, seconds = cpu_seconds(pid) - before, loop_wake_ups(pid) - wake_ups, time.monotonic() - begun
    test.assertGreater(woken, 0, "the loop never sleeps")
    test.assertLess(woken / seconds, IDLE_WAKE_UPS)
    if WALL_CLOCK:
        test.assertLess(used / seconds * 100, percent_max)
    return used / seconds * 100


def children_seconds():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.monotonic() if WALL_CLOCK else usage.ru_utime + usage.ru_stime


def rss_mib(pid):
    with open(f"/proc/{pid}/status", encoding="utf-8") as file:
        line = next(line for line in file if line.startswith("VmRSS"))
    return int(line.split()[1]) / 1024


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
