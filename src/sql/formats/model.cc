#include "sql/formats/model.h"

#include <cctype>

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

}  // namespace

serde::Schema to_schema(const Type& type) {
  using serde::Schema;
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

std::optional<Type> to_type(const serde::Schema& schema, NameCase names) {
  for (const auto& [kind, scalar] : scalar_types) {
    if (schema.type() == scalar) return kind;
  }
  if (!schema) return std::nullopt;
  if (schema.type() == serde::Type::decimal) return to_decimal_type(schema);
  if (schema.type() == serde::Type::array) return to_type(schema.element(), names).transform(Type::array);
  if (schema.type() == serde::Type::map) {
    const auto key = to_type(schema.key(), names);
    const auto value = to_type(schema.value(), names);
    return key && value ? std::optional(Type::map(*key, *value)) : std::nullopt;
  }
  std::vector<Type::Field> fields;
  for (const serde::Field& field : schema.fields()) {
    if (const auto type = to_type(field.schema, names))
      fields.push_back({names == NameCase::upper ? upper_case(field.name) : field.name, *type});
  }
  return Type::structure(std::move(fields));
}

bool is_bare(const DataFormat& format) { return format.unwrapped || format.kind == FormatKind::kafka; }

serde::Schema record_schema(const DataFormat& format, const Columns& columns) {
  if (is_bare(format) && !columns.empty())
    return to_schema(columns[0].type).with_optional(format.kind != FormatKind::avro);
  std::vector<serde::Field> fields;
  for (const Column& column : columns) fields.push_back({column.name, to_schema(column.type)});
  return serde::Schema::structure(std::move(fields));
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
  return serde::ParsedSchema::from_model(schema_format(format.kind), record_schema(format, source.columns_of(part)),
                                         translation_options(source, part));
}

}  // namespace highwater::sql
