"""The table of `make coverage`."""

import unittest
from pathlib import Path

from build_support.testing.coverage import counts_by_file, summary


def file(name, lines, run, branches, taken):
    return {"filename": name, "summary": {"lines": {"count": lines, "covered": run}, "branches": {"count": branches, "covered": taken}}}


class Summary(unittest.TestCase):
    def test_files_add_up_by_component_and_the_least_run_come_first(self):
        export = {"data": [{"files": [file("/t/src/sql/a.cc", 100, 90, 10, 5), file("/t/src/sql/b.cc", 300, 110, 30, 25),
                                      file("/t/src/rest/c.h", 100, 100, 0, 0), file("/t/other/d.cc", 999, 0, 9, 0)]}]}
        rows = [" ".join(row.split()) for row in summary(counts_by_file(export, Path("/t/src"))).splitlines()]
        self.assertEqual(rows[1:4], ["rest 100 100.0 % 0 -", "sql 400 50.0 % 40 75.0 %", "all 500 60.0 % 40 75.0 %"])
        self.assertEqual(rows[6:], ["190 of 300 sql/b.cc", "10 of 100 sql/a.cc"])


if __name__ == "__main__":
    unittest.main()
