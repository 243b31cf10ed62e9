#!/usr/bin/env python3
"""The gate fails when a phase fails or a test is skipped, and its sanitizers cover the changed modules."""

import os
import sys
import unittest

from build_support.gate.changed_parsers import affected_tests
from build_support.gate.scratch_repository import ScratchRepositoryTest
from build_support.gate.skips import skips_in

SUCCEEDS = "#!/bin/sh\n"
SKIPS_ONE = """import unittest
class Case(unittest.TestCase):
    def test_runs(self): pass
    @unittest.skip("needs Debian's postgresql")
    def test_is_skipped(self): pass
unittest.main()
"""


class Skips(ScratchRepositoryTest):
    def run_test(self, script, allowed="", name="database", **variables):
        self.copy("build_support/gate/phases.sh", "build_support/gate/skips.py")
        self.write("build_support/gate/allowed_skips.txt", allowed)
        self.write("script.py", script)
        self.write("build/release/CTestTestfile.cmake", f"add_test({name} {sys.executable} {self.root}/script.py -v)")
        return self.execute("bash", "-ec", "source build_support/gate/phases.sh; run_ctest release all; report_skips build/release/all.xml", **variables)

    def test_a_skip_is_listed(self):
        status, output = self.run_test(SKIPS_ONE)
        self.assertEqual(status, 0, output)
        self.assertIn("Not run:\n  database: needs Debian's postgresql\n", output)

    def test_a_skip_fails_the_gate_even_after_much_output(self):
        status, output = self.run_test("print('x\\n' * 500_000, flush=True)\n" + SKIPS_ONE, HIGHWATER_STRICT_SKIPS="1")
        self.assertEqual(status, 1, output)
        self.assertIn("database: needs Debian's postgresql", output)

    def test_a_black_box_that_never_starts_its_cases_fails_the_gate(self):
        status, output = self.run_test(SKIPS_ONE.replace("unittest.main()", ""), name="blackbox_new", HIGHWATER_STRICT_SKIPS="1")
        self.assertEqual(status, 1, output)
        self.assertIn("blackbox_new: no test ran", output)

    def test_an_allowed_skip_needs_both_its_test_and_its_reason(self):
        for line, expected in (("database | needs Debian's postgresql | why", 0), ("other | needs Debian's postgresql | why", 1),
                               ("database | needs a tmpfs | why", 1)):
            status, output = self.run_test(SKIPS_ONE, line, HIGHWATER_STRICT_SKIPS="1")
            self.assertEqual(status, expected, output)
            self.assertEqual("the gate allows only the skips in" in output, expected == 1, output)

    def test_every_way_to_skip_is_recognized(self):
        for output, reasons in (
                ("test_a (A.test_a) ... ok\n\nRan 1 test in 0.1s\n\nOK\n", []),
                ("[doctest] test cases:  9 |  9 passed | 0 failed | 0 skipped\n", []),
                ("test_a (A.test_a) ... printed\nskipped 'NOT RUN: no root'\n\nOK (skipped=1)\n", ["NOT RUN: no root"]),
                ("s.\nOK (skipped=1)\n", ["no reason printed; run it with -v"]),
                ("OK (expected failures=1)\n", ["marked as an expected failure, whatever its cause"]),
                ("Ran 0 tests in 0.000s\n\nOK\n", ["no test ran"]),
                ("[doctest] test cases: 0 | 0 passed | 0 failed | 0 skipped\n", ["no test ran"]),
                ("[doctest] test cases:  9 |  9 passed | 0 failed | 12 skipped\n", ["doctest skipped 12"]),
                ("a.cc:7: MESSAGE: NOT RUN: an old kernel\n", ["an old kernel"])):
            self.assertEqual(list(skips_in(output)), reasons, output)


class Phases(ScratchRepositoryTest):
    def run_gate(self, failing):
        self.copy(".ci/run", "build_support/gate/phases.sh")
        for name in ("build_support/setup.sh", "tests/harness/apache/jars.sh"):
            self.write(name, SUCCEEDS)
        self.write("bin/apt-cache", "#!/bin/sh\necho Package: a\n")
        self.write("build_support/gate/sanitize_changed.sh", f'#!/bin/sh\n[ "sanitizers$1" != {failing} ]\n')
        self.write("Makefile", f'build test lint interop-smoke: FORCE\n\t[ "$$HIGHWATER_STRICT_SKIPS" = 1 ] && [ $@ != {failing} ]\nFORCE:\n')
        return self.execute("bash", ".ci/run", PATH=f"{self.root}/bin:{os.environ['PATH']}")

    def test_the_gate_passes_and_prints_its_phases(self):
        status, output = self.run_gate("nothing")
        self.assertEqual(status, 0, output)
        self.assertRegex(output, r"phase product build +\d+ s\n(.*\n)*\.ci/run passed")

    def test_any_failed_phase_fails_the_gate(self):
        for failing, words in (("build", r"product build .* FAILED"), ("test", r"test\] Error"), ("lint", r"lint \(background\) .* FAILED"),
                               ("interop-smoke", r"smoke test .* FAILED"), ("sanitizers", r"ASan tests .* FAILED")):
            status, output = self.run_gate(failing)
            self.assertNotEqual(status, 0, output)
            self.assertRegex(output, words)


class Sanitizers(ScratchRepositoryTest):
    def test_a_module_changes_with_its_files_its_public_headers_and_its_fuzz_inputs(self):
        self.write("src/serde/avro/codec.cc", "#include <highwater/serde.h>\n")
        self.write("src/serde/avro/codec_fuzz.cc", "")
        self.write("src/http/message.cc", "")
        for name, tests in (("src/http/message.cc", {"http"}), ("src/serde/avro/deleted.h", {"serde_avro", "serde_avro_codec_fuzz"}),
                            ("include/highwater/serde.h", {"serde_avro", "serde_avro_codec_fuzz"}),
                            ("tests/fuzz/found/http_url_fuzz/empty", {"http_url_fuzz"}), ("schemas/api/fetch.schema", {"common_protocol_messages"}),
                            ("tests/fuzz/target.h", {"serde_avro", "serde_avro_codec_fuzz"}), ("README.md", set())):
            self.assertEqual(affected_tests([self.root / name], self.root), tests, name)


if __name__ == "__main__":
    unittest.main()
