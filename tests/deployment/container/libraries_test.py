"""The Testcontainers libraries start the image as the manual shows, and a client of each language writes and reads records."""

import os
import re
import subprocess
import sys
import unittest
from pathlib import Path

from tests.deployment.container.docker import EngineTest
from tests.deployment.container.peers import GO_PROGRAM, LIBRARIES, TOOLS, can_run
from tests.harness.downloads import installed
from tests.harness.paths import DOCS
from tests.harness.waiting import PATIENCE

VALUES = ["one", "two", "three"]
# Without these, the libraries would pull helper images, or look for the ports at the bridge's address.
VARIABLES = {"TESTCONTAINERS_RYUK_DISABLED": "true", "TESTCONTAINERS_CHECKS_DISABLE": "true", "TESTCONTAINERS_HOST_OVERRIDE": "localhost",
             "TESTCONTAINERS_CONNECTION_MODE": "docker_host"}


class LibrariesTest(EngineTest):
    def program(self, language: str, file: str) -> Path:
        if not can_run(language):
            self.skipTest(f"needs {', '.join(TOOLS[language])}")
        row = re.findall(rf"(?mi)^\| {language} \| (.*)", (DOCS / "install/containers.md").read_text())[0]
        for code in re.findall("`(.*?)`", row):
            self.assertIn(code, (LIBRARIES / file).read_text())
        return LIBRARIES / file

    def exchange(self, *command: str | Path, containers: int = 1, **variables: str) -> None:
        done = subprocess.run([*command, *VALUES], env=os.environ | VARIABLES | variables, capture_output=True, text=True, timeout=2 * PATIENCE)
        self.assertEqual(done.returncode, 0, done.stderr[-3000:])
        self.assertEqual(re.findall("(?m)^read (.*)", done.stdout), VALUES * containers)

    def test_java(self) -> None:
        program = self.program("java", "RoundTrip.java")
        self.exchange("java", "-XX:TieredStopAtLevel=1", "-cp", f"{installed('testcontainers-java')}/libs/*", program, containers=2)

    def test_go(self) -> None:
        self.program("go", "go/main.go")
        self.exchange(GO_PROGRAM)

    def test_python(self) -> None:
        self.exchange(sys.executable, "-B", self.program("python", "round_trip.py"), PYTHONPATH=installed("testcontainers-python"))

    def test_node(self) -> None:
        self.exchange("node", self.program("node", "round_trip.js"), NODE_PATH=f"{installed('testcontainers-node')}/node_modules")


if __name__ == "__main__":
    unittest.main()
