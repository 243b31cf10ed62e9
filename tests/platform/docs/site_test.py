"""The site of `make docs` has no dead link or anchor, loads nothing from other hosts, and has every page in its navigation and search."""

import html
import json
import os
import re
import shutil
import tempfile
import unittest
from pathlib import Path

from build_support.site.generate import build_site, to_python_markdown


@unittest.skipUnless(shutil.which("mkdocs"), "needs MkDocs, which `make docs` installs")
class Site(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.site = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        build_site(cls.site)
        cls.files = {str(path.relative_to(cls.site)) for path in cls.site.rglob("*")}
        cls.pages = {name: (cls.site / name).read_text(encoding="utf-8") for name in cls.files - {"404.html"} if name.endswith(".html")}

    def test_every_link_and_resource_is_in_the_site(self):
        anchors = {name: {"", *re.findall(r' id="([^"]*)"', text)} for name, text in self.pages.items()}
        dead = []
        for name, text in self.pages.items():
            for tag, url in set(re.findall(r'<(\w+)[^<>]* (?:href|src)="([^"]*)"', text)):
                path, _, anchor = html.unescape(url).partition("#")
                if tag == "a" and ":" in path:
                    continue
                target = os.path.normpath(os.path.join(os.path.dirname(name), path)) if path else name
                if target not in self.files or anchor not in anchors.get(target, {""}):
                    dead.append(f"{name}: {url}")
        self.assertEqual(dead, [])

    def test_every_page_is_in_the_navigation(self):
        navigation = self.pages["index.html"].split("<article")[0]
        self.assertEqual([name for name in self.pages if f'href="{name}"' not in navigation], [], "list it in its folder's README.md")

    def test_every_page_is_in_the_search_index(self):
        index = json.loads((self.site / "search/search_index.json").read_text(encoding="utf-8"))
        self.assertEqual({entry["location"].partition("#")[0] for entry in index["docs"]}, set(self.pages))

    def test_no_table_or_code_block_is_left_as_text(self):
        self.assertEqual([name for name, text in self.pages.items() if "|---" in text or "```" in text], [])


class Conversion(unittest.TestCase):
    def test_blocks_stay_in_their_list_item(self):
        self.assertEqual(to_python_markdown("1. a\n\n   b\n2. c\n"), "1. a\n\n    b\n\n2. c\n")

    def test_code_blocks_are_unchanged(self):
        code = "```yaml\n- a: 1\n  b: 2\n```\n"
        self.assertEqual(to_python_markdown(code), code)


if __name__ == "__main__":
    unittest.main()
