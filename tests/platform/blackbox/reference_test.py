"""The pages of docs/reference say what the programs say."""

import subprocess
import sys
import unittest
from pathlib import Path

from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY, DOCS, ROOT


class Reference(NodeTest):
    maxDiff = None

    def test_no_page_is_outdated(self):
        subprocess.run([sys.executable, "-B", "-m", "build_support.reference.generate", BINARY, self.folder], cwd=ROOT, check=True)
        fresh, stored = ({page.name: page.read_text(encoding="utf-8").splitlines() for page in folder.iterdir() if page.name != "README.md"}
                         for folder in (Path(self.folder), DOCS / "reference"))
        self.assertEqual(sorted(stored), sorted(fresh))
        for name, lines in fresh.items():
            with self.subTest(name):
                self.assertEqual(stored[name], lines, "run `make reference`")


if __name__ == "__main__":
    unittest.main()
