"""One node keeps the last copy of its tiered records when objects are lost or damaged, and reports what it finds."""

import unittest

from tests.harness.cases.tiered_case import DISABLED, TOPIC, OneNodeTest, flip
from tests.harness.storage.tiering import EARLIEST
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, delete_records

MAX_TIMESTAMP, FIRST_TIMESTAMP = -3, 1_700_000_000_000


class OneNode(OneNodeTest):
    def test_incomplete_segments_are_uploaded_again_before_their_last_copy_is_removed(self) -> None:
        self.start({})
        self.write(44)
        self.wait_uploaded(41)
        harmed = {(int(path.name[:20]) // 6, path.suffix[1:]): path for path in self.objects()}
        for key in ((0, "log"), (1, "indexes"), (2, "rsm-manifest")):
            harmed[key].unlink()
        for key, change in (((3, "log"), -1), ((4, "log"), 1), ((5, "indexes"), -1), ((6, "rsm-manifest"), -1)):
            data = harmed[key].read_bytes()
            harmed[key].write_bytes((data + b"?")[:len(data) + change])
        self.log.configure({"local.retention.bytes": 1})
        self.log.wait_tiered(41)
        self.assertEqual(self.log.values(), self.written)
        self.assertIn("uploaded again", self.process.output)
        until(PATIENCE, "the deletion of the replaced segments", lambda: not set(harmed.values()) & set(self.objects()))
        self.assertGreaterEqual(self.metric("replaced_segments_total"), 7)
        self.restart()
        self.assertEqual([self.log.offset(EARLIEST), self.log.values(), len(self.objects())], [0, self.written, 7 * 3])
        self.wait_status(0, set())

    def test_the_audit_replaces_what_is_still_local_and_reports_the_rest(self) -> None:
        self.start({"local.retention.bytes": 1})
        self.write(8)
        self.log.wait_tiered(5)
        self.log.configure({"local.retention.bytes": -2})
        self.write(12)
        self.wait_uploaded(17)
        remote_only, *_ = before = self.objects()
        content = remote_only.read_bytes()
        for path in (remote_only, *before[3:6]):
            path.unlink()
        until(PATIENCE, "another upload", lambda: len(self.objects()) == 8)
        self.wait_status(3, {"remote_records_missing"})
        self.assertEqual(self.metric("missing_segments"), 1)
        self.process.wait_for(f"{remote_only.name} does not exist")
        remote_only.write_bytes(content)
        self.wait_status(0, set())
        self.log.configure({"local.retention.bytes": 1})
        self.log.wait_tiered(17)
        self.assertEqual(self.log.values(), self.written)

    def assert_audit_finds_wrong_sizes(self, settings: dict[str, object]) -> None:
        self.start({"local.retention.bytes": 1}, settings)
        self.write(8)
        self.log.wait_tiered(5)
        self.log.configure({"local.retention.bytes": -2})
        self.write(6)
        self.wait_uploaded(11)
        remote_only, local = self.objects()[1::3]
        replaced = set(self.objects()[3:])
        content = remote_only.read_bytes()
        for path in (remote_only, local):
            path.write_bytes(path.read_bytes()[:-1])
        self.restart()
        self.wait_status(3, {"remote_records_missing"})
        self.process.wait_for(f"{remote_only.name}: the object is damaged")
        remote_only.write_bytes(content)
        self.wait_status(0, set())
        until(PATIENCE, "the deletion of the replaced segment", lambda: not replaced & set(self.objects()))
        self.assertEqual([self.log.values(), len(self.objects())], [self.written, 6])

    def test_the_audit_finds_objects_of_the_wrong_size(self) -> None:
        self.assert_audit_finds_wrong_sizes({})

    def test_the_audit_finds_compressed_objects_of_the_wrong_size(self) -> None:
        self.assert_audit_finds_wrong_sizes({"rsm.config.compression.enabled": "true"})

    def test_damage_that_keeps_the_size_is_found_before_the_last_copy_is_removed(self) -> None:
        self.start({})
        self.write(20)
        self.wait_uploaded(17)
        harmed = [self.objects()[at] for at in (1, 4, 6)]
        for path, position in zip(harmed, (1000, 15, -1)):  # a record; a leader epoch, which no batch's checksum covers; an index
            flip(path, position)
        self.log.configure({"local.retention.bytes": 1})
        self.log.wait_tiered(17)
        self.assertEqual(self.log.values(), self.written)
        until(PATIENCE, "the deletion of the replaced segments", lambda: not set(harmed) & set(self.objects()))

    def test_deletions_resume_when_the_unrecorded_segment_is_gone(self) -> None:
        self.start({"local.retention.bytes": 1})
        self.write(20)
        self.log.wait_tiered(17)
        foreign = [path.with_name(f"{18:020}-{'C' * 21}A{path.suffix}") for path in self.objects()[:3]]
        for path in foreign:
            path.write_text("of another writer")
        with Connection(self.node.port) as client:
            self.assertEqual(delete_records(client, TOPIC, 0, 12), (0, 12))
        self.wait_status(2, {"second_writer"})
        self.assertEqual([self.metric("foreign_segments"), len(self.objects())], [1, 4 * 3])
        for path in foreign:
            path.unlink()
        until(PATIENCE, "the deletions", lambda: len(self.objects()) == 3)
        self.wait_status(0, set())

    def test_a_deletion_that_has_begun_is_finished_without_its_setting(self) -> None:
        self.start({"local.retention.bytes": 1})
        self.write(20)
        self.log.wait_tiered(17)
        away = self.root.rename(f"{self.folder}/away")
        self.log.configure(DISABLED)
        self.process.wait_for("is delayed")
        self.log.configure({"remote.log.delete.on.disable": "false"})
        self.assertEqual(self.node.stop(), 0)
        away.rename(self.root)
        self.node.start()
        until(PATIENCE, "an empty store", lambda: not self.objects())
        self.assertEqual(self.log.values(18), self.written[18:])

    def test_failing_uploads_degrade_the_status(self) -> None:
        self.start({"local.retention.bytes": 1})
        away = self.root.rename(f"{self.folder}/away")
        self.write(8)
        self.wait_status(2, {"store_failing"})
        self.assertGreater(self.metric("failing_seconds"), 0)
        away.rename(self.root)
        self.log.wait_tiered(5)
        self.wait_status(0, set())

    def test_the_largest_timestamp_is_found_in_either_tier(self) -> None:
        self.start({"local.retention.bytes": 1})
        for later in (1, 90, 2, 80, 3, 80, 4, 70, *range(10, 22)):
            self.write(1, FIRST_TIMESTAMP + later)
        self.log.wait_tiered(17)
        self.assertEqual(self.log.offset(MAX_TIMESTAMP), 1)
        for start, largest in ((2, 3), (4, 5), (6, 7), (8, 19)):  # the segment's largest timestamp is that of a deleted record
            with Connection(self.node.port) as client:
                self.assertEqual(delete_records(client, TOPIC, 0, start), (0, start))
            self.assertEqual(self.log.offset(MAX_TIMESTAMP), largest)
        self.write(7, FIRST_TIMESTAMP + 21)
        self.log.wait_tiered(23)
        self.assertEqual(self.log.offset(MAX_TIMESTAMP), 19)


if __name__ == "__main__":
    unittest.main(verbosity=2)
