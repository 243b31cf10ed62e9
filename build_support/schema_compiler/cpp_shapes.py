"""Emits the messages that Kafka stores in its own logs as tables: what tools need to print such a record as JSON without a
struct for each."""

from __future__ import annotations

from cpp_codec import Lines
from model import Field, Message, Struct, Versions, camel_case, snake_case

NOTICE = "// Made by build_support/schema_compiler from schemas/. Change the schemas, not this file."
FAMILIES = ("metadata", "coordinator", "raft")


def source(messages: list[Message]) -> str:
    stored = [message for message in messages if message.family in FAMILIES]
    out = Lines()
    out.add(NOTICE)
    out.add("#include <array>")
    out.add("")
    out.add('#include "toolkit/formats/shapes.h"')
    out.add("")
    out.add("namespace highwater::tools {")
    out.add("namespace {")
    out.add("")
    for message in stored:
        for struct in [*message.structs, message.body]:
            _struct(out, message, struct)
    out.open(f"constexpr std::array<MessageShape, {len(stored)}> shapes = {{{{")
    for message in stored:
        key = -1 if message.key is None else message.key
        out.add(f'{{"{message.name}", MessageKind::{_kind(message)}, {key}, {_versions(message.versions)}, '
                f"{_versions(message.flexible)}, &{_name(message, message.body)}}},")
    out.close("}};")
    out.add("")
    out.add("}  // namespace")
    out.add("")
    out.add("std::span<const MessageShape> message_shapes() { return shapes; }")
    out.add("")
    out.add("}  // namespace highwater::tools")
    return "\n".join(out.text) + "\n"


def _kind(message: Message) -> str:
    return {"metadata": "metadata", "coordinator-key": "key", "coordinator-value": "value"}.get(message.kind, "other")


def _name(message: Message, struct: Struct) -> str:
    return message.snake if struct is message.body else f"{message.snake}_{snake_case(struct.name)}"


def _versions(versions: Versions) -> str:
    return f"{{{versions.lowest}, {versions.highest}}}"


def _struct(out: Lines, message: Message, struct: Struct) -> None:
    name = _name(message, struct)
    if struct.fields:
        out.open(f"constexpr std::array<FieldShape, {len(struct.fields)}> {name}_fields = {{{{")
        for field in struct.fields:
            out.add(f"{_field(message, field)},")
        out.close("}};")
    out.add(f"constexpr StructShape {name} = {{{name}_fields}};" if struct.fields else f"constexpr StructShape {name} = {{}};")
    out.add("")


def _field(message: Message, field: Field) -> str:
    kind = "structure" if field.struct is not None else {"bool": "boolean"}.get(field.type, field.type)
    structure = "nullptr" if field.struct is None else f"&{_name(message, field.struct)}"
    tag = -1 if field.tag is None else field.tag
    return (f'{{"{camel_case(field.name)}", FieldType::{kind}, {"true" if field.is_array else "false"}, '
            f"{_versions(field.untagged)}, {_versions(field.nullable)}, {_versions(field.tagged)}, {tag}, {structure}}}")
