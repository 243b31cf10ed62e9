"""Files beside a log that somebody or a power cut damaged: the log is whole, so every record is read back."""

import os
import re
import shutil
import signal
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.node import NodeProcess as Node
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.config_requests import SET, TOPIC, incremental_alter
from tests.harness.wire.kafka_wire import crc32c, fetch_when_led, produce_when_led

OK, STORAGE_ERROR = 0, 56
RECORDS = 60
GONE, EMPTY, BLANK, ZEROS, JUNK, SHORT = "gone", "empty", "a blank line", "zeros", "junk", "cut short"
ALL = (GONE, EMPTY, BLANK, ZEROS, JUNK, SHORT)
# Behind the last batch, where a write was under way.
ZEROS_BEHIND, JUNK_BEHIND, TORN_BEHIND = "zeros behind", "junk behind", "a batch cut short behind"
BEHIND = (ZEROS_BEHIND, JUNK_BEHIND, TORN_BEHIND)
METADATA, LOG = "__cluster_metadata-0", "kept-0"

# What lies beside the two logs and at their ends, and what may happen to it. Braces stand for the base offset of that segment.
CASES = [
    (LOG, "{last}.log", BEHIND),
    (METADATA, "00000000000000000000.log", BEHIND),
    (LOG, "leader-epoch-checkpoint", ALL),
    (LOG, "partition.metadata", (GONE, JUNK)),
    (LOG, "{second}.index", ALL),
    (LOG, "{second}.timeindex", ALL),
    (LOG, "{second}.snapshot", ALL),
    (LOG, "{last}.snapshot", (GONE, EMPTY, JUNK)),
    (".", "recovery-point-offset-checkpoint", ALL),
    (".", "replication-offset-checkpoint", ALL),
    (".", "log-start-offset-checkpoint", (EMPTY, JUNK)),
    (".", "highwater-replicas", (JUNK,)),
    (".", "bootstrap.checkpoint", ALL),
    (METADATA, "leader-epoch-checkpoint", ALL),
    (METADATA, "quorum-state", ALL),
    (METADATA, "partition.metadata", ALL),
    (METADATA, "recovery-point-offset-checkpoint", ALL),
    (METADATA, "00000000000000000000-0000000000.checkpoint", ALL),
]


def damage(path: str, how: str) -> None:
    content = b""
    if os.path.exists(path):
        with open(path, "rb") as file:
            content = file.read()
    if how == GONE:
        if os.path.exists(path):
            os.remove(path)
        return
    changed = {EMPTY: b"", BLANK: b"\n", ZEROS: bytes(8), JUNK: b"\xffjunk 1 2\n" * 5, SHORT: content[: len(content) // 2 + 1],
               ZEROS_BEHIND: content + bytes(1 << 20), JUNK_BEHIND: content + b"\xffjunk" * 99, TORN_BEHIND: content + content[:70]}
    with open(path, "wb") as file:
        file.write(changed[how])


class DamagedFiles(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.properties = self.config(log_flush_offset_checkpoint_interval_ms="20",
                                      replica_high_watermark_checkpoint_interval_ms="20")
        self.format(self.properties)
        node = self.server(self.properties)
        with node.connect() as client:
            self.assertEqual(client.create_topic("kept", 1), OK)
            answers = incremental_alter(client, [(TOPIC, "kept", [("internal.segment.bytes", SET, "10000")])])
            self.assertEqual(answers[0][2], OK)
            for number in range(RECORDS):
                produce_when_led(client, "kept", 0, [b"#%05d:" % number + b"x" * 1000])
        until(PATIENCE, "a checkpoint of the whole log", self.is_written_down)
        node.stop(signal.SIGKILL)
        self.whole = os.path.join(self.folder, "whole")
        shutil.copytree(self.data, self.whole)

    def is_written_down(self) -> bool:
        try:
            with open(os.path.join(self.data, "recovery-point-offset-checkpoint"), encoding="utf-8") as file:
                return f"kept 0 {RECORDS}\n" in file.read()
        except FileNotFoundError:
            return False

    def restore(self) -> None:
        shutil.rmtree(self.data)
        shutil.copytree(self.whole, self.data)

    def segments(self) -> list[str]:
        return sorted(name[:-4] for name in os.listdir(os.path.join(self.data, LOG)) if name.endswith(".log"))

    def read_all(self, node: Node, end: int = RECORDS) -> list[int]:
        """The numbers in the records, in their order."""
        values: list[int] = []
        with node.connect() as client:
            while len(values) < RECORDS:
                error, watermark, batches = fetch_when_led(client, "kept", 0, len(values))
                self.assertEqual((error, watermark), (OK, end))
                found = re.findall(rb"#(\d{5}):x{1000}", batches)
                self.assertTrue(found)
                values += map(int, found)
        return values

    def test_every_record_is_read_back_whatever_happened_to_the_files_beside_the_logs(self) -> None:
        segments = self.segments()
        self.assertGreater(len(segments), 4)
        names = {"second": segments[1], "last": segments[-1]}
        kinds = [(folder, name.format(**names), how) for folder, name, hows in CASES for how in hows]
        self.assertGreater(len(kinds), 20)
        for folder, name, how in kinds:
            with self.subTest(file=os.path.join(folder, name), how=how):
                self.restore()
                damage(os.path.join(self.data, folder, name), how)
                node = self.server(self.properties)
                self.assertEqual(self.read_all(node), list(range(RECORDS)))
                node.stop(signal.SIGKILL)
                node = self.server(self.properties)
                self.assertEqual(self.read_all(node), list(range(RECORDS)))
                node.stop(signal.SIGTERM)

    def test_log_starts_from_before_another_program_ran_hide_no_records(self) -> None:
        # Apache Kafka and older versions recreate a topic without updating our files.
        self.server(self.properties).stop(signal.SIGKILL)
        shutil.copy(os.path.join(self.whole, "highwater-replicas"), self.data)
        damage(os.path.join(self.data, "highwater-starting"), EMPTY)  # our registration would show that the list is an older copy
        starts = b"0\n1\nkept 0 3\n"
        with open(os.path.join(self.data, "highwater-log-starts"), "wb") as file:
            file.write(starts + b"%08x\n" % crc32c(starts))
        damage(os.path.join(self.data, LOG, "leader-epoch-checkpoint"), GONE)
        self.assertEqual(self.read_all(self.server(self.properties)), list(range(RECORDS)))

    def test_a_log_that_does_not_say_whose_it_is_stays_closed_and_tells_the_way_out(self) -> None:
        for how in (EMPTY, JUNK):
            self.restore()
            # The journal may still have entries, which would make a log without a topic id suspect.
            self.server(self.properties).stop(signal.SIGKILL)
            os.remove(os.path.join(self.data, "highwater-replicas"))  # as in a directory of Apache Kafka
            path = os.path.join(self.data, LOG, "partition.metadata")
            with open(path, encoding="utf-8") as file:
                good = file.read()
            damage(path, how)
            node = self.server(self.properties)
            with node.connect() as client:
                until(PATIENCE, "the log being closed", lambda: client.produce("kept", 0, [b"y"])[0] == STORAGE_ERROR)
            node.wait_for(f"kept-0 is offline: {path}: ")
            self.assertIn("with the id that kafka-topics --describe shows", node.output)
            node.stop(signal.SIGKILL)
            with open(path, "w", encoding="utf-8") as file:
                file.write(good)
            node = self.server(self.properties)
            self.assertEqual(self.read_all(node), list(range(RECORDS)))
            node.stop(signal.SIGKILL)

    def test_a_log_that_seems_to_have_lost_records_stays_closed_and_tells_the_way_out(self) -> None:
        checkpoint = os.path.join(self.data, "recovery-point-offset-checkpoint")
        with open(checkpoint, "w", encoding="utf-8") as file:
            file.write(f"0\n1\nkept 0 {RECORDS + 1}\n")
        node = self.server(self.properties)
        with node.connect() as client:
            until(PATIENCE, "the log being closed", lambda: client.produce("kept", 0, [b"y"])[0] == STORAGE_ERROR)
        node.wait_for(f"although everything below {RECORDS + 1} was flushed")
        node.wait_for(f"highwater accept-loss -c CONFIG {LOG}")
        node.stop(signal.SIGTERM)
        self.assertEqual(run("accept-loss", "-c", self.properties, LOG).returncode, 0)
        node = self.server(self.properties)
        with node.connect() as client:
            until(PATIENCE, "the skipped offset", lambda: fetch_when_led(client, "kept", 0, 0)[1] == RECORDS + 1)
        self.assertEqual(self.read_all(node, RECORDS + 1), list(range(RECORDS)))
        node.stop(signal.SIGKILL)


if __name__ == "__main__":
    unittest.main(verbosity=2)
