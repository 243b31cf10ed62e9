"""The command behind `make bench-table`, with the one section that needs no benchmark program. That section fails unless idle
logs close their files, and every partition has its records after a clean stop and after a kill."""

import argparse
import os
import re
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

from bench.broker.chart import draw
from bench.broker.loads.backlogs import survivors
from bench.broker.loads.catalog import LOADS
from bench.broker.table_run import Run, System
from bench.broker.windows import cell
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
        self.assertRegex(done.stdout, r"(?m)^\| highest resident memory, MiB \| [\d.]+†? \|$")

    def test_the_published_run_is_complete(self):
        with open(DOCS / "performance.md", encoding="utf-8") as page:
            self.assertEqual([line for line in page if "FAILED" in line or "NOT RUN" in line], [])

    def test_the_page_has_each_published_load_with_a_figure_for_each_system(self):
        lines = (DOCS / "performance.md").read_text(encoding="utf-8").splitlines()
        for load in (load for loads in LOADS.values() for load in loads if load.table):
            [line] = [line for line in lines if line.startswith(f"| `{load.name}`")]
            self.assertRegex(line, r"(\| [\d,.]+( \(.*\))?†? ){%d}\|$" % (2 if load.table == "Reads" else 4))


def window(value, **changes):
    return {"value": value, "seconds": 2, "steal": 0, "jit": 0, "others": 0} | changes


class Cells(unittest.TestCase):
    def test_a_cell_has_the_median_and_the_range_of_three_undisturbed_runs(self):
        self.assertEqual(cell([window(100), window(110), window(96), window(10, steal=0.03)], "value"), "100 (96–110)")

    def test_with_fewer_undisturbed_runs_a_cell_has_all_and_a_mark(self):
        for changes in ({"steal": 0.03}, {"jit": 0.04}, {"others": 0.06}):
            self.assertEqual(cell([window(100), window(110), window(30, **changes)], "value"), "100 (30–110)†")


class Repetition(unittest.TestCase):
    def order(self, steal_of_b, repeat_seconds=100):
        """Of the runs of an undisturbed system `a`, and of `b`."""
        run = Run(argparse.Namespace(bin="", broker_bin="", earlier="", jars="", smoke=False, rounds=3, variant_rounds=None, seconds=None, loads=[], results=""), "")
        run.repeat_seconds, steal, names = repeat_seconds, iter(steal_of_b), []

        def measure(system):
            names.append(system.name)
            return window(1, steal=next(steal) if system.name == "b" else 0)

        run.repeat([System("a", "A"), System("b", "B")], ["load"], measure)
        return "".join(names)

    def test_systems_alternate_until_three_runs_of_each_count(self):
        self.assertEqual(self.order([0, 0, 0]), "abbaab")
        self.assertEqual(self.order([1, 0, 1, 0, 0]), "abbaabbb")

    def test_repetition_ends_when_three_are_out_of_reach_or_its_time_is_over(self):
        self.assertEqual(self.order([1] * 6), "abbaabb")
        self.assertEqual(self.order([1, 1, 1, 0, 0, 0], repeat_seconds=3), "abbaabbb")


class Chart(unittest.TestCase):
    def test_it_compares_equal_guarantees_and_claims_no_lead_within_the_spread(self):
        rates = {"apache": [90, 100, 125], "page-cache": [120, 130, 140], "flushing": [9, 10, 11], "highwater": [35, 40, 45]}
        texts = [one.text for one in ElementTree.fromstring("".join(draw({"heading": {"a < b": rates}}))).iterfind(".//{*}text")]
        self.assertIn("a < b", texts)
        self.assertEqual([text for text in texts if re.fullmatch(r"tie|[\d.]+×", text)], ["tie", "4.0×"])


class Loads(unittest.TestCase):
    def test_compaction_must_leave_the_latest_record_of_each_key_and_the_active_segment(self):
        latest = {number if number % 4 == 0 else number % 12: number for number in range(83)}
        self.assertEqual([number for part in survivors(100, 12, 83) for number in part], [*sorted(latest.values()), *range(83, 100)])


if __name__ == "__main__":
    unittest.main()
