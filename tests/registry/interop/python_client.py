"""Confluent's Python serializers, for round_trips.py."""

import importlib
import json
import sys
from pathlib import Path

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format

action, url, kind, topic, extension, reference = sys.argv[1:]
client = SchemaRegistryClient({"url": url})
context = SerializationContext(topic, MessageField.VALUE)
Order = importlib.import_module("order_pb2").Order  # generated into the working directory


def serializer():
    if kind == "PROTOBUF":
        serialize = ProtobufSerializer(Order, client)
        return lambda order, context: serialize(json_format.ParseDict(order, Order()), context)
    client.register_schema(f"{topic}-address", Schema(Path(f"address.{extension}").read_text(), kind))
    schema = Schema(Path(f"order.{extension}").read_text(), kind, [SchemaReference(reference, f"{topic}-address", 1)])
    return AvroSerializer(client, schema) if kind == "AVRO" else JSONSerializer(schema, client)


def deserializer():
    if kind == "PROTOBUF":
        deserialize = ProtobufDeserializer(Order, schema_registry_client=client)
        return lambda record, context: json_format.MessageToDict(deserialize(record, context))
    return AvroDeserializer(client) if kind == "AVRO" else JSONDeserializer(None, schema_registry_client=client)


convert = serializer() if action == "write" else deserializer()
for line in sys.stdin:
    print(convert(json.loads(line), context).hex() if action == "write" else json.dumps(convert(bytes.fromhex(line), context)))
