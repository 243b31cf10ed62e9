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
// Protobuf's uint64 is inferred as a BIGINT, as in ksqlDB. A column for all its values is declared as a DECIMAL.
enum class Unsigned64 : std::uint8_t { decimal, bigint };
// Returns nothing if SQL has no such type. Struct fields of such types are left out.
std::optional<Type> to_type(const serde::Schema& schema, NameCase names, Unsigned64 unsigned_as);

// Only Avro has types for times in microseconds. The other formats have their text in ISO 8601.
inline bool has_times_as_text(const DataFormat& format) { return format.kind != FormatKind::avro; }
Type with_times_as_text(const Type& type);
Value with_times_as_text(Value value, const Type& type);

// Whether a key or value is its only column, and not a struct of columns.
bool is_bare(const DataFormat& format);
serde::Schema record_schema(const DataFormat& format, const Columns& columns);
// The same for some columns of a source's key or value. A view's also tell NULL from an empty list or text.
serde::Schema record_schema(const Source& source, RecordPart part, const Columns& columns);

// For Avro, Protobuf and JSON Schema.
serde::Format schema_format(FormatKind kind);
// With the record names that ksqlDB generates, which consumers and compatibility checks depend on.
inline serde::RecordPart serde_part(RecordPart part) {
  return part == RecordPart::key ? serde::RecordPart::key : serde::RecordPart::value;
}
serde::TranslationOptions translation_options(const Source& source, RecordPart part);
serde::Result<serde::ParsedSchemaPtr> generate_schema(const Source& source, RecordPart part);

}  // namespace highwater::sql
