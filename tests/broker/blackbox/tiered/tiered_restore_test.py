"""`highwater tiered verify` and `restore` on single nodes and a directory, and their command blocks of docs/storage."""

import base64
import json
import shutil
import signal
import subprocess
import time
import unittest
from contextlib import closing
from pathlib import Path

from tests.broker.support.recovery_page import FROM_BUCKET, REBUILD, TAKE_OVER, VERIFY
from tests.broker.support.tiered_store import METADATA, SMALL_SEGMENTS, TOPIC, StoreTest, records, value
from tests.harness.cases.node_case import run
from tests.harness.node import random_id
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.storage.tiered_restore import SKIPPED, committed_offset, rows_of, saved_objects, shown, tiered
from tests.harness.storage.tiering import (
    EARLIEST,
    LAST_UPLOADED,
    LATEST,
    Partition,
    encryption,
    objects_in,
)
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import STANDARD_AUTHORIZER, Kind, Op, Right, create_acls
from tests.harness.wire.group_client import ClassicMember, Speaker, commit, find_coordinator, gather
from tests.harness.wire.kafka_wire import crc32c, delete_records, record_batch
from tests.harness.wire.txn_client import Producer

INTERVAL = "highwater.remote.upload.interval.ms=200"
PARTIAL = "--accept-partial-transactions"


class Verify(StoreTest):
    def finding(self, *options: str) -> str:
        (row,) = rows_of(self.tool("verify", *options), 1)
        self.assertEqual(row["result"], "different")
        return str(" ".join(row["findings"]))

    def test_lag_is_no_difference_and_each_kind_of_damage_is_named(self) -> None:
        self.fill()
        equal = [{"name": f"{TOPIC}-0", "result": "equal", "checked": 4, "lag": 2, "findings": [], "more_findings": 0}]
        self.assertEqual(rows_of(self.tool("verify", "--content")), equal)
        self.assertIn("equal", self.run_block(VERIFY))
        log = self.object_at(6, ".log")
        sound = log.read_bytes()
        began = time.monotonic()
        self.assertEqual(rows_of(self.tool("verify", "--content", "--rate", str(8 * len(sound)))), equal)
        self.assertGreater(time.monotonic() - began, 0.5)
        log.write_bytes(sound[:15] + b"?" + sound[16:])  # a leader epoch, which the batch's checksum leaves out
        self.assertIn("does not have the checksum in its manifest", self.finding("--content"))
        log.write_bytes(sound[:900] + b"?" + sound[901:])
        self.assertEqual(rows_of(self.tool("verify")), equal)
        self.assertIn(f"offsets 6 to 11: {log}: the object is damaged", self.finding("--content"))
        length = len(sound) // 6 * 4 + 8
        log.write_bytes(sound[:900] + b"?" + sound[901:length] + b"?" + sound[length + 1:])
        self.assertRegex(self.finding("--content"), "checksum; offsets 7 to 7 are damaged; offsets 10 to 10 are damaged$")
        log.write_bytes(sound[:-1])
        self.assertIn(f"{log} has {len(sound) - 1} bytes instead of {len(sound)}", self.finding())
        log.unlink()
        self.assertIn(f"{log} is missing", self.finding("--topic", TOPIC))
        log.write_bytes(sound)
        other = random_id()
        for suffix in (".log", ".indexes", ".rsm-manifest"):
            shutil.copy(log.with_suffix(suffix), log.with_name(f"{6:020}-{other}{suffix}"))
        finding = self.finding()
        self.assertIn(f"{other}.rsm-manifest is not in {METADATA}", finding)
        self.assertRegex(finding, rf"`highwater tiered restore --bootstrap-server \S+:{self.node.port}`")

    def test_a_transaction_index_without_a_checksum_is_compared_with_the_markers(self) -> None:
        self.log.create(SMALL_SEGMENTS)
        self.write_transactions()
        self.strip_manifests("end")
        self.assertEqual(rows_of(self.tool("verify", "--content"))[0]["result"], "equal")
        indexes = self.object_at(12, ".indexes")
        sound = indexes.read_bytes()
        # The last byte of the producer id and of the first offset, which lies two segments earlier.
        for at in (-25, -17):
            indexes.write_bytes(sound[:at] + b"\5" + sound[at + 1:])
            self.assertIn(f"{indexes}: the object is damaged: its transaction index contradicts", self.finding("--content"))

    def test_a_transaction_index_that_was_uploaded_wrong_is_found_although_it_has_its_checksum(self) -> None:
        self.log.create(SMALL_SEGMENTS)
        self.write_transactions()
        self.assertEqual(rows_of(self.tool("verify", "--content"))[0]["result"], "equal")
        indexes, path = self.object_at(12, ".indexes"), self.object_at(12, ".rsm-manifest")
        sound, manifest = indexes.read_bytes(), json.loads(path.read_bytes())
        # The transaction begins too late, as on a replica that Apache Kafka has built inside it.
        wrong = sound[:-17] + b"\5" + sound[-16:]
        position = manifest["segmentIndexes"]["transaction"]["position"]
        checksums = manifest["remoteLogSegmentMetadata"]["highwaterIndexChecksums"]
        checksums[checksums.index(crc32c(sound[position:]))] = crc32c(wrong[position:])
        indexes.write_bytes(wrong)
        path.write_text(json.dumps(manifest))
        self.assertIn(f"{indexes}: the object is damaged: its transaction index contradicts", self.finding("--content"))

    def test_a_long_run_shows_progress_and_a_topic_that_is_replaced_meanwhile_is_no_difference(self) -> None:
        self.fill()
        command = [BINARY, "tiered", "verify", "-c", self.properties, "-b", self.node.bootstrap, "--content", "--rate", "1500"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as verify:
            self.assertIn("Checking segments of history-0", verify.stdout.readline())
            verify.send_signal(signal.SIGSTOP)
            try:
                self.delete_topic()
                self.fill()
            finally:
                verify.send_signal(signal.SIGCONT)
            self.assertRegex(verify.stdout.read(), "(?s)history-0 +unknown.*its topic was deleted meanwhile")

    def test_a_store_that_is_not_there_is_unknown_and_wrong_words_are_refused(self) -> None:
        self.refused(self.tool("verify"), 1, "Nothing was verified")
        self.log.create(SMALL_SEGMENTS)
        self.log.offset(LATEST)
        done = self.tool("verify", "--override", "highwater.remote.storage.url=s3://bucket?endpoint=http://127.0.0.1:" + str(self.node.port),
                         *(f"--override=rsm.config.storage.{key}" for key in ("aws.access.key.id=a", "aws.secret.access.key=b", "s3.api.call.timeout=300")))
        self.assertEqual([row["result"] for row in rows_of(done, 1)], ["unknown"])
        self.refused(self.tool("verify", "--topic", "histroy"), 1, "Did you mean 'history'")
        self.refused(self.tool("verify", "--rate", "5"), 1, "--content")
        self.refused(self.tool("restore", "--topic", "other"), 1, "'other'")
        self.refused(self.tool("restore", "--skip-offsets", "2000000001"), 1, "--skip-offsets")
        other = Path(self.folder, "other")
        other.mkdir()
        self.wait_saved(0)
        self.assertIn(".marker is missing", rows_of(self.tool("verify", f"--override=highwater.remote.storage.url=file://{other}"), 1)[1]["findings"][0])
        self.refused(run("tiered", "verify"), 78, "highwater.remote.storage.url")


class Restore(StoreTest):
    def test_lost_metadata_is_recorded_again(self) -> None:
        self.log.create(SMALL_SEGMENTS)
        self.write_transactions()
        before = list(shown(self.log))
        self.lose_metadata()
        self.node.wait_for("highwater tiered restore")
        log, store = rows_of(self.tool("verify"), 1)
        self.assertIn("are neither local nor in a segment listed in the remote log metadata", log["findings"][0])
        self.assertIn("a clone of this cluster uses the store, or the metadata record of the object is lost", store["findings"][0])
        planned, done = self.tool("restore", "--dry-run"), self.tool("restore")
        self.assertEqual(rows_of(planned, 1), rows_of(done, 1))
        self.assertEqual([(row["result"], row["segments"]) for row in rows_of(done, 1)], [("rebuilt", 3)])
        self.assertIn("run the command again with --take-over", done.stderr)
        self.run_block(REBUILD)
        self.assertEqual(rows_of(self.tool("verify", "--content"))[0]["result"], "equal")
        until(PATIENCE, "a healthy cluster", lambda: run("status", "-b", self.node.bootstrap).returncode == 0)
        self.restart()
        self.assertEqual(list(shown(self.log)), before)
        self.assertEqual(self.restore()[0][0], "unchanged")

    def test_a_segment_is_recorded_after_those_that_it_contains(self) -> None:
        """Otherwise Apache Kafka finds only the shorter ones. Replicas that roll at different offsets upload such segments."""
        self.log.create(SMALL_SEGMENTS)
        self.assertEqual(self.node.stop(), 0)
        empty = shutil.copytree(self.data, self.data + "-empty")
        batches = [record_batch([value(number)]) for number in range(20)]
        hidden: dict[Path, bytes] = {}
        for segment_bytes in (4000, 12_000):
            self.node.stop(signal.SIGKILL)
            hidden |= self.hide(0, 6, 12)
            for path in [*self.root.rglob("*.claim"), *self.root.glob("highwater/topics/*/*.json")]:  # the leader would skip the saved offsets
                path.unlink()
            shutil.rmtree(self.data)
            shutil.copytree(empty, self.data)
            self.start()
            self.log.configure({"internal.segment.bytes": segment_bytes})
            self.restart()
            self.assertEqual(self.log.offset(LATEST), 0)
            with self.node.connect() as client:
                self.assertEqual({client.produce_batch(TOPIC, 0, batch)[0] for batch in batches}, {0})
            self.log.wait_tiered(17)
        self.lose_metadata()
        for path, content in hidden.items():
            path.write_bytes(content)
        self.assertEqual([row["segments"] for row in rows_of(self.tool("restore", "--take-over"))], [4])
        recorded = b"".join(record or b"" for index in (0, 1) for _, record in shown(Partition(self.node.port, METADATA, index)))
        manifests = sorted((path for path in objects_in(self.root, TOPIC) if path.suffix == ".rsm-manifest"),
                           key=lambda path: recorded.index(base64.urlsafe_b64decode(path.stem[21:] + "==")))
        self.assertEqual([json.loads(path.read_bytes())["remoteLogSegmentMetadata"]["endOffset"] for path in manifests], [5, 11, 17, 17])
        self.assertEqual([row["result"] for row in rows_of(self.tool("verify", "--for-apache"))], ["equal"])

    def test_a_new_cluster_gets_records_settings_and_groups_and_leaves_the_original_alone(self) -> None:
        self.restart("log.retention.bytes=123456789")
        self.log.create(SMALL_SEGMENTS, [[1], [1], [1]])
        expected = self.write_transactions()
        last = self.log.offset(LAST_UPLOADED)
        self.log.configure({"local.retention.bytes": -2, "remote.log.copy.disable": "true", "max.message.bytes": 77777})
        self.restart("log.retention.bytes=123456789", INTERVAL)
        Partition(self.node.port, TOPIC, 1).offset(LATEST)
        with self.node.connect() as client, closing(Speaker(self.node.port)) as speaker:
            self.assertEqual(client.produce(TOPIC, 1, [b"deleted"] * 5), (0, 0))
            self.assertEqual([delete_records(client, TOPIC, 1, 5), delete_records(client, TOPIC, 0, 2)], [(0, 5), (0, 2)])
            for group, offset in (("behind", 1), ("within", 9), ("beyond", 22)):
                commit(speaker, group, {TOPIC: {0: offset}}, "note")
        self.wait_groups(3)
        until(PATIENCE, "the saved log starts", lambda: [saved["logStartOffset"] for saved in saved_objects(self.root, "topics")] == [2, 5, 0])
        originals, first_new = self.contents(), last + 1 + SKIPPED

        self.new_cluster()
        self.not_restored(PARTIAL)
        self.assertEqual(self.restore(PARTIAL, "--set", "remote.log.copy.disable=false", "--set", "local.retention.bytes=1"),
                         [("restored", 2, last), ("restored", None, None), ("restored", None, None)])
        self.assertEqual(sum("the store lacks its commit or abort marker" in note for note in self.rows[0]["notes"]), 2)
        self.assertEqual([committed_offset(self.log, group) for group in ("behind", "within", "beyond")], [(2, ""), (9, "note"), (first_new, "")])
        settings = run("configs", "--bootstrap-server", self.node.bootstrap, "--describe", "--topic", TOPIC).stdout
        for setting in ("max.message.bytes=77777", "retention.bytes=123456789"):
            self.assertIn(setting, settings)
        self.assertNotIn("highwater.restore", settings)
        lineage = rf"[\w-]{{22}} {last + 1}\+{SKIPPED} 5\+{SKIPPED} 0\+{SKIPPED}"
        self.assertRegex(settings, f"highwater.continues={lineage} ")
        saved = until(PATIENCE, "the saved lineage", lambda: next((one for one in saved_objects(self.root, "topics") if "continues" in one), None))
        self.assertRegex(saved["continues"], lineage)
        self.assertNotIn("highwater.continues", saved["settings"])  # 1.0.0 would refuse to restore it
        with self.node.connect() as client:
            self.assertGreater(client.producer_id()[0], 1_000_000)
        self.assertNotRegex(self.node.output, "WARN|ERROR")
        self.restart()
        self.assertEqual([Partition(self.node.port, TOPIC, index).offset(EARLIEST) for index in range(3)], [2, 5, 0])
        self.assertEqual([Partition(self.node.port, TOPIC, index).offset(LATEST) for index in range(3)], [first_new, 5 + SKIPPED, SKIPPED])
        self.write(8)
        self.log.wait_tiered(first_new + 3)
        added = records(range(first_new, first_new + 8))
        # A reader that had got further in the original skips none of them.
        self.assertEqual(list(shown(self.log, last + 5)), added)
        expected = expected[1:] + added
        for max_bytes in (1, 1 << 20):
            self.assertEqual(list(shown(self.log, 2, max_bytes)), expected)
        kcat = subprocess.run(["kcat", "-C", "-b", self.node.bootstrap, "-t", TOPIC, "-p", "0", "-e", "-q", "-X", "fetch.wait.max.ms=10"],
                              capture_output=True, timeout=PATIENCE, check=True)
        self.assertEqual(kcat.stdout.split(), [text for _, text in expected])
        self.assertEqual({row["result"] for row in rows_of(self.tool("verify", "--content"))}, {"equal"})
        self.assertNotRegex(self.node.output, "ERROR")
        self.delete_topic()
        until(PATIENCE, "the deletion", lambda: objects_in(self.root, TOPIC) == list(originals) and len(saved_objects(self.root, "topics")) == 3)
        self.assertEqual(self.contents(), originals)

    def test_a_restored_cluster_is_restored_in_turn_and_deletes_what_it_took_over(self) -> None:
        self.fill()
        originals = set(objects_in(self.root, TOPIC))
        self.new_cluster(INTERVAL)
        self.assertEqual(self.restore("--skip-offsets", "0"), [("restored", 0, 23)])
        self.write(1)
        self.wait_saved(26)
        second = self.cluster_id
        self.new_cluster()
        self.not_restored("several topics of that name")
        self.assertEqual(self.restore("--from-cluster", second, "--skip-offsets", "0"), [("restored", 0, 25)])
        self.lose_metadata()
        self.assertEqual(self.restore("--take-over"), [("rebuilt", 0, 26)])
        self.assertEqual(list(shown(self.log)), records(range(24), range(25, 26)))
        self.delete_topic()
        until(PATIENCE, "the deletion", lambda: not originals & set(left := objects_in(self.root, TOPIC))
              and {path.suffix for path in left} <= {".rsm-manifest"} and len(saved_objects(self.root, "topics")) == 2)
        self.not_restored("has no topic to restore")

    def test_a_gap_is_refused_until_it_is_accepted_and_shows_no_aborted_record(self) -> None:
        self.log.create(SMALL_SEGMENTS)
        with closing(Speaker(self.node.port)) as speaker:
            in_gap, behind_gap = (Producer(speaker, name, joins=True) for name in "ab")
            self.assertEqual([in_gap.begin(), behind_gap.begin(), in_gap.put(TOPIC, 0, [value(0)]), behind_gap.put(TOPIC, 0, [value(1)])], [0] * 4)
            self.write(6)
            self.assertEqual(in_gap.end(False), 0)
            until(PATIENCE, "the marker", lambda: self.log.offset(LATEST) == 9)
            self.write(5)
            self.assertEqual([behind_gap.put(TOPIC, 0, [value(14)]), behind_gap.end(False)], [0, 0])
        until(PATIENCE, "the marker", lambda: self.log.offset(LATEST) == 16)
        self.write(5)
        self.log.wait_tiered(19)
        self.new_cluster(prefix="drill/")
        # As earlier releases wrote it.
        shutil.rmtree(self.root / "highwater/topics", ignore_errors=True)
        self.strip_manifests("Checksums")
        self.object_at(6, ".indexes").unlink()
        self.not_restored("the store has no settings for this topic", "--from-prefix", "")
        self.assertEqual(self.restore("--accept-loss", "--from-prefix", ""), [("restored", 0, 19)])
        self.assertRegex(" ".join(self.rows[0]["notes"]), "offsets 6 to 12 are in no usable segment.*the store has no settings")
        for max_bytes in (1, 1 << 20):
            self.assertEqual(list(shown(self.log, 0, max_bytes)), records(range(2, 6), range(13, 14), range(16, 20)))
        self.assertEqual(rows_of(self.tool("verify", "--content"))[0]["result"], "equal")

    def test_an_interrupted_restore_is_continued_and_no_other_topic_is_replaced(self) -> None:
        self.fill()
        self.restart(INTERVAL)
        with closing(Speaker(self.node.port)) as speaker:
            commit(speaker, "early", {TOPIC: {0: 4}})
        Partition(self.node.port, "later").create(SMALL_SEGMENTS)
        self.wait_saved(0, "later")
        self.wait_saved(26)
        self.wait_groups(1)
        self.new_cluster()
        self.log.create({})
        self.not_restored("the cluster has another topic of that name", "--topic", TOPIC)
        self.delete_topic()
        with closing(Speaker(self.node.port)) as speaker:
            find_coordinator(speaker, "early")
        member = ClassicMember(self.node.port, "early", "client", [TOPIC])
        self.addCleanup(member.speaker.close)
        gather([member], [{}])
        self.not_restored("while it has members")
        self.assertIn("restore_unfinished", run("status", "-b", self.node.bootstrap, "-o", "json").stdout)
        self.assertEqual(rows_of(self.tool("verify"), 1)[0]["result"], "unknown")
        altered = run("configs", "--bootstrap-server", self.node.bootstrap, "--alter", "--topic", TOPIC, "--add-config", "retention.ms=1")
        self.assertIn("is being restored", altered.stdout + altered.stderr)
        member.leave()
        self.restart()
        self.not_restored("Use the same options", "--set", "retention.ms=5")
        self.assertEqual(self.restore(), [("unchanged", 0, SKIPPED - 1), ("restored", 0, 25)])
        self.assertEqual(committed_offset(self.log, "early"), (4, ""))
        self.assertEqual(list(shown(self.log)), records(range(26)))

    def test_a_killed_command_is_completed_by_the_next_one(self) -> None:
        self.fill()
        Partition(self.node.port, "a-wide-one").create(SMALL_SEGMENTS, [[1]] * 20)
        until(PATIENCE, "the saved settings", lambda: len(saved_objects(self.root, "topics")) == 21)
        self.new_cluster()
        with subprocess.Popen([BINARY, "tiered", "restore", "-c", self.properties, "-b", self.node.bootstrap], stdout=subprocess.DEVNULL) as command:
            until(PATIENCE, "the first object", lambda: objects_in(self.root, "a-wide-one"))
            command.kill()
        self.restore()
        self.assertEqual({row["result"] for row in rows_of(self.tool("verify", "--content"))}, {"equal"})
        self.assertEqual(list(shown(self.log)), records(range(24)))

    def test_lost_segments_at_either_end_and_lost_saved_state_stop_the_restore(self) -> None:
        self.fill()
        self.restart(INTERVAL)
        with closing(Speaker(self.node.port)) as speaker, self.node.connect() as client:
            commit(speaker, "readers", {TOPIC: {0: 8}})
            self.wait_saved(26)
            self.wait_groups(1)
            self.assertEqual(delete_records(client, TOPIC, 0, 6), (0, 6))
        until(PATIENCE, "the deletion", lambda: int(objects_in(self.root, TOPIC)[0].name[:20]) == 6)
        self.new_cluster()
        self.assertEqual(self.restore("--dry-run"), [("restored", 6, 25)])
        for offset, last in ((6, 11), (12, 17), (24, 25)):
            hidden = self.hide(offset)
            self.not_restored(f"offsets {offset} to {last} ")
            for path, content in hidden.items():
                path.write_bytes(content)
        next(self.root.glob("highwater/groups/*/0.json")).unlink()
        self.not_restored("the offsets of groups may be incomplete")
        self.assertEqual(self.restore("--accept-loss"), [("restored", 6, 25)])

    def test_topics_are_chosen_and_one_that_is_left_out_is_no_success(self) -> None:
        self.fill()
        for name in ("second", "third"):
            Partition(self.node.port, name).create(SMALL_SEGMENTS, [[1], [1]])
        until(PATIENCE, "the saved settings", lambda: len(saved_objects(self.root, "topics")) == 5)
        self.new_cluster()
        first = {json.loads(path.read_bytes())["topic"]: path for path in self.root.glob("highwater/topics/*/0.json")}
        first[TOPIC].write_text(json.dumps(json.loads(first[TOPIC].read_bytes()) | {"replicationFactor": 3}))
        first["third"].with_name("1.json").unlink()
        self.not_restored("has no topic with the id", "--topic-id=" + random_id())
        self.restore("--topic-id=" + first["second"].parent.name)
        self.assertEqual([row["topic"] for row in self.rows], ["second"] * 2)
        self.not_restored("2 topics that this cluster lacks: history, third")
        self.not_restored("give --replication-factor", "--all")
        self.not_restored("third-1: the partition's offset range is unknown", "--all", "--replication-factor", "1")
        self.assertEqual(list(shown(self.log)), records(range(24)))
        self.restore("--all", "--accept-loss")
        self.assertEqual({row["topic"]: row["result"] for row in self.rows}, {TOPIC: "unchanged", "second": "unchanged", "third": "restored"})

    def test_objects_have_one_owner_and_an_original_that_returns_deletes_none(self) -> None:
        self.fill()
        original = self.data, self.cluster_id
        self.new_cluster()
        self.assertIn("restored", self.run_block(FROM_BUCKET))
        self.assertIn("are taken over", self.run_block(TAKE_OVER))
        (owner,) = self.root.glob("highwater/topics/*/owner")
        self.new_cluster()
        self.not_restored("another restored topic owns them", "--topic-id=" + owner.parent.name, "--take-over")
        drill, kept = self.node, self.contents()
        self.data, self.cluster_id = original
        self.start(f"log.dirs={self.data}")
        self.write(6)
        self.wait_saved(30)
        with self.node.connect() as client:
            self.assertEqual(delete_records(client, TOPIC, 0, 12), (0, 12))
        self.node.wait_for("a restored cluster has taken over this topic's objects")
        self.assertLessEqual(kept.items(), self.contents().items())
        self.node.kill()
        self.node = drill
        owner.unlink()
        self.not_restored("the original cluster has uploaded offsets 24 to 29", "--take-over")

    def test_the_segments_of_two_writers_are_not_mixed_and_a_running_copy_is_not_taken_over(self) -> None:
        self.fill()
        self.assertEqual(self.node.stop(), 0)
        copy = shutil.copytree(self.data, self.data + "-copy")
        self.start()
        self.write(1, lambda number: value(number + 500))
        original, first = self.node, self.log
        self.start(f"log.dirs={copy}")
        self.write(1)  # later it would see the original's records in the bucket, and refuse
        second, self.node, self.log = (self.node, self.log), original, first
        self.write(5, lambda number: value(number + 500))
        until(PATIENCE, "the original's upload", lambda: self.log.offset(LAST_UPLOADED) == 29)
        self.node, self.log = second
        self.node.wait_for("second writer")
        original.wait_for("second writer")
        saved = saved_objects(self.root, "topics")
        self.log.configure({"retention.ms": 86_400_000 * 365 * 100})
        self.write(5)
        until(PATIENCE, "the copy's upload", lambda: self.log.offset(LAST_UPLOADED) == 29)
        self.not_restored("is not added to the remote log metadata, because another segment has different records")
        self.not_restored("a copy of this cluster is running", "--take-over")
        self.assertEqual(saved_objects(self.root, "topics"), saved)
        original.kill()
        self.new_cluster()
        self.not_restored("two clusters have written under this prefix", "--accept-loss")


class Mistakes(StoreTest):
    def test_settings_of_another_store_than_the_brokers_change_nothing_there(self) -> None:
        self.fill()
        self.new_cluster(prefix="drill/")
        originals, old_prefix = self.contents(), "--override=rsm.config.key.prefix="
        # The first run makes the brokers write their marker, and the second finds it recorded.
        for _ in range(2):
            self.not_restored("the brokers use another store or prefix", old_prefix)
        self.assertEqual(self.contents(), originals)
        self.assertEqual(self.restore("--from-prefix", ""), [("restored", 0, 23)])
        self.assertEqual(list(shown(self.log)), records(range(24)))
        self.not_restored("the brokers use another store or prefix", old_prefix, "--take-over")
        self.assertEqual(list(self.root.rglob("owner")), [])

    def test_records_that_the_brokers_cannot_decrypt_are_not_called_restored(self) -> None:
        keys = [f"{key}={text}" for key, text in encryption(str(Path(self.folder, "key"))).items()]
        self.restart(*keys)
        self.fill()
        self.new_cluster()
        options = [f"--override={key}" for key in keys]
        self.not_restored("the brokers cannot read offset 0", *options)
        self.restart(*keys)
        self.assertEqual(self.restore(*options), [("restored", 0, 23)])
        self.assertEqual(list(shown(self.log)), records(range(24)))

    def test_a_dry_run_refuses_what_the_cluster_would_and_no_option_is_ignored_in_silence(self) -> None:
        self.fill()
        self.new_cluster()
        self.not_restored("retention.ms", "--dry-run", "--set", "retention.ms=long")
        self.not_restored("give --replication-factor", "--dry-run", "--replication-factor", "3")
        self.not_restored("has no topic to restore from the cluster 'other'", "--from-cluster", "other")
        (saved,) = self.root.glob("highwater/topics/*")
        self.not_restored("was not saved by the cluster 'other'", "--from-cluster", "other", "--topic-id=" + saved.name)
        self.not_restored("the prefix may need a trailing slash", "--from-prefix", "production")
        self.not_restored("exceed retention.ms=0. To let them expire, add --accept-expiry", "--set", "retention.ms=0")
        self.not_restored("add --set retention.bytes=-1", "--set", "retention.bytes=1")
        self.restore("--dry-run", "--set", "retention.ms=0", "--accept-expiry")
        done = self.tool("restore", "--set", "retention.ms=3600000")
        self.assertEqual(rows_of(done)[0]["result"], "restored")
        self.assertIn(f"New records begin {SKIPPED} offsets after the restored ones", done.stderr)
        self.assertIn("--skip-offsets has no effect", self.tool("restore", "--skip-offsets", "0").stderr)


class Brokers(StoreTest):
    def test_saved_objects_that_are_lost_or_damaged_are_written_again(self) -> None:
        self.fill()
        self.restart(INTERVAL, "remote.log.manager.task.interval.ms=5")
        with closing(Speaker(self.node.port)) as speaker:
            commit(speaker, "readers", {TOPIC: {0: 8}})
        self.wait_saved(26)
        self.wait_groups(1)
        shutil.rmtree(self.root / "highwater/groups")
        (settings,) = self.root.glob("highwater/topics/*/0.json")
        settings.write_text(json.dumps(json.loads(settings.read_bytes()) | {"uploadedEndOffset": 6}))
        self.wait_saved(26)
        self.wait_groups(1)

    def test_a_failing_save_reaches_the_status(self) -> None:
        self.fill()
        self.restart(INTERVAL)
        obstacle = self.root / "highwater/groups"
        obstacle.touch()
        with closing(Speaker(self.node.port)) as speaker:
            commit(speaker, "readers", {TOPIC: {0: 8}})
        self.node.wait_for("Cannot save the group offsets to the remote store")
        until(PATIENCE, "the finding", lambda: "__consumer_offsets" in (status := run("status", "-b", self.node.bootstrap, "-o", "json").stdout)
              and "tiered_storage" in status)
        obstacle.unlink()
        self.wait_groups(1)
        until(PATIENCE, "a healthy cluster", lambda: run("status", "-b", self.node.bootstrap).returncode == 0)

    def test_the_rights_in_the_page_suffice_and_each_is_needed(self) -> None:
        self.fill()
        self.restart(INTERVAL)
        with closing(Speaker(self.node.port)) as speaker:
            commit(speaker, "readers", {TOPIC: {0: 8}})
        self.wait_saved(26)
        self.wait_groups(1)
        module, port = "org.apache.kafka.common.security.plain.PlainLoginModule required", free_port()
        listeners = f"PLAINTEXT://127.0.0.1:0,SECURE://127.0.0.1:{port}"
        self.new_cluster(f"authorizer.class.name={STANDARD_AUTHORIZER}", "super.users=User:ANONYMOUS", "sasl.enabled.mechanisms=PLAIN",
                         f"listeners={listeners},CONTROLLER://127.0.0.1:0", f"advertised.listeners={listeners}",
                         "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SECURE:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                         f'listener.name.secure.plain.sasl.jaas.config={module} user_ann="secret";')
        login = Path(self.folder, "ann.properties")
        login.write_text(f'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={module} username="ann" password="secret";\n')

        def grant(*rights: Right) -> None:
            with closing(Speaker(self.node.port)) as admin:
                create_acls(admin, (right.acl("*") | {"Principal": "User:ann"} for right in rights))

        def attempt(command: str) -> subprocess.CompletedProcess[str]:
            return tiered(BINARY, command, self.properties, port, "--command-config", str(login))

        self.refused(attempt("verify"), 1, "Nothing was verified")
        grant(Right(Op.DESCRIBE, Kind.TOPIC, "*"))
        for operation, kind, name in ((Op.CREATE, Kind.TOPIC, TOPIC), (Op.DESCRIBE_CONFIGS, Kind.TOPIC, "*"), (Op.READ, Kind.TOPIC, METADATA),
                                      (Op.WRITE, Kind.TOPIC, METADATA), (Op.READ, Kind.GROUP, "readers"), (Op.READ, Kind.TOPIC, TOPIC),
                                      (Op.ALTER_CONFIGS, Kind.TOPIC, TOPIC)):
            done = attempt("restore")
            self.assertEqual(done.returncode, 1, (operation, name))
            self.assertRegex(done.stderr, "(?i)authoriz|permi|allowed")
            grant(Right(operation, kind, name))
            if (operation, name) == (Op.READ, METADATA):
                self.assertIn("its restore has not finished", rows_of(attempt("verify"), 1)[0]["findings"][0])
        self.assertEqual(rows_of(attempt("restore"))[0]["result"], "restored")
        self.assertEqual(committed_offset(self.log, "readers"), (8, ""))
        self.assertEqual(rows_of(attempt("verify"))[0]["result"], "equal")


if __name__ == "__main__":
    unittest.main()
