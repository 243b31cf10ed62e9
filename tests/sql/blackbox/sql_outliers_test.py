"""Event time and DELETE on topics with a record from tomorrow, an open transaction or removed records."""

import json
import struct
import time
import unittest

from tests.harness.wire.kafka_wire import Connection, crc32c, produce_when_led, record_batch, string
from tests.sql.support.event_time import HOUR, RECORDS, WINDOW, counts, ten_days
from tests.sql.support.server import EARLIEST, eventually
from tests.sql.support.statements import table
from tests.sql.support.topics import TopicsTest


def open_transaction(connection, topic):
    """Writes a record without a key to partition 0. Returns a function that commits it."""
    name = string(topic)

    def producer():
        connection.call(10, 1, name + b"\1")  # FindCoordinator
        _, error, *given = connection.call(22, 0, name + struct.pack(">i", 600_000)).take("ihqh")  # InitProducerId
        return None if error else given
    given = eventually("a producer id", producer)
    identity = name + struct.pack(">qh", *given)
    partition = struct.pack(">i", 1) + name + struct.pack(">ii", 1, 0)
    connection.call(24, 0, identity + partition)  # AddPartitionsToTxn
    plain = record_batch([b"{}"], producer=(*given, 0))
    tail = struct.pack(">h", 0x10) + plain[23:]  # the attribute of a transactional batch
    batch = plain[:17] + struct.pack(">I", crc32c(tail)) + tail
    connection.send(0, 3, name + struct.pack(">hi", -1, 60_000) + partition + struct.pack(">i", len(batch)) + batch)
    assert connection.produced()[0] == 0
    return lambda: connection.call(26, 0, identity + b"\1")  # EndTxn


class Outliers(TopicsTest):
    def setUp(self):
        super().setUp()
        self.start()
        self.connection = self.enterContext(Connection(self.platform.node.port))

    def write_rows(self, topic, keys, *options):
        self.platform.tool("produce", topic, "--keys", "|", *options, input="".join(f'{key}|{{"v": 1}}\n' for key in keys))

    def test_records_from_next_week_that_are_filtered_or_skipped_make_no_others_late(self):
        self.ksql("CREATE STREAM sales (shop INT, ts BIGINT) WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='JSON', TIMESTAMP='ts', PARTITIONS=3);")
        events, now = ten_days(RECORDS, 2), int(time.time() * 1000)
        for partition, (place, count) in enumerate(((0, 1), (100, 70), (0, 0))):
            own = events[partition::3]
            own[place:place] = [{"shop": 0, "ts": now + 240 * HOUR}] * count
            produce_when_led(self.connection, "sales", partition, [json.dumps(event).encode() for event in own])
        for name, condition, fails in (("filtered", f"WHERE ts < {now}", True), ("skipped", "", False)):
            self.create(f"CREATE TABLE {name} AS SELECT shop, COUNT(*) AS n FROM sales {WINDOW} {condition} GROUP BY shop;",
                        EARLIEST | {"ksql.fail.on.production.error": fails})
            self.assert_rows(f"SELECT shop, WINDOWSTART, n FROM {name} WHERE WINDOWSTART < {now};", counts(events))

    def test_a_window_goes_on_after_a_result_that_is_too_far_ahead_for_its_topic(self):
        self.sql.kill()
        self.sql = self.start({"ksql.logging.processing.stream.auto.create": "true", "ksql.logging.processing.topic.name": "ahead_log"})
        self.ksql("CREATE STREAM ahead (k STRING KEY, ts BIGINT) WITH (KAFKA_TOPIC='ahead', VALUE_FORMAT='JSON', TIMESTAMP='ts', PARTITIONS=1);")
        now = int(time.time() * 1000)
        self.ksql("".join(f"INSERT INTO ahead VALUES ('{key}', {stamp});" for key, stamp in (("a", now + 240 * HOUR), ("a", now), ("b", now))))
        count = "CREATE TABLE {} AS SELECT k, COUNT(*) AS n FROM ahead WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY k;"
        self.create(count.format("lowering"), EARLIEST)
        self.assert_rows("SELECT k, n FROM lowering;", [["a", 1], ["a", 1], ["b", 1]])
        self.create(count.format("skipping"), EARLIEST | {"ksql.fail.on.production.error": False})
        self.assert_rows("SELECT k, n FROM skipping;", [["a", 1], ["a", 1], ["b", 1]])
        logged = "SELECT REGEXP_EXTRACT('offset [0-9]+', {0}) FROM ksql_processing_log WHERE {0} LIKE '%SKIPPING%';"
        self.assert_rows(logged.format("message->productionError->errorMessage"), [["offset 0"]])

    def test_tombstones_in_a_loaded_history_hold_back_no_later_rows(self):
        self.ksql("CREATE TABLE prices (k STRING PRIMARY KEY, v INT, ts BIGINT)"
                  " WITH (KAFKA_TOPIC='prices', KEY_FORMAT='KAFKA', VALUE_FORMAT='JSON', TIMESTAMP='ts', PARTITIONS=1);"
                  "CREATE STREAM orders (k STRING KEY, ts BIGINT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', TIMESTAMP='ts', PARTITIONS=1);")
        # Large rows, so that fetches end at tombstones.
        steps = range(1, 301)
        rows = [json.dumps({"v": step, "ts": 10 * step, "padding": "x" * 30_000}) for step in steps]
        self.platform.tool("console-producer", "--topic", "prices", "--reader-property", "parse.key=true", "--reader-property", "null.marker=-",
                           input="".join(f"k{step}\t{row}\nk{step}\t-\nother\t-\n" for step, row in zip(steps, rows)))
        orders = [(step - age, 10 * step + 1 + age) for step in steps for age in (0, 1)]
        self.platform.tool("produce", "orders", "--keys", "|", input="".join(f'k{key}|{{"ts": {stamp}}}\n' for key, stamp in orders))
        expected = [[stamp, key if key == stamp // 10 else None] for key, stamp in orders]
        query = "SELECT {} o.ts AS ts, v FROM orders o LEFT JOIN prices p ON o.k = p.k EMIT CHANGES"
        with self.subTest("push"):
            self.assertEqual(self.rows(query.format("") + f" LIMIT {len(orders)};", properties=EARLIEST), expected)
        with self.subTest("persistent"):
            self.create(f"CREATE STREAM priced AS {query.format('o.k AS k,')};", EARLIEST)
            self.assertEqual(self.rows(f"SELECT ts, v FROM priced EMIT CHANGES LIMIT {len(orders)};", properties=EARLIEST), expected)

    def test_a_tombstone_holds_back_no_later_rows_of_a_repartitioned_table(self):
        registry = self.platform.start("registry")
        self.addCleanup(registry.kill)
        self.sql.kill()
        self.sql = self.start({"ksql.schema.registry.url": registry.url})
        options = "KEY_FORMAT='AVRO', VALUE_FORMAT='JSON', TIMESTAMP='ts', PARTITIONS=1"
        self.ksql(f"CREATE TABLE fares (k STRING PRIMARY KEY, v INT, ts BIGINT) WITH (KAFKA_TOPIC='fares', {options});"
                  f"CREATE STREAM trips (k STRING KEY, ts BIGINT) WITH (KAFKA_TOPIC='trips', {options});"
                  "INSERT INTO fares VALUES ('a', 1, 10); DELETE FROM fares WHERE k = 'a'; INSERT INTO fares VALUES ('a', 2, 30);"
                  "INSERT INTO trips VALUES ('a', 20); INSERT INTO trips VALUES ('a', 40);")
        self.create("CREATE STREAM billed AS SELECT t.k AS k, t.ts AS ts, v FROM trips t LEFT JOIN fares f ON t.k = f.k;", EARLIEST)
        self.assertEqual(self.rows("SELECT ts, v FROM billed EMIT CHANGES LIMIT 2;", properties=EARLIEST), [[20, 1], [40, 2]])

    def test_steady_traffic_holds_back_a_record_from_the_future_for_a_limited_time(self):
        self.sql.kill()
        self.sql = self.start({"ksql.streams.highwater.time.order.timeout.ms": 500})
        self.ksql(table("rates", 1) + "CREATE STREAM calls (k STRING KEY, v INT) WITH (KAFKA_TOPIC='calls', VALUE_FORMAT='JSON', PARTITIONS=1);"
                  f"INSERT INTO rates (ROWTIME, k, v) VALUES ({int(time.time() * 1000) + HOUR // 2}, 'ahead', 1);")
        query = self.create("CREATE STREAM rated AS SELECT c.k AS k, r.v AS v FROM calls c JOIN rates r ON c.k = r.k;", {"max.task.idle.ms": HOUR})
        eventually("a joined row", lambda: self.insert("calls", [("a", 0)]) or self.insert("rates", [("a", 7)])
                   or self.rows("SELECT v FROM rated LIMIT 1;") == [[7]])
        self.await_warning(query, "records with future timestamps")

    def test_delete_finds_rows_behind_an_open_transaction(self):
        self.topic("--create", "held", "--partitions", "4")
        self.ksql(table("held", 4))
        self.write_rows("held", "ab", "--partition", "0")
        commit = open_transaction(self.connection, "held")
        self.write_rows("held", "cdef", "--partition", "0")
        self.ksql("DELETE FROM held WHERE k IN ('b', 'c', 'd', 'e');")
        self.write_rows("held", "g", "--partition", "0")
        commit()
        self.assert_rows("SELECT k FROM held_all;", [["a"], ["f"], ["g"]])

    def test_delete_removes_a_row_whose_record_the_topic_no_longer_has(self):
        self.topic("--create", "aged", "--partitions", "1")
        self.ksql(table("aged", 1, "k INT PRIMARY KEY", "FORMAT='JSON'"))
        self.write_rows("aged", ["1", " 2"])
        self.assert_rows("SELECT k FROM aged_all;", [[1], [2]])
        self.remove_records("aged", 1)
        self.ksql("DELETE FROM aged WHERE k = 1;")
        self.assert_rows("SELECT k FROM aged_all;", [[2]])


if __name__ == "__main__":
    unittest.main()
