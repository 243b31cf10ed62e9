"""docs/guide/tour.md runs as written."""

import collections
import json
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from tests.harness.cases.page_runner import PageTest, commands_of
from tests.harness.paths import DOCS
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until
from tests.platform.support.duckdb_folder import duckdb_folder


class Tour(PageTest):
    def test_the_tour_runs_on_the_package_index(self):
        duckdb = duckdb_folder()
        script = f"PATH=$PATH:{duckdb}\n{commands_of('guide/tour.md')}" if duckdb else commands_of("guide/tour.md", without="Archive the topic as Parquet")
        if not subprocess.getoutput("apt-cache dumpavail | head -1"):  # container images often have no index
            print("NOT RUN: the whole package index, which this machine lacks; the installed packages replace it")
            script = script.replace("apt-cache dumpavail", "cat /var/lib/dpkg/status")
        if not shutil.which("psql"):
            print("NOT RUN: the step with psql, which is not installed")
            script = re.sub(r"(?m)^psql .*", "", script)
        self.data = str(Path(self.folder, "highwater-data"))
        output = self.run_with_services(script)
        packages = len(Path(self.folder, "read.jsonl").read_text().splitlines())
        self.assertGreater(packages, 100)
        self.assertIn(f'"stored":{packages},"schema_id":1', output)

        posted = Path(self.folder, "packages.jsonl").read_text().splitlines()
        expected = collections.Counter(json.loads(line)["section"] for line in posted) + collections.Counter(food=1)
        self.assertRegex(output, rf"libs\W+{expected['libs']}\b")
        until(PATIENCE, "every section's count", lambda: self.written_counts() == expected)
        if shutil.which("psql"):
            until(PATIENCE, "the panel's points", lambda: sum(self.values_of_the_panel()) == len(posted) + 1)
        self.assertEqual(self.rows_of_the_last_step(), [{"columns": ["food", "food", count]} for count in (1, 2)])
        with self.subTest("the archive"):
            if not duckdb:
                self.skipTest("DuckDB is not installed and could not be downloaded")
            self.check_largest_sections(output, posted)

    def check_largest_sections(self, output, posted):
        sizes = collections.defaultdict(list)
        for package in map(json.loads, posted):
            sizes[package["section"]].append(package["installed_kib"])
        rows = sorted(((section, len(kib), sum(kib) // 1024) for section, kib in sizes.items()), key=lambda row: (-row[2], row[0]))
        self.assertEqual(re.findall(r"(?m)^│ (\S+) +│ +(\d+) │ +(\d+) │$", output), [tuple(map(str, row)) for row in rows[:5]])

    def values_of_the_panel(self):
        """With the macros as Grafana expands them, at the address of its data source."""
        (query,) = re.findall(r"(?m)^SELECT \$__.*", (DOCS / "guide/tour.md").read_text(encoding="utf-8"))
        query = re.sub(r"\$__timeGroupAlias\((\w+), '5m'\)", r'floor(extract(epoch from \1)/300)*300 AS "time"', query)
        query = re.sub(r"\$__timeFilter\((\w+)\)", r"\1 BETWEEN '2020-01-01T00:00:00.5Z' AND '2200-01-01T00:00:00Z'", query)
        (address,) = re.findall(r"url: (.*)", Path(self.folder, "highwater-datasource.yaml").read_text(encoding="utf-8"))
        lines = subprocess.check_output(["psql", "-XAt", f"postgresql://grafana@{address}/highwater", "-c", query], text=True).splitlines()
        return [int(line.split("|")[1]) for line in lines]

    def rows_of_the_last_step(self):
        """It reads the table from the beginning. A second package is newer than all other changes, so its row ends the result."""
        (query,) = re.findall(r"`(SELECT .* EMIT CHANGES);`", (DOCS / "guide/tour.md").read_text(encoding="utf-8"))
        with Http(self.urls[8088]).open("POST", "/query", {"ksql": f"{query} LIMIT 2;"}) as response:
            package = {"name": "rice", "version": "1", "section": "food", "installed_kib": 1}
            self.assertEqual(Http(self.urls[8082]).post("/events/packages?key_field=name", package).status, 200)
            return [item["row"] for item in json.load(response) if "row" in item]

    def written_counts(self):
        lines = Path(f"{self.data}-services/connect/sections.jsonl").read_text().split("\n")[:-1]
        return {row["NAME"]: row["TOTAL"] for row in map(json.loads, lines)}


if __name__ == "__main__":
    unittest.main()
