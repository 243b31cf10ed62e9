"""The forms of standard SQL that depend on a server's clock, or on the order in which it reads topics."""

import json
import time
import unittest

from tests.sql.support.results import MINUTE, ResultsTest, table
from tests.sql.support.server import EARLIEST, eventually, stream


class Standard(ResultsTest):
    def test_rows_enter_and_leave_without_input_also_after_a_restart(self):
        settings = {"ksql.streams.consumer.session.timeout.ms": 6000}
        self.start(settings)
        self.ksql("CREATE STREAM offers (k STRING KEY, opens BIGINT, closes BIGINT)"
                  " WITH (KAFKA_TOPIC='offers', VALUE_FORMAT='JSON', PARTITIONS=2);")
        valid = "FROM offers WHERE MZ_NOW() >= opens AND MZ_NOW() < closes"
        self.create(f"CREATE TABLE open_offers AS SELECT k, COUNT(*) AS n {valid} GROUP BY k;", EARLIEST)
        pushed, _ = self.follow(f"SELECT k {valid} AND k = 'comes' EMIT CHANGES;", EARLIEST)
        now = int(time.time() * 1000)
        never = now + 600 * MINUTE
        self.write("offers", 0, ("goes", {"opens": 0, "closes": now + 3000}, now), ("stays", {"opens": 0, "closes": never}, now),
                   ("comes", {"opens": now + 1000, "closes": never}, now), ("later", {"opens": now + 3000, "closes": never}, now))
        self.assertEqual(self.next_row(pushed)[0], "comes")
        self.sql.stop()
        self.sql = self.start(settings)
        expected = [["comes", 1], ["later", 1], ["stays", 1]]

        def current():
            response = self.sql.post("/query-stream", {"sql": "SELECT * FROM open_offers;"})
            return response.status == 200 and sorted(map(json.loads, response.text.splitlines()[1:]))
        eventually("the open offers", lambda: current() == expected)

    def test_rows_that_leave_by_the_clock_make_no_others_out_of_order(self):
        self.start()
        self.ksql(stream("leaving", 1))
        query = self.create("CREATE MATERIALIZED VIEW staying AS SELECT COUNT(*) AS n FROM leaving WHERE ROWTIME > NOW() - v;")
        now = int(time.time() * 1000)
        self.write("leaving", 0, ("a", {"v": 600 * MINUTE}, now), ("a", {"v": 1000}, now))
        eventually("the end of one", lambda: time.time() * 1000 > now + 1000 and self.pulled("SELECT n FROM staying;") == [[1]])
        self.write("leaving", 0, ("a", {"v": 600 * MINUTE}, now + 1))
        eventually("the next", lambda: self.pulled("SELECT n FROM staying;") == [[2]])
        self.assertEqual(self.explain(query)["outOfOrderRecords"], 0)

    def test_a_join_as_of_the_processing_time_reads_the_table_first(self):
        self.start()
        self.ksql(stream("early", 3) + table("late", 2))
        now = int(time.time() * 1000)
        for partition in range(3):
            self.write("early", partition, *[(str(v % 6), {"v": v}, now - 9 * MINUTE + v) for v in range(partition, 102, 3)])
        for w in (1, 2):
            for partition in range(2):
                self.write("late", partition, *[(str(k), {"w": w}, now - (3 - w) * MINUTE) for k in range(partition, 5, 2)])
        select = "SELECT e.v AS v, w FROM early e JOIN late FOR SYSTEM_TIME AS OF PROCTIME() l ON e.k = l.k"
        query = self.create(f"CREATE STREAM joined AS {select};", EARLIEST)
        expected = [[v, 2] for v in range(102) if v % 6 < 5]
        for text in ("SELECT * FROM joined", select):
            self.assertEqual(self.rows(f"{text} EMIT CHANGES LIMIT {len(expected)};", properties=EARLIEST), expected)
        eventually("the rows without a partner", lambda: self.explain(query)["missedLookups"] == 17)
        self.assertEqual(self.explain(query)["lateRecords"], 0)

    def pulled(self, text):
        response = self.sql.post("/query-stream", {"sql": text})
        return response.status == 200 and sorted(map(json.loads, response.text.splitlines()[1:]))

    def test_a_time_to_live_comes_from_the_servers_file_or_the_request(self):
        self.start({"ksql.streams.highwater.state.ttl.ms": MINUTE})
        self.ksql(stream("visits", 1))
        select = "AS SELECT k, COUNT(*) AS n FROM visits GROUP BY k;"
        self.create(f"CREATE TABLE brief {select}", EARLIEST)
        self.create(f"CREATE TABLE longer {select}", {**EARLIEST, "highwater.state.ttl.ms": 30 * MINUTE})
        now = int(time.time() * 1000)
        self.write("visits", 0, *[(k, {"v": 1}, now - age * MINUTE) for k, age in (("a", 90), ("b", 10), ("c", 0))])
        eventually("one group", lambda: self.pulled("SELECT * FROM brief;") == [["c", 1]])
        eventually("two groups", lambda: self.pulled("SELECT * FROM longer;") == [["b", 1], ["c", 1]])
        self.assertEqual(self.rows("SELECT k, COUNT(*) FROM visits GROUP BY k EMIT CHANGES LIMIT 1;", properties=EARLIEST), [["a", 1]])

    def test_a_pull_query_has_the_rows_that_it_counts(self):
        self.start()
        self.ksql(stream("events", 1) + table("items", 1) + "CREATE TABLE copied AS SELECT * FROM items;", streamsProperties=EARLIEST)
        for topic, column in (("events", "v"), ("items", "w")):
            self.write(topic, 0, *[(k, {column: value}, 1000) for k, value in (("a", 1), ("b", None), ("c", 3))])
        eventually("all rows", lambda: self.pulled("SELECT COUNT(*) FROM copied;") == [[3]])
        for source, column in (("events", "v"), ("copied", "w")):
            for condition in ("{} NOT IN (1, 2)", "NOT ({} = 1)", "{} NOT BETWEEN 0 AND 2"):
                self.assertEqual(self.pulled(f"SELECT k FROM {source} WHERE {condition.format(column)};"), [["c"]])

    def test_a_pushed_deletion_has_the_window_bounds_that_its_group_is_made_of(self):
        self.start()
        self.ksql(stream("taps", 1))
        self.create("CREATE TABLE per_second AS SELECT k, COUNT(*) AS n FROM taps WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY k;",
                    {"highwater.cache.skips.versions": "false"})
        self.write("taps", 0, ("a", {"v": 0}, 5000), ("a", {"v": 0}, 5001))
        select = "SELECT n, WINDOWSTART, WINDOWEND, COUNT(*) FROM per_second GROUP BY n, WINDOWSTART, WINDOWEND HAVING COUNT(*) > 0"
        self.assertIn([1, 5000, 6000, None, "deleted"], self.result(f"{select} EMIT CHANGES LIMIT 3;", EARLIEST))

    def test_a_view_of_a_table_gets_another_filter(self):
        self.start()
        self.ksql(table("parts", 2))
        view = "CREATE OR REPLACE MATERIALIZED VIEW chosen AS SELECT k, w FROM parts"
        self.write("parts", 0, *[(str(w), {"w": w}, 1000) for w in range(4)])
        for where, expected in (("WHERE w < 2", [0, 1]), ("", [0, 1, 2, 3]), ("WHERE w > 1", [2, 3])):
            self.create(f"{view} {where};", EARLIEST)
            eventually(f"the rows {where}", lambda rows=expected: self.pulled("SELECT w FROM chosen;") == [[w] for w in rows])
        self.write("parts", 0, ("0", {"w": 7}, 2000), ("1", {"w": 0}, 2000), ("2", None, 2000), ("3", {"w": 1}, 2000))
        eventually("the changes", lambda: self.pulled("SELECT * FROM chosen;") == [["0", 7]])
        self.create(f"{view} WHERE ROWTIME > 0;")
        eventually("the rebuilt rows", lambda: self.pulled("SELECT w FROM chosen;") == [[0], [1], [7]])


if __name__ == "__main__":
    unittest.main()
