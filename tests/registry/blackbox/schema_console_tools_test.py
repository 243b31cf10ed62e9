"""kafka-avro-console-producer and -consumer, and their forms for Protobuf and JSON Schema."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from tests.harness.paths import BINARY, DOCS
from tests.harness.schema_registry import ok, register
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE

SERIALIZATION = "org.apache.kafka.common.serialization"
ORDER = json.dumps({"type": "record", "name": "Order", "namespace": "shop", "fields": [
    {"name": "id", "type": "long"}, {"name": "note", "type": ["null", "string"], "default": None},
    {"name": "price", "type": "double"}, {"name": "code", "type": "bytes"}]})
FIRST = '{"id":1,"note":{"string":"a"},"price":1.0,"code":"ÿ\\u0000"}'
SECOND = '{"id":2,"note":null,"price":2.5,"code":""}'


class SchemaConsoleTools(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}))
        users = Path(cls.platform.folder, "users.properties")
        users.write_text("ana: secret\n", encoding="utf-8")
        cls.registry = cls.platform.start("registry", {"highwater.login.password.file": users}, auth=("ana", "secret"))
        cls.login = {"schema.registry.url": cls.registry.url, "basic.auth.credentials.source": "USER_INFO", "basic.auth.user.info": "ana:secret"}

    def setUp(self):
        self.topic = self._testMethodName

    def run_tool(self, name, properties, *options, text="", status=0):
        words = [word for key, value in (self.login | properties).items() for word in ("--property", f"{key}={value}")]
        done = subprocess.run([Path(BINARY).with_name(name), "--topic", self.topic, *words, *options], input=text, capture_output=True,
                              encoding="utf-8", timeout=PATIENCE)
        self.assertEqual(done.returncode, status, done.stderr)
        return done

    def produce(self, kind, properties, *lines, status=0):
        done = self.run_tool(f"kafka-{kind}-console-producer", properties, "--broker-list", self.platform.bootstrap, "--timeout", "0",
                             text="".join(line + "\n" for line in lines), status=status)
        self.assertEqual(done.stdout, "")
        return done.stderr

    def consume(self, kind, count, properties=None, *options, status=0):
        done = self.run_tool(f"kafka-{kind}-console-consumer", properties or {}, "--bootstrap-server", self.platform.bootstrap,
                             "--from-beginning", "--max-messages", str(count), *options, status=status)
        return done.stderr if status else done.stdout.splitlines()

    def stored(self):
        return self.platform.tool("consume", self.topic, "--end", errors="surrogateescape").encode(errors="surrogateescape")

    def latest(self, subject):
        return ok(self.registry.get(f"/subjects/{subject}/versions/latest"))

    def test_avro_has_its_json_encoding_and_the_wire_format(self):
        self.assertEqual(self.produce("avro", {"value.schema": ORDER}, FIRST, SECOND), "")
        self.assertEqual(self.consume("avro", 2), [FIRST, SECOND])
        prefix = b"\0" + self.latest(f"{self.topic}-value")["id"].to_bytes(4)
        self.assertTrue(self.stored().startswith(prefix + b"\2\2\2a" + b"\0" * 6 + b"\xf0\x3f\4\xff\0\n"))

    def test_the_commands_of_the_manual(self):
        page = (DOCS / "tools/tools.md").read_text(encoding="utf-8")
        script = page.split("### Records with schemas")[1].split("```sh\n")[1].split("```")[0].replace("localhost:9092", self.platform.bootstrap)
        environment = os.environ | {"PATH": f"{Path(BINARY).parent}:{os.environ['PATH']}",
                                    "HIGHWATER_REGISTRY_URL": self.registry.url.replace("://", "://ana:secret@")}
        self.assertEqual(subprocess.check_output(["bash", "-ec", script], env=environment, text=True, timeout=PATIENCE), '{"id":1}\n')

    def test_keys_headers_nulls_and_ids(self):
        schema = Path(self.platform.folder, "value.avsc")
        schema.write_text('["null", "int"]\r\n', encoding="utf-8-sig")
        self.produce("avro", {"key.schema": '"string"', "value.schema.file": schema, "parse.key": "true", "key.separator": "|",
                              "parse.headers": "true", "null.marker": "-"}, 'h:1,i:-\t"k"|{"int":7}', '-\t-|-', '-\t"k"|null')
        key, value = (self.latest(f"{self.topic}-{part}")["id"] for part in ("key", "value"))
        shown = dict.fromkeys(("print.key", "print.headers", "print.offset", "print.schema.ids"), "true")
        self.assertEqual(self.consume("avro", 3, shown | {"key.separator": "|", "schema.id.separator": "@", "null.literal": "-"}),
                         [f'Offset:0|h:1,i:-|"k"@{key}|7@{value}', "Offset:1|NO_HEADERS|-@-|-@null", f'Offset:2|NO_HEADERS|"k"@{key}|-@null'])

    def test_keys_without_a_schema(self):
        keys = {"value.schema": '"string"', "parse.key": "true", "key.serializer": f"{SERIALIZATION}.ShortSerializer", "null.marker": "-"}
        self.assertIn("line 3: the key is not a whole number of 16 bits", self.produce("avro", keys, '-32768\t"a"', '-\t"b"', '32768\t"c"', status=1))
        self.assertEqual(self.consume("avro", 2, {"print.key": "true"}, "--key-deserializer", f"{SERIALIZATION}.ShortDeserializer"),
                         ['-32768\t"a"', 'null\t"b"'])
        self.assertRegex(self.consume("avro", 2, {"print.key": "true"}, status=1), "Unknown magic byte!.*key.deserializer=")
        self.assertIn("ClassNotFoundException", self.consume("avro", 2, {"key.deserializer": "Nothing"}, status=1))

    def test_a_wrong_line_stops_and_the_earlier_ones_are_written(self):
        self.assertIn("Stopped at line 1", self.produce("avro", {"value.schema": ORDER}, "{}", status=1))
        self.assertEqual(self.registry.get(f"/subjects/{self.topic}-value/versions").status, 404)
        errors = self.produce("avro", {"value.schema": ORDER, "value.shema": "hidden"}, *[SECOND] * 3000, SECOND.replace("note", "nte"), FIRST, status=1)
        self.assertRegex(errors, r"Warning: the property value.shema is unknown.*\n.*Stopped at line 3001: .*nte")
        self.assertNotIn("hidden", errors)
        self.assertEqual(self.platform.tool("get-offsets", "--topic", self.topic), f"{self.topic}:0:3000\n")

    def test_existing_schemas_and_subject_names(self):
        fixed = {"auto.register": "false", "value.subject.name.strategy": "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"}
        self.assertIn(f"{self.topic}-shop.Order", self.produce("avro", fixed | {"value.schema": ORDER}, FIRST, status=1))
        first = ok(register(self.registry, f"{self.topic}-shop.Order", ORDER))["id"]
        wider = json.loads(ORDER)
        wider["fields"].append({"name": "count", "type": "int", "default": 5})
        second = ok(register(self.registry, f"{self.topic}-shop.Order", json.dumps(wider)))["id"]
        self.produce("avro", fixed | {"value.schema.id": first}, SECOND)
        self.produce("avro", fixed | {"value.schema": ORDER, "use.latest.version": "true"}, SECOND)
        self.produce("avro", {"auto.register.schemas": "false", "use.schema.id": first,
                              "value.schema.id.serializer": "io.confluent.kafka.serializers.schema.id.HeaderSchemaIdSerializer"}, SECOND)
        guid = ok(self.registry.get(f"/schemas/ids/{first}"))["guid"]
        self.assertEqual(self.consume("avro", 3, {"print.schema.ids": "true"}),
                         [f"{SECOND}\t{first}", f'{SECOND[:-1]},"count":5}}\t{second}', f"{SECOND}\t{guid}"])
        self.assertEqual(self.registry.get(f"/subjects/{self.topic}-value/versions").status, 404)

    def test_protobuf_with_a_reference_and_a_second_message(self):
        ok(register(self.registry, "item", 'syntax = "proto3"; message Item { int64 unit_count = 1; }', schemaType="PROTOBUF"))
        schema = 'syntax = "proto3"; import "item.proto"; message A {} message B { map<string, Item> by_name = 1; string first_name = 2; }'
        self.produce("protobuf", {"value.schema": schema, "value.schema.full.name": "B",
                                  "value.refs": '[{"name":"item.proto","subject":"item","version":1}]'}, '{"by_name":{"unitCount":{"unitCount":3}}}')
        self.assertEqual(self.stored()[5:7], b"\2\2")
        self.assertEqual(self.consume("protobuf", 1), ['{"byName":{"unitCount":{"unitCount":"3"}},"firstName":""}'])
        self.assertEqual(self.consume("protobuf", 1, {"preserve.json.field.name": "true"}), ['{"by_name":{"unitCount":{"unit_count":"3"}},"first_name":""}'])
        self.assertIn("is PROTOBUF, not AVRO", self.consume("avro", 1, status=1))

    def test_json_schema_validates_both_ways(self):
        schema, lax = {"value.schema": '{"type":"object","properties":{"n":{"type":"integer"}}}'}, {"json.fail.invalid.schema": "false"}
        self.produce("json-schema", schema | lax, '{"n": "x"}')
        self.assertIn("Stopped at line 2", self.produce("json-schema", schema, '{"n": 1}', '{"n": "y"}', status=1))
        self.assertEqual(self.consume("json-schema", 2, lax), ['{"n":"x"}', '{"n":1}'])
        self.assertIn("Error deserializing the value", self.consume("json-schema", 2, status=1))
        self.assertEqual(self.consume("json-schema", 2, {}, "--skip-message-on-error"), ['{"n":1}'])

    def test_wrong_properties_are_named(self):
        for properties, words in (({}, "Must provide the value schema"), ({"value.schema": "{"}, "Error parsing the value schema"),
                                  ({"value.schema": ORDER, "parse.key": "true"}, "Must provide the key schema"),
                                  ({"value.schema": ORDER, "value.refs": "{}"}, "value.refs must be a list"),
                                  ({"value.schema": ORDER, "value.rule.set": "{}"}, "value.rule.set is not supported"),
                                  ({"value.schema.id": "999999"}, "Error retrieving schema for id 999999"),
                                  ({"value.schema": ORDER, "basic.auth.user.info": "ana:wrong"}, "Error registering the schema")):
            self.assertIn(words, self.produce("avro", properties, FIRST, status=1))


if __name__ == "__main__":
    unittest.main()
