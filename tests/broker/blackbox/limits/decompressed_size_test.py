"""max.decompressed.message.bytes: what a producer may send, and a compaction that meets a larger record."""

import gzip
import struct
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.storage.tiering import Partition
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.config_requests import BROKER, SET, incremental_alter
from tests.harness.wire.kafka_wire import crc32c, leader_of
from tests.harness.wire.keyed_records import HEADER_BYTES, Record, batch_of, whole_batches

KEY, NONE, INVALID_RECORD, TIMESTAMP = "max.decompressed.message.bytes", 0, 87, 1_700_000_000_000


def plain(*sizes: int) -> bytes:
    return batch_of([Record(b"key", bytes(size), TIMESTAMP) for size in sizes])


def compressed(*sizes: int) -> bytes:
    batch = plain(*sizes)
    tail = struct.pack(">h", 1) + batch[23:HEADER_BYTES] + gzip.compress(batch[HEADER_BYTES:])
    return struct.pack(">qiibI", 0, 9 + len(tail), -1, 2, crc32c(tail)) + tail


class DecompressedSize(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.node = self.dev("--override", "log.cleaner.backoff.ms=20")
        self.connection = self.enterContext(self.node.connect())

    def create(self, topic: str, configs: dict[str, object]) -> Partition:
        log = Partition(self.node.port, topic)
        log.create({"retention.ms": -1} | configs)
        leader_of(self.connection, topic)
        return log

    def produce(self, topic: str, batch: bytes) -> int:
        return int(self.connection.produce_batch(topic, 0, batch)[0])

    def test_the_limit_of_a_topic_or_the_broker_applies_to_each_compressed_record(self) -> None:
        self.create("own", {KEY: 5000})
        self.create("default", {})
        self.assertEqual([self.produce("own", batch) for batch in (compressed(4000, 4000), compressed(10, 6000), plain(6000))],
                         [NONE, INVALID_RECORD, NONE])
        self.assertEqual(self.produce("default", compressed(6000)), NONE)
        self.assertEqual(incremental_alter(self.connection, [(BROKER, "", [(KEY, SET, "1000")])])[0][2], NONE)
        until(PATIENCE, "the broker's new limit", lambda: self.produce("default", compressed(2000)) == INVALID_RECORD)
        self.assertEqual(self.produce("own", compressed(2000)), NONE)

    def test_compaction_waits_for_a_higher_limit_and_lookups_do_not(self) -> None:
        log = self.create("table", {"internal.segment.bytes": 1000, "min.cleanable.dirty.ratio": 0})
        self.assertEqual({self.produce("table", batch) for batch in (compressed(6000), *[plain(600)] * 4)}, {NONE})
        log.configure({"cleanup.policy": "compact", KEY: 5000})
        self.node.wait_for(f"a record is larger than {KEY}")
        self.assertEqual(log.offset(TIMESTAMP), 0)

        def first_offset() -> int:
            return int.from_bytes(next(whole_batches(log.fetch(0)["Records"]))[:8])

        self.assertEqual(first_offset(), 0)
        log.configure({KEY: 7000})
        until(PATIENCE, "the compaction", lambda: first_offset() > 0)
        self.assertEqual(self.node.output.count(f"larger than {KEY}"), 1)
        self.assertNotIn("uncleanable", self.node.output)


if __name__ == "__main__":
    unittest.main()
