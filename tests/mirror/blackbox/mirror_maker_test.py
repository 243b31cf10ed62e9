"""connect-mirror-maker between two clusters. Each test has its own alias for the source, and so its own workers and state."""

import json
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from tests.harness.cases.node_case import run
from tests.harness.connect import mirrors
from tests.harness.connect.connect_api import consume, produce
from tests.harness.paths import BINARY, ROOT
from tests.harness.servers import free_port
from tests.harness.services import write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import ClassicMember
from tests.harness.wire.kafka_wire import delete_records
from tests.harness.wire.keyed_records import Record, batch_of
from tests.harness.wire.txn_client import Producer
from tests.mirror.support.mirror_maker import MirrorMaker, Site, numbered, write_file

IDENTITY = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"
TOLERANT = {"highwater.missing.records.tolerance": "all"}
GROUPS = {"sync.group.offsets.enabled": "true", "offset.lag.max": 10, "sync.group.offsets.interval.seconds": 0,
          "emit.checkpoints.interval.seconds": 0, "refresh.groups.interval.seconds": 0}


class TwoSites(unittest.TestCase):
    broker = {}
    aliases = 0

    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.a, cls.b = (cls.enterClassContext(Site(os.path.join(cls.folder, name), BINARY, cls.broker)) for name in "ab")

    def setUp(self):
        TwoSites.aliases += 1
        self.alias, self.topic = f"A{self.aliases}", f"t{self.aliases}x"
        self.copy = f"{self.alias}.{self.topic}"

    def file(self, settings=None, name="mm2"):
        own = {"topics": f"{self.topic}.*", "groups": f"{self.topic}.*", "emit.heartbeats.enabled": "false"}
        return write_file(os.path.join(self.folder, f"{name}{self.alias}.properties"), self.alias, self.a, self.b, own | (settings or {}))

    def start(self, settings=None, *arguments, name="mm2"):
        process = MirrorMaker(BINARY, self.file(settings, name), *arguments)
        self.addCleanup(process.kill)
        return process

    def copy_once(self, values, settings=None):
        self.a.create(self.topic)
        self.a.write(self.topic, values)
        process = self.start(settings)
        self.b.wait_for(self.copy, values)
        self.assertEqual(process.stop(), 0)


class Records(TwoSites):
    broker = {"group.min.session.timeout.ms": 2000}

    def test_records_partitions_settings_and_heartbeats_follow_in_both_directions(self):
        self.a.create(self.topic, 3, "retention.ms=123456789", "min.insync.replicas=1", "cleanup.policy=compact,delete", "highwater.continues=original 0")
        produce(self.a.bootstrap, self.topic, [f"k{n}:{'v' * n}" for n in range(200)], "-K:", "-Z", "-H", "h=1", "-H", "none", "-z", "zstd")
        process = self.start({"tasks.max": 2, f"B->{self.alias}.enabled": "true", "emit.heartbeats.enabled": "true", "topics": f".*{self.topic}.*"})

        def content(site, topic):
            return sorted((one["partition"], one["offset"], one["key"], one["payload"], one["ts"], one["headers"]) for one in consume(site.bootstrap, topic))

        until(PATIENCE, "the copy", lambda: sum(len(self.b.values(self.copy, index)) for index in range(3)) == 200)
        self.assertEqual(content(self.b, self.copy), content(self.a, self.topic))
        self.assertEqual(self.b.settings(self.copy), {"retention.ms": "123456789", "cleanup.policy": "compact,delete"})

        self.a.tool("configs", "--alter", "--topic", self.topic, "--delete-config", "retention.ms", "--add-config", "segment.ms=777777")
        self.a.tool("topics", "--alter", "--topic", self.topic, "--partitions", "4")
        produce(self.a.bootstrap, self.topic, ["k:late"], "-K:", "-p", "3")
        self.b.create(f"{self.topic}-new")
        self.b.write(f"{self.topic}-new", [b"back"])
        self.b.wait_for(self.copy, [b"late"], 3)
        self.a.wait_for(f"B.{self.topic}-new", [b"back"])
        until(PATIENCE, "the settings", lambda: self.b.settings(self.copy) == {"segment.ms": "777777", "cleanup.policy": "compact,delete"})

        until(PATIENCE, "a copied heartbeat", lambda: self.b.values(f"{self.alias}.heartbeats"))
        key, value = self.b.records(f"{self.alias}.heartbeats")[0]
        self.assertEqual((key, value[:2], len(value)), (b"\0\1B" + struct.pack(">h", len(self.alias)) + self.alias.encode(), b"\0\0", 10))
        self.assertEqual(self.a.partitions(f"B.{self.copy}"), 0)
        self.assertEqual(process.get("/readyz").status, 200)
        written = f'highwater_connect_records_written_total{{source="{self.alias}",target="B",connector="MirrorSourceConnector"'
        self.assertGreater(sum(count for series, count in process.metrics().items() if series.startswith(written)), 200)
        self.assertEqual(process.stop(), 0)
        self.assertNotRegex(process.output, "WARN|ERROR")

    def test_aborted_records_are_left_out_by_default_also_after_a_run_that_has_copied_one(self):
        self.a.create(self.topic)
        writer = Producer(self.a.speaker, self.topic, False)
        self.assertEqual([writer.begin(), writer.put(self.topic, 0, [b"asked for"]), writer.end(False)], [0] * 3)
        process = self.start({f"{self.alias}.consumer.isolation.level": "read_uncommitted"})
        self.b.wait_for(self.copy, [b"asked for"])
        self.assertEqual(process.stop(), 0)
        for value, commits in ((b"aborted", False), (b"committed", True)):
            self.assertEqual([writer.put(self.topic, 0, [value]), writer.end(commits)], [0, 0])
        process = self.start()
        self.b.wait_for(self.copy, [b"asked for", b"committed"])
        self.assertNotRegex(process.output, "WARN|ERROR")

    def test_a_topic_waits_while_the_target_has_no_authorizer_for_its_denial(self):
        with Site(os.path.join(self.folder, "guarded"), BINARY, Rights.broker) as self.a:
            secret, later = f"{self.topic}-secret", f"{self.topic}-later"
            for topic in (self.topic, secret, later):
                self.a.create(topic)
                self.a.write(topic, [b"one"])

            def deny(topic):
                self.a.tool("acls", "--add", "--allow-principal=User:*", "--deny-principal=User:spy", "--operation=All", "--topic", topic)

            deny(secret)
            process = self.start({"tasks.max": 2})
            for topic in (self.topic, later):
                self.b.wait_for(f"{self.alias}.{topic}", [b"one"])
            process.wait_for_trouble(f"Topic {secret} waits for its ACLs")
            deny(later)
            process.wait_for_trouble(f"Topic {later} waits for its ACLs")
            for topic in (later, self.topic):
                self.a.write(topic, [b"two"])
            self.b.wait_for(self.copy, [b"one", b"two"])
            self.assertEqual([self.b.values(f"{self.alias}.{topic}") for topic in (secret, later)], [[], [b"one"]])
            self.a.tool("acls", "--remove", "--force", "--topic", secret)
            self.b.wait_for(f"{self.alias}.{secret}", [b"one"])

    def test_exactly_once_leaves_out_aborted_records_and_repeats_none_after_a_kill(self):
        self.a.create(self.topic)
        writer = Producer(self.a.speaker, self.topic, False)
        writer.begin()
        for values, commits in ((numbered(0, 50), True), ([b"aborted"], False), (numbered(50, 60), True)):
            writer.put(self.topic, 0, values)
            writer.end(commits)
        settings = {"B.exactly.once.source.support": "enabled",
                    "FLOW.exactly.once.support": "required", "replication.policy.class": IDENTITY, "B.offset.flush.interval.ms": 60000,
                    "B.session.timeout.ms": 2000}
        process = self.start(settings)
        self.b.wait_for(self.topic, numbered(0, 60))
        process.stop(signal.SIGKILL)
        self.a.write(self.topic, numbered(60, 70))
        self.start(settings)
        self.b.wait_for(self.topic, numbered(0, 70))

    def test_a_record_that_fits_only_when_it_is_compressed_is_copied_in_its_order(self):
        values = ["before", "x" * 1_500_000, "after"]
        self.a.create(self.topic)
        for value in values:
            produce(self.a.bootstrap, self.topic, [value], "-z", "zstd", "-X", "message.max.bytes=2000000")
        process = self.start()
        until(PATIENCE, "the copy", lambda: self.b.partitions(self.copy) and mirrors.Site(self.b.node.port).range(self.copy) == (0, 3))
        self.assertEqual([one["payload"] for one in consume(self.b.bootstrap, self.copy)], values)
        self.assertNotRegex(process.output, "WARN|ERROR")

    def test_a_changed_file_applies_in_a_rolling_restart(self):
        for topic in (self.topic, f"{self.topic}2"):
            self.a.create(topic)
            self.a.write(topic, [b"one"])
        old = {"topics": self.topic}
        nodes = [self.start(old, name="first")]
        nodes[0].wait_for("Stored the configuration of MirrorCheckpointConnector")
        nodes.append(self.start(old, name="second"))
        nodes[1].wait_for("of 2 workers")
        self.b.wait_for(self.copy, [b"one"])
        for index in (1, 0):  # the leader last, so that the restarted node is no leader at its start
            self.assertEqual(nodes[index].stop(), 0)
            nodes[index] = self.start(name=f"new{index}")
            nodes[index].wait_for("of 2 workers")
        self.b.wait_for(f"{self.copy}2", [b"one"])
        self.b.wait_for(self.copy, [b"one"])

    def test_no_task_starts_with_the_configuration_of_an_earlier_file(self):
        self.copy_once([b"one"])
        self.a.write(self.topic, [b"secret"])
        process = self.start({"topics": "none"})
        process.wait_for("(?s)Stored the configuration of MirrorCheckpointConnector.*Starting task MirrorSourceConnector")
        self.assertEqual(process.output.count("Starting task MirrorSourceConnector"), 1)
        self.assertEqual(self.b.values(self.copy), [b"one"])

    def test_secrets_stay_out_of_the_config_topic_and_the_log(self):
        secrets = Path(self.folder, "secrets")
        secrets.write_text("id=hunter2hunter2\n")
        self.copy_once([b"one"], {f"{self.alias}.consumer.client.id": f"${{file:{secrets}:id}}"})
        stored = b"".join(self.b.values(f"mm2-configs.{self.alias}.internal"))
        self.assertIn(b"${file:", stored)
        self.assertNotIn(b"hunter2", stored)


class Faults(TwoSites):
    def test_a_partition_that_retention_overtakes_stops_alone_until_the_loss_is_accepted(self):
        self.copy_once(numbered(0, 10))
        self.a.write(self.topic, numbered(10, 30))
        delete_records(self.a.connection, self.topic, 0, 20)
        self.a.create(f"{self.topic}2")
        process = self.start()
        task = process.wait_for_trouble(f"removed offsets 10 to 19 of {self.topic}-0")
        self.assertTrue(task["retrying"])
        self.a.write(f"{self.topic}2", [b"other"])
        self.b.wait_for(f"{self.copy}2", [b"other"])
        self.assertEqual(process.stop(), 0)
        self.assertEqual(self.b.values(self.copy), numbered(0, 10))
        process = self.start(TOLERANT)
        self.b.wait_for(self.copy, numbered(0, 10) + numbered(20, 30))
        process.wait_for(f"removed offsets 10 to 19 of {self.topic}-0 .* continues")

    def test_the_removal_of_copied_records_and_of_a_marker_is_no_loss(self):
        self.a.create(self.topic)
        writer = Producer(self.a.speaker, self.topic, False)
        writer.begin()
        writer.put(self.topic, 0, numbered(0, 10))
        writer.end(True)
        process = self.start()
        until(PATIENCE, "the marker's offset", lambda: any(
            json.loads(value)["offset"] == 10 for index in (0, 1) for value in self.b.values(f"mm2-offsets.{self.alias}.internal", index)))
        self.assertEqual(process.stop(), 0)
        delete_records(self.a.connection, self.topic, 0, 11)
        self.a.write(self.topic, numbered(10, 20))
        process = self.start()
        self.b.wait_for(self.copy, numbered(0, 20))
        self.assertNotRegex(process.output, "WARN|ERROR")

    def test_a_refused_record_holds_back_only_its_partition_until_the_copy_takes_it(self):
        for topic, settings in ((self.topic, {}), (f"{self.topic}once", {"B.exactly.once.source.support": "enabled"})):
            with self.subTest(topic):
                large, copy = os.urandom(3000), f"{self.alias}.{topic}"
                self.a.create(topic, 2)
                self.b.create(copy, 2, "max.message.bytes=2000")
                self.a.write(topic, [b"before", large])
                self.a.write(topic, numbered(0, 3), 1)
                process = self.start({"topics": topic, "sync.topic.configs.enabled": "false"} | settings)
                process.wait_for_trouble(f"{topic}-0 is blocked at offset 1")
                self.a.write(topic, [b"after"])
                self.a.write(topic, numbered(3, 6), 1)
                self.b.wait_for(copy, numbered(0, 6), 1)
                self.b.wait_for(copy, [b"before"])
                self.b.tool("configs", "--alter", "--topic", copy, "--delete-config", "max.message.bytes")
                if settings:  # or it would wait for half a minute
                    self.assertEqual(process.stop(), 0)
                    process = self.start({"topics": topic, "sync.topic.configs.enabled": "false"} | settings)
                self.b.wait_for(copy, [b"before", large, b"after"])
                self.assertEqual((self.b.values(copy, 1), process.stop()), (numbered(0, 6), 0))

    def test_what_an_application_has_purged_is_no_loss_and_is_purged_in_the_copy(self):
        group, self.topic = self.topic, f"{self.topic}-by-key-repartition"
        self.copy = f"{self.alias}.{self.topic}"
        self.copy_once(numbered(0, 10))
        self.a.write(self.topic, numbered(10, 30))
        self.a.commit(group, self.topic, 20)
        delete_records(self.a.connection, self.topic, 0, 20)
        process = self.start()
        self.b.wait_for(self.copy, numbered(0, 10) + numbered(20, 30))
        self.a.commit(group, self.topic, 30)
        delete_records(self.a.connection, self.topic, 0, 30)
        until(PATIENCE, "the purge of the copy", lambda: mirrors.Site(self.b.node.port).range(self.copy) == (20, 20))
        self.assertNotRegex(process.output, "WARN|ERROR")

    def test_a_recreated_source_is_not_mixed_into_the_copy(self):
        """Nor do its settings apply to the old records, which only the copy has."""
        self.copy_once(numbered(0, 10))
        self.a.delete(self.topic)
        self.a.create(self.topic, 1, "retention.bytes=2000000")
        self.a.write(self.topic, numbered(0, 20, "new"))
        process = self.start()
        process.wait_for_trouble(f"recreated on the source after {self.topic}-0 was copied up to offset 10")
        self.assertEqual((self.b.values(self.copy), self.b.settings(self.copy).get("retention.bytes")), (numbered(0, 10), None))
        self.b.delete(self.copy)
        self.b.wait_for(self.copy, numbered(0, 20, "new"))

        self.a.delete(self.topic)
        self.a.create(self.topic, 1, "retention.bytes=1000000")
        self.a.write(self.topic, numbered(0, 30, "third"))
        process.wait_for_trouble(f"recreated on the source after {self.topic}-0 was copied up to offset 20")
        self.assertEqual(process.stop(), 0)
        self.assertEqual(self.b.settings(self.copy)["retention.bytes"], "2000000")
        self.start(TOLERANT)
        self.b.wait_for(self.copy, numbered(0, 20, "new") + numbered(0, 30, "third"))
        self.assertEqual(self.b.settings(self.copy)["retention.bytes"], "1000000")

    def test_the_settings_of_a_recreated_source_follow_if_the_former_one_was_empty(self):
        self.a.create(self.topic)
        self.start().wait_for("Copying 1 partitions")
        self.b.write(self.copy, [b"as from a task that has seen the new topic first"])
        self.a.delete(self.topic)
        self.a.create(self.topic, 1, "retention.bytes=2000000")
        until(PATIENCE, "the new setting", lambda: self.b.settings(self.copy).get("retention.bytes") == "2000000")

    def test_a_task_without_records_keeps_the_settings_for_those_of_another_task(self):
        self.a.create(self.topic, 2)
        process = self.start({"tasks.max": 2, "offset.storage.partitions": 1})
        process.wait_for("(?s)Copying 1 partitions.*Copying 1 partitions")
        self.a.write(self.topic, numbered(0, 10), 1)
        until(PATIENCE, "the stored offset", lambda: any(b'"offset":9' in value for _, value in self.b.records(f"mm2-offsets.{self.alias}.internal")))
        self.a.delete(self.topic)
        self.a.create(self.topic, 2, "retention.bytes=2000000")
        process.wait_for("(?s)keeps its settings.*keeps its settings")
        self.assertNotIn("retention.bytes", self.b.settings(self.copy))

    def test_a_source_that_was_restored_from_a_backup_is_noticed(self):
        with Site(os.path.join(self.folder, "restored"), BINARY) as self.a:
            def restart(change):
                self.a.node.stop()
                change()
                self.a.node.start()
                self.a.reconnect()

            data, backup = self.a.node.data, os.path.join(self.folder, "backup")
            self.a.create(self.topic, 2)
            for partition in (0, 1):
                self.a.write(self.topic, numbered(0, 5), partition)
            restart(lambda: shutil.copytree(data, backup))
            process = self.start()
            for partition in (0, 1):
                self.a.write(self.topic, numbered(5, 10), partition)
                self.b.wait_for(self.copy, numbered(0, 10), partition)
            self.assertEqual(process.stop(), 0)
            restart(lambda: (shutil.rmtree(data), os.rename(backup, data)))
            self.a.write(self.topic, numbered(5, 20, "other"))
            process = self.start()
            process.wait_for_trouble(f"replaced the record at offset 9 of {self.topic}-0")
            process.wait_for_trouble(f"truncated {self.topic}-1 after it was copied up to offset 10")
            self.assertEqual([self.b.values(self.copy, partition) for partition in (0, 1)], [numbered(0, 10)] * 2)

    def test_a_copy_with_the_brokers_defaults_is_corrected_before_it_gets_records(self):
        self.a.create(self.topic, 2, "retention.ms=-1")
        self.a.write(self.topic, [b"kept"], 1)
        self.b.create(self.copy)
        process = self.start()
        self.b.wait_for(self.copy, [b"kept"], 1)
        self.assertEqual(self.b.settings(self.copy), {"retention.ms": "-1"})
        self.assertRegex(process.output, "(?s)Corrected the settings .* the original has retention.ms=-1.*Copying 2 partitions")

    def test_settings_that_are_not_synced_may_differ_but_a_table_does_not_expire_by_default(self):
        topics = {self.topic: [], f"{self.topic}2": ["cleanup.policy=delete"]}
        for topic, settings in topics.items():
            self.a.create(topic, 1, "cleanup.policy=compact")
            produce(self.a.bootstrap, topic, ["k:kept"], "-K:")
            self.b.create(f"{self.alias}.{topic}", 1, *settings)
        process = self.start({"sync.topic.configs.enabled": "false"})
        self.b.wait_for(f"{self.copy}2", [b"kept"])
        self.assertEqual(self.b.values(self.copy), [])
        process.wait_for_trouble(f"{self.copy} would lose records")
        self.b.tool("configs", "--alter", "--topic", self.copy, "--add-config", "cleanup.policy=compact")
        self.b.wait_for(self.copy, [b"kept"])

    def test_a_copy_that_expires_earlier_by_the_targets_default_is_reported(self):
        with Site(os.path.join(self.folder, "archive"), BINARY, {"log.retention.ms": -1}) as self.a:
            self.a.create(self.topic)
            self.start().wait_for("the original has retention.ms=-1.*use.defaults.from=source")

    def test_a_copy_that_cannot_be_created_is_not_created_by_writing_to_it(self):
        self.a.create(self.topic)
        self.a.write(self.topic, [b"one"])
        self.start({"replication.factor": 2}).wait_for_trouble(f"Topic {self.topic} is not copied")
        self.assertEqual(self.b.partitions(self.copy), 0)

    def test_a_copy_that_someone_recreated_and_filled_stops(self):
        self.copy_once(numbered(0, 10))
        self.b.delete(self.copy)
        self.b.create(self.copy)
        self.b.write(self.copy, [b"foreign"])
        self.start().wait_for_trouble(f"{self.copy} was recreated on the target after {self.topic}-0 was copied up to offset 10")


class Compaction(TwoSites):
    broker = {"log.cleaner.backoff.ms": 50}

    def put(self, topic, key, value):
        mirrors.Site(self.a.node.port).append(topic, batch_of([Record(key, value, int(time.time() * 1000))]))

    def table(self, suffix, policy="compact"):
        """With one key. The copy is not compacted while the test runs."""
        topic = self.topic + suffix
        self.a.create(topic, 1, f"cleanup.policy={policy}", "segment.ms=1", "min.cleanable.dirty.ratio=0", "delete.retention.ms=1")
        self.put(topic, b"key", b"first")
        return topic

    def change_and_compact(self, topic, value):
        def is_compacted():
            self.put(topic, b"filler", b"")
            return [found for key, found in self.a.records(topic) if key == b"key"] == ([value] if value else [])

        self.put(topic, b"key", value)
        until(PATIENCE, "the compaction", is_compacted)

    def start_tables(self, settings=None):
        return self.start({"config.properties.exclude": "segment.ms"} | (settings or {}))

    def test_a_missed_deletion_stops_the_partition_but_other_compaction_and_retention_do_not(self):
        deleted, updated, expired = self.table("deleted"), self.table("updated"), self.table("expired", "compact,delete")
        process = self.start_tables()
        for topic in (deleted, updated, expired):
            self.b.wait_for(f"{self.alias}.{topic}", [b"first"])
        self.assertEqual(process.stop(), 0)
        self.change_and_compact(deleted, None)
        self.put(updated, b"key", b"second")
        self.change_and_compact(updated, b"third")
        self.put(expired, b"other", b"kept")
        delete_records(self.a.connection, expired, 0, 1)
        self.put(expired, b"filler", b"removed")
        until(PATIENCE, "the compaction", lambda: self.put(expired, b"filler", b"") or (b"filler", b"removed") not in self.a.records(expired))
        for _ in range(2):
            process = self.start_tables()
            process.wait_for_trouble(f"{self.alias}.{deleted}-0 still has the key at its offset 0")
            self.assertEqual(process.stop(), 0)
        process = self.start_tables(TOLERANT)
        process.wait_for("still has the key at its offset 0.* continues")
        self.put(deleted, b"key", b"again")
        until(PATIENCE, "the next record", lambda: b"again" in self.b.values(f"{self.alias}.{deleted}"))

        def outputs():
            return "".join(path.read_text() for path in Path(self.folder).glob(f"mm2{self.alias}.properties.*.log"))

        for topic in (updated, expired):
            until(PATIENCE, f"the check of {topic}", lambda topic=topic: f"The copy of {topic}-0 has missed no tombstones" in outputs())
            self.assertNotIn(f"{topic}-0 still has", outputs())

    def test_with_exactly_once_a_table_of_transactions_is_checked_without_an_alarm(self):
        self.a.create(self.topic, 1, "cleanup.policy=compact", "delete.retention.ms=0")
        for line in ("a:1", "a:", "b:2"):
            produce(self.a.bootstrap, self.topic, [line], "-K:", "-Z", "-X", "transactional.id=table")
        process = self.start({"B.exactly.once.source.support": "enabled", f"{self.alias}.consumer.isolation.level": "read_committed"})
        process.wait_for(f"The copy of {self.topic}-0 has missed no tombstones")
        self.assertNotRegex(process.output, "WARN|ERROR")

    def test_with_transforms_compaction_stops_the_partition_but_markers_do_not(self):
        routed = {"transforms": "route", "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter",
                  "transforms.route.regex": ".*", "transforms.route.replacement": "$0.routed"}
        deleted, marked = self.table("deleted"), f"{self.topic}marked"
        self.a.create(marked, 1, "cleanup.policy=compact", "delete.retention.ms=1")
        self.put(marked, b"key", b"first")
        process = self.start_tables(routed)
        for topic in (deleted, marked):
            self.b.wait_for(f"{self.alias}.{topic}.routed", [b"first"])
        self.assertEqual(process.stop(), 0)
        self.change_and_compact(deleted, None)
        for line in ("a:1", "b:2"):
            produce(self.a.bootstrap, marked, [line], "-K:", "-X", "transactional.id=marked")
        self.start_tables(routed).wait_for_trouble(f"compacted {deleted}-0 after offset 1")
        self.b.wait_for(f"{self.alias}.{marked}.routed", [b"first", b"1", b"2"])


class Groups(TwoSites):
    def test_groups_are_translated_without_skipping_and_never_go_back(self):
        """The source starts at 1000, and all records have one timestamp."""
        self.a.create(self.topic, 2)
        self.a.write(self.topic, numbered(0, 3000))
        delete_records(self.a.connection, self.topic, 0, 1000)
        positions = {"behind": 1015, "middle": 2005, "end": 3000, "expired": 5, "reset": -1, "moved": 1500}
        group = {name: f"{self.topic}-{name}" for name in positions}
        for name, offset in positions.items():
            self.a.commit(group[name], self.topic, offset, metadata=name)
        self.a.commit(group["end"], self.topic, 7, partition=1)  # nothing of it is copied
        process = self.start(GROUPS)
        self.assertEqual(self.b.wait_for_offset(group["end"], self.copy, 2000), 2000)
        self.assertEqual(self.b.committed(group["end"]), {(self.copy, 0): (2000, "end")})
        self.assertEqual(self.b.wait_for_offset(group["expired"], self.copy, 0), 0)
        self.assertLessEqual(self.b.wait_for_offset(group["behind"], self.copy, 1), 15)
        self.assertLessEqual(self.b.wait_for_offset(group["middle"], self.copy, 950), 1005)
        self.assertEqual(self.b.committed(group["reset"]), {})
        self.b.wait_for_offset(group["moved"], self.copy, 400)
        self.assertEqual(process.stop(), 0)

        self.b.commit(group["moved"], self.copy, 1900)
        self.a.commit(group["moved"], self.topic, 1600)
        self.a.commit(group["middle"], self.topic, 2500)
        member = ClassicMember(self.b.node.port, group["behind"], "reader", [self.copy])
        self.addCleanup(member.speaker.close)
        member.join()
        member.joined()
        before = self.b.committed(group["behind"])
        self.a.commit(group["behind"], self.topic, 3000)
        process = self.start(GROUPS)
        self.assertLessEqual(self.b.wait_for_offset(group["middle"], self.copy, 1450), 1500)
        self.a.commit(group["middle"], self.topic, 3000)
        self.b.wait_for_offset(group["middle"], self.copy, 2000)
        self.assertEqual(self.b.committed(group["moved"])[self.copy, 0][0], 1900)
        self.assertEqual(self.b.committed(group["behind"]), before)
        self.assertEqual(process.stop(), 0)
        for name in ("middle", "end", "moved"):
            translated = [downstream for _, downstream in self.b.checkpoints(self.alias, group[name])]
            self.assertEqual(translated, sorted(set(translated)))
        self.assertEqual(self.b.checkpoints(self.alias, group["behind"])[-1], (3000, 2000))
        self.assertNotRegex(process.output, "WARN|ERROR")


class Rights(TwoSites):
    """All clients are User:ANONYMOUS, who may do whatever is not denied."""

    broker = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"}

    @staticmethod
    def deny(site, operations, *resource):
        site.tool("acls", "--add", "--allow-principal=User:ANONYMOUS", "--operation=All", *resource)
        site.tool("acls", "--add", "--deny-principal=User:ANONYMOUS", *(f"--operation={one}" for one in operations), *resource)

    def test_existing_topics_need_no_right_to_create_them(self):
        self.copy_once([b"one"], {"sync.topic.acls.enabled": "false"})
        for site in (self.a, self.b):
            self.deny(site, ["Create"], "--cluster", "--topic=mm2", f"--topic={self.alias}", "--resource-pattern-type=prefixed")
        self.a.write(self.topic, [b"two"])
        self.a.commit(self.topic, self.topic, 2)
        process = self.start(GROUPS | {"sync.topic.acls.enabled": "false"})
        self.b.wait_for_offset(self.topic, self.copy, 2)
        self.assertNotRegex(process.output, "WARN|ERROR")

    def test_refused_syncs_are_written_later_and_a_refused_group_holds_back_no_other(self):
        syncs = f"mm2-offset-syncs.{self.alias}.internal"
        self.a.create(self.topic)
        self.a.write(self.topic, numbered(0, 50))
        barred, free = f"{self.topic}-barred", f"{self.topic}-free"
        for group, offset in (barred, 50), (free, 50), (self.topic, 30):
            self.a.commit(group, self.topic, offset)
        self.deny(self.b, ["Read"], "--group", barred)
        self.deny(self.b, ["Write"], "--topic", syncs)
        process = self.start(GROUPS | {"offset-syncs.topic.location": "target"})
        process.wait_for("Cannot write offset syncs")
        self.b.wait_for(self.copy, numbered(0, 50))
        self.b.tool("acls", "--remove", "--force", "--topic", syncs)
        self.assertEqual(self.b.wait_for_offset(free, self.copy, 50), 50)
        self.assertLessEqual(self.b.wait_for_offset(self.topic, self.copy, 0), 30)
        process.wait_for(f"The offsets of group {barred} are not copied")

    def test_acls_follow_without_the_right_to_write(self):
        self.a.create(self.topic)
        for rights in (["--allow-principal=User:ANONYMOUS", "--operation=All"], ["--allow-principal=User:writer", "--operation=Write"],
                       ["--deny-principal=User:spy", "--operation=Read"]):
            self.a.tool("acls", "--add", *rights, "--topic", self.topic)
        self.start().wait_for(r"Copied \d ACLs")
        listed = until(PATIENCE, "the ACLs", lambda: "ALLOW" in (text := self.b.tool("acls", "--list", "--topic", self.copy)) and text)
        self.assertIn("principal=User:ANONYMOUS, host=*, operation=READ, permissionType=ALLOW", listed)
        self.assertIn("principal=User:spy, host=*, operation=READ, permissionType=DENY", listed)

    def test_a_permission_is_not_copied_without_the_denial_that_limits_it(self):
        self.a.create(self.topic)
        self.a.tool("acls", "--add", "--allow-principal=User:*", "--operation=All", "--topic", self.topic)
        self.a.tool("acls", "--add", "--deny-principal=User:spy", "--operation=All", "--topic", self.topic[:-1], "--resource-pattern-type=prefixed")
        self.start().wait_for(r"Copied \d ACLs")
        listed = until(PATIENCE, "the ACLs", lambda: "ALLOW" in (text := self.b.tool("acls", "--list", "--topic", self.copy)) and text)
        self.assertIn("principal=User:spy, host=*, operation=READ, permissionType=DENY", listed)

    def test_a_table_whose_copy_may_not_be_read_goes_on_and_shows_that_it_is_not_checked(self):
        self.a.create(self.topic, 1, "cleanup.policy=compact", "delete.retention.ms=0")
        self.deny(self.b, ["Read"], "--topic", self.copy)
        for line in ("a:1", "b:2"):
            produce(self.a.bootstrap, self.topic, [line], "-K:", "-X", "transactional.id=table")
        self.start({"sync.topic.acls.enabled": "false"}).wait_for_trouble(f"Cannot check whether the copy of {self.topic}-0")
        produce(self.a.bootstrap, self.topic, ["c:3"], "-K:")
        until(PATIENCE, "the third record", lambda: mirrors.Site(self.b.node.port).range(self.copy) == (0, 3))

    def test_a_table_whose_settings_are_hidden_is_checked_if_its_copy_is_compacted(self):
        for site, topic in ((self.a, self.topic), (self.b, self.copy)):
            site.create(topic, 1, "cleanup.policy=compact", "delete.retention.ms=0")
        self.deny(self.a, ["DescribeConfigs"], "--topic", self.topic)
        produce(self.a.bootstrap, self.topic, ["a:1"], "-K:", "-X", "transactional.id=hidden")
        self.start({"sync.topic.acls.enabled": "false"}).wait_for(f"The copy of {self.topic}-0 has missed no tombstones")

    def test_a_topic_that_may_not_be_read_is_reported_and_others_continue(self):
        for topic in (self.topic, f"{self.topic}2"):
            self.a.create(topic)
            self.a.write(topic, [b"one"])
        self.deny(self.a, ["Read"], "--topic", f"{self.topic}2")
        process = self.start({"sync.topic.acls.enabled": "false"})
        process.wait_for_trouble(f"{self.topic}2")
        self.a.write(self.topic, [b"two"])
        self.b.wait_for(self.copy, [b"one", b"two"])


class RightsOnAllTopics(TwoSites):
    broker = Rights.broker

    def test_a_prefixed_denial_covers_each_copy_before_its_records_and_no_topic_of_the_target(self):
        def denied():
            listed = self.b.tool("acls", "--list").split("Current ACLs")
            return {re.search(r"name=(\S+), patternType=(\w+)", one).groups() for one in listed if "operation=READ, permissionType=DENY" in one}

        for site in (self.a, self.b):
            site.tool("acls", "--add", "--allow-principal=User:ANONYMOUS", "--operation=All", "--topic=*")
        self.a.tool("acls", "--add", "--allow-principal=User:*", "--operation=Read", "--topic=*")
        self.a.tool("acls", "--add", "--deny-principal=User:bob", "--operation=All", "--topic=fin-", "--resource-pattern-type=prefixed")
        for topic in ("fin-old", "fin-excluded", "open"):
            self.a.create(topic)
        self.start({"replication.policy.class": IDENTITY, "topics": ".*", "topics.exclude": "fin-excluded", "tasks.max": 2,
                    "sync.topic.acls.interval.seconds": 600})
        until(PATIENCE, "the permission", lambda: "principal=User:*" in self.b.tool("acls", "--list"))
        self.assertEqual(denied(), {("fin-old", "LITERAL")})
        self.a.create("fin-new")
        self.a.write("fin-new", [b"secret"])
        self.b.wait_for("fin-new", [b"secret"])
        self.assertEqual(denied(), {("fin-old", "LITERAL"), ("fin-new", "LITERAL")})


class CommandLine(unittest.TestCase):
    def test_the_sample_file_has_no_key_without_effect(self):
        with tempfile.TemporaryDirectory() as folder:
            sample = (ROOT / "packaging/mirror-maker.properties").read_text()
            path = Path(folder, "mm2.properties")
            path.write_text(re.sub(r"localhost:\d+", lambda _: f"127.0.0.1:{free_port()}", sample))
            process = MirrorMaker(BINARY, str(path))
            self.addCleanup(process.kill)
            self.assertEqual(process.get("/healthz").status, 200)
            self.assertEqual(process.stop(), 0)
            self.assertNotIn("no effect", process.output)

    def test_separate_topics_may_keep_their_names_and_a_misplaced_consumer_key_is_reported(self):
        with tempfile.TemporaryDirectory() as folder:
            path = write_properties(os.path.join(folder, "mm2.properties"), {
                "clusters": "A,B", "replication.policy.class": IDENTITY, "A->B.enabled": "true", "B->A.enabled": "true", "A->B.topics": "a.*",
                "B->A.topics.exclude": "a.*", "A.isolation.level": "read_committed"} | {f"{alias}.bootstrap.servers": f"127.0.0.1:{free_port()}" for alias in "AB"})
            process = MirrorMaker(BINARY, path)
            self.addCleanup(process.kill)
            self.assertIn("A.consumer.isolation.level", process.output)

    def test_bad_input_gets_one_sentence_and_apaches_exit_status(self):
        base = "clusters=A,B\nA.bootstrap.servers=127.0.0.1:1\nB.bootstrap.servers=127.0.0.1:2\nA->B.enabled=true\n"
        cases = [("topics=a", [], 2, '"clusters"'), (base, ["--clusters", "C"], 2, "No source->target replication flows"),
                 (base + "clusters=A,B,C", [], 2, "C.bootstrap.servers is missing"), (base + "A->B.enabled=yes", [], 2, "not true or false"),
                 (base + "topics=(", [], 2, "not a regular expression"),
                 (base + f"B->A.enabled=true\nreplication.policy.class={IDENTITY}", [], 2, "back and forth"),
                 (base + f"B->A.enabled=true\nreplication.policy.class={IDENTITY}\nA->B.topics=a, orders.*", [], 2, "back and forth"),
                 (base + f"B->A.enabled=true\nreplication.policy.class={IDENTITY}\nA->B.topics=a,b\nB->A.topics=b,c", [], 2, "topic b back and forth"),
                 (base + "replication.policy.class=com.example.Policy", [], 2, "Java classes cannot be loaded"),
                 (base + "B->A.enabled=true\nreplication.policy.separator=\nsource.cluster.alias=", [], 2, "back and forth"),
                 (base + "A->B.exactly.once.support=required\nB.exactly.once.source.support=enabled\nA.consumer.isolation.level=read_uncommitted",
                  [], 2, "does not support it"),
                 (base + "listeners=http://127.0.0.1:TAKEN", [], 3, "listeners"), (base, ["--cluster", "B"], 255, "no option --cluster"),
                 (base, ["--clusters"], 255, "at least one"), (None, [], 255, "mm2.properties")]
        with tempfile.TemporaryDirectory() as folder, socket.create_server(("127.0.0.1", 0)) as taken:
            script, path = "connect-mirror-maker.sh", Path(folder, "mm2.properties")
            for text, arguments, status, words in cases:
                with self.subTest(words):
                    path.unlink(missing_ok=True)
                    if text:
                        path.write_text(text.replace("TAKEN", str(taken.getsockname()[1])))
                    done = subprocess.run([script, path, *arguments], executable=BINARY, capture_output=True, text=True, timeout=PATIENCE)
                    self.assertEqual((done.returncode, len(done.stderr.splitlines())), (status, 1), done.stderr)
                    self.assertIn(words, done.stderr)
            self.assertEqual(run("mirror-maker", path).returncode, 78)


if __name__ == "__main__":
    unittest.main()
