"""Files that are moved, put back or deleted by hand: partition folders from a log directory that is then given up, an older
copy of a directory, and checkpoints."""

import contextlib
import glob
import os
import shutil
import signal
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.faults.damage import content
from tests.harness.node import JOURNAL
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import delete_records, fetch_when_led, leader_of, produce_when_led
from tests.harness.wire.keyed_records import records_in

OUT_OF_RANGE = 1
SUSPECT = "t-0 is suspect and will not lead: {}/t-0 was copied after a crash"


class CopiedFolders(NodeTest):
    def setUp(self):
        super().setUp()
        self.new = os.path.join(self.folder, "new")
        self.values = []
        self.properties = self.config_with(self.data)
        self.cluster_id = self.format(self.properties)

    def config_with(self, *directories):
        return self.config(log_dirs=",".join(directories), metadata_log_dir=os.path.join(self.folder, "metadata"),
                           broker_session_timeout_ms="1000", broker_heartbeat_interval_ms="100")

    def write_and_stop(self, how):
        """Until the journal has a record."""
        node = self.server(self.properties)
        with node.connect() as client:
            leader_of(client, "t")

            def write():
                value = f"record {len(self.values)};".encode()
                self.values.append(value)
                self.assertEqual(produce_when_led(client, "t", 0, [value])[0], 0)
                return any(value in content(path) for path in glob.glob(f"{self.data}/{JOURNAL}/*.journal"))

            until(PATIENCE, "a journalled write", write)
        node.stop(how)

    def add_directory(self):
        done = run("format", "-t", self.cluster_id, "-c", self.config_with(self.data, self.new), "--standalone", "--ignore-formatted")
        self.assertEqual(done.returncode, 0, done.stderr)

    def replay(self, *directories):
        done = run("journal", "replay", *directories)
        self.assertEqual(done.returncode, 0, done.stderr)

    def move(self):
        shutil.move(os.path.join(self.data, "t-0"), self.new)

    def start_on_new(self):
        return self.server(self.config_with(self.new))

    def copy(self, source=None):
        folder = os.path.join(self.new, "t-0")
        shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(os.path.join(source or self.data, "t-0"), folder)

    def assert_suspect(self, how=signal.SIGTERM):
        node = self.start_on_new()
        node.wait_for(SUSPECT.format(self.new))
        node.stop(how)

    def copy_after_crash(self):
        self.write_and_stop(signal.SIGKILL)
        self.add_directory()
        self.copy()
        self.assert_suspect()

    def assert_stays_sound(self):
        for _ in range(2):
            node = self.start_on_new()
            self.assert_serves(node)
            node.kill()
        self.assertEqual(glob.glob(f"{self.new}/highwater-origin-*"), [])

    def remove_checkpoints(self):
        for name in ("recovery-point-offset-checkpoint", "replication-offset-checkpoint"):
            with contextlib.suppress(FileNotFoundError):
                os.remove(os.path.join(self.data, name))

    def assert_serves(self, node=None):
        node = node or self.start_on_new()
        with node.connect() as client:
            self.assertEqual([record.value for record in records_in(fetch_when_led(client, "t", 0, 0)[2])], self.values)
        self.assertNotIn("suspect", node.output)

    def test_a_folder_without_its_journal_is_suspect_in_a_new_directory(self):
        self.write_and_stop(signal.SIGKILL)
        self.add_directory()
        self.move()
        self.replay(self.new)  # the wrong one
        self.start_on_new().wait_for(SUSPECT.format(self.new))

    def test_also_if_the_power_cut_has_left_the_files_of_an_earlier_clean_stop(self):
        self.write_and_stop(signal.SIGTERM)
        segment = os.path.join(self.data, "t-0", f"{0:020}.log")
        size = os.path.getsize(segment)
        self.write_and_stop(signal.SIGKILL)
        os.truncate(segment, size)
        self.add_directory()
        self.move()
        self.start_on_new().wait_for(SUSPECT.format(self.new))

    def test_a_folder_opens_in_a_new_directory_after_a_clean_stop(self):
        self.write_and_stop(signal.SIGTERM)
        self.add_directory()
        self.move()
        self.assert_serves()

    def test_a_folder_opens_in_a_directory_of_the_same_crash_after_a_replay(self):
        self.write_and_stop(signal.SIGTERM)
        self.add_directory()
        self.write_and_stop(signal.SIGKILL)  # on both directories
        self.assertTrue(os.path.exists(os.path.join(self.new, "highwater-replicas")))
        self.replay(self.data, self.new)
        self.move()
        self.assert_serves()

    def test_deleted_records_stay_deleted_in_a_moved_folder(self):
        self.write_and_stop(signal.SIGTERM)
        node = self.server(self.properties)
        with node.connect() as client:
            start = produce_when_led(client, "t", 0, [b"kept"])[1]
            self.assertEqual(delete_records(client, "t", 0, start), (0, start))
        node.stop()
        self.add_directory()
        self.move()
        for _ in range(2):
            node = self.start_on_new()
            with node.connect() as client:
                self.assertEqual(fetch_when_led(client, "t", 0, start)[1], start + 1)
                self.assertEqual(client.fetch("t", 0, 0, 0)[0], OUT_OF_RANGE)
            node.kill()

    def test_a_second_copy_without_the_journal_is_suspect_although_the_replica_is_reported_as_lost(self):
        self.write_and_stop(signal.SIGKILL)
        for name in ("first", "second"):
            self.new = os.path.join(self.folder, name)
            self.add_directory()
            shutil.copytree(os.path.join(self.data, "t-0"), os.path.join(self.new, "t-0"))
            node = self.start_on_new()
            node.wait_for(SUSPECT.format(self.new))
            node.stop()

    def test_a_second_copy_in_the_same_directory_is_suspect_until_the_journal_is_replayed(self):
        self.copy_after_crash()
        self.copy()
        self.assert_suspect(signal.SIGKILL)
        self.copy()
        self.replay(self.new)  # the wrong one
        self.assert_suspect()
        self.replay(self.data)
        self.copy()
        self.assert_stays_sound()

    def test_the_loss_of_a_second_copy_can_be_accepted(self):
        self.copy_after_crash()
        self.copy()
        self.assert_suspect()
        self.assertIn("t-0: the loss is accepted", run("accept-loss", "-c", self.config_with(self.new), "--all").stdout)
        self.assert_stays_sound()

    def test_the_folder_of_a_backup_replaces_a_suspect_copy(self):
        self.copy_after_crash()
        self.replay(self.data)
        backup = os.path.join(self.folder, "backup")
        done = run("backup", "-c", self.config_with(self.data), backup)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.copy(os.path.join(backup, "dir-0"))
        self.assert_stays_sound()

    def test_only_the_folder_of_a_clean_stop_replaces_the_empty_one_of_a_new_disk(self):
        self.write_and_stop(signal.SIGTERM)
        stopped, values = shutil.copytree(self.data, os.path.join(self.folder, "stopped")), list(self.values)
        self.write_and_stop(signal.SIGKILL)
        self.add_directory()
        node = self.start_on_new()
        node.wait_for("was lost or replaced")
        node.stop()
        self.copy()
        self.assert_suspect(signal.SIGKILL)
        self.copy(stopped)
        self.values = values
        self.assert_stays_sound()

    def test_the_copy_of_an_interrupted_move_does_not_make_a_log_in_an_offline_directory_lost(self):
        self.write_and_stop(signal.SIGTERM)
        self.add_directory()
        both = self.config_with(self.data, self.new)
        self.server(both).stop()
        shutil.copytree(os.path.join(self.data, "t-0"), os.path.join(self.new, f"t-0.{'a' * 32}-future"))
        os.rename(self.data, self.data + ".away")
        node = self.server(both)
        node.wait_for(f"t-0 is offline: its log is not in the available log directories, but may be in {self.data}")
        node.stop()
        self.assertNotIn("suspect", node.output)
        os.rename(self.data + ".away", self.data)
        self.assert_serves(self.server(both))

    def test_the_advice_for_a_lost_folder_works_for_highwater_dev(self):
        self.data = os.path.join(self.folder, "dev")
        node = self.dev()
        with node.connect() as client:
            leader_of(client, "t")
            self.assertEqual(produce_when_led(client, "t", 0, [b"lost"]), (0, 0))
        node.stop()
        shutil.rmtree(os.path.join(self.data, "t-0"))
        node = self.dev()
        node.wait_for("highwater accept-loss -c CONFIG t-0 (for highwater dev, CONFIG is the data directory)")
        self.refused(run("accept-loss", "-c", self.data, "t-0"), 1, "is in use")
        node.stop()
        self.refused(run("accept-loss", "-c", self.data, "__cluster_metadata-0"), 1, "server.properties")
        self.assertIn("t-0: the loss is accepted", run("accept-loss", "-c", self.data, "t-0").stdout)
        with self.dev().connect() as client:
            self.assertEqual(produce_when_led(client, "t", 0, [b"new"]), (0, 1))

    def test_a_snapshot_from_an_earlier_run_is_suspect(self):
        self.write_and_stop(signal.SIGKILL)
        older = shutil.copytree(self.data, os.path.join(self.folder, "older"))
        self.write_and_stop(signal.SIGKILL)
        shutil.rmtree(self.data)
        os.rename(older, self.data)
        self.server(self.properties).wait_for(f"t-0 is suspect and will not lead: {self.data} is a copy from before")

    def test_both_checkpoints_may_be_deleted_after_a_clean_stop_but_not_after_a_crash(self):
        self.write_and_stop(signal.SIGTERM)
        self.remove_checkpoints()
        node = self.server(self.properties)
        self.assert_serves(node)
        node.kill()
        self.remove_checkpoints()
        node = self.server(self.properties)
        node.wait_for("t-0 is suspect and will not lead: the checkpoint files and the file highwater-replicas")
        node.stop()
        self.assertEqual(run("accept-loss", "-c", self.properties, "t-0/").returncode, 0)
        self.assert_serves(self.server(self.properties))


if __name__ == "__main__":
    unittest.main(verbosity=2)
