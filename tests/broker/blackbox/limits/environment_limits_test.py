"""A node within the limits of its surroundings: the size of files, and who may connect."""

import os
import shutil
import socket
import subprocess
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY
from tests.harness.servers import Server, free_ports
from tests.harness.waiting import PATIENCE
from tests.harness.wire.kafka_wire import leader_of, produce_when_led


class EnvironmentLimits(NodeTest):
    def test_a_file_at_its_limit_of_size_fails_the_write_and_not_the_node(self) -> None:
        limited = ("prlimit", f"--fsize={2 << 20}")
        node = self.begin("dev", "--data", self.data, "--port", "0", before=limited).wait_ready()
        with node.connect() as client:
            leader_of(client, "full")
            kept = 0
            while client.produce("full", 0, [b"x" * 100_000])[0] == 0:
                kept += 1
                self.assertLess(kept, 30)
            self.assertGreater(kept, 10)
            leader_of(client, "other")
            self.assertEqual(client.produce("other", 0, [b"still here"]), (0, 0))
            self.assertEqual(client.fetch("full", 0, 0)[:2], (0, kept))
        self.assertEqual(node.stop(), 0, node.output)

    @unittest.skipUnless(os.geteuid() == 0, "only root can be somebody who has no other processes")
    def test_a_limit_of_threads_is_lived_with_or_told(self) -> None:
        # Three are for the loop, the log and signals; files and long work get no thread of their own.
        os.chmod(self.folder, 0o777)
        program = shutil.copy(BINARY, self.folder)
        somebody = ("setpriv", f"--reuid={1_000_000 + os.getpid()}", "--clear-groups", "--inh-caps=-all", "--bounding-set=-all")
        arguments = ("dev", "--data", self.data, "--port", "0")
        told = subprocess.run([*somebody, "prlimit", "--nproc=2", program, *arguments], capture_output=True, text=True,
                              timeout=PATIENCE)
        self.refused(told, 1, "ulimit -u")
        node = self.begin(*arguments, before=(*somebody, "prlimit", "--nproc=3"), program=program).wait_ready()
        with node.connect() as client:
            leader_of(client, "slow")
            self.assertEqual(produce_when_led(client, "slow", 0, [b"but done"]), (0, 0))
        self.assertEqual(node.stop(), 0, node.output)

    def test_closed_descriptors_are_given_to_no_file(self) -> None:
        port = free_ports(2)
        command = f'exec "{BINARY}" dev --no-services --data "{self.data}" --port {port} <&- >&- 2>&-'
        node = Server(["bash", "-c", command], port, os.path.join(self.folder, "log"))
        self.addCleanup(node.kill)
        for number in range(3):
            self.assertEqual(os.readlink(f"/proc/{node.process.pid}/fd/{number}"), "/dev/null")
        self.assertEqual(node.stop(), 0)

    def test_dev_listens_on_loopback_unless_it_is_asked(self) -> None:
        node = self.dev()
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.2", node.port), PATIENCE)
        self.assertEqual(node.stop(), 0)
        node = self.dev("--listen", "0.0.0.0")
        socket.create_connection(("127.0.0.2", node.port), PATIENCE).close()
        with node.connect() as client:
            self.assertEqual(client.metadata([])[0], {1: ("localhost", node.port)})
        self.assertEqual(node.stop(), 0)


if __name__ == "__main__":
    unittest.main()
