"""Runs topic_log_api.cc against a node."""

import os
import subprocess
import unittest

from tests.harness.paths import BINARY, built_program
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE


class TopicLog(unittest.TestCase):
    def test_the_api(self):
        with Platform(BINARY) as platform:
            done = subprocess.run([built_program("topic_log_api")], capture_output=True, text=True,
                                  timeout=3 * PATIENCE, env=os.environ | {"BOOTSTRAP_SERVERS": platform.bootstrap})
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
