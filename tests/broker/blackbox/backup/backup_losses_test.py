"""`highwater backup` and `--verify` name the records that the node had lost before the backup."""

import os
import shutil
import unittest

from tests.broker.support.backup_load import create, fetch_when_ready
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.faults import damage
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, delete_records, produce_when_led

SMALL = {"internal.segment.bytes": "3000"}  # eleven records


class Losses(NodeTest):
    def setUp(self):
        super().setUp()
        self.backups = 0
        self.node = Node(self.folder, BINARY, {"highwater.cores": 1, "log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50})
        self.addCleanup(self.node.kill)
        self.node.format()
        self.node.start()
        with Connection(self.node.port) as client:
            for topic in ("orders", "trimmed", "deleted", "empty"):
                create(client, topic, 1, SMALL)
                fetch_when_ready(client, topic, 0)
                for number in range(0 if topic == "empty" else 40):
                    self.assertEqual(produce_when_led(client, topic, 0, [b"%0200d" % number])[0], 0)
            self.assertEqual(delete_records(client, "trimmed", 0, 25), (0, 25))
            self.assertEqual(client.delete_topic("deleted"), 0)
        until(PATIENCE, "the removal of segments", lambda: len(damage.segments(self.node, "trimmed-0")) == 2)
        self.assertEqual([done.returncode for done in self.back_up()], [0, 0])
        self.assertEqual(self.node.stop(), 0)

    def back_up(self):
        self.backups += 1
        target = os.path.join(self.folder, f"backup-{self.backups}")
        return run("backup", "-c", self.node.config, "--copy", target), run("backup", "--verify", target)

    def assert_named(self, done, status, text):
        self.refused(done, status, "1 partition(s) are incomplete", "orders-0")
        self.assertIn(f"orders-0: {text}", done.stdout)
        self.assertNotIn("Verified", done.stdout)

    def test_a_lost_folder_is_named_before_and_after_the_next_start(self):
        shutil.rmtree(f"{self.node.data}/orders-0")
        for done, status in zip(self.back_up(), (2, 1)):
            self.assert_named(done, status, "its directory is missing")
        self.node.start().wait_for("orders-0 is suspect")
        until(PATIENCE, "the marker", lambda: os.path.exists(f"{self.node.data}/orders-0/highwater-suspect"))
        for done, status in zip(self.back_up(), (2, 1)):
            self.assert_named(done, status, "its log is suspect")

    def test_verify_names_damaged_and_missing_records(self):
        first, second, _, last = damage.segments(self.node, "orders-0")
        for path, spoil, text in [(second, lambda: damage.flip([(second, 400, 0)]), "offsets 12 to 12 are damaged: wrong checksum at byte 270"),
                                  (last, lambda: damage.flip([(last, 400, 0)]), "offsets 34 to 34 are damaged"),
                                  (first, lambda: os.remove(first), "offsets 0 to 10 are missing"),
                                  (second, lambda: os.remove(second), "offsets 11 to 21 are missing"),
                                  (last, lambda: os.truncate(last, 300), "offsets 34 to 39 are missing")]:
            shutil.copy(path, f"{self.folder}/sound")
            spoil()
            taken, verified = self.back_up()
            self.assert_named(verified, 1, text)
            self.assertEqual(taken.returncode, 0 if path == second else 2)  # it reads no closed segment
            shutil.copy(f"{self.folder}/sound", path)
        self.assertEqual([done.returncode for done in self.back_up()], [0, 0])


if __name__ == "__main__":
    unittest.main(verbosity=2)
