"""The command behind `make bench-table`, with the one section that needs no benchmark program. That section fails unless idle
logs close their files, and every partition has its records after a clean stop and after a kill."""

import os
import subprocess
import sys
import unittest

from tests.harness.paths import BINARY, DOCS, ROOT


class Table(unittest.TestCase):
    def test_a_smoke_run_prints_the_table_of_many_partitions(self):
        command = [sys.executable, "-m", "bench.broker.table", "--bin", os.path.dirname(BINARY), "--smoke", "--sections", "scale"]
        done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=600)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("### Many partitions", done.stdout)
        self.assertRegex(done.stdout, r"(?m)^\| all idle .* MiB, \d\d descriptors \|$")
        self.assertRegex(done.stdout, r"(?m)^\| highest resident memory \| \d+ MiB \|$")

    def test_the_published_run_is_complete(self):
        with open(DOCS / "performance.md", encoding="utf-8") as page:
            self.assertEqual([line for line in page if "FAILED" in line or "NOT RUN" in line], [])


if __name__ == "__main__":
    unittest.main()
