"""Writes and reads the records of conformance cases without the product's serializers: fastavro, Google's Protobuf and a
raw connection to the broker."""

import base64
import decimal
import functools
import io
import json
import struct
import tempfile
from pathlib import Path

import fastavro
import grpc_tools
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from grpc_tools import protoc

from tests.harness.wire.kafka_wire import string

PRIMITIVES = {"INTEGER": ">i", "BIGINT": ">q", "DOUBLE": ">d"}


def loads(text):
    return json.loads(text, parse_float=decimal.Decimal)


def dumps(value):
    """Keeps the scale of decimals."""
    if isinstance(value, dict):
        return "{" + ",".join(f"{json.dumps(key)}:{dumps(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(dumps, value)) + "]"
    return str(value) if isinstance(value, decimal.Decimal) else json.dumps(value)


def field_of(value, name):
    return next((item for key, item in value.items() if key.upper() == name.upper()), None)


def for_avro(value, schema):
    if value is None:
        return None
    if isinstance(schema, list):
        return for_avro(value, next(branch for branch in schema if branch != "null"))
    kind = schema["type"] if isinstance(schema, dict) else schema
    if kind == "record":
        return {field["name"]: for_avro(field_of(value, field["name"]), field["type"]) for field in schema["fields"]}
    if kind == "array":
        items = [{"key": key, "value": item} for key, item in value.items()] if isinstance(value, dict) else value
        return [for_avro(item, schema["items"]) for item in items]
    if kind == "map":
        return {key: for_avro(item, schema["values"]) for key, item in value.items()}
    if kind == "bytes" and isinstance(value, str):
        return base64.b64decode(value)
    return {"float": float, "double": float, "int": int, "long": int}.get(kind, lambda same: same)(value)


def for_protobuf(value, descriptor):
    def convert(item, field):
        if field.message_type and field.message_type.GetOptions().map_entry:
            return {key: convert(entry, field.message_type.fields[1]) for key, entry in item.items()}
        if isinstance(item, list):
            return [convert(entry, field) for entry in item]
        if isinstance(item, decimal.Decimal):
            return float(item)
        return for_protobuf(item, field.message_type) if field.message_type else item

    return {field.name: convert(item, field) for field in descriptor.fields if (item := field_of(value, field.name)) is not None}


@functools.cache
def protobuf_class(text, references=()):
    with tempfile.TemporaryDirectory() as folder:
        for name, source in (("main.proto", text), *references):
            Path(folder, name).write_text(source)
        includes = [f"-I{folder}", f"-I{Path(grpc_tools.__file__).parent}/_proto"]
        assert protoc.main(["protoc", *includes, "--include_imports", f"-o{folder}/set", "main.proto"]) == 0, text
        files = descriptor_pb2.FileDescriptorSet.FromString(Path(folder, "set").read_bytes()).file
    pool = descriptor_pool.DescriptorPool()
    for file in files:
        pool.Add(file)
    return message_factory.GetMessageClass(pool.FindFileByName("main.proto").message_types_by_name[files[-1].message_type[0].name])


def from_protobuf(message):
    def convert(item):
        if hasattr(item, "DESCRIPTOR"):
            return from_protobuf(item)
        if hasattr(item, "items"):
            return {key: convert(entry) for key, entry in item.items()}
        if not hasattr(item, "append"):
            return item
        entries = list(map(convert, item))
        is_map = entries and isinstance(entries[0], dict) and list(entries[0]) == ["key", "value"]
        return {entry["key"]: entry["value"] for entry in entries} if is_map else entries

    return {field.name: convert(getattr(message, field.name)) for field in message.DESCRIPTOR.fields}


class Serde:
    """For the key or the value of a source, as DESCRIBE shows it."""

    def __init__(self, source, part, registry):
        self.format, self.subject, self.registry = source[f"{part}Format"], f"{source['topic']}-{part}", registry
        self.types = [field["schema"]["type"] for field in source["fields"] if field.get("type") == ("KEY" if part == "key" else None)]

    def message_class(self, found):
        texts = ((entry["name"], self.registry.get(f"/subjects/{entry['subject']}/versions/{entry['version']}").json()["schema"])
                 for entry in found.get("references", []))
        return protobuf_class(found["schema"], tuple(texts))

    def encode(self, value):
        if value is None:
            return None
        if self.format == "JSON":
            return dumps(value).encode()
        if self.format == "KAFKA" and self.types and self.types[0] in PRIMITIVES:
            return struct.pack(PRIMITIVES[self.types[0]], float(value) if self.types[0] == "DOUBLE" else int(value))
        if self.format in ("KAFKA", "DELIMITED"):
            return str(value).encode()
        found = self.registry.get(f"/subjects/{self.subject}/versions/latest").json()
        prefix = struct.pack(">bi", 0, found["id"])
        if self.format == "PROTOBUF":
            message = self.message_class(found)()
            return prefix + b"\0" + json_format.ParseDict(for_protobuf(value, message.DESCRIPTOR), message).SerializeToString()
        if self.format == "JSON_SR":
            return prefix + dumps(value).encode()
        schema, out = json.loads(found["schema"]), io.BytesIO()
        fastavro.schemaless_writer(out, schema, for_avro(value, schema))
        return prefix + out.getvalue()

    def decode(self, data):
        if data is None:
            return None
        if self.format in ("JSON", "JSON_SR"):
            return loads(data[5 if self.format == "JSON_SR" else 0 :])
        if self.format == "KAFKA" and self.types and self.types[0] in PRIMITIVES:
            return struct.unpack(PRIMITIVES[self.types[0]], data)[0]
        if self.format in ("KAFKA", "DELIMITED"):
            return data.decode()
        found = self.registry.get(f"/schemas/ids/{int.from_bytes(data[1:5])}").json()
        if self.format == "PROTOBUF":
            return from_protobuf(self.message_class(found).FromString(data[6:]))
        return fastavro.schemaless_reader(io.BytesIO(data[5:]), json.loads(found["schema"]))


def end_offset(connection, topic, partition):
    answer = connection.call(2, 1, struct.pack(">ii", -1, 1) + string(topic) + struct.pack(">iiq", 1, partition, -1))
    answer.take("i"), answer.string()
    _, _, error, _, offset = answer.take("iihqq")
    return None if error else offset
