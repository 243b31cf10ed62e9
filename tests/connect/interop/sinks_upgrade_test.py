"""The JDBC and Iceberg sinks continue the copies of an earlier release. Those of 1.0.0 have no origins.

HIGHWATER_EARLIER names the `highwater` of that release, with `highwater-services` beside it.
"""

import os
import unittest

from tests.harness.connect.connect_api import offsets
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.connect.iceberg import Catalog
from tests.harness.databases.mysql import MySql
from tests.harness.databases.postgres import Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform

EARLIER = os.environ.get("HIGHWATER_EARLIER")
ROUTER = {"transforms": "merge", "transforms.merge.type": "org.apache.kafka.connect.transforms.RegexRouter", "transforms.merge.regex": r"(.*routed)_\d+",
          "transforms.merge.replacement": "$1"}
# The source tables of each copy. The source merges those of `routed`, and each table of `two` has its own sinks.
TABLES = {"plain": ["plain"], "routed": ["routed_1", "routed_2", "routed_3"], "joined": ["joined_1", "joined_2"], "two": ["two_1", "two_2"]}
TOPICS = {"plain": ["plain"], "routed": ["routed"], "joined": ["joined_1,up.shop.joined_2"], "two": ["two_1", "two_2"]}


@unittest.skipUnless(EARLIER, "needs HIGHWATER_EARLIER")
class Upgrade(unittest.TestCase):
    def setUp(self):
        self.postgres, self.mysql, self.catalog = self.enterContext(Postgres()), self.enterContext(MySql()), self.enterContext(Catalog())
        self.mysql.sql("CREATE DATABASE copies")
        self.platform = self.enterContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": 0}))
        self.old = self.enterContext(Platform(EARLIER, bootstrap=self.platform.bootstrap))
        self.settings = worker_settings("upgrade") | {"highwater.file.allowed.paths": self.catalog.warehouse}
        self.lab = Lab(self.platform.bootstrap, self.old.start("connect", self.settings))
        self.topics = {}  # of each sink

    def is_equal(self, copy):
        def pairs(rows):
            return sorted((row["id"], row["n"]) for row in rows)

        query = f"SELECT * FROM {copy}"
        expected = pairs(row for table in TABLES[copy] for row in self.mysql.rows(f"SELECT * FROM {table}"))
        return self.catalog.metadata(f"db.{copy}") and all(
            pairs(rows) == expected for rows in (self.postgres.rows(query), self.mysql.rows(query, "copies"), self.catalog.duckdb_rows(f"db.{copy}")))

    def wait_for_copies(self):
        def is_committed(name, topics):
            return sum(offset["kafka_offset"] for offset in offsets(self.lab.worker, name)) == sum(len(self.lab.consume(topic)) for topic in topics.split(","))

        for copy in TABLES:
            self.lab.wait(f"the copies {copy}", lambda copy=copy: self.is_equal(copy), interval=0.3)
        self.lab.wait("the offsets", lambda: all(is_committed(*sink) for sink in self.topics.items()), interval=0.3)
        self.assertEqual([copy for copy in TABLES if not self.is_equal(copy)], [])

    def test_the_first_event_after_an_upgrade_is_a_truncate(self):
        for number, table in enumerate(table for tables in TABLES.values() for table in tables):
            rows = f"; INSERT INTO {table} VALUES ({10 * number}, 0), ({10 * number + 1}, 0)" * (table != "routed_3")
            self.mysql.sql(f"CREATE TABLE {table} (id int PRIMARY KEY, n int){rows}")
        for topic in ("plain", "routed", "joined_1", "joined_2", "two_1", "two_2"):
            self.platform.tool("topic", "create", f"up.shop.{topic}", "--partitions", "1")
        self.lab.create("up", self.mysql.source("up", r"shop\..*") | ROUTER | {"skipped.operations": "none"})
        for copy, lists in TOPICS.items():
            sinks = {"pg": self.postgres.change_event_sink(copy) | {"truncate.enabled": "true"},
                     "my": self.mysql.change_event_sink(copy, "copies") | {"truncate.enabled": "true"},
                     "lake": self.catalog.sink(f"db.{copy}") | {"iceberg.tables.upsert-mode-enabled": "true"}}
            for kind, config in sinks.items():
                for number, topics in enumerate(lists):
                    self.topics[f"{copy}-{kind}-{number}"] = f"up.shop.{topics}"
                    self.lab.create(f"{copy}-{kind}-{number}", config | {"topics": f"up.shop.{topics}"})
        self.wait_for_copies()

        self.lab.worker.stop()
        self.lab.worker = self.platform.start("connect", self.settings)
        self.mysql.sql("TRUNCATE plain; DROP TABLE routed_3; TRUNCATE routed_1; TRUNCATE joined_2; TRUNCATE two_1")
        self.wait_for_copies()
        self.mysql.sql("""INSERT INTO plain VALUES (1, 1); INSERT INTO routed_1 VALUES (2, 1); INSERT INTO routed_2 VALUES (3, 1); DELETE FROM routed_2 WHERE id = 20;
                          INSERT INTO joined_2 VALUES (4, 1); UPDATE joined_1 SET n = 1; INSERT INTO two_1 VALUES (5, 1); UPDATE two_2 SET n = 1; TRUNCATE routed_2""")
        self.wait_for_copies()


if __name__ == "__main__":
    unittest.main()
