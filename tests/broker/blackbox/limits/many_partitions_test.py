"""A thousand partitions are nothing special: they come, a stop closes them, a start brings them back."""

import os
import resource
import select
import struct
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.config_requests import SET, TOPIC, incremental_alter
from tests.harness.wire.kafka_wire import fetch_when_led, produce_when_led, record_batch, string

PARTITIONS = 1000


def write_to_all(client, partitions):
    """The distinct pairs of error and offset."""
    batch = record_batch([b"written"])
    parts = b"".join(struct.pack(">ii", index, len(batch)) + batch for index in range(partitions))
    answer = client.call(0, 3, struct.pack(">hhii", -1, -1, 60_000, 1) + string("many") + struct.pack(">i", partitions) + parts)
    answer.take("i"), answer.string()
    return {answer.take("ihqq")[1:3] for _ in range(answer.take("i"))}


def are_all_open(client):
    """Asks for the earliest offsets. The latest, which `status` asks for, are known without opening a cleanly closed log."""
    parts = b"".join(struct.pack(">iq", index, -2) for index in range(PARTITIONS))
    answer = client.call(2, 1, struct.pack(">ii", -1, 1) + string("many") + struct.pack(">i", PARTITIONS) + parts)
    answer.take("i"), answer.string()
    return {answer.take("ihqq")[1] for _ in range(answer.take("i"))} == {0}


class ManyPartitions(NodeTest):
    def wait_led(self, node):
        with node.connect() as client:
            until(PATIENCE, "the last partition being led", lambda: client.fetch("many", PARTITIONS - 1, 0, 0)[0] == 0)

    def stop(self, node):
        self.assertEqual(node.stop(), 0, node.output)
        self.assertNotIn(" ERROR ", node.output)

    def test_a_thousand_partitions_stop_and_start(self):
        node = self.dev()
        with node.connect() as client:
            self.assertEqual(client.create_topic("many", PARTITIONS), 0)
        self.wait_led(node)
        self.stop(node)
        # What Apache Kafka looks for, and nothing that only a written log has.
        for index in (0, PARTITIONS - 1):
            self.assertEqual(sorted(os.listdir(os.path.join(self.data, f"many-{index}"))),
                             ["00000000000000000000.index", "00000000000000000000.log", "00000000000000000000.timeindex",
                              "leader-epoch-checkpoint", "partition.metadata"])
        node = self.dev()
        self.wait_led(node)
        with node.connect() as client:
            self.assertEqual(produce_when_led(client, "many", 7, [b"written"]), (0, 0))
        self.stop(node)
        self.assertIn("00000000000000000001.snapshot", os.listdir(os.path.join(self.data, "many-7")))
        node = self.dev()
        with node.connect() as client:
            error, watermark, batches = fetch_when_led(client, "many", 7, 0)
            self.assertEqual((error, watermark), (0, 1))
            self.assertIn(b"written", batches)
        self.stop(node)

    def test_more_partitions_than_descriptors_are_created_written_and_opened(self):
        limited = ("prlimit", "--nofile=256")
        for offset in (0, 1):
            node = self.dev(before=limited)
            with node.connect() as client:
                if offset == 0:
                    self.assertEqual(client.create_topic("many", PARTITIONS), 0)
                until(PATIENCE, "all partitions being led", lambda node=node: run("status", "-b", node.bootstrap).returncode == 0)
                until(PATIENCE, "all logs being open", lambda client=client: are_all_open(client))
                self.assertEqual(write_to_all(client, PARTITIONS), {(0, offset)})
            self.stop(node)

    def test_leaked_connections_leave_descriptors_for_idle_logs(self):
        config = self.config(highwater_cores="2")
        self.format(config)
        node = self.begin("server", config, before=("prlimit", "--nofile=400")).wait_ready()
        client = self.enterContext(node.connect())
        self.assertEqual(client.create_topic("many", 200), 0)
        until(PATIENCE, "all partitions being led", lambda: run("status", "-b", node.bootstrap).returncode == 0)
        until(PATIENCE, "closed log files", lambda: len(os.listdir(f"/proc/{node.process.pid}/fd")) < 60)
        warning = "New connections wait"
        for _ in range(400 - 64 - 1):
            leaked = self.enterContext(node.connect())
            leaked.send(18, 0, b"")
            until(PATIENCE, "a response", lambda leaked=leaked: select.select([leaked.socket], [], [], 0.05)[0] or warning in node.output)
            if warning in node.output:
                break
        self.assertEqual(write_to_all(client, 200), {(0, 0)})
        self.assertEqual(client.create_topic("new", 1), 0)
        self.assertEqual(produce_when_led(client, "new", 0, [b"written"]), (0, 0))
        self.assertRegex(node.output, f"{warning}.*ulimit")
        self.stop(node)

    def test_a_write_waits_for_a_descriptor(self):
        node = self.dev()
        client, batch = self.enterContext(node.connect()), record_batch([b"written"])
        self.assertEqual(client.create_topic("rolled", 1), 0)
        self.assertEqual(incremental_alter(client, [(TOPIC, "rolled", [("internal.segment.bytes", SET, "100")])])[0][2], 0)
        until(PATIENCE, "a segment for each write",
              lambda: client.produce_batch("rolled", 0, batch)[0] == 0 and any(name.endswith(".snapshot") for name in os.listdir(f"{self.data}/rolled-0")))
        limits = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        client.socket.sendall(client.produce_frame("rolled", 0, batch))
        self.assertEqual(select.select([client.socket], [], [], 0.5)[0], [])
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, limits)
        self.assertEqual(client.produced()[0], 0)
        self.assertEqual(node.stop(), 0, node.output)


if __name__ == "__main__":
    unittest.main(verbosity=2)
