"""What earlier versions stored opens whole. tests/fixtures/data_format_1 was written by commit 6f77ab7 (docs/formats): a topic
with a hundred records in each codec, from an idempotent producer, and a clean stop. tests/fixtures/release_1_0_0 was written by
commit 72635fb, before a clean stop and before a power cut; record.py there has the records."""

import os
import shutil
import subprocess
import tarfile
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.faults.damage import content
from tests.harness.paths import FIXTURES
from tests.harness.waiting import PATIENCE
from tests.harness.wire.kafka_wire import fetch_when_led, produce_when_led
from tests.harness.wire.keyed_records import records_in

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
    def unpack(self, name: str) -> None:
        with tarfile.open(FIXTURES / "release_1_0_0" / f"{name}.tar.xz") as archive:
            for member in archive:
                member.uid, member.gid, member.uname, member.gname = os.getuid(), os.getgid(), "", ""
                archive.extract(member, self.folder)
        self.properties = self.config(log_retention_ms="-1", broker_session_timeout_ms="1000", broker_heartbeat_interval_ms="100")

    def assert_serves(self, end: int, recreated: list[bytes] | None = None) -> None:
        """Also after one more record in each partition, and a restart."""
        for count in (end, end + 1):
            node = self.server(self.properties)
            with node.connect() as client:
                def values(topic: str, index: int, start: int) -> list[bytes | None]:
                    return [record.value for record in records_in(fetch_when_led(client, topic, index, start)[2])]

                for index, start in enumerate(ORDERS_STARTS):
                    self.assertEqual(values("orders", index, start), [f"order {index}.{number}".encode() for number in range(start, count)])
                    self.assertEqual(produce_when_led(client, "orders", index, [f"order {index}.{count}".encode()]), (0, count))
                self.assertEqual(client.fetch("orders", 0, ORDERS_STARTS[0] - 1)[0], OFFSET_OUT_OF_RANGE)
                if recreated:
                    self.assertEqual(values("recreated", 0, 0), recreated)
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


if __name__ == "__main__":
    unittest.main(verbosity=2)
