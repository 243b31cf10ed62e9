"""The command line tools with a transactional id, with consumers that read only what is committed, and with hanging transactions."""

import os
import signal
import subprocess
import unittest

from tests.harness.cases.node_case import NodeTest, run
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


class HangingTransactions(NodeTest):
    def test_only_a_transaction_that_no_coordinator_will_end_is_found_and_aborted(self) -> None:
        node = self.dev("--override", "transaction.partition.verification.enable=false", "--override", "transaction.state.log.num.partitions=1")
        with node.connect() as connection:
            self.assertEqual([connection.create_topic(topic, 1) for topic in ("orders", "other")], [0, 0])
        speaker = Speaker(node.port)
        self.addCleanup(speaker.close)
        done, lost, slow = (Producer(speaker, name, joins=False) for name in ("done", "lost", "slow"))
        self.assertEqual({producer.begin(900_000) for producer in (done, lost, slow)}, {0})
        self.assertEqual([done.put("orders", 0, [b"done"]), done.end(True)], [0, 0])
        until(PATIENCE, "the marker", lambda: read(speaker, "orders")["stable"] == 2)
        # The coordinator does not know that `lost` has written to orders too.
        self.assertEqual([lost.put("other", 0, [b"lost"]), lost.write("orders", 0, [b"lost"]), slow.put("orders", 0, [b"slow"])], [0, 0, 0])

        def transactions(*words: str) -> subprocess.CompletedProcess[str]:
            ended: subprocess.CompletedProcess[str] = run("transactions", "--bootstrap-server", node.bootstrap, *words)
            return ended

        def hanging(*words: str) -> list[tuple[str, int, int]]:
            found = transactions("find-hanging", *words)
            self.assertEqual(found.returncode, 0, found.stderr)
            return [(row[0], int(row[2]), int(row[5])) for row in map(str.split, found.stdout.splitlines()[1:])]

        partition = ("--topic", "orders", "--partition", "0")
        self.assertEqual(hanging("--topic", "orders"), [])
        for scope in (("--topic", "orders"), partition, ("--broker-id", "1")):
            self.assertEqual(hanging(*scope, "--max-transaction-timeout", "0"), [("orders", lost.id, 2)])
        rows = map(str.split, transactions("describe-producers", *partition).stdout.splitlines()[1:])
        self.assertEqual({int(row[0]): row[5] for row in rows}, {done.id: "None", lost.id: "2", slow.id: "3"})

        for offset in (0, -1):  # -1 is how a broker says that a producer has no open transaction
            self.refused(transactions("abort", *partition, f"--start-offset={offset}"), 1, "Could not find any open transactions")
        by_producer = ("abort", *partition, "--producer-id", str(lost.id), "--coordinator-epoch", "0", "--producer-epoch")
        self.assertEqual(transactions(*by_producer, str(lost.epoch)).returncode, 0)
        until(PATIENCE, "the abort", lambda: read(speaker, "orders")["stable"] == 3)
        self.assertEqual((hanging(*partition, "--max-transaction-timeout", "0"), slow.end(True)), ([], 0))
        until(PATIENCE, "the commit", lambda: read(speaker, "orders")["stable"] == 6)
        self.assertEqual(read(speaker, "orders")["values"], [b"done", b"slow"])


if __name__ == "__main__":
    unittest.main()
