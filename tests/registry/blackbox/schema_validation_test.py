"""Schema validation in the broker (docs/services/schema-validation.md): with the real registry, and with one that hangs."""

import json
import re
import struct
import subprocess
import tempfile
import threading
import time
import unittest
import uuid
from collections.abc import Sequence
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from tests.harness.monitoring import Scrape
from tests.harness.node import Node
from tests.harness.paths import BINARY, DOCS
from tests.harness.schema_registry import ok, record, register
from tests.harness.servers import free_port
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import fetch_request, fetched, produce_request, succeed, topics_request
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.keyed_records import Record, batch_of, records_in

NOT_ENOUGH_REPLICAS, INVALID_RECORD = 19, 87
PAGE = DOCS / "services/schema-validation.md"
VALUES = {"confluent.value.schema.validation": "true"}


def with_id(number: int, payload: bytes = b"x") -> bytes:
    return struct.pack(">bi", 0, number) + payload


def batch(*values: bytes | None, key: bytes | None = None, headers: Sequence[tuple[bytes, bytes]] = ()) -> bytes:
    return batch_of([Record(key, value, int(time.time() * 1000)) for value in values], headers)


class Broker(unittest.TestCase):
    def start(self, settings: dict[str, object]) -> None:
        self.metrics_port = free_port()
        self.node = Node(self.enterContext(tempfile.TemporaryDirectory()), BINARY,
                         {"highwater.cores": 2, "highwater.http.listeners": f"http://127.0.0.1:{self.metrics_port}"} | settings)
        self.node.format()
        self.process = self.node.start()
        self.addCleanup(self.node.kill)
        self.speaker = self.enterContext(closing(Speaker(self.node.port)))

    def create(self, topic: str, configs: dict[str, str]) -> None:
        request = topics_request(topic)
        request["Topics"][0]["Configs"] = [{"Name": name, "Value": value} for name, value in configs.items()]
        succeed(self.speaker, 19, 7, request)
        succeed(self.speaker, 1, 12, fetch_request(topic))

    def produce(self, topic: str, records: bytes) -> Any:
        return self.speaker.call(0, 9, produce_request(topic, records))["Responses"][0]["PartitionResponses"][0]

    def rejected(self, topic: str, records: bytes) -> list[int]:
        result = self.produce(topic, records)
        self.assertEqual(result["ErrorCode"], INVALID_RECORD if result["RecordErrors"] else 0, result)
        return [error["BatchIndex"] for error in result["RecordErrors"]]

    def values_of(self, topic: str) -> list[bytes | None]:
        return [one.value for one in records_in(fetched(self.speaker.call(1, 12, fetch_request(topic))))]

    def metric(self, name: str) -> float:
        return float(Scrape(self.metrics_port).sum(f"highwater_schema_{name}"))


class WithRegistry(Broker):
    def test_only_ids_of_the_topics_subject_are_accepted(self) -> None:
        platform = self.enterContext(Platform(BINARY, secure=True))
        registry = platform.start("registry")
        user = platform.add_user("broker")
        platform.allow("broker", "Describe", "--topic", "*")
        until(PATIENCE, "the broker's login", lambda: registry.as_user(user).get("/subjects").status == 200)
        self.start({"confluent.schema.registry.url": f"http://127.0.0.1:{free_port()},{registry.url}",
                    "confluent.basic.auth.credentials.source": "USER_INFO", "confluent.basic.auth.user.info": ":".join(user),
                    "confluent.ssl.truststore.location": platform.ca, "confluent.missing.id.cache.ttl.sec": 0,
                    "highwater.schema.validation.wait.ms": 60_000})

        def add(subject: str, schema: str, **members: str) -> bytes:
            return with_id(ok(register(registry, subject, schema, **members))["id"])

        def guid_header(value: bytes) -> list[tuple[bytes, bytes]]:
            guid = ok(registry.get(f"/schemas/ids/{int.from_bytes(value[1:5], 'big')}"))["guid"]
            return [(b"__value_schema_id", b"\1" + uuid.UUID(guid).bytes)]

        order, other = add("orders-value", record(a="int")), add("other-value", record(b="int"))
        self.create("orders", {})
        self.assertEqual(self.rejected("orders", batch(b"before")), [])
        enable, disable = re.findall(r"(?m)^highwater configs .*(?:\n  .*)*", PAGE.read_text(encoding="utf-8"))

        def run(command: str) -> None:
            words = command.replace("\\\n", "").replace("localhost:9092", self.node.bootstrap).split()
            subprocess.run([BINARY, *words[1:]], check=True, capture_output=True, timeout=PATIENCE)

        run(enable)
        until(PATIENCE, "validation", lambda: self.rejected("orders", batch(b"before")))
        self.assertEqual(self.rejected("orders", batch(order, other, None, with_id(99), other)), [1, 3, 4])
        self.assertRegex(self.produce("orders", batch(other))["ErrorMessage"], "schema 2 of its value .* subject orders-value")
        self.assertEqual(self.rejected("orders", batch(order, None, key=b"unchecked")), [])
        self.assertEqual(self.rejected("orders", batch(b"in header", headers=guid_header(order))), [])
        self.assertEqual(self.rejected("orders", batch(order, headers=guid_header(other))), [0])
        self.assertEqual([value for value in self.values_of("orders") if value != b"before"], [order, None, b"in header"])
        self.assertEqual(self.metric("rejected_records_total"), 6)
        refused = subprocess.run([BINARY, "produce", "orders", "-b", self.node.bootstrap], input="text\n", text=True, capture_output=True, timeout=PATIENCE)
        self.assertRegex(refused.stderr, "Schema validation rejected a record for orders-0: .*its value")
        run(disable)
        until(PATIENCE, "the end of validation", lambda: not self.rejected("orders", batch(b"after")))

        self.create("keys", {"confluent.key.schema.validation": "true"})
        self.assertEqual(self.rejected("keys", batch(b"v", key=order)), [0])
        self.assertEqual(self.rejected("keys", batch(b"v", key=add("keys-key", record(a="int")))), [])

        for topic, context, expected in (("any", "default", []), ("named", ".team", []), ("wrong", ".", [0])):
            self.create(topic, VALUES | {"confluent.schema.validation.context.name": context})
            self.assertEqual(self.rejected(topic, batch(add(f":.team:{topic}-value", record(c="int")))), expected)
        ok(registry.put("/config/aliased-value", {"alias": "other-value"}))
        self.create("aliased", VALUES)
        self.assertEqual(self.rejected("aliased", batch(other, order)), [1])

        for topic, strategy, prefix in (("events", "RecordNameStrategy", ""), ("mixed", "TopicRecordNameStrategy", "mixed-")):
            self.create(topic, VALUES | {"confluent.value.subject.name.strategy": f"io.confluent.kafka.serializers.subject.{strategy}"})
            values = [add(prefix + "shop.Paid", record("shop.Paid", d="int")), order,
                      add(prefix + "shop.Sent", 'syntax = "proto3"; package shop; message A {} message Sent {}', schemaType="PROTOBUF"),
                      add(prefix + "Lost", json.dumps({"title": "Lost", "type": "object"}), schemaType="JSON")]
            self.assertEqual(self.rejected(topic, batch(*values)), [1])
        self.assertNotIn(user[1], self.process.output)


class GatedRegistry(ThreadingHTTPServer):
    """Knows every id under the subject that is asked for, and responds only while its gate is open."""

    def __init__(self) -> None:
        self.gate = gate = threading.Event()

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                gate.wait(PATIENCE)
                self.send_response(200 if self.headers["Authorization"] == "Bearer token" else 401)
                self.end_headers()
                self.wfile.write(json.dumps([self.path.rpartition("=")[2]]).encode())

            def log_message(self, *_: object) -> None:
                pass

        super().__init__(("127.0.0.1", 0), Handler)
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def handle_error(self, *_: object) -> None:
        """The broker gives up on requests."""

    def close(self) -> None:
        self.gate.set()
        self.shutdown()
        self.server_close()


class WithoutAnswers(Broker):
    def test_a_hanging_registry_holds_up_only_unknown_ids(self) -> None:
        registry = self.enterContext(closing(GatedRegistry()))
        self.start({"confluent.schema.registry.url": f"http://127.0.0.1:{registry.server_port}", "confluent.bearer.auth.token": "token"})
        for topic, configs in (("orders", VALUES), ("plain", {})):
            self.create(topic, configs)
        registry.gate.set()
        succeed(self.speaker, 0, 9, produce_request("orders", batch(with_id(1))))
        registry.gate.clear()

        request = produce_request("orders", batch(with_id(2)))
        request["TopicData"] += produce_request("plain", batch(b"beside"))["TopicData"]
        deferred, written = (topic["PartitionResponses"][0] for topic in self.speaker.call(0, 9, request)["Responses"])
        self.assertEqual((deferred["ErrorCode"], written["ErrorCode"]), (NOT_ENOUGH_REPLICAS, 0))
        self.assertIn("Schema Registry", deferred["ErrorMessage"])
        self.assertEqual(self.rejected("orders", batch(with_id(1))), [])

        # Only the first of these compressed batches has an unknown id.
        values = [with_id(1 if number else 3, b"%d" % number * 50) for number in range(40)]
        before = self.metric("deferred_batches_total")
        kcat = self.enterContext(subprocess.Popen(["kcat", "-P", "-b", self.node.bootstrap, "-t", "orders", "-z", "lz4", "-X", "batch.num.messages=2",
                                                   "-X", "enable.idempotence=true"], stdin=subprocess.PIPE))
        self.addCleanup(kcat.kill)
        assert kcat.stdin is not None
        kcat.stdin.write(b"".join(value + b"\n" for value in values))
        kcat.stdin.close()
        until(PATIENCE, "retries", lambda: self.metric("deferred_batches_total") >= before + 3)
        registry.gate.set()
        self.assertEqual(kcat.wait(PATIENCE), 0)
        read = subprocess.run(["kcat", "-C", "-b", self.node.bootstrap, "-t", "orders", "-o", "2", "-e", "-q"], capture_output=True, timeout=PATIENCE)
        self.assertEqual(read.stdout.splitlines(), values)

        registry.gate.clear()
        self.assertEqual(self.produce("orders", batch(with_id(4)))["ErrorCode"], NOT_ENOUGH_REPLICAS)
        self.assertEqual(self.node.stop(), 0)

    def test_a_broker_without_a_registry_names_the_missing_key(self) -> None:
        self.start({})
        self.create("orders", VALUES)
        result = self.produce("orders", batch(with_id(1)))
        self.assertEqual(result["ErrorCode"], NOT_ENOUGH_REPLICAS)
        self.assertIn("confluent.schema.registry.url", result["ErrorMessage"])
        self.process.wait_for("confluent.schema.registry.url is not set")
        self.assertEqual(self.metric("lookup_failures_total"), 1)


if __name__ == "__main__":
    unittest.main()
