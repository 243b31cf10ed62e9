"""Recursive views have PostgreSQL's rows while a captured graph changes."""

import random
import unittest

from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.sql.support.answers import AnswersTest
from tests.sql.support.server import eventually

TABLES = {"nodes": "id INT PRIMARY KEY, parent INT, name TEXT", "edges": "id INT PRIMARY KEY, a INT, b INT"}
QUERIES = [
    # A tree with depths and paths.
    """WITH RECURSIVE t (id, depth, path) AS (SELECT id, 0, name FROM nodes WHERE parent IS NULL
       UNION ALL SELECT n.id, depth + 1, path || '/' || n.name FROM nodes n JOIN t ON n.parent = t.id) SELECT * FROM t""",
    # Cycles end by UNION, or by a list of the visited nodes.
    "WITH RECURSIVE r (a, b) AS (SELECT a, b FROM edges UNION SELECT r.a, e.b FROM r, edges e WHERE e.a = r.b) SELECT a, count(*) AS n FROM r GROUP BY a",
    """WITH RECURSIVE w (b, seen) AS (SELECT 1, ARRAY[1] UNION ALL SELECT e.b, seen || e.b FROM w JOIN edges e ON e.a = w.b WHERE e.b <> ALL (seen))
       SELECT b, cardinality(seen) AS steps, name FROM w LEFT JOIN nodes ON id = b""",
    # An outer join, a subquery and an aggregate beside the recursive rows.
    """WITH RECURSIVE up (id, at, n) AS (SELECT id, parent, 0::bigint FROM nodes UNION
       SELECT up.id, p.parent, coalesce(c.n, 0) FROM up JOIN nodes p ON p.id = up.at LEFT JOIN (SELECT a, count(*) AS n FROM edges GROUP BY a) c ON c.a = p.id
       WHERE NOT EXISTS (SELECT 1 FROM edges WHERE b = up.id AND a = 0)) SELECT * FROM up""",
    "WITH RECURSIVE s (n) AS (VALUES (1) UNION SELECT n + k FROM s, unnest(ARRAY[1, 3]) k WHERE n < (SELECT max(id) FROM nodes)) SELECT n FROM s"]
RECURSIVE_VIEW = "CREATE RECURSIVE VIEW below (id) AS SELECT 1 UNION SELECT n.id FROM nodes n, below WHERE parent = below.id"


@unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
class Recursion(AnswersTest):
    def capture(self, name):
        self.database = self.enterContext(Postgres())
        self.database.run("".join(f"CREATE TABLE {table} ({columns});" for table, columns in TABLES.items())
                          + "INSERT INTO nodes VALUES (1, NULL, 'a'), (2, 1, 'b'), (3, 2, 'c'); INSERT INTO edges VALUES (1, 1, 2), (2, 2, 3), (3, 3, 1)")
        worker = self.platform.start("connect", worker_settings(name))
        self.addCleanup(worker.stop)
        Lab(self.platform.bootstrap, worker).create(name, self.database.source(name, "public.nodes,public.edges") | {
            "topic.creation.default.partitions": 2, "topic.creation.default.replication.factor": 1})
        self.settings = {"ksql.output.topic.name.prefix": name}
        self.start(self.settings)
        eventually("the topics", lambda: {f"{name}.public.{table}" for table in TABLES} <= set(self.topics()))
        for table, columns in TABLES.items():
            self.read(f"CREATE SOURCE TABLE {table} ({columns}) WITH (kafka_topic='{name}.public.{table}', format='JSON', envelope='DEBEZIUM')")

    def await_equal(self, views):
        for view, query in views.items():
            expected = sorted(self.database.run(query).splitlines())
            self.await_outcome(f"SELECT * FROM {view}", lambda rows, _, error, expected=expected:
                               not error and sorted("|".join(it or "" for it in row) for row in rows) == expected)

    def test_views_follow_inserts_updates_and_deletes_also_after_a_restart(self):
        self.capture("graph")
        views = {}
        for number, query in enumerate(QUERIES):
            self.read(f"CREATE VIEW plain{number} AS {query}; CREATE MATERIALIZED VIEW stored{number} AS {query}")
            views |= {f"plain{number}": query, f"stored{number}": query}
        self.database.run(RECURSIVE_VIEW)
        self.read(f"{RECURSIVE_VIEW}; CREATE MATERIALIZED VIEW stored AS SELECT * FROM below; ALTER VIEW below RENAME TO beneath")
        views |= dict.fromkeys(("beneath", "stored"), "SELECT * FROM below")
        self.await_equal(views)
        draw = random.Random(1).randrange
        for step in range(6):
            self.database.run("".join(
                f"""INSERT INTO nodes VALUES ({draw(1, 9)}, nullif({draw(5)}, 0), 'n{step}') ON CONFLICT (id) DO UPDATE SET parent = excluded.parent;
                    INSERT INTO edges VALUES ({draw(12)}, {draw(6)}, {draw(6)}) ON CONFLICT (id) DO UPDATE SET b = excluded.b;"""
                for _ in range(4)) + f"DELETE FROM nodes WHERE id = {draw(1, 9)}; DELETE FROM edges WHERE id = {draw(12)}")
            if step == 3:
                self.replace_server(self.settings)
            self.await_equal(views)
        self.database.run("TRUNCATE nodes, edges")
        self.await_equal(views)

    def test_reads_fail_while_a_recursion_has_no_end_or_a_failed_value(self):
        self.capture("endless")
        query = """WITH RECURSIVE t (id, n, pad) AS (SELECT id, 0, repeat('x', 10000) FROM nodes WHERE id = 1
                   UNION ALL SELECT nodes.id, 6 / nodes.id, pad FROM nodes JOIN t ON parent = t.id) SELECT id, n FROM t"""
        self.read(f"CREATE MATERIALIZED VIEW tree AS {query}")
        self.await_equal({"tree": query})
        for change, cause, repair in (("UPDATE nodes SET parent = 3 WHERE id = 1", "use UNION without ALL", "DELETE FROM nodes WHERE id = 3"),
                                      ("INSERT INTO nodes VALUES (0, 2)", "ivision by zero", "UPDATE nodes SET id = 6 WHERE id = 0")):
            self.database.run(change)
            self.await_failure("SELECT * FROM tree", cause)
            self.database.run(repair)
            self.await_equal({"tree": query})
        self.assertIn("or use CREATE VIEW", self.failure(f"CREATE MATERIALIZED VIEW other AS {query.replace('ALL SELECT', 'ALL SELECT DISTINCT')}"))
        self.assertIn("Only a pull query or a view", self.failure(f"CREATE TABLE other AS {query}"))


if __name__ == "__main__":
    unittest.main()
