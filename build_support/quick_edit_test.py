"""What the quick edit compiles and links, and when an edit makes CMake run."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from build_support.quick_edit import ROOT, build, plan_for
from build_support.targets import Target


def sources(*modules):
    return [f"{ROOT}/src/{module}/file.cc" for module in modules]


TARGETS = {
    "base": Target("libbase.a", "", sources("base"), ["PkgConfig::Z", "-Wl,--pop-state", "dl"]),
    "PkgConfig::Z": Target(None, "", [], ["/usr/lib/libz.so"]),
    "group": Target("libgroup.a", "", sources("low", "middle", "high"), ["low", "middle", "high"]),
    "low": Target(None, "", [], ["base", "group"]),
    "middle": Target(None, "", [], ["low", "group"]),
    "high": Target(None, "", [], ["middle", "extra", "group"]),
    "extra": Target("libextra.a", "", sources("extra"), []),
    "user": Target("libuser.a", "", sources("user"), ["low"]),
}


class Planning(unittest.TestCase):
    def test_a_shared_library_is_replaced_by_the_modules_that_are_needed(self):
        plan = plan_for("middle", [], TARGETS)
        self.assertEqual(plan.sources, {"group": sources("low", "middle")})
        self.assertEqual(plan.archives, {"base": "libbase.a"})
        self.assertCountEqual(plan.libraries, ["/usr/lib/libz.so", "-ldl"])

    def test_the_optimized_module_stays_out_even_if_a_test_library_uses_it(self):
        self.assertCountEqual(plan_for("low", ["user"], TARGETS).archives, ["base", "user"])
        self.assertCountEqual(plan_for("base", ["user"], TARGETS).archives, ["extra", "group", "user"])

    def test_other_selections_get_the_ordinary_build(self):
        tree = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (tree / "declarations.txt").write_text("module a DEPS=\nmodule a/b DEPS=\n")
        for names in (["a", "a_b"], ["a", "blackbox_a"], ["tidy"]):
            self.assertIsNone(build(tree, names))


class UnityFiles(unittest.TestCase):
    def test_the_input_of_cmake_changes_only_with_the_number_of_units(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "sources.txt").write_text(f"t;4;;{folder}/a.cc;{folder}/b.cc\n")
        (folder / "a.cc").write_text("static int taken = 1;\n")

        def edit(text):
            (folder / "b.cc").write_text(text)
            subprocess.run([sys.executable, "-B", "-m", "build_support.unity_files", folder], cwd=ROOT, check=True)
            return (folder / "units.txt").stat().st_mtime_ns

        written = edit("int other;\n")
        self.assertNotIn("#define taken", (folder / "t_0.cc").read_text())
        self.assertEqual(edit("static int taken = 2;\n"), written)
        self.assertIn("#define taken", (folder / "t_0.cc").read_text())
        edit("\n" * 4)
        self.assertEqual((folder / "units.txt").read_text(), "t t_0.cc t_1.cc\n")


if __name__ == "__main__":
    unittest.main()
