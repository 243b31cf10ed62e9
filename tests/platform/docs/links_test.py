"""Every link of the documentation leads to a file and a heading, in the source tree and as installed."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.harness.paths import ROOT
from tests.platform.support.links import anchors_of, dead_links, manual


class Links(unittest.TestCase):
    maxDiff = None

    def test_in_the_source_tree(self):
        patterns = ("*.md", "docs/**/*.md", "src/**/README.md", "sim/README.md", "tests/README.md")
        self.assertEqual(dead_links([page for pattern in patterns for page in ROOT.glob(pattern)]), [])

    def test_the_architecture_links_to_the_readme_of_every_component(self) -> None:
        architecture = (ROOT / "ARCHITECTURE.md").read_text(encoding="utf-8")
        components = [path.parent.name for path in ROOT.glob("src/*/CMakeLists.txt")]
        self.assertEqual([name for name in components if f"](src/{name}/README.md)" not in architecture], [])

    def test_pages_that_messages_comments_alerts_and_sample_files_name(self):
        found = subprocess.run(["grep", "-rIoP", "--exclude=*.md", "--exclude=manual.py", r"[\w/-]+\.md\b(#[\w-]+)?",
                                "src", "include", "console/src", "packaging"], cwd=ROOT, capture_output=True, text=True, check=True)
        with tempfile.TemporaryDirectory() as installed:
            manual.copy_manual(Path(installed), is_archive=False)
            dead = []
            for line in found.stdout.splitlines():
                path, mark, anchor = line.partition(":")[2].partition("#")
                if not path.islower():  # a README, or a page of another project
                    continue
                target = ROOT / path if path.startswith("docs/") else Path(installed, path)
                if not target.exists() or (anchor and mark + anchor not in anchors_of(target)):
                    dead.append(line)
        self.assertEqual(dead, [])

    def test_in_the_package_and_the_archive(self):
        for is_archive in (False, True):
            with tempfile.TemporaryDirectory() as folder:
                manual.copy_manual(Path(folder), is_archive)
                pages = list(Path(folder).rglob("*.md"))
                self.assertEqual(len(pages), len(list(ROOT.glob("docs/**/*.md"))) + len(manual.TOP_PAGES))
                self.assertLessEqual({"README.md", "CHANGELOG.md", "SECURITY.md"}, {page.name for page in Path(folder).iterdir()})
                self.assertEqual(dead_links(pages), [])


if __name__ == "__main__":
    unittest.main()
