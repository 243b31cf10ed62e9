"""NULL, early dates and microseconds survive each converter that has a schema, with default settings."""

import json
import struct
import subprocess
import unittest

from tests.harness.connect.connect_api import JSON, STRING
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.paths import BINARY
from tests.harness.schema_registry import record, register
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE

CONVERTERS = {"json": JSON, "avro": "io.confluent.connect.avro.AvroConverter", "protobuf": "io.confluent.connect.protobuf.ProtobufConverter",
              "json_schema": "io.confluent.connect.json.JsonSchemaConverter"}
# The type of a column, and its values beside NULL.
COLUMNS = {"n": ("int DEFAULT 7", "0", "10"), "word": ("text DEFAULT 'x'", "''", "'a'"), "flag": ("bool", "false", "true"), "raw": ("bytea", "''", "'\\x00'"),
           "price": ("numeric(6, 2)", "0", "-1.25"), "ratio": ("float8", "0", "0.1"), "list": ("int[]", "'{}'", "'{0}'"),
           "day": ("date", "'1970-01-01'", "'0001-01-01'"), "clock": ("time", "'00:00'", "'23:59:59.999999'"),
           "at": ("timestamp", "'1970-01-01'", "'0001-01-01 00:00:00.000001'"), "instant": ("timestamptz", "'1970-01-01Z'", "'1582-10-10 01:02:03.456789Z'")}


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


@unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
class Converters(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.database = cls.enterClassContext(Postgres())
        cls.platform = cls.enterClassContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}))
        cls.registry = cls.platform.start("registry")
        cls.lab = Lab(cls.platform.bootstrap, cls.platform.start("connect", worker_settings("converters")))

    def tearDown(self):
        self.lab.delete_all()

    def converter(self, name):
        return {"value.converter": CONVERTERS[name]} | ({} if name == "json" else {"value.converter.schema.registry.url": self.registry.url})

    def rows(self, table, count):
        self.lab.wait(f"the rows of {table}", lambda: self.database.run(f"SELECT count(*) FROM {table}").strip() == str(count))
        return self.database.rows(f"SELECT * FROM {table} ORDER BY id")

    def test_a_copy_is_equal_through_each_converter(self):
        columns = ", ".join(f"{name} {column[0]}" for name, column in COLUMNS.items())
        rows = [["NULL"] * len(COLUMNS), *([column[place] for column in COLUMNS.values()] for place in (1, 2))]
        self.database.run(f"CREATE TABLE t (id int PRIMARY KEY, {columns});" +
                          "".join(f"INSERT INTO t VALUES ({n}, {', '.join(row)});" for n, row in enumerate(rows)))
        renamed = {"transforms": "row,name", "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState",
                   "transforms.name.type": "SetSchemaMetadata$Value", "transforms.name.schema.name": "Row"}
        cases = [(name, name, {}) for name in CONVERTERS] + [(f"flat_{name}", name, renamed) for name in CONVERTERS]
        for table, name, transforms in cases:
            self.database.run(f"CREATE TABLE copy_{table} (LIKE t INCLUDING ALL)")
            self.lab.create(table, self.database.source(table, "public.t") | self.converter(name) | transforms)
            self.lab.create(f"copy_{table}", self.database.change_event_sink(f"copy_{table}") | self.converter(name) | {"topics": f"{table}.public.t"})
        for table, _, _ in cases:
            with self.subTest(table):
                self.assertEqual(self.rows(f"copy_{table}", len(rows)), self.rows("t", len(rows)))

    def test_an_applications_microseconds_reach_a_table(self):
        micros = 1_709_528_767_123_456
        moment = b"\x08" + varint(micros // 10**6) + b"\x10" + varint(micros % 10**6 * 1000)
        proto = 'syntax = "proto3"; import "google/protobuf/timestamp.proto"; message M { int32 id = 1; google.protobuf.Timestamp at = 2; }'
        cases = {"avro": (record(id="int", at={"type": "long", "logicalType": "timestamp-micros"}), b"\x02" + varint(2 * micros)),
                 "protobuf": (proto, b"\x00\x08\x01\x12" + varint(len(moment)) + moment)}
        for name, (schema, body) in cases.items():
            topic = f"times_{name}"
            schema_id = register(self.registry, f"{topic}-value", schema, schemaType=name.upper()).json()["id"]
            subprocess.run(["kcat", "-P", "-D", "\x1e\x1e", "-b", self.lab.bootstrap, "-t", topic],
                           input=struct.pack(">bi", 0, schema_id) + body, check=True, timeout=PATIENCE)
            self.database.run(f"CREATE TABLE {topic} (id int, at timestamp)")
            self.lab.create(topic, self.database.sink() | self.converter(name) | {"topics": topic, "insert.mode": "insert", "delete.enabled": "false"})
            with self.subTest(name):
                self.assertEqual(self.rows(topic, 1), [{"id": 1, "at": "2024-03-04T05:06:07.123456"}])

    def test_an_outbox_payload_keeps_what_has_no_type_and_gets_its_type_later(self):
        payloads = [{"cart": 1, "items": [], "note": None, "more": {}}, {"cart": 2, "items": [{"n": 1}], "note": "x", "more": {}}]
        self.database.run("CREATE TABLE outbox (id int PRIMARY KEY, aggregatetype text, aggregateid text, payload json);" +
                          "".join(f"INSERT INTO outbox VALUES ({n}, 'cart', 'a', '{json.dumps(payload)}');" for n, payload in enumerate(payloads)))
        converters = {name: self.converter(name) for name in ("json", "avro")}
        converters["plain"] = converters["json"] | {"value.converter.schemas.enable": "false"}
        for name, converter in converters.items():
            self.lab.create(f"outbox_{name}", self.database.source(f"outbox_{name}", "public.outbox") | converter | {
                "key.converter": STRING, "transforms": "o", "transforms.o.type": "io.debezium.transforms.outbox.EventRouter",
                "transforms.o.table.expand.json.payload": "true", "transforms.o.route.topic.replacement": f"carts_{name}"})
        self.assertEqual([json.loads(entry["payload"]) for entry in self.lab.wait_for_records("carts_plain", 2)], payloads)
        self.assertEqual([json.loads(entry["payload"])["payload"] for entry in self.lab.wait_for_records("carts_json", 2)], payloads)
        self.lab.wait("the second schema", lambda: self.registry.get("/subjects/carts_avro-value/versions").json() == [1, 2])


if __name__ == "__main__":
    unittest.main(verbosity=2)
