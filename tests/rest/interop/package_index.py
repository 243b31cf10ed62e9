"""The machine's Debian package index goes in over HTTP as Avro, half before and half after a schema change, through all three produce
routes. Confluent's Python deserializer must read the same packages, in the new schema and in each record's own."""

import argparse
import json
import subprocess

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext

from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE

TOPIC, PARTITIONS, BATCH = "packages", 3, 2000
FIELDS = [{"name": "name", "type": "string"}, {"name": "version", "type": "string"}, {"name": "size", "type": "long"},
          {"name": "description", "type": "string"}, {"name": "depends", "type": {"type": "array", "items": "string"}},
          {"name": "other", "type": {"type": "map", "values": "string"}}]
OLD = json.dumps({"type": "record", "name": "Package", "fields": FIELDS})
NEW = json.dumps({"type": "record", "name": "Package", "fields": [*FIELDS, {"name": "homepage", "type": ["null", "string"], "default": None}]})


def read_index():
    for stanza in subprocess.check_output(["apt-cache", "dumpavail"]).decode().split("\n\n"):
        fields = {}
        for line in stanza.replace("\n ", "\0").split("\n"):
            if line:
                name, _, value = line.partition(":")
                fields[name] = value.strip().replace("\0", "\n")
        if fields:
            yield {"name": fields.pop("Package"), "version": fields.pop("Version"), "size": int(fields.pop("Size", 0)),
                   "description": fields.pop("Description", ""), "depends": [each for each in fields.pop("Depends", "").split(", ") if each],
                   "homepage": fields.pop("Homepage", None), "other": fields}


def standard_json(package):
    return package | {"homepage": {"string": package["homepage"]}} if package.get("homepage") else package


def post(rest, cluster, packages, schema):
    for number, start in enumerate(range(0, len(packages), BATCH)):
        batch = packages[start:start + BATCH]
        if number % 3 == 0:
            response = rest.post(f"/events/{TOPIC}?key_field=name", "\n".join(json.dumps(each, ensure_ascii=False) for each in batch))
        elif number % 3 == 1:
            response = rest.post(f"/topics/{TOPIC}", {"value_schema": schema, "records": [{"value": standard_json(each)} for each in batch]},
                                 {"Content-Type": "application/vnd.kafka.avro.v2+json"})
        else:
            lines = (json.dumps({"value": {"type": "AVRO", "schema": schema, "data": standard_json(each)}}) for each in batch)
            response = rest.post(f"/v3/clusters/{cluster}/topics/{TOPIC}/records", "\n".join(lines))
            assert [json.loads(line)["error_code"] for line in response.body.splitlines()] == [200] * len(batch), response
        assert response.status == 200, response


def read_values(bootstrap):
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "check", "enable.partition.eof": True, "enable.auto.commit": False})
    consumer.assign([TopicPartition(TOPIC, index, OFFSET_BEGINNING) for index in range(PARTITIONS)])
    values, finished = [], set()
    while len(finished) < PARTITIONS:
        message = consumer.poll(PATIENCE)
        if message.error():
            assert message.error().name() == "_PARTITION_EOF", message.error()
            finished.add(message.partition())
        else:
            values.append(message.value())
    consumer.close()
    return values


def in_order(packages):
    return sorted(packages, key=lambda package: (package["name"], package["version"], package["other"].get("Architecture")))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    options = parser.parse_args()
    index = list(read_index())
    assert len(index) > 6 * BATCH, "the package index is missing: run apt-get update"
    old = [{name: value for name, value in package.items() if name != "homepage"} for package in index[:len(index) // 2]]
    new = index[len(index) // 2:]
    with Platform(options.binary) as platform:
        registry = platform.start("registry")
        rest = platform.start("rest", {"schema.registry.url": registry.url})
        cluster = rest.get("/v3/clusters").json()["data"][0]["cluster_id"]
        platform.tool("topic", "create", TOPIC, "-p", str(PARTITIONS))
        for schema, packages in ((OLD, old), (NEW, new)):
            assert registry.post(f"/subjects/{TOPIC}-value/versions", {"schema": schema}).status == 200
            post(rest, cluster, packages, schema)
        assert registry.get(f"/subjects/{TOPIC}-value/versions").json() == [1, 2]
        values = read_values(platform.bootstrap)
        context = SerializationContext(TOPIC, MessageField.VALUE)
        for reader, expected in ((None, old + new), (NEW, [package | {"homepage": None} for package in old] + new)):
            deserializer = AvroDeserializer(SchemaRegistryClient({"url": registry.url}), reader)
            assert in_order(deserializer(value, context) for value in values) == in_order(expected), "the packages differ"
    print(f"{len(index)} packages ({sum(map(len, values)) >> 20} MiB of Avro) are equal: {len(old)} in version 1, {len(new)} in version 2")


if __name__ == "__main__":
    main()
