"""Commands against several Connect clusters."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from tests.harness.connect.connect_api import SINK
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE


class InstallationTest(unittest.TestCase):
    """Subclasses set `platform`. Commands run in its folder, which also has the profiles."""

    def shell(self, script, status=0):
        environment = {name: value for name, value in os.environ.items() if not name.endswith(("_URL", "_PROFILE"))}
        environment |= {"XDG_CONFIG_HOME": self.platform.folder, "PATH": f"{Path(BINARY).parent}:{os.environ['PATH']}"}
        done = subprocess.run(["bash", "-ec", script], cwd=self.platform.folder, env=environment, text=True, timeout=PATIENCE,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, status, f"{script}\n{done.stdout}")
        return done.stdout

    def save(self, name, content):
        Path(self.platform.folder, name).write_text(content if isinstance(content, str) else json.dumps(content))

    def sink(self, topic):
        return {"connector.class": SINK, "topics": topic, "file": f"{self.platform.folder}/{topic}.txt"}

    def use(self, *urls):
        self.shell(f"highwater profile create all --replace -b {self.platform.bootstrap} --connect {','.join(urls)}; highwater profile use all")
