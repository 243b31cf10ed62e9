"""The commands of docs/clients/serde.md on the installed library."""

import re
import unittest

from tests.harness.cases.doc_runner import DocTest
from tests.harness.paths import BUILD, DOCS, ROOT


class Serde(DocTest):
    def test_the_documented_example(self):
        page = (DOCS / "clients/serde.md").read_text()
        (commands,) = re.findall(r"(?s)```sh\n(.*?)```", page)
        (printed,) = re.findall(r"It prints `(.*?)`", page)
        for component in ("client", "serde"):
            self.shell(f"cmake --install {BUILD} --component {component} --prefix {self.folder}/installed")
        output = self.shell(f"ln -s {ROOT}/examples .; export CMAKE_PREFIX_PATH=$PWD/installed CXXFLAGS='-Wall -Wextra -Werror'\n"
                            f"export CXX=$(command -v c++ || echo clang++-19)\n{commands}")
        self.assertEqual(output.splitlines()[-1], printed)
        for name in ("PROTOBUF", "JSON"):
            self.assertEqual(self.shell(f"build/examples/serialize {name}").strip(), printed)


if __name__ == "__main__":
    unittest.main()
