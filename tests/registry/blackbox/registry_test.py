"""The Schema Registry's API, its rights, its topic and `highwater schema`."""

import base64
import hashlib
import json
import os
import re
import subprocess
import unittest
import uuid
from pathlib import Path

from tests.harness.paths import BINARY, DOCS, ROOT
from tests.harness.schema_registry import dump, ok, quoted, record, register
from tests.harness.services import Platform, services_program
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import txn_client
from tests.harness.wire.group_client import Speaker

V1, V2, BROKEN = record(id="long"), record(id="long", note=("string", "")), record(id="long", total="double")
ADDRESS = 'syntax = "proto3"; package shop; message Address { string city = 1; }'
ORDER = 'syntax = "proto3"; package shop; import "address.proto"; message Order { Address to = 1; }'


class RegistryTest(unittest.TestCase):
    secure = False

    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, secure=cls.secure))

    def setUp(self):
        self.topic = f"_schemas-{self._testMethodName}"
        self.registry = self.start()

    def start(self, settings=None):
        registry = self.platform.start("registry", {"kafkastore.topic": self.topic} | (settings or {}))
        self.addCleanup(registry.kill)
        return registry

    def add(self, subject, schema, query="", **members):
        return ok(register(self.registry, subject, schema, query, **members))

    def get(self, path):
        return ok(self.registry.get(path))

    def assert_error(self, response, code, words=""):
        self.assertEqual((response.status, response.json().get("error_code")), (int(str(code)[:3]), code), response)
        self.assertEqual(response.headers["Content-Type"], "application/vnd.schemaregistry.v1+json")
        self.assertIn(words, response.json()["message"])


class Api(RegistryTest):
    def test_a_schema_has_one_id_and_is_found_in_every_way(self):
        first = self.add("a", json.dumps(json.loads(V1), indent=2), metadata=None, ruleSet=None)
        self.assertEqual((first["id"], first["version"], first["schema"]), (1, 1, V1))
        self.assertEqual(first["guid"], str(uuid.UUID(bytes=hashlib.md5(V1.encode()).digest())))
        self.assertEqual(self.add("a", V1), first)
        self.assertEqual([self.add(subject, schema)["id"] for subject, schema in (("b", V1), ("a", V2), ("a", V1))], [1, 2, 1])
        self.assertEqual(self.add("text", '{"type":"string"}')["schema"], '"string"')
        expected = {
            "/": {}, "/subjects": ["a", "b", "text"], "/subjects?subjectPrefix=t": ["text"], "/subjects?offset=1&limit=1": ["b"],
            "/subjects/a/versions": [1, 2], "/schemas/ids/1/subjects": ["a", "b"], "/schemas/ids/2/schema": json.loads(V2),
            "/schemas/ids/1/versions": [{"subject": "a", "version": 1}, {"subject": "b", "version": 1}],
            "/subjects/a/versions/1/schema": json.loads(V1), f"/schemas/guids/{first['guid']}/ids": [{"context": ".", "id": 1}],
            "/schemas/types": ["JSON", "PROTOBUF", "AVRO"], "/contexts": ["."], "/status/ready": {"healthy": True}}
        self.assertEqual({path: self.get(path) for path in expected}, expected)
        for path in ("/subjects/a/versions/latest", "/subjects/a/versions/-1", "/subjects/a/versions/2", "/schemas/ids/2"):
            self.assertEqual(self.get(path)["schema"], V2)
        self.assertEqual(self.get(f"/schemas/guids/{first['guid']}")["schema"], V1)
        self.assertEqual(self.get("/schemas/ids/1?fetchMaxId=true")["maxId"], 3)
        self.assertEqual([(one["subject"], one["version"]) for one in self.get("/schemas?latestOnly=true&limit=2")], [("a", 2), ("b", 1)])
        self.assertEqual(ok(self.registry.post("/subjects/a", {"schema": V2}))["version"], 2)
        self.assertEqual(len(self.get("/v1/metadata/id")["scope"]["clusters"]["kafka-cluster"]), 22)
        self.assertEqual(self.registry.get("/subjects", {"Accept": "application/json"}).headers["Content-Type"], "application/json")
        self.assertEqual(self.registry.metrics()["highwater_registry_versions"], 4)

    def test_bad_requests_get_their_codes_and_store_nothing(self):
        self.add("a", V1)
        before = dump(self.registry)
        deep = '{"type":"array","items":' * 5000 + '"int"' + "}" * 5000
        missing = [{"name": "x", "subject": "none", "version": 1}]
        cases = [
            ("GET /subjects/none/versions", None, 40401), ("GET /subjects/none/versions/1", None, 40401),
            ("GET /subjects/a/versions/2", None, 40402), ("GET /subjects/a/versions/2/referencedby", None, 40402),
            ("GET /subjects/a/versions/0", None, 42202), ("GET /subjects/a/versions/99999999999", None, 42202),
            ("GET /schemas/ids/9", None, 40403), ("GET /schemas/ids/x/versions", None, 40403), ("GET /schemas/guids/x", None, 40403),
            ("DELETE /subjects/a?version=2", None, 400), ("DELETE /subjects/a?permanent=yes", None, 400), ("DELETE /subjects/a", {"version": 2}, 400),
            ("GET /subjects?offset=-1", None, 400), ("GET /nothing", None, 404), ("PUT /subjects", {}, 405),
            ("POST /subjects/none", {"schema": V1}, 40401), ("POST /subjects/a", {"schema": V2}, 40403),
            ("DELETE /subjects/none", None, 40401), ("DELETE /subjects/a/versions/7", None, 40402),
            ("POST /compatibility/subjects/a/versions/7", {"schema": V1}, 40402),
            ("POST /compatibility/subjects/a/versions/latest", {"schema": "{"}, 42201),
            ("GET /config/a", None, 40408), ("GET /mode/a", None, 40409), ("DELETE /config/a", None, 40401),
            ("PUT /config", {"compatibility": "SIDEWAYS"}, 42203), ("PUT /config", {"compatability": "FULL"}, 400),
            ("PUT /mode", {"mode": "OFF"}, 42204), ("PUT /mode", {"mode": "IMPORT"}, 42205),
            ("POST /subjects/a%0Ab/versions", {"schema": V1}, 42208), (f"POST /subjects/{'s' * 5000}/versions", {"schema": V1}, 42208)]
        cases += [("POST /subjects/a/versions", body, code) for body, code in [
            ("{", 400), ("[]", 400), ({}, 42201), ({"schema": {"type": "int"}}, 42201), ({"schema": '"nothing"'}, 42201),
            ({"schema": deep}, 42201), ({"schema": " " * (9 << 20)}, 42209), ({"schema": V2, "schemaType": "XML"}, 42201),
            ({"schema": V2, "references": missing}, 42201), ({"schema": V2, "references": [{}]}, 42201),
            ({"schema": V2, "metadata": {"properties": []}}, 42201), ({"schema": V2, "ruleSet": {"domainRules": [{}]}}, 42210),
            ({"schema": V2, "id": 9}, 42205), ({"schema": V2, "version": 9}, 42201), ({"schema": BROKEN}, 40901),
            ({"schema": '{"$ref":"other.json"}', "schemaType": "JSON"}, 42201), ({"schema": ORDER, "schemaType": "PROTOBUF"}, 42201)]]
        for call, body, code in cases:
            with self.subTest(call=call[:60], body=str(body)[:80]):
                self.assert_error(self.registry.request(*call.split(), body), code)
        self.assertEqual(dump(self.registry), before)

    def test_each_level_checks_its_directions_and_versions(self):
        # Each list is (oldest, latest, new), and the new one breaks one direction with only the oldest or with both.
        message = 'syntax = "proto3"; message M {{ {} }}'.format
        closed = lambda **types: json.dumps({"type": "object", "properties": {k: {"type": v} for k, v in types.items()}})  # noqa: E731
        histories = [
            ("AVRO", [record(), record(), record(a="int")], "BACKWARD BACKWARD_TRANSITIVE FULL FULL_TRANSITIVE"),
            ("AVRO", [record(a="int"), record(a="int"), record()], "FORWARD FORWARD_TRANSITIVE FULL FULL_TRANSITIVE"),
            ("AVRO", [record(), record(a=("int", 0)), record(a="int")], "BACKWARD_TRANSITIVE FULL_TRANSITIVE"),
            ("AVRO", [record(a="int"), record(a=("int", 0)), record()], "FORWARD_TRANSITIVE FULL_TRANSITIVE"),
            ("JSON", [closed(a="integer"), closed(a="number"), closed(a="number", b=["string", "null"])],
             "BACKWARD BACKWARD_TRANSITIVE FORWARD_TRANSITIVE FULL FULL_TRANSITIVE"),
            ("PROTOBUF", [message("int32 a = 1;"), message(""), message("string a = 1;")],
             "BACKWARD_TRANSITIVE FORWARD_TRANSITIVE FULL_TRANSITIVE")]
        for number, (kind, (*old, new), refusing) in enumerate(histories):
            ok(self.registry.put(f"/config/s{number}", {"compatibility": "none"}))
            for schema in old:
                self.add(f"s{number}", schema, schemaType=kind)
            for level in "NONE BACKWARD BACKWARD_TRANSITIVE FORWARD FORWARD_TRANSITIVE FULL FULL_TRANSITIVE".split():
                self.assertEqual(ok(self.registry.put(f"/config/s{number}", {"compatibility": level})), {"compatibility": level})
                verdict = ok(self.registry.post(f"/compatibility/subjects/s{number}/versions?verbose=true", {"schema": new, "schemaType": kind}))
                self.assertEqual(verdict["is_compatible"], level not in refusing.split(), (number, level, verdict))
                self.assertEqual(verdict["is_compatible"], not verdict["messages"])
        self.add("a", V1)
        self.assert_error(register(self.registry, "a", BROKEN), 40901, "total")
        self.assertEqual(ok(self.registry.post("/compatibility/subjects/new/versions/latest", {"schema": V1})), {"is_compatible": True})

    def test_deletes_are_soft_first_and_ids_are_not_reused(self):
        self.add("a", V1), self.add("a", V2)
        delete = self.registry.delete
        self.assert_error(delete("/subjects/a/versions/2?permanent=true"), 40407)
        self.assertEqual(ok(delete("/subjects/a/versions/latest")), 2)
        self.assert_error(delete("/subjects/a/versions/2"), 40406)
        self.assert_error(self.registry.get("/subjects/a/versions/2"), 40402)
        self.assertEqual([self.get(f"/subjects/a/versions{query}") for query in ("", "?deleted=true", "?deletedOnly=true")], [[1], [1, 2], [2]])
        self.assertEqual(self.get("/schemas/ids/2")["schema"], V2)
        self.assertEqual(ok(self.registry.post("/subjects/a?deleted=true", {"schema": V2}))["version"], 2)
        again = self.add("a", V2)
        self.assertEqual((again["id"], again["version"]), (2, 3))
        self.assert_error(delete("/subjects/a?permanent=true"), 40405)
        self.assertEqual(ok(delete("/subjects/a")), [1, 3])
        self.assert_error(delete("/subjects/a"), 40404)
        self.assertEqual((self.get("/subjects"), self.get("/subjects?deletedOnly=true")), ([], ["a"]))
        self.assertEqual(ok(delete("/subjects/a?permanent=true")), [1, 3])
        self.assert_error(self.registry.get("/schemas/ids/2"), 40403)
        fresh = self.add("a", BROKEN)
        self.assertEqual((fresh["id"], fresh["version"]), (3, 1))

    def test_references_resolve_and_prevent_deletes(self):
        self.add("address", ADDRESS, schemaType="PROTOBUF")
        order = self.add("order", ORDER, schemaType="PROTOBUF", references=[{"name": "address.proto", "subject": "address", "version": -1}])
        self.assertEqual(order["references"], [{"name": "address.proto", "subject": "address", "version": 1}])
        self.assertEqual(self.get("/subjects/address/versions/1/referencedby"), [order["id"]])
        serialized = self.get(f"/schemas/ids/{order['id']}?format=serialized")["schema"]
        self.assertIn(b"address.proto", base64.b64decode(serialized))
        self.assert_error(self.registry.delete("/subjects/address"), 42206)
        self.assert_error(self.registry.delete("/subjects/address/versions/1"), 42206)
        ok(self.registry.delete("/subjects/order")), ok(self.registry.delete("/subjects/address"))
        self.assert_error(self.registry.delete("/subjects/address?permanent=true"), 42206)
        self.assertEqual(self.get(f"/schemas/ids/{order['id']}?format=serialized")["schema"], serialized)

        self.add("inner", record("Inner", n="int"))
        outer = self.add("outer", record(inner="Inner"), references=[{"name": "Inner", "subject": "inner", "version": 1}])
        resolved = self.get("/subjects/outer/versions/1?format=resolved")["schema"]
        self.assertEqual(json.loads(resolved)["fields"][0]["type"]["name"], "Inner")
        self.assertEqual(ok(self.registry.post("/subjects/outer", {"schema": resolved}))["id"], outer["id"])

    def test_normalization_by_parameter_or_config(self):
        one, other = '{"type":"object","title":"T"}', '{"title":"T","type":"object"}'
        self.assertNotEqual(self.add("a", one, schemaType="JSON")["id"], self.add("b", other, schemaType="JSON")["id"])
        normalized = self.add("c", one, "?normalize=true", schemaType="JSON")["id"]
        ok(self.registry.put("/config", {"normalize": True}))
        self.assertEqual([self.add("d", text, "?normalize=false", schemaType="JSON")["id"] for text in (one, other)], [normalized] * 2)

    def test_configs_merge_and_inherit(self):
        put = self.registry.put
        self.assertEqual(self.get("/config"), {"compatibilityLevel": "BACKWARD"})
        ok(put("/config", {"compatibility": "FULL"})), ok(put("/config/a", {"normalize": True})), ok(put("/config/a", {"validateFields": True}))
        self.assertEqual(self.get("/config/a"), {"normalize": True, "validateFields": True, "compatibilityLevel": "FULL"})
        self.assertEqual(self.get("/config/a?defaultToGlobal=true")["compatibilityLevel"], "FULL")
        self.assert_error(register(self.registry, "a", V1, metadata={"properties": {"confluent:reserved": "x, id"}}), 40901, "reserved")
        self.assertEqual(ok(self.registry.delete("/config"))["compatibilityLevel"], "FULL")
        self.assertEqual(self.start({"schema.compatibility.level": "forward"}).get("/config").json(), {"compatibilityLevel": "FORWARD"})
        self.add("a", V1), ok(put("/config/nickname", {"alias": "a"}))
        self.assertEqual(self.get("/subjects/nickname/versions/1")["subject"], "a")
        self.assertEqual(self.get("/schemas?aliases=true")[0]["aliases"], ["nickname"])

    def test_modes_and_import(self):
        put = self.registry.put
        ok(put("/mode", {"mode": "IMPORT"}))
        self.assert_error(register(self.registry, "a", V1), 42205)
        self.add("a", V1, id=100, version=5), self.add("a", BROKEN, id=50, version=7), self.add("a", V1, id=100, version=5)
        self.assert_error(register(self.registry, "b", V2, id=100), 42205)
        self.assert_error(register(self.registry, "a", V2, id=101, version=5), 42207)
        ok(put("/mode", {"mode": "READONLY"}))
        for response in (register(self.registry, "b", V2), self.registry.delete("/subjects/a"), put("/config", {"compatibility": "NONE"})):
            self.assert_error(response, 42205, "read-only")
        self.assertEqual(self.add("a", V1)["id"], 100)
        ok(put("/mode/b", {"mode": "readwrite"}))
        self.assertEqual(self.add("b", V2)["id"], 101)
        ok(put("/mode/b?force=true", {"mode": "IMPORT"})), ok(put("/mode", {"mode": "READONLY_OVERRIDE"}))
        self.assertEqual(self.get("/mode/b?defaultToGlobal=true"), {"mode": "READONLY_OVERRIDE"})
        ok(self.registry.delete("/mode?recursive=true"))
        self.assertEqual((self.get("/mode/b?defaultToGlobal=true"), self.get("/subjects/a/versions")), ({"mode": "READWRITE"}, [5, 7]))
        self.assert_error(self.start({"mode.mutability": "false"}).put("/mode", {"mode": "READONLY"}), 42205)

    def test_contexts_have_their_own_ids_and_configs(self):
        self.add("a", V1)
        self.assertEqual(ok(self.registry.post("/contexts/.team/subjects/b/versions", {"schema": V2}))["id"], 1)
        self.assertEqual((self.get("/contexts"), self.get("/subjects")), ([".", ".team"], [":.team:b", "a"]))
        self.assertEqual((self.get("/contexts/team/subjects"), self.get("/subjects?subjectPrefix=")), ([":.team:b"], ["a"]))
        for path in ("/contexts/.team/schemas/ids/1", "/schemas/ids/1?subject=:.team:", "/schemas/ids/1?subject=b", "/subjects/:.team:b/versions/1"):
            self.assertEqual(self.get(path)["schema"], V2, path)
        self.assertEqual(self.get("/schemas/ids/1?subject=other")["schema"], V1)
        ok(self.registry.put("/config/:.team:", {"compatibility": "NONE"})), ok(self.registry.put("/config/:.__GLOBAL:", {"compatibility": "FULL"}))
        self.assertEqual([self.get(f"/config/{name}?defaultToGlobal=true")["compatibilityLevel"] for name in (":.team:b", "a")], ["NONE", "FULL"])
        self.assert_error(self.registry.delete("/contexts/.team"), 42211)
        ok(self.registry.delete("/subjects/:.team:b")), ok(self.registry.delete("/subjects/:.team:b?permanent=true"))
        self.assertEqual((self.registry.delete("/contexts/.team").status, self.get("/contexts")), (204, ["."]))

    def test_references_are_qualified_on_request(self):
        self.add(":.team:leaf", '{"type":"fixed","name":"F","size":1}')
        added = self.add(":.team:top", '["F"]', references=[{"name": "F", "subject": "leaf", "version": 1}])
        for path in ("/subjects/:.team:top/versions/1?", f"/schemas/ids/{added['id']}?subject=top&"):
            self.assertEqual([self.get(path + query)["references"][0]["subject"] for query in ("", "referenceFormat=qualified")], ["leaf", ":.team:leaf"])

    def test_malformed_tags_are_refused_and_validation_follows_the_config(self):
        self.assert_error(self.registry.post("/subjects/a/versions", {"schema": V1, "schemaTagsToAdd": [{"tags": ["PII"]}]}), 42201)
        self.add("a", V1, schemaTagsToAdd=[], schemaTagsToRemove=None, propagateSchemaTags=False)
        wrong_default = '{"type":"record","name":"R","fields":[{"name":"n","type":"int","default":"x"}]}'
        ok(self.registry.put("/config/b", {"validateNewSchemas": False}))
        self.assert_error(register(self.registry, "c", wrong_default), 42201)
        self.add("b", wrong_default)
        for number, key in enumerate(("schema.validate.new.schemas", "schema.providers.avro.validate.defaults")):
            ok(register(self.start({key: "false"}), f"c{number}", wrong_default))

    def test_common_mistakes_are_explained(self):
        self.assert_error(self.registry.post("/subjects/a/versions", {"type": "string"}), 400, "The accepted members are: schema, ")
        missing = register(self.registry, "a", '["F"]', references=[{"name": "F", "subject": "none", "version": -1}])
        self.assertIn("version latest of", missing.json()["message"])

    def test_an_import_is_not_normalized(self):
        text = '{"type":"string","b":1,"a":2}'
        ok(self.registry.put("/config", {"normalize": True})), ok(self.registry.put("/mode", {"mode": "IMPORT"}))
        self.assertEqual(self.add("a", text, id=7, version=1)["schema"], text)

    def test_metadata_and_rules_are_stored_inherited_and_searched(self):
        rules = {"domainRules": [{"name": "positive", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "id > 0", "disabled": False}]}
        ok(self.registry.put("/config/a", {"compatibilityGroup": "major", "overrideMetadata": {"properties": {"owner": "shop"}}}))
        first = self.add("a", V1, metadata={"properties": {"major": "1"}, "tags": {"id": ["PII"]}}, ruleSet=rules)
        self.assertEqual((first["metadata"], first["ruleSet"]), ({"tags": {"id": ["PII"]}, "properties": {"major": "1", "owner": "shop"}}, rules))
        self.assertEqual(self.add("a", V1), first)
        self.assertEqual(self.add("a", V2)["metadata"], first["metadata"])
        self.assert_error(register(self.registry, "a", BROKEN), 40901)
        self.add("a", BROKEN, metadata={"properties": {"major": "2"}})
        self.assertEqual(self.get("/subjects/a/metadata?key=major&value=1&key=owner&value=shop")["version"], 2)
        self.assert_error(self.registry.get("/subjects/a/metadata?key=major&value=3"), 40403)
        self.assertNotEqual(self.add("b", V1)["id"], first["id"])
        self.assertEqual(len(self.get("/schemas?ruleType=CEL")), 3)
        self.assertEqual(self.add("b", V2, version=-1)["metadata"], {"properties": {"confluent:version": "2"}})
        self.assertEqual(self.add("b", V2)["version"], 2)

    def test_unusual_subjects_and_large_schemas_survive_a_restart(self):
        subjects = ["a/b//c", "100%", "%2F", "📦 größe", "..", 'a"b\\', "a+b?c#d", ":a:b"]
        for subject in subjects:
            self.assertEqual(self.add(subject, V1)["subject"], subject)
        large = record(**{f"field_with_a_long_name_{'x' * 200}{n}": "int" for n in range(30_000)})
        number = self.add("large", large)["id"]
        self.assertEqual(self.registry.stop(), 0)
        self.registry.start()
        self.assertEqual(self.get("/subjects"), sorted([*subjects, "large"]))
        self.assertEqual(self.get(f"/schemas/ids/{number}")["schema"], large)
        self.assert_error(register(self.start({"highwater.registry.max.state.bytes": 1000}), "more", V2), 42205, "full")

    def test_instances_see_each_others_writes_at_once(self):
        instances = [self.registry, self.start()]
        for number in range(1, 7):
            added = ok(register(instances[number % 2], f"s{number}", record(f"R{number}")))
            self.assertEqual((added["id"], ok(instances[1 - number % 2].get(f"/schemas/ids/{number}"))["schema"]), (number, added["schema"]))

    def test_the_open_transaction_of_a_frozen_writer_is_aborted(self):
        self.add("a", V1)
        # txn_client writes no keys, which a compacted topic requires.
        self.platform.tool("configs", "--alter", "--topic", self.topic, "--add-config", "cleanup.policy=delete")
        speaker = Speaker(self.platform.node.port)
        self.addCleanup(speaker.close)
        frozen = txn_client.Producer(speaker, f"schema-registry-{self.topic}", joins=True)
        until(PATIENCE, "an open transaction", lambda: (frozen.begin(900_000), frozen.put(self.topic, 0, [b"uncommitted"])) == (0, 0))
        self.assertEqual(self.get("/subjects"), ["a"])
        self.assertEqual(self.add("a", V2)["id"], 2)
        self.assertEqual(frozen.end(commits=True), 90)  # PRODUCER_FENCED
        self.assertEqual(self.registry.metrics()["highwater_registry_malformed_records_total"], 0)


class ExistingTopic(RegistryTest):
    def test_records_of_other_registries_load(self):
        def schema(subject, version, number, text, **more):
            return ({"keytype": "SCHEMA", "subject": subject, "version": version, "magic": 1},
                    {"subject": subject, "version": version, "id": number, "schema": text, "deleted": False} | more)

        guid = str(uuid.UUID(int=7))
        records = [schema("a", 1, 1, V1), schema("a", 2, 2, V2, guid=guid), schema("p", 1, 3, ADDRESS, schemaType="PROTOBUF"),
                   schema("gone", 1, 9, BROKEN), schema("cleared", 1, 4, '"int"', deleted=True),
                   ({"subject": "k", "version": 1, "magic": 1, "keytype": "SCHEMA"}, schema("k", 1, 5, '"long"')[1]),
                   ({"keytype": "DELETE_SUBJECT", "subject": "gone", "magic": 0}, {"subject": "gone", "version": 1}),
                   ({"keytype": "CLEAR_SUBJECT", "subject": "cleared", "magic": 0}, {"subject": "cleared"}),
                   ({"keytype": "CONFIG", "subject": None, "magic": 0}, {"compatibilityLevel": "FULL"}),
                   ({"keytype": "MODE", "subject": "p", "magic": 0}, {"subject": "p", "mode": "READONLY"}),
                   ({"keytype": "NOOP", "magic": 0}, {}), ("garbage", "garbage")]
        self.platform.tool("topics", "--create", "--topic", self.topic, "--partitions", "1", "--config", "cleanup.policy=compact")
        lines = "".join("\t".join(json.dumps(part, separators=(",", ":")) for part in pair) + "\n" for pair in records)
        self.platform.tool("produce", self.topic, "--keys", "\t", input=lines)
        self.assertEqual((self.get("/subjects"), self.get("/subjects?deletedOnly=true")), (["a", "k", "p"], ["gone"]))
        self.assertEqual((self.get("/config"), self.get(f"/schemas/guids/{guid}")["schema"]), ({"compatibilityLevel": "FULL"}, V2))
        self.assertEqual(self.add("p", ADDRESS.replace(" ", "  "), schemaType="PROTOBUF")["id"], 3)
        self.assertEqual(self.add("new", '"bytes"')["id"], 10)
        self.assertEqual(self.registry.metrics()["highwater_registry_malformed_records_total"], 1)
        ok(self.registry.delete("/subjects/k")), ok(self.registry.delete("/subjects/k?permanent=true"))
        written = self.platform.committed(self.topic, "--keys", "\t")
        self.assertIn('{"keytype":"SCHEMA","subject":"new","version":1,"magic":1}\t{"subject":"new","version":1,"id":10,', written)
        self.assertEqual(written.count('{"subject":"k","version":1,"magic":1,"keytype":"SCHEMA"}'), 2, "a tombstone with the same bytes")

    def test_a_topic_that_could_lose_schemas_stops_the_service(self):
        self.platform.tool("topics", "--create", "--topic", self.topic, "--partitions", "1")
        self.assertEqual(self.registry.wait(), 1)
        self.assertIn("set cleanup.policy=compact", self.registry.output)


class Rights(RegistryTest):
    secure = True

    def test_only_a_user_who_may_change_the_level_can_skip_the_check(self):
        producer, capture = (self.registry.as_user(self.platform.add_user(name)) for name in ("producer", "capture"))
        self.platform.allow("producer", "Write", "--topic", "table")
        self.platform.allow("capture", "Write", "--operation", "AlterConfigs", "--topic", "table")
        for user in (producer, capture):
            until(PATIENCE, "the ACLs", lambda user=user: register(user, "table-value", V1).status == 200)
        self.assert_error(register(producer, "table-value", BROKEN, "?tableChanged=true"), 40301, "ALTER_CONFIGS and DESCRIBE on topic table")
        self.assert_error(register(producer, "table-value", BROKEN, "?force=true"), 40901)
        self.assert_error(register(producer, "table-value", BROKEN, id=77, version=2), 42205)
        self.assert_error(producer.put("/mode/table-value?force=true", {"mode": "IMPORT"}), 40301)
        ok(self.registry.put("/mode/table-value?force=true", {"mode": "IMPORT"}))
        self.assert_error(register(producer, "table-value", BROKEN, id=77, version=2), 40301)
        self.assert_error(register(producer, "table-value", BROKEN), 42205)
        ok(self.registry.delete("/mode/table-value"))
        self.assertEqual(self.get("/subjects/table-value/versions"), [1])
        self.assertEqual(ok(register(capture, "table-value", BROKEN, "?tableChanged=true"))["version"], 2)

    def test_topic_acls_decide_per_subject(self):
        writer, reader = (self.registry.as_user(self.platform.add_user(name)) for name in ("writer", "reader"))
        self.platform.allow("writer", "Write", "--topic", "orders")
        self.platform.allow("reader", "Read", "--topic", "orders")
        self.platform.allow("reader", "Read", "--topic", ":.team:", "--resource-pattern-type", "prefixed")
        secret = self.add("secret-value", record("Secret"))
        self.add(":.team:a/📦", V1)
        until(PATIENCE, "the ACLs", lambda: register(writer, "orders-value", V1).status == 200)
        until(PATIENCE, "the ACLs", lambda: reader.get("/subjects").json() == [":.team:a/📦", "orders-value"])
        self.assertEqual([one["subject"] for one in ok(writer.get("/schemas"))], ["orders-value"])
        self.assertEqual((ok(reader.get("/schemas/ids/2"))["schema"], reader.get("/config").status), (V1, 200))
        for name in (":.team:a/📦", "a/📦"):
            ok(reader.get(f"/subjects/{quoted(name)}/versions/1"))
        self.add("hidden-value", V1), self.add(":.hidden:orders-key", V1)
        self.assertEqual(ok(reader.get("/schemas/ids/2?subject=hidden-value"))["subject"], "orders-value")
        self.assert_error(reader.post("/subjects/orders-key", {"schema": V1}), 40401)
        self.assert_error(self.registry.as_user(None).get("/schemas/ids/2"), 401)
        self.assert_error(register(reader, "orders-value", V2), 40301, "WRITE on topic orders")
        ok(self.registry.put("/config/orders-key", {"alias": "secret-value"}))
        reference = [{"name": "Secret", "subject": "secret-value", "version": 1}]
        for response in (writer.get("/schemas/ids/1"), writer.get("/schemas/ids/1/subjects"), writer.get(f"/schemas/guids/{secret['guid']}"),
                         writer.get("/subjects/secret-value/versions"), writer.get("/subjects/orders-key/versions/1"),
                         writer.delete("/subjects/orders-value"), writer.delete("/subjects/orders-value/versions/1"),
                         writer.put("/config/orders-value", {"compatibility": "NONE"}), writer.put("/mode", {"mode": "READONLY"}),
                         writer.delete("/config"), writer.delete("/contexts/.team"), register(writer, "orders-value", V2, references=reference)):
            self.assert_error(response, 40301)


class Command(RegistryTest):
    def schema(self, *words, status=0, **options):
        done = self.platform.command("schema", *words, "--url", self.registry.url, cwd=self.platform.folder, **options)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def test_files_references_and_errors(self):
        Path(self.platform.folder, "address.proto").write_text("\ufeff" + ADDRESS + "\r\n", encoding="utf-8")
        self.assertEqual(self.schema("register", "a/b", "address.proto"), "a/b version 1 has id 1.\n")
        self.schema("register", "order", "-", "--reference", "address.proto=a/b@1", input=ORDER)
        self.schema("register", "json", "-", input='{"type":"object"}')
        self.assertEqual([line.split()[::3] for line in self.schema("list").splitlines()[1:]], [["a/b", "PROTOBUF"], ["json", "JSON"], ["order", "PROTOBUF"]])
        self.assertEqual(json.loads(self.schema("show", "order", "--json"))["references"][0]["subject"], "a/b")
        self.add("a", V1)
        self.assertIn("total", self.schema("check", "a", "-", input=BROKEN, status=1))
        self.assertIn("no version before 1", self.schema("diff", "a", status=1))
        self.assertIn("Subject 'none' not found", self.schema("show", "none", status=1))
        self.assertIn("Cannot read none.avsc", self.schema("register", "a", "none.avsc", status=1))

    def test_every_line_ending_gives_the_same_schema(self):
        lines = ['syntax = "proto3";', "// A comment.", "message A { string b = 1; }", ""]
        for ending in ("\n", "\r\n", "\r"):
            Path(self.platform.folder, "a.proto").write_bytes(ending.join(lines).encode())
            self.assertEqual(self.schema("register", "a", "a.proto"), "a version 1 has id 1.\n")

    def test_the_wrong_file_is_not_registered(self):
        for text, cause in (('{"id":1}', "looks like data"), (json.dumps({"schema": V1}), "'schema' field"), (" \n", "is empty"),
                            ('{"name":"A","fields":[]}', "type"), ('{"type":"record","doc":"a message ",}', "invalid JSON"),
                            (ORDER, "--reference")):
            self.assertIn(cause, self.schema("register", "a", "-", input=text, status=1))
        self.assertIn("--type must be avro", self.schema("register", "a", "-", "--type", "xml", input=V1, status=1))
        self.assertEqual(self.get("/subjects"), [])
        self.schema("register", "any", "-", "--type", "json", input="{}")
        self.schema("register", "list", "-", input='{"type":"array","items":"long"}')
        self.assertEqual([line.split()[3] for line in self.schema("list").splitlines()[1:]], ["JSON", "AVRO"])

    def test_a_wrong_subject_or_url_is_pointed_out(self):
        self.add("orders-value", V1)
        self.assertEqual(self.schema("check", "orders-value", "-", input=V1), "Compatible with orders-value.\n")
        self.assertRegex(self.schema("check", "ordrs-value", "-", input=BROKEN), "no version to compare.*'orders-value'")
        self.assertIn("Did you mean 'orders-value'?", self.schema("show", "orders", status=1))
        self.assertIn("right service", self.platform.command("schema", "list", "--url", self.registry.url + "/other").stderr)

    def test_the_manual_runs_as_written(self):
        page = (DOCS / "services/registry.md").read_text(encoding="utf-8")
        script = "".join(re.findall(r"```sh\n([^`]*)```", page)).replace("http://localhost:8081", self.registry.url)
        script = f'highwater() {{ "{services_program(BINARY, "schema")}" "$@"; }}\n{script}'
        done = subprocess.run(["bash", "-ec", script], cwd=self.platform.folder, capture_output=True, text=True, timeout=PATIENCE,
                              env=os.environ | {"HIGHWATER_REGISTRY_URL": self.registry.url})
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r'\n\+ +"name": "note"')
        self.assertEqual(self.get("/subjects/legacy-value/versions/3")["id"], 1000)

    def test_the_sample_file_has_no_key_without_effect(self):
        sample = (ROOT / "packaging/registry.properties").read_text(encoding="utf-8")
        settings = dict(re.findall(r"^([\w.]+)=(.*)", sample, re.M))
        del settings["listeners"], settings["kafkastore.bootstrap.servers"]
        self.assertNotIn("no effect", self.start(settings).output)


if __name__ == "__main__":
    unittest.main()
