"""Ranges, pages, MIN, MAX and the choice of columns give what a scan of all rows gives, on two servers whose stores exceed their caches."""

import json
import os
import random
import unittest

from tests.sql.support.postgres_client import Client
from tests.sql.support.postgres_port import PostgresTest
from tests.sql.support.results import ResultsTest
from tests.sql.support.server import eventually

SEED, PARTITIONS, IDS = int(os.environ.get("SEED", "1")), 4, 3000
LETTERS = ["", "a", "A", "b", "z", "ä", "å", " ", "-", "\uff21", "\U0001f600"]
BASE = (f"CREATE TABLE base (id STRING PRIMARY KEY, a STRING, b INT, list ARRAY<STRUCT<s STRING, n INT>>, d DECIMAL(9, 2), x DOUBLE, t STRING, pad STRING) "
        f"WITH (KAFKA_TOPIC='base', VALUE_FORMAT='JSON', PARTITIONS={PARTITIONS});")
TOTALS = 'MAX(d) AS d, MIN(x) AS x, MAX(t COLLATE "en-x-icu") AS t, MAX(pad) AS pad, COUNT(*) AS n'
# Each has its key columns, and the query. A group's key may be NULL.
VIEWS = {"plain": (["id"], "SELECT id, list, d, a, x, pad, b, t, 1 AS n FROM base"),
         "swedish": (["a", "b"], f'SELECT a COLLATE "sv-x-icu" AS a, b, {TOTALS} FROM base GROUP BY 1, 2'),
         "numbered": (["b", "a"], f"SELECT b, a, {TOTALS} FROM base GROUP BY b, a")}


class Shortcuts(PostgresTest, ResultsTest):
    def text(self):
        return "".join(self.chance.choices(LETTERS, k=2))

    def row(self):
        chance = self.chance
        row = {"a": self.text(), "b": chance.randrange(-20, 20), "list": [{"s": self.text(), "n": None}] * chance.randrange(3),
               "d": chance.randrange(-400, 400) / 4, "x": chance.randrange(-50, 50) / 8, "t": self.text() * 9, "pad": "." * chance.randrange(1000)}
        return {name: value for name, value in row.items() if chance.random() > 0.05}

    def change(self, count):
        """Returns when each view has all changes."""
        batches = [[] for _ in range(PARTITIONS)]
        for number in self.chance.sample(range(IDS), count):
            self.stored[number] = self.row() if self.chance.random() > 0.2 else None
            batches[number % PARTITIONS].append((LETTERS[number % len(LETTERS)] + str(number), self.stored[number], 0))
        for partition, batch in enumerate(batches):
            self.write("base", partition, *batch)
        rows = [row for row in self.stored.values() if row is not None]
        for view in VIEWS:
            self.assert_rows(f"SELECT CAST(SUM(n) AS INT), CAST(SUM(n * b) AS INT) FROM {view};", [[len(rows), sum(row.get("b", 0) for row in rows)]])

    def condition(self, keys):
        column = self.chance.choice([*keys, keys[0], "d"])
        low, high = (self.chance.randrange(-22, 22) if column in ("b", "d") else f"'{self.text()}'" for _ in range(2))
        return self.chance.choice(["TRUE", f"{column} > {low}", f"{column} <= {low}", f"{column} = {low}", f"{column} BETWEEN {low} AND {high}",
                                   f"{column} IN ({low}, {high})", f"({column} < {low} OR {column} >= {high})", f"{column} IS NULL"])

    def query(self, keys):
        """With {} for the view. The order has no ties."""
        chance = self.chance
        where = " AND ".join(self.condition(keys) for _ in range(chance.randrange(1, 3)))
        if chance.random() < 0.3:
            calls = ", ".join(f"{chance.choice(['MIN', 'MAX'])}({chance.choice([keys[0], *keys])}) AS c{n}" for n in range(chance.randrange(1, 4)))
            return f"SELECT {calls} FROM {{}} v WHERE {where}"
        direction = chance.choice(["", " DESC"])
        order = [column + (direction if chance.random() < 0.8 else chance.choice([" NULLS FIRST", " DESC NULLS LAST"]))
                 for column in chance.choice([[], [], ["d"], ["x"], ["t"]]) + keys]
        columns = ", ".join(chance.sample([*keys, "d", "x", "t", "t AS again", "n"], chance.randrange(1, 5)))
        page = f"SELECT {columns} FROM {{}} v WHERE {where} ORDER BY {', '.join(order)} LIMIT {chance.choice([1, 3, 20, 700])} OFFSET {chance.choice([0, 0, 5])}"
        return page if chance.random() < 0.7 else f"SELECT * FROM ({page}) page CROSS JOIN (SELECT 1 AS one) other"

    def assert_single_columns(self, client, view, keys):
        order = f"FROM {view} ORDER BY {', '.join(keys)}"
        whole = client.query(f"SELECT * {order}")
        for index, name in enumerate(client.names):
            self.assertEqual(client.query(f"SELECT {name} {order}"), [[row[index]] for row in whole], name)

    def test_a_shortcut_gives_the_rows_of_a_whole_scan(self):
        self.chance, self.stored = random.Random(SEED), {}
        servers, clients = [], []
        for _ in range(2):
            servers.append(self.start({"ksql.streams.cache.max.bytes.buffering": 1 << 20}))
            clients.append(Client(self, self.port))
        self.ksql(BASE)
        for view, (_, select) in VIEWS.items():
            query = self.create(f"CREATE MATERIALIZED VIEW {view} AS {select};")
            eventually("shared tasks", lambda query=query: all(self.explain(query, server)["tasksMetadata"] for server in servers))
        for count in (IDS, IDS // 10):
            self.change(count)
            for view, (keys, _) in VIEWS.items():
                self.assert_single_columns(clients[0], view, keys)
                for turn in range(40):
                    text, client = self.query(keys), clients[turn % 2]
                    # No condition or order passes this LIMIT.
                    texts = text.format(view), text.format(f"(SELECT * FROM {view} LIMIT {10 * IDS})")
                    ask = client.query if turn % 4 < 3 else lambda it: self.result(it + ";")
                    self.assertEqual(*(json.dumps(ask(it)) for it in texts), f"SEED={SEED}: {texts[0]}")


if __name__ == "__main__":
    unittest.main()
