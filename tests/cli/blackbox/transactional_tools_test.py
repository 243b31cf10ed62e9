"""The command line tools with a transactional id, and with consumers that read only what is committed."""

import os
import signal
import subprocess
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.txn_client import Producer, read


def tool(name: str) -> str:
    return os.path.join(os.path.dirname(BINARY), name)


class TransactionalTools(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        node = self.dev()
        self.place = f"127.0.0.1:{node.port}"
        with node.connect() as connection:
            self.assertEqual(connection.create_topic("orders", 1), 0)
        self.speaker = Speaker(node.port)
        self.addCleanup(self.speaker.close)

    def run_tool(self, name: str, *arguments: str, data: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([tool(name), "--bootstrap-server", self.place, "--topic", "orders", *arguments], input=data,
                              capture_output=True, text=True, timeout=PATIENCE)

    def seen(self, isolation: str, count: int) -> list[str]:
        done = self.run_tool("kafka-console-consumer", "--from-beginning", "--isolation-level", isolation, "--max-messages", str(count))
        return done.stdout.splitlines()

    def test_the_input_of_the_console_producer_is_one_transaction(self) -> None:
        transactional = ("--command-property", "transactional.id=console")
        done = self.run_tool("kafka-console-producer", *transactional, data="one\ntwo\n")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        writer = subprocess.Popen([tool("kafka-console-producer"), "--bootstrap-server", self.place, "--topic", "orders", "--timeout", "0",
                                   *transactional], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, text=True)
        assert writer.stdin is not None
        writer.stdin.write("three\n")
        writer.stdin.flush()
        until(PATIENCE, "a record of the open transaction", lambda: read(self.speaker, "orders", committed=False)["end"] == 4)
        self.assertEqual(read(self.speaker, "orders")["stable"], 3)
        writer.send_signal(signal.SIGINT)
        writer.wait(PATIENCE)  # before the input ends, which would commit
        writer.stdin.close()
        until(PATIENCE, "the end of the transaction", lambda: read(self.speaker, "orders")["stable"] == 5)
        self.run_tool("kafka-console-producer", data="last\n")
        self.assertEqual(self.seen("read_committed", 3), ["one", "two", "last"])
        self.assertEqual(self.seen("read_uncommitted", 4), ["one", "two", "three", "last"])

    def test_the_performance_test_writes_in_transactions(self) -> None:
        load = ("--num-records", "200", "--record-size", "10", "--throughput", "400")
        for arguments in (("--transactional-id", "load"), ("--transaction-duration-ms", "100"), ("--command-property", "transactional.id=load")):
            before = read(self.speaker, "orders")["stable"]
            done = self.run_tool("kafka-producer-perf-test", *load, *arguments)
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            self.assertIn("200 records sent", done.stdout)
            # The coordinator writes the marker after it has answered the commit.
            until(PATIENCE, "the last marker", lambda: (log := read(self.speaker, "orders"))["stable"] == log["end"])
            markers = read(self.speaker, "orders")["stable"] - before - 200
            (self.assertGreater if "100" in arguments else self.assertEqual)(markers, 1)
        done = self.run_tool("kafka-producer-perf-test", *load, "--transaction-duration-ms", "0")
        self.assertIn("--transaction-duration-ms should be greater than zero.", done.stderr + done.stdout)

    def test_a_fenced_tool_says_so(self) -> None:
        running = subprocess.Popen([tool("kafka-producer-perf-test"), "--bootstrap-server", self.place, "--topic", "orders", "--num-records",
                                    "100000", "--record-size", "10", "--throughput", "100", "--transactional-id", "shared",
                                    "--transaction-duration-ms", "50"], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        until(PATIENCE, "a transaction", lambda: read(self.speaker, "orders")["stable"] > 10)
        self.assertEqual(Producer(self.speaker, "shared", True).begin(), 0)
        _, err = running.communicate(timeout=PATIENCE)
        self.assertEqual(running.returncode, 1)
        self.assertIn("ProducerFencedException", err)


if __name__ == "__main__":
    unittest.main()
