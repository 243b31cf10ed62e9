"""Of several copies of an inline function, a program gets the most optimized one."""

import contextlib
import subprocess
import tempfile
import unittest
from pathlib import Path

from build_support.link import link

LEVELS = {"main": "-O0", "admin": "-O0", "cold": "-Oz", "hot": "", "unused": ""}
SOURCES = {
    "main": "int admin();\nint main() { return admin(); }",
    "admin": "inline int copy() { return 1; }\nint cold();\nint admin() { cold(); return copy(); }",
    "cold": "inline int copy() { return 2; }\nint hot();\nint cold() { hot(); return copy(); }",
    "hot": "inline int copy() { return 3; }\nint hot() { return copy(); }",
    "unused": "int missing();\nint unused() { return missing(); }",
}
COMMAND = ["clang++-19", "-fuse-ld=lld", "src/CMakeFiles/main.dir/a.o", "src/libadmin.a", "src/libcold.a", "src/libunused.a", "src/libhot.a"]


class LinkOrder(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        for name, text in SOURCES.items():
            output = Path(f"src/CMakeFiles/{name}.dir/a.o")
            output.parent.mkdir(parents=True)
            subprocess.run(["clang++-19", "-xc++", "-c", "-", "-o", output], input=text.encode(), check=True)
            subprocess.run(["ar", "qcST", f"src/lib{name}.a", output], check=True)

    def test_the_optimized_copy_wins_and_unused_members_stay_out(self):
        subprocess.run(COMMAND, check=True)
        self.assertEqual(subprocess.run(["./a.out"]).returncode, 1)
        self.assertEqual(link(COMMAND, LEVELS), 0)
        self.assertEqual(subprocess.run(["./a.out"]).returncode, 3)

    def test_an_undefined_symbol_fails_the_link(self):
        self.assertNotEqual(link(COMMAND[:-1], LEVELS), 0)


if __name__ == "__main__":
    unittest.main()
