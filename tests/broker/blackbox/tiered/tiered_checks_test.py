"""`status` and `tiered verify` pass only for what a consumer could read, and buckets with archive classes, locks and long folders."""

import json
import os
import shutil
import struct
import subprocess
import unittest
from contextlib import closing
from pathlib import Path

from tests.broker.support.cloud_bucket import CloudBucket
from tests.harness.cases.node_case import run
from tests.harness.cases.tiered_case import KEEPS_LOCAL, METADATA, SETTINGS, TOPIC, GuardTest, OneNodeTest, flip
from tests.harness.clusters import Cluster
from tests.harness.connect.connector_mocks import Mock
from tests.harness.node import BOTH, Node
from tests.harness.paths import BINARY
from tests.harness.storage.cloud_mocks import isolated
from tests.harness.storage.tiering import EARLIEST, LATEST, LOCAL_START, FetchError, Partition, directory_store, encryption, plug_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker, commit
from tests.harness.wire.kafka_wire import Connection, delete_records, produce_when_led

REMOTE_ONLY = {"local.retention.bytes": 1}


def tiered(node: Node, *words: str) -> subprocess.CompletedProcess[str]:
    return run("tiered", *words, "-c", node.config, "-b", node.bootstrap)


def delete_before(node: Node, offset: int) -> None:
    with Connection(node.port) as client:
        assert delete_records(client, TOPIC, 0, offset) == (0, offset)


class InCloud(GuardTest):
    def setUp(self) -> None:
        super().setUp()
        self.bucket = CloudBucket()
        self.mock = self.enterContext(Mock(self.bucket, []))

    def start_node(self, name: str) -> None:
        store = {"highwater.remote.storage.url": f"s3://bucket?endpoint={self.mock.url}&region=here",
                 "rsm.config.storage.aws.access.key.id": "id", "rsm.config.storage.aws.secret.access.key": "secret"}
        self.node = Node(f"{self.folder}/{name}", BINARY, store | SETTINGS)
        self.node.environment = isolated(self.folder)
        self.addCleanup(self.node.kill)
        self.node.format()
        self.node.start()
        self.log = Partition(self.node.port, TOPIC)

    def fill(self) -> None:
        self.start_node("node")
        self.log.create(KEEPS_LOCAL | REMOTE_ONLY)
        self.write(20)
        self.log.wait_tiered(17)

    def test_an_archived_object_is_found_without_a_read(self) -> None:
        self.fill()
        self.bucket.archived = {self.bucket.keys(".log")[1]}
        done = tiered(self.node, "verify")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, r"offsets 6 to 11: .*\.log is in an archive storage class")
        self.wait_status(3, {"remote_read_fails"})
        self.node.process.wait_for(".log is in an archive storage class")
        self.bucket.archived = set()
        self.wait_status(0, set())
        self.assertEqual(tiered(self.node, "verify").returncode, 0)

    def test_verify_works_with_the_permission_to_list(self) -> None:
        self.fill()
        self.node.add_settings({"rsm.config.storage.aws.access.key.id": "lister"})  # only the command reads the file again
        done = tiered(self.node, "verify")
        self.assertEqual((done.returncode, done.stderr.count("keys were not checked")), (0, 1), done)
        self.assertEqual(tiered(self.node, "verify", "--content").returncode, 1)
        del self.bucket.files[self.bucket.keys(".log")[1]]
        self.assertIn(".log is missing", tiered(self.node, "verify").stdout)

    def test_a_locked_bucket_gets_the_saved_state_and_loses_expired_objects_later(self) -> None:
        self.bucket.is_locked = True
        self.fill()
        delete_before(self.node, 6)
        self.node.process.wait_for("retention policy allows it")
        self.log.configure({"retention.bytes": 10**9})
        until(PATIENCE, "the new setting", lambda: any(b"1000000000" in self.bucket.files[key] for key in self.bucket.keys("/0/0922")
                                                       if key.endswith(".json")))
        foreign = self.bucket.keys(".marker")[0].rpartition("/")[0] + f"/{'C' * 21}A.claim"
        self.bucket.files[foreign] = b"of the original"
        self.wait_status(2, {"second_writer"})
        self.assertIn("adopts them", tiered(self.node, "restore", "--take-over").stderr)
        self.wait_status(0, set())
        original = self.node
        self.assertEqual(original.stop(), 0)
        self.start_node("restored")
        done = tiered(self.node, "restore")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertEqual([self.log.offset(EARLIEST), self.log.fetch(6)["Records"].count(self.written[6])], [6, 1])
        self.assertIn("1000000000", run("topic", "show", TOPIC, "-b", self.node.bootstrap).stdout)
        self.assertEqual(self.node.stop(), 0)
        self.bucket.is_locked = False
        original.start().wait_for("Deleted s3://")

    def test_a_deletion_does_not_list_the_history(self) -> None:
        self.fill()
        folder = self.bucket.keys(".log")[0].rpartition("/")[0]
        self.bucket.files |= {f"{folder}/{0:020}-{number:021}A.log": b"of a failed upload" for number in range(2500)}
        self.assertEqual(self.node.stop(), 0)
        self.node.add_settings({"remote.log.manager.task.interval.ms": 500})  # one audit a minute
        self.node.start()
        self.log.offset(LATEST)
        delete_before(self.node, 6)
        self.node.process.wait_for("Deleted s3://")
        self.mock.requests.clear()
        delete_before(self.node, 12)
        until(PATIENCE, "the second deletion", lambda: len(self.bucket.keys(".rsm-manifest")) == 1)
        listings = [request.query for request in self.mock.requests if request.query.get("prefix", "").startswith(folder)]
        self.assertIn(f"{folder}/{12:020}", [query.get("start-after") for query in listings])
        self.bucket.files |= {f"{folder}/{18:020}-{'C' * 21}A.{suffix}": b"of another writer" for suffix in ("log", "indexes", "rsm-manifest")}
        delete_before(self.node, 18)
        self.wait_status(2, {"second_writer"})
        self.assertEqual(len(self.bucket.keys(f"{folder}/{12:020}")), 3)

    def test_init_names_the_permission_that_the_plug_in_never_needed(self) -> None:
        config = self.config(**plug_in(1, 1024), **{"rsm.config.storage.backend.class": "io.aiven.kafka.tieredstorage.storage.s3.S3Storage",
                                                    "rsm.config.storage.s3.bucket.name": "bucket", "rsm.config.storage.s3.region": "here"})
        self.assertRegex(run("init", "--from", config).stdout, "warning .*s3:ListBucket")


class InDirectory(OneNodeTest):
    def fill(self) -> None:
        self.start(REMOTE_ONLY)
        self.write(20)
        self.log.wait_tiered(17)
        self.metadata = Partition(self.node.port, METADATA)

    def records(self) -> list[bytes]:
        return [value for value in self.metadata.values() if value and TOPIC.encode() in value]

    def record(self, values: list[bytes]) -> None:
        with Connection(self.node.port) as client:
            self.assertEqual(client.produce(METADATA, 0, values)[0], 0)

    def test_a_failed_read_is_critical_until_it_would_succeed(self) -> None:
        self.fill()
        flip(self.objects()[1], 100)
        with self.assertRaises(FetchError):
            list(self.log.records())
        self.wait_status(3, {"remote_read_fails"})
        flip(self.objects()[1], 100)
        self.wait_status(0, set())

    def test_uploaded_records_from_before_a_log_began_again_are_reported(self) -> None:
        self.start(REMOTE_ONLY)
        self.log.offset(LATEST)
        self.restart()  # so that the log begins in a later epoch than 0
        self.write(8)
        self.log.wait_tiered(5)
        self.metadata = Partition(self.node.port, METADATA)
        started, finished = self.records()[-2:]
        at = started.index(struct.pack(">qqi", 0, 5, 1))  # the offsets and the broker; the id precedes them
        # With the highest id, the old segment sorts after the current log's segment of the same offsets.
        old, new, epoch_at = started[at - 17:at - 1], b"\xff" * 16, at + 37
        self.record([(started[:epoch_at] + bytes(4) + started[epoch_at + 4:]).replace(old, new), finished.replace(old, new)])
        self.assertIn("offsets 0 to 5 were uploaded, but are not part of the leader's log", tiered(self.node, "verify").stdout)
        self.node.process.wait_for("from offset 0 to 5 that are not in this leader's log")
        self.wait_status(3, {"remote_records_missing"})

    def test_the_metadata_keeps_only_what_is_needed(self) -> None:
        self.fill()
        delete_before(self.node, 6)
        until(PATIENCE, "the record of the deletion", lambda: len(self.records()) == 8)
        self.record(self.records()[-1:] * 2000)
        self.node.process.wait_for(f"{METADATA}-0 now begins at offset")
        self.assertLess(self.metadata.offset(LATEST) - self.metadata.offset(EARLIEST), 1000)
        self.restart()
        self.write(6)
        self.log.wait_tiered(23)
        self.assertEqual(self.log.values(6), self.written[6:])
        self.wait_status(0, set())
        self.assertEqual(tiered(self.node, "verify", "--for-apache").returncode, 0)
        self.assertNotRegex(Path(self.node.log).read_text(), "are unknown|are lost|second writer")


class WithOlderState(OneNodeTest):
    def saved(self, pattern: str) -> str:
        return "".join(path.read_text() for path in self.root.glob(f"highwater/{pattern}"))

    def test_a_restored_node_keeps_the_newer_saved_state_and_verify_names_what_it_lacks(self) -> None:
        self.start(REMOTE_ONLY, {"highwater.remote.upload.interval.ms": 1000, "offsets.topic.num.partitions": 1})
        with closing(Speaker(self.node.port)) as speaker:
            self.write(1)
            commit(speaker, "readers", {TOPIC: {0: 1}})
            self.wait_uploaded(0)
            known = set(self.root.rglob("*.claim"))
            self.assertEqual(run("backup", "-c", self.node.config, f"{self.folder}/backup").returncode, 0)
            self.log.configure({"retention.bytes": 987654321})
            newer = Partition(self.node.port, "newer")
            newer.create(KEEPS_LOCAL | REMOTE_ONLY)
            with Connection(self.node.port) as client:
                self.assertEqual(produce_when_led(client, "newer", 0, [b"a", b"b", b"c"])[0], 0)
            commit(speaker, "readers", {"newer": {0: 2}})
        until(PATIENCE, "the saved state", lambda: ',0,2,""]' in self.saved("groups/*/*.json")
              and all(text in self.saved("topics/*/*.json") for text in ("987654321", '"uploadedEndOffset":3')))
        self.assertEqual(self.node.stop(), 0)
        for claim in set(self.root.rglob("*.claim")) - known:  # without them, a restore into the same directory looks like a restart
            claim.unlink()
        lost = Path(self.folder, "lost")
        lost.mkdir()
        for path in list(Path(self.node.data).iterdir()):
            shutil.move(path, lost)
        self.assertEqual(run("restore", "-c", self.node.config, "--own-remote-storage", f"{self.folder}/backup").returncode, 0)
        self.node.start()
        until(PATIENCE, "the kept objects", lambda: "987654321" in self.saved("topics/*/replaced") and len(list(self.root.glob("highwater/groups/*/*.json"))) == 2)
        self.assertIn("newer-0: the store has its segments, but the cluster has no such partition", tiered(self.node, "verify").stdout)
        done = tiered(self.node, "restore", "--take-over", "--all", "--skip-offsets", "0")
        self.assertIn("group readers resumes at offset 2", done.stdout, done.stderr)

    def test_a_topic_that_was_deleted_after_the_backup_is_named_with_its_remedy(self) -> None:
        self.start(REMOTE_ONLY)
        self.write(8)
        self.log.wait_tiered(5)
        self.assertEqual(run("backup", "-c", self.node.config, f"{self.folder}/backup").returncode, 0)
        with Connection(self.node.port) as client:
            self.assertEqual(client.delete_topic(TOPIC), 0)
        until(PATIENCE, "the deletion of the objects", lambda: not self.objects())
        self.assertEqual(self.node.stop(), 0)
        shutil.rmtree(self.node.data)
        self.assertEqual(run("restore", "-c", self.node.config, "--own-remote-storage", f"{self.folder}/backup").returncode, 0)
        self.node.start().wait_for("were deleted after the backup")
        done = tiered(self.node, "restore", "--take-over", "--all")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, "(?s)incomplete.*delete the topic again")
        self.wait_status(3, {"remote_records_missing"})
        with Connection(self.node.port) as client:
            self.assertEqual(client.delete_topic(TOPIC), 0)
        self.wait_status(0, set())

    def test_without_the_metadata_topic_nothing_is_healthy_or_equal(self) -> None:
        self.start(REMOTE_ONLY, {"rlmm.config.remote.log.metadata.topic.replication.factor": 3})
        self.write(8)
        until(PATIENCE, "the report of the closed segment", lambda: run("status", "-b", self.node.bootstrap).returncode == 2)
        done = tiered(self.node, "verify")
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"nothing can be uploaded, because {METADATA} does not exist", done.stdout)


class WithOwnKeys(GuardTest):
    def test_a_follower_keeps_what_it_cannot_decrypt(self) -> None:
        settings = plug_in(1, 1024) | directory_store(self.root) | SETTINGS
        cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}, settings, roles={1: BOTH, 2: "broker"})))
        leader, follower = cluster.nodes[1], cluster.nodes[2]
        for number, node in cluster.nodes.items():
            node.add_settings(encryption(os.path.join(self.folder, f"key-{number}")))
        cluster.start()
        self.log = Partition(leader.port, TOPIC)
        Partition(leader.port, METADATA).create({"retention.ms": -1}, [[1]])
        self.log.create(KEEPS_LOCAL | REMOTE_ONLY, [[1, 2]])
        self.write(20)
        self.log.wait_tiered(17)
        follower.process.wait_for("keeps its local records from offset 0 on, because it cannot read their remote copy")
        self.wait_status(2, {"objects_inaccessible"})
        self.assertEqual([self.log.offset(LOCAL_START), tiered(leader, "verify").returncode], [18, 0])
        (row,) = json.loads(tiered(follower, "verify", "-o", "json").stdout)
        self.assertIn("does not decrypt the segment's data key", row["findings"][0])
        keyless = Path(self.folder, "keyless.properties")
        keyless.write_text("\n".join(line for line in Path(leader.config).read_text().splitlines() if ".encryption." not in line))
        done = run("tiered", "verify", "-c", str(keyless), "-b", leader.bootstrap)
        self.assertEqual((done.returncode, "keys were not checked" in done.stderr), (0, True), done)
        first = Path(follower.data, f"{TOPIC}-0", f"{0:020}.log")
        self.assertTrue(first.exists())
        self.assertEqual(follower.stop(), 0)
        pair = {f"rsm.config.encryption.key.pairs.other.{part}.key.file": f"{self.folder}/key-1.{part}" for part in ("public", "private")}
        follower.add_settings(pair | {"rsm.config.encryption.key.pairs": "first,other"})
        follower.start()
        until(PATIENCE, "the removal of the follower's segment", lambda: not first.exists())
        self.wait_status(0, set())


if __name__ == "__main__":
    unittest.main(verbosity=2)
