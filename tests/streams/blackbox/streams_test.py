"""The streams library against a node: its runtime (streams_api.cc), and the commands of docs/clients/streams.md on the installed library."""

import re
import unittest

from tests.harness.cases.doc_runner import DocTest
from tests.harness.paths import BUILD, DOCS, ROOT, built_program
from tests.harness.servers import Process
from tests.harness.services import NO_RETENTION_CHECK


class Streams(DocTest):
    def test_the_runtime(self):
        node = self.dev(*(f"--override={key}={value}" for key, value in NO_RETENTION_CHECK.items()))
        program = Process(["env", f"SERVERS=127.0.0.1:{node.port}", f"FOLDER={self.folder}", built_program("streams_api")], f"{self.folder}/api.log")
        self.addCleanup(program.kill)
        self.assertEqual(program.wait(900), 0, program.output)

    def test_the_documented_word_count(self):
        page = (DOCS / "clients/streams.md").read_text().replace("localhost:9092", f"localhost:{self.dev().port}")
        build, prepare, start, read = re.findall(r"(?s)```sh\n(.*?)```", page)
        for component in ("client", "streams"):
            self.shell(f"cmake --install {BUILD} --component {component} --prefix {self.folder}/installed")
        self.shell(f"ln -s {ROOT}/examples .; export CMAKE_PREFIX_PATH=$PWD/installed CXXFLAGS='-Wall -Wextra -Werror'\n"
                   f"export CXX=$(command -v c++ || echo clang++-19)\n{build}")
        self.assertIn("Source topic 'lines' does not exist", self.shell(start, status=1))
        self.shell(prepare)
        program = Process(["env", "-C", self.folder, *start.split()], f"{self.folder}/count.log")
        self.addCleanup(program.kill)
        self.assertEqual(dict(re.findall(r"(\w+)\t(\d+)", self.shell(read))), {"to": "2", "be": "2", "or": "1", "not": "1"})
        self.assertEqual((program.stop(), program.output), (0, ""))


if __name__ == "__main__":
    unittest.main()
