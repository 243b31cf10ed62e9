"""Captured and computed values look as in PostgreSQL: the scale of a numeric, the padding of a char(n), generated columns and names."""

import unittest

from tests.harness.connect.connect_api import cluster_settings, create
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.sql.support.answers import AnswersTest
from tests.sql.support.converters import avro_converters
from tests.sql.support.postgres_client import Client
from tests.sql.support.server import eventually

QUERIES = [
    "SELECT id, fee, fee || ' EUR' AS a, fee * 1.10 - id AS b, fee / 3 AS c, -fee AS d, (fee::text || '0')::numeric AS e FROM t",
    "SELECT id, COALESCE(fee, 0.0) || '' AS a, CASE WHEN id > 2 THEN 0 ELSE fee::numeric(9, 2) END || '' AS b, COALESCE(fee::numeric(9, 2), 0) AS c FROM t",
    "SELECT MIN(id) AS id FROM t GROUP BY CASE WHEN id = 2 THEN 7 ELSE fee::numeric(9, 2) END",
    "SELECT fee FROM t", "SELECT SUM(fee) AS a, AVG(fee) AS b, AVG(id) AS c, COUNT(DISTINCT fee) AS d FROM t",
    "SELECT MIN(id) AS a, COUNT(*) AS n FROM t GROUP BY fee", "SELECT a.id, b.id AS other FROM t a JOIN t b ON a.fee = b.fee * 1.0",
    "SELECT id, fee, COUNT(*) OVER (PARTITION BY fee) AS n FROM t", "SELECT id, fee FROM (SELECT id, fee, RANK() OVER (ORDER BY id) AS r FROM t) s WHERE r < 4",
    "SELECT a.id, s.total FROM t a CROSS JOIN (SELECT SUM(fee) AS total FROM t WHERE id = 3) s", "SELECT id, SUM(fee) OVER (ORDER BY id) AS total FROM t",
    "SELECT id, fee FROM t ORDER BY fee, id LIMIT 4", "SELECT SUM(DISTINCT fee) > 20 AS a FROM t",
    "SELECT COUNT(*) AS n FROM (SELECT fee FROM t UNION SELECT fee + 0.000 FROM t) u",
    "SELECT id, abs(fee) || ' EUR' AS a, greatest(fee, 1.000) AS b, nullif(fee, 7) AS c, mod(fee, 5) AS d, ARRAY[fee, 1] AS e, round(fee, id) AS f, "
    "1 / 2::numeric AS g, exp(fee) AS h, ln(fee + 1) AS i, power(fee, 0.5) AS j, lag(fee, 1, 0) OVER (ORDER BY id) AS k FROM t",
    "SELECT fee + id AS k, COUNT(*) AS n FROM t GROUP BY 1", "SELECT id, fee FROM t UNION ALL SELECT -id, 1.5 FROM t",
    "SELECT SUM(CASE WHEN id = 1 THEN fee::numeric(9, 2) ELSE 0 END) AS a, MAX(fee) FILTER (WHERE id < 3 AND (id = 2 OR fee > 12.5)) AS b, "
    "SUM(DISTINCT fee + id) AS c, array_agg(fee ORDER BY id) AS d, var_pop(fee) AS e FROM t WHERE id <> 4",
    "SELECT * FROM t", "SELECT code, MIN(code) AS a, json_agg(code) AS b, concat(code, '|') AS c, COALESCE(code, NULL) AS d FROM t GROUP BY code",
    "SELECT id, upper(code || 'é') AS a, initcap('éa b' || code) AS b FROM t WHERE label IS NOT NULL",
    "SELECT id, (SELECT SUM(a.fee + b.id) FROM t b) AS a, round(fee::numeric(9, 2), id) AS b FROM t a",
    "SELECT id, COALESCE(code, '?') AS a, CASE WHEN id = 1 THEN 'DE' WHEN id = 2 THEN 'long ' ELSE code END AS b, COALESCE(code, '?') || '|' AS c, "
    "COALESCE(id::text, code) AS d FROM t WHERE COALESCE(code, 'DE') IN ('DE', 'é')",
    "SELECT COALESCE(code, '?') AS k, COUNT(*) AS n, COUNT(DISTINCT CASE WHEN id = 1 THEN 'DE' ELSE code END) AS d FROM t GROUP BY 1",
    "SELECT id, code FROM t UNION ALL SELECT -id, tag FROM t UNION ALL SELECT 0, 'x' FROM t WHERE id = 2",
    "SELECT COUNT(*) AS n FROM (SELECT code FROM t UNION SELECT tag FROM t) u JOIN t USING (code)"]
# Views of views, and what they stand for.
ABOVE = {"SELECT COUNT(*) AS n FROM v0 WHERE fee = 12.5": "SELECT COUNT(*) FROM t WHERE fee = 12.5",
         "SELECT id, fee || ' EUR' AS a, c FROM v0": "SELECT id, fee || ' EUR', fee / 3 FROM t",
         "SELECT k || '' AS a, n FROM v15": QUERIES[15], "SELECT k, length(k) AS n FROM v23 WHERE k = 'DE'": "SELECT 'DE ', 2"}
NAMED = ("SELECT CAST(1 AS int), CAST(id + 1 AS bigint), '1'::int, 'a'::varchar, ''::bytea, 'a'::varchar(2), DATE '2024-02-29', INTERVAL '1 day', "
         "CAST(id AS text), trim(code), substring(code FROM 1), position('a' IN code), CASE WHEN true THEN 1 ELSE CAST(2 AS int) END, '1'::int + 1 FROM t")
CHANGES = ["UPDATE t SET fee = 12.500 WHERE id = 1; INSERT INTO t VALUES (6, 0.0)", "UPDATE t SET fee = 7.00 WHERE id = 3; DELETE FROM t WHERE id = 1"]


@unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
class Scales(AnswersTest):
    def test_pull_queries_and_views_under_changes(self) -> None:
        database = self.enterContext(Postgres())
        database.run("""CREATE TABLE t (id int PRIMARY KEY, fee numeric, label text GENERATED ALWAYS AS (code || fee::text) STORED, code char(3),
                            tag char(5) DEFAULT 'DE');
            INSERT INTO t (id, fee, code) VALUES (1, 12.50, 'DE'), (2, 12.5, 'DE'), (3, 7.0, 'é'), (4, 0.001, NULL), (5, NULL, '');
            CREATE TABLE words (id int PRIMARY KEY, body text, found tsvector GENERATED ALWAYS AS (to_tsvector('simple', body)) STORED);
            INSERT INTO words VALUES (1, 'a')""")
        registry, worker = self.platform.start("registry"), self.platform.start("connect", cluster_settings("fees"))
        self.addCleanup(worker.kill)
        create(worker, "fees", database.source("fees", "public.t,public.words") | avro_converters(registry.url) | {"highwater.copy": "true"})
        self.start({"ksql.schema.registry.url": registry.url})
        for table in "t", "words":
            eventually("the topic", lambda table=table: f"fees.public.{table}" in self.topics())
            self.platform.tool("console-consumer", "--topic", f"fees.public.{table}", "--from-beginning", "--max-messages", "1",
                               "--formatter-property", "print.value=false")
            self.assertNotIn("WARNING", self.read(f"CREATE SOURCE TABLE {table} WITH (kafka_topic='fees.public.{table}', format='AVRO', envelope='DEBEZIUM')")[1])
        for query in "SELECT * FROM words", "SELECT id FROM words WHERE found IS NULL", "CREATE MATERIALIZED VIEW w AS SELECT w.* FROM words w":
            self.assertIn("lack the column FOUND", self.failure(query))
        self.await_answer("SELECT id, body FROM words", ["1", "a"])
        client = Client(self, self.port)
        client.query(NAMED)
        self.assertEqual(client.names, [it.split("|")[0] for it in database.run(NAMED + r" \gdesc").splitlines()])
        for number, query in enumerate(QUERIES):
            self.read(f"CREATE MATERIALIZED VIEW v{number} AS {query}")
        for number, query in enumerate(ABOVE):
            self.read(f"CREATE MATERIALIZED VIEW above{number} AS {query}")
        reads = {query: query for query in QUERIES} | {f"SELECT * FROM v{number}": query for number, query in enumerate(QUERIES)}
        reads |= {f"SELECT * FROM above{number}": query for number, query in enumerate(ABOVE.values())}
        reads["SELECT * FROM v15 WHERE k = 13.5"] = "SELECT fee + id, COUNT(*) FROM t WHERE fee + id = 13.5 GROUP BY 1"
        for change in "", *CHANGES:
            database.run(change)
            for read, query in reads.items():
                expected = sorted(database.run(f"SELECT 1, *, 1 FROM ({query}) q").splitlines())
                with self.subTest(read=read, expected=expected):
                    self.await_outcome(read, lambda rows, _warnings, _error, expected=expected: expected == sorted(
                        "|".join(["1", *(it or "" for it in row), "1"]) for row in rows))
        database.run("INSERT INTO t VALUES (7, 0.333333333333333333333333)")
        self.await_failure("SELECT fee FROM t ORDER BY fee", "more than 20 places")


if __name__ == "__main__":
    unittest.main()
