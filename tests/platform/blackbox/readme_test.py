"""The README's commands and their output, against a node on a free port. tests/platform/docs/readme_test.py covers `make run`."""

import re
import time
import unittest

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run
from tests.harness.cpu_time import WALL_CLOCK
from tests.harness.paths import DOCS, ROOT

README = (ROOT / "README.md").read_text(encoding="utf-8")
FIRST_MINUTE = 60  # seconds from the start of the node until a group has read the first record


class Readme(DocTest):
    def test_the_commands_print_what_the_readme_says(self):
        begun = time.monotonic()
        text = README.replace("localhost:9092", f"localhost:{self.dev().port}")
        commands, printed = re.search(r"```sh\n([^`]*kcat[^`]*)```\n\n```text\n([^`]*)```", text).groups()
        self.assertEqual(self.shell("exec 2> stderr\ntrap 'cat stderr' ERR\n" + commands), printed)
        if WALL_CLOCK:
            self.assertLess(time.monotonic() - begun, FIRST_MINUTE)
        for line in re.findall(r"(?m)^build/release/bin/(.*)$", text):
            self.assertIn("Usage:" if "--help" in line else "first", self.shell(line))

    def test_every_command_is_in_a_block_that_the_tests_run(self):
        self.assertEqual({kind for kind, _ in re.findall(r"(?s)```(\w*)\n(.*?)```", README)}, {"sh", "text"})
        self.assertEqual(re.findall(r"`(?:make|sudo|python3|kcat|\S*highwater|\S*kafka-[a-z-]+) [^`]*`", README), [])

    def test_the_guides_name_only_subcommands_that_exist(self):
        text = README + "".join((DOCS / page).read_text(encoding="utf-8") for page in ("guide/operations.md", "guide/takeover.md"))
        named = set(re.findall(r"(?<!/lib/)highwater ([a-z][a-z-]*)", text))
        self.assertLessEqual({"dev", "format", "server", "init"}, named)
        self.assertLessEqual(named, set(re.findall(r"(?m)^  ([a-z0-9-]+) ", run("--help").stdout)))


if __name__ == "__main__":
    unittest.main(verbosity=2)
