"""Every link of the documentation leads to a file and a heading, in the source tree and as installed."""

import os
import re
import tempfile
import unittest
from pathlib import Path

from tests.harness.paths import ROOT, load_script

manual = load_script("packaging/manual.py")


def anchors_of(page):
    headings = re.findall(r"(?m)^#+ (.*)", re.sub(r"(?ms)^```.*?^```", "", page.read_text(encoding="utf-8")))
    return {"#" + re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def dead_links(pages):
    dead = []
    for page in pages:
        for link in manual.LINK.finditer(page.read_text(encoding="utf-8")):
            if link["path"] is None or ":" in link["path"]:
                continue
            target = page.parent / link["path"] if link["path"] else page
            if not target.exists() or (link["anchor"] and link["anchor"] not in anchors_of(target)):
                dead.append(f"{os.path.relpath(page, ROOT)}: {link['path']}{link['anchor'] or ''}")
    return dead


class Links(unittest.TestCase):
    maxDiff = None

    def test_in_the_source_tree(self):
        patterns = ("*.md", "docs/**/*.md", "src/**/README.md", "sim/README.md", "tests/README.md")
        self.assertEqual(dead_links([page for pattern in patterns for page in ROOT.glob(pattern)]), [])

    def test_the_architecture_links_to_the_readme_of_every_component(self) -> None:
        architecture = (ROOT / "ARCHITECTURE.md").read_text(encoding="utf-8")
        components = [path.parent.name for path in ROOT.glob("src/*/CMakeLists.txt")]
        self.assertEqual([name for name in components if f"](src/{name}/README.md)" not in architecture], [])

    def test_in_the_package_and_the_archive(self):
        for is_archive in (False, True):
            with tempfile.TemporaryDirectory() as folder:
                manual.copy_manual(Path(folder), is_archive)
                pages = list(Path(folder).rglob("*.md"))
                self.assertEqual(len(pages), len(list(ROOT.glob("docs/**/*.md"))) + 3)
                self.assertLessEqual({"README.md", "CHANGELOG.md", "SECURITY.md"}, {page.name for page in Path(folder).iterdir()})
                self.assertEqual(dead_links(pages), [])


if __name__ == "__main__":
    unittest.main()
