"""What earlier versions stored in a log directory opens whole. tests/fixtures/data_format_1 was written by commit 6f77ab7: a topic with a
hundred records in each codec, from an idempotent producer, and a clean stop. tests/fixtures/record has the content of the releases' archives."""

import ast
import json
import os
import shutil
import subprocess
import unittest
from contextlib import closing
from pathlib import Path

from tests.fixtures.record import coordinators, manifest
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.faults.damage import content
from tests.harness.node import SINGLE_NODE
from tests.harness.paths import FIXTURES
from tests.harness.releases import FIRST, unpack
from tests.harness.storage.tiered_restore import shown
from tests.harness.storage.tiering import EARLIEST, Partition
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import fields
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import produce_when_led
from tests.harness.wire.txn_client import Producer
from tests.harness.wire.wide_topics import end_offsets

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
STORED = sorted(f"{codec} {number:03}" for codec in CODECS for number in range(1, 101))
ORDERS_STARTS = (5, 0, 0, 0)
OFFSET_OUT_OF_RANGE = 1


class OldData(NodeTest):
    def stored(self) -> list[str]:
        node = self.server(self.config(log_retention_ms="-1"))
        done = subprocess.run(["kcat", "-C", "-b", f"127.0.0.1:{node.port}", "-t", "codecs", "-o", "beginning", "-e", "-q"],
                              capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, 0, done.stderr + node.output)
        self.assertNotIn("WARN", node.output)
        node.stop()
        return sorted(done.stdout.splitlines())

    def test_format_1_opens_after_a_clean_stop(self) -> None:
        shutil.copytree(os.path.join(FIXTURES, "data_format_1"), self.data)
        self.assertEqual(self.stored(), STORED)
        self.assertEqual(self.stored(), STORED)

    def test_format_1_opens_after_a_crash(self) -> None:
        shutil.copytree(os.path.join(FIXTURES, "data_format_1"), self.data)
        os.remove(os.path.join(self.data, ".kafka_cleanshutdown"))
        self.assertEqual(self.stored(), STORED)


class FirstRelease(NodeTest):
    release = FIRST
    maxDiff = None

    def unpack(self, name: str) -> None:
        unpack(self.release, name, self.folder)
        self.properties = self.config(log_retention_ms="-1", broker_session_timeout_ms="1000", broker_heartbeat_interval_ms="100")

    def assert_serves(self, end: int, recreated: list[bytes] | None = None) -> None:
        """Also after one more record in each partition, and a restart."""
        for count in (end, end + 1):
            node = self.server(self.properties)
            with node.connect() as client:
                for index, start in enumerate(ORDERS_STARTS):
                    self.assertEqual(Partition(node.port, "orders", index).values(start), [f"order {index}.{number}".encode() for number in range(start, count)])
                    self.assertEqual(produce_when_led(client, "orders", index, [f"order {index}.{count}".encode()]), (0, count))
                self.assertEqual(client.fetch("orders", 0, ORDERS_STARTS[0] - 1)[0], OFFSET_OUT_OF_RANGE)
                if recreated:
                    self.assertEqual(Partition(node.port, "recreated").values(), recreated)
            self.assertEqual(node.stop(), 0)
            self.assertNotRegex(node.output, "ERROR|is suspect")

    def test_its_directory_opens_after_a_clean_stop(self) -> None:
        self.unpack("clean_stop")
        self.assert_serves(20)

    def test_its_journal_is_replayed_after_a_power_cut(self) -> None:
        self.unpack("power_cut")
        for index in range(len(ORDERS_STARTS)):
            self.assertNotIn(f"order {index}.49".encode(), content(os.path.join(self.data, f"orders-{index}", f"{0:020}.log")))
        self.assert_serves(50, [b"kept"])

    def test_its_files_show_that_a_folder_is_lost(self) -> None:
        self.unpack("clean_stop")
        shutil.rmtree(os.path.join(self.data, "orders-1"))
        self.server(self.properties).wait_for("orders-1 is suspect")

    def test_its_groups_transactions_and_metadata_are_loaded(self) -> None:
        unpack(self.release, "coordinators", self.folder)
        node = self.server(self.config(**SINGLE_NODE | coordinators.SETTINGS))
        speaker = self.enterContext(closing(Speaker(node.port)))
        table = Partition(node.port, "table")
        self.assertEqual(list(shown(table)), [(offset, b"%05d" % offset * 118) for offset in (10, 11, 12)])
        described = [coordinators.describe(speaker), ast.literal_eval(Path(self.folder, "described").read_text())]
        for topics in fields(described, "RepartitionSourceTopics", "StateChangelogTopics"):
            for topic in topics:
                del topic["Partitions"]  # not stored: a coordinator derives them at the next heartbeat
        self.assertEqual(*described)

        successor, ledger = Producer(speaker, "etl", joins=True), Partition(node.port, "ledger")
        self.assertEqual((successor.begin(), successor.put("ledger", 0, [b"new"]), successor.end(True)), (0, 0, 0))
        self.assertEqual(successor.id, 0)
        until(PATIENCE, "the last marker", lambda: (found := ledger.fetch(0))["LastStableOffset"] == found["HighWatermark"] == 10)
        self.assertEqual([value for _, value in shown(ledger)], [b"first", b"second", b"new"])

        session = coordinators.share_session(speaker, node.port)
        self.addCleanup(session.speaker.close)
        self.assertEqual(until(PATIENCE, "the released records", session.take), [(0, 0, 2), (3, 3, 2)])
        if self.release != FIRST:
            letters = Partition(node.port, "dlq.jobs")
            letters.create({"errors.deadletterqueue.group.enable": "true"})
            self.assertEqual(until(PATIENCE, "the dead letter", letters.values)[0], b"c")


class Release110(FirstRelease):
    release = "1.1.0"

    def test_every_line_of_its_manifest_has_its_effect(self) -> None:
        def unreadable() -> set[str]:
            problems = json.loads(run("status", "-b", node.bootstrap, "-o", "json").stdout)["problems"]
            return set(fields([problem for problem in problems if problem["code"] == "unreadable_partitions"], "topic"))

        unpack(self.release, "manifest", self.folder)
        node = self.server(self.config(**manifest.SETTINGS))
        node.wait_for("refused-0 is suspect")
        node.wait_for(" cleanly closed logs")
        with node.connect() as client:
            self.assertEqual(until(PATIENCE, "the ends", lambda: end_offsets(client, "wide", manifest.WIDE)), [10] + [0] * (manifest.WIDE - 1))
            self.assertEqual(produce_when_led(client, "accepted", 0, [b"new"]), (0, 10))
        self.assertEqual(list(shown(Partition(node.port, "accepted"))), [*enumerate(manifest.VALUES[:5]), (10, b"new")])
        self.assertEqual(Partition(node.port, "wide").values(), manifest.VALUES)
        self.assertEqual(Partition(node.port, "trimmed").offset(EARLIEST), 4)
        until(PATIENCE, "the damaged segment, which nobody has read", lambda: unreadable() == {"damaged"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
