"""What `make demo` shows, with fewer packages: it holds on any machine, and leaves nothing behind."""

import os
import subprocess
import sys
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY, ROOT
from tests.harness.waiting import PATIENCE


class Demo(NodeTest):
    def test_a_leader_dies_and_everything_is_there(self) -> None:
        command = [sys.executable, "-m", "demo.demo", "--binary", BINARY, "--packages", "2000", "--seconds", "4"]
        done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=5 * PATIENCE, env=os.environ | {"TMPDIR": self.folder})
        self.assertEqual((done.returncode, done.stderr), (0, ""), done.stdout)
        self.assertIn("kill -9 of node", done.stdout)
        self.assertIn("Nothing was lost", done.stdout)
        self.assertEqual(os.listdir(self.folder), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
