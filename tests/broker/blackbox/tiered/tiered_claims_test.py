"""A node tells its remote store from another one, and itself from a copy that uses the same store."""

import re
import shutil
import signal
import unittest
from pathlib import Path

from tests.harness.cases.node_case import run
from tests.harness.cases.tiered_case import DISABLED, METADATA, TOPIC, OneNodeTest
from tests.harness.monitoring import Scrape
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.storage.tiering import EARLIEST, LATEST, LOCAL_START, Partition, directory_store, objects_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, delete_records


class Claims(OneNodeTest):
    def claims(self) -> set[Path]:
        return set(self.root.glob("highwater/claims/*/*.claim"))

    def new_copy(self) -> Node:
        copy = Node(f"{self.folder}/copy", BINARY, self.node.settings | {"highwater.http.listeners": None})
        self.addCleanup(copy.kill)
        return copy

    def assert_deleting_the_topic_is_refused(self, copy: Node) -> None:
        Partition(copy.port, TOPIC).offset(LATEST)
        with Connection(copy.port) as client:
            self.assertEqual(client.delete_topic(TOPIC), 0)
        until(PATIENCE, "the refusal", lambda: re.search("is delayed.* a second writer", Path(copy.log).read_text()) or len(self.objects()) < 9)
        self.assertEqual(len(self.objects()), 9)

    def test_a_copy_deletes_nothing_although_the_original_has_uploaded_nothing_since(self) -> None:
        self.start({"local.retention.bytes": 1})
        self.write(20)
        self.log.wait_tiered(17)
        self.assertEqual(self.node.stop(), 0)
        copy, before = self.new_copy(), self.claims()
        shutil.copytree(self.node.data, copy.data)
        self.process = self.node.start()
        until(PATIENCE, "the original's new claim", lambda: self.claims() - before)
        copy.start()
        self.assert_deleting_the_topic_is_refused(copy)

        self.wait_status(2, {"second_writer"})
        self.assertGreater(self.metric("foreign_claims"), 0)
        self.write(12)
        self.wait_uploaded(29)
        self.assertEqual([self.metric("replicas_keeping_segments"), self.log.offset(LOCAL_START)], [1, 18])
        copy.kill()
        for path in self.claims():
            path.unlink(missing_ok=True)
        self.log.wait_tiered(29)
        self.wait_status(0, set())
        self.assertEqual(self.log.values(), self.written)

    def test_a_copy_of_a_stopped_original_deletes_nothing_until_it_takes_the_store_over(self) -> None:
        self.start({"local.retention.bytes": 1})
        self.write(20)
        self.log.wait_tiered(17)
        self.assertEqual(self.node.stop(), 0)
        copy = self.new_copy()
        shutil.copytree(self.node.data, copy.data)
        copy.start()
        self.log = Partition(copy.port, TOPIC)
        self.log.offset(LATEST)
        with Connection(copy.port) as client:
            self.assertEqual(delete_records(client, TOPIC, 0, 12), (0, 12))
        for _ in range(2):  # a restart does not make it the original
            until(PATIENCE, "the refusal", lambda: "second writer" in copy.process.output or len(self.objects()) < 9)
            self.assertEqual(len(self.objects()), 9)
            self.wait_status(2, {"second_writer"})
            self.assertEqual(copy.stop(), 0)
            copy.start()
        self.wait_status(2, {"second_writer"})
        tool = ("-c", copy.config, "-b", copy.bootstrap)
        self.assertEqual([run("tiered", "verify", *tool).returncode, run("tiered", "restore", *tool).returncode, len(self.objects())], [1, 1, 9])
        self.assertEqual(run("tiered", "restore", "--take-over", *tool).returncode, 0)
        until(PATIENCE, "the deletion", lambda: len(self.objects()) == 3)
        self.wait_status(0, set())

    def test_a_running_original_replies_to_the_claim_of_its_restored_backup(self) -> None:
        self.start({"local.retention.bytes": 1}, {"remote.log.manager.task.interval.ms": 500})  # no regular renewal in this test
        self.write(20)
        self.log.wait_tiered(17)
        copy = self.new_copy()
        for command in (("backup", "-c", self.node.config), ("restore", "-c", copy.config, "--own-remote-storage")):
            done = run(*command, f"{self.folder}/backup")
            self.assertEqual(done.returncode, 0, done.stderr)
        copy.start().wait_for("second writer")
        self.assert_deleting_the_topic_is_refused(copy)
        self.assertEqual(self.log.values(), self.written)

    def test_crashes_raise_no_alarm_and_old_claims_are_removed(self) -> None:
        self.start({"local.retention.bytes": 1}, {"highwater.cores": 2})
        self.write(20)
        self.log.wait_tiered(17)
        first = self.claims()
        for start in (6, 12, 18):
            self.node.stop(signal.SIGKILL)
            self.process = self.node.start()
            self.log.offset(LATEST)
            with Connection(self.node.port) as client:
                self.assertEqual(delete_records(client, TOPIC, 0, start), (0, start))
            until(PATIENCE, "the deletion", lambda start=start: len(self.objects()) == 9 - start // 2)
        until(PATIENCE, "the removal of old claims", lambda: not first & self.claims())
        self.assertNotIn("second writer", Path(self.node.log).read_text())

    def test_a_sole_replica_uploads_nothing_to_a_share_that_is_not_mounted(self) -> None:
        self.start({"local.retention.bytes": 1})
        until(PATIENCE, "the marker", self.claims)
        empty = Path(self.folder, "mount-point")
        empty.mkdir()
        self.node.add_settings(directory_store(empty))
        self.restart()
        self.wait_status(2, {"other_store"})
        self.write(20)
        self.process.wait_for("is delayed")
        self.assertEqual([self.metric("marker_missing"), self.log.offset(LOCAL_START), objects_in(empty, TOPIC)], [1, 0, []])
        self.node.add_settings(directory_store(self.root))
        self.restart()
        self.log.wait_tiered(17)
        self.assertEqual([self.log.values(), len(self.objects())], [self.written, 9])

    def test_a_claim_that_is_under_way_is_not_recorded_in_a_new_metadata_topic(self) -> None:
        self.start({"local.retention.bytes": 1})
        self.write(20)
        self.log.wait_tiered(17)
        Partition(self.node.port, METADATA).configure({"max.message.bytes": 1})  # the claim of the next start is retried
        self.restart()
        self.assertEqual(self.log.values(), self.written)
        until(PATIENCE, "a refused claim", lambda: Scrape(self.http).sum("highwater_request_duration_seconds_count", request="Produce"))
        with Connection(self.log.port) as client:
            self.assertEqual(client.delete_topic(METADATA), 0)
        self.process.wait_for("are lost")
        self.write(6)
        until(PATIENCE, "local retention", lambda: self.log.offset(LOCAL_START) > 23 or self.metric("marker_missing"))
        self.assertEqual([self.metric("marker_missing"), self.log.values()], [0, self.written])

    def start_copy(self) -> Node:
        """Of the stopped node, as in a restore drill. The original then uploads more."""
        self.start({"local.retention.bytes": 1})
        self.write(20)
        self.log.wait_tiered(17)
        self.assertEqual(self.node.stop(), 0)
        copy = Node(f"{self.folder}/copy", BINARY, self.node.settings | {"highwater.http.listeners": None})
        self.addCleanup(copy.kill)
        shutil.copytree(self.node.data, copy.data)
        self.process = self.node.start()
        self.write(24)
        self.log.wait_tiered(41)
        copy.start()
        return copy

    def assert_original_is_whole(self) -> None:
        self.assertEqual(len(self.objects()), 7 * 3)
        self.restart()
        self.assertEqual(self.log.values(), self.written)

    def test_a_copy_of_the_cluster_that_deletes_the_topic_leaves_the_objects(self) -> None:
        copy = self.start_copy()
        Partition(copy.port, TOPIC).offset(LATEST)
        with Connection(copy.port) as client:
            self.assertEqual(client.delete_topic(TOPIC), 0)
        self.assertEqual(copy.stop(), 0)
        reports = Path(copy.log).read_text().count("second writer")
        copy.start()  # now only the collector of deleted topics acts
        until(PATIENCE, "the deletion or its refusal", lambda: Path(copy.log).read_text().count("second writer") > reports or not self.objects())
        self.assert_original_is_whole()

    def test_a_copy_of_the_cluster_deletes_nothing_by_retention_or_by_disabling(self) -> None:
        copy = self.start_copy()
        original, self.log = self.log, Partition(copy.port, TOPIC)
        self.log.configure({"retention.ms": 1, "remote.log.copy.disable": "true", "local.retention.bytes": -2})
        until(PATIENCE, "retention", lambda: self.log.offset(EARLIEST) == 20)
        self.wait_status(2, {"second_writer"})
        self.log.configure(DISABLED)
        until(PATIENCE, "the refusal", lambda: re.search("is delayed.* a second writer", Path(copy.log).read_text()))
        self.log = original
        self.assert_original_is_whole()


if __name__ == "__main__":
    unittest.main(verbosity=2)
