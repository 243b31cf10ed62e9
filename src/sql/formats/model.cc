#include "sql/formats/model.h"

#include <cctype>

#include "serde/plain/avro_logical_type.h"
#include "serde/plain/exact_nulls.h"
#include "serde/registry/reader_schema.h"
#include "sql/types/conversion.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {
namespace {

// The first match counts, in both directions.
constexpr std::pair<TypeKind, serde::Type> scalar_types[] = {
    {TypeKind::boolean, serde::Type::boolean}, {TypeKind::integer, serde::Type::int32},
    {TypeKind::integer, serde::Type::int16},   {TypeKind::integer, serde::Type::int8},
    {TypeKind::bigint, serde::Type::int64},    {TypeKind::float64, serde::Type::float64},
    {TypeKind::float64, serde::Type::float32}, {TypeKind::string, serde::Type::string},
    {TypeKind::bytes, serde::Type::bytes},     {TypeKind::time, serde::Type::time},
    {TypeKind::date, serde::Type::date},       {TypeKind::timestamp, serde::Type::timestamp}};

constexpr int unspecified_precision = 64;  // as in Kafka Connect

std::optional<Type> to_decimal_type(const serde::Schema& schema) {
  const int precision = schema.precision() > 0 ? schema.precision() : unspecified_precision;
  if (precision > max_decimal_precision || schema.scale() < 0 || schema.scale() > precision) return std::nullopt;
  return Type::decimal(precision, schema.scale());
}

// PAGE_VIEWS becomes PageViewsKey.
std::string avro_key_name(std::string_view source) {
  std::string name;
  bool starts_word = true;
  for (const char c : source) {
    const auto byte = static_cast<unsigned char>(c);
    const bool allowed = (name.empty() ? std::isalpha(byte) : std::isalnum(byte)) != 0;
    if (allowed) name += static_cast<char>(starts_word ? std::toupper(byte) : std::tolower(byte));
    starts_word = !allowed;
  }
  return name + "Key";
}

serde::Schema with_exact_nulls(const serde::Schema& schema, FormatKind format) {
  using serde::Schema;
  const auto marked = [](const Schema& it) {
    return it.optional().with_parameter(std::string(serde::exact_nulls_parameter), "true");
  };
  if (schema.type() == serde::Type::array) return marked(Schema::array(with_exact_nulls(schema.element(), format)));
  if (schema.type() == serde::Type::map)
    return marked(Schema::map(schema.key(), with_exact_nulls(schema.value(), format)));
  if (schema.type() == serde::Type::string || schema.type() == serde::Type::bytes)
    return format == FormatKind::delimited ? marked(schema) : schema;
  if (schema.type() != serde::Type::structure) return schema;
  std::vector<serde::Field> fields;
  for (const serde::Field& field : schema.fields())
    fields.push_back({field.name, with_exact_nulls(field.schema, format)});
  return schema.with_fields(std::move(fields));
}

}  // namespace

serde::Schema to_schema(const Type& type) {
  using serde::Schema;
  if (type.has_microseconds()) {
    const char* name = is_local_time(type) ? "local-timestamp-micros" : "timestamp-micros";
    return Schema(serde::Type::int64)
        .with_parameter(std::string(serde::avro_logical_type_parameter), type.is(TypeKind::time) ? "time-micros" : name)
        .optional();
  }
  for (const auto& [kind, scalar] : scalar_types) {
    if (type.is(kind)) return Schema(scalar).optional();
  }
  if (type.is(TypeKind::null)) return {};
  if (type.is(TypeKind::decimal)) return Schema::decimal(type.precision(), type.scale()).optional();
  if (type.is(TypeKind::array)) return Schema::array(to_schema(type.element())).optional();
  if (type.is(TypeKind::map)) return Schema::map(to_schema(type.key()), to_schema(type.element())).optional();
  std::vector<serde::Field> fields;
  for (const Type::Field& field : type.fields()) fields.push_back({field.name, to_schema(field.type)});
  return Schema::structure(std::move(fields)).optional();
}

std::optional<Type> to_type(const serde::Schema& schema, NameCase names, Unsigned64 unsigned_as) {
  constexpr int unsigned_digits = 20;
  if (unsigned_as == Unsigned64::decimal && serde::is_unsigned_64_bits(schema))
    return Type::decimal(unsigned_digits, 0);
  for (const auto& [kind, scalar] : scalar_types) {
    if (schema.type() == scalar) return kind;
  }
  if (!schema) return std::nullopt;
  if (schema.type() == serde::Type::decimal) return to_decimal_type(schema);
  if (schema.type() == serde::Type::array) return to_type(schema.element(), names, unsigned_as).transform(Type::array);
  if (schema.type() == serde::Type::map) {
    const auto key = to_type(schema.key(), names, unsigned_as);
    const auto value = to_type(schema.value(), names, unsigned_as);
    return key && value ? std::optional(Type::map(*key, *value)) : std::nullopt;
  }
  std::vector<Type::Field> fields;
  for (const serde::Field& field : schema.fields()) {
    if (const auto type = to_type(field.schema, names, unsigned_as))
      fields.push_back({names == NameCase::upper ? upper_case(field.name) : field.name, *type});
  }
  return Type::structure(std::move(fields));
}

bool is_bare(const DataFormat& format) { return format.unwrapped || format.kind == FormatKind::kafka; }

Type with_times_as_text(const Type& type) {
  if (!contains_microseconds(type)) return type;
  if (type.is(TypeKind::array)) return Type::array(with_times_as_text(type.element()));
  if (type.is(TypeKind::map)) return Type::map(with_times_as_text(type.key()), with_times_as_text(type.element()));
  if (!type.is_nested()) return TypeKind::string;
  std::vector<Type::Field> fields;
  for (const Type::Field& field : type.fields()) fields.push_back({field.name, with_times_as_text(field.type)});
  return Type::structure(std::move(fields));
}

Value with_times_as_text(Value value, const Type& type) {
  if (value.is_null() || !contains_microseconds(type)) return value;
  if (type.is(TypeKind::timestamp))
    if (std::optional<Value> text = precise_value(time_of(value), precise_type_of(type))) return std::move(*text);
  if (!type.is_nested()) return Value::string(value_text(value, type));
  const std::span<Value> items = value.mutable_items();
  for (std::size_t i = 0; i < items.size(); ++i)
    items[i] = with_times_as_text(std::move(items[i]), type.fields()[i % type.fields().size()].type);
  return value;
}

serde::Schema record_schema(const DataFormat& format, const Columns& columns) {
  const auto schema_of = [&](const Type& type) {
    return to_schema(has_times_as_text(format) ? with_times_as_text(type) : type);
  };
  if (is_bare(format) && !columns.empty())
    return schema_of(columns[0].type).with_optional(format.kind != FormatKind::avro);
  std::vector<serde::Field> fields;
  for (const Column& column : columns) fields.push_back({column.name, schema_of(column.type)});
  return serde::Schema::structure(std::move(fields));
}

serde::Schema record_schema(const Source& source, RecordPart part, const Columns& columns) {
  const DataFormat& format = source.format_of(part);
  const serde::Schema schema = record_schema(format, columns);
  // The bytes of a key must never change.
  const bool is_exact = source.is_view && part == RecordPart::value &&
                        (format.kind == FormatKind::delimited || !format.nullable_representation.empty());
  return is_exact ? with_exact_nulls(schema, format.kind) : schema;
}

serde::Format schema_format(FormatKind kind) {
  if (is_protobuf(kind)) return serde::Format::protobuf;
  return kind == FormatKind::avro ? serde::Format::avro : serde::Format::json_schema;
}

serde::TranslationOptions translation_options(const Source& source, RecordPart part) {
  using Nullable = serde::TranslationOptions::Nullable;
  const DataFormat& format = source.format_of(part);
  serde::TranslationOptions options{
      .name = format.schema_name, .names_from_path = true, .numbered_branches = true, .unwrap_primitives = true};
  options.scrub_names = source.is_view && format.kind == FormatKind::avro;
  if (format.nullable_representation == "OPTIONAL") options.nullable = Nullable::as_optional;
  if (format.nullable_representation == "WRAPPER") options.nullable = Nullable::as_wrapper;
  if (format.kind == FormatKind::avro && options.name.empty()) {
    options.name = "io.confluent.ksql.avro_schemas." +
                   (part == RecordPart::key ? avro_key_name(source.name) : "KsqlDataSourceSchema");
  }
  return options;
}

serde::Result<serde::ParsedSchemaPtr> generate_schema(const Source& source, RecordPart part) {
  const DataFormat& format = source.format_of(part);
  return serde::ParsedSchema::from_model(schema_format(format.kind),
                                         record_schema(source, part, source.columns_of(part)),
                                         translation_options(source, part));
}

}  // namespace highwater::sql
