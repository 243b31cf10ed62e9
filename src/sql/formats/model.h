// SQL's columns and types as schemas of the serialization library, and back.
#pragma once

#include <highwater/serde/parsed_schema.h>
#include <highwater/serde/serializer.h>

#include <cstdint>
#include <optional>

#include "sql/catalog/source.h"

namespace highwater::sql {

// Optional at every level.
serde::Schema to_schema(const Type& type);

enum class NameCase : std::uint8_t { keep, upper };
// Returns nothing if SQL has no such type. Struct fields of such types are left out.
std::optional<Type> to_type(const serde::Schema& schema, NameCase names);

// Whether a key or value is its only column, and not a struct of columns.
bool is_bare(const DataFormat& format);
serde::Schema record_schema(const DataFormat& format, const Columns& columns);

// For Avro, Protobuf and JSON Schema.
serde::Format schema_format(FormatKind kind);
// With the record names that ksqlDB generates, which consumers and compatibility checks depend on.
inline serde::RecordPart serde_part(RecordPart part) {
  return part == RecordPart::key ? serde::RecordPart::key : serde::RecordPart::value;
}
serde::TranslationOptions translation_options(const Source& source, RecordPart part);
serde::Result<serde::ParsedSchemaPtr> generate_schema(const Source& source, RecordPart part);

}  // namespace highwater::sql
