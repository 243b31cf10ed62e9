"""Rows are held only where a result needs it, and no single record, partition, topic or producer stops the others."""

import time
import unittest
import zlib
from collections import Counter

from tests.harness.wire.keyed_records import murmur2
from tests.sql.support.results import MINUTE, ResultsTest, table
from tests.sql.support.server import EARLIEST, eventually, stream

START = 1_700_000_040_000
HOUR, DAY = 60 * MINUTE, 24 * 60 * MINUTE
PAID = "{} o LEFT JOIN {} p WITHIN 1 HOUR GRACE PERIOD 1 MINUTE ON o.k = p.k"


class Delays(ResultsTest):
    def load(self, topic, records, partitions, partitioner=murmur2):
        for partition in range(partitions):
            if own := [record for record in records if partitioner(record[0].encode()) % partitions == partition]:
                self.write(topic, partition, *own)

    def causes(self, query):
        return {delay["cause"] for delay in self.explain(query)["delays"]}

    def await_member(self, query, member, value):
        eventually(f"{member} = {value} in {query}", lambda: self.explain(query)[member] == value)

    def test_a_count_takes_matched_rows_at_once_and_a_later_lookup_finds_its_versions(self):
        self.start()
        self.ksql(stream("o1") + stream("p1") + stream("asks1"))
        self.load("o1", [("a", {"v": 0}, START - 5 * HOUR)], 2)
        join = self.create(f"CREATE STREAM j1 AS SELECT o.k AS k, o.v AS v FROM {PAID.format('o1', 'p1')};")
        count = self.create("CREATE TABLE n1 AS SELECT k, COUNT(*) AS n FROM j1 GROUP BY k;", EARLIEST)
        both = self.create(f"CREATE TABLE both1 AS SELECT o.k AS k, COUNT(*) AS n FROM {PAID.format('o1', 'p1')} GROUP BY o.k;", {"auto.offset.reset": "latest"})
        # The first order stays unpaid, and so is counted after the second.
        self.load("o1", [("a", {"v": 1}, START), ("a", {"v": 2}, START + 2 * MINUTE)], 2)
        self.load("p1", [("a", {"v": 2}, START + HOUR + MINUTE)], 2)
        for name in ("n1", "both1"):
            self.assert_rows(f"SELECT * FROM {name};", [["a", 1]])
        self.assertEqual((self.causes(count), self.causes(both)), ({"COMMIT"}, {"NO_PARTNER", "WRITERS", "COMMIT"}))
        self.await_member(join, "heldRows", 1)
        shown = self.platform.command("sql", "--url", self.sql.url, "-e", f"EXPLAIN {join};").stdout
        self.assertRegex(shown, "1 rows have no join match(.|\n)*unmatched row waits for up to 1 h 1 min")

        self.load("asks1", [("a", {"v": n}, START + n * MINUTE) for n in (-1, 1, 62)], 2)
        for topic in ("o1", "asks1"):
            self.load(topic, [(f"z{n}", {"v": 0}, START + day * DAY) for day in (1, 2) for n in range(8)], 2)
        for name in ("n1", "both1"):
            select = f"SELECT a.k AS k, a.v AS v, n FROM asks1 a LEFT JOIN {name} t ON a.k = t.k WHERE a.k = 'a'"
            self.create(f"CREATE STREAM found_{name} AS {select};", EARLIEST)
            for text in (select, f"SELECT * FROM found_{name}"):
                self.assertEqual(self.result(f"{text} EMIT CHANGES LIMIT 3;", EARLIEST), [["a", -1, None], ["a", 1, 1], ["a", 62, 2]], text)
        self.assertEqual(self.causes(count), {"COMMIT"})

    def test_a_count_writes_few_records_until_a_stream_joins_it(self):
        self.start({"ksql.streams.commit.interval.ms": 1000})
        self.platform.tool("topics", "--create", "--topic", "kept", "--partitions", "1", "--config", "retention.ms=-1")
        self.ksql(stream("kept", 1) + stream("asks2", 1))
        now = int(time.time() * 1000) - MINUTE
        self.write("kept", 0, *[(f"k{n % 7}", {"v": n}, now + n) for n in range(3000)])
        count = self.create("CREATE TABLE n2 AS SELECT k, COUNT(*) AS n FROM kept GROUP BY k;", EARLIEST)
        self.result("SELECT * FROM n2 WHERE k = 'k0' AND n = 429 EMIT CHANGES LIMIT 1;")
        self.assertLess(len(self.platform.tool("consume", "N2", "--end").splitlines()), 300)
        self.assertIn(f"min.compaction.lag.ms={7 * DAY}", self.platform.tool("configs", "--describe", "--topic", "N2"))
        self.create("CREATE STREAM found2 AS SELECT a.k AS k, n FROM asks2 a JOIN n2 t ON a.k = t.k;")
        self.assertEqual(self.causes(count), {"WRITERS"})
        self.write("kept", 0, *[("k0", {"v": 0}, now + 4000 + 10 * n) for n in range(3)])
        self.write("asks2", 0, *[("k0", {"v": 0}, now + 4005 + 10 * n) for n in range(3)])
        self.assertEqual(self.result("SELECT n FROM found2 EMIT CHANGES LIMIT 3;", EARLIEST), [[430], [431], [432]])

    def test_joins_find_partners_of_any_partitioner_and_count_the_misses(self):
        self.start()
        self.ksql(stream("o3", 4) + table("crc3", 4) + table("java3", 4))
        keys = [f"k{n}" for n in range(100)]
        early = self.create("CREATE STREAM f3 AS SELECT * FROM o3 WHERE v > 0; CREATE STREAM early3 AS SELECT o.k, t.v FROM f3 o JOIN crc3 t ON o.k = t.k;")
        self.load("crc3", [(key, {"v": 1}, START) for key in keys], 4, zlib.crc32)
        self.load("java3", [(key, {"v": 1}, START) for key in keys], 4)
        self.load("o3", [(key, {"v": 1}, START + 1) for key in [*keys, "nobody"]], 4, zlib.crc32)
        queries = {name: self.create(f"CREATE STREAM {name} AS SELECT o.k, t.v FROM {left} o JOIN {right} t ON o.k = t.k;", EARLIEST)
                   for name, left, right in (("same3", "o3", "crc3"), ("mixed3", "o3", "java3"), ("direct3", "f3", "java3"))}
        for name, query in (queries | {"early3": early}).items():
            self.assert_rows(f"SELECT * FROM {name};", [[key, 1] for key in keys])
            self.await_member(query, "missedLookups", 1)
        self.create("CREATE TABLE fk3 AS SELECT l.k AS k, r.v AS v FROM java3 l JOIN crc3 r ON LCASE(l.k) = r.k;")
        self.assert_rows("SELECT * FROM fk3;", [[key, 1] for key in keys])

    def test_one_wrong_clock_closes_no_window(self):
        self.start()
        now = int(time.time() * 1000) // MINUTE * MINUTE
        for name, first, wrong in (("live4", now - 5 * MINUTE, now + 30 * MINUTE), ("old4", START, START + 30 * MINUTE)):
            self.ksql(stream(name))
            rows = [("a", {"v": n % 3}, first + 500 * (n // 2)) for n in range(600)]
            rows[20] = ("a", {"v": 2}, wrong)
            for partition in (0, 1):
                self.write(name, partition, *rows[partition::2])
            select = f"SELECT v, WINDOWSTART AS since, COUNT(*) AS n FROM {name} WINDOW TUMBLING (SIZE 1 MINUTE, RETENTION 1 DAY, GRACE PERIOD 1 MINUTE) GROUP BY v"
            query = self.create(f"CREATE TABLE {name}_n AS {select};", EARLIEST)
            expected = [[*key, n] for key, n in Counter((row["v"], at // MINUTE * MINUTE) for _, row, at in rows).items()]
            self.assert_rows(f"SELECT v, since, n FROM {name}_n;", expected)
            self.await_member(query, "outlierRecords", 1)
            pushed = {(v, since): n for v, since, n in self.result(f"{select} EMIT CHANGES LIMIT 600;", EARLIEST)}
            self.assertCountEqual([[*key, n] for key, n in pushed.items()], expected)

    def test_a_wrong_time_in_old_data_closes_no_window_behind_a_query_that_repartitions(self):
        self.start()
        self.ksql(stream("old5"))
        rows = [("a", {"v": n % 3}, START + 100 * n) for n in range(90)]
        rows[20] = ("a", {"v": 2}, START + HOUR)
        for partition in (0, 1):
            self.write("old5", partition, *rows[partition::2])
        self.create("CREATE STREAM moved5 AS SELECT * FROM old5 PARTITION BY v;", EARLIEST)
        select = "SELECT v, COUNT(*) AS n FROM moved5 WINDOW TUMBLING (SIZE 1 MINUTE, RETENTION 1 DAY, GRACE PERIOD 1 MINUTE) WHERE v = 2 GROUP BY v"
        self.create(f"CREATE TABLE n5 AS {select};", EARLIEST)
        pushed, _ = self.follow(f"{select} EMIT CHANGES;", EARLIEST)
        self.assert_rows("SELECT v, n FROM n5;", [[2, 1], [2, 29]])
        self.assertCountEqual([self.next_row(pushed)[1] for _ in range(30)], [1, *range(1, 30)])
        self.write("old5", 0, ("a", {"v": 2}, START + 10_000))
        self.assert_rows("SELECT v, n FROM n5;", [[2, 1], [2, 30]])
        self.assertEqual(self.next_row(pushed), [2, 30])

    def test_a_wrong_clock_or_a_late_record_changes_no_order_of_other_keys_behind_a_union(self):
        self.start()
        self.ksql(stream("odd", 1) + stream("even", 1) + stream("both6", 1))
        # Each writer has finished before the next starts, so only sorting restores the order.
        self.write("odd", 0, ("x", {"v": 0}, int(time.time() * 1000) + 30 * MINUTE), *[("a", {"v": v}, START + v) for v in (1, 3, 5)])
        self.write("even", 0, *[("a", {"v": v}, START + v) for v in (2, 4)])
        for name, count in (("odd", 4), ("even", 6)):
            self.create(f"INSERT INTO both6 SELECT * FROM {name};", EARLIEST)
            self.result(f"SELECT * FROM both6 EMIT CHANGES LIMIT {count};", EARLIEST)

        def check(name, kind, select, expected):
            self.create(f"CREATE {kind} {name} AS {select};", EARLIEST)
            for text in (select, f"SELECT * FROM {name}"):
                self.assertEqual([row[1] for row in self.result(f"{text} EMIT CHANGES LIMIT 5;", EARLIEST)], expected, text)

        check("latest6", "TABLE", "SELECT k, LATEST_BY_OFFSET(v) AS v FROM both6 WHERE k = 'a' GROUP BY k", [1, 2, 3, 4, 5])
        self.write("even", 0, ("x", {"v": 0}, START))
        self.result("SELECT * FROM both6 EMIT CHANGES LIMIT 7;", EARLIEST)
        check("lag6", "STREAM", "SELECT k, LAG(v) OVER (PARTITION BY k ORDER BY ROWTIME) AS v FROM both6 WHERE k = 'a'", [None, 1, 2, 3, 4])

    def test_a_silent_partition_stops_neither_sums_nor_the_ranking_of_each_window(self):
        self.start()
        self.ksql(stream("devices", 4))
        keys = {murmur2(f"d{n}".encode()) % 4: f"d{n}" for n in range(40)}
        self.write("devices", 0, (keys[0], {"v": 1}, START))
        times = [START + n * MINUTE for n in range(120)]
        for partition in (1, 2, 3):
            self.write("devices", partition, *[(keys[partition], {"v": 1}, at) for at in times for _ in range(partition)])
        windows = self.create("CREATE TABLE m AS SELECT k, COUNT(*) AS n FROM devices WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY k EMIT FINAL;", EARLIEST)
        self.create("CREATE TABLE sums AS SELECT k, SUM(n) AS n FROM m GROUP BY k; CREATE TABLE best WITH (KEY_FORMAT='JSON') AS SELECT since, k FROM "
                    "(SELECT WINDOWSTART AS since, k, ROW_NUMBER() OVER (PARTITION BY WINDOWSTART ORDER BY n DESC) AS place FROM m) WHERE place = 1;", EARLIEST)
        self.assert_rows("SELECT * FROM sums;", [[keys[partition], 119 * partition] for partition in (1, 2, 3)])
        self.assert_rows("SELECT k FROM best;", [[keys[3]]] * 119)
        self.await_member(windows, "heldRows", 4)
        # A sum goes on beyond the life of the windows, and still takes the silent partition's.
        for partition in (1, 0):
            self.write("devices", partition, *[(keys[partition], {"v": 1}, START + day * DAY) for day in (5, 6)])
            self.assert_rows(f"SELECT n FROM sums WHERE k = '{keys[partition]}';", [[121 if partition else 2]])

    def test_a_deleted_topic_stops_no_reader_and_a_paused_writer_no_count(self):
        self.start({"metadata.max.age.ms": 200})
        self.ksql(stream("gone", 1) + stream("stays", 1) + stream("idle", 1) + stream("all7", 1))
        writers = [self.create(f"INSERT INTO all7 SELECT * FROM {name};") for name in ("gone", "stays", "idle")]
        self.create("CREATE TABLE n7 AS SELECT k, COUNT(*) AS n FROM all7 GROUP BY k;")
        latest = self.create("CREATE TABLE last7 AS SELECT k, LATEST_BY_OFFSET(v) AS v FROM all7 GROUP BY k;")
        self.write("gone", 0, ("a", {"v": 1}, START))
        self.assert_rows("SELECT v FROM last7;", [[1]])
        self.platform.tool("topics", "--delete", "--topic", "gone")
        self.write("stays", 0, ("a", {"v": 2}, START + 1))
        self.assert_rows("SELECT v FROM last7;", [[2]])
        self.assertEqual(self.result("SELECT LATEST_BY_OFFSET(v) FROM all7 EMIT CHANGES LIMIT 2;", EARLIEST), [[1], [2]])
        self.ksql(f"PAUSE {writers[2]};")
        self.await_member(writers[2], "phase", "PAUSED")
        self.write("idle", 0, ("a", {"v": 3}, START + 2))
        self.write("stays", 0, ("a", {"v": 4}, START + 3))
        self.assert_rows("SELECT n FROM n7;", [[3]])
        eventually("the held record", lambda: [held["cause"] for held in self.explain(latest)["held"]] == ["WAIT"])

    def test_a_timestamp_column_that_is_ahead_stops_no_query(self):
        self.start()
        self.ksql("CREATE STREAM ahead (k STRING KEY, v INT, ts BIGINT) WITH (KAFKA_TOPIC='ahead', VALUE_FORMAT='JSON', TIMESTAMP='ts', PARTITIONS=2);")
        now = int(time.time() * 1000)
        self.write("ahead", 0, *[("a", {"v": v, "ts": at}, now) for v, at in ((1, now), (1, now + 2 * HOUR), (1, now), (2, 1000 * now), (2, now))])
        self.create("CREATE TABLE n8 AS SELECT v, COUNT(*) AS n FROM ahead GROUP BY v; CREATE STREAM near8 AS SELECT * FROM ahead WHERE v = 1;", EARLIEST)
        self.assert_rows("SELECT ts FROM near8;", [[now], [now], [now + 2 * HOUR]])
        for row in ([1, 3], [2, 2]):
            self.assertEqual(self.result(f"SELECT * FROM n8 WHERE v = {row[0]} AND n = {row[1]} EMIT CHANGES LIMIT 1;"), [row])


if __name__ == "__main__":
    unittest.main()
