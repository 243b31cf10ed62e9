"""The Schema Registry in the place of Confluent's: its settings, its topics, and the calls of its current clients."""

import json
import unittest
from typing import Any

from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok, record, register
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until

V1, V2 = record(id="long"), record(id="long", note=("string", ""))
# Made with Tink's Python library: a keyset under the secret "open sesame", and "s3cret" under its key.
KEYSET = ("obOpFCbViKeRbf9lk588NK8T7+RBqTkKfQobJjMl7UpO1xt6kZDlUQF7I2WJ/VdynvXoqFlXhqN1UP5xrGIErkLFHxnTRZI7QTkLvhJackvbBwvOk8VzJyiPxgy0gt5n"
          "h8hVbJNltJw/ky4ernssYK3QT4atAeTo")
CIPHERTEXT = "ATtjYbqGXo59fbDGdoraD6+7jl6/LwGeiyMX9i/ET0oUr3AzgyKL"
RESOURCE = {"resourceName": "orders", "resourceNamespace": "c1", "resourceId": "r1"}


def schema_line(subject: str, number: int, text: str, **more: Any) -> str:
    key = {"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1}
    return json.dumps(key) + "\t" + json.dumps({"subject": subject, "version": 1, "id": number, "schema": text} | more)


def code(response: Any) -> int:
    return int(response.json()["error_code"])


class Migration(unittest.TestCase):
    platform: Platform

    @classmethod
    def setUpClass(cls) -> None:
        cls.platform = cls.enterClassContext(Platform(BINARY))

    def setUp(self) -> None:
        self.topic = f"_schemas-{self._testMethodName}"

    def start(self, settings: dict[str, str] | None = None) -> Any:
        registry = self.platform.start("registry", {"kafkastore.topic": self.topic} | (settings or {}))
        self.addCleanup(registry.kill)
        return registry

    def load(self, topic: str, *lines: str) -> None:
        self.platform.tool("topics", "--create", "--topic", topic, "--partitions", "1", "--config", "cleanup.policy=compact")
        self.platform.tool("produce", topic, "--keys", "\t", input="\n".join(lines) + "\n")

    def test_the_start_reports_what_is_of_limited_use_and_the_shipped_settings_decrypt(self) -> None:
        metadata = {"properties": {"__enc__": "true", "token": CIPHERTEXT}, "sensitive": ["token"]}
        self.load(self.topic, schema_line("first", 1, V1), schema_line("second", 1, V2), schema_line("secret", 2, V1, metadata=metadata),
                  schema_line("loose", 3, 'syntax = "proto3"; message M { Gone g = 1; }', schemaType="PROTOBUF"))
        self.load("_schema_encoders", "default\t" + json.dumps({"encryptedKeyset": KEYSET}))
        plain = self.start()
        until(PATIENCE, "the warnings", lambda: "metadata.encoder.secret" in plain.output)
        self.assertIn("subject 'second' has the id 1", plain.output)
        self.assertIn("Schema 3 (version 1 of subject loose)", plain.output)
        names = ("malformed_records_total", "invalid_schemas", "encrypted_versions")
        self.assertEqual([plain.metrics()[f"highwater_registry_{name}"] for name in names], [1, 1, 1])
        self.assertEqual((ok(plain.get("/schemas/ids/1"))["schema"], ok(plain.get("/schemas/ids/2"))["metadata"]), (V1, {"sensitive": ["token"]}))

        shipped = self.start({"kafkastore.bootstrap.servers": f"PLAINTEXT://127.0.0.1:{self.platform.node.port}", "debug": "false",
                              "metadata.encoder.secret": "open sesame",
                              "resource.extension.class": "io.confluent.dekregistry.DekRegistryResourceExtension"})
        self.assertIn("DEK Registry is not supported", shipped.output)
        self.assertEqual(ok(shipped.get("/schemas/ids/2"))["metadata"]["properties"], {"token": "s3cret"})
        ok(register(shipped, "secret", V2))
        self.assertEqual(ok(shipped.get("/subjects/secret/versions/2"))["metadata"]["properties"], {"token": "s3cret"})
        self.assertNotIn("s3cret", self.platform.tool("consume", self.topic, "--end"))

    def test_an_instance_that_may_not_lead_only_reads(self) -> None:
        leader, standby = self.start(), self.start({"leader.eligibility": "false", "schema.validate.fields": "true"})
        added = ok(register(leader, "a", V1))
        self.assertEqual(ok(register(standby, "a", V1)), added)
        self.assertEqual([code(one) for one in (register(standby, "a", V2), standby.delete("/subjects/a"), standby.put("/mode", {"mode": "READONLY"}),
                                                standby.delete("/subjects/none"))], [50004, 50004, 50004, 40401])
        self.assertEqual((standby.metrics()["highwater_registry_takeovers_total"], ok(standby.get("/config"))["validateFields"]), (0, True))

    def test_lookups_try_other_contexts_and_an_id_names_its_version(self) -> None:
        registry = self.start()
        for subject, schema in (("a", V1), (":.team:k", V1), (":.team:k", V2), (":.team:z", V2), (":.team:a", V2)):
            ok(register(registry, subject, schema))
        for found in (registry.post("/subjects/k", {"schema": V2}), registry.get("/subjects/k/versions/latest"), registry.get("/schemas/ids/2?subject=k")):
            self.assertEqual([ok(found)[key] for key in ("subject", "version", "deleted")], [":.team:k", 2, False])
            self.assertGreater(found.json()["ts"], 0)
        self.assertEqual([ok(registry.post("/subjects/a", {"schema": schema}))["subject"] for schema in (V1, V2)], ["a", ":.team:a"])
        self.assertEqual([code(one) for one in (registry.get("/subjects/:.other:k/versions/1"), registry.get("/subjects/:.:k/versions/1"),
                                                registry.post("/subjects/k", {"schema": '"int"'}), registry.delete("/subjects/k"))], [40401] * 4)
        # Id 1 of the subject `a` is V1.
        self.assertEqual(ok(register(registry, ":.staging:a", '"int"'))["id"], 1)
        self.assertEqual(code(registry.post("/subjects/a", {"schema": '"int"'})), 40403)
        ok(registry.delete("/subjects/a"))
        self.assertTrue(ok(registry.get("/schemas/ids/1"))["deleted"])

    def test_associations_and_tags(self) -> None:
        registry = self.start()
        self.assertEqual(ok(registry.get("/associations/resources/-/orders")), [])
        body = RESOURCE | {"associations": [{"associationType": "key", "schema": {"schema": '"long"'}}, {"subject": "v", "schema": {"schema": V1}}]}
        ok(registry.post("/associations?dryRun=true", body))
        self.assertEqual(ok(registry.get("/subjects")), [])
        created = ok(registry.post("/associations", body))
        self.assertEqual([(one["subject"], one["schema"]["id"]) for one in created["associations"]], [(":.c1:orders-key", 1), ("v", 1)])
        self.assertEqual(ok(registry.post("/associations", body)), created)
        ok(registry.put("/associations/resources/r1", RESOURCE | {"associations": [{"lifecycle": "WEAK"}]}))
        for path in ("resources/-/orders?associationType=value", "resources/c1/-?lifecycle=WEAK", "resources/r1?offset=1", "subjects/v"):
            self.assertEqual([one["subject"] for one in ok(registry.get("/associations/" + path))], ["v"], path)

        tags = [{"schemaEntity": {"entityPath": "Order.id", "entityType": "sr_field"}, "tags": ["PII"]}]
        tagged = ok(registry.post("/subjects/v/versions/1/tags", {"tagsToAdd": tags}))
        for path in (f"/schemas/ids/{tagged['id']}?findTags=PII", "/subjects/v/versions/2?findTags=*"):
            self.assertEqual(ok(registry.get(path))["schemaTags"], tags)

        changed = registry.post("/associations:batchMutate", {"requests": [
            RESOURCE | {"associations": [{"opType": "DELETE"}, {"opType": "CREATE", "subject": "v"}]}, RESOURCE | {"associations": [{"opType": "X"}]}]})
        self.assertEqual((changed.status, [list(one) for one in changed.json()["results"]]), (207, [["result"], ["error"]]))
        found = registry.post("/associations:batchGet?includeSchemas=true", {"requests": [{"resourceName": "orders"}]}).json()
        self.assertEqual([one["schema"]["version"] for one in found["results"][0]["result"]["associations"]], [1, 2])
        self.assertEqual(registry.delete("/associations/resources/r1?cascadeLifecycle=true").status, 204)
        self.assertEqual((ok(registry.get("/subjects?deleted=true")), code(registry.delete("/associations/resources/r1"))), (["v"], 40410))


if __name__ == "__main__":
    unittest.main()
