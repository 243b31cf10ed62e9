"""What the REST proxy must do as Confluent's does, and schema ids in contexts for every reader."""

import json
import os
import unittest
from typing import Any

from tests.harness.connect.connect_api import SINK, cluster_settings, create, wait_for_lines
from tests.harness.paths import BINARY
from tests.harness.schema_registry import record
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.rest.support.proxy import ProxyTest, b64, v2


class DropIn(ProxyTest):
    def produce(self, topic: str, embedding: str, *values: Any, **more: Any) -> Any:
        return self.rest.post(f"/topics/{topic}", {"records": [{"value": value} for value in values]} | more, v2(embedding))

    def test_every_reader_finds_an_id_in_the_context_of_its_topic(self) -> None:
        other, topic = self.topic(), self.topic()
        self.register("part", record("Part", wrong="int"))
        taken = self.register(f"{other}-value", record("First", first="int"))
        self.register(":.team:part", record("Part", stock="int"))
        self.ok(self.registry.put(f"/mode/:.team:{topic}-value", {"mode": "IMPORT"}))
        stock = {"schema": record("Stock", part="Part"), "references": [{"name": "Part", "subject": "part", "version": 1}], "id": taken, "version": 1}
        self.ok(self.registry.post(f"/subjects/:.team:{topic}-value/versions", stock))
        for name in (other, topic):
            self.ok(self.produce(name, "binary", b64(taken.to_bytes(5, "big") + b"\x0e")))
        expected, url = {"part": {"stock": 7}}, self.registry.url

        path = self.consumer(topic, "avro")
        self.ok(self.rest.post(f"{path}/subscription", {"topics": [other, topic]}), 204)
        self.assertEqual({each["topic"]: each["value"] for each in self.read(path, 2)}, {other: {"first": 7}, topic: expected})
        self.assertEqual(json.loads(self.platform.tool("consume", topic, "-e", "--schema", "--registry", url)), expected)

        console = self.platform.start("console", {"schema.registry.url": url})
        found = self.ok(console.post(f"/api/topics/{topic}/search", {}))["records"]
        self.assertEqual([json.loads(each["value"]["text"]) for each in found], [expected])

        sql = self.platform.start("sql-server", {"ksql.schema.registry.url": url, "ksql.streams.state.dir": f"{self.platform.folder}/state"})
        self.assertIn("stock", sql.post("/query", {"ksql": f"PRINT '{topic}' FROM BEGINNING LIMIT 1;"}).text)
        self.ok(sql.post("/ksql", {"ksql": f"CREATE STREAM s WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID={taken});"}))
        self.assertIn('{"stock":7}', sql.post("/query", {"ksql": "SELECT * FROM s;"}).text)

        file = os.path.join(self.platform.folder, "stock.txt")
        worker = self.platform.start("connect", cluster_settings("contexts") | {"highwater.file.allowed.paths": self.platform.folder})
        create(worker, "stock", {"connector.class": SINK, "topics": topic, "file": file, "value.converter.schema.registry.url": url,
                                 "value.converter": "io.confluent.connect.avro.AvroConverter"})
        self.assertIn("stock=7", wait_for_lines(file, 1)[0])
        self.assertEqual(json.loads(self.platform.tool("group", "show", "contexts", "-o", "json"))["members"], 1)

    def test_only_a_request_without_a_body_commits_the_position(self) -> None:
        topic = self.topic()
        self.ok(self.produce(topic, "json", 1, 2, 3))
        path = self.consumer(topic, **{"auto.commit.enable": "false"})
        self.read(path, 3)
        self.ok(self.rest.post(f"{path}/offsets", {"offsets": []}))
        for body in ("{}", '{"offsets":null}'):
            self.fails(self.rest.post(f"{path}/offsets", body), 422, "no body")
        self.assertEqual(self.ok(self.rest.get(f"{path}/offsets"))["offsets"], [])
        self.ok(self.rest.post(f"{path}/offsets"))
        self.assertEqual(self.ok(self.rest.get(f"{path}/offsets"))["offsets"][0]["offset"], 3)

    def test_v3_needs_data_and_takes_seconds(self) -> None:
        topic = self.topic()
        path, key = f"{self.v3}/topics/{topic}/records", {"type": "STRING", "data": "k"}
        for body in ({"key": key, "value": {"type": "JSON"}}, {"key": key, "value": {}}, {"key": {"type": "STRING"}, "value": key}):
            self.fails(self.rest.post(path, body), 400, "'data' is missing")
        for timestamp in (1612552482000, -1, "NaN"):
            self.fails(self.rest.post(path, {"timestamp": timestamp, "value": key}), 400, "timestamp")
        for timestamp in (1612552482, 1612552482.007):
            self.ok(self.rest.post(path, {"timestamp": timestamp, "key": key, "value": {"type": "JSON", "data": None}}))
        self.assertEqual([(each["timestamp"], each["value"]) for each in self.stored(topic)], [(1612552482000, None), (1612552482007, None)])

    def test_v2_has_headers_and_timestamps_on_request(self) -> None:
        topic = self.topic()
        headers = [{"key": "a", "value": b64(b"\xfe")}, {"key": "a", "value": None}, {"key": "b", "value": ""}]
        records = [{"value": 1, "timestamp": 5, "headers": headers}, {"value": 2, "timestamp": "1970-01-01T00:00:01Z"}]
        for bad in ({"headers": [{"key": "a", "value": "%"}]}, {"headers": "a"}, {"headers": [{"value": ""}]}, {"timestamp": -1}):
            self.fails(self.rest.post(f"/topics/{topic}", {"records": [*records, bad]}, v2("json")), 422, "records[2]")
        self.ok(self.rest.post(f"/topics/{topic}", {"records": records}, v2("json")))
        path = self.consumer(topic)
        self.assertEqual([(each["timestamp"], each["headers"]) for each in self.read(path, 2, query="?headers=true&timestamps=true")],
                         [(5, headers), (1000, [])])
        self.ok(self.rest.post(f"{path}/positions/beginning", {"partitions": [{"topic": topic, "partition": 0}]}), 204)
        self.assertEqual(set(self.read(path, 2)[0]), {"topic", "key", "value", "partition", "offset"})

    def test_schemas_accept_and_print_what_confluent_does(self) -> None:
        pattern = '{"type":"string","pattern":"^(?!admin)[a-z]+$"}'
        proto = 'syntax = "proto3"; message M { int32 n = 1; string s = 2; }'
        for embedding, schema, refused, sent, read in (
                ("protobuf", proto, {"n": "x"}, {"n": 0, "s": "x"}, {"n": 0, "s": "x"}),
                ("jsonschema", '{"type":"string","format":"date-time"}', "yesterday", "2024-03-04T00:00:00Z", "2024-03-04T00:00:00Z"),
                ("jsonschema", pattern, "admin", "guest", "guest"),
                ("avro", record(a="int"), {"a": 1, "extra": 2}, {"a": 1}, {"a": 1})):
            topic = self.topic()
            self.fails(self.produce(topic, embedding, refused, value_schema=schema), 42203)
            self.ok(self.produce(topic, embedding, sent, value_schema=schema))
            self.assertEqual([each["value"] for each in self.read(self.consumer(topic, embedding), 1)], [read])

    def test_half_of_a_surrogate_pair_is_stored_and_delivered(self) -> None:
        topic, value = self.topic(), {"a": "\ud83d"}
        self.ok(self.produce(topic, "json", value))
        self.ok(self.rest.post(f"/events/{topic}?key_field=a", value))
        self.ok(self.rest.post(f"{self.v3}/topics/{topic}/records", {"key": {"type": "STRING", "data": "\ud83d"}, "value": {"type": "JSON", "data": value}}))
        self.assertEqual([each["value"] for each in self.read(self.consumer(topic), 3)], [value] * 3)
        self.assertEqual([each["key"] for each in self.stored(topic)], [None, "\ufffd", "\ufffd"])

    def test_schema_commands_take_comments_and_print_json(self) -> None:
        def schema(*words: str, text: str = "") -> Any:
            done = self.platform.command("schema", *words, "--url", self.registry.url, "-o", "json", input=text)
            self.assertEqual(done.returncode, 0, done.stderr)
            return json.loads(done.stdout)

        commented = '// an order\n{"type":"object","properties":{"id":{"type":"integer"}}}'
        schema("register", "commented", "-", text=commented)
        schema("register", "noted", "-", text="/* a message with no syntax */ " + record(a="int"))
        self.assertEqual(schema("describe", "commented")["schemaType"], "JSON")
        self.assertTrue(schema("check", "commented", "-", text=commented)["is_compatible"])
        self.assertLessEqual({"commented", "noted"}, {each["subject"] for each in schema("list")})

    def test_acls_need_an_authorizer(self) -> None:
        lending = self.start_proxy({"highwater.rest.acls.as.service": "true"})
        self.fails(lending.get(f"{self.v3}/acls"), 40002, "Authorizer")

    def test_the_proxy_does_not_lend_its_rights_on_acls_by_default(self) -> None:
        for method, path in (("GET", "acls"), ("POST", "acls"), ("DELETE", "acls"), ("POST", "acls:batch")):
            self.fails(self.rest.request(method, f"{self.v3}/{path}"), 40301, "login", "highwater.rest.acls.as.service")


class Acls(ProxyTest):
    secure = True

    def test_acls_are_created_found_and_deleted(self) -> None:
        def names(query: str, method: str = "GET") -> list[str]:
            return [each["resource_name"] for each in self.ok(self.rest.request(method, f"{path}?{query}"))["data"]]

        path = f"{self.v3}/acls"
        acl = {"resource_type": "TOPIC", "resource_name": "orders", "pattern_type": "LITERAL", "principal": "User:a b&c", "host": "*",
               "operation": "READ", "permission": "ALLOW"}
        for change in ({"operation": "ANY"}, {"pattern_type": "MATCH"}, {"host": None}, {"resource_name": ""}, {"permission": "UNKNOWN"}):
            self.fails(self.rest.post(path, acl | change), 400, *change)
            self.fails(self.rest.post(f"{path}:batch", {"data": [acl | {"resource_name": "never"}, acl | change]}), 400, "data[1]")
        with self.rest.open("POST", path, acl) as created:
            self.assertEqual(created.status, 201)
            location = created.headers["Location"]
        more = [{"resource_name": "or", "pattern_type": "prefixed"}, {"resource_name": "*"}, {"resource_name": "readers", "resource_type": "GROUP"}]
        self.ok(self.rest.post(f"{path}:batch", {"data": [acl | change for change in more]}), 204)
        until(PATIENCE, "the ACLs", lambda: names("") == ["*", "or", "orders", "readers"])
        cluster = self.v3.rpartition("/")[2]
        self.assertEqual(self.ok(self.rest.get(location.removeprefix(self.rest.url)))["data"],
                         [{"kind": "KafkaAcl", "metadata": {"self": location}, "cluster_id": cluster} | acl])
        self.assertEqual(names("resource_type=topic&resource_name=orders&pattern_type=MATCH"), ["*", "or", "orders"])
        self.assertEqual(names("resource_name=or"), ["or"])
        self.assertEqual(names("permission=DENY") + names("principal=User:a") + names("host=h") + names("operation=ALL"), [])
        everything = "resource_type=TOPIC&pattern_type=LITERAL&operation=ANY&permission=ANY"
        for query in ("", "resource_type=TOPIC", everything + "&principle=User:x", everything + "&principal=", everything + "&operation=READ"):
            self.fails(self.rest.delete(f"{path}?{query}"), 400)
        self.assertEqual(names(everything, "DELETE"), ["*", "orders"])
        until(PATIENCE, "the deletion", lambda: names("") == ["or", "readers"])


class DeletedTopics(unittest.TestCase):
    def test_only_a_record_recreates_a_topic(self) -> None:
        """With the keys of the file that Confluent ships."""
        platform = self.enterContext(Platform(BINARY))
        shipped = {"bootstrap.servers": f"PLAINTEXT://{platform.bootstrap}", "id": "kafka-rest-test-server", "zookeeper.connect": "localhost:2181"}
        shipped |= {f"{side}.interceptor.classes": f"io.confluent.monitoring.clients.interceptor.Monitoring{side.title()}Interceptor"
                    for side in ("consumer", "producer")}
        rest = platform.start("rest", shipped | {"schema.registry.url": "", "producer.metadata.max.age.ms": 0})
        for topic in ("deleted", "kept"):
            self.assertEqual(rest.post(f"/events/{topic}", "1").status, 200)
        platform.tool("topic", "delete", "deleted", "--yes")
        # The producer learns of a new partition from a request that names all its topics.
        platform.tool("topics", "--alter", "--topic", "kept", "--partitions", "2")
        until(PATIENCE, "a metadata refresh", lambda: rest.post("/events/kept?key=d", "1").json()["offsets"][0]["partition"] == 1)
        self.assertEqual(rest.get("/topics").json(), ["kept"])
        self.assertEqual(rest.post("/events/deleted", "1").status, 200)


if __name__ == "__main__":
    unittest.main()
