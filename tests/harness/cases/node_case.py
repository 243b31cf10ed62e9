"""The base class of tests that run `highwater` commands in a temporary directory, on ports that the system chooses. The
environment variable HIGHWATER names the binary."""

import os
import shutil
import subprocess
import tempfile
import unittest

from tests.harness.node import NodeProcess, format_directories, write_config
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE

STARTED = "Kafka Server started (kafka.server.KafkaRaftServer)"


def run(*arguments, timeout=PATIENCE, user=None):
    """A command that ends by itself."""
    if user is None or user == os.geteuid():
        return subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=timeout)
    # The tree may lie where that user cannot go: the program is handed over as an open file.
    with open(BINARY, "rb") as program:
        return subprocess.run([f"/proc/self/fd/{program.fileno()}", *arguments], capture_output=True, text=True,
                              timeout=timeout, user=user, pass_fds=[program.fileno()])


class NodeTest(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="highwater_test_")
        self.addCleanup(shutil.rmtree, self.folder, True)
        self.data = os.path.join(self.folder, "data")
        self.begun = 0

    def begin(self, *arguments, services=False, before=(), program=BINARY):
        """A node that may not be ready yet. `highwater dev` runs its services only with `services`. `before` is a command
        that runs the program, such as prlimit."""
        if arguments[:1] == ("dev",) and not services and "--no-services" not in arguments:
            arguments += ("--no-services",)
        self.begun += 1
        node = NodeProcess([*before, program, *arguments], os.path.join(self.folder, f"node{self.begun}.log"))
        self.addCleanup(node.kill)
        return node

    def dev(self, *arguments, **options):
        return self.begin("dev", "--data", self.data, "--port", "0", *arguments, **options).wait_ready()

    def server(self, config, *arguments):
        return self.begin("server", config, *arguments).wait_ready()

    def config(self, name="server.properties", **changes):
        """A server.properties; keys with `_` for `.`, None takes a key out."""
        settings = {key.replace("_", "."): value for key, value in changes.items()}
        # The first two keep the listeners from following inter.broker.listener.name.
        fixed = {"listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0", "advertised.listeners": "PLAINTEXT://127.0.0.1:0",
                 "controller.quorum.bootstrap.servers": "127.0.0.1:9093"}
        return write_config(os.path.join(self.folder, name), self.data, 0, 0, fixed | settings)

    def format(self, config):
        """Returns the new cluster id."""
        return format_directories([BINARY], config, None, "--standalone")

    def tree(self):
        """What lies in the data directory: path -> bytes."""
        found = {}
        for folder, _, files in os.walk(self.data):
            for name in files:
                with open(os.path.join(folder, name), "rb") as file:
                    found[os.path.relpath(os.path.join(folder, name), self.data)] = file.read()
        return found

    def refused(self, done, status, *words):
        """Ended with `status` and one sentence on stderr that holds all the words."""
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        lines = [line for line in done.stderr.splitlines() if line]
        self.assertEqual(len(lines), 1, done.stderr)
        for word in words:
            self.assertIn(word, lines[0])
