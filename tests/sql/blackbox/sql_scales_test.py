"""A numeric keeps its scale, and equal ones with different scales are one key."""

import unittest

from tests.harness.connect.connect_api import cluster_settings, create
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.sql.support.answers import AnswersTest
from tests.sql.support.converters import avro_converters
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
    "SELECT COUNT(*) AS n FROM (SELECT fee FROM t UNION SELECT fee + 0.000 FROM t) u"]
CHANGES = ["UPDATE t SET fee = 12.500 WHERE id = 1; INSERT INTO t VALUES (6, 0.0)", "UPDATE t SET fee = 7.00 WHERE id = 3; DELETE FROM t WHERE id = 1"]


@unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
class Scales(AnswersTest):
    def test_pull_queries_and_views_under_changes(self) -> None:
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int PRIMARY KEY, fee numeric); INSERT INTO t VALUES (1, 12.50), (2, 12.5), (3, 7.0), (4, 0.001), (5, NULL)")
        registry, worker = self.platform.start("registry"), self.platform.start("connect", cluster_settings("fees"))
        self.addCleanup(worker.kill)
        create(worker, "fees", database.source("fees", "public.t") | avro_converters(registry.url) | {"highwater.copy": "true"})
        self.start({"ksql.schema.registry.url": registry.url})
        eventually("the topic", lambda: "fees.public.t" in self.topics())
        self.platform.tool("console-consumer", "--topic", "fees.public.t", "--from-beginning", "--max-messages", "1", "--formatter-property", "print.value=false")
        self.read("CREATE SOURCE TABLE t WITH (kafka_topic='fees.public.t', format='AVRO', envelope='DEBEZIUM')")
        for number, query in enumerate(QUERIES):
            self.read(f"CREATE MATERIALIZED VIEW v{number} AS {query}")
        self.read("CREATE MATERIALIZED VIEW above AS SELECT COUNT(*) AS n FROM v0 WHERE fee = 12.5")
        reads = {query: query for query in QUERIES} | {f"SELECT * FROM v{number}": query for number, query in enumerate(QUERIES)}
        reads["SELECT n FROM above"] = "SELECT COUNT(*) FROM t WHERE fee = 12.5"
        for change in "", *CHANGES:
            database.run(change)
            for read, query in reads.items():
                expected = sorted(database.run(f"SELECT 1, * FROM ({query}) q").splitlines())
                with self.subTest(read=read, expected=expected):
                    self.await_outcome(read, lambda rows, _warnings, _error, expected=expected: expected == sorted(
                        "|".join(["1", *(it or "" for it in row)]) for row in rows))
        database.run("INSERT INTO t VALUES (7, 0.333333333333333333333333)")
        self.await_failure("SELECT fee FROM t", "more than 20 places")


if __name__ == "__main__":
    unittest.main()
