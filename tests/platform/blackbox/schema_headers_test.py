"""Which schema a reader uses for a record: GUIDs in record headers, and schemas that only look equal."""

import unittest
import uuid
from typing import Any

from tests.harness.schema_registry import record
from tests.harness.waiting import PATIENCE, until
from tests.rest.support.proxy import ProxyTest, b64, v2


class SchemaHeaders(ProxyTest):
    def header(self, topic: str, part: str, schema: str) -> dict[str, str]:
        guid = self.ok(self.registry.post(f"/subjects/{topic}-{part}/versions", {"schema": schema}))["guid"]
        return {"key": f"__{part}_schema_id", "value": b64(b"\x01" + uuid.UUID(guid).bytes)}

    def test_sql_reads_guids_in_headers_and_does_not_pass_them_on(self) -> None:
        def rows(query: str) -> list[Any]:
            return [each["row"]["columns"] for each in self.ok(sql.post("/query", {"ksql": query})) if "row" in each]

        def run(statements: str) -> None:
            self.ok(sql.post("/ksql", {"ksql": statements, "streamsProperties": {"auto.offset.reset": "earliest"}}))

        topic, copy = self.topic(), self.topic()
        trace = {"key": "trace", "value": b64(b"t")}
        headers = [self.header(topic, "key", '"int"'), trace, self.header(topic, "value", record("R", **dict.fromkeys("abcdef", "int")))]
        # The second value also looks like the prefix of the id 1.
        records = [{"key": b64(key), "value": b64(value), "headers": headers} for key, value in ((b"\x02", b"\x0e" * 6), (b"\x04", b"\0\0\0\0\x01\x10"))]
        self.ok(self.rest.post(f"/topics/{topic}", {"records": records}, v2("binary")))
        sql = self.platform.start("sql-server", {"ksql.schema.registry.url": self.registry.url, "ksql.streams.state.dir": f"{self.platform.folder}/state"})
        run(f"CREATE STREAM s (k INT KEY, f INT) WITH (KAFKA_TOPIC='{topic}', FORMAT='AVRO');")
        self.assertEqual(rows("SELECT * FROM s;"), [[1, 7], [2, 8]])
        self.assertIn('"f":7', sql.post("/query", {"ksql": f"PRINT '{topic}' FROM BEGINNING LIMIT 1;"}).text)

        run(f"CREATE STREAM c WITH (KAFKA_TOPIC='{copy}') AS SELECT k, f + 1 AS g FROM s;")
        path = self.consumer(copy, "avro")
        copied: list[Any] = []
        until(PATIENCE, "the copy", lambda: copied.extend(self.ok(self.rest.get(f"{path}/records?headers=true"))) or len(copied) == 2)
        self.assertEqual([(each["value"], each["headers"]) for each in copied], [({"G": {"int": g}}, [trace]) for g in (8, 9)])

        run(f"CREATE TABLE t (k INT PRIMARY KEY, f INT) WITH (KAFKA_TOPIC='{topic}', FORMAT='AVRO'); DELETE FROM t WHERE k = 1;")
        path = self.consumer(topic, "avro")
        self.assertEqual([(each["key"], each["value"]) for each in self.read(path, 4)[2:]], [(1, None)] * 2)

    def test_the_proxy_drops_the_header_of_what_it_encodes(self) -> None:
        topic, schema = self.topic(), record("R", a="int")
        stale = self.header(topic, "value", schema)
        self.ok(self.rest.post(f"/topics/{topic}", {"value_schema": schema, "records": [{"value": {"a": 1}, "headers": [stale]}]}, v2("avro")))
        self.ok(self.rest.post(f"{self.v3}/topics/{topic}/records", {"value": {"data": {"a": 2}}, "headers": [{"name": stale["key"], "value": stale["value"]}]}))
        self.assertEqual([each["value"] for each in self.read(self.consumer(topic, "avro"), 2)], [{"a": 1}, {"a": 2}])

    def test_another_enum_default_is_another_schema(self) -> None:
        texts = [f"message M {{ optional E e = 1; }} enum E {{ {constants} }}" for constants in ("A = 1; B = 2;", "B = 2; A = 1;")]
        self.assertNotEqual(*(self.register("enums", text, "PROTOBUF") for text in texts))


if __name__ == "__main__":
    unittest.main()
