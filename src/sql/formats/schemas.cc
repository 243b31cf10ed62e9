#include "sql/formats/schemas.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "serde/cdc/column_types.h"
#include "sql/formats/change_event_format.h"
#include "sql/formats/model.h"
#include "sql/formats/registry_denial.h"

namespace highwater::sql {
namespace {

const char* part_name(RecordPart part) { return part == RecordPart::key ? "key" : "value"; }

template <class T>
SqlResult<T> about_schema(const Source& source, RecordPart part, serde::Result<T> result) {
  if (result) return std::move(*result);
  const std::string text =
      fmt::format("The {} schema of topic '{}': {}", part_name(part), source.topic, result.error().text);
  if (lacks_permission(result.error())) return std::unexpected(Error{ErrorKind::denied, text});
  return result.error().is_retriable() ? unavailable(text) : invalid(text);
}

bool is_missing(const serde::Result<serde::RegisteredSchema>& result) {
  return !result && result.error().kind == serde::Error::Kind::not_found;
}

bool needs_schema(const Source& source, RecordPart part) {
  return uses_registry(source.format_of(part).kind) && !source.columns_of(part).empty();
}

std::unexpected<Error> no_registry(FormatKind kind) {
  return invalid(fmt::format("The format {} needs a Schema Registry. Set ksql.schema.registry.url on the server.",
                             format_name(kind)));
}

bool has_only_string_keys(const Type& type) {
  if (type.is(TypeKind::map) && !type.key().is(TypeKind::string)) return false;
  return std::ranges::all_of(type.fields(), has_only_string_keys, &Type::Field::type);
}

bool format_holds(FormatKind format, const Type& type) {
  if (format == FormatKind::none) return false;
  if (format == FormatKind::delimited) return !type.is_nested();
  if (format != FormatKind::kafka) return is_protobuf(format) || has_only_string_keys(type);
  return !type.is_nested() && !type.is(TypeKind::boolean) && !type.is(TypeKind::decimal);
}

std::string empty_table_subject(const Source& source, RecordPart part) {
  return source.subject(part).insert(source.topic.size(), cdc::empty_table_suffix);
}

// The row of a change event repeats the key's fields.
serde::Schema captured_fields(const Source& source, RecordPart part, serde::Schema record) {
  if (part == RecordPart::value) {
    const auto after = record.field_index("after");
    record = after ? record.fields()[*after].schema : serde::Schema();
  }
  if (record.type() != serde::Type::structure) return {};
  std::vector<serde::Field> fields;
  for (const serde::Field& field : record.fields())
    if (part == RecordPart::key ||
        (source.find(field.name) == nullptr && source.find(upper_case(field.name)) == nullptr))
      fields.push_back({field.name, with_logical_types(field.schema)});
  return serde::Schema::structure(std::move(fields));
}

SqlResult<Columns> columns_of_schema(const Source& source, RecordPart part, const serde::ParsedSchema& schema,
                                     NameCase names, Unsigned64 unsigned_as = Unsigned64::bigint) {
  const DataFormat& format = source.format_of(part);
  const std::string subject = fmt::format("The {} schema of topic '{}'", part_name(part), source.topic);
  if (schema.format() != schema_format(format.kind)) {
    return invalid(fmt::format("{} is {}, but the statement uses {}.", subject, serde::format_name(schema.format()),
                               format_name(format.kind)));
  }
  HW_ASSIGN(const serde::Schema model, about_schema(source, part, schema.to_model(translation_options(source, part))));
  const std::optional<Type> type =
      to_type(source.has_envelope ? captured_fields(source, part, model) : model, names, unsigned_as);
  if (!type && source.has_envelope) return invalid(subject + " is not that of a change event. Remove ENVELOPE.");
  if (!type) return invalid(subject + " has no SQL type. Declare the columns.");
  const ColumnRole role = part == RecordPart::key ? ColumnRole::key : ColumnRole::value;
  if (format.unwrapped) return Columns{{part == RecordPart::key ? "ROWKEY" : "ROWVAL", *type, role}};
  if (!type->is(TypeKind::structure))
    return invalid(subject + " is not a record. A single value needs WRAP_SINGLE_VALUE=false.");
  Columns columns;
  for (const Type::Field& field : type->fields()) columns.push_back({field.name, field.type, role});
  if (columns.empty() && !source.has_envelope) return invalid(subject + " has no field with a SQL type.");
  return columns;
}

// The schema with the given id must start with the query's columns.
SqlResult<void> check_result_fits(const Source& source, RecordPart part, const serde::ParsedSchema& schema) {
  const Columns own = source.columns_of(part);
  Columns theirs;
  for (const Unsigned64 unsigned_as : {Unsigned64::bigint, Unsigned64::decimal}) {
    HW_ASSIGN(theirs, columns_of_schema(source, part, schema, NameCase::keep, unsigned_as));
    if (source.format_of(part).unwrapped) theirs[0].name = own[0].name;
    if ((schema_text(theirs) + ",").starts_with(schema_text(own) + ",")) return {};
  }
  return invalid(
      fmt::format("The query's {} columns ({}) must match the first columns of the schema with the given id, whose "
                  "columns are ({}).",
                  part_name(part), schema_text(own), schema_text(theirs)));
}

bool has_declared_columns(const Source& source, RecordPart part, const serde::ParsedSchema& schema) {
  const auto signature = [&](const Column& column) {
    return upper_case(source.format_of(part).unwrapped ? column.type.text() : schema_text({&column, 1}));
  };
  std::set<std::string> theirs;
  for (const Unsigned64 unsigned_as : {Unsigned64::bigint, Unsigned64::decimal})
    for (const Column& column :
         columns_of_schema(source, part, schema, NameCase::keep, unsigned_as).value_or(Columns{}))
      theirs.insert(signature(column));
  return std::ranges::all_of(source.columns_of(part),
                             [&](const Column& column) { return theirs.contains(signature(column)); });
}

SqlResult<serde::SchemaText> schema_to_register(const Source& source, RecordPart part, serde::Registry& registry) {
  if (const auto id = source.format_of(part).schema_id) {
    HW_ASSIGN(const auto found, about_schema(source, part, registry.by_id(*id, source.subject(part))));
    if (source.derived) HW_TRY(check_result_fits(source, part, *found.schema));
    return serde::SchemaText{found.schema->format(), found.schema->canonical(), found.references};
  }
  HW_ASSIGN(const auto schema, about_schema(source, part, generate_schema(source, part)));
  return serde::SchemaText{schema->format(), schema->canonical()};
}

}  // namespace

SqlResult<void> check_format(const Source& source, RecordPart part) {
  const DataFormat& format = source.format_of(part);
  const Columns columns = source.columns_of(part);
  const auto refuse = [&](const std::string& what) {
    return invalid(fmt::format("The {} format {} cannot hold {}. Choose another {}_FORMAT.", part_name(part),
                               format_name(format.kind), what, upper_case(part_name(part))));
  };
  if (is_bare(format) && columns.size() > 1) return refuse("more than one column");
  for (const Column& column : columns) {
    if (!format_holds(format.kind, column.type))
      return refuse(fmt::format("column {} of type {}", quote_identifier(column.name), column.type.text()));
  }
  // SQL never writes change events, so a described table may have any names.
  if (!columns.empty() && !format.schema_id && source.described.empty() &&
      (uses_registry(format.kind) || is_protobuf(format.kind))) {
    HW_TRY(about_schema(source, part, generate_schema(source, part)));
  }
  return {};
}

SqlResult<Columns> infer_columns(Source& source, RecordPart part, const RegistryPtr& registry, const Source* pending,
                                 NameCase usual) {
  DataFormat& format = source.format_of(part);
  if (!registry) return no_registry(format.kind);
  const auto found = format.schema_id ? registry->by_id(*format.schema_id, source.subject(part))
                                      : registry->by_version(source.subject(part));
  if (is_missing(found) && !format.schema_id && source.has_envelope) {
    if (const auto empty = registry->by_version(empty_table_subject(source, part)))
      return columns_of_schema(source, part, *empty->schema, usual);
  }
  if (is_missing(found) && !format.schema_id) {
    if (source.has_envelope && pending == nullptr)
      return invalid(
          fmt::format("The Schema Registry has no subject '{}'. If the connector uses JsonConverter, set FORMAT='JSON' "
                      "and declare the columns. A table without a key has no key schema.",
                      source.subject(part)));
    if (pending == nullptr || !needs_schema(*pending, part)) {
      return invalid(fmt::format(
          "The Schema Registry has no subject '{}'. Register a schema, or declare the {} columns{}.",
          source.subject(part), part_name(part), part == RecordPart::key ? ", or set KEY_FORMAT='NONE'" : ""));
    }
    HW_ASSIGN(const auto schema, about_schema(source, part, generate_schema(*pending, part)));
    return columns_of_schema(source, part, *schema, NameCase::upper);
  }
  HW_TRY(about_schema(source, part, found));
  const NameCase names = format.schema_id ? NameCase::keep : usual;
  format.schema_id = found->id;
  return columns_of_schema(source, part, *found->schema, names);
}

std::optional<Columns> columns_as_registered(const Source& source, const RegistryPtr& registry) {
  constexpr RecordPart part = RecordPart::value;
  if (!registry || !uses_registry(source.value_format.kind)) return std::nullopt;
  auto found = registry->by_version(source.subject(part));
  if (is_missing(found)) found = registry->by_version(empty_table_subject(source, part));
  if (!found) return std::nullopt;
  const auto envelope = found->schema->to_model(translation_options(source, part));
  return envelope ? columns_as_captured(source, *envelope) : std::nullopt;
}

SqlResult<void> check_registry(const Source& source, RecordPart part, const RegistryPtr& registry) {
  if (!needs_schema(source, part)) return {};
  if (!registry) return no_registry(source.format_of(part).kind);
  if (!source.derived) return {};
  HW_ASSIGN(const serde::SchemaText schema, schema_to_register(source, part, *registry));
  if (registry->lookup(source.subject(part), schema)) return {};
  HW_ASSIGN(const auto problems, about_schema(source, part, registry->incompatibilities(source.subject(part), schema)));
  if (problems.empty()) return {};
  return invalid(fmt::format(
      "The result's schema is incompatible with subject '{}': {}. Keep the earlier types with CAST, or "
      "write to a new topic: give the stream or table another name, or DROP it and create it with another KAFKA_TOPIC.",
      source.subject(part), problems[0]));
}

SqlResult<void> register_schema(Source& source, RecordPart part, const RegistryPtr& registry) {
  if (!needs_schema(source, part) || source.has_envelope) return {};
  DataFormat& format = source.format_of(part);
  if (!registry) return no_registry(format.kind);
  if (const auto latest = registry->by_version(source.subject(part)); !source.derived && !is_missing(latest)) {
    HW_TRY(about_schema(source, part, latest));
    if (!format.schema_id && has_declared_columns(source, part, *latest->schema)) format.schema_id = latest->id;
    if (format.schema_id.value_or(latest->id) == latest->id) return {};
  }
  HW_ASSIGN(const serde::SchemaText schema, schema_to_register(source, part, *registry));
  const auto result = registry->add(source.subject(part), schema);
  // Nothing is written to a read-only source, so a user who may only read can declare one.
  if (!result && source.read_only && lacks_permission(result.error())) return {};
  HW_ASSIGN(const auto added, about_schema(source, part, result));
  if (!format.schema_id) format.schema_id = added.id;
  return {};
}

}  // namespace highwater::sql
