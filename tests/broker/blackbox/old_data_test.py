"""What earlier versions stored opens whole. tests/fixtures/data_format_1 was written by commit 6f77ab7 (docs/formats): a topic
with a hundred records in each codec, from an idempotent producer, and a clean stop."""

import os
import shutil
import subprocess
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import FIXTURES
from tests.harness.waiting import PATIENCE

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
STORED = sorted(f"{codec} {number:03}" for codec in CODECS for number in range(1, 101))


class OldData(NodeTest):
    def stored(self) -> list[str]:
        node = self.server(self.config(log_retention_ms="-1"))
        done = subprocess.run(["kcat", "-C", "-b", f"127.0.0.1:{node.port}", "-t", "codecs", "-o", "beginning", "-e", "-q"],
                              capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, 0, done.stderr + node.output)
        self.assertNotIn("WARN", node.output)
        node.stop()
        return sorted(done.stdout.splitlines())

    def test_format_1_opens_after_a_clean_stop(self) -> None:
        shutil.copytree(os.path.join(FIXTURES, "data_format_1"), self.data)
        self.assertEqual(self.stored(), STORED)
        self.assertEqual(self.stored(), STORED)

    def test_format_1_opens_after_a_crash(self) -> None:
        shutil.copytree(os.path.join(FIXTURES, "data_format_1"), self.data)
        os.remove(os.path.join(self.data, ".kafka_cleanshutdown"))
        self.assertEqual(self.stored(), STORED)


if __name__ == "__main__":
    unittest.main(verbosity=2)
