"""Many clients on one runtime, against a node with logins. The cases are in runtime_api.cc."""

import os
import subprocess
import threading
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.node import Node
from tests.harness.paths import BINARY, built_program
from tests.harness.waiting import PATIENCE

PROGRAM = built_program("runtime_api")
RESTARTING = "hundreds of clients*"
SETTINGS = {
    "inter.broker.listener.name": "SECURE",
    "listener.security.protocol.map": "SECURE:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms": "PLAIN",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "listener.name.secure.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule required "
                                                   'username="admin" password="secret" user_admin="secret" user_bob="secret";',
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:admin;User:ANONYMOUS",
}


class SharedRuntime(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.node = Node(self.folder, BINARY, SETTINGS)
        self.addCleanup(self.node.kill)
        self.node.format()
        self.node.start()

    def run_cases(self, selection: str) -> None:
        output = ""
        with subprocess.Popen([PROGRAM, selection], env={**os.environ, "SERVERS": f"localhost:{self.node.port}"}, text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as program:
            limit = threading.Timer(3 * PATIENCE, program.kill)
            limit.start()
            self.addCleanup(limit.cancel)
            assert program.stdout is not None
            for line in program.stdout:
                output += line
                if line == "restart the node\n":
                    self.node.kill()
                    self.node.start()
                    print(file=program.stdin, flush=True)
        self.assertEqual(program.returncode, 0, output)
        self.assertNotRegex(output, r"test cases: +0 ")

    def test_hundreds_of_clients_over_a_restart(self) -> None:
        self.run_cases(f"--test-case={RESTARTING}")

    def test_every_kind_of_client(self) -> None:
        self.run_cases(f"--test-case-exclude={RESTARTING}")


if __name__ == "__main__":
    unittest.main()
