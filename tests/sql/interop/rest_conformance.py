"""Runs a folder of ksqlDB's REST query validation cases on one broker, registry and SQL server, and prints a line per case.

An expected error passes only if the case's last statement is refused with the expected status, and not as unimplemented.
Every other case that passes is checked again with a wrong expected value, which must fail."""

import argparse
import base64
import copy
import decimal
import json
import re
import struct
import sys
import time
from pathlib import Path

from google.protobuf import text_format

from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import until
from tests.harness.wire.kafka_wire import Connection
from tests.harness.wire.keyed_records import Record, batch_of, murmur2, records_in
from tests.sql.interop import records

BROKER = {"group.initial.rebalance.delay.ms": 0, "auto.create.topics.enable": "false", "log.retention.ms": -1,
          "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
SERVER = {"ksql.streams.auto.offset.reset": "earliest", "ksql.streams.cache.max.bytes.buffering": 0,
          "ksql.streams.commit.interval.ms": 10, "ksql.query.push.v2.enabled": "true"}
LIMIT = 60
NUMBER = (int, float, decimal.Decimal)


class Refused(Exception):
    pass


def matches(expected, actual, listed_only=False, scale=False):
    if isinstance(expected, dict):
        if not isinstance(actual, dict) or (not listed_only and len(expected) != len(actual)):
            return False
        return all(str(actual.get(key.split("|")[0])).startswith(item) if key.endswith("|starts_with") else
                   (name := key if key in actual else key.upper()) in actual and matches(item, actual[name], listed_only, scale)
                   for key, item in expected.items())
    if isinstance(expected, list):
        return isinstance(actual, list) and len(expected) == len(actual) and all(
            matches(item, other, False, scale) for item, other in zip(expected, actual, strict=True))
    if isinstance(actual, decimal.Decimal) and scale:
        return str(expected) == str(actual)
    if isinstance(expected, NUMBER) and isinstance(actual, NUMBER) and isinstance(expected, bool) == isinstance(actual, bool):
        return abs(decimal.Decimal(expected) - decimal.Decimal(actual)) < 1e-6
    return type(expected) is type(actual) and expected == actual


def check_rows(expected, actual, scale):
    rest = list(actual)
    for item in expected:
        found = [index for index, other in enumerate(rest) if matches(item, other, True, scale)
                 and ("row" not in item or item["row"].get("tombstone") == other["row"].get("tombstone"))]
        assert found, f"expected {records.dumps(item)} in {records.dumps(actual)}"
        del rest[found[0]]
    assert not rest, f"unexpected {records.dumps(rest)}"


def protobuf_rows(items, is_text):
    """With each row in a form that does not depend on the order of map entries."""
    kind = records.protobuf_class(items[0]["header"]["protoSchema"])

    def canonical(row):
        message = text_format.Parse(row, kind()) if is_text else kind.FromString(base64.b64decode(row["protobufBytes"]))
        return {"fields": sorted(re.split(r"\n(?=\w)", text_format.MessageToString(message).strip()))}

    return [{"row": canonical(item["row"])} if "row" in item else item for item in items]


def check(case, responses, outputs):
    scale = "DECIMAL" in "".join(case["statements"]).upper()
    assert len(responses) >= len(case.get("responses", [])), f"only {len(responses)} responses"
    for expected, actual in zip(case.get("responses", []), responses, strict=False):
        assert expected.keys() == actual.keys(), f"expected {expected}, got {actual}"
        if "admin" in expected:
            assert matches(expected["admin"], actual["admin"], True), f"expected {expected}, got {actual}"
        elif "query" in expected:
            check_rows(expected["query"], actual["query"], scale)
        else:
            check_rows(protobuf_rows(expected["queryProto"], True), protobuf_rows(actual["queryProto"], False), scale)
    for topic, actual in outputs.items():
        expected = [{"key": None} | {key: item for key, item in entry.items() if key != "topic"}
                    for entry in case["outputs"] if entry["topic"] == topic]
        assert len(expected) == len(actual), f"expected {expected}, got {actual}"
        for entry, record in zip(expected, actual, strict=True):
            assert all(matches(item, record[key], False, scale) for key, item in entry.items()), f"expected {entry}, got {record}"


def with_wrong_value(case):
    """Changes the last expected value. Returns None if the case expects none."""
    def change(container, key):
        value = container[key]
        if isinstance(value, (dict, list)) and value:
            change(value, next(reversed(value)) if isinstance(value, dict) else -1)
        else:
            container[key] = value + 1 if isinstance(value, NUMBER) and not isinstance(value, bool) else "wrong"

    wrong = copy.deepcopy(case)
    items = [item for response in wrong.get("responses", []) for item in response.get("query", [])]
    places = [(entry, "value") for entry in wrong.get("outputs", [])] or [(item["row"], "columns") for item in items if "row" in item]
    places = places or [(item["header"], "schema") for item in items if "header" in item]
    if places:
        change(*places[-1])
    return wrong if places else None


class Runner:
    def __init__(self, platform):
        self.platform, self.kafka, self.sources, self.topics = platform, Connection(platform.node.port), {}, set()
        self.start_services()

    def start_services(self):
        name = f"run{len(self.platform.processes)}"
        self.registry = self.platform.start("registry", {"mode.mutability": "true", "kafkastore.topic": f"_schemas_{name}",
                                                         "schema.registry.group.id": name})
        self.server = self.platform.start("sql-server", SERVER | {"ksql.streams.state.dir": f"{self.platform.folder}/state",
                                                                  "ksql.service.id": name, "ksql.schema.registry.url": self.registry.url})

    def open(self, path, text, properties=None, accept="application/vnd.ksql.v1+json"):
        response = self.server.open("POST", path, {"ksql": text, "streamsProperties": properties or {}}, {"Accept": accept})
        if response.status != 200:
            raise Refused(response.status, json.load(response))
        return response

    def ksql(self, text, properties=None):
        return json.load(self.open("/ksql", text, properties))

    def partitions(self, topic):
        return self.kafka.metadata([topic], False)[1][topic][1]

    def create_topic(self, topic, partitions):
        if topic not in self.topics:
            self.topics.add(topic)
            assert self.kafka.create_topic(topic, partitions) == 0, topic
            until(LIMIT, topic, lambda: all(records.end_offset(self.kafka, topic, index) == 0 for index in range(partitions)))

    def register(self, subject, kind, schema, schema_id=None, references=()):
        body = {"schemaType": kind, "schema": schema if isinstance(schema, str) else records.dumps(schema), "references": [
            {"name": entry["name"], "subject": self.register(entry["name"], entry["format"], entry["schema"]), "version": 1}
            for entry in references]}
        if schema_id:
            self.registry.put(f"/mode/{subject}?force=true", {"mode": "IMPORT"})
            body |= {"id": schema_id, "version": 1}
        response = self.registry.post(f"/subjects/{subject}/versions", body)
        self.registry.delete(f"/mode/{subject}")
        assert response.status == 200, response
        return subject

    def prepare(self, case):
        # Earlier cases may have used the id, and clients cache schemas by id.
        if any("valueSchemaId" in topic for topic in case.get("topics", [])):
            assert (self.server.stop(), self.registry.stop()) == (0, 0)
            self.start_services()
        for topic in case.get("topics", []):
            self.create_topic(topic["name"], topic.get("partitions", 1))
            if "valueSchema" in topic:
                self.register(f"{topic['name']}-value", topic["valueFormat"], topic["valueSchema"], topic.get("valueSchemaId"),
                              topic.get("valueSchemaReferences", []))
        for statement in case["statements"]:
            topic = re.search(r"(?i)kafka_topic\s*=\s*'([^']*)'", statement)
            if topic and not re.search(r"(?i)\bAS\s+SELECT\b", statement):
                count = re.search(r"(?i)partitions\s*=\s*(\d+)", statement)
                self.create_topic(topic[1], int(count[1]) if count else 4)

    def describe(self):
        return [source for entity in self.ksql("DESCRIBE STREAMS; DESCRIBE TABLES;") for source in entity["sourceDescriptions"]]

    def serdes(self, topic):
        return [records.Serde(self.sources[topic], part, self.registry) for part in ("key", "value")]

    def produce(self, inputs):
        for entry in inputs:
            keys, values = self.serdes(entry["topic"])
            key = keys.encode(entry.get("key"))
            if window := entry.get("window"):
                key += (struct.pack(">q", window["end"]) if window["type"] == "session" else b"") + struct.pack(">q", window["start"])
            headers = [(item["KEY"].encode(), item["VALUE"] and base64.b64decode(item["VALUE"])) for item in entry.get("headers", [])]
            batch = batch_of([Record(key, values.encode(entry["value"]), entry.get("timestamp", 0))], headers)
            place = entry["topic"], 0 if key is None else murmur2(key) % len(self.partitions(entry["topic"]))
            until(LIMIT, "a write", lambda place=place, batch=batch: self.kafka.produce_batch(*place, batch)[0] == 0)

    def is_idle(self):
        time.sleep(0.03)
        queries = [query for query in self.ksql("SHOW QUERIES EXTENDED;")[0]["queryDescriptions"] if query["queryType"] == "PERSISTENT"]
        assert not any(query["queryErrors"] for query in queries), queries
        tasks = [task["topicOffsets"] for query in queries for task in query["tasksMetadata"] or [{"topicOffsets": []}]]
        return all(tasks) and all(max(entry["committedOffset"], 0) == records.end_offset(self.kafka, **entry["topicPartitionEntity"])
                                  for task in tasks for entry in task)

    def query(self, case, statement, inputs, path="/query", accept="application/vnd.ksql.v1+json"):
        with self.open(path, statement, case.get("properties"), accept) as response:
            self.produce(inputs)
            text, deadline = b"", time.monotonic() + 20
            while part := response.read1():
                text += part
                assert time.monotonic() < deadline, f"the query did not end: {text.decode().strip()}"
            return records.loads(text)

    def read(self, topic):
        keys, values = self.serdes(topic)
        found = [record for index in self.partitions(topic) for record in records_in(self.kafka.fetch(topic, index, 0, 0)[2])]
        return [{"key": keys.decode(key), "value": values.decode(value), "timestamp": timestamp} for key, value, timestamp in found]

    def execute(self, case):
        self.prepare(case)
        statements = case["statements"]
        first = next((index for index, text in enumerate(statements) if text.upper().startswith("SELECT")), len(statements))
        responses = [{"admin": entity} for entity in self.ksql("\n".join(statements[:first]), case.get("properties"))]
        self.sources = {source["topic"]: source for source in self.describe()}
        inputs = case.get("inputs", [])
        if "inputConditions" not in case:
            self.produce(inputs)
            inputs = []
        if case.get("inputs") or "outputs" in case:
            until(LIMIT, "processed inputs", self.is_idle)
        for statement in statements[first:]:
            responses.append({"query": self.query(case, statement, inputs)})
        for statement in statements[first:] if case.get("testPullWithProtoFormat") else []:
            responses.append({"queryProto": self.query(case, statement, [], "/query-stream", "application/vnd.ksql.v1+protobuf")})
        return responses, {entry["topic"]: self.read(entry["topic"]) for entry in case.get("outputs", [])}

    def judge(self, case):
        """Raises unless the case passes. Returns the text of an expected error."""
        error = case.get("expectedError")
        try:
            results = self.execute(case)
        except Refused as refusal:
            status, body = refusal.args
            assert error and status == error.get("status", 400) and not body["message"].startswith("Not implemented"), body
            assert body.get("statementText") == case["statements"][-1].strip(), body
            return body["message"]
        assert not error, "expected an error"
        check(case, *results)
        if wrong := with_wrong_value(case):
            try:
                check(wrong, *results)
            except AssertionError:
                return ""
            raise AssertionError("a wrong expected value passed too")
        return ""

    def clean(self):
        self.ksql("TERMINATE ALL;")
        sources = sorted(self.describe(), key=lambda source: not source["writeQueries"])
        self.ksql("".join(f"DROP {source['type']} `{source['name']}`;" for source in sources))
        for topic in self.topics | {source["topic"] for source in sources}:
            self.kafka.delete_topic(topic)
            until(LIMIT, f"no {topic}", lambda topic=topic: not self.partitions(topic))
        self.topics.clear()
        for subject in sorted(self.registry.get("/subjects").json(), key=lambda name: "-" not in name):
            self.registry.delete(f"/subjects/{subject}")
            self.registry.delete(f"/subjects/{subject}?permanent=true")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--only", default="", help="a regular expression for 'file name'")
    parser.add_argument("--goal", type=float, default=85, help="the percentage that must pass")
    options = parser.parse_args()
    cases = [(file.name, case) for file in sorted(options.folder.glob("*.json")) for case in records.loads(file.read_text())["tests"]
             if re.search(options.only, f"{file.name} {case['name']}")]
    passed = 0
    with Platform(options.binary, BROKER) as platform:
        runner = Runner(platform)
        for file, case in cases:
            try:
                verdict, why = "PASS", runner.judge(case)
                passed += 1
            except Exception as error:
                verdict, why = "FAIL", f"{type(error).__name__}: {error}"
            print(verdict, file, case["name"], " ".join(why.split())[:900], sep="\t", flush=True)
            assert runner.server.process.poll() is None, runner.server.output[-5000:]
            runner.clean()
    print(f"{passed} of {len(cases)} passed")
    return 0 if cases and 100 * passed >= options.goal * len(cases) else 1


if __name__ == "__main__":
    sys.exit(main())
