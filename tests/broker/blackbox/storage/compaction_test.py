"""A compacted log keeps the newest record of each key at its offset: on real nodes, also when they die in the middle."""

import os
import random
import signal
import struct
import time
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.config_requests import SET, TOPIC, incremental_alter
from tests.harness.wire.kafka_wire import Connection, crc32c, varint

OK = 0
KEYS = 1000
SEGMENT_BYTES = 200_000


def field(content: bytes | None) -> bytes:
    return varint(-1) if content is None else varint(len(content)) + content


def keyed_batch(records: list[tuple[bytes, bytes | None]]) -> bytes:
    """An uncompressed batch, magic 2; a value of None is a tombstone."""
    now = int(time.time() * 1000)
    body = bytearray()
    for delta, (key, value) in enumerate(records):
        record = b"\0" + varint(0) + varint(delta) + field(key) + field(value) + varint(0)
        body += varint(len(record)) + record
    count = len(records)
    tail = struct.pack(">hiqqqhii", 0, count - 1, now, now, -1, -1, -1, count) + body
    return struct.pack(">qiibI", 0, 4 + 1 + 4 + len(tail), -1, 2, crc32c(tail)) + tail


class Varints:
    def __init__(self, data: bytes, position: int) -> None:
        self.data, self.position = data, position

    def take(self) -> int:
        raw, shift = 0, 0
        while True:
            byte = self.data[self.position]
            self.position += 1
            raw |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return (raw >> 1) ^ -(raw & 1)

    def field(self) -> bytes | None:
        length = self.take()
        if length < 0:
            return None
        self.position += length
        return self.data[self.position - length : self.position]


def records_in(batches: bytes) -> tuple[dict[int, tuple[bytes, bytes | None]], int]:
    """Records by their offsets, and where the next fetch goes on."""
    found, at, following = {}, 0, -1
    while at + 61 <= len(batches):
        base, length = struct.unpack_from(">qi", batches, at)
        if at + 12 + length > len(batches):
            break
        last_delta, = struct.unpack_from(">i", batches, at + 23)
        count, = struct.unpack_from(">i", batches, at + 57)
        reader = Varints(batches, at + 61)
        for _ in range(count):
            end = reader.take() + reader.position
            reader.position += 1
            reader.take()
            offset = base + reader.take()
            key = reader.field()
            found[offset] = (key or b"", reader.field())
            reader.position = end
        following = base + last_delta + 1
        at += 12 + length
    return found, following


class Compaction(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.properties = self.config(log_cleaner_backoff_ms="20", log_segment_delete_delay_ms="0")
        self.format(self.properties)
        self.start()
        self.newest: dict[bytes, int] = {}
        self.end = 0

    def start(self) -> None:
        self.node = self.server(self.properties)
        self.client: Connection = self.node.connect()
        self.addCleanup(self.client.socket.close)

    def create(self, topic: str, **settings: str) -> None:
        self.assertEqual(self.client.create_topic(topic, 1), OK)
        changes = [(key.replace("_", "."), SET, value) for key, value in settings.items()]
        answers = incremental_alter(self.client, [(TOPIC, topic, [("cleanup.policy", SET, "compact"),
                                                                  ("internal.segment.bytes", SET, str(SEGMENT_BYTES)),
                                                                  ("min.cleanable.dirty.ratio", SET, "0.01"), *changes])])
        self.assertEqual([answer[2:] for answer in answers], [(OK, None)])

    def produce(self, topic: str, batches: int) -> None:
        """Batches of 1,000 records, each with every key once or more."""
        for _ in range(batches):
            keys = [b"key-%d" % random.randrange(KEYS) for _ in range(1000)]
            batch = keyed_batch([(key, b"%d" % (self.end + at)) for at, key in enumerate(keys)])

            def attempt(to_send: bytes = batch) -> bool:
                error, offset = self.client.produce_batch(topic, 0, to_send)
                self.assertTrue(error != OK or offset == self.end, offset)
                return error == OK

            until(PATIENCE, "the batch being taken", attempt)
            for at, key in enumerate(keys):
                self.newest[key] = self.end + at
            self.end += 1000

    def read(self, topic: str) -> dict[int, tuple[bytes, bytes | None]]:
        found: dict[int, tuple[bytes, bytes | None]] = {}
        offset = 0
        while offset < self.end:
            error, _, batches = self.client.fetch(topic, 0, offset)
            if error != OK:
                time.sleep(0.01)
                continue
            some, following = records_in(batches)
            self.assertGreater(following, offset)
            found.update(some)
            offset = following
        return found

    def check(self, topic: str) -> dict[int, tuple[bytes, bytes | None]]:
        found = self.read(topic)
        for offset, (_, value) in found.items():
            self.assertEqual(value, b"%d" % offset)
        newest = {key: offset for offset, (key, _) in sorted(found.items())}
        self.assertEqual(newest, self.newest)
        return found

    def files(self, topic: str) -> list[str]:
        return sorted(os.listdir(os.path.join(self.data, f"{topic}-0")))

    def active_base(self, topic: str) -> int:
        return int(max(name for name in self.files(topic) if name.endswith(".log"))[:20])

    def wait_until_compacted(self, topic: str) -> None:
        def is_compacted() -> bool:
            base = self.active_base(topic)
            old = [key for offset, (key, _) in self.check(topic).items() if offset < base]
            return len(old) == len(set(old))

        until(PATIENCE, "old segments holding one record of each key", is_compacted)

    def test_a_deleted_value_is_erased_within_the_maximum_lag_without_another_append(self) -> None:
        self.create("people", max_compaction_lag_ms="500")
        batch = keyed_batch([(b"a", b"private"), (b"a", None)])
        until(PATIENCE, "the batch being taken", lambda: self.client.produce_batch("people", 0, batch)[0] == OK)
        self.end = 2
        until(PATIENCE, "the tombstone alone", lambda: self.read("people") == {1: (b"a", None)})

    def test_old_segments_hold_one_record_of_each_key_also_after_kills_in_the_middle(self) -> None:
        self.create("table")
        self.produce("table", 100)
        self.wait_until_compacted("table")
        self.node.wait_for("cleaned log table-0 (dirty section = [")
        with open(os.path.join(self.data, "cleaner-offset-checkpoint"), encoding="ascii") as file:
            lines = file.read().splitlines()
        self.assertEqual(lines[:2], ["0", "1"])
        self.assertRegex(lines[2], r"^table 0 \d+$")
        for number in (signal.SIGTERM, signal.SIGKILL, signal.SIGKILL, signal.SIGKILL, signal.SIGTERM):
            self.produce("table", 20)
            if number == signal.SIGKILL:
                until(PATIENCE, "a pass being under way or over",
                      lambda: any(name.endswith((".cleaned", ".swap")) for name in self.files("table"))
                      or self.active_base("table") // 1000 * 1000 <= self.cleaned_to("table") + 1000)
            self.node.stop(number)
            self.start()
            self.check("table")
        self.wait_until_compacted("table")
        # A new segment serves reads before its files have their final names. The checkpoint is written after that.
        until(PATIENCE, "the last pass ending", lambda: self.cleaned_to("table") == self.active_base("table"))
        self.assertFalse([name for name in self.files("table") if name.endswith((".cleaned", ".swap"))])

    def cleaned_to(self, topic: str) -> int:
        with open(os.path.join(self.data, "cleaner-offset-checkpoint"), encoding="ascii") as file:
            return next((int(line.split()[2]) for line in file if line.startswith(topic + " ")), 0)

    def test_a_tombstone_takes_its_record_along_and_goes_with_the_second_pass(self) -> None:
        self.create("deleted", delete_retention_ms="0")
        value = b"x" * 10_000

        def produce(records: list[tuple[bytes, bytes | None]]) -> None:
            error, _ = self.client.produce_batch("deleted", 0, keyed_batch(records))
            self.assertEqual(error, OK)
            self.end += len(records)

        until(PATIENCE, "the partition being led",
              lambda: self.client.produce_batch("deleted", 0, keyed_batch([(b"gone", b"once")]))[0] == OK)
        self.end = 1
        produce([(b"gone", None)])

        def is_gone() -> bool:
            produce([(b"other", value)])
            return all(key != b"gone" for key, _ in self.read("deleted").values())

        until(PATIENCE, "the tombstone going", is_gone)


if __name__ == "__main__":
    unittest.main(verbosity=2)
