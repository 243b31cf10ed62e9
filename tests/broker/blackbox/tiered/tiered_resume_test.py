"""A log that is older than the bucket continues behind it: after a lost disk, a restore, a snapshot and an unclean election."""

import os
import shutil
import signal
import unittest
from contextlib import closing
from pathlib import Path

from tests.harness.cases.node_case import run
from tests.harness.cases.tiered_case import KEEPS_LOCAL, SETTINGS, TOPIC, GuardTest, OneNodeTest
from tests.harness.clusters import Cluster, placement_of
from tests.harness.node import BOTH, Node
from tests.harness.paths import BINARY
from tests.harness.storage.tiered_restore import rows_of, saved_objects, shown, tiered
from tests.harness.storage.tiering import EARLIEST, LATEST, Partition, directory_store, plug_in, wait_removed
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import errors
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, delete_records, produce_when_led, record_batch
from tests.harness.wire.txn_client import Producer

CREATE_PARTITIONS = 37


def succeed(*words: str) -> str:
    done = run(*words)
    assert done.returncode == 0, done.stdout + done.stderr
    return str(done.stdout)


def append(log: Partition) -> int:
    with Connection(log.port) as client:
        return int(until(PATIENCE, "an append", lambda: (answer := produce_when_led(client, log.topic, log.index, [b"new"]))[0] == 0 and answer)[1])


def take_over(node: Node) -> None:
    rows_of(tiered(BINARY, "restore", node.config, node.port, "--take-over"))


class OneNode(OneNodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.backup = f"{self.folder}/backup"
        self.start({"local.retention.bytes": 1})
        self.write(14)
        wait_removed(self.node.data, TOPIC, 11)

    def back_up(self) -> None:
        succeed("backup", "-c", self.node.config, self.backup)

    def lose_disk(self) -> None:
        self.node.stop(signal.SIGKILL)
        shutil.rmtree(self.node.data)

    def restore(self, *options: str) -> str:
        return succeed("restore", "-c", self.node.config, "--own-remote-storage", *options, self.backup)

    def test_a_restored_backup_gets_what_was_uploaded_after_it(self) -> None:
        self.back_up()
        self.write(18)
        self.log.wait_tiered(29)
        self.lose_disk()
        self.assertRegex(self.restore("--dry-run"), r"(?s)0 to \d+ come from the bucket.* to 13 come from the backup.*14 to 29 come from the bucket.*at offset 30")
        self.assertFalse(Path(self.node.data).exists())
        self.restore()
        self.node.start()
        self.assertEqual(self.log.values(), self.written[:30])
        self.assertEqual(append(self.log), 30)
        take_over(self.node)
        self.wait_status(0, set())
        self.restart()
        self.assertEqual(self.log.values(), [*self.written[:30], b"new"])

    def test_records_that_only_the_backup_has_come_back_and_no_transaction_stays_open(self) -> None:
        self.back_up()
        self.write(15)
        with closing(Speaker(self.node.port)) as speaker:
            producer = Producer(speaker, "late", joins=True)
            self.assertEqual([producer.begin(), producer.put(TOPIC, 0, [b"x" * 590]), producer.put(TOPIC, 0, [b"y" * 590]), producer.end(False)], [0] * 4)
        self.log.wait_tiered(29)
        with Connection(self.node.port) as client:
            self.assertEqual(delete_records(client, TOPIC, 0, 18), (0, 18))
        until(PATIENCE, "the deletions", lambda: int(self.objects()[0].name[:20]) == 18)
        self.lose_disk()
        self.assertIn("offsets 14 to 17 had expired or were deleted", self.restore("--dry-run"))
        self.restore()
        self.node.start()
        start = self.log.offset(EARLIEST)
        self.assertLessEqual(start, 12)
        self.assertEqual(append(self.log), 31)
        take_over(self.node)
        self.wait_status(0, set())
        self.assertEqual(list(shown(self.log, start)), [*((at, self.written[at]) for at in (*range(start, 14), *range(18, 29))), (31, b"new")])

    def test_a_later_topic_of_the_same_name_is_named_and_a_deleted_one_is_not(self) -> None:
        def tool(*words: str) -> str:
            done = tiered(BINARY, words[0], self.node.config, self.node.port, *words[1:])
            return str(done.stdout + done.stderr)

        self.back_up()
        with Connection(self.node.port) as client:
            self.assertEqual(client.delete_topic(TOPIC), 0)
        self.log.create(KEEPS_LOCAL)
        self.written.clear()
        self.write(8)
        self.wait_saved(TOPIC, 6)
        self.assertNotIn("which is not in the cluster's metadata", tool("verify") + tool("restore"))
        self.lose_disk()
        self.restore()
        self.node.start()
        for words in (["restore", "--take-over"], ["verify"]):
            self.assertIn("which is not in the cluster's metadata", tool(*words))

    def test_what_may_hold_only_a_part_of_a_transaction_is_named(self) -> None:
        Partition(self.node.port, "plain", 0).create({"remote.storage.enable": "false"})
        with closing(Speaker(self.node.port)) as speaker:
            done, spanning = (Producer(speaker, name, joins=True) for name in ("done", "spanning"))
            self.assertEqual([done.begin(), done.put("plain", 0, [b"x"]), done.end(True)], [0] * 3)
            self.assertEqual([spanning.begin(900_000), spanning.put(TOPIC, 0, [b"x"]), spanning.put("plain", 0, [b"x"])], [0] * 3)
        self.back_up()
        self.lose_disk()
        for options in (["--dry-run"], []):
            self.assertRegex(self.restore(*options), r"end at the backup without any later records: plain\.\n.* open at the backup.*: spanning \(in [^)]*plain[^)]*\)\.")
        self.node.start()
        self.assertIn("after the backup were not restored: plain.", tiered(BINARY, "restore", self.node.config, self.node.port, "--take-over").stderr)

    def restore_without(self, base: int) -> dict[Path, bytes]:
        """Returns the objects of that segment, the newest."""
        self.back_up()
        self.write(base - 6)
        self.wait_saved(TOPIC, base + 6)
        self.lose_disk()
        hidden = {path: path.read_bytes() for path in self.objects() if int(path.name[:20]) == base}
        for path in hidden:
            path.unlink()
        self.restore()
        self.node.start()
        self.assertEqual(append(self.log), base + 7)
        (row,) = rows_of(tiered(BINARY, "restore", self.node.config, self.node.port, "--take-over"), 1)
        self.assertIn(f"to {base + 5} are neither local nor in a usable segment", row["notes"][0])
        until(PATIENCE, "a critical status", lambda: run("status", "-b", self.node.bootstrap).returncode == 3)
        return hidden

    def test_missing_newest_objects_are_reported_and_can_be_put_back(self) -> None:
        for path, content in self.restore_without(12).items():
            path.write_bytes(content)
        take_over(self.node)
        self.wait_status(0, set())
        self.assertEqual(self.log.values(), [*self.written[:18], b"new"])

    def test_the_loss_of_the_newest_objects_can_be_accepted(self) -> None:
        self.restore_without(24)
        rows_of(tiered(BINARY, "restore", self.node.config, self.node.port, "--accept-loss"))
        self.wait_status(0, set())
        self.assertEqual(list(shown(self.log)), [*enumerate(self.written[:24]), (31, b"new")])

    def wait_saved(self, topic: str, *ends: int) -> None:
        def are_saved() -> bool:
            saved = [one for one in saved_objects(self.root, "topics") if one["topic"] == topic]
            return [(one["partitions"], one["uploadedEndOffset"], one["settings"]["retention.ms"]) for one in saved] == [(len(ends), end, "-1") for end in ends]

        until(PATIENCE, f"the saved state of {topic}", are_saved)

    def test_retention_partitions_and_tiering_from_after_the_backup_come_back_before_anything_expires(self) -> None:
        later, added, expiring = Partition(self.node.port, "later"), Partition(self.node.port, TOPIC, 1), Partition(self.node.port, "expiring")
        later.create({"internal.segment.bytes": 4000, "retention.ms": -1})
        expiring.create(KEEPS_LOCAL | {"retention.ms": 3_600_000})
        self.back_up()
        later.configure(KEEPS_LOCAL)
        expiring.configure({"retention.ms": -1, "max.message.bytes": 5000})
        with closing(Speaker(self.node.port)) as speaker:
            self.assertFalse(errors(speaker.call(CREATE_PARTITIONS, 1, {"Topics": [{"Name": TOPIC, "Count": 2, "Assignments": None}], "TimeoutMs": 60_000})))
        for log in (later, added, expiring):
            log.offset(LATEST)
            with Connection(log.port) as client:
                for value in self.written:
                    self.assertEqual(client.produce_batch(log.topic, log.index, record_batch([value], 1000))[0], 0)
        for topic, ends in (("later", [12]), ("expiring", [12]), (TOPIC, [12, 12])):
            self.wait_saved(topic, *ends)
        self.lose_disk()
        self.restore()
        process = self.node.start()
        for words in ("became tiered after the backup", "got more partitions", "got a longer retention"):
            process.wait_for(words)
        done = tiered(BINARY, "restore", self.node.config, self.node.port, "--take-over")
        self.assertEqual([done.returncode, "max.message.bytes=5000" in done.stderr], [0, True], done)
        for log in (later, added, expiring):
            self.assertEqual(append(log), 12)
            self.assertEqual(log.values(), [*self.written[:12], b"new"])
        self.assertEqual(append(self.log), 14)
        self.wait_status(0, set())

    def test_a_removed_folder_continues_behind_the_bucket_and_its_checkpoint(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        shutil.rmtree(f"{self.node.data}/{TOPIC}-0")
        self.node.start().wait_for("is suspect")
        self.assertEqual(self.node.stop(), 0)
        for options in (["--dry-run"], []):
            report = succeed("accept-loss", "-c", self.node.config, "--all", *options)
            self.assertRegex(report, "(?s)offsets 0 to 11 come from the bucket.*offsets 12 to 13 are lost.*continues at offset 14")
        self.node.start()
        self.assertEqual(append(self.log), 14)
        self.assertEqual(self.log.values(), [*self.written[:12], b"new"])
        self.wait_status(0, set())

    def test_all_objects_can_be_put_back_after_an_empty_replica_has_continued(self) -> None:
        self.restart()
        self.write(12)
        self.wait_saved(TOPIC, 24)
        self.assertEqual(self.node.stop(), 0)
        shutil.rmtree(f"{self.node.data}/{TOPIC}-0")
        hidden = {path: path.read_bytes() for path in self.objects()}
        for path in hidden:
            path.unlink()
        self.node.start().wait_for("is suspect")
        self.assertEqual(self.node.stop(), 0)
        succeed("accept-loss", "-c", self.node.config, "--all")
        self.node.start()
        self.assertEqual(append(self.log), 26)
        until(PATIENCE, "a critical status", lambda: run("status", "-b", self.node.bootstrap).returncode == 3)
        for path, content in hidden.items():
            path.write_bytes(content)
        take_over(self.node)
        self.wait_status(0, set())
        self.assertEqual(self.log.values(), [*self.written[:24], b"new"])

    def test_an_old_snapshot_that_writes_while_the_store_is_down_is_reported_and_deletes_nothing(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        snapshot = shutil.copytree(self.node.data, f"{self.folder}/snapshot")
        self.node.start()
        self.write(18)
        self.log.wait_tiered(29)
        self.lose_disk()
        shutil.copytree(snapshot, self.node.data)
        uploaded = set(self.objects())
        away = self.root.rename(f"{self.folder}/away")
        self.root.mkdir()  # as the mount point of a share that is not mounted
        self.node.start()
        self.assertEqual(append(self.log), 14)
        shutil.copytree(away, self.root, copy_function=os.link, dirs_exist_ok=True)
        until(PATIENCE, "the report", lambda: "second_writer" in run("status", "-b", self.node.bootstrap, "-o", "json").stdout)
        self.assertLessEqual(uploaded, set(self.objects()))
        succeed("topic", "restore", TOPIC, "-c", self.node.config, "-b", self.node.bootstrap, "--to", "rescued")
        self.assertEqual(list(shown(Partition(self.node.port, "rescued"))), list(enumerate(self.written[:30])))

    def test_a_node_on_an_old_snapshot_takes_no_record_until_the_operator_has_decided(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        snapshot = shutil.copytree(self.node.data, f"{self.folder}/snapshot")
        self.node.start()
        self.write(18)
        self.log.wait_tiered(29)
        self.lose_disk()
        shutil.copytree(snapshot, self.node.data)
        process = self.node.start()
        self.assertEqual(self.log.offset(LATEST), 14)
        with Connection(self.node.port) as client:
            self.assertNotEqual(client.produce(TOPIC, 0, [b"refused"])[0], 0)
        process.wait_for("rejects writes")
        self.assertIn("add --take-over to restore them", tiered(BINARY, "restore", self.node.config, self.node.port).stdout)
        take_over(self.node)
        self.assertEqual(append(self.log), 30)
        self.assertEqual(self.log.values(), [*self.written[:30], b"new"])
        self.wait_status(0, set())


class InCluster(GuardTest):
    def start(self, replicas: list[int], configs: dict[str, object], roles: str | None = None) -> None:
        """Every broker has `__remote_log_metadata`."""
        settings = plug_in(3, 1024) | directory_store(self.root) | SETTINGS | {"unclean.leader.election.interval.ms": 200}
        self.cluster = self.enterContext(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), settings, roles=roles))
        self.nodes = self.cluster.nodes
        self.log = Partition(self.nodes[1].port, TOPIC)
        self.log.create(KEEPS_LOCAL | {"local.retention.bytes": 1} | configs, [replicas])
        self.write(14)
        self.log.wait_tiered(11)

    def wait_in_sync(self, *brokers: int) -> None:
        until(PATIENCE, f"the ISR {brokers}", lambda: sorted(placement_of(self.cluster, TOPIC).in_sync) == list(brokers))

    def test_a_sole_replica_on_a_new_disk_has_its_uploaded_records(self) -> None:
        self.start([1], {})
        node = self.nodes[1]
        self.cluster.end(1)
        shutil.rmtree(node.data)
        node.format(self.cluster.cluster_id)
        node.start().wait_for(f"{TOPIC}-0 is suspect")
        self.cluster.end(1)
        self.assertIn("offsets 0 to 11 come from the bucket", succeed("accept-loss", "-c", node.config, f"{TOPIC}-0"))
        node.start()
        self.assertEqual(append(self.log), 12)
        self.assertEqual(self.log.values(), [*self.written[:12], b"new"])

    def stop_the_leader_ahead_of_its_follower(self) -> None:
        self.start([1, 2], {"unclean.leader.election.enable": "true"})
        self.wait_in_sync(1, 2)
        self.cluster.end(2)
        self.wait_in_sync(1)
        self.write(18)
        self.log.wait_tiered(29)
        self.cluster.end(1)

    def elect_the_follower(self) -> Partition:
        self.cluster.start([2])
        self.wait_in_sync(2)
        return Partition(self.nodes[2].port, TOPIC)

    def test_an_unclean_election_loses_no_uploaded_record(self) -> None:
        self.stop_the_leader_ahead_of_its_follower()
        log = self.elect_the_follower()
        self.assertEqual(append(log), 30)
        self.assertEqual(log.values(), [*self.written[:30], b"new"])

    def test_offsets_that_an_unclean_leader_skips_do_not_hide_their_missing_objects(self) -> None:
        self.stop_the_leader_ahead_of_its_follower()
        for path in self.root.glob(f"**/{TOPIC}-*/0/*"):
            if int(path.name[:20]) >= 12:
                path.unlink()
        self.assertEqual(append(self.elect_the_follower()), 30)
        (row,) = rows_of(tiered(BINARY, "verify", self.nodes[2].config, self.nodes[2].port), 1)
        self.assertRegex(str(row["findings"]), "offsets 24 to 29: .* is missing")

    def test_a_log_that_only_the_metadata_of_the_backups_has_is_compared_with_the_bucket(self) -> None:
        self.start([1], {}, BOTH)
        late = Partition(self.nodes[1].port, "late")
        for number, node in self.nodes.items():
            succeed("backup", "-c", node.config, f"{node.folder}/backup")
            if number == 1:
                late.create({"internal.segment.bytes": 4000, "retention.ms": -1}, [[1]])
                for other in (2, 3):
                    until(PATIENCE, "the topic", lambda other=other: "late" in succeed("topic", "list", "-b", self.nodes[other].bootstrap))
        late.configure(KEEPS_LOCAL)
        with Connection(late.port) as client:
            for value in self.written:
                self.assertEqual(produce_when_led(client, "late", 0, [value])[0], 0)
        until(PATIENCE, "the saved state", lambda: any((one["topic"], one["uploadedEndOffset"]) == ("late", 12) for one in saved_objects(self.root, "topics")))
        self.cluster.close()
        for node in self.nodes.values():
            shutil.rmtree(node.data)
            succeed("restore", "-c", node.config, "--whole-cluster", "--own-remote-storage", f"{node.folder}/backup")
        self.cluster.start([2, 3])
        self.nodes[1].start().wait_for("became tiered after the backup")
        self.cluster.end(1)
        self.nodes[1].start().wait_for("became tiered after the backup")
        take_over(self.nodes[1])
        self.assertEqual(append(late), 12)
        self.assertEqual(late.values(), [*self.written[:12], b"new"])

    def test_a_whole_cluster_continues_in_a_later_leader_epoch_than_the_bucket_has(self) -> None:
        self.start([1], {}, BOTH)
        for node in self.nodes.values():
            succeed("backup", "-c", node.config, f"{node.folder}/backup")
        for _ in range(3):
            self.cluster.end(1)
            self.cluster.start([1])
        self.write(18)
        self.log.wait_tiered(29)
        self.cluster.close()
        for node in self.nodes.values():
            shutil.rmtree(node.data)
            succeed("restore", "-c", node.config, "--whole-cluster", "--own-remote-storage", f"{node.folder}/backup")
        self.cluster.start()
        self.assertEqual(append(self.log), 30)
        self.assertEqual(self.log.values(), [*self.written[:30], b"new"])
        uploaded, new = (int.from_bytes(until(PATIENCE, "a batch", lambda at=at: self.log.fetch(at)["Records"])[12:16]) for at in (29, 30))
        self.assertGreater(new, uploaded)


if __name__ == "__main__":
    unittest.main(verbosity=2)
