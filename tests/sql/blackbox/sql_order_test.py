"""A stream finds the right version of a table, or the wrong answer is counted."""

import json
import time
import unittest

from tests.sql.support.results import MINUTE, ResultsTest, table
from tests.sql.support.server import EARLIEST, eventually, stream

START = 1_700_000_040_000
LOOKUP = "SELECT o.k AS k, o.v AS v, p.v AS price FROM {} o LEFT JOIN {} p ON o.k = p.k"
UNMATCHED = "SELECT a.k AS k, {} FROM {} a LEFT JOIN {} b WITHIN {} SECONDS GRACE PERIOD 1 SECOND ON a.k = b.k"
KEPT = EARLIEST | {"highwater.cache.skips.versions": "false"}
MARKERS = [("z", {"v": 1}, START + n * MINUTE) for n in (9, 18, 27)]  # they close the earlier windows


class Order(ResultsTest):
    def first_rows(self, name, count):
        return sorted(self.result(f"SELECT * FROM {name} EMIT CHANGES LIMIT {count};", EARLIEST))

    def assert_both(self, name, select, expected):
        query = self.create(f"CREATE STREAM {name} AS {select};", EARLIEST)
        self.assertEqual(self.first_rows(name, len(expected)), expected, select)
        self.assertEqual(sorted(self.result(f"{select} EMIT CHANGES LIMIT {len(expected)};", EARLIEST)), expected, select)
        self.assertEqual(self.explain(query)["lateRecords"], 0, select)

    def assert_found_in_subquery_and_table(self, name, definition, orders, expected):
        self.assert_both(f"{name}_j", LOOKUP.format(orders, f"({definition})"), expected)
        self.create(f"CREATE TABLE {name} AS {definition}; CREATE TABLE {name}_copy AS SELECT * FROM {name};", EARLIEST)
        self.assert_both(f"{name}_k", LOOKUP.format(orders, name), expected)
        self.assert_both(f"{name}_l", LOOKUP.format(orders, f"(SELECT * FROM {name}_copy)"), expected)

    def await_count(self, query, member, count):
        eventually(f"{member} = {count} in {query}", lambda: self.explain(query)[member] == count)

    def await_wait(self, query, text):
        eventually(f"the wait of {query}", lambda: any(text in wait["message"] for wait in self.explain(query)["waits"]))

    def test_a_lookup_in_regrouped_final_windows(self):
        self.start()
        self.ksql(stream("s1", 1) + stream("o1", 1))
        # A window emits its keys in their order, not in that of time.
        self.write("s1", 0, ("b", {"v": 1}, START + 1000), ("a", {"v": 10}, START + 3000), *MARKERS)
        self.write("o1", 0, ("all", {"v": 1}, START + 2000), ("all", {"v": 2}, START + 3000))
        self.create("CREATE TABLE w1 AS SELECT k, SUM(v) AS v FROM s1 WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY k EMIT FINAL;", EARLIEST)
        self.assert_found_in_subquery_and_table("g1", "SELECT 'all' AS k, SUM(v) AS v FROM w1 GROUP BY 'all'", "o1", [["all", 1, 1], ["all", 2, 11]])
        replacement = "TERMINATE CTAS_G1_4; CREATE OR REPLACE TABLE g1 AS SELECT 'all' AS k, SUM(v) AS v FROM w1 WHERE v > 1 GROUP BY 'all';"
        self.assertIn("Terminate that query", self.refusal(replacement))

    def test_a_lookup_in_a_join_of_an_outer_join_with_another_delayed_table(self):
        self.start()
        self.ksql(stream("a2", 1) + stream("c2", 1) + stream("none2", 1) + stream("o2", 1))
        self.write("a2", 0, ("a", {"v": 1}, START + 1000), *MARKERS)
        self.write("c2", 0, ("a", {"v": 1}, START), ("a", {"v": 1}, START + 4000), *MARKERS)
        self.write("o2", 0, ("a", {"v": 1}, START + 2000), ("a", {"v": 2}, START + 4000))
        self.create(f"CREATE TABLE n2 AS {UNMATCHED.format('COUNT(*) AS n', 'c2', 'none2', 2)} GROUP BY a.k;", EARLIEST)
        counts = UNMATCHED.format("COUNT(*) AS n", "a2", "none2", 30) + " GROUP BY a.k"
        self.assert_found_in_subquery_and_table(
            "g2", f"SELECT x.k AS k, 10 * x.n + y.n AS v FROM ({counts}) x JOIN n2 y ON x.k = y.k", "o2", [["a", 1, 11], ["a", 2, 12]])

    def test_a_join_of_tables_waits_for_a_version_that_another_query_holds_back(self):
        self.start()
        self.ksql(stream("a3", 1) + stream("none3", 1) + stream("o3", 1) + table("p3", 1))
        self.write("a3", 0, ("a", {"v": 1}, START + 1000))
        self.write("p3", 0, ("a", {"v": 1}, START), ("a", {"v": 2}, START + 4000))
        self.write("o3", 0, ("a", {"v": 0}, START + 2000), ("z", {"v": 0}, START + 5 * MINUTE))
        self.create(f"CREATE TABLE n3 AS {UNMATCHED.format('COUNT(*) AS n', 'a3', 'none3', 10)} GROUP BY a.k;", KEPT)
        sources = {"plain3": "n3", "read3": "(SELECT * FROM n3)"}
        queries = [self.create(f"CREATE TABLE {name} AS SELECT c.k AS k, v FROM {source} c JOIN p3 p ON c.k = p.k;", KEPT)
                   for name, source in sources.items()]
        for query in queries:
            self.await_wait(query, "window open")
        self.write("a3", 0, *MARKERS)
        for name in sources:
            self.assert_both(f"{name}_j", LOOKUP.format("o3", name), [["a", 0, 1]])

    def test_a_lookup_waits_for_a_released_row_that_is_still_on_its_way(self):
        self.start()
        self.ksql(stream("a10", 1) + stream("none10", 1) + stream("o10", 1))
        self.write("a10", 0, ("a", {"v": 1}, START + 1000))
        self.write("o10", 0, ("a", {"v": 0}, START + 2000), ("z", {"v": 0}, START + 5 * MINUTE))
        self.create(f"CREATE TABLE n10 AS {UNMATCHED.format('COUNT(*) AS v', 'a10', 'none10', 10)} GROUP BY a.k;", KEPT)
        copy = self.create("CREATE TABLE copy10 AS SELECT * FROM n10;", EARLIEST)
        query = self.create(f"CREATE STREAM j10 AS {LOOKUP.format('o10', 'copy10')};", EARLIEST)
        self.await_wait(query, "window open")
        self.ksql(f"PAUSE {copy};")
        eventually("the pause", lambda: self.explain(copy)["phase"] == "PAUSED")
        self.write("a10", 0, *MARKERS)
        self.await_wait(query, f"{copy} has committed")
        self.ksql(f"RESUME {copy};")
        self.assertEqual(self.first_rows("j10", 1), [["a", 0, 1]])

    def test_sorting_keeps_a_replaced_row_before_its_successor(self):
        self.start()
        self.ksql(stream("a4", 1) + stream("none4", 1) + table("p4", 1))
        self.write("a4", 0, ("a", {"v": 1}, START), ("end", {"v": 1}, START + 9000), *MARKERS)
        self.write("p4", 0, ("a", {"v": 1}, START + 2000), ("a", {"v": 2}, START + 1000), ("end", {"v": 0}, START + 9000))
        counts = UNMATCHED.format("COUNT(*) AS n", "a4", "none4", 10) + " GROUP BY a.k"
        self.create(f"CREATE TABLE j4 AS SELECT c.k AS k, v FROM ({counts}) c JOIN p4 p ON c.k = p.k;", KEPT)
        self.assert_rows("SELECT * FROM j4;", [["a", 2], ["end", 0]])

    def test_rows_just_ahead_of_the_clock_hide_no_update_even_if_one_is_the_last(self):
        self.start()
        self.ksql(table("p5", 1) + stream("o5", 1))
        ahead = int(time.time() * 1000) + 55_000
        self.write("p5", 0, ("a", {"v": 1}, START), ("y", {"v": 9}, ahead), ("a", {"v": 2}, START + 20), ("z", {"v": 9}, ahead + 30 * MINUTE))
        self.write("o5", 0, ("a", {"v": 1}, START + 10), ("a", {"v": 2}, START + 30))
        for index, source in enumerate(("p5", "(SELECT * FROM p5)")):
            self.assert_both(f"j5_{index}", LOOKUP.format("o5", source), [["a", 1, 1], ["a", 2, 2]])

    def test_a_record_finds_the_updates_of_its_own_time_in_a_table_on_its_topic(self):
        self.start()
        self.ksql(table("p6", 1) + "CREATE STREAM o6 (k STRING KEY, v INT) WITH (KAFKA_TOPIC='p6', VALUE_FORMAT='JSON');")
        self.write("p6", 0, ("a", {"v": 1}, START), ("a", {"v": 2}, START), ("a", {"v": 3}, START + 1))
        self.assert_both("j6", LOOKUP.format("o6", "p6"), [["a", 1, 2], ["a", 2, 2], ["a", 3, 3]])

    def test_a_lookup_that_was_wrong_is_counted_also_after_a_restart(self):
        server = self.start()
        self.ksql(table("p7", 1) + stream("o7", 1))
        query = self.create(f"CREATE STREAM j7 AS {LOOKUP.format('o7', 'p7')};", EARLIEST)
        pushed, push = self.follow(f"{LOOKUP.format('o7', 'p7')} EMIT CHANGES;", EARLIEST)
        self.write("o7", 0, ("a", {"v": 0}, START + 10))
        self.assertEqual((self.first_rows("j7", 1), json.loads(pushed.readline())), ([["a", 0, None]], ["a", 0, None]))
        # No lookup has asked for b or c.
        self.write("p7", 0, ("b", {"v": 1}, START), ("c", {"v": 1}, START), ("c", None, START + 30), ("a", {"v": 1}, START + 10))
        for each in (query, push):
            self.await_count(each, "lateRecords", 1)
        self.write("o7", 0, ("c", {"v": 0}, START + 20))
        for each in (query, push):
            self.await_count(each, "lateRecords", 2)
        self.assertIn(f"{query} has late records: 2", self.platform.command("sql", "--url", self.sql.url, "-e", "SHOW QUERIES;").stdout)
        self.assertEqual(server.stop(), 0)
        server.start().wait_ready()
        self.write("p7", 0, ("a", {"v": 2}, START + 10))
        self.await_count(query, "lateRecords", 1)

    def test_rows_of_a_writer_that_came_after_the_reader_are_counted(self):
        self.start()
        self.ksql(stream("a8", 1) + stream("none8", 1) + stream("both8", 1))
        sums = self.create("CREATE TABLE n8 AS SELECT k, SUM(v) AS v FROM both8 GROUP BY k;", KEPT)
        windows = self.create("CREATE TABLE w8 AS SELECT k, SUM(v) AS v FROM both8 WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY k EMIT FINAL;", EARLIEST)
        self.write("a8", 0, ("a", {"v": 1}, START), ("a", {"v": 2}, START + 11_000), *MARKERS)
        self.write("none8", 0, ("a", {"v": 0}, START + 11_000))
        self.create(f"INSERT INTO both8 {UNMATCHED.format('a.v AS v', 'a8', 'none8', 10)} WHERE a.k = 'a';", EARLIEST)
        self.await_count(windows, "lateRecords", 1)
        self.await_count(sums, "outOfOrderRecords", 1)
        self.assertEqual(self.sql.metrics()[f'highwater_sql_query_out_of_order_total{{query="{sums}"}}'], 1)

    def test_a_result_that_can_no_longer_be_sorted_is_counted(self):
        self.start()
        self.ksql(stream("early9", 1) + stream("later9", 1) + stream("both9", 1))
        self.write("early9", 0, ("a", {"v": 1}, START))
        self.write("later9", 0, ("a", {"v": 2}, START + 1))
        for count, source in enumerate(("later9", "early9"), 1):
            writer = self.create(f"INSERT INTO both9 SELECT * FROM {source};", EARLIEST)
            self.first_rows("both9", count)
            self.ksql(f"TERMINATE {writer};")
        self.await_count(self.create("CREATE TABLE l9 AS SELECT k, LATEST_BY_OFFSET(v) AS v FROM both9 GROUP BY k;", EARLIEST), "outOfOrderRecords", 1)


if __name__ == "__main__":
    unittest.main()
