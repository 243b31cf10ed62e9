"""A follower does not keep a key whose tombstone the leader has removed, whatever timestamps and settings suggest."""

import glob
import itertools
import os
import signal
import time
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster, placement_of
from tests.harness.faults import damage
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.config_requests import BROKER, SET, TOPIC, incremental_alter
from tests.harness.wire.kafka_wire import NOT_LEADER, Connection
from tests.harness.wire.keyed_records import Record, batch_of, records_in

KEPT_FOR_A_DAY = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"}
COMPACTED = {**KEPT_FOR_A_DAY, "delete.retention.ms": "1"}


class MissedTombstones(NodeTest):
    def setUp(self):
        super().setUp()
        settings = {"highwater.cores": 1, "log.cleaner.backoff.ms": 50, "replica.fetch.max.bytes": 1000, "replication.quota.window.num": 2,
                    **damage.QUICK_CHECKPOINTS}
        self.cluster = self.enterContext(Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}, settings))
        self.away, self.leader = self.cluster.nodes[1], self.cluster.nodes[2]
        self.client = self.enterContext(Connection(self.leader.port))
        self.fillers = itertools.count()

    def produce(self, topic, key, value):
        batch = batch_of([Record(key, value, int(time.time() * 1000))])
        answer = until(PATIENCE, f"{topic} being open", lambda: (found := self.client.produce_batch(topic, 0, batch))[0] != NOT_LEADER and found)
        self.assertEqual(answer[0], 0)

    def alter(self, kind, name, settings):
        self.assertEqual(incremental_alter(self.client, [(kind, name, [(key, SET, value) for key, value in settings.items()])])[0][2], 0)

    def compact_away(self, topic, text):
        def is_gone():
            self.produce(topic, b"filler-%d" % (next(self.fillers) % 2), b"f" * 900)
            return (log := damage.log_bytes(self.leader, f"{topic}-0")) and text not in log

        until(PATIENCE, f"the removal of {text} from {topic}", is_gone)

    def remove_without_trace(self, topic):
        self.produce(topic, b"doomed", None)
        self.compact_away(topic, b"doomed")

    def create_noted(self, replicas_by_topic):
        """Returns once node 1 has noted on its disk that it is in sync."""
        for topic, replicas in replicas_by_topic.items():
            damage.create(self.cluster, topic, [replicas], KEPT_FOR_A_DAY)
            damage.write(self.cluster, topic, 0, [damage.keyed_batch([(key, b"value")]) for key in (b"kept", b"doomed")])
        until(PATIENCE, "the notes", lambda: all(os.path.exists(f"{self.away.data}/{topic}-0/highwater-in-sync") for topic in replicas_by_topic))

    def assert_copied_without_the_key(self, topic):
        damage.wait_in_sync(self.cluster, topic)
        log = until(PATIENCE, f"the segments of {topic}", lambda: damage.log_bytes(self.away, f"{topic}-0"))
        keys = {record.key for record in records_in(log)}
        self.assertIn(b"kept", keys, topic)
        self.assertNotIn(b"doomed", keys, topic)
        self.assertIn(f"{topic}-0 is copied again", self.away.process.output)

    def test_neither_a_timestamp_nor_a_changed_setting_hides_the_removal(self):
        changes = {"future": {"delete.retention.ms": "3600000"}, "raised": {"delete.retention.ms": "86400000"}, "off": {"cleanup.policy": "delete"}}
        for topic in changes:
            damage.create(self.cluster, topic, [[2, 1]], COMPACTED)
            now = int(time.time() * 1000)
            records = [Record(b"kept", b"value", now), Record(b"doomed", b"value", now + 600_000 if topic == "future" else now)]
            damage.write(self.cluster, topic, 0, [batch_of([record]) for record in records])  # node 1 leads if node 2 was still fenced
        self.cluster.end(1)
        for topic, settings in changes.items():
            self.remove_without_trace(topic)
            self.alter(TOPIC, topic, settings)
        self.away.start()
        for topic in changes:
            self.assert_copied_without_the_key(topic)

    def test_a_setting_that_was_lowered_and_raised_again_does_not_hide_the_removal(self):
        for topic, kind, name, key in (("by-topic", TOPIC, "by-topic", "delete.retention.ms"), ("by-default", BROKER, "", "log.cleaner.delete.retention.ms")):
            self.create_noted({topic: [2, 1]})
            self.cluster.end(1)
            self.alter(kind, name, {key: "1"})
            until(PATIENCE, "the lower setting", lambda topic=topic: "delete.retention.ms=1 " in run(
                "configs", "--bootstrap-server", self.leader.bootstrap, "--describe", "--all", "--topic", topic).stdout)
            self.remove_without_trace(topic)
            self.alter(kind, name, {key: "86400000"})
            self.away.start()
            self.assert_copied_without_the_key(topic)

    def test_a_lower_default_in_the_leaders_file_does_not_hide_the_removal(self):
        self.cluster.end(2)
        self.leader.add_settings({"log.cleaner.delete.retention.ms": 1})
        self.leader.start()
        self.client = self.enterContext(Connection(self.leader.port))
        self.create_noted({"lower": [2, 1]})
        self.cluster.end(1)
        self.remove_without_trace("lower")
        self.away.start()
        self.assert_copied_without_the_key("lower")

    def test_a_restart_within_the_retention_copies_nothing_again(self):
        for how in (signal.SIGTERM, signal.SIGKILL):
            topics = {f"followed-{how}": [2, 1], f"led-{how}": [1, 2]}
            self.create_noted(topics)
            self.cluster.end(1, how)
            for topic in topics:
                until(PATIENCE, "the new leader", lambda topic=topic: placement_of(self.cluster, topic).leader == 2)
                self.produce(topic, b"doomed", b"overwritten")
                self.produce(topic, b"doomed", None)
                self.compact_away(topic, b"overwritten")
                self.alter(TOPIC, topic, {"max.message.bytes": "2000"})
            self.away.start()
            for topic in topics:
                damage.wait_in_sync(self.cluster, topic)
                log = until(PATIENCE, f"the segments of {topic}", lambda topic=topic: damage.log_bytes(self.away, f"{topic}-0"))
                values = {record.key: record.value for record in records_in(log)}
                self.assertEqual((values[b"kept"], values[b"doomed"]), (b"value", None))
            self.assertNotRegex(self.away.process.output, "copied again|suspect")

    def test_a_copy_that_is_slower_than_the_removal_is_repeated(self):
        damage.create(self.cluster, "slow", [[2, 1]], {**KEPT_FOR_A_DAY, "follower.replication.throttled.replicas": "*"})
        self.cluster.end(1)
        self.produce("slow", b"doomed", b"value")
        for key in (b"kept", *(b"%d" % number for number in range(40))):
            self.produce("slow", key, b"v" * 900)
        # The first fetch exceeds this rate, so the copy cannot end before it is raised.
        self.alter(BROKER, "", {"follower.replication.throttled.rate": "1"})
        self.away.start()
        until(PATIENCE, "the first records", lambda: b"doomed" in (damage.log_bytes(self.away, "slow-0") or b""))
        # The leader compacts during a copy only once that broker is fenced.
        self.away.process.send(signal.SIGSTOP)
        self.alter(TOPIC, "slow", COMPACTED)
        self.remove_without_trace("slow")
        self.away.process.send(signal.SIGCONT)
        self.alter(BROKER, "", {"follower.replication.throttled.rate": "100000000"})
        self.assert_copied_without_the_key("slow")
        self.assertIn("slow-0 will be copied again", self.away.process.output)
        self.assertEqual(glob.glob(f"{self.away.data}/*.set-aside.log"), [])

    def test_a_throttled_copy_ends_under_steady_updates(self):
        quick_passes = {"internal.segment.bytes": "1000000", "segment.ms": "200", "min.cleanable.dirty.ratio": "0"}
        damage.create(self.cluster, "busy", [[2, 1]], {**COMPACTED, **quick_passes, "follower.replication.throttled.replicas": "*"})
        self.cluster.end(1)
        for number in range(120):
            self.produce("busy", b"%d" % number, b"v" * 900)
        keys = (b"%d" % (number * 37 % 120) for number in itertools.count())
        self.alter(BROKER, "", {"follower.replication.throttled.rate": "40000"})
        self.away.start()

        def update():
            time.sleep(0.1)  # the writes must be slower than the throttle
            self.produce("busy", next(keys), b"w" * 900)
            # A pass that began before the copy may cost one attempt.
            self.assertLess(self.away.process.output.count("will be copied again"), 3)
            return len(placement_of(self.cluster, "busy").in_sync) == 2

        until(PATIENCE, "the end of the copy", update)
        self.produce("busy", b"doomed", b"value")
        self.remove_without_trace("busy")


if __name__ == "__main__":
    unittest.main()
