"""Every make target that checks something is in a gate, and `make help` shows a newcomer's targets first."""

import re
import subprocess
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
MAKEFILE = (ROOT / "Makefile").read_text()
TARGETS = set(re.findall(r"(?m)^([a-z][a-z-]*):", MAKEFILE))

# A new target counts as a check until it is listed here.
NO_CHECKS = {"help", "setup-build", "setup", "setup-lint", "setup-sanitizers", "run", "demo", "build", "install", "uninstall", "clean", "coverage",
             "bench", "bench-table", "bench-services", "deb", "dist", "image", "package-build", "docs", "reference", "golden"}
# What these run is a part of the other targets.
PARTS = {"python": {"lint"}, "tidy": {"test", "lint"}, "test-parsers": {"asan"}, "interop-smoke": {"interop-apache"}}


def make(*words):
    return subprocess.run(["make", "--no-print-directory", "-C", ROOT, *words], check=True, capture_output=True, text=True).stdout


def full_gate():
    """The targets that `make test-full` runs. A target with parts counts if all of them are there."""
    targets = set(make("--dry-run", "test-full").split())
    interop = subprocess.run([ROOT / "tests/interop.sh", "parts"], check=True, capture_output=True, text=True).stdout.split()
    for whole, prefix, parts in (("interop", "interop", interop), ("portability-test", "portability", ("archive", "package", "debian13", "arm64"))):
        if {f"{prefix}-{part}" for part in parts} <= targets:
            targets.add(whole)
    return targets | {part for part, wholes in PARTS.items() if wholes <= targets}


class Targets(unittest.TestCase):
    def test_test_full_has_every_check(self):
        self.assertEqual(TARGETS - NO_CHECKS - full_gate(), {"test-full"})

    def test_the_lists_name_targets_that_exist(self):
        self.assertEqual((NO_CHECKS | set(PARTS)) - TARGETS, set())

    def test_the_release_checks_cover_what_ships(self):
        named = set(re.findall(r"`make ([a-z-]+)[ `]", (ROOT / "docs/dev/release-checks.md").read_text()))
        self.assertEqual(named - TARGETS, set())
        self.assertEqual({"fuzz", "differential", "memory-limit", "planted", "image-test", "test-packaged", "package-test", "soak"} - named, set())

    def test_every_target_is_phony(self):
        self.assertEqual(TARGETS, set(re.search(r"(?m)^\.PHONY:(.*)", MAKEFILE)[1].split()))

    def test_help_begins_with_the_targets_of_a_newcomer(self):
        first, *others = make("help").split("\n\n")
        self.assertEqual(re.findall(r"(?m)^  make (\S+)", first), ["run", "test", "demo", "build", "install"])
        self.assertTrue(others)


if __name__ == "__main__":
    unittest.main()
