"""Views over tables that the PostgreSQL source captures equal PostgreSQL's answers."""

import json
import re
import unittest

from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.paths import DOCS
from tests.harness.wire.kafka_wire import Connection
from tests.harness.wire.keyed_records import Record, batch_of
from tests.sql.blackbox.sql_results import ResultsTest
from tests.sql.blackbox.sql_server_test import eventually
from tests.harness.connect.connect_api import cluster_settings

INFERRED, DECLARED = re.findall(r"(?s)```sql\n(.*?)```", (DOCS / "sql/sql-capture.md").read_text())
LARGE = "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 200) n)"
ROWS = "INSERT INTO orders SELECT n, 'c' || n % 3, n * 0.25, '2024-02-29 13:25:00.123', {} FROM generate_series({}, {}) n"


@unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
class Capture(ResultsTest):
    def assert_equal_to(self, database):
        def answer(query):
            return [list(row.values()) for row in database.rows(query)]

        self.assert_rows("SELECT * FROM spent;", answer("SELECT customer, SUM(amount) FROM orders GROUP BY 1"))
        self.assert_rows("SELECT n, size FROM raw_sizes;", answer("SELECT COUNT(*), SUM(LENGTH(note)) FROM orders"))
        for view in ("long_avro", "long_json"):
            self.assert_rows(f"SELECT id, amount, placed FROM {view};", answer("SELECT id, amount, placed FROM orders WHERE LENGTH(note) > 6000"))

    def test_views_follow_updates_new_keys_and_truncates(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE orders (id int PRIMARY KEY, customer text, amount numeric, placed timestamp, note text);"
                     + ROWS.format(LARGE, 1, 10) + ";" + ROWS.format("'short'", 1001, 4000))
        registry, worker = self.platform.start("registry"), self.platform.start("connect", cluster_settings("capture"))
        self.addCleanup(worker.kill)
        for name, partitions, converter in (("shop", 3, "io.confluent.connect.avro.AvroConverter"),
                                            ("json", 1, "org.apache.kafka.connect.json.JsonConverter")):
            config = database.source(name, "public.orders") | {
                "highwater.copy": "true", "topic.creation.default.partitions": partitions, "topic.creation.default.replication.factor": 1}
            for part in ("key", "value"):
                config |= {f"{part}.converter": converter} | ({f"{part}.converter.schema.registry.url": registry.url} if name == "shop" else {})
            self.assertEqual(worker.put(f"/connectors/{name}/config", config).status, 201)
        self.start({"ksql.schema.registry.url": registry.url})
        eventually("the topics", lambda: {"shop.public.orders", "json.public.orders"} <= set(self.topics()))
        eventually("the schemas", lambda: {"shop.public.orders-key", "shop.public.orders-value"} <= set(registry.get("/subjects").json()))
        self.ksql(INFERRED + DECLARED.replace("TABLE orders", "TABLE json_orders").replace("shop.", "json.") + """
            CREATE TABLE events WITH (kafka_topic='shop.public.orders', format='AVRO');
            CREATE MATERIALIZED VIEW raw_sizes AS SELECT COUNT(*) AS n, SUM(LEN(after->note)) AS size FROM events;
            CREATE MATERIALIZED VIEW long_avro AS SELECT id, amount, placed FROM orders WHERE LEN(note) > 6000;
            CREATE MATERIALIZED VIEW long_json AS SELECT id, amount, placed FROM json_orders WHERE LEN(note) > 6000;""")
        self.assert_equal_to(database)
        for change in ("UPDATE orders SET amount = amount + 1 WHERE id < 8; DELETE FROM orders WHERE id = 9",
                       "UPDATE orders SET id = id + 100 WHERE id < 100",
                       "UPDATE orders SET amount = 0 WHERE id < 1100; TRUNCATE orders;" + ROWS.format(LARGE, 98, 103), "TRUNCATE orders"):
            database.run(change)
            self.assert_equal_to(database)
        for query in self.ksql("SHOW QUERIES;")[0]["queries"]:
            self.assertFalse(any(query["droppedRecords"].values()), query)
        self.check_means_and_a_renamed_column(database)
        self.check_a_larger_scale(database)

    def check_a_larger_scale(self, database):
        declare = INFERRED.splitlines()[0].replace("CREATE", "CREATE OR REPLACE")
        database.run("ALTER TABLE orders ADD fee numeric(10, 2); UPDATE orders SET fee = 1.25, price = 3")
        self.ksql("CREATE MATERIALIZED VIEW seen AS SELECT MIN(price) AS price FROM orders;")
        self.assert_rows("SELECT price FROM seen;", [[3]])
        self.ksql(declare + "CREATE MATERIALIZED VIEW fees AS SELECT SUM(fee) AS total FROM orders;")
        self.assert_rows("SELECT total FROM fees;", [[5]])
        database.run("ALTER TABLE orders ALTER fee TYPE numeric(12, 4); UPDATE orders SET fee = 1.2501, price = 4")
        self.assert_rows("SELECT price FROM seen;", [[4]])
        self.ksql(declare)
        self.assert_rows("SELECT total FROM fees;", [[5.0004]])

    def check_means_and_a_renamed_column(self, database):
        view = ("CREATE OR REPLACE MATERIALIZED VIEW means {} AS SELECT {} AS mean FROM orders o "
                "WHERE EXISTS (SELECT 1 FROM orders p WHERE p.customer = o.customer);")
        query = self.create(view.format("", "ROUND(AVG(amount), 2)"))
        database.run("INSERT INTO orders VALUES (0, NULL, 1), (1, 'a', 93.48), (2, 'a', 5), (3, 'a', NULL); UPDATE orders SET amount = 126.85 WHERE id = 2")
        self.assert_rows("SELECT mean FROM means;", [[110.17]])
        self.assertFalse(any(self.explain(query)["droppedRecords"].values()))
        database.run("ALTER TABLE orders RENAME amount TO price; UPDATE orders SET price = 2")
        eventually("the report", lambda: "column AMOUNT: the event lacks it" in str(self.explain(query).get("lastRecordError")))
        self.assertIn("may be wrong", self.sql.post("/query", {"ksql": "SELECT mean FROM means;"}).headers["Highwater-Notice"])
        self.ksql(INFERRED.splitlines()[0].replace("CREATE", "CREATE OR REPLACE") + view.format("", "AVG(price)"))
        self.assert_rows("SELECT mean FROM means;", [[2]])
        self.ksql("DROP MATERIALIZED VIEW means;")
        self.assertIn("set KAFKA_TOPIC", self.refusal(view.format("", "MAX(customer)")))
        self.ksql(view.format("WITH (kafka_topic='means2')", "MAX(customer)"))


class Events(ResultsTest):
    def send(self, topic, partition, key, op, row=None, **headers):
        event = {"op": op, "after": row, "source": {"lsn": 7}}
        record = Record(key and json.dumps({"id": key}).encode(), json.dumps(event).encode(), 1_700_000_000_000)
        batch = batch_of([record], [(name.encode(), value.encode()) for name, value in headers.items()])
        with Connection(self.platform.node.port) as broker:
            eventually("a write", lambda: broker.produce_batch(topic, partition, batch)[0] == 0)

    def declare(self, topic):
        self.start()
        return self.create(f"CREATE TABLE t (id INT PRIMARY KEY, note STRING, n INT) WITH (kafka_topic='{topic}', format='JSON', partitions=2,"
                           f" envelope='debezium'); CREATE MATERIALIZED VIEW {topic}_copy AS SELECT * FROM t;")

    def test_partitions_may_overtake_each_other(self):
        self.declare("race")
        self.send("race", 0, 1, "c", {"note": "large", "n": 1})
        self.send("race", 1, 2, "c", {"note": "__debezium_unavailable_value", "n": 2}, **{"__debezium.oldkey": "1"})
        self.assert_rows("SELECT * FROM race_copy;", [[1, "large", 1], [2, None, 2]])
        self.send("race", 0, 1, "d", **{"__debezium.newkey": "2"})
        self.send("race", 1, 3, "c", {"note": "after the truncate", "n": 3})
        self.assert_rows("SELECT id, note FROM race_copy;", [[2, "large"], [3, "after the truncate"]])
        self.send("race", 0, None, "t", **{"__highwater.partition.ends": "topic: 2 1"})
        self.assert_rows("SELECT id FROM race_copy;", [[3]])
        self.send("race", 0, None, "t", **{"__highwater.partition.ends": "topic: 3 3"})
        self.assert_rows("SELECT id FROM race_copy;", [])
        self.send("race", 1, 4, "c", {"note": "before the truncate"})
        self.send("race", 1, 5, "c", {"note": "after it"})
        self.send("race", 1, 5, "d", **{"__highwater.repair": "delete:a-sink"})
        self.send("race", 1, 6, "c", {})
        self.assert_rows("SELECT id FROM race_copy;", [[5], [6]])

    def test_mistakes_are_named(self):
        query = self.declare("bad")
        self.send("bad", 0, 1, "c", {"note": "kept", "n": "007"})
        self.assert_rows("SELECT * FROM bad_copy;", [[1, "kept", None]])
        self.assertRegex(self.explain(query)["lastRecordError"]["message"], "column N: .*bad-0, offset 0")
        self.assertEqual(self.result("SELECT * FROM t EMIT CHANGES LIMIT 1;", {"auto.offset.reset": "earliest"}), [[1, "kept", None]])
        self.write("bad", 0, ('{"id": 1}', {"n": 1}, 1), ('{"id": 1, "part": 2}', None, 1))
        eventually("two skipped records", lambda: self.explain(query)["droppedRecords"]["unreadable"] == 2)
        self.assertIn("PRIMARY KEY", self.explain(query)["lastRecordError"]["message"])
        self.assertIn("from a database", self.refusal("INSERT INTO t VALUES (1, 'a', 1);"))
        self.assertIn("needs a table", self.refusal("CREATE STREAM s (n INT) WITH (kafka_topic='bad', format='JSON', envelope='DEBEZIUM');"))


if __name__ == "__main__":
    unittest.main()
