"""A log has an end: real nodes delete old segments by size and by age, and what went stays away, also after a kill."""

import os
import signal
import struct
import subprocess
import time
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.config_requests import BROKER, DELETE, SET, TOPIC, incremental_alter
from tests.harness.wire.kafka_wire import Connection, fetch_when_led, record_batch, settle, string

OK, OUT_OF_RANGE = 0, 1
EARLIEST, LATEST = -2, -1
HOUR_MS = 3_600_000
SEGMENT_BYTES = 20_000


def offset_at(client: Connection, topic: str, partition: int, timestamp: int) -> int | None:
    """As clients that reset: of EARLIEST, LATEST or a time; none until the partition has a leader."""
    body = struct.pack(">ii", -1, 1) + string(topic) + struct.pack(">iiq", 1, partition, timestamp)
    answer = client.call(2, 1, body)
    answer.take("i"), answer.string(), answer.take("i")
    _, error, _, offset = answer.take("ihqq")
    return offset if error == OK else None


class RollJitter(NodeTest):
    def test_jitter_is_never_longer_than_the_time_of_a_segment(self) -> None:
        properties = self.config(log_roll_ms="600000", log_roll_jitter_hours="24")
        self.format(properties)
        client = self.server(properties).connect()
        self.addCleanup(client.socket.close)
        self.assertEqual(client.create_topic("calm", 1), OK)
        until(PATIENCE, "the log being open", lambda: offset_at(client, "calm", 0, LATEST) == 0)
        for number in range(300):
            batch = record_batch([b"%d" % number], int(time.time() * 1000))
            self.assertEqual(client.produce_batch("calm", 0, batch), (OK, number))
        logs = [name for name in os.listdir(os.path.join(self.data, "calm-0")) if name.endswith(".log")]
        self.assertEqual(len(logs), 1)


class Retention(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.properties = self.config(log_retention_check_interval_ms="20", log_initial_task_delay_ms="0",
                                      log_segment_delete_delay_ms="0")
        self.format(self.properties)
        self.start()

    def start(self) -> None:
        self.node = self.server(self.properties)
        self.client = self.node.connect()
        self.addCleanup(self.client.socket.close)

    def alter(self, kind: int, name: str, *changes: tuple[str, int, str | None]) -> None:
        answers = incremental_alter(self.client, [(kind, name, list(changes))])
        self.assertEqual([answer[2:] for answer in answers], [(OK, None)])

    def create(self, topic: str, partitions: int = 1, **settings: str) -> None:
        self.assertEqual(self.client.create_topic(topic, partitions), OK)
        changes = [(key.replace("_", "."), SET, value) for key, value in settings.items()]
        self.alter(TOPIC, topic, ("internal.segment.bytes", SET, str(SEGMENT_BYTES)), *changes)
        for partition in range(partitions):
            until(PATIENCE, "the log being open", lambda at=partition: offset_at(self.client, topic, at, LATEST) == 0)

    def append(self, topic: str, partition: int = 0, age_ms: int = 0) -> int:
        batch = record_batch([b"x" * 1000], int(time.time() * 1000) - age_ms)
        error, offset = self.client.produce_batch(topic, partition, batch)
        self.assertEqual(error, OK)
        return offset

    def bytes_of(self, topic: str, partition: int) -> int:
        folder = os.path.join(self.data, f"{topic}-{partition}")
        size = 0
        for name in os.listdir(folder):
            try:
                size += os.path.getsize(os.path.join(folder, name)) if ".log" in name else 0
            except FileNotFoundError:
                pass  # it has just gone
        return size

    def start_of(self, topic: str, partition: int = 0) -> int:
        """Once the log is open."""
        told: list[int | None] = []

        def look() -> bool:
            told.append(offset_at(self.client, topic, partition, EARLIEST))
            return told[-1] is not None

        until(PATIENCE, "the log being open", look)
        return told[-1] or 0

    def first_offset_of_kcat(self, topic: str) -> int:
        read = subprocess.run(["kcat", "-C", "-b", f"127.0.0.1:{self.node.port}", "-t", topic, "-p", "0", "-o", "1", "-e", "-q",
                               "-X", "auto.offset.reset=earliest", "-f", "%o\n"], capture_output=True, timeout=PATIENCE)
        self.assertEqual(read.returncode, 0, read.stderr.decode())
        return int(read.stdout.split()[0])

    def test_under_steady_load_a_log_keeps_its_size_and_what_went_never_comes_back(self) -> None:
        bound = 3 * SEGMENT_BYTES
        self.create("steady", 3, retention_bytes=str(bound))
        for _ in range(400):
            for partition in range(3):
                self.append("steady", partition)
            # The next check comes soon, whatever else the machine does.
            until(PATIENCE, "every log being within its bound and a segment",
                  lambda: all(self.bytes_of("steady", partition) <= bound + SEGMENT_BYTES for partition in range(3)))
        starts = [self.start_of("steady", partition) for partition in range(3)]
        for partition, start in enumerate(starts):
            self.assertGreater(start, 300)
            self.assertGreaterEqual(self.bytes_of("steady", partition), bound - SEGMENT_BYTES)
            self.assertEqual(self.client.fetch("steady", partition, 0)[0], OUT_OF_RANGE)
            self.assertEqual(self.client.fetch("steady", partition, start)[0], OK)
        # A consumer that wants to go on where nothing is any more begins with the oldest record that is there.
        self.assertEqual(self.first_offset_of_kcat("steady"), starts[0])
        for words in ("Incremented log start offset to ", " due to segment deletion",
                      f"due to log retention size {bound} breach. Log size after deletion will be "):
            self.node.wait_for(words)
        for number in (signal.SIGKILL, signal.SIGKILL, signal.SIGTERM):
            self.node.stop(number)
            self.start()
            for partition, start in enumerate(starts):
                error, watermark, _ = fetch_when_led(self.client, "steady", partition, start - 1)
                self.assertEqual(error, OUT_OF_RANGE)
                self.assertGreaterEqual(self.start_of("steady", partition), start)
                self.assertEqual(offset_at(self.client, "steady", partition, LATEST), 400)

    def test_records_go_when_all_of_their_segment_is_old_the_last_segment_too(self) -> None:
        self.create("aging", retention_ms="-1")
        for _ in range(60):
            self.append("aging", age_ms=HOUR_MS)
        self.alter(TOPIC, "aging", ("retention.ms", SET, str(2 * HOUR_MS)))
        self.append("aging")
        self.assertEqual(self.start_of("aging"), 0)
        self.alter(TOPIC, "aging", ("retention.ms", SET, str(HOUR_MS // 2)))
        until(PATIENCE, "old segments going", lambda: self.start_of("aging") > 0)
        # The youngest record keeps those beside it.
        self.assertLess(self.start_of("aging"), 60)
        self.assertEqual(self.client.fetch("aging", 0, 60)[0], OK)
        self.alter(TOPIC, "aging", ("retention.ms", SET, "1"))
        until(PATIENCE, "everything going", lambda: self.start_of("aging") == 61)
        self.assertEqual(self.append("aging"), 61)
        self.node.wait_for("due to log retention time 1ms breach based on the largest record timestamp in the segment")
        self.node.stop(signal.SIGKILL)
        self.start()
        self.assertGreaterEqual(self.start_of("aging"), 61)

    def test_a_default_of_all_topics_acts_while_the_node_runs_and_compacted_ones_lose_nothing(self) -> None:
        for topic in ("plain", "compacted"):
            self.create(topic)
            for _ in range(30):
                self.append(topic, age_ms=HOUR_MS)
        self.alter(TOPIC, "compacted", ("cleanup.policy", SET, "compact"))
        self.alter(BROKER, "", ("log.retention.ms", SET, "1"), ("log.retention.bytes", SET, "1"))
        until(PATIENCE, "the records going", lambda: self.start_of("plain") == 30)
        self.alter(BROKER, "", ("log.retention.ms", DELETE, None), ("log.retention.bytes", DELETE, None))
        settle(self.client)
        self.append("plain")
        self.assertEqual(self.start_of("plain"), 30)
        self.assertEqual(self.start_of("compacted"), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
