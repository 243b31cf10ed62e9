"""A query waits for the queries and transactions that write its inputs, says so, and counts what it drops."""

import json
import time
import unittest
from collections import Counter
from pathlib import Path

from tests.harness.wire.group_client import Speaker
from tests.harness.wire.keyed_records import murmur2
from tests.harness.wire.txn_client import Producer
from tests.sql.support.results import MINUTE, ResultsTest, table
from tests.sql.support.server import EARLIEST, eventually, stream

START = 1_700_000_040_000
LOOKUP = "SELECT o.k AS k, o.v AS v, p.v AS price FROM {} o LEFT JOIN {} p ON o.k = p.k"


class Chains(ResultsTest):
    def load(self, topic, records, partitions=2):
        for partition in range(partitions):
            if own := [record for record in records if murmur2(record[0].encode()) % partitions == partition]:
                self.write(topic, partition, *own)

    def pause(self, query):
        self.ksql(f"PAUSE {query};")
        eventually("the pause", lambda: self.explain(query)["phase"] == "PAUSED")

    def await_wait(self, query, writer, state, server=None):
        def found():
            return [wait for wait in self.explain(query, server)["waits"] if (wait["queryId"], wait["state"]) == (writer, state)]
        return eventually(f"{query} waiting for {writer} in the state {state}", found)[0]

    def first_rows(self, name, count):
        return sorted(self.result(f"SELECT * FROM {name} EMIT CHANGES LIMIT {count};", EARLIEST))

    def test_a_join_waits_for_the_query_that_fills_its_table(self):
        self.start()
        self.ksql(table("p1") + stream("o1"))
        self.load("p1", [(f"k{n}", {"v": n}, START + n) for n in range(20_000)])
        self.load("o1", [(f"k{n}", {"v": 0}, START + MINUTE + n) for n in range(0, 20_000, 20)])
        select, expected = LOOKUP.format("o1", "l1"), sorted([f"k{n}", 0, n] for n in range(0, 20_000, 20))
        self.create(f"CREATE TABLE l1 AS SELECT * FROM p1 WHERE v >= 0; CREATE STREAM j1 AS {select};", EARLIEST)
        self.assertEqual(sorted(self.result(f"{select} EMIT CHANGES LIMIT 1000;", EARLIEST)), expected)
        self.assertEqual(self.first_rows("j1", 1000), expected)

    def test_the_latest_row_of_a_group_is_the_latest_of_all_partitions(self):
        self.start()
        self.ksql(stream("bids", 4))
        self.load("bids", [(f"k{n}", {"v": n}, START + n) for n in range(8000)], 4)
        self.create("CREATE TABLE last_bids AS SELECT v % 500 AS auction, LATEST_BY_OFFSET(v) AS v, COUNT(*) AS n FROM bids GROUP BY v % 500;", EARLIEST)
        self.assert_rows("SELECT n FROM last_bids;", [[16]] * 500)
        self.assertEqual(self.rows("SELECT auction, v FROM last_bids;"), [[n, 7500 + n] for n in range(500)])

    def test_a_later_join_finds_each_version_of_an_aggregate(self):
        self.start()
        self.ksql(stream("p3", 1) + stream("o3", 1))
        self.write("p3", 0, ("a", {"v": 1}, START + 1000), ("a", {"v": 3}, START + 3000))
        self.write("o3", 0, ("a", {"v": 2}, START + 2000), ("a", {"v": 4}, START + 4000))
        self.create("CREATE TABLE l3 AS SELECT k, LATEST_BY_OFFSET(v) AS v FROM p3 GROUP BY k;", EARLIEST)
        self.result("SELECT * FROM l3 WHERE v = 3 EMIT CHANGES LIMIT 1;")
        self.create(f"CREATE STREAM j3 AS {LOOKUP.format('o3', 'l3')};", EARLIEST)
        self.assertEqual(self.first_rows("j3", 2), [["a", 2, 1], ["a", 4, 3]])

    def test_a_row_with_an_earlier_time_replaces_its_predecessor_in_a_sorted_table(self):
        self.start()
        self.ksql(table("p4") + stream("o4"))
        keys = [f"k{n}" for n in range(20)]
        self.load("p4", [(key, {"v": version}, START - version) for version in (1, 2) for key in keys])
        self.load("o4", [(key, {"v": 0}, START) for key in keys])
        # The other key format makes both tasks write both partitions.
        self.create("CREATE TABLE l4 WITH (KEY_FORMAT='JSON') AS SELECT * FROM p4;")
        select = "SELECT o.k AS k, p.v AS v FROM o4 o JOIN l4 p ON o.k = p.k"
        self.create(f"CREATE STREAM j4 AS {select};", EARLIEST)
        self.assertEqual(sorted(self.result(f"{select} EMIT CHANGES LIMIT 20;", EARLIEST)), sorted([key, 2] for key in keys))
        self.assertEqual(self.first_rows("j4", 20), sorted([key, 2] for key in keys))

    def test_the_latest_record_stays_the_latest_if_its_time_is_earlier(self):
        self.start()
        self.ksql(stream("back"))
        self.load("back", [(f"k{n}", {"v": 100 * version + n}, START - version) for version in (1, 2) for n in range(8)])
        self.create("CREATE STREAM moved AS SELECT v % 100 AS g, v FROM back PARTITION BY v % 100;", EARLIEST)
        select, expected = "SELECT g, LATEST_BY_OFFSET(v) AS v FROM moved GROUP BY g HAVING COUNT(*) = 2", [[n, 200 + n] for n in range(8)]
        self.create(f"CREATE TABLE newest AS {select};", EARLIEST)
        self.assertEqual(sorted(self.result(f"{select} EMIT CHANGES LIMIT 8;", EARLIEST)), expected)
        self.assert_rows("SELECT * FROM newest;", expected)

    def assert_both(self, name, select, expected):
        self.create(f"CREATE STREAM {name} AS {select};", EARLIEST)
        self.assertEqual(sorted(self.result(f"{select} EMIT CHANGES LIMIT {len(expected)};", EARLIEST)), expected, select)
        self.assertEqual(self.first_rows(name, len(expected)), expected, select)

    def test_a_join_of_tables_keeps_the_versions_of_an_aggregate_of_an_outer_join(self):
        self.start()
        self.ksql(stream("a8", 1) + stream("b8", 1) + stream("o8", 1) + table("p8", 1))
        self.write("a8", 0, ("a", {"v": 1}, START + 1000), ("b", {"v": 1}, START + 5000), *[("z", {"v": 1}, START + n * MINUTE) for n in (9, 18)])
        self.write("b8", 0, ("b", {"v": 1}, START + 5000))
        self.write("p8", 0, ("a", {"v": 1}, START), ("a", {"v": 2}, START + 4000), ("z", {"v": 1}, START + 4000))
        self.write("o8", 0, ("a", {"v": 0}, START + 2000), ("z", {"v": 0}, START + 5 * MINUTE))
        counts = "SELECT a.k AS k, COUNT(*) AS n FROM a8 a LEFT JOIN b8 b WITHIN 10 SECONDS GRACE PERIOD 1 SECOND ON a.k = b.k GROUP BY a.k"
        self.create(f"CREATE TABLE n8 AS {counts};", EARLIEST)
        for name, source in (("plain8", "n8"), ("read8", "(SELECT * FROM n8)"), ("nested8", f"({counts})")):
            self.create(f"CREATE TABLE {name} AS SELECT c.k AS k, n, v FROM {source} c JOIN p8 p ON c.k = p.k;", EARLIEST)
            self.assert_both(f"{name}_j", LOOKUP.format("o8", name), [["a", 0, 1]])

    def test_a_lookup_in_a_subquery_finds_all_updates_of_its_own_time(self):
        self.start()
        self.ksql(stream("o9", 1) + stream("p9", 1))
        self.write("o9", 0, ("a", {"v": 0}, START), ("a", {"v": 1}, START + 1))
        self.write("p9", 0, *[("a", {"v": 1}, START + n // 2) for n in range(4)])
        sums = "(SELECT k, SUM(v) AS v FROM {} GROUP BY k)"
        self.assert_both("j9", LOOKUP.format("o9", sums.format("p9")), [["a", 0, 2], ["a", 1, 4]])
        prices = f"(SELECT o.k AS k, p.v AS v FROM o9 o JOIN {sums.format('p9')} p ON o.k = p.k)"
        self.assert_both("twice9", LOOKUP.format("o9", sums.format(prices)), [["a", 0, 2], ["a", 1, 6]])

    def test_a_row_from_the_future_hides_no_update_of_another_key(self):
        self.start()
        self.ksql(table("p10") + stream("o10"))
        ahead = int(time.time() * 1000) + 30 * MINUTE
        self.load("p10", [("a", {"v": 1}, START), *[(f"z{n}", {"v": 9}, ahead) for n in range(8)], *[("a", {"v": n}, START + 10 * n) for n in (2, 3)]])
        self.load("o10", [("a", {"v": n}, START + 10 * n + 5) for n in (1, 2, 3)])
        self.create("CREATE TABLE sorted10 WITH (KEY_FORMAT='JSON') AS SELECT * FROM p10;")
        for index, source in enumerate(("p10", "sorted10", "(SELECT * FROM p10)", "(SELECT * FROM sorted10)")):
            self.assert_both(f"j10_{index}", LOOKUP.format("o10", source), [["a", n, n] for n in (1, 2, 3)])

    def test_a_stream_finds_the_versions_of_a_table_on_its_own_topic(self):
        self.start()
        self.ksql(table("p11") + "CREATE STREAM o11 (k STRING KEY, v INT, w INT) WITH (KAFKA_TOPIC='p11', VALUE_FORMAT='JSON');")
        self.load("p11", [(f"k{n % 8}", {"v": n, "w": (n - 1) % 8}, START + n) for n in range(200)])
        select = "SELECT p.k AS k, o.v AS v, p.v AS price FROM {} o JOIN {} p ON 'k' + CAST(o.w AS STRING) = p.k"
        self.assert_both("j11", select.format("o11", "p11"), sorted([f"k{(n - 1) % 8}", n, n - 1] for n in range(1, 200)))
        self.create("CREATE TABLE l11 AS SELECT * FROM p11;")
        self.ksql("CREATE STREAM changes11 (k STRING KEY, v INT, w INT) WITH (KAFKA_TOPIC='L11', VALUE_FORMAT='JSON');")
        select = select.format("changes11", "l11")
        for path, text in (("/ksql", f"CREATE STREAM refused AS {select};"), ("/query", f"{select} EMIT CHANGES LIMIT 1;")):
            self.assertIn("both as a stream and as a table", str(self.sql.post(path, {"ksql": text}).json()))

    def test_a_window_waits_for_an_open_transaction(self):
        self.start()
        self.ksql("CREATE STREAM held (t BIGINT) WITH (KAFKA_TOPIC='held', VALUE_FORMAT='JSON', TIMESTAMP='t', PARTITIONS=2);")
        speaker = Speaker(self.platform.node.port)
        self.addCleanup(speaker.close)
        producer, times = Producer(speaker, "held", joins=True), [START + 1000 * n for n in range(2001)]
        self.assertEqual((producer.begin(), producer.put("held", 0, [json.dumps({"t": START}).encode()])), (0, 0))
        for partition in (0, 1):
            self.write("held", partition, *[("a", {"t": time}, START) for time in times[1 + partition :: 2]])
        select = ("SELECT 'all' AS k, WINDOWSTART AS since, COUNT(*) AS n FROM held "
                  "WINDOW TUMBLING (SIZE 1 MINUTE, RETENTION 1 DAY, GRACE PERIOD 10 SECONDS) GROUP BY 'all' EMIT FINAL")
        query = self.create(f"CREATE TABLE minutes AS {select};", EARLIEST | {"processing.guarantee": "exactly_once_v2"})
        expected = [["all", *each] for each in Counter(time // MINUTE * MINUTE for time in times).items()]
        pushed, push = self.follow(f"{select} LIMIT {len(expected) - 1};", EARLIEST)
        self.assertIn("held-0", self.await_wait(query, query, "RUNNING")["message"])
        self.assertIn("transaction", self.await_wait(push, None, None)["message"])
        self.assertEqual(producer.end(commits=True), 0)
        self.assert_rows("SELECT k, since, n FROM minutes;", expected)
        self.assertEqual(list(map(json.loads, pushed)), expected[:-1])

    def test_a_paused_query_is_the_reason_for_a_wait_on_all_servers_and_after_a_restart(self):
        servers = [self.start(), self.start()]
        writer = self.create(table("p5") + stream("o5") + "CREATE TABLE l5 AS SELECT * FROM p5;")
        reader = self.create(f"CREATE STREAM j5 AS {LOOKUP.format('o5', 'l5')};")
        self.pause(writer)
        self.load("p5", [("a", {"v": 1}, START)])
        self.load("o5", [("a", {"v": 2}, START + 1)])
        for server in servers:
            self.assertEqual(server.stop(), 0)
            server.start().wait_ready()
        pushed, push = self.follow(f"{LOOKUP.format('o5', 'l5')} EMIT CHANGES LIMIT 1;", EARLIEST)
        self.await_wait(push, writer, "PAUSED")
        for server in servers:
            self.assertEqual(self.await_wait(reader, writer, "PAUSED", server)["topic"], "L5")
        summary = next(each for each in self.ksql("SHOW QUERIES;")[0]["queries"] if each["id"] == reader)
        self.assertEqual((summary["state"], summary["waits"][0]["queryId"]), ("RUNNING", writer))
        for text in ("SHOW QUERIES;", f"EXPLAIN {reader};"):
            self.assertRegex(self.platform.command("sql", "--url", self.sql.url, "-e", text).stdout, f"{reader}(.|\n)*{writer}.*PAUSED")
        self.assertTrue(any(server.metrics()[f'highwater_sql_query_wait_seconds{{query="{reader}"}}'] > 0 for server in servers))
        self.assertEqual(self.rows("SELECT * FROM j5;"), [])
        self.ksql(f"RESUME {writer};")
        self.assertEqual((self.first_rows("j5", 1), self.next_row(pushed)), ([["a", 2, 1]], ["a", 2, 1]))
        eventually("the end of the wait", lambda: not self.explain(reader)["waits"])

    def test_an_insert_that_comes_later_and_fails_is_waited_for_until_it_is_terminated(self):
        self.start()
        self.ksql(stream("raw", 1) + stream("mixed", 1) + stream("o6", 1))
        reader = self.create("CREATE STREAM j6 AS SELECT o.k, o.v, m.v FROM o6 o JOIN mixed m WITHIN 1 HOUR ON o.k = m.k;")
        writer = self.create("INSERT INTO mixed SELECT * FROM raw;", {"ksql.fail.on.deserialization.error": "true"})
        self.write("raw", 0, ("a", {"v": "text"}, START))
        eventually("the failure", lambda: self.explain(writer)["state"] == "ERROR")
        self.write("mixed", 0, ("a", {"v": 1}, START + 1))
        self.write("o6", 0, ("a", {"v": 2}, START + 2))
        self.await_wait(reader, writer, "ERROR")
        self.assertEqual(self.rows("SELECT * FROM j6;"), [])
        self.ksql(f"TERMINATE {writer};")
        self.assertEqual(self.first_rows("j6", 1), [["a", 2, 1]])

    def test_the_queries_of_a_file_wait_for_each_other(self):
        self.start()
        self.ksql(table("p7") + stream("o7"))
        self.load("p7", [(f"k{n}", {"v": n}, START + n) for n in range(10_000)])
        self.load("o7", [("k9999", {"v": 0}, START + MINUTE)])
        path = Path(self.folder, "queries.sql")
        path.write_text(f"SET 'auto.offset.reset' = 'earliest'; {table('p7')} {stream('o7')} CREATE TABLE l7 AS SELECT k, v FROM (SELECT * FROM p7);"
                        f"CREATE STREAM j7 AS {LOOKUP.format('o7', 'l7')};")
        self.start({"ksql.service.id": "file", "ksql.queries.file": path})
        self.ksql("CREATE STREAM j7 (k STRING KEY, v INT, price INT) WITH (KAFKA_TOPIC='J7', VALUE_FORMAT='JSON');")
        self.assertEqual(self.first_rows("j7", 1), [["k9999", 0, 9999]])

    def test_dropped_records_are_counted_by_cause(self):
        self.start()
        self.ksql(stream("lossy", 1))
        self.write("lossy", 0, ("a", {"v": 1}, START + 9 * MINUTE), ("a", {"v": 1}, START), *[("a", {"v": None}, START + 9 * MINUTE)] * 2)
        select = "SELECT v, COUNT(*) AS n FROM lossy WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 0 SECONDS) GROUP BY v EMIT CHANGES;"
        query, (_, push) = self.create(f"CREATE TABLE lossy_n AS {select}", EARLIEST), self.follow(select, EARLIEST)
        expected = {"late": 1, "nullKey": 2, "nullValue": 0, "invalidTime": 0, "expired": 0, "unreadable": 0, "unwritable": 0}
        for each in (query, push):
            eventually(f"the drops of {each}", lambda each=each: self.explain(each)["droppedRecords"] == expected)
        self.assertEqual(self.ksql("SHOW QUERIES;")[0]["queries"][0]["droppedRecords"], expected)
        self.assertEqual(self.sql.metrics()[f'highwater_sql_query_drops_total{{query="{query}",cause="null_key"}}'], 2)
        shown = self.platform.command("sql", "--url", self.sql.url, "-e", f"EXPLAIN {query};").stdout
        self.assertIn("1 late, 2 without a key", shown)


if __name__ == "__main__":
    unittest.main()
