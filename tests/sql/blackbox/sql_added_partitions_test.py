"""Queries that cannot be rebuilt keep their state when a source gets more partitions."""

import json
import time
import unittest
import zlib
from contextlib import closing

from tests.harness.clusters import Cluster, placements_on
from tests.harness.faults.relay import Relay
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE
from tests.harness.wire.keyed_records import Record
from tests.sql.oracle.topics import METADATA, Topics
from tests.sql.support.results import table
from tests.sql.support.server import BROKER, eventually, stream
from tests.sql.support.topics import TopicsTest

CREATE_PARTITIONS = 37
KEYS = [f"k{n:02}" for n in range(40)]  # enough to show a partitioner
SUMS = "CREATE OR REPLACE TABLE {0} AS SELECT k, SUM(v) AS v FROM {1} {2} GROUP BY k;"
TOTAL = "CREATE OR REPLACE MATERIALIZED VIEW {0}_v AS SELECT COUNT(*) AS n, SUM(v) AS total FROM {0};"
WINDOW = "WINDOW TUMBLING (SIZE 36500 DAYS)"


def each(value):
    return [[key, value] for key in KEYS]


class GrowthTest(TopicsTest):
    def connect_to(self, port):
        self.broker = Topics(port)
        self.addCleanup(self.broker.speaker.close)

    def grow(self, topic, count=3, assignments=None):
        request = {"Topics": [{"Name": topic, "Count": count, "Assignments": assignments}], "TimeoutMs": PATIENCE * 1000}
        self.assertEqual(self.broker.speaker.call(CREATE_PARTITIONS, 2, request)["Results"][0]["ErrorCode"], 0)

    def write(self, topic, count, keys=KEYS, hashed=zlib.crc32):
        """By default, with librdkafka's partitioner."""
        records = [Record(key.encode(), b'{"v": 1}', int(time.time() * 1000)) for key in keys]
        for partition in range(count):
            if placed := [record for record in records if hashed(record.key) % count == partition]:
                self.broker.append(topic, partition, placed)


class OutdatedMetadata(GrowthTest):
    @classmethod
    def setUpClass(cls):
        """The test has its own cluster."""

    def test_a_sum_is_not_split_while_only_an_unreachable_broker_knows_the_new_partitions(self):
        settings = BROKER | {"offsets.topic.replication.factor": 1, "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}
        cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2), "highwater"), settings, roles={1: "broker"})))
        outdated, current = cluster.nodes.values()
        to_controller, to_current = (self.enterContext(closing(Relay(port, 0))) for port in (current.controller_port, current.port))
        for node in (outdated, current):
            node.add_settings({"controller.quorum.voters": f"2@127.0.0.1:{to_controller.port}"})
        current.add_settings({"advertised.listeners": f"PLAINTEXT://127.0.0.1:{to_current.port},CONTROLLER://127.0.0.1:{to_controller.port}",
                              "cordoned.log.dirs": "*"})
        cluster.start()
        self.platform = self.enterContext(Platform(BINARY, bootstrap=outdated.bootstrap))
        query = self.start_with_stored(stream("late") + SUMS.format("late_s", "late", ""), "late")
        self.connect_to(outdated.port)
        self.write("late", 2)
        self.assert_rows("SELECT k, v FROM late_s;", each(1))
        self.remove_records("late", 1)
        eventually("both brokers", lambda: len(self.broker.speaker.call(METADATA, 9, {"Topics": []})["Brokers"]) == 2)
        to_current.refusing = True
        to_current.drop()
        # Closed connections would fence the broker at once, and it would get no new partition.
        to_controller.round_trip = 2 * PATIENCE
        self.connect_to(current.controller_port)
        self.grow("late", assignments=[{"BrokerIds": [1]}])
        eventually("the new partition", lambda: len(placements_on(current, "late")) == 3)
        self.connect_to(outdated.port)
        self.write("late", 3, [key for key in KEYS if zlib.crc32(key.encode()) % 3 < 2])

        def waits():
            self.assertEqual(len(placements_on(outdated, "late")), 2)
            keys = [key for key, in self.rows("SELECT k FROM late_s;") or []]
            self.assertEqual(len(keys), len(set(keys)), "two tasks have a sum of one key")
            return "may have new partitions" in str(self.explain(query)["queryWarnings"])

        eventually("the wait", waits)
        to_current.refusing = False
        eventually("the discovery", lambda: "has new partitions" in self.sql.output)
        to_controller.round_trip = 0
        to_controller.drop()
        self.write("late", 3, [key for key in KEYS if zlib.crc32(key.encode()) % 3 == 2])
        self.assert_rows("SELECT k, v FROM late_s;", each(2))


class AddedPartitions(GrowthTest):
    def setUp(self):
        super().setUp()
        self.connect_to(self.platform.node.port)

    def test_sums_by_key_follow_the_partitioner_of_their_producers(self):
        sums = {"plain_s": ("plain", ""), "plain_w": ("plain", WINDOW), "quoted_s": ("quoted", "")}
        self.start_with_stored(stream("plain") + stream("quoted").replace("VALUE_FORMAT", "FORMAT")
                               + "".join(SUMS.format(name, *rest) for name, rest in sums.items()), "plain", "quoted")

        def add_one(count, expected):
            self.write("plain", count)
            self.write("quoted", count, map(json.dumps, KEYS))
            for name in sums:
                self.assert_rows(f"SELECT k, v FROM {name};", each(expected))

        add_one(2, 1)
        for topic in "plain", "quoted":
            self.remove_records(topic, 1)
            self.grow(topic)
        add_one(3, 2)
        self.create(SUMS.format("plain_s", "plain", "WHERE v > 0"))
        self.stop()
        for topic in "plain", "quoted":
            self.grow(topic, 5)
        self.restart()
        add_one(5, 3)
        self.assertEqual([self.rows(f"SELECT k, v FROM plain_s WHERE k = '{key}';")[0] for key in KEYS], each(3))

    def test_a_producer_that_uses_new_partitions_at_once_splits_no_sum(self):
        self.start_with_stored(stream("busy") + SUMS.format("busy_s", "busy", ""), "busy")
        self.write("busy", 2)
        self.assert_rows("SELECT k, v FROM busy_s;", each(1))
        self.remove_records("busy", 1)
        self.write("busy", 2)
        self.grow("busy")
        self.write("busy", 3)
        self.assert_rows("SELECT k, v FROM busy_s;", each(3))

    def test_views_of_a_table_with_expired_rows_go_on_with_two_servers(self):
        self.start()
        self.start()
        self.topic("--create", "prices", "--partitions", "2")
        self.ksql(table("prices") + stream("asks"))
        self.insert("prices", each(1))
        self.create(TOTAL.format("prices"))
        self.create("CREATE MATERIALIZED VIEW answers AS SELECT a.k, p.v FROM asks a JOIN prices FOR SYSTEM_TIME AS OF a.ROWTIME p ON a.k = p.k;")
        self.assertEqual(self.ksql("DESCRIBE answers;")[0]["sourceDescription"]["type"], "STREAM")
        self.insert("asks", each(0))
        self.assert_rows("SELECT n, total FROM prices_v;", [[40, 40]])
        self.assert_rows("SELECT k, v FROM answers;", each(1))
        self.remove_records("prices", 10)
        self.grow("prices")
        self.insert("prices", each(2)[20:])
        self.insert("asks", each(0))
        self.assert_rows("SELECT n, total FROM prices_v;", [[40, 60]])
        self.assert_rows("SELECT k, v FROM answers;", sorted(each(1) + each(1)[:20] + each(2)[20:]))

    def test_views_of_results_and_windows_go_on(self):
        self.start()
        self.ksql(stream("clicks") + SUMS.format("sums", "clicks", "") + SUMS.format("windows", "clicks", WINDOW) +
                  "CREATE TABLE declared (k STRING PRIMARY KEY, v INT) "
                  "WITH (KAFKA_TOPIC='WINDOWS', VALUE_FORMAT='JSON', WINDOW_TYPE='TUMBLING', WINDOW_SIZE='36500 DAYS');")
        names = "sums", "windows", "declared"
        self.ksql("".join(map(TOTAL.format, names)))

        def add_one(total):
            self.insert("clicks", each(1))
            for name in names:
                self.assert_rows(f"SELECT n, total FROM {name}_v;", [[40, total]])

        add_one(40)
        self.grow("SUMS")
        self.grow("WINDOWS")
        add_one(80)
        self.stop()  # so that the writers know the new partitions
        self.restart()
        add_one(120)
        self.create(TOTAL.format("sums").replace("sums_v", "later"))
        self.assert_rows("SELECT n, total FROM later;", [[40, 120]])

    def test_a_stored_sum_stops_and_a_new_one_goes_on_if_keys_follow_no_known_partitioner(self):
        query = self.start_with_stored(stream("custom") + SUMS.format("custom_s", "custom", ""), "custom")
        self.create(SUMS.format("custom_new", "custom", ""))
        self.write("custom", 2, hashed=lambda key: key[1])
        self.assert_rows("SELECT k, v FROM custom_s;", each(1))
        self.assert_rows("SELECT k, v FROM custom_new;", each(1))
        self.remove_records("custom", 1)
        self.grow("custom")
        self.await_warning(query, "are not all in the partitions that the default partitioner")
        self.await_error(query, "Keys map to different partitions", "FAILED")
        self.write("custom", 3, hashed=lambda key: key[1])
        self.assert_rows("SELECT k, v FROM custom_new;", each(2))


if __name__ == "__main__":
    unittest.main()
