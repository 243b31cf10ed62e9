"""Pull queries that group, join, sort and page: their answers, missing partitions, and rights."""

import itertools
import json
import random
import sqlite3
import time
import unittest

from tests.harness.servers import free_port
from tests.harness.wire.keyed_records import murmur2
from tests.sql.support.postgres_client import Client
from tests.sql.support.results import ResultsTest, table
from tests.sql.support.server import eventually, stream

JOINS = [f"a {kind} JOIN b ON {condition}" for kind in ("INNER", "LEFT", "RIGHT", "FULL")
         for condition in ("a.k = b.k", "a.v = b.v AND a.w < b.w", "a.v > b.w", "a.v = b.w AND b.v > 1")]
# SQLite runs the same texts. The rows of those with LIMIT must also have the same order.
QUERIES = [
    "SELECT COUNT(*), COUNT(v), SUM(v), MIN(w), MAX(k), AVG(w) FROM a",
    "SELECT COUNT(*), SUM(v), MAX(v) FROM a WHERE v > 99",
    "SELECT v, COUNT(DISTINCT w), COUNT(*) FILTER (WHERE w > 2) FROM a GROUP BY v",
    "SELECT v % 2 AS odd, SUM(w) FROM a GROUP BY 1 HAVING COUNT(*) > 1 ORDER BY COUNT(*) DESC, odd NULLS FIRST LIMIT 9",
    "SELECT DISTINCT v, w FROM a",
    "SELECT n, COUNT(*) FROM (SELECT v, w, COUNT(*) AS n FROM a GROUP BY v, w) GROUP BY n",
    "SELECT k FROM a ORDER BY w DESC NULLS LAST, k LIMIT 5 OFFSET 7",
    "SELECT k FROM (SELECT k, v + 1 AS u FROM a WHERE v > 0) ORDER BY u, k LIMIT 4 OFFSET 2",
    "SELECT k FROM a ORDER BY k LIMIT 5 OFFSET 1000",
    "SELECT SUM(v) FROM (SELECT v FROM a ORDER BY k LIMIT 6 OFFSET 3)",
    "SELECT v, k, place FROM (SELECT v, k, ROW_NUMBER() OVER (PARTITION BY v ORDER BY k DESC) AS place FROM a) WHERE place <= 2",
    "WITH n AS (SELECT v, COUNT(*) AS n FROM a GROUP BY v) SELECT x.v, y.v FROM n x JOIN n y ON x.n < y.n",
    "SELECT a.k, b.k, c.k FROM a JOIN b ON a.v = b.w LEFT JOIN a c ON c.k = b.k ORDER BY 1, 2 LIMIT 20 OFFSET 5",
    "SELECT COUNT(*) FROM a CROSS JOIN b",
    "SELECT k, v FROM a WHERE v IN (SELECT w FROM b WHERE k < 'k2')",
    "SELECT v, COUNT(*) FROM (SELECT v FROM a UNION ALL SELECT w FROM b UNION ALL SELECT 7) GROUP BY v",
    "SELECT k, RANK() OVER (PARTITION BY v ORDER BY w NULLS LAST), DENSE_RANK() OVER (ORDER BY w DESC NULLS LAST) FROM a",
    "SELECT k, LAG(w) OVER (PARTITION BY v ORDER BY k), LAG(w, 2, -1) OVER (ORDER BY k), LEAD(k) OVER (ORDER BY k) FROM a",
    "SELECT k, SUM(w) OVER (PARTITION BY v), COUNT(*) OVER (ORDER BY v NULLS LAST), SUM(w) OVER (ORDER BY k) FROM a",
    "SELECT k, MAX(w) OVER (ORDER BY k ROWS BETWEEN 2 PRECEDING AND 1 FOLLOWING), "
    "COUNT(v) OVER (ORDER BY w DESC NULLS LAST RANGE BETWEEN 1 PRECEDING AND CURRENT ROW) FROM a",
    "SELECT v, SUM(COUNT(*)) OVER (ORDER BY v NULLS FIRST) FROM a GROUP BY v",
    "SELECT 1 + 2, 'text'",
    *(f"SELECT a.k, b.k, b.w FROM {join}" for join in JOINS),
    *(f"SELECT a.k, b.k FROM {join} WHERE a.k IN ('k1', 'k2', 'k3', 'k4')" for join in JOINS)]


class CombinedTest(ResultsTest):
    def fill(self, name, rows, partitions=2):
        for partition in range(partitions):
            self.write(name, partition, *[(k, {"v": v, "w": w}, 0) for k, v, w in rows if murmur2(k.encode()) % partitions == partition])

    def share(self, name, servers):
        query = self.create(table(name, 2, "SOURCE TABLE"))
        eventually("shared tasks", lambda: all(self.explain(query, server)["tasksMetadata"] for server in servers))


class Combined(CombinedTest):
    def test_two_servers_answer_as_sqlite_does(self):
        servers, chance, database = [self.start(), self.start()], random.Random(1), sqlite3.connect(":memory:")
        self.addCleanup(database.close)
        for name, keys in (("a", range(40)), ("b", range(0, 60, 3))):
            rows = [[f"k{n}", chance.choice([None, *range(5)]), chance.choice([None, *range(6)])] for n in keys]
            database.execute(f"CREATE TABLE {name} (k, v, w)")
            database.executemany(f"INSERT INTO {name} VALUES (?, ?, ?)", rows)
            self.share(name, servers)
            self.fill(name, rows)
            self.assert_rows(f"SELECT * FROM {name};", rows)
        for number, text in enumerate(QUERIES):
            with self.subTest(text):
                results = self.result(text + ";", server=servers[number % 2]), [list(row) for row in database.execute(text)]
                self.assertEqual(*(rows if "LIMIT" in text else sorted(rows, key=repr) for rows in results))
        self.assertEqual(len(self.result("SELECT k FROM a LIMIT 30 OFFSET 15;")), 25)
        self.assertEqual(self.result("SELECT UNNEST(ARRAY[k, 'x']) FROM a WHERE k = 'k1';"), [["k1"], ["x"]])
        self.assertEqual(self.result("SELECT ARRAY_AGG(k) FROM a WHERE k = 'k1';"), [[["k1"]]])

    def test_a_view_is_filtered_by_the_standard_rules(self):
        self.start()
        self.ksql(table("base", 1) + "CREATE MATERIALIZED VIEW shown AS SELECT k, v FROM base;")
        self.fill("base", [("a", 1, 0), ("b", None, 0), ("c", 3, 0)], 1)
        self.assert_rows("SELECT k FROM shown;", [["a"], ["b"], ["c"]])
        self.assertEqual(self.rows("SELECT k FROM shown WHERE v NOT IN (1, 2);"), [["c"]])

    def test_a_missing_partition_is_an_error(self):
        settings = {"highwater.sql.pull.timeout.ms": 300, "ksql.streams.consumer.session.timeout.ms": 600_000}
        servers = [self.start(settings), self.start(settings)]
        self.share("halves", servers)
        self.fill("halves", [(f"k{n}", n, n) for n in range(10)])
        eventually("all rows", lambda: "[10]" in self.sql.post("/query", {"ksql": "SELECT COUNT(*) FROM halves;"}).text)
        servers[1].kill()
        for text in ("SELECT COUNT(*) FROM halves;", "SELECT a.k FROM halves a LEFT JOIN halves b ON a.v = b.w;"):
            refused = self.sql.post("/query", {"ksql": text})
            self.assertEqual(refused.status, 503, refused)
            self.assertIn("HALVES is not available", refused.text)

    def test_a_slow_scan_keeps_its_cut_on_both_servers_while_all_rows_change(self):
        settings = {"ksql.streams.cache.max.bytes.buffering": 1 << 20}
        servers, versions = [self.start(settings), self.start(settings)], itertools.count(1)
        self.share("wide", servers)

        def write(version):
            """Deletes some rows, and brings back those that the previous version has deleted."""
            for partition in range(2):
                self.write("wide", partition, *[(key, None if (n + version) % 5 == 0 else {"v": version, "w": n}, 0) for n in range(10_000)
                                                if murmur2((key := f"k{n}").encode()) % 2 == partition])
            self.assert_rows(f"SELECT COUNT(*) FROM wide WHERE v = {version};", [[8000]])

        write(0)
        # The padding fills the socket's buffers within the first partition.
        with self.sql.open("POST", "/query-stream", {"sql": "SELECT w, v, LPAD(k, 5000, '.') FROM wide;"}) as scan:
            scan.readline()
            unleased_stop_is_gone = time.monotonic() + 3
            eventually("later states", lambda: write(next(versions)) or time.monotonic() > unleased_stop_is_gone)
            rows = [json.loads(line) for line in scan]
        self.assertIsInstance(rows[-1], list, rows[-1])
        self.assertEqual(sorted(row[:2] for row in rows), [[n, 0] for n in range(10_000) if n % 5])

    def test_a_paused_view_is_joined_at_its_own_cut_and_is_read_after_a_restart(self):
        server = self.start()
        self.ksql(table("origin", 1))
        paused, _ = (self.create(f"CREATE MATERIALIZED VIEW {name} AS SELECT k, v FROM origin;") for name in ("halted", "going"))
        join = "SELECT h.v, g.v FROM halted h JOIN going g ON h.k = g.k;"
        self.fill("origin", [("a", 1, 0)], 1)
        self.assert_rows(join, [[1, 1]])
        self.ksql(f"PAUSE {paused};")
        eventually("the pause", lambda: self.explain(paused)["phase"] == "PAUSED")
        self.fill("origin", [("a", 2, 0)], 1)
        self.assert_rows("SELECT v FROM going;", [[2]])
        self.assertEqual(self.rows(join), [[1, 1]])
        self.assertEqual(server.stop(), 0)
        server.start().wait_ready()
        self.assert_rows("SELECT v FROM going;", [[2]])
        self.assert_rows("SELECT v FROM halted;", [[1]])
        refused = self.sql.post("/query", {"ksql": join})
        self.assertEqual(refused.status, 503, refused)
        self.assertIn(f"no moment in common now. Query {paused} is paused.", refused.text)
        self.ksql(f"RESUME {paused};")
        self.assert_rows(join, [[2, 2]])

    def test_a_stream_ends_at_the_cut_of_the_view_beside_it(self):
        self.start()
        self.ksql(stream("visits") + "CREATE MATERIALIZED VIEW kept AS SELECT * FROM visits WHERE v > 0;")
        paused = self.create("CREATE MATERIALIZED VIEW counted AS SELECT k, COUNT(*) AS n FROM kept GROUP BY k;")
        both = "SELECT (SELECT COUNT(*) FROM kept), SUM(n) FROM counted;"
        self.insert("visits", [("a", 1), ("b", 2)])
        self.assert_rows(both, [[2, 2]])
        self.ksql(f"PAUSE {paused};")
        eventually("the pause", lambda: self.explain(paused)["phase"] == "PAUSED")
        self.insert("visits", [("c", 3)])
        self.assert_rows("SELECT COUNT(*) FROM kept;", [[3]])
        self.assertEqual(self.rows(both), [[2, 2]])
        self.ksql(f"RESUME {paused};")
        self.assert_rows(both, [[3, 3]])

    def test_a_stream_whose_end_at_the_cut_is_unknown_is_refused(self):
        port = free_port()
        server = self.start({"highwater.sql.postgres.listener": f"127.0.0.1:{port}"})
        self.ksql(stream("taps"))
        paused = self.create("CREATE MATERIALIZED VIEW tallied AS SELECT k, COUNT(*) AS n FROM taps GROUP BY k;")
        both = "SELECT (SELECT COUNT(*) FROM taps), SUM(n) FROM tallied"
        self.insert("taps", [("a", 1), ("b", 2)])
        self.assert_rows("SELECT SUM(n) FROM tallied;", [[2]])
        self.ksql(f"PAUSE {paused};")
        eventually("the pause", lambda: self.explain(paused)["phase"] == "PAUSED")
        self.insert("taps", [("c", 3)])
        self.assertEqual(Client(self, port).query(both), [["2", "2"]])
        self.assertEqual(server.stop(), 0)
        server.start().wait_ready()
        self.assert_rows("SELECT SUM(n) FROM tallied;", [[2]])
        with self.assertRaisesRegex(AssertionError, f"no moment in common now. Query {paused} is paused"):
            Client(self, port).query(both)

    def test_a_stream_is_paged_but_not_combined(self):
        self.start()
        self.ksql(stream("events") + table("declared"))
        self.insert("events", [(f"k{n}", n) for n in range(9)])
        self.assertEqual(self.result("SELECT v FROM events ORDER BY v DESC LIMIT 2 OFFSET 3;"), [[5], [4]])
        self.assertEqual(len(self.result("SELECT v FROM events OFFSET 7;")), 2)
        for text, cause in (("SELECT COUNT(*) FROM events", "on a stream cannot have the aggregate COUNT"),
                            ("SELECT e.v FROM declared d JOIN events e ON d.k = e.k", "on a stream cannot have a JOIN"),
                            ("SELECT COUNT(*) FROM declared", "No query maintains table DECLARED")):
            self.assertIn(cause, self.sql.post("/query", {"ksql": text + ";"}).json()["message"])


class Rights(CombinedTest):
    secure = True

    def test_the_caller_must_be_allowed_to_read_every_table(self):
        self.start()
        self.ksql(table("open", 1, "SOURCE TABLE") + table("closed", 1, "SOURCE TABLE"))
        alice = self.sql.as_user(self.platform.add_user("alice"))
        self.platform.allow("alice", "Describe", "--topic", "closed")
        self.platform.allow("alice", "Read", "--topic", "open")
        eventually("her rights", lambda: alice.post("/query", {"ksql": "SELECT COUNT(*) FROM open;"}).status == 200
                   and alice.post("/ksql", {"ksql": "DESCRIBE closed;"}).status == 200)
        for text in ("SELECT COUNT(*) FROM closed", "SELECT o.k FROM open o LEFT JOIN closed c ON o.k = c.k",
                     "SELECT k FROM open WHERE k IN (SELECT k FROM closed)", "SELECT k FROM open UNION ALL SELECT k FROM closed"):
            for path, forwarded in (("/query", {}), ("/highwater/pull", {"scan": 1, "partitions": [0]})):
                refused = alice.post(path, {"ksql": text + ";"} | forwarded)
                self.assertEqual(refused.status, 403, refused)
                self.assertIn("READ on topic closed", refused.text)


if __name__ == "__main__":
    unittest.main()
