"""CREATE SOURCE makes every table of a real database readable, and DROP SOURCE leaves nothing behind."""

import unittest

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.databases.mysql import MARIADB, MySql
from tests.harness.databases.postgres import PASSWORD, PROGRAMS, USER, Postgres
from tests.sql.support.postgres_client import Client
from tests.sql.support.postgres_port import PostgresTest
from tests.sql.support.server import eventually

ORDERS = "CREATE TABLE orders (id int PRIMARY KEY, city varchar(9), price numeric(6, 2)); INSERT INTO orders VALUES (1, 'Oslo', 1.25), (2, 'Rome', 2.50);"
VISITS = "CREATE TABLE visits (page varchar(9), n int); INSERT INTO visits VALUES ('a', 1), ('a', 1), ('a', 1), ('b', NULL), (NULL, NULL);"
PAGES = "SELECT page, COUNT(*) AS copies, SUM(n) AS total FROM {}visits GROUP BY page"
LEFT_IN_POSTGRES = "SELECT slot_name FROM pg_replication_slots UNION ALL SELECT pubname FROM pg_publication"


class SourceTest(PostgresTest):
    def start_services(self, has_registry=True):
        registry = self.platform.start("registry") if has_registry else None
        trust = {"schema.registry.url": registry.url} if registry else {}
        self.worker = self.platform.start("connect", cluster_settings("workers") | {f"highwater.converter.{key}": it for key, it in trust.items()})
        for service in filter(None, (registry, self.worker)):
            self.addCleanup(service.kill)
        self.registry = registry
        self.settings = {"ksql.connect.url": self.worker.url} | {f"ksql.{key}": it for key, it in trust.items()}
        if self.secure:
            self.settings["ksql.connect.ssl.truststore.location"] = self.platform.ca
        self.server = self.start(self.settings)

    def connect(self):
        self.ours = Client(self, self.port)
        self.ours.query("SET real_time_recency = true")

    def error_of(self, statement):
        self.ours.exchange(b"Q", statement + "\0")
        return self.ours.error

    def assert_equal(self, ours, theirs):
        self.assertCountEqual(self.ours.query(ours), self.rows_of(theirs), ours)

    def tables(self):
        return {it["name"] for it in self.ksql("SHOW TABLES;")[0]["tables"]}

    def assert_nothing_is_left(self, name):
        self.assertEqual((self.worker.get("/connectors").json(), self.ksql("SHOW SOURCES;")[0]["sources"]), ([], []))
        self.assertEqual([it for it in self.topics() if it.startswith(name)], [])
        self.assertEqual([it for it in self.tables() if it.startswith(name.upper())], [])
        if self.registry:
            self.assertEqual([it for it in self.registry.get("/subjects").json() if it.startswith(name)], [])

    def change_visits(self, run, schema, limited):
        """`limited` is a condition for one of the equal rows of page a."""
        self.ours.query(f"CREATE MATERIALIZED VIEW pages AS {PAGES.format(schema)}")
        self.ours.query(f"CREATE MATERIALIZED VIEW copied AS SELECT * FROM {schema}visits")
        for change in ("SELECT 1", f"UPDATE visits SET n = 2 WHERE {limited}", f"DELETE FROM visits WHERE {limited}; DELETE FROM visits WHERE page IS NULL",
                       "INSERT INTO visits SELECT * FROM visits; UPDATE visits SET n = n", "TRUNCATE visits; INSERT INTO visits VALUES ('a', 1), ('c', 3), ('c', 3)"):
            run(change)
            for name in f"{schema}visits", "copied":
                self.assert_equal(f"SELECT * FROM {name}", "SELECT * FROM visits")
                self.assertEqual(self.ours.names, ["page", "n"])
            self.assert_equal("SELECT * FROM pages", PAGES.format(""))
        self.assertEqual(self.rows(f"SELECT * FROM {schema}visits;"), [["a", 1], ["c", 3], ["c", 3]])


@unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
class OfPostgres(SourceTest):
    def setUp(self):
        super().setUp()
        self.database = self.enterContext(Postgres())
        self.rows_of = Client(self, self.database.port, user=USER, password=PASSWORD).query
        self.uri = f"postgres://{USER}:{PASSWORD}@127.0.0.1:{self.database.port}/postgres"

    def test_each_kind_of_table_is_readable_also_after_a_restart_and_a_drop_removes_all(self):
        events = "(id int, day int, PRIMARY KEY (id, day)) PARTITION BY RANGE (day)"
        self.database.run(f"""{ORDERS} CREATE TABLE empty (id int PRIMARY KEY);
            CREATE TABLE events {events}; CREATE TABLE events_1 PARTITION OF events FOR VALUES FROM (0) TO (10); INSERT INTO events VALUES (1, 1);
            CREATE SCHEMA audit; CREATE TABLE audit."Odd Name's" ("Id" int PRIMARY KEY, "größe in cm" interval); INSERT INTO audit."Odd Name's" VALUES (1, '1 mon')""")
        self.start_services()
        self.connect()
        self.ours.query(f"CREATE SOURCE shop FROM POSTGRES '{self.uri}'")
        self.assertEqual(self.tables(), {"SHOP.ORDERS", "SHOP.EMPTY", "SHOP.EVENTS", "SHOP_AUDIT.Odd Name's"})
        self.ours.query("CREATE MATERIALIZED VIEW spent AS SELECT city, SUM(price) AS total FROM shop.orders GROUP BY city")
        for table in "orders", "empty", "events":
            self.assert_equal(f"SELECT * FROM shop.{table}", f"SELECT * FROM {table}")
        self.assert_equal('SELECT "Id", "größe in cm" FROM shop_audit."Odd Name\'s"', 'SELECT * FROM audit."Odd Name\'s"')
        self.assertIn("already exists", self.error_of(f"CREATE SOURCE shop FROM POSTGRES '{self.uri}'"))
        self.ours.query(f"CREATE SOURCE IF NOT EXISTS shop FROM POSTGRES '{self.uri}'")
        for statement in "DROP TABLE shop.orders", "DROP SCHEMA shop CASCADE", "CREATE VIEW shop.mine AS SELECT 1 AS n":
            self.assertIn("exactly the tables of source SHOP", self.error_of(statement))
        services = ("-b", self.platform.bootstrap, "--connect", self.worker.url, "--sql", self.server.url)
        exported = self.platform.command("export", *services)
        self.assertNotIn("slot.name", exported.stdout)
        self.assertIn("CREATE SOURCE creates them", exported.stderr)
        self.assertEqual(self.platform.command("apply", "-", *services, "--prune", "connectors", input="connectors: {}").stdout, "No changes.\n")
        edit = "connectors: {shop: {config: {connector.class: PostgresConnector, slot.name: other}}}"
        self.assertIn("belongs to a source", self.platform.command("apply", "-", *services, input=edit).stderr)

        self.server.stop()
        self.database.run(f"""DROP TABLE empty; CREATE TABLE later (id int PRIMARY KEY); CREATE TABLE blank (id int PRIMARY KEY); INSERT INTO later VALUES (7);
            CREATE TABLE more {events}; CREATE TABLE more_1 PARTITION OF more FOR VALUES FROM (0) TO (10); INSERT INTO more VALUES (2, 2)""")
        servers = [self.server, self.start(self.settings), self.start(self.settings)]
        self.sql = servers[-1]
        self.connect()
        eventually("the later tables", lambda: self.tables() == {"SPENT", "SHOP_AUDIT.Odd Name's"} | {
            f"SHOP.{it}" for it in ("ORDERS", "EVENTS", "LATER", "BLANK", "MORE")})
        for table in "later", "blank", "more":
            self.assert_equal(f"SELECT * FROM shop.{table}", f"SELECT * FROM {table}")
        self.database.run("CREATE TABLE first (id int PRIMARY KEY); INSERT INTO first VALUES (1)")
        self.assert_equal("SELECT * FROM shop.first", "SELECT * FROM first")
        self.database.run("CREATE TABLE second (id int PRIMARY KEY)")
        self.ours.query("CREATE VIEW seconds AS SELECT * FROM shop.second")
        self.assertIn("does not exist", self.error_of("SELECT * FROM shop.third"))
        self.ours.query("DROP VIEW seconds")
        self.database.run("DROP TABLE first, second")
        eventually("the dropped tables", lambda: not self.tables() & {"SHOP.FIRST", "SHOP.SECOND"})
        shown = self.ksql("SHOW SOURCES; DESCRIBE shop.orders EXTENDED; SHOW QUERIES EXTENDED;")
        self.assertEqual([(it["name"], it["tables"], it["problems"]) for it in shown[0]["sources"]], [("SHOP", 6, [])])
        stored = self.platform.committed(f"_confluent-ksql-{self.id()[-30:]}_command_topic")
        self.assertNotIn(PASSWORD, "".join([str(shown), stored, self.sql.get("/highwater/definitions").text, *(it.output for it in (*servers, self.worker))]))

        self.assertIn("First drop SPENT, or add CASCADE", self.error_of("DROP SOURCE shop"))
        message = self.ksql("DROP SOURCE shop CASCADE;")[0]["commandStatus"]["message"]
        for removed in "the replication slot highwater_shop_", "the publication", "1 dependent view (SPENT)", "6 tables", "the connector shop", "9 topics":
            self.assertIn(f"Removed {removed}", message)
        self.assert_nothing_is_left("shop")
        self.assertEqual(self.database.run(LEFT_IN_POSTGRES), "")
        self.assertNotIn("stays in PostgreSQL", self.worker.output)
        self.ours.query("DROP SOURCE IF EXISTS shop")
        self.database.run("ALTER TABLE orders DROP city; DELETE FROM orders WHERE id = 1")
        script = f"CREATE SOURCE shop FROM POSTGRES '{self.uri}' FOR TABLES (orders); CREATE VIEW cheap AS SELECT * FROM shop.orders;"
        self.assertNotIn(PASSWORD, str(self.ksql(script)))
        self.assert_equal("SELECT * FROM cheap", "SELECT * FROM orders")
        self.assertEqual(self.tables(), {"SHOP.ORDERS"})
        self.ours.query("DROP SOURCE shop CASCADE")

    def test_the_printed_statements_prepare_a_database_and_a_table_without_a_key_has_its_rows(self):
        self.database.run(f"{ORDERS} {VISITS} CREATE USER reader PASSWORD 'p@ss:w/rd'")
        self.start_services(has_registry=False)
        self.connect()
        uri = f"postgresql://reader:p@ss:w%2Frd@127.0.0.1:{self.database.port}/postgres"
        create = f"CREATE SOURCE site FROM POSTGRES '{uri}'"
        for statement, cause in ((create.replace("p@ss", "p@ssword"), "password authentication failed"), (create.replace("%2F", "/"), "The URI must have the form"),
                                 (create + " FOR", "Syntax error"), (f"CREATE SOURCE site FROM '{uri}'", "POSTGRES, MYSQL or MARIADB"),
                                 (f"EXPLAIN {create}", "starts no query"), (create + " WITH ('highwater.copy'='false')", "WITH cannot set")):
            for answer in self.error_of(statement), str(self.sql.post("/ksql", {"ksql": statement + ";"}).json()):
                self.assertIn(cause, answer)
                self.assertNotIn("p@ss", answer)
        _, *statements = self.refusal(create + ";").splitlines()
        self.assertIn('ALTER TABLE "public"."visits" REPLICA IDENTITY FULL;', statements)
        self.assert_nothing_is_left("site")
        self.assertEqual(self.database.run(LEFT_IN_POSTGRES), "")
        self.database.run("\n".join(statements))
        self.assertIn("no table 'public.order'", self.error_of(create + ' FOR TABLES ("order")'))
        self.ours.query(create)
        self.database.run("CREATE TABLE bare (n int); INSERT INTO bare VALUES (1); UPDATE bare SET n = 2; DROP TABLE bare")
        self.change_visits(self.database.run, "site.", "ctid = (SELECT MIN(ctid) FROM visits WHERE page = 'a' AND n = 1)")
        self.database.run("ALTER TABLE visits ADD note text DEFAULT 'x'; DELETE FROM visits WHERE page = 'a'")
        self.assert_equal("SELECT * FROM site.visits", "SELECT * FROM visits")
        self.assert_equal("SELECT * FROM pages", PAGES.format(""))

        self.database.stop()
        self.assertIn("the source stays", self.error_of("DROP SOURCE site CASCADE"))
        self.database.start()
        self.assertIn("PAGES", self.tables())
        self.assertIn("stays in the database", str(self.ksql("DROP SOURCE site CASCADE;")[0]["warnings"]))
        self.assertEqual(self.database.run("SELECT slot_name FROM pg_replication_slots"), "")
        self.assert_nothing_is_left("site")


@unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
class OfATeam(SourceTest):
    secure = True

    def test_tables_have_the_rights_of_the_owner_of_their_source(self):
        database = self.enterContext(Postgres())
        database.run(ORDERS)
        self.start_services(has_registry=False)
        ann, bob = (self.sql.as_user(self.platform.add_user(name)) for name in ("ann", "bob"))
        for user in "ann", "bob":
            self.platform.allow(user, "Write", "--topic", f"_confluent-ksql-{self.id()[-30:]}_command_topic")
        create = (f"CREATE SOURCE sales FROM POSTGRES 'postgres://{USER}:{PASSWORD}@127.0.0.1:{database.port}/postgres' "
                  "WITH ('name'='sales.shop', 'topic.prefix'='sales.shop');")
        self.refusal(create, ann, 403)
        self.platform.allow("ann", "All", "--topic", "sales.", "--group", "connect-sales.", "--resource-pattern-type", "prefixed")
        self.platform.tool("acls", "--add", "--deny-principal", "User:ann", "--operation", "Read", "--topic", "sales.shop.public.wages")
        eventually("the source", lambda: ann.post("/ksql", {"ksql": create}).status == 200)
        self.assert_rows("SELECT id FROM sales.orders;", [[1], [2]], ann)
        self.assertEqual(self.ksql("SHOW SOURCES;", bob)[0]["sources"], [])
        self.refusal("DROP SOURCE sales;", bob, 403)
        database.run("CREATE TABLE wages (id int PRIMARY KEY); INSERT INTO wages VALUES (1)")
        eventually("the hold", lambda: "User:ann no longer has READ on topic sales.shop.public.wages" in self.server.output)
        self.ksql("DROP SOURCE sales;", ann)
        self.assert_nothing_is_left("sales.shop")


@unittest.skipUnless(MARIADB, "needs Debian's mariadb-server")
class OfMariaDb(SourceTest):
    def test_the_tables_of_one_database_are_readable(self):
        database = self.enterContext(MySql())
        database.sql(f"{ORDERS} {VISITS} CREATE TABLE Blank (id bigint unsigned PRIMARY KEY); CREATE DATABASE other; CREATE TABLE other.t (id int PRIMARY KEY);"
                     "CREATE USER reader IDENTIFIED BY 'secret'; SET GLOBAL binlog_format = 'MIXED'")
        self.rows_of = lambda query: [[None if it is None else str(it) for it in row] for row in database.sql(query)]
        self.start_services()
        self.connect()
        create = f"CREATE SOURCE store FROM MYSQL 'mysql://reader:secret@127.0.0.1:{database.port}/shop'"
        _, *statements = self.refusal(create + ";").splitlines()
        self.assertEqual([it.split()[0] for it in statements], ["SET", "GRANT"])
        for statement in statements:
            database.sql(statement.split(";")[0])
        self.assertIn("no database 'shpo'", self.error_of(create.replace("/shop", "/shpo")))
        self.ours.query(create)
        self.assertEqual(self.tables(), {"STORE.ORDERS", "STORE.VISITS", "STORE.Blank"})
        database.sql("INSERT INTO Blank VALUES (18446744073709551615); CREATE TABLE later (id int PRIMARY KEY)")
        self.assert_equal('SELECT * FROM store."Blank"', "SELECT * FROM Blank")
        eventually("the later table", lambda: "STORE.LATER" in self.tables())
        self.assertEqual(self.ours.query("SELECT * FROM store.later"), [])
        self.change_visits(database.sql, "store.", "page = 'a' AND n = 1 LIMIT 1")
        self.ours.query("DROP SOURCE store CASCADE")
        self.assert_nothing_is_left("store")
        self.ours.query(create.replace("MYSQL", "MARIADB") + " FOR TABLES (orders, other.t)")
        self.assertEqual(self.tables(), {"STORE.ORDERS", "STORE_OTHER.T"})
        self.assert_equal("SELECT * FROM store.orders", "SELECT * FROM orders")


if __name__ == "__main__":
    unittest.main()
