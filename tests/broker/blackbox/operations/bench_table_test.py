"""The command behind `make bench-table`, with the one section that needs no benchmark program. That section fails unless idle
logs close their files, and every partition has its records after a clean stop and after a kill."""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

from bench.broker.latency_plot import draw, read_rounds
from bench.broker.loads.backlogs import survivors
from bench.broker.loads.section import table
from bench.broker.table_run import APACHE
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


class Loads(unittest.TestCase):
    def test_a_table_has_the_median_of_all_runs_and_counts_those_with_a_busy_compiler(self):
        found = {"Highwater": [{"per_s": 300}], APACHE.title: [{"per_s": 90, "jit": 0.2}, {"per_s": 100, "jit": 0.1}, {"per_s": 130}]}
        self.assertEqual(list(table(["per_s"], found))[2:], [f"| {APACHE.title} | 100±30 | 3, JIT in 2 (up to 20%) |", "| Highwater / Apache | 3.00 |  |"])

    def test_compaction_must_leave_the_latest_record_of_each_key_and_the_active_segment(self):
        latest = {number if number % 4 == 0 else number % 12: number for number in range(83)}
        self.assertEqual([number for part in survivors(100, 12, 83) for number in part], [*sorted(latest.values()), *range(83, 100)])

    def test_the_plot_has_every_round_of_the_last_program_on_a_logarithmic_scale(self):
        with tempfile.NamedTemporaryFile("w") as results:
            for series, worst in (("old", [7, 7, 7]), ("new", [1, 10, 100]), ("new", [5, 0, 5])):
                run = {"load": "light", "client": "java", "system": "A & B", "series": series, "planned_seconds": 3, "worst_ms": worst}
                print(json.dumps(["name", run]), file=results, flush=True)
            picture = ElementTree.fromstring("".join(draw({"light": read_rounds(results.name, "light", None)})))
        first, second = ([int(point.split(",")[1]) for point in line.get("points").split()] for line in picture.iterfind(".//{*}polyline"))
        self.assertGreater(first[0], first[1])
        self.assertEqual(first[0] - first[1], first[1] - first[2])
        self.assertEqual(len(second), 2)


if __name__ == "__main__":
    unittest.main()
