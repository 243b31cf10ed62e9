"""docs/connect/connect.md runs as written, and the sample files of the package have no key without effect."""

import os
import re
import subprocess
import unittest

from tests.harness.cases.page_runner import PageTest, commands_of
from tests.harness.paths import BINARY, ROOT
from tests.harness.services import Platform


class Page(PageTest):
    def test_the_commands_run(self):
        script = commands_of("connect/connect.md")
        output = self.run_with_services(script + "\nhighwater connector plugins; highwater connector show read-lines || echo refused")
        self.assertRegex(output, r"(?m)^write-lines +sink +RUNNING +1/1")
        self.assertRegex(output, r"(?m)^source +org.apache.kafka.connect.file.FileStreamSourceConnector")
        self.assertIn("refused", output)
        self.assertIn("Connector read-lines not found", output)

    def test_the_example_connector_compiles(self):
        source = re.search(r"(?s)```cpp\n(.*?)```", (ROOT / "src/connect/connectors/README.md").read_text())[1]
        done = subprocess.run(["clang++-19", "-std=c++23", "-fsyntax-only", f"-I{ROOT}/src", f"-I{ROOT}/include", "-xc++", "-"],
                              input=source, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)


class Samples(unittest.TestCase):
    def test_the_sample_files_start_a_worker(self):
        with Platform(BINARY) as platform:
            for name in ("connect", "connect-standalone"):
                settings = dict(re.findall(r"(?m)^([^#=\n]+)=(.*)", (ROOT / f"packaging/{name}.properties").read_text()))
                del settings["listeners"], settings["bootstrap.servers"]
                if "offset.storage.file.filename" in settings:
                    settings["offset.storage.file.filename"] = os.path.join(platform.folder, "offsets")
                worker = platform.start("connect", settings)
                self.assertEqual(worker.stop(), 0)
                self.assertNotIn("no effect", worker.output)


if __name__ == "__main__":
    unittest.main()
