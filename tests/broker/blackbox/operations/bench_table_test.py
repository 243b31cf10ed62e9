"""The command behind `make bench-table`, with the one section that needs no benchmark program. That section fails unless idle
logs close their files, and every partition has its records after a clean stop and after a kill."""

import os
import subprocess
import sys
import tempfile
import unittest

from bench.broker.windows import cell, fixed_rate_cell
from tests.harness.paths import BINARY, DOCS, ROOT


class Table(unittest.TestCase):
    def test_a_smoke_run_prints_the_table_of_many_partitions(self):
        command = [sys.executable, "-m", "bench.broker.table", "--bin", os.path.dirname(BINARY), "--smoke", "--sections", "scale"]
        with tempfile.NamedTemporaryFile() as results:
            done, resumed = (subprocess.run([*command, "--results", results.name], cwd=ROOT, capture_output=True, text=True, timeout=600) for _ in range(2))
            self.assertEqual(len(results.readlines()), 1, "the second run has measured again")
        self.assertEqual(resumed.stdout, done.stdout)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("### Many partitions", done.stdout)
        self.assertRegex(done.stdout, r"(?m)^\| all idle .* MiB, \d\d descriptors \|$")
        self.assertRegex(done.stdout, r"(?m)^\| highest resident memory \| \d+ MiB \|$")

    def test_the_published_run_is_complete(self):
        with open(DOCS / "performance.md", encoding="utf-8") as page:
            self.assertEqual([line for line in page if "FAILED" in line or "NOT RUN" in line], [])


def window(value, **changes):
    return {"value": value, "steal": 0, "jit": 0, "others": 0, "busy": 0.5} | changes


class Cells(unittest.TestCase):
    def test_a_cell_has_the_median_and_the_largest_deviation_of_the_undisturbed_runs(self):
        self.assertEqual(cell([window(100), window(110), window(96), window(10, steal=0.03)], "value"), "100±10")

    def test_a_cell_without_an_undisturbed_run_names_the_cause(self):
        for cause, changes in (("steal", {"steal": 0.03}), ("JIT", {"jit": 0.04}), ("other processes", {"others": 0.06})):
            self.assertEqual(cell([window(5, **changes)], "value"), f"5.0 ({cause})")

    def test_an_overloaded_system_has_no_latency(self):
        for changes in ({"busy": 0.71}, {"late_seconds": 1}):
            self.assertEqual(fixed_rate_cell([window(641, **changes), window(641, **changes), window(5)], "value"), "overloaded")

    def test_a_single_overloaded_run_still_shows_in_the_spread(self):
        self.assertEqual(fixed_rate_cell([window(30), window(30), window(130, busy=0.9)], "value"), "30±100")


if __name__ == "__main__":
    unittest.main()
