"""A key has one result, also if its records are in several partitions. A union goes on without a deleted topic."""

import time
import unittest
import zlib

from tests.harness.wire.keyed_records import murmur2
from tests.sql.support.results import MINUTE, ResultsTest, table
from tests.sql.support.server import EARLIEST, eventually, stream

KEYS = [f"k{n}" for n in range(20)]
BEHIND, AHEAD = (next(key for key in KEYS if murmur2(key.encode()) % 2 == index) for index in range(2))
WITHIN = "WITHIN 1 MINUTE GRACE PERIOD 1 MINUTE ON l.k = r.k"
FINAL = "WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 1 MINUTE)"


class Placement(ResultsTest):
    def load(self, topic, at, partitions, partitioner, value=None):
        """The time is also the default value."""
        for partition in range(partitions):
            if own := [(key, {"v": value or at}, at) for key in KEYS if partitioner(key.encode()) % partitions == partition]:
                self.write(topic, partition, *own)

    def await_warning(self, query, text):
        eventually(text, lambda: any(text in each["message"] for each in self.explain(query)["queryWarnings"]))

    def test_a_table_has_the_latest_row_of_each_key_whichever_clients_write_it(self):
        self.start()
        self.ksql(table("mixed", 4))

        def create_readers(name):
            self.ksql(f"CREATE SOURCE TABLE {name}_source (k STRING PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='mixed', VALUE_FORMAT='JSON');"
                      f"CREATE TABLE {name}_copy AS SELECT k, v FROM mixed;"
                      f"CREATE TABLE {name}_groups AS SELECT v, COUNT(*) AS n FROM mixed GROUP BY v;"
                      f"CREATE MATERIALIZED VIEW {name}_view AS SELECT COUNT(*) AS n, SUM(v) AS total FROM mixed;")

        create_readers("live")
        self.load("mixed", 1, 4, zlib.crc32)
        self.load("mixed", 2, 4, murmur2)
        create_readers("later")
        for name in ("live", "later"):
            for kind in ("source", "copy"):
                self.assert_rows(f"SELECT * FROM {name}_{kind};", [[key, 2] for key in KEYS])
            self.assert_rows(f"SELECT * FROM {name}_groups WHERE n > 0;", [[2, 20]])
            self.assert_rows(f"SELECT n, total FROM {name}_view;", [[20, 40]])

    def test_insert_and_delete_replace_the_rows_of_another_client_whose_clock_is_ahead(self):
        self.start()
        self.ksql(table("ahead", 3))
        self.load("ahead", int(time.time() * 1000) + 10 * MINUTE, 3, zlib.crc32, value=1)
        self.ksql("".join(f"INSERT INTO ahead VALUES ('{key}', 2, 0);" for key in KEYS[:5]) + f"DELETE FROM ahead WHERE k IN {tuple(KEYS[10:])};")
        self.insert("ahead", [(key, 2) for key in KEYS[5:10]])
        self.create("CREATE MATERIALIZED VIEW corrected AS SELECT k, v FROM ahead;")
        self.assert_rows("SELECT * FROM corrected;", [[key, 2] for key in KEYS[:10]])

    def test_time_does_not_pass_the_records_of_a_new_partition(self):
        self.start()
        self.ksql(stream("grown", 1))
        self.create("CREATE STREAM closed AS SELECT window_start, COUNT(*) AS n FROM TUMBLE(grown, ROWTIME, INTERVAL '1' SECOND) GROUP BY window_start;")
        self.write("grown", 0, ("a", {"v": 0}, 0), ("a", {"v": 0}, 1000))
        self.assert_rows("SELECT n FROM closed;", [[1]])
        self.platform.tool("topics", "--alter", "--topic", "grown", "--partitions", "2")
        self.write("grown", 1, ("a", {"v": 0}, 1001))
        time.sleep(0.2)  # the least time between two of the query's checks
        self.write("grown", 0, ("a", {"v": 0}, 2000))
        self.assert_rows("SELECT n FROM closed;", [[1], [2]])

    def test_a_count_by_key_has_one_row_for_each_key_whichever_clients_write_it(self):
        self.start()
        self.ksql(stream("events", 4))
        count = "CREATE TABLE {} AS SELECT k, COUNT(*) AS n FROM events GROUP BY k;"
        self.create(count.format("of_none"))
        self.load("events", 1, 4, zlib.crc32)
        self.create(count.format("of_one"))
        self.load("events", 2, 4, murmur2)
        for name in "of_none", "of_one":
            self.assert_rows(f"SELECT * FROM {name};", [[key, 2] for key in KEYS])

    def test_a_stored_count_without_a_repartition_warns_of_a_second_partitioner(self):
        query = self.start_with_stored(stream("direct", 4) + "CREATE TABLE direct_n AS SELECT k, COUNT(*) AS n FROM direct GROUP BY k;", "direct")
        self.load("direct", 1, 4, zlib.crc32)
        self.load("direct", 2, 4, murmur2)
        self.await_warning(query, "'direct' differently")

    def test_a_partition_that_is_ahead_makes_no_record_of_a_join_late_while_no_key_moves(self):
        self.start()
        self.ksql(stream("asks") + stream("bids") + table("kinds") + table("newer") + stream("asks").replace("STREAM asks", "STREAM asks_too"))
        for topic in "kinds", "newer":
            self.write(topic, 0, (BEHIND, {"v": 1}, 0))
            self.write(topic, 1, (AHEAD, {"v": 1}, 0))
        neighbour = next(key for key in KEYS if key != BEHIND and murmur2(key.encode()) % 2 == 0)
        self.write("newer", 0, (neighbour, {"v": 1}, 60 * MINUTE))
        self.ksql("INSERT INTO asks (ROWTIME, v) VALUES (1, 0);")  # without a key
        self.write("asks", 0, (BEHIND, {"v": 1}, 1))
        self.write("asks", 1, (AHEAD, {"v": 1}, 1), (AHEAD, {"v": 0}, 60 * MINUTE))
        self.write("bids", 1, (AHEAD, {"v": 0}, 60 * MINUTE))

        pairs = "CREATE STREAM {} AS SELECT l.k AS k, r.v AS n FROM {} WHERE l.v = 1;"
        count = "CREATE TABLE {} AS SELECT l.k AS k, COUNT(*) AS n FROM {} " + FINAL + " GROUP BY l.k EMIT FINAL;"
        self.create("CREATE STREAM looked_up AS SELECT l.k AS k, l.v AS v FROM asks l JOIN kinds r ON l.k = r.k;", EARLIEST)
        cases = [(pairs, "left_join", f"asks l LEFT JOIN bids r {WITHIN}", None, 7),
                 (count, "of_lookup", "asks l JOIN kinds r ON l.k = r.k", 1, 2),
                 (count, "of_newer_table", "asks l JOIN newer r ON l.k = r.k", 1, 2),
                 (count, "of_one_topic", f"asks l JOIN asks_too r {WITHIN}", 1, 4),
                 (count, "of_result", "looked_up l", 1, 2)]
        queries = {name: self.create(text.format(name, source), EARLIEST) for text, name, source, _, _ in cases}

        def first_result(name, key):
            return self.result(f"SELECT n FROM {name} WHERE k = '{key}' EMIT CHANGES LIMIT 1;", EARLIEST)[0][0]
        for _, name, _, ahead, _ in cases:
            self.assertEqual(first_result(name, AHEAD), ahead, name)
        # This later query computes its key, so it shows when the time of one partition can have reached the other.
        self.create("CREATE STREAM shared_time AS SELECT r.k AS id, l.k AS k, r.v AS n FROM asks l"
                    " LEFT JOIN bids r WITHIN 1 MINUTE GRACE PERIOD 1 MINUTE ON LCASE(l.k) = r.k;", EARLIEST)
        self.assertIsNone(first_result("shared_time", BEHIND))

        self.write("bids", 0, (BEHIND, {"v": 7}, 2), (BEHIND, {"v": 0}, 60 * MINUTE))
        self.write("asks", 0, (BEHIND, {"v": 2}, 3), (BEHIND, {"v": 0}, 60 * MINUTE))
        for _, name, _, _, behind in cases:
            with self.subTest(name):
                self.assertEqual(first_result(name, BEHIND), behind)
                self.assertEqual(self.explain(queries[name])["lateRecords"], 0)

    def test_a_union_goes_on_without_a_deleted_topic_and_reads_it_when_it_returns(self):
        self.start({"metadata.max.age.ms": 200, "ksql.query.retry.backoff.initial.ms": 200})
        self.ksql(stream("gone", 3) + stream("stays", 2))
        both = "SELECT * FROM gone UNION ALL SELECT * FROM stays"
        union = self.create(f"CREATE STREAM united AS {both};")
        counts = [self.create(f"CREATE MATERIALIZED VIEW {name} AS SELECT LATEST_BY_OFFSET(v) AS v, COUNT(*) AS n FROM {source};")
                  for name, source in (("behind", "united"), ("nested", f"({both})"))]

        def add(topic, value, partitions):
            self.load(topic, value, partitions, murmur2)
            for name in ("behind", "nested"):
                self.result(f"SELECT * FROM {name} WHERE v = {value} AND n = {20 * value} EMIT CHANGES LIMIT 1;", EARLIEST)

        add("gone", 1, 3)
        self.platform.tool("topics", "--delete", "--topic", "gone")
        for query in (union, counts[1]):
            self.await_warning(query, "'gone' does not exist")
            eventually("no error", lambda query=query: self.explain(query)["state"] == "RUNNING")
        add("stays", 2, 2)
        self.assertEqual(self.sql.stop(), 0)
        self.sql.start().wait_ready()
        add("stays", 3, 2)
        self.platform.tool("topics", "--create", "--topic", "gone", "--partitions", "1")
        add("gone", 4, 1)


if __name__ == "__main__":
    unittest.main()
