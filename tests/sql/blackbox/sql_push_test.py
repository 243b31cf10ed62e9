"""A push query gives the rows that a persistent one would write."""

import collections
import random
import unittest

from tests.harness.wire.keyed_records import murmur2
from tests.sql.support.results import MINUTE, ResultsTest, table
from tests.sql.support.server import EARLIEST, eventually, stream

WINDOW = "WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 10 SECONDS)"
ONE = {"v": 1}


class Push(ResultsTest):
    def test_each_partition_has_its_own_stream_time_and_late_records_are_counted(self):
        self.start()
        self.ksql(stream("times"))
        select = f"SELECT k, COUNT(*) AS n FROM times {WINDOW} GROUP BY k"
        query = self.create(f"CREATE TABLE times_n AS {select};")
        pushed, push = self.follow(f"{select} EMIT CHANGES;")
        self.write("times", 0, ("a", ONE, 20 * MINUTE))
        self.assertEqual(self.next_row(pushed), ["a", 1])
        self.write("times", 1, ("d", ONE, 10 * MINUTE), ("d", ONE, MINUTE), ("e", ONE, 20 * MINUTE))
        self.assertEqual([self.next_row(pushed), self.next_row(pushed)], [["d", 1], ["e", 1]])
        for each in (query, push):
            eventually(f"a late record in {each}", lambda each=each: self.explain(each)["lateRecords"] == 1)

    def test_a_window_ends_with_an_error_when_new_partitions_move_its_keys(self):
        self.start({"metadata.max.age.ms": 200})
        self.ksql(stream("moved", 1))
        pushed, _ = self.follow(f"SELECT k, COUNT(*) FROM moved {WINDOW} GROUP BY k EMIT CHANGES;")
        self.platform.tool("topics", "--alter", "--topic", "moved", "--partitions", "2")
        self.write("moved", 1, ("a", ONE, 0))
        self.assertIn("new partitions", self.next_row(pushed)["message"])

    def test_old_records_in_several_partitions_give_the_batch_answer(self):
        self.start()
        self.ksql(stream("old_a", 4) + stream("old_b", 4))
        seeded = random.Random(1)
        inputs = {name: [(str(seeded.randrange(9)), {"v": seeded.randrange(5)}, step * 20_000) for step in range(200)] for name in ("old_a", "old_b")}
        for name, records in inputs.items():
            for partition in range(4):
                self.write(name, partition, *[record for record in records if murmur2(record[0].encode()) % 4 == partition])
        left, right = inputs.values()
        counts = self.result(f"SELECT v, WINDOWSTART, COUNT(*) FROM old_a {WINDOW} GROUP BY v EMIT CHANGES LIMIT 200;", EARLIEST)
        self.assertEqual({(v, start): n for v, start, n in counts}, collections.Counter((row["v"], time // MINUTE * MINUTE) for _, row, time in left))
        pairs = [[a[2], b[2]] for a in left for b in right if a[1] == b[1] and abs(a[2] - b[2]) <= MINUTE]
        join = "SELECT a.ROWTIME, b.ROWTIME FROM old_a a JOIN old_b b WITHIN 1 MINUTE GRACE PERIOD 1 SECOND ON a.v = b.v"
        self.assertEqual(sorted(self.result(f"{join} EMIT CHANGES LIMIT {len(pairs)};", EARLIEST)), sorted(pairs))

    def test_only_rows_that_have_matched_are_deleted(self):
        self.start()
        self.ksql(table("rows_t", 1) + table("rows_u", 1))
        self.write("rows_t", 0, ("a", {"v": 0}, 1), ("b", ONE, 2), ("a", None, 3), ("b", {"v": 0}, 4), ("b", None, 5), ("c", ONE, 6))
        self.assertEqual(self.result("SELECT k, v FROM rows_t WHERE v > 0 EMIT CHANGES LIMIT 3;"), [["b", 1], ["b", None, "deleted"], ["c", 1]])
        self.write("rows_u", 0, ("1", ONE, 0))
        join = "SELECT t.k FROM rows_t t JOIN rows_u u ON CAST(t.v AS STRING) = u.k WHERE t.k = 'c' EMIT CHANGES LIMIT 1;"
        self.assertEqual(self.result(join), [["c"]])

    def test_a_cache_that_is_set_combines_updates(self):
        plain, cached = self.start(), self.start({"ksql.streams.cache.max.bytes.buffering": 10_000_000})
        self.ksql(stream("many", 1))
        self.write("many", 0, *[("a", ONE, 0)] * 50)
        text, key = "SELECT 'x', COUNT(*) FROM many GROUP BY 'x' EMIT CHANGES LIMIT 1;", "ksql.streams.cache.max.bytes.buffering"
        for server, properties, count in ((plain, {}, 1), (plain, {key: 10_000_000}, 50), (cached, {}, 50), (cached, {key: 0}, 1)):
            self.assertEqual(self.result(text, EARLIEST | properties, server), [["x", count]], properties)

    def test_windows_close_on_an_idle_topic(self):
        idle = {"highwater.window.idle.close.ms": 100}
        select = f"SELECT k, COUNT(*) AS n FROM {{}} {WINDOW} GROUP BY k EMIT FINAL"
        for name, settings, properties in (("by_set", {}, idle), ("by_file", idle, {})):
            self.sql = self.start(settings | {"ksql.service.id": name})
            self.ksql(stream(name))
            self.write(name, 0, ("a", ONE, 0), ("a", ONE, 1))
            self.assertEqual(self.result(f"{select.format(name)} LIMIT 1;", EARLIEST | properties), [["a", 2]])
            self.create(f"CREATE TABLE {name}_n AS {select.format(name)};", EARLIEST | properties)
            self.assertEqual(self.result(f"SELECT k, n FROM {name}_n EMIT CHANGES LIMIT 1;"), [["a", 2]])

    def test_a_join_uses_the_current_partition_counts(self):
        self.start()
        self.ksql(stream("grew", 1) + table("wide"))
        select = "SELECT g.k, t.w FROM grew g JOIN wide t ON CAST(g.v AS STRING) = t.k"
        create = f"CREATE STREAM joined AS {select.replace('g.k', 't.k')};"
        self.assertIn("has 1", self.refusal(create))
        self.platform.tool("topics", "--alter", "--topic", "grew", "--partitions", "2")
        self.ksql("INSERT INTO wide (ROWTIME, k, w) VALUES (0, '1', 7);" + create + "INSERT INTO grew VALUES ('a', 1);")
        self.assertEqual(self.result(f"{select} EMIT CHANGES LIMIT 1;", EARLIEST), [["a", 7]])
        self.assert_rows("SELECT w FROM joined;", [[7]])
        self.assertEqual(self.sql.stop(), 0, self.sql.output)
        self.sql.start().wait_ready()
        self.insert("grew", [("b", 1)])
        self.assert_rows("SELECT w FROM joined;", [[7], [7]])


if __name__ == "__main__":
    unittest.main()
