"""Every rule of tidy fails on its fixture and passes on the sentence beside it."""

import os
import shutil
import subprocess
import tempfile
import unittest

from build_support.tidy import tidy

HERE = os.path.dirname(os.path.abspath(__file__))

# rule: (path, text that breaks it, text that keeps it)
FIXTURES = {
    "missing-include": ("src/broker/machines/log/a.cc", "std::optional<int> a;\n", "#include <optional>\nstd::optional<int> a;\n"),
    "outside-world": ("src/broker/machines/log/a.cc", "auto t = std::chrono::steady_clock::now();\n", "void tick(Instant now);\n"),
    "sleeping": ("src/common/io/a_test.cc", "std::this_thread::sleep_for(x);\n", "reactor.sleep_until(deadline);\n"),
    "coroutine-shape": ("src/broker/engine/storage/a.cc", "  auto x = co_await f([&] { return 1; });\n", "  auto x = co_await f(named, args);\n"),
    "header-contract": ("src/broker/machines/log/a.h", "#pragma once\n", "// What it is.\n#pragma once\n"),
    "heavy-header": ("src/broker/machines/log/a.h", "// A.\n#pragma once\n#include <chrono>\n", "// A.\n#pragma once\n#include <string>\n"),
    "boolean-parameter": ("src/broker/machines/log/a.h", "// A.\n#pragma once\nvoid f(int a, bool sync);\n", "// A.\n#pragma once\nvoid f(int a, Sync sync);\n"),
    "errors-are-values": ("src/broker/machines/log/a.cc", "void f() { throw 1; }\n", "Result<int> f();\n"),
    "throwing-print": ("src/cli/main/a.cc", "fmt::print(stderr, text);\n", "print_to(stderr, text);\n"),
    "version-number": ("src/broker/machines/log/a.cc", "if (version >= 9) {}\n", "if (api::produce_is_flexible(version)) {}\n"),
    "sql-rules": ("src/sql/plan/a.cc", "if (rules.version >= PlanVersion::typed) {}\n", "if (rules.joins_null_keys) {}\n"),
    "silent-default": ("src/broker/machines/log/a.cc", "switch (x) { default: break; }\n", "switch (x) { case A: break; }\n"),
    "unordered-iteration": ("src/broker/machines/log/a.cc", "#include <unordered_map>\nstd::unordered_map<int, int> seen;\nfor (auto& [k, v] : seen) g();\n",
                            "#include <map>\nstd::map<int, int> seen;\nfor (auto& [k, v] : seen) g();\n"),
    "names": ("src/broker/machines/log/a.cc", "class OffsetHelper {\n};\n", "class Offsets {\n};\n"),
    "words": ("src/broker/machines/log/a.cc", "int high_water_mark;\n", "int high_watermark;\n"),
    "rule-number": ("src/broker/machines/log/a.cc", "// In slices (rule L9).\n", "// In slices: the loop is not held.\n"),
    "unfinished": ("src/broker/machines/log/a.cc", "// TODO later\n", "// TODO(#4) later\n"),
    "this-tree-alone": ("docs/a.md", "see /home/somebody/notes\n", "see docs/dev/words.md\n"),
    "links": ("docs/a.md", "[words](nowhere.md)\n", "[words](https://kafka.apache.org)\n"),
}


def findings_of(path, text):
    with tempfile.TemporaryDirectory() as root:
        for name, content in ((path, text), ("docs/dev/words.md", "| `high_watermark` | committed end | `high_water_mark` |\n")):
            full = os.path.join(root, name)
            os.makedirs(os.path.dirname(full), exist_ok=True)
            with open(full, "w", encoding="utf-8") as file:
                file.write(content)
        return {finding.rule for finding in tidy.check(root, [path])[1]}


class EveryRule(unittest.TestCase):
    def test_fails_on_its_fixture_and_passes_on_the_other(self):
        for rule, (path, bad, good) in FIXTURES.items():
            with self.subTest(rule=rule):
                self.assertIn(rule, findings_of(path, bad))
                self.assertEqual(set(), findings_of(path, good))

    def test_every_rule_that_can_be_reported_has_a_fixture(self):
        with open(os.path.join(HERE, "rules.py"), encoding="utf-8") as file:
            text = file.read()
        import re

        reported = set(re.findall(r'Finding\("([a-z-]+)"', text))
        self.assertEqual(reported, set(FIXTURES))


class Format(unittest.TestCase):
    def test_clang_format_refuses_another_layout(self):
        fixture = os.path.join(HERE, "fixtures", "format", "other_layout.cc")
        run = subprocess.run(["clang-format-19", "--dry-run", "-Werror", "--style=file:" + os.path.join(HERE, "..", "..", ".clang-format"),
                              fixture], capture_output=True, text=True)
        self.assertNotEqual(0, run.returncode)
        self.assertIn("-Wclang-format-violations", run.stderr)

    @unittest.skipUnless(shutil.which("clang-tidy-22"), "NOT RUN: `make setup-lint` installs clang-tidy")
    def test_clang_tidy_refuses_a_use_after_move(self):
        fixture = os.path.join(HERE, "fixtures", "clang_tidy", "use_after_move.cc")
        run = subprocess.run(["clang-tidy-22", "--quiet", "--config-file=" + os.path.join(HERE, "..", "..", ".clang-tidy"), fixture,
                              "--", "-std=c++23"], capture_output=True, text=True)
        self.assertNotEqual(0, run.returncode)
        self.assertIn("bugprone-use-after-move", run.stdout)


if __name__ == "__main__":
    unittest.main()
