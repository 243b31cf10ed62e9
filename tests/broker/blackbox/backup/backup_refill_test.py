"""`highwater accept-loss --backup` for a compacted log, and with backups that have lost files."""

import os
import shutil
import unittest
from pathlib import Path

from tests.broker.support.backup_manifest import forget_log_ends
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.faults import damage
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.storage.tiered_restore import shown
from tests.harness.storage.tiering import LATEST, FetchError, Partition
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

RECORDS = 26
# Compaction removes these offsets: amid a segment, at its end, and at the start of the next.
REPLACED = (2, 3, 5, 6, 7, 16, 17)
KEPT = [offset for offset in range(RECORDS) if offset not in REPLACED]


class BackupRefill(NodeTest):
    """Six records fill a segment. `table` is compacted, and `events` is not."""

    def setUp(self):
        super().setUp()
        self.node = Node(self.folder, BINARY, {"highwater.cores": 1, "log.cleaner.backoff.ms": 50, "log.retention.ms": -1})
        self.addCleanup(self.node.kill)
        self.node.format()
        self.node.start()
        for topic, policy in (("table", "compact"), ("events", "delete")):
            self.log(topic).create({"internal.segment.bytes": 4100, "cleanup.policy": policy, "min.cleanable.dirty.ratio": 0})
            with Connection(self.node.port) as client:
                for offset in range(RECORDS):
                    key = b"%02d" % (18 if offset in REPLACED else offset)
                    self.assertEqual(client.produce_batch(topic, 0, damage.keyed_batch([(key, b"x" * 600)])), (0, offset))
        until(PATIENCE, "the compaction", lambda: self.offsets("table") == KEPT)
        self.backup = self.back_up("monday")

    def log(self, topic):
        return Partition(self.node.port, topic, 0)

    def offsets(self, topic):
        return [offset for offset, _ in shown(self.log(topic))]

    def back_up(self, name):
        """A default backup, copied to where it shares no file with the node."""
        linked, path = os.path.join(self.folder, "linked"), os.path.join(self.folder, name)
        self.assertEqual(run("backup", "-c", self.node.config, linked).returncode, 0)
        shutil.copytree(linked, path)
        shutil.rmtree(linked)
        return path

    def segments(self, topic):
        return sorted(Path(self.backup, "dir-0", f"{topic}-0").glob("*.log"))

    def refill(self, topic, *backups):
        """Removes the folder, and follows the manual. Returns the output of the dry run and of the real one."""
        self.node.stop()
        shutil.rmtree(os.path.join(self.node.data, f"{topic}-0"))
        self.node.start().wait_for(f"{topic}-0 is suspect")
        self.assertEqual(self.node.stop(), 0)
        command = ["accept-loss", "-c", self.node.config, f"{topic}-0", *(word for one in backups for word in ("--backup", one))]
        results = [run(*command, "--dry-run"), run(*command)]
        self.assertEqual([done.returncode for done in results], [0, 0], results)
        self.node.start()
        until(PATIENCE, "the end of the log", lambda: self.log(topic).offset(LATEST) == RECORDS)
        return [done.stdout for done in results]

    def assert_healthy_with(self, topic, offsets):
        self.assertEqual(self.offsets(topic), offsets)
        until(PATIENCE, "a healthy node", lambda: run("status", "-b", self.node.bootstrap).returncode == 0)

    def test_the_gaps_of_a_compacted_log_are_no_loss(self):
        for output in self.refill("table", self.backup):
            self.assertIn("offsets 0 to 25 are restored", output)
            self.assertNotRegex(output, "lost|damaged|assigned again")
        self.assert_healthy_with("table", KEPT)

    def test_the_same_holds_if_its_policy_has_changed(self):
        self.log("table").configure({"cleanup.policy": "delete"})
        self.assertNotRegex(self.refill("table", self.backup)[1], "lost|damaged")
        self.assert_healthy_with("table", KEPT)

    def test_a_compacted_log_loses_only_what_is_damaged(self):
        damage.flip([(str(self.segments("table")[0]), 100, 0)])
        self.assertRegex(self.refill("table", self.backup)[1], r"(?s)^[^\n]* is damaged.*offsets 0 to 0 are lost")
        self.assert_healthy_with("table", KEPT[1:])

    def test_topic_restore_says_what_compaction_may_hide(self):
        command = ("topic", "restore", "table", "--backup", self.back_up("sound"), "-b", self.node.bootstrap, "--dry-run")
        self.assertNotRegex(run(*command).stdout, "lacks|deleted keys")
        self.backup = self.back_up("newer")
        damage.flip([(str(self.segments("table")[0]), 100, 0)])
        mixed = run(*command, "--backup", self.backup, "--to", "mixed")
        self.assertEqual((mixed.returncode, "deleted keys may come back" in mixed.stderr), (1, True), mixed.stderr)
        self.refill("table", self.backup)
        self.assertIn("the log lacks 1 of these records", run(*command).stdout)

    def test_a_batch_that_has_moved_within_a_gap_of_a_linked_segment_is_noticed(self):
        sound = self.back_up("sunday")
        first = self.segments("table")[0]
        second_batch = 12 + int.from_bytes(first.read_bytes()[8:12])
        damage.flip([(str(first), second_batch + 7, 1)])  # from 1 to 3
        self.refused(run("backup", "--verify", self.backup), 1, "wrong checksum")
        done = run("topic", "restore", "table", "--to", "other", "--backup", self.backup, "-b", self.node.bootstrap, "--dry-run")
        self.assertIn("may have wrong offsets", done.stdout + done.stderr)
        self.assertIn(f"{first} is damaged, so it is not used", self.refill("table", self.backup, sound)[1])
        self.assert_healthy_with("table", KEPT)

    def test_a_backup_with_missing_and_cut_files_gives_back_the_rest(self):
        self.segments("table")[0].unlink()
        first, second, *_ = self.segments("events")
        os.truncate(first, first.stat().st_size // 2 + 100)
        second.unlink()
        self.assertRegex(self.refill("events", self.backup)[1], "(?s)offsets 3 to 5 are lost.*offsets 6 to 11 are lost")
        self.assert_healthy_with("events", [*range(3), *range(12, RECORDS)])

    def test_a_missing_segment_of_a_compacted_log_is_reported(self):
        first, second, *_ = self.segments("table")
        first.unlink()
        dry_run, output = self.refill("table", self.backup)
        self.assertIn(f"{first} is damaged; its records can be restored only from another backup", dry_run)
        self.assertIn(f"offsets 0 to {int(second.stem) - 1} are lost", output)
        self.assert_healthy_with("table", [offset for offset in KEPT if offset >= int(second.stem)])

    def remove_segment(self, path):
        for file in Path(path).parent.glob(Path(path).stem + ".*"):
            file.unlink()

    def test_a_compacted_log_names_the_offsets_of_a_lost_segment_and_gets_its_end_back(self):
        self.assertEqual(self.node.stop(), 0)
        segments = damage.segments(self.node, "table-0")
        begin, end = (int(Path(path).stem) for path in segments[1:3])
        self.remove_segment(segments[1])
        self.remove_segment(segments[-1])
        for options in (["--dry-run"], []):
            done = run("accept-loss", "-c", self.node.config, "table-0", "--backup", self.backup, *options)
            self.assertRegex(done.stdout, f"(?s)offsets {begin} to {end - 1} stay in the backup.*to 25 are restored.*offsets {begin} to {end - 1} are lost")
        self.node.start()
        self.assert_healthy_with("table", [offset for offset in KEPT if not begin <= offset < end])

    def test_a_compacted_log_names_the_offsets_behind_a_cut_between_two_batches(self):
        self.assertEqual(self.node.stop(), 0)
        self.assertNotIn("lost", run("accept-loss", "-c", self.node.config, "table-0", "--dry-run").stdout)
        first, second, *_ = damage.segments(self.node, "table-0")
        os.truncate(first, damage.batches(self.node, "table-0")[1].position)
        end = int(Path(second).stem)
        self.assertIn(f"offsets 1 to {end - 1} are lost", run("accept-loss", "-c", self.node.config, "table-0").stdout)
        self.node.start()
        self.assert_healthy_with("table", [offset for offset in KEPT if not 1 <= offset < end])

    def test_a_backup_that_has_the_nodes_damage_gives_way_to_a_sound_one(self):
        self.assertEqual(self.node.stop(), 0)
        damage.flip([(damage.segments(self.node, "table-0")[0], 100, 0)])
        later = self.back_up("tuesday")
        self.assertNotIn("are lost", self.refill("table", later, self.backup)[1])
        self.assert_healthy_with("table", KEPT)

    def test_a_backup_names_the_known_damage_of_a_linked_segment(self):
        self.assertEqual(self.node.stop(), 0)
        damage.flip([(damage.segments(self.node, "events-0")[0], 100, 0)])
        process = self.node.start()
        until(PATIENCE, "the leader", lambda: self.log("events").offset(LATEST) == RECORDS)
        self.assertRaises(FetchError, self.log("events").fetch, 0)
        process.wait_for("cannot be repaired for now")
        self.assertEqual(self.node.stop(), 0)
        done = run("backup", "-c", self.node.config, os.path.join(self.folder, "linked"))
        self.assertEqual(done.returncode, 2, done)
        self.assertIn("events-0: offsets 0 to 0 are damaged", done.stdout)

    def test_a_backup_without_the_file_of_its_topic_id_is_used(self):
        Path(self.backup, "dir-0", "events-0", "partition.metadata").unlink()
        self.assertNotIn("are lost", self.refill("events", self.backup)[1])
        self.assert_healthy_with("events", list(range(RECORDS)))

    def test_the_checkpoints_of_a_backup_without_its_ends_keep_offsets_from_being_used_again(self):
        self.assertEqual(self.node.stop(), 0)
        self.backup = self.back_up("tuesday")
        forget_log_ends(self.backup)
        self.segments("events")[-1].unlink()
        for name in ("recovery-point-offset-checkpoint", "replication-offset-checkpoint"):
            Path(self.node.data, name).write_text("0\n0\n")
        self.assertIn("offsets 24 to 25 are lost", self.refill("events", self.backup)[1])

    def test_two_damaged_backups_give_back_all_between_them(self):
        self.segments("events")[1].unlink()
        other = self.back_up("sunday")
        max(Path(other, "dir-0", "events-0").glob("*.log")).unlink()
        self.assertNotIn("are lost", self.refill("events", self.backup, other)[1])
        self.assert_healthy_with("events", list(range(RECORDS)))


if __name__ == "__main__":
    unittest.main()
