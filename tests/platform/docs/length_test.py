"""The handwritten manual stays short enough to be read."""

import unittest

from tests.harness.paths import DOCS

WORDS_MAX = 50_000


class Length(unittest.TestCase):
    def test_the_manual_has_at_most_50000_words(self):
        """Counts like `wc -w`. configuration.md is generated."""
        words = {page.name: len(page.read_text(encoding="utf-8").split()) for page in DOCS.glob("*.md") if page.name != "configuration.md"}
        longest = sorted(words.items(), key=lambda page: -page[1])[:5]
        self.assertLessEqual(sum(words.values()), WORDS_MAX, f"shorten the manual; the longest pages are {longest}")


if __name__ == "__main__":
    unittest.main()
