"""Views over tables that the PostgreSQL source captures equal PostgreSQL's answers."""

import json
import re
import unittest

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.paths import DOCS
from tests.harness.wire.kafka_wire import Connection
from tests.harness.wire.keyed_records import Record, batch_of
from tests.sql.support.results import ResultsTest
from tests.sql.support.server import eventually

OF_JSON, SPENT = re.findall(r"(?ms)^CREATE .*?;\n", (DOCS / "sql/sql-capture.md").read_text())
INFERRED = OF_JSON.replace("'JSON'", "'AVRO'")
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
        self.ksql(INFERRED + SPENT + OF_JSON.replace("TABLE orders", "TABLE json_orders").replace("shop.", "json.") + """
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
        database.run("ALTER TABLE orders ADD fee numeric(10, 2); UPDATE orders SET fee = 1.25, price = 3")
        self.ksql("CREATE MATERIALIZED VIEW seen AS SELECT MIN(price) AS price FROM orders;")
        self.assert_rows("SELECT price FROM seen;", [[3]])
        self.ksql("CREATE MATERIALIZED VIEW fees AS SELECT SUM(fee) AS total FROM orders;")
        self.assert_rows("SELECT total FROM fees;", [[5]])
        database.run("ALTER TABLE orders ALTER fee TYPE numeric(12, 4); UPDATE orders SET fee = 1.2501, price = 4")
        self.assert_rows("SELECT price FROM seen;", [[4]])
        self.assert_rows("SELECT total FROM fees;", [[5.0004]])
        # The registry's default level would refuse each of these.
        database.run("ALTER TABLE orders ALTER fee SET NOT NULL; UPDATE orders SET fee = 2")
        self.assert_rows("SELECT total FROM fees;", [[8]])
        database.run("ALTER TABLE orders ADD size int NOT NULL DEFAULT 1; ALTER TABLE orders ALTER size DROP DEFAULT, ALTER id TYPE bigint;"
                     "UPDATE orders SET fee = 3")
        self.assert_rows("SELECT total FROM fees;", [[12]])

    def check_means_and_a_renamed_column(self, database):
        view = ("CREATE OR REPLACE MATERIALIZED VIEW means {} AS SELECT {} AS mean FROM orders o "
                "WHERE EXISTS (SELECT 1 FROM orders p WHERE p.customer = o.customer);")
        query = self.create(view.format("", "ROUND(AVG(amount), 2)"))
        database.run("INSERT INTO orders VALUES (0, NULL, 1), (1, 'a', 93.48), (2, 'a', 5), (3, 'a', NULL); UPDATE orders SET amount = 126.85 WHERE id = 2")
        self.assert_rows("SELECT mean FROM means;", [[110.17]])
        self.assertFalse(any(self.explain(query)["droppedRecords"].values()))
        database.run("ALTER TABLE orders RENAME amount TO price; UPDATE orders SET price = 2")
        self.assert_rows("SELECT mean FROM means;", [[2]])
        self.ksql(INFERRED.splitlines()[0].replace("CREATE", "CREATE OR REPLACE") + view.format("", "ROUND(AVG(price), 2)"))
        self.assert_rows("SELECT mean FROM means;", [[2]])
        self.ksql("DROP MATERIALIZED VIEW means;")
        self.assertIn("writes to topic 'MEANS_2'", self.ksql(view.format("", "COUNT(*)"))[0]["warnings"][0]["message"])


@unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
class DatabaseTypes(ResultsTest):
    TOKEN = "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"
    JOINED = ("SELECT a.country, COUNT(*) AS n, MAX(LENGTH(a.country)) AS size, MAX(b.code || '|') AS partner "
              "FROM {0} a JOIN {0} b ON a.country = b.code WHERE a.country = 'DE' OR a.code = 'FR' GROUP BY a.country")
    TERMS = ("country = 'DE '", "'DE  ' >= country", "country IN ('DE ', 'é')", "country BETWEEN 'DE ' AND 'DE'", "country = name",
             "CASE country WHEN 'DE ' THEN 'a ' ELSE 'b ' END", "country LIKE 'DE'", "country LIKE 'é__'", "country ILIKE 'de_'",
             "country ~ 'E$'", "LOWER(country) LIKE 'de'", "CAST(country AS VARCHAR) LIKE 'DE'", "CONCAT(country, name, '|')",
             "OCTET_LENGTH(country)", "NULLIF(country, 'DE ') IS NULL", "codes[1] = 'x'", f"token = '{TOKEN}'")

    def test_char_columns_compare_as_in_the_database_in_each_format(self):
        database = self.enterContext(Postgres())
        database.run("CREATE EXTENSION citext; CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE DOMAIN iso AS char(3);"
                     "CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false);"
                     "CREATE TABLE t (code char(5) PRIMARY KEY, country iso, name text, codes char(2)[], token uuid, mail citext, nick text COLLATE loose, mood mood);"
                     f"INSERT INTO t VALUES ('DE', 'DE', 'DE', '{{x}}', '{self.TOKEN}'), ('BY', 'DE', 'DE ', NULL, NULL), ('FR', 'é', '', NULL, NULL);"
                     "UPDATE t SET mail = 'Ann' WHERE code = 'FR'")
        registry, worker = self.platform.start("registry"), self.platform.start("connect", cluster_settings("types"))
        self.start({"ksql.schema.registry.url": registry.url})
        formats = {"avro": "avro.Avro", "protobuf": "protobuf.Protobuf", "json_sr": "json.JsonSchema", "json": None, "bare": None}
        for name, converter in formats.items():
            config = database.source(name, "public.t")
            if header := {"json": "json.Json", "bare": "converters.ByteArray"}.get(name):
                config["header.converter"] = f"org.apache.kafka.connect.{header}Converter"
            for part in ("key.converter", "value.converter"):
                config |= ({part: f"io.confluent.connect.{converter}Converter", f"{part}.schema.registry.url": registry.url} if converter else
                           {part: "org.apache.kafka.connect.json.JsonConverter", f"{part}.schemas.enable": str(name == "json").lower()})
            self.assertEqual(worker.put(f"/connectors/{name}/config", config).status, 201)
        for name, converter in formats.items():
            self.platform.tool("console-consumer", "--topic", f"{name}.public.t", "--from-beginning", "--max-messages", "1",
                               "--formatter-property", "print.value=false")
            columns = "" if converter else "(code STRING PRIMARY KEY, country STRING, mail STRING, nick STRING, mood STRING)"
            created = self.ksql(f"CREATE TABLE {name} {columns} WITH (kafka_topic='{name}.public.t', format='{name if converter else 'json'}', "
                                f"envelope='DEBEZIUM'); CREATE MATERIALIZED VIEW {name}_v AS {self.JOINED.format(name)};")
            self.assert_rows(f"SELECT n FROM {name}_v WHERE country = 'DE ';", [[2]])
            self.assertNotIn("database", str(created[1]["warnings"]))
            self.ksql(f"CREATE MATERIALIZED VIEW {name}_mails AS SELECT COUNT(*) AS n FROM {name} WHERE mail = 'ANN';")
            self.assert_rows(f"SELECT n FROM {name}_mails;", [[1]])
            self.ksql(f"CREATE MATERIALIZED VIEW {name}_best AS SELECT COUNT(*) AS n FROM {name} WHERE mood > mood;")
            self.assert_rows(f"SELECT n FROM {name}_best;", [[0]])
        self.ksql("CREATE MATERIALIZED VIEW whole AS SELECT * FROM avro;")
        terms = ", ".join(f"{term} AS c{number}" for number, term in enumerate(self.TERMS))
        self.ksql(f"CREATE MATERIALIZED VIEW terms AS SELECT code, {terms} FROM (SELECT * FROM avro) a;")
        database.run("INSERT INTO t VALUES ('é', 'DE', 'x'), ('NO', NULL, ''), ('IT', 'DE', ''); DELETE FROM t WHERE code = 'IT'")

        def answer(query):
            return [[first.rstrip(), *rest] for first, *rest in (row.values() for row in database.rows(query))]

        for name in formats:
            self.assert_rows(f"SELECT * FROM {name}_v;", answer(self.JOINED.format("t")))
        database.run("UPDATE t SET code = 'HH' WHERE code = 'BY'")  # ByteArrayConverter cannot write the headers of a new key
        for query in ("SELECT * FROM terms;", f"SELECT code, {terms} FROM whole;"):
            self.assert_rows(query, answer(f"SELECT code, {terms} FROM t"))


class Events(ResultsTest):
    def send(self, topic, partition, key, op, row=None, connector="postgresql", **headers):
        event = {"op": op, "after": row, "source": {"lsn": 7, "connector": connector}}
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
        eventually("the refusal", lambda: "omits a large value" in self.sql.post("/query", {"ksql": "SELECT * FROM race_copy;"}).text)
        self.send("race", 0, 1, "d", **{"__debezium.newkey": "2"})
        self.send("race", 1, 3, "c", {"note": "after the truncate", "n": 3})
        self.assert_rows("SELECT id, note FROM race_copy;", [[2, "large"], [3, "after the truncate"]])
        self.send("race", 0, None, "t", **{"__highwater.partition.ends": "topic: 2 1"})
        self.assert_rows("SELECT id FROM race_copy;", [[3]])
        self.send("race", 0, None, "t", **{"__highwater.partition.ends": "topic: 3 3"})
        self.assert_rows("SELECT id FROM race_copy;", [])
        self.send("race", 1, 4, "c", {"note": "before the truncate"})
        self.send("race", 1, 5, "c", {"note": "after it", "n": 5})
        self.send("race", 1, 5, "d", **{"__highwater.repair": "delete:a-sink"})
        self.send("race", 1, 6, "c", {"note": None, "n": 6})
        self.assert_rows("SELECT id FROM race_copy;", [[5], [6]])

    def test_events_from_before_the_type_header_keep_one_row_per_key(self):
        self.start()
        stated = {"__highwater.types": "types: id=char(3) note=char(3)"}
        table = ("CREATE OR REPLACE TABLE {0} (id STRING PRIMARY KEY, note STRING) WITH (kafka_topic='{1}', format='JSON', partitions=1, envelope='debezium');"
                 "CREATE OR REPLACE MATERIALIZED VIEW {0}_v AS SELECT * FROM {0};")
        self.assertIn("no change event has shown", str(self.ksql(table.format("early", "early"))[0]["warnings"]))
        self.send("early", 0, "a  ", "c", {"note": "x  "}, **stated)
        self.assert_rows("SELECT * FROM early_v;", [["a", "x"]])
        self.platform.tool("topics", "--create", "--topic", "mixed")
        for key in ("a  ", "b  "):
            self.send("mixed", 0, key, "c", {"note": "x  "})
        declared, view = self.ksql(table.format("mixed", "mixed"))
        self.assertIn("RTRIM", str(declared["warnings"]))
        self.send("mixed", 0, "a  ", "u", {"note": "y  "}, **stated)
        eventually("the refusal", lambda: "trailing spaces" in self.sql.post("/query", {"ksql": "SELECT * FROM mixed_v;"}).text)
        self.assertIn("trailing spaces", self.explain(view["commandStatus"]["queryId"])["lastRecordError"]["message"])
        self.ksql(table.format("mixed", "mixed"))
        self.assert_rows("SELECT * FROM mixed_v;", [["a", "y"], ["b", "x"]])
        self.send("mixed", 0, "c", "c", {}, connector="mysql")
        self.ksql(table.format("other", "mixed"))
        self.assertIn("has named its collation", self.refusal("CREATE MATERIALIZED VIEW found AS SELECT id FROM other WHERE note = 'x';"))

    def test_a_table_without_a_definition_fails_at_another_type_or_a_missing_column(self):
        self.declare("other")
        self.send("other", 0, 1, "c", {"note": "9", "n": 1})
        self.assert_rows("SELECT note FROM other_copy;", [["9"]])
        for row, cause in ({"note": 10, "n": 1}, "column NOTE: the database has changed it to a number"), ({"note": "a"}, "column N: the event lacks it"):
            self.send("other", 0, 1, "u", row)
            eventually(cause, lambda cause=cause: cause in self.sql.post("/query", {"ksql": "SELECT * FROM other_copy;"}).text)

    def test_mistakes_are_named(self):
        query = self.declare("bad")
        self.send("bad", 0, 1, "c", {"note": "kept", "n": "007"})
        eventually("the refusal", lambda: "column N: " in self.sql.post("/query", {"ksql": "SELECT * FROM bad_copy;"}).text)
        self.ksql("ALTER TABLE t SET (ON_ERROR='SKIP');")
        self.assertEqual(self.result("SELECT * FROM bad_copy;"), [])
        self.assertRegex(self.explain(query)["lastRecordError"]["message"], "column N: .*bad-0, offset 0")
        self.assertEqual(self.result("SELECT * FROM t EMIT CHANGES LIMIT 1;", {"auto.offset.reset": "earliest"}), [[1, "kept", None]])
        self.write("bad", 0, ('{"id": 1}', {"n": 1}, 1), ('{"id": 1, "part": 2}', None, 1))
        (query,) = (it["id"] for it in self.ksql("SHOW QUERIES;")[0]["queries"] if it["id"].startswith("CST_"))
        eventually("two skipped records", lambda: self.explain(query)["droppedRecords"]["unreadable"] == 2)
        self.assertIn("PRIMARY KEY", self.explain(query)["lastRecordError"]["message"])
        self.assertIn("from a database", self.refusal("INSERT INTO t VALUES (1, 'a', 1);"))
        self.assertIn("needs a table", self.refusal("CREATE STREAM s (n INT) WITH (kafka_topic='bad', format='JSON', envelope='DEBEZIUM');"))


if __name__ == "__main__":
    unittest.main()
