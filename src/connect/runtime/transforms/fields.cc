#include "connect/runtime/transforms/fields.h"

#include <fmt/core.h>

#include <algorithm>
#include <unordered_map>

#include "connect/api/change_headers.h"

namespace highwater::connect {
namespace {

Value map_of_fields(Fields& fields) {
  std::vector<Value> entries;
  std::unordered_map<std::string_view, std::size_t> positions;
  for (NamedValue& field : fields) {
    const auto [position, is_new] = positions.emplace(field.name, entries.size() + 1);
    if (is_new) entries.insert(entries.end(), {Value::string(field.name), Value()});
    entries[position->second] = std::move(field.value);
  }
  return Value::map(std::move(entries));
}

}  // namespace

NamedValue* find_field(Fields& fields, std::string_view name) {
  const auto found = std::ranges::find(fields, name, &NamedValue::name);
  return found == fields.end() ? nullptr : &*found;
}

const Value& or_default(const Value& value, const Schema& schema) {
  return value.is_null() ? schema.default_value() : value;
}

Schema with_metadata(const Schema& schema, const Schema& from) {
  return schema.with_name(from.name())
      .with_version(from.version())
      .with_doc(from.doc())
      .with_parameters(from.parameters());
}

FieldTransform::FieldTransform(const Config& config, Part part)
    : part_(part),
      uses_defaults_(config.text(null_default_key.name) != "false"),
      has_null_setting_(config.has(null_default_key.name)) {}

const Value& FieldTransform::field_value(const Value& value, const Schema& schema, const Schema& parent) const {
  if (!value.is_null() || !uses_defaults_ || (!has_null_setting_ && is_captured_schema(parent.name()))) return value;
  return schema.default_value();
}

Result<Fields> FieldTransform::read(const TypedValue& source) const {
  const auto& [schema, value] = source;
  if (value.type() != (schema ? Type::structure : Type::map) || (schema && schema.type() != Type::structure))
    return failure(fmt::format("expected a struct, or a map without a schema, but found {}", type_name(value.type())));
  Fields fields;
  fields.reserve(value.size());
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (schema) {
      const serde::Field& field = schema.fields()[i];
      fields.push_back({field.name, field.schema, field_value(value[i], field.schema, schema)});
    } else if (value.key(i).type() == Type::string) {
      fields.push_back({std::string(value.key(i).as_string()), {}, value.value(i)});
    } else {
      return failure("the keys of the map are not strings");
    }
  }
  return fields;
}

Result<void> FieldTransform::update_schema(const Fields& fields, const Schema& pattern) {
  const auto same = [](const NamedValue& a, const serde::Field& b) { return a.name == b.name && a.schema == b.schema; };
  if (pattern == pattern_ && std::ranges::equal(fields, result_.fields(), same)) return {};
  auto described = map_items(fields, [&](const NamedValue& field) { return serde::Field{field.name, field.schema}; });
  Schema schema = with_metadata(Schema::structure(std::move(described)), pattern).with_optional(pattern.is_optional());
  for (std::size_t i = 0; i < fields.size(); ++i)
    if (schema.field_index(fields[i].name) != i) return failure("two fields would be named " + fields[i].name);
  pattern_ = pattern;
  result_ = std::move(schema);
  return {};
}

Result<Verdict> FieldTransform::write(TypedValue& out, Fields& fields, const Schema& pattern) {
  if (!pattern) {
    out = {{}, map_of_fields(fields)};
    return Verdict::keep;
  }
  if (const auto updated = update_schema(fields, pattern); !updated) return std::unexpected(updated.error());
  out = {result_, Value::container(Type::structure, fields.size())};
  const std::span<Value> values = out.value.mutable_items();
  for (std::size_t i = 0; i < fields.size(); ++i) values[i] = std::move(fields[i].value);
  return Verdict::keep;
}

Result<Verdict> FieldTransform::write(TypedValue& out, Fields& fields) {
  return write(out, fields, out.schema ? out.schema.with_optional(false) : Schema());
}

}  // namespace highwater::connect
