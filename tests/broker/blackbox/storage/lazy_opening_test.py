"""A broker with so many logs that it opens them lazily after a clean stop."""

import json
import os
import re
import shutil
import signal
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.faults.damage import content
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.wide_topics import end_offsets

PARTITIONS = 2200
NOT_LEADER, STORAGE_ERROR = 6, 56
SEGMENT = "00000000000000000000.log"


class LazyOpening(NodeTest):
    def start(self):
        node = self.server(self.properties)
        self.client = node.connect()
        self.addCleanup(self.client.__exit__)
        return node

    def wait_until_checked(self, node, count):
        until(PATIENCE, "the background", lambda: sum(map(int, re.findall(r"Checked (\d+) cleanly closed logs", node.output))) == count)

    def problems(self, node):
        status = json.loads(run("status", "-b", node.bootstrap, "-o", "json").stdout)
        return {problem["code"] for problem in status["problems"]} - {"disks_almost_full"}

    def test_logs_serve_at_their_first_use_and_damage_is_found_before(self):
        self.properties = self.config()
        self.format(self.properties)
        node = self.start()
        self.assertEqual(self.client.create_topic("t", PARTITIONS), 0)
        until(PATIENCE, "the logs", lambda: end_offsets(self.client, "t", PARTITIONS))
        written = [0, 1, 2, 3, PARTITIONS - 1]
        for index in written:
            self.assertEqual(self.client.produce("t", index, [b"old" * (30_000 if index == 1 else 1)]), (0, 0))
        self.assertEqual(node.stop(signal.SIGTERM), 0)
        older = shutil.copytree(os.path.join(self.data, "t-0"), os.path.join(self.folder, "older"))

        node = self.start()
        ends = until(PATIENCE, "the ends", lambda: end_offsets(self.client, "t", PARTITIONS))
        self.assertEqual(ends, [int(index in written) for index in range(PARTITIONS)])
        for index in (PARTITIONS - 1, 0):
            self.assertEqual(self.client.produce("t", index, [b"new"]), (0, 1))
        self.wait_until_checked(node, PARTITIONS)
        self.assertEqual(self.problems(node), set())
        self.assertNotIn("rebuilding", node.output)  # no index or epochs anew
        untouched = os.path.join(self.data, "t-1")
        files = {entry.name: entry.inode() for entry in os.scandir(untouched)}
        self.assertEqual(node.stop(signal.SIGTERM), 0)
        self.assertEqual({entry.name: entry.inode() for entry in os.scandir(untouched)}, files)

        shutil.rmtree(os.path.join(self.data, "t-0"))
        shutil.copytree(older, os.path.join(self.data, "t-0"))
        shutil.rmtree(untouched)
        path = os.path.join(self.data, "t-2", SEGMENT)
        junk = b"\x7f" * len(content(path))
        with open(path, "wb") as file:
            file.write(junk)
        node = self.start()
        self.assertIn(self.client.produce("t", 2, [b"refused"])[0], (STORAGE_ERROR, NOT_LEADER))
        self.wait_until_checked(node, PARTITIONS - 2)
        before_serving = node.output.partition("cleanly closed logs")[0]
        for index in (0, 1):
            self.assertIn(f"t-{index} is suspect", before_serving)
        self.assertIn("t-2 is suspect", node.output)
        self.assertEqual(content(path), junk)
        self.assertEqual(self.client.produce("t", 3, [b"new"]), (0, 1))
        self.assertEqual(self.problems(node), {"offline_partitions"})


if __name__ == "__main__":
    unittest.main()
