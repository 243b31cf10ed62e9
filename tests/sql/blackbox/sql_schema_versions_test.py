"""Records of other versions of an Avro or Protobuf schema, and NULL in the topic of a view."""

import json
import struct
import time
import unittest

from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection
from tests.harness.wire.keyed_records import Record, batch_of
from tests.sql.support.server import SqlTest, eventually


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def longs(*numbers):
    return b"".join(varint(2 * it) for it in numbers)


def field(number, value):
    return varint(number << 3) + varint(value)


def avro(**fields):
    return {"schema": json.dumps({"type": "record", "name": "Sale", "fields": [{"name": name} | it for name, it in fields.items()]})}


def protobuf(fields):
    return {"schemaType": "PROTOBUF", "schema": f'syntax = "proto3"; message Sale {{ {fields} }}'}


INT = {"type": "int"}


class SchemaVersions(SqlTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.registry = cls.platform.start("registry")

    def setUp(self):
        super().setUp()
        self.start({"ksql.schema.registry.url": self.registry.url})

    def write(self, topic, schema, *payloads):
        self.platform.tool("topics", "--create", "--if-not-exists", "--topic", topic, "--partitions", "1")
        response = self.registry.post(f"/subjects/{topic}-value/versions", schema)
        self.assertEqual(response.status, 200, response)
        prefix = struct.pack(">bi", 0, response.json()["id"]) + b"\0" * ("schemaType" in schema)
        batch = batch_of([Record(b"%d" % n, prefix + it, int(time.time() * 1000)) for n, it in enumerate(payloads)])
        with Connection(self.platform.node.port) as broker:
            until(PATIENCE, "a write", lambda: broker.produce_batch(topic, 0, batch)[0] == 0)

    def stream(self, name, topic, kind, columns=""):
        self.ksql(f"CREATE STREAM {name} {columns} WITH (kafka_topic='{topic}', value_format='{kind}');")

    def test_older_avro_records_get_the_default_and_the_unit_of_the_source(self):
        millis, micros = ({"type": {"type": "long", "logicalType": f"timestamp-{it}"}} for it in ("millis", "micros"))
        self.write("sales", avro(price=INT, sold=millis), longs(10, 7), longs(20, 7))
        self.stream("early", "sales", "AVRO")
        self.write("sales", avro(price=INT, sold=micros, qty=INT | {"default": 1}), longs(30, 7000, 2))
        self.stream("inferred", "sales", "AVRO")
        self.stream("declared", "sales", "AVRO", "(price DOUBLE, qty BIGINT)")
        self.ksql("ALTER STREAM early ADD COLUMN qty INT;")
        self.ksql("CREATE SOURCE TABLE latest (id STRING PRIMARY KEY) WITH (kafka_topic='sales', value_format='AVRO');")
        self.ksql("CREATE MATERIALIZED VIEW revenue AS SELECT SUM(price * qty) AS total FROM inferred;")
        self.assert_rows("SELECT total FROM revenue;", [[90]])
        self.assert_rows("SELECT price, qty FROM latest;", [[20, 1], [30, 2]])
        for name in ("early", "inferred", "declared"):
            self.assertEqual(self.rows(f"SELECT price, qty FROM {name};"), [[10, 1], [20, 1], [30, 2]])
        for name in ("early", "inferred"):
            first, *others = self.rows(f"SELECT sold FROM {name};")
            self.assertEqual(others, [first, first])

    def test_a_renamed_field_is_read_under_both_names(self):
        for kind, before, after, encode in (("AVRO", avro(cents=INT), avro(amount=INT | {"aliases": ["cents"]}), longs),
                                            ("PROTOBUF", protobuf("int32 cents = 1;"), protobuf("int32 amount = 1;"), lambda n: field(1, n))):
            with self.subTest(kind):
                self.write(kind, before, encode(10))
                self.stream(f"old_{kind}", kind, kind)
                self.stream(f"wide_{kind}", kind, kind, "(cents BIGINT)")
                self.ksql(f"CREATE MATERIALIZED VIEW running_{kind} AS SELECT SUM(cents) AS total FROM old_{kind};")
                self.assert_rows(f"SELECT total FROM running_{kind};", [[10]])
                self.write(kind, after, encode(20))
                self.stream(f"new_{kind}", kind, kind)
                self.assertEqual(self.rows(f"SELECT amount FROM new_{kind};"), [[10], [20]])
                self.assertEqual(self.rows(f"SELECT cents FROM wide_{kind};"), [[10], [20]])
                self.assert_rows(f"SELECT total FROM running_{kind};", [[30]])

    def test_a_uint64_is_its_number_or_an_error(self):
        self.write("hashes", protobuf("uint64 n = 1;"), field(1, 2 ** 64 - 1))
        self.stream("signed", "hashes", "PROTOBUF")
        self.ksql("CREATE MATERIALIZED VIEW too_narrow AS SELECT MAX(n) AS high FROM signed;")
        eventually("the remedy", lambda: "DECIMAL(20, 0)" in self.sql.post("/query-stream", {"sql": "SELECT high FROM too_narrow;"}).text)
        self.stream("hashes", "hashes", "PROTOBUF", "(n DECIMAL(20, 0))")
        self.assertEqual(self.rows("SELECT n FROM hashes;"), [[2 ** 64 - 1]])
        self.ksql(f"INSERT INTO hashes (n) VALUES (CAST('{2 ** 63}' AS DECIMAL(20, 0)));")
        self.ksql("CREATE MATERIALIZED VIEW extremes AS SELECT MIN(n) AS low, MAX(n) AS high FROM hashes;")
        self.assert_rows("SELECT low, high FROM extremes;", [[2 ** 63, 2 ** 64 - 1]])

    def test_a_view_over_a_view_sees_null_in_every_format(self):
        self.ksql("CREATE TABLE items (id INT PRIMARY KEY, n INT, s STRING, a ARRAY<INT>) WITH (kafka_topic='items', format='JSON', partitions=1);"
                  "INSERT INTO items (id) VALUES (1); INSERT INTO items VALUES (2, 0, '', ARRAY[0, CAST(NULL AS INT)]);")
        rows = [[1, None, None, None], [2, 0, "", [0, None]]]
        for kind in ("PROTOBUF", "PROTOBUF_NOSR", "AVRO", "JSON_SR", "DELIMITED"):
            with self.subTest(kind):
                columns = "id, n, s" if kind == "DELIMITED" else "id, n, s, a"
                for _ in range(2):
                    self.ksql(f"CREATE OR REPLACE MATERIALIZED VIEW inner_{kind} WITH (value_format='{kind}') AS SELECT {columns} FROM items;")
                self.ksql(f"CREATE MATERIALIZED VIEW outer_{kind} WITH (value_format='JSON') AS SELECT {columns} FROM inner_{kind};")
                self.assert_rows(f"SELECT {columns} FROM outer_{kind};", [it[:columns.count(",") + 1] for it in rows])

    def test_a_view_inherits_protobuf_with_null_unless_its_topic_has_another_format(self):
        self.write("readings", protobuf("int32 k = 1; optional int32 v = 2;"), field(1, 1), field(1, 2) + field(2, 10))
        self.stream("readings", "readings", "PROTOBUF")
        select = "AS SELECT k, MAX(v) AS m FROM readings GROUP BY k;"
        self.ksql(f"CREATE MATERIALIZED VIEW highest {select} CREATE MATERIALIZED VIEW summary AS SELECT AVG(m) AS a, COUNT(m) AS n FROM highest;")
        self.assert_rows("SELECT a, n FROM summary;", [[10, 1]])
        self.platform.tool("topics", "--create", "--topic", "kept", "--partitions", "1")
        self.registry.post("/subjects/kept-value/versions", {"schemaType": "PROTOBUF", "schema": 'syntax = "proto3"; message ConnectDefault1 { int32 M = 1; }'})
        self.ksql(f"CREATE MATERIALIZED VIEW kept WITH (kafka_topic='kept') {select}")
        self.assertEqual(self.registry.get("/subjects/kept-value/versions").json(), [1])

    def test_a_view_does_not_inherit_a_format_without_null(self):
        self.ksql("CREATE STREAM plain (k STRING KEY, v INT) WITH (kafka_topic='plain', format='KAFKA', partitions=1);")
        select = "AS SELECT k, MAX(v) AS m FROM plain GROUP BY k;"
        self.assertIn("a NULL removes the row", self.refusal(f"CREATE MATERIALIZED VIEW top_value {select}"))
        self.ksql(f"CREATE MATERIALIZED VIEW top_value WITH (value_format='KAFKA') {select}")


if __name__ == "__main__":
    unittest.main()
