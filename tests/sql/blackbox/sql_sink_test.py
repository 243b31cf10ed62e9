"""A JDBC sink copies a view, also one in plain JSON or with a NULL group."""

import unittest

from tests.harness.connect import connect_api
from tests.harness.databases.mysql import MARIADB, MySql
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.sql.support.server import SqlTest, eventually

AVRO = "io.confluent.connect.avro.AvroConverter"
LARGE = "12345678901234567890.12"  # no double holds it


class Sink(SqlTest):
    def check_copies(self, name, database, run, time_type):
        registry = self.platform.start("registry")
        worker = self.platform.start("connect", connect_api.cluster_settings(name))
        self.addCleanup(registry.kill)
        self.addCleanup(worker.kill)
        self.start({"ksql.schema.registry.url": registry.url})
        self.ksql("CREATE TABLE shops (id INT PRIMARY KEY, region STRING, size INT, sales DECIMAL(30, 2), opened TIMESTAMP) "
                  f"WITH (kafka_topic='{name}', format='JSON', partitions=1);")
        groups = 'SELECT region AS `region`, size AS `size`, COUNT(*) AS `n`, SUM(sales) AS `total` FROM shops GROUP BY region, size'
        run(f"CREATE TABLE own (id int PRIMARY KEY, opened {time_type}, sizes json)")
        for table, kind, select in (("plain", "JSON", groups), ("typed", "AVRO", groups),
                                    ("own", "JSON", "SELECT id AS `id`, opened AS `opened`, ARRAY[size] AS `sizes` FROM shops")):
            self.ksql(f"CREATE MATERIALIZED VIEW {table} WITH (kafka_topic='{name}_{table}', format='{kind}') AS {select};")
            config = database.sink() | {"topics": f"{name}_{table}", "table.name.format": table, "pk.mode": "record_key", "auto.create": "true"}
            for part in ("key.converter", "value.converter"):
                config |= ({part: AVRO, f"{part}.schema.registry.url": registry.url} if kind == "AVRO" else
                           {part: connect_api.JSON, f"{part}.schemas.enable": "false"})
            connect_api.create(worker, f"{name}_{table}", config)

        def await_rows(table, query, expected):
            def is_copied():
                for task in worker.get(connect_api.path_of(f"{name}_{table}", "status")).json().get("tasks", []):
                    self.assertNotEqual(task["state"], "FAILED", task)
                exists = database.rows(f"SELECT 1 FROM information_schema.tables WHERE table_name = '{table}'")
                return exists and sorted((list(row.values()) for row in database.rows(query)), key=str) == expected
            eventually(f"{query} = {expected}", is_copied)

        # The first row shows no type but that of the count.
        for change, rows in (("INSERT INTO shops (id) VALUES (1);", [[None, None, 1]]),
                             (f"INSERT INTO shops VALUES (2, 'north', 7, {LARGE}, '2024-02-29T13:25:00.123'); INSERT INTO shops (id) VALUES (3);"
                              "INSERT INTO shops (id, size) VALUES (4, 7);", [["north", 7, 1], [None, 7, 1], [None, None, 2]]),
                             ("DELETE FROM shops WHERE id IN (1, 3);", [["north", 7, 1], [None, 7, 1]])):
            self.ksql(change)
            for table in ("plain", "typed"):
                await_rows(table, f"SELECT region, size, n FROM {table}", rows)
        await_rows("plain", f"SELECT n FROM plain WHERE total = {LARGE}", [[1]])
        await_rows("own", "SELECT id FROM own WHERE opened = '2024-02-29 13:25:00.123' AND CONCAT(sizes) = '[7]'", [[2]])

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_views_are_copied_to_postgresql(self):
        database = self.enterContext(Postgres())
        self.check_copies("postgres", database, database.run, "timestamp")

    @unittest.skipUnless(MARIADB, "needs Debian's mariadb-server")
    def test_views_are_copied_to_mysql(self):
        database = self.enterContext(MySql())
        self.check_copies("mysql", database, database.sql, "datetime(3)")


if __name__ == "__main__":
    unittest.main()
