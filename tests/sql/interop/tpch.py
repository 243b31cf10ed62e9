"""The 22 queries of TPC-H, as views and as pull queries, must equal DuckDB, also after updates and deletions.

DuckDB's extension supplies the queries and the data.
"""

import datetime
import decimal
import importlib.resources
import math
import time
import unittest

from tests.harness import downloads
from tests.harness.wire.keyed_records import murmur2
from tests.sql.support.results import ResultsTest

downloads.make_importable("duckdb-tpch")
import duckdb  # noqa: E402

SCALE = 0.01
PARTITIONS = 2
SECONDS = 900
TABLES = ("region", "nation", "supplier", "part", "partsupp", "customer", "orders", "lineitem")
# At this scale, query 17 would have no part.
PREPARATION = "UPDATE part SET p_brand = 'Brand#23', p_container = 'MED BOX' WHERE p_partkey % 400 = 0"
CHANGES = """DELETE FROM lineitem WHERE l_partkey % 29 = 0; DELETE FROM orders WHERE o_custkey % 31 = 0;
    UPDATE lineitem SET l_quantity = l_quantity + 9 WHERE l_orderkey % 37 = 0; UPDATE customer SET c_acctbal = c_acctbal * 2 WHERE c_custkey % 7 = 0;
    UPDATE partsupp SET ps_supplycost = 1 WHERE ps_suppkey % 11 = 0; UPDATE supplier SET s_nationkey = 20 WHERE s_suppkey % 40 = 0"""


def encoded(value):
    if isinstance(value, datetime.date):
        return (value - datetime.date(1970, 1, 1)).days
    return str(value) if isinstance(value, decimal.Decimal) else value


def comparable(rows):
    return [[float(value) if isinstance(value, int | float | decimal.Decimal) else str(value) for value in row] for row in rows]


def are_equal(found, expected):
    return len(found) == len(expected) and all(
        a == b or (isinstance(a, float) and isinstance(b, float) and math.isclose(a, b, rel_tol=1e-10))
        for left, right in zip(found, expected, strict=True) for a, b in zip(left, right, strict=True))


class Tpch(ResultsTest):
    def setUp(self):
        super().setUp()
        self.database = self.enterContext(duckdb.connect(config={"autoinstall_known_extensions": False}))
        extension = importlib.resources.files("duckdb_extension_tpch") / f"extensions/v{duckdb.__version__}/tpch.duckdb_extension"
        self.database.execute(f"LOAD '{extension}'; CALL dbgen(sf={SCALE}); {PREPARATION}")
        self.sent = {name: {} for name in TABLES}

    def send_changes(self, name):
        found = self.database.sql(f"SELECT rowid, * FROM {name}")
        names = found.columns[1:]
        rows = {str(row[0]): dict(zip(names, map(encoded, row[1:]), strict=True)) for row in found.fetchall()}
        records, stamp = [[] for _ in range(PARTITIONS)], int(time.time() * 1000)
        for key in self.sent[name] | rows:
            if rows.get(key) != self.sent[name].get(key):
                records[murmur2(key.encode()) % PARTITIONS].append((key, rows.get(key), stamp))
        for partition, changed in enumerate(records):
            for start in range(0, len(changed), 1000):
                self.write(name, partition, *changed[start:start + 1000])
        self.sent[name] = rows

    def check(self, text, expected, arrange):
        while not are_equal(found := arrange(comparable(self.result(text))), arrange(expected)):
            self.assertLess(time.monotonic(), self.deadline, f"{found[:5]} instead of {arrange(expected)[:5]}")
            time.sleep(1)

    def test_all_queries(self):
        self.start({"ksql.streams.commit.interval.ms": 500, "ksql.streams.consumer.heartbeat.interval.ms": 3000})
        self.deadline = time.monotonic() + SECONDS
        for name in TABLES:
            columns = ", ".join(f"{column[0]} {column[1]}" for column in self.database.sql(f"DESCRIBE {name}").fetchall())
            self.ksql(f"CREATE SOURCE TABLE {name} (id STRING PRIMARY KEY, {columns}) "
                      f"WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS={PARTITIONS});")
        queries = dict(self.database.sql("FROM tpch_queries()").fetchall())
        self.assertEqual(len(queries), 22)
        for number, text in queries.items():
            self.ksql(f"CREATE MATERIALIZED VIEW q{number} AS {text}")
        for changes in ("", CHANGES):
            self.database.execute(changes)
            for name in TABLES:
                self.send_changes(name)
            for number, text in queries.items():
                with self.subTest(query=number, changed=bool(changes)):
                    expected = comparable(self.database.sql(text).fetchall())
                    self.assertNotIn(expected, ([], [["None"]]))
                    self.check(f"SELECT * FROM q{number};", expected, sorted)
                    self.check(text, expected, list)
                    print(f"query {number}: {len(expected)} equal rows", flush=True)


if __name__ == "__main__":
    unittest.main()
