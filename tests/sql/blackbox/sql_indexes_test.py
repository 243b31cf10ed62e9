"""CREATE INDEX: a read through an index gives what a scan of all rows gives at the same cut."""

import os
import random
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.sql.support.postgres_client import Client
from tests.sql.support.postgres_port import PostgresTest
from tests.sql.support.results import ResultsTest
from tests.sql.support.server import eventually

SEED, PARTITIONS, IDS = int(os.environ.get("SEED", "1")), 3, 1500
TEXTS = ["", "a", "A", "ab", "b", "ä", "z", "\uff21", "\U0001f600"]
BASE = "CREATE TABLE {0} (id STRING PRIMARY KEY, a STRING, b INT, c INT, pad STRING) WITH (KAFKA_TOPIC='{0}', VALUE_FORMAT='JSON', PARTITIONS=3);"
# Each has its key, and the query. Rows enter and leave the second one by its HAVING.
VIEWS = {"copied": ("id", "SELECT id, a, b, pad FROM base"),
         "grouped": ("c", "SELECT c, MAX(a) AS a, CAST(SUM(b) AS INT) AS b FROM base GROUP BY c HAVING COUNT(*) > 1")}
# The division fails for the rows with b = 0, unless an index keeps them from being read.
ONLY_INDEXED = "SELECT id FROM small WHERE 10 / b > 0 AND a = 'x' ORDER BY id"


class Indexes(PostgresTest, ResultsTest):
    def change(self, chance, count):
        batches = [[] for _ in range(PARTITIONS)]
        for number in chance.sample(range(IDS), count):
            row = {"a": chance.choice(TEXTS), "b": chance.randrange(-20, 20), "c": chance.randrange(400), "pad": "." * chance.randrange(1000)}
            row = {name: value for name, value in row.items() if chance.random() > 0.05}
            batches[number % PARTITIONS].append((str(number), row if chance.random() > 0.2 else None, 0))
        for partition, batch in enumerate(batches):
            if batch:
                self.write("base", partition, *batch)

    @staticmethod
    def query(chance, key):
        """With {} for the view. The order has no ties."""
        def condition(column):
            low, high = (chance.randrange(-22, 22) if column == "b" else f"'{chance.choice(TEXTS)}'" for _ in range(2))
            return chance.choice([f"v.{column} = {low}", f"v.{column} = {low}", f"v.{column} > {low}", f"v.{column} BETWEEN {low} AND {high}",
                                  f"v.{column} IN ({low}, {high})", f"(v.{column} < {low} OR v.{column} IS NULL)", "TRUE"])

        if chance.random() < 0.25:
            column = chance.choice("ab")
            return (f"SELECT s.id, v.{key} FROM (SELECT * FROM copied ORDER BY id LIMIT {chance.choice([1, 4])} OFFSET {chance.randrange(50)}) s "
                    f"{chance.choice(['JOIN', 'LEFT JOIN'])} {{}} v ON v.{column} = s.{column} ORDER BY 1, 2")
        where = " AND ".join(condition(column) for column in chance.choice(["a", "b", "ab"]))
        direction = chance.choice(["", " DESC"])
        order = ", ".join(column + direction for column in [*chance.choice(["", "a", "b", "ab"]), key])
        return f"SELECT {key}, a, b FROM {{}} v WHERE {where} ORDER BY {order} LIMIT {chance.choice([1, 3, 20, 5000])}"

    def compare(self, chance, clients, count):
        for turn in range(count):
            view, client = chance.choice(list(VIEWS)), clients[turn % len(clients)]
            text = self.query(chance, VIEWS[view][0])

            def ask(text=text, view=view, client=client):
                client.query("BEGIN ISOLATION LEVEL REPEATABLE READ")
                # No condition or order passes this LIMIT.
                answers = [(client.exchange(b"Q", text.format(it) + "\0"), client.error) for it in (view, f"(SELECT * FROM {view} LIMIT {10 * IDS})")]
                client.query("ROLLBACK")
                errors = "".join(error for _, error in answers)
                self.assertRegex(errors, "^$|C(40001|72000|57P03|55000|58000)", text)
                return not errors and [rows for rows, _ in answers]

            self.assertEqual(*eventually(text, ask), f"SEED={SEED}: {text.format(view)}")

    def test_an_index_gives_the_rows_of_a_whole_scan_while_they_change(self):
        chance, settings = random.Random(SEED), {"ksql.streams.cache.max.bytes.buffering": 1 << 20}
        servers, clients = [], []
        for _ in range(2):
            servers.append(self.start(settings))
            clients.append(Client(self, self.port))
        self.ksql(BASE.format("base"))
        self.change(chance, IDS)
        for view, (_, select) in VIEWS.items():
            query = self.create(f"CREATE MATERIALIZED VIEW {view} AS {select};")
            eventually("shared tasks", lambda query=query: all(self.explain(query, server)["tasksMetadata"] for server in servers))
        done = threading.Event()

        def keep_changing():
            own = random.Random(SEED + 1)
            while not done.wait(0.03):
                self.change(own, 30)

        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(keep_changing)
            try:
                for view in VIEWS:
                    clients[0].query(f"CREATE INDEX ON {view} (a, b); CREATE INDEX ON {view} (b DESC)")
                self.compare(chance, clients, 120)
                self.assertEqual(servers[1].stop(), 0)
                self.compare(chance, clients[:1], 40)
            finally:
                done.set()
            writer.result()
        self.compare(chance, clients[:1], 40)

    def assert_indexed(self, client, expected):
        eventually("a read through the index", lambda: client.exchange(b"Q", ONLY_INDEXED + "\0") == [[it] for it in expected])

    def test_an_index_is_used_from_its_creation_to_its_drop(self):
        settings = {"ksql.streams.state.dir": f"{self.folder}/kept"}
        server = self.start(settings)
        client = Client(self, self.port)
        client.query(BASE.format("few") + "CREATE MATERIALIZED VIEW small AS SELECT id, a, b FROM few")
        client.query("INSERT INTO few (id, a, b) VALUES ('1', 'x', 1), ('2', 'y', 0), ('3', 'x', 2), ('4', NULL, 0)")
        client.exchange(b"Q", ONLY_INDEXED + "\0")
        self.assertIn("C22000", client.error)
        # As dbt-postgres writes it.
        client.query('create index if not exists "3f2a" on "postgres"."public"."small" using btree (a)')
        self.assertNotIn("WARNING", "".join(client.notices))
        self.assertEqual(client.query(ONLY_INDEXED), [["1"], ["3"]])
        self.assertEqual(client.query("SELECT indexdef FROM pg_indexes WHERE indexname = '3f2a'"), [['CREATE INDEX "3f2a" ON public.small USING btree (a)']])
        for condition, access in (("a = 'x' ORDER BY id LIMIT 5", "1 range of the index `3F2A`, until it has 5 rows"), ("id IN ('1', '2')", "2 keys"),
                                  ("id > '1'", "1 range of its key"), ("b = 1", "all rows")):
            self.assertIn(f"Read SMALL: {access}", str(client.query(f"EXPLAIN SELECT id FROM small WHERE {condition}")))
        joined = "SELECT v.id FROM small s JOIN (SELECT 1) one ON s.id = '1' JOIN small v ON v.a = s.a AND 10 / v.b > 0 ORDER BY 1"
        self.assertEqual(client.query(joined), [["1"], ["3"]])
        client.query("INSERT INTO few (id, a, b) VALUES ('2', 'x', 5); DELETE FROM few WHERE id = '1'")
        self.assertEqual(client.query(ONLY_INDEXED), [["2"], ["3"]])
        self.assertEqual(server.stop(), 0)
        self.start(settings)
        client = Client(self, self.port)
        self.assert_indexed(client, "23")
        client.query("CREATE OR REPLACE MATERIALIZED VIEW small AS SELECT id, a, b FROM few WHERE id <> '2'")
        self.assert_indexed(client, "3")
        client.query('DROP INDEX IF EXISTS "public"."3f2a" CASCADE')
        client.exchange(b"Q", ONLY_INDEXED + "\0")
        self.assertIn("C22000", client.error)
        client.query("CREATE UNIQUE INDEX named ON small (a, id)")
        for text, code in (("CREATE INDEX named ON small (b)", "42P07"), ("CREATE INDEX ON small (absent)", "42703"), ("CREATE INDEX ON absent (a)", "42P01"),
                           ("CREATE INDEX ON few (a)", "0A000"), ("CREATE UNIQUE INDEX ON small (a)", "0A000"), ("DROP INDEX absent", "42P01"),
                           ("CREATE VIEW named AS SELECT 1", "42P07"), ("ALTER MATERIALIZED VIEW small RENAME TO named", "42P07")):
            with self.subTest(text):
                client.exchange(b"Q", text + "\0")
                self.assertIn(f"C{code}", client.error)
        client.query("DROP MATERIALIZED VIEW small")
        self.assertEqual(client.query("SELECT indexname FROM pg_indexes WHERE indexname = 'named'"), [])


if __name__ == "__main__":
    unittest.main()
