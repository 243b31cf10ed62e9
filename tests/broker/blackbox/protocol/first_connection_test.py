"""A client that connects as soon as the port listens is served."""

import os
import subprocess
import unittest
from contextlib import suppress

from tests.harness.cases.node_case import NodeTest
from tests.harness.node import Node
from tests.harness.paths import BINARY, ROOT
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection


class FirstConnection(NodeTest):
    def test_it_is_not_reset_when_cores_share_the_port(self):
        library = f"{self.folder}/slow_listen.so"
        subprocess.run(["clang-19", "-shared", "-fPIC", "-Wall", "-Werror", "-o", library, ROOT / "tests/harness/faults/slow_listen.c"], check=True)
        node = Node(self.folder, BINARY, {"highwater.cores": 2})
        node.environment = {**os.environ, "LD_PRELOAD": library, "SLOW_LISTEN_PORT": str(node.port)}
        self.addCleanup(node.kill)
        node.format()
        node.launch()

        def connect():
            with suppress(ConnectionRefusedError):
                return Connection(node.port)

        with until(PATIENCE, "the port listening", connect) as client:
            self.assertEqual(client.create_topic("first", 1), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
