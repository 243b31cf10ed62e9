"""Captured tables and their views follow the database's migrations without a manual step, or fail for a column that is gone."""

import unittest

from tests.harness.connect.connect_api import cluster_settings, create
from tests.harness.databases.mysql import MARIADB, MySql
from tests.harness.databases.postgres import PASSWORD, PROGRAMS, USER, Postgres
from tests.harness.waiting import PATIENCE
from tests.sql.support.converters import avro_converters
from tests.sql.support.postgres_client import Client
from tests.sql.support.postgres_port import PostgresTest
from tests.sql.support.server import eventually
from tests.sql.support.topics import TopicsTest

ORDERS = """CREATE TABLE orders (id int PRIMARY KEY, city varchar(20), shop varchar(20), price numeric(6, 2), code varchar(9), born date);
INSERT INTO orders VALUES (1, 'Oslo', 'a', 1.25, '007', '1980-01-31'), (2, 'Rome', 'a', 2.50, '10', '1990-02-01'), (3, 'Oslo', 'b', 4, '9', NULL)"""
# The names in braces are the present ones in the database, and the first ones in the views.
VIEWS = {
    "cities": "SELECT {city} AS place, SUM({price}) AS total FROM orders GROUP BY {city}",
    "codes": "SELECT {id} AS id, {code} AS code FROM orders",
    "highest": "SELECT MAX(code) AS code FROM ({codes}) c",
    "births": "SELECT COUNT(born) AS n FROM orders",
    "plain": "SELECT {id} AS id, {shop} AS shop FROM orders",
    "shops": "SELECT shop, MAX(id) AS last FROM ({plain}) p GROUP BY shop"}
needs_postgres = unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")


class MigrationsTest(PostgresTest, TopicsTest):
    def capture(self, config, topic, declaration):
        registry, worker = self.platform.start("registry"), self.platform.start("connect", cluster_settings("shop"))
        self.addCleanup(worker.kill)
        self.settings = {"ksql.schema.registry.url": registry.url}
        self.server = self.start(self.settings)
        create(worker, "shop", config | {"highwater.copy": "true"} | avro_converters(registry.url))
        eventually("the topic", lambda: topic in self.topics())
        self.connect()
        self.ours.query(f"{declaration} WITH (kafka_topic='{topic}', format='AVRO', envelope='DEBEZIUM')")
        self.names = {it: it for it in ("id", "city", "shop", "price", "code")}
        self.views = dict(VIEWS)
        for name, select in VIEWS.items():
            text = select.replace("({codes})", "codes").replace("({plain})", "plain").format(**self.names)
            self.ours.query(f"CREATE {'' if name == 'plain' else 'MATERIALIZED '}VIEW {name} AS {text}")

    def connect(self):
        self.ours = Client(self, self.port)
        self.ours.query("SET real_time_recency = true")

    def migrate(self, script, **renamed):
        """The first read after it must be right."""
        self.run_script(script)
        self.names |= renamed
        inner = {name: VIEWS[name].format(**self.names) for name in ("codes", "plain")}
        queries = {name: select.format(**self.names, **inner) for name, select in self.views.items()}
        for name, select in ({"plain": queries["plain"], "orders": "SELECT * FROM orders"} | queries).items():
            rows = self.ours.query(f"SELECT * FROM {name}")
            self.assertCountEqual(rows, self.rows_of(select), f"{name} after {script}")

    def assert_fails(self, query, cause):
        self.ours.exchange(b"Q", query + "\0")
        self.assertIn(cause, self.ours.error)

    def states(self):
        """The internal topics name the state of each view."""
        return {it for it in self.topics() if "query_CTAS" in it}


class PostgresMigrationsTest(MigrationsTest):
    def setUp(self):
        super().setUp()
        self.database = self.enterContext(Postgres())
        self.run_script = self.database.run
        self.run_script(ORDERS)
        self.rows_of = Client(self, self.database.port, user=USER, password=PASSWORD).query


@needs_postgres
class Names(PostgresMigrationsTest):
    def test_views_go_on_after_new_and_renamed_columns_and_fail_for_dropped_ones(self):
        self.capture(self.database.source("shop", "public.orders"), "shop.public.orders", "CREATE SOURCE TABLE orders")
        self.migrate("SELECT 1")
        states = self.states()
        self.migrate("ALTER TABLE orders ADD note text")
        self.migrate("ALTER TABLE orders ADD paid boolean DEFAULT true; UPDATE orders SET note = 'n' WHERE id = 1")
        self.migrate('ALTER TABLE orders ADD "Note" text')
        self.migrate("ALTER TABLE orders RENAME city TO town", city="town")
        self.migrate("ALTER TABLE orders RENAME shop TO city; ALTER TABLE orders RENAME id TO number; UPDATE orders SET city = 'c' WHERE number = 2;"
                     "DELETE FROM orders WHERE number = 3", shop="city", id="number")
        self.assertEqual(self.states(), states)
        self.ours.query("CREATE MATERIALIZED VIEW later AS SELECT town, city FROM orders")
        self.views["later"] = "SELECT town, city FROM orders"
        del self.views["births"]
        pushing = self.open_psql("SELECT born FROM orders EMIT CHANGES")
        self.wait_for_push_queries(1)
        self.migrate("ALTER TABLE orders DROP born")
        self.assertIn("has changed or dropped BORN of ORDERS", pushing.communicate(timeout=PATIENCE)[0])
        self.assert_fails("SELECT born FROM orders", "BORN")
        self.assert_fails("SELECT * FROM births", "which the database has dropped")
        self.server.stop()
        self.run_script("ALTER TABLE orders RENAME price TO cost; UPDATE orders SET cost = 7")
        self.start(self.settings)
        self.connect()
        self.migrate("SELECT 1", price="cost")
        self.assert_fails("SELECT * FROM births", "which the database has dropped")
        self.run_script("DROP TABLE orders")
        for name in "orders", "highest":
            self.assert_fails(f"SELECT * FROM {name}", "is gone")


@needs_postgres
class Types(PostgresMigrationsTest):
    def test_views_are_rebuilt_for_new_types_and_keys(self):
        self.capture(self.database.source("shop", "public.orders"), "shop.public.orders",
                     "CREATE SOURCE TABLE orders (id INT PRIMARY KEY, city TEXT, shop TEXT, price DECIMAL(6, 2), code TEXT, born DATE)")
        self.migrate("ALTER TABLE orders RENAME city TO town", city="town")
        self.migrate("ALTER TABLE orders ALTER price TYPE numeric(12, 3); UPDATE orders SET price = 1234567.125 WHERE id = 1")
        self.migrate("ALTER TABLE orders ALTER id TYPE bigint; INSERT INTO orders (id, shop) VALUES (3000000000, 'a')")
        self.migrate("ALTER TABLE orders ALTER code TYPE int USING code::int")
        self.run_script("ALTER TABLE orders ADD next int; UPDATE orders SET next = 2 * code; ALTER TABLE orders DROP code; ALTER TABLE orders RENAME next TO code")
        self.assert_fails("SELECT * FROM codes", "which the database has dropped")
        self.ours.query("CREATE OR REPLACE MATERIALIZED VIEW codes AS SELECT id, code FROM orders")
        self.migrate("SELECT 1")
        self.migrate("ALTER TABLE orders DROP CONSTRAINT orders_pkey, ADD PRIMARY KEY (shop, id); INSERT INTO orders (id, shop) VALUES (1, 'z')")
        self.migrate("UPDATE orders SET price = 1 WHERE id = 2; DELETE FROM orders WHERE shop = 'b'")


@needs_postgres
class Partitions(PostgresMigrationsTest):
    def test_a_default_that_was_dropped_at_once_reaches_the_earlier_rows(self):
        self.run_script("DROP TABLE orders;" + ORDERS.replace(");\n", ") PARTITION BY RANGE (id); CREATE TABLE all_orders PARTITION OF orders DEFAULT;"))
        self.capture(self.database.source("shop", "public.orders") | {"publish.via.partition.root": "true"}, "shop.public.orders", "CREATE SOURCE TABLE orders")
        self.migrate("SELECT 1")
        self.migrate("BEGIN; ALTER TABLE orders ADD n int NOT NULL DEFAULT 7; ALTER TABLE orders ALTER n DROP DEFAULT; COMMIT")


@unittest.skipUnless(MARIADB, "needs Debian's mariadb-server")
class OfMariaDb(MigrationsTest):
    def test_views_follow_each_kind_of_migration(self):
        database = self.enterContext(MySql())
        self.run_script = database.sql
        self.run_script(ORDERS)
        self.rows_of = lambda query: [[None if it is None else str(it) for it in row.values()] for row in database.rows(query)]
        self.capture(database.source("shop", ".*[.]orders"), f"shop.{database.value('SELECT DATABASE()')}.orders", "CREATE SOURCE TABLE orders")
        self.migrate("ALTER TABLE orders ADD paid int DEFAULT 1 AFTER id")
        self.migrate("ALTER TABLE orders CHANGE city town varchar(30); UPDATE orders SET town = 'Bern' WHERE id = 2", city="town")
        self.migrate("ALTER TABLE orders MODIFY code int")
        self.migrate("CREATE TABLE _orders_gho LIKE orders; ALTER TABLE _orders_gho CHANGE town shop varchar(30), CHANGE shop town varchar(20);"
                     "INSERT INTO _orders_gho SELECT * FROM orders; RENAME TABLE orders TO _orders_del, _orders_gho TO orders", city="shop", shop="town")
        self.migrate("ALTER TABLE orders ADD seen datetime(3)")
        self.ours.query("CREATE MATERIALIZED VIEW latest AS SELECT MAX(seen) AS seen FROM orders; CREATE MATERIALIZED VIEW again AS SELECT * FROM latest")
        self.views["again"] = "SELECT MAX(seen) FROM orders"
        self.migrate("ALTER TABLE orders MODIFY seen datetime(6); UPDATE orders SET seen = '2026-01-31 10:00:07.252567'")
        del self.views["births"]
        self.migrate("ALTER TABLE orders DROP born")
        self.assert_fails("SELECT * FROM births", "which the database has dropped")
        self.run_script("DELETE FROM orders WHERE id = 1; ALTER TABLE orders DROP PRIMARY KEY, DROP id, ADD id int NOT NULL AUTO_INCREMENT PRIMARY KEY FIRST")
        self.assertCountEqual(self.ours.query("SELECT id, code FROM orders"), self.rows_of("SELECT id, code FROM orders"))


if __name__ == "__main__":
    unittest.main()
