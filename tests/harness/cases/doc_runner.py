"""Runs the commands of a documentation page in the test's directory."""

import os
import shlex
import subprocess

from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE


class DocTest(NodeTest):
    def shell(self, script, status=0):
        environment = {**os.environ, "PATH": f"{os.path.dirname(BINARY)}:{os.environ['PATH']}"}
        done = subprocess.run(["bash", "-ec", script], cwd=self.folder, env=environment, capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, status, script + done.stdout + done.stderr)
        return done.stdout + done.stderr

    def serve(self, command, **options):
        return self.begin(*shlex.split(command)[1:], before=("env", "-C", self.folder), **options)
