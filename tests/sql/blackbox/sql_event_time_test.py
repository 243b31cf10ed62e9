"""Old data gives the result of a batch, idle windows close, and a result that the broker would refuse is skipped or named."""

import bisect
import json
import re
import time
import unittest
from collections import defaultdict

from tests.harness.wire.keyed_records import murmur2
from tests.sql.support.event_time import EXACTLY_ONCE, HOUR, PARTITIONS, RECORDS, START, WINDOW, EventTimeTest, counts, ten_days
from tests.sql.support.server import EARLIEST, eventually


class EventTime(EventTimeTest):
    def test_joins_and_windows_over_old_data_equal_the_batch_on_two_servers_of_which_one_is_killed(self):
        settings = {"ksql.streams.consumer.session.timeout.ms": 6000, "ksql.streams.highwater.time.order.timeout.ms": 3_600_000}
        self.start(settings)
        other = self.start(settings)
        sales, visits, prices = ten_days(RECORDS, 2), ten_days(RECORDS // 4, 3), ten_days(600, 5)
        self.declare("sales")
        self.declare("visits")
        self.ksql("CREATE TABLE prices (item STRING PRIMARY KEY, shop INT, ts BIGINT)"
                  f" WITH (KAFKA_TOPIC='prices', VALUE_FORMAT='JSON', TIMESTAMP='ts', PARTITIONS={PARTITIONS});")
        self.platform.tool("console-producer", "--topic", "prices", "--reader-property", "parse.key=true",
                           input="".join(f"{price['item']}\t{json.dumps(price)}\n" for price in prices))
        self.write("sales", sales)
        self.write("visits", visits)
        select = "CREATE TABLE {} AS SELECT s.shop AS shop, COUNT(*) AS n FROM sales s JOIN {} ON s.item = o.item {} GROUP BY s.shop;"
        queries = [self.create(text, EARLIEST | EXACTLY_ONCE) for text in (
            select.format("priced", "prices o", f"{WINDOW} WHERE o.shop > 1"),
            select.format("visited", "visits o WITHIN 1 HOUR GRACE PERIOD 0 SECONDS", WINDOW))]
        eventually("the first result", lambda: self.rows("SELECT * FROM priced;"))
        other.kill()
        other.start().wait_ready()

        price_changes, visit_times = defaultdict(list), defaultdict(list)
        for price in prices:
            price_changes[price["item"]].append((price["ts"], price["shop"]))
        for visit in visits:
            visit_times[visit["item"]].append(visit["ts"])
        priced, visited = [], []
        for sale in sales:
            changes, times = price_changes[sale["item"]], visit_times[sale["item"]]
            if (known := bisect.bisect(changes, (sale["ts"],))) and changes[known - 1][1] > 1:
                priced.append(sale)
            near = times[bisect.bisect_left(times, sale["ts"] - HOUR):bisect.bisect_right(times, sale["ts"] + HOUR)]
            visited += [sale | {"ts": max(sale["ts"], visit)} for visit in near]
        self.assert_rows("SELECT shop, WINDOWSTART, n FROM priced;", counts(priced))
        self.assert_rows("SELECT shop, WINDOWSTART, n FROM visited;", counts(visited))
        for found in map(self.explain, queries):
            self.assertEqual((found["lateRecords"], found["queryWarnings"]), (0, []))

    def test_a_chain_of_queries_and_a_backlog_after_a_pause_equal_the_batch(self):
        self.start()
        events = ten_days(RECORDS, 2)
        self.declare("orders")
        self.write("orders", events[:RECORDS // 2])
        self.create("CREATE STREAM moved AS SELECT * FROM orders PARTITION BY shop;", EARLIEST)
        select = f"CREATE TABLE {{}} AS SELECT shop, COUNT(*) AS n FROM {{}} {WINDOW} GROUP BY shop;"
        self.create(select.format("chained", "moved"), EARLIEST)
        query = self.create(select.format("direct", "orders"), EARLIEST)
        for table in ("chained", "direct"):
            self.assert_rows(f"SELECT shop, WINDOWSTART, n FROM {table};", counts(events[:RECORDS // 2]))
        self.ksql(f"PAUSE {query};")
        eventually("the pause", lambda: self.explain(query)["phase"] == "PAUSED")
        self.write("orders", events[RECORDS // 2:])
        self.ksql(f"RESUME {query};")
        self.assert_rows("SELECT shop, WINDOWSTART, n FROM direct;", counts(events))

    def test_the_last_windows_close_on_an_idle_topic_and_later_ones_still_take_records(self):
        self.start()
        events = ten_days(2000, 2)
        self.declare("quiet")
        self.write("quiet", events)
        self.create(f"CREATE TABLE closed AS SELECT shop, COUNT(*) AS n FROM quiet {WINDOW} GROUP BY shop EMIT FINAL;"
                    "CREATE STREAM closings (n BIGINT) WITH (KAFKA_TOPIC='CLOSED', VALUE_FORMAT='JSON');",
                    EARLIEST | {"highwater.window.idle.close.ms": 1})
        self.assert_rows("SELECT n FROM closings;", [[n] for _, _, n in counts(events)])
        later = [{"shop": 0, "ts": START + 300 * HOUR}] * 1000
        self.write("quiet", later, 1)
        self.assert_rows("SELECT n FROM closings;", [[n] for _, _, n in counts(events + later)])

    def test_an_idle_window_waits_for_the_unmatched_records_of_an_idle_join_before_it(self):
        self.start()
        for name, events in (("asked", [("a", 0), ("b", 1)]), ("answered", [("a", 2)])):
            self.declare(name, 1)
            self.write(name, [{"item": item, "shop": 7, "ts": START + offset} for item, offset in events], 1)
        select = ("SELECT q.shop AS shop, COUNT(*) AS n FROM asked q LEFT JOIN answered a WITHIN 1 SECOND GRACE PERIOD 0 SECONDS ON q.item = a.item"
                  " WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 10 SECONDS) GROUP BY q.shop EMIT FINAL")
        idle = EARLIEST | {"highwater.window.idle.close.ms": 100}
        with self.subTest("push"):
            self.assertEqual(self.rows(f"{select} LIMIT 1;", properties=idle), [[7, 2]])
        query = self.create(f"CREATE TABLE questions AS {select};", idle)
        self.assertEqual(self.rows("SELECT shop, n FROM questions EMIT CHANGES LIMIT 1;"), [[7, 2]])
        self.assertEqual(self.explain(query)["lateRecords"], 0)

    def test_behind_a_filter_a_window_closes_on_the_time_of_its_own_source_partition(self):
        self.start()
        own, other = (next(key for key in "abcdefgh" if murmur2(key.encode()) % 2 == index) for index in range(2))

        def insert(stream, *rows):
            self.ksql("".join(f"INSERT INTO {stream} (ROWTIME, k, n) VALUES ({START + hour * HOUR}, '{key}', {n});" for key, hour, n in rows))
        for name in ("bills", "payments"):
            self.ksql(f"CREATE STREAM {name} (k STRING KEY, n INT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS=2);")
        insert("bills", (own, 1, 1), (other, 1, 2))
        insert("payments", (own, 1, 0), (other, 2, 5), (other, 9, 6))
        self.create("CREATE STREAM paid AS SELECT * FROM payments WHERE n > 0;", EARLIEST)
        query = self.create("CREATE STREAM settled AS SELECT o.k, o.n AS o, p.n AS p FROM bills o"
                            " LEFT JOIN paid p WITHIN 3 HOURS GRACE PERIOD 0 SECONDS ON o.k = p.k;", EARLIEST)
        self.assert_rows("SELECT o, p FROM settled;", [[2, 5]])
        insert("payments", (own, 8, 0))  # the filter has had no result in this partition
        self.assert_rows("SELECT o, p FROM settled;", [[2, 5], [1, None]])
        self.assertEqual(self.explain(query)["lateRecords"], 0)

    def test_a_refused_result_is_skipped_or_named_and_its_neighbours_are_written_once(self):
        self.start()
        now = int(time.time() * 1000)
        self.declare("mixed", 1)
        self.write("mixed", [{"shop": 0, "ts": now}, {"shop": 1, "ts": now + 3 * HOUR}, {"shop": 2, "ts": now},
                             {"shop": 3, "ts": now, "item": "x" * 3000}, {"shop": 4, "ts": now}], 1)

        def copy(name, properties):
            self.topic("--create", name, "--config", "max.message.bytes=2000")
            return self.create(f"CREATE STREAM {name} WITH (KAFKA_TOPIC='{name}') AS SELECT * FROM mixed;",
                               EARLIEST | {"processing.guarantee": "at_least_once"} | properties)
        skips = {"ksql.fail.on.production.error": False}
        copy("skipped", skips)
        copy("skipped_once", skips | EXACTLY_ONCE)
        failing = [copy("named", {}), copy("named_once", EXACTLY_ONCE)]
        for name in ("skipped", "skipped_once"):
            self.assert_rows(f"SELECT shop FROM {name};", [[0], [2], [4]])
        for query in failing:
            failures = set()
            eventually("three failures", lambda q=query, seen=failures: seen.add(self.explain(q)["lastErrorTime"]) or len(seen - {None}) >= 3)
            self.assertIn("(input mixed-0, offset 3): The record takes", self.explain(query)["lastError"])
        self.assertEqual(self.rows("SELECT shop FROM named;"), [[0], [1], [2]])

    def test_a_refused_record_of_an_internal_topic_names_it_as_the_cluster_does(self):
        self.start()
        self.declare("wide", 1)
        self.write("wide", [{"shop": 0, "ts": START, "item": "x" * 400_000}], 1)
        query = self.create("CREATE TABLE too_wide AS SELECT item + item + item AS items, COUNT(*) FROM wide GROUP BY item + item + item;", EARLIEST)
        eventually("the failure", lambda: self.explain(query)["lastError"])
        topic = re.search("Cannot write to topic '(.*?)'", self.explain(query)["lastError"]).group(1)
        self.assertRegex(topic, f"^_confluent-ksql-.*{query}-.*-repartition$")
        self.topic("--describe", topic)


if __name__ == "__main__":
    unittest.main()
