"""The program that `make run` starts serves while the services build. Here a script that the test controls stands in for the build."""

import os
import shutil
import signal
import unittest
from pathlib import Path

from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BUILD
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until

CONTROLLED_BUILD = """#!/bin/sh
[ "$2" = highwater ] && exit 0
echo $$ > {folder}/build.pid
echo "building $1: 1 of 2 steps"
read -r status < {folder}/outcome
exit "$status"
"""


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


class MakeRun(NodeTest):
    def setUp(self):
        super().setUp()
        folder = Path(self.folder)
        tree = folder / "build/release"
        shutil.copytree(BUILD / "run", tree / "run", symlinks=True)
        (tree / "bin").symlink_to(BUILD / "bin")
        script = folder / "build_support/build.sh"
        script.parent.mkdir()
        script.write_text(CONTROLLED_BUILD.format(folder=folder))
        script.chmod(0o755)
        os.mkfifo(folder / "outcome")
        self.node = self.dev(services=True, program=str(tree / "run/highwater"))
        self.node.wait_for("building release: 1 of 2 steps")
        self.build = int((folder / "build.pid").read_text())

    def end_build(self, status):
        Path(self.folder, "outcome").write_text(f"{status}\n")

    def assert_serving(self):
        with self.node.connect() as connection:
            self.assertTrue(connection.api_versions())

    def test_the_services_start_after_their_build_and_stop_with_the_broker(self):
        self.assert_serving()
        self.assertNotIn("Services:", self.node.output)
        self.end_build(0)
        self.node.wait_for("Services:")
        url = until(PATIENCE, "the registry's address", lambda: [line.split()[-1] for line in self.node.lines if line.startswith("  Schema Registry")])[0]
        until(PATIENCE, "the registry", lambda: Http(url).get("/readyz").status == 200)
        self.assertEqual(self.node.stop(), 0)

    def test_services_that_crash_restart_without_another_build(self):
        self.end_build(0)
        self.node.wait_for("Services:")
        pid = self.node.process.pid
        (services,) = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        os.kill(int(services), signal.SIGKILL)
        until(PATIENCE, "the second start", lambda: self.node.output.count("Services:") == 2)
        self.assertEqual(self.node.output.count("building release"), 1)

    def test_the_broker_stays_when_the_build_fails(self):
        self.end_build(1)
        self.node.wait_for("The build of the services failed. The broker keeps running")
        self.node.wait_for("running without them")
        self.assert_serving()
        self.assertEqual(self.node.stop(), 0)

    def test_the_build_ends_when_the_broker_stops(self):
        self.assertEqual(self.node.stop(signal.SIGINT), 0)
        until(PATIENCE, "the end of the build", lambda: not is_running(self.build))

    def test_the_build_ends_when_the_broker_is_killed(self):
        self.node.kill()
        until(PATIENCE, "the end of the build", lambda: not is_running(self.build))


if __name__ == "__main__":
    unittest.main()
