"""Every way to import a file can close a cycle, and the check names its files."""

import sys
import unittest

from build_support.gate.scratch_repository import ScratchRepositoryTest


class Cycles(ScratchRepositoryTest):
    def check(self, files):
        self.copy("build_support/dependencies/import_cycles.py", "build_support/gate/changes.py")
        self.commit(files)
        return self.execute(sys.executable, "-m", "build_support.dependencies.import_cycles")

    def assert_cycle(self, files):
        """Each file imports the next one, and the last one the first."""
        status, output = self.check(files)
        self.assertEqual(status, 1, output)
        names = list(files)
        for name, imported in zip(names, names[1:] + names[:1]):
            self.assertIn(f"{name} -> {imported}", output)

    def test_typescript(self):
        self.assert_cycle({"ui/a.ts": 'import type { B } from "./views/b";', "ui/views/b.tsx": 'import {\n  c,\n} from "../c";',
                           "ui/c/index.ts": "export * from '../d';", "ui/d.ts": 'import "./e";', "ui/e.ts": 'const a = import("./a");'})

    def test_python_modules_from_the_root(self):
        self.assert_cycle({"tests/harness/a.py": "from tests.harness.b import name", "tests/harness/b.py": "from tests.harness import c",
                           "tests/harness/c.py": "from . import d", "tests/harness/d.py": "from ..other import name",
                           "tests/other/__init__.py": "def f():\n  try: pass\n  except OSError:\n    import tests.harness.a as a"})

    def test_python_scripts_in_one_folder(self):
        self.assert_cycle({"tools/a.py": "import os, b", "tools/b.py": "from a import name"})

    def test_cpp(self):
        self.assert_cycle({"src/x/a.h": '#include "b.h"', "src/x/b.h": "#pragma once\n#include <highwater/c.h>",
                           "include/highwater/c.h": '#include "world/d.h"', "sim/world/d.h": '#include "tests/e.h"', "tests/e.h": '#include "x/a.h"'})

    def test_a_second_cycle_is_named_too(self):
        self.assert_cycle({"a.py": "import b", "b.py": "import a"})
        self.assert_cycle({"c.py": "import d", "d.py": "import c"})

    def test_comments_strings_and_outside_modules_close_no_cycle(self):
        status, output = self.check({
            "a.ts": 'import "./b";', "b.ts": '// import "./a";\nimport "a";', "src/a.h": '#include "b.h"', "src/b.h": '// #include "a.h"',
            "src/x/time.h": "#include <time.h>", "x/http.py": "import client", "x/client.py": 'import http\nS = """\nimport duckdb\n"""',
            "x/duckdb.py": "import duckdb, client"})
        self.assertEqual(status, 0, output)


if __name__ == "__main__":
    unittest.main()
