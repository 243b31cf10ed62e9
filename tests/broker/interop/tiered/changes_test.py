"""A tiered topic while its data, disks, metadata topic, settings and ACLs change. The comments name public reports. HIGHWATER names the
binary."""

import base64
import os
import shutil
import subprocess
import tempfile
import time
import unittest
from contextlib import closing, suppress
from pathlib import Path

from tests.harness.clusters import Cluster, placement_of
from tests.harness.faults.faulty_disk import FaultyDisk
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.storage.tiered_restore import rows_of, shown, tiered
from tests.harness.storage.tiering import (
    ALTER_CONFIGS,
    EARLIEST,
    LAST_UPLOADED,
    LATEST,
    LOCAL_START,
    TIERED_TOPIC,
    FetchError,
    Partition,
    directory_store,
    encryption,
    intervals,
    objects_in,
    plug_in,
)
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import STANDARD_AUTHORIZER, Kind, Op, Right, create_acls, on_cluster, succeed
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, delete_records, record_batch
from tests.harness.wire.sasl_client import jaas
from tests.harness.wire.txn_client import Producer

TOPIC, METADATA, DAY_MS = "history", "__remote_log_metadata", 86_400_000
METADATA_REQUEST, CREATE_PARTITIONS = 3, 37
SMALL_SEGMENTS = TIERED_TOPIC | {"internal.segment.bytes": 4000}
SETTINGS = intervals(50) | {"rlmm.config.remote.log.metadata.topic.num.partitions": 1, "remote.log.manager.task.retry.backoff.ms": 50,
                            "remote.log.manager.task.retry.backoff.max.ms": 200, "rsm.config.storage.s3.api.call.timeout": 2000}


def now_ms():
    return int(time.time() * 1000)


class Changes(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="highwater-tiered-"))
        self.root, self.written = Path(self.folder, "store"), []
        self.root.mkdir()

    def write(self, count, timestamp=None):
        """Six records fill a segment."""
        self.log.offset(LATEST)
        with Connection(self.log.port) as client:
            for _ in range(count):
                self.written.append(b"%05d" % len(self.written) * 118)
                self.assertEqual(client.produce_batch(self.log.topic, self.log.index, record_batch(self.written[-1:], timestamp))[0], 0)

    def starts(self):
        return [int(path.name[:20]) for path in objects_in(self.root, self.log.topic) if path.suffix == ".log"]

    def assert_all_is_read(self):
        def read():
            with suppress(FetchError):
                return self.log.values()

        self.assertEqual(until(PATIENCE, "a read without errors", read), self.written)

    def assert_read_fails_at(self, offset):
        with self.assertRaises(FetchError) as caught:
            self.log.values()
        self.assertEqual([caught.exception.offset, caught.exception.code], [offset, 56])


class OneNode(Changes):
    def start(self, configs=None, settings=None, environment=None):
        self.node = Node(f"{self.folder}/node", BINARY, plug_in(1, 1024) | directory_store(self.root) | SETTINGS | (settings or {}))
        self.addCleanup(self.node.kill)
        self.node.environment = environment
        self.node.format()
        self.node.start()
        self.log, self.metadata = Partition(self.node.port, TOPIC), Partition(self.node.port, METADATA)
        self.log.create(SMALL_SEGMENTS | (configs or {}))

    def start_with_history(self, *arguments, **options):
        self.start(*arguments, **options)
        self.write(20)
        self.log.wait_tiered(17)

    def restart(self, settings=None):
        self.assertEqual(self.node.stop(), 0)
        self.node.add_settings(settings or {})
        self.node.start()

    def call(self, key, version, request):
        with closing(Speaker(self.node.port)) as speaker:
            succeed(speaker, key, version, request)

    def grow(self, topic, count):
        self.call(CREATE_PARTITIONS, 3, {"Topics": [{"Name": topic, "Count": count, "Assignments": None}], "TimeoutMs": 60_000})

    def delete(self, topic):
        with Connection(self.node.port) as client:
            self.assertEqual(client.delete_topic(topic), 0)

    def test_a_recreated_topic_and_a_new_partition_have_only_their_own_records(self):
        self.start_with_history()
        self.assert_all_is_read()
        self.delete(TOPIC)
        self.log.create(SMALL_SEGMENTS)
        self.grow(TOPIC, 2)
        for index in (0, 1):
            self.log, first = Partition(self.node.port, TOPIC, index), len(self.written)
            self.write(14)
            self.log.wait_tiered(11)
            self.assertEqual(self.log.values(), self.written[first:])
        until(PATIENCE, "the deletion of the old objects", lambda: self.starts() == [0, 6, 0, 6])

    def test_an_open_transaction_holds_back_uploads_also_after_a_kill(self):
        self.start_with_history()
        with closing(Speaker(self.node.port)) as speaker:
            producer = Producer(speaker, "open", joins=True)
            self.assertEqual([producer.begin(600_000), producer.put(TOPIC, 0, [b"aborted"])], [0, 0])
        self.write(20)
        self.node.kill()
        self.node.start()
        until(PATIENCE, "the loaded metadata", lambda: self.log.offset(LAST_UPLOADED) >= 0)
        self.assertEqual(self.starts(), [0, 6, 12])
        with closing(Speaker(self.node.port)) as speaker:
            self.assertEqual(Producer(speaker, "open", joins=True).begin(), 0)
        self.log.wait_tiered(34)
        self.assert_all_is_read()

    def test_records_from_tomorrow_leave_the_disk(self):
        """KAFKA-20609."""
        self.start({"local.retention.bytes": -2, "local.retention.ms": 100, "message.timestamp.after.max.ms": 2 * DAY_MS})
        tomorrow = now_ms() + DAY_MS
        self.write(7)
        self.write(1, tomorrow)
        self.write(12)
        self.log.wait_tiered(19)
        self.assertEqual(self.log.offset(tomorrow), 7)
        self.assert_all_is_read()

    def test_old_records_expire_but_not_those_before_them_or_without_a_time(self):
        self.start()
        for timestamp in (now_ms() - 365 * DAY_MS, -1, now_ms() - 365 * DAY_MS):
            self.write(6, timestamp)
        self.write(2)
        self.log.wait_tiered(17)
        # Set only now, because retention rolls an expired active segment before it has six records.
        self.log.configure({"retention.ms": DAY_MS})
        until(PATIENCE, "retention by age", lambda: self.starts() == [6, 12])
        self.assertEqual([self.log.offset(EARLIEST), self.log.values(6)], [6, self.written[6:]])

    def test_a_record_is_larger_than_the_caches(self):
        self.start({"max.message.bytes": 60 << 20, "internal.segment.bytes": 60 << 20, "local.retention.ms": 1},
                   {"rsm.config.fetch.chunk.cache.size": 0, "rsm.config.chunk.size": 1 << 20, "rsm.config.compression.enabled": "true"})
        path = Path(self.folder, "record")
        path.write_bytes(os.urandom(50 << 20))
        kcat = ["kcat", "-b", self.node.bootstrap, "-t", TOPIC, "-X", f"message.max.bytes={60 << 20}"]
        subprocess.run([*kcat, "-P", path], check=True, timeout=PATIENCE)
        self.log.wait_tiered(0)
        read = subprocess.run([*kcat, "-C", "-q", "-c", "1", "-f", "%s"], check=True, timeout=PATIENCE, capture_output=True)
        self.assertTrue(read.stdout == path.read_bytes())

    def test_reads_cross_the_gaps_of_a_formerly_compacted_topic(self):
        """KAFKA-15388."""
        self.start(settings={"log.cleaner.backoff.ms": 50})
        self.log = Partition(self.node.port, "compacted")
        self.log.create({"cleanup.policy": "compact", "internal.segment.bytes": 4000, "min.cleanable.dirty.ratio": 0})
        lines = "".join(f"{'again' if number % 6 != 2 else number}:{number:0590}\n" for number in range(61))
        subprocess.run(["kcat", "-P", "-b", self.node.bootstrap, "-t", "compacted", "-K:", "-X", "batch.num.messages=1"], input=lines, text=True,
                       check=True, timeout=PATIENCE)

        def offsets():
            command = ["kcat", "-C", "-b", self.node.bootstrap, "-t", "compacted", "-e", "-q", "-f", "%o ", "-X", "fetch.wait.max.ms=10",
                       "-X", "max.partition.fetch.bytes=1"]
            return [int(word) for word in subprocess.run(command, check=True, timeout=PATIENCE, capture_output=True).stdout.split()]

        kept = [*range(2, 60, 6), 59, 60]
        until(PATIENCE, "compaction", lambda: offsets() == kept)
        self.log.configure(TIERED_TOPIC | {"cleanup.policy": "delete"})
        self.log.wait_tiered(59)
        self.assertEqual(offsets(), kept)

    def test_a_default_of_compaction_does_not_apply_to_a_tiered_topic(self):
        self.start_with_history()
        self.call(ALTER_CONFIGS, 1, {"Resources": [{"ResourceType": 4, "ResourceName": "", "Configs": [{"Name": "log.cleanup.policy", "Value": "compact"}]}]})
        self.restart()
        self.write(12)  # without keys
        self.node.process.wait_for(f"Topic {TOPIC} is not compacted")
        self.log.wait_tiered(29)
        self.assert_all_is_read()

    def test_local_retention_follows_the_total_one_and_the_default_of_the_brokers(self):
        """KAFKA-17360."""
        self.start({"local.retention.bytes": -2, "retention.bytes": 10_000})
        self.write(32)
        until(PATIENCE, "retention by size", lambda: self.starts() == [12, 18, 24])
        self.assertEqual([self.log.offset(EARLIEST), self.log.offset(LOCAL_START)], [12, 12])
        self.call(ALTER_CONFIGS, 1, {"Resources": [{"ResourceType": 4, "ResourceName": "", "Configs": [{"Name": "log.local.retention.ms", "Value": "1"}]}]})
        self.log.wait_tiered(31)
        self.assertEqual(self.log.values(12), self.written[12:])

    def test_internal_topics_are_never_tiered(self):
        """Aiven #557. Brokers could not read them without reading them first."""
        self.start_with_history()
        with closing(Speaker(self.node.port)) as speaker:
            self.assertEqual(Producer(speaker, "any", joins=True).begin(), 0)
        for topic in (METADATA, "__transaction_state"):
            Partition(self.node.port, topic).configure(TIERED_TOPIC | {"cleanup.policy": "delete", "local.retention.ms": 1})
        self.write(12)
        self.log.wait_tiered(29)
        self.restart()
        self.assert_all_is_read()
        for topic in (METADATA, "__transaction_state"):
            self.assertEqual(objects_in(self.root, topic), [])
            self.node.process.wait_for(f"Topic {topic} is not tiered")

    def test_a_shortened_metadata_topic_is_written_again(self):
        self.start_with_history()

        def offsets_with(text):
            return [offset for offset, value in shown(self.metadata, self.metadata.offset(EARLIEST)) if text in value]

        for lost, count in ((3, 7), (7, 6)):  # two records per segment
            before = offsets_with(TOPIC.encode())[lost - 1] + 1
            with Connection(self.node.port) as client:
                self.assertEqual(delete_records(client, METADATA, 0, before), (0, before))
            until(PATIENCE, "the repeated records", lambda: len(offsets_with(TOPIC.encode())) == count)  # noqa: B023
        until(PATIENCE, "a record for each claim", lambda: all(offsets_with(base64.urlsafe_b64decode(path.stem + "==")) for path in self.root.rglob("*.claim")))
        self.restart()
        self.write(6)
        self.log.wait_tiered(23)
        self.assertEqual(self.log.values(), self.written)
        self.assertNotIn("second writer", self.node.process.output)

    def test_a_metadata_topic_with_more_partitions_is_replaced_by_deleting_it(self):
        self.start_with_history()
        self.grow(METADATA, 2)
        self.write(12)
        self.node.process.wait_for("has 2 partitions")
        self.assertEqual(self.log.values(), self.written)
        self.delete(METADATA)
        self.log.wait_tiered(29)
        self.restart()
        self.assertEqual(self.log.values(), self.written)

    def test_uploads_resume_after_a_full_or_hung_store_and_a_full_disk(self):
        disk = FaultyDisk(self.folder)
        self.start_with_history(environment=disk.environment)
        for harm in (disk.fill, disk.hang):
            uploaded, failures = len(self.written) - 2, self.node.process.output.count("is delayed")
            harm(str(self.root))
            self.write(12)
            until(PATIENCE, "a failed upload", lambda: self.node.process.output.count("is delayed") > failures)  # noqa: B023
            self.assertEqual([self.log.offset(LOCAL_START), self.log.values()], [uploaded, self.written])
            disk.heal()
            self.log.wait_tiered(uploaded + 11)
        disk.hang(str(self.root))
        self.write(12)
        disk.fill(self.node.data)
        with Connection(self.node.port) as client:
            self.assertNotEqual(client.produce(TOPIC, 0, [b"refused"])[0], 0)
        disk.heal()
        self.log.wait_tiered(53)
        self.assert_all_is_read()
        until(PATIENCE, "the deletion of the failed uploads", lambda: self.starts() == [*range(0, 54, 6)] and not os.listdir(self.root / ".uploads"))

    def test_a_store_that_is_emptied_or_restored_from_an_older_copy_gives_errors(self):
        self.start_with_history()
        older, newer = Path(self.folder, "older"), Path(self.folder, "newer")
        shutil.copytree(self.root, older)
        self.write(12)
        self.log.wait_tiered(29)
        self.root.rename(newer)
        self.root.mkdir()
        self.write(6)
        self.node.process.wait_for("is delayed")
        self.assert_read_fails_at(0)
        self.assertEqual(self.log.offset(LOCAL_START), 30)
        older.rename(self.root)
        self.log.wait_tiered(35)
        self.restart()
        self.assert_read_fails_at(18)
        shutil.copytree(newer, self.root, dirs_exist_ok=True)
        self.assert_all_is_read()

    def test_no_core_uploads_to_an_empty_mount_point(self):
        self.start(settings={"highwater.cores": 2})
        self.grow(TOPIC, 4)
        self.root.rename(f"{self.folder}/unmounted")
        self.root.mkdir()
        for index in range(4):
            self.log = Partition(self.node.port, TOPIC, index)
            self.write(7)
            until(PATIENCE, "the end of an upload", lambda: f"{TOPIC}-{self.log.index} is delayed" in self.node.process.output or self.starts())
        self.assertEqual(os.listdir(self.root), [])

    def test_a_disk_that_is_restored_from_an_older_copy_gets_the_later_objects_by_a_takeover(self):
        self.start_with_history()
        self.assertEqual(self.node.stop(), 0)
        shutil.copytree(self.node.data, f"{self.folder}/older")
        self.node.start()
        self.write(12)
        self.log.wait_tiered(29)
        self.assertEqual(self.node.stop(), 0)
        shutil.rmtree(self.node.data)
        os.rename(f"{self.folder}/older", self.node.data)
        self.node.start()
        self.node.process.wait_for("is the ownership claim of a second writer")
        self.assertEqual(self.log.values(), self.written[:20])
        (row,) = rows_of(tiered(BINARY, "restore", self.node.config, self.node.port, "--take-over"))
        self.assertEqual([row["segments"], row["last_offset"]], [2, 29])
        del self.written[30:]
        self.write(12)
        self.log.wait_tiered(35)
        self.assertEqual(self.log.values(), self.written)

    def test_segments_of_every_earlier_format_stay_readable(self):
        self.start_with_history()
        second = {key.replace("first", "second"): value for key, value in encryption(f"{self.folder}/second").items()}
        pairs = {"rsm.config.encryption.key.pair.id": "second", "rsm.config.encryption.key.pairs": "first,second"}
        for settings in ({"rsm.config.chunk.size": 333, "rsm.config.compression.enabled": "true"}, encryption(f"{self.folder}/first"),
                         second | pairs | {"rsm.config.chunk.size": 1 << 20, "rsm.config.compression.enabled": None}):
            self.restart(settings)
            self.write(6)
            self.log.wait_tiered(len(self.written) - 3)
            self.assertEqual(self.log.values(), self.written)
        self.restart({"rsm.config.encryption.enabled": "false"})
        self.assert_read_fails_at(24)
        self.node.process.wait_for("encryption.key.pairs")

    def test_objects_must_move_with_their_key_prefix(self):
        self.start_with_history(settings={"rsm.config.key.prefix": "old/"})
        self.restart({"rsm.config.key.prefix": "new/"})
        self.write(6)
        self.node.process.wait_for("its remote store is not the cluster's")
        self.assert_read_fails_at(0)
        self.assertEqual([self.log.offset(LOCAL_START), objects_in(self.root / "new", TOPIC)], [18, []])
        shutil.copytree(self.root / "old", self.root / "new", dirs_exist_ok=True)
        self.log.wait_tiered(23)
        self.assert_all_is_read()

    def test_a_broker_without_the_settings_does_not_start(self):
        self.start_with_history()
        self.assertEqual(self.node.stop(), 0)
        self.node.add_settings({"remote.log.storage.system.enable": None})
        done = subprocess.run(self.node.command, capture_output=True, text=True, timeout=PATIENCE)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(f"topic {TOPIC} has remote.storage.enable=true", done.stdout + done.stderr)
        self.node.add_settings({"remote.log.storage.system.enable": "true"})
        self.node.start()
        self.assertEqual(self.log.values(), self.written)


class ThreeBrokers(Changes):
    def make(self, settings=None):
        settings = plug_in(3, 1024) | directory_store(self.root) | SETTINGS | {"broker.heartbeat.interval.ms": 300,
                                                                               "auto.leader.rebalance.enable": "false"} | (settings or {})
        self.cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), settings)))
        self.log = self.on(1)

    def on(self, broker):
        return Partition(self.cluster.nodes[broker].port, TOPIC)

    def wait_in_sync(self, *brokers):
        until(PATIENCE, f"the ISR {brokers}", lambda: sorted(placement_of(self.cluster, TOPIC).in_sync) == list(brokers))

    def wait_electable(self):
        """A replica that has lost records joins the ISR before the controller learns that it may lead again."""
        def has_offline_replicas():
            return self.log.call(METADATA_REQUEST, 5, {"Topics": [{"Name": TOPIC}]})["Topics"][0]["Partitions"][0]["OfflineReplicas"]

        self.wait_in_sync(1, 2, 3)
        until(PATIENCE, "all replicas online", lambda: not has_offline_replicas())

    def wait_local_segments(self, broker, *bases):
        folder = Path(self.cluster.nodes[broker].data, f"{TOPIC}-0")
        until(PATIENCE, f"the segments {bases} on {broker}", lambda: sorted(int(path.stem) for path in folder.glob("*.log")) == list(bases))

    def test_followers_with_an_older_or_empty_disk_catch_up_and_keep_no_old_segments(self):
        """Aiven #562 and #596 (KAFKA-17020)."""
        self.make()
        self.cluster.start()
        self.log.create(SMALL_SEGMENTS, [[1, 2, 3]])
        self.write(8)
        second, third = self.cluster.nodes[2], self.cluster.nodes[3]
        self.cluster.end(2)
        shutil.copytree(second.data, f"{self.folder}/older")
        self.cluster.start([2])
        self.write(24)
        self.log.wait_tiered(29)
        self.cluster.end(2)
        shutil.rmtree(second.data)
        os.rename(f"{self.folder}/older", second.data)
        self.cluster.start([2])
        self.wait_in_sync(1, 2, 3)
        self.cluster.end(3)
        shutil.rmtree(third.data)
        third.format(self.cluster.cluster_id)
        self.cluster.start([3])
        for leader, successor in ((1, 2), (2, 1)):
            self.wait_electable()
            self.cluster.end(leader)
            self.cluster.start([leader])
            self.log = self.on(successor)
            self.write(6)
            self.assertEqual(self.log.values(), self.written)
        for broker in (1, 2, 3):
            self.wait_local_segments(broker, 42)
        self.log.reassign([3])
        self.wait_in_sync(3)
        self.assertEqual(self.on(3).values(), self.written)

    def test_brokers_with_sasl_need_only_the_documented_acls(self):
        """Aiven #681: the metadata's clients have no settings of their own here. The test's client is anonymous."""
        login = jaas("PLAIN", username="node", password="node-secret", user_node="node-secret")
        self.make({"authorizer.class.name": STANDARD_AUTHORIZER, "super.users": "User:ANONYMOUS;User:node", "inter.broker.listener.name": "NODES",
                   "listener.security.protocol.map": "CONTROLLER:SASL_PLAINTEXT,NODES:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN",
                   "sasl.mechanism.inter.broker.protocol": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN", "connections.max.reauth.ms": 2000,
                   "listener.name.nodes.plain.sasl.jaas.config": login, "listener.name.controller.plain.sasl.jaas.config": login})
        for node in self.cluster.brokers():
            node.add_settings(dict.fromkeys(("listeners", "advertised.listeners"), f"PLAINTEXT://{node.bootstrap},NODES://127.0.0.1:{free_port()}"))

        def allow(*rights):
            with closing(Speaker(self.log.port)) as admin:
                create_acls(admin, (right.acl("*") | {"Principal": "User:node"} for right in rights))

        self.cluster.start()
        allow(on_cluster(Op.CLUSTER_ACTION))
        for node in reversed(self.cluster.nodes.values()):
            self.cluster.end(node.number)
            node.add_settings({"super.users": "User:ANONYMOUS"})
        self.cluster.start()
        self.log.create(SMALL_SEGMENTS, [[1, 2]])
        self.write(20)
        for operation in (Op.CREATE, Op.READ, Op.WRITE):
            self.cluster.nodes[1].process.wait_for("needs CREATE, READ and WRITE")
            self.assertEqual(self.log.offset(LOCAL_START), 0)
            allow(Right(operation, Kind.TOPIC, METADATA))
        self.log.wait_tiered(17)
        allow(Right(Op.DESCRIBE, Kind.TOPIC, TOPIC))  # for the ListOffsets of a new replica
        self.log.reassign([3])
        self.wait_in_sync(3)
        self.log = self.on(3)
        self.assertEqual(self.log.values(), self.written)
        self.log.configure({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        until(PATIENCE, "an empty store", lambda: not self.starts())


if __name__ == "__main__":
    unittest.main(verbosity=2)
