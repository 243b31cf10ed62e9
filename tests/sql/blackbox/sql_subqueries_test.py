"""Subqueries, the order of joins and PostgreSQL's functions, in views and pull queries. PostgreSQL runs the same texts."""

import json
import random
import time
import unittest

from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.waiting import PATIENCE
from tests.harness.wire.keyed_records import murmur2
from tests.sql.support.results import ResultsTest, table
from tests.sql.support.server import eventually, stream

# Each is selected for every row of a.
VALUES = [
    "(SELECT MAX(w) FROM b)",
    "(SELECT COUNT(*) + 1 FROM b WHERE b.v = a.v)",
    "(SELECT w FROM b WHERE b.k = a.k)",
    "(SELECT ARRAY[w] FROM b WHERE b.k = a.k AND w > 1)",
    "(SELECT COUNT(*) FROM b WHERE b.v < a.v OR a.v IS NULL)",
    "(SELECT COUNT(*) FROM b WHERE b.v = a.v HAVING COUNT(*) < 2)",
    "(SELECT COUNT(*) FROM b HAVING COUNT(*) < 2)",
    "(SELECT SUM(b.w * a.w) + a.v FROM b)",
    "(SELECT COUNT(*) FROM b WHERE b.v = a.v GROUP BY v)",
    "(SELECT k FROM b WHERE b.v = a.v ORDER BY w DESC, k LIMIT 1)",
    "(SELECT DISTINCT SUM(w) OVER () FROM b WHERE b.v = a.v)",
    "(SELECT COUNT(c.k) FROM b LEFT JOIN b c ON c.k = b.k AND c.w > a.w)",
    "(SELECT COUNT(*) FROM b FULL JOIN a c ON c.k = b.k WHERE c.w > a.w)",
    "EXISTS (SELECT * FROM b WHERE w = 3)",
    "EXISTS (SELECT MAX(w) FROM b WHERE b.v = a.v)",
    "EXISTS (SELECT 1 FROM b WHERE b.v = a.v AND NOT EXISTS (SELECT 1 FROM b c WHERE c.v = b.w AND c.w = a.w))",
    "v IN (SELECT w FROM b)",
    "w NOT IN (SELECT w FROM b WHERE b.v = a.v)",
    "2 IN (SELECT AVG(w) FROM b WHERE b.v >= a.v GROUP BY v)",
    "w > ALL (SELECT w FROM b WHERE b.v = a.v)",
    "w <> ANY (SELECT w FROM b WHERE b.v = a.v)"]
QUERIES = [
    *("SELECT k, {} AS x, {} AS y, {} AS z FROM a".format(*VALUES[n:n + 3]) for n in range(0, len(VALUES), 3)),
    "SELECT COUNT(*) AS n, SUM(v) AS s FROM a WHERE v > 99",
    "SELECT k, v FROM a WHERE v > (SELECT AVG(v) FROM a) OR w IN (SELECT AVG(w) FROM b GROUP BY v)",
    "SELECT v FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.v = a.v AND b.w <> a.w) AND NOT EXISTS (SELECT 1 FROM b WHERE b.k = a.k LIMIT 1)",
    "SELECT v, (SELECT COUNT(*) FROM b WHERE b.w > a.v) AS x FROM a GROUP BY v HAVING COUNT(*) > (SELECT COUNT(*) / 4 FROM b)",
    "SELECT (SELECT w FROM b WHERE b.k = a.k) AS x, SUM(v - (SELECT MIN(v) FROM b)) AS s FROM a GROUP BY 1",
    "SELECT a.k, b.w FROM a JOIN b ON a.v = b.v AND b.w = (SELECT MAX(w) FROM b c WHERE c.v = a.v)",
    "WITH t (n) AS (SELECT COUNT(*) FROM b) SELECT k, v + n AS x FROM a, t",
    "SELECT * FROM (SELECT k, v FROM a) x (p, q), (SELECT k, w FROM a) y (r, s), b WHERE q = v AND r = k",
    "SELECT a.k, b.w FROM a, b WHERE (a.v = b.v AND a.w = 1) OR (b.w > 1 AND b.v = a.v)",
    "SELECT v, STRING_AGG(k, ',' ORDER BY w DESC, k) AS s, ARRAY_AGG(w ORDER BY k) AS l, BOOL_OR(w > 2) AS o, VAR_POP(w) AS p, VARIANCE(w) AS q, "
    "PERCENTILE_CONT(0.3) WITHIN GROUP (ORDER BY w) AS c, PERCENTILE_DISC(0.5) WITHIN GROUP (ORDER BY w DESC) AS d, "
    "MODE() WITHIN GROUP (ORDER BY w) AS m, STRING_AGG(DISTINCT 'w' || w, '') FILTER (WHERE w > 0) AS f FROM a GROUP BY v",
    r"SELECT k, 't'::BOOLEAN AS t, 'off'::BOOLEAN AS f, (v > 1)::INT AS i, v::BOOLEAN AS b, REGEXP_REPLACE(k, '^(.)(.)', '\2\10') AS r, "
    r"k LIKE '\k0_' AS l, k LIKE '\k0_' ESCAPE '' AS e, v = '1' AS q, v + NULL AS n, CONCAT(LPAD(k, 5), v) AS c FROM a"]


def canonical(rows):
    return sorted(([round(float(value), 9) if type(value) in (int, float) else value for value in row] for row in rows), key=repr)


class Subqueries(ResultsTest):
    def put(self, name, rows):
        for partition in range(2):
            if records := [(key, row, 0) for key, row in rows.items() if murmur2(key.encode()) % 2 == partition]:
                self.write(name, partition, *records)

    def await_result(self, text, expected):
        deadline = time.monotonic() + PATIENCE
        while (found := canonical(self.result(text))) != expected and time.monotonic() < deadline:
            time.sleep(0.05)
        self.assertEqual(found, expected)

    def error(self, text):
        return self.sql.post("/query", {"ksql": text + ";"}).text

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_views_and_pull_queries_equal_postgresql_while_rows_come_change_and_go(self):
        database, chance = self.enterContext(Postgres()), random.Random(1)
        self.start({"ksql.streams.consumer.heartbeat.interval.ms": 3000})
        self.ksql(table("a", 2, "SOURCE TABLE") + table("b", 2, "SOURCE TABLE"))
        columns = []
        for number, text in enumerate(QUERIES):
            described = self.ksql(f"CREATE MATERIALIZED VIEW v{number} AS {text}; DESCRIBE v{number};")[1]["sourceDescription"]
            columns.append(", ".join(field["name"] for field in described["fields"] if field["name"] != "ROWKEY"))
        for density in (0, 0.6, 0.4, 0):
            tables = []
            for name, share in (("a", 0.8), ("b", density)):
                rows = {f"k{n:02}": {column: chance.choice([None, *range(4)]) for column in "vw"} if chance.random() < share else None for n in range(16)}
                self.put(name, rows)
                present = [{"k": key} | row for key, row in rows.items() if row]
                tables.append(f"{name} AS (SELECT * FROM json_to_recordset('{json.dumps(present)}') AS r (k text, v int, w int))")
                self.await_result(f"SELECT * FROM {name};", canonical(row.values() for row in present))
            answers = database.run("".join(f"WITH {', '.join(tables)} SELECT COALESCE(jsonb_agg(jsonb_build_array({names})), '[]') FROM ({text}) result;"
                                           for text, names in zip(QUERIES, columns, strict=True))).splitlines()
            for number, (text, names, answer) in enumerate(zip(QUERIES, columns, answers, strict=True)):
                with self.subTest(text, density=density):
                    expected = canonical(json.loads(answer))
                    self.assertEqual(canonical(self.result(f"SELECT {names} FROM ({text});")), expected)
                    self.await_result(f"SELECT {names} FROM v{number};", expected)

    def test_an_expression_that_fails_ends_a_standard_pull_query(self):
        self.start()
        self.ksql(table("big", 1, "SOURCE TABLE") + stream("large", 1) + "INSERT INTO large VALUES ('x', 1000000);")
        self.write("big", 0, ("x", {"v": 1_000_000}, 0), ("y", {"v": 1}, 0))
        self.assert_rows("SELECT v * 5000 FROM big;", [[5000], [705_032_704]])  # as in ksqlDB
        for text in ("SELECT v * 5000 FROM (SELECT v FROM big)", "SELECT v * 5000 FROM (SELECT v FROM large)", "SELECT SUM(v * 5000) FROM big",
                     "SELECT COUNT(*) FROM big WHERE v * 5000 > 0"):
            self.assertIn("exceeds INTEGER", self.error(text), text)
        self.assertIn("more than one row", self.error("SELECT (SELECT v FROM big)"))
        self.assertIn("must be in GROUP BY", self.error("SELECT (SELECT MAX(v) FROM big WHERE k = o.k) FROM big o GROUP BY v"))

    def test_an_expression_that_fails_on_another_server_is_not_retried(self):
        servers = [self.start(), self.start()]
        query = self.create(table("far", 2, "SOURCE TABLE"))
        eventually("shared tasks", lambda: all(self.explain(query, server)["tasksMetadata"] for server in servers))
        self.put("far", {"x": {"v": 0}})
        self.assert_rows("SELECT v FROM far;", [[0]])
        for server in servers:
            refused = server.post("/query", {"ksql": "SELECT COUNT(*) FROM far WHERE 1 / v > 0;"})
            self.assertEqual(refused.status, 400, refused)
            self.assertIn("Division by zero", refused.text)

    def test_a_view_that_filters_a_stream_is_counted_and_joined(self):
        self.start()
        self.ksql(stream("clicks") + "CREATE MATERIALIZED VIEW high AS SELECT k, v FROM clicks WHERE v > 5;")
        self.assertEqual(self.result("SELECT COUNT(*) FROM high;"), [[0]])
        self.insert("clicks", [("same", n) for n in range(10)])
        self.assert_rows("SELECT COUNT(*), SUM(v) FROM high;", [[4, 30]])
        self.assertEqual(self.rows("SELECT v FROM high WHERE v > (SELECT AVG(v) FROM high WHERE k = 'same');"), [[8], [9]])
        self.assertEqual(self.result("SELECT COUNT(*) FROM (SELECT v FROM high LIMIT 3);"), [[3]])

    def test_a_view_compares_with_the_current_date(self):
        self.start()
        self.ksql("CREATE TABLE due (k INT PRIMARY KEY, d DATE) WITH (KAFKA_TOPIC='due', FORMAT='JSON', PARTITIONS=1);"
                  "CREATE MATERIALIZED VIEW every_day AS SELECT * FROM due;"
                  + "".join(f"INSERT INTO due VALUES ({n}, CURRENT_DATE + {n});" for n in range(-3, 4)))
        self.assert_rows("SELECT COUNT(*) FROM every_day;", [[7]])
        self.assertEqual(self.rows("SELECT 'n' || k, (k > 0)::INT FROM every_day WHERE k = '1' OR d = NULL;"), [["n1", 1]])
        for number, (condition, count) in enumerate((("d = CURRENT_DATE", 1), ("d > CURRENT_DATE - 2 AND d < CURRENT_DATE + 1", 2))):
            self.ksql(f"CREATE MATERIALIZED VIEW near{number} AS SELECT * FROM due WHERE {condition};")
            self.assert_rows(f"SELECT COUNT(*), COUNT(*) FILTER (WHERE {condition}) FROM near{number};", [[count, count]])


if __name__ == "__main__":
    unittest.main()
